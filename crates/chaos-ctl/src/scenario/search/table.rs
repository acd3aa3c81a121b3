//! Search progress, and the coverage table.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chaos_files::check::{CheckId, CheckResult};
use chaos_files::fault::FaultKind;
use chaos_files::results::Results;
use serde::Serialize;
use serde_json::{Value, json};

use super::order::candidates;
use crate::events::{counted, grouped};
use crate::exit::{ProgramExit, headline};
use crate::output::TextWidth;
use crate::system::{Promise, SystemFile};

/// What the runs of a search have tested, and what they have proved.
#[derive(Debug, Default)]
pub(super) struct Table {
    /// The scenarios in the order of their first runs.
    rows: Vec<Row>,
    /// The number of scenarios, including those that do not apply.
    candidates: usize,
    /// The applicable scenarios that have not run yet.
    waiting: Vec<&'static str>,
    /// The guarantees in the system file's `promises` that no run has confirmed or refuted yet.
    unproven: BTreeSet<Promise>,
    /// The checks that have passed in a conclusive run.
    passed: BTreeSet<&'static str>,
    /// The checks that have failed in some run.
    failed: BTreeSet<&'static str>,
    /// The remaining checks and the inapplicable scenarios, each with the reason.
    untested: BTreeMap<&'static str, String>,
    /// The first reason why the search cannot pass, whatever the other runs show.
    doubt: Option<String>,
}

#[derive(Debug, Default, Serialize)]
struct Row {
    scenario: String,
    runs: u64,
    inconclusive: u64,
    /// The number of effective faults and of successful operations.
    faults: usize,
    operations: u64,
}

impl Table {
    pub(super) fn new(system: &SystemFile) -> Self {
        let untested = system
            .adapter()
            .blind_spots(system)
            .into_iter()
            .map(|(subject, reason)| (subject, reason.to_owned()));
        let waiting: Vec<_> = candidates(system).collect();
        Self {
            untested: untested.collect(),
            candidates: waiting.len(),
            waiting,
            unproven: system.promises.clone(),
            ..Self::default()
        }
    }

    /// Records why a scenario does not apply to the system.
    pub(super) fn exclude(&mut self, scenario: &str, reason: &str) {
        for name in self.waiting.extract_if(.., |name| *name == scenario) {
            self.untested.insert(name, reason.to_owned());
        }
    }

    /// Keeps the search from passing.
    pub(super) fn doubt(&mut self, reason: String) {
        self.doubt.get_or_insert(reason);
    }

    pub(super) fn runs(&self) -> u64 {
        self.rows.iter().map(|row| row.runs).sum()
    }

    pub(super) fn is_unproven(&self, promise: Promise) -> bool {
        self.unproven.contains(&promise)
    }

    pub(super) fn add(&mut self, results: &Results) {
        if results.exit == ProgramExit::Interrupted {
            return;
        }
        self.waiting.retain(|name| *name != results.scenario);
        let index = self.rows.iter().position(|row| row.scenario == results.scenario);
        let index = index.unwrap_or_else(|| {
            self.rows.push(Row { scenario: results.scenario.clone(), ..Row::default() });
            self.rows.len() - 1
        });
        let row = &mut self.rows[index];
        row.runs += 1;
        row.inconclusive += u64::from(results.exit == ProgramExit::Inconclusive);
        row.faults += results.faults.iter().filter(|fault| fault.took_effect()).count();
        row.operations +=
            results.registers.iter().chain(&results.lists).map(|load| load.ok).sum::<u64>();
        if has_failed(results) {
            for check in results.checks.iter().filter(|check| check.verdict == CheckResult::Fail) {
                self.failed.insert(check.id.title());
                self.unproven.retain(|promise| promise.check() != check.id);
            }
        }
        if results.exit != ProgramExit::Done {
            return;
        }
        self.unproven.retain(|promise| !has_fault_for(*promise, results));
        let is_about_run = |id| matches!(id, CheckId::FaultsTookEffect | CheckId::EnoughLoad);
        for check in results.checks.iter().filter(|check| !is_about_run(check.id)) {
            let title = check.id.title();
            let reason = &check.evidence;
            match check.verdict {
                CheckResult::Pass => {
                    self.passed.insert(title);
                }
                CheckResult::NotExercised => {
                    self.untested.entry(title).or_insert(reason.clone());
                }
                CheckResult::NotPromised => {
                    self.untested
                        .insert(title, "it failed, but the system does not promise it".to_owned());
                }
                _ => (),
            }
        }
    }

