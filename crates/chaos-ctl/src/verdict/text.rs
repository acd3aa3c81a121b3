//! The terminal output at the end of a run.

use std::path::Path;
use std::time::Duration;

use chaos_files::check::{Check, CheckId, CheckResult};
use chaos_files::fault::{FaultOutcome, FaultResult};
use chaos_files::load_report::LoadReport;
use chaos_files::outage::Spread;
use chaos_files::results::{Results, StoreResult, Violation};
use chaos_report::{
    CALM_NAMES, LAG_US_MIN, calm_figures, client_findings, client_groups, costs, run_name,
};

use super::check_text::{CheckRow, NOT_EXERCISED, NOT_PROMISED, ResultDetail, check_lines};
use super::comparison_table::comparison_lines;
use super::{fault_text, store};
use crate::events::{HumanMicros, counted};
use crate::exit::{ProgramExit, headline};
use crate::output::TextWidth;

/// The maximum number of faults that are listed. The report has all of them.
const LINES_MAX: usize = 40;

/// The maximum number of torn files listed per fault. results.json has all of them.
const TORN_FILES_MAX: usize = 3;

/// The maximum number of files that [`undone_names`] lists. results.json has all of them.
const NAMES_MAX: usize = 6;

/// The column where values start.
const VALUE_COLUMN: usize = 15;

/// The operations of a violation, one per line.
pub(crate) fn violation_lines(violation: &Violation, width: TextWidth) -> String {
    let lines = violation.lines().into_iter().map(|line| width.fold(&format!("  {line}"), 4));
    lines.collect::<Vec<_>>().join("\n")
}

/// The calls that violate a rule for transactions, watches, leases or locks. Empty if there are
/// none.
pub(crate) fn store_violations(store: Option<&StoreResult>, width: TextWidth) -> String {
    let lines = store.map(StoreResult::account).unwrap_or_default();
    list_block(&format!("violations in {}", store::FILE_NAME), &lines, width)
}

/// Renders the results. The last line starts with the verdict, unless the system file or the client
/// is faulty.
pub(crate) fn results_text(
    results: &Results,
    dir: &Path,
    detail: ResultDetail,
    width: TextWidth,
) -> String {
    if results.is_foreign() && results.exit == ProgramExit::Usage {
        return format!("\n{}\n\n{}", files(results, dir, width), usage_error(results, width));
    }
    let is_full = detail == ResultDetail::Full;
    let table = baseline_table(results);
    let costs = if table.is_empty() { Vec::new() } else { costs(results) };
    let blocks = [
        if is_full { fault_lines(results, width) } else { String::new() },
        if is_full || table.is_empty() { numbers(results, detail, width) } else { String::new() },
        checks_text(results, detail, width),
        violation(results, width),
        lost_writes(results, width),
        store_violations(results.store.as_ref(), width),
        suspects(results, width),
        undone_names(results, width),
        not_exercised(results, width),
        files(results, dir, width),
        table,
        costs.iter().map(|line| width.fold(line, 2)).collect::<Vec<_>>().join("\n"),
        verdict_line(results, width),
    ];
    join_blocks(&blocks)
}

/// Only what went wrong in a run, and where its files are. The last line has the verdict.
pub(crate) fn finding_text(results: &Results, dir: &Path, width: TextWidth) -> String {
    if results.exit == ProgramExit::Usage {
        return join_blocks(&[files(results, dir, width), usage_error(results, width)]);
    }
    let mut failed: Vec<&Check> =
        results.checks.iter().filter(|check| check.verdict == CheckResult::Fail).collect();
    failed.sort_by_key(|check| super::suspects::rank(check.id));
    let details = match failed.first().map(|check| check.id) {
        Some(CheckId::Linearizable) => violation(results, width),
        _ => store_violations(results.store.as_ref(), width),
    };
    let describe = |check: &&Check| format!("{}: {}", check.id.title(), check.evidence);
    let others: Vec<String> = failed.iter().skip(1).map(describe).collect();
    let command = &results.command;
    let report = dir.join(chaos_report::FILE_NAME);
    let report = report.exists().then(|| format!("report     {}\n", report.display()));
    let busy =
        results.busy.map(|busy| format!("\n{}", width.fold(&format!("note       {busy}"), 11)));
    let footer =
        format!("{}again      {command}{}", report.unwrap_or_default(), busy.unwrap_or_default());
    let others = list_block("also failed", &others, width);
    join_blocks(&[
        others,
        suspects(results, width),
        undone_names(results, width),
        details,
        footer,
        verdict_line(results, width),
    ])
}

