//! Graceful shutdown: a leader first transfers leadership, then the node drains its pending
//! requests and completes its repairs.

use std::time::Duration;

use raft_core::{Instant, TransferReadiness};

use super::{Driver, Operation};
use crate::StateMachine;
use crate::replica::INTERNAL_TOKEN;

/// The phase of a shutdown.
#[derive(Clone, Copy, Debug)]
pub(super) enum Shutdown {
    /// The leader is trying to transfer leadership.
    Transferring { since: Instant, retry_at: Instant },
    /// The node waits for its client connections to close, and for the requests in flight.
    Draining { since: Instant, has_clients: bool },
}

/// How long to drain pending requests after the leadership transfer.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a shutdown waits for a repair, which writes a snapshot of the whole state. It is
/// shorter than Kubernetes' default grace period of 30 s.
const REPAIR_TIMEOUT: Duration = Duration::from_secs(20);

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
    /// Starts the shutdown. New requests are queued during the leadership transfer, and then
    /// redirected to the new leader.
    pub fn stop(&mut self, now: Instant) {
        self.replica.repair_now();
        if self.is_leader() && self.replica.node().membership().voters.len() > 1 {
            self.shutdown = Some(Shutdown::Transferring { since: now, retry_at: now });
        } else {
            self.start_draining(now);
        }
    }

    /// Whether the shutdown has started.
    pub fn is_stopping(&self) -> bool {
        self.shutdown.is_some()
    }

    /// Whether the node still accepts client connections.
    pub fn is_serving(&self) -> bool {
        !matches!(self.shutdown, Some(Shutdown::Draining { .. }))
    }

    /// Whether the shutdown is waiting for [`Driver::clients_drained`].
    pub fn awaits_clients(&self) -> bool {
        matches!(self.shutdown, Some(Shutdown::Draining { has_clients: true, .. }))
    }

    /// Reports that the client connections will deliver no more requests.
    pub fn clients_drained(&mut self) {
        if let Some(Shutdown::Draining { has_clients, .. }) = &mut self.shutdown {
            *has_clients = false;
        }
    }

    /// Whether a new request is too late. A draining node still serves reads, which clients may
    /// have sent before they learned of the shutdown. The services forward writes without the
    /// driver.
    pub(super) fn rejects_for_shutdown(&self, operation: &Operation) -> bool {
        if self.is_serving() {
            return false;
        }
        match operation {
            Operation::Query { .. } | Operation::Inspect(_) => self.leader.is_none(),
            // Those reads must see the forwarded writes.
            Operation::LearnCommit { .. } => false,
            _ => true,
        }
    }

    /// Whether the shutdown is complete. Writes that are still in flight have an unknown outcome.
    pub fn is_stopped(&self, now: Instant) -> bool {
        let Some(Shutdown::Draining { since, has_clients }) = self.shutdown else {
            return false;
        };
        self.drain_deadline(since) <= now
            || (!has_clients && self.in_flight.is_empty() && !self.replica.is_repairing())
    }

    /// When the driver must wake up to advance the shutdown.
    pub(super) fn shutdown_deadline(&self) -> Option<Instant> {
        Some(match self.shutdown? {
            Shutdown::Transferring { retry_at, .. } => retry_at,
            Shutdown::Draining { since, .. } => self.drain_deadline(since),
        })
    }

    fn drain_deadline(&self, since: Instant) -> Instant {
        since.after(if self.replica.is_repairing() { REPAIR_TIMEOUT } else { DRAIN_TIMEOUT })
    }

    fn start_draining(&mut self, now: Instant) {
        self.shutdown = Some(Shutdown::Draining { since: now, has_clients: true });
        self.reject_queued();
    }

    /// Requests a leadership transfer until another node is leader or the attempt is abandoned.
    /// Retries are needed because a new leader does not yet know which node could succeed it.
    /// Returns whether the replica has a transfer request to process.
    pub(super) fn advance_shutdown(&mut self, now: Instant) -> bool {
        let Some(Shutdown::Transferring { since, retry_at }) = self.shutdown else { return false };
        let elapsed = now.since(since);
        let has_successor = self.leader.is_some() && !self.is_leader();
        if has_successor || TRANSFER_TIMEOUT <= elapsed {
            self.start_draining(now);
            return false;
        }
        if now < retry_at {
            return false;
        }
        let retry_at = now.after(TRANSFER_RETRY_INTERVAL);
        self.shutdown = Some(Shutdown::Transferring { since, retry_at });
        let may_transfer = match self.replica.node().transfer_readiness() {
            TransferReadiness::Ready => true,
            TransferReadiness::NoQuorum => FORCE_TRANSFER_DELAY <= elapsed,
            TransferReadiness::Nobody => {
                if NO_SUCCESSOR_TIMEOUT <= elapsed {
                    self.start_draining(now);
                }
                false
            }
        };
        if !may_transfer || self.is_transferring {
            return false;
        }
        let now = self.advance_clock(now);
        self.replica.transfer(now, INTERNAL_TOKEN, None);
        true
    }
}
