//! Clusters without a user-written cluster file: `chaos-ctl up` and `raft-server --dev`.
//! `raft-client` must find them without options.

use std::fs;
use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};

use nix::sys::signal::Signal;
use raft_config::ClusterSpec;
use test_support::{KillOnDrop, admit, built, finish, signal, text, wait_for};

/// These clusters use the default ports if they are free, so only one test at a time may start
/// them.
pub(super) fn default_ports() -> MutexGuard<'static, ()> {
    static PORTS: Mutex<()> = Mutex::new(());
    // Otherwise the holder could wait for an admitted test that waits for the ports.
    admit();
    PORTS.lock().unwrap_or_else(PoisonError::into_inner)
}

fn command(dir: &Path, line: &str) -> Command {
    let mut words = line.split(' ');
    let mut command = Command::new(built(words.next().unwrap()));
    command.args(words).current_dir(dir);
    command.env("RAFT_TIMEOUT", "50s");
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

fn run(dir: &Path, line: &str) -> Output {
    finish(command(dir, line).spawn().unwrap())
}

fn succeed(dir: &Path, line: &str) -> String {
    let output = run(dir, line);
    assert!(output.status.success(), "{line}: {output:?}");
    text(&output.stdout)
}

fn rejected(dir: &Path, line: &str) -> String {
    let output = run(dir, line);
    assert_eq!(output.status.code(), Some(2), "{line}: {output:?}");
    text(&output.stderr)
}

/// Starts a process in the foreground and waits until its output contains `ready`.
fn start(dir: &Path, line: &str, ready: &str) -> (KillOnDrop, String) {
    let log = fs::File::create(dir.join("log")).unwrap();
    let child = command(dir, line).stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap();
    let mut node = KillOnDrop(child);
    let log = wait_for(ready, || {
        let log = fs::read_to_string(dir.join("log")).unwrap();
        assert!(node.0.try_wait().unwrap().is_none(), "{line}: {log}");
        log.contains(ready).then_some(log)
    });
    (node, log)
}

fn stop(mut node: KillOnDrop) {
    signal(&node.0, Signal::SIGTERM);
    let status = wait_for("the process to exit", || node.0.try_wait().unwrap());
    assert!(status.success(), "{status}");
}

#[test]
fn up_starts_three_nodes_in_an_empty_directory() {
    let _ports = default_ports();
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    built("raft-server");
    let (up, banner) =
        start(dir, "chaos-ctl up --kill-interval 15-30s --first 10m", "Press Ctrl-C to stop");
    assert!(
        banner.contains("cluster local, 3 nodes") && banner.contains("SIGKILL one of 3"),
        "{banner}"
    );
    assert!(banner.contains("chaos-ctl status\n") && !banner.contains("cluster.yaml"), "{banner}");
    succeed(dir, "raft-client put greeting hello");
    assert!(rejected(dir, "chaos-ctl up").contains("is already running this cluster"));
    stop(up);
    assert!(succeed(dir, "chaos-ctl logs n1").contains("ready"), "the logs outlast the cluster");

    let (up, _) = start(dir, "chaos-ctl up", "Press Ctrl-C to stop");
    assert_eq!(succeed(dir, "raft-client get greeting").trim_end(), "hello");
    stop(up);
}

#[test]
fn dev_runs_one_node_and_keeps_its_data() {
    let _ports = default_ports();
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let (node, log) = start(dir, "raft-server --dev", "ready");
    assert!(log.contains("Data persists in .raft/dev-node"), "{log}");
    assert!(rejected(dir, "raft-server --dev").contains("already running in this directory"));
    succeed(dir, "raft-client put greeting hello");
    let cleaned = succeed(dir, "chaos-ctl clean --yes");
    assert!(cleaned.contains("kept: locked by another process"), "{cleaned}");
    stop(node);

    let config = ClusterSpec::load(&dir.join(".raft/dev-node/cluster.yaml")).unwrap();
    let [only] = config.nodes.as_slice() else { panic!("{config:?}") };
    assert!(
        [&only.peer, &only.client, &only.http]
            .iter()
            .all(|address| address.starts_with("127.0.0.1:"))
    );
    let taken = TcpListener::bind(&only.client).unwrap();
    assert!(rejected(dir, "raft-server --dev").contains("reuses the ports from its first start"));
    // A first start in another directory avoids the port.
    let other = tempfile::tempdir().unwrap();
    let (node, _) = start(other.path(), "raft-server --dev", "ready");
    assert_eq!(run(other.path(), "raft-client get greeting").status.code(), Some(7));
    stop(node);
    drop(taken);

    // The node ignores a cluster file, and the client prefers the running node to it.
    fs::write(dir.join("cluster.yaml"), "nodes: [{id: 1}, {id: 2}, {id: 3}]").unwrap();
    let (node, log) = start(dir, "raft-server --dev", "ready");
    assert!(log.contains("--dev does not use the cluster file cluster.yaml"), "{log}");
    assert_eq!(succeed(dir, "raft-client get greeting").trim_end(), "hello");
    stop(node);
}

#[test]
fn dev_rejects_other_clusters_and_their_files() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    assert!(rejected(dir, "raft-server").contains("`raft-server --dev`"));
    for option in ["--id 1", "--config cluster.yaml", "--join"] {
        let error = rejected(dir, &format!("raft-server --dev {option}"));
        assert!(error.contains("'--dev' cannot be used with"), "{error}");
    }
    assert_eq!(fs::read_dir(dir).unwrap().count(), 0);
    fs::create_dir_all(dir.join(".raft/dev-node/n1")).unwrap();
    // Another node has locked the directory, and has not written its files yet.
    let lock = fs::File::open(dir.join(".raft/dev-node")).unwrap();
    lock.lock().unwrap();
    assert!(rejected(dir, "raft-server --dev").contains("already running in this directory"));
    lock.unlock().unwrap();
    assert!(rejected(dir, "raft-server --dev").contains("was not created by --dev"));
}

/// If the specified file is missing, each binary falls back to `configs/` and says so.
#[test]
fn a_file_from_configs_is_announced() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    fs::create_dir(dir.join("configs")).unwrap();
    fs::write(dir.join("configs/one.yaml"), "nodes: [{id: 1}]").unwrap();
    // Each command exits after reading the file, without connecting to a node.
    for line in
        ["raft-server --id 9 -f", "raft-client completions bash -f", "chaos-ctl logs --config"]
    {
        let note = "one.yaml does not exist; using configs/one.yaml as the cluster file";
        let error = text(&run(dir, &format!("{line} one.yaml")).stderr);
        assert!(error.contains(note), "{line}: {error}");
        let error = text(&run(dir, &format!("{line} configs/one.yaml")).stderr);
        assert!(!error.contains("does not exist"), "{line}: {error}");
    }
}

#[test]
fn logs_suggests_the_config_option() {
    let dir = tempfile::tempdir().unwrap();
    let error = rejected(dir.path(), "chaos-ctl logs -f configs/cluster.yaml");
    assert!(error.contains("is not a node") && error.contains("--config FILE"), "{error}");
}
