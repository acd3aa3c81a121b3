//! Inspects backups and restores them into new clusters.
//!
//! A backup is a copy of a snapshot file. It contains only committed entries.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raft_core::{NodeId, SnapshotMeta};

use crate::disk::Disk;
use crate::error::StorageError;
use crate::force_new_cluster::{
    ForceNewClusterError, ForcedNewCluster, NewCluster, create_cluster,
};
use crate::jobs::read_state;
use crate::revision_bump::RevisionBump;
use crate::snapshot::{SnapshotCopy, open_copy};
use crate::state::State;
use crate::state_machine::{MachineLimits, StateMachine};

/// The content of a backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupInspection {
    /// The last entry included in the backup, the membership at that entry, and the state size.
    pub meta: SnapshotMeta,
    /// The random cluster ID. 0 if the cluster had none.
    pub cluster_id: u64,
    /// The cluster's format version.
    pub format_version: u32,
    /// The cluster's state machine version.
    pub machine_version: u32,
    /// Hash of the replicated state.
    pub state_hash: u64,
    /// Number of items in the state machine.
    pub items: u64,
    /// Number of client sessions.
    pub sessions: u64,
    /// When the backup was taken, in seconds since the Unix epoch, if the file says so.
    pub time: Option<u64>,
    /// The revision of the key-value store. `None` for another state machine.
    pub revision: Option<i64>,
}

/// Why a backup cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// The file is not a backup.
    #[error("{} is not a backup", path.display())]
    NotABackup {
        /// The file.
        path: PathBuf,
    },
    /// The new cluster has the same name as the cluster in the backup.
    #[error("{} is a backup of cluster `{name}`, so the new cluster needs a different name", path.display())]
    SameCluster {
        /// The file.
        path: PathBuf,
        /// The name.
        name: String,
    },
    /// The file is corrupt, this binary cannot read it, or the disk failed.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The new data directory could not be written.
    #[error(transparent)]
    NewCluster(#[from] ForceNewClusterError),
}

/// Reads the whole backup at `path`, with its state.
pub fn inspect_backup<S: StateMachine>(
    disk: &dyn Disk,
    path: &Path,
) -> Result<BackupInspection, BackupError> {
    let (SnapshotCopy { meta, time, .. }, state) = read::<S>(disk, path, 0)?;
    Ok(BackupInspection {
        meta,
        cluster_id: state.cluster_id,
        format_version: state.format_version,
        machine_version: state.machine_version,
        state_hash: state.hash,
        items: state.machine.len(),
        sessions: state.sessions.len(),
        time,
        revision: state.machine.revision(),
    })
}

/// Creates the data directory `into` of a new cluster from a backup. `node` is its only member.
/// `into` must be missing or empty. After an error or a crash, `into` is incomplete and must not be
/// used: its node would not be a member of any cluster.
pub fn restore_backup<S: StateMachine>(
    (source_disk, backup): (&dyn Disk, &Path),
    into: (&Arc<dyn Disk>, &Path),
    (node, new): (NodeId, NewCluster),
) -> Result<ForcedNewCluster, BackupError> {
    // A revision bump discards the history.
    let budget = if new.revision_bump == RevisionBump::NONE { new.memory_budget } else { 0 };
    let (SnapshotCopy { cluster, meta, .. }, state) = read::<S>(source_disk, backup, budget)?;
    if cluster == new.cluster {
        return Err(BackupError::SameCluster { path: backup.into(), name: new.name });
    }
    Ok(create_cluster(state, into, node, new, BTreeMap::new(), meta.last.term)?)
}

/// Like [`restore_backup`], for a store that was populated directly rather than from a log.
/// `learners` maps each additional member's ID to its addresses.
#[cfg(feature = "kv")]
pub fn restore_store(
    store: raft_kv::Store,
    into: (&Arc<dyn Disk>, &Path),
    (node, new): (NodeId, NewCluster),
    learners: BTreeMap<NodeId, bytes::Bytes>,
) -> Result<ForcedNewCluster, ForceNewClusterError> {
    // A snapshot must cover at least one entry.
    let applied = raft_core::LogId { term: raft_core::Term(1), index: raft_core::Index(1) };
    let machine_version = store.version();
    let state = State { applied, machine_version, ..State::new(crate::KvStore::with_store(store)) };
    create_cluster(state, into, node, new, learners, applied.term)
}

fn read<S: StateMachine>(
    disk: &dyn Disk,
    path: &Path,
    memory_budget: u64,
) -> Result<(SnapshotCopy, State<S>), BackupError> {
    let mut copy = open(disk, path)?;
    let limits = MachineLimits::for_loading(memory_budget);
    let state = read_state(&mut copy.payload, path, copy.meta.last, limits)?;
    Ok((copy, state))
}

pub(crate) fn open(disk: &dyn Disk, path: &Path) -> Result<SnapshotCopy, BackupError> {
    open_copy(disk, path)?.ok_or_else(|| BackupError::NotABackup { path: path.into() })
}
