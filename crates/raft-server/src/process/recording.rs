//! Records the node's inputs for deterministic replay with `raft-server replay`.
//!
//! The event loop's thread only appends to a buffer, which a background thread flushes several
//! times a second. The file is not fsynced, so it survives a process crash but not a machine crash.
//! If a bug terminates the process, the buffer is flushed first, so that the file contains the
//! triggering input. That flush has a short timeout, because the disk may be hung.

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};
use raft_core::NodeId;
use raft_core::record::Sink;
use raft_replica::RecordSink;

use super::clock::wall_ms;
use super::private_files::FILE_MODE;

/// The flush interval.
const FLUSH_INTERVAL: Duration = Duration::from_millis(250);

/// The buffer size that triggers an early flush.
const FLUSH_BYTES: usize = 1 << 20;

/// If the buffer reaches this size, the disk is too slow and recording stops. It never blocks the
/// node.
const BUFFER_BYTES_MAX: usize = 256 << 20;

/// The timeouts for the final flush: on a fatal error, and on a graceful shutdown.
const EXIT_FLUSH_TIMEOUT: Duration = Duration::from_secs(1);
const FINISH_TIMEOUT: Duration = Duration::from_secs(3);

/// The process-wide recording, so that the panic hook can flush it.
static EXIT_FLUSH: OnceLock<Arc<SharedBuffer>> = OnceLock::new();

/// A running recording.
#[derive(Debug)]
pub(crate) struct Recording {
    shared: Arc<SharedBuffer>,
}

#[derive(Debug)]
struct SharedBuffer {
    path: PathBuf,
    buffer: Mutex<Buffer>,
    /// Notified when the thread has something to write, and when it has finished.
    changed: Condvar,
}

#[derive(Debug, Default)]
struct Buffer {
    bytes: Vec<u8>,
    /// Whether the thread is writing bytes that it has taken from `bytes`.
    writing: bool,
    /// Whether another thread is waiting for a flush.
    flush_requested: bool,
    /// Whether the recording has ended, because the buffer was full or the disk failed.
    has_ended: bool,
}

impl Recording {
    /// Starts a recording in a new file in this directory. Creates the directory if necessary.
    pub(crate) fn start(dir: &Path, id: NodeId) -> io::Result<Self> {
        std::fs::create_dir_all(dir)?;
        let path = dir.join(format!("{id}-{}.raftrec", wall_ms()));
        let file = File::options().write(true).create_new(true).mode(FILE_MODE).open(&path)?;
        tracing::info!(node = %id, file = %path.display(), "recording");
        let shared = SharedBuffer::spawn_writer(path, file)?;
        drop(EXIT_FLUSH.set(Arc::clone(&shared)));
        Ok(Self { shared })
    }

    /// Returns the sink to which the node writes its recording.
    pub(crate) fn sink(&self) -> RecordSink {
        RecordSink::new(BufferSink(Arc::clone(&self.shared)))
    }

    /// Flushes the rest of the buffer. The node must already have stopped.
    pub(crate) fn finish(self) {
        if !self.shared.flush(FINISH_TIMEOUT) {
            let file = self.shared.path.display();
            tracing::warn!(%file, "the recording is incomplete: its disk is too slow");
        }
    }
}

/// Flushes the buffer before the process exits.
pub(crate) fn flush() {
    if let Some(shared) = EXIT_FLUSH.get() {
        shared.flush(EXIT_FLUSH_TIMEOUT);
    }
}

/// Appends the node's recording to the buffer.
struct BufferSink(Arc<SharedBuffer>);

impl Sink for BufferSink {
    fn write(&self, bytes: &[u8]) {
        let mut buffer = self.0.buffer.lock();
        if buffer.has_ended {
            return;
        }
        if buffer.bytes.len().saturating_add(bytes.len()) > BUFFER_BYTES_MAX {
            buffer.has_ended = true;
            let file = self.0.path.display();
            tracing::error!(%file, "stopped recording: the disk is too slow");
            return;
        }
        let before = buffer.bytes.len();
        buffer.bytes.extend_from_slice(bytes);
        if before < FLUSH_BYTES && buffer.bytes.len() >= FLUSH_BYTES {
            self.0.changed.notify_all();
        }
    }
}

