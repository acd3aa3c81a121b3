//! Generates random histories. Some are linearizable by construction, because every operation takes
//! effect at a chosen instant within its interval. The others have randomly altered responses.

use std::collections::BTreeMap;

use lin_check::{Input, Operation, Outcome, Output, Process};
use proptest::prelude::*;
use proptest::sample::{Index, select};

/// The plan of one operation: its input, the time from its call until it takes effect, the time
/// from there until its return, and its fate.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    input: Input,
    key: &'static str,
    before_ns: u64,
    after_ns: u64,
    fate: Fate,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fate {
    Answered,
    TookEffectUnknown,
    NeverHappenedUnknown,
    Failed,
}

pub(crate) fn inputs() -> impl Strategy<Value = Input> {
    let value = || select(vec!["a", "b", "c"]);
    let held = || proptest::option::of(value());
    prop_oneof![
        3 => Just(Input::Get),
        3 => value().prop_map(Input::put),
        1 => Just(Input::Delete),
        2 => (held(), held()).prop_map(|(expected, value)| Input::cas(expected, value)),
    ]
}

/// Like [`plans`], with ranges over both keys.
pub(crate) fn plans_with_ranges() -> impl Strategy<Value = Vec<Plan>> {
    let range = (proptest::option::of(select(vec!["x", "y", "z"])), proptest::option::of(1..3_u32))
        .prop_map(|(end, limit)| Input::Range { end: end.map(String::from), limit });
    plans_of(prop_oneof![3 => inputs(), 1 => range])
}

pub(crate) fn plans() -> impl Strategy<Value = Vec<Plan>> {
    plans_of(inputs())
}

fn plans_of(inputs: impl Strategy<Value = Input>) -> impl Strategy<Value = Vec<Plan>> {
    let fate = prop_oneof![
        8 => Just(Fate::Answered),
        1 => Just(Fate::TookEffectUnknown),
        1 => Just(Fate::NeverHappenedUnknown),
        1 => Just(Fate::Failed),
    ];
    let plan = (inputs, select(vec!["x", "x", "y"]), 0..40_u64, 0..40_u64, fate).prop_map(
        |(input, key, before_ns, after_ns, fate)| Plan { input, key, before_ns, after_ns, fate },
    );
    proptest::collection::vec(plan, 1..25)
}

/// Executes the plans, one every ten nanoseconds. The position of each operation becomes its log
/// index.
pub(crate) fn execute(plans: &[Plan]) -> Vec<Operation> {
    let mut state = Held::new();
    let mut operations = Vec::new();
    for (number, plan) in (1_u64..).zip(plans) {
        let now_ns = 100 + 10 * number;
        let happens = matches!(plan.fate, Fate::Answered | Fate::TookEffectUnknown);
        let output =
            if happens { take_effect(plan.key, &plan.input, &mut state) } else { Output::Done };
        operations.push(Operation {
            process: Process(number),
            key: String::from(plan.key),
            input: plan.input.clone(),
            called_ns: now_ns - plan.before_ns,
            returned_ns: (plan.fate == Fate::Answered).then_some(now_ns + plan.after_ns),
            outcome: match plan.fate {
                Fate::Answered => Outcome::Ok(output),
                Fate::TookEffectUnknown | Fate::NeverHappenedUnknown => Outcome::Unknown,
                Fate::Failed => Outcome::Fail,
            },
            index: happens.then_some(number),
            node: None,
            term: None,
        });
    }
    operations
}

type Held = BTreeMap<&'static str, Option<String>>;

fn take_effect(key: &'static str, input: &Input, store: &mut Held) -> Output {
    if let Input::Range { end, limit } = input {
        let within = |name: &str| key <= name && end.as_deref().is_none_or(|end| name < end);
        let mut found: Vec<(String, String)> = store
            .iter()
            .filter(|(name, _)| within(name))
            .filter_map(|(name, value)| Some((String::from(*name), value.clone()?)))
            .collect();
        let all = found.len();
        found.truncate(limit.map_or(all, |limit| limit as usize));
        return Output::Pairs { complete: found.len() == all, found };
    }
    let held = store.entry(key).or_default();
    let before = held.clone();
    match input {
        Input::Range { .. } => unreachable!("handled above"),
        Input::Get => Output::Value(before),
        Input::Put { value } => {
            *held = Some(value.clone());
            Output::Put { replaced: before.is_some() }
        }
        Input::Delete => {
            *held = None;
            Output::Deleted { existed: before.is_some() }
        }
        Input::Cas { expected, value } if *expected == before => {
            held.clone_from(value);
            Output::Swapped
        }
        Input::Cas { .. } => Output::DiffersFrom(before),
    }
}

/// Replaces some responses by those of other operations of the same type.
fn alter(operations: &mut [Operation], swaps: &[(Index, Index)]) {
    for (one, other) in swaps {
        let one = one.index(operations.len());
        let other = other.index(operations.len());
        let outcome = operations[other].outcome.clone();
        let fits =
            matches!(&outcome, Outcome::Ok(output) if operations[one].input.is_answered_by(output));
        if fits && matches!(operations[one].outcome, Outcome::Ok(_)) {
            operations[one].outcome = outcome;
        }
    }
}

pub(crate) fn altered() -> impl Strategy<Value = Vec<Operation>> {
    (plans(), proptest::collection::vec(any::<(Index, Index)>(), 0..4)).prop_map(
        |(plans, swaps)| {
            let mut operations = execute(&plans);
            alter(&mut operations, &swaps);
            operations
        },
    )
}
