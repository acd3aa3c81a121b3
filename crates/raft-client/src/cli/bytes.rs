//! Formats keys and values for output and messages.

use std::ffi::OsString;
use std::io::{self, IsTerminal as _};
use std::os::unix::ffi::OsStringExt as _;

use bytes::Bytes;
use raft_output::{escape_controls, printable};

use super::Context;

pub(crate) fn into_bytes(argument: OsString) -> Bytes {
    argument.into_vec().into()
}

/// Keys and values in messages are truncated to this many bytes.
const DISPLAY_BYTES_MAX: usize = 64;

/// A key or value, truncated for a message.
pub(crate) fn shortened(bytes: &[u8]) -> String {
    if bytes.len() <= DISPLAY_BYTES_MAX {
        return printable(bytes);
    }
    // Truncate at a character boundary, skipping up to three UTF-8 continuation bytes (`10xxxxxx`).
    let is_char_boundary = |index: &usize| bytes[*index] & 0xc0 != 0x80;
    let end = (DISPLAY_BYTES_MAX - 3..=DISPLAY_BYTES_MAX)
        .rev()
        .find(is_char_boundary)
        .unwrap_or(DISPLAY_BYTES_MAX);
    format!("{}… ({} bytes)", printable(&bytes[..end]), bytes.len())
}

/// A key in quotation marks, for messages.
pub(crate) fn quoted(key: &[u8]) -> String {
    format!("`{}`", shortened(key))
}

/// A word of a shell command.
pub(crate) fn shell_quoted(word: &[u8]) -> String {
    match str::from_utf8(word) {
        // An interactive shell would expand its history.
        Ok(text) if !text.contains(char::is_control) && text.contains('!') => {
            format!("'{}'", text.replace('\'', r"'\''"))
        }
        Ok(text) if !text.contains(char::is_control) => shell_words::quote(text).into_owned(),
        _ => format!("$'{}'", word.escape_ascii()),
    }
}

/// Users' data for standard output: exact in a pipe or a file, and text on a terminal.
pub(crate) fn verbatim(data: &[u8]) -> Vec<u8> {
    if io::stdout().is_terminal() { escape_controls(data).into() } else { data.to_vec() }
}

/// Like [`verbatim`], but appends a newline on a terminal and in the shell.
pub(crate) fn bare_value(value: &[u8], context: &Context) -> Vec<u8> {
    let mut data = verbatim(value);
    if context.is_shell || io::stdout().is_terminal() {
        data.push(b'\n');
    }
    data
}
