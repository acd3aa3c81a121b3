//! List-append checking for external client programs (`--client`): compares their appends with each
//! node's final list in the history.

use std::path::Path;
use std::time::Duration;

use chaos_files::load_report::{Verification, VerifyResult};
use lin_check::list::{ListFindings, ListHistory, ListInput};
use raft_console::numbers::counted;

use super::LostWriteTimes;

pub(crate) fn verify(path: &Path) -> (Verification, LostWriteTimes) {
    let inconclusive = |reason| (Verification::Undone(reason), LostWriteTimes::default());
    if !path.is_file() {
        return inconclusive(
            "the history is not a regular file, so it cannot be read back".to_owned(),
        );
    }
    let history = match ListHistory::load(path) {
        Ok(history) => history,
        Err(reason) => return inconclusive(reason),
    };
    let findings = history.check();
    let ListFindings { lost, twice, invented, misplaced, diverged, .. } = &findings;
    let mut result = VerifyResult {
        checked: (findings.acknowledged - findings.unconfirmed) as u64,
        lost: lost.values.len() as u64,
        applied_twice: twice.values.len() as u64,
        unexpected: [invented, misplaced, diverged]
            .iter()
            .map(|anomaly| anomaly.values.len() as u64)
            .sum(),
        unknown_applied: findings.took_effect as u64,
        ..VerifyResult::default()
    };
    if result.is_clean()
        && let Some(reason) = inconclusive_reason(&history, &findings)
    {
        return inconclusive(reason);
    }

    let anomalies = [lost, twice, invented, misplaced, diverged];
    result.note(anomalies.iter().filter_map(|anomaly| anomaly.example.clone()));
    if !findings.unread.is_empty() {
        result.find(|| format!("nodes without a final list: {}", findings.unread.len()));
    }
    let lost_appends = history.operations().iter().filter(
        |op| matches!(&op.input, ListInput::Append { value } if lost.values.contains(value)),
    );
    let losses = lost_appends.map(|op| Duration::from_nanos(op.returned_ns)).collect();
    (Verification::Done(result), losses)
}

/// The reason, if any, why the check is inconclusive even though it found no anomaly.
fn inconclusive_reason(history: &ListHistory, findings: &ListFindings) -> Option<String> {
    if findings.lengths.is_empty() {
        let error =
            findings.unread.first().and_then(|op| history.operations()[op.0].error.as_deref());
        Some(format!("no list could be read: {}", error.unwrap_or("the run ended first")))
    } else if findings.unconfirmed > 0 {
        Some(format!(
            "the newest list may be lagging, and is missing {}",
            counted(findings.unconfirmed, "acknowledged value")
        ))
    } else if !findings.failed.is_empty() {
        let appends = counted(findings.failed.len(), "append");
        Some(format!(
            "{appends} took effect although the client returned `fail`; after a timeout, it \
             must return `unknown`"
        ))
    } else {
        None
    }
}
