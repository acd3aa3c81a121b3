//! The `del` command.

use std::ffi::OsString;

use bytes::Bytes;
use raft_output::bytes_json;
use raft_sdk::Keys;
use raft_sdk::internal::commands;
use serde_json::json;

use super::format::{Format, render_write};
use super::{CommandOutput, Context, Failure, into_bytes, quoted};

#[derive(Debug, clap::Args)]
pub(crate) struct Del {
    /// The key. Use `--` before a key that starts with a dash.
    #[arg(required_unless_present = "all")]
    key: Option<OsString>,
    /// Atomically delete all keys that start with KEY, and print the count. KEY must not be empty.
    #[arg(long)]
    prefix: bool,
    /// Delete all keys in the store.
    #[arg(long, conflicts_with_all = ["key", "prefix"])]
    all: bool,
}

impl Del {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let key = self.key.map_or_default(into_bytes);
        if self.prefix && key.is_empty() {
            let hint = "nothing was deleted. `del --all` deletes all keys";
            return Err(Failure::usage("the prefix is empty".to_owned(), Some(hint)));
        }
        if self.prefix || self.all {
            return delete_many(key, context).await;
        }
        let error_prefix = format!("could not delete {}", quoted(&key));
        let outcome = commands::delete(&context.client, key.clone()).await;
        let done = outcome.map_err(|error| Failure::from(error).context(&error_prefix))?;
        let existed = done.value;
        let needs_note = !existed && context.format != Format::Json;
        let note = needs_note.then(|| format!("{} was not set", quoted(&key)));
        let fields = json!({ "key": bytes_json(&key), "existed": existed });
        let data = render_write(context.format, "del", &done.receipt, String::new(), fields);
        Ok(CommandOutput { note, ..CommandOutput::from_data(data) })
    }
}

/// Deletes the keys with this prefix. An empty prefix means `--all`.
async fn delete_many(prefix: Bytes, context: &Context) -> Result<CommandOutput, Failure> {
    let keys = if prefix.is_empty() { Keys::all() } else { Keys::prefix(prefix.clone()) };
    let outcome = commands::delete_keys(&context.client, keys).await;
    let done =
        outcome.map_err(|error| Failure::from(error).context("could not delete the keys"))?;
    let text = format!("deleted {} key{}\n", done.value, if done.value == 1 { "" } else { "s" });
    let fields = json!({ "prefix": bytes_json(&prefix), "deleted": done.value });
    Ok(CommandOutput::from_data(render_write(
        context.format,
        "del-prefix",
        &done.receipt,
        text,
        fields,
    )))
}
