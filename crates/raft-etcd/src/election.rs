//! etcd's `Election` service. An election's leader is whoever holds the lock of the same name.

use bytes::Bytes;
use prost::Message as _;
use raft_api::etcd::election_server::Election;
use raft_api::etcd::event::EventType;
use raft_api::etcd::{
    CampaignRequest, CampaignResponse, KeyValue, LeaderKey, LeaderRequest, LeaderResponse,
    LockRequest, ProclaimRequest, ProclaimResponse, RangeRequest, RangeResponse, ResignRequest,
    ResignResponse, WatchCreateRequest,
};
use raft_kv::auth::{Auth, Identity, Rights};
use raft_kv::locks::{self, Claim};
use raft_kv::request::{KeyUse, StoreError};
use raft_kv::{KEY_BYTES_MAX, KeyRange, ReadBudget, Store};
use tokio::sync::OwnedSemaphorePermit;
use tonic::{Request, Response, Status};

use crate::caller::Caller;
use crate::errors::CallError;
use crate::lock::{HeldLock, LockService, read_with_retries, write_txn};
use crate::responses::{ResponseSender, Responses};
use crate::watch::{SubscriptionEnd, Watches};
use crate::{Backend, Client, Freshness, NodeError};

#[tonic::async_trait]
impl Election for LockService {
    type ObserveStream = Responses<LeaderResponse>;

    async fn campaign(
        &self,
        request: Request<CampaignRequest>,
    ) -> Result<Response<CampaignResponse>, Status> {
        let caller = self.backend.admit(&request).await?;
        let CampaignRequest { name: shared_name, lease, value } = request.into_inner();
        let name = Bytes::copy_from_slice(&shared_name);
        let HeldLock { header, claim, lease } =
            self.acquire(caller, LockRequest { name: shared_name, lease }, value).await?;
        let leader = LeaderKey { name, key: claim.key, rev: claim.revision, lease };
        Ok(Response::new(CampaignResponse { header, leader: Some(leader) }))
    }

    async fn proclaim(
        &self,
        request: Request<ProclaimRequest>,
    ) -> Result<Response<ProclaimResponse>, Status> {
        let caller = self.backend.admit(&request).await?;
        let ProclaimRequest { leader, value } = request.into_inner();
        let (claim, lease) = parse_leader_key(leader)?;
        // Use a revision of at least 1. A missing key has create revision 0, so comparing with 0
        // would succeed for a client that is not the leader.
        let txn = Claim { revision: claim.revision.max(1), ..claim }.proclaim(lease, value);
        let response =
            write_txn(&self.backend, &caller.client.identity, txn, caller.write_deadline).await?;
        if !response.succeeded {
            return Err(Status::unknown("election: not leader"));
        }
        Ok(Response::new(ProclaimResponse { header: response.header }))
    }

    async fn leader(
        &self,
        request: Request<LeaderRequest>,
    ) -> Result<Response<LeaderResponse>, Status> {
        let caller = self.backend.admit(&request).await?;
        let holder = HolderQuery::new(&caller, &request.get_ref().name)?;
        let read = move |store: &Store, budget| holder.read(store, budget);
        let mut response =
            self.backend.read(Freshness::Linearizable, caller.deadline, read).await?;
        let kv = response.kvs.pop().ok_or_else(|| Status::unknown("election: no leader"))?;
        self.backend.fill_header(&mut response.header);
        Ok(Response::new(LeaderResponse { header: response.header, kv: Some(kv) }))
    }

    async fn observe(
        &self,
        request: Request<LeaderRequest>,
    ) -> Result<Response<Self::ObserveStream>, Status> {
        let caller = self.backend.admit(&request).await?;
        let holder = HolderQuery::new(&caller, &request.get_ref().name)?;
        let backend = self.backend.clone();
        let watches = self.watches.clone();
        let memory = backend.try_reserve_stream_memory(0)?;
        let observed = holder.clone();
        let is_allowed = move |permissions: &Rights| observed.check(permissions).is_ok();
        let produce =
            |responses| Observer { backend, watches, holder, responses, memory, last: None }.run();
        Responses::spawn(&self.backend, &caller, is_allowed, 1, produce).map(Response::new)
    }

    async fn resign(
        &self,
        request: Request<ResignRequest>,
    ) -> Result<Response<ResignResponse>, Status> {
        let caller = self.backend.admit(&request).await?;
        let (claim, _lease) = parse_leader_key(request.into_inner().leader)?;
        let response = write_txn(
            &self.backend,
            &caller.client.identity,
            claim.release(),
            caller.write_deadline,
        )
        .await?;
        Ok(Response::new(ResignResponse { header: response.header }))
    }
}

