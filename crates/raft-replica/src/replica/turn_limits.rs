//! Limits the work of a turn.
//!
//! * **Bytes of results.** A short request can have a long result, for example a read of a large
//!   value or a failed compare-and-swap. All results of a turn are in memory at the same time. So a
//!   turn ends with the result that exceeds the limit.
//! * **Cost of long commands**, as [`crate::StateMachine::prepare`] reports it. This limit lets
//!   heartbeats leave in time.
//!
//! # Invariant
//!
//! Each turn begins with room for a result, but cost above the limit carries over to the following
//! turns. These turns are then short, so the messages that have waited can pass through all queues.

const DEFAULT_RESULT_BYTES_MAX: usize = 8 << 20;

/// The number of reads by the driver itself that use up the limit for results. Each may take long.
const MACHINE_READS_MAX: usize = 64;

/// The cost that a turn may have. This much work takes a few milliseconds.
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

    pub(super) fn has_room_for_result(&self) -> bool {
        self.result_bytes <= self.result_bytes_max
    }

    pub(super) fn may_apply(&self) -> bool {
        self.has_room_for_result() && self.cost < COST_MAX
    }

    pub(super) fn count_result(&mut self, bytes: usize) {
        self.result_bytes += bytes;
    }

    /// Counts a read that the driver executes itself, so that the replica never sees its result.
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
        assert!(!limits.has_room_for_result());
        assert!(!limits.may_apply());
        limits.end_turn();
        assert!(limits.may_apply());
    }

    #[test]
    fn excess_cost_delays_later_entries_but_no_reads() {
        let mut limits = TurnLimits::default();
        limits.count_cost(2 * COST_MAX);
        limits.end_turn();
        assert!(limits.has_room_for_result());
        assert!(!limits.may_apply());
        limits.end_turn();
        assert!(limits.may_apply());
    }
}
