//! Cluster health checks, based on the nodes' status reports.
//!
//! The functions take the reports of one cluster, at most one per node. They return [`Problem`]s,
//! whose [`Display`](fmt::Display) output is human-readable. [`StateHashes`] detects state
//! divergence.
//!
//! ```
//! use raft_api::pb::{Role, StatusResponse};
//! use raft_sdk::health;
//!
//! let leader = StatusResponse { node_id: 1, role: Role::Leader.into(), ..Default::default() };
//! let follower = StatusResponse { node_id: 2, leader_id: 1, ..Default::default() };
//! let reports = [&leader, &follower];
//! let problems = health::replication_problems(&reports, &reports);
//! assert_eq!(problems[0].to_string(), "n1 is the leader, but has not committed any entries");
//! ```

mod states;

use std::fmt;
use std::time::Duration;

use raft_api::pb::{Role, StatusResponse};

pub use states::{Divergence, StateHashes};

use crate::NodeIdentity;

/// If the leader has not heard from a follower for longer than this, the follower is cut off. A
/// healthy follower responds to the leader many times a second.
pub const SILENCE_MAX: Duration = Duration::from_secs(2);

/// A problem in a cluster whose nodes are responding.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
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
    /// The leader has not heard from a node for longer than [`SILENCE_MAX`].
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
    /// A node is not applying entries, although the leader is.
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
#[non_exhaustive]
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
                let new = names(new);
                let old = names(old);
                write!(
                    f,
                    "{new} have new data directories, and only {old} has the earlier log, up to \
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
            Self::Unheard { node, silence, cause, .. } => {
                let seconds = silence.as_secs();
                write!(
                    f,
                    "n{node} responds, but the leader has not heard from it for {seconds} s{cause}"
                )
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
                ": the other nodes reject it, but its log has entries, so keep its data directory"
            }
            Self::ReceivesSnapshot => " while it is receiving a snapshot from the leader",
        })
    }
}

/// Whether member `id` has participated in the cluster before: some node with data has recorded its
/// incarnation (the random ID of its data directory). During a new cluster's first election, some
/// members have not participated yet. Internal.
#[doc(hidden)]
pub fn took_part(id: u64, nodes: &[(&StatusResponse, &NodeIdentity)]) -> bool {
    nodes.iter().any(|(report, identity)| {
        0 < report.last_index
            && identity.members.contains_key(&id)
            && !identity.unmet_members.contains(&id)
    })
}

/// Formats node IDs as a list, such as `n1, n2`. Internal.
#[doc(hidden)]
pub fn names(ids: impl IntoIterator<Item = impl fmt::Display>) -> String {
    ids.into_iter().map(|id| format!("n{id}")).collect::<Vec<_>>().join(", ")
}

/// The leader. If several nodes claim leadership, the highest term wins. The others have been
/// deposed and do not know it yet.
pub fn leader<'a>(reports: &[&'a StatusResponse]) -> Option<&'a StatusResponse> {
    let leaders = reports.iter().filter(|report| report.role() == Role::Leader);
    leaders.max_by_key(|report| report.term).copied()
}

/// Explains why a cluster has no leader, as far as its nodes show it. `None` if it has a leader, or
/// if the nodes that do not respond may be the reason.
///
/// `nodes` holds each responding node's report and, if known, its identity. `all_respond` indicates
/// whether these are all of the cluster's nodes.
pub fn why_no_leader(
    nodes: &[(&StatusResponse, Option<&NodeIdentity>)],
    all_respond: bool,
) -> Option<Problem> {
    if nodes.iter().any(|(report, _)| report.role() == Role::Leader) {
        return None;
    }
    lost_quorum(nodes).or_else(|| all_respond.then_some(Problem::NoLeader))
}

/// Detects quorum loss caused by too many members losing their data directories. The others reject
/// the new directories, so there is no split brain.
fn lost_quorum(nodes: &[(&StatusResponse, Option<&NodeIdentity>)]) -> Option<Problem> {
    let known = nodes.iter().filter(|(report, _)| !report.removed);
    let known = known.filter_map(|(report, identity)| Some((*report, (*identity)?)));
    let (old, empty): (Vec<_>, Vec<_>) = known.partition(|(report, _)| 0 < report.last_index);
    let mut new: Vec<u64> = empty.iter().map(|(report, _)| report.node_id).collect();
    new.retain(|id| took_part(*id, &old));
    new.sort_unstable();
    let members = old.iter().map(|(_, identity)| identity.members.len()).max()?;
    let last_index = old.iter().map(|(report, _)| report.last_index).max()?;
    let mut old: Vec<u64> = old.iter().map(|(report, _)| report.node_id).collect();
    old.sort_unstable();
    let is_quorum_lost = members <= 2 * new.len();
    is_quorum_lost.then_some(Problem::NewDirectories { new, old, last_index })
}

