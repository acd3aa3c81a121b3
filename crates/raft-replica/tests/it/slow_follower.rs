//! Memory usage on slow followers and on their leader.

use std::time::Duration;

use bytes::Bytes;
use raft_core::{Index, NodeId, Token};
use raft_replica::{Backup, Consistency, Outcome, Owner, Request, RequestKind, StateMachine as _};

use crate::replicas::{Cluster, Counter, Process};

const BUDGET: u64 = 30_000;

fn process(cluster: &mut Cluster, id: u64) -> &mut Process {
    cluster.processes.get_mut(&NodeId(id)).unwrap()
}

fn snapshot_of(cluster: &Cluster, id: u64) -> Index {
    cluster.replica(id).status(cluster.now).snapshot
}

/// n1 is the leader, and n3's durable index always lags behind its applied index.
fn with_slow_disk(snapshot_entries: u64) -> Cluster {
    let mut cluster = Cluster::new(&[]);
    cluster.snapshot_entries = snapshot_entries;
    cluster.stop(3);
    cluster.start(3);
    cluster.elect(1);
    process(&mut cluster, 3).syncs_behind = 3;
    cluster.write_all(1, 5);
    assert!(cluster.replica(3).node().durable_index() < cluster.replica(3).applied());
    cluster
}

/// n1 is the leader, with a small budget. n3 needs a snapshot, but is not processing it yet.
fn with_transfer() -> Cluster {
    let mut cluster = Cluster::new(&[]);
    cluster.elect(1);
    cluster.stop(3);
    process(&mut cluster, 1).replica.set_memory_budget(BUDGET);
    while snapshot_of(&cluster, 1) == Index(0) {
        cluster.write_all(1, 1);
    }
    cluster.start(3);
    process(&mut cluster, 3).holds_jobs = true;
    while !cluster.replica(1).node().sends_snapshot() {
        cluster.pass(Duration::from_millis(10));
    }
    cluster
}

#[test]
fn a_follower_with_a_slow_disk_takes_snapshots_under_steady_load() {
    let mut cluster = with_slow_disk(10);
    for _ in 0..100 {
        cluster.write_all(1, 1);
        let node = cluster.replica(3).node();
        assert!(node.last().index.0 - node.first_index().0 < 20, "the log keeps growing");
        assert!(snapshot_of(&cluster, 3) <= node.durable_index());
    }
    // The snapshots are usable after the loss of the unsynced entries.
    cluster.stop(3);
    cluster.start(3);
    cluster.write_all(1, 2);
    assert_eq!(cluster.replica(3).machine().query(b""), cluster.replica(1).machine().query(b""));
}

#[test]
fn a_backup_finishes_on_a_follower_with_a_slow_disk() {
    let mut cluster = with_slow_disk(1_000);
    let now = cluster.now;
    let token = Token(999);
    let backup = Backup::default();
    let acknowledged = cluster.replica(1).applied();
    process(&mut cluster, 3).replica.back_up(now, token, &backup);
    cluster.write_all(1, 10);
    assert_eq!(cluster.answers.get(&token), Some(&Outcome::Done));
    assert!(acknowledged <= snapshot_of(&cluster, 3));
}

/// Otherwise, the node would restart with stale permissions after a power loss, and its log would
/// not show it.
#[test]
fn a_follower_loads_a_snapshot_only_when_its_log_names_it() {
    let mut cluster = with_transfer();
    process(&mut cluster, 3).syncs_behind = usize::MAX;
    process(&mut cluster, 3).holds_jobs = false;
    while snapshot_of(&cluster, 3) == Index(0) {
        cluster.pass(Duration::from_millis(10));
    }
    cluster.pass(Duration::from_millis(100));
    assert!(cluster.replica(3).applied() < snapshot_of(&cluster, 3));
    assert!(!cluster.replica(3).has_more_results(), "the driver would busy-loop");
    process(&mut cluster, 3).syncs_behind = 0;
    cluster.pass(Duration::from_millis(100));
    assert!(snapshot_of(&cluster, 3) <= cluster.replica(3).applied());
}

/// A peer that never finishes its snapshot neither stops the writes nor enlarges the leader's log.
#[test]
fn the_entries_for_a_peer_stay_within_the_budget() {
    let mut cluster = with_transfer();
    for _ in 0..700 {
        cluster.write_all(1, 1);
        assert!(cluster.replica(1).memory_use().total() <= BUDGET);
        assert_ne!(cluster.replica(1).capacity(), 0);
    }
    process(&mut cluster, 3).holds_jobs = false;
    cluster.pass(Duration::from_millis(200));
    assert_eq!(cluster.replica(3).applied(), cluster.replica(1).applied());
}

/// Writes wait for a fast transfer, so that the peer needs no second snapshot.
#[test]
fn the_log_grows_in_step_with_a_transfer() {
    let mut cluster = with_transfer();
    let now = cluster.now;
    let sent = snapshot_of(&cluster, 1);
    let mut tokens = 500..999;
    while cluster.replica(1).capacity() != 0 {
        let token = Token(tokens.next().expect("backpressure never started"));
        let kind = RequestKind::Command { session: None, command: Bytes::from_static(b"count") };
        process(&mut cluster, 1).replica.propose(
            now,
            1_000,
            vec![(Owner::ANONYMOUS, Request { token, kind })],
        );
        cluster.settle();
    }
    assert!(cluster.replica(1).memory_use().total() < BUDGET / 3);
    process(&mut cluster, 3).holds_jobs = false;
    cluster.pass(Duration::from_millis(100));
    assert_eq!((snapshot_of(&cluster, 1), snapshot_of(&cluster, 3)), (sent, sent));
    assert_eq!(cluster.replica(3).applied(), cluster.replica(1).applied());
    assert!(BUDGET / 2 < cluster.replica(1).capacity());
}

/// A follower never has two states, and no read finds the empty state in between.
#[test]
fn a_follower_frees_its_state_before_it_loads_a_snapshot() {
    let mut cluster = with_transfer();
    let marked = || Counter { count: u64::MAX, is_broken: false };
    process(&mut cluster, 3).replica.free_state_before_loading(marked);
    let now = cluster.now;
    let token = Token(999);
    while !cluster.replica(3).is_loading() {
        assert!(process(&mut cluster, 3).run_job(now));
        cluster.settle();
    }
    assert_eq!(cluster.replica(3).machine().count, u64::MAX);
    process(&mut cluster, 3).replica.query(now, token, Bytes::new(), Consistency::Stale);
    cluster.settle();
    assert_eq!(cluster.answers.get(&token), None);
    process(&mut cluster, 3).holds_jobs = false;
    cluster.settle();
    let Some(Outcome::Read { result, .. }) = cluster.answers.remove(&token) else { panic!() };
    assert_eq!(Ok(result), cluster.replica(1).machine().query(b""));
}

/// A log full of uncommitted entries still admits the entry that commits or replaces them.
#[test]
fn a_log_that_no_snapshot_can_shorten_has_room() {
    let mut cluster = Cluster::new(&[]);
    cluster.elect(1);
    process(&mut cluster, 1).replica.set_memory_budget(100);
    cluster.write_all(1, 1);
    cluster.stop(2);
    cluster.stop(3);
    assert_eq!(cluster.write(1, "count"), None);
    assert!(cluster.replica(1).memory_use().total() > 100);
    assert_eq!(cluster.replica(1).capacity(), 1);
}
