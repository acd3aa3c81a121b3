//! The options of a node, for a program that embeds it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use raft_api::cluster::{AccessRules, ClusterSpec, TlsFiles, TlsMode};
use raft_core::NodeId;
use raft_etcd::flags::Flags;
use raft_replica::StateMachine;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::error::ServerError;
use crate::handle::Handle;

/// Collects the options of a node, and runs it. The settings that are made here replace those of the
/// cluster file.
#[derive(Debug)]
#[must_use = "the node starts only with `run`"]
pub struct ServerBuilder {
    pub(crate) config: ClusterSpec,
    pub(crate) id: NodeId,
    pub(crate) joins: bool,
    pub(crate) join_address: Option<String>,
    pub(crate) record: Option<PathBuf>,
    pub(crate) distrust: BTreeSet<NodeId>,
    pub(crate) dial: BTreeMap<NodeId, String>,
    pub(crate) debug_faults: Option<PathBuf>,
    /// etcd's flags, if the cluster file was written from them.
    pub(crate) etcd_flags: Option<Arc<Flags>>,
    /// Whether the process runs nothing but this node.
    pub(crate) owns_process: bool,
    /// The number of threads for the connections of clients. With `None`, the cores and the memory
    /// determine it.
    pub(crate) connection_threads: Option<usize>,
    /// Counts the threads that use the data directory or serve clients.
    pub(crate) threads: TaskTracker,
    /// Gets the node's handle when the node begins to serve.
    pub(crate) handle: Arc<OnceLock<Handle>>,
}

impl ServerBuilder {
    /// Begins with the node `id` of this cluster.
    pub fn new(config: ClusterSpec, id: NodeId) -> Self {
        Self {
            config,
            id,
            joins: false,
            join_address: None,
            record: None,
            distrust: BTreeSet::new(),
            dial: BTreeMap::new(),
            debug_faults: None,
            etcd_flags: None,
            owns_process: false,
            connection_threads: None,
            threads: TaskTracker::new(),
            handle: Arc::default(),
        }
    }

    /// Uses TLS with these certificates. The running node notices when they are renewed.
    pub fn tls(mut self, files: TlsFiles) -> Self {
        self.config.tls = TlsMode::On(files);
        self
    }

    /// Gives rights only to these clients, whose names are in lower case. This needs TLS.
    pub fn access(mut self, rules: AccessRules) -> Self {
        self.config.access = Some(rules);
        self
    }

    /// Limits the memory for the state, the log and the snapshots, as `storage.memory` does.
    pub fn memory(mut self, bytes: u64) -> Self {
        self.config.memory_limits.memory = Some(bytes);
        self
    }

    /// Limits the size of the state, as `storage.quota` does.
    pub fn quota(mut self, bytes: u64) -> Self {
        self.config.memory_limits.quota = Some(bytes);
        self
    }

    /// Lets a node with a new data directory wait until it is added to a running cluster. `address` is its
    /// address for peers, if the cluster's configuration does not contain it.
    pub fn join(self, address: Option<String>) -> Self {
        Self { joins: true, join_address: address, ..self }
    }

    /// Records all inputs of the node in this directory, for `raft-server replay`.
    pub fn record(self, dir: impl Into<PathBuf>) -> Self {
        Self { record: Some(dir.into()), ..self }
    }

    /// Does not compare the state with the hashes of this node, whose state is known to be wrong.
    pub fn distrust(mut self, id: NodeId) -> Self {
        self.distrust.insert(id);
        self
    }

    /// Dials this peer at host:port, and ignores its other addresses.
    pub fn dial(mut self, id: NodeId, address: impl Into<String>) -> Self {
        self.dial.insert(id, address.into());
        self
    }

    /// Injects the disk faults that the files in this directory request. Unsynced data is then lost when
    /// the process ends.
    pub fn debug_faults(self, dir: impl Into<PathBuf>) -> Self {
        Self { debug_faults: Some(dir.into()), ..self }
    }

    /// Runs the node until `stop` is cancelled. Then the node accepts no new requests, answers the open
    /// requests, makes the queued data durable, and returns. The state machine has the type `S` and
    /// begins with its default value. If it panics, the node stops and returns an error.
    pub async fn run<S: StateMachine + Default>(
        self,
        stop: CancellationToken,
    ) -> Result<(), ServerError> {
        let threads = self.threads.clone();
        let ended = Box::pin(super::run::<S>(self, stop, CancellationToken::new())).await;
        super::wait_for_threads(&threads).await;
        ended
    }
}
