//! Transactions, leases and history in the quota and in the budget.

use raft_core::Token;
use raft_kv::messages::{CompactionRequest, DeleteRangeRequest, LeaseKeepAliveRequest};
use raft_kv::request::{Request, Revoke};
use raft_replica::{
    Consistency, FORMAT_VERSION_MAX, MemoryUse, Outcome, Owner, PressureLevel, Refused, RequestKind,
};

use super::{KvNode, command, grant, new_leader, put, start_at, txn};
use crate::mem_disk::MemDisk;

const MIB: u64 = 1 << 20;
const FULL: Outcome = Outcome::Refused(Refused::DiskFull);
const BUSY: Outcome = Outcome::Refused(Refused::Overloaded);

/// Proposes a request, and does not let the replica apply it.
fn propose(node: &mut KvNode, request: &Request) {
    let request = raft_replica::Request { token: Token(1 << 40), kind: command(request) };
    node.replica.propose(node.now(), 1, vec![(Owner::ANONYMOUS, request)]);
}

fn refusals(node: &KvNode) -> usize {
    node.answers.iter().filter(|response| response.outcome == FULL).count()
}

/// Each transaction is under 2 KB, but needs 32 KB for its keys and their links to a lease.
#[test]
fn short_transactions_cannot_exceed_the_quota_together() {
    let requests: Vec<_> = (0..10).map(|prefix| txn(prefix, 100, 1)).collect();
    for is_one_batch in [true, false] {
        let mut node = new_leader();
        node.run(&grant(1));
        node.replica.set_quota(120_000);
        if is_one_batch {
            node.request_all(requests.iter().map(command).collect(), Vec::new());
        } else {
            for request in &requests {
                propose(&mut node, request);
            }
            node.settle();
        }
        assert_eq!((refusals(&node), node.store().len()), (7, 300));
        assert!((90_000..=120_000).contains(&node.replica.memory_use().state));
    }
}

/// After a restart, the leader's log has transactions that the state does not contain yet.
#[test]
fn inherited_transactions_count_in_the_quota() {
    let disk = MemDisk::new();
    let mut node = start_at(&disk, FORMAT_VERSION_MAX).lead();
    node.back_up();
    node.run(&txn(0, 700, 0));
    drop(node);
    let mut node = start_at(&disk, FORMAT_VERSION_MAX);
    node.replica.set_quota(120_000);
    node.lead_without_applying();
    assert_eq!(node.store().len(), 0);
    assert_eq!(node.request(command(&txn(1, 100, 0))), BUSY);
    assert_eq!(node.request(command(&txn(1, 100, 0))), FULL);
    assert_eq!(node.store().len(), 700);
}

/// Against the stale state, each inherited write would appear to add a key. Clients do not retry a
/// write that exceeded the quota.
#[test]
fn new_leader_reports_no_full_quota_before_it_has_applied_its_log() {
    for has_snapshot in [false, true] {
        let disk = MemDisk::new();
        let mut node = start_at(&disk, FORMAT_VERSION_MAX).lead();
        if has_snapshot {
            node.back_up();
        }
        (0..20).for_each(|_| node.run(&put("key", 1000)));
        drop(node);
        let mut node = start_at(&disk, FORMAT_VERSION_MAX);
        node.replica.set_quota(10_000);
        node.lead_without_applying();
        let write = raft_kv::Command::Put { key: "key".into(), value: "x".into() }.encode();
        let write = RequestKind::Command { session: None, command: write };
        assert_eq!(node.request(write), BUSY);
        node.run(&put("other", 1000));
    }
}

/// The stale state still has the first key, so writing it appears to take no space.
#[test]
fn new_leader_does_not_use_the_space_of_a_deleted_key_twice() {
    let disk = MemDisk::new();
    let mut node = start_at(&disk, FORMAT_VERSION_MAX).lead();
    node.run(&put("first", 6000));
    node.back_up();
    let key = "first".into();
    node.run(&Request::DeleteRange(DeleteRangeRequest { key, ..DeleteRangeRequest::default() }));
    node.run(&put("second", 6000));
    drop(node);
    let mut node = start_at(&disk, FORMAT_VERSION_MAX);
    node.replica.set_quota(10_000);
    node.lead_without_applying();
    assert_eq!(node.request(command(&put("first", 6000))), BUSY);
    assert_eq!(node.request(command(&put("first", 6000))), FULL);
}

#[test]
fn full_quota_rejects_leases_and_accepts_what_needs_no_space() {
    let mut node = new_leader();
    node.replica.set_quota(6_050);
    node.run(&grant(1));
    node.run(&txn(0, 2, 1));
    node.run(&put("key", 1));
    node.request_all((2..102).map(|id| command(&grant(id))).collect(), Vec::new());
    assert_eq!((refusals(&node), node.store().lease_count()), (69, 32));
    node.replica.set_quota(1);
    assert_eq!(node.request(command(&put("new", 1))), FULL);
    node.run(&put("key", 1));
    node.run(&Request::Renew(LeaseKeepAliveRequest { id: 1 }));
    node.run(&Request::Compact(CompactionRequest { revision: 3, physical: false }));
    node.run(&Request::Revoke(Revoke::new(1)));
    let key = "key".into();
    node.run(&Request::DeleteRange(DeleteRangeRequest { key, ..DeleteRangeRequest::default() }));
    assert_eq!(node.store().items(), 31);
}

