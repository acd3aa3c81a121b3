//! Reads keys and values from the command line, and formats them for messages.

use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::{self, IsTerminal as _, Read};
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::path::Path;

use bytes::Bytes;

use super::failure::COMMAND_LIMIT_HINT;
use super::{Context, Failure};

/// Resolves a value argument: `-` reads standard input, `@FILE` reads a file, and `@@` escapes a
/// leading `@`.
pub(crate) fn read_value(argument: OsString, context: &Context) -> Result<Bytes, Failure> {
    let argument = into_bytes(argument);
    match argument.split_first() {
        Some((b'-', [])) if context.is_shell => {
            let hint = "pass the value directly, or read it from a file with @FILE";
            let message = "the shell reads its commands from standard input".to_owned();
            Err(Failure::usage(message, Some(hint)))
        }
        Some((b'-', [])) if super::closed_input::is_closed() => {
            let hint = "use '' for an empty value";
            Err(Failure::usage("standard input is closed".to_owned(), Some(hint)))
        }
        Some((b'-', [])) => read_bounded(io::stdin().lock(), "standard input"),
        Some((b'@', [b'@', ..])) => Ok(argument.slice(1..)),
        Some((b'@', path)) => {
            let path = Path::new(OsStr::from_bytes(path));
            let file = File::open(path).map_err(|error| {
                let message = format!("could not open `{}`: {error}", path.display());
                Failure::usage(message, Some("use @@ for a value that starts with @"))
            })?;
            read_bounded(file, &format!("`{}`", path.display()))
        }
        _ => Ok(argument),
    }
}

fn read_bounded(source: impl Read, name: &str) -> Result<Bytes, Failure> {
    let mut data = Vec::new();
    let limit = raft_kv::VALUE_BYTES_MAX;
    // Read one byte more than the limit, to detect that the value is too long.
    match source.take(limit as u64 + 1).read_to_end(&mut data) {
        Ok(read) if limit < read => Err(Failure::usage(
            format!("{name} exceeds the maximum value size of {limit} bytes"),
            Some(COMMAND_LIMIT_HINT),
        )),
        Ok(_) => Ok(data.into()),
        Err(error) => Err(Failure::usage(format!("could not read {name}: {error}"), None)),
    }
}

pub(crate) fn into_bytes(argument: OsString) -> Bytes {
    argument.into_vec().into()
}

/// Converts bytes to text. Escapes backslashes, control characters and invalid UTF-8, so that
/// different contents never look the same.
pub(crate) fn printable(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        for ch in chunk.valid().chars() {
            if ch == '\\' || ch.is_control() {
                let mut buffer = [0; 4];
                let escaped = ch.encode_utf8(&mut buffer).as_bytes().escape_ascii();
                text.extend(escaped.map(char::from));
            } else {
                text.push(ch);
            }
        }
        text.extend(chunk.invalid().escape_ascii().map(char::from));
    }
    text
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

/// Formats a bare value. Appends a newline on a terminal and in the shell, but not for a file.
pub(crate) fn bare_value(value: &[u8], context: &Context) -> Vec<u8> {
    let mut data = value.to_vec();
    if context.is_shell || io::stdout().is_terminal() {
        data.push(b'\n');
    }
    data
}
