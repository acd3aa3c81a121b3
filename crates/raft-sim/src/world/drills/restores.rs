//! Drills for file backups that are older than writes which only non-voters still have, as far as
//! the restored nodes know. The invariants check that no committed entry is lost.

use super::lost_state::ELECTIONS_US;
use super::{Checked, Cluster, SECOND};
use crate::host::{Host, Revert};

/// All voters are restored, and the learner has later writes. The voters wait while it is down, and
/// then get these writes from it.
pub(super) fn voters(cluster: &mut Cluster<'_>) -> Checked {
    let mut voters = cluster.world.env.scenario.ids();
    let learner = voters.pop().expect("the last node is the learner");
    for &id in &voters {
        cluster.world.on_host(id, Host::back_up);
    }
    for _ in 0..30 {
        cluster.commit(1)?;
    }
    cluster.sleep(SECOND)?;

    let is_learner_down = cluster.rng.chance(500);
    if is_learner_down {
        cluster.kill(learner);
    }
    for &id in &voters {
        cluster.world.on_host(id, |host, env| host.revert(env, Revert::Copy));
    }
    for &id in &voters {
        cluster.start(id)?;
    }
    if is_learner_down {
        cluster.expect_no_leader(ELECTIONS_US)?;
        cluster.start(learner)?;
    }
    cluster.await_recovery(2 * ELECTIONS_US)?;
    cluster.await_leader(ELECTIONS_US)?;
    cluster.ensure(cluster.leader != learner, "the learner still leads")
}

/// The first member is restored to when it was alone, and cannot reach the others at first. It does
/// not elect itself, and catches up later.
pub(super) fn first_member(cluster: &mut Cluster<'_>) -> Checked {
    let first = cluster.leader;
    cluster.world.on_host(first, Host::back_up);
    cluster.add_spares()?;
    cluster.world.on_host(first, |host, env| host.revert(env, Revert::Copy));
    cluster.await_leader(ELECTIONS_US)?;
    cluster.commit(1)?;

    cluster.world.env.network.clog(first, cluster.now_us() + ELECTIONS_US);
    cluster.start(first)?;
    cluster.sleep(ELECTIONS_US)?;
    cluster.ensure(cluster.node(first).leader() != Some(first), "the copy has elected itself")?;
    let has_recovered =
        cluster.world.run_until(cluster.now_us() + ELECTIONS_US, super::World::has_converged)?;
    cluster.ensure(has_recovered, "the copy has not caught up")
}
