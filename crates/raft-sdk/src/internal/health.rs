//! Cluster health checks, based on the nodes' status reports.
//!
//! The functions take the reports of one cluster, at most one per node. They return [`Problem`]s,
//! whose [`Display`](fmt::Display) output is human-readable. [`StateHashes`] detects state
//! divergence.

mod problem;
mod stall;
mod states;

use std::fmt;
use std::time::Duration;

use raft_api::pb::{Role, StatusResponse};

pub use problem::{Cause, Problem};
pub(super) use stall::is_stall_undecided;
pub use states::{Divergence, StateHashes};

use crate::identity::NodeIdentity;

/// If the leader has not heard from a follower for longer than this, the follower is cut off. A
/// healthy follower responds to the leader many times a second.
pub const SILENCE_MAX: Duration = Duration::from_secs(2);

/// Whether member `id` has participated in the cluster before: some node with data has recorded its
/// incarnation (the random ID of its data directory). During a new cluster's first election, some
/// members have not participated yet.
pub fn took_part(id: u64, nodes: &[(&StatusResponse, &NodeIdentity)]) -> bool {
    nodes.iter().any(|(report, identity)| {
        0 < report.last_index
            && identity.members.contains_key(&id)
            && !identity.unmet_members.contains(&id)
    })
}

/// Formats node IDs as a list, such as `n1, n2`.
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

/// Detects quorum loss caused by too many voters losing their data directories. The others reject
/// the new directories, so there is no split brain. That also rules out a unanimous election, which
/// is the only one in which a node in doubt counts.
fn lost_quorum(nodes: &[(&StatusResponse, Option<&NodeIdentity>)]) -> Option<Problem> {
    let known = nodes.iter().filter(|(report, _)| !report.removed);
    let known = known.filter_map(|(report, identity)| Some((*report, (*identity)?)));
    let (old, empty): (Vec<_>, Vec<_>) = known.partition(|(report, _)| 0 < report.last_index);
    let mut new: Vec<u64> = empty.iter().map(|(report, _)| report.node_id).collect();
    new.retain(|id| took_part(*id, &old));
    new.sort_unstable();
    let (newest, known) = old.iter().max_by_key(|(report, _)| report.last_index)?;
    let last_index = newest.last_index;
    let is_voter = |id: &u64| known.members.contains_key(id) && !known.learners.contains(id);
    new.retain(is_voter);
    let voters = known.members.keys().filter(|id| is_voter(id)).count();
    let doubted =
        old.iter().filter(|(report, _)| report.is_in_doubt && is_voter(&report.node_id)).count();
    let mut old: Vec<u64> = old.iter().map(|(report, _)| report.node_id).collect();
    old.sort_unstable();
    let is_quorum_lost = !new.is_empty() && voters <= 2 * (new.len() + doubted);
    is_quorum_lost.then_some(Problem::NewDirectories { new, old, last_index })
}

/// Why the cluster cannot rely on this member, although it is running. `None` if it can.
pub fn exclusion(node: &StatusResponse) -> Option<Problem> {
    let id = node.node_id;
    if node.removed {
        None
    } else if node.is_disputed {
        Some(Problem::Disputed { node: id })
    } else {
        node.is_in_doubt.then_some(Problem::InDoubt { node: id })
    }
}

