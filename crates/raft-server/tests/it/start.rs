//! Startup errors. Each is reported in one line, with a hint and exit code 2.

mod shared_memory;

use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use assert_cmd::Command;
use raft_replica::ReadOnlyDisk;
use test_support::{Cluster, server, until};

/// Runs the server, which must fail to start. Returns the error and the hint.
fn startup_error(config: &Path, id: u64) -> (String, String) {
    let mut command = Command::from_std(server(config, id));
    let output = command.timeout(test_support::TIME_LIMIT).output().unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(2), "{stderr}");
    let printed: Vec<_> = stderr.lines().filter(|line| !line.contains("INFO")).collect();
    let [error, hint] = printed.as_slice() else { panic!("not one line and a hint:\n{stderr}") };
    let error = error.strip_prefix("error: ").unwrap_or_else(|| panic!("{stderr}"));
    let hint = hint.strip_prefix("hint: ").unwrap_or_else(|| panic!("{stderr}"));
    (error.to_owned(), hint.to_owned())
}

#[test]
fn start_unknown_id() {
    let cluster = Cluster::new(3);
    let (error, hint) = startup_error(&cluster.config(), 9);
    let file = cluster.config().display().to_string();
    assert_eq!(error, format!("node 9 is not in {file}, which has nodes 1, 2, 3"));
    assert_eq!(hint, "correct --id, or add --join if this node is joining a running cluster");
}

/// An address derived from the node ID is a loopback address, so members on other machines could
/// not reach it.
#[test]
fn start_unreachable_joining_node() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("cluster.yaml");
    std::fs::write(&file, "nodes: [{id: 1, addr: '192.0.2.1:7001'}]").unwrap();
    let mut command = Command::from_std(server(&file, 4));
    let output = command.arg("--join").output().unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(2), "{stderr}");
    assert!(
        stderr.contains("n1 at 192.0.2.1:7001 could not connect to this address\nhint: "),
        "{stderr}"
    );
    assert!(stderr.ends_with("with --addr HOST:PORT\n"), "{stderr}");
}

/// An error in an address from the command line is not reported as an error in the cluster file.
#[test]
fn start_invalid_address() {
    let cluster = Cluster::new(1);
    let taken = cluster.peer_address(1);
    let file = cluster.config().display().to_string();
    let table = [
        ("nonsense", "`nonsense` is not an address: expected host:port"),
        ("127.0.0.1:65500", "the client address of node 4: 65600 is not a port"),
        ("[::1:80", "an IPv6 address must be in brackets"),
        (taken.as_str(), "is the peer address of node 4 and the peer address of node 1"),
    ];
    for (addr, why) in table {
        let mut command = Command::from_std(server(&cluster.config(), 4));
        let output = command.args(["--join", "--addr", addr]).output().unwrap();
        let stderr = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(2), "{stderr}");
        assert!(
            stderr.starts_with(&format!("error: --addr {addr} cannot be the address of node 4: ")),
            "{stderr}"
        );
        assert!(stderr.contains(why) && stderr.contains("\nhint: "), "{stderr}");
        assert!(!stderr.contains(&file), "{stderr}");
    }
    let mut command = Command::from_std(server(&cluster.config(), 70_000));
    let output = command.arg("--join").output().unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    let error = format!("error: node 70000 is not in {file}, and its default address is invalid: ");
    assert!(output.status.code() == Some(2) && stderr.starts_with(&error), "{stderr}");
    assert!(stderr.ends_with("\nhint: set its address with --addr HOST:PORT\n"), "{stderr}");
}

#[test]
fn start_named_file_missing() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("nowhere.yaml");
    let (error, hint) = startup_error(&file, 1);
    assert_eq!(error, format!("{}: no such file", file.display()));
    let step = "`chaos-ctl init > cluster.yaml` writes a cluster file";
    assert_eq!(hint, format!("tried {}; {step}", file.display()));
}

/// Without a cluster file, the hint explains how to specify one.
#[test]
fn start_without_a_file() {
    let dir = tempfile::tempdir().unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_raft-server"));
    let output = command.args(["--id", "1"]).current_dir(&dir).output();
    let output = output.unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert_eq!(
        String::from_utf8(output.stderr).unwrap(),
        "error: no cluster file: this directory has no cluster.yaml or configs/cluster.yaml\n\
         hint: specify one with --config FILE or RAFT_CONFIG. `raft-server --dev` runs a single \
         node without a cluster file\n"
    );
}

/// An error in the cluster file is reported with its position.
#[test]
fn start_unknown_key() {
    let cluster = Cluster::with(1, "raft: {hartbeat: 50ms}\n");
    let output = Command::from_std(server(&cluster.config(), 1)).output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    let stderr = String::from_utf8(output.stderr).unwrap();
    let prefix = format!("error: {}:", cluster.config().display());
    assert!(stderr.starts_with(&prefix), "{stderr}");
    assert!(stderr.contains("hartbeat") && stderr.contains("heartbeat"), "{stderr}");
}

