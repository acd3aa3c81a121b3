//! Read-only inspection of a data directory: lists its contents and any corruption.

use std::hash::Hasher as _;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use fnv::FnvHasher;
use raft_core::{Entry, Index, LogId, Membership, NodeId, Payload, SnapshotMeta};

use crate::disk::{Disk, is_temporary};
use crate::envelope::{Check, Content, Envelope, Upgrade};
use crate::error::{IoContext as _, StorageError};
use crate::identity::Identity;
use crate::machine_name;
use crate::request::SessionHeader;
use crate::set_aside::generation_of;
use crate::snapshot::{Rebuild, SnapshotStore};
use crate::state;
use crate::state_machine::{MachineLimits, StateMachine};
use crate::wal::WalOptions;
use crate::wal::inspection::{self as log, LogInspection};

/// The content of a data directory.
#[derive(Debug, Default)]
pub struct Inspection {
    /// The owner of the directory. `None` if the directory is new or its `IDENTITY` is unreadable.
    pub identity: Option<Identity>,
    /// The log up to the first corruption.
    pub log: LogInspection,
    /// The snapshots, oldest first.
    pub snapshots: Vec<SnapshotInspection>,
    /// The partly received snapshot, and the number of bytes received.
    pub arriving: Option<(SnapshotMeta, u64)>,
    /// Unfinished temporary files. The next start removes them.
    pub leftovers: Vec<PathBuf>,
    /// Corruption that prevents the node from starting.
    pub problems: Vec<StorageError>,
    /// Corruption that does not prevent the node from starting.
    pub flaws: Vec<StorageError>,
    /// Set if the next start must rebuild the snapshot that the WAL refers to, and can. This is the
    /// last entry of the snapshot that it starts from, or [`LogId::ZERO`] for the empty state.
    pub rebuilds_from: Option<LogId>,
    /// The corrupt snapshots that earlier starts have set aside.
    pub set_aside: Vec<PathBuf>,
    /// The upgrade entries that the rebuild replays. The log may no longer have them.
    replayed_upgrades: Vec<Entry>,
}

/// A snapshot file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotInspection {
    /// The file.
    pub path: PathBuf,
    /// The metadata from the file header.
    pub meta: SnapshotMeta,
    /// Length of the file in bytes.
    pub bytes: u64,
    /// Whether the WAL refers to this snapshot. `None` if the WAL is corrupt.
    pub named: Option<bool>,
    /// The state hash. `None` if the payload is corrupt.
    pub state_hash: Option<u64>,
}

impl Inspection {
    /// The node's current membership: the last configuration entry in the log, falling back to the
    /// snapshot and then to the initial members.
    pub fn membership(&self) -> Option<&Membership> {
        let in_log = self.log.entries.iter().rev().find_map(|entry| match &entry.payload {
            Payload::Config(membership) => Some(&**membership),
            Payload::Noop | Payload::Data(_) => None,
        });
        let in_snapshot = self.log.snapshot.as_ref().map(|meta| &*meta.membership);
        let initial = self.identity.as_ref().map(|identity| &identity.bootstrap);
        in_log.or(in_snapshot).or(initial)
    }

    /// The last entry that is known to be committed and whose effect is intact on this disk: the
    /// last entry of the newest intact snapshot.
    pub fn safe_up_to(&self) -> Option<LogId> {
        let intact = self.snapshots.iter().filter(|snapshot| snapshot.state_hash.is_some());
        intact.map(|snapshot| snapshot.meta.last).max()
    }

    /// The random cluster ID, as returned by [`Replica::cluster_id`]. `disk` and `root` must match
    /// the inspection. `None` if the node has not received the ID yet, or if an older version
    /// created the cluster.
    ///
    /// [`Replica::cluster_id`]: crate::Replica::cluster_id
    pub fn cluster_id(&self, disk: &Arc<dyn Disk>, root: &Path) -> Option<u64> {
        let prefixes = self.prefixes(disk, root)?;
        let in_snapshot = prefixes.iter().filter_map(|prefix| state::parse_cluster_id(prefix));
        // The first ID wins, and later ones are ignored. 0 means none.
        let in_log = self.known_entries().filter_map(EntryInspection::upgrade);
        in_snapshot.chain(in_log.map(|(_format_version, id)| id)).find(|&id| id != 0)
    }

