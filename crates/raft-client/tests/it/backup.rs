//! Tests `backup`, together with `raft-server restore`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use raft_api::pb;
use raft_sdk::{Client, Options};
use serde_json::Value;
use test_support::{
    Cluster, KillOnDrop, Permit, built, cluster_yaml, free_ports, server, text, wait_for,
};

use crate::fake::Fakes;

pub(crate) fn file_names(dir: &Path) -> Vec<String> {
    let file_names = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name());
    let mut file_names: Vec<String> = file_names.map(|name| name.into_string().unwrap()).collect();
    file_names.sort();
    file_names
}

/// Writes keys sequentially until it is dropped.
struct Workload {
    /// The number of acknowledged writes.
    written: Arc<AtomicU64>,
    stop: Arc<AtomicBool>,
    thread: Option<thread::JoinHandle<()>>,
}

impl Workload {
    fn start(real: &Cluster) -> Self {
        let config = fs::read_to_string(real.config()).unwrap();
        let clients = config.split("client: ").skip(1).map(|rest| rest.split(',').next().unwrap());
        let options = Options {
            operation_timeout: Duration::from_mins(1),
            ..Options::new(clients.collect::<Vec<_>>())
        };
        let written = Arc::new(AtomicU64::new(0));
        let stop = Arc::new(AtomicBool::new(false));
        let count = Arc::clone(&written);
        let stopped = Arc::clone(&stop);
        let thread = thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            runtime.unwrap().block_on(async {
                let client = Client::new(options);
                while !stopped.load(Ordering::Relaxed) {
                    let key = key(count.load(Ordering::Relaxed));
                    client.kv().put(key, vec![b'v'; 1000]).await.unwrap();
                    count.fetch_add(1, Ordering::Relaxed);
                }
            });
        });
        Self { written, stop, thread: Some(thread) }
    }

    fn written(&self) -> u64 {
        self.written.load(Ordering::Relaxed)
    }

    /// Waits until `count` writes are acknowledged.
    fn wait_for_writes(&self, count: u64) {
        wait_for(&format!("{count} writes"), || {
            assert!(!self.thread.as_ref().unwrap().is_finished(), "a write failed");
            self.written() >= count
        });
    }
}

impl Drop for Workload {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
        let joined = self.thread.take().unwrap().join();
        assert!(thread::panicking() || joined.is_ok());
    }
}

fn key(number: u64) -> String {
    format!("key {number:08}")
}

/// Writes a cluster file with a different cluster name, and only node 4.
pub(crate) fn new_file(real: &Cluster, ports: &[u16]) -> PathBuf {
    let path = real.path("new.yaml");
    let yaml = cluster_yaml("next", ports).replace("{id: 1,", "{id: 4,");
    fs::write(&path, yaml + "storage: {dir: 'next/n{id}', segment: 1MiB}\n").unwrap();
    path
}

/// Runs the client against the restored cluster.
fn run_on_restored(real: &Cluster, arguments: &[&str]) -> Output {
    let mut client = Command::new(assert_cmd::cargo::cargo_bin!("raft-client"));
    client.current_dir(real.dir.path()).args(["-f", "new.yaml"]).args(arguments);
    client.output().unwrap()
}

fn restore(real: &Cluster, backup: &Path, config: &Path) -> Output {
    let mut command = Command::new(built("raft-server"));
    command.arg("restore").arg(backup).args(["--id", "4", "--config"]).arg(config);
    command.current_dir(real.dir.path());
    command.output().unwrap()
}

/// Starts a cluster from the backup, and returns its node and its keys.
fn restored(real: &Cluster, backup: &Path, ports: &[u16]) -> (KillOnDrop, Vec<String>) {
    let config = new_file(real, ports);
    let done = restore(real, backup, &config);
    assert_eq!(done.status.code(), Some(0), "{}", text(&done.stderr));
    let node = KillOnDrop(server(&config, 4).stderr(Stdio::null()).spawn().unwrap());
    let range = run_on_restored(real, &["--timeout", "1m", "range"]);
    assert_eq!(range.status.code(), Some(0), "{}", text(&range.stderr));
    let keys = text(&range.stdout);
    (node, keys.lines().map(|line| line.split('\t').next().unwrap().to_owned()).collect())
}

