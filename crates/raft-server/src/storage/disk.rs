//! A disk that tolerates file descriptor exhaustion.
//!
//! Directories stay open, so an fsync does not need a new descriptor. A call that must open a file
//! waits for one. It has changed nothing yet, so retrying is safe, and the node treats the delay
//! like a slow disk.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use parking_lot::Mutex;
use raft_replica::disk::DirLock;
use raft_replica::{Disk, DiskFile, LockError, RealDisk};

use crate::process::fatal::is_out_of_descriptors;

/// The retry interval when out of descriptors. Retries stop after 10 s.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);
const ATTEMPTS_MAX: u32 = 500;

/// The local file system, with cached directory handles.
#[derive(Debug, Default)]
pub(crate) struct NodeDisk {
    /// The directories that were synced: those of the node, and their parents.
    dirs: Mutex<BTreeMap<PathBuf, Arc<File>>>,
}

impl NodeDisk {
    /// Returns a handle to the directory currently at this path. An operator may have replaced it.
    fn dir(&self, path: &Path) -> io::Result<Arc<File>> {
        let dirs = || self.dirs.lock();
        let cached = dirs().get(path).cloned();
        if let Some(dir) = cached {
            let open = dir.metadata()?;
            let current = fs::metadata(path)?;
            if (open.dev(), open.ino()) == (current.dev(), current.ino()) {
                return Ok(dir);
            }
        }
        let dir = Arc::new(retry_without_descriptors(|| File::open(path))?);
        dirs().insert(path.to_owned(), Arc::clone(&dir));
        Ok(dir)
    }
}

impl Disk for NodeDisk {
    fn create_dir(&self, dir: &Path) -> io::Result<()> {
        RealDisk.create_dir(dir)
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<String>> {
        retry_without_descriptors(|| RealDisk.list(dir))
    }

    fn create_new(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        retry_without_descriptors(|| RealDisk.create_new(path))
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        retry_without_descriptors(|| RealDisk.open(path))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        RealDisk.rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        RealDisk.remove(path)
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        self.dir(dir)?.sync_all()
    }

    /// Called once, at startup.
    fn sync_dirs_beside(&self, dirs: &[PathBuf], work: &mut dyn FnMut()) -> io::Result<()> {
        dirs.iter().try_for_each(|dir| self.dir(dir).map(drop))?;
        RealDisk.sync_dirs_beside(dirs, work)
    }

    fn sync_files(&self, files: &mut [&mut dyn DiskFile]) -> Result<(), (usize, io::Error)> {
        RealDisk.sync_files(files)
    }

    fn lock(&self, dir: &Path) -> Result<Box<dyn DirLock>, LockError> {
        RealDisk.lock(dir)
    }
}

/// Retries `open` while the process is out of descriptors.
#[expect(clippy::disallowed_methods, reason = "no event announces a free descriptor")]
fn retry_without_descriptors<T>(open: impl Fn() -> io::Result<T>) -> io::Result<T> {
    for attempt in 1..ATTEMPTS_MAX {
        match open() {
            Err(error) if is_out_of_descriptors(&error) => {
                if attempt == 1 {
                    tracing::warn!(%error, "waiting for a free file descriptor: check `ulimit -n`");
                }
                thread::sleep(RETRY_INTERVAL);
            }
            opened => return opened,
        }
    }
    open()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_is_opened_once_unless_it_is_replaced() {
        let root = tempfile::tempdir().unwrap();
        let disk = NodeDisk::default();
        let path = root.path().join("wal");
        fs::create_dir(&path).unwrap();
        let first = disk.dir(&path).unwrap();
        assert!(Arc::ptr_eq(&first, &disk.dir(&path).unwrap()));

        fs::rename(&path, root.path().join("old")).unwrap();
        assert_eq!(disk.sync_dir(&path).unwrap_err().kind(), io::ErrorKind::NotFound);
        fs::create_dir(&path).unwrap();
        let second = disk.dir(&path).unwrap().metadata().unwrap();
        assert_eq!(second.ino(), fs::metadata(&path).unwrap().ino());
    }
}
