//! Drills for three distant voters with clients at all of them.

use bytes::Bytes;
use raft_core::{NodeId, Token};
use raft_kv::Command;
use raft_replica::driver::{Operation, Write};
use raft_replica::{Consistency, Outcome, Owner, RequestKind, SessionHeader};

use super::{COMMIT_US, Checked, Cluster, MS, SECOND, get, put};

const ROUND_TRIP_US: u64 = 40 * MS;

/// The time for a request that needs one round trip and the usual fsyncs.
const ONE_TRIP_US: u64 = ROUND_TRIP_US + COMMIT_US;

/// A write at a follower takes one round trip. So does the next read on any node, and it sees the
/// write, although the leader has not committed it yet.
pub(super) fn one_round_trip(cluster: &mut Cluster<'_>) -> Checked {
    let mut session = open_session(cluster)?;
    for _ in 0..6 {
        let follower = cluster.rng.pick(&cluster.followers.clone());
        let write = forward(cluster, follower, &mut session)?.at_follower;
        let index = cluster.expect_success(write, ONE_TRIP_US - ROUND_TRIP_US / 2)?;
        let deadline_us = cluster.now_us() + ONE_TRIP_US;
        let nodes = [cluster.leader, cluster.followers[0], cluster.followers[1]];
        for read in nodes.map(|id| cluster.send(id, get(Consistency::Linearizable))) {
            let seen =
                cluster.expect_success(read, deadline_us.saturating_sub(cluster.now_us()))?;
            cluster.ensure(index <= seen, &format!("a read at {seen} missed entry {index}"))?;
        }
        // Some pauses outlast the subscription.
        let pause_us = cluster.rng.pick(&[0, ROUND_TRIP_US, SECOND]);
        cluster.sleep(pause_us)?;
    }

    cluster.sleep(SECOND)?;
    let write = cluster.send(cluster.leader, put(1));
    let index = cluster.expect_success(write, ONE_TRIP_US)?;
    let delegated = cluster.node(cluster.leader).delegated_index();
    cluster.ensure(delegated < index, "the leader delegates after all subscriptions have expired")
}

/// A new cluster's learner is absent. Once it is excused, the voters elect a leader, and need one
/// round trip as usual. The learner catches up once it starts.
pub(super) fn absent_learner(cluster: &mut Cluster<'_>) -> Checked {
    cluster.world.start_over(cluster.world.env.scenario.clone());
    let mut voters = cluster.world.env.scenario.ids();
    let learner = voters.pop().expect("the last node is the learner");
    cluster.host(learner).switch(false);
    cluster.expect_no_leader(2 * SECOND)?;
    for &id in &voters {
        cluster.world.on_host(id, |host, env| host.excuse(env, [learner].into()));
    }
    cluster.await_leader(2 * SECOND)?;
    cluster.commit(1)?;

    voters.retain(|&id| id != cluster.leader);
    cluster.followers = voters;
    one_round_trip(cluster)?;
    cluster.host(learner).switch(true);
    cluster.start(learner)?;
    cluster.await_recovery(SECOND)
}

/// A follower with a stalled disk delays no read, and ends its subscription. From then on, reads at
/// the leader do not depend on the other follower's disk either.
pub(super) fn stalled_subscriber(cluster: &mut Cluster<'_>) -> Checked {
    let mut session = open_session(cluster)?;
    let stalled = cluster.followers[0];
    let other = cluster.followers[1];
    let until_us = cluster.now_us() + 10 * SECOND;
    cluster.host(stalled).stall(until_us);
    // The stall is detected after an election timeout, and the subscription lasts for another.
    for _ in 0..15 {
        let write = forward(cluster, stalled, &mut session)?.at_leader;
        cluster.sleep(COMMIT_US)?;
        for id in [cluster.leader, other] {
            let read = cluster.send(id, get(Consistency::Linearizable));
            cluster.expect_success(read, ONE_TRIP_US)?;
        }
        cluster.expect_success(write, ONE_TRIP_US)?;
    }

    cluster.host(other).stall(until_us);
    forward(cluster, stalled, &mut session)?;
    cluster.sleep(COMMIT_US)?;
    let read = cluster.send(cluster.leader, get(Consistency::Linearizable));
    cluster.expect_success(read, ONE_TRIP_US).map(drop)
}

