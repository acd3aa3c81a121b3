//! A fixed-bucket latency histogram for monitoring.
//!
//! The histograms in [`super`] are more precise, but reading one takes a lock that could block a
//! write. Reading these buckets is lock-free.

use std::array;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The bucket upper bounds. The last bucket is unbounded.
pub(crate) const BUCKET_BOUNDS: [Duration; 16] = [
    Duration::from_micros(50),
    Duration::from_micros(100),
    Duration::from_micros(250),
    Duration::from_micros(500),
    Duration::from_millis(1),
    Duration::from_micros(2500),
    Duration::from_millis(5),
    Duration::from_millis(10),
    Duration::from_millis(25),
    Duration::from_millis(50),
    Duration::from_millis(100),
    Duration::from_millis(250),
    Duration::from_millis(500),
    Duration::from_secs(1),
    Duration::from_millis(2500),
    Duration::from_secs(5),
];

/// One stage's samples since startup.
#[derive(Debug, Default)]
pub(crate) struct LatencyBuckets {
    counts: [AtomicU64; BUCKET_BOUNDS.len() + 1],
    sum_nanos: AtomicU64,
}

/// A point-in-time copy of [`LatencyBuckets`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct BucketCounts {
    /// The sample count of each bucket.
    pub(crate) counts: [u64; BUCKET_BOUNDS.len() + 1],
    pub(crate) sum: Duration,
}

impl LatencyBuckets {
    /// Adds a sample for `count` writes. Only one thread may call this at a time, which avoids a
    /// costlier atomic addition.
    pub(crate) fn add(&self, time: Duration, count: u64) {
        let add = |number: &AtomicU64, amount: u64| {
            number.store(number.load(Ordering::Relaxed).wrapping_add(amount), Ordering::Relaxed);
        };
        add(&self.counts[BUCKET_BOUNDS.partition_point(|limit| *limit < time)], count);
        add(&self.sum_nanos, super::nanos(time).wrapping_mul(count));
    }

    pub(crate) fn read(&self) -> BucketCounts {
        let counts = array::from_fn(|index| self.counts[index].load(Ordering::Relaxed));
        BucketCounts { counts, sum: Duration::from_nanos(self.sum_nanos.load(Ordering::Relaxed)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Upper bounds are inclusive, as Prometheus requires.
    #[test]
    fn each_time_is_in_one_bucket() {
        let buckets = LatencyBuckets::default();
        let nano = Duration::from_nanos(1);
        for time in [
            Duration::ZERO,
            BUCKET_BOUNDS[0],
            BUCKET_BOUNDS[0] + nano,
            BUCKET_BOUNDS[15],
            BUCKET_BOUNDS[15] + nano,
        ] {
            buckets.add(time, 1);
        }
        let mut counts = [0; 17];
        counts[0] = 2;
        counts[1] = 1;
        counts[15] = 1;
        counts[16] = 1;
        let sum = 2 * (BUCKET_BOUNDS[0] + BUCKET_BOUNDS[15] + nano);
        assert_eq!(buckets.read(), BucketCounts { counts, sum });
        assert!(BUCKET_BOUNDS.is_sorted());
    }
}
