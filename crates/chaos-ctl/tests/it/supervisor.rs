//! `chaos-ctl up` with scripts in place of servers. No process may be left behind, however the
//! command exits.

use std::io::{Write as _, pipe};
use std::net::TcpListener;
use std::process::{Child, Command};

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::sys::signal::Signal;
use test_support::{Cluster, finish, installed, output, signal, text, wait_for};

use super::control::by_name;
use super::support::{
    CHAOS_CTL, assert_alive, code, events, of_kind, script_pids, wait_until_gone, write_script,
};

/// A script that exits cleanly after SIGTERM.
const EXITS_ON_SIGTERM: &str =
    "trap 'exit 0' TERM; echo $$ >> $(dirname $0)/pids; while :; do sleep 0.01; done";
/// A script that ignores SIGTERM. It has no child that could outlive it.
const IGNORES_SIGTERM: &str = "trap '' TERM; echo $$ >> $(dirname $0)/pids; exec sleep 600";

/// Starts a cluster of three scripts. It never becomes ready.
fn up(cluster: &Cluster, server: &str) -> (Child, Vec<i32>) {
    let server = write_script(cluster, "server", server);
    let child = cluster.chaos_ctl(&["up", "--bin", server.to_str().unwrap()]).spawn().unwrap();
    let pids = script_pids(cluster, 3);
    assert_alive(&pids);
    (child, pids)
}

#[test]
fn stop_signals_terminate_the_nodes() {
    for number in [Signal::SIGINT, Signal::SIGTERM, Signal::SIGHUP] {
        let cluster = Cluster::supervised();
        let (child, pids) = up(&cluster, EXITS_ON_SIGTERM);
        signal(&child, number);
        let output = finish(child);
        assert_eq!(code(&output), 130, "{output:?}");
        wait_until_gone(&pids);
        let seen = events(&cluster.path(".raft/test/events.jsonl"));
        assert_eq!(of_kind(&seen, "stopped")[0]["leftovers"], 0, "{seen:?}");
        assert_eq!(of_kind(&seen, "crash").len(), 0, "{seen:?}");
        assert!(!cluster.path(".raft/test/state.json").exists());
    }
}

#[test]
fn nodes_die_with_their_supervisor() {
    let cluster = Cluster::supervised();
    let (child, pids) = up(&cluster, IGNORES_SIGTERM);
    signal(&child, Signal::SIGKILL);
    finish(child);
    wait_until_gone(&pids);
    // The killed supervisor left a stale state file. Other commands must not mistake it for a
    // running cluster.
    let output = cluster.run_chaos_ctl(&["down"]);
    assert_eq!(code(&output), 0, "{output:?}");
    assert_eq!(text(&output.stdout), "cluster test had already stopped\n");
}

#[test]
fn nodes_ignoring_sigterm_are_killed_after_the_grace_period() {
    let cluster = Cluster::supervised();
    let (child, pids) = up(&cluster, IGNORES_SIGTERM);
    signal(&child, Signal::SIGTERM);
    finish(child);
    wait_until_gone(&pids);
    let seen = events(&cluster.path(".raft/test/events.jsonl"));
    let note = of_kind(&seen, "note")[0]["text"].as_str().unwrap();
    assert!(note.starts_with("n1 n2 n3 killed after"), "{note}");
}

#[test]
fn a_closed_output_does_not_keep_nodes_alive() {
    let cluster = Cluster::supervised();
    let (mut child, pids) = up(&cluster, IGNORES_SIGTERM);
    drop((child.stdout.take(), child.stderr.take()));
    signal(&child, Signal::SIGHUP);
    assert_eq!(code(&finish(child)), 130);
    wait_until_gone(&pids);
}

