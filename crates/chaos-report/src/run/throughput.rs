//! The requests of all clients over time.
//!
//! A run has two loads, and only the first records its operations in `history.jsonl`. The second
//! writes counts per interval, which this module adds to the bins of the history.

use std::fs::File;
use std::io::{BufRead as _, BufReader, Read as _};
use std::path::Path;

use chaos_files::load_report::LoadReport;
use chaos_files::results::Results;
use raft_console::numbers::rounded;

use super::clients;
use super::history::{History, OutcomeCounts};
use super::span::Span;
use crate::text::{count, real};

/// The intervals of the second load. Runs of older releases lack this file.
const INTERVALS: &str = "load/lists/intervals.csv";
const COLUMNS: &str = "t_s,length_s,op,ok,failed,unknown,";
const LINE_BYTES_MAX: u64 = 1 << 10;

/// A row of the file.
struct Interval {
    /// Time since the start of the load.
    at_us: u64,
    length_us: u64,
    outcomes: OutcomeCounts,
}

/// Adds the second load to the counts of the bins, if its intervals are available.
pub(super) fn add_second_load(history: &mut History, dir: &Path, results: &Results, span: Span) {
    let [_, second] = results.clients()[..] else { return };
    let Some(counts) = read(&dir.join(INTERVALS), second, span) else {
        history.lacks_second_load = true;
        return;
    };
    for (bin, outcomes) in history.bins.iter_mut().zip(counts) {
        bin.outcomes += outcomes;
    }
}

/// Says whose requests the bins count.
pub(crate) fn caption(history: &History, results: &Results) -> String {
    if !history.lacks_second_load {
        return "successful requests per second, all clients".to_owned();
    }
    let recorded = clients::recorded(results);
    let part = count(rounded(recorded.report.map_or(0.0, |it| it.ops_per_s)));
    let whole = count(rounded(average(results)));
    format!("{} clients only: {part} of {whole} requests per second", recorded.name)
}

/// The successful requests per second of all clients.
pub(crate) fn average(results: &Results) -> f64 {
    results.clients().iter().map(|it| it.ops_per_s).sum()
}

/// The counts for each bin. `None` unless the file is intact and agrees with the load's report.
fn read(path: &Path, report: &LoadReport, span: Span) -> Option<Vec<OutcomeCounts>> {
    let mut reader = BufReader::new(File::open(path).ok()?);
    let mut lines = std::iter::from_fn(|| {
        let mut line = String::new();
        let length = reader.by_ref().take(LINE_BYTES_MAX).read_line(&mut line).ok()?;
        (length > 0).then_some(line)
    });
    if !lines.next()?.starts_with(COLUMNS) {
        return None;
    }

    let mut bins = vec![OutcomeCounts::default(); span.bins()];
    let mut total = OutcomeCounts::default();
    for line in lines {
        let interval = Interval::parse(&line)?;
        interval.spread(&mut bins, report.started_mono_us, span);
        total += interval.outcomes;
    }
    (total.ok == report.ok).then_some(bins)
}

impl Interval {
    fn parse(line: &str) -> Option<Self> {
        let cells: Vec<&str> = line.split(',').collect();
        let [at, length, _op, ok, failed, unknown, ..] = cells[..] else { return None };
        let micros = |cell: &str| {
            let seconds: f64 = cell.parse().ok()?;
            (seconds >= 0.0).then(|| rounded(seconds * 1e6))
        };
        let number = |cell: &str| cell.parse::<u32>().ok().map(u64::from);
        let outcomes =
            OutcomeCounts { ok: number(ok)?, failed: number(failed)?, unknown: number(unknown)? };
        Some(Self { at_us: micros(at)?, length_us: micros(length)?.max(1), outcomes })
    }

    /// Divides the counts among the bins that the interval overlaps. Rounding the running total,
    /// and not each share, keeps their sum exact.
    fn spread(&self, bins: &mut [OutcomeCounts], started_mono_us: u64, span: Span) {
        let from_us = started_mono_us.saturating_add(self.at_us);
        let Some(first) = span.bin(from_us.max(span.from_us)) else { return };
        for (place, bin) in bins.iter_mut().enumerate().skip(first) {
            let bin_from_us = span.from_us + place as u64 * span.bin_us;
            let [before, after] = [bin_from_us, bin_from_us + span.bin_us]
                .map(|us| (real(us.saturating_sub(from_us)) / real(self.length_us)).min(1.0));
            let share = |all: u64| rounded(real(all) * after) - rounded(real(all) * before);
            let OutcomeCounts { ok, failed, unknown } = self.outcomes;
            *bin += OutcomeCounts { ok: share(ok), failed: share(failed), unknown: share(unknown) };
            if after >= 1.0 {
                break;
            }
        }
    }
}
