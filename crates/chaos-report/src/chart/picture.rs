//! The timeline as a standalone image, for documents that cannot embed the whole page.

use super::timeline::Layout;
use super::{legend, timeline};
use crate::page::{CHART, DARK, LIGHT};
use crate::run::Run;
use crate::text::{Escaped, as_float, put, px, truncate};

/// Width of the plots. The image fits in a README without scaling.
const WIDTH: f64 = 740.0;
const MARGIN: f64 = 14.0;
/// Height of the title and the legend.
const HEADER_HEIGHT: f64 = 62.0;

/// The colour scheme of an image.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scheme {
    Light,
    Dark,
}

/// Draws a self-contained image with inline styles.
pub(crate) fn draw(run: &Run, scheme: Scheme) -> String {
    let layout = Layout { width: WIDTH, prefix: "t-", scales: timeline::scales(&[run]) };
    let rows = timeline::rows(run, layout);
    let width = rows.width + 2.0 * MARGIN;
    let height = rows.height + HEADER_HEIGHT + MARGIN;
    let dark = match scheme {
        Scheme::Light => "",
        Scheme::Dark => DARK,
    };
    let results = &run.results;
    let name = crate::run_name(results);
    // The factors are the average character widths of the title's two font sizes.
    let available_px = width - 2.0 * MARGIN - 8.5 * as_float(name.chars().count() as u64) - 10.0;
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "at most hundreds")]
    let characters = (available_px / 6.8) as usize;
    let verdict = truncate(&format!("{}: {}", results.verdict, results.why), characters);

    let mut out = String::new();
    put!(
        out,
        "<svg xmlns=\"http://www.w3.org/2000/svg\" class=\"chart\" width=\"{width}\" height=\"{height}\" \
         viewBox=\"0 0 {width} {height}\" role=\"img\" aria-labelledby=\"title words\">\n\
         <title id=\"title\">Timeline of {name}</title><desc id=\"words\">{}</desc>\n\
         <style>\n{LIGHT}{dark}{CHART}</style>\n<defs>",
        timeline::description(run),
        width = px(width),
        height = px(height),
        name = Escaped(&name)
    );
    super::palette::patterns(&mut out, "c-", 1.0);
    put!(
        out,
        "</defs>\n<rect class=\"card\" width=\"{}\" height=\"{}\" rx=\"10\"/>\n\
         <text class=\"heading\" x=\"{MARGIN}\" y=\"25\">{}<tspan class=\"dim\" dx=\"10\">{}</tspan></text>\n",
        px(width),
        px(height),
        Escaped(&name),
        Escaped(verdict)
    );
    legend::row(&mut out, run, MARGIN, 37.0);
    put!(out, "<g transform=\"translate({MARGIN} {HEADER_HEIGHT})\">\n{}</g>\n</svg>\n", rows.body);
    out
}
