//! Histories with many sections: reads and watchers that skip sections miss nothing, and need
//! little work.

use super::*;
use crate::messages::request_op::Request as Op;
use crate::messages::{RangeRequest, RequestOp, TxnRequest};
use crate::request::{Response, StoreError};
use crate::{KeyRange, ReadBudget};

/// The history shares the long key when the key is deleted.
const RARE: [&str; 4] = ["a", "b/1", "b/a key that is longer than thirty bytes", "z"];

const RANGES: [(&str, &str); 10] = [
    ("m/7", ""),
    ("m/2999", ""),
    ("a", ""),
    (RARE[2], ""),
    ("b/", "b0"),
    ("b/1", "b/a"),
    ("b/0", "b/1"),
    ("never", ""),
    ("n", "\0"),
    ("m/7", "m/8"),
];

fn read(key: &'static str, range_end: &'static str, revision: i64) -> RangeRequest {
    RangeRequest { key: key.into(), range_end: range_end.into(), revision, ..Default::default() }
}

fn put_others(store: &mut Store, count: usize) {
    for number in 0..count {
        put(store, &format!("m/{}", number % 3000), 1);
    }
}

/// Returns the store, and some of its earlier states.
fn written(random: &mut TestRng) -> (Store, Vec<Store>) {
    let mut store = upgraded();
    let mut states = Vec::new();
    store.limit_history(HistoryLimits::of(random.random_range(1..4) << 20));
    for _ in 0..30 {
        match random.random_range(0..8) {
            0..3 => put_others(&mut store, random.random_range(0..5000)),
            // This revision can span several sections.
            3 => delete_prefix(&mut store, "m/"),
            4 => delete_prefix(&mut store, ["a", "b/", "z"][random.random_range(0..3)]),
            _ => put(&mut store, RARE[random.random_range(0..4)], random.random_range(0..3000)),
        }
        states.push(store.clone());
    }
    states.retain(|state| store.oldest_revision() <= state.revision());
    (store, states)
}

#[test]
fn skipping_changes_no_read_and_no_event() {
    check_skipping(0..1);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn skipping_changes_nothing_with_more_seeds() {
    check_skipping(1..6);
}

fn check_skipping(seeds: std::ops::Range<u8>) {
    for seed in seeds {
        let mut random = TestRng::from_seed(RngAlgorithm::ChaCha, &[seed; 32]);
        let (store, states) = written(&mut random);
        for (old, (key, end)) in states.iter().flat_map(|state| RANGES.map(|range| (state, range)))
        {
            let from = old.revision();
            let keys = |store: &Store| {
                store.range(&read(key, end, from), ReadBudget::UNLIMITED).unwrap().kvs
            };
            assert!(keys(&store) == keys(old), "seed {seed}: {key} at {from}");
            let all = keys(old);
            let page = store
                .range(&RangeRequest { limit: 2, ..read(key, end, from) }, ReadBudget::UNLIMITED)
                .unwrap();
            assert_eq!((usize::try_from(page.count), page.more), (Ok(all.len()), all.len() > 2));
            assert_eq!(page.kvs, all[..all.len().min(2)]);
        }
        for from in states.iter().step_by(4).map(Store::revision) {
            let mut watchers = Watchers::new(WatchLimits::default());
            for (key, end) in RANGES {
                let stream = watchers.open().unwrap();
                let range = KeyRange::new(key.as_bytes(), end.as_bytes());
                let range_end = end.into();
                watchers
                    .request(stream, create(WatchCreateRequest { range_end, ..prefix(key, from) }));
                while watchers.advance(&store, random.random_range(1..3 * WORK)) {}
                let events = std::iter::from_fn(|| watchers.receive(stream))
                    .flat_map(|response| response.events);
                let changes =
                    store.retained_changes(from, 0).filter(|change| range.contains(change.key));
                assert!(
                    events.eq(changes.map(|change| change.event(false))),
                    "seed {seed}: {key} from {from}"
                );
            }
        }
    }
}

#[test]
fn streams_that_resume_together_share_one_pass() {
    let mut member = Member::new(WatchLimits::default());
    put_others(&mut member.store, 100_000);
    member.put(&["quiet"], 1);
    let streams: Vec<_> = (0..100).map(|_| member.watchers.open().unwrap()).collect();
    for &stream in &streams {
        member.watchers.request(stream, create(prefix("quiet", 2)));
    }
    assert!(member.advance() * WORK < 4 * 100_000);
    for stream in streams {
        let last = member.receive_from(stream).iter().map(describe).next_back().unwrap();
        assert_eq!(last, "0@100002 +quiet100002");
    }
}

#[test]
fn read_at_an_old_revision_takes_steps_for_its_own_keys() {
    let mut store = upgraded();
    for key in ["changed", "quiet"] {
        put(&mut store, key, 1);
    }
    put_others(&mut store, 100_000);
    put(&mut store, "changed", 1);
    let count = |key, end, steps| {
        store
            .range(&read(key, end, 3), ReadBudget::new(steps, u64::MAX))
            .map(|response| response.count)
    };
    assert_eq!(count("quiet", "", 1), Ok(1));
    assert_eq!(count("never", "", 3000), Err(StoreError::ReadsTooMuch), "the first reader sorts");
    assert_eq!(count("never", "", 110_000), Ok(0));
    assert_eq!(count("a", "b", 3000), Ok(0));
    assert_eq!(count("changed", "", 600), Ok(1), "the key leads to its only later change");
    let frequent = store.range(&read("m/1500", "", 3003), ReadBudget::SHORT).unwrap();
    assert_eq!(
        frequent.kvs[0].mod_revision, 1504,
        "the sections lead to the block with the next change"
    );
}

/// A command must take the same steps on all nodes, even though only some have sorted their
/// sections, and older binaries have none.
#[test]
fn command_takes_a_step_for_each_later_change_and_each_counted_key() {
    let mut store = upgraded();
    put(&mut store, "quiet", 1);
    put_others(&mut store, 4744);
    store.range(&read("a", "b", 2), ReadBudget::UNLIMITED).unwrap();
    let all = RangeRequest { count_only: true, ..read("m/", "m0", 0) };
    // Each read takes 256 steps for the search, and one for a key that it finds. A command has
    // 250 000.
    for (read, count, fits) in [
        (read("never", "", 2), 50, true),
        (read("quiet", "", 2), 50, false),
        (all.clone(), 83, true),
        (all, 84, false),
    ] {
        let op = RequestOp { request: Some(Op::RequestRange(read)) };
        let txn = Request::Txn(TxnRequest { success: vec![op; count], ..Default::default() });
        let result = Response::decode(&store.apply_bytes(&txn.encode()));
        assert_eq!(result.unwrap().err(), (!fits).then_some(StoreError::ReadsTooMuch), "{count}");
    }
}
