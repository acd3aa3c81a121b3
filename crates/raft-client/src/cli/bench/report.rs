//! The human-readable report. It fits in 80 columns and shows only measured values.

mod brief;
mod chart;
pub(crate) mod compare;
#[cfg(test)]
mod example;
pub(crate) mod expect;
pub(crate) mod files;
mod heading;
mod headline;
pub(crate) mod load;
mod phases;
#[cfg(test)]
mod tests;
pub(crate) mod verdict;
pub(crate) mod warnings;

use std::fmt::{self, Write as _};
use std::time::Duration;

use chaos_files::load_report::{
    Failover, GapSummary, Latency, LoadReport, NodeCpu, OpReport, Service, Verification,
    VerifyResult,
};
use raft_bench::TimeSeries;
use raft_console::fold::fold;
use raft_console::numbers::{
    as_float, counted, grouped, micros, milliseconds, rounded, seconds, span, three_digits,
};

use self::expect::has_percentile;
use self::verdict::proves_data_loss;

pub(crate) use brief::brief;
pub(crate) use chart::sparkline;

/// Minimum number of values above a percentile. With fewer values the percentile is not reliable.
const TAIL_SAMPLES_MIN: f64 = 10.0;

/// Maximum number of gaps and of failovers that the report lists.
const LINES_MAX: usize = 10;

/// The width of a terminal.
const COLUMNS: usize = 80;

/// Formats the full report. `notes` are lines to show before the
/// headline results.
pub(crate) fn detailed(summary: &LoadReport, series: &TimeSeries, notes: &str) -> String {
    let mut out = String::new();
    write_report(&mut out, summary, series, notes).expect("writing to a String cannot fail");
    out
}

fn write_report(
    out: &mut String,
    summary: &LoadReport,
    series: &TimeSeries,
    notes: &str,
) -> fmt::Result {
    write_wrapped(out, 4, |out| heading::write(out, summary))?;
    write_wrapped(out, 4, |out| heading::write_details(out, &summary.load))?;
    write_counts(out, summary)?;
    write_wrapped(out, 4, |out| write_problems(out, summary, series))?;
    write_misses(out, summary)?;
    write_availability(out, summary)?;
    chart::availability(out, summary, series)?;
    write_failovers(out, summary)?;
    write_quorum_losses(out, summary)?;
    let list_gaps =
        if summary.load.has_clients() { write_gaps_without_leaders } else { write_gaps };
    list_gaps(out, "outages", &summary.gaps, summary.writes.or(summary.reads))?;
    if summary.writes.is_some() {
        list_gaps(out, "read outages", &summary.read_gaps, summary.reads)?;
    }
    write_latencies(out, summary)?;
    chart::histogram(out, &summary.histogram, &summary.latency_us)?;
    chart::throughput(out, summary, series)?;
    write_cpu_time(out, summary)?;
    write_failed_attempts(out, summary)?;
    write_footer(out, summary, series, notes)?;
    phases::write(out, &summary.phases, summary.true_failovers().len())
}

/// Writes a section of the report, and word-wraps its long lines.
fn write_wrapped(
    out: &mut String,
    indent: usize,
    write: impl FnOnce(&mut String) -> fmt::Result,
) -> fmt::Result {
    let mut section = String::new();
    write(&mut section)?;
    section.lines().try_for_each(|line| writeln!(out, "{}", fold(line, COLUMNS, indent)))
}

/// The end of every report: errors, checks and headline results.
fn write_footer(
    out: &mut String,
    summary: &LoadReport,
    series: &TimeSeries,
    notes: &str,
) -> fmt::Result {
    let mut checks = String::new();
    write_wrapped(&mut checks, 4, |out| {
        if !summary.messages.is_empty() {
            writeln!(out, "first errors")?;
        }
        for message in &summary.messages {
            writeln!(out, "  {message}")?;
        }
        if let Some(verify) = &summary.verify {
            write_verification(out, summary, verify)?;
        }
        if let Some(error) = &summary.history_error {
            writeln!(out, "the history is incomplete: {error}")?;
        }
        Ok(())
    })?;
    checks.push_str(notes);
    for warning in &summary.warnings {
        writeln!(checks, "{}", fold(&format!("warning: {warning}"), COLUMNS, 4))?;
    }
    if !checks.is_empty() {
        write!(out, "\n{checks}")?;
    }
    write_wrapped(out, headline::NAME_COLUMNS, |out| headline::write(out, summary, series))
}

