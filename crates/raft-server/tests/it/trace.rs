//! The steps of an election, as the nodes report them.

use raft_api::pb::cluster_rpc_client::ClusterRpcClient;
use raft_api::pb::{GetTraceRequest, GetTraceResponse};

use crate::support::{Cluster, connect, until};

async fn trace(cluster: &Cluster, id: u64) -> GetTraceResponse {
    let mut client = ClusterRpcClient::new(connect(&cluster.client_address(id)).await);
    client.get_trace(GetTraceRequest {}).await.unwrap().into_inner()
}

#[tokio::test]
async fn only_observed_nodes_record_their_steps() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"value").await;
    let old = cluster.leader().await;
    let others: Vec<u64> = cluster.ids().filter(|id| *id != old).collect();
    for &id in &others {
        assert_eq!(trace(&cluster, id).await.steps, [], "nobody has observed the first election");
    }
    cluster.kill(old);
    let steps = async || {
        let mut steps = trace(&cluster, others[0]).await.steps;
        steps.extend(trace(&cluster, others[1]).await.steps);
        steps.sort_by_key(|step| step.mono_us);
        steps
    };
    until("a commit", async || steps().await.iter().any(|it| it.kind == "first_commit")).await;
    let steps = steps().await;
    let mut kinds = steps.iter().map(|step| &*step.kind);
    for kind in ["pre_vote_request", "pre_vote", "vote_request", "vote", "leader", "first_commit"] {
        assert!(kinds.any(|it| it == kind), "no {kind} in its place: {steps:?}");
    }
    let entries = trace(&cluster, cluster.leader().await).await.entries;
    assert_eq!(entries.iter().filter(|entry| entry.is_command).count(), 1, "{entries:?}");
}
