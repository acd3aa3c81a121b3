//! What clients see if a node's disk is full, or is too small for their data.

use futures_util::stream::{self, StreamExt as _};
use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::lock_client::LockClient;
use raft_api::etcd::maintenance_client::MaintenanceClient;
use raft_api::etcd::watch_client::WatchClient;
use raft_api::etcd::watch_request::RequestUnion;
use raft_api::etcd::{
    AlarmRequest, DeleteRangeRequest, LockRequest, PutRequest, WatchCreateRequest, WatchRequest,
};
use raft_api::pb::cluster_rpc_client::ClusterRpcClient;
use raft_api::pb::{self, DiskSpace};
use test_support::{Cluster, TIME_LIMIT, connect, text, until};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tonic::transport::Channel;
use tonic::{Code, Status};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;

use crate::client_connections::accepts_etcdctl;
use crate::disk_faults::SmallDisk;
use crate::removed::post;
use crate::scrape::Scrape;

/// Starts a cluster in which each node has a disk of 32 MiB, or skips the test.
fn start(nodes: usize) -> Option<(Cluster, Vec<SmallDisk>)> {
    let mut cluster = Cluster::new(nodes);
    let mount = |id| SmallDisk::mount(&cluster.data_dir(id), "size=32m");
    let disks = cluster.ids().map(mount).collect::<Option<_>>()?;
    cluster.start_all();
    Some((cluster, disks))
}

fn disk_of(disks: &[SmallDisk], id: u64) -> &SmallDisk {
    &disks[usize::try_from(id).unwrap() - 1]
}

async fn dial(cluster: &Cluster, id: u64) -> Channel {
    connect(&cluster.client_address(id)).await
}

async fn put(channel: Channel, key: String) -> Result<(), Status> {
    let put = PutRequest { key: key.into(), value: vec![7; 100_000].into(), ..Default::default() };
    KvClient::new(channel).put(put).await.map(drop)
}

/// Writes at the leader until these nodes cannot, whether or not the writes complete.
async fn exhaust(cluster: &Cluster, leader: u64, full: &[u64]) {
    let channel = dial(cluster, leader).await;
    let mut writes = JoinSet::new();
    for &id in full {
        until("the WAL to run out of space", async || {
            writes.spawn(put(channel.clone(), "key".to_owned()));
            cluster.status(id).await.disk_space() == DiskSpace::Out
        })
        .await;
    }
}

async fn health(cluster: &Cluster, id: u64) -> ServingStatus {
    let mut health = HealthClient::new(dial(cluster, id).await);
    let response = health.check(HealthCheckRequest::default()).await;
    response.map_or(ServingStatus::Unknown, |response| response.get_ref().status())
}

/// Takes a backup from this node, and checks it with `raft-server inspect`.
async fn back_up(cluster: &Cluster, id: u64) {
    let mut client = ClusterRpcClient::new(dial(cluster, id).await);
    let mut responses = client.backup(pb::BackupRequest::default()).await.unwrap().into_inner();
    let mut file = Vec::new();
    while let Some(response) = responses.message().await.unwrap() {
        assert!(response.header.is_none_or(|header| header.success));
        file.extend_from_slice(&response.data);
    }
    let path = cluster.path("backup");
    std::fs::write(&path, file).unwrap();
    let output = cluster.run_server(&["inspect", path.to_str().unwrap()]);
    assert!(output.status.success(), "{}", text(&output.stderr));
}

