//! Indexes watchers by key, by prefix, and by range (in an interval tree).

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use bytes::Bytes;
use rb_interval_map::{Interval, IntervalMap};

use super::{StreamId, Watcher, WatcherId};
use crate::key::Key;
use crate::{KeyRange, prefix_end};

type Ids = BTreeSet<WatcherId>;

const ONCE: &str = "a watcher is inserted once and removed once";

/// The watchers, by what they watch.
#[derive(Debug, Default)]
pub(super) struct WatcherIndex {
    keys: BTreeMap<Bytes, Ids>,
    /// The prefixes, by their length.
    prefixes: BTreeMap<usize, BTreeMap<Bytes, Ids>>,
    /// All other ranges.
    ranges: IntervalMap<Point, Ids>,
    len: usize,
}

/// A range endpoint.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Point {
    /// Just before this key, or just after it if the flag is set.
    At(Key, bool),
    AfterAllKeys,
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
            let end = match KeyRange::new(key, range_end).end() {
                Bound::Excluded(end) => Point::At(Key::from_slice(end), false),
                _ => Point::AfterAllKeys,
            };
            let range = Interval::new(Point::At(Key::from_slice(key), false), end);
            let mut ids = self.ranges.remove(&range).unwrap_or_default();
            assert!(change(&mut ids), "{ONCE}");
            if !ids.is_empty() {
                self.ranges.insert(range, ids);
            }
        }
    }

    /// Adds a key's watchers to `found`, optionally only those of one stream. Returns the work
    /// done.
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
        let mut searched = self.prefixes.len();
        if !self.ranges.is_empty() {
            let key = Key::from_slice(key);
            let point = Interval::new(Point::At(key.clone(), false), Point::At(key, true));
            let ranges = self.ranges.find_all_overlap(&point);
            searched += 8 + ranges.len();
            for (_, ids) in ranges {
                add(ids);
            }
        }
        1 + searched / 8
    }
}

/// Updates an entry's watchers and removes the entry if it becomes empty.
fn update_entry(
    map: &mut BTreeMap<Bytes, Ids>,
    key: &Bytes,
    change: impl FnOnce(&mut Ids) -> bool,
) {
    let ids = map.entry(key.clone()).or_default();
    assert!(change(ids), "{ONCE}");
    if ids.is_empty() {
        map.remove(key);
    }
}