/// A node's name. 0 means an unknown node.
fn node_name(node: u64) -> String {
    if node == 0 { "?".to_owned() } else { format!("n{node}") }
}

fn write_counts(out: &mut String, summary: &LoadReport) -> fmt::Result {
    let LoadReport { ok, failed, unknown, retries, ops_per_s, .. } = summary;
    let elapsed = summary.elapsed();
    let counts = format!(
        "ok {}   failed {}   unknown {}   retried {}",
        grouped(*ok),
        grouped(*failed),
        grouped(*unknown),
        grouped(*retries),
    );
    let duration = match elapsed.as_secs() {
        0 => milliseconds(elapsed),
        _ => seconds(elapsed),
    };
    let rate = format!("{duration}   {} op/s", grouped(rounded(*ops_per_s)));
    writeln!(out, "{}\n  {counts:<50}{rate:>24}", "-".repeat(76))
}

/// Reasons not to trust the results or the cluster.
fn write_problems(out: &mut String, summary: &LoadReport, series: &TimeSeries) -> fmt::Result {
    if summary.interrupted {
        writeln!(out, "  the run was interrupted")?;
    }
    if summary.is_permission_denied {
        writeln!(out, "  the run ended early: permission denied for the key prefix bench/")?;
    } else if summary.gave_up {
        writeln!(out, "  the run ended early: the cluster stopped acknowledging requests")?;
    }
    write_stalls(out, summary)?;
    for symptom in &summary.forgotten {
        let has_lost_entries = proves_data_loss(std::slice::from_ref(symptom));
        let label = if has_lost_entries { "DATA LOSS" } else { "SESSION LOST" };
        writeln!(out, "  {label}: {symptom}")?;
    }
    let is_open = |last: &GapSummary| {
        if summary.load.has_clients() { series.ends_in_gap } else { lasts_until_end(last) }
    };
    if let Some(last) = summary.gaps.last().filter(|gap| summary.ok > 0 && is_open(gap)) {
        let label = if summary.writes.is_some() { "write" } else { "read" };
        writeln!(out, "  no {label} was completed in the last {} of the run", span(last.length))?;
    }
    Ok(())
}

/// The successful operations that changed nothing or found nothing.
fn write_misses(out: &mut String, summary: &LoadReport) -> fmt::Result {
    if summary.duplicates > 0 {
        let writes = if summary.duplicates == 1 { "write was" } else { "writes were" };
        writeln!(
            out,
            "  {} retried {writes} deduplicated by the session",
            grouped(summary.duplicates)
        )?;
    }
    for OpReport { op, misses, ok, .. } in summary.ops.iter().filter(|op| op.misses > 0) {
        let label = if op == "get" { "found no value" } else { "found another value" };
        let noun = if op == "cas" { "swap" } else { op };
        writeln!(out, "  {} of {} {label}", grouped(*misses), counted(*ok, noun))?;
    }
    Ok(())
}

/// Reports stalls of this process before all other results, because they may explain unusual
/// values.
fn write_stalls(out: &mut String, summary: &LoadReport) -> fmt::Result {
    let Some(longest) = summary.stalls.iter().max_by_key(|stall| stall.length) else {
        return Ok(());
    };
    let reason =
        if longest.asleep { "its machine was suspended" } else { "stopped, or starved of CPU (z)" };
    let at = seconds(longest.at);
    let length = span(longest.length);
    let times = match summary.stalls.len() {
        1 => format!("for {length} at {at}"),
        times => format!("{times} times, longest {length} at {at}"),
    };
    writeln!(out, "  THE BENCHMARK WAS PAUSED {times}")?;
    writeln!(out, "    {reason}; latencies and outages exclude it")
}

