//! Compares two runs: two versions of a server, two systems, or a calm run and a run with faults.
//!
//! A difference counts only if equal runs would rarely differ as much. Otherwise the comparison says that
//! the difference is within the noise, or that there are too few outages or operations to tell.

mod names;
mod spread;

use std::path::{Path, PathBuf};

use chaos_run::load_report::{Latency, LoadReport};
use chaos_run::results::Results;
use raft_console::numbers::grouped;
use serde::Serialize;

use crate::run::Run;
use crate::run::span::Span;
use crate::run::states::States;
use crate::text::{micros, real};
use crate::{ReportError, page};

/// Latencies and rates of fewer operations allow no comparison. The 99th percentile then rests on ten
/// operations.
const OPERATIONS_MIN: u64 = 1_000;

/// Rates and latencies of two runs must differ by more than this fraction. It is a fixed limit, not a
/// statistical test: equal runs on a shared machine have differed by a third.
const NOISE: f64 = 0.5;

/// Internal: the directory of the calm run, in the directory of the run with faults.
pub const CALM_DIR: &str = "calm";

/// Internal: the names of a calm run and of a run with faults.
pub const CALM_NAMES: [&str; 2] = ["calm", "chaos"];

/// The figures in the order for readers. A comparison with a calm run has only the first
/// [`CALM_FIGURES`].
const SHOWN: [&str; 10] = [
    "operations_per_s",
    "latency_mean_us",
    "latency_p99_us",
    "longest_without_write_us",
    "writes_lost",
    "latency_p50_us",
    "write_outages",
    "median_outage_us",
    "longest_outage_us",
    "leader_changes",
];
const CALM_FIGURES: usize = 5;

/// Two runs and their figures.
pub struct Comparison {
    runs: [Run; 2],
    names: [String; 2],
    summaries: [RunSummary; 2],
    figures: Vec<Figure>,
    notes: Vec<String>,
}

/// Identifies a run, and says how it ended.
#[derive(Clone, Debug, Serialize)]
pub struct RunSummary {
    /// Directory of the run.
    pub dir: PathBuf,
    /// Name of the scenario.
    pub scenario: String,
    /// The system under test, as `raft` or `etcd`.
    pub system: String,
    /// The verdict on the run, as `PASS`.
    pub verdict: String,
    /// The reason for the verdict.
    pub why: String,
}

/// A figure of both runs. Its name ends in the unit.
#[derive(Clone, Debug, Serialize)]
pub struct Figure {
    /// Name in JSON, as `median_outage_us`.
    pub name: &'static str,
    /// Name for readers.
    #[serde(skip)]
    pub title: &'static str,
    /// The figure of the first run, or `None` if it was not measured.
    pub before: Option<u64>,
    /// The figure of the second run.
    pub after: Option<u64>,
    /// The change from the first run to the second: 0.1 is 10 % more.
    pub change: Option<f64>,
    /// What the change means.
    pub verdict: Trend,
}

/// What the difference of two figures means.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Trend {
    /// The second run is better.
    Better,
    /// The second run is worse.
    Worse,
    /// Chance can explain the difference.
    Same,
    /// The figure rests on too few faults or operations.
    TooFew,
    /// The figure is neither good nor bad, or one run has no such figure.
    NotCompared,
}

impl Comparison {
    /// Reads two runs. The timelines of both get the same time axis.
    pub fn read(dirs: [&Path; 2]) -> Result<Self, ReportError> {
        let length = |dir: &Path| -> Result<u64, ReportError> {
            Ok(Span::of(&crate::run::read_results(dir)?).length_us)
        };
        let length_us = length(dirs[0])?.max(length(dirs[1])?);
        let runs =
            [Run::read_at_least(dirs[0], length_us)?, Run::read_at_least(dirs[1], length_us)?];
        let summaries = [summary(dirs[0], &runs[0]), summary(dirs[1], &runs[1])];
        let results = [&runs[0].results, &runs[1].results];
        let names = names::of(&summaries, results);
        let changes = runs.each_ref().map(|run| {
            let whole = run.states.as_ref().ok().filter(|states| states.line_counts.is_intact());
            whole.map(States::leader_changes)
        });
        let (figures, notes) = (figures(results, changes), notes(&runs, &names));
        Ok(Self { runs, names, summaries, figures, notes })
    }

