//! A cache of verified passwords, rate-limited by a leaky bucket. The etcd client logs in again for
//! each stream, and the cache serves these logins without bcrypt.
//!
//! On its own, the cache would speed up brute-force attacks: a login that does not succeed
//! immediately has a wrong password, so the client need not wait for bcrypt. Each wrong password
//! therefore adds the duration of one check to the user's backlog, which drains in real time. While
//! the backlog is full, all of the user's logins go through bcrypt.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use bytes::Bytes;
use raft_kv::auth::NAMES_MAX;

use super::{Attempt, Fingerprint};

/// The backlog capacity, in checks. A client that waits for each response has at most one check in
/// the backlog.
pub(super) const GUESSES_MAX: u32 = 1024;

/// The last correct password for each stored hash.
#[derive(Default)]
pub(super) struct PasswordCache(BTreeMap<Bytes, CachedPassword>);

struct CachedPassword {
    fingerprint: Fingerprint,
    /// The duration of the fastest check against this hash.
    check_time: Duration,
    /// When the leaky bucket will be empty: the time at which bcrypt would finish checking all
    /// wrong passwords received so far.
    backlog_drains_at: Option<Instant>,
}

impl PasswordCache {
    /// Whether the cache confirms the password. If not, bcrypt must decide. A wrong password adds
    /// to the backlog.
    pub(super) fn accepts(&mut self, attempt: &Attempt, now: Instant) -> bool {
        let Some(cached) = self.0.get_mut(&attempt.stored) else { return false };
        let backlog =
            cached.backlog_drains_at.map_or(Duration::ZERO, |at| at.saturating_duration_since(now));
        if backlog >= cached.check_time * GUESSES_MAX {
            return false;
        }
        let is_correct = cached.fingerprint == attempt.fingerprint;
        if !is_correct {
            cached.backlog_drains_at = Some(now + backlog + cached.check_time);
        }
        is_correct
    }

    /// Records a bcrypt result. A correct password does not clear the backlog, because the guesses
    /// may come from a different client.
    pub(super) fn record(&mut self, attempt: Attempt, is_match: bool, check_time: Duration) {
        let Attempt { stored, fingerprint } = attempt;
        if let Some(cached) = self.0.get_mut(&stored) {
            cached.check_time = cached.check_time.min(check_time);
        } else if is_match {
            if self.0.len() >= NAMES_MAX {
                self.0.pop_first();
            }
            self.0.insert(
                stored,
                CachedPassword { fingerprint, check_time, backlog_drains_at: None },
            );
        }
    }
}
