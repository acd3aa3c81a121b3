//! Nodes running on copied data directories, and members that move to another address.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::process::{Command, ExitStatus};
use std::time::Duration;

use nix::sys::signal::Signal;
use raft_api::pb;
use raft_api::pb::MemberRole::Voter;
use test_support::{Cluster, server, until};
use tokio::net::TcpListener;
use tokio::time::timeout;

/// Creates a cluster with the same name at other addresses, with copies of these nodes' data
/// directories.
fn copy_of(original: &Cluster, ids: &[u64]) -> Cluster {
    let copy = Cluster::new(original.ids().count());
    for &id in ids {
        let target = copy.data_dir(id);
        std::fs::create_dir_all(target.parent().unwrap()).unwrap();
        let mut command = Command::new("cp");
        let copied = command.arg("-r").arg(original.data_dir(id)).arg(target).status().unwrap();
        assert!(copied.success());
    }
    copy
}

async fn cluster_with_a_key() -> Cluster {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"value").await;
    for id in cluster.ids() {
        until("all nodes to apply the write", async || cluster.status(id).await.keys == 1).await;
    }
    cluster
}

/// Checks that a process on a copy has exited and has logged the reason and the remedy.
async fn assert_copy_exited(copy: &mut Cluster, original: &Cluster, id: u64, code: i32) {
    let status: ExitStatus = copy.ended(id).await;
    let log = copy.log(id);
    assert_eq!(status.code(), Some(code), "{log}");
    let why = format!("n{id} is already running at {}", original.peer_address(id));
    assert!(log.contains(&why) && log.contains("raft-server recover"), "{log}");
}

/// A user copies a cluster's data directories to experiment with them.
#[tokio::test]
async fn a_copy_does_not_start_beside_its_original() {
    let original = cluster_with_a_key().await;
    let mut copy = copy_of(&original, &[1, 2, 3]);
    copy.start_all();
    for id in copy.ids() {
        assert_copy_exited(&mut copy, &original, id, 2).await;
    }
    original.put("other", b"value").await;
}

/// The original node is down, and a process on a copy of its data directory offers to replace it.
/// The leader must not count its acknowledgements. When the original node starts again, the copy
/// exits.
#[tokio::test]
async fn a_copy_does_not_stand_in_for_its_original() {
    let mut original = cluster_with_a_key().await;
    original.kill(1);
    original.kill(2);
    let mut copy = copy_of(&original, &[1]);
    copy.start(1);
    let expected = format!("n1 is expected at {}", original.peer_address(1));
    until("the copy to be rejected", async || copy.log(1).contains(&expected)).await;
    assert!(copy.log(1).contains("set-config --file") && copy.log(1).contains("recover"));
    until("no leader", async || original.status(3).await.leader_id == 0).await;
    // Logging is asynchronous.
    let rejected = "refused a connection from a peer";
    until("the refusal in the log", async || original.log(3).contains(rejected)).await;

    original.start(1);
    original.put("other", b"value").await;
    assert_copy_exited(&mut copy, &original, 1, 1).await;
}

/// The copies of all nodes start first and serve clients. The original nodes do not connect to
/// them, and the copies exit.
#[tokio::test]
async fn copies_exit_when_the_originals_start() {
    let mut original = cluster_with_a_key().await;
    for id in original.ids() {
        original.kill(id);
    }
    let mut copy = copy_of(&original, &[1, 2, 3]);
    copy.start_all();
    copy.put("in the copy", b"value").await;
    original.start_all();
    original.put("in the original", b"value").await;
    assert_eq!(original.get("in the copy").await, None);
    for id in copy.ids() {
        assert_copy_exited(&mut copy, &original, id, 1).await;
    }
}

