//! Decides when the members evict replicated entries from memory.

use raft_core::{Index, Instant};

use super::Driver;
use crate::StateMachine;

/// The leader starts a round whenever its log has grown by this much.
const ROUND_BYTES: u64 = 1 << 20;

/// The time and the end of the log at the last round.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct EvictionRound {
    at: Instant,
    last: Index,
}

impl<S: StateMachine> Driver<S> {
    /// On a leader, evicts entries and notifies the peers if a round is due. Rounds continue
    /// without writes, because a restarted follower has loaded its whole log again.
    pub(super) fn evict_if_due(&mut self, now: Instant) {
        let node = self.replica.node();
        let is_due = node.config().election_timeout <= now.since(self.eviction.at)
            || ROUND_BYTES <= node.log_bytes_after(self.eviction.last);
        if !is_due {
            return;
        }
        self.eviction = EvictionRound { at: now, last: node.last().index };
        if let Some(index) = node.evictable_index() {
            self.replica.evict(index);
        }
    }
}
