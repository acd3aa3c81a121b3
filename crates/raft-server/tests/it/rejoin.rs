//! Members that lost their disk rejoin with the commands in their logs.

use std::process::Command;

use raft_api::pb;
use raft_api::pb::MemberRole::{self, Voter};
use test_support::{Cluster, until};

/// A node restarts with an empty data directory, unaware that it lost data. It then logs the
/// command that removes and re-adds it.
#[tokio::test]
async fn lost_disk_rejoins_with_the_logged_commands() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"value").await;
    for id in cluster.ids() {
        until("all nodes to apply the write", async || cluster.status(id).await.keys == 1).await;
    }
    cluster.kill(3);
    std::fs::remove_dir_all(cluster.data_dir(3)).unwrap();
    cluster.start(3);
    let marker = "re-add the node as a new member: ";
    until("the rejoin hint", async || cluster.log(3).contains(marker)).await;
    let command =
        format!("`raft-client set-config --file {} --reconcile`", cluster.config().display());
    cluster.wait_for_log(3, &command);

    // These two changes are what `--reconcile` does. The node keeps running meanwhile.
    set_members(&cluster, &[(1, Voter), (2, Voter)]).await;
    set_members(&cluster, &[(1, Voter), (2, Voter), (3, Voter)]).await;

    // The node counts towards a quorum again.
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

/// For a corrupt data directory, the hint contains the same commands, after the advice to restore
/// the file.
#[tokio::test]
async fn corrupt_disk_gets_rejoin_commands() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"value").await;
    let hint = hint_for_a_missing_log(&mut cluster).await;
    let dir = cluster.data_dir(1);
    let config = cluster.config();
    for command in [
        format!("move {} aside unless it is empty, and start the node with --join", dir.display()),
        format!("`raft-client set-config --file {} --reconcile`", config.display()),
    ] {
        assert!(hint.contains(&command), "{hint}");
    }
}

/// No other node has a sole member's data, so there is no cluster to rejoin.
#[tokio::test]
async fn a_corrupt_disk_of_a_single_member_needs_a_backup() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    cluster.put("key", b"value").await;
    let hint = hint_for_a_missing_log(&mut cluster).await;
    assert!(hint.contains("from a backup with `raft-server restore`"), "{hint}");
    assert!(!hint.contains("set-config") && !hint.contains("quorum"), "{hint}");
}

/// Removes the WAL of node 1. Returns the hint from its failed restart.
async fn hint_for_a_missing_log(cluster: &mut Cluster) -> String {
    cluster.kill(1);
    std::fs::remove_file(cluster.data_dir(1).join("wal/0000000000000001.log")).unwrap();
    cluster.start(1);
    assert_eq!(cluster.ended(1).await.code(), Some(2));
    let log = cluster.log(1);
    log.lines().find(|line| line.starts_with("hint: restore the file")).unwrap().to_owned()
}

/// Makes the leader adopt this configuration.
async fn set_members(cluster: &Cluster, members: &[(u64, MemberRole)]) {
    let members: Vec<_> = members.iter().map(|&(id, role)| cluster.member(id, role)).collect();
    until("the configuration", async || {
        let mut done = false;
        for id in [1, 2] {
            let members = members.clone();
            let request = pb::SetConfigurationRequest { members, expected: vec![], force: false };
            let response = cluster.management(id).await.set_configuration(request).await;
            done |= response.is_ok_and(|response| response.into_inner().header.unwrap().success);
        }
        done
    })
    .await;
}
