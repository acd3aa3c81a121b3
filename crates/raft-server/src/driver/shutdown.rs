//! Stops a node. A leader first transfers leadership, then the node completes the open requests.

use std::time::Duration;

use raft_core::{Instant, RoleName, TransferReadiness};
use raft_replica::StateMachine;
use tokio::sync::oneshot;

use super::Driver;
use crate::handle::{ClientRequest, Operation, ReplyChannel};

/// The state of a node that is stopping.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stopping {
    /// When the stop began.
    pub(super) since: Instant,
    /// When the node stops waiting.
    pub(super) deadline: Instant,
    /// When a leader next tries to transfer leadership. `None` if no transfer is needed or it is
    /// over.
    pub(super) transfer_at: Option<Instant>,
}

impl Stopping {
    /// Whether the node has finished or given up the transfer of leadership, or needs none.
    pub(super) fn is_transfer_over(self) -> bool {
        self.transfer_at.is_none()
    }

    /// When the driver must wake up to continue the stop.
    pub(super) fn next_deadline(self) -> Instant {
        self.transfer_at.map_or(self.deadline, |transfer_at| transfer_at.min(self.deadline))
    }
}

/// How long the node waits for open requests, after the transfer of leadership.
const DRAIN_MAX: Duration = Duration::from_secs(1);

/// How long a leader tries to transfer leadership.
const HAND_OVER_MAX: Duration = Duration::from_secs(3);

/// After this time, the leader transfers leadership even to a node that would not reach a majority
/// of the voters. The cluster has lost too many other nodes, so no better successor exists.
const HAND_OVER_ANYWAY: Duration = Duration::from_millis(2500);

/// After this time, a leader without a possible successor exits without a transfer, so that a
/// cluster whose nodes all stop at the same time stops quickly.
const ALONE_MAX: Duration = Duration::from_secs(1);

/// The interval between two attempts to transfer leadership.
const HAND_OVER_AGAIN: Duration = Duration::from_millis(10);

impl<S: StateMachine> Driver<S> {
    /// Whether the node has done everything that it has to do before it exits.
    pub(super) fn is_done(&self) -> bool {
        let now = self.clock.now();
        self.stopping.is_some_and(|stopping| {
            stopping.is_transfer_over() && (stopping.deadline <= now || self.requests.is_empty())
        })
    }

    /// Begins to stop the node. While a leader transfers leadership, new requests wait in its
    /// queue. Afterwards their clients are referred to the new leader.
    pub(super) fn on_stop(&mut self) {
        let now = self.clock.now();
        let needs_transfer =
            self.view.role == RoleName::Leader && self.replica.node().membership().voters.len() > 1;
        let transfer_at = needs_transfer.then_some(now);
        self.stopping =
            Some(Stopping { since: now, deadline: now.after(HAND_OVER_MAX), transfer_at });
    }

    /// Asks the core to transfer leadership, if a suitable successor exists. The driver repeats
    /// this, because a new leader does not know at first which node could follow it. As long as a
    /// successor would not reach a majority, the leader stays, until [`HAND_OVER_ANYWAY`] has
    /// passed.
    fn hand_over(&mut self, now: Instant, transfer_readiness: TransferReadiness) {
        let Some(stopping) = &mut self.stopping else { return };
        stopping.transfer_at = Some(now.after(HAND_OVER_AGAIN));
        let may_transfer = match transfer_readiness {
            TransferReadiness::Ready => true,
            TransferReadiness::NoQuorum => stopping.since.after(HAND_OVER_ANYWAY) <= now,
            TransferReadiness::Nobody => false,
        };
        if may_transfer && !self.handing_over {
            let (answer, _) = oneshot::channel();
            let reply_channel = ReplyChannel::Task(answer);
            self.submit(ClientRequest::new(Operation::Transfer { to: None }, reply_channel));
        }
    }

    /// Ends the transfer phase if another node leads or the attempt was given up. The node then
    /// refuses requests that have not begun, and waits a limited time for the open requests.
    /// Returns whether the replica may have to process a request for a transfer.
    pub(super) fn leave_if_handed_over(&mut self) -> bool {
        let now = self.clock.now();
        let Some(Stopping { since, deadline, transfer_at }) = self.stopping else { return false };
        if self.leave.is_cancelled() {
            return false;
        }
        let has_successor = self.view.leader.is_some_and(|leader| leader != self.me);
        let due = transfer_at.is_some_and(|at| at <= now);
        let transfer_readiness =
            if due { self.replica.node().transfer_readiness() } else { TransferReadiness::Ready };
        let alone =
            transfer_readiness == TransferReadiness::Nobody && since.after(ALONE_MAX) <= now;
        if transfer_at.is_none() || has_successor || alone || deadline <= now {
            self.leave.cancel();
            let deadline = now.after(DRAIN_MAX);
            self.stopping = Some(Stopping { since, deadline, transfer_at: None });
            self.stop_waiting();
        } else if due {
            self.hand_over(now, transfer_readiness);
            return true;
        }
        false
    }
}
