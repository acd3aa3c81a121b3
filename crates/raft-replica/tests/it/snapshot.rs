//! After a crash, a snapshot file is either complete or absent, whether it was built locally or
//! received.

use std::assert_matches;
use std::io::Read as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use bytes::Bytes;
use raft_core::{ClusterId, Membership, NodeId, SnapshotMeta};
use raft_replica::{
    Disk, RealDisk, Recovered, SnapshotStore, Staged, StorageError, check_snapshot,
};

use crate::mem_disk::{Crash, Fault, MemDisk};
use crate::support::{Rng, id, root};

fn store(disk: &MemDisk) -> SnapshotStore {
    SnapshotStore::open(Arc::new(disk.clone()), root(), ClusterId(7)).unwrap()
}

fn payload(len: usize) -> Vec<u8> {
    (0..len).map(|at| u8::try_from(at % 251).unwrap()).collect()
}

fn write(store: &mut SnapshotStore, index: u64, len: usize) -> SnapshotMeta {
    let membership = Membership::of_voters([NodeId(1), NodeId(2)]);
    store.write(id(index, 1), &membership, |out| out.write_all(&payload(len))).unwrap()
}

fn read(store: &SnapshotStore, meta: &SnapshotMeta) -> Result<Vec<u8>, StorageError> {
    let mut bytes = Vec::new();
    store.reader(meta)?.read_to_end(&mut bytes).unwrap();
    Ok(bytes)
}

fn corrupt<T>(result: Result<T, StorageError>) -> String {
    match result {
        Err(StorageError::Damaged(corruption)) => corruption.what,
        Err(error) => panic!("{error}"),
        Ok(_) => panic!("corruption went undetected"),
    }
}

/// On the real disk, writes a snapshot in small chunks, and reads it back whole and in chunks.
#[test]
fn snapshot_is_read_back() {
    let dir = tempfile::tempdir().unwrap();
    let disk: Arc<dyn Disk> = Arc::new(RealDisk);
    let mut store = SnapshotStore::open(Arc::clone(&disk), dir.path(), ClusterId(7)).unwrap();
    let expected = payload(700_000);
    let membership = Membership::of_voters([NodeId(3)]);
    let meta = store
        .write(id(9, 2), &membership, |out| {
            expected.chunks(977).try_for_each(|chunk| out.write_all(chunk))
        })
        .unwrap();
    assert_eq!((meta.last, meta.size), (id(9, 2), 700_000));
    assert_eq!(meta.checksum, crc32c::crc32c(&expected));
    assert_eq!(read(&store, &meta).unwrap(), expected);
    let mut chunks = Vec::new();
    while chunks.len() < expected.len() {
        let chunk = store.read(&meta, chunks.len() as u64, 65_536).unwrap();
        assert!(!chunk.is_empty());
        chunks.extend_from_slice(&chunk);
    }
    assert_eq!(chunks, expected);
    assert_eq!(store.read(&meta, meta.size, 10).unwrap(), Bytes::new());
    assert_eq!(store.newest_matching(|_| true).unwrap(), Some(meta));
}

/// Stages a chunk with a correct checksum.
fn stage(
    store: &mut SnapshotStore,
    meta: &SnapshotMeta,
    offset: u64,
    data: &[u8],
) -> Result<Staged, StorageError> {
    store.stage(meta, offset, data, crc32c::crc32c(data))
}

fn names(disk: &MemDisk) -> Vec<String> {
    disk.list(&root().join("snapshots")).unwrap()
}

/// Sends a snapshot in chunks until it is complete, and returns the number of chunks.
fn send(from: &mut SnapshotStore, to: &mut SnapshotStore, meta: &SnapshotMeta) -> u64 {
    let mut offset = 0;
    let mut chunks = 0;
    loop {
        let data = from.read(meta, offset, 100).unwrap();
        let staged = stage(to, meta, offset, &data).unwrap();
        chunks += 1;
        if staged.complete {
            return chunks;
        }
        offset = staged.next_offset;
    }
}

