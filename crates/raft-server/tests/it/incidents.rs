//! What an operator does after a mistake or with a misbehaving client, through `raft-client`.

mod dumps;
mod traces;
mod usage;

use std::fmt::Write as _;
use std::process::Output;

use serde_json::{Value, json};
use test_support::{Cluster, output, text};

/// Runs a script in the cluster's directory.
fn run(cluster: &Cluster, script: &str) -> Output {
    output(&mut cluster.bash(&format!("set -o pipefail\n{script}")))
}

/// The standard output and standard error of a script that exits with `code`.
#[track_caller]
fn expect(cluster: &Cluster, code: i32, script: &str) -> String {
    let ran = run(cluster, script);
    let printed = text(&ran.stdout) + &text(&ran.stderr);
    assert_eq!(ran.status.code(), Some(code), "{script}\n{printed}");
    printed
}

#[track_caller]
fn json_of(cluster: &Cluster, script: &str) -> Value {
    let ran = run(cluster, script);
    serde_json::from_slice(&ran.stdout).unwrap_or_else(|error| panic!("{error}: {ran:?}"))
}

/// Writes `keys.jsonl` as a user would, without a header.
fn write_keys(cluster: &Cluster, prefix: &str, count: usize, value_bytes: usize) {
    let mut lines = String::new();
    for number in 0..count {
        let pair = json!({"key": format!("{prefix}{number:05}"), "value": "v".repeat(value_bytes)});
        writeln!(lines, "{pair}").unwrap();
    }
    std::fs::write(cluster.path("keys.jsonl"), lines).unwrap();
}

#[track_caller]
fn fill(cluster: &Cluster, prefix: &str, count: usize, value_bytes: usize) {
    write_keys(cluster, prefix, count, value_bytes);
    expect(cluster, 0, "raft-client load keys.jsonl");
}

#[track_caller]
fn count(cluster: &Cluster, prefix: &str) -> u64 {
    let script = format!("raft-client get --prefix '{prefix}' --count --json");
    json_of(cluster, &script)["count"].as_u64().unwrap()
}

#[track_caller]
fn assert_has(printed: &str, parts: &[&str]) {
    for part in parts {
        assert!(printed.contains(part), "no {part:?} in:\n{printed}");
    }
}
