//! The file system abstraction.
//!
//! It is small, so that a simulated disk can model exactly which data survives a crash. Only an
//! fsync guarantees durability: [`DiskFile::sync_data`] for file contents, and [`Disk::sync_dir`]
//! for created, renamed and removed directory entries. Only [`RealDisk`] uses `std::fs`.

mod blocks;
mod lock;
mod real_file;
pub(crate) mod uncached;
#[cfg(feature = "fault-injection")]
mod volatile;

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::panic::resume_unwind;
use std::path::{Path, PathBuf};
use std::thread;

use rustix::fs::{IFlags, ioctl_getflags, ioctl_setflags};

pub use self::lock::{DirUser, LOCK_FILE};
use self::real_file::RealFile;
#[cfg(feature = "fault-injection")]
pub use self::volatile::{FaultInjector, SyncFate, Unsynced, VolatileDisk};
pub use crate::error::UNFINISHED_RECOVERY;
use crate::error::{DiskError, IoContext as _, LockError};

/// The modes of new directories and files. Only the owner can read the data, regardless of the
/// umask.
const DIR_MODE: u32 = 0o700;
const FILE_MODE: u32 = 0o600;

/// The maximum number of files that [`Disk::sync_files`] syncs concurrently.
const CONCURRENT_SYNCS_MAX: usize = 16;

/// Directory operations. A change is only guaranteed to survive a crash after [`Disk::sync_dir`] on
/// the parent directory.
pub trait Disk: Send + Sync {
    /// Creates a directory in an existing directory. Succeeds if the new directory already exists.
    fn create_dir(&self, dir: &Path) -> io::Result<()>;

    /// Lists the names in a directory, sorted. Returns `NotFound` if the directory does not exist.
    fn list(&self, dir: &Path) -> io::Result<Vec<String>>;

    /// Creates an empty file. Returns `AlreadyExists` if the name is taken.
    fn create_new(&self, path: &Path) -> io::Result<Box<dyn DiskFile>>;

    /// Opens a file for reading and writing. Returns `NotFound` if the file does not exist.
    fn open(&self, path: &Path) -> io::Result<Box<dyn DiskFile>>;

    /// Renames a file within its directory. If a file with the new name exists, it is replaced.
    /// Open handles stay valid.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Removes a file.
    fn remove(&self, path: &Path) -> io::Result<()>;

    /// Makes a directory's current entries durable.
    fn sync_dir(&self, dir: &Path) -> io::Result<()>;

    /// Syncs several directories and runs `work`, which does not depend on them. Implementations
    /// with slow syncs should do all of this concurrently.
    fn sync_dirs_beside(&self, dirs: &[PathBuf], work: &mut dyn FnMut()) -> io::Result<()> {
        dirs.iter().try_for_each(|dir| self.sync_dir(dir))?;
        work();
        Ok(())
    }

    /// Syncs several files. Implementations with slow syncs should do so concurrently. On failure,
    /// returns the file's position and its error.
    fn sync_files(&self, files: &mut [&mut dyn DiskFile]) -> Result<(), (usize, io::Error)> {
        for (position, file) in files.iter_mut().enumerate() {
            file.sync_data().map_err(|error| (position, error))?;
        }
        Ok(())
    }

    /// Locks a directory against other processes until the lock is dropped.
    fn lock(&self, dir: &Path) -> Result<Box<dyn DirLock>, LockError>;
}

/// An open file.
pub trait DiskFile: Send {
    /// Reads up to `buffer.len()` bytes at `offset`. Reads fewer bytes only at the end of the file.
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize>;

    /// Like [`DiskFile::read_at`], but from the disk itself. The offset, and the buffer's address
    /// and length, are multiples of 4 KiB.
    fn read_uncached_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        self.drop_cache();
        self.read_at(offset, buffer)
    }

    /// Writes all of `data` at `offset`, and extends the file if necessary.
    fn write_at(&mut self, offset: u64, data: &[u8]) -> io::Result<()>;

    /// Like [`DiskFile::write_at`], for a log in a preallocated file. The bytes after the data may
    /// be zeroed.
    fn append_at(&mut self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.write_at(offset, data)
    }

    /// Makes the content and the length of the file durable.
    fn sync_data(&mut self) -> io::Result<()>;

    /// The length of the file in bytes.
    fn len(&self) -> io::Result<u64>;

    /// Whether the file is empty.
    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }

    /// Whether the file has other hard links. If so, the node must not recycle or truncate it, even
    /// once it no longer needs the file.
    fn has_other_names(&self) -> io::Result<bool> {
        Ok(false)
    }

    /// Whether the file has lost its last name.
    fn is_deleted(&self) -> io::Result<bool> {
        Ok(false)
    }

    /// Truncates the file, or extends it with zeros.
    fn set_len(&mut self, len: u64) -> io::Result<()>;

    /// Preallocates the first `len` bytes without writing the zeros. The first sync after a write
    /// to this space can be slower than in a previously written file. Returns
    /// [`io::ErrorKind::Unsupported`] if the file system does not support this.
    fn reserve(&mut self, _len: u64) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Advises the kernel to start writing a range to the disk, so that the next sync is shorter.
    fn start_writeback(&self, _offset: u64, _len: u64) {}

    /// Advises the kernel to evict the synced content from the page cache, because the node does
    /// not expect to read it. Does not change any data, but may block.
    fn drop_cache(&self) {}
}

