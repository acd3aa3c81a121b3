//! Election steps and replication lag.

use std::io::Write as _;
use std::path::Path;

use serde_json::{Value, json};

use crate::support::{between, copy, report, results, set_results};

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

fn append(dir: &Path, file: &str, lines: &[Value]) {
    let mut options = std::fs::OpenOptions::new();
    let mut file = options.append(true).create(true).open(dir.join(file)).unwrap();
    for line in lines {
        writeln!(file, "{line}").unwrap();
    }
}

fn step(mono_us: u64, kind: &str, term: u64) -> Value {
    let step = json!({"mono_us": mono_us, "node": 2, "kind": kind, "term": term});
    json!({"mono_ns": mono_us * 1000, "kind": "step", "step": step})
}

/// The line of `node` for a vote request from n2 to n1.
fn vote_request(mono_us: u64, node: u64) -> Value {
    json!({"mono_us": mono_us, "node": node, "from": 2, "to": 1, "kind": "vote_request"})
}

fn replays(page: &str) -> Value {
    serde_json::from_str(between(page, "id=\"replays\">", "</script>")).unwrap()
}

/// Two killed followers return before the election, so the fault misses the leader and is over.
#[test]
fn election_after_a_lost_quorum_belongs_to_its_fault() {
    let dir = copy();
    let mut results = results(dir.path());
    let fault = &mut results["faults"][0];
    fault["nodes"] = json!([1, 3]);
    fault["leader_hit"] = false.into();
    fault["lost_quorum"] = true.into();
    set_results(dir.path(), &results);
    let steps = [
        step(KILL_US - 400_000, "first_commit", 1),
        step(KILL_US - 300_000, "vote_refused", 1),
        step(KILL_US + 300_000, "quorum_lost", 1),
        step(KILL_US + 600_000, "leader", 2),
        step(KILL_US + 610_000, "first_commit", 2),
    ];
    append(dir.path(), "events.jsonl", &steps);
    append(dir.path(), "messages.jsonl", &[vote_request(KILL_US + 590_000, 2)]);

    let page = report(dir.path());
    assert!(page.contains("<option>#1 quorum lost</option>"));
    let replay = &replays(&page)[0];
    assert_eq!(
        replay["caption"],
        "n1 n3 killed; writes stopped for 240 ms without a quorum; after the fault ended, writes stopped for 12 ms; n2 leads"
    );
    assert_eq!(replay["steps"][0]["words"], "n1 n3 killed");
    assert_eq!(replay["steps"][1]["at"], 300_000);
    let close_up = between(&page, "The election, step by step", "</table>");
    assert!(close_up.contains("n2 wins a majority"), "{close_up}");
}

#[test]
fn election_without_a_fault_omits_late_steps_of_the_previous_one() {
    let dir = copy();
    let steps = [
        step(KILL_US + 100_000, "first_commit", 2),
        step(KILL_US + 500_000, "vote_refused", 2),
        step(KILL_US + 800_000, "timeout", 3),
        step(KILL_US + 810_000, "leader", 3),
        step(KILL_US + 820_000, "first_commit", 3),
    ];
    append(dir.path(), "events.jsonl", &steps);
    append(dir.path(), "messages.jsonl", &[vote_request(KILL_US + 805_000, 2)]);
    assert!(report(dir.path()).contains("<option>election at 1.80 s</option>"));
}

#[test]
fn replay_of_a_partition_has_cut_links_that_deliver_nothing() {
    let dir = copy();
    let cuts =
        |mono_us: u64, links| json!({"mono_ns": mono_us * 1000, "kind": "cuts", "links": links});
    let events = [
        cuts(KILL_US, json!([[1, 2], [2, 1]])),
        step(KILL_US + 9_000, "leader", 2),
        step(KILL_US + 12_000, "first_commit", 2),
        cuts(KILL_US + 500_000, json!([])),
    ];
    append(dir.path(), "events.jsonl", &events);
    let messages = [vote_request(KILL_US + 500, 2), vote_request(KILL_US + 501_000, 1)];
    append(dir.path(), "messages.jsonl", &messages);

    let replay = &replays(&report(dir.path()))[0];
    let frames = replay["frames"].as_array().unwrap();
    assert_eq!(frames[0]["cuts"], json!([]));
    assert_eq!(frames.last().unwrap()["cuts"], json!([[1, 2], [2, 1]]));
    assert_eq!(replay["messages"].as_array().unwrap().len(), 1, "only the sender's line");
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
