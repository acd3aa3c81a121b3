//! The checks of a run. Each check has a name, a method, a result, and the evidence for the result.

use std::io::{BufRead as _, BufReader};
use std::path::Path;

use chaos_files::check::{Check, CheckId, CheckResult};
use chaos_files::load_report::{LoadReport, Verification, VerifyResult};
use chaos_files::states::{Role, StateLine};
use raft_console::units::HumanDuration;

use super::fault_results::PauseSpreads;
use super::findings::{Evidence, NO_FAULTS, RunDescription, WRITES_MIN};
use super::history::CheckedHistory;
use super::logs::Logs;
use super::{coverage, load, served};
use crate::events::{HumanMicros, Summary, counted, grouped, micros};
use crate::exit::ProgramExit;
use crate::supervisor::HashComparison;
use crate::system::adapter::Leaders;
use crate::system::benches::APPEND_TO_LISTS;

/// All checks, the most important first.
pub(super) fn all(evidence: &Evidence<'_>, pauses: PauseSpreads) -> Vec<Check> {
    let mut checks = vec![
        linearizable(evidence),
        nothing_lost(evidence),
        nothing_twice(evidence),
        one_leader(evidence),
        equal_states(evidence),
        logs_agree(evidence),
        no_crash(&evidence.findings.summary),
        recovered(evidence),
        coverage::faults_took_effect(evidence),
        load::enough_load(evidence),
    ];
    checks.extend(served::every_request_served(evidence));
    checks.extend(load::fast_enough(evidence, pauses));
    checks
}

/// A check for which the system gives no evidence.
pub(super) fn not_exercised(id: CheckId, why: &str) -> Check {
    Check::new(id, CheckResult::NotExercised, "not checked", why.to_owned())
}

fn linearizable(evidence: &Evidence<'_>) -> Check {
    let id = CheckId::Linearizable;
    let how = "searches for an order of all operations on shared keys that explains every response and \
         its timing; if the responses carry log indexes, tries that order first";
    let lists = evidence.findings.clients.lists.as_ref();
    let (verdict, evidence) =
        match (evidence.judged, lists.and_then(|report| report.verify.as_ref())) {
            (_, Some(Verification::Done(found))) if found.wrong_reads > 0 => {
                let reads = counted(found.wrong_reads, "final read");
                // The findings list lost or incorrect writes first, and another check reports
                // those.
                let has_wrong_writes = found.lost + found.unexpected + found.applied_twice > 0;
                let example = match found.findings.first() {
                    Some(finding) if !has_wrong_writes => format!(": {finding}"),
                    _ => String::new(),
                };
                (CheckResult::Fail, format!("{reads} missed an acknowledged write{example}"))
            }
            (CheckedHistory::Missing(why), _) => (CheckResult::Unknown, why.clone()),
            (CheckedHistory::Checked(judgement, _), _) => {
                (judgement.result(), judgement.sentence())
            }
        };
    Check::new(id, verdict, how, evidence)
}

fn nothing_lost(evidence: &Evidence<'_>) -> Check {
    let check = check_lost_writes(
        evidence.findings.clients.lists.as_ref().and_then(|report| report.verify.as_ref()),
    );
    let RunDescription { system, scenario, .. } = &evidence.findings.run;
    let benches = system.adapter().benches(&system.file, &scenario.load, scenario.nodes.into());
    let how = benches.traced.method;
    Check { how: how.to_owned(), ..check }
}

/// The number of acknowledged writes that are missing. `None` if the writes were not read back.
pub(super) fn writes_lost(evidence: &Evidence<'_>) -> Option<u64> {
    let lists = evidence.findings.clients.lists.as_ref();
    lists.and_then(LoadReport::writes_lost)
}

