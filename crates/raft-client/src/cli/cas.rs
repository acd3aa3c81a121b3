//! The `cas` command.

use std::ffi::OsString;

use raft_console::exit::ProgramExit;
use raft_output::bytes_json;
use raft_sdk::internal::commands::{self, CasOutcome};
use serde_json::json;

use super::format::{Format, render_write};
use super::value::ValueSource;
use super::{CommandOutput, Context, Failure, into_bytes, quoted, shortened};

#[derive(Debug, clap::Args)]
pub(crate) struct Cas {
    /// The key.
    key: OsString,
    /// The expected value. `-`, `@FILE` and `@@` have the same meaning as in the new value.
    old: OsString,
    /// The new value. `-` reads standard input, `@FILE` reads a file, and `@@` escapes a leading @.
    /// After `--`, values are literal.
    new: OsString,
}

impl Cas {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let key = into_bytes(self.key);
        let name = quoted(&key);
        let old = ValueSource::of_last(self.old, context.literals.before_last());
        let new = ValueSource::of_last(self.new, context.literals);
        if old == ValueSource::Stdin && new == ValueSource::Stdin {
            let message = "only one of the values can come from standard input".to_owned();
            return Err(Failure::usage(
                message,
                Some("read the other value from a file, with @FILE"),
            ));
        }

        let old = old.read(context)?;
        let new = new.read(context)?;
        let outcome = commands::cas(&context.client, key.clone(), Some(old), Some(new))
            .await
            .map_err(|error| Failure::from(error).context(&format!("could not change {name}")))?;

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
