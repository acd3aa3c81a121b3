//! Opens a data directory: checks its owner, recovers its content, and builds the replica.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raft_core::record::Recorded;
use raft_core::{
    ClusterId, Config, HardState, Incarnation, Index, Instant, Membership, NodeId, RestoreError,
    Restored,
};

use crate::check::CheckPolicy;
use crate::disk::{DirLock, Disk, create_dir_all};
use crate::error::{During as _, LockError, StorageError};
use crate::identity::Identity;
use crate::machine_name;
use crate::random::{Random, mix};
use crate::recording::RecordSink;
use crate::replica::{Policy, Replica};
use crate::snapshot::SnapshotStore;
use crate::state::{LEVEL_MAX, State};
use crate::state_machine::StateMachine;
use crate::wal::{Recovered, RecoveryReport, Wal};

/// Settings of a replica that are not stored in its data directory.
#[derive(Clone, Debug)]
pub struct Options {
    /// The cluster that the node belongs to.
    pub cluster: ClusterId,
    /// The cluster's name, for people.
    pub cluster_name: String,
    /// The node's id.
    pub id: NodeId,
    /// The initial members of the cluster. Used only if the data directory is new.
    pub bootstrap: Membership,
    /// A random number. Used only if the data directory is new.
    pub fresh_incarnation: Incarnation,
    /// Timing and limits of the core. [`open()`] replaces the ids in it with those from the disk.
    pub core: Config,
    /// Length of a segment of the log, in bytes.
    pub segment_bytes: u64,
    /// The replica takes a snapshot after this many entries...
    pub snapshot_entries: u64,
    /// ...or after this many bytes of entries, whichever comes first.
    pub snapshot_bytes: u64,
    /// Time after which an idle session expires, in milliseconds.
    pub session_ttl_ms: u64,
    /// The leader appends a hash of its state to the log after every `check_entries` entries. 0
    /// turns this off.
    pub check_entries: u64,
    /// Nodes whose hashes are ignored, because their state is known to be wrong.
    pub distrust: BTreeSet<NodeId>,
    /// Receives a recording of all inputs of the node, beginning with its creation.
    pub record: Option<RecordSink>,
}

/// A replica with its log and its snapshots. Each of the three may be used by a different thread.
pub struct Opened<S: StateMachine> {
    /// Consensus and the state machine.
    pub replica: Replica<S>,
    /// The write-ahead log.
    pub wal: Wal,
    /// The snapshot files.
    pub snapshots: SnapshotStore,
    /// Locks the directory against other processes until it is dropped.
    pub lock: Box<dyn DirLock>,
    /// Describes the content of the directory.
    pub report: OpenReport,
}

/// Describes the content of a data directory.
#[derive(Clone, Debug)]
pub struct OpenReport {
    /// Whether the directory was new.
    pub created: bool,
    /// The incarnation of the data directory.
    pub incarnation: Incarnation,
    /// The last entry of the log.
    pub last: Index,
    /// The last entry that the snapshot covers.
    pub snapshot: Index,
    /// Results of reading the log.
    pub log: RecoveryReport,
}

/// The reason why a data directory cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// Another process uses the directory.
    #[error(transparent)]
    Lock(#[from] LockError),
    /// The directory belongs to another node.
    #[error("{} belongs to node {found}, not to node {expected}", dir.display())]
    WrongNode {
        /// The directory.
        dir: PathBuf,
        /// The node that the directory belongs to.
        found: u64,
        /// The node that wanted to open the directory.
        expected: u64,
    },
    /// The directory belongs to another cluster.
    #[error("{} belongs to cluster `{found}`, not to `{expected}`", dir.display())]
    WrongCluster {
        /// The directory.
        dir: PathBuf,
        /// The cluster that the directory belongs to.
        found: String,
        /// The cluster of the node that wanted to open the directory.
        expected: String,
    },
    /// The disk failed, or a file is damaged.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The files are intact, but they contradict each other.
    #[error("the files in {} contradict each other: {error}", dir.display())]
    Inconsistent {
        /// The directory.
        dir: PathBuf,
        /// The contradiction.
        error: RestoreError,
    },
}

