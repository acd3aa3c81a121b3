//! Transcodes a request from JSON to Protobuf. The parser is streaming, because a short input could
//! expand into a very large tree.

use std::fmt;

use base64::Engine as _;
use base64::alphabet::{STANDARD, URL_SAFE};
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use bytes::{Bytes, BytesMut};
use prost::encoding::{WireType, encode_key, encode_varint};
use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use tonic::Status;

use crate::schema::{Field, FieldKind, MessageType, MethodType};

/// Protobuf's JSON mapping accepts both base64 alphabets, with or without padding.
const LENIENT: GeneralPurposeConfig = GeneralPurposeConfig::new()
    .with_decode_padding_mode(DecodePaddingMode::Indifferent)
    .with_decode_allow_trailing_bits(true);
static BASE64: [GeneralPurpose; 2] =
    [GeneralPurpose::new(&STANDARD, LENIENT), GeneralPurpose::new(&URL_SAFE, LENIENT)];

/// Above this value, a number with a fraction or an exponent may have been rounded.
const SAFE_INTEGER_MAX: f64 = 9e15;

/// Returns the gRPC request body. A request stream is a sequence of objects, and an empty unary
/// request uses all defaults.
pub(super) fn to_grpc(method: &MethodType, json: &[u8]) -> Result<Bytes, Status> {
    let invalid = |error| Status::invalid_argument(format!("invalid request: {error}"));
    let mut body = BytesMut::new();
    let mut add = |json| {
        let mut parser = serde_json::Deserializer::from_slice(json);
        let mut message = Vec::new();
        parser.deserialize_any(ObjectSeed { message: method.request, out: &mut message })?;
        parser.end()?;
        raft_rpc::put_with(message.len(), &mut body, |out| out.extend_from_slice(&message));
        Ok::<_, serde_json::Error>(())
    };
    if method.streams_requests {
        let mut values = serde_json::Deserializer::from_slice(json).into_iter::<IgnoredAny>();
        let mut start = 0;
        while values.next().transpose().map_err(invalid)?.is_some() {
            add(&json[start..values.byte_offset()]).map_err(invalid)?;
            start = values.byte_offset();
        }
    } else {
        add(if json.trim_ascii().is_empty() { b"{}" } else { json }).map_err(invalid)?;
    }
    Ok(body.freeze())
}

/// Decodes Base64. Like etcd, ignores the line breaks that some client encoders insert.
fn decode_base64(text: &str) -> Option<Vec<u8>> {
    let decode = |text: &str| BASE64.iter().find_map(|engine| engine.decode(text).ok());
    decode(text).or_else(|| decode(&text.replace(['\r', '\n'], "")))
}

/// Appends the fields of an object.
struct ObjectSeed<'a> {
    message: MessageType,
    out: &'a mut Vec<u8>,
}

/// Looks up a field by name.
struct NameSeed(&'static [Field]);

/// Appends a field and returns whether it has a value.
struct ValueSeed<'a> {
    field: &'static Field,
    position: Position,
    out: &'a mut Vec<u8>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Position {
    Single,
    List,
    /// An element of a list.
    Element,
}

impl<'de> Visitor<'de> for ObjectSeed<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    /// The default error would echo the whole string.
    fn visit_str<E: Error>(self, _text: &str) -> Result<(), E> {
        Err(E::custom("invalid type: string, expected an object"))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let mut seen_fields: Vec<&Field> = Vec::new();
        while let Some(field) = map.next_key_seed(NameSeed(self.message.fields()))? {
            let Some(field) = field else {
                map.next_value::<IgnoredAny>()?;
                continue;
            };
            let position = if field.is_repeated { Position::List } else { Position::Single };
            if !map.next_value_seed(ValueSeed { field, position, out: self.out })? {
                continue;
            }
            let conflicts = |other: &&&Field| {
                other.tag == field.tag || (field.oneof.is_some() && other.oneof == field.oneof)
            };
            if let Some(other) = seen_fields.iter().find(conflicts) {
                let name = &field.name;
                let other = &other.name;
                return Err(Error::custom(format_args!("`{name}` cannot follow `{other}`")));
            }
            seen_fields.push(field);
        }
        Ok(())
    }
}

impl<'de> DeserializeSeed<'de> for NameSeed {
    type Value = Option<&'static Field>;

    fn deserialize<D: Deserializer<'de>>(self, parser: D) -> Result<Self::Value, D::Error> {
        parser.deserialize_str(self)
    }
}

impl Visitor<'_> for NameSeed {
    type Value = Option<&'static Field>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a field name")
    }

    fn visit_str<E: Error>(self, name: &str) -> Result<Self::Value, E> {
        Ok(self.0.iter().find(|field| field.name == name || field.json_name == name))
    }
}

