//! Opens a data directory: checks its identity, runs crash recovery, and builds the replica.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use raft_core::record::Recorded;
use raft_core::{
    ClusterId, Config, Entry, HardState, Incarnation, Index, Instant, LogId, Membership, NodeId,
    RestoreError, Restored,
};

use crate::disk::{DirLock, Disk, create_dir_all};
use crate::error::{IoContext as _, LockError, StorageError};
use crate::format_version::FORMAT_VERSION_MAX;
use crate::identity::Identity;
use crate::machine_name;
use crate::random::{Random, mix};
use crate::recording::RecordSink;
use crate::replica::{Policy, Replica};
use crate::snapshot::{RebuiltSnapshot, SnapshotStore};
use crate::state::State;
use crate::state_machine::{MachineLimits, StateMachine};
use crate::wal::{Recovered, RecoveryReport, Wal};

/// Settings of a replica that are not stored in its data directory.
#[derive(Clone, Debug)]
pub struct Options {
    /// The cluster that the node belongs to.
    pub cluster: ClusterId,
    /// The human-readable cluster name.
    pub cluster_name: String,
    /// The node ID.
    pub id: NodeId,
    /// The initial members of the cluster. Used only if the data directory is new.
    pub bootstrap: Membership,
    /// A random number. Used only if the data directory is new.
    pub fresh_incarnation: Incarnation,
    /// The core's timing and limits. [`open()`] replaces its IDs with those on disk.
    pub core: Config,
    /// The WAL segment size in bytes.
    pub segment_bytes: u64,
    /// The replica takes a snapshot after this many entries...
    pub snapshot_entries: u64,
    /// ...or after this many bytes of entries, whichever comes first.
    pub snapshot_bytes: u64,
    /// See [`Replica::set_memory_budget`]. It already applies while the snapshot is loaded.
    pub memory_budget: u64,
    /// The TTL of an idle session, in milliseconds.
    pub session_ttl_ms: u64,
    /// The interval between divergence checks while the log does not grow.
    pub check_interval: Duration,
    /// Whether the directory is a copy, which may be stale. The node is then in doubt, also after a
    /// restart, until a leader clears it.
    pub is_copy: bool,
    /// Receives a recording of all the node's inputs, starting with its creation.
    pub record: Option<RecordSink>,
}

/// A replica with its WAL and its snapshot store. Each may be used from a different thread.
pub struct Opened<S: StateMachine> {
    /// Consensus and the state machine.
    pub replica: Replica<S>,
    /// The write-ahead log.
    pub wal: Wal,
    /// The snapshot files.
    pub snapshots: SnapshotStore,
    /// Locks the directory against other processes until it is dropped.
    pub lock: Box<dyn DirLock>,
    /// A summary of the directory's contents.
    pub report: OpenReport,
}

/// A summary of a data directory's contents.
#[derive(Clone, Debug)]
pub struct OpenReport {
    /// Whether the directory was new.
    pub created: bool,
    /// The incarnation of the data directory.
    pub incarnation: Incarnation,
    /// The last log index.
    pub last: Index,
    /// The last entry that the snapshot covers.
    pub snapshot: Index,
    /// The outcome of WAL recovery.
    pub log: RecoveryReport,
    /// Set if the snapshot was corrupt or missing, and has been rebuilt. No data was lost.
    pub rebuilt_snapshot: Option<RebuiltSnapshot>,
}

/// Why a data directory cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// Another process is using the directory.
    #[error(transparent)]
    Lock(#[from] LockError),
    /// The directory belongs to another node.
    #[error("{} belongs to node {found}, not to node {expected}", dir.display())]
    WrongNode {
        /// The directory.
        dir: PathBuf,
        /// The node that the directory belongs to.
        found: u64,
        /// The node that tried to open the directory.
        expected: u64,
    },
    /// The directory belongs to another cluster.
    #[error("{} belongs to cluster `{found}`, not to `{expected}`", dir.display())]
    WrongCluster {
        /// The directory.
        dir: PathBuf,
        /// The cluster that the directory belongs to.
        found: String,
        /// The cluster of the node that tried to open the directory.
        expected: String,
    },
    /// The disk failed, or a file is corrupt.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The files are intact, but inconsistent with each other.
    #[error("the files in {} are inconsistent: {error}", dir.display())]
    Inconsistent {
        /// The directory.
        dir: PathBuf,
        /// The inconsistency.
        error: RestoreError,
    },
}

