//! Inserts pending writes (those with an unknown outcome) into the log order with a fast greedy
//! algorithm.
//!
//! After a timeout, a write has no log index, and its client does not know whether it took effect.
//! But the responses of other operations can show it. The algorithm replays the completed
//! operations in order. If an operation found a value that no earlier write had left, it inserts a
//! pending write with that value directly before this operation. The latest possible position is as
//! good as any other: the write must have been called before every later operation of the order
//! returned, and the latest position has the fewest later operations. The algorithm omits the
//! writes whose effect no operation saw.
//!
//! If values are unique, the only choice is between unobserved writes. If values repeat, the choice
//! may be wrong. This never yields a false proof, because the final order is verified like any
//! other. [`crate::complete_exact`] then takes over. The algorithm takes O(n log n).

use std::collections::{HashMap, HashSet};

use crate::history::{History, OpId, Operation, Outcome};
use crate::model::Input;
use crate::precondition::Precondition;
use crate::replay::{KeyNumbers, Store};

/// Returns the order of `log_order`, with pending writes inserted where a response shows their
/// effect.
pub(crate) fn complete_greedily(
    history: &History,
    keys: &KeyNumbers<'_>,
    log_order: &[OpId],
) -> Vec<OpId> {
    let operations = history.operations();
    let mut pool = Pool::new(operations, keys, log_order);
    if pool.is_empty() {
        return log_order.to_vec();
    }
    let deadlines = deadlines(operations, log_order);
    let mut store = Store::new(keys);
    let mut order = Vec::with_capacity(log_order.len());
    for (position, (op, deadline_ns)) in log_order.iter().zip(deadlines).enumerate() {
        let operation = &operations[op.0];
        keys.preconditions(*op, operation, |key, precondition| {
            for unknown in pool.satisfy(precondition, key, store.value(key), deadline_ns) {
                let stepped = store.step(unknown, &operations[unknown.0]);
                debug_assert!(stepped, "a write without a response can always take effect");
                order.push(unknown);
            }
        });
        if !store.step(*op, operation) {
            // The replay failed, so this order is not a proof. The verification will report the
            // reason.
            order.extend(&log_order[position..]);
            return order;
        }
        order.push(*op);
    }
    order
}

/// For each position, the earliest return at or after it. An operation that was called later cannot
/// precede this position.
pub(crate) fn deadlines(operations: &[Operation], log_order: &[OpId]) -> Vec<u64> {
    let mut earliest_ns = u64::MAX;
    let mut deadlines: Vec<u64> = log_order
        .iter()
        .rev()
        .map(|op| {
            if let Some((_, returned_ns)) = operations[op.0].response() {
                earliest_ns = earliest_ns.min(returned_ns);
            }
            earliest_ns
        })
        .collect();
    deadlines.reverse();
    deadlines
}

/// Maximum number of equally good candidates that the algorithm considers.
const SCAN_MAX: usize = 64;

/// Maximum number of writes tried per response. This keeps the total running time at O(n log n).
const CHAIN_ATTEMPTS_MAX: usize = 256;

/// The pending writes that are not placed yet.
struct Pool<'h> {
    operations: &'h [Operation],
    /// The pending writes, indexed by key and written value. Each list is in reverse call order.
    writers: HashMap<(usize, Option<&'h str>), Vec<OpId>>,
    /// For each key, the writes whose value no client observed. They can still account for a
    /// response that reveals only that the key existed, or that a compare-and-swap did not match.
    /// Each list is in reverse call order.
    unobserved: HashMap<usize, Vec<OpId>>,
    /// Whether each operation is already placed.
    used: Vec<bool>,
}

