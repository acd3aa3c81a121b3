//! The inputs of a node.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::membership::Membership;
use crate::message::Message;
use crate::types::{Index, LogId, NodeId, SnapshotMeta, Token};

/// An input to a node. Only inputs change a node's state, so replaying them reproduces a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Input {
    /// Time has passed. Every step advances the clock; this input does nothing else.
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
        /// The target. Without a target, the leader chooses the voter with the longest log.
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
#[derive(Clone, Debug, PartialEq, Eq)]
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
}
