//! Size limits and FIFO eviction for the response cache.
//!
//! Most results are a few bytes long, but a failed compare-and-swap returns the current value,
//! which may be megabytes. If the client never comes back, the result stays cached until its
//! session expires. Large results therefore have a per-session limit and a global limit. Above the
//! limit, the replica evicts the oldest results, but still remembers that their writes were
//! applied. A retry then returns no result, but is never applied again.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::{CachedResponse, Session};
use crate::request::SessionHeader;

/// Results below this size are small. They are bounded by count, not by total size.
const LARGE_RESULT_BYTES: usize = 64;

/// Scale of the limits below. Unit tests use smaller limits, because they reach them often.
const SCALE: usize = if cfg!(test) { 1 } else { 1 << 10 };

/// The per-session limit on large results before format version 4. A single result may exceed it.
const SESSION_BYTES_MAX: usize = SCALE << 10;

/// The per-session limit on large results since format version 4. It is higher because a node
/// multiplexes many clients over one session, and each of their transactions can return a large
/// value.
const RAISED_SESSION_BYTES_MAX: usize = 8 * SESSION_BYTES_MAX;

/// The global limit on large results.
const BYTES_MAX: usize = 16 * SESSION_BYTES_MAX;

/// Once `FAIR_SHARE_THRESHOLD` responses are cached in total, each session is limited to
/// `FAIR_SHARE_RESPONSES` unacknowledged ones.
const FAIR_SHARE_THRESHOLD: usize = SCALE << 9;
pub(super) const FAIR_SHARE_RESPONSES: usize = 32;

/// Response cache totals across all sessions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct CacheUsage {
    responses: usize,
    large_result_bytes: usize,
    /// The session and sequence number of each write with a large result, by the index at which the
    /// write was applied.
    large: BTreeMap<u64, (u64, u64)>,
}

/// Whether a session that holds `large_result_bytes` of large results can cache another `len`
/// bytes.
pub(super) fn fits(large_result_bytes: usize, len: usize, has_raised_limit: bool) -> bool {
    let max = if has_raised_limit { RAISED_SESSION_BYTES_MAX } else { SESSION_BYTES_MAX };
    len < LARGE_RESULT_BYTES
        || large_result_bytes == 0
        || large_result_bytes.saturating_add(len) <= max
}

impl CacheUsage {
    /// Counts a response. Returns the bytes added to its session's large results.
    pub(super) fn add(&mut self, header: &SessionHeader, cached: &CachedResponse) -> usize {
        let bytes = large_result_bytes(cached);
        self.responses += 1;
        if bytes != 0 {
            self.large_result_bytes += bytes;
            self.large.insert(cached.at.index.0, (header.id, header.sequence));
        }
        bytes
    }

    /// Stops counting a response. Returns the bytes removed from its session's large results.
    pub(super) fn remove(&mut self, cached: &CachedResponse) -> usize {
        let bytes = large_result_bytes(cached);
        self.responses -= 1;
        if bytes != 0 {
            self.large_result_bytes -= bytes;
            self.large.remove(&cached.at.index.0);
        }
        bytes
    }

    /// Stops counting the responses of a removed session.
    pub(super) fn remove_session(&mut self, session: &Session) {
        for (_, cached) in session.responses.iter() {
            self.remove(cached);
        }
    }

    /// The session and sequence number of the next result to evict, if large results exceed the
    /// limit.
    pub(super) fn next_eviction(&self) -> Option<(u64, u64)> {
        let oldest = self.large.first_key_value().map(|(_, &write)| write);
        oldest.filter(|_| self.large_result_bytes > BYTES_MAX)
    }

    /// Evicts a write's result. Returns the bytes removed from its session's large results.
    pub(super) fn evict_result(&mut self, cached: &mut CachedResponse) -> usize {
        let bytes = self.remove(cached);
        self.responses += 1;
        cached.result = None;
        bytes
    }

    /// Whether a session with this many unacknowledged responses must wait for acknowledgements,
    /// because too many responses are cached in total.
    pub(super) fn is_over_fair_share(&self, responses: usize) -> bool {
        self.responses >= FAIR_SHARE_THRESHOLD && responses >= FAIR_SHARE_RESPONSES
    }
}

/// The length of a large result. 0 for a small result.
fn large_result_bytes(cached: &CachedResponse) -> usize {
    cached.result.as_ref().map(Bytes::len).filter(|&len| len >= LARGE_RESULT_BYTES).unwrap_or(0)
}
