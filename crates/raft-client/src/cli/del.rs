//! The `del` command.

use std::ffi::OsString;

use bytes::Bytes;
use raft_output::bytes_json;
use raft_sdk::internal::commands;
use raft_sdk::{Keys, Op, OpResult, Receipt, StoreError, Txn};
use serde_json::json;

use super::format::{Format, render_write};
use super::{CommandOutput, Context, Failure, into_bytes, print_stderr, quoted, shell_quoted};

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
        let (keys, error_prefix) = match (self.all, self.prefix) {
            (true, _) => (Keys::all(), "could not delete the keys".to_owned()),
            (_, true) => (Keys::prefix(&key), "could not delete the keys".to_owned()),
            _ => (Keys::one(&key), format!("could not delete {}", quoted(&key))),
        };
        let is_single = !self.all && !self.prefix;
        let deletion = delete(keys, is_single.then_some(&key), context).await;
        let deletion = deletion.map_err(|error| Failure::from(error).context(&error_prefix))?;
        let Deletion { count, revision, receipt } = deletion;

        let undo = revision.filter(|_| !is_single).map(|revision| undo(&key, revision, context));
        let (command, text, fields) = if is_single {
            let fields =
                json!({ "key": bytes_json(&key), "existed": count > 0, "revision": revision });
            ("del", String::new(), fields)
        } else {
            let text = format!("deleted {count} key{}\n", if count == 1 { "" } else { "s" });
            let prefix = bytes_json(&key);
            let fields =
                json!({ "prefix": prefix, "deleted": count, "revision": revision, "undo": undo });
            ("del-prefix", text, fields)
        };
        let data = render_write(context.format, command, &receipt, text, fields);
        let output = CommandOutput { may_have_changed: true, ..CommandOutput::from_data(data) };
        if context.format == Format::Json {
            return Ok(output);
        }
        // A note would be folded, and could then not be copied.
        let output = output.emit_data();
        match (revision, undo) {
            (Some(revision), Some(undo)) => {
                print_stderr(&format!(
                    "the deletion is revision {revision}. To undo it:\n  {undo}"
                ));
            }
            (Some(revision), None) => print_stderr(&format!("the deletion is revision {revision}")),
            (None, _) if is_single && count == 0 => {
                print_stderr(&format!("{} was not set", quoted(&key)));
            }
            (None, _) => (),
        }
        output
    }
}

struct Deletion {
    count: u64,
    /// `None` if nothing was deleted, or the store has no revisions yet.
    revision: Option<i64>,
    receipt: Receipt,
}

async fn delete(
    keys: Keys,
    single: Option<&Bytes>,
    context: &Context,
) -> Result<Deletion, StoreError> {
    if let Some(key) = single {
        commands::check_key(key)?;
    }
    let txn = Txn::new().then(Op::delete(keys));
    match (commands::transact(&context.client, txn).await, single) {
        (Err(StoreError::NotUpgraded), Some(key)) => {
            let done = commands::delete(&context.client, key.clone()).await?;
            Ok(Deletion { count: done.value.into(), revision: None, receipt: done.receipt })
        }
        (done, _) => {
            let done = done?;
            let deleted = |result| if let &OpResult::Deleted(count) = result { count } else { 0 };
            let count = done.value.results.iter().map(deleted).sum();
            let revision = (count > 0).then_some(done.value.revision);
            Ok(Deletion { count, revision, receipt: done.receipt })
        }
    }
}

/// The command that restores a prefix. An empty one is the whole store.
fn undo(prefix: &[u8], revision: i64, context: &Context) -> String {
    let program = &context.program;
    let keys = if prefix.is_empty() {
        String::new()
    } else {
        format!(" --prefix={}", shell_quoted(prefix))
    };
    format!("{program} dump{keys} --revision {} | {program} load", revision - 1)
}
