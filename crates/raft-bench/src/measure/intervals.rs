//! The results of a run in intervals of time: numbers of operations, their outcomes and their
//! latencies.
//!
//! Each interval keeps its own histograms in a compact serialised form. The percentiles of the
//! whole run, or of any part of it, are calculated from the exact sum of these histograms, because
//! percentiles cannot be averaged.

use std::time::Duration;

use hdrhistogram::Histogram;
use hdrhistogram::serialization::{Deserializer, Serializer as _, V2Serializer};

use super::outages::LeaderTerm;
use crate::load::operation::Kind;

/// An hour in nanoseconds. No operation has a longer timeout.
pub(crate) const LATENCY_MAX: u64 = 3_600_000_000_000;

/// Creates an empty histogram for nanoseconds, with a precision of three digits.
pub(crate) fn histogram() -> Histogram<u64> {
    Histogram::new_with_max(LATENCY_MAX, 3).expect("bounds and digits are allowed")
}

/// The results of a kind of operation in an interval.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct IntervalRow {
    pub(crate) ok: u64,
    pub(crate) failed: u64,
    pub(crate) unknown: u64,
    /// Number of repeated attempts of the operations that ended in this interval.
    pub(crate) retries: u64,
    /// Median latency in nanoseconds. The following fields use the same unit.
    pub(crate) p50: u64,
    pub(crate) p90: u64,
    pub(crate) p99: u64,
    pub(crate) max: u64,
    /// Serialised histogram of the latencies of successful operations.
    latencies: Vec<u8>,
}

/// An interval of the run.
#[derive(Clone, Debug)]
pub(crate) struct Interval {
    /// Start of the interval, since the start of the run.
    pub(crate) at: Duration,
    pub(crate) length: Duration,
    /// A row for each kind of the mix, in the same order.
    pub(crate) rows: Vec<IntervalRow>,
    /// Number of operations in flight at the end of the interval.
    pub(crate) in_flight: u64,
    /// The leader at the end of the interval.
    pub(crate) leader_term: Option<LeaderTerm>,
}

impl IntervalRow {
    pub(crate) fn histogram(&self) -> Histogram<u64> {
        if self.latencies.is_empty() {
            return histogram();
        }
        Deserializer::new()
            .deserialize(&mut &self.latencies[..])
            .expect("was serialised by this process")
    }
}

/// The completed intervals, and the current interval.
#[derive(Debug)]
pub(crate) struct Intervals {
    pub(crate) every: Duration,
    pub(crate) kinds: Vec<Kind>,
    pub(crate) done: Vec<Interval>,
    /// Start of the current interval.
    at: Duration,
    rows: Vec<(IntervalRow, Histogram<u64>)>,
}

impl Intervals {
    pub(crate) fn new(every: Duration, kinds: Vec<Kind>) -> Self {
        let rows = kinds.iter().map(|_| (IntervalRow::default(), histogram())).collect();
        let done = Vec::new();
        Self { every, kinds, done, at: Duration::ZERO, rows }
    }

    /// Completes all intervals that end before `now`, including those without operations.
    pub(crate) fn roll(&mut self, now: Duration, in_flight: u64, leader_term: Option<LeaderTerm>) {
        while self.at + self.every <= now {
            self.close(self.every, in_flight, leader_term);
        }
    }

    /// The results of this kind in the current interval.
    pub(crate) fn row(&mut self, kind: Kind) -> &mut IntervalRow {
        let (row, _latencies) = self.entry(kind);
        row
    }

    pub(crate) fn record(&mut self, kind: Kind, nanos: u64) {
        let (row, latencies) = self.entry(kind);
        row.ok += 1;
        latencies.saturating_record(nanos);
    }

    fn entry(&mut self, kind: Kind) -> &mut (IntervalRow, Histogram<u64>) {
        let place = self.kinds.iter().position(|it| *it == kind);
        &mut self.rows[place.expect("only kinds of the mix are drawn")]
    }

    /// Completes the last interval at the end of the run.
    pub(crate) fn finish(&mut self, end: Duration, leader_term: Option<LeaderTerm>) {
        self.roll(end, 0, leader_term);
        let rest = end.saturating_sub(self.at);
        if !rest.is_zero() {
            self.close(rest, 0, leader_term);
        }
    }

    fn close(&mut self, length: Duration, in_flight: u64, leader_term: Option<LeaderTerm>) {
        let mut rows = Vec::with_capacity(self.rows.len());
        let mut serializer = V2Serializer::new();
        for (row, latencies) in &mut self.rows {
            let mut row = std::mem::take(row);
            if !latencies.is_empty() {
                row.p50 = latencies.value_at_quantile(0.5);
                row.p90 = latencies.value_at_quantile(0.9);
                row.p99 = latencies.value_at_quantile(0.99);
                row.max = latencies.max();
                serializer.serialize(latencies, &mut row.latencies).expect("a vector takes all");
                row.latencies.shrink_to_fit();
                latencies.reset();
            }
            rows.push(row);
        }
        self.done.push(Interval { at: self.at, length, rows, in_flight, leader_term });
        self.at += length;
    }

    /// The latencies of this kind in all chosen intervals.
    pub(crate) fn sum(&self, kind: Kind, chosen: impl Fn(&Interval) -> bool) -> Histogram<u64> {
        let mut sum = histogram();
        let Some(place) = self.kinds.iter().position(|it| *it == kind) else { return sum };
        for interval in self.done.iter().filter(|interval| chosen(interval)) {
            if !interval.rows[place].latencies.is_empty() {
                sum.add(interval.rows[place].histogram()).expect("both have the same bounds");
            }
        }
        sum
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slices_add_up_to_the_whole() {
        // The positions of the kinds in the rows of an interval.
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
        assert_eq!(intervals.sum(Kind::Put, |_| true), whole);
        assert!(intervals.sum(Kind::Get, |_| true).is_empty());
        let ok: Vec<u64> = intervals.done.iter().map(|it| it.rows[PUT].ok).collect();
        assert_eq!(ok, [200, 200, 200, 200, 200, 0, 0, 0]);
        assert_eq!(intervals.done[4].rows[GET].unknown, 1);
        assert_eq!(intervals.done[7].length, Duration::from_millis(700));
        let third = intervals.sum(Kind::Put, |interval| interval.at == 2 * second);
        assert_eq!((third.len(), third.max()), (200, intervals.done[2].rows[PUT].max));
    }
}
