//! Compares two runs.

mod row;

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use chaos_files::load_report::{LoadReport, Verification};
use chaos_files::statistics::{Estimate, RATE, Trend};
use raft_console::numbers::{as_float, grouped, micros, rounded, three_digits};
use serde::{Deserialize, Serialize, Serializer};
use serde_json::{Value, json};

use self::row::{ComparisonRow, Unit};
use super::summary::Load;
use super::verdict::show_lost_entries;
use crate::target::extras::Extras;
use crate::target::plan::{Plan, SMALL_VALUE_BYTES_MAX};

/// The report of a run, for a comparison.
#[derive(Clone, Debug, Deserialize)]
#[serde(transparent)]
pub struct Run {
    report: LoadReport,
}

/// The reason why two runs cannot be compared.
#[derive(Debug, thiserror::Error)]
pub enum CompareError {
    /// A file cannot be read.
    #[error("could not read {path}: {why}", path = .0.display(), why = .1)]
    Unreadable(PathBuf, String),
    /// The loads, the clusters or the builds differ.
    #[error("the runs cannot be compared, because these values differ: {0}")]
    Unlike(String),
}

/// Maximum size of a report.
const REPORT_BYTES_MAX: u64 = 256 << 20;

/// The doubt about a run that ended because of `--give-up`.
const ENDED_EARLY: &str = "ended early, because the cluster acknowledged nothing any more";

impl Run {
    /// Reads a `bench.json`. `path` is this file or its directory.
    pub fn load(path: &Path) -> Result<Self, CompareError> {
        let file = if path.is_dir() { path.join("bench.json") } else { path.to_owned() };
        let unreadable = |why: String| CompareError::Unreadable(file.clone(), why);
        let about = std::fs::metadata(&file).map_err(|error| unreadable(error.to_string()))?;
        if !about.is_file() {
            return Err(unreadable("it is not a file".to_owned()));
        }
        if about.len() > REPORT_BYTES_MAX {
            return Err(unreadable("it is too large for a report".to_owned()));
        }
        let text = std::fs::read_to_string(&file).map_err(|error| unreadable(error.to_string()))?;
        Ok(Self { report: LoadReport::parse(&text).map_err(unreadable)? })
    }

    /// Checks whether a run with this plan will be comparable with this run, as far as that can be
    /// known in advance.
    pub fn check(&self, plan: &Plan, connections: usize) -> Result<(), CompareError> {
        self.check_with_extras(plan, &Extras::default(), connections)
    }

    /// Like [`Run::check`], with further settings. Internal.
    #[doc(hidden)]
    pub fn check_with_extras(
        &self,
        plan: &Plan,
        extras: &Extras,
        connections: usize,
    ) -> Result<(), CompareError> {
        let load = Load::of(plan, extras, connections).json();
        let own = &real_load(&self.report);
        let mut unlike = load_differences(own, load.as_object().unwrap_or(own));
        if self.report.client_debug_build != cfg!(debug_assertions) {
            unlike.push("the builds of the client".to_owned());
        }
        if unlike.is_empty() { Ok(()) } else { Err(CompareError::Unlike(unlike.join(", "))) }
    }
}

/// The differences between two runs.
#[derive(Clone, Debug)]
pub struct Comparison {
    rows: Vec<ComparisonRow>,
    /// A value counts as changed only if the higher one exceeds the lower one by this fraction.
    noise: f64,
    /// Remarks about the runs.
    notes: Vec<String>,
    /// The reasons why the comparison is inconclusive, if there are any.
    doubts: Vec<String>,
    /// Whether the second run lost data or read wrong data.
    is_unsafe: bool,
}

