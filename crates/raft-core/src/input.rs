//! The inputs of a node.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::extension::Extension;
use crate::membership::Membership;
use crate::message::Message;
use crate::types::{Entry, Index, LogId, NodeId, SnapshotMeta, Term, Token};

/// An input to a node. Only inputs change a node's state, so replaying them reproduces a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Input {
    /// Time has passed. This input only advances the clock.
    Tick,
    /// A message arrived from a peer.
    Message(Message),
    /// Clients propose these commands.
    Propose(Vec<Proposal>),
    /// A client requests a linearizable read (ReadIndex). The node returns the index that must be
    /// applied first. Any member accepts reads; a follower queries the leader.
    Read(Token),
    /// An operator requests a membership change.
    ChangeMembership(MembershipChange),
    /// Requests a leadership transfer.
    Transfer {
        /// Identifies the request in its outcome.
        token: Token,
        /// The target. Without a target, the leader chooses by priority, distance and log length.
        to: Option<NodeId>,
    },
    /// The state machine has applied all entries up to this index.
    Applied {
        /// The last entry applied.
        index: Index,
    },
    /// The peer's process has exited: its connection broke, and a new connection was refused
    /// immediately. This is only a hint. A connection timeout does not qualify.
    PeerDown {
        /// The peer.
        peer: NodeId,
    },
    /// All persists up to and including this sequence number are durable.
    Persisted {
        /// The sequence number of the [`crate::Persist`].
        seq: u64,
    },
    /// The disk failed, and all data that was not reported as durable may be lost. The node sends
    /// nothing more.
    PersistFailed,
    /// A snapshot of this node's state machine is being written, and its chunks can be requested.
    /// This optional input lets a leader start the transfers that would wait for
    /// [`Input::SnapshotBuilt`]. If the snapshot is not completed, [`Input::SnapshotFailed`] must
    /// follow.
    SnapshotPlanned(SnapshotMeta),
    /// A snapshot of this node's state machine is durable.
    SnapshotBuilt(SnapshotMeta),
    /// The requested chunk of the local snapshot.
    SnapshotRead {
        /// The peer it is for.
        to: NodeId,
        /// The snapshot that the chunk belongs to.
        meta: SnapshotMeta,
        /// The chunk's byte offset.
        offset: u64,
        /// The chunk.
        data: Bytes,
        /// Its CRC32C.
        checksum: u32,
    },
    /// A chunk from the leader was written to the staging file, or the file was reset.
    SnapshotStaged {
        /// The snapshot that the chunk belongs to.
        meta: SnapshotMeta,
        /// The offset of the first missing byte.
        next_offset: u64,
        /// Whether the snapshot is complete, verified and durable.
        complete: bool,
    },
    /// The snapshot could not be read or staged. The transfer restarts.
    SnapshotFailed {
        /// The last entry of the snapshot.
        last: LogId,
    },
    /// An extension arrived from a peer.
    Extension(Extension),
    /// Limits the size of the entries retained behind a snapshot for lagging peers.
    LimitKeptBytes(u64),
    /// Another node has reported that the log is committed up to `index`. This has no effect unless
    /// the log ends with an entry of that node's term or a later term.
    LearnCommit {
        /// The committed index.
        index: Index,
        /// The term of the reporting node.
        term: Term,
    },
    /// Frees the applied entries up to this index. A leader tells its peers to do the same. From
    /// then on, the application must build a snapshot whenever
    /// [`crate::Node::peer_needs_new_snapshot`].
    Evict(Index),
    /// Puts evicted entries back into memory, as one batch. Ignores those that do not match the
    /// log.
    RestoreEvicted(Vec<Entry>),
    /// Makes a leader delegate the commit of its durable entries to this peer, if that is safe.
    Delegate(NodeId),
    /// Lets the first election proceed without these voters, if the others are a quorum. This is
    /// safe only if they have no data. Replaces the previous set.
    Excuse(BTreeSet<NodeId>),
    /// Makes a unanimous election wait for these nodes as well, although they may not be voters in
    /// this node's log. Give it before the first tick. Replaces the previous set.
    Consult(BTreeSet<NodeId>),
    /// Makes a leader refuse to promote these learners, unless the change is forced. Replaces the
    /// previous set.
    Disqualify(BTreeSet<NodeId>),
}

impl Input {
    /// Whether a step with this input advances the node's clock and handles its timeouts. The other
    /// inputs are optional, and never change the node's term, role or leader.
    pub fn advances_clock(&self) -> bool {
        !matches!(
            self,
            Self::Extension(_)
                | Self::LimitKeptBytes(_)
                | Self::LearnCommit { .. }
                | Self::Evict(_)
                | Self::RestoreEvicted(_)
                | Self::Delegate(_)
                | Self::Excuse(_)
                | Self::Consult(_)
                | Self::Disqualify(_)
        )
    }
}

/// A command proposed by a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proposal {
    /// Identifies the request in its outcome.
    pub token: Token,
    /// The command. Opaque to the core.
    pub data: Bytes,
}

/// A membership change request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MembershipChange {
    /// Identifies the request in its outcome.
    pub token: Token,
    /// The requested membership: voters, learners and contacts. Existing members keep their
    /// membership entries. An empty contact leaves the current one unchanged.
    pub target: Membership,
    /// The membership that the requester saw. The leader rejects the change if the members or their
    /// roles have changed since.
    pub from: Option<Membership>,
    /// Skips the check that the new quorum is reachable, and does not wait for new voters to catch
    /// up. Each new voter must still have responded once, because otherwise any disk with its ID
    /// could vote.
    pub force: bool,
    /// A learner of `target` whose disk has been replaced. The last step gives it a new membership
    /// entry, so that its new incarnation is accepted.
    pub replaced: Option<NodeId>,
}
