//! Client-side outage detection: finds periods in which operations were pending and none succeeded,
//! and leader changes during them. Writes and reads are tracked separately.
//!
//! * A *wait* starts when an idle client sends an operation, or when one succeeds while others are
//!   pending. It ends with the next success.
//! * A *gap* is a wait of at least the configured minimum length.
//! * An *outage* is a gap that is unusually long for this workload: see
//!   [`OutageTracker::outage_min`].
//! * During an *idle period* no operation is pending, so the cluster's state is unknown.

use std::time::Duration;

use chaos_files::load_report::{GapSummary, Service};
use chaos_files::outage::outage_min_us;
use hdrhistogram::Histogram;
use raft_console::numbers::micros;
use tokio::time::Instant;

/// Maximum number of recorded gaps. The longest gap is tracked regardless.
const GAPS_MAX: usize = 50_000;

/// Nanoseconds in an hour.
const NANOS_PER_HOUR: u64 = 3_600_000_000_000;

/// A period in which operations were pending and none succeeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Gap {
    /// Start of the gap, relative to the start of the run.
    pub at: Duration,
    pub length: Duration,
    /// The leader before the gap.
    pub before: Option<LeaderTerm>,
    /// The leader that served the operation at the end of the gap. `None` if the run ended first.
    pub after: Option<LeaderTerm>,
    /// Time of the first failed attempt in the gap, relative to the start of the run.
    pub first_failure: Option<Duration>,
    /// Time of the first response with a later term, relative to the start of the run.
    pub first_new_term: Option<Duration>,
    /// Number of failed attempts in the gap.
    pub failed_attempts: u64,
}

impl From<Gap> for GapSummary {
    fn from(gap: Gap) -> Self {
        let before = gap.before.unwrap_or(LeaderTerm::UNKNOWN);
        let after = gap.after.unwrap_or(LeaderTerm::UNKNOWN);
        Self {
            at: gap.at,
            length: gap.length,
            leader_before: before.leader,
            term_before: before.term,
            leader_after: after.leader,
            term_after: after.term,
        }
    }
}

/// A leader and its term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaderTerm {
    /// 0 if the response only includes the term, as etcd's do.
    pub leader: u64,
    pub term: u64,
}

impl LeaderTerm {
    /// Reports show an unknown leader and term as 0.
    pub const UNKNOWN: Self = Self { leader: 0, term: 0 };

    pub(crate) fn has_leader(&self) -> bool {
        self.leader != 0
    }
}

/// The results since the last successful operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum OutcomesSinceSuccess {
    /// No operation has completed.
    #[default]
    Nothing,
    /// The cluster rejected every operation.
    OnlyRejections,
    /// At least one operation failed or has an unknown outcome.
    Errors,
}

/// Tracks outages for one class of operations: writes or reads.
#[derive(Clone, Debug)]
pub struct OutageTracker {
    pub(crate) started: Instant,
    /// Minimum length of a recorded gap.
    pub(crate) gap_min: Duration,
    pub(crate) ok: u64,
    /// Number of operations in flight.
    in_flight: u64,
    /// Start of the current wait. Since then, operations have been sent and none has succeeded.
    /// `None` while idle.
    wait_start: Option<Instant>,
    outcomes_since_success: OutcomesSinceSuccess,
    first_failure: Option<Instant>,
    first_new_term: Option<Instant>,
    failed_attempts: u64,
    /// Intervals between consecutive successes, excluding idle time, in nanoseconds.
    success_intervals: Histogram<u64>,
    /// Whether any operation was ever sent.
    has_sent: bool,
    /// Start of the current idle period. `None` during a wait.
    idle_since: Option<Instant>,
    /// Lengths of all idle periods, in nanoseconds.
    idle: Histogram<u64>,
    /// Start and length of each idle period of at least `gap_min`.
    pub(crate) idle_periods: Vec<(Duration, Duration)>,
    pub(crate) leader_term: Option<LeaderTerm>,
    pub longest: Duration,
    pub gaps: Vec<Gap>,
    /// Number of gaps that were not recorded because there were too many.
    pub gaps_left_out: u64,
    /// The lowest latency of a successful operation.
    latency_min: Option<Duration>,
    /// All waits, however short, after which another node was leader or the leader had a new term.
    pub changes: Vec<Gap>,
    /// Whether the last of `gaps` lasted until the end of the run.
    pub ends_in_gap: bool,
}

