//! The page that compares several systems.

use super::{cell, close_section, head, open_section, write_note};
use crate::FILE_NAME;
use crate::chart::outages::{self, Row};
use crate::costs::FailureMode;
use crate::systems::SystemComparison;
use crate::text::{Escaped, put};

pub(crate) fn render(comparison: &SystemComparison) -> String {
    let mut out = String::new();
    let names: Vec<&str> = comparison.systems().iter().map(|system| &*system.name).collect();
    let title = format!("Comparison: {}", names.join(", "));
    head(&mut out, &title);
    put!(
        out,
        "<header class=\"harness\">\n<div class=\"inner both\">\n<h1>{}</h1>\n</div>\n</header>\n\
         <main class=\"both\">\n",
        Escaped(title)
    );
    results(&mut out, comparison, &names);
    outage_chart(&mut out, comparison);
    open_section(&mut out, "systems", "Timeouts and reports");
    for (system, (name, timing)) in comparison.systems().iter().zip(comparison.timings()) {
        let report = system.dir.join(FILE_NAME);
        let [name, timing] = [name, &timing].map(Escaped);
        put!(out, "<p><b>{name}</b>: {timing}<br><code>{}</code></p>\n", Escaped(report.display()));
    }
    close_section(&mut out);
    out.push_str("</main>\n</body>\n</html>\n");
    out
}

fn results(out: &mut String, comparison: &SystemComparison, names: &[&str]) {
    open_section(out, "figures", "Results");
    out.push_str("<table class=\"figures-of-both stack\">\n<thead><tr><th>Metric</th>");
    for name in names {
        put!(out, "<th class=\"number\">{}</th>", Escaped(name));
    }
    out.push_str("</tr></thead>\n<tbody>\n");
    for row in comparison.rows() {
        put!(out, "<tr><th scope=\"row\">{}</th>", Escaped(&row.title));
        for (name, text) in names.iter().zip(&row.cells) {
            cell(out, &Escaped(name).to_string(), "number", Escaped(text));
        }
        out.push_str("</tr>\n");
    }
    put!(out, "</tbody></table>\n<p class=\"lead\">{}</p>\n", Escaped(comparison.method()));
    for note in comparison.notes() {
        write_note(out, &note);
    }
    close_section(out);
}

/// All outages on one time axis, with the systems of a failure mode next to each other.
fn outage_chart(out: &mut String, comparison: &SystemComparison) {
    open_section(out, "outages", "Write outages by failure mode");
    let mut rows = Vec::new();
    for system in comparison.systems() {
        for mode in FailureMode::all(&system.results) {
            let name = format!("{}: {}", mode.name, system.name);
            rows.push(Row { name, class: "outage", results: &system.results, mode });
        }
    }
    let modes = comparison.failure_modes();
    rows.sort_by_key(|row| modes.iter().position(|name| *name == row.mode.name));
    match outages::draw(&rows) {
        Some(chart) => put!(out, "<div class=\"one\">{chart}</div>\n"),
        None => write_note(out, "no outage was measured"),
    }
    close_section(out);
}
