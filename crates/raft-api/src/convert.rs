//! Converts peer messages to and from protobuf.
//!
//! Encoding is infallible. Decoding only checks that a message is well-formed; the core validates
//! it against the protocol.

mod extension;
mod outgoing;

use std::collections::BTreeMap;

use bytes::Bytes;
use raft_core::{
    Append, AppendReply, Body, Clearance, ClusterId, Doubt, Entries, Entry, Heartbeat,
    HeartbeatReply, Incarnation, Index, LogId, MemberId, Message, NodeId, ReadId, SnapshotChunk,
    SnapshotMeta, SnapshotReply, Term, VoteReply, VoteRequest, codec, pack::BytesArena,
};

pub use self::extension::extensions_of;
pub use self::outgoing::OutgoingFrame;
use crate::pb;
use crate::pb::peer_message::Body as Wire;

/// Why a frame could not be converted to messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WireError {
    /// The body is missing, or a later version added its type.
    #[error("missing or unknown message body")]
    UnknownBody,
    /// A required field is missing.
    #[error("missing message field `{0}`")]
    Missing(&'static str),
    /// The entries of an AppendEntries request cannot be decoded.
    #[error("corrupt entries")]
    DamagedEntries,
    /// The membership of a snapshot cannot be decoded.
    #[error("corrupt membership")]
    DamagedMembership,
}

/// Packs messages from a member to a peer into a frame, in the same order.
///
/// # Panics
///
/// If the messages have different senders, recipients or clusters, because a frame contains these
/// fields only once.
pub fn to_frame(messages: Vec<Message>) -> pb::PeerFrame {
    let Some(first) = messages.first() else { return pb::PeerFrame::default() };
    let header = header(first);
    let (cluster, from, to, incarnation) = header;
    let messages = messages.into_iter().map(|message| {
        assert_eq!(self::header(&message), header, "one frame has one sender and one recipient");
        message_to_wire(message)
    });
    pb::PeerFrame {
        cluster: cluster.0,
        from: from.0,
        to: to.0,
        incarnation: incarnation.0,
        messages: messages.collect(),
        ..pb::PeerFrame::default()
    }
}

/// Unpacks the messages of a frame.
///
/// One invalid message rejects the whole frame, because the sender is faulty or runs a different
/// version. `arena` copies the commands out, so that they do not pin the frame in memory.
pub fn from_frame(frame: pb::PeerFrame, arena: &mut BytesArena) -> Result<Vec<Message>, WireError> {
    let unpack = |message: pb::PeerMessage| {
        let body = body_from_wire(message.body.ok_or(WireError::UnknownBody)?, arena)?;
        Ok(Message {
            cluster: ClusterId(frame.cluster),
            from: NodeId(frame.from),
            incarnation: Incarnation(frame.incarnation),
            to: NodeId(frame.to),
            term: Term(message.term),
            doubt: message.doubt.map(Doubt),
            body,
        })
    };
    frame.messages.into_iter().map(unpack).collect()
}

fn header(message: &Message) -> (ClusterId, NodeId, NodeId, Incarnation) {
    (message.cluster, message.from, message.to, message.incarnation)
}

fn message_to_wire(Message { term, doubt, body, .. }: Message) -> pb::PeerMessage {
    let body = Some(body_to_wire(body, doubt));
    pb::PeerMessage { term: term.0, doubt: doubt.map(|doubt| doubt.0), body }
}

