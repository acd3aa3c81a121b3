//! `bench --client` with a small store in Python, which can misbehave in several ways.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};

use lin_check::History;
use serde_json::Value;
use tempfile::TempDir;
use test_support::{admit, has_python, wait_for};

use crate::command_line::{run, stderr, stdout};
use crate::fake::{Act, Fakes};

struct Store(TempDir);

impl Store {
    fn new() -> Self {
        admit();
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("cluster.yaml"), "the bench must not read this").unwrap();
        Self(dir)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Builds a benchmark with one `--client` per behaviour.
    fn command(&self, behaviours: &[&str], arguments: &str) -> Command {
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/bench_client.py");
        let mut bench = Command::new(assert_cmd::cargo::cargo_bin!("raft-client"));
        bench.arg("bench").args(arguments.split(' ')).current_dir(self.0.path());
        for behaviour in behaviours {
            bench.args(["--client", &format!("python3 -S '{script}' . {behaviour}")]);
        }
        bench
    }

    fn bench(&self, behaviours: &[&str], arguments: &str) -> Output {
        self.command(behaviours, arguments).output().unwrap()
    }

    fn report(&self, behaviours: &[&str], arguments: &str, code: i32) -> Value {
        let output = self.bench(behaviours, &format!("--json {arguments}"));
        assert_eq!(output.status.code(), Some(code), "{}{}", stdout(&output), stderr(&output));
        serde_json::from_slice(&output.stdout).unwrap()
    }

