//! The fixture: a synthetic three-second run. n1 leads in term 1, and is killed after one second.
//! Then n2 leads in term 2, and n3 is first paused and later killed.

use std::path::{Path, PathBuf};

use tempfile::TempDir;

/// The directory of this run.
pub(crate) fn fixture() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/run")
}

/// Copies the run into a temporary directory, so that a test can change it.
pub(crate) fn copy() -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    copy_into(&fixture(), dir.path());
    dir
}

fn copy_into(from: &Path, to: &Path) {
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.path().is_dir() {
            std::fs::create_dir(&target).unwrap();
            copy_into(&entry.path(), &target);
        } else {
            std::fs::copy(entry.path(), &target).unwrap();
        }
    }
}

/// Writes the report of a run and returns the page.
pub(crate) fn report(dir: &Path) -> String {
    let path = chaos_report::write(dir).expect("the run files suffice for a report");
    assert_eq!(path, dir.join("report.html"));
    std::fs::read_to_string(path).unwrap()
}

/// Reads the results of a run, so that a test can change them.
pub(crate) fn results(dir: &Path) -> serde_json::Value {
    serde_json::from_slice(&std::fs::read(dir.join("results.json")).unwrap()).unwrap()
}

pub(crate) fn set_results(dir: &Path, results: &serde_json::Value) {
    std::fs::write(dir.join("results.json"), results.to_string()).unwrap();
}

/// The text between the first `from` and the next `to`.
pub(crate) fn between<'a>(page: &'a str, from: &str, to: &str) -> &'a str {
    let (_, rest) = page.split_once(from).unwrap_or_else(|| panic!("no {from:?} on the page"));
    rest.split_once(to).unwrap_or_else(|| panic!("no {to:?} after {from:?}")).0
}
