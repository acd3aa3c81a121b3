//! The comparison of two runs.

use std::collections::BTreeSet;

use chaos_files::statistics::Trend;
use chaos_report::Comparison;
use serde_json::{Value, json};

use crate::support::{between, copy, report, results, set_results};

/// A run with this number of faults, whose outages take about `outage_us`.
fn run(faults: u64, outage_us: u64, change: impl Fn(&mut Value)) -> tempfile::TempDir {
    let dir = copy();
    let mut results = results(dir.path());
    let fault = |number: u64| {
        json!({
            "number": number, "kind": "kill", "what": "SIGKILL n1 leader", "outcome": "installed",
            "nodes": [1], "leader_hit": true,
            "at_mono_us": 5_000_100_000_u64 + number * 100_000, "gap_us": outage_us + number * 1_000,
        })
    };
    results["faults"] = (0..faults).map(fault).collect::<Vec<_>>().into();
    results["registers"]["ok"] = 50_000.into();
    results["registers"]["variation"] = json!({"op/s": [0.9, 1.1], "p99": [0.8, 1.3]});
    change(&mut results);
    set_results(dir.path(), &results);
    dir
}

fn compared(before: &tempfile::TempDir, after: &tempfile::TempDir) -> Comparison {
    Comparison::read([before.path(), after.path()]).unwrap()
}

fn trend(comparison: &Comparison, name: &str) -> (Trend, String) {
    let figure = comparison.figures().iter().find(|figure| figure.name == name).unwrap();
    (figure.verdict, figure.difference())
}

#[test]
fn stalled_workload_is_noted() {
    let before = run(3, 13_000, |_| ());
    let after = run(3, 13_000, |results| results["faults"][1]["workload_stalled"] = true.into());
    let comparison = compared(&before, &after);
    let note = "the workload itself stalled during 1 fault, so outages may be missing or too short";
    assert_eq!(comparison.notes(), [format!("{}: {note}", comparison.names()[1])]);
}

#[test]
fn runs_with_different_loads_are_not_ranked() {
    let offered = |rate: u64| json!({"rate_per_s": rate, "concurrency": 10, "value_bytes": 128, "mix": "put=1", "portable": false});
    let before = run(10, 13_000, |results| results["load"] = offered(1500));
    let after = run(10, 1_250_000, |results| results["load"] = offered(400));
    let comparison = compared(&before, &after);
    assert_eq!(trend(&comparison, "median_outage_us"), (Trend::NotCompared, String::new()));
    let note =
        "the runs are not ranked, because their loads differ: 1 500 and 400 requests per second";
    assert_eq!(comparison.notes(), [note]);

    let same = run(10, 1_250_000, |results| results["load"] = offered(1500));
    assert_eq!(trend(&compared(&before, &same), "median_outage_us").0, Trend::Worse);
}

#[test]
fn clear_differences_are_better_or_worse() {
    let before = run(10, 13_000, |_| ());
    let after = run(10, 1_250_000, |results| {
        results["system"] = "etcd".into();
        results["registers"]["ops_per_s"] = 5.0.into();
        results["registers"]["latency_us"] = json!({"p50": 2_500, "p99": 1_000});
    });
    let comparison = compared(&before, &after);
    let judged = |name| trend(&comparison, name);
    assert_eq!(judged("write_outages"), (Trend::NotCompared, "no change per fault".to_owned()));
    assert_eq!(judged("median_outage_us"), (Trend::Worse, "70 times worse".to_owned()));
    assert_eq!(judged("longest_outage_us"), (Trend::Worse, "57 times worse".to_owned()));
    // 45 operations per second from each client group, and then 5 and 45.
    assert_eq!(judged("operations_per_s"), (Trend::Worse, "-44 %, worse".to_owned()));
    assert_eq!(judged("latency_p50_us"), (Trend::Same, "+4 %, within noise".to_owned()));
    assert_eq!(judged("latency_p99_us"), (Trend::Better, "-65 %, better".to_owned()));
    assert_eq!(comparison.runs()[1].system, "etcd");
    assert_eq!(comparison.names(), ["raft", "etcd"]);
    assert!(comparison.notes().is_empty(), "{:?}", comparison.notes());
}

#[test]
fn few_faults_and_operations_are_not_judged() {
    let before = run(5, 13_000, |_| ());
    let after = run(10, 1_250_000, |results| {
        results["registers"]["ok"] = 300.into();
        results["registers"]["ops_per_s"] = 1.0.into();
        results["registers"]["latency_us"]["p99"] = 1.into();
        results["seed"] = 8.into();
    });
    let comparison = compared(&before, &after);
    for name in ["median_outage_us", "longest_outage_us", "operations_per_s", "latency_p99_us"] {
        let (trend, difference) = trend(&comparison, name);
        assert!(trend == Trend::TooFew && difference.ends_with(", may be noise"), "{name}");
    }
    assert_eq!(comparison.notes(), ["the runs have different seeds, so their faults differ"]);
    let json = comparison.json();
    assert_eq!(json["schema"], "raft-chaos-compare/1");
    let median = &json["figures"][1];
    assert_eq!((&median["before"], &median["after"]), (&json!(15_000), &json!(1_255_000)));
    assert_eq!(median["verdict"], "too_few");
}

