//! Short-lived clusters of real servers: with injected faults, with external kills, and detached.

use std::path::PathBuf;
use std::process::Stdio;
use std::sync::LazyLock;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use test_support::{Cluster, Permit, built, finish, server, signal, text, wait_for};

use super::support::{code, events, of_kind, run_in, wait_until_gone};

static SERVER: LazyLock<PathBuf> = LazyLock::new(|| built("raft-server"));

fn with_server<'a>(args: &[&'a str]) -> Vec<&'a str> {
    let server = SERVER.to_str().unwrap();
    args.iter().copied().chain(["--bin", server]).collect()
}

fn pids_of(events: &[Value]) -> Vec<i32> {
    let pids = events.iter().filter(|event| event["kind"] != "begin");
    pids.filter_map(|event| i32::try_from(event["pid"].as_i64()?).ok()).collect()
}

#[test]
fn killed_nodes_restart_and_no_process_leaks() {
    let cluster = Cluster::supervised();
    let args = ["up", "--kill-interval", "1-2s", "--downtime", "500ms", "--first", "500ms"];
    let rest = ["--kill-target", "leader", "--duration", "8s", "--seed", "7", "--fresh"];
    let output = cluster.run_chaos_ctl(&with_server(&[&args[..], &rest[..]].concat()));
    let stdout = text(&output.stdout);
    assert_eq!(code(&output), 0, "{stdout}{}", text(&output.stderr));
    for part in ["seed 7", "KILL", "LEADER", "START", "HEALTHY", "all processes exited"] {
        assert!(stdout.contains(part), "{part} not found in:\n{stdout}");
    }

    let seen = events(&cluster.path(".raft/test/events.jsonl"));
    let kills = of_kind(&seen, "kill");
    assert!(!kills.is_empty(), "{stdout}");
    assert!(kills.iter().all(|kill| kill["role"] == "leader"), "{kills:?}");
    let after = |kind: &str| of_kind(&seen, kind).len();
    assert_eq!((after("start"), after("healthy")), (kills.len(), kills.len()), "{stdout}");
    let elected = of_kind(&seen, "leader");
    let elected = elected.iter().filter(|event| event["after_us"].is_u64());
    assert_eq!(elected.count(), kills.len(), "{stdout}");
    assert!(stdout.contains("hash n1=n2=n3 @ index"), "{stdout}");
    wait_until_gone(&pids_of(&seen));
}

/// The cluster keeps running when its output goes to a full disk.
#[test]
fn cluster_survives_a_full_output_disk() {
    let cluster = Cluster::supervised();
    let full = std::fs::File::options().write(true).open("/dev/full").unwrap();
    let mut command = cluster.chaos_ctl(&with_server(&["up", "--duration", "2s"]));
    let output = finish(command.stdout(full).spawn().unwrap());
    let stderr = text(&output.stderr);
    assert_eq!(code(&output), 1, "{stderr}");
    let what = "could not write to standard output: No space left on device (os error 28)";
    assert!(
        stderr.starts_with(&format!("warning: {what}; the cluster keeps running\n")),
        "{stderr}"
    );
    assert!(stderr.ends_with(&format!("error: {what}\n")), "{stderr}");
    let seen = events(&cluster.path(".raft/test/events.jsonl"));
    let notes = of_kind(&seen, "note");
    assert_eq!(notes[0]["text"], format!("{what}; the cluster keeps running"), "{seen:?}");
    assert_eq!(of_kind(&seen, "stop")[0]["reason"], "time is up", "{seen:?}");
}

#[test]
fn crashed_node_is_restarted_and_fails_the_run() {
    let cluster = Cluster::supervised();
    let child = cluster.chaos_ctl(&with_server(&["up", "--json"])).spawn().unwrap();
    let file = cluster.path(".raft/test/events.jsonl");
    let seen = |kind: &'static str| {
        let file = file.clone();
        move || file.exists() && !of_kind(&events(&file), kind).is_empty()
    };
    wait_for("the cluster to become ready", seen("ready"));
    let record = std::fs::read_to_string(cluster.path(".raft/test/state.json")).unwrap();
    let record: Value = serde_json::from_str(&record).unwrap();
    let victim = i32::try_from(record["nodes"][1]["process"]["pid"].as_i64().unwrap()).unwrap();
    kill(Pid::from_raw(victim), Signal::SIGABRT).unwrap();
    wait_for("the node to recover", seen("healthy"));
    signal(&child, Signal::SIGINT);
    let output = finish(child);
    assert_eq!(code(&output), 9, "{output:?}");
    let stdout = text(&output.stdout);
    let shown: Vec<Value> =
        stdout.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(shown, events(&file));
    let crash = of_kind(&shown, "crash")[0];
    assert_eq!((&crash["node"], &crash["cause"]), (&Value::from(2), &Value::from("SIGABRT")));
    assert_eq!(of_kind(&shown, "crash").len(), 1, "{stdout}");
    wait_until_gone(&pids_of(&events(&file)));
}

