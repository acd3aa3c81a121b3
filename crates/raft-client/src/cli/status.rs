//! The `status` command.

mod nodes;
mod page;

use std::collections::BTreeMap;
use std::io;
use std::time::{Duration, SystemTime};

use raft_api::pb::{PendingHandover, Role, StatusResponse};
use raft_console::numbers::micros;
use raft_console::units::HumanDuration;
use raft_sdk::internal::{NodeStatus, health};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep_until};

use super::failure::no_cluster_hint;
use super::format::{Format, line};
use super::survey::{ClusterVerdict, Health, Survey, name, stale_membership_note};
use super::terminal::Terminal;
use super::{CommandOutput, Context, Failure, emit, memory, parse_timeout, stages};

use nodes::{NodeRow, table};
use page::StatusPage;

pub(super) use nodes::role;

/// Clears the terminal and moves the cursor to its top.
const CLEAR: &str = "\x1b[H\x1b[2J\x1b[3J";

#[derive(Debug, clap::Args)]
pub(crate) struct StatusCommand {
    /// Refresh the report at this interval, until interrupted.
    #[arg(
        long,
        value_name = "EVERY",
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "1s",
        value_parser = parse_timeout
    )]
    watch: Option<HumanDuration>,
    /// Measure the latency of each write stage on all nodes.
    #[arg(long, conflicts_with = "watch")]
    stages: bool,
    /// Show each node's memory usage and limits.
    #[arg(long, conflicts_with_all = ["watch", "stages"])]
    memory: bool,
    /// Duration of the measurement [default: 5s].
    #[arg(long = "for", value_name = "TIME", requires = "stages", value_parser = parse_timeout)]
    window: Option<HumanDuration>,
}

const DEFAULT_WINDOW: Duration = Duration::from_secs(5);

impl StatusCommand {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        if self.stages {
            return stages::run(context, self.window.map_or(DEFAULT_WINDOW, |window| window.0))
                .await;
        }
        if self.memory {
            return memory::run(context).await;
        }
        let terminal = Terminal::detect(&io::stdout());
        let Some(interval) = self.watch else {
            let survey = Survey::collect(context).await;
            let verdict = survey.verdict();
            let found_no_cluster =
                context.target.is_default && verdict.health == Health::Unreachable;
            return Ok(CommandOutput {
                data: render(&survey, &verdict, context.format, terminal, None),
                note: found_no_cluster.then(|| format!("hint: {}", no_cluster_hint())),
                code: verdict.health.code(),
                ..CommandOutput::default()
            });
        };
        let mut leader_seen_at = None;
        loop {
            let next = Instant::now() + interval.0;
            let survey = Survey::collect(context).await;
            let verdict = survey.verdict();
            if verdict.leadership.has_leader() {
                leader_seen_at = Some(Instant::now());
            }
            let leaderless = leader_seen_at.map(|at| at.elapsed());
            let mut data = render(&survey, &verdict, context.format, terminal, leaderless);
            if context.format != Format::Json {
                let at = format!("{}\n", humantime::format_rfc3339_seconds(SystemTime::now()));
                data = match terminal {
                    Some(_) => [CLEAR.as_bytes(), &data, at.as_bytes()].concat(),
                    None => [at.as_bytes(), &data, b"\n"].concat(),
                };
            }
            if !emit(&data)? {
                return Ok(CommandOutput::default());
            }
            sleep_until(next).await;
        }
    }
}

fn render(
    survey: &Survey,
    verdict: &ClusterVerdict,
    format: Format,
    terminal: Option<Terminal>,
    leaderless: Option<Duration>,
) -> Vec<u8> {
    let nodes: Vec<_> = survey.nodes.iter().map(|node| NodeRow::new(survey, node)).collect();
    let notices = render_notices(survey, verdict);
    let text = match (format, terminal) {
        (Format::Json, _) => return line(&json(survey, verdict)),
        (Format::Table | Format::Raw, _) => table(&nodes, terminal),
        // Scripts count the lines of the table, so it comes first.
        (Format::Text, None) => format!("{}{}\n{notices}", table(&nodes, None), verdict.line()),
        (Format::Text, Some(terminal)) => {
            let ClusterVerdict { leadership, cluster, nodes_up, states, .. } = verdict;
            let cluster = cluster.as_deref();
            let tolerance = &verdict.tolerance_text();
            StatusPage {
                leadership,
                leaderless,
                cluster,
                nodes_up,
                tolerance,
                nodes,
                states,
                notices,
            }
            .text(terminal)
        }
    };
    text.into_bytes()
}

/// Formats the problems and notes, one per line.
fn render_notices(survey: &Survey, verdict: &ClusterVerdict) -> String {
    let mut text = priorities(&survey.reports()) + &cluster_ids(survey);
    for problem in &verdict.problems {
        text.extend([&problem.text, "\n"]);
    }
    match survey.outdated_by {
        Some(node) => text.push_str(&stale_membership_note(node)),
        None => text.extend(survey.differences.iter().map(String::as_str)),
    }
    text.extend(survey.notices.iter().map(String::as_str));
    text
}

/// A line with the voters' priorities, if any has one, and a note if the highest does not lead.
fn priorities(reports: &[&StatusResponse]) -> String {
    let voters: Vec<_> = reports.iter().filter(|report| report.role() != Role::Learner).collect();
    let highest = voters.iter().max_by_key(|report| report.priority);
    let Some(highest) = highest.filter(|report| report.priority > 0) else { return String::new() };
    let items = voters.iter().map(|report| format!("n{} {}", report.node_id, report.priority));
    let list = format!("priorities: {}\n", items.collect::<Vec<_>>().join(", "));
    match health::leader(reports) {
        Some(leader) if leader.priority < highest.priority => {
            let id = highest.node_id;
            let handover = leader.pending_handover.as_ref().filter(|handover| handover.to == id);
            format!("{list}n{id} {}\n", why_not_leader(handover))
        }
        _ => list,
    }
}