fn body_to_wire(body: Body, doubt: Option<Doubt>) -> Wire {
    match body {
        Body::PreVote(VoteRequest { last, since, yours, handed_over: _ }) => {
            Wire::PreVote(pb::PreVote {
                last: Some(last.into()),
                since: Some(since.into()),
                yours: Some(yours.into()),
            })
        }
        Body::PreVoteReply(reply) => Wire::PreVoteReply(vote_reply_to_wire(&reply, doubt)),
        Body::Vote(VoteRequest { last, since, yours, handed_over }) => Wire::Vote(pb::Vote {
            last: Some(last.into()),
            since: Some(since.into()),
            yours: Some(yours.into()),
            handed_over,
        }),
        Body::VoteReply(reply) => Wire::VoteReply(vote_reply_to_wire(&reply, doubt)),
        Body::Append(Append { prev, entries, commit, met, clearance }) => {
            Wire::Append(pb::Append {
                prev: Some(prev.into()),
                entries: entries_to_wire(&entries),
                commit: commit.0,
                met: incarnations_to_wire(&met),
                clearance: clearance.map(Into::into),
            })
        }
        Body::AppendReply(AppendReply::Matched { index }) => {
            Wire::AppendMatched(pb::AppendMatched { index: index.0 })
        }
        Body::AppendReply(AppendReply::Conflict { rejected, hint }) => {
            Wire::AppendConflict(pb::AppendConflict {
                rejected: Some(rejected.into()),
                hint: Some(hint.into()),
            })
        }
        Body::Heartbeat(heartbeat) => Wire::Heartbeat(pb::Heartbeat {
            round: heartbeat.round,
            commit: heartbeat.commit.0,
            commit_term: heartbeat.commit_term.map(|term| term.0),
            met: incarnations_to_wire(&heartbeat.met),
            clearance: heartbeat.clearance.map(Into::into),
        }),
        Body::HeartbeatReply(reply) => Wire::HeartbeatReply(reply.into()),
        Body::SnapshotChunk(chunk) => {
            let SnapshotChunk { meta, offset, data, checksum, met } = *chunk;
            Wire::SnapshotChunk(pb::SnapshotChunk {
                meta: Some(meta.into()),
                offset,
                data,
                checksum,
                met: incarnations_to_wire(&met),
            })
        }
        Body::SnapshotReply(SnapshotReply { last, next_offset, installed }) => {
            let last = Some(last.into());
            Wire::SnapshotReply(pb::SnapshotReply { last, next_offset, installed })
        }
        Body::Stranger { known } => Wire::Stranger(pb::Stranger { known: known.0 }),
        Body::TimeoutNow => Wire::TimeoutNow(pb::TimeoutNow {}),
        Body::ReadIndex(id) => Wire::ReadIndex(pb::ReadIndex { id: Some(id.into()) }),
        Body::ReadIndexReply { id, index } => {
            Wire::ReadIndexReply(pb::ReadIndexReply { id: Some(id.into()), index: index.0 })
        }
        Body::Removed { as_of } => Wire::Removed(pb::Removed { as_of: Some(as_of.into()) }),
    }
}

fn body_from_wire(body: Wire, arena: &mut BytesArena) -> Result<Body, WireError> {
    Ok(match body {
        Wire::PreVote(request) => Body::PreVote(VoteRequest {
            last: log_id(request.last, "last")?,
            since: log_id(request.since, "since")?,
            yours: log_id(request.yours, "yours")?,
            handed_over: false,
        }),
        Wire::PreVoteReply(reply) => Body::PreVoteReply(vote_reply_from_wire(reply)),
        Wire::Vote(request) => Body::Vote(VoteRequest {
            last: log_id(request.last, "last")?,
            since: log_id(request.since, "since")?,
            yours: log_id(request.yours, "yours")?,
            handed_over: request.handed_over,
        }),
        Wire::VoteReply(reply) => Body::VoteReply(vote_reply_from_wire(reply)),
        Wire::Append(append) => Body::Append(Append {
            prev: log_id(append.prev, "prev")?,
            entries: entries_from_wire(append.entries, arena)?,
            commit: Index(append.commit),
            met: incarnations_from_wire(append.met)?,
            clearance: append.clearance.map(Into::into),
        }),
        Wire::AppendMatched(pb::AppendMatched { index }) => {
            Body::AppendReply(AppendReply::Matched { index: Index(index) })
        }
        Wire::AppendConflict(conflict) => Body::AppendReply(AppendReply::Conflict {
            rejected: log_id(conflict.rejected, "rejected")?,
            hint: log_id(conflict.hint, "hint")?,
        }),
        Wire::Heartbeat(heartbeat) => Body::Heartbeat(Heartbeat {
            round: heartbeat.round,
            commit: Index(heartbeat.commit),
            commit_term: heartbeat.commit_term.map(Term),
            met: incarnations_from_wire(heartbeat.met)?,
            clearance: heartbeat.clearance.map(Into::into),
        }),
        Wire::HeartbeatReply(reply) => Body::HeartbeatReply(reply.into()),
        Wire::SnapshotChunk(pb::SnapshotChunk { meta, offset, data, checksum, met }) => {
            let meta = meta.ok_or(WireError::Missing("meta"))?.try_into()?;
            let met = incarnations_from_wire(met)?;
            Body::SnapshotChunk(Box::new(SnapshotChunk { meta, offset, data, checksum, met }))
        }
        Wire::SnapshotReply(pb::SnapshotReply { last, next_offset, installed }) => {
            let last = log_id(last, "last")?;
            Body::SnapshotReply(SnapshotReply { last, next_offset, installed })
        }
        Wire::Stranger(pb::Stranger { known }) => Body::Stranger { known: Incarnation(known) },
        Wire::TimeoutNow(pb::TimeoutNow {}) => Body::TimeoutNow,
        Wire::ReadIndex(pb::ReadIndex { id }) => Body::ReadIndex(read_id(id)?),
        Wire::ReadIndexReply(pb::ReadIndexReply { id, index }) => {
            Body::ReadIndexReply { id: read_id(id)?, index: Index(index) }
        }
        Wire::Removed(pb::Removed { as_of }) => Body::Removed { as_of: log_id(as_of, "as_of")? },
    })
}

