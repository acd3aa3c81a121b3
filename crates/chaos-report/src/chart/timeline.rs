//! The main timeline: clients, nodes and faults on one time axis.

use super::frame::{Frame, LEFT};
use super::load::Scales;
use super::{lanes, load, logs, palette};
use crate::run::history::{Bin, History};
use crate::run::span::Span;
use crate::run::{Run, clients, symptom};
use crate::text::{self, as_float, put, px};

/// Width of the plots in the report.
const WIDTH: f64 = 1000.0;

/// The page embeds the log indexes per node and bin, unless there are more points than this.
const LOG_POINTS_MAX: usize = 6000;

/// How to draw a timeline. Two timelines side by side differ only in their prefix.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Layout {
    /// Width of the plots.
    pub(crate) width: f64,
    /// The prefix for element IDs.
    pub(crate) prefix: &'static str,
    pub(crate) scales: Scales,
}

/// The rows of a timeline.
pub(crate) struct Rows {
    /// The shapes and labels, without the enclosing SVG element.
    pub(crate) body: String,
    pub(crate) width: f64,
    pub(crate) height: f64,
    /// Height without the time axis.
    plots_height: f64,
}

/// Draws the rows. Omits the rows whose file is missing; [`crate::page`] says why.
pub(crate) fn rows(run: &Run, layout: Layout) -> Rows {
    let mut frame = Frame::new(run.span, layout.width, layout.prefix);
    frame.y = 4.0;
    if let Ok(history) = &run.history {
        load::draw(&mut frame, history, &run.results, layout.scales);
        // Repeat the time axis here, because the bottom one is only visible after scrolling.
        frame.axis();
    }
    frame.title("Faults", if run.results.faults.is_empty() { "none" } else { "from start to end" });
    lanes::faults(&mut frame, &run.results);
    if let Some(first) = &run.results.first_symptom {
        frame.y += 8.0;
        frame.title("First symptom", &symptom::description(&run.results).unwrap_or_default());
        lanes::marks(&mut frame, "symptom", &[first.mono_us]);
    }
    let lost = clients::lost_mono_us(&run.results);
    if !lost.is_empty() {
        frame.y += 8.0;
        frame.title("Lost writes", "by acknowledgement time");
        lanes::marks(&mut frame, "lost", &lost);
    }
    if let Ok(states) = &run.states {
        frame.y += 8.0;
        if run.states_with_leaders().is_some() {
            frame.title("Nodes", "with the reported roles; underlined during a fault");
            lanes::terms(&mut frame, states);
        } else {
            frame.title("Nodes", "underlined during a fault");
        }
        lanes::nodes(&mut frame, states, &run.results.faults);
        logs::draw(&mut frame, &states.logs, layout.scales.lag_max);
    }
    let plots_height = frame.y;
    frame.axis();

    let mut body = "<defs>".to_owned();
    palette::patterns(&mut body, layout.prefix, frame.length_ms() / layout.width);
    body.push_str("</defs>\n");
    body.push_str(&lanes::bands(&frame, &run.results.faults, plots_height));
    body.push_str(&frame.body);
    Rows { body, width: frame.total_width(), height: frame.y, plots_height }
}

/// Scales that fit these runs.
pub(crate) fn scales(runs: &[&Run]) -> Scales {
    let histories: Vec<&History> =
        runs.iter().filter_map(|run| run.history.as_ref().ok()).collect();
    let lags = runs.iter().filter_map(|run| logs::max_lag(&run.states.as_ref().ok()?.logs));
    Scales::fit(&histories, lags.max().unwrap_or(0))
}

/// Draws the timeline of the report, which the script can zoom.
pub(crate) fn draw(run: &Run) -> String {
    let layout = Layout { width: WIDTH, prefix: "t-", scales: scales(&[run]) };
    let Rows { body, width, height, plots_height } = rows(run, layout);
    let mut out = String::new();
    put!(
        out,
        "<svg id=\"timeline\" class=\"chart\" viewBox=\"0 0 {} {}\" role=\"img\" \
         aria-labelledby=\"timeline-title timeline-words\" data-left=\"{}\" data-wide=\"{}\" \
         data-long=\"{}\">\n<title id=\"timeline-title\">Timeline of the run</title>\
         <desc id=\"timeline-words\">{} The tables below have the same data.</desc>\n{body}\
         <rect id=\"brush\" y=\"0\" width=\"0\" height=\"{plots_height}\"/><path id=\"cross\" d=\"M0 0V{plots_height}\"/>\n</svg>\n",
        px(width),
        px(height),
        px(LEFT),
        px(WIDTH),
        px(as_float(run.span.length_us) / 1e3),
        description(run),
        plots_height = px(plots_height)
    );
    out
}

/// A description for screen readers.
pub(crate) fn description(run: &Run) -> String {
    let faults = text::counted(run.results.faults.len() as u64, "fault");
    // The time axis can be longer than the run.
    let duration = text::micros(Span::from_results(&run.results).length_us);
    if run.results.is_foreign() && run.states_with_leaders().is_none() {
        return format!("{duration} with {faults}.");
    }
    let leaders = run.states.as_ref().map_or(0, |states| states.leader_terms.len() as u64);
    let leaders = text::counted(leaders, "leader");
    format!("{duration} with {faults} and {leaders}.")
}

/// The bin values as JSON, for the script's tooltip.
pub(crate) fn bins_json(run: &Run) -> String {
    let Ok(history) = &run.history else { return "{}".to_owned() };
    let list = |metric: &dyn Fn(&Bin) -> u64| {
        let numbers: Vec<String> = history.bins.iter().map(|bin| metric(bin).to_string()).collect();
        numbers.join(",")
    };
    let quantile = |bin: &Bin, fraction| bin.latencies.quantile(fraction).unwrap_or(0);
    let mut out = String::new();
    put!(
        out,
        "{{\"bin\":{},\"ok\":[{}],\"p50\":[{}],\"p99\":[{}],\"max\":[{}]",
        px(as_float(run.span.bin_us) / 1e3),
        list(&|bin| bin.outcomes.ok),
        list(&|bin| quantile(bin, 0.5)),
        list(&|bin| quantile(bin, 0.99)),
        list(&|bin| bin.latencies.max_us)
    );
    if history.total.errors() > 0 {
        let failed = list(&|bin| bin.outcomes.failed);
        let unknown = list(&|bin| bin.outcomes.unknown);
        put!(out, ",\"failed\":[{failed}],\"unknown\":[{unknown}]");
    }
    let logs = run.states.as_ref().ok().map(|states| &states.logs.nodes);
    let points = logs.into_iter().flatten().map(|(_, points)| points.len()).sum::<usize>();
    if let Some(logs) = logs
        && (1..=LOG_POINTS_MAX).contains(&points)
    {
        let nodes = logs.iter().map(|(node, points)| {
            (node, points.iter().map(|point| [point.last, point.commit]).collect::<Vec<_>>())
        });
        put!(out, ",\"logs\":{}", serde_json::json!(nodes.collect::<Vec<_>>()));
    }
    out.push('}');
    out
}
