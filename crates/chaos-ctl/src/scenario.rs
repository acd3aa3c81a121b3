//! Runs a scenario: starts a cluster and clients, injects the planned faults, and computes a
//! verdict with its evidence. All files of the run are in one directory.

mod banner;
mod baseline;
pub(crate) mod check_system;
mod clients;
mod cluster_file;
mod elections;
mod engine;
mod final_reads;
pub(crate) mod search;
mod sequence;
mod speed;
mod start;
#[cfg(test)]
mod tests;
mod workload;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use anyhow::Context as _;
use chaos_files::check::CheckId;
use chaos_files::cpu_time::CpuTime;
use chaos_files::progress::PROGRESS_FILE;
use chaos_files::results::Results;
use raft_config::ClusterSpec;

use self::banner::Banner;
use self::clients::ClientSetup;
use self::engine::Engine;
use self::final_reads::finish_clients;
use self::start::{StartError, StartedRun};
use self::workload::Workload;
use crate::dashboard::Feed;
use crate::events::{Event, Format, HumanMicros, micros, monotonic_us};
use crate::exit::{Failure, ProgramExit};
use crate::faults::FaultInjector;
use crate::faults::machine::MachineLimits;
use crate::output::TextWidth;
use crate::plan::{Fault, Plan, Scenario, Timing};
use crate::process::ownership::{MADE_BY_RUN, has_set_aside};
use crate::process::run_dir::check_space;
use crate::process::scratch_cluster::check_dir;
use crate::process::signals::Signals;
use crate::supervisor::{COMPARE_TIMEOUT, HashComparison, Recovery, Supervisor};
use crate::system::{SystemFile, node_config};
use crate::verdict::check_text::ResultDetail;
use crate::verdict::findings::{Findings, RunDescription};
use crate::verdict::results::{write, write_results};
use crate::verdict::text::results_text;
use crate::verdict::{fault_text, logs};

/// The options of a run.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent options")]
pub(crate) struct Run {
    pub(crate) scenario: Scenario,
    /// Whether the limits in the scenario are not the user's. Debug builds need not meet those.
    pub(crate) has_builtin_limits: bool,
    pub(crate) seed: u64,
    /// The run directory.
    pub(crate) dir: PathBuf,
    /// The cluster file whose settings the new cluster takes. Its own cluster is never touched.
    pub(crate) settings: Option<ClusterSpec>,
    /// A cluster file that other commands would use, and whose timing this run ignores.
    pub(crate) ignored_config: Option<PathBuf>,
    /// The system under test.
    pub(crate) system: SystemFile,
    /// The faults that this machine cannot inject into the system.
    pub(crate) machine: MachineLimits,
    /// Whether all connections use TLS.
    pub(crate) tls: bool,
    /// The server binary, if the user specified one.
    pub(crate) bin: Option<PathBuf>,
    /// Extra environment variables for each server.
    pub(crate) env: Vec<(String, String)>,
    /// Whether to run a fault-free baseline afterwards.
    pub(crate) against_calm: bool,
    /// Whether a slow cluster on a busy machine is inconclusive rather than a failure. A parallel
    /// search makes the machine busy itself, and repeats such a run alone.
    pub(crate) excuses_busy_machine: bool,
    pub(crate) output: Format,
    pub(crate) detail: ResultDetail,
    /// The command that reproduces this run.
    pub(crate) repro: String,
    /// The dashboard, if it is open. Its user may inject faults, too.
    pub(crate) feed: Option<Feed>,
}

/// A run whose processes have exited, but whose results are not written yet.
struct FinishedRun {
    results: Results,
    /// The absolute path of its directory.
    dir: PathBuf,
    /// Kept because it owns the output and the cluster lock.
    supervisor: Supervisor,
    /// The time from the end of the warm-up to the last recovery. `None` if the run ended early.
    elapsed: Option<Duration>,
}

impl FinishedRun {
    /// Writes the results and the report. If the results cannot be written, their verdict says so.
    fn save(&mut self) {
        if let Err(failure) = write_results(&self.results, &self.dir) {
            self.results.not_written(&failure.error);
        } else if let Err(error) = chaos_report::write(&self.dir) {
            // The verdict stands even without the HTML report.
            tracing::warn!(%error, "could not write the report");
        }
    }
}

