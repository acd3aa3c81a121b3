//! Disaster recovery: creates a new single-node cluster from a surviving node's data.
//!
//! After a permanent loss of quorum, no node can tell which entries were committed. A survivor's
//! log is then the best available copy. This module replays that entire log on top of the node's
//! snapshot, and writes the result as the first snapshot of a new cluster. The new cluster has a
//! different name, and the node is its only member. The old nodes cannot communicate with it, even
//! if they come back.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use raft_core::{
    ClusterId, HardState, Incarnation, LogId, Member, MemberId, Membership, NodeId, Persist,
    SnapshotMeta, Term,
};

use crate::disk::{self, Disk};
use crate::error::{IoContext as _, StorageError};
use crate::format_version::FORMAT_VERSION_MAX;
use crate::identity::Identity;
use crate::inspection::{Inspection, inspect};
use crate::machine_name;
use crate::random::mix;
use crate::revision_bump::RevisionBump;
use crate::snapshot::SnapshotStore;
use crate::state::State;
use crate::state_machine::{MachineLimits, StateMachine};
use crate::wal::Wal;

/// Settings of the new cluster.
#[derive(Clone, Debug)]
pub struct NewCluster {
    /// The hash of the cluster's name. It must differ from that of the old cluster.
    pub cluster: ClusterId,
    /// The human-readable cluster name.
    pub name: String,
    /// The new addresses of the node, encoded as in the cluster's membership.
    pub contact: Bytes,
    /// A random number: the new data directory is a new incarnation of the node.
    pub incarnation: Incarnation,
    /// The WAL segment size in bytes.
    pub segment_bytes: u64,
    /// The node's memory budget in bytes, which limits the history that it takes over.
    pub memory_budget: u64,
    /// How far the revision jumps, if the state machine has revisions.
    pub revision_bump: RevisionBump,
}

/// A summary of the data carried over to the new cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ForcedNewCluster {
    /// The node.
    pub node: NodeId,
    /// The last entry of the old log.
    pub last: LogId,
    /// Hash of the replicated state after this entry.
    pub state_hash: u64,
    /// The random ID of the new cluster.
    pub cluster_id: u64,
    /// The state machine version, which is that of the old cluster.
    pub machine_version: u32,
    /// Number of items in the state machine.
    pub items: u64,
    /// Number of client sessions.
    pub sessions: u64,
    /// The membership of the new cluster.
    pub membership: Membership,
}

/// Why the new cluster could not be created. The old directory is unchanged, but the new one may be
/// incomplete.
#[derive(Debug, thiserror::Error)]
pub enum ForceNewClusterError {
    /// The old directory is corrupt, or the disk failed.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The old directory contains no entries.
    #[error("{} contains no log entries, so there is nothing to recover", dir.display())]
    Nothing {
        /// The old directory.
        dir: PathBuf,
    },
    /// The names of the new and the old cluster have the same hash.
    #[error("{} already belongs to cluster `{name}`", dir.display())]
    SameCluster {
        /// The old directory.
        dir: PathBuf,
        /// The name of the old cluster.
        name: String,
    },
    /// The new directory already exists.
    #[error("{} already exists", dir.display())]
    Exists {
        /// The new directory.
        dir: PathBuf,
    },
}

/// Creates the data directory `into` of a new cluster from the data directory `from`. The function
/// only reads `from`, and no other process may use `from` meanwhile. `into` must be missing or
/// empty. After an error or a crash, `into` is incomplete and must not be used: its node would
/// not be a member of any cluster.
pub fn force_new_cluster<S: StateMachine>(
    (source_disk, from): (&Arc<dyn Disk>, &Path),
    (disk, into): (&Arc<dyn Disk>, &Path),
    new: NewCluster,
    empty: impl FnOnce() -> S,
) -> Result<ForcedNewCluster, ForceNewClusterError> {
    let old = read_old(source_disk, from)?;
    let identity = old.identity.as_ref().expect("it has been read");
    if identity.cluster == new.cluster {
        let name = identity.cluster_name.clone();
        return Err(ForceNewClusterError::SameCluster { dir: from.into(), name });
    }
    let state = replay(&old, source_disk, from, empty)?;
    let term = old.log.hard_state.term;
    create_cluster(state, (disk, into), identity.node, new, BTreeMap::new(), term)
}

/// Returns the state machine that [`force_new_cluster`] would start from, and the last entry that
/// it has applied.
pub fn read_final_state<S: StateMachine + Default>(
    disk: &Arc<dyn Disk>,
    dir: &Path,
) -> Result<(S, LogId), ForceNewClusterError> {
    let state = replay(&read_old(disk, dir)?, disk, dir, S::default)?;
    Ok((state.machine, state.applied))
}

