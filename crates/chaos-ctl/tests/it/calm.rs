//! Fault-free runs, on their own and as the baseline for a run with faults.

use std::io::{BufRead as _, BufReader};
use std::process::Child;

use nix::sys::signal::Signal;
use serde_json::Value;
use test_support::{Cluster, Permit, built, finish, signal, text, wait_for};

use super::support::{chaos_ctl_in, events, of_kind, write_script};

const BASELINE: &str =
    "version: 1\nname: short\nshows: Little.\nwarmup: 200ms\nload: {concurrency: 4, rate: 300}\n";
const KILL: &str = "schedule: [{at: 0s, kill: {target: leader, downtime: 100ms}}]\n";

/// Starts `chaos-ctl` in the test directory.
fn start(cluster: &Cluster, args: &[&str]) -> Child {
    chaos_ctl_in(&cluster.dir, args).spawn().unwrap()
}

/// Starts a scenario with additional YAML lines, and a server binary at a custom path.
fn start_run(cluster: &Cluster, yaml: &str, args: &[&str]) -> Child {
    built("raft-client");
    write_script(
        cluster,
        "my-server",
        &format!("exec '{}' \"$@\"", built("raft-server").display()),
    );
    std::fs::write(cluster.path("short.yaml"), format!("{BASELINE}{yaml}")).unwrap();
    let run = ["run", "short.yaml", "--dir", "run", "--bin", "./my-server", "--seed", "7"];
    start(cluster, &[&run, args].concat())
}

/// Waits for the expected exit code and returns the output.
fn expect(code: i32, child: Child) -> String {
    let output = finish(child);
    let printed = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{printed}");
    printed
}

