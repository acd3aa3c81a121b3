//! The latency percentile plot, with one curve per operation type and run.

use super::axis::{decades, grid_lines};
use super::palette;
use crate::run::percentiles::Percentiles;
use crate::text::{self, Escaped, as_float, put, px};

const WIDTH: f64 = 430.0;
const HEIGHT: f64 = 230.0;
const LEFT: f64 = 62.0;
const TOP: f64 = 10.0;

struct Curve {
    name: String,
    class: String,
    points: Vec<(f64, f64)>,
}

/// A plot with labelled grid lines, whose positions range from 0 to 1.
struct Plot {
    label: &'static str,
    x_ticks: Vec<(f64, String)>,
    y_ticks: Vec<(f64, String)>,
    curves: Vec<Curve>,
}

/// Plots milliseconds against `1 / (1 - percentile)`. Both axes are logarithmic. An operation's
/// baseline curve has the same colour, but is thinner.
pub(crate) fn percentiles(all: &[Percentiles], baseline: &[Percentiles]) -> String {
    let points = || all.iter().chain(baseline).flat_map(|series| series.points.iter());
    let right = points().map(|&(inverse, _)| inverse).fold(10.0, f64::max).log10().ceil().min(9.0);
    let min_ms = points().map(|&(_, ms)| ms).filter(|ms| *ms > 0.0).fold(f64::MAX, f64::min);
    let max_ms = points().map(|&(_, ms)| ms).fold(min_ms.min(1e9), f64::max);
    let (floor, decade_count) = decades(min_ms * 1e3, max_ms * 1e3);

    let names = [
        // A label here would overlap the next one.
        (1.0, ""),
        (2.0, "50 %"),
        (10.0, "90 %"),
        (1e2, "99 %"),
        (1e3, "99.9 %"),
        (1e4, "99.99 %"),
        (1e5, "99.999 %"),
        (1e6, "99.9999 %"),
    ];
    let x_ticks =
        names.map(|(inverse, name): (f64, &str)| (inverse.log10() / right, name.to_owned()));
    let x_ticks = x_ticks.into_iter().filter(|&(x, _)| x <= 1.0).collect();

    let to_point = |(inverse, ms): &(f64, f64)| {
        (inverse.log10() / right, ((ms * 1e3).max(1.0).log10() - floor) / decade_count)
    };
    let curve = |series: &Percentiles, prefix: &str, class: String| Curve {
        name: format!("{prefix}{} ({})", series.operation, text::count(series.count)),
        class,
        points: series.points.iter().map(to_point).collect(),
    };
    let mut curves = Vec::new();
    for (index, series) in all.iter().enumerate() {
        let class = palette::curve(index);
        curves.push(curve(series, "", class.clone()));
        if let Some(series) = baseline.iter().find(|other| other.operation == series.operation) {
            curves.push(curve(series, "baseline: ", format!("{class} baseline")));
        }
    }
    let label = "Latency by percentile, both axes logarithmic";
    Plot { label, x_ticks, y_ticks: grid_lines(floor, decade_count), curves }.draw()
}

impl Plot {
    fn draw(&self) -> String {
        let mut out = String::new();
        let rows = as_float(self.curves.len().div_ceil(2) as u64);
        let total = TOP + HEIGHT + 26.0 + 18.0 * rows + 4.0;
        put!(
            out,
            "<svg class=\"chart\" viewBox=\"0 0 {} {}\" role=\"img\" aria-label=\"{}\">",
            px(LEFT + WIDTH + 34.0),
            px(total),
            self.label
        );
        for (x, name) in &self.x_ticks {
            let at = px(LEFT + x * WIDTH);
            put!(
                out,
                "<path class=\"grid\" d=\"M{at} {}v{}\"/><text class=\"tick mid\" x=\"{at}\" y=\"{}\">{name}</text>",
                px(TOP),
                px(HEIGHT),
                px(TOP + HEIGHT + 16.0)
            );
        }
        for (y, name) in &self.y_ticks {
            let at = TOP + HEIGHT - y * HEIGHT;
            put!(
                out,
                "<path class=\"grid\" d=\"M{} {}h{}\"/><text class=\"tick end\" x=\"{}\" y=\"{}\">{name}</text>",
                px(LEFT),
                px(at),
                px(WIDTH),
                px(LEFT - 7.0),
                px(at + 4.0)
            );
        }
        for (index, curve) in self.curves.iter().enumerate() {
            curve.draw(&mut out, index);
        }
        out.push_str("</svg>\n");
        out
    }
}

impl Curve {
    fn draw(&self, out: &mut String, index: usize) {
        let class = &self.class;
        let mut path = String::new();
        for (x, y) in &self.points {
            let x = px(LEFT + x.clamp(0.0, 1.0) * WIDTH);
            let y = px(TOP + HEIGHT - y.clamp(0.0, 1.0) * HEIGHT);
            put!(path, "{}{x} {y}", if path.is_empty() { "M" } else { "L" });
        }
        put!(
            out,
            "<path class=\"curve {class}\" d=\"{path}\"><title>{}</title></path>",
            Escaped(&self.name)
        );
        let x = LEFT + WIDTH / 2.0 * as_float(index as u64 % 2);
        let y = TOP + HEIGHT + 38.0 + 18.0 * as_float(index as u64 / 2);
        put!(
            out,
            "<path class=\"curve {class}\" d=\"M{} {}h26\"/><text class=\"legend\" x=\"{}\" y=\"{}\">{}</text>",
            px(x),
            px(y - 4.0),
            px(x + 32.0),
            px(y),
            Escaped(&self.name)
        );
    }
}
