//! Disaster recovery with `raft-server recover`: two of three disks are permanently lost, and the
//! cluster continues from the third.

use std::fs::Permissions;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::atomic::{AtomicU64, Ordering};

use raft_api::pb;
use test_support::{Cluster, Permit, can_chown, until};

use crate::inspect::{all_files, json};

fn recover(dir: &Path, config: &Path, more: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_raft-server"));
    command.arg("recover").arg(dir).arg("--config").arg(config).args(more).output().unwrap()
}

/// Returns the error and the hint of a rejected recovery.
fn rejected(dir: &Path, config: &Path, more: &[&str]) -> (String, String) {
    let Output { status, stdout: _, stderr } = recover(dir, config, more);
    let stderr = String::from_utf8(stderr).unwrap();
    assert_eq!(status.code(), Some(2), "{stderr}");
    let mut lines = stderr.lines();
    let error = lines.next().and_then(|line| line.strip_prefix("error: "));
    let hint = lines.next().and_then(|line| line.strip_prefix("hint: "));
    (error.unwrap().to_owned(), hint.unwrap_or_default().to_owned())
}

const YES: &str = "--accept-data-loss";

/// Writes a cluster file with only the first node and the same directories.
fn new_file(cluster: &Cluster, name: &str) -> PathBuf {
    let all = cluster.yaml(name, "");
    let only = |line: &&str| !line.contains("{id: ") || line.contains("{id: 1,");
    let path = cluster.dir.path().join("new.yaml");
    std::fs::write(&path, all.lines().filter(only).collect::<Vec<_>>().join("\n")).unwrap();
    path
}

/// An older backup keeps its state machine version, and `restore` explains how to upgrade.
#[test]
fn restoring_an_old_backup_suggests_an_upgrade() {
    let cluster = Cluster::new(1);
    let old =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../raft-replica/tests/golden/kv/level3-rules1");
    let backup = all_files(&old.join("snapshots")).pop().unwrap().0;
    assert_eq!(json(&backup)["rules"], 1);
    let mut command = Command::new(env!("CARGO_BIN_EXE_raft-server"));
    command.arg("restore").arg(backup).args(["--id", "1", "--config"]).arg(cluster.config());
    let done = command.output().unwrap();
    assert!(done.status.success() && done.stdout.ends_with(b"  raft-client upgrade\n"), "{done:?}");
    assert_eq!(json(&cluster.data_dir(1))["rules"], 1);
}

/// Two of three nodes are destroyed under load. The third node becomes a new cluster with
/// everything that it had applied, and two new nodes join it. The remaining node of the old cluster
/// cannot connect to the new cluster.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn recover_makes_a_cluster_from_a_survivor() {
    let _permit = Permit::load();
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("first", b"value").await;
    let survivor = 1;
    let written = AtomicU64::new(0);
    let applied = load(&cluster, survivor, &written).await;
    let old = cluster.identity(survivor).await;
    // The new cluster contains at least the entries that the survivor had applied at this time.
    let config = cluster.config();
    let new = new_file(&cluster, "next");
    let dir = cluster.data_dir(survivor);
    for id in [2, 3] {
        cluster.kill(id);
        std::fs::remove_dir_all(cluster.data_dir(id)).unwrap();
    }
    let (error, _) = rejected(&dir, &new, &[YES]);
    assert_eq!(error, format!("{} is in use by process {}", dir.display(), cluster.pid(survivor)));
    cluster.kill(survivor);

    let before = json(&dir);
    assert_invalid_recoveries_are_rejected(&cluster, &dir, &new);
    assert_eq!(json(&dir), before, "nothing has changed");

    let done = recover(&dir, &new, &[YES]);
    let stdout = String::from_utf8(done.stdout).unwrap();
    assert_eq!(done.status.code(), Some(0), "{}", String::from_utf8_lossy(&done.stderr));
    assert!(stdout.contains("is now the only member of the new cluster `next`"), "{stdout}");
    assert!(!stdout.contains("raft-client upgrade"), "no upgrade is needed: {stdout}");
    let backup =
        stdout.lines().find_map(|line| line.strip_prefix("The old data directory is kept as "));
    let backup = backup.unwrap();
    let backup = Path::new(backup.trim_end_matches('.'));
    assert_eq!(json(backup)["log"], repath(&before["log"], &dir, backup), "the old one is kept");
    let after = json(&dir);
    assert_eq!(after["log"]["last"], before["log"]["last"]);
    assert_ne!(after["identity"]["cluster"], before["identity"]["cluster"]);
    assert_ne!(after["identity"]["incarnation"], before["identity"]["incarnation"]);

    // The new cluster does not accept a node of the old cluster, and is not disturbed by it.
    cluster.start_from(2, &config);
    until("n2 to start", async || cluster.data_dir(2).join("IDENTITY").exists()).await;
    cluster.start_from(survivor, &new);
    until("the survivor to lead", async || cluster.leader_by(survivor).await == survivor).await;
    let now = cluster.status(survivor).await;
    let new = cluster.identity(survivor).await;
    assert!(new.cluster_id != 0 && new.cluster_id != old.cluster_id, "{old:?} {new:?}");
    let id = format!("new cluster `next` (ID {:016x}).", new.cluster_id);
    assert!(stdout.contains(&id), "{stdout}");
    assert!(applied.applied_index <= now.applied_index);
    assert!(applied.keys <= now.keys, "{} keys of {}", now.keys, applied.keys);
    cluster.kill(2);
    std::fs::remove_dir_all(cluster.data_dir(2)).unwrap();
    grow(&mut cluster, survivor, now.keys).await;
    let total = written.load(Ordering::Relaxed);
    let missing = missing_keys(&cluster, total).await;
    // Only one write was in flight at a time, so all lost acknowledged writes are at the end.
    let first = missing.first().copied().unwrap_or(total);
    assert!(missing.iter().copied().eq(first..total), "holes: {missing:?} of {total}");
    // Besides these keys, the survivor had the very first key, and possibly the key that was in
    // flight.
    assert!(
        applied.keys <= first + 2,
        "{missing:?} of {total} are gone, {} were applied",
        applied.keys
    );
}