#[test]
fn a_snapshot_arrives_in_chunks() {
    for len in [0, 1, 100, 1001] {
        let here = MemDisk::new();
        let there = MemDisk::new();
        let mut leader = store(&here);
        let mut follower = store(&there);
        let meta = write(&mut leader, 5, len);
        send(&mut leader, &mut follower, &meta);
        assert_eq!(read(&follower, &meta).unwrap(), payload(len));
        assert_eq!(send(&mut leader, &mut follower, &meta), 1, "it already exists");
        assert_eq!(read(&store(&there), &meta).unwrap(), payload(len));
    }
}

#[test]
fn a_chunk_at_the_wrong_offset_is_not_written() {
    let mut leader = store(&MemDisk::new());
    let mut follower = store(&MemDisk::new());
    let meta = write(&mut leader, 5, 300);
    let chunk = |store: &mut SnapshotStore, at| store.read(&meta, at, 100).unwrap();
    let first = Staged { next_offset: 100, complete: false };
    let one = chunk(&mut leader, 0);
    let two = chunk(&mut leader, 100);
    assert_eq!(stage(&mut follower, &meta, 100, &two).unwrap().next_offset, 0);
    assert_eq!(stage(&mut follower, &meta, 0, &one).unwrap(), first);
    assert_eq!(stage(&mut follower, &meta, 0, &one).unwrap(), first);
    assert_eq!(stage(&mut follower, &meta, 100, &payload(201)).unwrap(), first, "beyond the end");
    assert_eq!(stage(&mut follower, &meta, 100, &two).unwrap().next_offset, 200);
    let three = chunk(&mut leader, 200);
    let whole = Staged { next_offset: 300, complete: true };
    assert_eq!(stage(&mut follower, &meta, 200, &three).unwrap(), whole);
    assert_eq!(read(&follower, &meta).unwrap(), payload(300));
}

#[test]
fn a_transfer_continues_after_a_restart_and_gives_way_to_another() {
    let here = MemDisk::new();
    let there = MemDisk::new();
    let mut leader = store(&here);
    let old = write(&mut leader, 5, 300);
    let new = write(&mut leader, 6, 400);
    let data = leader.read(&old, 0, 200).unwrap();
    stage(&mut store(&there), &old, 0, &data).unwrap();
    let mut follower = store(&there);
    assert_eq!(stage(&mut follower, &old, 0, &data).unwrap().next_offset, 200);
    assert_eq!(stage(&mut follower, &new, 200, &data).unwrap().next_offset, 0);
    send(&mut leader, &mut follower, &new);
    assert_eq!(stage(&mut follower, &old, 200, &data).unwrap().next_offset, 0, "it was abandoned");
    assert_eq!(read(&follower, &new).unwrap(), payload(400));
}

/// The follower does not write a chunk with a bad checksum. Its response reports how much it has.
#[test]
fn a_changed_chunk_is_not_written() {
    let mut leader = store(&MemDisk::new());
    let mut follower = store(&MemDisk::new());
    let meta = write(&mut leader, 5, 300);
    stage(&mut follower, &meta, 0, &payload(100)).unwrap();
    let mut data = leader.read(&meta, 100, 100).unwrap().to_vec();
    let checksum = crc32c::crc32c(&data);
    data[7] ^= 1;
    let held = Staged { next_offset: 100, complete: false };
    assert_eq!(follower.stage(&meta, 100, &data, checksum).unwrap(), held);
    send(&mut leader, &mut follower, &meta);
    assert_eq!(read(&follower, &meta).unwrap(), payload(300));
}

