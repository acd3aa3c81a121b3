//! Checks the client history for linearizability, at the end of a run or later from its files.

pub(super) mod second_check;

use std::fs;
use std::path::{Path, PathBuf};

use chaos_files::check::{Check, CheckResult};
use chaos_files::results::{HistoryResult, HistoryVerdict, Violation};
use lin_check::list::ListHistory;
use lin_check::{Budget, Certificate, History, Judgement};

use self::second_check::SecondCheck;
use super::{lists, partial_history};
use crate::events::grouped;
use crate::exit::{Failure, ProgramExit};

/// The result of checking a history.
#[derive(Debug)]
pub(super) enum CheckedHistory {
    /// The history is missing or unreadable, for the given reason.
    Missing(String),
    /// The result, and the history.
    Checked(Box<HistoryResult>, History),
}

/// The search budget per key, in steps.
const STEP_BUDGET: u64 = 20_000_000;

/// Why a corrupt history is incomplete.
pub(super) const LINES_MISSING: &str = "some lines are missing";

impl CheckedHistory {
    pub(super) fn to_result(&self) -> Option<HistoryResult> {
        match self {
            Self::Missing(_) => None,
            Self::Checked(judgement, _) => Some(HistoryResult::clone(judgement)),
        }
    }

    /// The client error, if the history only looks wrong because of the client's `fail` responses.
    pub(super) fn client_failure(&self) -> Option<Failure> {
        let Self::Checked(judgement, _) = self else { return None };
        judgement.client_hint.as_ref().map(|hint| Failure::usage(&judgement.words).hint(hint))
    }
}

/// Checks a run's history and writes the proof file (a witness linearization) next to it.
///
/// `missing` explains why the history may be incomplete. If the client is a script, its `fail`
/// responses are not trusted to prove a violation. The history started `offset_us` after the run.
pub(super) fn evaluate(
    dir: &Path,
    missing: Option<String>,
    is_script: bool,
    offset_us: Option<i64>,
) -> CheckedHistory {
    let history = move_to_run_dir(dir, missing.as_deref()).and_then(|kept| match missing {
        None => History::load(&kept).map_err(|error| error.to_string()),
        Some(_) => partial_history::load(&kept),
    });
    check_history(history, Some(&dir.join("certificate.json")), missing, is_script, offset_us)
}

/// Moves the workload's history into the run directory and returns its new path.
pub(super) fn move_to_run_dir(dir: &Path, missing: Option<&str>) -> Result<PathBuf, String> {
    let written = dir.join("load/history.jsonl");
    let kept = dir.join("history.jsonl");
    if let Err(error) = fs::rename(&written, &kept) {
        let reason = missing.map_or_default(|reason| format!("{reason}; "));
        return Err(format!("{reason}could not move {}: {error}", written.display()));
    }
    Ok(kept)
}

/// Checks a history. Any proof is written to `proof`, if given.
fn check_history(
    history: Result<History, String>,
    proof: Option<&Path>,
    missing: Option<String>,
    is_script: bool,
    offset_us: Option<i64>,
) -> CheckedHistory {
    let history = match history {
        Ok(history) => history,
        Err(error) => return CheckedHistory::Missing(error),
    };
    if history.operations().is_empty() {
        return CheckedHistory::Missing("the history contains no operations".to_owned());
    }
    let budget = Budget::steps(STEP_BUDGET);
    let evaluate = |history: &History| {
        let completed = missing.as_ref().map(|_| partial_history::with_missing_writes(history));
        shift_timestamps(
            lin_check::judge(completed.as_ref().unwrap_or(history), budget),
            offset_us.unwrap_or(0),
        )
    };
    let checked = evaluate(&history);
    let mut result = result_of(&history, &checked);
    let second = if is_script { SecondCheck::run(&history, &checked, evaluate) } else { None };
    match second {
        None => (),
        Some(SecondCheck { checked, doubt: None }) => {
            result.words = describe(&checked);
            result.violation = violation(&checked);
            result.violation_us = violation_us(&checked);
        }
        Some(SecondCheck { doubt: Some((finding, hint)), .. }) => {
            result.verdict = HistoryVerdict::Undecided;
            result.violation = None;
            finding.clone_into(&mut result.words);
            result.client_hint = Some(hint);
        }
    }
    // Do not write a proof for a partial history: it says nothing about the rest.
    let incomplete = missing.or_else(|| save_proof(checked.certificate.as_ref(), proof));
    let result = HistoryResult { incomplete, is_script, offset_us, ..result };
    CheckedHistory::Checked(Box::new(result), history)
}