/// Checks for lost writes, using the list client's final read-back.
pub(super) fn check_lost_writes(verify: Option<&Verification>) -> Check {
    let id = CheckId::NoWriteLost;
    let how = APPEND_TO_LISTS.method;
    let (verdict, evidence) = match verify {
        Some(Verification::Done(found)) => {
            let VerifyResult { checked, lost, applied_twice, unexpected, findings, .. } = found;
            if lost + unexpected > 0 {
                let first = findings.first().map_or("", String::as_str);
                let others = [(applied_twice, "applied twice"), (unexpected, "other errors")];
                let others = others.iter().filter(|(count, _)| **count > 0);
                let others = others.map(|(count, what)| format!(", {count} {what}"));
                let lost = counted(*lost, "acknowledged write");
                let others: String = others.collect();
                (CheckResult::Fail, format!("{lost} lost{others}: {first}"))
            } else if *checked < WRITES_MIN {
                let description = format!(
                    "0 of {checked} acknowledged writes lost, but a pass needs {WRITES_MIN} writes"
                );
                (CheckResult::Unknown, description)
            } else {
                (CheckResult::Pass, format!("0 of {} acknowledged writes lost", grouped(*checked)))
            }
        }
        Some(Verification::Undone(error)) => {
            (CheckResult::Unknown, format!("the writes could not be read back: {error}"))
        }
        None => (CheckResult::Unknown, "the writes were not read back".to_owned()),
    };
    Check::new(id, verdict, how, evidence)
}

fn nothing_twice(evidence: &Evidence<'_>) -> Check {
    if let Some(why) = evidence.findings.run.system.adapter().cannot_check(CheckId::NoWriteTwice) {
        return not_exercised(CheckId::NoWriteTwice, why);
    }
    let lists = evidence.findings.clients.lists.as_ref();
    check_duplicate_writes(
        lists.and_then(|report| report.verify.as_ref()),
        lists.map_or(0, |report| report.retries),
    )
}

/// Checks for duplicate writes, using the list client's final read-back.
pub(super) fn check_duplicate_writes(verify: Option<&Verification>, retries: u64) -> Check {
    let id = CheckId::NoWriteTwice;
    let how = "no list may contain a write twice; clients retry writes with the same session and \
         sequence number";
    let (verdict, evidence) = match verify {
        Some(Verification::Done(VerifyResult { applied_twice: 0, checked, .. })) => (
            CheckResult::Pass,
            format!("0 of {}, with {}", grouped(*checked), counted(retries, "retry")),
        ),
        Some(Verification::Done(VerifyResult { applied_twice, findings, .. })) => {
            let first = findings.first().map_or("", String::as_str);
            (CheckResult::Fail, format!("{applied_twice} applied twice. {first}"))
        }
        Some(Verification::Undone(_)) | None => {
            (CheckResult::Unknown, "the lists were not read".to_owned())
        }
    };
    Check::new(id, verdict, how, evidence)
}

fn one_leader(evidence: &Evidence<'_>) -> Check {
    let run = &evidence.findings.run;
    let id = CheckId::OneLeader;
    if !run.has_terms {
        return not_exercised(id, "the client does not report `term`");
    }
    let (verdict, evidence) = match run.system.file.adapter().logged_leaders(&run.config) {
        None => return one_leader_of(evidence.dir),
        Some(Err(why)) => (CheckResult::Unknown, why),
        Some(Ok(leaders)) if leaders.is_empty() => {
            (CheckResult::Unknown, "the logs show no successful election".to_owned())
        }
        Some(Ok(leaders)) => {
            let terms = counted(leaders.len(), "term");
            let passed = format!("{terms} with one leader each, according to the logs");
            two_leaders(&leaders).unwrap_or((CheckResult::Pass, passed))
        }
    };
    Check::new(id, verdict, "reads all successful elections from the node logs", evidence)
}

/// Checks Election Safety (at most one leader per term) against the samples in `states.jsonl`.
pub(super) fn one_leader_of(dir: &Path) -> Check {
    let id = CheckId::OneLeader;
    let how = "polls every node for its role and term at least ten times a second";
    let SeenLeaders { leaders, samples, .. } = match SeenLeaders::read(dir) {
        Ok(seen) => seen,
        Err(why) => return Check::new(id, CheckResult::Unknown, how, why),
    };
    let (verdict, evidence) = match two_leaders(&leaders) {
        Some(failed) => failed,
        None if leaders.is_empty() => {
            (CheckResult::Unknown, "no node reported that it was leader".to_owned())
        }
        None => {
            let terms = counted(leaders.len(), "term");
            let samples = counted(samples, "sample");
            (CheckResult::Pass, format!("{terms} with one leader each, in {samples}"))
        }
    };
    Check::new(id, verdict, how, evidence)
}