/// The node creates no directory named `~`, because a user might remove it with `rm -r ~`.
#[test]
fn start_data_dir_with_tilde() {
    let cluster = Cluster::new(1);
    let yaml = cluster.yaml("test", "").replace("dir: data/n{id}", "dir: ~/raft/n{id}");
    std::fs::write(cluster.config(), yaml).unwrap();
    let output = Command::from_std(server(&cluster.config(), 1)).output().unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(2), "{stderr}");
    assert!(stderr.contains(": `~` is not expanded in this file\n"), "{stderr}");
    assert!(stderr.contains("\nhint: use the full path"), "{stderr}");
    assert!(!cluster.config().with_file_name("~").exists());
}

/// The data directory is a link to a disk that is not mounted.
#[test]
fn start_data_dir_is_a_broken_link() {
    let cluster = Cluster::new(1);
    let dir = cluster.data_dir(1);
    std::fs::create_dir_all(dir.parent().unwrap()).unwrap();
    std::os::unix::fs::symlink("/mnt/not-mounted", &dir).unwrap();
    let (error, _) = startup_error(&cluster.config(), 1);
    let why = "it is a link to /mnt/not-mounted, which does not exist: is that disk mounted?";
    assert_eq!(error, format!("could not create {}: {why}", dir.display()));
}

#[tokio::test]
async fn start_data_dir_in_use() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    assert_eq!(cluster.leader().await, 1);
    let (error, _) = startup_error(&cluster.config(), 1);
    let dir = cluster.data_dir(1);
    let pid = cluster.pid(1);
    assert_eq!(error, format!("{} is in use by process {pid}", dir.display()));
}

/// The previous process of the node was killed, and the kernel has not released its lock yet.
#[tokio::test]
async fn start_data_dir_released_soon() {
    let mut cluster = Cluster::new(1);
    let dir = cluster.data_dir(1);
    std::fs::create_dir_all(&dir).unwrap();
    let previous = ReadOnlyDisk::hold(&dir).unwrap();
    cluster.start(1);
    until("the node to wait", async || cluster.log(1).contains("waiting for it to exit")).await;
    drop(previous);
    assert_eq!(cluster.leader().await, 1);
}

/// If the lock file is deleted, the directory remains locked, even for a process with other ports.
#[tokio::test]
async fn start_data_dir_in_use_without_lock_file() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    cluster.put("key", b"value").await;
    let dir = cluster.data_dir(1);
    let ours = Cluster::new(1);
    std::fs::remove_file(dir.join("LOCK")).unwrap();
    let elsewhere =
        ours.yaml("test", "").replace("dir: data/n{id}", &format!("dir: {}", dir.display()));
    std::fs::write(ours.config(), elsewhere).unwrap();
    for config in [cluster.config(), ours.config()] {
        let (error, _) = startup_error(&config, 1);
        assert_eq!(error, format!("{} is in use by another process", dir.display()));
    }
    cluster.put("key", b"other").await;
    cluster.kill(1);
    cluster.start(1);
    assert_eq!(cluster.get("key").await.unwrap(), b"other");
}

/// A node that cannot open its ports does not create a data directory.
#[test]
fn a_taken_port_leaves_no_data_dir() {
    let cluster = Cluster::new(1);
    let _taken = TcpListener::bind(cluster.client_address(1)).unwrap();
    let (error, _) = startup_error(&cluster.config(), 1);
    assert!(error.starts_with("cannot listen for clients"), "{error}");
    assert!(!cluster.data_dir(1).exists());
}

#[test]
fn start_port_in_use() {
    for (whom, address) in
        [("peers", Cluster::peer_address as fn(&_, _) -> _), ("clients", Cluster::client_address)]
    {
        let cluster = Cluster::new(1);
        let address: String = address(&cluster, 1);
        let _taken = TcpListener::bind(&address).unwrap();
        let (error, hint) = startup_error(&cluster.config(), 1);
        let what =
            format!("cannot listen for {whom} on {address}: Address already in use (os error 98)");
        assert_eq!(error, what);
        assert_eq!(hint, "another process is using this port. The node may already be running");
    }
}

/// Node 2 cannot use the data directory of node 1.
#[tokio::test]
async fn start_data_dir_of_another_node() {
    let mut cluster = Cluster::new(2);
    cluster.start(1);
    cluster.status(1).await;
    cluster.kill(1);
    std::fs::rename(cluster.data_dir(1), cluster.data_dir(2)).unwrap();
    let (error, _) = startup_error(&cluster.config(), 2);
    let dir = cluster.data_dir(2).display().to_string();
    assert_eq!(error, format!("{dir} belongs to node 1, not to node 2"));
}

