//! Runs that earlier releases recorded still open. The fixtures contain the files that the commands
//! read, unchanged except for shortened paths.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use chaos_files::events::EventLine;
use chaos_files::results::Results;
use chaos_files::states::StateLine;
use serde_json::Value;
use tempfile::TempDir;
use test_support::text;

use super::support::run_in;

fn run_of(release: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/run-{release}"))
}

#[test]
fn run_of_931546b_opens() {
    assert_verifies("931546b", 0, &[]);
    assert_reports("931546b", &["10 of 10 checks passed"]);
}

#[test]
fn run_of_5e360f26_opens() {
    // The fixture omits the data directories, so one check cannot be repeated.
    let lines =
        ["unknown  the logs agree", "ok       atomic transactions", "ok       complete watches"];
    assert_verifies("5e360f26", 10, &lines);
    assert_reports("5e360f26", &["14 of 14 checks passed", "pieces delayed 387"]);
}

/// A directory with a copy of a release's run in `run`.
fn copy_of(release: &str) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let copied =
        Command::new("cp").arg("-r").arg(run_of(release)).arg(dir.path().join("run")).status();
    assert!(copied.unwrap().success());
    dir
}

fn assert_verifies(release: &str, code: i32, own_lines: &[&str]) {
    let dir = copy_of(release);
    let output = run_in(dir.path(), &["verify", "run", "--details"]);
    assert_eq!(output.status.code(), Some(code), "{output:?}");
    let checks = text(&output.stdout);
    let lines = [
        "ok       linearizable",
        "ok       proof file",
        "ok       no acknowledged write lost",
        "ok       one leader per term",
        "was ok   equal states",
    ];
    for line in lines.iter().chain(own_lines) {
        assert!(checks.lines().any(|check| check == *line), "{checks}");
    }
}

/// Opens a run with `report` and `compare`.
fn assert_reports(release: &str, own_parts: &[&str]) {
    let dir = copy_of(release);
    let chaos = |args: &[&str]| {
        let output = run_in(&dir, args);
        assert!(output.status.success(), "{output:?}");
        text(&output.stdout)
    };
    chaos(&["report", "run"]);
    let page = fs::read_to_string(dir.path().join("run/report.html")).unwrap();
    let parts = ["<strong>PASS</strong>", "hit the leader", ">Nodes<", ">Throughput<"];
    for part in parts.iter().chain(own_parts) {
        assert!(page.contains(part), "{part}");
    }
    assert!(!page.contains("corrupt line") && !page.contains("cannot be read"));

    let comparison: Value =
        serde_json::from_str(&chaos(&["compare", "run", "run", "--json"])).unwrap();
    let results = Results::of_run(&run_of(release)).unwrap();
    let kill = results.faults.last().unwrap();
    assert_eq!(comparison["figures"][1]["before"], kill.gap_us.unwrap());
}

#[test]
fn verify_rejects_an_unknown_schema() {
    let dir = tempfile::tempdir().unwrap();
    let results = fs::read_to_string(run_of("931546b").join("results.json")).unwrap();
    fs::write(dir.path().join("results.json"), results.replace("raft-chaos/1", "raft-chaos/9"))
        .unwrap();
    let output = run_in(&dir, &["verify", "."]);
    assert_eq!(output.status.code(), Some(10));
    assert!(text(&output.stderr).contains("raft-chaos/9"), "{output:?}");
}

/// Asserts that `new` has all fields of `old`, with the same values.
fn assert_extends(old: &Value, new: &Value, path: &str) {
    match (old, new) {
        (Value::Object(old), Value::Object(new)) => {
            for (name, old) in old {
                let new = new.get(name).unwrap_or_else(|| panic!("{path}/{name} is missing"));
                assert_extends(old, new, &format!("{path}/{name}"));
            }
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() => {
            old.iter().zip(new).for_each(|(old, new)| assert_extends(old, new, path));
        }
        _ => assert_eq!(old, new, "{path}"),
    }
}

#[test]
fn written_files_keep_the_released_fields() {
    for release in ["931546b", "5e360f26"] {
        assert_keeps_fields(&run_of(release));
    }
}

fn assert_keeps_fields(run: &Path) {
    let read = |name: &str| fs::read_to_string(run.join(name)).unwrap();
    let compare = |old: &str, new: &str| {
        let [old, new] = [old, new].map(|json| serde_json::from_str(json).unwrap());
        assert_extends(&old, &new, "");
    };
    // Parsing strips the check's name from its evidence.
    let results = read("results.json").replace("\"linearizable: ", "\"");
    compare(&results, &Results::of_run(run).unwrap().json());
    for line in read("events.jsonl").lines() {
        let event: EventLine = serde_json::from_str(line).unwrap();
        compare(line, &serde_json::to_string(&event).unwrap());
    }
    for line in read("states.jsonl").lines() {
        compare(line, &serde_json::from_str::<StateLine>(line).unwrap().json());
    }
}