/// Shifts a violation's timestamps by an offset.
fn shift_timestamps(mut checked: Judgement, offset_us: i64) -> Judgement {
    if let lin_check::Verdict::Violation(found) = &mut checked.verdict {
        for (_, operation) in
            found.conflict.iter_mut().chain(&mut found.sources).chain(&mut found.failed)
        {
            for ns in [&mut operation.called_ns].into_iter().chain(&mut operation.returned_ns) {
                *ns = ns.saturating_add_signed(offset_us.saturating_mul(1000));
            }
        }
    }
    checked
}

/// Describes the result. For a pass, the text omits the verdict, which the check's title already
/// states.
fn describe(checked: &Judgement) -> String {
    if checked.verdict.is_pass() { checked.details() } else { checked.to_string() }
}

fn violation(checked: &Judgement) -> Option<Violation> {
    let lin_check::Verdict::Violation(violation) = &checked.verdict else { return None };
    let (operations, conclusion) = violation.in_parts();
    Some(Violation { operations, conclusion })
}

fn violation_us(checked: &Judgement) -> Option<u64> {
    let lin_check::Verdict::Violation(violation) = &checked.verdict else { return None };
    violation.conflict.iter().filter_map(|(_, operation)| Some(operation.returned_ns? / 1000)).max()
}

fn result_of(history: &History, checked: &Judgement) -> HistoryResult {
    let counts = checked.counts;
    HistoryResult {
        verdict: match &checked.verdict {
            lin_check::Verdict::Linearizable => HistoryVerdict::Linearizable,
            lin_check::Verdict::Violation(_) => HistoryVerdict::Violation,
            lin_check::Verdict::Undecided { .. } => HistoryVerdict::Undecided,
        },
        method: checked.method.to_string(),
        operations: history.operations().len() as u64,
        keys: counts.keys as u64,
        answered: counts.answered as u64,
        failed: counts.failed as u64,
        unknown_writes: counts.unknown_writes as u64,
        took_effect: counts.took_effect.map(|count| count as u64),
        words: describe(checked),
        violation: violation(checked),
        violation_us: violation_us(checked),
        wrong_hint: checked.wrong_hint().map(ToString::to_string),
        ..HistoryResult::default()
    }
}

/// Writes the proof if there is one and a path for it. Returns the error, if any.
pub(super) fn save_proof(certificate: Option<&Certificate>, path: Option<&Path>) -> Option<String> {
    let error = certificate?.save(path?).err()?;
    Some(format!("the proof file could not be written: {error}"))
}

/// The result of checking a saved history again.
#[derive(Debug, Default)]
pub(crate) struct RecheckedHistory {
    /// The verdict on the history alone.
    pub(crate) history: ProgramExit,
    /// The result as a sentence.
    pub(crate) words: String,
    pub(crate) violation: Option<Violation>,
    /// How the history differs from the history that the run checked. `None` if it does not.
    pub(crate) corruption: Option<String>,
    /// The result of verifying the saved proof. `None` if there was nothing to verify.
    pub(crate) proof: Option<(ProgramExit, String)>,
    /// The client error that may explain a violation in a standalone history file.
    pub(crate) doubt: Option<Failure>,
    /// The other checks that the history decides. Empty except for list histories.
    pub(crate) checks: Vec<Check>,
}

