//! Checks list-append histories on one replicated list.
//!
//! Clients append unique values. At the end, each node lists the values that it has applied. A node
//! may lag, so its list may show any earlier state. The lists reveal the order of the appends, so
//! no search is needed.
//!
//! ```text
//! {"process":1,"input":{"append":{"value":"a"}},"called_ns":1,"returned_ns":2,"outcome":{"ok":"done"}}
//! {"process":1,"input":"list","called_ns":3,"returned_ns":4,"outcome":{"ok":{"values":["a"]}},"node":1}
//! ```

mod findings;

use std::collections::HashMap;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;

use serde::{Deserialize, Serialize};

pub use self::findings::{Anomaly, ListFindings};
use crate::history::{History, Malformed, OpId, Operation, Outcome, Process};
use crate::model::{Input, Output};

/// Appends with this prefix are not recorded. They are only used to compare the nodes.
pub const PROBE_PREFIX: &str = "probe-";

/// An append, or the final list of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListOperation {
    /// The process that called the operation.
    pub process: Process,
    /// The request.
    pub input: ListInput,
    /// Time of the call.
    pub called_ns: u64,
    /// Time at which the client learned the outcome or gave up.
    pub returned_ns: u64,
    /// The outcome.
    pub outcome: ListOutcome,
    /// The node that received the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<u64>,
    /// The client's error, if there was no response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// A request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum ListInput {
    /// Add a value at the end of the list.
    Append {
        /// The value, which is unique.
        value: String,
    },
    /// Read the values that one node has applied.
    List,
}

/// The outcome of a request, as in [`Outcome`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ListOutcome {
    /// The operation took effect, and the client received this response.
    Ok(ListOutput),
    /// The operation never takes effect.
    Fail,
    /// The operation may take effect at any time after its call.
    Unknown,
}

/// A response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ListOutput {
    /// The value was appended.
    Done,
    /// The values of the node, in order.
    Values(Vec<String>),
}

/// Why an operation cannot be added to a history.
#[derive(Debug, thiserror::Error)]
pub enum ListError {
    /// The operation is invalid on its own.
    #[error(transparent)]
    Malformed(#[from] Malformed),
    /// The value is a duplicate or looks like a probe, so it does not identify a single append.
    #[error("the value {0:?} is not unique, or starts with `{PROBE_PREFIX}`")]
    Ambiguous(String),
}

/// The appends of all clients, and the final lists of the nodes.
#[derive(Clone, Debug, Default)]
pub struct ListHistory {
    operations: Vec<ListOperation>,
    /// Maps each value to the operation that appended it.
    appends: HashMap<String, OpId>,
}

impl ListHistory {
    /// Whether the file starts with an operation on a list.
    pub fn is_in(path: &Path) -> bool {
        let Ok(file) = File::open(path) else { return false };
        let mut lines = BufReader::new(file).lines().map_while(Result::ok);
        let first = lines.find(|line| !line.trim().is_empty());
        first.is_some_and(|line| serde_json::from_str::<ListOperation>(&line).is_ok())
    }

    /// Reads a file of JSON lines.
    pub fn load(path: impl AsRef<Path>) -> Result<ListHistory, String> {
        let path = path.as_ref();
        let file = File::open(path).map_err(|error| error.to_string());
        file.and_then(|file| ListHistory::read(BufReader::new(file)))
            .map_err(|error| format!("{}: {error}", path.display()))
    }

    /// Reads JSON lines, and skips blank lines.
    pub fn read(input: impl BufRead) -> Result<ListHistory, String> {
        let mut history = ListHistory::default();
        for (number, line) in (1_u64..).zip(input.lines()) {
            let line_error =
                |error: &dyn std::fmt::Display| format!("line {number} of the history: {error}");
            let line = line.map_err(|error| line_error(&error))?;
            if !line.trim().is_empty() {
                let operation = serde_json::from_str(&line).map_err(|error| line_error(&error))?;
                history.push(operation).map_err(|error| line_error(&error))?;
            }
        }
        Ok(history)
    }

    /// Adds an operation.
    pub fn push(&mut self, operation: ListOperation) -> Result<(), ListError> {
        let ListOperation { called_ns, returned_ns, .. } = operation;
        if returned_ns < called_ns {
            return Err(Malformed::ReturnsBeforeCall { called_ns, returned_ns }.into());
        }
        match (&operation.input, &operation.outcome) {
            (ListInput::Append { .. }, ListOutcome::Ok(ListOutput::Values(_)))
            | (ListInput::List, ListOutcome::Ok(ListOutput::Done)) => {
                return Err(Malformed::WrongAnswer.into());
            }
            (ListInput::Append { value }, _) => {
                if value.starts_with(PROBE_PREFIX) || self.appends.contains_key(value) {
                    return Err(ListError::Ambiguous(value.clone()));
                }
                self.appends.insert(value.clone(), OpId(self.operations.len()));
            }
            (ListInput::List, _) => (),
        }
        self.operations.push(operation);
        Ok(())
    }

    /// All operations. [`OpId`] is the position in this slice.
    pub fn operations(&self) -> &[ListOperation] {
        &self.operations
    }

    /// The appends as puts to one key, for code that counts writes.
    pub fn as_puts(&self) -> History {
        let mut history = History::new();
        for operation in &self.operations {
            let ListInput::Append { value } = &operation.input else { continue };
            let put = Operation {
                process: operation.process,
                key: String::from("list"),
                input: Input::put(value),
                called_ns: operation.called_ns,
                returned_ns: Some(operation.returned_ns),
                outcome: match operation.outcome {
                    ListOutcome::Ok(_) => Outcome::Ok(Output::Done),
                    ListOutcome::Fail => Outcome::Fail,
                    ListOutcome::Unknown => Outcome::Unknown,
                },
                index: None,
                node: operation.node,
                term: None,
            };
            history.push(put).expect("the times of the append are valid");
        }
        history
    }
}
