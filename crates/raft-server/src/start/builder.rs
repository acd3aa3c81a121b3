//! The builder for embedding a node in an application.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use raft_admin::flags::Flags;
use raft_config::{AccessRules, ClusterSpec, TlsFiles, TlsMode};
use raft_core::NodeId;
use raft_replica::{CommandSink, StateMachine};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::error::ServerError;
use crate::handle::Handle;
use crate::node_watch::{NodeState, NodeWatch};

/// Configures and runs a node. Settings made here override the cluster file.
#[derive(Debug)]
#[must_use = "the node starts only with `run`"]
pub struct ServerBuilder {
    pub(crate) config: ClusterSpec,
    pub(crate) id: NodeId,
    pub(crate) joins: bool,
    pub(crate) join_address: Option<String>,
    pub(crate) record: Option<PathBuf>,
    /// Set only in a test cluster.
    pub(crate) command_sink: Option<Arc<dyn CommandSink>>,
    pub(crate) dial: BTreeMap<NodeId, String>,
    pub(crate) debug_faults: Option<PathBuf>,
    /// etcd's flags, if the cluster file was written from them.
    pub(crate) etcd_flags: Option<Arc<Flags>>,
    /// Whether the process runs nothing but this node.
    pub(crate) owns_process: bool,
    /// The number of client connection threads. `None` derives it from cores and memory.
    pub(crate) connection_threads: Option<usize>,
    /// Counts the threads that use the data directory or serve clients.
    pub(crate) threads: TaskTracker,
    /// Set to the node's handle once it is serving.
    pub(crate) handle: Arc<OnceLock<Handle>>,
    /// Dropping it tells each [`NodeWatch`] that the node has stopped.
    pub(crate) states: watch::Sender<NodeState>,
}

impl ServerBuilder {
    /// Creates a builder for node `id` of this cluster.
    pub fn new(config: ClusterSpec, id: NodeId) -> Self {
        Self {
            config,
            id,
            joins: false,
            join_address: None,
            record: None,
            command_sink: None,
            dial: BTreeMap::new(),
            debug_faults: None,
            etcd_flags: None,
            owns_process: false,
            connection_threads: None,
            threads: TaskTracker::new(),
            handle: Arc::default(),
            states: watch::Sender::default(),
        }
    }

    /// Enables TLS with these certificates. The running node reloads them when they are renewed.
    /// Only the client `admin` has permissions, unless [`access`](Self::access) lists the clients.
    pub fn tls(mut self, files: TlsFiles) -> Self {
        self.config.tls = TlsMode::On(files);
        self
    }

    /// Grants permissions only to these clients, whose names are lower case. Requires TLS.
    pub fn access(mut self, rules: AccessRules) -> Self {
        self.config.access = Some(rules);
        self
    }

    /// Limits the memory for the state, the log and the snapshots, as `storage.memory` does.
    pub fn memory(mut self, bytes: u64) -> Self {
        self.config.storage.memory = Some(bytes);
        self
    }

    /// Limits the size of the state, as `storage.quota` does.
    pub fn quota(mut self, bytes: u64) -> Self {
        self.config.storage.quota = Some(bytes);
        self
    }

    /// Makes a node with a new data directory wait to be added to a running cluster. `address` is
    /// its peer address, if that is not in the cluster configuration.
    pub fn join(self, address: Option<String>) -> Self {
        Self { joins: true, join_address: address, ..self }
    }

    /// Records all node inputs to this directory, for `raft-server replay`.
    pub fn record(self, dir: impl Into<PathBuf>) -> Self {
        Self { record: Some(dir.into()), ..self }
    }

    /// Dials this peer at host:port, and ignores its other addresses.
    pub fn dial(mut self, id: NodeId, address: impl Into<String>) -> Self {
        self.dial.insert(id, address.into());
        self
    }

    /// Injects disk faults, controlled by the files in this directory. Unsynced data is then lost
    /// when the process exits.
    pub fn debug_faults(self, dir: impl Into<PathBuf>) -> Self {
        Self { debug_faults: Some(dir.into()), ..self }
    }

    /// Returns a watch on the node's leader and applied index.
    pub fn watch(&self) -> NodeWatch {
        NodeWatch::new(&self.states)
    }

    /// Runs the node until `stop` is cancelled.
    ///
    /// The node then shuts down gracefully: it stops accepting requests, drains the pending ones,
    /// and persists queued data. The state machine starts from `S::default()`. If it panics, the
    /// node stops and returns an error.
    ///
    /// # Cancel safety
    ///
    /// This method is not cancel safe. Dropping the future stops the node abruptly. No acknowledged
    /// write is lost, but pending writes have an unknown outcome, and the ports and the data
    /// directory are released in the background. To shut down gracefully, cancel `stop` and keep
    /// awaiting the future.
    pub async fn run<S: StateMachine + Default>(
        self,
        stop: CancellationToken,
    ) -> Result<(), ServerError> {
        let threads = self.threads.clone();
        let result = Box::pin(super::run::<S>(self, stop, CancellationToken::new())).await;
        super::wait_for_threads(&threads).await;
        result
    }
}
