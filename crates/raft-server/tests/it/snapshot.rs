//! Resumable InstallSnapshot transfers to a lagging follower while processes are killed.

use std::fs::DirEntry;
use std::process::{Command, Stdio};
use std::time::Duration;

use test_support::{Cluster, Permit, server, until};
use tokio::time::sleep;

/// The number of 1 MiB values. Their transfer takes long enough to be interrupted.
const VALUES: u64 = 48;
const MIB: u64 = 1 << 20;

/// After a restart, the node resumes a transfer from the end of its staging file.
#[tokio::test]
async fn a_transfer_resumes_after_the_receiver_was_killed() {
    let (mut cluster, behind) = one_is_behind().await;
    let size = snapshot_size(&cluster, cluster.leader().await);
    // The kernel kills the node when its staging file reaches 5 MiB, however fast the transfer is.
    let node = server(&cluster.config(), behind);
    let mut shell = Command::new("sh");
    shell.args(["-c", "ulimit -c 0; ulimit -f 10240; exec \"$@\"", "sh"]);
    shell.arg(node.get_program()).args(node.get_args()).stdin(Stdio::null()).stdout(Stdio::null());
    cluster.run(behind, shell);
    assert_eq!(cluster.ended(behind).await.code(), None, "{}", cluster.log(behind));
    let before = recorded_bytes(&cluster, behind);
    assert!(3 * MIB <= before, "only the last chunk may lack its record, but {before} have one");
    cluster.start(behind);
    let after_restart = received_all(&cluster, behind).await;
    assert!(before + after_restart < size, "{before} and then {after_restart} of {size}");
}

/// The sender of a snapshot is killed. If the next leader has the same snapshot, the node requests
/// only the rest.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn a_transfer_resumes_after_the_sender_was_killed() {
    let _permit = Permit::load();
    let (mut cluster, behind) = one_is_behind().await;
    let leader = cluster.leader().await;
    let size = snapshot_size(&cluster, leader);
    let held = cluster.status(leader).await.snapshot_index;
    cluster.start(behind);
    let before = staged_some(&cluster, behind).await;
    cluster.kill(leader);
    cluster.start(leader);
    let all = received_all(&cluster, behind).await;
    // Snapshots are staggered, so the next leader may have a different one. The node has then
    // received part of the first snapshot and all of the second.
    if cluster.status(behind).await.snapshot_index != held {
        let other = snapshot_size(&cluster, behind);
        assert!(all < size + other, "{all} of {size} and then {other}");
        return;
    }
    // The node's counter was not reset. A restarted transfer would have added the whole snapshot.
    assert!(all < size + before, "{before} and then {all} of {size}");
}

/// Starts three nodes and stops one. The other nodes compact the part of the log that it needs.
/// Their snapshots end at the same entry, so any of them can lead.
async fn one_is_behind() -> (Cluster, u64) {
    let more = "raft: {snapshot: {entries: 1000000, bytes: 32MiB, trailing: 1}}\n";
    let mut cluster = Cluster::with(3, more);
    cluster.start_all();
    cluster.put("key", b"value").await;
    let leader = cluster.leader().await;
    let behind = cluster.ids().find(|&id| id != leader).unwrap();
    cluster.kill(behind);
    let value = vec![7; usize::try_from(MIB).unwrap()];
    for number in 0..VALUES {
        cluster.put(&format!("key {number}"), &value).await;
    }
    for id in cluster.ids().filter(|&id| id != behind) {
        until("a snapshot", async || cluster.status(id).await.snapshot_index > 0).await;
        // A node whose first snapshot was early may still be writing its second.
        let dir = cluster.data_dir(id).join("snapshots");
        let is_finished = |file: DirEntry| file.path().extension() == Some("snap".as_ref());
        until("no snapshot in progress", async || {
            dir.read_dir().unwrap().flatten().all(is_finished)
        })
        .await;
    }
    (cluster, behind)
}

/// The size of a node's newest snapshot file. A few bytes belong to its header.
fn snapshot_size(cluster: &Cluster, id: u64) -> u64 {
    let files = std::fs::read_dir(cluster.data_dir(id).join("snapshots")).unwrap();
    files.map(|file| file.unwrap().metadata().unwrap().len()).max().unwrap()
}

/// The size of a node's staging file. More chunks may be queued for the disk.
fn staged_bytes(cluster: &Cluster, id: u64) -> u64 {
    let path = cluster.data_dir(id).join("snapshots/incoming.part");
    path.metadata().map_or(0, |file| file.len())
}

/// The number of staged bytes whose checksum records are written. A SIGKILL between a chunk and its
/// record leaves a whole chunk that must be sent again.
fn recorded_bytes(cluster: &Cluster, id: u64) -> u64 {
    const RECORD_BYTES: u64 = 24;
    let path = cluster.data_dir(id).join("snapshots/incoming.pieces");
    path.metadata().unwrap().len() / RECORD_BYTES * MIB
}

/// Waits until the node has written a part of the snapshot, and returns the number of bytes.
async fn staged_some(cluster: &Cluster, id: u64) -> u64 {
    let mut management = cluster.management(id).await;
    loop {
        let staged = staged_bytes(cluster, id);
        if 4 * MIB <= staged {
            return staged;
        }
        let request = raft_api::pb::StatusRequest::default();
        let status = management.status(request).await.unwrap().into_inner();
        assert_eq!(status.snapshot_index, 0, "the transfer was too fast to interrupt");
        sleep(Duration::from_millis(1)).await;
    }
}

/// Waits until the node has caught up, and returns the bytes received since startup.
async fn received_all(cluster: &Cluster, id: u64) -> u64 {
    until("the node to catch up", async || cluster.status(id).await.keys == VALUES + 1).await;
    cluster.status(id).await.snapshot_bytes_received
}
