//! One metric in two runs, and its change.

use chaos_files::statistics::{Estimate, Prefer, Trend, apparent_trend, trend};
use raft_console::numbers::{as_float, grouped, rounded, three_digits};

/// The unit of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unit {
    /// Operations per second. A higher rate is better. For the other units, a lower value is
    /// better.
    Rate,
    Micros,
    Count,
}

/// A cumulative metric in two runs, which grows with run length.
#[derive(Clone, Copy, Debug)]
pub(super) struct Totals {
    pub(super) numerators: [u64; 2],
    /// The duration or the number of operations of each run.
    pub(super) denominators: [u64; 2],
    /// The smallest numerator that a run can distinguish from zero.
    pub(super) resolution: u64,
}

#[derive(Clone, Debug)]
pub(super) struct ComparisonRow {
    /// The machine-readable name.
    pub(super) name: String,
    /// The human-readable name.
    pub(super) label: String,
    pub(super) before: f64,
    pub(super) after: f64,
    pub(super) unit: Unit,
    /// For totals, the values normalised by run size. These are compared and shown instead.
    pub(super) shares: Option<[f64; 2]>,
    pub(super) trend: Trend,
    /// Whether the value makes the comparison inconclusive, unless another value is clearly worse.
    pub(super) may_be_worse: bool,
}

impl ComparisonRow {
    pub(super) fn new(name: &str, unit: Unit, estimates: [Estimate; 2], noise: f64) -> Self {
        let prefer = if unit == Unit::Rate { Prefer::Higher } else { Prefer::Lower };
        let [before, after] = estimates.map(|estimate| estimate.value);
        Self {
            name: name.to_owned(),
            label: name.to_owned(),
            before,
            after,
            unit,
            shares: None,
            trend: trend(estimates, prefer, noise),
            may_be_worse: apparent_trend([before, after], prefer, noise) == Trend::Worse,
        }
    }

    /// Compares normalised totals, so that a longer run is not penalised for its length.
    pub(super) fn from_shares(name: &str, unit: Unit, totals: Totals, noise: f64) -> Self {
        let denominators = totals.denominators.map(|denominator| as_float(denominator.max(1)));
        let [before, after] = totals.numerators.map(as_float);
        let shares = [before / denominators[0], after / denominators[1]];
        // Round shares up to the smallest one that a run of this size could have measured.
        let as_resolved_by = |denominator: f64| {
            let floor = as_float(totals.resolution) / denominator;
            Self::new(name, unit, shares.map(|share| Estimate::single(share.max(floor))), noise)
        };
        let mut row = as_resolved_by(denominators[0].min(denominators[1]));
        // A difference that only the longer run can resolve is inconclusive.
        if row.trend == Trend::Same
            && as_resolved_by(denominators[0].max(denominators[1])).may_be_worse
        {
            row.trend = Trend::TooFew;
            row.may_be_worse = true;
        }
        Self { before, after, shares: Some(shares), ..row }
    }

    /// The values of the two runs, for a table.
    pub(super) fn cells(&self) -> [String; 2] {
        if let Some(shares) = self.shares {
            return shares.map(percent);
        }
        [self.before, self.after].map(|value| match self.unit {
            Unit::Rate | Unit::Count => grouped(rounded(value)),
            Unit::Micros if value == 0.0 => "0".to_owned(),
            Unit::Micros => format!("{} ms", three_digits(rounded(value))),
        })
    }

    /// The relative change. `None` if the value was 0 and no longer is.
    pub(super) fn change(&self) -> Option<f64> {
        match self.shares.unwrap_or([self.before, self.after]) {
            [0.0, 0.0] => Some(0.0),
            [0.0, _] => None,
            [before, after] => Some(after / before - 1.0),
        }
    }
}

/// Formats a fraction as a percentage. A non-zero value is never shown as 0.
fn percent(share: f64) -> String {
    match share * 100.0 {
        0.0 => "0".to_owned(),
        ..0.001 => "< 0.001 %".to_owned(),
        percent @ ..1.0 => format!("{percent:.3} %"),
        percent => format!("{percent:.1} %"),
    }
}