impl OutageTracker {
    /// `leader_term` is the leader at the start.
    pub(crate) fn new(
        started: Instant,
        leader_term: Option<LeaderTerm>,
        gap_min: Duration,
    ) -> Self {
        Self {
            started,
            gap_min,
            ok: 0,
            in_flight: 0,
            wait_start: None,
            outcomes_since_success: OutcomesSinceSuccess::default(),
            first_failure: None,
            first_new_term: None,
            failed_attempts: 0,
            success_intervals: Histogram::new_with_max(NANOS_PER_HOUR, 2)
                .expect("bounds and precision are valid"),
            has_sent: false,
            idle_since: Some(started),
            idle: Histogram::new_with_max(NANOS_PER_HOUR, 2)
                .expect("bounds and precision are valid"),
            idle_periods: Vec::new(),
            leader_term,
            longest: Duration::ZERO,
            latency_min: None,
            gaps: Vec::new(),
            gaps_left_out: 0,
            changes: Vec::new(),
            ends_in_gap: false,
        }
    }

    /// Records that an operation was sent.
    pub(crate) fn record_start(&mut self, now: Instant) {
        self.in_flight += 1;
        self.has_sent = true;
        self.wait_start.get_or_insert(now);
        self.end_idle(now);
    }

    /// Ends the idle period, because an operation was sent or the run has finished.
    fn end_idle(&mut self, now: Instant) {
        let Some(since) = self.idle_since.take() else { return };
        let length = now.saturating_duration_since(since);
        self.idle.saturating_record(u64::try_from(length.as_nanos()).unwrap_or(u64::MAX));
        if self.gap_min <= length && self.idle_periods.len() < GAPS_MAX {
            self.idle_periods.push((since.saturating_duration_since(self.started), length));
        }
    }

    /// Excludes a client-side stall that just ended from the current wait or idle period.
    pub(crate) fn exclude_stall(&mut self, stall: Duration) {
        self.wait_start = self.wait_start.map(|since| since + stall);
        self.idle_since = self.idle_since.map(|since| since + stall);
    }

    /// Records a failed attempt. `term` is the responding node's term, or 0 if there was no
    /// response.
    pub(crate) fn record_failed_attempt(&mut self, now: Instant, term: u64) {
        self.failed_attempts += 1;
        self.first_failure.get_or_insert(now);
        if self.leader_term.is_some_and(|leader_term| leader_term.term < term) {
            self.first_new_term.get_or_insert(now);
        }
    }

    /// Records a successful operation. `leader_term` is the leader reported in the response, if
    /// any.
    pub(crate) fn record_success(&mut self, now: Instant, leader_term: Option<LeaderTerm>) {
        if let Some(identified) = leader_term.filter(LeaderTerm::has_leader) {
            self.backfill_leader(identified);
        }
        let before = self.leader_term;
        if let Some(leader_term) = leader_term
            && before.is_none_or(|before| before.term < leader_term.term)
        {
            self.leader_term = Some(leader_term);
            self.first_new_term.get_or_insert(now);
        }
        self.end_wait(now, before, self.leader_term, true);

        self.ok += 1;
        self.in_flight = self.in_flight.saturating_sub(1);
        if self.in_flight > 0 {
            self.wait_start = Some(now);
            self.idle_since = None;
        } else {
            self.wait_start = None;
            self.idle_since = Some(now);
        }
        self.outcomes_since_success = OutcomesSinceSuccess::Nothing;
        self.first_failure = None;
        self.first_new_term = None;
        self.failed_attempts = 0;
    }

    /// Records the latency of a successful operation.
    pub(crate) fn record_latency(&mut self, latency: Duration) {
        self.latency_min =
            Some(self.latency_min.map_or(latency, |latency_min| latency_min.min(latency)));
    }

    /// Backfills the leader in its term's records, if the term's first response did not identify
    /// it.
    fn backfill_leader(&mut self, identified: LeaderTerm) {
        let unidentified = Some(LeaderTerm { leader: 0, ..identified });
        if self.leader_term == unidentified {
            let gaps = self.gaps.iter_mut().chain(&mut self.changes);
            let records = gaps.flat_map(|gap| [&mut gap.before, &mut gap.after]);
            for record in records.filter(|record| **record == unidentified) {
                *record = Some(identified);
            }
            self.leader_term = Some(identified);
        }
    }

