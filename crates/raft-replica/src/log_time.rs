//! Log time: the replicated clock that drives session expiry.
//!
//! The leader timestamps its entries, and each replica uses the latest timestamp that it has
//! applied. Log time starts from the first leader's wall clock, and then advances with each
//! leader's monotonic clock. A wrong or jumping wall clock therefore cannot expire a session. Log
//! time also keeps advancing after a leader that ran an older version with its wall clock ahead.
//!
//! Log time stops while no replica is running, so sessions survive a full cluster restart.

use std::time::Duration;

use raft_core::Instant;

/// A replica's view of log time.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LogTime {
    /// The latest time in milliseconds. 0 until an entry has carried a timestamp.
    ms: u64,
    /// The local time at which `ms` was observed.
    at: Instant,
}

impl LogTime {
    /// The current log time. `None` until an entry has carried a timestamp.
    pub(crate) fn now(&self, now: Instant) -> Option<u64> {
        let elapsed = u64::try_from(now.since(self.at).as_millis()).unwrap_or(u64::MAX);
        (self.ms != 0).then(|| self.ms.saturating_add(elapsed))
    }

    /// Adds time that the replica's clock has not counted.
    pub(crate) fn add(&mut self, time: Duration) {
        if self.ms != 0 {
            self.ms = self.ms.saturating_add(u64::try_from(time.as_millis()).unwrap_or(u64::MAX));
        }
    }

    /// Sets the time after a follower has applied an entry. The leader's clock is authoritative:
    /// the local clock only measures the time since this entry.
    pub(crate) fn follow(&mut self, now: Instant, ms: u64) {
        *self = Self { ms, at: now };
    }

    /// Advances the time after a leader has applied an entry. The entry may have been written a
    /// while ago, so an earlier timestamp is ignored.
    pub(crate) fn advance_to(&mut self, now: Instant, ms: u64) {
        if self.now(now).is_none_or(|own| own < ms) {
            self.follow(now, ms);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leader_continues_from_the_logged_time() {
        let seconds = |count| Instant::default().after(Duration::from_secs(count));
        let mut time = LogTime::default();
        assert_eq!(time.now(seconds(5)), None);
        time.follow(seconds(5), 70_000);
        assert_eq!(time.now(seconds(8)), Some(73_000));
        time.follow(seconds(8), 72_000);
        assert_eq!(time.now(seconds(8)), Some(72_000), "the leader's clock is authoritative");
        time.advance_to(seconds(10), 73_000);
        assert_eq!(time.now(seconds(10)), Some(74_000), "an entry arrives late");
        time.advance_to(seconds(10), 80_000);
        assert_eq!(time.now(seconds(11)), Some(81_000));
    }
}