impl OpenError {
    /// Advice for the operator.
    pub fn hint(&self) -> Option<&'static str> {
        match self {
            Self::Lock(LockError::Held { .. }) => {
                Some("stop that process first: only one process can use a data directory")
            }
            Self::WrongNode { .. } => Some(
                "check --id, and storage.dir in the cluster file: each node needs its own directory",
            ),
            Self::WrongCluster { .. } => Some(
                "check cluster.name and storage.dir in the cluster file: the name of an existing cluster \
                 cannot be changed, and each node needs its own directory. To join a restored or recovered cluster, run \
                 `raft-server reset`",
            ),
            Self::Lock(LockError::Disk(error)) | Self::Storage(StorageError::Disk(error)) => {
                match error.source.kind() {
                    ErrorKind::PermissionDenied => Some(
                        "the user that runs the node must own the data directory and all files in \
                         it",
                    ),
                    ErrorKind::NotFound | ErrorKind::NotADirectory | ErrorKind::AlreadyExists => {
                        Some("check the path of the data directory")
                    }
                    _ => error.hint(),
                }
            }
            Self::Storage(error) => error.hint(),
            Self::Inconsistent { .. } => {
                Some("restore the whole directory as it was when the node stopped")
            }
        }
    }
}

/// Opens or creates a data directory, and builds its replica. `empty` creates the initial state
/// machine.
pub fn open<S: StateMachine>(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    options: Options,
    empty: impl FnOnce() -> S,
    now: Instant,
) -> Result<Opened<S>, OpenError> {
    open_at_format_version(disk, dir, options, FORMAT_VERSION_MAX, empty, now)
}

/// Like [`open()`], but a new cluster starts at format version `format_version`, as it would with
/// an older binary. For tests and the simulator.
pub fn open_at_format_version<S: StateMachine>(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    options: Options,
    format_version: u32,
    empty: impl FnOnce() -> S,
    now: Instant,
) -> Result<Opened<S>, OpenError> {
    create_dir_all(&**disk, dir).map_err(StorageError::Disk)?;
    let lock = disk.lock(dir)?;
    let (identity, bootstrap_format_version, created) =
        load_or_create_identity(&**disk, dir, &options, format_version)?;
    let Contents { mut wal, recovered, recovery_report, snapshots, state, rebuilt_snapshot } =
        read(disk, dir, &identity, &options, empty)?;
    let last = recovered.entries.last().map_or(recovered.base, |entry| entry.id);
    let report = OpenReport {
        created,
        incarnation: identity.incarnation,
        last: last.index,
        snapshot: state.applied.index,
        log: recovery_report,
        rebuilt_snapshot,
    };

    wal.scrub_identity(identity.clone(), bootstrap_format_version);

    // An initial member cannot tell a new cluster from one that it has forgotten.
    let is_empty_member = last == LogId::ZERO && identity.bootstrap.contains(identity.node);
    let mut hard_state = recovered.hard_state;
    if !hard_state.in_doubt && (options.is_copy || is_empty_member) {
        // A new directory can wait for its first hard state, which precedes any entry.
        let is_new = hard_state == HardState::default() && !options.is_copy;
        hard_state.in_doubt = true;
        if !is_new {
            wal.write_hard_state(hard_state.clone()).map_err(StorageError::Disk)?;
        }
    }

    let mut core = options.core;
    core.cluster = identity.cluster;
    core.id = identity.node;
    core.incarnation = identity.incarnation;
    let restored = Restored {
        hard_state,
        bootstrap: identity.bootstrap,
        snapshot: recovered.snapshot,
        base: recovered.base,
        entries: recovered.entries,
    };
    let random = Random::seeded(core.seed ^ mix(core.incarnation.0));
    let node = Recorded::restore(core, restored, now, options.record)
        .map_err(|error| OpenError::Inconsistent { dir: dir.into(), error })?;
    let policy = Policy {
        snapshot_entries: options.snapshot_entries,
        snapshot_bytes: options.snapshot_bytes,
        session_ttl_ms: options.session_ttl_ms,
        check_interval: options.check_interval,
    };
    let mut replica = Replica::new(node, state, policy, bootstrap_format_version, random);
    replica.set_memory_budget(options.memory_budget);
    if let Some(report) = wal.repair(Vec::new()).map_err(StorageError::Disk)? {
        replica.on_repair_report(now, report);
    }
    Ok(Opened { replica, wal, snapshots, lock, report })
}

