//! The search. It is breadth-first, so the first violation has a shortest path.
//!
//! [`Search::expand`] tries every action that is possible in a state. [`Search::successor`]
//! computes the next state, together with the events that the reductions let follow at once.
//! [`Search::keep`] checks the rules on that state and adds it to the frontier, unless a visited
//! state dominates it. [`super`] explains why the reductions lose no violation.

use std::collections::{HashMap, HashSet};
use std::mem;
use std::sync::atomic::Ordering;

use raft_core::RoleName;

use super::action::{Action, ActionKind};
use super::bits::{Bits, Sets};
use super::dead_messages::{self, Campaigns};
use super::fingerprint::mix;
use super::machine::Machine;
use super::rules::{History, NodeView};
use super::tables::{BuildMixHasher, Number, Tables};
use super::visited::{Allowed, VisitedStates};
use super::{Bounds, Reduction, Violation};

/// The maximum number of nodes in an explored cluster.
pub(super) const NODES_MAX: usize = 5;

/// A state of the whole cluster.
#[derive(Clone, Copy, Debug)]
pub(super) struct ClusterState {
    /// The state of each node. Positions after the last node are zero.
    pub(super) machines: [Number; NODES_MAX],
    /// The part of the history that the rules need.
    history: Number,
    left: StepsLeft,
    /// The set of messages under way.
    pub(super) network: Number,
}

/// The steps that the bounds still allow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct StepsLeft {
    timeouts: u8,
    hints: u8,
    entries: u8,
    crashes: u8,
    heartbeats: u8,
    reads: u8,
}

/// The last step before a state: see [`Search::comes_in_turn`].
#[derive(Clone, Copy, Debug)]
struct LastStep {
    kind: ActionKind,
    at: u8,
    rank: u32,
    /// The nodes at which further events followed at once, as a bit mask of their positions.
    touched: u8,
    /// The messages under way before the step.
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

/// A state whose successors are not explored yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct FrontierState {
    pub(super) number: u32,
    state: ClusterState,
    last: Option<LastStep>,
    identity: Identity,
}

/// The identity of a state. States that differ only in the nodes' names have the same identity.
#[derive(Clone, Copy, Debug)]
struct Identity {
    key: u64,
    allowed: Allowed,
    network: Number,
}

/// The current state of the search.
pub(super) struct Search {
    pub(super) bounds: Bounds,
    pub(super) tables: Tables,
    pub(super) sets: Sets,
    visited: VisitedStates,
    /// The cached results of [`Search::rename`].
    renamed: HashMap<u64, Number, BuildMixHasher>,
    /// The next history for each history and outcome.
    next_histories: HashMap<u64, Number, BuildMixHasher>,
    /// Memory for sets that are being changed.
    scratch: (Bits, Bits),
    views: HashSet<u64, BuildMixHasher>,
    /// The keys that [`VisitedStates`] would have without reductions.
    scenes: HashSet<u64, BuildMixHasher>,
    /// For each state, in the order of discovery: the step by which it was first reached.
    edges: Vec<Edge>,
    /// The states whose successors are not explored yet, in the order of their depth.
    pub(super) frontier: Vec<FrontierState>,
    /// The number of steps from the first state to the states of the frontier.
    pub(super) depth: u64,
    /// The total number of steps.
    pub(super) steps: u64,
}

impl Search {
    /// A search that has found only the first state.
    pub(super) fn new(bounds: Bounds) -> Self {
        let mut search = Self {
            tables: Tables::new(bounds),
            bounds,
            sets: Sets::new(),
            visited: VisitedStates::default(),
            renamed: HashMap::default(),
            next_histories: HashMap::default(),
            scratch: <(Bits, Bits)>::default(),
            views: HashSet::default(),
            scenes: HashSet::default(),
            edges: Vec::new(),
            frontier: Vec::new(),
            depth: 0,
            steps: 0,
        };
        let first = search.first();
        search
            .keep(first, Edge { from: 0, action_code: 0 }, None)
            .expect("nothing has happened yet");
        search
    }

