//! The storage quota, which the leader enforces on the size of the state.
//!
//! A leader admits a command before appending it, while earlier entries are still unapplied. Their
//! growth counts too, but evaluating each against the state is slow. The leader therefore tracks an
//! upper bound on their growth, derived from the commands alone. If a write fits even with this
//! bound, the leader does not need to scan its log.
//!
//! # Invariant
//!
//! [`Quota::growth_max_after`] is the sum of the bounds of all recorded batches that have an
//! unapplied entry. A batch counts in full until its last entry is applied, so the sum can be too
//! high, but never too low.
//!
//! The leader must record the batches in log order. A new leader must first call
//! [`Quota::replace_batches`], because other leaders may have changed its log.

use std::collections::VecDeque;

use raft_core::Index;

/// The state size limit, and a bound on the growth already in the leader's log.
#[derive(Debug)]
pub(super) struct Quota {
    state_bytes_max: u64,
    /// A running total of the growth bounds of all batches ever recorded (a prefix sum).
    /// Subtracting a batch's `total_before` gives the bound for that batch and all later ones.
    total: u64,
    /// The batches in log order. The oldest may already be applied.
    batches: VecDeque<Batch>,
}

/// Entries that the leader has appended together.
#[derive(Debug)]
struct Batch {
    last: Index,
    /// The value of [`Quota::total`] before this batch was recorded.
    total_before: u64,
}

impl Quota {
    pub(super) fn unlimited() -> Self {
        Self { state_bytes_max: u64::MAX, total: 0, batches: VecDeque::new() }
    }

    pub(super) fn set_limit(&mut self, state_bytes_max: u64) {
        self.state_bytes_max = state_bytes_max;
    }

    /// Whether this state size is within the quota.
    pub(super) fn allows(&self, state_bytes: u64) -> bool {
        state_bytes <= self.state_bytes_max
    }

    /// Records a batch that ends at `last` and grows any state by at most `growth_max` bytes.
    pub(super) fn record_batch(&mut self, last: Index, growth_max: u64) {
        self.batches.push_back(Batch { last, total_before: self.total });
        self.total += growth_max;
    }

    /// Replaces all batches, recording the new ones as [`Quota::record_batch`] does.
    pub(super) fn replace_batches(&mut self, batches: Vec<(Index, u64)>) {
        self.batches.clear();
        for (last, growth_max) in batches {
            self.record_batch(last, growth_max);
        }
    }

    /// Drops the batches that are fully applied, which no longer count anyway.
    pub(super) fn drop_applied(&mut self, applied: Index) {
        while self.batches.pop_front_if(|batch| batch.last <= applied).is_some() {}
    }

    /// An upper bound on the state growth from the entries after `applied`, in bytes.
    pub(super) fn growth_max_after(&self, applied: Index) -> u64 {
        let first_unapplied = self.batches.partition_point(|batch| batch.last <= applied);
        self.batches.get(first_unapplied).map_or(0, |batch| self.total - batch.total_before)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Entries 1 and 2 can add 100 bytes, entry 3 can add 20, and entries 4 and 5 can add 3.
    fn three_batches() -> Quota {
        let mut quota = Quota::unlimited();
        quota.record_batch(Index(2), 100);
        quota.record_batch(Index(3), 20);
        quota.record_batch(Index(5), 3);
        quota
    }

    fn bounds_after<const N: usize>(quota: &Quota, applied: [u64; N]) -> [u64; N] {
        applied.map(|index| quota.growth_max_after(Index(index)))
    }

    #[test]
    fn state_may_reach_the_limit_but_not_exceed_it() {
        let mut quota = Quota::unlimited();
        assert!(quota.allows(u64::MAX));
        quota.set_limit(1000);
        assert!(quota.allows(1000));
        assert!(!quota.allows(1001));
    }

    #[test]
    fn batch_counts_until_its_last_entry_is_applied() {
        assert_eq!(bounds_after(&three_batches(), [0, 1, 2, 3, 4, 5]), [123, 123, 23, 3, 3, 0]);
    }

    #[test]
    fn forgetting_applied_batches_changes_no_bound() {
        for (applied, remaining) in [(1, 3), (2, 2), (4, 1), (5, 0)] {
            let mut quota = three_batches();
            let bound = quota.growth_max_after(Index(applied));
            quota.drop_applied(Index(applied));
            assert_eq!(quota.batches.len(), remaining);
            assert_eq!(quota.growth_max_after(Index(applied)), bound);

            quota.record_batch(Index(6), 7);
            assert_eq!(quota.growth_max_after(Index(applied)), bound + 7);
        }
    }

    /// Another leader has overwritten this node's entries, and the log is now shorter.
    #[test]
    fn new_leader_counts_only_its_current_log() {
        let mut quota = three_batches();
        quota.replace_batches(vec![(Index(2), 40), (Index(3), 5)]);
        assert_eq!(bounds_after(&quota, [1, 2, 3]), [45, 5, 0]);
    }
}
