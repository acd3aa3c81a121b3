//! Formats keys and values as text and JSON, and parses dumps.
//!
//! This is the inner loop of `raft-client range`. It is a crate of its own, because a release build
//! does not optimise the rest of the CLI. Its public functions must therefore not be generic.

mod dump;
mod escape;
mod json;

use raft_sdk::KeyValue;

pub use self::dump::{DumpError, DumpReader, Record, dump_header};
use self::escape::Escapes;
pub use self::json::{bytes_json, json_text, pair_json};

/// How a list of pairs is printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rows {
    /// A line per pair, with a tab after the key. Both are [`printable`].
    Text,
    /// Like `Text`, but nothing is escaped.
    Raw,
    /// JSON objects, separated by commas.
    Json,
    /// A JSON object per line, as in a dump.
    JsonLines,
}

/// Converts bytes to text. Escapes backslashes, control characters and invalid UTF-8, so that
/// different contents never look the same.
pub fn printable(bytes: &[u8]) -> String {
    Escapes::UNAMBIGUOUS.to_text(bytes)
}

/// Converts bytes to text that cannot control a terminal. Plain text stays as it is, including its
/// newlines, tabs and backslashes.
pub fn escape_controls(bytes: &[u8]) -> String {
    Escapes::FOR_TERMINAL.to_text(bytes)
}

impl Rows {
    /// Appends the pairs to `out`.
    pub fn write(self, pairs: &[KeyValue], has_values: bool, out: &mut Vec<u8>) {
        match self {
            Self::Text => write_lines(pairs, has_values, out, |bytes, out| {
                Escapes::UNAMBIGUOUS.write(bytes, out);
            }),
            Self::Raw => write_lines(pairs, has_values, out, |bytes, out| out.extend(bytes)),
            Self::Json => json::write_pairs(pairs, has_values, out),
            Self::JsonLines => json::write_lines(pairs, out),
        }
    }
}

fn write_lines(
    pairs: &[KeyValue],
    has_values: bool,
    out: &mut Vec<u8>,
    write: impl Fn(&[u8], &mut Vec<u8>),
) {
    for pair in pairs {
        write(&pair.key, out);
        if has_values {
            out.push(b'\t');
            write(&pair.value, out);
        }
        out.push(b'\n');
    }
}
