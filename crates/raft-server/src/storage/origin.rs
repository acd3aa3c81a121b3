//! Renews `ORIGIN` while a node runs, so that a backup from before its last writes is recognised as
//! a copy even after a crash. The next process also learns from it what is committed.

use std::mem;
use std::path::{Path, PathBuf};
use std::time::Duration;

use parking_lot::Mutex;
use raft_admin::start::origin;
use raft_core::LogId;

use super::queue::Queue;

/// The minimum time between two renewals, each of which takes an fsync.
const INTERVAL: Duration = Duration::from_secs(5);

/// Renews the `ORIGIN` of a data directory. Errors are ignored: the old file remains, or the next
/// start takes the directory for a copy, which is safe.
pub(crate) struct OriginKeeper {
    /// `None` if the node has no `ORIGIN`, or has stopped. Locked during a renewal.
    data_dir: Mutex<Option<PathBuf>>,
    /// See [`raft_replica::Replica::durable_commit`].
    committed: Mutex<LogId>,
    /// Holds an item if that or the WAL has changed since the last renewal.
    writes: Queue<()>,
}

impl OriginKeeper {
    pub(crate) fn new(data_dir: Option<PathBuf>) -> Self {
        let committed =
            Mutex::new(data_dir.as_deref().and_then(origin::committed).unwrap_or_default());
        Self { data_dir: Mutex::new(data_dir), committed, writes: Queue::new(1) }
    }

    /// The thread's main loop. It does not wake on an idle node.
    pub(crate) fn run(&self) {
        self.writes.pause(INTERVAL);
        while self.writes.take_all().is_some() {
            self.renew(self.data_dir.lock().as_deref());
            self.writes.pause(INTERVAL);
        }
    }

    /// Renews the file for the last time, and ends the thread.
    pub(crate) fn close(&self) {
        let mut data_dir = self.data_dir.lock();
        self.renew(data_dir.take().as_deref());
        self.writes.close();
    }

    pub(crate) fn on_write(&self) {
        // If the queue is full, a renewal is already due.
        self.writes.push(()).unwrap_or_default();
    }

    pub(crate) fn set_committed(&self, id: LogId) {
        if mem::replace(&mut *self.committed.lock(), id) != id {
            self.on_write();
        }
    }

    /// Call this after the node has replaced `IDENTITY` itself.
    pub(crate) fn on_identity_replaced(&self) {
        if let Some(data_dir) = &*self.data_dir.lock() {
            self.record(data_dir);
        }
    }

    fn renew(&self, data_dir: Option<&Path>) {
        // Somebody may have restored a backup while the node was running.
        if let Some(data_dir) = data_dir.filter(|dir| !origin::is_copy(dir)) {
            self.record(data_dir);
        }
    }

    fn record(&self, data_dir: &Path) {
        // The event loop must not wait for the fsync.
        let committed = *self.committed.lock();
        drop(origin::record(data_dir, committed));
    }
}
