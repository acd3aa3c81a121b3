//! Tampers with the files of a finished run. `chaos-ctl verify` must detect each change.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use test_support::{Cluster, has_python, output, root, text};

use super::chaos;
use crate::support::code;

/// A change to the lines of a history.
type Change<'a> = &'a dyn Fn(&mut Vec<Value>);

/// The files besides the history that `verify` reads.
const VERIFIED_FILES: [&str; 6] = [
    "results.json",
    "store.jsonl",
    "certificate.json",
    "states.jsonl",
    "events.jsonl",
    "load/lists.json",
];

/// Copies the files of a run, and changes the lines of the history.
fn tampered(cluster: &Cluster, change: impl FnOnce(&mut Vec<Value>)) -> PathBuf {
    let from = cluster.path("run");
    let to = cluster.path("tampered");
    std::fs::create_dir_all(to.join("load")).unwrap();
    for name in VERIFIED_FILES {
        std::fs::copy(from.join(name), to.join(name)).unwrap();
    }
    // The Raft logs are not copied. The new cluster file points to their original location.
    let yaml = std::fs::read_to_string(from.join("cluster.yaml")).unwrap();
    let yaml = yaml.replace("'n{id}'", &format!("'{}'", from.join("n{id}").display()));
    std::fs::write(to.join("cluster.yaml"), yaml).unwrap();
    let text = std::fs::read_to_string(from.join("history.jsonl")).unwrap();
    let mut lines: Vec<Value> =
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    change(&mut lines);
    let lines: Vec<String> = lines.iter().map(ToString::to_string).collect();
    std::fs::write(to.join("history.jsonl"), lines.join("\n") + "\n").unwrap();
    to
}

/// The exit code and the output of `chaos-ctl verify`.
fn verify(path: &Path) -> (Option<i32>, String) {
    let output = output(chaos(&["verify"]).arg(path));
    (output.status.code(), text(&output.stdout) + &text(&output.stderr))
}

/// Expects that the independent Python script accepts or rejects the proof file of a run.
fn expect_script_verdict(run: &Path, is_valid: bool) {
    let mut script = Command::new("python3");
    script.arg(root().join("scripts/verify_certificate.py"));
    let output = output(script.args(["certificate.json", "history.jsonl"]).current_dir(run));
    assert_eq!(code(&output) == 0, is_valid, "{output:?}");
    assert!(text(&output.stdout).lines().all(|line| line.len() < 1000), "{output:?}");
}

/// `verify` accepts the files of a run, and detects each change to them.
pub(super) fn expect_changes_detected(cluster: &Cluster, results: &Value) {
    assert!(cluster.path("run/report.html").is_file());
    let (code, printed) = verify(&cluster.path("run"));
    assert_eq!(code, Some(0), "{printed}");
    let runs_script = has_python();
    if runs_script {
        expect_script_verdict(&cluster.path("run"), true);
    }
    assert!(printed.contains("PASS"), "{printed}");
    let read = |line: &Value| line["outcome"]["ok"]["value"].is_string();
    let write =
        |line: &Value| line["input"]["put"].is_object() && line["outcome"]["ok"].is_string();
    let changes: [(&str, Change<'_>, i32); 4] = [
        (
            "one read is changed",
            &|lines| {
                let line = lines.iter_mut().rfind(|line| read(line)).unwrap();
                line["outcome"]["ok"]["value"] = "nobody wrote this".into();
            },
            5,
        ),
        // A missing write could explain the remaining responses, so this is reported as corruption,
        // not as a violation.
        (
            "one acknowledged write is removed",
            &|lines| {
                let position = lines.iter().position(write).unwrap();
                lines.remove(position);
            },
            10,
        ),
        ("the history is truncated", &|lines| lines.truncate(lines.len() - 10), 10),
        (
            "two results are swapped",
            &|lines| {
                let positions: Vec<usize> =
                    (0..lines.len()).filter(|&at| read(&lines[at])).collect();
                let first = positions[0];
                let other = positions
                    .iter()
                    .copied()
                    .find(|&at| lines[at]["outcome"] != lines[first]["outcome"]);
                let other = other.unwrap();
                let outcome = lines[first]["outcome"].take();
                lines[first]["outcome"] = lines[other]["outcome"].take();
                lines[other]["outcome"] = outcome;
            },
            5,
        ),
    ];
    for (what, change, expected) in changes {
        let run = tampered(cluster, |lines| change(lines));
        let (code, printed) = verify(&run);
        assert_eq!(code, Some(expected), "{what}: {printed}");
        if runs_script {
            expect_script_verdict(&run, false);
        }
        let word = if expected == 5 { "UNSAFE" } else { "corrupt  the history is intact" };
        assert!(printed.contains(word), "{what}: {printed}");
        // The output must fit on a screen, so no line may list many operations.
        assert!(printed.lines().all(|line| line.len() < 1000), "{what}: {printed}");
    }
    expect_other_files_verified(cluster);
    expect_store_history_verified(cluster);
    expect_missing_parts_found(cluster, results);
}

/// Tampers with each of the run's other files, leaving the history intact.
fn expect_other_files_verified(cluster: &Cluster) {
    let verify_changed = |name: &str, change: &dyn Fn(&str) -> String| {
        let run = tampered(cluster, |_| ());
        let path = run.join(name);
        let text = std::fs::read_to_string(&path).unwrap();
        let changed = change(&text);
        assert_ne!(changed, text, "{name}");
        std::fs::write(&path, changed).unwrap();
        verify(&run)
    };
    let (code, printed) =
        verify_changed("load/lists.json", &|text| text.replace("\"lost\":0", "\"lost\":7"));
    assert_eq!(code, Some(5), "{printed}");
    assert!(printed.contains("FAILED   no acknowledged write lost"), "{printed}");
    let (code, printed) = verify_changed("states.jsonl", &|text| {
        let led = text.lines().find(|line| line.contains("\"role\":\"leader\"")).unwrap();
        let node = led.split_once("\"node\":").unwrap().1.chars().next().unwrap();
        let other = if node == '1' { '2' } else { '1' };
        let other = led.replace(&format!("\"node\":{node}"), &format!("\"node\":{other}"));
        format!("{text}{other}\n")
    });
    assert_eq!(code, Some(5), "{printed}");
    assert!(printed.contains("FAILED   one leader per term"), "{printed}");
    let (code, printed) =
        verify_changed("certificate.json", &|text| text.split_at(text.len() / 2).0.to_owned());
    assert_eq!(code, Some(10), "{printed}");
    assert!(printed.contains("corrupt  proof file"), "{printed}");
    let (code, printed) =
        verify_changed("events.jsonl", &|text| text.replace("\"kind\":\"stopped\"", ""));
    assert_eq!(code, Some(10), "{printed}");
    // If a run was too slow, later checks must not turn this into a violation.
    let (code, printed) = verify_changed("results.json", &|text| {
        text.replace("\"verdict\": \"PASS\"", "\"verdict\": \"FAIL\"")
            .replace("\"code\": 0", "\"code\": 6")
    });
    assert_eq!(code, Some(6), "{printed}");
}

/// Changes the history of transactions, watches, leases and locks.
fn expect_store_history_verified(cluster: &Cluster) {
    let path = tampered(cluster, |_| ()).join("store.jsonl");
    let intact = std::fs::read_to_string(&path).unwrap();
    let verify_with = |content: &str, target: &Path| {
        std::fs::write(&path, content).unwrap();
        verify(target)
    };
    let run = path.parent().unwrap();
    let (code, printed) = verify_with(&intact, &path);
    assert_eq!(code, Some(0), "{printed}");
    let (code, printed) = verify_with(intact.split_once('\n').unwrap().1, run);
    assert_eq!(code, Some(10), "{printed}");

    let mut lines: Vec<Value> =
        intact.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let first_ns = lines[0]["called_ns"].as_u64().unwrap();
    assert!(first_ns < 60_000_000_000, "timestamps are relative to the workload start: {first_ns}");
    let watches = lines.iter_mut().filter_map(|line| line.pointer_mut("/action/watch/responses"));
    let responses = watches.flat_map(|watch| watch.as_array_mut().unwrap());
    let mut events =
        responses.filter_map(|response| response.pointer_mut("/1/events")?.as_array_mut());
    events.find(|events| events.len() > 1).unwrap().remove(0);
    let lines: Vec<String> = lines.iter().map(ToString::to_string).collect();
    let (code, printed) = verify_with(&lines.join("\n"), run);
    assert_eq!(code, Some(5), "{printed}");
    assert!(printed.contains("FAILED   complete watches"), "{printed}");
    assert!(printed.contains("violations in store.jsonl"), "{printed}");
}

/// A change to the results of a run, and the expected exit code of `verify`.
type Forgery<'a> = (&'a dyn Fn(&mut Value), i32);

