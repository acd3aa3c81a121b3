//! Compares two runs: two server versions, two systems, or a baseline and a run with faults.

mod loads;
mod names;

use std::path::{Path, PathBuf};

use chaos_files::load_report::{Latency, LoadReport, Verification};
use chaos_files::results::Results;
use chaos_files::statistics::{self, Estimate, NOISE, Prefer, Trend};
use raft_console::numbers::{grouped, rounded};
use serde::Serialize;

use crate::run::span::Span;
use crate::run::states::States;
use crate::run::{Run, clients, throughput};
use crate::text::{as_float, micros};
use crate::{ReportError, page};

/// The subdirectory of a run that holds its baseline.
pub const CALM_DIR: &str = "calm";

/// The display names of a baseline and a run with faults.
pub const CALM_NAMES: [&str; 2] = ["baseline", "chaos"];

/// The metrics in display order. A baseline comparison shows only the first [`BASELINE_METRICS`].
const DISPLAYED_METRICS: [&str; 13] = [
    "operations_per_s",
    "latency_mean_us",
    "latency_p99_us",
    "corrected_mean_us",
    "corrected_p99_us",
    "longest_without_write_us",
    "writes_lost",
    "latency_p50_us",
    "corrected_p50_us",
    "write_outages",
    "median_outage_us",
    "longest_outage_us",
    "leader_changes",
];
const BASELINE_METRICS: usize = 5;

/// Two runs and their metrics.
pub struct Comparison {
    runs: [Run; 2],
    names: [String; 2],
    summaries: [RunSummary; 2],
    figures: Vec<Figure>,
    notes: Vec<String>,
}

/// The identity and outcome of a run.
#[derive(Clone, Debug, Serialize)]
pub struct RunSummary {
    /// Directory of the run.
    pub dir: PathBuf,
    /// Name of the scenario.
    pub scenario: String,
    /// The system under test, such as `raft` or `etcd`.
    pub system: String,
    /// The run's verdict, such as `PASS`.
    pub verdict: String,
    /// The reason for the verdict.
    pub why: String,
}

/// A metric of both runs. Its name ends in the unit.
#[derive(Clone, Debug, Serialize)]
pub struct Figure {
    /// The name in JSON, such as `median_outage_us`.
    pub name: &'static str,
    /// The human-readable name.
    #[serde(skip)]
    pub title: &'static str,
    /// The value in the first run, or `None` if it was not measured.
    pub before: Option<u64>,
    /// The value in the second run.
    pub after: Option<u64>,
    /// The change from the first run to the second: 0.1 is 10 % more. For a count, it is the change
    /// per fault or per write, because runs differ in length.
    pub change: Option<f64>,
    /// Whether the change is an improvement, a regression or noise.
    pub verdict: Trend,
}

impl Comparison {
    /// Reads two runs. Their timelines share a time axis.
    pub fn read(dirs: [&Path; 2]) -> Result<Self, ReportError> {
        let length = |dir: &Path| -> Result<u64, ReportError> {
            Ok(Span::from_results(&crate::run::read_results(dir)?).length_us)
        };
        let length_us = length(dirs[0])?.max(length(dirs[1])?);
        let runs =
            [Run::read_at_least(dirs[0], length_us)?, Run::read_at_least(dirs[1], length_us)?];
        let summaries = [summary(dirs[0], &runs[0]), summary(dirs[1], &runs[1])];
        let results = [&runs[0].results, &runs[1].results];
        let names = names::choose(&summaries, results);
        let changes = runs.each_ref().map(|run| {
            let intact = run.states_with_leaders().filter(|states| states.line_counts.is_intact());
            intact.map(States::leader_changes)
        });
        let mut figures = figures(results, changes);
        let mut notes = notes(&runs, &names);
        if let Some(differences) = loads::differences(dirs, results) {
            for figure in &mut figures {
                figure.change = None;
                figure.verdict = Trend::NotCompared;
            }
            notes.insert(
                0,
                format!("the runs are not ranked, because their loads differ: {differences}"),
            );
        }
        Ok(Self { runs, names, summaries, figures, notes })
    }

    /// Short names that distinguish the runs, such as `raft` and `etcd`.
    pub fn names(&self) -> [&str; 2] {
        self.names.each_ref().map(String::as_str)
    }