/// Streams an election's leaders and their values, in order. As in etcd, it may skip a leader that
/// has already resigned.
struct Observer {
    backend: Backend,
    watches: Watches,
    holder: HolderQuery,
    responses: ResponseSender<LeaderResponse>,
    /// Reserves twice the largest response so far: one response can be queued, and tonic retains
    /// its encoding buffer.
    memory: OwnedSemaphorePermit,
    /// The key and the mod revision of the last response.
    last: Option<(Bytes, i64)>,
}

impl Observer {
    async fn run(mut self) -> Result<(), Status> {
        loop {
            let holder = self.holder.clone();
            let read = move |store: &Store, budget| holder.read(store, budget);
            let mut response = read_with_retries(&self.backend, read).await?;
            let revision = response.header.map_or(0, |header| header.revision);
            let (key, range_end) = match response.kvs.pop() {
                Some(leader) => {
                    let key = leader.key.clone();
                    self.send(revision, leader).await?;
                    (key, Bytes::new())
                }
                None => (self.holder.range.key.clone(), self.holder.range.range_end.clone()),
            };
            let start_revision = revision + 1;
            self.follow(WatchCreateRequest {
                key,
                range_end,
                start_revision,
                ..Default::default()
            })
            .await?;
        }
    }

    /// Sends the values of the first key that has an event, until that key is deleted or the
    /// history is compacted. In an election without candidates, this key is the next leader.
    async fn follow(&mut self, request: WatchCreateRequest) -> Result<(), Status> {
        let mut subscription = self.watches.subscribe(request)?;
        let mut leader = None;
        loop {
            let events = match subscription.next().await {
                Ok(events) => events,
                Err(SubscriptionEnd::Compacted) => return Ok(()),
                Err(SubscriptionEnd::Failed(status)) => return Err(status),
            };
            for event in events {
                let kind = event.r#type();
                let kv = event.kv.unwrap_or_default();
                if *leader.get_or_insert_with(|| kv.key.clone()) != kv.key {
                    continue;
                }
                if kind == EventType::Delete {
                    return Ok(());
                }
                self.send(kv.mod_revision, kv).await?;
            }
        }
    }

    async fn send(&mut self, revision: i64, kv: KeyValue) -> Result<(), Status> {
        // The client may have lost its permissions before this event, even though the stream is
        // still open.
        self.holder.authorize(&self.backend.auth()).or(Err(NodeError::RightsLost))?;
        let version = Some((Bytes::copy_from_slice(&kv.key), kv.mod_revision));
        if self.last == version {
            return Ok(());
        }
        self.last = version;
        let extra_bytes = (2 * kv.encoded_len()).saturating_sub(self.memory.num_permits());
        if extra_bytes > 0 {
            self.memory.merge(self.backend.try_reserve_stream_memory(extra_bytes)?);
        }
        let response = LeaderResponse { header: Some(self.backend.header(revision)), kv: Some(kv) };
        self.responses.send(Ok(response)).await.or(Err(NodeError::Stopped.into()))
    }
}

/// A client's query for an election's leader.
#[derive(Clone)]
struct HolderQuery {
    client: Client,
    range: RangeRequest,
}

impl HolderQuery {
    fn new(caller: &Caller, name: &[u8]) -> Result<Self, CallError> {
        if name.len() > KEY_BYTES_MAX {
            return Err(StoreError::KeyTooLong.into());
        }
        let holder = Self { client: caller.client.clone(), range: locks::holder(name) };
        // Permissions from the cluster file can be checked without the store, so the call fails
        // before its stream opens.
        if let Identity::Listed(permissions) = &caller.client.identity {
            holder.check(permissions)?;
        }
        Ok(holder)
    }

    /// Requires read permission on all of the election's keys.
    fn check(&self, permissions: &Rights) -> Result<(), StoreError> {
        permissions.check(KeyRange::new(&self.range.key, &self.range.range_end), KeyUse::Read)
    }

    fn authorize(&self, auth: &Auth) -> Result<(), StoreError> {
        self.check(&auth.rights(&self.client.identity_under(auth))?)
    }

    fn read(&self, store: &Store, budget: ReadBudget) -> Result<RangeResponse, StoreError> {
        self.authorize(store.auth())?;
        store.range(&self.range, budget)
    }
}

/// Converts etcd's `LeaderKey` to a lock claim (the key and its create revision) and a lease ID.
fn parse_leader_key(leader: Option<LeaderKey>) -> Result<(Claim, i64), Status> {
    let leader = leader.ok_or_else(|| Status::unknown("\"leader\" field must be provided"))?;
    Ok((Claim { key: leader.key, revision: leader.rev }, leader.lease))
}
