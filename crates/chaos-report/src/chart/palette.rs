//! A colour-blind-safe palette (after Okabe and Ito). Each colour is paired with a second cue: a
//! letter, a pattern or a dash. `light.css` and `dark.css` define the colours.

use chaos_files::fault::FaultKind;

use crate::run::states::Mode;
use crate::text::{Escaped, put, px};

/// Number of distinct curve styles. Additional curves cycle through them.
pub(crate) const CURVES: usize = 6;

/// CSS class of a curve.
pub(crate) fn curve(position: usize) -> String {
    format!("k{}", position % CURVES)
}

/// The attribute that gives an element its fault type's colour from `faults.css`.
pub(crate) fn fault(kind: FaultKind) -> String {
    format!("data-fault=\"{}\"", Escaped(kind.name()))
}

/// Defines the fill patterns of unavailable nodes. `unit` is the number of horizontal units per
/// pixel; the timeline needs it because its inner SVG is stretched.
pub(crate) fn patterns(out: &mut String, prefix: &str, unit: f64) {
    let stripes = [
        // Diagonal stripes, vertical stripes and dots are distinguishable even without colour.
        (Mode::Down, "M.7 0H1V.3L.3 1H0V.7ZM0 0H.3L0 .3ZM1 1V.7L.7 1Z"),
        (Mode::Paused, "M0 0H.4V1H0Z"),
        (Mode::Silent, "M.1 .1H.5V.5H.1ZM.6 .6H1V1H.6Z"),
    ];
    for (mode, path) in stripes {
        let word = mode.word();
        let width = px(7.0 * unit);
        put!(
            out,
            "<pattern id=\"{prefix}{word}\" width=\"{width}\" height=\"7\" \
             patternUnits=\"userSpaceOnUse\"><rect class=\"{word}\" width=\"{width}\" height=\"7\"/>\
             <path class=\"{word}-sign\" transform=\"scale({width} 7)\" d=\"{path}\"/></pattern>"
        );
    }
}

/// The attribute that fills a shape in the colour or pattern of `mode`.
pub(crate) fn fill(mode: Mode, prefix: &str) -> String {
    match mode {
        Mode::Down | Mode::Paused | Mode::Silent => {
            format!("fill=\"url(#{prefix}{})\"", mode.word())
        }
        Mode::Up => fill(Mode::Follower, prefix),
        Mode::Leader | Mode::Follower | Mode::Candidate | Mode::Learner | Mode::Other => {
            format!("class=\"{}\"", mode.word())
        }
    }
}
