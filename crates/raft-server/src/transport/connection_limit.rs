//! Limits and counts the connections to a port.
//!
//! A connection is *silent* until it has sent a request or completed its handshake. A full port
//! evicts silent connections after a grace period, so that they cannot lock others out.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use raft_rpc::{Limit, LimitedSemaphore};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, timeout};
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};

use super::socket::Traffic;

/// A port's connection slots.
#[derive(Debug)]
pub(crate) struct ConnectionLimit {
    pub(crate) traffic: Arc<Traffic>,
    /// A connection keeps its slot for at least this long.
    grace: Duration,
    slots: LimitedSemaphore,
    /// The silent connections, each with the signal that closes it.
    silent_connections: Mutex<BTreeMap<SilentKey, CancellationToken>>,
    next_number: AtomicU64,
    refused: AtomicU64,
    silent: AtomicU64,
    /// The number of failed TLS handshakes.
    untrusted: AtomicU64,
}

/// The eviction order of silent connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct SilentKey {
    /// The end of the connection's grace period.
    grace_ends_at: Instant,
    /// A sequence number that breaks ties.
    number: u64,
}

/// The slot of one connection. Dropping it frees the slot.
#[derive(Debug)]
pub(crate) struct ConnectionSlot {
    limit: Arc<ConnectionLimit>,
    key: SilentKey,
    close: CancellationToken,
    _permit: OwnedSemaphorePermit,
}

/// The grace period for the first bytes on a full gRPC port. They directly follow the last packet
/// of the TCP handshake, so this does not depend on network latency.
const FIRST_BYTES_GRACE: Duration = Duration::from_millis(250);

/// The grace period for a TLS handshake. It covers two round trips around the world, a lost packet,
/// and many other handshakes on the same thread.
const HANDSHAKE_GRACE: Duration = Duration::from_secs(3);

/// How often a full port looks for a connection to evict.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

impl ConnectionLimit {
    /// Creates slots for `max` concurrent gRPC connections.
    pub(crate) fn new(max: impl Into<Limit>) -> Arc<Self> {
        Self::with_grace(max, FIRST_BYTES_GRACE)
    }

    /// Creates slots that a connection keeps for at least `grace`.
    pub(crate) fn with_grace(max: impl Into<Limit>, grace: Duration) -> Arc<Self> {
        Arc::new(Self {
            traffic: Arc::default(),
            grace,
            slots: LimitedSemaphore::new(max.into()),
            silent_connections: Mutex::default(),
            next_number: AtomicU64::new(0),
            refused: AtomicU64::new(0),
            silent: AtomicU64::new(0),
            untrusted: AtomicU64::new(0),
        })
    }

    /// Takes a slot for a new connection. If the port is full, waits until a silent connection has
    /// given up its slot. Returns `None` if the port is full and no connection is silent.
    pub(crate) async fn take(self: &Arc<Self>) -> Option<ConnectionSlot> {
        let permit = loop {
            if let Ok(permit) = Arc::clone(self.slots.current()).try_acquire_owned() {
                break permit;
            }
            if !self.evict_first_silent() {
                self.refused.fetch_add(1, Ordering::Relaxed);
                return None;
            }
            // Only wait here. The limit may shrink meanwhile, so the next iteration takes the slot.
            drop(timeout(POLL_INTERVAL, self.slots.current().acquire()).await);
        };
        let key = SilentKey {
            grace_ends_at: Instant::now() + self.grace,
            number: self.next_number.fetch_add(1, Ordering::Relaxed),
        };
        let close = CancellationToken::new();
        self.silent_connections.lock().insert(key, close.clone());
        Some(ConnectionSlot { limit: Arc::clone(self), key, close, _permit: permit })
    }

    /// Evicts the first silent connection if its grace period has expired. Returns whether any
    /// connection is silent.
    fn evict_first_silent(&self) -> bool {
        let connections = self.silent_connections.lock();
        let Some((key, close)) = connections.first_key_value() else { return false };
        if key.grace_ends_at <= Instant::now() {
            close.cancel();
        }
        true
    }

    /// Counts a connection that did not send the HTTP/2 preface in time, or disconnected during the
    /// TLS handshake.
    pub(crate) fn count_silent(&self) {
        self.silent.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a failed TLS handshake.
    pub(crate) fn count_untrusted(&self) {
        self.untrusted.fetch_add(1, Ordering::Relaxed);
    }

    /// The number of failed TLS handshakes since startup.
    pub(crate) fn untrusted(&self) -> u64 {
        self.untrusted.load(Ordering::Relaxed)
    }

    /// The number of open connections.
    pub(crate) fn open_count(&self) -> usize {
        self.slots.held()
    }

    /// The number of slots. Lowering it does not close open connections.
    pub(crate) fn max(&self) -> usize {
        self.slots.max()
    }

    /// The number of connections refused since startup because all slots were taken.
    pub(crate) fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }

    /// The number of silent connections closed since startup.
    pub(crate) fn silent(&self) -> u64 {
        self.silent.load(Ordering::Relaxed)
    }
}

impl ConnectionSlot {
    /// The limit that this slot belongs to.
    pub(crate) fn limit(&self) -> &ConnectionLimit {
        &self.limit
    }

    /// Marks the connection as no longer silent, which exempts it from eviction.
    pub(crate) fn mark_active(&self) {
        self.limit.silent_connections.lock().remove(&self.key);
    }

    /// Extends the grace period once a TLS handshake has started, and cancels any pending eviction.
    pub(crate) fn record_handshake(&mut self) {
        let mut connections = self.limit.silent_connections.lock();
        connections.remove(&self.key);
        self.key.grace_ends_at = Instant::now() + HANDSHAKE_GRACE;
        self.close = CancellationToken::new();
        connections.insert(self.key, self.close.clone());
    }

    /// Completes when the connection is evicted in favour of a new one.
    pub(crate) fn evicted(&self) -> WaitForCancellationFutureOwned {
        self.close.clone().cancelled_owned()
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        self.mark_active();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn a_full_port_closes_its_oldest_silent_connection() {
        let grace = Duration::from_millis(30);
        let limit = ConnectionLimit::with_grace(3, grace);
        let began = Instant::now();
        let active = limit.take().await.unwrap();
        active.mark_active();
        let older = limit.take().await.unwrap();
        let newer = limit.take().await.unwrap();
        let (newest, ()) = tokio::join!(limit.take(), async move {
            older.evicted().await;
            drop(older);
        });
        assert!(grace <= began.elapsed());
        assert!(
            active.evicted().now_or_never().is_none() && newer.evicted().now_or_never().is_none()
        );

        newer.mark_active();
        newest.as_ref().unwrap().mark_active();
        assert!(limit.take().await.is_none());
        assert_eq!((limit.open_count(), limit.refused()), (3, 1));
    }

    #[tokio::test]
    async fn a_slow_handshake_outlasts_a_newer_idle_connection() {
        let limit = ConnectionLimit::with_grace(2, Duration::ZERO);
        let mut slow = limit.take().await.unwrap();
        let idle = limit.take().await.unwrap();
        assert!(limit.take().now_or_never().is_none());
        assert!(slow.evicted().now_or_never().is_some(), "no byte has been read yet");

        let began = Instant::now();
        slow.record_handshake();
        let (newest, ()) = tokio::join!(limit.take(), async move {
            idle.evicted().await;
            drop(idle);
        });
        assert!(newest.is_some() && slow.evicted().now_or_never().is_none());
        let grace_ends_at = slow.key.grace_ends_at;
        assert!(began + 4 * Duration::from_millis(300) < grace_ends_at);
    }
}
