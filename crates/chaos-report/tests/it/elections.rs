//! Election steps and replication lag.

use std::io::Write as _;

use serde_json::{Value, json};

use crate::support::{between, copy, report};

/// The fixture's fault kills n1 at this time.
pub(crate) const KILL_US: u64 = 5_001_000_000;

#[test]
fn a_close_up_has_the_true_times_of_the_steps() {
    let dir = copy();
    let path = dir.path().join("events.jsonl");
    let mut events = std::fs::OpenOptions::new().append(true).open(path).unwrap();
    let split_votes = (1_000..1_030).map(|after_us| (after_us, "vote_refused"));
    let won = [(2_000, "vote_request"), (9_000, "leader"), (12_000, "first_commit")];
    for (after_us, kind) in split_votes.chain(won) {
        let step = json!({"mono_us": KILL_US + after_us, "node": 2, "kind": kind, "term": 2});
        writeln!(
            events,
            "{}",
            json!({"mono_ns": 5_001_180_000_000_u64, "kind": "step", "step": step})
        )
        .unwrap();
    }
    let page = report(dir.path());
    let steps = between(&page, "The election, step by step", "</table>");
    assert!(steps.contains("+9.00 ms</td><td>n2 wins a majority of the votes"), "{steps}");
    for interval in
        ["n1 down, 1.00 s to ", "n2 candidate, 1.00 s to 1.01 s", "n2 leader in term 2, 1.01 s"]
    {
        assert!(page.contains(interval), "{interval}");
    }
}

#[test]
fn replay_data_is_escaped() {
    let dir = copy();
    let path = dir.path().join("events.jsonl");
    let mut events = std::fs::OpenOptions::new().append(true).open(path).unwrap();
    for (after_us, kind) in [(9_000, "leader"), (12_000, "first_commit")] {
        let step = json!({"mono_us": KILL_US + after_us, "node": 2, "kind": kind, "term": 2});
        writeln!(
            events,
            "{}",
            json!({"mono_ns": 5_001_180_000_000_u64, "kind": "step", "step": step})
        )
        .unwrap();
    }
    assert!(!report(dir.path()).contains("id=\"replays\""), "an older run has no messages");

    let message =
        json!({"mono_us": KILL_US + 500, "node": 2, "from": 2, "to": 3, "kind": "</script>"});
    std::fs::write(dir.path().join("messages.jsonl"), format!("damaged\n{message}\n")).unwrap();
    assert!(report(dir.path()).contains("messages.jsonl is corrupt, so no failover is replayed"));
    std::fs::write(dir.path().join("messages.jsonl"), format!("{message}\n")).unwrap();
    let page = report(dir.path());
    let data = between(&page, "id=\"replays\">", "</script>").trim_start_matches("id=\"replays\">");
    let replays: Value = serde_json::from_str(data).unwrap();
    assert_eq!(replays[0]["messages"][0]["kind"], "</script>");
    assert_eq!(replays[0]["messages"][0]["mono_us"], 500);
}

#[test]
fn a_node_that_is_down_falls_behind_and_catches_up() {
    for (snapshot_bytes, how) in [(0, ">by entries<"), (500, ">by snapshot<")] {
        let dir = copy();
        let lines = (1..30).flat_map(|tenth: u64| {
            let line = |node| {
                let mono_us = KILL_US - 1_000_000 + tenth * 100_000;
                let index = tenth * 100;
                json!({"mono_us": mono_us, "node": node, "state": "up", "last": index, "commit": index})
            };
            let mut first = line(1);
            match tenth {
                ..10 => (),
                10..20 => first["state"] = "down".into(),
                _ => first["snapshot_bytes"] = snapshot_bytes.into(),
            }
            [first, line(2)]
        });
        let text: Vec<String> = lines.map(|line: Value| line.to_string() + "\n").collect();
        std::fs::write(dir.path().join("states.jsonl"), text.concat()).unwrap();
        let page = report(dir.path());
        assert!(page.contains("entries behind, up to 1\u{202f}000;"));
        assert_eq!(page.matches(how).count(), 1, "{how}");
    }
}
