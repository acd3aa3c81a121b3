//! Distinguishes real differences between two runs from noise. See
//! `docs/dev/benchmark-statistics.md`.
//!
//! Per-second samples are autocorrelated, so their count says little about a metric's precision. As
//! in the method of batch means, the run is therefore split into a few long batches, and the
//! metric's range across them is used. A single run cannot show how the machine varies between
//! runs, so a difference must also exceed a fixed threshold.

use std::collections::BTreeMap;

use raft_console::numbers::{as_float, rounded};
use serde::Serialize;

/// The default noise threshold: the higher value must exceed the lower one by this fraction.
/// Identical runs on a shared machine have differed by 38 %.
pub const NOISE: f64 = 0.5;

/// The number of batches per run, and the minimum number of outages needed to compare their
/// lengths. The range of six samples contains the true median with 97 % probability.
pub const SAMPLES: usize = 6;

/// The key for throughput in a [`Variation`]. Latencies have keys like `p99` and `put p99`.
pub const RATE: &str = "op/s";

/// Minimum number of operations needed to compare throughput and latency.
const OPERATIONS_MIN: u64 = 1_000;

/// Minimum number of operations above a percentile. With fewer, a single pause can determine the
/// percentile, because the pause delays an operation of each worker.
const TAIL_MIN: f64 = 100.0;

/// The uncertainty factor assumed for throughput if a run has no measured variation. It is just
/// small enough that the ranges do not overlap when throughput halves, so that such a drop is
/// reported as worse.
const RATE_FACTOR: f64 = 1.4;

/// Like [`RATE_FACTOR`], for latencies.
const LATENCY_FACTOR: f64 = 2.0;

/// The uncertainty factor for a metric based on individual events. It also caps the measured
/// variation. Otherwise an outage could widen a run's range so far that its own impact would look
/// like noise.
const EVENT_FACTOR: f64 = 3.0;

/// Each metric's minimum and maximum across a run's batches, as multiples of its overall value.
/// Empty for short runs and older versions.
pub type Variation = BTreeMap<String, [f64; 2]>;

/// The result of comparing a metric between two runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Trend {
    /// The second run is better.
    Better,
    /// The second run is worse.
    Worse,
    /// The difference is within the noise.
    Same,
    /// The metric is based on too few faults or operations, or varies too much within a run.
    TooFew,
    /// The metric is neither good nor bad, or is missing from one run.
    NotCompared,
}

/// Which direction is better for a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Prefer {
    /// As for throughput.
    Higher,
    /// As for latencies.
    Lower,
}

/// A measurement, and the range in which an identical run's result may fall.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Estimate {
    /// The measured value.
    pub value: f64,
    /// `None` if there is too little data.
    range: Option<[f64; 2]>,
}

impl Estimate {
    /// Throughput measured over this number of operations.
    pub fn rate(value: f64, operations: u64, variation: &Variation) -> Self {
        Self::with_variation(value, variation.get(RATE), RATE_FACTOR).with_sample_size(operations)
    }

    /// A latency that was measured over this number of operations. `tail_fraction` of them
    /// took longer.
    pub fn latency(
        us: u64,
        operations: u64,
        tail_fraction: f64,
        variation: Option<&[f64; 2]>,
    ) -> Self {
        let estimate = if as_float(operations) * tail_fraction < TAIL_MIN {
            Self { value: as_float(us), range: Some([0.0, f64::INFINITY]) }
        } else {
            Self::with_variation(as_float(us), variation, LATENCY_FACTOR)
        };
        estimate.with_sample_size(operations)
    }

    /// A metric based on individual events, such as the total length of a few outages.
    pub fn single(value: f64) -> Self {
        Self::with_variation(value, None, EVENT_FACTOR)
    }

    /// The median of a sorted list, with its 95 % confidence interval.
    pub fn median(sorted: &[u64]) -> Option<Self> {
        let count = sorted.len();
        let value = as_float(*sorted.get(sorted.len() / 2)?);
        // The normal approximation of the binomial distribution, rounded down. 95 % lie within 1.96
        // standard deviations of `sqrt(size) / 2` each, which gives the factor 0.98.
        let size = as_float(count as u64);
        let rank =
            usize::try_from(rounded((size / 2.0 + 0.5 - 0.98 * size.sqrt()).floor())).ok()?;
        let range = (count >= SAMPLES).then(|| [sorted[rank - 1], sorted[count - rank]]);
        Some(Self { value, range: range.map(|range| range.map(as_float)) })
    }

    /// The maximum of a sorted list. It is significantly higher than another run's maximum only if
    /// at least [`SAMPLES`] values exceed that maximum.
    pub fn maximum(sorted: &[u64]) -> Option<Self> {
        let value = as_float(*sorted.last()?);
        let range = sorted.last_chunk::<SAMPLES>().map(|highest| [as_float(highest[0]), value]);
        Some(Self { value, range })
    }

    fn with_variation(value: f64, measured: Option<&[f64; 2]>, assumed: f64) -> Self {
        let [low, high] = measured.copied().unwrap_or([1.0 / assumed, assumed]);
        let factors = [low.clamp(1.0 / EVENT_FACTOR, 1.0), high.clamp(1.0, EVENT_FACTOR)];
        Self { value, range: Some(factors.map(|factor| value * factor)) }
    }

    fn with_sample_size(self, operations: u64) -> Self {
        if operations < OPERATIONS_MIN { Self { range: None, ..self } } else { self }
    }
}

