//! The list-append checks, for a system that offers `append` and `list`. They run at the end of a
//! run, or later from its files.

use std::fs;
use std::path::Path;

use chaos_files::check::{Check, CheckId, CheckResult};
use chaos_files::results::{HistoryResult, HistoryVerdict, Violation};
use lin_check::list::{Anomaly, ListFindings, ListHistory, ListOutcome};
use lin_check::{Certificate, Outcome};

use super::findings::WRITES_MIN;
use super::history::second_check::{FAIL_TOOK_EFFECT, hint};
use super::history::{self, CheckedHistory, RecheckedHistory};
use crate::events::{counted, grouped};
use crate::exit::ProgramExit;

/// The results of checking the appends and the final lists.
#[derive(Debug)]
pub(super) struct ListVerdict {
    /// The history, with the appends represented as puts.
    pub(super) checked: CheckedHistory,
    /// The checks of [`METHODS`], in this order.
    pub(super) checks: Vec<Check>,
    /// `None` if the count cannot be determined from the lists.
    pub(super) writes_lost: Option<u64>,
    /// Why a node did not return its list, if one did not.
    pub(super) unread: Option<String>,
    certificate: Option<Certificate>,
}

const METHODS: [(CheckId, &str); 4] = [
    (
        CheckId::Linearizable,
        "the order of the final lists must match the real-time order of the appends",
    ),
    (CheckId::NoWriteLost, "the newest list must contain every acknowledged append"),
    (CheckId::NoWriteTwice, "no list may contain a value twice; clients send each value once"),
    (CheckId::EqualStates, "each node's list must be a prefix of the longest list"),
];

/// Checks a run's history and writes the proof file next to it. `missing` explains why the history
/// may be incomplete.
pub(super) fn evaluate(dir: &Path, missing: Option<String>) -> ListVerdict {
    match history::move_to_run_dir(dir, missing.as_deref()) {
        Ok(path) => ListVerdict::from_file(&path, Some(&dir.join("certificate.json")), missing),
        Err(reason) => ListVerdict::unknown(reason),
    }
}

/// Checks a history file, trusting the client's `fail` responses.
pub(super) fn recheck_file(path: &Path, proof: Option<&Path>) -> RecheckedHistory {
    let verdict = ListVerdict::from_file(path, proof, None);
    let Some(wrong) = verdict.checked.client_failure() else { return verdict.rechecked() };
    let text = "a list contains a value whose append failed".to_owned();
    RecheckedHistory {
        history: ProgramExit::Unsafe,
        words: text,
        doubt: Some(wrong),
        ..verdict.rechecked()
    }
}

/// Rechecks a saved run's history and proof file.
pub(super) fn recheck_run(dir: &Path, recorded: &HistoryResult) -> RecheckedHistory {
    let path = dir.join("history.jsonl");
    if recorded.incomplete.is_some() {
        return ListVerdict::from_file(&path, None, recorded.incomplete.clone()).rechecked();
    }
    let verdict = ListVerdict::from_file(&path, None, None);
    let corruption = match &verdict.checked {
        CheckedHistory::Missing(reason) => reason.clone(),
        CheckedHistory::Checked(now, _) if now.operations != recorded.operations => {
            history::length_mismatch(now.operations, recorded)
        }
        CheckedHistory::Checked(..) => {
            let proof = verdict.certificate.as_ref().map(|order| {
                history::check_proof(&dir.join("certificate.json"), |saved| {
                    if saved == order {
                        Ok(())
                    } else {
                        Err("the lists are in a different order".to_owned())
                    }
                })
            });
            return RecheckedHistory { proof, ..verdict.rechecked() };
        }
    };
    let rest = ListVerdict::from_file(&path, None, Some(history::LINES_MISSING.to_owned()));
    RecheckedHistory { corruption: Some(corruption), ..rest.rechecked() }
}

impl ListVerdict {
    fn unknown(reason: String) -> Self {
        let check = |(id, method)| Check::new(id, CheckResult::Unknown, method, reason.clone());
        let checks = METHODS.map(check).into();
        Self {
            checked: CheckedHistory::Missing(reason),
            checks,
            writes_lost: None,
            unread: None,
            certificate: None,
        }
    }

