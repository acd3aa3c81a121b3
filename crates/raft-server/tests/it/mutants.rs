//! Mutation testing: each mutant takes effect in real processes, so chaos tests can find it. The
//! mutants exist only in a copy of the sources, where `scripts/lab-mutants` runs these tests.

use std::process::Command;

use raft_api::pb;
use serde_json::json;
use test_support::{Cluster, server, until};

use crate::fault_injection::{await_control, control, ledger, lost, with_simulated_disk};
use crate::inspect;

/// Enables a mutant in the command.
fn with_mutant(mut command: Command, name: &str) -> Command {
    command.env("RAFT_MUTANT", name);
    command
}

fn start_all(cluster: &mut Cluster, mutant: &str) {
    for id in cluster.ids() {
        let command = with_mutant(server(&cluster.config(), id), mutant);
        cluster.run(id, command);
    }
}

async fn put(cluster: &Cluster, id: u64, key: &str) -> bool {
    let put = pb::PutRequest { key: key.to_owned().into(), value: "v".into(), session: None };
    let done = cluster.kv(id).await.put(put).await;
    done.is_ok_and(|done| done.into_inner().header.unwrap().success)
}

/// Appends to a key as the first write of a session. A retry must not append again.
async fn append_once(cluster: &Cluster, id: u64, session: u64) {
    let command = raft_kv::Command::Append { key: "log".into(), data: "x".into() };
    let session = Some(pb::Session { id: session, sequence: 1, first_outstanding: 1 });
    let request = pb::ProposeRequest { data: command.encode(), session };
    let done = cluster.management(id).await.propose(request).await.unwrap().into_inner();
    assert!(done.success, "{done:?}");
}

async fn open_session(cluster: &Cluster, id: u64) -> u64 {
    let mut client = cluster.management(id).await;
    client.open_session(pb::OpenSessionRequest {}).await.unwrap().into_inner().session_id
}

#[tokio::test]
#[ignore = "only for the copy of the sources with deliberate bugs"]
async fn mutant_acknowledges_an_uncommitted_write() {
    let mut cluster = Cluster::new(3);
    start_all(&mut cluster, "a write is acknowledged when it is proposed");
    cluster.put("key", b"value").await;
    let leader = cluster.leader().await;
    for id in cluster.ids().filter(|&id| id != leader) {
        cluster.kill(id);
    }
    assert!(put(&cluster, leader, "lost").await);
    cluster.kill(leader);
    for id in cluster.ids().filter(|&id| id != leader) {
        cluster.start(id);
    }
    assert_eq!(cluster.get("lost").await, None);
}

#[tokio::test]
#[ignore = "only for the copy of the sources with deliberate bugs"]
async fn mutant_reads_without_a_quorum() {
    let mut cluster = Cluster::new(3);
    start_all(&mut cluster, "a leader answers reads without contacting a majority");
    cluster.put("key", b"value").await;
    let leader = cluster.leader().await;
    for id in cluster.ids().filter(|&id| id != leader) {
        cluster.kill(id);
    }
    let request = pb::GetRequest { key: "key".into(), consistency: 0 };
    let read = cluster.kv(leader).await.get(request).await.unwrap().into_inner();
    assert!(read.header.unwrap().success, "the mutant needs no quorum");
}

#[tokio::test]
#[ignore = "only for the copy of the sources with deliberate bugs"]
async fn mutant_omits_session_results_from_the_snapshot() {
    let mut cluster = Cluster::with(1, "raft: {snapshot: {entries: 10, trailing: 1}}\n");
    start_all(&mut cluster, "a snapshot does not contain the answers of sessions");
    cluster.leader().await;
    let session = open_session(&cluster, 1).await;
    append_once(&cluster, 1, session).await;
    for number in 0..30 {
        cluster.put(&format!("{number}"), b"value").await;
    }
    append_once(&cluster, 1, session).await;
    assert_eq!(cluster.get("log").await.as_deref(), Some(&b"x"[..]), "still deduplicated");
    until("a snapshot", async || {
        inspect::json(&cluster.data_dir(1))["log"]["snapshot"]["index"].as_u64() > Some(5)
    })
    .await;
    cluster.kill(1);
    start_all(&mut cluster, "a snapshot does not contain the answers of sessions");
    cluster.leader().await;
    append_once(&cluster, 1, session).await;
    assert_eq!(cluster.get("log").await.as_deref(), Some(&b"xx"[..]), "the retry is applied again");
}

#[tokio::test]
#[ignore = "only for the copy of the sources with deliberate bugs"]
async fn mutant_keeps_session_results_only_on_the_leader() {
    let mut cluster = Cluster::new(3);
    start_all(&mut cluster, "only the node that received a write remembers its answer");
    cluster.put("key", b"value").await;
    let leader = cluster.leader().await;
    let session = open_session(&cluster, leader).await;
    append_once(&cluster, leader, session).await;
    assert_eq!(cluster.get("log").await.as_deref(), Some(&b"x"[..]));
    cluster.kill(leader);
    let next = cluster.leader().await;
    append_once(&cluster, next, session).await;
    assert_eq!(cluster.get("log").await.as_deref(), Some(&b"xx"[..]), "the retry is applied again");
}

