//! etcd's `Lease` service. Renewals are writes, so any member can serve any call.

pub(crate) mod expiry;

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt as _;
use raft_api::etcd::lease_server::Lease;
use raft_api::etcd::{
    LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse,
    LeaseLeasesRequest, LeaseLeasesResponse, LeaseRevokeRequest, LeaseRevokeResponse, LeaseStatus,
    LeaseTimeToLiveRequest, LeaseTimeToLiveResponse,
};
use raft_api::pb::LeaderQuery;
use raft_kv::auth::Identity;
use raft_kv::request::{self, KeyUse, Revoke, StoreError};
use raft_kv::{KeyRange, ReadBudget, Store};
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep};
use tonic::{Request, Response, Status, Streaming};

use crate::errors::CallError;
use crate::responses::{ResponseSender, Responses};
use crate::{Backend, Client, Freshness, NodeError, WriteDeadline, check_admin};

/// The maximum number of renewals per stream that are in flight or have an unsent response.
const STREAM_RENEWALS_MAX: usize = 128;

/// The maximum number of in-flight renewals per node. Additional renewals wait in FIFO order.
/// They do not depend on the request budget, so that an overload lets no lease expire.
const RENEWALS_MAX: usize = 4096;

/// The backoff range for retrying a write after an overload.
const BACKOFF_MIN: Duration = Duration::from_millis(2);
const BACKOFF_MAX: Duration = Duration::from_millis(50);

/// An upper bound on the memory per listed key or lease, excluding the key's bytes.
const ITEM_OVERHEAD: u64 = 48;

/// Implements the `Lease` service.
#[derive(Clone, Debug)]
pub(crate) struct LeaseService {
    backend: Backend,
    renewals: Arc<Semaphore>,
}

impl LeaseService {
    pub(crate) fn new(backend: &Backend) -> Self {
        Self { backend: backend.clone(), renewals: Arc::new(Semaphore::new(RENEWALS_MAX)) }
    }

    /// Serves a stream's requests in order, until the client half-closes it.
    async fn keep_alive(
        self,
        client: Client,
        requests: Streaming<LeaseKeepAliveRequest>,
        responses: ResponseSender<LeaseKeepAliveResponse>,
    ) -> Result<(), Status> {
        // Reserve the response slot first, so that an in-flight renewal never waits for the client
        // to read.
        let with_slots = requests.then(|request| {
            self.backend.tokens().prolong(client.token.as_ref());
            let responses = responses.clone();
            async move { (request, responses.reserve_owned().await) }
        });
        let renewals = with_slots.map(|(request, slot)| {
            let service = &self;
            let client = &client;
            async move {
                let slot = slot.or(Err(NodeError::Stopped))?;
                Ok::<_, Status>((slot, service.renew(client, request?.id).await?))
            }
        });
        let mut renewals = pin!(renewals.buffered(STREAM_RENEWALS_MAX));
        while let Some(renewed) = renewals.next().await {
            let (slot, response) = renewed?;
            slot.send(Ok(response));
        }
        Ok(())
    }

    async fn renew(&self, client: &Client, id: i64) -> Result<LeaseKeepAliveResponse, CallError> {
        let _permit = self.renewals.acquire().await.expect("the semaphore is never closed");
        let backend = &self.backend;
        let deadline = WriteDeadline::for_stream(backend.settings().election_timeout);
        let request = request::Request::Renew(LeaseKeepAliveRequest { id });
        let request = &request;
        let renew = |identity| async move { backend.write(&identity, request, deadline).await };
        let write = || backend.write_as(client, deadline.send, renew);
        let mut response = match retry_on_overload(deadline.send, write).await {
            Ok(request::Response::Renew(response)) => response,
            Ok(_) => return Err(UNEXPECTED_RESPONSE),
            Err(CallError::Store(StoreError::LeaseNotFound)) => {
                let revision = self.local_revision().await;
                // A TTL of 0 tells the client that the lease is gone.
                LeaseKeepAliveResponse { header: Some(backend.header(revision)), id, ttl: 0 }
            }
            // Only a stream with `hasleader` fails with "no leader".
            Err(CallError::Node(NodeError::NoLeader)) => return Err(NodeError::TimedOut.into()),
            Err(error) => return Err(error),
        };
        backend.fill_header(&mut response.header);
        Ok(response)
    }

