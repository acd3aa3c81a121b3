//! The keys in the order of their last puts.

use super::Store;
use super::version::{Entry, Version};
use crate::key::Key;

/// An index of a store's keys, sorted by mod revision and then by key.
#[derive(Debug)]
pub struct ByRevision<'a>(Vec<(i64, &'a Key, &'a Entry)>);

impl Store {
    /// Sorts the keys by their mod revisions.
    pub fn by_revision(&self) -> ByRevision<'_> {
        let mut index = Vec::with_capacity(self.len());
        index.extend(self.pairs.iter().map(|(key, entry)| (entry.info.mod_revision, key, entry)));
        index.sort_unstable_by_key(|&(revision, key, _)| (revision, key));
        ByRevision(index)
    }
}

impl ByRevision<'_> {
    /// The keys with their current versions.
    pub fn versions(&self) -> impl DoubleEndedIterator<Item = (&[u8], Version<'_>)> {
        self.0.iter().map(|(_, key, entry)| (key.as_slice(), entry.version()))
    }
}
