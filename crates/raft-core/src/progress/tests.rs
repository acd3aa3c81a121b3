//! Property tests for progress tracking, with reordered, duplicated, delayed and forged responses.

use std::assert_matches;

use super::*;
use crate::config::{Config, Restored};
use crate::input::{Input, Proposal};
use crate::membership::Membership;
use crate::message::{Append, AppendReply, Body, HeartbeatReply, Message, VoteReply};
use crate::node::Node;
use crate::role::Role;
use crate::types::{ClusterId, Incarnation, LogId, NodeId, SnapshotMeta, Term, Token};
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use bytes::Bytes;
use proptest::prelude::*;

const LEADER: NodeId = NodeId(1);
const PEER: NodeId = NodeId(2);
const MESSAGES_MAX: usize = 3;
const BYTES_MAX: u64 = 150;
const APPEND_BYTES_MAX: u64 = 80;
/// A single entry always fits, so this is the length of the longest message.
const ENTRY_BYTES_MAX: u64 = 132;

/// An input to the leader.
#[derive(Clone, Debug)]
enum Op {
    /// A client proposes a command with this many bytes.
    Propose(usize),
    /// The peer acknowledges all entries up to this index.
    Matched(u64),
    /// The peer rejects an append after the first index, and hints at the second index.
    Conflict(u64, u64),
    /// The peer responds to a heartbeat. The fields are the heartbeat's age in rounds, the received
    /// index and the durable index.
    Beat(u64, u64, u64),
    /// The clock reaches the next deadline.
    Tick,
    /// The other follower acknowledges all entries, so they are committed.
    Commit,
    /// The node creates a snapshot of the applied entries.
    Snapshot,
    /// The peer's exit is detected.
    Down,
}

fn ops() -> impl Strategy<Value = Vec<Op>> {
    let op = prop_oneof![
        4 => (0_usize..100).prop_map(Op::Propose),
        3 => (0_u64..20).prop_map(Op::Matched),
        3 => (0_u64..20, 0_u64..20).prop_map(|(rejected, hint)| Op::Conflict(rejected, hint)),
        3 => (0_u64..3, 0_u64..20, 0_u64..20).prop_map(|(ago, got, has)| Op::Beat(ago, got, has)),
        2 => Just(Op::Tick),
        1 => Just(Op::Commit),
        1 => Just(Op::Snapshot),
        1 => Just(Op::Down),
    ];
    proptest::collection::vec(op, 0..40)
}

fn message(from: NodeId, term: Term, body: Body) -> Input {
    let cluster = ClusterId(7);
    let incarnation = Incarnation(1);
    Input::Message(Message { cluster, from, incarnation, to: LEADER, term, doubt: None, body })
}

/// The leader of a three-node cluster.
fn leader() -> Node {
    let config = Config {
        append_entries_max: 2,
        append_bytes_max: usize::try_from(APPEND_BYTES_MAX).expect("small"),
        inflight_messages_max: MESSAGES_MAX,
        inflight_bytes_max: usize::try_from(BYTES_MAX).expect("small"),
        trailing_entries: 1,
        ..Config::new(ClusterId(7), LEADER, Incarnation(1))
    };
    let bootstrap = Membership::of_voters([1, 2, 3].map(NodeId));
    let restored = Restored { bootstrap, ..Restored::default() };
    let mut node = Node::restore(config, restored, Instant(0)).expect("an empty disk is valid");
    let now = node.next_deadline();
    node.step(now, Input::Tick);
    let reply = VoteReply { granted: true, asked: Term(1) };
    node.step(now, message(PEER, Term(0), Body::PreVoteReply(reply.clone())));
    finish(&mut node, now);
    node.step(now, message(PEER, Term(1), Body::VoteReply(reply)));
    assert_matches!(node.role, Role::Leader(_), "{:?}", node.role);
    node
}

/// Completes all writes immediately. Returns the appends sent to the peer.
fn finish(node: &mut Node, now: Instant) -> Vec<Append> {
    let mut appends = Vec::new();
    loop {
        let effects = node.take_effects();
        for message in effects.send {
            if let Body::Append(append) = message.body
                && message.to == PEER
            {
                appends.push(append);
            }
        }
        let Some(persist) = effects.persist else { return appends };
        node.step(now, Input::Persisted { seq: persist.seq });
    }
}

