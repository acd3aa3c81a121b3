//! Runs a scenario: starts a cluster and clients, injects the planned faults, and computes a
//! verdict with its evidence. All files of the run are in one directory.

mod calm;
mod clients;
mod elections;
mod engine;
mod opening;
mod store_load;

use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use anyhow::Context as _;
use chaos_run::results::Results;
use raft_api::cluster::ClusterSpec;

use self::clients::ClientSetup;
use self::engine::Engine;
use self::opening::Opening;
use crate::dashboard::Feed;
use crate::events::{Format, Shown, micros, monotonic_us};
use crate::exit::{Failure, Verdict};
use crate::faults::FaultInjector;
use crate::faults::capabilities::Capabilities;
use crate::output::TextWidth;
use crate::plan::{Fault, MembershipChange, Plan, Scenario};
use crate::process::cpu_time::CpuTime;
use crate::process::new_files::{NewFiles, is_unused};
use crate::process::run_dir::{Lock, RunDir};
use crate::process::scratch_cluster::{IDS_MAX, ScratchCluster, check_dir};
use crate::process::signals::Signals;
use crate::supervisor::certificates::secure;
use crate::supervisor::cluster::{ClusterSetup, find_program};
use crate::supervisor::{COMPARE_MAX, EndReason, ReadyNodes, Recovery, Supervisor};
use crate::system;
use crate::system::etcd::Etcd;
use crate::system::raft::contents;
use crate::system::raft::contents::Contents;
use crate::system::{System, node_of};
use crate::verdict::check_text::ResultDetail;
use crate::verdict::fault_text;
use crate::verdict::findings::{ClientResults, Findings, RunDescription};
use crate::verdict::logs;
use crate::verdict::results::{write, write_results};
use crate::verdict::store;
use crate::verdict::text::results_text;

/// The options of a run.
#[derive(Clone, Debug)]
pub(crate) struct Run {
    pub(crate) scenario: Scenario,
    pub(crate) seed: u64,
    /// The directory of the run.
    pub(crate) dir: PathBuf,
    /// An existing cluster, and whether its data is removed first. `None` for a temporary cluster.
    pub(crate) config: Option<(ClusterSpec, bool)>,
    /// The system under test.
    pub(crate) system: system::SystemName,
    /// Whether all connections use TLS.
    pub(crate) tls: bool,
    /// The path of the server program. `None` if the user gave no path.
    pub(crate) bin: Option<PathBuf>,
    /// Variables that are added to the environment of each server.
    pub(crate) env: Vec<(String, String)>,
    /// Whether the same load then runs without faults, for a comparison. This needs a temporary cluster.
    pub(crate) against_calm: bool,
    pub(crate) output: Format,
    pub(crate) detail: ResultDetail,
    /// The command that repeats this run.
    pub(crate) repro: String,
    /// The dashboard, if it is open. Its user may inject faults, too.
    pub(crate) feed: Option<Feed>,
}

/// A run whose processes have ended, and whose results are not written yet.
struct EndedRun {
    results: Results,
    /// The absolute path of its directory.
    dir: PathBuf,
    /// Has the output and the lock of the cluster.
    supervisor: Supervisor,
    /// The time from the end of the warm-up to the last recovery. `None` if the run ended early.
    lasted: Option<Duration>,
    /// The lock of the directory, if the cluster has another directory.
    _lock: Option<Lock>,
}

/// The first words of the cluster file. They identify a directory that this command created.
const MARK: &str = "# Written by `chaos-ctl run`";

/// The hint if the directory contains files of the user.
const OTHER_DIR: &str = "choose a new or empty directory with --dir";

/// How long the clients may take to read all keys back.
const READING_MAX: Duration = Duration::from_mins(10);

impl Run {
    /// Runs the scenario. No process is left, in whatever way the run ends. If the run cannot begin,
    /// no new file is left either.
    pub(crate) async fn run(self) -> Result<Verdict, Failure> {
        if self.against_calm {
            check_dir(&self.dir.join(chaos_report::CALM_DIR), MARK, OTHER_DIR)?;
        }
        // A signal at any time of the run with faults must prevent the calm run.
        let signals = self.against_calm.then(Signals::listen).transpose();
        let signals = signals.context("could not listen for signals")?;
        let mut ended = Box::pin(self.execute(&self.scenario)).await?;
        if let Some(signals) = signals {
            Box::pin(self.compare_with_calm(&mut ended, signals)).await;
        }
        Ok(self.publish(ended))
    }

