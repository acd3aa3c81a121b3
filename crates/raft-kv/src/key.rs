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
        let mut bytes = [0; SHORT_MAX];
        match (u8::try_from(key.len()), bytes.get_mut(..key.len())) {
            (Ok(len), Some(used)) => {
                used.copy_from_slice(key);
                Self::Short(len, bytes)
            }
            _ => Self::Long(key.into()),
        }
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
    fn cmp(&self, other: &Self) -> Ordering {
        self.as_slice().cmp(other.as_slice())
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
        let clones = keys.clone();
        assert_eq!(clones[299].as_slice().as_ptr(), keys[299].as_slice().as_ptr());
    }
}