fn incarnations_to_wire(met: &BTreeMap<MemberId, Incarnation>) -> Vec<pb::Acquaintance> {
    let to_wire = |(member, met): (&MemberId, &Incarnation)| pb::Acquaintance {
        id: member.node.0,
        incarnation: met.0,
        since: Some(member.since.into()),
    };
    met.iter().map(to_wire).collect()
}

fn incarnations_from_wire(
    met: Vec<pb::Acquaintance>,
) -> Result<BTreeMap<MemberId, Incarnation>, WireError> {
    let from_wire = |met: pb::Acquaintance| {
        let member = MemberId { node: NodeId(met.id), since: log_id(met.since, "since")? };
        Ok((member, Incarnation(met.incarnation)))
    };
    met.into_iter().map(from_wire).collect()
}

fn read_id(id: Option<pb::ReadId>) -> Result<ReadId, WireError> {
    let pb::ReadId { start, number } = id.ok_or(WireError::Missing("id"))?;
    Ok(ReadId { start, number })
}

/// A candidate that overlooks the doubt must not count the vote, so `granted` stays unset.
fn vote_reply_to_wire(reply: &VoteReply, doubt: Option<Doubt>) -> pb::VoteReply {
    pb::VoteReply {
        granted: reply.granted && doubt.is_none(),
        granted_in_doubt: reply.granted && doubt.is_some(),
        asked: reply.asked.0,
    }
}

fn vote_reply_from_wire(reply: pb::VoteReply) -> VoteReply {
    VoteReply { granted: reply.granted || reply.granted_in_doubt, asked: Term(reply.asked) }
}

fn entries_to_wire(entries: &[Entry]) -> Bytes {
    let mut out = Vec::with_capacity(entries.iter().map(Entry::size).sum());
    for entry in entries {
        codec::put_entry(&mut out, entry);
    }
    out.into()
}

fn entries_from_wire(mut input: Bytes, arena: &mut BytesArena) -> Result<Entries, WireError> {
    let mut entries = Vec::new();
    while !input.is_empty() {
        entries.push(codec::take_entry(&mut input).ok_or(WireError::DamagedEntries)?);
    }
    arena.take_out(&mut entries);
    Ok(entries.into())
}

fn log_id(id: Option<pb::LogId>, field: &'static str) -> Result<LogId, WireError> {
    id.map(LogId::from).ok_or(WireError::Missing(field))
}

impl From<HeartbeatReply> for pb::HeartbeatReply {
    fn from(reply: HeartbeatReply) -> Self {
        let HeartbeatReply { round, received, matched, slow, founder, empty } = reply;
        Self { round, received: received.0, matched: matched.0, slow, founder, empty }
    }
}

impl From<pb::HeartbeatReply> for HeartbeatReply {
    fn from(reply: pb::HeartbeatReply) -> Self {
        let pb::HeartbeatReply { round, received, matched, slow, founder, empty } = reply;
        Self { round, received: Index(received), matched: Index(matched), slow, founder, empty }
    }
}

impl From<Clearance> for pb::Clearance {
    fn from(clearance: Clearance) -> Self {
        Self { doubt: clearance.doubt.0, index: clearance.index.0 }
    }
}

impl From<pb::Clearance> for Clearance {
    fn from(clearance: pb::Clearance) -> Self {
        Self { doubt: Doubt(clearance.doubt), index: Index(clearance.index) }
    }
}

impl From<ReadId> for pb::ReadId {
    fn from(id: ReadId) -> Self {
        Self { start: id.start, number: id.number }
    }
}

impl From<LogId> for pb::LogId {
    fn from(id: LogId) -> Self {
        Self { term: id.term.0, index: id.index.0 }
    }
}

impl From<pb::LogId> for LogId {
    fn from(id: pb::LogId) -> Self {
        Self::new(Term(id.term), Index(id.index))
    }
}

impl From<SnapshotMeta> for pb::SnapshotMeta {
    fn from(meta: SnapshotMeta) -> Self {
        let mut membership = Vec::new();
        codec::put_membership(&mut membership, &meta.membership);
        Self {
            last: Some(meta.last.into()),
            membership: membership.into(),
            size: meta.size,
            checksum: meta.checksum,
        }
    }
}

impl TryFrom<pb::SnapshotMeta> for SnapshotMeta {
    type Error = WireError;

    fn try_from(meta: pb::SnapshotMeta) -> Result<Self, WireError> {
        let mut bytes = meta.membership;
        let membership = codec::take_membership(&mut bytes).filter(|_| bytes.is_empty());
        Ok(Self {
            last: log_id(meta.last, "last")?,
            membership: membership.ok_or(WireError::DamagedMembership)?.into(),
            size: meta.size,
            checksum: meta.checksum,
        })
    }
}
