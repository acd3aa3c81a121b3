//! The output of `chaos-ctl status`. It starts with the leader, or with why there is none.

use raft_api::leaderless::VoterCount;
use raft_console::table::table_within;

use super::status::{NodeRow, StatusReport};
use crate::events::HumanMicros;
use crate::output::TextWidth;

const HEADER: [&str; 7] = ["node", "pid", "role", "term", "commit", "applied", "client"];

/// Renders the report for a terminal of this width.
pub(super) fn render(report: &StatusReport, width: TextWidth) -> String {
    let runner = match report.runner {
        Some(pid) => format!("supervised by process {pid}"),
        None => "no supervisor".to_owned(),
    };
    let mut lines = vec![leader(report), format!("cluster {}, {runner}\n", report.cluster)];
    lines.extend(table_within(HEADER, report.nodes.iter().map(cells), width, &["pid", "commit"]));
    let joined = report.nodes.iter().filter(|row| !row.configured);
    let joined = joined.map(|row| format!("n{} is not in the cluster file", row.node));
    let faults = report.in_force.iter().map(|fault| format!("active fault: {fault}"));
    let notes: Vec<String> = joined.chain(faults).chain(report.problems.iter().cloned()).collect();
    if !notes.is_empty() {
        lines.push(String::new());
    }
    lines.extend(notes.iter().map(|note| width.fold(note, 2)));
    lines.join("\n")
}

/// `n2 leads (term 4)`, or `no leader for 3.1 s: 1 of 3 nodes up, 2 needed`.
fn leader(report: &StatusReport) -> String {
    if let Some(leader) = report.leader {
        let row = report.nodes.iter().find(|row| row.node == leader);
        return leads(leader, row.and_then(|row| row.term));
    }
    if report.hides_leader {
        return "the leader is unknown, because the client does not support `status`".to_owned();
    }
    let duration = report.leaderless_us.map(|time| HumanMicros(time).rounded());
    let voters = report.nodes.iter().filter(|row| row.is_voter);
    let up = voters.clone().filter(|row| row.has_responded).count();
    VoterCount { up, all: voters.count() }.why_leaderless(duration.as_deref())
}

/// `n2 leads (term 4)`.
pub(super) fn leads(leader: u64, term: Option<u64>) -> String {
    let term = term.map(|term| format!(" (term {term})"));
    format!("n{leader} leads{}", term.unwrap_or_default())
}

fn cells(row: &NodeRow) -> [String; 7] {
    let shown =
        |number: Option<u64>| number.map_or_else(|| "-".to_owned(), |value| value.to_string());
    [
        format!("n{}", row.node),
        shown(row.pid),
        row.role.clone(),
        shown(row.term),
        shown(row.commit),
        shown(row.applied),
        row.client.clone(),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::expect_view;

    fn row(node: u64, role: &str, term: Option<u64>) -> NodeRow {
        let index = term.map(|_| 129_600 + node);
        NodeRow {
            node,
            configured: node < 4,
            pid: term.map(|_| 4218 + node),
            role: role.to_owned(),
            is_voter: !["removed", "learner"].contains(&role),
            has_responded: term.is_some(),
            term,
            commit: index,
            applied: index,
            client: format!("127.0.0.1:710{node}"),
        }
    }

    #[test]
    fn the_status_begins_with_the_leader() {
        let mut report = StatusReport {
            cluster: "demo".to_owned(),
            runner: Some(4218),
            leader: Some(2),
            healthy: true,
            nodes: vec![
                row(1, "follower", Some(4)),
                row(2, "leader", Some(4)),
                row(3, "follower", Some(4)),
            ],
            ..StatusReport::default()
        };
        expect_view("status.txt", |width| render(&report, width));
        report.nodes.push(row(4, "follower", Some(4)));
        report.nodes[2] = row(3, "paused", None);
        report.in_force =
            vec!["partition 1: n1 cut off from all others, until `chaos-ctl heal`".to_owned()];
        report.problems = vec![
            "n1 answers, but the leader has not heard from it for 5 s: n2 may be unable to connect to \
             n1; the log of n2 has the reason"
                .to_owned(),
        ];
        expect_view("status-problems.txt", |width| render(&report, width));
    }

    #[test]
    fn without_a_leader_the_status_begins_with_the_reason() {
        let nodes = vec![row(1, "down", None), row(2, "candidate", Some(5)), row(3, "down", None)];
        let leaderless_us = Some(3_100_000);
        let cluster = "demo".to_owned();
        let mut report = StatusReport { cluster, nodes, leaderless_us, ..StatusReport::default() };
        assert_eq!(leader(&report), "no leader for 3.1 s: 1 of 3 nodes up, 2 needed");
        expect_view("status-no-leader.txt", |width| render(&report, width));
        report.nodes[0] = row(1, "follower", Some(5));
        report.leaderless_us = None;
        assert_eq!(leader(&report), "no leader: 2 of 3 nodes up, none elected yet");
    }
}
