//! Calls the nodes of a cluster through plain gRPC, without the client library.

use std::sync::Mutex;

use raft_api::pb;
use raft_api::pb::cluster_rpc_client::ClusterRpcClient;
use raft_api::pb::kv_client::KvClient;
use raft_api::pb::management_rpc_client::ManagementRpcClient;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status};

use super::{Cluster, index_of};
use crate::until;

const MESSAGE_BYTES_MAX: usize = 64 << 20;

/// Caches the client from the last successful put or get. Finding the leader requires connecting to
/// every node, which costs much more than the request. Starting or signalling a node invalidates
/// the cache.
#[derive(Default)]
pub(super) struct LeaderClient(Mutex<Option<KvClient<Channel>>>);

impl LeaderClient {
    pub(super) fn take(&self) -> Option<KvClient<Channel>> {
        self.0.lock().unwrap().take()
    }

    fn keep(&self, client: KvClient<Channel>) {
        *self.0.lock().unwrap() = Some(client);
    }
}

impl Cluster {
    /// Connects to a node's management service.
    pub async fn management(&self, id: u64) -> ManagementRpcClient<Channel> {
        ManagementRpcClient::new(connect(&self.client_address(id)).await)
    }

    /// Connects to a node's key-value service.
    pub async fn kv(&self, id: u64) -> KvClient<Channel> {
        KvClient::new(connect(&self.client_address(id)).await)
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX)
    }

    /// Queries a node's status.
    pub async fn status(&self, id: u64) -> pb::StatusResponse {
        let mut client = self.management(id).await;
        client.status(pb::StatusRequest::default()).await.unwrap().into_inner()
    }

    /// Queries a node's identity.
    pub async fn identity(&self, id: u64) -> pb::GetIdentityResponse {
        let mut client = ClusterRpcClient::new(connect(&self.client_address(id)).await);
        client.get_identity(pb::GetIdentityRequest {}).await.unwrap().into_inner()
    }

    /// Queries a node's memory usage.
    pub async fn memory(&self, id: u64) -> pb::GetMemoryResponse {
        let mut client = ClusterRpcClient::new(connect(&self.client_address(id)).await);
        client.get_memory(pb::GetMemoryRequest::default()).await.unwrap().into_inner()
    }

    /// Describes a node for a membership change.
    pub fn member(&self, id: u64, role: pb::MemberRole) -> pb::Member {
        pb::Member {
            id,
            peer_addr: self.peer_address(id),
            client_addr: self.client_address(id),
            role: role.into(),
            ..pb::Member::default()
        }
    }

    /// Returns the leader according to this node, or 0.
    pub async fn leader_by(&self, id: u64) -> u64 {
        let mut client = self.management(id).await;
        client.get_leader(pb::GetLeaderRequest {}).await.unwrap().into_inner().leader_id
    }

    /// Waits until all running nodes agree on a running leader.
    pub async fn leader(&self) -> u64 {
        until("a leader", async || self.agreed_leader().await).await
    }

    async fn agreed_leader(&self) -> Option<u64> {
        let mut agreed = None;
        for id in self.running() {
            let leader = self.leader_by(id).await;
            // A joining node need not be a member yet.
            if leader == 0 && index_of(id) >= self.initial_members {
                continue;
            }
            let leader_runs = self.running().any(|id| id == leader);
            if !leader_runs || *agreed.get_or_insert(leader) != leader {
                return None;
            }
        }
        agreed
    }

    /// Sets a key. Retries on the next leader after an election.
    pub async fn put(&self, key: &str, value: &[u8]) {
        let request = pb::PutRequest {
            key: key.to_owned().into(),
            value: value.to_vec().into(),
            session: None,
        };
        let put = async |kv: &mut KvClient<Channel>| {
            let response = kv.put(request.clone()).await?.into_inner();
            check_header(response.header)
        };
        Box::pin(self.on_leader("a put to succeed", put)).await;
    }

    /// Reads a key. Retries on the next leader after an election.
    pub async fn get(&self, key: &str) -> Option<Vec<u8>> {
        let request = pb::GetRequest { key: key.to_owned().into(), consistency: 0 };
        let get = async |kv: &mut KvClient<Channel>| {
            let response = kv.get(request.clone()).await?.into_inner();
            check_header(response.header)?;
            Ok(response.value.map(Vec::from))
        };
        Box::pin(self.on_leader("a get to succeed", get)).await
    }

    /// Retries a call until it succeeds, and finds the leader again after each failure.
    async fn on_leader<T>(
        &self,
        what: &str,
        call: impl AsyncFn(&mut KvClient<Channel>) -> Result<T, Status>,
    ) -> T {
        until(what, async || {
            let mut client = match self.leader_client.take() {
                Some(client) => client,
                None => self.kv(self.leader().await).await,
            };
            call(&mut client).await.inspect(|_| self.leader_client.keep(client))
        })
        .await
    }
}

fn check_header(header: Option<pb::Header>) -> Result<(), Status> {
    match header {
        Some(header) if header.success => Ok(()),
        refusal => Err(Status::aborted(format!("{refusal:?}"))),
    }
}

/// Connects to an address, retrying until a server is listening.
pub async fn connect(address: &str) -> Channel {
    let endpoint = Endpoint::from_shared(format!("http://{address}")).unwrap();
    until(&format!("a connection to {address}"), async || endpoint.connect().await).await
}

/// Whether the error means that the node could not be reached.
pub fn is_gone(status: &Status) -> bool {
    matches!(status.code(), Code::Unavailable | Code::Unknown | Code::Cancelled)
}
