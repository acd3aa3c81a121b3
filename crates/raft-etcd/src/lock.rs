//! etcd's `Lock` service (a lease-based distributed mutex), and the wait logic shared with
//! elections.

mod waiter;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use raft_api::etcd::lock_server::Lock;
use raft_api::etcd::{
    DeleteRangeRequest, LeaseGrantRequest, LockRequest, LockResponse, ResponseHeader, TxnRequest,
    TxnResponse, UnlockRequest, UnlockResponse,
};
use raft_kv::auth::{Identity, Rights};
use raft_kv::locks::{self, Claim};
use raft_kv::request::{self, StoreError};
use raft_kv::{KEY_BYTES_MAX, ReadBudget, Store};
use raft_rpc::LimitedSemaphore;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout_at};
use tonic::{Request, Response, Status};

use self::waiter::{Grant, Waiter};
use crate::caller::Caller;
use crate::errors::CallError;
use crate::lease::{UNEXPECTED_RESPONSE, grant};
use crate::watch::Watches;
use crate::{Backend, Client, Freshness, NodeError, WriteDeadline};

/// The TTL of the implicit lease for a call that specifies none, as in etcd.
const DEFAULT_TTL: i64 = 60;

/// What each waiter is charged against the stream budget, excluding its value. This is more than
/// the call and its two watchers need, so that waiters leave memory for client watches.
const WAITER_BYTES: usize = 32 << 10;

/// The delay before a waiter retries a read or write.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// The timeout for a waiter's reads and writes. It exceeds any outage that the call should survive,
/// because a timed-out write can still create the key.
const WAITER_TIMEOUT: Duration = Duration::from_hours(24);

/// Implements the `Lock` and `Election` services.
#[derive(Clone, Debug)]
pub(crate) struct LockService {
    pub(crate) backend: Backend,
    pub(crate) watches: Watches,
    /// A task for each waiting call. It outlives a cancelled call, to remove the key.
    waiters: Arc<Mutex<JoinSet<()>>>,
    /// The memory budget for these tasks.
    memory: Arc<LimitedSemaphore>,
}

/// A lock that a client holds.
#[derive(Debug)]
pub(crate) struct HeldLock {
    pub(crate) header: Option<ResponseHeader>,
    pub(crate) claim: Claim,
    pub(crate) lease: i64,
}

impl LockService {
    pub(crate) fn new(backend: &Backend, watches: &Watches) -> Self {
        Self {
            backend: backend.clone(),
            watches: watches.clone(),
            waiters: Arc::default(),
            memory: Arc::new(LimitedSemaphore::new(backend.settings().stream_bytes_max.clone())),
        }
    }

    /// Puts the client's key with this value and waits until it holds the lock. The server drops
    /// the future at the call's deadline.
    pub(crate) async fn acquire(
        &self,
        caller: Caller,
        request: LockRequest,
        value: Bytes,
    ) -> Result<HeldLock, Status> {
        // Truncate a name that the store will reject anyway, because no budget covers the copies
        // below.
        let name = &request.name[..request.name.len().min(KEY_BYTES_MAX)];
        let enqueue_request =
            request::Request::Txn(locks::enqueue(name, request.lease.max(1), None));
        let is_allowed = |permissions: &Rights| permissions.allows_request(&enqueue_request);
        tokio::select! {
            biased;
            () = self.backend.locks_shutdown().cancelled() => Err(NodeError::Stopped.into()),
            error = self.backend.interrupted(&caller, is_allowed) => Err(error.into()),
            acquired = self.contend(&caller, request, value) => acquired,
        }
    }

