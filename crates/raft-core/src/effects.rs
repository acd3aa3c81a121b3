//! The outputs of a node, like `Ready` in etcd's Raft library.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::entries::Entries;
use crate::extension::Extension;
use crate::membership::Membership;
use crate::message::Message;
use crate::types::{
    Entry, HardState, Incarnation, Index, LogId, NodeId, SnapshotMeta, Term, Token,
};

/// The work that the application must do. Processing the fields from top to bottom is always
/// correct.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Effects {
    /// Messages that do not depend on this node's disk (a leader's appends, heartbeats and their
    /// responses, and requests), or whose data is already durable. They are sent in parallel with
    /// the disk write (dissertation §10.2.1).
    pub send: Vec<Message>,
    /// Extensions, which are also sent immediately. There are none unless the application or a
    /// peer uses delegation or eviction.
    pub extensions: Vec<Extension>,
    /// The data to make durable, and the messages to send afterwards. A single writer processes
    /// persists in `seq` order. It may merge several into one write and fsync (group commit), and
    /// report only the last.
    pub persist: Option<Persist>,
    /// Committed entries and installed snapshots, in log order, for the state machine.
    pub apply: Vec<Apply>,
    /// Reads that may be served once the given index is applied.
    pub reads: Vec<ReadReady>,
    /// Completed membership changes and leadership transfers.
    pub done: Vec<Token>,
    /// Requests that were rejected, or whose outcome is unknown.
    pub refused: Vec<(Token, Refusal)>,
    /// Snapshot file I/O.
    pub snapshots: Vec<SnapshotCommand>,
    /// Events for logs and metrics.
    pub events: Vec<Event>,
}

impl Effects {
    /// Moves all effects to `other`. Discards the old contents of `other`, and reuses their
    /// buffers.
    pub(crate) fn move_to(&mut self, other: &mut Self) {
        let Self { send, extensions, persist, apply, reads, done, refused, snapshots, events } =
            self;
        move_vec(send, &mut other.send);
        move_vec(extensions, &mut other.extensions);
        if persist.is_some() || other.persist.is_some() {
            other.persist = persist.take();
        }
        move_vec(apply, &mut other.apply);
        move_vec(reads, &mut other.reads);
        move_vec(done, &mut other.done);
        move_vec(refused, &mut other.refused);
        move_vec(snapshots, &mut other.snapshots);
        move_vec(events, &mut other.events);
    }
}

/// Moves `from` into `to`, reusing the allocation. Usually both are empty.
fn move_vec<T>(from: &mut Vec<T>, to: &mut Vec<T>) {
    if !to.is_empty() {
        to.clear();
    }
    if !from.is_empty() {
        core::mem::swap(from, to);
    }
}

/// Buffers recycled from earlier effects. They save one allocation per write and per commit.
#[derive(Clone, Debug, Default)]
pub(crate) struct Spare {
    pub(crate) messages: Vec<Message>,
    pub(crate) tokens: Vec<(Index, Token)>,
}

impl Spare {
    /// Takes the buffers from `effects` and clears them.
    pub(crate) fn take_from(&mut self, effects: &mut Effects) {
        if let Some(persist) = &mut effects.persist {
            self.messages = core::mem::take(&mut persist.then_send);
            self.messages.clear();
        }
        if let Some(Apply::Entries(committed)) = effects.apply.first_mut() {
            self.tokens = core::mem::take(&mut committed.tokens);
            self.tokens.clear();
        }
    }
}

/// A WAL write, which must be atomic across crashes. It applies in this order: install, compact,
/// truncate, hard state, entries.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Persist {
    /// The sequence number, which increases by one with each write.
    pub seq: u64,
    /// A snapshot that replaces the log up to `last`. Later entries are discarded too, unless they
    /// follow on from the snapshot. The snapshot file is already durable.
    pub install: Option<SnapshotMeta>,
    /// A snapshot of this node's state. The entries before `Compact::first_kept` are no longer
    /// needed.
    pub compact: Option<Compact>,
    /// The entries from this index on were truncated.
    pub truncate_from: Option<Index>,
    /// The term, the vote and the known peers, if they have changed.
    pub hard_state: Option<HardState>,
    /// Entries to append, contiguous.
    pub entries: Entries,
    /// Messages to send after this persist and all earlier persists are durable.
    pub then_send: Vec<Message>,
}

