//! The Raft RPCs, as one-way messages.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;

use bytes::Bytes;

use crate::doubt::{Clearance, Doubt};
use crate::entries::Entries;
use crate::membership::MemberId;
use crate::types::{ClusterId, Incarnation, Index, LogId, NodeId, SnapshotMeta, Term};

/// A message between members. It is untrusted: a node checks the cluster, recipient and incarnation
/// before it processes the body, and drops the message on a mismatch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The sender's cluster.
    pub cluster: ClusterId,
    /// The sender.
    pub from: NodeId,
    /// The sender's incarnation.
    pub incarnation: Incarnation,
    /// The recipient.
    pub to: NodeId,
    /// The sender's term. For PreVote, the term in which the sender would campaign.
    pub term: Term,
    /// Set while the sender may have lost state.
    pub doubt: Option<Doubt>,
    /// The contents of the message.
    pub body: Body,
}

/// The contents of a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Body {
    /// PreVote: asks whether the recipient would vote for the sender, without changing any node's
    /// term (dissertation §9.6).
    PreVote(VoteRequest),
    /// The PreVote response.
    PreVoteReply(VoteReply),
    /// RequestVote (§5.2).
    Vote(VoteRequest),
    /// The RequestVote response. Sent only after the vote is durable.
    VoteReply(VoteReply),
    /// AppendEntries (§5.3).
    Append(Append),
    /// The AppendEntries response. Sent only after the acknowledged data is durable.
    AppendReply(AppendReply),
    /// Asserts leadership, and confirms reads (dissertation §6.4).
    Heartbeat(Heartbeat),
    /// The heartbeat response. It does not imply durability.
    HeartbeatReply(HeartbeatReply),
    /// InstallSnapshot: one chunk of a snapshot (§7).
    SnapshotChunk(Box<SnapshotChunk>),
    /// The InstallSnapshot response.
    SnapshotReply(SnapshotReply),
    /// Reports an incarnation mismatch: the recipient's disk was wiped, and it must not act under
    /// its former identity.
    Stranger {
        /// The incarnation that the sender has recorded.
        known: Incarnation,
    },
    /// Tells the target of a leadership transfer to campaign immediately (dissertation §3.10).
    TimeoutNow,
    /// A follower requests the index that a linearizable read must see (dissertation §6.4).
    ReadIndex(ReadId),
    /// The ReadIndex response.
    ReadIndexReply {
        /// The request.
        id: ReadId,
        /// The reads must be served from a state that has applied at least this index.
        index: Index,
    },
    /// Tells the recipient that it is no longer a member (dissertation §4.2.3).
    Removed {
        /// A committed entry as of which the recipient is not a member.
        as_of: LogId,
    },
}

/// The arguments of RequestVote or PreVote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VoteRequest {
    /// The last entry of the candidate's log.
    pub last: LogId,
    /// The candidate's latest membership entry. The voter may know only an earlier member with the
    /// same ID.
    pub since: LogId,
    /// The recipient's membership entry, as far as the candidate knows. The request does not apply
    /// to an earlier or later member with the same ID.
    pub yours: LogId,
    /// Whether this election is a leadership transfer. If so, even followers in contact with the
    /// leader may vote (dissertation §4.2.3).
    pub handed_over: bool,
}

/// Identifies a ReadIndex request, so that stale responses can be ignored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadId {
    /// A nonce that the requesting node chose at startup.
    pub start: u64,
    /// The request's sequence number.
    pub number: u64,
}

/// The response to RequestVote or PreVote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VoteReply {
    /// Whether the sender votes for the candidate.
    pub granted: bool,
    /// The request's term, so that a delayed response does not count towards a later election.
    pub asked: Term,
}

/// An AppendEntries request, which replicates the entries after `prev`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Append {
    /// The entry just before the first of `entries`.
    pub prev: LogId,
    /// The entries, contiguous and starting at `prev.index + 1`.
    pub entries: Entries,
    /// The leader's commit index.
    pub commit: Index,
    /// The member incarnations that the leader has recorded. Empty unless the append is a probe or
    /// contains a configuration.
    pub met: BTreeMap<MemberId, Incarnation>,
    /// Lets a recipient in doubt count again.
    pub clearance: Option<Clearance>,
}

/// The AppendEntries response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AppendReply {
    /// The recipient's durable log matches the leader's log up to this index.
    Matched {
        /// The last index that is known to match.
        index: Index,
    },
    /// The consistency check failed: the recipient's log does not contain `rejected`.
    Conflict {
        /// The `prev` that did not match. Used to detect stale rejections.
        rejected: LogId,
        /// The last entry of the recipient's log whose term is at most `rejected.term`. The logs
        /// cannot match after this entry.
        hint: LogId,
    },
}

/// A leader's heartbeat.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Heartbeat {
    /// The round number, which increases within a term. A response confirms reads from this and
    /// earlier rounds, but never from later ones (etcd #20418).
    pub round: u64,
    /// The leader's commit index, capped at the recipient's match index.
    pub commit: Index,
    /// The term of that entry, if the leader still has it.
    pub commit_term: Option<Term>,
    /// The member incarnations that the leader has recorded. Followers may never have exchanged
    /// messages, but must still detect a member that has lost its disk.
    pub met: BTreeMap<MemberId, Incarnation>,
    /// Lets a recipient in doubt count again.
    pub clearance: Option<Clearance>,
}

/// The [`HeartbeatReply::round`] of a reply that confirms nothing. Real rounds count from 1.
pub(crate) const NO_ROUND: u64 = 0;

/// The heartbeat response.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HeartbeatReply {
    /// The acknowledged round. 0 confirms nothing: either the leader's term is stale, or the leader
    /// is relying on entries that the sender has lost.
    pub round: u64,
    /// The last index that matches the leader's log, durable or not. Reveals entries lost in
    /// transit.
    pub received: Index,
    /// The last index that matches and is durable. It repeats the latest acknowledgement, which may
    /// have been lost.
    pub matched: Index,
    /// Whether the disk is stalled, has stalled recently, or is full. Such a node should not become
    /// leader.
    pub slow: bool,
    /// Whether the sender is an initial member. An empty node may be waiting to join under a
    /// removed initial member's ID. This field lets nodes that are unaware of the removal tell the
    /// two apart.
    pub founder: bool,
    /// Whether the sender's log is empty. Only such a disk can replace a member's without an
    /// operator, because any other may hold data of its own.
    pub empty: bool,
}

/// An InstallSnapshot request, which carries one chunk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotChunk {
    /// The snapshot; `meta.last` and `meta.checksum` identify it.
    pub meta: SnapshotMeta,
    /// The chunk's byte offset.
    pub offset: u64,
    /// The chunk data.
    pub data: Bytes,
    /// The CRC32C of `data`. The sending application computes it, and the receiving application
    /// verifies it. The core only passes it through.
    pub checksum: u32,
    /// The leader's current incarnation table, not the one as of the snapshot.
    pub met: BTreeMap<MemberId, Incarnation>,
}

/// The InstallSnapshot response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotReply {
    /// The last entry of the snapshot.
    pub last: LogId,
    /// The offset of the next byte that the recipient needs.
    pub next_offset: u64,
    /// Whether the recipient has everything up to `last` durably, from this snapshot or otherwise.
    pub installed: bool,
}
