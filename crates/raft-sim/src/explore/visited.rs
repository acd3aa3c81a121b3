//! The visited set, with subsumption. Among states with the same nodes, it keeps only those that no
//! other dominates.
//!
//! In-flight messages stay in flight, and remaining budget allows a step whatever else happens.
//! Every event enabled with fewer messages or less budget is therefore also enabled with more. A
//! state need not be explored if a visited state differs from it only in having more messages or
//! more budget.

use std::collections::HashMap;

use super::bits::Sets;
use super::tables::{BuildMixHasher, Number};

/// The remaining budget for each type of step.
pub(super) type StepBudget = [u8; 4];

/// For each key, the entries that no other entry of this key dominates.
#[derive(Default)]
pub(super) struct VisitedStates {
    /// For each key, the position of its first entry.
    first: HashMap<u64, u32, BuildMixHasher>,
    entries: Vec<VisitedState>,
    /// The free list of entry slots.
    free: Vec<u32>,
}

struct VisitedState {
    budget: StepBudget,
    set: Number,
    /// The position of the next entry with this key, or [`NONE`].
    next: u32,
}

const NONE: u32 = u32::MAX;

impl VisitedStates {
    /// Adds an entry, unless another dominates it. Returns whether it was added.
    pub(super) fn add(&mut self, sets: &Sets, key: u64, budget: StepBudget, set: Number) -> bool {
        let first = self.first.get(&key).copied().unwrap_or(NONE);
        let mut at = first;
        while at != NONE {
            let existing = &self.entries[position(at)];
            if covers(existing.budget, budget) && sets.contains(existing.set, set) {
                return false;
            }
            at = existing.next;
        }
        let rest = self.remove_covered(sets, first, budget, set);
        let entry = VisitedState { budget, set, next: rest };
        let at = match self.free.pop() {
            Some(at) => {
                self.entries[position(at)] = entry;
                at
            }
            None => {
                self.entries.push(entry);
                u32::try_from(self.entries.len() - 1).expect("memory runs out before numbers do")
            }
        };
        self.first.insert(key, at);
        true
    }

    /// Removes the entries dominated by `by_budget` and `by_set` from the list starting at
    /// `first`, and returns the new head.
    fn remove_covered(
        &mut self,
        sets: &Sets,
        first: u32,
        by_budget: StepBudget,
        by_set: Number,
    ) -> u32 {
        let mut kept = NONE;
        let mut last = NONE;
        let mut at = first;
        while at != NONE {
            let VisitedState { budget, set, next } = self.entries[position(at)];
            if covers(by_budget, budget) && sets.contains(by_set, set) {
                self.free.push(at);
            } else {
                match last {
                    NONE => kept = at,
                    last => self.entries[position(last)].next = at,
                }
                last = at;
            }
            at = next;
        }
        if last != NONE {
            self.entries[position(last)].next = NONE;
        }
        kept
    }

    /// The number of keys.
    pub(super) fn keys(&self) -> usize {
        self.first.len()
    }

    /// Whether exactly this entry is still in the table, and no other entry has replaced it.
    pub(super) fn holds(&self, key: u64, budget: StepBudget, set: Number) -> bool {
        let mut at = self.first.get(&key).copied().unwrap_or(NONE);
        while at != NONE {
            let existing = &self.entries[position(at)];
            if existing.budget == budget && existing.set == set {
                return true;
            }
            at = existing.next;
        }
        false
    }
}

fn covers(own: StepBudget, other: StepBudget) -> bool {
    own.iter().zip(other).all(|(&own, other)| other <= own)
}

fn position(at: u32) -> usize {
    usize::try_from(at).expect("an index fits in usize")
}

#[cfg(test)]
mod tests {
    use super::super::bits::BitSet;
    use super::*;

    #[test]
    fn covered_states_are_removed() {
        let mut sets = Sets::new();
        let mut set = |numbers: &[u32]| {
            let mut bits = BitSet::default();
            for &number in numbers {
                bits.add(number);
            }
            sets.add(&bits)
        };
        let none = set(&[]);
        let one = set(&[1]);
        let two = set(&[2]);
        let both = set(&[1, 2]);
        let less = [0, 1, 0, 0];
        let more = [0, 1, 2, 0];
        let mut visited = VisitedStates::default();
        assert!(visited.add(&sets, 7, less, one));
        assert!(!visited.add(&sets, 7, less, none));
        assert!(!visited.add(&sets, 7, [0; 4], one));
        assert!(visited.add(&sets, 8, less, none), "another key");
        assert!(visited.add(&sets, 7, more, none));
        assert!(visited.add(&sets, 7, less, two));
        assert!(visited.holds(7, less, one) && visited.holds(7, more, none));
        assert!(visited.add(&sets, 7, less, both));
        assert!(!visited.holds(7, less, one) && !visited.holds(7, less, two));
        assert!(visited.holds(7, less, both) && visited.holds(7, more, none));
        assert!(visited.add(&sets, 7, more, both));
        assert!(!visited.holds(7, less, both) && !visited.holds(7, more, none));
        assert!(visited.holds(7, more, both) && visited.holds(8, less, none));
    }
}