/// Whether polling again could reveal more: a node is lagging, in doubt or waiting for its disk, or
/// the leader has not applied anything yet.
pub fn is_uneven(reports: &[&StatusResponse]) -> bool {
    let is_lagging = leader(reports).is_some_and(|leader| {
        let applied = leader.applied_index;
        let lags = |report: &&StatusResponse| {
            report.applied_index < applied
                || report.is_in_doubt
                || stall::lacks_committed_entries(report, leader)
        };
        applied == 0 || reports.iter().any(lags)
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

/// Finds nodes that respond, but are not receiving entries, cannot persist them, or do not count
/// towards a quorum.
///
/// `earlier` holds slightly older reports from the same nodes, which distinguish a busy node from a
/// stuck one. Without them, fewer problems are detected.
pub fn replication_problems(
    reports: &[&StatusResponse],
    earlier: &[&StatusResponse],
) -> Vec<Problem> {
    let disks = reports.iter().filter_map(|node| stalled_disk(node, earlier));
    let Some(leader) = leader(reports) else {
        // Every node of a new cluster is empty and in doubt, which says nothing about the node.
        let with_data = reports.iter().filter(|node| node.last_index > 0);
        return disks.chain(with_data.filter_map(|node| exclusion(node))).collect();
    };
    let nothing_committed =
        (leader.commit_index == 0).then_some(Problem::NothingCommitted { leader: leader.node_id });
    let followers = reports.iter().filter(|node| node.node_id != leader.node_id && !node.removed);
    let problems = followers.filter_map(|node| {
        follower_problem(node, leader, reports, earlier).or_else(|| exclusion(node))
    });
    nothing_committed.into_iter().chain(exclusion(leader)).chain(disks).chain(problems).collect()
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
    let peer = leader.peers.iter().find(|peer| peer.id == id);
    let silence = peer.map_or(Duration::ZERO, |peer| Duration::from_millis(peer.heard_ms));
    if !is_empty && let Some(acknowledged) = lost_entries(node, leader, leader_before) {
        // The leader listens to a stale copy, unless the member has had another directory since.
        let is_ignored = silence > SILENCE_MAX && leader.messages_dropped > 0;
        if is_ignored && node.leader_id == leader.node_id {
            let cause = Cause::DirectoryRefused;
            return Some(Problem::Unheard { node: id, leader: leader.node_id, silence, cause });
        }
        let last_index = node.last_index;
        return Some(Problem::LostEntries { node: id, last_index, acknowledged });
    }

    if silence > SILENCE_MAX {
        // The leader drops messages from a node whose data directory was replaced. If it has
        // dropped none, the problem is the connection.
        let cause = if leader.messages_dropped == 0 { Cause::NoConnection } else { cause };
        return Some(Problem::Unheard { node: id, leader: leader.node_id, silence, cause });
    }

    if leader.readmitting.contains(&id) {
        return Some(Problem::Readmitting { node: id });
    }

    let node_before = node_before?;
    let leader_before = leader_before?;
    let has_committed_nothing = node_before.commit_index == 0 && node.commit_index == 0;
    let makes_no_progress = node.applied_index == node_before.applied_index
        && node.applied_index < leader_before.applied_index
        && leader_before.applied_index < leader.applied_index;
    let misses_first_commit = has_committed_nothing && leader_before.commit_index > 0;
    let has_stalled = stall::duration([node_before, node], [leader_before, leader])
        .is_some_and(|duration| stall::TIMEOUT <= duration);
    let is_stuck = misses_first_commit || makes_no_progress || has_stalled;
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

/// Reports a member that has not applied this index, or does not count towards a quorum.
pub fn behind(node: &StatusResponse, goal: u64) -> Option<Problem> {
    if node.removed || goal <= node.applied_index {
        return exclusion(node);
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
    use std::assert_matches;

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
        let busy =
            "n2 is at index 10 of 30 while it is receiving a snapshot from the leader".to_owned();
        assert_eq!(messages(&receives, &pair(20, 10)), [busy]);
        let mut removed = pair(30, 10);
        removed[1].removed = true;
        assert!(messages(&removed, &pair(20, 10)).is_empty(), "a removed node gets no entries");
    }

    #[test]
    fn a_follower_of_an_idle_leader_is_stuck_after_a_timeout() {
        let earlier = pair(30, 10);
        let after = |ms, change: fn(&mut [StatusResponse; 2])| {
            let mut now = earlier.clone();
            now[0].uptime_ms = ms;
            change(&mut now);
            let is_undecided = is_stall_undecided(&now.each_ref(), &earlier.each_ref());
            (messages(&now, &earlier), is_undecided)
        };
        assert_eq!(after(300, |_| ()), (vec![], true));
        let stuck = "n2 responds, but is stalled at index 10 of 30".to_owned();
        assert_eq!(after(2_000, |_| ()), (vec![stuck], false));

        let signs_of_progress: [fn(&mut [StatusResponse; 2]); 6] = [
            |[_, follower]| follower.snapshot_bytes_received += 1,
            |[_, follower]| follower.last_index += 1,
            |[_, follower]| follower.applied_index += 1,
            |[leader, _]| leader.peers[0].match_index += 1,
            |[leader, _]| leader.peers[0].state = "snapshot".to_owned(),
            |[leader, _]| leader.term += 1,
        ];
        for change in signs_of_progress {
            assert_eq!(after(2_000, change), (vec![], false));
        }
    }

    /// The follower has committed other entries than the leader, so its indexes look fine.
    #[test]
    fn a_follower_with_a_conflicting_log_is_stuck() {
        let mut earlier = pair(30, 30);
        earlier[0].peers[0].match_index = 0;
        assert!(is_uneven(&earlier.each_ref()));
        let mut now = earlier.clone();
        now[0].uptime_ms = 2_000;
        let problems = replication_problems(&now.each_ref(), &earlier.each_ref());
        assert_matches!(problems[..], [Problem::Stuck { node: 2, .. }], "{problems:?}");
    }

    #[test]
    fn a_node_in_doubt_or_in_dispute_is_not_healthy() {
        let mut seen = pair(9, 9);
        seen[0].is_disputed = true;
        seen[1].is_in_doubt = true;
        let expected = [Problem::Disputed { node: 1 }, Problem::InDoubt { node: 2 }];
        assert_eq!(replication_problems(&seen.each_ref(), &[]), expected);
        assert_eq!(seen.each_ref().map(|node| behind(node, 9).unwrap()), expected);
        assert_eq!(replication_problems(&[&seen[1]], &[]), expected[1..], "without a leader");
        seen[1].removed = true;
        assert_eq!(exclusion(&seen[1]), None);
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
        let mut ignored = seen(2, 703, 402);
        ignored[0].peers[0].heard_ms = 12_345;
        assert!(messages(&ignored, &ignored)[0].contains("the other nodes reject it"));
    }

    #[test]
    fn nodes_with_new_data_directories_do_not_hide_the_earlier_log() {
        let mut seen = pair(7, 402);
        seen[1].leader_id = 0;
        let expected = Problem::NewDirectories { new: vec![1], old: vec![2], last_index: 402 };
        assert_eq!(replication_problems(&seen.each_ref(), &seen.each_ref()), [expected]);
        assert!(replication_problems(&seen.each_ref(), &[]).is_empty(), "n2 may follow by now");
    }

    /// n3 was being readmitted as a learner when n2 lost its disk.
    #[test]
    fn learners_do_not_hide_a_lost_quorum() {
        let report =
            |node_id, last_index| StatusResponse { node_id, last_index, ..Default::default() };
        let reports = [report(1, 9), report(2, 0), report(3, 9)];
        let members = (1..=3).map(|id| (id, String::new())).collect();
        let identity = NodeIdentity { members, learners: [3].into(), ..NodeIdentity::default() };
        let nodes = reports.each_ref().map(|report| (report, Some(&identity)));
        let expected = Problem::NewDirectories { new: vec![2], old: vec![1, 3], last_index: 9 };
        assert_eq!(why_no_leader(&nodes, true), Some(expected));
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
             entries, so do not delete its data directory";
        assert_eq!(messages(&follower).as_deref(), Some(refused));
        follower.commit_index = 22;
        follower.applied_index = 22;
        assert_eq!(messages(&follower).as_deref(), Some("n2 responds, but is at index 22 of 4006"));
        follower.removed = true;
        assert_eq!(messages(&follower), None);
    }
}
