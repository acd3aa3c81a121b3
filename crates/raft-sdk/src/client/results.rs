//! The results of operations, and the settings of reads.

use std::time::Duration;

use bytes::Bytes;
use raft_api::pb;

use crate::Fault;

/// Describes the node, term and index at which an operation was done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Receipt {
    /// The term of the node that answered.
    pub term: u64,
    /// For a write, the log index at which the cluster applied it. For a read, the last index that
    /// the node had applied before.
    pub index: u64,
    /// The node that answered.
    pub node: u64,
    /// The leader, according to that node. 0 if that node knows no leader.
    pub leader: u64,
    /// Whether an earlier attempt had already done the write, so that this is the answer of that
    /// attempt.
    pub duplicate: bool,
    /// Number of attempts, including the last one.
    pub attempts: u32,
    /// Index of the entry that made the current configuration, according to that node.
    pub members_as_of: u64,
}

/// A write that has been applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Applied {
    /// The state machine's result.
    pub result: Bytes,
    /// The node, term and index.
    pub receipt: Receipt,
}

/// The result of a read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Found<T> {
    /// The value that was read.
    pub value: T,
    /// The node, term and index.
    pub receipt: Receipt,
}

/// The required consistency of a read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Consistency {
    /// The read sees every write that was acknowledged before the read began.
    #[default]
    Linearizable,
    /// The state of any node, which may be out of date.
    Stale,
}

/// The nodes that may answer a read. Every node can give linearizable answers: it asks the leader
/// up to which index it must have applied the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReadFrom {
    /// The leader.
    #[default]
    Leader,
    /// Any node except the leader, if another node answers.
    Followers,
    /// Any node.
    Any,
}

/// The leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaderInfo {
    /// The leader's id.
    pub node: u64,
    /// The leader's client address.
    pub addr: String,
    /// The leader's term.
    pub term: u64,
}

/// The status of a node.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeStatus {
    /// The node's client address.
    pub addr: String,
    /// The node's report, or the reason why there is none.
    pub status: Result<pb::StatusResponse, Fault>,
    /// How long the node took to answer.
    pub round_trip: Duration,
}
