//! The process clocks. The replica's time comes only from this module.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use nix::time::{ClockId, clock_gettime};
use raft_core::Instant;

/// A monotonic clock that counts from process startup.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock {
    start: tokio::time::Instant,
}

impl Clock {
    /// Starts the clock.
    pub(crate) fn start() -> Self {
        Self { start: tokio::time::Instant::now() }
    }

    /// Returns the current time.
    pub(crate) fn now(self) -> Instant {
        Instant::default().after(self.start.elapsed())
    }

    /// Converts a reading of the system's monotonic clock.
    pub(crate) fn at(self, instant: std::time::Instant) -> Instant {
        Instant::default().after(instant.saturating_duration_since(self.start.into_std()))
    }

    /// Converts an instant for use with tokio's timer.
    pub(crate) fn timer(self, at: Instant) -> tokio::time::Instant {
        /// Later deadlines are clamped to this limit, because the largest instants would overflow
        /// the timer.
        const DELAY_MAX: Duration = Duration::from_hours(365 * 24);
        self.start + at.since(Instant::default()).min(DELAY_MAX)
    }
}

/// Milliseconds since the Unix epoch. The leader stamps entries with this time, and session expiry
/// is based on those timestamps.
pub(crate) fn wall_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}

/// The monotonic clock as of the last kernel tick. It is accurate to a few milliseconds, and cheap
/// enough to read for every request.
pub(crate) fn coarse_time() -> Duration {
    clock_gettime(ClockId::CLOCK_MONOTONIC_COARSE).map_or_default(Duration::from)
}

/// Microseconds on the monotonic clock, which all processes on a machine share.
pub(crate) fn monotonic_us() -> u64 {
    let now = clock_gettime(ClockId::CLOCK_MONOTONIC).map_or_default(Duration::from);
    u64::try_from(now.as_micros()).unwrap_or(u64::MAX)
}
