//! The work that a node wants done.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::entries::Entries;
use crate::membership::Membership;
use crate::message::Message;
use crate::types::{
    Entry, HardState, Incarnation, Index, LogId, NodeId, SnapshotMeta, Term, Token,
};

/// The work that the driver must do, in the order of the fields. A driver that processes the fields
/// from top to bottom is correct.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Effects {
    /// Messages that promise nothing about this node's disk (a leader's appends, heartbeats and
    /// their answers, and requests), or whose promise is already durable. They travel while the
    /// disk works (dissertation §10.2.1).
    pub send: Vec<Message>,
    /// The data to make durable, and the messages to send afterwards. A single writer processes
    /// persists in the order of `seq`. It may merge several of them into a single write and sync,
    /// and report only the last.
    pub persist: Option<Persist>,
    /// Committed entries and installed snapshots, in log order, for the state machine.
    pub apply: Vec<Apply>,
    /// Reads that may be served once the given index is applied.
    pub reads: Vec<ReadReady>,
    /// Completed membership changes and leadership transfers.
    pub done: Vec<Token>,
    /// Requests that ended without an entry to apply.
    pub refused: Vec<(Token, Refusal)>,
    /// Work on snapshot files.
    pub snapshots: Vec<SnapshotCommand>,
    /// Events for logs and metrics.
    pub events: Vec<Event>,
}

impl Effects {
    /// Moves all effects to `other`. Discards the old contents of `other`, and reuses their
    /// buffers.
    pub(crate) fn move_to(&mut self, other: &mut Self) {
        let Self { send, persist, apply, reads, done, refused, snapshots, events } = self;
        exchange(send, &mut other.send);
        if persist.is_some() || other.persist.is_some() {
            other.persist = persist.take();
        }
        exchange(apply, &mut other.apply);
        exchange(reads, &mut other.reads);
        exchange(done, &mut other.done);
        exchange(refused, &mut other.refused);
        exchange(snapshots, &mut other.snapshots);
        exchange(events, &mut other.events);
    }
}

/// Moves a list to a place whose memory is reused. Usually both lists are empty.
fn exchange<T>(from: &mut Vec<T>, to: &mut Vec<T>) {
    if !to.is_empty() {
        to.clear();
    }
    if !from.is_empty() {
        core::mem::swap(from, to);
    }
}

/// Empty lists from earlier effects. They save an allocation for each write and each commit.
#[derive(Clone, Debug, Default)]
pub(crate) struct Spare {
    pub(crate) messages: Vec<Message>,
    pub(crate) tokens: Vec<(Index, Token)>,
}

impl Spare {
    /// Takes the memory of these lists, and discards their contents.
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

/// A write to the log file. Its parts apply in this order: install, compact, truncate, hard state,
/// entries. After a crash, the file must contain all of them or none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Persist {
    /// The number of the write. It grows by one each time.
    pub seq: u64,
    /// A snapshot that replaces the log up to `last`, and also the entries after it unless they
    /// continue the snapshot. The file of the snapshot is already durable.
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

/// Allows the log file to drop its first entries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Compact {
    /// The snapshot that covers the dropped entries.
    pub snapshot: SnapshotMeta,
    /// The first entry that is still needed.
    pub first_kept: Index,
}

/// An input of the state machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Apply {
    /// Committed entries.
    Entries(Committed),
    /// A snapshot that replaces the whole state.
    Install(SnapshotMeta),
}

/// Committed entries, and the requests that wait for them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Committed {
    /// The entries.
    pub entries: Entries,
    /// The requests of this node's clients, to be answered with the results, by ascending index.
    pub tokens: Vec<(Index, Token)>,
}