/// Versions before this command wrote fewer fields.
#[test]
fn a_run_with_only_a_verdict_can_be_compared() {
    let before = tempfile::tempdir().unwrap();
    let after = run(10, 13_000, |_| ());
    let least = json!({"schema": "raft-chaos/1", "scenario": "s", "verdict": "FAIL", "why": "w"});
    set_results(before.path(), &least);
    let comparison = compared(&before, &after);
    assert_eq!(comparison.figures()[1].values(), ["-".to_owned(), "18.0 ms".to_owned()]);
    let file = after.path().join("compare.html");
    comparison.write(&file).unwrap();
    assert!(std::fs::read_to_string(file).unwrap().contains("on raft: <b>FAIL</b>"));
}

/// The page that compares a 3 s run of raft with a 9 s run of etcd.
fn comparison_page() -> String {
    let short = run(8, 13_000, |_| ());
    let long = run(8, 25_000, |results| {
        results["ended_mono_us"] = 5_009_000_000_u64.into();
        results["system"] = "etcd".into();
    });
    let file = long.path().join("compare.html");
    let comparison = compared(&short, &long);
    comparison.write(&file).unwrap();
    std::fs::read_to_string(&file).unwrap()
}

/// Both timelines have the same scales, so that a reader can compare their heights and lengths.
#[test]
fn the_page_shows_both_runs_on_the_same_axes() {
    let page = comparison_page();
    let scale = |name: &str| between(&page, &format!("Timeline of {name}: "), "<rect").to_owned();
    assert!(scale("raft").starts_with("3.00 s") && scale("etcd").starts_with("9.00 s"));
    assert_eq!(page.matches("viewBox=\"0 0 9000 ").count() % 2, 0);
    let outages = between(&page, "<svg class=\"chart outages\"", "</svg>");
    assert!(
        outages.contains(">raft: leader process killed<")
            && outages.contains(">etcd: leader process killed<")
    );
    assert!(page.contains("<th>raft</th><th>etcd</th><th>etcd compared with raft</th>"));
    let ids: Vec<&str> =
        page.split(" id=\"").skip(1).filter_map(|rest| rest.split('"').next()).collect();
    assert_eq!(ids.iter().collect::<BTreeSet<_>>().len(), ids.len(), "duplicate element ID");
}

#[test]
fn metrics_from_a_corrupt_file_are_omitted() {
    let whole = run(10, 13_000, |_| ());
    let path = whole.path().join("states.jsonl");
    let states = std::fs::read_to_string(path).unwrap();
    let lines: Vec<&str> = states.lines().collect();
    let cut = run(10, 13_000, |results| results["lines"] = json!({"states.jsonl": lines.len()}));
    let changes = |comparison: &Comparison| comparison.figures()[6].values();
    assert_eq!(changes(&compared(&whole, &cut)), ["1", "1"]);
    let path = cut.path().join("states.jsonl");
    std::fs::write(&path, lines[..lines.len() - 2].join("\n")).unwrap();
    let comparison = compared(&whole, &cut);
    assert_eq!(changes(&comparison), ["1", "-"]);
    let name = comparison.names()[1].to_owned();
    assert_eq!(comparison.notes(), [format!("{name}: states.jsonl: 2 missing lines")]);
    std::fs::remove_file(&path).unwrap();
    let comparison = compared(&cut, &whole);
    assert_eq!(changes(&comparison), ["-", "1"]);
    assert!(comparison.notes()[0].starts_with(&format!("{name}: states.jsonl cannot be read: ")));
}

#[test]
fn a_busy_machine_allows_no_verdict() {
    let before = run(10, 13_000, |_| ());
    let after = run(10, 1_250_000, |results| {
        results["registers"]["ops_per_s"] = 1.0.into();
        results["system"] = "etcd".into();
        results["environment"]["other_programs"] = "63 % of the processor time".into();
    });
    let comparison = compared(&before, &after);
    assert!(comparison.figures().iter().all(|figure| figure.verdict == Trend::NotCompared));
    assert!(comparison.notes()[0].starts_with("etcd: other processes used 63 % of the CPU time"));
    assert_eq!(trend(&comparison, "median_outage_us").1, "70 times as high, may be noise");
}

