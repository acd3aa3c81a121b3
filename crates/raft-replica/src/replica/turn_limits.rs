//! Work budgets for each turn (one iteration of the event loop), for cooperative
//! scheduling.
//!
//! * **Result size.** A small request can have a large result, such as a read of a large value or a
//!   failed compare-and-swap. All of a turn's results are in memory together, so the turn ends with
//!   the result that exceeds the limit.
//! * **Cost of long commands**, as reported by [`crate::StateMachine::prepare`]. This limit keeps
//!   heartbeats on time.
//!
//! # Invariant
//!
//! Every turn has budget for at least one result, but excess cost carries over to later turns.
//! Those turns are then short, so delayed messages can drain through all queues.

const DEFAULT_RESULT_BYTES_MAX: usize = 8 << 20;

/// The number of direct reads by the event loop that exhausts the result budget. Each may be slow.
const MACHINE_READS_MAX: usize = 64;

/// The maximum cost per turn: a few milliseconds of work.
const COST_MAX: u64 = 32_768;

/// How much of its limits the current turn has used.
#[derive(Debug)]
pub(super) struct TurnLimits {
    result_bytes: usize,
    result_bytes_max: usize,
    /// The cost of this turn, plus the excess of earlier turns.
    cost: u64,
}

impl Default for TurnLimits {
    fn default() -> Self {
        Self { result_bytes: 0, result_bytes_max: DEFAULT_RESULT_BYTES_MAX, cost: 0 }
    }
}

impl TurnLimits {
    pub(super) fn set_result_bytes_max(&mut self, bytes: usize) {
        self.result_bytes_max = bytes;
    }

    pub(super) fn has_result_budget(&self) -> bool {
        self.result_bytes <= self.result_bytes_max
    }

    pub(super) fn may_apply(&self) -> bool {
        self.has_result_budget() && self.cost < COST_MAX
    }

    pub(super) fn count_result(&mut self, bytes: usize) {
        self.result_bytes += bytes;
    }

    /// Counts a read that the event loop executes directly, whose result the replica never sees.
    pub(super) fn count_machine_read(&mut self) {
        self.result_bytes += self.result_bytes_max / MACHINE_READS_MAX;
    }

    pub(super) fn count_cost(&mut self, cost: u64) {
        self.cost += cost;
    }

    pub(super) fn end_turn(&mut self) {
        self.result_bytes = 0;
        self.cost = self.cost.saturating_sub(COST_MAX);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_result_ends_only_its_own_turn() {
        let mut limits = TurnLimits::default();
        limits.set_result_bytes_max(10);
        limits.count_result(10);
        assert!(limits.may_apply());
        limits.count_result(1000);
        assert!(!limits.has_result_budget());
        assert!(!limits.may_apply());
        limits.end_turn();
        assert!(limits.may_apply());
    }

    #[test]
    fn excess_cost_delays_later_entries_but_no_reads() {
        let mut limits = TurnLimits::default();
        limits.count_cost(2 * COST_MAX);
        limits.end_turn();
        assert!(limits.has_result_budget());
        assert!(!limits.may_apply());
        limits.end_turn();
        assert!(limits.may_apply());
    }
}