/// Whether polling again could reveal more: a node is lagging or waiting for its disk, or the
/// leader has not applied anything yet.
pub fn is_uneven(reports: &[&StatusResponse]) -> bool {
    let is_lagging = leader(reports).is_some_and(|leader| {
        let applied = leader.applied_index;
        applied == 0 || reports.iter().any(|report| report.applied_index < applied)
    });
    is_lagging || reports.iter().any(|report| is_waiting_for_disk(report))
}

fn is_waiting_for_disk(report: &StatusResponse) -> bool {
    report.disk_slow && report.durable_index < report.last_index
}

/// Detects a node that was waiting for its disk in both reports, without progress.
fn stalled_disk(node: &StatusResponse, earlier: &[&StatusResponse]) -> Option<Problem> {
    let before = earlier.iter().find(|report| report.node_id == node.node_id)?;
    // Without a second poll, the caller passes the same report twice.
    let has_stalled = before.uptime_ms < node.uptime_ms
        && is_waiting_for_disk(before)
        && before.durable_index == node.durable_index;
    has_stalled.then_some(Problem::DiskStalled { node: node.node_id })
}

/// Finds nodes that respond, but are not receiving entries or cannot persist them.
///
/// `earlier` holds slightly older reports from the same nodes, which distinguish a busy node from a
/// stuck one. Without them, fewer problems are detected.
pub fn replication_problems(
    reports: &[&StatusResponse],
    earlier: &[&StatusResponse],
) -> Vec<Problem> {
    let disks = reports.iter().filter_map(|node| stalled_disk(node, earlier));
    let Some(leader) = leader(reports) else {
        return disks.collect();
    };
    let nothing_committed =
        (leader.commit_index == 0).then_some(Problem::NothingCommitted { leader: leader.node_id });
    let followers = reports.iter().filter(|node| node.node_id != leader.node_id && !node.removed);
    let problems = followers.filter_map(|node| follower_problem(node, leader, reports, earlier));
    nothing_committed.into_iter().chain(disks).chain(problems).collect()
}

fn follower_problem(
    node: &StatusResponse,
    leader: &StatusResponse,
    reports: &[&StatusResponse],
    earlier: &[&StatusResponse],
) -> Option<Problem> {
    let id = node.node_id;
    let before = |id: u64| earlier.iter().copied().find(|report| report.node_id == id);
    let node_before = before(id);
    let leader_before = before(leader.node_id);

    if let Some(node_before) = node_before
        && let Some(leader_before) = leader_before
        && has_earlier_log(node_before, leader_before)
        && has_earlier_log(node, leader)
    {
        let followers = reports.iter().filter(|report| report.leader_id == leader.node_id);
        let new = followers.map(|report| report.node_id).collect();
        return Some(Problem::NewDirectories { new, old: vec![id], last_index: node.last_index });
    }

    let is_empty = node.last_index == 0 && leader.commit_index > 0;
    let cause = if is_empty { Cause::DirectoryReplaced } else { Cause::Unknown };
    if !is_empty && let Some(acknowledged) = lost_entries(node, leader, leader_before) {
        let last_index = node.last_index;
        return Some(Problem::LostEntries { node: id, last_index, acknowledged });
    }

    let peer = leader.peers.iter().find(|peer| peer.id == id);
    let silence = peer.map_or(Duration::ZERO, |peer| Duration::from_millis(peer.heard_ms));
    if silence > SILENCE_MAX {
        // The leader drops messages from a node whose data directory was replaced. If it has
        // dropped none, the problem is the connection.
        let cause = if leader.messages_dropped == 0 { Cause::NoConnection } else { cause };
        return Some(Problem::Unheard { node: id, leader: leader.node_id, silence, cause });
    }

    let node_before = node_before?;
    let leader_before = leader_before?;
    let has_committed_nothing = node_before.commit_index == 0 && node.commit_index == 0;
    let makes_no_progress = node.applied_index == node_before.applied_index
        && node.applied_index < leader_before.applied_index
        && leader_before.applied_index < leader.applied_index;
    let misses_first_commit = has_committed_nothing && leader_before.commit_index > 0;
    let is_stuck = misses_first_commit || makes_no_progress;
    if !is_stuck {
        return None;
    }
    let is_receiving_snapshot = node_before.snapshot_bytes_received < node.snapshot_bytes_received;
    let cause = if is_receiving_snapshot { Cause::ReceivesSnapshot } else { cause };
    Some(Problem::Stuck {
        node: id,
        applied: node.applied_index,
        committed: leader.commit_index,
        cause,
    })
}

