//! Inserts pending writes (those with an unknown outcome) into the log order by exhaustive search.
//! This is the fallback for [`crate::complete_greedy`].
//!
//! Completed operations keep their log order, so only the pending writes need placing. The search
//! uses a completed operation's position as its timestamp. A pending write may take any position
//! that is not followed by an operation that returned before the write was called. If the search
//! finds no such order, none exists, and the servers' order is wrong. If the budget runs out first,
//! the result is undecided.

use std::collections::BTreeMap;

use crate::complete_greedy::deadlines;
use crate::history::{History, OpId, Operation, Outcome};
use crate::model::{Input, Output, Register};
use crate::replay::KeyNumbers;
use crate::search::{Answer, Budget, Call, Found, search};

/// The search budget per key, in addition to one step per already placed operation.
pub(crate) const STEPS_MAX: u64 = 500_000;

/// Whether inserting pending writes can turn the server-reported order into a valid linearization.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Completion {
    /// The resulting linearization.
    Found(Vec<OpId>),
    /// No placement of the pending writes works, so the server-reported order is wrong.
    Impossible,
    /// The budget ran out, or the history has ranges.
    Undecided,
}

/// Searches for the positions at which to insert the pending writes into `log_order`.
pub(crate) fn complete_exactly(
    history: &History,
    keys: &KeyNumbers<'_>,
    log_order: &[OpId],
    steps_max: u64,
) -> Completion {
    let operations = history.operations();
    let is_single_key = |operation: &Operation| !matches!(operation.input, Input::Range { .. });
    if !operations.iter().all(is_single_key) {
        return Completion::Undecided;
    }

    let mut is_decided = true;
    // For each position in `log_order`: the pending writes to insert there, and then its own
    // operation.
    let mut insertions: Vec<Vec<OpId>> = vec![Vec::new(); log_order.len()];
    for KeyCalls { calls, slots } in by_key(operations, keys, log_order).into_values() {
        if calls.iter().all(|call| call.answer.is_some()) {
            continue;
        }
        let mut budget = Budget::steps(steps_max.saturating_add(calls.len() as u64));
        let order = match search::<Register<'_>>(&calls, &mut budget) {
            Found::Linearization(order) => order,
            Found::Nothing { .. } => return Completion::Impossible,
            Found::GaveUp => {
                // The search on another key may still prove that the order is wrong.
                is_decided = false;
                continue;
            }
        };
        let mut pending = Vec::new();
        for position in order {
            let (op, slot) = slots[position];
            pending.push(op);
            if calls[position].answer.is_some() {
                insertions[slot].append(&mut pending);
            }
        }
    }
    if !is_decided {
        return Completion::Undecided;
    }

    let mut order = Vec::with_capacity(operations.len());
    for (op, inserted) in log_order.iter().zip(insertions) {
        let completed = operations[op.0].response().is_some();
        // Keys without pending writes were not searched, so their operations keep their positions.
        if inserted.is_empty() && completed {
            order.push(*op);
        }
        order.extend(inserted);
    }
    Completion::Found(order)
}

/// The calls on one key.
#[derive(Default)]
struct KeyCalls<'h> {
    calls: Vec<Call<&'h Input, &'h Output>>,
    /// For each call, its operation and its earliest possible position in the order.
    slots: Vec<(OpId, usize)>,
}

/// The calls on each key, with positions in the order instead of times.
fn by_key<'h>(
    operations: &'h [Operation],
    keys: &KeyNumbers<'_>,
    log_order: &[OpId],
) -> BTreeMap<usize, KeyCalls<'h>> {
    let deadlines = deadlines(operations, log_order);
    let mut calls: BTreeMap<usize, KeyCalls<'h>> = BTreeMap::new();
    let mut add = |op: OpId, slot: usize| {
        let operation = &operations[op.0];
        let at = slot as u64;
        let answer = operation.response().map(|(output, _)| Answer { output, returned_ns: at });
        let key_calls = calls.entry(keys.key_number(op)).or_default();
        key_calls.calls.push(Call { input: &operation.input, called_ns: at, answer });
        key_calls.slots.push((op, slot));
    };
    for (slot, op) in log_order.iter().enumerate() {
        if operations[op.0].response().is_some() {
            add(*op, slot);
        }
    }
    for (position, operation) in operations.iter().enumerate() {
        let first = deadlines.partition_point(|deadline_ns| *deadline_ns < operation.called_ns);
        let is_write = !operation.input.is_read();
        if operation.outcome == Outcome::Unknown && is_write && first < log_order.len() {
            add(OpId(position), first);
        }
    }
    calls
}
