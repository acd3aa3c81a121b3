//! Tests the text of a run's results.

use std::collections::BTreeMap;

use chaos_files::check::{BusyMachine, passed_text};
use chaos_files::fault::{Elections, FaultKind, OutcomeCounts};
use chaos_files::load_report::{Latency, Verification, VerifyResult};
use chaos_files::outage::Window;
use chaos_files::results::{Coverage, HistoryResult, SystemKind, VerdictWord};

use super::super::baseline::add_baseline;
use super::super::conclude::TIMING_INCONCLUSIVE;
use super::*;
use crate::events::Summary;
use crate::output::expect_view;

fn fault(number: u32, kind: FaultKind, node: u64, outage_ms: u64) -> FaultResult {
    let from_us = 1_000_000 + u64::from(number) * 1_350_000;
    let outage = Window { from_us, to_us: from_us + outage_ms * 1000 };
    FaultResult {
        number,
        kind,
        what: format!("n{node} cut off from all others for 1.50 s"),
        nodes: vec![node],
        at_mono_us: from_us,
        leader_hit: kind == FaultKind::Kill,
        leader_after: Some(node % 3 + 1),
        gap_us: Some(outage.length_us()),
        first_gap_us: Some(outage.length_us()),
        pause_us: Some(outage.length_us()),
        outage: Some(outage),
        whole_us: Some(859_000),
        outcome: FaultOutcome::Installed,
        ..FaultResult::default()
    }
}

fn check(id: CheckId, verdict: CheckResult, evidence: &str) -> Check {
    Check { code: ProgramExit::Unsafe, ..Check::new(id, verdict, "", evidence.to_owned()) }
}

fn checks() -> Vec<Check> {
    let ok = CheckResult::Pass;
    let slow = "median 37 ms, longest 48 ms, for reads 21 ms; not checked, because these are debug \
                builds";
    let states = "hash n1=n2=n3 @ index 7 678; all nodes have the same 209 keys and values";
    vec![
        check(CheckId::Linearizable, ok, "5296 operations on 64 keys, proven by certificate"),
        check(CheckId::NoWriteLost, ok, "0 of 4 525 acknowledged writes lost"),
        check(CheckId::EqualStates, ok, states),
        check(CheckId::ShortOutages, CheckResult::NotExercised, slow),
    ]
}

fn faults() -> Vec<FaultResult> {
    let late = FaultResult {
        outage: None,
        gap_us: None,
        first_gap_us: None,
        pause_us: Some(2000),
        later_gap_us: Some(120_000),
        whole_us: None,
        overtaken: true,
        ..fault(3, FaultKind::Partition, 3, 0)
    };
    let skipped = FaultResult {
        outcome: FaultOutcome::Skipped,
        reason: "libfaketime is not installed".to_owned(),
        ..fault(4, FaultKind::Clock, 1, 0)
    };
    let same = FaultResult { same_outage_as: Some(0), ..fault(1, FaultKind::Pause, 2, 37) };
    vec![
        fault(0, FaultKind::Kill, 1, 37),
        same,
        fault(2, FaultKind::PowerLoss, 2, 48),
        late,
        skipped,
    ]
}

pub(in crate::verdict) fn results() -> Results {
    let spread =
        Spread { count: 3, min_us: 2000, median_us: 37_000, p90_us: 48_000, max_us: 48_000 };
    let latency_us = Latency { p50: 5000, p99: 15_000, mean: 5500, ..Latency::default() };
    let load = LoadReport {
        ok: 5232,
        ops_per_s: 915.2,
        longest_gap_us: 120_000,
        latency_us,
        ..LoadReport::default()
    };
    Results {
        scenario: "kill-leader".to_owned(),
        command: "chaos-ctl run kill-leader --seed 7".to_owned(),
        ended_mono_us: 9_000_000,
        debug_build: true,
        nodes: vec![1, 2, 3],
        verdict: VerdictWord::Pass,
        why: "3 faults took effect under load, and all checks passed".to_owned(),
        checks: checks(),
        faults: faults(),
        gaps: Some(spread),
        leader_gaps: Some(Spread { count: 2, median_us: 48_000, ..spread }),
        later_gaps: Spread::of([120_000]),
        registers: Some(LoadReport { unknown: 2, ..load.clone() }),
        lists: Some(load),
        coverage: Coverage {
            kinds: BTreeMap::new(),
            not_exercised: vec!["clock: libfaketime is not installed".to_owned()],
        },
        summary: Summary { failovers: 2, elections_us: vec![28_000, 32_000], ..Summary::default() }
            .to_string(),
        writes_lost: Some(0),
        ..Results::default()
    }
}