impl OpenError {
    /// Advice for the operator.
    pub fn hint(&self) -> Option<&'static str> {
        match self {
            Self::Lock(LockError::Held { .. }) => {
                Some("stop this process first: only one process can use a data directory")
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
                        "the user of the node must own the data directory, and all files in it",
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

/// Opens a data directory, or creates it, and builds its replica. `empty` creates the initial state
/// of the state machine.
pub fn open<S: StateMachine>(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    options: Options,
    empty: impl FnOnce() -> S,
    now: Instant,
) -> Result<Opened<S>, OpenError> {
    open_at_level(disk, dir, options, LEVEL_MAX, empty, now)
}

/// Like [`open()`], but a new cluster begins at `level`, as with an older program. This function is
/// internal to the tests and the simulator of this workspace.
#[doc(hidden)]
pub fn open_at_level<S: StateMachine>(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    options: Options,
    level: u32,
    empty: impl FnOnce() -> S,
    now: Instant,
) -> Result<Opened<S>, OpenError> {
    create_dir_all(&**disk, dir).map_err(StorageError::Disk)?;
    let lock = disk.lock(dir)?;
    let (identity, founded_at, created) = identify(&**disk, dir, &options, level)?;
    let Contents { wal, recovered, recovery_report, snapshots, state } =
        read(disk, dir, &identity, options.segment_bytes, empty)?;
    let last = recovered.entries.last().map_or(recovered.base, |entry| entry.id);
    let report = OpenReport {
        created,
        incarnation: identity.incarnation,
        last: last.index,
        snapshot: state.applied.index,
        log: recovery_report,
    };

    let mut core = options.core;
    core.cluster = identity.cluster;
    core.id = identity.node;
    core.incarnation = identity.incarnation;
    let restored = Restored {
        hard_state: recovered.hard_state,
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
        check: CheckPolicy { entries: options.check_entries, distrust: options.distrust },
    };
    let replica = Replica::new(node, state, policy, founded_at, random);
    Ok(Opened { replica, wal, snapshots, lock, report })
}

/// Gives initial members to the directory of a node that has waited to join a cluster. Returns `false`
/// and changes nothing if the node has heard of a cluster. Internal: for the server.
#[doc(hidden)]
pub fn set_initial_members(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    bootstrap: Membership,
    segment_bytes: u64,
) -> Result<bool, OpenError> {
    let _lock = disk.lock(dir)?;
    let Some(identity) = Identity::load(&**disk, dir)? else { return Ok(false) };
    let (_, log, _) =
        Wal::open_synced(Arc::clone(disk), dir, &identity.wal_options(segment_bytes))?;
    let is_unused = identity.bootstrap.is_empty()
        && log.hard_state == HardState::default()
        && log.snapshot.is_none()
        && log.entries.is_empty();
    if is_unused {
        let identity = Identity { bootstrap, ..identity };
        identity.replace(&**disk, dir, LEVEL_MAX).map_err(StorageError::Disk)?;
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
}

/// Reads the directory, and makes the names in it durable that an earlier process may not have
/// synced. The syncs run at the same time, because on a slow disk each of them would delay the
/// start.
fn read<S: StateMachine>(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    identity: &Identity,
    segment_bytes: u64,
    empty: impl FnOnce() -> S,
) -> Result<Contents<S>, StorageError> {
    let read = || {
        let options = identity.wal_options(segment_bytes);
        let (wal, recovered, recovery_report) = Wal::open_synced(Arc::clone(disk), dir, &options)?;
        let snapshots = SnapshotStore::open_synced(Arc::clone(disk), dir, identity.cluster)?;
        machine_name::check_log::<S>(&recovered.entries, dir)?;
        let last = recovered.entries.last().map_or(recovered.base, |entry| entry.id);
        let state = match &recovered.snapshot {
            Some(meta) => snapshots.load(meta).map_err(|error| error.with_last_good(last))?,
            None => State::new(empty()),
        };
        Ok(Contents { wal, recovered, recovery_report, snapshots, state })
    };
    let dirs = [dir.to_owned(), dir.join("wal"), dir.join("snapshots")];
    let dirs: Vec<PathBuf> = dirs.into_iter().filter(|dir| disk.list(dir).is_ok()).collect();
    // The disk takes an `FnMut` without a result, but `read` can run only once and has a result.
    let mut read = Some(read);
    let mut done = None;
    let mut work = || done = read.take().map(|read| read());
    disk.sync_dirs_beside(&dirs, &mut work).during("sync", dir)?;
    done.expect("the disk has done the work")
}

/// Reads the identity of the directory, or writes this node's identity if the directory is new.
/// Returns the identity, the level at which the node founded its cluster, and whether the directory
/// is new.
fn identify(
    disk: &dyn Disk,
    dir: &Path,
    options: &Options,
    level: u32,
) -> Result<(Identity, u32, bool), OpenError> {
    let Some((found, founded_at)) = Identity::find(disk, dir)? else {
        let identity = Identity {
            cluster_name: options.cluster_name.clone(),
            cluster: options.cluster,
            node: options.id,
            incarnation: options.fresh_incarnation,
            bootstrap: options.bootstrap.clone(),
        };
        // A node that joins a cluster learns the cluster's level from the leader.
        let level = if identity.bootstrap.is_empty() { 1 } else { level };
        identity.create_at_level(disk, dir, options.segment_bytes, level)?;
        return Ok((identity, level, true));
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
    Ok((found, founded_at, false))
}
