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
        no_lost_writes(evidence),
        no_duplicate_writes(evidence),
        one_leader(evidence),
        equal_states(evidence),
        logs_agree(evidence),
        no_crash(&evidence.findings.summary),
        recovered(evidence),
        coverage::faults_took_effect(evidence.findings),
        load::enough_load(evidence),
    ];
    checks.extend(no_panic(evidence));
    checks.extend(unchecked_catch_up(evidence));
    checks.extend(served::every_request_served(evidence));
    checks.extend(load::short_outages(evidence, pauses));
    checks
}

/// A check for which the system gives no evidence.
pub(super) fn not_exercised(id: CheckId, reason: &str) -> Check {
    Check::new(id, CheckResult::NotExercised, "not checked", reason.to_owned())
}

fn linearizable(evidence: &Evidence<'_>) -> Check {
    let id = CheckId::Linearizable;
    let method = "searches for an order of all operations on shared keys that explains every \
         response and its timing; if the responses carry log indexes, tries that order first";
    let lists = evidence.findings.clients.lists.as_ref();
    let (verdict, evidence) =
        match (evidence.checked, lists.and_then(|report| report.verify.as_ref())) {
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
            (CheckedHistory::Missing(reason), _) => (CheckResult::Unknown, reason.clone()),
            (CheckedHistory::Checked(judgement, _), _) => {
                (judgement.result(), judgement.sentence())
            }
        };
    Check::new(id, verdict, method, evidence)
}

fn no_lost_writes(evidence: &Evidence<'_>) -> Check {
    let check = check_lost_writes(
        evidence.findings.clients.lists.as_ref().and_then(|report| report.verify.as_ref()),
    );
    let RunDescription { system, scenario, .. } = &evidence.findings.run;
    let benches = system.adapter().benches(&system.file, &scenario.load, scenario.nodes.into());
    let method = benches.traced.method;
    Check { how: method.to_owned(), ..check }
}

/// The number of acknowledged writes that are missing. `None` if the writes were not read back.
pub(super) fn writes_lost(evidence: &Evidence<'_>) -> Option<u64> {
    let lists = evidence.findings.clients.lists.as_ref();
    lists.and_then(LoadReport::writes_lost)
}

