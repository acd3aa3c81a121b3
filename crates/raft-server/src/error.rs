//! The errors of a node and of a recovery, with their hints.

use std::io;
use std::path::PathBuf;

use raft_api::cluster::ConfigError;
use raft_core::{Index, NodeId};
use raft_replica::{DiskError, ForceNewClusterError, LockError, OpenError, StorageError};

/// The advice after a panic of the state machine.
pub(crate) const PANIC_IN_APPLY: &str =
    "every node applies this entry, also after a restart: start the nodes with a corrected program";

/// Why a node has not started or has stopped, or why a recovery has failed. Each message is one line for
/// the operator. [`ServerError::hint`] says what to do about it.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum ServerError {
    /// The settings do not fit together.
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
    /// The node must not use its address for peers, although the system would allow it.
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
    /// The option --addr contains an address that a joining node cannot have.
    #[error("--addr {addr} cannot be the address of node {}: {}", id.0, error.reason())]
    Newcomer {
        /// The node.
        id: NodeId,
        /// The given address.
        addr: String,
        /// The reason why the address is invalid.
        error: Box<ConfigError>,
    },
    /// A joining node has no address in the cluster file, and none can be computed from its id.
    #[error(
        "node {} is not in {}, and its default address is invalid: {}",
        id.0, file.display(), error.reason()
    )]
    Unplaced {
        /// The node.
        id: NodeId,
        /// The cluster file.
        file: PathBuf,
        /// The reason why there is no address.
        error: Box<ConfigError>,
    },
    /// The data directory cannot be used.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// The data directory cannot be used, possibly permanently.
    #[error("{error}")]
    Lost {
        /// The reason why the directory cannot be used.
        error: OpenError,
        /// The commands by which the node can rejoin the cluster with an empty data directory. Empty
        /// if the node is the only member.
        rejoin_commands: String,
    },
    /// The node cannot listen at one of its addresses.
    #[error("cannot listen for {whom} on {address}: {error}")]
    Listen {
        /// The clients of this port.
        whom: &'static str,
        /// The address.
        address: String,
        /// The reason why the node cannot listen.
        error: io::Error,
    },
    /// The recording cannot be written.
    #[error("cannot record into {}: {error}", dir.display())]
    Record {
        /// The directory.
        dir: PathBuf,
        /// The reason why it cannot be written.
        error: io::Error,
    },
    /// The files that control injected faults are invalid or cannot be used.
    #[error("--debug-faults {}: {what}", dir.display())]
    FaultInjection {
        /// The directory.
        dir: PathBuf,
        /// The reason why they cannot be used.
        what: String,
    },
    /// The operating system gives no more threads.
    #[error("cannot start a thread: {0}")]
    Thread(io::Error),
    /// A panic has stopped the running node.
    #[error("the node stopped after a panic{}: {message}", while_applying(*.entry))]
    Panic {
        /// The log entry that the node was applying.
        entry: Option<Index>,
        /// The message of the panic.
        message: String,
    },
    /// No new cluster could be made from a data directory.
    #[error(transparent)]
    Recovery(#[from] RecoveryError),
}

fn while_applying(entry: Option<Index>) -> String {
    entry.map_or_else(String::new, |index| format!(" while it applied log entry {index}"))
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
    /// A hint for the operator how to resolve the error.
    pub fn hint(&self) -> Option<String> {
        let hint = match self {
            Self::Settings { hint, .. } | Self::Tls { hint, .. } | Self::Preflight { hint, .. } => {
                hint
            }
            Self::UnknownNode { .. } => hint::UNKNOWN_NODE,
            Self::Newcomer { error, .. } => error.hint().unwrap_or(hint::NEWCOMER),
            Self::Unplaced { .. } => hint::UNPLACED,
            Self::Open(error) => error.hint()?,
            Self::Lost { error, rejoin_commands } => &hint::lost(error, rejoin_commands),
            Self::Listen { error, .. } => hint::listen(error),
            Self::Record { .. } => hint::RECORD,
            Self::FaultInjection { .. } => hint::FAULT_INJECTION,
            Self::Thread(_) => hint::THREAD,
            Self::Panic { entry: Some(_), .. } => PANIC_IN_APPLY,
            Self::Panic { entry: None, .. } => return None,
            Self::Recovery(error) => return error.hint(),
        };
        Some(hint.to_owned())
    }
}

