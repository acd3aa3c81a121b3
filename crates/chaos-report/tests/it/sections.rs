//! The order and the headings of the report.

use crate::support::{between, copy, report, results, set_results};

#[test]
fn the_overview_comes_first() {
    let page = report(copy().path());
    let ids = page.split("<section id=\"").skip(1).filter_map(|rest| rest.split('"').next());
    let ids: Vec<&str> = ids.collect();
    assert_eq!(ids[..4], ["over-time", "near", "claims", "faults"]);
    let methods = between(&page, "<details><summary>How each check works</summary>", "</details>");
    assert!(
        methods.contains("<dt>recovered</dt><dd>all nodes up and caught up under one leader</dd>")
    );
}

/// A lost write and a slow cluster have the same verdict, but not the same heading and colour.
#[test]
fn heading_shows_the_failure_reason() {
    let dir = copy();
    let mut results = results(dir.path());
    results["verdict"] = "FAIL".into();
    let heading = |results: &serde_json::Value| {
        set_results(dir.path(), results);
        let page = report(dir.path());
        let class = between(&page, "<header class=\"", "\"").to_owned();
        (class, between(&page, "<h1><strong>", "</strong>").to_owned())
    };
    let cases = [(5, "fail", "UNSAFE"), (6, "slow", "TOO SLOW"), (9, "fail", "FAIL")];
    for (code, class, word) in cases {
        results["code"] = code.into();
        assert_eq!(heading(&results), (class.to_owned(), word.to_owned()));
    }
    results["code"] = 6.into();
    results["claims"][2]["verdict"] = "fail".into();
    results["claims"][2]["evidence"] = "the cluster did not become healthy in time".into();
    assert_eq!(heading(&results).1, "FAIL", "this has the exit code of a slow cluster");
}

#[test]
fn a_run_with_stale_reads_says_so_above() {
    let dir = copy();
    let words = "This run requested stale reads";
    assert!(!report(dir.path()).contains(words));
    let scenario = "name: three-seconds\nload:\n  read_from: any\n  consistency: stale\n";
    std::fs::write(dir.path().join("scenario.yaml"), scenario).unwrap();
    let page = report(dir.path());
    assert!(between(&page, "<header", "</header>").contains(words));
}

/// On narrow screens, each cell shows the name of its column.
#[test]
fn cells_of_stacked_tables_name_their_column() {
    let page = report(copy().path());
    for table in ["claims stack", "faults stack"] {
        let table = between(&page, &format!("<table class=\"{table}\">"), "</table>");
        let (head, body) = table.split_once("</thead>").unwrap();
        let columns: Vec<&str> =
            head.split("<th>").skip(1).filter_map(|rest| rest.split('<').next()).collect();
        let row = between(body, "<tr", "</tr>");
        let names = row.split("data-column=\"").skip(1).filter_map(|rest| rest.split('"').next());
        let names: Vec<&str> = names.collect();
        let expected = columns[columns.len() - names.len()..]
            .iter()
            .map(|column| column.replace('#', "Fault"));
        assert_eq!(names, expected.collect::<Vec<_>>());
    }
}

#[test]
fn schedule_lag_is_reported() {
    let dir = copy();
    let words = "half of the operations waited 15.00 s or longer to be sent";
    assert!(!report(dir.path()).contains(words));
    let mut results = results(dir.path());
    results["registers"]["schedule_lag_us"] = serde_json::json!({"count": 9, "p50": 15_000_000});
    set_results(dir.path(), &results);
    assert!(report(dir.path()).contains(words));
}

#[test]
fn errors_and_power_losses_have_their_usual_names() {
    let dir = copy();
    let mut results = results(dir.path());
    results["lists"]["errors"] = serde_json::json!({"not_taken_up": 4});
    set_results(dir.path(), &results);
    let event = r#"{"mono_ns":5001000000000,"kind":"kill","node":1,"power_loss":true}"#;
    std::fs::write(dir.path().join("events.jsonl"), format!("{event}\n")).unwrap();
    let page = report(dir.path());
    assert!(page.contains("stream closed before the write was accepted: 4"));
    assert!(between(&page, "<table class=\"events\">", "</table>").contains("<td>power loss</td>"));
}

#[test]
fn a_violation_comes_first_and_links_to_its_suspected_fault() {
    let dir = copy();
    let mut results = results(dir.path());
    results["verdict"] = "FAIL".into();
    results["claims"][0]["verdict"] = "fail".into();
    results["suspects"] = serde_json::json!([1]);
    results["first_symptom"] =
        serde_json::json!({"check": "linearizable", "mono_us": 5_002_000_000_u64, "wall": ""});
    set_results(dir.path(), &results);
    let page = report(dir.path());
    assert_eq!(between(&page, "<section id=\"", "\""), "violations");
    let violations = between(&page, "<section id=\"violations\"", "</section>");
    assert!(violations.contains("<a href=\"#fault-2\">#2 follower paused: "), "{violations}");
    assert!(between(&page, "id=\"t-symptom\"", "/>").contains("M2000 0V16"));
    assert!(between(&page, "<ul class=\"tiles\">", "</li>").contains("checks failed"));
}
