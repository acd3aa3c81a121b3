//! Power-loss simulation: a write-back cache that loses unsynced data when the process exits.
//!
//! Writes stay in process memory until their file is synced, and directory changes until their
//! directory is synced. Only then do they reach the underlying disk. The process reads its own
//! writes. Every exit therefore acts like a power loss: all unsynced data is lost. Some of it may
//! reach the underlying disk earlier, in any order and down to single sectors, because a real
//! kernel can also write back at any time ([`FaultInjector::writes_back`]).
//!
//! If a file's content becomes durable before its name, the underlying disk stores it under a
//! temporary name. Such files are removed when the directory is next locked. Directories are
//! durable as soon as they are created.

mod bytes;
mod names;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use self::bytes::Bytes;
use self::names::Names;
use super::{DirLock, Disk, DiskFile, LockError, sync_files_in_threads, sync_in_threads};

/// Injects faults into a [`VolatileDisk`], and receives reports about its state. The disk calls
/// these methods on the thread that uses it.
pub trait FaultInjector: Send + Sync {
    /// Decides the outcome of a sync that is about to start. May block to delay it.
    fn sync(&self) -> SyncFate {
        SyncFate::Done
    }

    /// Called when a sync with outcome [`SyncFate::Done`] completes.
    fn synced(&self) {}

    /// Whether there is space to extend a file or add a directory entry. If not, the disk is full.
    fn has_room(&self) -> bool {
        true
    }

    /// Whether to write back some unsynced data now.
    fn writes_back(&self) -> bool {
        false
    }

    /// Draws a random number below `bound`, which is not 0.
    fn draw(&self, bound: u64) -> u64 {
        let _ = bound;
        0
    }

    /// May modify the bytes that were read, to simulate corruption.
    fn read(&self, path: &Path, offset: u64, bytes: &mut [u8]) {
        let _ = (path, offset, bytes);
    }

    /// Reports the data that a power loss would destroy now.
    fn told(&self, unsynced: Unsynced) {
        let _ = unsynced;
    }
}

/// The result of a sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SyncFate {
    /// The sync succeeds.
    Done,
    /// The sync fails. Reads still return the data, but no later sync makes it durable.
    Fails,
    /// The sync reports success, but makes nothing durable.
    Lies,
}

/// The amount of data that a power loss would destroy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Unsynced {
    /// Unsynced bytes in files. Counts whole sectors, except at the end of a file.
    pub bytes: u64,
    /// Unsynced directory changes: created, renamed and removed files.
    pub names: u64,
}

/// A disk on top of another disk, with injected faults. Clones share the same disk.
#[derive(Clone)]
pub struct VolatileDisk(Arc<DiskState>);

struct DiskState {
    inner: Arc<dyn Disk>,
    /// Paths outside this directory go straight to the underlying disk.
    root: PathBuf,
    injector: Arc<dyn FaultInjector>,
    /// The directory entries. Lock order: take this before any file's `bytes` lock.
    names: Mutex<Names>,
    unsynced: Gauge,
}

/// Counts the unsynced data.
#[derive(Default)]
struct Gauge {
    bytes: AtomicU64,
    names: AtomicU64,
}

/// A file, independent of its name.
struct Inode {
    disk: Arc<DiskState>,
    bytes: Mutex<Bytes>,
    location: Mutex<FileLocation>,
}

/// The location of a file.
struct FileLocation {
    /// The path on the underlying disk.
    inner_path: PathBuf,
    /// Whether `inner_path` is a temporary name that this disk chose.
    is_unnamed: bool,
    /// Whether the process has deleted or replaced the file.
    is_deleted: bool,
}

struct OpenFile(Arc<Inode>);

/// The injected `errno` values.
const EIO: i32 = 5;
const ENOSPC: i32 = 28;

impl VolatileDisk {
    /// Creates a disk on top of `inner`, with faults for everything in `root`.
    pub fn new(inner: Arc<dyn Disk>, root: &Path, injector: Arc<dyn FaultInjector>) -> Self {
        Self(Arc::new(DiskState {
            inner,
            root: root.to_owned(),
            injector,
            names: Mutex::default(),
            unsynced: Gauge::default(),
        }))
    }

    /// The amount of data that a power loss would destroy now.
    pub fn unsynced(&self) -> Unsynced {
        self.0.unsynced.load()
    }

    fn is_outside(&self, path: &Path) -> bool {
        !path.starts_with(&self.0.root)
    }
}

impl DiskState {
    fn names(&self) -> MutexGuard<'_, Names> {
        guard(&self.names)
    }

    fn report_unsynced(&self) {
        self.injector.told(self.unsynced.load());
    }

    fn check_space(&self) -> io::Result<()> {
        if self.injector.has_room() { Ok(()) } else { Err(io::Error::from_raw_os_error(ENOSPC)) }
    }
}

impl Gauge {
    fn load(&self) -> Unsynced {
        Unsynced {
            bytes: self.bytes.load(Ordering::Relaxed),
            names: self.names.load(Ordering::Relaxed),
        }
    }
}

impl Inode {
    fn inner_path(&self) -> PathBuf {
        guard(&self.location).inner_path.clone()
    }

