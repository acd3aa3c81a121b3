//! The clock of a run's timestamps.
//!
//! It is the monotonic clock, which all processes on a machine share, so the timestamps can be
//! compared with those in a client's history. In unit tests it follows tokio's clock, which a test
//! can pause.

#[cfg(not(test))]
pub(super) use chaos_files::clock::monotonic_ns;

#[cfg(test)]
pub(super) fn monotonic_ns() -> u64 {
    use std::time::Duration;

    use tokio::time::Instant;

    const UPTIME: Duration = Duration::from_hours(1);
    thread_local!(static ORIGIN: Instant = Instant::now());
    (UPTIME + ORIGIN.with(Instant::elapsed)).as_nanos().try_into().unwrap()
}

/// The current time in microseconds.
pub(crate) fn monotonic_us() -> u64 {
    monotonic_ns() / 1000
}
