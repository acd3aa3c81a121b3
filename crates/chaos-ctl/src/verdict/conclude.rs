//! Computes the results of a run from its evidence.

use std::collections::BTreeMap;
use std::path::Path;

use chaos_files::check::{BusyMachine, Check, CheckId, CheckResult, passed_text};
use chaos_files::fault::{FaultOutcome, FaultResult};
use chaos_files::lines;
use chaos_files::outage::{Pauses, Spread, WriteLog};
use chaos_files::progress::PROGRESS_FILE;
use chaos_files::results::{OfferedLoad, Results, SCHEMA};
use serde_json::Value;

use super::fault_results::PauseSpreads;
use super::findings::{Evidence, Findings, RunDescription};
use super::history::{self, CheckedHistory};
use super::lists::ListVerdict;
use super::store::StoreVerdict;
use super::{checks, coverage, fault_results, final_reads, lists, promises, suspects};
use crate::events::counted;
use crate::exit::{Failure, ProgramExit};
use crate::system::Operation;

impl Findings {
    /// Computes the results.
    pub(crate) fn conclude(mut self, dir: &Path) -> Results {
        let (checked, list_checks) = self.check_history(dir);
        self.errors.extend(checked.client_failure());
        let busy = self.busy();
        let unread_list = list_checks.as_ref().and_then(|checks| checks.unread.as_deref());
        let refusal = final_reads::refusal(&self, &checked, unread_list, busy.is_some());
        let has_refused_reads = refusal.is_some();
        self.errors.extend(refusal);
        if let CheckedHistory::Checked(_, history) = &checked
            && let Ok((logs, entries)) = &mut self.logs
        {
            entries.look_up(history, logs);
        }

        let faults = self.fault_results(dir);
        let effective: Vec<&FaultResult> =
            faults.iter().filter(|fault| fault.has_evidence()).collect();
        let evidence = Evidence { findings: &self, checked: &checked, faults: &faults, dir };
        let pauses = PauseSpreads::of(&effective);

        let mut checks = checks::all(&evidence, pauses);
        let store = StoreVerdict::from_run(self.clients.store.as_ref(), dir);
        checks.extend(store.checks);
        let writes_lost = match list_checks {
            Some(list_checks) => list_checks.replace(&mut checks),
            None => checks::writes_lost(&evidence),
        };
        promises::skip_read_checks(&self.run.system, &mut checks);
        coverage::require_checks(&self.run.scenario.needs.checks, &mut checks);
        if busy.is_none() {
            self.errors.extend(coverage::stalled_majority(&self.records));
        }
        self.excuse_damaged_nodes(&mut checks);
        let hint = self.apply_system(&mut checks);
        self.attribute_exits(&mut checks);
        let excused_by_overload = !has_refused_reads && self.excuse_overload(&mut checks);

        let is_timing_inconclusive = self.is_timing_inconclusive(&checks);
        let found = self.decide(&mut checks);
        let (exit, reason) =
            found.unwrap_or_else(|| (ProgramExit::Done, self.passed(&faults, &checks)));
        let (code, reason) = adjust_for_manual_faults(exit, reason, self.summary.commands);

        let coverage = coverage::compute(&self);
        let logs =
            self.until.zip(self.logs.as_ref().ok()).map(|(until, (logs, _))| logs.summary(until));
        let described = self.description(&effective);
        let mut results = Results {
            hint,
            checks,
            faults,
            orders_by_hand: self.summary.commands,
            judgement: checked.to_result().filter(|_| !self.run.system.file.is_write_only()),
            store: store.result,
            logs,
            registers: self.clients.registers,
            lists: self.clients.lists,
            writes_lost,
            coverage,
            busy,
            excused_by_overload,
            is_timing_inconclusive,
            lines: super::file_lengths::count(dir),
            hashes: self.hashes.to_string(),
            summary: self.summary.to_string(),
            ..described
        };
        results.first_symptom = suspects::first_symptom(&results, &self.summary, dir);
        results.suspects = suspects::compute(&results);
        results.set_verdict(code, reason);
        results
    }

    fn fault_results(&self, dir: &Path) -> Vec<FaultResult> {
        let mut pauses = self.clients.lists.as_ref().map(Pauses::of);
        if let Some((pauses, outage_min_us)) = pauses.as_mut().zip(self.outage_min_us) {
            pauses.outage_min_us = outage_min_us;
        }
        let mut writes = WriteLog::default();
        if let Err(error) = lines::each(&dir.join(PROGRESS_FILE), |line| writes.record(&line)) {
            tracing::warn!(%error, "could not look for partial outages");
        }
        fault_results::compute(&self.records, pauses.as_ref(), &writes)
    }

