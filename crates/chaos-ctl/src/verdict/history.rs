//! Checks the history of the clients for linearizability, at the end of a run or later from its
//! files.

use std::fs;
use std::path::Path;

use chaos_run::check::CheckResult;
use chaos_run::results::{HistoryResult, HistoryVerdict};
use lin_check::{Budget, Certificate, History};

use super::partial_history;
use crate::events::grouped;
use crate::exit::Verdict;

/// The result of checking a history.
#[derive(Debug)]
pub(super) enum CheckedHistory {
    /// There is no history, or it cannot be read. The text contains the reason.
    Missing(String),
    /// The result, and the history.
    Checked(Box<HistoryResult>, History),
}

/// The maximum number of steps for each key, if a search is necessary.
const STEPS: u64 = 20_000_000;

impl CheckedHistory {
    pub(super) fn shown(&self) -> Option<HistoryResult> {
        match self {
            Self::Missing(_) => None,
            Self::Checked(judgement, _) => Some(HistoryResult::clone(judgement)),
        }
    }
}

/// Checks the history of a run, and writes the proof beside it. `missing` is the reason why
/// operations may be missing in the history.
pub(super) fn judge(dir: &Path, missing: Option<String>) -> CheckedHistory {
    let (written, kept) = (dir.join("load/history.jsonl"), dir.join("history.jsonl"));
    if let Err(error) = fs::rename(&written, &kept) {
        let why = missing.map(|why| format!("{why}; ")).unwrap_or_default();
        return CheckedHistory::Missing(format!("{why}there is no {}: {error}", written.display()));
    }
    let history = match missing {
        None => History::load(&kept).map_err(|error| error.to_string()),
        Some(_) => partial_history::load(&kept),
    };
    judge_history(history, Some(&dir.join("certificate.json")), missing)
}

/// Checks a history. If there is a proof and `proof` has a path, the proof is written there.
fn judge_history(
    history: Result<History, String>,
    proof: Option<&Path>,
    missing: Option<String>,
) -> CheckedHistory {
    let history = match history {
        Ok(history) => history,
        Err(error) => return CheckedHistory::Missing(error),
    };
    if history.operations().is_empty() {
        return CheckedHistory::Missing("the history contains no operations".to_owned());
    }
    let budget = Budget::steps(STEPS);
    let judged = match missing {
        None => lin_check::judge(&history, budget),
        Some(_) => lin_check::judge(&partial_history::with_missing_writes(&history), budget),
    };
    let verdict = match &judged.verdict {
        lin_check::Verdict::Linearizable => HistoryVerdict::Linearizable,
        lin_check::Verdict::Violation(_) => HistoryVerdict::Violation,
        lin_check::Verdict::Undecided { .. } => HistoryVerdict::Undecided,
    };
    let mut incomplete = missing;
    // A proof for a part of the history is not written, because it proves nothing about the rest.
    if let (Some(proof), Some(certificate), None) = (proof, &judged.certificate, &incomplete)
        && let Err(error) = certificate.save(proof)
    {
        incomplete = Some(format!("the proof file could not be written: {error}"));
    }
    let counts = judged.counts;
    let judgement = HistoryResult {
        verdict,
        method: judged.method.to_string(),
        operations: history.operations().len() as u64,
        keys: counts.keys as u64,
        answered: counts.answered as u64,
        failed: counts.failed as u64,
        unknown_writes: counts.unknown_writes as u64,
        took_effect: counts.took_effect.map(|count| count as u64),
        words: judged.to_string(),
        wrong_hint: judged.wrong_hint().map(ToString::to_string),
        incomplete,
    };
    CheckedHistory::Checked(Box::new(judgement), history)
}

/// The result of checking a saved history again.
#[derive(Debug)]
pub(crate) struct RecheckedHistory {
    /// The verdict on the history alone.
    pub(crate) history: Verdict,
    /// The result as a sentence.
    pub(crate) words: String,
    /// How the history differs from the history that the run checked. `None` if it does not.
    pub(crate) damage: Option<String>,
    /// The result of verifying the saved proof. `None` if there was nothing to verify.
    pub(crate) proof: Option<(Verdict, String)>,
}

/// Checks the history in a file again.
pub(crate) fn recheck_history(history: &Path) -> RecheckedHistory {
    let history = History::load(history).map_err(|error| error.to_string());
    RecheckedHistory::of(&judge_history(history, None, None))
}

