//! Calls to a single node: bootstrap, digests, and the stop notices of rolling restarts.

use raft_api::pb;
use raft_api::pb::cluster_rpc_client::ClusterRpcClient;
use raft_rpc::client::Channel;
use tonic::{Response, Status};

use super::Client;
use crate::Fault;

#[doc(hidden)]
impl Client {
    /// Asks the node at this address to bootstrap a cluster.
    pub async fn found(&self, addr: &str, request: pb::FoundRequest) -> Result<(), Fault> {
        self.call_node(addr, async |mut node| node.found(request.clone()).await).await.map(drop)
    }

    /// If a member's host name is unreachable, falls back to the IP address from which that member
    /// connected to another node. Only suitable for a client on the nodes' network.
    pub fn use_detours(&self) {
        self.shared.directory.use_detours();
    }

    /// Announces that the node at this address will stop, or withdraws the announcement.
    pub async fn set_stop_notice(&self, addr: &str, is_announced: bool) -> Result<(), Fault> {
        let request = pb::SetStopNoticeRequest { is_announced };
        self.call_node(addr, async |mut node| node.set_stop_notice(request).await).await.map(drop)
    }

    /// Whether the node at this address has been marked as about to stop.
    pub async fn has_stop_notice(&self, addr: &str) -> Result<bool, Fault> {
        let request = pb::GetStopNoticeRequest {};
        let response = self.call_node(addr, async |mut node| node.get_stop_notice(request).await);
        Ok(response.await?.is_announced)
    }

    /// The state machine digest of the node at this address. `None` if the call fails.
    pub async fn digest(&self, addr: &str) -> Option<pb::GetDigestResponse> {
        let request = pb::GetDigestRequest {};
        self.call_node(addr, async |mut node| node.get_digest(request).await).await.ok()
    }

    /// Calls the node at this address, regardless of its cluster. Logs in if required.
    pub(super) async fn call_node<T>(
        &self,
        addr: &str,
        call: impl AsyncFn(ClusterRpcClient<Channel>) -> Result<Response<T>, Status>,
    ) -> Result<T, Fault> {
        self.call_node_within(self.shared.options.attempt_timeout, addr, call).await
    }

    pub(super) async fn call_node_within<T>(
        &self,
        timeout: std::time::Duration,
        addr: &str,
        call: impl AsyncFn(ClusterRpcClient<Channel>) -> Result<Response<T>, Status>,
    ) -> Result<T, Fault> {
        let link = self.shared.directory.link(addr);
        let attempt = async || {
            let connection = link.any_connection().await?;
            let response = call(ClusterRpcClient::new((*connection.channel).clone())).await;
            response.map(Response::into_inner).map_err(|status| link.fault(&status))
        };
        let request = async {
            let logins = link.logins();
            match attempt().await {
                Err(fault) if link.renew_token(&fault, logins).await? => attempt().await,
                response => response,
            }
        };
        link.with_idle_timeout(timeout, request).await
    }
}
