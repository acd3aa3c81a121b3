//! `chaos-ctl status` asks the nodes for their status and shows it.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal as _};
use std::time::Duration;

use clap::Args;
use futures_util::future::join_all;
use raft_api::cluster::ClusterConfig;
use raft_api::pb::StatusResponse;
use raft_api::status_warnings;
use raft_console::command_line::JsonFlag;
use raft_sdk::health::{self, Problem};
use raft_sdk::{Client, Options};
use serde::Serialize;
use tokio::time::sleep;

use super::ClusterArgs;
use super::active_faults::ActiveFaults;
use super::status_text;
use crate::NodeId;
use crate::events::monotonic_us;
use crate::exit::{Failure, Verdict};
use crate::observe::status::{StatusPoller, View, role_name};
use crate::output::{Output, TextWidth, with_own_name};
use crate::process::run_dir::RunDir;
use crate::system::raft::channel;

/// Show the state of all nodes
///
/// The exit code is 8 if there is a problem, and 3 if no node runs.
#[derive(Debug, Args)]
pub(super) struct StatusArgs {
    #[command(flatten)]
    which: ClusterArgs,
    #[command(flatten)]
    json: JsonFlag,
    /// Repeat every second, until Ctrl-C
    #[arg(short = 'W', long)]
    watch: bool,
}

#[derive(Debug, Default, Serialize)]
pub(super) struct StatusReport {
    pub(super) cluster: String,
    pub(super) runner: Option<i32>,
    pub(super) leader: Option<u64>,
    pub(super) healthy: bool,
    /// Problems of nodes that answer.
    pub(super) problems: Vec<String>,
    /// Active faults, both manual and random.
    pub(super) in_force: Vec<String>,
    pub(super) nodes: Vec<NodeRow>,
    /// For how long there has been no leader, if it is known.
    #[serde(skip)]
    pub(super) leaderless_us: Option<u64>,
}

#[derive(Debug, Serialize)]
pub(super) struct NodeRow {
    pub(super) node: u64,
    /// Whether the node is in the cluster file.
    pub(super) configured: bool,
    pub(super) pid: Option<u64>,
    pub(super) role: String,
    pub(super) term: Option<u64>,
    pub(super) commit: Option<u64>,
    pub(super) applied: Option<u64>,
    pub(super) client: String,
}

impl StatusArgs {
    pub(super) async fn run(self) -> Result<Verdict, Failure> {
        let config = self.which.load()?;
        let mut output = Output::stdout();
        let is_json = self.json.is_set();
        let clear = self.watch && !is_json && io::stdout().is_terminal();
        loop {
            let (report, code) = poll(&config).await?;
            if clear {
                // Moves the cursor to the top, and then clears the screen below it. In this order,
                // the output does not flicker.
                output.line("\u{1b}[H\u{1b}[2J");
            }
            let text = match (is_json, self.watch) {
                (true, true) => serde_json::to_string(&report),
                (true, false) => serde_json::to_string_pretty(&report),
                (false, _) => Ok(with_own_name(&status_text::of(&report, TextWidth::of_stdout()))),
            };
            output.line(&text.map_err(anyhow::Error::from)?);
            if !self.watch || output.is_broken() {
                return Ok(code);
            }
            if !is_json && !clear {
                output.line("");
            }
            sleep(BETWEEN_REPORTS).await;
        }
    }
}

/// The interval between two reports of `--watch`.
const BETWEEN_REPORTS: Duration = Duration::from_secs(1);

/// Asks the nodes for their status.
async fn poll(config: &ClusterConfig) -> Result<(StatusReport, Verdict), Failure> {
    let mut watch = StatusPoller::new(config)?;
    let joined = watch.follow(TIME_LIMIT).await;
    let mut view = watch.poll(TIME_LIMIT).await;
    let mut earlier = view.clone();
    for _ in 1..LOOKS_MAX {
        if !view.is_uneven() {
            break;
        }
        sleep(BETWEEN_LOOKS).await;
        let enough = view.has_begun();
        earlier = std::mem::replace(&mut view, watch.poll(TIME_LIMIT).await);
        if enough {
            break;
        }
    }
    let known = ActiveFaults::of(&RunDir::of(config));
    let leaderless = why_no_leader(config, &joined, &view).await;
    let report = report(config, &joined, (&view, &earlier), (known, leaderless));
    let code = match view.answers().count() {
        // The cluster has a runner, but its nodes are down, suspended or still starting.
        0 if report.runner.is_some() => Verdict::Degraded,
        0 => Verdict::NotReady,
        _ if report.healthy => Verdict::Done,
        _ => Verdict::Degraded,
    };
    Ok((report, code))
}