    /// The system of each run, with its settings.
    pub fn systems(&self) -> [String; 2] {
        let title = |results: &Results| {
            results.foreign_title().unwrap_or_else(|| results.system.to_string())
        };
        self.runs.each_ref().map(|run| title(&run.results))
    }

    /// The metrics in display order.
    pub fn shown(&self) -> Vec<Figure> {
        select(&self.figures, &DISPLAYED_METRICS)
    }

    /// Both runs, in the given order.
    pub fn runs(&self) -> &[RunSummary; 2] {
        &self.summaries
    }

    /// The compared metrics.
    pub fn figures(&self) -> &[Figure] {
        &self.figures
    }

    /// Other differences between the runs that may explain the results.
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    /// Describes how large a difference must be to count as better or worse.
    pub fn limits(&self) -> String {
        noise_explanation()
    }

    /// The comparison as one JSON object.
    pub fn json(&self) -> serde_json::Value {
        serde_json::json!({
            "schema": "raft-chaos-compare/1",
            "runs": self.summaries,
            "noise": NOISE,
            "figures": self.figures,
            "notes": self.notes,
        })
    }

    /// Writes a page with the results and both timelines.
    pub fn write(&self, file: &Path) -> Result<(), ReportError> {
        crate::write_atomic(file, &page::compare::render(self))
    }

    pub(crate) fn loaded_runs(&self) -> [&Run; 2] {
        self.runs.each_ref()
    }
}

/// Compares a run with its baseline, given the contents of `results.json`. Empty if there
/// was no baseline.
pub fn calm_figures(results: &str) -> Vec<Figure> {
    Results::parse(results.as_bytes()).map_or_default(|results| compare_to_baseline(&results))
}

pub(crate) fn compare_to_baseline(chaos: &Results) -> Vec<Figure> {
    let Some(baseline) = &chaos.calm else { return Vec::new() };
    select(&figures([baseline, chaos], [None; 2]), &DISPLAYED_METRICS[..BASELINE_METRICS])
}

/// Explains the terms used by [`Figure::difference`].
pub(crate) fn noise_explanation() -> String {
    format!(
        "Values that differ by a factor of up to {:.1} are \"within noise\". A difference \"may be \
         noise\" if the value varies as much within a run, has too few samples, or comes from a \
         busy machine.",
        1.0 + NOISE
    )
}

fn select(figures: &[Figure], names: &[&str]) -> Vec<Figure> {
    names
        .iter()
        .filter_map(|name| figures.iter().find(|figure| figure.name == *name))
        .cloned()
        .collect()
}

fn summary(dir: &Path, run: &Run) -> RunSummary {
    let Results { scenario, system, verdict, why, .. } = &run.results;
    RunSummary {
        dir: dir.to_owned(),
        scenario: scenario.clone(),
        system: system.to_string(),
        verdict: verdict.to_string(),
        why: why.clone(),
    }
}

