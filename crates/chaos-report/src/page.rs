//! Renders the whole page, section by section.

pub(crate) mod compare;
mod environment;
mod faults;
mod integrity;
mod key_numbers;
mod overview;
pub(crate) mod replay;
pub(crate) mod systems;
mod verdict;
mod violations;

use std::fmt::Display;

use chaos_files::fault::FaultResult;

use crate::chart::{close_ups, curves, legend, outages, palette, timeline};
use crate::run::{Loaded, Run, clients};
use crate::text::{Escaped, put};

/// The page size limit, in bytes. Files that would exceed it are not embedded. Only extremely long
/// strings in a run can make a page larger.
const BYTES_MAX: usize = 1_000_000;

/// The bytes reserved for the navigation and the file list.
const FILE_LIST_BYTES: usize = 20 << 10;

/// The colours in light mode. In dark mode, [`DARK`] replaces most of them.
pub(crate) const LIGHT: &str = include_str!("page/light.css");
pub(crate) const DARK: &str = include_str!("page/dark.css");
/// The chart styles, for pages and standalone images.
pub(crate) const CHART: &str =
    concat!(include_str!("page/faults.css"), include_str!("page/chart.css"));

pub(crate) const STYLE: &str = concat!(
    include_str!("page/light.css"),
    "@media (prefers-color-scheme:dark){",
    include_str!("page/dark.css"),
    "}\n",
    include_str!("page/faults.css"),
    include_str!("page/chart.css"),
    include_str!("page/page.css"),
    include_str!("page/raft-picture.css")
);
const SCRIPT: &str = include_str!("page/page.js");

/// Content security policy: the page must not load or send anything.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; \
    img-src data:; base-uri 'none'; form-action 'none'";

/// The ID and navigation label of each section.
const SECTIONS: [(&str, &str); 11] = [
    ("violations", "What failed"),
    ("over-time", "Overview"),
    ("calm", "Comparison"),
    ("near", "Faults up close"),
    ("claims", "Checks"),
    ("faults", "Fault list"),
    ("spreads", "Latency and outages"),
    ("integrity", "Integrity"),
    ("environment", "Environment"),
    ("coverage", "Coverage"),
    ("files", "Files"),
];

/// `baseline` is the fault-free run that this run was compared with, if any.
pub(crate) fn render(run: &Run, baseline: Option<&Loaded<Run>>) -> String {
    let mut out = String::with_capacity(1 << 18);
    let results = &run.results;
    head(
        &mut out,
        &format!(
            "{}: {}",
            crate::run_name(results),
            verdict::Headline::from_results(results).label
        ),
    );
    verdict::header(&mut out, run);
    let header_end = out.len();
    out.push_str("<main class=\"report\">\n");
    violations::section(&mut out, results);
    overview::section(&mut out, run);
    if let Some(baseline) = baseline {
        compare::baseline_and_chaos(&mut out, baseline, run);
    }
    close_up_section(&mut out, run);
    verdict::checks(&mut out, results);
    faults::table(&mut out, results);
    distribution_section(&mut out, run, baseline.and_then(|baseline| baseline.as_ref().ok()));
    integrity::section(&mut out, run);
    environment::environment(&mut out, run);
    environment::not_exercised(&mut out, run);
    let script = format!(
        "<script type=\"application/json\" id=\"bins\">{}</script>\n<script>\n{SCRIPT}</script>\n",
        timeline::bins_json(run)
    );
    let budget = BYTES_MAX.saturating_sub(out.len() + script.len() + FILE_LIST_BYTES);
    environment::files(&mut out, &run.files, budget);
    out.push_str("</main>\n");
    out.insert_str(header_end, &navigation(&out));
    out.push_str(&script);
    out.push_str("</body>\n</html>\n");
    out
}

