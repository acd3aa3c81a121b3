//! Close-ups of faults: a small chart for each, in bins of 10 ms.

use chaos_files::fault::{FaultResult, ordinal};
use chaos_files::step::ElectionStep;

use super::palette;
use crate::costs::fault_name;
use crate::run::Run;
use crate::run::elections::{self, Election};
use crate::run::history::{FINE_BIN_US, History, Window};
use crate::run::states::States;
use crate::text::{self, Escaped, as_float, put, px};

const WIDTH: f64 = 330.0;
const LEFT: f64 = 26.0;
const HEIGHT: f64 = 64.0;
const LANE_HEIGHT: f64 = 9.0;

/// A close-up shows at most this many nodes, and this many states of each.
const NODES_MAX: usize = 9;
const INTERVALS_MAX: usize = 100;

/// The maximum number of steps below a chart. After split votes, only the last steps are kept.
const STEPS_MAX: usize = 24;

/// Draws a figure for each fault that has a close-up.
pub(crate) fn draw(run: &Run) -> Option<String> {
    let history = run.history.as_ref().ok()?;
    let elections = elections::all(run);
    let mut out = String::new();
    for (nth, (position, window)) in run.close_up_faults.iter().zip(&history.windows).enumerate() {
        let fault = &run.results.faults[*position];
        draw_figure(&mut out, run, fault, window);
        let (title, steps) = steps_of(run, fault, &elections);
        // Expand the election steps for the first three figures, which form the first row on a wide
        // screen.
        write_steps(&mut out, fault, title, steps, nth < 3);
        out.push_str("</figure>\n");
    }
    (!out.is_empty()).then_some(out)
}

fn draw_figure(out: &mut String, run: &Run, fault: &FaultResult, window: &Window) {
    let states = run.states.as_ref().ok();
    let lanes = states.map_or(0, |states| states.nodes.len().min(NODES_MAX));
    let height = HEIGHT + 6.0 + (LANE_HEIGHT + 2.0) * as_float(lanes as u64) + 16.0;
    put!(
        out,
        "<figure><figcaption><b>{}</b><span>{}</span></figcaption>\
         <svg class=\"chart\" viewBox=\"0 0 {} {}\" role=\"img\" aria-label=\"operations completed around fault {}\">",
        Escaped(fault_name(&run.results, fault)),
        Escaped(fault.sentence()),
        px(LEFT + WIDTH + 4.0),
        px(height),
        ordinal(fault.number)
    );
    draw_bars(out, window);
    let length_us = window.bins.len() as u64 * FINE_BIN_US;
    let x = |mono_us: u64| {
        let after = mono_us.saturating_sub(window.from_us).min(length_us);
        LEFT + as_float(after) / as_float(length_us) * WIDTH
    };
    let at_us = run.span.clamped(fault.at_mono_us);
    if let Some(states) = states {
        draw_lanes(out, run, states, window);
    }

    let floor = height - 16.0;
    let colour = palette::fault(fault.kind);
    put!(out, "<path class=\"rule near\" {colour} d=\"M{} 0V{}\"/>", px(x(at_us)), px(floor));
    let step_us = if length_us <= 1_500_000 { 250_000 } else { 1_000_000 };
    let mut tick = 0;
    while at_us + tick < window.from_us + length_us {
        put!(
            out,
            "<text class=\"tick mid\" x=\"{}\" y=\"{}\">{}</text>",
            px(x(at_us + tick)),
            px(height - 3.0),
            if tick == 0 { "0".to_owned() } else { format!("+{} s", px(as_float(tick) / 1e6)) }
        );
        tick += step_us;
    }
    out.push_str("</svg>");
}

/// The steps of the election that the fault caused, or else the steps during it, with a title.
fn steps_of<'a>(
    run: &'a Run,
    fault: &FaultResult,
    elections: &[Election<'a>],
) -> (&'static str, &'a [ElectionStep]) {
    let is_caused =
        |election: &&Election<'_>| election.fault.is_some_and(|cause| cause.number == fault.number);
    if let Some(election) = elections.iter().find(is_caused) {
        return ("The election, step by step", election.steps);
    }
    let all = run.events.as_ref().map_or(&[][..], |events| &events.steps);
    let later = &all[all.partition_point(|step| step.mono_us < fault.at_mono_us)..];
    let until_us = fault.until_mono_us.unwrap_or(fault.at_mono_us);
    (
        "What the nodes did meanwhile",
        &later[..later.partition_point(|step| step.mono_us < until_us)],
    )
}

