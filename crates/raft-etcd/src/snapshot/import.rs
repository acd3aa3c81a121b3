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
    AuthSummary, CHECKSUM_BYTES, FINISHED_COMPACTION, SCHEDULED_COMPACTION, STORAGE_VERSION,
    StoredLease, users,
};

/// The storage versions that the importer can read. Older databases have no version.
const KNOWN_VERSIONS: [&[u8]; 2] = [b"3.6.0", b"3.7.0"];

/// The largest accepted revision or version. It leaves enough headroom that no counter overflows.
const NUMBER_MAX: i64 = 1 << 62;

/// The chunk size for computing the checksum.
const CHUNK_BYTES: usize = 256 << 10;

/// The memory overhead per tombstone while the history is being read.
const TOMBSTONE_OVERHEAD: u64 = 64;

/// The minimum memory budget for tombstones, even if the data limit is lower.
const TOMBSTONE_BUDGET_MIN: u64 = 64 << 20;

/// How many bytes of a key or version an error message shows.
const EXCERPT_BYTES: usize = 100;

/// The settings for reading a snapshot.
#[derive(Clone, Copy, Debug)]
pub struct Importer {
    /// Whether the checksum may be missing or wrong.
    pub skips_checksum: bool,
    /// Whether to discard users and roles.
    pub drops_auth: bool,
    /// The size limit for keys and values, including per-item overhead.
    pub bytes_max: u64,
    /// The memory overhead of each of [`Store::items`].
    pub item_overhead: u64,
}

/// The content of a snapshot.
#[derive(Debug)]
pub struct Imported {
    /// The live keys and the leases. The store is at the snapshot's revision, with no history.
    pub store: Store,
    /// The snapshot's users and roles, even if they were discarded.
    pub auth: AuthSummary,
}

impl Importer {
    /// Reads and validates a whole snapshot.
    pub fn read(&self, read_at: ReadAt<'_>) -> Result<Imported, SnapshotError> {
        let mut database = Database::open(read_at)?;
        // Read the last byte to detect a truncated file.
        database.read(database.bytes() - 1, &mut [0])?;
        if !self.skips_checksum {
            verify_checksum(&database, read_at)?;
        }
        let [keys, leases, meta, auth_buckets @ ..] = {
            let [state, users, roles] = users::BUCKETS;
            find_buckets(&mut database, ["key", "lease", "meta", state, users, roles])?
        };
        let meta = Meta::read(&mut database, meta)?;
        let (Some(keys), Some(leases)) = (keys, leases) else {
            return Err(Damaged("the `key` or `lease` bucket is missing"));
        };
        let (table, auth) = users::read(&mut database, auth_buckets, self.drops_auth)?;

        let mut store = Store::new();
        store.use_rules(RULES_MAX);
        store.import_auth(table);
        self.check_size(&store)?;
        database.visit_backwards(&leases, |item| self.add_lease(&mut store, item))?;
        let last_change = self.add_keys(&mut store, &mut database, &keys)?;
        // Compaction removes tombstones, so the newest change in the file can be older than the
        // compaction revision. Use whichever is later.
        let revision = last_change.max(meta.compact_revision);
        store.skip_revisions(revision - store.revision());
        Ok(Imported { store, auth })
    }

    /// The size of a store, as counted against the limit.
    pub fn bytes_of(&self, store: &Store) -> u64 {
        store.item_bytes() + store.items() as u64 * self.item_overhead
    }

    fn add_lease(&self, store: &mut Store, item: Item) -> Result<(), SnapshotError> {
        const INVALID: &str = "invalid lease";
        let lease = StoredLease::decode(item.value).or(Err(Damaged(INVALID)))?;
        if item.key != lease.id.to_be_bytes()[..] {
            return Err(Damaged(INVALID));
        }
        store.import_lease(lease.id, lease.ttl.max(1)).or(Err(Damaged(INVALID)))?;
        self.check_size(store)
    }

