//! The report of a third-party system shows only what the system reports and promises.

use std::path::Path;

use chaos_report::Comparison;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::{between, copy, report, results, set_results};

/// The fixture, converted to a run of a system without terms.
fn foreign(change: impl Fn(&mut Value)) -> TempDir {
    let dir = copy();
    let mut results = results(dir.path());
    results["system"] = "redis".into();
    results["settings"] = json!({"APPENDFSYNC": "everysec", "FLAGS": ""});
    for fault in results["faults"].as_array_mut().unwrap() {
        fault["term_before"] = Value::Null;
        fault["term_after"] = Value::Null;
        fault["election"] = "".into();
    }
    change(&mut results);
    set_results(dir.path(), &results);
    for file in ["states.jsonl", "events.jsonl"] {
        set_field(&dir.path().join(file), "term", &0.into());
    }
    dir
}

fn set_field(file: &Path, name: &str, value: &Value) {
    let mut changed = String::new();
    for line in std::fs::read_to_string(file).unwrap().lines() {
        let mut line: Value = serde_json::from_str(line).unwrap();
        line[name] = value.clone();
        changed += &(line.to_string() + "\n");
    }
    std::fs::write(file, changed).unwrap();
}

#[test]
fn report_leaves_out_terms_and_roles_that_are_not_reported() {
    let dir = foreign(|_| ());
    let page = report(dir.path());
    let header = between(&page, "<header", "</header>");
    assert!(header.contains("<dd>redis (APPENDFSYNC=everysec)</dd>"), "{header}");
    assert!(page.contains(">1 leader change<") && page.contains("Write-once clients"));
    for absent in ["term 0", " t0<", "<th>Term", "<th>Election", "server build", "ppend clients"] {
        assert!(!page.contains(absent), "{absent}");
    }
    set_field(&dir.path().join("states.jsonl"), "role", &"".into());
    let page = report(dir.path());
    assert!(page.contains("<title>n1 up, ") && !page.contains("leader changes"));
}

#[test]
fn report_of_appends_charts_the_only_clients() {
    let dir = foreign(|results| {
        results["lists"] = results["registers"].take();
        let begun_us = results["begun_mono_us"].as_u64().unwrap();
        results["lists"]["started_mono_us"] = (begun_us + 500_000).into();
        results["judgement"]["verdict"] = "violation".into();
    });
    let page = report(dir.path());
    assert!(page.contains("relative to client startup, 0.50 s into the run"));
    assert!(page.contains(">append clients, from request to response"));
    assert!(!page.contains("read-write") && !page.contains("no report"));
}

#[test]
fn unpromised_loss_is_shown_beside_its_fault() {
    let dir = foreign(|results| {
        let lost = json!({"claim": "no acknowledged write lost", "verdict": "not_promised"});
        results["claims"].as_array_mut().unwrap().push(lost);
        results["writes_lost"] = 2.into();
        results["lists"]["started_mono_us"] = results["begun_mono_us"].clone();
        results["lists"]["lost_at_us"] = json!([900_000, 800_000]);
    });
    let page = report(dir.path());
    let first = between(&page, "<section id=\"violations\"", "</section>");
    assert!(first.contains("<h2>Failed, but not promised</h2>"), "{first}");
    assert!(
        first.contains("<li>2 writes from 0.80 s to 0.90 s, before fault #1 leader"),
        "{first}"
    );
    assert!(between(&page, "id=\"t-lost\"", "/>").contains("M800 0V16M900 0V16"));

    let safe = foreign(|results| results["settings"]["APPENDFSYNC"] = "always".into());
    let comparison = Comparison::read([dir.path(), safe.path()]).unwrap();
    assert_eq!(comparison.names(), ["everysec", "always"]);
    let note = "everysec: \"no acknowledged write lost\" failed, but is not promised";
    assert!(comparison.notes().iter().any(|actual| actual == note), "{:?}", comparison.notes());
}
