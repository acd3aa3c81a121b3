//! Sets of keys, written as etcd writes them.

use std::ops::Bound;

use bytes::Bytes;

/// A single key or a range of keys. Internal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyRange<'a> {
    /// The first key.
    pub key: &'a [u8],
    /// The end, exclusive. If it is empty, the range has only `key`. If it is a single zero byte, the
    /// range has no end.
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

    /// Whether the range names a single key.
    pub fn is_single(&self) -> bool {
        self.range_end.is_empty()
    }

    /// Whether no key can lie in the range.
    pub fn is_empty(&self) -> bool {
        !self.contains(self.key)
    }

    /// Whether the key lies in the range.
    pub fn contains(&self, key: &[u8]) -> bool {
        match self.end() {
            Bound::Included(only) => key == only,
            Bound::Excluded(end) => self.key <= key && key < end,
            Bound::Unbounded => self.key <= key,
        }
    }

    /// Whether the first key and all other keys of the range begin with `prefix`.
    pub fn lies_in(&self, prefix: &[u8]) -> bool {
        let limit = prefix_end(prefix);
        self.key.starts_with(prefix)
            && match self.end() {
                Bound::Included(_) => true,
                Bound::Excluded(end) => *limit == [0] || end <= &*limit,
                Bound::Unbounded => *limit == [0],
            }
    }
}

/// The `range_end` of all keys that begin with `prefix`. Internal.
pub fn prefix_end(prefix: &[u8]) -> Bytes {
    let Some(last) = prefix.iter().rposition(|&byte| byte != 0xff) else {
        return Bytes::from_static(&[0]);
    };
    let mut end = prefix[..=last].to_vec();
    end[last] += 1;
    end.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The rights of clients depend on `lies_in`, so it is compared with all keys of a small alphabet.
    #[test]
    fn range_lies_in_prefix_only_if_all_its_keys_do() {
        let letters = [0, 1, 0xfe, 0xff];
        let mut words = vec![vec![]];
        for at in 0..21 {
            words.extend(letters.map(|letter| [&words[at][..], &[letter]].concat()));
        }
        let short = &words[..21];
        for (key, range_end) in short.iter().flat_map(|key| short.iter().map(move |end| (key, end)))
        {
            let range = KeyRange::new(key, range_end);
            for prefix in short.iter().filter(|prefix| range.lies_in(prefix)) {
                let mut inside = words.iter().filter(|word| range.contains(word));
                assert!(inside.all(|word| word.starts_with(prefix)), "{range:?} {prefix:?}");
            }
        }
        for prefix in &short[1..] {
            let end = prefix_end(prefix);
            let range = KeyRange::new(prefix, &end);
            assert!(range.lies_in(prefix));
            assert!(words.iter().all(|word| range.contains(word) == word.starts_with(prefix)));
        }
    }
}
