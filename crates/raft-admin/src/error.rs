//! Server and recovery errors, with their hints.

use std::io;
use std::path::PathBuf;

use raft_config::ConfigError;
use raft_core::{Index, NodeId};
use raft_replica::{DiskError, ForceNewClusterError, LockError, OpenError, StorageError};

/// The hint for a state machine panic.
pub(crate) const PANIC_IN_APPLY: &str =
    "every node applies this entry, even after a restart: restart the nodes with a fixed binary";

/// Why a node failed to start or stopped, or why a recovery failed. Each message is a single line
/// for the operator, and [`ServerError::hint`] suggests a fix.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum ServerError {
    /// The settings are inconsistent.
    #[error("{reason}")]
    Settings {
        /// What is wrong.
        reason: String,
        /// What to do about it.
        hint: String,
    },
    /// The node cannot use its certificates.
    #[error("cannot use TLS: {reason}")]
    Tls {
        /// What is wrong.
        reason: String,
        /// What to do about it.
        hint: String,
    },
    /// The peer address failed a preflight check, although the OS would allow it.
    #[error("cannot listen for peers on {address}: {reason}")]
    Preflight {
        /// The address.
        address: String,
        /// What is wrong.
        reason: String,
        /// What to do about it.
        hint: String,
    },
    /// The node is not in the cluster file.
    #[error("node {id} is not in {file}, which has {known}")]
    UnknownNode {
        /// The node.
        id: u64,
        /// The file.
        file: String,
        /// The nodes in it.
        known: String,
    },
    /// --addr is not a valid address for a joining node.
    #[error("--addr {addr} cannot be the address of node {}: {}", id.0, error.reason())]
    Newcomer {
        /// The node.
        id: NodeId,
        /// The given address.
        addr: String,
        /// Why the address is invalid.
        error: Box<ConfigError>,
    },
    /// A joining node has no address in the cluster file, and none can be computed from its ID.
    #[error(
        "node {} is not in {}, and its default address is invalid: {}",
        id.0, file.display(), error.reason()
    )]
    Unplaced {
        /// The node.
        id: NodeId,
        /// The cluster file.
        file: PathBuf,
        /// Why there is no address.
        error: Box<ConfigError>,
    },
    /// The data directory cannot be used.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// The data directory is corrupt or quarantined, and the node could not rejoin without it.
    #[error("{reason}")]
    Damaged {
        /// What is wrong.
        reason: String,
        /// Why the node could not rejoin, and what to do about it.
        hint: String,
    },
    /// The node cannot listen on one of its addresses.
    #[error("cannot listen for {whom} on {address}: {error}")]
    Listen {
        /// Who connects to this port.
        whom: &'static str,
        /// The address.
        address: String,
        /// Why the node cannot listen.
        error: io::Error,
    },
    /// The recording cannot be written.
    #[error("cannot record into {}: {error}", dir.display())]
    Record {
        /// The directory.
        dir: PathBuf,
        /// Why it cannot be written.
        error: io::Error,
    },
    /// The fault injection control files are invalid or inaccessible.
    #[error("--debug-faults {}: {what}", dir.display())]
    FaultInjection {
        /// The directory.
        dir: PathBuf,
        /// Why they cannot be used.
        what: String,
    },
    /// A thread could not be spawned.
    #[error("cannot start a thread: {0}")]
    Thread(io::Error),
    /// The running node panicked.
    #[error("the node stopped after a panic{}: {message}", while_applying(*.entry))]
    Panic {
        /// The log entry that the node was applying.
        entry: Option<Index>,
        /// The panic message.
        message: String,
    },
    /// Recovery from a data directory failed.
    #[error(transparent)]
    Recovery(#[from] RecoveryError),
}

fn while_applying(entry: Option<Index>) -> String {
    entry.map_or_else(String::new, |index| format!(" while applying log entry {index}"))
}

/// Shows the message, because Rust prints an error that `main` returns with `Debug`.
impl std::fmt::Debug for ServerError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{self}")?;
        if let Some(hint) = self.hint() {
            write!(f, "\nhint: {hint}")?;
        }
        Ok(())
    }
}

