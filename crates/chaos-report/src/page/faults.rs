//! The table of faults, with the effect of each fault on the cluster.

use chaos_files::fault::{FaultOutcome, FaultResult, ordinal};
use chaos_files::results::{Results, value_text};
use raft_console::numbers::HumanMicros;

use super::{NO_VALUE, cell, close_section, open_section};
use crate::chart::palette;
use crate::costs::failure_mode;
use crate::run::clients;
use crate::text::{self, Escaped, as_float, put, px};

/// Maximum number of rows in the table. If there are more faults, suspected faults and those
/// without an effect take precedence, and then the faults with the longest outages.
const ROWS_MAX: usize = 300;

/// The name of a column, the class of its cells, and their content.
type Column = (&'static str, &'static str, fn(&FaultResult) -> String);

const LEADER_COLUMNS: [Column; 3] = [
    ("Leader", "number", leader),
    ("Term", "number", term),
    ("Election", "", |fault| or_placeholder(&fault.election)),
];

pub(super) fn table(out: &mut String, results: &Results) {
    open_section(out, "faults", "Faults and failovers");
    let shown = select_rows(results);
    if shown.is_empty() {
        super::write_note(out, "no fault occurred");
        close_section(out);
        return;
    }
    if shown.len() < results.faults.len() {
        let note = format!(
            "{} of {} faults: those without an effect, and those with the longest write outages. \
             results.json lists all faults.",
            shown.len(),
            results.faults.len()
        );
        super::write_note(out, &note);
    }

    let writers = clients::writers(results).name;
    let healthy = if results.is_foreign() {
        "all nodes are running and responding, and writes succeed"
    } else {
        "all nodes are running, have caught up, and know the leader"
    };
    // A third-party system may not report what a column needs.
    let columns = LEADER_COLUMNS.into_iter().filter(|(_, _, content)| {
        !results.is_foreign() || results.faults.iter().any(|fault| content(fault) != NO_VALUE)
    });
    let columns: Vec<Column> = columns.collect();
    put!(
        out,
        "<p class=\"lead\">In a write outage, the {writers} clients waited longer than usual for \
         an acknowledged write. The table shows the longest one during each fault, and after it, \
         before the next fault. Recovery lasts from the end of the fault until \
         {healthy}.</p>\n\
         <div class=\"wide\"><table class=\"faults stack\">\n\
         <thead><tr><th>#</th><th>At</th><th>What</th>"
    );
    for (name, ..) in &columns {
        put!(out, "<th>{name}</th>");
    }
    out.push_str(
        "<th>Write outage</th><th>Outage after</th><th>Recovery</th><th>Outcome</th><th>Evidence</th></tr></thead>\n<tbody>\n",
    );
    let longest = results.outages().last().copied().unwrap_or(1);
    for index in shown {
        row(out, results, &results.faults[index], &columns, longest);
    }
    out.push_str("</tbody></table></div>\n");
    close_section(out);
}

fn select_rows(results: &Results) -> Vec<usize> {
    let faults = &results.faults;
    let mut indexes: Vec<usize> = (0..faults.len()).collect();
    indexes.sort_by_key(|index| {
        let fault = &faults[*index];
        let is_suspected = results.suspects.contains(&fault.number);
        (!is_suspected, fault.took_effect(), std::cmp::Reverse(fault.outage_us()))
    });
    indexes.truncate(ROWS_MAX);
    indexes.sort_unstable();
    indexes
}