    fn from_file(path: &Path, proof: Option<&Path>, missing: Option<String>) -> Self {
        let history = match load(path, missing.is_some()) {
            Ok(history) => history,
            Err(error) => return Self::unknown(format!("{}: {error}", path.display())),
        };
        let mut found = history.check();
        if missing.is_some() {
            // A value without an append is not an anomaly here, because the append's line may be
            // missing.
            found.invented = Anomaly::default();
        }
        let caveat = missing.clone().or_else(|| why_inconclusive(&history, &found));
        let certificate = found.certificate.take().filter(|_| caveat.is_none());
        let unsaved = history::save_proof(certificate.as_ref(), proof);
        let result = HistoryResult {
            incomplete: missing.or(unsaved),
            ..history_result(&history, &found, caveat.as_deref())
        };
        let checks = checks(&result, &found, caveat.as_deref());
        let is_counted = checks
            .iter()
            .any(|check| check.id == CheckId::NoWriteLost && check.verdict != CheckResult::Unknown);
        let writes_lost = is_counted.then_some(found.lost.values.len() as u64);
        let puts = history.as_puts();
        let count = |outcome| {
            puts.operations().iter().filter(|operation| operation.outcome == outcome).count()
        };
        let failed = count(Outcome::Fail) as u64;
        let unknown_writes = count(Outcome::Unknown) as u64;
        let result = Box::new(HistoryResult { failed, unknown_writes, ..result });
        let checked = CheckedHistory::Checked(result, puts);
        Self { checked, checks, writes_lost, unread: why_unread(&history, &found), certificate }
    }

    fn rechecked(self) -> RecheckedHistory {
        let checks =
            self.checks.into_iter().filter(|check| check.id != CheckId::Linearizable).collect();
        RecheckedHistory { checks, ..RecheckedHistory::from_checked(&self.checked) }
    }
}

/// Reads a history. If it may be incomplete, a truncated last line is ignored.
fn load(path: &Path, is_partial: bool) -> Result<ListHistory, String> {
    let mut bytes = fs::read(path).map_err(|error| error.to_string())?;
    if is_partial {
        bytes.truncate(bytes.iter().rposition(|byte| *byte == b'\n').unwrap_or(0));
    }
    ListHistory::read(&bytes[..])
}

fn why_unread(history: &ListHistory, found: &ListFindings) -> Option<String> {
    let operation = &history.operations()[found.unread.first()?.0];
    let node = operation.node.map_or_else(|| "a node".to_owned(), |id| format!("n{id}"));
    let error = operation.error.as_deref().filter(|error| !error.is_empty());
    Some(format!("could not read the list from {node}: {}", error.unwrap_or("no response")))
}

/// Why the lists are inconclusive, if they are.
fn why_inconclusive(history: &ListHistory, found: &ListFindings) -> Option<String> {
    if let Some(reason) = why_unread(history, found) {
        return Some(reason);
    }
    let reason = if found.lengths.is_empty() {
        "the lists were not read".to_owned()
    } else if !found.failed.is_empty() {
        "a list contains a value whose append the client reported as `fail`".to_owned()
    } else if found.unconfirmed > 0 {
        let last = counted(found.unconfirmed, "acknowledged append");
        format!("no node listed the last {last} in time")
    } else if !found.unequal.values.is_empty() {
        "the nodes have different lists".to_owned()
    } else if (found.acknowledged as u64) < WRITES_MIN {
        format!(
            "a pass needs {WRITES_MIN} acknowledged appends, but the run has {}",
            found.acknowledged
        )
    } else {
        return None;
    };
    Some(reason)
}

