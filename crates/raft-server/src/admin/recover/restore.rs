//! Makes a new cluster from a backup.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use raft_api::cluster::{ClusterSpec, NodeConfig};
use raft_core::NodeId;
use raft_replica::{
    BackupError, Disk, ForceNewClusterError, ForcedNewCluster, RealDisk, StateMachine,
    StorageError, restore_backup,
};

use super::{BackupSource, RecoveryError, new_cluster, place, wrong_nodes};

/// The result of a restoration.
#[derive(Debug)]
pub(crate) struct Restored {
    /// The state that the new cluster begins with.
    pub(crate) state: ForcedNewCluster,
    /// The data directory of the new cluster's first node.
    pub(crate) data_dir: PathBuf,
}

/// An error that prevented the restoration. No node starts in the new data directory.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RestoreError {
    /// The cluster file or the new data directory does not fit.
    #[error(transparent)]
    Place(#[from] RecoveryError),
    /// The backup cannot be used, or the disk failed.
    #[error(transparent)]
    Backup(#[from] BackupError),
}

/// Makes a new cluster, which `config` describes and whose only member is node `id`, from a backup.
/// `S` is the type of its state machine.
pub(crate) fn restore<S: StateMachine>(
    backup: &Path,
    id: NodeId,
    config: &ClusterSpec,
) -> Result<Restored, RestoreError> {
    let member = only_member(config, id)?;
    let disk: Arc<dyn Disk> = Arc::new(RealDisk);
    let fill = |into: &Path| {
        let source = BackupSource::new(backup, into);
        let (from, new) = ((&source as &dyn Disk, source.name()), new_cluster(config, member));
        Ok::<_, RestoreError>(restore_backup::<S>(from, (&disk, into), (id, new))?)
    };
    let state = place::create(&member.data_dir, None, fill)?;
    Ok(Restored { state, data_dir: member.data_dir.clone() })
}

/// Returns the only node of the cluster file, which must be node `id`. Otherwise the restoration has
/// failed, and the node for which it was meant must not start without data.
fn only_member(config: &ClusterSpec, id: NodeId) -> Result<&NodeConfig, RecoveryError> {
    let meant = match config.nodes.as_slice() {
        [member] if member.id == id => return Ok(member),
        [member] => Some(member),
        _ => config.node(id),
    };
    if let Some(node) = meant {
        // A directory with data stays as it is.
        drop(place::create(&node.data_dir, None, |_| Err::<(), _>(wrong_nodes(config, id.0))));
    }
    Err(wrong_nodes(config, id.0))
}

impl RestoreError {
    /// A hint for the operator how to resolve the error.
    pub(crate) fn hint(&self) -> Option<String> {
        let hint = match self {
            Self::Place(RecoveryError::Refound(ForceNewClusterError::Exists { .. })) => {
                "it contains the data of a node. If an earlier restoration succeeded there, start its node. \
                 Otherwise set storage.dir to a new directory"
            }
            Self::Place(error) => return error.hint(),
            Self::Backup(error) => return hint_for(error).map(str::to_owned),
        };
        Some(hint.to_owned())
    }
}

/// A hint for the operator about a backup that cannot be used.
pub(crate) fn hint_for(error: &BackupError) -> Option<&'static str> {
    let storage = match error {
        BackupError::NotABackup { .. } => {
            return Some(
                "`raft-client backup` makes backups. `raft-server recover` uses a data directory",
            );
        }
        BackupError::SameCluster { .. } => {
            return Some(
                "change cluster.name in the new file: nodes of the old cluster must not connect to the new one",
            );
        }
        BackupError::Storage(error)
        | BackupError::NewCluster(ForceNewClusterError::Storage(error)) => error,
        _ => return None,
    };
    match storage {
        StorageError::Damaged(_) => Some("use another backup, or another copy of this one"),
        StorageError::Version { .. } => Some(
            "use the program that the nodes of the cluster ran when the backup was made, or a newer version",
        ),
        StorageError::Disk(error) if error.is_full() => {
            Some("free some space, then repeat the command")
        }
        _ => None,
    }
}
