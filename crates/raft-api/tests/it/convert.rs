//! Messages round-trip through protobuf, and invalid messages are rejected.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use proptest::prelude::*;
use prost::Message as _;
use raft_api::convert::{OutgoingFrame, WireError, from_frame, to_frame};
use raft_api::pb;
use raft_core::pack::BytesArena;
use raft_core::{
    Append, AppendReply, Body, Clearance, ClusterId, Doubt, Entry, Heartbeat, HeartbeatReply,
    Incarnation, Index, LogId, Member, MemberId, Membership, Message, NodeId, Payload, ReadId,
    SnapshotChunk, SnapshotMeta, SnapshotReply, Term, VoteReply, VoteRequest,
};

fn log_ids() -> impl Strategy<Value = LogId> {
    any::<(u64, u64)>().prop_map(|(term, index)| LogId::new(Term(term), Index(index)))
}

fn data() -> impl Strategy<Value = Bytes> {
    proptest::collection::vec(any::<u8>(), 0..40).prop_map(Bytes::from)
}

fn ids() -> impl Strategy<Value = BTreeSet<NodeId>> {
    proptest::collection::btree_set(any::<u64>().prop_map(NodeId), 0..4)
}

fn memberships() -> impl Strategy<Value = Membership> {
    let member = (log_ids(), data()).prop_map(|(since, contact)| Member { since, contact });
    let records = proptest::collection::btree_map(any::<u64>().prop_map(NodeId), member, 0..4);
    (ids(), ids(), ids(), records).prop_map(|(voters, outgoing, learners, records)| Membership {
        voters,
        outgoing,
        learners,
        records,
    })
}

fn entries() -> impl Strategy<Value = Entry> {
    let payload = prop_oneof![
        Just(Payload::Noop),
        data().prop_map(Payload::Data),
        memberships().prop_map(|membership| Payload::Config(membership.into())),
    ];
    (log_ids(), payload).prop_map(|(id, payload)| Entry { id, payload })
}

fn metas() -> impl Strategy<Value = SnapshotMeta> {
    (log_ids(), memberships(), any::<(u64, u32)>()).prop_map(
        |(last, membership, (size, checksum))| SnapshotMeta {
            last,
            membership: membership.into(),
            size,
            checksum,
        },
    )
}

fn vote_replies() -> impl Strategy<Value = VoteReply> {
    any::<(bool, u64)>().prop_map(|(granted, asked)| VoteReply { granted, asked: Term(asked) })
}

fn met() -> impl Strategy<Value = BTreeMap<MemberId, Incarnation>> {
    let member = |node, since| MemberId { node: NodeId(node), since };
    let pair = (any::<(u64, u64)>(), log_ids())
        .prop_map(move |((node, met), since)| (member(node, since), Incarnation(met)));
    proptest::collection::vec(pair, 0..4).prop_map(|pairs| pairs.into_iter().collect())
}

fn vote_requests() -> impl Strategy<Value = VoteRequest> {
    (log_ids(), log_ids(), log_ids(), any::<bool>()).prop_map(
        |(last, since, yours, handed_over)| VoteRequest { last, since, yours, handed_over },
    )
}

/// A message body of every type. [`strategy_covers_every_message_body`] checks that none is
/// missing.
/// Derives an optional clearance from a random number.
fn clearance(number: u64) -> Option<Clearance> {
    number.is_multiple_of(2).then_some(Clearance { doubt: Doubt(number), index: Index(!number) })
}

