//! The search decides the histories of systems that report no log indexes: long ones, with
//! thousands of unknown writes, and with swaps that do not report the value that they found.

use std::cell::Cell;

use lin_check::{
    Answer, Budget, Call, Found, History, Input, OpId, Operation, Outcome, Output, Process,
    Register, Verdict, check, judge, search,
};
use proptest::prelude::*;
use proptest::test_runner::{RngAlgorithm, TestRng};

use super::random::altered;
use super::support::{history, script};

/// The workload of a run, and the bugs of its system.
#[derive(Clone, Copy, Debug)]
struct Load {
    operations: u64,
    keys: u64,
    clients: u64,
    /// The share of operations without a response, in percent. One in five of them takes effect.
    unknown_percent: u64,
    /// At this step, the system forgets the last writes of each key.
    rollback: Option<u64>,
    /// From this step on, one read returns an old value.
    stale_read: Option<u64>,
}

/// Runs one step every 5 ms, in which a free client puts a unique value, reads, or swaps the last
/// value that it knows. Some operations take long, so that they overlap.
fn run(load: Load, seed: u8) -> Vec<Operation> {
    const STEP_NS: u64 = 5_000_000;
    let mut rng = TestRng::from_seed(RngAlgorithm::ChaCha, &[seed; 32]);
    let mut below = |bound: u64| rng.next_u64() % bound;
    let place = |number: u64| usize::try_from(number).unwrap();
    let mut versions = vec![Vec::<String>::new(); place(load.keys)];
    let mut known = vec![vec![None::<String>; place(load.keys)]; place(load.clients)];
    let mut operations = Vec::new();
    let mut stale_read = load.stale_read;
    for step in 0..load.operations {
        if load.rollback == Some(step) {
            for values in &mut versions {
                values.truncate(values.len().saturating_sub(30));
            }
        }
        let client = step % load.clients;
        let key = place(below(load.keys));
        let value = step.to_string();
        let versions = &mut versions[key];
        let known = &mut known[place(client)][key];
        let (input, mut output) = match below(5) {
            0 | 1 => (Input::Get, Output::Value(versions.last().cloned())),
            2 | 3 => (Input::put(&value), Output::Done),
            _ => {
                let swaps = known.as_ref() == versions.last();
                let output = if swaps { Output::Swapped } else { Output::Differs };
                (Input::cas(known.as_deref(), Some(&value)), output)
            }
        };
        let is_answered = load.unknown_percent <= below(100);
        if is_answered && input == Input::Get && stale_read.take_if(|from| *from <= step).is_some()
        {
            output = Output::Value(versions.iter().rev().nth(30).cloned());
        }
        let writes = matches!(output, Output::Done | Output::Swapped);
        if writes && (is_answered || below(5) == 0) {
            versions.push(value);
        }
        if is_answered && output != Output::Differs {
            *known = versions.last().cloned();
        }
        let now_ns = (step + 100) * STEP_NS;
        let reach_ns = load.clients * STEP_NS / 2;
        operations.push(Operation {
            process: Process(client),
            key: format!("k{key}"),
            input,
            called_ns: now_ns - below(reach_ns),
            returned_ns: Some(now_ns + below(reach_ns)),
            outcome: if is_answered { Outcome::Ok(output) } else { Outcome::Unknown },
            index: None,
            node: None,
            term: None,
        });
    }
    operations
}

const TWO_MINUTES: Load = Load {
    operations: 24_000,
    keys: 8,
    clients: 15,
    unknown_percent: 20,
    rollback: None,
    stale_read: None,
};

/// A twentieth of the budget of a run.
fn budget() -> Budget {
    Budget::steps(1_000_000)
}

