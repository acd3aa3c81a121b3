//! A replay reproduces the recorded state and effects, detects any modification of the recording,
//! and tolerates truncation by a crash.

use std::assert_matches;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use bytes::Bytes;
use proptest::prelude::*;
use raft_core::record::{Difference, Moment, Player, Recorded, Recorder, ReplayError, replay};
use raft_core::{
    Apply, ClusterId, Config, Effects, Incarnation, Input, Instant, Membership, Message, Node,
    NodeId, Proposal, Restored, RoleName, SnapshotMeta, Token,
};

type Tape = Rc<RefCell<Vec<u8>>>;

/// Three recorded nodes, driven by a schedule of numbers.
struct Run {
    nodes: BTreeMap<NodeId, Recorded<Tape>>,
    tapes: Vec<Tape>,
    in_flight: Vec<Message>,
    now: Instant,
}

fn parts(id: u64) -> (Config, Restored) {
    let config =
        Config { trailing_entries: 3, ..Config::new(ClusterId(1), NodeId(id), Incarnation(id)) };
    let bootstrap = Membership::of_voters([1, 2, 3].map(NodeId));
    (config, Restored { bootstrap, ..Restored::default() })
}

impl Run {
    fn new() -> Self {
        let tapes: Vec<Tape> = (0..3).map(|_| Tape::default()).collect();
        let node = |(id, tape): (u64, &Tape)| {
            let (config, restored) = parts(id);
            let tape = Some(Rc::clone(tape));
            let node = Recorded::restore(config, restored, Instant(5), tape)
                .expect("an empty disk is valid");
            (NodeId(id), node)
        };
        let nodes = (1..=3).zip(&tapes).map(node).collect();
        Self { nodes, tapes, in_flight: Vec::new(), now: Instant(5) }
    }

    /// Passes an input to a node, and carries out its effects.
    fn apply_event(&mut self, what: u32) {
        let id = NodeId(u64::from(what % 3) + 1);
        self.now = Instant(self.now.0 + u64::from(what >> 24) * 100);
        let token = Token(u64::from(what));
        let input = match what >> 2 & 31 {
            0 => {
                let at = self.nodes[&id].next_deadline();
                self.now = self.now.max(at.min(Instant(self.now.0 + 1_000_000)));
                Input::Tick
            }
            1..4 => {
                let data = Bytes::from(vec![7; what as usize & 255]);
                Input::Propose(vec![Proposal { token, data }])
            }
            4 => Input::Read(token),
            5 => Input::PeerDown { peer: NodeId(u64::from(what >> 8 & 3)) },
            6 => Input::Transfer { token, to: None },
            7 => {
                let node = &self.nodes[&id];
                let last = node.id_at(node.commit_index()).unwrap_or_default();
                let membership = node.membership_at(last.index).clone();
                Input::SnapshotBuilt(SnapshotMeta {
                    last,
                    membership: membership.into(),
                    size: 0,
                    checksum: 0,
                })
            }
            _ if self.in_flight.is_empty() => Input::Tick,
            _ => {
                let place = (what >> 8) as usize % self.in_flight.len();
                let message = self.in_flight.swap_remove(place);
                self.turn(message.to, Input::Message(message.clone()));
                return;
            }
        };
        self.turn(id, input);
    }

    fn turn(&mut self, id: NodeId, input: Input) {
        let node = self.nodes.get_mut(&id).expect("the node exists");
        node.step(self.now, input);
        let Effects { send, persist, apply, .. } = node.take_effects();
        self.in_flight.extend(send);
        if let Some(persist) = persist {
            node.step(self.now, Input::Persisted { seq: persist.seq });
            self.in_flight.extend(persist.then_send);
        }
        for apply in apply {
            let index = match apply {
                Apply::Entries(committed) => committed.entries.last().expect("some").id.index,
                Apply::Install(meta) => meta.last.index,
            };
            node.step(self.now, Input::Applied { index });
        }
    }

    /// Returns each node's recording and final state.
    fn end(self) -> Vec<(Vec<u8>, String)> {
        let states: Vec<String> = self.nodes.values().map(|node| format!("{node:?}")).collect();
        drop(self.nodes);
        self.tapes.iter().map(|tape| tape.take()).zip(states).collect()
    }
}

