//! Measures the machine's fsync latency and loopback round-trip time.
//!
//! A single write takes at least one fsync and two round trips: client to leader, and leader to
//! follower. Cluster latencies are reported as multiples of this lower bound.

mod disk;
mod loopback;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use raft_replica::DiskError;

pub(crate) use self::disk::{BLOCK_BYTES_MAX, measure_syncs};
pub(crate) use self::loopback::{
    MESSAGE_BYTES, Placement, echo_on_stdin, measure_process_round_trips,
    measure_thread_round_trips,
};

/// An error that prevents the measurement.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ProbeError {
    /// The directory does not exist, or no file can be created in it.
    #[error("cannot probe {}: {source}", dir.display())]
    Dir {
        /// The directory.
        dir: PathBuf,
        /// The OS error.
        source: io::Error,
    },
    /// A file in the directory cannot be written or synced.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// A round trip over loopback failed.
    #[error("loopback round trip failed: {0}")]
    Loopback(io::Error),
    /// The user stopped the measurement.
    #[error("stopped")]
    Stopped,
}

/// A flag that stops the measurement. It is checked before every sync and round trip.
#[derive(Debug, Default)]
pub(crate) struct StopFlag(AtomicBool);

/// Latency and throughput statistics.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct LatencyStats {
    pub(crate) p50: Duration,
    pub(crate) p99: Duration,
    pub(crate) max: Duration,
    /// Operations per second across all threads.
    pub(crate) per_s: f64,
}

impl StopFlag {
    pub(crate) fn set(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    fn check(&self) -> Result<(), ProbeError> {
        if self.0.load(Ordering::Relaxed) { Err(ProbeError::Stopped) } else { Ok(()) }
    }
}

impl LatencyStats {
    /// Summarises `samples`, which must not be empty. `total` is the duration of the whole run.
    fn from_samples(mut samples: Vec<Duration>, total: Duration) -> Self {
        samples.sort_unstable();
        let count = samples.len();
        // Nearest-rank percentile.
        let percentile =
            |percent: usize| samples[(count * percent).div_ceil(100).clamp(1, count) - 1];
        #[expect(clippy::cast_precision_loss, reason = "the sample count is small")]
        let per_s = count as f64 / total.as_secs_f64();
        Self { p50: percentile(50), p99: percentile(99), max: percentile(100), per_s }
    }
}

fn dir_error(dir: &Path) -> impl FnOnce(io::Error) -> ProbeError {
    move |source| ProbeError::Dir { dir: dir.to_owned(), source }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_cover_all_samples() {
        let millis = Duration::from_millis;
        let stats = LatencyStats::from_samples((1..=200).rev().map(millis).collect(), millis(400));
        let expected =
            LatencyStats { p50: millis(100), p99: millis(198), max: millis(200), per_s: 500.0 };
        assert_eq!(stats, expected);
        let one = LatencyStats::from_samples(vec![millis(4)], millis(4));
        assert_eq!(
            one,
            LatencyStats { p50: millis(4), p99: millis(4), max: millis(4), per_s: 250.0 }
        );
    }
}
