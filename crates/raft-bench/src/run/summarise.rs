//! Turns the measurements of a run into its summary.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use chaos_files::load_report::{GapSummary, Latency, SCHEMA};
use hdrhistogram::Histogram;
use raft_sdk::{Counters, FaultKind};

use super::Bench;
use crate::check::worker::Worker;
use crate::load::operation::Kind;
use crate::measure::failover::{FaultEvent, failovers};
use crate::measure::intervals::{PackedLatencies, histogram};
use crate::measure::latency::{bins, percentiles};
use crate::measure::omission::Omitted;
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
        let all = all_latencies(&recorder);
        let omitted = omitted_requests(&recorder, &all);
        let ok = recorder.sum(|stats| stats.ok);
        let has_writes = recorder.op_stats.iter().any(|stats| !stats.kind.is_read());
        let has_reads = recorder.op_stats.iter().any(|stats| stats.kind.is_read());
        let mut summary = Summary {
            schema: SCHEMA,
            load: self.load(),
            connections_used: self.connections_used(workers),
            cluster: self.cluster.clone(),
            client_debug_build: cfg!(debug_assertions),
            interrupted: self.is_interrupted(&recorder),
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
            corrected_us: corrected_after_outage(&recorder, &all, &omitted),
            ops: op_summaries(&recorder, &events, &omitted),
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
        summary.series = Arc::new(take_series(&mut recorder, omitted));
        summary.warnings = warnings(&summary, self.conditions());
        summary
    }

    fn is_interrupted(&self, recorder: &Recorder) -> bool {
        let stopped_itself = recorder.gave_up || self.shared.saw_faults.load(Ordering::Relaxed);
        self.shared.stop.is_cancelled() && !stopped_itself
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

fn take_series(recorder: &mut Recorder, omitted: BTreeMap<Kind, Omitted>) -> TimeSeries {
    TimeSeries {
        omitted,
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

fn op_summaries(
    recorder: &Recorder,
    events: &[FaultEvent],
    omitted: &BTreeMap<Kind, Omitted>,
) -> Vec<OpSummary> {
    let unsteady = unsteady_periods(recorder, events);
    let summary =
        |stats: &OpStats| op_summary(stats, recorder, &unsteady, omitted.get(&stats.kind));
    recorder.op_stats.iter().map(summary).collect()
}

fn op_summary(
    stats: &OpStats,
    recorder: &Recorder,
    unsteady: &[(Duration, Duration)],
    omitted: Option<&Omitted>,
) -> OpSummary {
    let raw = recorder.intervals.sum(stats.kind, |_| true);
    let latency_us = percentiles(&raw);
    let corrected = omitted.filter(|_| !raw.is_empty()).map(|omitted| omitted.correct(&raw));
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
        corrected_us: corrected.as_ref().map(percentiles),
        steady_us: (!unsteady.is_empty()).then(steady),
        service_us: stats.service.as_ref().map(percentiles),
    }
}

/// The requests that a closed loop did not send, by operation type. Empty in an open loop.
fn omitted_requests(recorder: &Recorder, all: &Histogram<u64>) -> BTreeMap<Kind, Omitted> {
    let Some(waits) = &recorder.waits else { return BTreeMap::new() };
    // An operation type that is rare and always slow is part of the usual latency too.
    let kinds = &recorder.intervals.kinds;
    let fastest = kinds.iter().map(|kind| recorder.intervals.sum(*kind, |_| true).min());
    let usual = fastest.fold(all.value_at_quantile(0.5), u64::max);
    kinds.iter().map(|kind| (*kind, waits.omitted(*kind, usual))).collect()
}

/// The corrected latencies of all operation types, if a closed loop had an outage.
fn corrected_after_outage(
    recorder: &Recorder,
    all: &Histogram<u64>,
    omitted: &BTreeMap<Kind, Omitted>,
) -> Option<Latency> {
    let has_outage = recorder.writes.outages().chain(recorder.reads.outages()).next().is_some();
    if !has_outage || recorder.waits.is_none() || all.is_empty() {
        return None;
    }
    Some(percentiles(&omitted.values().sum::<Omitted>().correct(all)))
}

#[expect(clippy::cast_precision_loss, reason = "a rate is shown to a few digits")]
fn per_second(count: u64, elapsed: Duration) -> f64 {
    (count as f64 / elapsed.as_secs_f64() * 10.0).round() / 10.0
}
