//! Detects stalls of this process: it was stopped by a signal, starved of CPU, or its machine was
//! suspended.
//!
//! A stalled process cannot observe the cluster, so a stall must not count as an outage.
//!
//! A timer reads the clock periodically. If a reading is far too late, the process did not run in
//! between.

use std::time::Duration;

use chaos_files::load_report::Stall;
use nix::time::{ClockId, clock_gettime};
use tokio::time::Instant;

/// Interval between clock readings.
pub(crate) const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// Minimum length of a stall. A running process is never this late.
const STALL_MIN: Duration = Duration::from_millis(250);

/// Maximum number of recorded stalls.
const STALLS_MAX: usize = 1000;

/// Detects stalls of this process.
#[derive(Debug)]
pub struct StallDetector {
    started: Instant,
    /// When the process was last seen running.
    last: Instant,
    /// The machine's total suspend time since boot, as of then.
    suspend_time: Duration,
    pub stalls: Vec<Stall>,
    /// Total length of the stalls visible to the monotonic clock.
    pub(crate) total: Duration,
}

impl StallDetector {
    pub(crate) fn new(started: Instant, suspend_time: Duration) -> Self {
        Self { started, last: started, suspend_time, stalls: Vec::new(), total: Duration::ZERO }
    }

    /// Records that the process is running. Returns the length of the preceding stall, if any.
    pub(crate) fn tick(&mut self, now: Instant) -> Option<Duration> {
        let delay = now.saturating_duration_since(self.last);
        let started_at = self.last;
        self.last = self.last.max(now);
        if delay < STALL_MIN {
            return None;
        }
        self.total += delay;
        self.record_stall(started_at, delay, false);
        Some(delay)
    }

    /// Records the machine's total suspend time since boot.
    pub(crate) fn record_suspend_time(&mut self, now: Instant, suspend_time: Duration) {
        let delta = suspend_time.saturating_sub(self.suspend_time);
        self.suspend_time = suspend_time;
        if delta >= STALL_MIN {
            self.record_stall(now, delta, true);
        }
    }

    fn record_stall(&mut self, started_at: Instant, length: Duration, asleep: bool) {
        if self.stalls.len() < STALLS_MAX {
            let at = started_at.saturating_duration_since(self.started);
            self.stalls.push(Stall { at, length, asleep });
        }
    }

    /// The time between two instants, excluding stalls.
    pub(crate) fn active_time(&self, from: Instant, to: Instant) -> Duration {
        let span = to.saturating_duration_since(from);
        if self.stalls.is_empty() {
            return span;
        }
        let from = from.saturating_duration_since(self.started);
        let to = to - self.started;
        let mut paused_time = Duration::ZERO;
        for Stall { at, length, .. } in self.stalls.iter().rev().filter(|stall| !stall.asleep) {
            let end = *at + *length;
            if end <= from {
                break;
            }
            paused_time += end.min(to).saturating_sub((*at).max(from));
        }
        span.saturating_sub(paused_time)
    }
}

/// The machine's total suspend time since boot.
pub(crate) fn total_suspend_time() -> Duration {
    let read = |clock| clock_gettime(clock).map_or_default(Duration::from);
    // The clocks are read in this order so that a pause between the two readings does not count as
    // suspension.
    let boot = read(ClockId::CLOCK_BOOTTIME);
    boot.saturating_sub(read(ClockId::CLOCK_MONOTONIC))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    #[test]
    fn stall_is_detected_and_subtracted() {
        let start = Instant::now();
        let at = |millis| start + ms(millis);
        let mut stall_detector = StallDetector::new(start, ms(7));
        assert_eq!([50, 100, 340].map(|now| stall_detector.tick(at(now))), [None; 3]);
        assert_eq!(stall_detector.tick(at(3340)), Some(ms(3000)));
        stall_detector.record_suspend_time(at(3350), ms(7));
        assert_eq!(stall_detector.tick(at(3390)), None);
        stall_detector.record_suspend_time(at(3400), ms(9007));
        let stalls =
            stall_detector.stalls.iter().map(|stall| (stall.at, stall.length, stall.asleep));
        let expected = [(ms(340), ms(3000), false), (ms(3400), ms(9000), true)];
        assert_eq!(stalls.collect::<Vec<_>>(), expected);
        assert_eq!(stall_detector.total, ms(3000), "the monotonic clock excludes suspend time");
        assert_eq!(stall_detector.active_time(at(300), at(3345)), ms(45));
        assert_eq!(stall_detector.active_time(at(1000), at(2000)), ms(0));
        assert_eq!(stall_detector.active_time(at(3340), at(3345)), ms(5));
        assert_eq!(stall_detector.active_time(at(10), at(340)), ms(330));
    }
}
