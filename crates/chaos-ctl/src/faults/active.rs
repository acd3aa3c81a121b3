//! The fault lifecycle, from injection to healing.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chaos_files::cost::Leadership;
use chaos_files::fault::{FaultKind, FaultOutcome};
use raft_console::units::DurationRange;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::FaultInjector;
use super::bit_flip::{CorruptFiles, CorruptNodes, DETECTION_TIMEOUT};
use super::custom::CustomFault;
use super::data_loss::PendingLoss;
use super::disks::DiskFaults;
use super::effect::AwaitedEffect;
use super::links::LinkFaults;
use super::membership::{ClusterRequest, TRANSFER_TIMEOUT};
use super::power::PowerLoss;
use crate::NodeId;
use crate::control::DiskEffect;
use crate::events::{HumanMicros, monotonic_us};
use crate::exit::Failure;
use crate::observe::View;
use crate::plan::{Condition, Draw, Fault, Requirement, Shape};
use crate::record::{Evidence, FaultRecord};

/// The planned duration of a membership change. The change's own timeout normally expires first.
const CHANGE_TIMEOUT: Duration = Duration::from_mins(5);

/// A fault that has been injected and not yet healed.
#[derive(Debug)]
pub(super) struct ActiveFault {
    pub(super) record: FaultRecord,
    /// The planned end. The fault may be healed earlier. `None` if only a command heals it.
    pub(super) ends_at: Option<Instant>,
    until: Option<Condition>,
    /// The fault is extended until it has had this effect.
    pub(super) effect: Option<AwaitedEffect>,
    /// Members that are unavailable while the fault is active.
    pub(super) missing_members: BTreeSet<NodeId>,
    pub(super) undo: Undo,
    /// Whether the fault belongs to a scenario, which waits for it to end and keeps its record.
    pub(super) is_from_scenario: bool,
}

/// What must be undone to heal a fault.
#[derive(Debug)]
pub(super) enum Undo {
    /// Nodes are down. The supervisor restarts them.
    Kill,
    /// Nodes have no power, and their processes are frozen.
    PowerLoss(PowerLoss),
    /// Nodes are paused.
    Pause,
    Links(LinkFaults),
    Disks(DiskFaults),
    /// Running nodes have corrupt files, which only they can repair.
    Corruption(CorruptFiles),
    /// Nodes are starting with corrupt files.
    CorruptNodes(CorruptNodes),
    /// Nodes are down. They lose their data when the fault ends.
    DataLoss(PendingLoss),
    /// Wall clocks are skewed. The task updates the drifting ones.
    Clocks(JoinSet<()>),
    /// Nodes have a lowered open file limit. The map holds their previous soft and hard limits.
    OpenFiles(BTreeMap<NodeId, (u64, u64)>),
    /// The nodes' log pipes are not being drained.
    BlockedLogs,
    Transfer(ClusterRequest),
    /// A membership change to this set of members is in flight.
    Membership(ClusterRequest, BTreeSet<NodeId>),
    Custom(CustomFault),
}

impl ActiveFault {
    /// A fault that lasts for the duration chosen in `draw`.
    pub(super) fn new(draw: &Draw, record: FaultRecord, undo: Undo) -> Self {
        let duration = match &undo {
            Undo::Membership(..) => CHANGE_TIMEOUT,
            Undo::Transfer(_) => TRANSFER_TIMEOUT,
            Undo::Corruption(files) => files.repair_timeout(),
            Undo::CorruptNodes(_) => DETECTION_TIMEOUT,
            _ => fault_duration(&draw.fault),
        };
        let missing_members =
            if draw.fault.takes_down() { record.nodes.clone() } else { BTreeSet::new() };
        let ends_at = Instant::now().checked_add(duration);
        Self {
            record,
            ends_at,
            until: draw.until,
            effect: None,
            missing_members,
            undo,
            is_from_scenario: false,
        }
    }

