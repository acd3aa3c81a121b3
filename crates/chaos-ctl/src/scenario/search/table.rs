//! The progress of a search, and the table of what it has tested.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chaos_files::check::{CheckId, CheckResult};
use chaos_files::results::Results;
use chaos_report::in_short;

use crate::events::{counted, grouped};
use crate::exit::{ProgramExit, headline};
use crate::output::TextWidth;
use crate::system::SystemFile;

/// The runs of a search that have found no violation.
#[derive(Debug, Default)]
pub(super) struct Table {
    /// The scenarios in the order of their first runs.
    rows: Vec<Row>,
    /// The scenarios that suit the system, and have not run yet.
    waiting: Vec<&'static str>,
    /// The checks that have passed in some run.
    passed: BTreeSet<&'static str>,
    /// The other checks, and the scenarios that do not suit the system, each with the reason.
    untested: BTreeMap<&'static str, String>,
}

#[derive(Debug, Default)]
struct Row {
    scenario: String,
    runs: u64,
    passed: u64,
    /// The faults that took effect, and the operations that were answered.
    faults: usize,
    operations: u64,
}

impl Table {
    pub(super) fn new(system: &SystemFile) -> Self {
        let untested = system.blind_spots().into_iter().map(|(what, why)| (what, why.to_owned()));
        let waiting = crate::plan::BUILTINS.map(|(name, _)| name).into();
        Self { untested: untested.collect(), waiting, ..Self::default() }
    }

    /// Records why a scenario does not suit the system.
    pub(super) fn leave_out(&mut self, scenario: &'static str, why: &str) {
        self.waiting.retain(|name| *name != scenario);
        self.untested.insert(scenario, why.to_owned());
    }

    pub(super) fn runs_of(&self, scenario: &str) -> u64 {
        self.rows.iter().find(|row| row.scenario == scenario).map_or(0, |row| row.runs)
    }

    pub(super) fn add(&mut self, results: &Results) {
        if results.exit == ProgramExit::Interrupted {
            return;
        }
        self.waiting.retain(|name| *name != results.scenario);
        let place = self.rows.iter().position(|row| row.scenario == results.scenario);
        let place = place.unwrap_or_else(|| {
            self.rows.push(Row { scenario: results.scenario.clone(), ..Row::default() });
            self.rows.len() - 1
        });
        let row = &mut self.rows[place];
        row.runs += 1;
        row.passed += u64::from(results.exit == ProgramExit::Done);
        row.faults += results.faults.iter().filter(|fault| fault.took_effect()).count();
        row.operations +=
            results.registers.iter().chain(&results.lists).map(|it| it.ok).sum::<u64>();
        let is_about_run = |id| matches!(id, CheckId::FaultsTookEffect | CheckId::EnoughLoad);
        for check in results.checks.iter().filter(|check| !is_about_run(check.id)) {
            let (title, why) = (check.id.title(), &check.evidence);
            match check.verdict {
                CheckResult::Pass => drop(self.passed.insert(title)),
                CheckResult::NotExercised => {
                    self.untested.entry(title).or_insert(why.clone());
                }
                CheckResult::NotPromised => {
                    self.untested
                        .insert(title, "it failed, but the system does not promise it".to_owned());
                }
                _ => (),
            }
        }
    }

    pub(super) fn exit(&self) -> ProgramExit {
        let has_passed = self.rows.iter().any(|row| row.passed > 0);
        if has_passed { ProgramExit::Done } else { ProgramExit::Inconclusive }
    }

    /// The table. Its last line begins with the verdict.
    pub(super) fn text(&self, exit: ProgramExit, system: &str, width: TextWidth) -> String {
        let mut lines =
            vec![format!("\n{:<18}  runs  inconclusive  faults  operations", "scenario")];
        lines.extend(self.rows.iter().map(|Row { scenario, runs, passed, faults, operations }| {
            let (open, operations) = (runs - passed, grouped(*operations));
            format!("{scenario:<18}  {runs:>4}  {open:>12}  {faults:>6}  {operations:>10}")
        }));
        let checked = self.passed.iter().filter(|title| !self.untested.contains_key(*title));
        let checked = checked.copied().collect::<Vec<_>>().join(", ");
        lines.extend(
            (!checked.is_empty())
                .then(|| format!("\n{}", width.fold(&format!("checked  {checked}"), 9))),
        );
        let mut reasons: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        let waiting = self.waiting.iter().map(|name| (name, "the search ended before their turn"));
        for (what, why) in
            self.untested.iter().map(|(what, why)| (what, why.as_str())).chain(waiting)
        {
            reasons.entry(why).or_default().push(what);
        }
        lines.extend((!reasons.is_empty()).then(|| "\nnot tested".to_owned()));
        lines.extend(
            reasons.iter().map(|(why, all)| width.fold(&format!("  {}: {why}", all.join(", ")), 4)),
        );
        let [runs, passed] = [|row: &Row| row.runs, |row: &Row| row.passed]
            .map(|count| self.rows.iter().map(count).sum::<u64>());
        let open = if passed < runs {
            format!("; {} of them proved nothing", runs - passed)
        } else {
            String::new()
        };
        let last =
            format!("{}  {system}  no violation in {}{open}", headline(exit), counted(runs, "run"));
        lines.push(format!("\n{}", width.fold(&last, 2)));
        lines.join("\n")
    }
}

/// The line for a run that has ended at this time of the search.
pub(super) fn progress(
    results: &Results,
    is_strict: bool,
    at: Duration,
    width: TextWidth,
) -> String {
    let (minutes, seconds) = (at.as_secs() / 60, at.as_secs() % 60);
    let strict = if is_strict { " with strict_names" } else { "" };
    let why = match results.exit {
        ProgramExit::Inconclusive => format!(": {}", in_short(&results.why)),
        _ => String::new(),
    };
    let (scenario, verdict) = (&results.scenario, headline(results.exit));
    width.fold(&format!("{minutes:>3}:{seconds:02}  {verdict}  {scenario}{strict}{why}"), 8)
}