/// Checks the history of a saved run again, and verifies the saved proof. Damaged or incomplete
/// files are reported as such. They are no violation, because the cluster did not cause them.
pub(crate) fn recheck_run_history(dir: &Path, recorded: &HistoryResult) -> RecheckedHistory {
    let path = dir.join("history.jsonl");
    if let Some(why) = &recorded.incomplete {
        return RecheckedHistory::of(&judge_history(
            partial_history::load(&path),
            None,
            Some(why.clone()),
        ));
    }
    let (history, damage) = match History::load(&path) {
        Ok(history) if history.operations().len() as u64 == recorded.operations => {
            let judged = judge_history(Ok(history), None, None);
            let proof = match &judged {
                // Only a history that passes has a proof.
                CheckedHistory::Checked(judgement, history)
                    if judgement.result() == CheckResult::Pass =>
                {
                    Some(check(&dir.join("certificate.json"), history))
                }
                _ => None,
            };
            return RecheckedHistory { proof, ..RecheckedHistory::of(&judged) };
        }
        Ok(history) => {
            let [now, then] = [history.operations().len() as u64, recorded.operations].map(grouped);
            (Ok(history), format!("it has {now} operations, but the run checked {then}"))
        }
        Err(error) => (partial_history::load(&path), error.to_string()),
    };
    let missing = Some("some lines are missing".to_owned());
    let judged = RecheckedHistory::of(&judge_history(history, None, missing));
    RecheckedHistory { damage: Some(damage), ..judged }
}

/// Verifies a saved proof. If a run was proven once, the same order must prove it again.
fn check(proof: &Path, history: &History) -> (Verdict, String) {
    let verified = Certificate::load(proof)
        .map_err(|error| error.to_string())
        .and_then(|it| it.verify(history).map_err(|refusal| refusal.to_string()));
    match verified {
        Ok(()) => (Verdict::Done, "the proof file explains the history".to_owned()),
        Err(why) => {
            (Verdict::Damaged, format!("the proof file does not explain the history: {why}"))
        }
    }
}

impl RecheckedHistory {
    fn of(judged: &CheckedHistory) -> Self {
        let (history, words) = match judged {
            CheckedHistory::Missing(words) => (Verdict::Inconclusive, words.clone()),
            CheckedHistory::Checked(judgement, _) => {
                let verdict = match judgement.result() {
                    CheckResult::Fail => Verdict::Unsafe,
                    CheckResult::Pass => Verdict::Done,
                    _ => Verdict::Inconclusive,
                };
                (verdict, judgement.sentence())
            }
        };
        Self { history, words, damage: None, proof: None }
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

    fn result(judged: &CheckedHistory) -> CheckResult {
        judged.shown().map_or(CheckResult::NotExercised, |judgement| judgement.result())
    }

    /// Changes one file of a run, and checks the run again.
    fn changed(name: &str, change: impl Fn(&mut Vec<u8>)) -> [Option<Verdict>; 3] {
        let (dir, recorded) = run("b");
        assert_eq!(result(&judge(dir.path(), None)), CheckResult::Pass);
        let path = dir.path().join(name);
        let mut bytes = fs::read(&path).unwrap();
        change(&mut bytes);
        fs::write(&path, bytes).unwrap();
        let judged = recheck_run_history(dir.path(), &recorded);
        let damage = judged.damage.map(|_| Verdict::Damaged);
        [Some(judged.history), damage, judged.proof.map(|(verdict, _)| verdict)]
    }

    #[test]
    fn damaged_history_is_no_violation() {
        use Verdict::{Damaged, Done, Inconclusive, Unsafe};
        let half = |bytes: &mut Vec<u8>| bytes.truncate(bytes.len() / 2);
        let line = |bytes: &mut Vec<u8>, place: usize| {
            let text = String::from_utf8(std::mem::take(bytes)).unwrap();
            let kept = text.lines().enumerate().filter(|(number, _)| *number != place);
            *bytes = kept.flat_map(|(_, line)| [line.as_bytes(), b"\n"].concat()).collect();
        };
        let (history, proof) = ("history.jsonl", "certificate.json");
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
    fn a_part_of_a_history_shows_violations_and_never_passes() {
        let missing = || Some("the client was killed".to_owned());
        let judged = |read| {
            let (dir, _) = run(read);
            (judge(dir.path(), missing()), dir)
        };
        let (fine, dir) = judged("b");
        assert_eq!(result(&fine), CheckResult::Unknown);
        assert!(!dir.path().join("certificate.json").exists());
        assert_eq!(result(&judged("c").0), CheckResult::Unknown, "the write of c may be missing");
        assert_eq!(result(&judged("a").0), CheckResult::Fail);
    }

    #[test]
    fn empty_history_is_inconclusive() {
        let dir = tempfile::tempdir().unwrap();
        let history = dir.path().join("history.jsonl");
        fs::write(&history, "\n").unwrap();
        let judged = recheck_history(&history);
        assert_eq!(judged.history, Verdict::Inconclusive);
        assert_eq!(judged.words, "the history contains no operations");
    }

    #[test]
    fn unwritable_proof_keeps_the_violation() {
        let unwritable = |index: &str| {
            let (dir, _) = run("b");
            fs::create_dir(dir.path().join("certificate.json")).unwrap();
            let path = dir.path().join("load/history.jsonl");
            let text = fs::read_to_string(&path).unwrap();
            fs::write(&path, text.replace("\"index\":1", index)).unwrap();
            judge(dir.path(), None)
        };
        let fine = unwritable("\"index\":1");
        assert_eq!(result(&fine), CheckResult::Unknown);
        assert!(fine.shown().unwrap().sentence().contains("the proof file could not be written"));
        assert_eq!(result(&unwritable("\"index\":3")), CheckResult::Fail, "an index against time");
    }
}
