//! The results of a run in `results.json`, for programs and for the report.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::Context as _;
use serde::Serialize;

use super::checks::Check;
use super::findings::BusyMachine;
use super::history::HistoryResult;
use super::logs::LogSummary;
use super::outages::{Spread, Window};
use crate::exit::{Failure, Verdict};
use crate::faults::record::{FaultRecord, Outcome};
use crate::plan::{Fault, Scenario};
use crate::process::bench::BenchResult;

/// The results of a run.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Results {
    pub(crate) schema: &'static str,
    pub(crate) scenario: String,
    pub(crate) shows: String,
    /// The system under test.
    pub(crate) system: &'static str,
    pub(crate) seed: u64,
    /// The command that repeats the run.
    pub(crate) command: String,
    pub(crate) ended: String,
    pub(crate) begun_mono_us: u64,
    pub(crate) ended_mono_us: u64,
    pub(crate) program: String,
    pub(crate) debug_build: bool,
    pub(crate) nodes: Vec<u64>,
    pub(crate) verdict: &'static str,
    pub(crate) why: String,
    pub(crate) code: u8,
    pub(crate) claims: Vec<Check>,
    pub(crate) faults: Vec<FaultResult>,
    /// The number of manual commands. If there were any, the seed alone does not reproduce the run.
    pub(crate) orders_by_hand: u64,
    /// The distribution of the write outages during the faults.
    pub(crate) gaps: Option<Spread>,
    /// The same for the faults that hit the leader.
    pub(crate) leader_gaps: Option<Spread>,
    /// The same for the outages after the faults, for example when a node returned.
    pub(crate) later_gaps: Option<Spread>,
    pub(crate) judgement: Option<HistoryResult>,
    /// The result of checking the Raft logs. `None` if the logs are not in the directory of the
    /// run.
    pub(crate) logs: Option<LogSummary>,
    /// The reports of the client of the shared keys and of the list client.
    pub(crate) registers: Option<BenchResult>,
    pub(crate) lists: Option<BenchResult>,
    /// The number of acknowledged writes that are missing. `None` if they were not read back.
    pub(crate) writes_lost: Option<u64>,
    pub(crate) coverage: Coverage,
    /// The numbers of lines in files that `verify` reads again.
    pub(crate) lines: BTreeMap<String, u64>,
    pub(crate) hashes: String,
    pub(crate) summary: String,
    pub(crate) environment: BTreeMap<&'static str, String>,
    /// The results of the same load without faults, if the run was compared with them. The verdict
    /// then covers both runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) calm: Option<Box<Results>>,
    /// The load by other programs, if it may have slowed the cluster down.
    #[serde(skip)]
    pub(crate) busy: Option<BusyMachine>,
    /// Whether that load is the only reason why the run does not pass.
    #[serde(skip)]
    pub(crate) is_speed_open: bool,
    #[serde(skip)]
    pub(crate) exit: Verdict,
}

/// One fault.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct FaultResult {
    pub(crate) number: u32,
    pub(crate) kind: &'static str,
    pub(crate) what: String,
    pub(crate) nodes: Vec<u64>,
    pub(crate) at_mono_us: u64,
    pub(crate) until_mono_us: Option<u64>,
    pub(crate) leader_hit: bool,
    pub(crate) leader_before: Option<u64>,
    pub(crate) term_before: Option<u64>,
    pub(crate) leader_after: Option<u64>,
    pub(crate) term_after: Option<u64>,
    pub(crate) election: String,
    /// The longest write outage from the start of the fault to its end. `None` if there was none, or
    /// if it was not measured.
    pub(crate) gap_us: Option<u64>,
    /// The outage that began with the fault. A later one may be longer.
    pub(crate) first_gap_us: Option<u64>,
    /// The longest time without an acknowledged write in the same time, even if it was no outage.
    /// Times below 2 ms count as 2 ms. `None` if it was not measured.
    pub(crate) pause_us: Option<u64>,
    /// The number of an earlier fault, if `gap_us` is the same outage as for that fault.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) same_outage_as: Option<u32>,
    /// The interval whose length is `gap_us`.
    #[serde(skip)]
    pub(crate) outage: Option<Window>,
    /// The interval whose length is `pause_us`. `None` if it was too short to be measured.
    #[serde(skip)]
    pub(crate) pause: Option<Window>,
    /// The longest other outage until the next fault. `None` if there was none.
    pub(crate) later_gap_us: Option<u64>,
    /// The longest other time without an acknowledged write until the next fault. `None` if the next
    /// fault began at once.
    #[serde(skip)]
    pub(crate) later_pause_us: Option<u64>,
    /// How long a membership change took to complete, or a process to exit.
    pub(crate) took_us: Option<u64>,
    /// The time until the cluster was healthy again. `None` if the next fault began before.
    pub(crate) whole_us: Option<u64>,
    /// Whether the next fault began before the cluster was healthy again.
    pub(crate) overtaken: bool,
    pub(crate) outcome: Outcome,
    pub(crate) reason: String,
    pub(crate) evidence: BTreeMap<&'static str, u64>,
}