/// The result of a comparison.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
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
    /// Compares two runs. A value is better or worse only if the higher one exceeds the lower one by
    /// the fraction `noise`, and the variation within the runs does not explain the difference.
    pub fn of(before: &Run, after: &Run, noise: f64) -> Result<Self, CompareError> {
        let both @ [before, after] = [&before.report, &after.report];
        let unlike = differences(before, after);
        if !unlike.is_empty() {
            return Err(CompareError::Unlike(unlike.join(", ")));
        }
        let rates = both.map(|run| Estimate::rate(run.ops_per_s, measured(run), &run.variation));
        let rate = ComparisonRow::new(RATE, Unit::Rate, rates, noise);
        let mut rows = vec![ComparisonRow { label: "requests per second".to_owned(), ..rate }];
        rows.extend(outages(both, noise));
        rows.extend(counts(both, noise));
        rows.extend(latencies(both, noise));
        let named = [("first", before), ("second", after)];
        let doubt = |(name, run)| Some(format!("the {name} run {}", doubt(run)?));
        let note = |(name, run): (&str, &LoadReport)| {
            let undone = run.failed + run.unknown + run.dropped;
            let count = grouped(undone);
            (undone > 0).then(|| format!("in the {name} run, {count} operations did not succeed"))
        };
        let is_unsafe = damage(after).unwrap_or(0) > 0 || show_lost_entries(&after.forgotten);
        let doubts = named.into_iter().filter_map(doubt).collect();
        let notes = named.into_iter().filter_map(note).collect();
        Ok(Self { rows, noise, notes, doubts, is_unsafe })
    }

    /// The result of the comparison.
    pub fn ending(&self) -> Ending {
        if self.is_unsafe {
            Ending::Unsafe
        } else if !self.doubts.is_empty() {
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

    /// Internal to the program `raft-client`. Removes the values that are 0 in both runs.
    #[doc(hidden)]
    #[must_use]
    pub fn without_zeros(mut self) -> Self {
        self.rows.retain(|row| row.before > 0.0 || row.after > 0.0);
        self
    }

    /// Formats the comparison as a table.
    pub fn text(&self) -> String {
        let mut out = format!("{:<24}{:>12}{:>12}{:>10}\n", "", "before", "after", "change");
        for row in &self.rows {
            let shown = |value: f64| match row.unit {
                Unit::Rate | Unit::Count => grouped(rounded(value)),
                Unit::Micros if value == 0.0 => "0".to_owned(),
                Unit::Micros => format!("{} ms", three_digits(rounded(value))),
            };
            let word = match row.trend {
                Trend::Same | Trend::NotCompared => "",
                Trend::TooFew => "  cannot tell",
                Trend::Better => "  better",
                Trend::Worse => "  WORSE",
            };
            let change = row.change().map_or("new".to_owned(), |it| format!("{:+.1}%", it * 100.0));
            let (before, after) = (shown(row.before), shown(row.after));
            writeln!(out, "{:<24}{before:>12}{after:>12}{change:>10}{word}", row.label)
                .expect("a string takes all");
        }
        writeln!(out, "differences up to a factor of {:.2} are noise", 1.0 + self.noise)
            .expect("a string takes all");
        if self.rows.iter().any(|row| row.trend == Trend::TooFew) {
            out.push_str(
                "cannot tell: the runs are too short for this figure, or it varies too much\n",
            );
        }
        for note in &self.notes {
            writeln!(out, "note: {note}").expect("a string takes all");
        }
        for doubt in &self.doubts {
            writeln!(out, "INCONCLUSIVE: {doubt}").expect("a string takes all");
        }
        if self.ending() == Ending::Inconclusive && self.doubts.is_empty() {
            out.push_str(
                "INCONCLUSIVE: the second run may be worse; compare longer runs (-z 30s)\n",
            );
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
        let whole = json!({
            "schema": "raft-bench-compare/1",
            "is_worse": self.is_worse(),
            "noise": self.noise,
            "rows": self.rows.iter().map(row).collect::<Vec<_>>(),
            "notes": self.notes,
            "doubts": self.doubts,
            "is_unsafe": self.is_unsafe,
        });
        whole.serialize(serializer)
    }
}

/// The reason why a run has no valid measurement, if there is a reason.
fn doubt(run: &LoadReport) -> Option<String> {
    Some(match &run.verify {
        _ if run.gave_up => ENDED_EARLY.to_owned(),
        _ if run.interrupted => "was interrupted".to_owned(),
        _ if run.ops_per_s <= 0.0 || measured(run) == 0 => "measured nothing".to_owned(),
        _ if !run.forgotten.is_empty() => {
            format!("found that the cluster had lost data: {}", run.forgotten[0])
        }
        Some(Verification::Undone(why)) => format!("could not be verified: {why}"),
        _ => return None,
    })
}

/// Number of measured latencies.
fn measured(run: &LoadReport) -> u64 {
    run.ops.iter().map(|op| op.latency_us.count).sum()
}

/// Number of lost, repeated and unexpected writes and of wrong reads. `None` if the writes were not
/// read back.
fn damage(run: &LoadReport) -> Option<u64> {
    let Some(Verification::Done(found)) = &run.verify else { return None };
    Some(found.lost + found.applied_twice + found.unexpected + found.wrong_reads)
}

/// Compares the lengths of the outages.
fn outages([before, after]: [&LoadReport; 2], noise: f64) -> Vec<ComparisonRow> {
    let classes = [("write", [before.writes, after.writes]), ("read", [before.reads, after.reads])];
    let mut rows = Vec::new();
    for (class, services) in classes {
        let [Some(before), Some(after)] = services else { continue };
        // A run without outages may have had a pause of almost this length.
        let least = before.outage_min.max(after.outage_min);
        let figures = [
            ("away", "total", [before.total, after.total]),
            ("longest", "longest", [before.longest, after.longest]),
        ];
        for (name, label, both) in figures {
            let estimates =
                both.map(|length| Estimate::single(as_float(micros(length.max(least)))));
            let row =
                ComparisonRow::new(&format!("{class}s {name}"), Unit::Micros, estimates, noise);
            let [before, after] = both.map(|length| as_float(micros(length)));
            let label = format!("{class} outages ({label})");
            rows.push(ComparisonRow { label, before, after, ..row });
        }
    }
    rows
}

/// Compares the numbers of unsuccessful operations and of errors in the data.
fn counts(both: [&LoadReport; 2], noise: f64) -> Vec<ComparisonRow> {
    let count = |name, counts: [u64; 2]| {
        ComparisonRow::new(name, Unit::Count, counts.map(as_float).map(Estimate::single), noise)
    };
    let mut rows = vec![
        count("failed", both.map(|run| run.failed)),
        count("unknown", both.map(|run| run.unknown)),
        count("dropped", both.map(|run| run.dropped)),
    ];
    if let [Some(before), Some(after)] = both.map(damage) {
        rows.push(count("lost or wrong", [before, after]));
    }
    rows
}

/// Compares the percentiles of each kind of operation.
fn latencies([before, after]: [&LoadReport; 2], noise: f64) -> Vec<ComparisonRow> {
    let mut rows = Vec::new();
    for op in &before.ops {
        let Some(other) = after.ops.iter().find(|it| it.op == op.op) else { continue };
        let fewer = op.latency_us.count.min(other.latency_us.count);
        let pairs = op.latency_us.quantiles().into_iter().zip(other.latency_us.quantiles());
        // The last percentile, p99.99, differs strongly even between equal runs.
        for ((name, old, above), (_, new, _)) in pairs.take(4) {
            if as_float(fewer) * above < 10.0 {
                continue;
            }
            let name = format!("{} {name}", op.op);
            let both = [(before, old), (after, new)]
                .map(|(run, us)| Estimate::latency(us, fewer, above, run.variation.get(&name)));
            let mut row = ComparisonRow::new(&name, Unit::Micros, both, noise);
            // A percentile above the median often looks worse in one of two equal runs.
            row.may_be_worse &= above >= 0.5;
            rows.push(row);
        }
    }
    rows
}

/// The load that a run has sent. A version without `connections_used` sent all small values over one connection,
/// however many it had opened.
fn real_load(run: &LoadReport) -> serde_json::Map<String, Value> {
    let number = |name: &str| run.load.get(name).and_then(Value::as_u64).unwrap_or(0);
    let is_small = number("value_bytes_max") <= SMALL_VALUE_BYTES_MAX as u64;
    let mut load = run.load.clone();
    if run.connections_used.is_none() && is_small && number("connections") > 1 {
        load.insert("connections".to_owned(), 1.into());
    }
    load
}

/// Lists the differences between two loads.
fn load_differences(
    before: &serde_json::Map<String, Value>,
    after: &serde_json::Map<String, Value>,
) -> Vec<String> {
    let mut unlike = Vec::new();
    let keys: std::collections::BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    let has_rate = before.get("rate_per_s").is_some_and(Value::is_number);
    let matters = |key: &&String| match key.as_str() {
        "seed" | "warmup_us" => false,
        // With a rate, the number of workers is only an upper limit.
        "concurrency" => !has_rate,
        _ => true,
    };
    for key in keys.into_iter().filter(matters) {
        let [old, new] = [before, after].map(|load| load.get(key).cloned().unwrap_or_default());
        if old != new {
            unlike.push(format!("{key} {old} and {new}"));
        }
    }
    unlike
}

/// Lists the differences that make two runs incomparable.
fn differences(before: &LoadReport, after: &LoadReport) -> Vec<String> {
    let mut unlike = load_differences(&real_load(before), &real_load(after));
    let mut differ = |name: &str, old: String, new: String| {
        if old != new {
            unlike.push(format!("{name} {old} and {new}"));
        }
    };
    differ("nodes", before.cluster.nodes.to_string(), after.cluster.nodes.to_string());
    let build = |debug: bool| if debug { "debug" } else { "release" }.to_owned();
    differ("client build", build(before.client_debug_build), build(after.client_debug_build));
    differ("server build", build(before.cluster.debug_build), build(after.cluster.debug_build));
    unlike
}

#[cfg(test)]
mod tests {
    use chaos_files::statistics::NOISE;

    use super::*;
    use crate::report::example;

    type Change = fn(&mut Value);

    fn run(change: impl FnOnce(&mut Value)) -> Run {
        let mut json = serde_json::to_value(example::summary()).unwrap();
        change(&mut json);
        serde_json::from_value(json).unwrap()
    }

    /// A run without any problems.
    fn whole(change: impl FnOnce(&mut Value)) -> Run {
        run(|json| {
            json["interrupted"] = false.into();
            json["verify"]["lost"] = 0.into();
            change(json);
        })
    }

    #[test]
    fn change_must_exceed_noise_and_variation() {
        let steady = json!({"put p50": [0.98, 1.02], "put p90": [0.8, 1.2], "put p99": [0.9, 1.0]});
        let before = whole(|json| json["variation"] = steady.clone());
        let after = whole(|json| {
            json["variation"] = steady.clone();
            json["ops_per_s"] = 980.0.into();
            json["ops"][0]["latency_us"]["p50"] = 9_000.into();
            json["ops"][0]["latency_us"]["p90"] = 20_000.into();
            json["ops"][0]["latency_us"]["p99"] = 3_000.into();
            json["load"]["seed"] = 8.into();
        });
        let comparison = Comparison::of(&before, &after, 0.03).unwrap();
        assert_eq!(comparison.ending(), Ending::Worse);
        let text = comparison.text();
        let rows: Vec<&str> = text.lines().collect();
        let expected = [
            "                              before       after    change",
            "requests per second              970         980     +1.1%",
            "write outages (total)         511 ms      511 ms     +0.0%",
            "write outages (longest)       361 ms      361 ms     +0.0%",
            "read outages (total)               0           0     +0.0%",
            "read outages (longest)             0           0     +0.0%",
            "failed                             0           0     +0.0%",
            "unknown                            1           1     +0.0%",
            "dropped                            0           0     +0.0%",
            "lost or wrong                      0           0     +0.0%",
            "put p50                      8.47 ms     9.00 ms     +6.3%  WORSE",
            "put p90                      15.7 ms     20.0 ms    +27.4%  cannot tell",
            "put p99                      34.4 ms     3.00 ms    -91.3%  cannot tell",
        ];
        assert_eq!(rows[..13], expected);
        assert!(!text.contains("get p99.9"), "2000 values carry none: {text}");
        assert_eq!(Comparison::of(&before, &before, 0.0).unwrap().ending(), Ending::NoWorse);
        let json = serde_json::to_value(&comparison).unwrap();
        assert_eq!(json["is_worse"], true);
        assert_eq!(json["rows"][1]["name"], "writes away");
        assert_eq!(
            json["rows"][9],
            json!({"name": "put p50", "unit": "us", "before": 8470.0, "after": 9000.0,
                "change": 9000.0 / 8470.0 - 1.0, "verdict": "worse"})
        );
    }

    /// These runs are too short to show their variation, like most runs of 10 000 operations.
    #[test]
    fn equal_runs_pass_and_half_the_rate_is_worse() {
        let table: [(Change, Ending); 6] = [
            (|json| json["ops_per_s"] = 819.0.into(), Ending::NoWorse),
            (|json| json["ops"][0]["latency_us"]["p99"] = 100_000.into(), Ending::NoWorse),
            (|json| json["reads"]["total_us"] = 126_000.into(), Ending::NoWorse),
            (|json| json["reads"]["total_us"] = 500_000.into(), Ending::Inconclusive),
            (|json| json["ops_per_s"] = 600.0.into(), Ending::Inconclusive),
            (|json| json["ops_per_s"] = 484.75.into(), Ending::Worse),
        ];
        for (change, ending) in table {
            let comparison = Comparison::of(&whole(|_| ()), &whole(change), NOISE).unwrap();
            assert_eq!(comparison.ending(), ending, "{}", comparison.text());
        }
    }

    /// The second run is as fast as the first, but it has outages or operations that were never
    /// done.
    #[test]
    fn outages_failures_and_lost_data_are_worse() {
        let changes: [(&str, Change); 4] = [
            ("read outages (total)", |json| json["reads"]["total_us"] = 2_000_000.into()),
            ("write outages (longest)", |json| json["writes"]["longest_us"] = 5_000_000.into()),
            ("failed", |json| json["failed"] = 5.into()),
            ("dropped", |json| json["dropped"] = 900.into()),
        ];
        for (name, change) in changes {
            let comparison = Comparison::of(&whole(|_| ()), &whole(change), 0.03).unwrap();
            assert_eq!(comparison.ending(), Ending::Worse, "{name}");
            let text = comparison.text();
            let row = text.lines().find(|line| line.starts_with(name)).unwrap();
            assert!(row.ends_with("WORSE") && !row.contains("+0.0%"), "{row}");
        }
        let shorter = whole(|json| json["forgotten"] = json!(["its log was at 4, after 10"]));
        let lossy = whole(|json| json["verify"]["lost"] = 1.into());
        for after in [&shorter, &lossy] {
            let comparison = Comparison::of(&whole(|_| ()), after, 0.03).unwrap();
            assert_eq!(comparison.ending(), Ending::Unsafe);
        }
        let comparison = Comparison::of(&lossy, &whole(|_| ()), 0.03).unwrap();
        assert_eq!(comparison.ending(), Ending::NoWorse);
    }

    /// The result of 300 operations depends on chance.
    #[test]
    fn few_operations_are_inconclusive() {
        let few = |rate: f64| {
            whole(|json| {
                json["ops_per_s"] = rate.into();
                json["ops"][0]["latency_us"]["count"] = 200.into();
                json["ops"][1]["latency_us"]["count"] = 100.into();
            })
        };
        let compared = |after: &Run| Comparison::of(&few(100.0), after, 0.03).unwrap();
        let slower = compared(&few(40.0));
        let text = slower.text();
        let row = "requests per second              100          40    -60.0%  cannot tell\n";
        assert!(text.contains(row) && !text.contains("WORSE"), "{text}");
        assert!(text.ends_with("may be worse; compare longer runs (-z 30s)\n"), "{text}");
        assert_eq!(slower.ending(), Ending::Inconclusive);
        assert_eq!(serde_json::to_value(&slower).unwrap()["rows"][0]["verdict"], "unclear");
        assert_eq!(compared(&few(250.0)).ending(), Ending::NoWorse);
        let lost = whole(|json| json["failed"] = 5.into());
        assert_eq!(compared(&lost).ending(), Ending::Worse, "a failure is no matter of chance");
    }

    /// An interrupted run, or a run without measurements, is never reported as "no worse".
    #[test]
    fn invalid_run_is_inconclusive() {
        let changes: [(&str, Change); 4] = [
            ("was interrupted", |json| json["interrupted"] = true.into()),
            (ENDED_EARLY, |json| {
                json["gave_up"] = true.into();
            }),
            ("measured nothing", |json| json["ops_per_s"] = 0.0.into()),
            ("could not be verified: no", |json| json["verify"] = json!({"error": "no"})),
        ];
        for (why, change) in changes {
            for (name, before, after) in
                [("first", whole(change), whole(|_| ())), ("second", whole(|_| ()), whole(change))]
            {
                let comparison = Comparison::of(&before, &after, 0.03).unwrap();
                assert_eq!(comparison.ending(), Ending::Inconclusive, "{why}");
                let last = format!("INCONCLUSIVE: the {name} run {why}\n");
                assert!(comparison.text().ends_with(&last), "{}", comparison.text());
            }
        }
    }

    #[test]
    fn a_run_of_an_older_version_used_one_of_its_four_connections() {
        let older = run(|json| json["connections_used"] = Value::Null);
        let new = |connections: u64| run(|json| json["load"]["connections"] = connections.into());
        Comparison::of(&older, &new(1), NOISE).unwrap();
        let error = Comparison::of(&older, &new(4), NOISE).unwrap_err().to_string();
        assert!(error.ends_with("connections 1 and 4"), "{error}");
    }

    #[test]
    fn runs_with_a_rate_may_have_different_numbers_of_workers() {
        let with = |workers: u64| {
            run(|json| {
                json["load"]["rate_per_s"] = 200.0.into();
                json["load"]["concurrency"] = workers.into();
            })
        };
        Comparison::of(&with(10), &with(1000), NOISE).unwrap();
    }

    #[test]
    fn unlike_runs_are_not_compared() {
        let other = run(|json| {
            json["load"]["concurrency"] = 100.into();
            json["cluster"]["nodes"] = 5.into();
        });
        let error = Comparison::of(&run(|_| ()), &other, 0.03).unwrap_err().to_string();
        assert_eq!(
            error,
            "the runs cannot be compared, because these values differ: concurrency 10 and 100, nodes 3 and 5"
        );
    }
}
