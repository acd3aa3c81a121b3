//! Disk space on the data directory's file system.

use std::cell::Cell;
use std::io;
use std::path::Path;

use tokio::sync::Mutex;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::{Instant, timeout_at};

/// The size of a file system and its free space, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct DiskSize {
    pub(super) total: u64,
    /// The space available to unprivileged processes.
    pub(super) free: u64,
}

/// Queries disk space. A hung disk may never respond, so the query runs on another thread, with at
/// most one in flight.
#[derive(Debug, Default)]
pub(crate) struct FileSystem {
    last: Cell<DiskSize>,
    query: Mutex<Option<JoinHandle<io::Result<DiskSize>>>>,
}

impl FileSystem {
    /// Returns the disk space, or the last known value if the query misses `deadline`.
    pub(crate) async fn size(&self, dir: &Path, deadline: Instant) -> DiskSize {
        let query = async {
            let mut query = self.query.lock().await;
            let dir = dir.to_owned();
            let result = query.get_or_insert_with(|| spawn_blocking(move || measure(&dir))).await;
            *query = None;
            result
        };
        if let Ok(Ok(Ok(size))) = timeout_at(deadline, query).await {
            self.last.set(size);
        }
        self.last.get()
    }
}

fn measure(dir: &Path) -> io::Result<DiskSize> {
    let space = rustix::fs::statvfs(dir)?;
    let bytes = |blocks: u64| blocks.saturating_mul(space.f_frsize);
    Ok(DiskSize { total: bytes(space.f_blocks), free: bytes(space.f_bavail) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_file_system_has_a_size() {
        let system = FileSystem::default();
        let deadline = Instant::now() + std::time::Duration::from_mins(1);
        let size = system.size(Path::new("/"), deadline).await;
        assert!(size.total > 0 && size.free <= size.total, "{size:?}");
        assert_eq!(system.size(Path::new("/no such file"), deadline).await, size);
    }
}
