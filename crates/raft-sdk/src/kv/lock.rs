//! Distributed locks and leader election. They use etcd's key layout, so a lock also excludes etcd
//! clients.

use std::time::Duration;

use bytes::Bytes;
use raft_kv::locks::{self, Claim, LockState};
use raft_kv::messages::response_op::Response as OpResult;
use raft_kv::messages::watch_create_request::FilterType;
use raft_kv::messages::{RangeResponse, WatchCreateRequest};
use tokio::time::{Instant, sleep};

use super::background::{RETRY_DELAY, retry_during_outage};
use super::etcd::{EtcdReply, EtcdRequest};
use super::lease::NO_LEASE;
use super::{
    Condition, KeepAlive, KeyValue, Keys, Lease, LeaseId, Read, Relation, StoreError, copy,
    undecodable_response, undecodable_result,
};
use crate::link::Sharing;
use crate::{Call, Client, FaultCause};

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
    keep_alive: KeepAlive,
    lease: OwnedLease,
}

/// A place in a lock's queue.
struct Waiter {
    claim: Claim,
    lease: Lease,
    is_first: bool,
}

/// A lease that is revoked when it is dropped.
#[derive(Debug)]
struct OwnedLease {
    client: Client,
    id: LeaseId,
    is_revoked: bool,
}

impl Drop for OwnedLease {
    #[inline]
    fn drop(&mut self) {
        if !self.is_revoked {
            let client = self.client.clone();
            let id = self.id;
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
        &self.keep_alive
    }

    /// Changes the value that the winner of an [election](crate::Kv::campaign) publishes. If the
    /// lock is lost, it fails with the [reason](KeepAlive::loss).
    pub fn proclaim(&self, value: impl AsRef<[u8]>) -> Call<'static, ()> {
        let txn = self.claim.proclaim(self.lease.id.0.get(), copy(value));
        let loss = self.keep_alive.current_loss();
        Call::new(&self.lease.client, |client| async move {
            if let Some(reason) = loss {
                return Err(reason);
            }
            let is_held = client.run_txn(txn).await?.value.succeeded;
            if is_held { Ok(()) } else { Err(StoreError::LockRevoked) }
        })
    }

    /// Completes when the holder must stop its work. [`KeepAlive::loss`] also returns the reason.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. Renewals do not depend on it.
    pub async fn lost(&self) {
        self.keep_alive().lost().await;
    }

