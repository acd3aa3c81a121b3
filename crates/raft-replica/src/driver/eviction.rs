//! Decides when the members evict replicated entries from memory.

use raft_core::{Index, Instant, Message};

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
    /// On a leader, evicts entries if a round is due, and returns the notices for its peers. Rounds
    /// continue without writes, because a restarted follower has loaded its whole log again.
    pub(super) fn evict_if_due(&mut self, now: Instant) -> Vec<Message> {
        let node = self.replica.node();
        let is_due = node.config().election_timeout <= now.since(self.eviction.at)
            || ROUND_BYTES <= node.log_bytes_after(self.eviction.last);
        if !is_due {
            return Vec::new();
        }
        self.eviction = EvictionRound { at: now, last: node.last().index };
        let Some(index) = node.evictable_index() else { return Vec::new() };
        self.replica.evict(index);
        self.replica.node().eviction_notices(index)
    }
}
