//! A background scavenger, which returns freed memory to the system after a peak.
//!
//! The allocators do not report how much freed memory is resident. Nor do the replica's estimates
//! reveal it, because they count a shared value several times. The scavenger therefore reacts to
//! changes: it runs a *pass* after the process has grown or the estimates have shrunk.

use std::time::Duration;

use tokio::sync::{Notify, broadcast, watch};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::TaskTracker;
use tokio_util::task::task_tracker::TaskTrackerToken;

use super::purge;
use super::usage::allocated;

const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// A change triggers a pass if it exceeds both 1/8 of the process and `CHANGE_BYTES_MIN`.
const CHANGE_DIVISOR: u64 = 8;
const CHANGE_BYTES_MIN: u64 = 4 << 20;

/// The delay from a change to its pass, in which a short peak can end.
const DELAY: Duration = Duration::from_secs(3);

/// A steady load needs the returned memory again. Passes are spaced out so that they cause page
/// faults at no more than this average rate.
const REFAULT_BYTES_PER_SECOND: u64 = 4 << 20;

/// The longest time between passes. Freeing a client's buffers, for example, changes no sample.
const PASS_INTERVAL_MAX: Duration = Duration::from_mins(2);

/// How often and how many times a requested pass checks whether the replica is still freeing data.
const SETTLE_INTERVAL: Duration = Duration::from_millis(150);
const SETTLE_CHECKS_MAX: usize = 50;

/// Runs one pass at a time. Each thread that allocates for requests must run
/// [`Scavenger::assist`].
#[derive(Debug)]
pub(crate) struct Scavenger {
    requested: Notify,
    /// When the last completed pass started.
    completed: watch::Sender<Option<Instant>>,
    /// Each assisting thread drops its token once it has purged its segments.
    threads: broadcast::Sender<TaskTrackerToken>,
}

impl Default for Scavenger {
    fn default() -> Self {
        Self {
            requested: Notify::new(),
            completed: watch::Sender::default(),
            threads: broadcast::Sender::new(1),
        }
    }
}

impl Scavenger {
    /// Runs passes forever, if the allocators retain memory. `estimate` returns the replica's
    /// usage.
    pub(super) async fn run(&self, estimate: impl Fn() -> u64) {
        if !purge::is_needed() {
            return;
        }
        let sample = || Sample { at: Instant::now(), used: allocated(), estimate: estimate() };
        // Recovery counts as growth.
        let mut schedule = Schedule::after_pass(0, Sample { used: 0, ..sample() });
        loop {
            if timeout(SAMPLE_INTERVAL, self.requested.notified()).await.is_ok() {
                settle(&estimate).await;
            } else if !schedule.advance(sample()) {
                continue;
            }

            let before = sample();
            self.pass().await;
            // The pass may have missed data that was freed while it ran.
            let after = Sample { estimate: before.estimate, ..sample() };
            schedule = Schedule::after_pass(before.used, after);
            self.completed.send_replace(Some(before.at));
            tracing::debug!(before = before.used, after = after.used, "returned freed memory");
        }
    }

    /// Requests a pass, and waits for it. The pass completes even if the caller is cancelled.
    pub(crate) async fn scavenge(&self) {
        if purge::is_needed() {
            let requested_at = Some(Instant::now());
            self.requested.notify_one();
            let mut completed = self.completed.subscribe();
            drop(completed.wait_for(|&started_at| requested_at <= started_at).await);
        }
    }

    /// Purges the calling thread's memory in each pass. Never returns.
    pub(super) async fn assist(&self) {
        let mut passes = self.threads.subscribe();
        while let Ok(_token) = passes.recv().await {
            purge::own_segments().await;
        }
    }

    async fn pass(&self) {
        // Otherwise, an assisting thread would traverse the free lists of exited threads.
        drop(spawn_blocking(purge::unowned_segments).await);

        let threads = TaskTracker::new();
        drop(self.threads.send(threads.token()));
        threads.close();
        threads.wait().await;

        drop(spawn_blocking(purge::unowned_segments).await);
        drop(spawn_blocking(purge::large_blocks).await);
    }
}

/// Waits while the estimate shrinks, because the replica frees compacted history incrementally.
async fn settle(estimate: &impl Fn() -> u64) {
    for _ in 0..SETTLE_CHECKS_MAX {
        let before = estimate();
        sleep(SETTLE_INTERVAL).await;
        if before <= estimate() {
            return;
        }
    }
}

/// The process's measured usage and the replica's estimated usage, in bytes.
#[derive(Clone, Copy, Debug)]
struct Sample {
    at: Instant,
    used: u64,
    estimate: u64,
}

/// Decides when the next pass is due.
#[derive(Debug)]
struct Schedule {
    last_pass: Sample,
    returned_bytes: u64,
    estimate_max: u64,
    changed_at: Option<Instant>,
}

impl Schedule {
    fn after_pass(used_before: u64, sample: Sample) -> Self {
        Self {
            last_pass: sample,
            returned_bytes: used_before.saturating_sub(sample.used),
            estimate_max: sample.estimate,
            changed_at: None,
        }
    }

    /// Records a sample. Returns whether a pass is due.
    fn advance(&mut self, sample: Sample) -> bool {
        self.estimate_max = self.estimate_max.max(sample.estimate);
        let grown = sample.used.saturating_sub(self.last_pass.used);
        let shrunk = self.estimate_max - sample.estimate;
        if CHANGE_BYTES_MIN.max(sample.used / CHANGE_DIVISOR) < grown.max(shrunk) {
            self.changed_at.get_or_insert(sample.at);
        }

        let refaulted = grown.min(self.returned_bytes);
        let cooldown = Duration::from_secs(refaulted / REFAULT_BYTES_PER_SECOND);
        let elapsed = sample.at - self.last_pass.at;
        let has_changed = self.changed_at.is_some_and(|at| at + DELAY <= sample.at);
        (has_changed && cooldown <= elapsed) || PASS_INTERVAL_MAX <= elapsed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds until the next pass, after one that left 100 MiB with an estimate of 300 MiB.
    fn next_pass(returned_mib: u64, used_mib: u64, estimate_mib: u64) -> Option<u64> {
        let last = Sample { at: Instant::now(), used: 100 << 20, estimate: 300 << 20 };
        let mut schedule = Schedule::after_pass(last.used + (returned_mib << 20), last);
        (0..1000).find(|&seconds| {
            let at = last.at + Duration::from_secs(seconds);
            schedule.advance(Sample { at, used: used_mib << 20, estimate: estimate_mib << 20 })
        })
    }

    #[test]
    fn peak_or_deletion_triggers_a_pass_even_if_the_estimate_exceeds_the_usage() {
        assert_eq!(next_pass(0, 150, 300), Some(3));
        assert_eq!(next_pass(1000, 100, 200), Some(3));
    }

    #[test]
    fn small_changes_wait_for_the_periodic_pass() {
        assert_eq!(next_pass(0, 110, 290), Some(120));
    }

    #[test]
    fn load_that_needs_the_memory_again_delays_the_next_pass() {
        assert_eq!(next_pass(200, 300, 300), Some(50));
        assert_eq!(next_pass(2000, 2100, 300), Some(120));
    }
}
