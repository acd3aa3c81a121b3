//! Breadth-first search with partial-order reduction. The first violation found has a shortest
//! counterexample.
//!
//! [`Search::expand`] tries every action enabled in a state. [`Search::successor`] computes the
//! next state, including the events that the reductions run eagerly. [`Search::visit`] checks the
//! invariants on that state and adds it to the frontier, unless a visited state dominates it.
//! [`super`] explains why the reductions are sound.

use std::collections::{HashMap, HashSet};
use std::mem;
use std::sync::atomic::Ordering;

use raft_core::RoleName;

use super::action::{Action, ActionKind};
use super::bits::{BitSet, Sets};
use super::budget::RemainingSteps;
use super::dead_messages::{self, Campaigns};
use super::fingerprint::mix;
use super::machine::Machine;
use super::rules::{History, NodeView};
use super::tables::{BuildMixHasher, Number, Tables};
use super::visited::{StepBudget, VisitedStates};
use super::{Reduction, Scope, Violation};

/// The maximum number of nodes in an explored cluster.
pub(super) const NODES_MAX: usize = 5;

/// A state of the whole cluster.
#[derive(Clone, Copy, Debug)]
pub(super) struct ClusterState {
    /// The state of each node. Unused slots are zero.
    pub(super) machines: [Number; NODES_MAX],
    /// The history that the invariants need.
    history: Number,
    remaining: RemainingSteps,
    /// The set of in-flight messages.
    pub(super) network: Number,
}

/// The last step before a state: see [`Search::is_canonical_order`].
#[derive(Clone, Copy, Debug)]
struct LastStep {
    kind: ActionKind,
    at: u8,
    rank: u32,
    /// A bit mask of the nodes on which more events ran eagerly.
    touched: u8,
    /// The messages in flight before the step.
    network: Number,
}

/// A step that leads to a state.
#[derive(Clone, Copy)]
struct Edge {
    /// The number of the state before the step.
    from: u32,
    /// See [`Action::code`].
    action_code: u32,
}

/// A state that has not been expanded yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct FrontierState {
    pub(super) number: u32,
    state: ClusterState,
    last: Option<LastStep>,
    identity: Identity,
}

/// A state's canonical identity, shared by states that differ only in node IDs.
#[derive(Clone, Copy, Debug)]
struct Identity {
    key: u64,
    allowed: StepBudget,
    network: Number,
}

/// The current state of the search.
pub(super) struct Search {
    pub(super) bounds: Scope,
    pub(super) tables: Tables,
    pub(super) sets: Sets,
    visited: VisitedStates,
    /// The cached results of [`Search::rename`].
    renamed: HashMap<u64, Number, BuildMixHasher>,
    /// The next history for each history and outcome.
    next_histories: HashMap<u64, Number, BuildMixHasher>,
    /// Scratch space for set operations.
    scratch: (BitSet, BitSet),
    views: HashSet<u64, BuildMixHasher>,
    /// The distinct combinations of node states and history, ignoring in-flight messages. With all
    /// reductions enabled, [`VisitedStates`] provides this count instead.
    scenes: HashSet<u64, BuildMixHasher>,
    /// For each state, in the order of discovery: the step by which it was first reached.
    edges: Vec<Edge>,
    /// The unexpanded states, ordered by depth.
    pub(super) frontier: Vec<FrontierState>,
    /// The number of steps from the initial state to the frontier.
    pub(super) depth: u64,
    /// The total number of steps.
    pub(super) steps: u64,
}

impl Search {
    /// Creates a search that contains only the initial state.
    pub(super) fn new(bounds: Scope) -> Self {
        let mut search = Self {
            tables: Tables::new(bounds),
            bounds,
            sets: Sets::new(),
            visited: VisitedStates::default(),
            renamed: HashMap::default(),
            next_histories: HashMap::default(),
            scratch: <(BitSet, BitSet)>::default(),
            views: HashSet::default(),
            scenes: HashSet::default(),
            edges: Vec::new(),
            frontier: Vec::new(),
            depth: 0,
            steps: 0,
        };
        let first = search.first();
        search
            .visit(first, Edge { from: 0, action_code: 0 }, None)
            .expect("the initial state is valid");
        search
    }

