//! Handmade directories. The `raft-server` tests stop and kill a real etcd.

use super::*;
use crate::snapshot::tests::with_history;

/// What the member left behind.
#[derive(Clone, Copy)]
struct Member {
    applied: u64,
    commit: u64,
    last: u64,
    has_crashed: bool,
    is_version_3_4: bool,
}

const STOPPED: Member =
    Member { applied: 7, commit: 7, last: 7, has_crashed: false, is_version_3_4: false };

const SEGMENT: &str = "member/wal/0000000000000001-0000000000000005.wal";

fn segment(member: Member) -> Vec<u8> {
    let entries = (5..=member.last).map(|index| (ENTRY, index));
    let mut checksum = 1234;
    let mut records = vec![Record { kind: CHECKSUM, checksum, ..Record::default() }];
    for (kind, index) in entries.chain([(HARD_STATE, member.commit)]) {
        let data = RecordIndex { index }.encode_to_vec();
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

fn write(member: Member) -> (tempfile::TempDir, EtcdDir) {
    let root = tempfile::tempdir().unwrap();
    let write = |path: &str, content: &[u8]| {
        let path = root.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    };
    let mut meta = vec![(b"consistent_index".to_vec(), member.applied.to_be_bytes().to_vec())];
    if !member.is_version_3_4 {
        meta.push((b"term".to_vec(), vec![0; 8]));
    }
    write(DATABASE, &with_history(&[], &meta));
    write("member/wal/0000000000000000-0000000000000000.wal", b"an older segment");
    write(SEGMENT, &segment(member));
    if member.has_crashed {
        write("member/wal/1.tmp", b"");
    }
    let dir = EtcdDir::find(root.path()).unwrap();
    (root, dir)
}

#[test]
fn directory_is_rejected_if_an_entry_outside_its_database_may_have_been_acknowledged() {
    for (case, member, expected) in [
        ("clean", STOPPED, Some(7)),
        ("uncommitted entries", Member { last: 9, ..STOPPED }, Some(7)),
        ("committed entries", Member { commit: 8, last: 9, ..STOPPED }, None),
        ("crash while idle", Member { has_crashed: true, ..STOPPED }, Some(7)),
        ("crash with a stale commit index", Member { last: 8, has_crashed: true, ..STOPPED }, None),
        (
            "crash after a new segment",
            Member { applied: 3, commit: 3, last: 4, has_crashed: true, ..STOPPED },
            None,
        ),
        ("3.4", Member { applied: 2, is_version_3_4: true, ..STOPPED }, Some(7)),
        (
            "3.4 crash",
            Member { applied: 2, is_version_3_4: true, has_crashed: true, ..STOPPED },
            None,
        ),
    ] {
        match write(member).1.complete_index() {
            Err(SnapshotError::Incomplete) => assert_eq!(expected, None, "{case}"),
            index => assert_eq!(Some(index.unwrap()), expected, "{case}"),
        }
    }
}

#[test]
fn directory_with_a_corrupt_or_missing_wal_is_rejected() {
    let (root, dir) = write(STOPPED);
    let mut corrupt = segment(STOPPED);
    let index = corrupt.iter().rposition(|&byte| byte == 7).unwrap();
    corrupt[index] = 6;
    let shorter_than_the_database = segment(Member { commit: 6, last: 6, ..STOPPED });
    for content in [corrupt, shorter_than_the_database, vec![0; 64], Vec::new()] {
        fs::write(root.path().join(SEGMENT), content).unwrap();
        assert!(matches!(dir.complete_index(), Err(SnapshotError::Incomplete)));
    }
    fs::remove_dir_all(root.path().join(WAL_DIR)).unwrap();
    assert!(matches!(dir.complete_index(), Err(SnapshotError::NoWal)));
}