/// Explains why there is no leader. To find out, it asks the nodes for their identities.
async fn why_no_leader(
    config: &ClusterConfig,
    joined: &[(NodeId, String)],
    view: &View,
) -> Option<Problem> {
    if view.leader().is_some() {
        return None;
    }
    let configured = config.nodes.iter().map(|node| (node.id, &node.client));
    let addrs: BTreeMap<NodeId, &String> =
        configured.chain(joined.iter().map(|(id, addr)| (*id, addr))).collect();
    let options = Options::new(addrs.values().copied());
    let client = &Client::with_certificate(options, channel::certificate(config).ok()?);
    let answers = view.answers().map(async |(id, status)| {
        let identity = client.identity(addrs.get(&id)?).await.ok();
        Some((status, identity))
    });
    let answers: Vec<_> = join_all(answers).await.into_iter().flatten().collect();
    let answers: Vec<_> = answers.iter().map(|(status, it)| (*status, it.as_ref())).collect();
    health::why_no_leader(&answers, answers.len() == view.nodes.len())
}

/// The problem if an active fault explains why there is no leader.
const LEADERLESS_BY_ORDER: &str = "all nodes answer, but there is no leader";

/// How long a node may take to answer.
const TIME_LIMIT: Duration = Duration::from_secs(1);

/// The maximum number of views. Two are enough to distinguish a busy node from a node that makes no
/// progress, once the leader has committed an entry.
const LOOKS_MAX: usize = 5;

/// The time between two views. A busy node makes progress in this time.
const BETWEEN_LOOKS: Duration = Duration::from_millis(300);

/// Creates the report. `joined` has the members that are not in the cluster file, and `leaderless`
/// is the reason why there is no leader.
fn report(
    config: &ClusterConfig,
    joined: &[(NodeId, String)],
    (view, earlier): (&View, &View),
    (known, leaderless): (ActiveFaults, Option<Problem>),
) -> StatusReport {
    let mut problems = view.cut_off(earlier);
    problems.extend(leaderless.map(|problem| match problem {
        Problem::NoLeader if !known.in_force.is_empty() => LEADERLESS_BY_ORDER.to_owned(),
        problem => problem.to_string(),
    }));
    problems.extend(view.answers().filter_map(|(_, status)| status_warnings::full_disk(status)));
    let configured = config.nodes.iter().map(|node| (node.id, &node.client));
    let nodes = configured.chain(joined.iter().map(|(id, client)| (*id, client)));
    let rows = nodes.map(|(id, client)| {
        let status = view.of(id);
        let reason = view.nodes.get(&id).and_then(|answer| answer.as_ref().err());
        let role = |status: &StatusResponse| {
            if status.removed { "removed" } else { role_name(status.role()) }
        };
        let role = status.map(|status| role(status).to_owned());
        NodeRow {
            node: id.0,
            configured: config.node(id).is_some(),
            pid: status.map(|status| status.pid).or(known.pid(id)),
            role: role.or(known.standing(id)).or(reason.cloned()).unwrap_or_default(),
            term: status.map(|status| status.term),
            commit: status.map(|status| status.commit_index),
            applied: status.map(|status| status.applied_index),
            client: client.clone(),
        }
    });
    let nodes = rows.collect();
    StatusReport {
        cluster: config.name.clone(),
        runner: known.runner,
        leader: view.leader().map(|(id, _)| id.0),
        healthy: view.is_agreed() && problems.is_empty(),
        problems,
        nodes,
        in_force: known.in_force,
        leaderless_us: known.leader_lost_us.map(|lost| monotonic_us().saturating_sub(lost)),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use raft_api::pb::{DiskSpace, Role};

    use super::*;

    /// All nodes agree on the leader, but no node accepts a write.
    #[test]
    fn full_disks_are_told() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("cluster.yaml");
        std::fs::write(&file, "cluster: {name: full}\nnodes: [{id: 1}, {id: 2}]\n").unwrap();
        let config = ClusterConfig::load(&file).unwrap();
        let judged = |disks: [DiskSpace; 2]| {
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
                (NodeId(node_id), Ok(status))
            });
            let view = View { at: Instant::now(), nodes: nodes.collect() };
            let report = report(&config, &[], (&view, &view), (ActiveFaults::default(), None));
            (report.healthy, report.problems)
        };
        assert_eq!(judged([DiskSpace::Enough; 2]), (true, Vec::new()));
        let (healthy, problems) = judged([DiskSpace::Short, DiskSpace::Out]);
        let lines = [
            "n1 takes no writes from clients: its disk is full; free some space there, at \
             /data/n1, and it goes on",
            "n2 stores nothing: its disk is full; free some space there, at /data/n2, and it goes \
             on",
        ];
        assert!(!healthy);
        assert_eq!(problems, lines);
    }
}
