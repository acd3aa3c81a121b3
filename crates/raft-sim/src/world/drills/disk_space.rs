//! Drills with full, stalled and small disks.

use std::ops::Range;

use raft_core::{MembershipRefusal, NodeId};
use raft_kv::Command;
use raft_replica::driver::{
    ClientPolicy, RECOVERY_TIME, STALL_THRESHOLD, ServingState, Survey, Write,
};
use raft_replica::{Consistency, DiskBudget, DiskShare, Outcome, Refused, RequestKind};

use super::{COMMIT_US, Checked, Cluster, MS, SECOND, get, micros, put};
use crate::client::Ask;
use crate::scenario::drill::SMALL_DISK;
use crate::sometimes::Mark;

/// The size of the smallest value. Each larger size has its own key.
const VALUE_BYTES: usize = 32 << 10;

const LARGE_DISK: DiskBudget = DiskBudget(100 * SMALL_DISK.0);

/// A follower with a full or stalled disk reports that, and delays no request on another node. Once
/// the disk works again, it recovers by itself, but not at once.
pub(super) fn sick_follower(cluster: &mut Cluster<'_>) -> Checked {
    let [sick, other] = [cluster.followers[0], cluster.followers[1]];
    let duration_us = micros(STALL_THRESHOLD) + 2 * SECOND;
    let until_us = cluster.now_us() + duration_us;
    let trouble = cluster.rng.pick(&[ServingState::DiskFull, ServingState::DiskStalled]);
    if trouble == ServingState::DiskFull {
        cluster.host(sick).disk().limit(Some(0));
    } else {
        cluster.host(sick).stall(until_us);
    }
    while cluster.now_us() + 200 * MS < until_us {
        cluster.commit(8 << 10)?;
        let read = cluster.send(other, get(Consistency::Linearizable));
        cluster.expect_success(read, COMMIT_US)?;
        cluster.expect_serving(other, ServingState::Serving, ClientPolicy::Accept)?;
        cluster.sleep(100 * MS)?;
    }
    cluster.expect_serving(sick, trouble, ClientPolicy::Accept)?;
    // Its clients would gain nothing from members that cannot commit.
    cluster.report_survey(sick, Survey { serving: [other].into(), ..Survey::default() })?;
    cluster.expect_serving(sick, trouble, ClientPolicy::Accept)?;
    cluster.survey(sick)?;
    cluster.expect_serving(sick, trouble, ClientPolicy::TurnAway)?;

    cluster.sleep(until_us - cluster.now_us())?;
    cluster.host(sick).disk().limit(None);
    cluster.sleep(SECOND)?;
    cluster.expect_serving(sick, trouble, ClientPolicy::TurnAway)?;
    cluster.sleep(micros(RECOVERY_TIME))?;
    cluster.expect_serving(sick, ServingState::Serving, ClientPolicy::Accept)
}

/// Clients overwrite and add keys until the quota is full. No disk runs out of space, and deleting
/// the keys makes the cluster writable again. The disks are small, or other files take most of
/// them. The leader may have more space than the others.
pub(super) fn small_disks(cluster: &mut Cluster<'_>) -> Checked {
    let size = cluster.rng.pick(&[SMALL_DISK, LARGE_DISK]);
    let large_disk = spared_leader(cluster);
    for host in cluster.world.hosts.values_mut().filter(|host| Some(host.at) != large_disk) {
        host.set_disk_share(DiskShare::crowded(size, SMALL_DISK));
        // The first segment and its spare exist already.
        host.disk().limit(Some(SMALL_DISK.0 - 2 * SMALL_DISK.segment_bytes_max()));
    }
    let before = count_full(cluster);

    // The followers report their disks in their next turn.
    cluster.sleep(100 * MS)?;

    let mut size = VALUE_BYTES;
    loop {
        let write = cluster.send(cluster.leader, put(size));
        match cluster.outcome(write, SECOND)? {
            Outcome::Applied { .. } => size += 1,
            Outcome::Refused(Refused::DiskFull) => break,
            outcome => return Err(cluster.violation(&format!("a write got {outcome:?}"))),
        }
    }
    for _ in 0..SMALL_DISK.0 / VALUE_BYTES as u64 {
        let overwrite = cluster.send(cluster.leader, put(VALUE_BYTES));
        cluster.expect_success(overwrite, SECOND)?;
    }
    delete_keys(cluster, VALUE_BYTES..size)?;
    let write = cluster.send(cluster.leader, put(size));
    cluster.expect_success(write, SECOND)?;
    cluster.ensure(count_full(cluster) == before, "a node has filled its own disk")
}

/// The WAL has a small disk of its own. Overwrites of twice its size do not fill it.
pub(super) fn small_wal(cluster: &mut Cluster<'_>) -> Checked {
    for host in cluster.world.hosts.values_mut() {
        host.set_disk_share(DiskShare { wal: SMALL_DISK, ..DiskShare::UNLIMITED });
        host.disk().limit(Some(SMALL_DISK.0 - 2 * SMALL_DISK.segment_bytes_max()));
    }
    let before = count_full(cluster);
    for _ in 0..2 * SMALL_DISK.0 / VALUE_BYTES as u64 {
        let overwrite = cluster.send(cluster.leader, put(VALUE_BYTES));
        cluster.expect_success(overwrite, SECOND)?;
    }
    cluster.ensure(count_full(cluster) == before, "a node has filled its own disk")
}

/// How often a node has run out of space.
fn count_full(cluster: &Cluster<'_>) -> u64 {
    let sometimes = &cluster.world.env.witness.sometimes;
    sometimes.count(Mark::DiskFull) + sometimes.count(Mark::NoSpaceForSnapshot)
}

