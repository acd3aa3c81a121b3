//! The monotonic clock, which all processes on a machine share. All timestamps in the files use it.

use std::time::Duration;

use nix::time::{ClockId, clock_gettime};

/// The time in microseconds.
pub fn monotonic_us() -> u64 {
    monotonic_ns() / 1000
}

/// The time in nanoseconds.
pub fn monotonic_ns() -> u64 {
    let now = clock_gettime(ClockId::CLOCK_MONOTONIC).map_or_default(Duration::from);
    u64::try_from(now.as_nanos()).unwrap_or(u64::MAX)
}
