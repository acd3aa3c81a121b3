//! Compares this crate's verification with `scripts/verify_certificate.py`, which users can read
//! and run without this project. Both must agree on correct orders and on every kind of tampering.

use std::cell::Cell;
use std::path::Path;
use std::process::Output;

use lin_check::{Certificate, History, OpId, Operation, Outcome, Refusal, certify};
use proptest::prelude::*;
use proptest::sample::Index;

use super::random::{altered, execute, plans_with_ranges};
use super::support::{history, script};

/// A change to the files of a run after the certificate was written.
#[derive(Clone, Debug)]
enum Tampering {
    Nothing,
    OrderSwapped(Index, Index),
    OrderShortened(Index),
    OrderRepeated(Index),
    OrderBeyond,
    LineRemoved(Index),
    LinesSwapped(Index, Index),
    AnswerTaken(Index, Index),
    CallDelayed(Index, u64),
}

fn tamperings() -> impl Strategy<Value = Tampering> {
    let pair = || any::<(Index, Index)>();
    prop_oneof![
        Just(Tampering::Nothing),
        pair().prop_map(|(one, other)| Tampering::OrderSwapped(one, other)),
        any::<Index>().prop_map(Tampering::OrderShortened),
        any::<Index>().prop_map(Tampering::OrderRepeated),
        Just(Tampering::OrderBeyond),
        any::<Index>().prop_map(Tampering::LineRemoved),
        pair().prop_map(|(one, other)| Tampering::LinesSwapped(one, other)),
        pair().prop_map(|(one, other)| Tampering::AnswerTaken(one, other)),
        (any::<Index>(), 1..200_u64).prop_map(|(one, by)| Tampering::CallDelayed(one, by)),
    ]
}

fn tamper(how: &Tampering, operations: &mut Vec<Operation>, order: &mut Vec<OpId>) {
    let lines = operations.len();
    let placed = order.len();
    match how {
        Tampering::OrderBeyond => order.push(OpId(lines)),
        Tampering::OrderSwapped(one, other) if placed > 0 => {
            order.swap(one.index(placed), other.index(placed));
        }
        Tampering::OrderShortened(one) if placed > 0 => drop(order.remove(one.index(placed))),
        Tampering::OrderRepeated(one) if placed > 0 => order.push(order[one.index(placed)]),
        Tampering::LineRemoved(one) => drop(operations.remove(one.index(lines))),
        Tampering::LinesSwapped(one, other) => {
            operations.swap(one.index(lines), other.index(lines));
        }
        Tampering::AnswerTaken(one, other) => {
            let outcome = operations[other.index(lines)].outcome.clone();
            let operation = &mut operations[one.index(lines)];
            let fits =
                matches!(&outcome, Outcome::Ok(output) if operation.input.is_answered_by(output));
            if fits && matches!(operation.outcome, Outcome::Ok(_)) {
                operation.outcome = outcome;
            }
        }
        Tampering::CallDelayed(one, by) => {
            let operation = &mut operations[one.index(lines)];
            operation.called_ns += by;
            operation.returned_ns = operation.returned_ns.map(|at| at.max(operation.called_ns));
        }
        Tampering::Nothing
        | Tampering::OrderSwapped(..)
        | Tampering::OrderShortened(_)
        | Tampering::OrderRepeated(_) => (),
    }
}

/// Runs the script, and returns its exit code and its output.
fn run_script(dir: &Path, certificate: &Certificate, history: &History) -> (Option<i32>, String) {
    std::fs::write(dir.join("certificate.json"), serde_json::to_vec(certificate).unwrap()).unwrap();
    history.save(dir.join("history.jsonl")).unwrap();
    let output = run_files(dir, &["certificate.json", "history.jsonl"]);
    let printed = [output.stdout, output.stderr].concat();
    (output.status.code(), String::from_utf8(printed).unwrap())
}

fn run_files(dir: &Path, files: &[&str]) -> Output {
    script(dir).expect("python3 was there before").args(files).output().unwrap()
}

