//! Detects a disk that has stopped working.

use std::collections::VecDeque;
use std::time::Duration;

use raft_core::Instant;

/// Detects a disk that has stopped working. A slow disk only delays acknowledgements. But if one
/// job takes longer than [`STALL_MAX`], the disk is considered dead, and the process ends so that
/// the operator notices.
///
/// Time during which the process itself did not run does not count, because the disk of a process
/// that was suspended is healthy.
#[derive(Debug, Default)]
pub(super) struct Watchdog {
    /// The numbers of the jobs that the writer has not finished.
    unfinished: VecDeque<u64>,
    /// How long the writer has worked on the first of them.
    stalled: Duration,
    checked: Instant,
    /// Whether the writer waits for free space, which may take any time.
    paused: bool,
}

/// A working disk finishes each job in less than this time.
pub(super) const STALL_MAX: Duration = Duration::from_secs(5);

/// The interval between checks while the writer has jobs. If a check comes much later than that,
/// the process was suspended, and the additional time does not count.
const STEP: Duration = Duration::from_secs(1);

impl Watchdog {
    /// Registers a job that was passed to the writer.
    pub(super) fn started(&mut self, now: Instant, seq: u64) {
        if self.unfinished.is_empty() {
            self.stalled = Duration::ZERO;
            self.checked = now;
        }
        self.unfinished.push_back(seq);
    }

    /// Registers that the writer has finished all jobs up to `seq`.
    pub(super) fn finished(&mut self, now: Instant, seq: u64) {
        let before = self.unfinished.len();
        while self.unfinished.front().is_some_and(|&first| first <= seq) {
            self.unfinished.pop_front();
        }
        if self.unfinished.len() < before {
            self.stalled = Duration::ZERO;
            self.checked = now;
        }
    }

    /// Stops the count while the writer waits for free space and not for the disk.
    pub(super) fn pause(&mut self, now: Instant, paused: bool) {
        self.paused = paused;
        self.stalled = Duration::ZERO;
        self.checked = now;
    }

    /// Whether the disk has stopped working.
    pub(super) fn is_stalled(&mut self, now: Instant) -> bool {
        if self.paused {
            return false;
        }
        self.stalled += now.since(self.checked).min(STEP + STEP / 2);
        self.checked = now;
        !self.unfinished.is_empty() && self.stalled >= STALL_MAX
    }

    /// Number of jobs the writer has not finished.
    pub(super) fn backlog(&self) -> usize {
        self.unfinished.len()
    }

    /// When the driver must check again.
    pub(super) fn next_deadline(&self) -> Option<Instant> {
        (!self.unfinished.is_empty() && !self.paused).then(|| self.checked.after(STEP))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Instant {
        Instant::default().after(Duration::from_secs(seconds))
    }

    /// The watchdog detects a job that takes too long. Each finished job restarts the count.
    #[test]
    fn watchdog_notices_a_stall() {
        let mut watchdog = Watchdog::default();
        watchdog.started(at(10), 1);
        watchdog.started(at(10), 2);
        assert!((11..15).all(|second| !watchdog.is_stalled(at(second))));
        watchdog.finished(at(14), 1);
        assert!((15..19).all(|second| !watchdog.is_stalled(at(second))));
        assert!(watchdog.is_stalled(at(19)));
        watchdog.finished(at(19), 2);
        assert!(!watchdog.is_stalled(at(100)));
        assert_eq!(watchdog.next_deadline(), None);
    }

    /// A full disk is not a dead disk, regardless of how long it is full.
    #[test]
    fn watchdog_ignores_a_pause() {
        let mut watchdog = Watchdog::default();
        watchdog.started(at(10), 1);
        watchdog.pause(at(11), true);
        assert!((11..100).all(|second| !watchdog.is_stalled(at(second))));
        assert_eq!(watchdog.next_deadline(), None);
        watchdog.pause(at(100), false);
        assert!((101..105).all(|second| !watchdog.is_stalled(at(second))));
        assert!(watchdog.is_stalled(at(105)));
    }

    /// The watchdog does not count the time during which the process was suspended.
    #[test]
    fn watchdog_ignores_a_suspension() {
        let mut watchdog = Watchdog::default();
        watchdog.started(at(10), 1);
        assert!(!watchdog.is_stalled(at(3600)));
        assert!(!watchdog.is_stalled(at(3601)));
    }
}
