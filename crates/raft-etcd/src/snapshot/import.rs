//! Reads a snapshot into a store.

use std::collections::BTreeSet;

use bytes::{Buf as _, Bytes};
use prost::Message as _;
use raft_kv::messages::KeyValue;
use raft_kv::request::StoreError;
use raft_kv::{KeyInfo, RULES_MAX, Store};
use ring::digest::{Context, SHA256};

use super::SnapshotError::{self, Damaged};
use super::bolt::{Database, Item, LEAF_BYTES_MAX, ReadAt};
use super::{
    AuthSummary, CHECKSUM_BYTES, FINISHED_COMPACTION, SCHEDULED_COMPACTION, StoredLease, users,
};

/// The largest accepted revision or version. It leaves so much room that no counter overflows.
const NUMBER_MAX: i64 = 1 << 62;

/// The checksum is computed in parts of this size.
const PART_BYTES: usize = 256 << 10;

/// The memory that a deleted key needs besides its bytes, while the history is read.
const DELETION_OVERHEAD: u64 = 64;

/// The deleted keys may have this much memory even if the data may have less.
const DELETIONS_BYTES_MIN: u64 = 64 << 20;

/// The number of bytes of a key that an error shows.
const SHOWN_BYTES: usize = 100;

/// The settings for reading a snapshot.
#[derive(Clone, Copy, Debug)]
pub struct Importer {
    /// Whether the checksum may be missing or wrong.
    pub skips_checksum: bool,
    /// Whether the store gets no users and roles.
    pub drops_auth: bool,
    /// The limit for the keys and values, with the overhead of all items.
    pub bytes_max: u64,
    /// The memory that each of [`Store::items`] needs besides its data.
    pub item_overhead: u64,
}

/// The content of a snapshot.
#[derive(Debug)]
pub struct Imported {
    /// The present keys and the leases. The store has the revision of the snapshot, and no history.
    pub store: Store,
    /// The users and roles of the snapshot, even if the store has not got them.
    pub auth: AuthSummary,
}

impl Importer {
    /// Reads and checks a whole snapshot.
    pub fn read(&self, read_at: ReadAt<'_>) -> Result<Imported, SnapshotError> {
        let mut database = Database::open(read_at)?;
        // Read the last byte, to refuse a file that is cut short.
        database.read(database.bytes() - 1, &mut [0])?;
        if !self.skips_checksum {
            verify_checksum(&database, read_at)?;
        }
        let [keys, leases, meta, auth_buckets @ ..] = {
            let [state, users, roles] = users::BUCKETS;
            buckets(&mut database, ["key", "lease", "meta", state, users, roles])?
        };
        let (Some(keys), Some(leases), Some(meta)) = (keys, leases, meta) else {
            return Err(Damaged("it lacks one of the buckets `key`, `lease` and `meta`"));
        };
        let (table, auth) = users::read(&mut database, auth_buckets, self.drops_auth)?;

        let mut store = Store::new();
        store.use_rules(RULES_MAX);
        store.import_auth(table);
        self.check_size(&store)?;
        database.visit_backwards(&leases, |item| self.add_lease(&mut store, item))?;
        let last_change = self.add_keys(&mut store, &mut database, &keys)?;
        // A compaction can remove the last changes, if they are deletions.
        let revision = last_change.max(compacted(&mut database, &meta)?);
        store.skip_revisions(revision - store.revision());
        Ok(Imported { store, auth })
    }

    /// The size of a store, as the limit counts it.
    pub fn bytes_of(&self, store: &Store) -> u64 {
        store.item_bytes() + store.items() as u64 * self.item_overhead
    }

    fn add_lease(&self, store: &mut Store, item: Item) -> Result<(), SnapshotError> {
        const WRONG: &str = "a lease is wrong";
        let lease = StoredLease::decode(item.value).or(Err(Damaged(WRONG)))?;
        if item.key != lease.id.to_be_bytes()[..] {
            return Err(Damaged(WRONG));
        }
        store.import_lease(lease.id, lease.ttl.max(1)).or(Err(Damaged(WRONG)))?;
        self.check_size(store)
    }

    /// Adds the keys whose last change is a put, and returns the revision of the last change. The changes
    /// are read from the newest on, so older values never take memory, and need not obey any limit.
    fn add_keys(
        &self,
        store: &mut Store,
        database: &mut Database<'_>,
        bucket: &Bytes,
    ) -> Result<i64, SnapshotError> {
        let mut last = 1;
        let mut deleted = BTreeSet::<Vec<u8>>::new();
        let mut deleted_bytes = 0;
        database.visit_backwards(bucket, |Item { key: change_key, value, .. }| {
            let (revision, is_deletion) = parse_revision(&change_key)?;
            let change = KeyValue::decode(value).or(Err(Damaged("a change is unreadable")))?;
            let key = &change.key[..];
            last = last.max(revision);
            // `etcdutl snapshot restore --bump-revision` writes a change without a key.
            if key.is_empty() || store.get(key).is_some() || deleted.contains(key) {
                return Ok(());
            }
            if !is_deletion {
                add_key(store, &change, revision)?;
                return self.check_size(store);
            }
            deleted_bytes += key.len() as u64 + DELETION_OVERHEAD;
            if self.bytes_max.max(DELETIONS_BYTES_MIN) < deleted_bytes {
                return Err(SnapshotError::TooManyDeletions);
            }
            deleted.insert(key.to_vec());
            Ok(())
        })?;
        Ok(last)
    }

    fn check_size(&self, store: &Store) -> Result<(), SnapshotError> {
        if self.bytes_max < self.bytes_of(store) {
            return Err(SnapshotError::TooMuchData(self.bytes_max));
        }
        Ok(())
    }
}

