//! Power losses. The nodes go silent when the fault starts. When it ends, their processes are
//! killed, and their unsynced data is dropped before they restart.

use std::collections::BTreeSet;
use std::time::{Duration, SystemTime};

use chaos_files::fault::FaultKind;
use chaos_intercept::PowerLossError;
use tokio::time::Instant;

use super::FaultInjector;
use super::active::{ActiveFault, Undo};
use super::commands::Lines;
use super::processes::{count_kill, with_roles};
use super::simulated_disks::HANG_TIMEOUT;
use crate::NodeId;
use crate::events::{Event, counted, grouped, micros, monotonic_us, with_role};
use crate::exit::{Failure, ProgramExit};
use crate::observe::View;
use crate::plan::Draw;
use crate::record::{Evidence, FaultRecord};

/// How long a scenario tries to catch a node with unsynced data.
const UNSYNCED_DATA_TIMEOUT: Duration = Duration::from_secs(2);

/// A file that was modified within this time before a power loss is assumed to be in active use.
const RECENT_WRITE_WINDOW: Duration = Duration::from_secs(2);

/// A power loss whose unsynced data has yet to be dropped.
#[derive(Clone, Copy, Debug)]
pub(super) struct PowerLoss {
    /// When the power failed, on the clock of the file system.
    at: SystemTime,
    /// With a seed, some of the unsynced data survives.
    torn_seed: Option<u64>,
}

impl PowerLoss {
    /// A power loss that happens now, and drops all unsynced data.
    pub(super) fn now() -> Self {
        Self { at: SystemTime::now(), torn_seed: None }
    }
}

impl FaultInjector {
    /// Cuts the power of nodes for at most `downtime`. Their fsyncs are blocked first, so that
    /// there is data to lose. Some power losses simulate torn writes by dropping only part of it.
    pub(super) async fn lose_power(
        &mut self,
        record: &mut FaultRecord,
        draw: &Draw,
        downtime: Duration,
        view: &View,
    ) -> Result<Undo, Failure> {
        record.title = format!("power loss {}", with_roles(&record.nodes, view));
        // A scenario needs evidence from only one power loss. Later ones do not wait for it,
        // because another fault may prevent writes from reaching their nodes.
        let timeout = if self.has_dropped_data { Duration::ZERO } else { UNSYNCED_DATA_TIMEOUT };
        // In a sequence, the power must fail immediately. A correct node may have no unsynced data
        // at this moment, so the fault is considered effective even if it drops nothing.
        record.count(Evidence::TimedPowerLoss, self.is_in_sequence.into());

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

        self.supervisor.cut_power(&record.nodes, Some(downtime), view)?;
        // Another fault may have made a node exit meanwhile. That node restarts on its own
        // schedule.
        let exited = record.nodes.extract_if(.., |id| !self.supervisor.is_frozen(*id)).collect();
        self.resume_syncs(&exited)?;
        // Do not tear the files of a node that rarely fsyncs: that would mask its lost writes.
        let interrupts_later_sync = self.has_dropped_data && is_sync_hanging;
        let is_torn = may_tear && (self.is_in_sequence || interrupts_later_sync);
        let torn_seed = is_torn.then_some(draw.random_bits);
        Ok(Undo::PowerLoss(PowerLoss { torn_seed, ..PowerLoss::now() }))
    }

