//! A zero-copy range response, which borrows its keys from the store until it is encoded.

use bytes::{BufMut, BytesMut};
use prost::encoding::{self, WireType};

use super::version::Version;
use crate::messages::{RangeResponse, ResponseHeader};

/// A key with its value.
pub(super) type KeyVersion<'a> = (&'a [u8], Version<'a>);

/// A [`RangeResponse`] that borrows its keys and values.
#[derive(Debug)]
pub struct RangeView<'a> {
    /// The store sets only the revision.
    pub header: ResponseHeader,
    pub(super) found: Vec<KeyVersion<'a>>,
    pub(super) keys_only: bool,
    pub(super) more: bool,
    pub(super) count: i64,
}

/// The field numbers of a [`RangeResponse`].
const HEADER: u32 = 1;
const KVS: u32 = 2;
const MORE: u32 = 3;
const COUNT: u32 = 4;

/// A field number and value. Protobuf omits zero and empty fields.
#[derive(Clone, Copy)]
enum Field<'a> {
    Number(u32, i64),
    Data(u32, &'a [u8]),
}

impl RangeView<'_> {
    /// The length of the encoding.
    pub fn encoded_len(&self) -> usize {
        let key_values = self.found.iter().map(|found| key_value_len(found, self.keys_only));
        encoding::message::encoded_len(HEADER, &self.header)
            + key_values.sum::<usize>()
            + len(&self.last_fields())
    }

    /// Appends the encoding of the [`RangeResponse`].
    pub fn encode(&self, out: &mut BytesMut) {
        encoding::message::encode(HEADER, &self.header, out);
        for found in &self.found {
            put_key_value(found, self.keys_only, out, BytesMut::extend_from_slice);
        }
        put(&self.last_fields(), out);
    }

    pub(super) fn into_message(self) -> RangeResponse {
        let Self { header, found, keys_only, more, count } = self;
        let kvs = found.into_iter().map(|(key, version)| {
            if keys_only { version.without_value(key) } else { version.to_message(key) }
        });
        RangeResponse { header: Some(header), kvs: kvs.collect(), more, count }
    }

    fn last_fields(&self) -> [Field<'static>; 2] {
        [Field::Number(MORE, self.more.into()), Field::Number(COUNT, self.count)]
    }
}

/// The encoded length of an element of `kvs`.
pub(super) fn key_value_len(found: &KeyVersion<'_>, keys_only: bool) -> usize {
    delimited_len(len(&key_value_fields(found, keys_only)))
}

/// Encodes an element of `kvs`. `put_value` appends the bytes of a non-empty value.
pub(super) fn put_key_value<B: BufMut>(
    found: &KeyVersion<'_>,
    keys_only: bool,
    out: &mut B,
    put_value: impl FnOnce(&mut B, &[u8]),
) {
    let fields = key_value_fields(found, keys_only);
    put_delimiter(KVS, len(&fields), out);
    let [before_value @ .., value, lease] = fields;
    put(&before_value, out);
    if let Field::Data(tag, value @ [_, ..]) = value {
        put_delimiter(tag, value.len(), out);
        put_value(out, value);
    }
    put(&[lease], out);
}

/// The fields of a `KeyValue`.
fn key_value_fields<'a>((key, version): &KeyVersion<'a>, keys_only: bool) -> [Field<'a>; 6] {
    [
        Field::Data(1, key),
        Field::Number(2, version.info.create_revision),
        Field::Number(3, version.info.mod_revision),
        Field::Number(4, version.info.version),
        Field::Data(5, if keys_only { &[] } else { version.value() }),
        Field::Number(6, version.info.lease),
    ]
}

fn len<const N: usize>(fields: &[Field<'_>; N]) -> usize {
    let lengths = fields.iter().map(|field| match *field {
        Field::Number(_, 0) | Field::Data(_, []) => 0,
        Field::Number(tag, number) => encoding::int64::encoded_len(tag, &number),
        Field::Data(_, data) => delimited_len(data.len()),
    });
    lengths.sum()
}

fn put<const N: usize>(fields: &[Field<'_>; N], out: &mut impl BufMut) {
    for field in fields {
        match *field {
            Field::Number(_, 0) | Field::Data(_, []) => (),
            Field::Number(tag, number) => encoding::int64::encode(tag, &number, out),
            Field::Data(tag, data) => {
                put_delimiter(tag, data.len(), out);
                out.put_slice(data);
            }
        }
    }
}

/// The length of a field with this many bytes of content. All tags here fit into one byte.
fn delimited_len(content: usize) -> usize {
    1 + encoding::encoded_len_varint(content as u64) + content
}

fn put_delimiter(tag: u32, content: usize, out: &mut impl BufMut) {
    encoding::encode_key(tag, WireType::LengthDelimited, out);
    encoding::encode_varint(content as u64, out);
}

#[cfg(test)]
mod tests {
    use prost::Message as _;

    use super::*;
    use crate::KeyInfo;
    use crate::store::version::Value;

    #[test]
    fn encoding_matches_the_message() {
        let data = vec![7; 20_000];
        let numbers = [0, 1, 127, 128, 1 << 40, i64::MAX, -1, i64::MIN];
        let lengths = [0, 1, 100, 127, 128, 16_383, 20_000];
        let found = |at: usize| {
            let [create_revision, mod_revision, version, lease] =
                [0, 1, 2, 3].map(|field| numbers[(at + field) % numbers.len()]);
            let info = KeyInfo { create_revision, mod_revision, version, lease };
            let value = Value::Copied(&data[..lengths[at % lengths.len()]]);
            (&data[..=at * 3], Version { info, value })
        };
        for (keys, keys_only, more, count) in
            [(0, false, false, 0), (56, false, true, 300), (56, true, false, 56)]
        {
            let header = ResponseHeader { revision: count, ..ResponseHeader::default() };
            let found = (0..keys).map(found).collect();
            let view = RangeView { header, found, keys_only, more, count };
            let mut encoded = BytesMut::new();
            view.encode(&mut encoded);
            assert_eq!(view.encoded_len(), encoded.len());
            assert!(encoded == view.into_message().encode_to_vec(), "{keys} keys");
        }
    }
}