impl<'de> DeserializeSeed<'de> for ValueSeed<'_> {
    type Value = bool;

    fn deserialize<D: Deserializer<'de>>(self, parser: D) -> Result<bool, D::Error> {
        parser.deserialize_any(self)
    }
}

impl ValueSeed<'_> {
    /// The expected type of the value, or `None` if a list is expected.
    fn kind(&self) -> Option<&'static FieldKind> {
        (self.position != Position::List).then_some(&self.field.kind)
    }

    fn type_error<E: Error>(&self) -> E {
        let expected: &dyn serde::de::Expected = self;
        E::custom(format_args!("`{}` must be {expected}", self.field.name))
    }

    fn put_number<E: Error>(self, number: Option<u64>) -> Result<bool, E> {
        let number = number.ok_or_else(|| self.type_error::<E>())?;
        encode_key(self.field.tag, WireType::Varint, self.out);
        encode_varint(number, self.out);
        Ok(true)
    }

    fn put_integer<E: Error>(self, integer: Option<i128>) -> Result<bool, E> {
        let number = integer.and_then(|integer| match self.kind()? {
            FieldKind::Int64 => i64::try_from(integer).ok().map(i64::cast_unsigned),
            FieldKind::Uint64 => u64::try_from(integer).ok(),
            FieldKind::Uint32 => u32::try_from(integer).ok().map(u64::from),
            FieldKind::Enum(_) => {
                i32::try_from(integer).ok().map(|number| i64::from(number).cast_unsigned())
            }
            _ => None,
        });
        self.put_number(number)
    }

    fn put_bytes<E: Error>(self, bytes: Option<&[u8]>) -> Result<bool, E> {
        let bytes = bytes.ok_or_else(|| self.type_error::<E>())?;
        encode_key(self.field.tag, WireType::LengthDelimited, self.out);
        encode_varint(bytes.len() as u64, self.out);
        self.out.extend_from_slice(bytes);
        Ok(true)
    }
}

impl<'de> Visitor<'de> for ValueSeed<'_> {
    type Value = bool;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.kind() {
            None => "a list",
            Some(FieldKind::Bool) => "true or false",
            Some(FieldKind::Int64) => "a 64-bit integer",
            Some(FieldKind::Uint64) => "an unsigned 64-bit integer",
            Some(FieldKind::Uint32) => "an unsigned 32-bit integer",
            Some(FieldKind::String) => "a string",
            Some(FieldKind::Bytes) => "a base64 string",
            Some(FieldKind::Message(_)) => "an object",
            Some(FieldKind::Enum(values)) => {
                let names: Vec<&str> = values.iter().map(|(name, _)| name.as_str()).collect();
                return write!(f, "one of {}", names.join(", "));
            }
        })
    }

    fn visit_unit<E: Error>(self) -> Result<bool, E> {
        if self.position == Position::Element { Err(self.type_error()) } else { Ok(false) }
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<bool, E> {
        let number = matches!(self.kind(), Some(FieldKind::Bool)).then_some(value.into());
        self.put_number(number)
    }

    fn visit_i64<E: Error>(self, value: i64) -> Result<bool, E> {
        self.put_integer(Some(value.into()))
    }

    fn visit_u64<E: Error>(self, value: u64) -> Result<bool, E> {
        self.put_integer(Some(value.into()))
    }

    #[expect(clippy::cast_possible_truncation, reason = "the value is a small integer")]
    fn visit_f64<E: Error>(self, value: f64) -> Result<bool, E> {
        let is_integer = value.fract() == 0.0 && value.abs() < SAFE_INTEGER_MAX;
        self.put_integer(is_integer.then_some(value as i128))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<bool, E> {
        match self.kind() {
            Some(FieldKind::String) => self.put_bytes(Some(text.as_bytes())),
            Some(FieldKind::Bytes) => self.put_bytes(decode_base64(text).as_deref()),
            Some(FieldKind::Enum(values)) => {
                let value = values.iter().find(|(name, _)| name == text);
                self.put_integer(value.map(|(_, number)| (*number).into()))
            }
            _ => self.put_integer(text.parse().ok()),
        }
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<bool, A::Error> {
        if self.position != Position::List {
            return Err(self.type_error());
        }
        let field = self.field;
        let position = Position::Element;
        while list.next_element_seed(ValueSeed { field, position, out: self.out })?.is_some() {}
        Ok(true)
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<bool, A::Error> {
        let Some(&FieldKind::Message(message)) = self.kind() else { return Err(self.type_error()) };
        let mut nested = Vec::new();
        ObjectSeed { message, out: &mut nested }.visit_map(map)?;
        self.put_bytes(Some(&nested))
    }
}
