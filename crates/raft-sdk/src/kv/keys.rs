//! Key selectors and key-value pairs.

use bytes::Bytes;
use raft_kv::{KeyRange, messages, prefix_end};

use super::{LeaseId, copy};

/// The keys that an operation reads, deletes or watches.
///
/// Operations reject an empty key, prefix or start, so that an unset variable cannot select the
/// whole store. [`Keys::all`] selects it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Keys {
    pub(super) key: Bytes,
    pub(super) range_end: Bytes,
}

impl Keys {
    /// A single key.
    pub fn one(key: impl AsRef<[u8]>) -> Self {
        Self { key: copy(key), range_end: Bytes::new() }
    }

    /// All keys that start with the prefix.
    pub fn prefix(prefix: impl AsRef<[u8]>) -> Self {
        let key = copy(prefix);
        Self { range_end: prefix_end(&key), key }
    }

    /// The keys from `start` (inclusive) to `end` (exclusive). An empty `end` is unbounded.
    pub fn range(start: impl AsRef<[u8]>, end: impl AsRef<[u8]>) -> Self {
        let key = copy(start);
        let end = copy(end);
        match *end {
            [] => Self { key, ..Self::all() },
            // No key sorts before a zero byte, so the range is empty. On the wire, that end would
            // mean unbounded.
            [0] => Self { key: Bytes::from_static(&[1]), range_end: Bytes::from_static(&[1]) },
            _ => Self { key, range_end: end },
        }
    }

    /// All keys of the store.
    pub fn all() -> Self {
        let KeyRange { key, range_end } = KeyRange::ALL;
        Self { key: Bytes::from_static(key), range_end: Bytes::from_static(range_end) }
    }

    pub(super) fn into_range(self) -> messages::RangeRequest {
        let Self { key, range_end } = self;
        messages::RangeRequest { key, range_end, ..Default::default() }
    }

    pub(super) fn into_deletion(self) -> messages::DeleteRangeRequest {
        messages::DeleteRangeRequest { key: self.key, range_end: self.range_end, prev_kv: false }
    }
}

/// A key-value pair. Each write that changes keys increments the store's revision.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct KeyValue {
    /// The key.
    pub key: Bytes,
    /// The value.
    pub value: Bytes,
    /// The revision at which the key was last created.
    pub create_revision: i64,
    /// The revision of the key's last change.
    pub mod_revision: i64,
    /// The number of writes to the key since it was created.
    pub version: i64,
    /// The attached lease. The key is deleted when it expires or is revoked.
    pub lease: Option<LeaseId>,
}

impl KeyValue {
    #[doc(hidden)]
    pub fn from_wire(message: messages::KeyValue) -> Self {
        let messages::KeyValue { key, create_revision, mod_revision, version, value, lease } =
            message;
        let lease = LeaseId::from_wire(lease);
        Self { key, value, create_revision, mod_revision, version, lease }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_select_the_whole_store_only_by_name() {
        let has_x = |keys: Keys| {
            let range = keys.into_range();
            raft_kv::request::check_range(&range).is_ok()
                && KeyRange::new(&range.key, &range.range_end).contains(b"x")
        };
        for keys in [Keys::all(), Keys::prefix("x"), Keys::range("a", ""), Keys::range("x", "y")] {
            assert!(has_x(keys.clone()), "{keys:?}");
        }
        for keys in [Keys::prefix(""), Keys::one(""), Keys::range("", ""), Keys::range("\0", "\0")]
        {
            assert!(!has_x(keys.clone()), "{keys:?}");
        }
    }
}