fn perform(node: &mut Node, now: Instant, op: &Op) {
    let term = node.term();
    let last = node.last().index;
    let entry = |index: u64| LogId::new(term, Index(index));
    let input = match *op {
        Op::Propose(len) => {
            let data = Bytes::from(alloc::vec![b'x'; len]);
            Input::Propose(Vec::from([Proposal { token: Token(0), data }]))
        }
        Op::Matched(index) => {
            let reply = AppendReply::Matched { index: Index(index) };
            message(PEER, term, Body::AppendReply(reply))
        }
        Op::Conflict(rejected, hint) => {
            let reply = AppendReply::Conflict { rejected: entry(rejected), hint: entry(hint) };
            message(PEER, term, Body::AppendReply(reply))
        }
        Op::Beat(ago, received, matched) => {
            let Role::Leader(leader) = &node.role else { return };
            let round = leader.round.saturating_sub(ago);
            let received = Index(received);
            let matched = Index(matched);
            let reply = HeartbeatReply {
                round,
                received,
                matched,
                slow: false,
                founder: true,
                empty: false,
            };
            message(PEER, term, Body::HeartbeatReply(reply))
        }
        Op::Tick => Input::Tick,
        Op::Down => Input::PeerDown { peer: PEER },
        Op::Commit => {
            let reply = AppendReply::Matched { index: last };
            message(NodeId(3), term, Body::AppendReply(reply))
        }
        Op::Snapshot => {
            let last = node.id_at(node.commit_index()).expect("the entry is in memory");
            let membership = node.membership().clone();
            Input::SnapshotBuilt(SnapshotMeta {
                last,
                membership: membership.into(),
                size: 9,
                checksum: 0,
            })
        }
    };
    node.step(now, input);
}

/// The transfer starts at once, but nothing is compacted for a snapshot that may still fail.
#[test]
fn a_peer_that_needs_evicted_entries_gets_the_planned_snapshot() {
    let mut node = leader();
    let now = node.now();
    finish(&mut node, now);
    perform(&mut node, now, &Op::Matched(1));
    finish(&mut node, now);
    let last = node.last();
    let membership = node.membership().clone().into();
    let meta = SnapshotMeta { last, membership, size: 9, checksum: 0 };
    node.step(now, Input::Applied { index: last.index });
    node.step(now, Input::SnapshotPlanned(meta.clone()));
    assert_eq!(node.snapshots_being_sent().count(), 0, "the log still has the entries");

    node.step(now, Input::Evict(last.index));
    assert!(node.peer_needs_new_snapshot());
    node.step(now, Input::SnapshotPlanned(meta));
    assert_eq!(node.snapshots_being_sent().collect::<Vec<_>>(), [last]);
    assert_eq!((node.take_effects().persist, node.snapshot()), (None, None));

    node.step(now, Input::SnapshotFailed { last });
    assert!(node.peer_needs_new_snapshot() && node.snapshots_being_sent().count() == 0);
}

