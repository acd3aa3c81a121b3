//! Streams the operations in `history.jsonl` into time bins.
//!
//! Each operation is binned by its completion time: when the client received the response or gave
//! up. If the history has no completion time, the invocation time is used.

use std::ops::AddAssign;
use std::path::Path;

use chaos_files::fault::FaultResult;
use chaos_files::lines;
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::latency::Latencies;
use super::span::Span;

/// Width of a bin in a close-up of a fault.
pub(crate) const FINE_BIN_US: u64 = 10_000;

/// Maximum length of `has_response`: one day of 10 ms bins. [`History::longest_gap`] ignores gaps
/// after that.
const FINE_BINS_MAX: u64 = 24 * 3600 * 100;

/// Operation counts by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct OutcomeCounts {
    pub(crate) ok: u64,
    pub(crate) failed: u64,
    pub(crate) unknown: u64,
}

impl OutcomeCounts {
    pub(crate) fn errors(self) -> u64 {
        self.failed + self.unknown
    }
}

impl AddAssign for OutcomeCounts {
    fn add_assign(&mut self, other: Self) {
        self.ok += other.ok;
        self.failed += other.failed;
        self.unknown += other.unknown;
    }
}

/// The close-up of a fault.
#[derive(Clone, Debug)]
pub(crate) struct Window {
    pub(crate) from_us: u64,
    pub(crate) bins: Vec<OutcomeCounts>,
}

impl Window {
    /// Covers the time from shortly before the fault until well after the gap that it caused, at
    /// most four seconds.
    pub(crate) fn around(fault: &FaultResult, span: Span) -> Self {
        let before_us = 250_000;
        let gaps_us = fault.gap_us.map_or(0, |gap_us| gap_us.saturating_add(gap_us / 2));
        let after_us = gaps_us.clamp(750_000, 4_000_000 - before_us);
        let at_us = span.clamped(fault.at_mono_us);
        let from_us = at_us.saturating_sub(before_us).max(span.from_us);
        let bins = (at_us - from_us + after_us).div_ceil(FINE_BIN_US);
        let bins = usize::try_from(bins.min(400)).expect("at most 400");
        Self { from_us, bins: vec![OutcomeCounts::default(); bins] }
    }

    fn bin(&mut self, mono_us: u64) -> Option<&mut OutcomeCounts> {
        let bin = mono_us.checked_sub(self.from_us)? / FINE_BIN_US;
        self.bins.get_mut(usize::try_from(bin).ok()?)
    }
}

/// A time bin of the main timeline.
#[derive(Clone, Debug, Default)]
pub(crate) struct Bin {
    /// Includes the second workload, which [`super::throughput`] adds.
    pub(crate) outcomes: OutcomeCounts,
    /// Latencies of the successful operations.
    pub(crate) latencies: Latencies,
}

/// Client operations, binned by time.
pub(crate) struct History {
    pub(crate) bins: Vec<Bin>,
    /// Whether the bins cover only some of the clients.
    pub(crate) is_partial: bool,
    pub(crate) windows: Vec<Window>,
    /// All operations, including those outside the span.
    pub(crate) total: OutcomeCounts,
    pub(crate) out_of_range: u64,
    pub(crate) line_counts: lines::LineCounts,
    /// For each fine bin of the span, whether any operation succeeded in it.
    has_response: Vec<bool>,
}

#[derive(Deserialize)]
struct Operation {
    called_ns: u64,
    #[serde(default)]
    returned_ns: Option<u64>,
    outcome: OperationOutcome,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum OperationOutcome {
    Ok(IgnoredAny),
    Fail,
    Unknown,
}

impl History {
    /// Timestamps in the file are relative to `origin_us` on the monotonic clock.
    pub(crate) fn read(
        path: &Path,
        origin_us: u64,
        span: Span,
        windows: Vec<Window>,
    ) -> Result<Self, String> {
        let fine = span.length_us.div_ceil(FINE_BIN_US).min(FINE_BINS_MAX);
        let mut history = Self {
            has_response: vec![false; usize::try_from(fine).expect("at most FINE_BINS_MAX")],
            bins: vec![Bin::default(); span.bins()],
            is_partial: false,
            windows,
            total: OutcomeCounts::default(),
            out_of_range: 0,
            line_counts: lines::LineCounts::default(),
        };
        history.line_counts = lines::each(path, |operation: Operation| {
            history.count(&operation, origin_us, span);
        })?;
        let total = history.total;
        if total.ok + total.errors() == 0 {
            return Err("history.jsonl contains no readable operations".to_owned());
        }
        Ok(history)
    }

    fn count(&mut self, operation: &Operation, origin_us: u64, span: Span) {
        let ended_ns = operation.returned_ns.unwrap_or(operation.called_ns);
        let mono_us = origin_us.saturating_add(ended_ns / 1_000);
        let add = |outcomes: &mut OutcomeCounts| match operation.outcome {
            OperationOutcome::Ok(_) => outcomes.ok += 1,
            OperationOutcome::Fail => outcomes.failed += 1,
            OperationOutcome::Unknown => outcomes.unknown += 1,
        };
        add(&mut self.total);
        for window in &mut self.windows {
            if let Some(outcomes) = window.bin(mono_us) {
                add(outcomes);
            }
        }
        let Some(bin) = span.bin(mono_us) else {
            self.out_of_range += 1;
            return;
        };
        let bin = &mut self.bins[bin];
        add(&mut bin.outcomes);
        if matches!(operation.outcome, OperationOutcome::Ok(_)) {
            bin.latencies.add(ended_ns.saturating_sub(operation.called_ns) / 1_000);
            let fine =
                usize::try_from((mono_us - span.from_us) / FINE_BIN_US).unwrap_or(usize::MAX);
            if let Some(has_response) = self.has_response.get_mut(fine) {
                *has_response = true;
            }
        }
    }

    /// The longest period without any response, between the first response and the last: its start,
    /// relative to the start of the run, and its length. Both are accurate to 10 ms.
    pub(crate) fn longest_gap(&self) -> Option<(u64, u64)> {
        let responses =
            self.has_response.iter().enumerate().filter(|(_, has_response)| **has_response);
        let mut start = 0;
        let mut length = 0;
        let mut last: Option<u64> = None;
        for (index, _) in responses {
            let index = index as u64;
            if let Some(last) = last
                && length < index - last - 1
            {
                start = last + 1;
                length = index - start;
            }
            last = Some(index);
        }
        (length > 0).then_some((start * FINE_BIN_US, length * FINE_BIN_US))
    }
}
