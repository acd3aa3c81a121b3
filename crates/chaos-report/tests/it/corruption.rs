//! If a run file is missing or corrupt, the page replaces the affected section with a note. A
//! missing `results.json` is a clear error.

use std::assert_matches;
use std::collections::BTreeSet;
use std::path::Path;

use chaos_report::{Comparison, ReportError};

use crate::support::{copy, report, results, set_results};

const CLAIM: &str = "<th scope=\"row\">no acknowledged write lost</th>";

#[test]
fn missing_file_drops_only_its_section() {
    let parts = [
        ("history.jsonl", "history.jsonl cannot be read: ", ">Throughput<"),
        ("states.jsonl", "states.jsonl cannot be read: ", ">Nodes<"),
        ("events.jsonl", "events.jsonl cannot be read: ", "the scenario is over"),
        ("load/bench", "load/bench cannot be read: ", "put (44)"),
    ];
    for (name, note, lost) in parts {
        let dir = copy();
        assert!(report(dir.path()).contains(lost), "{lost} should be on the page");
        let path = dir.path().join(name);
        let removed = if path.is_dir() {
            std::fs::remove_dir_all(&path)
        } else {
            std::fs::remove_file(&path)
        };
        removed.unwrap();
        let page = report(dir.path());
        assert!(page.contains(note), "{name}");
        assert!(!page.contains(lost), "{name}");
        assert!(page.contains(CLAIM) && page.contains(">Faults<"), "{name} affects other sections");
    }
}

#[test]
fn results_alone_are_enough() {
    let dir = copy();
    let alone = tempfile::tempdir().unwrap();
    std::fs::copy(dir.path().join("results.json"), alone.path().join("results.json")).unwrap();
    assert!(report(alone.path()).contains(CLAIM));
    // The smallest valid results are enough, too.
    let least = serde_json::json!({"schema": "raft-chaos/1", "scenario": "s", "verdict": "FAIL", "why": "w"});
    set_results(alone.path(), &least);
    let page = report(alone.path());
    assert!(page.contains("no fault occurred") && page.contains("the run has no checks"));
}

#[test]
fn corrupt_lines_are_skipped_and_counted() {
    let dir = copy();
    for name in ["history.jsonl", "states.jsonl"] {
        let path = dir.path().join(name);
        let mut text = std::fs::read(&path).unwrap();
        text.splice(0..0, *b"\xff\xfe\0\n{\"called_ns\":1\n[]\n");
        text.extend(b"{\"process\":1,\"key\":\"k\",\"cal");
        std::fs::write(path, text).unwrap();
    }
    let page = report(dir.path());
    assert!(
        page.contains("history.jsonl: 4 corrupt lines skipped, out of 148"),
        "torn at both ends"
    );
    assert!(page.contains("states.jsonl: 4 corrupt lines skipped, out of 91"));
    assert!(page.contains(">Throughput<") && page.contains(">Nodes<"));
}

#[test]
fn unreadable_files_count_as_missing() {
    let dir = copy();
    for name in ["history.jsonl", "states.jsonl", "load/bench/put.hgrm", "load/bench/get.hgrm"] {
        std::fs::write(dir.path().join(name), [0, 159, 146, 150].repeat(1000)).unwrap();
    }
    let page = report(dir.path());
    for note in [
        "history.jsonl contains no readable operations",
        "states.jsonl contains no readable lines",
        "load/bench contains no readable .hgrm file",
    ] {
        assert!(page.contains(note), "{note}");
    }
}

/// Extreme numbers must not stop the report.
#[test]
fn extreme_numbers_give_a_page() {
    let dir = copy();
    let mut results = results(dir.path());
    let far = u64::MAX;
    results["faults"][0]["at_mono_us"] = far.into();
    results["faults"][0]["gap_us"] = far.into();
    results["faults"][1]["at_mono_us"] = 0.into();
    results["faults"][1]["until_mono_us"] = far.into();
    results["faults"][3]["whole_us"] = far.into();
    results["registers"]["started_mono_us"] = far.into();
    results["registers"]["ok"] = far.into();
    for (begun, ended) in [(0, 0), (0, far), (far, 0), (far, far), (5_000_000_000, 5_000_000_001)] {
        results["begun_mono_us"] = begun.into();
        results["ended_mono_us"] = ended.into();
        set_results(dir.path(), &results);
        let page = report(dir.path());
        assert!(
            page.contains(CLAIM) && page.len() <= 1_000_000,
            "{begun} to {ended}: {}",
            page.len()
        );
    }
}

#[test]
fn without_results_there_is_one_clear_error() {
    let dir = tempfile::tempdir().unwrap();
    let error = chaos_report::write(dir.path()).unwrap_err();
    assert_matches!(error, ReportError::NoResults { .. });
    assert!(
        error.to_string().starts_with("could not read ")
            && error.to_string().ends_with("results.json")
    );

    let fails = |text: &str| {
        std::fs::write(dir.path().join("results.json"), text).unwrap();
        chaos_report::write(dir.path()).unwrap_err()
    };
    assert_matches!(fails("{"), ReportError::Damaged { .. });
    let schema = fails("{\"schema\":\"raft-chaos/2\"}").to_string();
    assert!(
        schema.ends_with("has schema \"raft-chaos/2\", but this version reads \"raft-chaos/1\""),
        "{schema}"
    );
    assert_matches!(
        fails("{\"schema\":\"raft-chaos/1\",\"scenario\":1}"),
        ReportError::Damaged { .. }
    );
    assert!(!Path::new(&dir.path().join("report.html")).exists());
}

#[test]
fn a_directory_that_cannot_be_written_is_an_error() {
    let dir = copy();
    std::fs::create_dir_all(dir.path().join("report.html")).unwrap();
    let error = chaos_report::write(dir.path()).unwrap_err();
    assert_matches!(error, ReportError::NotWritten { .. });
}

#[test]
fn a_failed_write_leaves_no_file() {
    let dir = copy();
    let target = dir.path().join("directory");
    std::fs::create_dir(&target).unwrap();
    let names = || {
        let entries = std::fs::read_dir(dir.path()).unwrap();
        entries.map(|entry| entry.unwrap().file_name()).collect::<BTreeSet<_>>()
    };
    let before = names();
    let comparison = Comparison::read([dir.path(), dir.path()]).unwrap();
    let error = comparison.write(&target).unwrap_err();
    assert_matches!(error, ReportError::NotWritten { .. });
    assert_eq!(names(), before);
}
