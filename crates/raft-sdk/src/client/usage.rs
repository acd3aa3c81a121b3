//! Usage by prefix and by client, and the record of a backup. Each call concerns one node.

use raft_api::pb::{self, cluster_rpc_client::ClusterRpcClient};
use raft_rpc::client::Channel;
use tonic::{Response, Status};

use crate::{Client, Fault, FaultKind};

#[doc(hidden)]
impl Client {
    /// The keys under a prefix, according to the member at this address.
    pub async fn key_usage(
        &self,
        addr: &str,
        request: pb::GetKeyUsageRequest,
    ) -> Result<pb::GetKeyUsageResponse, Fault> {
        self.call_member(addr, async |mut node| node.get_key_usage(request.clone()).await).await
    }

    /// The clients of the member at this address.
    pub async fn client_usage(&self, addr: &str) -> Result<pb::GetClientUsageResponse, Fault> {
        let request = pb::GetClientUsageRequest {};
        self.call_member(addr, async |mut node| node.get_client_usage(request).await).await
    }

    /// Tells the member at this address that a backup is complete.
    pub async fn confirm_backup(&self, addr: &str) -> Result<(), Fault> {
        let request = pb::ConfirmBackupRequest {};
        self.call_member(addr, async |mut node| node.confirm_backup(request).await).await.map(drop)
    }

    /// Calls a node of this client's cluster, as this client's user. The call must be idempotent: a
    /// node closes its connections when it reloads its certificates, and is then called again.
    async fn call_member<T>(
        &self,
        addr: &str,
        call: impl AsyncFn(ClusterRpcClient<Channel>) -> Result<Response<T>, Status>,
    ) -> Result<T, Fault> {
        let link = self.shared.directory.link(addr);
        let attempt = async || {
            link.with_idle_timeout(self.call_timeout(), link.connection(0)).await?;
            self.call_node_within(self.call_timeout(), addr, &call).await
        };
        match attempt().await {
            Err(Fault {
                kind: FaultKind::ConnectionClosed | FaultKind::ConnectionLost, ..
            }) => attempt().await,
            response => response,
        }
    }
}
