//! The first section: the cost of each failure mode, the key metrics, and the timeline with its
//! legend and its events.

use super::{cell, close_section, explain_missing, key_numbers, open_section, write_note};
use crate::CostTable;
use crate::chart::{legend, timeline};
use crate::run::{Run, clients};
use crate::text::{self, Escaped, put};

pub(super) fn section(out: &mut String, run: &Run) {
    open_section(out, "over-time", "Overview");
    cost_table(out, run);
    key_numbers::write(out, run);
    let results = &run.results;
    if results.busy.is_some()
        || results.calm.as_ref().is_some_and(|baseline| baseline.busy.is_some())
    {
        write_note(
            out,
            "Other processes kept the machine busy, so throughput and latency are unreliable.",
        );
    }
    if has_queueing_delay(run) {
        write_note(
            out,
            "The clients fell behind their target rate. The latencies above include the time that \
             requests waited to be sent; the chart does not.",
        );
    }
    for reason in run.corruption_notes() {
        write_note(out, &reason);
    }
    if let Ok(history) = &run.history
        && history.out_of_range > 0
    {
        let out_of_range = text::counted(history.out_of_range, "operation");
        write_note(
            out,
            &format!(
                "{out_of_range} completed outside the run's time range (not shown in the chart)"
            ),
        );
    }
    out.push_str("<div class=\"together\">\n");
    legend::paragraph(out, &[run]);
    out.push_str("<p class=\"lead only-narrow\">Scroll the timeline sideways →</p>\n");
    out.push_str("<div class=\"wide\">\n");
    out.push_str(&timeline::draw(run));
    out.push_str(
        "<div id=\"reading\" hidden></div></div></div>\n<p class=\"hint only-script\">Drag to zoom. Double-click or press Esc to see the whole run. Select a fault in the table below to zoom to it.</p>\n",
    );
    if run.history.is_ok() {
        let bin = text::micros(run.span.bin_us);
        put!(
            out,
            "<p class=\"hint\">Each step of the chart covers {bin}. A request counts at the time \
             of its response, so requests that waited through an outage appear at its end. The \
             last requests are the final reads of the checks, after the workload has \
             stopped.</p>\n",
        );
    }
    events(out, run);
    close_section(out);
}

fn cost_table(out: &mut String, run: &Run) {
    let Some(table) = CostTable::of(&run.results) else { return };
    out.push_str("<table class=\"costs stack\">\n<thead><tr>");
    for name in CostTable::HEADER {
        put!(out, "<th>{name}</th>");
    }
    out.push_str("</tr></thead>\n<tbody>\n");
    for row in &table.rows {
        out.push_str("<tr>");
        let columns = CostTable::HEADER.into_iter().zip(["", "number", "number", ""]);
        for ((name, class), content) in columns.zip(row) {
            cell(out, name, class, Escaped(content));
        }
        out.push_str("</tr>\n");
    }
    put!(out, "</tbody></table>\n<p class=\"hint\">{}</p>\n", Escaped(&table.legend));
}

/// Whether the latencies that the clients report are visibly higher than those in the chart.
fn has_queueing_delay(run: &Run) -> bool {
    let Some(report) = clients::recorded(&run.results).report else { return false };
    let Ok(history) = &run.history else { return false };
    // The margin covers the rounding of the clients' histogram.
    let exceeds_chart =
        history.bins.iter().all(|bin| bin.latencies.max_us < report.latency_us.p99 / 10 * 9);
    report.notable_lag_us().is_some() || (exceeds_chart && history.line_counts.is_intact())
}

/// The event log of the run, collapsed.
fn events(out: &mut String, run: &Run) {
    explain_missing(out, &run.events);
    let Ok(events) = &run.events else { return };
    let shown = events.shown.len() as u64;
    let count = text::counted(events.count, "event");
    let first =
        if shown < events.count { format!(", the first {shown} of them") } else { String::new() };
    put!(
        out,
        "<details><summary>{count}{first}</summary>\n\
         <div class=\"wide\"><table class=\"events\">\n<tbody>\n"
    );
    for event in &events.shown {
        put!(
            out,
            "<tr><td class=\"number\">{}</td><td>{}</td><td class=\"said\">{}</td></tr>\n",
            text::timestamp(event.at_us),
            Escaped(&event.kind),
            Escaped(&event.description)
        );
    }
    out.push_str("</tbody></table></div></details>\n");
}
