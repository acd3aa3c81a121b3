//! Runs the faults that a system file defines as shell scripts.
//!
//! A fault goes through the phases of [`Phase`], and skips those that it does not need. Its scripts
//! run in the background, so that other faults still start and end on time.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use tokio::time::{Instant, timeout};

use crate::NodeId;
use crate::exit::{Failure, ProgramExit};
use crate::faults::cluster::Cluster;
use crate::faults::effect::Takeover;
use crate::faults::lifecycle::{Injected, InjectedFault, Lines, Progress, Request};
use crate::faults::scripts::Scripts;
use crate::plan::{Custom, Fault};
use crate::record::{Evidence, FaultRecord};
use crate::supervisor::{ExpectedExit, Shutdown};

/// How long `undo` may continue after a further signal. A search kills a run after 15 s.
const UNDO_GRACE: Duration = Duration::from_secs(10);

/// The downtime of a node that exits because of a fault that has just been undone.
const LATE_EXIT_DOWNTIME: Duration = Duration::from_millis(500);

/// The state of an active custom fault.
#[derive(Debug)]
struct CustomFault {
    custom: Custom,
    phase: Phase,
    scripts: Scripts,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// The `run` script is running.
    Injecting,
    /// Stopped nodes stay down until the others have taken over.
    Down,
    /// The nodes run with the fault.
    Holding,
    /// The `undo` script is running.
    Undoing,
}

pub(super) async fn inject(
    custom: &Custom,
    request: Request<'_>,
    cluster: &mut Cluster<'_>,
) -> Injected {
    let Custom { name, definition, .. } = custom;
    request.record.title = format!("{name} on {}", request.targets());
    let Request { record, view, .. } = request;
    record.leader_hit &= definition.stopped;
    cluster.announce(record);
    if definition.stopped {
        cluster.kill(record, None, view).await?;
    }
    if definition.may_exit {
        for &id in &record.nodes {
            let exit = ExpectedExit::new(Duration::MAX, |_any_exit| true);
            cluster.expected_exits(id).insert(record.kind, exit);
        }
    }
    let title = format!("`run` of the fault {name}");
    let scripts = cluster.start_scripts(&title, &definition.run, &record.nodes)?;
    Ok(Some(Box::new(CustomFault { custom: custom.clone(), phase: Phase::Injecting, scripts })))
}

#[async_trait(?Send)]
impl InjectedFault for CustomFault {
    /// Moves the fault to its next phase, if that is due.
    async fn poll(
        &mut self,
        cluster: &mut Cluster<'_>,
        progress: &mut Progress,
        now: Instant,
    ) -> Result<bool, Failure> {
        let have_succeeded = self.scripts.have_succeeded();
        if !have_succeeded.map_err(|failure| cluster.aftermath.distrust_run(failure))? {
            return Ok(false);
        }
        let nodes = progress.record.nodes.clone();
        if matches!(self.phase, Phase::Injecting | Phase::Undoing) {
            progress.record.count(Evidence::Observed("successful scripts"), nodes.len() as u64);
        }
        let (phase, duration) = match self.phase {
            Phase::Injecting => (Phase::Down, Duration::ZERO),
            Phase::Down if progress.is_awaiting_effect(cluster, now).await => return Ok(false),
            Phase::Down => {
                if self.custom.definition.stopped {
                    start_down_nodes(cluster, &nodes).await?;
                }
                (Phase::Holding, self.custom.duration.max())
            }
            Phase::Holding if self.custom.definition.undo.is_none() => return Ok(true),
            Phase::Holding if !self.is_undo_due(cluster, progress, now).await => return Ok(false),
            Phase::Holding => {
                let exited = nodes.iter().filter(|id| cluster.nodes().is_down(**id)).count();
                self.start_undo(cluster, &nodes).await?;
                progress.record.count(Evidence::Exited, exited as u64);
                (Phase::Undoing, Duration::ZERO)
            }
            Phase::Undoing => return Ok(true),
        };
        self.phase = phase;
        progress.ends_at = Instant::now().checked_add(duration);
        Ok(false)
    }

