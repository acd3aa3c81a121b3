//! A run's active faults, and the records of finished scenario faults.

use std::collections::BTreeSet;

use super::active::{ActiveFault, Undo};
use crate::NodeId;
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
}

impl FaultList {
    pub(super) fn active(&self) -> &[ActiveFault] {
        &self.active
    }

    /// Whether any active fault leaves its nodes running.
    pub(super) fn has_other_fault(&self) -> bool {
        let takes_down = |undo: &_| {
            matches!(
                undo,
                Undo::Kill
                    | Undo::PowerLoss(_)
                    | Undo::Pause
                    | Undo::CorruptNodes(_)
                    | Undo::DataLoss(_)
            )
        };
        self.active.iter().any(|fault| !takes_down(&fault.undo))
    }

    pub(super) fn active_mut(&mut self) -> &mut [ActiveFault] {
        &mut self.active
    }

    pub(super) fn finished(&self) -> &[FaultRecord] {
        &self.finished
    }

    pub(super) fn add_active(&mut self, fault: ActiveFault) {
        self.active.push(fault);
    }

    /// Keeps the record of a finished or skipped scenario fault.
    pub(super) fn add_finished(&mut self, record: FaultRecord) {
        self.finished.push(record);
    }

    /// Removes an active fault so that it can be healed. For a scenario fault, the caller must then
    /// pass the record to [`Self::add_finished`].
    pub(super) fn remove(&mut self, index: usize) -> ActiveFault {
        self.active.remove(index)
    }

    /// Like [`Self::remove`], for the most recent fault.
    pub(super) fn pop(&mut self) -> Option<ActiveFault> {
        self.active.pop()
    }

    /// Removes resumed or stopped nodes from the active manual and random pause faults, so that the
    /// expiry of those faults no longer affects them. A fault with no nodes left is dropped.
    pub(super) fn forget_pauses_of(&mut self, resumed: &BTreeSet<NodeId>) {
        self.active.retain_mut(|active| {
            if active.is_from_scenario || !matches!(active.undo, Undo::Pause) {
                return true;
            }
            active.record.nodes.retain(|id| !resumed.contains(id));
            !active.record.nodes.is_empty()
        });
    }

    pub(super) fn active_scenario_faults(&self) -> impl Iterator<Item = &ActiveFault> {
        self.active.iter().filter(|active| active.is_from_scenario)
    }

    /// Whether a later scenario fault was injected or skipped.
    pub(super) fn has_fault_after(&self, record: &FaultRecord) -> bool {
        let active = self.active_scenario_faults().map(|fault| &fault.record);
        self.finished.iter().chain(active).any(|other| record.number < other.number)
    }

    /// The records of all scenario faults, active ones last.
    pub(super) fn records_mut(&mut self) -> impl Iterator<Item = &mut FaultRecord> {
        let active = self.active.iter_mut().filter(|active| active.is_from_scenario);
        self.finished.iter_mut().chain(active.map(|active| &mut active.record))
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
    use chaos_files::fault::FaultKind;

    use super::*;

    /// A pause of n1 and n2. With a number, the pause belongs to a scenario.
    fn pause(number: Option<u32>) -> ActiveFault {
        let record = FaultRecord::new(number, FaultKind::Pause, [NodeId(1), NodeId(2)].into());
        let mut fault = ActiveFault::manual(record, None, Undo::Pause);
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
            let ended = list.remove(index);
            list.add_finished(ended.record);
            assert_eq!(list.records_mut().count(), 2);
        }
        assert!(list.has_fault_after(&pause(Some(0)).record));
        assert!(!list.has_fault_after(&pause(Some(1)).record));
        let numbers: Vec<_> = list.take_finished().iter().map(|record| record.number).collect();
        assert_eq!(numbers, [Some(0), Some(1)]);
    }

    #[test]
    fn resumed_nodes_stay_in_the_pause_of_a_scenario() {
        let mut list = FaultList::default();
        list.add_active(pause(None));
        list.add_active(pause(Some(0)));
        let sizes = |list: &FaultList| -> Vec<usize> {
            list.active().iter().map(|active| active.record.nodes.len()).collect()
        };
        list.forget_pauses_of(&[NodeId(1)].into());
        assert_eq!(sizes(&list), [1, 2]);
        list.forget_pauses_of(&[NodeId(2)].into());
        assert_eq!(sizes(&list), [2]);
    }
}
