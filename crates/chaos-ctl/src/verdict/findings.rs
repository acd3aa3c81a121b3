//! The evidence at the end of a run, and the results that follow from it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use chaos_report::{title, without_name};
use raft_api::cluster::ClusterConfig;

use super::checks::{self, Check};
use super::fault_results;
use super::history::{self, CheckedHistory};
use super::logs::{LogSummary, Logs, Placed};
use super::outages::{Spread, Timeline};
use super::results::{Coverage, FaultResult, Results};
use crate::NodeId;
use crate::events::{Summary, counted};
use crate::exit::{Failure, Verdict};
use crate::faults::record::FaultRecord;
use crate::plan::Scenario;
use crate::process::bench::BenchResult;
use crate::system::System;
use crate::system::raft::contents::Contents;

/// The reports of the clients. If one client was killed and has no report, the other report is
/// still used.
#[derive(Debug, Default)]
pub(crate) struct ClientResults {
    pub(crate) registers: Option<BenchResult>,
    pub(crate) lists: Option<BenchResult>,
}

impl ClientResults {
    /// Why the history may be incomplete. `None` if it is complete.
    pub(super) fn missing(&self) -> Option<String> {
        match &self.registers {
            None => Some("the clients did not finish".to_owned()),
            Some(registers) => {
                let why = registers.history_error.as_ref()?;
                Some(format!("the history is incomplete: {why}"))
            }
        }
    }
}

/// The description of a run.
#[derive(Clone, Debug)]
pub(crate) struct Identity {
    pub(crate) scenario: Scenario,
    pub(crate) seed: u64,
    pub(crate) repro: String,
    /// When the run ended, on the wall clock.
    pub(crate) wall: String,
    /// When the load began and ended, on the monotonic clock.
    pub(crate) begun_us: u64,
    pub(crate) ended_us: u64,
    pub(crate) program: PathBuf,
    pub(crate) debug_build: bool,
    /// The share of the processor time that other programs used during the run, in percent. `None`
    /// if it is unknown.
    pub(crate) others_percent: Option<u32>,
    /// The system under test.
    pub(crate) system: System,
    pub(crate) config: ClusterConfig,
}

/// Other programs used so much processor time during a run that the cluster may have been slow
/// because of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BusyMachine {
    /// The share of the processor time, in percent.
    percent: u32,
}

impl BusyMachine {
    /// `others` is the share that other programs used. `None` if they left enough processors for the
    /// processes of the run.
    pub(crate) fn of(others: u32, cores: usize, nodes: usize) -> Option<Self> {
        chaos_report::is_busy(others, cores, nodes).then_some(Self { percent: others })
    }
}

impl std::fmt::Display for BusyMachine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "other programs used {} % of the processor time", self.percent)
    }
}

/// All evidence of a run.
#[derive(Debug)]
pub(crate) struct Findings {
    pub(crate) identity: Identity,
    /// The verdict that follows from the nodes alone.
    pub(crate) cluster: Verdict,
    /// Errors that ended the run early or made its evidence incomplete.
    pub(crate) halts: Vec<Failure>,
    pub(crate) hashes: String,
    pub(crate) summary: Summary,
    pub(crate) records: Vec<FaultRecord>,
    /// The kinds of faults that this machine does not support, with the reasons.
    pub(crate) missing: BTreeMap<&'static str, String>,
    pub(crate) clients: ClientResults,
    pub(crate) nodes: Vec<NodeId>,
    /// The content of every member at the end, and the result of reading the logs.
    pub(crate) contents: Contents,
    pub(crate) logs: Logs,
    /// The highest index up to which the logs were read. `None` if the logs are not in the
    /// directory of the run.
    pub(crate) until: Option<u64>,
    pub(crate) placed: Placed,
}

