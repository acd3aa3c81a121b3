//! Asks nodes for the digest of their state machine.

use raft_api::pb;
use raft_api::pb::cluster_rpc_client::ClusterRpcClient;
use tokio::time::timeout;

use super::Client;

impl Client {
    /// The current digest of the node at this address. `None` if the node does not answer, or runs an
    /// older program. This method is internal to the programs of this workspace.
    #[doc(hidden)]
    pub async fn digest(&self, addr: &str) -> Option<pb::GetDigestResponse> {
        let link = self.0.directory.link(addr);
        let asking = async {
            let connection = link.any_connection().await.ok()?;
            let mut cluster = ClusterRpcClient::new((*connection.channel).clone());
            Some(cluster.get_digest(pb::GetDigestRequest {}).await.ok()?.into_inner())
        };
        timeout(self.0.options.attempt_timeout, asking).await.ok()?
    }
}
