//! Disk fault injection. The disks lose unsynced data when the process exits, and fail on demand.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use assert_cmd::Command as Run;
use nix::sys::signal::Signal;
use raft_api::pb;
use raft_api::pb::kv_client::KvClient;
use serde_json::{Value, json};
use test_support::{Cluster, Permit, is_gone, server, until, within};
use tokio::task::JoinSet;
use tonic::Code;
use tonic::transport::Channel;

/// Returns the directory with the control files of a node.
fn control_dir(cluster: &Cluster, id: u64) -> PathBuf {
    cluster.dir.path().join(format!("lab{id}"))
}

/// The command of a node whose disk takes faults from [`control`].
pub(crate) fn with_simulated_disk(cluster: &Cluster, id: u64) -> Command {
    let mut command = server(&cluster.config(), id);
    command.arg("--debug-faults").arg(control_dir(cluster, id));
    command
}

/// Sets the faults of a node's disk. [`await_control`] waits until the node applies them.
pub(crate) fn control(cluster: &Cluster, id: u64, control: &Value) {
    let dir = control_dir(cluster, id);
    std::fs::create_dir_all(&dir).unwrap();
    std::fs::write(dir.join("control.json.new"), control.to_string()).unwrap();
    std::fs::rename(dir.join("control.json.new"), dir.join("control.json")).unwrap();
}

/// Reads the counters of a node's simulated disk.
pub(crate) fn ledger(cluster: &Cluster, id: u64) -> Value {
    let bytes = std::fs::read(control_dir(cluster, id).join("ledger.json")).unwrap();
    assert_eq!(bytes.len(), 1024);
    serde_json::from_slice(&bytes).unwrap()
}

/// Waits until the node has applied the control file with this generation.
pub(crate) async fn await_control(cluster: &Cluster, id: u64, generation: u64) {
    until("the control file to take effect", async || {
        ledger(cluster, id)["generation"] == generation
    })
    .await;
}

/// Sets new keys until the node exits or rejects a write. Returns the acknowledged keys.
async fn write_until_gone(
    mut kv: KvClient<Channel>,
    writer: u64,
    value_bytes: usize,
) -> Vec<String> {
    let mut acknowledged = Vec::new();
    loop {
        let key = format!("{writer}/{}", acknowledged.len());
        let value = vec![b'v'; value_bytes].into();
        let put = pb::PutRequest { key: key.clone().into(), value, session: None };
        match kv.put(put).await {
            Ok(done) => {
                assert!(done.into_inner().header.unwrap().success);
                acknowledged.push(key);
            }
            Err(status) if is_gone(&status) || status.code() == Code::ResourceExhausted => {
                return acknowledged;
            }
            Err(status) => panic!("{status:?}"),
        }
    }
}

/// Writes to a cluster until all nodes are killed, and returns the acknowledged keys.
async fn write_until_power_loss(cluster: &mut Cluster) -> Vec<String> {
    let leader = cluster.leader().await;
    let mut writers = JoinSet::new();
    for writer in 0..8 {
        writers.spawn(write_until_gone(cluster.kv(leader).await, writer, 700));
    }
    until("some writes", async || cluster.status(leader).await.entries_persisted > 512).await;
    for id in cluster.ids() {
        cluster.signal(id, Signal::SIGSTOP);
    }
    for id in cluster.ids() {
        cluster.kill(id);
    }
    let acknowledged = writers.join_all().await.concat();
    assert!(!acknowledged.is_empty());
    acknowledged
}

/// Counts the acknowledged keys that the cluster does not have.
pub(crate) async fn lost(cluster: &Cluster, acknowledged: &[String]) -> usize {
    cluster.put("barrier", b"passed").await;
    let mut kv = cluster.kv(cluster.leader().await).await;
    let mut found = BTreeMap::new();
    let mut start = Vec::new();
    loop {
        let range = pb::RangeRequest { start: start.into(), ..pb::RangeRequest::default() };
        let range = kv.range(range).await.unwrap().into_inner();
        found.extend(range.pairs.into_iter().map(|pair| (pair.key, pair.value)));
        if !range.more {
            break;
        }
        start = found.keys().next_back().unwrap().to_vec();
        start.push(0);
    }
    acknowledged.iter().filter(|key| !found.contains_key(key.as_bytes())).count()
}

