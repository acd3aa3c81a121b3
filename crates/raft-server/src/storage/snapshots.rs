//! The snapshot I/O thread, with adaptive throttling.
//!
//! Writes, backups and peers may wait for its jobs, so it runs at normal priority: a lowered
//! priority could not be raised again. While nobody is waiting, it pauses between steps to leave
//! CPU and disk to other threads.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use raft_replica::{SnapshotDone, SnapshotJob, SnapshotStore, StateMachine, StorageError};
use tokio::sync::{mpsc, oneshot};
use tokio_util::task::TaskTracker;

use super::queue::Queue;
use crate::process::fatal;
use crate::storage::Completion;

/// The maximum number of queued snapshot jobs: one build, and one chunk per peer.
pub(crate) const JOBS_MAX: usize = 1024;

/// The backoff after a job runs out of disk space, or a transfer fails.
const FAILURE_BACKOFF: Duration = Duration::from_millis(250);

/// After each step of a long job, the thread pauses for this multiple of the step's duration, so
/// that other threads can use the disk and the CPU. If other threads are busy, the steps take
/// longer, and so do the pauses.
const PAUSE_FACTOR: u32 = 3;

/// The longest pause. Without this limit, a disk that hangs for a moment would delay a snapshot by
/// minutes.
const PAUSE_MAX: Duration = Duration::from_millis(100);

/// The minimum pause while deleting an old snapshot. Each step returns instantly, but some disks
/// discard the freed blocks immediately, which blocks other I/O.
const REMOVAL_PAUSE: Duration = Duration::from_millis(20);

/// The minimum number of bytes that a step adds to a snapshot.
const STEP_BYTES: u64 = 1 << 20;

/// The state that the snapshot thread shares with the event loop.
#[derive(Debug, Default)]
pub(crate) struct Worker {
    /// Incremented at the start and end of each step: a short job, or a slice of a long one.
    steps: AtomicU64,
    is_building: AtomicBool,
    written: AtomicU64,
    is_urgent: AtomicBool,
    needs_space: AtomicBool,
}

impl Worker {
    /// The numbers of the last finished step and of the step in progress.
    pub(crate) fn progress(&self) -> (u64, Option<u64>) {
        let count = self.steps.load(Ordering::Relaxed);
        let finished = count / 2;
        let is_in_step = count % 2 == 1;
        (finished, is_in_step.then_some(finished + 1))
    }

    /// The size of the snapshot so far, while one is being written.
    pub(crate) fn bytes_written(&self) -> Option<u64> {
        self.is_building.load(Ordering::Acquire).then(|| self.written.load(Ordering::Relaxed))
    }

    /// Sets whether the thread must skip its pauses.
    pub(crate) fn set_urgent(&self, is_urgent: bool) {
        self.is_urgent.store(is_urgent, Ordering::Relaxed);
    }

    /// Whether the last snapshot ran out of disk space, which prevents log compaction.
    pub(crate) fn needs_space(&self) -> bool {
        self.needs_space.load(Ordering::Relaxed)
    }

    fn set_building(&self, is_building: bool) {
        self.written.store(0, Ordering::Relaxed);
        self.is_building.store(is_building, Ordering::Release);
    }

    fn begin_step(&self) {
        self.steps.fetch_add(1, Ordering::Relaxed);
    }

    fn end_step(&self) {
        self.steps.fetch_add(1, Ordering::Relaxed);
    }
}

