//! Imports keys, leases and history from another system into a new store.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::Store;
use super::history::History;
use super::version::{Change, Entry, KeyInfo};
use crate::key::Key;
use crate::messages::LeaseGrantRequest;
use crate::request::{NO_LEASE, OPERATIONS_MAX, Request, StoreError};
use crate::{KEY_BYTES_MAX, VALUE_BYTES_MAX};

/// Collects another system's history from the newest change backwards. It keeps the longest suffix
/// of whole revisions that fits the size limits.
#[derive(Debug)]
pub struct HistoryImport {
    /// The newest change comes first.
    changes: Vec<ImportedChange>,
    /// For each key, the index of the change whose old version has not been seen yet.
    awaiting_old: BTreeMap<Key, usize>,
    /// The revision of the last compaction, or -1.
    compacted: i64,
    /// The first revision to keep.
    first: i64,
    bytes: u64,
    bytes_max: u64,
}

#[derive(Debug)]
struct ImportedChange {
    revision: i64,
    key: Key,
    old: Option<Entry>,
    new: Option<Entry>,
}

impl HistoryImport {
    /// Starts an import of up to `bytes_max`. `compacted` is 0 if there has been no compaction.
    pub fn new(compacted: i64, bytes_max: u64) -> Self {
        Self {
            changes: Vec::new(),
            awaiting_old: BTreeMap::new(),
            compacted: if compacted > 0 { compacted } else { -1 },
            first: compacted,
            bytes: 0,
            bytes_max,
        }
    }

    /// Adds the next older change, which is a deletion if `put` is `None`. If the change wrote a
    /// key's current value, `store` must already have that key.
    pub fn add(&mut self, store: &Store, revision: i64, key: &[u8], put: Option<(&[u8], KeyInfo)>) {
        let successor = self.awaiting_old.remove(key).filter(|&index| index < self.changes.len());
        if revision < self.first && successor.is_none() {
            return;
        }
        if KEY_BYTES_MAX < key.len() || put.is_some_and(|(value, _)| VALUE_BYTES_MAX < value.len())
        {
            let last_use = successor.map_or(revision, |index| self.changes[index].revision);
            return self.drop_through(last_use);
        }

        let new = put.map(|(value, info)| match store.entry(key) {
            Some(current) if current.info.mod_revision == revision => current.clone(),
            _ => Entry { value: Bytes::copy_from_slice(value), info },
        });
        if let Some((index, old)) = successor.zip(new.clone()) {
            self.bytes += old.value.len() as u64;
            self.changes[index].old = Some(old);
        }
        if self.first <= revision {
            let change = ImportedChange { revision, key: Key::from_slice(key), old: None, new };
            if self.compacted < revision {
                self.awaiting_old.insert(change.key.clone(), self.changes.len());
            }
            self.bytes += change.view().size();
            self.changes.push(change);
        }
        while self.bytes_max < self.bytes
            && let Some(oldest) = self.changes.last()
        {
            self.drop_through(oldest.revision);
        }
    }

    /// Drops this revision and all earlier ones.
    fn drop_through(&mut self, revision: i64) {
        self.first = self.first.max(revision + 1);
        while let Some(change) = self.changes.pop_if(|change| change.revision <= revision) {
            self.bytes -= change.view().size();
        }
    }
}

impl ImportedChange {
    fn view(&self) -> Change<'_> {
        Change {
            revision: self.revision,
            key: self.key.as_slice(),
            old: self.old.as_ref().map(Entry::version),
            new: self.new.as_ref().map(Entry::version),
        }
    }
}

/// Import the leases and keys first, which changes neither the revision nor the history. Then call
/// [`Store::skip_revisions`] to advance to at least the highest key revision.
impl Store {
    /// Adds a lease, if a client could have granted it.
    pub fn import_lease(&mut self, id: i64, ttl: i64) -> Result<(), StoreError> {
        self.check_upgraded()?;
        let grant = LeaseGrantRequest { ttl, id };
        Request::Grant(grant).check(OPERATIONS_MAX)?;
        self.grant(grant).map(drop)
    }

    /// Copies a new key and its value into the store. Its lease must exist.
    pub fn import_key(
        &mut self,
        key: &[u8],
        value: &[u8],
        info: KeyInfo,
    ) -> Result<(), StoreError> {
        self.check_upgraded()?;
        if key.is_empty() {
            return Err(StoreError::KeyEmpty);
        }
        if key.len() > KEY_BYTES_MAX {
            return Err(StoreError::KeyTooLong);
        }
        if value.len() > VALUE_BYTES_MAX {
            return Err(StoreError::ValueTooLong);
        }
        if info.lease != NO_LEASE && self.lease(info.lease).is_none() {
            return Err(StoreError::LeaseNotFound);
        }
        let stored_key = Key::from_slice(key);
        let entry = Entry { value: Bytes::copy_from_slice(value), info };
        // Duplicates are rare, so undoing one is cheaper than looking up every key.
        if let Some(previous) = self.pairs.insert(stored_key.clone(), entry) {
            self.pairs.insert(stored_key, previous);
            return Err(StoreError::DuplicateKey);
        }
        self.leases.reattach(&stored_key, NO_LEASE, info.lease);
        self.bytes += (key.len() + value.len()) as u64;
        Ok(())
    }

    /// Replaces the history with the changes that led to the current revision.
    pub fn import_history(&mut self, import: HistoryImport) {
        self.compacted = import.compacted;
        self.history = History::from_revision(import.first);
        for change in import.changes.into_iter().rev() {
            self.history.push(&change.view());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MACHINE_VERSION_MAX;

    #[test]
    fn a_duplicate_key_changes_nothing() {
        let mut store = Store::new();
        store.use_version(MACHINE_VERSION_MAX);
        store.import_lease(7, 60).unwrap();
        store.import_key(b"key", b"first", KeyInfo::FIRST).unwrap();
        let before = store.item_bytes();
        let leased = KeyInfo { lease: 7, ..KeyInfo::FIRST };
        assert_eq!(store.import_key(b"key", b"second", leased), Err(StoreError::DuplicateKey));
        assert_eq!(store.get(b"key").unwrap(), "first");
        assert_eq!((store.len(), store.item_bytes()), (1, before));
    }
}
