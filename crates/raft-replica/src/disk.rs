//! The file system abstraction.
//!
//! It is small, so that a simulated disk can model exactly which data survives a crash. Only an
//! fsync guarantees durability: [`DiskFile::sync_data`] for file contents, and [`Disk::sync_dir`]
//! for created, renamed and removed directory entries. Only [`RealDisk`] uses `std::fs`.

mod blocks;
mod real_file;
pub(crate) mod uncached;
#[cfg(feature = "fault-injection")]
mod volatile;

use std::fs::{self, DirBuilder, File, OpenOptions, TryLockError};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::panic::resume_unwind;
use std::path::{Path, PathBuf};
use std::thread;

use rustix::fs::{IFlags, ioctl_getflags, ioctl_setflags};

use self::real_file::RealFile;
#[cfg(feature = "fault-injection")]
#[doc(hidden)]
#[deprecated(note = "renamed to `FaultInjector`")]
pub use self::volatile::FaultInjector as Trouble;
#[cfg(feature = "fault-injection")]
pub use self::volatile::{FaultInjector, SyncFate, Unsynced, VolatileDisk};
pub use crate::error::UNFINISHED_RECOVERY;
use crate::error::{DiskError, IoContext as _, LockError, is_full};

/// The file in a data directory that contains the lock holder's PID.
pub const LOCK_FILE: &str = "LOCK";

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
    /// and length, are multiples of 4 KiB. Internal.
    #[doc(hidden)]
    fn read_uncached_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        self.drop_cache();
        self.read_at(offset, buffer)
    }

    /// Writes all of `data` at `offset`, and extends the file if necessary.
    fn write_at(&mut self, offset: u64, data: &[u8]) -> io::Result<()>;

    /// Like [`DiskFile::write_at`], for a log in a preallocated file. The bytes after the data may
    /// be zeroed. Internal.
    #[doc(hidden)]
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

    /// Whether the file has lost its last name. Internal.
    #[doc(hidden)]
    fn is_deleted(&self) -> io::Result<bool> {
        Ok(false)
    }

    /// Truncates the file, or extends it with zeros.
    fn set_len(&mut self, len: u64) -> io::Result<()>;

    /// Preallocates an empty file without writing the zeros. The first sync after a write to this
    /// space can be slower than in a previously written file. Returns
    /// [`io::ErrorKind::Unsupported`] if the file system does not support this.
    fn reserve(&mut self, _len: u64) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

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

/// The process that is using a directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DirUser {
    /// The PID, if the process has written it to the lock file.
    pub pid: Option<u32>,
}

struct RealLock(File);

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

    /// Takes an advisory lock, which the kernel releases however the process exits. The lock is on
    /// the directory itself, because a lock file could be deleted and recreated while the process
    /// is running. The PID in `LOCK` is only informational. The file outlives the process, so it
    /// may be stale.
    fn lock(&self, dir: &Path) -> Result<Box<dyn DirLock>, LockError> {
        let lock = ReadOnlyDisk::hold(dir)?;
        let path = dir.join(LOCK_FILE);
        // The caller has not checked yet that this is a node's directory.
        if is_foreign_lock_file(&path) {
            return Ok(lock);
        }
        let file = private_file_options().create(true).truncate(true).open(&path);
        let pid = std::process::id();
        match file.and_then(|mut file| file.write_all(format!("{pid}\n").as_bytes())) {
            // The PID is only informational, so a full disk need not prevent startup.
            Err(error) if is_full(&error) => (),
            written => written.during("write", &path)?,
        }
        Ok(lock)
    }
}

/// Whether something other than a PID is at this path. A power loss may leave zeros instead.
fn is_foreign_lock_file(path: &Path) -> bool {
    const BYTES_MAX: u64 = 16;
    let Ok(found) = fs::symlink_metadata(path) else { return false };
    let is_other = |byte: &u8| !matches!(byte, b'0'..=b'9' | b'\n' | 0);
    !found.is_file()
        || found.len() > BYTES_MAX
        || fs::read(path).is_ok_and(|text| text.iter().any(is_other))
}