/// Applies the whole log, committed or not, to the snapshot.
fn replay<S: StateMachine>(
    old: &Inspection,
    disk: &Arc<dyn Disk>,
    dir: &Path,
    empty: impl FnOnce() -> S,
) -> Result<State<S>, ForceNewClusterError> {
    let identity = old.identity.as_ref().expect("it has been read");
    machine_name::check_log::<S>(&old.log.entries, dir)?;
    let store = SnapshotStore::read_only(Arc::clone(disk), dir, identity.cluster);
    // Only a writer needs the segment size, so 0 will do.
    let wal = identity.wal_options(0);
    // Neither a revision bump nor an export keeps the history.
    let limits = MachineLimits::for_loading(0);
    let (mut state, _rebuild) =
        store.load_or_rebuild(old.log.snapshot.as_ref(), &wal, limits, empty)?;
    for entry in &old.log.entries {
        if state.applied.index < entry.id.index {
            state.apply(entry);
        }
    }
    if state.applied == LogId::ZERO {
        return Err(ForceNewClusterError::Nothing { dir: dir.into() });
    }
    Ok(state)
}

/// Creates the data directory `into` for a new cluster with this state and `node` as its only
/// voter. `learners` holds the addresses of the other members. The new cluster's terms start after
/// `term`.
pub(crate) fn create_cluster<S: StateMachine>(
    mut state: State<S>,
    (disk, into): (&Arc<dyn Disk>, &Path),
    node: NodeId,
    new: NewCluster,
    learners: BTreeMap<NodeId, Bytes>,
    term: Term,
) -> Result<ForcedNewCluster, ForceNewClusterError> {
    // Clear the old cluster ID, so that `set_format_version` assigns a new one. Otherwise, old
    // clients and nodes would mistake the new cluster for theirs.
    state.cluster_id = 0;
    state.set_format_version(FORMAT_VERSION_MAX, mix(new.incarnation.0).max(1));
    let skipped = new.revision_bump.count(state.machine.revision().unwrap_or(0));
    state.machine.on_new_cluster(state.cluster_id, skipped);

    let member = Member { contact: new.contact.clone(), ..Member::default() };
    // The recorded incarnation binds the member to this data directory. Older directories with the
    // same ID do not count.
    let peers = [(MemberId { node, since: member.since }, new.incarnation)].into();
    let mut membership =
        Membership { records: [(node, member)].into(), ..Membership::of_voters([node]) };
    for (id, contact) in learners {
        membership.learners.insert(id);
        // A node with an empty directory can only join as a member that was added by a log entry.
        membership.records.insert(id, Member { since: state.applied, contact });
    }

    let term = term.max(state.applied.term);
    let hard_state = HardState { term, vote: None, peers, in_doubt: false };
    write_new(disk, into, node, new, |store, wal| {
        let image = state.image();
        let meta = store.write(state.applied, &membership, |sink| image.write_to(sink))?;
        start_log_after(wal, meta, hard_state)
    })?;
    Ok(ForcedNewCluster {
        node,
        last: state.applied,
        state_hash: state.hash,
        cluster_id: state.cluster_id,
        machine_version: state.machine_version,
        items: state.machine.len(),
        sessions: state.sessions.len(),
        membership,
    })
}

/// Reads the old directory. Corruption is an error if it would prevent a start.
fn read_old(disk: &Arc<dyn Disk>, from: &Path) -> Result<Inspection, ForceNewClusterError> {
    let mut old = inspect(disk, from)?;
    if !old.problems.is_empty() {
        return Err(old.problems.swap_remove(0).into());
    }
    if old.identity.is_none() {
        return Err(ForceNewClusterError::Nothing { dir: from.into() });
    }
    Ok(old)
}

/// Creates a data directory without initial members, and calls `fill` to write its snapshot and
/// log.
fn write_new(
    disk: &Arc<dyn Disk>,
    into: &Path,
    node: NodeId,
    new: NewCluster,
    fill: impl FnOnce(&mut SnapshotStore, &mut Wal) -> Result<(), StorageError>,
) -> Result<(), ForceNewClusterError> {
    match disk.list(into) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => (),
        Ok(names) if names.is_empty() => (),
        Ok(_) => return Err(ForceNewClusterError::Exists { dir: into.into() }),
        names => drop(names.during("read", into).map_err(StorageError::from)?),
    }
    let identity = Identity {
        cluster_name: new.name,
        cluster: new.cluster,
        node,
        incarnation: new.incarnation,
        bootstrap: Membership::default(),
    };
    disk::create_dir_all(&**disk, into).map_err(StorageError::from)?;
    identity.create_at_format_version(&**disk, into, new.segment_bytes, FORMAT_VERSION_MAX)?;
    let mut store = SnapshotStore::open(Arc::clone(disk), into, new.cluster)?;
    let options = identity.wal_options(new.segment_bytes);
    let (mut wal, ..) = Wal::open(Arc::clone(disk), into, &options)?;
    Ok(fill(&mut store, &mut wal)?)
}

/// Starts the log after the snapshot.
fn start_log_after(
    wal: &mut Wal,
    meta: SnapshotMeta,
    hard_state: HardState,
) -> Result<(), StorageError> {
    let hard_state = Some(hard_state);
    let persist = Persist { seq: 1, install: Some(meta), hard_state, ..Persist::default() };
    wal.run(vec![persist])?;
    // Otherwise, corruption of this write would look like a crash during it.
    Ok(wal.write_trailer()?)
}
