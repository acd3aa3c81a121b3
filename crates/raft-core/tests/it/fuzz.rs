//! Structure-aware fuzzing: feeds a node arbitrary inputs, and checks its invariants after each. No
//! input may cause a panic. The inputs are derived from a byte string: some are decoded directly by
//! the codec, and most are nearly valid messages. The test below runs a few thousand random
//! strings, and the fuzz target in `fuzz/` explores further.

mod inputs;
mod nodes;

use std::collections::{BTreeMap, BTreeSet};

use raft_core::{
    Apply, ClusterId, DropReason, Effects, Event, Incarnation, Index, Input, Instant, Node, NodeId,
    SnapshotCommand, Term, Token,
};

use inputs::Source;
use nodes::nodes;

const CLUSTER: ClusterId = ClusterId(7);
/// Each token from this number on is used only once.
const FIRST_TOKEN: u64 = 1 << 40;

fn incarnation(id: u64) -> Incarnation {
    Incarnation(id.wrapping_add(100))
}

/// Passes the inputs that the bytes describe to a node. Panics if the node breaks an invariant.
pub(crate) fn run(bytes: &[u8]) {
    let mut source = Source(bytes);
    let nodes = nodes();
    let (node, now) = nodes[usize::from(source.byte()) % nodes.len()].clone();
    let mut tested = TestedNode::new(node, now);
    while !source.0.is_empty() {
        tested.step(&mut source);
    }
    tested.take(true);
}

/// The node under test, and the state needed to check its invariants.
struct TestedNode {
    node: Node,
    now: Instant,
    tokens: u64,
    /// The completed requests.
    ended: BTreeSet<Token>,
    /// The votes that the node has written to its disk.
    votes: BTreeMap<Term, NodeId>,
    /// The last index that the node delivered to its state machine.
    applied: Index,
    /// The terms of committed entries.
    committed: BTreeMap<Index, Term>,
    term: Term,
    commit: Index,
    seq: Option<u64>,
    /// Whether the disk has failed. If so, the node no longer sends or receives.
    failed: bool,
    /// The snapshot operations that the node has requested.
    commands: Vec<SnapshotCommand>,
}

impl TestedNode {
    fn new(node: Node, now: Instant) -> Self {
        let term = node.term();
        let commit = node.commit_index();
        Self {
            node,
            now,
            tokens: FIRST_TOKEN,
            ended: BTreeSet::new(),
            votes: BTreeMap::new(),
            applied: Index(0),
            committed: BTreeMap::new(),
            term,
            commit,
            seq: None,
            failed: false,
            commands: Vec::new(),
        }
    }

    /// Passes an input to the node, and sometimes takes its effects.
    fn step(&mut self, source: &mut Source<'_>) {
        let passes = match source.byte() {
            0 => source.number(),
            byte @ 1..16 => u64::from(byte) * 40_000,
            byte => u64::from(byte),
        };
        self.now = Instant(self.now.0.saturating_add(passes));
        let input = self.input(source);
        self.failed |= matches!(input, Input::PersistFailed);
        let expected = if self.failed { None } else { self.must_drop(&input) };
        self.node.step(self.now, input);
        if let Some((from, reason)) = expected {
            let effects = self.take(false);
            let dropped = Event::Dropped { from, reason };
            assert!(effects.events.contains(&dropped), "not dropped: {reason:?}");
        } else if source.flag() {
            self.take(source.flag());
        }
        let node = &self.node;
        let committed = &mut self.committed;
        assert!(self.term <= node.term(), "the term decreased");
        assert!(self.commit <= node.commit_index(), "the commit index decreased");
        self.term = node.term();
        self.commit = node.commit_index();
        for (index, term) in committed.iter() {
            let now = node.id_at(*index).map(|id| id.term);
            assert!(now.is_none_or(|now| now == *term), "the committed entry {index} changed");
        }
        committed.extend(node.id_at(self.commit).map(|id| (id.index, id.term)));
    }

    /// Returns the expected drop reason if this message is misaddressed.
    fn must_drop(&self, input: &Input) -> Option<(NodeId, DropReason)> {
        let Input::Message(message) = input else { return None };
        let reason = if message.cluster != CLUSTER {
            DropReason::WrongCluster
        } else if message.to != self.node.id() {
            DropReason::WrongRecipient
        } else if message.from == self.node.id() {
            DropReason::FromSelf
        } else {
            return None;
        };
        Some((message.from, reason))
    }

    fn take(&mut self, durable: bool) -> Effects {
        let effects = self.node.take_effects();
        let persist = effects.persist.as_ref();
        let then_send = persist.map_or_default(|persist| persist.then_send.as_slice());
        for message in effects.send.iter().chain(then_send) {
            assert_eq!(message.from, self.node.id(), "wrong sender");
            assert_eq!(message.cluster, CLUSTER, "wrong cluster");
        }
        for apply in &effects.apply {
            let index = last_index(apply);
            let ahead = match apply {
                Apply::Entries(committed) if self.applied != Index(0) => {
                    committed.entries[0].id.index == self.applied.next()
                }
                Apply::Entries(_) | Apply::Install(_) => self.applied < index,
            };
            assert!(ahead, "{index} is applied after {}", self.applied);
            self.applied = index;
        }
        let completed = effects.apply.iter().flat_map(|apply| match apply {
            Apply::Entries(committed) => committed.tokens.as_slice(),
            Apply::Install(_) => &[],
        });
        let completed = completed.map(|(_, token)| *token);
        let read = effects.reads.iter().map(|read| read.token);
        let refused = effects.refused.iter().map(|(token, _)| *token);
        for token in completed.chain(read).chain(refused).chain(effects.done.iter().copied()) {
            let first = token.0 < FIRST_TOKEN || self.ended.insert(token);
            assert!(first, "request {} completed twice", token.0);
        }
        self.commands.extend(effects.snapshots.iter().cloned());
        if let Some(persist) = &effects.persist {
            assert!(
                self.seq.is_none_or(|seq| persist.seq == seq + 1),
                "writes are out of sequence"
            );
            self.seq = Some(persist.seq);
            if let Some((term, vote)) =
                persist.hard_state.as_ref().and_then(|state| Some((state.term, state.vote?)))
            {
                let first = *self.votes.entry(term).or_insert(vote);
                assert_eq!(first, vote, "two votes in term {term}");
            }
            if durable {
                self.node.step(self.now, Input::Persisted { seq: persist.seq });
            }
        }
        let _: Instant = self.node.next_deadline();
        effects
    }
}

/// The applied index of the state machine after `apply`.
fn last_index(apply: &Apply) -> Index {
    match apply {
        Apply::Entries(committed) => committed.entries.last().expect("some").id.index,
        Apply::Install(meta) => meta.last.index,
    }
}

#[cfg(test)]
proptest::proptest! {
    #![proptest_config(proptest::prelude::ProptestConfig::with_cases(4000))]

    #[test]
    fn no_input_makes_a_node_panic(
        bytes in proptest::collection::vec(proptest::prelude::any::<u8>(), 0..1500),
    ) {
        run(&bytes);
    }
}