/// Allows the WAL to discard a prefix of the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Compact {
    /// The snapshot that covers the dropped entries.
    pub snapshot: SnapshotMeta,
    /// The first entry that is still needed.
    pub first_kept: Index,
}

/// An input to the state machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Apply {
    /// Committed entries.
    Entries(Committed),
    /// A snapshot that replaces the whole state.
    Install(SnapshotMeta),
}

/// Committed entries, and the requests waiting for them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Committed {
    /// The entries.
    pub entries: Entries,
    /// The local client requests waiting for results, in index order.
    pub tokens: Vec<(Index, Token)>,
}

impl Committed {
    /// Iterates over the entries in log order, each with the request waiting for its result.
    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = (&Entry, Option<Token>)> {
        let mut tokens = self.tokens.iter().peekable();
        self.entries.iter().map(move |entry| {
            let request = tokens.next_if(|(index, _)| *index == entry.id.index);
            (entry, request.map(|(_, token)| *token))
        })
    }
}

/// A read whose index is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadReady {
    /// The request.
    pub token: Token,
    /// The read must be served from a state that has applied at least this index.
    pub index: Index,
}

/// Why the Raft core rejected a request, or cannot report its outcome.
///
/// This is the lowest layer, and covers consensus only. The next layer is `Refused` in
/// `raft-replica`, which adds the replica's reasons. Above that, `Reason` in `raft-api` is the code
/// that clients receive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// This node is not the leader. The request had no effect, and the client should retry on the
    /// leader, if known.
    NotLeader {
        /// The leader, as far as this node knows.
        leader: Option<NodeId>,
    },
    /// Too many entries are waiting to be committed or applied. The request had no effect.
    Overloaded,
    /// Leadership was lost while the request was pending. It may or may not take effect.
    Unknown,
    /// A leadership transfer is in progress. The request had no effect, and the client should retry
    /// shortly.
    Transferring {
        /// The target of the transfer.
        to: NodeId,
    },
    /// The membership change was rejected, or aborted before its last step.
    Membership(MembershipRefusal),
    /// The leadership transfer failed.
    Transfer(TransferRefusal),
}

/// Why a membership change was rejected or aborted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MembershipRefusal {
    /// The requested membership is invalid: it has no voters, or a member is both voter and
    /// learner.
    Senseless,
    /// The requested membership has more than [`MEMBERS_MAX`](crate::MEMBERS_MAX) members.
    TooMany,
    /// The leader has not yet committed an entry in its term. The client should retry shortly.
    TooEarly,
    /// Another change is in progress.
    InProgress,
    /// The active membership differs from the one that the request was based on.
    Changed,
    /// The leader has not heard from a quorum of the new membership recently.
    Unreachable,
    /// A new voter is not catching up, or is unresponsive. It remains a learner.
    Behind {
        /// The new voter.
        id: NodeId,
    },
    /// The application has [disqualified](crate::Input::Disqualify) a new voter. It remains a
    /// learner.
    Disqualified {
        /// The new voter.
        id: NodeId,
    },
}

/// Why a leadership transfer was rejected or aborted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransferRefusal {
    /// Another transfer is in progress.
    InProgress,
    /// The target is not, or is no longer, a voter.
    NotAVoter,
    /// The target has not responded recently.
    Silent,
    /// The target's log is too far behind.
    Behind,
    /// The target's disk is stalled or full.
    Slow,
    /// No node could take over.
    Nobody,
    /// The target did not take over in time. The leader is unchanged.
    TimedOut,
}

/// Snapshot file I/O. It may run in parallel with the WAL writer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SnapshotCommand {
    /// Read a chunk of the local snapshot. Respond with `Input::SnapshotRead`.
    Read {
        /// The peer that needs the chunk.
        to: NodeId,
        /// The snapshot.
        meta: SnapshotMeta,
        /// The chunk's byte offset.
        offset: u64,
        /// The maximum number of bytes.
        len: usize,
    },
    /// Write a chunk to this snapshot's staging file. Respond with `Input::SnapshotStaged`. If the
    /// checksum is wrong, or the offset is not the end of the file, skip the write and report the
    /// file length. Staging files of other snapshots are discarded.
    Stage {
        /// The snapshot.
        meta: SnapshotMeta,
        /// The chunk's byte offset.
        offset: u64,
        /// The chunk data.
        data: Bytes,
        /// The CRC32C of the data.
        checksum: u32,
    },
}

