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

use super::{Driver, Limits};
use crate::StateMachine;

/// The capacity that the WAL writer's queue needs. The driver stops accepting requests and messages
/// long before this limit.
pub const WAL_JOBS_MAX: usize = 1 << 16;

/// How much disk space the WAL has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Space {
    /// Enough, as far as the writer knows.
    #[default]
    Enough,
    /// Only enough for small records, such as votes.
    Short,
    /// None. The writer is waiting for space.
    Out,
}

/// The disks of a node, which may be the same device.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskKind {
    Wal,
    Snapshot,
}

/// A change in a disk's health.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskEvent {
    /// A write has been pending for [`STALL_THRESHOLD`].
    Stalled(DiskKind),
    /// The write has finished after this long.
    Recovered(DiskKind, Duration),
}

/// Measures how long the WAL writer or the snapshot thread has been working on its oldest job.
///
/// It uses the replica's clock, so time spent suspended does not count.
#[derive(Debug, Default)]
pub(super) struct Watchdog {
    /// The sequence numbers of the pending jobs.
    pending_jobs: VecDeque<u64>,
    /// How long the oldest of them has been running.
    waited: Duration,
    checked_at: Instant,
    /// How long the last finished job took.
    latency: Duration,
    /// Whether the writer is waiting for free space, which is reported separately.
    paused: bool,
}

/// A disk is considered stalled once a job has taken this long. This does not fail any request.
pub const STALL_THRESHOLD: Duration = Duration::from_secs(5);

/// The interval between checks while the writer has jobs.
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
    fn record_finished(&mut self, now: Instant, seq: u64) -> Option<Duration> {
        let before = self.pending_jobs.len();
        while self.pending_jobs.front().is_some_and(|&first| first <= seq) {
            self.pending_jobs.pop_front();
        }
        if self.pending_jobs.len() == before {
            return None;
        }
        let stall = (STALL_THRESHOLD <= self.waited).then_some(self.waited);
        self.latency = self.waited + now.since(self.checked_at);
        self.restart(now);
        stall
    }

    /// Pauses the timer while the writer is waiting for free space rather than for the disk.
    fn pause(&mut self, now: Instant, paused: bool) {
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
        self.waited += now.since(self.checked_at);
        self.checked_at = now;
        !was_stalled && STALL_THRESHOLD <= self.waited
    }

    /// Number of jobs the writer has not finished.
    pub(super) fn backlog(&self) -> usize {
        self.pending_jobs.len()
    }

    /// Whether the writer's queue has capacity for the job that a peer message may cause. Peers
    /// retransmit dropped messages.
    pub(super) fn admits(&self, message: &Body, limits: Limits) -> bool {
        let backlog_max = match message {
            // Responses to these messages wait for the disk.
            Body::Append(_) | Body::PreVote(_) | Body::Vote(_) => {
                limits.wal_backlog.saturating_mul(4)
            }
            // Heartbeats must continue, and they rarely cause a job.
            _ => WAL_JOBS_MAX / 2,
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
    /// Reports that the WAL writer has finished all jobs up to `seq`.
    pub fn persisted(&mut self, now: Instant, seq: u64) {
        let now = self.advance_clock(now);
        if let Some(stall) = self.wal_watchdog.record_finished(now, seq) {
            self.disk_events.push(DiskEvent::Recovered(DiskKind::Wal, stall));
        }
        self.replica.persisted(now, seq);
    }

    /// Reports a change in free WAL space. A leader that is low on space transfers leadership.
    /// Followers continue until the disk is full, and do not acknowledge entries that they cannot
    /// store.
    pub fn set_space(&mut self, now: Instant, space: Space) {
        let now = self.advance_clock(now);
        self.wal_watchdog.pause(now, space == Space::Out);
        self.health.space = space;
        self.replica.set_short_of_space(space != Space::Enough);
    }

    /// How long the oldest job of the WAL writer or the snapshot worker has been running.
    pub fn disk_wait(&self) -> Duration {
        self.wal_watchdog.waited.max(self.snapshot_watchdog.waited)
    }

    /// Reports stalls. Without snapshots the log fills memory, so a leader whose snapshot disk has
    /// stalled must transfer leadership.
    pub(super) fn watch_disks(&mut self, now: Instant, snapshot_progress: (u64, Option<u64>)) {
        if self.wal_watchdog.check(now) {
            self.disk_events.push(DiskEvent::Stalled(DiskKind::Wal));
        }
        let (finished, in_flight) = snapshot_progress;
        if let Some(stall) = self.snapshot_watchdog.record_finished(now, finished) {
            self.disk_events.push(DiskEvent::Recovered(DiskKind::Snapshot, stall));
        }
        if let Some(step) = in_flight
            && self.snapshot_watchdog.backlog() == 0
        {
            self.snapshot_watchdog.record_started(now, step);
        }
        if self.snapshot_watchdog.check(now) {
            self.disk_events.push(DiskEvent::Stalled(DiskKind::Snapshot));
        }
        // If the WAL is just as slow, all nodes may have such disks. The core then decides, because
        // commits show whether the other disks are faster.
        let threshold = STALL_THRESHOLD.max(2 * self.wal_watchdog.latency);
        self.replica.set_snapshots_stalled(threshold <= self.snapshot_watchdog.waited);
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
        assert_eq!((watchdog.waited, watchdog.next_deadline()), (Duration::ZERO, None));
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
        let mut seqs = 1..=WAL_JOBS_MAX as u64;
        for message in [&pre_vote, &Body::TimeoutNow] {
            assert!(watchdog.admits(message, Limits::default()));
            while watchdog.admits(message, Limits::default()) {
                watchdog.record_started(at(10), seqs.next().expect("the queue is not full"));
            }
        }
        watchdog.record_finished(at(20), u64::MAX);
        assert!(watchdog.admits(&pre_vote, Limits::default()));
    }
}
