//! Operation results and read settings.

use std::time::Duration;

use bytes::Bytes;
use raft_api::pb;

use crate::Fault;

/// The node, term and index at which an operation was served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Receipt {
    /// The term of the responding node.
    pub term: u64,
    /// For a write, the log index at which it was applied. For a read, the node's applied index at
    /// the time.
    pub index: u64,
    /// The node that responded.
    pub node: u64,
    /// The leader according to that node, or 0 if unknown.
    pub leader: u64,
    /// Whether the write was deduplicated, so that this is the cached response to an earlier
    /// attempt.
    pub duplicate: bool,
    /// Number of attempts, including the last one.
    pub attempts: u32,
    /// The index of the current configuration entry, according to that node.
    pub members_as_of: u64,
}

/// A write that has been applied.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Applied {
    /// The state machine's result.
    pub result: Bytes,
    /// The node, term and index.
    pub receipt: Receipt,
}

/// The result of a read.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Found<T> {
    /// The value that was read.
    pub value: T,
    /// The node, term and index.
    pub receipt: Receipt,
}

/// The required consistency of a read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Consistency {
    /// The read sees every write that was acknowledged before the read began.
    #[default]
    Linearizable,
    /// The read is served from any node's local state, which may be stale.
    Stale,
}

/// The nodes that may serve a read. Any node can serve linearizable reads, using ReadIndex to learn
/// from the leader how far it must have applied the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum ReadFrom {
    /// The leader.
    #[default]
    Leader,
    /// Any node except the leader, if another node responds.
    Followers,
    /// Any node.
    Any,
}

/// The leader.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LeaderInfo {
    /// The leader's ID.
    pub node: u64,
    /// The leader's client address.
    pub addr: String,
    /// The leader's term.
    pub term: u64,
}

impl LeaderInfo {
    /// The leader with this ID, client address and term.
    pub fn new(node: u64, addr: String, term: u64) -> Self {
        Self { node, addr, term }
    }
}

/// The status of a node.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeStatus {
    /// The node's client address.
    pub addr: String,
    /// The node's report, or the reason why there is none.
    pub status: Result<pb::StatusResponse, Fault>,
    /// How long the node took to respond.
    pub round_trip: Duration,
}

impl Consistency {
    /// The name in lower case.
    pub fn name(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::Stale => "stale",
        }
    }
}

impl ReadFrom {
    /// The name in lower case.
    pub fn name(self) -> &'static str {
        match self {
            Self::Leader => "leader",
            Self::Followers => "followers",
            Self::Any => "any",
        }
    }
}
