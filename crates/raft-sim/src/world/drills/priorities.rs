//! Drills for leader priorities, and for the choice of a successor.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use raft_core::NodeId;
use raft_replica::driver::Operation;
use raft_replica::{Consistency, Outcome, Refused};

use super::{COMMIT_US, Checked, Cluster, MS, SECOND, get, micros, put};
use crate::agenda::{Arrival, Event};
use crate::host::{End, Host};
use crate::scenario::priorities::SETTLE_US;
use crate::sometimes::Mark;
use crate::word::Span;
use crate::world::World;

/// The time for a node to catch up and announce its priority, and for a transfer.
const HANDOVER_US: u64 = 500 * MS;

/// After a stall, a disk counts as slow for this many election timeouts.
const STALL_COOLDOWN_TIMEOUTS: u64 = 10;

/// Less than a heartbeat interval, so that reads keep postponing the next heartbeat.
const REQUEST_INTERVAL_US: u64 = 20 * MS;

/// The preferred leader fails, sometimes with the runner-up. The next priority takes over as fast
/// as the next ID would without priorities.
pub(super) fn failover(cluster: &mut Cluster<'_>) -> Checked {
    let ranking = await_preferred(cluster)?;
    let config = cluster.node(cluster.leader).config().clone();
    let has_hints = cluster.rng.chance(500);
    let failures = if has_hints && ranking.len() == 5 { cluster.rng.pick(&[1, 2]) } else { 1 };
    let (failed, survivors) = ranking.split_at(failures);
    for &id in failed {
        cluster.world.on_host(id, |host, env| host.end(env, End::Power));
    }

    let within_us = if has_hints {
        for &id in survivors {
            let hint = Event::Arrive(id, Arrival::PeerDown(cluster.leader));
            cluster.world.env.after(COMMIT_US, hint);
        }
        3 * COMMIT_US + (failures as u64 - 1) * micros(config.failover_stagger)
    } else {
        micros(config.election_timeout) + 30 * MS
    };
    let successor = cluster.expect_successor(within_us)?;
    cluster.ensure(successor == survivors[0], &format!("{successor} leads, not the next priority"))
}

/// The preferred leader restarts under load, sometimes with a stalled disk. It leads again once it
/// has been healthy for the settle time, and then stays. No request fails.
pub(super) fn handback(cluster: &mut Cluster<'_>) -> Checked {
    let preferred = await_preferred(cluster)?[0];
    cluster.kill(preferred);
    cluster.await_leader(SECOND)?;
    cluster.start(preferred)?;

    let write = || put(1).into();
    let mut within_us = SETTLE_US + HANDOVER_US;
    if cluster.rng.chance(500) {
        let stall_us = SETTLE_US + HANDOVER_US;
        let until_us = cluster.now_us() + stall_us;
        cluster.host(preferred).stall(until_us);
        let before = handovers(cluster);
        serve(cluster, stall_us, write)?;
        cluster.ensure(handovers(cluster) == before, "the leader made way for a stalled disk")?;
        within_us += STALL_COOLDOWN_TIMEOUTS * cluster.world.env.scenario.election_us();
    }
    let read = || get(Consistency::Linearizable);
    let request = cluster.rng.pick::<fn() -> Operation>(&[write, read]);
    serve(cluster, within_us, request)?;
    cluster.ensure(cluster.leader == preferred, &format!("{preferred} does not lead again"))?;
    cluster.without_election(|cluster| cluster.sleep(SETTLE_US + HANDOVER_US))
}

/// The preferred leader keeps crashing, or keeps losing its links. Only its first failure is free.
/// It leads again once it has recovered.
pub(super) fn crash_loop(cluster: &mut Cluster<'_>) -> Checked {
    const HEALTHY_US: u64 = 8 * SECOND;
    let preferred = await_preferred(cluster)?[0];
    let crashes = cluster.rng.chance(500);
    let before = handovers(cluster);
    for _ in 0..4 {
        if crashes {
            cluster.world.crash(preferred, End::Kill, Span(SECOND));
        } else {
            cluster.world.cut_off(&BTreeSet::from([preferred]), Span(SECOND));
        }
        cluster.sleep(SECOND + HEALTHY_US)?;
    }

    // The penalty for a crash outlasts the next process. That for a lost term starts at 6 s.
    let count = handovers(cluster) - before;
    let count_max = if crashes { 1 } else { 2 };
    cluster.ensure(count <= count_max, &format!("{preferred} got leadership {count} times"))?;
    let penalty_us = 2 * (HEALTHY_US + SETTLE_US);
    cluster.world.check_preferred_leader(cluster.now_us() + penalty_us)
}

