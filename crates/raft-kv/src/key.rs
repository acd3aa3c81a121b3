//! The keys in the store's tree.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::sync::Arc;

/// The longest key that a node of the tree contains directly.
const SHORT_MAX: usize = 30;

/// A key. A clone needs no further memory. While an image exists, each write copies a node of the
/// tree with all its keys, and this copy must not grow with the length of the keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Key {
    /// The length, and the bytes followed by zeros.
    Short(u8, [u8; SHORT_MAX]),
    Long(Arc<[u8]>),
}

impl Key {
    pub(crate) fn from_slice(key: &[u8]) -> Self {
        Self::short(key).unwrap_or_else(|| Self::Long(key.into()))
    }

    /// The key in its inline form, if it is short enough. The tree finds this form faster than a
    /// slice.
    #[inline]
    pub(crate) fn short(key: &[u8]) -> Option<Self> {
        let mut bytes = [0; SHORT_MAX];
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
        // Numbers have the same order as the bytes, and need no call of `memcmp`.
        let numbers = |len: u8, bytes: &[u8; SHORT_MAX]| {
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

    /// Short and long keys have one order, and a clone shares the bytes of a long key.
    #[test]
    fn keys_of_all_lengths_are_ordered_and_cheap_to_clone() {
        assert_eq!(size_of::<Key>(), 32);
        let keys: Vec<Key> = (0..300).map(|len| Key::from_slice(&vec![0; len])).collect();
        assert!(keys.is_sorted_by(|one, next| one < next && one != next));
        let changed = |at: usize, byte: u8| [vec![0; at], vec![byte]].concat();
        let words: Vec<_> = (0..33).flat_map(|at| [0, 1, 255].map(|it| changed(at, it))).collect();
        for (one, other) in words.iter().flat_map(|one| words.iter().map(move |it| (one, it))) {
            assert_eq!(Key::from_slice(one).cmp(&Key::from_slice(other)), one.cmp(other));
        }
        let clones = keys.clone();
        assert_eq!(clones[299].as_slice().as_ptr(), keys[299].as_slice().as_ptr());
    }
}
