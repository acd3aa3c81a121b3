//! The problems that health checks find, and their descriptions.

use std::fmt;
use std::time::Duration;

use super::names;

/// A problem in a cluster whose nodes are responding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Problem {
    /// All nodes respond, but there is no leader.
    NoLeader,
    /// The leader has not committed any entries.
    NothingCommitted {
        /// The leader.
        leader: u64,
    },
    /// Some nodes started with new data directories, while others still have the earlier log.
    NewDirectories {
        /// The nodes with new data directories.
        new: Vec<u64>,
        /// The nodes with the earlier log.
        old: Vec<u64>,
        /// The last index of the earlier log.
        last_index: u64,
    },
    /// A node's log is missing entries that it had acknowledged.
    LostEntries {
        /// The node.
        node: u64,
        /// The last index of its log.
        last_index: u64,
        /// The index up to which the node had acknowledged the log.
        acknowledged: u64,
    },
    /// A node may have lost state, and does not count towards a quorum.
    InDoubt {
        /// The node.
        node: u64,
    },
    /// A node's state differs from another member's, and no quorum has decided which is right.
    Disputed {
        /// The node.
        node: u64,
    },
    /// A voter has lost its data directory, and is catching up as a learner.
    Readmitting {
        /// The node.
        node: u64,
    },
    /// The leader has not heard from a node for longer than [`SILENCE_MAX`](super::SILENCE_MAX).
    Unheard {
        /// The node.
        node: u64,
        /// The leader.
        leader: u64,
        /// The time since the leader last heard from the node.
        silence: Duration,
        /// The reason, as far as the reports show it.
        cause: Cause,
    },
    /// A node lacks committed entries, and makes no progress.
    Stuck {
        /// The node.
        node: u64,
        /// The last index that the node has applied.
        applied: u64,
        /// The last index that the leader has committed.
        committed: u64,
        /// The reason, as far as the reports show it.
        cause: Cause,
    },
    /// A node's disk is slow, and persisted no entries between two reports.
    DiskStalled {
        /// The node.
        node: u64,
    },
    /// A node has not applied a certain index yet.
    Behind {
        /// The node.
        node: u64,
        /// The last index that the node has applied.
        applied: u64,
        /// The index that the node should have applied.
        goal: u64,
        /// The reason, as far as the reports show it.
        cause: Cause,
    },
}

/// Why a node is not receiving entries from the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The reports do not show the reason.
    Unknown,
    /// The node has an empty log, so its data directory may have been replaced.
    DirectoryReplaced,
    /// The node has a log, but the other nodes reject it. They may have lost their logs.
    DirectoryRefused,
    /// The leader may be unable to connect to the node.
    NoConnection,
    /// The node is receiving a snapshot, and will resume afterwards.
    ReceivesSnapshot,
}

impl Problem {
    /// The node that has the problem. `None` if the problem concerns the whole cluster.
    pub fn node(&self) -> Option<u64> {
        match self {
            Self::NoLeader => None,
            Self::NewDirectories { old, .. } => old.first().copied(),
            Self::NothingCommitted { leader: node }
            | Self::LostEntries { node, .. }
            | Self::InDoubt { node }
            | Self::Disputed { node }
            | Self::Readmitting { node }
            | Self::Unheard { node, .. }
            | Self::Stuck { node, .. }
            | Self::DiskStalled { node }
            | Self::Behind { node, .. } => Some(*node),
        }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoLeader => f.write_str("all nodes respond, but there is no leader"),
            Self::NothingCommitted { leader } => {
                write!(f, "n{leader} is the leader, but has not committed any entries")
            }
            Self::NewDirectories { new, old, last_index } => {
                let have_new = match new.len() {
                    1 => "has a new data directory",
                    _ => "have new data directories",
                };
                let have = if old.len() == 1 { "has" } else { "have" };
                let new = names(new);
                let old = names(old);
                write!(
                    f,
                    "{new} {have_new}, and only {old} {have} the earlier log, up to \
                     index {last_index}. Restore the earlier directories of {new}. If they are \
                     lost, create a new cluster from the data of {old} with `raft-server \
                     recover`. Until then, keep {old} and its data directory"
                )
            }
            Self::LostEntries { node, last_index, acknowledged } => write!(
                f,
                "n{node} has lost entries: its log ends at index {last_index}, but n{node} had \
                 acknowledged index {acknowledged}. Its data directory may be an older copy"
            ),
            Self::InDoubt { node } => write!(
                f,
                "n{node} is in doubt: it may have lost state, and does not count towards a quorum \
                 until a leader has caught it up"
            ),
            Self::Disputed { node } => write!(
                f,
                "the state of n{node} is disputed: it differs from another member's. Keep all \
                 nodes running, so that a quorum can decide which is right"
            ),
            Self::Readmitting { node } => write!(
                f,
                "n{node} is being readmitted: it lost its data, and votes again once it has caught up, \
                 if its disk can hold the data"
            ),
            Self::Unheard { node, silence, cause, .. } => {
                let seconds = silence.as_secs();
                write!(
                    f,
                    "n{node} responds, but the leader has not heard from it for {seconds} s{cause}"
                )
            }
            Self::Stuck { node, applied, committed, cause: cause @ Cause::ReceivesSnapshot } => {
                write!(f, "n{node} is at index {applied} of {committed}{cause}")
            }
            Self::Stuck { node, applied, committed, cause } => write!(
                f,
                "n{node} responds, but is stalled at index {applied} of {committed}{cause}"
            ),
            Self::DiskStalled { node } => {
                write!(f, "n{node} is waiting for its disk, and will resume when the disk responds")
            }
            Self::Behind { node, applied, goal, cause } => {
                write!(f, "n{node} responds, but is at index {applied} of {goal}{cause}")
            }
        }
    }
}

/// A suffix for the problem's description. Empty if the cause adds nothing to it.
impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Unknown | Self::NoConnection => "",
            Self::DirectoryReplaced => ": its data directory may have been replaced",
            Self::DirectoryRefused => {
                ": the other nodes reject it, but its log has entries, so do not delete its data directory"
            }
            Self::ReceivesSnapshot => " while it is receiving a snapshot from the leader",
        })
    }
}
