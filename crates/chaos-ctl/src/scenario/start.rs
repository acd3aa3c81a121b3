//! Prepares the directory and the cluster of a run, and starts the nodes.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use chaos_files::cpu_time::CpuTime;

use super::{DIR_HINT, Run, baseline};
use crate::NodeId;
use crate::exit::Failure;
use crate::faults::FaultInjector;
use crate::faults::capabilities::Capabilities;
use crate::plan::{Fault, MembershipChange, Scenario, Step};
use crate::process::new_files::NewFiles;
use crate::process::ownership::SYSTEM_FILES_DIR;
use crate::process::scratch_cluster::IDS_MAX;
use crate::store_load;
use crate::supervisor::certificates::enable_tls;
use crate::supervisor::cluster::{ClusterSetup, find_binary};
use crate::supervisor::{ReadyNodes, Supervisor};
use crate::system::adapter::Injection;
use crate::system::{self, System, SystemFile};
use crate::verdict::results::write;

/// A run whose cluster is ready.
pub(super) struct StartedRun {
    pub(super) faults: FaultInjector,
    /// The absolute path of its directory.
    pub(super) dir: PathBuf,
    /// The path of the load generator binary.
    pub(super) bench: PathBuf,
    /// The time until the cluster was ready.
    pub(super) took: Duration,
    /// The CPU times before startup.
    pub(super) cpu: Option<CpuTime>,
}

/// Why a run could not start.
pub(super) struct StartError {
    pub(super) failure: Failure,
    /// Whether the nodes were started, but did not become ready.
    pub(super) have_nodes_run: bool,
}

impl From<Failure> for StartError {
    fn from(failure: Failure) -> Self {
        Self { failure, have_nodes_run: false }
    }
}

impl From<StartError> for Failure {
    fn from(error: StartError) -> Self {
        error.failure
    }
}

impl Run {
    /// Starts the cluster, with the proxies, disks and clocks that the faults of `prepared_for`
    /// need.
    pub(super) async fn start(&self, prepared_for: &Scenario) -> Result<StartedRun, StartError> {
        let mut run = self.prepare(prepared_for).await?;
        let started = self.start_nodes(&mut run.faults).await;
        run.took = started.map_err(|failure| StartError { failure, have_nodes_run: true })?;
        Ok(run)
    }

    /// Performs all setup that precedes starting the nodes.
    async fn prepare(&self, prepared_for: &Scenario) -> Result<StartedRun, Failure> {
        let ids = highest_id(prepared_for, &self.system);
        let nodes = prepared_for.nodes;
        let dir = std::path::absolute(&self.dir).context("the current directory does not exist")?;
        check_system_is_outside(&self.system, &dir)?;
        let new_files = NewFiles::in_dir(&dir);
        let port_ids = ids.max(system::ids_for_ports(&self.system, nodes));
        let mut config = self.write_cluster_file(prepared_for, port_ids)?;
        if self.uses_tls() {
            config = enable_tls(&config, self.bin.as_deref(), ids)?;
        }
        let bench = find_binary(Path::new("raft-client"), &config)?;

        let mut system = System::new(self.system.clone(), &config, self.bin.as_deref())?;
        system.snapshot_entries = self.scenario.snapshot.0;
        let machine = self.machine.clone();
        let mut capabilities =
            Capabilities::prepare(prepared_for, &config, ids, self.seed, &dir, system, machine)
                .await?;
        // The report shows the cluster file, so the nodes' variables are not written there.
        let mut listed = self.settings.iter().flat_map(|file| &file.nodes);
        for id in 1..=u64::from(ids) {
            let extra = capabilities.extra.entry(NodeId(id)).or_default();
            if let Some(node) = listed.next() {
                extra.args.extend(node.args.iter().map(Into::into));
                extra.env.extend(node.env.clone());
            }
            extra.env.extend(self.env.iter().cloned());
        }
        let setup = self.cluster_setup(&capabilities);
        let mut supervisor = Supervisor::prepare(config, &setup, self.output).await?;
        supervisor.journal().need_output();

        // The run can now start. Up to this point, an earlier run's files are left intact.
        new_files.keep();
        setup.system.clear_logs(supervisor.cluster().config())?;
        self.write_scenario(&dir)?;
        supervisor.journal().clear().context("could not clear the event log")?;
        let mut faults = FaultInjector::new(supervisor, capabilities);
        faults.share_with_scenario(&self.scenario);
        if let Some(feed) = &self.feed {
            feed.attach(&self.scenario.name, &mut faults);
            faults.accept_commands();
        } else {
            faults.listen_to_benches();
        }
        let cpu = CpuTime::now().filter(|_| self.excuses_busy_machine);
        Ok(StartedRun { faults, dir, bench, took: Duration::ZERO, cpu })
    }

