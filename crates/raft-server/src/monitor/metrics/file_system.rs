//! Disk space on the file systems of the data directory.

use std::cell::RefCell;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use tokio::sync::Mutex;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::{Instant, timeout_at};

/// The size of a file system and its free space, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DiskSize {
    /// The subdirectory, if this is not the data directory's own file system.
    pub(super) mount: Option<&'static str>,
    pub(super) total: u64,
    /// The space available to unprivileged processes.
    pub(super) free: u64,
}

/// Queries disk space. A hung disk may never respond, so the query runs on another thread, with at
/// most one in flight.
#[derive(Debug, Default)]
pub(crate) struct FileSystem {
    last: RefCell<Vec<DiskSize>>,
    query: Mutex<Option<JoinHandle<io::Result<Vec<DiskSize>>>>>,
}

impl FileSystem {
    /// Returns the disk space, or the last known value if the query misses `deadline`.
    pub(crate) async fn sizes(&self, dir: &Path, deadline: Instant) -> Vec<DiskSize> {
        let query = async {
            let mut query = self.query.lock().await;
            let dir = dir.to_owned();
            let result =
                query.get_or_insert_with(|| spawn_blocking(move || measure_all(&dir))).await;
            *query = None;
            result
        };
        if let Ok(Ok(Ok(sizes))) = timeout_at(deadline, query).await {
            self.last.replace(sizes);
        }
        self.last.borrow().clone()
    }
}

fn measure_all(data_dir: &Path) -> io::Result<Vec<DiskSize>> {
    let device = data_dir.metadata()?.dev();
    let mut sizes = vec![measure(data_dir, None)?];
    for name in ["wal", "snapshots"] {
        let dir = data_dir.join(name);
        if dir.metadata().is_ok_and(|dir| dir.dev() != device) {
            sizes.push(measure(&dir, Some(name))?);
        }
    }
    Ok(sizes)
}

fn measure(dir: &Path, mount: Option<&'static str>) -> io::Result<DiskSize> {
    let space = rustix::fs::statvfs(dir)?;
    let bytes = |blocks: u64| blocks.saturating_mul(space.f_frsize);
    Ok(DiskSize { mount, total: bytes(space.f_blocks), free: bytes(space.f_bavail) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_file_system_has_a_size() {
        let system = FileSystem::default();
        let deadline = Instant::now() + std::time::Duration::from_mins(1);
        let sizes = system.sizes(Path::new("/"), deadline).await;
        let size = sizes[0];
        assert!(size.total > 0 && size.free <= size.total, "{size:?}");
        assert_eq!(system.sizes(Path::new("/no such file"), deadline).await, sizes);
    }
}
