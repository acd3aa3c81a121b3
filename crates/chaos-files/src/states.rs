//! `states.jsonl`, the state of each node, sampled about ten times a second.

use serde::{Deserialize, Serialize};

use crate::named::named_enum;

named_enum! {
    /// The state of a node's process.
    pub enum NodeState {
        Down = "down",
        Up = "up",
        Paused = "paused",
        /// The process is running, but unresponsive.
        Silent = "silent",
    }
}

named_enum! {
    /// The role of a node.
    pub enum Role {
        /// The node did not respond. Used only in `states.jsonl`.
        Unknown = "",
        Leader = "leader",
        Follower = "follower",
        PreCandidate = "pre-candidate",
        Candidate = "candidate",
        Learner = "learner",
        /// The node claims to be leader, but its term is stale. Used only in events.
        FormerLeader = "former leader",
        /// The node did not respond. Used only in events.
        Silent = "silent node",
    }
}

/// A sample of a node's state. The role, term and indexes are only set if the node is up.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct StateLine {
    /// The time on the monotonic clock.
    pub mono_us: u64,
    /// The node ID.
    pub node: u64,
    /// The state of its process.
    pub state: NodeState,
    /// Its role.
    #[serde(default)]
    pub role: Role,
    /// Its term.
    #[serde(default)]
    pub term: u64,
    /// Its commit index.
    #[serde(default)]
    pub commit: u64,
    /// Its applied index.
    #[serde(default)]
    pub applied: u64,
    /// The index of its last entry, if the system reports it.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub last: u64,
    /// Snapshot bytes received by its process.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub snapshot_bytes: u64,
    /// Whether link faults cut it off from a quorum, regardless of its process state.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_cut_off: bool,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_zero(number: &u64) -> bool {
    *number == 0
}

impl StateLine {
    /// The serialized line, without the trailing newline.
    pub fn json(&self) -> String {
        serde_json::to_string(self).expect("plain data serializes to JSON")
    }

    /// Whether a responsive node is missing its role, or a leader its term.
    pub fn is_incomplete(&self) -> bool {
        let is_role_missing = self.state == NodeState::Up && self.role == Role::Unknown;
        let is_term_missing = self.role == Role::Leader && self.term == 0;
        is_role_missing || is_term_missing
    }
}
