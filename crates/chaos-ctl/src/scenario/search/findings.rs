//! The distinct violations that a search has found.

use std::path::PathBuf;

use chaos_files::check::{CheckId, CheckResult};
use chaos_files::results::Results;
use serde::Serialize;

use crate::events::counted;
use crate::exit::{ProgramExit, headline};
use crate::output::TextWidth;
use crate::verdict::suspects::rank;

/// The first run with a kind of violation.
#[derive(Debug, Serialize)]
pub(super) struct Finding {
    scenario: String,
    verdict: String,
    why: String,
    /// The directory of the run, and the command that repeats it.
    dir: PathBuf,
    again: String,
    /// The number of runs with this kind of violation.
    runs: u64,
    #[serde(skip)]
    exit: ProgramExit,
    /// The most concrete of the failed checks.
    check: Option<CheckId>,
}

#[derive(Debug, Default, Serialize)]
pub(super) struct Findings(Vec<Finding>);

impl Findings {
    /// Counts a failed run. Returns whether its kind of violation is new.
    pub(super) fn add(&mut self, results: &Results, dir: PathBuf) -> bool {
        let failed = results.checks.iter().filter(|check| check.verdict == CheckResult::Fail);
        let check = failed.map(|check| check.id).min_by_key(|id| rank(*id));
        if let Some(known) =
            self.0.iter_mut().find(|it| it.exit == results.exit && it.check == check)
        {
            known.runs += 1;
            return false;
        }
        self.0.push(Finding {
            scenario: results.scenario.clone(),
            verdict: results.verdict.to_string(),
            why: results.why.clone(),
            dir,
            again: results.command.clone(),
            runs: 1,
            exit: results.exit,
            check,
        });
        true
    }

    pub(super) fn count(&self) -> usize {
        self.0.len()
    }

    /// Whether the client or the laboratory has failed, and not the system.
    pub(super) fn has_error(&self) -> bool {
        self.0.iter().any(|finding| finding.exit < ProgramExit::NotRecovered)
    }

    /// The verdict of the gravest finding.
    pub(super) fn exit(&self) -> Option<ProgramExit> {
        self.0.iter().map(|finding| finding.exit).max()
    }

    pub(super) fn text(&self, width: TextWidth) -> String {
        let mut lines = vec!["\nfindings".to_owned()];
        for Finding { scenario, why, dir, runs, exit, .. } in &self.0 {
            let runs = counted(*runs, "run");
            lines.push(
                width.fold(&format!("  {}  {runs}, first {scenario}: {why}", headline(*exit)), 4),
            );
            lines.push(format!("    {}", dir.display()));
        }
        lines.join("\n")
    }
}

#[cfg(test)]
mod tests {
    use chaos_files::check::Check;

    use super::*;

    #[test]
    fn runs_with_the_same_failed_check_are_one_finding() {
        let mut findings = Findings::default();
        let mut add = |exit, id| {
            let checks = vec![Check::new(id, CheckResult::Fail, "", String::new())];
            findings.add(&Results { exit, checks, ..Results::default() }, PathBuf::new())
        };
        assert!(add(ProgramExit::Crashed, CheckId::NoCrash));
        assert!(add(ProgramExit::Unsafe, CheckId::NoWriteLost));
        assert!(!add(ProgramExit::Unsafe, CheckId::NoWriteLost));
        assert!(add(ProgramExit::Unsafe, CheckId::OneLeader));
        assert_eq!((findings.count(), findings.exit()), (3, Some(ProgramExit::Unsafe)));
    }
}