/// Copies of all data directories start while the original nodes are down, so no node can object.
/// The originals are not mistaken for copies afterwards.
#[tokio::test]
async fn copies_of_all_nodes_are_reported() {
    let mut original = cluster_with_a_key().await;
    for id in original.ids() {
        original.kill(id);
    }
    let mut copy = copy_of(&original, &[1, 2, 3]);
    copy.start_all();
    copy.leader().await;
    for id in copy.ids() {
        assert!(copy.identity(id).await.runs_on_copy, "{}", copy.log(id));
        copy.wait_for_log(id, "the data directory is a copy");
        copy.kill(id);
    }

    original.start_all();
    original.leader().await;
    for id in original.ids() {
        assert!(!original.identity(id).await.runs_on_copy);
        assert!(!original.log(id).contains("is a copy"), "{}", original.log(id));
    }
}

/// A stale copy replaces its original. The restored files may reuse the inodes of the deleted ones.
/// A renamed directory is not a copy.
#[tokio::test]
async fn a_copy_that_replaces_its_original() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    cluster.put("key", b"value").await;
    cluster.kill(1);
    let dir = cluster.data_dir(1);
    let backup = cluster.dir.path().join("backup");
    std::fs::rename(&dir, &backup).unwrap();
    std::fs::rename(&backup, &dir).unwrap();
    cluster.start(1);
    cluster.leader().await;
    assert!(!cluster.identity(1).await.runs_on_copy, "{}", cluster.log(1));
    cluster.kill(1);

    let copy = |from: &Path, to: &Path| {
        assert!(Command::new("cp").arg("-a").arg(from).arg(to).status().unwrap().success());
    };
    copy(&dir, &backup);
    std::fs::remove_dir_all(&dir).unwrap();
    copy(&backup, &dir);
    // Not every file system reuses the inode, so the test writes the new inode into `ORIGIN`.
    let origin = dir.join("ORIGIN");
    let inode = dir.join("IDENTITY").metadata().unwrap().ino();
    let text = std::fs::read_to_string(&origin).unwrap();
    let mut described: serde_json::Value = serde_json::from_str(&text).unwrap();
    described["inode"] = inode.into();
    std::fs::write(&origin, described.to_string()).unwrap();
    cluster.start(1);
    cluster.leader().await;
    assert!(cluster.identity(1).await.runs_on_copy, "{}", cluster.log(1));
    cluster.wait_for_log(1, "the data directory is a copy");
}

/// Each restore keeps the `IDENTITY` file. The node restarts or stops between the backup and the
/// restore.
#[tokio::test]
async fn a_copy_over_an_existing_directory() {
    let mut cluster = Cluster::new(1);
    let dir = cluster.data_dir(1);
    let shell = |script: &str| {
        let status = Command::new("sh").args(["-ec", script]).current_dir(&dir).status().unwrap();
        assert!(status.success(), "{script}");
    };
    let backup = "rm -rf ../backup; cp -a . ../backup";
    cluster.start(1);
    cluster.put("key", b"value").await;
    for (restore, is_copy) in [
        ("cp -a ../backup/. .", true),
        ("rm -r wal; cp -a ../backup/wal .", true),
        (": > ORIGIN", true),
        ("chmod -R u+w .; touch *", false),
    ] {
        for is_backup_live in [false, true] {
            if is_backup_live {
                shell(backup);
                cluster.stop(1);
            } else {
                cluster.kill(1);
                shell(backup);
                cluster.start(1);
                cluster.put("key", b"newer").await;
                cluster.kill(1);
            }
            shell(restore);
            cluster.start(1);
            cluster.put("key", b"value").await;
            assert_eq!(cluster.identity(1).await.runs_on_copy, is_copy, "{restore}");
        }
    }
}