#[test]
fn detached_cluster_can_be_inspected_and_stopped() {
    let cluster = Cluster::supervised();
    let output = cluster.run_chaos_ctl(&with_server(&["up", "--detach", "--wait"]));
    assert_eq!(code(&output), 0, "{output:?}");
    assert!(text(&output.stdout).contains("ready in"), "{output:?}");

    let status = cluster.run_chaos_ctl(&["status", "--json"]);
    assert_eq!(code(&status), 0, "{status:?}");
    let status: Value = serde_json::from_slice(&status.stdout).unwrap();
    let pid = |node: &Value| i32::try_from(node["pid"].as_i64().unwrap()).unwrap();
    let pids: Vec<i32> = status["nodes"].as_array().unwrap().iter().map(pid).collect();
    assert_eq!(pids.len(), 3);
    let logs = cluster.run_chaos_ctl(&["logs", "n2", "-n", "5"]);
    assert_eq!(code(&logs), 0, "{logs:?}");
    assert!(!logs.stdout.is_empty() && text(&logs.stdout).lines().count() <= 5, "{logs:?}");

    let down = cluster.run_chaos_ctl(&["down"]);
    assert_eq!(code(&down), 0, "{down:?}");
    wait_until_gone(&pids);
    assert_eq!(code(&cluster.run_chaos_ctl(&["status"])), 3);
}

#[test]
fn nodes_without_a_supervisor_are_left_alone() {
    let cluster = Cluster::supervised();
    let start = |id| {
        let mut node = server(&cluster.config(), id);
        node.stderr(Stdio::null()).spawn().unwrap()
    };
    let nodes = [1, 2].map(start);
    wait_for("two nodes to respond", || {
        let status: Value =
            serde_json::from_slice(&cluster.run_chaos_ctl(&["status", "--json"]).stdout).ok()?;
        let up = status["nodes"].as_array()?.iter().filter(|node| node["pid"].is_u64());
        (up.count() == 2).then_some(())
    });
    let down = cluster.run_chaos_ctl(&["down"]);
    let pids = nodes.each_ref().map(std::process::Child::id);
    for node in nodes {
        signal(&node, Signal::SIGTERM);
        assert!(finish(node).status.success(), "`down` must not have killed the node");
    }
    assert_eq!(code(&down), 8, "{down:?}");
    let expected = format!("(PIDs: n1 {}, n2 {})", pids[0], pids[1]);
    assert!(text(&down.stdout).contains(&expected), "{down:?}");
    assert_eq!(code(&cluster.run_chaos_ctl(&["down"])), 0);
}

/// A run whose planned faults never occurred must not pass, even if everything else is fine.
#[test]
#[ignore = "long: scripts/check runs it"]
fn run_without_evidence_is_inconclusive() {
    built("raft-client");
    let cluster = Cluster::supervised();
    let scenario = cluster.path("calm.yaml");
    let yaml = "version: 1\nname: calm\nshows: Nothing.\nduration: 100ms\nwarmup: 0s\n\
                load: {concurrency: 4, rate: 300}\n\
                random: {every: 1m, faults: [{kill: {target: leader}}]}\n";
    std::fs::write(&scenario, yaml).unwrap();
    let _permit = Permit::load();
    let args = ["run", "calm.yaml", "--config", "cluster.yaml", "--dir", "run"];
    let output = run_in(&cluster.dir, &with_server(&args));
    let stdout = text(&output.stdout);
    assert_eq!(code(&output), 10, "{stdout}{}", text(&output.stderr));
    assert!(stdout.contains("INCONCLUSIVE  calm"), "{stdout}");
    assert!(stdout.contains("no fault took effect"), "{stdout}");
}