/// The lock on a directory. Dropping it releases the directory.
pub trait DirLock: Send {}

/// The local file system.
#[derive(Clone, Copy, Debug, Default)]
pub struct RealDisk;

/// A read-only view of the local file system. All changes are rejected, so `sync_dir` is a no-op.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReadOnlyDisk;

impl Disk for RealDisk {
    fn create_dir(&self, dir: &Path) -> io::Result<()> {
        match DirBuilder::new().mode(DIR_MODE).create(dir) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists && dir.is_dir() => Ok(()),
            Err(error) => Err(dangling_symlink_error(dir).unwrap_or(error)),
            Ok(()) => Ok(()),
        }
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in fs::read_dir(dir)? {
            names.push(entry?.file_name().to_string_lossy().into_owned());
        }
        names.sort_unstable();
        Ok(names)
    }

    fn create_new(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        let file = private_file_options().read(true).create_new(true).open(path)?;
        disable_copy_on_write(&file);
        Ok(Box::new(RealFile::new(file)))
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        let file = OpenOptions::new().read(true).write(true).open(path)?;
        Ok(Box::new(RealFile::new(file)))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        File::open(dir)?.sync_all()
    }

    fn sync_dirs_beside(&self, dirs: &[PathBuf], work: &mut dyn FnMut()) -> io::Result<()> {
        sync_in_threads(self, dirs, work)
    }

    fn sync_files(&self, files: &mut [&mut dyn DiskFile]) -> Result<(), (usize, io::Error)> {
        sync_files_in_threads(files)
    }

    fn lock(&self, dir: &Path) -> Result<Box<dyn DirLock>, LockError> {
        lock::lock(dir)
    }
}

impl Disk for ReadOnlyDisk {
    fn create_dir(&self, _: &Path) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<String>> {
        RealDisk.list(dir)
    }

    fn create_new(&self, _: &Path) -> io::Result<Box<dyn DiskFile>> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        Ok(Box::new(RealFile::new(File::open(path)?)))
    }

    fn rename(&self, _: &Path, _: &Path) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn remove(&self, _: &Path) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn sync_dir(&self, _: &Path) -> io::Result<()> {
        Ok(())
    }

    fn lock(&self, dir: &Path) -> Result<Box<dyn DirLock>, LockError> {
        Err(DiskError::new("lock", dir, io::ErrorKind::ReadOnlyFilesystem.into()).into())
    }
}

/// Disables copy-on-write for an empty file. Otherwise btrfs needs free space to write to a
/// preallocated segment. Other file systems reject the flag, which is harmless.
fn disable_copy_on_write(file: &File) {
    ioctl_getflags(file)
        .and_then(|flags| ioctl_setflags(file, flags | IFlags::NOCOW))
        .unwrap_or(());
}

/// The options for writing a file that may be new.
fn private_file_options() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.write(true).mode(FILE_MODE);
    options
}

/// Returns a clearer error for a dangling symlink. The OS would only report that the path exists.
fn dangling_symlink_error(path: &Path) -> Option<io::Error> {
    let target = fs::read_link(path).ok()?;
    let target = target.display();
    let reason = format!("it is a link to {target}, which does not exist: is that disk mounted?");
    Some(io::Error::new(io::ErrorKind::NotFound, reason))
}

/// Lists a directory without the files that were [set aside](crate::set_aside), and without
/// `lost+found`, which every new file system contains: the directory may be a mount point.
pub fn list_current(disk: &dyn Disk, dir: &Path) -> io::Result<Vec<String>> {
    let mut names = disk.list(dir)?;
    names.retain(|name| name != "lost+found" && crate::set_aside::generation_of(name).is_none());
    Ok(names)
}