    /// Releases the lock and revokes its lease.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future drops the lock, which releases it in the background.
    pub async fn unlock(mut self) -> Result<(), StoreError> {
        let revoked = self.lease.client.revoke_lease(self.lease.id).await;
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

/// Like [`retry_during_outage`], but also waits for a password rotation to complete. If the
/// password stays wrong, renewals fail too, and the loss of the lease ends the wait.
async fn retry_while_leased<T, F>(operation: impl Fn() -> F) -> Result<T, StoreError>
where
    F: Future<Output = Result<T, StoreError>>,
{
    loop {
        match retry_during_outage(&operation).await {
            Err(StoreError::Failed(failed))
                if failed.reasons.have_cause(FaultCause::Credentials) =>
            {
                sleep(RETRY_DELAY).await;
            }
            result => return result,
        }
    }
}

impl Client {
    /// The election winner's key and value, if there is a candidate.
    pub(super) async fn elected(&self, name: &[u8]) -> Result<Option<KeyValue>, StoreError> {
        match self.call(&EtcdRequest::Range(locks::holder(name))).await? {
            EtcdReply::Range(response) => {
                check_holder(&response)?;
                Ok(response.kvs.into_iter().next().map(KeyValue::from_wire))
            }
            other => Err(other.into_error()),
        }
    }

    /// Waits indefinitely for the lock. A candidate in an election has a `value`.
    pub(super) async fn acquire(
        &self,
        name: Bytes,
        value: Option<Bytes>,
        ttl: Duration,
    ) -> Result<Lock, StoreError> {
        if name.is_empty() {
            return Err(StoreError::Invalid("the lock name is empty".to_owned()));
        }

        let (mut lease, mut waiter) = loop {
            let started_at = Instant::now();
            let id = self.grant_lease(ttl).await?.id;
            let lease = OwnedLease { client: self.clone(), id, is_revoked: false };
            match self.enqueue(&name, id, value.clone()).await {
                // The lease has expired before its first renewal, for example during a pause.
                Err(StoreError::LeaseNotFound) if ttl <= started_at.elapsed() => (),
                Err(StoreError::LeaseNotFound) => return Err(StoreError::LeaseLost),
                waiter => break (lease, waiter?),
            }
        };
        loop {
            match self.wait_in_queue(&name, &waiter).await {
                Ok(keep_alive) => return Ok(Lock { claim: waiter.claim, keep_alive, lease }),
                Err(StoreError::LeaseLost) => tracing::debug!(?name, "rejoining the lock's queue"),
                Err(StoreError::LeaseNotFound | StoreError::LockRevoked) => {
                    return Err(StoreError::LeaseLost);
                }
                Err(error) => return Err(error),
            }
            // Nothing depends on a waiter's lease yet, so it can recover from an outage. It keeps
            // its place unless the lease has expired.
            waiter = loop {
                match retry_during_outage(|| self.enqueue(&name, lease.id, value.clone())).await {
                    Err(StoreError::LeaseNotFound) => {
                        lease.id = retry_during_outage(|| self.grant_lease(ttl)).await?.id;
                    }
                    waiter => break waiter?,
                }
            };
        }
    }

    /// Adds the lease's key to the lock's queue unless it is already there, and renews the lease.
    async fn enqueue(
        &self,
        name: &[u8],
        id: LeaseId,
        value: Option<Bytes>,
    ) -> Result<Waiter, StoreError> {
        let response = self.run_txn(locks::enqueue(name, id.0.get(), value)).await?.value;
        let (claim, is_first) = Claim::from_response(name, id.0.get(), &response)
            .ok_or_else(|| undecodable_result(&"unexpected response type"))?;
        // The second operation of `locks::enqueue` reads the key of the lock's holder.
        let holder_read = &response.responses[1];
        if let Some(OpResult::ResponseRange(first)) = &holder_read.response {
            check_holder(first)?;
        }
        Ok(Waiter { claim, lease: self.renew_lease(id).await?, is_first })
    }

    /// Keeps the lease alive until the waiter holds the lock. Fails if the lease is lost first.
    async fn wait_in_queue(&self, name: &[u8], waiter: &Waiter) -> Result<KeepAlive, StoreError> {
        let client = self.clone();
        let Claim { key, revision } = waiter.claim.clone();
        // The lock is lost when its key is deleted, and also if the holder cannot watch the key.
        let keep_alive = KeepAlive::for_lock(self, waiter.lease, async move {
            client.wait_for_deletion(&key, revision).await.err().unwrap_or(StoreError::LockRevoked)
        });
        let mut turn = Ok(());
        if !waiter.is_first {
            tokio::select! {
                result = self.wait_for_turn(name, &waiter.claim) => turn = result,
                () = keep_alive.lost() => (),
            }
        }
        if let Some(reason) = keep_alive.current_loss() {
            return Err(reason);
        }
        turn.map(|()| keep_alive)
    }

    async fn wait_for_turn(&self, name: &[u8], claim: &Claim) -> Result<(), StoreError> {
        let check = EtcdRequest::Txn(claim.check(name));
        loop {
            let state = match retry_while_leased(|| self.call(&check)).await? {
                EtcdReply::Txn(response) => LockState::from_response(&response),
                other => return Err(other.into_error()),
            };
            match state.ok_or_else(|| undecodable_response(&"unexpected response type"))? {
                LockState::Holds => return Ok(()),
                LockState::Behind { key, revision } => {
                    self.wait_for_deletion(&key, revision).await?;
                }
                LockState::Lost => return Err(StoreError::LockRevoked),
            }
        }
    }

    /// Waits, even across outages, for the deletion of a key that existed at this revision.
    async fn wait_for_deletion(&self, key: &Bytes, revision: i64) -> Result<(), StoreError> {
        while !retry_while_leased(|| self.watch_deletion(key, revision)).await? {
            sleep(self.options().backoff_min.min(RETRY_DELAY)).await;
        }
        Ok(())
    }

    /// Returns `true` once the key is deleted, or `false` if the watch stream ends first.
    async fn watch_deletion(&self, key: &Bytes, revision: i64) -> Result<bool, StoreError> {
        let listing = self.list(Read::new(Keys::one(key)).keys_only()).await?;
        if listing.pairs.first().is_none_or(|pair| pair.create_revision > revision) {
            return Ok(true);
        }
        let create = WatchCreateRequest {
            key: key.clone(),
            start_revision: listing.revision + 1,
            filters: vec![FilterType::Noput.into()],
            ..WatchCreateRequest::default()
        };
        let response = self.open_watch(create, Sharing::Shared).await?.next().await;
        Ok(matches!(response, Ok(Some(response)) if !response.events.is_empty()))
    }
}
