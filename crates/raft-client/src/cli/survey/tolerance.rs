//! Works out how many more failures a cluster survives.

use std::collections::BTreeSet;

use raft_api::pb::{DiskSpace, MemberRole, StatusResponse};
use raft_console::numbers::counted;
use raft_sdk::internal::health::{self, Problem};

use super::Survey;

/// The number of healthy voters beyond a quorum. `None` if no leader responds, or while a joint
/// configuration has two quorums.
pub(super) fn of(
    survey: &Survey,
    reports: &[&StatusResponse],
    replication: &[Problem],
) -> Option<usize> {
    let is_joint = survey.members.values().any(|member| member.role() == MemberRole::Outgoing);
    if is_joint { None } else { spare_voters(&survey.voters(), reports, replication) }
}

fn spare_voters(
    voters: &BTreeSet<u64>,
    reports: &[&StatusResponse],
    replication: &[Problem],
) -> Option<usize> {
    let leader = health::leader(reports)?;
    let is_healthy = |report: &StatusResponse| {
        (report.leader_id, report.term) == (leader.node_id, leader.term)
            && report.disk_space() != DiskSpace::Out
            && replication.iter().all(|problem| problem.node() != Some(report.node_id))
    };
    let healthy = voters
        .iter()
        .filter(|&&id| reports.iter().any(|report| report.node_id == id && is_healthy(report)));
    healthy.count().checked_sub(voters.len() / 2 + 1)
}

pub(super) fn text(failures: usize) -> String {
    match failures {
        0 => "survives no more failures".to_owned(),
        _ => format!("survives {}", counted(failures, "more failure")),
    }
}

#[cfg(test)]
mod tests {
    use raft_api::pb::Role;

    use super::*;

    /// The tolerance if the first `voters` nodes vote, and the first `up` nodes follow n1.
    fn spare(voters: u64, up: u64, problems: &[Problem]) -> Option<usize> {
        let report = |node_id| StatusResponse {
            node_id,
            role: if node_id == 1 { Role::Leader } else { Role::Follower }.into(),
            leader_id: 1,
            term: 1,
            ..StatusResponse::default()
        };
        let reports: Vec<_> = (1..=up).map(report).collect();
        spare_voters(&(1..=voters).collect(), &reports.iter().collect::<Vec<_>>(), problems)
    }

    #[test]
    fn counts_the_voters_beyond_a_quorum() {
        let all_up = [1, 2, 3, 4, 5].map(|voters| spare(voters, voters, &[]));
        assert_eq!(all_up, [0, 0, 1, 1, 2].map(Some));
        assert_eq!([4, 3, 2, 0].map(|up| spare(5, up, &[])), [Some(1), Some(0), None, None]);
    }

    #[test]
    fn learners_and_voters_in_doubt_do_not_count() {
        assert_eq!(spare(3, 5, &[]), Some(1));
        assert_eq!(spare(3, 5, &[Problem::InDoubt { node: 2 }]), Some(0));
        assert_eq!(spare(3, 5, &[Problem::InDoubt { node: 4 }]), Some(1));
    }
}