impl ServerError {
    /// Suggests how the operator can resolve the error.
    pub fn hint(&self) -> Option<String> {
        let hint = match self {
            Self::Settings { hint, .. }
            | Self::Tls { hint, .. }
            | Self::Preflight { hint, .. }
            | Self::Damaged { hint, .. } => hint,
            Self::UnknownNode { .. } => {
                "correct --id, or add --join if this node is joining a running cluster"
            }
            Self::Newcomer { error, .. } => {
                error.hint().unwrap_or("the format is host:port, for example 127.0.0.1:7004")
            }
            Self::Unplaced { .. } => "set its address with --addr HOST:PORT",
            Self::Open(error) => error.hint()?,
            Self::Listen { error, .. } if error.kind() == io::ErrorKind::AddrInUse => {
                "another process is using this port. The node may already be running"
            }
            Self::Listen { .. } => "check this node's address in the cluster file",
            Self::Record { .. } => "use a writable directory for --record",
            Self::FaultInjection { .. } => {
                "docs/dev/server-fault-injection.md describes fault injection"
            }
            Self::Thread(_) => "check the process limit: `ulimit -u`",
            Self::Panic { entry: Some(_), .. } => PANIC_IN_APPLY,
            Self::Panic { entry: None, .. } => return None,
            Self::Recovery(error) => return error.hint(),
        };
        Some(hint.to_owned())
    }
}

/// An error that prevented the recovery. The old data directory is unchanged.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RecoveryError {
    /// The data directory is in use or cannot be locked.
    #[error(transparent)]
    Lock(#[from] LockError),
    /// The old data directory cannot be used, or the new one cannot be written.
    #[error(transparent)]
    NewCluster(#[from] ForceNewClusterError),
    /// The cluster file does not list the surviving node first.
    #[error("{file} must list node {node} first, because it bootstraps the new cluster")]
    Nodes {
        /// The file.
        file: String,
        /// The surviving node.
        node: u64,
    },
}

impl RecoveryError {
    /// Suggests how the operator can resolve the error.
    pub fn hint(&self) -> Option<String> {
        let hint = match self {
            Self::Lock(LockError::Held { .. }) => "stop this process first",
            Self::Lock(LockError::Disk(error))
            | Self::NewCluster(ForceNewClusterError::Storage(StorageError::Disk(error))) => {
                recovery_disk_hint(error)?
            }
            Self::Nodes { .. } => {
                "only one node gets the data. If it is this one, move it to the top of `nodes` on all machines. \
                 Otherwise run `raft-server reset` here"
            }
            Self::NewCluster(ForceNewClusterError::SameCluster { .. }) => {
                "change cluster.name in the new file: nodes of the old cluster must not connect to the new \
                 one. If an earlier recovery created this directory, start its node"
            }
            Self::NewCluster(ForceNewClusterError::Exists { .. }) => {
                "it contains a node's data. If an earlier recovery created it, start its node. Do not \
                 remove it while its cluster is in use"
            }
            Self::NewCluster(ForceNewClusterError::Nothing { .. }) => "check the directory path",
            Self::NewCluster(ForceNewClusterError::Storage(StorageError::Damaged(_))) => {
                "restore the corrupt file, or use the data of another surviving node; `raft-server inspect \
                 DATA_DIR` checks it"
            }
            Self::NewCluster(ForceNewClusterError::Storage(error)) => {
                return error.hint().map(str::to_owned);
            }
        };
        Some(hint.to_owned())
    }
}

fn recovery_disk_hint(error: &DiskError) -> Option<&'static str> {
    let hint = match error.source.kind() {
        _ if error.is_full() => {
            "free some space, then rerun the command. The old data directory is unchanged"
        }
        _ if error.is_failure() => {
            "the disk failed: check the system log, and rerun `raft-server recover` once the disk \
             is fixed. The old data directory is unchanged"
        }
        io::ErrorKind::PermissionDenied => "run this command as the owner of the files, or as root",
        io::ErrorKind::ResourceBusy => {
            "a mount point cannot be moved: set storage.dir to a new directory inside the old one"
        }
        _ => return error.hint(),
    };
    Some(hint)
}

#[cfg(test)]
mod tests {
    use rustix::io::Errno;

    use super::*;

    /// The hints for this error during startup and recovery, both when locking and afterwards.
    fn hints(errno: Errno) -> [Option<String>; 4] {
        let disk = || DiskError::new("sync", "data", errno.into());
        [
            ServerError::Open(OpenError::Lock(disk().into())).hint(),
            ServerError::Open(OpenError::Storage(disk().into())).hint(),
            RecoveryError::Lock(disk().into()).hint(),
            RecoveryError::NewCluster(ForceNewClusterError::Storage(disk().into())).hint(),
        ]
    }

    #[test]
    fn the_hint_of_a_disk_error_follows_its_cause() {
        for (errno, expected) in [
            (Errno::INVAL, "does not support"),
            (Errno::OPNOTSUPP, "does not support"),
            (Errno::ROFS, "writable file system"),
            (Errno::NOSPC, "free some space"),
            (Errno::IO, "the disk failed"),
            (Errno::ACCESS, " own"),
        ] {
            for hint in hints(errno).map(Option::unwrap_or_default) {
                assert!(hint.contains(expected), "{errno}: {hint}");
            }
        }
    }

    #[test]
    fn other_disk_errors_do_not_blame_the_owner() {
        assert_eq!(hints(Errno::MFILE), [None, None, None, None]);
    }
}