    /// The part of the results that describes the run, and the outages of its effective faults.
    fn description(&self, effective: &[&FaultResult]) -> Results {
        let faults = || effective.iter().copied();
        let RunDescription { scenario, system, .. } = &self.run;
        let is_default = system.file.is_default();
        Results {
            schema: SCHEMA.to_owned(),
            version: Some(env!("CARGO_PKG_VERSION").to_owned()),
            scenario: scenario.name.clone(),
            shows: scenario.shows.clone(),
            system: system.kind(),
            system_file: system.file.path.as_ref().map(|path| path.display().to_string()),
            settings: if is_default { BTreeMap::new() } else { system.file.settings.clone() },
            timing: self.run.timing.map(|timing| timing.to_string()).or(system.file.timing.clone()),
            load: Some(OfferedLoad {
                rate_per_s: scenario.load.rate.map(|rate| rate.0),
                concurrency: scenario.load.concurrency,
                value_bytes: scenario.load.value.0,
                mix: system.file.mix_text(&scenario.load),
                portable: scenario.load.portable,
            }),
            seed: Some(self.run.seed),
            command: self.run.repro.clone(),
            ended: self.run.wall.clone(),
            begun_mono_us: self.run.start_us,
            ended_mono_us: self.run.ended_us,
            program: self.run.program.display().to_string(),
            debug_build: self.run.debug_build,
            nodes: self.nodes.iter().map(|id| id.0).collect(),
            environment: self.environment(),
            gaps: fault_results::outages(faults()),
            leader_gaps: fault_results::outages(faults().filter(|fault| fault.leader_hit)),
            later_gaps: Spread::of(faults().filter_map(|fault| fault.later_gap_us)),
            ..Results::default()
        }
    }

    /// Checks the history. For a single-list system, also returns the list checks.
    fn check_history(&self, dir: &Path) -> (CheckedHistory, Option<ListChecks>) {
        let system = &self.run.system;
        let missing = self.clients.missing(system);
        if !system.supports(Operation::Append) {
            let started_us = self.clients.recorder(system).map(|report| report.started_mono_us);
            let offset_us =
                started_us.and_then(|started| started.checked_signed_diff(self.run.start_us));
            return (
                history::evaluate(dir, missing, system.file.client.is_from_user(), offset_us),
                None,
            );
        }
        let ListVerdict { checked, checks, writes_lost, unread, .. } =
            lists::evaluate(dir, missing);
        let list_checks = ListChecks { checks, writes_lost, unread };
        (checked, system.supports(Operation::List).then_some(list_checks))
    }

    /// Adjusts the checks to what the system promises. If the user's client is faulty, failed
    /// safety checks become unknown, and a hint for fixing it is returned.
    fn apply_system(&self, checks: &mut [Check]) -> Option<String> {
        let system = &self.run.system;
        promises::apply_promises(system, checks);
        if !system.file.client.is_from_user() {
            return None;
        }
        let client_error = self.errors.iter().find(|error| error.code == ProgramExit::Usage)?;
        promises::distrust_client(checks);
        client_error.hint.clone()
    }

    /// A script that did not finish may have left its node in any state. A node that has detected a
    /// flipped bit may refuse requests instead of exiting.
    fn excuse_damaged_nodes(&mut self, checks: &mut [Check]) {
        if let Some(failure) = self.script_failure.take() {
            self.excuse(checks, failure, |code| ProgramExit::NotRecovered <= code);
        }
        let refusal = checks.iter().find(|check| check.exit() == ProgramExit::NotRecovered);
        if let Some(refusal) = refusal.filter(|_| self.has_flipped_bits) {
            let message =
                format!("{}; the nodes may have detected a flipped bit", refusal.evidence);
            let cause = Failure::new(ProgramExit::Inconclusive, message);
            self.excuse(checks, cause, |code| code == ProgramExit::NotRecovered);
        }
    }