    /// Runs the cluster, the load and the faults. The cluster gets the proxies, disks and clocks that
    /// the faults of `prepared_for` need.
    async fn execute(&self, prepared_for: &Scenario) -> Result<EndedRun, Failure> {
        let ids = highest_id(prepared_for);
        let dir = std::path::absolute(&self.dir).context("there is no current directory")?;
        let new_files = self.new_files(&dir);
        let config = match &self.config {
            Some((config, _)) => config.clone(),
            None => self.write_cluster_file(ids)?,
        };
        let config = if self.tls { secure(&config, self.bin.as_deref(), ids)? } else { config };
        let client = find_program(Path::new("raft-client"), &config)?;
        std::fs::create_dir_all(&dir).map_err(|error| {
            Failure::usage(format!("could not create {}: {error}", dir.display()))
        })?;
        let lock = self.config.as_ref().map(|_| lock_run_dir(&dir, &config)).transpose()?;
        let system = System::of(self.system, &config);
        let etcd = system.as_etcd().map(|_| Etcd::endpoints(&config));
        let mut capabilities =
            Capabilities::prepare(prepared_for, &config, ids, self.seed, &dir, system).await?;
        for id in 1..=u64::from(ids) {
            let extra = capabilities.extra.entry(crate::NodeId(id)).or_default();
            extra.env.extend(self.env.iter().cloned());
        }
        let setup = self.cluster_setup(&capabilities);
        let setup_clients = ClientSetup {
            program: client,
            config: config.path.clone(),
            etcd,
            plan: self.scenario.load.clone(),
            seed: self.seed,
            dir: dir.join("load"),
        };
        let mut supervisor = Supervisor::prepare(config, &setup, self.output).await?;
        supervisor.journal().need_output();
        // From here on, this run can begin. Before, the files of an earlier run in the directory
        // stay intact.
        new_files.into_iter().for_each(NewFiles::keep);
        if setup.system.as_etcd().is_some() {
            system::clear_logs(supervisor.cluster().config())?;
        }
        self.write_scenario(&dir)?;
        begin_events(&mut supervisor, &dir)?;
        let mut faults = FaultInjector::new(supervisor, capabilities);
        faults.share_with_scenario();
        if let Some(feed) = &self.feed {
            feed.attach(&mut faults);
            faults.accept_commands();
        }
        let supervisor = &mut faults.supervisor;
        let cpu = CpuTime::now();
        let took = supervisor.start(Some(self.seed), ReadyNodes::All).await?;
        self.announce(supervisor, took);
        let states = supervisor.record_states(&dir.join("states.jsonl"));
        states.context("could not write the states of the nodes")?;
        let clients = match setup_clients.start(supervisor, &dir).await {
            Ok(clients) => clients,
            Err(failure) => {
                supervisor.stop("the load could not be run").await?;
                return Err(failure);
            }
        };
        faults.supervisor.journal().costs.prefer_bench(clients.list_pid());
        faults.supervisor.journal().restart_clock();
        let mut engine = Engine::new(faults, clients, self.scenario.clone(), self.seed);
        let acted = engine.act().await;
        let ended = Box::pin(self.end(engine, acted, cpu, &dir)).await?;
        Ok(EndedRun { _lock: lock.flatten(), ..ended })
    }

    fn cluster_setup(&self, capabilities: &Capabilities) -> ClusterSetup {
        ClusterSetup {
            bin: self.bin.clone(),
            fresh: self.config.as_ref().is_none_or(|(_, fresh)| *fresh),
            extra: capabilities.extra.clone(),
            system: capabilities.system.clone(),
            other_ports: self.other_ports(),
            ..ClusterSetup::default()
        }
    }

    /// The new files in the directory of the run, and in the run directory of an existing cluster.
    fn new_files(&self, dir: &Path) -> Vec<NewFiles> {
        let cluster = self.config.as_ref().map(|(config, _)| RunDir::of(config));
        let cluster = cluster.iter().map(RunDir::dir);
        cluster.chain([dir]).map(NewFiles::in_dir).collect()
    }

