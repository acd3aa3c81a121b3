//! The active faults of a run, and the records of the scenario's faults that have ended.

use std::collections::BTreeSet;

use super::active::{ActiveFault, Undo};
use super::record::FaultRecord;
use crate::NodeId;

/// The faults of a run.
///
/// Invariant: each fault of a scenario has exactly one record here, first in `active` and then in
/// `finished`, because the verdict must count each fault once. Manual and random faults are only in
/// `active`, and leave no record.
#[derive(Debug, Default)]
pub(super) struct FaultList {
    /// In the order in which the faults began.
    active: Vec<ActiveFault>,
    /// In the order in which the faults ended.
    finished: Vec<FaultRecord>,
}

impl FaultList {
    pub(super) fn active(&self) -> &[ActiveFault] {
        &self.active
    }

    /// Whether a fault is active that leaves its nodes running.
    pub(super) fn has_other_fault(&self) -> bool {
        self.active.iter().any(|fault| !matches!(fault.undo, Undo::Kill | Undo::Pause))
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

    /// Keeps the record of a scenario's fault that has ended or was skipped.
    pub(super) fn add_finished(&mut self, record: FaultRecord) {
        self.finished.push(record);
    }

    /// Takes an active fault out, to end it. For a fault of a scenario, the caller must pass the
    /// record to [`Self::add_finished`] afterwards.
    pub(super) fn remove(&mut self, place: usize) -> ActiveFault {
        self.active.remove(place)
    }

    /// Like [`Self::remove`], for the fault that began last.
    pub(super) fn pop(&mut self) -> Option<ActiveFault> {
        self.active.pop()
    }

    /// Takes resumed nodes out of the manual and random pauses, so that the planned end of such a
    /// pause does not affect them. A pause without nodes is dropped.
    pub(super) fn forget_pauses_of(&mut self, resumed: &BTreeSet<NodeId>) {
        self.active.retain_mut(|active| {
            if active.of_scenario || !matches!(active.undo, Undo::Pause) {
                return true;
            }
            active.record.nodes.retain(|id| !resumed.contains(id));
            !active.record.nodes.is_empty()
        });
    }

    pub(super) fn active_of_scenario(&self) -> impl Iterator<Item = &ActiveFault> {
        self.active.iter().filter(|active| active.of_scenario)
    }

    /// Whether a fault with a higher number has begun or was skipped.
    pub(super) fn has_fault_after(&self, record: &FaultRecord) -> bool {
        let mut all = self.finished.iter().chain(self.active.iter().map(|it| &it.record));
        all.any(|other| record.number < other.number)
    }

    /// The records of the scenario's faults, those of active faults last.
    pub(super) fn records_mut(&mut self) -> impl Iterator<Item = &mut FaultRecord> {
        let active = self.active.iter_mut().filter(|active| active.of_scenario);
        self.finished.iter_mut().chain(active.map(|active| &mut active.record))
    }

    /// Takes the records of the finished faults, in the order in which the faults began.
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
        fault.of_scenario = number.is_some();
        fault
    }

    #[test]
    fn each_fault_of_a_scenario_has_one_record() {
        let mut list = FaultList::default();
        for number in [None, Some(0), Some(1)] {
            list.add_active(pause(number));
        }
        // The later fault ends first.
        for place in [2, 1] {
            let ended = list.remove(place);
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
