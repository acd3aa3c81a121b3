//! Cluster problems caused by full disks.

use std::collections::BTreeSet;

use raft_api::pb::{DiskSpace, StatusResponse};
use raft_sdk::internal::health::names;

/// The message if full disks have cost the cluster its quorum. `None` if a quorum has space, or the
/// voters are unknown.
pub(super) fn quorum_loss_message(
    reports: &[&StatusResponse],
    voters: &BTreeSet<u64>,
    has_leader: bool,
) -> Option<String> {
    let is_full = |report: &&&StatusResponse| {
        report.disk_space() == DiskSpace::Out && voters.contains(&report.node_id)
    };
    let full: BTreeSet<u64> = reports.iter().filter(is_full).map(|report| report.node_id).collect();
    let count = voters.len();
    let majority = voters.len() / 2 + 1;
    if full.is_empty() || majority <= count - full.len() {
        return None;
    }

    let effect = if has_leader {
        "no write can be committed"
    } else {
        "no leader can be elected, because votes must be persisted too"
    };
    let nodes = names(&full);
    let disks = if full.len() == 1 {
        format!("the disk on {nodes} is")
    } else {
        format!("the disks on {nodes} are")
    };
    Some(format!("{effect}: {disks} full, and {majority} of the {count} voters need free space"))
}

/// The message if a node has no space for its next snapshot. Its disk is not full yet.
pub(super) fn snapshot_space_message(report: &StatusResponse) -> Option<String> {
    let StatusResponse { node_id, data_dir, .. } = report;
    (report.disk_space() == DiskSpace::Enough && !report.removed).then(|| {
        format!(
            "n{node_id} has no space for a snapshot. Without snapshots, its WAL fills the disk, \
             and it may fall behind; delete keys, or free some space on the disk of {data_dir}"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_disks_on_a_quorum_stop_the_cluster() {
        let reports: Vec<StatusResponse> = (1..=3)
            .map(|node_id| {
                let space = if node_id == 1 { DiskSpace::Enough } else { DiskSpace::Out };
                StatusResponse { node_id, disk_space: space.into(), ..Default::default() }
            })
            .collect();
        let message = |range: std::ops::Range<usize>, voters: &[u64], has_leader| {
            let reports: Vec<_> = reports[range].iter().collect();
            quorum_loss_message(&reports, &voters.iter().copied().collect(), has_leader)
        };
        let why = "the disks on n2, n3 are full, and 2 of the 3 voters need free space";
        assert_eq!(
            message(0..3, &[1, 2, 3], true),
            Some(format!("no write can be committed: {why}"))
        );
        let elected = "no leader can be elected, because votes must be persisted too";
        assert_eq!(message(1..3, &[1, 2, 3], false), Some(format!("{elected}: {why}")));
        assert_eq!(message(0..2, &[1, 2, 3], true), None, "a quorum has space");
        assert_eq!(
            message(0..3, &[1, 2], true).unwrap().matches("the disk on n2 is full").count(),
            1
        );
        assert_eq!(message(0..3, &[1], true), None, "the others are learners");
        assert_eq!(message(0..3, &[], true), None, "the voters are not known");
    }
}