    /// Executes the command `power-loss`. Each node gets its own fault, because the user may start
    /// the nodes one by one.
    pub(super) async fn handle_power_loss(
        &mut self,
        nodes: &BTreeSet<NodeId>,
        restart_after: Option<Duration>,
        view: &View,
    ) -> Lines {
        self.hang_syncs(nodes, Duration::ZERO).await?;
        let mut lines = Vec::new();
        for (id, pid) in self.supervisor.cut_power(nodes, restart_after, view)? {
            let record = FaultRecord::new(None, FaultKind::PowerLoss, [id].into());
            let undo = Undo::PowerLoss(PowerLoss::now());
            self.list.add_active(ActiveFault::manual(record, restart_after, undo));
            let node = with_role(id.0, view.role_of(id));
            lines.push(format!("{node}, pid {pid}, lost power; its connections go silent"));
        }
        lines.push(self.report_stopped(nodes, restart_after));
        for (id, disk) in self.ledgers(nodes) {
            let bytes = grouped(disk.unsynced_bytes);
            let names = counted(disk.unsynced_names, "directory entry");
            let text = format!("{id} lost its unsynced data: {bytes} bytes, {names}");
            self.supervisor.journal().record(&Event::note(text.clone()));
            lines.push(text);
        }
        Ok(lines)
    }

    /// Ends a power loss. Nodes with a scheduled restart start next.
    pub(super) async fn restore_power(
        &mut self,
        record: &mut FaultRecord,
        loss: PowerLoss,
    ) -> Result<(), Failure> {
        let since = Instant::now();
        let causes = self.supervisor.kill_frozen(&record.nodes).await?;
        record.took_us = Some(micros(since.elapsed()));
        // Only now can no hung fsync complete.
        self.resume_syncs(&record.nodes)?;
        self.drop_unsynced(record, loss)?;
        self.supervisor.end_downtime(&record.nodes);
        let counted = causes.into_iter().try_for_each(|(id, cause)| count_kill(record, id, cause));
        // Outside a scenario, a crash does not end the run. The supervisor has recorded it.
        if record.number.is_some() { counted } else { Ok(()) }
    }

    /// Starts a node that is down, and returns a description for the user. This ends its power
    /// loss, if it has one.
    pub(super) async fn start_node(&mut self, id: NodeId) -> Result<String, Failure> {
        let cuts_power = |active: &ActiveFault| {
            matches!(active.undo, Undo::PowerLoss(_)) && active.record.nodes.contains(&id)
        };
        if let Some(index) = self.list.active().iter().position(cuts_power) {
            let active = self.list.remove(index);
            self.end(active).await?;
        }
        self.supervisor.start_now(id).await
    }

    /// Drops the unsynced data of the fault's nodes, which are down.
    pub(super) fn drop_unsynced(
        &mut self,
        record: &mut FaultRecord,
        power_loss: PowerLoss,
    ) -> Result<(), Failure> {
        for id in record.nodes.clone() {
            let Some(disks) = &self.capabilities.disks else { break };
            if self.supervisor.is_frozen(id) {
                // Its own power loss drops the data.
                continue;
            }
            match disks.lose_power(id, power_loss.torn_seed) {
                Ok(None) => (),
                Ok(Some(lost)) => {
                    let is_recent = |write| power_loss.at < write + RECENT_WRITE_WINDOW;
                    let is_durable =
                        lost.bytes == 0 && lost.last_synchronous_write.is_some_and(is_recent);
                    self.has_dropped_data |= lost.bytes > 0 || is_durable;
                    record.count(Evidence::AllDurable, is_durable.into());
                    record.count(Evidence::BytesDropped, lost.bytes);
                    record.damage.lost_files.extend(lost.files.iter().map(|(path, bytes)| {
                        format!("{id}: $DATA/{} lost {}", path.display(), counted(*bytes, "byte"))
                    }));
                    record.count(Evidence::Observed("unsynced names dropped"), lost.names);
                    let names =
                        lost.paths.iter().map(|name| format!("{id}: $DATA/{}", name.display()));
                    record.damage.undone_names.extend(names);
                    record.count(Evidence::Observed("disks that held back what was not synced"), 1);
                    record.damage.torn.extend(lost.torn.iter().map(|file| format!("{id}: {file}")));
                    if let Some(doubt) = lost.doubt.filter(|_| record.doubt.is_none()) {
                        record.mark_incomplete(format!("{id}: {doubt}"));
                    }
                }
                Err(PowerLossError::Refused(reason)) => {
                    record.mark_incomplete(format!("{id} was only killed: {reason}"));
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
}