    /// How the user can choose other ports.
    fn other_ports(&self) -> &'static str {
        if self.config.is_some() {
            "change cluster.base_port in the cluster file, or run the scenario without --config: it \
             then chooses free ports"
        } else {
            "repeat the run: it then chooses other ports"
        }
    }

    /// Ends the run after its faults or after an error. The evidence is evaluated in both cases.
    async fn end(
        &self,
        mut engine: Engine,
        acted: Result<(), Failure>,
        cpu: Option<CpuTime>,
        dir: &Path,
    ) -> Result<EndedRun, Failure> {
        let healed = engine.faults.end_all_faults().await;
        let acted = acted.and(healed);
        let (recovery, unable) = match &acted {
            Err(failure) if failure.code == Verdict::Interrupted => (Recovery::Unknown, None),
            _ => match engine.faults.recover().await {
                Ok(recovery) => (recovery, None),
                Err(failure) => (Recovery::Unknown, Some(failure)),
            },
        };
        let debug_build =
            engine.faults.supervisor.observe().await.answers().any(|(_, it)| it.debug_build);
        let (clients, unreported) = end_clients(&mut engine, recovery).await;
        let hashes = engine.faults.supervisor.compare(COMPARE_MAX).await;
        let ours = engine.faults.capabilities.system.as_etcd().is_none();
        let contents = if ours {
            contents::read(
                engine.faults.supervisor.cluster().config(),
                &engine.faults.supervisor.members(),
            )
            .await
        } else {
            Contents::default()
        };
        // If the disk is full, some evidence cannot be written. The run still has a verdict. It
        // contains the findings and the reason why they are incomplete.
        let not_written = engine
            .faults
            .supervisor
            .flush_states()
            .context("could not write the states of the nodes");
        let ended_us = monotonic_us();
        let leftovers = engine.faults.supervisor.stop("the scenario is over").await?;
        let cluster = engine.faults.supervisor.verdict(recovery, leftovers);
        engine.faults.stop_proxies().await;
        let others_percent = cpu.zip(CpuTime::now()).map(|(then, now)| now.others_since(&then));
        let not_written = not_written.map_err(Failure::from).and(self.write_executed(&engine, dir));
        let until = engine.faults.supervisor.compared_at();
        let (logs, entries) =
            if ours { read_logs(&engine.faults.supervisor) } else { Default::default() };
        let not_written = not_written.err().map(|it| Failure { code: Verdict::Internal, ..it });
        let halts = [acted.err(), unable, unreported, not_written].into_iter().flatten().collect();
        let run = RunDescription {
            scenario: self.scenario.clone(),
            seed: self.seed,
            repro: self.repro.clone(),
            wall: humantime::format_rfc3339_seconds(SystemTime::now()).to_string(),
            begun_us: engine.begun_us,
            ended_us,
            program: engine.faults.supervisor.cluster().program().to_owned(),
            debug_build,
            others_percent,
            system: engine.faults.capabilities.system.clone(),
            config: engine.faults.supervisor.cluster().config().clone(),
        };
        let findings = Findings {
            run,
            cluster,
            halts,
            hashes,
            summary: engine.faults.supervisor.journal().summary().clone(),
            records: engine.faults.take_records(),
            missing: engine.faults.capabilities.missing.clone(),
            clients,
            nodes: engine.faults.supervisor.cluster().ids(),
            contents,
            logs,
            until: until.filter(|_| ours && self.config.is_none()),
            entries,
        };
        Ok(conclude(findings, engine, dir))
    }

    /// Writes and prints the results. If they cannot be written, they are still printed.
    fn publish(&self, mut ended: EndedRun) -> Verdict {
        let EndedRun { results, dir, supervisor, .. } = &mut ended;
        if let Err(failure) = write_results(results, dir) {
            results.not_written(&failure.error);
        } else if let Err(error) = chaos_report::write(dir) {
            // The verdict stands even without the HTML report.
            tracing::warn!(%error, "could not write the report");
        }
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

    fn write_cluster_file(&self, ids: u16) -> Result<ClusterSpec, Failure> {
        let nodes = (1..=self.scenario.nodes).map(|id| format!("{{id: {id}}}"));
        let nodes = nodes.collect::<Vec<_>>().join(", ");
        let (entries, trailing) = (self.scenario.snapshot.0, self.scenario.snapshot.0 / 10);
        // The snapshot thresholds are reached within seconds. So nodes recover both from snapshots
        // and from the log, and old log is dropped during the run. All other settings have their
        // defaults, except for etcd: after SIGTERM, an etcd leader searches for a successor for up
        // to seven seconds.
        let stop =
            if self.system == system::SystemName::Etcd { "  stop: {grace: 15s}\n" } else { "" };
        let yaml = format!(
            "version: 1\ncluster: {{name: NAME, host: 127.0.0.1, base_port: BASE_PORT}}\nnodes: \
             [{nodes}]\nraft:\n  snapshot: {{entries: {entries}, bytes: 8MiB, trailing: {trailing}}}\nstorage: \
             {{dir: 'n{{id}}', segment: 2MiB}}\nrunner:\n  logs: {{dir: logs}}\n{stop}"
        );
        let name = &self.scenario.name;
        ScratchCluster { dir: &self.dir, mark: MARK, hint: OTHER_DIR, yaml: &yaml, name, ids }
            .write()
    }

    fn write_scenario(&self, dir: &Path) -> Result<(), Failure> {
        let scenario = Scenario { seed: Some(self.seed), ..self.scenario.clone() };
        write(&dir.join("scenario.yaml"), &scenario.to_yaml())?;
        for stale in
            ["results.json", "certificate.json", "history.jsonl", store::FILE_NAME, "report.html"]
        {
            let path = dir.join(stale);
            match std::fs::remove_file(&path) {
                Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                    let what = format!("could not remove {}: {error}", path.display());
                    return Err(Failure::usage(what));
                }
                _ => (),
            }
        }
        calm::remove_earlier(dir)
    }

    /// Writes the executed faults as a scenario without randomness.
    fn write_executed(&self, engine: &Engine, dir: &Path) -> Result<(), Failure> {
        let steps = engine.executed.iter().map(|(at, draw)| crate::plan::Step {
            weight: 1,
            at: Some(*at),
            until: draw.until,
            fault: draw.fault.clone(),
        });
        let executed = Scenario {
            seed: Some(self.seed),
            random: None,
            rounds: None,
            duration: self.scenario.duration.filter(|_| self.scenario.is_calm()),
            schedule: steps.collect(),
            ..self.scenario.clone()
        };
        write(&dir.join("executed.yaml"), &executed.to_yaml())
    }

    fn announce(&self, supervisor: &mut Supervisor, took: Duration) {
        let (leader, term) = supervisor.leader().expect("a cluster that is ready has a leader");
        let ours = supervisor.cluster().system().as_etcd().is_none();
        let opening = Opening {
            scenario: &self.scenario,
            seed: self.seed,
            nodes: supervisor.members().len(),
            program: supervisor.cluster().program(),
            took_us: micros(took),
            leader: (leader, term),
            others: if ours { "append to lists" } else { "put to their own keys" },
        };
        let text = opening.text(TextWidth::of_stdout());
        supervisor.journal().say(&text);
    }
}

