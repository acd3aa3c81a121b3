//! Password hashing and verification. bcrypt is deliberately slow, so it runs on a dedicated
//! thread.
//!
//! A login waits for the thread without a deadline, until its call is cancelled. Concurrent logins
//! with the same name and password are coalesced into one check (singleflight). Each user name has
//! at most one check in the thread's queue, so a flood of wrong passwords for one user barely
//! delays the others.

mod cache;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::hint::black_box;
use std::sync::Arc;
use std::time::Instant;
use std::{fmt, io};

use bytes::Bytes;
use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, Shared};
use parking_lot::Mutex;
use raft_rpc::{CALL_BYTES, Limit, LimitedSemaphore};
use ring::hmac;
use tokio::sync::SemaphorePermit;

use self::cache::PasswordCache;
use crate::NodeError;
use crate::worker::Worker;

/// bcrypt truncates longer passwords.
pub(super) const PASSWORD_BYTES_MAX: usize = 72;

pub(crate) struct Passwords {
    worker: Arc<Worker>,
    /// Limits the calls that wait for the worker. Anyone can send a login, and bcrypt is slow, so
    /// logins would otherwise fill the request budget.
    queue_slots: LimitedSemaphore,
    cost: u32,
    cache: Arc<Mutex<PasswordCache>>,
    /// Pending checks, by user name.
    queues: Mutex<BTreeMap<String, UserQueue>>,
    /// The random key for [`Fingerprint`]s.
    key: hmac::Key,
}

/// An HMAC of a password. The key is secret, so the timing of a fingerprint comparison reveals
/// nothing about the password.
type Fingerprint = [u8; 32];

/// A password, and the hash that it should match.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Attempt {
    /// The user's bcrypt hash. Empty if the user does not exist or has no password.
    stored: Bytes,
    fingerprint: Fingerprint,
}

type Check = Shared<BoxFuture<'static, Result<bool, NodeError>>>;

#[derive(Default)]
struct UserQueue {
    /// A check must hold this lock to queue for the thread, so each user has at most one check
    /// queued.
    worker_lock: Arc<tokio::sync::Mutex<()>>,
    checks: BTreeMap<Attempt, PendingCheck>,
}

struct PendingCheck {
    check: Check,
    /// The number of logins waiting for the check.
    logins: usize,
}

/// A login waiting for a check. Dropping the last one cancels the check.
struct WaitingLogin<'a> {
    passwords: &'a Passwords,
    name: &'a str,
    attempt: Attempt,
    check: Check,
}

impl Passwords {
    /// `waiting_bytes_max` bounds the total size of the calls queued for the thread.
    pub(crate) fn start(cost: u32, waiting_bytes_max: &Limit) -> io::Result<Self> {
        let worker = Arc::new(Worker::start("passwords", 1)?);
        let slots = waiting_bytes_max.map(|bytes| (bytes / CALL_BYTES).max(1));
        let queue_slots = LimitedSemaphore::new(slots);
        let key = hmac::Key::new(hmac::HMAC_SHA256, &rand::random::<[u8; 32]>());
        Ok(Self { worker, queue_slots, cost, cache: Arc::default(), queues: Mutex::default(), key })
    }

    /// Hashes a new password.
    pub(super) async fn hash(&self, password: &str) -> Result<Bytes, NodeError> {
        let _slot = self.queue_slot()?;
        let password = truncate_password(password);
        let cost = self.cost;
        self.worker.run(self.worker.next_permit().await, move || hash(&password, cost)).await
    }

    /// Whether the password matches the `stored` hash of this user. Without a hash, bcrypt runs
    /// anyway, so that the response time does not reveal which users exist.
    pub(super) async fn matches(
        &self,
        name: &str,
        password: &str,
        stored: Option<Bytes>,
    ) -> Result<bool, NodeError> {
        let fingerprint = hmac::sign(&self.key, &truncate_password(password));
        let attempt = Attempt {
            stored: stored.unwrap_or_default(),
            fingerprint: fingerprint.as_ref().try_into().expect("a SHA-256 digest is 32 bytes"),
        };
        // Skip the cache if the same password is already being checked. It is not a new guess, so
        // `accepts` must not charge it to the rate limit again.
        if !self.is_pending(name, &attempt) && self.cache.lock().accepts(&attempt, Instant::now()) {
            return Ok(true);
        }
        let _slot = self.queue_slot()?;
        let mut login = self.join(name, password, attempt);
        (&mut login.check).await
    }

