//! What a replica does while its disk is full. A leader refuses new entries and transfers its
//! leadership, because the remaining space in the log is reserved for votes and other hard state. A
//! leader whose snapshots stall transfers its leadership too.

use std::time::Duration;

use raft_core::{Body, Input, Instant, Persist};

use super::{OWN_TOKEN, Replica};
use crate::state_machine::StateMachine;

/// Interval at which a leader without space tries to transfer leadership. A transfer may fail,
/// because its target has exited.
const HAND_OVER_AGAIN: Duration = Duration::from_millis(100);

/// The space for the log, as the driver last reported it.
#[derive(Debug, Default)]
pub(super) struct Space {
    is_short: bool,
    have_snapshots_stalled: bool,
    /// Earliest time of the next attempt to transfer leadership.
    hand_over_at: Instant,
}

impl Space {
    fn prevents_leading(&self) -> bool {
        self.is_short || self.have_snapshots_stalled
    }
}

impl<S: StateMachine> Replica<S> {
    /// Sets whether the remaining space only suffices for votes and other hard state. In that case,
    /// a leader refuses all entries from clients and operators, and transfers leadership as soon as
    /// there is a suitable voter whose disk has space. Until then, it continues to lead and to
    /// answer reads.
    pub fn set_short_of_space(&mut self, short: bool) {
        if self.space.is_short && !short {
            // Build a snapshot now, before the log fills the disk again: the snapshot allows the
            // log to free space.
            self.failed_snapshots.end_pause();
        }
        self.space.is_short = short;
        self.space.hand_over_at = Instant::default();
    }

    /// Sets whether the disk for snapshots has stalled. The log cannot shrink meanwhile. Internal.
    #[doc(hidden)]
    pub fn set_snapshots_stalled(&mut self, have_stalled: bool) {
        self.space.have_snapshots_stalled = have_stalled;
    }

    /// Whether to refuse a new entry because there is no space. Followers, and leaders that are
    /// transferring leadership, name the leader instead.
    pub(super) fn refuses_for_space(&self) -> bool {
        self.space.is_short && self.is_leader() && self.node.successor().is_none()
    }

    /// Transfers leadership if this replica's disk prevents it from leading, and a voter has reported
    /// in this term that its own disk is neither slow nor full.
    pub(super) fn hand_over_if_disk_unfit(&mut self) {
        let now = self.node.now();
        if self.space.prevents_leading()
            && self.node.successor().is_none()
            && self.space.hand_over_at <= now
            && let Some(to) = self.node.successor_with_space()
        {
            self.space.hand_over_at = now.after(HAND_OVER_AGAIN);
            self.node.step(now, Input::Transfer { token: OWN_TOKEN, to: Some(to) });
        }
    }

    /// Reports a full disk or stalled snapshots to the leader in the same way as a slow disk, so
    /// that the leader does not transfer leadership to this node.
    pub(super) fn report_unfit_disk(&mut self) {
        if !self.space.prevents_leading() {
            return;
        }
        let later = self.turn.persist.iter_mut().flat_map(|Persist { then_send, .. }| then_send);
        for message in self.turn.send.iter_mut().chain(later) {
            if let Body::HeartbeatReply(reply) = &mut message.body {
                reply.slow = true;
            }
        }
    }
}