/// Writes a row, with a keyboard-accessible permalink to the fault.
fn row(out: &mut String, results: &Results, fault: &FaultResult, columns: &[Column], longest: u64) {
    let at_us = fault.at_mono_us.saturating_sub(results.begun_mono_us);
    let until =
        fault.until_mono_us.unwrap_or(fault.at_mono_us).saturating_sub(results.begun_mono_us);
    let end_us = until.max(at_us.saturating_add(fault.gap_us.unwrap_or(0)));
    let number = ordinal(fault.number);
    put!(
        out,
        "<tr id=\"fault-{number}\" data-a=\"{}\" data-b=\"{}\" {}>",
        px(as_float(at_us) / 1e3),
        px(as_float(end_us) / 1e3),
        palette::fault(fault.kind)
    );
    cell(out, "Fault", "", format!("<a href=\"#fault-{number}\">{number}</a>"));
    cell(out, "At", "number", text::timestamp(at_us));
    cell(out, "What", "", description(results, fault));
    for (name, class, content) in columns {
        cell(out, name, class, content(fault));
    }
    cell(out, "Write outage", "number gap", outage(fault, longest));
    let outage_after = fault.cost().outage_after_label().unwrap_or_default();
    cell(out, "Outage after", "number", or_placeholder(&outage_after));
    cell(out, "Recovery", "", recovery_time(fault));
    let class = match fault.outcome {
        FaultOutcome::Installed => "pass",
        FaultOutcome::Skipped => "harness",
        _ => "open",
    };
    let outcome = Escaped(fault.outcome.title());
    cell(out, "Outcome", "", format!("<span class=\"mark {class}\">{outcome}</span>"));
    let evidence = [counters(fault), fault.reason.clone()];
    let evidence: Vec<String> = evidence.into_iter().filter(|text| !text.is_empty()).collect();
    cell(out, "Evidence", "said", Escaped(evidence.join("; ")));
    out.push_str("</tr>\n");
}

/// The failure mode, and what happened to which node.
fn description(results: &Results, fault: &FaultResult) -> String {
    let name = Escaped(failure_mode(results, fault));
    // The cause of a fault without evidence would claim that it happened.
    let cause = if fault.has_evidence() { fault.cause().to_string() } else { fault.what.clone() };
    let hit = if fault.leader_hit { "; hit the leader" } else { "" };
    format!("{name}<br><small class=\"dim\">{}{hit}</small>", Escaped(cause))
}

/// The evidence that the fault took effect.
fn counters(fault: &FaultResult) -> String {
    let counters = fault.evidence.iter().map(|(name, value)| {
        format!("{name} {}", value.as_u64().map_or_else(|| value_text(value), text::count))
    });
    counters.collect::<Vec<_>>().join(", ")
}

fn or_placeholder(text: &str) -> String {
    if text.is_empty() { NO_VALUE.to_owned() } else { Escaped(text).to_string() }
}

/// The outage, with a bar that compares it with the longest outage of the run.
fn outage(fault: &FaultResult, longest: u64) -> String {
    let label = fault.cost().outage_label().filter(|_| fault.has_evidence());
    let label = or_placeholder(&label.unwrap_or_default());
    let Some(outage_us) = fault.outage_us() else { return label };
    let share = (as_float(outage_us) / as_float(longest.max(1)) * 100.0).min(100.0);
    format!("{label}<i style=\"width:{}%\"></i>", px(share))
}

fn recovery_time(fault: &FaultResult) -> String {
    match fault.recovery_us() {
        Some(recovery_us) => HumanMicros(recovery_us).to_string(),
        None if !fault.has_evidence() => NO_VALUE.to_owned(),
        None if fault.overtaken => {
            format!("{NO_VALUE} <small class=\"dim\">next fault came first</small>")
        }
        None => "not seen".to_owned(),
    }
}

/// The leaders before and after the fault, or one name if the leader did not change.
fn leader(fault: &FaultResult) -> String {
    match (fault.leader_before, fault.leader_after) {
        (None, None) => NO_VALUE.to_owned(),
        (Some(before), None) => format!("n{before}, then unclear"),
        (None, Some(after)) => format!("unclear, then n{after}"),
        (Some(before), Some(after)) if before == after => format!("n{before}"),
        (Some(before), Some(after)) => format!("n{before} → n{after}"),
    }
}

/// The terms before and after the fault, where known.
fn term(fault: &FaultResult) -> String {
    match (fault.term_before, fault.term_after) {
        (None, None) => NO_VALUE.to_owned(),
        (Some(before), Some(after)) if before != after => format!("{before} → {after}"),
        (Some(term), _) | (None, Some(term)) => term.to_string(),
    }
}