/// All nodes lose power at the same time, twice, and no acknowledged write is lost.
async fn survives(size: usize, writeback: f64) {
    let more = "raft: {snapshot: {entries: 300, trailing: 100}}\n";
    let mut cluster = Cluster::with(size, more);
    for round in 0..2 {
        for id in cluster.ids() {
            control(&cluster, id, &json!({"generation": 7, "writeback": writeback, "seed": round}));
            cluster.run(id, with_simulated_disk(&cluster, id));
        }
        let acknowledged = write_until_power_loss(&mut cluster).await;
        for id in cluster.ids() {
            let ledger = ledger(&cluster, id);
            assert!(ledger["generation"] == 7 && ledger["syncs"].as_u64().unwrap() > 0, "{ledger}");
            cluster.run(id, with_simulated_disk(&cluster, id));
        }
        assert_eq!(lost(&cluster, &acknowledged).await, 0, "of {}", acknowledged.len());
        for id in cluster.ids() {
            cluster.kill(id);
        }
    }
    cluster.wait_for_log(1, "fault injection is enabled");
}

#[tokio::test]
async fn power_loss_of_a_single_node_keeps_acknowledged_writes() {
    survives(1, 0.0).await;
}

#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn power_loss_of_all_nodes_keeps_acknowledged_writes() {
    let _permit = Permit::load();
    survives(3, 0.3).await;
}

/// The node waits for slow fsyncs however long they take, and resumes when the fault is cleared.
#[tokio::test]
async fn slow_syncs_only_take_longer() {
    let fault = json!({"generation": 1, "slow_sync_ms": [600_000, 600_000]});
    assert_writes_wait(&fault, &["unsynced_bytes", "syncs_slowed"]).await;
}

/// While an fsync hangs, no write is acknowledged, because its data could still be lost.
#[tokio::test]
async fn a_sync_that_hangs_acknowledges_nothing() {
    assert_writes_wait(&json!({"generation": 1, "sync_hangs": true}), &["unsynced_bytes"]).await;
}

/// Checks that a node acknowledges nothing while this fault applies, and continues afterwards.
/// The fault must raise the ledger's counters in `evidence`.
async fn assert_writes_wait(fault: &Value, evidence: &[&str]) {
    let mut cluster = Cluster::new(1);
    cluster.run(1, with_simulated_disk(&cluster, 1));
    cluster.put("before", b"value").await;
    control(&cluster, 1, fault);
    await_control(&cluster, 1, 1).await;
    let mut kv = cluster.kv(1).await;
    let put = pb::PutRequest { key: "a".into(), value: "b".into(), session: None };
    let mut put = JoinSet::from_iter([async move { kv.put(put).await }]);
    for &counter in evidence {
        until(counter, async || ledger(&cluster, 1)[counter].as_u64().unwrap() > 0).await;
    }
    let early = tokio::time::timeout(Duration::from_millis(300), put.join_next()).await;
    assert!(early.is_err(), "acknowledged before it was durable: {early:?}");
    control(&cluster, 1, &json!({"generation": 2}));
    within(put.join_next()).await.unwrap().unwrap().unwrap();
    cluster.put("after", b"value").await;
    assert_eq!(cluster.get("a").await.as_deref(), Some(&b"b"[..]));
}

/// A node exits after a failed fsync, and keeps all acknowledged writes.
#[tokio::test]
async fn a_failed_fsync_is_fatal() {
    let mut cluster = Cluster::new(1);
    cluster.run(1, with_simulated_disk(&cluster, 1));
    cluster.put("key", b"value").await;
    // The node may exit before a client writes, because it prepares the next segment in the
    // background.
    let kv = cluster.kv(1).await;
    control(&cluster, 1, &json!({"generation": 1, "sync_error": true}));
    await_control(&cluster, 1, 1).await;
    let acknowledged = write_until_gone(kv, 1, 700).await;
    assert_eq!(acknowledged, [""; 0]);
    assert_eq!(cluster.ended(1).await.code(), Some(1));
    cluster.wait_for_log(1, "(os error 5); exiting");
    assert!(ledger(&cluster, 1)["syncs_failed"].as_u64().unwrap() > 0);
    control(&cluster, 1, &json!({"generation": 2}));
    cluster.run(1, with_simulated_disk(&cluster, 1));
    assert_eq!(cluster.get("key").await.as_deref(), Some(&b"value"[..]));
}