#[test]
fn long_history_with_thousands_of_unknown_writes_passes() {
    let judgement = judge(&history(&run(TWO_MINUTES, 1)), budget());
    assert!(judgement.verdict.is_pass(), "{judgement}");
    assert!(judgement.counts.unknown_writes > 2_000, "{judgement}");
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn late_violation_in_a_long_history_has_a_short_explanation() {
    let late = Some(23_000);
    for load in [Load { rollback: late, ..TWO_MINUTES }, Load { stale_read: late, ..TWO_MINUTES }] {
        let verdict = check(&history(&run(load, 2)), budget());
        let Verdict::Violation(violation) = verdict else { panic!("{load:?}: {verdict}") };
        assert!(violation.conflict.len() <= 4, "{violation}");
    }
}

#[test]
fn script_accepts_the_order_of_the_search() {
    let dir = tempfile::tempdir().unwrap();
    let Some(mut script) = script(dir.path()) else { return };
    let mut text = Vec::new();
    history(&run(Load { operations: 1_000, ..TWO_MINUTES }, 3)).write(&mut text).unwrap();
    let text = String::from_utf8(text).unwrap();
    let text = text.replace(r#""unknown"}"#, r#""unknown","error":"timed out"}"#);
    assert!(text.contains(r#""differs""#));
    let history = History::read(text.as_bytes()).unwrap();
    let unknown = history.operations().iter().position(|op| op.outcome == Outcome::Unknown);
    assert_eq!(history.error(OpId(unknown.unwrap())), Some("timed out"));
    std::fs::write(dir.path().join("history"), text).unwrap();
    judge(&history, budget()).certificate.unwrap().save(dir.path().join("proof")).unwrap();
    let output = script.args(["proof", "history"]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

/// The verdict of the search alone, which treats each unknown write by itself.
fn plain_search_passes(operations: &[&Operation]) -> bool {
    let calls = operations.iter().filter(|op| op.outcome != Outcome::Fail).map(|op| {
        let answer = match &op.outcome {
            Outcome::Ok(output) => Some(Answer { output, returned_ns: op.returned_ns.unwrap() }),
            Outcome::Fail | Outcome::Unknown => None,
        };
        Call { input: &op.input, called_ns: op.called_ns, answer }
    });
    let found = search::<Register<'_>>(&calls.collect::<Vec<_>>(), &mut Budget::default());
    assert_ne!(found, Found::GaveUp);
    matches!(found, Found::Linearization(_))
}

/// Short histories with arbitrary responses, mostly unique values, and many unknown writes.
fn arbitrary() -> impl Strategy<Value = Vec<Operation>> {
    let plan = (0..12_u8, 0..4_u64, 0..8_u8, 0..25_u64);
    proptest::collection::vec(plan, 1..13).prop_map(|plans| {
        let operation = |(number, (kind, back, repeats, length_ns)): (u64, (u8, u64, u8, u64))| {
            let earlier = number.checked_sub(back + 1).map(|value| value.to_string());
            let value = if repeats == 0 { number / 2 } else { number }.to_string();
            let swap = Input::cas(earlier.as_deref(), Some(&value));
            let (input, outcome) = match kind {
                0 => (Input::Get, Outcome::Ok(Output::Value(earlier))),
                1 | 2 => (Input::put(value), Outcome::Ok(Output::Done)),
                3 | 4 => (Input::put(value), Outcome::Unknown),
                5 | 6 => (swap, Outcome::Unknown),
                7 if back == 0 => (swap, Outcome::Ok(Output::Swapped)),
                8 if back == 0 => (Input::Delete, Outcome::Unknown),
                _ => (swap, Outcome::Ok(Output::Differs)),
            };
            Operation {
                process: Process(number),
                key: String::from("x"),
                input,
                called_ns: number * 10,
                returned_ns: Some(number * 10 + length_ns / 2),
                outcome,
                index: None,
                node: None,
                term: None,
            }
        };
        (0..).zip(plans).map(operation).collect()
    })
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn reduction_of_unknown_writes_keeps_the_verdict() {
    let passes = Cell::new(0);
    let cases = 10_000;
    let config = ProptestConfig { cases, failure_persistence: None, ..Default::default() };
    proptest!(config, |(mut operations in prop_oneof![9 => arbitrary(), 1 => altered()])| {
        operations.retain(|operation| operation.key == "x");
        let verdict = check(&history(&operations), Budget::default());
        let expected = plain_search_passes(&operations.iter().collect::<Vec<_>>());
        prop_assert_eq!(verdict.is_pass(), expected, "{}", verdict);
        passes.set(passes.get() + u32::from(expected));
        if let Verdict::Violation(violation) = verdict {
            for (position, operation) in operations.iter_mut().enumerate() {
                let is_held = violation.conflict.iter().any(|(op, _)| op.0 == position);
                if !is_held && operation.outcome != Outcome::Fail {
                    operation.outcome = Outcome::Unknown;
                }
            }
            prop_assert!(!plain_search_passes(&operations.iter().collect::<Vec<_>>()), "{}", violation);
        }
    });
    assert!((cases / 10..cases * 9 / 10).contains(&passes.get()), "{passes:?}");
}