fn join_blocks(blocks: &[String]) -> String {
    let blocks = blocks.iter().filter(|block| !block.is_empty());
    blocks.map(|block| format!("\n{block}")).collect::<Vec<_>>().join("\n")
}

fn verdict_line(results: &Results, width: TextWidth) -> String {
    let word = headline(results.exit);
    let reason = &results.why;
    width.fold(&format!("{word}  {}  {reason}", run_name(results)), 2)
}

/// The time of the first symptom, and the suspected faults, each with its first few torn files.
fn suspects(results: &Results, width: TextWidth) -> String {
    let faults = results.faults.iter().filter(|fault| results.suspects.contains(&fault.number));
    let lines = faults.flat_map(|fault| {
        let torn = fault.torn.iter().take(TORN_FILES_MAX);
        let torn = torn.map(|file| width.fold(&format!("{:16}torn on {file}", ""), 18));
        let time = fault_text::number_and_time(fault, results.begun_mono_us);
        let line = width.fold(&format!("{time}  {}", fault_text::action(fault)), 16);
        [line].into_iter().chain(torn)
    });
    let lines = lines.collect::<Vec<_>>().join("\n");
    let faults = (!lines.is_empty()).then(|| format!("suspected faults\n{lines}"));
    let symptom = results.first_symptom.as_ref().map(|symptom| {
        let at = Duration::from_micros(symptom.mono_us.saturating_sub(results.begun_mono_us));
        let description = match symptom.check {
            CheckId::NoWriteLost => "the first lost write was acknowledged".to_owned(),
            check => format!("the check \"{}\" first failed", check.title()),
        };
        width.fold(&format!("at {:.2} s ({}), {description}", at.as_secs_f64(), symptom.wall), 2)
    });
    symptom.into_iter().chain(faults).collect::<Vec<_>>().join("\n")
}

/// Lists the files in a failed run that a power loss removed or restored by reverting unsynced
/// directory changes (`strict_names`).
fn undone_names(results: &Results, width: TextWidth) -> String {
    if results.exit < ProgramExit::NotRecovered {
        return String::new();
    }
    let all = results.faults.iter().flat_map(|fault| &fault.undone_names);
    let names: Vec<&String> = all.take(NAMES_MAX).collect();
    let heading = "the power losses reverted these directory entries, because their directories were not \
         fsynced. POSIX allows this, but ext4 often keeps them";
    list_block(&width.fold(heading, 0), &names, width)
}

/// The error and its hint. The checks are left out, because they say nothing about the system.
fn usage_error(results: &Results, width: TextWidth) -> String {
    let hint = results.hint.iter().map(|hint| format!("hint: {hint}"));
    let lines = std::iter::once(format!("error: {}", results.why)).chain(hint);
    lines.map(|line| width.fold(&line, 2)).collect::<Vec<_>>().join("\n")
}

/// A heading with indented lines. Empty without lines.
fn list_block<T: AsRef<str>>(heading: &str, lines: &[T], width: TextWidth) -> String {
    let lines = lines.iter().map(|line| width.fold(&format!("  {}", line.as_ref()), 4));
    let lines = lines.collect::<Vec<_>>().join("\n");
    if lines.is_empty() { lines } else { format!("{heading}\n{lines}") }
}

/// The first writes that a third-party system lost.
fn lost_writes(results: &Results, width: TextWidth) -> String {
    let Some(lost) = results.writes_lost.filter(|lost| results.is_foreign() && *lost > 0) else {
        return String::new();
    };
    let findings = client_findings(results);
    let first = if (findings.len() as u64) < lost { ", for example" } else { "" };
    list_block(&format!("{}{first}", counted(lost, "lost write")), &findings, width)
}

