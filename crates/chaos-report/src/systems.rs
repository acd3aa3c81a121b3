//! Compares several systems that were run under the same load and faults.

use std::path::{Path, PathBuf};

use chaos_files::load_report::LoadReport;
use chaos_files::results::{OfferedLoad, Results};
use raft_console::exit::ProgramExit;
use raft_console::numbers::{counted, grouped, rounded};
use serde::Serialize;
use serde_json::json;

use crate::compare::writes_checked;
use crate::costs::FailureMode;
use crate::text::micros;
use crate::{ReportError, page};

/// The measurements of one system.
#[derive(Clone, Debug, Default)]
pub struct MeasuredSystem {
    /// The name of its column.
    pub name: String,
    /// Writes in a closed loop, without faults.
    pub saturated: LoadReport,
    /// Writes at the scenario's rate, without faults.
    pub paced: LoadReport,
    /// The results of the scenario.
    pub results: Results,
    /// The directory of that run.
    pub dir: PathBuf,
}

/// A table with a column for each system.
#[derive(Debug)]
pub struct SystemComparison {
    systems: Vec<MeasuredSystem>,
}

/// One metric of all systems.
#[derive(Debug, Serialize)]
pub struct SystemRow {
    /// The name of the metric.
    pub title: String,
    /// The unit of `values`.
    unit: &'static str,
    /// Each system's value. `None` if it was not measured.
    values: Vec<Option<u64>>,
    /// The values for display.
    pub cells: Vec<String>,
}

/// A value, and its text.
type Cell = (Option<u64>, String);

fn missing(text: &str) -> Cell {
    (None, text.to_owned())
}

impl SystemComparison {
    /// The systems must have run the same scenario.
    pub fn new(systems: Vec<MeasuredSystem>) -> Self {
        Self { systems }
    }

    /// The systems, in the order of the columns.
    pub fn systems(&self) -> &[MeasuredSystem] {
        &self.systems
    }

    /// The rows: throughput, latency, the outage of each failure mode, lost writes and the verdict.
    pub fn rows(&self) -> Vec<SystemRow> {
        let latency = |title, extract: fn(&LoadReport) -> u64| {
            self.row(title, "us", |system| match extract(&system.paced) {
                _ if system.paced.ok == 0 => missing("-"),
                us => (Some(us), micros(us)),
            })
        };
        let mut rows = vec![
            self.row("writes per second", "per_s", |system| {
                let rate = rounded(system.saturated.ops_per_s);
                (Some(rate), grouped(rate))
            }),
            latency("p50 latency", |report| report.latency_us.p50),
            latency("p99 latency", |report| report.latency_us.p99),
        ];
        rows.extend(
            self.failure_modes()
                .iter()
                .map(|name| self.row(name, "us", |system| outage(system, name))),
        );
        rows.push(self.row("writes lost", "writes", |system| match system.results.writes_lost {
            Some(lost) => (Some(lost), grouped(lost)),
            None => missing("not checked"),
        }));
        rows.push(self.row("verdict", "", |MeasuredSystem { results, .. }| {
            let is_qualified = results.exit == ProgramExit::Done && results.writes_lost.is_none();
            let remark = if is_qualified { ", unchecked" } else { "" };
            missing(&format!("{}{remark}", results.verdict.name()))
        }));
        rows
    }

    fn row(
        &self,
        title: &str,
        unit: &'static str,
        cell: impl Fn(&MeasuredSystem) -> Cell,
    ) -> SystemRow {
        let (values, cells) = self.systems.iter().map(cell).unzip();
        SystemRow { title: title.to_owned(), unit, values, cells }
    }

    /// The names of all systems' failure modes, in order of first occurrence.
    pub(crate) fn failure_modes(&self) -> Vec<String> {
        let mut names = Vec::new();
        for mode in self.systems.iter().flat_map(|system| FailureMode::all(&system.results)) {
            if !names.contains(&mode.name) {
                names.push(mode.name);
            }
        }
        names
    }