    fn queue_slot(&self) -> Result<SemaphorePermit<'_>, NodeError> {
        self.queue_slots.current().try_acquire().or(Err(NodeError::Overloaded))
    }

    fn is_pending(&self, name: &str, attempt: &Attempt) -> bool {
        self.queues.lock().get(name).is_some_and(|queue| queue.checks.contains_key(attempt))
    }

    /// Adds a login to the pending check for this attempt, creating the check if necessary.
    fn join<'a>(&'a self, name: &'a str, password: &str, attempt: Attempt) -> WaitingLogin<'a> {
        let mut queues = self.queues.lock();
        let UserQueue { worker_lock, checks } = queues.entry(name.to_owned()).or_default();
        let pending = checks.entry(attempt.clone()).or_insert_with(|| PendingCheck {
            check: self.check(
                Arc::clone(worker_lock),
                truncate_password(password),
                attempt.clone(),
            ),
            logins: 0,
        });
        pending.logins += 1;
        WaitingLogin { passwords: self, name, attempt, check: pending.check.clone() }
    }

    fn check(
        &self,
        worker_lock: Arc<tokio::sync::Mutex<()>>,
        password: Vec<u8>,
        attempt: Attempt,
    ) -> Check {
        let worker = Arc::clone(&self.worker);
        let cache = Arc::clone(&self.cache);
        let cost = self.cost;
        // Cache the result on the worker thread, so that a client that has timed out finds it there
        // when it retries.
        let job = move || {
            let started_at = Instant::now();
            let is_match = verify(&password, &attempt.stored, cost);
            cache.lock().record(attempt, is_match, started_at.elapsed());
            is_match
        };
        let check = async move {
            let _guard = worker_lock.lock().await;
            worker.run(worker.next_permit().await, job).await
        };
        check.boxed().shared()
    }
}

impl Drop for WaitingLogin<'_> {
    fn drop(&mut self) {
        const INVARIANT: &str = "a check outlives all its logins";
        let mut queues = self.passwords.queues.lock();
        let checks = &mut queues.get_mut(self.name).expect(INVARIANT).checks;
        let pending = checks.get_mut(&self.attempt).expect(INVARIANT);
        pending.logins -= 1;
        if pending.logins == 0 {
            checks.remove(&self.attempt);
        }
        if checks.is_empty() {
            queues.remove(self.name);
        }
    }
}

impl fmt::Debug for Passwords {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Passwords")
    }
}

/// The bytes of a password that bcrypt uses. Older versions of etcd accepted longer passwords, and
/// hashed only these bytes.
fn truncate_password(password: &str) -> Vec<u8> {
    password.bytes().take(PASSWORD_BYTES_MAX).collect()
}

/// Returns the hash in the format that etcd stores.
fn hash(password: &[u8], cost: u32) -> Bytes {
    let parts = bcrypt::hash_with_salt(password, cost, rand::random());
    parts.expect("the cost is valid").format_for_version(bcrypt::Version::TwoA).into()
}

/// Whether the API accepts this hash in place of a password.
pub(crate) fn is_password_hash(hash: &[u8]) -> bool {
    str::from_utf8(hash).is_ok_and(|text| text.parse::<bcrypt::HashParts>().is_ok())
}

/// Whether the password matches. Runs bcrypt even if `stored` is not a valid hash, so that timing
/// does not distinguish that case from a wrong password.
fn verify(password: &[u8], stored: &[u8], cost: u32) -> bool {
    let verified = bcrypt::verify(password, str::from_utf8(stored).unwrap_or_default());
    verified.unwrap_or_else(|_invalid_hash| {
        black_box(hash(password, cost));
        false
    })
}
