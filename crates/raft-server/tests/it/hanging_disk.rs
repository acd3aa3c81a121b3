//! Nodes with a disk that hangs. Only writes may wait for it.

use std::time::Duration;

use nix::sys::signal::Signal;
use raft_api::pb;
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::fault_injection::{control, in_force, laboratory};
use crate::support::{Cluster, until};

/// Starts a node whose disk hangs, and a write that waits for the disk.
async fn hanging() -> (Cluster, JoinSet<Result<tonic::Response<pb::PutResponse>, tonic::Status>>) {
    let mut cluster = Cluster::new(1);
    cluster.run(1, laboratory(&cluster, 1));
    // These writes come one after the other, so the node is idle between them.
    for _ in 0..100 {
        cluster.put("one at a time", b"value").await;
    }
    control(&cluster, 1, &json!({"generation": 1, "sync_hangs": true}));
    in_force(&cluster, 1, 1).await;
    let mut kv = cluster.kv(1).await;
    let mut put = JoinSet::new();
    put.spawn(async move {
        let request =
            pb::PutRequest { key: "never".into(), value: "acknowledged".into(), session: None };
        kv.put(request).await
    });
    (cluster, put)
}

/// The thread that sends heartbeats and answers clients does not wait for the disk, even if the
/// node was idle when the write arrived.
#[tokio::test]
async fn a_node_goes_on_while_its_disk_hangs() {
    let (cluster, _put) = hanging().await;
    // The write is in the log, and the node can report that it is not durable.
    until("the write to wait for the disk", async || {
        let status = cluster.status(1).await;
        status.commit_index < status.last_index
    })
    .await;
}

/// If the disk hangs permanently, the process exits, so that the operator notices.
#[tokio::test]
async fn a_disk_that_stops_ends_the_node() {
    let (mut cluster, mut put) = hanging().await;
    let ended = cluster.ended(1).await;
    assert_eq!(ended.code(), Some(1), "{}", cluster.log(1));
    assert!(cluster.log(1).contains("the disk has not finished a write in 5 s"));
    let put = timeout(Duration::from_secs(10), put.join_next()).await.expect("it is broken off");
    put.unwrap().unwrap().unwrap_err();
}

/// A node that cannot finish its start because the disk hangs still exits on request.
#[tokio::test]
async fn signal_ends_a_starting_node() {
    for signal in [Signal::SIGTERM, Signal::SIGINT] {
        let mut cluster = Cluster::new(1);
        control(&cluster, 1, &json!({"generation": 1, "sync_hangs": true}));
        cluster.run(1, laboratory(&cluster, 1));
        until("it to wait for its disk", async || cluster.data_dir(1).join("LOCK").exists()).await;
        cluster.signal(1, signal);
        assert_eq!(cluster.ended(1).await.code(), Some(0), "{}", cluster.log(1));
        let log = cluster.log(1);
        assert!(log.contains(&format!("{signal}: exiting during the start")), "{log}");
        assert!(!log.contains("ready"), "{log}");
    }
}