    /// Ends the fault in any phase. `undo` runs even if the run ends early.
    async fn heal(
        mut self: Box<Self>,
        cluster: &mut Cluster<'_>,
        record: &mut FaultRecord,
    ) -> Lines {
        let mut results = Vec::new();
        if matches!(self.phase, Phase::Injecting | Phase::Down) {
            record.mark_incomplete("it did not complete");
            if cluster.aftermath.is_interrupted {
                self.scripts.kill().await;
                let message = format!("interrupted during the fault {}", self.custom.name);
                results.push(Err(Failure::new(ProgramExit::Interrupted, message)));
            }
        }
        if self.phase != Phase::Undoing {
            results.push(self.await_scripts(cluster).await);
            self.start_undo(cluster, &record.nodes).await?;
        }
        results.push(self.await_scripts(cluster).await);
        let mut result = Ok(Vec::new());
        for failure in results.into_iter().filter_map(Result::err) {
            result = Err(cluster.aftermath.distrust_run(failure));
        }
        self.release_nodes(cluster, record).await?;
        result
    }

    fn takeover(&self) -> Option<Takeover> {
        self.custom.definition.stopped.then_some(Takeover::Serves)
    }

    fn has_phases(&self) -> bool {
        true
    }

    /// A fault that may take its nodes down restarts them itself.
    fn excludes(&self, record: &FaultRecord, other: &Fault, overlaps: bool) -> bool {
        let definition = &self.custom.definition;
        overlaps && (definition.stopped || definition.may_exit || record.kind == other.kind())
    }
}

impl CustomFault {
    /// A restarted node must first show whether it can run with the fault.
    async fn is_undo_due(
        &self,
        cluster: &mut Cluster<'_>,
        progress: &Progress,
        now: Instant,
    ) -> bool {
        let is_met = progress.is_condition_met(cluster).await;
        let Progress { record, ends_at, .. } = progress;
        let definition = &self.custom.definition;
        let nodes = cluster.nodes();
        let has_exited = record.nodes.iter().any(|id| nodes.is_down(*id));
        let is_starting =
            definition.stopped && !record.nodes.iter().all(|id| nodes.has_rejoined(*id));
        let overdue = ends_at.and_then(|ends_at| now.checked_duration_since(ends_at));
        if is_starting && !has_exited {
            return Some(nodes.timeout()) <= overdue;
        }
        (definition.may_exit && has_exited) || is_met || overdue.is_some()
    }

    async fn start_undo(
        &mut self,
        cluster: &mut Cluster<'_>,
        nodes: &BTreeSet<NodeId>,
    ) -> Result<(), Failure> {
        let Custom { name, definition, .. } = &self.custom;
        let Some(undo) = &definition.undo else { return Ok(()) };
        if definition.stopped {
            let view = cluster.observe().await;
            cluster.terminate(nodes, Shutdown::kill(None), &view).await?;
            for &id in nodes {
                cluster.keep_down(id);
            }
        }
        self.scripts =
            cluster.start_scripts(&format!("`undo` of the fault {name}"), undo, nodes)?;
        Ok(())
    }

    /// Waits for scripts at the end of a run. A signal limits the wait.
    async fn await_scripts(&mut self, cluster: &mut Cluster<'_>) -> Result<(), Failure> {
        tokio::select! { biased;
            result = self.scripts.wait() => return result,
            () = cluster.pending_signal() => (),
        }
        let Ok(result) = timeout(UNDO_GRACE, self.scripts.wait()).await else {
            self.scripts.kill().await;
            return Err(Failure::new(ProgramExit::Interrupted, "a fault's script was interrupted"));
        };
        result
    }

    /// Starts the nodes that are down because of the fault, and stops expecting exits.
    async fn release_nodes(
        &self,
        cluster: &mut Cluster<'_>,
        record: &FaultRecord,
    ) -> Result<(), Failure> {
        let definition = &self.custom.definition;
        let is_restarted = |id| definition.stopped || cluster.nodes().is_down(id);
        let unrestarted: Vec<NodeId> =
            record.nodes.iter().copied().filter(|id| !is_restarted(*id)).collect();
        if definition.stopped || definition.may_exit {
            start_down_nodes(cluster, &record.nodes).await?;
        }
        for &id in &record.nodes {
            let expected_exits = cluster.expected_exits(id);
            expected_exits.remove(record.kind);
            // A process that has seen the fault may still exit because of it.
            if definition.may_exit && unrestarted.contains(&id) {
                expected_exits.insert(record.kind, ExpectedExit::new(LATE_EXIT_DOWNTIME, |_| true));
                expected_exits.end(record.kind, Instant::now());
            }
        }
        Ok(())
    }
}

async fn start_down_nodes(
    cluster: &mut Cluster<'_>,
    nodes: &BTreeSet<NodeId>,
) -> Result<(), Failure> {
    for &id in nodes {
        if cluster.nodes().is_down(id) {
            // A script may have removed the directory itself.
            cluster.system().create_data_dir(id)?;
            cluster.start_now(id).await?;
        }
    }
    Ok(())
}