    /// The initial state.
    pub(super) fn first(&mut self) -> ClusterState {
        let mut machines = [0; NODES_MAX];
        let mut history = History::default();
        for (slot, machine) in machines.iter_mut().zip(Machine::cluster(&self.bounds)) {
            *slot = self.tables.add_machine(machine);
            history.record_view(self.view(*slot));
        }
        ClusterState {
            machines,
            history: self.tables.add_history(history),
            remaining: RemainingSteps::new(&self.bounds),
            network: 0,
        }
    }

    /// The number of states found.
    pub(super) fn states(&self) -> usize {
        self.edges.len()
    }

    /// The number of combinations of node states and history.
    pub(super) fn scenes(&self) -> usize {
        if self.is_reduced() { self.visited.keys() } else { self.scenes.len() }
    }

    /// The number of distinct cluster views: see [`super::Exploration::views`].
    pub(super) fn views(&self) -> usize {
        self.views.len()
    }

    /// Explores all successors of a state.
    pub(super) fn expand(&mut self, current: &FrontierState) -> Result<(), (Action, Violation)> {
        let FrontierState { number, state, identity, .. } = current;
        let Identity { key, allowed, network } = *identity;
        if !self.visited.holds(key, allowed, network) {
            return Ok(());
        }
        super::LOOKING_AT.store(*number, Ordering::Relaxed);
        let mut executed = Vec::new();
        for action in self.actions(state) {
            let before = state.machines[usize::from(action.at)];
            let outcome =
                self.tables.evaluate(before, action).map_err(|violation| (action, violation))?;
            self.step(current, action, outcome, &mut executed)?;
            let may_lose =
                state.remaining.crashes > 0 && self.bounds.reduction != Reduction::Nothing;
            if may_lose && self.tables.outcome(outcome).wrote && !self.view(before).is_doomed {
                let action = Action { loses_writes: true, ..action };
                let outcome = self.tables.evaluate(before, action);
                let outcome = outcome.map_err(|violation| (action, violation))?;
                self.step(current, action, outcome, &mut executed)?;
            }
        }
        Ok(())
    }

    fn step(
        &mut self,
        current: &FrontierState,
        action: Action,
        outcome: Number,
        executed: &mut Vec<Action>,
    ) -> Result<(), (Action, Violation)> {
        let FrontierState { number, state, last, .. } = current;
        let rank = self.tables.outcome(outcome).rank;
        if !self.has_effect(state, action, outcome)
            || !self.is_canonical_order(last.as_ref(), action, rank)
        {
            return Ok(());
        }
        self.steps += 1;
        executed.clear();
        let next = self.successor(state, action, executed);
        // The path records this action, even if an eager follow-up caused the violation.
        let (next, touched) = next.map_err(|(_, violation)| (action, violation))?;
        let last =
            LastStep { kind: action.kind, at: action.at, rank, touched, network: state.network };
        let edge = Edge { from: *number, action_code: action.code() };
        self.visit(next, edge, Some(last)).map_err(|violation| (action, violation))
    }

