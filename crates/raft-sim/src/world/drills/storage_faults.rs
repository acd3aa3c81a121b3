//! Drills in which a disk corrupts or loses data that another node needs. They have no scrubs.

use raft_core::{Index, NodeId};

use super::{COMMIT_US, Checked, Cluster, MS, SECOND, put};
use crate::disk::corruption::{Corruption, Target};
use crate::host::{End, Host, Revert};
use crate::sometimes::Mark;

/// The leader's snapshot is corrupted before or while it is sent to a follower. The leader has no
/// new entries, but builds another, and does not keep restarting the transfer.
pub(super) fn snapshot(cluster: &mut Cluster<'_>) -> Checked {
    let leader = cluster.leader;
    let follower = cluster.rng.pick(&cluster.followers);
    cluster.world.on_host(follower, |host, env| host.end(env, End::Kill));
    let mut last = Index(0);
    while last < Index(20) || snapshot_index(cluster, leader) < last {
        last = cluster.commit(500)?;
        cluster.sleep(COMMIT_US)?;
    }
    // The leader gives up the follower's first transfer, which is for an older snapshot.
    cluster.sleep(SECOND)?;

    let transfers =
        |cluster: &Cluster<'_>| cluster.world.env.witness.sometimes.count(Mark::SnapshotSent);
    let before = transfers(cluster);
    cluster.without_election(|cluster| {
        cluster.world.try_on_host(follower, Host::start)?;
        let delay_us = cluster.rng.pick(&[0, 60 * MS]);
        let delay_us = cluster.rng.between(0, delay_us);
        cluster.sleep(delay_us)?;
        let kind = cluster.rng.pick(Corruption::ALL);
        let rng = &mut cluster.rng;
        cluster
            .world
            .on_host(leader, |host, env| host.corrupt(env, Target::NewestSnapshot, kind, rng));
        await_applied(cluster, follower, last, SECOND)
    })?;
    let count = transfers(cluster) - before;
    cluster.ensure(count <= 3, &format!("the leader started {count} transfers"))
}

/// A follower's disk loses acknowledged writes. The leader may have evicted those entries, and may
/// have no space for a snapshot. The follower recovers without an election, and then counts again.
pub(super) fn lost_writes(cluster: &mut Cluster<'_>) -> Checked {
    let leader = cluster.leader;
    let [follower, other] = [cluster.followers[0], cluster.followers[1]];
    cluster.world.on_host(follower, Host::back_up);
    for _ in 0..cluster.rng.between(1, 20) {
        cluster.commit(1)?;
    }
    cluster.sleep(SECOND)?;

    // Among other voters, a leader with a full disk would transfer its leadership.
    if cluster.world.env.scenario.learners > 0 {
        cluster.host(leader).disk().limit(Some(0));
    }
    cluster.world.on_host(follower, |host, env| host.revert(env, Revert::InPlace));
    cluster.without_election(|cluster| {
        cluster.start(follower)?;
        // Either a heartbeat or an append reveals the loss.
        if cluster.rng.chance(500) {
            cluster.commit(1)?;
        }
        cluster.await_recovery(SECOND)?;
        cluster.kill(other);
        let write = cluster.send(leader, put(1));
        cluster.expect_success(write, SECOND).map(drop)
    })
}

fn snapshot_index(cluster: &mut Cluster<'_>, id: NodeId) -> Index {
    let snapshot = cluster.host(id).replica().and_then(|replica| replica.node().snapshot());
    snapshot.map_or(Index(0), |meta| meta.last.index)
}

fn await_applied(cluster: &mut Cluster<'_>, id: NodeId, index: Index, within_us: u64) -> Checked {
    let has_applied = cluster.world.run_until(cluster.now_us() + within_us, |world| {
        world.hosts[&id].replica().is_some_and(|replica| index <= replica.applied())
    })?;
    cluster.ensure(has_applied, &format!("{id} has not applied {index} after {within_us} µs"))
}
