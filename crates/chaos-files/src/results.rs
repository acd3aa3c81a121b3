//! `results.json`, a run's verdict and evidence. Readers accept missing and unknown fields.

use std::collections::BTreeMap;
use std::path::Path;

use raft_console::exit::ProgramExit;
use raft_console::numbers::counted;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::check::{BusyMachine, Check, CheckId, CheckResult};
use crate::fault::{FaultKind, FaultResult, OutcomeCounts};
use crate::load_report::LoadReport;
use crate::named::named_enum;
use crate::outage::Spread;
use crate::sentences;

/// The file name within the run directory.
pub const FILE_NAME: &str = "results.json";

/// The schema of the file.
pub const SCHEMA: &str = "raft-chaos/1";

named_enum! {
    /// A run's verdict in one word. The exit code is more specific.
    pub enum VerdictWord {
        Inconclusive = "INCONCLUSIVE",
        Pass = "PASS",
        Unsafe = "UNSAFE",
        Fail = "FAIL",
        TooSlow = "TOO SLOW",
        HarnessError = "HARNESS ERROR",
    }
}

named_enum! {
    /// The system under test. A third-party system is `Other`, with the name from its definition
    /// file.
    pub enum SystemKind {
        Raft = "raft",
    }
}

/// The load of a run, after the system's limits were applied.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct OfferedLoad {
    /// The requests per second of all clients. `None` for a closed loop.
    pub rate_per_s: Option<u64>,
    /// The number of concurrent requests.
    pub concurrency: u16,
    /// The size of each value.
    pub value_bytes: u64,
    /// The operations, with their weights.
    pub mix: String,
    /// Whether the clients sent only requests that every store supports.
    pub portable: bool,
}

/// The results of a run. Later versions may add fields without changing the format name.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[cfg_attr(test, schemars(title = "results.json of chaos-ctl run, raft-chaos/1"))]
#[serde(default)]
pub struct Results {
    /// The name of the format.
    #[cfg_attr(test, schemars(extend("const" = "raft-chaos/1")))]
    pub schema: String,
    /// The version of `chaos-ctl` that wrote the file. `None` up to version 0.1.2.
    pub version: Option<String>,
    /// The name of the scenario.
    pub scenario: String,
    /// The purpose of the scenario.
    pub shows: String,
    /// The system under test.
    pub system: SystemKind,
    /// The path of the file that defines the system under test. `None` for a built-in system.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub system_file: Option<String>,
    /// The settings from that definition.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub settings: BTreeMap<String, String>,
    /// A description of the system's timeouts, if they are known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timing: Option<String>,
    /// The load that the clients offered. `None` up to version 0.1.5.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub load: Option<OfferedLoad>,
    /// The seed for the faults and the workload.
    pub seed: Option<u64>,
    /// The command that reproduces the run.
    pub command: String,
    /// When the run ended, on the wall clock.
    pub ended: String,
    /// When the workload started.
    pub begun_mono_us: u64,
    /// When the workload finished.
    pub ended_mono_us: u64,
    /// The path of the server binary.
    pub program: String,
    /// Whether the servers were debug builds.
    pub debug_build: bool,
    /// The node IDs.
    pub nodes: Vec<u64>,
    /// The verdict in one word.
    pub verdict: VerdictWord,
    /// The reason for the verdict.
    pub why: String,
    /// How to fix a faulty system definition or client program.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hint: Option<String>,
    /// The exit code of the run.
    pub code: Option<u8>,
    /// Whether the cluster did not recover. A slow cluster has the same exit code.
    pub not_recovered: Option<bool>,
    /// The checks, the most important first.
    #[serde(rename = "claims")]
    pub checks: Vec<Check>,
    /// The faults, sorted by start time.
    pub faults: Vec<FaultResult>,
    /// The earliest sign of a failed check.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_symptom: Option<Symptom>,
    /// The sequence numbers of the faults that coincided with `first_symptom`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub suspects: Vec<u32>,
    /// The number of manual commands. If there were any, the seed alone does not reproduce the run.
    pub orders_by_hand: u64,
    /// The distribution of the write outages during the faults.
    pub gaps: Option<Spread>,
    /// Like `gaps`, but only for faults that hit the leader.
    pub leader_gaps: Option<Spread>,
    /// The distribution of outages after a fault had ended, for example when a node rejoined.
    pub later_gaps: Option<Spread>,
    /// The result of the linearizability checker.
    pub judgement: Option<HistoryResult>,
    /// The result of checking transactions, watches, leases and locks, if they were checked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub store: Option<StoreResult>,
    /// The result of checking the Raft logs. `None` if they are not in the run directory.
    pub logs: Option<LogSummary>,
    /// The report of the workload on shared keys: the main fields of bench.schema.json.
    #[serde(serialize_with = "LoadReport::serialize_abridged")]
    #[cfg_attr(test, schemars(with = "Option<BTreeMap<String, Value>>"))]
    pub registers: Option<LoadReport>,
    /// The report of the workload that detects lost writes, using list appends or write-once keys.
    /// It has the same fields as `registers`.
    #[serde(serialize_with = "LoadReport::serialize_abridged")]
    #[cfg_attr(test, schemars(with = "Option<BTreeMap<String, Value>>"))]
    pub lists: Option<LoadReport>,
    /// The number of acknowledged writes that are missing. `None` if they were not read back.
    pub writes_lost: Option<u64>,
    /// Which fault types the run did and did not exercise.
    pub coverage: Coverage,
    /// Line counts of the files that `verify` rereads.
    pub lines: BTreeMap<String, u64>,
    /// A human-readable comparison of the state hashes.
    pub hashes: String,
    /// Human-readable event counts.
    pub summary: String,
    /// Human-readable properties of the machine.
    pub environment: BTreeMap<String, Value>,
    /// The results of the fault-free baseline, if the run was compared with one. The verdict then
    /// covers both runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub calm: Option<Box<Results>>,
    /// CPU usage by other processes, if it may have slowed the cluster down.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub busy: Option<BusyMachine>,
    /// Whether the cluster did not recover or serve in time, but the machine was overloaded.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub excused_by_overload: bool,
    /// Whether the busy machine is the only reason why the run does not pass. Not serialized.
    #[serde(skip)]
    pub is_timing_inconclusive: bool,
    /// The verdict. In parsed results, it is a failure, a pass, a usage error, or inconclusive.
    #[serde(skip)]
    pub exit: ProgramExit,
}

