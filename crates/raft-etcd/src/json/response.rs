//! Converts a response from Protobuf to JSON, in parts. As in etcd, the fields have the names of the proto
//! files, defaults are left out, and numbers of 64 bits are strings.

use std::fmt::{Display, Write as _};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use prost::encoding::{WireType, decode_key, decode_varint};
use serde_json::Value;
use tonic::Status;

use crate::schema::{Field, FieldKind, MessageType};

/// The part of a message that is not converted yet.
#[derive(Debug)]
pub(super) struct JsonWriter {
    /// The objects that are begun, from the outside to the inside.
    open: Vec<OpenObject>,
    text: String,
}

#[derive(Debug)]
struct OpenObject {
    message: MessageType,
    rest: Bytes,
    /// The field that was written last. The services encode the elements of a list one after the other.
    last: Option<&'static Field>,
}

impl JsonWriter {
    /// Begins a text that has `prefix` before the object.
    pub(super) fn new(prefix: &str, message: MessageType, encoded: Bytes) -> Self {
        let open = vec![OpenObject { message, rest: encoded, last: None }];
        Self { open, text: format!("{prefix}{{") }
    }

    pub(super) fn is_done(&self) -> bool {
        self.open.is_empty()
    }

    /// Returns the next part. It ends after the field with which it has reached `bytes`.
    pub(super) fn next_part(&mut self, bytes: usize) -> Result<String, Status> {
        while self.text.len() < bytes && !self.is_done() {
            self.step()
                .ok_or_else(|| Status::internal("the response cannot be written as JSON"))?;
        }
        Ok(std::mem::take(&mut self.text))
    }

    /// Writes a value, or begins or ends an object.
    fn step(&mut self) -> Option<()> {
        let (object, text) = (self.open.last_mut()?, &mut self.text);
        if object.rest.is_empty() {
            text.push_str(if object.last.is_some_and(|it| it.is_repeated) { "]}" } else { "}" });
            self.open.pop();
            return Some(());
        }
        let (tag, wire_type) = decode_key(&mut object.rest).ok()?;
        let field = object.message.fields().iter().find(|field| field.tag == tag)?;
        let number = decode_varint(&mut object.rest).ok()?;
        let bytes = match wire_type {
            WireType::Varint => Bytes::new(),
            WireType::LengthDelimited => {
                let length = usize::try_from(number).ok().filter(|it| *it <= object.rest.len())?;
                object.rest.split_to(length)
            }
            _ => return None,
        };
        if number == 0 && !field.is_repeated && !matches!(field.kind, FieldKind::Message(_)) {
            return Some(());
        }
        object.begin(field, text);
        match &field.kind {
            FieldKind::Bool => put(text, number != 0),
            FieldKind::Int64 => put(text, format_args!("\"{}\"", number.cast_signed())),
            FieldKind::Uint64 => put(text, format_args!("\"{number}\"")),
            FieldKind::Uint32 => put(text, number),
            FieldKind::Enum(values) => {
                let number = number.cast_signed();
                match values.iter().find(|(_, other)| i64::from(*other) == number) {
                    Some((name, _)) => put(text, format_args!("\"{name}\"")),
                    None => put(text, number),
                }
            }
            FieldKind::String => put(text, Value::from(String::from_utf8_lossy(&bytes))),
            FieldKind::Bytes => {
                text.push('"');
                STANDARD.encode_string(&bytes, text);
                text.push('"');
            }
            &FieldKind::Message(message) => {
                text.push('{');
                self.open.push(OpenObject { message, rest: bytes, last: None });
            }
        }
        Some(())
    }
}

impl OpenObject {
    /// Writes the text between the previous value and a value of this field.
    fn begin(&mut self, field: &'static Field, text: &mut String) {
        let separator = match self.last.replace(field) {
            Some(last) if last.is_repeated && last.tag == field.tag => return text.push(','),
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
