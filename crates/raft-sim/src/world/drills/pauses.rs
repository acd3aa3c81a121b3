//! Drills in which processes are paused.

use std::collections::BTreeSet;

use raft_core::{NodeId, TransferRefusal};
use raft_replica::driver::{Operation, STALL_THRESHOLD};
use raft_replica::{Consistency, Refused};

use super::{COMMIT_US, Checked, Cluster, MS, SECOND, get, micros, put};
use crate::word::Span;

fn pause(cluster: &mut Cluster<'_>, id: NodeId, duration_us: u64) {
    cluster.world.on_host(id, |host, env| host.pause(env, duration_us));
}

/// Only the leader is paused. Its followers replace it right after the election timeout. It resumes
/// behind a partition and still considers itself the leader, but must not serve a stale read.
pub(super) fn leader_pause(cluster: &mut Cluster<'_>) -> Checked {
    let former = cluster.leader;
    pause(cluster, former, SECOND);
    cluster.world.cut_off(&BTreeSet::from([former]), Span(10 * SECOND));
    let successor = cluster.expect_successor(cluster.world.env.scenario.election_us() + 30 * MS)?;
    let write = cluster.send(successor, put(1));
    cluster.expect_success(write, 2 * COMMIT_US)?;

    let read = cluster.send(former, get(Consistency::Linearizable));
    cluster.world.env.witness.on_read(read);
    cluster.expect_rejection(read, 2 * SECOND, Refused::NotLeader { leader: None })
}

/// All nodes share a machine that is paused repeatedly, each time with a write in flight. They
/// resume in any order, and blame neither their peers nor their disks.
pub(super) fn shared_pauses(cluster: &mut Cluster<'_>) -> Checked {
    let ids = cluster.world.env.scenario.ids();
    let election_us = cluster.world.env.scenario.election_us();
    cluster.without_election(|cluster| {
        for _ in 0..10 {
            let write = cluster.send(cluster.leader, put(1));
            let head_start_us = cluster.rng.between(0, MS);
            cluster.sleep(head_start_us)?;
            let longest_us = cluster.rng.pick(&[2 * election_us, 2 * micros(STALL_THRESHOLD)]);
            let pause_us = cluster.rng.between(election_us / 2, longest_us);
            for &id in &ids {
                let skew_us = cluster.rng.between(0, election_us / 6);
                pause(cluster, id, pause_us + skew_us);
            }
            cluster.sleep(pause_us + election_us / 6)?;
            cluster.expect_success(write, COMMIT_US)?;
            for (id, host) in &cluster.world.hosts {
                let is_slow = host.replica().is_some_and(|replica| replica.node().is_disk_slow());
                cluster.ensure(!is_slow, &format!("{id} considers its disk slow"))?;
            }
            let running_us = cluster.rng.between(0, election_us);
            cluster.sleep(running_us)?;
        }
        Ok(())
    })
}

/// The target of a leadership transfer is paused until long after the leader has given up. It must
/// not act on the queued TimeoutNow.
pub(super) fn stale_transfer(cluster: &mut Cluster<'_>) -> Checked {
    let target = cluster.rng.pick(&cluster.followers);
    pause(cluster, target, SECOND);
    cluster.without_election(|cluster| {
        let transfer = cluster.send(cluster.leader, Operation::Transfer { to: Some(target) });
        cluster.expect_rejection(transfer, SECOND, Refused::Transfer(TransferRefusal::TimedOut))?;
        cluster.sleep(SECOND)
    })
}
