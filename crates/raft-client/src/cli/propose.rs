//! The `propose` and `query` commands, which also work with custom state machines.

use std::ffi::OsString;

use bytes::Bytes;
use raft_console::table::table;
use raft_output::{bytes_json, printable};
use raft_sdk::internal::commands;
use raft_sdk::{ClientError, Consistency, Receipt};
use serde_json::json;

use super::bytes::verbatim;
use super::format::{Format, line, object, receipt_json, render_write};
use super::{CommandOutput, Context, Failure, bare_value, read_value};

#[derive(Debug, clap::Args)]
#[command(after_help = r#"Examples:
  raft-client propose --raw 'add 5'
  raft-client propose --raw '{"Deposit":{"account":"a","amount":5}}'"#)]
pub(crate) struct Propose {
    /// The data. `-` reads it from standard input, `@FILE` from a file.
    ///
    /// `@@` escapes a leading @. After `--`, the data is literal.
    data: OsString,
    /// Send DATA unchanged to any state machine, and print its result.
    #[arg(long)]
    pub(super) raw: bool,
}

impl Propose {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let data = read_value(self.data, context)?;
        if self.raw {
            let done = context.client.propose(data).await.map_err(to_failure("command"))?;
            return Ok(result("raft-propose-raw/1", &done.result, &done.receipt, context));
        }
        let done = commands::propose_data(&context.client, data)
            .await
            .map_err(|error| Failure::from(error).context("could not append the entry"))?;
        let receipt = done.receipt;
        let text =
            format!("index {} term {} leader n{}\n", receipt.index, receipt.term, receipt.leader);
        let fields = json!({ "count": done.value });
        Ok(CommandOutput::from_data(render_write(
            context.format,
            "propose",
            &receipt,
            text,
            fields,
        )))
    }
}

#[derive(Debug, clap::Args)]
pub(crate) struct Query {
    /// The query. `-` reads it from standard input, `@FILE` from a file.
    ///
    /// `@@` escapes a leading @. After `--`, the query is literal.
    data: OsString,
    /// Read from any node without contacting the leader. The result may be stale.
    #[arg(long)]
    stale: bool,
}

impl Query {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let query = read_value(self.data, context)?;
        let consistency = if self.stale { Consistency::Stale } else { Consistency::Linearizable };
        let found = context.client.query(query, consistency).await.map_err(to_failure("query"))?;
        Ok(result("raft-query/1", &found.value, &found.receipt, context))
    }
}

/// Converts a command or query error.
fn to_failure(kind: &str) -> impl Fn(ClientError) -> Failure {
    move |error| {
        Failure::from_state_machine_error(error).context(&format!("could not run the {kind}"))
    }
}

/// The state machine's result in the requested format.
fn result(schema: &str, result: &Bytes, receipt: &Receipt, context: &Context) -> CommandOutput {
    CommandOutput::from_data(match context.format {
        Format::Text => bare_value(result, context),
        Format::Raw => verbatim(result),
        Format::Table => {
            table(["RESULT", "INDEX"], [[printable(result), receipt.index.to_string()]]).into()
        }
        Format::Json => {
            line(&object(schema, json!({ "result": bytes_json(result) }), receipt_json(receipt)))
        }
    })
}
