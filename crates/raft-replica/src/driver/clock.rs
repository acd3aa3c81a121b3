//! The replica's clock, which stops while the process is paused.
//!
//! A node that was suspended or starved of CPU could not hear its peers or its disk, so that time
//! is no evidence against them. If all nodes share a paused machine, counting it would depose a
//! healthy leader. A leader that was paused alone learns of its successor from the next message,
//! and cannot commit a write or confirm a read in the meantime. No safety property depends on this
//! clock.
//!
//! The driver detects a pause by running later than it had asked to.

use std::time::Duration;

use raft_core::Instant;

use super::Driver;
use crate::StateMachine;

/// A follower wakes up this many times per election timeout even if it hears nothing. Otherwise it
/// could not tell a pause from a silent leader.
const CHECKS_PER_ELECTION_TIMEOUT: u32 = 3;

/// Lateness of up to 1/2 of the heartbeat interval is scheduling jitter rather than a pause.
const JITTER_DIVISOR: u32 = 2;

/// The pauses that the driver has detected.
#[derive(Debug)]
pub(super) struct Pauses {
    /// Their total duration, by which the replica's clock lags.
    total: Duration,
    /// The latest time at which the driver expects to run again.
    due_at: Instant,
    /// Until this time, incoming messages may have been queued during a long pause.
    stale_until: Instant,
}

impl Default for Pauses {
    fn default() -> Self {
        Self { total: Duration::ZERO, due_at: Instant(u64::MAX), stale_until: Instant(0) }
    }
}

impl Pauses {
    /// Records that the driver sleeps until `deadline` at the latest.
    pub(super) fn sleep_until(&mut self, deadline: Instant) {
        self.due_at = self.due_at.max(deadline);
    }

    /// Whether a message that arrives now may be older than an election timeout.
    pub(super) fn may_be_stale(&self, now: Instant) -> bool {
        now < self.stale_until
    }
}

impl<S: StateMachine> Driver<S> {
    /// Converts the event loop's time to the replica's.
    pub fn replica_time(&self, now: Instant) -> Instant {
        Instant(0).after(now.since(Instant(0)).saturating_sub(self.pauses.total))
    }

    /// Records that the driver is running, and returns the replica's time.
    pub(super) fn advance_clock(&mut self, now: Instant) -> Instant {
        let due_at = std::mem::replace(&mut self.pauses.due_at, now);
        if due_at < now {
            let config = self.replica.node().config();
            let pause = now.since(due_at.after(config.heartbeat / JITTER_DIVISOR));
            if config.election_timeout / 2 <= pause {
                self.pauses.stale_until = now.after(config.heartbeat);
            }
            self.pauses.total += pause;
            self.replica.add_pause_to_log_time(pause);
        }
        self.replica_time(now)
    }

    /// Converts a deadline on the replica's clock to the event loop's time.
    pub(super) fn real_time(&self, deadline: Instant) -> Instant {
        deadline.after(self.pauses.total)
    }

    /// When a follower must next check that it is running. A leader's heartbeats are more frequent.
    pub(super) fn next_pause_check(&self, now: Instant) -> Option<Instant> {
        let timeout = self.replica.node().config().election_timeout;
        self.leader.map(|_| now.after(timeout / CHECKS_PER_ELECTION_TIMEOUT))
    }
}
