//! Checks transactions, watches, leases and locks against the history in `store.jsonl`.

use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::path::Path;

pub(crate) use crate::store_load::{FILE_NAME, OPERATIONS_MIN, TOLERANCE};
use chaos_files::check::{Check, CheckId, CheckResult};
use chaos_files::results::{StoreResult, StoreViolation};
use lin_check::store::{Action, Audit, Checked, Record, Subject, audit};
use serde_json::json;

use crate::events::{counted, grouped};
use crate::store_load::StoreHistory;

/// Each check, with its method.
const CHECKS: [(Subject, CheckId, &str); 4] = [
    (
        Subject::Transactions,
        CheckId::Transactions,
        "replays multi-key transactions in revision order, which must explain every response and \
         its timing; a node's revision must never go backwards",
    ),
    (
        Subject::Watches,
        CheckId::Watches,
        "watchers move between nodes and resume: each must receive every change exactly once, in \
         order, and before a progress notification that covers it; no node may cancel an \
         up-to-date watch because of a compaction or a missing leader",
    ),
    (
        Subject::Leases,
        CheckId::Leases,
        "no lease may expire within its TTL after a confirmed renewal, or within the remaining \
         TTL that a node reports; each abandoned lease must expire, and its keys must be deleted \
         with it",
    ),
    (
        Subject::Locks,
        CheckId::Locks,
        "when a client acquires the lock, the keys of all earlier contenders must be gone, its \
         fencing token must be the highest, and its key must remain until it unlocks or its lease \
         expires",
    ),
];

/// The result of checking a history.
#[derive(Debug)]
pub(crate) struct StoreVerdict {
    pub(crate) checks: Vec<Check>,
    /// `None` if no history was checked.
    pub(crate) result: Option<StoreResult>,
}

impl StoreVerdict {
    pub(super) fn from_run(history: Option<&StoreHistory>, dir: &Path) -> Self {
        let Some(history) = history else { return Self { checks: Vec::new(), result: None } };
        match history {
            StoreHistory::Unsupported => Self::unchecked(
                CheckResult::NotExercised,
                "not exercised: the cluster does not support these operations",
            ),
            StoreHistory::Saved => Self::from_file(&dir.join(FILE_NAME)),
            StoreHistory::Lost(reason) => Self::unknown(reason),
        }
    }

    pub(crate) fn from_file(path: &Path) -> Self {
        match read(path).and_then(|records| Self::from_records(&records)) {
            Ok(verdict) => verdict,
            Err(reason) => Self::unknown(&format!("{}: {reason}", path.display())),
        }
    }

    pub(crate) fn unknown(reason: &str) -> Self {
        Self::unchecked(CheckResult::Unknown, reason)
    }

    fn unchecked(result: CheckResult, reason: &str) -> Self {
        let checks =
            CHECKS.map(|(_, id, method)| Check::new(id, result, method, reason.to_owned()));
        Self { checks: checks.into(), result: None }
    }

    fn from_records(records: &[Record]) -> Result<Self, String> {
        let audit = audit(records, TOLERANCE).map_err(|unfit| unfit.to_string())?;
        let is_finished = records.last().is_some_and(|last| last.action == Action::Stable);
        let checks = CHECKS.map(|(subject, id, method)| {
            let (result, evidence) = evaluate(subject, &audit, is_finished);
            Check::new(id, result, method, evidence)
        });
        let violations = audit.violations.into_iter().map(|violation| StoreViolation {
            rule: json!(violation.rule).as_str().unwrap_or_default().to_owned(),
            text: violation.text,
            calls: violation.calls,
            at_us: violation.at_ns / 1000,
        });
        let checked = serde_json::from_value(json!(audit.checked)).expect("all fields are counts");
        let result = StoreResult { checked, violations: violations.collect() };
        Ok(Self { checks: checks.into(), result: Some(result) })
    }
}

/// Whether a file's first line is a store history record.
pub(crate) fn is_store_history(path: &Path) -> bool {
    let first = File::open(path).ok().and_then(|file| BufReader::new(file).lines().next()?.ok());
    first.is_some_and(|line| serde_json::from_str::<Record>(&line).is_ok())
}

fn read(path: &Path) -> Result<Vec<Record>, String> {
    let file = File::open(path).map_err(|error| error.to_string())?;
    let records = (1..).zip(BufReader::new(file).lines()).map(|(number, line)| {
        let line = line.map_err(|error| error.to_string())?;
        serde_json::from_str(&line).map_err(|error| format!("line {number} is corrupt ({error})"))
    });
    records.collect()
}

