//! The status of a replica.

use raft_core::{
    Incarnation, Index, Instant, Membership, Node, NodeId, PendingHandover, RoleName, Term,
};

/// The status of a replica.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub struct Status {
    /// The node ID.
    pub id: NodeId,
    /// The incarnation of the node's data directory.
    pub incarnation: Incarnation,
    /// The node's role.
    pub role: RoleName,
    /// Whether the node is not a voter.
    pub is_learner: bool,
    /// The node's current term.
    pub term: Term,
    /// The leader, if known.
    pub leader: Option<NodeId>,
    /// Index of the first entry in the log.
    pub first: Index,
    /// Index of the last entry in the log.
    pub last: Index,
    /// Index of the last entry that is durable on this node.
    pub durable: Index,
    /// Index of the last entry that the node knows to be committed.
    pub commit: Index,
    /// Index of the last entry that the state machine has applied.
    pub applied: Index,
    /// Index of the last entry that the snapshot covers.
    pub snapshot: Index,
    /// Rolling hash of the state after the entry `applied`.
    pub state_hash: u64,
    /// The last index at which a quorum had the same state.
    pub checked: Index,
    /// Whether a voter has another state, and no quorum has decided which is right.
    pub is_disputed: bool,
    /// Whether the node may have lost state, and does not count towards a mere majority.
    pub is_in_doubt: bool,
    /// The leader's view of its peers. Empty on other nodes.
    pub peers: Vec<PeerStatus>,
    /// See [`Node::pending_handover`].
    pub pending_handover: Option<PendingHandover>,
    /// Number of open sessions.
    pub sessions: u64,
    /// Number of writes deduplicated since startup.
    pub duplicates: u64,
    /// Number of items in the state machine.
    pub items: u64,
    /// The active configuration.
    pub membership: Membership,
    /// Whether the node knows that it is no longer a member.
    pub removed: bool,
    /// Whether WAL writes are taking longer than an election timeout, or did so recently.
    pub disk_slow: bool,
}

/// The leader's view of a peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerStatus {
    /// The peer's ID.
    pub id: NodeId,
    /// Index of the last entry that is durable on the peer and known to match the leader's log.
    pub matched: Index,
    /// Index of the next entry to send.
    pub next: Index,
    /// Replication state: `probe`, `replicate` or `snapshot`.
    pub state: &'static str,
    /// Time since the peer's last response, in milliseconds.
    pub heard_ms: u64,
    /// Whether the peer may have lost state, and has not been cleared yet.
    pub is_in_doubt: bool,
}

impl Status {
    /// Fills in the consensus fields, and leaves the state machine fields at zero.
    pub(crate) fn from_node(node: &Node, now: Instant) -> Self {
        let membership = node.membership().clone();
        let heard_ms = |heard| u64::try_from(now.since(heard).as_millis()).unwrap_or(u64::MAX);
        let peers = node.peers().into_iter().map(|peer| PeerStatus {
            id: peer.id,
            matched: peer.matched,
            next: peer.next,
            state: peer.state,
            heard_ms: heard_ms(peer.heard),
            is_in_doubt: peer.is_in_doubt,
        });
        Self {
            id: node.id(),
            incarnation: node.incarnation(),
            role: node.role(),
            is_learner: !membership.is_voter(node.id()),
            term: node.term(),
            leader: node.leader(),
            first: node.first_index(),
            last: node.last().index,
            durable: node.durable_index(),
            commit: node.commit_index(),
            applied: Index(0),
            snapshot: node.snapshot().map_or(Index(0), |meta| meta.last.index),
            state_hash: 0,
            checked: Index(0),
            is_disputed: false,
            is_in_doubt: node.is_in_doubt(),
            peers: peers.collect(),
            pending_handover: node.pending_handover(),
            sessions: 0,
            duplicates: 0,
            items: 0,
            membership,
            removed: node.is_removed(),
            disk_slow: node.is_disk_slow(),
        }
    }
}