/// If a check can no longer be repeated from the files, its recorded result must not be trusted.
fn expect_missing_parts_found(cluster: &Cluster, results: &Value) {
    let run = cluster.path("run");
    let (code, printed) = verify(&run);
    assert_eq!(code, Some(0), "{printed}");
    let changes: [Forgery<'_>; 3] = [
        (&|results| results["claims"][7]["verdict"] = "fail".into(), 5),
        (&|results| results["claims"] = Value::Array(Vec::new()), 10),
        (&|results| results["judgement"] = Value::Null, 10),
    ];
    for (change, expected) in changes {
        let mut other = results.clone();
        change(&mut other);
        std::fs::write(run.join("results.json"), other.to_string()).unwrap();
        let (code, printed) = verify(&run);
        assert_eq!(code, Some(expected), "{printed}");
    }
    std::fs::write(run.join("results.json"), results.to_string()).unwrap();
    std::fs::rename(run.join("n2"), run.join("gone")).unwrap();
    let (code, printed) = verify(&run);
    assert_eq!(code, Some(10), "{printed}");
    assert!(printed.contains("the logs agree"), "{printed}");
    std::fs::rename(run.join("gone"), run.join("n2")).unwrap();

    let states = std::fs::read_to_string(run.join("states.jsonl")).unwrap();
    let first: String = states.split_inclusive('\n').take(11).collect();
    std::fs::write(run.join("states.jsonl"), first).unwrap();
    let (code, printed) = verify(&run);
    assert_eq!(code, Some(10), "{printed}");
    assert!(printed.contains("states.jsonl has 11 of "), "{printed}");
    std::fs::write(run.join("states.jsonl"), states).unwrap();
    std::fs::write(run.join("results.json"), "{").unwrap();
    let (code, printed) = verify(&run);
    assert_eq!(code, Some(10), "{printed}");
    assert!(printed.contains("results.json is corrupt"), "{printed}");
    std::fs::write(run.join("results.json"), results.to_string()).unwrap();

    for entry in std::fs::read_dir(run.join("n1/wal")).unwrap() {
        let path = entry.unwrap().path();
        let mut bytes = std::fs::read(&path).unwrap();
        // Zeros between frames are never read, so a change there would have no effect.
        if let Some(at) = (10_000..bytes.len()).find(|&at| bytes[at] != 0) {
            bytes[at] ^= 1;
            std::fs::write(&path, bytes).unwrap();
        }
    }
    let (code, printed) = verify(&run);
    assert_eq!(code, Some(10), "{printed}");
}