/// The leaders in `states.jsonl`.
#[derive(Default)]
pub(super) struct SeenLeaders {
    leaders: Leaders,
    samples: u64,
    /// When a term first had a second leader.
    pub(super) second_us: Option<u64>,
}

impl SeenLeaders {
    pub(super) fn read(dir: &Path) -> Result<Self, String> {
        let path = dir.join("states.jsonl");
        let mut seen = Self::default();
        let with_path = |error: &dyn std::fmt::Display| format!("{}: {error}", path.display());
        let file = std::fs::File::open(&path).map_err(|error| with_path(&error))?;
        for line in BufReader::new(file).lines() {
            let line = line.map_err(|error| with_path(&error))?;
            let state: StateLine =
                serde_json::from_str(&line).map_err(|error| with_path(&error))?;
            if state.is_incomplete() {
                return Err(with_path(&"a line is incomplete"));
            }
            seen.samples += 1;
            if state.role == Role::Leader {
                let nodes = seen.leaders.entry(state.term).or_default();
                nodes.insert(state.node);
                if nodes.len() > 1 {
                    seen.second_us.get_or_insert(state.mono_us);
                }
            }
        }
        Ok(seen)
    }
}

/// The failed result if a term has several leaders.
fn two_leaders(leaders: &Leaders) -> Option<(CheckResult, String)> {
    let (term, nodes) = leaders.iter().find(|(_, nodes)| nodes.len() > 1)?;
    let one = nodes.first()?;
    let other = nodes.last()?;
    Some((CheckResult::Fail, format!("n{one} and n{other} were both leaders in term {term}")))
}

const HOW_HASHES: &str = "compares the nodes' state hashes at the same index";

fn equal_states(evidence: &Evidence<'_>) -> Check {
    let id = CheckId::EqualStates;
    let how = "compares the nodes' state hashes at the same index, during the run and at its end, and \
         then all keys and values on every node";
    let findings = evidence.findings;
    if let Some((_, divergence)) = &findings.summary.first_divergence {
        return Check::new(id, CheckResult::Fail, HOW_HASHES, divergence.clone());
    }
    let Some(contents) = &findings.contents else { return equal_hashes(evidence) };
    let contents_read: Vec<_> = contents.values().collect();
    let unread = contents.iter().find_map(|(id, read)| Some((id, read.as_ref().err()?)));
    let differ = contents_read.windows(2).any(|pair| pair[0] != pair[1]);
    let keys =
        contents_read.first().and_then(|read| read.as_ref().ok()).map_or(0, |content| content.keys);
    let compared = findings.hashes.is_equal();
    let read = if unread.is_some() || contents_read.is_empty() {
        ContentComparison::NotAll
    } else if differ {
        ContentComparison::Differ
    } else {
        ContentComparison::Alike
    };
    let verdict = alike(findings.cluster, compared, read);
    let contents = match unread {
        Some((id, error)) => format!("{id} could not be read: {error}"),
        None if differ => "the nodes hold different keys or values".to_owned(),
        None => format!("all nodes have the same {} keys and values", grouped(keys)),
    };
    let evidence = format!("{}; {contents}", findings.hashes);
    Check::new(id, verdict, how, evidence)
}

/// Checks for equal states when only the nodes' hashes are known.
fn equal_hashes(evidence: &Evidence<'_>) -> Check {
    let findings = evidence.findings;
    let id = CheckId::EqualStates;
    let verdict = match findings.hashes {
        HashComparison::NotReported => {
            return not_exercised(id, "the client does not report `applied` and `hash`");
        }
        HashComparison::Equal { .. } => CheckResult::Pass,
        HashComparison::Different | HashComparison::NotCompared => CheckResult::Unknown,
    };
    Check::new(id, verdict, HOW_HASHES, findings.hashes.to_string())
}

