//! Fail-stop error handling: terminates the process, and reports a machine-readable cause.

use std::fmt::Display;
use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::sync::{OnceLock, mpsc};
use std::thread;
use std::time::Duration;

use nix::errno::Errno;
use parking_lot::Mutex;
use raft_replica::{DiskError, LockError, OpenError, StorageError};

use crate::error::{PANIC_IN_APPLY, ServerError};
use crate::logging;

/// The termination log (`RAFT_EXIT_FILE`), or `None` once a cause has been written to it. It is
/// opened at startup, because the process may be out of descriptors when it exits.
static EXIT_FILE: Mutex<Option<File>> = Mutex::new(None);

/// Flushes the recording of the node's inputs, if there is one.
static FLUSH_RECORDING: OnceLock<fn()> = OnceLock::new();

/// The timeout for writing the termination log, which may be on a hung disk.
const WRITE_TIMEOUT: Duration = Duration::from_secs(1);

/// Why a node exited or failed to start. `docs/reference/nodes.md` lists the names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    OpenFiles,
    DiskFull,
    DiskError,
    Corrupt,
    Diverged,
    Duplicate,
    Panic,
    Other,
}

impl Cause {
    fn name(self) -> &'static str {
        match self {
            Self::OpenFiles => "open_files",
            Self::DiskFull => "disk_full",
            Self::DiskError => "disk_error",
            Self::Corrupt => "damaged",
            Self::Diverged => "diverged",
            Self::Duplicate => "duplicate",
            Self::Panic => "panic",
            Self::Other => "other",
        }
    }
}

impl From<&io::Error> for Cause {
    fn from(error: &io::Error) -> Self {
        if is_out_of_descriptors(error) { Self::OpenFiles } else { Self::Other }
    }
}

impl From<&DiskError> for Cause {
    fn from(error: &DiskError) -> Self {
        match Self::from(&error.source) {
            Self::Other if error.is_full() => Self::DiskFull,
            Self::Other if !error.is_of_other_machine() => Self::DiskError,
            cause => cause,
        }
    }
}

impl From<&StorageError> for Cause {
    fn from(error: &StorageError) -> Self {
        match error {
            StorageError::Disk(error) => error.into(),
            StorageError::Damaged(_) => Self::Corrupt,
            _ => Self::Other,
        }
    }
}

impl From<&ServerError> for Cause {
    fn from(error: &ServerError) -> Self {
        match error {
            ServerError::Damaged { .. } => Self::Corrupt,
            ServerError::Open(error) => match error {
                OpenError::Storage(error) => error.into(),
                OpenError::Lock(LockError::Disk(error)) => error.into(),
                OpenError::Inconsistent { .. } => Self::Corrupt,
                _ => Self::Other,
            },
            ServerError::Listen { error, .. } | ServerError::Thread(error) => error.into(),
            _ => Self::Other,
        }
    }
}

/// Whether an error means that the process or the system has no free file descriptor.
pub fn is_out_of_descriptors(error: &io::Error) -> bool {
    matches!(error.raw_os_error().map(Errno::from_raw), Some(Errno::EMFILE | Errno::ENFILE))
}

/// Creates or truncates the termination log, if `RAFT_EXIT_FILE` is set. Rejects a file with
/// unrelated contents.
pub(crate) fn open_exit_file() -> io::Result<()> {
    const PREFIX: &[u8] = br#"{"cause":"#;
    let path = std::env::var_os("RAFT_EXIT_FILE").filter(|path| !path.is_empty());
    let Some(path) = path else { return Ok(()) };
    // Also open it for reading: opening a FIFO write-only would block until it has a reader.
    let file = File::options().read(true).append(true).create(true).open(path)?;
    if file.metadata()?.is_file() {
        let mut content = Vec::new();
        (&file).take(PREFIX.len() as u64).read_to_end(&mut content)?;
        if !PREFIX.starts_with(&content) {
            return Err(io::Error::other("it contains something other than an exit cause"));
        }
        file.set_len(0)?;
    }
    *EXIT_FILE.lock() = Some(file);
    Ok(())
}