#[tokio::test]
async fn a_follower_turns_its_clients_away_until_it_has_space() {
    let Some((cluster, disks)) = start(3) else { return };
    cluster.put("first", b"value").await;
    let leader = cluster.leader().await;
    let full = cluster.ids().find(|&id| id != leader).unwrap();
    let create = WatchCreateRequest { key: "other".into(), ..Default::default() };
    let request = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    let mut client = WatchClient::new(dial(&cluster, full).await);
    let requests = stream::iter([request]).chain(stream::pending());
    let mut watch = client.watch(requests).await.unwrap().into_inner();
    assert!(watch.message().await.unwrap().unwrap().created);

    let lock = LockRequest { name: "lock".into(), lease: 0 };
    LockClient::new(dial(&cluster, leader).await).lock(lock.clone()).await.unwrap();
    let mut contender = LockClient::new(dial(&cluster, full).await);
    let mut waiting = JoinSet::from_iter([async move { contender.lock(lock).await }]);

    disk_of(&disks, full).fill();
    exhaust(&cluster, leader, &[full]).await;
    let ended = timeout(TIME_LIMIT, waiting.join_next()).await.unwrap().unwrap().unwrap();
    assert_eq!(ended.unwrap_err().code(), Code::Unavailable);
    let ended = timeout(TIME_LIMIT, watch.message()).await.unwrap();
    assert_eq!(ended.unwrap_err().code(), Code::Unavailable);
    assert_eq!(health(&cluster, full).await, ServingStatus::NotServing);
    assert_eq!(cluster.status(full).await.shedding_reason, "the disk is full");
    let rejected = put(dial(&cluster, full).await, "rejected".to_owned()).await;
    assert_eq!(rejected.unwrap_err().code(), Code::Unavailable);
    assert_eq!(cluster.get("rejected").await, None);
    // Patroni retries an error at the same member, and Node.js waits for a handshake forever.
    assert_eq!(post(&cluster, full, "/v3/lease/keepalive", r#"{"ID": 1}"#).await, "");
    assert!(!accepts_etcdctl(&cluster, full).await);

    disk_of(&disks, full).free();
    until("the node to serve", async || health(&cluster, full).await == ServingStatus::Serving)
        .await;
    put(dial(&cluster, full).await, "last".to_owned()).await.unwrap();
    assert_eq!(cluster.log(full).matches("turning clients away").count(), 1);
}

/// No other node is healthier, so the node keeps its clients.
#[tokio::test]
async fn a_sole_node_without_space_serves_reads_and_backups() {
    let Some((cluster, disks)) = start(1) else { return };
    cluster.put("first", b"value").await;
    disks[0].fill();
    while put(dial(&cluster, 1).await, "key".to_owned()).await.is_ok() {}
    assert_eq!(cluster.get("first").await.as_deref(), Some(&b"value"[..]));
    assert_eq!(health(&cluster, 1).await, ServingStatus::Serving);
    back_up(&cluster, 1).await;
}

#[tokio::test]
async fn a_store_stops_growing_before_its_disk_is_full() {
    let Some((cluster, _disks)) = start(1) else { return };
    grow_and_shrink(&cluster).await;
}

#[tokio::test]
async fn a_store_stops_growing_in_the_space_that_other_files_leave() {
    let mut cluster = Cluster::new(1);
    let Some(_disk) = SmallDisk::mount(&cluster.data_dir(1), "size=128m") else { return };
    cluster.start_all();
    cluster.put("first", b"value").await;
    std::fs::write(cluster.data_dir(1).join("other"), vec![1; 96 << 20]).unwrap();
    let has_noticed = async || cluster.memory(1).await.quota_bytes == 5 << 20;
    until("the node to notice the whole file", has_noticed).await;
    grow_and_shrink(&cluster).await;
}

#[tokio::test]
async fn a_wal_on_its_own_disk_limits_the_log_but_not_the_quota() {
    let mut cluster = Cluster::new(1);
    let Some(_disk) = SmallDisk::mount(&cluster.data_dir(1).join("wal"), "size=32m") else {
        return;
    };
    cluster.start_all();
    cluster.put("first", b"value").await;
    let channel = dial(&cluster, 1).await;
    for _ in 0..400 {
        put(channel.clone(), "key".to_owned()).await.unwrap();
    }
    assert_eq!(cluster.status(1).await.disk_space(), DiskSpace::Enough);
    assert!(cluster.memory(1).await.quota_bytes > 32 << 20);
    let size = Scrape::of(&cluster, 1).await.value("raft_disk_size_bytes", &[("mount", "wal")]);
    assert!((size - f64::from(32 << 20)).abs() < 1.0, "{size}");
}

/// The data takes about 60 % of the quota.
#[tokio::test]
async fn backups_leave_the_space_that_the_node_needs() {
    let mut cluster = Cluster::new(1);
    let Some(_disk) = SmallDisk::mount(&cluster.path("data"), "size=64m") else { return };
    cluster.start_all();
    cluster.put("first", b"value").await;
    let channel = dial(&cluster, 1).await;
    for key in 0..60 {
        put(channel.clone(), format!("key {key}")).await.unwrap();
    }
    let dir = cluster.path("data/backups");
    std::fs::create_dir(&dir).unwrap();
    let back_up =
        |flags: &[&str]| cluster.run_client(&[&["backup", "data/backups"], flags].concat());
    let count = || std::fs::read_dir(&dir).unwrap().count();
    for _night in 0..6 {
        let output = back_up(&["--keep", "7"]);
        assert!(output.status.success(), "{output:?}");
    }
    let kept = count();
    assert!((2..5).contains(&kept), "{kept}");

    let refusal = (0..2).map(|_| back_up(&[])).find(|output| !output.status.success()).unwrap();
    assert!(text(&refusal.stderr).contains("is on the disk of n1, and lacks"), "{refusal:?}");
    assert!(kept <= count());
    // A running node ignores small changes of the free space, but a new one measures it exactly.
    cluster.kill(1);
    cluster.start(1);
    cluster.put("first", b"again").await;
    assert!(cluster.memory(1).await.quota_bytes < 8 << 20);
    put(dial(&cluster, 1).await, "another key".to_owned()).await.unwrap();
}

/// The example in the deployment guide, at 1/32 of its size.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn the_sizes_in_the_guide_hold_the_data_and_the_default_backups() {
    const DATA_BYTES: u64 = (1 << 30) / 32;
    let mut cluster = Cluster::with(1, "  memory: 64MiB\n  history: 2MiB\n");
    let Some(_disk) = SmallDisk::mount(&cluster.path("data"), "size=640m") else { return };
    cluster.start_all();
    cluster.put("first", b"value").await;
    let quota = cluster.memory(1).await.quota_bytes;
    assert!(DATA_BYTES / 4 * 5 < quota, "{quota}");
    let channel = dial(&cluster, 1).await;
    let keys = DATA_BYTES / 100_000;
    for key in 0..keys {
        put(channel.clone(), format!("key {key}")).await.unwrap();
    }

    let dir = cluster.path("data/backups");
    std::fs::create_dir(&dir).unwrap();
    for _night in 0..9 {
        for key in 0..keys / 8 {
            put(channel.clone(), format!("key {key}")).await.unwrap();
        }
        let output = cluster.run_client(&["backup", "data/backups", "--keep", "7"]);
        assert!(output.status.success() && !text(&output.stderr).contains("warning"), "{output:?}");
    }
    assert_eq!(std::fs::read_dir(&dir).unwrap().count(), 7);
    // A new process measures the free space exactly.
    cluster.kill(1);
    cluster.start(1);
    cluster.put("first", b"again").await;
    assert_eq!(cluster.memory(1).await.quota_bytes, quota);
}

#[tokio::test]
async fn corrupt_files_make_room_for_the_data_but_quarantined_ones_stay() {
    let Some((cluster, _disks)) = start(1) else { return };
    cluster.put("first", b"value").await;
    let dir = cluster.data_dir(1);
    let corrupt = dir.join("wal/0000000000000001.log.set-aside-1");
    let quarantined = dir.join("wal/0000000000000001.log.set-aside-2");
    std::fs::write(dir.join("QUARANTINED.set-aside-2"), "diverged").unwrap();
    std::fs::write(&quarantined, "intact").unwrap();
    std::fs::write(&corrupt, vec![1; 12 << 20]).unwrap();
    let quota = async || cluster.memory(1).await.quota_bytes;
    until("the node to notice the file", async || quota().await == 3 << 20).await;
    assert!(corrupt.exists(), "the data does not need the space yet");

    let channel = dial(&cluster, 1).await;
    for key in 0..28 {
        put(channel.clone(), format!("key {key}")).await.unwrap();
    }
    until("the whole quota", async || quota().await == 5 << 20).await;
    assert!(!corrupt.exists() && quarantined.exists());
}

/// Fills a sole node that has 32 MiB of space, and makes it writable again.
async fn grow_and_shrink(cluster: &Cluster) {
    cluster.put("first", b"value").await;
    let channel = dial(cluster, 1).await;
    // Together, the log and the history of these writes would take twice the disk.
    for _ in 0..350 {
        put(channel.clone(), "key".to_owned()).await.unwrap();
    }
    let mut keys = 0;
    while put(channel.clone(), format!("key {keys}")).await.is_ok() {
        keys += 1;
    }
    assert!((45..55).contains(&keys), "{keys}");
    assert_eq!(cluster.status(1).await.disk_space(), DiskSpace::Enough);
    let alarms = async || {
        let response = MaintenanceClient::new(channel.clone()).alarm(AlarmRequest::default()).await;
        response.unwrap().into_inner().alarms.len()
    };
    assert_eq!(alarms().await, 1);

    let all = DeleteRangeRequest { key: "k".into(), range_end: "l".into(), ..Default::default() };
    KvClient::new(channel.clone()).delete_range(all).await.unwrap();
    put(channel.clone(), "key".to_owned()).await.unwrap();
    assert_eq!(alarms().await, 0);
}

#[tokio::test]
async fn the_smallest_disk_limits_the_quota() {
    let mut cluster = Cluster::new(3);
    let Some(_disk) = SmallDisk::mount(&cluster.data_dir(3), "size=32m") else { return };
    cluster.start_all();
    cluster.put("first", b"value").await;
    let channel = dial(&cluster, 1).await;
    let mut keys = 0;
    while put(channel.clone(), format!("key {keys}")).await.is_ok() {
        keys += 1;
        assert!(keys < 55, "the data does not fit on the disk of n3");
    }
    let alarms = MaintenanceClient::new(channel).alarm(AlarmRequest::default()).await.unwrap();
    assert_eq!(alarms.get_ref().alarms.len(), 1);
    let status = text(&cluster.run_client(&["status"]).stdout);
    assert!(status.contains("quota that the disk of n3 allows"), "{status}");
    let memory = text(&cluster.run_client(&["status", "--memory"]).stderr);
    assert!(memory.contains("the disk of n3 limits the cluster's quota to 5"), "{memory}");
}

#[tokio::test]
async fn a_replacement_whose_disk_is_too_small_neither_votes_nor_passes_a_health_check() {
    let mut cluster = Cluster::started(3);
    cluster.put("first", b"value").await;
    for key in 0..60 {
        cluster.put(&format!("key {key}"), &vec![7; 100_000]).await;
    }
    cluster.kill(3);
    std::fs::remove_dir_all(cluster.data_dir(3)).unwrap();
    let Some(_disk) = SmallDisk::mount(&cluster.data_dir(3), "size=32m") else { return };
    cluster.start(3);
    until("n3 to catch up", async || cluster.status(3).await.keys == 61).await;

    let refusal = text(&cluster.run_client(&["set-config", "--promote", "3"]).stderr);
    assert!(refusal.contains("the disk of n3 would lower the quota below the data"), "{refusal}");
    let status = text(&cluster.run_client(&["status"]).stdout);
    assert!(status.contains("n3 exceeds its quota"), "{status}");
    assert!(!accepts_etcdctl(&cluster, 3).await);
    cluster.put("another key", b"value").await;

    assert!(cluster.run_client(&["del", "--prefix", "key "]).status.success());
    until("the promotion", async || accepts_etcdctl(&cluster, 3).await).await;
    assert_eq!(health(&cluster, 3).await, ServingStatus::Serving);
}