    /// Whether the search must follow this action. Independent actions on different nodes commute,
    /// so the search follows only one order.
    ///
    /// Suppose that `action` could also have happened before the last action. Then the search has
    /// found the state after `action` alone, or one that dominates it, and the last action leads
    /// from there to the same state as here. If the last action is pruned there too, that state was
    /// found through an action of higher rank, and the same argument applies. This terminates,
    /// because ranks cannot grow forever. Ranks do not depend on node IDs.
    fn is_canonical_order(&self, last: Option<&LastStep>, action: Action, rank: u32) -> bool {
        if !self.is_reduced() {
            return true;
        }
        let Some(last) = last else { return true };
        let could_be_earlier =
            action.kind != ActionKind::Deliver || self.sets.has(last.network, action.operand);
        // Reads are compared with the commit index at their start, and commands are numbered, so
        // their order matters. A revert removes messages.
        let is_global = |kind| matches!(kind, ActionKind::Read | ActionKind::Revert);
        let has_global = is_global(action.kind) || is_global(last.kind);
        let are_proposals = action.kind == ActionKind::Propose && last.kind == ActionKind::Propose;
        let share_a_node = action.at == last.at || last.touched >> action.at & 1 == 1;
        let are_dependent = has_global || are_proposals || share_a_node || !could_be_earlier;
        are_dependent || last.rank <= rank
    }

    fn visit(
        &mut self,
        state: ClusterState,
        edge: Edge,
        last: Option<LastStep>,
    ) -> Result<(), Violation> {
        let identity = self.identity(&state);
        let Identity { key, allowed, network } = identity;
        if !self.visited.add(&self.sets, key, allowed, network) {
            return Ok(());
        }
        self.check(&state)?;
        let number = u32::try_from(self.edges.len()).expect("memory runs out before numbers do");
        self.edges.push(edge);
        self.frontier.push(FrontierState { number, state, last, identity });
        Ok(())
    }

    /// The actions from the initial state to this state.
    pub(super) fn path_to(&self, mut number: u32) -> Vec<Action> {
        let mut path = Vec::new();
        while number != 0 {
            let edge = self.edges[usize::try_from(number).expect("an index fits in usize")];
            path.push(Action::from_code(edge.action_code));
            number = edge.from;
        }
        path.reverse();
        path
    }

    /// All actions enabled in this state, except deliveries that would change nothing.
    fn actions(&self, state: &ClusterState) -> Vec<Action> {
        let mut actions = Vec::new();
        for (at, &machine) in (0..).zip(&state.machines[..self.nodes()]) {
            state.remaining.push_actions(&self.bounds, at, self.view(machine), &mut actions);
        }
        let mut network = BitSet::default();
        network.assign_words(self.sets.words(state.network));
        if self.is_reduced() {
            for &machine in &state.machines[..self.nodes()] {
                network.remove_all(self.tables.without_change(machine));
            }
        }
        actions.extend(network.iter().map(|message| self.delivery(message)));
        actions
    }

    fn delivery(&self, operand: Number) -> Action {
        let at = dead_messages::node_index(self.tables.message(operand).value.to());
        Action::new(ActionKind::Deliver, u8::try_from(at).expect("there are few nodes"), operand)
    }

    fn nodes(&self) -> usize {
        usize::try_from(self.bounds.nodes).expect("there are few nodes")
    }

    fn is_reduced(&self) -> bool {
        self.bounds.reduction == Reduction::All
    }

    fn view(&self, machine: Number) -> &NodeView {
        self.tables.view(machine)
    }

    /// Whether an action changes anything.
    fn has_effect(&self, state: &ClusterState, action: Action, outcome: Number) -> bool {
        let outcome = self.tables.outcome(outcome);
        let is_new = |&message: &Number| !self.sets.has(state.network, message);
        outcome.machine != state.machines[usize::from(action.at)] || outcome.sent.iter().any(is_new)
    }

