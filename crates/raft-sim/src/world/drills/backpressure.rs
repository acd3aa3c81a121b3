//! Drills in which a link or a disk cannot keep up with the writes.

use raft_core::NodeId;
use raft_replica::driver::{Operation, STALL_THRESHOLD};
use raft_replica::{Consistency, Refused};

use super::{COMMIT_US, Checked, Cluster, SECOND, get, micros, put};

/// A burst of large writes fills the links. Another client's small write waits only for the window
/// of large writes in flight. A small write on the same stream keeps its place.
pub(super) fn large_writes(cluster: &mut Cluster<'_>) -> Checked {
    const BYTES: usize = 8 << 10;
    let leader = cluster.leader;
    // Each byte takes a microsecond.
    cluster.world.env.network.set_bandwidth(SECOND);
    let window_us = (cluster.world.env.scenario.buffer_bytes + BYTES) as u64;
    cluster.without_election(|cluster| {
        let sizes = [BYTES; 12].into_iter().chain([1]);
        let stream: Vec<_> =
            sizes.map(|bytes| cluster.send_on(Some(1), leader, put(bytes).into())).collect();
        let small = cluster.send(leader, put(1));
        cluster.expect_success(small, window_us + COMMIT_US)?;
        let mut indexes = Vec::new();
        for token in stream {
            indexes.push(cluster.expect_success(token, window_us + COMMIT_US)?);
        }
        cluster.ensure(indexes.is_sorted(), &format!("a stream was reordered: {indexes:?}"))
    })
}

/// All disks stall, and later only a follower's. The WAL writers' queues stay bounded, reads
/// continue, the stall is reported, and all writes succeed afterwards.
pub(super) fn wal_stall(cluster: &mut Cluster<'_>) -> Checked {
    let leader = cluster.leader;
    let follower = cluster.rng.pick(&cluster.followers);
    let backlog = cluster.world.env.scenario.driver_limits.wal_backlog;
    cluster.without_election(|cluster| {
        cluster.stall_disks(micros(STALL_THRESHOLD) + SECOND / 2);
        let writes = cluster.send_spaced(3 * backlog, || put(1))?;
        check_wal_queue(cluster, leader, backlog)?;
        let transfer = cluster.send(leader, Operation::Transfer { to: None });
        cluster.expect_rejection(transfer, COMMIT_US, Refused::Overloaded)?;
        cluster.sleep(micros(STALL_THRESHOLD))?;
        let read = cluster.send(leader, get(Consistency::Linearizable));
        cluster.expect_success(read, COMMIT_US)?;
        let is_stalled = cluster.host(leader).reports_stall();
        cluster.ensure(is_stalled, "the leader does not report the stall")?;
        for token in writes {
            cluster.expect_success(token, SECOND)?;
        }
        let is_stalled = cluster.host(leader).reports_stall();
        cluster.ensure(!is_stalled, "the leader still reports the stall")?;

        let until_us = cluster.now_us() + SECOND / 2;
        cluster.host(follower).stall(until_us);
        for _ in 0..6 * backlog {
            cluster.commit(1)?;
        }
        check_wal_queue(cluster, follower, 4 * backlog)?;
        let read = cluster.send(follower, get(Consistency::Linearizable));
        cluster.expect_success(read, SECOND).map(drop)
    })
}

fn check_wal_queue(cluster: &mut Cluster<'_>, id: NodeId, jobs_max: usize) -> Checked {
    let jobs = cluster.host(id).queued_writes();
    cluster.ensure(jobs <= jobs_max, &format!("{id} has {jobs} WAL jobs, more than {jobs_max}"))
}

/// Only the leader's snapshot disk stalls. The leader transfers leadership.
pub(super) fn snapshot_stall(cluster: &mut Cluster<'_>) -> Checked {
    let until_us = cluster.now_us() + 2 * micros(STALL_THRESHOLD);
    cluster.host(cluster.leader).stall_snapshots(until_us);
    for _ in 0..2 * cluster.world.env.scenario.snapshot_entries() {
        cluster.commit(1)?;
    }
    cluster.expect_successor(micros(STALL_THRESHOLD) + SECOND / 2).map(drop)
}
