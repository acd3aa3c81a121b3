//! Records the results of all workers: latencies, outcomes, and periods in which no operation
//! succeeded.
//!
//! All workers share a single recorder. Separate histograms for a thousand workers would need
//! hundreds of megabytes. All workers run on the same thread, so they never wait for the lock.

use std::time::Duration;

use chaos_files::progress::Health;
use hdrhistogram::Histogram;
use tokio::time::Instant;

use super::intervals::{Intervals, histogram, nanos};
use super::omission::{Completion, Sender, Waits};
use super::outages::{LeaderTerm, OutageTracker};
use super::phases::PhaseTracker;
use super::recent::RecentLoad;
use super::reported_leader::ReportedLeader;
use super::stall::{StallDetector, total_suspend_time};
use crate::load::operation::{Kind, Mix, OpError};

/// Maximum number of different error messages that are kept.
const MESSAGES_MAX: usize = 3;

/// Time resolution of the report's availability and throughput charts.
pub const SLOT: Duration = Duration::from_millis(100);

/// The measurements of a successful operation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Success {
    /// Due time of the operation. In a closed loop, this is the time at which it was sent.
    pub(crate) due_at: Instant,
    /// Time of the first attempt.
    pub(crate) sent: Instant,
    pub(crate) attempts: u32,
    /// The leader according to the response.
    pub(crate) leader_term: Option<LeaderTerm>,
    /// Whether the operation succeeded but had no result: a get of a missing key, or a
    /// compare-and-swap that found another value.
    pub(crate) is_miss: bool,
}

/// The results for one operation type over the whole run.
#[derive(Clone, Debug)]
pub struct OpStats {
    pub kind: Kind,
    pub ok: u64,
    pub failed: u64,
    pub unknown: u64,
    /// Number of operations that failed with permission denied.
    denied: u64,
    pub misses: u64,
    /// Service times, from first attempt to response, in nanoseconds. Recorded only in an open
    /// loop, where latency is measured from the due time.
    pub service: Option<Histogram<u64>>,
}

#[derive(Debug)]
pub struct Recorder {
    pub(crate) started: Instant,
    pub op_stats: Vec<OpStats>,
    pub intervals: Intervals,
    pub writes: OutageTracker,
    pub reads: OutageTracker,
    pub phases: PhaseTracker,
    /// The leader according to the supervisor, if the responses name none.
    reported_leader: Option<ReportedLeader>,
    /// Number of successful operations in each [`SLOT`] of the run.
    pub slots: Vec<u32>,
    /// Number of successful reads in each slot.
    pub read_slots: Vec<u32>,
    /// Number of operations in flight.
    pub(crate) in_flight: u64,
    /// Number of open-loop operations that no worker could send in time.
    pub dropped: u64,
    /// Delays between the due time and the first attempt, in nanoseconds.
    pub lag: Option<Histogram<u64>>,
    /// How long the clients waited for responses. Recorded only in a closed loop.
    pub waits: Option<Waits>,
    /// Number of retries of successful operations.
    pub(crate) retries: u64,
    /// The longest time from the first attempt of an operation to its success.
    pub(crate) latency_max: Duration,
    /// The highest log index in a linearizable response.
    pub(crate) highest_index: u64,
    /// Descriptions of responses that prove data loss.
    pub forgotten: Vec<String>,
    last_end: Instant,
    /// The run lasts at least until this time, even if its last operation ended before.
    pub(crate) earliest_end: Instant,
    /// Whether all operations have completed.
    is_finished: bool,
    /// Detects stalls of this process.
    pub stall_detector: StallDetector,
    /// The first error messages.
    pub messages: Vec<String>,
    /// Whether the run ended because no operation had succeeded for too long.
    pub gave_up: bool,
    /// The results that the supervisor has not received yet. `None` if no supervisor is listening.
    pub(crate) recent: Option<RecentLoad>,
}