fn write_availability(out: &mut String, summary: &LoadReport) -> fmt::Result {
    if summary.ok == 0 {
        return Ok(());
    }
    for (name, service) in [("writes", summary.writes), ("reads", summary.reads)] {
        let Some(service) = service else { continue };
        let Service { available, unasked: idle_time, .. } = service;
        let singular = name.trim_end_matches('s');
        let Some(available) = available else {
            writeln!(out, "  {name:<7}no {singular}s were sent, so their availability is unknown")?;
            continue;
        };
        // The percentage is rounded down, so 100 % means no outage at all.
        let percent = (available * 10_000.0).floor() / 100.0;
        let label = describe_outages(&service);
        writeln!(out, "  {name:<7}available {percent:.2}%   {label}")?;
        if !idle_time.is_zero() {
            let idle_time = span(idle_time);
            writeln!(out, "    excludes {idle_time} in which no {singular} was in flight")?;
        }
    }
    let gap = milliseconds(summary.longest_gap());
    let failovers = summary.true_failovers().len();
    let label = if summary.writes.is_some() { "write" } else { "read" };
    write!(out, "  longest time without a {label} {gap}")?;
    if summary.load.has_clients() {
        writeln!(out)
    } else {
        writeln!(out, "   failovers {failovers}")
    }
}

fn describe_outages(service: &Service) -> String {
    let longest = span(service.longest);
    let total = span(service.total);
    match service.outages {
        0 => "no outage".to_owned(),
        1 => format!("1 outage of {longest}"),
        outages => format!("{outages} outages, longest {longest}, total {total}"),
    }
}

fn write_failovers(out: &mut String, summary: &LoadReport) -> fmt::Result {
    let failovers = summary.true_failovers();
    if failovers.is_empty() {
        return Ok(());
    }
    writeln!(
        out,
        "\nfailovers   at  leader term   by         detect  elect redirect  outage retries"
    )?;
    writeln!(out, "                                             ms     ms       ms      ms")?;
    for (number, failover) in failovers.iter().copied().take(LINES_MAX).enumerate() {
        let Failover { leader_before, leader_after, term_before, term_after, .. } = *failover;
        let leaders = format!("{}>{}", node_name(leader_before), node_name(leader_after));
        let terms = format!("{term_before}>{term_after}");
        let fault = failover.fault.as_deref().unwrap_or("?").replace('_', " ");
        let detect = failover.detect_us.map_or("-".to_owned(), three_digits);
        let elect = three_digits(failover.elect_us);
        let redirect = three_digits(failover.redirect_us);
        let outage = three_digits(micros(failover.outage));
        let number = number + 1;
        let at = seconds(failover.at);
        let retries = failover.retries;
        writeln!(
            out,
            "  {number:>3} {at:>8}  {leaders:<6} {terms:<6} {fault:<10}\
             {detect:>7}{elect:>7}{redirect:>9}{outage:>8}{retries:>8}",
        )?;
    }
    let omitted = failovers.len().saturating_sub(LINES_MAX);
    if omitted > 0 { writeln!(out, "  and {omitted} more") } else { Ok(()) }
}

fn write_quorum_losses(out: &mut String, summary: &LoadReport) -> fmt::Result {
    let losses = &summary.phases.quorum_losses;
    if losses.is_empty() {
        return Ok(());
    }
    writeln!(out, "\nno quorum   at       length")?;
    for loss in losses.iter().take(LINES_MAX) {
        writeln!(out, "{:>14} {:>12}", seconds(loss.at), span(loss.length))?;
    }
    let omitted = losses.len().saturating_sub(LINES_MAX);
    if omitted > 0 { writeln!(out, "  and {omitted} more") } else { Ok(()) }
}

