//! The roles of a node, each with its own data.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;

use crate::change::Change;
use crate::effects::RoleName;
use crate::membership::MemberId;
use crate::message::ReadId;
use crate::peers::Peers;
use crate::transfer::Transfer;
use crate::types::{Incarnation, Index, Instant, NodeId, SnapshotMeta, Token};

/// The role of a node in its term.
#[derive(Clone, Debug)]
pub(crate) enum Role {
    /// The node follows a leader, or waits for a leader.
    Follower(Follower),
    /// The node asks the others whether it could win an election.
    PreCandidate(Campaign),
    /// The node asks for votes. The number is the persist that makes its own vote durable.
    Candidate(Campaign, u64),
    /// The node leads.
    Leader(Leader),
}

#[derive(Clone, Debug)]
pub(crate) struct Follower {
    /// The leader of this term, once it has sent a message.
    pub(crate) leader: Option<NodeId>,
    /// The time of the leader's last message. It has a meaning only if there is a leader.
    pub(crate) heard: Instant,
    /// The time at which the node campaigns.
    pub(crate) deadline: Instant,
    /// The last index up to which the log matches the leader's log, durable or not.
    pub(crate) received: Index,
    /// The snapshot that the leader is sending.
    pub(crate) incoming: Option<Incoming>,
    /// Reads for which the node must still ask the leader.
    pub(crate) reads: Vec<Token>,
    /// Reads for which the node has asked the leader.
    pub(crate) asked: VecDeque<Asked>,
}

/// A snapshot that the leader sends.
#[derive(Clone, Debug)]
pub(crate) struct Incoming {
    pub(crate) meta: SnapshotMeta,
    /// The incarnations of the members that the leader has recorded.
    pub(crate) met: BTreeMap<MemberId, Incarnation>,
}

/// A read index request without an answer.
#[derive(Clone, Debug)]
pub(crate) struct Asked {
    pub(crate) number: u64,
    /// The time at which the follower last asked for these reads.
    pub(crate) at: Instant,
    /// The reads that began before the request.
    pub(crate) tokens: Vec<Token>,
}

#[derive(Clone, Debug)]
pub(crate) struct Campaign {
    /// The answers, and the node's own vote. The map has an entry for each node, so that no node
    /// counts twice.
    pub(crate) votes: BTreeMap<NodeId, bool>,
    /// The time at which the node gives up and tries again.
    pub(crate) deadline: Instant,
}

#[derive(Clone, Debug)]
pub(crate) struct Leader {
    /// All other members of the active configuration.
    pub(crate) peers: Peers,
    /// The requests that wait for proposed entries, by ascending index. Applied entries are not in
    /// the list.
    pub(crate) tokens: VecDeque<(Index, Token)>,
    /// The empty entry that began the term. The leader serves reads only after it is committed.
    pub(crate) term_start_index: Index,
    /// The latest heartbeat round.
    pub(crate) round: u64,
    /// The time until which the leader need not check its quorum again, as long as the members stay
    /// the same.
    pub(crate) quorum_until: Instant,
    /// The time at which the next heartbeat round is due.
    pub(crate) heartbeat_due: Instant,
    /// The waiting reads, each with the first round that can confirm it, ascending.
    pub(crate) reads: VecDeque<(u64, Reader)>,
    /// The requested membership change.
    pub(crate) change: Option<Change>,
    /// The removed nodes that the leader will tell so, once their removal is committed.
    pub(crate) removed_peers: BTreeSet<NodeId>,
    /// The leadership transfer that is under way.
    pub(crate) transfer: Option<Transfer>,
}

/// The origin of a waiting read.
#[derive(Clone, Debug)]
pub(crate) enum Reader {
    /// A client of this node.
    Here(Token),
    /// A follower, for its own clients.
    Peer(NodeId, ReadId),
}

impl Follower {
    /// Follows `leader`, or waits for a leader, until `deadline`.
    pub(crate) fn new(leader: Option<NodeId>, heard: Instant, deadline: Instant) -> Self {
        Self {
            leader,
            heard,
            deadline,
            received: Index(0),
            incoming: None,
            reads: Vec::new(),
            asked: VecDeque::new(),
        }
    }
}

impl Role {
    /// Changes the time of the next campaign.
    pub(crate) fn set_deadline(&mut self, deadline: Instant) {
        match self {
            Role::Follower(follower) => follower.deadline = deadline,
            Role::PreCandidate(campaign) | Role::Candidate(campaign, _) => {
                campaign.deadline = deadline;
            }
            Role::Leader(_) => (),
        }
    }

    pub(crate) fn name(&self) -> RoleName {
        match self {
            Role::Follower(_) => RoleName::Follower,
            Role::PreCandidate(_) => RoleName::PreCandidate,
            Role::Candidate(..) => RoleName::Candidate,
            Role::Leader(_) => RoleName::Leader,
        }
    }
}
