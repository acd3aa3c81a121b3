//! Draws client throughput, errors and latency over time.

use chaos_files::results::Results;
use raft_console::numbers::rounded;

use super::frame::{Frame, LEFT};
use crate::run::history::{Bin, History};
use crate::run::latency::Latencies;
use crate::run::{clients, throughput};
use crate::text::{self, as_float, micros, put, px};

const HEIGHT: f64 = 110.0;
const ERROR_ROW_HEIGHT: f64 = 24.0;

/// Extracts a value from a latency histogram, or `None` if the histogram is empty.
type Percentile = fn(&Latencies) -> Option<u64>;

/// The vertical scales. Side-by-side timelines share them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Scales {
    /// The highest number of successful operations in a bin.
    ok_max: u64,
    /// The highest number of failed and unknown operations in a bin.
    errors_max: u64,
    /// The lowest median of any bin, and the maximum latency. `None` if there was no response.
    latency_us: Option<(u64, u64)>,
    /// The maximum replication lag, in entries.
    pub(crate) lag_max: u64,
}

impl Scales {
    /// Scales that fit all these histories. Their bins must have the same width.
    pub(crate) fn fit(histories: &[&History], lag_max: u64) -> Self {
        let bins = || histories.iter().flat_map(|history| &history.bins);
        let min = bins().filter_map(|bin| bin.latencies.quantile(0.5)).min();
        let max = bins().map(|bin| bin.latencies.max_us).max();
        Self {
            ok_max: bins().map(|bin| bin.outcomes.ok).max().unwrap_or(0),
            errors_max: bins().map(|bin| bin.outcomes.errors()).max().unwrap_or(0),
            latency_us: min.zip(max),
            lag_max,
        }
    }
}

/// Draws the rows for throughput, errors and latency.
pub(crate) fn draw(frame: &mut Frame, history: &History, results: &Results, scales: Scales) {
    frame.title("Throughput", &throughput::caption(history, results));
    draw_throughput(frame, history, scales.ok_max.max(1));
    draw_errors(frame, history, scales.errors_max);
    frame.y += 6.0;
    let clients = clients::recorded(results).name;
    frame.title("Latency", &format!("{clients} clients, from request to response, log scale"));
    draw_latency(frame, history, scales.latency_us);
}

/// Opens a row whose horizontal unit is one bin.
fn open(frame: &mut Frame, height: f64) {
    let bin_ms = px(as_float(frame.span.bin_us) / 1e3);
    frame.open(height);
    put!(frame.body, "<g transform=\"scale({bin_ms} 1)\">");
}

fn draw_throughput(frame: &mut Frame, history: &History, max: u64) {
    let bin_us = frame.span.bin_us;
    let (top, lines) = scale(as_float(max) * 1e6 / as_float(bin_us));
    let y = |ok: u64| HEIGHT - as_float(ok) * 1e6 / as_float(bin_us) / top * HEIGHT;
    let grid: Vec<_> = lines
        .iter()
        .map(|rate| (HEIGHT - rate / top * HEIGHT, text::count(rounded(*rate))))
        .collect();
    frame.grid(&grid);
    open(frame, HEIGHT);
    let mut path = format!("M0 {}", px(HEIGHT));
    let mut last = String::new();
    for bin in &history.bins {
        let next = format!("{:.1}", y(bin.outcomes.ok));
        if next != last {
            put!(path, "V{next}");
            last = next;
        }
        path.push_str("h1");
    }
    put!(frame.body, "<path class=\"ok\" d=\"{path}V{}Z\"/></g>", px(HEIGHT));
    frame.close(HEIGHT);
}

/// Draws failed operations and operations with an unknown outcome. They are rare, so they have
/// their own scale and a minimum height.
fn draw_errors(frame: &mut Frame, history: &History, max: u64) {
    frame.y += 3.0;
    frame.side_label(frame.y + 16.0, "tick", "errors");
    if max == 0 {
        let x = px(LEFT + 6.0);
        let y = px(frame.y + 16.0);
        put!(
            frame.body,
            "<rect class=\"well\" x=\"{}\" y=\"{}\" width=\"{}\" height=\"{}\"/>\
             <text class=\"dim\" x=\"{x}\" y=\"{y}\">no failed operations, and none with unknown outcome</text>\n",
            px(LEFT),
            px(frame.y),
            px(frame.width),
            px(ERROR_ROW_HEIGHT)
        );
        frame.y += ERROR_ROW_HEIGHT;
        return;
    }

    let x = px(LEFT + frame.width + 6.0);
    let y = px(frame.y + 10.0);
    put!(frame.body, "<text class=\"tick\" x=\"{x}\" y=\"{y}\">≤ {}</text>", text::count(max));
    open(frame, ERROR_ROW_HEIGHT);
    put!(
        frame.body,
        "<rect class=\"well\" width=\"{}\" height=\"{}\"/>",
        history.bins.len(),
        px(ERROR_ROW_HEIGHT)
    );

    let bar_height = |count: u64| {
        if count == 0 { 0.0 } else { (as_float(count) / as_float(max) * ERROR_ROW_HEIGHT).max(4.0) }
    };
    let mut unknown = String::new();
    let mut failed = String::new();
    for (index, bin) in history.bins.iter().enumerate() {
        let add_bar = |path: &mut String, bottom: f64, height: f64| {
            if height > 0.0 {
                put!(path, "M{index} {}v-{}h1v{}z", px(bottom), px(height), px(height));
            }
        };
        let unknown_height = bar_height(bin.outcomes.unknown);
        add_bar(&mut unknown, ERROR_ROW_HEIGHT, unknown_height);
        add_bar(&mut failed, ERROR_ROW_HEIGHT - unknown_height, bar_height(bin.outcomes.failed));
    }
    put!(
        frame.body,
        "<path class=\"unknown\" d=\"{unknown}\"/><path class=\"failed\" d=\"{failed}\"/></g>"
    );
    frame.close(ERROR_ROW_HEIGHT);
}