impl Findings {
    /// Computes the results.
    pub(crate) fn conclude(mut self, dir: &Path) -> Results {
        let judged = history::judge(dir, self.clients.missing());
        if let CheckedHistory::Said(_, history) = &judged {
            self.placed.look_up(history, &mut self.logs);
        }
        let timeline = self.clients.lists.as_ref().map(Timeline::of);
        let lines = fault_results::of(&self.records, timeline.as_ref());
        let effective: Vec<&FaultResult> = lines.iter().filter(|line| line.took_effect()).collect();
        let gaps = fault_results::outages(effective.iter().copied());
        let on_leader = effective.iter().copied().filter(|line| line.leader_hit);
        let leader_gaps = fault_results::outages(on_leader);
        let later_gaps = Spread::of(effective.iter().filter_map(|line| line.later_gap_us));
        let evidence = Evidence { findings: &self, judged: &judged, lines: &lines, dir };
        let on_leader = effective.iter().copied().filter(|line| line.leader_hit);
        let pauses = [
            fault_results::pauses(effective.iter().copied()),
            fault_results::pauses(on_leader),
            Spread::of(effective.iter().filter_map(|line| line.later_pause_us)),
        ];
        let mut claims = checks::all(&evidence, pauses);
        let (writes_lost, busy) = (checks::writes_lost(&evidence), self.busy());
        let is_speed_open = self.is_speed_open(&claims);
        let found = self.decide(&mut claims);
        let found = found.unwrap_or_else(|| (Verdict::Done, self.passed(effective.len())));
        let (code, why) = interfered(found, self.summary.orders);
        let mut coverage = Coverage::of(&self.identity.scenario, &self.records, &self.missing);
        coverage.not_exercised.extend(self.identity.system.unseen(&self.identity.scenario));
        let logs = self.until.map(|until| LogSummary::of(&self.logs, until));
        let environment = self.environment();
        let Identity { scenario, seed, repro, wall, begun_us, ended_us, .. } = self.identity;
        let (program, debug_build) = (self.identity.program, self.identity.debug_build);
        Results {
            schema: "raft-chaos/1",
            scenario: scenario.name,
            shows: scenario.shows,
            system: self.identity.system.name(),
            seed,
            command: repro,
            ended: wall,
            begun_mono_us: begun_us,
            ended_mono_us: ended_us,
            program: program.display().to_string(),
            debug_build,
            nodes: self.nodes.iter().map(|id| id.0).collect(),
            verdict: code.word(),
            why,
            code: code.exit_code(),
            claims,
            faults: lines,
            orders_by_hand: self.summary.orders,
            gaps,
            leader_gaps,
            later_gaps,
            judgement: judged.shown(),
            logs,
            registers: self.clients.registers,
            lists: self.clients.lists,
            writes_lost,
            coverage,
            calm: None,
            busy,
            is_speed_open,
            lines: super::file_lengths::count(dir),
            hashes: self.hashes,
            summary: self.summary.to_string(),
            environment,
            exit: code,
        }
    }

    /// Whether other programs may have slowed the cluster down.
    fn busy(&self) -> Option<BusyMachine> {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        BusyMachine::of(self.identity.others_percent?, cores, self.nodes.len())
    }

    fn is_only_slow(&self, claims: &[Check]) -> bool {
        self.halts.is_empty() && self.cluster == Verdict::Done && lacks_only_speed(claims)
    }

    /// Whether a busy machine is the only reason why the run does not pass.
    fn is_speed_open(&self, claims: &[Check]) -> bool {
        self.is_only_slow(claims) && self.busy().is_some() && self.summary.orders == 0
    }

    /// Computes the verdict. If the cluster was only slow, the verdict says so, and on a busy machine
    /// it is inconclusive. `None` if there is no problem.
    fn decide(&self, claims: &mut [Check]) -> Option<(Verdict, String)> {
        let busy = self.busy();
        for check in claims.iter_mut() {
            check.excuse(busy);
        }
        let (code, why) = verdict(&self.halts, claims, self.cluster)?;
        if self.is_speed_open(claims) {
            return Some((code, SPEED_OPEN.to_owned()));
        }
        let passed = if self.is_only_slow(claims) { "all other checks passed; " } else { "" };
        Some((code, format!("{passed}{why}")))
    }