fn history_result(
    history: &ListHistory,
    found: &ListFindings,
    caveat: Option<&str>,
) -> HistoryResult {
    let operations = history.operations();
    let is_safe = found.violation().is_none() && found.unequal.values.is_empty();
    let suspect = if is_safe { found.failed.first() } else { None };
    let (verdict, text) = match (found.violation(), suspect, caveat) {
        (Some(violation), ..) => (HistoryVerdict::Violation, violation.to_owned()),
        (None, Some(_), _) => (HistoryVerdict::Undecided, FAIL_TOOK_EFFECT.to_owned()),
        (None, None, Some(caveat)) => (HistoryVerdict::Undecided, caveat.to_owned()),
        (None, None, None) => {
            let appends = counted(found.acknowledged, "acknowledged append");
            let text = format!("{appends}, proven by the order of the lists");
            (HistoryVerdict::Linearizable, text)
        }
    };
    let answered =
        operations.iter().filter(|operation| matches!(operation.outcome, ListOutcome::Ok(_)));
    HistoryResult {
        verdict,
        method: "final lists".to_owned(),
        operations: operations.len() as u64,
        keys: 1,
        answered: answered.count() as u64,
        took_effect: (verdict == HistoryVerdict::Linearizable).then_some(found.took_effect as u64),
        words: text,
        violation: found
            .violation()
            .map(|reason| Violation { operations: Vec::new(), conclusion: reason.to_owned() }),
        is_script: true,
        client_hint: suspect.map(|op| hint(operations[op.0].error.as_deref())),
        ..HistoryResult::default()
    }
}

fn checks(result: &HistoryResult, found: &ListFindings, caveat: Option<&str>) -> Vec<Check> {
    let checked = |anomaly: &Anomaly, failure: String, success: String| match caveat {
        _ if !anomaly.values.is_empty() => (CheckResult::Fail, failure),
        Some(caveat) => (CheckResult::Unknown, caveat.to_owned()),
        None => (CheckResult::Pass, success),
    };
    let ListFindings { lost, twice, unequal, lengths, .. } = found;
    let all = grouped(found.acknowledged as u64);
    let lost_count =
        format!("{} of {all} acknowledged writes lost", grouped(lost.values.len() as u64));
    let twice_count = format!("{} applied twice", counted(twice.values.len(), "write"));
    let [shortest, longest] = [lengths.iter().min(), lengths.iter().max()]
        .map(|length| grouped(*length.unwrap_or(&0) as u64));
    let lag =
        if shortest == longest { String::new() } else { format!("; the shortest has {shortest}") };
    let agree =
        format!("no differences in {} of {longest} values{lag}", counted(lengths.len(), "list"));
    let results = [
        (result.result(), result.sentence()),
        checked(lost, format!("{lost_count}: {}", lost.named()), lost_count),
        checked(twice, format!("{twice_count}: {}", twice.named()), format!("0 of {all}")),
        checked(unequal, unequal.example.clone().unwrap_or_default(), agree),
    ];
    let check = |((id, method), (verdict, evidence))| Check::new(id, verdict, method, evidence);
    METHODS.into_iter().zip(results).map(check).collect()
}

#[cfg(test)]
mod tests {
    use CheckResult::{Fail, Pass, Unknown};
    use serde_json::{Value, json};

    use super::*;

    /// The response of a node that has applied `v0` to `v119`, modified by `change`.
    fn listed(change: impl FnOnce(&mut Vec<String>)) -> Value {
        let mut values = (0..120).map(|number| format!("v{number}")).collect();
        change(&mut values);
        json!({"ok": {"values": values}})
    }

