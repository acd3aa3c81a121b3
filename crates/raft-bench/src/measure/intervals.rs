//! Per-interval results: operation counts, outcomes and latencies.
//!
//! Latencies are kept as serialized HDR histograms. Percentiles cannot be averaged, so those for
//! all or part of a run come from merging the histograms. Each takes several KiB, so in a run that
//! lasts hours, the later ones cover many intervals each.

use std::time::Duration;

use hdrhistogram::Histogram;
use hdrhistogram::serialization::{Deserializer, Serializer as _, V2Serializer};

use super::outages::LeaderTerm;
use crate::load::operation::Kind;

/// An hour in nanoseconds. No operation has a longer timeout.
pub(crate) const LATENCY_MAX: u64 = 3_600_000_000_000;

/// Each interval has its own histograms until they take this much memory in total.
const DETAILED_BYTES_MAX: usize = 32 << 20;

/// Smaller histograms are charged this size, because they take just as long to merge and save.
const HISTOGRAM_BYTES_MIN: usize = 4 << 10;

/// The number of intervals per histogram once [`DETAILED_BYTES_MAX`] is used up.
const MERGED_INTERVALS: u32 = 60;

/// Creates an empty nanosecond histogram with three significant digits.
pub fn histogram() -> Histogram<u64> {
    Histogram::new_with_max(LATENCY_MAX, 3).expect("bounds and precision are valid")
}

/// Converts a duration to the unit of [`histogram`].
pub(crate) fn nanos(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)
}

/// The results for one operation type in one interval.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IntervalRow {
    pub ok: u64,
    pub failed: u64,
    pub unknown: u64,
    /// Number of retries of the operations that completed in this interval.
    pub retries: u64,
    /// Median latency in nanoseconds. The following fields use the same unit.
    pub p50: u64,
    pub p90: u64,
    pub p99: u64,
    pub max: u64,
}

/// An interval of the run.
#[derive(Clone, Debug)]
pub struct Interval {
    /// Start of the interval, relative to the start of the run.
    pub at: Duration,
    pub length: Duration,
    /// One row per operation type, in mix order.
    pub rows: Vec<IntervalRow>,
    /// Number of operations in flight at the end of the interval.
    pub in_flight: u64,
    /// The leader at the end of the interval.
    pub leader_term: Option<LeaderTerm>,
}

/// The latencies of the successful operations in one or more consecutive intervals.
#[derive(Clone, Debug)]
pub struct PackedLatencies {
    /// Start of the first interval, relative to the start of the run.
    pub at: Duration,
    pub length: Duration,
    /// One serialized histogram per operation type, in mix order. Empty if there are no samples.
    histograms: Vec<Vec<u8>>,
}

impl PackedLatencies {
    /// The histogram for the operation type at this position in the mix. It takes 0.3 MiB.
    pub fn unpack(&self, index: usize) -> Histogram<u64> {
        if self.histograms[index].is_empty() {
            return histogram();
        }
        Deserializer::new()
            .deserialize(&mut &self.histograms[index][..])
            .expect("was serialized by this process")
    }
}

/// The completed intervals, and the current interval.
#[derive(Debug)]
pub struct Intervals {
    pub interval: Duration,
    pub kinds: Vec<Kind>,
    pub done: Vec<Interval>,
    /// The latencies of the completed intervals, except those in `unpacked`.
    pub packed: Vec<PackedLatencies>,
    /// The remaining memory budget for per-interval histograms.
    detailed_budget_bytes: usize,
    /// For each operation type, the latencies of the intervals completed since `packed_until`.
    unpacked: Vec<Histogram<u64>>,
    packed_until: Duration,
    /// Start of the current interval.
    at: Duration,
    rows: Vec<(IntervalRow, Histogram<u64>)>,
}

impl Intervals {
    pub fn new(interval: Duration, kinds: Vec<Kind>) -> Self {
        let rows = kinds.iter().map(|_| (IntervalRow::default(), histogram())).collect();
        let unpacked = vec![histogram(); kinds.len()];
        Self {
            interval,
            kinds,
            done: Vec::new(),
            packed: Vec::new(),
            detailed_budget_bytes: DETAILED_BYTES_MAX,
            unpacked,
            packed_until: Duration::ZERO,
            at: Duration::ZERO,
            rows,
        }
    }

    /// Completes all intervals that end before `now`, including those without operations.
    pub fn roll(&mut self, now: Duration, in_flight: u64, leader_term: Option<LeaderTerm>) {
        while self.at + self.interval <= now {
            self.close(self.interval, in_flight, leader_term);
            let count = if self.detailed_budget_bytes > 0 { 1 } else { MERGED_INTERVALS };
            if self.packed_until + count * self.interval <= self.at {
                self.pack();
            }
        }
    }

    /// The results for this operation type in the current interval.
    pub(crate) fn row(&mut self, kind: Kind) -> &mut IntervalRow {
        let (row, _latencies) = self.entry(kind);
        row
    }

    pub fn record(&mut self, kind: Kind, nanos: u64) {
        let (row, latencies) = self.entry(kind);
        row.ok += 1;
        latencies.saturating_record(nanos);
    }

