//! Commit index propagation from the leader to its followers.
//!
//! Under load, the commit index piggybacks on the next AppendEntries. A separate message after each
//! write would slow down a single client, so only followers with watchers are notified immediately.

use std::time::Duration;

use raft_core::Instant;
use raft_replica::StateMachine;

use super::Driver;

/// The maximum delay before other followers are notified of a commit.
const ANNOUNCE_DELAY: Duration = Duration::from_millis(5);

impl<S: StateMachine> Driver<S> {
    /// Sends the announcements that are due after a turn.
    pub(super) fn announce_commit(&mut self, now: Instant) {
        if self.replica.has_unannounced_commit() {
            let is_due = *self.announce_at.get_or_insert(now.after(ANNOUNCE_DELAY)) <= now;
            let identity = &self.outputs.identity;
            let messages =
                self.replica.announce_commit(|to| is_due || identity.peer_has_watchers(to));
            if let Some(trace) = &mut self.trace {
                trace.record_sent(&messages);
            }
            self.outputs.peers.send(messages);
        }
        if !self.replica.has_unannounced_commit() {
            self.announce_at = None;
        }
    }
}
