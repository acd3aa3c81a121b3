//! A logarithmic time axis.

use crate::text::micros;

/// The powers of ten that enclose two durations in microseconds: the exponent of the lowest power,
/// and the number of decades.
pub(super) fn decades(min_us: f64, max_us: f64) -> (f64, f64) {
    let floor = min_us.clamp(1.0, 1e12).log10().floor();
    let ceiling = max_us.clamp(1.0, 1e13).log10().ceil();
    (floor, (ceiling - floor).max(1.0))
}

/// One grid line per power of ten: its position on the axis, from 0 to 1, and its label.
pub(super) fn grid_lines(floor: f64, decades: f64) -> Vec<(f64, String)> {
    let mut lines = Vec::new();
    for decade in (0..=13_u8).map(f64::from).take_while(|decade| *decade <= decades) {
        let us = 10_f64.powf(floor + decade);
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "a power of ten below 10^14"
        )]
        let name = micros(us.round() as u64).replace(".00", "").replace(".0", "");
        lines.push((decade / decades, name));
    }
    lines
}
