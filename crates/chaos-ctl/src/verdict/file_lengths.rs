//! Records the line counts of a run's files, so that `chaos-ctl verify` detects truncation. The
//! checks for a second leader and for crashes would otherwise pass on a truncated file.

use std::collections::BTreeMap;
use std::path::Path;

const FILES: [&str; 3] = ["states.jsonl", "events.jsonl", super::store::FILE_NAME];

/// Counts the lines in each file. Unreadable files are omitted.
pub(super) fn count(dir: &Path) -> BTreeMap<String, u64> {
    FILES.iter().filter_map(|name| Some(((*name).to_owned(), lines(dir, name)?))).collect()
}

fn lines(dir: &Path, name: &str) -> Option<u64> {
    let text = std::fs::read_to_string(dir.join(name)).ok()?;
    u64::try_from(text.lines().count()).ok()
}

/// Describes the files that have fewer lines than `recorded`. The supervisor may have added lines
/// to a file after the results were written.
pub(crate) fn missing_lines(dir: &Path, recorded: &BTreeMap<String, u64>) -> Option<String> {
    let short = recorded.iter().filter_map(|(name, then)| {
        let now = lines(dir, name).unwrap_or_default();
        (now < *then).then(|| format!("{name} has {now} of {then} lines"))
    });
    let short: Vec<String> = short.collect();
    (!short.is_empty()).then(|| short.join(", "))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_truncated_file_is_noticed() {
        let dir = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| fs::write(dir.path().join(name), text).unwrap();
        write("states.jsonl", "{}\n{}\n{}\n");
        write("events.jsonl", "{}\n{}\n");
        let recorded = count(dir.path());
        assert_eq!(missing_lines(dir.path(), &recorded), None);
        write("events.jsonl", "{}\n{}\n{}\n");
        assert_eq!(missing_lines(dir.path(), &recorded), None);
        write("states.jsonl", "{}\n");
        let missing = missing_lines(dir.path(), &recorded);
        assert_eq!(missing.as_deref(), Some("states.jsonl has 1 of 3 lines"));
    }
}
