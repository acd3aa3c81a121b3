//! System-independent node status.

use chaos_files::states::Role;
use raft_api::pb::{self, StatusResponse};
use raft_sdk::internal::health;

/// A node's self-reported status. Fields that its system does not report are 0.
#[derive(Clone, Debug)]
pub(crate) struct NodeReport {
    pub(crate) role: Role,
    pub(crate) term: u64,
    pub(crate) leader_id: u64,
    pub(crate) commit_index: u64,
    pub(crate) applied_index: u64,
    pub(crate) last_index: u64,
    /// The hash of the state at `applied_index`.
    pub(crate) state_hash: u64,
    /// The full response, if the node is a `raft-server`.
    pub(crate) details: Option<StatusResponse>,
}

impl NodeReport {
    /// A report that contains only a role.
    pub(crate) fn with_role(role: Role) -> Self {
        Self {
            role,
            term: 0,
            leader_id: 0,
            commit_index: 0,
            applied_index: 0,
            last_index: 0,
            state_hash: 0,
            details: None,
        }
    }

    /// Whether the node has applied this index, and trusts its own state.
    pub(crate) fn has_caught_up_to(&self, index: u64) -> bool {
        index <= self.applied_index && !self.is_excluded()
    }

    /// The random ID of the node's data directory, if the node reports it.
    pub(crate) fn incarnation(&self) -> Option<u64> {
        self.details.as_ref().map(|details| details.incarnation)
    }

    /// The last index that is durable on the node. 0 if the node does not report it.
    pub(crate) fn durable_index(&self) -> u64 {
        self.details.as_ref().map_or(0, |details| details.durable_index)
    }

    /// Whether the node reports that it was removed from the cluster.
    pub(crate) fn is_removed(&self) -> bool {
        self.details.as_ref().is_some_and(|details| details.removed)
    }

    /// Whether the node reports that it is in doubt or in dispute.
    pub(crate) fn is_excluded(&self) -> bool {
        self.details.as_ref().and_then(health::exclusion).is_some()
    }
}

impl From<StatusResponse> for NodeReport {
    fn from(status: StatusResponse) -> Self {
        Self {
            role: recorded_role(&status),
            term: status.term,
            leader_id: status.leader_id,
            commit_index: status.commit_index,
            applied_index: status.applied_index,
            last_index: status.last_index,
            state_hash: status.state_hash,
            details: Some(status),
        }
    }
}

/// The role in a status, as recorded in a run's files.
pub(crate) fn recorded_role(status: &StatusResponse) -> Role {
    match pb::Role::try_from(status.role) {
        Ok(pb::Role::Follower) => Role::Follower,
        Ok(pb::Role::PreCandidate) => Role::PreCandidate,
        Ok(pb::Role::Candidate) => Role::Candidate,
        Ok(pb::Role::Leader) => Role::Leader,
        Ok(pb::Role::Learner) => Role::Learner,
        Err(_unknown) => Role::Unknown,
    }
}