/// A cluster cannot use the data directory of another cluster.
#[tokio::test]
async fn start_data_dir_of_another_cluster() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    cluster.status(1).await;
    cluster.kill(1);
    std::fs::write(cluster.config(), cluster.yaml("other", "")).unwrap();
    let (error, hint) = startup_error(&cluster.config(), 1);
    let dir = cluster.data_dir(1).display().to_string();
    assert_eq!(error, format!("{dir} belongs to cluster `test`, not to `other`"));
    assert!(hint.starts_with("check cluster.name and storage.dir"), "{hint}");
}

/// The error reports the corrupt file and the offset.
#[tokio::test]
async fn start_data_dir_corrupt() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    for number in 0..20 {
        cluster.put(&format!("key {number}"), &[7; 2000]).await;
    }
    cluster.kill(1);
    let segment = find(&cluster.data_dir(1), b"key 3");
    let mut bytes = std::fs::read(&segment).unwrap();
    let at = bytes.windows(5).position(|window| window == b"key 3").unwrap();
    bytes[at] ^= 1;
    std::fs::write(&segment, bytes).unwrap();
    let (error, hint) = startup_error(&cluster.config(), 1);
    assert!(error.contains(&segment.display().to_string()), "{error}");
    assert!(error.contains("at byte"), "{error}");
    assert!(!hint.is_empty());
}

/// When recovery truncates a torn write from the WAL, the node logs the file and the offset.
#[tokio::test]
async fn start_torn_log() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    cluster.put("key", b"value").await;
    cluster.kill(1);
    let segment = find(&cluster.data_dir(1), b"value");
    let mut bytes = std::fs::read(&segment).unwrap();
    let at = bytes.windows(5).rposition(|window| window == b"value").unwrap();
    bytes[at] ^= 1;
    // If the node was idle before the kill, a trailer in the next block proves the write durable.
    let trailer = at.next_multiple_of(4096);
    bytes[trailer..trailer + 4096].fill(0);
    std::fs::write(&segment, bytes).unwrap();
    cluster.start(1);
    cluster.put("key", b"other").await;
    cluster.wait_for_log(1, "truncated a torn write");
    let log = cluster.log(1);
    let line = log
        .lines()
        .find(|line| line.contains("truncated a torn write"))
        .unwrap_or_else(|| panic!("{log}"));
    assert!(line.contains("WARN") && line.contains(&segment.display().to_string()), "{line}");
    assert!(line.contains("offset=") && line.contains("last_index="), "{line}");
}

#[test]
fn start_data_dir_unwritable() {
    // This quota fits on no machine, but a node that fails to start prints only its error.
    let cluster = Cluster::with(1, "  quota: 1000000GiB\n");
    let parent = cluster.data_dir(1).parent().unwrap().to_owned();
    std::fs::create_dir(&parent).unwrap();
    if nix::unistd::geteuid().is_root() {
        // Permissions do not restrict root, but a file at the directory's path does.
        std::fs::write(cluster.data_dir(1), "in the way").unwrap();
    } else {
        std::fs::set_permissions(&parent, std::fs::Permissions::from_mode(0o555)).unwrap();
    }
    let output = Command::from_std(server(&cluster.config(), 1)).output().unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(2), "{stderr}");
    assert!(stderr.starts_with("error: "), "{stderr}");
    assert!(stderr.contains(&cluster.data_dir(1).display().to_string()), "{stderr}");
}

#[test]
fn start_usage_errors() {
    let command = || Command::new(env!("CARGO_BIN_EXE_raft-server"));
    let output = command().arg("--version").output().unwrap();
    assert_eq!(output.status.code(), Some(0));
    let version = concat!("raft-server ", env!("CARGO_PKG_VERSION"), "\n");
    assert_eq!(String::from_utf8(output.stdout).unwrap(), version);
    let help = String::from_utf8(command().arg("--help").output().unwrap().stdout).unwrap();
    assert!(help.contains("raft-server --id 1 --config cluster.yaml"), "{help}");
    assert_eq!(command().args(["--id", "0"]).output().unwrap().status.code(), Some(2));
    assert_eq!(command().output().unwrap().status.code(), Some(2));
}

/// Returns the only file below `dir` that contains these bytes.
fn find(dir: &Path, bytes: &[u8]) -> std::path::PathBuf {
    let mut found = Vec::new();
    let mut folders = vec![dir.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
            } else if std::fs::read(&path).unwrap().windows(bytes.len()).any(|part| part == bytes) {
                found.push(path);
            }
        }
    }
    assert_eq!(found.len(), 1, "{found:?}");
    found.remove(0)
}
