//! Storage errors. Each message is a single line that includes the path.

use std::io;
use std::path::{Path, PathBuf};

use raft_console::owners::name_owner;
use raft_core::LogId;
use rustix::io::Errno;

/// The directory in which `raft-server recover` stages a new data directory. If it exists but
/// `IDENTITY` does not, the recovery is incomplete and the node will not start.
pub const UNFINISHED_RECOVERY: &str = "recovery-unfinished";

/// A disk operation failed.
///
/// This is fatal for the writer: after a failed write or fsync, the file's content is unknown, and
/// a second fsync may succeed even though the data is lost.
#[derive(Debug, thiserror::Error)]
#[error("could not {op} {}: {source}", path.display())]
pub struct DiskError {
    /// The operation, as it reads after "could not": `append to`, `sync`.
    pub op: &'static str,
    /// The file or directory.
    pub path: PathBuf,
    /// The OS error.
    pub source: io::Error,
}

/// Why a directory could not be locked.
#[derive(Debug, thiserror::Error)]
pub enum LockError {
    /// Another process is using the directory.
    #[error("{} is in use by {}", dir.display(), format_holder(*.pid))]
    Held {
        /// The directory.
        dir: PathBuf,
        /// The holder's PID, if the lock file contains it.
        pid: Option<u32>,
    },
    /// The lock file could not be used.
    #[error(transparent)]
    Disk(#[from] DiskError),
}

/// Why the data on disk cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum StorageError {
    /// A disk operation failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// Durable data is corrupt or missing.
    #[error(transparent)]
    Damaged(Box<Damage>),
    /// A file has a format version that this binary cannot read. The file itself may be intact.
    #[error("{} at byte {offset}: {what}", path.display())]
    Version {
        /// The file.
        path: PathBuf,
        /// Offset of the version in the file.
        offset: u64,
        /// The file's version, and the version that this binary supports.
        what: String,
    },
    /// A file belongs to another cluster, node or incarnation.
    #[error("{} belongs to {found}, not to {expected}", path.display())]
    Foreign {
        /// The file.
        path: PathBuf,
        /// The owner according to the file.
        found: String,
        /// The expected owner.
        expected: String,
    },
    /// A directory contains files but no `IDENTITY`, so it is not a data directory.
    #[error("{} is not a data directory: it has no IDENTITY, but contains `{found}`", dir.display())]
    NotOurs {
        /// The directory.
        dir: PathBuf,
        /// One of the files in it.
        found: String,
    },
}

/// Durable data is corrupt or missing.
#[derive(Debug, thiserror::Error)]
#[error(
    "{} is corrupt{}: {what}{}",
    path.display(),
    format_offset(*.offset),
    format_last_good(*.last_good)
)]
pub struct Damage {
    /// The file.
    pub path: PathBuf,
    /// The file offset of the corruption.
    pub offset: Option<u64>,
    /// A description of the corruption.
    pub what: String,
    /// The last entry before the corruption. All entries up to it are intact.
    pub last_good: Option<LogId>,
}

/// The data belongs to a different state machine than this binary's.
#[derive(Debug, thiserror::Error)]
#[error("the data belongs to the state machine `{found}`, but this binary runs `{expected}`")]
pub(crate) struct MachineMismatch {
    pub(crate) found: String,
    pub(crate) expected: &'static str,
}

impl DiskError {
    /// Creates an error for the operation `op` on `path`.
    pub fn new(op: &'static str, path: impl Into<PathBuf>, source: io::Error) -> Self {
        let path = path.into();
        let source = name_owner(&path, source);
        Self { op, path, source }
    }

    /// Whether the disk was full.
    pub fn is_full(&self) -> bool {
        is_full(&self.source)
    }

    /// Whether the device failed.
    pub fn is_failure(&self) -> bool {
        /// I/O error. The number is the same on every Unix.
        const EIO: i32 = 5;
        self.source.raw_os_error() == Some(EIO)
    }

    /// Whether the disk works, but the data belongs to another state machine.
    pub fn is_of_other_machine(&self) -> bool {
        is_mismatch(&self.source)
    }

    /// Advice for the operator, if the cause is evident.
    pub fn hint(&self) -> Option<&'static str> {
        let is_os_error = self.source.raw_os_error().is_some();
        let hint = match self.source.kind() {
            _ if self.is_full() => {
                "free some space, starting with any `*.set-aside-*` files, and restart the node: \
                 no acknowledged write is lost"
            }
            _ if self.is_failure() => {
                "the disk failed, but the files may be intact: check the system log, and restart \
                 the node once the disk is working"
            }
            _ if self.is_of_other_machine() => {
                "the data is unchanged: use the binary built for its state machine"
            }
            _ if Errno::from_io_error(&self.source) == Some(Errno::NOLCK) => {
                "the file system cannot lock files: enable locking on the NFS server, or use a \
                 local file system"
            }
            // `fsync` fails with `EINVAL` if the file system does not support it.
            io::ErrorKind::InvalidInput | io::ErrorKind::Unsupported if is_os_error => {
                "the file system does not support this operation: use a local file system such as \
                 ext4 or XFS, not a shared folder"
            }
            io::ErrorKind::ReadOnlyFilesystem => {
                "put the data directory on a writable file system. Under systemd, list it in \
                 ReadWritePaths"
            }
            _ => return None,
        };
        Some(hint)
    }

    /// Clones the error, so that it can also be returned to later callers.
    #[must_use]
    pub fn again(&self) -> Self {
        let source = match self.source.raw_os_error() {
            Some(code) => io::Error::from_raw_os_error(code),
            None => io::Error::new(self.source.kind(), self.source.to_string()),
        };
        Self { op: self.op, path: self.path.clone(), source }
    }
}

