//! The first section: the key metrics, and the timeline with its legend and its events.

use super::{close, key_numbers, missing, note, open};
use crate::chart::{legend, timeline};
use crate::run::{Run, clients};
use crate::text::{self, Escaped, put};

pub(super) fn section(out: &mut String, run: &Run) {
    open(out, "over-time", "Overview");
    key_numbers::write(out, run);
    let results = &run.results;
    if results.busy.is_some()
        || results.calm.as_ref().is_some_and(|baseline| baseline.busy.is_some())
    {
        note(
            out,
            "Other processes kept the machine busy, so throughput and latency are unreliable.",
        );
    }
    if has_queueing_delay(run) {
        note(
            out,
            "The clients fell behind their target rate. The latencies above include the time that \
             requests waited to be sent; the chart does not.",
        );
    }
    for why in run.corruption_notes() {
        note(out, &why);
    }
    if let Ok(history) = &run.history
        && history.outside > 0
    {
        let outside = text::counted(history.outside, "operation");
        note(
            out,
            &format!("{outside} completed outside the run's time range (not shown in the chart)"),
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
    close(out);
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
    missing(out, &run.events);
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
            text::at(event.at_us),
            Escaped(&event.kind),
            Escaped(&event.description)
        );
    }
    out.push_str("</tbody></table></div></details>\n");
}
