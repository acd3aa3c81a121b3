//! Size limits and FIFO eviction for the response cache.
//!
//! Most results are a few bytes long, but a failed compare-and-swap returns the current value,
//! which may be megabytes. If the client never comes back, the result stays cached until its
//! session expires. Long results therefore have a per-session limit and a global limit. Above the
//! limit, the replica evicts the oldest results, but still remembers that their writes were
//! applied. A retry then returns no result, but is never applied again.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::{CachedResponse, Session};
use crate::request::SessionHeader;

/// Results below this size are short. They are bounded by count, not by total size.
const LONG: usize = 64;

/// Scale of the limits below. Unit tests use smaller limits, because they reach them often.
const SCALE: usize = if cfg!(test) { 1 } else { 1 << 10 };

/// The per-session limit on long results before format version 4. A single result may exceed it.
const SESSION_BYTES_MAX: usize = SCALE << 10;

/// The same limit since format version 4. A node multiplexes many clients over one session, and
/// each of their transactions can return a large value.
const RAISED_SESSION_BYTES_MAX: usize = 8 * SESSION_BYTES_MAX;

/// The global limit on long results.
const BYTES_MAX: usize = 16 * SESSION_BYTES_MAX;

/// Once `RESPONSES_MANY` responses are cached in total, each session is limited to `RESPONSES_FEW`
/// unacknowledged ones.
const RESPONSES_MANY: usize = SCALE << 9;
pub(super) const RESPONSES_FEW: usize = 32;

/// Response cache totals across all sessions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct AnswerTotals {
    responses: usize,
    long_bytes: usize,
    /// The session and sequence number of each write with a long result, by the index at which the
    /// write was applied.
    long: BTreeMap<u64, (u64, u64)>,
}

/// Whether a session that holds `long_bytes` of long results can cache another `len` bytes.
pub(super) fn fits(long_bytes: usize, len: usize, has_raised_limit: bool) -> bool {
    let max = if has_raised_limit { RAISED_SESSION_BYTES_MAX } else { SESSION_BYTES_MAX };
    len < LONG || long_bytes == 0 || long_bytes.saturating_add(len) <= max
}

impl AnswerTotals {
    /// Counts a response. Returns the bytes added to its session's long results.
    pub(super) fn add(&mut self, header: &SessionHeader, fate: &CachedResponse) -> usize {
        let bytes = long_bytes(fate);
        self.responses += 1;
        if bytes != 0 {
            self.long_bytes += bytes;
            self.long.insert(fate.at.index.0, (header.id, header.sequence));
        }
        bytes
    }

    /// Stops counting a response. Returns the bytes removed from its session's long results.
    pub(super) fn forget(&mut self, fate: &CachedResponse) -> usize {
        let bytes = long_bytes(fate);
        self.responses -= 1;
        if bytes != 0 {
            self.long_bytes -= bytes;
            self.long.remove(&fate.at.index.0);
        }
        bytes
    }

    /// Stops counting the responses of a removed session.
    pub(super) fn end(&mut self, session: &Session) {
        for (_, fate) in session.answers.iter() {
            self.forget(fate);
        }
    }

    /// The session and sequence number of the next result to evict, if long results exceed the
    /// limit.
    pub(super) fn excess(&self) -> Option<(u64, u64)> {
        let oldest = self.long.first_key_value().map(|(_, &write)| write);
        oldest.filter(|_| self.long_bytes > BYTES_MAX)
    }

    /// Evicts a write's result. Returns the bytes removed from its session's long results.
    pub(super) fn drop_result(&mut self, fate: &mut CachedResponse) -> usize {
        let bytes = self.forget(fate);
        self.responses += 1;
        fate.result = None;
        bytes
    }

    /// Whether a session with this many unacknowledged responses must wait for acknowledgements,
    /// because too many responses are cached in total.
    pub(super) fn is_crowded(&self, responses: usize) -> bool {
        self.responses >= RESPONSES_MANY && responses >= RESPONSES_FEW
    }
}

/// The length of a long result. 0 for a short result.
fn long_bytes(fate: &CachedResponse) -> usize {
    fate.result.as_ref().map(Bytes::len).filter(|&len| len >= LONG).unwrap_or(0)
}
