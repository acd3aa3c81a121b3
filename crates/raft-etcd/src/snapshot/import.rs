//! Reads a snapshot into a store.

use std::collections::BTreeSet;
use std::panic::resume_unwind;
use std::thread;

use bytes::{Buf as _, Bytes};
use prost::Message as _;
use raft_api::etcd::{AlarmMember, AlarmType};
use raft_kv::messages::KeyValue;
use raft_kv::{HistoryImport, KEY_BYTES_MAX, KeyInfo, MACHINE_VERSION_MAX, Store, VALUE_BYTES_MAX};
use ring::digest::{Context, SHA256};

use super::SnapshotError::{self, Damaged};
use super::bolt::{Database, Item, LEAF_BYTES_MAX, ReadAt};
use super::{
    AuthSummary, CHECKSUM_BYTES, FINISHED_COMPACTION, SCHEDULED_COMPACTION, STORAGE_VERSION,
    StoredLease, excerpt, users,
};

/// The storage versions that the importer can read. Older databases have no version.
const KNOWN_VERSIONS: [&[u8]; 2] = [b"3.6.0", b"3.7.0"];

/// The oldest supported major and minor cluster version.
const OLDEST_VERSION: (u32, u32) = (3, 4);

/// A new cluster of any release has this version until all initial members have started.
const INITIAL_VERSION: (u32, u32) = (3, 0);

/// The largest accepted revision or version. It leaves enough headroom that no counter overflows.
const NUMBER_MAX: i64 = 1 << 62;

/// The chunk size for computing the checksum.
const CHUNK_BYTES: usize = 256 << 10;

/// The memory overhead per tombstone while the history is being read.
const TOMBSTONE_OVERHEAD: u64 = 64;

/// The minimum memory budget for tombstones, even if the data limit is lower.
const TOMBSTONE_BUDGET_MIN: u64 = 64 << 20;

/// The maximum number of problems that a dry run reports.
const PROBLEMS_MAX: usize = 10;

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
    /// What to keep.
    pub scope: Scope,
}

/// What an import keeps in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Keys without their values, so that a dry run needs little memory. It continues after a
    /// problem that leaves the rest readable, such as a key that the store cannot hold.
    DryRun,
    /// The current keys and values.
    Current,
    /// Also the newest changes, up to this size.
    History(u64),
}

/// The content of a snapshot.
#[derive(Debug)]
pub struct Imported {
    /// The live keys and the leases, at the snapshot's revision.
    pub store: Store,
    /// The snapshot's users and roles, even if they were discarded.
    pub auth: AuthSummary,
    /// The size of the values that a dry run has left out of the store.
    pub omitted_bytes: u64,
    /// What a dry run has found that would fail a real import.
    pub problems: Vec<SnapshotError>,
    /// The active alarms, each with its member's ID.
    pub(super) alarms: BTreeSet<(AlarmType, u64)>,
}

impl Importer {
    /// Reads and validates a whole snapshot.
    pub fn read(&self, read_at: ReadAt<'_>) -> Result<Imported, SnapshotError> {
        let database = Database::open(read_at)?;
        // Read the last byte to detect a truncated file.
        database.read(database.bytes() - 1, &mut [0])?;
        if self.skips_checksum {
            return self.read_buckets(database);
        }
        let expected = read_checksum(&database, read_at)?;
        // The reader is safe on corrupt pages, so it need not wait for the checksum.
        let pages = Database::open(read_at)?;
        thread::scope(|scope| {
            let verify = move || verify_checksum(&pages, &expected);
            let verifying = thread::Builder::new().spawn_scoped(scope, verify)?;
            let imported = self.read_buckets(database);
            verifying.join().unwrap_or_else(|panic| resume_unwind(panic)).and(imported)
        })
    }

