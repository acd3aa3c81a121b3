//! Runs many seeds on several threads and reports their results.

use std::io::{self, Write};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use raft_sim::{Plan, Report, Sometimes, run};

use crate::trial::{self, VIOLATED};

/// This many seeds must hit every [`Sometimes`] mark. Smaller searches may miss some.
const SEEDS_FOR_ALL_MARKS: u64 = 1_000;

/// The maximum line width in a failure report. A replay shows complete lines.
const WIDTH: usize = 180;

/// The number of failures to shrink. Later failures are reported without shrinking.
const SHRUNK_FAILURES_MAX: u64 = 3;

/// The interval between progress lines.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// The capacity of the report channel. Workers block when it is full.
const QUEUED_REPORTS_MAX: usize = 64;

/// The seed range and thread count for a search.
pub(crate) struct SeedSearch<'a> {
    pub(crate) from: u64,
    pub(crate) count: u64,
    pub(crate) jobs: u64,
    /// The directory for failing plans.
    pub(crate) dir: &'a Path,
}

#[derive(Default)]
struct Totals {
    sometimes: Sometimes,
    simulated_us: u64,
    events: u64,
    done: u64,
    failed: u64,
}

impl SeedSearch<'_> {
    pub(crate) fn run(&self) -> io::Result<u8> {
        trial::report_on_panic(self.dir.to_owned());
        let next = AtomicU64::new(0);
        let (sender, receiver) = sync_channel(QUEUED_REPORTS_MAX);
        let totals = std::thread::scope(|scope| {
            for _ in 0..self.jobs {
                let sender = sender.clone();
                let next = &next;
                scope.spawn(move || self.work(next, &sender));
            }
            drop(sender);
            self.collect(&receiver)
        })?;
        self.print_summary(&totals)
    }

    /// The worker loop: runs seeds until none are left, or the collector has stopped.
    fn work(&self, next: &AtomicU64, reports: &SyncSender<Report>) {
        loop {
            let position = next.fetch_add(1, Ordering::Relaxed);
            if position >= self.count {
                return;
            }
            let Some(seed) = self.from.checked_add(position) else { return };
            trial::set_seed(seed);
            if reports.send(run(Plan::draw(seed), None)).is_err() {
                return;
            }
        }
    }

    fn collect(&self, reports: &Receiver<Report>) -> io::Result<Totals> {
        let mut out = io::stdout();
        let started_at = Instant::now();
        let mut printed_at = started_at;
        let mut totals = Totals::default();
        for report in reports {
            totals.done += 1;
            totals.sometimes.merge(&report.sometimes);
            totals.simulated_us += report.simulated_us;
            totals.events += report.events;
            if let Some(violation) = &report.violation {
                totals.failed += 1;
                print_failure(&mut out, &report)?;
                if totals.failed <= SHRUNK_FAILURES_MAX {
                    trial::shrink_and_save(report.seed, &violation.to_string(), self.dir)?;
                }
            }
            if printed_at.elapsed() >= PROGRESS_INTERVAL || totals.done == self.count {
                printed_at = Instant::now();
                self.print_progress(&mut out, &totals, started_at)?;
            }
        }
        Ok(totals)
    }

    fn print_progress(
        &self,
        out: &mut impl Write,
        totals: &Totals,
        started_at: Instant,
    ) -> io::Result<()> {
        let elapsed_us = u64::try_from(started_at.elapsed().as_micros()).unwrap_or(u64::MAX).max(1);
        let Totals { done, failed, events, simulated_us, .. } = totals;
        writeln!(
            out,
            "{done}/{} seeds, {failed} failed, {events} events, {} simulated seconds, {} times \
             real time, {} seeds per second",
            self.count,
            simulated_us / 1_000_000,
            simulated_us / elapsed_us,
            done.saturating_mul(1_000_000) / elapsed_us
        )
    }

    fn print_summary(&self, totals: &Totals) -> io::Result<u8> {
        let mut out = io::stdout();
        writeln!(out, "\n{}", totals.sometimes)?;
        if totals.failed != 0 {
            return Ok(VIOLATED);
        }
        let missing = totals.sometimes.missing_texts();
        if missing.is_empty() {
            return Ok(0);
        }
        writeln!(out, "not covered by any seed: {}", missing.join(", "))?;
        Ok(u8::from(self.count >= SEEDS_FOR_ALL_MARKS))
    }
}

fn print_failure(out: &mut impl Write, report: &Report) -> io::Result<()> {
    let Some(violation) = &report.violation else { return Ok(()) };
    writeln!(out, "\nseed {} violates {violation}", report.seed)?;
    for line in report.recent.iter().rev().take(20).rev() {
        let short: String = line.chars().take(WIDTH).collect();
        writeln!(out, "    {short}")?;
    }
    writeln!(out, "to show the whole run: raft-sim {}", report.seed)
}