/// The data changed after the checksum of the chunk was calculated. The follower notices this when
/// the snapshot is complete, and the transfer starts again.
#[test]
fn a_wrong_checksum_starts_the_transfer_again() {
    let mut leader = store(&MemDisk::new());
    let mut follower = store(&MemDisk::new());
    let meta = write(&mut leader, 5, 300);
    let mut data = payload(300);
    data[77] ^= 1;
    assert_eq!(corrupt(stage(&mut follower, &meta, 0, &data)), "checksum mismatch in the payload");
    assert!(follower.newest_matching(|_| true).unwrap().is_none());
    send(&mut leader, &mut follower, &meta);
    assert_eq!(read(&follower, &meta).unwrap(), payload(300));
}

#[test]
fn a_flipped_bit_anywhere_is_detected() {
    let disk = MemDisk::new();
    let mut store = store(&disk);
    let meta = write(&mut store, 5, 100);
    let path = root().join("snapshots/00000001-0000000000000005.snap");
    let recovered = Recovered { snapshot: Some(meta.clone()), ..Recovered::default() };
    check_snapshot(&recovered, &store).unwrap();
    let whole = disk.bytes(&path);
    for at in 0..whole.len() {
        let mut flipped = whole.clone();
        flipped[at] ^= 1 << (at % 8);
        disk.set_bytes(&path, flipped);
        corrupt(check_snapshot(&recovered, &store));
    }
    disk.set_bytes(&path, whole[..whole.len() - 1].to_vec());
    corrupt(check_snapshot(&recovered, &store));
    disk.remove(&path).unwrap();
    assert_eq!(corrupt(check_snapshot(&recovered, &store)), "this snapshot is missing");
}

#[test]
fn only_older_snapshots_are_removed() {
    let disk = MemDisk::new();
    let mut store = store(&disk);
    let metas: Vec<_> = (1..=4).map(|index| write(&mut store, index, 10)).collect();
    store.keep_only(&metas[2], &[metas[1].last]).unwrap();
    let name = |index| format!("00000001-{index:016}.snap");
    assert_eq!(names(&disk), [name(2), name(3), name(4)], "one of them is needed");
    store.keep_only(&metas[2], &[]).unwrap();
    assert_eq!(names(&disk), [name(3), name(4)]);
    match store.read(&metas[0], 0, 10) {
        Err(StorageError::Disk(error)) => {
            assert_eq!(error.source.kind(), std::io::ErrorKind::NotFound);
        }
        other => panic!("{other:?}"),
    }
    let newest = store.newest_matching(|meta| meta.last != metas[3].last).unwrap();
    assert_eq!(newest.as_ref(), Some(&metas[2]));
}

/// A single write or sync fails, and the process exits. The next process completes the transfer,
/// and the data that it then reports is durable.
#[test]
fn a_failed_sync_does_not_pass_for_a_good_one() {
    for call in 1.. {
        let mut leader = store(&MemDisk::new());
        let disk = MemDisk::new();
        let meta = write(&mut leader, 6, 900);
        let chunk = leader.read(&meta, 0, 900).unwrap();
        let mut follower = store(&disk);
        disk.fail(Fault::OnceAt(call));
        let staged = stage(&mut follower, &meta, 0, &chunk);
        let over = disk.calls() < call;
        assert!(staged.is_ok() || !over);
        disk.restart();
        let mut follower = store(&disk);
        send(&mut leader, &mut follower, &meta);
        disk.crash(Crash::Nothing, &mut Rng::new(call));
        assert_eq!(read(&store(&disk), &meta).unwrap(), payload(900), "call {call}");
        if over {
            break;
        }
    }
}

