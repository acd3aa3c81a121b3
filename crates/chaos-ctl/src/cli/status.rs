//! `chaos-ctl status` queries the nodes and shows their status.

mod foreign;

use std::collections::BTreeSet;
use std::io::{self, IsTerminal as _};
use std::time::Duration;

use clap::Args;
use raft_api::pb::Role;
use raft_api::status_warnings;
use raft_config::ClusterSpec;
use raft_console::command_line::JsonFlag;
use raft_sdk::internal::NodeStatus;
use raft_sdk::internal::health::{self, Problem};
use raft_sdk::internal::survey::{self, Leadership};
use raft_sdk::{Client, FaultKind, Options};
use serde::Serialize;
use tokio::time::{Instant, sleep};

use super::active_faults::ActiveFaults;
use super::cluster_args::ClusterArgs;
use super::status_text;
use crate::NodeId;
use crate::events::monotonic_us;
use crate::exit::{Failure, ProgramExit};
use crate::output::{Output, TextWidth, with_invoked_name};
use crate::process::run_dir::RunDir;
use crate::system::channel;
use crate::system::status::recorded_role;

/// Show the state of all nodes
///
/// The exit code is 8 if there is a problem, and 3 if no node is running.
#[derive(Debug, Args)]
pub(super) struct StatusArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    json: JsonFlag,
    /// Refresh every second, until Ctrl-C
    #[arg(short = 'W', long)]
    watch: bool,
}

#[derive(Debug, Default, Serialize)]
pub(super) struct StatusReport {
    pub(super) cluster: String,
    pub(super) runner: Option<i32>,
    pub(super) leader: Option<u64>,
    pub(super) healthy: bool,
    /// Problems on the nodes that responded.
    pub(super) problems: Vec<String>,
    /// Active faults, both manual and random.
    pub(super) in_force: Vec<String>,
    pub(super) nodes: Vec<NodeRow>,
    /// How long the cluster has been without a leader, if known.
    #[serde(skip)]
    pub(super) leaderless_us: Option<u64>,
    /// Whether the system does not report its leader.
    #[serde(skip)]
    pub(super) hides_leader: bool,
}

#[derive(Debug, Serialize)]
pub(super) struct NodeRow {
    pub(super) node: u64,
    /// Whether the node is in the cluster file.
    pub(super) configured: bool,
    pub(super) pid: Option<u64>,
    pub(super) role: String,
    /// Whether the node is a voter. An unresponsive node is assumed to be one.
    #[serde(skip)]
    pub(super) is_voter: bool,
    #[serde(skip)]
    pub(super) has_responded: bool,
    pub(super) term: Option<u64>,
    pub(super) commit: Option<u64>,
    pub(super) applied: Option<u64>,
    pub(super) client: String,
}

impl StatusArgs {
    pub(super) async fn run(self) -> Result<ProgramExit, Failure> {
        let config = self.cluster.load()?;
        let mut output = Output::stdout();
        let is_json = self.json.is_set();
        let clear = self.watch && !is_json && io::stdout().is_terminal();
        loop {
            let (report, code) = poll(&config).await?;
            if clear {
                // Move the cursor to the top, and then clear the screen. In this order, the output
                // does not flicker.
                output.line("\u{1b}[H\u{1b}[2J");
            }
            let text = match (is_json, self.watch) {
                (true, true) => serde_json::to_string(&report),
                (true, false) => serde_json::to_string_pretty(&report),
                (false, _) => {
                    Ok(with_invoked_name(&status_text::render(&report, TextWidth::of_stdout())))
                }
            };
            output.line(&text.map_err(anyhow::Error::from)?);
            if !self.watch || output.is_broken() {
                return Ok(code);
            }
            if !is_json && !clear {
                output.line("");
            }
            sleep(REFRESH_INTERVAL).await;
        }
    }
}

/// The refresh interval of `--watch`.
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);

/// Polls the nodes in the cluster file, and any other members.
async fn poll(config: &ClusterSpec) -> Result<(StatusReport, ProgramExit), Failure> {
    if let Some(foreign) = RunDir::for_cluster(config).foreign()? {
        return foreign::poll(config, &foreign).await;
    }
    let mut addrs: Vec<_> = config.nodes.iter().map(|node| node.client.clone()).collect();
    let mut ids: Vec<_> = config.nodes.iter().map(|node| node.id).collect();
    let client = &Client::with_certificate(Options::new(&addrs), channel::certificate(config)?);
    let deadline = Instant::now() + client.options().operation_timeout;
    for member in survey::members(client).await.members {
        if !member.client_addr.is_empty() && !ids.contains(&NodeId(member.id)) {
            ids.push(NodeId(member.id));
            addrs.push(member.client_addr);
        }
    }
    let mut nodes = survey::poll(client, &addrs).await;
    let earlier = survey::poll_again(client, &mut nodes, deadline).await;
    let leaderless = survey::why_no_leader(&nodes, &survey::identities(client, &nodes).await);
    let faults = ActiveFaults::read(&RunDir::for_cluster(config));
    let report = report(config, &ids, &nodes, &earlier, faults, leaderless);
    let code = match survey::reports(&nodes).len() {
        // The cluster has a supervisor, but its nodes are down, paused or still starting.
        0 if report.runner.is_some() => ProgramExit::Degraded,
        0 => ProgramExit::NotReady,
        _ if report.healthy => ProgramExit::Done,
        _ => ProgramExit::Degraded,
    };
    Ok((report, code))
}