/// Consumers may rely on the order of the metrics, so append new ones.
fn figures(results: [&Results; 2], leader_changes: [Option<u64>; 2]) -> Vec<Figure> {
    let outages = results.map(Results::outages);
    let outage = |extract: fn(&[u64]) -> Option<Estimate>| {
        outages.each_ref().map(|durations| extract(durations))
    };
    // `tail_fraction` is the fraction of operations that are slower than the value.
    let latency = |name: &str, tail_fraction, extract: fn(&Latency) -> u64| {
        results.map(|run| {
            let report =
                clients::recorded(run).report.filter(|report| extract(&report.latency_us) > 0)?;
            let us = extract(&report.latency_us);
            Some(Estimate::latency(us, report.ok, tail_fraction, report.variation.get(name)))
        })
    };
    let counts = outages.each_ref().map(|durations| Some(durations.len() as u64));
    let without_write = results.map(|run| run.lists.as_ref().map(|report| report.longest_gap_us));
    let faults =
        results.map(|run| run.faults.iter().filter(|fault| fault.took_effect()).count() as u64);
    let lost = results.map(|run| run.writes_lost);

    let time = |name, title, values| Figure::from_estimates(name, title, values, Prefer::Lower);
    let mut longest_outage = time("longest_outage_us", "longest outage", outage(Estimate::maximum));
    // The maximum of a much larger sample is higher by chance alone.
    let sizes = outages.each_ref().map(|durations| as_float(durations.len() as u64));
    let size_trend = statistics::apparent_trend(sizes, Prefer::Lower, NOISE);
    if size_trend != Trend::Same && size_trend == longest_outage.verdict {
        longest_outage.verdict = Trend::TooFew;
    }

    let mut figures = vec![
        Figure::count("write_outages", "faults with an outage", counts, faults),
        time("median_outage_us", "median outage", outage(Estimate::median)),
        longest_outage,
        Figure::from_estimates(
            "operations_per_s",
            "requests per second",
            results.map(rate),
            Prefer::Higher,
        ),
        time("latency_p50_us", "p50 latency", latency("p50", 0.5, |latency_us| latency_us.p50)),
        time("latency_p99_us", "p99 latency", latency("p99", 0.01, |latency_us| latency_us.p99)),
        Figure::count("leader_changes", "leader changes", leader_changes, faults),
        time(
            "latency_mean_us",
            "average latency",
            latency("mean", 0.5, |latency_us| latency_us.mean),
        ),
        // A single value does not reveal the run-to-run variance.
        Figure::new(
            "longest_without_write_us",
            "longest time without a write",
            without_write,
            Trend::NotCompared,
        ),
        Figure::count("writes_lost", "writes lost", lost, results.map(writes_checked)),
    ];
    figures.extend(corrected_latencies(results));
    // Other processes on the machine slow a run down, and the variation within that run does not
    // show by how much.
    if results.into_iter().any(|run| run.busy.is_some()) {
        for figure in &mut figures {
            figure.verdict = Trend::NotCompared;
        }
    }
    figures
}

/// The latencies corrected for coordinated omission, if a closed loop had an outage. A run without
/// an outage contributes its measured latencies.
fn corrected_latencies(results: [&Results; 2]) -> Vec<Figure> {
    let reports = results.map(|run| clients::recorded(run).report);
    if reports.iter().flatten().all(|report| report.corrected_us.is_none()) {
        return Vec::new();
    }
    let figure = |name, title, tail_fraction, extract: fn(&Latency) -> u64| {
        let estimates = reports.map(|report| {
            let report = report?;
            let measured = (!report.omits_outage()).then_some(report.latency_us);
            let us = extract(&report.corrected_us.or(measured)?);
            Some(Estimate::latency(us, report.ok, tail_fraction, None))
        });
        Figure::from_estimates(name, title, estimates, Prefer::Lower)
    };
    vec![
        figure("corrected_p50_us", "corrected p50 latency", 0.5, |latency| latency.p50),
        figure("corrected_p99_us", "corrected p99 latency", 0.01, |latency| latency.p99),
        figure("corrected_mean_us", "corrected average latency", 0.5, |latency| latency.mean),
    ]
}

/// The total throughput. Its variation is taken from the first load generator.
fn rate(results: &Results) -> Option<Estimate> {
    let clients = results.clients();
    let count = clients.iter().map(|report| report.ok).fold(0, u64::saturating_add);
    Some(Estimate::rate(throughput::average(results), count, &clients.first()?.variation))
}

/// The number of acknowledged writes that the clients read back.
pub(crate) fn writes_checked(results: &Results) -> u64 {
    match results.lists.as_ref().and_then(|report| report.verify.as_ref()) {
        Some(Verification::Done(result)) => result.checked,
        _ => 0,
    }
}

impl Figure {
    /// A count metric. Each run's value is divided by its entry in `totals` (faults or writes)
    /// before the change is computed.
    fn count(
        name: &'static str,
        title: &'static str,
        values: [Option<u64>; 2],
        totals: [u64; 2],
    ) -> Self {
        let figure = Self::new(name, title, values, Trend::NotCompared);
        let change = figure.change.filter(|_| !totals.contains(&0));
        let change =
            change.map(|change| (1.0 + change) * as_float(totals[0]) / as_float(totals[1]) - 1.0);
        Self { change, ..figure }
    }

    fn from_estimates(
        name: &'static str,
        title: &'static str,
        values: [Option<Estimate>; 2],
        prefer: Prefer,
    ) -> Self {
        let verdict = match values {
            [Some(before), Some(after)] => statistics::trend([before, after], prefer, NOISE),
            _ => Trend::NotCompared,
        };
        Self::new(name, title, values.map(|estimate| Some(rounded(estimate?.value))), verdict)
    }