    /// Records that the cluster rejected an operation.
    pub(crate) fn record_rejection(&mut self) {
        if self.outcomes_since_success == OutcomesSinceSuccess::Nothing {
            self.outcomes_since_success = OutcomesSinceSuccess::OnlyRejections;
        }
        self.in_flight = self.in_flight.saturating_sub(1);
    }

    /// Records an operation that failed or has an unknown outcome.
    pub(crate) fn record_error(&mut self) {
        self.outcomes_since_success = OutcomesSinceSuccess::Errors;
        self.in_flight = self.in_flight.saturating_sub(1);
    }

    /// Ends the run. A wait that lasts until the end of the run is a gap, too.
    pub(crate) fn finish(&mut self, now: Instant) {
        self.end_idle(now);
        self.end_wait(now, self.leader_term, None, false);
    }

    /// Records the current wait. `is_success` is true if a success ends the wait, and false if the
    /// end of the run does.
    fn end_wait(
        &mut self,
        now: Instant,
        before: Option<LeaderTerm>,
        after: Option<LeaderTerm>,
        is_success: bool,
    ) {
        let Some(since) = self.wait_start else { return };
        let length = now.saturating_duration_since(since);
        self.longest = self.longest.max(length);
        let is_between_successes = self.ok > 0 && is_success;
        if is_between_successes {
            self.success_intervals
                .saturating_record(u64::try_from(length.as_nanos()).unwrap_or(u64::MAX));
        } else if self.outcomes_since_success == OutcomesSinceSuccess::OnlyRejections {
            return; // The cluster was available throughout.
        }

        let offset = |at: Instant| at.saturating_duration_since(self.started);
        let gap = Gap {
            at: offset(since),
            length,
            before,
            after: if is_success { after } else { None },
            first_failure: self.first_failure.map(offset),
            first_new_term: self.first_new_term.map(offset),
            failed_attempts: self.failed_attempts,
        };
        if is_success && before != after && self.changes.len() < GAPS_MAX {
            self.changes.push(gap);
        }
        if length < self.gap_min {
            return;
        }
        if self.gaps.len() < GAPS_MAX {
            self.gaps.push(gap);
            self.ends_in_gap = !is_success;
        } else {
            self.gaps_left_out += 1;
        }
    }

    /// Number of leader changes, according to the responses.
    pub fn leader_changes(&self) -> u64 {
        let leader =
            |leader_term: Option<LeaderTerm>| leader_term.map(|leader_term| leader_term.leader);
        let leader_changes =
            self.changes.iter().filter(|gap| leader(gap.before) != leader(gap.after));
        leader_changes.count() as u64
    }

    /// The outage threshold. It exceeds both this workload's normal gap between operations and the
    /// round-trip time, which matters over a WAN.
    pub fn outage_min(&self) -> Duration {
        let round_trip = self.latency_min.unwrap_or_default();
        self.pause_threshold(self.success_intervals.value_at_quantile(0.5)).max(2 * round_trip)
    }

    /// The threshold for an unusual pause, given a median pause of `median_ns`.
    fn pause_threshold(&self, median_ns: u64) -> Duration {
        Duration::from_micros(outage_min_us(median_ns / 1000, micros(self.gap_min)))
    }

    /// Whether a wait of this length is an outage, judging by the run so far.
    pub(crate) fn is_outage(&self, wait: Duration) -> bool {
        self.outage_min() <= wait
    }

    /// Whether no operation has been sent since the last pending one succeeded.
    pub(crate) fn is_idle(&self) -> bool {
        self.wait_start.is_none()
    }

    /// The gaps that are outages.
    pub fn outages(&self) -> impl Iterator<Item = &Gap> {
        let min = self.outage_min();
        self.gaps.iter().filter(move |gap| min <= gap.length)
    }