#[test]
fn the_runs_are_named_after_their_difference() {
    let usual = run(3, 13_000, |_| ());
    let names = |other: &tempfile::TempDir| compared(other, &usual).names().join(" ");
    assert_eq!(names(&run(0, 0, |_| ())), "baseline chaos");
    let renamed = run(3, 13_000, |results| results["scenario"] = "<b>\"mine".into());
    assert_eq!(names(&renamed), "<b>\"mine three-secon…");
    assert_eq!(names(&usual), "first second");
    let file = usual.path().join("compare.html");
    compared(&renamed, &usual).write(&file).unwrap();
    assert!(!std::fs::read_to_string(file).unwrap().contains("\"mine"), "names are escaped");
}

#[test]
fn no_cause_is_guessed_for_a_gain() {
    let chaos = run(8, 13_000, |chaos| chaos["registers"]["ops_per_s"] = 63.0.into());
    let comparison = compared(&run(0, 0, |_| ()), &chaos);
    assert_eq!(trend(&comparison, "operations_per_s").1, "+20 %, within noise");
    assert!(comparison.notes().is_empty(), "{:?}", comparison.notes());
}

#[test]
fn a_longer_run_is_not_worse_for_its_length() {
    let [short, long] = [6, 60].map(|faults| {
        run(faults, 13_000, |results| {
            results["writes_lost"] = faults.into();
            results["lists"]["verify"]["checked"] = (faults * 100).into();
        })
    });
    let comparison = compared(&short, &long);
    assert_eq!(trend(&comparison, "write_outages").1, "no change per fault");
    assert_eq!(trend(&comparison, "writes_lost").1, "no change per write");
    assert_eq!(trend(&comparison, "longest_outage_us").1, "4.0 times as high, may be noise");
}

fn baseline_and_chaos() -> [tempfile::TempDir; 2] {
    let baseline = run(0, 0, |results| {
        results["registers"]["latency_us"]["mean"] = 1_000.into();
    });
    let chaos = run(8, 13_000, |chaos| {
        chaos["registers"]["latency_us"]["mean"] = 1_250.into();
        chaos["calm"] = results(baseline.path());
    });
    [baseline, chaos]
}

/// The measured latencies are equal. An older run did not record the corrected ones.
#[test]
fn corrected_latencies_are_compared_after_an_outage() {
    let closed_loop = |outages: u64, corrected_p99: Option<u64>| {
        run(0, 0, |results| {
            let report = &mut results["registers"];
            report["ok"] = 100_000.into();
            report["schedule_lag_us"] = Value::Null;
            report["writes"]["outages"] = outages.into();
            report["reads"] = Value::Null;
            report["corrected_us"] = corrected_p99.map(|p99| json!({"p99": p99})).into();
        })
    };
    let chaos = closed_loop(1, Some(900_000));
    let comparison = compared(&closed_loop(0, None), &chaos);
    assert_eq!(trend(&comparison, "latency_p99_us").0, Trend::Same);
    assert_eq!(trend(&comparison, "corrected_p99_us").0, Trend::Worse);
    let with_older = compared(&closed_loop(1, None), &chaos);
    assert_eq!(trend(&with_older, "corrected_p99_us").0, Trend::NotCompared);
}

#[test]
fn report_shows_baseline_and_chaos_side_by_side() {
    let [baseline, chaos] = baseline_and_chaos();
    let figures = chaos_report::calm_figures(&results(chaos.path()).to_string());
    let rows = figures
        .iter()
        .map(|figure| [figure.title, &figure.values().join("|"), &figure.difference()].join("|"));
    let expected = [
        "requests per second|90|90|no change",
        "average latency|1.00 ms|1.25 ms|+25 %, within noise",
        "p99 latency|2.88 ms|2.88 ms|no change",
    ];
    assert_eq!(rows.collect::<Vec<_>>(), expected);

    let section = |page: &str| between(page, "<section id=\"calm\"", "</section>").to_owned();
    let without_files = section(&report(chaos.path()));
    assert!(
        without_files.contains("1.25 ms") && without_files.contains("the baseline run is missing")
    );
    std::fs::rename(baseline.path(), chaos.path().join("calm")).unwrap();
    let page = report(chaos.path());
    assert!(section(&page).contains("Timeline of baseline: 3.00 s with 0 faults"));
    assert!(section(&page).contains("Timeline of chaos: 3.00 s with 8 faults"));
    let curves = between(&page, "<b>Latency by percentile</b>", "</figure>");
    for name in ["<title>put (", "<title>baseline: put (", "<title>baseline: get ("] {
        assert!(curves.contains(name), "{name}");
    }
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn no_comparison_scrolls_sideways() {
    let Some(browser) = test_support::chromium() else { return };
    let [baseline, chaos] = baseline_and_chaos();
    std::fs::rename(baseline.path(), chaos.path().join("calm")).unwrap();
    for page in [comparison_page(), report(chaos.path())] {
        crate::browser::widths(&browser, chaos.path(), &page);
    }
}
