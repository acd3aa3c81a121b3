//! The `get-leader` command.

use std::time::{Duration, SystemTime};

use raft_console::table::table;
use raft_console::units::HumanDuration;
use raft_sdk::{Client, ClientError, LeaderInfo, Options};
use serde_json::json;
use tokio::time::{Instant, sleep_until};

use super::format::{Format, line};
use super::{CommandOutput, Context, Failure, emit, parse_timeout};

/// Poll interval for `--watch`.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// `--watch` reports no leader once the leader has been unresponsive for this long.
const LEADER_TIMEOUT: Duration = Duration::from_millis(700);

#[derive(Debug, clap::Args)]
pub(crate) struct GetLeader {
    /// Wait up to this long for the leader itself to respond [default: wait up to --timeout for any
    /// node to report a leader].
    #[arg(long, value_name = "TIME", value_parser = parse_timeout)]
    wait: Option<HumanDuration>,
    /// Print a timestamped line whenever the leader changes or is lost.
    #[arg(long)]
    watch: bool,
}

impl GetLeader {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let leader = match &self.wait {
            Some(wait) => confirmed_leader(&with_timeout(context, wait.0)).await,
            None if self.watch => return watch(context).await,
            None => context.client.get_leader().await,
        };
        if self.watch {
            leader?;
            return watch(context).await;
        }
        Ok(CommandOutput::from_data(render(&leader?, context.format)))
    }
}

fn render(leader: &LeaderInfo, format: Format) -> Vec<u8> {
    let LeaderInfo { node, addr, term, .. } = leader;
    match format {
        Format::Text => format!("n{node} {addr} term {term}\n").into_bytes(),
        Format::Raw => format!("{addr}\n").into_bytes(),
        Format::Table => {
            let row = [format!("n{node}"), addr.clone(), term.to_string()];
            table(["NODE", "ADDRESS", "TERM"], [row]).into_bytes()
        }
        Format::Json => line(&json!({
            "schema": "raft-get-leader/1", "node": node, "addr": addr, "term": term,
        })),
    }
}

fn with_timeout(context: &Context, operation_timeout: Duration) -> Client {
    let options = context.client.options().clone();
    let attempt_timeout = options.attempt_timeout.min(operation_timeout);
    let options = Options { operation_timeout, attempt_timeout, ..options };
    Client::with_certificate(options, context.target.certificate.clone())
}

/// The leader, if it confirms its leadership.
async fn confirmed_leader(client: &Client) -> Result<LeaderInfo, ClientError> {
    let configuration = client.configuration().await?;
    let addr = match configuration.member(configuration.leader) {
        Some(member) if !member.client.is_empty() => member.client.clone(),
        _ => client.get_leader().await?.addr,
    };
    Ok(LeaderInfo::new(configuration.leader, addr, configuration.term))
}

/// Prints every leader change until standard output is closed.
async fn watch(context: &Context) -> Result<CommandOutput, Failure> {
    let client = with_timeout(context, LEADER_TIMEOUT);
    // The last printed state. `Some(None)` means that there was no leader.
    let mut last: Option<Option<LeaderInfo>> = None;
    loop {
        let next = Instant::now() + POLL_INTERVAL;
        let current = confirmed_leader(&client).await.ok();
        if last.as_ref() != Some(&current) {
            if !emit(&event(current.as_ref(), context.format))? {
                return Ok(CommandOutput::default());
            }
            last = Some(current);
        }
        sleep_until(next).await;
    }
}

fn event(leader: Option<&LeaderInfo>, format: Format) -> Vec<u8> {
    let at = humantime::format_rfc3339_millis(SystemTime::now());
    match (leader, format) {
        (_, Format::Json) => line(&json!({
            "schema": "raft-get-leader/1",
            "at": at.to_string(),
            "node": leader.map(|leader| leader.node),
            "addr": leader.map(|leader| &leader.addr),
            "term": leader.map(|leader| leader.term),
        })),
        (Some(LeaderInfo { addr, .. }), Format::Raw) => format!("{addr}\n").into_bytes(),
        (None, Format::Raw) => b"\n".to_vec(),
        (Some(LeaderInfo { node, addr, term, .. }), Format::Text | Format::Table) => {
            format!("{at}  n{node} {addr} term {term}\n").into_bytes()
        }
        (None, Format::Text | Format::Table) => format!("{at}  no leader\n").into_bytes(),
    }
}