/// Computes the results, and tells the faults whose cost was not known during the run.
fn conclude(findings: Findings, engine: Engine, dir: &Path) -> EndedRun {
    let lasted = findings.halts.is_empty().then_some(engine.lasted);
    let (results, mut supervisor) = (findings.conclude(dir), engine.faults.supervisor);
    for fault in results.faults.iter().filter(|fault| !engine.narrator.has_told(fault)) {
        supervisor.journal().say(&fault_text::line(fault, engine.begun_us, TextWidth::of_stdout()));
    }
    EndedRun { results, dir: dir.to_owned(), supervisor, lasted, _lock: None }
}

/// The highest node id that a run of the scenario may need.
fn highest_id(scenario: &Scenario) -> u16 {
    let mut ids = scenario.nodes;
    // A run with a duration has any number of rounds.
    let rounds = scenario.rounds.and_then(|it| u16::try_from(it).ok()).unwrap_or(u16::MAX);
    let more = |fault: &Fault| match fault {
        Fault::Membership(it) => match it.change {
            MembershipChange::Grow => 2,
            MembershipChange::Replace => 1,
            MembershipChange::Shrink => 0,
        },
        Fault::BitFlip(_) => 1,
        _ => 0,
    };
    for step in &scenario.schedule {
        ids = ids.saturating_add(more(&step.fault));
    }
    let random = scenario.random.iter().flat_map(|random| &random.faults);
    let most = random.map(|step| more(&step.fault)).max().unwrap_or(0);
    ids.saturating_add(most.saturating_mul(rounds)).min(IDS_MAX)
}