fn write_latencies(out: &mut String, summary: &LoadReport) -> fmt::Result {
    if summary.latency_us.count == 0 {
        return Ok(());
    }
    write!(out, "\nlatency ms  ")?;
    for (name, ..) in Latency::default().quantiles() {
        write!(out, "{name:>8}")?;
    }
    writeln!(out, "{:>8}{:>8}{:>11}", "max", "mean", "n")?;
    let mut hidden = 0;
    for op in summary.ops.iter().filter(|op| op.latency_us.count > 0) {
        let unsuccessful = summary.unsuccessful_of(op);
        latency_row(out, &op.op, &op.latency_us, unsuccessful)?;
        let quantiles = op.latency_us.quantiles();
        if quantiles.iter().any(|(_, _, tail_fraction)| {
            !has_percentile(op.latency_us.count, unsuccessful, *tail_fraction)
        }) {
            hidden += unsuccessful;
        }
        let views = [
            (" corrected", op.corrected_us),
            (" steady", op.steady_us),
            (" service", op.service_us),
        ];
        for (name, latency) in views {
            if let Some(latency) = latency.filter(|view| view.count > 0 && *view != op.latency_us) {
                latency_row(out, name, &latency, 0)?;
            }
        }
    }
    if let Some(lag) = summary.schedule_lag_us {
        writeln!(out, "  waited for a free client, before the first attempt")?;
        latency_row(out, "", &lag, 0)?;
    }
    if let Some(rtt) = summary.rtt_us.filter(|rtt| rtt.count > 0) {
        latency_row(out, "round trip", &rtt, 0)?;
    }
    if hidden > 0 {
        let hidden = counted(hidden, "operation");
        writeln!(out, "  -  this value is among the {hidden} that did not succeed")?;
    }
    Ok(())
}

/// The CPU time per operation, if any operation succeeded.
fn write_cpu_time(out: &mut String, summary: &LoadReport) -> fmt::Result {
    let LoadReport { cpu, ok, .. } = summary;
    if *ok == 0 || cpu.client.is_zero() {
        return Ok(());
    }
    // `three_digits` divides by 1000, so it shows these nanoseconds as microseconds.
    let per_operation = |time: Duration| three_digits(micros(time).saturating_mul(1000) / ok);
    write!(out, "\ncpu us/op   client {}", per_operation(cpu.client))?;
    if !cpu.scripts.is_zero() {
        write!(out, "   client script {}", per_operation(cpu.scripts))?;
    }
    for NodeCpu { node, leads, cpu } in &cpu.nodes {
        let role = if *leads { "leader " } else { "" };
        write!(out, "   {role}n{node} {}", per_operation(*cpu))?;
    }
    writeln!(out)
}

/// A row of latencies. `unsuccessful` is the number of operations that did not succeed.
fn latency_row(out: &mut String, name: &str, latency: &Latency, unsuccessful: u64) -> fmt::Result {
    write!(out, "{:<12}", format!("  {name}"))?;
    for (_, value, tail_fraction) in latency.quantiles() {
        if !has_percentile(latency.count, unsuccessful, tail_fraction) {
            write!(out, "{:>8}", "-")?;
            continue;
        }
        let is_reliable = as_float(latency.count) * tail_fraction >= TAIL_SAMPLES_MIN;
        let mark = if is_reliable { "" } else { "~" };
        write!(out, "{:>8}", format!("{mark}{}", three_digits(value)))?;
    }
    let max = three_digits(latency.max);
    let mean = three_digits(latency.mean);
    writeln!(out, "{max:>8}{mean:>8}{:>11}", grouped(latency.count))
}

/// Whether the run ended during this gap, so that no later response reported a term. Not valid for
/// client programs, which never report terms.
fn lasts_until_end(gap: &GapSummary) -> bool {
    gap.term_after == 0
}

/// The gaps that no failover explains: outages, and gaps that lasted until the end of the run.
fn unexplained_gaps(gaps: &[GapSummary], service: Option<Service>) -> Vec<&GapSummary> {
    let min = service.map_or(Duration::ZERO, |service| service.outage_min);
    let is_other_outage = |gap: &GapSummary| !gap.is_failover() && min <= gap.length;
    gaps.iter().filter(|gap| lasts_until_end(gap) || is_other_outage(gap)).collect()
}

fn write_gaps(
    out: &mut String,
    title: &str,
    gaps: &[GapSummary],
    service: Option<Service>,
) -> fmt::Result {
    let mut gaps = unexplained_gaps(gaps, service);
    let all = gaps.len();
    if gaps.is_empty() {
        return Ok(());
    }
    writeln!(out, "\n{title} without a failover")?;
    writeln!(out, "            at       length     leader        term")?;
    if gaps.len() > LINES_MAX {
        gaps.sort_by_key(|gap| std::cmp::Reverse(gap.length));
        gaps.truncate(LINES_MAX);
        gaps.sort_by_key(|gap| gap.at);
    }
    for gap in &gaps {
        let GapSummary { leader_before, term_before, .. } = **gap;
        let leader = node_name(leader_before);
        let (leaders, terms) = if lasts_until_end(gap) {
            (format!("{leader} > none"), format!("{term_before}, ongoing"))
        } else {
            (leader, term_before.to_string())
        };
        let at = seconds(gap.at);
        let length = milliseconds(gap.length);
        writeln!(out, "  {at:>12}{length:>13}     {leaders:<12}  {terms}")?;
    }
    let omitted = all - gaps.len();
    if omitted > 0 {
        writeln!(out, "  showing the {LINES_MAX} longest; {omitted} more omitted")?;
    }
    Ok(())
}