/// A snapshot that was reported as complete survives a crash at any call. Any other snapshot
/// survives completely or not at all.
#[test]
fn a_crash_leaves_a_snapshot_whole_or_absent() {
    for kind in [Crash::Nothing, Crash::Everything, Crash::Something] {
        for call in 1.. {
            let context = format!("{kind:?} survives a crash at call {call}");
            let here = MemDisk::new();
            let there = MemDisk::new();
            let mut leader = store(&here);
            let mut follower = store(&there);
            let own = write(&mut leader, 5, 700);
            let sent = write(&mut leader, 6, 900);
            there.fail(Fault::DeadFrom(call));
            let built = follower
                .write(own.last, &own.membership, |out| out.write_all(&payload(700)))
                .is_ok();
            let first = leader.read(&sent, 0, 500).unwrap();
            let second = leader.read(&sent, 500, 500).unwrap();
            let staged = stage(&mut follower, &sent, 0, &first).is_ok()
                && stage(&mut follower, &sent, 500, &second).is_ok_and(|staged| staged.complete);
            there.crash(kind, &mut Rng::new(call));
            let mut follower = store(&there);
            let newest = follower.newest_matching(|_| true).unwrap();
            match &newest {
                Some(meta) => assert_eq!(
                    read(&follower, meta).unwrap(),
                    payload(if *meta == sent { 900 } else { 700 }),
                    "{context}"
                ),
                None => assert!(!built, "{context}"),
            }
            assert!(!staged || newest.as_ref() == Some(&sent), "{context}");
            // The transfer can be completed, whatever part of it the crash has left.
            while let Err(error) = stage(&mut follower, &sent, 0, &[]) {
                assert_matches!(error, StorageError::Damaged(_), "{context}: {error}");
            }
            let next = stage(&mut follower, &sent, 0, &[]).unwrap();
            let rest = leader.read(&sent, next.next_offset, 900).unwrap();
            if !stage(&mut follower, &sent, next.next_offset, &rest)
                .is_ok_and(|staged| staged.complete)
            {
                send(&mut leader, &mut follower, &sent);
            }
            assert_eq!(read(&follower, &sent).unwrap(), payload(900), "{context}");
            if staged {
                break;
            }
        }
    }
}

/// Size of a snapshot that is too large to be removed in a single step.
const LARGE: usize = 36 << 20;

fn write_large(store: &mut SnapshotStore) -> SnapshotMeta {
    let membership = Membership::of_voters([NodeId(1), NodeId(2)]);
    store.write(id(5, 1), &membership, |out| out.write_all(&vec![7; LARGE])).unwrap()
}

/// The store calls the pace function after writing or freeing each chunk.
#[test]
fn a_large_snapshot_is_written_and_removed_in_steps() {
    let disk = MemDisk::new();
    let mut store = store(&disk);
    let steps = Arc::new(AtomicU64::new(0));
    let counter = Arc::clone(&steps);
    store.set_pace(move || {
        counter.fetch_add(1, Relaxed);
        raft_replica::Clients::Active
    });
    let old = write_large(&mut store);
    assert_eq!(steps.swap(0, Relaxed), 36);
    assert!(store.reader(&old).is_ok());
    let new = write(&mut store, 6, 10);
    assert_eq!(steps.load(Relaxed), 0, "small snapshots are not throttled");
    store.keep_only(&new, &[]).unwrap();
    assert_eq!(steps.load(Relaxed), 2);
    assert_eq!(names(&disk), ["00000001-0000000000000006.snap"]);
}

/// The process exits at any call during the removal of a large snapshot. The snapshot is then
/// either complete or gone.
#[test]
#[ignore = "long: scripts/check runs it"]
fn a_crash_leaves_no_snapshot_truncated() {
    for kind in [Crash::Nothing, Crash::Everything, Crash::Something] {
        for call in 1.. {
            let context = format!("{kind:?} survives a crash at call {call}");
            let disk = MemDisk::new();
            let mut first = store(&disk);
            let old = write_large(&mut first);
            let new = write(&mut first, 6, 10);
            disk.fail(Fault::DeadFrom(call));
            let removed = first.keep_only(&new, &[]).is_ok();
            disk.crash(kind, &mut Rng::new(call));
            let mut second = store(&disk);
            assert_eq!(read(&second, &new).unwrap(), payload(10), "{context}");
            match names(&disk).len() {
                1 => assert!(second.reader(&old).is_err(), "{context}"),
                2 => assert!(second.reader(&old).is_ok() && !removed, "{context}"),
                other => panic!("{context}: {other} files"),
            }
            second.keep_only(&new, &[]).unwrap();
            assert_eq!(names(&disk), ["00000001-0000000000000006.snap"], "{context}");
            if removed {
                break;
            }
        }
    }
}

