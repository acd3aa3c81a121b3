//! Interning of node states, messages and histories, and memoisation of node transitions.
//!
//! A few numbers are therefore enough to describe a cluster state, and the core runs once per node
//! state and event, rather than once per cluster state.

use std::collections::HashMap;
use std::hash::{BuildHasherDefault, Hasher};
use std::panic::{AssertUnwindSafe, catch_unwind};

use raft_core::{Index, Token};

use super::action::{Action, ActionKind};
use super::bits::BitSet;
use super::dead_messages::{self, Campaigns};
use super::fingerprint::{Fingerprints, IDENTITY_LANE, Times, mix};
use super::machine::{Machine, TIMEOUT_US};
use super::packet::Packet;
use super::rules::{self, History, NodeView};
use super::{Scope, Violation};

/// The ID of an interned item.
pub(super) type Number = u32;

/// A stored item and its fingerprints.
pub(super) struct TableItem<T> {
    pub(super) value: T,
    pub(super) lanes: Box<[u64]>,
}

/// A node state, its view for the invariants, and a classification of the messages to it.
pub(super) struct MachineInfo {
    pub(super) machine: Machine,
    pub(super) view: NodeView,
    /// Of the messages whose delivery has been tested in this state, those that do not change the
    /// node.
    without_change: BitSet,
    /// The tested messages that change the node, or get no response.
    silent: BitSet,
    /// The dead messages, and the number of messages examined so far.
    dead: [BitSet; Campaigns::COUNT],
    scanned: [Number; Campaigns::COUNT],
    /// The tested messages that are dead unless the node crashes.
    dead_until_crash: BitSet,
}

/// The outcome of an event at a node.
#[derive(Debug)]
pub(super) struct StepOutcome {
    /// The node's state after the event.
    pub(super) machine: Number,
    /// The messages sent.
    pub(super) sent: Vec<Number>,
    /// Whether the node started a write.
    pub(super) wrote: bool,
    /// The reads that the node may serve, and the index that each read must see.
    pub(super) reads: Vec<(Token, Index)>,
    /// The requests that the node rejected.
    pub(super) refused: Vec<Token>,
    /// Orders events on different nodes, independently of node IDs.
    pub(super) rank: u32,
}

/// Items by number, and numbers by fingerprint.
struct Table<T> {
    values: Vec<TableItem<T>>,
    numbers: HashMap<u64, Number, BuildMixHasher>,
}

/// All tables of an exploration.
pub(super) struct Tables {
    bounds: Scope,
    fingerprints: Fingerprints,
    machines: Table<MachineInfo>,
    messages: Table<Packet>,
    /// The messages to each node, by node index.
    to: Vec<BitSet>,
    /// Each node's PreVote requests, by node index.
    pre_votes: Vec<BitSet>,
    /// For each message, its interned ID (its *name*) under each permutation of the node IDs.
    /// Messages that differ only in node IDs have the same set of names.
    names: Vec<Box<[Number]>>,
    names_by_fingerprint: HashMap<u64, Number, BuildMixHasher>,
    histories: Table<History>,
    outcomes: Vec<StepOutcome>,
    /// The outcome number for each node state and message, or 0 if untested. Outcomes are numbered
    /// from 1.
    message_outcomes: Vec<Vec<Number>>,
    other_outcomes: HashMap<u64, Number, BuildMixHasher>,
}

impl Tables {
    /// Empty tables.
    pub(super) fn new(bounds: Scope) -> Self {
        let fingerprints = Fingerprints::new(bounds.nodes, TIMEOUT_US);
        let none: Vec<BitSet> = bounds.ids().map(|_| BitSet::default()).collect();
        Self {
            bounds,
            fingerprints,
            machines: Table::default(),
            messages: Table::default(),
            to: none.clone(),
            pre_votes: none,
            names: Vec::new(),
            names_by_fingerprint: HashMap::default(),
            histories: Table::default(),
            outcomes: Vec::new(),
            message_outcomes: Vec::new(),
            other_outcomes: HashMap::default(),
        }
    }

    /// The number of distinct single-node states.
    pub(super) fn machine_count(&self) -> usize {
        self.machines.values.len()
    }