    fn entry(&mut self, kind: Kind) -> &mut (IntervalRow, Histogram<u64>) {
        let index = self.kinds.iter().position(|other| *other == kind);
        &mut self.rows[index.expect("the operation type is in the mix")]
    }

    /// Completes the last interval at the end of the run.
    pub fn finish(&mut self, end: Duration, leader_term: Option<LeaderTerm>) {
        self.roll(end, 0, leader_term);
        self.pack();
        let rest = end.saturating_sub(self.at);
        if !rest.is_zero() {
            self.close(rest, 0, leader_term);
            self.pack();
        }
    }

    fn close(&mut self, length: Duration, in_flight: u64, leader_term: Option<LeaderTerm>) {
        let mut rows = Vec::with_capacity(self.rows.len());
        for ((row, latencies), unpacked) in self.rows.iter_mut().zip(&mut self.unpacked) {
            let mut row = std::mem::take(row);
            if !latencies.is_empty() {
                row.p50 = latencies.value_at_quantile(0.5);
                row.p90 = latencies.value_at_quantile(0.9);
                row.p99 = latencies.value_at_quantile(0.99);
                row.max = latencies.max();
                if unpacked.is_empty() {
                    std::mem::swap(unpacked, latencies);
                } else {
                    unpacked.add(&*latencies).expect("both have the same bounds");
                    latencies.reset();
                }
            }
            rows.push(row);
        }
        self.done.push(Interval { at: self.at, length, rows, in_flight, leader_term });
        self.at += length;
    }

    fn pack(&mut self) {
        let at = std::mem::replace(&mut self.packed_until, self.at);
        if at == self.at {
            return;
        }
        let mut serializer = V2Serializer::new();
        let mut histograms = Vec::with_capacity(self.unpacked.len());
        for latencies in &mut self.unpacked {
            let mut bytes = Vec::new();
            if !latencies.is_empty() {
                serializer.serialize(latencies, &mut bytes).expect("writing to a Vec cannot fail");
                latencies.reset();
            }
            let size = bytes.len().max(HISTOGRAM_BYTES_MIN);
            self.detailed_budget_bytes = self.detailed_budget_bytes.saturating_sub(size);
            histograms.push(bytes);
        }
        self.packed.push(PackedLatencies { at, length: self.at.saturating_sub(at), histograms });
    }

    /// The latencies of this operation type in the chosen intervals of a finished run.
    pub fn sum(&self, kind: Kind, filter: &dyn Fn(&PackedLatencies) -> bool) -> Histogram<u64> {
        let mut sum = histogram();
        let Some(index) = self.kinds.iter().position(|other| *other == kind) else { return sum };
        for packed in self.packed.iter().filter(|packed| filter(packed)) {
            if !packed.histograms[index].is_empty() {
                sum.add(packed.unpack(index)).expect("both have the same bounds");
            }
        }
        sum
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_run_merges_its_later_histograms_and_loses_no_latency() {
        let mut intervals = Intervals::new(Duration::from_secs(1), vec![Kind::Put]);
        intervals.detailed_budget_bytes = 3 * HISTOGRAM_BYTES_MIN;
        let mut whole = histogram();
        for second in 0..130 {
            intervals.roll(Duration::from_secs(second), 0, None);
            intervals.record(Kind::Put, 1000 + second);
            whole.record(1000 + second).unwrap();
        }
        intervals.finish(Duration::from_millis(129_500), None);
        let lengths: Vec<_> =
            intervals.packed.iter().map(|packed| packed.length.as_millis()).collect();
        assert_eq!(lengths, [1000, 1000, 1000, 60_000, 60_000, 6000, 500]);
        assert_eq!(intervals.sum(Kind::Put, &|_| true), whole);
        assert!(intervals.done.iter().map(|interval| interval.rows[0].max).eq(1000..1130));
    }

    #[test]
    fn slices_add_up_to_the_whole() {
        // The row index of each operation type.
        const PUT: usize = 0;
        const GET: usize = 1;
        let second = Duration::from_secs(1);
        let mut intervals = Intervals::new(second, vec![Kind::Put, Kind::Get]);
        let mut whole = histogram();
        for number in 0..1000_u64 {
            let nanos = 1_000_000 + number * 7919;
            intervals.roll(Duration::from_millis(number * 5), 3, None);
            intervals.record(Kind::Put, nanos);
            whole.record(nanos).unwrap();
        }
        intervals.row(Kind::Get).unknown += 1;
        intervals.roll(Duration::from_millis(7500), 3, None);
        intervals.finish(Duration::from_millis(7700), None);
        assert_eq!(intervals.sum(Kind::Put, &|_| true), whole);
        assert!(intervals.sum(Kind::Get, &|_| true).is_empty());
        let ok: Vec<u64> = intervals.done.iter().map(|interval| interval.rows[PUT].ok).collect();
        assert_eq!(ok, [200, 200, 200, 200, 200, 0, 0, 0]);
        assert_eq!(intervals.done[4].rows[GET].unknown, 1);
        assert_eq!(intervals.done[7].length, Duration::from_millis(700));
        let third = intervals.sum(Kind::Put, &|interval| interval.at == 2 * second);
        assert_eq!((third.len(), third.max()), (200, intervals.done[2].rows[PUT].max));
    }
}
