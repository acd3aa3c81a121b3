//! Tests `status --stages` with real servers under load.

use std::process::Stdio;

use serde_json::Value;

use crate::server_cluster::ServerCluster;

/// The stages of a node for which there are measurements.
fn measured(node: &Value) -> Vec<&str> {
    let stages = node["stages"].as_array().unwrap().iter();
    let stages = stages.filter(|stage| stage["count"].as_u64().unwrap() > 0);
    stages.map(|stage| stage["name"].as_str().unwrap()).collect()
}

/// Under load, the leader reports the stages of a write, the followers report their own stages, and
/// the total is the sum of the parts. Without load, there are no measurements.
#[test]
fn stages_show_the_time_of_each_step() {
    let real = ServerCluster::start();
    assert!(real.run(&["bench", "--wait", "1m", "-n", "1", "--no-files"]).status.success());
    let mut load = real.client(&["bench", "-c", "1", "-z", "10m", "--no-files"]);
    let mut load = load.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let told = loop {
        let output = real.run(&["status", "--stages", "--for", "300ms", "-o", "json"]);
        let told: Value = serde_json::from_slice(&output.stdout).unwrap();
        // The load does not start immediately.
        if !told["write"].is_null() {
            break told;
        }
        assert!(load.try_wait().unwrap().is_none(), "the load has ended: {told}");
    };
    let text = said_in_time(&real, "medians of a write at n");
    load.kill().unwrap();
    load.wait().unwrap();

    assert_eq!(told["schema"], "raft-stages/1");
    assert_eq!(told["window_ms"], 300);
    let nodes = told["nodes"].as_array().unwrap();
    assert_eq!(nodes.len(), 3, "{told}");
    let write = &told["write"];
    let leader = nodes.iter().find(|node| node["id"] == write["leader"]).unwrap();
    assert_eq!(leader["role"], "leader");
    let all = ["queue", "commit", "apply", "reply", "wal wait", "wal write", "fsync"];
    assert_eq!(measured(leader), all, "{told}");
    let parts = write["stages"].as_array().unwrap().iter().map(|stage| &stage["p50_ns"]);
    let parts: u64 = parts.map(|nanos| nanos.as_u64().unwrap()).sum();
    let wire = write["wire_and_client_ns"].as_u64().unwrap();
    assert!(wire > 0);
    assert_eq!(write["sum_ns"], parts + wire, "{write}");
    let followers = nodes.iter().filter(|node| node["id"] != write["leader"]);
    assert!(followers.clone().any(|node| measured(node).contains(&"follow")), "{told}");

    for expected in [
        "STAGE",
        " in \u{b5}s: network and client ",
        "commit includes, at the same time: wal wait + wal write + fsync of the leader ",
    ] {
        assert!(text.contains(expected), "{expected} in:\n{text}");
    }
    said_in_time(&real, "no leader executed a write in this time");
}

/// Repeats the command until its output contains these words, because the load starts and ends at
/// an unknown time.
fn said_in_time(real: &ServerCluster, words: &str) -> String {
    let say = || real.run(&["status", "--stages", "--for", "300ms"]).stdout;
    let all = (0..100).map(|_| String::from_utf8(say()).unwrap());
    all.into_iter().find(|text| text.contains(words)).expect("it is said at last")
}
