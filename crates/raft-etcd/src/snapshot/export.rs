//! Exports a store as a snapshot that is compacted at the current revision.

use std::io::{self, Write};

use bytes::Bytes;
use prost::Message as _;
use prost::encoding::{WireType, encode_key, encode_varint, int64};
use raft_kv::{ByRevision, KeyInfo, Lease, Store};
use ring::digest::{Context, SHA256};

use super::bolt::{self, Bucket, Layout, TreeWriter, bucket};
use super::{FINISHED_COMPACTION, SCHEDULED_COMPACTION, StoredLease, users};

/// The contents of a snapshot. Keys and values are borrowed from the store.
pub(super) struct Export<'a> {
    store: &'a Store,
    keys: ByRevision<'a>,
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
    let mut out = io::BufWriter::new(out);
    let checksum = export.write(export.layout(), &mut out)?;
    out.write_all(&checksum)?;
    out.flush()
}

impl<'a> Export<'a> {
    pub(super) fn new(store: &'a Store) -> Self {
        let revision = store.revision();
        let keys = store.by_revision();
        let changed = store.changes(revision).into_iter().flatten().map(|change| change.key);
        let mut deleted: Vec<_> = changed.filter(|key| store.get(key).is_none()).collect();
        deleted.sort_unstable();
        deleted.dedup();
        // etcdutl derives the store's revision from the last change. If that revision has no
        // change, add a tombstone for the empty key, which no client can see.
        let last_put = keys.versions().next_back();
        if deleted.is_empty() && last_put.is_none_or(|(_, put)| put.info.mod_revision < revision) {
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
        let leases = self.leases.iter().map(|&Lease { id, ttl, .. }| {
            (id.to_be_bytes().to_vec(), StoredLease { id, ttl }.encode_to_vec())
        });
        let meta = [FINISHED_COMPACTION, SCHEDULED_COMPACTION];
        let meta = meta.map(|name| (name.to_vec(), change_key(self.store.revision(), 0, "")));
        let mut buckets: Vec<Bucket<'_>> = vec![
            ("key", Box::new(|tree| self.write_changes(tree))),
            bucket("lease", leases),
            bucket("meta", meta),
        ];
        buckets.extend(users::buckets(self.store.auth()));
        for name in ["alarm", "cluster", "members", "members_removed"] {
            buckets.push(bucket(name, []));
        }
        buckets.sort_by_key(|(name, _)| *name);
        buckets
    }

    /// Encodes each `KeyValue` field by field, because the message type would allocate.
    fn write_changes(&self, tree: &mut TreeWriter<'_, '_>) -> io::Result<()> {
        let (mut head, mut tail) = (Vec::new(), Vec::new());
        // The sub-revision only has to be unique and increasing.
        for (index, (key, put)) in self.keys.versions().enumerate() {
            let KeyInfo { create_revision, mod_revision, version, lease } = put.info;
            start_message(key, &mut head);
            int64::encode(2, &create_revision, &mut head);
            int64::encode(3, &mod_revision, &mut head);
            int64::encode(4, &version, &mut head);
            encode_length(5, put.value(), &mut head);
            tail.clear();
            if lease != 0 {
                int64::encode(6, &lease, &mut tail);
            }
            tree.push(&change_key(mod_revision, index, ""), &[&head, put.value(), &tail])?;
        }
        for (key, index) in self.deleted.iter().zip(self.store.len()..) {
            start_message(key, &mut head);
            tree.push(&change_key(self.store.revision(), index, "t"), &[&head])?;
        }
        Ok(())
    }
}

/// Replaces `message` with a `KeyValue` that has only this key.
fn start_message(key: &[u8], message: &mut Vec<u8>) {
    message.clear();
    encode_length(1, key, message);
    message.extend_from_slice(key);
}

/// Encodes what precedes the content of a `bytes` field.
fn encode_length(tag: u32, content: &[u8], message: &mut Vec<u8>) {
    encode_key(tag, WireType::LengthDelimited, message);
    encode_varint(content.len() as u64, message);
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
