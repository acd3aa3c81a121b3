//! Sets the files of a damaged data directory aside, so that its node can rejoin without them.
//!
//! Each file stays in its directory, which may be a mount point, and gets the suffix
//! `.set-aside-N`. N is the *generation*. Every version ignores such files in a directory that has
//! an `IDENTITY`. Each step is durable before the next one starts:
//!
//! 1. Create the marker `setting-aside-N`.
//! 2. Rename `IDENTITY`. From now on, no node opens the remaining files.
//! 3. Rename the other files.
//! 4. Rename the marker to `IDENTITY.next`. From now on, the WAL is the new one.
//! 5. Write the new identity to that file, create an empty WAL, and rename the file to `IDENTITY`.
//!
//! After a crash, the directory is still damaged, and the marker tells the next attempt where to
//! resume. It never looks new, so its node cannot bootstrap a cluster.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raft_core::{ClusterId, Incarnation, Membership, NodeId};

use crate::disk::{self, DirLock, Disk, LOCK_FILE, UNFINISHED_RECOVERY};
use crate::error::{DiskError, IoContext as _, LockError, StorageError};
use crate::identity::{self, Identity};
use crate::open::OpenError;
use crate::snapshot::SnapshotStore;
use crate::wal::inspection::segment_owner;

/// The file that marks a directory whose state is proven wrong.
pub const QUARANTINE_FILE: &str = "QUARANTINED";

/// A directory keeps at most this many generations. More suggest a failing disk, and would fill it.
pub const GENERATIONS_MAX: usize = 3;

const SUFFIX: &str = ".set-aside-";
const MARKER_PREFIX: &str = "setting-aside-";
const NEXT_IDENTITY: &str = "IDENTITY.next";

const WAL_DIR: &str = "wal";
const SNAPSHOT_DIR: &str = "snapshots";

/// The other files that describe the old data.
const METADATA_FILES: [&str; 3] = ["LAST_BACKUP", "ORIGIN", QUARANTINE_FILE];

/// The names that stay as they are.
const KEPT: [&str; 6] =
    [LOCK_FILE, "PEERS", NEXT_IDENTITY, UNFINISHED_RECOVERY, WAL_DIR, SNAPSHOT_DIR];

/// The node that a directory must belong to.
#[derive(Clone, Debug)]
pub struct DirOwner {
    /// The human-readable cluster name.
    pub cluster_name: String,
    /// The hash of the cluster's name.
    pub cluster: ClusterId,
    /// The node ID.
    pub node: NodeId,
}

/// Why a directory must not be set aside.
#[derive(Debug, thiserror::Error)]
pub enum Obstacle {
    /// The directory is in use or cannot be locked.
    #[error(transparent)]
    Lock(#[from] LockError),
    /// A file cannot be read, has an unsupported format, or belongs to another cluster.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// A node does not create a file with this name.
    #[error("{} is not one of the node's files", .0.display())]
    UnknownFile(PathBuf),
    /// This file names another owner.
    #[error("{} belongs to another node or cluster", .0.display())]
    OtherOwner(PathBuf),
    /// Neither `IDENTITY` nor a WAL segment names an owner.
    #[error("no intact file proves that they belong to this node")]
    NoOwner,
    /// The directory already holds [`GENERATIONS_MAX`] generations.
    #[error("the node has already set its files aside {GENERATIONS_MAX} times")]
    Repeated,
}

impl From<DiskError> for Obstacle {
    fn from(error: DiskError) -> Self {
        Self::Storage(error.into())
    }
}

/// A locked directory that provably belongs to a node, and may be set aside.
pub struct DamagedDir {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    owner: DirOwner,
    progress: Progress,
    _lock: Box<dyn DirLock>,
}

/// How far an earlier attempt got.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Progress {
    NotStarted,
    Renaming { generation: u32 },
    Creating,
}

/// Whether this error may show that files are corrupt, missing or inconsistent. An I/O error does
/// not: the files may be intact.
pub fn is_damage(error: &OpenError) -> bool {
    match error {
        OpenError::Storage(StorageError::NotOurs { found, .. }) => found != UNFINISHED_RECOVERY,
        OpenError::Storage(StorageError::Damaged(_) | StorageError::Foreign { .. })
        | OpenError::Inconsistent { .. } => true,
        _ => false,
    }
}

/// The generations of which a file remains in the data directory.
pub fn generations(disk: &dyn Disk, dir: &Path) -> Result<BTreeSet<u32>, DiskError> {
    let mut found = BTreeSet::new();
    for dir in [dir.to_owned(), dir.join(WAL_DIR), dir.join(SNAPSHOT_DIR)] {
        let names = or_empty(disk.list(&dir), &dir)?;
        found.extend(names.iter().filter_map(|name| generation_of(name)));
    }
    Ok(found)
}