impl FaultResult {
    /// Whether there is evidence that the fault took effect.
    pub(crate) fn took_effect(&self) -> bool {
        self.outcome == Outcome::Installed
    }
}

/// The kinds of faults that the run exercised, and those that it did not.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Coverage {
    /// The number of faults of each kind, by outcome.
    pub(crate) kinds: BTreeMap<&'static str, Tally>,
    /// Kinds of faults in the scenario that did not take effect, with the reasons.
    pub(crate) not_exercised: Vec<String>,
}

/// The number of faults of a kind, by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Tally {
    pub(crate) installed: u64,
    pub(crate) skipped: u64,
    pub(crate) indeterminate: u64,
}

impl Coverage {
    pub(crate) fn of(
        scenario: &Scenario,
        records: &[FaultRecord],
        missing: &BTreeMap<&'static str, String>,
    ) -> Self {
        let mut kinds: BTreeMap<&'static str, Tally> = BTreeMap::new();
        for record in records {
            let tally = kinds.entry(record.kind).or_default();
            match record.outcome {
                Outcome::Installed => tally.installed += 1,
                Outcome::Skipped => tally.skipped += 1,
                Outcome::Indeterminate => tally.indeterminate += 1,
            }
        }
        let planned: BTreeSet<&'static str> = scenario.faults().map(Fault::kind).collect();
        let bit = |kind: &str| kinds.get(kind).is_some_and(|tally| tally.installed > 0);
        let mut not_exercised: Vec<String> = Vec::new();
        for kind in planned.into_iter().filter(|kind| !bit(kind)) {
            let skipped =
                records.iter().find(|it| it.kind == kind && it.outcome == Outcome::Skipped);
            let why = skipped.map_or("not injected", |record| &record.reason);
            not_exercised.push(format!("{kind}: {why}"));
        }
        for (part, why) in missing {
            if !not_exercised.iter().any(|line| line.contains(why)) {
                not_exercised.push(format!("{part}: {why}"));
            }
        }
        Self { kinds, not_exercised }
    }
}

impl Results {
    /// The exit code of the program.
    pub(crate) fn code(&self) -> Verdict {
        self.exit
    }

    /// Records that the results could not be written. A run that passed fails then, because it
    /// cannot be checked again. Other verdicts stay.
    pub(crate) fn not_written(&mut self, failure: &Failure) {
        if self.exit == Verdict::Done {
            self.set_verdict(Verdict::Internal, format!("{:#}", failure.error));
        } else {
            self.why = format!("{}; and {:#}", self.why, failure.error);
        }
    }

    pub(super) fn set_verdict(&mut self, exit: Verdict, why: String) {
        (self.exit, self.code, self.verdict, self.why) = (exit, exit.exit_code(), exit.word(), why);
    }

    /// The results as one line of JSON.
    pub(crate) fn json(&self) -> Result<String, Failure> {
        Ok(serde_json::to_string(self).context("could not write the results as JSON")?)
    }

    pub(crate) fn write(&self, path: &Path) -> Result<(), Failure> {
        let mut text =
            serde_json::to_string_pretty(self).context("could not write the results as JSON")?;
        text.push('\n');
        write(path, &text)
    }
}

/// The properties of the machine that matter for the results.
pub(crate) fn environment() -> BTreeMap<&'static str, String> {
    let read = |path: &str| std::fs::read_to_string(path).unwrap_or_default().trim().to_owned();
    let cores = std::thread::available_parallelism().map_or(0, usize::from);
    let cpu = read("/proc/cpuinfo");
    let cpu = cpu.lines().find_map(|line| line.strip_prefix("model name"));
    let cpu = cpu.and_then(|line| line.split_once(": ")).map_or("", |(_, name)| name);
    BTreeMap::from([
        ("cpu", cpu.to_owned()),
        ("cores", cores.to_string()),
        ("kernel", read("/proc/sys/kernel/osrelease")),
        ("load", read("/proc/loadavg")),
        ("version", env!("CARGO_PKG_VERSION").to_owned()),
    ])
}

/// Writes a file of a run.
pub(crate) fn write(path: &Path, text: &str) -> Result<(), Failure> {
    raft_api::discovery::replace_file(path, text)
        .map_err(|error| Failure::usage(format!("could not write {}: {error}", path.display())))
}
