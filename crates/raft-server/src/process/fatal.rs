//! Ends a process that must not continue, and reports the cause to programs.

use std::fmt::Display;
use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use nix::errno::Errno;
use parking_lot::Mutex;
use raft_replica::{DiskError, LockError, OpenError, StorageError};

use super::recording;
use crate::error::{PANIC_IN_APPLY, ServerError};
use crate::logging;

/// The file for the cause of an exit, until a cause is written. It is open from the start, because
/// the process may have no free descriptor at its end.
static EXIT_FILE: Mutex<Option<File>> = Mutex::new(None);

/// Time limit for writing that file. It may be on the disk that hangs.
const WRITE_MAX: Duration = Duration::from_secs(1);

/// The reason why a node exits or does not start. `docs/reference/nodes.md` lists the names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    OpenFiles,
    DiskFull,
    DiskError,
    Damaged,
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
            Self::Damaged => "damaged",
            Self::Diverged => "diverged",
            Self::Duplicate => "duplicate",
            Self::Panic => "panic",
            Self::Other => "other",
        }
    }
}

impl From<&io::Error> for Cause {
    fn from(error: &io::Error) -> Self {
        if lacks_descriptors(error) { Self::OpenFiles } else { Self::Other }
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
            StorageError::Damaged(_) => Self::Damaged,
            _ => Self::Other,
        }
    }
}

impl From<&ServerError> for Cause {
    fn from(error: &ServerError) -> Self {
        match error {
            ServerError::Open(error) | ServerError::Lost { error, .. } => match error {
                OpenError::Storage(error) => error.into(),
                OpenError::Lock(LockError::Disk(error)) => error.into(),
                OpenError::Inconsistent { .. } => Self::Damaged,
                _ => Self::Other,
            },
            ServerError::Listen { error, .. } | ServerError::Thread(error) => error.into(),
            _ => Self::Other,
        }
    }
}

/// Whether an error means that the process or the system has no free file descriptor.
pub(crate) fn lacks_descriptors(error: &io::Error) -> bool {
    matches!(error.raw_os_error().map(Errno::from_raw), Some(Errno::EMFILE | Errno::ENFILE))
}

/// Creates or empties the file for the cause of an exit, if the environment names one. Refuses a file
/// with other content.
pub(crate) fn open_exit_file() -> io::Result<()> {
    const BEGINNING: &[u8] = br#"{"cause":"#;
    let path = std::env::var_os("RAFT_EXIT_FILE").filter(|path| !path.is_empty());
    let Some(path) = path else { return Ok(()) };
    // A pipe that is also opened for reading does not wait for another reader.
    let file = File::options().read(true).append(true).create(true).open(path)?;
    if file.metadata()?.is_file() {
        let mut content = Vec::new();
        (&file).take(BEGINNING.len() as u64).read_to_end(&mut content)?;
        if !BEGINNING.starts_with(&content) {
            return Err(io::Error::other("it contains something else than the cause of an exit"));
        }
        file.set_len(0)?;
    }
    *EXIT_FILE.lock() = Some(file);
    Ok(())
}

/// Writes the first cause to the file for the cause of an exit, if there is such a file. A later
/// caller waits until the first has finished, so that it does not end the process before.
pub(crate) fn report_exit(cause: Cause, message: impl Display) {
    let mut unwritten = EXIT_FILE.lock();
    let Some(mut file) = unwritten.take() else { return };
    let report = serde_json::json!({"cause": cause.name(), "message": message.to_string()});
    let (done, written) = mpsc::sync_channel(1);
    let write = move || done.send(file.write_all(format!("{report}\n").as_bytes()));
    // Errors are ignored: the log and the exit code remain.
    drop(thread::Builder::new().name("exit file".to_owned()).spawn(write));
    drop(written.recv_timeout(WRITE_MAX));
}

/// Time limit for reporting a panic. The report goes to standard error, which may be a pipe without
/// an active reader.
const REPORT_MAX: Duration = Duration::from_secs(3);

/// Logs the reason and ends the process at once. After a disk error, the node must not acknowledge,
/// retry or clean up anything: data that one fsync failed to write is lost, even if the next fsync
/// succeeds. After a restart, the node reads the actual content of the disk.
#[expect(clippy::exit, reason = "going on would risk acknowledging what is not durable")]
pub(crate) fn end(cause: impl Into<Cause>, what: impl Display) -> ! {
    let cause = cause.into();
    tracing::error!(cause = %cause.name(), "{what}; exiting");
    if !tracing::dispatcher::has_been_set() {
        // A test or a program that embeds the node has no log.
        drop(writeln!(io::stderr(), "error: a node ends the process: {what}"));
    }
    report_exit(cause, what);
    flush_before_exit();
    std::process::exit(1)
}

/// Writes the last lines of the recording and the log. Both wait only for a short time, because
/// they may be on the failed disk that ends the process.
pub(crate) fn flush_before_exit() {
    recording::flush();
    logging::flush();
}

/// Makes a panic on any thread and in any task end the process. A panic means that an invariant is
/// broken, and a node of which only some threads still run is worse than a stopped node.
pub fn abort_on_panic() {
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        // If this thread cannot start, the report has no time limit. It is written nevertheless,
        // because it may be the only information about the error.
        drop(thread::Builder::new().name("last words".to_owned()).spawn(abort_later));
        if let Some(index) = raft_replica::take_unfinished_entry() {
            tracing::error!("panic while applying log entry {index}; {PANIC_IN_APPLY}");
        }
        logging::flush();
        report(panic);
        report_exit(Cause::Panic, panic);
        recording::flush();
        std::process::abort();
    }));
}

#[expect(clippy::disallowed_methods, reason = "there is nothing to wait for but the time")]
fn abort_later() {
    thread::sleep(REPORT_MAX);
    std::process::abort();
}
