//! The `load` command.
//!
//! It reads the whole input once to validate it, and a second time to write it. Each batch is one
//! transaction, and starts after the previous one, so a failure has a single position in the file.

mod source;
mod writer;

use std::io::Write as _;
use std::path::PathBuf;
use std::time::Duration;

use futures_util::FutureExt as _;
use raft_console::exit::ProgramExit;
use raft_console::numbers::{binary_size, counted, grouped};
use raft_output::bytes_json;
use serde_json::{Value, json};
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::sleep;

use self::source::Source;
use self::writer::{Counts, Stopped, Writer};
use super::format::{Format, line, object};
use super::output::{Stderr, in_background};
use super::terminal::Terminal;
use super::{CommandOutput, Context, Failure, quoted};

const DETAILS: &str = "\
The whole input is validated before anything is written. A pipe is first copied to a temporary file in TMPDIR. A file \
that you write yourself needs only lines such as {\"key\": \"a\", \"value\": \"b\"}.

A key that already has the same value is left alone. So is a key with a different value, unless --overwrite is given, and \
the command then exits with code 7. It never deletes a key, and is safe to repeat after a failure. If the input has a key twice, the second line meets the value of the first.

A key with a lease is attached to that lease again. If the lease has ended, the key is skipped, because it would have \
been deleted with it.

The keys get new revisions. They are written in batches, so other clients can see a partial load.";

/// The length of the progress bar.
const BAR_COLUMNS: u64 = 30;

/// How long a batch may take after a signal, so that its outcome is known.
const GRACE_PERIOD: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
#[command(after_long_help = DETAILS)]
pub(crate) struct Load {
    /// The output of `dump` [default: standard input].
    #[arg(value_name = "FILE|-")]
    file: Option<PathBuf>,
    /// Also write the keys that have a different value or lease.
    #[arg(long)]
    overwrite: bool,
    /// Show what would change, without changing any key. This checks neither the quota, the size
    /// limit for writes, nor the permission to write.
    #[arg(long)]
    pub(super) dry_run: bool,
}

impl Load {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let path = self.file.clone().filter(|path| path.as_os_str() != "-");
        if path.is_none() && context.is_shell {
            let message = "in the shell, standard input has the commands".to_owned();
            return Err(Failure::usage(message, Some("specify a file")));
        }
        let source = in_background(move || Source::validate(path.as_deref())).await?;
        let (keys, bytes) = (source.keys, source.bytes);

        let mut writer = Writer::new(context, self.overwrite, self.dry_run);
        let written = write_all(source, &mut writer, context).await;
        show_progress(context, None);
        let counts = writer.counts;
        written.map_err(|stopped| self.failure(stopped, &counts))?;