/// The settings of a recorder.
#[derive(Clone, Debug)]
pub(crate) struct RecorderSettings {
    pub(crate) started: Instant,
    /// The leader at the start.
    pub(crate) leader_term: Option<LeaderTerm>,
    pub(crate) mix: Mix,
    pub(crate) gap_min: Duration,
    pub(crate) interval: Duration,
    /// Whether the run is an open loop.
    pub(crate) open_loop: bool,
}

impl Recorder {
    pub(crate) fn new(settings: RecorderSettings) -> Self {
        let RecorderSettings { started, leader_term, mix, gap_min, interval, open_loop } = settings;
        let kinds: Vec<Kind> = mix.kinds().collect();
        let stats = |kind: &Kind| OpStats {
            kind: *kind,
            ok: 0,
            failed: 0,
            unknown: 0,
            denied: 0,
            misses: 0,
            service: open_loop.then(histogram),
        };
        let tracker = OutageTracker::new(started, leader_term, gap_min);
        Self {
            started,
            op_stats: kinds.iter().map(stats).collect(),
            intervals: Intervals::new(interval, kinds),
            writes: tracker.clone(),
            reads: tracker,
            phases: PhaseTracker::default(),
            reported_leader: None,
            slots: Vec::new(),
            read_slots: Vec::new(),
            in_flight: 0,
            dropped: 0,
            lag: open_loop.then(histogram),
            waits: (!open_loop).then(|| Waits::new(gap_min)),
            retries: 0,
            latency_max: Duration::ZERO,
            highest_index: 0,
            forgotten: Vec::new(),
            last_end: started,
            earliest_end: started,
            is_finished: false,
            stall_detector: StallDetector::new(started, total_suspend_time()),
            messages: Vec::new(),
            gave_up: false,
            recent: None,
        }
    }

    /// Records that this process is running. A preceding stall does not count as waiting time.
    pub(crate) fn tick(&mut self, now: Instant) {
        if let Some(stall) = self.stall_detector.tick(now) {
            self.writes.exclude_stall(stall);
            self.reads.exclude_stall(stall);
            if let Some(recent) = &mut self.recent {
                recent.record_stall(stall);
            }
        }
    }

    /// Records a periodic clock reading. `suspend_time` is the machine's total suspend time since
    /// boot.
    pub(crate) fn record_clocks(&mut self, now: Instant, suspend_time: Duration) {
        self.tick(now);
        self.stall_detector.record_suspend_time(now, suspend_time);
    }

    /// Records that an operation due at `due_at` was sent. Any delay so far was in this process,
    /// not in the cluster.
    pub(crate) fn record_start(&mut self, kind: Kind, due_at: Instant, now: Instant) {
        self.tick(now);
        self.advance_idle_phase(now);
        self.in_flight += 1;
        self.tracker_mut(kind).record_start(now);
        if let Some(lag) = &mut self.lag {
            lag.saturating_record(nanos(now.saturating_duration_since(due_at)));
        }
    }

    /// Records the health reported by the supervisor. `since` is relative to the start of the run.
    pub(crate) fn set_health(&mut self, now: Instant, health: Option<Health>, since: Duration) {
        self.tick(now);
        self.advance_idle_phase(now);
        self.phases.set_health(health, since);
    }

    /// Records the leader that the supervisor reports, for a system whose responses name none.
    pub(crate) fn set_leader(&mut self, leader: LeaderTerm, vacant_since: Duration) {
        let reported = self.reported_leader.get_or_insert_with(|| ReportedLeader::new(leader));
        reported.report(leader, vacant_since);
        self.writes.leader_term = Some(leader);
        self.reads.leader_term = Some(leader);
    }

    /// If the client is idle, assigns the elapsed time to the current phase, so that it is not
    /// charged to a later failover or outage.
    fn advance_idle_phase(&mut self, now: Instant) {
        if self.primary().is_idle() {
            self.phases.advance(now - self.started);
        }
    }

