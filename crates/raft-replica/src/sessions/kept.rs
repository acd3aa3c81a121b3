//! Limits the results that the sessions keep for retries.
//!
//! Most results are a few bytes long. A refused compare-and-swap returns the current value, which
//! may have megabytes. If the client never returns, the result stays until its session expires. So
//! long results have a limit for each session and a limit for all sessions together. Above the
//! limit, the replica drops the oldest results. It still remembers that the write was applied. So a
//! retry never applies the write again, but it gets no result.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::{Fate, Session};
use crate::request::SessionHeader;

/// Results with fewer bytes are short. Their number is limited, but not their length.
const LONG: usize = 64;

/// Scale of the limits below. Unit tests use smaller limits, because they reach them often.
const SCALE: usize = if cfg!(test) { 1 } else { 1 << 10 };

/// The most bytes of long results that a session keeps below level 4. A single result may be longer.
const SESSION_BYTES_MAX: usize = SCALE << 10;

/// The same from level 4 on. A node writes for many clients in one session, and each of their
/// transactions can return a large value.
const RAISED_SESSION_BYTES_MAX: usize = 8 * SESSION_BYTES_MAX;

/// The most bytes of long results that all sessions keep together.
const BYTES_MAX: usize = 16 * SESSION_BYTES_MAX;

/// If all sessions together keep `ANSWERS_MANY` answers, each session may have only `ANSWERS_FEW`
/// unconfirmed answers.
const ANSWERS_MANY: usize = SCALE << 9;
pub(super) const ANSWERS_FEW: usize = 32;

/// Totals of the answers in all sessions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct AnswerTotals {
    answers: usize,
    long_bytes: usize,
    /// The session and sequence number of each write with a long result, by the index at which the
    /// write was applied.
    long: BTreeMap<u64, (u64, u64)>,
}

/// Whether a session with this many bytes of long results has room for a result of this length.
pub(super) fn fits(long_bytes: usize, len: usize, has_raised_limit: bool) -> bool {
    let max = if has_raised_limit { RAISED_SESSION_BYTES_MAX } else { SESSION_BYTES_MAX };
    len < LONG || long_bytes == 0 || long_bytes.saturating_add(len) <= max
}

impl AnswerTotals {
    /// Counts an answer. Returns by how many bytes the long results of its session grow.
    pub(super) fn add(&mut self, header: &SessionHeader, fate: &Fate) -> usize {
        let bytes = long_bytes(fate);
        self.answers += 1;
        if bytes != 0 {
            self.long_bytes += bytes;
            self.long.insert(fate.at.index.0, (header.id, header.sequence));
        }
        bytes
    }

    /// Stops counting an answer. Returns by how many bytes the long results of its session shrink.
    pub(super) fn forget(&mut self, fate: &Fate) -> usize {
        let bytes = long_bytes(fate);
        self.answers -= 1;
        if bytes != 0 {
            self.long_bytes -= bytes;
            self.long.remove(&fate.at.index.0);
        }
        bytes
    }

    /// Stops counting the answers of a session that has ended.
    pub(super) fn end(&mut self, session: &Session) {
        for (_, fate) in session.answers.iter() {
            self.forget(fate);
        }
    }

    /// If the long results exceed the limit, the session and sequence number of the write whose
    /// result must be dropped next.
    pub(super) fn excess(&self) -> Option<(u64, u64)> {
        let oldest = self.long.first_key_value().map(|(_, &write)| write);
        oldest.filter(|_| self.long_bytes > BYTES_MAX)
    }

    /// Drops the result of a write. Returns by how many bytes the long results of its session
    /// shrink.
    pub(super) fn drop_result(&mut self, fate: &mut Fate) -> usize {
        let bytes = self.forget(fate);
        self.answers += 1;
        fate.result = None;
        bytes
    }

    /// Whether a session with this many unconfirmed answers must wait until its client confirms
    /// some of them, because all sessions together keep too many answers.
    pub(super) fn is_crowded(&self, answers: usize) -> bool {
        self.answers >= ANSWERS_MANY && answers >= ANSWERS_FEW
    }
}

/// The length of a long result. 0 for a short result.
fn long_bytes(fate: &Fate) -> usize {
    fate.result.as_ref().map(Bytes::len).filter(|&len| len >= LONG).unwrap_or(0)
}