    /// The reason for a pass, if this number of faults took effect.
    fn passed(&self, faults: usize) -> String {
        if self.identity.scenario.is_calm() {
            return "the load ran without faults, and all checks passed".to_owned();
        }
        format!("{} took effect under load, and all checks passed", counted(faults, "fault"))
    }

    /// The properties of the machine and of the system under test that matter for the results.
    fn environment(&self) -> BTreeMap<&'static str, String> {
        let mut environment = super::results::environment();
        if let Some(etcd) = self.identity.system.as_etcd() {
            environment.insert("etcd", etcd.members().version());
        }
        if let Some(others) = self.identity.others_percent {
            environment.insert("other_programs", format!("{others} % of the processor time"));
        }
        environment
    }
}

/// The evidence that the checks use.
pub(super) struct Evidence<'a> {
    pub(crate) findings: &'a Findings,
    pub(super) judged: &'a CheckedHistory,
    pub(crate) lines: &'a [FaultResult],
    pub(crate) dir: &'a Path,
}

impl Evidence<'_> {
    /// Whether the scenario plans no fault. A run whose planned faults never came is not calm.
    pub(super) fn is_calm(&self) -> bool {
        self.findings.identity.scenario.is_calm()
    }
}

/// The reason for the verdict if a busy machine leaves only the speed in doubt.
pub(super) const SPEED_OPEN: &str =
    "No write was lost. Speed was not judged, because the machine was busy.";

/// Whether some checks did not pass, and all of them are about speed.
fn lacks_only_speed(claims: &[Check]) -> bool {
    let mut open = claims.iter().filter(|it| it.exit() != Verdict::Done).peekable();
    open.peek().is_some() && open.all(Check::is_about_speed)
}

/// Computes the verdict, which is the most serious of all findings. So a run that proves nothing
/// does not pass, and a lost write is a failure even if the run did little else. `cluster` is the
/// verdict that follows from the nodes alone. `None` if there is no problem.
fn verdict(halts: &[Failure], claims: &[Check], cluster: Verdict) -> Option<(Verdict, String)> {
    let halts = halts.iter().map(|halt| (halt.code, format!("{:#}", halt.error)));
    let described =
        |it: &Check| format!("{}: {}", title(it.claim), without_name(it.claim, &it.evidence));
    let claims = claims.iter().map(|it| (it.exit(), described(it)));
    let why = match cluster {
        Verdict::Crashed => "a node exited by itself",
        Verdict::Internal => "a process could not be stopped",
        _ => "at the end, the cluster was not healthy, or the nodes had different states",
    };
    // If several findings are equally serious, the first is reported. The reason why a run ended
    // early explains more than the evidence that is missing because of it.
    Verdict::gravest(halts.chain(claims).chain([(cluster, why.to_owned())]))
}

/// Adjusts the verdict if the user injected faults manually. Damage is still a failure. But if the
/// cluster was slow or did not recover, this proves nothing.
fn interfered((code, why): (Verdict, String), orders: u64) -> (Verdict, String) {
    if orders == 0 {
        return (code, why);
    }
    let slow = matches!(code, Verdict::TooSlow | Verdict::NotRecovered);
    let code = if slow { Verdict::Inconclusive } else { code };
    let were = if orders == 1 { "was" } else { "were" };
    (code, format!("{why}; {} {were} given by hand", counted(orders, "command")))
}

#[cfg(test)]
mod tests {
    use super::super::checks::CheckResult;
    use super::*;

    /// The evidence of the linearizability check may begin with the name of the check.
    #[test]
    fn a_failed_check_is_named_once() {
        let (claim, how) = ("linearizable", "by looking");
        let evidence = "linearizable: 9 operations, but an index is wrong".to_owned();
        let check =
            Check { claim, verdict: CheckResult::Fail, how, evidence, code: Verdict::Unsafe };
        let (_, why) = verdict(&[], &[check], Verdict::Done).unwrap();
        assert_eq!(why, "linearizable: 9 operations, but an index is wrong");
    }

