//! Searches for a linearization of each key's operations, and reports any violation.
//!
//! Keys are checked independently: a history is linearizable if and only if each key's history is
//! (Herlihy and Wing, 1990; Horn and Kroening use this to avoid exponential blow-up in "Faster
//! linearizability checking via P-compositionality", 2015). A range read is split into one read per
//! key. The search therefore cannot decide whether it was atomic. A history with range reads can
//! pass only by verifying a witness linearization that covers all keys: see [`Certificate`].

use std::collections::BTreeSet;
use std::fmt;

use crate::certificate::Certificate;
use crate::conflict::{find_conflict, search_weakened};
use crate::history::{History, OpId, Operation, Outcome};
use crate::model::{Input, Output};
use crate::precondition::Precondition;
use crate::reduction::{KeyCall, search_key};
use crate::replay::KeyNumbers;
use crate::search::{Answer, Budget, Call, Found};

/// The verdict on a history.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub enum Verdict {
    /// A valid linearization exists.
    Linearizable,
    /// No valid linearization exists. Contains a counterexample.
    Violation(Violation),
    /// No key shows a violation, but the search could not check everything. This is not a pass.
    Undecided {
        /// The keys whose search ran out of budget.
        keys: Vec<String>,
        /// Number of multi-key operations (range reads). The per-key search cannot check that they
        /// are atomic; that requires a [`Certificate`].
        across: usize,
    },
}

impl Verdict {
    /// Whether the history is proven linearizable.
    pub fn is_pass(&self) -> bool {
        matches!(self, Verdict::Linearizable)
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Verdict::Linearizable => write!(f, "linearizable"),
            Verdict::Violation(violation) => write!(f, "{violation}"),
            Verdict::Undecided { keys, across } => {
                write!(f, "undecided")?;
                if !keys.is_empty() {
                    write!(f, ": the search gave up on {}", keys.join(", "))?;
                }
                match across {
                    0 => Ok(()),
                    _ => write!(f, ": a search cannot check the {across} multi-key reads"),
                }
            }
        }
    }
}

/// Why a history is not linearizable: a key, and the operations on it that contradict each other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The key.
    pub key: String,
    /// The operations that cannot be linearized, regardless of what the other operations on this
    /// key did. Sorted by call time.
    pub conflict: Vec<(OpId, Operation)>,
    /// Other operations that could have written the values observed in `conflict`. They show that
    /// the values did not appear out of thin air. Sorted by call time.
    pub sources: Vec<(OpId, Operation)>,
    /// Failed operations that tried to write the values observed in `conflict`. Sorted by call
    /// time.
    pub failed: Vec<(OpId, Operation)>,
}

/// Maximum number of candidate writes ([`Violation::sources`]) shown in an error message.
const SOURCES_SHOWN_MAX: usize = 8;

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "key {:?} is not linearizable: no order explains these responses:", self.key)?;
        for (_, operation) in &self.conflict {
            write!(f, "\n  {operation}")?;
        }
        if !self.sources.is_empty() {
            write!(f, "\nregardless of whether and when these writes took effect:")?;
        }
        for (_, operation) in self.sources.iter().take(SOURCES_SHOWN_MAX) {
            write!(f, "\n  {operation}")?;
        }
        match self.sources.len().saturating_sub(SOURCES_SHOWN_MAX) {
            0 => Ok(()),
            more => write!(f, "\n  and {more} more"),
        }
    }
}

/// Checks a history without using server-reported log indexes. The budget applies to each key, and
/// again to shrinking the counterexample if there is a violation.
pub fn check(history: &History, budget: Budget) -> Verdict {
    let (verdict, _) = check_with_certificate(history, budget);
    verdict
}

/// Like [`check`], but also returns a certificate if the history is linearizable.
pub(crate) fn check_with_certificate(
    history: &History,
    budget: Budget,
) -> (Verdict, Option<Certificate>) {
    let projected = project_ranges(history);
    let mut by_key = history.by_key();
    for (op, operation) in &projected {
        by_key.entry(&operation.key).or_default().push((*op, operation));
    }

    let mut undecided = Vec::new();
    let mut orders = Vec::new();
    for (key, all) in by_key {
        let operations: Vec<(OpId, &Operation)> = all
            .iter()
            .copied()
            .filter(|(_, operation)| operation.outcome != Outcome::Fail)
            .collect();
        let calls: Vec<_> = operations.iter().map(|(_, operation)| to_call(operation)).collect();
        let op_at = |position: usize| {
            let (op, _) = operations[position];
            op
        };
        let blocked = match search_in_stages(&calls, budget) {
            Found::Linearization(order) => {
                orders.push(order.into_iter().map(op_at).collect());
                continue;
            }
            Found::Nothing { blocked } => blocked,
            Found::GaveUp => {
                undecided.push(String::from(key));
                continue;
            }
        };
        let conflicting = find_conflict(&calls, blocked, budget);
        let conflicting = conflicting.into_iter().map(op_at).collect();
        return (Verdict::Violation(build_violation(key, &all, &conflicting)), None);
    }

    // Even if each key is linearizable, a range may have seen its keys at different instants.
    let range_reads = history.operations().iter().filter(|operation| is_range(operation)).count();
    if !undecided.is_empty() || range_reads > 0 {
        return (Verdict::Undecided { keys: undecided, across: range_reads }, None);
    }
    let certificate = Certificate::merged(history, &orders);
    if let Err(refusal) = certificate.verify(history) {
        panic!("the search found an invalid order: {refusal}");
    }
    (Verdict::Linearizable, Some(certificate))
}