#[test]
fn the_latency_of_late_clients_is_explained() {
    let mut load = results().lists.unwrap();
    let mut text_with = |p50| {
        load.schedule_lag_us = Some(Latency { p50, p99: 20_000_000, ..Latency::default() });
        load_text(&load)
    };
    assert!(!text_with(900).contains("rate"), "only outages delayed operations");
    let late = "could not sustain the rate: half of the operations waited 15.00 s or longer";
    assert!(text_with(15_000_000).contains(late), "{}", text_with(15_000_000));
}

#[test]
fn outages_are_incomplete_if_the_workload_stalled() {
    let faults = vec![FaultResult {
        outcome: FaultOutcome::Installed,
        workload_stalled: true,
        ..FaultResult::default()
    }];
    let results = Results { faults, gaps: None, leader_gaps: None, later_gaps: None, ..results() };
    assert_eq!(outage_lines(&results), ["incomplete: the workload itself stalled during 1 fault"]);
}

#[test]
fn the_results_fit_the_terminal() {
    let text = |detail| move |width| results_text(&results(), Path::new("run"), detail, width);
    expect_view("run-results.txt", text(ResultDetail::Short));
    expect_view("run-details.txt", text(ResultDetail::Full));
}

/// The faults of the demo. n1 is the leader before each.
fn failure_modes() -> Vec<FaultResult> {
    let timed = |number, kind, node, outage_ms| {
        let fault = fault(number, kind, node, outage_ms);
        let until_mono_us = Some(fault.at_mono_us + 700_000);
        FaultResult { leader_before: Some(1), until_mono_us, ..fault }
    };
    let timeout = Elections { timeout: 1, ..Elections::default() };
    let exit = Elections { leader_lost: 1, ..Elections::default() };
    let follower = FaultResult {
        leader_hit: false,
        leader_after: Some(1),
        gap_us: None,
        ..timed(0, FaultKind::Kill, 3, 2)
    };
    let kills = [(1, 37), (2, 17), (3, 43)].map(|(number, ms)| FaultResult {
        elections: exit,
        ..timed(number, FaultKind::Kill, 1, ms)
    });
    let silent = [
        FaultResult {
            leader_hit: true,
            elections: timeout,
            ..timed(4, FaultKind::PowerLoss, 1, 338)
        },
        FaultResult { elections: timeout, ..timed(5, FaultKind::Partition, 1, 329) },
        FaultResult { nodes: vec![1, 2], lost_quorum: true, ..timed(6, FaultKind::Kill, 1, 1050) },
    ];
    [follower].into_iter().chain(kills).chain(silent).collect()
}

#[test]
fn baseline_comparison_fits_the_screen() {
    let mut baseline = Results { faults: Vec::new(), ..results() };
    baseline.lists.as_mut().unwrap().ops_per_s = 850.0;
    let mut both = Results { busy: BusyMachine::of(87, 2, 3), ..results() };
    let found = VerifyResult { checked: 4525, ..VerifyResult::default() };
    both.lists.as_mut().unwrap().verify = Some(Verification::Done(found));
    both.faults = failure_modes();
    let slow = "the median is 151 ms, above the limit of 100 ms; but other processes used 87 % of \
         the CPU time";
    both.checks[3] = check(CheckId::ShortOutages, CheckResult::Unknown, slow);
    both.coverage.not_exercised.clear();
    both.set_verdict(ProgramExit::Inconclusive, TIMING_INCONCLUSIVE.to_owned());
    add_baseline(&mut both, Ok(baseline));
    expect_view("run-against-calm.txt", |width| {
        let text = results_text(&both, Path::new("run"), ResultDetail::Minimal, width);
        let ending = text.lines().skip_while(|line| !line.starts_with("again "));
        assert!(ending.count() < 24, "{text}");
        text
    });
}