fn results(cluster: &Cluster, dir: &str) -> Value {
    serde_json::from_slice(&std::fs::read(cluster.path(dir).join("results.json")).unwrap()).unwrap()
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn same_workload_runs_with_and_without_faults() {
    let _permit = Permit::load();
    let cluster = Cluster::supervised();
    let printed = expect(0, start_run(&cluster, KILL, &["--baseline"]));
    assert_eq!(printed.matches(" killed; writes ").count(), 1, "{printed}");
    assert!(printed.contains("\n   1 ") && !printed.contains("SIGKILL"), "no events: {printed}");
    assert!(printed.contains(" --seed 7 --bin ./my-server --baseline\n"), "{printed}");
    let words = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
    let lines: Vec<&str> =
        printed.lines().skip_while(|line| words(line) != "baseline chaos change").collect();
    let [_header, rows @ .., "", _columns, cost, _legend, lost, "", verdict] = &lines[..] else {
        panic!("{printed}")
    };
    assert_eq!(rows.len(), 3, "{printed}");
    assert!(cost.starts_with("leader process killed  "), "{printed}");
    assert!(lost.starts_with("0 of ") && lost.ends_with(" lost, 0 applied twice"), "{printed}");
    assert!(!printed.contains("linearizable"), "passed checks need -v: {printed}");
    assert!(rows.iter().all(|line| !line.contains(" - ")), "a measurement is missing: {printed}");
    assert!(verdict.starts_with("PASS  short  1 fault took effect"), "{printed}");

    let chaos = results(&cluster, "run");
    let baseline = &chaos["calm"];
    assert_eq!(*baseline, results(&cluster, "run/calm"));
    assert_eq!((&baseline["verdict"], &baseline["seed"]), (&"PASS".into(), &7.into()));
    assert_eq!([&chaos, baseline].map(|run| run["faults"].as_array().unwrap().len()), [1, 0]);
    let time = |run: &Value| {
        run["ended_mono_us"].as_u64().unwrap() - run["begun_mono_us"].as_u64().unwrap()
    };
    assert!(chaos["faults"][0]["whole_us"].as_u64().unwrap() < time(baseline), "{chaos:#}");

    std::fs::remove_file(cluster.path("run/report.html")).unwrap();
    expect(0, start(&cluster, &["report", "run"]));
    let page = std::fs::read_to_string(cluster.path("run/report.html")).unwrap();
    assert!(page.contains("Timeline of baseline: ") && page.contains("Timeline of chaos: "));
    assert!(page.contains("per second, all clients") && !page.contains("clients only"));
    let compared = expect(0, start(&cluster, &["compare", "run/calm", "run"]));
    assert!(words(&compared).contains(&words(rows[1])), "{compared}");

    // The baseline run's files are verified too.
    expect(0, start(&cluster, &["verify", "run"]));
    std::fs::rename(cluster.path("run/calm"), cluster.path("own")).unwrap();
    std::os::unix::fs::symlink(".", cluster.path("run/calm")).unwrap();
    let printed = expect(10, start(&cluster, &["verify", "run"]));
    assert!(printed.ends_with("  baseline run: run/calm belongs to another run\n"), "{printed}");
    std::fs::remove_file(cluster.path("run/calm")).unwrap();
    std::fs::rename(cluster.path("own"), cluster.path("run/calm")).unwrap();
    let path = cluster.path("run/calm/load/lists.json");
    let lists = std::fs::read_to_string(&path).unwrap();
    std::fs::write(&path, lists.replace("\"lost\":0", "\"lost\":7")).unwrap();
    let printed = expect(5, start(&cluster, &["verify", "run"]));
    assert!(printed.contains("FAILED   the baseline run passed"), "{printed}");
    std::fs::remove_file(cluster.path("run/calm/results.json")).unwrap();
    expect(10, start(&cluster, &["verify", "run"]));

    let printed = expect(0, start(&cluster, &["replay", "run", "--bin", "./my-server", "--json"]));
    let replay_results: Value = serde_json::from_str(&printed).unwrap();
    assert_eq!(replay_results, results(&cluster, "run-again"));
    assert_eq!(replay_results["calm"]["verdict"], "PASS");
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn interrupted_baseline_run_does_not_pass() {
    let _permit = Permit::load();
    let cluster = Cluster::supervised();
    let child = start_run(&cluster, &KILL.replace("at: 0s", "at: 2s"), &["--baseline", "-v"]);
    wait_for("the baseline run", || cluster.path("run/calm/load/lists.log").exists());
    assert_eq!(results(&cluster, "run")["verdict"], "INCONCLUSIVE", "the verdict is provisional");
    signal(&child, Signal::SIGINT);
    let printed = expect(130, child);
    assert!(printed.contains("SIGKILL"), "events are missing: {printed}");
    assert!(printed.ends_with("\nINCONCLUSIVE  short  baseline run: interrupted\n"), "{printed}");
    assert_eq!(of_kind(&events(&cluster.path("run/calm/events.jsonl")), "stopped").len(), 1);

    // The next run prints its fault long before it finishes. Interrupting it at that point skips
    // the baseline run, and the previous baseline is already deleted.
    let mut child = start_run(&cluster, &format!("{KILL}duration: 1m\n"), &["--baseline"]);
    let mut lines = BufReader::new(child.stdout.as_mut().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains(" killed; writes ")));
    signal(&child, Signal::SIGINT);
    expect(130, child);
    assert_eq!(results(&cluster, "run")["why"], "interrupted");
    assert!(!cluster.path("run/calm").exists());
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn a_scenario_without_faults_passes() {
    let _permit = Permit::load();
    let cluster = Cluster::supervised();
    let yaml = "duration: 100ms\nexpect: {answers_within: 1m}\n";
    let printed = expect(0, start_run(&cluster, yaml, &["--config", "cluster.yaml"]));
    assert!(printed.contains("every request served"), "{printed}");
    let skipped = "\nskipped  recovered, the faults took effect, enough load\n";
    assert!(printed.contains(skipped), "{printed}");
    assert!(
        printed.ends_with("the workload ran without faults, and all checks passed\n"),
        "{printed}"
    );
    expect(0, start(&cluster, &["verify", "run"]));
    expect(0, start(&cluster, &["plan", "run/executed.yaml"]));
}

/// The file's own cluster is never started, so its data is safe.
#[test]
#[ignore = "long: scripts/check runs it"]
fn both_runs_use_the_timing_of_the_cluster_file() {
    let _permit = Permit::load();
    let cluster = Cluster::supervised();
    let file = "nodes: [{id: 1}, {id: 2}, {id: 3}]\nstorage: {dir: 'mine/n{id}'}\n\
                raft: {election_timeout: 1500ms-2s, fast_failover: false}\n";
    std::fs::write(cluster.path("slow.yaml"), file).unwrap();
    let kill = KILL.replace("100ms", "500ms");
    let printed = expect(0, start_run(&cluster, &kill, &["--baseline", "-f", "slow.yaml"]));
    let timing = "election timeout 1500ms-2s, heartbeat 50ms, fast failover off";
    assert!(printed.contains(timing), "{printed}");
    assert!(printed.contains("  followers wait for the election timeout\n"), "{printed}");
    assert!(!cluster.path("mine").exists());

    let chaos = results(&cluster, "run");
    assert_eq!([&chaos, &chaos["calm"]].map(|run| &run["environment"]["timing"]), [timing; 2]);
    let fault = &chaos["faults"][0];
    assert_ne!(fault["leader_after"], fault["leader_before"], "the kill lasts until a failover");
    let lasted_us =
        fault["until_mono_us"].as_u64().unwrap() - fault["at_mono_us"].as_u64().unwrap();
    assert!(lasted_us > 1_000_000, "{fault:#}");
}

#[test]
fn a_comparison_needs_faults_and_new_clusters() {
    let cluster = Cluster::supervised();
    let printed = expect(2, start_run(&cluster, "duration: 1s\n", &["--baseline"]));
    assert!(printed.contains("--baseline needs faults"), "{printed}");
    assert!(!cluster.path("run").exists());
    std::fs::create_dir_all(cluster.path("run/calm/mine")).unwrap();
    let printed = expect(2, start_run(&cluster, KILL, &["--baseline"]));
    assert!(printed.contains("run/calm is not empty"), "{printed}");
}