/// The longest outages of a system whose leaders are unknown.
fn write_gaps_without_leaders(
    out: &mut String,
    title: &str,
    gaps: &[GapSummary],
    service: Option<Service>,
) -> fmt::Result {
    let min = service.map_or(Duration::ZERO, |service| service.outage_min);
    let mut gaps: Vec<&GapSummary> = gaps.iter().filter(|gap| min <= gap.length).collect();
    if gaps.is_empty() {
        return Ok(());
    }
    writeln!(out, "\nlongest {title}\n            at       length")?;
    gaps.sort_by_key(|gap| std::cmp::Reverse(gap.length));
    for gap in gaps.iter().take(LINES_MAX) {
        writeln!(out, "  {:>12}{:>13}", seconds(gap.at), milliseconds(gap.length))?;
    }
    Ok(())
}

fn write_failed_attempts(out: &mut String, summary: &LoadReport) -> fmt::Result {
    if !summary.errors.is_empty() {
        let recovered = summary.failed + summary.unknown == 0;
        let suffix = if recovered { ", all retried successfully" } else { "" };
        writeln!(out, "\nfailed attempts{suffix}")?;
        let mut line = String::new();
        for (kind, count) in &summary.errors {
            let label = match kind.as_str() {
                "superseded" => "old leader silent, new one found".to_owned(),
                kind => kind.replace('_', " "),
            };
            let item = format!("  {} {label}", grouped(*count));
            if line.len() + item.len() > 76 {
                writeln!(out, "{line}")?;
                line.clear();
            }
            line.push_str(&item);
        }
        writeln!(out, "{line}")?;
    }
    Ok(())
}

fn write_verification(
    out: &mut String,
    summary: &LoadReport,
    verify: &Verification,
) -> fmt::Result {
    let verdict = match verify {
        Verification::Done(verdict) => verdict,
        Verification::Undone(reason) => return writeln!(out, "verify      not possible: {reason}"),
    };
    let VerifyResult { checked, lost, applied_twice, unexpected, unknown_applied, .. } = verdict;
    if *checked + verdict.reads == 0 {
        writeln!(out, "verify      no write was acknowledged, so there is nothing to verify")?;
    }
    let writes = counted(*checked, "acknowledged write");
    let lost = grouped(*lost);
    let twice = grouped(*applied_twice);
    if summary.ops.iter().any(|op| op.op == "append") {
        writeln!(out, "verify {writes}: {lost} lost, {twice} applied twice")?;
    } else if summary.load.writes_once() {
        writeln!(out, "verify {writes}: {lost} lost")?;
    } else {
        // An overwritten value cannot be checked, and a duplicate put leaves no trace.
        let each = if *checked == 1 { "" } else { "each of " };
        let keys = counted(*checked, "key");
        writeln!(out, "verify the last acknowledged write to {each}{keys}: {lost} lost")?;
    }
    if summary.warmup_writes > 0 {
        let count = grouped(summary.warmup_writes);
        let verb = if summary.warmup_writes == 1 { "is" } else { "are" };
        writeln!(out, "  {count} of these writes {verb} from the warm-up")?;
    }
    if verdict.reads > 0 {
        let reads = counted(verdict.reads, "read");
        let wrong = grouped(verdict.wrong_reads);
        writeln!(out, "verify {reads}: {wrong} stale or wrong")?;
    }
    if *unknown_applied > 0 {
        writeln!(out, "  applied writes with an unknown outcome: {}", grouped(*unknown_applied))?;
    }
    if *unexpected > 0 {
        writeln!(out, "  unexpected writes or keys: {}", grouped(*unexpected))?;
    }
    for finding in &verdict.findings {
        writeln!(out, "  {finding}")?;
    }
    Ok(())
}
