//! Commands, which modify the store, and their replies.
//!
//! ```text
//! put      1 · key bytes · value bytes
//! delete   2 · key bytes
//! cas      3 · key bytes · expected option · value option
//! propose  4 · data bytes
//! append   6 · key bytes · data bytes
//!
//! put      1 · replaced flag
//! deleted  2 · existed flag
//! cas      3 · swapped flag · actual option
//! proposed 4 · count u64
//! invalid  5 · text bytes
//! appended 6 · len u64
//! ```

use bytes::Bytes;

use crate::codec::{DecodeError, Reader, Writer};
use crate::{KEY_BYTES_MAX, VALUE_BYTES_MAX};

/// A write to the store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Sets a key.
    Put {
        /// The key.
        key: Bytes,
        /// Its new value.
        value: Bytes,
    },
    /// Removes a key.
    Delete {
        /// The key.
        key: Bytes,
    },
    /// Compare-and-swap: changes a key if it has the expected value.
    Cas {
        /// The key.
        key: Bytes,
        /// The value that the key must have. `None` means that the key must not be set.
        expected: Option<Bytes>,
        /// The new value. `None` removes the key.
        value: Option<Bytes>,
    },
    /// Appends to a key's value. A missing key is treated as empty. Unlike with a put, the value
    /// reveals how many times the command was applied.
    Append {
        /// The key.
        key: Bytes,
        /// The bytes to append.
        data: Bytes,
    },
    /// Applies opaque data, which the store does not keep. It counts the proposals and folds their
    /// data into a running hash, so that replicas with different proposals have different states.
    Propose {
        /// The data.
        data: Bytes,
    },
}

/// The result of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    /// The key is now set.
    Put {
        /// Whether it had a value before.
        replaced: bool,
    },
    /// The key is now unset.
    Deleted {
        /// Whether the key was set before.
        existed: bool,
    },
    /// The result of a compare-and-swap.
    Cas {
        /// Whether the key had the expected value and was changed.
        swapped: bool,
        /// The actual value if nothing was swapped. `None` means that the key is not set.
        actual: Option<Bytes>,
    },
    /// The data was appended.
    Appended {
        /// New length of the value in bytes.
        len: u64,
    },
    /// The proposal was counted.
    Proposed {
        /// Number of proposals so far, including this one.
        count: u64,
    },
    /// The command was invalid and changed nothing.
    Invalid(String),
}

/// Why the store rejected a command.
// These messages must not change: they end up in replicated replies (`Reply::Invalid`), which are
// hashed and cached in sessions. Nodes with different wording would diverge.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidCommand {
    /// The bytes could not be decoded.
    #[error("not a command: {0}")]
    Unreadable(#[from] DecodeError),
    /// The key is empty.
    #[error("the key is empty")]
    KeyEmpty,
    /// The key is longer than [`KEY_BYTES_MAX`].
    #[error("the key has {0} bytes, more than the {KEY_BYTES_MAX} allowed")]
    KeyTooLong(usize),
    /// A value in the command is longer than [`VALUE_BYTES_MAX`].
    #[error("the value has {0} bytes, more than the {VALUE_BYTES_MAX} allowed")]
    ValueTooLong(usize),
}

/// Checks whether the store would accept these bytes as a command. Call this before appending the
/// command to the log, because rejecting it later costs a replication round.
pub fn validate(bytes: &[u8]) -> Result<(), String> {
    CommandRef::parse_valid(bytes).map(drop).map_err(|error| match error {
        // The client may believe that the cluster runs another state machine.
        InvalidCommand::Unreadable(reason) => format!("invalid key-value store command: {reason}"),
        other => other.to_string(),
    })
}

const PUT: u8 = 1;
const DELETE: u8 = 2;
const CAS: u8 = 3;
const PROPOSE: u8 = 4;
pub(crate) const INVALID: u8 = 5;
const APPEND: u8 = 6;

