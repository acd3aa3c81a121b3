//! Turns the measurements of a run into its summary.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use chaos_files::load_report::{GapSummary, SCHEMA};
use hdrhistogram::Histogram;
use raft_sdk::{Counters, FaultKind};

use super::Bench;
use crate::check::worker::Worker;
use crate::measure::failover::{FaultEvent, failovers};
use crate::measure::intervals::{PackedLatencies, histogram};
use crate::measure::latency::{bins, percentiles};
use crate::measure::recorder::{KindTally, Recorder};
use crate::measure::variation::variation;
use crate::report::summary::{Load, OpSummary, Slices, Summary};
use crate::report::verdict::SESSION_GONE;
use crate::report::warnings::{Conditions, warnings};
use crate::target::cpu::Cpu;
use crate::target::scripts::Scripts;

impl Bench {
    pub(super) fn summarise(
        &self,
        workers: &[Worker],
        events: Vec<FaultEvent>,
        cpu: Cpu,
    ) -> Summary {
        let shared = &*self.shared;
        let busy = self.meter.other_processes.read();
        let Counters { retries, duplicates, faults } = shared.target.counters();
        let before = &self.counters_before;
        let mut recorder = shared.recorder();
        let errors = errors_since(before, faults);
        let elapsed = recorder.elapsed();
        let primary = recorder.primary();
        let unsteady = unsteady(&recorder, &events);
        let all = whole(&recorder);
        let ok = recorder.sum(|tally| tally.ok);
        let has_writes = recorder.tallies.iter().any(|tally| !tally.kind.is_read());
        let has_reads = recorder.tallies.iter().any(|tally| tally.kind.is_read());
        let stopped_itself = recorder.gave_up || shared.saw_faults.load(Ordering::Relaxed);
        let mut summary = Summary {
            schema: SCHEMA,
            load: self.load(),
            connections_used: self.connections_used(workers),
            cluster: self.cluster.clone(),
            client_debug_build: cfg!(debug_assertions),
            interrupted: shared.stop.is_cancelled() && !stopped_itself,
            gave_up: recorder.gave_up,
            is_permission_denied: recorder.is_permission_denied(),
            ok,
            failed: recorder.sum(|tally| tally.failed),
            unknown: recorder.sum(|tally| tally.unknown),
            dropped: recorder.dropped,
            retries: retries - before.retries,
            duplicates: duplicates - before.duplicates,
            started_mono_us: shared.started_mono_us,
            started_at: shared.started_at,
            elapsed,
            ops_per_s: if elapsed.is_zero() { 0.0 } else { per_second(ok, elapsed) },
            latency_us: percentiles(&all),
            ops: recorder.tallies.iter().map(|tally| op(tally, &recorder, &unsteady)).collect(),
            variation: variation(&recorder.intervals),
            histogram: bins(&all),
            empty_trip_us: shared.round_trips.as_ref().map(percentiles),
            busy_percent: busy.map(|busy| busy.percent),
            cpu: cpu.with_leader(recorder.leader_term()),
            schedule_lag_us: recorder.lag.as_ref().map(percentiles),
            writes: has_writes.then(|| recorder.writes.service(recorder.awake())),
            reads: has_reads.then(|| recorder.reads.service(recorder.awake())),
            longest_gap: primary.longest,
            gap_min: shared.plan.gap_min,
            gaps: primary.gaps.iter().copied().map(GapSummary::from).collect(),
            gaps_left_out: primary.gaps_left_out,
            read_gaps: recorder.reads.gaps.iter().copied().map(GapSummary::from).collect(),
            read_gaps_left_out: recorder.reads.gaps_left_out,
            leader_changes: primary.leader_changes(),
            failovers: failovers(&primary.changes, &events),
            phases: recorder.phases.report(primary.outage_min(), has_errors(&recorder, &errors)),
            stalls: recorder.stall_detector.stalls.clone(),
            events,
            forgotten: forgotten(&recorder, &errors),
            errors,
            messages: recorder.messages.clone(),
            verify: None,
            lost_at_us: Vec::new(),
            client_exits: None,
            warmup_writes: 0,
            history_error: None,
            expectations: Vec::new(),
            warnings: Vec::new(),
            slices: Arc::default(),
            wrong_client: None,
        };
        summary.slices = Arc::new(take_slices(&mut recorder));
        summary.warnings = warnings(&summary, self.conditions());
        summary
    }

    fn conditions(&self) -> Conditions {
        Conditions {
            reaches_leader: self.reaches_leader,
            has_added_clients: self.shared.target.scripts().is_some_and(Scripts::has_added_clients),
        }
    }

    fn connections_used(&self, workers: &[Worker]) -> Option<usize> {
        let connections = self.shared.target.connections();
        let senders = workers.iter().filter(|worker| worker.has_sent());
        let clients = senders.map(|worker| self.shared.plan.client_of(worker.id));
        (connections > 0).then(|| clients.map(|id| id % connections).collect::<BTreeSet<_>>().len())
    }

    fn load(&self) -> Load {
        Load::of(&self.shared.plan, &self.shared.extras, self.shared.target.connections())
    }
}

/// Failed attempts by error type, excluding those before the run.
fn errors_since(before: &Counters, faults: Vec<(FaultKind, u64)>) -> BTreeMap<&'static str, u64> {
    let earlier = |kind| before.faults.iter().find(|(k, _)| *k == kind).map_or(0, |(_, n)| *n);
    let errors = faults.into_iter().map(|(kind, count)| (kind.name(), count - earlier(kind)));
    errors.filter(|(_, count)| *count > 0).collect()
}