    fn history(&self) -> Vec<Value> {
        let text = std::fs::read_to_string(self.path("h")).unwrap();
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// The PIDs of the hung clients.
    fn hanging(&self) -> Vec<String> {
        let log = std::fs::read_to_string(self.path("log")).unwrap_or_default();
        log.split_whitespace().map(str::to_owned).collect()
    }

    fn wait_for_clients_to_exit(&self) {
        let is_running = |pid: &String| {
            let stat = std::fs::read_to_string(format!("/proc/{pid}/stat"));
            stat.is_ok_and(|stat| !stat.contains(") Z "))
        };
        assert!(!self.hanging().is_empty());
        wait_for("the clients to exit", || !self.hanging().iter().any(is_running));
    }
}

#[test]
fn client_history_is_linearizable_and_ends_with_all_keys() {
    if !has_python() {
        return;
    }
    let store = Store::new();
    let load = "-c 3 -n 300 --mix put,get,cas --keys 4 --history h --final-reads";
    let report = store.report(&["", "refuse", ""], load, 4);
    assert_eq!(
        (&report["load"]["system"], &report["cluster"]["up"]),
        (&"client".into(), &2.into())
    );
    let history = store.history();
    let has = |outcome: &str| history.iter().any(|entry| entry["outcome"]["ok"] == outcome);
    assert!(has("swapped"), "{history:?}");
    let (load, last) = history.split_at(300);
    for line in load {
        assert_eq!(line["node"], line["process"].as_u64().unwrap() + 1, "{line}");
        assert_eq!(line["error"] == "not the leader", line["node"] == 2, "{line}");
        assert!(line["index"].is_null() && line["term"].is_null(), "{line}");
    }
    assert_eq!(
        last.iter().filter(|entry| entry["outcome"]["ok"].is_object()).count(),
        4,
        "{last:?}"
    );
    let history = History::load(store.path("h")).unwrap();
    assert!(lin_check::check(&history, lin_check::Budget::default()).is_pass());
}

#[test]
fn client_report_omits_the_leader() {
    if !has_python() {
        return;
    }
    let output = Store::new().bench(&[""], "-c 1 -n 20 --details --outages-from 1ms --write-once");
    let report = stdout(&output);
    assert!(report.contains("\nverify 20 acknowledged writes: 0 lost\n"), "{report}");
    for word in ["leader", "term", "round trip", "connection", "in the last"] {
        assert!(!report.contains(word), "{word}: {report}");
    }
}

#[test]
fn broken_client_is_a_usage_error_with_cause_and_hint() {
    if !has_python() {
        return;
    }
    let crash = Store::new().bench(&["crash"], "--json -c 1 -z 1m -w 0s --write-once");
    let chatter = run(&["bench", "--json", "--client", "echo connecting; cat"]);
    let missing = run(&["bench", "--json", "--client", "echo no module >&2"]);
    for (output, message, hint) in [
        (crash, "in a row: ConnectionRefusedError: the node is down", "respond with `unknown`"),
        (chatter, "the client printed \"connecting\"", "write logs to standard error"),
        (missing, "the client exited three times in a row: no module", "respond with `unknown`"),
    ] {
        assert_eq!((output.status.code(), stdout(&output)), (Some(2), ""), "{}", stderr(&output));
        let last: Value = serde_json::from_str(stderr(&output).lines().last().unwrap()).unwrap();
        assert!(last["message"].as_str().unwrap().contains(message), "{last}");
        assert!(last["hint"].as_str().unwrap().contains(hint), "{last}");
    }
}

#[test]
fn system_that_rejects_everything_is_not_ready() {
    if !has_python() {
        return;
    }
    let output = Store::new().bench(&["refuse"], "-c 1 --wait 100ms");
    assert_eq!(output.status.code(), Some(3));
    assert!(stderr(&output).contains("no client returned `ok` within 100ms: not the leader"));
}

#[test]
fn incompatible_flags_are_rejected() {
    if !has_python() {
        return;
    }
    for (flags, error) in [
        ("--pipeline 2", "cannot be used with"),
        ("--endpoints 127.0.0.1:1", "--client cannot be used with --config, --endpoints"),
        ("--verify", "use --write-once"),
        ("--mix append,get", "or only append"),
        ("--mix cas", "cas needs put"),
        ("--write-once --append", "--write-once supports only put"),
        ("--readers 10", "less than --concurrency"),
        ("--readers 1 --append", "--readers supports only"),
    ] {
        let output = Store::new().bench(&[""], flags);
        assert_eq!(output.status.code(), Some(2), "{flags}");
        assert!(stderr(&output).contains(error), "{flags}: {}", stderr(&output));
    }
}

/// The reader performs a third of the 60 operations.
#[test]
fn reader_keeps_its_share_while_all_writers_hang() {
    if !has_python() {
        return;
    }
    let store = Store::new();
    let load = "-c 3 --readers 1 -r 120 -z 500ms -w 0s --client-log log";
    let report = store.report(&["hang"], load, 4);
    let puts = &report["ops"][0];
    let gets = &report["ops"][1];
    assert_eq!((&puts["ok"], &puts["unknown"]), (&0.into(), &2.into()), "{report}");
    assert!((3..=20).contains(&gets["ok"].as_u64().unwrap()), "{report}");
    store.wait_for_clients_to_exit();
}

#[test]
fn hanging_client_does_not_survive_a_killed_bench() {
    if !has_python() {
        return;
    }
    let store = Store::new();
    let mut command = store.command(&["hang"], "-c 1 --client-log log");
    let mut bench = command.stderr(Stdio::null()).spawn().unwrap();
    wait_for("the clients to hang", || !store.hanging().is_empty());
    bench.kill().unwrap();
    bench.wait().unwrap();
    store.wait_for_clients_to_exit();
}

/// Every write hangs, so sustaining the rate takes more than the initial ten processes.
#[test]
fn fixed_rate_starts_more_processes_when_all_are_busy() {
    if !has_python() {
        return;
    }
    let store = Store::new();
    let mut command = store.command(&["hang"], "--rate 50 -z 1m -w 0s --client-log log");
    let mut bench = command.stderr(Stdio::null()).spawn().unwrap();
    wait_for("the clients to hang", || store.hanging().iter().collect::<BTreeSet<_>>().len() > 12);
    bench.kill().unwrap();
    bench.wait().unwrap();
    store.wait_for_clients_to_exit();
}

#[test]
fn write_once_reports_the_lost_key() {
    if !has_python() {
        return;
    }
    let report = Store::new().report(&["lose"], "-c 1 -n 20 --write-once", 5);
    let verify = &report["verify"];
    assert_eq!((&verify["checked"], &verify["lost"]), (&20.into(), &1.into()));
    let finding = verify["findings"][0].as_str().unwrap();
    assert!(finding.contains("-0000-3, acknowledged by n1 at "), "{finding}");
    assert_eq!(report["lost_at_us"].as_array().unwrap().len(), 1);
    let report = Store::new().report(&["damage"], "-c 1 -n 20 --write-once", 5);
    assert_eq!(
        (&report["verify"]["lost"], &report["verify"]["unexpected"]),
        (&0.into(), &1.into())
    );
}

/// Of 20 operations, 3 are deletions, so 14 keys remain.
#[test]
fn deleted_key_must_stay_absent() {
    if !has_python() {
        return;
    }
    let load = "-c 1 -n 20 --write-once --deletions --final-reads";
    let verify = &Store::new().report(&[""], load, 0)["verify"];
    assert_eq!((&verify["checked"], &verify["lost"]), (&17.into(), &0.into()));
    let verify = &Store::new().report(&["keep"], load, 5)["verify"];
    assert_eq!(verify["lost"], 3);
    assert!(verify["findings"][0].as_str().unwrap().starts_with("the deletion of key bench-"));
}

#[test]
fn key_missing_on_only_some_nodes_is_not_lost() {
    if !has_python() {
        return;
    }
    let nodes = ["empty", "refuse", "empty", ""];
    let report = Store::new().report(&nodes, "-c 1 -n 20 --write-once", 0);
    assert_eq!((&report["verify"]["checked"], &report["verify"]["lost"]), (&20.into(), &0.into()));
    let found = &Store::new().report(&nodes, "-c 1 -n 20 --write-once --final-reads", 5)["verify"];
    assert_eq!((&found["wrong_reads"], &found["lost"]), (&40.into(), &0.into()));
    assert!(found["findings"][0].as_str().unwrap().contains(" is missing on n"), "{found}");
}

#[test]
fn unreadable_key_is_neither_present_nor_lost() {
    if !has_python() {
        return;
    }
    let report = Store::new().report(&["unreadable"], "-c 1 -n 20 --write-once --wait 600ms", 10);
    let why = report["verify"]["error"].as_str().unwrap();
    assert!(why.starts_with("20 of 20 keys could not be read: "), "{why}");
}

#[test]
fn write_once_finds_a_loss_with_the_built_in_client() {
    if !has_python() {
        return;
    }
    let fakes = Fakes::start(1);
    fakes.script(1, Some(Act::Lose));
    // A retry after a timeout would apply the lost write.
    let bench = ["bench", "-n", "200", "-t", "1m", "--write-once"];
    let output = run(&[&["--endpoints", &fakes.addr(1)][..], &bench].concat());
    assert_eq!(output.status.code(), Some(5), "{}", stderr(&output));
    assert!(stdout(&output).contains("\nverify 200 acknowledged writes: 1 lost\n"));
}

/// All runs share one list, so later runs also see the values of earlier ones.
#[test]
fn final_lists_show_lost_and_duplicated_values() {
    if !has_python() {
        return;
    }
    let store = Store::new();
    for (behaviour, code, lost, twice) in [("lose", 5, 1, 0), ("repeat", 5, 0, 1), ("", 0, 0, 0)] {
        let report = store.report(&[behaviour, ""], "-c 1 -n 20 --append --history h", code);
        let counts = ["checked", "lost", "applied_twice", "unexpected"];
        assert_eq!(
            counts.map(|name| report["verify"][name].as_u64().unwrap()),
            [21, lost, twice, 0]
        );
        let history = store.history();
        let lists = history.iter().filter(|entry| entry["input"] == "list");
        assert_eq!(lists.map(|entry| entry["node"].as_u64().unwrap()).sum::<u64>(), 1 + 2);
    }
}

/// One node rejects every request. A client that only pretends to delete gets a warning.
#[test]
fn keys_are_deleted_if_the_client_can() {
    if !has_python() {
        return;
    }
    for (behaviour, load, left) in [("", "put", 0), ("", "get", 0), ("keep", "put", 20)] {
        let store = Store::new();
        std::fs::write(store.path("bench-0000000001"), "kept").unwrap();
        let arguments = format!("-c 1 -n 20 --keys 20 --key-dist seq --wait 3s --mix {load}");
        let output = store.bench(&[behaviour, "refuse"], &arguments);
        assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
        assert!(!stdout(&output).contains("found no key"), "{}", stdout(&output));
        assert_eq!(stderr(&output).contains("could not delete"), left > 0, "{}", stderr(&output));
        let names = store.0.path().read_dir().unwrap().map(|file| file.unwrap().file_name());
        let keys = names.filter(|name| name.to_string_lossy().starts_with("bench-"));
        assert_eq!(keys.count(), 1 + left, "{behaviour} {load}");
        assert_eq!(std::fs::read_to_string(store.path("bench-0000000001")).unwrap(), "kept");
    }
}

#[test]
fn write_only_client_can_be_benchmarked_and_saved() {
    if !has_python() {
        return;
    }
    let store = Store::new();
    for workload in ["--append", "--put"] {
        let report = store.report(&["write-only"], &format!("{workload} -c 2 -n 20 --save a"), 0);
        assert_eq!((&report["ok"], &report["client_exits"]), (&20.into(), &Value::Null));
    }
    assert!(store.path(".raft/other-clusters/baselines/a.json").is_file());
}

#[test]
fn run_without_a_success_keeps_the_baseline() {
    if !has_python() {
        return;
    }
    let store = Store::new();
    let baseline = || std::fs::read(store.path(".raft/other-clusters/baselines/a.json")).unwrap();
    store.report(&[""], "--append -c 1 -n 5 --save a", 0);
    let good = baseline();
    let output = store.bench(&["break"], "--append -c 1 -n 5 --save a");
    assert!(stdout(&output).contains("NOT SAVED as a: no request succeeded"), "{output:?}");
    assert_eq!(baseline(), good);
}

#[test]
fn capacity_search_rejects_a_limit_for_an_absent_operation() {
    if !has_python() {
        return;
    }
    let output = Store::new().bench(&[""], "--append -c 1 --find-rate --expect get.p50<1s");
    assert_eq!(output.status.code(), Some(2));
    assert!(stderr(&output).contains("that the workload does not have"), "{output:?}");
}

/// One client that takes 10 ms cannot complete more than 100 requests per second.
#[test]
#[ignore = "long: scripts/check runs it"]
fn capacity_search_stays_below_the_rate_of_a_slow_client() {
    if !has_python() {
        return;
    }
    let arguments = "--append -c 1 --find-rate --expect p50<500ms -z 2s";
    let report = Store::new().report(&["slow"], arguments, 0);
    assert!(report["rate_per_s"].as_u64().unwrap() < 100, "{report:#}");
    let steps = report["steps"].as_array().unwrap();
    assert!(steps.iter().any(|step| step["kept"] == false), "{report:#}");
    let last = steps.last().unwrap();
    assert_eq!((&last["rate_per_s"], &last["kept"]), (&report["rate_per_s"], &true.into()));
}
