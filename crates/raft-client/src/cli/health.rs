//! The `health` command.

mod can_stop;

use raft_console::table::table;
use serde_json::{Value, json};

use self::can_stop::StopRequest;
use super::address::node_id;
use super::format::{Format, line};
use super::survey::{ClusterVerdict, Survey, name};
use super::terminal::Terminal;
use super::{CommandOutput, Context, Failure};

#[derive(Debug, clap::Args)]
pub(crate) struct HealthCommand {
    /// Wait until this node can be restarted without losing quorum [default ID: `RAFT_ID`].
    ///
    /// Exits with code 0 once the other voters form a healthy quorum, or if waiting would not
    /// help. Stop the node within 30 s: for that long, --can-stop checks for other nodes count it
    /// as stopped.
    #[arg(long, value_name = "ID", value_parser = node_id)]
    #[expect(clippy::option_option, reason = "the option and its value are both optional")]
    can_stop: Option<Option<u64>>,

    /// With --can-stop in a stop hook: do not block a full cluster shutdown.
    ///
    /// Also exits once all healthy voters have been waiting with this option for 40 s. If the
    /// cluster file or certificate is unreadable, retries until the timeout.
    #[arg(long, requires = "can_stop", hide_short_help = true)]
    allow_shutdown: bool,
}

impl HealthCommand {
    /// Returns the `--can-stop` request, if any.
    pub(super) fn stop_request(&self) -> Result<Option<StopRequest>, Failure> {
        let Some(id) = self.can_stop else { return Ok(None) };
        let is_local = id.is_none();
        let id = match id {
            Some(id) => id,
            None => local_id()?,
        };
        Ok(Some(StopRequest { id, is_local, allows_shutdown: self.allow_shutdown }))
    }

    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        if let Some(request) = self.stop_request()? {
            let connect = || Ok(context.target.clone());
            return request.run(context.format, context.timeout, connect).await;
        }
        let survey = Survey::collect(context).await;
        let verdict = survey.verdict();
        let data = match context.format {
            Format::Json => line(&json(&survey, &verdict)),
            Format::Raw => format!("{}\n", verdict.health.name()).into_bytes(),
            Format::Table => nodes(&survey, &verdict).into_bytes(),
            Format::Text => text(&survey, &verdict).into_bytes(),
        };
        Ok(CommandOutput { code: verdict.health.code(), ..CommandOutput::from_data(data) })
    }
}

/// The local node's ID, from the environment.
fn local_id() -> Result<u64, Failure> {
    let hint = Some("use --can-stop ID, or set RAFT_ID");
    let id = std::env::var("RAFT_ID").unwrap_or_default();
    if id.is_empty() {
        return Err(Failure::usage("--can-stop requires a node ID".to_owned(), hint));
    }
    node_id(&id).map_err(|reason| Failure::usage(format!("RAFT_ID: {reason}"), hint))
}

fn text(survey: &Survey, verdict: &ClusterVerdict) -> String {
    let nodes = nodes(survey, verdict);
    let mut text = format!("{nodes}{}   {}\n", verdict.health.name(), verdict.line());
    for problem in verdict.problems.iter().filter(|problem| problem.node.is_none()) {
        text.extend([&problem.text, "\n"]);
    }
    let Some(terminal) = Terminal::detect(&std::io::stdout()) else { return text };
    text.lines().map(|line| terminal.fold(line, 2) + "\n").collect()
}

/// A node's one-word health status, with the reason if it is not `ready`.
struct NodeHealth {
    id: Option<u64>,
    addr: String,
    status: &'static str,
    reason: String,
}

fn node_health(survey: &Survey, verdict: &ClusterVerdict) -> Vec<NodeHealth> {
    let evaluate = |node: &raft_sdk::internal::NodeStatus| {
        let id = survey.id(node);
        let (status, reason) = match &node.status {
            Err(fault) => ("DOWN", fault.to_string()),
            Ok(report) => {
                let problems = verdict.problems.iter().filter(|problem| problem.node == id);
                let mut reason: Vec<&str> = problems.map(|problem| &*problem.text).collect();
                if report.leader_id == 0 {
                    reason.push("it has no leader");
                } else if verdict.leader != Some((report.leader_id, report.term)) {
                    reason.push("it is not following the leader of the latest term");
                }
                (if reason.is_empty() { "ready" } else { "degraded" }, reason.join("; "))
            }
        };
        NodeHealth { id, addr: node.addr.clone(), status, reason }
    };
    survey.nodes.iter().map(evaluate).collect()
}

fn nodes(survey: &Survey, verdict: &ClusterVerdict) -> String {
    let rows = node_health(survey, verdict).into_iter();
    let rows = rows.map(|node| [name(node.id), node.addr, node.status.to_owned(), node.reason]);
    table(["NODE", "ADDRESS", "HEALTH", ""], rows)
}

fn json(survey: &Survey, verdict: &ClusterVerdict) -> Value {
    let node = |NodeHealth { id, addr, status, reason }| {
        let reason = (!reason.is_empty()).then_some(reason);
        json!({ "id": id, "addr": addr, "health": status.to_ascii_lowercase(), "error": reason })
    };
    let nodes: Vec<Value> = node_health(survey, verdict).into_iter().map(node).collect();
    let problems: Vec<&str> = verdict.all_problems().map(|problem| &*problem.text).collect();
    json!({
        "schema": "raft-health/1",
        "health": verdict.health.name(),
        "leader": verdict.leader.map(|(node, _)| node),
        "nodes": nodes,
        "problems": problems,
    })
}
