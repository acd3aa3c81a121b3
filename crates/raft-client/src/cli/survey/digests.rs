//! Fetches the nodes' digests: checksums of the data in their state machines.

use futures_util::future::join_all;
use raft_api::pb::StatusResponse;
use raft_sdk::Client;
use raft_sdk::internal::NodeStatus;

/// Fetches a new report from each responding node that has a digest. It contains only the node ID,
/// the applied index, and a hash that includes the digest, so it is only comparable with other such
/// reports.
pub(in super::super) async fn with_digests(
    client: &Client,
    nodes: &[NodeStatus],
) -> Vec<NodeStatus> {
    let reports = nodes.iter().map(async |node| {
        let node_id = node.status.as_ref().ok()?.node_id;
        let response = client.digest(&node.addr).await?;
        let report = StatusResponse {
            node_id,
            applied_index: response.applied_index,
            state_hash: response.state_hash ^ response.digest?,
            ..Default::default()
        };
        Some(NodeStatus {
            addr: node.addr.clone(),
            status: Ok(report),
            round_trip: node.round_trip,
        })
    });
    join_all(reports).await.into_iter().flatten().collect()
}