    /// A run in which the append of `f` fails, this many appends are acknowledged, and the nodes
    /// return these lists.
    fn run(appends: u64, lists: &[Value]) -> tempfile::TempDir {
        let line = |input: Value, at: u64, outcome: &Value| {
            let error = (*outcome == "fail").then_some("timed out");
            let line = json!({"process": 1, "input": input, "called_ns": at, "returned_ns": at + 1,
                "outcome": outcome, "node": 2, "error": error});
            format!("{line}\n")
        };
        let append = |value: &str| json!({"append": {"value": value}});
        let mut text = line(append("f"), 0, &json!("fail"));
        text.extend((0..appends).map(|number| {
            line(append(&format!("v{number}")), number * 10, &json!({"ok": "done"}))
        }));
        text.extend(lists.iter().map(|outcome| line(json!("list"), 9_000, outcome)));
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("load")).unwrap();
        fs::write(dir.path().join("load/history.jsonl"), text).unwrap();
        dir
    }

    fn results(checks: &[Check]) -> Vec<CheckResult> {
        checks.iter().map(|check| check.verdict).collect()
    }

    #[test]
    fn run_and_recheck_give_the_same_result_for_each_finding() {
        let whole = || listed(|_| ());
        let probed = |probe: &str| listed(|list| list.push(probe.to_owned()));
        let table = [
            ("a node lags", 120, vec![whole(), listed(|list| list.truncate(7))], [Pass; 4]),
            ("few appends", 99, vec![listed(|list| list.truncate(99))], [Unknown; 4]),
            ("a node gives no list", 120, vec![whole(), json!("unknown")], [Unknown; 4]),
            ("no list", 120, vec![], [Unknown; 4]),
            ("all nodes lag", 121, vec![whole()], [Unknown; 4]),
            ("lost", 120, vec![listed(|list| drop(list.remove(5)))], [Fail, Fail, Pass, Pass]),
            ("twice", 120, vec![probed("v3")], [Fail, Pass, Fail, Pass]),
            ("invented", 120, vec![probed("x")], [Fail, Pass, Pass, Pass]),
            ("misplaced", 120, vec![listed(|list| list.swap(1, 2))], [Fail, Pass, Pass, Pass]),
            (
                "probes",
                120,
                vec![probed("probe-1"), probed("probe-2")],
                [Unknown, Unknown, Unknown, Fail],
            ),
        ];
        for (message, appends, lists, expected) in table {
            let dir = run(appends, &lists);
            let verdict = evaluate(dir.path(), None);
            assert_eq!(results(&verdict.checks), expected, "{message}");
            assert!(verdict.checked.client_failure().is_none(), "{message}");
            assert_eq!(
                dir.path().join("certificate.json").exists(),
                expected == [Pass; 4],
                "{message}"
            );
            let rechecked =
                history::recheck_run_history(dir.path(), &verdict.checked.to_result().unwrap());
            let linearizable = &verdict.checks[0];
            assert_eq!(
                (rechecked.history, rechecked.corruption),
                (linearizable.exit(), None),
                "{message}"
            );
            assert_eq!(results(&rechecked.checks), expected[1..], "{message}");
        }
    }

    #[test]
    fn lost_values_are_named_and_counted() {
        let verdict = evaluate(run(120, &[listed(|list| drop(list.drain(10..17)))]).path(), None);
        let expected = "7 of 120 acknowledged writes lost: v10, v11, v12, v13, v14 and 2 more";
        let no_write_lost = &verdict.checks[1];
        assert_eq!((no_write_lost.evidence.as_str(), verdict.writes_lost), (expected, Some(7)));
    }

    #[test]
    fn failed_value_in_a_list_is_the_error_of_the_client() {
        let dir = run(120, &[listed(|list| list.insert(3, "f".to_owned()))]);
        let verdict = evaluate(dir.path(), None);
        assert_eq!(results(&verdict.checks), [Unknown; 4]);
        let wrong = verdict.checked.client_failure().unwrap();
        assert!(wrong.hint.unwrap().contains("\"timed out\""));
        let alone = history::recheck_history(&dir.path().join("history.jsonl"), None);
        assert_eq!((alone.history, alone.doubt.is_some()), (ProgramExit::Unsafe, true));

        let also_lost = evaluate(run(120, &[listed(|list| list[3] = "f".to_owned())]).path(), None);
        assert_eq!(results(&also_lost.checks), [Fail, Fail, Unknown, Unknown]);
        assert!(also_lost.checked.client_failure().is_none());
    }

    #[test]
    fn corrupt_files_are_not_a_violation() {
        let dir = run(120, &[listed(|_| ())]);
        let recorded = evaluate(dir.path(), None).checked.to_result().unwrap();
        let proof = || recheck_run(dir.path(), &recorded).proof.unwrap().0;
        assert_eq!(proof(), ProgramExit::Done);
        fs::write(dir.path().join("certificate.json"), r#"{"order":[1]}"#).unwrap();
        assert_eq!(proof(), ProgramExit::Damaged);
        let path = dir.path().join("history.jsonl");
        let text = fs::read_to_string(&path).unwrap();
        for rest in [text.splitn(3, '\n').last().unwrap(), &text[..text.len() - 9]] {
            fs::write(&path, rest).unwrap();
            let rechecked = recheck_run(dir.path(), &recorded);
            assert_eq!(
                (rechecked.history, rechecked.corruption.is_some()),
                (ProgramExit::Inconclusive, true)
            );
        }
    }
}
