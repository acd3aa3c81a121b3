//! Checks the appends of client programs against the final lists, which the history contains.

use std::path::Path;
use std::time::Duration;

use chaos_files::load_report::{Verification, VerifyResult};
use lin_check::list::{ListFindings, ListHistory, ListInput};

use super::Losses;

pub(crate) fn verify(path: &Path) -> (Verification, Losses) {
    let undone = |why| (Verification::Undone(why), Losses::default());
    if !path.is_file() {
        return undone("the history is no regular file, so it cannot be read back".to_owned());
    }
    let history = match ListHistory::load(path) {
        Ok(history) => history,
        Err(why) => return undone(why),
    };
    let found = history.check();
    let ListFindings { lost, twice, invented, misplaced, diverged, .. } = &found;
    let mut result = VerifyResult {
        checked: (found.acknowledged - found.unconfirmed) as u64,
        lost: lost.values.len() as u64,
        applied_twice: twice.values.len() as u64,
        unexpected: [invented, misplaced, diverged].iter().map(|it| it.values.len() as u64).sum(),
        unknown_applied: found.took_effect as u64,
        ..VerifyResult::default()
    };
    if result.is_clean()
        && let Some(why) = why_inconclusive(&history, &found)
    {
        return undone(why);
    }

    let anomalies = [lost, twice, invented, misplaced, diverged];
    result.note(anomalies.iter().filter_map(|anomaly| anomaly.example.clone()));
    if !found.unread.is_empty() {
        result.find(|| format!("nodes without a final list: {}", found.unread.len()));
    }
    let lost_appends = history.operations().iter().filter(
        |it| matches!(&it.input, ListInput::Append { value } if lost.values.contains(value)),
    );
    let losses = lost_appends.map(|it| Duration::from_nanos(it.returned_ns)).collect();
    (Verification::Done(result), losses)
}

/// The reason why lists without an anomaly prove nothing, if there is a reason.
fn why_inconclusive(history: &ListHistory, found: &ListFindings) -> Option<String> {
    if found.lengths.is_empty() {
        let error = found.unread.first().and_then(|op| history.operations()[op.0].error.as_deref());
        Some(format!("no list could be read: {}", error.unwrap_or("the run ended first")))
    } else if found.unconfirmed > 0 {
        Some(format!(
            "the newest list may lag, and lacks {} acknowledged values",
            found.unconfirmed
        ))
    } else if !found.failed.is_empty() {
        let count = found.failed.len();
        Some(format!(
            "{count} appends took effect although the client answered `fail`; after a timeout, it \
             must answer `unknown`"
        ))
    } else {
        None
    }
}