/// A borrowed command, which the store can validate and apply without copying data that it does not
/// keep.
#[derive(Clone, Copy)]
pub(crate) enum CommandRef<'a> {
    Put { key: &'a [u8], value: &'a [u8] },
    Delete { key: &'a [u8] },
    Cas { key: &'a [u8], expected: Option<&'a [u8]>, value: Option<&'a [u8]> },
    Propose { data: &'a [u8] },
    Append { key: &'a [u8], data: &'a [u8] },
}

impl<'a> CommandRef<'a> {
    pub(crate) fn parse(bytes: &'a [u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let command = match reader.u8()? {
            PUT => Self::Put { key: reader.bytes()?, value: reader.bytes()? },
            DELETE => Self::Delete { key: reader.bytes()? },
            CAS => Self::Cas {
                key: reader.bytes()?,
                expected: reader.option()?,
                value: reader.option()?,
            },
            PROPOSE => Self::Propose { data: reader.bytes()? },
            APPEND => Self::Append { key: reader.bytes()?, data: reader.bytes()? },
            tag => return Err(DecodeError::UnknownTag(tag)),
        };
        reader.end()?;
        Ok(command)
    }

    /// Decodes a command and checks the limits.
    pub(crate) fn parse_valid(bytes: &'a [u8]) -> Result<Self, InvalidCommand> {
        let command = Self::parse(bytes)?;
        command.check()?;
        Ok(command)
    }

    /// Checks the limits on keys and values.
    pub(crate) fn check(&self) -> Result<(), InvalidCommand> {
        let (key, values) = match *self {
            Self::Put { key, value } => (Some(key), [Some(value), None]),
            Self::Delete { key } => (Some(key), [None, None]),
            Self::Cas { key, expected, value } => (Some(key), [expected, value]),
            Self::Propose { data } => (None, [Some(data), None]),
            Self::Append { key, data } => (Some(key), [Some(data), None]),
        };
        match key.map(<[u8]>::len) {
            Some(0) => return Err(InvalidCommand::KeyEmpty),
            Some(len) if len > KEY_BYTES_MAX => return Err(InvalidCommand::KeyTooLong(len)),
            Some(_) | None => (),
        }
        for value in values.iter().flatten() {
            if value.len() > VALUE_BYTES_MAX {
                return Err(InvalidCommand::ValueTooLong(value.len()));
            }
        }
        Ok(())
    }
}

impl Command {
    /// Encodes the command.
    pub fn encode(&self) -> Bytes {
        match self {
            Self::Put { key, value } => {
                Writer::new(PUT, key.len() + value.len()).bytes(key).bytes(value)
            }
            Self::Delete { key } => Writer::new(DELETE, key.len()).bytes(key),
            Self::Cas { key, expected, value } => {
                let values = [expected, value].into_iter().flatten();
                let size = key.len() + values.map(Bytes::len).sum::<usize>();
                let writer = Writer::new(CAS, size).bytes(key);
                writer.option(expected.as_deref()).option(value.as_deref())
            }
            Self::Propose { data } => Writer::new(PROPOSE, data.len()).bytes(data),
            Self::Append { key, data } => {
                Writer::new(APPEND, key.len() + data.len()).bytes(key).bytes(data)
            }
        }
        .finish()
    }

    /// Decodes a command without copying. Does not check key and value limits; [`validate`] and the
    /// store do.
    pub fn decode(bytes: &Bytes) -> Result<Self, DecodeError> {
        let part = |part: &[u8]| bytes.slice_ref(part);
        Ok(match CommandRef::parse(bytes)? {
            CommandRef::Put { key, value } => Self::Put { key: part(key), value: part(value) },
            CommandRef::Delete { key } => Self::Delete { key: part(key) },
            CommandRef::Cas { key, expected, value } => {
                Self::Cas { key: part(key), expected: expected.map(part), value: value.map(part) }
            }
            CommandRef::Propose { data } => Self::Propose { data: part(data) },
            CommandRef::Append { key, data } => Self::Append { key: part(key), data: part(data) },
        })
    }

    #[cfg(feature = "store")]
    pub(crate) fn view(&self) -> CommandRef<'_> {
        match self {
            Self::Put { key, value } => CommandRef::Put { key, value },
            Self::Delete { key } => CommandRef::Delete { key },
            Self::Cas { key, expected, value } => {
                CommandRef::Cas { key, expected: expected.as_deref(), value: value.as_deref() }
            }
            Self::Propose { data } => CommandRef::Propose { data },
            Self::Append { key, data } => CommandRef::Append { key, data },
        }
    }
}

impl Reply {
    /// Encodes the reply. The most common reply does not allocate.
    pub fn encode(&self) -> Bytes {
        match self {
            Self::Put { replaced: false } => return Bytes::from_static(&[PUT, 0]),
            Self::Put { replaced: true } => return Bytes::from_static(&[PUT, 1]),
            Self::Deleted { existed } => Writer::new(DELETE, 0).flag(*existed),
            Self::Cas { swapped, actual } => {
                let size = actual.as_ref().map_or(0, Bytes::len);
                Writer::new(CAS, size).flag(*swapped).option(actual.as_deref())
            }
            Self::Proposed { count } => Writer::new(PROPOSE, 0).u64(*count),
            Self::Appended { len } => Writer::new(APPEND, 0).u64(*len),
            Self::Invalid(reason) => Writer::new(INVALID, reason.len()).bytes(reason.as_bytes()),
        }
        .finish()
    }

    /// Decodes a reply. Its byte fields share the input buffer.
    pub fn decode(bytes: &Bytes) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let reply = match reader.u8()? {
            PUT => Self::Put { replaced: reader.flag()? },
            DELETE => Self::Deleted { existed: reader.flag()? },
            CAS => Self::Cas {
                swapped: reader.flag()?,
                actual: reader.option()?.map(|actual| bytes.slice_ref(actual)),
            },
            PROPOSE => Self::Proposed { count: reader.u64()? },
            APPEND => Self::Appended { len: reader.u64()? },
            INVALID => {
                let text = str::from_utf8(reader.bytes()?).ok().ok_or(DecodeError::NotUtf8)?;
                Self::Invalid(text.to_owned())
            }
            tag => return Err(DecodeError::UnknownTag(tag)),
        };
        reader.end()?;
        Ok(reply)
    }
}
