//! The messages between members.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;

use bytes::Bytes;

use crate::entries::Entries;
use crate::membership::MemberId;
use crate::types::{ClusterId, Incarnation, Index, LogId, NodeId, SnapshotMeta, Term};

/// A message between members. A node does not trust it: the node checks cluster, recipient and
/// incarnation before it looks at the body, and drops messages that do not fit.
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
    /// The sender's term. In a pre-vote request, it is the term in which the sender would campaign.
    pub term: Term,
    /// The contents of the message.
    pub body: Body,
}

/// The contents of a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Body {
    /// Asks whether the recipient would vote for the sender. No node changes its term for it
    /// (dissertation §9.6).
    PreVote(VoteRequest),
    /// The answer to a pre-vote request.
    PreVoteReply(VoteReply),
    /// Asks for a vote (§5.2).
    Vote(VoteRequest),
    /// The answer to a vote request. It leaves only after the vote is durable.
    VoteReply(VoteReply),
    /// Replicates entries (§5.3).
    Append(Append),
    /// The answer to an append. It leaves only after the data that it confirms is durable.
    AppendReply(AppendReply),
    /// Shows that the leader is alive, and confirms reads (dissertation §6.4).
    Heartbeat(Heartbeat),
    /// The answer to a heartbeat. It promises nothing about the disk.
    HeartbeatReply(HeartbeatReply),
    /// A chunk of a snapshot (§7).
    SnapshotChunk(Box<SnapshotChunk>),
    /// The answer to a chunk of a snapshot.
    SnapshotReply(SnapshotReply),
    /// Tells the recipient that the sender knows another incarnation of this member. So the
    /// recipient's disk was wiped, and the recipient must not act as the member that it was.
    Stranger {
        /// The incarnation that the sender knows.
        known: Incarnation,
    },
    /// Tells the recipient to campaign at once, because the leader transfers its leadership
    /// (dissertation §3.10).
    TimeoutNow,
    /// A follower asks for the index that a linearizable read must see (dissertation §6.4).
    ReadIndex(ReadId),
    /// The answer to a read index request.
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

/// A request for a vote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VoteRequest {
    /// The last entry of the candidate's log.
    pub last: LogId,
    /// The candidate's latest membership entry. The voter may know only an earlier member with the
    /// same id.
    pub since: LogId,
    /// The recipient's membership entry, as far as the candidate knows. Another member that had
    /// this id before, or has got it since, is not asked.
    pub yours: LogId,
    /// Whether the leader itself asked for this election. Then followers that hear the leader may
    /// vote as well (dissertation §4.2.3).
    pub handed_over: bool,
}

/// Identifies a read index request, so that the answer to an earlier request does not count for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadId {
    /// A random number that the requesting node drew when it started.
    pub start: u64,
    /// The number of the request, which grows with every request.
    pub number: u64,
}

/// The answer to a request for a vote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VoteReply {
    /// Whether the sender votes for the candidate.
    pub granted: bool,
    /// The term of the request, so that a late answer does not count for a later request.
    pub asked: Term,
}

/// Replicates the entries after `prev`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Append {
    /// The entry just before the first of `entries`.
    pub prev: LogId,
    /// The entries, contiguous and starting at `prev.index + 1`.
    pub entries: Entries,
    /// The leader's commit index.
    pub commit: Index,
    /// The incarnations of the members that the leader has recorded. The leader sends them with an
    /// append that looks for the last common entry or contains a configuration. Otherwise, the
    /// table is empty.
    pub met: BTreeMap<MemberId, Incarnation>,
}

/// The answer to an append.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AppendReply {
    /// The recipient's durable log matches the leader's log up to this index.
    Matched {
        /// The last index that is known to match.
        index: Index,
    },
    /// The recipient has no entry `rejected`.
    Conflict {
        /// The `prev` that did not fit. It shows whether the rejection is outdated.
        rejected: LogId,
        /// The last entry of the recipient's log whose term is at most `rejected.term`. The logs
        /// cannot match after this entry.
        hint: LogId,
    },
}

/// Shows that the leader is alive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Heartbeat {
    /// The number of the round, which grows within a term. An answer confirms the reads of its own
    /// round and of earlier rounds, but never of later rounds (etcd #20418).
    pub round: u64,
    /// The leader's commit index, but never beyond the entries that the recipient is known to have.
    pub commit: Index,
    /// The incarnations of the members that the leader has recorded. Followers of the same leader
    /// may never have exchanged messages, and must still recognise a member that has lost its disk.
    pub met: BTreeMap<MemberId, Incarnation>,
}

/// The [`HeartbeatReply::round`] of a reply that confirms nothing. Real rounds count from 1.
pub(crate) const NO_ROUND: u64 = 0;

/// The answer to a heartbeat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HeartbeatReply {
    /// The answered round. 0 confirms nothing: either the leader's term has ended, or the leader
    /// counts on entries that the sender no longer has.
    pub round: u64,
    /// The last index that matches the leader's log, durable or not. It shows which entries were
    /// lost on their way.
    pub received: Index,
    /// The last index that matches and is durable. It repeats the latest acknowledgement, which may
    /// have been lost.
    pub matched: Index,
    /// Whether the disk stalls, has stalled lately, or is full. Such a node should not become
    /// leader.
    pub slow: bool,
    /// Whether this is the disk of an initial member. An empty disk may wait under the id of an
    /// initial member that has left. This field shows the difference to nodes that do not know yet
    /// that the initial member has left.
    pub founder: bool,
}

/// A chunk of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotChunk {
    /// The snapshot; `meta.last` and `meta.checksum` identify it.
    pub meta: SnapshotMeta,
    /// The position of the chunk, in bytes.
    pub offset: u64,
    /// The data of the chunk.
    pub data: Bytes,
    /// The CRC32C of `data`. The driver that reads the chunk computes it, and the driver that
    /// writes the chunk checks it. The core only passes it on.
    pub checksum: u32,
    /// The incarnations of the members that the leader has recorded now, and not those at the time
    /// of the snapshot.
    pub met: BTreeMap<MemberId, Incarnation>,
}

/// The answer to a chunk of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotReply {
    /// The last entry of the snapshot.
    pub last: LogId,
    /// The position of the next byte that the recipient needs.
    pub next_offset: u64,
    /// Whether the recipient has everything up to `last` durably, from this snapshot or otherwise.
    pub installed: bool,
}