/// Deletes the WAL segments and snapshots that were set aside because of corruption, and returns
/// how many. A quarantined generation is intact, and may have writes that no other node has, so it
/// stays. So do the small files, by which the generations are counted.
pub fn delete_corrupt(disk: &dyn Disk, dir: &Path) -> Result<usize, DiskError> {
    let metadata = or_empty(disk.list(dir), dir)?;
    let is_corrupt =
        |generation| !metadata.contains(&format!("{QUARANTINE_FILE}{SUFFIX}{generation}"));
    let mut count = 0;
    for dir in [dir.join(WAL_DIR), dir.join(SNAPSHOT_DIR)] {
        let names = or_empty(disk.list(&dir), &dir)?;
        for name in names.iter().filter(|name| generation_of(name).is_some_and(is_corrupt)) {
            let path = dir.join(name);
            disk.remove(&path).during("remove", &path)?;
            count += 1;
        }
    }
    Ok(count)
}

/// The name under which to set a single file aside, as a generation of its own.
pub(crate) fn unused_name(disk: &dyn Disk, dir: &Path, name: &str) -> Result<String, DiskError> {
    let newest = generations(disk, dir)?.last().copied().unwrap_or(0);
    Ok(format!("{name}{SUFFIX}{}", newest.saturating_add(1)))
}

/// The generation of a file that was set aside. `None` for any other file.
pub(crate) fn generation_of(name: &str) -> Option<u32> {
    name.rsplit_once(SUFFIX)?.1.parse().ok()
}

impl DamagedDir {
    /// Locks the directory, and checks that all its files are those of `owner`.
    pub fn lock(disk: &Arc<dyn Disk>, dir: &Path, owner: DirOwner) -> Result<Self, Obstacle> {
        let lock = disk.lock(dir)?;
        let names = current_files(&**disk, dir)?;
        let has = |wanted: &str| names.iter().any(|name| name == wanted);
        let progress = match names.iter().find_map(|name| parse_marker(name)) {
            Some(generation) => Progress::Renaming { generation },
            None if has(NEXT_IDENTITY) && !has(identity::FILE) => Progress::Creating,
            None => Progress::NotStarted,
        };
        let damaged =
            Self { disk: Arc::clone(disk), dir: dir.into(), owner, progress, _lock: lock };

        damaged.check_names()?;
        let is_proven = damaged.check_owner()?;
        if progress == Progress::NotStarted {
            if !is_proven {
                return Err(Obstacle::NoOwner);
            }
            if generations(&**disk, dir)?.len() >= GENERATIONS_MAX {
                return Err(Obstacle::Repeated);
            }
        }
        Ok(damaged)
    }

    /// Sets the files aside, and leaves the directory of a node that waits to join its cluster.
    /// Returns their generation.
    pub fn set_aside(
        self,
        incarnation: Incarnation,
        segment_bytes: u64,
    ) -> Result<u32, StorageError> {
        let disk = &*self.disk;
        let newest = generations(disk, &self.dir)?.last().copied().unwrap_or(0);
        let generation = match self.progress {
            Progress::NotStarted => {
                let generation = newest.saturating_add(1);
                let marker = self.marker(generation);
                disk.create_new(&marker).during("create", &marker)?;
                generation
            }
            Progress::Renaming { generation } => generation,
            Progress::Creating => newest,
        };
        // This also covers the last step of an earlier process, which may not have synced it.
        self.sync(&self.dir)?;
        if self.progress != Progress::Creating {
            self.rename_files(generation)?;
        }

        let identity = self.identity(incarnation);
        let next = self.dir.join(NEXT_IDENTITY);
        identity.create_from(disk, &self.dir, &next, segment_bytes, 1)?;
        Ok(generation)
    }

    /// The identity of a node that has no initial members, and so can only join.
    pub fn identity(&self, incarnation: Incarnation) -> Identity {
        let DirOwner { cluster_name, cluster, node } = self.owner.clone();
        Identity { cluster_name, cluster, node, incarnation, bootstrap: Membership::default() }
    }

    /// Steps 2 to 4.
    fn rename_files(&self, generation: u32) -> Result<(), DiskError> {
        let dir = &self.dir;
        self.rename_in(dir, generation, |name| name == identity::FILE)?;
        self.rename_in(&dir.join(WAL_DIR), generation, |_| true)?;
        self.rename_in(&dir.join(SNAPSHOT_DIR), generation, |_| true)?;
        self.rename_in(dir, generation, |name| METADATA_FILES.contains(&name))?;

        let marker = self.marker(generation);
        self.disk.rename(&marker, &dir.join(NEXT_IDENTITY)).during("rename", &marker)?;
        self.sync(dir)
    }

