//! A run's active faults, and the records of finished scenario faults.

use std::collections::BTreeSet;

use chaos_files::fault::FaultKind;
use tokio::time::Instant;

use super::active::ActiveFault;
use super::cluster::Cluster;
use super::lifecycle::Lines;
use crate::NodeId;
use crate::exit::Failure;
use crate::plan::Condition;
use crate::record::FaultRecord;

/// The faults of a run.
///
/// Invariant: each scenario fault has exactly one record here, first in `active` and then in
/// `finished`, because the verdict must count each fault once. Manual and random faults are only in
/// `active`, and leave no record.
#[derive(Debug, Default)]
pub(super) struct FaultList {
    /// In injection order.
    active: Vec<ActiveFault>,
    /// In completion order.
    finished: Vec<FaultRecord>,
    /// Whether a fault sequence has started, but not yet reached its last step.
    pub(super) is_in_sequence: bool,
}

impl FaultList {
    pub(super) fn active(&self) -> &[ActiveFault] {
        &self.active
    }

    pub(super) fn finished(&self) -> &[FaultRecord] {
        &self.finished
    }

    pub(super) fn add_active(&mut self, fault: ActiveFault) {
        self.active.push(fault);
    }

    /// Keeps the record of a scenario fault that was skipped, or had nothing to heal.
    pub(super) fn add_finished(&mut self, record: FaultRecord) {
        self.finished.push(record);
    }

    /// Heals the faults that are over.
    pub(super) async fn heal_expired(&mut self, cluster: &mut Cluster<'_>) -> Result<(), Failure> {
        let now = Instant::now();
        let mut index = 0;
        while index < self.active.len() {
            let has_reached_step = self.has_reached_step(&self.active[index]);
            let active = &mut self.active[index];
            active.progress.has_reached_step = has_reached_step;
            if active.poll(cluster, now).await? {
                let active = self.active.remove(index);
                self.heal(cluster, active).await?;
            } else {
                index += 1;
            }
        }
        Ok(())
    }

    /// Heals the faults that match, and returns their descriptions.
    pub(super) async fn heal_matching(
        &mut self,
        cluster: &mut Cluster<'_>,
        matches: impl Fn(&ActiveFault) -> bool,
    ) -> Lines {
        let mut lines = Vec::new();
        while let Some(index) = self.active.iter().position(&matches) {
            let active = self.active.remove(index);
            lines.extend(self.heal(cluster, active).await?);
        }
        Ok(lines)
    }

    /// Heals all faults, the latest first, even if some of them fail to heal.
    pub(super) async fn heal_all(&mut self, cluster: &mut Cluster<'_>) -> Result<(), Failure> {
        let mut result = Ok(());
        while let Some(active) = self.active.pop() {
            result = result.and(self.heal(cluster, active).await.map(drop));
        }
        result
    }

    async fn heal(&mut self, cluster: &mut Cluster<'_>, active: ActiveFault) -> Lines {
        let is_from_scenario = active.is_from_scenario;
        let (record, lines) = active.heal(cluster).await;
        if is_from_scenario {
            self.finished.push(record);
        }
        lines
    }

    /// Removes resumed or stopped nodes from the active manual and random pause faults, so that the
    /// expiry of those faults no longer affects them. A fault with no nodes left is dropped.
    pub(super) fn forget_pauses_of(&mut self, resumed: &BTreeSet<NodeId>) {
        self.active.retain_mut(|active| {
            let record = &mut active.progress.record;
            if active.is_from_scenario || record.kind != FaultKind::Pause {
                return true;
            }
            record.nodes.retain(|id| !resumed.contains(id));
            !record.nodes.is_empty()
        });
    }

    pub(super) fn active_scenario_faults(&self) -> impl Iterator<Item = &ActiveFault> {
        self.active.iter().filter(|active| active.is_from_scenario)
    }

    /// Whether the sequence has reached the step at which this fault ends.
    fn has_reached_step(&self, active: &ActiveFault) -> bool {
        let ends_at_next = active.progress.until == Some(Condition::NextStep);
        !self.is_in_sequence || (ends_at_next && self.has_fault_after(active.record()))
    }

    /// Whether a later scenario fault was injected or skipped.
    fn has_fault_after(&self, record: &FaultRecord) -> bool {
        let active = self.active_scenario_faults().map(ActiveFault::record);
        self.finished.iter().chain(active).any(|other| record.number < other.number)
    }

    /// The earliest planned end among the faults that should last until a later step of their
    /// sequence.
    pub(super) fn sequence_deadline(&self) -> Option<Instant> {
        let all = || self.active.iter().map(|active| &active.progress);
        let latest = all().next_back().filter(|fault| fault.until == Some(Condition::NextStep));
        let until_last = all().filter(|fault| fault.until == Some(Condition::LastStep));
        until_last.chain(latest).filter_map(|fault| fault.ends_at).min()
    }

    /// The records of all scenario faults, active ones last.
    pub(super) fn records_mut(&mut self) -> impl Iterator<Item = &mut FaultRecord> {
        let active = self.active.iter_mut().filter(|active| active.is_from_scenario);
        self.finished.iter_mut().chain(active.map(|active| &mut active.progress.record))
    }

    /// Takes the records of the finished faults, in injection order.
    pub(super) fn take_finished(&mut self) -> Vec<FaultRecord> {
        let mut records = std::mem::take(&mut self.finished);
        records.sort_by_key(|record| record.number);
        records
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::kinds::pause::Pause;

    /// A pause of n1 and n2. With a number, the pause belongs to a scenario.
    fn pause(number: Option<u32>) -> ActiveFault {
        let record = FaultRecord::new(number, FaultKind::Pause, [NodeId(1), NodeId(2)].into());
        let mut fault = ActiveFault::manual(record, None, Box::new(Pause));
        fault.is_from_scenario = number.is_some();
        fault
    }

    #[test]
    fn each_scenario_fault_has_one_record() {
        let mut list = FaultList::default();
        for number in [None, Some(0), Some(1)] {
            list.add_active(pause(number));
        }
        // The later fault ends first.
        for index in [2, 1] {
            let ended = list.active.remove(index);
            list.add_finished(ended.progress.record);
            assert_eq!(list.records_mut().count(), 2);
        }
        assert!(list.has_fault_after(pause(Some(0)).record()));
        assert!(!list.has_fault_after(pause(Some(1)).record()));
        let numbers: Vec<_> = list.take_finished().iter().map(|record| record.number).collect();
        assert_eq!(numbers, [Some(0), Some(1)]);
    }

    #[test]
    fn resumed_nodes_stay_in_the_pause_of_a_scenario() {
        let mut list = FaultList::default();
        list.add_active(pause(None));
        list.add_active(pause(Some(0)));
        let sizes = |list: &FaultList| -> Vec<usize> {
            list.active().iter().map(|active| active.record().nodes.len()).collect()
        };
        list.forget_pauses_of(&[NodeId(1)].into());
        assert_eq!(sizes(&list), [1, 2]);
        list.forget_pauses_of(&[NodeId(2)].into());
        assert_eq!(sizes(&list), [2]);
    }
}