/// The per-call step budget for the first, short search. It is enough for a typical linearizable
/// history.
const TYPICAL_STEPS: u64 = 64;

/// Searches for a linearization of the calls on one key.
///
/// Proving that none exists requires an exhaustive search, which is much faster on a relaxed
/// history, whose responses carry less detail. If a short search is inconclusive, the relaxed
/// history is therefore tried before the whole budget is spent on the original.
fn search_in_stages(calls: &[KeyCall<'_>], mut budget: Budget) -> Found {
    let mut short_budget = budget.at_most(TYPICAL_STEPS * calls.len() as u64);
    match search_key(calls, &mut short_budget) {
        Found::GaveUp => match search_weakened(calls, budget) {
            Some(blocked) => Found::Nothing { blocked },
            None => search_key(calls, &mut budget),
        },
        found => found,
    }
}

/// Whether the operation is a completed range read.
fn is_range(operation: &Operation) -> bool {
    matches!(&operation.outcome, Outcome::Ok(Output::Pairs { .. }))
}

/// Maximum number of reads that are derived from ranges.
const PROJECTED_MAX: usize = 1_000_000;

/// Splits each range read into per-key reads with the same call and return times. If the range
/// reads are linearizable, so are the per-key reads, but the converse does not hold.
fn project_ranges(history: &History) -> Vec<(OpId, Operation)> {
    let mut reads = Vec::new();
    let operations = history.operations();
    if !operations.iter().any(is_range) {
        return reads;
    }
    let keys = KeyNumbers::new(operations);
    for (position, operation) in operations.iter().enumerate() {
        if !is_range(operation) {
            continue;
        }
        let op = OpId(position);
        keys.preconditions(op, operation, |key, precondition| {
            if let Precondition::Exactly(value) = precondition
                && reads.len() < PROJECTED_MAX
            {
                let key = String::from(keys.name(key));
                let outcome = Outcome::Ok(Output::Value(value.map(String::from)));
                reads.push((op, Operation { key, input: Input::Get, outcome, ..*operation }));
            }
        });
    }
    reads
}

fn to_call(operation: &Operation) -> KeyCall<'_> {
    let answer = operation.response().map(|(output, returned_ns)| Answer { output, returned_ns });
    Call { input: &operation.input, called_ns: operation.called_ns, answer }
}

/// Describes the violation: the `conflicting` operations, and the possible origins of the values
/// that they saw.
fn build_violation(
    key: &str,
    operations: &[(OpId, &Operation)],
    conflicting: &BTreeSet<OpId>,
) -> Violation {
    let is_conflicting = |op: &OpId| conflicting.contains(op);
    let readers: Vec<&Operation> = operations
        .iter()
        .filter(|(op, _)| is_conflicting(op))
        .map(|(_, operation)| *operation)
        .collect();
    let is_source = |input: &Input| readers.iter().any(|reader| may_have_written(input, reader));
    let mut violation = Violation {
        key: String::from(key),
        conflict: Vec::new(),
        sources: Vec::new(),
        failed: Vec::new(),
    };
    let mut by_time = operations.to_vec();
    by_time.sort_by_key(|(op, operation)| (operation.called_ns, *op));
    for (op, operation) in by_time {
        let list = match operation.outcome {
            _ if is_conflicting(&op) => &mut violation.conflict,
            _ if !is_source(&operation.input) => continue,
            Outcome::Fail => &mut violation.failed,
            Outcome::Ok(_) | Outcome::Unknown => &mut violation.sources,
        };
        list.push((op, operation.clone()));
    }
    violation
}

/// Whether the reader's value may come from this write.
fn may_have_written(writer: &Input, reader: &Operation) -> bool {
    writer
        .written_value()
        .is_some_and(|value| reader.precondition() == Precondition::Exactly(value))
}
