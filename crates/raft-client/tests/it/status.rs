//! The commands that show the state of a cluster, once or with `--watch`.

use std::io::{BufRead as _, BufReader};

use raft_api::pb::{Diagnostics, LinkError, LinkState, MemberRole};

use crate::command_line::{run, stdout};
use crate::fake::Fakes;

#[test]
fn a_node_that_is_down_degrades_the_status() {
    let mut fakes = Fakes::start(3);
    let addrs = fakes.addrs().join(",");
    fakes.kill(3);
    let output = run(&["--endpoints", &addrs, "status"]);
    assert_eq!(output.status.code(), Some(8));
    assert!(stdout(&output).contains("2/3 up"), "{}", stdout(&output));
    let row = stdout(&output).lines().find(|line| line.starts_with("n3")).unwrap();
    assert!(row.ends_with("connection refused"), "{row}");
}

#[test]
fn status_reports_a_member_that_has_not_started() {
    let fakes = Fakes::start(2);
    fakes.world().applied = 3;
    let added = fakes.world().member(3, MemberRole::Learner);
    fakes.world().members.insert(3, added);
    let output = run(&["--endpoints", &fakes.addrs().join(","), "status"]);
    let note = "n3 at 10.0.0.1:7003 is a member, but has not joined yet";
    assert!(stdout(&output).contains(note), "{}", stdout(&output));
    assert_eq!(output.status.code(), Some(0));
}

#[test]
fn a_broken_link_is_reported_with_or_without_a_leader() {
    let fakes = Fakes::start(3);
    fakes.world().applied = 3;
    for (leader, state) in
        [(1, LinkState::NotForwarding), (1, LinkState::Down), (0, LinkState::Down)]
    {
        fakes.elect(leader);
        let links = vec![LinkError::new(1, state, "one:7001", "the last error")];
        fakes.world().diagnostics.insert(2, Diagnostics { links, ..Diagnostics::default() });
        let output = run(&["--endpoints", &fakes.addrs().join(","), "status"]);
        assert_eq!(output.status.code(), Some(8));
        assert!(stdout(&output).contains("one:7001: the last error"), "{}", stdout(&output));
    }
}

#[test]
fn a_new_member_is_joining() {
    let fakes = Fakes::start(3);
    fakes.world().applied = 3;
    fakes.world().diagnostics.insert(3, Diagnostics { is_joining: true, ..Diagnostics::default() });
    let output = run(&["--endpoints", &fakes.addrs().join(","), "status", "-o", "json"]);
    let status: serde_json::Value = serde_json::from_str(stdout(&output)).unwrap();
    assert_eq!(status["nodes"][2]["role"], "joining");
    assert_eq!(status["health"], "degraded");
}

#[test]
fn repeated_repairs_degrade_the_status() {
    let fakes = Fakes::start(3);
    fakes.world().applied = 3;
    for (storage_repairs, code) in [(1, 0), (2, 8)] {
        let report = Diagnostics { storage_repairs, ..Diagnostics::default() };
        fakes.world().diagnostics.insert(2, report);
        let output = run(&["--endpoints", &fakes.addrs().join(","), "status", "-o", "json"]);
        assert_eq!(output.status.code(), Some(code), "{}", stdout(&output));
        let status: serde_json::Value = serde_json::from_str(stdout(&output)).unwrap();
        assert_eq!(status["nodes"][1]["storage_repairs"], storage_repairs);
        assert_eq!(status["problems"][0]["node"] == 2, code == 8, "{status}");
    }
}

/// A comparison that is missing a node exits as degraded.
#[test]
fn a_hash_without_a_node_is_degraded() {
    let mut fakes = Fakes::start(3);
    fakes.world().applied = 3;
    let addrs = fakes.addrs().join(",");
    let hash = ["--endpoints", &addrs, "--timeout", "2s", "hash"];
    let codes = [3, 2, 1, 0].map(|next| {
        let output = run(&hash);
        if next > 0 {
            fakes.kill(next);
        }
        output.status.code()
    });
    assert_eq!(codes, [Some(0), Some(8), Some(8), Some(3)]);
}

/// Runs a streaming command until its lines satisfy `enough`, and returns them. Calls `between`
/// after each line.
fn watched(
    fakes: &Fakes,
    arguments: &[&str],
    enough: impl Fn(&[String]) -> bool,
    between: impl Fn(usize),
) -> Vec<String> {
    let mut process = std::process::Command::new(assert_cmd::cargo::cargo_bin!("raft-client"))
        .args(["--endpoints", &fakes.addrs().join(",")])
        .args(arguments)
        .stdout(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    let stdout = BufReader::new(process.stdout.take().unwrap());
    let mut lines = Vec::new();
    for line in stdout.lines() {
        lines.push(line.unwrap());
        if enough(&lines) {
            break;
        }
        between(lines.len());
    }
    process.kill().unwrap();
    process.wait().unwrap();
    lines
}

/// Each leader change adds a line, and so does losing the leader.
#[test]
fn the_leader_is_watched() {
    let fakes = Fakes::start(3);
    let watch = ["get-leader", "--watch", "-o", "json"];
    let lines = watched(
        &fakes,
        &watch,
        |lines| lines.len() == 4,
        |count| match count {
            1 => fakes.elect(3),
            2 => fakes.elect(0),
            _ => fakes.elect(1),
        },
    );
    let seen: Vec<(Option<u64>, Option<u64>)> = lines
        .iter()
        .map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap())
        .map(|line| (line["node"].as_u64(), line["term"].as_u64()))
        .collect();
    assert_eq!(seen, [(Some(1), Some(1)), (Some(3), Some(2)), (None, None), (Some(1), Some(4))]);
}

/// Each status poll adds a line.
#[test]
fn the_status_is_watched() {
    let fakes = Fakes::start(3);
    fakes.world().applied = 7;
    let watch = ["status", "--watch=10ms", "-o", "json"];
    let applied = |line: &String| {
        let line: serde_json::Value = serde_json::from_str(line).unwrap();
        line["nodes"][0]["applied"].as_u64().unwrap()
    };
    // The command may have written more lines before the first one was read.
    let has_moved = |lines: &[String]| lines.last().is_some_and(|line| applied(line) == 8);
    let lines = watched(&fakes, &watch, has_moved, |_| fakes.world().applied = 8);
    assert_eq!(applied(&lines[0]), 7);
}
