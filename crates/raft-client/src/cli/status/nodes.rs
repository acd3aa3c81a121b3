//! The `status` table, with one row per node.

use std::time::Duration;

use raft_api::pb::{Role, StatusResponse};
use raft_console::numbers::tenths_of_millis;
use raft_console::table::table_within;
use raft_console::width::TextWidth;
use raft_sdk::internal::NodeStatus;
use raft_sdk::{Fault, FaultKind};

use super::super::survey::{Survey, name};
use super::super::terminal::{Colour, Terminal};

const COLUMNS: [&str; 10] =
    ["NODE", "ADDRESS", "ROLE", "TERM", "COMMIT", "APPLIED", "LAG", "SNAPSHOT", "RTT", "UP"];

/// The columns to drop on a narrow terminal, in order.
const OPTIONAL_COLUMNS: [&str; 4] = ["SNAPSHOT", "COMMIT", "RTT", "UP"];

/// A node in the table.
pub(super) struct NodeRow<'a> {
    pub(super) id: Option<u64>,
    pub(super) node: &'a NodeStatus,
    /// Whether this client rejects the node's certificate.
    pub(super) is_untrusted: bool,
    pub(super) is_joining: bool,
}

impl<'a> NodeRow<'a> {
    pub(super) fn new(survey: &Survey, node: &'a NodeStatus) -> Self {
        Self {
            id: survey.id(node),
            node,
            is_untrusted: survey.is_untrusted(node),
            is_joining: survey.is_joining(node),
        }
    }

    pub(super) fn role(&self, report: &StatusResponse) -> &'static str {
        if self.is_joining { "joining" } else { role(report) }
    }
}

/// Renders the node table. Every line ends with a newline.
pub(super) fn table(nodes: &[NodeRow<'_>], terminal: Option<Terminal>) -> String {
    let commits = nodes.iter().filter_map(|row| Some(row.node.status.as_ref().ok()?.commit_index));
    let commit = commits.max().unwrap_or(0);
    let rows = nodes.iter().map(|row| cells(row, commit));
    let width = terminal.map_or_default(|terminal| TextWidth::of(terminal.columns));
    let mut lines = table_within(COLUMNS, rows, width, &OPTIONAL_COLUMNS);
    let indent = lines[0].find("TERM").expect("this column is never left out");
    let paint = |line: &str, colour, word| match terminal {
        Some(terminal) => line.replacen(word, &terminal.paint(colour, word), 1),
        None => line.to_owned(),
    };
    for (line, row) in lines[1..].iter_mut().zip(nodes) {
        *line = match &row.node.status {
            Ok(_) => paint(line, Colour::Green, LEADER),
            // The reason replaces the remaining columns.
            Err(fault) => {
                let line = width.fold(&format!("{line:indent$}{fault}"), indent);
                paint(&line, Colour::Red, fault_label(row, fault))
            }
        };
    }
    lines.join("\n") + "\n"
}

fn cells(row: &NodeRow<'_>, commit: u64) -> [String; COLUMNS.len()] {
    let NodeRow { id, node, .. } = *row;
    match &node.status {
        Ok(report) => [
            format!("n{}", report.node_id),
            node.addr.clone(),
            row.role(report).to_owned(),
            report.term.to_string(),
            report.commit_index.to_string(),
            report.applied_index.to_string(),
            commit.saturating_sub(report.applied_index).to_string(),
            report.snapshot_index.to_string(),
            tenths_of_millis(node.round_trip),
            uptime(report),
        ],
        Err(fault) => {
            let mut cells =
                [name(id), node.addr.clone(), fault_label(row, fault).to_owned()].into_iter();
            std::array::from_fn(|_| cells.next().unwrap_or_default())
        }
    }
}

/// Shown instead of the role if a node does not respond, or rejects this client.
fn fault_label(row: &NodeRow<'_>, fault: &Fault) -> &'static str {
    match fault.kind {
        _ if row.is_untrusted => "UNTRUSTED",
        FaultKind::Rejected => "DENIED",
        _ => "DOWN",
    }
}

const LEADER: &str = "LEADER";

pub(in super::super) fn role(report: &StatusResponse) -> &'static str {
    match report.role() {
        _ if report.removed => "removed",
        Role::Follower => "follower",
        Role::PreCandidate => "pre-candidate",
        Role::Candidate => "candidate",
        Role::Leader => LEADER,
        Role::Learner => "learner",
    }
}

/// The node's uptime, in its two largest units.
fn uptime(report: &StatusResponse) -> String {
    let up = humantime::format_duration(Duration::from_secs(report.uptime_ms / 1000)).to_string();
    up.split(' ').take(2).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(node_id: u64, role: Role) -> NodeStatus {
        let report = StatusResponse {
            node_id,
            role: role.into(),
            term: 12,
            commit_index: 1_234_567,
            applied_index: 1_234_560,
            snapshot_index: 1_200_000,
            uptime_ms: 7_385_000,
            ..StatusResponse::default()
        };
        let round_trip = Duration::from_micros(12_340);
        NodeStatus { addr: format!("127.0.0.1:710{node_id}"), status: Ok(report), round_trip }
    }

    fn down(id: u64, detail: &str) -> NodeStatus {
        let status = Err(Fault::new(FaultKind::Unreachable, detail));
        NodeStatus { status, ..node(id, Role::Follower) }
    }

    fn table_of(nodes: &[NodeStatus], columns: usize, has_colours: bool) -> String {
        let nodes: Vec<_> = nodes
            .iter()
            .zip(1..)
            .map(|(node, id)| NodeRow {
                id: Some(id),
                node,
                is_untrusted: false,
                is_joining: false,
            })
            .collect();
        table(&nodes, Some(Terminal { columns, has_colours }))
    }

    #[test]
    fn the_table_fits_into_the_terminal() {
        let detail = "the name of this host is unknown to every name server that was asked for it";
        let nodes = [node(1, Role::Leader), node(2, Role::PreCandidate), down(3, detail)];
        for columns in [60, 70, 80, 90, 120] {
            let table = table_of(&nodes, columns, false);
            assert!(table.lines().all(|line| line.chars().count() <= columns), "{table}");
            assert_eq!(table.contains("SNAPSHOT"), columns >= 90, "{table}");
            assert!(table.contains("pre-candidate") && table.contains("LAG"), "{table}");
        }
    }

    #[test]
    fn the_leader_is_green_and_a_lost_node_red() {
        let nodes = [node(1, Role::Leader), down(2, "")];
        let coloured = table_of(&nodes, 80, true);
        let colours = ["\x1b[32mLEADER\x1b[0m", "\x1b[31mDOWN\x1b[0m"];
        assert!(colours.iter().all(|part| coloured.contains(part)), "{coloured}");
        let plain = coloured.replace("\x1b[32m", "").replace("\x1b[31m", "").replace("\x1b[0m", "");
        assert_eq!(plain, table_of(&nodes, 80, false), "the colours do not move the columns");
    }
}
