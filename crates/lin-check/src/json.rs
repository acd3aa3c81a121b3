//! Reads and writes histories as JSON Lines, with one operation per line.
//!
//! ```text
//! {"process":1,"key":"k","input":{"put":{"value":"a"}},"called_ns":10,"returned_ns":20,"outcome":{"ok":"done"},"index":7}
//! {"process":2,"key":"k","input":"get","called_ns":15,"returned_ns":30,"outcome":{"ok":{"value":"a"}}}
//! {"process":1,"key":"k","input":"delete","called_ns":25,"outcome":"unknown","error":"timed out"}
//! ```

use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Write};
use std::path::{Path, PathBuf};

use serde::Deserialize;

use crate::certificate::Certificate;
use crate::history::{History, Malformed, Operation, Outcome, Process};
use crate::model::Input;

/// The fields of an [`Operation`], and the error that the client reported.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an operation")]
struct OperationLine {
    process: Process,
    key: String,
    input: Input,
    called_ns: u64,
    returned_ns: Option<u64>,
    outcome: Outcome,
    index: Option<u64>,
    node: Option<u64>,
    term: Option<u64>,
    error: Option<String>,
}

/// Why a history could not be read. Line numbers start at 1.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The input could not be read.
    #[error("could not read line {line} of the history: {source}")]
    Io {
        /// The line that was about to be read.
        line: usize,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// The line is not an operation. This also happens at the end of a truncated file.
    #[error("line {line} of the history is not a valid operation: {source}")]
    Syntax {
        /// The line number.
        line: usize,
        /// The JSON parse error, with the column.
        source: serde_json::Error,
    },
    /// The line is an invalid operation.
    #[error("line {line} of the history: {source}")]
    Malformed {
        /// The line number.
        line: usize,
        /// Why the operation is invalid.
        source: Malformed,
    },
}

/// Why a file of a run could not be read or written.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// The file could not be opened, created or written.
    #[error("{}: {why}", .path.display())]
    Io {
        /// Path of the file.
        path: PathBuf,
        /// The underlying I/O error.
        why: io::Error,
    },
    /// The file contains a corrupt history.
    #[error("{}: {why}", .path.display())]
    History {
        /// Path of the file.
        path: PathBuf,
        /// The location and type of the corruption.
        why: ReadError,
    },
    /// The file does not contain a certificate.
    #[error("{}: invalid certificate: {why}", .path.display())]
    Certificate {
        /// Path of the file.
        path: PathBuf,
        /// The JSON parse error.
        why: serde_json::Error,
    },
}

impl FileError {
    fn io(path: &Path) -> impl FnOnce(io::Error) -> FileError {
        move |why| FileError::Io { path: path.to_owned(), why }
    }
}

impl Certificate {
    /// Reads `certificate.json`.
    pub fn load(path: impl AsRef<Path>) -> Result<Certificate, FileError> {
        let path = path.as_ref();
        let file = File::open(path).map_err(FileError::io(path))?;
        serde_json::from_reader(BufReader::new(file))
            .map_err(|why| FileError::Certificate { path: path.to_owned(), why })
    }

    /// Writes `certificate.json`.
    pub fn save(&self, path: impl AsRef<Path>) -> Result<(), FileError> {
        let path = path.as_ref();
        let mut file = BufWriter::new(File::create(path).map_err(FileError::io(path))?);
        let written = serde_json::to_writer(&mut file, self).map_err(io::Error::from);
        written
            .and_then(|()| file.write_all(b"\n").and_then(|()| file.flush()))
            .map_err(FileError::io(path))
    }
}

impl History {
    /// Reads a history from a file of JSON lines.
    pub fn load(path: impl AsRef<Path>) -> Result<History, FileError> {
        let path = path.as_ref();
        let file = File::open(path).map_err(FileError::io(path))?;
        History::read(BufReader::with_capacity(1 << 18, file))
            .map_err(|why| FileError::History { path: path.to_owned(), why })
    }

    /// Writes the history to a file of JSON lines.
    pub fn save(&self, path: impl AsRef<Path>) -> Result<(), FileError> {
        let path = path.as_ref();
        let file = File::create(path).map_err(FileError::io(path))?;
        self.write(BufWriter::new(file)).map_err(FileError::io(path))
    }

    /// Reads a history from JSON lines and skips blank lines. Any other line that is not an
    /// operation is an error, because an incomplete history proves nothing.
    pub fn read(mut input: impl BufRead) -> Result<History, ReadError> {
        let mut history = History::new();
        let mut line = 0;
        let mut text = String::new();
        loop {
            line += 1;
            text.clear();
            let length =
                input.read_line(&mut text).map_err(|source| ReadError::Io { line, source })?;
            if length == 0 {
                return Ok(history);
            }
            if text.trim().is_empty() {
                continue;
            }
            // Trim the newline, or the parser would report a truncated line one line too late.
            let read: OperationLine = serde_json::from_str(text.trim_end())
                .map_err(|source| ReadError::Syntax { line, source })?;
            let operation = Operation {
                process: read.process,
                key: read.key,
                input: read.input,
                called_ns: read.called_ns,
                returned_ns: read.returned_ns,
                outcome: read.outcome,
                index: read.index,
                node: read.node,
                term: read.term,
            };
            let op =
                history.push(operation).map_err(|source| ReadError::Malformed { line, source })?;
            history.errors.extend(read.error.map(|error| (op, error)));
        }
    }

    /// Writes JSON lines, one for each operation. Operations in flight get an unknown outcome.
    pub fn write(&self, mut output: impl Write) -> io::Result<()> {
        for operation in self.operations() {
            serde_json::to_writer(&mut output, operation)?;
            output.write_all(b"\n")?;
        }
        output.flush()
    }
}
