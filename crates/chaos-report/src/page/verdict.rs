//! The verdict in the header of the page, and the checks behind it.

use chaos_files::check::CheckResult;
use chaos_files::results::{Results, VerdictWord};
use raft_console::exit::ProgramExit;

use super::{cell, close_section, open_section};
use crate::run::Run;
use crate::run::span::Span;
use crate::text::{self, Escaped, micros, put};

/// The label and colour of a run's result.
pub(super) struct Headline {
    pub(super) label: &'static str,
    /// CSS class of the header, and of the failed checks.
    pub(super) class: &'static str,
    icon: &'static str,
}

impl Headline {
    pub(super) fn from_results(results: &Results) -> Self {
        let label = results.verdict.name();
        let (class, icon) = match results.verdict {
            VerdictWord::Pass => ("pass", "✓"),
            VerdictWord::Unsafe | VerdictWord::Fail => ("fail", "✗"),
            VerdictWord::TooSlow => ("slow", "…"),
            VerdictWord::Inconclusive => ("open", "?"),
            VerdictWord::HarnessError | VerdictWord::Other(_) => ("harness", "!"),
        };
        Self { label, class, icon }
    }
}

/// The header of the page.
pub(super) fn header(out: &mut String, run: &Run) {
    let results = &run.results;
    let Headline { label, class, icon } = Headline::from_results(results);
    put!(
        out,
        "<header class=\"{class}\">\n<div class=\"inner\">\n<div class=\"badge\" aria-hidden=\"true\">{icon}</div>\n\
         <div class=\"words\">\n<h1><strong>{}</strong> {}</h1>\n<p class=\"why\">{}</p>\n",
        Escaped(label),
        Escaped(crate::run_name(results)),
        Escaped(&results.why)
    );
    if let Some(hint) = &results.hint {
        put!(out, "<p class=\"why\">hint: {}</p>\n", Escaped(hint));
    }
    if !results.shows.is_empty() {
        put!(out, "<p class=\"shows\">Purpose: {}</p>\n", Escaped(&results.shows));
    }
    if run.uses_stale_reads() {
        out.push_str(
            "<p class=\"shows\"><b>This run requested stale reads</b>, so its clients may see old \
             values, and the linearizability check can fail.</p>\n",
        );
    }
    out.push_str("</div>\n<dl class=\"facts\">\n");
    let seed = results.seed.map_or_default(|seed| seed.to_string());
    let system = results.foreign_title().unwrap_or_default();
    let nodes =
        if results.nodes.is_empty() { String::new() } else { results.nodes.len().to_string() };
    let duration = micros(Span::from_results(results).length_us);
    let facts = [
        ("system", &system),
        ("nodes", &nodes),
        ("duration", &duration),
        ("seed", &seed),
        ("ended", &results.ended),
    ];
    for (name, value) in facts.into_iter().filter(|(_, value)| !value.is_empty()) {
        put!(out, "<div><dt>{name}</dt><dd>{}</dd></div>\n", Escaped(value));
    }
    out.push_str("</dl>\n");
    if !results.command.is_empty() {
        put!(
            out,
            "<p class=\"again\"><span>rerun</span> <code id=\"command\">{}</code> \
             <button id=\"copy\" class=\"only-script\" type=\"button\">copy</button></p>\n",
            Escaped(&results.command)
        );
    }
    out.push_str("</div>\n</header>\n");
}

/// The table of checks with their results. A collapsed list below says how each check works.
pub(super) fn checks(out: &mut String, results: &Results) {
    open_section(out, "claims", "Checks");
    if results.checks.is_empty() {
        super::write_note(out, "the run has no checks");
        close_section(out);
        return;
    }
    let passed =
        results.checks.iter().filter(|check| check.verdict == CheckResult::Pass).count() as u64;
    put!(
        out,
        "<p class=\"lead\">{passed} of {} passed.</p>\n\
         <div class=\"wide\"><table class=\"claims stack\">\n<thead><tr><th>Check</th><th>Result</th><th>Evidence</th></tr></thead>\n<tbody>\n",
        text::counted(results.checks.len() as u64, "check")
    );
    for check in &results.checks {
        let (class, icon) = match check.verdict {
            CheckResult::Pass => ("pass", "✓ passed"),
            CheckResult::Fail if results.exit == ProgramExit::TooSlow => ("slow", "✗ failed"),
            CheckResult::Fail => ("fail", "✗ failed"),
            CheckResult::NotPromised => ("slow", "✗ failed, not promised"),
            CheckResult::NotExercised => ("open", "– not exercised"),
            _ => ("open", "? unknown"),
        };
        put!(out, "<tr><th scope=\"row\">{}</th>", Escaped(check.id.title()));
        cell(out, "Result", "", format!("<span class=\"mark {class}\">{icon}</span>"));
        cell(out, "Evidence", "said", Escaped(&check.evidence));
        out.push_str("</tr>\n");
    }
    out.push_str(
        "</tbody></table></div>\n<details><summary>How each check works</summary>\n<dl class=\"methods\">\n",
    );
    for check in results.checks.iter().filter(|check| !check.how.is_empty()) {
        put!(out, "<dt>{}</dt><dd>{}</dd>\n", Escaped(check.id.title()), Escaped(&check.how));
    }
    out.push_str("</dl></details>\n");
    close_section(out);
}
