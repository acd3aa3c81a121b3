//! A watchdog that detects disk stalls.
//!
//! A stalled disk often recovers, for example after a storage snapshot or failover, so the node
//! waits indefinitely. Meanwhile it reports the stall, and the core cedes leadership to a node with
//! a working disk.
//!
//! Memory stays bounded. The log is not compacted until its entries are on disk, so the log budget
//! also covers unwritten entries. [`Watchdog::admits`] limits the number of jobs.

use std::collections::VecDeque;
use std::time::Duration;

use raft_core::{Body, Instant};
use raft_replica::StateMachine;

use super::{BACKLOG_MAX, Driver};
use crate::storage::writer;

/// Measures how long the WAL writer or the snapshot thread has been working on its oldest job.
///
/// Time spent suspended does not count, because it does not indicate a disk problem.
#[derive(Debug, Default)]
pub(super) struct Watchdog {
    /// The sequence numbers of the pending jobs.
    pending_jobs: VecDeque<u64>,
    /// How long the oldest of them has been running.
    waited: Duration,
    checked_at: Instant,
    /// Whether the writer is waiting for free space, which is reported separately.
    paused: bool,
}

/// A disk is considered stalled once a job has taken this long. This does not fail any request.
pub(crate) const STALL_THRESHOLD: Duration = Duration::from_secs(5);

/// The interval between checks while the writer has jobs. If a check comes much later than that,
/// the process was suspended, and the additional time does not count.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

impl Watchdog {
    /// Registers a job that was passed to the writer.
    pub(super) fn record_started(&mut self, now: Instant, seq: u64) {
        if self.pending_jobs.is_empty() {
            self.restart(now);
        }
        self.pending_jobs.push_back(seq);
    }

    /// Marks all jobs up to `seq` as finished. If this ends a stall, returns its duration.
    pub(super) fn record_finished(&mut self, now: Instant, seq: u64) -> Option<Duration> {
        let before = self.pending_jobs.len();
        while self.pending_jobs.front().is_some_and(|&first| first <= seq) {
            self.pending_jobs.pop_front();
        }
        if self.pending_jobs.len() == before {
            return None;
        }
        let stall = (STALL_THRESHOLD <= self.waited).then_some(self.waited);
        self.restart(now);
        stall
    }

    /// Pauses the timer while the writer is waiting for free space rather than for the disk.
    pub(super) fn pause(&mut self, now: Instant, paused: bool) {
        self.paused = paused;
        self.restart(now);
    }

    fn restart(&mut self, now: Instant) {
        self.waited = Duration::ZERO;
        self.checked_at = now;
    }

    /// Advances the timer. Returns true once for each job that takes [`STALL_THRESHOLD`].
    fn check(&mut self, now: Instant) -> bool {
        if self.paused || self.pending_jobs.is_empty() {
            return false;
        }
        let was_stalled = STALL_THRESHOLD <= self.waited;
        self.waited += now.since(self.checked_at).min(CHECK_INTERVAL + CHECK_INTERVAL / 2);
        self.checked_at = now;
        !was_stalled && STALL_THRESHOLD <= self.waited
    }

    /// How long the oldest job has been running.
    pub(super) fn waited(&self) -> Duration {
        self.waited
    }

    /// Number of jobs the writer has not finished.
    pub(super) fn backlog(&self) -> usize {
        self.pending_jobs.len()
    }

    /// Whether the writer's queue has capacity for the job that a peer message may cause. Peers
    /// retransmit dropped messages.
    pub(super) fn admits(&self, message: &Body) -> bool {
        let backlog_max = match message {
            // Responses to these messages wait for the disk.
            Body::Append(_) | Body::PreVote(_) | Body::Vote(_) => 4 * BACKLOG_MAX,
            // Heartbeats must continue, and they rarely cause a job.
            _ => writer::JOBS_MAX / 2,
        };
        self.backlog() < backlog_max
    }

    /// When the driver must check again.
    pub(super) fn next_deadline(&self) -> Option<Instant> {
        (!self.pending_jobs.is_empty() && !self.paused)
            .then(|| self.checked_at.after(CHECK_INTERVAL))
    }
}

impl<S: StateMachine> Driver<S> {
    /// Reports a stall.
    pub(super) fn watch_disk(&mut self, now: Instant) {
        if self.watchdog.check(now) {
            let seconds = STALL_THRESHOLD.as_secs();
            tracing::warn!(node = %self.me, "the disk has not finished a write in {seconds} s: the node is not ready until it \
                 does");
        }
        self.watch_snapshots(now);
    }

