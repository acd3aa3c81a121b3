//! The space of the file system with the data directory.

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
    /// The free space for a process without special rights.
    pub(super) free: u64,
}

/// Asks for the space. A disk that hangs may never answer, so another thread waits for it, and only
/// for one answer at a time.
#[derive(Debug, Default)]
pub(crate) struct FileSystem {
    last: Cell<DiskSize>,
    asked: Mutex<Option<JoinHandle<io::Result<DiskSize>>>>,
}

impl FileSystem {
    /// Returns the space, or its last known value if there is no answer before `deadline`.
    pub(crate) async fn size(&self, dir: &Path, deadline: Instant) -> DiskSize {
        let asked = async {
            let mut asked = self.asked.lock().await;
            let dir = dir.to_owned();
            let answer = asked.get_or_insert_with(|| spawn_blocking(move || measure(&dir))).await;
            *asked = None;
            answer
        };
        if let Ok(Ok(Ok(size))) = timeout_at(deadline, asked).await {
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