/// A member in a database of etcd.
#[derive(Debug, serde::Deserialize)]
pub(crate) struct RestoredMember {
    /// The member's name in `--initial-cluster` of `etcdutl snapshot restore`.
    #[serde(default)]
    pub(crate) name: String,
    /// The member's URLs in the same flag.
    #[serde(rename = "peerURLs")]
    pub(crate) peer_urls: Vec<String>,
}

/// Returns the index of the last entry that etcd has applied to a database, and the members.
pub(crate) fn index_and_members(
    read_at: ReadAt<'_>,
) -> Result<(u64, Vec<RestoredMember>), SnapshotError> {
    let mut database = Database::open(read_at)?;
    let mut index = 0;
    let mut members = Vec::new();
    let [meta, listed] = buckets(&mut database, ["meta", "members"])?;
    database.visit_backwards(&meta.ok_or(Damaged("it lacks the bucket `meta`"))?, |mut item| {
        if item.key == "consistent_index" {
            index = item.value.try_get_u64().or(Err(Damaged("its index is wrong")))?;
        }
        Ok(())
    })?;
    if let Some(listed) = listed {
        database.visit_backwards(&listed, |item| {
            members
                .push(serde_json::from_slice(&item.value).or(Err(Damaged("a member is wrong")))?);
            Ok(())
        })?;
    }
    Ok((index, members))
}

fn add_key(store: &mut Store, put: &KeyValue, revision: i64) -> Result<(), SnapshotError> {
    let &KeyValue { ref key, ref value, create_revision, mod_revision, version, lease } = put;
    if mod_revision != revision
        || !(1..=revision).contains(&create_revision)
        || !(1..=NUMBER_MAX).contains(&version)
    {
        return Err(Damaged("a key has impossible revisions"));
    }
    // If the lease is missing, etcd also keeps the key for ever.
    let lease = store.lease(lease).map_or(0, |lease| lease.id);
    let info = KeyInfo { create_revision, mod_revision, version, lease };
    store.import_key(key, value, info).map_err(|error| {
        let shown = format!("`{}`", key[..key.len().min(SHOWN_BYTES)].escape_ascii());
        match error {
            StoreError::KeyTooLong => SnapshotError::KeyTooLong(shown, key.len()),
            StoreError::ValueTooLong => SnapshotError::ValueTooLong(shown, value.len()),
            _ => Damaged("a key is wrong"),
        }
    })
}

/// Compares the SHA-256 of the pages with the end of the file.
fn verify_checksum(database: &Database<'_>, read_at: ReadAt<'_>) -> Result<(), SnapshotError> {
    let mut stored = [0; CHECKSUM_BYTES + 1];
    match read_at(database.bytes(), &mut stored)? {
        CHECKSUM_BYTES => (),
        1..CHECKSUM_BYTES => return Err(Damaged("it is cut short")),
        _ => return Err(SnapshotError::NoChecksum),
    }

    let mut part = vec![0; PART_BYTES];
    let empty = vec![0; PART_BYTES];
    let mut checksum = Context::new(&SHA256);
    let mut zeros = 0;
    for offset in (0..database.bytes()).step_by(PART_BYTES) {
        part.truncate(usize::try_from(database.bytes() - offset).unwrap_or(usize::MAX));
        database.read(offset, &mut part)?;
        // Even a free page was once part of a node, so a run of zeros is no longer than a leaf.
        // Without this limit, hashing a huge sparse file takes minutes.
        zeros = if part == empty { zeros + PART_BYTES } else { 0 };
        if LEAF_BYTES_MAX < zeros {
            return Err(SnapshotError::PartTooLarge("in a row with only zeros"));
        }
        checksum.update(&part);
    }
    if checksum.finish().as_ref() != &stored[..CHECKSUM_BYTES] {
        return Err(Damaged("its checksum is wrong"));
    }
    Ok(())
}

/// Finds the buckets with these names.
fn buckets<const COUNT: usize>(
    database: &mut Database<'_>,
    names: [&str; COUNT],
) -> Result<[Option<Bytes>; COUNT], SnapshotError> {
    let root = database.root();
    let mut found = [const { None }; COUNT];
    database.visit_backwards(&root, |item| {
        if !item.is_bucket {
            return Err(Damaged("a key is outside of all buckets"));
        }
        if let Some(at) = names.iter().position(|name| item.key == name.as_bytes()) {
            found[at] = Some(item.value);
        }
        Ok(())
    })?;
    Ok(found)
}

/// The revision of the last compaction, even if it is unfinished.
fn compacted(database: &mut Database<'_>, bucket: &Bytes) -> Result<i64, SnapshotError> {
    let mut revision = 0;
    database.visit_backwards(bucket, |item| {
        if [FINISHED_COMPACTION, SCHEDULED_COMPACTION].contains(&&item.key[..]) {
            let (compaction, _) = parse_revision(&item.value)?;
            revision = revision.max(compaction);
        }
        Ok(())
    })?;
    Ok(revision)
}

/// Returns the revision of a change, and whether it is a deletion.
fn parse_revision(mut change_key: &[u8]) -> Result<(i64, bool), SnapshotError> {
    const WRONG: SnapshotError = Damaged("a revision is wrong");
    let revision = change_key.try_get_i64().or(Err(WRONG))?;
    let separator = change_key.try_get_u8().or(Err(WRONG))?;
    let _number = change_key.try_get_u64().or(Err(WRONG))?;
    let is_deletion = match change_key {
        b"" => false,
        b"t" => true,
        _ => return Err(WRONG),
    };
    if separator != b'_' || !(0..=NUMBER_MAX).contains(&revision) {
        return Err(WRONG);
    }
    Ok((revision, is_deletion))
}
