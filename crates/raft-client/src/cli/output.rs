//! Command output: data on standard output, messages on standard error.

use std::io::{self, Write};
use std::sync::OnceLock;
use std::time::Duration;

use raft_console::exit::ProgramExit;
use raft_console::queued_writer::QueuedWriter;
use raft_output::{escape_controls, json_text};
use serde_json::json;

use super::Failure;
use super::format::Format;
use super::terminal::Terminal;

/// The result of a command.
#[derive(Debug, Default)]
pub(crate) struct CommandOutput {
    /// Data for standard output.
    pub(crate) data: Vec<u8>,
    /// A message for standard error.
    pub(crate) note: Option<String>,
    pub(crate) code: ProgramExit,
    /// The exit code of a nested command, as run by `lock` or `shell`. It overrides `code`.
    pub(crate) exit_code: Option<u8>,
    /// Whether the command may have changed data, members or the leader.
    pub(crate) may_have_changed: bool,
}

impl CommandOutput {
    pub(crate) fn from_data(data: impl Into<Vec<u8>>) -> Self {
        Self { data: data.into(), ..Self::default() }
    }

    pub(crate) fn process_exit_code(&self) -> u8 {
        self.exit_code.unwrap_or(self.code.exit_code())
    }

    /// Writes the data to standard output, and returns the rest of the result.
    pub(crate) fn emit_data(self) -> Result<Self, Failure> {
        match emit(&self.data) {
            Ok(_is_open) => Ok(Self { data: Vec::new(), ..self }),
            Err(failure) if self.may_have_changed => Err(failure.after_change()),
            Err(failure) => Err(failure),
        }
    }
}

/// Writes to standard output. Returns `false` if the reader has closed it, which is not an error.
pub(crate) fn emit(data: &[u8]) -> Result<bool, Failure> {
    Stderr::finish();
    // Avoid locking standard output needlessly: another thread may be holding the lock, blocked on
    // a stalled reader.
    if data.is_empty() {
        return Ok(true);
    }
    let mut stdout = io::stdout().lock();
    match stdout.write_all(data).and_then(|()| stdout.flush()) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        Err(error) => {
            Err(Failure::internal(format!("could not write to standard output: {error}")))
        }
    }
}

/// Prints on another thread, so that the runtime keeps serving the connections, even while the
/// reader is slow.
pub(crate) async fn in_background<T: Send + 'static>(
    print: impl FnOnce() -> Result<T, Failure> + Send + 'static,
) -> Result<T, Failure> {
    let printed = tokio::task::spawn_blocking(print).await;
    printed.map_err(|error| Failure::internal(format!("the output thread failed: {error}")))?
}

/// Non-blocking standard error. A separate thread does the writing, so that a stalled reader blocks
/// neither the workload nor signal handling.
pub(crate) struct Stderr;

/// How long to wait for the reader to drain the messages.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// The thread that writes standard error. It starts with the first message. `None` if the system
/// cannot start a thread.
static STDERR: OnceLock<Option<QueuedWriter>> = OnceLock::new();

impl Stderr {
    fn writer() -> Option<&'static QueuedWriter> {
        STDERR.get_or_init(|| QueuedWriter::start(io::stderr(), |_dropped| ()).ok()).as_ref()
    }

    /// Whether all messages have been written. Short-lived messages, such as progress updates,
    /// should only be sent when idle.
    pub(crate) fn is_idle() -> bool {
        Self::writer().is_none_or(QueuedWriter::is_idle)
    }

    /// Waits up to [`FLUSH_TIMEOUT`] for all messages to be written.
    pub(crate) fn finish() {
        if let Some(Some(writer)) = STDERR.get() {
            writer.flush(FLUSH_TIMEOUT);
        }
    }
}

impl Write for Stderr {
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        match Self::writer() {
            Some(writer) => writer.push(text),
            None => io::stderr().write_all(text)?,
        }
        Ok(text.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Writes a line to standard error. Ignores errors, because there is no other place to report them.
pub(crate) fn print_stderr(line: &str) {
    drop(Stderr.write_all(format!("{line}\n").as_bytes()));
}

/// Writes a message to standard error. With `--output json`, the message is an object that contains
/// its level.
pub(crate) fn print_message(format: Format, level: &str, line: &str) {
    match format {
        Format::Json => print_stderr(&json_text(&json!({ "level": level, "message": line }))),
        Format::Text | Format::Table | Format::Raw => {
            let line = escape_controls(line.as_bytes());
            match Terminal::detect(&io::stderr()) {
                Some(terminal) => print_stderr(&terminal.fold(&line, 0)),
                None => print_stderr(&line),
            }
        }
    }
}

/// Prints a command's output or error, and waits briefly for standard error to be flushed. Returns
/// the exit code.
pub(crate) fn finish(outcome: Result<CommandOutput, Failure>, format: Format) -> u8 {
    let code = match outcome.and_then(CommandOutput::emit_data) {
        Ok(done) => {
            if let Some(note) = &done.note {
                print_message(format, "note", note);
            }
            done.process_exit_code()
        }
        Err(failure) => {
            print_stderr(&match format {
                Format::Json => json_text(&failure.json()),
                Format::Text | Format::Table | Format::Raw => {
                    escape_controls(failure.to_string().as_bytes())
                }
            });
            failure.base.code.exit_code()
        }
    };
    Stderr::finish();
    code
}
