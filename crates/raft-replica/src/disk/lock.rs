//! The advisory lock on a data directory. The kernel releases it however the process exits.
//!
//! The lock has two parts, because neither is enough. NFS and FUSE keep a lock on a directory local
//! to the machine, and pass only locks on regular files to their server. The `LOCK` file, however,
//! could be deleted and recreated while the process is running.
//!
//! A holder locks both exclusively. A *probe*, which only checks for a holder, briefly takes shared
//! locks. A process that wants to hold the directory waits for probes to finish.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, Read as _, Write as _};
use std::path::Path;
use std::thread;
use std::time::Duration;

use super::{DirLock, ReadOnlyDisk, private_file_options};
use crate::error::{DiskError, IoContext as _, LockError, is_full};

/// The file in a data directory that is locked along with it. It contains the holder's PID, which
/// is only informational and may be stale.
pub const LOCK_FILE: &str = "LOCK";

/// The retry interval while a probe has the lock. Retries stop after 5 s.
const RETRY_INTERVAL: Duration = Duration::from_millis(5);
const ATTEMPTS_MAX: u32 = 1000;

/// The process that is using a directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DirUser {
    /// The PID, if the process runs on this machine and has written it to the lock file.
    pub pid: Option<u32>,
}

/// Both parts of the lock. They are released in this order, so that the next holder of the
/// directory finds the file unlocked.
struct RealLock {
    _file: Option<FileLock>,
    _dir: FileLock,
}

impl DirLock for RealLock {}

/// A lock on one file or directory.
struct FileLock(File);

impl FileLock {
    /// Takes an exclusive lock. Returns `None` if there is another holder.
    #[expect(clippy::disallowed_methods, reason = "no event announces the end of a probe")]
    fn exclusive(file: File, path: &Path) -> Result<Option<Self>, DiskError> {
        for _ in 0..ATTEMPTS_MAX {
            if is_granted(file.try_lock(), path)? {
                return Ok(Some(Self(file)));
            }
            if is_held(&file, path)? {
                break;
            }
            thread::sleep(RETRY_INTERVAL);
        }
        Ok(None)
    }

    /// Takes a shared lock. Returns `None` if there is a holder.
    fn shared(file: File, path: &Path) -> Result<Option<Self>, DiskError> {
        Ok(is_granted(file.try_lock_shared(), path)?.then(|| Self(file)))
    }
}

impl Drop for FileLock {
    /// Closing the file is not enough: a child that another thread is spawning holds a copy of the
    /// descriptor until it calls `exec`, and the lock would last as long.
    fn drop(&mut self) {
        self.0.unlock().unwrap_or(());
    }
}

/// Locks a directory, and writes this process's PID to its lock file.
pub(super) fn lock(dir: &Path) -> Result<Box<dyn DirLock>, LockError> {
    let dir_lock = lock_directory(dir)?;
    let path = dir.join(LOCK_FILE);
    // The caller has not checked yet that this is a node's directory.
    let file = if is_foreign_lock_file(&path) { None } else { create_lock_file(&path)? };
    let file_lock = match file {
        Some(file) => Some(FileLock::exclusive(file, &path)?.ok_or_else(|| held_elsewhere(dir))?),
        None => None,
    };
    if let Some(FileLock(file)) = &file_lock {
        write_pid(file, &path)?;
    }
    Ok(Box::new(RealLock { _file: file_lock, _dir: dir_lock }))
}

impl ReadOnlyDisk {
    /// Locks a directory like [`super::RealDisk`], but without modifying it: `LOCK` is neither
    /// created nor written. To check whether a directory is in use, call [`ReadOnlyDisk::user`].
    pub fn hold(dir: &Path) -> Result<Box<dyn DirLock>, LockError> {
        let dir_lock = lock_directory(dir)?;
        let path = dir.join(LOCK_FILE);
        let file_lock = match open_lock_file(&path)? {
            Some(readable) => {
                // NFS grants an exclusive lock only on a writable file. A shared lock excludes a
                // node too.
                let lock = match OpenOptions::new().read(true).write(true).open(&path) {
                    Ok(writable) => FileLock::exclusive(writable, &path)?,
                    Err(_) => FileLock::shared(readable, &path)?,
                };
                Some(lock.ok_or_else(|| held_elsewhere(dir))?)
            }
            None => None,
        };
        Ok(Box::new(RealLock { _file: file_lock, _dir: dir_lock }))
    }

    /// The process that is using a directory, if any.
    pub fn user(dir: &Path) -> Result<Option<DirUser>, DiskError> {
        let path = dir.join(LOCK_FILE);
        if is_held(&File::open(dir).during("open", dir)?, dir)? {
            return Ok(Some(DirUser { pid: read_holder_pid(&path) }));
        }
        let Some(file) = open_lock_file(&path)? else { return Ok(None) };
        Ok(is_held(&file, &path)?.then_some(DirUser { pid: None }))
    }
}

