//! Costs from scripted events and progress updates.

use chaos_files::fault::FaultKind;

use super::*;

pub(crate) fn kill(node: u64, role: Role) -> Event {
    Event::Kill {
        node,
        role,
        pid: 7,
        signal: "SIGKILL".to_owned(),
        running: 2,
        nodes: 3,
        power_loss: false,
    }
}

/// The progress up to `end_ms`. `pause_ms` is the start and end of the longest gap.
pub(crate) fn progress(end_ms: u64, pause_ms: [u64; 2], waiting_ms: u64) -> BenchProgress {
    BenchProgress {
        mono_us: end_ms * 1000,
        writes: 1,
        gap_us: (pause_ms[1] - pause_ms[0]) * 1000,
        gap_end_us: pause_ms[1] * 1000,
        waiting_us: waiting_ms * 1000,
        outage_min_us: Some(20_000),
        ..BenchProgress::default()
    }
}

#[test]
fn source_is_the_preferred_bench_then_the_busiest_then_the_commit_index() {
    let benches = [1, 2].map(|pid| SourceKind::Bench { pid: Some(pid) });
    let table =
        [(Some(1), [5, 9], 50), (None, [5, 9], 60), (Some(1), [0, 9], 60), (None, [0, 0], 70)];
    for (preferred, [first, second], expected_ms) in table {
        let tracker = CostTracker::default();
        tracker.prefer_bench(preferred);
        let kinds = [benches[0], benches[1], SourceKind::CommitIndex];
        let sources = kinds.map(|kind| tracker.add_source(kind));
        for (source, writes) in sources.iter().zip([first, second, 0]) {
            source.record(&BenchProgress { writes, ..progress(1000, [948, 950], 0) });
        }
        assert_eq!(tracker.has_bench(1_000_000), second > 0);
        assert!(!tracker.has_bench(2_000_000), "the benchmarks have stopped reporting");
        tracker.record(1_000_000, &kill(2, Role::Leader));
        for (source, length_ms) in sources.iter().zip([50, 60, 70]) {
            source.record(&progress(1400, [999, 999 + length_ms], 0));
        }
        assert_eq!(
            tracker.latest().unwrap().writes,
            Some(WriteEffect::Stopped(expected_ms * 1000))
        );
    }
}

/// A rolling restart is one command with several faults.
#[test]
fn effect_of_several_faults_is_the_worst() {
    let tracker = CostTracker::default();
    let bench = tracker.add_source(SourceKind::Bench { pid: None });
    bench.record(&progress(1000, [948, 950], 0));
    tracker.record(1_000_000, &kill(2, Role::Leader));
    bench.record(&progress(1400, [999, 1050], 0));
    tracker.record(1_500_000, &kill(3, Role::Follower));
    let effect = |from_us, to_us| tracker.effect(Window { from_us, to_us });
    assert_eq!(effect(0, 1_500_000), WriteEffect::Pending);
    bench.record(&progress(1900, [1600, 1602], 0));
    assert_eq!(effect(0, 1_500_000), WriteEffect::Stopped(51_000));
    assert_eq!(effect(1_400_000, 1_500_000), WriteEffect::None);
    assert_eq!(effect(1_600_000, 1_700_000), WriteEffect::Unknown);

    // The worst outage may have occurred during the stall.
    tracker.record(2_000_000, &kill(1, Role::Follower));
    bench.record(&BenchProgress { stalled_us: 900_000, ..progress(2900, [1910, 1912], 0) });
    bench.record(&progress(3300, [3200, 3202], 0));
    assert_eq!(effect(0, 2_000_000).to_string(), "writes stopped for 51 ms or longer");
}

/// A tracker for a cluster that n2 leads, and a benchmark that has reported writes up to 1 s.
fn with_bench() -> (CostTracker, PauseSource) {
    let tracker = CostTracker::default();
    tracker.set_cluster_state(Leadership::Leader(2), false);
    let bench = tracker.add_source(SourceKind::Bench { pid: None });
    bench.record(&progress(1000, [948, 950], 1));
    (tracker, bench)
}

