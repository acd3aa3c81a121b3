//! The task behind a pending lock call. It follows etcd's mutex recipe: each contender creates a
//! key and watches its predecessor, and the oldest key holds the lock. The task removes the key if
//! the call fails.
//!
//! All calls with the same lease share one key, even across members, and no call can tell whether
//! another has reported the lock as held. These rules let a failed call delete the key without
//! taking the lock from a holder:
//!
//! * The call that created the key deletes it, unless another call has written it.
//! * Any other call writes the key only right before it reports the lock as held. It deletes the
//!   key only while an older key is ahead of it, because no call can have reported the lock by
//!   then.
//! * A call that is still waiting recreates the key if a failed call has deleted it.

use bytes::Bytes;
use raft_api::etcd::compare::{CompareResult, CompareTarget, TargetUnion};
use raft_api::etcd::request_op::Request as Op;
use raft_api::etcd::watch_create_request::FilterType;
use raft_api::etcd::{
    Compare, RequestOp, ResponseHeader, TxnRequest, TxnResponse, WatchCreateRequest,
};
use raft_kv::Store;
use raft_kv::auth::Identity;
use raft_kv::locks::{self, Claim, LockState};
use raft_kv::request::StoreError;
use tokio::sync::{OwnedSemaphorePermit, oneshot};
use tokio::time::{Instant, sleep};
use tonic::Status;

use super::{HeldLock, RETRY_DELAY, WAITER_TIMEOUT, read_with_retries, write_txn};
use crate::errors::CallError;
use crate::lease::UNEXPECTED_RESPONSE;
use crate::watch::{Subscription, SubscriptionEnd, Watches};
use crate::{Backend, Client, NodeError};

/// A call waiting for a lock.
pub(super) struct Waiter {
    pub(super) backend: Backend,
    pub(super) watches: Watches,
    pub(super) client: Client,
    pub(super) name: Bytes,
    pub(super) lease: i64,
    pub(super) value: Bytes,
    pub(super) _memory: OwnedSemaphorePermit,
}

/// An acquired lock, sent from the waiter task to the RPC handler. If the handler drops it without
/// calling [`Grant::accept`], the waiter withdraws the key.
pub(super) struct Grant {
    acquired: HeldLock,
    accepted: oneshot::Sender<()>,
}

/// The queued key that the call found or created.
struct QueueEntry {
    claim: Claim,
    header: ResponseHeader,
    is_first: bool,
    is_creator: bool,
}

/// The outcome of waiting for the lock.
enum WaitOutcome {
    /// The call holds the lock. The header is from the response that proved it.
    Acquired(Option<ResponseHeader>),
    /// The key is gone. It existed at this revision.
    Lost(i64),
}

impl Grant {
    pub(super) fn accept(self) -> HeldLock {
        // The waiter is only gone if the node is shutting down.
        _ = self.accepted.send(());
        self.acquired
    }
}

impl Waiter {
    /// Waits for the lock and sends the result to `reply`. If the receiver is dropped, the call is
    /// treated as failed.
    pub(super) async fn run(self, mut reply: oneshot::Sender<Result<Grant, Status>>) {
        // A cancellation must not interrupt this write, because the key might then appear later.
        let mut enqueued = self.enqueue().await.map_err(Status::from);
        loop {
            let entry = match enqueued {
                Ok(entry) => entry,
                Err(status) => {
                    drop(reply.send(Err(status)));
                    return;
                }
            };
            let outcome = tokio::select! {
                biased;
                () = reply.closed() => Err(Status::cancelled("the client has cancelled the call")),
                outcome = self.acquire(&entry) => outcome,
            };
            let header = match outcome {
                Ok(WaitOutcome::Lost(seen_revision)) => {
                    enqueued = self.requeue(&entry.claim, seen_revision).await;
                    continue;
                }
                Ok(WaitOutcome::Acquired(header)) => Ok(header),
                Err(status) => Err(status),
            };

            let (accepted, acceptance) = oneshot::channel();
            let claim = entry.claim.clone();
            let acquired = header.map(|header| HeldLock { header, claim, lease: self.lease });
            drop(reply.send(acquired.map(move |acquired| Grant { acquired, accepted })));
            if acceptance.await.is_err() {
                self.withdraw(&entry).await;
            }
            return;
        }
    }

    /// Creates the key, unless it exists.
    async fn enqueue(&self) -> Result<QueueEntry, CallError> {
        let absent = Claim { key: locks::key(&self.name, self.lease), revision: 0 };
        let mut txn = locks::enqueue(&self.name, self.lease, None);
        // `locks::enqueue` puts the key without the call's value. Replace that put with the one
        // from `proclaim`, which includes the value.
        let put = absent.proclaim(self.lease, self.value.clone()).success.remove(0);
        txn.success[0] = put;
        let response = self.write(txn).await?;
        let (claim, is_first) =
            Claim::from_response(&self.name, self.lease, &response).ok_or(UNEXPECTED_RESPONSE)?;
        let header = response.header.ok_or(UNEXPECTED_RESPONSE)?;
        Ok(QueueEntry { claim, header, is_first, is_creator: response.succeeded })
    }

    /// Recreates a key that was deleted after `seen_revision`. Fails if another call had written
    /// the key: in that case, the client has held and released the lock, and abandoned this call.
    async fn requeue(&self, claim: &Claim, seen_revision: i64) -> Result<QueueEntry, Status> {
        let expired = || Status::unknown("mutex: session is expired");
        let deleted = match self.watch_deletions(claim.key.clone(), seen_revision)?.next().await {
            Ok(events) => events.into_iter().next().and_then(|event| event.prev_kv),
            Err(SubscriptionEnd::Compacted) => None,
            Err(SubscriptionEnd::Failed(status)) => return Err(status),
        };
        let may_have_been_rewritten = deleted.is_none_or(|kv| kv.version > 1);
        if may_have_been_rewritten {
            return Err(expired());
        }
        self.enqueue().await.map_err(|error| match error {
            CallError::Store(StoreError::LeaseNotFound) => expired(),
            error => error.into(),
        })
    }