    /// Records a failed attempt. `term` is the responding node's term, or 0 if there was no
    /// response.
    pub(crate) fn record_failed_attempt(&mut self, now: Instant, write: bool, term: u64) {
        self.tick(now);
        if write {
            self.writes.record_failed_attempt(now, term);
        } else {
            self.reads.record_failed_attempt(now, term);
        }
    }

    /// Records the log index of a linearizable response. `before` is the highest index known when
    /// the request was sent. A lower index proves that the cluster has lost committed entries.
    /// `index` is 0 if the response has none.
    pub(crate) fn record_index(&mut self, now: Instant, before: u64, index: u64) {
        if index > 0 && index < before && self.forgotten.len() < MESSAGES_MAX {
            let at = now.saturating_duration_since(self.started).as_secs_f64();
            self.forgotten
                .push(format!("at {at:.1} s the log was at index {index}, after index {before}"));
        }
        self.highest_index = self.highest_index.max(index);
    }

    pub(crate) fn record_success(&mut self, now: Instant, kind: Kind, success: &Success) {
        let Success { due_at, sent, attempts, leader_term, is_miss } = *success;
        let at = self.end_operation(now);
        let elapsed_since = |from: Instant| nanos(self.stall_detector.active_time(from, now));
        let since_due = elapsed_since(due_at);
        let since_sent = elapsed_since(sent);
        self.intervals.record(kind, since_due);
        self.latency_max = self.latency_max.max(Duration::from_nanos(since_sent));
        let retries = u64::from(attempts.saturating_sub(1));
        self.intervals.row(kind).retries += retries;
        self.retries += retries;

        let tracker = self.tracker_mut(kind);
        let gap = tracker.current_wait(now);
        let failovers_before = tracker.changes.len();
        tracker.record_success(now, leader_term);
        tracker.record_latency(Duration::from_nanos(since_sent));
        let is_failover = tracker.changes.len() > failovers_before;

        let is_primary = kind.is_read() == self.has_only_reads();
        if is_primary && (is_failover || self.primary().gap_min <= gap) {
            let is_unexplained =
                is_failover && !self.phases.knows_quorum() && self.primary().is_outage(gap);
            if is_unexplained {
                self.phases.record_unexplained_election(at, gap);
            }
            self.phases.end_wait(at, gap, is_failover && !is_unexplained);
            if is_failover || self.primary().is_outage(gap) {
                self.phases.record_interruption();
            }
        }
        self.phases.record(due_at - self.started, Some(Duration::from_nanos(since_due)));
        if is_primary {
            self.phases.record_progress(at);
            let reported = self.reported_leader.as_mut();
            if let Some(failover) = reported.and_then(|reported| reported.end_wait(at, gap)) {
                self.phases.record_late_failover(failover.length);
                self.tracker_mut(kind).changes.push(failover);
            }
        }

        if let Some(recent) = &mut self.recent {
            recent.record_success(now, kind, since_due, gap);
            if is_failover && !kind.is_read() {
                recent.record_failover(now, gap);
            }
        }

        let stats = self.stats_mut(kind);
        stats.ok += 1;
        stats.misses += u64::from(is_miss);
        if let Some(service) = &mut stats.service {
            service.saturating_record(since_sent);
        }
        let slot = usize::try_from(at.as_millis() / SLOT.as_millis()).unwrap_or(usize::MAX);
        increment_slot(&mut self.slots, slot);
        if kind.is_read() {
            increment_slot(&mut self.read_slots, slot);
        }
    }