/// The hint if the directory contains the user's own files.
const DIR_HINT: &str = "choose a new or empty directory with --dir";

impl Run {
    /// A run that prints nothing before its results.
    pub(crate) fn silent(
        scenario: Scenario,
        system: SystemFile,
        machine: MachineLimits,
        bin: Option<PathBuf>,
        dir: PathBuf,
    ) -> Self {
        Self {
            seed: scenario.seed.unwrap_or(1),
            scenario,
            has_builtin_limits: false,
            dir,
            settings: None,
            ignored_config: None,
            system,
            machine,
            tls: false,
            bin,
            env: Vec::new(),
            against_calm: false,
            excuses_busy_machine: true,
            output: Format::Silent,
            detail: ResultDetail::Short,
            repro: String::new(),
            feed: None,
        }
    }

    /// Runs the scenario. Leaves no processes behind, however the run ends, and no new files if it
    /// cannot start.
    pub(crate) async fn run(self) -> Result<ProgramExit, Failure> {
        self.system.check_custom_faults(&self.scenario)?;
        self.check_faults_are_possible()?;
        if self.against_calm {
            check_dir(&self.dir.join(chaos_report::CALM_DIR), MADE_BY_RUN, DIR_HINT)?;
        }
        // A signal at any point during the main run must cancel the baseline.
        let signals = if self.against_calm {
            Some(Signals::listen().context("could not listen for signals")?)
        } else {
            None
        };
        let mut finished = Box::pin(self.execute(&self.scenario)).await?;
        if let Some(signals) = signals {
            Box::pin(self.compare_with_baseline(&mut finished, signals)).await;
        }
        Ok(self.publish(finished))
    }

    /// Rejects a scenario whose faults would all be skipped. The exit code is that of such a run.
    fn check_faults_are_possible(&self) -> Result<(), Failure> {
        let skip_reason = |fault| {
            let unsupported = self.system.adapter().unsupported_reason(fault);
            unsupported.or(self.machine.unsupported_reason(fault))
        };
        let reasons: Option<Vec<&str>> = self.scenario.faults().map(skip_reason).collect();
        let Some(&[reason, ..]) = reasons.as_deref() else { return Ok(()) };
        let message = format!("no fault of {} can be injected: {reason}", self.scenario.name);
        Err(Failure::new(ProgramExit::Inconclusive, message))
    }

    /// Runs the cluster, the workload and the faults. The cluster is set up with the proxies, disks
    /// and clocks that the faults in `prepared_for` need.
    async fn execute(&self, prepared_for: &Scenario) -> Result<FinishedRun, StartError> {
        let started = Box::pin(self.start(prepared_for)).await?;
        Ok(Box::pin(self.run_started(started)).await?)
    }

    async fn run_started(&self, started: StartedRun) -> Result<FinishedRun, Failure> {
        let StartedRun { mut faults, dir, bench, took, cpu } = started;
        let supervisor = &mut faults.supervisor;
        self.announce(supervisor, took);
        let states = supervisor.record_states(&dir);
        states.context("could not write the node states")?;
        let setup = self.client_setup(bench, supervisor, &dir);
        let clients = match setup.start(supervisor, &dir).await {
            Ok(clients) => clients,
            Err(failure) => {
                supervisor.stop("the workload could not be started").await?;
                return Err(failure);
            }
        };
        let others_percent = |scripts| Some(CpuTime::now()?.including(scripts).others_since(&cpu?));
        Box::pin(self.run_under_load(faults, Box::new(clients), others_percent, &dir)).await
    }