named_enum! {
    /// The verdict of the linearizability checker.
    pub enum HistoryVerdict {
        Undecided = "undecided",
        Linearizable = "linearizable",
        Violation = "violation",
    }
}

/// The result of the linearizability checker.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct HistoryResult {
    /// The verdict.
    pub verdict: HistoryVerdict,
    /// The method that gave the verdict.
    pub method: String,
    /// The number of operations.
    pub operations: u64,
    /// The number of keys.
    pub keys: u64,
    /// The number of operations that received a response.
    pub answered: u64,
    /// The number of operations that never took effect.
    pub failed: u64,
    /// The number of writes with an unknown outcome.
    pub unknown_writes: u64,
    /// How many of these took effect, if this is known.
    pub took_effect: Option<u64>,
    /// A human-readable summary. For a violation, it lists the operations and their responses.
    pub words: String,
    /// For a violation, `words` split into operations and conclusion.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub violation: Option<Violation>,
    /// An error in the log indexes that the servers reported, although all responses were correct.
    pub wrong_hint: Option<String>,
    /// Why the history or its witness linearization is incomplete. If set, the check cannot pass.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub incomplete: Option<String>,
    /// Whether the client was an external script. A script may report `fail` for a write that took
    /// effect, so such responses cannot prove a violation.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_script: bool,
    /// How to fix the client, if a `fail` response left the verdict undecided.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_hint: Option<String>,
    /// The offset added to the history's timestamps to make those in `words` relative to the start
    /// of the run. `None` if they are relative to the start of the history.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub offset_us: Option<i64>,
    /// When the last operation involved in a violation completed, relative to the same origin as
    /// the timestamps in `words`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub violation_us: Option<u64>,
}

/// Operations whose responses contradict each other.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Violation {
    /// Each operation with its response and time.
    pub operations: Vec<String>,
    /// Why they have no valid linearization.
    pub conclusion: String,
}

impl Violation {
    /// A line for each operation, followed by the conclusion. The middle of a long list is left
    /// out.
    pub fn lines(&self) -> Vec<String> {
        const SHOWN_MAX: usize = 12;
        const HEAD_LINES: usize = 3;
        let mut lines = self.operations.clone();
        if let hidden @ 1.. = lines.len().saturating_sub(SHOWN_MAX) {
            let gap = format!("… {hidden} more operations, in history.jsonl …");
            lines.splice(HEAD_LINES..HEAD_LINES + hidden, [gap]);
        }
        if !self.conclusion.is_empty() {
            lines.push(self.conclusion.clone());
        }
        lines
    }
}

impl HistoryResult {
    /// The result of the check. It covers the servers' responses and the log indexes in them.
    pub fn result(&self) -> CheckResult {
        match (self.verdict, &self.wrong_hint, &self.incomplete) {
            (HistoryVerdict::Violation, ..) | (_, Some(_), _) => CheckResult::Fail,
            (HistoryVerdict::Linearizable, None, None) => CheckResult::Pass,
            _ => CheckResult::Unknown,
        }
    }

