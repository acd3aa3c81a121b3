//! The terminal output at the end of a run.

#[cfg(test)]
pub(super) mod tests;

use std::path::Path;
use std::time::Duration;

use chaos_files::check::{Check, CheckId, CheckResult};
use chaos_files::fault::{FaultOutcome, FaultResult};
use chaos_files::load_report::{LAG_US_MIN, LoadReport};
use chaos_files::outage::Spread;
use chaos_files::results::{Results, StoreResult, Violation};
use chaos_report::{
    CALM_NAMES, CostTable, calm_figures, client_findings, client_groups, lost_writes_text, run_name,
};

use super::check_text::{CheckRow, NOT_EXERCISED, NOT_PROMISED, ResultDetail, check_lines};
use super::comparison_table::comparison_lines;
use super::{fault_text, store};
use crate::events::{HumanMicros, counted};
use crate::exit::{ProgramExit, headline};
use crate::output::TextWidth;

/// The maximum number of faults that are listed. The report has all of them.
const LINES_MAX: usize = 40;

/// The maximum number of damaged files listed per fault. results.json has all of them.
const FILES_MAX: usize = 3;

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
    let lines = store.map_or_default(StoreResult::account);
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
        cost_table(results, width),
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
    let describe = |check: &&Check| check.id.finding(true, &check.evidence);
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

/// The time of the first symptom, and the suspected faults, each with its first few damaged files.
fn suspects(results: &Results, width: TextWidth) -> String {
    let faults = results.faults.iter().filter(|fault| results.suspects.contains(&fault.number));
    let lines = faults.flat_map(|fault| {
        let torn = fault.torn.iter().take(FILES_MAX).map(|file| format!("torn on {file}"));
        let files = lost_files(fault).chain(torn);
        let files = files.map(|file| width.fold(&format!("{:16}{file}", ""), 18));
        let time = fault_text::number_and_time(fault, results.begun_mono_us);
        let line = width.fold(&format!("{time}  {}", fault.cause()), 16);
        [line].into_iter().chain(files)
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

/// The first few files that lost data in a power loss.
fn lost_files(fault: &FaultResult) -> impl Iterator<Item = String> {
    let more = fault.lost_files.len().saturating_sub(FILES_MAX);
    let more = (more > 0).then(|| format!("and {}, in results.json", counted(more, "more file")));
    fault.lost_files.iter().take(FILES_MAX).cloned().chain(more)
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

/// The cost of each failure mode, and the number of lost writes. Empty unless the purpose of the
/// run is to measure them: it has a baseline, or it passed and sets no limits for outages.
fn cost_table(results: &Results, width: TextWidth) -> String {
    let has_limits = results.checks.iter().any(|check| check.id == CheckId::ShortOutages);
    let has_not_failed = matches!(results.exit, ProgramExit::Done | ProgramExit::Inconclusive);
    let is_measurement = results.calm.is_some() || (!has_limits && has_not_failed);
    let table = CostTable::of(results).filter(|_| is_measurement);
    let Some(CostTable { mut rows, legend }) = table else { return String::new() };
    rows.insert(0, CostTable::HEADER.map(str::to_owned));
    let widest = |column: usize| rows.iter().map(|row| row[column].chars().count()).max();
    let [names, outages, recoveries] = [0, 1, 2].map(|column| widest(column).unwrap_or(0));
    let lines = rows.iter().map(|[name, outage, recovery, why]| {
        let cells = format!("{name:<names$}  {outage:>outages$}  {recovery:>recoveries$}  ");
        width.fold(format!("{cells}{why}").trim_end(), cells.chars().count())
    });
    let notes = [legend].into_iter().chain(lost_writes_text(results));
    lines.chain(notes.map(|note| width.fold(&note, 2))).collect::<Vec<_>>().join("\n")
}

fn fault_lines(results: &Results, width: TextWidth) -> String {
    if results.faults.is_empty() {
        return String::new();
    }
    let mut lines = vec!["   #        at   healthy  fault".to_owned()];
    for fault in results.faults.iter().take(LINES_MAX) {
        lines.push(width.fold(&fault_line(results, fault), 25));
        lines.extend(lost_files(fault).map(|file| width.fold(&format!("{:26}{file}", ""), 28)));
    }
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
        fault.sentence()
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
    parts.extend(load.corrected_us.map(|it| format!("corrected p99 {}", HumanMicros(it.p99))));
    parts.extend(missing.map(|(count, description)| format!("{count} {description}")));
    let text = parts.join(", ");
    let Some(lag) = load.schedule_lag_us.as_ref().filter(|lag| lag.p50 >= LAG_US_MIN) else {
        return text;
    };
    let busiest =
        load.ops.iter().max_by_key(|kind| kind.ok).and_then(|kind| kind.service_us.as_ref());
    let sent = busiest
        .map_or_default(|latency| format!(", and then took about {}", HumanMicros(latency.p50)));
    format!(
        "{text}; the clients could not sustain the rate: half of the operations waited {} or \
         longer to be sent{sent}",
        HumanMicros(lag.p50)
    )
}
