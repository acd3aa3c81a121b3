//! A per-bin latency histogram (HdrHistogram). Its quantiles are accurate to 3 %.

use hdrhistogram::Histogram;

/// Latencies are clamped to this value (9.5 hours).
const LATENCY_US_MAX: u64 = (1 << 35) - 1;

/// A latency histogram of 2 KiB.
#[derive(Clone, Debug)]
pub(crate) struct Latencies {
    histogram: Histogram<u32>,
    /// The exact maximum latency.
    pub(crate) max_us: u64,
}

impl Default for Latencies {
    fn default() -> Self {
        let histogram = Histogram::new_with_max(LATENCY_US_MAX, 1);
        Self { histogram: histogram.expect("the bound and precision are valid"), max_us: 0 }
    }
}

impl Latencies {
    pub(crate) fn add(&mut self, us: u64) {
        self.histogram.saturating_record(us.min(LATENCY_US_MAX));
        self.max_us = self.max_us.max(us);
    }

    /// The latency at this quantile, or `None` if the histogram is empty.
    pub(crate) fn quantile(&self, fraction: f64) -> Option<u64> {
        let middle = self.histogram.median_equivalent(self.histogram.value_at_quantile(fraction));
        (!self.histogram.is_empty()).then(|| middle.min(self.max_us))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_follow_the_ranks() {
        let mut latencies = Latencies::default();
        assert_eq!(latencies.quantile(0.5), None);
        for us in 1..=10 {
            latencies.add(us);
        }
        let quantiles =
            [0.0, 0.5, 0.9, 0.99, 1.0].map(|fraction| latencies.quantile(fraction).unwrap());
        assert_eq!(quantiles, [1, 5, 9, 10, 10]);
        latencies.add(u64::MAX);
        assert_eq!(latencies.max_us, u64::MAX);
        assert!(latencies.quantile(1.0).unwrap().abs_diff(LATENCY_US_MAX) <= LATENCY_US_MAX / 32);
        assert_eq!(latencies.histogram.distinct_values() * size_of::<u32>(), 2 << 10);
    }
}