    /// A manual fault. Without a duration, it lasts until a command heals it.
    pub(super) fn manual(record: FaultRecord, duration: Option<Duration>, undo: Undo) -> Self {
        let ends_at = duration.and_then(|duration| Instant::now().checked_add(duration));
        Self {
            record,
            ends_at,
            until: None,
            effect: None,
            missing_members: BTreeSet::new(),
            undo,
            is_from_scenario: false,
        }
    }

    /// Updates the description with the actual duration. Called as the fault ends.
    pub(super) fn record_duration(&mut self) {
        if !self.record.length.is_empty() {
            let real_us = monotonic_us().saturating_sub(self.record.at_us);
            self.record.set_length(Duration::from_micros(real_us));
        }
    }

    /// Whether another fault must wait until this one has ended.
    pub(super) fn excludes(&self, other: &Fault, victims: &BTreeSet<NodeId>) -> bool {
        let is_partition = |kind| matches!(kind, FaultKind::Partition | FaultKind::Swizzle);
        let is_cluster_request = matches!(self.undo, Undo::Membership(..) | Undo::Transfer(_));
        let same_kind = self.record.kind == other.kind();
        let same_nodes = match &self.undo {
            Undo::Pause
            | Undo::Disks(_)
            | Undo::Corruption(_)
            | Undo::Clocks(_)
            | Undo::OpenFiles(_)
            | Undo::Custom(_) => !self.record.nodes.is_disjoint(victims),
            Undo::Kill
            | Undo::PowerLoss(_)
            | Undo::CorruptNodes(_)
            | Undo::DataLoss(_)
            | Undo::Links(_)
            | Undo::BlockedLogs
            | Undo::Transfer(_)
            | Undo::Membership(..) => {
                other.takes_down() && !self.missing_members.is_disjoint(victims)
            }
        };
        // Several nodes may be isolated concurrently. The safety checks in `guards.rs` limit the
        // number of unavailable nodes.
        if same_kind && matches!(other, Fault::Partition(cut) if cut.shape == [Shape::Isolate]) {
            return false;
        }
        let are_both_partitions = is_partition(self.record.kind) && is_partition(other.kind());
        let are_both_requests =
            is_cluster_request && matches!(other, Fault::Membership(_) | Fault::Transfer(_));
        let is_same_fault = same_kind && same_nodes;
        // A node that exits before it has repaired its files cannot start again.
        let has_repair = matches!(self.undo, Undo::Corruption(_)) || other.needs_repair();
        let disturbs_repair = has_repair && !self.record.nodes.is_disjoint(victims);
        // These faults restart their nodes, or watch them start.
        let owns_restart =
            matches!(self.undo, Undo::CorruptNodes(_) | Undo::DataLoss(_) | Undo::Custom(_));
        let disturbs_restart = owns_restart && !self.missing_members.is_disjoint(victims);
        are_both_partitions
            || are_both_requests
            || is_same_fault
            || disturbs_repair
            || disturbs_restart
    }
}

impl FaultInjector {
    /// Injects a scenario fault into the nodes listed in `record`.
    pub(crate) async fn begin(
        &mut self,
        draw: &Draw,
        mut record: FaultRecord,
        view: &View,
    ) -> Result<(), Failure> {
        let had_quorum = self.supervisor.leadership() != Leadership::NoQuorum;
        match self.inject(draw, &mut record, view).await {
            Ok(Some(undo)) => {
                record.lost_quorum =
                    had_quorum && self.supervisor.leadership() == Leadership::NoQuorum;
                let mut active = ActiveFault::new(draw, record, undo);
                active.is_from_scenario = true;
                self.await_effect(draw, &mut active);
                if self.destroys_data(&draw.fault) {
                    self.data_losses.extend(&active.record.nodes);
                }
                if let Fault::Partition(partition) = &draw.fault {
                    active.missing_members =
                        self.cut_off(partition, &active.record.nodes, draw.random_bits);
                }
                self.list.add_active(active);
                Ok(())
            }
            ended => {
                self.list.add_finished(record);
                ended.map(drop)
            }
        }
    }