/// The size of a snapshot whose file the store shortens when it reuses it.
const REUSED: usize = 16 << 20;

fn write_over(
    store: &mut SnapshotStore,
    old: &SnapshotMeta,
    payload: &[u8],
) -> Result<SnapshotMeta, StorageError> {
    store.write_over(Some(old.last), id(7, 1), &old.membership, |out| out.write_all(payload))
}

/// A shorter or longer snapshot takes over the space of an old one.
#[test]
fn a_snapshot_reuses_the_file_of_an_old_one() {
    for (old_len, len) in [(REUSED, 1000), (REUSED, REUSED + 5000), (1000, 1000)] {
        let disk = MemDisk::new();
        let mut store = store(&disk);
        let old = write(&mut store, 5, old_len);
        store.read(&old, 0, 10).unwrap();
        disk.leave_space(Some(10_000));
        let payload = vec![9; len];
        let new = write_over(&mut store, &old, &payload).unwrap();
        assert!(read(&store, &new).unwrap() == payload);
        assert_eq!(names(&disk).len(), 1);
        assert!(store.read(&old, 0, 10).is_err(), "no peer gets the new bytes");
    }
}

/// The process exits at any call while it overwrites an old snapshot. Every file with the name of a
/// snapshot is then complete.
#[test]
#[ignore = "long: scripts/check runs it"]
fn a_crash_leaves_no_snapshot_half_overwritten() {
    let old_payload = vec![7; REUSED];
    let new_payload = vec![9; 300_000];
    for kind in [Crash::Nothing, Crash::Everything, Crash::Something] {
        for call in 1.. {
            let context = format!("{kind:?} survives a crash at call {call}");
            let disk = MemDisk::new();
            let mut first = store(&disk);
            let newest = write(&mut first, 6, 10);
            let old = first.write(id(5, 1), &newest.membership, |out| out.write_all(&old_payload));
            disk.fail(Fault::DeadFrom(call));
            let written = write_over(&mut first, &old.unwrap(), &new_payload);
            disk.crash(kind, &mut Rng::new(call));
            let second = store(&disk);
            let found =
                [5, 6, 7].map(|index| second.newest_matching(|meta| meta.last == id(index, 1)));
            let found: Vec<_> = found.into_iter().filter_map(Result::unwrap).collect();
            assert_eq!(found.len(), names(&disk).len(), "{context}");
            assert!(found.contains(&newest), "{context}");
            assert!(found.iter().all(|meta| second.reader(meta).is_ok()), "{context}");
            if let Ok(new) = written {
                assert_eq!(found, [newest, new], "{context}");
                break;
            }
        }
    }
}

/// An operator keeps snapshots with `ln`. The store neither overwrites nor shortens their files.
#[test]
fn a_hard_link_keeps_its_content() {
    let dir = tempfile::tempdir().unwrap();
    let mut store = SnapshotStore::open(Arc::new(RealDisk), dir.path(), ClusterId(7)).unwrap();
    let large = vec![5; REUSED + 1];
    let membership = Membership::of_voters([NodeId(1)]);
    let old = store.write(id(5, 1), &membership, |out| out.write_all(&large)).unwrap();
    let snapshots = dir.path().join("snapshots");
    let link = dir.path().join("kept");
    std::fs::hard_link(snapshots.join(&RealDisk.list(&snapshots).unwrap()[0]), &link).unwrap();
    let before = std::fs::read(&link).unwrap();

    let new = write_over(&mut store, &old, b"new").unwrap();
    let newest = write(&mut store, 9, 10);
    assert_eq!(read(&store, &new).unwrap(), b"new");
    store.keep_only(&newest, &[]).unwrap();
    assert_eq!(RealDisk.list(&snapshots).unwrap().len(), 1);
    assert!(std::fs::read(&link).unwrap() == before);
}
