//! The thread that reads and writes snapshot files.
//!
//! Writes, backups and peers can wait for its jobs. So the thread keeps the normal priority: it
//! could not raise a lowered priority again. While nobody waits, the thread pauses between its
//! steps, which leaves the processor and the disk to other threads.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use raft_replica::{SnapshotDone, SnapshotJob, SnapshotStore, StateMachine, StorageError};
use tokio::sync::{mpsc, oneshot};
use tokio_util::task::TaskTracker;

use super::queue::Queue;
use crate::memory::budget::MemoryBudget;
use crate::process::fatal;
use crate::storage::Completion;

/// The maximum number of queued snapshot jobs: one snapshot that is built, and one chunk per peer.
pub(crate) const JOBS_MAX: usize = 1024;

/// How long the thread waits after a job that found no free space.
const FULL_PAUSE: Duration = Duration::from_millis(250);

/// After each step of a long job, the thread pauses for this multiple of the step's duration, so
/// that other threads can use the disk and the processor. If other threads are busy, the steps take
/// longer, and so do the pauses.
const PAUSE_FACTOR: u32 = 3;

/// The longest pause. Without this limit, a disk that hangs for a moment would delay a snapshot by
/// minutes.
const PAUSE_MAX: Duration = Duration::from_millis(100);

/// The shortest pause while an old snapshot is removed. A step takes no time, but some disks erase
/// the freed space at once, and other accesses wait meanwhile.
const REMOVAL_PAUSE: Duration = Duration::from_millis(20);

/// Counts the beginnings and the ends of the thread's steps, so that the driver can notice a stalled disk. A step is a
/// short job, or a short part of a long job.
#[derive(Debug, Default)]
pub(crate) struct Steps(AtomicU64);

impl Steps {
    /// The number of the last finished step, and that of the step under way.
    pub(crate) fn now(&self) -> (u64, Option<u64>) {
        let count = self.0.load(Ordering::Relaxed);
        let finished = count / 2;
        let is_in_step = count % 2 == 1;
        (finished, is_in_step.then_some(finished + 1))
    }

    fn begin(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    fn end(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

/// Runs the jobs in their order, until the queue is closed. `backups` counts the backups that wait for a snapshot.
pub(crate) fn run<S: StateMachine>(
    mut store: SnapshotStore,
    jobs: &Arc<Queue<SnapshotJob<S>>>,
    completions: &mpsc::Sender<Completion<S>>,
    budget: &Arc<MemoryBudget>,
    backups: TaskTracker,
    steps: &Arc<Steps>,
) {
    store.set_pace(pace(Arc::clone(jobs), Arc::clone(budget), backups, Arc::clone(steps)));
    let mut resumptions = Resumptions::default();
    while let Some(batch) = jobs.take_all() {
        for job in batch {
            budget.begin_job(job.is_build());
            let resumed_before = store.resumed_bytes();
            let received = job.received_bytes();
            let began = Instant::now();
            // The thread frees the image after it has sent the result.
            let mut image = None;
            let done = if job.is_load() {
                load(&mut store, job, completions)
            } else {
                steps.begin();
                let done = store.run_and_keep(job, &mut image);
                steps.end();
                done
            };
            budget.begin_job(false);

            if let Some(meta) = done.as_ref().ok().and_then(SnapshotDone::built) {
                let last = meta.last;
                let ms = began.elapsed().as_millis();
                tracing::info!(%last, bytes = meta.size, ms, "took a snapshot");
            }
            let bytes = store.resumed_bytes() - resumed_before;
            let has_stored = done.as_ref().is_ok_and(|done| done.full().is_none());
            let has_grown = received > 0 || done.as_ref().is_ok_and(|done| done.built().is_some());
            let was_full = budget.snapshot_needs_space();
            if !has_stored || has_grown {
                budget.note_space(!has_stored);
            }
            if resumptions.is_notable(bytes, if has_stored { received } else { 0 }) {
                tracing::info!(bytes, "resuming snapshot transfer");
            }

            match done {
                Ok(done) if done.full().is_some() => {
                    // The pause comes before the completion, because a peer repeats its request at
                    // once when it learns of the failure.
                    jobs.pause(FULL_PAUSE);
                    if !was_full && let Some(error) = done.full() {
                        tracing::warn!(%error, "the disk is full: could not store a snapshot");
                    }
                    drop(completions.blocking_send(Completion::Snapshot(Box::new(done))));
                }
                // An error is ignored: the driver no longer receives completions when the process
                // is about to exit.
                Ok(done) => drop(completions.blocking_send(Completion::Snapshot(Box::new(done)))),
                // The node has stopped, and a program that embeds it may have removed the directory.
                Err(_) if jobs.is_closed() => return,
                Err(error) => {
                    fatal::end(&error, format_args!("could not work on a snapshot: {error}"))
                }
            }
        }
    }
}

/// Loads a state after the driver has released the memory of the old state. A short-lived thread
/// does the loading: as long as a thread exists, the allocator reuses its freed blocks only for
/// that thread.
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
            Err(error) => fatal::end(&error, format_args!("could not load a snapshot: {error}")),
        }
    })
}

/// Selects the resumed snapshot transfers that are logged. While the disk is full, the transfer
/// resumes with each chunk that the leader sends, and makes no progress.
#[derive(Debug, Default)]
struct Resumptions {
    /// Whether a resumption was logged since the last chunk was stored.
    logged: bool,
}

impl Resumptions {
    /// Whether to log a job that resumed a transfer after `resumed` bytes, and then stored `stored`
    /// bytes from the leader. The first number is 0 if the job resumed no transfer.
    fn is_notable(&mut self, resumed: u64, stored: usize) -> bool {
        let is_notable = resumed != 0 && !self.logged;
        if stored > 0 {
            self.logged = false;
        } else if is_notable {
            self.logged = true;
        }
        is_notable
    }
}

/// Returns a function that pauses after each step of a long job, unless a client or a peer waits, or
/// the log grows too fast.
fn pace<S: StateMachine>(
    jobs: Arc<Queue<SnapshotJob<S>>>,
    budget: Arc<MemoryBudget>,
    backups: TaskTracker,
    steps: Arc<Steps>,
) -> impl FnMut() + Send + 'static {
    let mut since: Option<Instant> = None;
    move || {
        steps.end();
        let worked = since.map_or(Duration::ZERO, |since| since.elapsed());
        // Writes without room wait for the next snapshot, which begins only after this job.
        let delays_writes = !budget.is_building() && budget.room_for_large() == 0;
        if !budget.must_hurry_after_step() && !delays_writes && backups.is_empty() {
            let min = if budget.is_building() { Duration::ZERO } else { REMOVAL_PAUSE };
            let pause = worked.saturating_mul(PAUSE_FACTOR).clamp(min, PAUSE_MAX);
            jobs.pause_unless(pause, SnapshotJob::is_for_a_peer);
        }
        since = Some(Instant::now());
        steps.begin();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transfer_without_progress_is_logged_once() {
        let mut resumptions = Resumptions::default();
        assert!(!resumptions.is_notable(0, 100), "the transfer begins");
        assert!(resumptions.is_notable(100, 0), "the disk is full");
        assert!(!resumptions.is_notable(100, 0));
        assert!(!resumptions.is_notable(0, 0), "another job");
        assert!(!resumptions.is_notable(100, 100), "the disk has space again");
        assert!(resumptions.is_notable(200, 0));
    }
}
