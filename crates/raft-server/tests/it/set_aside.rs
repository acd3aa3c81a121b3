//! A node whose data directory is damaged sets its files aside and rejoins, but only if the other
//! members have a quorum.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use raft_admin::start::{quarantine, set_aside};
use raft_api::pb::{self, MemberRole};
use raft_replica::ReadOnlyDisk;
use test_support::{Cluster, server, skip, until, works};

const SEGMENT: &str = "wal/0000000000000001.log";
const WAITING: &str = "if the other members have a quorum";

/// Three nodes that have applied one write. Node 3 is stopped.
async fn written() -> Cluster {
    let mut cluster = Cluster::started(3);
    cluster.put("key", b"value").await;
    for id in cluster.ids() {
        until("the write", async || cluster.status(id).await.keys == 1).await;
    }
    cluster.kill(3);
    cluster.clear_log(3);
    cluster
}

/// The content of the files that hold a node's data, whether or not they are set aside.
fn files(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let dirs = [dir.to_owned(), dir.join("wal"), dir.join("snapshots")];
    let entries = dirs.iter().flat_map(|dir| fs::read_dir(dir).into_iter().flatten());
    let paths = entries.map(|entry| entry.unwrap().path()).filter(|path| {
        let is_temporary = path.extension().is_some_and(|extension| extension == "tmp");
        path.is_file() && !is_temporary && !path.ends_with("LOCK") && !path.ends_with("PEERS")
    });
    paths.map(|path| (path.clone(), fs::read(path).unwrap())).collect()
}

fn remove_wal(dir: &Path) {
    fs::remove_file(dir.join(SEGMENT)).unwrap();
}

/// Waits until node 3 has the data, and completes a quorum.
async fn await_readmission(cluster: &mut Cluster) {
    cluster.wait_for_log(3, "set the damaged files aside");
    until("the data", async || cluster.status(3).await.keys == 1).await;
    let is_voter = async || {
        let request = pb::GetConfigurationRequest {};
        let response = cluster.management(3).await.get_configuration(request).await.ok()?;
        let members = response.into_inner().members;
        members.into_iter().find(|member| member.id == 3 && member.role() == MemberRole::Voter)
    };
    until("the promotion", is_voter).await;
    cluster.put("key", b"promoted").await;
    cluster.kill(1);
    cluster.put("key", b"new").await;
}

async fn assert_rejoins_after(damage: fn(&Path)) {
    let mut cluster = written().await;
    let dir = cluster.data_dir(3);
    damage(&dir);
    let old = files(&dir);
    cluster.start(3);
    await_readmission(&mut cluster).await;
    for (path, bytes) in old {
        let kept = format!("{}.set-aside-1", path.display());
        assert!(fs::read(&kept).unwrap() == bytes, "{kept}");
    }
    assert_eq!(set_aside::count(&dir), 1);
    assert!(!cluster.log(3).contains("is a copy"), "{}", cluster.log(3));
}