    fn new(
        name: &'static str,
        title: &'static str,
        values: [Option<u64>; 2],
        verdict: Trend,
    ) -> Self {
        let [before, after] = values;
        let change = match values {
            [Some(before), Some(after)] if before > 0 => {
                Some(as_float(after) / as_float(before) - 1.0)
            }
            _ => None,
        };
        let verdict =
            if change.is_none() && verdict != Trend::TooFew { Trend::NotCompared } else { verdict };
        Self { name, title, before, after, change, verdict }
    }

    /// Both values, formatted for display.
    pub fn values(&self) -> [String; 2] {
        [self.before, self.after].map(|value| match value {
            None => "-".to_owned(),
            Some(us) if self.name.ends_with("_us") => micros(us),
            Some(count) => grouped(count),
        })
    }

    /// The human-readable difference: `+70 %, worse`, `25 times worse`, `no change`,
    /// `+20 %, within noise`, `2.7 times as high, may be noise`, or `+10 % per fault` for a count.
    /// Empty if `change` is `None`.
    pub fn difference(&self) -> String {
        let Some(change) = self.change else { return String::new() };
        let factor = match 1.0 + change {
            ratio @ 10.0.. => Some(format!("{ratio:.0} times")),
            ratio @ 2.0.. => Some(format!("{ratio:.1} times")),
            _ => None,
        };
        let is_unchanged = change.abs() <= 0.005;
        let amount = match &factor {
            Some(factor) => format!("{factor} as high"),
            None if is_unchanged => "no change".to_owned(),
            None => format!("{:+.0} %", change * 100.0),
        };
        let with_trend = |word| match &factor {
            Some(factor) => format!("{factor} {word}"),
            None => format!("{amount}, {word}"),
        };
        match (self.name, self.verdict) {
            ("write_outages" | "leader_changes", _) => format!("{amount} per fault"),
            ("writes_lost", _) => format!("{amount} per write"),
            _ if is_unchanged => amount,
            (_, Trend::Better) => with_trend("better"),
            (_, Trend::Worse) => with_trend("worse"),
            (_, Trend::Same) => format!("{amount}, within noise"),
            (_, Trend::TooFew | Trend::NotCompared) => format!("{amount}, may be noise"),
        }
    }
}

/// Differences in what the runs did, and in where they ran.
fn notes(runs: &[Run; 2], [first, second]: &[String; 2]) -> Vec<String> {
    let a = &runs[0].results;
    let b = &runs[1].results;
    let mut notes = Vec::new();
    if a.scenario != b.scenario {
        notes.push("the runs have different scenarios".to_owned());
    } else if a.seed != b.seed {
        notes.push("the runs have different seeds, so their faults differ".to_owned());
    }
    if a.nodes.len() != b.nodes.len() {
        notes.push(format!("{first} has {} nodes, {second} has {}", a.nodes.len(), b.nodes.len()));
    }
    for (name, results) in [(first, a), (second, b)] {
        for check in results.not_promised() {
            notes.push(format!("{name}: \"{}\" failed, but is not promised", check.id.title()));
        }
        if let Some(caveat) = results.outages_caveat() {
            notes.push(format!("{name}: {caveat}, so outages may be missing or too short"));
        }
        if results.debug_build || results.clients().iter().any(|report| report.client_debug_build) {
            notes.push(format!("{name}: the servers or the clients were slow debug builds"));
        }
    }
    for (name, run) in [(first, &runs[0]), (second, &runs[1])] {
        notes.extend(run.corruption_notes().into_iter().map(|note| format!("{name}: {note}")));
        if let Some(lag_us) =
            clients::recorded(&run.results).report.and_then(LoadReport::notable_lag_us)
        {
            notes.push(format!(
                "{name}: the clients could not sustain their target rate, so the latencies \
                 include a median queueing delay of {}. The timeline excludes this delay",
                micros(lag_us)
            ));
        }
        if let Some(percent) = run.results.busy.map(|busy| busy.percent) {
            notes.push(format!(
                "{name}: other processes used {percent} % of the CPU time, so no result is rated \
                 better or worse"
            ));
        }
    }
    let machine = |results: &Results| {
        ["cpu", "cores"].map(|name| results.environment.get(name).map(ToString::to_string))
    };
    if machine(a) != machine(b) {
        notes.push("the runs used different machines".to_owned());
    }
    notes
}
