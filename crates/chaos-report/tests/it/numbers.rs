//! Recomputes the page's numbers directly from the run files.

use serde_json::Value;

use crate::support::{between, fixture, report, results};

fn bins(page: &str) -> Value {
    let text = between(page, "<script type=\"application/json\" id=\"bins\">", "</script>");
    serde_json::from_str(text).expect("the page embeds its bins as JSON")
}

fn numbers(value: &Value) -> Vec<u64> {
    value.as_array().expect("a list").iter().map(|item| item.as_u64().expect("a count")).collect()
}

fn history() -> Vec<Value> {
    let text = std::fs::read_to_string(fixture().join("history.jsonl")).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[test]
fn every_operation_is_in_one_bin() {
    let bins = bins(&report(crate::support::copy().path()));
    assert_eq!(bins["bin"], 100);
    let [ok, failed, unknown] = ["ok", "failed", "unknown"].map(|name| numbers(&bins[name]));
    assert_eq!([ok.len(), failed.len(), unknown.len()], [30; 3], "three seconds of 100 ms");
    let ends = |word: &str| history().iter().filter(|op| op["outcome"] == *word).count() as u64;
    let answered = history().iter().filter(|op| op["outcome"].is_object()).count() as u64;
    assert_eq!(ok.iter().sum::<u64>(), answered);
    assert_eq!(failed.iter().sum::<u64>(), ends("fail"));
    assert_eq!(unknown.iter().sum::<u64>(), ends("unknown"));
    // The clients sent an operation every 20 ms, and none succeeded from 1.00 s to 1.24 s.
    assert_eq!(ok[8..14], [5, 5, 0, 0, 3, 5], "binned by return time");
}

/// Quantiles may be off by 3 %, the width of a bucket. The longest latency is exact.
#[test]
fn latencies_match_the_history() {
    let bins = bins(&report(crate::support::copy().path()));
    let [p50, longest] = ["p50", "max"].map(|name| numbers(&bins[name]));
    for bin in [0, 5, 13, 28] {
        let mut took: Vec<u64> = Vec::new();
        for operation in history().iter().filter(|op| op["outcome"].is_object()) {
            let time = |name: &str| operation[name].as_u64().unwrap() / 1000;
            if time("returned_ns") / 100_000 == bin as u64 {
                took.push(time("returned_ns") - time("called_ns"));
            }
        }
        took.sort_unstable();
        let middle = took[(took.len() - 1) / 2];
        assert!(p50[bin].abs_diff(middle) * 32 <= middle, "bin {bin}: {} for {middle}", p50[bin]);
        assert_eq!(longest[bin], *took.last().unwrap(), "bin {bin}");
    }
}

#[test]
fn the_costs_count_confirmed_faults() {
    let dir = crate::support::copy();
    let results = results(dir.path());
    let faults = results["faults"].as_array().unwrap();
    let confirmed = faults.iter().filter(|fault| fault["outcome"] == "installed");
    let mut gaps: Vec<u64> = confirmed.map(|fault| fault["gap_us"].as_u64().unwrap()).collect();
    gaps.sort_unstable();
    assert_eq!(gaps, [30_000, 50_000, 240_000]);
    assert_eq!(results["gaps"]["median_us"], gaps[1], "matches the run's own median");
    let page = report(dir.path());
    for (failure, outage) in [("follower killed", "50 ms"), ("leader process killed", "240 ms")] {
        let cells =
            format!(">{failure}</td><td data-column=\"write outage\" class=\"number\">{outage}<");
        assert!(page.contains(&cells), "{failure}");
    }
    assert!(page.contains("<b>3 of 4</b><span>faults confirmed</span>"));
    assert!(page.contains(">1 leader change<"));
}

/// The silence also counts reads. If all clients wait for a read, they send no writes, and no gap
/// in writes shows this.
#[test]
fn longest_silence_matches_the_history() {
    let mut ends: Vec<u64> = Vec::new();
    for operation in history().iter().filter(|op| op["outcome"].is_object()) {
        ends.push(operation["returned_ns"].as_u64().unwrap() / 1000);
    }
    ends.sort_unstable();
    let exact = ends.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap();
    assert_eq!(exact, 259_581, "the exact gap; the report counts only whole 10 ms bins");
    let page = report(crate::support::copy().path());
    assert!(page.contains("was 250 ms. It started at 0.99 s,"));
}

#[test]
fn different_operation_counts_get_a_note() {
    let dir = crate::support::copy();
    let mut results = results(dir.path());
    assert!(report(dir.path()).contains("as the clients report"));
    results["registers"]["ok"] = 7.into();
    crate::support::set_results(dir.path(), &results);
    let page = report(dir.path());
    assert!(page.contains(
        "129 successful operations, 10 failed, and 5 with unknown outcome, but the clients report \
         7, 10 and 5"
    ));
}

/// The checker adds one final read for each key. The page must not report these reads as a
/// disagreement.
#[test]
fn final_reads_are_counted_separately() {
    let dir = crate::support::copy();
    let mut results = results(dir.path());
    results["registers"]["ok"] = 126.into();
    crate::support::set_results(dir.path(), &results);
    let page = report(dir.path());
    assert!(page.contains("plus 3 final reads of all keys"), "one for each key");
    assert!(!page.contains("but the clients report 126"));
}
