//! Restores a backup or an etcd snapshot into a new cluster.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use raft_config::{ClusterSpec, NodeConfig};
use raft_core::NodeId;
use raft_etcd::snapshot::{
    AuthSummary, EtcdDir, Imported, ImportedDir, Importer, Scope, SnapshotError, lock_database,
};
use raft_replica::disk::UNFINISHED_RECOVERY;
use raft_replica::{
    BackupError, Disk, DiskError, ForceNewClusterError, ForcedNewCluster, HISTORY_DIVISOR,
    RealDisk, RevisionBump, StorageError, restore_store,
};

use super::etcd_snapshot::{importer, open_etcd_snapshot, prefetch, read_etcd_snapshot};
use super::{
    BackupSource, RecoveryError, first_member, has_served, install, new_cluster,
    not_first_node_error,
};
use crate::memory::allowance::{LimitPolicy, ResolvedLimits};
use crate::server::Server;

/// The restore options.
#[derive(Debug)]
pub(crate) struct RestoreOptions {
    pub(crate) revision_bump: RevisionBump,
    /// Whether an etcd database may lack its checksum, or the latest writes in its WAL.
    pub(crate) skips_checksum: bool,
    pub(crate) drops_auth: bool,
    /// Whether the new cluster is configured with etcd flags.
    pub(crate) has_etcd_flags: bool,
    /// The contacts of additional members. Only used for an etcd snapshot.
    pub(crate) learners: BTreeMap<NodeId, Bytes>,
    /// Set if the source is an etcd data directory.
    pub(crate) etcd_dir: Option<EtcdDir>,
}

/// The result of a restore.
#[derive(Debug)]
pub(crate) struct RestoredCluster {
    /// The initial state of the new cluster.
    pub(crate) state: ForcedNewCluster,
    /// The data directory of the new cluster's first node.
    pub(crate) data_dir: PathBuf,
    /// Set if the file is an etcd snapshot.
    pub(crate) from_etcd: Option<EtcdSummary>,
    /// Where an existing but unused data directory was moved.
    pub(crate) old_dir: Option<PathBuf>,
}

/// What a restored etcd snapshot contained besides keys.
#[derive(Debug)]
pub(crate) struct EtcdSummary {
    pub(crate) revision: i64,
    /// The first revision of the imported history.
    pub(crate) oldest_revision: i64,
    pub(crate) leases: usize,
    pub(crate) auth: AuthSummary,
    /// Whether the source is a directory whose WAL may have had later writes.
    pub(crate) may_lack_writes: bool,
}

