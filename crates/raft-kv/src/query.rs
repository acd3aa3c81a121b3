//! Queries, which read the store, and their responses.
//!
//! ```text
//! get    1 · key bytes
//! range  2 · start bytes · end bytes · limit u32
//!
//! value  1 · value option
//! pairs  2 · more flag · count u32 · (key bytes · value bytes)…
//! ```

use bytes::Bytes;

use crate::codec::{DecodeError, Reader, Writer};

/// A read from the store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Query {
    /// Reads a key.
    Get {
        /// The key.
        key: Bytes,
    },
    /// Reads several keys in ascending order.
    Range {
        /// The first key, inclusive. If it is empty, the range starts at the first key of the
        /// store.
        start: Bytes,
        /// The end of the range, exclusive. If it is empty, the range goes to the last key of the
        /// store.
        end: Bytes,
        /// Maximum number of pairs to return. 0 means as many as the limits of the store allow.
        /// These limits ([`crate::RANGE_PAIRS_MAX`], [`crate::RANGE_BYTES_MAX`]) always apply.
        limit: u32,
    },
}

/// The result of a query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The value of a key, if it is set.
    Value(Option<Bytes>),
    /// Key-value pairs in ascending key order.
    Pairs {
        /// The keys and values.
        pairs: Vec<(Bytes, Bytes)>,
        /// Whether a limit truncated the response. The client can resume just after the last key.
        more: bool,
    },
}

const GET: u8 = 1;
const RANGE: u8 = 2;

/// Size of the smallest pair: two lengths.
const PAIR_BYTES_MIN: usize = 8;

impl Query {
    /// Encodes the query.
    pub fn encode(&self) -> Bytes {
        match self {
            Self::Get { key } => Writer::new(GET, key.len()).bytes(key),
            Self::Range { start, end, limit } => {
                Writer::new(RANGE, start.len() + end.len()).bytes(start).bytes(end).u32(*limit)
            }
        }
        .finish()
    }

    /// Decodes a query without copying.
    pub fn decode(bytes: &Bytes) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let query = match reader.u8()? {
            GET => Self::Get { key: bytes.slice_ref(reader.bytes()?) },
            RANGE => Self::Range {
                start: bytes.slice_ref(reader.bytes()?),
                end: bytes.slice_ref(reader.bytes()?),
                limit: reader.u32()?,
            },
            tag => return Err(DecodeError::UnknownTag(tag)),
        };
        reader.end()?;
        Ok(query)
    }
}

impl Answer {
    /// Encodes the response.
    pub fn encode(&self) -> Bytes {
        match self {
            Self::Value(value) => {
                let size = value.as_ref().map_or(0, Bytes::len);
                Writer::new(GET, size).option(value.as_deref())
            }
            Self::Pairs { pairs, more } => {
                let size = pairs.iter().map(|(key, value)| key.len() + value.len());
                let size = size.sum::<usize>() + PAIR_BYTES_MIN * pairs.len();
                let count = u32::try_from(pairs.len()).expect("the number of pairs is bounded");
                let mut writer = Writer::new(RANGE, size).flag(*more).u32(count);
                for (key, value) in pairs {
                    writer = writer.bytes(key).bytes(value);
                }
                writer
            }
        }
        .finish()
    }

    /// Decodes a response without copying keys or values.
    pub fn decode(bytes: &Bytes) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let answer = match reader.u8()? {
            GET => Self::Value(reader.option()?.map(|value| bytes.slice_ref(value))),
            RANGE => {
                let more = reader.flag()?;
                let count = usize::try_from(reader.u32()?).unwrap_or(usize::MAX);
                if reader.remaining() / PAIR_BYTES_MIN < count {
                    return Err(DecodeError::Truncated);
                }
                let mut pairs = Vec::with_capacity(count);
                for _ in 0..count {
                    let key = bytes.slice_ref(reader.bytes()?);
                    pairs.push((key, bytes.slice_ref(reader.bytes()?)));
                }
                Self::Pairs { pairs, more }
            }
            tag => return Err(DecodeError::UnknownTag(tag)),
        };
        reader.end()?;
        Ok(answer)
    }
}
