//! `states.jsonl`, which has the state of each node about ten times a second.

use serde::{Deserialize, Serialize};

use crate::named::named_enum;

named_enum! {
    /// The state of a node's process.
    pub enum NodeState {
        Down = "down",
        Up = "up",
        Paused = "paused",
        /// The process runs, but does not answer.
        Silent = "silent",
    }
}

named_enum! {
    /// The role of a node.
    pub enum Role {
        /// The node did not answer. Only states have this role.
        Unknown = "",
        Leader = "leader",
        Follower = "follower",
        PreCandidate = "pre-candidate",
        Candidate = "candidate",
        Learner = "learner",
        /// The node claims to lead, but there is a later term. Only events have this role.
        FormerLeader = "former leader",
        /// The node did not answer. Only events have this role.
        Silent = "silent node",
    }
}

/// The state of a node at a moment. The role and the numbers are empty unless the node is up.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct StateLine {
    /// The time on the monotonic clock.
    pub mono_us: u64,
    /// The id of the node.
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
    /// The number of bytes of snapshots that its process has received.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub snapshot_bytes: u64,
    /// Whether faults of links keep it from a majority, whatever the state of its process.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_cut_off: bool,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_zero(number: &u64) -> bool {
    *number == 0
}

impl StateLine {
    /// The line in the file, without its end.
    pub fn json(&self) -> String {
        serde_json::to_string(self).expect("plain data becomes JSON")
    }

    /// Whether a node that answered lacks its role, or a leader its term.
    pub fn is_incomplete(&self) -> bool {
        let lacks_role = self.state == NodeState::Up && self.role == Role::Unknown;
        let lacks_term = self.role == Role::Leader && self.term == 0;
        lacks_role || lacks_term
    }
}
