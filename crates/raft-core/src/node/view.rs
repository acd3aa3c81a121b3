//! Read-only accessors for a node's state.

use alloc::vec::Vec;

use bytes::Bytes;

use super::Node;
use crate::config::Config;
use crate::effects::RoleName;
use crate::membership::{MemberId, Membership};
use crate::role::Role;
use crate::types::{ClusterId, Entry, Incarnation, Index, LogId, NodeId, SnapshotMeta, Term};

impl Node {
    /// The node's ID.
    pub fn id(&self) -> NodeId {
        self.config.id
    }

    /// The node's settings.
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// The node's cluster.
    pub fn cluster(&self) -> ClusterId {
        self.config.cluster
    }

    /// Whether this incarnation is a member of the active configuration, as far as the node knows.
    pub fn is_own_member(&self) -> bool {
        self.is_member_in(self.members.active())
    }

    /// Whether the node may have lost state. See [`crate::HardState::in_doubt`].
    pub fn is_in_doubt(&self) -> bool {
        self.hard_state.in_doubt
    }

    /// The recorded incarnation of another member of the active configuration.
    pub fn incarnation_of(&self, id: NodeId) -> Option<Incarnation> {
        self.verified_senders.incarnation(id)
    }

    /// The node's incarnation.
    pub fn incarnation(&self) -> Incarnation {
        self.config.incarnation
    }

    /// The node's role.
    pub fn role(&self) -> RoleName {
        self.role.name()
    }

    /// The node's term.
    pub fn term(&self) -> Term {
        self.hard_state.term
    }

    /// The candidate that the node voted for in the current term.
    pub fn vote(&self) -> Option<NodeId> {
        self.hard_state.vote
    }

    /// The leader of the current term, if known.
    pub fn leader(&self) -> Option<NodeId> {
        match &self.role {
            Role::Leader(_) => Some(self.config.id),
            Role::Follower(follower) => follower.leader,
            Role::PreCandidate(_) | Role::Candidate(..) => None,
        }
    }

    /// The active configuration.
    pub fn membership(&self) -> &Membership {
        self.members.active()
    }

    /// The entry that contains the active configuration, or zero for the bootstrap configuration.
    pub fn membership_as_of(&self) -> LogId {
        self.members.since()
    }

    /// The configuration as of `index`, for a snapshot that ends there.
    pub fn membership_at(&self, index: Index) -> &Membership {
        self.members.at(index)
    }

    /// The initial members that have never joined the cluster, as far as this node knows. A leader
    /// records each member that responds, and propagates this to all other nodes.
    pub fn unmet_founders(&self) -> Vec<NodeId> {
        let active = self.members.active();
        let is_uncontacted = |id: &NodeId| {
            let member = active.member_id(*id).filter(MemberId::is_initial);
            *id != self.config.id
                && member.is_some_and(|member| !self.hard_state.peers.contains_key(&member))
        };
        active.members().into_iter().filter(is_uncontacted).collect()
    }

    /// The first entry that is still in the log.
    pub fn first_index(&self) -> Index {
        self.log.base().index.next()
    }

    /// The last entry of the log.
    pub fn last(&self) -> LogId {
        self.log.last()
    }

    /// The ID of the entry at `index`, if the entry is in the log or is the last compacted entry.
    pub fn id_at(&self, index: Index) -> Option<LogId> {
        self.log.id_at(index)
    }

    /// The entry at `index`, if it is still in the log.
    pub fn entry(&self, index: Index) -> Option<&Entry> {
        self.log.get(index)
    }

    /// The index up to which the log is durable on this node.
    pub fn durable_index(&self) -> Index {
        self.disk.durable()
    }

    /// The last entry that this node knows to be committed.
    pub fn commit_index(&self) -> Index {
        self.commit
    }

    /// Whether the node knows that it was removed, from either a peer's notice or a committed
    /// configuration.
    pub fn is_removed(&self) -> bool {
        let active = self.members.active();
        let is_absent = !active.is_empty() && !active.contains(self.config.id);
        let has_committed_removal = is_absent && self.members.since().index <= self.commit;
        self.removed.is_some() || (has_committed_removal && !self.is_joining())
    }

    /// Whether the node was added to the cluster, but its log does not reach that entry yet. The
    /// active configuration then says nothing about this node.
    pub fn is_joining(&self) -> bool {
        if self.removed.is_some() || self.is_own_member() {
            return false;
        }
        let id = self.config.id;
        if self.is_bootstrap_member || self.hard_state.peers.keys().any(|member| member.node == id)
        {
            return self.members.since() < self.own_membership_entry();
        }
        // The first entries can arrive before the leader reports this node's membership entry. But
        // a leader replicates only to members.
        !self.members.active().contains(id) && self.leader().is_some_and(|leader| leader != id)
    }

    /// Whether the node is becoming a voter, and the final configuration is not committed yet.
    /// Until then, the cluster tolerates fewer failures than its size suggests. `is_future_voter`
    /// tells from a learner's contact whether it is meant to vote.
    pub fn awaits_promotion(&self, is_future_voter: impl Fn(&Bytes) -> bool) -> bool {
        let id = self.config.id;
        self.members.possibly_active(self.commit).any(|membership| {
            let is_entering = membership.is_joint()
                && membership.voters.contains(&id)
                && !membership.outgoing.contains(&id);
            let is_learner = membership.learners.contains(&id);
            is_entering || (is_learner && is_future_voter(&membership.contact(id)))
        })
    }

    /// The target of the current leadership transfer, if any.
    pub fn successor(&self) -> Option<NodeId> {
        let Role::Leader(leader) = &self.role else { return None };
        leader.transfer.as_ref().map(|transfer| transfer.to)
    }

    /// Whether a current or recent disk write has taken longer than an election timeout.
    pub fn is_disk_slow(&self) -> bool {
        self.disk.is_slow(self.now, self.config.election_timeout)
    }

    /// The newest snapshot.
    pub fn snapshot(&self) -> Option<&SnapshotMeta> {
        self.snapshot.as_ref()
    }

    /// The total size of the log entries after `index`.
    pub fn log_bytes_after(&self, index: Index) -> u64 {
        self.log.bytes_between(index, self.log.last().index)
    }

    /// Whether the nodes that meet the condition are a quorum of the active configuration.
    pub fn is_quorum(&self, condition: impl Fn(NodeId) -> bool) -> bool {
        crate::quorum::reached(self.members.active(), condition)
    }

    /// Whether this node and `peer` are a quorum. On a leader, the peer must not be in doubt.
    pub fn forms_quorum_with(&self, peer: NodeId) -> bool {
        let counts = match &self.role {
            Role::Leader(leader) => {
                leader.peers.get(peer).is_some_and(|peer| peer.counts(self.commit))
            }
            Role::Follower(_) | Role::PreCandidate(_) | Role::Candidate(..) => true,
        };
        self.is_quorum(|id| id == self.config.id || (id == peer && counts))
    }
}
