//! Compares two runs.

mod latencies;
mod row;
#[cfg(test)]
mod tests;

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use chaos_files::check::BusyMachine;
use chaos_files::load_report::{Load, LoadReport, Verification};
use chaos_files::statistics::{Estimate, RATE, Trend};
use raft_bench::{Plan, SMALL_VALUE_BYTES_MAX};
use raft_console::fold::fold;
use raft_console::numbers::{as_float, counted, micros};
use serde::{Serialize, Serializer};
use serde_json::{Value, json};

use self::row::{ComparisonRow, Totals, Unit};
use super::COLUMNS;
use super::load::describe_load;
use super::verdict::proves_data_loss;

/// The reason why two runs cannot be compared.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CompareError {
    /// A file cannot be read.
    #[error("could not read {path}: {reason}", path = .0.display(), reason = .1)]
    Unreadable(PathBuf, String),
    /// The workloads, clusters or builds differ.
    #[error("the runs cannot be compared, because these values differ: {0}")]
    Unlike(String),
}

/// Maximum size of a report.
const REPORT_BYTES_MAX: u64 = 256 << 20;

/// Why a comparison is inconclusive if a run ended because of `--give-up`.
const ENDED_EARLY: &str = "ended early, because the cluster stopped acknowledging requests";

/// Reads a `bench.json`. `path` is this file or its directory.
pub(crate) fn read_report(path: &Path) -> Result<LoadReport, CompareError> {
    let file = if path.is_dir() { path.join("bench.json") } else { path.to_owned() };
    let unreadable = |reason: String| CompareError::Unreadable(file.clone(), reason);
    let metadata = std::fs::metadata(&file).map_err(|error| unreadable(error.to_string()))?;
    if !metadata.is_file() {
        return Err(unreadable("it is not a file".to_owned()));
    }
    if metadata.len() > REPORT_BYTES_MAX {
        return Err(unreadable("it is too large for a report".to_owned()));
    }
    let text = std::fs::read_to_string(&file).map_err(|error| unreadable(error.to_string()))?;
    LoadReport::parse(&text).map_err(unreadable)
}

/// Checks whether a run with this plan will be comparable with `baseline`, as far as that can be
/// known in advance.
pub(crate) fn check_comparable(
    baseline: &LoadReport,
    plan: &Plan,
    connections: usize,
) -> Result<(), CompareError> {
    let mut mismatches =
        load_differences(&effective_load(baseline), &describe_load(plan, connections));
    if baseline.client_debug_build != cfg!(debug_assertions) {
        let builds =
            if baseline.client_debug_build { "debug and release" } else { "release and debug" };
        mismatches.push(format!("client build {builds}"));
    }
    if mismatches.is_empty() { Ok(()) } else { Err(CompareError::Unlike(mismatches.join(", "))) }
}

/// The differences between two runs.
#[derive(Clone, Debug)]
pub(crate) struct Comparison {
    /// The systems of the two runs.
    systems: [String; 2],
    rows: Vec<ComparisonRow>,
    /// A value counts as changed only if the higher one exceeds the lower one by this fraction.
    noise: f64,
    /// Remarks about the runs.
    notes: Vec<String>,
    /// The reasons why the comparison is inconclusive, if there are any.
    inconclusive_reasons: Vec<String>,
    /// Whether the second run lost data or read wrong data.
    is_unsafe: bool,
}

/// The result of a comparison.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    /// No value is worse by more than the noise.
    NoWorse,
    /// At least one value is worse.
    Worse,
    /// A run has no valid measurement.
    Inconclusive,
    /// The second run lost data or read wrong data.
    Unsafe,
}