fn write_steps(
    out: &mut String,
    fault: &FaultResult,
    title: &str,
    steps: &[ElectionStep],
    is_open: bool,
) {
    if steps.is_empty() {
        return;
    }
    let open = if is_open { " open" } else { "" };
    put!(out, "<details{open}><summary>{title}</summary><table class=\"events steps\">");
    for step in &steps[steps.len().saturating_sub(STEPS_MAX)..] {
        let after = text::micros(step.mono_us.saturating_sub(fault.at_mono_us));
        put!(
            out,
            "<tr><td class=\"number dim\">+{after}</td><td>{}</td></tr>",
            Escaped(step.sentence())
        );
    }
    out.push_str("</table></details>");
}

/// Draws the number of successful, failed and unknown operations in each bin.
fn draw_bars(out: &mut String, window: &Window) {
    let ok_max = window.bins.iter().map(|bin| bin.ok).max().unwrap_or(0).max(1);
    let bin_width = WIDTH / as_float(window.bins.len() as u64);
    put!(
        out,
        "<rect class=\"well\" x=\"{0}\" width=\"{1}\" height=\"{2}\"/>\
         <text class=\"tick end\" x=\"{3}\" y=\"10\">{4}</text>\
         <g transform=\"translate({0} 0) scale({5:.5} 1)\">",
        px(LEFT),
        px(WIDTH),
        px(HEIGHT),
        px(LEFT - 4.0),
        ok_max,
        bin_width
    );

    let mut path = format!("M0 {}", px(HEIGHT));
    let mut unknown = String::new();
    let mut failed = String::new();
    for (position, bin) in window.bins.iter().enumerate() {
        put!(path, "V{:.0}h1", HEIGHT - as_float(bin.ok) / as_float(ok_max) * (HEIGHT - 4.0));
        for (marks, count) in [(&mut unknown, bin.unknown), (&mut failed, bin.failed)] {
            if count > 0 {
                put!(marks, "M{position} 0v7h1v-7z");
            }
        }
    }
    put!(
        out,
        "<path class=\"ok\" d=\"{path}V{}Z\"/><path class=\"unknown\" d=\"{unknown}\"/><path class=\"failed\" d=\"{failed}\"/></g>",
        px(HEIGHT)
    );
}

/// Draws a lane with the states of each node below the bars.
fn draw_lanes(out: &mut String, run: &Run, states: &States, window: &Window) {
    let from_us = window.from_us - run.span.from_us;
    let length_us = window.bins.len() as u64 * FINE_BIN_US;
    let mut y = HEIGHT + 6.0;
    for (node, intervals) in states.nodes.iter().take(NODES_MAX) {
        put!(
            out,
            "<text class=\"tick end\" x=\"{}\" y=\"{}\">n{node}</text>",
            px(LEFT - 4.0),
            px(y + 8.0)
        );
        let visible = intervals
            .iter()
            .filter(|interval| from_us < interval.to_us && interval.from_us < from_us + length_us);
        for interval in visible.take(INTERVALS_MAX) {
            let position = |us: u64| {
                as_float(us.saturating_sub(from_us).min(length_us)) / as_float(length_us) * WIDTH
            };
            let start = position(interval.from_us);
            let end = position(interval.to_us);
            put!(
                out,
                "<rect x=\"{}\" y=\"{}\" width=\"{}\" height=\"{}\" {}><title>n{node} {}</title></rect>",
                px(LEFT + start),
                px(y),
                px(end - start),
                px(LANE_HEIGHT),
                palette::fill(interval.mode, "c-"),
                interval.mode.name()
            );
        }
        y += LANE_HEIGHT + 2.0;
    }
}

/// The number of close-ups, and the number of faults that took effect.
pub(crate) fn description(run: &Run, history: &History) -> String {
    let shown = history.windows.len();
    let all = run.results.faults.iter().filter(|fault| fault.took_effect()).count();
    if shown == all {
        return "Every confirmed fault, in 10 ms intervals.".to_owned();
    }
    format!("The {shown} of {all} faults with the longest outages, in 10 ms intervals.")
}