    /// This node's revision, or 0 (unset) if the node must first catch up or load a snapshot. That
    /// would block the stream's other renewals.
    async fn local_revision(&self) -> i64 {
        let deadline = Instant::now() + self.backend.settings().election_timeout;
        self.backend.run(Freshness::Serializable, deadline, Store::revision).await.unwrap_or(0)
    }
}

/// The error for an unexpected response type, which leaves the write's outcome unknown.
pub(crate) const UNEXPECTED_RESPONSE: CallError = CallError::Node(NodeError::TimedOut);

/// Retries a write with exponential backoff while the node is overloaded. Used for writes whose
/// failure would harm a client that did not cause the load.
pub(crate) async fn retry_on_overload<T, F: Future<Output = Result<T, CallError>>>(
    deadline: Instant,
    mut write: impl FnMut() -> F,
) -> Result<T, CallError> {
    let mut backoff = BACKOFF_MIN;
    loop {
        match write().await {
            Err(CallError::Node(NodeError::Overloaded)) if Instant::now() + backoff < deadline => {}
            result => return result,
        }
        sleep(backoff).await;
        backoff = BACKOFF_MAX.min(backoff * 2);
    }
}

/// Grants a lease. The ID is random if `id` is 0, and the TTL is at least long enough to survive an
/// election.
pub(crate) async fn grant(
    backend: &Backend,
    identity: &Identity,
    LeaseGrantRequest { ttl, id }: LeaseGrantRequest,
    deadline: WriteDeadline,
) -> Result<LeaseGrantResponse, CallError> {
    let ttl_min = (backend.settings().election_timeout * 3 / 2).as_millis().div_ceil(1000);
    let ttl = ttl.max(ttl_min.try_into().unwrap_or(i64::MAX));
    loop {
        let lease_id = if id == 0 { rand::random_range(1..=i64::MAX) } else { id };
        let request = request::Request::Grant(LeaseGrantRequest { ttl, id: lease_id });
        match backend.write(identity, &request, deadline).await {
            Ok(request::Response::Grant(response)) => return Ok(response),
            Ok(_) => return Err(UNEXPECTED_RESPONSE),
            Err(CallError::Store(StoreError::LeaseExists)) if id == 0 => (),
            Err(error) => return Err(error),
        }
    }
}

#[tonic::async_trait]
impl Lease for LeaseService {
    type LeaseKeepAliveStream = Responses<LeaseKeepAliveResponse>;

    async fn lease_grant(
        &self,
        request: Request<LeaseGrantRequest>,
    ) -> Result<Response<LeaseGrantResponse>, Status> {
        let caller = self.backend.admit(&request).await?;
        let mut response = grant(
            &self.backend,
            &caller.client.identity,
            request.into_inner(),
            caller.write_deadline,
        )
        .await?;
        self.backend.fill_header(&mut response.header);
        Ok(Response::new(response))
    }

    async fn lease_revoke(
        &self,
        request: Request<LeaseRevokeRequest>,
    ) -> Result<Response<LeaseRevokeResponse>, Status> {
        let caller = self.backend.admit(&request).await?;
        let revoke = request::Request::Revoke(Revoke::new(request.get_ref().id));
        let crate::caller::Caller { client, write_deadline, .. } = &caller;
        let author = || client.author();
        let result =
            self.backend.write_encoded(&client.identity, author, &revoke, *write_deadline).await?;
        let request::Response::Revoke(mut response) = crate::backend::decode_result(&result)?
        else {
            return Err(UNEXPECTED_RESPONSE.into());
        };
        self.backend.fill_header(&mut response.header);
        Ok(Response::new(response))
    }