    fn set_inner_path(&self, inner_path: PathBuf) {
        let mut location = guard(&self.location);
        location.inner_path = inner_path;
        location.is_unnamed = false;
    }

    /// Runs `work` on the content and updates the count of unsynced bytes.
    fn with_content<T>(&self, work: impl FnOnce(&mut Bytes) -> T) -> T {
        let mut bytes = guard(&self.bytes);
        let before = bytes.unsynced();
        let result = work(&mut bytes);
        let after = bytes.unsynced();
        drop(bytes);
        let gauge = &self.disk.unsynced.bytes;
        gauge.fetch_add(after, Ordering::Relaxed);
        gauge.fetch_sub(before, Ordering::Relaxed);
        self.disk.report_unsynced();
        result
    }
}

impl Drop for Inode {
    fn drop(&mut self) {
        let remaining = guard(&self.bytes).unsynced();
        self.disk.unsynced.bytes.fetch_sub(remaining, Ordering::Relaxed);
        let location = guard(&self.location);
        if location.is_deleted && location.is_unnamed {
            // If this fails, the file remains until the directory is next locked. `list` never
            // shows it.
            drop(self.disk.inner.remove(&location.inner_path));
        }
    }
}

impl DiskFile for OpenFile {
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let count = guard(&self.0.bytes).read_at(offset, buffer)?;
        let read = buffer.get_mut(..count).unwrap_or_default();
        self.0.disk.injector.read(&self.0.inner_path(), offset, read);
        Ok(count)
    }

    fn write_at(&mut self, offset: u64, data: &[u8]) -> io::Result<()> {
        let inode = &self.0;
        let disk = &self.0.disk;
        inode.with_content(|bytes| {
            if bytes.len() < offset.saturating_add(data.len() as u64) {
                disk.check_space()?;
            }
            bytes.write_at(offset, data)?;
            bytes.write_back(offset, data.len() as u64, &*disk.injector)
        })
    }

    fn sync_data(&mut self) -> io::Result<()> {
        let disk = &self.0.disk;
        match disk.injector.sync() {
            SyncFate::Lies => return Ok(()),
            SyncFate::Fails => {
                self.0.with_content(Bytes::fail_sync);
                return Err(io::Error::from_raw_os_error(EIO));
            }
            SyncFate::Done => {
                let synced = self.0.with_content(Bytes::sync);
                disk.injector.synced();
                synced?;
            }
        }
        if guard(&self.0.location).is_deleted {
            let text = "the file was deleted while it was in use";
            return Err(io::Error::new(io::ErrorKind::NotFound, text));
        }
        Ok(())
    }

    fn len(&self) -> io::Result<u64> {
        Ok(guard(&self.0.bytes).len())
    }

    fn has_other_names(&self) -> io::Result<bool> {
        guard(&self.0.bytes).has_other_names()
    }

    fn set_len(&mut self, len: u64) -> io::Result<()> {
        let inode = &self.0;
        let disk = &self.0.disk;
        inode.with_content(|bytes| {
            if bytes.len() < len {
                disk.check_space()?;
            }
            bytes.set_len(len)
        })
    }
}

impl Disk for VolatileDisk {
    fn create_dir(&self, dir: &Path) -> io::Result<()> {
        self.0.check_space()?;
        self.0.inner.create_dir(dir)
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<String>> {
        if self.is_outside(dir) {
            return self.0.inner.list(dir);
        }
        self.0.names().list(&*self.0.inner, dir)
    }

    fn create_new(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        self.0.check_space()?;
        if self.is_outside(path) {
            return self.0.inner.create_new(path);
        }
        let inode = names::create(&self.0, path)?;
        Ok(Box::new(OpenFile(inode)))
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        if self.is_outside(path) {
            return self.0.inner.open(path);
        }
        Ok(Box::new(OpenFile(names::find(&self.0, path)?)))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        if self.is_outside(from) {
            return self.0.inner.rename(from, to);
        }
        names::rename(&self.0, from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        if self.is_outside(path) {
            return self.0.inner.remove(path);
        }
        names::remove(&self.0, path)
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        if self.is_outside(dir) {
            return self.0.inner.sync_dir(dir);
        }
        match self.0.injector.sync() {
            SyncFate::Lies => Ok(()),
            SyncFate::Fails => {
                names::fail_sync(&self.0, dir);
                Err(io::Error::from_raw_os_error(EIO))
            }
            SyncFate::Done => {
                let synced = names::sync(&self.0, dir);
                self.0.injector.synced();
                synced
            }
        }
    }

    fn sync_dirs_beside(&self, dirs: &[PathBuf], work: &mut dyn FnMut()) -> io::Result<()> {
        sync_in_threads(self, dirs, work)
    }

    fn sync_files(&self, files: &mut [&mut dyn DiskFile]) -> Result<(), (usize, io::Error)> {
        sync_files_in_threads(files)
    }

    fn lock(&self, dir: &Path) -> Result<Box<dyn DirLock>, LockError> {
        let lock = self.0.inner.lock(dir)?;
        names::remove_unnamed(&*self.0.inner, &self.0.root);
        Ok(lock)
    }
}

/// Ignores lock poisoning: a panic soon terminates the process, and the data is still consistent.
fn guard<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
