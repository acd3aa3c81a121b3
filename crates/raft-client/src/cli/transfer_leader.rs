//! The `transfer-leader` command.

use raft_console::exit::ProgramExit;
use raft_console::numbers::{micros, tenths_of_millis};
use raft_sdk::{Client, LeaderInfo, TransferError};
use serde_json::json;

use super::address::node_id;
use super::format::{Format, line};
use super::{CommandOutput, Context, Failure};

pub(crate) const EXAMPLES: &str = "\
Examples:
  raft-client transfer-leader      to the node that the leader chooses
  raft-client transfer-leader n2   to n2

Exit code 4: the node is not a voter, or is still lagging, slow or unresponsive at the timeout.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct TransferLeader {
    /// The new leader, for example 2 or n2 [default: the voter with the most entries].
    #[arg(value_parser = node_id)]
    to: Option<u64>,
}

impl TransferLeader {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let client = &context.client;
        let timeout = client.options().operation_timeout;
        let done = match client.transfer_leadership(self.to, timeout).await {
            Ok(done) => done,
            Err(error) => return Err(self.to_failure(error, client).await),
        };
        let LeaderInfo { node, addr, term, .. } = &done.to;
        let text = match context.format {
            Format::Text if done.led_already() => {
                format!("n{node} {addr} term {term} is already the leader\n")
            }
            Format::Text | Format::Table | Format::Raw => {
                let took = tenths_of_millis(done.took);
                let before = &done.from;
                format!(
                    "n{} {} term {} -> n{node} {addr} term {term}   in {took}\n",
                    before.node, before.addr, before.term
                )
            }
            Format::Json => {
                let leader = |leader: &LeaderInfo| json!({ "node": leader.node, "addr": leader.addr, "term": leader.term });
                let report = json!({
                    "schema": "raft-transfer-leader/1",
                    "changed": !done.led_already(),
                    "from": leader(&done.from),
                    "to": leader(&done.to),
                    "elapsed_us": micros(done.took),
                });
                return Ok(CommandOutput::from_data(line(&report)));
            }
        };
        Ok(CommandOutput::from_data(text))
    }
}

impl TransferLeader {
    /// Converts an error. If the target is not a member, says so, because the leader would only
    /// report that it is not a voter.
    async fn to_failure(&self, error: TransferError, client: &Client) -> Failure {
        if matches!(error, TransferError::Refused { .. })
            && let Some(to) = self.to
            && let Ok(configuration) = client.configuration().await
            && configuration.member(to).is_none()
        {
            let hint = "`raft-client get-config` shows the members";
            return Failure::new(
                ProgramExit::Refused,
                format!("n{to} is not a member"),
                Some(hint),
            );
        }
        to_failure(error)
    }
}

fn to_failure(error: TransferError) -> Failure {
    match error {
        TransferError::Refused { by, message } => Failure::new(
            ProgramExit::Refused,
            format!("n{} is still the leader: {message}", by.node),
            Some("`raft-client status` shows the state of each node"),
        ),
        TransferError::Elsewhere { leader } => Failure::new(
            ProgramExit::Refused,
            format!("the leader transferred its leadership, but n{} was elected", leader.node),
            Some("try again"),
        ),
        TransferError::Client(error) => error.into(),
        _ => Failure::internal(error.to_string()),
    }
}