    /// The verdict of a search without a finding.
    pub(super) fn exit(&self) -> ProgramExit {
        let has_passed = self.rows.iter().any(|row| row.inconclusive < row.runs);
        if has_passed && self.unproven.is_empty() && self.doubt.is_none() {
            ProgramExit::Done
        } else {
            ProgramExit::Inconclusive
        }
    }

    /// The checks and scenarios that have not run, each with the reason.
    fn not_tested(&self) -> impl Iterator<Item = (&str, &str)> {
        let waiting =
            self.waiting.iter().map(|name| (*name, "not reached before the search ended"));
        self.untested.iter().map(|(subject, reason)| (*subject, reason.as_str())).chain(waiting)
    }

    fn checked(&self) -> Vec<&str> {
        let never_failed = self.passed.difference(&self.failed);
        never_failed.filter(|title| !self.untested.contains_key(*title)).copied().collect()
    }

    pub(super) fn text(&self, width: TextWidth) -> String {
        let mut lines =
            vec![format!("\n{:<18}  runs  inconclusive  faults  operations", "scenario")];
        for Row { scenario, runs, inconclusive, faults, operations } in &self.rows {
            let operations = grouped(*operations);
            lines.push(format!(
                "{scenario:<18}  {runs:>4}  {inconclusive:>12}  {faults:>6}  {operations:>10}"
            ));
        }
        let checked = self.checked().join(", ");
        if !checked.is_empty() {
            lines.push(format!("\n{}", width.fold(&format!("checked  {checked}"), 9)));
        }
        let mut reasons: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (subject, reason) in self.not_tested() {
            reasons.entry(reason).or_default().push(subject);
        }
        if !reasons.is_empty() {
            lines.push("\nnot tested".to_owned());
        }
        lines.extend(
            reasons
                .iter()
                .map(|(reason, all)| width.fold(&format!("  {}: {reason}", all.join(", ")), 4)),
        );
        lines.join("\n")
    }

    /// The number of runs, and what remains untested.
    pub(super) fn summary(&self) -> String {
        let mut parts = vec![counted(self.runs(), "run")];
        let inconclusive: u64 = self.rows.iter().map(|row| row.inconclusive).sum();
        if inconclusive > 0 {
            parts.push(format!("{inconclusive} inconclusive"));
        }
        parts.extend(self.unproven.iter().map(|promise| missing_proof(*promise).to_owned()));
        parts.extend(self.doubt.clone());
        if self.rows.len() < self.candidates {
            parts.push(format!(
                "{} of {} scenarios did not run",
                self.candidates - self.rows.len(),
                self.candidates
            ));
        }
        parts.join("; ")
    }

    pub(super) fn json(&self) -> Value {
        json!({
            "scenarios": self.rows,
            "checked": self.checked(),
            "not_tested": self.not_tested().collect::<BTreeMap<_, _>>(),
            "unproven": self.unproven,
        })
    }
}

/// Whether a run's verdict is worse than inconclusive. Verdicts are ordered by severity.
pub(super) fn has_failed(results: &Results) -> bool {
    ProgramExit::Interrupted < results.exit
}

/// Whether a run included the type of fault that tests this guarantee. With fewer than three nodes,
/// linearizability does not require a partition.
fn has_fault_for(promise: Promise, results: &Results) -> bool {
    let had = |kind| results.faults.iter().any(|fault| fault.kind == kind && fault.took_effect());
    match promise {
        Promise::Durable => had(FaultKind::PowerLoss),
        Promise::Integrity => had(FaultKind::BitFlip),
        Promise::Linearizable => results.nodes.len() < 3 || had(FaultKind::Partition),
    }
}

