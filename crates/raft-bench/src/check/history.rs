//! Records every operation's invocation and response for a linearizability checker.

use std::fs::File;
use std::io::{self, BufWriter, Write as _};
use std::path::Path;

use bytes::Bytes;
use lin_check::list::{ListInput, ListOperation, ListOutcome, ListOutput};
use lin_check::{Input, Operation as Entry, Outcome, Output, Process};
use parking_lot::Mutex;
use serde::Serialize;

use super::lock;
use super::worker::Task;
use crate::load::operation::{OpError, OpResult, Operation};
use crate::load::workload::Workload;
use crate::target::OpResponse;

/// Maximum length of the error in a line.
const ERROR_BYTES_MAX: usize = 200;

/// A history file in `lin-check`'s JSON Lines format.
#[derive(Debug)]
pub(crate) struct HistoryWriter {
    file: Mutex<HistoryFile>,
}

#[derive(Debug)]
struct HistoryFile {
    writer: BufWriter<File>,
    /// The first write error. No line is written after it.
    error: Option<io::Error>,
}

/// An operation with its worker and its times.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HistoryRecord<'a> {
    pub(crate) worker: usize,
    pub(crate) task: &'a Task,
    pub(crate) span: CallSpan,
    /// The node that received the request, if that is known without a response.
    pub(crate) node: Option<u64>,
}

/// A history line with a client program's error message, which helps to explain a `fail` response
/// to a write that took effect.
#[derive(Serialize)]
struct Line {
    #[serde(flatten)]
    entry: Entry,
    error: String,
}

/// Invocation and response times, in nanoseconds since the start of the run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CallSpan {
    pub(crate) called: u64,
    pub(crate) returned: u64,
}

impl HistoryWriter {
    /// Creates the file and replaces an older history. Fails if another run is writing to the file.
    pub(crate) fn create(path: &Path) -> io::Result<Self> {
        let file = File::options().write(true).create(true).truncate(false).open(path)?;
        // Pipes and devices store nothing, so several runs may write to them.
        if file.metadata()?.is_file() {
            lock(&file)?;
            file.set_len(0)?;
        }
        Ok(Self { file: Mutex::new(HistoryFile { writer: BufWriter::new(file), error: None }) })
    }

    /// Adds an operation. After an I/O error, nothing more is written, and [`Self::finish`] returns
    /// the error.
    pub(crate) fn add(
        &self,
        workload: &Workload,
        record: &HistoryRecord<'_>,
        result: &Result<OpResponse, OpError>,
    ) {
        let HistoryRecord { worker, task, span, node } = *record;
        if let Operation::Append { data, .. } = &task.operation
            && workload.is_text
        {
            let input = ListInput::Append { value: String::from_utf8_lossy(data).into_owned() };
            let result = result.as_ref().map(|_| ListOutput::Done).map_err(OpError::clone);
            self.write(&list_line(worker, node, input, span, result));
            return;
        }

        let Some((key, input)) = key_and_input(workload, &task.operation) else { return };
        let outcome = match result {
            Ok(response) => Outcome::Ok(to_output(workload, &response.outcome)),
            Err(OpError::Rejected(_) | OpError::Denied(_) | OpError::Failed(_)) => Outcome::Fail,
            Err(OpError::Unknown(_)) => Outcome::Unknown,
        };
        let response = result.as_ref().ok();
        let index = response.and_then(|response| response.index);
        let term =
            response.and_then(|response| response.leader_term).map(|leader_term| leader_term.term);
        let entry = Entry {
            process: Process(worker as u64),
            key,
            input,
            called_ns: span.called,
            returned_ns: Some(span.returned),
            outcome,
            index,
            node: response.and_then(|response| response.node).or(node),
            term,
        };
        match result {
            Err(error) if workload.is_text => {
                self.write(&Line { entry, error: truncated_message(error) });
            }
            _ => self.write(&entry),
        }
    }

    /// Adds the final list of a node.
    pub(crate) fn add_list(
        &self,
        process: usize,
        node: u64,
        span: CallSpan,
        result: Result<Vec<String>, OpError>,
    ) {
        let result = result.map(ListOutput::Values);
        self.write(&list_line(process, Some(node), ListInput::List, span, result));
    }

    fn write(&self, line: &impl Serialize) {
        let mut file = self.file.lock();
        if file.error.is_none() {
            let written = serde_json::to_writer(&mut file.writer, line).map_err(io::Error::from);
            file.error = written.and_then(|()| file.writer.write_all(b"\n")).err();
        }
    }

    /// Flushes the file. Returns an error if any operation is missing from it.
    pub(crate) fn finish(&self) -> io::Result<()> {
        let mut file = self.file.lock();
        match file.error.take() {
            Some(error) => Err(error),
            None => file.writer.flush(),
        }
    }
}

fn list_line(
    process: usize,
    node: Option<u64>,
    input: ListInput,
    span: CallSpan,
    result: Result<ListOutput, OpError>,
) -> ListOperation {
    let error = result.as_ref().err().map(truncated_message);
    let outcome = match result {
        Ok(output) => ListOutcome::Ok(output),
        Err(OpError::Rejected(_) | OpError::Denied(_) | OpError::Failed(_)) => ListOutcome::Fail,
        Err(OpError::Unknown(_)) => ListOutcome::Unknown,
    };
    ListOperation {
        process: Process(process as u64),
        input,
        called_ns: span.called,
        returned_ns: span.returned,
        outcome,
        node,
        error,
    }
}

fn truncated_message(error: &OpError) -> String {
    let text = error.text();
    text[..text.floor_char_boundary(ERROR_BYTES_MAX)].to_owned()
}

fn key_and_input(workload: &Workload, operation: &Operation) -> Option<(String, Input)> {
    let name = |value: &Bytes| value_label(workload, value);
    let (key, input) = match operation {
        Operation::Put { key, value } => (key, Input::Put { value: name(value) }),
        Operation::Get { key } => (key, Input::Get),
        Operation::Delete { key } => (key, Input::Delete),
        Operation::Cas { key, expected, value } => {
            (key, Input::Cas { expected: expected.as_ref().map(name), value: Some(name(value)) })
        }
        Operation::Append { .. } | Operation::Propose { .. } => return None,
    };
    Some((String::from_utf8_lossy(key).into_owned(), input))
}

fn to_output(workload: &Workload, outcome: &OpResult) -> Output {
    match outcome {
        OpResult::Written => Output::Done,
        OpResult::Value(value) => {
            Output::Value(value.as_ref().map(|value| value_label(workload, value)))
        }
        OpResult::Swapped => Output::Swapped,
        OpResult::Differs => Output::Differs,
        OpResult::Mismatch(actual) => {
            Output::DiffersFrom(actual.as_ref().map(|value| value_label(workload, value)))
        }
    }
}

/// A short name for a value: the worker that wrote it, and the number of this write. Values with
/// equal names are equal.
fn value_label(workload: &Workload, value: &Bytes) -> String {
    let writer = workload
        .parse_writer(value)
        .filter(|(worker, number)| workload.payload(*worker, *number) == *value);
    match writer {
        Some((worker, number)) => format!("{worker}:{number}"),
        None if workload.is_text => format!("\"{}\"", value.escape_ascii()),
        None => value.iter().fold("0x".to_owned(), |name, byte| format!("{name}{byte:02x}")),
    }
}