impl Comparison {
    /// Compares two runs. A value is better or worse only if the higher one exceeds the lower one
    /// by the fraction `noise`, and the variation within the runs does not explain the difference.
    pub(crate) fn of(
        before: &LoadReport,
        after: &LoadReport,
        noise: f64,
    ) -> Result<Self, CompareError> {
        let mismatches = differences(before, after);
        if !mismatches.is_empty() {
            return Err(CompareError::Unlike(mismatches.join(", ")));
        }

        let runs = [before, after];
        let rates =
            runs.map(|run| Estimate::rate(run.ops_per_s, sample_count(run), &run.variation));
        let rate = ComparisonRow::new(RATE, Unit::Rate, rates, noise);
        let mut rows = vec![ComparisonRow { label: "requests per second".to_owned(), ..rate }];
        let outages = outages(runs, noise);
        let has_similar_outages = outages.iter().all(|row| row.trend == Trend::Same);
        rows.extend(outages);
        rows.extend(counts(runs, noise));
        rows.extend(latencies::measured(runs, noise));
        let mut corrected = latencies::corrected(runs, noise);
        // A tiny change in the outages can move a percentile into them, and so multiply it.
        if has_similar_outages {
            for row in corrected.iter_mut().filter(|row| row.trend != Trend::Same) {
                row.trend = Trend::TooFew;
            }
        }
        rows.extend(corrected);
        rows.extend(failovers(runs, noise));

        let named = [("first", before), ("second", after)];
        let mut inconclusive_reasons = Vec::new();
        let mut notes = Vec::new();
        for (name, run) in named {
            if let Some(reason) = inconclusive_reason(run) {
                inconclusive_reasons.push(format!("the {name} run {reason}"));
            }
            let unsuccessful = run.unsuccessful();
            if unsuccessful > 0 {
                let count = counted(unsuccessful, "operation");
                notes.push(format!("in the {name} run, {count} did not succeed"));
            }
        }
        for (name, run) in named {
            notes
                .extend(run.warnings.iter().map(|warning| format!("in the {name} run, {warning}")));
        }
        // A busy machine can explain why the second run is worse.
        let is_worse = rows.iter().any(|row| row.trend == Trend::Worse);
        if is_worse && let Some(percent) = after.busy_percent {
            inconclusive_reasons.push(format!("in the second run, {}", BusyMachine { percent }));
        }

        let is_unsafe =
            verification_errors(after).unwrap_or(0) > 0 || proves_data_loss(&after.forgotten);
        let systems = runs.map(|run| run.load.system.clone());
        Ok(Self { systems, rows, noise, notes, inconclusive_reasons, is_unsafe })
    }

    /// The result of the comparison.
    pub(crate) fn ending(&self) -> Ending {
        if self.is_unsafe {
            Ending::Unsafe
        } else if !self.inconclusive_reasons.is_empty() {
            Ending::Inconclusive
        } else if self.is_worse() {
            Ending::Worse
        } else if self.rows.iter().any(|row| row.may_be_worse) {
            Ending::Inconclusive
        } else {
            Ending::NoWorse
        }
    }

    /// Whether a value is worse by more than the noise, or data was lost.
    fn is_worse(&self) -> bool {
        self.is_unsafe || self.rows.iter().any(|row| row.trend == Trend::Worse)
    }

    /// Removes the values that are 0 in both runs.
    #[must_use]
    pub(crate) fn without_zeros(mut self) -> Self {
        self.rows.retain(|row| row.before > 0.0 || row.after > 0.0);
        self
    }

    /// Formats the comparison as a table.
    pub(crate) fn text(&self) -> String {
        let [first, second] = match &self.systems {
            [first, second] if first != second => [first.as_str(), second.as_str()],
            _ => ["before", "after"],
        };
        let mut out = format!("{:<24}{first:>12}{second:>12}{:>10}\n", "", "change");
        for row in &self.rows {
            let suffix = match row.trend {
                Trend::Same if row.change() != Some(0.0) => "  within noise",
                Trend::Same | Trend::NotCompared => "",
                Trend::TooFew => "  may be noise",
                Trend::Better => "  better",
                Trend::Worse => "  WORSE",
            };
            let change =
                row.change().map_or("new".to_owned(), |ratio| format!("{:+.1}%", ratio * 100.0));
            let [before, after] = row.cells();
            writeln!(out, "{:<24}{before:>12}{after:>12}{change:>10}{suffix}", row.label)
                .expect("writing to a String cannot fail");
        }
        writeln!(
            out,
            "identical runs vary, so only a factor above {:.2} counts as better or worse",
            1.0 + self.noise
        )
        .expect("writing to a String cannot fail");
        if self.rows.iter().any(|row| row.trend == Trend::TooFew) {
            out.push_str(
                "may be noise: the runs are too short for this metric, or it varies too much\n",
            );
        }
        for note in &self.notes {
            writeln!(out, "{}", fold(&format!("note: {note}"), COLUMNS, 4))
                .expect("writing to a String cannot fail");
        }
        for reason in &self.inconclusive_reasons {
            writeln!(out, "INCONCLUSIVE: {reason}").expect("writing to a String cannot fail");
        }
        if self.ending() == Ending::Inconclusive && self.inconclusive_reasons.is_empty() {
            let rows = self.rows.iter().filter(|row| row.may_be_worse);
            let labels = rows.map(|row| row.label.as_str()).collect::<Vec<_>>().join(", ");
            let line = format!("INCONCLUSIVE: {labels} may be worse; compare longer runs (-z 30s)");
            writeln!(out, "{}", fold(&line, COLUMNS, 4)).expect("writing to a String cannot fail");
        }
        out
    }
}

