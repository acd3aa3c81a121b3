//! Commit index propagation from the leader to its followers.
//!
//! Under load, the commit index piggybacks on the next AppendEntries. A separate message after each
//! write would slow down a single client, so only followers with watchers are notified immediately.

use std::time::Duration;

use raft_core::{Instant, Message};

use super::{Driver, Environment};
use crate::StateMachine;

/// The maximum delay before other followers are notified of a commit.
const ANNOUNCE_DELAY: Duration = Duration::from_millis(5);

impl<S: StateMachine> Driver<S> {
    /// Adds the announcements that are due to the messages of a turn.
    pub(super) fn announce_commit(
        &mut self,
        now: Instant,
        send: &mut Vec<Message>,
        env: &impl Environment<S>,
    ) {
        if self.replica.has_unannounced_commit() {
            let is_due = *self.announce_at.get_or_insert(now.after(ANNOUNCE_DELAY)) <= now;
            send.extend(self.replica.announce_commit(|to| is_due || env.has_watchers(to)));
        }
        if !self.replica.has_unannounced_commit() {
            self.announce_at = None;
        }
    }
}
