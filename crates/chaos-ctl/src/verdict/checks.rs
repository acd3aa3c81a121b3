//! The checks of a run. Each check has a name, a method, a result, and the evidence for the result.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead as _, BufReader};
use std::path::Path;

use raft_console::units::HumanDuration;
use serde::{Deserialize, Serialize};

use super::findings::{BusyMachine, Evidence};
use super::history::CheckedHistory;
use super::logs::Logs;
use super::outages::Spread;
use super::{coverage, etcd, load};
use crate::events::{Shown, counted, grouped, micros};
use crate::exit::Verdict;
use crate::process::bench::Verify;

/// A check of a run, and its result.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Check {
    /// The property that is checked.
    pub(crate) claim: &'static str,
    pub(crate) verdict: CheckResult,
    /// The method.
    pub(crate) how: &'static str,
    /// The observations that the result is based on.
    pub(crate) evidence: String,
    /// The exit code of the program if the check fails.
    #[serde(skip)]
    pub(crate) code: Verdict,
}

impl Check {
    /// Whether the check compares times with the expectations of the scenario.
    pub(super) fn is_about_speed(&self) -> bool {
        self.code == Verdict::TooSlow
    }

    /// If the cluster was too slow on a busy machine, this proves nothing about the cluster.
    pub(super) fn excuse(&mut self, busy: Option<BusyMachine>) {
        if let Some(busy) = busy
            && self.exit() == Verdict::TooSlow
        {
            self.verdict = CheckResult::Unknown;
            self.evidence = format!("{}; but {busy}", self.evidence);
        }
    }
}

/// The result of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum CheckResult {
    Pass,
    Fail,
    /// The evidence allows no conclusion.
    Unknown,
    /// The system does not promise this property, or it cannot be observed. The result is only
    /// shown.
    NotExercised,
}

/// The evidence of a check about faults, in a calm run.
pub(super) const NO_FAULTS: &str = "the scenario has no faults";

/// With fewer acknowledged writes than this, no result can be a pass.
pub(super) const WRITES_MIN: u64 = 100;

/// All checks, the most important first.
pub(super) fn all(evidence: &Evidence<'_>, pauses: [Option<Spread>; 3]) -> Vec<Check> {
    let mut claims = vec![
        linearizable(evidence),
        etcd::nothing_lost(evidence).unwrap_or_else(|| nothing_lost(evidence)),
        etcd::nothing_twice(evidence).unwrap_or_else(|| nothing_twice(evidence)),
        etcd::one_leader(evidence).unwrap_or_else(|| one_leader(evidence.dir)),
        etcd::equal_states(evidence).unwrap_or_else(|| equal_states(evidence)),
        etcd::logs_agree(evidence).unwrap_or_else(|| logs_agree(evidence)),
        no_crash(evidence),
        recovered(evidence),
        coverage::faults_took_effect(evidence),
        load::enough_load(evidence),
    ];
    claims.extend(load::fast_enough(evidence, pauses));
    claims
}

fn linearizable(evidence: &Evidence<'_>) -> Check {
    let claim = "linearizable";
    let how = "checks all operations on shared keys: the order of the servers' indexes must \
               explain every answer and its time; otherwise the checker searches for such an order";
    let (verdict, evidence) = match evidence.judged {
        CheckedHistory::Nothing(why) => (CheckResult::Unknown, why.clone()),
        CheckedHistory::Said(judgement, _) => (judgement.held(), judgement.sentence()),
    };
    Check { claim, verdict, how, evidence, code: Verdict::Unsafe }
}

fn nothing_lost(evidence: &Evidence<'_>) -> Check {
    lost_of(evidence.findings.clients.lists.as_ref().and_then(|it| it.verify.as_ref()))
}

/// The number of acknowledged writes that are missing. `None` if the writes were not read back.
pub(super) fn writes_lost(evidence: &Evidence<'_>) -> Option<u64> {
    match evidence.findings.clients.lists.as_ref().and_then(|it| it.verify.as_ref()) {
        Some(Verify::Done { lost, .. }) => Some(*lost),
        Some(Verify::Undone { .. }) | None => etcd::writes_lost(evidence),
    }
}