    /// Returns the state after an action and its eager follow-up events, and the nodes on which
    /// those ran. Appends all events to `executed`, in order.
    pub(super) fn successor(
        &mut self,
        state: &ClusterState,
        action: Action,
        executed: &mut Vec<Action>,
    ) -> Result<(ClusterState, u8), (Action, Violation)> {
        let mut next = *state;
        let (mut network, mut fresh) = mem::take(&mut self.scratch);
        network.assign_words(self.sets.words(state.network));
        let mut touched = 0;
        let mut next_action = Some(action);
        while let Some(action) = next_action {
            fresh.assign_words(&[]);
            self.apply_action(&mut next, action, &mut network, &mut fresh)
                .map_err(|violation| (action, violation))?;
            executed.push(action);
            next_action = self.immediate_crash(&next);
            // A doomed node still responds to PreVote requests before it crashes.
            if self.is_reduced() || next_action.is_some() {
                touched |= self.deliver_eagerly(&next, &mut fresh, &mut network, executed)?;
            }
            if let Some(crash) = next_action {
                touched |= 1 << crash.at;
                self.check(&next).map_err(|violation| (action, violation))?;
            }
        }
        if self.is_reduced() && self.bounds.reverts == 0 {
            self.drop_dead(&next, &mut network);
        }
        next.network = self.sets.add(&network);
        self.scratch = (network, fresh);
        Ok((next, touched))
    }

    /// Eagerly delivers messages that make their recipient send something without changing state.
    ///
    /// All messages stay in flight, so every enabled event stays enabled, and the new messages only
    /// add behaviours. Returns the nodes that sent something.
    fn deliver_eagerly(
        &mut self,
        state: &ClusterState,
        fresh: &mut BitSet,
        network: &mut BitSet,
        executed: &mut Vec<Action>,
    ) -> Result<u8, (Action, Violation)> {
        let mut touched = 0;
        for &machine in &state.machines[..self.nodes()] {
            fresh.remove_all(self.tables.silent(machine));
        }
        while let Some(message) = fresh.pop() {
            let action = self.delivery(message);
            let machine = state.machines[usize::from(action.at)];
            let outcome =
                self.tables.evaluate(machine, action).map_err(|violation| (action, violation))?;
            let outcome = self.tables.outcome(outcome);
            let is_new = |sent: &Number| !network.has(*sent);
            if outcome.machine != machine || !outcome.sent.iter().any(is_new) {
                continue;
            }
            executed.push(action);
            touched |= 1 << action.at;
            for &sent in &outcome.sent {
                if !network.has(sent) {
                    network.add(sent);
                    fresh.add(sent);
                }
            }
        }
        Ok(touched)
    }

    /// Finds a doomed node (one whose writes will be lost in a crash) that can crash immediately
    /// without hiding any behaviour.
    ///
    /// Only leaders and nodes that time out send messages without waiting for the disk. Everything
    /// else that a doomed node does is lost without a trace. It still responds to PreVote requests,
    /// but exactly as it would with an intact disk.
    fn immediate_crash(&self, state: &ClusterState) -> Option<Action> {
        if state.remaining.timeouts > 0 || self.bounds.has_active_followers() {
            return None;
        }
        if self.bounds.broken_rule.is_some() {
            return None; // An injected bug may invalidate this argument.
        }
        let is_lost = |machine: &Number| {
            let view = self.view(*machine);
            view.is_doomed && matches!(view.role, RoleName::Follower | RoleName::Candidate)
        };
        let at = state.machines[..self.nodes()].iter().position(is_lost)?;
        Some(Action::new(ActionKind::Crash, u8::try_from(at).expect("there are few nodes"), 0))
    }

    fn drop_dead(&mut self, state: &ClusterState, network: &mut BitSet) {
        let campaigns = Campaigns::with(state.remaining.timeouts);
        for (at, &machine) in state.machines[..self.nodes()].iter().enumerate() {
            network.remove_all(self.tables.dead(machine, campaigns));
            if state.remaining.crashes == 0 {
                network.remove_all(self.tables.dead_until_crash(machine));
            }
            let view = self.tables.view(machine);
            // Every response to these requests is dead.
            if campaigns == Campaigns::Exhausted
                && view.role != RoleName::PreCandidate
                && view.durable_term.0 == self.bounds.terms
            {
                network.remove_all(self.tables.pre_votes(at));
            }
        }
    }