impl Serialize for Comparison {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let row = |row: &ComparisonRow| {
            json!({
                "name": row.name,
                "unit": match row.unit {
                    Unit::Rate => "op/s",
                    Unit::Micros => "us",
                    Unit::Count => "",
                },
                "before": row.before,
                "after": row.after,
                "change": row.change(),
                "verdict": match row.trend {
                    Trend::TooFew | Trend::NotCompared => "unclear",
                    Trend::Same => "same",
                    Trend::Better => "better",
                    Trend::Worse => "worse",
                },
            })
        };
        let object = json!({
            "schema": "raft-bench-compare/1",
            "systems": self.systems,
            "is_worse": self.is_worse(),
            "noise": self.noise,
            "rows": self.rows.iter().map(row).collect::<Vec<_>>(),
            "notes": self.notes,
            "doubts": self.inconclusive_reasons,
            "is_unsafe": self.is_unsafe,
        });
        object.serialize(serializer)
    }
}

/// Why a run's measurement is invalid, if it is.
fn inconclusive_reason(run: &LoadReport) -> Option<String> {
    if run.gave_up {
        Some(ENDED_EARLY.to_owned())
    } else if run.interrupted {
        Some("was interrupted".to_owned())
    } else if run.ops_per_s <= 0.0 || sample_count(run) == 0 {
        Some("measured nothing".to_owned())
    } else if let Some(symptom) = run.forgotten.first() {
        Some(format!("found that the cluster had lost data: {symptom}"))
    } else if let Some(Verification::Undone(reason)) = &run.verify {
        Some(format!("could not be verified: {reason}"))
    } else {
        None
    }
}

/// Number of measured latencies.
fn sample_count(run: &LoadReport) -> u64 {
    run.ops.iter().map(|op| op.latency_us.count).sum()
}

/// Number of lost, duplicated and unexpected writes, plus wrong reads. `None` if the writes were
/// not read back.
fn verification_errors(run: &LoadReport) -> Option<u64> {
    let Some(Verification::Done(result)) = &run.verify else { return None };
    Some(result.lost + result.applied_twice + result.unexpected + result.wrong_reads)
}

/// Compares the fraction of time spent in outages, and the longest outages.
fn outages(runs: [&LoadReport; 2], noise: f64) -> Vec<ComparisonRow> {
    let classes = [("write", runs.map(|run| run.writes)), ("read", runs.map(|run| run.reads))];
    let mut rows = Vec::new();
    for (class, services) in classes {
        let [Some(before), Some(after)] = services else { continue };
        // Pauses below the outage threshold are not reported, so shorter times cannot be
        // distinguished from zero.
        let floor_us = micros(before.outage_min.max(after.outage_min));

        let totals = Totals {
            numerators: [before.total, after.total].map(micros),
            denominators: runs.map(|run| run.elapsed_us),
            resolution: floor_us,
        };
        let row =
            ComparisonRow::from_shares(&format!("{class}s away"), Unit::Micros, totals, noise);
        rows.push(ComparisonRow { label: format!("time in {class} outages"), ..row });

        let longest = [before.longest, after.longest].map(micros);
        let estimates = longest.map(|length| Estimate::single(as_float(length.max(floor_us))));
        let row = ComparisonRow::new(&format!("{class}s longest"), Unit::Micros, estimates, noise);
        let [before, after] = longest.map(as_float);
        let label = format!("{class} outages (longest)");
        rows.push(ComparisonRow { label, before, after, ..row });
    }
    rows
}

