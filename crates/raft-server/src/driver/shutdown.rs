//! Graceful shutdown: a leader first transfers leadership, then the node drains its pending
//! requests.

use std::time::Duration;

use raft_core::{Instant, RoleName, TransferReadiness};
use raft_replica::StateMachine;
use tokio::sync::oneshot;

use super::Driver;
use crate::handle::{ClientRequest, Operation, ReplyChannel};

/// The state of a shutdown in progress.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stopping {
    /// When the shutdown started.
    pub(super) since: Instant,
    /// When the node stops waiting.
    pub(super) deadline: Instant,
    /// When to next attempt a leadership transfer. `None` if it is unnecessary or has finished.
    pub(super) transfer_at: Option<Instant>,
}

impl Stopping {
    /// Whether the leadership transfer has completed, was abandoned, or is unnecessary.
    pub(super) fn is_transfer_done(self) -> bool {
        self.transfer_at.is_none()
    }

    /// When the driver must wake up to advance the shutdown.
    pub(super) fn next_deadline(self) -> Instant {
        self.transfer_at.map_or(self.deadline, |transfer_at| transfer_at.min(self.deadline))
    }
}

/// How long to drain pending requests after the leadership transfer.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a leader tries to transfer leadership.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(3);

/// After this long, leadership is transferred even to a node that would have no quorum. The cluster
/// has lost too many other nodes for a better successor to exist.
const FORCE_TRANSFER_DELAY: Duration = Duration::from_millis(2500);

/// After this long, a leader with no possible successor exits without a transfer, so that a
/// full-cluster shutdown is quick.
const NO_SUCCESSOR_TIMEOUT: Duration = Duration::from_secs(1);

/// The retry interval for leadership transfers.
const TRANSFER_RETRY_INTERVAL: Duration = Duration::from_millis(10);

impl<S: StateMachine> Driver<S> {
    /// Whether the shutdown is complete.
    pub(super) fn is_done(&self) -> bool {
        let now = self.clock.now();
        self.stopping.is_some_and(|stopping| {
            stopping.is_transfer_done() && (stopping.deadline <= now || self.requests.is_empty())
        })
    }

    /// Starts the shutdown. New requests are queued during the leadership transfer, and then
    /// redirected to the new leader.
    pub(super) fn on_stop(&mut self) {
        let now = self.clock.now();
        let needs_transfer =
            self.view.role == RoleName::Leader && self.replica.node().membership().voters.len() > 1;
        let transfer_at = needs_transfer.then_some(now);
        self.stopping =
            Some(Stopping { since: now, deadline: now.after(TRANSFER_TIMEOUT), transfer_at });
    }

    /// Requests a leadership transfer, if there is a suitable successor. The driver retries,
    /// because a new leader does not yet know which node could succeed it. While a successor would
    /// have no quorum, the leader stays on, for up to [`FORCE_TRANSFER_DELAY`].
    fn try_transfer(&mut self, now: Instant, transfer_readiness: TransferReadiness) {
        let Some(stopping) = &mut self.stopping else { return };
        stopping.transfer_at = Some(now.after(TRANSFER_RETRY_INTERVAL));
        let may_transfer = match transfer_readiness {
            TransferReadiness::Ready => true,
            TransferReadiness::NoQuorum => stopping.since.after(FORCE_TRANSFER_DELAY) <= now,
            TransferReadiness::Nobody => false,
        };
        if may_transfer && !self.is_transferring {
            let (sender, _) = oneshot::channel();
            let reply_channel = ReplyChannel::Task(sender);
            self.submit(ClientRequest::new(Operation::Transfer { to: None }, reply_channel));
        }
    }

    /// Ends the transfer phase once another node is leader or the attempt is abandoned. The node
    /// then rejects requests that have not started, and drains the rest with a timeout. Returns
    /// whether the replica may have a transfer request to process.
    pub(super) fn advance_shutdown(&mut self) -> bool {
        let now = self.clock.now();
        let Some(Stopping { since, deadline, transfer_at }) = self.stopping else { return false };
        if self.stop_serving.is_cancelled() {
            return false;
        }
        let has_successor = self.view.leader.is_some_and(|leader| leader != self.me);
        let is_due = transfer_at.is_some_and(|at| at <= now);
        let transfer_readiness = if is_due {
            self.replica.node().transfer_readiness()
        } else {
            TransferReadiness::Ready
        };
        let has_no_candidate = transfer_readiness == TransferReadiness::Nobody
            && since.after(NO_SUCCESSOR_TIMEOUT) <= now;
        if transfer_at.is_none() || has_successor || has_no_candidate || deadline <= now {
            self.stop_serving.cancel();
            let deadline = now.after(DRAIN_TIMEOUT);
            self.stopping = Some(Stopping { since, deadline, transfer_at: None });
            self.reject_queued();
        } else if is_due {
            self.try_transfer(now, transfer_readiness);
            return true;
        }
        false
    }
}
