//! Runs without faults, alone and beside a run with faults.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};

use nix::sys::signal::Signal;
use serde_json::Value;
use test_support::built;

use super::test_dir::{Permit, TestDir, events, finish, of_kind, signal, text, wait_for};

const CALM: &str =
    "version: 1\nname: short\nshows: Little.\nwarmup: 200ms\nload: {concurrency: 4}\n";
const KILL: &str = "schedule: [{at: 0s, kill: {target: leader, downtime: 100ms}}]\n";

/// Starts `chaos-ctl` in the directory of the test.
fn start(test_dir: &TestDir, args: &[&str]) -> Child {
    let mut command = Command::new(assert_cmd::cargo::cargo_bin!("chaos-ctl"));
    command
        .args(args)
        .current_dir(test_dir.path(""))
        .env_remove("COLUMNS")
        .env_remove("RAFT_CONFIG");
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
}

/// Starts a scenario with these additional lines, and with a server under a path of its own.
fn start_run(test_dir: &TestDir, yaml: &str, args: &[&str]) -> Child {
    built("raft-client");
    test_dir.script("my-server", &format!("exec '{}' \"$@\"", built("raft-server").display()));
    std::fs::write(test_dir.path("short.yaml"), format!("{CALM}{yaml}")).unwrap();
    let run = ["run", "short.yaml", "--dir", "run", "--bin", "./my-server", "--seed", "7"];
    start(test_dir, &[&run, args].concat())
}

/// Waits for the expected exit code, and returns the output.
fn expect(code: i32, child: Child) -> String {
    let output = finish(child);
    let printed = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{printed}");
    printed
}

