//! The errors that prevent the start of a node, with their hints.

use std::io;
use std::path::PathBuf;

use raft_api::cluster::{ClusterConfig, ConfigError, NodeConfig};
use raft_core::NodeId;
use raft_replica::disk::UNFINISHED_RECOVERY;
use raft_replica::{OpenError, StorageError};

use super::panic::Panicked;
use super::{is_only_member, way_back};

/// An error that prevents the start of a node. Each message is one line for the operator.
/// [`StartError::hint`] says what to do about it.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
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
        way_back: String,
    },
    /// The node cannot listen at one of its addresses, or cannot use its certificates there.
    #[error("{}: {error}", failed_step(whom, address, error))]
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
    Laboratory {
        /// The directory.
        dir: PathBuf,
        /// The reason why they cannot be used.
        what: String,
    },
    /// The operating system gives no more threads, or a panic has stopped the running node. After a
    /// panic in `apply`, the message names the log entry.
    #[error("{}{}", if Panicked::within(.0).is_some() { "" } else { "cannot start a thread: " }, .0)]
    Thread(io::Error),
}

/// The reason why a node must not listen at an address, although the system would allow it. It is
/// the source of a [`StartError::Listen`].
#[derive(Debug, thiserror::Error)]
#[error("{why}")]
pub(super) struct Unfit {
    pub(super) why: String,
    pub(super) hint: String,
    pub(super) cause: UnfitPart,
}

/// The settings that an operator must correct.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum UnfitPart {
    Address,
    File,
    Tls,
}

fn unfit_in(error: &io::Error) -> Option<&Unfit> {
    error.get_ref()?.downcast_ref()
}

/// The beginning of the message of a [`StartError::Listen`].
fn failed_step(whom: &str, address: &str, error: &io::Error) -> String {
    match unfit_in(error).map(|unfit| &unfit.cause) {
        Some(UnfitPart::File) => "the cluster file has changed during the start".to_owned(),
        Some(UnfitPart::Tls) => "cannot use TLS".to_owned(),
        _ => format!("cannot listen for {whom} on {address}"),
    }
}

impl Unfit {
    /// Returns the error for the port for peers.
    pub(super) fn for_peers(self, address: &str) -> StartError {
        let (address, error) = (address.to_owned(), io::Error::other(self));
        StartError::Listen { whom: "peers", address, error }
    }
}

/// Converts the error of a data directory. If the directory may be permanently unusable, the result
/// also says how the node can rejoin without it.
pub(super) fn unopened(error: OpenError, config: &ClusterConfig, node: &NodeConfig) -> StartError {
    match error {
        OpenError::Storage(StorageError::NotOurs { ref found, .. })
            if found == UNFINISHED_RECOVERY =>
        {
            error.into()
        }
        OpenError::Inconsistent { .. }
        | OpenError::Storage(
            StorageError::Damaged(_) | StorageError::NotOurs { .. } | StorageError::Foreign { .. },
        ) => {
            let is_alone = is_only_member(config, node);
            let way_back = if is_alone { String::new() } else { way_back(config, node) };
            StartError::Lost { error, way_back }
        }
        error => error.into(),
    }
}

/// Returns the error for a node that is not in the cluster file.
pub(super) fn unknown_node(config: &ClusterConfig, id: NodeId) -> StartError {
    let known: Vec<_> = config.nodes.iter().map(|node| node.id.0.to_string()).collect();
    let file = config.path.display().to_string();
    let known = match known.as_slice() {
        [one] => format!("node {one} only"),
        several => format!("nodes {}", several.join(", ")),
    };
    StartError::UnknownNode { id: id.0, file, known }
}

impl StartError {
    /// A hint for the operator how to resolve the error.
    pub fn hint(&self) -> Option<String> {
        match self {
            Self::UnknownNode { .. } => {
                let hint = "correct --id, or add --join if this is a new node of a running cluster";
                Some(hint.to_owned())
            }
            Self::Newcomer { error, .. } => {
                let hint =
                    error.hint().unwrap_or("the format is host:port, for example 127.0.0.1:7004");
                Some(hint.to_owned())
            }
            Self::Unplaced { .. } => Some("set its address with --addr HOST:PORT".to_owned()),
            Self::Open(error) => {
                let hint = error.hint().unwrap_or("check the permissions of the directory");
                Some(hint.to_owned())
            }
            Self::Lost { error, way_back } => {
                let advice = error.hint().unwrap_or_default();
                Some(if way_back.is_empty() {
                    format!(
                        "{advice}. This node is the only member, so no other node has the data. If it is lost, \
                         make a new cluster from a backup with `raft-server restore`"
                    )
                } else {
                    format!(
                        "{advice}. The other nodes continue if they are a majority. If the data of this node is \
                         lost, add the node to them again as a new member: {way_back}"
                    )
                })
            }
            Self::Listen { error, .. } if error.kind() == io::ErrorKind::AddrInUse => {
                Some("another process uses this port. The node may already run".to_owned())
            }
            Self::Listen { error, .. } => {
                let usual = "check the address of this node in the cluster file";
                Some(unfit_in(error).map_or_else(|| usual.to_owned(), |unfit| unfit.hint.clone()))
            }
            Self::Record { .. } => Some("use a writable directory for --record".to_owned()),
            Self::Laboratory { .. } => {
                Some("docs/dev/laboratory-server.md describes fault injection".to_owned())
            }
            Self::Thread(error) => match Panicked::within(error) {
                Some(panic) => panic.hint(),
                None => Some("check the limit of processes: `ulimit -u`".to_owned()),
            },
        }
    }
}
