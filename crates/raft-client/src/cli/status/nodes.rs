//! The table of `status`, with a row for each node.

use std::time::Duration;

use raft_api::pb::{Role, StatusResponse};
use raft_console::numbers::tenths_of_millis;
use raft_sdk::{FaultKind, NodeStatus};

use super::super::survey::name;
use super::super::terminal::{Colour, Terminal};

const COLUMNS: [&str; 10] =
    ["NODE", "ADDRESS", "ROLE", "TERM", "COMMIT", "APPLIED", "LAG", "SNAPSHOT", "RTT", "UP"];

/// The position of the role.
const ROLE: usize = 2;

/// The columns with numbers, which are aligned to the right.
const NUMBERS: std::ops::RangeInclusive<usize> = 3..=8;

/// The columns that a narrow terminal does not show, in the order in which they are left out.
const LEFT_OUT: [&str; 4] = ["SNAPSHOT", "COMMIT", "RTT", "UP"];

/// The spaces between two columns.
const GAP: &str = "  ";

/// A row of the table.
enum Row {
    Report([String; COLUMNS.len()]),
    /// The node does not answer, or refuses this client. The reason takes the place of the other columns.
    Down {
        node: String,
        addr: String,
        /// Stands in the place of the role.
        word: &'static str,
        reason: String,
    },
}

/// The table of these nodes, each with its id if it is known. Every line has a line break.
pub(super) fn table(nodes: &[(Option<u64>, &NodeStatus)], terminal: Option<Terminal>) -> String {
    let commits =
        nodes.iter().filter_map(|(_, node)| Some(node.status.as_ref().ok()?.commit_index));
    let commit = commits.max().unwrap_or(0);
    let rows: Vec<Row> = nodes.iter().map(|(id, node)| Row::of(*id, node, commit)).collect();
    let widths = COLUMNS.map(str::len);
    let widths = rows.iter().fold(widths, |widths, row| row.widen(widths));
    let mut shown: Vec<usize> = (0..COLUMNS.len()).collect();
    let width = |shown: &[usize]| {
        shown.iter().map(|at| widths[*at]).sum::<usize>() + GAP.len() * (shown.len() - 1)
    };
    for name in LEFT_OUT {
        if terminal.is_some_and(|terminal| terminal.columns < width(&shown)) {
            shown.retain(|at| COLUMNS[*at] != name);
        }
    }
    let layout = Layout { widths, shown, terminal };
    let header = layout.line(&COLUMNS.map(str::to_owned));
    let rows = rows.iter().map(|row| match row {
        Row::Report(cells) => layout.line(cells),
        Row::Down { node, addr, word, reason } => layout.down([node, addr, word], reason),
    });
    std::iter::once(header).chain(rows).map(|line| line + "\n").collect()
}

impl Row {
    fn of(id: Option<u64>, node: &NodeStatus, commit: u64) -> Self {
        match &node.status {
            Ok(report) => Self::Report([
                format!("n{}", report.node_id),
                node.addr.clone(),
                role(report).to_owned(),
                report.term.to_string(),
                report.commit_index.to_string(),
                report.applied_index.to_string(),
                commit.saturating_sub(report.applied_index).to_string(),
                report.snapshot_index.to_string(),
                tenths_of_millis(node.round_trip),
                uptime(report),
            ]),
            Err(fault) => {
                let word = match fault.kind {
                    _ if fault.is_of_untrusted_node() => "UNTRUSTED",
                    FaultKind::Rejected => "DENIED",
                    _ => "DOWN",
                };
                let (addr, reason) = (node.addr.clone(), fault.to_string());
                Self::Down { node: name(id), addr, word, reason }
            }
        }
    }

    /// The widths of the columns if the table contains this row, too.
    fn widen(&self, mut widths: [usize; COLUMNS.len()]) -> [usize; COLUMNS.len()] {
        let cells: &[&str] = match self {
            Self::Report(cells) => &cells.each_ref().map(String::as_str),
            Self::Down { node, addr, word, .. } => &[node, addr, word],
        };
        for (width, cell) in widths.iter_mut().zip(cells) {
            *width = (*width).max(cell.chars().count());
        }
        widths
    }
}

struct Layout {
    widths: [usize; COLUMNS.len()],
    /// The positions of the columns that the table shows.
    shown: Vec<usize>,
    terminal: Option<Terminal>,
}

impl Layout {
    fn line(&self, cells: &[String; COLUMNS.len()]) -> String {
        let cells: Vec<String> = self.shown.iter().map(|at| self.cell(*at, &cells[*at])).collect();
        cells.join(GAP).trim_end().to_owned()
    }

    fn down(&self, [node, addr, word]: [&str; 3], reason: &str) -> String {
        let cells = [self.cell(0, node), self.cell(1, addr), self.cell(ROLE, word)].join(GAP) + GAP;
        let line = format!("{cells}{reason}");
        let Some(terminal) = self.terminal else { return line };
        let folded = terminal.fold(&line, cells.len());
        folded.replacen(word, &terminal.paint(Colour::Red, word), 1)
    }

    fn cell(&self, at: usize, text: &str) -> String {
        let width = self.widths[at];
        let cell = if NUMBERS.contains(&at) {
            format!("{text:>width$}")
        } else {
            format!("{text:<width$}")
        };
        match self.terminal.filter(|_| at == ROLE && text == LEADER) {
            Some(terminal) => cell.replacen(LEADER, &terminal.paint(Colour::Green, LEADER), 1),
            None => cell,
        }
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

/// The time since the node's start, in its two largest units.
fn uptime(report: &StatusResponse) -> String {
    let up = humantime::format_duration(Duration::from_secs(report.uptime_ms / 1000)).to_string();
    up.split(' ').take(2).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use raft_sdk::{Fault, FaultKind};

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
        let status = Err(Fault { kind: FaultKind::Unreachable, detail: detail.to_owned() });
        NodeStatus { status, ..node(id, Role::Follower) }
    }

    fn table_of(nodes: &[NodeStatus], columns: usize, has_colours: bool) -> String {
        let nodes: Vec<_> = (1..).map(Some).zip(nodes).collect();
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