/// Compares error rates, and the number of verification errors.
fn counts(runs: [&LoadReport; 2], noise: f64) -> Vec<ComparisonRow> {
    let denominators = runs.map(|run| run.ok + run.unsuccessful());
    let share = |name, numerators| {
        ComparisonRow::from_shares(
            name,
            Unit::Count,
            Totals { numerators, denominators, resolution: 0 },
            noise,
        )
    };
    let mut rows = vec![
        share("failed", runs.map(|run| run.failed)),
        share("unknown", runs.map(|run| run.unknown)),
        share("dropped", runs.map(|run| run.dropped)),
    ];
    if let [Some(before), Some(after)] = runs.map(verification_errors) {
        let estimates = [before, after].map(as_float).map(Estimate::single);
        rows.push(ComparisonRow::new("lost or wrong", Unit::Count, estimates, noise));
    }
    rows
}

/// Shows the failovers and quorum losses, if a run has any. These rows have no verdict, because the
/// outage rows already cover their impact.
fn failovers(runs: [&LoadReport; 2], noise: f64) -> Vec<ComparisonRow> {
    let failovers = runs.map(LoadReport::true_failovers);
    let counts = failovers.each_ref().map(|failovers| failovers.len() as u64);
    let longest = failovers.map(|all| all.iter().map(|one| micros(one.outage)).max().unwrap_or(0));
    let row = |name, unit, values: [u64; 2]| {
        let row = ComparisonRow::new(name, unit, values.map(as_float).map(Estimate::single), noise);
        ComparisonRow { trend: Trend::NotCompared, may_be_worse: false, ..row }
    };
    let mut rows = Vec::new();
    if counts != [0, 0] {
        rows.push(row("failovers", Unit::Count, counts));
        rows.push(row("longest failover", Unit::Micros, longest));
    }
    let losses = runs.map(|run| run.phases.quorum_losses.len() as u64);
    if losses != [0, 0] {
        rows.push(row("quorum losses", Unit::Count, losses));
    }
    rows
}

/// The workload that a run actually sent. Versions without `connections_used` sent all small values
/// over one connection, however many they had opened.
fn effective_load(run: &LoadReport) -> Load {
    let mut load = run.load.clone();
    if run.connections_used.is_none() && load.value_bytes_max <= SMALL_VALUE_BYTES_MAX {
        load.connections = load.connections.min(1);
    }
    load
}

/// Lists the differences between two workloads.
fn load_differences(before: &Load, after: &Load) -> Vec<String> {
    let mut mismatches = Vec::new();
    let has_rate = before.rate_per_s.is_some();
    let loads = [json!(before), json!(after)];
    let keys = loads[0].as_object().expect("a workload is a struct").keys();
    let is_relevant = |key: &&String| match key.as_str() {
        "seed" | "warmup_us" | "system" => false,
        // With a rate, the number of workers is only an upper limit.
        "concurrency" => !has_rate,
        _ => true,
    };
    for key in keys.filter(is_relevant) {
        let [old, new] = loads.each_ref().map(|load| load[key].clone());
        if old != new {
            let [old, new] = [old, new].map(|value| match value {
                Value::Null => "none".to_owned(),
                Value::String(text) => text,
                Value::Number(number) => number.as_f64().unwrap_or_default().to_string(),
                other => other.to_string(),
            });
            let key = key.replace("_per_s", " per second").replace('_', " ");
            mismatches.push(format!("{key} {old} and {new}"));
        }
    }
    mismatches
}

/// Lists the differences that make two runs incomparable.
fn differences(before: &LoadReport, after: &LoadReport) -> Vec<String> {
    let mut mismatches = load_differences(&effective_load(before), &effective_load(after));
    let mut compare = |name: &str, old: String, new: String| {
        if old != new {
            mismatches.push(format!("{name} {old} and {new}"));
        }
    };
    compare("nodes", before.cluster.nodes.to_string(), after.cluster.nodes.to_string());
    let build = |debug: bool| if debug { "debug" } else { "release" }.to_owned();
    compare("client build", build(before.client_debug_build), build(after.client_debug_build));
    if before.load.system == after.load.system {
        compare(
            "server build",
            build(before.cluster.debug_build),
            build(after.cluster.debug_build),
        );
    }
    mismatches
}