fn draw_latency(frame: &mut Frame, history: &History, range_us: Option<(u64, u64)>) {
    let Some((min, max)) = range_us else {
        put!(
            frame.body,
            "<text class=\"dim\" x=\"{}\" y=\"{}\">no responses</text>\n",
            px(LEFT + 6.0),
            px(frame.y + 16.0)
        );
        frame.y += ERROR_ROW_HEIGHT;
        return;
    };

    let floor = min.max(1).ilog10();
    let decades = max.max(2).ilog10() + 1 - floor;
    let y = |us: u64| {
        let decade = (as_float(us.max(1)).log10() - f64::from(floor)) / f64::from(decades);
        HEIGHT - decade.clamp(0.0, 1.0) * HEIGHT
    };
    let lines = (0..=decades).map(|exponent| {
        let us = 10_u64.saturating_pow(floor + exponent);
        (y(us), micros(us).replace(".00", "").replace(".0", ""))
    });
    frame.grid(&lines.collect::<Vec<_>>());

    let value = |bin: &Bin, percentile: Percentile| percentile(&bin.latencies);
    let curves: [(&str, Percentile); 3] = [
        ("max", |latencies| (latencies.max_us > 0).then_some(latencies.max_us)),
        ("p99", |latencies| latencies.quantile(0.99)),
        ("p50", |latencies| latencies.quantile(0.5)),
    ];
    open(frame, HEIGHT);
    let mut ends: Vec<(f64, &str)> = Vec::new();
    for (name, percentile) in curves {
        let heights = history.bins.iter().map(|bin| value(bin, percentile).map(y));
        put!(frame.body, "<path class=\"line {name}\" d=\"{}\"/>", step_path(heights));
        let end = history.bins.iter().rev().find_map(|bin| value(bin, percentile));
        ends.push((end.map_or(0.0, y), name));
    }
    frame.body.push_str("</g></svg>\n");
    label_curves(frame, ends);
    frame.y += HEIGHT;
}

/// Labels the curves at their right ends, without overlaps.
fn label_curves(frame: &mut Frame, mut ends: Vec<(f64, &str)>) {
    ends.sort_by(|(y, _), (other_y, _)| y.total_cmp(other_y));
    let mut lowest = 4.0;
    for (y, name) in ends {
        let y = f64::max(y + 4.0, lowest);
        lowest = y + 13.0;
        let x = px(LEFT + frame.width + 6.0);
        let y = px(frame.y + y);
        put!(frame.body, "<text class=\"tag {name}\" x=\"{x}\" y=\"{y}\">{name}</text>\n");
    }
}

/// A step line, one unit wide for each value. The line breaks where a value is missing.
fn step_path(heights: impl Iterator<Item = Option<f64>>) -> String {
    let mut path = String::new();
    let mut last: Option<String> = None;
    for (index, height) in heights.enumerate() {
        let next = height.map(|height| format!("{height:.1}"));
        match (&last, &next) {
            (_, None) => {}
            (None, Some(y)) => put!(path, "M{index} {y}h1"),
            (Some(before), Some(y)) if before == y => path.push_str("h1"),
            (Some(_), Some(y)) => put!(path, "V{y}h1"),
        }
        last = next;
    }
    path
}

/// Rounds `max` up to an axis maximum, and returns it with the grid lines.
pub(super) fn scale(max: f64) -> (f64, Vec<f64>) {
    let power = 10_f64.powf(max.max(1e-9).log10().floor());
    let step = [0.2, 0.5, 1.0, 2.0]
        .map(|factor| factor * power)
        .into_iter()
        .find(|step| max / step <= 5.0);
    let step = step.unwrap_or(5.0 * power);
    let count = (max / step).ceil().clamp(1.0, 10.0);
    let lines =
        (0..=10_u8).map(f64::from).take_while(|line| *line <= count).map(|line| line * step);
    (count * step, lines.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scales_are_round() {
        for (max, top, lines) in
            [(1370.0, 1500.0, 4), (3.0, 3.0, 4), (10.0, 10.0, 6), (48.0, 50.0, 6)]
        {
            let (found, marks) = scale(max);
            assert_eq!((found, marks.len()), (top, lines), "{max}: {marks:?}");
        }
    }

    #[test]
    fn lines_break_at_empty_bins() {
        let heights = [Some(1.0), Some(1.0), None, Some(2.0), Some(3.04)];
        assert_eq!(step_path(heights.into_iter()), "M0 1.0h1h1M3 2.0h1V3.0h1");
    }
}