/// Runs a recovery that may write only small files. With `signal`, the system kills it at the first
/// large file, and otherwise the write fails.
fn recover_with_small_files(dir: &Path, config: &Path, signal: bool) -> Output {
    let script = "ulimit -c 0; ulimit -f 64; exec \"$@\"";
    let script = if signal { script.to_owned() } else { format!("trap '' XFSZ; {script}") };
    let mut command = Command::new("sh");
    command.args(["-c", &script, "sh", env!("CARGO_BIN_EXE_raft-server"), "recover"]);
    command.arg(dir).arg("--config").arg(config).arg(YES).output().unwrap()
}

/// A recovery into another directory fails, is killed, succeeds, and is repeated. No node starts
/// from incomplete data, and the old directory never changes.
#[tokio::test]
async fn recovery_into_a_new_directory_is_atomic() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    cluster.put("key", b"value").await;
    cluster.kill(1);
    let old = cluster.data_dir(1);
    let new = cluster.dir.path().join("next/n1");
    let config = cluster.dir.path().join("new.yaml");
    let yaml = cluster.yaml("next", "").replace("dir: data/", "dir: next/");
    std::fs::write(&config, yaml).unwrap();
    let before = all_files(&old);

    let failed = recover_with_small_files(&old, &config, false);
    let printed = String::from_utf8(failed.stderr).unwrap();
    assert_eq!(failed.status.code(), Some(2), "{printed}");
    assert!(printed.contains("File too large"), "{printed}");
    cluster.start_from(1, &config);
    assert_eq!(cluster.ended(1).await.code(), Some(2));

    let killed = recover_with_small_files(&old, &config, true);
    assert_eq!(killed.status.code(), None, "{}", String::from_utf8_lossy(&killed.stderr));
    cluster.start_from(1, &config);
    assert_eq!(cluster.ended(1).await.code(), Some(2));
    let printed = cluster.log(1);
    assert!(
        printed.contains("`raft-server recover` or `restore` did not finish there: rerun"),
        "{printed}"
    );

    let done = recover(&old, &config, &[YES]);
    assert_eq!(done.status.code(), Some(0), "{}", String::from_utf8_lossy(&done.stderr));
    assert_eq!(all_files(&old), before);
    cluster.start_from(1, &config);
    until("the node to lead", async || cluster.leader_by(1).await == 1).await;
    assert_eq!(cluster.status(1).await.keys, 1);

    let (error, hint) = rejected(&old, &config, &[YES]);
    assert_eq!(error, format!("{} already exists", new.display()));
    assert!(
        hint.starts_with("it contains a node's data") && hint.contains("Do not remove it"),
        "{hint}"
    );
    cluster.put("another", b"value").await;
}

/// The command often runs as root, and the node as another user. No third user can read the data.
#[tokio::test]
async fn the_new_directory_has_the_owner_of_the_old_one() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    cluster.put("key", b"value").await;
    cluster.kill(1);
    let old = cluster.data_dir(1);
    if can_chown() {
        std::os::unix::fs::chown(&old, Some(4321), Some(4322)).unwrap();
    }
    std::fs::set_permissions(&old, Permissions::from_mode(0o755)).unwrap();
    let (old_owner, _) = owner_and_mode(&old);

    let config = cluster.dir.path().join("elsewhere.yaml");
    let elsewhere = cluster.dir.path().join("next/n1");
    std::fs::write(&config, cluster.yaml("next", "").replace("dir: data/", "dir: next/")).unwrap();
    for (config, dir) in [(config, &elsewhere), (new_file(&cluster, "another"), &old)] {
        let done = recover(&old, &config, &[YES]);
        assert_eq!(done.status.code(), Some(0), "{}", String::from_utf8_lossy(&done.stderr));
        assert_eq!(owner_and_mode(dir), (old_owner, 0o700));
        let files = all_files(dir);
        assert!(files.len() >= 3, "{files:?}");
        for path in files.iter().flat_map(|(file, _)| [file.as_path(), file.parent().unwrap()]) {
            let (owner, mode) = owner_and_mode(path);
            assert_eq!((owner, mode & 0o077), (old_owner, 0), "{}", path.display());
        }
    }
}