/// Checks a history file, trusting the client's `fail` responses. Any proof is written to `proof`,
/// if given.
pub(crate) fn recheck_history(path: &Path, proof: Option<&Path>) -> RecheckedHistory {
    if ListHistory::is_in(path) {
        return lists::recheck_file(path, proof);
    }
    let history = History::load(path).map_err(|error| error.to_string());
    let checked = check_history(history, proof, None, false, None);
    let rechecked = RecheckedHistory::from_checked(&checked);
    let doubt = match checked {
        CheckedHistory::Checked(first, history) if first.verdict == HistoryVerdict::Violation => {
            check_history(Ok(history), None, None, true, None).client_failure()
        }
        _ => None,
    };
    RecheckedHistory { doubt, ..rechecked }
}

/// Rechecks a saved run's history, and verifies its proof. Corrupt or incomplete files are reported
/// as such, not as violations, because the cluster did not cause them.
pub(crate) fn recheck_run_history(dir: &Path, recorded: &HistoryResult) -> RecheckedHistory {
    let path = dir.join("history.jsonl");
    if ListHistory::is_in(&path) {
        return lists::recheck_run(dir, recorded);
    }
    let evaluate = |history, missing| {
        check_history(history, None, missing, recorded.is_script, recorded.offset_us)
    };
    if let Some(reason) = &recorded.incomplete {
        return RecheckedHistory::from_checked(&evaluate(
            partial_history::load(&path),
            Some(reason.clone()),
        ));
    }
    let (history, corruption) = match History::load(&path) {
        Ok(history) if history.operations().len() as u64 == recorded.operations => {
            let checked = evaluate(Ok(history), None);
            let proof = match &checked {
                // Only a history that passes has a proof.
                CheckedHistory::Checked(judgement, history)
                    if judgement.result() == CheckResult::Pass =>
                {
                    Some(check_proof(&dir.join("certificate.json"), |saved| {
                        saved.verify(history).map_err(|refusal| refusal.to_string())
                    }))
                }
                _ => None,
            };
            return RecheckedHistory { proof, ..RecheckedHistory::from_checked(&checked) };
        }
        Ok(history) => {
            let corruption = length_mismatch(history.operations().len() as u64, recorded);
            (Ok(history), corruption)
        }
        Err(error) => (partial_history::load(&path), error.to_string()),
    };
    let checked =
        RecheckedHistory::from_checked(&evaluate(history, Some(LINES_MISSING.to_owned())));
    RecheckedHistory { corruption: Some(corruption), ..checked }
}

/// Describes a history whose operation count differs from the recorded one.
pub(super) fn length_mismatch(operations: u64, recorded: &HistoryResult) -> String {
    let [now, then] = [operations, recorded.operations].map(grouped);
    format!("it has {now} operations, but the run checked {then}")
}

/// Verifies a saved proof file, which holds a witness linearization. It must still be a valid order
/// for the history.
pub(super) fn check_proof(
    path: &Path,
    verify: impl FnOnce(&Certificate) -> Result<(), String>,
) -> (ProgramExit, String) {
    match Certificate::load(path)
        .map_err(|error| error.to_string())
        .and_then(|proof| verify(&proof))
    {
        Ok(()) => (ProgramExit::Done, "the proof file matches the history".to_owned()),
        Err(reason) => {
            (ProgramExit::Damaged, format!("the proof file does not match the history: {reason}"))
        }
    }
}

impl RecheckedHistory {
    pub(super) fn from_checked(checked: &CheckedHistory) -> Self {
        let (history, text) = match checked {
            CheckedHistory::Missing(text) => (ProgramExit::Inconclusive, text.clone()),
            CheckedHistory::Checked(judgement, _) => {
                let verdict = match judgement.result() {
                    CheckResult::Fail => ProgramExit::Unsafe,
                    CheckResult::Pass => ProgramExit::Done,
                    _ => ProgramExit::Inconclusive,
                };
                (verdict, judgement.sentence())
            }
        };
        let violation = checked.to_result().and_then(|result| result.violation);
        Self { history, words: text, violation, ..Self::default() }
    }
}

#[cfg(test)]
mod tests {
    use lin_check::{Input, Output, Process};

    use super::*;

