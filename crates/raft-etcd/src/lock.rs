//! The service `Lock`, and the waiting that it shares with elections.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use raft_api::etcd::compare::{CompareTarget, TargetUnion};
use raft_api::etcd::lock_server::Lock;
use raft_api::etcd::watch_create_request::FilterType;
use raft_api::etcd::{
    Compare, DeleteRangeRequest, LeaseGrantRequest, LockRequest, LockResponse, ResponseHeader,
    TxnRequest, TxnResponse, UnlockRequest, UnlockResponse, WatchCreateRequest,
};
use raft_kv::auth::Identity;
use raft_kv::locks::{self, Claim, LockState};
use raft_kv::request::{self, StoreError};
use raft_kv::{ReadBudget, Store};
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use tonic::{Request, Response, Status};

use crate::caller::{Caller, TIME_LIMIT};
use crate::errors::CallError;
use crate::lease::{UNEXPECTED, despite_overload, grant};
use crate::watch::{SubscriptionEnd, Watches};
use crate::{Backend, Freshness, NodeError};

/// The TTL of the lease that a call without a lease gets, as in etcd.
const DEFAULT_TTL: i64 = 60;

/// The share of each waiting call in the memory for streams. It is more than the call and its two
/// watchers need, so that waiting calls leave memory for the watches of clients.
const WAITER_BYTES: usize = 32 << 10;

/// The pause before a waiting call repeats a read.
const PAUSE: Duration = Duration::from_millis(50);

/// The service `Lock`. The service `Election` is another view of it.
#[derive(Clone, Debug)]
pub(crate) struct LockService {
    pub(crate) backend: Backend,
    pub(crate) watches: Watches,
    /// A task for each waiting call. It outlives a cancelled call, to remove the key.
    waiters: Arc<Mutex<JoinSet<()>>>,
}

/// A lock that a client holds.
#[derive(Debug)]
pub(crate) struct Acquired {
    pub(crate) header: Option<ResponseHeader>,
    pub(crate) claim: Claim,
    pub(crate) lease: i64,
}

/// A call that waits for a lock.
struct Waiter {
    backend: Backend,
    watches: Watches,
    caller: Caller,
    name: Bytes,
}

impl LockService {
    pub(crate) fn new(backend: &Backend, watches: &Watches) -> Self {
        Self { backend: backend.clone(), watches: watches.clone(), waiters: Arc::default() }
    }

    /// Puts the client's key with this value, and waits until it holds the lock.
    pub(crate) async fn acquire(
        &self,
        caller: Caller,
        request: LockRequest,
        value: Bytes,
    ) -> Result<Acquired, Status> {
        let (backend, watches) = (self.backend.clone(), self.watches.clone());
        // The name must not keep the memory of the whole request.
        let (name, lease) = (Bytes::copy_from_slice(&request.name), request.lease);
        drop(request);
        let waiter = Waiter { backend, watches, caller, name };
        let (reply, result) = oneshot::channel();
        {
            let mut waiters = self.waiters.lock();
            while let Some(ended) = waiters.try_join_next() {
                ended.expect("a waiter does not panic");
            }
            if waiters.len() >= self.backend.settings().stream_bytes_max / WAITER_BYTES {
                return Err(NodeError::Overloaded.into());
            }
            waiters.spawn(waiter.run(lease, value, reply));
        }
        result.await.or(Err(NodeError::Stopped))?
    }
}

impl Waiter {
    async fn run(
        self,
        lease: i64,
        value: Bytes,
        mut reply: oneshot::Sender<Result<Acquired, Status>>,
    ) {
        let interrupted = self.backend.interrupted(&self.caller);
        // A cancellation must not interrupt this write, because the key might then appear later.
        let (acquired, holds, is_new) = match self.enqueue(lease, value).await {
            Ok(enqueued) => enqueued,
            Err(error) => return drop(reply.send(Err(error.into()))),
        };
        let (claim, written) =
            (acquired.claim.clone(), acquired.header.map_or(0, |it| it.revision));
        let waited = tokio::select! {
            biased;
            () = std::future::ready(()), if holds => Ok(acquired.header),
            () = reply.closed() => Err(Status::cancelled("the client has cancelled the call")),
            error = interrupted => Err(error.into()),
            header = self.wait(&claim) => header,
        };
        let is_acquired = waited.is_ok();
        let is_told = reply.send(waited.map(|header| Acquired { header, ..acquired })).is_ok();
        // The call that has created an existing key may report the lock as held at any time.
        if is_new && !(is_acquired && is_told) {
            self.withdraw(&claim, written).await;
        }
    }

