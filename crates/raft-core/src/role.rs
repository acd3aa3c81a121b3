//! The Raft roles and their volatile state.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;

use crate::change::Change;
use crate::doubt::Ballot;
use crate::effects::RoleName;
use crate::membership::MemberId;
use crate::message::ReadId;
use crate::peers::Peers;
use crate::transfer::Transfer;
use crate::types::{Incarnation, Index, Instant, NodeId, SnapshotMeta, Token};

/// The role of a node in its term.
#[derive(Clone, Debug)]
pub(crate) enum Role {
    /// The node is following a leader, or waiting for one.
    Follower(Follower),
    /// The node is checking whether it could win an election (PreVote).
    PreCandidate(Campaign),
    /// The node is requesting votes. The second field is the sequence number of the disk write that
    /// contains its own vote.
    Candidate(Campaign, u64),
    /// The node is the leader.
    Leader(Leader),
}

#[derive(Clone, Debug)]
pub(crate) struct Follower {
    /// The leader of this term, once it has sent a message.
    pub(crate) leader: Option<NodeId>,
    /// When the leader was last heard from. Meaningful only if there is a leader.
    pub(crate) heard: Instant,
    /// The election deadline.
    pub(crate) deadline: Instant,
    /// The last index up to which the log matches the leader's log, durable or not.
    pub(crate) received: Index,
    /// The last index that the leader has delegated to this node.
    pub(crate) delegated: Index,
    /// The snapshot that the leader is sending.
    pub(crate) incoming: Option<Incoming>,
    /// Reads for which ReadIndex has not been sent yet.
    pub(crate) reads: Vec<Token>,
    /// Reads waiting for a ReadIndex response.
    pub(crate) asked: VecDeque<Asked>,
}

/// A snapshot being received from the leader.
#[derive(Clone, Debug)]
pub(crate) struct Incoming {
    pub(crate) meta: SnapshotMeta,
    /// The member incarnations that the leader has recorded.
    pub(crate) met: BTreeMap<MemberId, Incarnation>,
}

/// An outstanding ReadIndex request.
#[derive(Clone, Debug)]
pub(crate) struct Asked {
    pub(crate) number: u64,
    /// When the request was last sent.
    pub(crate) at: Instant,
    /// This node's commit index before the request. No read index can be lower.
    pub(crate) commit: Index,
    /// The reads that started before the request.
    pub(crate) tokens: Vec<Token>,
    /// The read index, if a delegation has provided it. It may never be committed.
    pub(crate) index: Option<Index>,
}

#[derive(Clone, Debug)]
pub(crate) struct Campaign {
    /// The responses, and the node's own vote. Keyed by node, so that none is counted twice.
    pub(crate) votes: BTreeMap<NodeId, Ballot>,
    /// When the campaign times out and is retried.
    pub(crate) deadline: Instant,
}

#[derive(Clone, Debug)]
pub(crate) struct Leader {
    /// All other members of the active configuration.
    pub(crate) peers: Peers,
    /// The requests waiting for their entries to be applied, in index order.
    pub(crate) tokens: VecDeque<(Index, Token)>,
    /// The index of the term's no-op entry. The leader serves reads only after it is committed.
    pub(crate) term_start_index: Index,
    /// The latest heartbeat round.
    pub(crate) round: u64,
    /// The CheckQuorum deadline. The leader need not check its quorum before then, unless the
    /// membership changes.
    pub(crate) quorum_until: Instant,
    /// The time at which the next heartbeat round is due.
    pub(crate) heartbeat_due: Instant,
    /// When the leader next considers a transfer, even if reads keep postponing `heartbeat_due`.
    pub(crate) review_due: Instant,
    /// The last index that was delegated to any follower, which may have committed it.
    pub(crate) delegated: Index,
    /// The pending reads, in arrival order.
    pub(crate) reads: VecDeque<PendingRead>,
    /// The requested membership change.
    pub(crate) change: Option<Change>,
    /// The removed nodes to notify once their removal is committed.
    pub(crate) removed_peers: BTreeSet<NodeId>,
    /// The leadership transfer in progress.
    pub(crate) transfer: Option<Transfer>,
    /// Whether the other nodes had committed ahead of this node's disk at the last review.
    pub(crate) was_disk_behind_commit: bool,
}

/// A read that is waiting on the leader.
#[derive(Clone, Debug)]
pub(crate) struct PendingRead {
    pub(crate) reader: Reader,
    /// The first round that can confirm the read.
    pub(crate) round: u64,
    /// The commit index that covers every write acknowledged before the read.
    pub(crate) commit_min: Index,
}

/// The origin of a pending read.
#[derive(Clone, Debug)]
pub(crate) enum Reader {
    /// A client of this node.
    Here(Token),
    /// A follower, on behalf of its clients.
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
            delegated: Index(0),
            incoming: None,
            reads: Vec::new(),
            asked: VecDeque::new(),
        }
    }
}

impl Leader {
    /// A commit index that covers all entries committed so far without this leader's knowledge: by
    /// earlier leaders (§8), or by followers through a delegation.
    pub(crate) fn read_commit_min(&self) -> Index {
        self.term_start_index.max(self.delegated)
    }
}

impl Role {
    /// Sets the election deadline.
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
