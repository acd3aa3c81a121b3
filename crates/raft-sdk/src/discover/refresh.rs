//! Schedules membership refreshes.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::time::Instant;

/// A sentinel for `refreshed_at_ms` that forces an immediate refresh. Never a valid timestamp.
const DUE: u64 = 0;

/// The time of the last membership refresh. Lock-free, because every request reads it.
///
/// Invariant: only one caller claims a refresh that is due. The next refresh is due after an
/// interval, or as soon as the members may have changed.
#[derive(Debug)]
pub(super) struct RefreshSchedule {
    epoch: Instant,
    /// The timestamp of the last claim, or [`DUE`].
    refreshed_at_ms: AtomicU64,
    /// The index of the current configuration entry, according to the last response.
    members_as_of: AtomicU64,
}

impl RefreshSchedule {
    pub(super) fn new(epoch: Instant) -> Self {
        Self { epoch, refreshed_at_ms: AtomicU64::new(DUE), members_as_of: AtomicU64::new(0) }
    }

    pub(super) fn is_due(&self, interval: Duration, now: Instant) -> bool {
        self.is_stale(self.refreshed_at_ms.load(Ordering::Relaxed), interval, now)
    }

    /// Returns whether the caller should refresh the members, and if so starts the next interval.
    pub(super) fn try_claim(&self, interval: Duration, now: Instant) -> bool {
        let last = self.refreshed_at_ms.load(Ordering::Relaxed);
        if !self.is_stale(last, interval, now) {
            return false;
        }
        self.refreshed_at_ms
            .compare_exchange(last, self.stamp(now), Ordering::Relaxed, Ordering::Relaxed)
            .is_ok()
    }

    pub(super) fn make_due(&self) {
        self.refreshed_at_ms.store(DUE, Ordering::Relaxed);
    }

    /// Forces a refresh if the configuration index differs from the previous response's.
    pub(super) fn record_config_index(&self, index: u64) {
        if self.members_as_of.swap(index, Ordering::Relaxed) != index {
            self.make_due();
        }
    }

    fn is_stale(&self, stamp: u64, interval: Duration, now: Instant) -> bool {
        stamp == DUE || stamp + millis(interval) <= self.stamp(now)
    }

    /// The milliseconds since the epoch, plus 1 to differ from [`DUE`].
    fn stamp(&self, time: Instant) -> u64 {
        millis(time - self.epoch) + 1
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTERVAL: Duration = Duration::from_secs(1);

    #[test]
    fn refresh_is_claimed_once_in_each_interval() {
        let start = Instant::now();
        let schedule = RefreshSchedule::new(start);
        assert!(schedule.try_claim(INTERVAL, start));
        assert!(!schedule.try_claim(INTERVAL, start));
        assert!(!schedule.is_due(INTERVAL, start + INTERVAL / 2));
        assert!(schedule.try_claim(INTERVAL, start + INTERVAL));
    }

    #[test]
    fn refresh_is_due_after_a_new_configuration() {
        let start = Instant::now();
        let schedule = RefreshSchedule::new(start);
        schedule.record_config_index(7);
        assert!(schedule.try_claim(INTERVAL, start));
        schedule.record_config_index(7);
        assert!(!schedule.is_due(INTERVAL, start));
        schedule.record_config_index(8);
        assert!(schedule.is_due(INTERVAL, start));
    }
}
