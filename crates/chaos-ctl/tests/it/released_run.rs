//! Backward compatibility with a run recorded by release 931546b. The fixture contains the files
//! that the commands read, unchanged except for shortened paths.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use chaos_files::events::EventLine;
use chaos_files::results::Results;
use chaos_files::states::StateLine;
use serde_json::Value;
use test_support::text;

use super::support::run_in;

fn released() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/run-931546b")
}

#[test]
fn released_run_opens_in_verify_report_and_compare() {
    let dir = tempfile::tempdir().unwrap();
    let copied = Command::new("cp").arg("-r").arg(released()).arg(dir.path().join("run")).status();
    assert!(copied.unwrap().success());
    let chaos = |args: &[&str]| {
        let output = run_in(&dir, args);
        assert!(output.status.success(), "{output:?}");
        text(&output.stdout)
    };
    let checks = chaos(&["verify", "run", "--details"]);
    for line in [
        "ok       no acknowledged write lost",
        "ok       one leader per term",
        "was ok   equal states",
    ] {
        assert!(checks.lines().any(|check| check == line), "{checks}");
    }

    chaos(&["report", "run"]);
    let page = fs::read_to_string(dir.path().join("run/report.html")).unwrap();
    for part in [
        "<strong>PASS</strong>",
        "10 of 10 checks passed",
        "hit the leader",
        ">Nodes<",
        ">Throughput<",
    ] {
        assert!(page.contains(part), "{part}");
    }
    assert!(!page.contains("corrupt line") && !page.contains("cannot be read"));

    let comparison: Value =
        serde_json::from_str(&chaos(&["compare", "run", "run", "--json"])).unwrap();
    let results = Results::of_run(&released()).unwrap();
    assert_eq!(comparison["figures"][1]["before"], results.faults[0].gap_us.unwrap());
}

#[test]
fn verify_rejects_an_unknown_schema() {
    let dir = tempfile::tempdir().unwrap();
    let results = fs::read_to_string(released().join("results.json")).unwrap();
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
    let read = |name: &str| fs::read_to_string(released().join(name)).unwrap();
    let compare = |old: &str, new: &str| {
        let [old, new] = [old, new].map(|json| serde_json::from_str(json).unwrap());
        assert_extends(&old, &new, "");
    };
    // Parsing strips the check's name from its evidence.
    let results = read("results.json").replace("\"linearizable: ", "\"");
    compare(&results, &Results::of_run(&released()).unwrap().json());
    for line in read("events.jsonl").lines() {
        let event: EventLine = serde_json::from_str(line).unwrap();
        compare(line, &serde_json::to_string(&event).unwrap());
    }
    for line in read("states.jsonl").lines() {
        compare(line, &serde_json::from_str::<StateLine>(line).unwrap().json());
    }
}
