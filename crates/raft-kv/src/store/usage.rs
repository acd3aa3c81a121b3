//! Breaks the size of the store down by prefix, as `du` does by directory.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::Store;
use crate::auth::Rights;
use crate::request::KeyUse;
use crate::{KeyRange, prefix_end};

/// The keys under a prefix.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct PrefixUsage<'a> {
    /// The total length of the keys and values.
    pub bytes: u64,
    /// The number of keys.
    pub keys: u64,
    /// It ends with the separator, unless it is a whole key.
    pub prefix: &'a [u8],
}

/// A prefix, and the next level below it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Usage<'a> {
    /// All keys under the prefix.
    pub total: PrefixUsage<'a>,
    /// The largest prefixes of the next level, in descending order.
    pub largest: Vec<PrefixUsage<'a>>,
    /// The number of prefixes at that level.
    pub prefixes: u64,
}

impl Store {
    /// Groups the readable keys under `prefix` by their part up to the next `separator`, and keeps
    /// the `limit` largest groups. Visits every key under the prefix.
    pub fn usage<'a>(
        &'a self,
        prefix: &'a [u8],
        separator: u8,
        limit: usize,
        rights: &Rights,
    ) -> Usage<'a> {
        let end = prefix_end(prefix);
        let range = if prefix.is_empty() { KeyRange::ALL } else { KeyRange::new(prefix, &end) };
        let mut keys = self
            .entries(range)
            .map(|(key, entry)| (key.as_slice(), entry.value.len()))
            .filter(|(key, _)| rights.allows(KeyRange::new(key, &[]), KeyUse::Read))
            .map(|(key, value_bytes)| PrefixUsage {
                bytes: (key.len() + value_bytes) as u64,
                keys: 1,
                prefix: next_level(key, prefix.len(), separator),
            })
            .peekable();

        let mut total = PrefixUsage { prefix, ..PrefixUsage::default() };
        let mut prefixes = 0;
        let mut largest = BinaryHeap::new();
        while let Some(mut group) = keys.next() {
            while let Some(key) = keys.next_if(|key| key.prefix == group.prefix) {
                group.add(key);
            }
            total.add(group);
            prefixes += 1;
            if largest.len() < limit {
                largest.push(Reverse(group));
            } else if let Some(mut smallest) = largest.peek_mut()
                && smallest.0.bytes < group.bytes
            {
                smallest.0 = group;
            }
        }
        let mut largest: Vec<_> = largest.into_iter().map(|Reverse(group)| group).collect();
        largest.sort_by_key(|group| (Reverse(group.bytes), group.prefix));
        Usage { total, largest, prefixes }
    }
}

impl PrefixUsage<'_> {
    fn add(&mut self, other: Self) {
        self.bytes += other.bytes;
        self.keys += other.keys;
    }
}

/// A level has at least one byte before its separator, so `/registry/` is at the top level.
fn next_level(key: &[u8], prefix_len: usize, separator: u8) -> &[u8] {
    let start = key.len().min(prefix_len + 1);
    let length = key[start..].iter().position(|byte| *byte == separator);
    length.map_or(key, |length| &key[..=start + length])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Command;

    fn store() -> Store {
        let mut store = Store::new();
        for (key, bytes) in [("/r/a", 6), ("a", 1), ("a/x/1", 95), ("a/x/2", 45), ("a/y", 7)] {
            store.apply(&Command::Put { key: key.into(), value: vec![0; bytes].into() });
        }
        store
    }

    fn rows<'a>(usage: &Usage<'a>) -> Vec<(&'a str, u64, u64)> {
        let row =
            |row: &PrefixUsage<'a>| (str::from_utf8(row.prefix).unwrap(), row.keys, row.bytes);
        usage.largest.iter().chain([&usage.total]).map(row).collect()
    }

    #[test]
    fn each_level_is_sorted_by_size_and_the_total_includes_the_rest() {
        let store = store();
        let top = store.usage(b"", b'/', 2, &Rights::All);
        assert_eq!(rows(&top), [("a/", 3, 160), ("/r/", 1, 10), ("", 5, 172)]);
        assert_eq!(top.prefixes, 3);
        let below = store.usage(b"a/", b'/', 9, &Rights::All);
        assert_eq!(rows(&below), [("a/x/", 2, 150), ("a/y", 1, 10), ("a/", 3, 160)]);
    }

    #[test]
    fn unreadable_keys_are_not_even_counted() {
        let store = store();
        let usage = store.usage(b"", b'/', 9, &Rights::limited(&["a/y"], &["/r/"][..0]));
        assert_eq!((rows(&usage), usage.prefixes), (vec![("a/", 1, 10), ("", 1, 10)], 1));
    }
}