    /// Injects a fault, and describes it in its record. Returns `None` if there is nothing to undo,
    /// because the fault has already ended or was skipped.
    pub(super) async fn inject(
        &mut self,
        draw: &Draw,
        record: &mut FaultRecord,
        view: &View,
    ) -> Result<Option<Undo>, Failure> {
        if let Some(reason) = self.skip_reason(&draw.fault) {
            draw.fault.kind().name().clone_into(&mut record.title);
            // A run cannot pass if this machine is unable to inject one of its faults. Clock faults
            // are exempt, because libfaketime is optional: a scenario that depends on them lists
            // them in `needs`.
            record.is_blocked = draw.fault.needs() != Requirement::Clock
                && self.capabilities.machine.unsupported_reason(&draw.fault) == Some(&reason);
            self.skip(record, reason);
            return Ok(None);
        }
        let time = fault_duration(&draw.fault);
        let undo = match &draw.fault {
            Fault::Kill(_) => self.kill(record, time, view).await?,
            Fault::PowerLoss(_) => self.lose_power(record, draw, time, view).await?,
            Fault::Restart(_) => return self.restart(record, view).await,
            Fault::Pause(_) => self.pause(record, time, view).await?,
            Fault::Partition(partition) => {
                self.inject_partition(record, partition, draw.random_bits).await?
            }
            Fault::Link(links) => {
                self.inject_link_fault(record, links, draw.random_bits, view).await?
            }
            Fault::Swizzle(_) => self.inject_swizzle(record, time, draw.random_bits).await?,
            Fault::SlowDisk(slow) => {
                self.inject_disk_fault(record, DiskEffect::SlowFsync(slow.sync), time, view)?
            }
            Fault::DiskError(_) => {
                self.inject_disk_fault(record, DiskEffect::IoError, time, view)?
            }
            Fault::DiskFull(_) => self.inject_disk_fault(record, DiskEffect::Full, time, view)?,
            Fault::Clock(clock) => self.inject_clock_skew(record, clock, view)?,
            Fault::FileDescriptors(_) => self.limit_open_files(record, time, view),
            Fault::BitFlip(_) if self.capabilities.system.file.has_opaque_files() => {
                self.flip_in_any_system(record, draw.random_bits, view).await?
            }
            Fault::BitFlip(flip) if flip.running => {
                return self.flip_while_running(record, flip, draw.random_bits, view).await;
            }
            Fault::BitFlip(flip) => {
                self.flip_while_stopped(record, flip, draw.random_bits, view).await?
            }
            Fault::DataLoss(loss) => self.start_data_loss(record, loss.mode, view).await?,
            Fault::BlockLog(_) => self.block_logs(record, time, view),
            Fault::Transfer(_) => self.start_transfer(record, view)?,
            Fault::Membership(membership) => self.start_change(record, membership.change).await?,
            Fault::Custom(custom) => self.start_custom(record, custom, view).await?,
        };
        Ok(Some(undo))
    }

    /// Why this run cannot inject the fault. `None` if it can.
    fn skip_reason(&self, fault: &Fault) -> Option<String> {
        let unsupported = self.capabilities.system.file.adapter().unsupported_reason(fault);
        if let Some(reason) = unsupported.or(self.capabilities.machine.unsupported_reason(fault)) {
            return Some(reason.to_owned());
        }
        match fault.needs() {
            Requirement::Net => self.capabilities.nets.is_empty().then(|| "no proxies".to_owned()),
            Requirement::Disk if self.capabilities.disks.is_some() => None,
            Requirement::Disk => Some("no simulated disks".to_owned()),
            Requirement::Clock | Requirement::Log | Requirement::None => None,
        }
    }

    /// Records that a fault was not injected.
    pub(super) fn skip(&mut self, record: &mut FaultRecord, reason: String) {
        record.outcome = FaultOutcome::Skipped;
        record.reason = reason;
        record.until_us = Some(record.at_us);
        self.report_end(record);
    }

