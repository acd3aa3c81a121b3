//! The results that `raft-client bench` saves in a cluster's directory, identified by their schema.

use std::fs;
use std::path::Path;

use super::{OwnedFiles, Removal, entries};
use crate::exit::Failure;

/// The runs in `dir`, each of which has a directory.
pub(super) fn runs(dir: &Path) -> Result<OwnedFiles, Failure> {
    let mut owned = OwnedFiles::default();
    for run in entries(dir)? {
        let report = run.path.join("bench.json");
        if !run.kind.is_dir() || !is_report(&report) {
            continue;
        }
        let mut files = entries(&run.path)?;
        files.retain(|file| {
            matches!(
                file.name.rsplit_once('.'),
                Some((_, "hlog" | "hgrm") | ("intervals", "csv") | ("events", "jsonl"))
            )
        });
        let mut content = OwnedFiles::of_files(files);
        content.removals.push(Removal::File(report));
        owned.add_subdir(content, run.path);
    }
    Ok(owned)
}

/// The baselines in `dir`, each of which is a report.
pub(super) fn baselines(dir: &Path) -> Result<OwnedFiles, Failure> {
    Ok(OwnedFiles::of_files(entries(dir)?.into_iter().filter(|file| is_report(&file.path))))
}

fn is_report(file: &Path) -> bool {
    if !fs::symlink_metadata(file).is_ok_and(|found| found.is_file()) {
        return false;
    }
    let text = fs::read(file).unwrap_or_default();
    let report: serde_json::Value = serde_json::from_slice(&text).unwrap_or_default();
    report["schema"].as_str().is_some_and(|schema| schema.starts_with("raft-bench/"))
}
