//! The deprecated API, implemented on top of [`ServerBuilder`] and [`ServerError`].

#![expect(deprecated, reason = "this module defines the deprecated items")]
#![expect(missing_docs, reason = "the fields are documented on the replacements")]

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use raft_api::{ClusterConfig, ConfigError};
use raft_core::NodeId;
use raft_replica::{OpenError, StateMachine};
use tokio_util::sync::CancellationToken;

#[deprecated(note = "renamed to `Recovered`")]
pub use crate::admin::recover::Recovered as Rescued;
use crate::admin::recover::from_survivor;
#[deprecated(note = "renamed to `RecoveryError`")]
pub use crate::error::RecoveryError as RescueError;
use crate::error::{ServerError, hint};
use crate::start::ServerBuilder;

#[deprecated(note = "use `ServerBuilder`")]
#[derive(Debug)]
pub struct Options {
    pub config: ClusterConfig,
    pub id: NodeId,
    pub join: Option<Option<String>>,
    pub record: Option<PathBuf>,
    pub distrust: BTreeSet<NodeId>,
    pub dial: BTreeMap<NodeId, String>,
    pub debug_faults: Option<PathBuf>,
}

/// Runs a node until `stop` is cancelled.
///
/// # Cancel safety
///
/// This function is not cancel safe: see [`ServerBuilder::run`].
#[deprecated(note = "use `ServerBuilder::run`")]
pub async fn run<S: StateMachine + Default>(
    options: Options,
    stop: CancellationToken,
) -> Result<(), StartError> {
    let Options { config, id, join, record, distrust, dial, debug_faults } = options;
    let address = config.node(id).map(|node| node.peer.clone()).unwrap_or_default();
    let config = config.to_spec().map_err(|error| {
        let reason = format!("the cluster file changed during startup: {error}");
        let hint = error.hint().unwrap_or("correct the cluster file").to_owned();
        StartError::from_server_error(ServerError::Settings { reason, hint }, &address)
    })?;
    let (joins, join_address) = (join.is_some(), join.flatten());
    let node = ServerBuilder::new(config, id);
    let node = ServerBuilder { joins, join_address, record, distrust, dial, debug_faults, ..node };
    node.run::<S>(stop).await.map_err(|error| StartError::from_server_error(error, &address))
}

#[deprecated(note = "use `recover`")]
pub fn rescue<S: StateMachine + Default>(
    data_dir: &Path,
    config: &ClusterConfig,
) -> Result<Rescued, RescueError> {
    // Recovery does not use the other settings.
    from_survivor::<S>(data_dir, &config.with_defaults())
}

/// A [`ServerError`] with no matching variant is wrapped in the I/O error of `Listen` or `Thread`.
#[deprecated(note = "use `ServerError`")]
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("node {id} is not in {file}, which has {known}")]
    UnknownNode { id: u64, file: String, known: String },
    #[error("--addr {addr} cannot be the address of node {}: {}", id.0, error.reason())]
    Newcomer { id: NodeId, addr: String, error: Box<ConfigError> },
    #[error("node {} is not in {}: {}", id.0, file.display(), error.reason())]
    Unplaced { id: NodeId, file: PathBuf, error: Box<ConfigError> },
    #[error(transparent)]
    Open(#[from] OpenError),
    #[error("{error}")]
    Lost { error: OpenError, way_back: String },
    #[error("{}", describe(&format!("cannot listen for {whom} on {address}"), error))]
    Listen { whom: &'static str, address: String, error: io::Error },
    #[error("cannot record into {}: {error}", dir.display())]
    Record { dir: PathBuf, error: io::Error },
    #[error("--debug-faults {}: {what}", dir.display())]
    Laboratory { dir: PathBuf, what: String },
    #[error("{}", describe("cannot start a thread", .0))]
    Thread(io::Error),
}

fn wrapped_error(error: &io::Error) -> Option<&ServerError> {
    error.get_ref()?.downcast_ref()
}

fn describe(step: &str, error: &io::Error) -> String {
    wrapped_error(error).map_or_else(|| format!("{step}: {error}"), ToString::to_string)
}

impl StartError {
    /// `address` is the node's peer address.
    fn from_server_error(error: ServerError, address: &str) -> Self {
        match error {
            ServerError::UnknownNode { id, file, known } => Self::UnknownNode { id, file, known },
            ServerError::Newcomer { id, addr, error } => Self::Newcomer { id, addr, error },
            ServerError::Unplaced { id, file, error } => Self::Unplaced { id, file, error },
            ServerError::Open(error) => Self::Open(error),
            ServerError::Lost { error, rejoin_commands: way_back } => {
                Self::Lost { error, way_back }
            }
            ServerError::Listen { whom, address, error } => Self::Listen { whom, address, error },
            ServerError::Record { dir, error } => Self::Record { dir, error },
            ServerError::FaultInjection { dir, what } => Self::Laboratory { dir, what },
            ServerError::Thread(error) => Self::Thread(error),
            ServerError::Panic { .. } => Self::Thread(io::Error::other(error)),
            _ => {
                let (address, error) = (address.to_owned(), io::Error::other(error));
                Self::Listen { whom: "peers", address, error }
            }
        }
    }

    pub fn hint(&self) -> Option<String> {
        if let Self::Listen { error, .. } | Self::Thread(error) = self
            && let Some(error) = wrapped_error(error)
        {
            return error.hint();
        }
        let hint = match self {
            Self::UnknownNode { .. } => hint::UNKNOWN_NODE,
            Self::Newcomer { error, .. } => error.hint().unwrap_or(hint::NEWCOMER),
            Self::Unplaced { .. } => hint::UNPLACED,
            Self::Open(error) => error.hint()?,
            Self::Lost { error, way_back } => &hint::lost(error, way_back),
            Self::Listen { error, .. } => hint::listen(error),
            Self::Record { .. } => hint::RECORD,
            Self::Laboratory { .. } => hint::FAULT_INJECTION,
            Self::Thread(_) => hint::THREAD,
        };
        Some(hint.to_owned())
    }
}
