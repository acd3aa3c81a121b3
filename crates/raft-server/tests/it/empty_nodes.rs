//! A node with an empty data directory never acts as if it had the data of the cluster.

use std::process::Command;

use nix::sys::signal::Signal;
use test_support::{Cluster, connect, server, until};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;

use crate::http::get;
use crate::scrape::Scrape;

const IGNORED: &str = "the node may have lost data and does not count towards a quorum";

async fn await_log(cluster: &Cluster, id: u64, text: &str) {
    until(text, async || cluster.log(id).contains(text)).await;
}

/// Returns three nodes that have all applied a write.
async fn with_data() -> Cluster {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"value").await;
    for id in cluster.ids() {
        let has_applied = async || cluster.status(id).await.keys == 1;
        until("the write to be applied", has_applied).await;
    }
    cluster
}

fn lose_disk(cluster: &mut Cluster, id: u64) {
    cluster.kill(id);
    std::fs::remove_dir_all(cluster.data_dir(id)).unwrap();
    cluster.clear_log(id);
}

#[tokio::test]
async fn a_lone_node_logs_that_it_needs_a_quorum() {
    let mut cluster = Cluster::new(3);
    cluster.start(1);
    await_log(&cluster, 1, "1 of 3 nodes are reachable, including this one, and 2 are needed")
        .await;
    cluster.wait_for_log(1, "`raft-server --id 2`");
}

/// Even on loopback, only a node that refuses connections is excused from the first election.
#[tokio::test]
async fn two_empty_nodes_wait_for_a_frozen_third() {
    let mut cluster = with_data().await;
    let survivor = cluster.leader().await;
    let lost: Vec<u64> = cluster.ids().filter(|&id| id != survivor).collect();
    cluster.signal(survivor, Signal::SIGSTOP);
    for &id in &lost {
        lose_disk(&mut cluster, id);
    }
    for &id in &lost {
        cluster.start(id);
    }
    for &id in &lost {
        await_log(&cluster, id, &format!("n{survivor}: this node has no data")).await;
    }
    cluster.signal(survivor, Signal::SIGCONT);
    for &id in &lost {
        await_log(&cluster, id, "a peer expects a different data directory").await;
        assert_eq!(cluster.status(id).await.last_index, 0, "{}", cluster.log(id));
    }
}

/// A node starts without its disk, and is readmitted. The former directory is then no longer the
/// member's. It has data, so the leader leaves it alone.
#[tokio::test]
async fn a_replaced_directory_is_not_ready() {
    let mut cluster = with_data().await;
    let leader = cluster.leader().await;
    let lost = cluster.ids().find(|&id| id != leader).unwrap();
    let dir = cluster.data_dir(lost);
    let former = cluster.path("former");
    cluster.kill(lost);
    std::fs::rename(&dir, &former).unwrap();
    cluster.start(lost);
    until("readiness", async || {
        get(&cluster, lost, "/readyz").is_some_and(|(code, _)| code == 200)
    })
    .await;
    assert_eq!(cluster.status(lost).await.keys, 1);
    cluster.wait_for_log(leader, "readmitted a member");

    lose_disk(&mut cluster, lost);
    std::fs::rename(&former, &dir).unwrap();
    for _restart in 0..2 {
        cluster.start(lost);
        until("the node to hear a leader", async || {
            let ready = get(&cluster, lost, "/readyz");
            assert!(ready.as_ref().is_none_or(|(code, _)| *code == 503), "{ready:?}");
            ready == Some((503, IGNORED.to_owned())) && cluster.status(lost).await.leader_id != 0
        })
        .await;
        let metrics = Scrape::of(&cluster, lost).await;
        assert_eq!(
            ["raft_has_leader", "raft_is_voter"].map(|name| metrics.count(name, &[])),
            [0, 0]
        );
        let mut health = HealthClient::new(connect(&cluster.client_address(lost)).await);
        let response = health.check(HealthCheckRequest::default()).await.unwrap();
        assert_eq!(response.get_ref().status(), ServingStatus::NotServing);
        cluster.kill(lost);
    }
}

/// The first node has become a new cluster, and the others start without `--join`.
#[tokio::test]
async fn a_node_that_never_was_a_member_is_told_how_to_join() {
    let mut cluster = Cluster::with_newcomers(1, 2);
    cluster.start(1);
    cluster.put("key", b"value").await;
    cluster.kill(1);
    let first = cluster.config();
    let all = cluster.dir.path().join("next.yaml");
    let renamed = std::fs::read_to_string(&first).unwrap().replace("name: test", "name: next");
    std::fs::write(&first, renamed).unwrap();
    std::fs::write(&all, cluster.yaml("next", "")).unwrap();
    let mut recover = Command::new(env!("CARGO_BIN_EXE_raft-server"));
    recover.arg("recover").arg(cluster.data_dir(1)).arg("--config").arg(&first);
    assert!(recover.arg("--accept-data-loss").output().unwrap().status.success());
    cluster.start(1);
    cluster.put("key", b"value").await;
    for id in [2, 3] {
        cluster.run(id, server(&all, id));
    }
    for id in [2, 3] {
        await_log(&cluster, id, "the cluster already exists, and this node is not a member").await;
        assert!(!cluster.log(id).contains("was removed"), "{}", cluster.log(id));
    }
}

#[tokio::test]
async fn no_node_starts_after_a_failed_restore() {
    for (nodes, backup) in [(1, "missing"), (1, "cluster.yaml"), (3, "missing")] {
        let mut cluster = Cluster::new(nodes);
        for _attempt in 0..2 {
            let mut restore = Command::new(env!("CARGO_BIN_EXE_raft-server"));
            restore.current_dir(cluster.dir.path());
            let failed = restore.args(["restore", backup, "--id", "1"]).output().unwrap();
            assert_eq!(failed.status.code(), Some(2));
            assert!(!String::from_utf8(failed.stderr).unwrap().contains("IDENTITY"));
            cluster.start(1);
            assert_eq!(cluster.ended(1).await.code(), Some(2));
            cluster.wait_for_log(1, "did not finish there");
        }
    }
}