    /// Creates the directory of a run in which clients put `a`, put `b` and then read `read`.
    fn run(read: &str) -> (tempfile::TempDir, HistoryResult) {
        let dir = tempfile::tempdir().unwrap();
        let mut history = History::new();
        for (place, value) in (1..).zip(["a", "b"]) {
            let write = history.invoke(Process(1), "x", Input::put(value), place * 10);
            history.ok(write, Output::Done, place * 10 + 1);
            history.place(write, place);
        }
        let last = history.invoke(Process(2), "x", Input::Get, 30);
        history.ok(last, Output::Value(Some(read.to_owned())), 31);
        history.place(last, 2);
        fs::create_dir(dir.path().join("load")).unwrap();
        history.save(dir.path().join("load/history.jsonl")).unwrap();
        (dir, HistoryResult { operations: 3, ..HistoryResult::default() })
    }

    fn result(checked: &CheckedHistory) -> CheckResult {
        checked.to_result().map_or(CheckResult::NotExercised, |judgement| judgement.result())
    }

    /// Changes one file of a run, and checks the run again.
    fn changed(name: &str, change: impl Fn(&mut Vec<u8>)) -> [Option<ProgramExit>; 3] {
        let (dir, recorded) = run("b");
        assert_eq!(result(&evaluate(dir.path(), None, false, None)), CheckResult::Pass);
        let path = dir.path().join(name);
        let mut bytes = fs::read(&path).unwrap();
        change(&mut bytes);
        fs::write(&path, bytes).unwrap();
        let checked = recheck_run_history(dir.path(), &recorded);
        let corruption = checked.corruption.map(|_| ProgramExit::Damaged);
        [Some(checked.history), corruption, checked.proof.map(|(verdict, _)| verdict)]
    }

    #[test]
    fn corrupt_history_is_not_a_violation() {
        use ProgramExit::{Damaged, Done, Inconclusive, Unsafe};
        let half = |bytes: &mut Vec<u8>| bytes.truncate(bytes.len() / 2);
        let line = |bytes: &mut Vec<u8>, place: usize| {
            let text = String::from_utf8(std::mem::take(bytes)).unwrap();
            let kept = text.lines().enumerate().filter(|(number, _)| *number != place);
            *bytes = kept.flat_map(|(_, line)| [line.as_bytes(), b"\n"].concat()).collect();
        };
        let history = "history.jsonl";
        let proof = "certificate.json";
        assert_eq!(changed(history, |_| ()), [Some(Done), None, Some(Done)]);
        for change in [&half as &dyn Fn(&mut Vec<u8>), &Vec::clear] {
            assert_eq!(changed(proof, change), [Some(Done), None, Some(Damaged)]);
            assert_eq!(changed(history, change), [Some(Inconclusive), Some(Damaged), None]);
        }
        for place in 0..3 {
            let less = changed(history, |bytes| line(bytes, place));
            assert_eq!(less, [Some(Inconclusive), Some(Damaged), None], "without line {place}");
        }
        let other = |bytes: &mut Vec<u8>| {
            let text = String::from_utf8(std::mem::take(bytes)).unwrap();
            *bytes =
                text.replace("\"ok\":{\"value\":\"b\"", "\"ok\":{\"value\":\"a\"").into_bytes();
        };
        assert_eq!(changed(history, other), [Some(Unsafe), None, None], "a stale read");
    }

    #[test]
    fn partial_history_shows_violations_and_never_passes() {
        let missing = || Some("the client was killed".to_owned());
        let checked = |read| {
            let (dir, _) = run(read);
            (evaluate(dir.path(), missing(), false, None), dir)
        };
        let (fine, dir) = checked("b");
        assert_eq!(result(&fine), CheckResult::Unknown);
        assert!(!dir.path().join("certificate.json").exists());
        assert_eq!(result(&checked("c").0), CheckResult::Unknown, "the write of c may be missing");
        assert_eq!(result(&checked("a").0), CheckResult::Fail);
    }

