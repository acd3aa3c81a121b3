//! The `cas` command.

use std::ffi::OsString;

use raft_console::exit::ProgramExit;
use raft_sdk::CasOutcome;
use serde_json::json;

use super::format::{Format, bytes_json, render_write};
use super::{CommandOutput, Context, Failure, into_bytes, quoted, read_value, shortened};

#[derive(Debug, clap::Args)]
pub(crate) struct Cas {
    /// The key.
    key: OsString,
    /// The expected value. `-`, `@FILE` and `@@` have the same meaning as in the new value.
    old: OsString,
    /// The new value. `-` reads standard input, `@FILE` reads a file, and `@@` escapes a leading @.
    /// Use `--` before a value that starts with a dash.
    new: OsString,
}

impl Cas {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let key = into_bytes(self.key);
        let name = quoted(&key);
        if self.old == "-" && self.new == "-" {
            let message = "only one of the values can come from standard input".to_owned();
            return Err(Failure::usage(
                message,
                Some("read the other value from a file, with @FILE"),
            ));
        }

        let old = read_value(self.old, context)?;
        let new = read_value(self.new, context)?;
        let outcome =
            context.client.cas(key.clone(), Some(old), Some(new)).await.map_err(|error| {
                Failure::from(error).context(&format!("could not change {name}"))
            })?;

        let (swapped, actual, note) = match &outcome.value {
            CasOutcome::Swapped => (true, None, None),
            CasOutcome::Mismatch(Some(actual)) => (
                false,
                Some(bytes_json(actual)),
                Some(format!("{name} has the value {}", shortened(actual))),
            ),
            CasOutcome::Mismatch(None) => (false, None, Some(format!("{name} is not set"))),
        };
        let fields = json!({ "key": bytes_json(&key), "swapped": swapped, "actual": actual });
        let data = match context.format {
            Format::Table | Format::Raw if !swapped => Vec::new(),
            format => render_write(format, "cas", &outcome.receipt, String::new(), fields),
        };
        let note = if context.format == Format::Json { None } else { note };
        Ok(CommandOutput {
            data,
            note,
            code: if swapped { ProgramExit::Done } else { ProgramExit::NotFound },
            ..CommandOutput::default()
        })
    }
}
