//! The details of a judgement: the method, the numbers of operations, and errors in the log
//! indexes. The last tests read and write the files of a run.

use std::assert_matches;

use lin_check::{
    Budget, Certificate, Counts, FileError, History, Input, Judgement, Method, OpId, Output,
    Process, Refusal, Verdict, judge, judge_twice, judge_within,
};

fn value(value: &str) -> Output {
    Output::Value(Some(String::from(value)))
}

/// Two pending puts of the same value, a completed put, a read that sees the value of the pending
/// puts, and more puts. The log indexes are correct, but only a search can place the pending puts.
/// With `wrong`, the last put has the index of an operation that completed before the put was
/// called.
fn pending_puts(puts: u64, wrong: bool) -> History {
    let mut history = History::new();
    for process in 1..3 {
        history.invoke(Process(process), "k", Input::put("p"), 1);
    }
    let mut answered = |input, output, index: u64| {
        let op = history.invoke(Process(3), "k", input, index * 10);
        history.ok(op, output, index * 10 + 1);
        history.place(op, index);
    };
    answered(Input::put("a"), Output::Put { replaced: true }, 1);
    answered(Input::Get, Output::Value(Some("p".to_owned())), 2);
    for place in 3..3 + puts {
        answered(Input::put(format!("v{place}")), Output::Done, place);
    }
    if wrong {
        let last = OpId(history.operations().len() - 1);
        history.place(last, 0);
    }
    history
}

#[test]
fn indexes_are_not_called_wrong_because_a_budget_ran_out() {
    let certified = judge(&pending_puts(50, false), Budget::default());
    assert_eq!((certified.method, certified.wrong_hint()), (Method::Certificate, None));
    let searched = judge_within(&pending_puts(50, false), Budget::default(), 0);
    assert_eq!((searched.method, searched.wrong_hint()), (Method::Search, None));
    assert!(searched.verdict.is_pass() && searched.certificate.is_some());
    let wrong = judge(&pending_puts(50, true), Budget::default());
    assert!(wrong.verdict.is_pass() && wrong.wrong_hint().is_some(), "{wrong}");
}

/// A run with three pending writes, of which a read saw one, and a pending read.
fn run() -> History {
    let mut history = History::new();
    let put = history.invoke(Process(1), "x", Input::put("a"), 0);
    history.ok(put, Output::Done, 10);
    history.place(put, 1);
    for (process, key, input) in [
        (2, "x", Input::put("b")),
        (3, "x", Input::put("c")),
        (4, "y", Input::Delete),
        (5, "y", Input::Get),
    ] {
        history.invoke(Process(process), key, input, 20);
    }
    let rejected = history.invoke(Process(6), "x", Input::Delete, 30);
    history.fail(rejected);
    let get = history.invoke(Process(6), "x", Input::Get, 40);
    history.ok(get, value("c"), 50);
    history.place(get, 3);
    history.answered_by(get, 2, 7);
    history
}

#[test]
fn judgement_reports_counts_and_method() {
    let judgement = judge(&run(), Budget::steps(0));
    assert_eq!(judgement.method, Method::Certificate);
    let counts = Counts {
        operations: 7,
        keys: 2,
        answered: 2,
        failed: 1,
        unknown_writes: 3,
        took_effect: Some(1),
        unknown_reads: 1,
    };
    assert_eq!(judgement.counts, counts);
    assert_eq!(judgement.wrong_hint(), None);
    assert_eq!(
        judgement.to_string(),
        "linearizable: 7 operations on 2 keys, proven by certificate; 3 writes with unknown \
         outcome: 1 took effect, 2 had no visible effect"
    );
    assert_eq!(judge_twice(&run(), Budget::default()).method, Method::Both);
    assert_eq!(judge_twice(&run(), Budget::steps(0)).method, Method::Certificate);
}

