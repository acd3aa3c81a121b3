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
use crate::measure::recorder::{OpStats, Recorder};
use crate::measure::variation::variation;
use crate::report::summary::{Load, OpSummary, Summary, TimeSeries};
use crate::report::verdict::SESSION_LOST;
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
        let unsteady = unsteady_periods(&recorder, &events);
        let all = all_latencies(&recorder);
        let ok = recorder.sum(|stats| stats.ok);
        let has_writes = recorder.op_stats.iter().any(|stats| !stats.kind.is_read());
        let has_reads = recorder.op_stats.iter().any(|stats| stats.kind.is_read());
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
            failed: recorder.sum(|stats| stats.failed),
            unknown: recorder.sum(|stats| stats.unknown),
            dropped: recorder.dropped,
            retries: retries - before.retries,
            duplicates: duplicates - before.duplicates,
            started_mono_us: shared.started_mono_us,
            started_at: shared.started_at,
            elapsed,
            ops_per_s: if elapsed.is_zero() { 0.0 } else { per_second(ok, elapsed) },
            latency_us: percentiles(&all),
            ops: recorder.op_stats.iter().map(|op| op_summary(op, &recorder, &unsteady)).collect(),
            variation: variation(&recorder.intervals),
            histogram: bins(&all),
            empty_trip_us: shared.round_trips.as_ref().map(percentiles),
            busy_percent: busy.map(|busy| busy.percent),
            cpu: cpu.with_leader(recorder.leader_term()),
            schedule_lag_us: recorder.lag.as_ref().map(percentiles),
            writes: has_writes.then(|| recorder.writes.availability(recorder.active_time())),
            reads: has_reads.then(|| recorder.reads.availability(recorder.active_time())),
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
            forgotten: data_loss_symptoms(&recorder, &errors),
            errors,
            messages: recorder.messages.clone(),
            verify: None,
            lost_at_us: Vec::new(),
            client_exits: None,
            warmup_writes: 0,
            history_error: None,
            expectations: Vec::new(),
            warnings: Vec::new(),
            series: Arc::default(),
            wrong_client: None,
        };
        summary.series = Arc::new(take_series(&mut recorder));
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
        Load::from_plan(&self.shared.plan, &self.shared.extras, self.shared.target.connections())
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
    !attempts.is_empty() || recorder.sum(|stats| stats.failed + stats.unknown) > 0
}

fn take_series(recorder: &mut Recorder) -> TimeSeries {
    TimeSeries {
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
fn data_loss_symptoms(recorder: &Recorder, errors: &BTreeMap<&'static str, u64>) -> Vec<String> {
    let mut symptoms = recorder.forgotten.clone();
    if errors.contains_key(FaultKind::SessionUnknown.name()) {
        symptoms.push(SESSION_LOST.to_owned());
    }
    symptoms
}

/// The latencies of all operation types.
fn all_latencies(recorder: &Recorder) -> Histogram<u64> {
    let mut all = histogram();
    for kind in &recorder.intervals.kinds {
        let one = recorder.intervals.sum(*kind, |_| true);
        all.add(one).expect("all have the same bounds");
    }
    all
}

/// The margin around an outage or a fault that is excluded from the steady state.
const UNSTEADY_MARGIN: Duration = Duration::from_secs(2);

/// The periods excluded from the steady state.
fn unsteady_periods(recorder: &Recorder, events: &[FaultEvent]) -> Vec<(Duration, Duration)> {
    let outages = recorder.writes.outages().chain(recorder.reads.outages());
    let outages = outages.map(|gap| (gap.at, gap.at + gap.length));
    let faults = events.iter().map(|event| (event.at, event.at));
    let widen = |(from, to): (Duration, Duration)| {
        (from.saturating_sub(UNSTEADY_MARGIN), to + UNSTEADY_MARGIN)
    };
    outages.chain(faults).map(widen).collect()
}

fn op_summary(
    stats: &OpStats,
    recorder: &Recorder,
    unsteady: &[(Duration, Duration)],
) -> OpSummary {
    let raw = recorder.intervals.sum(stats.kind, |_| true);
    let latency_us = percentiles(&raw);
    let median = raw.value_at_quantile(0.5);
    let is_closed_loop = stats.service.is_none();
    let is_correctable = is_closed_loop && median > 0;
    let is_steady = |packed: &PackedLatencies| {
        unsteady.iter().all(|(from, to)| packed.at + packed.length <= *from || *to <= packed.at)
    };
    let steady = || percentiles(&recorder.intervals.sum(stats.kind, is_steady));
    OpSummary {
        op: stats.kind.name(),
        ok: stats.ok,
        failed: stats.failed,
        unknown: stats.unknown,
        in_vain: stats.misses,
        latency_us,
        corrected_us: is_correctable.then(|| percentiles(&corrected(&raw, stats, median))),
        steady_us: (!unsteady.is_empty()).then(steady),
        service_us: stats.service.as_ref().map(percentiles),
    }
}

/// Corrects the latencies for coordinated omission. Operations without a response contribute the
/// time that they waited, although they would have waited even longer.
fn corrected(done: &Histogram<u64>, stats: &OpStats, median: u64) -> Histogram<u64> {
    let mut all = done.clone();
    if let Some(no_response) = &stats.no_response {
        all.add(no_response).expect("both have the same bounds");
    }
    all.clone_correct(median)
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
                recorder.record_start(Kind::Put, sent, sent);
                let success =
                    Success { due_at: sent, sent, attempts: 1, leader_term: None, is_miss: false };
                recorder.record_success(at(number + 1), Kind::Put, &success);
            }
            recorder.record_start(Kind::Put, at(100), at(100));
            (1..100).for_each(|tick| recorder.tick(at(100 + 50 * tick)));
            recorder.record_error(at(5100), Kind::Put, at(100), &error);
            recorder.finish();
            let put = op_summary(&recorder.op_stats[0], &recorder, &[]);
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
