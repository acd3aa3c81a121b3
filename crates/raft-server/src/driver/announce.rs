//! Decides when a leader tells its followers of a commit.
//!
//! Under load, the next append carries the commit index. A separate message after each write would slow
//! a single client down. So only followers with watchers hear of a commit at once.

use std::time::Duration;

use raft_core::Instant;
use raft_replica::StateMachine;

use super::Driver;

/// The other followers hear of a commit after this time at the latest.
const DELAY: Duration = Duration::from_millis(5);

impl<S: StateMachine> Driver<S> {
    /// Sends the announcements that are due after a turn.
    pub(super) fn announce_commit(&mut self, now: Instant) {
        if self.replica.has_unannounced_commit() {
            let is_late = *self.announce_at.get_or_insert(now.after(DELAY)) <= now;
            let identity = &self.outputs.identity;
            let messages =
                self.replica.announce_commit(|to| is_late || identity.peer_has_watchers(to));
            if let Some(trace) = &mut self.trace {
                trace.note_sent(&messages);
            }
            self.outputs.peers.send(messages);
        }
        if !self.replica.has_unannounced_commit() {
            self.announce_at = None;
        }
    }
}