/// The hints that the deprecated error type has too.
pub(crate) mod hint {
    use super::{OpenError, io};

    pub(crate) const UNKNOWN_NODE: &str =
        "correct --id, or add --join if this is a new node of a running cluster";
    pub(crate) const NEWCOMER: &str = "the format is host:port, for example 127.0.0.1:7004";
    pub(crate) const UNPLACED: &str = "set its address with --addr HOST:PORT";
    pub(crate) const RECORD: &str = "use a writable directory for --record";
    pub(crate) const FAULT_INJECTION: &str =
        "docs/dev/server-fault-injection.md describes fault injection";
    pub(crate) const THREAD: &str = "check the limit of processes: `ulimit -u`";

    pub(crate) fn lost(error: &OpenError, rejoin_commands: &str) -> String {
        let advice = error.hint().unwrap_or_default();
        if rejoin_commands.is_empty() {
            return format!(
                "{advice}. This node is the only member, so no other node has the data. If it is lost, make a \
                 new cluster from a backup with `raft-server restore`"
            );
        }
        format!(
            "{advice}. The other nodes continue if they are a majority. If the data of this node is lost, add \
             the node to them again as a new member: {rejoin_commands}"
        )
    }

    pub(crate) fn listen(error: &io::Error) -> &'static str {
        if error.kind() == io::ErrorKind::AddrInUse {
            "another process uses this port. The node may already run"
        } else {
            "check the address of this node in the cluster file"
        }
    }
}

/// An error that prevented the recovery. The old data directory is unchanged.
#[derive(Debug, thiserror::Error)]
pub enum RecoveryError {
    /// A process uses the data directory, or the directory cannot be locked.
    #[error(transparent)]
    Lock(#[from] LockError),
    /// The old data directory cannot be used, or the new one cannot be written.
    #[error(transparent)]
    Refound(#[from] ForceNewClusterError),
    /// The cluster file does not list the surviving node first.
    #[error("{file} must list node {node} first, because the new cluster begins with it")]
    Nodes {
        /// The file.
        file: String,
        /// The nodes in the file.
        named: String,
        /// The surviving node.
        node: u64,
    },
}

impl RecoveryError {
    /// A hint for the operator how to resolve the error.
    pub fn hint(&self) -> Option<String> {
        let hint = match self {
            Self::Lock(LockError::Held { .. }) => "stop this process first",
            Self::Lock(LockError::Disk(error))
            | Self::Refound(ForceNewClusterError::Storage(StorageError::Disk(error))) => {
                recovery_disk_hint(error)?
            }
            Self::Nodes { .. } => {
                "only one node gets the data. If it is this one, move it to the top of `nodes` on all machines. \
                 Otherwise run `raft-server reset` here"
            }
            Self::Refound(ForceNewClusterError::SameCluster { .. }) => {
                "change cluster.name in the new file: nodes of the old cluster must not connect to the new \
                 one. If an earlier recovery created this directory, start its node"
            }
            Self::Refound(ForceNewClusterError::Exists { .. }) => {
                "it contains the data of a node. If an earlier recovery created it, start its node. Do not \
                 remove it while its cluster is in use"
            }
            Self::Refound(ForceNewClusterError::Nothing { .. }) => {
                "check the path of the directory"
            }
            Self::Refound(ForceNewClusterError::Storage(StorageError::Damaged(_))) => {
                "restore the damaged file, or use the data of another surviving node; `raft-server inspect \
                 DATA_DIR` checks it"
            }
            Self::Refound(ForceNewClusterError::Storage(error)) => {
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
            "the disk failed: see the system log, and repeat `raft-server recover` when the disk \
             works. The old data directory is unchanged"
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

    /// The hints for this error in a start and in a recovery, both at the lock and later.
    fn hints(errno: Errno) -> [Option<String>; 4] {
        let disk = || DiskError::new("sync", "data", errno.into());
        [
            ServerError::Open(OpenError::Lock(disk().into())).hint(),
            ServerError::Open(OpenError::Storage(disk().into())).hint(),
            RecoveryError::Lock(disk().into()).hint(),
            RecoveryError::Refound(ForceNewClusterError::Storage(disk().into())).hint(),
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