/// The table that compares this run with its baseline. Empty if there is no baseline.
fn baseline_table(results: &Results) -> String {
    if results.calm.is_none() {
        return String::new();
    }
    comparison_lines(CALM_NAMES, &calm_figures(&results.json())).join("\n")
}

fn fault_lines(results: &Results, width: TextWidth) -> String {
    if results.faults.is_empty() {
        return String::new();
    }
    let mut lines = vec!["   #        at   healthy  fault".to_owned()];
    let shown = results.faults.iter().take(LINES_MAX);
    lines.extend(shown.map(|fault| width.fold(&fault_line(results, fault), 25)));
    let more = results.faults.len().saturating_sub(LINES_MAX);
    if more > 0 {
        lines.push(format!("      and {more} more, in results.json"));
    }
    if results.faults.iter().any(|fault| fault.overtaken) {
        lines.push("\n-  the next fault started before the cluster had recovered".to_owned());
    }
    lines.join("\n")
}

/// The number of the fault, its time, the time until the cluster was healthy again, and the
/// effect.
fn fault_line(results: &Results, fault: &FaultResult) -> String {
    let healthy = fault.whole_us.map_or_else(|| "-".to_owned(), |us| HumanMicros(us).to_string());
    format!(
        "{} {healthy:>9}  {}",
        fault_text::number_and_time(fault, results.begun_mono_us),
        fault_text::sentence(fault)
    )
}

fn numbers(results: &Results, detail: ResultDetail, width: TextWidth) -> String {
    let outages = outage_lines(results);
    let names = ["write outages"].into_iter().chain(std::iter::repeat(""));
    let outages = names.zip(outages);
    let loads = client_groups(results).into_iter();
    let loads = loads.filter_map(|(name, load)| Some((name, load_text(load?))));
    let cluster = results.summary.lines().map(str::trim).collect::<Vec<_>>().join("; ");
    let lines =
        outages.chain(loads).chain((detail == ResultDetail::Full).then_some(("cluster", cluster)));
    let lines = lines
        .map(|(name, text)| width.fold(&format!("{name:<VALUE_COLUMN$} {text}"), VALUE_COLUMN + 1));
    lines.collect::<Vec<_>>().join("\n")
}

/// The distributions of the write outages. Empty if they were not measured, or without faults.
fn outage_lines(results: &Results) -> Vec<String> {
    if results.lists.is_none() || results.faults.is_empty() {
        return Vec::new();
    }
    // On a third-party system, a fault is unconfirmed if writes never resumed while it was active.
    let unconfirmed = results
        .faults
        .iter()
        .filter(|fault| results.is_foreign() && fault.outcome == FaultOutcome::Indeterminate);
    let spreads = [
        (results.gaps, "during faults"),
        (
            results.leader_gaps.filter(|gaps| Some(*gaps) != results.gaps),
            "of these when the leader went down",
        ),
        (Spread::of(unconfirmed.filter_map(|fault| fault.gap_us)), "during unconfirmed faults"),
        (results.later_gaps, "after a fault ended"),
    ];
    let lines = spreads.into_iter().filter_map(|(spread, when)| Some(spread_text(spread?, when)));
    let mut lines: Vec<String> = lines.collect();
    lines.extend(results.outages_caveat().map(|caveat| format!("incomplete: {caveat}")));
    if lines.is_empty() { vec!["none".to_owned()] } else { lines }
}

fn checks_text(results: &Results, detail: ResultDetail, width: TextWidth) -> String {
    let is_shown =
        |check: &&Check| detail != ResultDetail::Minimal || check.verdict != CheckResult::Pass;
    let checks = results.checks.iter().filter(is_shown).map(|check| CheckRow {
        mark: match check.verdict {
            CheckResult::Pass => "ok",
            CheckResult::Fail => "FAILED",
            CheckResult::Unknown | CheckResult::Other(_) => "unknown",
            CheckResult::NotExercised => NOT_EXERCISED,
            CheckResult::NotPromised => NOT_PROMISED,
        },
        title: check.id.title(),
        evidence: &check.evidence,
        is_problem: check.exit() != ProgramExit::Done,
    });
    check_lines(&checks.collect::<Vec<_>>(), detail, width)
}

