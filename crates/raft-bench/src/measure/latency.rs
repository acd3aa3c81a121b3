//! Latencies as percentiles.

use chaos_files::load_report::Latency;
use hdrhistogram::Histogram;

/// Histograms hold nanoseconds, and reports hold microseconds.
pub const NANOS_PER_MICRO: u64 = 1000;

pub fn percentiles(nanos: &Histogram<u64>) -> Latency {
    if nanos.is_empty() {
        return Latency::default();
    }
    let at = |quantile| nanos.value_at_quantile(quantile) / NANOS_PER_MICRO;
    Latency {
        count: nanos.len(),
        p50: at(0.5),
        p90: at(0.9),
        p99: at(0.99),
        p99_9: at(0.999),
        p99_99: at(0.9999),
        max: nanos.max() / NANOS_PER_MICRO,
        mean: mean_micros(nanos),
    }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a mean of latencies is far below 2^53 ns and not negative"
)]
fn mean_micros(nanos: &Histogram<u64>) -> u64 {
    (nanos.mean() / 1000.0).round() as u64
}
