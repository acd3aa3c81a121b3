//! Disaster recovery: creates a new cluster from a surviving node's data after permanent quorum
//! loss.

mod etcd_snapshot;
mod install;
mod piped;
mod reset;
mod restore;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raft_config::{ClusterSpec, NodeConfig};
use raft_core::{Incarnation, Membership, NodeId};
use raft_replica::{
    Disk, DiskError, ForceNewClusterError, ForcedNewCluster, NewCluster, ReadOnlyDisk, RealDisk,
    RevisionBump, StorageError, inspect,
};

use crate::error::{RecoveryError, ServerError};
use crate::memory::allowance::LimitPolicy;
use crate::server::Server;

pub(crate) use self::etcd_snapshot::{
    EtcdSnapshot, importer, open_etcd_snapshot, prefetch, read_etcd_snapshot,
};
pub(crate) use self::install::{missing_dirs, remove_empty};
pub(crate) use self::piped::BackupSource;
pub(crate) use self::reset::{PreviousContent, reset};
pub(crate) use self::restore::{
    EtcdSummary, RestoreError, RestoreOptions, RestoredCluster, hint_for, importer_for, restore,
};

/// The result of a recovery.
#[derive(Debug)]
#[non_exhaustive]
pub struct Recovered {
    /// The initial state of the new cluster.
    pub state: ForcedNewCluster,
    /// The data directory of the new cluster's first node.
    pub data_dir: PathBuf,
    /// The current path of the old data directory.
    pub backup: PathBuf,
}

/// Creates a new single-member cluster from the node data in `data_dir`. `config` describes the new
/// cluster.
pub fn recover(
    server: &dyn Server,
    data_dir: &Path,
    config: &ClusterSpec,
) -> Result<Recovered, ServerError> {
    // Canonicalise the path so that sibling directories can be created.
    let data_dir = data_dir.canonicalize().map_err(|error| disk_error("read", data_dir, error))?;
    let disk: Arc<dyn Disk> = Arc::new(RealDisk);
    let _lock = ReadOnlyDisk::hold(&data_dir).map_err(RecoveryError::from)?;
    let Some(node) = owner_node(&data_dir)? else {
        return Err(RecoveryError::from(ForceNewClusterError::Nothing { dir: data_dir }).into());
    };
    let member = first_member(config, NodeId(node))?;
    let in_place = is_same_dir(&member.data_dir, &data_dir);
    let new = new_cluster(config, member, RevisionBump::to_now());
    let read_only: Arc<dyn Disk> = Arc::new(ReadOnlyDisk);
    let fill = |staging_dir: &Path| {
        Ok(server.force_new_cluster((&read_only, &data_dir), (&disk, staging_dir), new)?)
    };
    let (state, backup) = if in_place {
        install::replace::<_, RecoveryError>(&data_dir, fill)?
    } else {
        (
            install::create::<_, RecoveryError>(&member.data_dir, Some(&data_dir), fill)?,
            data_dir.clone(),
        )
    };
    Ok(Recovered { state, data_dir: member.data_dir.clone(), backup })
}

/// Whether `data_dir` has already been recovered in place for `config`. The node may have run
/// since.
pub(crate) fn is_recovered(data_dir: &Path, config: &ClusterSpec) -> bool {
    let disk: Arc<dyn Disk> = Arc::new(ReadOnlyDisk);
    let Ok(inspection) = inspect(&disk, data_dir) else { return false };
    let Some(identity) = &inspection.identity else { return false };
    let Ok(member) = first_member(config, identity.node) else { return false };
    let is_only_member = inspection
        .membership()
        .is_some_and(|membership| membership.members() == [member.id].into());
    is_same_dir(&member.data_dir, data_dir)
        && identity.cluster == config.cluster_id()
        && identity.bootstrap.is_empty()
        && inspection.problems.is_empty()
        && is_only_member
}

/// Whether a cluster may depend on the data in this directory.
///
/// False if the node has only ever waited to join, or has not run since a restore. The absence of a
/// vote proves the latter, because a sole member votes for itself before doing anything else.
pub(crate) fn has_served(dir: &Path) -> bool {
    if !install::has_identity(dir) {
        return false;
    }
    let disk: Arc<dyn Disk> = Arc::new(ReadOnlyDisk);
    let Ok(inspection) = inspect(&disk, dir) else { return true };
    let Some(identity) = &inspection.identity else { return true };
    let members = inspection.membership().map_or_default(Membership::members);
    let is_unused = inspection.problems.is_empty()
        && identity.bootstrap.is_empty()
        && inspection.log.hard_state.vote.is_none()
        && inspection.log.entries.is_empty()
        && members.iter().all(|id| *id == identity.node);
    !is_unused
}

fn is_same_dir(one: &Path, other: &Path) -> bool {
    one.canonicalize().is_ok_and(|one| other.canonicalize().is_ok_and(|other| one == other))
}

/// Returns node `id` if the cluster file lists it first. This ensures that only one of the machines
/// sharing a file can bootstrap the new cluster.
fn first_member(config: &ClusterSpec, id: NodeId) -> Result<&NodeConfig, RecoveryError> {
    config
        .first_node()
        .filter(|node| node.id == id)
        .ok_or_else(|| not_first_node_error(config, id.0))
}

/// The settings for a new cluster whose only member is `member`.
fn new_cluster(
    config: &ClusterSpec,
    member: &NodeConfig,
    revision_bump: RevisionBump,
) -> NewCluster {
    NewCluster {
        cluster: config.cluster_id(),
        name: config.name.clone(),
        contact: member.contact().encode(),
        incarnation: Incarnation(rand::random()),
        segment_bytes: crate::start::segment_bytes(config, member),
        memory_budget: LimitPolicy::new(config, member).resolve().budget,
        revision_bump,
    }
}

/// Returns the node that owns this data directory.
fn owner_node(dir: &Path) -> Result<Option<u64>, RecoveryError> {
    let disk: Arc<dyn Disk> = Arc::new(ReadOnlyDisk);
    let mut inspection = inspect(&disk, dir).map_err(ForceNewClusterError::from)?;
    if !inspection.problems.is_empty() {
        return Err(ForceNewClusterError::from(inspection.problems.swap_remove(0)).into());
    }
    Ok(inspection.identity.map(|identity| identity.node.0))
}

/// Wraps an I/O error from the file operation `op`.
fn disk_error(op: &'static str, path: &Path, error: io::Error) -> RecoveryError {
    ForceNewClusterError::from(StorageError::from(DiskError::new(op, path, error))).into()
}

fn not_first_node_error(config: &ClusterSpec, node: u64) -> RecoveryError {
    let file = config.path.display().to_string();
    RecoveryError::Nodes { file, node }
}
