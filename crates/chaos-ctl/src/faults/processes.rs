//! Process faults: kills, restarts and pauses.

use std::collections::BTreeSet;
use std::time::Duration;

use chaos_files::events::LeaderLoss;
use nix::sys::signal::Signal;

use super::FaultInjector;
use super::active::Undo;
use crate::NodeId;
use crate::events::{HumanMicros, micros, with_role};
use crate::exit::{Failure, ProgramExit};
use crate::observe::View;
use crate::record::{Evidence, FaultRecord};
use crate::supervisor::{ExitCause, Shutdown, Supervisor};

/// How long the kernel may take to report a node as stopped.
const STOPPED_TIMEOUT: Duration = Duration::from_millis(500);

impl FaultInjector {
    /// Kills nodes. They are restarted after `downtime`.
    pub(super) async fn kill(
        &mut self,
        record: &mut FaultRecord,
        downtime: Duration,
        view: &View,
    ) -> Result<Undo, Failure> {
        record.title = format!("SIGKILL {}", with_roles(&record.nodes, view));
        let shutdown = Shutdown::kill(Some(downtime));
        let exited = self.supervisor.terminate_nodes(&record.nodes, shutdown, view).await?;
        for node in exited {
            count_kill(record, node.id, node.cause)?;
            record.took_us = record.took_us.max(Some(micros(node.took)));
        }
        Ok(Undo::Kill)
    }

    /// A rolling restart: stops each node with SIGTERM, and restarts it immediately.
    pub(super) async fn restart(
        &mut self,
        record: &mut FaultRecord,
        view: &View,
    ) -> Result<Option<Undo>, Failure> {
        record.title = format!("SIGTERM {}", with_roles(&record.nodes, view));
        for id in record.nodes.clone() {
            let shutdown = Shutdown {
                signal: Signal::SIGTERM,
                restart_after: Some(Duration::ZERO),
                election: LeaderLoss::HandOver,
            };
            let exited = self.supervisor.terminate_nodes(&[id].into(), shutdown, view).await?;
            let Some(exited) = exited.first() else { continue };
            match exited.cause {
                ExitCause::Requested => {
                    record.count(Evidence::Observed("clean ends after SIGTERM"), 1)
                }
                ExitCause::Fault => continue,
                ExitCause::Timeout | ExitCause::Crash => {
                    let message = format!("{id} did not exit cleanly after SIGTERM");
                    return Err(Failure::new(ProgramExit::Crashed, message));
                }
            }
            record.took_us = record.took_us.max(Some(micros(exited.took)));
        }
        record.conclude("another fault made the node exit first");
        self.report_end(record);
        Ok(None)
    }

    /// Pauses nodes for `time`.
    pub(super) async fn pause(
        &mut self,
        record: &mut FaultRecord,
        time: Duration,
        view: &View,
    ) -> Result<Undo, Failure> {
        record.title = format!("SIGSTOP {}", with_roles(&record.nodes, view));
        record.set_length(time);
        self.suspend(&record.nodes, view).await?;
        let seen =
            record.nodes.iter().filter(|id| self.supervisor.is_pause_confirmed(**id)).count();
        record.count(Evidence::Observed("nodes seen stopped"), u64::try_from(seen).unwrap_or(0));
        Ok(Undo::Pause)
    }

    /// Pauses nodes and waits briefly until the kernel reports them as stopped. Returns the newly
    /// paused nodes.
    pub(super) async fn suspend(
        &mut self,
        nodes: &BTreeSet<NodeId>,
        view: &View,
    ) -> Result<BTreeSet<NodeId>, Failure> {
        let mut paused = nodes.clone();
        paused.retain(|id| self.supervisor.pause(*id, view.role_of(*id)));
        let seen =
            |supervisor: &Supervisor| paused.iter().all(|id| supervisor.is_pause_confirmed(*id));
        self.supervisor.wait_until(STOPPED_TIMEOUT, seen).await?;
        Ok(paused)
    }

    /// Resumes paused nodes and returns a description for the user.
    pub(super) fn resume(&mut self, nodes: &BTreeSet<NodeId>) -> Vec<String> {
        let line = |id: &NodeId| {
            let paused = HumanMicros(micros(self.supervisor.resume(*id)?));
            let pid = self.supervisor.cluster().pid(*id)?;
            Some(format!("{id}, pid {pid}, SIGCONT; was paused for {paused}"))
        };
        nodes.iter().filter_map(line).collect()
    }
}

/// Counts a killed node. Fails if it crashed just as it was killed. The supervisor has already
/// judged any earlier exit.
pub(super) fn count_kill(
    record: &mut FaultRecord,
    id: NodeId,
    cause: ExitCause,
) -> Result<(), Failure> {
    match cause {
        ExitCause::Requested | ExitCause::Timeout => record.count(Evidence::Killed, 1),
        ExitCause::Fault => (),
        ExitCause::Crash => {
            return Err(Failure::new(ProgramExit::Crashed, format!("{id} exited unexpectedly")));
        }
    }
    Ok(())
}

/// Formats nodes with their roles: `n1 leader, n2 follower`.
pub(super) fn with_roles(nodes: &BTreeSet<NodeId>, view: &View) -> String {
    let labels = nodes.iter().map(|id| with_role(id.0, view.role_of(*id)));
    labels.collect::<Vec<_>>().join(", ")
}
