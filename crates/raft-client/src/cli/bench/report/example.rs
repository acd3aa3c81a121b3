//! An example summary for tests.

use chaos_files::load_report::{Bin, Cluster, Cpu, FaultEvent, Load, PhaseReport};
use raft_bench::{Intervals, Kind, Omitted, percentiles};

use super::*;

pub(super) const MS: fn(u64) -> Duration = Duration::from_millis;

/// The positions of the puts and of the gets in the `ops` of [`summary`].
pub(super) const PUT: usize = 0;
pub(super) const GET: usize = 1;

fn load() -> Load {
    Load {
        system: "raft".into(),
        mix: "put=80,get=20".into(),
        concurrency: 10,
        pipeline: 1,
        connections: 4,
        value_bytes_min: 128,
        value_bytes_max: 128,
        key_bytes: 16,
        keys: 10_000,
        key_choice: "zipf:0.99".into(),
        rate_per_s: None,
        arrivals: None,
        consistency: "linearizable".into(),
        read_from: "leader".into(),
        warmup: Duration::ZERO,
        seed: 7,
    }
}

fn gap(at: u64, length: u64, leader_after: u64, term_after: u64) -> GapSummary {
    GapSummary {
        at: MS(at),
        length: MS(length),
        leader_before: 2,
        term_before: 1,
        leader_after,
        term_after,
    }
}

pub(super) fn latency(count: u64, p99_9: u64) -> Latency {
    Latency {
        count,
        p50: 8_470,
        p90: 15_700,
        p99: 34_400,
        p99_9,
        p99_99: 1_300_000,
        max: 1_361_900,
        mean: 10_300,
    }
}

fn op(op: &str, count: u64) -> OpReport {
    OpReport {
        op: op.into(),
        ok: count,
        failed: 0,
        unknown: 0,
        misses: 0,
        latency_us: latency(count, 361_000),
        corrected_us: None,
        steady_us: None,
        service_us: None,
    }
}

fn bins() -> Vec<Bin> {
    let bounds = [2_500, 4_000, 6_300, 10_000, 16_000, 2_500_000];
    let counts = [1_000, 2_000, 8_000, 640, 4];
    let bins = bounds.windows(2).zip(counts);
    bins.map(|(pair, count)| Bin { from_us: pair[0], to_us: pair[1], count }).collect()
}

/// The latencies of the puts and the gets, with the percentiles of [`latency`] up to p99.
pub(super) fn series() -> TimeSeries {
    let mut slots = vec![100; 120];
    slots[31..34].fill(0);
    slots[30] = 20;
    let mut intervals = Intervals::new(MS(20_000), vec![Kind::Put, Kind::Get]);
    for (kind, count) in [(Kind::Put, 9_644), (Kind::Get, 2_000)] {
        for number in 0..count {
            let nanos = match number * 100 / count {
                0..60 => 8_465_000,
                60..98 => 15_700_000,
                _ => 34_380_000,
            };
            intervals.record(kind, nanos);
        }
    }
    intervals.finish(MS(12_010), None);
    TimeSeries {
        started_at: std::time::UNIX_EPOCH,
        kinds: intervals.kinds,
        intervals: intervals.done,
        packed: intervals.packed,
        slots,
        read_slots: Vec::new(),
        ends_in_gap: false,
        omitted: [].into(),
    }
}

fn failover() -> Failover {
    Failover {
        at: MS(3_020),
        fault: Some("kill".into()),
        leader_before: 2,
        term_before: 1,
        leader_after: 3,
        term_after: 2,
        detect_us: Some(12_300),
        elect_us: 318_000,
        redirect_us: 30_700,
        outage: MS(361),
        retries: 61,
    }
}

fn service() -> Service {
    Service {
        available: Some(0.969_75),
        outages: 2,
        outage_min: MS(100),
        longest: MS(361),
        total: MS(511),
        longest_gap: MS(361),
        unasked: Duration::ZERO,
        longest_unasked: Duration::ZERO,
    }
}

