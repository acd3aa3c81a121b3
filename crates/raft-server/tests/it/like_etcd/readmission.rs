//! Members with etcd's flags return under their old IDs after they have lost their data.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use raft_admin::start::{quarantine, set_aside};
use test_support::{Cluster, until};

use super::lost_data::{get, grown, put};
use super::members::{await_removal, await_voters};
use super::{member, raft_server, restarted_member, start};

fn member_in_state(cluster: &Cluster, slot: u64, state: &str) -> Command {
    let mut command = member(raft_server(), cluster, slot);
    command.args(["--initial-cluster-state", state]);
    command
}

/// Waits until the member has the value `old` and its former ID, and completes a quorum.
async fn await_readmission(cluster: &mut Cluster, slot: u64, ids: &[u64]) {
    assert_eq!(get(cluster, slot).await, "old");
    cluster.wait_for_log(slot, "published this member");
    assert_eq!(await_voters(cluster, slot, &[1, 2, 3]).await, ids);
    let other = slot % 3 + 1;
    cluster.kill(other);
    put(cluster, slot, "old").await;
    cluster.run(other, restarted_member(raft_server(), cluster, other));
    assert_eq!(get(cluster, other).await, "old");
}

async fn wipe_with_either_state(mut cluster: Cluster) {
    put(&cluster, 1, "old").await;
    let ids = await_voters(&cluster, 1, &[1, 2, 3]).await;
    for (slot, state) in [(2, "new"), (3, "existing")] {
        cluster.kill(slot);
        fs::remove_dir_all(cluster.data_dir(slot)).unwrap();
        cluster.clear_log(slot);
        cluster.run(slot, member_in_state(&cluster, slot, state));
        await_readmission(&mut cluster, slot, &ids).await;
    }
}

#[tokio::test]
async fn wiped_initial_members_are_readmitted() {
    wipe_with_either_state(start(raft_server(), 3, &[]).await).await;
}

#[tokio::test]
async fn wiped_added_members_are_readmitted() {
    wipe_with_either_state(grown().await).await;
}

/// Only the cluster file tells the member its ID and its peers.
#[tokio::test]
async fn added_member_without_its_identity_is_readmitted() {
    let mut cluster = grown().await;
    let ids = await_voters(&cluster, 1, &[1, 2, 3]).await;
    cluster.kill(2);
    let dir = cluster.data_dir(2).join("raft");
    fs::remove_file(dir.join("IDENTITY")).unwrap();
    cluster.clear_log(2);
    cluster.run(2, restarted_member(raft_server(), &cluster, 2));
    await_readmission(&mut cluster, 2, &ids).await;
    assert_eq!(set_aside::count(&dir), 1);
}

fn first(cluster: &Cluster) -> Command {
    restarted_member(raft_server(), cluster, 1)
}

fn copy_directory(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-a").args([from, to]).status().unwrap().success());
}

/// Three voters with the value `old`, and a copy of the first from when it was alone.
async fn grown_with_a_stale_copy() -> (Cluster, PathBuf) {
    let mut cluster = Cluster::new(3);
    cluster.run(1, first(&cluster));
    put(&cluster, 1, "stale").await;
    cluster.stop(1);
    let copy = cluster.path("copy");
    copy_directory(&cluster.data_dir(1), &copy);
    cluster.run(1, first(&cluster));
    put(&cluster, 1, "old").await;
    for slot in [2, 3] {
        super::members::join(&mut cluster, 1, slot, false).await;
    }
    await_voters(&cluster, 1, &[1, 2, 3]).await;
    (cluster, copy)
}

fn restore_first_member(cluster: &mut Cluster, copy: &Path) {
    cluster.kill(1);
    fs::remove_dir_all(cluster.data_dir(1)).unwrap();
    copy_directory(copy, &cluster.data_dir(1));
    cluster.clear_log(1);
}

/// With the third member down, the second has no leader that would reach the copy first.
#[tokio::test]
async fn restored_first_member_consults_the_peers_that_dial_it() {
    let (mut cluster, copy) = grown_with_a_stale_copy().await;
    assert_eq!(get(&cluster, 2).await, "old");
    cluster.kill(3);
    // On a busy machine, the peer can dial too late.
    let has_not_elected_itself = async || {
        restore_first_member(&mut cluster, &copy);
        cluster.run(1, first(&cluster));
        cluster.wait_for_log(1, "starting election");
        tokio::time::sleep(Duration::from_millis(500)).await;
        !cluster.log(1).contains("became the leader")
    };
    until("a start without a second cluster", has_not_elected_itself).await;
    cluster.run(3, restarted_member(raft_server(), &cluster, 3));
    assert_eq!(get(&cluster, 1).await, "old");
}

/// Nothing tells the copy of the other members, so it leads alone. Its list does not contain them.
#[tokio::test]
async fn restored_first_member_removes_no_intact_member() {
    let (mut cluster, copy) = grown_with_a_stale_copy().await;
    assert_eq!(get(&cluster, 2).await, "old");
    cluster.kill(2);
    cluster.kill(3);
    restore_first_member(&mut cluster, &copy);
    cluster.run(1, first(&cluster));
    assert_eq!(get(&cluster, 1).await, "stale");

    cluster.run(2, restarted_member(raft_server(), &cluster, 2));
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert_eq!(cluster.has_ended(2), None, "{}", cluster.log(2));
    cluster.run(3, restarted_member(raft_server(), &cluster, 3));
    assert_eq!(get(&cluster, 2).await, "old");
}

/// The directory dates from when the member was alone, so it knows no peer.
#[tokio::test]
async fn quarantined_first_member_asks_the_peers_that_dial_it() {
    let (mut cluster, copy) = grown_with_a_stale_copy().await;
    let ids = await_voters(&cluster, 1, &[1, 2, 3]).await;
    restore_first_member(&mut cluster, &copy);
    quarantine::mark(&cluster.data_dir(1).join("raft"), "a second leader").unwrap();
    // On a busy machine, the peers can dial too late. A service manager then retries.
    let has_set_aside = async || {
        if cluster.running().all(|slot| slot != 1) || cluster.has_ended(1).is_some() {
            cluster.run(1, first(&cluster));
        }
        cluster.log(1).contains("set the damaged files aside")
    };
    until("the recovery", has_set_aside).await;
    await_readmission(&mut cluster, 1, &ids).await;
}

#[tokio::test]
async fn removed_member_does_not_return_without_its_data() {
    let mut cluster = start(raft_server(), 3, &[]).await;
    await_voters(&cluster, 1, &[1, 2, 3]).await;
    cluster.kill(3);
    await_removal(&cluster, 1, 3).await;
    await_voters(&cluster, 2, &[1, 2]).await;
    fs::remove_dir_all(cluster.data_dir(3)).unwrap();
    for state in ["new", "existing"] {
        cluster.clear_log(3);
        cluster.run(3, member_in_state(&cluster, 3, state));
        assert_eq!(cluster.ended(3).await.code(), Some(2));
        cluster.wait_for_log(3, "has no member at");
    }
}
