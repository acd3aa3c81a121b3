//! A simulated disk for crash-consistency testing. It loses exactly the data that a power loss may
//! destroy.
//!
//! Every file has a durable image and a list of unsynced writes; every directory has durable
//! entries and a list of unsynced changes. A power loss keeps none, all, a prefix or an arbitrary
//! subset of the unsynced changes, and can tear a write at sector boundaries. Directory entries are
//! synced separately from file contents.
//!
//! The disk also injects I/O errors: a write, read or fsync can fail, and the disk can fill up.
//! Durable data can be corrupted. A failed fsync is reported only once, as by an operating system
//! that then marks the dirty pages clean. The disk can also lie, and acknowledge an fsync without
//! persisting anything. No system survives that; it exists to show that the simulator detects it.

pub(crate) mod corruption;
mod file;
mod io_faults;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use raft_replica::disk::DirLock;
use raft_replica::{Disk, DiskError, DiskFile, LockError};

use self::corruption::CorruptFile;
pub use self::corruption::Flip;
use self::io_faults::IoFaults;
use crate::rng::Rng;
use file::{Inode, OpenFile};

/// One node's disk. Clones share the same state.
#[derive(Clone)]
pub struct SimDisk(Arc<Mutex<State>>);

/// What a power loss destroyed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Loss {
    /// Writes and directory changes that were fully or partly lost.
    pub lost: u64,
    /// Torn writes, where only some sectors survived.
    pub torn: u64,
}

/// Which unsynced changes survive a power loss.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Keep {
    Nothing,
    All,
    Prefix,
    Subset,
}

#[derive(Default)]
struct State {
    dirs: BTreeMap<PathBuf, Directory>,
    locked: BTreeSet<PathBuf>,
    io_faults: IoFaults,
    corrupt_file: Option<CorruptFile>,
}

#[derive(Clone, Default)]
struct Directory {
    live: BTreeMap<String, Entry>,
    durable: BTreeMap<String, Entry>,
    unsynced: Vec<NameChange>,
}

#[derive(Clone)]
enum Entry {
    File(Inode),
    Directory,
}

#[derive(Clone)]
enum NameChange {
    Link(String, Entry),
    Unlink(String),
    /// Atomic, as rename(2) guarantees: a reader always sees exactly one of the two names.
    Rename(String, String, Entry),
}

struct Lock {
    disk: SimDisk,
    dir: PathBuf,
}

impl SimDisk {
    /// A disk with an empty directory `root`.
    pub fn new(root: &Path) -> Self {
        let dirs = BTreeMap::from([(root.to_owned(), Directory::default())]);
        Self(Arc::new(Mutex::new(State { dirs, ..State::default() })))
    }

    /// Copies all currently readable data to a new disk, without any corruption.
    #[must_use]
    pub fn copy(&self) -> Self {
        let state = self.state();
        let copy = |(path, dir): (&PathBuf, &Directory)| (path.clone(), dir.copy());
        let mut copy = State { dirs: state.dirs.iter().map(copy).collect(), ..State::default() };
        if let Some(CorruptFile { path, inode }) = &state.corrupt_file
            && file::lock_inode(inode).is_deleted()
        {
            copy.relink(path, file::copy(inode));
        }
        Self(Arc::new(Mutex::new(copy)))
    }

    /// Cuts the power. Files that are open on this disk must not be used afterwards.
    pub fn lose_power(&self, rng: &mut Rng) -> Loss {
        let mut state = self.state();
        state.io_faults.clear();
        state.locked.clear();
        let mut loss = Loss::default();
        for directory in state.dirs.values_mut() {
            directory.lose_power(rng, &mut loss);
        }
        state.drop_unreachable();
        for directory in state.dirs.values() {
            for entry in directory.live.values() {
                if let Entry::File(inode) = entry {
                    file::lock_inode(inode).lose_power(rng, &mut loss);
                }
            }
        }
        loss
    }

    fn state(&self) -> MutexGuard<'_, State> {
        // A panic in another thread ends the run. Until then the data is intact.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Keep {
    fn draw(rng: &mut Rng) -> Self {
        rng.pick(&[Self::Nothing, Self::All, Self::Prefix, Self::Subset, Self::Subset])
    }

    /// Decides for each of `count` changes whether the disk keeps it.
    fn choose(self, rng: &mut Rng, count: usize) -> Vec<bool> {
        let prefix_len = rng.below(count + 1);
        let mut keep = |position| match self {
            Self::Nothing => false,
            Self::All => true,
            Self::Prefix => position < prefix_len,
            Self::Subset => rng.chance(500),
        };
        (0..count).map(&mut keep).collect()
    }
}

impl State {
    fn directory(&mut self, dir: &Path) -> io::Result<&mut Directory> {
        self.dirs.get_mut(dir).ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    /// Removes directories whose entries in their parents did not survive.
    fn drop_unreachable(&mut self) {
        let is_linked = |dirs: &BTreeMap<PathBuf, Directory>, dir: &Path| {
            let name = dir.file_name();
            let parent = dir.parent().and_then(|parent| dirs.get(parent));
            // The root has no parent here, and always survives.
            parent.is_none_or(|parent| {
                name.is_some_and(|name| parent.live.contains_key(&*name.to_string_lossy()))
            })
        };
        // Parents sort before their children.
        let orphans: Vec<PathBuf> =
            self.dirs.keys().filter(|dir| !is_linked(&self.dirs, dir)).cloned().collect();
        for dir in orphans {
            self.dirs.retain(|path, _| !path.starts_with(&dir));
        }
    }
}

impl Directory {
    fn copy(&self) -> Self {
        let copy = |(name, entry): (&String, &Entry)| {
            let entry = match entry {
                Entry::File(inode) => Entry::File(file::copy(inode)),
                Entry::Directory => Entry::Directory,
            };
            (name.clone(), entry)
        };
        let live: BTreeMap<_, _> = self.live.iter().map(copy).collect();
        Self { durable: live.clone(), live, unsynced: Vec::new() }
    }