fn bodies() -> impl Strategy<Value = Body> {
    let appends = (log_ids(), proptest::collection::vec(entries(), 0..4), any::<u64>(), met());
    let chunks = (metas(), any::<u64>(), data());
    prop_oneof![
        vote_requests()
            .prop_map(|request| Body::PreVote(VoteRequest { handed_over: false, ..request })),
        vote_replies().prop_map(Body::PreVoteReply),
        vote_requests().prop_map(Body::Vote),
        vote_replies().prop_map(Body::VoteReply),
        appends.prop_map(|(prev, entries, commit, met)| Body::Append(Append {
            prev,
            entries: entries.into(),
            commit: Index(commit),
            met,
            clearance: clearance(commit),
        })),
        any::<u64>()
            .prop_map(|index| Body::AppendReply(AppendReply::Matched { index: Index(index) })),
        (log_ids(), log_ids()).prop_map(|(rejected, hint)| Body::AppendReply(
            AppendReply::Conflict { rejected, hint }
        )),
        (any::<u64>(), any::<u64>(), met()).prop_map(|(round, commit, met)| Body::Heartbeat(
            Heartbeat {
                round,
                commit: Index(commit),
                met,
                clearance: clearance(round),
                commit_term: commit.checked_sub(round).map(Term)
            }
        )),
        any::<(u64, u64, u64, bool, bool)>().prop_map(
            |(round, received, matched, slow, founder)| {
                let received = Index(received);
                let matched = Index(matched);
                Body::HeartbeatReply(HeartbeatReply {
                    round,
                    received,
                    matched,
                    slow,
                    founder,
                    empty: slow != founder,
                })
            }
        ),
        (chunks, any::<u32>(), met()).prop_map(|((meta, offset, data), checksum, met)| {
            Body::SnapshotChunk(Box::new(SnapshotChunk { meta, offset, data, checksum, met }))
        }),
        (log_ids(), any::<(u64, bool)>()).prop_map(|(last, (next_offset, installed))| {
            Body::SnapshotReply(SnapshotReply { last, next_offset, installed })
        }),
        any::<u64>().prop_map(|known| Body::Stranger { known: Incarnation(known) }),
        Just(Body::TimeoutNow),
        any::<(u64, u64)>().prop_map(|(start, number)| Body::ReadIndex(ReadId { start, number })),
        any::<(u64, u64, u64)>().prop_map(|(start, number, index)| Body::ReadIndexReply {
            id: ReadId { start, number },
            index: Index(index)
        }),
        log_ids().prop_map(|as_of| Body::Removed { as_of }),
    ]
}

/// Does not compile if a new variant is missing here. Then add the variant to [`bodies`], too.
fn variant(body: &Body) -> usize {
    match body {
        Body::PreVote(_) => 0,
        Body::PreVoteReply(_) => 1,
        Body::Vote(_) => 2,
        Body::VoteReply(_) => 3,
        Body::Append(_) => 4,
        Body::AppendReply(AppendReply::Matched { .. }) => 5,
        Body::AppendReply(AppendReply::Conflict { .. }) => 6,
        Body::Heartbeat(_) => 7,
        Body::HeartbeatReply(_) => 8,
        Body::SnapshotChunk(_) => 9,
        Body::SnapshotReply(_) => 10,
        Body::Stranger { .. } => 11,
        Body::TimeoutNow => 12,
        Body::ReadIndex(_) => 13,
        Body::ReadIndexReply { .. } => 14,
        Body::Removed { .. } => 15,
    }
}

const VARIANTS: usize = 16;

#[test]
fn strategy_covers_every_message_body() {
    use proptest::strategy::ValueTree as _;
    let mut runner = proptest::test_runner::TestRunner::deterministic();
    let mut seen = BTreeSet::new();
    for _ in 0..1000 {
        seen.insert(variant(&bodies().new_tree(&mut runner).unwrap().current()));
    }
    assert_eq!(seen, (0..VARIANTS).collect());
}

/// Encodes and decodes a frame, as the network does.
fn over_the_wire(frame: &pb::PeerFrame) -> pb::PeerFrame {
    pb::PeerFrame::decode(Bytes::from(frame.encode_to_vec())).unwrap()
}

