//! How much history a store retains, saves and loads.

use raft_kv::messages::{CompactionRequest, DeleteRangeRequest, RangeRequest};
use raft_kv::request::Request;
use raft_kv::{HistoryLimits, MACHINE_VERSION_MAX, ReadBudget, Store, WINDOW_BYTES};

use crate::requests::{IMAGE_VERSIONS, at_version, put, range, run};

const MIB: u64 = 1 << 20;
const VALUE_BYTES: usize = 100_000;
const HOUR_MS: u64 = 60 * 60 * 1000;

/// A history of 2 MiB, on a node with plenty of memory.
const LIMITS: HistoryLimits =
    HistoryLimits { bytes: 2 * MIB, unread_from: i64::MAX, retained_bytes: 64 * MIB };

/// A store with a clock.
struct Member {
    store: Store,
    now_ms: u64,
}

impl Member {
    fn new() -> Self {
        let mut store = at_version(MACHINE_VERSION_MAX);
        store.limit_history(LIMITS);
        Self { store, now_ms: HOUR_MS }
    }

    fn pass(&mut self, ms: u64) {
        self.now_ms += ms;
        self.store.set_time(self.now_ms);
    }

    /// Writes one of these keys per interval.
    fn write(&mut self, prefix: &str, keys: usize, interval_ms: u64) {
        for number in 0..keys {
            self.pass(interval_ms);
            let put = put(&format!("{prefix}{number}"), vec![7; VALUE_BYTES]);
            run(&mut self.store, &Request::Put(put)).unwrap();
        }
    }

    /// Writes 5 MB and deletes it. Returns the revision before the deletion.
    fn delete_by_mistake(&mut self) -> i64 {
        self.write("a", 50, 1);
        let all = DeleteRangeRequest { key: "a".into(), range_end: "b".into(), prev_kv: false };
        run(&mut self.store, &Request::DeleteRange(all)).unwrap();
        self.store.revision() - 1
    }

    fn can_undo(&self, revision: i64) -> bool {
        let read = RangeRequest { revision, ..range("a", "b") };
        self.store.range(&read, ReadBudget::UNLIMITED).is_ok_and(|found| found.kvs.len() == 50)
    }

    fn trim(&mut self, limits: HistoryLimits) {
        (0..10).for_each(|_| self.store.limit_history(limits));
    }

    fn restart(&mut self) {
        let image = image_of(&self.store, self.store.history_bytes_to_save());
        self.store = Store::restore_within(&mut &image[..], LIMITS.retained_bytes).unwrap();
        self.pass(1);
        self.trim(LIMITS);
    }
}

fn image_of(store: &Store, history: u64) -> Vec<u8> {
    let mut image = Vec::new();
    store.image(history).write_to(&mut image).unwrap();
    image
}

#[test]
fn large_deletion_is_retained_for_an_hour_even_across_a_restart() {
    let mut member = Member::new();
    let before = member.delete_by_mistake();
    member.write("b", 50, 4000);
    member.restart();
    member.pass(HOUR_MS - 210_000);
    member.trim(LIMITS);
    assert!(member.can_undo(before));

    member.pass(10_000);
    member.trim(LIMITS);
    assert!(!member.can_undo(before) && member.store.history_bytes() <= LIMITS.bytes);
}

#[test]
fn large_deletion_yields_to_memory_limits() {
    for limits in
        [HistoryLimits { retained_bytes: 4 * MIB, ..LIMITS }, HistoryLimits { bytes: 0, ..LIMITS }]
    {
        let mut member = Member::new();
        let before = member.delete_by_mistake();
        member.write("b", 1, 4000);
        member.trim(limits);
        assert!(!member.can_undo(before), "{limits:?}");
        // What remains of the deletion is no reason to exceed the limit.
        member.trim(LIMITS);
        member.write("b", 20, 4000);
        assert!(member.store.history_bytes() <= LIMITS.bytes, "{limits:?}");
    }
}

#[test]
fn compaction_frees_a_large_deletion() {
    let mut member = Member::new();
    member.delete_by_mistake();
    let compaction = CompactionRequest { revision: member.store.revision(), physical: false };
    run(&mut member.store, &Request::Compact(compaction)).unwrap();
    member.trim(LIMITS);
    assert!(member.store.history_bytes() < 10_000);
    member.write("b", 50, 4000);
    member.trim(LIMITS);
    assert!(member.store.history_bytes() <= LIMITS.bytes);
}

#[test]
fn heavy_load_saves_only_the_shared_window_and_retains_no_deletion() {
    let mut member = Member::new();
    let before = member.delete_by_mistake();
    member.write("b", 100, 10);
    assert!(!member.can_undo(before));
    assert_eq!(member.store.history_bytes_to_save(), WINDOW_BYTES);

    member.write("b", 20, 4000);
    assert!(WINDOW_BYTES < member.store.history_bytes());
    assert_eq!(member.store.history_bytes_to_save(), member.store.history_bytes());
}

#[test]
fn image_holds_each_value_once() {
    let mut member = Member::new();
    member.store.limit_history(HistoryLimits::of(u64::MAX));
    for prefix in ["a", "b", "a"] {
        member.write(prefix, 10, 1);
    }
    let image = image_of(&member.store, u64::MAX);
    assert_eq!(image.len() / VALUE_BYTES, 30);
    assert_eq!(Store::restore(&mut &image[..]).unwrap().oldest_revision(), 0);
}

#[test]
fn reader_keeps_only_the_history_that_fits() {
    for version in IMAGE_VERSIONS {
        let mut member = Member { store: at_version(version), now_ms: 0 };
        (0..100).for_each(|_| member.write("a", 1, 4000));
        let image = image_of(&member.store, u64::MAX);
        for (limit, kept) in [(0, MIB / 2..2 * MIB), (8 * MIB, 7 * MIB..8 * MIB)] {
            let restored = Store::restore_within(&mut &image[..], limit).unwrap();
            assert!(kept.contains(&restored.history_bytes()), "version {version}, {limit} bytes");
            assert!(restored == member.store);
        }
    }
}
