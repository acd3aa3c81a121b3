//! Nodes with a hung disk. Only writes may block on it.

use nix::sys::signal::Signal;
use raft_api::pb;
use raft_sdk::internal::health::{Problem, replication_problems};
use raft_sdk::{Client, Options};
use serde_json::json;
use test_support::{Cluster, TIME_LIMIT, until};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::fault_injection::{await_control, control, with_simulated_disk};
use crate::http::{await_response, get};
use crate::scrape::Scrape;

const STALLED: &str = "the disk has stalled";

type PendingPut = JoinSet<Result<tonic::Response<pb::PutResponse>, tonic::Status>>;

/// Starts a node with a hung disk, and a write that blocks on it.
async fn hanging() -> (Cluster, PendingPut) {
    let mut cluster = Cluster::new(1);
    cluster.run(1, with_simulated_disk(&cluster, 1));
    // These writes are sequential, so the node is idle between them.
    for _ in 0..100 {
        cluster.put("one at a time", b"value").await;
    }
    control(&cluster, 1, &json!({"generation": 1, "sync_hangs": true}));
    await_control(&cluster, 1, 1).await;
    let put = start_put(&cluster, 1).await;
    (cluster, put)
}

async fn start_put(cluster: &Cluster, id: u64) -> PendingPut {
    let mut kv = cluster.kv(id).await;
    let request = pb::PutRequest { key: "waiting".into(), value: "value".into(), session: None };
    JoinSet::from_iter([async move { kv.put(request).await }])
}

async fn assert_done(put: &mut PendingPut) {
    let ended = timeout(TIME_LIMIT, put.join_next()).await.expect("the write completes");
    assert!(ended.unwrap().unwrap().unwrap().into_inner().header.unwrap().success);
}

async fn disk_wait(cluster: &Cluster, id: u64) -> f64 {
    Scrape::of(cluster, id).await.value("raft_disk_wait_seconds", &[])
}

/// The thread that sends heartbeats and serves clients does not block on the disk, even if the node
/// was idle when the write arrived.
#[tokio::test]
async fn a_node_stays_responsive_while_its_disk_hangs() {
    let (cluster, _put) = hanging().await;
    // The write is in the log, and the node can report that it is not durable.
    until("the write to wait for the disk", async || {
        let status = cluster.status(1).await;
        status.commit_index < status.last_index
    })
    .await;
}

/// A node reports a long stall, and completes the pending write when the disk recovers.
#[tokio::test]
async fn a_node_waits_for_its_disk() {
    let (cluster, mut put) = hanging().await;
    await_response(&cluster, 1, "/readyz", 503, STALLED).await;
    assert_eq!(get(&cluster, 1, "/livez"), Some((200, "ok".to_owned())));
    assert!(disk_wait(&cluster, 1).await >= 5.0);
    let address = cluster.client_address(1);
    let client = Client::new(Options::new([&*address]));
    assert!(until("a report", async || client.diagnostics(&address).await).await.is_disk_stalled);
    assert!(cluster.get("one at a time").await.is_some());
    assert!(put.try_join_next().is_none());

    control(&cluster, 1, &json!({"generation": 2}));
    assert_done(&mut put).await;
    await_response(&cluster, 1, "/readyz", 200, "ok").await;
    until("the metric to fall", async || disk_wait(&cluster, 1).await < 5.0).await;
    for line in ["the disk has not finished a write in 5 s", "the disk has recovered"] {
        until(line, async || cluster.log(1).contains(line)).await;
    }
}

/// While all disks are stalled, the leader stays, because no other node is better. Once only its
/// disk is stalled, it transfers leadership. The write that was pending throughout succeeds.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn a_cluster_survives_a_stall_of_all_disks() {
    // A busy machine must not cause an election.
    let mut cluster = Cluster::with(3, "raft: {election_timeout: 400-800ms}");
    for id in cluster.ids() {
        cluster.run(id, with_simulated_disk(&cluster, id));
    }
    cluster.put("before", b"value").await;
    let leader = cluster.leader().await;
    for id in cluster.ids() {
        control(&cluster, id, &json!({"generation": 1, "sync_hangs": true}));
        await_control(&cluster, id, 1).await;
    }
    let mut put = start_put(&cluster, leader).await;
    for id in cluster.ids() {
        await_response(&cluster, id, "/readyz", 503, STALLED).await;
    }
    assert_eq!(cluster.leader().await, leader);
    let earlier = cluster.status(leader).await;
    until("a report of the stall", async || {
        let problems = replication_problems(&[&cluster.status(leader).await], &[&earlier]);
        problems == [Problem::DiskStalled { node: leader }]
    })
    .await;
    for id in cluster.ids() {
        assert!(!cluster.log(id).contains("turning clients away"), "no node is healthier");
    }

    for id in cluster.ids().filter(|&id| id != leader) {
        control(&cluster, id, &json!({"generation": 2}));
    }
    assert_done(&mut put).await;
    until("another leader", async || cluster.leader().await != leader).await;
    control(&cluster, leader, &json!({"generation": 2}));
    await_response(&cluster, leader, "/readyz", 200, "ok").await;
}

/// A stalled disk does not block shutdown, and the pending write is not acknowledged.
#[tokio::test]
async fn signal_stops_a_node_with_a_hung_disk() {
    let (mut cluster, mut put) = hanging().await;
    until("the write to wait", async || disk_wait(&cluster, 1).await > 0.0).await;
    cluster.signal(1, Signal::SIGTERM);
    assert_eq!(cluster.ended(1).await.code(), Some(0), "{}", cluster.log(1));
    let put = timeout(TIME_LIMIT, put.join_next()).await.expect("the write is aborted");
    assert!(
        !put.unwrap().unwrap().is_ok_and(|response| response.into_inner().header.unwrap().success)
    );
}

/// A node whose startup is blocked by a hung disk still exits on a signal.
#[tokio::test]
async fn signal_stops_a_starting_node() {
    for signal in [Signal::SIGTERM, Signal::SIGINT] {
        let mut cluster = Cluster::new(1);
        control(&cluster, 1, &json!({"generation": 1, "sync_hangs": true}));
        cluster.run(1, with_simulated_disk(&cluster, 1));
        until("the node to block on its disk", async || cluster.data_dir(1).join("LOCK").exists())
            .await;
        cluster.signal(1, signal);
        assert_eq!(cluster.ended(1).await.code(), Some(0), "{}", cluster.log(1));
        let log = cluster.log(1);
        assert!(log.contains(&format!("{signal}: exiting during startup")), "{log}");
        assert!(!log.contains("ready"), "{log}");
    }
}