fn lock_directory(dir: &Path) -> Result<FileLock, LockError> {
    let held = || LockError::Held { dir: dir.into(), pid: read_holder_pid(&dir.join(LOCK_FILE)) };
    FileLock::exclusive(File::open(dir).during("open", dir)?, dir)?.ok_or_else(held)
}

/// The error if only the file is locked. Its holder is on another machine, so the PID would name
/// the wrong process.
fn held_elsewhere(dir: &Path) -> LockError {
    LockError::Held { dir: dir.into(), pid: None }
}

/// Probes for an exclusive lock.
fn is_held(file: &File, path: &Path) -> Result<bool, DiskError> {
    if !is_granted(file.try_lock_shared(), path)? {
        return Ok(true);
    }
    file.unlock().during("unlock", path)?;
    Ok(false)
}

fn is_granted(attempt: Result<(), TryLockError>, path: &Path) -> Result<bool, DiskError> {
    match attempt {
        Ok(()) => Ok(true),
        Err(TryLockError::WouldBlock) => Ok(false),
        Err(TryLockError::Error(error)) => Err(DiskError::new("lock", path, error)),
    }
}

/// Opens or creates the lock file. It is not truncated, because it may have a holder. Returns
/// `None` if there is no space for it, because a full disk must not prevent startup.
fn create_lock_file(path: &Path) -> Result<Option<File>, DiskError> {
    match private_file_options().read(true).create(true).truncate(false).open(path) {
        Err(error) if is_full(&error) => Ok(None),
        opened => opened.map(Some).during("write", path),
    }
}

/// Opens the lock file for reading. Returns `None` if there is none that this user can read.
fn open_lock_file(path: &Path) -> Result<Option<File>, DiskError> {
    if !fs::symlink_metadata(path).is_ok_and(|found| found.is_file()) {
        return Ok(None);
    }
    let unavailable = [io::ErrorKind::NotFound, io::ErrorKind::PermissionDenied];
    match File::open(path) {
        Err(error) if unavailable.contains(&error.kind()) => Ok(None),
        opened => opened.map(Some).during("open", path),
    }
}

fn write_pid(mut file: &File, path: &Path) -> Result<(), DiskError> {
    let text = format!("{}\n", std::process::id());
    match file.set_len(0).and_then(|()| file.write_all(text.as_bytes())) {
        // The PID is only informational, so a full disk need not prevent startup.
        Err(error) if is_full(&error) => Ok(()),
        written => written.during("write", path),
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

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use tempfile::TempDir;

    use super::*;
    use crate::disk::{Disk as _, RealDisk};

    /// A data directory, and the same directory as another machine sees it over NFS: a lock on the
    /// directory is local, but a lock on the file is shared.
    fn two_machines() -> (TempDir, TempDir) {
        let here = tempfile::tempdir().unwrap();
        let there = tempfile::tempdir().unwrap();
        RealDisk.lock(here.path()).unwrap();
        fs::hard_link(here.path().join(LOCK_FILE), there.path().join(LOCK_FILE)).unwrap();
        (here, there)
    }

    fn assert_in_use(dir: &Path, pid: Option<u32>) {
        assert_eq!(ReadOnlyDisk::user(dir).unwrap(), Some(DirUser { pid }));
        for attempt in [RealDisk.lock(dir), ReadOnlyDisk::hold(dir)] {
            let error = attempt.err().expect("the directory has two holders");
            assert_matches!(error, LockError::Held { pid: found, .. } if found == pid);
        }
    }

    #[test]
    fn a_lock_excludes_other_machines() {
        for take in [lock, ReadOnlyDisk::hold] {
            let (here, there) = two_machines();
            let held = take(here.path()).unwrap();
            assert_in_use(there.path(), None);
            assert_in_use(here.path(), Some(std::process::id()));
            drop(held);
            assert_eq!(ReadOnlyDisk::user(there.path()).unwrap(), None);
            RealDisk.lock(there.path()).unwrap();
        }
    }

    /// Older versions lock only the directory.
    #[test]
    fn a_lock_on_the_directory_alone_counts() {
        let dir = tempfile::tempdir().unwrap();
        let held = RealDisk.lock(dir.path()).unwrap();
        let older = File::open(dir.path()).unwrap();
        older.try_lock().unwrap_err();
        drop(held);
        older.try_lock().unwrap();
        assert_in_use(dir.path(), Some(std::process::id()));
    }

    #[test]
    fn a_probe_does_not_fail_a_start() {
        let (here, there) = two_machines();
        for probed in [here.path(), there.path()] {
            thread::scope(|scope| {
                let starts =
                    scope.spawn(|| (0..200).try_for_each(|_| RealDisk.lock(here.path()).map(drop)));
                while !starts.is_finished() {
                    ReadOnlyDisk::user(probed).unwrap();
                    thread::yield_now();
                }
                starts.join().unwrap().unwrap();
            });
        }
    }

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
        drop(FileLock(file));
        RealDisk.lock(dir.path()).unwrap();
    }
}