impl<'h> Pool<'h> {
    fn new(operations: &'h [Operation], keys: &KeyNumbers<'h>, log_order: &[OpId]) -> Pool<'h> {
        let mut used = vec![true; operations.len()];
        let mut pending: Vec<OpId> = (0..operations.len())
            .map(OpId)
            .filter(|op| operations[op.0].outcome == Outcome::Unknown)
            .filter(|op| operations[op.0].index.is_none())
            .filter(|op| operations[op.0].input.written_value().is_some())
            .collect();
        pending.sort_unstable_by_key(|op| (operations[op.0].called_ns, *op));
        let mut writers: HashMap<_, Vec<OpId>> = HashMap::new();
        for op in pending.iter().rev() {
            if let Some(value) = operations[op.0].input.written_value() {
                writers.entry((keys.key_number(*op), value)).or_default().push(*op);
                used[op.0] = false;
            }
        }
        let needed = needed_values(operations, keys, log_order, &writers);
        let mut unobserved: HashMap<_, Vec<OpId>> = HashMap::new();
        for op in pending.iter().rev() {
            let key = keys.key_number(*op);
            let value = operations[op.0].input.written_value().flatten();
            if value.is_none_or(|value| !needed.contains(&(key, value))) {
                unobserved.entry(key).or_default().push(*op);
            }
        }
        Pool { operations, writers, unobserved, used }
    }

    fn is_empty(&self) -> bool {
        self.writers.is_empty()
    }

    /// Finds writes, called by the deadline, that make the key satisfy the precondition. Returns
    /// them in order, or nothing if none are needed or possible.
    fn satisfy(
        &mut self,
        precondition: Precondition<'h>,
        key: usize,
        current: Option<&'h str>,
        deadline_ns: u64,
    ) -> Vec<OpId> {
        match precondition {
            _ if precondition.allows(current) => Vec::new(),
            Precondition::Exactly(value) => self.chain(key, current, value, deadline_ns),
            Precondition::Anything | Precondition::AnythingBut(_) => {
                self.take_unobserved(key, current, deadline_ns).into_iter().collect()
            }
        }
    }

    /// Finds writes that lead from the current value to the wanted value.
    fn chain(
        &mut self,
        key: usize,
        current: Option<&'h str>,
        target: Option<&'h str>,
        deadline_ns: u64,
    ) -> Vec<OpId> {
        let mut chain = Vec::new();
        let mut attempts_remaining = CHAIN_ATTEMPTS_MAX;
        let goal = Goal { key, current, deadline_ns };
        if !self.extend(&goal, target, &mut chain, &mut attempts_remaining) {
            chain.clear();
        }
        for op in &chain {
            let value = self.operations[op.0].input.written_value().flatten();
            if let Some(list) = self.writers.get_mut(&(key, value)) {
                prune(list, &self.used);
            }
        }
        chain
    }

    /// Extends the chain with a write that sets the key to `target`. The chain is built backwards:
    /// a compare-and-swap takes effect only if the key has the expected value, so it may need
    /// another write before it.
    fn extend(
        &mut self,
        goal: &Goal<'h>,
        target: Option<&'h str>,
        chain: &mut Vec<OpId>,
        attempts_remaining: &mut usize,
    ) -> bool {
        let Goal { key, current, deadline_ns } = *goal;
        let operations = self.operations;
        // Prefers a swap that can take effect on the current value, then writes without a
        // precondition, then swaps that need another write.
        let cost = |op: &OpId| match &operations[op.0].input {
            Input::Cas { expected, .. } if expected.as_deref() == current => 0,
            Input::Cas { .. } => 2,
            _ => 1,
        };
        let list = self.writers.get(&(key, target)).map_or(&[][..], Vec::as_slice);
        let mut options: Vec<OpId> =
            candidates(list, operations, &self.used, deadline_ns).collect();
        options.sort_by_key(cost);
        for op in options {
            if *attempts_remaining == 0 {
                return false;
            }
            *attempts_remaining -= 1;
            self.used[op.0] = true;
            let ready = match &operations[op.0].input {
                Input::Cas { expected, .. } if expected.as_deref() != current => {
                    self.extend(goal, expected.as_deref(), chain, attempts_remaining)
                }
                _ => true,
            };
            if ready {
                chain.push(op);
                return true;
            }
            self.used[op.0] = false;
        }
        false
    }

    /// Takes a pending write that changes the current value to one that no client observed.
    fn take_unobserved(
        &mut self,
        key: usize,
        current: Option<&str>,
        deadline_ns: u64,
    ) -> Option<OpId> {
        let list = self.unobserved.get_mut(&key)?;
        let operations = self.operations;
        let used = &mut self.used;
        prune(list, used);
        let changes = |op: &OpId| match &operations[op.0].input {
            Input::Cas { expected, value } => {
                expected.as_deref() == current && value.as_deref() != current
            }
            input => input.written_value().is_some_and(|value| value != current),
        };
        let op = candidates(list, operations, used, deadline_ns).find(changes)?;
        used[op.0] = true;
        Some(op)
    }
}

/// The start of a chain, and the time by which its writes must have been called.
struct Goal<'h> {
    key: usize,
    current: Option<&'h str>,
    deadline_ns: u64,
}

/// The unused writes of a list that were called by the deadline, in call order.
fn candidates(
    list: &[OpId],
    operations: &[Operation],
    used: &[bool],
    deadline_ns: u64,
) -> impl Iterator<Item = OpId> {
    list.iter()
        .rev()
        .copied()
        .take(SCAN_MAX)
        .take_while(move |op| operations[op.0].called_ns <= deadline_ns)
        .filter(|op| !used[op.0])
}

/// Removes used writes from the end of a list, so that later searches do not look at them again.
fn prune(list: &mut Vec<OpId>, used: &[bool]) {
    while list.last().is_some_and(|op| used[op.0]) {
        list.pop();
    }
}

/// For each key, the values that may have to come from pending writes. These are the values that
/// clients observed, plus the expected value of any pending compare-and-swap that writes a needed
/// value.
fn needed_values<'h>(
    operations: &'h [Operation],
    keys: &KeyNumbers<'h>,
    log_order: &[OpId],
    writers: &HashMap<(usize, Option<&'h str>), Vec<OpId>>,
) -> HashSet<(usize, &'h str)> {
    let mut needed = HashSet::new();
    let mut worklist = Vec::new();
    for op in log_order {
        keys.preconditions(*op, &operations[op.0], |key, precondition| {
            if let Precondition::Exactly(Some(value)) = precondition {
                worklist.push((key, value));
            }
        });
    }
    while let Some((key, value)) = worklist.pop() {
        if !needed.insert((key, value)) {
            continue;
        }
        for op in writers.get(&(key, Some(value))).into_iter().flatten() {
            if let Input::Cas { expected: Some(expected), .. } = &operations[op.0].input {
                worklist.push((key, expected));
            }
        }
    }
    needed
}
