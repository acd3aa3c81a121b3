//! Calls the nodes of a cluster through plain gRPC, without the client library.

use raft_api::pb;
use raft_api::pb::cluster_rpc_client::ClusterRpcClient;
use raft_api::pb::kv_client::KvClient;
use raft_api::pb::management_rpc_client::ManagementRpcClient;
use tonic::Code;
use tonic::transport::{Channel, Endpoint};

use super::{Cluster, index_of};
use crate::until;

const MESSAGE_BYTES_MAX: usize = 64 << 20;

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

    /// Asks a node for its status.
    pub async fn status(&self, id: u64) -> pb::StatusResponse {
        let mut client = self.management(id).await;
        client.status(pb::StatusRequest::default()).await.unwrap().into_inner()
    }

    /// Asks a node for its identity.
    pub async fn identity(&self, id: u64) -> pb::GetIdentityResponse {
        let mut client = ClusterRpcClient::new(connect(&self.client_address(id)).await);
        client.get_identity(pb::GetIdentityRequest {}).await.unwrap().into_inner()
    }

    /// Asks a node for its memory usage.
    pub async fn memory(&self, id: u64) -> pb::GetMemoryResponse {
        let mut client = ClusterRpcClient::new(connect(&self.client_address(id)).await);
        client.get_memory(pb::GetMemoryRequest {}).await.unwrap().into_inner()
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

    /// Returns the leader that a node knows, or 0.
    pub async fn leader_by(&self, id: u64) -> u64 {
        let mut client = self.management(id).await;
        client.get_leader(pb::GetLeaderRequest {}).await.unwrap().into_inner().leader_id
    }

    /// Waits until a running node leads, and the other running nodes know it as their leader.
    pub async fn leader(&self) -> u64 {
        until("a leader", async || self.agreed_leader().await).await
    }

    async fn agreed_leader(&self) -> Option<u64> {
        let mut agreed = None;
        for id in self.running() {
            let leader = self.leader_by(id).await;
            // A joining node need not be a member yet.
            if leader == 0 && index_of(id) >= self.founders {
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
        let put = async || match self.kv(self.leader().await).await.put(request.clone()).await {
            Ok(response) if response.get_ref().header.as_ref().unwrap().success => Ok(()),
            failure => Err(failure),
        };
        Box::pin(until("a put to succeed", put)).await;
    }

    /// Reads a key. Retries on the next leader after an election.
    pub async fn get(&self, key: &str) -> Option<Vec<u8>> {
        let request = pb::GetRequest { key: key.to_owned().into(), consistency: 0 };
        let get = async || match self.kv(self.leader().await).await.get(request.clone()).await {
            Ok(response) if response.get_ref().header.as_ref().unwrap().success => Ok(response),
            failure => Err(failure),
        };
        Box::pin(until("a get to succeed", get)).await.into_inner().value.map(Vec::from)
    }
}

/// Connects to an address. Retries until a server listens there.
pub async fn connect(address: &str) -> Channel {
    let endpoint = Endpoint::from_shared(format!("http://{address}")).unwrap();
    until(&format!("a connection to {address}"), async || endpoint.connect().await).await
}

/// Whether the error means that the node could not be reached.
pub fn is_gone(status: &tonic::Status) -> bool {
    matches!(status.code(), Code::Unavailable | Code::Unknown | Code::Cancelled)
}
