//! A value of two runs, and its change.

/// Minimum number of operations for a comparison of rates or latencies.
pub(super) const OPERATIONS_MIN: u64 = 1_000;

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
    /// Whether a run had too few operations for this value.
    pub(super) is_thin: bool,
}

/// The direction of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trend {
    Same,
    Better,
    Worse,
}

impl ComparisonRow {
    pub(super) fn new(name: impl Into<String>, unit: Unit, [before, after]: [f64; 2]) -> Self {
        let name = name.into();
        Self { label: name.clone(), name, before, after, unit, is_thin: false }
    }

    /// `operations` is the smaller number of operations in the two runs.
    pub(super) fn measured_with(self, operations: u64) -> Self {
        Self { is_thin: operations < OPERATIONS_MIN, ..self }
    }

    pub(super) fn with_label(self, label: String) -> Self {
        Self { label, ..self }
    }

    /// The relative change. `None` if the value was 0 and no longer is.
    pub(super) fn change(&self) -> Option<f64> {
        match (self.before, self.after) {
            (0.0, 0.0) => Some(0.0),
            (0.0, _) => None,
            (before, after) => Some(after / before - 1.0),
        }
    }

    pub(super) fn trend(&self, noise: f64) -> Trend {
        let change = self.change().unwrap_or(f64::INFINITY);
        let gain = if self.unit == Unit::Rate { change } else { -change };
        if gain.abs() <= noise {
            Trend::Same
        } else if gain > 0.0 {
            Trend::Better
        } else {
            Trend::Worse
        }
    }
}
