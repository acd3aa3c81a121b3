//! A strip plot of outages: one row per failure mode, with one dot per outage on a logarithmic time
//! axis.

use chaos_files::results::Results;

use super::axis::{decades, grid_lines};
use super::palette;
use crate::costs::{FailureMode, fault_caption};
use crate::text::{self, Escaped, as_float, put, px};

/// The minimum width of the label column, and the width per character for longer labels.
const LABEL_WIDTH_MIN: f64 = 124.0;
const CHAR_WIDTH: f64 = 7.0;
const WIDTH: f64 = 240.0;
/// The minimum width of the column of medians.
const MEDIAN_WIDTH_MIN: f64 = 58.0;
const TOP: f64 = 20.0;
const ROW_HEIGHT: f64 = 26.0;
const RADIUS: f64 = 3.5;

/// Overlapping dots move to the first free one of these vertical offsets.
const SHIFTS: [f64; 5] = [0.0, -6.0, 6.0, -3.0, 3.0];

/// In a row with up to this many dots, each has a tooltip. More dots are too close together, and
/// their tooltips would bloat the page.
const TOOLTIPS_MAX: usize = 60;

/// A row of the chart.
pub(crate) struct Row<'a> {
    pub(crate) name: String,
    /// CSS class of the dots.
    pub(crate) class: &'static str,
    pub(crate) results: &'a Results,
    pub(crate) mode: FailureMode<'a>,
}

/// Draws a row for each row of the cost table. `None` if there was no outage.
pub(crate) fn by_failure_mode(results: &Results) -> Option<String> {
    let modes = FailureMode::all(results).into_iter();
    let rows = modes.map(|mode| Row { name: mode.name.clone(), class: "outage", results, mode });
    draw(&rows.collect::<Vec<_>>())
}

/// Draws these rows on a common time axis. `None` if they have no outage.
pub(crate) fn draw(rows: &[Row<'_>]) -> Option<String> {
    let faults = || rows.iter().flat_map(|row| row.mode.faults());
    let all = || faults().filter_map(|fault| fault.outage_us());
    let (floor, decade_count) = decades(as_float(all().min()?), as_float(all().max()?));
    // Reserve four characters for the outage count after each label.
    let longest = rows.iter().map(|row| row.name.chars().count() as u64 + 4).max()?;
    let left = LABEL_WIDTH_MIN.max(as_float(longest) * CHAR_WIDTH);
    let longest =
        rows.iter().map(|row| row.mode.outage_label().chars().count() as u64 + 2).max()?;
    let right = left + WIDTH + MEDIAN_WIDTH_MIN.max(as_float(longest) * CHAR_WIDTH);
    let x = |us: u64| {
        left + ((as_float(us.max(1)).log10() - floor) / decade_count).clamp(0.0, 1.0) * WIDTH
    };
    let bottom = TOP + ROW_HEIGHT * as_float(rows.len() as u64);

    let mut out = String::new();
    put!(
        out,
        "<svg class=\"chart outages\" viewBox=\"0 0 {} {}\" role=\"img\" \
         aria-label=\"Outages by failure mode, on a logarithmic time axis\">\n",
        px(right),
        px(bottom + 24.0)
    );
    put!(out, "<text class=\"tick end\" x=\"{}\" y=\"12\">median</text>", px(right));
    for (position, name) in grid_lines(floor, decade_count) {
        let at = px(left + position * WIDTH);
        put!(
            out,
            "<path class=\"grid\" d=\"M{at} {}V{}\"/><text class=\"tick mid\" x=\"{at}\" y=\"{}\">{name}</text>",
            px(TOP),
            px(bottom),
            px(bottom + 17.0)
        );
    }
    out.push('\n');
    for (position, row) in rows.iter().enumerate() {
        put!(out, "<g {}>", palette::fault(row.mode.median().kind));
        let y = TOP + ROW_HEIGHT * (as_float(position as u64) + 0.5);
        row.draw_labels(&mut out, left, right, y);
        row.draw_outages(&mut out, y, x);
        out.push_str("</g>");
    }
    out.push_str("</svg>\n");
    Some(out)
}

impl Row<'_> {
    /// Writes the name and the number of faults on the left, and the median on the right.
    fn draw_labels(&self, out: &mut String, left: f64, right: f64, y: f64) {
        let count = text::count(self.mode.faults().len() as u64);
        put!(
            out,
            "<path class=\"grid\" d=\"M{} {at}h{}\"/>\
             <text class=\"end\" x=\"{}\" y=\"{}\">{}<tspan class=\"dim\" dx=\"5\">{count}</tspan></text>",
            px(left),
            px(WIDTH),
            px(left - 10.0),
            px(y + 4.0),
            Escaped(&self.name),
            at = px(y)
        );
        put!(
            out,
            "<text class=\"end\" x=\"{}\" y=\"{}\">{}</text>",
            px(right),
            px(y + 4.0),
            Escaped(self.mode.outage_label())
        );
    }

    fn draw_outages(&self, out: &mut String, y: f64, x: impl Fn(u64) -> f64) {
        if let Some(median_us) = self.mode.median().outage_us() {
            put!(
                out,
                "<path class=\"median\" d=\"M{} {}v{}\"/>",
                px(x(median_us)),
                px(y - ROW_HEIGHT / 2.0 + 2.0),
                px(ROW_HEIGHT - 4.0)
            );
        }

        let faults = self.mode.faults().iter();
        let outages: Vec<_> =
            faults.filter_map(|fault| Some((fault.outage_us()?, fault))).collect();
        let has_tooltips = outages.len() <= TOOLTIPS_MAX;
        let mut dots = String::new();
        // For each shift, the right end of the last dot there.
        let mut next_free_x = [f64::MIN; SHIFTS.len()];
        for (us, fault) in outages {
            let at = x(us);
            let position =
                next_free_x.iter().position(|next_free_x| *next_free_x <= at).unwrap_or(0);
            next_free_x[position] = at + 2.0 * RADIUS;
            let at = px(at);
            let y = px(y + SHIFTS[position]);
            if !has_tooltips {
                put!(dots, "M{at} {y}h0");
                continue;
            }
            put!(
                out,
                "<circle class=\"{}\" cx=\"{at}\" cy=\"{y}\" r=\"{}\"><title>{}</title></circle>",
                self.class,
                px(RADIUS),
                Escaped(fault_caption(self.results, fault))
            );
        }
        if !has_tooltips {
            let width = px(2.0 * RADIUS);
            put!(
                out,
                "<path class=\"{} many\" stroke-width=\"{width}\" d=\"{dots}\"/>",
                self.class
            );
        }
        out.push('\n');
    }
}
