//! Members that lost their disk, or part of their log, rejoin by themselves.

use std::process::Command;

use test_support::{Cluster, until};

/// A node restarts with an empty data directory, unaware that it lost data.
#[tokio::test]
async fn a_node_that_lost_its_disk_is_readmitted() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"value").await;
    for id in cluster.ids() {
        until("all nodes to apply the write", async || cluster.status(id).await.keys == 1).await;
    }
    cluster.kill(3);
    std::fs::remove_dir_all(cluster.data_dir(3)).unwrap();
    cluster.start(3);
    until("the readmission", async || {
        let status = cluster.status(3).await;
        status.keys == 1 && !status.is_in_doubt && status.readmitting.is_empty()
    })
    .await;

    // Once the promotion is committed, the node counts towards a quorum again.
    cluster.put("key", b"value").await;
    let leader = cluster.leader().await;
    let other = (1..=2).find(|&id| id != leader).unwrap();
    cluster.kill(other);
    cluster.put("other", b"value").await;
    assert_eq!(cluster.get("key").await.as_deref(), Some(&b"value"[..]));
}

/// A node is restarted with an older copy of its data directory, while the leader knows which
/// entries it had before. Both log this once, even without new writes, and the node catches up.
#[tokio::test]
async fn a_node_on_an_older_copy_of_its_disk_catches_up() {
    let more = "raft: {snapshot: {entries: 4, trailing: 1}}\n";
    let mut cluster = Cluster::with(3, more);
    cluster.start_all();
    for number in 0..10 {
        cluster.put(&format!("before {number}"), b"value").await;
    }
    let leader = cluster.leader().await;
    let victim = cluster.ids().find(|&id| id != leader).unwrap();
    until("a snapshot", async || cluster.status(victim).await.snapshot_index > 0).await;
    cluster.kill(victim);
    let copy = cluster.data_dir(victim).with_extension("copy");
    let is_done = |command: &mut Command| command.status().unwrap().success();
    assert!(is_done(Command::new("cp").arg("-r").arg(cluster.data_dir(victim)).arg(&copy)));
    cluster.start(victim);
    for number in 0..10 {
        cluster.put(&format!("after {number}"), b"value").await;
    }
    let has_confirmed = async || {
        let status = cluster.status(leader).await;
        let peer = status.peers.iter().find(|peer| peer.id == victim);
        peer.is_some_and(|peer| peer.match_index == status.last_index)
    };
    until("the node to catch up", has_confirmed).await;
    cluster.kill(victim);
    std::fs::remove_dir_all(cluster.data_dir(victim)).unwrap();
    std::fs::rename(&copy, cluster.data_dir(victim)).unwrap();
    cluster.start(victim);

    let message = "its data directory is new or a stale copy";
    until("the warning", async || cluster.log(victim).contains(message)).await;
    let last_index = cluster.status(leader).await.last_index;
    until("the lost entries", async || last_index <= cluster.status(victim).await.applied_index)
        .await;
    assert_eq!(cluster.log(victim).matches(message).count(), 1, "{}", cluster.log(victim));
    assert_eq!(cluster.log(leader).matches("disk fault").count(), 1, "{}", cluster.log(leader));
}