/// Sets the initial members of a node that has been waiting to join a cluster. Returns `false` and
/// changes nothing if it has already heard from one. For the server.
pub fn set_initial_members(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    bootstrap: Membership,
    segment_bytes: u64,
) -> Result<bool, OpenError> {
    let _lock = disk.lock(dir)?;
    let Some(identity) = Identity::load(&**disk, dir)? else { return Ok(false) };
    let (_, log, _) =
        Wal::open_without_dir_sync(Arc::clone(disk), dir, &identity.wal_options(segment_bytes))?;
    let is_unused = identity.bootstrap.is_empty()
        && HardState { in_doubt: false, ..log.hard_state } == HardState::default()
        && log.snapshot.is_none()
        && log.entries.is_empty();
    if is_unused {
        let identity = Identity { bootstrap, ..identity };
        identity.replace(&**disk, dir, FORMAT_VERSION_MAX).map_err(StorageError::Disk)?;
    }
    Ok(is_unused)
}

/// The content of a data directory, except for its identity.
struct Contents<S> {
    wal: Wal,
    recovered: Recovered,
    recovery_report: RecoveryReport,
    snapshots: SnapshotStore,
    state: State<S>,
    rebuilt_snapshot: Option<RebuiltSnapshot>,
}

/// Reads the directory and syncs any directory entries that an earlier process may have left
/// unsynced. The syncs run concurrently, because on a slow disk each would delay startup.
fn read<S: StateMachine>(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    identity: &Identity,
    &Options { segment_bytes, memory_budget, .. }: &Options,
    empty: impl FnOnce() -> S,
) -> Result<Contents<S>, StorageError> {
    let read = || -> Result<_, StorageError> {
        let options = identity.wal_options(segment_bytes);
        let (wal, recovered, recovery_report) =
            Wal::open_without_dir_sync(Arc::clone(disk), dir, &options)?;
        let snapshots =
            SnapshotStore::open_without_dir_sync(Arc::clone(disk), dir, identity.cluster)?;
        machine_name::check_log::<S>(&recovered.entries, dir)?;
        let last = recovered.entries.last().map_or(recovered.base, |entry| entry.id);
        let log_bytes: usize = recovered.entries.iter().map(Entry::size).sum();
        let limits = MachineLimits::for_loading_beside(memory_budget, log_bytes as u64);
        let (state, rebuild) = snapshots
            .load_or_rebuild(recovered.snapshot.as_ref(), &options, limits, empty)
            .map_err(|error| error.with_last_good(last))?;
        let contents =
            Contents { wal, recovered, recovery_report, snapshots, state, rebuilt_snapshot: None };
        Ok((contents, rebuild))
    };
    let dirs = [dir.to_owned(), dir.join("wal"), dir.join("snapshots")];
    let dirs: Vec<PathBuf> = dirs.into_iter().filter(|dir| disk.list(dir).is_ok()).collect();
    // The disk takes an `FnMut()`, but `read` is an `FnOnce` that returns a value.
    let mut read = Some(read);
    let mut result = None;
    let mut work = || result = read.take().map(|read| read());
    disk.sync_dirs_beside(&dirs, &mut work).during("sync", dir)?;
    let (mut contents, rebuild) = result.expect("the disk ran the closure")?;

    // This writes to the WAL, so it must wait for the syncs.
    if let Some(rebuild) = rebuild {
        let Contents { wal, snapshots, state, .. } = &mut contents;
        let (meta, report) = rebuild.save(state, snapshots, wal)?;
        contents.recovered.snapshot = Some(meta);
        contents.rebuilt_snapshot = Some(report);
    }
    Ok(contents)
}

/// Reads the directory's identity, or writes this node's if the directory is new. Returns the
/// identity, the bootstrap format version, and whether the directory is new.
fn load_or_create_identity(
    disk: &dyn Disk,
    dir: &Path,
    options: &Options,
    format_version: u32,
) -> Result<(Identity, u32, bool), OpenError> {
    let Some((found, bootstrap_format_version)) = Identity::find(disk, dir)? else {
        let identity = Identity {
            cluster_name: options.cluster_name.clone(),
            cluster: options.cluster,
            node: options.id,
            incarnation: options.fresh_incarnation,
            bootstrap: options.bootstrap.clone(),
        };
        // A joining node learns the format version from the leader.
        let format_version = if identity.bootstrap.is_empty() { 1 } else { format_version };
        identity.create_at_format_version(disk, dir, options.segment_bytes, format_version)?;
        return Ok((identity, format_version, true));
    };
    if found.cluster != options.cluster {
        return Err(OpenError::WrongCluster {
            dir: dir.into(),
            found: found.cluster_name,
            expected: options.cluster_name.clone(),
        });
    }
    if found.node != options.id {
        return Err(OpenError::WrongNode {
            dir: dir.into(),
            found: found.node.0,
            expected: options.id.0,
        });
    }
    Ok((found, bootstrap_format_version, false))
}