    fn read_buckets(&self, mut database: Database<'_>) -> Result<Imported, SnapshotError> {
        let [keys, leases, meta, cluster, alarms, auth_buckets @ ..] = {
            let [state, users, roles] = users::BUCKETS;
            let names = ["key", "lease", "meta", "cluster", "alarm", state, users, roles];
            find_buckets(&mut database, names)?
        };
        let meta = Meta::read(&mut database, meta)?;
        let (Some(keys), Some(leases)) = (keys, leases) else {
            return Err(Damaged("the `key` or `lease` bucket is missing"));
        };
        let users = users::read(&mut database, auth_buckets, self.drops_auth)?;
        check_cluster_version(&mut database, cluster, &users)?;
        let alarms = read_alarms(&mut database, alarms)?;

        let mut store = Store::new();
        store.use_version(MACHINE_VERSION_MAX);
        store.import_auth(users.table);
        let mut imported =
            Imported { store, auth: users.summary, omitted_bytes: 0, problems: Vec::new(), alarms };
        // An alarm does not reliably name the corrupt member, so any member's alarm counts.
        if imported.alarms.iter().any(|(kind, _)| *kind == AlarmType::Corrupt) {
            self.report(&mut imported, SnapshotError::CorruptAlarm)?;
        }
        if let Some(problem) = users.problem {
            self.report(&mut imported, problem)?;
        }
        self.check_size(&imported.store)?;
        database.visit_backwards(&leases, |item| self.add_lease(&mut imported.store, item))?;
        let mut history = match self.scope {
            Scope::History(bytes_max) => Some(HistoryImport::new(meta.compact_revision, bytes_max)),
            Scope::DryRun | Scope::Current => None,
        };
        let last_change = self.add_keys(&mut imported, history.as_mut(), &mut database, &keys)?;
        // Compaction removes tombstones, so the newest change in the file can be older than the
        // compaction revision. Use whichever is later.
        let revision = last_change.max(meta.compact_revision);
        imported.store.skip_revisions(revision - imported.store.revision());
        if let Some(history) = history {
            imported.store.import_history(history);
        }
        Ok(imported)
    }

    /// The quota that the data needs.
    pub fn quota_for(&self, imported: &Imported) -> u64 {
        self.bytes_of(&imported.store) + imported.omitted_bytes
    }

    /// The size of a store, as counted against the limit.
    fn bytes_of(&self, store: &Store) -> u64 {
        store.item_bytes() + store.items() as u64 * self.item_overhead
    }