    /// The state machine version after the last log entry. `disk` and `root` must match the
    /// inspection.
    pub fn machine_version(&self, disk: &Arc<dyn Disk>, root: &Path) -> u64 {
        let prefixes = self.prefixes(disk, root).unwrap_or_default();
        let in_snapshot = prefixes.iter().filter_map(|prefix| state::parse_machine_version(prefix));
        let in_log = self.known_entries().filter_map(EntryInspection::machine_version);
        in_snapshot.chain(in_log).fold(1, u64::max)
    }

    /// Entries that include all upgrades since the newest intact snapshot.
    fn known_entries(&self) -> impl Iterator<Item = &Entry> {
        self.replayed_upgrades.iter().chain(&self.log.entries)
    }

    /// The payload prefixes of the intact snapshots, newest first.
    fn prefixes(&self, disk: &Arc<dyn Disk>, root: &Path) -> Option<Vec<Vec<u8>>> {
        let store =
            SnapshotStore::read_only(Arc::clone(disk), root, self.identity.as_ref()?.cluster);
        let intact = self.snapshots.iter().rev().filter(|snapshot| snapshot.state_hash.is_some());
        let prefixes = intact.filter_map(|snapshot| {
            let mut prefix = Vec::new();
            let payload = store.reader(&snapshot.meta).ok()?;
            payload.take(state::LONG_PREFIX_BYTES).read_to_end(&mut prefix).ok()?;
            Some(prefix)
        });
        Some(prefixes.collect())
    }

    /// Loads the state as a node with state machine `S` would at startup, and records a problem if
    /// that fails. `disk` and `root` must match the inspection.
    pub fn check_state<S: StateMachine + Default>(&mut self, disk: &Arc<dyn Disk>, root: &Path) {
        let Some(identity) = &self.identity else { return };
        if !self.problems.is_empty() {
            return;
        }
        let store = SnapshotStore::read_only(Arc::clone(disk), root, identity.cluster);
        let snapshot = self.log.snapshot.as_ref();
        let loaded = machine_name::check_log::<S>(&self.log.entries, root).and_then(|()| {
            store.load_or_rebuild(
                snapshot,
                &identity.wal_options(0),
                MachineLimits::for_loading(0),
                S::default,
            )
        });
        self.problems.extend(loaded.err());
    }

    /// Whether the directory is new, so that a node can start in it.
    pub fn is_empty(&self) -> bool {
        self.identity.is_none() && self.problems.is_empty()
    }
}

/// A log entry with its decoded data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EntryInspection {
    /// The entry's ID.
    pub id: LogId,
    /// Hash of the whole entry. Entries with equal hashes are equal.
    pub hash: u64,
    /// The log time at which the entry was proposed, in milliseconds, if recorded. Log time starts
    /// from the first leader's wall clock.
    pub clock_ms: Option<u64>,
    /// The decoded data.
    pub content: EntryContent,
}

/// The decoded data of a log entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EntryContent {
    /// No data: the first entry of a leader's term.
    Noop,
    /// The cluster's membership.
    Config(Membership),
    /// A command for the state machine.
    Command {
        /// Identifies the write for deduplication. `None` for a write without a session.
        session: Option<SessionHeader>,
        /// The command. Only the state machine can decode it.
        command: Bytes,
    },
    /// Opens a session. [`EntryInspection::session`] returns its ID.
    OpenSession {
        /// How long the session may be idle before it expires.
        ttl_ms: u64,
    },
    /// A hash of the leader's state.
    Check {
        /// The applied index at which the hash was taken.
        index: Index,
        /// The hash of the state.
        hash: u64,
        /// The leader that appended the hash.
        by: NodeId,
    },
    /// Any other entry: a format upgrade (see [`EntryInspection::upgrade`]), or one that this
    /// binary cannot decode.
    Unknown,
}

