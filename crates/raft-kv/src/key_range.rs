//! Key ranges in etcd's notation.

use std::ops::Bound;

use bytes::Bytes;

/// A single key or a range of keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyRange<'a> {
    /// The first key.
    pub key: &'a [u8],
    /// The exclusive end. If empty, the range contains only `key`. A single zero byte means
    /// unbounded.
    pub range_end: &'a [u8],
}

impl<'a> KeyRange<'a> {
    /// All keys.
    pub const ALL: Self = Self { key: &[0], range_end: &[0] };

    /// Creates a range from the two fields of a request.
    pub fn new(key: &'a [u8], range_end: &'a [u8]) -> Self {
        Self { key, range_end }
    }

    /// The upper bound.
    pub fn end(&self) -> Bound<&'a [u8]> {
        match self.range_end {
            [] => Bound::Included(self.key),
            [0] => Bound::Unbounded,
            end => Bound::Excluded(end),
        }
    }

    /// Whether the range specifies a single key.
    pub(crate) fn is_single(&self) -> bool {
        self.range_end.is_empty()
    }

    /// Whether the range cannot contain any key.
    pub fn is_empty(&self) -> bool {
        !self.contains(self.key)
    }

    /// Whether the range contains the key.
    pub fn contains(&self, key: &[u8]) -> bool {
        match self.end() {
            Bound::Included(only) => key == only,
            Bound::Excluded(end) => self.key <= key && key < end,
            Bound::Unbounded => self.key <= key,
        }
    }
}

/// The `range_end` that selects all keys starting with `prefix`.
pub fn prefix_end(prefix: &[u8]) -> Bytes {
    let Some(last) = prefix.iter().rposition(|&byte| byte != 0xff) else {
        return Bytes::from_static(&[0]); // The range is unbounded.
    };
    let mut end = prefix[..=last].to_vec();
    end[last] += 1;
    end.into()
}