/// Lets `events.jsonl` in the directory of the run contain only the events of this run. If the run
/// uses an existing cluster, its events go to the run directory of that cluster, which keeps earlier
/// events. The directory of the run then gets a copy, because `verify` reads only this directory.
fn begin_events(supervisor: &mut Supervisor, dir: &Path) -> Result<(), Failure> {
    let real = |dir: &Path| std::fs::canonicalize(dir).ok();
    let same = real(supervisor.cluster().run_dir().dir()) == real(dir);
    let path = dir.join("events.jsonl");
    let journal = supervisor.journal();
    if same { journal.clear() } else { journal.copy_to(&path) }
        .map_err(|error| Failure::usage(format!("could not write {}: {error}", path.display())))
}

/// Lets the clients read all keys back, and takes their reports. If this takes too long, the
/// clients are killed. Reports that are already complete are still used.
async fn end_clients(engine: &mut Engine, recovery: Recovery) -> (ClientResults, Option<Failure>) {
    let Engine { faults, clients, .. } = engine;
    clients.store.set_members(&faults.supervisor.members());
    if recovery != Recovery::Healthy {
        clients.store.abort();
    }
    clients.finish();
    let ended = tokio::time::timeout(READING_MAX, faults.drive(clients.ended())).await;
    let failure = match ended {
        Ok(Ok(EndReason::Done)) => return clients.results(),
        Ok(Ok(EndReason::GaveUp)) => Failure::new(Verdict::Crashed, "a node exits repeatedly"),
        Ok(Ok(EndReason::Stopped(_))) => {
            faults.supervisor.stopped_early("interrupted during the final reads")
        }
        Ok(Err(failure)) => failure,
        Err(_elapsed) => {
            let what = format!("the final reads took longer than {READING_MAX:?}");
            Failure::new(Verdict::Inconclusive, what)
        }
    };
    clients.kill().await;
    (clients.results().0, Some(failure))
}

/// The faults that follow from a seed, as lines of text.
pub(crate) fn plan_lines(scenario: &Scenario, seed: u64, most: usize) -> Vec<String> {
    let mut plan = Plan::new(scenario.clone(), seed);
    let line = |when: String, draw: &crate::plan::Draw| {
        let target = draw.fault.target().map(|target| target.pick(0).to_string());
        let lasts = draw.fault.lasts().map(|range| format!("for {}", Shown(micros(range.max()))));
        let (kind, target) = (draw.fault.kind(), target.unwrap_or_default());
        let text = format!("{when:<28}  {kind:<12} {target:<10} {}", lasts.unwrap_or_default());
        text.trim_end().to_owned()
    };
    let scheduled = plan.schedule();
    let mut lines: Vec<String> = scheduled
        .iter()
        .map(|draw| line(format!("at {}", Shown(micros(draw.delay))), draw))
        .collect();
    let after = if scenario.guards.healthy_first { "once healthy" } else { "after the last fault" };
    while lines.len() < most
        && let Some(draw) = plan.draw()
    {
        lines.push(line(format!("{} {after}", Shown(micros(draw.delay))), &draw));
    }
    lines
}

/// Locks the directory for a run on an existing cluster, so that no other run uses it at the same
/// time.
fn lock_run_dir(dir: &Path, config: &ClusterSpec) -> Result<Option<Lock>, Failure> {
    check_run_dir(dir)?;
    let run_dir = RunDir::at(dir);
    // The run directory of the cluster is locked together with the cluster.
    if RunDir::of(config).dir() == dir { Ok(None) } else { run_dir.lock().map(Some) }
}

/// Refuses a directory that contains files of the user.
fn check_run_dir(dir: &Path) -> Result<(), Failure> {
    let unused = is_unused(dir)
        .map_err(|error| Failure::usage(format!("could not read {}: {error}", dir.display())))?;
    if !unused && !dir.join("scenario.yaml").is_file() {
        let what =
            format!("{} is not empty, and was not created by `chaos-ctl run`", dir.display());
        return Err(Failure::usage(what).hint(OTHER_DIR));
    }
    Ok(())
}

/// Reads the Raft logs of the members. All nodes must have exited.
fn read_logs(supervisor: &Supervisor) -> (logs::Logs, logs::LogEntries) {
    let config = supervisor.cluster().config();
    let members = supervisor.members().into_iter();
    let dirs = members.filter_map(|id| Some((id, node_of(config, id).ok()?.data_dir)));
    let dirs: Vec<_> = dirs.collect();
    logs::read(supervisor.cluster().program(), &dirs, supervisor.compared_at().unwrap_or(0))
}
