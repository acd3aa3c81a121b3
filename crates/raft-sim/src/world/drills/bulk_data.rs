//! Drills in which heartbeats queue behind bulk data for several election timeouts.

use super::{COMMIT_US, Checked, Cluster, MS, SECOND, put};
use crate::host::{End, Host};

const BYTES_PER_SECOND: usize = 50_000;

fn narrow_links(cluster: &mut Cluster<'_>) {
    cluster.world.env.network.set_bandwidth(BYTES_PER_SECOND as u64);
}

/// A single message takes up to two seconds. It is sent only once.
pub(super) fn large_write(cluster: &mut Cluster<'_>) -> Checked {
    narrow_links(cluster);
    let bytes = cluster.rng.below(2 * BYTES_PER_SECOND);
    let transfer_us = bytes as u64 * SECOND / BYTES_PER_SECOND as u64;
    cluster.without_election(|cluster| {
        let large = cluster.send(cluster.leader, put(bytes));
        cluster.expect_success(large, transfer_us + 3 * COMMIT_US)?;
        let small = cluster.send(cluster.leader, put(1));
        cluster.expect_success(small, 100 * MS).map(drop)
    })
}

/// Small messages take a second in total, and slow disks delay all their acknowledgements.
pub(super) fn backlog(cluster: &mut Cluster<'_>) -> Checked {
    narrow_links(cluster);
    cluster.stall_disks(SECOND);
    cluster.without_election(|cluster| {
        for token in cluster.send_spaced(150, || put(250))? {
            cluster.expect_success(token, SECOND + COMMIT_US)?;
        }
        Ok(())
    })
}

/// The quorum of a new leader needs a follower that is far behind. The follower catches up from the
/// log or from a snapshot.
pub(super) fn catch_up(cluster: &mut Cluster<'_>) -> Checked {
    let lagging = cluster.rng.pick(&cluster.followers);
    cluster.world.on_host(lagging, |host, env| host.end(env, End::Kill));
    cluster.commit(BYTES_PER_SECOND)?;
    for _ in 0..20 {
        cluster.commit(1)?;
    }
    cluster.world.on_host(cluster.leader, |host, env| host.end(env, End::Kill));
    cluster.sleep(COMMIT_US)?;
    narrow_links(cluster);
    cluster.world.try_on_host(lagging, Host::start)?;
    let successor = cluster.expect_successor(2 * SECOND)?;
    cluster.without_election(|cluster| {
        let write = cluster.send(successor, put(1));
        cluster.expect_success(write, 3 * SECOND / 2).map(drop)
    })
}
