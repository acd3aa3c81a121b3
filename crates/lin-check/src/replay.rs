//! Replays operations on the whole store, in sequence.

use std::collections::HashMap;
use std::ops::Range;

use crate::history::{OpId, Operation, Outcome};
use crate::model::{Input, Model, Output, Register};
use crate::precondition::Precondition;

/// The keys of a history, numbered in ascending order, so that a range of keys is a range of
/// numbers.
#[derive(Debug)]
pub(crate) struct KeyNumbers<'h> {
    names: Vec<&'h str>,
    /// The number of each operation's key.
    numbers: Vec<usize>,
}

impl<'h> KeyNumbers<'h> {
    pub(crate) fn new(operations: &'h [Operation]) -> KeyNumbers<'h> {
        let mut known: HashMap<&str, usize> = HashMap::new();
        let mut names: Vec<&str> = Vec::new();
        let mut number = |name: &'h str| {
            *known.entry(name).or_insert_with(|| {
                names.push(name);
                names.len() - 1
            })
        };
        let mut numbers = Vec::with_capacity(operations.len());
        for operation in operations {
            numbers.push(number(&operation.key));
            for (name, _) in pairs(operation) {
                number(name);
            }
        }

        let mut sorted: Vec<usize> = (0..names.len()).collect();
        sorted.sort_unstable_by_key(|first_seen| names[*first_seen]);
        let mut ranks = vec![0; names.len()];
        for (rank, first_seen) in sorted.iter().enumerate() {
            ranks[*first_seen] = rank;
        }
        for number in &mut numbers {
            *number = ranks[*number];
        }
        names.sort_unstable();
        KeyNumbers { names, numbers }
    }

    /// The number of an operation's key.
    pub(crate) fn key_number(&self, op: OpId) -> usize {
        self.numbers[op.0]
    }

    /// Number of keys.
    pub(crate) fn len(&self) -> usize {
        self.names.len()
    }

    /// The name of a key.
    pub(crate) fn name(&self, key: usize) -> &'h str {
        self.names[key]
    }

    /// The keys from `start` up to, but not including, `end`.
    fn span(&self, start: &str, end: Option<&str>) -> Range<usize> {
        let before = |bound: &str| self.names.partition_point(|name| *name < bound);
        let first = before(start);
        first..end.map_or(self.len(), before).max(first)
    }

    /// Reports the values that keys must have had for this response. An incomplete range says
    /// nothing about the keys after the last pair that it returned.
    pub(crate) fn preconditions(
        &self,
        op: OpId,
        operation: &'h Operation,
        mut visit: impl FnMut(usize, Precondition<'h>),
    ) {
        let Input::Range { end, .. } = &operation.input else {
            visit(self.key_number(op), operation.precondition());
            return;
        };
        let Some((Output::Pairs { found, complete }, _)) = operation.response() else {
            return;
        };
        let mut span = self.span(&operation.key, end.as_deref());
        if !complete {
            let last = found.last().map(|(name, _)| name.as_str());
            let seen =
                last.map_or(span.start, |last| self.names.partition_point(|name| *name <= last));
            span.end = seen.clamp(span.start, span.end);
        }
        let mut pairs = found.iter().peekable();
        for key in span {
            let value = pairs.next_if(|(name, _)| name == self.names[key]);
            visit(key, Precondition::Exactly(value.map(|(_, value)| value.as_str())));
        }
    }
}

/// The pairs that a range returned.
fn pairs(operation: &Operation) -> &[(String, String)] {
    match &operation.outcome {
        Outcome::Ok(Output::Pairs { found, .. }) => found,
        Outcome::Ok(_) | Outcome::Fail | Outcome::Unknown => &[],
    }
}

/// The values of all keys.
#[derive(Debug)]
pub(crate) struct Store<'k, 'h> {
    keys: &'k KeyNumbers<'h>,
    values: Vec<Option<&'h str>>,
}

impl<'k, 'h> Store<'k, 'h> {
    /// Creates an empty store.
    pub(crate) fn new(keys: &'k KeyNumbers<'h>) -> Store<'k, 'h> {
        Store { keys, values: vec![None; keys.len()] }
    }

    /// The value of a key.
    pub(crate) fn value(&self, key: usize) -> Option<&'h str> {
        self.values[key]
    }

    /// Applies the operation. If its response is impossible in this state, returns `false` and
    /// changes nothing.
    #[must_use]
    pub(crate) fn step(&mut self, op: OpId, operation: &'h Operation) -> bool {
        let output = operation.response().map(|(output, _)| output);
        if let Input::Range { end, limit } = &operation.input {
            let span = self.keys.span(&operation.key, end.as_deref());
            return output.is_none_or(|output| self.matches_range(span, *limit, output));
        }
        let value = &mut self.values[self.keys.key_number(op)];
        match Register::step(value, &&operation.input, output.as_ref()) {
            Some(after) => {
                *value = after;
                true
            }
            None => false,
        }
    }

    /// Whether a range over these keys could return this output in the current state.
    fn matches_range(&self, span: Range<usize>, limit: Option<u32>, output: &Output) -> bool {
        let Output::Pairs { found, complete } = output else { return false };
        let mut current = span.filter_map(|key| Some((self.keys.name(key), self.values[key]?)));
        let all_match = found
            .iter()
            .all(|(name, value)| current.next() == Some((name.as_str(), value.as_str())));
        let is_within_limit = limit.is_none_or(|limit| found.len() <= limit as usize);
        let is_last = current.next().is_none();
        let makes_progress = is_last || !found.is_empty();
        all_match && is_within_limit && is_last == *complete && makes_progress
    }
}
