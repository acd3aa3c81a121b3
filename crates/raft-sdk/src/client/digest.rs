//! Queries a node's state machine digest.

use raft_api::pb;

use super::Client;

impl Client {
    /// The current digest of the node at this address. `None` if the node does not respond, or runs
    /// an older version. Internal to this workspace.
    #[doc(hidden)]
    pub async fn digest(&self, addr: &str) -> Option<pb::GetDigestResponse> {
        self.call_node(addr, async |mut node| node.get_digest(pb::GetDigestRequest {}).await)
            .await
            .ok()
    }
}
