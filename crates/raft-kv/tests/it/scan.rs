//! A scan returns the same response as a range read, and pins only what it has yet to encode.

use bytes::Bytes;
use proptest::prelude::*;
use prost::Message as _;
use raft_kv::messages::range_request::SortOrder;
use raft_kv::messages::{RangeRequest, RangeResponse};
use raft_kv::request::StoreError;
use raft_kv::{Command, MACHINE_VERSION_MAX, RangeScan, ReadBudget, Store};

/// Enough keys for a tree with three levels.
const KEYS: usize = 700;

fn key(number: usize) -> Bytes {
    format!("{number:05}").into()
}

/// Puts a value of this length, or deletes the key.
fn write(store: &mut Store, number: usize, length: Option<usize>) {
    let key = key(number);
    let byte = store.revision().to_le_bytes()[0];
    store.apply(&match length {
        Some(length) => Command::Put { key, value: vec![byte; length].into() },
        None => Command::Delete { key },
    });
}

fn filled(keys: usize, length: usize) -> Store {
    let mut store = Store::new();
    store.use_version(MACHINE_VERSION_MAX);
    for number in 0..keys {
        write(&mut store, number, Some(length));
    }
    store
}

fn between(start: usize, end: usize) -> RangeRequest {
    RangeRequest { key: key(start), range_end: key(end), ..RangeRequest::default() }
}

fn parts(mut scan: RangeScan, bytes: usize) -> Vec<Vec<u8>> {
    std::iter::from_fn(|| (!scan.is_done()).then(|| scan.next_part(bytes).concat())).collect()
}

prop_compose! {
    fn ranges()(
        start in 0..KEYS,
        length in prop::option::weighted(0.9, 0..KEYS),
        limit in prop_oneof![-1..3_i64, 0..300_i64],
        revision in prop_oneof![Just(0), 600..800_i64],
        (sort_order, sort_target) in prop_oneof![Just((0, 0)), (0..3, 0..5)],
        bounds in prop::array::uniform4(prop_oneof![5 => Just(0), 1 => 0..800_i64]),
        keys_only in prop::bool::weighted(0.2),
        count_only in prop::bool::weighted(0.05),
    ) -> RangeRequest {
        RangeRequest {
            key: key(start),
            // A few ranges are inverted.
            range_end: length.map_or_default(|length| key((start + length).saturating_sub(9))),
            limit,
            revision,
            sort_order,
            sort_target,
            serializable: false,
            keys_only,
            count_only,
            min_mod_revision: bounds[0],
            max_mod_revision: bounds[1],
            min_create_revision: bounds[2],
            max_create_revision: bounds[3],
        }
    }
}

fn writes() -> impl Strategy<Value = Vec<(usize, Option<usize>)>> {
    let lengths = prop_oneof![20 => 0..5_usize, 2 => Just(3000), 1 => Just(70_000)];
    prop::collection::vec((0..KEYS + 20, prop::option::of(lengths)), 0..200)
}

proptest! {
    #[test]
    fn parts_add_up_to_the_range_despite_later_writes(
        writes in writes(),
        ranges in prop::collection::vec((ranges(), 1..5000_usize), 8),
    ) {
        let mut store = filled(KEYS, 3);
        for (number, length) in writes {
            write(&mut store, number, length);
        }
        for (range, bytes) in ranges {
            let expected = store.range(&range, ReadBudget::UNLIMITED);
            let scan = store.scan(&range, ReadBudget::UNLIMITED);
            prop_assert_eq!(scan.as_ref().err(), expected.as_ref().err());
            let (Ok(scan), Ok(mut expected)) = (scan, expected) else { continue };
            prop_assert_eq!(scan.revision(), expected.header.take().unwrap().revision);
            prop_assert_eq!(scan.encoded_len(), expected.encoded_len());

            for number in (bytes % 50..KEYS).step_by(50) {
                write(&mut store, number, (number % 3 > 0).then_some(3));
            }
            let parts = parts(scan, bytes);
            prop_assert!(parts.concat() == expected.encode_to_vec(), "{:?}", range);
            let last = RangeResponse::decode(&parts[parts.len() - 1][..]).unwrap();
            prop_assert_eq!((last.kvs.last(), last.count), (expected.kvs.last(), expected.count));
        }
    }
}

#[test]
fn scan_pins_only_the_values_that_it_has_yet_to_encode() {
    let store = filled(KEYS, 100);
    let values: Vec<Bytes> = store.iter().map(|(_, value)| value.clone()).collect();
    let range = RangeRequest { limit: 500, ..between(100, KEYS) };
    let mut scan = store.scan(&range, ReadBudget::UNLIMITED).unwrap();
    drop(store);
    let pinned = || (0..KEYS).filter(|&number| !values[number].is_unique()).collect::<Vec<_>>();
    assert_eq!(pinned(), (100..600).collect::<Vec<_>>());

    let part = RangeResponse::decode(&scan.next_part(30_000).concat()[..]).unwrap();
    let leaf_keys = 16;
    assert!(pinned().len() < 500 - part.kvs.len() + leaf_keys);
}

#[test]
fn only_sorted_and_changed_keys_count_against_the_budget() {
    let mut store = filled(KEYS, 1000);
    let current = between(0, KEYS);
    let sorted = RangeRequest { sort_order: SortOrder::Descend.into(), ..current.clone() };
    let past = RangeRequest { revision: store.revision(), ..current.clone() };
    for number in 0..100 {
        write(&mut store, number, Some(1000));
    }
    let scan = |range, bytes| store.scan(range, ReadBudget::new(u64::MAX, bytes)).map(drop);
    assert_eq!(scan(&current, 0), Ok(()));
    for range in [&sorted, &past] {
        assert_eq!(scan(range, 5000), Err(StoreError::ReadsTooMuch));
        assert_eq!(scan(range, 200_000), Ok(()));
    }
}

#[test]
fn skipping_many_keys_takes_several_parts() {
    let store = filled(15_000, 0);
    let newest = RangeRequest { min_mod_revision: store.revision(), ..between(0, 15_000) };
    let parts = parts(store.scan(&newest, ReadBudget::UNLIMITED).unwrap(), 1000);
    let keys = parts.iter().map(|part| RangeResponse::decode(&part[..]).unwrap().kvs.len());
    assert_eq!(keys.collect::<Vec<_>>(), [0, 1]);
}