/// Whether an attempt or a request has failed.
fn has_errors(recorder: &Recorder, attempts: &BTreeMap<&'static str, u64>) -> bool {
    !attempts.is_empty() || recorder.sum(|tally| tally.failed + tally.unknown) > 0
}

fn take_slices(recorder: &mut Recorder) -> Slices {
    Slices {
        kinds: recorder.intervals.kinds.clone(),
        intervals: std::mem::take(&mut recorder.intervals.done),
        packed: std::mem::take(&mut recorder.intervals.packed),
        // The live views still show the operations during read-back.
        slots: recorder.slots.clone(),
        read_slots: std::mem::take(&mut recorder.read_slots),
        ends_in_gap: recorder.primary().ends_in_gap,
    }
}

/// Lists the signs that the cluster lost data.
fn forgotten(recorder: &Recorder, errors: &BTreeMap<&'static str, u64>) -> Vec<String> {
    let mut signs = recorder.forgotten.clone();
    if errors.contains_key(FaultKind::SessionUnknown.name()) {
        signs.push(SESSION_GONE.to_owned());
    }
    signs
}

/// The latencies of all operation types.
fn whole(recorder: &Recorder) -> Histogram<u64> {
    let mut all = histogram();
    for kind in &recorder.intervals.kinds {
        let one = recorder.intervals.sum(*kind, |_| true);
        all.add(one).expect("all have the same bounds");
    }
    all
}

/// The margin around an outage or a fault that is excluded from the steady state.
const UNSTEADY: Duration = Duration::from_secs(2);

/// The periods excluded from the steady state.
fn unsteady(recorder: &Recorder, events: &[FaultEvent]) -> Vec<(Duration, Duration)> {
    let outages = recorder.writes.outages().chain(recorder.reads.outages());
    let outages = outages.map(|gap| (gap.at, gap.at + gap.length));
    let faults = events.iter().map(|event| (event.at, event.at));
    let spread = |(from, to): (Duration, Duration)| (from.saturating_sub(UNSTEADY), to + UNSTEADY);
    outages.chain(faults).map(spread).collect()
}

fn op(tally: &KindTally, recorder: &Recorder, unsteady: &[(Duration, Duration)]) -> OpSummary {
    let raw = recorder.intervals.sum(tally.kind, |_| true);
    let latency_us = percentiles(&raw);
    let usual = raw.value_at_quantile(0.5);
    let is_closed_loop = tally.service.is_none();
    let is_correctable = is_closed_loop && usual > 0;
    let is_steady = |slice: &PackedLatencies| {
        unsteady.iter().all(|(from, to)| slice.at + slice.length <= *from || *to <= slice.at)
    };
    let steady = || percentiles(&recorder.intervals.sum(tally.kind, is_steady));
    OpSummary {
        op: tally.kind.name(),
        ok: tally.ok,
        failed: tally.failed,
        unknown: tally.unknown,
        in_vain: tally.misses,
        latency_us,
        corrected_us: is_correctable.then(|| percentiles(&corrected(&raw, tally, usual))),
        steady_us: (!unsteady.is_empty()).then(steady),
        service_us: tally.service.as_ref().map(percentiles),
    }
}

/// Corrects the latencies for coordinated omission. Operations without a response contribute the
/// time that they waited, although they would have waited even longer.
fn corrected(done: &Histogram<u64>, tally: &KindTally, usual: u64) -> Histogram<u64> {
    let mut all = done.clone();
    if let Some(unanswered) = &tally.unanswered {
        all.add(unanswered).expect("both have the same bounds");
    }
    all.clone_correct(usual)
}

#[expect(clippy::cast_precision_loss, reason = "a rate is shown to a few digits")]
fn per_second(count: u64, elapsed: Duration) -> f64 {
    (count as f64 / elapsed.as_secs_f64() * 10.0).round() / 10.0
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;
    use crate::load::operation::{Kind, OpError};
    use crate::measure::recorder::{RecorderSettings, Success};

    /// A hundred writes take a millisecond each. The next write times out after five seconds. Users
    /// who kept sending requests would have waited for most of this time.
    #[test]
    fn an_outage_that_does_not_end_is_in_the_corrected_row() {
        let started = Instant::now();
        let ms = Duration::from_millis;
        let at = |millis| started + ms(millis);
        let mix = "put".parse().unwrap();
        let gap_min = ms(100);
        let interval = ms(1000);
        let settings = RecorderSettings {
            started,
            leader_term: None,
            mix,
            gap_min,
            interval,
            open_loop: false,
        };
        let shown = |error: OpError| {
            let mut recorder = Recorder::new(settings.clone());
            for number in 0..100 {
                let sent = at(number);
                recorder.begin(Kind::Put, sent, sent);
                let success =
                    Success { due_at: sent, sent, attempts: 1, leader_term: None, is_miss: false };
                recorder.done(at(number + 1), Kind::Put, &success);
            }
            recorder.begin(Kind::Put, at(100), at(100));
            (1..100).for_each(|tick| recorder.beat(at(100 + 50 * tick)));
            recorder.missed(at(5100), Kind::Put, at(100), &error);
            recorder.finish();
            let put = op(&recorder.tallies[0], &recorder, &[]);
            (put.latency_us.max, put.corrected_us.unwrap())
        };
        let (raw, corrected) = shown(OpError::Unknown("no answer".into()));
        assert!(raw < 1_100, "{raw}");
        let p50 = ms(corrected.p50 / 1000);
        assert!((ms(2000)..ms(3000)).contains(&p50) && corrected.count > 5000, "{corrected:?}");
        let (_, corrected) = shown(OpError::Rejected("too large".into()));
        assert_eq!(corrected.count, 100, "a rejection is a response");
    }
}
