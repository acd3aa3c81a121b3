//! Handling of a full disk. A leader rejects new entries and transfers leadership, because the
//! remaining WAL space is reserved for votes and other hard state. If only its snapshot has no
//! space, it still accepts deletions, which make that snapshot smaller. A leader whose snapshots
//! stall also transfers leadership.

use std::time::Duration;

use raft_core::{Body, Input, Instant, Persist};

use super::{INTERNAL_TOKEN, Replica};
use crate::state_machine::StateMachine;

/// The retry interval for the leadership transfer, which may fail if its target has exited.
const TRANSFER_RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// The WAL space, as last reported by the event loop.
#[derive(Debug, Default)]
pub(super) struct Space {
    is_low: bool,
    is_quorum_short: bool,
    have_snapshots_stalled: bool,
    /// Earliest time of the next attempt to transfer leadership.
    transfer_at: Instant,
}

impl<S: StateMachine> Replica<S> {
    /// Sets whether there is only enough space left for votes and other hard state. If so, a leader
    /// rejects all client and operator entries, and transfers leadership as soon as a suitable
    /// voter has disk space. Until then, it remains leader and keeps serving reads.
    pub fn set_short_of_space(&mut self, short: bool) {
        if self.space.is_low && !short {
            // Build a snapshot now, before the log fills the disk again: the snapshot allows the
            // log to free space.
            self.failed_snapshots.clear_backoff();
        }
        self.space.is_low = short;
        self.space.transfer_at = Instant::default();
    }

    /// Sets whether the snapshot disk has stalled, which blocks log compaction.
    pub(crate) fn set_snapshots_stalled(&mut self, have_stalled: bool) {
        self.space.have_snapshots_stalled = have_stalled;
    }

    /// Sets whether this leader cannot commit without a follower that is short of space. It then
    /// accepts only deletions, for which that follower's WAL still has room.
    pub(crate) fn set_quorum_short_of_space(&mut self, is_short: bool) {
        self.space.is_quorum_short = is_short;
    }

    pub(crate) fn is_short_of_space(&self) -> bool {
        self.space.is_low || self.is_log_out_of_space()
    }

    fn does_disk_prevent_leading(&self) -> bool {
        self.is_short_of_space() || self.space.have_snapshots_stalled
    }

    /// Whether to reject a new entry because the disk is full. Followers, and leaders that are
    /// transferring leadership, redirect to the leader instead.
    pub(super) fn rejects_for_disk_full(&self) -> bool {
        self.is_short_of_space() && self.is_leader() && self.node.successor().is_none()
    }

    /// Whether to reject a command unless it frees space.
    pub(crate) fn accepts_only_deletions(&self) -> bool {
        self.space.is_quorum_short || self.rejects_for_disk_full()
    }

    /// Like [`Replica::rejects_for_disk_full`], for an entry that frees space.
    pub(super) fn rejects_deletions(&self) -> bool {
        self.space.is_low && self.rejects_for_disk_full()
    }

    /// Transfers leadership if this replica's disk prevents it from leading, and a voter has
    /// reported in this term that its own disk is neither slow nor full.
    pub(super) fn transfer_if_disk_unhealthy(&mut self) {
        let now = self.node.now();
        if self.does_disk_prevent_leading()
            && self.node.successor().is_none()
            && self.space.transfer_at <= now
            && let Some(to) = self.node.successor_with_space()
        {
            self.space.transfer_at = now.after(TRANSFER_RETRY_INTERVAL);
            self.node.step(now, Input::Transfer { token: INTERNAL_TOKEN, to: Some(to) });
        }
    }

    /// Reports a full disk or stalled snapshots to the leader in the same way as a slow disk, so
    /// that the leader does not transfer leadership to this node.
    pub(super) fn report_unhealthy_disk(&mut self) {
        if !self.does_disk_prevent_leading() {
            return;
        }
        let after_persist =
            self.turn.persist.iter_mut().flat_map(|Persist { then_send, .. }| then_send);
        for message in self.turn.send.iter_mut().chain(after_persist) {
            if let Body::HeartbeatReply(reply) = &mut message.body {
                reply.slow = true;
            }
        }
    }
}
