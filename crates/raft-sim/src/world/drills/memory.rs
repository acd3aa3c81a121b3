//! Drills in which memory cannot keep up with the writes.

use std::time::Duration;

use raft_core::NodeId;
use raft_replica::Refused;
use raft_replica::driver::Write;

use super::{COMMIT_US, Checked, Cluster, MS, SECOND, micros, put};
use crate::host::Heap;

/// The time within which a driver notices free memory, or an expired write.
const POLL_US: u64 = 15 * MS;

/// The time within which an idle node takes a memory sample.
const SAMPLE_US: u64 = 120 * MS;

/// First the leader runs out of memory, and then all followers. A write waits, and continues as
/// soon as there is memory, unless its sender has given up.
pub(super) fn full_memory(cluster: &mut Cluster<'_>) -> Checked {
    let leader = cluster.leader;
    let full = Heap { live: 85, ..Heap::default() };
    cluster.without_election(|cluster| {
        for nodes in [vec![leader], cluster.followers.clone()] {
            fill(cluster, &nodes, full)?;
            let write = cluster.send(leader, put(1));
            cluster.sleep(COMMIT_US)?;
            let has_waited = !cluster.world.probe_responses.contains_key(&write);
            cluster.ensure(has_waited, "a write did not wait for memory")?;
            for id in nodes {
                *cluster.host(id).heap() = Heap::default();
            }
            cluster.expect_success(write, POLL_US)?;
        }

        fill(cluster, &[leader], full)?;
        let cancelled = cluster.send(leader, put(1));
        let delay_max = Duration::from_millis(100);
        let impatient = cluster.send(leader, Write { delay_max, ..put(1) });
        let within_us = micros(delay_max) + POLL_US + COMMIT_US;
        cluster.expect_rejection(impatient, within_us, Refused::Overloaded)?;
        cluster.host(leader).cancel(cancelled);
        *cluster.host(leader).heap() = Heap::default();
        cluster.expect_rejection(cancelled, POLL_US, Refused::Overloaded)
    })
}

/// Different causes fill the leader's memory. It takes the mildest action that helps. If none does,
/// it accepts only the writes that need no more memory.
pub(super) fn pressure(cluster: &mut Cluster<'_>) -> Checked {
    let leader = cluster.leader;
    let empty = Heap::default();
    let few_clients = Heap { clients: 5, ..empty };
    cluster.without_election(|cluster| {
        for (heap, after_us, expected) in [
            (Heap { freed: 90, ..few_clients }, 0, few_clients),
            (Heap { clients: 90, ..empty }, 0, empty),
            (Heap { clients: 78, ..empty }, SECOND, Heap { clients: 78, ..empty }),
            (Heap { clients: 78, ..empty }, SECOND, empty),
            (Heap { fragmented: 78, ..few_clients }, 3 * SECOND / 2, few_clients),
            (Heap { fragmented: 68, ..few_clients }, 3 * SECOND, few_clients),
        ] {
            fill(cluster, &[leader], heap)?;
            cluster.sleep(after_us + SAMPLE_US)?;
            let found = *cluster.host(leader).heap();
            cluster.ensure(found == expected, &format!("{heap:?} became {found:?}"))?;
        }

        fill(cluster, &[leader], Heap { live: 85, ..empty })?;
        let overwrite = cluster.send(leader, put(1));
        cluster.expect_success(overwrite, 5 * SECOND)?;
        cluster.sleep(2 * SECOND)?;
        let new_key = cluster.send(leader, put(2));
        cluster.expect_rejection(new_key, COMMIT_US, Refused::Overloaded)
    })
}

/// The leader's snapshot makes no progress at first. Large writes get only a part of the capacity,
/// and leave a reserve for small ones. They continue as the snapshot grows.
pub(super) fn pacing(cluster: &mut Cluster<'_>) -> Checked {
    const WRITES: usize = 32;
    const BYTES: usize = 4200;
    let leader = cluster.leader;
    let until_us = cluster.now_us() + SECOND;
    cluster.host(leader).stall_snapshots(until_us);
    for _ in 0..2 * cluster.world.env.scenario.snapshot_entries() {
        cluster.commit(1)?;
    }
    cluster.without_election(|cluster| {
        let writes: Vec<_> = (0..WRITES).map(|_| cluster.send(leader, put(BYTES))).collect();
        cluster.sleep(10 * POLL_US)?;
        let responses = &cluster.world.probe_responses;
        let admitted = writes.iter().filter(|write| responses.contains_key(write)).count();
        let is_paced = (WRITES / 4..=WRITES / 2).contains(&admitted);
        cluster.ensure(is_paced, &format!("{admitted} of {WRITES} writes were admitted"))?;
        let is_urgent = cluster.host(leader).is_snapshot_urgent();
        cluster.ensure(is_urgent, "the snapshot is throttled while writes wait")?;
        cluster.commit(1)?;

        cluster.host(leader).set_snapshot_bytes(1 << 20);
        for write in writes {
            cluster.expect_success(write, POLL_US)?;
        }
        Ok(())
    })
}

/// Changes the memory usage of these nodes, and lets them notice it.
fn fill(cluster: &mut Cluster<'_>, nodes: &[NodeId], heap: Heap) -> Checked {
    for &id in nodes {
        *cluster.host(id).heap() = heap;
    }
    cluster.sleep(SAMPLE_US)
}
