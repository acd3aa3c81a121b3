//! The `status` report on a terminal.

use raft_sdk::internal::survey::Leadership;
use std::time::Duration;

use super::super::terminal::{Colour, Terminal};
use super::nodes::{NodeRow, table};

pub(super) struct StatusPage<'a> {
    pub(super) leadership: &'a Leadership,
    /// Time since a leader was last seen. `None` if none was seen.
    pub(super) leaderless: Option<Duration>,
    /// The cluster name, or `None` if no node responded.
    pub(super) cluster: Option<&'a str>,
    /// How many nodes responded, for example `3/3 up`.
    pub(super) nodes_up: &'a str,
    /// How many more failures the cluster survives. May be empty.
    pub(super) tolerance: &'a str,
    pub(super) nodes: Vec<NodeRow<'a>>,
    /// Which nodes have the same state.
    pub(super) states: &'a str,
    /// Problems and notes, one per line.
    pub(super) notices: String,
}

impl StatusPage<'_> {
    /// The first line shows the leader, or why there is none.
    pub(super) fn text(&self, terminal: Terminal) -> String {
        let colour = if self.leadership.has_leader() { Colour::Green } else { Colour::Red };
        let leadership = terminal.paint(colour, &self.leadership.text(self.leaderless));
        let mut text = leadership;
        if let Some(cluster) = self.cluster {
            text.extend(["   cluster ", cluster]);
        }
        if !self.leadership.counts_nodes() {
            text.extend(["   ", self.nodes_up]);
        }
        if !self.tolerance.is_empty() {
            text.extend(["   ", self.tolerance]);
        }
        text.push('\n');
        text.push_str(&table(&self.nodes, Some(terminal)));
        for line in self.states.lines().chain(self.notices.lines()) {
            text.extend([&terminal.fold(line, 2), "\n"]);
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use raft_api::pb::{Role, StatusResponse};
    use raft_sdk::internal::NodeStatus;
    use raft_sdk::{Fault, FaultKind};

    use super::super::super::golden;
    use super::*;

    const TERMINAL: Terminal = Terminal { columns: 80, has_colours: false };

    fn node(node_id: u64, role: Role, leader_id: u64) -> NodeStatus {
        let report = StatusResponse {
            node_id,
            role: role.into(),
            term: 12,
            leader_id,
            commit_index: 1_234_567,
            applied_index: 1_234_567,
            snapshot_index: 1_200_000,
            uptime_ms: 7_385_000,
            ..StatusResponse::default()
        };
        let round_trip = Duration::from_micros(412);
        NodeStatus { addr: format!("127.0.0.1:710{node_id}"), status: Ok(report), round_trip }
    }

    fn down(id: u64) -> NodeStatus {
        let status = Err(Fault::new(FaultKind::ConnectRefused, ""));
        NodeStatus { status, ..node(id, Role::Follower, 0) }
    }

    fn page(nodes: &[NodeStatus], states: &str, notices: &str) -> String {
        let reports: Vec<_> = nodes.iter().filter_map(|node| node.status.as_ref().ok()).collect();
        let silent = nodes.len() - reports.len();
        let page = StatusPage {
            leadership: &Leadership::of(&reports, silent, &BTreeSet::new()),
            leaderless: Some(Duration::from_millis(3_100)),
            cluster: Some("demo"),
            nodes_up: &format!("{}/3 up", reports.len()),
            tolerance: if reports.len() == 3 { "survives 1 more failure" } else { "" },
            nodes: nodes
                .iter()
                .zip(1..)
                .map(|(node, id)| NodeRow {
                    id: Some(id),
                    node,
                    is_untrusted: false,
                    is_joining: false,
                })
                .collect(),
            states,
            notices: notices.to_owned(),
        };
        let text = page.text(TERMINAL);
        assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
        text
    }

    #[test]
    fn the_report_fits_into_80_columns() {
        let follower = |id| node(id, Role::Follower, 1);
        let healthy = [node(1, Role::Leader, 1), follower(2), follower(3)];
        let states = "the 3 nodes at index 1234567 applied the same entries with the same results";
        golden::check("status", &page(&healthy, states, ""));
        let outage = [down(1), node(2, Role::PreCandidate, 0), down(3)];
        let remark = "there is no leader: 2 of the 3 nodes must be running with their data, and only n2 \
             is. Start n1, n3. If too many data directories are lost, create a new cluster from \
             the data on n2 with `raft-server recover`\n";
        golden::check("status-outage", &page(&outage, "", remark));
    }
}
