//! Hashes and checks passwords with bcrypt, on a thread of their own.

use std::collections::BTreeMap;
use std::hint::black_box;
use std::sync::Arc;
use std::{fmt, io};

use bytes::Bytes;
use parking_lot::Mutex;
use raft_kv::auth::NAMES_MAX;
use ring::hmac;
use tokio::time::Instant;

use crate::NodeError;
use crate::worker::Worker;

/// bcrypt ignores the rest of a longer password.
pub(super) const PASSWORD_BYTES_MAX: usize = 72;

pub(crate) struct Passwords {
    worker: Worker,
    cost: u32,
    /// For each stored hash: a keyed hash of the password that has last matched it. etcd's client logs in again for
    /// each stream, and these logins need no bcrypt.
    matched: Arc<Mutex<BTreeMap<Bytes, hmac::Tag>>>,
    key: hmac::Key,
}

impl Passwords {
    /// The calls that wait for the thread may have `waiting_bytes_max` together.
    pub(crate) fn start(cost: u32, waiting_bytes_max: usize) -> io::Result<Self> {
        let worker = Worker::start("passwords", 1, waiting_bytes_max)?;
        let key = hmac::Key::new(hmac::HMAC_SHA256, &rand::random::<[u8; 32]>());
        Ok(Self { worker, cost, matched: Arc::default(), key })
    }

    /// Hashes a new password.
    pub(super) async fn hash(&self, password: &str, until: Instant) -> Result<Bytes, NodeError> {
        let (password, cost) = (significant(password), self.cost);
        self.worker.run(self.worker.permit(until).await?, move || hash(&password, cost)).await
    }

    /// Whether the password matches the hash. Without a hash, the answer takes as long, so that it does not
    /// reveal which users exist.
    pub(super) async fn matches(
        &self,
        password: &str,
        stored: Option<Bytes>,
        until: Instant,
    ) -> Result<bool, NodeError> {
        let (password, cost) = (significant(password), self.cost);
        let stored = stored.unwrap_or_default();
        if self.has_matched(&password, &stored) {
            return Ok(true);
        }
        // Otherwise a client could fill the queue, and then guess at full speed.
        self.matched.lock().remove(&stored);
        let permit = self.worker.permit(until).await?;
        // An earlier login in the queue may have had the same password.
        if self.has_matched(&password, &stored) {
            return Ok(true);
        }
        let (tag, matched) = (hmac::sign(&self.key, &password), Arc::clone(&self.matched));
        // The job keeps its result even if the client has given up, because the client will try again.
        let check = move || {
            let verified = bcrypt::verify(&password, str::from_utf8(&stored).unwrap_or_default());
            let is_match = verified
                .inspect_err(|_no_hash| drop(black_box(hash(&password, cost))))
                .unwrap_or(false);
            if is_match {
                let mut matched = matched.lock();
                if matched.len() >= NAMES_MAX {
                    matched.pop_first();
                }
                matched.insert(stored, tag);
            }
            is_match
        };
        self.worker.run(permit, check).await
    }

    fn has_matched(&self, password: &[u8], stored: &Bytes) -> bool {
        let tag = self.matched.lock().get(stored).copied();
        tag.is_some_and(|tag| hmac::verify(&self.key, password, tag.as_ref()).is_ok())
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

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures_util::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn cancelled_check_serves_the_next_login() {
        let (passwords, stored) = (Passwords::start(4, 1 << 20).unwrap(), Some(hash(b"pw", 8)));
        let until = Instant::now() + Duration::from_mins(1);
        passwords.matches("pw", stored.clone(), until).now_or_never();
        passwords.hash("the next job", until).await.unwrap();
        assert_eq!(passwords.matches("pw", stored, until).now_or_never(), Some(Ok(true)));
    }
}
