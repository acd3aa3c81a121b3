//! A fault on simulated disks, and its evidence: slow fsyncs, failed fsyncs, or a full disk.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use async_trait::async_trait;
use chaos_files::disk::Ledger;

use super::cluster::Cluster;
use super::lifecycle::{InjectedFault, Lines};
use crate::NodeId;
use crate::control::DiskEffect;
use crate::exit::Failure;
use crate::record::{Evidence, FaultRecord};

/// How long to wait for the nodes to notice that a disk fault was healed.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(10);

/// A fault on one or more disks.
#[derive(Clone, Debug)]
pub(super) struct DiskFault {
    effect: DiskEffect,
    /// How often the fault took effect on each disk.
    effects: BTreeMap<NodeId, EffectCount>,
    /// For each node, the generation (version number) of the disk control file that introduced the
    /// fault.
    generations: BTreeMap<NodeId, u64>,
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

impl DiskFault {
    pub(super) fn start(
        cluster: &mut Cluster<'_>,
        nodes: &BTreeSet<NodeId>,
        effect: DiskEffect,
    ) -> Result<Self, Failure> {
        let ledgers = cluster.ledgers(nodes);
        let generations = cluster.disks_mut().change_controls(nodes, |control| match &effect {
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
        Ok(Self { effect, effects, generations })
    }

    /// The nodes whose disks have picked up the fault.
    pub(super) fn reached(&self, cluster: &Cluster<'_>) -> BTreeSet<NodeId> {
        let has = |(id, generation): &(&NodeId, &u64)| {
            cluster.disks().ledger(**id).is_some_and(|ledger| **generation <= ledger.generation)
        };
        self.generations.iter().filter(has).map(|(id, _)| *id).collect()
    }

    /// Updates the counts, and returns how many operations the fault has affected.
    pub(super) fn update(&mut self, ledgers: &BTreeMap<NodeId, Ledger>) -> u64 {
        for (id, ledger) in ledgers {
            self.effects.entry(*id).or_default().record(counter(&self.effect, ledger));
        }
        self.effects.values().map(|count| count.total).sum()
    }

    /// Counts the evidence that the fault took effect.
    fn count(&self, record: &mut FaultRecord, ledgers: &BTreeMap<NodeId, Ledger>) {
        let name = match self.effect {
            DiskEffect::SlowFsync(_) => "syncs slowed",
            DiskEffect::Full => "writes refused",
            DiskEffect::IoError => "syncs failed",
        };
        record.count(Evidence::Observed(name), self.clone().update(ledgers));
        if self.effect == DiskEffect::Full && record.evidence.is_empty() {
            let reason = "no node needed more space: the WAL fills its existing segments first";
            reason.clone_into(&mut record.reason);
        }
    }

    /// Heals the disks. Waits until each node has either noticed that its disk works again or
    /// exited on a failed fsync. This ensures that the counters are complete, and that the exits
    /// are attributed to this fault.
    pub(super) async fn stop(self, cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines {
        let disks = cluster.disks_mut();
        let generations = disks.change_controls(&record.nodes, |control| match self.effect {
            DiskEffect::SlowFsync(_) => control.slow_sync_ms = None,
            DiskEffect::Full => control.full = false,
            DiskEffect::IoError => control.sync_error = false,
        })?;
        let is_settled = |cluster: &Cluster<'_>| {
            generations.iter().all(|(&id, &generation)| {
                let Some(pid) = cluster.pid(id) else { return true };
                // A paused node cannot notice the change.
                cluster.nodes().is_pause_confirmed(id)
                    || cluster.disks().is_settled(id, pid, generation)
            })
        };
        cluster.wait_until(SETTLE_TIMEOUT, is_settled).await?;
        self.measure(cluster, record);
        Ok(Vec::new())
    }
}

#[async_trait(?Send)]
impl InjectedFault for DiskFault {
    async fn heal(self: Box<Self>, cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines {
        self.stop(cluster, record).await
    }

    fn measure(&self, cluster: &Cluster<'_>, record: &mut FaultRecord) {
        self.count(record, &cluster.ledgers(&record.nodes));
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
    use chaos_files::fault::FaultKind;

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
            let faults = DiskFault {
                effect: DiskEffect::Full,
                effects: BTreeMap::new(),
                generations: BTreeMap::new(),
            };
            let mut record = FaultRecord::new(Some(0), FaultKind::DiskFull, [NodeId(1)].into());
            faults.count(&mut record, &[(NodeId(1), ledger)].into());
            record.conclude("unknown");
            record.evidence_text()
        };
        assert_eq!(faults(3), "writes refused: 3");
        assert!(faults(0).starts_with("no node needed more space"), "{}", faults(0));
    }
}