    /// Reports a stall of the snapshot disk, which may differ from the WAL disk. Without snapshots
    /// the log fills memory, so a leader must transfer leadership.
    fn watch_snapshots(&mut self, now: Instant) {
        let (finished, in_flight) = self.outputs.snapshot_steps.progress();
        if let Some(stall) = self.snapshot_watchdog.record_finished(now, finished) {
            tracing::info!(node = %self.me, seconds = stall.as_secs(), "the snapshot disk has recovered");
            self.replica.set_snapshots_stalled(false);
        }
        if let Some(step) = in_flight
            && self.snapshot_watchdog.backlog() == 0
        {
            self.snapshot_watchdog.record_started(now, step);
        }
        if self.snapshot_watchdog.check(now) {
            let seconds = STALL_THRESHOLD.as_secs();
            tracing::warn!(node = %self.me, "the snapshot disk has not finished a write in {seconds} s: the node is not ready \
                 until it does");
            self.replica.set_snapshots_stalled(true);
        }
    }

    /// Records that the writer has finished all jobs up to `seq`.
    pub(super) fn on_persisted(&mut self, now: Instant, seq: u64) {
        if let Some(stall) = self.watchdog.record_finished(now, seq) {
            tracing::info!(node = %self.me, seconds = stall.as_secs(), "the disk has recovered");
        }
        self.replica.persisted(now, seq);
    }
}

#[cfg(test)]
mod tests {
    use raft_core::{LogId, VoteRequest};

    use super::*;

    fn at(seconds: u64) -> Instant {
        Instant::default().after(Duration::from_secs(seconds))
    }

    /// Checks once a second, and returns the seconds with an alarm.
    fn alarms(watchdog: &mut Watchdog, seconds: std::ops::Range<u64>) -> Vec<u64> {
        seconds.filter(|&second| watchdog.check(at(second))).collect()
    }

    /// The watchdog detects a job that takes too long. Each finished job resets the timer.
    #[test]
    fn watchdog_notices_a_stall() {
        let mut watchdog = Watchdog::default();
        watchdog.record_started(at(10), 1);
        watchdog.record_started(at(10), 2);
        assert!(alarms(&mut watchdog, 11..15).is_empty());
        assert_eq!(watchdog.record_finished(at(14), 1), None);
        assert_eq!(alarms(&mut watchdog, 15..27), [19]);
        assert_eq!(watchdog.record_finished(at(26), 2), Some(Duration::from_secs(12)));
        assert!(alarms(&mut watchdog, 27..100).is_empty());
        assert_eq!((watchdog.waited(), watchdog.next_deadline()), (Duration::ZERO, None));
    }

    /// A full disk is not a stalled disk, regardless of how long it is full.
    #[test]
    fn watchdog_ignores_a_pause() {
        let mut watchdog = Watchdog::default();
        watchdog.record_started(at(10), 1);
        watchdog.pause(at(11), true);
        assert!(alarms(&mut watchdog, 11..100).is_empty());
        assert_eq!(watchdog.next_deadline(), None);
        watchdog.pause(at(100), false);
        assert_eq!(alarms(&mut watchdog, 101..106), [105]);
    }

    /// The watchdog does not count the time during which the process was suspended.
    #[test]
    fn watchdog_ignores_a_suspension() {
        let mut watchdog = Watchdog::default();
        watchdog.record_started(at(10), 1);
        assert!(alarms(&mut watchdog, 3600..3602).is_empty());
    }

    /// A leaderless node keeps receiving vote requests while its disk is stalled.
    #[test]
    fn peers_cannot_fill_the_writer_queue() {
        let pre_vote = Body::PreVote(VoteRequest {
            last: LogId::ZERO,
            since: LogId::ZERO,
            yours: LogId::ZERO,
            handed_over: false,
        });
        let mut watchdog = Watchdog::default();
        let mut seqs = 1..=writer::JOBS_MAX as u64;
        for message in [&pre_vote, &Body::TimeoutNow] {
            assert!(watchdog.admits(message));
            while watchdog.admits(message) {
                watchdog.record_started(at(10), seqs.next().expect("the queue is not full"));
            }
        }
        watchdog.record_finished(at(20), u64::MAX);
        assert!(watchdog.admits(&pre_vote));
    }
}
