//! The passwords that bcrypt has accepted. etcd's client logs in again for each stream, and these logins need no bcrypt.
//!
//! A login that gets no immediate answer has a wrong password, so a client could guess without waiting for bcrypt. Each
//! wrong password therefore owes the time of one check. While a user's debt is too large, all its logins need bcrypt.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use bytes::Bytes;
use raft_kv::auth::NAMES_MAX;

use super::{Attempt, Fingerprint};

/// The number of checks that the wrong passwords for a user may owe. A client that waits for its answer owes at most one.
pub(super) const GUESSES_MAX: u32 = 1024;

/// The last correct password for each stored hash.
#[derive(Default)]
pub(super) struct RememberedPasswords(BTreeMap<Bytes, Remembered>);

struct Remembered {
    fingerprint: Fingerprint,
    /// The shortest time that a check of this hash has taken.
    check_time: Duration,
    /// When bcrypt would have checked all wrong passwords so far.
    paid_at: Option<Instant>,
}

impl RememberedPasswords {
    /// Whether the password is correct for certain.
    pub(super) fn accepts(&mut self, attempt: &Attempt, now: Instant) -> bool {
        let Some(known) = self.0.get_mut(&attempt.stored) else { return false };
        let debt = known.paid_at.map_or(Duration::ZERO, |at| at.saturating_duration_since(now));
        if debt >= known.check_time * GUESSES_MAX {
            return false;
        }
        let is_correct = known.fingerprint == attempt.fingerprint;
        if !is_correct {
            known.paid_at = Some(now + debt + known.check_time);
        }
        is_correct
    }

    /// Notes the result of a check. A correct password pays no debt, because another client may have sent it.
    pub(super) fn record(&mut self, attempt: Attempt, is_match: bool, check_time: Duration) {
        let Attempt { stored, fingerprint } = attempt;
        if let Some(known) = self.0.get_mut(&stored) {
            known.check_time = known.check_time.min(check_time);
        } else if is_match {
            if self.0.len() >= NAMES_MAX {
                self.0.pop_first();
            }
            self.0.insert(stored, Remembered { fingerprint, check_time, paid_at: None });
        }
    }
}
