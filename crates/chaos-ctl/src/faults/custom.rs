//! Runs the faults that a system file defines as shell scripts.
//!
//! A fault goes through the phases of [`Phase`], and skips those that it does not need. Its scripts
//! run in the background, so that other faults still start and end on time.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::{Instant, timeout};

use super::FaultInjector;
use super::active::{ActiveFault, Undo};
use super::processes::{count_kill, with_roles};
use super::scripts::Scripts;
use crate::NodeId;
use crate::exit::{Failure, ProgramExit};
use crate::observe::View;
use crate::plan::Custom;
use crate::record::{Evidence, FaultRecord};
use crate::supervisor::{ExpectedExit, Shutdown};

/// How long `undo` may continue after a further signal. A search kills a run after 15 s.
const UNDO_GRACE: Duration = Duration::from_secs(10);

/// The downtime of a node that exits because of a fault that has just been undone.
const LATE_EXIT_DOWNTIME: Duration = Duration::from_millis(500);

/// The state of an active custom fault.
#[derive(Debug)]
pub(super) struct CustomFault {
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

impl FaultInjector {
    pub(super) async fn start_custom(
        &mut self,
        record: &mut FaultRecord,
        custom: &Custom,
        view: &View,
    ) -> Result<Undo, Failure> {
        let Custom { name, definition, .. } = custom;
        record.title = format!("{name} on {}", with_roles(&record.nodes, view));
        record.leader_hit &= definition.stopped;
        self.announce(record);
        if definition.stopped {
            let shutdown = Shutdown::kill(None);
            for node in self.supervisor.terminate_nodes(&record.nodes, shutdown, view).await? {
                count_kill(record, node.id, node.cause)?;
            }
        }
        if definition.may_exit {
            for &id in &record.nodes {
                let exit = ExpectedExit::new(Duration::MAX, |_any_exit| true);
                self.supervisor.expected_exits(id).insert(record.kind, exit);
            }
        }
        let title = format!("`run` of the fault {name}");
        let scripts = self.start_scripts(&title, &definition.run, &record.nodes)?;
        Ok(Undo::Custom(CustomFault { custom: custom.clone(), phase: Phase::Injecting, scripts }))
    }

    /// Moves an active custom fault to its next phase, if that is due. Returns whether it is over.
    pub(super) async fn advance_custom(
        &mut self,
        index: usize,
        now: Instant,
    ) -> Result<bool, Failure> {
        let active = &mut self.list.active_mut()[index];
        let nodes = active.record.nodes.clone();
        let fault = active.custom();
        match fault.scripts.have_succeeded() {
            Ok(true) => (),
            Ok(false) => return Ok(false),
            Err(failure) => return Err(self.distrust_run(failure)),
        }
        let custom = fault.custom.clone();
        let current = fault.phase;
        if matches!(current, Phase::Injecting | Phase::Undoing) {
            active.record.count(Evidence::Observed("successful scripts"), nodes.len() as u64);
        }
        let (phase, duration) = match current {
            Phase::Injecting => (Phase::Down, Duration::ZERO),
            Phase::Down if self.is_awaiting_effect(index, now).await => return Ok(false),
            Phase::Down => {
                if custom.definition.stopped {
                    self.start_down_nodes(&nodes).await?;
                }
                (Phase::Holding, custom.duration.max())
            }
            Phase::Holding if custom.definition.undo.is_none() => return Ok(true),
            Phase::Holding if !self.is_undo_due(index, &custom, now).await => return Ok(false),
            Phase::Holding => {
                let exited = nodes.iter().filter(|id| self.supervisor.is_down(**id)).count();
                let scripts = self.start_undo(&custom, &nodes).await?;
                let active = &mut self.list.active_mut()[index];
                active.record.count(Evidence::Exited, exited as u64);
                active.custom().scripts = scripts;
                (Phase::Undoing, Duration::ZERO)
            }
            Phase::Undoing => return Ok(true),
        };
        let active = &mut self.list.active_mut()[index];
        active.custom().phase = phase;
        active.ends_at = Instant::now().checked_add(duration);
        Ok(false)
    }