fn owner_and_mode(path: &Path) -> ((u32, u32), u32) {
    let metadata = path.metadata().unwrap();
    ((metadata.uid(), metadata.gid()), metadata.mode() & 0o777)
}

/// A directory without node data is left unchanged.
#[test]
fn a_wrong_directory_is_not_changed() {
    let cluster = Cluster::new(1);
    let new = new_file(&cluster, "next");
    let wrong = cluster.dir.path().join("wrong");
    std::fs::create_dir(&wrong).unwrap();
    rejected(&wrong, &new, &[YES]);
    assert_eq!(all_files(&wrong), []);
    std::fs::write(wrong.join("letter"), "text").unwrap();
    rejected(&wrong, &new, &[YES]);
    assert_eq!(all_files(&wrong).len(), 1);
}

/// Writes keys sequentially and stops mid-write. Returns the node's status at that point.
async fn load(cluster: &Cluster, node: u64, written: &AtomicU64) -> pb::StatusResponse {
    let load = async {
        loop {
            let number = written.load(Ordering::Relaxed);
            cluster.put(&format!("key {number}"), b"value").await;
            written.store(number + 1, Ordering::Relaxed);
        }
    };
    let enough = until("some writes", async || written.load(Ordering::Relaxed) >= 200);
    tokio::select! {
        () = load => unreachable!("the workload never stops"),
        () = enough => (),
    }
    cluster.status(node).await
}

/// Two new nodes join. After that, the cluster no longer needs the survivor.
async fn grow(cluster: &mut Cluster, survivor: u64, keys: u64) {
    // The cluster file of a joining node may contain all addresses.
    let all = cluster.dir.path().join("all.yaml");
    std::fs::write(&all, cluster.yaml("next", "")).unwrap();
    for id in [2, 3] {
        cluster.join_from(id, &all);
        add(cluster, survivor, id).await;
    }
    for id in [2, 3] {
        until("a new node to catch up", async || cluster.status(id).await.keys == keys).await;
    }
    cluster.kill(survivor);
    until("a new node to become leader", async || [2, 3].contains(&cluster.leader_by(2).await))
        .await;
}

/// Returns the numbers of the missing keys.
async fn missing_keys(cluster: &Cluster, count: u64) -> Vec<u64> {
    let mut clients = [cluster.kv(2).await, cluster.kv(3).await];
    let mut missing = Vec::new();
    for number in 0..count {
        let key = format!("key {number}");
        let request = pb::GetRequest { key: key.into(), consistency: 0 };
        let mut found = None;
        while found.is_none() {
            for client in &mut clients {
                let response = client.get(request.clone()).await;
                let response = response.ok().map(tonic::Response::into_inner);
                found = found.or(response.filter(|a| a.header.as_ref().unwrap().success));
            }
        }
        if found.unwrap().value.is_none() {
            missing.push(number);
        }
    }
    missing
}

fn assert_invalid_recoveries_are_rejected(cluster: &Cluster, dir: &Path, new: &Path) {
    let output = recover(dir, new, &[]);
    assert_eq!(output.status.code(), Some(2));
    let preview = String::from_utf8(output.stdout).unwrap();
    let last = &json(dir)["log"]["last"];
    let expected = format!("is entry {} of term {}.", last["index"], last["term"]);
    assert!(preview.contains(&expected) && !preview.contains("entry 0"), "{preview}");
    let (error, _) = rejected(dir, new, &[]);
    assert_eq!(error, "nothing was changed: add --accept-data-loss to create the new cluster");
    let same = new_file(cluster, "test");
    let (error, hint) = rejected(dir, &same, &[YES]);
    assert!(error.ends_with("already belongs to cluster `test`"), "{error}");
    assert!(hint.starts_with("change cluster.name in the new file"), "{hint}");
    new_file(cluster, "next");
    let nowhere = cluster.dir.path().join("nowhere");
    let (error, _) = rejected(&nowhere, new, &[YES]);
    assert!(error.contains("No such file"), "{error}");
}

/// Replaces the paths of one directory by the paths of another directory.
fn repath(value: &serde_json::Value, from: &Path, to: &Path) -> serde_json::Value {
    let text = value.to_string().replace(from.to_str().unwrap(), to.to_str().unwrap());
    serde_json::from_str(&text).unwrap()
}

/// Adds a joining node as a voter.
async fn add(cluster: &Cluster, leader: u64, id: u64) {
    let mut management = cluster.management(leader).await;
    let now = management.get_configuration(pb::GetConfigurationRequest {}).await.unwrap();
    let mut members = now.into_inner().members;
    members.push(cluster.member(id, pb::MemberRole::Voter));
    until("a node to be added", async || {
        let members = members.clone();
        let request = pb::SetConfigurationRequest { members, ..Default::default() };
        let response = management.clone().set_configuration(request).await;
        response.is_ok_and(|response| response.into_inner().header.unwrap().success)
    })
    .await;
}