/// Other files take most of one voter's disk. That lowers the quota only while the cluster cannot
/// do without this voter.
pub(super) fn crowded_minority(cluster: &mut Cluster<'_>) -> Checked {
    let [other, follower] = cluster.shuffled_followers();
    let crowded = cluster.rng.pick(&[cluster.leader, follower]);
    for host in cluster.world.hosts.values_mut() {
        let available = if host.at == crowded { SMALL_DISK } else { LARGE_DISK };
        host.set_disk_share(DiskShare::crowded(LARGE_DISK, available));
    }
    cluster.sleep(100 * MS)?;
    let sizes = add_keys(cluster, SMALL_DISK.quota() + VALUE_BYTES as u64)?;

    cluster.kill(other);
    cluster.sleep(SECOND)?;
    let write = cluster.send(cluster.leader, put(sizes.end));
    cluster.expect_rejection(write, SECOND, Refused::DiskFull)?;
    cluster.start(other)?;
    cluster.sleep(SECOND)?;
    let write = cluster.send(cluster.leader, put(sizes.end));
    cluster.expect_success(write, SECOND).map(drop)
}

/// A voter returns on an empty disk that is too small for the data. It stays a learner until that
/// disk has grown. A small disk of a voter limits the quota only while that voter is up.
pub(super) fn small_replacement(cluster: &mut Cluster<'_>) -> Checked {
    let [small, _] = cluster.shuffled_followers();
    let sizes = add_keys(cluster, SMALL_DISK.quota() + 2 * VALUE_BYTES as u64)?;
    cluster.world.wipe_member(small);
    cluster.host(small).set_disk_share(DiskShare::dedicated(SMALL_DISK));
    cluster.start(small)?;
    cluster.sleep(3 * SECOND)?;
    let is_voter = cluster.node(cluster.leader).membership().is_voter(small);
    cluster.ensure(!is_voter, &format!("{small} votes, although its disk is too small"))?;
    let mut target = cluster.node(cluster.leader).membership().clone();
    target.learners.remove(&small);
    target.voters.insert(small);
    let promotion = cluster.world.probe(cluster.leader, Ask::Change(target, None, false), 0);
    let refusal = Refused::Membership(MembershipRefusal::Disqualified { id: small });
    cluster.expect_rejection(promotion, SECOND, refusal)?;
    let write = cluster.send(cluster.leader, put(sizes.end));
    cluster.expect_success(write, SECOND)?;

    cluster.host(small).set_disk_share(DiskShare::dedicated(LARGE_DISK));
    cluster.await_recovery(3 * SECOND)?;
    cluster.host(small).set_disk_share(DiskShare::dedicated(SMALL_DISK));
    cluster.sleep(SECOND)?;
    let write = cluster.send(cluster.leader, put(sizes.end + 1));
    cluster.expect_rejection(write, SECOND, Refused::DiskFull)?;
    cluster.kill(small);
    cluster.sleep(SECOND)?;
    let write = cluster.send(cluster.leader, put(sizes.end + 1));
    cluster.expect_success(write, SECOND).map(drop)
}

/// Other files take so much of every disk, or of the followers', that no snapshot fits. The leader
/// then accepts only deletions, and they make the cluster writable again.
pub(super) fn lost_reserve(cluster: &mut Cluster<'_>) -> Checked {
    const STATE_BYTES: u64 = SMALL_DISK.0 / 6;
    let sizes = add_keys(cluster, STATE_BYTES)?;
    let free = STATE_BYTES / 2;
    let spared = spared_leader(cluster);
    for host in cluster.world.hosts.values_mut().filter(|host| Some(host.at) != spared) {
        let available = DiskBudget(STATE_BYTES + 2 * SMALL_DISK.segment_bytes_max() + free);
        host.set_disk_share(DiskShare::crowded(LARGE_DISK, available));
        host.disk().limit(Some(free));
    }
    cluster.sleep(2 * SECOND)?;
    cluster.await_leader(SECOND)?;
    let overwrite = cluster.send(cluster.leader, put(VALUE_BYTES));
    cluster.expect_rejection(overwrite, SECOND, Refused::DiskFull)?;

    delete_keys(cluster, sizes)?;
    // The nodes retry their snapshots.
    cluster.sleep(3 * SECOND)?;
    cluster.await_leader(SECOND)?;
    let write = cluster.send(cluster.leader, put(VALUE_BYTES));
    cluster.expect_success(write, SECOND).map(drop)
}

/// The leader in half of the runs, unless it is alone.
fn spared_leader(cluster: &mut Cluster<'_>) -> Option<NodeId> {
    (!cluster.followers.is_empty() && cluster.rng.chance(500)).then_some(cluster.leader)
}

/// Writes about this many bytes to new keys, and returns the sizes of their values.
fn add_keys(cluster: &mut Cluster<'_>, bytes: u64) -> Checked<Range<usize>> {
    let count = usize::try_from(bytes).expect("the drills are small") / VALUE_BYTES;
    let sizes = VALUE_BYTES..VALUE_BYTES + count;
    for size in sizes.clone() {
        let write = cluster.send(cluster.leader, put(size));
        cluster.expect_success(write, SECOND)?;
    }
    Ok(sizes)
}

fn delete_keys(cluster: &mut Cluster<'_>, sizes: Range<usize>) -> Checked {
    for size in sizes {
        let command = Command::Delete { key: size.to_string().into() }.encode();
        let kind = RequestKind::Command { session: None, command };
        let deletion = cluster.send(cluster.leader, Write { kind, ..put(0) });
        cluster.expect_success(deletion, SECOND)?;
    }
    Ok(())
}