/// The check for lost writes, from the report of the list client, which read all lists back.
pub(super) fn lost_of(verify: Option<&Verify>) -> Check {
    let claim = "no acknowledged write lost";
    let how = "after the last fault, every list must contain all its acknowledged writes";
    let (verdict, evidence) = match verify {
        Some(verify @ Verify::Done { checked, lost, unexpected, .. }) => {
            let bad = lost + unexpected > 0;
            let words = match verify.damage() {
                Some(damage) if bad => damage,
                _ => format!("0 of {} acknowledged writes lost", grouped(*checked)),
            };
            let enough =
                if *checked < WRITES_MIN { CheckResult::Unknown } else { CheckResult::Pass };
            (if bad { CheckResult::Fail } else { enough }, words)
        }
        Some(Verify::Undone { error }) => (
            CheckResult::Unknown,
            format!(
                "the lists could not be read: \
                                                                   {error}"
            ),
        ),
        None => (CheckResult::Unknown, "the lists were not read".to_owned()),
    };
    Check { claim, verdict, how, evidence, code: Verdict::Unsafe }
}

fn nothing_twice(evidence: &Evidence<'_>) -> Check {
    let lists = evidence.findings.clients.lists.as_ref();
    twice_of(lists.and_then(|it| it.verify.as_ref()), lists.map_or(0, |it| it.retries))
}

/// The check for repeated writes, from the report of the list client, which read all lists back.
pub(super) fn twice_of(verify: Option<&Verify>, retries: u64) -> Check {
    let claim = "no write applied twice";
    let how = "no list may contain a write twice; clients retry writes with the same session and \
               number";
    let (verdict, evidence) = match verify {
        Some(Verify::Done { applied_twice: 0, checked, .. }) => (
            CheckResult::Pass,
            format!("0 of {}, with {}", grouped(*checked), counted(retries, "retry")),
        ),
        Some(Verify::Done { applied_twice, findings, .. }) => {
            let first = findings.first().map_or("", String::as_str);
            (CheckResult::Fail, format!("{applied_twice} applied twice. {first}"))
        }
        Some(Verify::Undone { .. }) | None => {
            (CheckResult::Unknown, "the lists were not read".to_owned())
        }
    };
    Check { claim, verdict, how, evidence, code: Verdict::Unsafe }
}

/// The fields of a line in `states.jsonl` that this check uses.
#[derive(Deserialize)]
struct RoleSample {
    node: u64,
    role: String,
    term: u64,
}

/// The check for one leader per term, from the answers of the nodes in `states.jsonl`.
pub(super) fn one_leader(dir: &Path) -> Check {
    let claim = "one leader per term";
    let how = "asks every node for its role and term at least ten times a second";
    let path = dir.join("states.jsonl");
    let mut leaders: BTreeMap<u64, BTreeSet<u64>> = BTreeMap::new();
    let mut looks = 0_u64;
    let unknown = |evidence: String| {
        let (verdict, code) = (CheckResult::Unknown, Verdict::Unsafe);
        Check { claim, verdict, how, evidence, code }
    };
    let file = match std::fs::File::open(&path) {
        Ok(file) => file,
        Err(error) => return unknown(format!("{}: {error}", path.display())),
    };
    for line in BufReader::new(file).lines() {
        let read = line.map_err(|error| error.to_string());
        let state = read.and_then(|line| {
            serde_json::from_str::<RoleSample>(&line).map_err(|error| error.to_string())
        });
        match state {
            Ok(state) => {
                looks += 1;
                if state.role == "leader" {
                    leaders.entry(state.term).or_default().insert(state.node);
                }
            }
            Err(error) => return unknown(format!("{}: {error}", path.display())),
        }
    }
    let two = leaders.iter().find(|(_, nodes)| 1 < nodes.len());
    let (verdict, evidence) = match two {
        Some((term, nodes)) => {
            let names: Vec<String> = nodes.iter().map(|id| format!("n{id}")).collect();
            (CheckResult::Fail, format!("{} were all leaders in term {term}", names.join(" and ")))
        }
        None if leaders.is_empty() => {
            (CheckResult::Unknown, "no node reported that it was leader".to_owned())
        }
        None => {
            let (terms, looks) = (counted(leaders.len(), "term"), counted(looks, "answer"));
            (CheckResult::Pass, format!("{terms} with one leader each, in {looks}"))
        }
    };
    Check { claim, verdict, how, evidence, code: Verdict::Unsafe }
}

