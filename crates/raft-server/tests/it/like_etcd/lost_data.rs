//! A first member that lists only itself, as with kubeadm, and has lost its data directory.

use std::time::Duration;

use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::{PutRequest, RangeRequest};
use test_support::{Cluster, connect, until};

use super::members::{await_voters, join};
use super::{raft_server, restarted_member};

const CLAIM: &str = "another cluster with the same name has this node as a member";

fn start(cluster: &mut Cluster, id: u64) {
    cluster.clear_log(id);
    cluster.run(id, restarted_member(raft_server(), cluster, id));
}

fn lose_directory(cluster: &mut Cluster) {
    cluster.kill(1);
    std::fs::remove_dir_all(cluster.data_dir(1)).unwrap();
}

pub(super) async fn put(cluster: &Cluster, at: u64, value: &'static str) {
    let kv = KvClient::new(connect(&cluster.client_address(at)).await);
    let put = PutRequest { key: "k".into(), value: value.into(), ..PutRequest::default() };
    until("a write", async || kv.clone().put(put.clone()).await.is_ok()).await;
}

pub(super) async fn get(cluster: &Cluster, at: u64) -> String {
    let kv = KvClient::new(connect(&cluster.client_address(at)).await);
    let read = RangeRequest { key: "k".into(), ..RangeRequest::default() };
    let found = until("a read", async || kv.clone().range(read.clone()).await).await;
    found.get_ref().kvs.iter().map(|pair| String::from_utf8_lossy(&pair.value)).collect()
}

/// Three voters with the value `old`. The first bootstrapped the cluster alone.
pub(super) async fn grown() -> Cluster {
    let mut cluster = Cluster::new(3);
    start(&mut cluster, 1);
    await_voters(&cluster, 1, &[1]).await;
    join(&mut cluster, 1, 2, false).await;
    join(&mut cluster, 1, 3, false).await;
    await_voters(&cluster, 1, &[1, 2, 3]).await;
    put(&cluster, 1, "old").await;
    for id in [2, 3] {
        assert_eq!(get(&cluster, id).await, "old");
    }
    cluster
}

/// Causes a split brain: the first member bootstraps again while the others are down.
async fn split(cluster: &mut Cluster) {
    cluster.kill(2);
    cluster.kill(3);
    lose_directory(cluster);
    start(cluster, 1);
    assert_eq!(get(cluster, 1).await, "");
}

async fn assert_exit(cluster: &mut Cluster, code: i32, text: &str) {
    assert_eq!(cluster.ended(1).await.code(), Some(code), "{}", cluster.log(1));
    cluster.wait_for_log(1, text);
}

/// Restarts the first member without data until its peers dial it before it bootstraps. On a busy
/// machine, the peers can be too late. The member must then exit.
async fn start_until_found_by_peers(cluster: &mut Cluster) {
    loop {
        lose_directory(cluster);
        start(cluster, 1);
        cluster.wait_for_log(1, " last_index=");
        if cluster.log(1).contains("rejoining its cluster") {
            return;
        }
        assert_exit(cluster, 1, CLAIM).await;
    }
}

#[tokio::test]
async fn member_hears_its_peers_before_bootstrapping_and_rejoins() {
    let mut cluster = grown().await;
    start_until_found_by_peers(&mut cluster).await;
    assert_eq!(get(&cluster, 1).await, "old");
}

#[tokio::test]
async fn empty_member_stops_for_a_single_peer_and_does_not_start_again() {
    let mut cluster = grown().await;
    split(&mut cluster).await;
    start(&mut cluster, 2);
    assert_exit(&mut cluster, 1, CLAIM).await;
    cluster.kill(2);
    start(&mut cluster, 1);
    assert_exit(&mut cluster, 2, CLAIM).await;

    let file = cluster.data_dir(1).join("raft/CLAIMED");
    std::fs::write(&file, [0xff]).unwrap();
    start(&mut cluster, 1);
    assert_exit(&mut cluster, 2, CLAIM).await;

    std::fs::remove_file(file).unwrap();
    start(&mut cluster, 1);
    put(&cluster, 1, "new").await;
}

/// Member 2 first returns alone, so it cannot apply its log. The second cluster does not list
/// member 2, which must not conclude from this that it was removed.
#[tokio::test]
async fn member_with_data_stops_only_for_peers_with_a_leader() {
    let mut cluster = grown().await;
    split(&mut cluster).await;
    put(&cluster, 1, "new").await;
    cluster.kill(1);
    start(&mut cluster, 1);
    assert_eq!(get(&cluster, 1).await, "new");
    start(&mut cluster, 2);
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert_eq!(cluster.has_ended(2), None, "{}", cluster.log(2));
    assert_eq!(get(&cluster, 1).await, "new");

    // Member 1 is claimed, or first meets a second leader in its term. It keeps its writes.
    start(&mut cluster, 3);
    assert_exit(&mut cluster, 1, "exiting").await;
    let is_claimed = cluster.data_dir(1).join("raft/CLAIMED").exists();
    let reason = if is_claimed { CLAIM } else { "a leader has contradicted it" };
    start(&mut cluster, 1);
    assert_exit(&mut cluster, 2, reason).await;
    assert_eq!(get(&cluster, 2).await, "old");
}

#[tokio::test]
async fn restored_member_serves_alongside_its_former_peers() {
    let mut cluster = grown().await;
    lose_directory(&mut cluster);
    let snapshot = "/../raft-etcd/src/snapshot/etcd-3.5.30.db";
    let mut restore = std::process::Command::new(raft_server());
    restore.args(["restore", &format!("{}{snapshot}", env!("CARGO_MANIFEST_DIR"))]);
    restore.args(["--without-auth", "--name=m1", "--data-dir"]).arg(cluster.data_dir(1));
    restore.arg(format!("--initial-advertise-peer-urls=http://{}", cluster.peer_address(1)));
    assert!(restore.output().unwrap().status.success());
    put(&cluster, 2, "old").await;
    start(&mut cluster, 1);
    until("a peer", async || cluster.log(1).contains("that is also named")).await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    put(&cluster, 1, "new").await;
}
