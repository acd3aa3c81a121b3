//! Nodes whose data directories were deleted. A minority rejoins by itself. With a majority, no
//! command may report that the cluster is healthy.

use std::fs;

use nix::sys::signal::Signal;
use test_support::{Cluster, built, finish, signal, text, wait_for};

use super::support::{events, of_kind};

/// Starts a cluster, stops it, and deletes the data of these nodes.
fn wiped(ids: &[u64]) -> Cluster {
    let cluster = Cluster::supervised();
    let server = built("raft-server");
    for args in [&["up", "--detach", "--wait", "--bin", server.to_str().unwrap()][..], &["down"]] {
        let output = cluster.run_chaos_ctl(args);
        assert!(output.status.success(), "{output:?}");
    }
    for id in ids {
        fs::remove_dir_all(cluster.path(&format!(".raft/test/n{id}"))).unwrap();
    }
    cluster
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn cluster_starts_with_a_wiped_node() {
    let cluster = wiped(&[2]);
    let server = built("raft-server");
    let up = ["up", "--detach", "--wait", "--bin", server.to_str().unwrap()];
    let output = cluster.run_chaos_ctl(&up);
    assert!(output.status.success(), "{output:?}");
    wait_for("n2 to vote again", || {
        let status = cluster.run_chaos_ctl(&["status"]);
        status.status.success() && !text(&status.stdout).contains("learner")
    });
    assert_eq!(cluster.run_chaos_ctl(&["down"]).status.code(), Some(0));
}

/// The intact node rejects the others, so there is no leader, and the supervisor keeps waiting.
/// `chaos-ctl status` must explain this as `raft-client status` does.
#[test]
#[ignore = "long: scripts/check runs it"]
fn status_explains_a_wiped_majority() {
    let cluster = wiped(&[2, 3]);
    let server = built("raft-server");
    let child = cluster.chaos_ctl(&["up", "--bin", server.to_str().unwrap()]).spawn().unwrap();
    let line = wait_for("the reason", || {
        let status = cluster.run_chaos_ctl(&["status"]);
        let stdout = text(&status.stdout);
        assert_ne!(status.status.code(), Some(0), "{stdout}");
        let line = stdout.lines().find(|line| line.contains("n2, n3 have new data directories"));
        line.map(|line| line.trim().to_owned())
    });
    assert!(line.contains("only n1 has the earlier log"), "{line}");
    let status = cluster.run_client(&["status"]);
    assert!(text(&status.stdout).lines().any(|printed| printed == line), "{status:?}");

    signal(&child, Signal::SIGINT);
    let output = finish(child);
    assert_eq!(output.status.code(), Some(130), "{output:?}");
}

/// A node's data is deleted while it is down and the rest of the cluster is running.
#[test]
#[ignore = "long: scripts/check runs it"]
fn node_wiped_while_down_recovers() {
    let cluster = Cluster::supervised();
    let server = built("raft-server");
    let args = ["up", "--kill-interval", "30s", "--first", "200ms", "--downtime", "20s"];
    let rest = ["--kill-target", "follower", "--duration", "4s", "--bin", server.to_str().unwrap()];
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
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    let seen = events(&file);
    assert_eq!(of_kind(&seen, "healthy")[0]["node"], victim, "{seen:#?}");
}
