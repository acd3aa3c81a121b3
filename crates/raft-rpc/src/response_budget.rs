//! Backpressure for slow readers: a memory budget for responses that clients have not read yet.
//!
//! A client can send many requests without reading any responses. Each large response therefore
//! reserves memory from a per-connection and a global budget until its last byte is sent. If either
//! is exhausted, a read-only call discards its response, waits for memory, and is executed again.

use std::sync::Arc;

use bytes::Bytes;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::Limit;

/// A connection's memory budget for responses. It is available to tonic services as a request
/// extension.
#[derive(Clone, Debug)]
pub struct ResponseBudget(Arc<Semaphores>);

#[derive(Debug)]
struct Semaphores {
    local: Arc<Semaphore>,
    global: Arc<Semaphore>,
    global_max: Limit,
}

/// Memory reserved for a response, released on drop. If a tonic service adds it to the response
/// extensions, the server holds it until the response is sent.
#[derive(Clone, Debug)]
pub struct Reservation(Arc<Permits>);

#[derive(Debug)]
struct Permits {
    bytes: usize,
    _local: OwnedSemaphorePermit,
    _global: OwnedSemaphorePermit,
}

/// Responses up to this size reserve no memory, because the number of calls on a connection is
/// limited anyway.
const SMALL_RESPONSE_BYTES_MAX: usize = 1 << 10;

/// Each connection may use `1 / CONNECTION_SHARES` of the global budget.
const CONNECTION_SHARES: usize = 8;

/// The total number of permits. The semaphores count fractions of the global limit rather than
/// bytes, so a waiting response is not starved if the limit drops below its size.
const TOTAL_PERMITS: usize = 1 << 30;

/// The global budget, from which per-connection budgets are derived.
#[derive(Clone, Debug)]
pub(crate) struct GlobalResponseBudget {
    global: Arc<Semaphore>,
    global_max: Limit,
}

impl GlobalResponseBudget {
    /// Creates a global budget of `bytes`. A connection may use a fraction of it, or hold a single
    /// larger response.
    pub(crate) fn new(bytes: Limit) -> Self {
        Self { global: Arc::new(Semaphore::new(TOTAL_PERMITS)), global_max: bytes }
    }

    pub(crate) fn connection(&self) -> ResponseBudget {
        self.with_local_limit(TOTAL_PERMITS / CONNECTION_SHARES)
    }

    fn with_local_limit(&self, permits: usize) -> ResponseBudget {
        ResponseBudget(Arc::new(Semaphores {
            local: Arc::new(Semaphore::new(permits)),
            global: Arc::clone(&self.global),
            global_max: self.global_max.clone(),
        }))
    }
}

impl ResponseBudget {
    /// Creates a budget of `bytes` without a per-connection limit.
    pub fn shared(bytes: impl Into<Limit>) -> Self {
        GlobalResponseBudget::new(bytes.into()).with_local_limit(Semaphore::MAX_PERMITS)
    }

    /// Reserves memory for a response of this size, if it is available immediately.
    pub fn try_take(&self, bytes: usize) -> Option<Reservation> {
        let [local, global] = self.costs(bytes);
        let local = Arc::clone(&self.0.local).try_acquire_many_owned(local).ok()?;
        let global = Arc::clone(&self.0.global).try_acquire_many_owned(global).ok()?;
        Some(Reservation::new(bytes, local, global))
    }

    /// Waits until enough memory is available, and reserves it. Waiters are served in FIFO order.
    pub async fn take(&self, bytes: usize) -> Reservation {
        const NEVER_CLOSED: &str = "the semaphore is never closed";
        let [local, global] = self.costs(bytes);
        let local = Arc::clone(&self.0.local).acquire_many_owned(local).await.expect(NEVER_CLOSED);
        let global =
            Arc::clone(&self.0.global).acquire_many_owned(global).await.expect(NEVER_CLOSED);
        Reservation::new(bytes, local, global)
    }