fn violation(results: &Results, width: TextWidth) -> String {
    let broken = results.judgement.as_ref().and_then(|result| result.violation.as_ref());
    let is_promised = results.not_promised().all(|check| check.id != CheckId::Linearizable);
    let remark = if is_promised { "" } else { " (not promised)" };
    let text = broken
        .map(|violation| format!("violations{remark}\n{}", violation_lines(violation, width)));
    text.unwrap_or_default()
}

fn not_exercised(results: &Results, width: TextWidth) -> String {
    let mut lines = results.coverage.not_exercised.clone();
    // The coverage lists only the fault types that never took effect.
    let kinds = results.coverage.kinds.iter();
    for (kind, counts) in kinds.filter(|(_, counts)| results.is_foreign() && counts.installed > 0) {
        for (outcome, count, description) in [
            (FaultOutcome::Skipped, counts.skipped, "not run"),
            (FaultOutcome::Indeterminate, counts.indeterminate, "not confirmed"),
        ] {
            let first =
                results.faults.iter().find(|fault| fault.kind == *kind && fault.outcome == outcome);
            let faults = counted(count, "fault");
            lines.extend(
                first.map(|fault| format!("{kind}: {faults} {description}: {}", fault.reason)),
            );
        }
    }
    list_block("not exercised", &lines, width)
}

/// The file paths, and the command that reproduces the run. They are not wrapped, so that they can
/// be copied.
fn files(results: &Results, dir: &Path, width: TextWidth) -> String {
    let system =
        results.foreign_title().map(|title| width.fold(&format!("system     {title}"), 11));
    let mut lines = Vec::from_iter(system);
    lines.push(format!("files      {}", dir.display()));
    let report = dir.join("report.html");
    if report.exists() {
        lines.push(format!("report     {}", report.display()));
    }
    lines.push(format!("again      {}", results.command));
    let loads = results.registers.iter().chain(&results.lists);
    let exits: u64 = loads.filter_map(|load| load.client_exits).sum();
    if exits > 0 {
        let exits = counted(exits, "time");
        let log = dir.join("logs/client.log");
        let note =
            format!("a client exited {exits}, each with an unknown outcome: see {}", log.display());
        lines.push(width.fold(&format!("note       {note}"), 11));
    }
    if let Some(busy) = results.busy {
        lines.push(width.fold(&format!("note       {busy}"), 11));
    }
    lines.join("\n")
}

/// The number of outages and their lengths: `3 during faults: median 37 ms, longest 48 ms`.
fn spread_text(spread: Spread, when: &str) -> String {
    let [median, max] = [spread.median_us, spread.max_us].map(HumanMicros);
    match spread.count {
        1 => format!("1 {when}: {max}"),
        count => format!("{count} {when}: median {median}, longest {max}"),
    }
}

fn load_text(load: &LoadReport) -> String {
    let [p50, p99] = [load.latency_us.p50, load.latency_us.p99].map(HumanMicros);
    let operations = counted(load.ok, "operation");
    let missing = [(load.failed, "failed"), (load.unknown, "with unknown outcome")];
    let missing = missing.iter().filter(|(count, _)| 0 < *count);
    let mut parts = vec![format!("{operations}, {:.0}/s, p50 {p50}, p99 {p99}", load.ops_per_s)];
    parts.extend(missing.map(|(count, description)| format!("{count} {description}")));
    let text = parts.join(", ");
    let Some(lag) = load.schedule_lag_us.as_ref().filter(|lag| lag.p50 >= LAG_US_MIN) else {
        return text;
    };
    let busiest =
        load.ops.iter().max_by_key(|kind| kind.ok).and_then(|kind| kind.service_us.as_ref());
    let sent = busiest
        .map(|latency| format!(", and then took about {}", HumanMicros(latency.p50)))
        .unwrap_or_default();
    format!(
        "{text}; the clients could not sustain the rate: half of the operations waited {} or \
         longer to be sent{sent}",
        HumanMicros(lag.p50)
    )
}

