//! The interface through which the commands reach the node and the state machine.

use std::any::Any;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raft_api::pb::ClusterMembers;
use raft_config::ClusterSpec;
use raft_console::exit::Failure;
use raft_core::{Entry, LogId, NodeId};
use raft_replica::{
    BackupError, BackupInspection, Disk, ForceNewClusterError, ForcedNewCluster, Inspection,
    NewCluster,
};
use tokio::runtime::Runtime;
use tokio_util::sync::CancellationToken;

use crate::certificates::node::CertificatesError;
use crate::error::ServerError;
use crate::flags::{FirstStart, Flags};

/// A server binary with its state machine. `raft-server` implements this trait, so the node and
/// every loop over keys or entries are compiled there, with optimisation.
pub trait Server {
    /// Whether the state machine is the key-value store.
    fn has_kv_store(&self) -> bool;

    /// The newest state machine version that the binary supports.
    fn machine_version(&self) -> u32;

    /// Runs a node until `stop` is cancelled, and cancels `serving` once it is serving.
    fn run(
        &self,
        runtime: &Runtime,
        options: NodeOptions,
        stop: CancellationToken,
        serving: CancellationToken,
    ) -> Result<(), ServerError>;

    /// Asks the peers how a process with etcd's flags and an empty directory becomes a member.
    fn first_start(&self, flags: &Flags) -> Result<FirstStart, Failure>;

    /// Queries the nodes at these addresses once for their membership.
    fn query_members(
        &self,
        config: &ClusterSpec,
        addresses: &[String],
    ) -> Result<Option<ClusterMembers>, ServerError>;

    /// Loads a node's certificates as it does at startup. Returns whether they cover its peer
    /// address.
    fn check_certificates(
        &self,
        config: &ClusterSpec,
        id: NodeId,
    ) -> Result<bool, CertificatesError>;

    /// See [`Inspection::check_state`].
    fn check_state(&self, inspection: &mut Inspection, disk: &Arc<dyn Disk>, dir: &Path);

    /// Returns one line of JSON for each entry.
    fn describe_entries(&self, entries: &[Entry]) -> String;

    /// See [`raft_replica::read_final_state`].
    fn read_final_state(
        &self,
        disk: &Arc<dyn Disk>,
        dir: &Path,
    ) -> Result<(Box<dyn Any>, LogId), ForceNewClusterError>;

    /// See [`raft_replica::force_new_cluster`].
    fn force_new_cluster(
        &self,
        from: (&Arc<dyn Disk>, &Path),
        into: (&Arc<dyn Disk>, &Path),
        new: NewCluster,
    ) -> Result<ForcedNewCluster, ForceNewClusterError>;

    /// See [`raft_replica::inspect_backup`].
    fn inspect_backup(&self, disk: &dyn Disk, path: &Path)
    -> Result<BackupInspection, BackupError>;

    /// See [`raft_replica::restore_backup`].
    fn restore_backup(
        &self,
        from: (&dyn Disk, &Path),
        into: (&Arc<dyn Disk>, &Path),
        node: (NodeId, NewCluster),
    ) -> Result<ForcedNewCluster, BackupError>;
}

/// The node that the command line describes. The fields match those of `ServerBuilder`.
#[derive(Debug)]
pub struct NodeOptions {
    pub config: ClusterSpec,
    pub id: NodeId,
    pub joins: bool,
    pub join_address: Option<String>,
    pub record: Option<PathBuf>,
    pub dial: BTreeMap<NodeId, String>,
    pub debug_faults: Option<PathBuf>,
    pub etcd_flags: Option<Arc<Flags>>,
    pub connection_threads: Option<usize>,
}
