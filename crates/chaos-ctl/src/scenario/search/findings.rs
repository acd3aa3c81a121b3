//! The distinct violations that a search has found.

use std::path::{Path, PathBuf};

use chaos_files::check::{Check, CheckId, CheckResult};
use chaos_files::results::Results;
use serde::Serialize;

use crate::events::counted;
use crate::exit::{ProgramExit, headline};
use crate::output::TextWidth;
use crate::verdict::suspects::rank;

/// The first run that showed a given type of violation.
#[derive(Debug, Serialize)]
pub(super) struct Finding {
    scenario: String,
    verdict: String,
    why: String,
    /// The run directory, and the command that reproduces the run.
    dir: PathBuf,
    again: String,
    /// The number of runs with this type of violation.
    runs: u64,
    #[serde(skip)]
    exit: ProgramExit,
    /// The failed check. `None` if the run ended for another reason.
    check: Option<CheckId>,
}

#[derive(Debug, Default, Serialize)]
pub(super) struct Findings(Vec<Finding>);

impl Findings {
    /// Counts a failed run for each of its failed checks. Returns whether one of them is new.
    pub(super) fn add(&mut self, results: &Results, dir: &Path) -> bool {
        let count_before = self.count();
        for (check, exit, reason) in violations(results) {
            match self.0.iter_mut().find(|known| known.exit == exit && known.check == check) {
                Some(known) => known.runs += 1,
                None => self.0.push(Finding {
                    scenario: results.scenario.clone(),
                    verdict: results.verdict.to_string(),
                    why: reason.to_owned(),
                    dir: dir.to_owned(),
                    again: results.command.clone(),
                    runs: 1,
                    exit,
                    check,
                }),
            }
        }
        count_before < self.count()
    }

    /// Whether earlier runs have already shown all violations of this run.
    pub(super) fn contains(&self, results: &Results) -> bool {
        violations(results).into_iter().all(|(check, exit, _)| {
            self.0.iter().any(|known| known.exit == exit && known.check == check)
        })
    }

    pub(super) fn count(&self) -> usize {
        self.0.len()
    }

    /// Whether the client or the harness failed, rather than the system.
    pub(super) fn has_error(&self) -> bool {
        self.0.iter().any(|finding| finding.exit < ProgramExit::NotRecovered)
    }

    /// The verdict of the most severe finding.
    pub(super) fn exit(&self) -> Option<ProgramExit> {
        self.0.iter().map(|finding| finding.exit).max()
    }

    pub(super) fn text(&self, width: TextWidth) -> String {
        let mut lines = vec!["\nfindings".to_owned()];
        for Finding { scenario, why: reason, dir, runs, exit, .. } in &self.0 {
            let runs = counted(*runs, "run");
            lines.push(
                width
                    .fold(&format!("  {}  {runs}, first {scenario}: {reason}", headline(*exit)), 4),
            );
            lines.push(format!("    {}", dir.display()));
        }
        lines.join("\n")
    }
}

/// The reason for a run's verdict, followed by any other failed safety checks.
fn violations(results: &Results) -> Vec<(Option<CheckId>, ProgramExit, &str)> {
    let mut failed: Vec<&Check> =
        results.checks.iter().filter(|check| check.verdict == CheckResult::Fail).collect();
    failed.sort_by_key(|check| rank(check.id));
    let first = (failed.first().map(|check| check.id), results.exit, results.why.as_str());
    let further = failed.iter().skip(1).filter(|check| check.code == ProgramExit::Unsafe);
    let further = further.map(|check| (Some(check.id), check.code, check.evidence.as_str()));
    [first].into_iter().chain(further).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_with_the_same_failed_check_are_one_finding() {
        let mut findings = Findings::default();
        let mut add = |exit, ids: &[CheckId]| {
            let checks = ids
                .iter()
                .map(|id| Check::new(*id, CheckResult::Fail, "", String::new()))
                .collect();
            findings.add(&Results { exit, checks, ..Results::default() }, Path::new(""))
        };
        assert!(add(ProgramExit::Crashed, &[CheckId::NoCrash, CheckId::Recovered]));
        assert!(add(ProgramExit::Unsafe, &[CheckId::NoWriteLost]));
        assert!(!add(ProgramExit::Unsafe, &[CheckId::NoWriteLost]));
        assert!(
            add(ProgramExit::Unsafe, &[CheckId::NoWriteLost, CheckId::OneLeader]),
            "a lost write does not hide other findings"
        );
        assert_eq!((findings.count(), findings.exit()), (3, Some(ProgramExit::Unsafe)));
    }
}