    /// If a full disk or the launcher's seccomp filter may have made the nodes fail, reports that
    /// cause instead. The crash and recovery checks then become unknown.
    fn attribute_exits(&mut self, checks: &mut [Check]) {
        let is_node_failure =
            |code| matches!(code, ProgramExit::Crashed | ProgramExit::NotRecovered);
        let has_failed = is_node_failure(self.cluster)
            || checks.iter().any(|check| is_node_failure(check.exit()));
        let cause = if let Some(full_disk) = self.full_disk.take()
            && has_failed
        {
            full_disk
        } else if self.summary.may_be_caused_by_seccomp()
            && let Some(exits) = checks.iter().find(|check| check.id == CheckId::NoCrash)
        {
            Failure::new(ProgramExit::Inconclusive, &exits.evidence)
        } else {
            return;
        };
        self.excuse(checks, cause, is_node_failure);
    }

    /// On an overloaded machine, a cluster that has not recovered in time may only be slow. Returns
    /// whether that applies.
    fn excuse_overload(&mut self, checks: &mut [Check]) -> bool {
        let Some(busy) = self.busy().filter(|busy| busy.is_overloaded()) else { return false };
        let Some((ProgramExit::NotRecovered, reason)) = verdict(&self.errors, checks, self.cluster)
        else {
            return false;
        };
        let cause = Failure::new(ProgramExit::Inconclusive, format!("{reason}; but {busy}"));
        self.excuse(checks, cause, |code| code == ProgramExit::NotRecovered);
        true
    }

    /// Reports `cause` instead of the failures that it explains. Their checks become unknown.
    fn excuse(&mut self, checks: &mut [Check], cause: Failure, explains: fn(ProgramExit) -> bool) {
        self.errors.retain(|error| !explains(error.code));
        self.errors.insert(0, cause);
        if explains(self.cluster) {
            self.cluster = ProgramExit::Inconclusive;
        }
        for check in checks.iter_mut().filter(|check| explains(check.exit())) {
            check.verdict = CheckResult::Unknown;
        }
    }

    /// Whether other processes may have slowed the cluster down.
    fn busy(&self) -> Option<BusyMachine> {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        BusyMachine::of(self.run.others_percent?, cores, self.nodes.len())
    }

    fn is_only_slow(&self, checks: &[Check]) -> bool {
        let has_unpromised_failure =
            checks.iter().any(|check| check.verdict == CheckResult::NotPromised);
        !has_unpromised_failure
            && self.errors.is_empty()
            && self.cluster == ProgramExit::Done
            && only_timing_failed(checks)
    }

    /// Whether a busy machine is the only reason why the run does not pass.
    fn is_timing_inconclusive(&self, checks: &[Check]) -> bool {
        let has_read_back = !self.run.system.file.is_write_only();
        has_read_back
            && self.is_only_slow(checks)
            && self.busy().is_some()
            && self.summary.commands == 0
    }

    /// Computes the verdict. If the cluster was only slow, the verdict says so, and on a busy
    /// machine it is inconclusive. `None` if there is no problem.
    fn decide(&self, checks: &mut [Check]) -> Option<(ProgramExit, String)> {
        let busy = self.busy();
        for check in checks.iter_mut() {
            check.excuse(busy);
        }
        let (code, reason) = verdict(&self.errors, checks, self.cluster)?;
        if let Some(notice) = self.run.system.file.write_only_notice() {
            let is_only_finding = checks.iter().all(|check| {
                check.exit() == ProgramExit::Done || promises::READ_CHECKS.contains(&check.id)
            }) && self.errors.is_empty()
                && code == ProgramExit::Inconclusive;
            return Some((code, if is_only_finding { notice } else { reason }));
        }
        if self.is_timing_inconclusive(checks) {
            return Some((code, TIMING_INCONCLUSIVE.to_owned()));
        }
        let has_no_fault =
            self.records.iter().all(|record| record.outcome == FaultOutcome::Skipped);
        if code >= ProgramExit::NotRecovered && has_no_fault && !self.run.scenario.is_fault_free() {
            return Some((code, format!("before any fault: {reason}")));
        }
        let failed_count = checks.iter().filter(|check| check.has_failed()).count();
        let is_only_finding = self.is_only_slow(checks) && failed_count == 1;
        let passed = if is_only_finding { "all other checks passed; " } else { "" };
        Some((code, format!("{passed}{reason}")))
    }

    /// The reason for a pass.
    fn passed(&self, faults: &[FaultResult], checks: &[Check]) -> String {
        let faults = faults.iter().filter(|fault| fault.took_effect()).count();
        let passed = match self.run.system.file.write_only_notice() {
            Some(notice) => format!("the cluster recovered, but {notice}"),
            None => passed_text(checks),
        };
        if self.run.scenario.is_fault_free() {
            return format!("the workload ran without faults, and {passed}");
        }
        format!("{} took effect under load, and {passed}", counted(faults, "fault"))
    }

