//! The frame of the timeline: its time axis, and the position of the next row.
//!
//! Each row draws its shapes into a nested SVG, whose units are milliseconds horizontally and
//! pixels vertically. The script zooms by changing its `viewBox`. Text stays outside, because
//! zooming would stretch it. The `data-a` and `data-b` attributes hold a label's time interval.

use crate::run::span::Span;
use crate::text::{Escaped, as_float, put, px};

/// Width of the label column to the left of the plots.
pub(crate) const LEFT: f64 = 76.0;

/// Width of the label column to the right of the plots.
const RIGHT: f64 = 54.0;

/// Minimum tick spacing on the time axis.
const TICK_SPACING_MIN: f64 = 80.0;

/// The rows drawn so far.
pub(crate) struct Frame {
    pub(crate) span: Span,
    /// Width of the plots.
    pub(crate) width: f64,
    /// The prefix for element IDs, because a page can have several timelines.
    pub(crate) prefix: &'static str,
    /// Top of the next row.
    pub(crate) y: f64,
    pub(crate) body: String,
}

impl Frame {
    pub(crate) fn new(span: Span, width: f64, prefix: &'static str) -> Self {
        Self { span, width, prefix, y: 0.0, body: String::new() }
    }

    /// Width of the whole timeline.
    pub(crate) fn total_width(&self) -> f64 {
        LEFT + self.width + RIGHT
    }

    /// Length of the timeline in milliseconds.
    pub(crate) fn length_ms(&self) -> f64 {
        as_float(self.span.length_us) / 1e3
    }

    /// Horizontal position, in pixels, of an instant relative to the start of the run.
    pub(crate) fn x(&self, at_us: u64) -> f64 {
        LEFT + as_float(at_us) / 1e3 / self.length_ms() * self.width
    }

    /// Writes the title of a row above it.
    pub(crate) fn title(&mut self, name: &str, subtitle: &str) {
        let y = px(self.y + 12.0);
        let name = Escaped(name);
        let subtitle = Escaped(subtitle);
        put!(
            self.body,
            "<text class=\"name\" x=\"{left}\" y=\"{y}\">{name}<tspan class=\"dim\" dx=\"8\">{subtitle}</tspan></text>\n",
            left = px(LEFT)
        );
        self.y += 18.0;
    }

    /// Writes text on the left of a row.
    pub(crate) fn side_label(&mut self, y: f64, class: &str, text: &str) {
        let x = px(LEFT - 8.0);
        let y = px(y);
        let text = Escaped(text);
        put!(self.body, "<text class=\"{class} end\" x=\"{x}\" y=\"{y}\">{text}</text>\n");
    }

    /// Opens the inner SVG of a row.
    pub(crate) fn open(&mut self, height: f64) {
        let x = px(LEFT);
        let y = px(self.y);
        let length_ms = px(self.length_ms());
        let width = px(self.width);
        let height = px(height);
        put!(
            self.body,
            "<svg class=\"z\" x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{height}\" \
             viewBox=\"0 0 {length_ms} {height}\" preserveAspectRatio=\"none\">"
        );
    }

    pub(crate) fn close(&mut self, height: f64) {
        self.body.push_str("</svg>\n");
        self.y += height;
    }

    /// Draws horizontal grid lines with labels on the left.
    pub(crate) fn grid(&mut self, lines: &[(f64, String)]) {
        for (offset, text) in lines {
            let y = self.y + offset;
            let from = px(LEFT);
            let to = px(LEFT + self.width);
            let at = px(y);
            put!(self.body, "<path class=\"grid\" d=\"M{from} {at}H{to}\"/>");
            self.side_label(y + 4.0, "tick", text);
        }
    }

    pub(crate) fn axis(&mut self) {
        let y = px(self.y);
        put!(
            self.body,
            "<g class=\"time-axis\" data-y=\"{y}\"><path class=\"axis\" d=\"M{} {y}h{}\"/>",
            px(LEFT),
            px(self.width)
        );
        let step_us = tick_interval_us(self.span.length_us, self.width);
        for at_us in (0..=self.span.length_us).step_by(usize::try_from(step_us).expect("64 bits")) {
            let x = px(self.x(at_us));
            let label = tick_label(at_us, step_us);
            put!(
                self.body,
                "<path class=\"axis\" d=\"M{x} {y}v5\"/>\
                 <text class=\"tick mid\" x=\"{x}\" y=\"{}\">{label}</text>",
                px(self.y + 18.0)
            );
        }
        self.body.push_str("</g>\n");
        self.y += 26.0;
    }
}

/// Time between the ticks of an axis of this width.
fn tick_interval_us(length_us: u64, width: f64) -> u64 {
    let seconds = [1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1200, 1800, 3600, 7200, 14400, 43200];
    let steps = [1_000, 2_000, 5_000, 10_000, 20_000, 50_000, 100_000, 200_000, 500_000];
    let all = steps.into_iter().chain(seconds.map(|secs| secs * 1_000_000));
    let fits = |step: &u64| as_float(length_us / step) <= width / TICK_SPACING_MIN;
    all.into_iter().find(fits).unwrap_or(length_us / 12)
}

fn tick_label(at_us: u64, step_us: u64) -> String {
    let seconds = at_us / 1_000_000;
    match step_us {
        0..1_000_000 => format!("{} s", px(as_float(at_us) / 1e6)),
        1_000_000..60_000_000 if seconds < 120 => format!("{seconds} s"),
        _ if seconds < 3600 => format!("{}:{:02}", seconds / 60, seconds % 60),
        _ => format!("{}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60),
    }
}
