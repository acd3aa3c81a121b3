//! Simulated disk faults: slow fsyncs, failed fsyncs, full disks, and fsyncs that hang before a
//! power loss.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chaos_files::disk::{Control, Ledger};
use chaos_files::fault::FaultKind;
use tokio::time::Instant;

use super::FaultInjector;
use super::active::{ActiveFault, Undo};
use super::power::PowerLoss;
use super::processes::with_roles;
use super::simulated_disks::{HANG_TIMEOUT, SimulatedDisks};
use crate::NodeId;
use crate::control::DiskEffect;
use crate::exit::Failure;
use crate::observe::View;
use crate::record::{Evidence, FaultRecord};
use crate::supervisor::{Shutdown, Supervisor};

/// How long to wait for the nodes to notice that a disk fault was healed.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(10);
/// Long enough for a node to read its control file more than once.
const HANG_RETRY_DELAY: Duration = Duration::from_millis(25);
/// How long a power loss waits for a large fsync.
const LARGE_SYNC_TIMEOUT: Duration = Duration::from_secs(1);
/// Long enough for a node to retry a failed fsync, and acknowledge its writes.
const SYNC_RETRY_WINDOW: Duration = Duration::from_millis(500);
/// How long a scenario waits for a node to need space on its full disk.
const DISK_FULL_TIMEOUT: Duration = Duration::from_secs(30);

/// A fault on one or more disks.
#[derive(Clone, Debug)]
pub(super) struct DiskFaults {
    effect: DiskEffect,
    /// How often the fault took effect on each disk.
    effects: BTreeMap<NodeId, EffectCount>,
    /// For each node, the generation (version number) of the disk control file that introduced the
    /// fault.
    generations: BTreeMap<NodeId, u64>,
    /// Set while no node has needed space on its full disk.
    pending_full: Option<PendingDiskFull>,
}

/// A full disk that has not rejected a write yet.
#[derive(Clone, Copy, Debug)]
struct PendingDiskFull {
    /// How long the disk stays full after the first rejected write.
    duration: Duration,
    /// When the fault expires if it has had no effect.
    deadline: Instant,
}

/// Counts how often a fault took effect on a disk, across the counter resets caused by node
/// restarts.
#[derive(Clone, Copy, Debug, Default)]
struct EffectCount {
    total: u64,
    /// The last value read from the node's counter.
    counter: u64,
}

impl EffectCount {
    fn record(&mut self, counter: u64) {
        self.total += counter.checked_sub(self.counter).unwrap_or(counter);
        self.counter = counter;
    }
}

impl DiskFaults {
    /// Whether the fault ends when its nodes have exited.
    pub(super) fn ends_with_exit(&self) -> bool {
        self.effect == DiskEffect::IoError
    }

    /// Updates the counts.
    fn record(&mut self, ledgers: &BTreeMap<NodeId, Ledger>) {
        for (id, ledger) in ledgers {
            self.effects.entry(*id).or_default().record(counter(&self.effect, ledger));
        }
    }

    /// Counts the evidence that the fault took effect.
    fn count(&self, record: &mut FaultRecord) {
        let name = match self.effect {
            DiskEffect::SlowFsync(_) => "syncs slowed",
            DiskEffect::Full => "writes refused",
            DiskEffect::IoError => "syncs failed",
        };
        record
            .count(Evidence::Observed(name), self.effects.values().map(|count| count.total).sum());
        if self.effect == DiskEffect::Full && record.evidence.is_empty() {
            let reason = "no node needed more space: the WAL fills its existing segments first";
            reason.clone_into(&mut record.reason);
        }
    }
}

/// How many operations this fault has affected.
fn counter(effect: &DiskEffect, ledger: &Ledger) -> u64 {
    match effect {
        DiskEffect::SlowFsync(_) => ledger.syncs_slowed,
        DiskEffect::Full => ledger.refused_full,
        DiskEffect::IoError => ledger.syncs_failed,
    }
}

