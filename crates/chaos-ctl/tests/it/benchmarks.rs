//! The benchmark scripts must run, print everything that was requested, and leave no files behind.
//! The runs are too short for meaningful results. The pages must match the published data.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use serde_json::{Value, json};
use test_support::{Permit, built, has_python, installed, output, root, text};

fn script(name: &str, args: &[&str]) -> Output {
    let server = built("raft-server");
    built("raft-client");
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scripts").join(name);
    let mut command = Command::new(script);
    command.args(args).env("RAFT_BIN", server.parent().unwrap()).env_remove("ETCD");
    output(&mut command)
}

/// The output of a script that must succeed.
fn printed(name: &str, args: &[&str]) -> String {
    let output = script(name, args);
    assert!(output.status.success(), "{}{}", text(&output.stdout), text(&output.stderr));
    text(&output.stdout)
}

/// The error of a script that must reject its input.
fn rejected(name: &str, args: &[&str]) -> String {
    let output = script(name, args);
    let stderr = text(&output.stderr);
    assert!(output.status.code() == Some(2) && stderr.starts_with("error: "), "{stderr}");
    assert!(stderr.matches("error: ").count() == 1 && output.stdout.is_empty(), "{stderr}");
    stderr
}

const DATA: &str = "docs/measured/etcd.json";
const CHART: &str = "docs/reference/throughput.svg";
const PAGES: [&str; 4] =
    ["README.md", "docs/reference/performance.md", "docs/dev/benchmark-results.md", CHART];

/// Copies the pages and their data into a new directory. Also returns the parsed data.
fn copy_of_pages() -> (tempfile::TempDir, Value) {
    let dir = tempfile::tempdir().unwrap();
    let outputs =
        ["large-states", "watches", "whole-store"].map(|name| format!("docs/measured/{name}.txt"));
    for file in PAGES.into_iter().chain([DATA]).chain(outputs.iter().map(String::as_str)) {
        fs::create_dir_all(dir.path().join(file).parent().unwrap()).unwrap();
        fs::copy(root().join(file), dir.path().join(file)).unwrap();
    }
    (dir, serde_json::from_slice(&fs::read(root().join(DATA)).unwrap()).unwrap())
}

fn pages(root: &Path) -> [String; 4] {
    PAGES.map(|page| fs::read_to_string(root.join(page)).unwrap())
}

#[test]
fn the_pages_match_the_published_data() {
    if !has_python() {
        return;
    }
    printed("bench-pages", &["--check"]);
    let about = &copy_of_pages().1["about"];
    assert!(about["profile"] == "dist" && Some(7) <= about["rounds"].as_u64(), "{about:#}");
    assert_eq!(about["profile_guided"], true);
}

#[test]
fn a_stale_chart_fails_the_check_and_is_redrawn() {
    if !has_python() {
        return;
    }
    let (dir, _) = copy_of_pages();
    let copy = dir.path().to_str().unwrap();
    fs::write(dir.path().join(CHART), "<svg/>").unwrap();
    let stderr = rejected("bench-pages", &["--root", copy, "--check"]);
    assert!(stderr.contains(CHART), "{stderr}");

    printed("bench-pages", &["--root", copy]);
    assert_eq!(pages(dir.path()), pages(&root()));
}