#[test]
fn history_counts_in_the_budget_and_gives_way_to_data() {
    let mut node = new_leader();
    node.replica.set_memory_budget(16 * MIB);
    node.replica.set_quota(200_000);
    for _ in 0..30 {
        node.run(&put("key", 100_000));
    }
    let used = node.replica.memory_use();
    assert!((3 * MIB..4 * MIB).contains(&used.history) && used.state < 200_000, "{used:?}");
    assert_eq!(used.total() + node.replica.capacity(), 16 * MIB);
    node.replica.set_quota(u64::MAX);
    for number in 0..80 {
        node.run(&put(&format!("key {number}"), 100_000));
    }
    let used = node.replica.memory_use();
    assert!((MIB..=(16 * MIB - used.state) / 4).contains(&used.history), "{used:?}");
}

#[test]
fn snapshot_has_the_saved_history() {
    for (saved, expected) in [(0, MIB / 2..MIB), (3 * MIB, 2 * MIB..3 * MIB)] {
        let disk = MemDisk::new();
        let mut node = start_at(&disk, FORMAT_VERSION_MAX).lead();
        node.replica.set_history_limits(8 * MIB, saved);
        for _ in 0..20 {
            node.run(&put("key", 100_000));
        }
        node.back_up();
        drop(node);
        let history = start_at(&disk, FORMAT_VERSION_MAX).replica.memory_use().history;
        assert!(expected.contains(&history), "{history} bytes instead of {saved}");
    }
}

/// While a snapshot is being written, a short transaction copies many tree nodes.
#[test]
fn transaction_during_a_snapshot_counts_its_copies() {
    let mut node = new_leader();
    node.run(&txn(0, 1000, 0));
    node.holds_jobs = true;
    node.replica.set_memory_budget(0);
    node.settle();
    assert_eq!(node.replica.memory_use().snapshot, 0);
    node.run(&txn(0, 1000, 0));
    let used = node.replica.memory_use();
    assert_eq!(used.snapshot, used.state);
}

/// A restart loads the full state of the snapshot, and has the whole log in memory.
#[test]
fn log_leaves_room_for_the_state_of_the_last_snapshot() {
    let mut node = new_leader();
    node.replica.set_memory_budget(16 * MIB);
    for number in 0..100 {
        node.run(&put(&format!("key {number}"), 100_000));
    }
    node.back_up();
    let saved = node.replica.memory_use().state;
    let key = "\0".into();
    let range_end = "\0".into();
    node.run(&Request::DeleteRange(DeleteRangeRequest { key, range_end, prev_kv: false }));
    node.run(&put("key", 1));
    let revision = node.store().revision();
    node.run(&Request::Compact(CompactionRequest { revision, physical: false }));
    (0..10).for_each(|_| node.settle());
    let used = node.replica.memory_use();
    assert!(used.history < 5 * MIB, "{used:?}");
    assert_eq!(saved + used.log + node.replica.capacity(), 16 * MIB);
    node.back_up();
    assert_eq!(node.replica.memory_use().total() + node.replica.capacity(), 16 * MIB);
}

#[test]
fn relief_gives_up_history_log_and_growth_in_order() {
    let mut node = new_leader();
    node.replica.set_memory_budget(64 * MIB);
    for _ in 0..40 {
        node.run(&put("key", 100_000));
    }
    let mut under_pressure = |level| {
        node.replica.set_pressure(level);
        (0..5).for_each(|_| node.settle());
        let MemoryUse { history, log, .. } = node.replica.memory_use();
        let has_capacity = node.replica.capacity() > 0;
        let grows = node.request(command(&put(&format!("{level:?}"), 1)));
        let grows = grows != BUSY;
        node.run(&put("key", 100_000));
        [history > 2 * MIB, log > 2 * MIB, grows, has_capacity]
    };
    assert_eq!(under_pressure(PressureLevel::None), [true, true, true, true]);
    assert_eq!(under_pressure(PressureLevel::DropHistory), [false, true, true, true]);
    assert_eq!(under_pressure(PressureLevel::ShortenLog), [false, false, true, true]);
    assert_eq!(under_pressure(PressureLevel::RefuseGrowth), [false, false, false, true]);
    assert_eq!(under_pressure(PressureLevel::StopWrites), [false; 4]);
}

#[test]
fn reload_moves_the_state_once_and_changes_nothing() {
    let mut node = new_leader();
    node.run(&grant(1));
    node.run(&txn(0, 100, 1));
    node.run(&put("key", 100));
    let address = |node: &KvNode| node.store().get(b"key").unwrap().as_ptr();
    let before = node.store().clone();
    let first = address(&node);
    node.replica.set_pressure(PressureLevel::Reload);
    (0..5).for_each(|_| node.settle());
    let reloaded = node.store().clone();
    let second = address(&node);
    assert!(reloaded == before && second != first);
    node.run(&Request::Revoke(Revoke::new(1)));
    (0..5).for_each(|_| node.settle());
    assert_eq!(address(&node), second);
}

/// The driver reads the state when it takes the response.
#[test]
fn turn_that_starts_a_reload_serves_no_read() {
    let mut node = new_leader();
    node.run(&put("key", 100));
    // After the first reload, the snapshot is current, so the second only verifies it.
    for level in [PressureLevel::Reload, PressureLevel::None] {
        node.replica.set_pressure(level);
        (0..5).for_each(|_| node.settle());
    }
    node.replica.set_pressure(PressureLevel::Reload);
    for job in node.replica.take().snapshots {
        let done = node.snapshots.run(job).unwrap();
        node.replica.snapshot_done(node.now(), done);
    }
    node.replica.await_machine(node.now(), Token(1000), Consistency::Stale);
    let answers = node.replica.take().answers;
    assert!(node.replica.is_loading());
    assert!(answers.is_empty(), "{answers:?}");
}