impl StorageError {
    /// Advice for the operator.
    pub fn hint(&self) -> Option<&'static str> {
        match self {
            Self::Disk(error) => error.hint(),
            Self::Damaged(_) => Some(
                "check the disk, and keep the files. A node with corrupt data sets its files aside \
                 and rejoins by itself once the other members have a quorum. Without a quorum, \
                 restore the file as it was when the node stopped, or recover the cluster from \
                 another node or a backup",
            ),
            Self::Version { .. } => Some(
                "start the node with the version that wrote the file. If no version writes this \
                 format, the file is corrupt: restore it as it was when the node stopped",
            ),
            Self::Foreign { .. } => Some("move the file back to the directory that it came from"),
            Self::NotOurs { found, .. } if found == UNFINISHED_RECOVERY => Some(
                "`raft-server recover` or `restore` did not finish there: rerun that command. To \
                 start without its data, remove `recovery-unfinished`",
            ),
            Self::NotOurs { .. } => Some(
                "restore IDENTITY if this was a data directory. Otherwise set storage.dir to an empty or new \
                 directory",
            ),
        }
    }

    /// Whether a failed read shows a problem with the file, not a lack of resources.
    pub(crate) fn blames_file(&self) -> bool {
        let Self::Disk(error) = self else { return true };
        let errno = Errno::from_io_error(&error.source);
        !matches!(errno, Some(Errno::MFILE | Errno::NFILE | Errno::NOMEM))
    }

    /// Whether a file was deleted or never existed.
    pub(crate) fn is_not_found(&self) -> bool {
        matches!(self, Self::Disk(error) if error.source.kind() == io::ErrorKind::NotFound)
    }

    /// Adds the last intact entry to a corruption error, unless it already has one.
    #[must_use]
    pub(crate) fn with_last_good(self, last_good: LogId) -> Self {
        match self {
            Self::Damaged(damage) if damage.last_good.is_none() => {
                Self::Damaged(Box::new(Damage { last_good: Some(last_good), ..*damage }))
            }
            error => error,
        }
    }

    pub(crate) fn corrupt(path: &Path, offset: Option<u64>, reason: impl Into<String>) -> Self {
        let damage = Damage { path: path.into(), offset, what: reason.into(), last_good: None };
        Self::Damaged(Box::new(damage))
    }
}

/// The offset of the format version in every file, in every version. It follows the magic number.
pub(crate) const VERSION_OFFSET: usize = 8;

/// Why a file could not be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unreadable {
    /// The format version is unsupported.
    Version { found: u32, supported: u32 },
    /// The content is corrupt.
    Corrupt(&'static str),
}

impl Unreadable {
    /// Verifies the format version at [`VERSION_OFFSET`] and the stored `checksum`. If the checksum
    /// only matches with version `supported`, the version field itself is corrupt. A bit flip there
    /// is therefore reported as corruption, not as an unknown version.
    pub(crate) fn verify(bytes: &[u8], checksum: u32, supported: u32) -> Result<(), Self> {
        const TRUNCATED: Unreadable = Unreadable::Corrupt("unexpected end of file");
        let (before, from_version) = bytes.split_at_checked(VERSION_OFFSET).ok_or(TRUNCATED)?;
        let (version, rest) = from_version.split_first_chunk().ok_or(TRUNCATED)?;
        let found = u32::from_le_bytes(*version);
        let prefix_crc = crc32c::crc32c_append(crc32c::crc32c(before), &supported.to_le_bytes());
        let is_intact = crc32c::crc32c_append(prefix_crc, rest) == checksum;
        match (found == supported, is_intact) {
            (true, true) => Ok(()),
            (true, false) => Err(Self::Corrupt("checksum mismatch")),
            (false, true) => Err(Self::Corrupt("the format version does not match the checksum")),
            (false, false) => Err(Self::Version { found, supported }),
        }
    }

    /// Converts this into an error with the path and offset.
    pub(crate) fn in_file(self, path: &Path, offset: u64) -> StorageError {
        match self {
            Self::Version { found, supported } => {
                let reason = format!(
                    "unsupported format version {found}: this binary reads version {supported}"
                );
                StorageError::Version { path: path.into(), offset, what: reason }
            }
            Self::Corrupt(reason) => StorageError::corrupt(path, Some(offset), reason),
        }
    }
}

/// Adds the operation and the path to an [`io::Error`].
pub(crate) trait IoContext<T> {
    fn during(self, op: &'static str, path: &Path) -> Result<T, DiskError>;
}

impl<T> IoContext<T> for io::Result<T> {
    fn during(self, op: &'static str, path: &Path) -> Result<T, DiskError> {
        self.map_err(|source| DiskError::new(op, path, source))
    }
}

/// Whether an error means that the disk or the quota is full.
pub(crate) fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

/// Whether an error is a [`MachineMismatch`].
pub(crate) fn is_mismatch(error: &io::Error) -> bool {
    error.get_ref().is_some_and(|inner| inner.downcast_ref::<MachineMismatch>().is_some())
}

fn format_holder(pid: Option<u32>) -> String {
    match pid {
        Some(pid) => format!("process {pid}"),
        None => "another process".to_owned(),
    }
}

fn format_offset(offset: Option<u64>) -> String {
    offset.map_or_else(String::new, |offset| format!(" at byte {offset}"))
}

fn format_last_good(last_good: Option<LogId>) -> String {
    last_good.map_or_else(String::new, |id| format!("; the log is intact up to {id}"))
}
