//! A history: the operations of all clients, each with its call, its return and its outcome.
//!
//! Intervals are closed: if one operation returns at the instant another is called, they overlap.
//! This tolerates coarse clocks, but the checkers then accept either order. The recorder
//! ([`History::invoke`] and the other methods) avoids this loss of precision: its methods are
//! called in event order, and it keeps equal timestamps a nanosecond apart.
//!
//! A process has at most one operation in flight. The checkers do not rely on this; it only makes
//! reports easier to read.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::model::{Input, Output};

/// A client thread, with at most one operation in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Process(pub u64);

/// Identifies an operation by its position in the history, from 0. The lines of a history file have
/// the same order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct OpId(pub usize);

/// The outcome of an operation, as far as its client knows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Outcome {
    /// The operation took effect, and the client received this response.
    Ok(Output),
    /// The operation never took effect and never will. A timeout does not guarantee this.
    Fail,
    /// The operation may have taken effect, may do so later, or never will. This is the outcome
    /// after a timeout or a broken connection, and of operations still in flight when the recording
    /// stopped.
    Unknown,
}

/// One operation of one process on one key, or on a range of keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Operation {
    /// The process that called the operation.
    pub process: Process,
    /// The key of the operation, or the first key of a range.
    pub key: String,
    /// The requested operation.
    pub input: Input,
    /// Time of the call: before the client sent the first byte, on a clock that all processes
    /// share.
    pub called_ns: u64,
    /// Time at which the client learned the outcome or gave up, never before the call. If the
    /// outcome is unknown, the operation may also take effect after this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub returned_ns: Option<u64>,
    /// The outcome.
    pub outcome: Outcome,
    /// The log index at which the operation took effect, according to the servers. This is a hint
    /// that the checkers verify before they use it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index: Option<u64>,
    /// The node that responded. Informational only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<u64>,
    /// The term of the node that responded. Informational only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub term: Option<u64>,
}

/// Why an operation is invalid, independently of the other operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Malformed {
    /// The operation has a response, but no return time.
    #[error("an operation with a response needs the field `returned_ns`")]
    NoReturn,
    /// The operation returned before it was called.
    #[error("the operation returned at {returned_ns}, before it was called at {called_ns}")]
    ReturnsBeforeCall {
        /// Time of the call.
        called_ns: u64,
        /// Time of the return.
        returned_ns: u64,
    },
    /// The response does not match the operation type.
    #[error("the response does not match the operation type")]
    WrongAnswer,
}

impl Operation {
    /// Checks whether the operation is valid on its own.
    pub fn validate(&self) -> Result<(), Malformed> {
        if let Some(returned_ns) = self.returned_ns
            && returned_ns < self.called_ns
        {
            return Err(Malformed::ReturnsBeforeCall { called_ns: self.called_ns, returned_ns });
        }
        match &self.outcome {
            Outcome::Ok(_) if self.returned_ns.is_none() => Err(Malformed::NoReturn),
            Outcome::Ok(output) if !self.input.is_answered_by(output) => {
                Err(Malformed::WrongAnswer)
            }
            Outcome::Ok(_) | Outcome::Fail | Outcome::Unknown => Ok(()),
        }
    }

    /// The key's value after this operation, if the operation definitely changed the key.
    #[expect(clippy::option_option, reason = "nothing written, or no value left")]
    pub(crate) fn value_after(&self) -> Option<Option<&str>> {
        match &self.outcome {
            Outcome::Ok(
                Output::Done | Output::Put { .. } | Output::Deleted { .. } | Output::Swapped,
            ) => self.input.written_value(),
            Outcome::Ok(_) | Outcome::Fail | Outcome::Unknown => None,
        }
    }

    /// Whether the operation definitely changed nothing: it was a read, or its response says that
    /// it had no effect.
    pub(crate) fn changed_nothing(&self) -> bool {
        let not_found = Output::Deleted { existed: false };
        match &self.outcome {
            Outcome::Ok(Output::Differs | Output::DiffersFrom(_)) => true,
            Outcome::Ok(output) if *output == not_found => true,
            Outcome::Ok(_) | Outcome::Fail | Outcome::Unknown => self.input.is_read(),
        }
    }

    /// The response and the time of the return, if the operation completed.
    pub(crate) fn response(&self) -> Option<(&Output, u64)> {
        match (&self.outcome, self.returned_ns) {
            (Outcome::Ok(output), Some(returned_ns)) => Some((output, returned_ns)),
            _ => None,
        }
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let called = Seconds(self.called_ns);
        write!(f, "process {} {} -> ", self.process.0, self.input)?;
        match (&self.outcome, self.returned_ns) {
            (Outcome::Ok(output), Some(returned)) => {
                write!(f, "{output}, from {called} to {}", Seconds(returned))
            }
            (Outcome::Ok(output), None) => write!(f, "{output}, from {called}"),
            (Outcome::Fail, _) => write!(f, "failed, from {called}"),
            (Outcome::Unknown, _) => write!(f, "unknown, from {called}"),
        }
    }
}

/// Shows an instant in seconds, exact to the nanosecond, without trailing zeros.
pub(crate) struct Seconds(pub(crate) u64);

impl fmt::Display for Seconds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let exact = exact_seconds(self.0);
        write!(f, "{}s", exact.trim_end_matches('0').trim_end_matches('.'))
    }
}

