//! Drills for requests around a change of leader, and for commit announcements.

use std::collections::BTreeSet;

use raft_replica::driver::{PARK_TIMEOUT, Write};
use raft_replica::{Consistency, Outcome, Refused, RequestKind};

use super::{COMMIT_US, Checked, Cluster, MS, SECOND, get, micros, put};
use crate::agenda::{Arrival, Event};
use crate::host::{End, Host};
use crate::word::Span;

const NO_LEADER: Refused = Refused::NotLeader { leader: None };

/// The leader exits, and the second follower notices a little later than the first. The first
/// follower wins before the second one's slot, and serves the requests that arrived in the
/// meantime.
pub(super) fn leader_exit(cluster: &mut Cluster<'_>) -> Checked {
    let leader = cluster.leader;
    let [first, second] = [cluster.followers[0], cluster.followers[1]];
    cluster.world.on_host(leader, |host, env| host.end(env, End::Power));
    cluster.sleep(COMMIT_US)?;
    cluster.world.env.after(0, Event::Arrive(first, Arrival::PeerDown(leader)));
    cluster.world.env.after(3 * MS, Event::Arrive(second, Arrival::PeerDown(leader)));
    cluster.sleep(MS)?;

    let valid = cluster.send(first, put(1));
    let cancelled = cluster.send(first, put(2));
    let kind = RequestKind::Command { session: None, command: Vec::new().into() };
    let invalid = cluster.send(first, Write { kind, ..put(0) });
    cluster.sleep(MS)?;
    cluster.host(first).cancel(cancelled);

    cluster.expect_success(valid, 3 * COMMIT_US)?;
    cluster.expect_rejection(cancelled, COMMIT_US, Refused::Overloaded)?;
    // The new leader can only validate a command once it has applied its log.
    let outcome = cluster.outcome(invalid, COMMIT_US)?;
    let is_invalid = matches!(outcome, Outcome::Refused(Refused::Invalid(_)));
    cluster.ensure(is_invalid, &format!("an invalid command got {outcome:?}"))
}

/// A follower restarts without a snapshot, and cannot reach its peers. It hides its empty state,
/// and parks requests within its limits of time and memory.
pub(super) fn isolation(cluster: &mut Cluster<'_>) -> Checked {
    let follower = cluster.rng.pick(&cluster.followers);
    cluster.world.cut_off(&BTreeSet::from([follower]), Span(10 * SECOND));
    cluster.world.crash(follower, End::Kill, Span(COMMIT_US));
    cluster.sleep(2 * COMMIT_US)?;

    let read = cluster.send(follower, get(Consistency::Stale));
    cluster.expect_rejection(read, COMMIT_US, NO_LEADER)?;
    let half = cluster.world.env.scenario.driver_limits.parked_bytes / 2;
    let parked = cluster.send(follower, put(half));
    let excess = cluster.send(follower, put(half));
    cluster.expect_rejection(excess, COMMIT_US, Refused::Overloaded)?;
    cluster.expect_rejection(parked, micros(PARK_TIMEOUT) + COMMIT_US, NO_LEADER)
}

/// The leader is stopped under load. It exits only once it has a successor, and each write is
/// either applied or redirected. A follower that is stopped still serves reads. It completes those
/// that it has started.
pub(super) fn shutdown(cluster: &mut Cluster<'_>) -> Checked {
    let leader = cluster.leader;
    let earlier = cluster.send_spaced(5, || put(1))?;
    cluster.world.on_host(leader, Host::stop);
    cluster.sleep(MS / 10)?;
    let during_transfer = cluster.send(leader, put(1));
    let deadline_us = cluster.now_us() + 3 * COMMIT_US;
    let has_exited =
        cluster.world.run_until(deadline_us, |world| world.hosts[&leader].replica().is_none())?;
    cluster.ensure(has_exited, "the leader is still running")?;
    let successor = cluster.expect_successor(0)?;
    for token in earlier {
        cluster.expect_success(token, COMMIT_US)?;
    }
    let redirect = Refused::NotLeader { leader: Some(successor) };
    cluster.expect_rejection(during_transfer, COMMIT_US, redirect)?;

    cluster.sleep(100 * MS)?;
    cluster.followers.retain(|&id| id != successor);
    let follower = cluster.followers[0];
    let started = cluster.send(follower, get(Consistency::Linearizable));
    cluster.world.on_host(follower, Host::stop);
    let late_read = cluster.send(follower, get(Consistency::Linearizable));
    let late_write = cluster.send(follower, put(1));
    cluster.expect_success(started, 2 * COMMIT_US)?;
    cluster.expect_success(late_read, COMMIT_US)?;
    cluster.expect_rejection(late_write, COMMIT_US, NO_LEADER)
}

/// Followers with watchers apply a write immediately, and the others long before the next
/// heartbeat.
pub(super) fn announcements(cluster: &mut Cluster<'_>) -> Checked {
    for _ in 0..5 {
        let index = cluster.commit(1)?;
        for (delay_us, needs_watchers) in [(4 * MS, true), (6 * MS, false)] {
            cluster.sleep(delay_us)?;
            for (&id, host) in &cluster.world.hosts {
                let is_due =
                    !needs_watchers || cluster.world.env.scenario.workload.reports_watchers(id);
                let has_applied = host.replica().is_some_and(|replica| index <= replica.applied());
                cluster.ensure(has_applied || !is_due, &format!("{id} has not applied {index}"))?;
            }
        }
    }
    Ok(())
}
