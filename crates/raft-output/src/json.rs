//! Keys and values in JSON.

use std::io::{self, Write};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use raft_sdk::KeyValue;
use serde::Serialize;
use serde_json::ser::Formatter;
use serde_json::{Serializer, Value};

#[derive(Serialize)]
#[serde(untagged)]
enum Data<'a> {
    Text(&'a str),
    Binary { b64: String },
}

/// The fields are sorted, like those of a [`Value`].
#[derive(Serialize)]
struct Pair<'a> {
    create_revision: i64,
    key: Data<'a>,
    lease: Option<String>,
    mod_revision: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<Data<'a>>,
    version: i64,
}

/// Escapes all control characters. The serializer escapes only those below the space.
struct NoControls;

/// Bytes in JSON: a string if they are valid UTF-8, and otherwise `{"b64": …}`.
pub fn bytes_json(bytes: &[u8]) -> Value {
    serde_json::json!(Data::new(bytes))
}

/// A key with its value, its revisions and its lease.
pub fn pair_json(pair: &KeyValue) -> Value {
    serde_json::json!(Pair::new(pair, true))
}

/// JSON without control characters.
pub fn json_text(value: &Value) -> String {
    let mut text = Vec::new();
    write(value, &mut text);
    String::from_utf8(text).expect("JSON is UTF-8")
}

/// Appends the pairs, separated by commas.
pub(crate) fn write_pairs(pairs: &[KeyValue], has_values: bool, out: &mut Vec<u8>) {
    for (index, pair) in pairs.iter().enumerate() {
        if index > 0 {
            out.push(b',');
        }
        write(&Pair::new(pair, has_values), out);
    }
}

/// Appends a line for each pair.
pub(crate) fn write_lines(pairs: &[KeyValue], out: &mut Vec<u8>) {
    for pair in pairs {
        write(&Pair::new(pair, true), out);
        out.push(b'\n');
    }
}

fn write(value: &impl Serialize, out: &mut Vec<u8>) {
    let written = value.serialize(&mut Serializer::with_formatter(out, NoControls));
    written.expect("all keys are strings, and writing to memory cannot fail");
}

impl<'a> Data<'a> {
    fn new(bytes: &'a [u8]) -> Self {
        str::from_utf8(bytes)
            .map_or_else(|_| Self::Binary { b64: STANDARD.encode(bytes) }, Self::Text)
    }
}

impl<'a> Pair<'a> {
    fn new(pair: &'a KeyValue, has_value: bool) -> Self {
        Self {
            key: Data::new(&pair.key),
            value: has_value.then(|| Data::new(&pair.value)),
            create_revision: pair.create_revision,
            mod_revision: pair.mod_revision,
            version: pair.version,
            lease: pair.lease.map(|id| id.to_string()),
        }
    }
}

impl Formatter for NoControls {
    fn write_string_fragment<W: Write + ?Sized>(
        &mut self,
        out: &mut W,
        mut text: &str,
    ) -> io::Result<()> {
        if !text.is_ascii() || text.contains('\x7f') {
            while let Some((at, control)) = text.char_indices().find(|(_, ch)| ch.is_control()) {
                write!(out, "{}\\u{:04x}", &text[..at], u32::from(control))?;
                text = &text[at + control.len_utf8()..];
            }
        }
        out.write_all(text.as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_has_no_control_characters() {
        let value = bytes_json("a\n\x7fé\u{9b}z".as_bytes());
        assert_eq!(json_text(&value), r#""a\n\u007fé\u009bz""#);
        assert_eq!(json_text(&bytes_json(b"\xff")), r#"{"b64":"/w=="}"#);
    }
}
