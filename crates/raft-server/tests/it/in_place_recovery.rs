//! In-place recovery: a new cluster reuses the old one's data directories, and its cluster file
//! with a new name.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Output};

use test_support::{Cluster, until};

use crate::inspect::{all_files, json};

/// A snapshot of an older cluster, which serves as a backup.
fn backup() -> String {
    let golden = "../raft-replica/tests/golden/kv/level3-rules1/snapshots";
    let dir = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join(golden);
    all_files(&dir).pop().unwrap().0.to_str().unwrap().to_owned()
}

fn run(cluster: &Cluster, arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_raft-server"));
    command.current_dir(&cluster.dir);
    command.args(arguments).output().unwrap()
}

/// Returns the output of a command that must succeed.
fn done(cluster: &Cluster, arguments: &[&str]) -> String {
    let output = run(cluster, arguments);
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Returns the error of a command that must fail without modifying node data.
fn rejected(cluster: &Cluster, arguments: &[&str]) -> String {
    let data = cluster.dir.path().join("data");
    let before = all_files(&data);
    let output = run(cluster, arguments);
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    assert!(all_files(&data) == before, "{arguments:?} modified a file");
    String::from_utf8(output.stderr).unwrap()
}

/// Three stopped nodes of the cluster `test` with one key, and a cluster file that names the
/// cluster `next`.
async fn renamed() -> Cluster {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("old", b"value").await;
    for id in cluster.ids() {
        until("the key", async || cluster.status(id).await.keys == 1).await;
    }
    for id in cluster.ids() {
        cluster.kill(id);
    }
    fs::write(cluster.config(), cluster.yaml("next", "")).unwrap();
    cluster
}

#[tokio::test]
async fn reset_keeps_the_old_data_and_the_nodes_form_no_cluster() {
    let mut cluster = renamed().await;
    let old = json(&cluster.data_dir(2))["identity"].clone();
    let printed = done(&cluster, &["reset", "--id", "2"]);
    let kept =
        printed.lines().find_map(|line| line.strip_prefix("The old data directory is kept as "));
    assert_eq!(json(kept.unwrap().as_ref())["identity"], old);
    fs::remove_dir_all(cluster.data_dir(3)).unwrap();
    done(&cluster, &["reset", "--id", "3"]);

    // They are a majority, and start without --join.
    for id in [2, 3] {
        cluster.start(id);
        until("the node to wait", async || cluster.log(id).contains("waiting to join")).await;
    }
}

#[tokio::test]
async fn reset_leaves_the_data_of_its_cluster_and_of_a_running_node() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    cluster.put("key", b"value").await;
    let printed = done(&cluster, &["reset", "--id", "1"]);
    assert!(printed.contains("nothing was changed"), "{printed}");

    fs::write(cluster.config(), cluster.yaml("next", "")).unwrap();
    let output = run(&cluster, &["reset", "--id", "1"]);
    assert!(String::from_utf8_lossy(&output.stderr).contains("is in use by"), "{output:?}");
    cluster.kill(1);
    assert!(rejected(&cluster, &["reset", "--id", "7"]).contains("node 7 is not in"));

    fs::write(cluster.config(), cluster.yaml("test", "")).unwrap();
    cluster.start(1);
    assert_eq!(cluster.get("key").await.unwrap(), b"value");
}

#[tokio::test]
async fn reset_corrects_an_earlier_reset_with_a_wrong_id() {
    let cluster = renamed().await;
    done(&cluster, &["reset", "--id", "3"]);
    fs::remove_dir_all(cluster.data_dir(2)).unwrap();
    fs::rename(cluster.data_dir(3), cluster.data_dir(2)).unwrap();
    done(&cluster, &["reset", "--id", "2"]);
    assert_eq!(json(&cluster.data_dir(2))["identity"]["node"], 2);
}

/// With the same file on all machines, two nodes could otherwise each bootstrap a cluster.
#[tokio::test]
async fn only_the_first_node_of_the_file_gets_the_data() {
    let cluster = renamed().await;
    let recover = ["recover", "data/n2", "--accept-data-loss"];
    assert!(rejected(&cluster, &recover).contains("must list node 2 first"));
    done(&cluster, &["reset", "--id", "3"]);
    let error = rejected(&cluster, &["restore", &backup(), "--id", "3"]);
    assert!(error.contains("must list node 3 first"), "{error}");

    let file = cluster.yaml("next", "");
    let mut lines: Vec<&str> = file.lines().collect();
    let first = lines.iter().position(|line| line.contains("{id: 1,")).unwrap();
    lines.swap(first, first + 1);
    fs::write(cluster.config(), lines.join("\n")).unwrap();
    assert!(done(&cluster, &recover).starts_with("n2 is now the only member"));
}

#[tokio::test]
async fn recovery_is_idempotent_and_keeps_later_writes() {
    let mut cluster = renamed().await;
    let recover = ["recover", "data/n1", "--accept-data-loss"];
    done(&cluster, &recover);
    assert!(done(&cluster, &recover).contains("nothing was changed"));
    cluster.start(1);
    cluster.put("new", b"value").await;
    cluster.kill(1);
    assert!(done(&cluster, &recover).contains("nothing was changed"));
    cluster.start(1);
    until("both keys", async || cluster.status(1).await.keys == 2).await;
}

#[tokio::test]
async fn restore_replaces_a_directory_only_until_its_node_has_served() {
    let mut cluster = renamed().await;
    let backup = backup();
    let restore = ["restore", &backup, "--id", "1"];
    assert!(rejected(&cluster, &restore).contains("raft-server reset"));

    done(&cluster, &["reset", "--id", "1"]);
    cluster.start(1);
    until("the node to wait", async || cluster.log(1).contains("waiting to join")).await;
    cluster.kill(1);
    done(&cluster, &restore);
    rejected(&cluster, &["restore", "cluster.yaml", "--id", "1"]);
    let printed = done(&cluster, &restore);
    let (_, kept) = printed.lines().find_map(|line| line.split_once(" is kept as ")).unwrap();
    assert_eq!(json(kept.as_ref())["identity"]["cluster_name"], "next", "restore deletes nothing");

    cluster.start(1);
    cluster.put("new", b"value").await;
    cluster.kill(1);
    assert!(!cluster.log(1).contains("is a copy"), "{}", cluster.log(1));
    assert!(rejected(&cluster, &restore).contains("already exists"));
}