    /// A run without indexes. The client reports a put of `x=a` as failed, but reads its value.
    /// Then it puts `y=b`, and reads `read` there.
    fn run_with_false_fail(read: &str) -> tempfile::TempDir {
        let lines = [
            ("x", r#"{"put":{"value":"z"}}"#, r#""fail","error":"refused""#),
            ("x", r#"{"put":{"value":"a"}}"#, r#""fail","error":"timed out""#),
            ("x", r#""get""#, r#"{"ok":{"value":"a"}}"#),
            ("y", r#"{"put":{"value":"b"}}"#, r#"{"ok":"done"}"#),
            ("y", r#""get""#, &format!(r#"{{"ok":{{"value":{read}}}}}"#)),
        ];
        let lines = (0..).zip(lines).map(|(at, (key, input, outcome))| {
            let times = format!(r#""called_ns":{at},"returned_ns":{at}"#);
            format!(r#"{{"process":1,"key":"{key}","input":{input},{times},"outcome":{outcome}}}"#)
        });
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("load")).unwrap();
        let text = lines.collect::<Vec<_>>().join("\n");
        fs::write(dir.path().join("load/history.jsonl"), text).unwrap();
        dir
    }

    #[test]
    fn false_fail_of_a_script_does_not_accuse_the_server() {
        let dir = run_with_false_fail("\"b\"");
        let checked = evaluate(dir.path(), None, true, None);
        assert_eq!(result(&checked), CheckResult::Unknown);
        let wrong = checked.client_failure().unwrap();
        let hint = "the client reported \"timed out\"; after a timeout, return `unknown`";
        assert_eq!((wrong.code, wrong.hint.as_deref()), (ProgramExit::Usage, Some(hint)));
        assert!(!dir.path().join("certificate.json").exists());
        let rechecked = recheck_run_history(dir.path(), &checked.to_result().unwrap());
        assert_eq!(
            (rechecked.history, &rechecked.words),
            (ProgramExit::Inconclusive, &wrong.error)
        );

        let alone = recheck_history(&dir.path().join("history.jsonl"), None);
        assert_eq!((alone.history, alone.doubt.unwrap().error), (ProgramExit::Unsafe, wrong.error));
        let builtin = evaluate(run_with_false_fail("\"b\"").path(), None, false, None);
        assert_eq!(result(&builtin), CheckResult::Fail);
        assert!(builtin.client_failure().is_none());
    }

    #[test]
    fn violation_of_a_script_is_explained_without_failed_writes() {
        let dir = run_with_false_fail("null");
        let checked = evaluate(dir.path(), None, true, None);
        assert_eq!(result(&checked), CheckResult::Fail);
        assert!(checked.client_failure().is_none());
        let recorded = checked.to_result().unwrap();
        assert!(recorded.words.starts_with("client 1 wrote y=b"), "{}", recorded.words);
        assert_eq!(recheck_run_history(dir.path(), &recorded).words, recorded.words);
        assert!(recheck_history(&dir.path().join("history.jsonl"), None).doubt.is_none());
    }

    #[test]
    fn empty_history_is_inconclusive() {
        let dir = tempfile::tempdir().unwrap();
        let history = dir.path().join("history.jsonl");
        fs::write(&history, "\n").unwrap();
        let checked = recheck_history(&history, None);
        assert_eq!(checked.history, ProgramExit::Inconclusive);
        assert_eq!(checked.words, "the history contains no operations");
    }

    #[test]
    fn unwritable_proof_keeps_the_violation() {
        let unwritable = |index: &str| {
            let (dir, _) = run("b");
            fs::create_dir(dir.path().join("certificate.json")).unwrap();
            let path = dir.path().join("load/history.jsonl");
            let text = fs::read_to_string(&path).unwrap();
            fs::write(&path, text.replace("\"index\":1", index)).unwrap();
            evaluate(dir.path(), None, false, None)
        };
        let fine = unwritable("\"index\":1");
        assert_eq!(result(&fine), CheckResult::Unknown);
        assert!(
            fine.to_result().unwrap().sentence().contains("the proof file could not be written")
        );
        assert_eq!(
            result(&unwritable("\"index\":3")),
            CheckResult::Fail,
            "an index contradicts real-time order"
        );
    }
}
