//! Both this crate and the standalone script reject a tampered history. A faulty recorder's history
//! does not pass either.
//!
//! The original run is linearizable. It has 4000 operations on 10 keys, as from a load generator:
//! no value is written twice, and about one operation in twenty has no response.

use std::assert_matches;
use std::collections::BTreeMap;
use std::path::Path;

use lin_check::{
    Budget, Certificate, History, Input, Judgement, Method, Operation, Outcome, Output, Process,
    Verdict, judge,
};

use super::support::{history, script};

const CLIENTS: u64 = 8;

/// A linearizable run.
fn run() -> Vec<Operation> {
    let mut held = BTreeMap::<u64, Option<String>>::new();
    let mut operations = Vec::new();
    for number in 0..4_000_u64 {
        let word = (number + 1).wrapping_mul(0x9E37_79B9_7F4A_7C15).rotate_left(23) >> 7;
        let key = word % 10;
        let pending = word / 10 % 20 == 0;
        let state = held.entry(key).or_default();
        let fresh = Some(format!("{}:{number}", number % CLIENTS));
        let (input, output, after) = match word / 200 % 5 {
            0..3 => (Input::Get, Output::Value(state.clone()), state.clone()),
            3 => (
                Input::Put { value: format!("{}:{number}", number % CLIENTS) },
                Output::Done,
                fresh,
            ),
            _ => {
                let input = Input::Cas { expected: state.clone(), value: fresh.clone() };
                (input, Output::Swapped, fresh)
            }
        };
        // Half of the pending writes take effect.
        if !pending || word / 1_000 % 2 == 0 {
            *state = after;
        }
        let instant_ns = 1_000_000 + 10_000 * number;
        operations.push(Operation {
            process: Process(if pending { 1_000 + number } else { number % CLIENTS }),
            key: format!("k{key}"),
            input,
            called_ns: instant_ns - word / 2_000 % 40_000,
            returned_ns: Some(instant_ns + word / 80_000_000 % 40_000),
            outcome: if pending { Outcome::Unknown } else { Outcome::Ok(output) },
            index: (!pending).then_some(number + 1),
            node: None,
            term: None,
        });
    }
    operations
}

fn judged(operations: &[Operation]) -> Judgement {
    judge(&history(operations), Budget::default())
}

fn found(operation: &Operation) -> Option<&str> {
    match &operation.outcome {
        Outcome::Ok(Output::Value(Some(value))) => Some(value),
        _ => None,
    }
}

fn is_read(operation: &Operation) -> bool {
    found(operation).is_some()
}

/// Changes a read so that it returns the result of a much earlier read of the same key.
fn changed_read(operations: &mut [Operation]) {
    let late = (3_000..4_000).find(|at| is_read(&operations[*at])).unwrap();
    let key = operations[late].key.clone();
    let early = operations[..2_000].iter().rfind(|op| is_read(op) && op.key == key).unwrap();
    operations[late].outcome = early.outcome.clone();
}

/// The position of an acknowledged write whose value a read returned.
fn write_that_was_read(operations: &[Operation]) -> usize {
    let read = operations.iter().rfind(|op| {
        let wrote = |writer: &&Operation| match &writer.input {
            Input::Put { value } => found(op) == Some(value) && writer.outcome != Outcome::Unknown,
            _ => false,
        };
        is_read(op) && operations.iter().any(|writer| wrote(&writer))
    });
    let value = found(read.unwrap()).unwrap();
    operations.iter().position(|op| op.input == Input::put(value)).unwrap()
}

/// Exchanges the results of two reads of the same key that are far apart.
fn swapped_results(operations: &mut [Operation]) {
    let one = (500..2_000).find(|at| is_read(&operations[*at])).unwrap();
    let differs =
        |op: &Operation| op.key == operations[one].key && found(op) != found(&operations[one]);
    let other =
        (3_000..4_000).find(|at| is_read(&operations[*at]) && differs(&operations[*at])).unwrap();
    let outcome = operations[one].outcome.clone();
    operations[one].outcome = std::mem::replace(&mut operations[other].outcome, outcome);
}

type Falsify = fn(&mut Vec<Operation>);