    /// Injects the faults into a cluster whose clients have started, and evaluates the evidence.
    /// `others_percent` measures the share of the CPU time that other processes have used, given
    /// the time of the client scripts. Those are killed, so no parent inherits their CPU time.
    async fn run_under_load(
        &self,
        mut faults: FaultInjector,
        clients: Box<dyn Workload>,
        others_percent: impl FnOnce(Duration) -> Option<u32>,
        dir: &Path,
    ) -> Result<FinishedRun, Failure> {
        let costs = &faults.supervisor.journal().costs;
        costs.prefer_bench(clients.list_pid());
        match std::fs::File::create(dir.join(PROGRESS_FILE)) {
            Ok(file) => costs.save_progress(file),
            Err(error) => tracing::warn!(%error, "could not create {PROGRESS_FILE}"),
        }
        faults.supervisor.journal().restart_clock(Duration::ZERO);
        let mut engine =
            Engine::new(faults, clients, dir.to_owned(), self.scenario.clone(), self.seed);
        let plan_result = engine.run_plan().await;
        Box::pin(self.end(engine, plan_result, others_percent, dir)).await
    }

    fn client_setup(&self, program: PathBuf, supervisor: &Supervisor, dir: &Path) -> ClientSetup {
        ClientSetup {
            program,
            plan: self.scenario.load.clone(),
            answers_within: self.scenario.expect.answers_within.map(|limit| limit.0),
            read_timeout: supervisor.wait_limit(),
            seed: self.seed,
            dir: dir.join("load"),
        }
    }

    /// Finishes the run after its last fault or an error. The evidence is evaluated in both cases.
    async fn end(
        &self,
        mut engine: Engine,
        plan_result: Result<(), Failure>,
        others_percent: impl FnOnce(Duration) -> Option<u32>,
        dir: &Path,
    ) -> Result<FinishedRun, Failure> {
        let healed = engine.faults.heal_all_faults().await;
        let plan_result = plan_result.and(healed);
        let since = SystemTime::now();
        let (recovery, recovery_error) =
            recover(&mut engine.faults, plan_result.as_ref().err()).await;
        engine.faults.supervisor.observe().await;
        let (clients, client_error) =
            finish_clients(&mut engine.faults, engine.clients.as_mut(), recovery, dir).await;
        let is_responsive = engine.faults.supervisor.is_healthy();
        engine.faults.capabilities.record_writes_outside_disks(since);

        let hashes = compare_hashes(&mut engine.faults.supervisor).await;
        let observer = Arc::clone(&engine.faults.supervisor.poller().observer);
        let contents = observer.contents(&engine.faults.supervisor.members()).await;
        // If the disk is full, some evidence cannot be written. The run still has a verdict, which
        // reports the findings and why they are incomplete.
        let not_written =
            engine.faults.supervisor.flush_states().context("could not write the node states");
        let ended_us = monotonic_us();
        let full_disk = check_space(dir).err();

        let leftovers = engine.faults.supervisor.stop("the scenario has finished").await?;
        self.record_corruption(&mut engine.faults.supervisor);
        let cluster = engine.faults.supervisor.verdict(recovery, leftovers);
        engine.faults.stop_proxies().await;
        let others_percent = others_percent(clients.script_cpu_time());
        let not_written = not_written.map_err(Failure::from).and(self.write_executed(&engine, dir));
        let logs = read_logs(&engine.faults.supervisor);
        let not_written =
            not_written.err().map(|failure| Failure { code: ProgramExit::Internal, ..failure });
        let errors = [plan_result.err(), recovery_error, client_error, not_written]
            .into_iter()
            .flatten()
            .collect();

        let findings = Findings {
            run: self.describe(&engine, ended_us, others_percent),
            cluster,
            is_responsive,
            errors,
            full_disk,
            script_failure: engine.faults.take_script_failure(),
            has_flipped_bits: engine.faults.has_flipped_bits(),
            hashes,
            summary: engine.faults.supervisor.journal().summary().clone(),
            records: engine.faults.take_records(),
            outage_min_us: engine.reporter.outage_min_us,
            missing: engine.faults.capabilities.missing.clone(),
            clients,
            nodes: engine.faults.supervisor.cluster().ids(),
            contents,
            logs,
            until: engine.faults.supervisor.compared_at(),
        };
        Ok(conclude(findings, engine, dir))
    }

