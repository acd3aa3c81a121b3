//! Handles incomplete histories, which result from a killed client, a full disk or a partial copy.
//!
//! An incomplete history never passes, because the missing part may contain a violation. It can
//! still prove a violation, if no missing operation could explain the recorded responses.

use std::collections::BTreeSet;
use std::path::Path;

use lin_check::{History, Input, Operation, Outcome, Output, Process};

/// Reads the complete lines of a history. A truncated last line is ignored.
pub(super) fn load(path: &Path) -> Result<History, String> {
    let with_path = |error: &dyn std::fmt::Display| format!("{}: {error}", path.display());
    let bytes = std::fs::read(path).map_err(|error| with_path(&error))?;
    let end = bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |index| index + 1);
    let last = &bytes[end..];
    // The last line counts if only its line break is missing.
    let end = if History::read(last).is_ok() { bytes.len() } else { end };
    History::read(&bytes[..end]).map_err(|error| with_path(&error))
}

/// Adds a write for each observed value that no recorded write produced, since its line may be
/// missing. The load generator writes each value only once, so no other missing write can explain
/// the value.
pub(super) fn with_missing_writes(history: &History) -> History {
    let operations = history.operations();
    let written: BTreeSet<(&str, &str)> =
        operations.iter().filter_map(|op| Some((op.key.as_str(), written(op)?))).collect();
    let seen = operations.iter().filter_map(|op| Some((op.key.as_str(), seen(op)?)));
    let missing: BTreeSet<(&str, &str)> = seen.filter(|pair| !written.contains(pair)).collect();
    let writer = operations.iter().map(|op| op.process.0).max().unwrap_or(0).saturating_add(1);
    let mut completed = history.clone();
    for (key, value) in missing {
        let write = Operation {
            process: Process(writer),
            key: key.to_owned(),
            input: Input::put(value),
            called_ns: 0,
            returned_ns: None,
            outcome: Outcome::Unknown,
            index: None,
            node: None,
            term: None,
        };
        completed.push(write).expect("a write without a response may have any timestamp");
    }
    completed
}

/// The value that an operation wrote or may have written.
fn written(operation: &Operation) -> Option<&str> {
    match (&operation.input, &operation.outcome) {
        (_, Outcome::Fail) => None,
        (Input::Put { value }, _) => Some(value),
        (Input::Cas { value, .. }, _) => value.as_deref(),
        _ => None,
    }
}

/// The value that an operation observed.
fn seen(operation: &Operation) -> Option<&str> {
    match (&operation.input, &operation.outcome) {
        (_, Outcome::Ok(Output::Value(value) | Output::DiffersFrom(value))) => value.as_deref(),
        (Input::Cas { expected, .. }, Outcome::Ok(Output::Swapped)) => expected.as_deref(),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use lin_check::{Budget, judge};

    use super::*;

    /// One client puts `a` and then `b`. Later, another client reads `read`.
    fn history(read: &str) -> History {
        let mut history = History::new();
        for (at, value) in [(10, "a"), (20, "b")] {
            let write = history.invoke(Process(1), "x", Input::put(value), at);
            history.ok(write, Output::Done, at + 1);
        }
        let last = history.invoke(Process(2), "x", Input::Get, 30);
        history.ok(last, Output::Value(Some(read.to_owned())), 31);
        history
    }

    #[test]
    fn partial_history_allows_missing_writes() {
        let passes = |read| {
            let completed = with_missing_writes(&history(read));
            judge(&completed, Budget::default()).verdict.is_pass()
        };
        assert!(passes("b"));
        assert!(passes("c"), "the line of a write of c may be missing");
        assert!(!passes("a"), "no missing write brings a back");
    }

    #[test]
    fn truncated_line_ends_the_history() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("history.jsonl");
        history("b").save(&path).unwrap();
        let whole = std::fs::read(&path).unwrap();
        let lines = |length: usize| {
            std::fs::write(&path, &whole[..length]).unwrap();
            load(&path).unwrap().operations().len()
        };
        assert_eq!(lines(whole.len()), 3);
        assert_eq!(lines(whole.len() - 1), 3, "only the line break is missing");
        assert_eq!(lines(whole.len() - 5), 2);
        assert_eq!(lines(5), 0);
        std::fs::write(&path, "no operation\n").unwrap();
        assert!(load(&path).is_err(), "the line is malformed, not truncated");
    }
}