    async fn lease_keep_alive(
        &self,
        request: Request<Streaming<LeaseKeepAliveRequest>>,
    ) -> Result<Response<Self::LeaseKeepAliveStream>, Status> {
        let caller = self.backend.admit(&request).await?;
        let service = self.clone();
        let client = caller.client.clone();
        let produce = |responses| service.keep_alive(client, request.into_inner(), responses);
        // The store checks permissions on the keys of each renewed lease.
        Responses::spawn(&self.backend, &caller, |_| true, STREAM_RENEWALS_MAX, produce)
            .map(Response::new)
    }

    async fn lease_time_to_live(
        &self,
        request: Request<LeaseTimeToLiveRequest>,
    ) -> Result<Response<LeaseTimeToLiveResponse>, Status> {
        let caller = self.backend.admit(&request).await?;
        let LeaseTimeToLiveRequest { id, keys: wants_keys } = request.into_inner();
        let identity = caller.client.identity;
        let read = move |store: &Store, budget| {
            store.rights(&identity)?;
            let keys =
                if wants_keys { readable_keys(store, id, &identity, budget)? } else { Vec::new() };
            Ok((store.revision(), store.lease(id), keys))
        };
        let (revision, lease, keys) =
            self.backend.read(Freshness::Linearizable, caller.deadline, read).await?;
        let header = Some(self.backend.header(revision));
        // A TTL of -1 tells the client that the lease does not exist.
        let mut response = LeaseTimeToLiveResponse { header, id, ttl: -1, ..Default::default() };
        // Query the leader: this node overestimates the TTL if it has started or caught up since
        // the last renewal.
        if let Some(lease) = lease
            && let query = (LeaderQuery { lease: id })
            && let Some(ttl) =
                self.backend.query_leader(query, caller.deadline).await?.lease_seconds
        {
            response.ttl = ttl;
            response.granted_ttl = lease.ttl;
            response.keys = keys;
        }
        Ok(Response::new(response))
    }

    async fn lease_leases(
        &self,
        request: Request<LeaseLeasesRequest>,
    ) -> Result<Response<LeaseLeasesResponse>, Status> {
        let caller = self.backend.admit(&request).await?;
        let read = move |store: &Store, mut budget| {
            check_admin(store, &caller.client.identity)?;
            charge(&mut budget, store.lease_count(), 0)?;
            let leases = store.leases_after(0).map(|lease| LeaseStatus { id: lease.id });
            Ok((store.revision(), leases.collect()))
        };
        let (revision, leases) =
            self.backend.read(Freshness::Linearizable, caller.deadline, read).await?;
        let header = Some(self.backend.header(revision));
        Ok(Response::new(LeaseLeasesResponse { header, leases }))
    }
}

/// The keys attached to a lease. A client listed in the cluster file's `access` section sees only
/// the keys that it may read. An RBAC user needs read permission on all of them, as in etcd.
fn readable_keys(
    store: &Store,
    id: i64,
    identity: &Identity,
    mut budget: ReadBudget,
) -> Result<Vec<Bytes>, StoreError> {
    let permissions = store.rights(identity)?;
    if !identity.is_listed() && !store.allows_lease(&permissions, id, KeyUse::Read) {
        return Err(StoreError::PermissionDenied);
    }
    store.lease_keys(id).try_for_each(|key| charge(&mut budget, 1, key.len()))?;
    let readable = store
        .lease_keys(id)
        .filter(|key| permissions.allows(KeyRange::new(key, &[]), KeyUse::Read));
    let readable: Vec<&[u8]> = readable.collect();
    // Copy all keys into one buffer. When it is freed, the allocator returns a large block to the
    // OS immediately, whereas it would retain many small ones.
    let mut buffer = Bytes::from(readable.concat());
    Ok(readable.iter().map(|key| buffer.split_to(key.len())).collect())
}

fn charge(budget: &mut ReadBudget, items: usize, bytes: usize) -> Result<(), StoreError> {
    let items = items as u64;
    let bytes = items * ITEM_OVERHEAD + bytes as u64;
    if budget.steps < items || budget.bytes < bytes {
        return Err(StoreError::ReadsTooMuch);
    }
    budget.steps -= items;
    budget.bytes -= bytes;
    Ok(())
}

#[cfg(test)]
mod tests;
