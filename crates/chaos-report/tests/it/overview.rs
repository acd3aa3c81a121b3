//! The first screen of the report: its layout, its throughput, and the colours of faults.

use chaos_files::fault::FaultKind;
use chaos_files::progress::{BenchProgress, PROGRESS_FILE};
use serde_json::{Value, json};
use test_support::chromium;

use crate::devtools::Browser;
use crate::support::{between, copy, report, results, set_results};

/// The parts that a run without a failed check shows without scrolling.
const OVERVIEW: [&str; 7] =
    ["h1", "nav", ".tiles", "#timeline .ok", "#timeline .p99", "#timeline .axis", ".key .fault"];

/// Lists the parts that are missing or not completely within the window.
const OFF_SCREEN: &str = ".filter(part => {
    const box = document.querySelector(part)?.getBoundingClientRect();
    return !box || box.bottom > innerHeight || box.right > innerWidth;
})";

#[test]
#[ignore = "long: scripts/check runs it"]
fn the_overview_fits_the_first_screen() {
    let Some(binary) = chromium() else { return };
    let dir = copy();
    let passed = results(dir.path());
    // The tallest overview: a failure with long texts, a comparison, and every fault type.
    let mut failed = passed.clone();
    failed["verdict"] = "FAIL".into();
    failed["claims"][0]["verdict"] = "fail".into();
    failed["why"] = "a long reason ".repeat(40).into();
    failed["hint"] = "a long hint ".repeat(20).into();
    failed["calm"] = passed.clone();
    failed["faults"] = FaultKind::ALL.iter().map(|kind| json!({"kind": kind})).collect();

    let mut browser = Browser::start(&binary, &dir.path().join("profile"));
    for (results, parts) in [(passed, json!(OVERVIEW)), (failed, json!(["#violations", ".tiles"]))]
    {
        set_results(dir.path(), &results);
        let path = chaos_report::write(dir.path()).unwrap();
        let tab = browser.open(&format!("file://{}", path.display()), [1280, 800]);
        assert_eq!(
            browser.value(&tab, &format!("{parts}{OFF_SCREEN}")),
            json!([]),
            "{}",
            results["verdict"]
        );
        let links = "[...document.querySelectorAll('nav a')].map(link => link.hash)";
        let sections = "[...document.querySelectorAll('section')].map(section => '#' + section.id)";
        assert_eq!(browser.value(&tab, links), browser.value(&tab, sections));
    }
}

#[test]
fn throughput_chart_counts_both_workloads() {
    let dir = copy();
    let mut results = results(dir.path());
    results["lists"]["ok"] = 107.into();
    results["lists"]["elapsed_us"] = 2_100_000.into();
    results["lists"]["started_mono_us"] = 5_000_050_000_u64.into();
    set_results(dir.path(), &results);
    let render = |ends_and_writes: &[(u64, u64)]| {
        let line = |&(end_s, writes): &(u64, u64)| {
            let mono_us = 5_000_050_000 + end_s * 1_000_000;
            let progress =
                BenchProgress { mono_us, length_us: 1_000_000, writes, ..BenchProgress::default() };
            serde_json::to_string(&progress).unwrap() + "\n"
        };
        let lines: String = ends_and_writes.iter().map(line).collect();
        std::fs::write(dir.path().join(PROGRESS_FILE), lines).unwrap();
        let page = report(dir.path());
        let bins: Value = serde_json::from_str(between(&page, "id=\"bins\">", "<")).unwrap();
        let ok: Vec<u64> = serde_json::from_value(bins["ok"].clone()).unwrap();
        (ok, between(&page, ">Throughput<", "</text>").to_owned())
    };

    let (ok, title) = render(&[(1, 100), (2, 0)]);
    assert_eq!(ok.iter().sum::<u64>(), 129 + 107);
    assert_eq!(ok[8..12], [15, 15, 5, 0]);
    assert!(title.contains("all clients"), "{title}");

    // A file that contradicts the results is ignored, and the chart says which part it shows.
    for rows in [&[][..], &[(1, 100)], &[(1, 100), (2, 8)]] {
        let (ok, title) = render(rows);
        assert_eq!(ok.iter().sum::<u64>(), 129);
        assert!(title.contains("read-write clients only: 45 of 90 requests"), "{title}");
    }
}

#[test]
fn a_latency_above_the_chart_is_explained() {
    let dir = copy();
    let note = "include the time that requests waited to be sent";
    assert!(!report(dir.path()).contains(note));
    let mut results = results(dir.path());
    results["registers"]["latency_us"]["p99"] = 650_000.into();
    set_results(dir.path(), &results);
    assert!(report(dir.path()).contains(note));
}

#[test]
fn overview_warns_about_a_busy_machine() {
    let dir = copy();
    let mut results = results(dir.path());
    results["not_recovered"] = false.into();
    results["busy"] = json!({"percent": 40});
    set_results(dir.path(), &results);
    let page = report(dir.path());
    assert!(between(&page, "id=\"over-time\"", "id=\"timeline\"").contains("machine busy"));
}

#[test]
fn each_kind_of_fault_has_a_colour_that_nothing_else_uses() {
    for page in [report(copy().path()), chaos_report::dashboard_page("token")] {
        for kind in FaultKind::ALL {
            let colour = between(&page, &format!("[data-fault={kind}]{{--fault:"), "}");
            assert_eq!(page.matches(colour).count(), 1, "{kind}");
        }
    }
}
