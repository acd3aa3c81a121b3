//! The `get` command.

use std::ffi::OsString;

use bytes::Bytes;
use raft_console::exit::ProgramExit;
use raft_console::table::table;
use raft_output::{bytes_json, pair_json, printable};
use raft_sdk::Read;
use raft_sdk::internal::commands;
use serde_json::{Value, json};

use super::bytes::verbatim;
use super::format::{Format, line, object, receipt_json};
use super::range::{Selection, keys_to_read};
use super::{CommandOutput, Context, Failure, bare_value, into_bytes, quoted};

#[derive(Debug, clap::Args)]
pub(crate) struct Get {
    /// The key. Use `--` before a key that starts with a dash.
    key: OsString,
    /// Print all keys that start with KEY and their values, like `range`.
    #[arg(long)]
    prefix: bool,
    #[command(flatten)]
    selection: Selection,
}

impl Get {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let key = into_bytes(self.key);
        let selection = self.selection;
        if self.prefix || selection.keys_only || selection.count {
            return selection.print(keys_to_read(key, self.prefix), context).await;
        }
        if selection.revision.is_some() {
            return at_revision(&key, selection.read(keys_to_read(key.clone(), false)), context)
                .await;
        }
        let consistency = selection.consistency();
        let error_prefix = format!("could not read {}", quoted(&key));
        let outcome = commands::get(&context.client, key.clone(), consistency).await;
        let found = outcome.map_err(|error| Failure::from(error).context(&error_prefix))?;
        let receipt = found.receipt;
        let code = if found.value.is_some() { ProgramExit::Done } else { ProgramExit::NotFound };
        if context.format == Format::Json {
            let value = found.value.as_deref().map_or(Value::Null, bytes_json);
            let fields =
                json!({ "key": bytes_json(&key), "found": found.value.is_some(), "value": value });
            let data = line(&object("raft-get/1", fields, receipt_json(&receipt)));
            return Ok(CommandOutput { code, ..CommandOutput::from_data(data) });
        }
        let Some(value) = found.value else {
            let note = Some(format!("{} is not set", quoted(&key)));
            return Ok(CommandOutput { note, code, ..CommandOutput::default() });
        };
        Ok(CommandOutput::from_data(match context.format {
            Format::Raw => verbatim(&value),
            Format::Table => {
                let row = [printable(&key), printable(&value), receipt.index.to_string()];
                table(["KEY", "VALUE", "INDEX"], [row]).into_bytes()
            }
            Format::Text | Format::Json => bare_value(&value, context),
        }))
    }
}

async fn at_revision(key: &Bytes, read: Read, context: &Context) -> Result<CommandOutput, Failure> {
    let error_prefix = format!("could not read {}", quoted(key));
    let outcome = context.client.kv().read(read).await;
    let found = outcome.map_err(|error| Failure::from(error).context(&error_prefix))?;
    let revision = found.revision;
    let pair = found.pairs.first();
    let code = if pair.is_some() { ProgramExit::Done } else { ProgramExit::NotFound };
    let done = match (pair, context.format) {
        (_, Format::Json) => {
            let fields = json!({ "key": bytes_json(key), "found": pair.is_some(), "value": null, "revision": revision });
            CommandOutput::from_data(line(&object(
                "raft-get/1",
                fields,
                pair.map(pair_json).into(),
            )))
        }
        (None, _) => {
            let note = Some(format!("{} is not set at revision {revision}", quoted(key)));
            CommandOutput { note, ..CommandOutput::default() }
        }
        (Some(pair), Format::Raw) => CommandOutput::from_data(verbatim(&pair.value)),
        (Some(pair), Format::Table) => {
            let row = [printable(key), printable(&pair.value), pair.mod_revision.to_string()];
            CommandOutput::from_data(table(["KEY", "VALUE", "REVISION"], [row]))
        }
        (Some(pair), Format::Text) => CommandOutput::from_data(bare_value(&pair.value, context)),
    };
    Ok(CommandOutput { code, ..done })
}