    /// Records the end of an operation that did not succeed. `sent` is the time of its first
    /// attempt.
    pub(crate) fn record_error(
        &mut self,
        now: Instant,
        kind: Kind,
        sent: Instant,
        error: &OpError,
    ) {
        self.end_operation(now);
        self.phases.record(sent - self.started, None);
        if error.is_rejection() {
            self.tracker_mut(kind).record_rejection();
        } else {
            self.tracker_mut(kind).record_error();
        }

        let is_unknown = matches!(error, OpError::Unknown(_));
        if let Some(recent) = &mut self.recent {
            recent.record_error(is_unknown);
        }
        let stats = self.stats_mut(kind);
        stats.unknown += u64::from(is_unknown);
        stats.failed += u64::from(!is_unknown);
        stats.denied += u64::from(matches!(error, OpError::Denied(_)));
        let row = self.intervals.row(kind);
        row.unknown += u64::from(is_unknown);
        row.failed += u64::from(!is_unknown);

        let message = error.text();
        if self.messages.len() < MESSAGES_MAX && !self.messages.iter().any(|known| known == message)
        {
            self.messages.push(message.to_owned());
        }
    }

    /// Records how long an operation held up its client, after the result itself.
    pub(crate) fn record_wait(
        &mut self,
        sender: Sender,
        sent: Instant,
        now: Instant,
        completion: Completion,
    ) {
        if let Some(waits) = &mut self.waits {
            waits.record(sender, sent, now, completion, &self.stall_detector);
        }
    }

    /// Whether some operation type was denied permission and has never succeeded.
    pub fn is_permission_denied(&self) -> bool {
        self.op_stats.iter().any(|stats| stats.denied > 0 && stats.ok == 0)
    }

    /// Completes the records at the end of the run.
    pub(crate) fn finish(&mut self) {
        let end = self.last_end;
        self.writes.finish(end);
        self.reads.finish(end);
        let primary = self.primary();
        let wait = primary.current_wait(end);
        let outage = (primary.ends_in_gap && primary.is_outage(wait)).then_some(wait);
        self.phases.finish(self.elapsed(), outage);
        let leader_term = self.leader_term();
        self.intervals.finish(self.elapsed(), leader_term);
        self.is_finished = true;
    }

    /// How long operations have been pending without any success.
    pub(crate) fn pending_for(&mut self, now: Instant) -> Duration {
        self.tick(now);
        if self.is_finished {
            return Duration::ZERO;
        }
        match (self.writes.current_wait(now), self.reads.current_wait(now)) {
            // A wait of zero means that no such operation is pending.
            (Duration::ZERO, reads) => reads,
            (writes, Duration::ZERO) => writes,
            (writes, reads) => writes.min(reads),
        }
    }

    /// The longest time in which writes or reads were pending without any success.
    pub(crate) fn longest_gap(&self, now: Instant) -> Duration {
        let longest = |tracker: &OutageTracker| tracker.longest.max(tracker.current_wait(now));
        longest(&self.writes).max(longest(&self.reads))
    }

    /// Time from the start until now. It stops growing when all operations have ended, although the
    /// run may still be completing its history.
    pub(crate) fn elapsed_until(&self, now: Instant) -> Duration {
        if self.is_finished { self.elapsed() } else { now.saturating_duration_since(self.started) }
    }

    /// Duration of the run.
    pub fn elapsed(&self) -> Duration {
        self.last_end.max(self.earliest_end).saturating_duration_since(self.started)
    }

    /// Time from the start until the last operation completed, excluding stalls of this process.
    pub fn active_time(&self) -> Duration {
        self.stall_detector.active_time(self.started, self.last_end)
    }

    fn has_only_reads(&self) -> bool {
        self.intervals.kinds.iter().all(|kind| kind.is_read())
    }

    /// The class of operations whose outages the report shows first: writes, or reads if there are
    /// no writes.
    pub fn primary(&self) -> &OutageTracker {
        if self.has_only_reads() { &self.reads } else { &self.writes }
    }

    /// The leader of the latest known term.
    pub(crate) fn leader_term(&self) -> Option<LeaderTerm> {
        [self.writes.leader_term, self.reads.leader_term]
            .into_iter()
            .flatten()
            .max_by_key(|leader_term| leader_term.term)
    }

    pub fn sum(&self, count: impl Fn(&OpStats) -> u64) -> u64 {
        self.op_stats.iter().map(count).sum()
    }

