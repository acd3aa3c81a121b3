//! Makes a new cluster from the data of a surviving node, after a majority of the old cluster is
//! permanently lost.

mod piped;
mod place;
mod restore;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raft_api::cluster::{ClusterConfig, NodeConfig};
use raft_core::Incarnation;
use raft_replica::{
    Disk, DiskError, ForceNewClusterError, ForcedNewCluster, LockError, NewCluster, ReadOnlyDisk,
    RealDisk, StateMachine, StorageError, force_new_cluster, inspect,
};

pub(crate) use self::piped::BackupSource;
pub(crate) use self::restore::{RestoreError, Restored, hint_for, restore};

/// The result of a recovery.
#[derive(Debug)]
pub struct Rescued {
    /// The state that the new cluster begins with.
    pub state: ForcedNewCluster,
    /// The data directory of the new cluster's first node.
    pub data_dir: PathBuf,
    /// The current path of the old data directory.
    pub backup: PathBuf,
}

/// An error that prevented the recovery. The old data directory is unchanged.
#[derive(Debug, thiserror::Error)]
pub enum RescueError {
    /// A process uses the data directory, or the directory cannot be locked.
    #[error(transparent)]
    Lock(#[from] LockError),
    /// The old data directory cannot be used, or the new one cannot be written.
    #[error(transparent)]
    Refound(#[from] ForceNewClusterError),
    /// The cluster file does not describe a new cluster with only the surviving node.
    #[error("{file} lists nodes {named}, but the new cluster begins with node {node} only")]
    Nodes {
        /// The file.
        file: String,
        /// The nodes in the file.
        named: String,
        /// The surviving node.
        node: u64,
    },
}

/// Makes a new cluster, which `config` describes and whose only member is the node of `data_dir`,
/// from the data in that directory. `S` is the type of its state machine. If the old and the new
/// node use the same data directory, the old directory is renamed.
pub fn rescue<S: StateMachine + Default>(
    data_dir: &Path,
    config: &ClusterConfig,
) -> Result<Rescued, RescueError> {
    // The canonical path, so that new directories can be created beside the directory.
    let data_dir = data_dir.canonicalize().map_err(|error| during("read", data_dir, error))?;
    let disk: Arc<dyn Disk> = Arc::new(RealDisk);
    let _lock = ReadOnlyDisk::hold(&data_dir)?;
    let Some(node) = looked_at(&data_dir)? else {
        return Err(ForceNewClusterError::Nothing { dir: data_dir }.into());
    };
    let [member] = config.nodes.as_slice() else { return Err(wrong_nodes(config, node)) };
    if member.id.0 != node {
        return Err(wrong_nodes(config, node));
    }
    let in_place = member.data_dir.canonicalize().is_ok_and(|dir| dir == data_dir);
    let new = new_cluster(config, member);
    let looking: Arc<dyn Disk> = Arc::new(ReadOnlyDisk);
    let fill =
        |into: &Path| Ok(force_new_cluster((&looking, &data_dir), (&disk, into), new, S::default)?);
    let (state, backup) = if in_place {
        place::replace(&data_dir, fill)?
    } else {
        (place::create(&member.data_dir, Some(&data_dir), fill)?, data_dir.clone())
    };
    Ok(Rescued { state, data_dir: member.data_dir.clone(), backup })
}

/// The settings of the cluster that `config` describes, with its only member.
fn new_cluster(config: &ClusterConfig, member: &NodeConfig) -> NewCluster {
    NewCluster {
        cluster: config.cluster_id(),
        name: config.name.clone(),
        contact: member.contact().encode(),
        incarnation: Incarnation(rand::random()),
        segment_bytes: config.storage.segment_bytes,
    }
}

/// Returns the node that owns this data directory.
fn looked_at(dir: &Path) -> Result<Option<u64>, RescueError> {
    let disk: Arc<dyn Disk> = Arc::new(ReadOnlyDisk);
    let mut found = inspect(&disk, dir).map_err(ForceNewClusterError::from)?;
    if !found.problems.is_empty() {
        return Err(ForceNewClusterError::from(found.problems.swap_remove(0)).into());
    }
    Ok(found.identity.map(|identity| identity.node.0))
}

fn during(op: &'static str, path: &Path, error: io::Error) -> RescueError {
    ForceNewClusterError::from(StorageError::from(DiskError::new(op, path, error))).into()
}

fn wrong_nodes(config: &ClusterConfig, node: u64) -> RescueError {
    let named: Vec<_> = config.nodes.iter().map(|node| node.id.0.to_string()).collect();
    let file = config.path.display().to_string();
    RescueError::Nodes { file, named: named.join(", "), node }
}

impl RescueError {
    /// A hint for the operator how to resolve the error.
    pub fn hint(&self) -> Option<String> {
        let hint = match self {
            Self::Lock(LockError::Held { .. }) => "stop this process first",
            Self::Lock(LockError::Disk(_)) => "check the permissions of the directory",
            Self::Nodes { .. } => {
                "list only this node in the file of the new cluster. The other nodes start with --join, and \
                 `raft-client set-config --add` adds them"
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
            Self::Refound(ForceNewClusterError::Storage(StorageError::Disk(error)))
                if error.is_full() =>
            {
                "free some space, then repeat `raft-server recover`. The old data directory is unchanged"
            }
            Self::Refound(ForceNewClusterError::Storage(StorageError::Disk(error)))
                if error.is_failure() =>
            {
                "the disk failed: see the system log, and repeat `raft-server recover` when the disk works. The \
                 old data directory is unchanged"
            }
            Self::Refound(ForceNewClusterError::Storage(error)) => {
                return error.hint().map(str::to_owned);
            }
        };
        Some(hint.to_owned())
    }
}