/// Builds the report. `ids` holds each node's ID, and `leaderless` explains a missing leader.
fn report(
    config: &ClusterSpec,
    ids: &[NodeId],
    nodes: &[NodeStatus],
    earlier: &[NodeStatus],
    faults: ActiveFaults,
    leaderless: Option<Problem>,
) -> StatusReport {
    let reports = survey::reports(nodes);
    let problems = health::replication_problems(&reports, &survey::reports(earlier));
    let problems = problems.into_iter().chain(leaderless).map(|problem| problem.to_string());
    let full_disks = reports.iter().filter_map(|status| status_warnings::full_disk(status));
    let problems: Vec<String> = problems.chain(full_disks).collect();
    let rows = ids.iter().zip(nodes).map(|(&id, node)| {
        let status = node.status.as_ref().ok();
        let role = match &node.status {
            Ok(status) if status.removed => "removed".to_owned(),
            Ok(status) => recorded_role(status).to_string(),
            Err(fault) => faults.state_label(id).unwrap_or_else(|| match fault.kind {
                FaultKind::ConnectRefused | FaultKind::Unreachable => "not reachable".to_owned(),
                _ => fault.to_string(),
            }),
        };
        NodeRow {
            node: id.0,
            configured: config.node(id).is_some(),
            pid: status.map(|status| status.pid).or(faults.pid(id)),
            role,
            is_voter: status.is_none_or(|status| !status.removed && status.role() != Role::Learner),
            has_responded: status.is_some(),
            term: status.map(|status| status.term),
            commit: status.map(|status| status.commit_index),
            applied: status.map(|status| status.applied_index),
            client: node.addr.clone(),
        }
    });
    let silent = nodes.len() - reports.len();
    let leadership = Leadership::of(&reports, silent, &BTreeSet::new());
    let is_agreed = matches!(leadership, Leadership::Leader { is_known_to_all: true, .. });
    StatusReport {
        cluster: config.name.clone(),
        runner: faults.supervisor,
        leader: health::leader(&reports).map(|leader| leader.node_id),
        healthy: is_agreed && silent == 0 && problems.is_empty(),
        nodes: rows.collect(),
        problems,
        in_force: faults.in_force,
        leaderless_us: faults.leader_lost_us.map(|lost| monotonic_us().saturating_sub(lost)),
        hides_leader: false,
    }
}

#[cfg(test)]
mod tests {
    use raft_api::pb::{DiskSpace, StatusResponse};

    use super::*;

    /// All nodes agree on the leader, but no node accepts a write.
    #[test]
    fn status_lists_full_disks() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("cluster.yaml");
        std::fs::write(&file, "cluster: {name: full}\nnodes: [{id: 1}, {id: 2}]\n").unwrap();
        let config = ClusterSpec::load(&file).unwrap();
        let checked = |disks: [DiskSpace; 2]| {
            let nodes = (1..).zip(disks).map(|(node_id, space)| {
                let role = if node_id == 1 { Role::Leader } else { Role::Follower };
                let status = StatusResponse {
                    node_id,
                    role: role.into(),
                    term: 1,
                    leader_id: 1,
                    commit_index: 9,
                    applied_index: 9,
                    disk_space: space.into(),
                    data_dir: format!("/data/n{node_id}"),
                    ..Default::default()
                };
                NodeStatus { addr: String::new(), status: Ok(status), round_trip: Duration::ZERO }
            });
            let ids = [1, 2].map(NodeId);
            let nodes = nodes.collect::<Vec<_>>();
            let report = report(&config, &ids, &nodes, &nodes, ActiveFaults::default(), None);
            (report.healthy, report.problems)
        };
        assert_eq!(checked([DiskSpace::Enough; 2]), (true, Vec::new()));
        let (healthy, problems) = checked([DiskSpace::Short, DiskSpace::Out]);
        let lines = [
            "n1 is rejecting client writes: its disk is full; free some space in /data/n1, and it \
             will resume",
            "n2 cannot store anything: its disk is full; free some space in /data/n2, and it will \
             resume",
        ];
        assert!(!healthy);
        assert_eq!(problems, lines);
    }
}