/// An event, for logs, metrics and tests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The node's role or term changed.
    Became {
        /// The role.
        role: RoleName,
        /// The term.
        term: Term,
    },
    /// The node discovered or lost the leader of its term.
    LeaderChanged {
        /// The leader.
        leader: Option<NodeId>,
        /// The term.
        term: Term,
    },
    /// The leader stepped down because it did not hear from a quorum (CheckQuorum).
    QuorumLost,
    /// The node is starting an election.
    Campaigning {
        /// The reason.
        cause: ElectionCause,
        /// The term in which the node would lead.
        term: Term,
    },
    /// The leader's process has exited: its connection broke, and a new connection was refused.
    LeaderLost {
        /// The leader.
        leader: NodeId,
        /// The leader's term.
        term: Term,
    },
    /// The leader started a leadership transfer.
    Transferring {
        /// The target.
        to: NodeId,
    },
    /// The leader aborted a leadership transfer.
    TransferFailed {
        /// The target.
        to: NodeId,
        /// The reason.
        reason: TransferRefusal,
    },
    /// The leader is transferring leadership, because its disk has not completed a write for an
    /// election timeout.
    DiskStalled,
    /// A peer reported that this node is no longer a member. The node does not campaign for a
    /// while, unless it hears from a leader.
    Removed {
        /// The peer.
        by: NodeId,
        /// A committed entry as of which this node is not a member.
        as_of: LogId,
    },
    /// The node truncated entries that conflicted with the leader's log.
    Truncated {
        /// The first truncated index.
        from: Index,
    },
    /// The active configuration changed.
    MembershipChanged {
        /// The new configuration.
        membership: Membership,
    },
    /// The node dropped a message.
    Dropped {
        /// The claimed sender.
        from: NodeId,
        /// The reason.
        reason: DropReason,
    },
    /// A peer has recorded a different incarnation for this node, which means that the node's
    /// original data directory was lost. The node must not act under its former identity.
    Stranger {
        /// The peer.
        by: NodeId,
        /// The incarnation that the peer has recorded for this node.
        known: Incarnation,
    },
    /// A voter does not take part in the first election, because it is waiting to join a cluster.
    VoterIsJoining {
        /// The voter.
        voter: NodeId,
    },
    /// This node is no longer in doubt, and counts towards quorums again.
    Cleared {
        /// The leader. It is this node if it has won a unanimous election.
        by: NodeId,
    },
    /// The leader started sending a snapshot to a peer that needs compacted entries.
    SnapshotStarted {
        /// The peer.
        to: NodeId,
        /// The last entry of the snapshot.
        last: LogId,
    },
    /// A peer has lost entries that it had acknowledged. The leader sends them again.
    PeerLostEntries {
        /// The peer.
        peer: NodeId,
        /// The last entry that the peer had acknowledged.
        acknowledged: Index,
    },
    /// A snapshot from the leader replaced this node's state.
    SnapshotInstalled {
        /// The last entry of the snapshot.
        last: LogId,
    },
}

/// Why a node dropped a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DropReason {
    /// The cluster ID does not match.
    WrongCluster,
    /// The message is addressed to another node.
    WrongRecipient,
    /// The message claims to come from this node itself.
    FromSelf,
    /// The sender is not a member, and the message is valid only from a member.
    NotAMember,
    /// The sender's incarnation differs from the recorded one.
    WrongIncarnation,
    /// The message is inconsistent, or its term is implausibly high.
    Malformed,
    /// The message contradicts committed entries, or comes from a second leader in the same term.
    /// This proves that some member has lost state, and the application should stop the node.
    Contradiction,
    /// The leader and this node have recorded different incarnations for a member. One of the two
    /// disks is missing the member's votes and acknowledged entries.
    OtherDisk {
        /// The member.
        of: NodeId,
    },
    /// According to the leader, this node has lost entries that it once had. Its disk was restored
    /// from an older copy, or replaced.
    Forgotten,
}

/// Why a node starts an election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ElectionCause {
    /// The node has not heard from a leader for an election timeout.
    Timeout,
    /// The leader's process is known to have exited.
    LeaderLost,
    /// The leader is transferring leadership to this node.
    Transfer,
    /// The node received a removal notice, and is checking whether it still holds.
    RemovalCheck,
}

/// The name of a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoleName {
    /// The node is following a leader, or waiting for one.
    Follower,
    /// The node is checking whether it could win an election (PreVote).
    PreCandidate,
    /// The node is requesting votes.
    Candidate,
    /// The node is the leader.
    Leader,
}