    /// Returns the time until the cluster was ready.
    async fn start_nodes(&self, faults: &mut FaultInjector) -> Result<Duration, Failure> {
        let took = faults.supervisor.start(Some(self.seed), ReadyNodes::All).await?;
        if let Some((leader, _)) = faults.supervisor.leader()
            && let Err(failure) = faults.supervisor.poller().observer.check_load(leader).await
        {
            faults.supervisor.stop("the server does not support the workload").await?;
            return Err(failure);
        }
        if let Err(failure) = faults.capabilities.settle_disks() {
            faults.supervisor.stop("the disks could not be prepared").await?;
            return Err(failure);
        }
        Ok(took)
    }

    fn cluster_setup(&self, capabilities: &Capabilities) -> ClusterSetup {
        ClusterSetup {
            bin: self.bin.clone(),
            fresh: true,
            extra: capabilities.extra.clone(),
            system: capabilities.system.clone(),
            port_hint: "run it again to pick different ports",
            ..ClusterSetup::default()
        }
    }

    fn write_scenario(&self, dir: &Path) -> Result<(), Failure> {
        let scenario = Scenario { seed: Some(self.seed), ..self.scenario.clone() };
        write(&dir.join("scenario.yaml"), &scenario.to_yaml())?;
        remove_earlier_results(dir)?;
        self.system.save(dir).map_err(|error| {
            Failure::usage(format!("could not copy the system file to {}: {error}", dir.display()))
        })
    }
}

/// Rejects a system file inside the run directory, where the run could remove or overwrite it.
pub(super) fn check_system_is_outside(system: &SystemFile, dir: &Path) -> Result<(), Failure> {
    let file = system.path.as_ref().and_then(|path| path.canonicalize().ok());
    match file.zip(dir.canonicalize().ok()) {
        Some((file, dir)) if file.starts_with(&dir) => {
            let message = format!("{} is inside the run directory", file.display());
            Err(Failure::usage(message).hint(DIR_HINT))
        }
        _ => Ok(()),
    }
}

/// Removes the files of an earlier run that the next one may not overwrite.
pub(super) fn remove_earlier_results(dir: &Path) -> Result<(), Failure> {
    let earlier = [
        "results.json",
        "certificate.json",
        "history.jsonl",
        store_load::FILE_NAME,
        "report.html",
        "system.yaml",
    ];
    earlier.iter().try_for_each(|name| system::remove(&dir.join(name)))?;
    let copies = dir.join(SYSTEM_FILES_DIR);
    if copies.exists() {
        let removed = std::fs::remove_dir_all(&copies);
        removed.with_context(|| format!("could not remove {}", copies.display()))?;
    }
    baseline::remove_earlier(dir)
}

/// The highest node ID that a run of the scenario may need.
fn highest_id(scenario: &Scenario, system: &SystemFile) -> u16 {
    let mut ids = scenario.nodes;
    // A run with a duration has no limit on rounds.
    let rounds = scenario.rounds.and_then(|count| u16::try_from(count).ok()).unwrap_or(u16::MAX);
    let added_nodes = |fault: &Fault| match fault.membership_change() {
        // Only `raft-server` gains members.
        _ if system.adapter().injection() == Injection::Launcher => 0,
        Some(MembershipChange::Grow) => 2,
        Some(MembershipChange::Replace) => 1,
        Some(MembershipChange::Shrink) | None => 0,
    };
    let added_by_sequence = |first: &Step| {
        first.sequence().map(|step| added_nodes(&step.fault)).fold(0, u16::saturating_add)
    };
    for step in &scenario.schedule {
        ids = ids.saturating_add(added_by_sequence(step));
    }
    let random = scenario.random.iter().flat_map(|random| &random.faults);
    let added_max = random.map(added_by_sequence).max().unwrap_or(0);
    ids.saturating_add(added_max.saturating_mul(rounds)).min(IDS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_steps_of_a_sequence_get_node_ids() {
        let sequence =
            "kill: {}, then: [{membership: {change: grow}}, {membership: {change: replace}}]";
        let yaml = format!(
            "version: 1\nname: x\nshows: X.\nrounds: 2\nschedule: [{{at: 1s, {sequence}}}]\n\
             random: {{every: 1s, faults: [{{{sequence}}}]}}\n"
        );
        let scenario = Scenario::parse(&yaml).unwrap();
        assert_eq!(highest_id(&scenario, &SystemFile::default()), 3 + 3 * 3);
    }
}
