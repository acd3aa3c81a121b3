//! `raft-client` against real servers: with one server suspended, and with the commands in
//! docs/guides/command-line.md.

use std::process::Child;

use nix::sys::signal::Signal;
use nix::unistd::Pid;
use serde_json::Value;
use test_support::{Cluster, built, finish, text, wait_for};

use super::readme::{commands, shell};
use crate::support::random_faults_are_over;

fn up() -> Cluster {
    let cluster = Cluster::supervised();
    let server = built("raft-server");
    let up =
        cluster.run_chaos_ctl(&["up", "--detach", "--wait", "--bin", server.to_str().unwrap()]);
    assert!(up.status.success(), "{}", text(&up.stderr));
    cluster
}

fn json(cluster: &Cluster, args: &[&str]) -> (Option<i32>, Value) {
    let output = cluster.run_client(args);
    let value = serde_json::from_slice(&output.stdout);
    (output.status.code(), value.unwrap_or_else(|why| panic!("{why}: {output:?}")))
}

/// A suspended process. It is resumed on drop.
struct SuspendedProcess(Pid);

impl SuspendedProcess {
    fn node(cluster: &Cluster, id: u64) -> Self {
        let (_, status) = json(cluster, &["status", "-o", "json"]);
        let nodes = status["nodes"].as_array().unwrap();
        let node = nodes.iter().find(|node| node["id"] == id).unwrap();
        let pid = Pid::from_raw(i32::try_from(node["pid"].as_i64().unwrap()).unwrap());
        nix::sys::signal::kill(pid, Signal::SIGSTOP).unwrap();
        Self(pid)
    }
}

impl Drop for SuspendedProcess {
    fn drop(&mut self) {
        nix::sys::signal::kill(self.0, Signal::SIGCONT).unwrap();
    }
}

/// Every command must work while a server accepts connections but never responds. That server is
/// first a follower and then the leader. The other servers respond, and status commands list the
/// suspended server with its error.
#[test]
#[ignore = "long: scripts/check runs it"]
fn suspended_server_does_not_block_commands() {
    let cluster = up();
    let leader =
        || json(&cluster, &["get-leader", "--wait", "30s", "-o", "json"]).1["node"].clone();
    for leads in [false, true] {
        let leader_id = leader().as_u64().unwrap();
        let id = if leads { leader_id } else { leader_id % 3 + 1 };
        let stopped = SuspendedProcess::node(&cluster, id);
        for command in [
            &["put", "k", "v"][..],
            &["get", "k"],
            &["get", "--stale", "k"],
            &["cas", "k", "v", "w"],
            &["propose", "x"],
            &["range"],
            &["del", "k"],
            &["get-leader", "--wait", "20s"],
            &["get-config"],
            &["transfer-leader"],
            &["set-config", "--demote", "9", "--dry-run"],
        ] {
            let output = cluster.run_client(&[&["--timeout", "20s"], command].concat());
            let stderr = text(&output.stderr);
            // The last command is invalid, which only a responsive leader can report.
            let expected = if command[0] == "set-config" { 2 } else { 0 };
            assert_eq!(output.status.code(), Some(expected), "{command:?}: {stderr}");
        }
        assert_ne!(leader(), id, "a stopped node cannot lead");
        for command in ["status", "health", "hash"] {
            let (code, report) = json(&cluster, &[command, "-o", "json"]);
            let nodes = report["nodes"].as_array().unwrap();
            let node = nodes.iter().find(|node| node["id"] == id).unwrap();
            assert!(node["error"].to_string().contains("timed out"), "{report}");
            // All three nodes are listed. The other two are healthy, or an election is in progress.
            assert_eq!((code, nodes.len()), (Some(8), 3), "{command}: {report}");
        }
        drop(stopped);
    }
    assert!(cluster.run_chaos_ctl(&["down"]).status.success());
}

/// A benchmark that saw no fault says so, and suggests how to catch one. It omits this hint after
/// the cluster's last fault, because a longer run would not help.
#[test]
fn benchmark_reports_that_it_missed_the_faults() {
    let cluster = Cluster::supervised();
    let server = built("raft-server");
    let bench = |faults: &[&str], is_ready: &dyn Fn() -> bool| {
        let up = ["up", "--detach", "--wait", "--bin", server.to_str().unwrap()];
        assert!(cluster.run_chaos_ctl(&[&up, faults].concat()).status.success());
        wait_for("the last fault", is_ready);
        let output = cluster.run_client(&["bench", "-n", "20", "--wait", "1m"]);
        assert!(cluster.run_chaos_ctl(&["down"]).status.success());
        assert!(output.status.success(), "{output:?}");
        text(&output.stdout)
    };
    let report = bench(&["--kill-interval", "10m"], &|| true);
    assert!(report.contains("\nno fault occurred during this run"), "{report}");
    assert!(report.contains("/chaos-ctl kill leader --restart-after 2s"), "{report}");
    assert!(report.contains(" bench --wait 1m -z 12s\n"), "{report}");

    let is_over = || random_faults_are_over(&cluster);
    let report =
        bench(&["--kill-interval", "10m", "--first", "1ms", "--max-faults", "1"], &is_over);
    assert!(!report.contains("no fault"), "{report}");
}

/// The commands in docs/guides/command-line.md must succeed.
#[test]
#[ignore = "long: scripts/check runs it"]
fn command_line_guide_commands_work() {
    let cluster = up();
    let bin = built("raft-client");
    let lines = commands("docs/guides/command-line.md");
    assert!(lines.len() >= 8, "{lines:?}");
    for command in lines {
        let child: Child = shell(&cluster, bin.parent().unwrap(), &command);
        let output = finish(child);
        let out = text(&output.stdout);
        let err = text(&output.stderr);
        assert!(output.status.success(), "$ {command}\n{out}{err}{}", output.status);
    }
    assert!(cluster.run_chaos_ctl(&["down"]).status.success());
}