/// Writes the first cause to the termination log, if there is one. Later callers block until the
/// first has finished, so that they do not exit mid-write.
pub(crate) fn report_exit(cause: Cause, message: impl Display) {
    let mut exit_file = EXIT_FILE.lock();
    let Some(mut file) = exit_file.take() else { return };
    let report = serde_json::json!({"cause": cause.name(), "message": message.to_string()});
    let (done, written) = mpsc::sync_channel(1);
    let write = move || done.send(file.write_all(format!("{report}\n").as_bytes()));
    // Errors are ignored: the log and the exit code remain.
    drop(thread::Builder::new().name("exit file".to_owned()).spawn(write));
    drop(written.recv_timeout(WRITE_TIMEOUT));
}

/// The timeout for reporting a panic. The report goes to standard error, which may be a pipe
/// without an active reader.
const PANIC_REPORT_TIMEOUT: Duration = Duration::from_secs(3);

/// Logs the reason and exits immediately. After a disk error, the node must not acknowledge, retry
/// or clean up anything: data that one fsync failed to write is lost, even if the next fsync
/// succeeds. After a restart, the node reads what is actually on disk.
pub fn exit(cause: impl Into<Cause>, message: impl Display) -> ! {
    log_and_exit(cause.into(), &message)
}

#[expect(clippy::exit, reason = "continuing could acknowledge data that is not durable")]
fn log_and_exit(cause: Cause, message: &dyn Display) -> ! {
    tracing::error!(cause = %cause.name(), "{message}; exiting");
    if !tracing::dispatcher::has_been_set() {
        // Tests and embedding applications may not have set up logging.
        drop(writeln!(io::stderr(), "error: a node is terminating the process: {message}"));
    }
    report_exit(cause, message);
    flush_before_exit();
    std::process::exit(1)
}

/// Flushes the recording and the logs. Both use a short timeout, because they may be on the disk
/// whose failure caused the exit.
pub(crate) fn flush_before_exit() {
    flush_recording();
    logging::flush();
}

/// Registers the function that flushes the recording before an exit or a panic.
pub fn set_recording_flush(flush: fn()) {
    FLUSH_RECORDING.get_or_init(|| flush);
}

fn flush_recording() {
    if let Some(flush) = FLUSH_RECORDING.get() {
        flush();
    }
}

/// Makes a panic in any thread or task abort the process. A panic means that an invariant is
/// broken, and a partially running node is worse than a stopped one.
///
/// A panic in the state machine's `query` or `validate` is only logged, and fails its request,
/// unless the binary is built with `panic = "abort"`. So is one in a speculative `restore`.
pub fn abort_on_panic() {
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        if let Some(method) = raft_replica::guarded_method() {
            let location = panic.location().map(tracing::field::display);
            let message = panic.payload_as_str().unwrap_or("no message");
            tracing::error!(location, "`{method}` panicked: {message:.1000}");
            if cfg!(panic = "unwind") {
                return;
            }
            tracing::error!("exiting, because this binary was built with `panic = \"abort\"`");
        }

        // If this thread cannot be spawned, the report has no timeout. Write it anyway, because it
        // may be the only record of the error.
        drop(thread::Builder::new().name("last words".to_owned()).spawn(abort_after_timeout));
        if let Some(index) = raft_replica::take_unfinished_entry() {
            tracing::error!("panic while applying log entry {index}; {PANIC_IN_APPLY}");
        }
        logging::flush();
        report(panic);
        report_exit(Cause::Panic, panic);
        flush_recording();
        std::process::abort();
    }));
}

#[expect(clippy::disallowed_methods, reason = "this is a timeout, with no event to wait for")]
fn abort_after_timeout() {
    thread::sleep(PANIC_REPORT_TIMEOUT);
    std::process::abort();
}