    /// The result as a sentence, including the reason if something is missing. A long violation is
    /// reduced to its conclusion.
    pub fn sentence(&self) -> String {
        const LINE_MAX: usize = 200;
        if let Some(violation) = &self.violation
            && LINE_MAX < self.words.len()
        {
            return violation.conclusion.clone();
        }
        match &self.incomplete {
            Some(why) if self.result() == CheckResult::Unknown => {
                format!("{}; but {why}", self.words)
            }
            _ => self.words.clone(),
        }
    }
}

/// The result of checking transactions, watches, leases and locks.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct StoreResult {
    /// The numbers of checked transactions, events and so on.
    pub checked: BTreeMap<String, u64>,
    /// The violations.
    pub violations: Vec<StoreViolation>,
}

/// A violation of a rule for transactions, watches, leases or locks.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct StoreViolation {
    /// The name of the rule, such as `missed_event`.
    pub rule: String,
    /// A human-readable description.
    pub text: String,
    /// The calls that demonstrate it, in human-readable form.
    pub calls: Vec<String>,
    /// When the last of these calls was invoked, relative to the start of the workload.
    pub at_us: u64,
}

impl StoreResult {
    /// The calls of each violation, one on each line, followed by the conclusion.
    pub fn account(&self) -> Vec<&str> {
        let lines =
            self.violations.iter().flat_map(|found| found.calls.iter().chain([&found.text]));
        lines.map(String::as_str).collect()
    }
}

/// What the run found in the Raft logs. Used to recheck them later.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct LogSummary {
    /// The nodes whose logs were read.
    pub nodes: Vec<u64>,
    /// The highest index up to which the logs were read.
    pub until: u64,
    /// The number of entries that are in at least two logs and equal in all of them.
    pub agree: u64,
    /// The number of acknowledged writes that are in a log at the right index.
    pub found: u64,
}

/// Which fault types a run did and did not exercise.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct Coverage {
    /// The number of faults of each type, by outcome.
    pub kinds: BTreeMap<FaultKind, OutcomeCounts>,
    /// The scenario's fault types that did not take effect, with the reasons.
    pub not_exercised: Vec<String>,
}

/// The moment at which a check first failed.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Symptom {
    /// The check.
    pub check: CheckId,
    /// The time on the monotonic clock. For a lost write, the time of its acknowledgement.
    pub mono_us: u64,
    /// The same time in UTC, for searching the node logs.
    pub wall: String,
}

impl Results {
    /// Parses the content of the file.
    pub fn parse(json: &[u8]) -> serde_json::Result<Self> {
        let mut results: Self = serde_json::from_slice(json)?;
        results.derive_fields();
        Ok(results)
    }

    /// Loads the results from a run directory. `None` if they are missing or corrupt.
    pub fn of_run(dir: &Path) -> Option<Self> {
        Self::parse(&std::fs::read(dir.join(FILE_NAME)).ok()?).ok()
    }

    /// Derives the fields that are not in the file.
    fn derive_fields(&mut self) {
        self.faults.sort_by_key(|fault| (fault.at_mono_us, fault.number));
        self.writes_lost = self.writes_lost.or_else(|| self.lists.as_ref()?.writes_lost());
        if self.version.is_none() {
            sentences::convert(self);
        }
        let has_code_of = |exit: ProgramExit| self.code == Some(exit.exit_code());
        self.exit = match self.verdict {
            VerdictWord::Pass => ProgramExit::Done,
            VerdictWord::Fail
                if has_code_of(ProgramExit::NotRecovered) && self.not_recovered == Some(true) =>
            {
                ProgramExit::NotRecovered
            }
            VerdictWord::TooSlow => ProgramExit::TooSlow,
            // Up to version 0.1.5, every failure was stored as `FAIL`.
            VerdictWord::Fail if has_code_of(ProgramExit::TooSlow) => ProgramExit::TooSlow,
            VerdictWord::Fail if has_code_of(ProgramExit::Crashed) => ProgramExit::Crashed,
            VerdictWord::Unsafe | VerdictWord::Fail => ProgramExit::Unsafe,
            _ if has_code_of(ProgramExit::Usage) => ProgramExit::Usage,
            _ => ProgramExit::Inconclusive,
        };
        if self.verdict == VerdictWord::Fail && has_code_of(self.exit) {
            self.verdict = VerdictWord::named(self.exit.word());
        }
        if let Some(calm) = &mut self.calm {
            calm.derive_fields();
        }
    }