    /// A restarted node must first show whether it can run with the fault.
    async fn is_undo_due(&mut self, index: usize, custom: &Custom, now: Instant) -> bool {
        let is_met = self.is_condition_met(index).await;
        let ActiveFault { record, ends_at, .. } = &self.list.active()[index];
        let supervisor = &self.supervisor;
        let has_exited = record.nodes.iter().any(|id| supervisor.is_down(*id));
        let is_starting = custom.definition.stopped
            && !record.nodes.iter().all(|id| supervisor.has_rejoined(*id));
        let overdue = ends_at.and_then(|ends_at| now.checked_duration_since(ends_at));
        if is_starting && !has_exited {
            return Some(supervisor.timeout()) <= overdue;
        }
        (custom.definition.may_exit && has_exited) || is_met || overdue.is_some()
    }

    async fn start_undo(
        &mut self,
        custom: &Custom,
        nodes: &BTreeSet<NodeId>,
    ) -> Result<Scripts, Failure> {
        let Some(undo) = &custom.definition.undo else { return Ok(Scripts::default()) };
        if custom.definition.stopped {
            let view = self.supervisor.observe().await;
            self.supervisor.terminate_nodes(nodes, Shutdown::kill(None), &view).await?;
            for &id in nodes {
                self.supervisor.keep_down(id);
            }
        }
        self.start_scripts(&format!("`undo` of the fault {}", custom.name), undo, nodes)
    }

    /// Ends a custom fault in any phase. `undo` runs even if the run ends early.
    pub(super) async fn end_custom(
        &mut self,
        record: &mut FaultRecord,
        fault: CustomFault,
    ) -> Result<(), Failure> {
        let CustomFault { custom, phase, mut scripts } = fault;
        let mut results = Vec::new();
        if matches!(phase, Phase::Injecting | Phase::Down) {
            record.mark_incomplete("it did not complete");
            if self.is_interrupted {
                scripts.kill().await;
                let message = format!("interrupted during the fault {}", custom.name);
                results.push(Err(Failure::new(ProgramExit::Interrupted, message)));
            }
        }
        if phase != Phase::Undoing {
            results.push(self.await_scripts(&mut scripts).await);
            scripts = self.start_undo(&custom, &record.nodes).await?;
        }
        results.push(self.await_scripts(&mut scripts).await);
        let mut result = Ok(());
        for failure in results.into_iter().filter_map(Result::err) {
            result = Err(self.distrust_run(failure));
        }

        let is_restarted = |id| custom.definition.stopped || self.supervisor.is_down(id);
        let unrestarted: Vec<NodeId> =
            record.nodes.iter().copied().filter(|id| !is_restarted(*id)).collect();
        if custom.definition.stopped || custom.definition.may_exit {
            self.start_down_nodes(&record.nodes).await?;
        }
        for &id in &record.nodes {
            let expected_exits = self.supervisor.expected_exits(id);
            expected_exits.remove(record.kind);
            // A process that has seen the fault may still exit because of it.
            if custom.definition.may_exit && unrestarted.contains(&id) {
                expected_exits.insert(record.kind, ExpectedExit::new(LATE_EXIT_DOWNTIME, |_| true));
                expected_exits.end(record.kind, Instant::now());
            }
        }
        result
    }

    /// Waits for scripts at the end of a run. A signal limits the wait.
    async fn await_scripts(&mut self, scripts: &mut Scripts) -> Result<(), Failure> {
        tokio::select! { biased;
            result = scripts.wait() => return result,
            () = self.supervisor.pending_signal() => (),
        }
        let Ok(result) = timeout(UNDO_GRACE, scripts.wait()).await else {
            scripts.kill().await;
            return Err(Failure::new(ProgramExit::Interrupted, "a fault's script was interrupted"));
        };
        result
    }

    async fn start_down_nodes(&mut self, nodes: &BTreeSet<NodeId>) -> Result<(), Failure> {
        for &id in nodes {
            if self.supervisor.is_down(id) {
                // A script may have removed the directory itself.
                self.capabilities.system.create_data_dir(id)?;
                self.supervisor.start_now(id).await?;
            }
        }
        Ok(())
    }

    /// Records that a script did not finish its work. Returns all such failures as one, because a
    /// failed `undo` matters even after another error.
    fn distrust_run(&mut self, failure: Failure) -> Failure {
        let (code, message) = match self.script_failure.take() {
            Some(earlier) => {
                (earlier.code.max(failure.code), format!("{}; {}", earlier.error, failure.error))
            }
            None => (failure.code, failure.error),
        };
        self.script_failure = Some(Failure::new(code, &message));
        Failure::new(code, message)
    }
}

impl ActiveFault {
    fn custom(&mut self) -> &mut CustomFault {
        match &mut self.undo {
            Undo::Custom(fault) => fault,
            other => panic!("{other:?} does not belong to a custom fault"),
        }
    }
}