/// The backup is from the lifetime of the process that crashes.
#[tokio::test]
async fn a_copy_over_the_directory_of_a_crashed_node() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    cluster.put("key", b"value").await;
    let dir = cluster.data_dir(1);
    let backup = cluster.path("backup");
    let copy = |from: &Path, to: &Path| {
        let mut command = Command::new("cp");
        assert!(command.arg("-a").arg(from.join(".")).arg(to).status().unwrap().success());
    };
    // No file may vanish while `cp` runs.
    cluster.signal(1, Signal::SIGSTOP);
    copy(&dir, &backup);
    cluster.signal(1, Signal::SIGCONT);
    let origin = |dir: &Path| std::fs::read(dir.join("ORIGIN")).unwrap();
    cluster.put("key", b"newer").await;
    until("a new ORIGIN", async || origin(&dir) != origin(&backup)).await;
    cluster.kill(1);

    copy(&backup, &dir);
    cluster.start(1);
    cluster.leader().await;
    assert!(cluster.identity(1).await.runs_on_copy, "{}", cluster.log(1));
}

/// Makes the leader of nodes 1 and 2 adopt this configuration, independently of the state of node
/// 3.
async fn set_members(cluster: &Cluster, members: Vec<pb::Member>) {
    until("the configuration", async || {
        let leader = cluster.status(1).await.leader_id;
        if !(1..=2).contains(&leader) {
            return false;
        }
        let members = members.clone();
        let request = pb::SetConfigurationRequest { members, ..Default::default() };
        let response = cluster.management(leader).await.set_configuration(request).await.unwrap();
        response.into_inner().header.unwrap().success
    })
    .await;
}

/// Changes the peer port of node 3, either in the shared cluster file or in a separate one.
fn move_third(cluster: &Cluster, file: &str) -> (std::path::PathBuf, String) {
    let address = Cluster::new(1).peer_address(1);
    let text = std::fs::read_to_string(cluster.config()).unwrap();
    let path = cluster.dir.path().join(file);
    std::fs::write(&path, text.replace(&cluster.peer_address(3), &address)).unwrap();
    (path, address)
}

/// Checks that node 3 counts towards a quorum.
async fn assert_counts(cluster: &mut Cluster) {
    let leader = cluster.leader().await;
    let other = (1..=2).find(|&id| id != leader).unwrap();
    cluster.kill(other);
    cluster.put("other", b"value").await;
}

/// The operator edits the file that all nodes read, and restarts the moved node.
#[tokio::test]
async fn a_member_is_followed_to_its_address_in_the_file() {
    let mut cluster = cluster_with_a_key().await;
    cluster.kill(3);
    move_third(&cluster, "cluster.yaml");
    cluster.start(3);
    assert_counts(&mut cluster).await;
}

/// The node moves, but the other nodes do not know its new address. They log what is missing, and
/// connect to the node once the log contains the address.
#[tokio::test]
async fn a_member_is_followed_to_its_address_in_the_log() {
    let mut cluster = cluster_with_a_key().await;
    cluster.kill(3);
    let (file, address) = move_third(&cluster, "moved.yaml");
    cluster.run(3, server(&file, 3));
    let expected = format!("n3 is expected at {}", cluster.peer_address(3));
    until("the node to be rejected", async || cluster.log(3).contains(&expected)).await;

    let member = |id: u64| pb::Member {
        id,
        peer_addr: if id == 3 { address.clone() } else { cluster.peer_address(id) },
        client_addr: cluster.client_address(id),
        role: Voter.into(),
        ..pb::Member::default()
    };
    let members: Vec<pb::Member> = cluster.ids().map(member).collect();
    set_members(&cluster, members).await;
    assert_counts(&mut cluster).await;
}

/// The members stop dialling a removed node that is down.
#[tokio::test]
async fn a_removed_node_is_left_alone() {
    let mut cluster = cluster_with_a_key().await;
    cluster.kill(3);
    let port = TcpListener::bind(cluster.peer_address(3)).await.unwrap();
    port.accept().await.unwrap();
    let member = |id| pb::Member { id, role: Voter.into(), ..pb::Member::default() };
    set_members(&cluster, vec![member(1), member(2)]).await;
    // The backoff is at most half a second.
    let silence = Duration::from_secs(2);
    until("silence", async || timeout(silence, port.accept()).await.is_err()).await;
}