    /// The properties of the machine and of the system under test that matter for the results.
    fn environment(&self) -> BTreeMap<String, Value> {
        let read = |path: &str| std::fs::read_to_string(path).unwrap_or_default().trim().to_owned();
        let cores = std::thread::available_parallelism().map_or(0, usize::from);
        let cpu = read("/proc/cpuinfo");
        let cpu = cpu.lines().find_map(|line| line.strip_prefix("model name"));
        let cpu = cpu.and_then(|line| line.split_once(": ")).map_or("", |(_, name)| name);
        let mut environment = BTreeMap::from([
            ("cpu", cpu.to_owned()),
            ("cores", cores.to_string()),
            ("kernel", read("/proc/sys/kernel/osrelease")),
            ("load", read("/proc/loadavg")),
            ("version", env!("CARGO_PKG_VERSION").to_owned()),
        ]);
        if let Some(version) = &self.run.version {
            environment.insert(&self.run.system.file.name, version.clone());
        }
        if let Some(timing) = self.run.timing {
            environment.insert("timing", timing.to_string());
        }
        if let Some(others) = self.run.others_percent {
            environment.insert("other_programs", format!("{others} % of the CPU time"));
        }
        environment.into_iter().map(|(name, text)| (name.to_owned(), text.into())).collect()
    }
}

/// The checks for a system whose state is a single replicated list.
struct ListChecks {
    checks: Vec<Check>,
    writes_lost: Option<u64>,
    unread: Option<String>,
}

impl ListChecks {
    /// Replaces the checks with the same IDs and returns the number of lost writes. A state hash
    /// mismatch remains a failure.
    fn replace(self, checks: &mut [Check]) -> Option<u64> {
        for new in self.checks {
            if let Some(old) = checks.iter_mut().find(|old| old.id == new.id)
                && !(old.id == CheckId::EqualStates && old.has_failed())
            {
                *old = new;
            }
        }
        self.writes_lost
    }
}

/// The verdict's reason if a busy machine leaves only the timing in doubt.
pub(super) const TIMING_INCONCLUSIVE: &str =
    "No write was lost. Timing is inconclusive, because the machine was busy.";

/// Whether some checks did not pass, and all of those are timing checks.
fn only_timing_failed(checks: &[Check]) -> bool {
    let mut open = checks.iter().filter(|check| check.exit() != ProgramExit::Done).peekable();
    open.peek().is_some() && open.all(|check| check.code == ProgramExit::TooSlow)
}

/// Computes the verdict, which is the most severe finding. `None` if there is no problem.
///
/// An inconclusive run therefore never passes, and a lost write is a failure even if the run did
/// little else. `cluster` is the verdict based on the nodes alone.
fn verdict(
    errors: &[Failure],
    checks: &[Check],
    cluster: ProgramExit,
) -> Option<(ProgramExit, String)> {
    let errors = errors.iter().map(|error| (error.code, format!("{:#}", error.error)));
    let described = |check: &Check| check.id.finding(check.has_failed(), &check.evidence);
    let mut checks: Vec<&Check> = checks.iter().collect();
    checks.sort_by_key(|check| if check.has_failed() { suspects::rank(check.id) } else { u8::MAX });
    // The check for crashes comes first, because it quotes the node's log. The error that ended the
    // run says only that the node exited.
    let (crashes, others): (Vec<_>, Vec<_>) = checks
        .into_iter()
        .map(|check| (check.exit(), described(check)))
        .partition(|(code, _)| *code == ProgramExit::Crashed);
    let reason = match cluster {
        ProgramExit::Crashed => "a node exited unexpectedly",
        ProgramExit::Internal => "a process could not be stopped",
        _ => "at the end, the cluster was not healthy, or the nodes had different states",
    };
    // If several findings are equally serious, the first is reported. The reason why a run ended
    // early explains more than the evidence that is missing because of it.
    let findings = crashes.into_iter().chain(errors).chain(others);
    ProgramExit::gravest(findings.chain([(cluster, reason.to_owned())]))
}

