//! Distributed locks and leader election. They use etcd's key layout, so a lock also excludes etcd
//! clients.

use std::time::Duration;

use bytes::Bytes;
use raft_kv::locks::{self, Claim, LockState};
use raft_kv::messages::RangeResponse;
use raft_kv::messages::response_op::Response as OpResult;
use tokio::time::sleep;

use super::etcd::{EtcdReply, EtcdRequest};
use super::lease::NO_LEASE;
use super::{
    Condition, Event, KeepAlive, KeyValue, Keys, Read, Relation, StoreError, undecodable_response,
    undecodable_result,
};
use crate::Client;

/// A lock that this client holds, with its own lease.
///
/// No lock can stop a holder that was paused for longer than its lease. Guard writes to the store
/// with [`Lock::held`], and have other systems check [`Lock::token`].
///
/// Dropping the lock releases it in the background. If the process exits first, the lock is held
/// until the lease expires.
///
/// ```no_run
/// use std::time::Duration;
///
/// use raft_sdk::{Kv, Op, StoreError, Txn};
///
/// # async fn report() -> String { String::new() }
/// # async fn example(kv: &Kv) -> Result<(), StoreError> {
/// let lock = kv.lock("locks/report", Duration::from_secs(10)).await?;
/// tokio::select! {
///     text = report() => {
///         kv.txn(Txn::new().when(lock.held()).then(Op::put("report", text))).await?;
///     }
///     () = lock.lost() => println!("another client may hold the lock soon"),
/// }
/// lock.unlock().await
/// # }
/// ```
#[derive(Debug)]
#[must_use = "dropping it releases the lock"]
pub struct Lock {
    claim: Claim,
    lease: OwnedLease,
}

/// A lease that is revoked when it is dropped.
#[derive(Debug)]
struct OwnedLease {
    client: Client,
    keep_alive: KeepAlive,
    is_revoked: bool,
}

impl Drop for OwnedLease {
    fn drop(&mut self) {
        if !self.is_revoked {
            let client = self.client.clone();
            let id = self.keep_alive.id();
            // If the revocation fails, the lease expires.
            self.client.spawn_release(async move { drop(client.revoke_lease(id).await) });
        }
    }
}

impl Lock {
    /// The fencing token. Each holder of the lock has a higher token than all holders before it.
    pub fn token(&self) -> i64 {
        self.claim.revision
    }

    /// The key that exists as long as this client holds the lock. Its create revision is the token.
    pub fn key(&self) -> &Bytes {
        &self.claim.key
    }

    /// The condition that this client still holds the lock.
    pub fn held(&self) -> Condition {
        Condition::create_revision(self.key().clone(), Relation::Equal, self.token())
    }

    /// The lock's lease. It is also marked as lost if the lock's key is deleted.
    pub fn keep_alive(&self) -> &KeepAlive {
        &self.lease.keep_alive
    }

    /// Completes when the holder must stop its work. See [`KeepAlive`].
    pub async fn lost(&self) {
        self.keep_alive().lost().await;
    }

    /// Releases the lock and revokes its lease.
    pub async fn unlock(mut self) -> Result<(), StoreError> {
        let revoked = self.lease.client.revoke_lease(self.keep_alive().id()).await;
        self.lease.is_revoked = true;
        match revoked {
            Err(StoreError::LeaseNotFound) => Ok(()),
            other => other,
        }
    }
}

/// Fails if the oldest key under the lock's prefix has no lease. That is an ordinary key, which
/// never expires and would appear to hold the lock forever.
fn check_holder(first: &RangeResponse) -> Result<(), StoreError> {
    let Some(key) = first.kvs.iter().find(|pair| pair.lease == NO_LEASE) else { return Ok(()) };
    let key = key.key.escape_ascii();
    Err(StoreError::Invalid(format!("its name is the prefix of the ordinary key `{key}`")))
}

// Applications use these calls through `Kv`.
#[doc(hidden)]
impl Client {
    /// Acquires the lock, waiting indefinitely. Waiters are served in FIFO order. If a holder dies,
    /// the lock is released after about `ttl`.
    ///
    /// The prefix `name` plus a slash is reserved for the lock's keys.
    pub async fn lock(&self, name: impl Into<Bytes>, ttl: Duration) -> Result<Lock, StoreError> {
        Box::pin(self.acquire(name.into(), None, ttl)).await
    }

