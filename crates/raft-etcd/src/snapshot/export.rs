//! Exports a store as a snapshot that is compacted at the current revision.

use std::io::{self, Write};

use bytes::Bytes;
use prost::Message as _;
use raft_kv::messages::KeyValue;
use raft_kv::{KeyInfo, Lease, Store};
use ring::digest::{Context, SHA256};

use super::bolt::{self, Bucket, Layout};
use super::{FINISHED_COMPACTION, SCHEDULED_COMPACTION, StoredLease, users};

/// The contents of a snapshot. Keys and values are borrowed from the store.
pub(super) struct Export<'a> {
    store: &'a Store,
    /// Each key with its mod revision, sorted by that revision.
    keys: Vec<(i64, &'a [u8])>,
    /// The keys deleted by the last revision. etcd allows a watcher to start at that revision.
    deleted: Vec<&'a [u8]>,
    /// The leases, in database key order.
    leases: Vec<Lease>,
}

/// Computes the checksum of what it writes.
struct HashingWriter<'a> {
    out: &'a mut dyn Write,
    checksum: Context,
}

/// Writes the store as `etcdctl snapshot save` would.
pub fn write_snapshot(store: &Store, out: &mut dyn Write) -> io::Result<()> {
    let export = Export::new(store);
    let checksum = export.write(export.layout(), out)?;
    out.write_all(&checksum)
}

impl<'a> Export<'a> {
    pub(super) fn new(store: &'a Store) -> Self {
        let revision = store.revision();
        let mut keys = Vec::with_capacity(store.len());
        keys.extend(store.iter().map(|(key, _)| (key_info(store, key).mod_revision, key)));
        keys.sort_unstable();
        let changed = store.changes(revision).into_iter().flatten().map(|change| change.key);
        let mut deleted: Vec<_> = changed.filter(|key| store.get(key).is_none()).collect();
        deleted.sort_unstable();
        deleted.dedup();
        // etcdutl derives the store's revision from the last change. If that revision has no
        // change, add a tombstone for the empty key, which no client can see.
        if deleted.is_empty() && keys.last().is_none_or(|(last, _)| *last < revision) {
            deleted.push(&[]);
        }
        let mut leases: Vec<_> = store.leases_after(0).collect();
        leases.sort_unstable_by_key(|lease| lease.id.to_be_bytes());
        Self { store, keys, deleted, leases }
    }

    /// Computes the layout in a dry run, because the first pages of the file contain it.
    pub(super) fn layout(&self) -> Layout {
        bolt::write_trees(self.buckets(), &mut io::sink()).expect("a sink does not fail")
    }

    /// Writes the database and returns the checksum that must follow it.
    pub(super) fn write(&self, layout: Layout, out: &mut dyn Write) -> io::Result<Bytes> {
        let mut out = HashingWriter { out, checksum: Context::new(&SHA256) };
        bolt::write_head(layout, &mut out)?;
        assert_eq!(bolt::write_trees(self.buckets(), &mut out)?, layout);
        out.flush()?;
        Ok(Bytes::copy_from_slice(out.checksum.finish().as_ref()))
    }

    fn buckets(&self) -> Vec<Bucket<'_>> {
        // The sub-revision only has to be unique and increasing.
        let puts = self.keys.iter().enumerate().map(|(index, &(_, key))| {
            let KeyInfo { create_revision, mod_revision, version, lease } =
                key_info(self.store, key);
            let value = self.store.get(key).expect("the key is set").clone();
            let key = Bytes::copy_from_slice(key);
            let put = KeyValue { key, create_revision, mod_revision, version, value, lease };
            (change_key(mod_revision, index, ""), put.encode_to_vec())
        });
        let deletions = self.deleted.iter().zip(self.keys.len()..).map(|(key, index)| {
            let deletion = KeyValue { key: Bytes::copy_from_slice(key), ..KeyValue::default() };
            (change_key(self.store.revision(), index, "t"), deletion.encode_to_vec())
        });
        let leases = self.leases.iter().map(|&Lease { id, ttl, .. }| {
            (id.to_be_bytes().to_vec(), StoredLease { id, ttl }.encode_to_vec())
        });
        let meta = [FINISHED_COMPACTION, SCHEDULED_COMPACTION];
        let meta = meta.map(|name| (name.to_vec(), change_key(self.store.revision(), 0, "")));
        let mut buckets: Vec<Bucket<'_>> = vec![
            ("key", Box::new(puts.chain(deletions))),
            ("lease", Box::new(leases)),
            ("meta", Box::new(meta.into_iter())),
        ];
        buckets.extend(users::buckets(self.store.auth()));
        for name in ["alarm", "cluster", "members", "members_removed"] {
            buckets.push((name, Box::new(std::iter::empty())));
        }
        buckets.sort_by_key(|(name, _)| *name);
        buckets
    }
}

fn key_info(store: &Store, key: &[u8]) -> KeyInfo {
    store.key_info(key).expect("the key is set")
}

/// The key of a change in the database.
pub(super) fn change_key(revision: i64, sub_revision: usize, suffix: &str) -> Vec<u8> {
    [&revision.to_be_bytes()[..], b"_", &(sub_revision as u64).to_be_bytes(), suffix.as_bytes()]
        .concat()
}

impl Write for HashingWriter<'_> {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        let count = self.out.write(data)?;
        self.checksum.update(&data[..count]);
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}