fn evaluate(subject: Subject, audit: &Audit, is_finished: bool) -> (CheckResult, String) {
    if let Some(violation) = audit.violations.iter().find(|found| found.rule.subject() == subject) {
        return (CheckResult::Fail, violation.text.clone());
    }
    let Checked { transactions, events, resumed, renewals, expiries, locks, undecided, .. } =
        audit.checked;
    let (is_enough, mut description) = match subject {
        Subject::Transactions => (
            transactions >= OPERATIONS_MIN,
            format!(
                "{}, {} undecided, {}",
                counted(transactions, "transaction"),
                grouped(undecided),
                counted(audit.checked.local_answers, "local response")
            ),
        ),
        Subject::Watches => (
            events >= OPERATIONS_MIN && resumed > 0,
            format!(
                "{}, {}, {}, {}, {} due to compaction",
                counted(events, "event"),
                counted(audit.checked.progress, "progress notification"),
                counted(resumed, "resumption"),
                counted(audit.checked.compactions, "compaction"),
                counted(audit.checked.compacted, "cancellation"),
            ),
        ),
        Subject::Leases => (
            renewals > 0 && expiries > 0,
            format!(
                "{}, {}, {}",
                counted(renewals, "renewal"),
                counted(expiries, "expiry"),
                counted(audit.checked.lease_times, "reported TTL")
            ),
        ),
        Subject::Locks => (locks > 1, counted(locks, "acquisition")),
    };
    let caveat = if !audit.violations.is_empty() {
        "the check stopped at another violation"
    } else if !is_finished {
        "the workload did not finish"
    } else if !is_enough {
        "too few operations were checked"
    } else if subject == Subject::Transactions && transactions < undecided * 10 {
        "too many transactions are undecided"
    } else {
        return (CheckResult::Pass, description);
    };
    description.extend(["; but ", caveat]);
    (CheckResult::Unknown, description)
}

#[cfg(test)]
mod tests {
    use lin_check::store::{Rule, StoreViolation};

    use super::*;

    const ENOUGH: Checked = Checked {
        transactions: 20,
        events: 20,
        progress: 0,
        resumed: 1,
        compacted: 0,
        compactions: 0,
        local_answers: 0,
        lease_times: 0,
        renewals: 1,
        expiries: 1,
        locks: 2,
        undecided: 2,
    };

    fn results(
        checked: Checked,
        violations: &[StoreViolation],
        is_finished: bool,
    ) -> [CheckResult; 4] {
        let audit = Audit { violations: violations.to_vec(), checked };
        CHECKS.map(|(subject, ..)| evaluate(subject, &audit, is_finished).0)
    }

    #[test]
    fn check_passes_only_with_enough_operations_of_a_finished_load() {
        use CheckResult::{Pass, Unknown};
        assert_eq!(results(ENOUGH, &[], true), [Pass; 4]);
        assert_eq!(results(ENOUGH, &[], false), [Unknown; 4]);
        assert_eq!(results(Checked::default(), &[], true), [Unknown; 4]);
        let doubtful = Checked { undecided: 3, expiries: 0, ..ENOUGH };
        assert_eq!(results(doubtful, &[], true), [Unknown, Pass, Unknown, Pass]);
        let audit = Audit { violations: Vec::new(), checked: doubtful };
        let (_, reason) = evaluate(Subject::Transactions, &audit, true);
        assert!(reason.ends_with("too many transactions are undecided"), "{reason}");
    }

    #[test]
    fn violation_fails_its_check_even_if_the_load_did_not_finish() {
        use CheckResult::{Fail, Unknown};
        let violation = StoreViolation {
            rule: Rule::MissedEvent,
            text: String::new(),
            calls: Vec::new(),
            at_ns: 0,
        };
        assert_eq!(results(ENOUGH, &[violation], false), [Unknown, Fail, Unknown, Unknown]);
    }

    #[test]
    fn missing_history_is_unknown_and_missing_api_is_not_exercised() {
        let dir = tempfile::tempdir().unwrap();
        let first = |history| StoreVerdict::from_run(Some(&history), dir.path()).checks[0].verdict;
        assert_eq!(first(StoreHistory::Saved), CheckResult::Unknown);
        assert_eq!(first(StoreHistory::Unsupported), CheckResult::NotExercised);
    }
}