    fn change(&mut self, change: NameChange) {
        apply(&mut self.live, &change);
        self.unsynced.push(change);
    }

    fn sync(&mut self) {
        self.durable.clone_from(&self.live);
        self.unsynced.clear();
    }

    fn lose_power(&mut self, rng: &mut Rng, loss: &mut Loss) {
        let changes = std::mem::take(&mut self.unsynced);
        if !changes.is_empty() {
            let keep = Keep::draw(rng).choose(rng, changes.len());
            for (change, keep) in changes.iter().zip(keep) {
                if keep {
                    apply(&mut self.durable, change);
                } else {
                    loss.lost += 1;
                }
            }
        }
        self.live.clone_from(&self.durable);
    }
}

/// Applies a directory change. It may depend on an earlier change that was lost, so the names need
/// not exist.
fn apply(names: &mut BTreeMap<String, Entry>, change: &NameChange) {
    match change {
        NameChange::Link(name, entry) => {
            names.insert(name.clone(), entry.clone());
        }
        NameChange::Unlink(name) => {
            names.remove(name);
        }
        NameChange::Rename(from, to, entry) => {
            names.remove(from);
            names.insert(to.clone(), entry.clone());
        }
    }
}

impl Disk for SimDisk {
    fn create_dir(&self, dir: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.io_faults.change()?;
        if state.dirs.contains_key(dir) {
            return Ok(());
        }
        let (parent, name) = split(dir)?;
        state.directory(parent)?.change(NameChange::Link(name, Entry::Directory));
        state.dirs.insert(dir.to_owned(), Directory::default());
        Ok(())
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<String>> {
        Ok(self.state().directory(dir)?.live.keys().cloned().collect())
    }

    fn create_new(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        let mut state = self.state();
        state.io_faults.change()?;
        let (dir, name) = split(path)?;
        let directory = state.directory(dir)?;
        if directory.live.contains_key(&name) {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        state.io_faults.grow(1)?; // A directory entry takes space too.
        let directory = state.directory(dir)?;
        let inode = Inode::default();
        directory.change(NameChange::Link(name, Entry::File(Arc::clone(&inode))));
        Ok(Box::new(OpenFile { disk: self.clone(), inode }))
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        let (dir, name) = split(path)?;
        match self.state().directory(dir)?.live.get(&name) {
            Some(Entry::File(inode)) => {
                Ok(Box::new(OpenFile { disk: self.clone(), inode: Arc::clone(inode) }))
            }
            Some(Entry::Directory) => Err(io::ErrorKind::IsADirectory.into()),
            None => Err(io::ErrorKind::NotFound.into()),
        }
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.io_faults.change()?;
        let (dir, from) = split(from)?;
        let (to_dir, to) = split(to)?;
        assert_eq!(dir, to_dir, "rename across directories");
        let directory = state.directory(dir)?;
        let entry = directory.live.get(&from).cloned().ok_or(io::ErrorKind::NotFound)?;
        if let Entry::File(inode) = &entry {
            file::lock_inode(inode).keep_truncation();
        }
        directory.change(NameChange::Rename(from, to, entry));
        Ok(())
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.io_faults.change()?;
        let (dir, name) = split(path)?;
        let directory = state.directory(dir)?;
        let freed = match directory.live.get(&name) {
            Some(Entry::File(inode)) => file::lock_inode(inode).len(),
            Some(Entry::Directory) => return Err(io::ErrorKind::IsADirectory.into()),
            None => return Err(io::ErrorKind::NotFound.into()),
        };
        directory.change(NameChange::Unlink(name));
        state.io_faults.shrink(freed);
        Ok(())
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.io_faults.change()?;
        if state.io_faults.skips_sync {
            return Ok(());
        }
        state.directory(dir)?.sync();
        Ok(())
    }

    fn lock(&self, dir: &Path) -> Result<Box<dyn DirLock>, LockError> {
        let mut state = self.state();
        if let Err(error) = state.directory(dir) {
            return Err(DiskError::new("lock", dir, error).into());
        }
        if !state.locked.insert(dir.to_owned()) {
            return Err(LockError::Held { dir: dir.to_owned(), pid: None });
        }
        Ok(Box::new(Lock { disk: self.clone(), dir: dir.to_owned() }))
    }
}

impl DirLock for Lock {}

impl Drop for Lock {
    fn drop(&mut self) {
        self.disk.state().locked.remove(&self.dir);
    }
}

/// Splits a path into its directory and file name.
fn split(path: &Path) -> io::Result<(&Path, String)> {
    match (path.parent(), path.file_name()) {
        (Some(dir), Some(name)) => Ok((dir, name.to_string_lossy().into_owned())),
        _ => Err(io::ErrorKind::InvalidInput.into()),
    }
}
