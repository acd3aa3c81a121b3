//! A value of two runs, and its change.

use chaos_files::statistics::{Estimate, Prefer, Trend, apparent_trend, trend};

/// The unit of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unit {
    /// Operations per second. A higher rate is better. For the other units, a lower value is
    /// better.
    Rate,
    Micros,
    Count,
}

#[derive(Clone, Debug)]
pub(super) struct ComparisonRow {
    /// The name for programs.
    pub(super) name: String,
    /// The name for people.
    pub(super) label: String,
    pub(super) before: f64,
    pub(super) after: f64,
    pub(super) unit: Unit,
    pub(super) trend: Trend,
    /// Whether the value makes the comparison inconclusive, unless another value is clearly worse.
    pub(super) may_be_worse: bool,
}

impl ComparisonRow {
    pub(super) fn new(name: &str, unit: Unit, both: [Estimate; 2], noise: f64) -> Self {
        let prefer = if unit == Unit::Rate { Prefer::Higher } else { Prefer::Lower };
        let [before, after] = both.map(|estimate| estimate.value);
        Self {
            name: name.to_owned(),
            label: name.to_owned(),
            before,
            after,
            unit,
            trend: trend(both, prefer, noise),
            may_be_worse: apparent_trend([before, after], prefer, noise) == Trend::Worse,
        }
    }

    /// The relative change. `None` if the value was 0 and no longer is.
    pub(super) fn change(&self) -> Option<f64> {
        match (self.before, self.after) {
            (0.0, 0.0) => Some(0.0),
            (0.0, _) => None,
            (before, after) => Some(after / before - 1.0),
        }
    }
}