/// The result of reading all keys and values from every node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ContentComparison {
    Alike,
    Differ,
    NotAll,
}

/// Whether the states are equal. Nodes without a common index may still be applying entries, so a
/// difference between them proves nothing.
fn alike(cluster: ProgramExit, compared: bool, read: ContentComparison) -> CheckResult {
    match (cluster, compared, read) {
        (ProgramExit::Unsafe, ..) | (_, true, ContentComparison::Differ) => CheckResult::Fail,
        (ProgramExit::Inconclusive | ProgramExit::Degraded | ProgramExit::Interrupted, ..)
        | (_, false, _)
        | (_, true, ContentComparison::NotAll) => CheckResult::Unknown,
        (_, true, ContentComparison::Alike) => CheckResult::Pass,
    }
}

fn logs_agree(evidence: &Evidence<'_>) -> Check {
    match &evidence.findings.logs {
        Ok((logs, _)) => logs_agree_of(logs),
        Err(why) => not_exercised(CheckId::LogsAgree, why),
    }
}

pub(super) fn logs_agree_of(logs: &Logs) -> Check {
    let id = CheckId::LogsAgree;
    let how = "reads the Raft logs of the stopped nodes: they must have the same entry at each index, \
         and each acknowledged write at the index given in its response";
    let (verdict, description) = match (&logs.wrong, &logs.unread) {
        (Some(wrong), _) => (CheckResult::Fail, wrong.clone()),
        (None, Some(unread)) => (CheckResult::Unknown, unread.clone()),
        (None, None) if logs.agree == 0 => {
            (CheckResult::Unknown, "the logs have no common index".to_owned())
        }
        (None, None) => {
            let agree = grouped(logs.agree);
            let found = grouped(logs.found);
            // The log of a node that has just taken a snapshot may be empty.
            let nodes = logs.nodes.values().filter(|bounds| **bounds != (0, 0)).count();
            (
                CheckResult::Pass,
                format!(
                    "{agree} matching entries in {nodes} logs, with {found} acknowledged writes"
                ),
            )
        }
    };
    Check::new(id, verdict, how, description)
}

pub(super) fn no_crash(summary: &Summary) -> Check {
    let Summary { crashes, hung, .. } = *summary;
    let id = CheckId::NoCrash;
    let how = "a process may exit only because of a fault, and must exit promptly on SIGTERM";
    if summary.blames_filter() {
        let why =
            format!("{}; a handler with SA_RESTART avoids that", chaos_intercept::INTERRUPTED);
        let evidence = format!("{}, but {why}", counted(crashes, "unexpected exit"));
        return Check::new(id, CheckResult::Unknown, how, evidence);
    }
    let verdict = if crashes + hung == 0 { CheckResult::Pass } else { CheckResult::Fail };
    let killed = match hung {
        0 => String::new(),
        _ => format!(", {hung} killed after ignoring SIGTERM"),
    };
    let first =
        summary.first_crash.as_ref().map(|(_, what)| format!("; {what}")).unwrap_or_default();
    let evidence = format!("{}{killed}{first}", counted(crashes, "unexpected exit"));
    Check::new(id, verdict, how, evidence)
}

fn recovered(evidence: &Evidence<'_>) -> Check {
    let halted = |code| evidence.findings.halts.iter().any(|halt| halt.code == code);
    let late =
        evidence.findings.cluster == ProgramExit::NotRecovered || halted(ProgramExit::NotRecovered);
    let times: Vec<u64> = evidence.faults.iter().filter_map(|fault| fault.whole_us).collect();
    let run = &evidence.findings.run;
    let bound =
        run.scenario.expect.recovered_within.filter(|_| run.system.file.own_timeout().is_none());
    let check = recovered_of(late, &times, bound);
    if halted(ProgramExit::Crashed) && check.verdict == CheckResult::Pass {
        let evidence = "the run ended early, because a node exited unexpectedly".to_owned();
        return Check { verdict: CheckResult::Unknown, evidence, ..check };
    }
    if evidence.is_calm() && !late {
        return Check {
            verdict: CheckResult::NotExercised,
            evidence: NO_FAULTS.to_owned(),
            ..check
        };
    }
    check
}

