//! Latencies as percentiles and as histogram bins.

use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};

/// Percentiles of latencies in microseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Latency {
    /// Number of values.
    pub count: u64,
    /// The median.
    pub p50: u64,
    /// The 90th percentile.
    pub p90: u64,
    /// The 99th percentile.
    pub p99: u64,
    /// The 99.9th percentile.
    pub p99_9: u64,
    /// The 99.99th percentile.
    pub p99_99: u64,
    /// The largest value.
    pub max: u64,
    /// The arithmetic mean.
    pub mean: u64,
}

/// A percentile in a report: its name, its value, and the fraction of all values above it.
pub(crate) type Quantile = (&'static str, u64, f64);

impl Latency {
    pub(crate) fn of(nanos: &Histogram<u64>) -> Self {
        if nanos.is_empty() {
            return Self::default();
        }
        let at = |quantile| nanos.value_at_quantile(quantile) / 1000;
        Self {
            count: nanos.len(),
            p50: at(0.5),
            p90: at(0.9),
            p99: at(0.99),
            p99_9: at(0.999),
            p99_99: at(0.9999),
            max: nanos.max() / 1000,
            mean: mean_micros(nanos),
        }
    }

    pub(crate) fn quantiles(&self) -> [Quantile; 5] {
        [
            ("p50", self.p50, 0.5),
            ("p90", self.p90, 0.1),
            ("p99", self.p99, 0.01),
            ("p99.9", self.p99_9, 0.001),
            ("p99.99", self.p99_99, 0.0001),
        ]
    }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a mean of latencies is far below 2^53 ns and not negative"
)]
fn mean_micros(nanos: &Histogram<u64>) -> u64 {
    (nanos.mean() / 1000.0).round() as u64
}

/// A bin of a histogram.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Bin {
    /// The lower bound in microseconds, inclusive.
    pub from_us: u64,
    /// The upper bound in microseconds, exclusive.
    pub to_us: u64,
    /// Number of values.
    pub count: u64,
}

/// Upper bounds of the bins in microseconds, five for each power of ten. Each bound is about 1.6
/// times the bound before it. With bins of equal width, a single outage would push all other values
/// into the first bin.
const DECADE: [u64; 5] = [10, 16, 25, 40, 63];

/// Sorts the values into bins, and leaves out the empty bins at both ends.
pub(crate) fn bins(nanos: &Histogram<u64>) -> Vec<Bin> {
    let mut bounds = vec![0];
    let mut scale = 1;
    while *bounds.last().unwrap_or(&0) <= nanos.max() / 1000 {
        bounds.extend(DECADE.iter().map(|step| step * scale));
        scale *= 10;
    }
    let bins = bounds.windows(2).map(|pair| {
        let (from, to) = (pair[0], pair[1]);
        // The histogram stores values with three digits. So a value near a bound may count in the
        // neighbouring bin.
        let count = nanos.count_between(from * 1000, to * 1000 - 1);
        Bin { from_us: from, to_us: to, count }
    });
    let bins: Vec<Bin> = bins.collect();
    let first = bins.iter().position(|bin| bin.count > 0).unwrap_or(0);
    let last = bins.iter().rposition(|bin| bin.count > 0).map_or(0, |last| last + 1);
    bins.get(first..last).map(<[Bin]>::to_vec).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::super::intervals::histogram;
    use super::*;

    #[test]
    fn bins_hold_every_value_once() {
        let mut latencies = histogram();
        let mut nanos = 3_000;
        let mut all = 0;
        while nanos < 3_000_000_000 {
            latencies.record(nanos).unwrap();
            nanos += nanos / 7 + 1;
            all += 1;
        }
        let bins = bins(&latencies);
        let counted: u64 = bins.iter().map(|bin| bin.count).sum();
        assert!(counted.abs_diff(all) <= 2, "{counted} of {all}, up to places on a bound");
        assert_eq!((bins[0].from_us, bins[0].to_us), (0, 10));
        assert!(bins.windows(2).all(|pair| pair[0].to_us == pair[1].from_us));
        assert_eq!(super::bins(&histogram()), []);
    }
}