    /// Closes the intervals that end before this time.
    pub(crate) fn roll(&mut self, now: Instant) {
        let at = now.saturating_duration_since(self.started);
        self.intervals.roll(at, self.in_flight, self.leader_term());
    }

    /// Records the end of an operation. Returns the time since the start of the run.
    fn end_operation(&mut self, now: Instant) -> Duration {
        self.tick(now);
        self.roll(now);
        self.in_flight = self.in_flight.saturating_sub(1);
        self.last_end = self.last_end.max(now);
        now.saturating_duration_since(self.started)
    }

    fn tracker_mut(&mut self, kind: Kind) -> &mut OutageTracker {
        if kind.is_read() { &mut self.reads } else { &mut self.writes }
    }

    fn stats_mut(&mut self, kind: Kind) -> &mut OpStats {
        let stats = self.op_stats.iter_mut().find(|stats| stats.kind == kind);
        stats.expect("the operation type is in the mix")
    }
}

fn increment_slot(slots: &mut Vec<u32>, slot: usize) {
    if slots.len() <= slot {
        slots.resize(slot + 1, 0);
    }
    slots[slot] += 1;
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    fn recorder(open_loop: bool) -> (Instant, Recorder) {
        let started = Instant::now();
        let mix = "put=1,get=1".parse().unwrap();
        let gap_min = ms(100);
        let interval = ms(1000);
        let settings =
            RecorderSettings { started, leader_term: None, mix, gap_min, interval, open_loop };
        (started, Recorder::new(settings))
    }

    #[test]
    fn an_outage_with_a_new_term_is_a_failover_only_if_the_quorum_is_known() {
        for (cannot_probe, wait_ms, is_failover) in
            [(false, 3000, true), (true, 3000, false), (true, 20, true)]
        {
            let (mut now, mut recorder) = recorder(false);
            recorder.phases.cannot_probe = cannot_probe;
            for (term, wait_ms) in [(1, 1), (1, 1), (1, 1), (2, wait_ms)] {
                let sent = now;
                recorder.record_start(Kind::Put, sent, sent);
                for _ in 0..wait_ms {
                    now += ms(1);
                    recorder.tick(now);
                }
                let leader_term = Some(LeaderTerm { leader: 0, term });
                let success =
                    Success { due_at: sent, sent, attempts: 1, leader_term, is_miss: false };
                recorder.record_success(now, Kind::Put, &success);
            }
            let report = recorder.phases.report(ms(100), false);
            assert_eq!(report.unexplained_elections.is_empty(), is_failover, "{wait_ms} ms");
        }
    }

    /// An operation waiting for a free worker is late, but that is not a cluster outage.
    #[test]
    fn waiting_for_a_worker_is_not_an_outage() {
        let (started, mut recorder) = recorder(true);
        for second in 1..5 {
            let due = started + ms(1000 * second - 900);
            (0..18).for_each(|tick| recorder.tick(due + ms(50 * tick)));
            let sent = due + ms(900);
            recorder.record_start(Kind::Get, due, sent);
            let success =
                Success { due_at: due, sent, attempts: 1, leader_term: None, is_miss: false };
            recorder.record_success(sent + ms(2), Kind::Get, &success);
        }
        recorder.finish();
        assert_eq!((recorder.reads.gaps.len(), recorder.reads.longest), (0, ms(2)));
        assert!(
            ms(902) <= Duration::from_nanos(recorder.intervals.sum(Kind::Get, &|_| true).max())
        );
    }

    /// The process is stopped for three seconds. Meanwhile a write is in flight, and another
    /// operation is due.
    #[test]
    fn client_stall_is_not_an_outage() {
        let (started, mut recorder) = recorder(true);
        recorder.recent = Some(RecentLoad::new(started));
        let sent = started + ms(10);
        recorder.record_start(Kind::Put, sent, sent);
        recorder.tick(started + ms(50));
        let woken = started + ms(3050);
        let success =
            Success { due_at: sent, sent, attempts: 1, leader_term: None, is_miss: false };
        recorder.record_success(woken, Kind::Put, &success);
        recorder.record_start(Kind::Get, started + ms(1000), woken);
        let due_at = started + ms(1000);
        let success =
            Success { due_at, sent: woken, attempts: 1, leader_term: None, is_miss: false };
        recorder.record_success(woken + ms(5), Kind::Get, &success);
        recorder.finish();
        assert_eq!(recorder.stall_detector.stalls.len(), 1);
        assert_eq!(recorder.active_time(), ms(55));
        assert_eq!((recorder.writes.gaps.len(), recorder.writes.longest), (0, ms(40)));
        let longest = |kind| recorder.intervals.sum(kind, &|_| true).max() / 1_000_000;
        assert_eq!([longest(Kind::Put), longest(Kind::Get)], [40, 5]);
        let progress = recorder.recent.unwrap().progress(woken, &recorder.writes, |_| 0);
        assert_eq!(progress.stalled_us, 3_000_000);
    }

    /// Concurrent writes may complete in any order, but a write sent after another has completed
    /// must have a higher index.
    #[test]
    fn log_index_regression_is_detected() {
        let (started, mut recorder) = recorder(false);
        recorder.record_index(started, 0, 9);
        recorder.record_index(started, 0, 8);
        recorder.record_index(started, 9, 10);
        recorder.record_index(started, 9, 0);
        assert_eq!(recorder.forgotten, [""; 0]);
        let before = recorder.highest_index;
        recorder.record_index(started + ms(3000), before, 4);
        assert_eq!(recorder.forgotten, ["at 3.0 s the log was at index 4, after index 10"]);
    }

    #[test]
    fn operation_types_are_counted_separately() {
        let (started, mut recorder) = recorder(true);
        let due = started + ms(10);
        let sent = due + ms(5);
        recorder.record_start(Kind::Put, due, sent);
        let success = Success { due_at: due, sent, attempts: 3, leader_term: None, is_miss: false };
        recorder.record_success(sent + ms(2), Kind::Put, &success);
        recorder.record_start(Kind::Get, due, sent);
        (1..30).for_each(|tick| recorder.tick(sent + ms(50 * tick)));
        recorder.record_error(
            sent + ms(1500),
            Kind::Get,
            sent,
            &OpError::Failed("no leader".into()),
        );
        let later = sent + ms(9000);
        assert!(ms(9000) <= recorder.elapsed_until(later));
        recorder.finish();
        let live = (recorder.elapsed_until(later), recorder.pending_for(later));
        assert_eq!(live, (recorder.elapsed(), Duration::ZERO), "the history is being completed");
        let counts: Vec<_> = recorder
            .op_stats
            .iter()
            .map(|stats| (stats.kind, stats.ok, stats.failed, stats.unknown))
            .collect();
        assert_eq!(counts, [(Kind::Put, 1, 0, 0), (Kind::Get, 0, 1, 0)]);
        let close = |value: u64, ms: u64| value.abs_diff(ms * 1_000_000) < 10_000;
        let put = recorder.intervals.sum(Kind::Put, &|_| true);
        assert!(close(put.max(), 7), "counted from when it was due: {}", put.max());
        let service = recorder.op_stats[0].service.as_ref().unwrap();
        assert!(close(service.max(), 2), "counted from when it was sent: {}", service.max());
        assert!(close(recorder.lag.as_ref().unwrap().max(), 5));
        assert_eq!(recorder.retries, 2);
        assert_eq!((recorder.slots.len(), recorder.slots.iter().sum::<u32>()), (1, 1));
        assert_eq!(recorder.intervals.done.len(), 2);
        assert_eq!(recorder.reads.gaps.len(), 1, "a read without a response");
        assert!(recorder.writes.gaps.is_empty());
    }
}