impl FaultInjector {
    fn disks(&mut self) -> &mut SimulatedDisks {
        let disks = self.capabilities.disks.as_mut();
        disks.expect("disk faults are rejected without simulated disks")
    }

    /// The disk counters of those nodes that have published them.
    pub(crate) fn ledgers(&self, nodes: &BTreeSet<NodeId>) -> BTreeMap<NodeId, Ledger> {
        let disks = self.capabilities.disks.iter();
        disks
            .flat_map(|disks| nodes.iter().filter_map(|id| Some((*id, disks.ledger(*id)?))))
            .collect()
    }

    /// Injects a disk fault from the fault schedule.
    pub(super) fn inject_disk_fault(
        &mut self,
        record: &mut FaultRecord,
        effect: DiskEffect,
        time: Duration,
        view: &View,
    ) -> Result<Undo, Failure> {
        record.title = describe(&effect, &with_roles(&record.nodes, view));
        let is_full = effect == DiskEffect::Full;
        if effect != DiskEffect::IoError {
            record.set_length(time);
        }
        if is_full {
            record.length.push_str(" from the first rejected write");
        }
        self.announce(record);
        let mut faults = self.apply_disk_fault(&record.nodes, effect, time)?;
        let deadline = Instant::now() + DISK_FULL_TIMEOUT.max(time);
        faults.pending_full = is_full.then_some(PendingDiskFull { duration: time, deadline });
        Ok(Undo::Disks(faults))
    }

    /// Updates the deadline of a scenario's disk-full fault. A node first uses its preallocated WAL
    /// space, so a briefly full disk may have no effect. The duration therefore counts from the
    /// first rejected write.
    pub(super) fn update_disk_full_deadline(&mut self, index: usize) {
        let ledgers = self.ledgers(&self.list.active()[index].record.nodes);
        let ActiveFault { ends_at, undo, .. } = &mut self.list.active_mut()[index];
        let Undo::Disks(faults) = undo else { return };
        let Some(PendingDiskFull { duration, deadline }) = faults.pending_full else { return };
        faults.record(&ledgers);
        if faults.effects.values().any(|count| count.total > 0) {
            faults.pending_full = None;
            *ends_at = Some(Instant::now() + duration);
        } else {
            *ends_at = Some(deadline);
        }
    }

    /// Injects a disk fault. A node that exits on a failed fsync is restarted after `downtime`.
    pub(super) fn apply_disk_fault(
        &mut self,
        nodes: &BTreeSet<NodeId>,
        effect: DiskEffect,
        downtime: Duration,
    ) -> Result<DiskFaults, Failure> {
        let ledgers = self.ledgers(nodes);
        if effect == DiskEffect::IoError {
            for &id in nodes {
                let report = self.supervisor.cluster().process(id).exit_report();
                let exit = self.disks().expected_exit(id, report, downtime);
                self.supervisor.expected_exits(id).insert(FaultKind::DiskError, exit);
            }
        }
        let generations = self.control_disks(nodes, |control| match &effect {
            DiskEffect::SlowFsync(time) => {
                let ms = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
                control.slow_sync_ms = Some([ms(time.min()), ms(time.max())]);
            }
            DiskEffect::Full => control.full = true,
            DiskEffect::IoError => control.sync_error = true,
        })?;
        let before =
            |(id, ledger)| (id, EffectCount { total: 0, counter: counter(&effect, &ledger) });
        let effects = ledgers.into_iter().map(before).collect();
        Ok(DiskFaults { effect, effects, generations, pending_full: None })
    }

    /// Updates the nodes' disk control files and returns their new generations.
    fn control_disks(
        &mut self,
        nodes: &BTreeSet<NodeId>,
        change: impl Fn(&mut Control),
    ) -> Result<BTreeMap<NodeId, u64>, Failure> {
        let disks = self.disks();
        nodes.iter().map(|id| Ok((*id, disks.change_control(*id, &change)?))).collect()
    }

