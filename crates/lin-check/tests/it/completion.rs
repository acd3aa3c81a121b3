//! Pending writes are placed in the certificate based on the responses to other operations. The
//! first tests are small examples. The rest are random runs with many pending writes and unique
//! values, as from a load generator. Such runs must always pass without a search.

use std::collections::BTreeMap;

use lin_check::{History, Input, OpId, Operation, Outcome, Output, Process, certify};
use proptest::prelude::*;
use proptest::sample::{Index, select};

use super::support::history;

fn value(value: Option<&str>) -> Output {
    Output::Value(value.map(String::from))
}

/// A history of one key, with an operation every ten nanoseconds.
#[derive(Default)]
struct Story {
    history: History,
    now_ns: u64,
}

impl Story {
    /// Records an operation with its response and its log index.
    fn completed(&mut self, input: Input, output: Output, index: u64) -> OpId {
        let op = self.pending(input);
        self.history.ok(op, output, self.now_ns + 5);
        self.history.place(op, index);
        op
    }

    /// Records an operation that is still in flight when the recording stops.
    fn pending(&mut self, input: Input) -> OpId {
        self.now_ns += 10;
        self.history.invoke(Process(self.now_ns), "x", input, self.now_ns)
    }

    fn is_proven_by(&self, order: &[OpId]) {
        assert_eq!(certify(&self.history).map(|proof| proof.order).as_deref(), Ok(order));
    }
}

#[test]
fn pending_write_precedes_its_first_observer() {
    let mut story = Story::default();
    let lost = story.pending(Input::put("lost"));
    let late = story.pending(Input::put("late"));
    let before = story.completed(Input::put("a"), Output::Done, 1);
    let reads = story.completed(Input::Get, value(Some("a")), 1);
    let sees = story.completed(Input::Get, value(Some("late")), 4);
    let second_read = story.completed(Input::Get, value(Some("late")), 4);
    story.is_proven_by(&[before, reads, late, sees, second_read]);
    assert_eq!(story.history.operations()[lost.0].outcome, Outcome::Unknown);
}

#[test]
fn chain_of_pending_swaps_is_resolved() {
    let mut story = Story::default();
    let third = story.pending(Input::cas(Some("b"), Some("c")));
    let second = story.pending(Input::cas(Some("a"), Some("b")));
    let first = story.pending(Input::put("a"));
    let without_effect = story.pending(Input::cas(Some("z"), Some("y")));
    let swap = story.completed(Input::cas(Some("c"), Some("d")), Output::Swapped, 9);
    story.is_proven_by(&[first, second, third, swap]);
    assert_eq!(story.history.operations()[without_effect.0].index, None);
}

#[test]
fn pending_delete_is_inferred_from_a_missing_value() {
    let mut story = Story::default();
    let put = story.completed(Input::put("a"), Output::Put { replaced: false }, 1);
    let delete = story.pending(Input::Delete);
    let unused = story.pending(Input::Delete);
    let gone = story.completed(Input::Delete, Output::Deleted { existed: false }, 5);
    let swap = story.completed(Input::cas(None, Some("b")), Output::Swapped, 6);
    let remove = story.pending(Input::cas(Some("b"), None));
    let other = story.completed(Input::cas(Some("b"), Some("c")), Output::DiffersFrom(None), 8);
    story.is_proven_by(&[put, delete, gone, swap, remove, other]);
    assert_eq!(story.history.operations()[unused.0].outcome, Outcome::Unknown);
}

#[test]
fn unobserved_write_explains_a_replaced_value() {
    let mut story = Story::default();
    let seen = story.pending(Input::put("seen"));
    let spare = story.pending(Input::put("spare"));
    let over = story.completed(Input::put("a"), Output::Put { replaced: true }, 3);
    let get = story.completed(Input::Get, value(Some("seen")), 5);
    story.is_proven_by(&[spare, over, seen, get]);
}

#[test]
fn write_called_after_a_read_does_not_explain_it() {
    let mut story = Story::default();
    story.completed(Input::Get, value(Some("a")), 4);
    story.pending(Input::put("a"));
    assert!(certify(&story.history).is_err());
}

#[derive(Clone, Debug)]
struct Step {
    kind: u8,
    key: &'static str,
    /// Whether a swap expects the current value.
    fits: bool,
    completed: bool,
    takes_effect: bool,
    before_ns: u64,
    after_ns: u64,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let flags = (select(vec!["x", "y"]), any::<bool>(), 0..3_u8, any::<bool>());
    let step = (0..9_u8, flags, 0..60_u64, 0..60_u64).prop_map(
        |(kind, (key, fits, completed, takes_effect), before_ns, after_ns)| Step {
            kind,
            key,
            fits,
            completed: completed > 0,
            takes_effect,
            before_ns,
            after_ns,
        },
    );
    proptest::collection::vec(step, 1..80)
}

/// Executes the steps. Every write has a unique value. Pending operations have no log index.
fn run(steps: &[Step]) -> Vec<Operation> {
    let mut held = BTreeMap::<&str, Option<String>>::new();
    let mut operations = Vec::new();
    for (number, step) in (1_u64..).zip(steps) {
        let now_ns = 1000 + 10 * number;
        let state = held.entry(step.key).or_default();
        let fresh = Some(format!("v{number}"));
        let expected = if step.fits { state.clone() } else { Some(String::from("v0")) };
        let (input, output, after) = match step.kind {
            0..=2 => (Input::Get, Output::Value(state.clone()), state.clone()),
            3 => (Input::put(format!("v{number}")), Output::Done, fresh),
            4 => {
                let output = Output::Put { replaced: state.is_some() };
                (Input::put(format!("v{number}")), output, fresh)
            }
            5 => (Input::Delete, Output::Deleted { existed: state.is_some() }, None),
            kind => {
                let value = if kind == 6 { None } else { fresh };
                let (output, after) = match (expected == *state, kind) {
                    (true, _) => (Output::Swapped, value.clone()),
                    (false, 7) => (Output::Differs, state.clone()),
                    (false, _) => (Output::DiffersFrom(state.clone()), state.clone()),
                };
                (Input::Cas { expected, value }, output, after)
            }
        };
        if step.completed || step.takes_effect {
            *state = after;
        }
        operations.push(Operation {
            process: Process(number),
            key: String::from(step.key),
            input,
            called_ns: now_ns - step.before_ns,
            returned_ns: Some(now_ns + step.after_ns),
            outcome: if step.completed { Outcome::Ok(output) } else { Outcome::Unknown },
            index: step.completed.then_some(number),
            node: None,
            term: None,
        });
    }
    operations
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 3_000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn legal_history_is_proven_without_a_search(steps in steps()) {
        let history = history(&run(&steps));
        let proof = certify(&history);
        prop_assert!(proof.is_ok(), "{:?}", proof);
        prop_assert_eq!(proof.unwrap().verify(&history), Ok(()));
    }

    #[test]
    fn a_value_that_nobody_wrote_is_never_explained(steps in steps(), one in any::<Index>()) {
        let mut operations = run(&steps);
        let one = one.index(operations.len());
        if operations[one].input == Input::Get && operations[one].index.is_some() {
            operations[one].outcome = Outcome::Ok(value(Some("v0")));
            prop_assert!(certify(&history(&operations)).is_err());
        }
    }
}