/// Whether a node has a longer log than the leader and does not follow it. The log then belongs to
/// an earlier cluster, which the other nodes have lost.
fn has_earlier_log(node: &StatusResponse, leader: &StatusResponse) -> bool {
    leader.last_index < node.last_index && node.leader_id != leader.node_id
}

/// The index up to which a node had acknowledged the log, if its log is shorter now. Within a term,
/// no follower removes entries that it has acknowledged. The leader's report must be older than the
/// node's.
fn lost_entries(
    node: &StatusResponse,
    leader: &StatusResponse,
    leader_before: Option<&StatusResponse>,
) -> Option<u64> {
    let before = leader_before.filter(|before| before.role() == Role::Leader)?;
    let is_same_term = before.term == leader.term && before.term == node.term;
    let peer = before.peers.iter().find(|peer| peer.id == node.node_id)?;
    (is_same_term && node.last_index < peer.match_index).then_some(peer.match_index)
}

/// Reports a member that has not applied this index.
pub fn behind(node: &StatusResponse, goal: u64) -> Option<Problem> {
    if node.removed || goal <= node.applied_index {
        return None;
    }
    // A node that responds but has committed nothing is rejected by the others: either its data
    // directory was replaced, or it has the old log and the others lost theirs.
    let cause = match (node.commit_index, node.last_index) {
        (0, 0) => Cause::DirectoryReplaced,
        (0, _) => Cause::DirectoryRefused,
        _ => Cause::Unknown,
    };
    Some(Problem::Behind { node: node.node_id, applied: node.applied_index, goal, cause })
}

#[cfg(test)]
mod tests {
    use raft_api::pb::PeerStatus;

    use super::*;

    /// The reports of the leader n1 and the follower n2, which have applied the log up to these
    /// indexes.
    fn pair(leader: u64, follower: u64) -> [StatusResponse; 2] {
        let report = |node_id: u64, role: Role, index: u64| StatusResponse {
            node_id,
            role: role.into(),
            term: 2,
            leader_id: 1,
            last_index: index,
            commit_index: index,
            applied_index: index,
            // The leader also has this information about n2.
            peers: vec![PeerStatus { id: 2, match_index: follower, ..Default::default() }],
            messages_dropped: 1,
            ..Default::default()
        };
        [report(1, Role::Leader, leader), report(2, Role::Follower, follower)]
    }

