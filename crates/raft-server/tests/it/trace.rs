//! The steps of an election, as the nodes report them.

use raft_api::pb::cluster_rpc_client::ClusterRpcClient;
use raft_api::pb::{ElectionTrace, GetMessageTraceRequest, TraceMessage};
use test_support::{Cluster, connect, until};

async fn trace(cluster: &Cluster, id: u64) -> ElectionTrace {
    let mut client = ClusterRpcClient::new(connect(&cluster.client_address(id)).await);
    let response = client.get_message_trace(GetMessageTraceRequest::default()).await;
    response.unwrap().into_inner().trace.unwrap()
}

async fn messages(cluster: &Cluster, id: u64, all: bool) -> Vec<TraceMessage> {
    let mut client = ClusterRpcClient::new(connect(&cluster.client_address(id)).await);
    let request = GetMessageTraceRequest { all };
    client.get_message_trace(request).await.unwrap().into_inner().messages
}

#[tokio::test]
async fn a_node_records_heartbeats_only_on_request() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"value").await;
    assert_eq!(messages(&cluster, 1, false).await, [], "nobody has observed the node");
    for _ in 0..10 {
        cluster.put("key", b"value").await;
    }
    let some = messages(&cluster, 1, true).await;
    assert!(some.iter().any(|message| message.kind == "append"), "{some:?}");
    assert!(some.iter().all(|message| message.kind != "heartbeat"), "{some:?}");
    for first in &some {
        let link =
            |message: &TraceMessage| (message.from, message.to, message.term, message.kind.clone());
        let equal = some.iter().filter(|message| link(message) == link(first));
        assert!(first.kind != "append" || equal.count() <= 3, "{some:?}");
    }
    let has_response =
        |all: Vec<TraceMessage>| all.iter().any(|message| message.kind == "heartbeat_answer");
    until("a heartbeat", async || has_response(messages(&cluster, 1, true).await)).await;
}

/// A node can decide an election right after its restart, before its observer has connected again.
#[tokio::test]
async fn restarted_node_records_its_steps_before_the_first_request() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"value").await;
    let leader = cluster.leader().await;
    let follower = cluster.ids().find(|id| *id != leader).unwrap();
    cluster.kill(follower);
    cluster.put("key", b"without the follower").await;
    let leader = cluster.leader().await;
    cluster.kill(leader);

    // The next leader needs both running nodes.
    cluster.start(leader);
    cluster.put("key", b"after the election").await;
    let steps = trace(&cluster, leader).await.steps;
    assert!(steps.iter().any(|step| step.kind == "vote" || step.kind == "leader"), "{steps:?}");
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
    until("a commit", async || steps().await.iter().any(|step| step.kind == "first_commit")).await;
    let steps = steps().await;
    let mut kinds = steps.iter().map(|step| &*step.kind);
    for kind in ["pre_vote_request", "pre_vote", "vote_request", "vote", "leader", "first_commit"] {
        assert!(kinds.any(|found| found == kind), "{kind} is missing or out of order: {steps:?}");
    }
    let entries = trace(&cluster, cluster.leader().await).await.entries;
    assert_eq!(entries.iter().filter(|entry| entry.is_command).count(), 1, "{entries:?}");
}
