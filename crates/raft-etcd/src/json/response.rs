//! Incrementally transcodes a response from Protobuf to JSON. As in etcd, fields keep their proto
//! names, defaults are omitted, and 64-bit integers are strings.

use std::fmt::{Display, Write as _};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::{Buf as _, Bytes};
use prost::encoding::{WireType, decode_key, decode_varint};
use serde_json::Value;
use tonic::Status;

use crate::schema::{Field, FieldKind, MessageType};

/// Converts one message, which may arrive in chunks.
#[derive(Debug)]
pub(super) struct JsonWriter {
    /// The stack of open objects, outermost first.
    stack: Vec<OpenObject>,
    /// Bytes received but not yet converted.
    input: Bytes,
    /// The number of bytes that have yet to arrive.
    remaining: usize,
    /// The remaining bytes of the value being Base64-encoded.
    value_remaining: usize,
    text: String,
}

#[derive(Debug)]
struct OpenObject {
    message: MessageType,
    /// How many bytes of the outermost message follow this object. The object is complete when only
    /// that many are left.
    trailing_bytes: usize,
    /// The last field written. The services encode list elements consecutively.
    last: Option<&'static Field>,
}

impl JsonWriter {
    /// Creates a writer for a message of `length` bytes. `prefix` precedes the object.
    pub(super) fn new(prefix: &str, message: MessageType, length: usize) -> Self {
        Self {
            stack: vec![OpenObject { message, trailing_bytes: 0, last: None }],
            input: Bytes::new(),
            remaining: length,
            value_remaining: 0,
            text: format!("{prefix}{{"),
        }
    }

    pub(super) fn remaining(&self) -> usize {
        self.remaining
    }

    pub(super) fn is_done(&self) -> bool {
        self.stack.is_empty()
    }

    /// Consumes the next bytes of the message, and returns as much new JSON text as can be produced
    /// so far.
    pub(super) fn convert(&mut self, bytes: Bytes) -> Result<String, Status> {
        self.remaining -= bytes.len();
        self.input =
            if self.input.is_empty() { bytes } else { [&self.input[..], &bytes].concat().into() };
        // Base64 adds a third. Growing the text instead could double its size.
        self.text.reserve(self.input.len() * 3 / 2);
        while self.step().is_some() {}
        if self.remaining == 0 && !self.is_done() {
            return Err(Status::internal("the response cannot be written as JSON"));
        }
        // Copy the few remaining bytes, so that the chunk's buffer is freed.
        self.input = Bytes::copy_from_slice(&self.input);
        Ok(std::mem::take(&mut self.text))
    }

    /// Writes a value, or opens or closes an object. Does nothing if the input is incomplete or
    /// invalid.
    fn step(&mut self) -> Option<()> {
        if self.value_remaining > 0 {
            return self.continue_value();
        }
        let object = self.stack.last_mut()?;
        let text = &mut self.text;
        if self.input.len() + self.remaining == object.trailing_bytes {
            text.push_str(if object.last.is_some_and(|field| field.is_repeated) {
                "]}"
            } else {
                "}"
            });
            self.stack.pop();
            return Some(());
        }

        let mut rest = &self.input[..];
        let (tag, wire_type) = decode_key(&mut rest).ok()?;
        let field = object.message.fields().iter().find(|field| field.tag == tag)?;
        let number = decode_varint(&mut rest).ok()?;
        let length = match wire_type {
            WireType::Varint => 0,
            WireType::LengthDelimited => usize::try_from(number).ok()?,
            _ => return None,
        };
        let trailing_bytes = (rest.len() + self.remaining).checked_sub(length);
        let trailing_bytes = trailing_bytes.filter(|bytes| *bytes >= object.trailing_bytes)?;
        let string = match field.kind {
            FieldKind::String => rest.split_off(..length)?,
            _ => &[],
        };

        // `number` is the value or its length, so 0 is the default for every type.
        let is_default = number == 0;
        if !is_default || field.is_repeated || matches!(field.kind, FieldKind::Message(_)) {
            object.start_field(field, text);
            match &field.kind {
                FieldKind::Bool => put(text, number != 0),
                FieldKind::Int64 => put(text, format_args!("\"{}\"", number.cast_signed())),
                FieldKind::Uint64 => put(text, format_args!("\"{number}\"")),
                FieldKind::Uint32 => put(text, number),
                FieldKind::Enum(values) => put_enum(text, values, number.cast_signed()),
                FieldKind::String => put(text, Value::from(String::from_utf8_lossy(string))),
                FieldKind::Bytes => {
                    text.push_str(if length == 0 { "\"\"" } else { "\"" });
                    self.value_remaining = length;
                }
                &FieldKind::Message(message) => {
                    text.push('{');
                    self.stack.push(OpenObject { message, trailing_bytes, last: None });
                }
            }
        }
        let consumed = self.input.len() - rest.len();
        self.input.advance(consumed);
        Some(())
    }

    /// Base64-encodes the available part of the current value, in multiples of three bytes until
    /// its end. Returns `None` if more input is needed.
    fn continue_value(&mut self) -> Option<()> {
        let available = self.input.len();
        let count = if self.value_remaining <= available {
            self.value_remaining
        } else {
            available - available % 3
        };
        STANDARD.encode_string(&self.input[..count], &mut self.text);
        self.input.advance(count);
        self.value_remaining -= count;
        if self.value_remaining > 0 {
            return None;
        }
        self.text.push('"');
        Some(())
    }
}

impl OpenObject {
    /// Writes the text between the previous value and a value of this field.
    fn start_field(&mut self, field: &'static Field, text: &mut String) {
        let separator = match self.last.replace(field) {
            Some(last) if last.is_repeated && last.tag == field.tag => {
                text.push(',');
                return;
            }
            Some(last) if last.is_repeated => "],\"",
            Some(_) => ",\"",
            None => "\"",
        };
        text.extend([separator, &field.name, if field.is_repeated { "\":[" } else { "\":" }]);
    }
}

fn put(text: &mut String, value: impl Display) {
    write!(text, "{value}").expect("writing to a String cannot fail");
}

fn put_enum(text: &mut String, values: &[(String, i32)], number: i64) {
    match values.iter().find(|(_, other)| i64::from(*other) == number) {
        Some((name, _)) => put(text, format_args!("\"{name}\"")),
        None => put(text, number),
    }
}