#[test]
fn violation_lists_its_operations() {
    let text = "client 4 wrote X=4:40 (acknowledged at 1.204 s, node 1, term 2, index 812); \
         client 4 read X=3:21 from 1.310 to 1.311 s, node 3, term 2, index 790: the read \
         began after the write of 4:40 was acknowledged, but does not show it";
    let judgement = HistoryResult {
        words: text.to_owned(),
        violation: Some(chaos_files::sentences::violation(text)),
        ..HistoryResult::default()
    };
    let evidence = judgement.sentence();
    let broken = Results {
        checks: vec![check(CheckId::Linearizable, CheckResult::Fail, &evidence)],
        faults: vec![fault(0, FaultKind::Kill, 1, 37)],
        judgement: Some(judgement),
        why: format!("not linearizable: {evidence}"),
        exit: ProgramExit::Unsafe,
        ..results()
    };
    expect_view("run-unsafe.txt", |width| {
        results_text(&broken, Path::new("run"), ResultDetail::Short, width)
    });
}

/// A run of a third-party system that lost writes, with the given check result.
fn lossy(result: CheckResult) -> Results {
    let findings = ["w1-7", "w2-7"].map(|key| format!("the acknowledged write of {key} is lost"));
    let found = VerifyResult { lost: 33, findings: findings.into(), ..VerifyResult::default() };
    let mut results = Results {
        system: SystemKind::named("redis"),
        settings: BTreeMap::from([("APPENDFSYNC".to_owned(), "everysec".to_owned())]),
        checks: vec![checks().remove(0), check(CheckId::NoWriteLost, result, "33 of 344 lost")],
        writes_lost: Some(33),
        ..results()
    };
    results.lists.as_mut().unwrap().verify = Some(Verification::Done(found));
    results.faults.push(FaultResult {
        outcome: FaultOutcome::Indeterminate,
        reason: "no write was acknowledged".to_owned(),
        ..fault(5, FaultKind::Clock, 1, 26_000)
    });
    let counts = OutcomeCounts { installed: 1, skipped: 1, indeterminate: 1 };
    results.coverage =
        Coverage { kinds: [(FaultKind::Clock, counts)].into(), ..Coverage::default() };
    results
}

#[test]
fn unpromised_failure_is_shown_with_the_lost_writes() {
    let mut results = lossy(CheckResult::NotPromised);
    results.why = passed_text(&results.checks);
    expect_view("run-not-promised.txt", |width| {
        results_text(&results, Path::new("run"), ResultDetail::Short, width)
    });
}

#[test]
fn faulty_client_is_not_blamed_on_the_system() {
    let mut results = Results { hint: Some("flush".to_owned()), ..lossy(CheckResult::Fail) };
    results.set_verdict(ProgramExit::Usage, "the client hangs".to_owned());
    let text = results_text(&results, Path::new("run"), ResultDetail::Full, TextWidth::default());
    assert!(text.ends_with("\nerror: the client hangs\nhint: flush"), "{text}");
    assert!(!text.contains("lost") && !text.contains("FAILED"), "{text}");
}

#[test]
fn a_slow_cluster_is_not_called_unsafe() {
    let slow = Results { exit: ProgramExit::TooSlow, verdict: VerdictWord::TooSlow, ..results() };
    let text = results_text(&slow, Path::new("run"), ResultDetail::Short, TextWidth::default());
    let last = anstream::adapter::strip_str(text.lines().last().unwrap()).to_string();
    assert!(last.starts_with("TOO SLOW  kill-leader  "), "{last}");
}