    /// Fails the import, unless it is a dry run.
    pub(super) fn report(
        &self,
        imported: &mut Imported,
        problem: SnapshotError,
    ) -> Result<(), SnapshotError> {
        if self.scope != Scope::DryRun {
            return Err(problem);
        }
        if imported.problems.len() < PROBLEMS_MAX {
            imported.problems.push(problem);
        }
        Ok(())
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
    /// newest first, so older values are exempt from the limits, and use memory only in `history`.
    fn add_keys(
        &self,
        imported: &mut Imported,
        mut history: Option<&mut HistoryImport>,
        database: &mut Database<'_>,
        bucket: &Bytes,
    ) -> Result<i64, SnapshotError> {
        let mut last = 1;
        // The keys that have been seen, but are not in the store.
        let mut absent = BTreeSet::<Vec<u8>>::new();
        let mut absent_bytes = 0;
        database.visit_backwards(bucket, |Item { key: change_key, value, .. }| {
            let (revision, is_deletion) = parse_revision(&change_key)?;
            let change = KeyValue::decode(value).or(Err(Damaged("a change is unreadable")))?;
            let key = &change.key[..];
            last = last.max(revision);
            // `etcdutl snapshot restore --bump-revision` writes a change without a key.
            if key.is_empty() {
                return Ok(());
            }
            let put = || key_info(&change, revision).map(|info| (&change.value[..], info));
            if imported.store.get(key).is_none()
                && !absent.contains(key)
                && (is_deletion || !self.add_key(imported, key, put()?)?)
            {
                absent_bytes += key.len() as u64 + TOMBSTONE_OVERHEAD;
                if self.bytes_max.max(TOMBSTONE_BUDGET_MIN) < absent_bytes {
                    return Err(SnapshotError::TooManyDeletions);
                }
                absent.insert(key.to_vec());
            }
            if let Some(history) = &mut history {
                history.add(&imported.store, revision, key, (!is_deletion).then(put).transpose()?);
            }
            Ok(())
        })?;
        Ok(last)
    }

    /// Returns whether the key was added.
    fn add_key(
        &self,
        imported: &mut Imported,
        key: &[u8],
        (mut value, info): (&[u8], KeyInfo),
    ) -> Result<bool, SnapshotError> {
        if KEY_BYTES_MAX < key.len() {
            self.report(imported, SnapshotError::KeyTooLong(excerpt(key), key.len()))?;
            return Ok(false);
        }
        if VALUE_BYTES_MAX < value.len() {
            self.report(imported, SnapshotError::ValueTooLong(excerpt(key), value.len()))?;
            return Ok(false);
        }
        if self.scope == Scope::DryRun {
            imported.omitted_bytes += std::mem::take(&mut value).len() as u64;
        }
        let store = &mut imported.store;
        // If the key's lease is missing, import the key without a lease. In etcd, such a key never
        // expires either.
        let lease = store.lease(info.lease).map_or(0, |lease| lease.id);
        store.import_key(key, value, KeyInfo { lease, ..info }).or(Err(Damaged("invalid key")))?;
        self.check_size(store).map(|()| true)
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
pub struct EtcdMember {
    pub(super) id: u64,
    /// The member's name. Empty if it has never started.
    #[serde(default)]
    pub name: String,
    /// The member's peer URLs.
    #[serde(rename = "peerURLs")]
    pub peer_urls: Vec<String>,
}

/// Reads the `meta` and `members` buckets. Before etcd 3.6, the latter can have former members.
pub(super) fn meta_and_members(
    read_at: ReadAt<'_>,
) -> Result<(Meta, Vec<EtcdMember>), SnapshotError> {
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
    Ok((meta, members))
}

/// Rejects a database from an etcd that is too old. An export has no cluster version.
fn check_cluster_version(
    database: &mut Database<'_>,
    bucket: Option<Bytes>,
    users: &users::Users,
) -> Result<(), SnapshotError> {
    let Some(bucket) = bucket else { return Ok(()) };
    database.visit_backwards(&bucket, |Item { key, value, .. }| {
        if key != "clusterVersion" {
            return Ok(());
        }
        let text = String::from_utf8_lossy(&value);
        let mut numbers = text.split('.').map(str::parse);
        let (Some(Ok(major)), Some(Ok(minor))) = (numbers.next(), numbers.next()) else {
            return Err(Damaged("invalid cluster version"));
        };
        // etcd 3.0 itself stores no auth revision.
        let is_undecided = (major, minor) == INITIAL_VERSION && users.has_revision;
        if (major, minor) < OLDEST_VERSION && !is_undecided {
            return Err(SnapshotError::OldVersion(format!("{major}.{minor}")));
        }
        Ok(())
    })
}

fn read_alarms(
    database: &mut Database<'_>,
    bucket: Option<Bytes>,
) -> Result<BTreeSet<(AlarmType, u64)>, SnapshotError> {
    let mut alarms = BTreeSet::new();
    if let Some(bucket) = bucket {
        database.visit_backwards(&bucket, |item| {
            let alarm = AlarmMember::decode(item.key).or(Err(Damaged("invalid alarm")))?;
            alarms.insert((alarm.alarm(), alarm.member_id));
            Ok(())
        })?;
    }
    Ok(alarms)
}

/// Validates the metadata of a put at this revision.
fn key_info(put: &KeyValue, revision: i64) -> Result<KeyInfo, SnapshotError> {
    let &KeyValue { create_revision, mod_revision, version, lease, .. } = put;
    if mod_revision != revision
        || !(1..=revision).contains(&create_revision)
        || !(1..=NUMBER_MAX).contains(&version)
    {
        return Err(Damaged("a key has impossible revisions"));
    }
    Ok(KeyInfo { create_revision, mod_revision, version, lease })
}

/// Reads the SHA-256 at the end of the file.
fn read_checksum(database: &Database<'_>, read_at: ReadAt<'_>) -> Result<Vec<u8>, SnapshotError> {
    let mut stored = [0; CHECKSUM_BYTES + 1];
    match read_at(database.bytes(), &mut stored)? {
        CHECKSUM_BYTES => Ok(stored[..CHECKSUM_BYTES].to_vec()),
        1..CHECKSUM_BYTES => Err(Damaged("it is truncated")),
        _ => Err(SnapshotError::NoChecksum),
    }
}

fn verify_checksum(database: &Database<'_>, expected: &[u8]) -> Result<(), SnapshotError> {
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
    if checksum.finish().as_ref() != expected {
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
pub(super) struct Meta {
    /// In etcd 3.4, this advances only with entries that change keys, users or roles.
    pub(super) applied_index: u64,
    /// Whether the database is from etcd 3.6 or later.
    pub(super) has_storage_version: bool,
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
                STORAGE_VERSION => meta.has_storage_version = true,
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