/// Reads continue wherever they would without delegation: if both followers lose their disks while
/// one has a delegation, and if a subscriber crashes long after the other follower lost its disk.
pub(super) fn failing_followers(cluster: &mut Cluster<'_>) -> Checked {
    let mut session = open_session(cluster)?;
    let [subscriber, other] = cluster.shuffled_followers();
    let until_us = cluster.now_us() + 10 * SECOND;
    let crashes = cluster.rng.chance(500);
    if crashes {
        cluster.host(other).stall(until_us);
    }
    for _ in 0..15 {
        let write = forward(cluster, subscriber, &mut session)?.at_leader;
        cluster.expect_success(write, ONE_TRIP_US)?;
    }

    forward(cluster, subscriber, &mut session)?;
    if crashes {
        cluster.kill(subscriber);
    } else {
        cluster.host(subscriber).stall(until_us);
        cluster.host(other).stall(until_us);
    }
    cluster.sleep(COMMIT_US)?;
    let read = cluster.send(cluster.leader, get(Consistency::Linearizable));
    cluster.expect_success(read, ONE_TRIP_US).map(drop)
}

/// The leader accepts a write that fits only after a deletion which a follower has acknowledged.
pub(super) fn freed_quota(cluster: &mut Cluster<'_>) -> Checked {
    const VALUE_BYTES: usize = 40 << 10;
    cluster.commit(VALUE_BYTES)?;
    for host in cluster.world.hosts.values_mut() {
        host.limit_quota(64 << 10);
    }
    let mut session = open_session(cluster)?;
    let [follower, _] = cluster.shuffled_followers();
    let delete = Command::Delete { key: VALUE_BYTES.to_string().into() }.encode();
    let deletion = forward_command(cluster, follower, &mut session, delete)?.at_follower;
    cluster.expect_success(deletion, ONE_TRIP_US)?;
    let write = cluster.send(cluster.leader, put(VALUE_BYTES + 1));
    cluster.expect_success(write, 2 * ONE_TRIP_US).map(drop)
}

/// Opens a session, and then adds the latency.
fn open_session(cluster: &mut Cluster<'_>) -> Checked<SessionHeader> {
    let open = Operation::write(RequestKind::OpenSession, Owner::ANONYMOUS);
    let token = cluster.send(cluster.leader, open);
    let Outcome::SessionOpened { session, .. } = cluster.outcome(token, COMMIT_US)? else {
        return Err(cluster.violation("no session was opened"));
    };
    cluster.world.env.network.set_latency(ROUND_TRIP_US / 2);
    Ok(SessionHeader { id: session, sequence: 0, first_outstanding: 1 })
}

/// The two requests of a forwarded write. Its client gets the response that comes first.
struct Forwarded {
    at_follower: Token,
    at_leader: Token,
}

/// Forwards the session's next write as a server does, and returns when it reaches the leader.
fn forward(
    cluster: &mut Cluster<'_>,
    follower: NodeId,
    session: &mut SessionHeader,
) -> Checked<Forwarded> {
    let command = put(1).command().cloned().expect("a put is a command");
    forward_command(cluster, follower, session, command)
}

fn forward_command(
    cluster: &mut Cluster<'_>,
    follower: NodeId,
    session: &mut SessionHeader,
    command: Bytes,
) -> Checked<Forwarded> {
    session.sequence += 1;
    let awaited = Operation::AwaitWrite { session: *session, client: Owner::ANONYMOUS };
    let at_follower = cluster.send(follower, awaited);
    cluster.sleep(ROUND_TRIP_US / 2)?;
    let kind = RequestKind::Command { session: Some(*session), command };
    let at_leader = cluster.send(cluster.leader, Write { kind, ..put(1) });
    Ok(Forwarded { at_follower, at_leader })
}