    /// The first state.
    pub(super) fn first(&mut self) -> ClusterState {
        let mut machines = [0; NODES_MAX];
        for (slot, id) in machines.iter_mut().zip(self.bounds.ids()) {
            *slot = self.tables.add_machine(Machine::new(id, &self.bounds));
        }
        let Bounds { timeouts, hints, entries, crashes, heartbeats, reads, .. } = self.bounds;
        ClusterState {
            machines,
            history: self.tables.add_history(History::default()),
            left: StepsLeft { timeouts, hints, entries, crashes, heartbeats, reads },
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

    /// The number of views.
    pub(super) fn views(&self) -> usize {
        self.views.len()
    }

    /// Explores all successors of a state.
    pub(super) fn expand(&mut self, waiting: &FrontierState) -> Result<(), (Action, Violation)> {
        let FrontierState { number, state, identity, .. } = waiting;
        let Identity { key, allowed, network } = *identity;
        if !self.visited.holds(key, allowed, network) {
            return Ok(());
        }
        super::LOOKING_AT.store(*number, Ordering::Relaxed);
        let mut done = Vec::new();
        for action in self.actions(state) {
            let before = state.machines[usize::from(action.at)];
            let outcome = self.tables.try_out(before, action).map_err(|found| (action, found))?;
            self.step(waiting, action, outcome, &mut done)?;
            let may_lose = state.left.crashes > 0 && self.bounds.reduction != Reduction::Nothing;
            if may_lose && self.tables.outcome(outcome).wrote && !self.view(before).is_doomed {
                let action = Action { loses: true, ..action };
                let outcome = self.tables.try_out(before, action);
                let outcome = outcome.map_err(|found| (action, found))?;
                self.step(waiting, action, outcome, &mut done)?;
            }
        }
        Ok(())
    }

    fn step(
        &mut self,
        waiting: &FrontierState,
        action: Action,
        outcome: Number,
        done: &mut Vec<Action>,
    ) -> Result<(), (Action, Violation)> {
        let FrontierState { number, state, last, .. } = waiting;
        let rank = self.tables.outcome(outcome).rank;
        if !self.changes(state, action, outcome) || !self.comes_in_turn(last.as_ref(), action, rank)
        {
            return Ok(());
        }
        self.steps += 1;
        done.clear();
        let next = self.successor(state, action, done);
        // The path contains this action, even if an action that followed at once caused the
        // violation.
        let (next, touched) = next.map_err(|(_, found)| (action, found))?;
        let last =
            LastStep { kind: action.kind, at: action.at, rank, touched, network: state.network };
        let edge = Edge { from: *number, action_code: action.code() };
        self.keep(next, edge, Some(last)).map_err(|found| (action, found))
    }

    /// Whether the search must follow this action. Independent actions at different nodes lead to
    /// the same state in either order, so the search follows only a single order.
    ///
    /// Suppose that `action` could also have happened before the last action. Then the search has
    /// found the state after `action` alone, or a state that dominates it, and the last action
    /// leads from there to the same state as here. If the last action does not come in turn there
    /// either, that state was found through another action with a higher rank, and the same
    /// argument applies to it. This ends, because ranks cannot grow for ever. Ranks do not depend
    /// on the nodes' names.
    fn comes_in_turn(&self, last: Option<&LastStep>, action: Action, rank: u32) -> bool {
        if !self.is_reduced() {
            return true;
        }
        let Some(last) = last else { return true };
        let could_be_earlier =
            action.kind != ActionKind::Deliver || self.sets.has(last.network, action.about);
        // Reads are compared with the commit index at their start, and commands are numbered, so
        // their order matters.
        let has_read = action.kind == ActionKind::Read || last.kind == ActionKind::Read;
        let are_proposals = action.kind == ActionKind::Propose && last.kind == ActionKind::Propose;
        let share_a_node = action.at == last.at || last.touched >> action.at & 1 == 1;
        let are_dependent = has_read || are_proposals || share_a_node || !could_be_earlier;
        are_dependent || last.rank <= rank
    }

    fn keep(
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
        let number = u32::try_from(self.edges.len()).expect("memory ends before numbers do");
        self.edges.push(edge);
        self.frontier.push(FrontierState { number, state, last, identity });
        Ok(())
    }

    /// The actions from the first state to this state.
    pub(super) fn way_to(&self, mut number: u32) -> Vec<Action> {
        let mut way = Vec::new();
        while number != 0 {
            let edge = self.edges[usize::try_from(number).expect("it is a position")];
            way.push(Action::from_code(edge.action_code));
            number = edge.from;
        }
        way.reverse();
        way
    }

    /// All actions that are possible in this state, except for messages that would change nothing.
    fn actions(&self, state: &ClusterState) -> Vec<Action> {
        let mut actions = Vec::new();
        for (at, &machine) in (0..).zip(&state.machines[..self.nodes()]) {
            let view = self.view(machine);
            let mut may = |allowed: bool, kind, about| {
                if allowed {
                    actions.push(Action::new(kind, at, about));
                }
            };
            let leads = view.role == RoleName::Leader;
            let follows = view.role == RoleName::Follower;
            let campaigns = view.term.0 < self.bounds.terms;
            may(state.left.timeouts > 0 && (leads || campaigns), ActionKind::Timeout, 0);
            may(self.bounds.lapses && follows, ActionKind::Lapse, 0);
            may(state.left.hints > 0 && follows && campaigns, ActionKind::Hint, 0);
            may(leads && state.left.heartbeats > 0, ActionKind::Beat, 0);
            may(view.is_writing, ActionKind::Sync, 0);
            may(view.is_synced, ActionKind::Persisted, 0);
            may(state.left.crashes > 0 || view.is_doomed, ActionKind::Crash, 0);
            let entries = u32::from(state.left.entries);
            let reads = u32::from(state.left.reads);
            may(leads && entries > 0, ActionKind::Propose, entries);
            // The numbers of reads and of proposals do not overlap.
            may(leads && reads > 0, ActionKind::Read, u32::from(self.bounds.entries) + reads);
        }
        let mut network = Bits::default();
        network.become_set(self.sets.words(state.network));
        if self.is_reduced() {
            for &machine in &state.machines[..self.nodes()] {
                network.remove_all(self.tables.without_change(machine));
            }
        }
        actions.extend(network.iter().map(|message| self.delivery(message)));
        actions
    }

    fn delivery(&self, about: Number) -> Action {
        let at = dead_messages::place(self.tables.message(about).it.to);
        Action::new(ActionKind::Deliver, u8::try_from(at).expect("nodes are few"), about)
    }

    fn nodes(&self) -> usize {
        usize::try_from(self.bounds.nodes).expect("nodes are few")
    }

    fn is_reduced(&self) -> bool {
        self.bounds.reduction == Reduction::All
    }

    fn view(&self, machine: Number) -> &NodeView {
        self.tables.view(machine)
    }

    /// Whether an action changes anything.
    fn changes(&self, state: &ClusterState, action: Action, outcome: Number) -> bool {
        let outcome = self.tables.outcome(outcome);
        let is_new = |&message: &Number| !self.sets.has(state.network, message);
        outcome.machine != state.machines[usize::from(action.at)] || outcome.sent.iter().any(is_new)
    }

    /// Returns the state after an action and after all events that may as well follow at once, and
    /// the nodes at which such events followed. The function adds all these events to `done`, in
    /// order.
    pub(super) fn successor(
        &mut self,
        state: &ClusterState,
        action: Action,
        done: &mut Vec<Action>,
    ) -> Result<(ClusterState, u8), (Action, Violation)> {
        let mut next = *state;
        let (mut network, mut fresh) = mem::take(&mut self.scratch);
        network.become_set(self.sets.words(state.network));
        let mut touched = 0;
        let mut following = Some(action);
        while let Some(action) = following {
            fresh.become_set(&[]);
            self.act(&mut next, action, &mut network, &mut fresh).map_err(|it| (action, it))?;
            done.push(action);
            following = self.immediate_crash(&next);
            // A node that is about to lose what it wrote still answers pre-votes before it crashes.
            if self.is_reduced() || following.is_some() {
                touched |= self.let_answer(&next, &mut fresh, &mut network, done)?;
            }
            if let Some(crash) = following {
                touched |= 1 << crash.at;
                self.check(&next).map_err(|found| (action, found))?;
            }
        }
        if self.is_reduced() {
            self.drop_dead(&next, &mut network);
        }
        next.network = self.sets.add(&network);
        self.scratch = (network, fresh);
        Ok((next, touched))
    }

    /// Delivers messages that make their recipient send something and do not change it. All
    /// messages stay under way, so every event that could happen before can still happen
    /// afterwards, and the new messages only add possibilities. So these messages arrive at once.
    /// Returns the nodes that sent something.
    fn let_answer(
        &mut self,
        state: &ClusterState,
        fresh: &mut Bits,
        network: &mut Bits,
        done: &mut Vec<Action>,
    ) -> Result<u8, (Action, Violation)> {
        let mut touched = 0;
        for &machine in &state.machines[..self.nodes()] {
            fresh.remove_all(self.tables.silent(machine));
        }
        while let Some(message) = fresh.pop() {
            let action = self.delivery(message);
            let machine = state.machines[usize::from(action.at)];
            let outcome = self.tables.try_out(machine, action).map_err(|found| (action, found))?;
            let outcome = self.tables.outcome(outcome);
            let is_new = |sent: &Number| !network.has(*sent);
            if outcome.machine != machine || !outcome.sent.iter().any(is_new) {
                continue;
            }
            done.push(action);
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

    /// Finds a doomed node whose crash may as well come at once. Only leaders and nodes whose
    /// timers expire send messages that need not be durable. All other work of a doomed node is
    /// lost without a trace. The node still answers pre-vote requests, but its answers are the same
    /// as those of the same node with an intact disk.
    fn immediate_crash(&self, state: &ClusterState) -> Option<Action> {
        if state.left.timeouts > 0 || self.bounds.heartbeats > 0 || self.bounds.reads > 0 {
            return None;
        }
        if self.bounds.broken_rule.is_some() {
            return None; // With a deliberate error, this argument may be wrong.
        }
        let is_lost = |machine: &Number| {
            let view = self.view(*machine);
            view.is_doomed && matches!(view.role, RoleName::Follower | RoleName::Candidate)
        };
        let at = state.machines[..self.nodes()].iter().position(is_lost)?;
        Some(Action::new(ActionKind::Crash, u8::try_from(at).expect("nodes are few"), 0))
    }

    fn drop_dead(&mut self, state: &ClusterState, network: &mut Bits) {
        let campaigns = Campaigns::with(state.left.timeouts);
        for (at, &machine) in state.machines[..self.nodes()].iter().enumerate() {
            network.remove_all(self.tables.dead(machine, campaigns));
            if state.left.crashes == 0 {
                network.remove_all(self.tables.dead_until_crash(machine));
            }
            let view = self.tables.view(machine);
            // Every answer to these requests is dead.
            if campaigns == Campaigns::AreOver
                && view.role != RoleName::PreCandidate
                && view.durable_term.0 == self.bounds.terms
            {
                network.remove_all(self.tables.pre_votes(at));
            }
        }
    }

    /// Executes an action. Adds to `fresh` the messages that may now get a new answer: the newly
    /// sent messages and, if the node has changed, all messages under way to that node.
    fn act(
        &mut self,
        state: &mut ClusterState,
        action: Action,
        network: &mut Bits,
        fresh: &mut Bits,
    ) -> Result<(), Violation> {
        let at = usize::from(action.at);
        let before = state.machines[at];
        let number = self.tables.try_out(before, action)?;
        let outcome = self.tables.outcome(number);
        for &sent in &outcome.sent {
            if !network.has(sent) {
                network.add(sent);
                fresh.add(sent);
            }
        }
        if outcome.machine != before {
            state.machines[at] = outcome.machine;
            fresh.extend_common(network, self.tables.to(at));
        }

        let is_doomed = self.view(before).is_doomed;
        let left = &mut state.left;
        match action.kind {
            ActionKind::Timeout => left.timeouts -= 1,
            ActionKind::Hint => left.hints -= 1,
            ActionKind::Beat => left.heartbeats -= 1,
            ActionKind::Crash if is_doomed => (),
            ActionKind::Crash => left.crashes -= 1,
            ActionKind::Propose => left.entries -= 1,
            ActionKind::Read => left.reads -= 1,
            ActionKind::Deliver | ActionKind::Lapse | ActionKind::Sync | ActionKind::Persisted => {}
        }
        if action.loses {
            left.crashes -= 1;
        }
        state.history = self.remember(state.history, action, number)?;
        Ok(())
    }

    /// The history after an action.
    fn remember(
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
        let mut after = self.tables.history(history).it.clone();
        if is_read {
            after.begin_read(action.about);
        }
        after.learn(view, outcome)?;
        let after = self.tables.add_history(after);
        if !is_read {
            self.next_histories.insert(key, after);
        }
        Ok(after)
    }

    /// Records the view of a state, and checks the rules that concern all nodes.
    fn check(&mut self, state: &ClusterState) -> Result<(), Violation> {
        let node_views = state.machines[..self.nodes()].iter();
        let node_views: Vec<&NodeView> = node_views.map(|&number| self.view(number)).collect();
        let view = node_views.iter().fold(0, |sum: u64, it| sum.wrapping_add(it.view()));
        self.tables.history(state.history).it.check(&node_views)?;
        self.views.insert(view);
        Ok(())
    }

    fn identity(&mut self, state: &ClusterState) -> Identity {
        let StepsLeft { timeouts, hints, entries, crashes, heartbeats, reads } = state.left;
        let allowed = [timeouts, hints, crashes, heartbeats];
        let left = u64::from_le_bytes([entries, reads, 0, 0, 0, 0, 0, 0]);
        let key_in = |lane: usize| {
            let history = mix(left, self.tables.history(state.history).lanes[lane]);
            let nodes = state.machines[..self.nodes()].iter();
            let nodes = nodes.map(|&number| mix(5, self.tables.machine(number).lanes[lane]));
            (nodes.fold(history, u64::wrapping_add), lane)
        };
        let (key, lane) = (0..self.tables.lanes()).map(key_in).min().expect("there is one lane");
        let network = self.rename(state.network, lane);
        if self.is_reduced() {
            return Identity { key, allowed, network };
        }
        self.scenes.insert(key);
        let key = mix(mix(key, u32::from_le_bytes(allowed).into()), network.into());
        Identity { key, allowed: [0; 4], network: 0 }
    }

    /// The set that these messages become if the nodes are renamed as in `lane`.
    fn rename(&mut self, set: Number, lane: usize) -> Number {
        let key = u64::from(set) << 8 | u64::try_from(lane).expect("lanes are few");
        if let Some(&renamed) = self.renamed.get(&key) {
            return renamed;
        }
        let mut names = Bits::default();
        for message in self.sets.iter(set) {
            names.add(self.tables.name(message, lane));
        }
        let renamed = self.sets.add(&names);
        self.renamed.insert(key, renamed);
        renamed
    }
}
