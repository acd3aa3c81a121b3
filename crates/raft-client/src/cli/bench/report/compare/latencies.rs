//! Compares the latencies of each operation type.

use chaos_files::load_report::{Latency, LoadReport, OpReport};
use chaos_files::statistics::Estimate;
use raft_console::numbers::as_float;

use super::super::TAIL_SAMPLES_MIN;
use super::row::{ComparisonRow, Unit};

/// One factor each for p50, p90, p99 and p99.9. If a percentile looks worse by at least its factor,
/// the comparison does not pass, even if noise may explain the difference. Higher percentiles vary
/// more between identical runs. For p99.99, no factor would be large enough.
const INCONCLUSIVE_FACTORS: [f64; 4] = [1.0, 3.0, 5.0, 20.0];

pub(super) fn measured(runs: [&LoadReport; 2], noise: f64) -> Vec<ComparisonRow> {
    let compare = |ops: [&OpReport; 2]| rows(runs, ops, ops.map(|op| op.latency_us), "", noise);
    common_ops(runs).flat_map(compare).collect()
}

/// Compares the latencies corrected for coordinated omission, if a closed loop had an outage. A run
/// without an outage contributes its measured latencies.
pub(super) fn corrected(runs: [&LoadReport; 2], noise: f64) -> Vec<ComparisonRow> {
    let mut all = Vec::new();
    for ops in common_ops(runs) {
        let corrected =
            [0, 1].map(|run| ops[run].corrected_us.filter(|_| runs[run].omits_outage()));
        if corrected != [None, None] {
            let latencies = [0, 1].map(|run| corrected[run].unwrap_or(ops[run].latency_us));
            all.extend(rows(runs, ops, latencies, " corrected", noise));
        }
    }
    all
}

/// The results of each operation type that both runs have.
fn common_ops([before, after]: [&LoadReport; 2]) -> impl Iterator<Item = [&OpReport; 2]> {
    before.ops.iter().filter_map(|op| Some([op, after.ops.iter().find(|other| other.op == op.op)?]))
}

/// The rows for one operation type. Their names end with `suffix`.
fn rows(
    runs: [&LoadReport; 2],
    ops: [&OpReport; 2],
    [old, new]: [Latency; 2],
    suffix: &str,
    noise: f64,
) -> Vec<ComparisonRow> {
    let op = &ops[0].op;
    // Omitted requests are estimates, and add no precision.
    let samples = ops[0].latency_us.count.min(ops[1].latency_us.count);
    if samples == 0 {
        return Vec::new();
    }
    let row = |metric: &str, values: [u64; 2], tail_fraction: f64| {
        let name = format!("{op} {metric}{suffix}");
        let estimates = [0, 1].map(|run| {
            Estimate::latency(values[run], samples, tail_fraction, runs[run].variation.get(&name))
        });
        ComparisonRow::new(&name, Unit::Micros, estimates, noise)
    };

    let mut rows = Vec::new();
    let percentiles = old.quantiles().into_iter().zip(new.quantiles()).zip(INCONCLUSIVE_FACTORS);
    for (((name, old, tail_fraction), (_, new, _)), factor) in percentiles {
        let mut row = row(name, [old, new], tail_fraction);
        if as_float(new) < as_float(old) * factor {
            row.may_be_worse = false;
        }
        let tail_samples = as_float(samples) * tail_fraction;
        let is_suspect = row.may_be_worse && tail_samples >= 1.0;
        // With few operations, p99 is the maximum, and represents the whole tail.
        if tail_samples >= TAIL_SAMPLES_MIN || is_suspect || name == "p99" {
            rows.push(row);
        }
    }
    let label = format!("{op} average{suffix}");
    rows.push(ComparisonRow { label, ..row("mean", [old.mean, new.mean], 0.5) });
    rows
}