    /// Records a scenario fault that could not start in time.
    pub(crate) fn skip_step(&mut self, mut record: FaultRecord, reason: String) {
        self.skip(&mut record, reason);
        self.list.add_finished(record);
    }

    /// Heals the faults that have expired, or whose end condition is met.
    pub(super) async fn heal_expired_faults(&mut self) -> Result<(), Failure> {
        let now = Instant::now();
        self.apply_due_link_steps(now).await?;
        let mut index = 0;
        while index < self.list.active().len() {
            let is_over = match self.list.active()[index].undo {
                Undo::Custom(_) => self.advance_custom(index, now).await?,
                _ => self.is_over(index, now).await,
            };
            if is_over {
                let active = self.list.remove(index);
                self.end(active).await?;
            } else {
                index += 1;
            }
        }
        Ok(())
    }

    /// The earliest planned end among the faults that should last until a later step of their
    /// sequence.
    pub(crate) fn sequence_deadline(&self) -> Option<Instant> {
        let latest =
            self.list.active().last().filter(|fault| fault.until == Some(Condition::NextStep));
        let until_last =
            self.list.active().iter().filter(|fault| fault.until == Some(Condition::LastStep));
        until_last.chain(latest).filter_map(|fault| fault.ends_at).min()
    }

    /// Heals all active faults, even if some of them fail to heal.
    pub(crate) async fn heal_all_faults(&mut self) -> Result<(), Failure> {
        let mut result = Ok(());
        while let Some(active) = self.list.pop() {
            result = result.and(self.end(active).await.map(drop));
        }
        result
    }

    async fn is_over(&mut self, index: usize, now: Instant) -> bool {
        if let Some(until) = self.list.active()[index].until
            && self.is_condition_met(index).await
        {
            let active = &mut self.list.active_mut()[index];
            match until {
                Condition::SnapshotNeeded => {
                    active.record.count(Evidence::Observed("snapshots needed"), 1)
                }
                Condition::NewLeader => active.record.count(Evidence::Observed("new leaders"), 1),
                Condition::NextStep | Condition::LastStep => (),
            }
            active.record_duration();
            return true;
        }
        if self.is_awaiting_effect(index, now).await {
            return false;
        }
        self.update_disk_full_deadline(index);
        let ActiveFault { record, ends_at, undo, .. } = &mut self.list.active_mut()[index];
        let due = ends_at.is_some_and(|ends_at| ends_at <= now);
        match undo {
            // The fault lasts until the supervisor has restarted the nodes.
            Undo::Kill => due && !record.nodes.iter().any(|id| self.supervisor.will_restart(*id)),
            Undo::Disks(disks) if disks.ends_with_exit() => {
                let runs = |id: &NodeId| self.supervisor.cluster().process(*id).is_running();
                due || !record.nodes.iter().any(runs)
            }
            Undo::Corruption(files) => due || files.are_gone(),
            Undo::CorruptNodes(_) => {
                due || record.nodes.iter().all(|id| self.supervisor.has_rejoined(*id))
            }
            Undo::DataLoss(loss) => due && loss.can_end(&mut self.supervisor).await,
            Undo::Transfer(transfer) => transfer.is_done() || due,
            Undo::Membership(change, _) => change.is_done(),
            Undo::PowerLoss(_)
            | Undo::Pause
            | Undo::Links(_)
            | Undo::Disks(_)
            | Undo::Clocks(_)
            | Undo::OpenFiles(_)
            | Undo::BlockedLogs
            | Undo::Custom(_) => due,
        }
    }

