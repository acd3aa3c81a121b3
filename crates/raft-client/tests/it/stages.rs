//! Tests `status --stages` with real servers under load.

use std::process::Stdio;

use serde_json::Value;
use test_support::{Cluster, KillOnDrop, wait_for};

/// The stages for which a node has measurements.
fn measured(node: &Value) -> Vec<&str> {
    let stages = node["stages"].as_array().unwrap().iter();
    let stages = stages.filter(|stage| stage["count"].as_u64().unwrap() > 0);
    stages.map(|stage| stage["name"].as_str().unwrap()).collect()
}

/// Whether a node in this role has persisted two writes, and thus seen one from start to end.
fn saw_whole_write(report: &Value, role: &str) -> bool {
    let nodes = report["nodes"].as_array().unwrap().iter().filter(|node| node["role"] == role);
    let mut stages = nodes.flat_map(|node| node["stages"].as_array().unwrap());
    stages.any(|stage| stage["name"] == "fsync" && stage["count"].as_u64() >= Some(2))
}

/// Under load, the leader reports the stages of a write, the followers report their own stages, and
/// the total is the sum of the parts. Without load, there are no measurements.
#[test]
fn stages_show_the_time_of_each_step() {
    let real = Cluster::started(3);
    assert!(real.run_client(&["bench", "--wait", "1m", "-n", "1", "--no-files"]).status.success());
    let mut load = real.client(&["bench", "--wait", "1m", "-c", "1", "-z", "10m", "--no-files"]);
    let mut load = KillOnDrop(load.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap());
    let report = wait_for("the workload to start", || {
        let output = real.run_client(&["status", "--stages", "--for", "300ms", "-o", "json"]);
        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert!(load.0.try_wait().unwrap().is_none(), "the benchmark has exited: {report}");
        let has_write = ["leader", "follower"].iter().all(|role| saw_whole_write(&report, role));
        (has_write && !report["write"].is_null()).then_some(report)
    });
    let text = wait_for_output(&real, "median write stages on n");
    drop(load);

    assert_eq!(report["schema"], "raft-stages/1");
    assert_eq!(report["window_ms"], 300);
    let nodes = report["nodes"].as_array().unwrap();
    assert_eq!(nodes.len(), 3, "{report}");
    let write = &report["write"];
    let leader = nodes.iter().find(|node| node["id"] == write["leader"]).unwrap();
    assert_eq!(leader["role"], "leader");
    let all = ["queue", "commit", "apply", "reply", "wal wait", "wal write", "fsync"];
    assert_eq!(measured(leader), all, "{report}");
    let parts = write["stages"].as_array().unwrap().iter().map(|stage| &stage["p50_ns"]);
    let parts: u64 = parts.map(|nanos| nanos.as_u64().unwrap()).sum();
    let wire = write["wire_and_client_ns"].as_u64().unwrap();
    assert!(wire > 0);
    assert_eq!(write["sum_ns"], parts + wire, "{write}");
    let followers = nodes.iter().filter(|node| node["id"] != write["leader"]);
    assert!(followers.clone().any(|node| measured(node).contains(&"follow")), "{report}");

    for expected in [
        "STAGE",
        " in \u{b5}s: network and client ",
        "commit includes, in parallel: wal wait + wal write + fsync on the leader ",
    ] {
        assert!(text.contains(expected), "{expected} in:\n{text}");
    }
    wait_for_output(&real, "no leader executed a write during the measurement");
}

/// Polls until the output contains `expected`, because the workload starts and stops at unknown
/// times.
fn wait_for_output(real: &Cluster, expected: &str) -> String {
    wait_for(expected, || {
        let shown =
            test_support::text(&real.run_client(&["status", "--stages", "--for", "300ms"]).stdout);
        if shown.contains(expected) { Ok(shown) } else { Err(shown) }
    })
}
