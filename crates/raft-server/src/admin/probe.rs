//! Measures the machine itself: how long the disk takes to make a write durable, and how long a
//! round trip over loopback takes. One write by one client takes at least two round trips, to the
//! leader and from there to a follower, and one sync. Latencies of the cluster are reported as
//! multiples of this minimum.

mod disk;
mod loopback;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use raft_replica::DiskError;

pub(crate) use self::disk::{BLOCK_BYTES_MAX, syncs};
pub(crate) use self::loopback::{
    MESSAGE_BYTES, Placement, answer_on_stdin, between_processes, between_threads,
};

/// An error that prevents the measurement.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ProbeError {
    /// The directory does not exist, or no file can be created in it.
    #[error("cannot probe {}: {source}", dir.display())]
    Dir {
        /// The directory.
        dir: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// A file in the directory cannot be written or synced.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// A round trip over loopback failed.
    #[error("no round trip over loopback: {0}")]
    Loopback(io::Error),
    /// The user stopped the measurement.
    #[error("stopped")]
    Stopped,
}

/// A flag that stops the measurement. It is checked before every sync and round trip.
#[derive(Debug, Default)]
pub(crate) struct Stop(AtomicBool);

/// The distribution of the measured times.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Figures {
    pub(crate) p50: Duration,
    pub(crate) p99: Duration,
    pub(crate) max: Duration,
    /// Operations per second, of all threads together.
    pub(crate) per_s: f64,
}

impl Stop {
    pub(crate) fn now(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    fn check(&self) -> Result<(), ProbeError> {
        if self.0.load(Ordering::Relaxed) { Err(ProbeError::Stopped) } else { Ok(()) }
    }
}

impl Figures {
    /// Computes the figures. `took` must not be empty, and `whole` is the time of the complete
    /// measurement.
    fn of(mut took: Vec<Duration>, whole: Duration) -> Self {
        took.sort_unstable();
        let count = took.len();
        // The smallest time that is not shorter than this percentage of all times.
        let at = |percent: usize| took[(count * percent).div_ceil(100).clamp(1, count) - 1];
        #[expect(clippy::cast_precision_loss, reason = "there are not that many")]
        let per_s = count as f64 / whole.as_secs_f64();
        Self { p50: at(50), p99: at(99), max: at(100), per_s }
    }
}

fn cannot_probe(dir: &Path) -> impl FnOnce(io::Error) -> ProbeError {
    move |source| ProbeError::Dir { dir: dir.to_owned(), source }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_cover_all_samples() {
        let millis = Duration::from_millis;
        let figures = Figures::of((1..=200).rev().map(millis).collect(), millis(400));
        let expected =
            Figures { p50: millis(100), p99: millis(198), max: millis(200), per_s: 500.0 };
        assert_eq!(figures, expected);
        let one = Figures::of(vec![millis(4)], millis(4));
        assert_eq!(one, Figures { p50: millis(4), p99: millis(4), max: millis(4), per_s: 250.0 });
    }
}