/// Runs jobs in order until the queue is closed. `backups` counts the backups waiting for a
/// snapshot.
pub(crate) fn run<S: StateMachine>(
    mut store: SnapshotStore,
    jobs: &Arc<Queue<SnapshotJob<S>>>,
    completions: &mpsc::Sender<Completion<S>>,
    backups: TaskTracker,
    worker: &Arc<Worker>,
) {
    store.set_pace(throttle(Arc::clone(jobs), backups, Arc::clone(worker)));
    let mut resumptions = Resumptions::default();
    while let Some(batch) = jobs.take_all() {
        for job in batch {
            worker.set_building(job.is_build());
            let resumed_before = store.resumed_bytes();
            let received = job.received_bytes();
            let started_at = Instant::now();
            // Keep the state image alive until the result is sent, so that freeing it does not
            // delay the result.
            let mut image = None;
            let done = if job.is_load() {
                load(&mut store, job, completions)
            } else {
                worker.begin_step();
                let done = store.run_and_keep(job, &mut image);
                worker.end_step();
                done
            };
            worker.set_building(false);

            if let Some(meta) = done.as_ref().ok().and_then(SnapshotDone::built) {
                let last = meta.last;
                let ms = started_at.elapsed().as_millis();
                tracing::info!(%last, bytes = meta.size, ms, "took a snapshot");
            }
            let bytes = store.resumed_bytes() - resumed_before;
            let has_stored = done.as_ref().is_ok_and(|done| done.full().is_none());
            let has_grown = received > 0 || done.as_ref().is_ok_and(|done| done.built().is_some());
            let was_full = worker.needs_space();
            if !has_stored || has_grown {
                worker.needs_space.store(!has_stored, Ordering::Relaxed);
            }
            if resumptions.should_log(bytes, if has_stored { received } else { 0 }) {
                tracing::info!(bytes, "resuming snapshot transfer");
            }

            match done {
                Ok(done) if done.needs_backoff() => {
                    // Back off before reporting the failure, because the peer retries immediately.
                    jobs.pause(FAILURE_BACKOFF);
                    if !was_full && let Some(error) = done.full() {
                        tracing::warn!(%error, "the disk is full: could not store a snapshot");
                    }
                    drop(completions.blocking_send(Completion::Snapshot(Box::new(done))));
                }
                // An error is ignored: the event loop no longer receives completions when the
                // process is about to exit.
                Ok(done) => drop(completions.blocking_send(Completion::Snapshot(Box::new(done)))),
                // The node has stopped, and an embedding application may have removed the
                // directory.
                Err(_) if jobs.is_closed() => return,
                Err(error) => fatal::exit(&error, format_args!("snapshot I/O failed: {error}")),
            }
        }
    }
}

/// Loads a state after the event loop has released the memory of the old state. A short-lived
/// thread does the loading: as long as a thread exists, the allocator reuses its freed blocks only
/// for that thread.
fn load<S: StateMachine>(
    store: &mut SnapshotStore,
    job: SnapshotJob<S>,
    completions: &mpsc::Sender<Completion<S>>,
) -> Result<SnapshotDone<S>, StorageError> {
    let (freed, released) = oneshot::channel();
    drop(completions.blocking_send(Completion::Freed(freed)));
    let _dropped = released.blocking_recv();
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().name("loading".to_owned());
        match thread.spawn_scoped(scope, || store.run(job)) {
            Ok(thread) => thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
            Err(error) => fatal::exit(&error, format_args!("could not load a snapshot: {error}")),
        }
    })
}

/// Deduplicates log lines about resumed snapshot transfers. While the disk is full, the transfer
/// resumes with every chunk, without making progress.
#[derive(Debug, Default)]
struct Resumptions {
    /// Whether a resumption was logged since the last chunk was stored.
    logged: bool,
}

impl Resumptions {
    /// Whether to log a job that resumed a transfer after `resumed` bytes, and then stored `stored`
    /// bytes from the leader. The first number is 0 if the job resumed no transfer.
    fn should_log(&mut self, resumed: u64, stored: usize) -> bool {
        let should_log = resumed != 0 && !self.logged;
        if stored > 0 {
            self.logged = false;
        } else if should_log {
            self.logged = true;
        }
        should_log
    }
}

/// Returns a throttle that pauses after each step of a long job, unless a client or peer is
/// waiting, or the driver finds the job urgent.
fn throttle<S: StateMachine>(
    jobs: Arc<Queue<SnapshotJob<S>>>,
    backups: TaskTracker,
    worker: Arc<Worker>,
) -> impl FnMut() + Send + 'static {
    let mut since: Option<Instant> = None;
    move || {
        worker.end_step();
        let step_duration = since.map_or(Duration::ZERO, |since| since.elapsed());
        worker.written.fetch_add(STEP_BYTES, Ordering::Relaxed);
        if !worker.is_urgent.load(Ordering::Relaxed) && backups.is_empty() {
            let min = if worker.bytes_written().is_some() { Duration::ZERO } else { REMOVAL_PAUSE };
            let pause = step_duration.saturating_mul(PAUSE_FACTOR).clamp(min, PAUSE_MAX);
            jobs.pause_unless(pause, SnapshotJob::is_for_a_peer);
        }
        since = Some(Instant::now());
        worker.begin_step();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transfer_without_progress_is_logged_once() {
        let mut resumptions = Resumptions::default();
        assert!(!resumptions.should_log(0, 100), "the transfer starts");
        assert!(resumptions.should_log(100, 0), "the disk is full");
        assert!(!resumptions.should_log(100, 0));
        assert!(!resumptions.should_log(0, 0), "another job");
        assert!(!resumptions.should_log(100, 100), "the disk has space again");
        assert!(resumptions.should_log(200, 0));
    }
}