impl EntryInspection {
    /// Decodes an entry.
    pub fn of(entry: &Entry) -> Self {
        let mut bytes = Vec::new();
        raft_core::codec::put_entry(&mut bytes, entry);
        let (clock_ms, content) = match &entry.payload {
            Payload::Noop => (None, EntryContent::Noop),
            Payload::Config(membership) => (None, EntryContent::Config((**membership).clone())),
            Payload::Data(data) => match Envelope::decode(data.clone()) {
                None => (None, EntryContent::Unknown),
                Some(Envelope { clock_ms, content }) => match content {
                    Content::Command { session, command, client: _ } => {
                        (Some(clock_ms), EntryContent::Command { session, command })
                    }
                    Content::OpenSession { ttl_ms, .. } => {
                        (Some(clock_ms), EntryContent::OpenSession { ttl_ms })
                    }
                    Content::Check(Check { index, hash, by, digest: _ }) => {
                        (None, EntryContent::Check { index, hash, by })
                    }
                    Content::Upgrade(_) => (None, EntryContent::Unknown),
                },
            },
        };
        let mut hash = FnvHasher::default();
        hash.write(&bytes);
        Self { id: entry.id, hash: hash.finish(), clock_ms, content }
    }

    /// Whether an entry has a command for the state machine.
    pub fn is_command(entry: &Entry) -> bool {
        matches!(Content::from_entry(entry), Some(Content::Command { .. }))
    }

    /// The ID of the session that an entry opens. `None` for other entries.
    pub fn session(entry: &Entry) -> Option<u64> {
        match Content::from_entry(entry)? {
            Content::OpenSession { id, .. } => Some(id.unwrap_or(entry.id.index.0)),
            Content::Command { .. } | Content::Check(_) | Content::Upgrade(_) => None,
        }
    }

    /// The new format version, and the random cluster ID to assign if there is none yet. `None`
    /// unless the entry is an upgrade.
    pub fn upgrade(entry: &Entry) -> Option<(u64, u64)> {
        match Content::from_entry(entry)? {
            Content::Upgrade(Upgrade { format_version, cluster_id, .. }) => {
                Some((format_version, cluster_id))
            }
            Content::Command { .. } | Content::Check(_) | Content::OpenSession { .. } => None,
        }
    }

    /// The state machine version that an entry activates.
    pub fn machine_version(entry: &Entry) -> Option<u64> {
        let Content::Upgrade(upgrade) = Content::from_entry(entry)? else { return None };
        upgrade.machine_version
    }
}

/// Inspects the data directory `root`.
///
/// Fails only if the directory itself cannot be read. Corrupt files are reported in the result.
/// Pass a [`crate::ReadOnlyDisk`] to guarantee that nothing is written.
pub fn inspect(disk: &Arc<dyn Disk>, root: &Path) -> Result<Inspection, StorageError> {
    let names = disk.list(root).during("read", root)?;
    let mut inspection = Inspection::default();
    let temporary = names.iter().filter(|name| is_temporary(name));
    inspection.leftovers = temporary.map(|name| root.join(name)).collect();
    match Identity::load(&**disk, root) {
        Ok(identity) => inspection.identity = identity,
        Err(error) => inspection.problems.push(error),
    }
    if inspection.is_empty() {
        return Ok(inspection);
    }
    // Only a writer needs the segment size, so 0 will do.
    let options = inspection.identity.as_ref().map(|identity| identity.wal_options(0));
    // Even without an identity, the WAL header identifies the owner.
    if let Some(options) = options.or_else(|| log::owner(&**disk, root)) {
        let (found, error) = log::inspect(&**disk, root, &options);
        inspection.log = found;
        if inspection.log.broken {
            inspection.problems.extend(error);
        } else {
            inspection.flaws.extend(error);
        }
        inspect_snapshots(disk, root, &options, &mut inspection)?;
    }
    Ok(inspection)
}