    /// Whether this connection holds memory while at least half of the global budget is in use.
    pub(crate) fn may_starve_others(&self) -> bool {
        self.0.local.available_permits() < TOTAL_PERMITS / CONNECTION_SHARES
            && self.0.global.available_permits() <= TOTAL_PERMITS / 2
    }

    /// A response's cost against the per-connection and the global budget. A response that exceeds
    /// a budget reserves all of it.
    fn costs(&self, bytes: usize) -> [u32; 2] {
        if !Reservation::is_needed(bytes) {
            return [0; 2];
        }
        let permits = (bytes as u64).saturating_mul(TOTAL_PERMITS as u64)
            / self.0.global_max.get().max(1) as u64;
        let cost =
            |max: usize| u32::try_from(permits.min(max as u64)).expect("`TOTAL_PERMITS` fits");
        [cost(TOTAL_PERMITS / CONNECTION_SHARES), cost(TOTAL_PERMITS)]
    }
}

impl Reservation {
    fn new(bytes: usize, local: OwnedSemaphorePermit, global: OwnedSemaphorePermit) -> Self {
        Self(Arc::new(Permits { bytes, _local: local, _global: global }))
    }

    /// Whether this reservation covers a response of this size.
    pub fn fits(&self, bytes: usize) -> bool {
        bytes <= self.0.bytes
    }

    /// Whether a response of this size needs to reserve memory.
    pub fn is_needed(bytes: usize) -> bool {
        bytes > SMALL_RESPONSE_BYTES_MAX
    }

    /// Ties the reservation to `bytes`, so that it is released when their last slice is dropped.
    pub fn hold(self, bytes: Bytes) -> Bytes {
        Bytes::from_owner(ReservedBytes { bytes, _reservation: self })
    }
}

struct ReservedBytes {
    bytes: Bytes,
    _reservation: Reservation,
}

impl AsRef<[u8]> for ReservedBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;
    use crate::limit::tests::adjustable_limit;

    /// A connection cannot use all the memory, and frees its memory when the last byte is sent.
    #[test]
    fn budget_limits_each_connection_and_their_sum() {
        let global_response_budget = GlobalResponseBudget::new(800_000.into());
        let one = global_response_budget.connection();
        let other = global_response_budget.connection();
        let reservation = one.try_take(60_000).unwrap();
        assert!(reservation.fits(60_000) && !reservation.fits(60_001));
        assert!(one.try_take(60_000).is_none());
        assert!(one.try_take(SMALL_RESPONSE_BYTES_MAX).is_some(), "small ones always fit");
        let second = other.try_take(60_000);
        assert!(second.is_some());

        let mut bytes = reservation.hold(Bytes::from(vec![7; 60_000]));
        let part = bytes.split_to(10);
        drop(bytes);
        assert!(one.take(60_000).now_or_never().is_none());
        drop(part);
        assert!(one.take(60_000).now_or_never().is_some());

        let whole = one.try_take(200_000).unwrap();
        assert!(
            one.try_take(SMALL_RESPONSE_BYTES_MAX + 1).is_none(),
            "the connection's budget is exhausted"
        );
        let connections: Vec<_> = (0..9).map(|_| global_response_budget.connection()).collect();
        let reservations =
            connections.iter().filter_map(|response_budget| response_budget.try_take(100_000));
        assert_eq!(reservations.collect::<Vec<_>>().len(), 5, "the rest is taken");
        drop((whole, second));
    }

    #[test]
    fn budget_follows_its_limit_and_forgets_no_waiting_response() {
        let (limit, set) = adjustable_limit(800_000);
        let budget = GlobalResponseBudget::new(limit).connection();
        let first = budget.try_take(60_000).unwrap();
        let mut waiting = Box::pin(budget.take(90_000));
        assert!((&mut waiting).now_or_never().is_none());
        set(80_000);
        drop(first);
        assert!(waiting.now_or_never().is_some());

        let fitting = || (0..20).filter_map(|_| budget.try_take(10_000)).collect::<Vec<_>>().len();
        assert_eq!(fitting(), 1);
        set(1_200_000);
        assert_eq!(fitting(), 15);
    }
}