fn equal_states(evidence: &Evidence<'_>) -> Check {
    let claim = "equal states";
    let how = "compares the hashes of the nodes' states at the same index, during the run and at \
               its end, and then all keys and values of every node";
    let findings = evidence.findings;
    let held: Vec<_> = findings.contents.values().collect();
    let unread = findings.contents.iter().find_map(|(id, read)| Some((id, read.as_ref().err()?)));
    let differ = held.windows(2).any(|pair| pair[0] != pair[1]);
    let keys = held.first().and_then(|read| read.as_ref().ok()).map_or(0, |content| content.keys);
    let compared = findings.hashes.contains('@');
    let read = match differ {
        _ if unread.is_some() || held.is_empty() => Read::NotAll,
        true => Read::Differ,
        false => Read::Alike,
    };
    let verdict = alike(findings.cluster, compared, read);
    let contents = match unread {
        Some((id, error)) => format!("{id} could not be read: {error}"),
        None if differ => "the nodes hold different keys or values".to_owned(),
        None => format!("all nodes have the same {} keys and values", grouped(keys)),
    };
    let evidence = format!("{}; {contents}", findings.hashes);
    Check { claim, verdict, how, evidence, code: Verdict::Unsafe }
}

/// The result of reading all keys and values from every node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Read {
    Alike,
    Differ,
    NotAll,
}

/// Whether the states are equal. Nodes without a common index may still be applying entries, so a
/// difference between them proves nothing.
fn alike(cluster: Verdict, compared: bool, read: Read) -> CheckResult {
    match (cluster, compared, read) {
        (Verdict::Unsafe, ..) | (_, true, Read::Differ) => CheckResult::Fail,
        (Verdict::Inconclusive | Verdict::Degraded | Verdict::Interrupted, ..)
        | (_, false, _)
        | (_, true, Read::NotAll) => CheckResult::Unknown,
        (_, true, Read::Alike) => CheckResult::Pass,
    }
}

fn logs_agree(evidence: &Evidence<'_>) -> Check {
    logs_agree_of(&evidence.findings.logs)
}

pub(super) fn logs_agree_of(logs: &Logs) -> Check {
    let claim = "the logs agree";
    let how = "reads the logs of the stopped nodes: they must have the same entry at each index, \
               and each acknowledged write at the index of its answer";
    let (verdict, words) = match (&logs.wrong, &logs.unread) {
        (Some(wrong), _) => (CheckResult::Fail, wrong.clone()),
        (None, Some(unread)) => (CheckResult::Unknown, unread.clone()),
        (None, None) if logs.agree == 0 => {
            (CheckResult::Unknown, "the logs have no common index".to_owned())
        }
        (None, None) => {
            let (agree, found) = (grouped(logs.agree), grouped(logs.found));
            // The log of a node that has just taken a snapshot may be empty.
            let nodes = logs.nodes.values().filter(|bounds| **bounds != (0, 0)).count();
            (
                CheckResult::Pass,
                format!("{agree} equal entries in {nodes} logs, with {found} acknowledged writes"),
            )
        }
    };
    Check { claim, verdict, how, evidence: words, code: Verdict::Unsafe }
}