    /// `raft-server` sets corrupt files aside and rejoins, which would hide the bug that corrupted
    /// them.
    fn record_corruption(&self, supervisor: &mut Supervisor) {
        let damages =
            |fault| matches!(fault, &Fault::BitFlip(_) | Fault::DataLoss(_) | Fault::Custom(_));
        if self.system.has_opaque_files() || self.scenario.faults().any(damages) {
            return;
        }
        for node in supervisor.cluster().config().nodes.clone() {
            if has_set_aside(&node.data_dir) {
                supervisor.journal().record(&Event::SetAside { node: node.id.0 });
            }
        }
    }

    fn describe(
        &self,
        engine: &Engine,
        ended_us: u64,
        others_percent: Option<u32>,
    ) -> RunDescription {
        let supervisor = &engine.faults.supervisor;
        let observer = supervisor.poller().observer;
        RunDescription {
            scenario: self.scenario.clone(),
            has_builtin_limits: self.has_builtin_limits,
            seed: self.seed,
            repro: self.repro.clone(),
            wall: humantime::format_rfc3339_seconds(SystemTime::now()).to_string(),
            start_us: engine.start_us,
            ended_us,
            program: supervisor.cluster().program().to_owned(),
            debug_build: supervisor.has_debug_build,
            others_percent,
            system: engine.faults.capabilities.system.clone(),
            timing: timing_in_use(supervisor),
            has_terms: observer.has_terms(),
            has_applied: observer.has_applied(),
            version: observer.version(),
            config: supervisor.cluster().config().clone(),
        }
    }

    /// Writes and prints the results. If they cannot be written, they are still printed.
    fn publish(&self, mut finished: FinishedRun) -> ProgramExit {
        finished.save();
        let FinishedRun { results, dir, supervisor, .. } = &mut finished;
        if let Some(feed) = &self.feed {
            feed.verdict(results.verdict.name(), &results.why);
            feed.report(&dir.join(chaos_report::FILE_NAME));
        }
        let text = if self.output.is_text() {
            results_text(results, dir, self.detail, TextWidth::of_stdout())
        } else {
            results.json()
        };
        supervisor.journal().print(&text);
        results.exit
    }

    /// Writes the executed faults as a scenario without randomness.
    fn write_executed(&self, engine: &Engine, dir: &Path) -> Result<(), Failure> {
        let steps = engine.executed.iter().cloned();
        let executed = Scenario {
            seed: Some(self.seed),
            random: None,
            rounds: None,
            duration: self.scenario.duration.filter(|_| self.scenario.is_fault_free()),
            schedule: steps.collect(),
            ..self.scenario.clone()
        };
        write(&dir.join("executed.yaml"), &executed.to_yaml())
    }

    fn announce(&self, supervisor: &mut Supervisor, took: Duration) {
        let system = supervisor.cluster().system();
        let nodes = supervisor.members().len();
        let banner = Banner {
            scenario: &self.scenario,
            seed: self.seed,
            nodes,
            program: supervisor.cluster().program(),
            took_us: micros(took),
            leader: supervisor
                .leader()
                .map(|(leader, term)| (leader, supervisor.reported_term(term))),
            load: system.adapter().benches(&system.file, &self.scenario.load, nodes).text,
            rate: system.file.rate_text(&self.scenario),
            timing: timing_in_use(supervisor)
                .map(|timing| timing.to_string())
                .or(system.file.timing.clone()),
            ignored_config: self.ignored_config.as_deref(),
        };
        let text = banner.text(TextWidth::of_stdout());
        if self.scenario.steps().any(|step| self.machine.step_skip_reason(step).is_some()) {
            for warning in self.machine.warnings(TextWidth::of_stdout()) {
                supervisor.journal().print_text(&warning);
            }
        }
        supervisor.journal().print_text(&text);
    }
}

/// The timing of a cluster. `None` for a third-party system, which has its own settings.
fn timing_in_use(supervisor: &Supervisor) -> Option<Timing> {
    let cluster = supervisor.cluster();
    cluster.system().file.custom_timeout().is_none().then(|| Timing::of(cluster.config()))
}