/// Asserts that node 3 exits as damaged and changes nothing. Returns its hint.
async fn rejected(cluster: &mut Cluster) -> String {
    let before = files(&cluster.data_dir(3));
    let exit_file = cluster.path("exit");
    let mut command = server(&cluster.config(), 3);
    command.env("RAFT_EXIT_FILE", &exit_file);
    cluster.clear_log(3);
    cluster.run(3, command);
    assert_eq!(cluster.ended(3).await.code(), Some(2));
    assert!(fs::read_to_string(exit_file).unwrap().contains(r#""cause":"damaged""#));
    assert!(files(&cluster.data_dir(3)) == before);
    cluster.log(3).lines().find(|line| line.starts_with("hint: ")).unwrap().to_owned()
}

#[tokio::test]
async fn node_without_its_wal_rejoins() {
    assert_rejoins_after(remove_wal).await;
}

#[tokio::test]
async fn node_without_its_identity_rejoins() {
    assert_rejoins_after(|dir| fs::remove_file(dir.join("IDENTITY")).unwrap()).await;
}

#[tokio::test]
async fn node_with_a_corrupt_identity_rejoins() {
    assert_rejoins_after(|dir| fs::write(dir.join("IDENTITY"), "corrupt").unwrap()).await;
}

#[tokio::test]
async fn quarantined_node_rejoins() {
    assert_rejoins_after(|dir| quarantine::mark(dir, "diverged").unwrap()).await;
}

#[tokio::test]
async fn node_rejoins_if_its_directories_are_mount_points() {
    let mut cluster = written().await;
    let dir = cluster.data_dir(3);
    let mounted = |command: &Command| {
        let script = r#"for d in "$0" "$0/wal" "$0/snapshots"; do mount --bind "$d" "$d" || exit; done; exec "$@""#;
        let mut unshare = Command::new("unshare");
        unshare.args(["--mount", "sh", "-c", script]).arg(&dir);
        unshare.arg(command.get_program()).args(command.get_args());
        unshare
    };
    if !works(&mut mounted(&Command::new("true"))) {
        return skip("cannot mount in a private namespace");
    }
    quarantine::mark(&dir, "diverged").unwrap();
    cluster.run(3, mounted(&server(&cluster.config(), 3)));
    await_readmission(&mut cluster).await;
}

#[tokio::test]
async fn node_holds_its_lock_until_a_quorum_returns() {
    let mut cluster = written().await;
    cluster.kill(2);
    let dir = cluster.data_dir(3);
    remove_wal(&dir);
    cluster.start(3);
    cluster.wait_for_log(3, WAITING);
    assert!(ReadOnlyDisk::user(&dir).unwrap().is_some());
    assert_eq!(set_aside::count(&dir), 0);
    cluster.start(2);
    await_readmission(&mut cluster).await;
}

/// Node 1 responds, and may even believe that it still leads.
#[tokio::test]
async fn without_a_quorum_the_operator_decides() {
    let mut cluster = written().await;
    cluster.kill(2);
    let dir = cluster.data_dir(3);
    quarantine::mark(&dir, "its state\ndiverged").unwrap();
    let hint = rejected(&mut cluster).await;
    cluster.wait_for_log(3, "is quarantined: its state diverged");
    let marker = dir.join("QUARANTINED");
    for option in ["Start the other members", " recover`", &format!("delete {}", marker.display())]
    {
        assert!(hint.contains(option), "{hint}");
    }

    fs::remove_file(marker).unwrap();
    cluster.start(3);
    assert_eq!(cluster.get("key").await.as_deref(), Some(&b"value"[..]));
}

#[tokio::test]
async fn another_cluster_with_the_same_name_is_no_quorum() {
    let mut cluster = written().await;
    let dir = cluster.data_dir(3);
    let kept = cluster.path("kept");
    fs::rename(&dir, &kept).unwrap();
    for id in [1, 2] {
        cluster.kill(id);
        fs::remove_dir_all(cluster.data_dir(id)).unwrap();
    }
    cluster.start_all();
    cluster.put("other", b"value").await;
    cluster.kill(3);
    fs::remove_dir_all(&dir).unwrap();
    fs::rename(kept, &dir).unwrap();
    quarantine::mark(&dir, "diverged").unwrap();
    let hint = rejected(&mut cluster).await;
    assert!(hint.contains("another cluster with the same name"), "{hint}");
}

#[tokio::test]
async fn a_quorum_does_not_justify_touching_foreign_files_or_filling_the_disk() {
    let mut cluster = written().await;
    let dir = cluster.data_dir(3);
    remove_wal(&dir);
    let notes = dir.join("wal/notes");
    fs::write(&notes, "mine").unwrap();
    let hint = rejected(&mut cluster).await;
    assert!(hint.contains("wal/notes is not one of the node's files. Move it"), "{hint}");
    fs::remove_file(notes).unwrap();

    for generation in 1..=3 {
        fs::write(dir.join(format!("IDENTITY.set-aside-{generation}")), "old").unwrap();
    }
    let hint = rejected(&mut cluster).await;
    assert!(hint.contains("3 times: check the disk"), "{hint}");
    let command = hint.split('`').nth(1).unwrap();
    assert!(Command::new("sh").args(["-c", command]).status().unwrap().success());
    cluster.start(3);
    await_readmission(&mut cluster).await;
}

#[tokio::test]
async fn sole_member_fails_without_waiting() {
    let mut cluster = Cluster::started(1);
    cluster.put("key", b"value").await;
    cluster.kill(1);
    remove_wal(&cluster.data_dir(1));
    cluster.start(1);
    assert_eq!(cluster.ended(1).await.code(), Some(2));
    let log = cluster.log(1);
    assert!(log.contains("from a backup with `raft-server restore`"), "{log}");
    assert!(!log.contains(WAITING), "{log}");
}

/// `recover` and `reset` keep the old directory, with its set-aside files.
#[tokio::test]
async fn offline_commands_keep_the_files() {
    let mut cluster = written().await;
    let dir = cluster.data_dir(3);
    quarantine::mark(&dir, "diverged").unwrap();
    cluster.start(3);
    await_readmission(&mut cluster).await;
    cluster.kill(2);
    cluster.kill(3);
    let run = |args: &[&str]| {
        let output = cluster.run_server(args);
        assert!(output.status.success(), "{output:?}");
    };
    run(&["inspect", "data/n3"]);
    run(&["reset", "--id", "3"]);
    assert_eq!(set_aside::count(&dir), 1);

    let copy = cluster.path("data/copy");
    assert!(Command::new("cp").arg("-a").args([&dir, &copy]).status().unwrap().success());
    let node = "nodes: [{id: 3, peer: '127.0.0.1:1', client: '127.0.0.1:2'}]";
    for (name, args) in [
        ("n3", &["reset", "--id", "3"][..]),
        ("copy", &["recover", "data/copy", "--accept-data-loss"]),
    ] {
        let storage = format!("storage: {{dir: data/{name}, segment: 1MiB}}");
        fs::write(cluster.config(), format!("cluster: {{name: new}}\n{node}\n{storage}\n"))
            .unwrap();
        run(args);
    }
    let dirs = fs::read_dir(cluster.path("data")).unwrap().map(|entry| entry.unwrap().path());
    assert_eq!(dirs.map(|dir| set_aside::count(&dir)).sum::<usize>(), 2);
}
