//! Process faults: kills, power losses, restarts and pauses.

use std::collections::BTreeSet;
use std::time::Duration;

use chaos_files::events::LeaderLoss;
use chaos_intercept::PowerLossError;
use nix::sys::signal::Signal;

use super::FaultInjector;
use super::active::{Undo, fault_duration};
use super::record::{ALL_DURABLE, BYTES_DROPPED, FaultRecord, TIMED};
use super::simulated_disks::HANG_TIMEOUT;
use crate::NodeId;
use crate::events::{HumanMicros, micros, monotonic_us, with_role};
use crate::exit::{Failure, ProgramExit};
use crate::observe::View;
use crate::plan::Draw;
use crate::supervisor::{ExitCause, ExitedNode, Shutdown, Supervisor};

/// How long the kernel may take to report a node as stopped.
const STOPPED_TIMEOUT: Duration = Duration::from_millis(500);
/// How long a scenario tries to catch a node with unsynced data.
const UNSYNCED_DATA_TIMEOUT: Duration = Duration::from_secs(2);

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
        count_kills(record, &exited)?;
        Ok(Undo::Kill)
    }

    /// Kills nodes, which lose their unsynced data. Their fsyncs are blocked first, so that there
    /// is data to lose. Some power losses simulate torn writes by dropping only part of it.
    pub(super) async fn lose_power(
        &mut self,
        record: &mut FaultRecord,
        draw: &Draw,
        view: &View,
    ) -> Result<Undo, Failure> {
        record.title = format!("power loss {}", with_roles(&record.nodes, view));
        // A scenario needs evidence from only one power loss. Later ones do not wait for it,
        // because another fault may prevent writes from reaching their nodes.
        let timeout = if self.has_dropped_data { Duration::ZERO } else { UNSYNCED_DATA_TIMEOUT };
        // In a sequence, the power must fail immediately. A correct node may have no unsynced data
        // at this moment, so the fault is considered effective even if it drops nothing.
        record.count(TIMED, self.is_in_sequence.into());

        // The first power loss that finds unsynced data drops all of it, as do a quarter of the
        // later ones. The rest may simulate torn writes.
        let may_tear = !(draw.random_bits >> 32).is_multiple_of(4);
        if may_tear
            && self.has_dropped_data
            && !self.is_in_sequence
            && self.capabilities.is_intercepted
        {
            self.hang_large_sync(&record.nodes).await?;
        }
        let is_sync_hanging =
            !self.is_in_sequence && self.hang_syncs(&record.nodes, timeout).await?;
        if self.capabilities.is_intercepted {
            // Move the fault's start time to the last attempt to block an fsync. A system that
            // rarely fsyncs was unaffected until then.
            let noticed = if is_sync_hanging { HANG_TIMEOUT } else { Duration::ZERO };
            record.at_us = record.at_us.max(monotonic_us().saturating_sub(micros(noticed)));
        }

        let exited = self.cut_power(&record.nodes, Some(fault_duration(&draw.fault)), view).await?;
        count_kills(record, &exited)?;
        // Do not tear the files of a node that rarely fsyncs: that would mask its lost writes.
        let interrupts_later_sync = self.has_dropped_data && is_sync_hanging;
        let is_torn = may_tear && (self.is_in_sequence || interrupts_later_sync);
        self.drop_unsynced(record, is_torn.then_some(draw.random_bits))?;
        Ok(Undo::Kill)
    }

    /// Drops the unsynced data of the fault's nodes, which are down. With a seed, some of it may
    /// survive.
    pub(super) fn drop_unsynced(
        &mut self,
        record: &mut FaultRecord,
        seed: Option<u64>,
    ) -> Result<(), Failure> {
        for id in record.nodes.clone() {
            let Some(disks) = &self.capabilities.disks else { break };
            match disks.lose_power(id, seed) {
                Ok(None) => (),
                Ok(Some(lost)) => {
                    let is_durable = lost.bytes == 0 && lost.has_synchronous_data;
                    self.has_dropped_data |= lost.bytes > 0 || is_durable;
                    record.count(ALL_DURABLE, is_durable.into());
                    record.count(BYTES_DROPPED, lost.bytes);
                    record.count("unsynced names dropped", lost.names);
                    let names =
                        lost.paths.iter().map(|name| format!("{id}: $DATA/{}", name.display()));
                    record.undone_names.extend(names);
                    record.count("disks that held back what was not synced", 1);
                    record.torn.extend(lost.torn.iter().map(|file| format!("{id}: {file}")));
                    record.inconclusive_reason = record
                        .inconclusive_reason
                        .take()
                        .or(lost.doubt.map(|doubt| format!("{id}: {doubt}")));
                }
                Err(PowerLossError::Refused(reason)) => {
                    record.inconclusive_reason = Some(format!("{id} was only killed: {reason}"));
                }
                Err(error) => {
                    // No real power loss could leave the files in this state, so the node must not
                    // read them.
                    self.supervisor.keep_down(id);
                    let message = format!("could not drop the unsynced data of {id}: {error}");
                    return Err(Failure::new(ProgramExit::Internal, message));
                }
            }
        }
        Ok(())
    }

    /// Kills nodes with hung fsyncs. After a restart, their fsyncs work again.
    pub(super) async fn cut_power(
        &mut self,
        nodes: &BTreeSet<NodeId>,
        restart_after: Option<Duration>,
        view: &View,
    ) -> Result<Vec<ExitedNode>, Failure> {
        let shutdown = Shutdown::kill(restart_after);
        let exited = self.supervisor.terminate_nodes(nodes, shutdown, view).await;
        self.resume_syncs(nodes)?;
        exited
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
                ExitCause::Requested => record.count("clean ends after SIGTERM", 1),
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
        record.count("nodes seen stopped", u64::try_from(seen).unwrap_or(0));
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

/// Counts the killed nodes. Fails if a node crashed just as it was killed. The supervisor has
/// already judged any earlier exit.
fn count_kills(record: &mut FaultRecord, exited: &[ExitedNode]) -> Result<(), Failure> {
    for killed in exited {
        match killed.cause {
            ExitCause::Requested | ExitCause::Timeout => record.count("killed by SIGKILL", 1),
            ExitCause::Fault => continue,
            ExitCause::Crash => {
                let message = format!("{} exited unexpectedly", killed.id);
                return Err(Failure::new(ProgramExit::Crashed, message));
            }
        }
        record.took_us = record.took_us.max(Some(micros(killed.took)));
    }
    Ok(())
}

/// Formats nodes with their roles: `n1 leader, n2 follower`.
pub(super) fn with_roles(nodes: &BTreeSet<NodeId>, view: &View) -> String {
    let labels = nodes.iter().map(|id| with_role(id.0, view.role_of(*id)));
    labels.collect::<Vec<_>>().join(", ")
}