/// Computes the results and prints the faults whose cost was not known during the run.
fn conclude(findings: Findings, engine: Engine, dir: &Path) -> FinishedRun {
    let elapsed = findings.errors.is_empty().then_some(engine.elapsed);
    let results = findings.conclude(dir);
    let mut supervisor = engine.faults.supervisor;
    for fault in results.faults.iter().filter(|fault| !engine.reporter.has_reported(fault)) {
        supervisor.journal().print_text(&fault_text::line(
            fault,
            engine.start_us,
            TextWidth::of_stdout(),
        ));
    }
    FinishedRun { results, dir: dir.to_owned(), supervisor, elapsed }
}

/// Waits for the cluster to recover, unless the way the run ended rules that out.
async fn recover(
    faults: &mut FaultInjector,
    error: Option<&Failure>,
) -> (Recovery, Option<Failure>) {
    let is_foreign = faults.capabilities.system.file.custom_timeout().is_some();
    let recovery = match error.map(|error| error.code) {
        Some(ProgramExit::Interrupted) => Ok(Recovery::Unknown),
        Some(ProgramExit::NotRecovered) => faults.heal_after_timeout().await,
        // With a faulty client or corrupt files, the cluster cannot recover, and is not to blame.
        Some(ProgramExit::Usage | ProgramExit::Internal) if is_foreign => Ok(Recovery::Unknown),
        _ => faults.recover().await,
    };
    match recovery {
        Ok(recovery) => (recovery, None),
        Err(failure) => (Recovery::Unknown, Some(failure)),
    }
}

/// Compares the states of the nodes. Those of a healthy cluster get its full time to converge.
async fn compare_hashes(supervisor: &mut Supervisor) -> HashComparison {
    let timeout = if supervisor.is_healthy() { supervisor.wait_limit() } else { COMPARE_TIMEOUT };
    supervisor.compare(timeout).await
}

/// Renders the fault schedule for a seed.
pub(crate) fn plan_lines(scenario: &Scenario, seed: u64, limit: usize) -> Vec<String> {
    let mut plan = Plan::new(scenario.clone(), seed);
    let line = |when: String, draw: &crate::plan::Draw| {
        let target = draw.fault.target().map(|target| target.pick(0).to_string());
        let duration =
            draw.fault.duration().map(|range| format!("for {}", HumanMicros(micros(range.max()))));
        let kind = draw.fault.kind();
        let target = target.unwrap_or_default();
        let text = format!("{when:<28}  {kind:<12} {target:<10} {}", duration.unwrap_or_default());
        text.trim_end().to_owned()
    };
    let sequence = |when: String, draw: &crate::plan::Draw| {
        let then = draw.then.iter().map(|draw| {
            let event = draw.after.map_or("that", crate::plan::Trigger::description);
            line(format!("  {} after {event}", HumanMicros(micros(draw.delay))), draw)
        });
        [line(when, draw)].into_iter().chain(then).collect::<Vec<_>>().join("\n")
    };
    let scheduled = plan.schedule();
    let mut lines: Vec<String> = scheduled
        .iter()
        .map(|draw| sequence(format!("at {}", HumanMicros(micros(draw.delay))), draw))
        .collect();
    let after = if scenario.guards.healthy_first { "once healthy" } else { "after the last fault" };
    while lines.len() < limit
        && let Some(draw) = plan.draw()
    {
        lines.push(sequence(format!("{} {after}", HumanMicros(micros(draw.delay))), &draw));
    }
    lines
}

/// Reads the members' Raft logs. All nodes must have exited. The error explains why the system has
/// no readable logs.
fn read_logs(supervisor: &Supervisor) -> Result<(logs::Logs, logs::LogEntries), &'static str> {
    if let Some(reason) =
        supervisor.cluster().system().adapter().check_skip_reason(CheckId::LogsAgree)
    {
        return Err(reason);
    }
    let config = supervisor.cluster().config();
    let members = supervisor.members().into_iter();
    let dirs = members.filter_map(|id| Some((id, node_config(config, id).ok()?.data_dir)));
    let dirs: Vec<_> = dirs.collect();
    Ok(logs::read(supervisor.cluster().program(), &dirs, supervisor.compared_at().unwrap_or(0)))
}