/// The recording of n1 in a run in which n1 is elected and commits a few entries.
fn plain_run() -> (Vec<u8>, String) {
    let mut run = Run::new();
    run.now = run.nodes[&NodeId(1)].next_deadline();
    run.turn(NodeId(1), Input::Tick);
    for round in 0..8_u64 {
        while let Some(message) = run.in_flight.pop() {
            run.turn(message.to, Input::Message(message));
        }
        let proposal = Proposal { token: Token(round), data: Bytes::from_static(b"abc") };
        run.turn(NodeId(1), Input::Propose(vec![proposal]));
    }
    assert_eq!(run.nodes[&NodeId(1)].role(), RoleName::Leader, "n1 is elected");
    run.end().remove(0)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

    /// The replay of any run ends in the same state, and every turn has the same effects.
    #[test]
    fn replay_reproduces_the_run(schedule in proptest::collection::vec(any::<u32>(), 0..600)) {
        let mut run = Run::new();
        for what in schedule {
            run.apply_event(what);
        }
        for (tape, state) in run.end() {
            let summary = replay(&tape, |_| ()).expect("the replay matches");
            prop_assert!(summary.ended);
            prop_assert_eq!(summary.torn_bytes, 0);
            prop_assert_eq!(format!("{:?}", summary.node), state);
        }
    }

    /// The replay detects any corrupt byte.
    #[test]
    fn corrupt_byte_is_detected(at in any::<prop::sample::Index>(), flip in 1_u8..=255) {
        let (mut tape, _) = plain_run();
        let at = at.index(tape.len());
        tape[at] ^= flip;
        match replay(&tape, |_| ()) {
            Ok(summary) => prop_assert!(!summary.ended || summary.torn_bytes != 0),
            Err(ReplayError::Damaged { offset, .. }) => prop_assert!(offset <= at as u64),
            Err(ReplayError::Empty) => (),
            Err(error) => prop_assert!(false, "{error}"),
        }
    }

    /// The replay rejects arbitrary bytes without panicking.
    #[test]
    fn garbage_is_not_a_recording(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
        prop_assert!(replay(&bytes, |_| ()).is_err());
    }
}

/// A recording truncated by a crash replays up to the truncation point, however it is chunked.
#[test]
fn a_torn_recording_is_replayed_as_far_as_it_goes() {
    let (tape, _) = plain_run();
    let whole = replay(&tape, |_| ()).expect("the replay matches");
    let mut before = 0;
    for end in 0..tape.len() {
        let mut player = Player::new();
        for chunk in tape[..end].chunks(11) {
            player.feed(chunk, &mut |_| ()).expect("the prefix matches");
        }
        let Ok(summary) = player.finish() else {
            assert_eq!(before, 0, "only an incomplete start frame fails the replay");
            continue;
        };
        assert!(!summary.ended, "truncated at {end}");
        assert!(before <= summary.steps && summary.steps <= whole.steps, "{end}");
        before = summary.steps;
    }
    assert_eq!(before, whole.steps, "the longest prefix has every step");
    let mut padded = tape;
    padded.truncate(padded.len() - 7);
    padded.extend_from_slice(&[0; 4096]);
    let summary = replay(&padded, |_| ()).expect("unwritten space is not corruption");
    assert_eq!(summary.steps, whole.steps);
    assert!(summary.torn_bytes >= 4096);
}

/// If the recording contains an input that does not match the recorded effects, the replay reports
/// the step.
#[test]
fn changed_input_is_detected() {
    let tape = Tape::default();
    let (config, restored) = parts(1);
    let mut node = Node::restore(config.clone(), restored.clone(), Instant(0)).expect("empty");
    let mut recorder = Recorder::start(Rc::clone(&tape), &config, &restored, Instant(0));
    for round in 0..3 {
        let now = Instant(round * 1_000_000);
        // In the third round, the recording contains a different input than the node received.
        let written = if round == 2 { Input::PersistFailed } else { Input::Tick };
        recorder.step(now, &written);
        node.step(now, Input::Tick);
        let effects = node.take_effects();
        recorder.turn(&node, &effects);
    }
    let mut seen = 0;
    let error =
        replay(&tape.take(), |moment| seen += u32::from(matches!(moment, Moment::Turn { .. })))
            .expect_err("the replay diverges");
    let expected = ReplayError::Different {
        what: Difference::Effects,
        step: 3,
        turns: 2,
        now: Instant(2_000_000),
    };
    assert_eq!(error, expected);
    assert_eq!(seen, 3, "the diverging turn is reported before it is compared");
    assert_eq!(
        error.to_string(),
        "effects diverged at step 3 (2000000 µs), after 2 matching turns"
    );
}

/// The digest reveals a different state even if all effects are equal.
#[test]
fn changed_state_is_detected() {
    let tape = Tape::default();
    let (config, restored) = parts(1);
    let mut node = Node::restore(config.clone(), restored.clone(), Instant(0)).expect("empty");
    let mut recorder = Recorder::start(Rc::clone(&tape), &config, &restored, Instant(0));
    let effects = node.take_effects();
    node.step(Instant(0), Input::Persisted { seq: 1 });
    recorder.turn(&node, &effects);
    recorder.end(&node);
    let other = Config { seed: config.seed + 1, ..config };
    let mut other_tape = Tape::default().take();
    let sink = RefCell::new(Vec::new());
    drop(Recorder::start(&sink, &other, &restored, Instant(0)));
    other_tape.append(&mut sink.take());
    let rest = tape.take().split_off(other_tape.len());
    other_tape.extend(rest);
    let error = replay(&other_tape, |_| ()).expect_err("the replay diverges");
    assert_matches!(error, ReplayError::Different { what: Difference::State, .. });
}

#[test]
fn empty_recording_is_rejected() {
    assert_eq!(replay(&[], |_| ()).err(), Some(ReplayError::Empty));
}
