//! The section on failed checks, which precedes the overview: which client wrote and which
//! client read which value, and which writes were lost around which fault.

use chaos_files::check::{Check, CheckId, CheckResult};
use chaos_files::fault::{FaultResult, ordinal};
use chaos_files::results::Results;
use raft_console::exit::ProgramExit;

use super::verdict::Headline;
use crate::costs::{fault_caption, fault_name};
use crate::run::clients::{client_findings, clock_note, lost_mono_us};
use crate::run::symptom;
use crate::text::{self, Escaped, put};

/// Maximum number of faults in the list of lost writes.
const FAULTS_MAX: usize = 20;

pub(super) fn section(out: &mut String, results: &Results) {
    let judgement = results.judgement.as_ref();
    let failed_history = judgement.filter(|judgement| judgement.result() == CheckResult::Fail);
    let failed: Vec<&Check> = results.checks.iter().filter(|check| check.has_failed()).collect();
    // A faulty client's responses say nothing about the system.
    let has_faulty_client =
        results.is_foreign() && results.code == Some(ProgramExit::Usage.exit_code());
    let has_failure = failed_history.is_some() || !failed.is_empty();
    if has_faulty_client || !has_failure {
        return;
    }

    let is_promised = |check: &Check| check.verdict != CheckResult::NotPromised;
    let class = Headline::from_results(results).class;
    let (heading, class) = match results.exit {
        _ if !failed.is_empty() && !failed.iter().copied().any(is_promised) => {
            ("Failed, but not promised", "slow")
        }
        ProgramExit::TooSlow => ("Slower than expected", class),
        ProgramExit::Unsafe => ("Violations", class),
        _ => ("Failed checks", class),
    };
    put!(
        out,
        "<section id=\"violations\" class=\"violation {class}\" aria-label=\"{heading}\">\n<h2>{heading}</h2>\n"
    );
    suspects(out, results);

    if let Some(judgement) = failed_history {
        if results.not_promised().any(|check| check.id == CheckId::Linearizable) {
            out.push_str("<p><b>linearizable</b> (not promised):</p>\n");
        }
        match &judgement.violation {
            Some(violation) => preformatted(out, &violation.lines().join("\n")),
            None => preformatted(out, &judgement.words),
        }
        if let Some(hint) = &judgement.wrong_hint {
            preformatted(out, hint);
        }
    }
    let is_shown = |check: &Check| failed_history.is_some() && check.id == CheckId::Linearizable;
    for check in failed.into_iter().filter(|check| !is_shown(check)) {
        put!(
            out,
            "<p><b>{}</b>{}: {}</p>\n",
            Escaped(check.id.title()),
            if is_promised(check) { "" } else { " (not promised)" },
            Escaped(&check.evidence)
        );
    }
    if let Some(store) = results.store.as_ref().filter(|store| !store.violations.is_empty()) {
        preformatted(out, &store.account().join("\n"));
    }

    let findings = client_findings(results);
    if !findings.is_empty() {
        preformatted(out, &findings.join("\n"));
    }
    let has_times = failed_history.is_some() || !findings.is_empty();
    if has_times && let Some(note) = clock_note(results) {
        put!(out, "<p class=\"hint\">{note}</p>\n");
    }
    lost_writes(out, results);
    out.push_str("</section>\n");
}

/// The time of the first symptom, and links to the faults that coincided with it.
fn suspects(out: &mut String, results: &Results) {
    if let Some(description) = symptom::description(results) {
        put!(out, "<p><a href=\"#timeline\">First symptom</a>: {}</p>\n", Escaped(description));
    }
    for fault in results.faults.iter().filter(|fault| results.suspects.contains(&fault.number)) {
        put!(
            out,
            "<p>Suspected fault, at {}: <a href=\"#fault-{}\">{}</a></p>\n",
            text::timestamp(fault.at_mono_us.saturating_sub(results.begun_mono_us)),
            ordinal(fault.number),
            Escaped(fault_caption(results, fault))
        );
    }
}

fn preformatted(out: &mut String, text: &str) {
    put!(out, "<pre class=\"account\">{}</pre>\n", Escaped(text));
}

/// Lists the lost writes by the fault during or before which they were acknowledged.
fn lost_writes(out: &mut String, results: &Results) {
    let lost = lost_mono_us(results);
    if lost.is_empty() {
        return;
    }
    let is_sample = results.writes_lost != Some(lost.len() as u64);
    let location = |mono_us: u64| {
        let is_open =
            |fault: &&FaultResult| mono_us < fault.until_mono_us.unwrap_or(fault.at_mono_us);
        let fault = results.faults.iter().filter(|fault| fault.took_effect()).find(is_open);
        let Some(fault) = fault else { return "after the last fault".to_owned() };
        let when = if mono_us < fault.at_mono_us { "before" } else { "during" };
        format!("{when} fault {}", fault_name(results, fault))
    };
    let lost: Vec<(u64, String)> = lost.into_iter().map(|us| (us, location(us))).collect();
    let run_time = |mono_us: u64| text::timestamp(mono_us.saturating_sub(results.begun_mono_us));

    out.push_str("<p>The system acknowledged the lost writes at these times:</p>\n<ul>\n");
    let mut groups = lost.chunk_by(|(_, location), (_, next_location)| location == next_location);
    for group in groups.by_ref().take(FAULTS_MAX) {
        let (first_us, group_location) = &group[0];
        let (last_us, _) = &group[group.len() - 1];
        let from = run_time(*first_us);
        let to = run_time(*last_us);
        let time = if from == to { format!("at {from}") } else { format!("from {from} to {to}") };
        let qualifier = if is_sample { "at least " } else { "" };
        let writes = text::counted(group.len() as u64, "write");
        put!(out, "<li>{qualifier}{writes} {time}, {}</li>\n", Escaped(group_location));
    }
    if groups.next().is_some() {
        out.push_str("<li>and more, which the timeline shows</li>\n");
    }
    out.push_str("</ul>\n");
}
