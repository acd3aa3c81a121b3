//! Limits and counts the connections to a port.
//!
//! A connection is *silent* until the other end has sent a request or finished its handshake. A full
//! port closes a silent connection whose time is over, so that idle connections keep nobody out.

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

/// The slots for the connections to a port.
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

/// Orders the silent connections, so that a full port closes the first one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct SilentKey {
    /// The time until which the connection keeps its slot in any case.
    kept_until: Instant,
    /// The number of the connection.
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

/// The time that a connection to a full gRPC port has for its first bytes. They follow the last packet of TCP's
/// handshake, so this time does not depend on the distance.
const FIRST_BYTES_GRACE: Duration = Duration::from_millis(250);

/// The time that a connection has for its TLS handshake. It covers two round trips around the
/// world, a lost packet, and many other handshakes on the same thread.
const HANDSHAKE_GRACE: Duration = Duration::from_secs(3);

/// The interval at which a full port looks for a connection to close.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

impl ConnectionLimit {
    /// Creates slots for this number of simultaneous gRPC connections.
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
            if !self.close_first_silent() {
                self.refused.fetch_add(1, Ordering::Relaxed);
                return None;
            }
            // Only wait here. The limit may fall meanwhile, so the next round takes the slot.
            drop(timeout(POLL_INTERVAL, self.slots.current().acquire()).await);
        };
        let key = SilentKey {
            kept_until: Instant::now() + self.grace,
            number: self.next_number.fetch_add(1, Ordering::Relaxed),
        };
        let close = CancellationToken::new();
        self.silent_connections.lock().insert(key, close.clone());
        Some(ConnectionSlot { limit: Arc::clone(self), key, close, _permit: permit })
    }

    /// Tells a silent connection to close if its time is over. Returns whether any connection is silent.
    fn close_first_silent(&self) -> bool {
        let connections = self.silent_connections.lock();
        let Some((key, close)) = connections.first_key_value() else { return false };
        if key.kept_until <= Instant::now() {
            close.cancel();
        }
        true
    }

    /// Notes that a connection is closed because the other end has not sent HTTP/2's connection
    /// preface in time, or has left before the end of the TLS handshake.
    pub(crate) fn note_silent(&self) {
        self.silent.fetch_add(1, Ordering::Relaxed);
    }

    /// Notes a failed TLS handshake.
    pub(crate) fn note_untrusted(&self) {
        self.untrusted.fetch_add(1, Ordering::Relaxed);
    }

    /// The number of failed TLS handshakes since the start.
    pub(crate) fn untrusted(&self) -> u64 {
        self.untrusted.load(Ordering::Relaxed)
    }

    /// The number of open connections.
    pub(crate) fn open_count(&self) -> usize {
        self.slots.held()
    }

    /// The number of slots. If it falls, the open connections stay.
    pub(crate) fn max(&self) -> usize {
        self.slots.max()
    }

    /// The number of connections that were refused since the start, because all slots were taken.
    pub(crate) fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }

    /// The number of connections that were closed since the start, because they were silent.
    pub(crate) fn silent(&self) -> u64 {
        self.silent.load(Ordering::Relaxed)
    }
}

impl ConnectionSlot {
    /// The slots of the same port.
    pub(crate) fn limit(&self) -> &ConnectionLimit {
        &self.limit
    }

    /// Notes that the connection is no longer silent, so that it keeps its slot.
    pub(crate) fn keep(&self) {
        self.limit.silent_connections.lock().remove(&self.key);
    }

    /// Gives the connection the time for a TLS handshake that it has begun. An earlier request to close no longer
    /// counts.
    pub(crate) fn note_handshake(&mut self) {
        let mut connections = self.limit.silent_connections.lock();
        connections.remove(&self.key);
        self.key.kept_until = Instant::now() + HANDSHAKE_GRACE;
        self.close = CancellationToken::new();
        connections.insert(self.key, self.close.clone());
    }

    /// Completes when the connection must close, because a new connection needs its slot.
    pub(crate) fn needed(&self) -> WaitForCancellationFutureOwned {
        self.close.clone().cancelled_owned()
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        self.keep();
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
        active.keep();
        let older = limit.take().await.unwrap();
        let newer = limit.take().await.unwrap();
        let (newest, ()) = tokio::join!(limit.take(), async move {
            older.needed().await;
            drop(older);
        });
        assert!(grace <= began.elapsed());
        assert!(
            active.needed().now_or_never().is_none() && newer.needed().now_or_never().is_none()
        );

        newer.keep();
        newest.as_ref().unwrap().keep();
        assert!(limit.take().await.is_none());
        assert_eq!((limit.open_count(), limit.refused()), (3, 1));
    }

    #[tokio::test]
    async fn a_distant_handshake_outlasts_a_newer_idle_connection() {
        let limit = ConnectionLimit::with_grace(2, Duration::ZERO);
        let mut distant = limit.take().await.unwrap();
        let idle = limit.take().await.unwrap();
        assert!(limit.take().now_or_never().is_none());
        assert!(distant.needed().now_or_never().is_some(), "its first byte is unknown so far");

        let began = Instant::now();
        distant.note_handshake();
        let (newest, ()) = tokio::join!(limit.take(), async move {
            idle.needed().await;
            drop(idle);
        });
        assert!(newest.is_some() && distant.needed().now_or_never().is_none());
        let kept_until = distant.key.kept_until;
        assert!(began + 4 * Duration::from_millis(300) < kept_until);
    }
}