impl Committed {
    /// The entries in log order, each with the request to answer with its result.
    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = (&Entry, Option<Token>)> {
        let mut tokens = self.tokens.iter().peekable();
        self.entries.iter().map(move |entry| {
            let asked = tokens.next_if(|(index, _)| *index == entry.id.index);
            (entry, asked.map(|(_, token)| *token))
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

/// The reason why a request was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// This node is not the leader, and did nothing. The client should ask the leader, if it is
    /// known.
    NotLeader {
        /// The leader, as far as this node knows.
        leader: Option<NodeId>,
    },
    /// Too many entries wait to be committed or applied. Nothing was done.
    Overloaded,
    /// The leadership ended in the meantime. The request may or may not take effect.
    Unknown,
    /// The leader is transferring its leadership. Nothing was done, and the client should try again
    /// in a moment.
    Transferring {
        /// The target of the transfer.
        to: NodeId,
    },
    /// The membership change was refused, or has ended before its last step.
    Membership(MembershipRefusal),
    /// The leadership was not transferred.
    Transfer(TransferRefusal),
}

/// The reason why a membership change was refused or ended early.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MembershipRefusal {
    /// The requested membership is invalid: it has no voter, or a member is voter and learner at
    /// the same time.
    Senseless,
    /// The requested membership has more than [`MEMBERS_MAX`](crate::MEMBERS_MAX) members.
    TooMany,
    /// The leader has not committed an entry of its own term yet. The client should try again in a
    /// moment.
    TooEarly,
    /// Another change is under way.
    InProgress,
    /// The active membership is not the membership that the request was based on.
    Changed,
    /// The leader has not heard from a quorum of the new membership lately.
    Unreachable,
    /// This new voter does not catch up, or is silent. It stays a learner.
    Behind {
        /// The new voter.
        id: NodeId,
    },
}

/// The reason why a leader does not transfer its leadership.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransferRefusal {
    /// Another transfer is under way.
    InProgress,
    /// The requested node is not a voter, or is no longer a voter.
    NotAVoter,
    /// The requested node has not answered lately.
    Silent,
    /// The requested node lacks too much of the log.
    Behind,
    /// The disk of the requested node stalls or is full.
    Slow,
    /// No node could take over.
    Nobody,
    /// The target did not take over in time. The leader continues.
    TimedOut,
}

/// Work on snapshot files. It can run in parallel to the log's writer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SnapshotCommand {
    /// Read a chunk of this node's own snapshot. Answer with `Input::SnapshotRead`.
    Read {
        /// The peer that needs the chunk.
        to: NodeId,
        /// The snapshot.
        meta: SnapshotMeta,
        /// The position of the chunk, in bytes.
        offset: u64,
        /// The maximum number of bytes.
        len: usize,
    },
    /// Write a chunk to the staging file of this snapshot. Answer with `Input::SnapshotStaged`. A
    /// chunk with a wrong checksum, or for another position than the file's end, is not written,
    /// and the answer contains the file's end. Staging files of other snapshots are discarded.
    Stage {
        /// The snapshot.
        meta: SnapshotMeta,
        /// The position of the chunk, in bytes.
        offset: u64,
        /// The data of the chunk.
        data: Bytes,
        /// The CRC32C of the data.
        checksum: u32,
    },
}

/// An event, for logs, metrics and tests.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Event {
    /// The node's role or term changed.
    Became {
        /// The role.
        role: RoleName,
        /// The term.
        term: Term,
    },
    /// The node learned who leads its term, or no longer knows a leader.
    LeaderChanged {
        /// The leader.
        leader: Option<NodeId>,
        /// The term.
        term: Term,
    },
    /// The leader stepped down because it did not hear from a majority (CheckQuorum).
    QuorumLost,
    /// The node starts an election.
    Campaigning {
        /// The reason.
        cause: ElectionCause,
        /// The term in which the node would lead.
        term: Term,
    },
    /// The leader's process is gone: its connection broke, and a new connection was refused.
    LeaderLost {
        /// The leader.
        leader: NodeId,
        /// The leader's term.
        term: Term,
    },
    /// The leader begins to transfer its leadership.
    Transferring {
        /// The target.
        to: NodeId,
    },
    /// The leader gave up a transfer.
    TransferFailed {
        /// The target.
        to: NodeId,
        /// The reason.
        reason: TransferRefusal,
    },
    /// This leader's disk has not finished a write for an election timeout, so it transfers leadership.
    DiskStalled,
    /// A peer says that this node is no longer a member. The node starts no election for a while,
    /// unless a leader sends it a message.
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
        /// The sender, as named in the message.
        from: NodeId,
        /// The reason.
        reason: DropReason,
    },
    /// A peer says that this node has lost its disk. The node must not act as the member that it
    /// was.
    Stranger {
        /// The peer.
        by: NodeId,
        /// The incarnation of this node that the peer knows.
        known: Incarnation,
    },
    /// The leader sends a snapshot to a peer that needs entries which the log no longer has.
    SnapshotStarted {
        /// The peer.
        to: NodeId,
        /// The last entry of the snapshot.
        last: LogId,
    },
    /// A snapshot from the leader replaced this node's state.
    SnapshotInstalled {
        /// The last entry of the snapshot.
        last: LogId,
    },
}

/// The reason why a node dropped a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum DropReason {
    /// The message names another cluster.
    WrongCluster,
    /// The message is meant for another node.
    WrongRecipient,
    /// The message claims to come from this node itself.
    FromSelf,
    /// The sender is not a member, and the message is valid only from a member.
    NotAMember,
    /// The sender has another incarnation than the recorded incarnation.
    WrongIncarnation,
    /// The parts of the message do not fit together, or no elections could have led to its term.
    Malformed,
    /// The message contradicts committed entries, or a second leader sends messages in the same
    /// term.
    Contradiction,
    /// The leader and this node have recorded different disks for this member. One of the two disks
    /// has forgotten the member's promises.
    OtherDisk {
        /// The member.
        of: NodeId,
    },
    /// According to the leader, this node had entries that it no longer has. So its disk is an
    /// older copy of itself, or a new disk.
    Forgotten,
}

/// The reason why a node starts an election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ElectionCause {
    /// The node has not heard a leader for an election timeout.
    Timeout,
    /// The leader's process is known to be gone.
    LeaderLost,
    /// The leader transfers its leadership to this node.
    Transfer,
    /// The node was told that it is removed, and asks whether this is still true.
    Doubt,
}

/// The name of a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoleName {
    /// The node follows a leader, or waits for a leader.
    Follower,
    /// The node asks the others whether it could win an election.
    PreCandidate,
    /// The node asks for votes.
    Candidate,
    /// The node leads.
    Leader,
}
