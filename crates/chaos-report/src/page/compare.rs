//! Shows two runs side by side, on a standalone page or in the report of a run with faults.

use super::{cell, close_section, head, open_section, write_note};
use crate::chart::legend;
use crate::chart::outages::{self, Row};
use crate::chart::timeline::{self, Layout};
use crate::compare::{CALM_NAMES, Comparison, Figure, compare_to_baseline, noise_explanation};
use crate::costs::FailureMode;
use crate::run::{Loaded, Run};
use crate::text::{Escaped, put, px};
use chaos_files::statistics::Trend;

/// Width of the plots of a timeline.
const WIDTH: f64 = 500.0;

pub(crate) fn render(comparison: &Comparison) -> String {
    let mut out = String::with_capacity(1 << 18);
    let runs = comparison.loaded_runs();
    let names = comparison.names();
    let title = format!("Comparison: {} and {}", names[0], names[1]);
    head(&mut out, &title);
    put!(
        out,
        "<header class=\"harness\">\n<div class=\"inner both\">\n<h1>{}</h1>\n",
        Escaped(title)
    );
    let summaries = comparison.runs().iter().zip(comparison.systems());
    for (name, (run, system)) in names.map(Escaped).into_iter().zip(summaries) {
        put!(
            out,
            "<div><p class=\"why\"><b>{name}</b>: {} on {}: <b>{}</b></p><p class=\"shows\">{}</p></div>\n",
            Escaped(&run.scenario),
            Escaped(system),
            Escaped(&run.verdict),
            Escaped(run.dir.display())
        );
    }
    out.push_str("</div>\n</header>\n<main class=\"both\">\n");
    results_section(&mut out, comparison);
    outages_section(&mut out, runs, names);
    open_section(&mut out, "timelines", "Timelines");
    timelines(&mut out, runs, names);
    close_section(&mut out);
    out.push_str("</main>\n</body>\n</html>\n");
    out
}

/// The report section that compares a run with its baseline.
pub(super) fn baseline_and_chaos(out: &mut String, baseline: &Loaded<Run>, chaos: &Run) {
    open_section(out, "calm", "Baseline and chaos");
    out.push_str(
        "<p class=\"lead\">The same workload ran for the same duration on two fresh clusters: \
         without faults (baseline), and with them (chaos). The rest of this page shows the run \
         with faults.</p>\n",
    );
    let both = chaos.results.calm.as_deref().into_iter().chain([&chaos.results]);
    if let Some(percent) = both.filter_map(|results| Some(results.busy?.percent)).max() {
        let reason = format!("other processes used {percent} % of the CPU time");
        write_note(out, &format!("{reason}, so no result is rated better or worse"));
    }
    table(out, &compare_to_baseline(&chaos.results), CALM_NAMES);
    put!(out, "<p class=\"lead\">{}</p>\n", noise_explanation());
    match baseline {
        Ok(baseline) => {
            for reason in baseline.corruption_notes() {
                write_note(out, &format!("baseline run: {reason}"));
            }
            timelines(out, [baseline, chaos], CALM_NAMES);
        }
        Err(reason) => write_note(out, reason),
    }
    close_section(out);
}

fn results_section(out: &mut String, comparison: &Comparison) {
    open_section(out, "figures", "Results");
    for reason in comparison.notes() {
        write_note(out, reason);
    }
    table(out, &comparison.shown(), comparison.names());
    put!(out, "<p class=\"lead\">{}</p>\n", comparison.limits());
    close_section(out);
}

fn table(out: &mut String, figures: &[Figure], names: [&str; 2]) {
    let [first, second] = names.map(|name| Escaped(name).to_string());
    put!(
        out,
        "<table class=\"figures-of-both stack\">\n<thead><tr><th>Metric</th><th>{first}</th><th>{second}</th><th>{second} compared with {first}</th></tr></thead>\n<tbody>\n"
    );
    for figure in figures {
        let [before, after] = figure.values();
        put!(out, "<tr><th scope=\"row\">{}</th>", figure.title);
        cell(out, &first, "number", before);
        cell(out, &second, "number", after);
        cell(out, "Difference", trend_class(figure.verdict), figure.difference());
        out.push_str("</tr>\n");
    }
    out.push_str("</tbody></table>\n");
}

/// The CSS class of a difference.
pub(super) fn trend_class(trend: Trend) -> &'static str {
    match trend {
        Trend::Better => "better",
        Trend::Worse => "worse",
        Trend::Same | Trend::TooFew | Trend::NotCompared => "dim",
    }
}

/// The outages of both runs on one time axis, with a row for each failure mode of each run.
fn outages_section(out: &mut String, runs: [&Run; 2], names: [&str; 2]) {
    open_section(out, "outages", "Write outages by failure mode");
    let mut rows = Vec::new();
    for ((run, name), class) in runs.into_iter().zip(names).zip(["outage", "outage second"]) {
        for mode in FailureMode::all(&run.results) {
            let name = format!("{name}: {}", mode.name);
            rows.push(Row { name, class, results: &run.results, mode });
        }
    }
    // The sort is stable, so the first run stays above the second.
    rows.sort_by(|row, other| row.mode.name.cmp(&other.mode.name));
    match outages::draw(&rows) {
        Some(chart) => put!(out, "<div class=\"one\">{chart}</div>\n"),
        None => write_note(out, "no outage was measured"),
    }
    close_section(out);
}

/// Both timelines, with the same scales.
fn timelines(out: &mut String, runs: [&Run; 2], names: [&str; 2]) {
    legend::paragraph(out, &runs);
    let scales = timeline::scales(&runs);
    out.push_str("<div class=\"pair\">\n");
    for (index, run) in runs.into_iter().enumerate() {
        let layout = Layout { width: WIDTH, prefix: ["a-", "b-"][index], scales };
        let rows = timeline::rows(run, layout);
        let name = Escaped(names[index]);
        put!(
            out,
            "<figure><figcaption><b>{name}</b></figcaption><div class=\"wide\"><svg class=\"chart side\" viewBox=\"0 0 {} {}\" role=\"img\" \
             aria-label=\"Timeline of {name}: {}\">\n{}</svg></div></figure>\n",
            px(rows.width),
            px(rows.height),
            timeline::description(run),
            rows.body
        );
    }
    out.push_str("</div>\n");
}