/// Runs the script for a history with this text, and an order that contains only its first line.
fn run_text(dir: &Path, text: &str) -> Output {
    std::fs::write(dir.join("certificate.json"), r#"{"order":[0]}"#).unwrap();
    std::fs::write(dir.join("history.jsonl"), text).unwrap();
    run_files(dir, &["certificate.json", "history.jsonl"])
}

/// The script's expected exit code. It rejects an empty history, which proves nothing.
fn expected(judged: &Result<(), Refusal>, history: &History) -> i32 {
    match judged {
        _ if history.operations().is_empty() => 2,
        Ok(()) => 0,
        Err(_) => 5,
    }
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn the_script_agrees_with_the_judge() {
    let dir = tempfile::tempdir().unwrap();
    if script(dir.path()).is_none() {
        return;
    }
    let proofs = Cell::new(0);
    let rejected = Cell::new(0);
    let config =
        ProptestConfig { cases: 60, failure_persistence: None, ..ProptestConfig::default() };
    proptest!(config, |(plans in plans_with_ranges(), how in tamperings())| {
        let mut operations = execute(&plans);
        let mut order = certify(&history(&operations)).unwrap().order;
        tamper(&how, &mut operations, &mut order);
        let certificate = Certificate { order };
        let history = history(&operations);
        let judged = certificate.verify(&history);
        let (code, printed) = run_script(dir.path(), &certificate, &history);
        prop_assert_eq!(code, Some(expected(&judged, &history)), "{:?}: {}", judged, printed);
        let seen = if judged.is_ok() { &proofs } else { &rejected };
        seen.set(seen.get() + 1);
    });
    let proofs = proofs.get();
    let rejected = rejected.get();
    assert!(proofs > 2 && rejected > 2, "{proofs} proofs, {rejected} rejected");
}

#[test]
fn script_rejects_non_linearizable_histories() {
    let dir = tempfile::tempdir().unwrap();
    if script(dir.path()).is_none() {
        return;
    }
    let config =
        ProptestConfig { cases: 12, failure_persistence: None, ..ProptestConfig::default() };
    proptest!(config, |(operations in altered())| {
        let answered = |(_, operation): &(usize, &Operation)| operation.index.is_some();
        let order = operations.iter().enumerate().filter(answered).map(|(at, _)| OpId(at)).collect();
        let certificate = Certificate { order };
        let history = history(&operations);
        let judged = certificate.verify(&history);
        let (code, printed) = run_script(dir.path(), &certificate, &history);
        prop_assert_eq!(code, Some(expected(&judged, &history)), "{:?}: {}", judged, printed);
    });
}

#[test]
fn unreadable_files_are_a_distinct_error() {
    let dir = tempfile::tempdir().unwrap();
    if script(dir.path()).is_none() {
        return;
    }
    std::fs::write(dir.path().join("empty.jsonl"), "").unwrap();
    std::fs::write(dir.path().join("torn.json"), "{\"order\":[0").unwrap();
    std::fs::write(dir.path().join("other.json"), "[]").unwrap();
    let table: [&[&str]; 4] = [
        &[],
        &["gone.json", "empty.jsonl"],
        &["torn.json", "empty.jsonl"],
        &["other.json", "empty.jsonl"],
    ];
    for args in table {
        let output = run_files(dir.path(), args);
        assert_eq!(output.status.code(), Some(2), "{args:?}: {output:?}");
        assert!(!output.stderr.is_empty() && output.stdout.is_empty(), "{output:?}");
    }
}

/// Neither the crate nor the script accepts lines that are not operations.
#[test]
fn invalid_lines_are_rejected() {
    let dir = tempfile::tempdir().unwrap();
    if script(dir.path()).is_none() {
        return;
    }
    let good = r#"{"process":1,"key":"k","input":"get","called_ns":10,"returned_ns":20,"outcome":{"ok":{"value":null}}}"#;
    let deep = "[".repeat(100_000);
    let changes = [
        ("10", "NaN"),
        ("20", "Infinity"),
        ("20", "1e999"),
        ("20", "9"),
        ("20", "null"),
        ("10", "-10"),
        ("10", "true"),
        (r#"{"ok":{"value":null}}"#, r#"{"ok":null}"#),
        (r#"{"ok":{"value":null}}"#, r#""done""#),
        (r#"{"ok":{"value":null}}"#, r#"{"ok":{"value":null},"fail":1}"#),
        (r#""key":"k""#, r#""key":5"#),
        (r#""key":"k""#, r#""key":"k","key":"j""#),
        (r#""key":"k""#, r#""key":"k","kye":"j""#),
        (r#""get""#, r#"{"get":{},"delete":{}}"#),
        (good, ""),
        (good, &deep),
    ];
    assert_eq!(run_text(dir.path(), good).status.code(), Some(0));
    for (from, to) in changes {
        let text = good.replacen(from, to, 1);
        let judged = History::read(text.as_bytes());
        assert!(judged.is_err() || judged.unwrap().operations().is_empty(), "{text}");
        let output = run_text(dir.path(), &text);
        let printed = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{from} -> {to}: {printed}");
        assert!(printed.starts_with("error: ") && printed.lines().count() == 1, "{printed}");
    }
}

/// In Python, `0` equals `false` and `1` equals `true`. In a history these values are different
/// responses.
#[test]
fn values_of_the_wrong_type_are_rejected() {
    let dir = tempfile::tempdir().unwrap();
    if script(dir.path()).is_none() {
        return;
    }
    let line = |input: &str, ok: &str| {
        format!(
            r#"{{"process":1,"key":"k","input":{input},"called_ns":1,"returned_ns":2,"outcome":{{"ok":{ok}}},"index":1}}"#
        )
    };
    let delete = line(r#""delete""#, r#"{"deleted":{"existed":false}}"#);
    let put = line(r#"{"put":{"value":"a"}}"#, r#"{"put":{"replaced":false}}"#);
    let cas = line(r#"{"cas":{"expected":null,"value":"a"}}"#, r#""swapped""#);
    let range =
        line(r#"{"range":{"end":null,"limit":1}}"#, r#"{"pairs":{"found":[],"complete":true}}"#);
    let changes = [
        (&delete, "false", "0"),
        (&delete, "false", "0.0"),
        (&delete, "false", "null"),
        (&delete, r#""process":1"#, r#""process":true"#),
        (&delete, r#""index":1"#, r#""index":true"#),
        (&delete, r#""index":1"#, r#""index":1.0"#),
        (&put, "false", "0"),
        (&put, r#""a""#, "0"),
        (&cas, r#""a""#, "false"),
        (&cas, r#""expected":null"#, r#""expected":0"#),
        (&range, "true", "1"),
        (&range, r#""limit":1"#, r#""limit":true"#),
    ];
    for good in [&delete, &put, &cas, &range] {
        assert_eq!(run_text(dir.path(), good).status.code(), Some(0), "{good}");
    }
    for (good, from, to) in changes {
        let text = good.replacen(from, to, 1);
        assert_ne!(&text, good);
        assert!(History::read(text.as_bytes()).is_err(), "{text}");
        assert_eq!(run_text(dir.path(), &text).status.code(), Some(2), "{from} -> {to}");
    }
}
