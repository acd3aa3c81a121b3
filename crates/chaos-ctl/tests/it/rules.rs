//! Supervisor guarantees: it terminates every process that it started, leaves other processes
//! alone, and keeps data unless told otherwise.

use std::fs;
use std::process::{Command, Stdio};

use chaos_ctl::process::procfs::ProcessIdentity;
use nix::sys::signal::Signal;
use serde_json::{Value, json};
use test_support::{Cluster, KillOnDrop, built, finish, signal, text, wait_for};

use super::support::{
    assert_alive, code, events, of_kind, script_pids, wait_until_gone, write_script,
};

fn pid_of(child: &std::process::Child) -> i32 {
    i32::try_from(child.id()).unwrap()
}

/// A server that exits after SIGTERM, but leaves a child process behind.
const LEAVES_A_CHILD: &str = "trap 'exit 0' TERM; echo $$ >> $(dirname $0)/pids; sleep 1000 & \
                              echo $! >> $(dirname $0)/pids; while :; do sleep 0.01; done";

#[test]
fn child_processes_exit_with_their_nodes() {
    let cluster = Cluster::supervised();
    let server = write_script(&cluster, "server", LEAVES_A_CHILD);
    let child = cluster.chaos_ctl(&["up", "--bin", server.to_str().unwrap()]).spawn().unwrap();
    let pids = script_pids(&cluster, 6);
    assert_alive(&pids);
    signal(&child, Signal::SIGINT);
    finish(child);
    wait_until_gone(&pids);
    let seen = events(&cluster.path(".raft/test/events.jsonl"));
    assert_eq!(of_kind(&seen, "stopped")[0]["leftovers"], 0, "{seen:?}");
}

/// The kernel reuses PIDs, so the PID in the state file may belong to another process.
#[test]
fn reused_pid_is_not_signalled() {
    let cluster = Cluster::supervised();
    let unrelated =
        KillOnDrop(Command::new("sleep").arg("1000").stdin(Stdio::null()).spawn().unwrap());
    let real = ProcessIdentity::of(pid_of(&unrelated.0)).unwrap();
    let other = ProcessIdentity { start_ticks: real.start_ticks - 1, ..real.clone() };
    let rebooted = ProcessIdentity { boot: "another".to_owned(), ..real };
    for identity in [other, rebooted] {
        let record = json!({
            "runner": identity, "ready": true, "config": cluster.config(),
            "nodes": [{"id": 1, "process": identity}],
        });
        fs::create_dir_all(cluster.path(".raft/test")).unwrap();
        fs::write(cluster.path(".raft/test/state.json"), record.to_string()).unwrap();
        let down = cluster.run_chaos_ctl(&["down"]);
        assert_eq!(code(&down), 0, "{down:?}");
        assert!(text(&down.stdout).contains("had already stopped"), "{down:?}");
        assert_eq!(code(&cluster.run_chaos_ctl(&["kill", "n1"])), 3, "the cluster is not running");
        // The next run finds the same state file.
        fs::write(cluster.path(".raft/test/state.json"), record.to_string()).unwrap();
        let server = write_script(&cluster, "server", "exit 2");
        assert_eq!(code(&cluster.run_chaos_ctl(&["up", "--bin", server.to_str().unwrap()])), 3);
        assert_alive(&[pid_of(&unrelated.0)]);
    }
}

#[test]
fn second_signal_skips_the_grace_period() {
    let cluster = Cluster::supervised();
    let yaml = fs::read_to_string(cluster.config()).unwrap();
    fs::write(cluster.config(), yaml.replace("grace: 500ms", "grace: 5m")).unwrap();
    let ignores_sigterm =
        "trap '' TERM; echo $$ >> $(dirname $0)/pids; while :; do sleep 0.01; done";
    let server = write_script(&cluster, "server", ignores_sigterm);
    let mut child = cluster.chaos_ctl(&["up", "--bin", server.to_str().unwrap()]).spawn().unwrap();
    let pids = script_pids(&cluster, 3);
    let file = cluster.path(".raft/test/events.jsonl");
    signal(&child, Signal::SIGINT);
    wait_for("the first signal to be handled", || !of_kind(&events(&file), "stop").is_empty());
    assert_alive(&pids);
    // A signal that arrives together with the first one does not count.
    wait_for("the supervisor to exit", || {
        signal(&child, Signal::SIGTERM);
        child.try_wait().unwrap()
    });
    assert_eq!(code(&finish(child)), 130);
    wait_until_gone(&pids);
    let seen = events(&file);
    assert!(of_kind(&seen, "note")[0]["text"].as_str().unwrap().contains("killed after"));
}

/// The number of faults must be as requested, and the events must be in order.
#[test]
fn random_faults_stop_at_the_limit() {
    let cluster = Cluster::supervised();
    let binary = built("raft-server");
    let args = ["up", "--kill-interval", "100ms", "--downtime", "100ms", "--faults", "pause"];
    let more = ["--max-faults", "2", "--fresh", "--bin", binary.to_str().unwrap()];
    let child = cluster.chaos_ctl(&[&args[..], &more].concat()).spawn().unwrap();
    let file = cluster.path(".raft/test/events.jsonl");
    wait_for("the last fault", || {
        fs::read_to_string(&file).is_ok_and(|log| log.contains("that was the last fault"))
    });
    wait_for("both pauses to end", || of_kind(&events(&file), "resume").len() >= 2);
    wait_for("a healthy cluster", || cluster.run_chaos_ctl(&["status"]).status.success());
    signal(&child, Signal::SIGINT);
    let output = finish(child);
    let stdout = text(&output.stdout);
    assert_eq!(code(&output), 0, "{stdout}{}", text(&output.stderr));
    for part in
        ["empty data directories", "SIGSTOP one of 3 every 100ms", "2 times", "0 kills, 2 pauses"]
    {
        assert!(stdout.contains(part), "{part} not found in:\n{stdout}");
    }
    let seen = events(&file);
    assert_eq!((of_kind(&seen, "pause").len(), of_kind(&seen, "resume").len()), (2, 2), "{stdout}");
    assert_eq!(of_kind(&seen, "kill").len(), 0);
    let times: Vec<u64> = seen.iter().map(|event| event["mono_ns"].as_u64().unwrap()).collect();
    assert!(times.is_sorted() && seen.iter().all(|event| event["wall"].is_string()));
}

/// All manual faults must be healed before the final checks.
#[test]
fn run_heals_all_faults_before_exiting() {
    let cluster = Cluster::supervised();
    let binary = built("raft-server");
    let args = ["up", "--lab", "--duration", "9s", "--bin", binary.to_str().unwrap()];
    let child = cluster.chaos_ctl(&args).spawn().unwrap();
    let file = cluster.path(".raft/test/events.jsonl");
    let seen = || if file.exists() { events(&file) } else { Vec::new() };
    wait_for("the cluster to become ready", || !of_kind(&seen(), "ready").is_empty());
    for command in [&["stop", "n1"][..], &["partition", "n2"], &["pause", "n3"]] {
        let output = cluster.run_chaos_ctl(command);
        assert_eq!(code(&output), 0, "{output:?}");
    }
    let output = finish(child);
    let stdout = text(&output.stdout);
    assert_eq!(code(&output), 0, "{stdout}{}", text(&output.stderr));
    assert!(stdout.contains("hash n1=n2=n3 @ index"), "{stdout}");
    let seen: Vec<Value> = seen();
    for kind in ["start", "over", "resume"] {
        assert_eq!(of_kind(&seen, kind).len(), 1, "{kind}: {stdout}");
    }
}
