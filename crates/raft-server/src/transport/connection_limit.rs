//! Limits and counts the connections to a port.
//!
//! A connection is *silent* until the other end has sent a request or finished its handshake. A full
//! port closes its oldest silent connection, so that idle connections keep nobody out.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout};
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};

use super::socket::Traffic;

/// The slots for the connections to a port.
#[derive(Debug)]
pub(crate) struct ConnectionLimit {
    pub(crate) max: usize,
    pub(crate) traffic: Arc<Traffic>,
    /// A connection keeps its slot for at least this long.
    grace: Duration,
    free: Arc<Semaphore>,
    /// The silent connections by their numbers, each with its start and the signal that closes it.
    silent_connections: Mutex<BTreeMap<u64, (Instant, CancellationToken)>>,
    next_number: AtomicU64,
    refused: AtomicU64,
    silent: AtomicU64,
    /// The number of failed TLS handshakes.
    untrusted: AtomicU64,
}

/// The slot of one connection. Dropping it frees the slot.
#[derive(Debug)]
pub(crate) struct ConnectionSlot {
    limit: Arc<ConnectionLimit>,
    number: u64,
    close: CancellationToken,
    _permit: OwnedSemaphorePermit,
}

/// The time that a connection to a full gRPC port has for its handshake: several round trips.
const HANDSHAKE_GRACE: Duration = Duration::from_millis(250);

/// The interval at which a full port looks for a connection to close.
const LOOK_AGAIN: Duration = Duration::from_millis(10);

impl ConnectionLimit {
    /// Creates slots for this number of simultaneous gRPC connections.
    pub(crate) fn new(max: usize) -> Arc<Self> {
        Self::with_grace(max, HANDSHAKE_GRACE)
    }

    /// Creates slots that a connection keeps for at least `grace`.
    pub(crate) fn with_grace(max: usize, grace: Duration) -> Arc<Self> {
        let max = max.min(Semaphore::MAX_PERMITS);
        let free = Arc::new(Semaphore::new(max));
        let (silent_connections, next_number, refused, silent, untrusted) = Default::default();
        Arc::new(Self {
            max,
            traffic: Arc::default(),
            grace,
            free,
            silent_connections,
            next_number,
            refused,
            silent,
            untrusted,
        })
    }

    /// Takes a slot for a new connection. If the port is full, waits until a silent connection has
    /// given up its slot. Returns `None` if the port is full and no connection is silent.
    pub(crate) async fn take(self: &Arc<Self>) -> Option<ConnectionSlot> {
        let permit = loop {
            if let Ok(permit) = Arc::clone(&self.free).try_acquire_owned() {
                break permit;
            }
            if !self.close_oldest_silent() {
                self.refused.fetch_add(1, Ordering::Relaxed);
                return None;
            }
            if let Ok(permit) = timeout(LOOK_AGAIN, Arc::clone(&self.free).acquire_owned()).await {
                break permit.ok()?;
            }
        };
        let number = self.next_number.fetch_add(1, Ordering::Relaxed);
        let close = CancellationToken::new();
        self.silent_connections.lock().insert(number, (Instant::now(), close.clone()));
        Some(ConnectionSlot { limit: Arc::clone(self), number, close, _permit: permit })
    }

    /// Tells the oldest silent connection to close if its time is over. Returns whether there is one.
    fn close_oldest_silent(&self) -> bool {
        let connections = self.silent_connections.lock();
        let Some((began, close)) = connections.values().next() else { return false };
        if self.grace <= began.elapsed() {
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
        self.max.saturating_sub(self.free.available_permits())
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
        self.limit.silent_connections.lock().remove(&self.number);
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
        let (limit, began) = (ConnectionLimit::with_grace(3, grace), Instant::now());
        let active = limit.take().await.unwrap();
        active.keep();
        let (older, newer) = (limit.take().await.unwrap(), limit.take().await.unwrap());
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
}
