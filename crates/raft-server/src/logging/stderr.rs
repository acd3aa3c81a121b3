//! Passes log lines to standard error.
//!
//! Standard error may be a pipe whose reader has stopped, or a file on a disk that hangs. Neither
//! may block the node, so a [`QueuedWriter`] queues the lines and writes them on its own thread.

use std::cell::Cell;
use std::io::{self, Write, stderr};
use std::sync::OnceLock;
use std::time::Duration;

use raft_console::queued_writer::QueuedWriter;

/// How long the process waits at its end until the last lines are read.
const LAST_LINES_MAX: Duration = Duration::from_secs(1);

/// The writer of this process. It is set once the writer's thread runs.
static WRITER: OnceLock<QueuedWriter> = OnceLock::new();

thread_local! {
    /// Whether this is the writer's thread, which writes its own lines directly.
    static IS_WRITER_THREAD: Cell<bool> = const { Cell::new(false) };
}

/// Starts the writer's thread. If the system cannot start a thread, each line is written by the
/// thread that logs it.
pub(super) fn start() {
    let writer = QueuedWriter::start(stderr(), |dropped| {
        IS_WRITER_THREAD.set(true);
        tracing::warn!(
            dropped,
            "dropped log lines, because the program that reads the log is too slow"
        );
    });
    if let Ok(writer) = writer {
        drop(WRITER.set(writer));
    }
}

/// Waits until all lines so far are written, but not longer than [`LAST_LINES_MAX`], because stderr
/// may have no active reader.
pub(crate) fn flush() {
    if let Some(writer) = WRITER.get() {
        writer.flush(LAST_LINES_MAX);
    }
}

/// The writer of the log. Each call of `write` contains one line, or several lines that belong
/// together.
pub(crate) struct Lines;

impl Write for Lines {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        match WRITER.get() {
            Some(writer) if !IS_WRITER_THREAD.get() => writer.push(line),
            _ => stderr().write_all(line)?,
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
