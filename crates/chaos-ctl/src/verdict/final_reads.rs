//! Decides whether a healed cluster has refused the final reads.

use std::collections::BTreeMap;

use chaos_files::load_report::Verification;
use lin_check::{History, OpId, Outcome};

use super::findings::Findings;
use super::history::CheckedHistory;
use crate::exit::{Failure, ProgramExit};
use crate::system::Operation;

/// The failure if the cluster did not serve a final read in time. `unread_list` says why a node of
/// a system with one list did not return it.
pub(super) fn refusal(
    findings: &Findings,
    checked: &CheckedHistory,
    unread_list: Option<&str>,
    is_busy: bool,
) -> Option<Failure> {
    let has_other_cause = ProgramExit::Inconclusive < findings.cluster
        || findings.errors.iter().any(|error| ProgramExit::Inconclusive < error.code);
    // Overload would also have made the health probes time out.
    let may_be_overloaded = is_busy && !findings.is_responsive;
    if has_other_cause || may_be_overloaded {
        return None;
    }

    let lists = findings.clients.lists.as_ref()?;
    let reason = match (&lists.verify, checked) {
        _ if findings.run.system.file.is_write_only() => return None,
        _ if findings.run.system.supports(Operation::Append) => {
            // Some clients never return a follower's list.
            unread_list.filter(|_| lists.cluster.up == lists.cluster.nodes)?.to_owned()
        }
        (Some(Verification::Undone(reason)), _) => reason.clone(),
        (_, CheckedHistory::Checked(result, history)) if result.incomplete.is_none() => {
            unread_key(history)?
        }
        _ => return None,
    };
    let message = format!("the cluster was healed, but the final reads failed: {reason}");
    Some(Failure::new(ProgramExit::NotRecovered, message))
}

/// Describes a shared key whose final read, the last operation on it, did not succeed.
fn unread_key(history: &History) -> Option<String> {
    let mut operations: Vec<_> = history.operations().iter().enumerate().collect();
    operations.sort_by_key(|(_, operation)| operation.called_ns);
    let last: BTreeMap<_, _> = operations.into_iter().map(|last| (&last.1.key, last)).collect();
    let (index, read) = last.into_values().find(|(_, operation)| {
        operation.input.is_read() && !matches!(operation.outcome, Outcome::Ok(_))
    })?;
    let error = history.error(OpId(index)).unwrap_or("no response");
    Some(format!("{} could not be read: {error}", read.key))
}
