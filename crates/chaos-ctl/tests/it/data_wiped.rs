//! A node whose data directory was replaced. It responds, but its peers reject it. No command may
//! report that the cluster is healthy.

use std::fs;
use std::path::PathBuf;
use std::process::Output;

use nix::sys::signal::Signal;
use test_support::{Cluster, built, finish, signal, text, wait_for};

use super::support::{events, of_kind};

/// Starts a cluster, stops it, and deletes one node's data. The ready timeout is short, because
/// that node will never become ready.
pub(crate) fn wiped() -> (Cluster, PathBuf) {
    let cluster = Cluster::supervised();
    let server = built("raft-server");
    let yaml = fs::read_to_string(cluster.config()).unwrap();
    for args in [&["up", "--detach", "--wait", "--bin", server.to_str().unwrap()][..], &["down"]] {
        let output = cluster.run_chaos_ctl(args);
        assert!(output.status.success(), "{output:?}");
    }
    fs::remove_dir_all(cluster.path(".raft/test/n2")).unwrap();
    let yaml = yaml.replace("ready_timeout: 50s", "ready_timeout: 5s");
    fs::write(cluster.config(), yaml).unwrap();
    (cluster, server)
}

/// Whether `chaos-ctl up` timed out during an election. The two intact nodes can split the vote any
/// number of times, so no ready timeout guarantees a leader.
fn timed_out_without_leader(output: &Output) -> bool {
    let lacks_leader = |line: &str| line.contains(", no leader, ") && !line.contains("  n2  ");
    output.status.code() == Some(3) && text(&output.stderr).lines().any(lacks_leader)
}

/// Runs `chaos-ctl up` until the intact nodes have elected a leader by its ready timeout.
pub(crate) fn up_with_leader(cluster: &Cluster, args: &[&str]) -> Output {
    wait_for("a start with a leader", || {
        let output = cluster.run_chaos_ctl(&[&["up"], args].concat());
        (!timed_out_without_leader(&output)).then_some(output)
    })
}

/// Two of three nodes are enough to serve clients, but not for planned faults.
#[test]
#[ignore = "long: scripts/check runs it"]
fn cluster_keeps_serving_and_reports_a_wiped_node() {
    let (cluster, server) = wiped();
    let server = server.to_str().unwrap();
    let output = up_with_leader(&cluster, &["--duration", "5s", "--bin", server]);
    assert_eq!(output.status.code(), Some(3), "{output:?}");
    let printed = text(&output.stderr);
    assert!(printed.contains("n2 responds, but is at index 0 of "), "{printed}");
    assert!(printed.contains(": its data directory may have been replaced"), "{printed}");

    // In the foreground, the supervisor reports the node and continues.
    let file = cluster.path(".raft/test/events.jsonl");
    let start =
        || (events(&file).len(), cluster.chaos_ctl(&["up", "--bin", server]).spawn().unwrap());
    let (mut since, mut child) = start();
    wait_for("the cluster to become ready", || {
        if child.try_wait().unwrap().is_some() {
            let (next_since, next) = start();
            since = next_since;
            let output = finish(std::mem::replace(&mut child, next));
            assert!(timed_out_without_leader(&output), "{output:?}");
        }
        !of_kind(&events(&file)[since..], "ready").is_empty()
    });
    let seen = events(&file);
    let note = of_kind(&seen[since..], "note")[0]["text"].as_str().unwrap().to_owned();
    assert!(note.starts_with("n2 responds, but is at index 0 of "), "{note}");
    signal(&child, Signal::SIGINT);
    let printed = text(&finish(child).stdout);
    assert!(printed.contains(&note), "{printed}");

    // In the background, the output must explain what to do.
    let output = up_with_leader(&cluster, &["--detach", "--wait", "--bin", server]);
    let printed = text(&output.stdout);
    assert_eq!(output.status.code(), Some(8), "{output:?}");
    assert!(printed.contains("n2 responds, but is at index 0 of "), "{printed}");
    assert!(printed.contains("--join"), "{printed}");
    // A quorum needs both other nodes, so a short stall on either one causes an election.
    wait_for("a leader", || {
        let status = cluster.run_chaos_ctl(&["status"]);
        assert_eq!(status.status.code(), Some(8), "{status:?}");
        text(&status.stdout).contains(" leads (term ")
    });
    assert_eq!(cluster.run_chaos_ctl(&["down"]).status.code(), Some(0));
    expect_status_during_startup(&cluster, server);
}

/// The supervisor is still waiting for the cluster to become ready, because one node is rejected by
/// its peers.
fn expect_status_during_startup(cluster: &Cluster, server: &str) {
    let yaml = fs::read_to_string(cluster.config()).unwrap();
    fs::write(cluster.config(), yaml.replace("timeout: 5s", "timeout: 50s")).unwrap();
    let status_with = |part: &str| {
        let child = cluster.chaos_ctl(&["up", "--bin", server]).spawn().unwrap();
        let line = wait_for("the reason", || {
            let status = cluster.run_chaos_ctl(&["status"]);
            let stdout = text(&status.stdout);
            assert_ne!(status.status.code(), Some(0), "{stdout}");
            let line = stdout.lines().find(|line| line.contains(part));
            line.map(|line| line.trim().to_owned())
        });
        (child, line)
    };
    let (child, line) = status_with("n2 responds, but ");
    assert!(line.contains(": its data directory may have been replaced"), "{line}");
    signal(&child, Signal::SIGINT);
    let output = finish(child);
    assert_eq!(output.status.code(), Some(130), "{output:?}");

    // Two of three nodes have new data directories. The third rejects them, so there is no leader.
    // `raft-client status` explains this, and `chaos-ctl status` must give the same explanation.
    fs::remove_dir_all(cluster.path(".raft/test/n3")).unwrap();
    let (child, line) = status_with("n2, n3 have new data directories");
    assert!(line.contains("only n1 has the earlier log"), "{line}");
    let status = cluster.run_client(&["status"]);
    assert!(text(&status.stdout).lines().any(|printed| printed == line), "{status:?}");
    signal(&child, Signal::SIGINT);
    finish(child);
}

/// A node's data is deleted while it is down and the rest of the cluster is running.
#[test]
#[ignore = "long: scripts/check runs it"]
fn node_wiped_while_down_never_recovers() {
    let cluster = Cluster::supervised();
    let server = built("raft-server");
    let args = ["up", "--kill-interval", "30s", "--first", "200ms", "--downtime", "20s"];
    let rest = ["--target", "follower", "--duration", "4s", "--bin", server.to_str().unwrap()];
    let child = cluster.chaos_ctl(&[&args[..], &rest].concat()).spawn().unwrap();
    let file = cluster.path(".raft/test/events.jsonl");
    let victim = wait_for("a kill", || {
        let text = fs::read_to_string(&file).ok()?;
        let line = text.lines().find(|line| line.contains(r#""kind":"kill""#))?;
        serde_json::from_str::<serde_json::Value>(line).ok()?["node"].as_u64()
    });
    let data = cluster.path(&format!(".raft/test/n{victim}"));
    fs::rename(&data, cluster.path("gone")).unwrap();
    let output = finish(child);
    let stdout = text(&output.stdout);
    assert_eq!(output.status.code(), Some(6), "{stdout}{}", text(&output.stderr));
    let expected = format!("n{victim} responds, but is at index 0 of ");
    let seen = events(&file);
    let mut notes = of_kind(&seen, "note").into_iter().map(|note| note["text"].as_str().unwrap());
    assert!(notes.any(|note| note.starts_with(&expected)), "{stdout}");
    assert!(stdout.contains("hash not compared"), "{stdout}");
}