impl SharedBuffer {
    /// Creates an empty buffer, and a thread that writes its content to the file.
    fn spawn_writer(path: PathBuf, file: impl Write + Send + 'static) -> io::Result<Arc<Self>> {
        let shared = Arc::new(Self { path, buffer: Mutex::default(), changed: Condvar::new() });
        let writing = Arc::clone(&shared);
        let thread = thread::Builder::new().name("recording".to_owned());
        thread.spawn(move || writing.run_flush_loop(file))?;
        Ok(shared)
    }

    /// Runs the flush loop until the process exits or the disk fails.
    fn run_flush_loop(&self, mut file: impl Write) {
        let idle =
            |buffer: &mut Buffer| !buffer.flush_requested && buffer.bytes.len() < FLUSH_BYTES;
        loop {
            let mut buffer = self.buffer.lock();
            self.changed.wait_while_for(&mut buffer, idle, FLUSH_INTERVAL);
            let bytes = std::mem::take(&mut buffer.bytes);
            buffer.writing = true;
            buffer.flush_requested = false;
            drop(buffer);
            let written = file.write_all(&bytes);
            let mut buffer = self.buffer.lock();
            buffer.writing = false;
            if written.is_err() {
                buffer.has_ended = true;
                buffer.bytes = Vec::new();
            }
            drop(buffer);
            self.changed.notify_all();
            if let Err(error) = written {
                let path = self.path.display();
                tracing::error!(file = %path, %error, "stopped recording");
                return;
            }
        }
    }

    /// Waits up to `timeout` for the buffer to be flushed. Returns whether it was.
    fn flush(&self, timeout: Duration) -> bool {
        let mut buffer = self.buffer.lock();
        buffer.flush_requested = true;
        self.changed.notify_all();
        let busy = |buffer: &mut Buffer| buffer.writing || !buffer.bytes.is_empty();
        !self.changed.wait_while_for(&mut buffer, busy, timeout).timed_out()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{Receiver, Sender, channel};

    use super::*;

    /// A file on a disk that waits for permission before each write.
    struct Disk {
        writes: Receiver<io::Result<()>>,
        written: Sender<Vec<u8>>,
    }

    impl Write for Disk {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.writes.recv().map_err(io::Error::other)??;
            self.written.send(bytes.to_vec()).map_err(io::Error::other)?;
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn recording() -> (Arc<SharedBuffer>, Sender<io::Result<()>>, Receiver<Vec<u8>>) {
        let (may_write, writes) = channel();
        let (written, file) = channel();
        let disk = Disk { writes, written };
        (SharedBuffer::spawn_writer(PathBuf::from("file"), disk).unwrap(), may_write, file)
    }

    const LONG: Duration = Duration::from_hours(1);

    /// An exiting process does not wait for a hung disk. With a working disk, the whole buffer is
    /// written.
    #[test]
    fn exit_flush_times_out() {
        let (shared, may_write, file) = recording();
        BufferSink(Arc::clone(&shared)).write(b"one");
        assert!(!shared.flush(Duration::from_millis(20)), "the disk hangs");
        may_write.send(Ok(())).unwrap();
        assert!(shared.flush(LONG));
        assert_eq!(file.recv().unwrap(), b"one");
    }

    /// After the disk has failed, a flush does not wait for the recording.
    #[test]
    fn a_disk_failure_stops_the_recording() {
        let (shared, may_write, _file) = recording();
        BufferSink(Arc::clone(&shared)).write(b"one");
        may_write.send(Err(io::Error::other("broken"))).unwrap();
        assert!(shared.flush(LONG));
        BufferSink(Arc::clone(&shared)).write(b"two");
        assert!(shared.flush(LONG));
    }
}