    fn messages(now: &[StatusResponse; 2], earlier: &[StatusResponse; 2]) -> Vec<String> {
        let problems = replication_problems(&now.each_ref(), &earlier.each_ref());
        problems.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn the_leader_of_the_highest_term_counts() {
        let [mut stale, mut fresh] = pair(9, 9);
        fresh.role = Role::Leader.into();
        stale.term = 4;
        fresh.term = 5;
        assert_eq!(leader(&[&stale, &fresh]).map(|report| report.node_id), Some(2));
        assert_eq!(leader(&[]), None);
    }

    #[test]
    fn newer_reports_can_show_more_while_a_node_is_behind() {
        let uneven = |leader, follower| is_uneven(&pair(leader, follower).each_ref());
        assert!(uneven(9, 8) && uneven(0, 0));
        assert!(!uneven(9, 9));
    }

    #[test]
    fn a_stalled_disk_is_reported_without_a_leader() {
        let [_, mut earlier] = pair(9, 9);
        earlier.disk_slow = true;
        assert!(is_uneven(&[&earlier]));
        let now = StatusResponse { uptime_ms: 300, ..earlier.clone() };
        assert_eq!(replication_problems(&[&now], &[&earlier]), [Problem::DiskStalled { node: 2 }]);
    }

    #[test]
    fn a_busy_node_has_no_problem_and_a_stuck_node_has_one() {
        assert!(messages(&pair(30, 20), &pair(20, 10)).is_empty());
        assert!(messages(&pair(30, 20), &pair(20, 20)).is_empty(), "n2 was caught up a moment ago");
        let stuck = "n2 responds, but is stalled at index 10 of 30";
        assert_eq!(messages(&pair(30, 10), &pair(20, 10)), [stuck]);
        let empty = "n2 responds, but is stalled at index 0 of 30: its data directory may have been \
             replaced";
        assert_eq!(messages(&pair(30, 0), &pair(30, 0)), [empty]);
        let mut receives = pair(30, 10);
        receives[1].snapshot_bytes_received = 5;
        let busy = format!("{stuck} while it is receiving a snapshot from the leader");
        assert_eq!(messages(&receives, &pair(20, 10)), [busy]);
        let mut removed = pair(30, 10);
        removed[1].removed = true;
        assert!(messages(&removed, &pair(20, 10)).is_empty(), "a removed node gets no entries");
    }

    #[test]
    fn the_leader_reports_nodes_that_it_does_not_hear() {
        let mut unheard = pair(30, 0);
        unheard[0].peers[0].heard_ms = 12_345;
        let replaced = "n2 responds, but the leader has not heard from it for 12 s: its data directory may \
             have been replaced";
        assert_eq!(messages(&unheard, &unheard), [replaced]);
        unheard[0].messages_dropped = 0;
        let no_connection = "n2 responds, but the leader has not heard from it for 12 s";
        assert_eq!(messages(&unheard, &unheard), [no_connection]);
        unheard[0].peers[0].heard_ms = 2_000;
        assert!(!messages(&unheard, &unheard).contains(&no_connection.to_owned()));
    }

    /// The node is reported even if the cluster is idle. It is not reported if its response may be
    /// older than the leader's, or if the terms differ: then the node may have received the entries
    /// since, or a new leader may have removed them.
    #[test]
    fn a_node_on_an_older_copy_of_its_disk_has_lost_entries() {
        let seen = |term, acknowledged, last| {
            let [mut leader, mut follower] = pair(703, 402);
            leader.peers[0].match_index = acknowledged;
            leader.term = term;
            follower.term = term;
            follower.last_index = last;
            [leader, follower]
        };
        let line = "n2 has lost entries: its log ends at index 402, but n2 had acknowledged index \
                    703. Its data directory may be an older copy";
        assert_eq!(messages(&seen(2, 703, 402), &seen(2, 703, 402)), [line]);
        assert!(messages(&seen(2, 703, 703), &seen(2, 703, 402)).is_empty(), "n2 has the entries");
        assert!(
            messages(&seen(2, 703, 402), &seen(2, 402, 402)).is_empty(),
            "n2 may have them by now"
        );
        assert!(
            messages(&seen(3, 703, 402), &seen(2, 703, 402)).is_empty(),
            "n1 may have removed them"
        );
    }

    #[test]
    fn nodes_with_new_data_directories_do_not_hide_the_earlier_log() {
        let mut seen = pair(7, 402);
        seen[1].leader_id = 0;
        let expected = Problem::NewDirectories { new: vec![1], old: vec![2], last_index: 402 };
        assert_eq!(replication_problems(&seen.each_ref(), &seen.each_ref()), [expected]);
        assert!(replication_problems(&seen.each_ref(), &[]).is_empty(), "n2 may follow by now");
    }

    #[test]
    fn a_node_is_behind_until_it_has_applied_the_index() {
        let messages =
            |node: &StatusResponse| behind(node, 4006).map(|problem| problem.to_string());
        let [leader, mut follower] = pair(4006, 0);
        assert_eq!(messages(&leader), None);
        let replaced =
            "n2 responds, but is at index 0 of 4006: its data directory may have been replaced";
        assert_eq!(messages(&follower).as_deref(), Some(replaced));
        // The other nodes lost their directories, and this node has the remaining log.
        follower.last_index = 22;
        let refused = "n2 responds, but is at index 0 of 4006: the other nodes reject it, but its log has \
             entries, so keep its data directory";
        assert_eq!(messages(&follower).as_deref(), Some(refused));
        follower.commit_index = 22;
        follower.applied_index = 22;
        assert_eq!(messages(&follower).as_deref(), Some("n2 responds, but is at index 22 of 4006"));
        follower.removed = true;
        assert_eq!(messages(&follower), None);
    }
}
