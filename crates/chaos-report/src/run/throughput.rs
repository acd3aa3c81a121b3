//! Total throughput over time.
//!
//! A run has two workloads, and only the first records its operations in `history.jsonl`. The
//! second reports counts per interval, which this module adds to the history's bins.

use std::path::Path;

use chaos_files::lines;
use chaos_files::load_report::LoadReport;
use chaos_files::progress::{BenchProgress, PROGRESS_FILE};
use chaos_files::results::Results;
use raft_console::numbers::rounded;

use super::clients;
use super::history::{History, OutcomeCounts};
use super::span::Span;
use crate::text::{as_float, count};

/// The maximum time between the last progress line and the end of the workload. Lines are written
/// ten times a second, so a longer gap means that the file is incomplete.
const UNREPORTED_US_MAX: u64 = 1_000_000;

struct Interval {
    /// The end, on the monotonic clock.
    to_us: u64,
    length_us: u64,
    outcomes: OutcomeCounts,
}

/// Adds the second workload to the bins. Older releases did not record its progress.
pub(super) fn add_second_workload(
    history: &mut History,
    dir: &Path,
    results: &Results,
    span: Span,
) {
    let [_, second] = results.clients()[..] else { return };
    let Some(counts) = read(&dir.join(PROGRESS_FILE), second, span) else {
        history.is_partial = true;
        return;
    };
    for (bin, outcomes) in history.bins.iter_mut().zip(counts) {
        bin.outcomes += outcomes;
    }
}

/// Describes which clients the bins cover.
pub(crate) fn caption(history: &History, results: &Results) -> String {
    if !history.is_partial {
        return "successful requests per second, all clients".to_owned();
    }
    let recorded = clients::recorded(results);
    let part = count(rounded(recorded.report.map_or(0.0, |report| report.ops_per_s)));
    let total = count(rounded(average(results)));
    format!("{} clients only: {part} of {total} requests per second", recorded.name)
}

/// The successful requests per second of all clients.
pub(crate) fn average(results: &Results) -> f64 {
    results.clients().iter().map(|report| report.ops_per_s).sum()
}

/// The counts per bin. `None` unless the file is intact and matches the workload's report.
fn read(path: &Path, report: &LoadReport, span: Span) -> Option<Vec<OutcomeCounts>> {
    // Only a corrupt report has larger counts, and they would overflow the bins.
    u32::try_from(report.ok.max(report.failed).max(report.unknown)).ok()?;
    let mut bins = vec![OutcomeCounts::default(); span.bins()];
    let mut remaining =
        Some(OutcomeCounts { ok: report.ok, failed: report.failed, unknown: report.unknown });
    let mut reported_us = report.started_mono_us;
    let counts = lines::each(path, |line: BenchProgress| {
        let ok = line.writes.saturating_add(line.reads);
        let outcomes = OutcomeCounts { ok, failed: line.failed, unknown: line.unknown };
        remaining = remaining.and_then(|remaining| subtract(remaining, outcomes));
        if remaining.is_some() {
            Interval { to_us: line.mono_us, length_us: line.length_us, outcomes }
                .distribute(&mut bins, span);
            reported_us = line.mono_us;
        }
    });

    // Only the final report includes the requests after the last line.
    let to_us = report.started_mono_us.saturating_add(report.elapsed_us);
    let length_us = to_us.abs_diff(reported_us);
    if !counts.ok()?.is_intact() || length_us > UNREPORTED_US_MAX {
        return None;
    }
    Interval { to_us, length_us, outcomes: remaining? }.distribute(&mut bins, span);
    Some(bins)
}

fn subtract(all: OutcomeCounts, part: OutcomeCounts) -> Option<OutcomeCounts> {
    Some(OutcomeCounts {
        ok: all.ok.checked_sub(part.ok)?,
        failed: all.failed.checked_sub(part.failed)?,
        unknown: all.unknown.checked_sub(part.unknown)?,
    })
}

impl Interval {
    /// Divides the counts among the bins that the interval overlaps. Rounding the running total,
    /// and not each share, keeps their sum exact.
    fn distribute(&self, bins: &mut [OutcomeCounts], span: Span) {
        let length_us = self.length_us.max(1);
        let from_us = self.to_us.saturating_sub(length_us);
        let Some(first) = span.bin(from_us.max(span.from_us)) else { return };
        for (index, bin) in bins.iter_mut().enumerate().skip(first) {
            let bin_from_us = span.from_us + index as u64 * span.bin_us;
            let [before, after] = [bin_from_us, bin_from_us + span.bin_us]
                .map(|us| (as_float(us.saturating_sub(from_us)) / as_float(length_us)).min(1.0));
            let share = |all: u64| rounded(as_float(all) * after) - rounded(as_float(all) * before);
            let OutcomeCounts { ok, failed, unknown } = self.outcomes;
            *bin += OutcomeCounts { ok: share(ok), failed: share(failed), unknown: share(unknown) };
            if after >= 1.0 {
                break;
            }
        }
    }
}
