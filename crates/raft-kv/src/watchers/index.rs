//! Finds the watchers of a key.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::{StreamId, Watcher, WatcherId};
use crate::{KeyRange, prefix_end};

type Ids = BTreeSet<WatcherId>;

/// The watchers, by what they watch.
#[derive(Debug, Default)]
pub(super) struct WatcherIndex {
    keys: BTreeMap<Bytes, Ids>,
    /// The prefixes, by their length.
    prefixes: BTreeMap<usize, BTreeMap<Bytes, Ids>>,
    /// All other ranges, by their first key and their end.
    ranges: BTreeMap<(Bytes, Bytes), Ids>,
    len: usize,
}

impl WatcherIndex {
    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn insert(&mut self, id: WatcherId, watcher: &Watcher) {
        self.len += 1;
        self.update(watcher, |ids| ids.insert(id));
    }

    pub(super) fn remove(&mut self, id: WatcherId, watcher: &Watcher) {
        self.len -= 1;
        self.update(watcher, |ids| ids.remove(&id));
    }

    fn update(&mut self, watcher: &Watcher, change: impl FnOnce(&mut Ids) -> bool) {
        let Watcher { key, range_end, .. } = watcher;
        if range_end.is_empty() {
            update_entry(&mut self.keys, key, change);
        } else if *range_end == prefix_end(key) {
            let prefixes = self.prefixes.entry(key.len()).or_default();
            update_entry(prefixes, key, change);
            if prefixes.is_empty() {
                self.prefixes.remove(&key.len());
            }
        } else {
            update_entry(&mut self.ranges, &(key.clone(), range_end.clone()), change);
        }
    }

    /// Adds the watchers of a key to `found`, either those of one stream or all. Returns the work.
    pub(super) fn find(
        &self,
        key: &[u8],
        stream: Option<StreamId>,
        found: &mut Vec<WatcherId>,
    ) -> usize {
        let mut add = |ids: &Ids| match stream {
            Some(stream) => found.extend(ids.range((stream, i64::MIN)..=(stream, i64::MAX))),
            None => found.extend(ids),
        };
        self.keys.get(key).into_iter().for_each(&mut add);
        let prefixes = self.prefixes.range(..=key.len());
        prefixes.filter_map(|(&len, prefixes)| prefixes.get(&key[..len])).for_each(&mut add);
        for ((first, end), ids) in self.ranges.iter().take_while(|((first, _), _)| **first <= *key)
        {
            if KeyRange::new(first, end).contains(key) {
                add(ids);
            }
        }
        1 + (self.prefixes.len() + self.ranges.len()) / 8
    }
}

/// Changes the watchers of an entry. The map keeps no empty entries.
fn update_entry<K: Ord + Clone>(
    map: &mut BTreeMap<K, Ids>,
    key: &K,
    change: impl FnOnce(&mut Ids) -> bool,
) {
    let ids = map.entry(key.clone()).or_default();
    assert!(change(ids), "a watcher is inserted once and removed once");
    if ids.is_empty() {
        map.remove(key);
    }
}