    /// Durably sets the selected files of one directory aside.
    fn rename_in(
        &self,
        dir: &Path,
        generation: u32,
        is_selected: impl Fn(&str) -> bool,
    ) -> Result<(), DiskError> {
        let existing = or_empty(self.disk.list(dir), dir)?;
        if existing.is_empty() {
            return Ok(());
        }
        for name in current_files(&*self.disk, dir)?.iter().filter(|name| is_selected(name)) {
            let new_name = format!("{name}{SUFFIX}{generation}");
            let from = dir.join(name);
            let to = dir.join(&new_name);
            // An operator may have copied a file back after an interrupted attempt.
            if existing.contains(&new_name) {
                return Err(DiskError::new("create", to, io::ErrorKind::AlreadyExists.into()));
            }
            self.disk.rename(&from, &to).during("rename", &from)?;
        }
        self.sync(dir)
    }

    /// Rejects a file that no node has created.
    fn check_names(&self) -> Result<(), Obstacle> {
        let check = |dir: &Path, is_known: fn(&str) -> bool| match current_files(&*self.disk, dir)?
            .into_iter()
            .find(|name| !is_known(name))
        {
            Some(name) => Err(Obstacle::UnknownFile(dir.join(name))),
            None => Ok(()),
        };
        check(&self.dir, |name| {
            name == identity::FILE
                || METADATA_FILES.contains(&name)
                || KEPT.contains(&name)
                || parse_marker(name).is_some()
        })?;
        check(&self.dir.join(WAL_DIR), |name| is_numbered(name, ".log"))?;
        check(&self.dir.join(SNAPSHOT_DIR), |name| {
            is_numbered(name, ".snap") || name.starts_with("incoming.")
        })
    }

    /// Rejects a file that has, or may have, another owner. Returns whether any file names this
    /// node.
    fn check_owner(&self) -> Result<bool, Obstacle> {
        let disk = &*self.disk;
        let mut owners = Vec::new();
        if current_files(disk, &self.dir)?.iter().any(|name| name == identity::FILE) {
            let found = unless_corrupt(Identity::find(disk, &self.dir))?.flatten();
            let path = self.dir.join(identity::FILE);
            owners.extend(found.map(|(identity, _)| (path, (identity.cluster, identity.node))));
        }
        let wal = self.dir.join(WAL_DIR);
        for name in current_files(disk, &wal)? {
            let path = wal.join(name);
            owners.extend(unless_corrupt(segment_owner(disk, &path))?.map(|owner| (path, owner)));
        }
        let expected = (self.owner.cluster, self.owner.node);
        if let Some((path, _)) = owners.iter().find(|(_, owner)| *owner != expected) {
            return Err(Obstacle::OtherOwner(path.clone()));
        }

        // A snapshot names only its cluster.
        let store = SnapshotStore::read_only(Arc::clone(&self.disk), &self.dir, self.owner.cluster);
        for last in store.list()? {
            unless_corrupt(store.header(last))?;
        }
        Ok(!owners.is_empty())
    }

    fn marker(&self, generation: u32) -> PathBuf {
        self.dir.join(format!("{MARKER_PREFIX}{generation}"))
    }

    fn sync(&self, dir: &Path) -> Result<(), DiskError> {
        self.disk.sync_dir(dir).during("sync", dir)
    }
}

/// Lists a directory without earlier generations, and without temporary files, which hold no data.
fn current_files(disk: &dyn Disk, dir: &Path) -> Result<Vec<String>, DiskError> {
    let mut names = or_empty(disk::list_current(disk, dir), dir)?;
    names.retain(|name| !disk::is_temporary(name));
    Ok(names)
}

/// Treats a missing directory as empty.
fn or_empty(names: io::Result<Vec<String>>, dir: &Path) -> Result<Vec<String>, DiskError> {
    match names {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        names => names.during("read", dir),
    }
}

fn unless_corrupt<T>(result: Result<T, StorageError>) -> Result<Option<T>, StorageError> {
    match result {
        Err(StorageError::Damaged(_)) => Ok(None),
        result => result.map(Some),
    }
}

fn parse_marker(name: &str) -> Option<u32> {
    name.strip_prefix(MARKER_PREFIX)?.parse().ok()
}

fn is_numbered(name: &str, extension: &str) -> bool {
    let is_number = |part: &str| part.parse::<u64>().is_ok();
    name.strip_suffix(extension).is_some_and(|stem| stem.split('-').all(is_number))
}