/// Durably creates a directory and its missing parents.
///
/// Also syncs the entry of the deepest existing directory: an earlier process may have been killed
/// between creating and syncing it. A power loss would then remove the directory and everything in
/// it.
pub fn create_dir_all(disk: &dyn Disk, dir: &Path) -> Result<(), DiskError> {
    let mut missing: Vec<PathBuf> = Vec::new();
    let mut next = Some(dir);
    while let Some(candidate) = next.filter(|candidate| !candidate.as_os_str().is_empty()) {
        match disk.list(candidate) {
            Ok(_) => match sync_parent(disk, candidate) {
                // The node cannot have created a directory in a parent that it is not allowed to
                // open.
                Err(error) if error.source.kind() == io::ErrorKind::PermissionDenied => break,
                synced => {
                    synced?;
                    break;
                }
            },
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                missing.push(candidate.into());
                next = candidate.parent();
            }
            Err(error) => return Err(DiskError::new("read", candidate, error)),
        }
    }
    for dir in missing.iter().rev() {
        disk.create_dir(dir).during("create", dir)?;
        sync_parent(disk, dir)?;
    }
    Ok(())
}

/// [`Disk::sync_dirs_beside`], with a thread for each directory.
fn sync_in_threads(disk: &dyn Disk, dirs: &[PathBuf], work: &mut dyn FnMut()) -> io::Result<()> {
    thread::scope(|scope| {
        let syncs: Vec<_> =
            dirs.iter().map(|dir| scope.spawn(move || disk.sync_dir(dir))).collect();
        work();
        syncs
            .into_iter()
            .try_for_each(|sync| sync.join().unwrap_or_else(|panic| resume_unwind(panic)))
    })
}

/// [`Disk::sync_files`], with a thread for each file.
fn sync_files_in_threads(files: &mut [&mut dyn DiskFile]) -> Result<(), (usize, io::Error)> {
    for (group, files) in files.chunks_mut(CONCURRENT_SYNCS_MAX).enumerate() {
        let results: Vec<_> = thread::scope(|scope| {
            let syncs: Vec<_> =
                files.iter_mut().map(|file| scope.spawn(move || file.sync_data())).collect();
            syncs
                .into_iter()
                .map(|sync| sync.join().unwrap_or_else(|panic| resume_unwind(panic)))
                .collect()
        });
        for (position, result) in results.into_iter().enumerate() {
            result.map_err(|error| (group * CONCURRENT_SYNCS_MAX + position, error))?;
        }
    }
    Ok(())
}

/// Makes the directory entry for `path` durable.
pub(crate) fn sync_parent(disk: &dyn Disk, path: &Path) -> Result<(), DiskError> {
    let parent = match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        Some(_) => Path::new("."),
        None => return Ok(()),
    };
    disk.sync_dir(parent).during("sync", parent)
}

/// Reads a whole small file.
pub(crate) fn read_all(disk: &dyn Disk, path: &Path) -> Result<Vec<u8>, DiskError> {
    let file = disk.open(path).during("open", path)?;
    let len = file.len().during("read", path)?;
    let mut bytes = vec![0; usize::try_from(len).unwrap_or(usize::MAX)];
    let count = file.read_at(0, &mut bytes).during("read", path)?;
    bytes.truncate(count);
    Ok(bytes)
}

/// The temporary name of a file while it is being written.
pub(crate) fn temporary(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".tmp");
    name.into()
}

/// Whether this is the temporary name of an unfinished file.
pub(crate) fn is_temporary(name: &str) -> bool {
    Path::new(name).extension().is_some_and(|extension| extension == "tmp")
}

/// Removes a file if it exists. Does not sync the directory.
pub(crate) fn remove_if_exists(disk: &dyn Disk, path: &Path) -> Result<(), DiskError> {
    match disk.remove(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result.during("remove", path),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// This happens if a data directory is a link to a disk that is not mounted yet.
    #[test]
    fn a_dangling_symlink_is_reported() {
        let dir = tempfile::tempdir().unwrap();
        let link = dir.path().join("n1");
        std::os::unix::fs::symlink("/mnt/not-mounted", &link).unwrap();
        for path in [link.clone(), link.join("deeper")] {
            let error = create_dir_all(&RealDisk, &path).unwrap_err();
            assert_eq!(error.path, link);
            let message = error.source.to_string();
            assert!(
                message.starts_with("it is a link to /mnt/not-mounted, which does not"),
                "{message}"
            );
        }
    }
}
