//! Aggregates the samples of all load generators.

use std::collections::BTreeMap;

use chaos_files::progress::BenchProgress;
use serde::Serialize;

/// How long a sample waits for a benchmark that has stopped reporting.
const SAMPLE_TIMEOUT_US: u64 = 300_000;

/// The measurements of all clients in a short interval.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(super) struct LoadSample {
    /// The end of the interval.
    pub(super) mono_us: u64,
    pub(super) length_us: u64,
    pub(super) ok: u64,
    pub(super) failed: u64,
    pub(super) unknown: u64,
    /// Latency percentiles, each the maximum over all clients. `None` if no operation succeeded.
    pub(super) p50_us: Option<u64>,
    pub(super) p99_us: Option<u64>,
    pub(super) max_us: Option<u64>,
}

/// Aggregates the samples of all load generators.
#[derive(Debug, Default)]
pub(super) struct LoadTotal {
    /// The connected load generators, and whether the sum contains their latest interval.
    benches: BTreeMap<u64, bool>,
    sum: LoadSample,
    /// The end of the last complete sample.
    end_us: u64,
}

impl LoadTotal {
    /// Adds a benchmark's progress. Returns a sample once all load generators have reported.
    pub(super) fn add(&mut self, bench: u64, progress: &BenchProgress) -> Option<LoadSample> {
        if self.benches.is_empty() {
            self.end_us = progress.mono_us.saturating_sub(progress.length_us);
        }
        self.benches.insert(bench, true);
        let sum = &mut self.sum;
        sum.mono_us = sum.mono_us.max(progress.mono_us);
        sum.ok += progress.writes + progress.reads;
        sum.failed += progress.failed;
        sum.unknown += progress.unknown;
        sum.p50_us = sum.p50_us.max(progress.p50_us);
        sum.p99_us = sum.p99_us.max(progress.p99_us);
        sum.max_us = sum.max_us.max(progress.max_us);
        let length_us = sum.mono_us.saturating_sub(self.end_us);
        let is_complete = self.benches.values().all(|is_added| *is_added);
        let awaits_bench = !is_complete && length_us < SAMPLE_TIMEOUT_US;
        if length_us == 0 || awaits_bench {
            return None;
        }
        self.benches.values_mut().for_each(|is_added| *is_added = false);
        self.end_us = sum.mono_us;
        Some(LoadSample { length_us, ..std::mem::take(sum) })
    }

    /// Removes a benchmark that has exited.
    pub(super) fn remove(&mut self, bench: u64) {
        self.benches.remove(&bench);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn progress(end_ms: u64, writes: u64, p99_us: Option<u64>) -> BenchProgress {
        BenchProgress {
            mono_us: end_ms * 1000,
            length_us: 100_000,
            writes,
            reads: 1,
            p99_us,
            ..BenchProgress::default()
        }
    }

    #[test]
    fn several_benches_add_up_and_a_silent_one_delays_nothing_for_long() {
        let mut total = LoadTotal::default();
        let first = total.add(1, &progress(1000, 30, Some(900))).unwrap();
        assert_eq!((first.mono_us, first.length_us, first.ok), (1_000_000, 100_000, 31));
        assert_eq!(total.add(2, &progress(1050, 10, Some(5000))), None, "1 is still missing");
        let both = total.add(1, &progress(1100, 30, None)).unwrap();
        assert_eq!((both.length_us, both.ok, both.p99_us), (100_000, 42, Some(5000)));
        assert_eq!(total.add(1, &progress(1200, 30, None)), None);
        assert_eq!(total.add(1, &progress(1300, 30, None)), None);
        let late = total.add(1, &progress(1400, 30, None)).unwrap();
        assert_eq!((late.length_us, late.ok), (300_000, 93));
        total.remove(2);
        assert_eq!(total.add(1, &progress(1500, 30, None)).unwrap().ok, 31);
        total.remove(1);
        let after_pause = total.add(3, &progress(9000, 5, None)).unwrap();
        assert_eq!(after_pause.length_us, 100_000, "idle time does not count towards the interval");
    }
}