    /// Waits until the call may report the lock as held, or the key is gone.
    async fn acquire(&self, entry: &QueueEntry) -> Result<WaitOutcome, Status> {
        let outcome = if entry.is_first {
            WaitOutcome::Acquired(Some(entry.header))
        } else {
            self.wait(entry).await?
        };
        match outcome {
            WaitOutcome::Acquired(header) if !entry.is_creator => {
                // Rewrite the key, so that the call that created it no longer deletes it on
                // failure.
                let response =
                    self.write(entry.claim.proclaim(self.lease, self.value.clone())).await?;
                let seen_revision = header.ok_or(UNEXPECTED_RESPONSE)?.revision;
                Ok(if response.succeeded {
                    WaitOutcome::Acquired(response.header)
                } else {
                    WaitOutcome::Lost(seen_revision)
                })
            }
            outcome => Ok(outcome),
        }
    }

    /// Waits until the call's key is first in the queue, or is gone.
    async fn wait(&self, entry: &QueueEntry) -> Result<WaitOutcome, Status> {
        let mut seen_revision = entry.header.revision;
        loop {
            let check = entry.claim.check(&self.name);
            let read = move |store: &Store, budget| store.read_txn(&check, budget);
            let mut response = read_with_retries(&self.backend, read).await?;
            self.backend.fill_header(&mut response.header);
            let (key, revision) =
                match LockState::from_response(&response).ok_or(UNEXPECTED_RESPONSE)? {
                    LockState::Holds => return Ok(WaitOutcome::Acquired(response.header)),
                    LockState::Lost => return Ok(WaitOutcome::Lost(seen_revision)),
                    LockState::Behind { key, revision } => (key, revision),
                };
            seen_revision = revision;
            let mut predecessor = self.watch_deletions(key, seen_revision)?;
            let mut own_key = self.watch_deletions(entry.claim.key.clone(), seen_revision)?;
            let deleted = tokio::select! {
                biased;
                deleted = own_key.next() => {
                    // Advance `seen_revision` to just before the deletion. `requeue` watches from
                    // there, and the revision of the last read may have been compacted by now.
                    let first = deleted.as_ref().ok().and_then(|events| events.first()?.kv.as_ref());
                    seen_revision = first.map_or(seen_revision, |kv| kv.mod_revision - 1);
                    deleted
                }
                deleted = predecessor.next() => deleted,
            };
            if let Err(SubscriptionEnd::Failed(status)) = deleted {
                return Err(status);
            }
        }
    }

    /// Watches the deletions of a key after a revision.
    fn watch_deletions(&self, key: Bytes, after: i64) -> Result<Subscription, Status> {
        self.watches.subscribe(WatchCreateRequest {
            key,
            start_revision: after + 1,
            filters: vec![FilterType::Noput.into()],
            prev_kv: true,
            ..WatchCreateRequest::default()
        })
    }

    /// Writes with the client's identity and retries until the outcome is known.
    async fn write(&self, txn: TxnRequest) -> Result<TxnResponse, CallError> {
        loop {
            let deadline = Instant::now() + WAITER_TIMEOUT;
            let write = |identity| {
                let txn = txn.clone();
                async move { write_txn(&self.backend, &identity, txn, deadline.into()).await }
            };
            match self.backend.write_as(&self.client, deadline, write).await {
                Err(CallError::Node(NodeError::TimedOut | NodeError::NoLeader)) => {
                    sleep(RETRY_DELAY).await;
                }
                result => return result,
            }
        }
    }

    /// Deletes the key if no call can have reported it as held. Retries until shutdown.
    async fn withdraw(&self, entry: &QueueEntry) {
        let txn = if entry.is_creator {
            release_if_unwritten(&entry.claim)
        } else {
            release_if_behind(&entry.claim, &self.name)
        };
        loop {
            // Write as the node: the client may have lost its permissions, but its key must still
            // be removed.
            let deadline = Instant::now() + WAITER_TIMEOUT;
            match write_txn(&self.backend, &Identity::Node, txn.clone(), deadline.into()).await {
                Err(CallError::Node(error))
                    if error.is_temporary() || error == NodeError::NoSpace =>
                {
                    sleep(RETRY_DELAY).await;
                }
                _ => return,
            }
        }
    }
}

fn release_if_unwritten(claim: &Claim) -> TxnRequest {
    let is_unwritten = Compare {
        target: CompareTarget::Mod.into(),
        target_union: Some(TargetUnion::ModRevision(claim.revision)),
        ..claim.guard()
    };
    TxnRequest { compare: vec![is_unwritten], ..claim.release() }
}

fn release_if_behind(claim: &Claim, name: &[u8]) -> TxnRequest {
    let all_keys = locks::holder(name);
    let is_first = Compare {
        result: CompareResult::Greater.into(),
        target: CompareTarget::Create.into(),
        key: all_keys.key,
        range_end: all_keys.range_end,
        target_union: Some(TargetUnion::CreateRevision(claim.revision - 1)),
    };
    let release = RequestOp { request: Some(Op::RequestTxn(claim.release())) };
    TxnRequest { compare: vec![is_first], success: Vec::new(), failure: vec![release] }
}
