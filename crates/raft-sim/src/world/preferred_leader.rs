//! Checks that leadership ends up at a running voter with the highest priority.

use super::World;
use crate::invariants::Violation;
use crate::scenario::priorities::SETTLE_US;
use crate::sometimes::Mark;

/// The time within which that voter must lead. Earlier faults may have earned it the maximum
/// penalty of ten minutes, and the leader's clock may be a fifth too slow.
const PREFERENCE_TIMEOUT_US: u64 = 760_000_000;

impl World {
    /// Checks that the highest priority leads after the faults, if the scenario has priorities.
    pub(super) fn check_priorities(&mut self) -> Result<(), Violation> {
        if !self.env.scenario.priorities.is_enabled() {
            return Ok(());
        }
        self.check_preferred_leader(self.env.now_us + PREFERENCE_TIMEOUT_US)?;
        // A needless handover would take this long to start, and then violate an invariant.
        self.run_until(self.env.now_us + 2 * SETTLE_US, |_| false)?;
        self.check_convergence()
    }

    /// Whether there is a leader, and no running voter outranks it.
    pub(super) fn has_preferred_leader(&self) -> bool {
        let priorities = &self.env.scenario.priorities;
        let voters = self.env.witness.ledger.membership().voters.iter();
        let running = voters.filter(|id| self.hosts[id].replica().is_some());
        let highest = running.map(|&id| priorities.of(id)).max();
        self.leader().is_some_and(|leader| highest <= Some(priorities.of(leader)))
    }

    /// Waits for such a leader. All running nodes must be free of faults.
    pub(super) fn check_preferred_leader(&mut self, deadline_us: u64) -> Result<(), Violation> {
        let since_us = self.env.now_us;
        if since_us <= deadline_us && self.run_until(deadline_us, Self::has_preferred_leader)? {
            let was_delayed = since_us + 2 * SETTLE_US < self.env.now_us;
            self.env.witness.sometimes.add(Mark::PenaltyServed, u64::from(was_delayed));
            return Ok(());
        }
        let priorities = &self.env.scenario.priorities;
        let description = format!("it does not, with {priorities:?}; {}", self.describe_nodes());
        Err(Violation::named("the highest priority leads")(description))
    }
}