fn missing_proof(promise: Promise) -> &'static str {
    match promise {
        Promise::Durable => "no conclusive run tested `durable` with a power loss",
        Promise::Integrity => "no conclusive run tested `integrity` with a bit flip",
        Promise::Linearizable => "no conclusive run tested `linearizable` with a partition",
    }
}

/// The progress line for a run.
pub(super) fn progress(results: &Results, is_strict: bool) -> String {
    let strict = if is_strict { " with strict_renames" } else { "" };
    let unpromised =
        results.checks.iter().filter(|check| check.verdict == CheckResult::NotPromised);
    let unpromised: Vec<&str> = unpromised.map(|check| check.id.title()).collect();
    let reason = match results.exit {
        ProgramExit::Inconclusive | ProgramExit::Interrupted => format!(": {}", results.why),
        _ if unpromised.is_empty() => String::new(),
        _ => format!("; failed, but not promised: {}", unpromised.join(", ")),
    };
    let scenario = &results.scenario;
    let verdict = headline(results.exit);
    format!("{verdict}  {scenario}{strict}{reason}")
}

/// A line prefixed with the elapsed search time.
pub(super) fn timed(at: Duration, text: &str, width: TextWidth) -> String {
    width.fold(&format!("{:>3}:{:02}  {text}", at.as_secs() / 60, at.as_secs() % 60), 8)
}

#[cfg(test)]
mod tests {
    use chaos_files::check::Check;
    use chaos_files::fault::{FaultOutcome, FaultResult};

    use super::*;

    fn run(kind: FaultKind, exit: ProgramExit) -> Results {
        let fault =
            FaultResult { kind, outcome: FaultOutcome::Installed, ..FaultResult::default() };
        Results {
            scenario: kind.to_string(),
            nodes: vec![1, 2, 3],
            faults: vec![fault],
            exit,
            ..Results::default()
        }
    }

    #[test]
    fn a_check_that_has_failed_once_is_neither_checked_nor_untested() {
        let mut table = Table::new(&SystemFile::default());
        for (exit, verdict) in
            [(ProgramExit::Done, CheckResult::Pass), (ProgramExit::Unsafe, CheckResult::Fail)]
        {
            let checks = vec![Check::new(CheckId::NoWriteLost, verdict, "", String::new())];
            table.add(&Results { checks, ..run(FaultKind::Kill, exit) });
        }
        assert!(table.checked().is_empty() && !table.is_unproven(Promise::Durable));
    }

    #[test]
    fn the_line_of_a_run_names_a_failed_check_that_is_not_promised() {
        let check = Check::new(CheckId::Linearizable, CheckResult::NotPromised, "", String::new());
        let results = Results { checks: vec![check], ..run(FaultKind::Kill, ProgramExit::Done) };
        let line = progress(&results, false);
        assert!(line.ends_with("kill; failed, but not promised: linearizable"), "{line}");
    }

    #[test]
    fn a_search_passes_only_if_each_promise_had_a_conclusive_run() {
        let mut table = Table::new(&SystemFile::default());
        for (kind, exit, verdict) in [
            (FaultKind::Kill, ProgramExit::Done, ProgramExit::Inconclusive),
            (FaultKind::PowerLoss, ProgramExit::Inconclusive, ProgramExit::Inconclusive),
            (FaultKind::Partition, ProgramExit::Done, ProgramExit::Inconclusive),
            (FaultKind::PowerLoss, ProgramExit::Done, ProgramExit::Done),
        ] {
            table.add(&run(kind, exit));
            assert_eq!(table.exit(), verdict, "{}", table.summary());
        }
        let not_run = format!(
            "{} of {} scenarios did not run",
            candidates(&SystemFile::default()).count() - 3,
            candidates(&SystemFile::default()).count()
        );
        assert_eq!(table.summary(), format!("4 runs; 1 inconclusive; {not_run}"));
    }
}