        let data = match context.format {
            Format::Json => {
                line(&object("raft-load/1", self.json(&counts, keys, bytes), Value::Null))
            }
            _ => self.text(&counts, keys, bytes).into(),
        };
        let code = if counts.different > 0 { ProgramExit::NotFound } else { ProgramExit::Done };
        let may_have_changed = !self.dry_run && counts.written() > 0;
        Ok(CommandOutput { code, may_have_changed, ..CommandOutput::from_data(data) })
    }

    fn text(&self, counts: &Counts, keys: u64, bytes: u64) -> String {
        let verb = if self.dry_run { "would write" } else { "wrote" };
        let total = format!("{} ({})", counted(keys, "key"), binary_size(bytes));
        let examples: Vec<String> = counts.examples.iter().map(|key| quoted(key)).collect();
        let different = format!(
            "with a different value, which only --overwrite replaces: {}{}",
            examples.join(", "),
            if (examples.len() as u64) < counts.different { ", …" } else { "" }
        );
        let details = [
            (counts.overwritten, "of these over a different value"),
            (counts.unchanged, "already with the same value"),
            (counts.expired, "skipped, because the lease has ended"),
            (counts.different, &different),
        ];
        let details = details.into_iter().filter(|(count, _)| *count > 0);
        let details = details.map(|(count, text)| format!("  {} {text}\n", grouped(count)));
        format!("{verb} {} of {total}\n", grouped(counts.written())) + &details.collect::<String>()
    }

    fn json(&self, counts: &Counts, keys: u64, bytes: u64) -> Value {
        json!({
            "dry_run": self.dry_run,
            "keys": keys,
            "bytes": bytes,
            "created": counts.created,
            "overwritten": counts.overwritten,
            "unchanged": counts.unchanged,
            "expired": counts.expired,
            "different": counts.different,
            "different_keys": counts.examples.iter().map(|key| bytes_json(key)).collect::<Value>(),
        })
    }

    /// Adds to a failure what has been written.
    fn failure(
        &self,
        Stopped { failure, line, unknown_until }: Stopped,
        counts: &Counts,
    ) -> Failure {
        if self.dry_run {
            return *failure;
        }
        let written = counted(counts.written(), "key");
        let rest = match unknown_until {
            Some(last) => format!("lines {line} to {last} may have been loaded, and no later one"),
            None => "no later line was loaded".to_owned(),
        };
        let kept = match counts.different {
            0 => String::new(),
            count => format!(", and kept {}", counted(count, "different value")),
        };
        let position = format!(
            "stopped before line {line}, after writing {written}{kept}; {rest}. The next batch failed"
        );
        let failure = failure.context(&position);
        if unknown_until.is_some() || failure.base.hint.is_none() {
            return failure.with_final_hint("it is safe to load the same input again");
        }
        failure
    }
}

/// Writes the batches in order. After a signal, the current one has a moment to complete.
async fn write_all(source: Source, writer: &mut Writer, context: &Context) -> Result<(), Stopped> {
    let stopped = |failure, line| Stopped { failure: Box::new(failure), line, unknown_until: None };
    let listen = |kind| {
        let failed = |error| Failure::internal(format!("could not listen for signals: {error}"));
        signal(kind).map_err(|error| stopped(failed(error), 1))
    };
    let mut interrupt = listen(SignalKind::interrupt())?;
    let mut terminate = listen(SignalKind::terminate())?;
    let signalled = async {
        tokio::select! {
            _ = interrupt.recv() => (),
            _ = terminate.recv() => (),
        }
    }
    .shared();
    let interrupted = || Failure::new(ProgramExit::Interrupted, "interrupted".to_owned(), None);

    let keys = source.keys;
    let mut batches = source.batches();
    let mut next_line = 1;
    loop {
        show_progress(context, Some((writer.counts.total(), keys)));
        let batch = tokio::select! {
            biased;
            () = signalled.clone() => Err(interrupted()),
            batch = batches.recv() => batch.transpose(),
        };
        let Some(batch) = batch.map_err(|failure| stopped(failure, next_line))? else {
            return Ok(());
        };
        next_line = batch.last().map_or(next_line, |record| record.line + 1);
        let given_up = signalled.clone().then(|()| sleep(GRACE_PERIOD));
        tokio::select! {
            written = writer.write(batch) => written?,
            () = given_up => return Err(writer.stopped(interrupted(), true)),
        }
    }
}

/// Draws the keys done and their total on a terminal. `None` erases the line.
fn show_progress(context: &Context, progress: Option<(u64, u64)>) {
    let terminal = Terminal::detect(&std::io::stderr());
    let Some(terminal) = terminal.filter(|_| context.format != Format::Json) else { return };
    let text = progress.map_or_default(|(done, keys)| {
        let filled = BAR_COLUMNS * done / keys.max(1);
        let bar = (0..BAR_COLUMNS).map(|column| if column < filled { '#' } else { '.' });
        format!("[{}] {} of {}", bar.collect::<String>(), grouped(done), counted(keys, "key"))
    });
    let text: String = text.chars().take(terminal.columns.saturating_sub(1)).collect();
    drop(Stderr.write_all(format!("\r\x1b[K{text}").as_bytes()));
}