    pub(super) fn message_count(&self) -> usize {
        self.messages.values.len()
    }

    /// The number of node events for which the core has run.
    pub(super) fn outcome_count(&self) -> usize {
        self.outcomes.len()
    }

    /// The number of node ID permutations.
    pub(super) fn lanes(&self) -> usize {
        self.fingerprints.lanes()
    }

    pub(super) fn machine(&self, number: Number) -> &TableItem<MachineInfo> {
        self.machines.get(number)
    }

    pub(super) fn view(&self, number: Number) -> &NodeView {
        &self.machines.get(number).value.view
    }

    pub(super) fn message(&self, number: Number) -> &TableItem<Packet> {
        self.messages.get(number)
    }

    pub(super) fn history(&self, number: Number) -> &TableItem<History> {
        self.histories.get(number)
    }

    /// The messages to the node at this index.
    pub(super) fn to(&self, at: usize) -> &BitSet {
        &self.to[at]
    }

    /// The responses to the node at this index.
    pub(super) fn responses_to(&self, at: usize) -> BitSet {
        let mut responses = BitSet::default();
        for message in self.to[at].iter().filter(|&number| self.message(number).value.is_response())
        {
            responses.add(message);
        }
        responses
    }

    /// The PreVote requests from the node at this index.
    pub(super) fn pre_votes(&self, at: usize) -> &BitSet {
        &self.pre_votes[at]
    }

    /// Interns a node state, and returns its number.
    pub(super) fn add_machine(&mut self, machine: Machine) -> Number {
        let lanes = self.fingerprints.take(&machine, machine.times(), &machine.disk.writes());
        match self.machines.numbers.get(&lanes[IDENTITY_LANE]) {
            Some(&number) => number,
            None => {
                let view = NodeView::new(&machine);
                self.machines.add(MachineInfo::new(machine, view), lanes)
            }
        }
    }

    /// Interns a history, and returns its number.
    pub(super) fn add_history(&mut self, history: History) -> Number {
        let lanes = self.fingerprints.take(&history, Times::default(), &[]);
        self.histories.add(history, lanes)
    }

    /// The interned ID of a message after applying the node ID permutation `lane`.
    pub(super) fn name(&self, message: Number, lane: usize) -> Number {
        self.names[position(message)][lane]
    }

    fn add_message(&mut self, message: Packet) -> Number {
        let lanes = self.fingerprints.take(&message, Times::default(), &[]);
        let mut name = |fingerprint: &u64| {
            let next =
                Number::try_from(self.names_by_fingerprint.len()).expect("the message count fits");
            *self.names_by_fingerprint.entry(*fingerprint).or_insert(next)
        };
        let names = lanes.iter().map(&mut name).collect();
        let to = dead_messages::node_index(message.to());
        let pre_candidate = message.pre_candidate();
        let number = self.messages.add(message, lanes);
        if position(number) == self.names.len() {
            self.names.push(names);
            self.to[to].add(number);
            if let Some(from) = pre_candidate {
                self.pre_votes[dead_messages::node_index(from)].add(number);
            }
        }
        number
    }

    /// The messages that are dead once their recipient is in this state.
    pub(super) fn dead(&mut self, machine: Number, campaigns: Campaigns) -> &BitSet {
        let info = &mut self.machines.values[position(machine)].value;
        let known = Number::try_from(self.messages.values.len()).expect("the message count fits");
        let at = usize::from(campaigns == Campaigns::Exhausted);
        let dead = &mut info.dead[at];
        let scanned = &mut info.scanned[at];
        while *scanned < known {
            let message = &self.messages.get(*scanned).value;
            if message.to() == info.view.id
                && dead_messages::is_dead(message, &info.view, campaigns, self.bounds.terms)
            {
                dead.add(*scanned);
            }
            *scanned += 1;
        }
        dead
    }

    /// The tested messages that are dead unless this node crashes.
    pub(super) fn dead_until_crash(&self, machine: Number) -> &BitSet {
        &self.machines.get(machine).value.dead_until_crash
    }