    /// Internal: short names that tell the runs apart, as `raft` and `etcd`.
    #[doc(hidden)]
    pub fn names(&self) -> [&str; 2] {
        self.names.each_ref().map(String::as_str)
    }

    /// Internal: the figures in the order for readers.
    #[doc(hidden)]
    pub fn shown(&self) -> Vec<Figure> {
        select(&self.figures, &SHOWN)
    }

    /// Both runs, in the given order.
    pub fn runs(&self) -> &[RunSummary; 2] {
        &self.summaries
    }

    /// The compared figures.
    pub fn figures(&self) -> &[Figure] {
        &self.figures
    }

    /// Other differences of the runs, which can explain the figures.
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    /// Says from which difference on a figure is better or worse.
    pub fn limits(&self) -> String {
        let ratio = 1.0 + NOISE;
        format!(
            "Rates and latencies count as different if the higher one is more than {ratio:.1} times the lower one, \
             because equal runs can differ by a third. Outages count as different if their spread within the \
             runs does not explain the difference."
        )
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

    /// Writes a page with the figures and both timelines.
    pub fn write(&self, file: &Path) -> Result<(), ReportError> {
        crate::write_whole(file, &page::compare::render(self))
    }

    pub(crate) fn read_runs(&self) -> [&Run; 2] {
        [&self.runs[0], &self.runs[1]]
    }
}

/// Internal: the figures of the calm run and of the run with faults, from the text of `results.json`.
/// Empty if there was no calm run.
pub fn calm_figures(results: &str) -> Vec<Figure> {
    Results::parse(results.as_bytes()).map(|results| against_calm(&results)).unwrap_or_default()
}

pub(crate) fn against_calm(chaos: &Results) -> Vec<Figure> {
    let Some(calm) = &chaos.calm else { return Vec::new() };
    select(&figures([calm, chaos], [None; 2]), &SHOWN[..CALM_FIGURES])
}

fn select(figures: &[Figure], names: &[&str]) -> Vec<Figure> {
    names.iter().filter_map(|name| figures.iter().find(|it| it.name == *name)).cloned().collect()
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

/// Programs may rely on the order of the figures, so new figures go to the end.
fn figures(results: [&Results; 2], leader_changes: [Option<u64>; 2]) -> Vec<Figure> {
    let outages = results.map(Results::outages);
    let [before, after] = [&outages[0], &outages[1]];
    let value = |of: fn(&Vec<u64>) -> Option<u64>| [of(before), of(after)];
    let clients = results.map(Results::clients);
    let count =
        |clients: &[&LoadReport]| clients.iter().map(|it| it.ok).fold(0, u64::saturating_add);
    let counts = [count(&clients[0]), count(&clients[1])];
    let rate = |clients: &[&LoadReport]| {
        (!clients.is_empty()).then(|| rounded(clients.iter().map(|it| it.ops_per_s).sum()))
    };
    let latency = |of: fn(&Latency) -> u64| {
        results.map(|it| Some(of(&it.registers.as_ref()?.latency_us)).filter(|us| *us > 0))
    };
    let answered = results.map(|it| it.registers.as_ref().map_or(0, |it| it.ok));
    let (p50, p99, mean) = (latency(|it| it.p50), latency(|it| it.p99), latency(|it| it.mean));
    let without_write = results.map(|it| it.lists.as_ref().map(|it| it.longest_gap_us));
    let plain = |name, title, both| Figure::new(name, title, both, Trend::NotCompared);
    let longer = |both| noisy(both, answered, Trend::Worse);
    let mut figures = vec![
        plain("write_outages", "faults with an outage", value(|it| Some(it.len() as u64))),
        Figure::new(
            "median_outage_us",
            "median outage of a fault",
            value(|it| it.get(it.len() / 2).copied()),
            spread::medians(before, after),
        ),
        Figure::new(
            "longest_outage_us",
            "longest outage of a fault",
            value(|it| it.last().copied()),
            spread::longest(before, after),
        ),
        {
            let rates = [rate(&clients[0]), rate(&clients[1])];
            let trend = noisy(rates, counts, Trend::Better);
            Figure::new("operations_per_s", "requests per second", rates, trend)
        },
        Figure::new("latency_p50_us", "p50 latency", p50, longer(p50)),
        Figure::new("latency_p99_us", "p99 latency", p99, longer(p99)),
        plain("leader_changes", "leader changes", leader_changes),
        Figure::new("latency_mean_us", "average latency", mean, longer(mean)),
        // A single value does not show how much equal runs differ.
        plain("longest_without_write_us", "longest time without a write", without_write),
        plain("writes_lost", "writes lost", results.map(|it| it.writes_lost)),
    ];
    // Other programs slow a run down in a way that its own spread does not show.
    if results.into_iter().any(|it| it.busy.is_some()) {
        for figure in &mut figures {
            figure.verdict = Trend::NotCompared;
        }
    }
    figures
}

/// Compares two figures that differ a little between equal runs. `more` is the meaning of a higher
/// figure.
fn noisy(both: [Option<u64>; 2], operations: [u64; 2], more: Trend) -> Trend {
    let [Some(before), Some(after)] = both else { return Trend::NotCompared };
    if operations.into_iter().any(|count| count < OPERATIONS_MIN) {
        return Trend::TooFew;
    }
    let (low, high) = (real(before.min(after)), real(before.max(after)));
    let less = if more == Trend::Better { Trend::Worse } else { Trend::Better };
    match (high <= low * (1.0 + NOISE), before < after) {
        (true, _) => Trend::Same,
        (false, true) => more,
        (false, false) => less,
    }
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a rate, for showing")]
fn rounded(rate: f64) -> u64 {
    rate.round() as u64
}

impl Figure {
    fn new(
        name: &'static str,
        title: &'static str,
        both: [Option<u64>; 2],
        verdict: Trend,
    ) -> Self {
        let [before, after] = both;
        let both = before.filter(|before| *before > 0).zip(after);
        let change = both.map(|(before, after)| real(after) / real(before) - 1.0);
        let verdict =
            if change.is_none() && verdict != Trend::TooFew { Trend::NotCompared } else { verdict };
        Self { name, title, before, after, change, verdict }
    }

    /// Both values for readers.
    pub fn values(&self) -> [String; 2] {
        [self.before, self.after].map(|value| match value {
            None => "-".to_owned(),
            Some(us) if self.name.ends_with("_us") => micros(us),
            Some(count) => grouped(count),
        })
    }

    /// The difference for readers: `+12 %, worse`, `25 times worse`, `-3 %, within noise` or `too few
    /// to tell`. If the figures are not judged, it is only their ratio, and empty without a ratio.
    pub fn difference(&self) -> String {
        if self.verdict == Trend::TooFew {
            return "too few to tell".to_owned();
        }
        let Some(change) = self.change else { return String::new() };
        let (ratio, comma) = match 1.0 + change {
            ratio @ 10.0.. => (format!("{ratio:.0} times"), ""),
            ratio @ 2.0.. => (format!("{ratio:.1} times"), ""),
            _ => (format!("{:+.0} %", change * 100.0), ","),
        };
        match self.verdict {
            Trend::Better => format!("{ratio}{comma} better"),
            Trend::Worse => format!("{ratio}{comma} worse"),
            Trend::Same => format!("{ratio}, within noise"),
            Trend::TooFew | Trend::NotCompared => ratio,
        }
    }
}

/// Differences in what the runs did, and in where they ran.
fn notes(runs: &[Run; 2], [first, second]: &[String; 2]) -> Vec<String> {
    let [a, b] = [&runs[0].results, &runs[1].results];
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
        if results.debug_build || results.clients().iter().any(|it| it.client_debug_build) {
            notes.push(format!("{name}: the servers or the clients were slow debug builds"));
        }
    }
    for (name, run) in [(first, &runs[0]), (second, &runs[1])] {
        notes.extend(run.damage().into_iter().map(|why| format!("{name}: {why}")));
        if let Some(lag_us) = run.results.registers.as_ref().and_then(LoadReport::notable_lag_us) {
            notes.push(format!(
                "{name}: the clients could not keep their rate, so the latencies include a median wait of {} \
                 before an operation was sent. The timeline leaves this wait out",
                micros(lag_us)
            ));
        }
        if let Some(percent) = run.results.busy.map(|busy| busy.percent) {
            notes.push(format!(
                "{name}: other programs used {percent} % of the processor time, so no figure is called better or worse"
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