fn results(test_dir: &TestDir, dir: &str) -> Value {
    serde_json::from_slice(&std::fs::read(test_dir.path(dir).join("results.json")).unwrap())
        .unwrap()
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn the_same_load_runs_with_faults_and_without() {
    let _permit = Permit::acquire();
    let test_dir = TestDir::new();
    let printed = expect(0, start_run(&test_dir, KILL, &["--against-calm"]));
    assert_eq!(printed.matches(" killed; writes ").count(), 1, "{printed}");
    assert!(printed.contains("\n   1 ") && !printed.contains("SIGKILL"), "no events: {printed}");
    assert!(printed.contains(" --seed 7 --bin ./my-server --against-calm\n"), "{printed}");
    let words = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
    let lines: Vec<&str> =
        printed.lines().skip_while(|it| words(it) != "calm chaos change").collect();
    let [_header, table @ .., "", cost, lost, "", verdict] = &lines[..] else {
        panic!("{printed}")
    };
    // If the run with faults was faster, an explanation follows the figures.
    let figures = &table[..3];
    assert!(cost.starts_with("1 leader kill: writes stopped for "), "{printed}");
    assert!(lost.starts_with("0 of ") && lost.ends_with(" lost, 0 applied twice"), "{printed}");
    assert!(!printed.contains("linearizable"), "passed checks need -v: {printed}");
    assert!(figures.iter().all(|line| !line.contains(" - ")), "all is measured: {printed}");
    assert!(verdict.starts_with("PASS  short  1 fault took effect"), "{printed}");

    let chaos = results(&test_dir, "run");
    let calm = &chaos["calm"];
    assert_eq!(*calm, results(&test_dir, "run/calm"));
    assert_eq!((&calm["verdict"], &calm["seed"]), (&"PASS".into(), &7.into()));
    assert_eq!([&chaos, calm].map(|it| it["faults"].as_array().unwrap().len()), [1, 0]);
    let time =
        |it: &Value| it["ended_mono_us"].as_u64().unwrap() - it["begun_mono_us"].as_u64().unwrap();
    assert!(chaos["faults"][0]["whole_us"].as_u64().unwrap() < time(calm), "{chaos:#}");

    std::fs::remove_file(test_dir.path("run/report.html")).unwrap();
    expect(0, start(&test_dir, &["report", "run"]));
    let page = std::fs::read_to_string(test_dir.path("run/report.html")).unwrap();
    assert!(page.contains("Timeline of calm: ") && page.contains("Timeline of chaos: "));
    let compared = expect(0, start(&test_dir, &["compare", "run/calm", "run"]));
    assert!(words(&compared).contains(&words(figures[1])), "{compared}");

    // The files of the calm run are checked again, too.
    expect(0, start(&test_dir, &["verify", "run"]));
    std::fs::rename(test_dir.path("run/calm"), test_dir.path("own")).unwrap();
    std::os::unix::fs::symlink(".", test_dir.path("run/calm")).unwrap();
    let printed = expect(10, start(&test_dir, &["verify", "run"]));
    assert!(printed.ends_with("  calm run: run/calm belongs to another run\n"), "{printed}");
    std::fs::remove_file(test_dir.path("run/calm")).unwrap();
    std::fs::rename(test_dir.path("own"), test_dir.path("run/calm")).unwrap();
    let path = test_dir.path("run/calm/load/lists.json");
    let lists = std::fs::read_to_string(&path).unwrap();
    std::fs::write(&path, lists.replace("\"lost\":0", "\"lost\":7")).unwrap();
    let printed = expect(5, start(&test_dir, &["verify", "run"]));
    assert!(printed.contains("FAILED   the calm run passed"), "{printed}");
    std::fs::remove_file(test_dir.path("run/calm/results.json")).unwrap();
    expect(10, start(&test_dir, &["verify", "run"]));

    let printed = expect(0, start(&test_dir, &["replay", "run", "--bin", "./my-server", "--json"]));
    let replay_results: Value = serde_json::from_str(&printed).unwrap();
    assert_eq!(replay_results, results(&test_dir, "run-again"));
    assert_eq!(replay_results["calm"]["verdict"], "PASS");
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn an_interrupted_calm_run_is_no_pass() {
    let _permit = Permit::acquire();
    let test_dir = TestDir::new();
    let child = start_run(&test_dir, &KILL.replace("at: 0s", "at: 2s"), &["--against-calm", "-v"]);
    wait_for("the calm run", || test_dir.path("run/calm/load/lists.log").exists().then_some(()));
    assert_eq!(
        results(&test_dir, "run")["verdict"],
        "INCONCLUSIVE",
        "if the program is killed now"
    );
    signal(&child, Signal::SIGINT);
    let printed = expect(130, child);
    assert!(printed.contains("SIGKILL"), "the events: {printed}");
    assert!(printed.ends_with("\nINCONCLUSIVE  short  calm run: interrupted\n"), "{printed}");
    assert_eq!(of_kind(&events(&test_dir.path("run/calm/events.jsonl")), "stopped").len(), 1);

    // The next run prints its fault long before its end. If the run is interrupted then, no calm
    // run follows, and the earlier calm run is gone.
    let mut child = start_run(&test_dir, &format!("{KILL}duration: 1m\n"), &["--against-calm"]);
    let mut lines = BufReader::new(child.stdout.as_mut().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains(" killed; writes ")));
    signal(&child, Signal::SIGINT);
    expect(130, child);
    assert_eq!(results(&test_dir, "run")["why"], "interrupted");
    assert!(!test_dir.path("run/calm").exists());
}

#[test]
fn a_scenario_without_faults_passes() {
    let _permit = Permit::acquire();
    let test_dir = TestDir::new();
    let yaml = "duration: 100ms\nexpect: {answers_within: 1m}\n";
    let printed = expect(0, start_run(&test_dir, yaml, &[]));
    assert!(printed.contains("every request served"), "{printed}");
    let skipped = "\nskipped  recovered, the faults took effect, enough load before the faults\n";
    assert!(printed.contains(skipped), "{printed}");
    assert!(printed.ends_with("the load ran without faults, and all checks passed\n"), "{printed}");
    expect(0, start(&test_dir, &["verify", "run"]));
    expect(0, start(&test_dir, &["plan", "run/executed.yaml"]));
}

#[test]
fn a_comparison_needs_faults_and_new_clusters() {
    let test_dir = TestDir::new();
    let printed = expect(2, start_run(&test_dir, "duration: 1s\n", &["--against-calm"]));
    assert!(printed.contains("--against-calm needs faults"), "{printed}");
    let printed =
        expect(2, start_run(&test_dir, KILL, &["--against-calm", "--config", "cluster.yaml"]));
    assert!(printed.contains("--against-calm needs a new cluster"), "{printed}");
    assert!(!test_dir.path("run").exists());
    std::fs::create_dir_all(test_dir.path("run/calm/mine")).unwrap();
    let printed = expect(2, start_run(&test_dir, KILL, &["--against-calm"]));
    assert!(printed.contains("run/calm is not empty"), "{printed}");
}
