//! Reruns the checks of a saved run from its files, except those that need running nodes.

use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::path::Path;

use chaos_files::check::{Check, CheckResult};
use chaos_files::events::{Event, EventLine};
use chaos_files::load_report::LoadReport;
use chaos_files::results::Results;

use super::{checks, logs};
use crate::events::Summary;

/// Reruns the checks that need only the run's files. `from_history` holds those already decided by
/// its history.
pub(crate) fn recheck(dir: &Path, results: &Results, from_history: &[Check]) -> Vec<Check> {
    let mut repeated = from_history.to_vec();
    // In some runs from earlier versions, the list client did not read its writes back.
    let has_read_back = results.lists.as_ref().is_none_or(|lists| lists.verify.is_some());
    if has_read_back && from_history.is_empty() {
        repeated.extend(read_back(dir));
    }
    let logs = results.logs.as_ref();
    repeated.extend(logs.map(|kept| checks::check_log_matching(&logs::reread(kept, dir))));
    // For a third-party system, the built-in client takes the elections from the logs, not from the
    // states.
    if !results.is_foreign() || results.judgement.as_ref().is_some_and(|result| result.is_script) {
        repeated.push(checks::check_sampled_leaders(dir));
    }
    repeated.push(match summary(dir) {
        Ok(summary) => checks::no_crash(&summary),
        Err(evidence) => Check {
            verdict: CheckResult::Unknown,
            evidence,
            ..checks::no_crash(&Summary::default())
        },
    });
    repeated
}

/// Checks for lost and duplicate writes, using the list client's report.
fn read_back(dir: &Path) -> [Check; 2] {
    match lists(dir) {
        Ok(lists) => {
            let verify = lists.verify.as_ref();
            [
                checks::check_lost_writes(verify),
                checks::check_duplicate_writes(verify, lists.retries),
            ]
        }
        Err(reason) => {
            [checks::check_lost_writes(None), checks::check_duplicate_writes(None, 0)].map(
                |check| Check { verdict: CheckResult::Unknown, evidence: reason.clone(), ..check },
            )
        }
    }
}

/// The list client's report.
fn lists(dir: &Path) -> Result<LoadReport, String> {
    let path = dir.join("load/lists.json");
    let with_path = |error: &dyn std::fmt::Display| format!("{}: {error}", path.display());
    let text = std::fs::read_to_string(&path).map_err(|error| with_path(&error))?;
    LoadReport::parse(&text).map_err(|error| with_path(&error))
}

/// Summarises the last run's events. The file may also contain earlier runs. Fails if the last
/// run's start or end is missing.
fn summary(dir: &Path) -> Result<Summary, String> {
    let path = dir.join("events.jsonl");
    let with_path = |error: &dyn std::fmt::Display| format!("{}: {error}", path.display());
    let file = File::open(&path).map_err(|error| with_path(&error))?;
    let mut started = false;
    let mut ended = false;
    let mut summary = Summary::default();
    for line in BufReader::new(file).lines() {
        let line = line.map_err(|error| with_path(&error))?;
        let line: EventLine = serde_json::from_str(&line).map_err(|error| with_path(&error))?;
        match line.event {
            Event::Begin { .. } => {
                started = true;
                ended = false;
                summary = Summary::default();
            }
            Event::Stopped { .. } => ended = true,
            event => summary.record(&event),
        }
    }
    if started && ended {
        Ok(summary)
    } else {
        Err(with_path(&"the start or end of the run is missing"))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use chaos_files::check::CheckId::{self, NoCrash, NoWriteLost, NoWriteTwice, OneLeader};
    use chaos_files::results::{HistoryResult, SystemKind};

    use super::*;
    use crate::exit::ProgramExit;

    fn files(lists: &str, states: &str, events: &str) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("load")).unwrap();
        fs::write(dir.path().join("load/lists.json"), lists).unwrap();
        fs::write(dir.path().join("states.jsonl"), states).unwrap();
        fs::write(dir.path().join("events.jsonl"), events).unwrap();
        dir
    }

    fn verdicts(dir: &Path) -> Vec<(CheckResult, ProgramExit)> {
        let checks = recheck(dir, &Results::default(), &[]);
        checks.iter().map(|check| (check.verdict, check.exit())).collect()
    }

    fn lists(lost: u64, twice: u64) -> String {
        format!(
            "{{\"schema\":\"raft-bench/1\",\"ok\":500,\"retries\":3,\"ops_per_s\":1.0,\
             \"longest_gap_us\":0,\"latency_us\":{{\"p50\":1,\"p99\":2}},\"verify\":{{\"checked\":500,\
             \"lost\":{lost},\"applied_twice\":{twice},\"unexpected\":0,\"findings\":[]}}}}"
        )
    }

    const STATES: &str =
        "{\"mono_us\":1,\"node\":1,\"state\":\"up\",\"role\":\"leader\",\"term\":1}\n";
    const EVENTS: &str = "{\"kind\":\"begin\"}\n{\"kind\":\"stopped\"}\n";

    #[test]
    fn recheck_finds_violations_and_crashes() {
        let fine = files(&lists(0, 0), STATES, EVENTS);
        assert_eq!(verdicts(fine.path()), [(CheckResult::Pass, ProgramExit::Done); 4]);
        let two = format!("{STATES}{}", STATES.replace("\"node\":1", "\"node\":2"));
        let crash = EVENTS.replace("begin\"}", "begin\"}\n{\"kind\":\"crash\"}");
        let earlier = files(&lists(0, 0), STATES, &format!("{crash}{EVENTS}"));
        assert_eq!(verdicts(earlier.path())[3], (CheckResult::Pass, ProgramExit::Done));
        let damaged = files(&lists(7, 1), &two, &crash);
        let unsafe_ones = [(CheckResult::Fail, ProgramExit::Unsafe); 3];
        assert_eq!(verdicts(damaged.path())[..3], unsafe_ones);
        assert_eq!(verdicts(damaged.path())[3], (CheckResult::Fail, ProgramExit::Crashed));
    }

    #[test]
    fn recheck_follows_the_evidence_of_the_run() {
        let dir = files(&lists(0, 0), STATES, EVENTS);
        let ids = |is_read_back: bool, is_script, from_history: &[Check]| -> Vec<CheckId> {
            let mut lists = LoadReport::parse(&lists(0, 0)).unwrap();
            lists.verify.take_if(|_| !is_read_back);
            let results = Results {
                system: SystemKind::named("other"),
                lists: Some(lists),
                judgement: Some(HistoryResult { is_script, ..HistoryResult::default() }),
                ..Results::default()
            };
            recheck(dir.path(), &results, from_history).iter().map(|check| check.id).collect()
        };
        assert_eq!(ids(false, false, &[]), [NoCrash]);
        assert_eq!(ids(true, false, &[]), [NoWriteLost, NoWriteTwice, NoCrash]);
        assert_eq!(
            ids(true, true, &[checks::check_lost_writes(None)]),
            [NoWriteLost, OneLeader, NoCrash]
        );
    }

    /// A missing or truncated file must not pass.
    #[test]
    fn recheck_of_missing_files_is_unknown() {
        let empty = tempfile::tempdir().unwrap();
        assert_eq!(verdicts(empty.path()), [(CheckResult::Unknown, ProgramExit::Inconclusive); 4]);
        let (events, _) = EVENTS.split_once('\n').unwrap();
        let cut = files("{\"ok\":", "", events);
        assert_eq!(verdicts(cut.path()), [(CheckResult::Unknown, ProgramExit::Inconclusive); 4]);
    }
}