    /// Whether an active fault has an end condition, and it is met.
    pub(super) async fn is_condition_met(&mut self, index: usize) -> bool {
        let ActiveFault { record, until: Some(condition), .. } = &self.list.active()[index] else {
            return false;
        };
        match condition {
            Condition::LastStep => !self.is_in_sequence,
            Condition::NextStep => !self.is_in_sequence || self.list.has_fault_after(record),
            Condition::NewLeader => {
                let before = record.before.map_or(0, |(_, term)| term);
                self.supervisor.leader().is_some_and(|(_, term)| before < term)
            }
            Condition::SnapshotNeeded => {
                let nodes = record.nodes.clone();
                let view = self.supervisor.observe().await;
                let applied = nodes.iter().map(|id| self.supervisor.applied(*id)).min();
                let applied = applied.unwrap_or(0);
                let mut others = view.details().filter(|(id, _)| !nodes.contains(id)).peekable();
                others.peek().is_some() && others.all(|(_, node)| applied + 1 < node.first_index)
            }
        }
    }

    /// Heals a fault, and decides from the evidence whether it took effect. Returns a description
    /// for the user.
    pub(super) async fn end(&mut self, active: ActiveFault) -> Result<Vec<String>, Failure> {
        let ActiveFault { mut record, undo, is_from_scenario, .. } = active;
        let undo_result = self.undo(undo, &mut record).await;
        if undo_result.is_ok() {
            record.until_us.get_or_insert(monotonic_us());
            record.conclude("its counters stayed at 0");
            self.report_end(&record);
            self.supervisor.forget_progress();
        }
        let lines = undo_result.map(|lines| {
            if lines.is_empty() {
                let took = HumanMicros(record.until_us.unwrap_or(0).saturating_sub(record.at_us));
                vec![format!("{} ended after {took}: {}", record.name(), record.evidence_text())]
            } else {
                lines
            }
        });
        if is_from_scenario {
            self.list.add_finished(record);
        }
        lines
    }

    async fn undo(&mut self, undo: Undo, record: &mut FaultRecord) -> Result<Vec<String>, Failure> {
        match undo {
            Undo::Kill => self.supervisor.end_downtime(&record.nodes),
            Undo::PowerLoss(loss) => self.restore_power(record, loss).await?,
            Undo::Pause => return Ok(self.resume(&record.nodes)),
            Undo::Links(links) => self.heal_links(record, &links).await?,
            Undo::Disks(disks) => self.heal_disks(record, &disks).await?,
            Undo::Corruption(files) => self.count_repairs(record, &files).await,
            Undo::CorruptNodes(nodes) => self.count_detections(record, &nodes).await,
            Undo::DataLoss(loss) => self.end_data_loss(record, &loss).await?,
            Undo::Clocks(updates) => self.reset_clocks(record, updates).await?,
            Undo::OpenFiles(limits) => self.restore_open_files(record, limits),
            Undo::BlockedLogs => self.unblock_logs(record),
            Undo::Transfer(transfer) => Self::finish_transfer(record, transfer),
            Undo::Membership(change, members) => self.finish_change(record, change, &members)?,
            Undo::Custom(fault) => self.end_custom(record, fault).await?,
        }
        Ok(Vec::new())
    }

    /// Whether no scenario fault is active.
    pub(crate) fn is_idle(&self) -> bool {
        self.list.active_scenario_faults().next().is_none()
    }

    /// The records of finished scenario faults, in injection order.
    pub(crate) fn take_records(&mut self) -> Vec<FaultRecord> {
        self.list.take_finished()
    }

    /// The records of the finished and the active scenario faults.
    pub(crate) fn ended_and_active(&self) -> (&[FaultRecord], Vec<&FaultRecord>) {
        let active = self.list.active_scenario_faults();
        (self.list.finished(), active.map(|active| &active.record).collect())
    }

    /// The records of all scenario faults, active ones last.
    pub(crate) fn records(&mut self) -> impl Iterator<Item = &mut FaultRecord> {
        self.list.records_mut()
    }
}

/// The duration of a planned fault. Planning has already narrowed its duration range to a single
/// value.
pub(super) fn fault_duration(fault: &Fault) -> Duration {
    fault.duration().map_or(Duration::ZERO, DurationRange::max)
}
