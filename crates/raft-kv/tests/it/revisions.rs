//! Property tests for state machine version 2: the history matches earlier states, and no result
//! depends on how much history a node retains.

use std::collections::BTreeMap;

use bytes::Bytes;
use proptest::prelude::*;
use raft_kv::messages::range_request::{SortOrder, SortTarget};
use raft_kv::messages::request_op::Request as Op;
use raft_kv::messages::{
    CompactionRequest, DeleteRangeRequest, KeyValue, LeaseGrantRequest, PutRequest, RangeRequest,
};
use raft_kv::request::{Request, Revoke, StoreError};
use raft_kv::{HistoryLimits, LongCommands, ReadBudget, Store, WINDOW_BYTES};

use crate::requests::{IMAGE_VERSIONS, at_version, put, range, run, txn, upgraded};
use crate::{commands, keys};

/// A step of a test. Revisions count back from the current one.
#[derive(Clone, Debug)]
enum Step {
    Command(Bytes),
    /// A put, and a read of all keys at an old revision, in one transaction.
    PutAndRead(PutRequest, i64),
    Compact(i64),
    /// The second store is replaced by its image with this much history, within this much memory.
    Restart(u64, u64),
}

fn puts() -> impl Strategy<Value = PutRequest> {
    // Values that the history copies, that it shares, and that soon fill the window.
    let len = prop_oneof![4 => 0..9_usize, 2 => 2040..2060_usize, 2 => 50_000..200_000_usize];
    (keys(), len, any::<u8>(), 0..3_i64, 0..9).prop_map(|(key, len, byte, lease, flags)| {
        let value = if flags == 0 { Bytes::new() } else { vec![byte; len].into() };
        PutRequest { key, value, lease, ignore_value: flags == 0, ..PutRequest::default() }
    })
}

fn steps() -> impl Strategy<Value = Step> {
    let deletions = || {
        let ends = prop_oneof![keys(), Just(Bytes::new()), Just(Bytes::from("\0"))];
        (keys(), ends, any::<bool>()).prop_map(|(key, range_end, prev_kv)| DeleteRangeRequest {
            key,
            range_end,
            prev_kv,
        })
    };
    let op =
        prop_oneof![puts().prop_map(Op::RequestPut), deletions().prop_map(Op::RequestDeleteRange)];
    let request = prop_oneof![
        8 => puts().prop_map(Request::Put),
        1 => deletions().prop_map(Request::DeleteRange),
        4 => prop::collection::vec(op, 0..5).prop_map(|ops| Request::Txn(txn(ops))),
        4 => (1..3_i64).prop_map(|id| Request::Grant(LeaseGrantRequest { id, ttl: 5 })),
        1 => (1..3_i64).prop_map(|id| Request::Revoke(Revoke::new(id))),
        1 => (1..3_i64, prop::collection::vec(keys(), 0..4))
            .prop_map(|(id, prefixes)| Request::Revoke(Revoke { prefixes, ..Revoke::new(id) })),
    ];
    prop_oneof![
        40 => request.prop_map(|request| Step::Command(request.encode())),
        10 => commands().prop_map(|command| Step::Command(command.encode())),
        20 => (puts(), 0..60_i64).prop_map(|(put, back)| Step::PutAndRead(put, back)),
        1 => (10..80_i64).prop_map(Step::Compact),
        2 => (0..2 * WINDOW_BYTES, 0..3 * WINDOW_BYTES).prop_map(|(history, memory)| Step::Restart(history, memory)),
    ]
}

fn all_at(revision: i64) -> RangeRequest {
    RangeRequest { revision, ..range("\0", "\0") }
}

fn read(store: &Store, revision: i64) -> Result<Vec<KeyValue>, StoreError> {
    store.range(&all_at(revision), ReadBudget::UNLIMITED).map(|response| response.kvs)
}

/// Applies a command incrementally, deleting one key per batch.
fn apply_in_batches(store: &mut Store, command: &Bytes) -> Bytes {
    let mut long = LongCommands::default();
    while long.prepare(store, command, 1) > 0 {}
    long.finish(store, command).unwrap_or_else(|| store.apply_and_keep(command))
}

fn image_of(store: &Store, history: u64) -> Vec<u8> {
    let mut out = Vec::new();
    store.image(history).write_to(&mut out).unwrap();
    out
}