#[test]
fn wrong_hint_is_reported_separately() {
    let mut history = run();
    history.place(OpId(0), 4);
    let judgement = judge(&history, Budget::default());
    assert_eq!((&judgement.verdict, judgement.method), (&Verdict::Linearizable, Method::Search));
    assert_eq!(judgement.wrong_hint(), judgement.refusal.as_ref());
    assert!(
        judgement.to_string().contains("; but the log indexes in the responses are wrong: "),
        "{judgement}"
    );
    // The order that the search found is a proof nevertheless.
    assert_eq!(judgement.certificate.unwrap().verify(&history), Ok(()));

    let mut silent = History::new();
    let get = silent.invoke(Process(1), "x", Input::Get, 0);
    silent.ok(get, Output::Value(None), 1);
    let Judgement { refusal, .. } = judge(&silent, Budget::default());
    assert_eq!(refusal, Some(Refusal::NoIndex(get)));
    assert_eq!(judge(&silent, Budget::default()).wrong_hint(), None);
}

#[test]
fn violation_has_an_explanation() {
    let mut history = run();
    let get = history.invoke(Process(8), "x", Input::Get, 60);
    history.ok(get, value("a"), 70);
    history.place(get, 1);
    let judgement = judge(&history, Budget::default());
    assert_eq!(judgement.certificate, None);
    assert_eq!(
        judgement.to_string(),
        "client 1 wrote x=a (acknowledged at 0.000000010 s, index 1); client 6 read x=c from \
         0.000000040 to 0.000000050 s, node 2, term 7, index 3; client 8 read x=a from \
         0.000000060 to 0.000000070 s, index 1: the last read started after another operation had \
         observed a newer value, but observed an older one"
    );
}

#[test]
fn files_round_trip() {
    let dir = tempfile::tempdir().unwrap();
    let lines = dir.path().join("history.jsonl");
    let proof = dir.path().join("certificate.json");
    let history = run();
    let certificate = judge(&history, Budget::default()).certificate.unwrap();
    history.save(&lines).unwrap();
    certificate.save(&proof).unwrap();
    let read_back = History::load(&lines).unwrap();
    assert_eq!(read_back.operations(), history.operations());
    assert_eq!(Certificate::load(&proof).unwrap(), certificate);
}

#[test]
fn corrupt_file_error_includes_path_and_line() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("history.jsonl");
    run().save(&path).unwrap();
    let whole = std::fs::read(&path).unwrap();
    std::fs::write(&path, &whole[..whole.len() - 9]).unwrap();
    let error = History::load(&path).unwrap_err().to_string();
    let expected =
        format!("{}: line 7 of the history is not a valid operation: EOF", path.display());
    assert!(error.starts_with(&expected), "{error}");

    let error = Certificate::load(&path).unwrap_err();
    assert_matches!(error, FileError::Certificate { .. });
    let gone = History::load(dir.path().join("gone")).unwrap_err();
    assert!(matches!(gone, FileError::Io { .. }) && gone.to_string().contains("gone: "), "{gone}");
    assert!(certificate_into(&dir.path().join("no/such/folder")).is_err());
}

fn certificate_into(path: &std::path::Path) -> Result<(), FileError> {
    Certificate { order: Vec::new() }.save(path)
}

/// However long a history is, the description of a violation has only a few operations.
#[test]
fn violation_in_a_long_history_has_a_short_explanation() {
    let mut history = History::new();
    for number in 0..2_000_u64 {
        let now_ns = 100 * number;
        let put = history.invoke(Process(1), "x", Input::put(number.to_string()), now_ns);
        history.ok(put, Output::Put { replaced: number > 0 }, now_ns + 10);
        let get = history.invoke(Process(2), "x", Input::Get, now_ns + 20);
        let seen = if number == 1_500 { 1_490 } else { number };
        history.ok(get, value(&seen.to_string()), now_ns + 30);
        // This write has no response, and no read sees it.
        let process = Process(3 + number);
        history.invoke(process, "x", Input::put(format!("lost {number}")), now_ns + 40);
    }
    let Verdict::Violation(violation) = judge(&history, Budget::default()).verdict else {
        panic!("a stale read is a violation");
    };
    assert!(violation.conflict.len() <= 3, "{violation}");
}
