//! `raft-client` with clusters whose members differ from the nodes in the cluster file.

use std::process::Command;

use serde_json::Value;
use test_support::{Cluster, built, output, text, wait_for};

/// The exit code and the whole output.
fn code_and_output(cluster: &Cluster, args: &[&str]) -> (Option<i32>, String) {
    let output = cluster.run_client(args);
    (output.status.code(), text(&output.stdout) + &text(&output.stderr))
}

/// A cluster whose members have been replaced. `cluster.yaml` lists n1 to n3, which are still
/// running. The members are n4 to n6. `all.yaml` lists all six.
fn replaced() -> Cluster {
    let mut cluster = Cluster::with_newcomers(3, 3);
    for id in 1..=3 {
        cluster.start(id);
        cluster.join(id + 3);
    }
    let (code, printed) = code_and_output(&cluster, &["put", "key", "value", "--timeout", "50s"]);
    assert_eq!(code, Some(0), "{printed}");
    let mut change = Command::new(built("raft-client"));
    change.arg("--config").arg(cluster.path("all.yaml"));
    change.args(["set-config", "--add", "4,5,6", "--remove", "1,2,3", "--wait"]);
    let changed = output(&mut change);
    assert!(changed.status.success(), "{changed:?}");
    cluster
}

/// A client configured with only removed nodes must discover the current members through them, and
/// accept responses only from members.
#[test]
fn removed_nodes_lead_to_their_replacements() {
    let cluster = replaced();
    let (code, printed) = code_and_output(&cluster, &["get-leader"]);
    assert_eq!(code, Some(0), "{printed}");
    assert!(["n4 ", "n5 ", "n6 "].iter().any(|name| printed.starts_with(name)), "{printed}");
    assert_eq!(text(&cluster.run_client(&["get", "key"]).stdout), "value");
    let output = cluster.run_client(&["get-config", "-o", "json"]);
    let config: Value = serde_json::from_slice(&output.stdout).unwrap();
    let members = config["members"].as_array().unwrap();
    let ids: Vec<u64> = members.iter().map(|member| member["id"].as_u64().unwrap()).collect();
    assert_eq!((ids, &config["outdated_by"]), (vec![4, 5, 6], &Value::Null));
    let (code, printed) = code_and_output(&cluster, &["get-config"]);
    assert_eq!(code, Some(0), "{printed}");
    assert!(
        printed.contains("\nn1 is listed in ") && printed.contains(" but is not a member\n"),
        "{printed}"
    );
    let printed = wait_for("a healthy cluster", || {
        let (code, printed) = code_and_output(&cluster, &["status"]);
        (code == Some(0)).then_some(printed)
    });
    let rows: Vec<&str> = printed.lines().skip(1).take(3).map(|row| &row[..3]).collect();
    assert_eq!(rows, ["n4 ", "n5 ", "n6 "], "{printed}");
    assert!(printed.contains("   3/3 up   "), "{printed}");
}

/// If the current members are gone, the removed nodes do not form a cluster. The client must mark
/// their last known membership as stale.
#[test]
fn responses_from_removed_nodes_are_marked_stale() {
    let mut cluster = replaced();
    for id in 4..=6 {
        cluster.kill(id);
    }
    let (code, printed) = code_and_output(&cluster, &["get-config"]);
    assert_eq!(code, Some(8), "{printed}");
    assert!(
        printed.contains("\nn4 ") && printed.contains("the membership at the time n"),
        "{printed}"
    );
    let (code, printed) = code_and_output(&cluster, &["status"]);
    assert_eq!(code, Some(8), "{printed}");
    assert!(printed.contains("  removed  "), "{printed}");
    for part in ["\nn4 ", "  DOWN  ", "   no leader", "the membership at the time n"] {
        assert!(printed.contains(part), "no {part} in:\n{printed}");
    }
}

/// If none of the nodes in the cluster file is running, a single error must say so and explain what
/// to do.
#[test]
fn cluster_file_with_only_removed_nodes() {
    let mut cluster = replaced();
    for id in 1..=3 {
        cluster.kill(id);
    }
    for command in [&["get-config"][..], &["get", "key"], &["get-leader"]] {
        let (code, printed) = code_and_output(&cluster, &[command, &["--timeout", "1s"]].concat());
        assert_eq!(code, Some(3), "{printed}");
        assert!(printed.contains("no node could be reached in 1"), "{printed}");
        let hint = "If all these nodes have been replaced, pass a new one with --endpoints";
        assert!(printed.trim_end().ends_with(hint), "{printed}");
    }
    let address = cluster.client_address(5);
    assert_eq!(text(&cluster.run_client(&["--endpoints", &address, "get", "key"]).stdout), "value");
}
