//! Writes the state of a store as a snapshot that is compacted at its revision.

use std::collections::BTreeSet;
use std::io::{self, Write};

use bytes::Bytes;
use prost::Message as _;
use raft_kv::messages::KeyValue;
use raft_kv::{KeyInfo, Lease, Store};
use ring::digest::{Context, SHA256};

use super::bolt::{self, Bucket, Layout};
use super::{FINISHED_COMPACTION, SCHEDULED_COMPACTION, StoredLease};

/// The content of a snapshot. It shares the values with the store, and keeps nothing else of it.
pub(super) struct Export {
    revision: i64,
    /// The keys in the order of their last puts.
    keys: Vec<KeyValue>,
    /// The keys that the last revision has deleted. etcd lets a watcher begin at that revision.
    deleted: BTreeSet<Bytes>,
    /// The leases in the order of their keys in the database.
    leases: Vec<Lease>,
}

/// Computes the checksum of what it writes.
struct Hashing<'a>(&'a mut dyn Write, Context);

impl Export {
    pub(super) fn of(store: &Store) -> Self {
        let revision = store.revision();
        let mut keys = Vec::with_capacity(store.len());
        keys.extend(store.iter().map(|(key, value)| {
            let KeyInfo { create_revision, mod_revision, version, lease } =
                store.key_info(key).expect("the key is set");
            let (key, value) = (Bytes::copy_from_slice(key), value.clone());
            KeyValue { key, create_revision, mod_revision, version, value, lease }
        }));
        keys.sort_unstable_by(|a, b| (a.mod_revision, &a.key).cmp(&(b.mod_revision, &b.key)));
        let changed = store.changes(revision).into_iter().flatten().map(|change| change.key);
        let mut deleted: BTreeSet<_> =
            changed.filter(|key| store.get(key).is_none()).map(Bytes::copy_from_slice).collect();
        // etcdutl takes the revision from the last change. No client can see the empty key.
        if deleted.is_empty() && keys.last().is_none_or(|last| last.mod_revision < revision) {
            deleted.insert(Bytes::new());
        }
        let mut leases: Vec<_> = store.leases_after(0).collect();
        leases.sort_unstable_by_key(|lease| lease.id.to_be_bytes());
        Self { revision, keys, deleted, leases }
    }

    /// Places all pages. The file begins with the result.
    pub(super) fn layout(&self) -> Layout {
        bolt::write_trees(self.buckets(), &mut io::sink()).expect("a sink does not fail")
    }

    /// Writes the database, and returns the checksum that must follow it.
    pub(super) fn write(&self, layout: Layout, out: &mut dyn Write) -> io::Result<Bytes> {
        let mut out = Hashing(out, Context::new(&SHA256));
        bolt::write_head(layout, &mut out)?;
        assert_eq!(bolt::write_trees(self.buckets(), &mut out)?, layout);
        out.flush()?;
        Ok(Bytes::copy_from_slice(out.1.finish().as_ref()))
    }

    fn buckets(&self) -> Vec<Bucket<'_>> {
        // The number after the revision only has to be unique and to ascend.
        let puts = self.keys.iter().enumerate();
        let puts = puts.map(|(at, put)| (place(put.mod_revision, at, ""), put.encode_to_vec()));
        let deletions = self.deleted.iter().zip(self.keys.len()..).map(|(key, at)| {
            let deletion = KeyValue { key: key.clone(), ..KeyValue::default() };
            (place(self.revision, at, "t"), deletion.encode_to_vec())
        });
        let leases = self.leases.iter().map(|&Lease { id, ttl, .. }| {
            (id.to_be_bytes().to_vec(), StoredLease { id, ttl }.encode_to_vec())
        });
        let meta = [FINISHED_COMPACTION, SCHEDULED_COMPACTION];
        let meta = meta.map(|name| (name.to_vec(), place(self.revision, 0, "")));
        let mut buckets: Vec<Bucket<'_>> = vec![
            ("key", Box::new(puts.chain(deletions))),
            ("lease", Box::new(leases)),
            ("meta", Box::new(meta.into_iter())),
        ];
        for name in
            ["alarm", "auth", "authRoles", "authUsers", "cluster", "members", "members_removed"]
        {
            buckets.push((name, Box::new(std::iter::empty())));
        }
        buckets.sort_by_key(|(name, _)| *name);
        buckets
    }
}

/// The key of a change in the database.
pub(super) fn place(revision: i64, number: usize, mark: &str) -> Vec<u8> {
    [&revision.to_be_bytes()[..], b"_", &(number as u64).to_be_bytes(), mark.as_bytes()].concat()
}

impl Write for Hashing<'_> {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        let count = self.0.write(data)?;
        self.1.update(&data[..count]);
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}
