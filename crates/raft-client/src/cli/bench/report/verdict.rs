//! A benchmark's verdict, using the severity order that all binaries share.

use chaos_files::load_report::{LoadReport, Verification};
use raft_console::exit::ProgramExit;

/// The [`LoadReport::forgotten`] entry for an unknown session. This does not prove data loss,
/// because the cluster may have evicted the session. Saved reports are matched against this exact
/// text.
pub(crate) const SESSION_LOST: &str = "the cluster did not know the session of this run any more";

/// The wording of [`SESSION_LOST`] in reports from older versions.
const SESSION_LOST_LEGACY: &str = "it did not know the session any more that this run was using";

/// The run's most severe verdict, ignoring user-defined expectations.
pub(crate) fn verdict(summary: &LoadReport) -> ProgramExit {
    let has_violation =
        matches!(&summary.verify, Some(Verification::Done(result)) if !result.is_clean());
    let has_verified_nothing = match &summary.verify {
        Some(Verification::Done(result)) => result.checked + result.reads == 0,
        Some(Verification::Undone(_)) => true,
        None => false, // Verification was not requested.
    };
    // An incomplete history proves nothing either.
    let is_inconclusive =
        has_verified_nothing || !summary.forgotten.is_empty() || summary.history_error.is_some();
    let verdicts = [
        (ProgramExit::Unsafe, has_violation || proves_data_loss(&summary.forgotten)),
        (ProgramExit::Interrupted, summary.interrupted),
        (ProgramExit::Inconclusive, is_inconclusive),
        (ProgramExit::NotAllDone, summary.unsuccessful() > 0),
    ];
    let applicable = verdicts.into_iter().filter(|(_, applies)| *applies);
    applicable.map(|(verdict, _)| verdict).max().unwrap_or_default()
}

/// Whether these entries of [`LoadReport::forgotten`] show that the cluster's log has lost an
/// acknowledged entry.
pub(crate) fn proves_data_loss(symptoms: &[String]) -> bool {
    symptoms.iter().any(|symptom| ![SESSION_LOST, SESSION_LOST_LEGACY].contains(&symptom.as_str()))
}

#[cfg(test)]
mod tests {
    use super::super::example;
    use super::*;
    use chaos_files::load_report::VerifyResult as Found;

    /// A run in which nothing went wrong.
    fn fine() -> LoadReport {
        let verify = Some(Verification::Done(Found { checked: 10, ..Found::default() }));
        LoadReport { interrupted: false, unknown: 0, verify, ..example::summary() }
    }

    #[test]
    fn exit_code_is_that_of_the_worst_result() {
        type SummaryChange = fn(&mut LoadReport);
        let table: [(&str, u8, SummaryChange); 13] = [
            ("every operation succeeded", 0, |_| ()),
            ("verification was not requested", 0, |run| run.verify = None),
            ("a write was rejected", 4, |run| run.failed = 1),
            ("a write has an unknown outcome", 4, |run| run.unknown = 1),
            ("an operation was due and never sent", 4, |run| run.dropped = 1),
            ("the cluster could not be read back", 10, |run| {
                run.verify = Some(Verification::Undone("no leader".to_owned()));
            }),
            ("there were no writes to read back", 10, |run| {
                run.verify = Some(Verification::Done(Found::default()));
            }),
            ("the history's disk was full", 10, |run| {
                run.history_error = Some("no space left".to_owned());
            }),
            ("the cluster evicted the run's session", 10, |run| {
                run.forgotten.push(SESSION_LOST.to_owned());
            }),
            ("somebody pressed Ctrl-C", 130, |run| run.interrupted = true),
            ("an acknowledged write is lost", 5, |run| {
                run.verify = Some(Verification::Done(Found { lost: 1, ..Found::default() }));
            }),
            ("a read was stale", 5, |run| {
                run.verify = Some(Verification::Done(Found { wrong_reads: 1, ..Found::default() }));
            }),
            ("the log ended before an entry that had been acknowledged", 5, |run| {
                run.forgotten.push("at 3.0 s the log was at index 4, after index 10".to_owned());
            }),
        ];
        for (what, code, change) in table {
            let mut run = fine();
            change(&mut run);
            assert_eq!(verdict(&run).exit_code(), code, "{what}");
            // A more serious result than an interruption or an unknown write decides the exit code.
            run.interrupted = true;
            run.unknown = 1;
            assert_eq!(verdict(&run).exit_code(), if code == 5 { 5 } else { 130 }, "{what}");
        }
    }
}