/// Backups are taken under continuous writes, and the leader is killed during one of them. Each
/// backup contains every write that was acknowledged before the command, without gaps.
#[test]
#[ignore = "long: scripts/check runs it"]
fn every_acknowledged_write_is_in_the_backup() {
    let mut real = Cluster::started(3);
    let _permit = Permit::load();
    let load = Workload::start(&real);
    load.wait_for_writes(200);
    fs::create_dir(real.path("backups")).unwrap();
    let mut backups = Vec::new();
    for round in 0..4 {
        let written = load.written();
        let mut command = real.client(&["backup", "backups", "--keep", "3", "-o", "json"]);
        let command = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        if round == 1 {
            let leader = real.run_client(&["get-leader", "-o", "json"]);
            let leader: Value = serde_json::from_slice(&leader.stdout).unwrap();
            let leader = leader["node"].as_u64().unwrap();
            real.kill(leader);
            real.start(leader);
        }
        let output = command.wait_with_output().unwrap();
        assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(
            report["deleted"].as_array().unwrap().len(),
            usize::from(round == 3),
            "{report}"
        );
        let file = real.dir.path().join(report["file"].as_str().unwrap());
        assert_eq!(file.metadata().unwrap().len(), report["bytes"].as_u64().unwrap());
        backups.push((written, file));
        load.wait_for_writes(written + 100);
    }
    drop(load);
    assert_eq!(file_names(&real.path("backups")).len(), 3);
    assert!(!backups[0].1.exists(), "the oldest is deleted");

    let (ports, _reservations) = free_ports(3);
    for (written, backup) in &backups[1..] {
        let (node, keys) = restored(&real, backup, &ports);
        assert!(*written <= keys.len() as u64, "{written} writes, {} keys", keys.len());
        assert!((0..).zip(&keys).all(|(number, found)| *found == key(number)), "there is a gap");
        drop(node);
        fs::remove_dir_all(real.path("next")).unwrap();
    }
}

/// The old cluster rejects a restored node as a new member, and the node remains a single-node
/// cluster.
#[test]
fn the_old_cluster_rejects_a_restored_node() {
    let real = Cluster::started(3);
    assert!(real.run_client(&["--timeout", "1m", "put", "k", "v"]).status.success());
    let backup = real.path("a.backup");
    let output = real.run_client(&["backup", "a.backup"]);
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
    assert!(text(&output.stdout).starts_with("a.backup contains all writes up to entry "));
    let (ports, _reservations) = free_ports(3);
    let (_node, keys) = restored(&real, &backup, &ports);
    assert_eq!(keys, ["k"]);
    let member = format!("4=127.0.0.1:{}", ports[0]);
    let added = real.run_client(&["--timeout", "3s", "set-config", "--add", &member]);
    assert_ne!(added.status.code(), Some(0), "{}", text(&added.stdout));
    let alone = run_on_restored(&real, &["get-config", "-o", "json"]);
    let alone: Value = serde_json::from_slice(&alone.stdout).unwrap();
    assert_eq!(alone["members"].as_array().unwrap().len(), 1, "{alone}");
}

/// If the client's disk is full, the command reports it and leaves no file behind.
#[test]
fn a_full_disk_leaves_no_file() {
    let real = Cluster::started(3);
    let value = "v".repeat(200_000);
    assert!(real.run_client(&["--timeout", "1m", "put", "k", &value[..100_000]]).status.success());
    assert!(real.run_client(&["put", "l", &value[..100_000]]).status.success());
    fs::create_dir(real.path("backups")).unwrap();
    for destination in ["backups", "backups/one"] {
        let client = real.client(&["backup", destination]);
        let mut limited = Command::new("sh");
        limited.args(["-c", "trap '' XFSZ; ulimit -f 64; exec \"$@\"", "sh"]);
        limited.arg(client.get_program()).args(client.get_args()).current_dir(real.dir.path());
        let output = limited.output().unwrap();
        let printed = text(&output.stderr);
        assert_eq!(output.status.code(), Some(1), "{printed}");
        assert!(
            printed.contains("could not write the backup to") && printed.contains("too large"),
            "{printed}"
        );
        assert_eq!(file_names(&real.path("backups")), [] as [&str; 0]);
    }
}

pub(crate) fn chunks(data: &'static [u8], checksum: Option<u32>) -> Vec<pb::BackupResponse> {
    let header = Some(pb::Header { success: true, index: 7, node_id: 2, ..pb::Header::default() });
    let mut chunks = vec![
        pb::BackupResponse::default(),
        pb::BackupResponse { header, size: 8, ..Default::default() },
        pb::BackupResponse { data: data.into(), ..Default::default() },
    ];
    chunks.extend(
        checksum.map(|crc| pb::BackupResponse { checksum: Some(crc), ..Default::default() }),
    );
    chunks
}