    /// The nodes whose disks have picked up the fault.
    pub(super) fn reached(&self, faults: &DiskFaults) -> BTreeSet<NodeId> {
        let now = self.ledgers(&faults.generations.keys().copied().collect());
        let has = |(id, generation): &(&NodeId, &u64)| {
            now.get(id).is_some_and(|ledger| **generation <= ledger.generation)
        };
        faults.generations.iter().filter(has).map(|(id, _)| *id).collect()
    }

    /// Counts the evidence that a disk fault took effect.
    pub(super) fn measure_disks(&self, record: &mut FaultRecord, faults: &DiskFaults) {
        let mut faults = faults.clone();
        faults.record(&self.ledgers(&record.nodes));
        faults.count(record);
    }

    /// Heals a disk fault. Waits until each node has either noticed that its disk works again or
    /// exited on a failed fsync. This ensures that the counters are complete, and that the exits
    /// are attributed to this fault.
    pub(super) async fn heal_disks(
        &mut self,
        record: &mut FaultRecord,
        faults: &DiskFaults,
    ) -> Result<(), Failure> {
        // Under a launcher, a power loss follows the failed fsync. Otherwise a node that ignores
        // the error would keep its data in the page cache, and a node that correctly rejects later
        // writes would never serve again.
        let loses_power = faults.effect == DiskEffect::IoError && self.capabilities.is_intercepted;
        // Even-numbered faults cut the power immediately. The others first let the nodes retry the
        // fsync.
        let is_abrupt = loses_power && record.number.unwrap_or(0).is_multiple_of(2);
        if is_abrupt {
            self.cut_power_briefly(&record.nodes).await?;
        }

        let generations = self.control_disks(&record.nodes, |control| match faults.effect {
            DiskEffect::SlowFsync(_) => control.slow_sync_ms = None,
            DiskEffect::Full => control.full = false,
            DiskEffect::IoError => control.sync_error = false,
        })?;
        let disks = self.capabilities.disks.as_ref();
        let is_settled = |supervisor: &Supervisor| {
            generations.iter().all(|(&id, &generation)| {
                let Some(pid) = supervisor.cluster().pid(id) else { return true };
                let Some(disks) = disks else { return true };
                // A paused node cannot notice the change.
                supervisor.is_pause_confirmed(id) || disks.is_settled(id, pid, generation)
            })
        };
        self.supervisor.wait_until(SETTLE_TIMEOUT, is_settled).await?;
        self.measure_disks(record, faults);

        if loses_power {
            if !is_abrupt {
                let are_down = |supervisor: &Supervisor| {
                    !record.nodes.iter().any(|id| supervisor.is_running(*id))
                };
                self.supervisor.wait_until(SYNC_RETRY_WINDOW, are_down).await?;
                self.cut_power_briefly(&record.nodes).await?;
            }
            if record.evidence.is_empty() {
                record.mark_incomplete("no fsync failed");
            }
            record.title.push_str(", followed by a power loss");
            self.drop_unsynced(record, PowerLoss::now())?;
        }
        if faults.effect == DiskEffect::IoError {
            for &id in &record.nodes {
                self.supervisor.expected_exits(id).end(FaultKind::DiskError, Instant::now());
            }
        }
        Ok(())
    }

    /// Kills nodes. They are restarted in the next iteration of the supervisor's event loop, so the
    /// power loss has no silent period.
    async fn cut_power_briefly(&mut self, nodes: &BTreeSet<NodeId>) -> Result<(), Failure> {
        let view = self.supervisor.observe().await;
        let shutdown = Shutdown::kill(Some(Duration::ZERO));
        self.supervisor.terminate_nodes(nodes, shutdown, &view).await.map(drop)
    }