    /// Each row has a description, the findings, and the exit code of `run`.
    #[test]
    fn what_happened_decides_the_exit_code() {
        let claim = |verdict, code| {
            let (claim, how, evidence) = ("a claim", "by looking", "this was seen".to_owned());
            Check { claim, verdict, how, evidence, code }
        };
        let kept = || claim(CheckResult::Pass, Verdict::Unsafe);
        let stale = || claim(CheckResult::Fail, Verdict::Unsafe);
        let unread = || claim(CheckResult::Unknown, Verdict::Unsafe);
        let slow = || claim(CheckResult::Fail, Verdict::TooSlow);
        let unmeasured = || claim(CheckResult::NotExercised, Verdict::TooSlow);
        let away = || claim(CheckResult::Fail, Verdict::NotRecovered);
        let halt = |code| vec![Failure::new(code, "it was halted")];
        let well = Verdict::Done;
        let table = [
            ("every promise was kept", vec![], vec![kept()], well, 0, 0),
            ("the servers are debug builds", vec![], vec![kept(), unmeasured()], well, 0, 0),
            ("a read was stale", vec![], vec![kept(), stale()], well, 0, 5),
            ("and a client gave no report", halt(Verdict::Inconclusive), vec![stale()], well, 0, 5),
            ("and somebody pressed Ctrl-C", halt(Verdict::Interrupted), vec![stale()], well, 0, 5),
            ("somebody pressed Ctrl-C", halt(Verdict::Interrupted), vec![unread()], well, 0, 130),
            ("the lists could not be read back", vec![], vec![unread()], well, 0, 10),
            ("writes stopped for too long", vec![], vec![slow()], well, 0, 6),
            ("and no fault left a trace", vec![], vec![slow(), unread()], well, 0, 10),
            ("and somebody gave orders by hand", vec![], vec![slow()], well, 1, 10),
            (
                "a client gave up, because the cluster never recovered",
                halt(Verdict::Inconclusive),
                vec![away(), unread()],
                Verdict::NotRecovered,
                0,
                6,
            ),
            ("a node ended by itself", vec![], vec![slow()], Verdict::Crashed, 0, 9),
            ("a process is left", vec![], vec![kept()], Verdict::Internal, 0, 1),
            ("a disk was full", halt(Verdict::Internal), vec![unread()], well, 0, 1),
        ];
        for (what, halts, claims, cluster, orders, code) in table {
            let found = verdict(&halts, &claims, cluster).unwrap_or_default();
            assert_eq!(interfered(found, orders).0.exit_code(), code, "{what}");
        }
    }

    /// "No write was lost" must not be said if any other check is in doubt.
    #[test]
    fn only_checks_about_speed_may_be_open_on_a_busy_machine() {
        use CheckResult::{Fail, Pass, Unknown};
        let only_speed = |lost, speed| {
            let check = |verdict, code| Check {
                claim: "",
                verdict,
                how: "",
                evidence: String::new(),
                code,
            };
            lacks_only_speed(&[check(lost, Verdict::Unsafe), check(speed, Verdict::TooSlow)])
        };
        assert!(only_speed(Pass, Fail) && only_speed(Pass, Unknown));
        assert!(!only_speed(Pass, Pass) && !only_speed(Unknown, Fail) && !only_speed(Fail, Fail));
    }

    #[test]
    fn a_machine_is_busy_if_other_programs_leave_too_few_processors() {
        let busy = |others, cores| BusyMachine::of(others, cores, 3).is_some();
        assert!(busy(40, 2) && busy(15, 2) && busy(100, 64));
        assert!(!busy(10, 2), "this is little");
        assert!(!busy(40, 16), "nine processors are free");
        assert!(busy(40, 8), "fewer than five processors are free");
    }
}