#[cfg(test)]
pub(super) mod tests {
    use std::collections::BTreeMap;

    use chaos_files::check::{BusyMachine, passed_text};
    use chaos_files::fault::{FaultKind, OutcomeCounts};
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
            summary: Summary {
                failovers: 2,
                elections_us: vec![28_000, 32_000],
                ..Summary::default()
            }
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
        let fault = serde_json::json!({ "outcome": "installed", "workload_stalled": true });
        let faults = vec![serde_json::from_value(fault).unwrap()];
        let results =
            Results { faults, gaps: None, leader_gaps: None, later_gaps: None, ..results() };
        assert_eq!(
            outage_lines(&results),
            ["incomplete: the workload itself stalled during 1 fault"]
        );
    }

    #[test]
    fn the_results_fit_the_terminal() {
        let text = |detail| move |width| results_text(&results(), Path::new("run"), detail, width);
        expect_view("run-results.txt", text(ResultDetail::Short));
        expect_view("run-details.txt", text(ResultDetail::Full));
    }

    #[test]
    fn baseline_comparison_fits_the_screen() {
        let mut baseline = Results { faults: Vec::new(), ..results() };
        baseline.lists.as_mut().unwrap().ops_per_s = 850.0;
        let mut both = Results { busy: BusyMachine::of(87, 2, 3), ..results() };
        let found = VerifyResult { checked: 4525, ..VerifyResult::default() };
        both.lists.as_mut().unwrap().verify = Some(Verification::Done(found));
        let kills =
            [(1, 37), (2, 17), (3, 43)].map(|(number, ms)| fault(number, FaultKind::Kill, 1, ms));
        let pause = FaultResult { leader_hit: true, ..fault(0, FaultKind::Pause, 2, 450) };
        both.faults = [pause].into_iter().chain(kills).collect();
        let slow = "the median is 151 ms, above the limit of 100 ms; but other processes used 87 % of \
             the CPU time";
        both.checks[3] = check(CheckId::ShortOutages, CheckResult::Unknown, slow);
        both.coverage.not_exercised.clear();
        both.set_verdict(ProgramExit::Inconclusive, TIMING_INCONCLUSIVE.to_owned());
        add_baseline(&mut both, Ok(baseline));
        expect_view("run-against-calm.txt", |width| {
            let text = results_text(&both, Path::new("run"), ResultDetail::Minimal, width);
            assert!(text.lines().count() < 24, "{text}");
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
            why: format!("linearizable: {evidence}"),
            exit: ProgramExit::Unsafe,
            ..results()
        };
        expect_view("run-unsafe.txt", |width| {
            results_text(&broken, Path::new("run"), ResultDetail::Short, width)
        });
    }

    /// A run of a third-party system that lost writes, with the given check result.
    fn lossy(result: CheckResult) -> Results {
        let findings =
            ["w1-7", "w2-7"].map(|key| format!("the acknowledged write of {key} is lost"));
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
        let text =
            results_text(&results, Path::new("run"), ResultDetail::Full, TextWidth::default());
        assert!(text.ends_with("\nerror: the client hangs\nhint: flush"), "{text}");
        assert!(!text.contains("lost") && !text.contains("FAILED"), "{text}");
    }

    #[test]
    fn a_slow_cluster_is_not_called_unsafe() {
        let slow = Results { exit: ProgramExit::TooSlow, verdict: VerdictWord::Fail, ..results() };
        let text = results_text(&slow, Path::new("run"), ResultDetail::Short, TextWidth::default());
        let last = anstream::adapter::strip_str(text.lines().last().unwrap()).to_string();
        assert!(last.starts_with("TOO SLOW  kill-leader  "), "{last}");
    }
}