fn inspect_snapshots(
    disk: &Arc<dyn Disk>,
    root: &Path,
    wal: &WalOptions,
    inspection: &mut Inspection,
) -> Result<(), StorageError> {
    let store = SnapshotStore::read_only(Arc::clone(disk), root, wal.cluster);
    let referenced = referenced_snapshot(inspection);
    let dir = root.join("snapshots");
    let names = match disk.list(&dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        names => names.during("read", &dir)?,
    };
    inspection
        .leftovers
        .extend(names.iter().filter(|name| is_temporary(name)).map(|n| dir.join(n)));
    inspection.set_aside = names
        .iter()
        .filter(|name| generation_of(name).is_some())
        .map(|name| dir.join(name))
        .collect();
    if !names.is_empty() {
        for id in store.list()? {
            inspect_snapshot(&store, id, inspection);
        }
        inspection.arriving = store.staged();
    }
    if let Some(meta) = referenced
        && let Err(error) = store.reader(&meta)
    {
        let last = inspection.log.last();
        if let Err(error) = check_rebuild(&store, wal, &meta, error, inspection) {
            inspection.problems.push(error.with_last_good(last));
        }
    }
    Ok(())
}

/// Checks that a start could rebuild the snapshot `meta`, which failed to load with `cause`.
fn check_rebuild(
    store: &SnapshotStore,
    wal: &WalOptions,
    meta: &SnapshotMeta,
    cause: StorageError,
    inspection: &mut Inspection,
) -> Result<(), StorageError> {
    let mut upgrades = Vec::new();
    let rebuild = Rebuild::plan(store, meta, cause)?.replay(store, wal, |entry| {
        if EntryInspection::upgrade(entry).is_some() {
            upgrades.push(entry.clone());
        }
        Ok(())
    })?;
    inspection.replayed_upgrades = upgrades;
    inspection.rebuilds_from = Some(rebuild.start());
    inspection.flaws.push(rebuild.into_cause());
    Ok(())
}

/// The snapshot needed at startup. Returns `None` if the WAL is corrupt, because a later record may
/// have referred to a newer one.
fn referenced_snapshot(inspection: &Inspection) -> Option<SnapshotMeta> {
    if inspection.log.broken { None } else { inspection.log.snapshot.clone() }
}

/// Adds a snapshot to the result. The caller reports corruption in the one that the WAL refers to.
fn inspect_snapshot(store: &SnapshotStore, last: LogId, inspection: &mut Inspection) {
    let (meta, bytes) = match store.header(last) {
        Ok(header) => header,
        Err(error) => {
            let is_referenced =
                referenced_snapshot(inspection).is_some_and(|meta| meta.last == last);
            if !is_referenced {
                inspection.flaws.push(error);
            }
            return;
        }
    };
    let named = referenced_snapshot(inspection).as_ref() == Some(&meta);
    let state_hash = match read_state_hash(store, &meta) {
        Ok(hash) => hash,
        Err(error) => {
            if !named {
                inspection.flaws.push(error);
            }
            None
        }
    };
    let path = store.path(last);
    let named = (!inspection.log.broken).then_some(named);
    inspection.snapshots.push(SnapshotInspection { path, meta, bytes, named, state_hash });
}

/// Verifies a snapshot and reads the hash of its state. `None` if the state's format is unknown.
fn read_state_hash(
    store: &SnapshotStore,
    meta: &SnapshotMeta,
) -> Result<Option<u64>, StorageError> {
    let path = store.path(meta.last);
    let mut prefix = Vec::new();
    store.reader(meta)?.take(state::PREFIX_BYTES).read_to_end(&mut prefix).during("read", &path)?;
    Ok(state::parse_hash(&prefix))
}