    /// Computes the availability statistics. `duration` is the run's duration, excluding
    /// client-side stalls.
    pub fn availability(&self, duration: Duration) -> Service {
        let lengths: Vec<Duration> = self.outages().map(|gap| gap.length).collect();
        let total: Duration = lengths.iter().sum();
        let mut total_idle = Duration::ZERO;
        let mut longest_idle = Duration::ZERO;
        for length in self.long_idle_times() {
            total_idle += length;
            longest_idle = longest_idle.max(length);
        }
        let observed_time = duration.saturating_sub(total_idle);
        let down = total.as_secs_f64() / observed_time.as_secs_f64();
        let is_known = self.has_sent && !observed_time.is_zero();
        Service {
            available: is_known.then(|| (1.0 - down).clamp(0.0, 1.0)),
            outages: lengths.len() as u64,
            outage_min: self.outage_min(),
            longest: lengths.into_iter().max().unwrap_or_default(),
            total,
            longest_gap: self.longest,
            unasked: total_idle,
            longest_unasked: longest_idle,
        }
    }

    /// Idle periods that are unusually long for this workload. Availability during them is unknown.
    fn long_idle_times(&self) -> impl Iterator<Item = Duration> {
        let is_known = self.idle.len() >= IDLE_SAMPLES_MIN;
        let min = self.pause_threshold(if is_known { self.idle.value_at_quantile(0.5) } else { 0 });
        self.idle_periods.iter().map(|(_, length)| *length).filter(move |length| min <= *length)
    }

    /// Length of the current wait.
    pub(crate) fn current_wait(&self, now: Instant) -> Duration {
        self.wait_start.map_or(Duration::ZERO, |since| now.saturating_duration_since(since))
    }
}

/// Minimum number of idle periods needed to estimate their normal length.
const IDLE_SAMPLES_MIN: u64 = 4;

#[cfg(test)]
mod tests {
    use super::*;

    const GAP_MIN: Duration = Duration::from_millis(100);
    const FIRST: LeaderTerm = LeaderTerm { leader: 1, term: 1 };
    const SECOND: LeaderTerm = LeaderTerm { leader: 2, term: 4 };

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    fn tracker() -> (Instant, OutageTracker) {
        let start = Instant::now();
        (start, OutageTracker::new(start, Some(FIRST), GAP_MIN))
    }

    /// A cluster that rejects all operations is available. It is unavailable if it never responds,
    /// or if it rejects one write and does not respond to the next.
    #[test]
    fn rejections_alone_are_not_an_outage() {
        let gaps = |ends: &[bool]| {
            let (start, mut tracker) = tracker();
            for rejected in ends {
                tracker.record_start(start);
                if *rejected { tracker.record_rejection() } else { tracker.record_error() }
            }
            tracker.finish(start + ms(400));
            (tracker.gaps.len(), tracker.longest)
        };
        assert_eq!(gaps(&[true, true]), (0, ms(400)), "but no operation succeeded");
        assert_eq!(gaps(&[true, false]), (1, ms(400)));
        assert_eq!(gaps(&[false, true]), (1, ms(400)));

        let (start, mut tracker) = tracker();
        tracker.record_start(start);
        tracker.record_start(start);
        tracker.record_success(start + ms(10), Some(FIRST));
        tracker.record_rejection();
        tracker.record_start(start + ms(20));
        tracker.record_success(start + ms(210), Some(FIRST));
        assert_eq!(tracker.longest, ms(200), "rejections between two successes are a gap");
    }

    #[test]
    fn gap_has_its_times_and_leaders() {
        let (start, mut tracker) = tracker();
        tracker.record_start(start);
        tracker.record_start(start);
        tracker.record_success(start + ms(10), Some(FIRST));
        tracker.record_failed_attempt(start + ms(30), 0);
        tracker.record_failed_attempt(start + ms(200), 4);
        tracker.record_success(start + ms(330), Some(SECOND));
        tracker.record_start(start + ms(330));
        tracker.record_success(start + ms(340), Some(SECOND));
        tracker.record_start(start + ms(340));
        tracker.record_error();
        tracker.finish(start + ms(500));
        let gap = Gap {
            at: ms(10),
            length: ms(320),
            before: Some(FIRST),
            after: Some(SECOND),
            first_failure: Some(ms(30)),
            first_new_term: Some(ms(200)),
            failed_attempts: 2,
        };
        let last = Gap {
            at: ms(340),
            length: ms(160),
            before: Some(SECOND),
            after: None,
            first_failure: None,
            first_new_term: None,
            failed_attempts: 0,
        };
        assert_eq!(tracker.gaps, [gap, last]);
        assert_eq!(tracker.changes, [gap]);
        assert_eq!((tracker.leader_changes(), tracker.longest), (1, ms(320)));
    }