proptest! {
    #[test]
    fn messages_survive_the_wire(
        (cluster, from, to, incarnation) in any::<(u64, u64, u64, u64)>(),
        sent in proptest::collection::vec((any::<u64>(), bodies()), 0..5),
    ) {
        let messages: Vec<Message> = sent.into_iter().map(|(term, body)| Message {
            cluster: ClusterId(cluster),
            from: NodeId(from),
            incarnation: Incarnation(incarnation),
            to: NodeId(to),
            term: Term(term),
            doubt: term.is_multiple_of(2).then_some(Doubt(from)),
            body,
        }).collect();
        let frame = over_the_wire(&to_frame(messages.clone()));
        let head = pb::PeerFrame { messages: Vec::new(), ..frame.clone() };
        let outgoing = OutgoingFrame::new(head, messages.clone(), &[]);
        let mut bytes = Vec::new();
        outgoing.encode(&mut bytes);
        prop_assert_eq!(bytes.len(), outgoing.encoded_len());
        prop_assert_eq!(&pb::PeerFrame::decode(bytes.as_slice()).unwrap(), &frame);
        prop_assert_eq!(from_frame(frame, &mut BytesArena::default()), Ok(messages));
    }

    /// A corrupt frame yields messages or an error, never a panic.
    #[test]
    fn corrupt_frames_never_panic(
        body in bodies(),
        (position, byte) in any::<(prop::sample::Index, u8)>(),
    ) {
        let from = NodeId(1);
        let to = NodeId(2);
        let cluster = ClusterId(1);
        let incarnation = Incarnation(1);
        let message = Message { cluster, from, incarnation, to, term: Term(1), doubt: None, body };
        let mut bytes = to_frame(vec![message]).encode_to_vec();
        let position = position.index(bytes.len());
        bytes[position] ^= byte;
        if let Ok(frame) = pb::PeerFrame::decode(Bytes::from(bytes)) {
            let count = frame.messages.len();
            if let Ok(messages) = from_frame(frame, &mut BytesArena::default()) {
                prop_assert_eq!(messages.len(), count);
            }
        }
    }

    /// Either all entries are decoded or none, whatever the bytes are.
    #[test]
    fn invalid_entries_are_rejected(garbage in data(), entries in proptest::collection::vec(entries(), 0..3)) {
        let from = NodeId(1);
        let to = NodeId(2);
        let body = Body::Append(Append { prev: LogId::ZERO, entries: entries.into(), ..Append::default() });
        let message = Message {
            cluster: ClusterId(1), from, incarnation: Incarnation(1), to, term: Term(1), doubt: None, body,
        };
        let mut frame = to_frame(vec![message.clone()]);
        let Some(pb::peer_message::Body::Append(append)) = &mut frame.messages[0].body else {
            panic!("expected AppendEntries");
        };
        let whole = append.entries.clone();
        append.entries = [&whole[..], &garbage[..]].concat().into();
        match from_frame(frame, &mut BytesArena::default()) {
            Ok(messages) if garbage.is_empty() => prop_assert_eq!(messages, vec![message]),
            Ok(messages) => prop_assert_ne!(messages, vec![message]),
            Err(error) => prop_assert_eq!(error, WireError::DamagedEntries),
        }
    }
}

/// Frames that a later version or a broken sender might send.
#[test]
fn missing_message_parts_are_named() {
    use pb::peer_message::Body as Wire;
    let read = |body| {
        let messages = vec![pb::PeerMessage { term: 1, doubt: None, body }];
        from_frame(
            pb::PeerFrame { messages, ..pb::PeerFrame::default() },
            &mut BytesArena::default(),
        )
        .unwrap_err()
    };
    assert_eq!(read(None), WireError::UnknownBody);
    assert_eq!(read(Some(Wire::Vote(pb::Vote::default()))), WireError::Missing("last"));
    assert_eq!(read(Some(Wire::PreVote(pb::PreVote::default()))), WireError::Missing("last"));
    assert_eq!(read(Some(Wire::Append(pb::Append::default()))), WireError::Missing("prev"));
    let conflict = pb::AppendConflict { rejected: Some(pb::LogId::default()), hint: None };
    assert_eq!(read(Some(Wire::AppendConflict(conflict))), WireError::Missing("hint"));
    let chunk = pb::SnapshotChunk::default();
    assert_eq!(read(Some(Wire::SnapshotChunk(chunk))), WireError::Missing("meta"));
    let chunk = pb::SnapshotChunk { meta: Some(pb::SnapshotMeta::default()), ..Default::default() };
    assert_eq!(read(Some(Wire::SnapshotChunk(chunk))), WireError::Missing("last"));
    assert_eq!(from_frame(pb::PeerFrame::default(), &mut BytesArena::default()), Ok(Vec::new()));
}

#[test]
fn a_vote_in_doubt_is_not_an_ordinary_vote_on_the_wire() {
    let message = Message {
        cluster: ClusterId(1),
        from: NodeId(1),
        incarnation: Incarnation(1),
        to: NodeId(2),
        term: Term(1),
        doubt: Some(Doubt(0)),
        body: Body::VoteReply(VoteReply { granted: true, asked: Term(1) }),
    };
    let reply = pb::VoteReply { granted: false, granted_in_doubt: true, asked: 1 };
    let frame = to_frame(vec![message]);
    assert_eq!(frame.messages[0].body, Some(pb::peer_message::Body::VoteReply(reply)));
}

/// Version 0.1.5 decodes the fields from 101 of a notice as those of a frame. A mismatch would cut
/// an upgraded node off.
#[test]
fn process_fields_of_a_notice_decode_as_those_of_a_frame() {
    use prost::Message as _;
    let notice = pb::PeerNotice {
        cluster: 0,
        node_id: 0,
        incarnation: 0,
        refusal: String::new(),
        process: 1,
        level: 2,
        cluster_id: 3,
        in_use_at: "a:1".to_owned(),
        rules: 4,
        machine: "kv".to_owned(),
        token_clock_ms: 5,
    };
    let frame = pb::PeerFrame::decode(&*notice.encode_to_vec()).unwrap();
    assert_eq!((frame.process, frame.extensions.len()), (1, 0));
}
