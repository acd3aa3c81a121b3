//! Handmade directories. The `raft-server` tests stop and kill a real etcd.

mod unapplied;
mod v2_store;

use std::assert_matches;

use bytes::Bytes;
use prost::Message as _;
use raft_api::etcd::PutRequest;
use tempfile::TempDir;

use super::messages::{Entry, HardState, NORMAL, Record, V3Request};
use super::wal::{CHECKSUM, ENTRY, HARD_STATE, LENGTH_BITS};
use super::*;
use crate::snapshot::tests::{IMPORTER, Pair, put, with_buckets};

/// What the member left behind. Its database has the key `a`, with the value `v`.
#[derive(Clone, Default)]
struct Member {
    applied: u64,
    commit: u64,
    /// The content of the entries, from index 1.
    log: Vec<(i32, Bytes)>,
    has_crashed: bool,
    /// Further content of the database.
    buckets: Vec<(&'static str, Vec<Pair>)>,
}

const FIRST_SEGMENT: &str = "member/wal/0000000000000000-0000000000000000.wal";

/// A WAL segment with these entries and this commit index.
fn segment(first: u64, log: &[(i32, Bytes)], commit: u64) -> Vec<u8> {
    let entries = log.iter().cloned().zip(first..);
    let entries =
        entries.map(|((kind, data), index)| (ENTRY, Entry { kind, index, data }.encode_to_vec()));
    let mut checksum = 1234;
    let mut records = vec![Record { kind: CHECKSUM, checksum, ..Record::default() }];
    for (kind, data) in entries.chain([(HARD_STATE, HardState { commit }.encode_to_vec())]) {
        checksum = crc32c::crc32c_append(checksum, &data);
        records.push(Record { kind, checksum, data: data.into() });
    }
    let mut file = Vec::new();
    for record in records {
        let length = record.encoded_len() as u64;
        let padding = length.next_multiple_of(8) - length;
        file.extend((length | (0x80 | padding) << LENGTH_BITS).to_le_bytes());
        record.encode(&mut file).unwrap();
        file.resize(file.len().next_multiple_of(8), 0);
    }
    [file, vec![0; 64]].concat()
}

fn write_file(root: &TempDir, path: &str, content: &[u8]) {
    let path = root.path().join(path);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, content).unwrap();
}

impl Member {
    /// A member that stopped cleanly with these committed entries above its consistent index.
    fn stopped_with(log: Vec<(i32, Bytes)>) -> Self {
        Self { commit: log.len() as u64, log, ..Self::default() }
    }

    fn write(&self) -> TempDir {
        let root = tempfile::tempdir().unwrap();
        let index = (b"consistent_index".to_vec(), self.applied.to_be_bytes().to_vec());
        let defaults = [("key", vec![put(2, b"a", b"v", 0)]), ("meta", vec![index])];
        write_file(&root, DATABASE, &with_buckets(&[&defaults, &self.buckets[..]].concat()));
        write_file(&root, FIRST_SEGMENT, &segment(1, &self.log, self.commit));
        if self.has_crashed {
            write_file(&root, "member/wal/1.tmp", b"");
        }
        root
    }
}

/// Imports the directory, and checks that a dry run reports the same.
fn import(root: &TempDir) -> Result<ImportedDir, SnapshotError> {
    let dir = EtcdDir::find(root.path()).unwrap();
    let real = dir.import(&IMPORTER);
    let dry = dir.import(&Importer { scope: Scope::DryRun, ..IMPORTER }).unwrap();
    let problem = dry.content.problems.first().map(ToString::to_string);
    assert_eq!(real.as_ref().err().map(ToString::to_string), problem);
    real
}

/// The index that `inspect` prints, or `None` if writes may be missing.
fn complete_index(root: &TempDir) -> Option<u64> {
    match import(root) {
        Err(SnapshotError::Incomplete) => None,
        imported => Some(imported.unwrap().index.unwrap()),
    }
}

fn entry(request: &impl prost::Message) -> (i32, Bytes) {
    (NORMAL, request.encode_to_vec().into())
}

fn put_request(key: &'static str, lease: i64) -> V3Request {
    let put = PutRequest { key: key.into(), lease, ..PutRequest::default() };
    V3Request { put: Some(put), ..V3Request::default() }
}

fn puts(count: usize) -> Vec<(i32, Bytes)> {
    vec![entry(&put_request("a", 0)); count]
}

#[test]
fn directory_is_rejected_if_a_write_outside_its_database_may_have_been_acknowledged() {
    for (case, applied, commit, last, has_crashed, expected) in [
        ("clean", 7, 7, 7, false, Some(7)),
        ("uncommitted entries", 7, 7, 9, false, Some(7)),
        ("committed entries", 7, 8, 9, false, None),
        ("crash while idle", 7, 7, 7, true, Some(7)),
        ("crash with a stale commit index", 7, 7, 8, true, None),
        ("crash after applying everything", 7, 5, 7, true, Some(7)),
        ("commit index beyond the entries", 7, 8, 7, false, None),
    ] {
        let member = Member { applied, commit, log: puts(last), has_crashed, buckets: Vec::new() };
        assert_eq!(complete_index(&member.write()), expected, "{case}");
    }
}

#[test]
fn unapplied_write_is_found_in_an_earlier_segment_unless_it_was_replaced() {
    let root = Member { applied: 2, commit: 2, log: puts(3), ..Member::default() }.write();
    let second = "member/wal/0000000000000001-0000000000000004.wal";
    let empty = [entry(&()), entry(&())];
    write_file(&root, second, &segment(4, &empty, 5));
    assert_eq!(complete_index(&root), None);
    write_file(&root, second, &segment(3, &empty, 4));
    assert_eq!(complete_index(&root), Some(4));
    fs::remove_file(root.path().join(FIRST_SEGMENT)).unwrap();
    write_file(&root, second, &segment(4, &empty, 5));
    assert_eq!(complete_index(&root), None);
}

#[test]
fn directory_with_a_corrupt_or_missing_wal_is_rejected() {
    let version = ("meta", vec![(b"storageVersion".to_vec(), b"3.6.0".to_vec())]);
    for buckets in [Vec::new(), vec![version]] {
        let root = Member { applied: 7, buckets, ..Member::stopped_with(puts(7)) }.write();
        assert_eq!(complete_index(&root), Some(7));
        let mut corrupt = segment(1, &puts(7), 7);
        let index = corrupt.iter().rposition(|&byte| byte == 7).unwrap();
        corrupt[index] = 6;
        let shorter_than_the_database = segment(1, &puts(6), 6);
        for content in [corrupt, shorter_than_the_database, vec![0; 64], Vec::new()] {
            write_file(&root, FIRST_SEGMENT, &content);
            assert_eq!(complete_index(&root), None);
        }
        fs::remove_dir_all(root.path().join(WAL_DIR)).unwrap();
        assert_matches!(import(&root), Err(SnapshotError::NoWal));
    }
}

#[test]
fn missing_writes_are_accepted_on_request_and_while_etcd_runs() {
    let root = Member::stopped_with(puts(1)).write();
    let dir = EtcdDir::find(root.path()).unwrap();
    let skipping = Importer { skips_checksum: true, ..IMPORTER };
    for imported in [dir.import(&skipping).unwrap(), dir.preview(&IMPORTER).unwrap()] {
        assert_eq!((imported.index, imported.content.store.revision()), (None, 2));
    }
}