    /// Waits until this client wins an election. An election is a [lock](Client::lock) whose holder
    /// publishes a value, such as its address.
    pub async fn campaign(
        &self,
        name: impl Into<Bytes>,
        value: impl Into<Bytes>,
        ttl: Duration,
    ) -> Result<Lock, StoreError> {
        Box::pin(self.acquire(name.into(), Some(value.into()), ttl)).await
    }

    /// The election winner's key and value, if there is a candidate.
    pub async fn elected(&self, name: impl Into<Bytes>) -> Result<Option<KeyValue>, StoreError> {
        match self.call(&EtcdRequest::Range(locks::holder(&name.into()))).await? {
            EtcdReply::Range(response) => {
                check_holder(&response)?;
                Ok(response.kvs.into_iter().next().map(KeyValue::from_wire))
            }
            other => Err(other.into_error()),
        }
    }

    async fn acquire(
        &self,
        name: Bytes,
        value: Option<Bytes>,
        ttl: Duration,
    ) -> Result<Lock, StoreError> {
        if name.is_empty() {
            return Err(StoreError::Invalid("the lock name is empty".to_owned()));
        }

        let id = self.grant_lease(ttl).await?.id;
        let keep_alive = self.keep_alive(id).await?;
        let mut lease = OwnedLease { client: self.clone(), keep_alive, is_revoked: false };

        let response = self.run_txn(locks::enqueue(&name, id.0.get(), value)).await?.value;
        let (claim, is_first) = Claim::from_response(&name, id.0.get(), &response)
            .ok_or_else(|| undecodable_result(&"unexpected response type"))?;
        // The second operation of `locks::enqueue` reads the key of the lock's holder.
        let holder_read = &response.responses[1];
        if let Some(OpResult::ResponseRange(first)) = &holder_read.response {
            check_holder(first)?;
        }

        let client = self.clone();
        let Claim { key, revision } = claim.clone();
        // The lock is lost when its key is deleted, and also if the holder cannot watch the key.
        lease
            .keep_alive
            .mark_lost_after(async move { drop(client.wait_for_deletion(key, revision).await) });
        if !is_first {
            tokio::select! {
                turn = self.wait_for_turn(&name, &claim) => turn?,
                () = lease.keep_alive.lost() => (),
            }
        }
        if lease.keep_alive.is_lost() {
            Err(StoreError::LeaseLost)
        } else {
            Ok(Lock { claim, lease })
        }
    }

    async fn wait_for_turn(&self, name: &[u8], claim: &Claim) -> Result<(), StoreError> {
        loop {
            let state = match self.call(&EtcdRequest::Txn(claim.check(name))).await {
                Ok(EtcdReply::Txn(response)) => LockState::from_response(&response),
                Ok(other) => return Err(other.into_error()),
                Err(error) if error.is_transient() => {
                    sleep(self.options().backoff_max).await;
                    continue;
                }
                Err(error) => return Err(error),
            };
            match state.ok_or_else(|| undecodable_response(&"unexpected response type"))? {
                LockState::Holds => return Ok(()),
                LockState::Behind { key, revision } => {
                    self.wait_for_deletion(key, revision).await?;
                }
                LockState::Lost => return Err(StoreError::LeaseLost),
            }
        }
    }

    /// Waits, even across outages, for the deletion of a key that existed at this revision.
    async fn wait_for_deletion(&self, key: Bytes, revision: i64) -> Result<(), StoreError> {
        loop {
            match self.watch_deletion(Keys::one(key.clone()), revision).await {
                Err(StoreError::Compacted { .. }) => (),
                Err(error) if error.is_transient() => (),
                result => return result,
            }
            sleep(self.options().backoff_max).await;
        }
    }

    async fn watch_deletion(&self, key: Keys, revision: i64) -> Result<(), StoreError> {
        let listing = self.read(Read::new(key.clone()).keys_only()).await?;
        if listing.pairs.first().is_none_or(|pair| pair.create_revision > revision) {
            return Ok(());
        }
        let mut watch = self.watch_after(key, listing.revision).await?;
        while !watch.next().await?.iter().any(|event| matches!(event, Event::Delete { .. })) {}
        Ok(())
    }
}
