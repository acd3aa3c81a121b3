//! Accumulates results between progress updates to the supervisor (`chaos-ctl`).

use std::time::Duration;

use chaos_files::outage::{SHORT_PAUSE_US, Window};
use chaos_files::progress::{BenchProgress, PAUSES_MAX, WriteCounts};
use hdrhistogram::Histogram;
use raft_console::numbers::micros;
use tokio::time::Instant;

use super::intervals::LATENCY_MAX;
use super::outages::OutageTracker;
use crate::load::operation::Kind;

/// The results since the last progress update sent to the supervisor.
#[derive(Debug)]
pub(crate) struct RecentLoad {
    since: Instant,
    writes: u64,
    reads: u64,
    failed: u64,
    unknown: u64,
    /// Latencies in nanoseconds.
    latencies: Histogram<u64>,
    /// Length and end of the longest period in which writes were pending and none was acknowledged.
    longest_gap: Option<(Duration, Instant)>,
    /// The longest such period that ended with a new leader or term.
    failover: Option<(Duration, Instant)>,
    /// All such periods, except very short ones.
    pauses: Vec<(Duration, Instant)>,
    /// The completed writes of each node's clients.
    node_writes: Vec<WriteCounts>,
    /// How long this process was stalled.
    stalled: Duration,
}

impl RecentLoad {
    pub(crate) fn new(since: Instant) -> Self {
        let latencies = Histogram::new_with_max(LATENCY_MAX, 2);
        Self {
            since,
            writes: 0,
            reads: 0,
            failed: 0,
            unknown: 0,
            latencies: latencies.expect("bounds and precision are valid"),
            longest_gap: None,
            failover: None,
            pauses: Vec::new(),
            node_writes: Vec::new(),
            stalled: Duration::ZERO,
        }
    }

    /// Records a successful operation. `gap` is the time without an acknowledged write until now.
    pub(crate) fn record_success(
        &mut self,
        now: Instant,
        kind: Kind,
        latency_ns: u64,
        gap: Duration,
    ) {
        self.latencies.saturating_record(latency_ns);
        if kind.is_read() {
            self.reads += 1;
            return;
        }
        self.writes += 1;
        self.longest_gap = self.longest_gap.max(Some((gap, now)));
        if SHORT_PAUSE_US <= micros(gap) && self.pauses.len() < PAUSES_MAX {
            self.pauses.push((gap, now));
        }
    }

    /// Records that a write gap ended with a new leader or term.
    pub(crate) fn record_failover(&mut self, now: Instant, gap: Duration) {
        self.failover = self.failover.max(Some((gap, now)));
    }

    /// Records the result of a write by a client that is pinned to the node with this index.
    pub(crate) fn record_node_write(&mut self, index: usize, is_ok: bool) {
        if self.node_writes.len() <= index {
            self.node_writes.resize(index + 1, WriteCounts::default());
        }
        self.node_writes[index].ok += u64::from(is_ok);
        self.node_writes[index].failed += u64::from(!is_ok);
    }

    /// Records a stall of this process.
    pub(crate) fn record_stall(&mut self, stall: Duration) {
        self.stalled += stall;
    }

    /// Records an operation that did not succeed.
    pub(crate) fn record_error(&mut self, is_unknown: bool) {
        if is_unknown {
            self.unknown += 1;
        } else {
            self.failed += 1;
        }
    }

    /// The results so far. `mono_us` converts a time to the machine's monotonic clock.
    pub(crate) fn progress(
        &self,
        now: Instant,
        writes: &OutageTracker,
        mono_us: impl Fn(Instant) -> u64,
    ) -> BenchProgress {
        let latency = |quantile| {
            let nanos = self.latencies.value_at_quantile(quantile);
            (!self.latencies.is_empty()).then_some(nanos / 1000)
        };
        let pauses = self.pauses.iter().map(|(length, end)| (mono_us(*end), micros(*length)));
        BenchProgress {
            mono_us: mono_us(now),
            length_us: micros(now.saturating_duration_since(self.since)),
            writes: self.writes,
            reads: self.reads,
            failed: self.failed,
            unknown: self.unknown,
            p50_us: latency(0.5),
            p99_us: latency(0.99),
            max_us: latency(1.0),
            gap_us: self.longest_gap.map_or(0, |(length, _)| micros(length)),
            gap_end_us: self.longest_gap.map_or(0, |(_, end)| mono_us(end)),
            waiting_us: micros(writes.current_wait(now)),
            stalled_us: micros(self.stalled),
            failover: self.failover.map(|(gap, end)| Window::ending_at(mono_us(end), micros(gap))),
            outage_min_us: Some(micros(writes.outage_min())),
            started_us: Some(mono_us(writes.started)),
            pauses_us: Some(pauses.collect()),
            node_writes: self.node_writes.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_has_the_pauses_and_the_failover() {
        let start = Instant::now();
        let ms = Duration::from_millis;
        let mut recent = RecentLoad::new(start);
        recent.record_success(start + ms(10), Kind::Put, 2_000_000, ms(3));
        recent.record_success(start + ms(58), Kind::Put, 48_000_000, ms(48));
        recent.record_success(start + ms(60), Kind::Put, 2_000_000, ms(1));
        recent.record_success(start + ms(90), Kind::Get, 2_000_000, ms(500));
        recent.record_error(true);
        recent.record_error(false);
        let mono_us = |at: Instant| 7_000_000 + micros(at - start);
        recent.record_failover(start + ms(10), ms(3));
        let mut writes = OutageTracker::new(start, None, ms(100));
        writes.record_start(start + ms(60));
        let line = recent.progress(start + ms(100), &writes, mono_us);
        assert_eq!(line.failover, Some(Window { from_us: 7_007_000, to_us: 7_010_000 }));
        assert_eq!(line.pauses_us, Some(vec![(7_010_000, 3000), (7_058_000, 48_000)]));
        assert_eq!(line.outage_min_us, Some(100_000));
        assert_eq!((line.mono_us, line.length_us), (7_100_000, 100_000));
        assert_eq!((line.writes, line.reads, line.failed, line.unknown), (3, 1, 1, 1));
        assert_eq!((line.gap_us, line.gap_end_us, line.waiting_us), (48_000, 7_058_000, 40_000));
        assert!(line.p50_us.unwrap().abs_diff(2000) < 50 && Some(48_000) <= line.max_us);
        let nothing = RecentLoad::new(start).progress(start, &writes, mono_us);
        assert_eq!((nothing.p50_us, nothing.gap_us, nothing.gap_end_us), (None, 0, 0));
    }
}