    /// The tested messages that do not change a node in this state.
    pub(super) fn without_change(&self, machine: Number) -> &BitSet {
        &self.machines.get(machine).value.without_change
    }

    /// The tested messages that change a node in this state, or get no response.
    pub(super) fn silent(&self, machine: Number) -> &BitSet {
        &self.machines.get(machine).value.silent
    }

    /// Looks up the outcome of an action on a node in this state. On a cache miss, runs the core
    /// and checks the single-node invariants.
    pub(super) fn evaluate(&mut self, before: Number, action: Action) -> Result<Number, Violation> {
        if let Some(number) = self.find(before, action) {
            return Ok(number);
        }
        let outcome = self.run(before, action)?;
        self.outcomes.push(outcome);
        let number =
            Number::try_from(self.outcomes.len()).expect("memory runs out before numbers do");
        if is_plain_delivery(action) {
            let at = position(before);
            if self.message_outcomes.len() <= at {
                self.message_outcomes.resize(at + 1, Vec::new());
            }
            let row = &mut self.message_outcomes[at];
            let message = position(action.operand);
            if row.len() <= message {
                row.resize(message + 1, 0);
            }
            row[message] = number;
            self.classify_message(before, action.operand);
        } else {
            self.other_outcomes.insert(key(before, action), number);
        }
        Ok(number)
    }

    /// Classifies a message by its outcome, which has just been recorded.
    fn classify_message(&mut self, before: Number, operand: Number) {
        let Some(outcome) = self.outcomes.last() else { return };
        let info = &mut self.machines.values[position(before)].value;
        if outcome.machine != before || outcome.sent.is_empty() {
            info.silent.add(operand);
        }
        if outcome.machine != before {
            return;
        }
        info.without_change.add(operand);
        let message = &self.messages.get(operand).value;
        for &reply in &outcome.sent {
            let reply = &self.messages.get(reply).value;
            if dead_messages::is_dead_until_crash(message, reply, &info.view, self.bounds.terms) {
                info.dead_until_crash.add(operand);
            }
        }
    }

    /// The outcome with this number.
    pub(super) fn outcome(&self, number: Number) -> &StepOutcome {
        &self.outcomes[position(number) - 1]
    }

    fn find(&self, before: Number, action: Action) -> Option<Number> {
        if is_plain_delivery(action) {
            let row = self.message_outcomes.get(position(before))?;
            row.get(position(action.operand)).copied().filter(|&number| number != 0)
        } else {
            self.other_outcomes.get(&key(before, action)).copied()
        }
    }

    fn run(&mut self, before: Number, action: Action) -> Result<StepOutcome, Violation> {
        let node_event = action.node_event(|number| self.messages.get(number).value.clone());
        let old = &self.machines.get(before).value.machine;
        let mut machine = old.clone();
        let bounds = &self.bounds;
        let result = catch_unwind(AssertUnwindSafe(|| {
            machine.handle_event(node_event.clone(), action.loses_writes, bounds)
        }));
        let output = result.map_err(|panic| Violation::from_panic(&*panic))?;
        rules::check_single_node(old, &machine, &node_event, &output)?;
        rules::check_failover(old, &machine, &node_event, &output)?;

        let claims = machine.claims;
        let forge = |message| match self.bounds.broken_rule {
            Some(broken_rule) => broken_rule.forge(message, claims),
            None => vec![message],
        };
        // A node may campaign for a later term without a timeout. Such a request is dropped if the
        // term is out of bounds.
        let terms = self.bounds.terms;
        let messages = output.sent.into_iter().flat_map(|sent| forge(sent.message));
        let extensions = output.extensions.into_iter().map(Packet::Extension);
        let mut sent: Vec<_> = messages.map(Packet::Message).chain(extensions).collect();
        sent.retain(|message| message.term().0 <= terms);
        Ok(StepOutcome {
            rank: self.rank(before, action),
            machine: self.add_machine(machine),
            sent: sent.into_iter().map(|message| self.add_message(message)).collect(),
            wrote: output.wrote,
            reads: output.reads,
            refused: output.refused,
        })
    }