    /// Adds the keys whose last change is a put, and returns the latest revision. Changes are read
    /// newest first, so older values never use memory and are exempt from the limits.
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
            deleted_bytes += key.len() as u64 + TOMBSTONE_OVERHEAD;
            if self.bytes_max.max(TOMBSTONE_BUDGET_MIN) < deleted_bytes {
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

/// A member in an etcd database.
#[derive(Debug, serde::Deserialize)]
pub(crate) struct RestoredMember {
    /// The member's name in the `--initial-cluster` passed to `etcdutl snapshot restore`.
    #[serde(default)]
    pub(crate) name: String,
    /// The member's URLs in the same flag.
    #[serde(rename = "peerURLs")]
    pub(crate) peer_urls: Vec<String>,
}

/// Returns an etcd database's applied index and members.
pub(crate) fn index_and_members(
    read_at: ReadAt<'_>,
) -> Result<(u64, Vec<RestoredMember>), SnapshotError> {
    let mut database = Database::open(read_at)?;
    let mut members = Vec::new();
    let [meta, members_bucket] = find_buckets(&mut database, ["meta", "members"])?;
    let meta = Meta::read(&mut database, meta)?;
    if let Some(members_bucket) = members_bucket {
        database.visit_backwards(&members_bucket, |item| {
            members.push(serde_json::from_slice(&item.value).or(Err(Damaged("invalid member")))?);
            Ok(())
        })?;
    }
    Ok((meta.applied_index, members))
}

fn add_key(store: &mut Store, put: &KeyValue, revision: i64) -> Result<(), SnapshotError> {
    let &KeyValue { ref key, ref value, create_revision, mod_revision, version, lease } = put;
    if mod_revision != revision
        || !(1..=revision).contains(&create_revision)
        || !(1..=NUMBER_MAX).contains(&version)
    {
        return Err(Damaged("a key has impossible revisions"));
    }
    // If the key's lease is missing, import the key without a lease. In etcd, such a key never
    // expires either.
    let lease = store.lease(lease).map_or(0, |lease| lease.id);
    let info = KeyInfo { create_revision, mod_revision, version, lease };
    store.import_key(key, value, info).map_err(|error| {
        let excerpt = excerpt(key);
        match error {
            StoreError::KeyTooLong => SnapshotError::KeyTooLong(excerpt, key.len()),
            StoreError::ValueTooLong => SnapshotError::ValueTooLong(excerpt, value.len()),
            _ => Damaged("invalid key"),
        }
    })
}

/// Quotes untrusted bytes for an error message.
fn excerpt(bytes: &[u8]) -> String {
    format!("`{}`", bytes[..bytes.len().min(EXCERPT_BYTES)].escape_ascii())
}

/// Compares the SHA-256 of the pages with the end of the file.
fn verify_checksum(database: &Database<'_>, read_at: ReadAt<'_>) -> Result<(), SnapshotError> {
    let mut stored = [0; CHECKSUM_BYTES + 1];
    match read_at(database.bytes(), &mut stored)? {
        CHECKSUM_BYTES => (),
        1..CHECKSUM_BYTES => return Err(Damaged("it is truncated")),
        _ => return Err(SnapshotError::NoChecksum),
    }

    let mut chunk = vec![0; CHUNK_BYTES];
    let empty = vec![0; CHUNK_BYTES];
    let mut checksum = Context::new(&SHA256);
    let mut zeros = 0;
    for offset in (0..database.bytes()).step_by(CHUNK_BYTES) {
        chunk.truncate(usize::try_from(database.bytes() - offset).unwrap_or(usize::MAX));
        database.read(offset, &mut chunk)?;
        // Reject long runs of zeros, because hashing a huge sparse file would take minutes. In a
        // real database, even a free page once belonged to a B+ tree node, so no run is longer than
        // the largest leaf.
        zeros = if chunk == empty { zeros + CHUNK_BYTES } else { 0 };
        if LEAF_BYTES_MAX < zeros {
            return Err(SnapshotError::PartTooLarge("of consecutive zeros"));
        }
        checksum.update(&chunk);
    }
    if checksum.finish().as_ref() != &stored[..CHECKSUM_BYTES] {
        return Err(Damaged("checksum mismatch"));
    }
    Ok(())
}

/// Finds the buckets with these names.
fn find_buckets<const COUNT: usize>(
    database: &mut Database<'_>,
    names: [&str; COUNT],
) -> Result<[Option<Bytes>; COUNT], SnapshotError> {
    let root = database.root();
    let mut found = [const { None }; COUNT];
    database.visit_backwards(&root, |item| {
        if !item.is_bucket {
            return Err(Damaged("a key is not in any bucket"));
        }
        if let Some(index) = names.iter().position(|name| item.key == name.as_bytes()) {
            found[index] = Some(item.value);
        }
        Ok(())
    })?;
    Ok(found)
}

/// The content of the `meta` bucket.
#[derive(Default)]
struct Meta {
    applied_index: u64,
    /// The revision of the last compaction, even if it is unfinished.
    compact_revision: i64,
}

impl Meta {
    /// Rejects an unknown storage version, so it must precede reading any other bucket.
    fn read(database: &mut Database<'_>, bucket: Option<Bytes>) -> Result<Self, SnapshotError> {
        let bucket = bucket.ok_or(Damaged("the `meta` bucket is missing"))?;
        let mut meta = Self::default();
        database.visit_backwards(&bucket, |Item { key, mut value, .. }| {
            match &key[..] {
                STORAGE_VERSION if !KNOWN_VERSIONS.contains(&&value[..]) => {
                    return Err(SnapshotError::UnknownVersion(excerpt(&value)));
                }
                FINISHED_COMPACTION | SCHEDULED_COMPACTION => {
                    let (revision, _) = parse_revision(&value)?;
                    meta.compact_revision = meta.compact_revision.max(revision);
                }
                b"consistent_index" => {
                    meta.applied_index =
                        value.try_get_u64().or(Err(Damaged("invalid consistent index")))?;
                }
                _ => (),
            }
            Ok(())
        })?;
        Ok(meta)
    }
}

/// Returns the revision of a change, and whether it is a deletion.
fn parse_revision(mut change_key: &[u8]) -> Result<(i64, bool), SnapshotError> {
    const INVALID: SnapshotError = Damaged("invalid revision");
    let revision = change_key.try_get_i64().or(Err(INVALID))?;
    let separator = change_key.try_get_u8().or(Err(INVALID))?;
    let _sub_revision = change_key.try_get_u64().or(Err(INVALID))?;
    let is_deletion = match change_key {
        b"" => false,
        b"t" => true,
        _ => return Err(INVALID),
    };
    if separator != b'_' || !(0..=NUMBER_MAX).contains(&revision) {
        return Err(INVALID);
    }
    Ok((revision, is_deletion))
}