/// Why a restore failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RestoreError {
    /// The cluster file or the new data directory is unsuitable.
    #[error(transparent)]
    Target(#[from] RecoveryError),
    /// The backup cannot be used, or the disk failed.
    #[error(transparent)]
    Backup(#[from] BackupError),
    /// The etcd snapshot at this path is unusable.
    #[error("{} {}", .0.display(), .1)]
    Etcd(PathBuf, SnapshotError),
}

/// Restores a backup, an etcd snapshot or an etcd data directory into the new cluster described by
/// `config`, with node `id` as its only member.
///
/// A rejected etcd snapshot leaves nothing behind. After any other failure, either the existing
/// data directory is unchanged, or a marker prevents the node from starting without data.
pub(crate) fn restore(
    server: &dyn Server,
    backup: &Path,
    id: NodeId,
    config: &ClusterSpec,
    options: RestoreOptions,
) -> Result<RestoredCluster, RestoreError> {
    let RestoreOptions {
        revision_bump,
        skips_checksum,
        drops_auth,
        has_etcd_flags,
        learners,
        etcd_dir,
    } = options;
    let member = first_member(config, id).inspect_err(|_| mark_as_failed(config, id))?;
    let disk: Arc<dyn Disk> = Arc::new(RealDisk);
    let fill = |staging_dir: &Path| {
        let path = etcd_dir.as_ref().map_or_else(|| backup.to_owned(), EtcdDir::database);
        let source = BackupSource::new(&path, staging_dir);
        let into = (&disk, staging_dir);
        let node = (id, new_cluster(config, member, revision_bump));
        let Some(file) = open_etcd_snapshot(server, &source) else {
            let from = (&source as &dyn Disk, source.name());
            return Ok((server.restore_backup(from, into, node)?, None));
        };

        let name = if etcd_dir.is_some() { backup } else { source.name() };
        let rejected = |error| RestoreError::from_snapshot_error(name, error);
        let importer =
            Importer { skips_checksum, drops_auth, ..importer_for(config, member, revision_bump) };
        let (Imported { store, auth, .. }, may_lack_writes) = if let Some(dir) = &etcd_dir {
            prefetch(&path);
            let ImportedDir { content, index, .. } = dir.import(&importer).map_err(rejected)?;
            (content, index.is_none())
        } else {
            let is_file = !BackupSource::is_pipe(&path);
            let _lock = is_file.then(|| lock_database(&path)).transpose().map_err(rejected)?;
            (read_etcd_snapshot(&importer, &file).map_err(rejected)?, false)
        };
        let summary = EtcdSummary {
            revision: store.revision(),
            oldest_revision: store.oldest_revision().max(1),
            leases: store.lease_count(),
            auth,
            may_lack_writes,
        };
        let state = restore_store(store, into, node, learners).map_err(BackupError::from)?;
        Ok::<_, RestoreError>((state, Some(summary)))
    };

    let data_dir = member.data_dir.clone();
    if install::has_identity(&data_dir) {
        let replaced = install::replace_unless(&data_dir, |dir| Ok(has_served(dir)), fill)?;
        let exists = || RecoveryError::from(ForceNewClusterError::Exists { dir: data_dir.clone() });
        let ((state, from_etcd), old_dir) = replaced.ok_or_else(exists)?;
        return Ok(RestoredCluster { state, data_dir, from_etcd, old_dir: Some(old_dir) });
    }

    let marker = data_dir.join(UNFINISHED_RECOVERY);
    let missing = install::missing_dirs(&marker);
    let (state, from_etcd) = install::create(&data_dir, None, fill).inspect_err(|error| {
        // A snapshot with a missing header is not recognised.
        let is_unknown = matches!(error, RestoreError::Backup(BackupError::NotABackup { .. }));
        if matches!(error, RestoreError::Etcd(..)) || (has_etcd_flags && is_unknown) {
            install::remove_empty(&missing);
        }
    })?;
    Ok(RestoredCluster { state, data_dir, from_etcd, old_dir: None })
}

/// An importer with the member's limits. A revision bump would discard the history.
pub(crate) fn importer_for(
    config: &ClusterSpec,
    member: &NodeConfig,
    bump: RevisionBump,
) -> Importer {
    let limits @ ResolvedLimits { budget, quota, .. } = LimitPolicy::new(config, member).resolve();
    limits.warn_about_quota(member.id);
    let history_max = config.storage.history_bytes.min(budget / HISTORY_DIVISOR);
    let scope =
        if bump == RevisionBump::NONE { Scope::History(history_max) } else { Scope::Current };
    importer(quota.min(budget), scope)
}

/// Prevents the target node of a failed restore from starting without data.
fn mark_as_failed(config: &ClusterSpec, id: NodeId) {
    let target = match config.nodes.as_slice() {
        [only] => Some(only),
        _ => config.node(id),
    };
    if let Some(node) = target {
        // A directory that contains data is left unchanged.
        drop(install::create(&node.data_dir, None, |_| {
            Err::<(), _>(not_first_node_error(config, id.0))
        }));
    }
}

impl RestoreError {
    /// Converts an import error. A failed read is a disk error, not a rejected snapshot.
    fn from_snapshot_error(name: &Path, error: SnapshotError) -> Self {
        match error {
            SnapshotError::Unreadable(error) => {
                BackupError::Storage(DiskError::new("read", name, error).into()).into()
            }
            error => Self::Etcd(name.into(), error),
        }
    }

    /// A hint on how to resolve the error.
    pub(crate) fn hint(&self) -> Option<String> {
        let hint = match self {
            Self::Target(RecoveryError::NewCluster(ForceNewClusterError::Exists { .. })) => {
                "it contains a node's data. If an earlier restore succeeded there, start that \
                 node. Otherwise give the cluster a new name, and run `raft-server reset` first"
            }
            Self::Target(error) => return error.hint(),
            Self::Etcd(_, error) => error.hint()?,
            Self::Backup(error) => return hint_for(error).map(str::to_owned),
        };
        Some(hint.to_owned())
    }
}

/// A hint on what to do about an unusable backup.
pub(crate) fn hint_for(error: &BackupError) -> Option<&'static str> {
    let storage = match error {
        BackupError::NotABackup { .. } => {
            return Some(
                "create backups with `raft-client backup`. To create a cluster from a data directory \
                 instead, see `raft-server recover`",
            );
        }
        BackupError::SameCluster { .. } => {
            return Some(
                "change cluster.name in the new file: nodes of the old cluster must not connect to the new one",
            );
        }
        BackupError::Storage(error)
        | BackupError::NewCluster(ForceNewClusterError::Storage(error)) => error,
        BackupError::NewCluster(_) => return None,
    };
    match storage {
        StorageError::Damaged(_) => Some("use another backup, or another copy of this one"),
        StorageError::Version { .. } => Some(
            "use the binary that the cluster was running when the backup was taken, or a newer \
             version",
        ),
        StorageError::Disk(error) if error.is_full() => {
            Some("free some space, then rerun the command")
        }
        StorageError::Disk(error) if error.source.kind() == io::ErrorKind::IsADirectory => Some(
            "pass a backup, or the etcd directory that contains member/snap/db. For a node's data \
             directory, see `raft-server recover`",
        ),
        _ => None,
    }
}