/// Adjusts the verdict if the user injected faults manually. Safety violations and crashes still
/// fail the run, but slowness or a failure to recover is inconclusive.
fn adjust_for_manual_faults(
    code: ProgramExit,
    reason: String,
    commands: u64,
) -> (ProgramExit, String) {
    if commands == 0 {
        return (code, reason);
    }
    let slow = matches!(code, ProgramExit::TooSlow | ProgramExit::NotRecovered);
    let code = if slow { ProgramExit::Inconclusive } else { code };
    let were = if commands == 1 { "was" } else { "were" };
    (code, format!("{reason}; {} {were} issued manually", counted(commands, "command")))
}

#[cfg(test)]
mod tests {
    use chaos_files::check::{CheckId, CheckResult};

    use super::*;

    fn check(verdict: CheckResult, code: ProgramExit) -> Check {
        Check { code, ..Check::new(CheckId::NoWriteLost, verdict, "", String::new()) }
    }

    #[test]
    fn reason_states_the_violation_rather_than_the_property() {
        let evidence = "9 operations, but an index is wrong".to_owned();
        let check = Check::new(CheckId::Linearizable, CheckResult::Fail, "", evidence);
        let (_, reason) = verdict(&[], &[check], ProgramExit::Done).unwrap();
        assert_eq!(reason, "not linearizable: 9 operations, but an index is wrong");
    }

    /// Each row has a description, the findings, and the exit code of `run`.
    #[test]
    fn exit_code_for_each_finding() {
        let kept = || check(CheckResult::Pass, ProgramExit::Unsafe);
        let stale = || check(CheckResult::Fail, ProgramExit::Unsafe);
        let unread = || check(CheckResult::Unknown, ProgramExit::Unsafe);
        let slow = || check(CheckResult::Fail, ProgramExit::TooSlow);
        let unmeasured = || check(CheckResult::NotExercised, ProgramExit::TooSlow);
        let away = || check(CheckResult::Fail, ProgramExit::NotRecovered);
        let error = |code| vec![Failure::new(code, "it was halted")];
        let well = ProgramExit::Done;
        let table = [
            ("every promise was kept", vec![], vec![kept()], well, 0, 0),
            ("the servers are debug builds", vec![], vec![kept(), unmeasured()], well, 0, 0),
            ("a read was stale", vec![], vec![kept(), stale()], well, 0, 5),
            (
                "and a client gave no report",
                error(ProgramExit::Inconclusive),
                vec![stale()],
                well,
                0,
                5,
            ),
            (
                "and somebody pressed Ctrl-C",
                error(ProgramExit::Interrupted),
                vec![stale()],
                well,
                0,
                5,
            ),
            (
                "somebody pressed Ctrl-C",
                error(ProgramExit::Interrupted),
                vec![unread()],
                well,
                0,
                130,
            ),
            ("the lists could not be read back", vec![], vec![unread()], well, 0, 10),
            ("writes stopped for too long", vec![], vec![slow()], well, 0, 6),
            ("and no fault left a trace", vec![], vec![slow(), unread()], well, 0, 10),
            ("and somebody issued manual commands", vec![], vec![slow()], well, 1, 10),
            (
                "a client gave up, because the cluster never recovered",
                error(ProgramExit::Inconclusive),
                vec![away(), unread()],
                ProgramExit::NotRecovered,
                0,
                6,
            ),
            ("a node exited unexpectedly", vec![], vec![slow()], ProgramExit::Crashed, 0, 9),
            ("a process is left", vec![], vec![kept()], ProgramExit::Internal, 0, 1),
            ("a disk was full", error(ProgramExit::Internal), vec![unread()], well, 0, 1),
        ];
        for (message, errors, checks, cluster, commands, code) in table {
            let (exit, reason) = verdict(&errors, &checks, cluster).unwrap_or_default();
            assert_eq!(
                adjust_for_manual_faults(exit, reason, commands).0.exit_code(),
                code,
                "{message}"
            );
        }
    }

    /// The verdict must not claim "No write was lost" if any other check is in doubt.
    #[test]
    fn only_checks_about_speed_may_be_open_on_a_busy_machine() {
        use CheckResult::{Fail, Pass, Unknown};
        let only_speed = |lost, speed| {
            only_timing_failed(&[
                check(lost, ProgramExit::Unsafe),
                check(speed, ProgramExit::TooSlow),
            ])
        };
        assert!(only_speed(Pass, Fail) && only_speed(Pass, Unknown));
        assert!(!only_speed(Pass, Pass) && !only_speed(Unknown, Fail) && !only_speed(Fail, Fail));
    }
}
