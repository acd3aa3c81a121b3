//! Asks nodes for the digest of their state machine.

use raft_api::pb;

use super::Client;

impl Client {
    /// The current digest of the node at this address. `None` if the node does not answer, or runs an
    /// older program. This method is internal to the programs of this workspace.
    #[doc(hidden)]
    pub async fn digest(&self, addr: &str) -> Option<pb::GetDigestResponse> {
        self.call_node(addr, async |mut node| node.get_digest(pb::GetDigestRequest {}).await)
            .await
            .ok()
    }
}