/// Seconds with nine decimal places.
pub(crate) fn exact_seconds(nanos: u64) -> String {
    format!("{}.{:09}", nanos / 1_000_000_000, nanos % 1_000_000_000)
}

/// The operations of all processes on all keys.
///
/// The times passed to the recording methods may repeat and may even go backwards, because only the
/// order of the calls to the recorder counts. If threads share a recorder, they must hold a lock:
/// record the call before the request is sent, and the return after the response has arrived.
#[derive(Clone, Debug, Default)]
pub struct History {
    operations: Vec<Operation>,
    /// For each busy process, its operation in flight.
    in_flight: BTreeMap<Process, OpId>,
    /// The errors that clients reported for operations without a response.
    pub(crate) errors: BTreeMap<OpId, String>,
    /// The latest recorded instant.
    latest_ns: u64,
}

impl History {
    /// Creates an empty history.
    pub fn new() -> History {
        History::default()
    }

    /// Records that `process` calls an operation. The outcome stays unknown until the process
    /// records it.
    ///
    /// Panics if the process already has an operation in flight.
    pub fn invoke(
        &mut self,
        process: Process,
        key: impl Into<String>,
        input: Input,
        now_ns: u64,
    ) -> OpId {
        let op = OpId(self.operations.len());
        if let Some(busy) = self.in_flight.insert(process, op) {
            panic!("process {} calls {op:?} while {busy:?} is in flight", process.0);
        }
        let called_ns = self.next_timestamp(now_ns);
        self.operations.push(Operation {
            process,
            key: key.into(),
            input,
            called_ns,
            returned_ns: None,
            outcome: Outcome::Unknown,
            index: None,
            node: None,
            term: None,
        });
        op
    }

    /// Records that the operation took effect and returned `output`.
    ///
    /// Panics if the operation is not in flight, or if `output` does not match its type.
    pub fn ok(&mut self, op: OpId, output: Output, now_ns: u64) {
        self.remove_in_flight(op);
        let returned_ns = self.next_timestamp(now_ns);
        let operation = &mut self.operations[op.0];
        operation.returned_ns = Some(returned_ns);
        operation.outcome = Outcome::Ok(output);
        if let Err(malformed) = operation.validate() {
            panic!("{op:?} ({operation}): {malformed}");
        }
    }

    /// Records that the operation never takes effect. Panics if the operation is not in flight.
    pub fn fail(&mut self, op: OpId) {
        self.remove_in_flight(op);
        self.operations[op.0].outcome = Outcome::Fail;
    }

    /// Records that the client gave up on the operation, which may still take effect. The process
    /// may then call another operation. Panics if the operation is not in flight.
    pub fn unknown(&mut self, op: OpId) {
        self.remove_in_flight(op);
    }

    /// Records the log index at which the operation took effect according to the servers. For a
    /// read this is the index of the last write that the read could see. Only [`crate::certify`]
    /// uses the index.
    pub fn place(&mut self, op: OpId, index: u64) {
        self.operations[op.0].index = Some(index);
    }

    /// Records the node that responded, and its term.
    pub fn answered_by(&mut self, op: OpId, node: u64, term: u64) {
        let operation = &mut self.operations[op.0];
        operation.node = Some(node);
        operation.term = Some(term);
    }

    /// Adds a complete operation without changing its times. Use this for histories that were
    /// recorded elsewhere.
    pub fn push(&mut self, operation: Operation) -> Result<OpId, Malformed> {
        operation.validate()?;
        let ended_ns = operation.returned_ns.unwrap_or(operation.called_ns);
        self.latest_ns = self.latest_ns.max(ended_ns);
        self.operations.push(operation);
        Ok(OpId(self.operations.len() - 1))
    }

    /// All operations in recording order. [`OpId`] indexes this slice.
    pub fn operations(&self) -> &[Operation] {
        &self.operations
    }

    /// The error that the client reported.
    pub fn error(&self, op: OpId) -> Option<&str> {
        self.errors.get(&op).map(String::as_str)
    }

    /// Groups the operations by key, and keeps their order. Omits ranges, because they read several
    /// keys.
    pub(crate) fn by_key(&self) -> BTreeMap<&str, Vec<(OpId, &Operation)>> {
        let mut keys: BTreeMap<&str, Vec<(OpId, &Operation)>> = BTreeMap::new();
        for (position, operation) in self.operations.iter().enumerate() {
            if matches!(operation.input, Input::Range { .. }) {
                continue;
            }
            keys.entry(&operation.key).or_default().push((OpId(position), operation));
        }
        keys
    }

    /// Marks `op` as no longer in flight.
    fn remove_in_flight(&mut self, op: OpId) {
        let process = self.operations[op.0].process;
        let ended = self.in_flight.remove(&process);
        assert_eq!(ended, Some(op), "process {} has another operation in flight", process.0);
    }

    /// Returns a strictly increasing timestamp, so that times follow the order of the recorder
    /// calls.
    fn next_timestamp(&mut self, now_ns: u64) -> u64 {
        let next_ns = if self.operations.is_empty() {
            0
        } else {
            self.latest_ns.checked_add(1).expect("584 years of nanoseconds fit")
        };
        self.latest_ns = next_ns.max(now_ns);
        self.latest_ns
    }
}