    /// A second without pending operations is not an outage.
    #[test]
    fn idle_time_is_not_a_gap() {
        let (start, mut tracker) = tracker();
        for second in 0..3 {
            let at = start + ms(1000 * second);
            tracker.record_start(at);
            tracker.record_success(at + ms(2), Some(FIRST));
        }
        tracker.finish(start + ms(5000));
        assert_eq!((tracker.gaps.len(), tracker.longest), (0, ms(2)));
    }

    /// While all workers are blocked on writes, they send no reads. Read availability is then
    /// unknown.
    #[test]
    fn unusual_idle_times_are_recorded() {
        let long_idle_times = |lengths: &[u64]| {
            let (start, mut tracker) = tracker();
            let mut now = start;
            for idle in lengths {
                tracker.record_start(now);
                tracker.record_success(now + ms(2), Some(FIRST));
                now += ms(2 + idle);
            }
            tracker.exclude_stall(ms(50));
            tracker.finish(now + ms(50));
            tracker.long_idle_times().collect::<Vec<_>>()
        };
        assert_eq!(long_idle_times(&[1, 1, 1, 5000]), [ms(5000)]);
        assert_eq!(long_idle_times(&[1, 900, 1, 5000, 1, 1, 1]), [ms(900), ms(5000)]);
        assert_eq!(long_idle_times(&[300, 350, 300, 400]), [], "normal for a sparse workload");
        let (start, mut tracker) = tracker();
        tracker.finish(start + ms(700));
        assert_eq!(tracker.long_idle_times().collect::<Vec<_>>(), [ms(700)], "nothing was sent");
    }

    /// If an operation usually succeeds every 50 ms, a pause of 300 ms is not unusual.
    #[test]
    fn outage_is_longer_than_the_usual_pauses() {
        let (start, mut tracker) = tracker();
        tracker.record_start(start);
        let mut now = start;
        for length in [50, 50, 50, 300, 50, 1500, 50] {
            tracker.record_start(start);
            now += ms(length);
            tracker.record_success(now, Some(FIRST));
        }
        assert_eq!(tracker.gaps.len(), 2);
        let lengths: Vec<Duration> = tracker.outages().map(|gap| gap.length).collect();
        assert_eq!(lengths, [ms(1500)]);
    }

    /// Ten clients send concurrently, and each response takes 200 ms.
    #[test]
    fn wan_latency_is_not_an_outage() {
        let (mut now, mut tracker) = tracker();
        for latency in [200, 200, 500, 200].map(ms) {
            (0..10).for_each(|_| tracker.record_start(now));
            now += latency;
            (0..10).for_each(|_| tracker.record_success(now, Some(FIRST)));
            tracker.record_latency(latency);
        }
        let lengths: Vec<Duration> = tracker.outages().map(|gap| gap.length).collect();
        assert_eq!(lengths, [ms(500)]);
    }

    #[test]
    fn failover_ends_with_the_new_term_even_if_its_leader_is_named_later() {
        let (start, mut tracker) = tracker();
        tracker.record_start(start);
        tracker.record_start(start);
        tracker.record_success(start + ms(900), Some(LeaderTerm { leader: 0, ..SECOND }));
        tracker.record_success(start + ms(930), Some(SECOND));
        let changes: Vec<_> = tracker.changes.iter().map(|gap| (gap.length, gap.after)).collect();
        assert_eq!(changes, [(ms(900), Some(SECOND))]);
        assert_eq!((&tracker.gaps, tracker.leader_changes()), (&tracker.changes, 1));
    }

    /// A late response from an old leader must not count as two leader changes.
    #[test]
    fn stale_term_response_is_not_a_leader_change() {
        let (start, mut tracker) = tracker();
        for (leader, term) in [(2, 2), (1, 1), (2, 2)] {
            tracker.record_start(start);
            tracker.record_success(start, Some(LeaderTerm { leader, term }));
        }
        assert_eq!(tracker.leader_changes(), 1);
    }
}