    async fn contend(
        &self,
        caller: &Caller,
        request: LockRequest,
        shared_value: Bytes,
    ) -> Result<HeldLock, Status> {
        // Cap the charge at the budget's size, so that even the largest call can be admitted on its
        // own.
        let bytes = self.memory.max().min(WAITER_BYTES + shared_value.len());
        let bytes = u32::try_from(bytes).or(Err(NodeError::TooLarge))?;
        let memory = Arc::clone(self.memory.current()).try_acquire_many_owned(bytes);
        let memory = memory.or(Err(NodeError::Overloaded))?;
        // Wait for a leader here, where cancellation is still immediate. After its first write, the
        // call's task must stay alive to remove the key, and such tasks would pile up during an
        // outage.
        if self.backend.view().leader.is_none() {
            let elected = read_with_retries(&self.backend, |_, _| Ok(()));
            timeout_at(caller.write_deadline.send, elected)
                .await
                .or(Err(NodeError::NoLeader))??;
        }
        let lease = match request.lease {
            0 => self.new_lease(&caller.client, &request.name).await?,
            lease => lease,
        };

        let waiter = Waiter {
            backend: self.backend.clone(),
            watches: self.watches.clone(),
            client: caller.client.clone(),
            name: Bytes::copy_from_slice(&request.name),
            lease,
            value: Bytes::copy_from_slice(&shared_value),
            _memory: memory,
        };
        // Do not keep the whole request buffer alive while waiting.
        drop((request, shared_value));
        let (reply, result) = oneshot::channel();
        {
            let mut waiters = self.waiters.lock();
            while let Some(joined) = waiters.try_join_next() {
                joined.expect("a waiter does not panic");
            }
            waiters.spawn(self.backend.lock_waiters().track_future(waiter.run(reply)));
        }
        result.await.or(Err(NodeError::Stopped))?.map(Grant::accept)
    }

    /// Grants the implicit lease for a call that specifies none.
    async fn new_lease(&self, client: &Client, name: &[u8]) -> Result<i64, CallError> {
        // Validate and authorize the lock request first, so that a rejected call does not leave a
        // lease behind.
        let enqueue_request = request::Request::Txn(locks::enqueue(name, 1, None));
        enqueue_request.check(request::OPERATIONS_MAX)?;
        let auth =
            read_with_retries(&self.backend, |store, _| Ok(Arc::clone(store.auth()))).await?;
        if !auth.rights(&client.identity_under(&auth))?.allows_request(&enqueue_request) {
            return Err(StoreError::PermissionDenied.into());
        }
        let request = LeaseGrantRequest { ttl: DEFAULT_TTL, id: 0 };
        let deadline = Instant::now() + WAITER_TIMEOUT;
        let write = |identity| async move {
            grant(&self.backend, &identity, request, deadline.into()).await
        };
        Ok(self.backend.write_as(client, deadline, write).await?.id)
    }
}

/// Appends a transaction to the log, and fills in the response header.
pub(crate) async fn write_txn(
    backend: &Backend,
    identity: &Identity,
    txn: TxnRequest,
    deadline: WriteDeadline,
) -> Result<TxnResponse, CallError> {
    match backend.write(identity, &request::Request::Txn(txn), deadline).await? {
        request::Response::Txn(mut response) => {
            backend.fill_header(&mut response.header);
            Ok(response)
        }
        _ => Err(UNEXPECTED_RESPONSE),
    }
}

/// Retries a linearizable read until it succeeds, so that a waiter survives elections and overload.
pub(crate) async fn read_with_retries<R: Send + 'static>(
    backend: &Backend,
    read: impl Fn(&Store, ReadBudget) -> Result<R, StoreError> + Clone + Send + 'static,
) -> Result<R, CallError> {
    loop {
        let deadline = Instant::now() + WAITER_TIMEOUT;
        match backend.read(Freshness::Linearizable, deadline, read.clone()).await {
            Err(CallError::Node(error)) if error.is_temporary() => (),
            result => return result,
        }
        sleep(RETRY_DELAY).await;
    }
}

#[tonic::async_trait]
impl Lock for LockService {
    async fn lock(&self, request: Request<LockRequest>) -> Result<Response<LockResponse>, Status> {
        let caller = self.backend.admit(&request).await?;
        let HeldLock { header, claim, .. } =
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
        let result =
            self.backend.write(&caller.client.identity, &delete, caller.write_deadline).await?;
        let request::Response::DeleteRange(mut response) = result else {
            return Err(UNEXPECTED_RESPONSE.into());
        };
        self.backend.fill_header(&mut response.header);
        Ok(Response::new(UnlockResponse { header: response.header }))
    }
}

#[cfg(test)]
mod tests;