/// The pages show the median per-round ratio, which is 3 here. The ratio of the medians is 2.
#[test]
#[ignore = "long: scripts/check runs it"]
fn new_results_update_the_pages_with_per_round_ratios() {
    if !has_python() {
        return;
    }
    let (dir, mut data) = copy_of_pages();
    let copy = dir.path().to_str().unwrap();
    for cell in data["cells"].as_array_mut().unwrap() {
        if cell["what"] == "writes" {
            cell["figures"]["raft"]["per_s"] = json!([3000, 4000, 20_000]);
            cell["figures"]["etcd"]["per_s"] = json!([1000, 4000, 2000]);
        }
    }
    data["steady_state"]["sustained"]["raft"]["per_s"] = json!(7000.0);
    data["steady_state"]["sustained"]["etcd"]["per_s"] = json!(5000.0);
    fs::write(dir.path().join(DATA), data.to_string()).unwrap();
    let stderr = rejected("bench-pages", &["--root", copy, "--check"]);
    assert!(PAGES.iter().all(|page| stderr.contains(page)), "{stderr}");
    assert_eq!(pages(dir.path()), pages(&root()));

    printed("bench-pages", &["--root", copy]);
    printed("bench-pages", &["--root", copy, "--check"]);
    let [readme, summary, details, _] = pages(dir.path());
    assert!(readme.contains("connections | 7 000/s | 5 000/s |"), "{readme}");
    assert!(summary.contains("| 4 000 (**3.00×**) |"), "{summary}");
    let row = "| 4 000 (3 000–20 000) | 2 000 (1 000–4 000) | **3.00×** (1.00–10.0) |";
    assert!(details.contains(row), "{details}");
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn incomplete_data_or_markers_change_no_page() {
    if !has_python() {
        return;
    }
    let (_, mut without_kills) = copy_of_pages();
    without_kills["kills"] = json!({});
    let [_, page, ..] = pages(&root());
    let without_end = page.replacen("<!-- end of figures -->", "", 1);
    for (file, content, expected) in [
        (DATA, without_kills.to_string(), "no figures for the part `headline`"),
        (DATA, "{}".to_owned(), "is not the data of a run"),
        (PAGES[1], without_end, "must contain `<!-- figures: headline -->` once"),
        (PAGES[1], format!("{page}<!-- figures: other -->"), "the unknown part `other`"),
    ] {
        let (dir, _) = copy_of_pages();
        fs::write(dir.path().join(file), content).unwrap();
        let before = pages(dir.path());
        let stderr = rejected("bench-pages", &["--root", dir.path().to_str().unwrap()]);
        assert!(stderr.contains(expected), "{stderr}");
        assert_eq!(pages(dir.path()), before);
    }
}

/// Checks for the tools that the benchmark scripts need. They use git to report the commit.
fn can_measure() -> bool {
    has_python() && installed("git").is_some()
}

/// A cluster directory that does not exist yet. The script must remove it before it exits.
fn work_dir(dir: &tempfile::TempDir) -> PathBuf {
    dir.path().join("work_dir")
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn benchmark_compares_with_etcd() {
    if !can_measure() || installed("etcd").is_none() {
        return;
    }
    let _permit = Permit::load();
    let dir = tempfile::tempdir().unwrap();
    let work_dir = work_dir(&dir);
    let file = dir.path().join("figures.json");
    let mut args = vec!["-c", "2", "--value-sizes", "64", "-z", "200ms", "--rounds", "2"];
    args.extend(["--separate", "2"]);
    args.extend(["--keys", "20", "--in-flight", "8", "--dir", work_dir.to_str().unwrap()]);
    args.extend(["--only", "writes stale streams memory", "--out", file.to_str().unwrap()]);
    let server = built("raft-server");
    args.extend(["--other-build", server.parent().unwrap().to_str().unwrap()]);
    let shown = printed("bench-vs-etcd.sh", &args);
    for line in [
        "### Comparison with etcd ",
        "| lowest possible write latency",
        "| writes, 64 B, 2 clients, 1 connection | ",
        "| writes, 64 B, 2 clients, 2 connections | ",
        "| stale reads, 64 B, 2 clients, 1 connection | ",
        "| writes over one stream, 64 B, 8 in flight, 1 connection | ",
        "| throughput, requests/s | `",
        "| after the first write | ",
    ] {
        assert!(shown.lines().any(|shown| shown.starts_with(line)), "no {line:?} in\n{shown}");
    }
    let results: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    let cells = results["cells"].as_array().unwrap();
    assert_eq!(cells.len(), 5, "{results:#}");
    for cell in cells {
        let rates = cell["figures"]["raft"]["per_s"].as_array().unwrap();
        assert!(rates.len() == 2 && rates[0].as_f64().unwrap() > 0.0, "{cell:#}");
        assert!(cell["figures"]["other build"].is_object(), "{cell:#}");
        assert_eq!(cell["figures"]["etcd"].is_null(), cell["what"] == "streams", "{cell:#}");
    }
    assert!(!work_dir.exists());
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn the_steady_state_is_measured_in_both_systems() {
    if !can_measure() || installed("etcd").is_none() {
        return;
    }
    let _permit = Permit::load();
    let dir = tempfile::tempdir().unwrap();
    let work_dir = work_dir(&dir);
    let file = dir.path().join("results.json");
    let mut args = vec!["--only", "updates sustained", "--shrink", "1000", "--sustained", "300ms"];
    args.extend(["--keys", "20", "--dir", work_dir.to_str().unwrap()]);
    args.extend(["--out", file.to_str().unwrap()]);
    let shown = printed("bench-vs-etcd.sh", &args);
    assert!(shown.contains("\n| 50 MB, ") && shown.contains("\n| p99.9 "), "{shown}");

    let results: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    for workload in ["updates-50k", "updates-400k", "sustained"] {
        for system in ["raft", "etcd"] {
            let metrics = &results["steady_state"][workload][system];
            assert!(metrics["memory_mib"].as_f64() > Some(0.0), "{results:#}");
            assert!(metrics["disk_bytes_per_write"].is_number(), "{results:#}");
        }
    }
    assert!(!work_dir.exists());
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn leaders_are_paused_and_killed_with_data_in_both_systems() {
    if !can_measure() || installed("etcd").is_none() {
        return;
    }
    let _permit = Permit::load();
    let dir = tempfile::tempdir().unwrap();
    let work_dir = work_dir(&dir);
    let mut args = vec!["--only", "freezes large-kills", "--kills", "1", "--join-size", "64k"];
    args.extend(["--dir", work_dir.to_str().unwrap()]);
    let shown = printed("bench-vs-etcd.sh", &args);
    for system in ["this project, native API", "this project", "etcd"] {
        let row = format!("\n| SIGKILL, with 64 KiB of data | {system} | 1 | ");
        assert!(shown.contains(&row), "{shown}");
    }
    // No system can replace a paused leader in much less than 300 ms.
    let freezes: Vec<&str> = shown.lines().filter(|line| line.starts_with("| SIGSTOP")).collect();
    assert_eq!(freezes.len(), 4, "{shown}");
    for row in freezes {
        let median_ms = row.split(" | ").nth(3).unwrap().replace(' ', "");
        assert!(median_ms.parse::<f64>().unwrap() >= 100.0, "{row}");
    }
    assert!(!work_dir.exists());
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn the_cross_region_benchmark_delays_both_systems() {
    if !can_measure() || installed("etcd").is_none() {
        return;
    }
    let _permit = Permit::load();
    let dir = tempfile::tempdir().unwrap();
    let work_dir = work_dir(&dir);
    let mut args = vec!["--only", "distance join", "--round-trips", "20", "--join-size", "64k"];
    args.extend(["-z", "10ms", "--rounds", "1", "--dir", work_dir.to_str().unwrap()]);
    let shown = printed("bench-vs-etcd.sh", &args);
    assert_eq!(shown.matches("\n| 20 ms, ").count(), 8, "{shown}");
    assert!(shown.contains("\n| 60 ms, 64 KiB in 4 KiB values | "), "{shown}");
    // Each put needs a round trip. A busy machine only lowers the throughput.
    let row = shown.lines().find(|line| line.contains("puts at the leader, 1 client")).unwrap();
    for rate in row.split(" | ").skip(1).take(2) {
        assert!(rate.parse::<f64>().unwrap() <= 50.0, "{row}");
    }
    assert!(!work_dir.exists());
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn growth_benchmark_writes_a_table_and_a_chart_per_part() {
    if !can_measure() {
        return;
    }
    let _permit = Permit::load();
    let dir = tempfile::tempdir().unwrap();
    let work_dir = work_dir(&dir);
    let out = dir.path().join("out");
    let mut args = vec![out.to_str().unwrap(), "--dir", work_dir.to_str().unwrap(), "-z", "200ms"];
    args.extend(["-c", "2", "--nodes", "1 3", "--value-sizes", "16 4k", "--keys", "50 100"]);
    args.extend(["--soak", "1s", "--interval", "200ms", "--log", "50 100"]);
    printed("bench-growth", &args);
    for (part, first, rows) in [
        ("nodes", "nodes,clients,per_s,", 4),
        ("values", "bytes,clients,per_s,", 2),
        ("keys", "keys,fill_per_s,", 2),
        ("soak", "at_s,per_s,", 1),
        ("restart", "entries,files_mib,ready_ms,", 2),
    ] {
        let table = fs::read_to_string(out.join(part).with_extension("csv")).unwrap();
        assert!(table.starts_with(first) && rows < table.lines().count(), "{part}:\n{table}");
        let chart = fs::read_to_string(out.join(part).with_extension("svg")).unwrap();
        assert!(chart.starts_with("<svg ") && chart.contains("<circle "), "{part}:\n{chart}");
    }
    assert!(!work_dir.exists());
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn benchmark_invalid_options_are_rejected() {
    if !has_python() {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let taken = dir.path().to_str().unwrap();
    for (name, args, expected) in [
        ("bench-growth", &[][..], "the following arguments are required: DIR"),
        ("bench-growth", &["out", "--only", "nodes all"], "unknown part `all`: expected nodes, "),
        ("bench-growth", &[taken, "--dir", taken], " already exists"),
        ("bench-large-states", &["--only", "2m"], "`2m`: expected 10k, "),
        ("bench-whole-store", &["--only", "1TB"], "`1TB`: expected 150MB, "),
        ("bench-snapshots", &["one", "two"], "unrecognized arguments: two"),
        ("bench-vs-etcd.sh", &["-c", "ten"], "invalid number `ten`"),
        ("bench-vs-etcd.sh", &["--value-sizes", ""], "the list is empty"),
        ("bench-vs-etcd.sh", &["-z", "0s"], "invalid duration `0s`"),
    ] {
        let stderr = rejected(name, args);
        assert!(stderr.contains(expected), "{stderr}");
    }
}
