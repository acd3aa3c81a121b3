//! A colour-blind-safe palette (after Okabe and Ito). Each colour is paired with a second cue: a
//! letter, a pattern or a dash. `light.css` and `dark.css` define the colours.

use chaos_files::fault::FaultKind;

use crate::run::states::NodeMode;
use crate::text::{Escaped, put, px};

/// Number of distinct curve styles. Additional curves cycle through them.
pub(crate) const CURVES: usize = 6;

/// CSS class of a curve.
pub(crate) fn curve(index: usize) -> String {
    format!("k{}", index % CURVES)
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
        (NodeMode::Down, "M.7 0H1V.3L.3 1H0V.7ZM0 0H.3L0 .3ZM1 1V.7L.7 1Z"),
        (NodeMode::Paused, "M0 0H.4V1H0Z"),
        (NodeMode::Silent, "M.1 .1H.5V.5H.1ZM.6 .6H1V1H.6Z"),
    ];
    for (mode, path) in stripes {
        let name = mode.name();
        let width = px(7.0 * unit);
        put!(
            out,
            "<pattern id=\"{prefix}{name}\" width=\"{width}\" height=\"7\" \
             patternUnits=\"userSpaceOnUse\"><rect class=\"{name}\" width=\"{width}\" height=\"7\"/>\
             <path class=\"{name}-sign\" transform=\"scale({width} 7)\" d=\"{path}\"/></pattern>"
        );
    }
}

/// The attribute that fills a shape in the colour or pattern of `mode`.
pub(crate) fn fill(mode: NodeMode, prefix: &str) -> String {
    match mode {
        NodeMode::Down | NodeMode::Paused | NodeMode::Silent => {
            format!("fill=\"url(#{prefix}{})\"", mode.name())
        }
        NodeMode::Up => fill(NodeMode::Follower, prefix),
        NodeMode::Leader
        | NodeMode::Follower
        | NodeMode::Candidate
        | NodeMode::Learner
        | NodeMode::Other => {
            format!("class=\"{}\"", mode.name())
        }
    }
}