#[tokio::test]
#[ignore = "only for the copy of the sources with deliberate bugs"]
async fn mutant_loses_its_snapshot_in_a_power_loss() {
    let mut cluster = Cluster::with(1, "raft: {snapshot: {entries: 10, trailing: 1}}\n");
    let command = with_mutant(with_simulated_disk(&cluster, 1), "a snapshot is not synced");
    cluster.run(1, command);
    for number in 0..30 {
        cluster.put(&format!("{number}"), b"value").await;
    }
    until("log compaction", async || {
        inspect::json(&cluster.data_dir(1))["log"]["snapshot"]["index"].as_u64().unwrap_or(0) > 0
    })
    .await;
    cluster.kill(1);
    assert!(ledger(&cluster, 1)["unsynced_bytes"].as_u64().unwrap() > 0);
    let command = with_simulated_disk(&cluster, 1);
    cluster.run(1, command);
    // The WAL has only one segment, so it still holds every entry.
    until("a repair", async || cluster.log(1).contains("rebuilt the snapshot from the WAL")).await;
}

/// Corrupts a byte in the middle of a node's WAL, and starts the node with a mutant.
async fn start_corrupted(mutant: &str) -> Cluster {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    for key in ["one", "two", "three"] {
        cluster.put(key, b"value").await;
    }
    cluster.kill(1);
    let segment = cluster.data_dir(1).join("wal/0000000000000001.log");
    let mut bytes = std::fs::read(&segment).unwrap();
    let at = bytes.windows(3).position(|window| window == b"two").unwrap();
    let value = at + bytes[at..].windows(5).position(|window| window == b"value").unwrap();
    bytes[value] = b'V';
    std::fs::write(&segment, bytes).unwrap();
    start_all(&mut cluster, mutant);
    cluster
}

#[tokio::test]
#[ignore = "only for the copy of the sources with deliberate bugs"]
async fn mutant_ignores_checksums() {
    let cluster = start_corrupted("the log's checksums are not checked").await;
    assert_eq!(cluster.get("two").await.as_deref(), Some(&b"Value"[..]));
}

#[tokio::test]
#[ignore = "only for the copy of the sources with deliberate bugs"]
async fn mutant_truncates_a_corrupt_log() {
    let cluster = start_corrupted("damage in the middle of the log is truncated").await;
    assert_eq!(cluster.get("one").await.as_deref(), Some(&b"value"[..]));
    assert_eq!(cluster.get("three").await, None);
}

#[tokio::test]
#[ignore = "only for the copy of the sources with deliberate bugs"]
async fn mutant_ignores_a_failed_sync() {
    let mut cluster = Cluster::new(1);
    let command = with_mutant(with_simulated_disk(&cluster, 1), "a failed sync is ignored");
    cluster.run(1, command);
    cluster.put("before", b"value").await;
    // No other sync may be in progress, because the thread that prepares segments would report the
    // error. The next segment is not needed yet.
    until("all data to be synced", async || {
        let ledger = ledger(&cluster, 1);
        ledger["unsynced_bytes"] == 0 && ledger["unsynced_names"] == 0
    })
    .await;
    control(&cluster, 1, &json!({"generation": 1, "sync_error": true}));
    await_control(&cluster, 1, 1).await;
    assert!(put(&cluster, 1, "lost").await);
    cluster.kill(1);
    control(&cluster, 1, &json!({"generation": 2}));
    let command = with_simulated_disk(&cluster, 1);
    cluster.run(1, command);
    assert_eq!(cluster.get("before").await.as_deref(), Some(&b"value"[..]));
    assert_eq!(cluster.get("lost").await, None);
}

/// The mutant acknowledges writes before they are durable. A power loss destroys them, so fault
/// injection would reveal the bug.
#[tokio::test]
#[ignore = "only for the copy of the sources with deliberate bugs"]
async fn mutant_without_sync_loses_writes() {
    let mut cluster = Cluster::new(3);
    for id in cluster.ids() {
        let command = with_mutant(
            with_simulated_disk(&cluster, id),
            "nodes acknowledge entries before they are synced",
        );
        cluster.run(id, command);
    }
    cluster.put("before", b"value").await;
    // No write may be in flight when the slow fsyncs start.
    for id in cluster.ids() {
        until("all nodes to catch up", async || cluster.status(id).await.keys == 1).await;
        control(&cluster, id, &json!({"generation": 1, "slow_sync_ms": [600_000, 600_000]}));
        await_control(&cluster, id, 1).await;
    }
    cluster.put("one", b"value").await;
    cluster.put("two", b"value").await;
    let acknowledged = ["one".to_owned(), "two".to_owned()];
    for id in cluster.ids() {
        cluster.kill(id);
        let ledger = ledger(&cluster, id);
        assert!(ledger["unsynced_bytes"].as_u64().unwrap() > 0, "{ledger}");
    }
    for id in cluster.ids() {
        control(&cluster, id, &json!({"generation": 2}));
        cluster.run(id, with_simulated_disk(&cluster, id));
    }
    assert_eq!(lost(&cluster, &acknowledged).await, 2);
    assert_eq!(cluster.get("before").await.as_deref(), Some(&b"value"[..]));
}
