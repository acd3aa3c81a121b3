//! Lease expiry: every node runs the lease clock, and the leader proposes the revocations.

use std::time::Duration;

use parking_lot::Mutex;
use raft_kv::lease_clock::{EXPIRIES_MAX, LeaseClock, RETRY, TICK};
use raft_kv::request::{Request, Revoke};
use raft_kv::{Lease, Store};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use super::{BACKOFF_MIN, retry_on_overload};
use crate::{Backend, NodeError};

/// This node's lease clock and its epoch.
#[derive(Debug)]
pub(crate) struct SharedClock {
    clock: Mutex<LeaseClock>,
    epoch: Instant,
}

impl SharedClock {
    pub(crate) fn new() -> Self {
        Self { clock: Mutex::default(), epoch: Instant::now() }
    }

    /// The time of the next tick. Other periodic tasks align with it, to coalesce wakeups on an
    /// idle node.
    pub(crate) fn next_tick(&self) -> Instant {
        let elapsed = self.epoch.elapsed();
        let since_tick = Duration::from_nanos_u128(elapsed.as_nanos() % TICK.as_nanos());
        self.epoch + elapsed + TICK - since_tick
    }

    /// A lease's remaining TTL in whole seconds. As in etcd, even a new lease reports less than its
    /// full TTL.
    pub(crate) fn remaining_seconds(&self, lease: Lease) -> i64 {
        let remaining = self.clock.lock().remaining(self.epoch.elapsed(), lease);
        let seconds = remaining.saturating_sub(Duration::from_nanos(1)).as_secs();
        seconds.try_into().expect("the remaining time never exceeds the TTL")
    }
}

/// Runs until shutdown. The task is driven by a timer rather than the log, so writes do no extra
/// work.
pub(crate) async fn run(backend: Backend) {
    let mut proposals = JoinSet::new();
    loop {
        while let Some(result) = proposals.try_join_next() {
            result.expect("a proposal does not panic");
        }
        let view = backend.view();
        let is_leader = view.leader == Some(backend.settings().member_id);
        let capacity = if is_leader { EXPIRIES_MAX - proposals.len() } else { 0 };
        let shared = backend.clone();
        let term = view.leader.map(|_| view.term);
        // Read the time inside this closure, while it has access to the store, so that the time is
        // later than every renewal that the store has applied.
        let tick = move |store: &Store| {
            let SharedClock { clock, epoch } = shared.lease_clock();
            let now = epoch.elapsed();
            let mut clock = clock.lock();
            clock.check_for_pause(now);
            clock.tick(now, store, term, capacity)
        };
        let is_behind = match backend.peek(tick).await {
            Ok(expiries) => {
                for expiry in expiries {
                    proposals.spawn(propose(backend.clone(), expiry));
                }
                backend.lease_clock().clock.lock().is_behind()
            }
            Err(NodeError::Stopped) => return,
            Err(error) => error == NodeError::Overloaded,
        };
        let next = backend.lease_clock().next_tick();
        sleep_until(if is_behind { Instant::now() + BACKOFF_MIN } else { next }).await;
    }
}

/// Proposes revoking an expired lease. Errors are ignored, because the clock reports the expiry
/// again until the lease is revoked.
async fn propose(backend: Backend, expiry: Revoke) {
    let command = backend.encode_as_node(&Request::Revoke(expiry));
    let deadline = Instant::now() + RETRY;
    let attempt = || async { Ok(backend.node().propose(command.clone()).await?) };
    retry_on_overload(deadline, attempt).await.unwrap_or_default();
}
