//! Converts a response from Protobuf to JSON, in parts. As in etcd, the fields have the names of the proto
//! files, defaults are left out, and numbers of 64 bits are strings.

use std::fmt::{Display, Write as _};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::{Buf as _, Bytes};
use prost::encoding::{WireType, decode_key, decode_varint};
use serde_json::Value;
use tonic::Status;

use crate::schema::{Field, FieldKind, MessageType};

/// Converts one message, whose bytes may arrive in parts.
#[derive(Debug)]
pub(super) struct JsonWriter {
    /// The objects that are begun, from the outside to the inside.
    open: Vec<OpenObject>,
    /// The bytes that have arrived, and are not converted yet.
    input: Bytes,
    /// The number of bytes that have yet to arrive.
    missing: usize,
    /// The number of bytes that are left of a value in Base64.
    value_left: usize,
    text: String,
}

#[derive(Debug)]
struct OpenObject {
    message: MessageType,
    /// The number of bytes after the object.
    followed_by: usize,
    /// The field that was written last. The services encode the elements of a list one after the other.
    last: Option<&'static Field>,
}

impl JsonWriter {
    /// Begins a text that has `prefix` before the object, for a message of this length.
    pub(super) fn new(prefix: &str, message: MessageType, length: usize) -> Self {
        Self {
            open: vec![OpenObject { message, followed_by: 0, last: None }],
            input: Bytes::new(),
            missing: length,
            value_left: 0,
            text: format!("{prefix}{{"),
        }
    }

    pub(super) fn missing(&self) -> usize {
        self.missing
    }

    pub(super) fn is_done(&self) -> bool {
        self.open.is_empty()
    }

    /// Takes the next bytes of the message, and returns the text that they complete.
    pub(super) fn convert(&mut self, bytes: Bytes) -> Result<String, Status> {
        self.missing -= bytes.len();
        self.input =
            if self.input.is_empty() { bytes } else { [&self.input[..], &bytes].concat().into() };
        while self.step().is_some() {}
        if self.missing == 0 && !self.is_done() {
            return Err(Status::internal("the response cannot be written as JSON"));
        }
        // Copy the few remaining bytes, so that the buffer of the whole part is freed.
        self.input = Bytes::copy_from_slice(&self.input);
        Ok(std::mem::take(&mut self.text))
    }

    /// Writes a value, or begins or ends an object. Changes nothing if the input is incomplete or invalid.
    fn step(&mut self) -> Option<()> {
        if self.value_left > 0 {
            return self.continue_value();
        }
        let object = self.open.last_mut()?;
        let text = &mut self.text;
        if self.input.len() + self.missing == object.followed_by {
            text.push_str(if object.last.is_some_and(|it| it.is_repeated) { "]}" } else { "}" });
            self.open.pop();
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
        let followed_by = (rest.len() + self.missing).checked_sub(length);
        let followed_by = followed_by.filter(|it| *it >= object.followed_by)?;
        let string = match field.kind {
            FieldKind::String => rest.split_off(..length)?,
            _ => &[],
        };

        // `number` is the value or its length, so 0 is the default of each type.
        let is_default = number == 0;
        if !is_default || field.is_repeated || matches!(field.kind, FieldKind::Message(_)) {
            object.begin(field, text);
            match &field.kind {
                FieldKind::Bool => put(text, number != 0),
                FieldKind::Int64 => put(text, format_args!("\"{}\"", number.cast_signed())),
                FieldKind::Uint64 => put(text, format_args!("\"{number}\"")),
                FieldKind::Uint32 => put(text, number),
                FieldKind::Enum(values) => put_enum(text, values, number.cast_signed()),
                FieldKind::String => put(text, Value::from(String::from_utf8_lossy(string))),
                FieldKind::Bytes => {
                    text.push_str(if length == 0 { "\"\"" } else { "\"" });
                    self.value_left = length;
                }
                &FieldKind::Message(message) => {
                    text.push('{');
                    self.open.push(OpenObject { message, followed_by, last: None });
                }
            }
        }
        let read = self.input.len() - rest.len();
        self.input.advance(read);
        Some(())
    }

    /// Base64 encodes three bytes at a time, except at the end of the value.
    fn continue_value(&mut self) -> Option<()> {
        let arrived = self.input.len();
        let count =
            if self.value_left <= arrived { self.value_left } else { arrived - arrived % 3 };
        STANDARD.encode_string(&self.input[..count], &mut self.text);
        self.input.advance(count);
        self.value_left -= count;
        if self.value_left > 0 {
            return None;
        }
        self.text.push('"');
        Some(())
    }
}

impl OpenObject {
    /// Writes the text between the previous value and a value of this field.
    fn begin(&mut self, field: &'static Field, text: &mut String) {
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
    write!(text, "{value}").expect("a string takes everything");
}

fn put_enum(text: &mut String, values: &[(String, i32)], number: i64) {
    match values.iter().find(|(_, other)| i64::from(*other) == number) {
        Some((name, _)) => put(text, format_args!("\"{name}\"")),
        None => put(text, number),
    }
}
