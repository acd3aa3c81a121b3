//! A node survives file descriptor exhaustion, and reports a machine-readable exit cause.

use std::process::Command;

use nix::sys::signal::Signal;
use raft_api::pb;
use rustix::process::{Pid, Resource, Rlimit, getrlimit, prlimit};
use serde_json::{Value, json};
use test_support::{Cluster, server, until};

use crate::fault_injection::{control, with_simulated_disk};

/// Starts node 1 with an exit file, and with logging disabled.
fn start_reporting(cluster: &mut Cluster, mut command: Command) {
    command.env("RAFT_EXIT_FILE", cluster.dir.path().join("exit")).env("RUST_LOG", "off");
    cluster.run(1, command);
}

/// Waits for node 1 to exit, and returns its exit code and the reported cause.
async fn exit(cluster: &mut Cluster) -> (Option<i32>, Value) {
    let code = cluster.ended(1).await.code();
    let report = std::fs::read(cluster.dir.path().join("exit")).unwrap();
    let report: Value = serde_json::from_slice(&report).unwrap_or_default();
    (code, report["cause"].clone())
}

fn limit_files(cluster: &Cluster, current: Option<u64>) {
    let limit = Rlimit { current, ..getrlimit(Resource::Nofile) };
    prlimit(Pid::from_raw(cluster.pid(1).as_raw()), Resource::Nofile, limit).unwrap();
}

/// The writes need new WAL segments while the node cannot open files. The node waits instead of
/// exiting.
#[tokio::test]
async fn a_node_waits_for_file_descriptors() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    cluster.put("key", b"value").await;
    let mut kv = cluster.kv(1).await;
    let put = pb::PutRequest { key: "key".into(), value: vec![7; 200_000].into(), session: None };
    kv.put(put.clone()).await.unwrap();
    limit_files(&cluster, Some(3));
    let write = async {
        for _ in 0..30 {
            let response = kv.put(put.clone()).await.unwrap().into_inner();
            assert!(response.header.unwrap().success);
        }
    };
    let release = async {
        let waits = async || cluster.log(1).contains("waiting for a free file descriptor");
        until("the node to need a descriptor", waits).await;
        limit_files(&cluster, getrlimit(Resource::Nofile).maximum);
    };
    tokio::join!(write, release);
    assert_eq!(cluster.has_ended(1), None);
}

#[tokio::test]
async fn the_exit_file_reports_the_cause() {
    let mut cluster = Cluster::new(1);
    let command = with_simulated_disk(&cluster, 1);
    start_reporting(&mut cluster, command);
    cluster.put("key", b"value").await;
    // The node may exit before the next write, because it also syncs in the background.
    let mut kv = cluster.kv(1).await;
    control(&cluster, 1, &json!({"generation": 1, "sync_error": true}));
    let put = pb::PutRequest { key: "key".into(), value: "value".into(), session: None };
    while kv.put(put.clone()).await.is_ok() {}
    assert_eq!(exit(&mut cluster).await, (Some(1), json!("disk_error")));

    let config = cluster.config();
    start_reporting(&mut cluster, server(&config, 1));
    cluster.put("key", b"value").await;
    cluster.signal(1, Signal::SIGTERM);
    assert_eq!(exit(&mut cluster).await, (Some(0), Value::Null), "the earlier cause is gone");

    start_reporting(&mut cluster, server(&config, 9));
    assert_eq!(exit(&mut cluster).await, (Some(2), json!("other")));

    std::fs::write(cluster.data_dir(1).join("IDENTITY"), "something else").unwrap();
    start_reporting(&mut cluster, server(&config, 1));
    assert_eq!(exit(&mut cluster).await, (Some(2), json!("damaged")));
}

#[tokio::test]
async fn the_exit_file_does_not_overwrite_other_content() {
    let mut cluster = Cluster::new(1);
    let path = cluster.dir.path().join("exit");
    let config = cluster.config();
    std::fs::write(&path, "something else").unwrap();
    start_reporting(&mut cluster, server(&config, 9));
    assert_eq!(cluster.ended(1).await.code(), Some(2));
    assert_eq!(std::fs::read_to_string(&path).unwrap(), "something else");
}

/// A few idle clients would otherwise use up the descriptors that the WAL needs.
#[tokio::test]
async fn a_node_does_not_start_with_too_few_file_descriptors() {
    let mut cluster = Cluster::new(1);
    cluster.start_with_descriptors(1, 48);
    assert_eq!(cluster.ended(1).await.code(), Some(2));
    assert!(
        cluster.log(1).contains("the open file limit is 48, but must be at least 64"),
        "{}",
        cluster.log(1)
    );
}
