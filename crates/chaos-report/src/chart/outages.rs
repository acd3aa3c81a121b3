//! A strip plot of outages: one row per fault type, with one dot per outage on a logarithmic time
//! axis.

use chaos_files::fault::{FaultResult, ordinal};
use chaos_files::results::Results;

use super::axis::{decades, grid_lines};
use super::palette;
use crate::text::{self, Escaped, as_float, micros, put, px};

/// The minimum width of the label column, and the width per character for longer labels.
const LABEL_WIDTH_MIN: f64 = 124.0;
const CHAR_WIDTH: f64 = 7.0;
const WIDTH: f64 = 240.0;
const RIGHT: f64 = 58.0;
const TOP: f64 = 20.0;
const ROW_HEIGHT: f64 = 26.0;
const RADIUS: f64 = 3.5;

/// Overlapping dots move to the first free one of these vertical offsets.
const SHIFTS: [f64; 5] = [0.0, -6.0, 6.0, -3.0, 3.0];

/// The median of fewer outages is not meaningful, so the chart omits it.
const MEDIAN_SAMPLES_MIN: usize = 5;

/// In a row with up to this many dots, each has a tooltip. More dots are too close together, and
/// their tooltips would bloat the page.
const TOOLTIPS_MAX: usize = 60;

/// A row of the chart.
pub(crate) struct Row<'a> {
    pub(crate) name: String,
    /// CSS class of the dots.
    pub(crate) class: &'static str,
    /// The faults whose outages the row shows.
    pub(crate) faults: Vec<&'a FaultResult>,
}

/// Draws a row for each fault type. `None` if there was no outage.
pub(crate) fn by_kind(results: &Results) -> Option<String> {
    let rows = results.kinds().into_iter().map(|kind| Row {
        name: kind.title(),
        class: "outage",
        faults: results.with_outage(kind),
    });
    draw(rows.collect())
}

/// Draws these rows on a common time axis, except for rows without an outage.
pub(crate) fn draw(mut rows: Vec<Row<'_>>) -> Option<String> {
    rows.retain(|row| !row.faults.is_empty());
    let all = || rows.iter().flat_map(|row| &row.faults).filter_map(|fault| fault.outage_us());
    let (floor, decade_count) = decades(as_float(all().min()?), as_float(all().max()?));
    // Reserve four characters for the outage count after each label.
    let longest = rows.iter().map(|row| row.name.chars().count() as u64 + 4).max()?;
    let left = LABEL_WIDTH_MIN.max(as_float(longest) * CHAR_WIDTH);
    let x = |us: u64| {
        left + ((as_float(us.max(1)).log10() - floor) / decade_count).clamp(0.0, 1.0) * WIDTH
    };
    let bottom = TOP + ROW_HEIGHT * as_float(rows.len() as u64);

    let mut out = String::new();
    put!(
        out,
        "<svg class=\"chart outages\" viewBox=\"0 0 {} {}\" role=\"img\" \
         aria-label=\"Outages by fault type, on a logarithmic time axis\">\n",
        px(left + WIDTH + RIGHT),
        px(bottom + 24.0)
    );
    if rows.iter().any(|row| row.faults.len() >= MEDIAN_SAMPLES_MIN) {
        let right = px(left + WIDTH + RIGHT);
        put!(out, "<text class=\"tick end\" x=\"{right}\" y=\"12\">median</text>");
    }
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
        put!(out, "<g {}>", palette::fault(row.faults[0].kind));
        row.draw(&mut out, left, TOP + ROW_HEIGHT * (as_float(position as u64) + 0.5), x);
        out.push_str("</g>");
    }
    out.push_str("</svg>\n");
    Some(out)
}

impl Row<'_> {
    fn draw(&self, out: &mut String, left: f64, y: f64, x: impl Fn(u64) -> f64) {
        let mut outages: Vec<(u64, &FaultResult)> =
            self.faults.iter().filter_map(|fault| Some((fault.outage_us()?, *fault))).collect();
        outages.sort_by_key(|(us, fault)| (*us, fault.number));
        let count = text::count(outages.len() as u64);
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
        if outages.len() >= MEDIAN_SAMPLES_MIN {
            let (median_us, _) = outages[outages.len() / 2];
            put!(
                out,
                "<path class=\"median\" d=\"M{} {}v{}\"/><text class=\"end\" x=\"{}\" y=\"{}\">{}</text>",
                px(x(median_us)),
                px(y - ROW_HEIGHT / 2.0 + 2.0),
                px(ROW_HEIGHT - 4.0),
                px(left + WIDTH + RIGHT),
                px(y + 4.0),
                micros(median_us)
            );
        }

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
            let length = micros(us) + fault.lower_bound_suffix();
            put!(
                out,
                "<circle class=\"{}\" cx=\"{at}\" cy=\"{y}\" r=\"{}\"><title>{}</title></circle>",
                self.class,
                px(RADIUS),
                Escaped(format!("#{} {}: {length}", ordinal(fault.number), fault.what))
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
