//! The snapshot I/O thread, with adaptive throttling.
//!
//! Writes, backups and peers may wait for its jobs, so it runs at normal priority: a lowered
//! priority could not be raised again. While clients are active, it pauses between steps to leave
//! CPU and disk to them.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use raft_core::LogId;
use raft_replica::{
    Clients, JobQueue, Preloader, SnapshotDone, SnapshotJob, SnapshotStore, StateMachine,
    StorageError,
};
use raft_rpc::Pace;
use tokio::sync::{mpsc, oneshot};

use super::queue::Queue;
use crate::process::fatal;
use crate::storage::Completion;

/// The maximum number of queued snapshot jobs: one build, and one chunk per peer.
pub(crate) const JOBS_MAX: usize = 1024;

/// The backoff after a job runs out of disk space, or a transfer fails.
const FAILURE_BACKOFF: Duration = Duration::from_millis(250);

/// The minimum duration that counts for a step that deletes part of a snapshot. It returns
/// instantly, but some disks discard the freed blocks immediately, which blocks other I/O.
const REMOVAL_STEP_MIN: Duration = Duration::from_millis(7);

/// The minimum number of bytes that a step adds to a snapshot.
const STEP_BYTES: u64 = 1 << 20;

/// The state that the snapshot thread shares with the event loop.
#[derive(Debug, Default)]
pub(crate) struct Worker {
    /// Other bulk work shares it.
    pub(crate) pace: Arc<Pace>,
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

/// The thread's channels from and to the event loop.
struct Channels<'a, S: StateMachine> {
    jobs: &'a Queue<SnapshotJob<S>>,
    completions: &'a mpsc::Sender<Completion<S>>,
}

impl<S: StateMachine> JobQueue<S> for Channels<'_, S> {
    fn report(&mut self, done: SnapshotDone<S>) {
        // The event loop no longer receives completions when the process is about to exit.
        drop(self.completions.blocking_send(Completion::Snapshot(Box::new(done))));
    }

    fn take(&mut self, matches: &dyn Fn(&SnapshotJob<S>) -> bool) -> Option<SnapshotJob<S>> {
        self.jobs.take_first(matches)
    }
}

/// Runs jobs in order until the queue is closed.
pub(crate) fn run<S: StateMachine>(
    mut store: SnapshotStore,
    jobs: &Arc<Queue<SnapshotJob<S>>>,
    completions: &mpsc::Sender<Completion<S>>,
    worker: &Arc<Worker>,
) {
    let mut resumptions = Resumptions::default();
    let mut channels = Channels { jobs, completions };
    let mut preloader = Preloader::default();
    while let Some(batch) = jobs.take_all() {
        for job in batch {
            worker.set_building(job.builds().is_some());
            let resumed_before = store.resumed_bytes();
            let received = job.received_bytes();
            let requested = job.requested_bytes();
            let started_at = Instant::now();
            store.set_pace(throttle(Arc::clone(jobs), Arc::clone(worker), job.builds()));
            // Keep the state image alive until the result is sent, so that freeing it does not
            // delay the result.
            let mut image = None;
            let done = if let Some(done) = preloader.intercept(&mut store, &job) {
                Ok(done)
            } else if job.is_load() {
                load(&mut store, job, completions)
            } else {
                worker.begin_step();
                let done = store.run_ahead_of(&mut channels, job, &mut image);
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
                    channels.report(done);
                }
                Ok(done) => channels.report(done),
                // The node has stopped, and an embedding application may have removed the
                // directory.
                Err(_) if jobs.is_closed() => return,
                Err(error) => fatal::exit(&error, format_args!("snapshot I/O failed: {error}")),
            }
            if let Some(bytes) = requested
                && !worker.is_urgent.load(Ordering::Relaxed)
            {
                worker.pace.end_step(started_at, bytes);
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

/// Returns a throttle for a job that starts now, and may be `building` a snapshot. It keeps the
/// pace, unless a peer is waiting behind the job, or the driver finds it urgent.
fn throttle<S: StateMachine>(
    jobs: Arc<Queue<SnapshotJob<S>>>,
    worker: Arc<Worker>,
    building: Option<LogId>,
) -> impl FnMut() -> Clients + Send + 'static {
    let mut step_started_at = Instant::now();
    move || {
        worker.end_step();
        worker.written.fetch_add(STEP_BYTES, Ordering::Relaxed);
        let now = Instant::now();
        if !worker.is_urgent.load(Ordering::Relaxed) {
            let min = if building.is_some() { Duration::ZERO } else { REMOVAL_STEP_MIN };
            let pause = worker.pace.pause_after((now - step_started_at).max(min), now);
            jobs.pause_unless(pause, |job| job.is_for_a_peer(building));
        }
        step_started_at = Instant::now();
        worker.begin_step();
        if worker.pace.has_clients(now) { Clients::Active } else { Clients::Idle }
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