fn script_accepts(dir: &Path) -> Option<bool> {
    let output = script(dir)?.args(["certificate.json", "history.jsonl"]).output().unwrap();
    match output.status.code() {
        Some(0) => Some(true),
        Some(5) => Some(false),
        other => panic!("the script exited with {other:?}"),
    }
}

#[test]
fn the_run_is_proven() {
    let judgement = judged(&run());
    assert_eq!(
        (&judgement.verdict, judgement.method),
        (&Verdict::Linearizable, Method::Certificate)
    );
    let counts = judgement.counts;
    assert_eq!((counts.operations, counts.keys), (4_000, 10));
    let took_effect = counts.took_effect.unwrap();
    assert!(took_effect > 10 && took_effect + 10 < counts.unknown_writes, "{counts:?}");
}

#[test]
fn crate_and_script_find_falsified_histories() {
    let dir = tempfile::tempdir().unwrap();
    let certificate: Certificate = judged(&run()).certificate.unwrap();
    certificate.save(dir.path().join("certificate.json")).unwrap();
    history(&run()).save(dir.path().join("history.jsonl")).unwrap();
    if script_accepts(dir.path()).is_none() {
        return;
    }
    assert_eq!(script_accepts(dir.path()), Some(true));

    let ways: [(&str, Falsify); 3] = [
        ("a changed read", |operations| changed_read(operations)),
        ("a removed write", |operations| drop(operations.remove(write_that_was_read(operations)))),
        ("two swapped results", |operations| swapped_results(operations)),
    ];
    for (name, falsify) in ways {
        let mut operations = run();
        falsify(&mut operations);
        let judgement = judged(&operations);
        assert_matches!(judgement.verdict, Verdict::Violation(_), "{name}: {judgement}");
        assert_eq!(judgement.certificate, None, "{name}");
        history(&operations).save(dir.path().join("history.jsonl")).unwrap();
        assert_eq!(script_accepts(dir.path()), Some(false), "{name}");
    }
}

/// This test fails for a checker that always passes, and for a checker that never does.
#[test]
fn not_every_history_is_judged_alike() {
    let mut operations = run();
    assert!(judged(&operations).verdict.is_pass());
    swapped_results(&mut operations);
    assert!(!judged(&operations).verdict.is_pass());
}

/// Simulates a recorder that loses one operation in a thousand. If it loses several writes, a read
/// shows at least one of the losses.
#[test]
fn a_history_with_holes_does_not_pass() {
    let noticed = |first: usize| {
        let mut operations = run();
        let mut position = 0;
        operations.retain(|_| {
            position += 1;
            position % 1_000 != first
        });
        !judged(&operations).verdict.is_pass()
    };
    // Losing a read does not change the verdict.
    let times = (0..6).filter(|first| noticed(*first)).count();
    assert!(times > 3, "noticed {times} times of 6");
}

/// If a recorder swaps the call and the return, the operation is invalid. If it swaps the times of
/// two operations, the responses violate real-time order.
#[test]
fn swapped_times_are_noticed() {
    let mut operations = run();
    let Operation { called_ns, returned_ns, .. } = operations[100];
    operations[100].called_ns = returned_ns.unwrap();
    operations[100].returned_ns = Some(called_ns);
    assert!(History::new().push(operations[100].clone()).is_err());

    let mut operations = run();
    let one = 1_000;
    let other = write_that_was_read(&operations);
    let times = |op: &Operation| (op.called_ns, op.returned_ns);
    let early = times(&operations[one]);
    let late = times(&operations[other]);
    assert!(early.1 < Some(late.0), "they are far from each other");
    (operations[other].called_ns, operations[other].returned_ns) = early;
    (operations[one].called_ns, operations[one].returned_ns) = late;
    assert!(!judged(&operations).verdict.is_pass());
}

/// Simulates a client that records a timeout as a failure. If the write took effect after all, its
/// value has no origin.
#[test]
fn an_unknown_outcome_recorded_as_a_failure_is_noticed() {
    let mut operations = run();
    for operation in &mut operations {
        if operation.outcome == Outcome::Unknown {
            operation.outcome = Outcome::Fail;
        }
    }
    let judgement = judged(&operations);
    let Verdict::Violation(violation) = &judgement.verdict else { panic!("{judgement}") };
    assert!(!violation.failed.is_empty(), "{judgement}");
    assert!(judgement.to_string().contains("failed without taking effect"), "{judgement}");
}
