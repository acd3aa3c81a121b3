//! Turns the measurements of a run into its summary.

mod bins;
pub(super) mod failover;
mod variation;

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use chaos_files::load_report::{FaultEvent, GapSummary, Latency, LoadReport, OpReport, SCHEMA};
use hdrhistogram::Histogram;
use raft_bench::{
    Bench, Kind, Omitted, OpStats, PackedLatencies, Recorder, TimeSeries, histogram, percentiles,
};
use raft_console::numbers::micros;
use raft_sdk::FaultKind;

use self::bins::bins;
use self::failover::{failovers, watch_faults};
use self::variation::variation;
use super::report::load::describe_load;
use super::report::verdict::SESSION_LOST;
use super::report::warnings::{Conditions, warnings};

/// Summarises a run whose workload has just finished. It has not read its writes back yet.
pub(super) fn summarise(bench: &Bench) -> (LoadReport, TimeSeries) {
    let run = bench.measurement();
    let mut recorder = run.recorder;
    let faults = run.counters.faults.iter();
    let errors = faults.map(|(kind, count)| (kind.name().to_owned(), *count)).collect();
    let elapsed = recorder.elapsed();
    let mut events = watch_faults(bench)();
    events.retain(|event| event.at <= elapsed);
    let primary = recorder.primary();
    let all = all_latencies(&recorder);
    let omitted = omitted_requests(&recorder, &all);
    let ok = recorder.sum(|stats| stats.ok);
    let has_writes = recorder.op_stats.iter().any(|stats| !stats.kind.is_read());
    let has_reads = recorder.op_stats.iter().any(|stats| stats.kind.is_read());
    let mut summary = LoadReport {
        schema: SCHEMA.to_owned(),
        load: describe_load(bench.plan(), run.connections),
        connections_used: run.connections_used,
        cluster: bench.cluster().clone(),
        client_debug_build: cfg!(debug_assertions),
        interrupted: run.is_interrupted,
        gave_up: recorder.gave_up,
        is_permission_denied: recorder.is_permission_denied(),
        ok,
        failed: recorder.sum(|stats| stats.failed),
        unknown: recorder.sum(|stats| stats.unknown),
        dropped: recorder.dropped,
        retries: run.counters.retries,
        duplicates: run.counters.duplicates,
        started_mono_us: bench.started_mono_us(),
        elapsed_us: micros(elapsed),
        ops_per_s: if elapsed.is_zero() { 0.0 } else { per_second(ok, elapsed) },
        latency_us: percentiles(&all),
        corrected_us: corrected_after_outage(&recorder, &all, &omitted),
        ops: op_summaries(&recorder, &events, &omitted),
        variation: variation(&recorder.intervals),
        histogram: bins(&all),
        rtt_us: run.round_trips.map(percentiles),
        busy_percent: run.busy.map(|busy| busy.percent),
        cpu: run.cpu,
        schedule_lag_us: recorder.lag.as_ref().map(percentiles),
        writes: has_writes.then(|| recorder.writes.availability(recorder.active_time())),
        reads: has_reads.then(|| recorder.reads.availability(recorder.active_time())),
        longest_gap_us: micros(primary.longest),
        gap_min_us: micros(bench.plan().gap_min),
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
        ..LoadReport::default()
    };
    let conditions = Conditions {
        reaches_leader: run.reaches_leader,
        has_added_clients: run.has_added_clients,
        cores: std::thread::available_parallelism().map_or(1, usize::from) as u64,
    };
    summary.warnings = warnings(&summary, conditions);
    (summary, take_series(&mut recorder, run.started_at, omitted))
}

/// Whether an attempt or a request has failed.
fn has_errors(recorder: &Recorder, attempts: &BTreeMap<String, u64>) -> bool {
    !attempts.is_empty() || recorder.sum(|stats| stats.failed + stats.unknown) > 0
}

fn take_series(
    recorder: &mut Recorder,
    started_at: SystemTime,
    omitted: BTreeMap<Kind, Omitted>,
) -> TimeSeries {
    TimeSeries {
        started_at,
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
fn data_loss_symptoms(recorder: &Recorder, errors: &BTreeMap<String, u64>) -> Vec<String> {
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
        let one = recorder.intervals.sum(*kind, &|_| true);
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
) -> Vec<OpReport> {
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
) -> OpReport {
    let raw = recorder.intervals.sum(stats.kind, &|_| true);
    let latency_us = percentiles(&raw);
    let corrected = omitted.filter(|_| !raw.is_empty()).map(|omitted| omitted.correct(&raw));
    let is_steady = |packed: &PackedLatencies| {
        unsteady.iter().all(|(from, to)| packed.at + packed.length <= *from || *to <= packed.at)
    };
    let steady = || percentiles(&recorder.intervals.sum(stats.kind, &is_steady));
    OpReport {
        op: stats.kind.name().to_owned(),
        ok: stats.ok,
        failed: stats.failed,
        unknown: stats.unknown,
        misses: stats.misses,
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
    let fastest = kinds.iter().map(|kind| recorder.intervals.sum(*kind, &|_| true).min());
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
