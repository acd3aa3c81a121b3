//! Standard output, which may be a terminal, a file or a pipe.

#[cfg(test)]
mod golden;

use std::io::{self, ErrorKind, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anstream::AutoStream;
use raft_console::queued_writer::QueuedWriter;

use crate::exit::{Failure, ProgramExit};

#[cfg(test)]
pub(crate) use golden::expect_view;
pub(crate) use raft_console::width::TextWidth;

/// Writes lines until the reader closes the pipe, as `head` does. A broken pipe is not an error:
/// later lines are dropped, and the nodes keep running.
#[derive(Debug)]
pub(crate) struct Output {
    destination: Destination,
    state: Arc<OutputState>,
}

/// Errors that the writer has observed.
#[derive(Debug, Default)]
struct OutputState {
    /// The reader has closed the output.
    closed: AtomicBool,
    /// Some output was lost because the disk was full.
    full: AtomicBool,
}

#[derive(Debug)]
enum Destination {
    /// Blocking writes.
    Direct(Stream<AutoStream<io::Stdout>>),
    Live(QueuedWriter),
}

/// Writes to the output, and records errors. After a disk-full error, it still attempts the next
/// line, because space may have been freed.
#[derive(Debug)]
struct Stream<W> {
    sink: W,
    state: Arc<OutputState>,
    /// Whether the last line may be incomplete.
    torn: bool,
}

impl<W> Stream<W> {
    fn new(sink: W, state: &Arc<OutputState>) -> Self {
        Self { sink, state: Arc::clone(state), torn: false }
    }
}

/// How long to wait at exit for queued lines to be flushed.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(10);

/// Why output was lost, if any was.
static LOSS_REASON: OnceLock<String> = OnceLock::new();

/// Returns an error if output was lost to a full disk or a stalled reader. A script must not
/// mistake missing output for success.
pub(crate) fn write_error() -> Option<Failure> {
    let reason = LOSS_REASON.get()?;
    Some(Failure::new(
        ProgramExit::Internal,
        format!("could not write to standard output: {reason}"),
    ))
}

fn record_output_loss(reason: &str) {
    LOSS_REASON.get_or_init(|| reason.to_owned());
}

/// This binary as the user invoked it: by path, or by name if it was found in `PATH`.
pub(crate) fn invoked_name() -> String {
    let started = std::env::args_os().next().unwrap_or_default();
    let started = started.to_string_lossy();
    if started.contains('/') { started.into_owned() } else { "chaos-ctl".to_owned() }
}

/// Shell-quotes a word.
pub(crate) fn quoted(word: &str) -> String {
    let is_plain = |symbol: char| symbol.is_alphanumeric() || "-_./=:,+@%".contains(symbol);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// Substitutes [`invoked_name()`] into commands such as `chaos-ctl status`, so that the user can
/// run them as printed.
pub(crate) fn with_invoked_name(message: &str) -> String {
    message.replace("`chaos-ctl ", &format!("`{} ", quoted(&invoked_name())))
}

/// Removes the escape sequences and control characters from a line of another program's output.
pub(crate) fn printable(line: &str) -> String {
    anstream::adapter::strip_str(line).to_string().replace(char::is_control, " ")
}

/// Writes a message to standard error. A stalled reader cannot prevent the process from exiting.
pub(crate) fn print_stderr(message: &str) {
    let width = TextWidth::of_stderr();
    let message = with_invoked_name(message);
    let message: String = message.lines().map(|line| width.fold(line, 2) + "\n").collect();
    match QueuedWriter::start(io::stderr(), |_dropped| ()) {
        Ok(stderr) => {
            stderr.push(message.as_bytes());
            stderr.flush(FLUSH_TIMEOUT);
        }
        Err(_no_thread) => drop(io::stderr().write_all(message.as_bytes())),
    }
}

/// Writes a line to standard error without blocking.
pub(crate) fn warn(message: &str) {
    let line = format!("warning: {message}\n");
    let thread = std::thread::Builder::new();
    // If the thread cannot be spawned, the line is lost.
    drop(thread.spawn(move || drop(io::stderr().write_all(line.as_bytes()))));
}

impl Output {
    /// Standard output, with colours if the terminal supports them.
    pub(crate) fn stdout() -> Self {
        let state = Arc::default();
        let sink = AutoStream::auto(io::stdout());
        Self { destination: Destination::Direct(Stream::new(sink, &state)), state }
    }

    /// Non-blocking standard output, for commands that supervise nodes and time faults. If the
    /// reader stalls, as a terminal does after Ctrl-S, lines are queued. When the queue is full,
    /// the oldest lines are dropped, and their number is printed to standard error.
    pub(crate) fn live() -> Self {
        let state = Arc::default();
        let sink = Stream::new(AutoStream::auto(io::stdout()), &state);
        let queue = QueuedWriter::start(sink, |dropped| {
            record_output_loss("it was not read in time");
            let message = "some output was dropped here, because it was not read in time";
            drop(writeln!(io::stderr(), "{dropped} {message}"));
        });
        match queue {
            Ok(queue) => Self { destination: Destination::Live(queue), state },
            Err(_no_thread) => Self::stdout(),
        }
    }

    /// Writes a line.
    pub(crate) fn line(&mut self, text: &str) {
        let line = format!("{text}\n");
        match &mut self.destination {
            // The stream itself records errors.
            Destination::Direct(stream) => drop(stream.write_all(line.as_bytes())),
            Destination::Live(queue) => queue.push(line.as_bytes()),
        }
    }

    /// Whether output was lost to a closed pipe or a full disk.
    pub(crate) fn is_broken(&self) -> bool {
        self.is_closed() || self.is_full()
    }

    /// Whether the reader has closed the output.
    pub(crate) fn is_closed(&self) -> bool {
        self.state.closed.load(Ordering::Relaxed)
    }

    /// Whether output was lost to a full disk.
    pub(crate) fn is_full(&self) -> bool {
        self.state.full.load(Ordering::Acquire)
    }
}

impl Drop for Output {
    fn drop(&mut self) {
        if let Destination::Live(queue) = &self.destination
            && !queue.flush(FLUSH_TIMEOUT)
        {
            record_output_loss("the last lines were not read");
        }
    }
}

impl<W: Write> Write for Stream<W> {
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        self.write_all(text).map(|()| text.len())
    }

    fn write_all(&mut self, text: &[u8]) -> io::Result<()> {
        if self.state.closed.load(Ordering::Relaxed) {
            return Ok(());
        }
        let before = if self.torn { self.sink.write_all(b"\n") } else { Ok(()) };
        let written =
            before.and_then(|()| self.sink.write_all(text)).and_then(|()| self.sink.flush());
        self.torn = written.is_err();
        match &written {
            Err(error)
                if matches!(
                    error.kind(),
                    ErrorKind::StorageFull | ErrorKind::QuotaExceeded | ErrorKind::FileTooLarge
                ) =>
            {
                // Store the reason before the flag, because a run that sees the flag reads the
                // reason.
                record_output_loss(&error.to_string());
                self.state.full.store(true, Ordering::Release);
                // Let the writer continue with the next line.
                Ok(())
            }
            Err(_) => {
                self.state.closed.store(true, Ordering::Relaxed);
                written
            }
            Ok(()) => written,
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