/// Checks for lost writes, using the final read-back by the list client (the benchmark that never
/// overwrites its writes).
pub(super) fn check_lost_writes(verify: Option<&Verification>) -> Check {
    let id = CheckId::NoWriteLost;
    let method = APPEND_TO_LISTS.method;
    let (verdict, evidence) = match verify {
        Some(Verification::Done(found)) => {
            let VerifyResult { checked, lost, applied_twice, unexpected, findings, .. } = found;
            if lost + unexpected > 0 {
                let first = findings.first().map_or("", String::as_str);
                let others = [(applied_twice, "applied twice"), (unexpected, "other errors")];
                let others = others.iter().filter(|(count, _)| **count > 0);
                let others = others.map(|(count, label)| format!(", {count} {label}"));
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
    Check::new(id, verdict, method, evidence)
}

fn no_duplicate_writes(evidence: &Evidence<'_>) -> Check {
    if let Some(reason) =
        evidence.findings.run.system.adapter().check_skip_reason(CheckId::NoWriteTwice)
    {
        return not_exercised(CheckId::NoWriteTwice, reason);
    }
    if evidence.findings.run.scenario.load.portable {
        return not_exercised(CheckId::NoWriteTwice, "a portable workload has no lists");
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
    let method = "no list may contain a write twice; clients retry writes with the same session \
         and sequence number";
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
    Check::new(id, verdict, method, evidence)
}

fn one_leader(evidence: &Evidence<'_>) -> Check {
    let run = &evidence.findings.run;
    let id = CheckId::OneLeader;
    if !run.has_terms {
        return not_exercised(id, "the client does not report `term`");
    }
    let (verdict, evidence) = match run.system.file.adapter().logged_leaders(&run.config) {
        None => return check_sampled_leaders(evidence.dir),
        Some(Err(reason)) => (CheckResult::Unknown, reason),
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
pub(super) fn check_sampled_leaders(dir: &Path) -> Check {
    let id = CheckId::OneLeader;
    let method = "polls every node for its role and term at least ten times a second";
    let SeenLeaders { leaders, samples, .. } = match SeenLeaders::read(dir) {
        Ok(seen) => seen,
        Err(reason) => return Check::new(id, CheckResult::Unknown, method, reason),
    };
    let (verdict, evidence) = match two_leaders(&leaders) {
        Some(failed) => failed,
        None if leaders.is_empty() => {
            (CheckResult::Unknown, "no recorded sample shows a leader".to_owned())
        }
        None => {
            let terms = counted(leaders.len(), "term");
            let samples = counted(samples, "sample");
            (CheckResult::Pass, format!("{terms} with one leader each, in {samples}"))
        }
    };
    Check::new(id, verdict, method, evidence)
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

const HASH_METHOD: &str = "compares the nodes' state hashes at the same index";

fn equal_states(evidence: &Evidence<'_>) -> Check {
    let id = CheckId::EqualStates;
    let method = "compares the nodes' state hashes at the same index, during the run and at its \
         end, and then all keys and values on every node";
    let findings = evidence.findings;
    if let Some((_, divergence)) = &findings.summary.first_divergence {
        return Check::new(id, CheckResult::Fail, HASH_METHOD, divergence.clone());
    }
    let Some(contents) = &findings.contents else { return equal_hashes(evidence) };
    let contents_read: Vec<_> = contents.values().collect();
    let read_error = contents.iter().find_map(|(id, read)| Some((id, read.as_ref().err()?)));
    let differ = contents_read.windows(2).any(|pair| pair[0] != pair[1]);
    let keys =
        contents_read.first().and_then(|read| read.as_ref().ok()).map_or(0, |content| content.keys);
    let compared = findings.hashes.is_equal();
    let read = if read_error.is_some() || contents_read.is_empty() {
        ContentComparison::Incomplete
    } else if differ {
        ContentComparison::Different
    } else {
        ContentComparison::Equal
    };
    let verdict = states_result(findings.cluster, compared, read);
    let contents = match read_error {
        Some((id, error)) => format!("{id} could not be read: {error}"),
        None if differ => "the nodes hold different keys or values".to_owned(),
        None => format!("all nodes have the same {} keys and values", grouped(keys)),
    };
    let evidence = format!("{}; {contents}", findings.hashes);
    Check::new(id, verdict, method, evidence)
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
    Check::new(id, verdict, HASH_METHOD, findings.hashes.to_string())
}

/// The result of reading all keys and values from every node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ContentComparison {
    Equal,
    Different,
    Incomplete,
}

/// Whether the states are equal. Nodes without a common index may still be applying entries, so a
/// difference between them proves nothing.
fn states_result(cluster: ProgramExit, compared: bool, read: ContentComparison) -> CheckResult {
    match (cluster, compared, read) {
        (ProgramExit::Unsafe, ..) | (_, true, ContentComparison::Different) => CheckResult::Fail,
        (ProgramExit::Inconclusive | ProgramExit::Degraded | ProgramExit::Interrupted, ..)
        | (_, false, _)
        | (_, true, ContentComparison::Incomplete) => CheckResult::Unknown,
        (_, true, ContentComparison::Equal) => CheckResult::Pass,
    }
}

fn logs_agree(evidence: &Evidence<'_>) -> Check {
    match &evidence.findings.logs {
        Ok((logs, _)) => check_log_matching(logs),
        Err(reason) => not_exercised(CheckId::LogsAgree, reason),
    }
}

pub(super) fn check_log_matching(logs: &Logs) -> Check {
    let id = CheckId::LogsAgree;
    let method = "reads the Raft logs of the stopped nodes: they must have the same entry at each \
         index, and each acknowledged write at the index given in its response";
    let (verdict, description) = match (&logs.violation, &logs.read_error) {
        (Some(violation), _) => (CheckResult::Fail, violation.clone()),
        (None, Some(read_error)) => (CheckResult::Unknown, read_error.clone()),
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
    Check::new(id, verdict, method, description)
}

pub(super) fn no_crash(summary: &Summary) -> Check {
    let Summary { crashes, hung, corrupted, .. } = *summary;
    let id = CheckId::NoCrash;
    let method = "a process may exit only because of a fault, and must exit promptly on SIGTERM";
    if summary.may_be_caused_by_seccomp() {
        let reason =
            format!("{}; a handler with SA_RESTART avoids that", chaos_intercept::INTERRUPTED);
        let evidence = format!("{}, but {reason}", counted(crashes, "unexpected exit"));
        return Check::new(id, CheckResult::Unknown, method, evidence);
    }
    let verdict =
        if crashes + hung + corrupted == 0 { CheckResult::Pass } else { CheckResult::Fail };
    let killed = match hung {
        0 => String::new(),
        _ => format!(", {hung} killed after ignoring SIGTERM"),
    };
    let first =
        summary.first_crash.as_ref().map_or_default(|(_, description)| format!("; {description}"));
    let evidence = format!("{}{killed}{first}", counted(crashes, "unexpected exit"));
    Check::new(id, verdict, method, evidence)
}

/// `None` if the system file has no pattern for panics.
fn no_panic(evidence: &Evidence<'_>) -> Option<Check> {
    let pattern = evidence.findings.run.system.file.panic.as_ref()?;
    let method = "searches the nodes' logs for the `panic` pattern of the system file";
    let (verdict, evidence) = match &evidence.findings.summary.first_panic {
        Some((_, description)) => (CheckResult::Fail, description.clone()),
        None => (CheckResult::Pass, format!("no log line matches `{pattern}`")),
    };
    Some(Check::new(CheckId::NoPanic, verdict, method, evidence))
}

fn recovered(evidence: &Evidence<'_>) -> Check {
    let halted = |code| evidence.findings.errors.iter().any(|halt| halt.code == code);
    let late =
        evidence.findings.cluster == ProgramExit::NotRecovered || halted(ProgramExit::NotRecovered);
    let times: Vec<u64> = evidence.faults.iter().filter_map(|fault| fault.whole_us).collect();
    let bound = evidence.findings.run.scenario.expect.recovered_within;
    let check = check_recovery_times(late, &times, bound);
    let mut errors = evidence.findings.errors.iter();
    if let Some(error) = errors.find(|error| error.code == ProgramExit::NotRecovered) {
        return Check { evidence: error.error.clone(), ..check };
    }
    if halted(ProgramExit::Crashed) && check.verdict == CheckResult::Pass {
        let evidence = "the run ended early, because a node exited unexpectedly".to_owned();
        return Check { verdict: CheckResult::Unknown, evidence, ..check };
    }
    if evidence.is_fault_free() && !late {
        return Check {
            verdict: CheckResult::NotExercised,
            evidence: NO_FAULTS.to_owned(),
            ..check
        };
    }
    check
}

/// Says so if "recovered" does not include that the nodes have caught up.
fn unchecked_catch_up(evidence: &Evidence<'_>) -> Option<Check> {
    let findings = evidence.findings;
    let is_unchecked = !findings.run.has_applied && findings.nodes.len() > 1;
    is_unchecked.then(|| not_exercised(CheckId::CaughtUp, "the client does not report `applied`"))
}

/// Checks that the cluster recovered in time. `late` is true if it was unhealthy at the end.
/// `times` has the time from each fault until it was healthy again.
fn check_recovery_times(late: bool, times: &[u64], bound: Option<HumanDuration>) -> Check {
    let id = CheckId::Recovered;
    let method = "after each fault, or after the last one, all nodes must serve again, and apply the \
         entries that the leader had when the fault ended";
    let (verdict, evidence, code) = match (late, times.iter().copied().max()) {
        (true, _) => (
            CheckResult::Fail,
            "the cluster did not become healthy in time".to_owned(),
            ProgramExit::NotRecovered,
        ),
        (false, Some(longest)) => {
            let description = format!(
                "{}, at most {} after the fault began",
                counted(times.len(), "time"),
                HumanMicros(longest)
            );
            let over = bound.is_some_and(|bound| micros(bound.0) < longest);
            let expected = bound.map_or_default(|bound| format!("; expected: {bound}"));
            (
                if over { CheckResult::Fail } else { CheckResult::Pass },
                description + &expected,
                ProgramExit::TooSlow,
            )
        }
        (false, None) => (
            CheckResult::Unknown,
            "no recovery from a fault was observed".to_owned(),
            ProgramExit::NotRecovered,
        ),
    };
    Check { code, ..Check::new(id, verdict, method, evidence) }
}

#[cfg(test)]
mod tests {
    use chaos_files::check::BusyMachine;

    use super::*;

    /// On a full disk, the file stays empty even though the cluster has a leader.
    #[test]
    fn election_safety_is_unknown_without_samples() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("states.jsonl"), "").unwrap();
        let check = check_sampled_leaders(dir.path());
        assert_eq!(check.verdict, CheckResult::Unknown);
        assert_eq!(check.evidence, "no recorded sample shows a leader");
    }

    #[test]
    fn equal_states_needs_a_common_index() {
        assert_eq!(
            states_result(ProgramExit::Done, true, ContentComparison::Different),
            CheckResult::Fail
        );
        assert_eq!(
            states_result(ProgramExit::Done, true, ContentComparison::Equal),
            CheckResult::Pass
        );
        assert_eq!(
            states_result(ProgramExit::Unsafe, false, ContentComparison::Incomplete),
            CheckResult::Fail,
            "the hashes differ"
        );
        for (cluster, compared, read) in [
            (ProgramExit::Done, false, ContentComparison::Different),
            (ProgramExit::Degraded, false, ContentComparison::Different),
            (ProgramExit::Done, false, ContentComparison::Equal),
            (ProgramExit::Done, true, ContentComparison::Incomplete),
            (ProgramExit::Inconclusive, true, ContentComparison::Equal),
        ] {
            assert_eq!(
                states_result(cluster, compared, read),
                CheckResult::Unknown,
                "{cluster:?} {read:?}"
            );
        }
    }

    #[test]
    fn a_slow_cluster_on_a_busy_machine_proves_nothing() {
        let busy = BusyMachine::of(63, 2, 3);
        let excused = |late| {
            let mut check = check_recovery_times(late, &[2_100_000], "2s".parse().ok());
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
        let checked = |late, times: &[u64], bound| check_recovery_times(late, times, bound).exit();
        assert_eq!(checked(false, &[900_000, 1_900_000], bound), ProgramExit::Done);
        assert_eq!(checked(false, &[2_100_000, 900_000], bound), ProgramExit::TooSlow, "any fault");
        assert_eq!(checked(false, &[2_100_000], None), ProgramExit::Done);
        assert_eq!(checked(true, &[900_000], None), ProgramExit::NotRecovered);
        assert_eq!(checked(false, &[], bound), ProgramExit::Inconclusive);
    }
}
