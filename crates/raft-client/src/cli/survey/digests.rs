//! Asks the nodes for the digests of their state machines.

use futures_util::future::join_all;
use raft_api::pb::StatusResponse;
use raft_sdk::{Client, NodeStatus};

/// A new report of each of these nodes that has answered and has a digest. It contains only the node, its
/// applied index, and a hash that includes the digest. So it can be compared only with other such reports.
pub(in super::super) async fn with_digests(
    client: &Client,
    nodes: &[NodeStatus],
) -> Vec<NodeStatus> {
    let reports = nodes.iter().map(async |node| {
        let node_id = node.status.as_ref().ok()?.node_id;
        let answer = client.digest(&node.addr).await?;
        let report = StatusResponse {
            node_id,
            applied_index: answer.applied_index,
            state_hash: answer.state_hash ^ answer.digest?,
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