impl ReadOnlyDisk {
    /// Locks a directory like [`RealDisk`], but without modifying it: the PID is not written to
    /// `LOCK`.
    pub fn hold(dir: &Path) -> Result<Box<dyn DirLock>, LockError> {
        let locked = File::open(dir).during("open", dir)?;
        match locked.try_lock() {
            Ok(()) => Ok(Box::new(RealLock(locked))),
            Err(TryLockError::WouldBlock) => {
                Err(LockError::Held { dir: dir.into(), pid: read_holder_pid(&dir.join(LOCK_FILE)) })
            }
            Err(TryLockError::Error(error)) => Err(DiskError::new("lock", dir, error).into()),
        }
    }

    /// The process that is using a directory, if any.
    pub fn user(dir: &Path) -> Result<Option<DirUser>, DiskError> {
        // Test for a holder by briefly taking a shared lock, which does not conflict with other
        // processes doing the same test.
        let lock = RealLock(File::open(dir).during("open", dir)?);
        match lock.0.try_lock_shared() {
            Ok(()) => Ok(None),
            Err(TryLockError::WouldBlock) => {
                Ok(Some(DirUser { pid: read_holder_pid(&dir.join(LOCK_FILE)) }))
            }
            Err(TryLockError::Error(error)) => Err(DiskError::new("lock", dir, error)),
        }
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

/// The PID in the lock file, if valid. The current lock holder may not have written the file, so
/// the PID of an exited process is ignored.
fn read_holder_pid(path: &Path) -> Option<u32> {
    let mut text = String::new();
    File::open(path).ok()?.take(32).read_to_string(&mut text).ok()?;
    let pid = text.trim().parse().ok()?;
    let processes = Path::new("/proc");
    let has_exited = processes.join("self").exists() && !processes.join(format!("{pid}")).exists();
    (!has_exited).then_some(pid)
}

impl DirLock for RealLock {}

impl Drop for RealLock {
    /// Closing the file is not enough: a child that another thread is spawning holds a copy of the
    /// descriptor until it calls `exec`, and the lock would last as long.
    fn drop(&mut self) {
        self.0.unlock().unwrap_or(());
    }
}

/// Lists a directory without `lost+found`, which every new file system contains: the directory may
/// be the mount point of a disk.
pub(crate) fn list_without_lost_found(disk: &dyn Disk, dir: &Path) -> io::Result<Vec<String>> {
    let mut names = disk.list(dir)?;
    names.retain(|name| name != "lost+found");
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

    /// `LOCK` still contains the previous PID, because `hold` does not update it.
    #[test]
    fn a_process_that_has_exited_holds_no_lock() {
        let dir = tempfile::tempdir().unwrap();
        let mut exited = std::process::Command::new("true").spawn().unwrap();
        exited.wait().unwrap();
        let text = format!("{}\n", exited.id());
        fs::write(dir.path().join(LOCK_FILE), &text).unwrap();
        let held = ReadOnlyDisk::hold(dir.path()).unwrap();
        let error = RealDisk.lock(dir.path()).err().unwrap().to_string();
        assert!(error.ends_with("is in use by another process"), "{error}");
        assert_eq!(fs::read_to_string(dir.path().join(LOCK_FILE)).unwrap(), text);
        drop(held);
        RealDisk.lock(dir.path()).unwrap();
    }

    #[test]
    fn a_lock_overwrites_no_other_file() {
        let dir = tempfile::tempdir().unwrap();
        let [lock, numbers] = [LOCK_FILE, "numbers"].map(|name| dir.path().join(name));
        fs::write(&lock, "code 1234").unwrap();
        RealDisk.lock(dir.path()).unwrap();
        assert_eq!(fs::read_to_string(&lock).unwrap(), "code 1234");

        fs::remove_file(&lock).unwrap();
        fs::write(&numbers, "0\n").unwrap();
        std::os::unix::fs::symlink(&numbers, &lock).unwrap();
        RealDisk.lock(dir.path()).unwrap();
        assert_eq!(fs::read_to_string(&numbers).unwrap(), "0\n");
    }

    /// A child process holds a copy of every descriptor until it calls `exec`.
    #[test]
    fn a_copy_of_its_descriptor_does_not_prolong_a_lock() {
        let dir = tempfile::tempdir().unwrap();
        let file = File::open(dir.path()).unwrap();
        let _inherited = file.try_clone().unwrap();
        file.try_lock().unwrap();
        drop(RealLock(file));
        RealDisk.lock(dir.path()).unwrap();
    }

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
