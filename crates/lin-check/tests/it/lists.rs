//! The list-append checker agrees with the general search and the script, and reports the offending
//! values.

use std::cell::Cell;

use lin_check::list::{
    Anomaly, ListFindings, ListHistory, ListInput, ListOperation, ListOutcome, ListOutput,
};
use lin_check::{Answer, Budget, Call, Certificate, Found, Model, OpId, Process, search};
use proptest::prelude::*;
use proptest::sample::Index;

use super::support::script;

const DONE: ListOutcome = ListOutcome::Ok(ListOutput::Done);

fn append(value: &str, called_ns: u64, returned_ns: u64, outcome: ListOutcome) -> ListOperation {
    ListOperation {
        process: Process(1),
        input: ListInput::Append { value: value.to_owned() },
        called_ns,
        returned_ns,
        outcome,
        node: None,
        error: None,
    }
}

fn list(node: u64, values: Vec<String>) -> ListOperation {
    let outcome = ListOutcome::Ok(ListOutput::Values(values));
    ListOperation { input: ListInput::List, node: Some(node), ..append("", 900, 901, outcome) }
}

fn history(operations: Vec<ListOperation>) -> ListHistory {
    let mut history = ListHistory::default();
    for operation in operations {
        history.push(operation).unwrap();
    }
    history
}

/// `a`, `b` and `c` are acknowledged one after another, `u` is unknown and `f` failed. Each text is
/// the list of a node.
fn example(lists: &[&str]) -> ListHistory {
    let mut operations = vec![
        append("a", 10, 11, DONE),
        append("u", 12, 13, ListOutcome::Unknown),
        append("f", 14, 15, ListOutcome::Fail),
        append("b", 20, 21, DONE),
        append("c", 30, 31, DONE),
    ];
    let words = |text: &str| text.split_whitespace().map(String::from).collect();
    operations.extend((1..).zip(lists).map(|(node, text)| list(node, words(text))));
    history(operations)
}

fn anomalies(found: &ListFindings) -> [String; 6] {
    let ListFindings { lost, twice, invented, misplaced, diverged, unequal, .. } = found;
    [lost, twice, invented, misplaced, diverged, unequal].map(Anomaly::named)
}

#[test]
fn each_anomaly_names_its_values() {
    let table: [(&[&str], [&str; 6]); 8] = [
        (&["c"], ["a, b", "", "", "", "", ""]),
        (&["a b a c"], ["", "a", "", "", "", ""]),
        (&["a b x c"], ["", "", "x", "", "", ""]),
        (&["b a c"], ["", "", "", "a", "", ""]),
        (&["u a b c"], ["", "", "", "a", "", ""]),
        (&["a u", "a b c"], ["", "", "", "", "u", "u"]),
        (&["a b u", "a c"], ["b", "", "", "", "c", "c"]),
        (&["a probe-1", "a probe-2 b c"], ["", "", "", "", "", "probe-1"]),
    ];
    for (lists, expected) in table {
        let found = example(lists).check();
        assert_eq!(anomalies(&found), expected, "{lists:?}");
        assert_eq!(found.certificate, None, "{lists:?}");
    }
}

#[test]
fn lagging_node_late_unknown_append_and_probes_pass() {
    let found = example(&["", "a probe-1 probe-1", "a probe-1 probe-1 b c u"]).check();
    assert_eq!(found.certificate.unwrap().order, [5, 0, 6, 3, 4, 1, 7].map(OpId));
    assert_eq!((found.acknowledged, found.took_effect), (3, 1));
}

#[test]
fn value_missing_at_the_end_is_neither_lost_nor_a_pass() {
    for (lists, unconfirmed) in [(&["a b", "a"][..], 1), (&["a probe-1"], 2), (&[], 3)] {
        let found = example(lists).check();
        assert_eq!((found.violation(), found.unconfirmed), (None, unconfirmed));
        assert_eq!(found.certificate, None);
    }
}

#[test]
fn failed_value_in_a_list_is_neither_a_violation_nor_a_pass() {
    let found = example(&["a f b c"]).check();
    assert_eq!((found.violation(), &found.certificate), (None, &None));
    assert_eq!(found.failed, [OpId(2)].into());
}

#[test]
fn ambiguous_or_malformed_operation_is_rejected() {
    let wrong_answer = ListOutcome::Ok(ListOutput::Values(Vec::new()));
    for operation in [
        append("a", 1, 2, DONE),
        append("probe-1", 1, 2, DONE),
        append("x", 2, 1, DONE),
        append("x", 1, 2, wrong_answer),
    ] {
        assert!(example(&[]).push(operation.clone()).is_err(), "{operation:?}");
    }
}

