//! Non-blocking logging to standard error.
//!
//! Standard error may be a pipe whose reader has stopped, or a file on a hung disk. Neither
//! may block the node, so a [`QueuedWriter`] queues the lines and writes them on its own thread.

use std::cell::Cell;
use std::io::{self, Write, stderr};
use std::sync::OnceLock;
use std::time::Duration;

use raft_console::queued_writer::QueuedWriter;

/// How long to wait at exit for the remaining lines to be flushed.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// The process-wide writer, set once its thread is running.
static WRITER: OnceLock<QueuedWriter> = OnceLock::new();

thread_local! {
    /// Whether this is the writer thread, which writes its own lines directly.
    static IS_WRITER_THREAD: Cell<bool> = const { Cell::new(false) };
}

/// Starts the writer thread. If the system cannot start a thread, each line is written by the
/// thread that logs it.
pub(super) fn start() {
    let writer = QueuedWriter::start(stderr(), |dropped| {
        IS_WRITER_THREAD.set(true);
        tracing::warn!(dropped, "dropped log lines because the log consumer is too slow");
    });
    if let Ok(writer) = writer {
        drop(WRITER.set(writer));
    }
}

/// Flushes the queued lines, waiting at most [`FLUSH_TIMEOUT`], because stderr may have no active
/// reader.
pub(crate) fn flush() {
    if let Some(writer) = WRITER.get() {
        writer.flush(FLUSH_TIMEOUT);
    }
}

/// The log sink. Each `write` call carries one line, or several that belong together.
pub(crate) struct LogWriter;

impl Write for LogWriter {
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