/// The output is blocked, as on a terminal after Ctrl-S.
#[test]
#[ignore = "long: scripts/check runs it"]
fn blocked_output_does_not_keep_nodes_alive() {
    let cluster = Cluster::supervised();
    let (_reader, mut writer) = pipe().unwrap();
    fcntl(&writer, FcntlArg::F_SETFL(OFlag::O_NONBLOCK)).unwrap();
    while writer.write(b"\n").is_ok() {}
    fcntl(&writer, FcntlArg::F_SETFL(OFlag::empty())).unwrap();
    let server = write_script(&cluster, "server", EXITS_ON_SIGTERM);
    let mut command = cluster.chaos_ctl(&["up", "--json", "--bin"]);
    command.arg(server).stdout(writer.try_clone().unwrap()).stderr(writer);
    let child = command.spawn().unwrap();
    let pids = script_pids(&cluster, 3);
    signal(&child, Signal::SIGTERM);
    assert_eq!(code(&finish(child)), 130);
    wait_until_gone(&pids);
}

#[test]
fn second_supervisor_is_rejected() {
    let cluster = Cluster::supervised();
    let (child, pids) = up(&cluster, EXITS_ON_SIGTERM);
    let second = cluster.run_chaos_ctl(&["up", "--bin", cluster.path("server").to_str().unwrap()]);
    assert_eq!(code(&second), 2, "{second:?}");
    let stderr = text(&second.stderr);
    assert!(stderr.contains(&format!("process {}", child.id())), "{stderr}");
    assert_alive(&pids);

    let down = cluster.run_chaos_ctl(&["down"]);
    assert_eq!(code(&down), 0, "{down:?}");
    assert!(text(&down.stdout).contains("all processes exited"), "{down:?}");
    assert_eq!(code(&finish(child)), 130);
    wait_until_gone(&pids);
    assert!(text(&cluster.run_chaos_ctl(&["down"]).stdout).contains("cluster test is not running"));
}

#[test]
fn early_exit_of_a_node_shows_its_log() {
    let cluster = Cluster::supervised();
    let server = write_script(&cluster, "server", "echo 'error: no such luck' >&2; exit 2");
    let output = cluster.run_chaos_ctl(&["up", "--bin", server.to_str().unwrap()]);
    assert_eq!(code(&output), 3, "{output:?}");
    let stderr = text(&output.stderr);
    assert!(stderr.contains("exited before it was ready: exit code 2"), "{stderr}");
    assert!(stderr.contains("no such luck"), "{stderr}");
}

#[test]
fn detached_start_reports_its_failure() {
    let cluster = Cluster::supervised();
    let server = write_script(&cluster, "server", "echo 'error: no such luck' >&2; exit 2");
    let output = cluster.run_chaos_ctl(&["up", "-d", "--wait", "--bin", server.to_str().unwrap()]);
    assert_eq!(code(&output), 3, "{output:?}");
    let stderr = text(&output.stderr);
    assert!(stderr.starts_with("error: n") && stderr.contains("no such luck"), "{stderr}");
}

/// The supervisor cannot log why it exited if its log is on a full disk. A file size limit
/// simulates the full disk.
#[test]
fn detached_start_reports_an_unwritable_log() {
    if installed("prlimit").is_none() {
        return;
    }
    let cluster = Cluster::supervised();
    let server = write_script(&cluster, "server", EXITS_ON_SIGTERM);
    let up = cluster.chaos_ctl(&["up", "-d", "--wait", "--bin", server.to_str().unwrap()]);
    let mut command = Command::new("env");
    command.args(["--ignore-signal=XFSZ", "prlimit", "--fsize=10"]);
    command.arg(up.get_program()).args(up.get_args());
    let output = output(&mut command);
    assert_eq!(code(&output), 1, "{output:?}");
    let stderr = text(&output.stderr);
    assert!(
        stderr.starts_with("error: the cluster did not start (exit status: 1): could not"),
        "{stderr}"
    );
    let log = cluster.path(".raft/test/runner.log");
    assert!(stderr.contains(&format!("{}: File too large", log.display())), "{stderr}");
    assert!(stderr.contains("\n\nhint: free some space"), "{stderr}");
}