proptest! {
    /// The match index only grows or is reset, and the next index always exceeds it. Only entries
    /// that were actually sent count as sent. In-flight appends stay within their count and byte
    /// limits, and the byte accounting stays exact however many messages are lost.
    #[test]
    fn progress_keeps_its_invariants(ops in ops()) {
        let mut node = leader();
        let mut now = node.next_deadline();
        let mut matched = Index(0);
        let mut sent = BTreeSet::new();
        for op in &ops {
            if matches!(op, Op::Tick) {
                now = node.next_deadline();
                // The other follower keeps the leader in office.
                let Role::Leader(leader) = &node.role else { panic!("the leader stepped down") };
                let beat = HeartbeatReply {
                    round: leader.round,
                    received: Index(0),
                    matched: Index(0),
                    slow: false,
                    founder: true, empty: false};
                node.step(now, message(NodeId(3), node.term(), Body::HeartbeatReply(beat)));
            }
            perform(&mut node, now, op);
            for append in finish(&mut node, now) {
                let entries = append.entries.iter().map(|entry| entry.id.index);
                let bytes: u64 = append.entries.iter().map(|entry| entry.size() as u64).sum();
                prop_assert!(bytes <= APPEND_BYTES_MAX || append.entries.len() == 1);
                sent.extend(entries);
            }
            let Role::Leader(leader) = &node.role else { panic!("the leader stepped down") };
            let peer = leader.peers.get(PEER).expect("a member");
            let is_reset = (peer.matched, peer.unverified) == (Index(0), matched);
            prop_assert!(matched <= peer.matched || is_reset, "{matched} after {op:?}: {peer:?}");
            matched = peer.matched;
            prop_assert!(matched < peer.next(), "after {op:?}: {peer:?}");
            let Progress::Replicate { next, inflight } = &peer.progress else { continue };
            let in_flight = matched.next().0..next.0;
            prop_assert!(
                in_flight.clone().all(|index| sent.contains(&Index(index))),
                "after {op:?}: {peer:?} was sent {sent:?}"
            );
            prop_assert!(inflight.len() <= MESSAGES_MAX, "after {op:?}: {peer:?}");
            prop_assert!(inflight.iter().is_sorted_by_key(|append| append.last));
            prop_assert!(inflight.iter().all(|append| matched < append.last && append.last < *next));
            prop_assert_eq!(inflight.back().map_or(matched, |append| append.last), next.prev());
            // Only the last message may exceed the limit.
            let bytes = node.log.bytes_between(matched, next.prev());
            let sum: u64 = in_flight
                .filter_map(|index| node.log.get(Index(index)))
                .map(|entry| entry.size() as u64)
                .sum();
            prop_assert_eq!(bytes, sum);
            prop_assert!(bytes < BYTES_MAX + ENTRY_BYTES_MAX, "after {op:?}: {bytes} bytes, {peer:?}");
        }
    }

    /// Tests `Peer` in isolation. No sequence of responses decreases the match index, or lowers the
    /// next index to it.
    #[test]
    fn next_index_always_exceeds_match_index(
        reports in proptest::collection::vec((0_u8..4, 0_u64..12, 0_u64..4), 0..40),
    ) {
        let mut peer = Peer::new(Index(5), Instant(0), 0);
        for (kind, index, round) in reports {
            let before = peer.matched;
            match (kind, &mut peer.progress) {
                (0, _) => peer.on_matched(Index(index), Index(3)),
                (1, _) => peer.on_received(Index(index), round),
                (2, _) => peer.probe(Index(index)),
                (_, Progress::Probe { next, waiting }) => {
                    *waiting = Some(Inflight { start_bytes: 0, last: Index(next.0 + index), round });
                }
                (_, Progress::Replicate { next, inflight }) => {
                    let last = Index(next.0 + index);
                    inflight.push_back(Inflight { start_bytes: 0, last, round });
                    *next = last.next();
                }
                (_, Progress::Snapshot { .. }) => (),
            }
            prop_assert!(before <= peer.matched && peer.matched < peer.next(), "{peer:?}");
        }
    }
}

/// The leader has compacted its log beyond both the snapshot and the acknowledged entry.
#[test]
fn acknowledgement_beyond_the_snapshot_ends_its_transfer() {
    let last = LogId::new(Term(1), Index(5));
    let meta =
        SnapshotMeta { last, membership: Membership::default().into(), size: 9, checksum: 0 };
    let mut peer = Peer::new(Index(1), Instant(0), 0);
    peer.progress = Progress::Snapshot { meta, flow: ChunkFlow::default() };
    peer.on_matched(Index(6), Index(9));
    assert_eq!((peer.state(), peer.next()), ("probe", Index(7)));
}

/// Starts a round every `interval_ms` for two seconds. The peer responds `round_trip_ms` later,
/// unless `is_lost` holds for the round.
fn measured_distance(interval_ms: u64, round_trip_ms: u64, is_lost: fn(u64) -> bool) -> u128 {
    let mut round_trip = RoundTrip::default();
    let round_at = |ms: u64| ms.is_multiple_of(interval_ms).then(|| ms / interval_ms);
    for ms in 0..2000_u64 {
        let now = Instant(ms * 1000);
        if let Some(round) = ms.checked_sub(round_trip_ms).and_then(round_at)
            && !is_lost(round)
        {
            round_trip.stop(round, now);
        }
        if let Some(round) = round_at(ms) {
            round_trip.start(round, now);
        }
    }
    round_trip.distance()
}

#[test]
fn round_trip_is_independent_of_the_round_rate_and_of_losses() {
    let losses: [fn(u64) -> bool; 3] =
        [|_| false, |round| round < 10, |round| round.count_ones() % 3 == 0];
    for interval_ms in [1, 7, 50] {
        for is_lost in losses {
            assert_eq!(measured_distance(interval_ms, 2, is_lost), 0);
            assert_eq!(measured_distance(interval_ms, 80, is_lost), 16);
        }
    }
    assert_eq!(measured_distance(50, 2, |_| true), u128::MAX);
}
