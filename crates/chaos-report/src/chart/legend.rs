//! The timeline's legend: each colour with its letter and name.

use std::collections::BTreeSet;

use super::{lanes, palette};
use crate::run::Run;
use crate::run::states::NodeMode;
use crate::text::{Escaped, as_float, put, px};

/// Size of a colour swatch.
const SWATCH_WIDTH: f64 = 22.0;
const SWATCH_HEIGHT: f64 = 14.0;

/// A legend entry.
struct Entry {
    name: &'static str,
    letter: &'static str,
    /// The attribute that fills the swatch.
    fill: String,
}

/// The colours that the timelines of these runs use.
fn entries(runs: &[&Run]) -> Vec<Entry> {
    let nodes =
        || runs.iter().filter_map(|run| run.states.as_ref().ok()).flat_map(|states| &states.nodes);
    let is_used = |mode: NodeMode| {
        nodes().flat_map(|(_, intervals)| intervals).any(|interval| interval.mode == mode)
    };
    let modes = NodeMode::ALL.into_iter().filter(|mode| is_used(*mode));
    let modes = modes.map(|mode| Entry {
        name: mode.name(),
        letter: mode.letter(),
        fill: palette::fill(mode, "c-"),
    });
    let mut entries: Vec<Entry> = modes.collect();
    if runs.iter().any(|run| run.history.is_ok()) {
        entries.extend(["ok", "unknown", "failed"].map(|name| Entry {
            name,
            letter: "",
            fill: format!("class=\"{name}\""),
        }));
    }
    entries
}

impl Entry {
    /// Draws the swatch with its letter.
    fn swatch(&self, out: &mut String) {
        // Operation colours have no letter, because the charts draw them as areas of any height.
        let margin = if self.letter.is_empty() { 2.0 } else { 0.0 };
        put!(
            out,
            "<rect y=\"{}\" width=\"{}\" height=\"{}\" {}/>",
            px(margin),
            px(SWATCH_WIDTH),
            px(SWATCH_HEIGHT - 2.0 * margin),
            self.fill
        );
        if !self.letter.is_empty() {
            put!(
                out,
                "<text class=\"in {}\" x=\"{}\" y=\"11\">{}</text>",
                self.name,
                px(SWATCH_WIDTH / 2.0),
                self.letter
            );
        }
    }
}

/// Writes the legend as a paragraph of a page.
pub(crate) fn paragraph(out: &mut String, runs: &[&Run]) {
    out.push_str("<p class=\"key\">");
    let kinds: BTreeSet<_> = runs.iter().flat_map(|run| run.results.kinds()).collect();
    let faults = kinds.into_iter().take(lanes::KINDS_MAX).map(|kind| Entry {
        name: kind.name(),
        letter: "",
        fill: format!("class=\"fault\" {}", palette::fault(kind)),
    });
    for entry in faults.chain(entries(runs)) {
        put!(
            out,
            "<span><svg width=\"{}\" height=\"{}\" aria-hidden=\"true\">",
            px(SWATCH_WIDTH),
            px(SWATCH_HEIGHT)
        );
        entry.swatch(out);
        put!(out, "</svg>{}</span>", Escaped(entry.name.replace('_', " ")));
    }
    out.push_str("</p>\n");
}

/// Draws the legend as a row of a standalone image. `x` and `y` are its top left corner.
pub(crate) fn row(out: &mut String, run: &Run, mut x: f64, y: f64) {
    for entry in entries(&[run]) {
        put!(out, "<g transform=\"translate({} {})\">", px(x), px(y));
        entry.swatch(out);
        let text_x = SWATCH_WIDTH + 6.0;
        put!(out, "<text class=\"dim\" x=\"{}\" y=\"11\">{}</text></g>\n", px(text_x), entry.name);
        x += text_x + 6.5 * as_float(entry.name.len() as u64) + 14.0;
    }
}
