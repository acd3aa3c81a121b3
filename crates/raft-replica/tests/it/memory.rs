//! The storage quota and the memory budget.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use raft_replica::{Options, Outcome, Refused, RequestKind};

use crate::machine::{CLEAR, NOOP, SingleNode, options};
use crate::mem_disk::MemDisk;
use crate::support::root;

fn command(bytes: Bytes) -> RequestKind {
    RequestKind::Command { session: None, command: bytes }
}

/// The numbers of applied and rejected requests since the last call.
fn outcomes(node: &mut SingleNode) -> (usize, usize) {
    let full = Outcome::Refused(Refused::DiskFull);
    let answers = std::mem::take(&mut node.answers);
    let refused = answers.iter().filter(|response| response.outcome == full).count();
    (answers.len() - refused, refused)
}

/// Requests of one turn cannot exceed the quota together. A command that frees space is always
/// accepted, and others are accepted again as soon as there is space.
#[test]
fn the_state_stays_within_its_quota() {
    let mut node = SingleNode::open(&MemDisk::new(), root()).unwrap().lead();
    node.replica.set_quota(1000);
    let lines = vec![command(Bytes::from(vec![b'x'; 60])); 30];
    for _ in 0..3 {
        node.request_all(lines.clone(), Vec::new());
        assert_eq!(outcomes(&mut node), (16, 14));
        assert_eq!(node.replica.memory_use().data, 960);
        node.request_all(vec![command(Bytes::from(vec![b'x'; 41]))], Vec::new());
        assert_eq!(outcomes(&mut node), (0, 1));
        node.request_all(vec![command(Bytes::from_static(CLEAR))], Vec::new());
        assert_eq!(outcomes(&mut node), (1, 0));
    }
}

/// Only state growth counts, not the size of the preceding commands.
#[test]
fn commands_that_free_space_use_no_quota() {
    let mut node = SingleNode::open(&MemDisk::new(), root()).unwrap().lead();
    node.replica.set_quota(1000);
    let mut requests = vec![command(Bytes::from_static(CLEAR)); 199];
    requests.push(command(Bytes::from(vec![b'x'; 60])));
    node.request_all(requests, Vec::new());
    assert_eq!(outcomes(&mut node), (200, 0));
}

/// The log usually outgrows the last snapshot before the next is taken. If the budget does not
/// allow that, the replica snapshots earlier.
#[test]
fn a_small_budget_shortens_the_log() {
    let run = |budget: Option<u64>| {
        let options = Options { snapshot_entries: 1 << 20, snapshot_bytes: 1 << 10, ..options() };
        let mut node = SingleNode::open_with(&MemDisk::new(), root(), options).unwrap().lead();
        if let Some(bytes) = budget {
            node.replica.set_memory_budget(bytes);
        }
        let line = Bytes::from(vec![b'x'; 1 << 10]);
        node.request_all(vec![command(line.clone()); 100], vec![]);
        let mut snapshots = BTreeSet::new();
        for _ in 0..100 {
            node.request_all(vec![command(line.clone())], vec![]);
            snapshots.insert(node.replica.status(node.now()).snapshot);
        }
        snapshots.len()
    };
    let usual = run(None);
    let tight = run(Some(0));
    assert!((1..=3).contains(&usual), "{usual} snapshots");
    assert!(tight > 50, "{tight} snapshots");
}

/// Going by size alone, the log would hold a million small entries, which take much longer to
/// replay than this state takes to load.
#[test]
#[ignore = "long: scripts/check runs it"]
fn replay_time_shortens_the_log() {
    let limits = Options { snapshot_entries: u64::MAX, snapshot_bytes: 1 << 10, ..options() };
    let options = Options { segment_bytes: 16 << 20, ..limits };
    let mut node = SingleNode::open_with(&MemDisk::new(), root(), options).unwrap().lead();
    node.request_all(vec![command(Bytes::from(vec![b'x'; 1 << 20])); 24], vec![]);
    let newest = |node: &SingleNode| node.replica.node().snapshot().map(|meta| meta.last.index.0);
    let mut indexes = Vec::new();
    for _ in 0..500 {
        node.request_all(vec![command(Bytes::from(NOOP)); 1000], vec![]);
        node.answers.clear();
        indexes.extend(newest(&node));
    }
    indexes.dedup();
    indexes.retain(|&index| index > 24); // Earlier snapshots predate the large state.
    assert!(indexes.len() > 2, "{indexes:?}");
    assert!(
        indexes.windows(2).all(|pair| (100_000..300_000).contains(&(pair[1] - pair[0]))),
        "{indexes:?}"
    );
}

/// After many failures, the replica backs off for a minute, unless it is over budget and writes are
/// waiting for the snapshot.
#[test]
fn a_snapshot_that_writes_wait_for_is_retried_soon() {
    for (budget, is_repeated) in [(u64::MAX, false), (0, true)] {
        let disk = MemDisk::new();
        let options = Options { segment_bytes: 1 << 20, ..options() };
        let mut node = SingleNode::open_with(&disk, root(), options).unwrap().lead();
        disk.leave_space(Some(0));
        (0..20).for_each(|_| node.write("line"));
        (0..8).for_each(|_| node.wait(Duration::from_secs(64)));
        disk.leave_space(None);
        node.replica.set_memory_budget(budget);
        assert!(node.replica.node().snapshot().is_none());
        node.wait(Duration::from_secs(2));
        assert_eq!(node.replica.node().snapshot().is_some(), is_repeated);
    }
}