/// A node with a full disk rejects only writes, until space is freed.
#[tokio::test]
async fn a_full_disk_rejects_until_there_is_space() {
    let mut cluster = Cluster::new(1);
    cluster.run(1, with_simulated_disk(&cluster, 1));
    cluster.put("key", b"value").await;
    control(&cluster, 1, &json!({"generation": 1, "full": true}));
    await_control(&cluster, 1, 1).await;
    let acknowledged = write_until_gone(cluster.kv(1).await, 1, 10_000).await;
    assert_eq!(cluster.status(1).await.disk_space(), pb::DiskSpace::Short);
    assert!(ledger(&cluster, 1)["refused_full"].as_u64().unwrap() > 0);
    control(&cluster, 1, &json!({"generation": 2}));
    cluster.put("later", b"value").await;
    assert_eq!(lost(&cluster, &acknowledged).await, 0);
}

/// A bit flip in the middle of the WAL prevents startup.
#[tokio::test]
async fn flipped_bit_prevents_startup() {
    let mut cluster = Cluster::new(1);
    cluster.run(1, with_simulated_disk(&cluster, 1));
    for key in ["a", "b", "c"] {
        cluster.put(key, b"value").await;
    }
    cluster.kill(1);
    let flip = json!({"file": "wal/0000000000000001.log", "offset": 1030, "bits": 4});
    control(&cluster, 1, &json!({"generation": 1, "read_flip": flip}));
    cluster.run(1, with_simulated_disk(&cluster, 1));
    assert_eq!(cluster.ended(1).await.code(), Some(2), "{}", cluster.log(1));
    cluster.wait_for_log(1, "is corrupt at byte 1024");
    assert!(ledger(&cluster, 1)["reads_flipped"].as_u64().unwrap() > 0);
}

/// An invalid control file prevents startup. A running node ignores it.
#[tokio::test]
async fn invalid_control_file_is_rejected() {
    let mut cluster = Cluster::new(1);
    let table = [
        ("{", "control.json: EOF while parsing an object at line 1 column 1"),
        ("[]", "control.json: invalid type: sequence"),
        ("{}", "control.json: `generation` is missing"),
        (r#"{"generation": 1, "ful": true}"#, "control.json: unknown key `ful`"),
        (
            r#"{"generation": 1, "full": 1}"#,
            "control.json: invalid type: integer `1`, expected a boolean",
        ),
        (
            r#"{"generation": 1, "slow_sync_ms": [2, 1]}"#,
            "control.json: `slow_sync_ms` cannot be [2,1]",
        ),
    ];
    std::fs::create_dir_all(control_dir(&cluster, 1)).unwrap();
    for (text, why) in table {
        std::fs::write(control_dir(&cluster, 1).join("control.json"), text).unwrap();
        let output = Run::from_std(with_simulated_disk(&cluster, 1)).output().unwrap();
        let stderr = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(2), "{stderr}");
        assert!(stderr.contains("error: --debug-faults ") && stderr.contains(why), "{stderr}");
        assert!(stderr.contains("\nhint: "), "{stderr}");
    }
    control(&cluster, 1, &json!({"generation": 1}));
    cluster.run(1, with_simulated_disk(&cluster, 1));
    cluster.put("key", b"value").await;
    control(&cluster, 1, &json!({"generation": 2, "nonsense": true}));
    until("the control file to be rejected", async || ledger(&cluster, 1)["rejected"] == 1).await;
    assert_eq!(ledger(&cluster, 1)["generation"], 1);
    cluster.wait_for_log(1, "unknown key `nonsense`: the injected faults are unchanged");
    cluster.put("key", b"value").await;
}