#[test]
fn nodes_die_with_their_detached_supervisor() {
    let cluster = Cluster::supervised();
    let server = write_script(&cluster, "server", IGNORES_SIGTERM);
    let output = cluster.run_chaos_ctl(&["up", "-d", "--bin", server.to_str().unwrap()]);
    assert_eq!(code(&output), 0, "{output:?}");
    let pids = script_pids(&cluster, 3);
    let supervisor = wait_for("the supervisor's state file", || {
        let text = std::fs::read_to_string(cluster.path(".raft/test/state.json")).ok()?;
        let record: serde_json::Value = serde_json::from_str(&text).ok()?;
        i32::try_from(record["runner"]["pid"].as_i64()?).ok()
    });
    nix::sys::signal::kill(nix::unistd::Pid::from_raw(supervisor), Signal::SIGKILL).unwrap();
    wait_until_gone(&pids);
}

#[test]
fn port_conflict_is_reported_with_its_owner_before_startup() {
    let cluster = Cluster::supervised();
    let client = cluster.client_address(2);
    let _holder = TcpListener::bind(&client).unwrap();
    let server = write_script(&cluster, "server", EXITS_ON_SIGTERM);
    let output = cluster.run_chaos_ctl(&["up", "--bin", server.to_str().unwrap()]);
    assert_eq!(code(&output), 2, "{output:?}");
    let stderr = text(&output.stderr);
    let expected =
        format!("n2's client address {client} is in use by process {}", std::process::id());
    assert!(stderr.contains(&expected), "{stderr}");
    assert!(
        stderr.contains("hint: stop that process") && stderr.contains("--port-offset"),
        "{stderr}"
    );
    assert!(!cluster.path("pids").exists());
}

#[test]
fn invalid_start_is_a_usage_error() {
    let cluster = Cluster::supervised();
    let nowhere = cluster.path("nowhere");
    let nowhere = nowhere.to_str().unwrap();
    for args in [
        &["up", "--kill-interval", "30-15s"][..],
        &["up", "--kill-interval", "15"],
        &["up", "--first", "5s"],
        &["up", "--bin", nowhere],
        &["up", "--kill-target", "nobody"],
        &["logs"],
    ] {
        let output = cluster.run_chaos_ctl(args);
        assert_eq!(code(&output), 2, "{args:?}: {output:?}");
    }
    let yaml = std::fs::read_to_string(cluster.config()).unwrap();
    let two: Vec<_> = yaml.lines().filter(|line| !line.contains("id: 3")).collect();
    std::fs::write(cluster.config(), two.join("\n")).unwrap();
    let output = cluster.run_chaos_ctl(&["up", "--kill-interval", "1s"]);
    assert_eq!(code(&output), 2, "{output:?}");
    assert!(text(&output.stderr).contains("a 2-node cluster"), "{output:?}");
}

#[test]
fn foreign_directory_is_left_alone() {
    let cluster = Cluster::supervised();
    let dir = cluster.path("mine");
    std::fs::create_dir(&dir).unwrap();
    std::fs::write(cluster.path("mine/cluster.yaml"), "version: 1\n").unwrap();
    let mut command = Command::new(CHAOS_CTL);
    command.args(["run", "kill-leader", "--dir"]).arg(&dir);
    let output = output(&mut command);
    assert_eq!(code(&output), 2, "{output:?}");
    let stderr = by_name(&text(&output.stderr));
    assert!(stderr.contains("is not empty, and was not created by `chaos-ctl run`"), "{stderr}");
    let left: Vec<_> = std::fs::read_dir(&dir).unwrap().flatten().collect();
    assert_eq!(left.len(), 1, "{left:?}");
    assert_eq!(std::fs::read_to_string(left[0].path()).unwrap(), "version: 1\n");
}

#[test]
fn commands_without_a_running_cluster() {
    let output = Cluster::supervised().run_chaos_ctl(&["status"]);
    assert_eq!(code(&output), 3, "{output:?}");
    assert!(text(&output.stdout).contains("not reachable"), "{output:?}");
}