/// Classifies a change. It is significant if it exceeds `noise` and the two ranges do not overlap.
pub fn trend([before, after]: [Estimate; 2], prefer: Prefer, noise: f64) -> Trend {
    let Some([before_low, before_high]) = before.range else { return Trend::TooFew };
    let Some([after_low, after_high]) = after.range else { return Trend::TooFew };
    match apparent_trend([before.value, after.value], prefer, noise) {
        Trend::Same => Trend::Same,
        trend if before_high < after_low || after_high < before_low => trend,
        _ => Trend::TooFew,
    }
}

/// Classifies a change by `noise` alone.
pub fn apparent_trend([before, after]: [f64; 2], prefer: Prefer, noise: f64) -> Trend {
    if before.max(after) <= before.min(after) * (1.0 + noise) {
        Trend::Same
    } else if (after > before) == (prefer == Prefer::Higher) {
        Trend::Better
    } else {
        Trend::Worse
    }
}

/// Computes a [`Variation`] entry: the range of the per-batch values `parts`, as multiples of the
/// overall value `whole`.
pub fn variation(whole: f64, parts: impl Iterator<Item = f64>) -> [f64; 2] {
    let range = parts.fold([whole; 2], |[low, high], part| [low.min(part), high.max(part)]);
    range.map(|value| (value / whole * 1000.0).round() / 1000.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Draws a deterministic sample from the standard normal distribution.
    fn normal(state: &mut u64) -> f64 {
        let uniform = |_| {
            *state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            as_float(*state >> 32) / as_float(1 << 32)
        };
        (0..12).map(uniform).sum::<f64>() - 6.0
    }

    /// Simulates throughput on a shared machine. As in real runs, the whole run deviates by about
    /// 12 %, and its correlated per-second samples by about 20 %.
    fn run(state: &mut u64, rate: f64, seconds: usize) -> Estimate {
        let level = 0.08 * normal(state);
        let mut deviation = 0.2 * normal(state);
        let second = |_| {
            deviation = 0.5 * deviation + 0.173 * normal(state);
            rate * (level + deviation).exp()
        };
        let rates: Vec<f64> = (0..seconds).map(second).collect();
        let mean = |rates: &[f64]| rates.iter().sum::<f64>() / as_float(rates.len() as u64);
        let range = variation(mean(&rates), rates.chunks(seconds / SAMPLES).map(mean));
        Estimate::rate(mean(&rates), 10_000, &[(RATE.to_owned(), range)].into())
    }

    /// Counts how many of 1000 pairs of runs have a `wanted` trend.
    fn count(rates: [f64; 2], seconds: usize, wanted: &[Trend]) -> usize {
        let mut state = 7;
        let pair =
            |_| trend(rates.map(|rate| run(&mut state, rate, seconds)), Prefer::Higher, NOISE);
        (0..1000).map(pair).filter(|trend| wanted.contains(trend)).count()
    }

    #[test]
    fn equal_runs_rarely_differ() {
        for seconds in [6, 12, 60] {
            let alarms = count([2000.0; 2], seconds, &[Trend::Better, Trend::Worse]);
            assert!(alarms <= 50, "{alarms} false alarms in runs of {seconds} s");
        }
    }

    #[test]
    fn half_the_rate_is_worse_and_rarely_the_same() {
        for (seconds, worse_min) in [(12, 850), (60, 950)] {
            let count = |trend| count([2000.0, 1000.0], seconds, &[trend]);
            let worse = count(Trend::Worse);
            let same = count(Trend::Same);
            assert!(worse >= worse_min && same <= 100, "{seconds} s: {worse} worse, {same} same");
        }
    }

    #[test]
    fn rates_without_variation_need_a_larger_difference() {
        let table = [
            (845.0, Trend::Same),
            (1_378.0, Trend::Same),
            (600.0, Trend::TooFew),
            (500.0, Trend::Worse),
            (2_000.0, Trend::Better),
        ];
        for (after, expected) in table {
            let both =
                [1_000.0, after].map(|value| Estimate::rate(value, 10_000, &Variation::new()));
            assert_eq!(trend(both, Prefer::Higher, NOISE), expected, "{after}");
        }
    }

    /// Two identical ten-second runs had these p99.9 values, because one had two pauses.
    #[test]
    fn percentile_needs_enough_operations_above_it() {
        let table = [(999, Trend::TooFew), (18_000, Trend::TooFew), (100_000, Trend::Worse)];
        for (operations, expected) in table {
            let estimate = |us| Estimate::latency(us, operations, 0.001, Some(&[0.8, 1.2]));
            for after in [143_523, 2_000_000] {
                assert_eq!(trend([21_381, after].map(estimate), Prefer::Lower, NOISE), expected);
            }
        }
    }

    #[test]
    fn outages_are_compared_by_their_ranks() {
        let judge = |before: &[u64], after: &[u64]| {
            [Estimate::median, Estimate::maximum]
                .map(|of| trend([before, after].map(|run| of(run).unwrap()), Prefer::Lower, NOISE))
        };
        let long = [100, 101, 102, 103, 104, 105];
        assert_eq!(judge(&[1, 2, 3, 4, 5], &long), [Trend::TooFew; 2]);
        assert_eq!(judge(&[1, 2, 3, 4, 5, 6], &long), [Trend::Worse; 2]);
        assert_eq!(judge(&[100, 101, 102, 103, 104, 900], &long), [Trend::Same, Trend::TooFew]);
        // Ranks 6 and 15 of 20 enclose the median in 96 % of all cases.
        let twenty: Vec<u64> = (1..=20).collect();
        assert_eq!(Estimate::median(&twenty).unwrap().range, Some([6.0, 15.0]));
    }
}
