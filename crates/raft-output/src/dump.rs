//! The format of `raft-client dump`: a header, and then a JSON object per line for each key.
//!
//! The header has the number of keys, so a truncated dump is detected. A file that was written by
//! hand needs no header.

use std::io::{self, BufRead, Read as _};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use raft_sdk::LeaseId;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

const SCHEMA: &str = "raft-dump/1";

/// The longest key and value fit, even if each byte is escaped as `\u0000`.
const LINE_BYTES_MAX: u64 = 50 << 20;

#[derive(Deserialize, Serialize)]
struct Header {
    schema: String,
    #[serde(default)]
    revision: i64,
    #[serde(default)]
    keys: u64,
}

/// The store assigns new revisions, so those in a dump are only informative.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with a key and a value")]
struct Line {
    key: Data,
    value: Data,
    #[serde(default)]
    lease: Option<String>,
    #[serde(default, rename = "create_revision")]
    _create_revision: IgnoredAny,
    #[serde(default, rename = "mod_revision")]
    _mod_revision: IgnoredAny,
    #[serde(default, rename = "version")]
    _version: IgnoredAny,
}

#[derive(Deserialize)]
#[serde(untagged, deny_unknown_fields)]
#[serde(expecting = "a key or value must be a string, or an object with the field `b64`")]
enum Data {
    Text(String),
    Binary { b64: String },
}

/// A key of a dump.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// Its line in the file, starting at 1.
    pub line: u64,
    /// The key.
    pub key: Vec<u8>,
    /// The value.
    pub value: Vec<u8>,
    /// The lease that the key was attached to.
    pub lease: Option<LeaseId>,
}

/// Why a file is not a valid dump.
#[derive(Debug, thiserror::Error)]
pub enum DumpError {
    /// There is no line at all, as if `dump` had failed.
    #[error("it is empty")]
    Empty,
    /// A line cannot be read or parsed.
    #[error("line {line}: {reason}")]
    Line {
        /// Its number.
        line: u64,
        /// What is wrong with it.
        reason: String,
    },
    /// The file is the output of another command.
    #[error("it has the schema {0:?}, and not \"{SCHEMA}\"")]
    Schema(String),
    /// The keys do not match the header.
    #[error("its header announces {expected} keys, but {found} follow")]
    Count {
        /// The number in the header.
        expected: u64,
        /// The number of keys after it.
        found: u64,
    },
}

/// The first line of a dump.
pub fn dump_header(revision: i64, keys: u64) -> Vec<u8> {
    let header = Header { schema: SCHEMA.to_owned(), revision, keys };
    let mut line = serde_json::to_vec(&header).expect("a header has only a string and numbers");
    line.push(b'\n');
    line
}

/// Parses one dump, or several that follow each other.
pub struct DumpReader {
    input: Box<dyn BufRead + Send>,
    text: Vec<u8>,
    line: u64,
    is_empty: bool,
    /// The number of keys in the last header, and the number read since.
    expected: Option<u64>,
    found: u64,
}

impl DumpReader {
    /// Reads UTF-8 text.
    pub fn new(input: Box<dyn BufRead + Send>) -> Self {
        Self { input, text: Vec::new(), line: 0, is_empty: true, expected: None, found: 0 }
    }

    /// Returns the next key, or `None` at the end of a complete dump.
    pub fn next_record(&mut self) -> Result<Option<Record>, DumpError> {
        while self.read_line().map_err(|error| self.invalid(error.to_string()))? {
            if self.text.trim_ascii().is_empty() {
                continue;
            }
            self.is_empty = false;
            // Serde would also read a struct from an array.
            if !self.text.trim_ascii_start().starts_with(b"{") {
                return Err(self.invalid("it is not a JSON object".to_owned()));
            }
            let error = match serde_json::from_slice(&self.text) {
                Ok(line) => {
                    self.found += 1;
                    return self.record(line).map(Some).map_err(|reason| self.invalid(reason));
                }
                Err(error) => error,
            };
            match serde_json::from_slice::<Header>(&self.text) {
                Ok(header) if header.schema == SCHEMA => {
                    self.check_count()?;
                    (self.expected, self.found) = (Some(header.keys), 0);
                }
                Ok(header) => return Err(DumpError::Schema(header.schema)),
                Err(_) => return Err(self.invalid(describe(&error))),
            }
        }
        if self.is_empty { Err(DumpError::Empty) } else { self.check_count().map(|()| None) }
    }

