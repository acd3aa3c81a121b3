//! Tree keys with small-string optimization.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::sync::Arc;

/// The longest key stored inline in a tree node.
const INLINE_BYTES_MAX: usize = 30;

/// A key that can be cloned without allocating. While a snapshot shares the tree, each write copies
/// a tree node with all its keys, and that cost must not grow with key length.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Key {
    /// The length and the zero-padded bytes.
    Short(u8, [u8; INLINE_BYTES_MAX]),
    Long(Arc<[u8]>),
}

impl Key {
    pub(crate) fn from_slice(key: &[u8]) -> Self {
        Self::short(key).unwrap_or_else(|| Self::Long(key.into()))
    }

    /// Returns an inline key, if `key` is short enough. Lookups are faster with it than with a
    /// slice.
    #[inline]
    pub(crate) fn short(key: &[u8]) -> Option<Self> {
        let mut bytes = [0; INLINE_BYTES_MAX];
        bytes.get_mut(..key.len())?.copy_from_slice(key);
        Some(Self::Short(u8::try_from(key.len()).ok()?, bytes))
    }

    #[inline]
    pub(crate) fn as_slice(&self) -> &[u8] {
        match self {
            Self::Short(len, bytes) => &bytes[..usize::from(*len)],
            Self::Long(bytes) => bytes,
        }
    }
}

impl Borrow<[u8]> for Key {
    #[inline]
    fn borrow(&self) -> &[u8] {
        self.as_slice()
    }
}

impl Ord for Key {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        // Big-endian integers sort like their bytes, and avoid a `memcmp` call.
        let numbers = |len: u8, bytes: &[u8; INLINE_BYTES_MAX]| {
            let number = |half: Option<&[u8; 16]>| half.map(|half| u128::from_be_bytes(*half));
            (number(bytes.first_chunk()), number(bytes.last_chunk()), len)
        };
        match (self, other) {
            (Self::Short(len, bytes), Self::Short(other_len, other_bytes)) => {
                numbers(*len, bytes).cmp(&numbers(*other_len, other_bytes))
            }
            _ => self.as_slice().cmp(other.as_slice()),
        }
    }
}

impl PartialOrd for Key {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Short and long keys sort consistently, and clones of a long key share its bytes.
    #[test]
    fn keys_of_all_lengths_are_ordered_and_cheap_to_clone() {
        assert_eq!(size_of::<Key>(), 32);
        let keys: Vec<Key> = (0..300).map(|len| Key::from_slice(&vec![0; len])).collect();
        assert!(keys.is_sorted_by(|one, next| one < next && one != next));
        let changed = |at: usize, byte: u8| [vec![0; at], vec![byte]].concat();
        let samples: Vec<_> =
            (0..33).flat_map(|at| [0, 1, 255].map(|byte| changed(at, byte))).collect();
        for (one, other) in
            samples.iter().flat_map(|one| samples.iter().map(move |other| (one, other)))
        {
            assert_eq!(Key::from_slice(one).cmp(&Key::from_slice(other)), one.cmp(other));
        }
        let clones = keys.clone();
        assert_eq!(clones[299].as_slice().as_ptr(), keys[299].as_slice().as_ptr());
    }
}