/// Completes a sentence about the voter with the highest priority.
fn why_not_leader(handover: Option<&PendingHandover>) -> String {
    /// How long a voter without earlier failures must be healthy.
    const SETTLE_TIME: Duration = Duration::from_secs(3);
    match handover {
        Some(PendingHandover { unreached, .. }) if !unreached.is_empty() => format!(
            "does not take over, because it cannot reach {}, which the leader can: check the \
             connections between their peer ports",
            health::names(unreached)
        ),
        Some(PendingHandover { wait_ms: Some(ms), .. }) => {
            let wait = Duration::from_secs(ms.div_ceil(1000).max(1));
            let reason = if wait > SETTLE_TIME {
                ", because it has repeatedly restarted or lost leadership"
            } else {
                ""
            };
            format!(
                "takes over in {} if it stays healthy{reason}",
                humantime::format_duration(wait)
            )
        }
        _ => "does not take over until it is connected to the leader, up to date, and has a \
              working disk"
            .to_owned(),
    }
}

/// If the nodes belong to several clusters, a line with the random ID and the nodes of each
/// cluster. Two clusters can have the same name.
fn cluster_ids(survey: &Survey) -> String {
    let mut clusters: BTreeMap<u64, Vec<String>> = BTreeMap::new();
    for node in &survey.nodes {
        if let Some(id) = survey.cluster_id(node) {
            clusters.entry(id).or_default().push(name(survey.id(node)));
        }
    }
    if clusters.len() < 2 {
        return String::new();
    }
    let line =
        |(id, nodes): (&u64, &Vec<String>)| format!("{}: cluster ID {id:016x}\n", nodes.join(", "));
    clusters.iter().map(line).collect()
}

fn json(survey: &Survey, verdict: &ClusterVerdict) -> Value {
    let commit = survey.reports().iter().map(|report| report.commit_index).max().unwrap_or(0);
    let nodes: Vec<Value> =
        survey.nodes.iter().map(|node| node_json(node, survey, commit)).collect();
    let problems: Vec<Value> = verdict
        .all_problems()
        .map(|problem| json!({ "node": problem.node, "message": problem.text }))
        .collect();
    let differences: Vec<&str> = survey.differences.iter().map(|line| line.trim_end()).collect();
    json!({
        "schema": "raft-status/1",
        "cluster": survey.reports().first().map(|report| &report.cluster),
        "health": verdict.health.name(),
        "leader": verdict.leader.map(|(node, _)| node),
        "term": verdict.leader.map(|(_, term)| term),
        "failure_tolerance": verdict.failure_tolerance,
        "nodes": nodes,
        "problems": problems,
        "unlike_the_file": differences,
        "notes": survey.notices.iter().map(|line| line.trim_end()).collect::<Vec<_>>(),
        "outdated_by": survey.outdated_by,
    })
}

/// Formats a node's status as JSON. Every node has the same fields. If it did not respond, all but
/// `id`, `addr` and `error` are null.
fn node_json(node: &NodeStatus, survey: &Survey, commit: u64) -> Value {
    let report = node.status.as_ref().ok();
    let fault = node.status.as_ref().err();
    let diagnostics = survey.diagnostics(node);
    json!({
        "id": survey.id(node),
        "addr": node.addr,
        "error": fault.map(|fault| json!({ "kind": fault.kind.name(), "message": fault.to_string() })),
        "role": report.map(|status| NodeRow::new(survey, node).role(status).to_ascii_lowercase()),
        "state": report.and_then(|status| status.state().name()),
        "priority": report.map(|status| status.priority),
        "term": report.map(|status| status.term),
        "leader": report.map(|status| status.leader_id),
        "commit": report.map(|status| status.commit_index),
        "applied": report.map(|status| status.applied_index),
        "lag": report.map(|status| commit.saturating_sub(status.applied_index)),
        "last": report.map(|status| status.last_index),
        "durable": report.map(|status| status.durable_index),
        "snapshot": report.map(|status| status.snapshot_index),
        // A string, because a double cannot hold all 64 bits.
        "state_hash": report.map(|status| format!("{:016x}", status.state_hash)),
        "keys": report.map(|status| status.keys),
        "sessions": report.map(|status| status.sessions),
        "round_trip_us": report.map(|_| micros(node.round_trip)),
        "uptime_ms": report.map(|status| status.uptime_ms),
        "pid": report.map(|status| status.pid),
        "version": report.map(|status| &status.version),
        "debug_build": report.map(|status| status.debug_build),
        "data_dir": report.map(|status| &status.data_dir),
        "in_doubt": report.map(|status| status.is_in_doubt),
        "disputed": report.map(|status| status.is_disputed),
        "readmitting": report.map(|status| &status.readmitting),
        "waiting_for": diagnostics.map(|report| &report.waiting_for),
        "readmissions": diagnostics.map(|report| report.readmissions),
        "storage_repairs": diagnostics.map(|report| report.storage_repairs),
        "set_aside": diagnostics.map(|report| report.set_aside),
        "memory": survey.memory.json(&node.addr),
        "cluster_id": survey.cluster_id(node).map(|id| format!("{id:016x}")),
    })
}
