//! Selects one of the connections to a node for each request.

use std::sync::atomic::{AtomicUsize, Ordering};

/// Selects one of the connections to a node for each request.
///
/// All small requests share the first connection, so concurrent ones take a single system call at
/// each end and are written to the WAL together. Large requests use the other connections
/// round-robin, to avoid head-of-line blocking.
#[derive(Debug, Default)]
pub(crate) struct ConnectionPicker {
    /// The number of large requests so far.
    large_requests: AtomicUsize,
    /// The size of the last read result.
    read_bytes: AtomicUsize,
}

/// The maximum size of a small request and of its result, in bytes.
const SMALL_REQUEST_BYTES_MAX: usize = 16 << 10;

/// The slot of the connection shared by all small requests.
pub(crate) const SMALL_REQUESTS_SLOT: usize = 0;

impl ConnectionPicker {
    /// Selects one of `count` connections for a request of this size.
    pub(crate) fn choose(&self, bytes: usize, count: usize) -> usize {
        let others = count.saturating_sub(1);
        if bytes <= SMALL_REQUEST_BYTES_MAX || others == 0 {
            return SMALL_REQUESTS_SLOT;
        }
        1 + self.large_requests.fetch_add(1, Ordering::Relaxed) % others
    }

    /// The expected size of the next read result, estimated from the last one.
    pub(crate) fn expected_read_bytes(&self) -> usize {
        self.read_bytes.load(Ordering::Relaxed)
    }

    /// Records the size of a read result.
    pub(crate) fn record_read(&self, bytes: usize) {
        self.read_bytes.store(bytes, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Small requests share a connection, which large requests avoid.
    #[test]
    fn large_requests_keep_away_from_small_requests() {
        let choice = ConnectionPicker::default();
        let chosen = [1, SMALL_REQUEST_BYTES_MAX, SMALL_REQUEST_BYTES_MAX + 1, 1, 1 << 20, 1 << 20];
        assert_eq!(chosen.map(|bytes| choice.choose(bytes, 3)), [0, 0, 1, 0, 2, 1]);
        assert_eq!(choice.choose(1 << 20, 1), 0, "there is only one connection");
    }
}
