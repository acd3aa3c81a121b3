//! Estimates how much throughput and latency vary within a run, in the style of the batch means
//! method.

use std::collections::BTreeMap;
use std::ops::Range;

use chaos_files::statistics::{self, RATE, SAMPLES, Variation};
use hdrhistogram::Histogram;
use raft_bench::{Intervals, PackedLatencies, histogram, percentiles};
use raft_console::numbers::as_float;

/// Splits the complete intervals into batches, and compares each batch's metrics with the whole
/// run's.
pub(crate) fn variation(intervals: &Intervals) -> Variation {
    let count =
        intervals.done.iter().take_while(|interval| interval.length == intervals.interval).count();
    if count < SAMPLES {
        return Variation::new();
    }
    let batch = |number: usize| number * count / SAMPLES..(number + 1) * count / SAMPLES;
    let batches: Vec<_> =
        (0..SAMPLES).filter_map(|number| metrics(intervals, batch(number))).collect();
    let mut ranges = Variation::new();
    for (name, overall) in metrics(intervals, 0..count).unwrap_or_default() {
        if overall > 0.0 {
            let range = statistics::variation(overall, batches.iter().map(|batch| batch[&name]));
            ranges.insert(name, range);
        }
    }
    ranges
}

/// Throughput and latencies over consecutive intervals. `None` if no histogram starts in them.
fn metrics(intervals: &Intervals, batch: Range<usize>) -> Option<BTreeMap<String, f64>> {
    let mut metrics = BTreeMap::new();
    let mut add = |prefix: &str, nanos: &Histogram<u64>| {
        let latency = percentiles(nanos);
        let quantiles = latency.quantiles().map(|(name, us, _)| (name, us));
        for (name, us) in quantiles.into_iter().chain([("mean", latency.mean)]) {
            metrics.insert(format!("{prefix}{name}"), as_float(us));
        }
    };
    let starts = intervals.done[batch.start].at..=intervals.done[batch.end - 1].at;
    let is_in_batch = |packed: &PackedLatencies| starts.contains(&packed.at);
    let mut all = histogram();
    for kind in &intervals.kinds {
        let nanos = intervals.sum(*kind, &is_in_batch);
        add(&format!("{} ", kind.name()), &nanos);
        all.add(nanos).expect("all have the same bounds");
    }
    add("", &all);
    let packed = intervals.packed.iter().filter(|packed| is_in_batch(packed));
    let seconds: f64 = packed.map(|packed| packed.length.as_secs_f64()).sum();
    metrics.insert(RATE.to_owned(), as_float(all.len()) / seconds);
    (seconds > 0.0).then_some(metrics)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use raft_bench::Kind;

    use super::*;

    /// The short last interval has no operations, and must not count as a slow batch.
    #[test]
    fn variation_is_the_range_of_six_parts() {
        let measure = |counts: &[u64]| {
            let mut intervals = Intervals::new(Duration::from_secs(1), vec![Kind::Put, Kind::Get]);
            for (second, count) in (1..).zip(counts) {
                (0..*count).for_each(|_| intervals.record(Kind::Put, 100_000_000 / count));
                intervals.roll(Duration::from_secs(second), 0, None);
            }
            intervals.finish(Duration::from_millis(counts.len() as u64 * 1000 + 5), None);
            variation(&intervals)
        };
        let found = measure(&[100, 50, 100, 125, 125, 100]);
        assert_eq!((found[RATE], found["put p50"]), ([0.5, 1.25], [0.8, 2.0]));
        assert_eq!((found.get("p50"), found.get("get p50")), (found.get("put p50"), None));
        assert_eq!(measure(&[100; 5]), Variation::new());
    }
}
