//! Drills with full, stalled and small disks.

use raft_core::NodeId;
use raft_replica::Consistency;
use raft_replica::driver::{RECOVERY_TIME, STALL_THRESHOLD, Trouble};

use super::{COMMIT_US, Checked, Cluster, MS, SECOND, get, micros};

/// A follower with a full or stalled disk reports that, and delays no request on another node. Once
/// the disk works again, it recovers by itself, but not at once.
pub(super) fn sick_follower(cluster: &mut Cluster<'_>) -> Checked {
    let [sick, other] = [cluster.followers[0], cluster.followers[1]];
    let duration_us = micros(STALL_THRESHOLD) + 2 * SECOND;
    let until_us = cluster.now_us() + duration_us;
    let trouble = cluster.rng.pick(&[Trouble::DiskFull, Trouble::DiskStalled]);
    if trouble == Trouble::DiskFull {
        cluster.host(sick).disk().limit(Some(0));
    } else {
        cluster.host(sick).stall(until_us);
    }
    while cluster.now_us() + 200 * MS < until_us {
        cluster.commit(8 << 10)?;
        let read = cluster.send(other, get(Consistency::Linearizable));
        cluster.expect_success(read, COMMIT_US)?;
        expect_trouble(cluster, other, None)?;
        cluster.sleep(100 * MS)?;
    }
    expect_trouble(cluster, sick, Some(trouble))?;

    cluster.sleep(until_us - cluster.now_us())?;
    cluster.host(sick).disk().limit(None);
    cluster.sleep(SECOND)?;
    expect_trouble(cluster, sick, Some(trouble))?;
    cluster.sleep(micros(RECOVERY_TIME))?;
    expect_trouble(cluster, sick, None)
}

fn expect_trouble(cluster: &mut Cluster<'_>, id: NodeId, expected: Option<Trouble>) -> Checked {
    let found = cluster.host(id).trouble();
    cluster.ensure(found == expected, &format!("{id} reports {found:?} instead of {expected:?}"))
}