    /// Executes an action. Adds to `fresh` the messages that may now get a new response: those just
    /// sent and, if the node has changed, all those in flight to it.
    fn apply_action(
        &mut self,
        state: &mut ClusterState,
        action: Action,
        network: &mut BitSet,
        fresh: &mut BitSet,
    ) -> Result<(), Violation> {
        let at = usize::from(action.at);
        let before = state.machines[at];
        let number = self.tables.evaluate(before, action)?;
        let outcome = self.tables.outcome(number);
        for &sent in &outcome.sent {
            if !network.has(sent) {
                network.add(sent);
                fresh.add(sent);
            }
        }
        if outcome.machine != before {
            state.machines[at] = outcome.machine;
            fresh.extend_intersection(network, self.tables.to(at));
        }
        if action.kind == ActionKind::Revert {
            network.remove_all(&self.tables.responses_to(at));
            fresh.clone_from(network);
        }

        let is_doomed = self.view(before).is_doomed;
        state.remaining.spend(action, is_doomed);
        state.history = self.next_history(state.history, action, number)?;
        Ok(())
    }

    /// The history after an action.
    fn next_history(
        &mut self,
        history: Number,
        action: Action,
        outcome: Number,
    ) -> Result<Number, Violation> {
        // The same outcome always has the same effect on a history. Reads are an exception, because
        // their start matters.
        let key = u64::from(history) << 32 | u64::from(outcome);
        let is_read = action.kind == ActionKind::Read;
        if !is_read && let Some(&after) = self.next_histories.get(&key) {
            return Ok(after);
        }
        let outcome = self.tables.outcome(outcome);
        let view = self.view(outcome.machine);
        let mut after = self.tables.history(history).value.clone();
        if is_read {
            after.start_read(action.operand);
        }
        after.record_outcome(view, outcome)?;
        let after = self.tables.add_history(after);
        if !is_read {
            self.next_histories.insert(key, after);
        }
        Ok(after)
    }

    /// Records a state's view and checks the cluster-wide invariants.
    fn check(&mut self, state: &ClusterState) -> Result<(), Violation> {
        let node_views = state.machines[..self.nodes()].iter();
        let node_views: Vec<&NodeView> = node_views.map(|&number| self.view(number)).collect();
        let view = node_views.iter().fold(0, |sum: u64, node| sum.wrapping_add(node.view()));
        self.tables.history(state.history).value.check(&node_views)?;
        self.views.insert(view);
        Ok(())
    }

    fn identity(&mut self, state: &ClusterState) -> Identity {
        let allowed = state.remaining.optional();
        let remaining = state.remaining.exact();
        let key_in = |lane: usize| {
            let history = mix(remaining, self.tables.history(state.history).lanes[lane]);
            let nodes = state.machines[..self.nodes()].iter();
            let nodes = nodes.map(|&number| mix(5, self.tables.machine(number).lanes[lane]));
            (nodes.fold(history, u64::wrapping_add), lane)
        };
        let (key, lane) =
            (0..self.tables.lanes()).map(key_in).min().expect("there is at least one lane");
        let network = self.rename(state.network, lane);
        if self.is_reduced() {
            return Identity { key, allowed, network };
        }
        self.scenes.insert(key);
        let key = mix(mix(key, u32::from_le_bytes(allowed).into()), network.into());
        Identity { key, allowed: [0; 4], network: 0 }
    }

    /// Applies the ID permutation of `lane` to a set of messages.
    fn rename(&mut self, set: Number, lane: usize) -> Number {
        let key = u64::from(set) << 8 | u64::try_from(lane).expect("there are few lanes");
        if let Some(&renamed) = self.renamed.get(&key) {
            return renamed;
        }
        let mut names = BitSet::default();
        for message in self.sets.iter(set) {
            names.add(self.tables.name(message, lane));
        }
        let renamed = self.sets.add(&names);
        self.renamed.insert(key, renamed);
        renamed
    }
}