/// Links to the sections that are present.
fn navigation(page: &str) -> String {
    let mut links = String::new();
    for (id, label) in SECTIONS {
        if page.contains(&format!("<section id=\"{id}\"")) {
            put!(links, "<a href=\"#{id}\">{label}</a>");
        }
    }
    format!("<nav aria-label=\"Sections\"><div>{links}</div></nav>\n")
}

/// Writes everything up to the first visible element of a page.
fn head(out: &mut String, title: &str) {
    put!(
        out,
        "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"{POLICY}\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n<title>{}</title>\n\
         <link rel=\"icon\" href=\"data:,\">\n<style>\n{STYLE}</style>\n</head>\n<body>\n",
        Escaped(title)
    );
    out.push_str("<svg class=\"defs\" width=\"0\" height=\"0\" aria-hidden=\"true\"><defs>");
    palette::patterns(out, "c-", 1.0);
    out.push_str("</defs></svg>\n");
}

/// Opens a section of the page.
fn open_section(out: &mut String, id: &str, title: &str) {
    put!(
        out,
        "<section id=\"{id}\" aria-labelledby=\"{id}-title\">\n<h2 id=\"{id}-title\">{title}</h2>\n"
    );
}

fn close_section(out: &mut String) {
    out.push_str("</section>\n");
}

/// If a part of the page is missing, writes the reason.
fn explain_missing<T>(out: &mut String, data: &Loaded<T>) {
    if let Err(reason) = data {
        write_note(out, reason);
    }
}

fn write_note(out: &mut String, reason: &str) {
    put!(out, "<p class=\"missing\" role=\"note\">{}</p>\n", Escaped(reason));
}

/// What a cell shows if there is no value.
const NO_VALUE: &str = "–";

/// Writes a cell of a `stack` table. On narrow screens, a row's cells are stacked and labelled with
/// their column names, and empty cells are hidden. The caller escapes the content.
fn cell(out: &mut String, column: &str, class: &str, content: impl Display) {
    let content = content.to_string();
    let empty = if content == NO_VALUE || content.is_empty() { " empty" } else { "" };
    put!(out, "<td data-column=\"{column}\" class=\"{class}{empty}\">{content}</td>");
}

fn close_up_section(out: &mut String, run: &Run) {
    let Ok(history) = &run.history else { return };
    let Some(figures) = close_ups::draw(run) else { return };
    open_section(out, "near", "Each fault up close");
    replay::write(out, run);
    legend::paragraph(out, &[run]);
    put!(
        out,
        "<p class=\"lead\">{} Each chart shows the successful operations of the {} clients, and \
         the nodes below. The line marks the fault.</p>\n",
        close_ups::description(run, history),
        clients::recorded(&run.results).name
    );
    put!(out, "<div class=\"figures\">\n{figures}</div>\n");
    close_section(out);
}

fn distribution_section(out: &mut String, run: &Run, baseline: Option<&Run>) {
    open_section(out, "spreads", "Latency and outages");
    let name = clients::recorded(&run.results).name;
    let retries = if run.results.is_foreign() { "" } else { ", including retries" };
    put!(
        out,
        "<div class=\"pair\">\n<figure><figcaption><b>Latency by percentile</b><span>of the {name} clients{retries}</span></figcaption>\n"
    );
    let baseline = baseline.and_then(|baseline| baseline.percentiles.as_deref().ok());
    match &run.percentiles {
        Ok(all) => out.push_str(&curves::percentiles(all, baseline.unwrap_or_default())),
        Err(reason) => write_note(out, reason),
    }
    out.push_str(
        "</figure>\n\
         <figure><figcaption><b>Write outages by failure mode</b><span>with the number of faults, \
         a dot for each outage, and a line at the median</span></figcaption>\n",
    );
    match outages::by_failure_mode(&run.results) {
        Some(plot) => out.push_str(&plot),
        None if run.results.faults.iter().any(FaultResult::took_effect) => {
            write_note(out, "no outage was measured");
        }
        None => write_note(out, "no fault took effect, so there are no outages"),
    }
    out.push_str("</figure>\n</div>\n");
    close_section(out);
}