    /// Sets all fields of the verdict.
    pub fn set_verdict(&mut self, exit: ProgramExit, why: String) {
        self.exit = exit;
        self.code = Some(exit.exit_code());
        self.why = why;
        self.verdict = VerdictWord::named(exit.word());
        self.not_recovered = Some(exit == ProgramExit::NotRecovered);
    }

    /// Records that the results could not be written. A pass becomes an internal error, because the
    /// run cannot be rechecked. Other verdicts are unchanged.
    pub fn not_written(&mut self, error: &str) {
        if self.exit == ProgramExit::Done {
            self.set_verdict(ProgramExit::Internal, error.to_owned());
        } else {
            self.why = format!("{}; and {error}", self.why);
        }
    }

    /// The results as one line of JSON.
    pub fn json(&self) -> String {
        serde_json::to_string(self).expect("plain data serializes to JSON")
    }

    /// Whether the system under test is not our server.
    pub fn is_foreign(&self) -> bool {
        self.system != SystemKind::Raft
    }

    /// Whether the workload that detects lost writes used our store's lists, whose writes are
    /// retried and deduplicated.
    pub fn has_session_lists(&self) -> bool {
        !self.is_foreign() && !self.load.as_ref().is_some_and(|load| load.portable)
    }

    /// The checks that failed, but that the system does not promise.
    pub fn not_promised(&self) -> impl Iterator<Item = &Check> {
        self.checks.iter().filter(|check| check.verdict == CheckResult::NotPromised)
    }

    /// The name and settings of a third-party system. `None` for our server.
    pub fn foreign_title(&self) -> Option<String> {
        self.is_foreign().then(|| system_title(self.system.name(), &self.settings))
    }

    /// The lengths of all outages, sorted.
    pub fn outages(&self) -> Vec<u64> {
        let mut outages: Vec<u64> = self.faults.iter().filter_map(FaultResult::outage_us).collect();
        outages.sort_unstable();
        outages
    }

    /// Why [`Self::outages`] is incomplete, if it is.
    pub fn outages_caveat(&self) -> Option<String> {
        let stalled = self
            .faults
            .iter()
            .filter(|fault| fault.has_evidence() && fault.workload_stalled)
            .count();
        (stalled > 0)
            .then(|| format!("the workload itself stalled during {}", counted(stalled, "fault")))
    }

    /// The reports of both workloads, `registers` and `lists`, where available.
    pub fn clients(&self) -> Vec<&LoadReport> {
        [&self.registers, &self.lists].into_iter().flatten().collect()
    }

    /// The distinct fault types, in order of first occurrence.
    pub fn kinds(&self) -> Vec<FaultKind> {
        let mut kinds = Vec::new();
        for fault in &self.faults {
            if !kinds.contains(&fault.kind) {
                kinds.push(fault.kind);
            }
        }
        kinds
    }
}

/// A system's name with its non-empty settings: `redis (APPENDFSYNC=always)`.
pub fn system_title(name: &str, settings: &BTreeMap<String, String>) -> String {
    // The results have a separate field for the binary.
    let set = settings.iter().filter(|(name, value)| !value.is_empty() && *name != "PROGRAM");
    let set: Vec<String> = set.map(|(name, value)| format!("{name}={value}")).collect();
    if set.is_empty() { name.to_owned() } else { format!("{name} ({})", set.join(", ")) }
}

/// Formats a value as text. Strings are not quoted.
pub fn value_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use raft_console::schema::assert_published;
    use schemars::generate::Contract;

    use super::*;

    #[test]
    fn verdict_round_trips() {
        use ProgramExit::{Crashed, Done, Inconclusive, NotRecovered, TooSlow, Unsafe};
        for exit in [Done, TooSlow, Inconclusive, NotRecovered, Crashed, Unsafe] {
            let mut results = Results::default();
            results.set_verdict(exit, String::new());
            assert_eq!(Results::parse(results.json().as_bytes()).unwrap().exit, exit);
        }
    }

    #[test]
    fn stored_failure_gets_its_specific_word() {
        for (code, word) in [(5, "UNSAFE"), (6, "TOO SLOW"), (9, "FAIL")] {
            let json = format!(r#"{{"verdict":"FAIL","code":{code}}}"#);
            assert_eq!(Results::parse(json.as_bytes()).unwrap().verdict.name(), word);
        }
    }

    #[test]
    fn schema_is_published() {
        assert_published::<Results>("results.schema.json", Contract::Serialize);
    }

    #[test]
    fn missing_or_unknown_verdict_does_not_pass() {
        for json in ["{}", r#"{"verdict":"FINE","code":0}"#] {
            assert_eq!(Results::parse(json.as_bytes()).unwrap().exit, ProgramExit::Inconclusive);
        }
    }
}
