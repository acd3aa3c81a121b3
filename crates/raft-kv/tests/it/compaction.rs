//! A compaction frees all values that no readable revision has, without changing any result.

use bytes::Bytes;
use raft_kv::messages::request_op::Request as Op;
use raft_kv::messages::{CompactionRequest, DeleteRangeRequest, RangeRequest};
use raft_kv::request::{Request, StoreError};
use raft_kv::{HistoryLimits, MACHINE_VERSION_MAX, Store, WINDOW_BYTES};

use crate::requests::{IMAGE_VERSIONS, at_version, put, range, run, txn};

/// The accounted size of a change, excluding its key and values.
const CHANGE_OVERHEAD: u64 = 96;

const SECRET: &[u8] = b"secret";

fn secret(len: usize) -> Vec<u8> {
    SECRET.iter().copied().cycle().take(len).collect()
}

/// Each case at each of the image versions.
fn at_each_version<T: Copy>(cases: &[T]) -> impl Iterator<Item = (u32, T)> {
    IMAGE_VERSIONS.into_iter().flat_map(|version| cases.iter().map(move |&case| (version, case)))
}

fn with_secrets(version: u32, count: usize, len: usize) -> Store {
    let mut store = at_version(version);
    for number in 0..count {
        run(&mut store, &Request::Put(put(&number.to_string(), secret(len)))).unwrap();
    }
    store
}

fn delete_all(store: &mut Store) {
    let all = DeleteRangeRequest { key: "\0".into(), range_end: "\0".into(), prev_kv: false };
    run(store, &Request::DeleteRange(all)).unwrap();
}

fn compact(store: &mut Store) {
    let compaction = CompactionRequest { revision: store.revision(), physical: false };
    run(store, &Request::Compact(compaction)).unwrap();
}

/// Completes the work that a compaction leaves for later.
fn trim(store: &mut Store, limits: HistoryLimits) {
    for _ in 0..10 {
        store.limit_history(limits);
    }
}

fn image_of(store: &Store) -> Vec<u8> {
    let mut image = Vec::new();
    store.image(64 << 20).write_to(&mut image).unwrap();
    image
}

fn restored(store: &Store) -> Store {
    Store::restore(&mut &image_of(store)[..]).unwrap()
}

fn has_secret(image: &[u8]) -> bool {
    image.windows(SECRET.len()).any(|bytes| bytes == SECRET)
}

#[test]
fn compaction_at_a_deletion_frees_the_values_and_keeps_the_events() {
    let cases = [(1, 6), (1, 96), (1, 300), (5000, 10), (5000, 300), (80, 100_000)];
    for (version, (count, len)) in at_each_version(&cases) {
        let mut store = with_secrets(version, count, len);
        let values: Vec<Bytes> = store.iter().map(|(_, value)| value.clone()).collect();
        delete_all(&mut store);
        compact(&mut store);
        // A snapshot does not wait for the memory to be freed.
        let image = image_of(&store);
        assert!(!has_secret(&image), "{count} values of {len} bytes");

        trim(&mut store, HistoryLimits::of(64 << 20));
        assert!(values.iter().all(Bytes::is_unique), "{count} values of {len} bytes");
        assert!(image_of(&store) == image);
        for store in [restored(&store), store] {
            assert!(store.history_bytes() <= count as u64 * (CHANGE_OVERHEAD + 4));
            let changes: Vec<_> = store.changes(store.revision()).unwrap().collect();
            assert_eq!(changes.len(), count);
            assert!(changes.iter().all(|change| change.old.is_none() && change.new.is_none()));
        }
    }
}

#[test]
fn compaction_at_a_put_frees_the_overwritten_value() {
    let mut store = with_secrets(MACHINE_VERSION_MAX, 1, 1000);
    let value = store.get(b"0").unwrap().clone();
    run(&mut store, &Request::Put(put("0", "public"))).unwrap();
    compact(&mut store);
    assert!(value.is_unique());
    assert!(!has_secret(&image_of(&store)));
}

#[test]
fn deleted_values_stay_in_memory_until_watchers_have_read_them() {
    let mut store = with_secrets(MACHINE_VERSION_MAX, 1, 1000);
    let value = store.get(b"0").unwrap().clone();
    delete_all(&mut store);
    let unread_from = store.revision();
    let watched = HistoryLimits { bytes: 0, unread_from, retained_bytes: 1 << 20 };
    store.limit_history(watched);
    compact(&mut store);
    trim(&mut store, watched);
    assert!(!value.is_unique());
    assert!(!has_secret(&image_of(&store)));

    trim(&mut store, HistoryLimits { unread_from: unread_from + 1, ..watched });
    assert!(value.is_unique());
}

/// A command can read at the compacted revision as long as that revision is in the shared window.
/// All binaries must agree on the last such command, so freed values still count.
#[test]
fn freed_values_still_count_towards_the_shared_window() {
    for (version, len) in at_each_version(&[0, 1, 95, 96, 97, 1000, 500_000, 2_000_000]) {
        let mut store = with_secrets(version, 1, len);
        delete_all(&mut store);
        compact(&mut store);
        trim(&mut store, HistoryLimits::of(0));
        let at_deletion = RangeRequest { revision: store.revision(), ..range("0", "") };
        let read = Request::Txn(txn([Op::RequestRange(at_deletion)]));

        // The deletion and one put, each with a key of one byte.
        let used = 2 * (CHANGE_OVERHEAD + 1) + len as u64;
        let free = usize::try_from(WINDOW_BYTES.saturating_sub(used)).unwrap();
        for store in [restored(&restored(&store)), restored(&store), store] {
            for (value_len, fits) in [(free, used <= WINDOW_BYTES), (free + 1, false)] {
                let mut store = store.clone();
                run(&mut store, &Request::Put(put("a", vec![0; value_len]))).unwrap();
                let expected = if fits { None } else { Some(StoreError::Compacted) };
                assert_eq!(run(&mut store, &read).err(), expected, "{len} bytes deleted");
            }
        }
    }
}