    fn read_line(&mut self) -> io::Result<bool> {
        self.text.clear();
        self.line += 1;
        let length = (&mut self.input).take(LINE_BYTES_MAX).read_until(b'\n', &mut self.text)?;
        if length as u64 == LINE_BYTES_MAX {
            return Err(io::Error::other("it is too long for one key and its value"));
        }
        Ok(length > 0)
    }

    fn record(&self, Line { key, value, lease, .. }: Line) -> Result<Record, String> {
        let lease = lease.map(|id| id.parse().or(Err(format!("{id:?} is not a lease ID"))));
        let (key, value) = (key.into_bytes()?, value.into_bytes()?);
        Ok(Record { line: self.line, key, value, lease: lease.transpose()? })
    }

    fn check_count(&self) -> Result<(), DumpError> {
        match self.expected {
            Some(expected) if expected != self.found => {
                Err(DumpError::Count { expected, found: self.found })
            }
            _ => Ok(()),
        }
    }

    fn invalid(&self, reason: String) -> DumpError {
        DumpError::Line { line: self.line, reason }
    }
}

/// The message of a parser that has seen only one line, without that parser's line number.
fn describe(error: &serde_json::Error) -> String {
    if error.is_eof() {
        return "it ends too early, so the file is truncated, or has several lines per key"
            .to_owned();
    }
    error.to_string().replace(" at line 1 column ", " at column ")
}

impl Data {
    fn into_bytes(self) -> Result<Vec<u8>, String> {
        match self {
            Self::Text(text) => Ok(text.into_bytes()),
            Self::Binary { b64 } => {
                STANDARD.decode(b64).map_err(|error| format!("invalid base64: {error}"))
            }
        }
    }
}

impl std::fmt::Debug for DumpReader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("DumpReader").field("line", &self.line).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "{\"key\":\"a\",\"value\":{\"b64\":\"/w==\"},\"version\":3}\r\n";

    fn read(text: String) -> Result<Vec<Record>, String> {
        let mut reader = DumpReader::new(Box::new(io::Cursor::new(text)));
        let records = std::iter::from_fn(|| reader.next_record().transpose());
        records.collect::<Result<_, _>>().map_err(|error| error.to_string())
    }

    fn dump(keys: usize) -> String {
        String::from_utf8(dump_header(7, keys as u64)).unwrap() + &KEY.repeat(keys)
    }

    #[test]
    fn headers_and_blank_lines_are_optional() {
        let record = |line| Record { line, key: b"a".into(), value: vec![0xff], lease: None };
        assert_eq!(read(format!("\n{KEY}")).unwrap(), [record(2)]);
        assert_eq!(read(dump(1) + &dump(0) + &dump(1)).unwrap(), [record(2), record(5)]);
    }

    #[test]
    fn every_truncation_is_an_error() {
        let whole = dump(3);
        for length in 0..whole.trim_end().len() {
            assert!(read(whole[..length].to_owned()).is_err(), "{length}");
        }
    }

    #[test]
    fn an_error_names_its_line_and_cause() {
        for (line, reason) in [
            (r#"["a","b"]"#, "line 2: it is not a JSON object"),
            (r#"{"key":"a"}"#, "line 2: missing field `value`"),
            (r#"{"key":"a","value":"b","ttl":5}"#, "line 2: unknown field `ttl`"),
            (r#"{"key":"a","value":5}"#, "line 2: a key or value must be a string"),
            (r#"{"key":"a","value":{"b64":"?"}}"#, "line 2: invalid base64"),
            (r#"{"key":"a","value":"b","lease":"x"}"#, "line 2: \"x\" is not a lease ID"),
            (r#"{"schema":"raft-range/1","pairs":[]}"#, "it has the schema \"raft-range/1\""),
        ] {
            let error = read(format!("{KEY}{line}")).unwrap_err();
            assert!(error.starts_with(reason), "{error}");
        }
    }
}