    /// Puts the key. Also returns whether the key holds the lock, and whether it is new.
    async fn enqueue(&self, lease: i64, value: Bytes) -> Result<(Acquired, bool, bool), CallError> {
        let (identity, until) = (&self.caller.identity, Instant::now() + TIME_LIMIT);
        let lease = if lease == 0 {
            // A call that will be refused must leave no lease behind.
            let refusable = request::Request::Txn(locks::enqueue(&self.name, 1, None));
            refusable.check(request::OPERATIONS_MAX)?;
            let read = |store: &Store| Arc::clone(store.auth());
            let auth = self.backend.inspect(Freshness::Linearizable, until, read).await?;
            if !auth.rights(identity)?.allows_request(&refusable) {
                return Err(StoreError::PermissionDenied.into());
            }
            let request = LeaseGrantRequest { ttl: DEFAULT_TTL, id: 0 };
            grant(&self.backend, identity, request, until).await?.id
        } else {
            lease
        };
        let mut txn = locks::enqueue(&self.name, lease, None);
        // The call also writes an existing key: see `withdraw`.
        let put = Claim { key: locks::key(&self.name, lease), revision: 0 }.proclaim(lease, value);
        txn.success[0] = put.success[0].clone();
        txn.failure.extend(put.success);
        let response = write_txn(&self.backend, identity, txn, until).await?;
        let (claim, holds) =
            Claim::from_response(&self.name, lease, &response).ok_or(UNEXPECTED)?;
        Ok((Acquired { header: response.header, claim, lease }, holds, response.succeeded))
    }

    /// Waits until the claim holds the lock. Returns the header of the read that has shown it.
    async fn wait(&self, claim: &Claim) -> Result<Option<ResponseHeader>, Status> {
        loop {
            let check = claim.check(&self.name);
            let read = move |store: &Store, budget| store.read_txn(&check, budget);
            let mut response = read_patiently(&self.backend, read).await?;
            self.backend.fill(&mut response.header);
            let (key, revision) = match LockState::from_response(&response).ok_or(UNEXPECTED)? {
                LockState::Holds => return Ok(response.header),
                LockState::Lost => return Err(Status::unknown("mutex: session is expired")),
                LockState::Behind { key, revision } => (key, revision),
            };
            let deletions = |key| {
                self.watches.subscribe(WatchCreateRequest {
                    key,
                    start_revision: revision + 1,
                    filters: vec![FilterType::Noput.into()],
                    ..WatchCreateRequest::default()
                })
            };
            let (mut before, mut own) = (deletions(key)?, deletions(claim.key.clone())?);
            let deleted = tokio::select! {
                deleted = before.next() => deleted,
                deleted = own.next() => deleted,
            };
            if let Err(SubscriptionEnd::Failed(status)) = deleted {
                return Err(status);
            }
        }
    }

    /// Removes the key that this call has created at this revision, unless it has been written since. The
    /// client may have repeated its call at another member, and may hold the lock with the same key by now.
    async fn withdraw(&self, claim: &Claim, written: i64) {
        let unchanged = Compare {
            target: CompareTarget::Mod.into(),
            target_union: Some(TargetUnion::ModRevision(written)),
            ..claim.guard()
        };
        let txn = TxnRequest { compare: vec![unchanged], ..claim.release() };
        let until = Instant::now() + TIME_LIMIT;
        // The client may have lost its rights, and its key must not stay in the queue.
        let write = || write_txn(&self.backend, &Identity::NODE, txn.clone(), until);
        // If this fails, the key still ends with its lease.
        drop(despite_overload(until, write).await);
    }
}

/// Appends a transaction to the log, and completes the header of its response.
pub(crate) async fn write_txn(
    backend: &Backend,
    identity: &Identity,
    txn: TxnRequest,
    until: Instant,
) -> Result<TxnResponse, CallError> {
    match backend.write(identity, &request::Request::Txn(txn), until).await? {
        request::Response::Txn(mut response) => {
            backend.fill(&mut response.header);
            Ok(response)
        }
        _ => Err(UNEXPECTED),
    }
}

/// Repeats a linearizable read until it succeeds, so that a waiting call outlasts elections and load.
pub(crate) async fn read_patiently<R: Send + 'static>(
    backend: &Backend,
    read: impl Fn(&Store, ReadBudget) -> Result<R, StoreError> + Clone + Send + 'static,
) -> Result<R, CallError> {
    loop {
        let until = Instant::now() + TIME_LIMIT;
        match backend.read(Freshness::Linearizable, until, read.clone()).await {
            Err(CallError::Node(error)) if error.is_temporary() => (),
            ended => return ended,
        }
        sleep(PAUSE).await;
    }
}

#[tonic::async_trait]
impl Lock for LockService {
    async fn lock(&self, request: Request<LockRequest>) -> Result<Response<LockResponse>, Status> {
        let caller = self.backend.admit(&request).await?;
        let Acquired { header, claim, .. } =
            self.acquire(caller, request.into_inner(), Bytes::new()).await?;
        Ok(Response::new(LockResponse { header, key: claim.key }))
    }

    async fn unlock(
        &self,
        request: Request<UnlockRequest>,
    ) -> Result<Response<UnlockResponse>, Status> {
        let caller = self.backend.admit(&request).await?;
        let delete = DeleteRangeRequest { key: request.into_inner().key, ..Default::default() };
        let delete = request::Request::DeleteRange(delete);
        let written = self.backend.write(&caller.identity, &delete, caller.until).await?;
        let request::Response::DeleteRange(mut response) = written else {
            return Err(UNEXPECTED.into());
        };
        self.backend.fill(&mut response.header);
        Ok(Response::new(UnlockResponse { header: response.header }))
    }
}

#[cfg(test)]
mod tests;