    /// Waits briefly for an fsync with more blocks than usual and makes it hang. Such an fsync
    /// covers a tree page split or a record that spans blocks, where a torn write does the most
    /// harm.
    pub(super) async fn hang_large_sync(
        &mut self,
        nodes: &BTreeSet<NodeId>,
    ) -> Result<(), Failure> {
        let generations = self.control_disks(nodes, |control| {
            control.sync_hangs = true;
            control.only_large = true;
        })?;
        let disks = self.capabilities.disks.as_ref();
        let holds = |(id, generation): (&NodeId, &u64)| {
            disks.is_some_and(|disks| disks.has_unsynced_data(*id, *generation))
        };
        self.supervisor.wait_until(LARGE_SYNC_TIMEOUT, |_| generations.iter().any(holds)).await?;
        self.control_disks(nodes, |control| control.only_large = false).map(drop)
    }

    /// Makes fsyncs hang until there is unsynced data. Otherwise a power loss would often drop
    /// nothing, because each write is synced almost immediately.
    ///
    /// An fsync can hang even though its data reached the disk early, and the node then stops
    /// writing. If no disk has unsynced data, fsyncs are therefore released briefly and blocked
    /// again, until `timeout` expires. Returns whether a hung fsync is holding data
    /// back.
    pub(super) async fn hang_syncs(
        &mut self,
        nodes: &BTreeSet<NodeId>,
        timeout: Duration,
    ) -> Result<bool, Failure> {
        let deadline = Instant::now() + timeout;
        loop {
            let generations = self.control_disks(nodes, |control| control.sync_hangs = true)?;
            let disks = self.capabilities.disks.as_ref();
            let holds = |(id, generation): (&NodeId, &u64)| {
                disks.is_some_and(|disks| disks.has_unsynced_data(*id, *generation))
            };
            self.supervisor.wait_until(HANG_TIMEOUT, |_| generations.iter().all(holds)).await?;
            let is_held = generations.iter().any(holds);
            if is_held || deadline <= Instant::now() {
                return Ok(is_held);
            }
            self.resume_syncs(nodes)?;
            tokio::time::sleep(HANG_RETRY_DELAY).await;
        }
    }

    /// Releases hung fsyncs.
    pub(super) fn resume_syncs(&mut self, nodes: &BTreeSet<NodeId>) -> Result<(), Failure> {
        self.control_disks(nodes, |control| control.sync_hangs = false).map(drop)
    }
}

/// Describes a disk fault on `targets`.
pub(super) fn describe(effect: &DiskEffect, targets: &str) -> String {
    match effect {
        DiskEffect::SlowFsync(time) => format!("each fsync on {targets} takes {time} longer"),
        DiskEffect::Full => format!("the disk of {targets} is full"),
        DiskEffect::IoError => format!("the next fsync on {targets} fails"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Another fault may kill the node while its disk is full, which resets its counter.
    #[test]
    fn effects_before_a_restart_count() {
        let mut count = EffectCount { total: 0, counter: 7 };
        for counter in [7, 9, 9, 0, 0, 3] {
            count.record(counter);
        }
        assert_eq!(count.total, 5);
    }

    #[test]
    fn a_full_disk_without_an_effect_has_a_reason() {
        let faults = |refused_full| {
            let ledger = Ledger { refused_full, ..Ledger::default() };
            let mut faults = DiskFaults {
                effect: DiskEffect::Full,
                effects: BTreeMap::new(),
                generations: BTreeMap::new(),
                pending_full: None,
            };
            faults.record(&[(NodeId(1), ledger)].into());
            let mut record = FaultRecord::new(Some(0), FaultKind::DiskFull, [NodeId(1)].into());
            faults.count(&mut record);
            record.conclude("unknown");
            record.evidence_text()
        };
        assert_eq!(faults(3), "writes refused: 3");
        assert!(faults(0).starts_with("no node needed more space"), "{}", faults(0));
    }
}
