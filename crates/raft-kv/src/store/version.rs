//! MVCC key versions, and the changes between them.

use bytes::Bytes;

use crate::messages::event::EventType;
use crate::messages::{Event, KeyValue};

/// An upper bound on the size of a change in a block, excluding its key and values. State machine
/// behaviour depends on this value.
pub(super) const CHANGE_OVERHEAD: usize = 96;

/// A key's metadata.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeyInfo {
    /// The revision at which the key was last created.
    pub create_revision: i64,
    /// The revision of the last put.
    pub mod_revision: i64,
    /// The number of puts since the key was created.
    pub version: i64,
    /// The lease of the key, or 0.
    pub lease: i64,
}

/// The value of a key in the map.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) value: Bytes,
    pub(super) info: KeyInfo,
}

/// The value of a key at some revision, borrowed from the map or the history.
#[derive(Clone, Copy, Debug)]
pub struct Version<'a> {
    /// The revisions and the lease.
    pub info: KeyInfo,
    pub(super) value: Value<'a>,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Value<'a> {
    /// A slice of a history block.
    Copied(&'a [u8]),
    Shared(&'a Bytes),
}

/// A put or a deletion. A revision can contain several changes, even to the same key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Change<'a> {
    /// The revision of the command.
    pub revision: i64,
    /// The key.
    pub key: &'a [u8],
    /// `None` if the key is new.
    pub old: Option<Version<'a>>,
    /// `None` for a deletion.
    pub new: Option<Version<'a>>,
}

impl KeyInfo {
    /// The metadata of every key in state machine version 1.
    pub(super) const FIRST: Self =
        Self { create_revision: 1, mod_revision: 1, version: 1, lease: 0 };

    /// A key's metadata after a put at this revision.
    pub(super) fn after_put(old: Option<Self>, revision: i64, lease: i64) -> Self {
        match old {
            Some(old) => Self { mod_revision: revision, version: old.version + 1, lease, ..old },
            None => Self { create_revision: revision, mod_revision: revision, version: 1, lease },
        }
    }
}

impl Entry {
    pub(super) fn version(&self) -> Version<'_> {
        Version { info: self.info, value: Value::Shared(&self.value) }
    }
}

impl<'a> Version<'a> {
    /// The value.
    pub fn value(&self) -> &'a [u8] {
        match self.value {
            Value::Copied(value) => value,
            Value::Shared(value) => value,
        }
    }

    pub(super) fn to_bytes(self) -> Bytes {
        match self.value {
            Value::Copied(value) => Bytes::copy_from_slice(value),
            Value::Shared(value) => value.clone(),
        }
    }

    pub(super) fn to_message(self, key: &[u8]) -> KeyValue {
        KeyValue { value: self.to_bytes(), ..self.without_value(key) }
    }

    pub(super) fn without_value(self, key: &[u8]) -> KeyValue {
        let KeyInfo { create_revision, mod_revision, version, lease } = self.info;
        let key = Bytes::copy_from_slice(key);
        KeyValue { key, create_revision, mod_revision, version, value: Bytes::new(), lease }
    }
}

impl PartialEq for Version<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.info == other.info && self.value() == other.value()
    }
}

impl Eq for Version<'_> {}

impl Change<'_> {
    /// The change after a compaction, which removes the old versions up to its revision.
    pub(super) fn after_compaction(self, compacted: i64) -> Self {
        Self { old: self.old.filter(|_| compacted < self.revision), ..self }
    }

    /// The watch event, including the old version if `prev_kv` is set.
    pub fn event(&self, prev_kv: bool) -> Event {
        let (kind, kv) = match self.new {
            Some(new) => (EventType::Put, new.to_message(self.key)),
            None => {
                let key = Bytes::copy_from_slice(self.key);
                let mod_revision = self.revision;
                (EventType::Delete, KeyValue { key, mod_revision, ..KeyValue::default() })
            }
        };
        let prev_kv = if prev_kv { self.old.map(|old| old.to_message(self.key)) } else { None };
        Event { r#type: kind.into(), kv: Some(kv), prev_kv }
    }

    /// The accounted size of the change. State machine behaviour depends on this value.
    pub fn size(&self) -> u64 {
        let len = |version: Option<Version<'_>>| version.map_or(0, |version| version.value().len());
        (CHANGE_OVERHEAD + self.key.len() + len(self.old) + len(self.new)) as u64
    }
}