/// A twelve-second run with a killed leader and a second, shorter outage.
pub(super) fn summary() -> LoadReport {
    let mut put = op("put", 9_644);
    put.corrected_us = Some(latency(9_700, 412_000));
    put.steady_us = Some(latency(5_002, 41_000));
    let event = FaultEvent { at: MS(3_020), kind: "kill".into(), node: 2, role: "leader".into() };
    let cluster =
        Cluster { name: "demo".into(), nodes: 3, up: 3, leader: 2, term: 1, ..Cluster::default() };
    LoadReport {
        schema: "raft-bench/1".into(),
        load: load(),
        connections_used: Some(4),
        cluster,
        client_debug_build: false,
        interrupted: true,
        gave_up: false,
        is_permission_denied: false,
        ok: 11_644,
        failed: 0,
        unknown: 1,
        dropped: 0,
        retries: 61,
        duplicates: 3,
        started_mono_us: 0,
        elapsed_us: 12_010_000,
        ops_per_s: 969.5,
        latency_us: latency(11_644, 361_000),
        corrected_us: None,
        ops: vec![put, op("get", 2_000)],
        variation: [].into(),
        histogram: bins(),
        rtt_us: Some(latency(5_000, 361_000)),
        cpu: Cpu {
            client: MS(400),
            scripts: MS(0),
            nodes: vec![NodeCpu { node: 3, leads: true, cpu: MS(800) }],
        },
        busy_percent: None,
        schedule_lag_us: None,
        writes: Some(service()),
        reads: Some(Service {
            outages: 0,
            available: Some(1.0),
            longest: Duration::ZERO,
            total: Duration::ZERO,
            longest_gap: MS(20),
            ..service()
        }),
        longest_gap_us: 361_000,
        gap_min_us: 100_000,
        gaps: vec![gap(3_020, 361, 3, 2), gap(7_090, 150, 2, 1), gap(11_900, 110, 0, 0)],
        gaps_left_out: 0,
        read_gaps: Vec::new(),
        read_gaps_left_out: 0,
        leader_changes: 1,
        failovers: vec![failover()],
        phases: PhaseReport::default(),
        stalls: Vec::new(),
        events: vec![event],
        errors: [("connection_lost".into(), 30), ("not_leader".into(), 2)].into(),
        messages: vec!["the write may or may not have been applied: timed out after 5s".into()],
        forgotten: Vec::new(),
        verify: Some(Verification::Done(one_lost_write())),
        lost_at_us: vec![2_900_000],
        client_exits: Some(2),
        warmup_writes: 1_200,
        history_error: None,
        expectations: Vec::new(),
        warnings: Vec::new(),
    }
}

/// The same run, in which the clients omitted 1000 puts of 2 s each. `is_answered` is false if the
/// run ended first.
pub(super) fn with_omitted_puts(is_answered: bool) -> (LoadReport, TimeSeries) {
    let mut omitted = Omitted::default();
    let latencies = if is_answered { &mut omitted.answered } else { &mut omitted.unanswered };
    latencies.record_n(2_000_000_000, 1_000).unwrap();
    let mut run = LoadReport { unknown: 0, ..summary() };
    let mut series = series();
    let corrected = |kind| Some(percentiles(&omitted.correct(&series.latencies(kind))));
    run.corrected_us = corrected(None);
    run.ops[PUT].corrected_us = corrected(Some(Kind::Put));
    run.ops[GET].corrected_us = Some(run.ops[GET].latency_us);
    series.omitted.insert(Kind::Put, omitted);
    (run, series)
}

fn one_lost_write() -> VerifyResult {
    VerifyResult {
        checked: 9_644,
        lost: 1,
        unknown_applied: 1,
        reads: 2_000,
        findings: vec!["worker 3: acknowledged write 17 is lost".into()],
        ..VerifyResult::default()
    }
}
