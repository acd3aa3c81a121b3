//! Hashes and checks passwords with bcrypt, on a thread of their own.
//!
//! A call waits for the thread until it is dropped. Equal logins share one check, and the names of the users take turns,
//! so wrong passwords for one user hardly delay another.

mod remembered;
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
use raft_rpc::Limit;
use ring::hmac;

use self::remembered::RememberedPasswords;
use crate::NodeError;
use crate::worker::Worker;

/// bcrypt ignores the rest of a longer password.
pub(super) const PASSWORD_BYTES_MAX: usize = 72;

pub(crate) struct Passwords {
    worker: Arc<Worker>,
    cost: u32,
    remembered: Arc<Mutex<RememberedPasswords>>,
    /// The checks for which logins wait, by the name of the user.
    queues: Mutex<BTreeMap<String, UserQueue>>,
    key: hmac::Key,
}

/// A keyed hash of a password. The time of a comparison reveals nothing, because no client knows the key.
type Fingerprint = [u8; 32];

/// A password, and the hash that it should match.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Attempt {
    stored: Bytes,
    fingerprint: Fingerprint,
}

type Check = Shared<BoxFuture<'static, Result<bool, NodeError>>>;

#[derive(Default)]
struct UserQueue {
    /// Only the check that holds this lock waits for the thread.
    turn: Arc<tokio::sync::Mutex<()>>,
    /// Each check, with the number of its logins.
    checks: BTreeMap<Attempt, (Check, usize)>,
}

/// A login that waits. The last login of a check drops that check.
struct WaitingLogin<'a> {
    passwords: &'a Passwords,
    name: &'a str,
    attempt: Attempt,
    check: Check,
}

impl Passwords {
    /// The calls that wait for the thread may have `waiting_bytes_max` together.
    pub(crate) fn start(cost: u32, waiting_bytes_max: &Limit) -> io::Result<Self> {
        let worker = Arc::new(Worker::start("passwords", 1, waiting_bytes_max)?);
        let key = hmac::Key::new(hmac::HMAC_SHA256, &rand::random::<[u8; 32]>());
        Ok(Self { worker, cost, remembered: Arc::default(), queues: Mutex::default(), key })
    }

    /// Hashes a new password.
    pub(super) async fn hash(&self, password: &str) -> Result<Bytes, NodeError> {
        let _memory = self.worker.admit(password.len())?;
        let (password, cost) = (significant(password), self.cost);
        self.worker.run(self.worker.turn().await, move || hash(&password, cost)).await
    }

    /// Whether the password matches the hash of this user. Without a hash, the answer takes as long, so that it does not
    /// reveal which users exist.
    pub(super) async fn matches(
        &self,
        name: &str,
        password: &str,
        stored: Option<Bytes>,
    ) -> Result<bool, NodeError> {
        let fingerprint = hmac::sign(&self.key, &significant(password));
        let attempt = Attempt {
            stored: stored.unwrap_or_default(),
            fingerprint: fingerprint.as_ref().try_into().expect("SHA-256 has this length"),
        };
        // A login that joins a check is no further guess.
        if !self.is_waiting(name, &attempt)
            && self.remembered.lock().accepts(&attempt, Instant::now())
        {
            return Ok(true);
        }
        let _memory = self.worker.admit(2 * name.len() + password.len())?;
        let mut login = self.join(name, password, attempt);
        (&mut login.check).await
    }

    fn is_waiting(&self, name: &str, attempt: &Attempt) -> bool {
        self.queues.lock().get(name).is_some_and(|queue| queue.checks.contains_key(attempt))
    }

    fn join<'a>(&'a self, name: &'a str, password: &str, attempt: Attempt) -> WaitingLogin<'a> {
        let mut queues = self.queues.lock();
        let UserQueue { turn, checks } = queues.entry(name.to_owned()).or_default();
        let begin = || (self.check(Arc::clone(turn), significant(password), attempt.clone()), 0);
        let (check, logins) = checks.entry(attempt.clone()).or_insert_with(begin);
        *logins += 1;
        WaitingLogin { passwords: self, name, attempt, check: check.clone() }
    }

    fn check(
        &self,
        turn: Arc<tokio::sync::Mutex<()>>,
        password: Vec<u8>,
        attempt: Attempt,
    ) -> Check {
        let worker = Arc::clone(&self.worker);
        let remembered = Arc::clone(&self.remembered);
        let cost = self.cost;
        // A job that has begun keeps its result even if its clients have given up, because they will try again.
        let job = move || {
            let began = Instant::now();
            let is_match = verify(&password, &attempt.stored, cost);
            remembered.lock().record(attempt, is_match, began.elapsed());
            is_match
        };
        let check = async move {
            let _turn = turn.lock().await;
            worker.run(worker.turn().await, job).await
        };
        check.boxed().shared()
    }
}

impl Drop for WaitingLogin<'_> {
    fn drop(&mut self) {
        const JOINED: &str = "the check stays until its last login leaves";
        let mut queues = self.passwords.queues.lock();
        let checks = &mut queues.get_mut(self.name).expect(JOINED).checks;
        let (_, logins) = checks.get_mut(&self.attempt).expect(JOINED);
        *logins -= 1;
        if *logins == 0 {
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

/// Older versions of etcd have accepted longer passwords, and have hashed their beginning.
fn significant(password: &str) -> Vec<u8> {
    password.bytes().take(PASSWORD_BYTES_MAX).collect()
}

/// Returns the text that etcd would store.
fn hash(password: &[u8], cost: u32) -> Bytes {
    let parts = bcrypt::hash_with_salt(password, cost, rand::random());
    parts.expect("the cost is valid").format_for_version(bcrypt::Version::TwoA).into()
}

/// Takes the time of bcrypt even if `stored` is no hash.
fn verify(password: &[u8], stored: &[u8], cost: u32) -> bool {
    let verified = bcrypt::verify(password, str::from_utf8(stored).unwrap_or_default());
    verified.inspect_err(|_no_hash| drop(black_box(hash(password, cost)))).unwrap_or(false)
}
