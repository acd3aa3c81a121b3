//! Changed peer URLs in the flags are followed, and stale ones are not.

use raft_api::etcd::MemberUpdateRequest;
use raft_api::etcd::cluster_client::ClusterClient;
use test_support::{Cluster, connect, until};

use super::lost_data::{get, put};
use super::members::await_voters;
use super::{member, raft_server, start};

/// Three members with the value `old`, and unused addresses for them.
async fn written() -> (Cluster, Cluster) {
    let cluster = start(raft_server(), 3, &[]).await;
    await_voters(&cluster, 1, &[1, 2, 3]).await;
    put(&cluster, 1, "old").await;
    (cluster, Cluster::new(3))
}

fn peer_url(cluster: &Cluster, id: u64) -> String {
    format!("http://{}", cluster.peer_address(id))
}

async fn update(cluster: &Cluster, id: u64, url: String) {
    let client = ClusterClient::new(connect(&cluster.client_address(1)).await);
    let request = MemberUpdateRequest { id, peer_ur_ls: vec![url] };
    until("the update", async || client.clone().member_update(request.clone()).await.is_ok()).await;
}

#[tokio::test]
async fn all_members_move_with_their_flags() {
    let (mut old, mut new) = written().await;
    for id in old.ids() {
        old.kill(id);
    }
    std::fs::rename(old.path("data"), new.path("data")).unwrap();
    // The move outlasts a restart, although the membership still has the old addresses.
    for _ in 0..2 {
        for id in new.ids() {
            new.kill(id);
        }
        for id in new.ids() {
            new.run(id, member(raft_server(), &new, id));
        }
        for id in new.ids() {
            assert_eq!(get(&new, id).await, "old");
        }
    }
    new.wait_for_log(1, "`etcdctl member update 2 --peer-urls URL`");
    for id in new.ids() {
        update(&new, id, peer_url(&new, id)).await;
    }
    await_voters(&new, 1, &[1, 2, 3]).await;
}

#[tokio::test]
async fn stale_flags_work_after_member_update() {
    let (mut cluster, spare) = written().await;
    let url = peer_url(&spare, 3);
    update(&cluster, 3, url.clone()).await;
    let file = cluster.data_dir(3).join("cluster.yaml");
    let has_new_address =
        async || std::fs::read_to_string(&file).unwrap().contains(&spare.peer_address(3));
    until("the cluster file", has_new_address).await;
    for id in cluster.ids() {
        cluster.kill(id);
    }

    let mut moved = member(raft_server(), &cluster, 3);
    moved.args(["--listen-peer-urls", &url]);
    cluster.run(3, moved);
    cluster.run(1, member(raft_server(), &cluster, 1));
    put(&cluster, 3, "new").await;
    cluster.wait_for_log(3, &format!("its peer address remains {}", spare.peer_address(3)));
}