/// Runs a backup to a new file. The nodes send these responses.
fn backup_from(backups: Vec<Vec<pb::BackupResponse>>) -> (Output, Vec<String>, String) {
    let fakes = Fakes::start(3);
    fakes.world().backups.extend(backups);
    let dir = tempfile::tempdir().unwrap();
    let mut client = Command::new(assert_cmd::cargo::cargo_bin!("raft-client"));
    client.args(["--endpoints", &fakes.addrs().join(","), "backup", "file"]).current_dir(&dir);
    let output = client.output().unwrap();
    let content = fs::read_to_string(dir.path().join("file")).unwrap_or_default();
    (output, file_names(dir.path()), content)
}

/// The file must be complete and match its checksum. Otherwise the client retries, and gives up
/// after a few attempts.
#[test]
fn incomplete_or_corrupt_transfer_creates_no_backup() {
    let checksum = crc32c::crc32c(b"the data");
    let complete = || chunks(b"the data", Some(checksum));
    let broken = || {
        vec![
            chunks(b"the data", None),
            chunks(b"the dat\x00", Some(checksum)),
            chunks(b"the dat", Some(crc32c::crc32c(b"the dat"))),
        ]
    };
    let (output, file_names, content) = backup_from([&broken()[..2], &[complete()]].concat());
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
    assert_eq!((file_names, content.as_str()), (vec!["file".to_owned()], "the data"));

    let (output, file_names, _) = backup_from([broken(), vec![complete()]].concat());
    let printed = text(&output.stderr);
    assert_eq!(output.status.code(), Some(4), "{printed}");
    assert!(printed.starts_with("error: n2 did not send the whole backup: "), "{printed}");
    assert!(printed.contains("7 of 8 bytes"), "{printed}");
    assert_eq!(file_names, [] as [&str; 0]);
}

/// The path is validated before any node is contacted.
#[test]
fn backup_to_an_invalid_path_is_rejected_immediately() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("notes"), "text").unwrap();
    let rejected = |arguments: &[&str]| {
        let mut client = Command::new(assert_cmd::cargo::cargo_bin!("raft-client"));
        client.args(["--endpoints", "127.0.0.1:1", "backup"]).args(arguments).current_dir(&dir);
        let output = client.output().unwrap();
        assert_eq!(output.status.code(), Some(2));
        text(&output.stderr).lines().next().unwrap().to_owned()
    };
    assert_eq!(rejected(&["notes"]), "error: notes already exists");
    assert_eq!(rejected(&["new", "--keep", "7"]), "error: new is not a directory");
    assert_eq!(rejected(&["missing/new"]), "error: missing is not a directory");
    assert_eq!(rejected(&["missing/"]), "error: missing/ does not exist");
    assert_eq!(file_names(dir.path()), ["notes"]);
}

#[tokio::test]
async fn without_a_quorum_the_backup_says_that_it_may_lack_writes() {
    let mut cluster = Cluster::started(3);
    cluster.put("key", b"value").await;
    let dir = cluster.path("backups");
    fs::create_dir(&dir).unwrap();
    let back_up = |cluster: &Cluster, timeout: &str| {
        let args =
            ["backup", dir.to_str().unwrap(), "--keep", "1", "-o", "json", "--timeout", timeout];
        let output = cluster.run_client(&args);
        assert!(output.status.success(), "{}", text(&output.stderr));
        serde_json::from_slice::<Value>(&output.stdout).unwrap()
    };
    let complete = back_up(&cluster, "1m");
    assert_eq!(complete["may_lack_writes"], false);

    let leader = cluster.leader().await;
    for id in cluster.ids().filter(|&id| id != leader) {
        cluster.kill(id);
    }
    let stale = back_up(&cluster, "10s");
    assert_eq!(stale["may_lack_writes"], true);
    assert!(complete["index"].as_u64() <= stale["index"].as_u64());
    assert_eq!(file_names(&dir).len(), 2, "--keep deletes no complete backup");
    assert!(cluster.run_server(&["inspect", stale["file"].as_str().unwrap()]).status.success());
}

#[tokio::test]
async fn a_backup_reconnects_to_a_restarted_node() {
    let mut cluster = Cluster::started(1);
    cluster.put("key", b"value").await;
    let client = Client::new(Options::new([cluster.client_address(1)]));
    for _ in 0..2 {
        let mut backup = client.backup(Duration::from_secs(20)).await.unwrap();
        while backup.next().await.unwrap().is_some() {}
        cluster.kill(1);
        cluster.start(1);
    }
}
