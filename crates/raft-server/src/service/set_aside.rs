//! Counts the generations of set-aside files, without blocking on a stalled disk.

use std::path::Path;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use raft_admin::start::set_aside;
use tokio::time::timeout;

/// How long a report waits for the disk.
const COUNT_TIMEOUT: Duration = Duration::from_millis(200);

/// Reads the data directory on a thread of its own, with at most one read in flight. Tokio's
/// blocking pool would keep the runtime from shutting down while the disk hangs.
#[derive(Debug, Default)]
pub(crate) struct SetAsideCounter {
    last: Arc<parking_lot::Mutex<Option<usize>>>,
    /// Locked while a thread is counting.
    in_flight: Arc<tokio::sync::Mutex<()>>,
}

impl SetAsideCounter {
    /// The current count, or the last known one if the disk does not respond in time.
    pub(super) async fn count(&self, data_dir: &Path) -> usize {
        let data_dir = data_dir.to_owned();
        self.count_with(move || set_aside::count(&data_dir)).await
    }

    async fn count_with(&self, read: impl FnOnce() -> usize + Send + 'static) -> usize {
        // Files are set aside only at startup, so the count can only fall.
        if *self.last.lock() == Some(0) {
            return 0;
        }
        let refresh = async {
            let guard = Arc::clone(&self.in_flight).lock_owned().await;
            let last = Arc::clone(&self.last);
            let reader = thread::Builder::new().name("set aside".to_owned()).spawn(move || {
                let count = read();
                *last.lock() = Some(count);
                drop(guard);
            });
            if reader.is_ok() {
                drop(self.in_flight.lock().await);
            }
        };
        drop(timeout(COUNT_TIMEOUT, refresh).await);
        self.last.lock().unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[tokio::test]
    async fn a_stalled_disk_yields_the_last_count() {
        let counter = SetAsideCounter::default();
        while counter.count_with(|| 2).await != 2 {}
        drop(counter.in_flight.lock().await);

        let (resume, stalled) = mpsc::channel();
        assert_eq!(counter.count_with(move || stalled.recv().unwrap()).await, 2);
        assert_eq!(counter.count_with(|| 7).await, 2, "a second read must not start");
        resume.send(0).unwrap();
        drop(counter.in_flight.lock().await);
        assert_eq!(counter.count_with(|| 7).await, 0, "no files can appear later");
    }
}