#[test]
fn script_accepts_only_an_order_that_the_lists_confirm() {
    let dir = tempfile::tempdir().unwrap();
    let code = |lists: &[&str], order: &[usize]| {
        let history = example(lists);
        let lines = history.operations().iter().map(|op| serde_json::to_string(op).unwrap() + "\n");
        std::fs::write(dir.path().join("history"), lines.collect::<String>()).unwrap();
        let order = order.iter().copied().map(OpId).collect();
        Certificate { order }.save(dir.path().join("proof")).unwrap();
        script(dir.path())?.args(["proof", "history"]).output().unwrap().status.code()
    };
    let Some(good) = code(&["", "a probe-1", "a probe-1 b c u"], &[5, 0, 6, 3, 4, 1, 7]) else {
        return;
    };
    assert_eq!(good, 0);
    let table: [(&[&str], &[usize]); 6] = [
        (&["a b"], &[0, 3, 5, 4]),
        (&["a c"], &[0, 4, 5]),
        (&["b a c"], &[3, 0, 4, 5]),
        (&["a b c c"], &[0, 3, 4, 5]),
        (&["a f b c"], &[0, 2, 3, 4, 5]),
        (&["a probe-1", "a probe-2 b c"], &[0, 5, 3, 4, 6]),
    ];
    for (lists, order) in table {
        assert_eq!(code(lists, order), Some(5), "{lists:?}");
    }
}

/// The sequential specification of a list.
struct Sequence;

impl Model for Sequence {
    type State = Vec<String>;
    type Input = ListInput;
    type Output = ListOutput;

    fn initial() -> Vec<String> {
        Vec::new()
    }

    fn step(
        state: &Vec<String>,
        input: &ListInput,
        output: Option<&ListOutput>,
    ) -> Option<Vec<String>> {
        match (input, output) {
            (ListInput::Append { value }, _) => {
                Some([&state[..], std::slice::from_ref(value)].concat())
            }
            (_, Some(ListOutput::Values(values))) if values != state => None,
            _ => Some(state.clone()),
        }
    }

    fn is_read(input: &ListInput) -> bool {
        *input == ListInput::List
    }
}

/// The verdict of the general search, if lists may show any earlier state and failed appends count
/// as unknown.
fn is_linearizable(history: &ListHistory) -> bool {
    let call = |op: &ListOperation| Call {
        input: op.input.clone(),
        called_ns: if op.input == ListInput::List { 0 } else { op.called_ns },
        answer: match op.outcome.clone() {
            ListOutcome::Ok(output) => Some(Answer { output, returned_ns: op.returned_ns }),
            ListOutcome::Fail | ListOutcome::Unknown => None,
        },
    };
    let calls: Vec<_> = history.operations().iter().map(call).collect();
    let found = search::<Sequence>(&calls, &mut Budget::default());
    assert_ne!(found, Found::GaveUp);
    matches!(found, Found::Linearization(_))
}

/// Up to six overlapping appends, and prefixes of their order, some of them with one change.
fn histories() -> impl Strategy<Value = ListHistory> {
    let appends = proptest::collection::vec((0..25_u64, 0..25_u64, 0..8_u8), 1..7);
    let lists = proptest::collection::vec((any::<[Index; 3]>(), 0..10_u8, 0..8_u8), 1..4);
    (appends, lists).prop_map(|(appends, lists)| {
        let mut operations = Vec::new();
        let mut applied = Vec::new();
        for (number, (before_ns, after_ns, fate)) in (10_u64..).zip(appends) {
            let outcome = match fate {
                0 | 1 => ListOutcome::Unknown,
                2 => ListOutcome::Fail,
                _ => DONE,
            };
            let value = number.to_string();
            let now_ns = number * 10;
            operations.push(append(&value, now_ns - before_ns, now_ns + after_ns, outcome));
            if fate != 0 {
                applied.push(value);
            }
        }
        for (node, ([length, one, other], change, early)) in (1..).zip(lists) {
            let mut values = applied.clone();
            let count = values.len();
            match change {
                0 if count > 0 => values.swap(one.index(count), other.index(count)),
                1 if count > 0 => drop(values.remove(one.index(count))),
                2 => values.insert(one.index(count + 1), (10 + other.index(7)).to_string()),
                3..6 => values.truncate(length.index(count + 1)),
                _ => (),
            }
            let at_ns = if early == 0 { 120 } else { 900 };
            operations.push(ListOperation {
                called_ns: at_ns,
                returned_ns: at_ns,
                ..list(node, values)
            });
        }
        history(operations)
    })
}

#[test]
fn violations_are_those_of_the_general_search() {
    let violations = Cell::new(0);
    let cases = 3_000;
    let config = ProptestConfig { cases, failure_persistence: None, ..Default::default() };
    proptest!(config, |(history in histories())| {
        let found = history.check();
        prop_assert_eq!(found.violation().is_none(), is_linearizable(&history), "{:?}", found);
        violations.set(violations.get() + u32::from(found.violation().is_some()));
    });
    assert!((cases / 10..cases * 9 / 10).contains(&violations.get()), "{violations:?}");
}