    /// Explains what the rows measure.
    pub fn method(&self) -> String {
        let Some(Results { load: Some(load), scenario, .. }) =
            self.systems.first().map(|system| &system.results)
        else {
            return String::new();
        };
        let OfferedLoad { rate_per_s, concurrency, value_bytes, .. } = load;
        let rate = grouped(rate_per_s.unwrap_or_default());
        format!(
            "Without faults, {} write {value_bytes}-byte values: as fast as they can for the \
             throughput, and {rate} per second for the latencies. Each failure shows its median \
             write outage in {scenario}, at {rate} requests per second.",
            counted(*concurrency, "client")
        )
    }

    /// Each system's name, and its timeouts and settings.
    pub fn timings(&self) -> Vec<(&str, String)> {
        let timing = |results: &Results| {
            let unknown = "timeouts unknown: describe them in the system file's `timing`";
            let timing = results.timing.as_deref().unwrap_or(unknown);
            match results.foreign_title().filter(|title| title != results.system.name()) {
                Some(title) => format!("{timing}; run as {title}"),
                None => timing.to_owned(),
            }
        };
        self.systems.iter().map(|system| (&*system.name, timing(&system.results))).collect()
    }

    /// What else explains the numbers, or casts doubt on them.
    pub fn notes(&self) -> Vec<String> {
        let notes = self.systems.iter().flat_map(|system| {
            notes(system).into_iter().map(|note| format!("{}: {note}", system.name))
        });
        notes.collect()
    }

    /// The comparison as one JSON object.
    pub fn json(&self) -> serde_json::Value {
        let systems = self.systems.iter().map(|MeasuredSystem { name, results, dir, .. }| {
            json!({
                "name": name, "dir": dir, "timing": results.timing, "settings": results.settings,
                "load": results.load, "verdict": results.verdict, "why": results.why,
                "writes_checked": writes_checked(results),
            })
        });
        json!({
            "schema": "raft-chaos-systems/1",
            "systems": systems.collect::<Vec<_>>(),
            "rows": self.rows(),
            "notes": self.notes(),
        })
    }

    /// Writes a page with the table and a chart of the outages.
    pub fn write(&self, file: &Path) -> Result<(), ReportError> {
        crate::write_atomic(file, &page::systems::render(self))
    }
}

fn outage(system: &MeasuredSystem, name: &str) -> Cell {
    let modes = FailureMode::all(&system.results);
    let Some(mode) = modes.iter().find(|mode| mode.name == name) else { return missing("-") };
    (Some(mode.median().outage_us().unwrap_or(0)), mode.outage_label())
}

fn notes(MeasuredSystem { saturated, paced, results, .. }: &MeasuredSystem) -> Vec<String> {
    let mut notes = Vec::new();
    if results.exit != ProgramExit::Done || results.writes_lost.is_none() {
        notes.push(results.why.clone());
    }
    let reports = [("throughput", saturated), ("latency", paced)];
    for (stage, report) in reports {
        let errors = counted(report.unsuccessful(), "write");
        notes.extend(
            (report.unsuccessful() > 0).then(|| format!("{stage}: {errors} did not succeed")),
        );
        // The verdict has its own copy of a write-only client's notice.
        let warnings = report
            .warnings
            .iter()
            .filter(|warning| !results.coverage.not_exercised.contains(warning));
        notes.extend(warnings.map(|warning| format!("{stage}: {warning}")));
    }
    if saturated.load.has_clients() {
        notes.push(
            "its client is a script, whose CPU time and timeouts are part of the results"
                .to_owned(),
        );
    }
    if results.faults.iter().all(|fault| fault.leader_before.is_none())
        && !results.faults.is_empty()
    {
        notes.push("its leader is unknown, so the nodes took turns as the target".to_owned());
    }
    notes.extend(results.outages_caveat());
    notes.extend(results.busy.map(|busy| format!("during the faults, {busy}")));
    if results.debug_build || saturated.client_debug_build {
        notes.push("the servers or the clients were slow debug builds".to_owned());
    }
    notes
}
