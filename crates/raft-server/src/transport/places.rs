//! Limits and counts the connections to a port.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The places for the connections to a port.
#[derive(Debug)]
pub(crate) struct Places {
    pub(crate) max: usize,
    free: Arc<Semaphore>,
    refused: AtomicU64,
    silent: AtomicU64,
    /// The number of failed TLS handshakes.
    untrusted: AtomicU64,
}

impl Places {
    /// Creates places for this number of simultaneous connections.
    pub(crate) fn new(max: usize) -> Arc<Self> {
        let max = max.min(Semaphore::MAX_PERMITS);
        let (refused, silent, untrusted) = Default::default();
        Arc::new(Self { max, free: Arc::new(Semaphore::new(max)), refused, silent, untrusted })
    }

    /// Takes a place for a new connection, or returns `None` if the connection must be refused.
    pub(crate) fn take(&self) -> Option<OwnedSemaphorePermit> {
        let place = Arc::clone(&self.free).try_acquire_owned().ok();
        if place.is_none() {
            self.refused.fetch_add(1, Ordering::Relaxed);
        }
        place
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
    pub(crate) fn taken(&self) -> usize {
        self.max.saturating_sub(self.free.available_permits())
    }

    /// The number of connections that were refused since the start, because all places were taken.
    pub(crate) fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }

    /// The number of connections that were closed since the start, because they were silent.
    pub(crate) fn silent(&self) -> u64 {
        self.silent.load(Ordering::Relaxed)
    }
}