    fn rank(&self, before: Number, action: Action) -> u32 {
        let sum = |lanes: &[u64]| lanes.iter().fold(0_u64, |sum, &lane| sum.wrapping_add(lane));
        let operand = match action.kind {
            ActionKind::Deliver => sum(&self.message(action.operand).lanes),
            // The operand is a node ID.
            ActionKind::Delegate | ActionKind::Transfer | ActionKind::Demote => 0,
            _ => action.operand.into(),
        };
        let kind = Action { at: 0, operand: 0, ..action }.code();
        let rank = mix(mix(operand, kind.into()), sum(&self.machine(before).lanes));
        u32::try_from(rank >> 32).expect("the value has 32 bits")
    }
}

/// Functions for the audit.
impl Tables {
    /// The messages that are dead for a node in this state, provided that it has responded to them.
    pub(super) fn dead_after_response(&self, machine: Number, campaigns: Campaigns) -> BitSet {
        let view = self.view(machine);
        let mut dead = BitSet::default();
        for message in self.to[dead_messages::node_index(view.id)].iter() {
            if dead_messages::is_dead_after_response(
                &self.message(message).value,
                view,
                campaigns,
                self.bounds.terms,
            ) {
                dead.add(message);
            }
        }
        dead
    }

    /// Every tested event: the state before it, the action, and the number of its outcome.
    pub(super) fn tested_events(&self) -> Vec<(Number, Action, Number)> {
        let deliveries = self.message_outcomes.iter().enumerate().flat_map(|(before, row)| {
            let before = Number::try_from(before).expect("a table index fits");
            let outcomes = row.iter().enumerate().filter(|(_, outcome)| **outcome != 0);
            outcomes.map(move |(operand, &outcome)| {
                let operand = Number::try_from(operand).expect("a table index fits");
                (before, Action::new(ActionKind::Deliver, 0, operand), outcome)
            })
        });
        let mut others: Vec<_> =
            self.other_outcomes.iter().map(|(&key, &outcome)| (key, outcome)).collect();
        others.sort_unstable();
        let others = others.into_iter().map(|(key, outcome)| {
            let before = Number::try_from(key >> 32).expect("the value has 32 bits");
            let code = Number::try_from(key & u64::from(u32::MAX)).expect("the value has 32 bits");
            (before, Action::from_code(code), outcome)
        });
        deliveries.chain(others).collect()
    }
}

fn is_plain_delivery(action: Action) -> bool {
    action.kind == ActionKind::Deliver && !action.loses_writes
}

fn position(number: Number) -> usize {
    usize::try_from(number).expect("a table index fits")
}

fn key(before: Number, action: Action) -> u64 {
    u64::from(before) << 32 | u64::from(action.code())
}

impl MachineInfo {
    fn new(machine: Machine, view: NodeView) -> Self {
        Self {
            machine,
            view,
            without_change: BitSet::default(),
            silent: BitSet::default(),
            dead: Default::default(),
            scanned: Default::default(),
            dead_until_crash: BitSet::default(),
        }
    }
}

impl<T> Table<T> {
    fn get(&self, number: Number) -> &TableItem<T> {
        &self.values[position(number)]
    }

    fn add(&mut self, value: T, lanes: Box<[u64]>) -> Number {
        let next = Number::try_from(self.values.len()).expect("memory runs out before numbers do");
        let number = *self.numbers.entry(lanes[IDENTITY_LANE]).or_insert(next);
        if number == next {
            self.values.push(TableItem { value, lanes });
        }
        number
    }
}

impl<T> Default for Table<T> {
    fn default() -> Self {
        Self { values: Vec::new(), numbers: HashMap::default() }
    }
}

/// Builds the hasher for maps whose keys are nearly hashes already.
pub(super) type BuildMixHasher = BuildHasherDefault<MixHasher>;

/// The hasher of [`BuildMixHasher`].
#[derive(Default)]
pub(super) struct MixHasher(u64);

impl Hasher for MixHasher {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        self.0 = bytes.iter().fold(self.0, |hash, &byte| mix(hash, u64::from(byte)));
    }

    fn write_u64(&mut self, number: u64) {
        self.0 = mix(self.0, number);
    }
}