/// Checks the reads at all revisions, and that the events lead from each state to the next.
fn check_history(store: &Store, states: &BTreeMap<i64, Vec<KeyValue>>) {
    for (&revision, state) in states {
        if revision < store.oldest_revision() && revision < store.revision() {
            assert_eq!(read(store, revision), Err(StoreError::Compacted));
            continue;
        }
        assert!(read(store, revision).unwrap() == *state, "read at {revision}");
        let Some(next) = states.get(&(revision + 1)) else { continue };
        let mut keys: BTreeMap<_, _> =
            state.iter().map(|kv| (kv.key.clone(), kv.clone())).collect();
        let changes = store.changes(revision + 1).unwrap();
        for change in changes.take_while(|change| change.revision == revision + 1) {
            let event = change.event(true);
            let kv = event.kv.unwrap();
            assert_eq!(kv.mod_revision, revision + 1);
            assert!(keys.remove(&kv.key) == event.prev_kv, "old version at {revision}");
            keys.extend(change.new.map(|_| (kv.key.clone(), kv)));
        }
        assert!(keys.values().eq(next), "events after {revision}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]

    #[test]
    fn nodes_with_different_history_agree(
        version in prop::sample::select(&IMAGE_VERSIONS),
        steps in prop::collection::vec(steps(), 100..200),
    ) {
        let mut full = at_version(version);
        let mut short = at_version(version);
        let mut states = BTreeMap::from([(1, Vec::new())]);
        for step in steps {
            short.limit_history(HistoryLimits::of(0));
            let ago = |back: i64| (full.revision() - back).max(1);
            let command = match step {
                Step::Command(command) => command,
                Step::PutAndRead(put, back) => {
                    let read = RangeRequest { keys_only: true, ..all_at(ago(back)) };
                    Request::Txn(txn([Op::RequestPut(put), Op::RequestRange(read)])).encode()
                }
                Step::Compact(back) => {
                    Request::Compact(CompactionRequest { revision: ago(back), physical: false }).encode()
                }
                Step::Restart(history, memory) => {
                    prop_assert!(image_of(&full, 0) == image_of(&short, 0));
                    let mut image = &image_of(&full, history)[..];
                    short = Store::restore_within(&mut image, memory).unwrap();
                    prop_assert!(image.is_empty() && short == full);
                    continue;
                }
            };
            let size = |store: &Store| store.bytes() + 100 * store.items() as u64;
            let size_max = size(&full) + full.growth(&command, 100);
            let before = full.revision();
            prop_assert_eq!(full.apply_bytes(&command), apply_in_batches(&mut short, &command));
            prop_assert!(size(&full) <= size_max && full.revision() <= before + 1);
            let state = read(&full, 0).unwrap();
            // Without a new revision, no key has changed.
            prop_assert!(*states.entry(full.revision()).or_insert_with(|| state.clone()) == state);
            for id in 1..3 {
                let attached = state.iter().filter(|kv| kv.lease == id).map(|kv| &*kv.key);
                prop_assert!(short.lease_keys(id).eq(attached));
            }
        }
        prop_assert!(full == short && full.digest() == short.digest());
        prop_assert_eq!(full.oldest_revision(), full.compacted().max(0));
        check_history(&full, &states);
        check_history(&short, &states);
        check_history(&Store::restore(&mut &image_of(&full, u64::MAX)[..]).unwrap(), &states);
    }
}

/// A replica skips a duplicate write even if it has already prepared it.
#[test]
fn skipped_long_command_changes_nothing() {
    let mut store = upgraded();
    let mut long = LongCommands::default();
    run(&mut store, &Request::Put(put("a", "1"))).unwrap();
    let all = DeleteRangeRequest { key: "\0".into(), range_end: "\0".into(), prev_kv: false };
    let deletion = Request::DeleteRange(all).encode();
    let next = Request::Put(put("b", "2")).encode();
    while long.prepare(&store, &deletion, 1) > 0 {}
    assert_eq!((long.prepare(&store, &next, 1), long.finish(&mut store, &next)), (0, None));
    store.apply_bytes(&next);
    assert_eq!((long.finish(&mut store, &deletion), store.len()), (None, 2));
}

#[test]
fn command_reads_only_the_shared_window_and_a_query_reads_more() {
    let mut store = upgraded();
    for _ in 0..20 {
        run(&mut store, &Request::Put(put("a", vec![0; 100_000]))).unwrap();
    }
    let at = |revision| txn([Op::RequestRange(all_at(revision))]);
    // A change counts its old and its new value, so five fit.
    assert!(run(&mut store, &Request::Txn(at(17))).is_ok());
    assert_eq!(run(&mut store, &Request::Txn(at(16))), Err(StoreError::Compacted));
    assert!(store.read_txn(&at(2), ReadBudget::UNLIMITED).is_ok());
}

#[test]
fn history_stays_within_its_limit_but_keeps_the_last_revision() {
    let mut store = upgraded();
    store.limit_history(HistoryLimits::of(2 << 20));
    for number in 0..8000 {
        run(&mut store, &Request::Put(put(&number.to_string(), vec![0; 1000]))).unwrap();
        assert!(store.history_bytes() <= 2 << 20);
    }
    let all = DeleteRangeRequest { key: "\0".into(), range_end: "\0".into(), prev_kv: false };
    run(&mut store, &Request::DeleteRange(all)).unwrap();
    // Clients watch from the revision of a read, so even a compaction must keep it.
    let compaction = CompactionRequest { revision: store.revision(), physical: false };
    run(&mut store, &Request::Compact(compaction)).unwrap();
    assert_eq!(store.changes(store.revision()).unwrap().count(), 8000);
    // This revision is too large for a snapshot.
    let restored = Store::restore(&mut &image_of(&store, 0)[..]).unwrap();
    assert_eq!(restored.changes(store.revision()).err(), Some(StoreError::Compacted));
    assert_eq!(read(&restored, store.revision()), Ok(Vec::new()));
    run(&mut store, &Request::Put(put("a", ""))).unwrap();
    (0..2).for_each(|_| store.limit_history(HistoryLimits::of(2 << 20)));
    assert!(store.history_bytes() <= 2 << 20);
}

/// The store sorts incrementally, to keep few keys in memory.
#[test]
fn limit_applies_after_sorting_the_whole_range() {
    let mut store = upgraded();
    for number in 0..1000 {
        run(&mut store, &Request::Put(put(&format!("{:03}", number * 7 % 1000), ""))).unwrap();
    }
    let sort_order = SortOrder::Descend.into();
    let sort_target = SortTarget::Create.into();
    let request =
        RangeRequest { limit: 3, sort_order, sort_target, max_create_revision: 500, ..all_at(0) };
    let response = store.range(&request, ReadBudget::UNLIMITED).unwrap();
    let revisions: Vec<i64> = response.kvs.iter().map(|kv| kv.create_revision).collect();
    assert_eq!((revisions, response.more, response.count), (vec![500, 499, 498], true, 1000));
}

#[test]
fn corrupt_image_with_history_never_panics() {
    IMAGE_VERSIONS.map(at_version).into_iter().for_each(check_corrupt_images);
}

fn check_corrupt_images(mut store: Store) {
    run(&mut store, &Request::Grant(LeaseGrantRequest { id: 1, ttl: 5 })).unwrap();
    for key in ["a", "b", "a"] {
        run(&mut store, &Request::Put(PutRequest { lease: 1, ..put(key, "x") })).unwrap();
    }
    let image = image_of(&store, 0);
    for at in 0..image.len() {
        assert!(Store::restore(&mut &image[..at]).is_err(), "cut at {at}");
        let mut flipped = image.clone();
        flipped[at] ^= 0x81;
        assert!(
            Store::restore(&mut &flipped[..]).ok().is_none_or(|restored| restored != store),
            "flip at {at}"
        );
    }
}

/// A copy would let one short command double the memory of the store.
#[test]
fn lease_and_history_share_the_keys_and_values_of_the_store() {
    let mut store = upgraded();
    let key = "k".repeat(100);
    run(&mut store, &Request::Grant(LeaseGrantRequest { ttl: 1, id: 7 })).unwrap();
    for lease in [0, 7] {
        run(&mut store, &Request::Put(PutRequest { lease, ..put(&key, vec![0; 100]) })).unwrap();
    }
    let restored = Store::restore(&mut &image_of(&store, 0)[..]).unwrap();
    for mut store in [store, restored] {
        let before = store.clone();
        let (key, value) = before.iter().next().unwrap();
        assert_eq!(store.lease_keys(7).next().unwrap().as_ptr(), key.as_ptr());
        run(&mut store, &Request::Revoke(Revoke::new(7))).unwrap();
        let change = store.changes(store.revision()).unwrap().next().unwrap();
        assert_eq!(change.key.as_ptr(), key.as_ptr());
        assert_eq!(change.old.unwrap().value().as_ptr(), value.as_ptr());
    }
}

#[test]
fn map_and_history_store_each_value_once_even_after_a_restore() {
    let mut store = Store::new();
    store.use_version(raft_kv::MACHINE_VERSION_MAX);
    for (key, byte, length) in [("created", 1, 300), ("updated", 2, 300), ("updated", 3, 300)] {
        store.apply(&raft_kv::Command::Put { key: key.into(), value: vec![byte; length].into() });
    }
    let mut image = Vec::new();
    store.image(WINDOW_BYTES).write_to(&mut image).unwrap();
    for store in [store, Store::restore(&mut &image[..]).unwrap()] {
        let versions = store.changes(2).unwrap().flat_map(|change| [change.old, change.new]);
        let past = versions.flatten().map(|version| version.value().as_ptr());
        let current = store.iter().map(|(_, value)| value.as_ptr());
        assert_eq!(past.chain(current).collect::<std::collections::BTreeSet<_>>().len(), 3);
    }
}