fn no_crash(evidence: &Evidence<'_>) -> Check {
    let summary = &evidence.findings.summary;
    no_crash_of(summary.crashes, summary.hung)
}

/// `crashes` counts nodes that exited unexpectedly, and `hung` nodes that did not exit after
/// SIGTERM.
pub(super) fn no_crash_of(crashes: u64, hung: u64) -> Check {
    let claim = "no node ended by itself";
    let how = "a process may exit only because of a fault, and must exit within 5 s after SIGTERM";
    let verdict = if crashes + hung == 0 { CheckResult::Pass } else { CheckResult::Fail };
    let killed = match hung {
        0 => String::new(),
        _ => format!(", {hung} killed because they did not exit after SIGTERM"),
    };
    let evidence = format!("{}{killed}", counted(crashes, "unexpected exit"));
    Check { claim, verdict, how, evidence, code: Verdict::Crashed }
}

fn recovered(evidence: &Evidence<'_>) -> Check {
    let late = evidence.findings.cluster == Verdict::NotRecovered;
    let times: Vec<u64> = evidence.lines.iter().filter_map(|line| line.whole_us).collect();
    let bound = evidence.findings.identity.scenario.expect.recovered_within;
    let check = recovered_of(late, &times, bound);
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
    let claim = "recovered";
    let how = "after each fault, or after the last one, all nodes must run, have caught up, and know the \
         leader";
    let (verdict, evidence, code) = match (late, times.iter().copied().max()) {
        (true, _) => (
            CheckResult::Fail,
            "the cluster did not become healthy in time".to_owned(),
            Verdict::NotRecovered,
        ),
        (false, Some(longest)) => {
            let words = format!(
                "{}, at most {} after the fault",
                counted(times.len(), "time"),
                Shown(longest)
            );
            let over = bound.is_some_and(|bound| micros(bound.0) < longest);
            let expected = bound.map(|bound| format!("; expected: {bound}")).unwrap_or_default();
            (
                if over { CheckResult::Fail } else { CheckResult::Pass },
                words + &expected,
                Verdict::TooSlow,
            )
        }
        (false, None) => (
            CheckResult::Unknown,
            "the cluster was never healthy after a fault".to_owned(),
            Verdict::NotRecovered,
        ),
    };
    Check { claim, verdict, how, evidence, code }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_that_were_not_seen_at_one_index_are_not_said_to_differ() {
        assert_eq!(alike(Verdict::Done, true, Read::Differ), CheckResult::Fail);
        assert_eq!(alike(Verdict::Done, true, Read::Alike), CheckResult::Pass);
        assert_eq!(
            alike(Verdict::Unsafe, false, Read::NotAll),
            CheckResult::Fail,
            "the hashes differ"
        );
        for (cluster, compared, read) in [
            (Verdict::Done, false, Read::Differ),
            (Verdict::Degraded, false, Read::Differ),
            (Verdict::Done, false, Read::Alike),
            (Verdict::Done, true, Read::NotAll),
            (Verdict::Inconclusive, true, Read::Alike),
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
        assert_eq!(code, Verdict::Inconclusive);
        let expected = "but other programs used 63 % of the processor time";
        assert!(evidence.ends_with(expected), "{evidence}");
        assert_eq!(excused(true).0, Verdict::NotRecovered);
    }

    #[test]
    fn a_cluster_that_recovers_late_is_slow_and_one_that_never_does_has_failed() {
        let bound = "2s".parse().ok();
        let judged = |late, times: &[u64], bound| recovered_of(late, times, bound).exit();
        assert_eq!(judged(false, &[900_000, 1_900_000], bound), Verdict::Done);
        assert_eq!(judged(false, &[2_100_000, 900_000], bound), Verdict::TooSlow, "any fault");
        assert_eq!(judged(false, &[2_100_000], None), Verdict::Done);
        assert_eq!(judged(true, &[900_000], None), Verdict::NotRecovered);
        assert_eq!(judged(false, &[], bound), Verdict::Inconclusive);
    }
}