/// `late` is true if the cluster was unhealthy at the end. `times` has the time from each fault
/// until the cluster was healthy again.
fn recovered_of(late: bool, times: &[u64], bound: Option<HumanDuration>) -> Check {
    let id = CheckId::Recovered;
    let how = "after each fault, or after the last one, all nodes must be up and serving again";
    let (verdict, evidence, code) = match (late, times.iter().copied().max()) {
        (true, _) => (
            CheckResult::Fail,
            "the cluster did not become healthy in time".to_owned(),
            ProgramExit::NotRecovered,
        ),
        (false, Some(longest)) => {
            let description = format!(
                "{}, at most {} after the fault",
                counted(times.len(), "time"),
                HumanMicros(longest)
            );
            let over = bound.is_some_and(|bound| micros(bound.0) < longest);
            let expected = bound.map(|bound| format!("; expected: {bound}")).unwrap_or_default();
            (
                if over { CheckResult::Fail } else { CheckResult::Pass },
                description + &expected,
                ProgramExit::TooSlow,
            )
        }
        (false, None) => (
            CheckResult::Unknown,
            "the cluster was never healthy after a fault".to_owned(),
            ProgramExit::NotRecovered,
        ),
    };
    Check { code, ..Check::new(id, verdict, how, evidence) }
}

#[cfg(test)]
mod tests {
    use chaos_files::check::BusyMachine;

    use super::*;

    #[test]
    fn equal_states_needs_a_common_index() {
        assert_eq!(alike(ProgramExit::Done, true, ContentComparison::Differ), CheckResult::Fail);
        assert_eq!(alike(ProgramExit::Done, true, ContentComparison::Alike), CheckResult::Pass);
        assert_eq!(
            alike(ProgramExit::Unsafe, false, ContentComparison::NotAll),
            CheckResult::Fail,
            "the hashes differ"
        );
        for (cluster, compared, read) in [
            (ProgramExit::Done, false, ContentComparison::Differ),
            (ProgramExit::Degraded, false, ContentComparison::Differ),
            (ProgramExit::Done, false, ContentComparison::Alike),
            (ProgramExit::Done, true, ContentComparison::NotAll),
            (ProgramExit::Inconclusive, true, ContentComparison::Alike),
        ] {
            assert_eq!(
                alike(cluster, compared, read),
                CheckResult::Unknown,
                "{cluster:?} {read:?}"
            );
        }
    }

    #[test]
    fn a_slow_cluster_on_a_busy_machine_proves_nothing() {
        let busy = BusyMachine::of(63, 2, 3);
        let excused = |late| {
            let mut check = recovered_of(late, &[2_100_000], "2s".parse().ok());
            check.excuse(busy);
            (check.exit(), check.evidence)
        };
        let (code, evidence) = excused(false);
        assert_eq!(code, ProgramExit::Inconclusive);
        let expected = "but other processes used 63 % of the CPU time";
        assert!(evidence.ends_with(expected), "{evidence}");
        assert_eq!(excused(true).0, ProgramExit::NotRecovered);
    }

    #[test]
    fn recovery_late_or_missing() {
        let bound = "2s".parse().ok();
        let judged = |late, times: &[u64], bound| recovered_of(late, times, bound).exit();
        assert_eq!(judged(false, &[900_000, 1_900_000], bound), ProgramExit::Done);
        assert_eq!(judged(false, &[2_100_000, 900_000], bound), ProgramExit::TooSlow, "any fault");
        assert_eq!(judged(false, &[2_100_000], None), ProgramExit::Done);
        assert_eq!(judged(true, &[900_000], None), ProgramExit::NotRecovered);
        assert_eq!(judged(false, &[], bound), ProgramExit::Inconclusive);
    }
}
