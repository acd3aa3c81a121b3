//! Validates the input of `load`, and cuts it into batches.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufReader, IsTerminal as _, Read, Seek as _};
use std::path::Path;

use raft_console::text;
use raft_kv::{KEY_BYTES_MAX, VALUE_BYTES_MAX};
use raft_output::{DumpError, DumpReader, Record};
use tokio::sync::mpsc;

use crate::cli::Failure;

/// A batch ends at this many keys or bytes. Its transaction then delays other clients by a few
/// milliseconds.
const BATCH_KEYS: usize = 2000;
const BATCH_BYTES: usize = 1 << 20;

const READ_BYTES: usize = 64 << 10;

/// A valid dump that can be read again.
pub(super) struct Source {
    name: String,
    file: File,
    pub(super) keys: u64,
    /// The total length of the keys and values.
    pub(super) bytes: u64,
}

impl Source {
    /// Reads a whole file, or else standard input.
    pub(super) fn validate(path: Option<&Path>) -> Result<Self, Failure> {
        let name = path.map_or("the input".to_owned(), |path| path.display().to_string());
        let unreadable = |error| Failure::usage(format!("could not read {name}: {error}"), None);
        let file = match path.map(File::open).transpose().map_err(unreadable)? {
            Some(file) if file.metadata().map_err(unreadable)?.is_file() => file,
            Some(file) if file.metadata().map_err(unreadable)?.is_dir() => {
                return Err(unreadable(io::ErrorKind::IsADirectory.into()));
            }
            Some(pipe) => copy_to_file(pipe, &name)?,
            None if io::stdin().is_terminal() => {
                let hint = "specify a file, or pipe `raft-client dump` into this command";
                return Err(Failure::usage("there is no input".to_owned(), Some(hint)));
            }
            None => copy_to_file(io::stdin().lock(), &name)?,
        };

        let mut source = Self { name, file, keys: 0, bytes: 0 };
        let mut reader = source.reader()?;
        let invalid = |failure: Failure| failure.context("nothing was written");
        while let Some(record) = source.next(&mut reader).map_err(invalid)? {
            source.keys += 1;
            source.bytes += (record.key.len() + record.value.len()) as u64;
        }
        Ok(source)
    }

    /// Reads the batches on another thread, one ahead of the writes.
    pub(super) fn batches(self) -> mpsc::Receiver<Result<Vec<Record>, Failure>> {
        let (sender, batches) = mpsc::channel(1);
        tokio::task::spawn_blocking(move || {
            if let Err(failure) = self.cut(|batch| sender.blocking_send(Ok(batch)).is_ok()) {
                drop(sender.blocking_send(Err(failure)));
            }
        });
        batches
    }

    /// Passes each batch to `send`, until it returns `false`.
    fn cut(&self, send: impl Fn(Vec<Record>) -> bool) -> Result<(), Failure> {
        let mut reader = self.reader()?;
        let mut batch: Vec<Record> = Vec::new();
        let mut bytes = 0;
        // A transaction cannot write a key twice.
        let mut keys = BTreeSet::new();
        let mut total = 0;
        while let Some(record) = self.next(&mut reader)? {
            let size = record.key.len() + record.value.len();
            let is_full = batch.len() == BATCH_KEYS || BATCH_BYTES < bytes + size;
            if !batch.is_empty() && (is_full || keys.contains(&record.key)) {
                if !send(std::mem::take(&mut batch)) {
                    return Ok(());
                }
                bytes = 0;
                keys.clear();
            }
            bytes += size;
            total += 1;
            keys.insert(record.key.clone());
            batch.push(record);
        }
        if total != self.keys {
            return Err(Failure::usage(format!("{} has changed meanwhile", self.name), None));
        }
        send(batch);
        Ok(())
    }

    fn reader(&self) -> Result<DumpReader, Failure> {
        let unreadable =
            |error| Failure::usage(format!("could not read {}: {error}", self.name), None);
        let mut file = self.file.try_clone().map_err(unreadable)?;
        file.rewind().map_err(unreadable)?;
        let text = text::Reader::new(BufReader::with_capacity(READ_BYTES, file));
        Ok(DumpReader::new(Box::new(BufReader::with_capacity(READ_BYTES, text))))
    }

    fn next(&self, reader: &mut DumpReader) -> Result<Option<Record>, Failure> {
        reader.next_record().and_then(|record| record.map(within_limits).transpose()).map_err(
            |error| {
                let message = format!("{} is not a valid dump: {error}", self.name);
                Failure::usage(message, Some(hint(&error)))
            },
        )
    }
}

fn within_limits(record: Record) -> Result<Record, DumpError> {
    let reason = if !(1..=KEY_BYTES_MAX).contains(&record.key.len()) {
        format!("a key must have 1 to {KEY_BYTES_MAX} bytes")
    } else if VALUE_BYTES_MAX < record.value.len() {
        format!("a value may have at most {VALUE_BYTES_MAX} bytes")
    } else {
        return Ok(record);
    };
    Err(DumpError::Line { line: record.line, reason })
}

fn hint(error: &DumpError) -> &'static str {
    match error {
        DumpError::Empty => "the command that wrote it has probably failed",
        DumpError::Count { .. } => {
            "it is incomplete. If you have added or removed keys yourself, delete its first line"
        }
        DumpError::Schema(_) => {
            "use `raft-client dump`. `jq -c '.pairs[]'` converts the JSON of `get` and `range`"
        }
        DumpError::Line { .. } => {
            "each line must be like {\"key\": \"a\", \"value\": \"b\"}. `raft-client dump` writes such \
             lines, also from a file with --backup"
        }
    }
}

/// The copy has no name, so it disappears with the process.
fn copy_to_file(mut pipe: impl Read, name: &str) -> Result<File, Failure> {
    let copied =
        tempfile::tempfile().and_then(|mut file| io::copy(&mut pipe, &mut file).map(|_| file));
    copied.map_err(|error| {
        let dir = std::env::temp_dir();
        let message = format!("could not copy {name} to {}: {error}", dir.display());
        Failure::usage(message, Some("nothing was written. Specify a regular file, or set TMPDIR"))
    })
}