fn latest(tracker: &CostTracker) -> String {
    tracker.latest().unwrap().to_string()
}

#[test]
fn killed_leader_stops_the_writes_until_the_next_one_leads() {
    let (tracker, bench) = with_bench();
    assert_eq!(tracker.latest(), None);
    tracker.record(1_050_000, &kill(2, Role::Leader));
    assert_eq!(latest(&tracker), "n2 killed; the cost is not known yet; no leader yet");
    bench.record(&progress(1090, [1047, 1049], 41));
    assert_eq!(latest(&tracker), "n2 killed; writes have been stopped for 41 ms; no leader yet");
    bench.record(&progress(1390, [1049, 1097], 1));
    assert_eq!(latest(&tracker), "n2 killed; writes stopped for 48 ms", "a poll is still due");
    tracker.set_cluster_state(Leadership::Leader(1), true);

    tracker.record(9_500_000, &Event::Stop { reason: String::new() });
    tracker.record(9_500_000, &Event::Terminate { node: 3, role: Role::Follower, pid: 1 });
    tracker.set_cluster_state(Leadership::NoQuorum, true);
    assert_eq!(latest(&tracker), "n2 killed; writes stopped for 48 ms; n1 leads");
}

#[test]
fn cost_without_a_workload_is_unknown() {
    let tracker = CostTracker::default();
    tracker.record(1_000_000, &Event::Terminate { node: 2, role: Role::Leader, pid: 1 });
    tracker.record(1_030_000, &Event::Start { node: 2, pid: 2, down_us: 30_000 });
    tracker.set_cluster_state(Leadership::Leader(1), false);
    let expected = "n2 restarted; no workload was running, so the cost is unknown; n1 leads";
    assert_eq!(latest(&tracker), expected);
}

#[test]
fn fault_without_an_event_is_described_afterwards() {
    let (tracker, bench) = with_bench();
    tracker.begin(1_000_000);
    assert_eq!(tracker.latest(), None);
    tracker.describe("links 1>2 are slow");
    bench.record(&progress(1500, [1040, 1059], 1));
    assert_eq!(latest(&tracker), "links 1>2 are slow; there was no write outage; n2 leads");
}

/// The second kill stops the writes. The partition changes nothing.
#[test]
fn faults_during_an_outage_share_it() {
    let (tracker, bench) = with_bench();
    tracker.record(1_010_000, &kill(1, Role::Follower));
    bench.record(&progress(1500, [1040, 1059], 1));
    assert_eq!(latest(&tracker), "n1 killed; there was no write outage; n2 leads");

    tracker.record(2_000_000, &kill(2, Role::Leader));
    tracker.set_cluster_state(Leadership::NoQuorum, true);
    bench.record(&progress(2900, [1997, 1999], 901));
    let fault = FaultKind::Partition;
    let title = "n3 cut off".to_owned();
    tracker.record(3_000_000, &Event::Fault { number: 1, fault, what: String::new(), title });
    let stopped = "n2 killed, then n3 cut off; writes have been stopped for 901 ms; no quorum";
    assert_eq!(latest(&tracker), stopped);

    bench.record(&progress(9200, [1999, 9119], 1));
    tracker.set_cluster_state(Leadership::Leader(3), false);
    let over = "n2 killed, then n3 cut off; writes stopped for 7.12 s without a quorum; n3 leads";
    assert_eq!(latest(&tracker), over);
}

#[test]
fn end_of_the_workload_does_not_end_an_outage() {
    let (tracker, bench) = with_bench();
    tracker.record(1_010_000, &kill(2, Role::Leader));
    bench.record(&progress(4300, [1007, 1009], 3290));
    drop(bench);
    assert_eq!(latest(&tracker), "n2 killed; writes stopped for 3.29 s or longer; no leader yet");
}