/// The preferred leader returns, but its link to one member fails in one direction. It leads again
/// only once that link works, even if the leader shuts down.
pub(super) fn partial_reach(cluster: &mut Cluster<'_>) -> Checked {
    let ranking = await_preferred(cluster)?;
    let preferred = ranking[0];
    cluster.kill(preferred);
    cluster.await_leader(SECOND)?;
    let followers = Vec::from_iter(ranking[1..].iter().copied().filter(|&id| id != cluster.leader));
    let member = cluster.rng.pick(&followers);
    let link = [cluster.rng.pick(&[(preferred, member), (member, preferred)])];
    cluster.world.env.network.cut(&link);
    cluster.start(preferred)?;
    cluster.without_election(|cluster| cluster.sleep(2 * SETTLE_US))?;
    let unreached = cluster.node(cluster.leader).pending_handover().map(|it| it.unreached);
    cluster
        .ensure(unreached == Some(vec![member]), &format!("the leader reports {unreached:?}"))?;

    let former = cluster.leader;
    cluster.world.on_host(former, Host::stop);
    let successor = cluster.expect_successor(100 * MS)?;
    cluster.ensure(successor != preferred, &format!("{preferred} has cut off {member}"))?;
    cluster.world.env.network.mend(&link);
    cluster.world.check_preferred_leader(cluster.now_us() + SETTLE_US + HANDOVER_US)
}

/// All priorities are equal, and the leader shuts down. The nearest follower succeeds it.
pub(super) fn nearest_successor(cluster: &mut Cluster<'_>) -> Checked {
    let nearest = cluster.rng.pick(&cluster.followers);
    for &id in cluster.followers.iter().filter(|&&id| id != nearest) {
        cluster.world.env.network.set_distance(id, 10 * MS);
    }
    cluster.sleep(SECOND)?;
    cluster.world.on_host(cluster.leader, Host::stop);
    let successor = cluster.expect_successor(100 * MS)?;
    cluster.ensure(successor == nearest, &format!("{successor} leads, but {nearest} is nearer"))
}

/// Waits until the highest priority leads, and returns the nodes from the highest to the lowest.
fn await_preferred(cluster: &mut Cluster<'_>) -> Checked<Vec<NodeId>> {
    cluster.world.check_preferred_leader(cluster.now_us() + SETTLE_US + HANDOVER_US)?;
    cluster.await_leader(0)?;
    let scenario = &cluster.world.env.scenario;
    let mut ranking = scenario.ids();
    ranking.sort_by_key(|&id| Reverse(scenario.priorities.of(id)));
    Ok(ranking)
}

fn handovers(cluster: &Cluster<'_>) -> u64 {
    cluster.world.env.witness.sometimes.count(Mark::MadeWay)
}

/// Sends requests to the leader for a while, and one as soon as it starts a transfer. Each must
/// succeed, at the latest when it follows one redirect, as in a server.
fn serve(cluster: &mut Cluster<'_>, duration_us: u64, request: fn() -> Operation) -> Checked {
    let until_us = cluster.now_us() + duration_us;
    while cluster.now_us() < until_us {
        let token = cluster.send(cluster.leader, request());
        let mut outcome = cluster.outcome(token, 2 * COMMIT_US)?;
        // The request arrived in the turn that started the transfer. A server retries it.
        if matches!(outcome, Outcome::Refused(Refused::Transferring { .. })) {
            let retry = cluster.send(cluster.leader, request());
            outcome = cluster.outcome(retry, 2 * COMMIT_US)?;
        }
        match outcome {
            Outcome::Applied { .. } | Outcome::Read { .. } => (),
            Outcome::Refused(Refused::NotLeader { leader }) => {
                let retry = cluster.send(leader.unwrap_or(cluster.leader), request());
                cluster.expect_success(retry, 2 * COMMIT_US)?;
            }
            outcome => return Err(cluster.violation(&format!("a request got {outcome:?}"))),
        }
        let leader = cluster.leader;
        let is_making_way = |world: &World| {
            world.hosts[&leader].replica().is_some_and(|replica| replica.node().is_making_way())
        };
        cluster.world.run_until(cluster.now_us() + REQUEST_INTERVAL_US, is_making_way)?;
        cluster.leader = cluster.world.leader().unwrap_or(leader);
    }
    Ok(())
}
