//! Drills for nodes that may have lost state: the voting rule, and readmission.

use std::collections::BTreeSet;

use raft_core::{Body, LogId, Message, NodeId, VoteRequest};
use raft_replica::{Consistency, Outcome};

use super::{COMMIT_US, Checked, Cluster, MS, SECOND, get, put};
use crate::agenda::{Arrival, Event};
use crate::host::{Host, Revert};
use crate::word::Span;
use crate::world::World;

/// Enough time for several elections.
pub(super) const ELECTIONS_US: u64 = 3 * SECOND;

/// A new cluster waits for its last node, unless that is excused. The node then joins as a voter.
pub(super) fn bootstrap(cluster: &mut Cluster<'_>) -> Checked {
    cluster.world.start_over(cluster.world.env.scenario.clone());
    let mut present = cluster.world.env.scenario.ids();
    let absent = present.swap_remove(cluster.rng.below(present.len()));
    cluster.host(absent).switch(false);
    cluster.expect_no_leader(3 * ELECTIONS_US)?;

    if cluster.rng.chance(500) {
        for id in present {
            cluster.world.on_host(id, |host, env| host.excuse(env, BTreeSet::from([absent])));
        }
        cluster.await_leader(ELECTIONS_US)?;
        cluster.commit(1)?;
    }
    cluster.host(absent).switch(true);
    cluster.start(absent)?;
    cluster.await_recovery(ELECTIONS_US)
}

/// A follower returns on a copy that lacks a write. The other follower never had that write, and
/// the leader is down. Nobody is elected until the leader returns, even if the copy restarts.
pub(super) fn stale_copy(cluster: &mut Cluster<'_>) -> Checked {
    let leader = cluster.leader;
    let [copy, lagging] = cluster.shuffled_followers();
    cluster.world.on_host(copy, Host::back_up);
    cluster.kill(lagging);
    cluster.commit(1)?;

    cluster.kill(leader);
    cluster.world.on_host(copy, |host, env| host.revert(env, Revert::Copy));
    cluster.start(copy)?;
    if cluster.rng.chance(500) {
        cluster.sleep(COMMIT_US)?;
        cluster.kill(copy);
        cluster.start(copy)?;
    }
    cluster.start(lagging)?;
    cluster.expect_no_leader(ELECTIONS_US)?;
    cluster.start(leader)?;
    cluster.await_recovery(ELECTIONS_US)
}

/// The leader of five is down, and three followers reach only the fourth, which runs on a copy.
/// They are a majority, but that does not elect the copy.
pub(super) fn candidate_in_doubt(cluster: &mut Cluster<'_>) -> Checked {
    let leader = cluster.leader;
    let mut others = cluster.followers.clone();
    let copy = others.swap_remove(cluster.rng.below(others.len()));
    let links = others.iter().flat_map(|&from| others.iter().map(move |&to| (from, to)));
    cluster.world.cut(links.collect(), Span(ELECTIONS_US));
    cluster.kill(leader);
    cluster.kill(copy);
    cluster.host(copy).mark_as_copy();
    cluster.start(copy)?;
    cluster.expect_no_leader(ELECTIONS_US)?;
    cluster.start(leader)?;
    cluster.await_recovery(ELECTIONS_US)
}

/// A leader reaches only a follower that runs on a copy. That follower may have voted in a later
/// term, so the leader completes neither a write nor a read.
pub(super) fn quorum_in_doubt(cluster: &mut Cluster<'_>) -> Checked {
    let leader = cluster.leader;
    let [copy, other] = cluster.shuffled_followers();
    cluster.kill(copy);
    cluster.host(copy).mark_as_copy();
    cluster.kill(other);
    cluster.start(copy)?;
    let delay_us = cluster.rng.between(0, 100 * MS);
    cluster.sleep(delay_us)?;

    let read = cluster.send(leader, get(Consistency::Linearizable));
    cluster.sleep(COMMIT_US)?;
    let write = cluster.send(leader, put(1));
    cluster.sleep(ELECTIONS_US)?;
    for token in [read, write] {
        let outcome = cluster.world.probe_responses.remove(&token).map(|(_, outcome)| outcome);
        let has_succeeded = matches!(outcome, Some(Outcome::Read { .. } | Outcome::Applied { .. }));
        cluster.ensure(!has_succeeded, &format!("a request got {outcome:?}"))?;
    }
    cluster.expect_no_leader(0)?;
    cluster.start(other)?;
    cluster.await_recovery(ELECTIONS_US)
}

/// An empty node takes over a follower's address. It is readmitted only once the former process,
/// which no longer hears from the leader, has stopped campaigning.
pub(super) fn readmission(cluster: &mut Cluster<'_>) -> Checked {
    let leader = cluster.leader;
    let follower = cluster.rng.pick(&cluster.followers);
    let pre_vote = pre_vote(cluster, follower);
    let before = cluster.node(leader).membership().clone();
    cluster.world.wipe_member(follower);
    cluster.start(follower)?;

    cluster.without_election(|cluster| {
        for _ in 0..8 {
            cluster.world.env.after(0, Event::Arrive(leader, Arrival::Message(pre_vote.clone())));
            cluster.sleep(2 * cluster.world.env.scenario.election_us())?;
        }
        let is_unchanged = *cluster.node(leader).membership() == before;
        cluster.ensure(is_unchanged, &format!("{follower} was replaced while it was running"))?;
        cluster.await_recovery(2 * SECOND)
    })
}

/// An operator replaces one disk after another, each as soon as all nodes are ready. Some of the
/// new disks are slow.
pub(super) fn replacements(cluster: &mut Cluster<'_>) -> Checked {
    let ids = cluster.world.env.scenario.ids();
    for _ in 0..4 {
        let id = cluster.rng.pick(&ids);
        let slowdown = cluster.rng.pick(&[1, 1, 20]);
        cluster.world.wipe_member(id);
        cluster.host(id).slow_down(slowdown);
        cluster.start(id)?;
        let deadline_us = cluster.now_us() + 3 * ELECTIONS_US;
        let is_ready = cluster.world.run_until(deadline_us, World::are_all_ready)?;
        cluster.ensure(is_ready, &format!("{id} has not become ready"))?;
    }
    cluster.await_recovery(ELECTIONS_US)
}

/// The request with which an initial member starts an election.
fn pre_vote(cluster: &Cluster<'_>, id: NodeId) -> Message {
    let node = cluster.node(id);
    let request = VoteRequest {
        last: node.last(),
        since: LogId::ZERO,
        yours: LogId::ZERO,
        handed_over: false,
    };
    Message {
        cluster: node.cluster(),
        from: id,
        incarnation: node.incarnation(),
        to: cluster.leader,
        term: node.term().next(),
        doubt: None,
        body: Body::PreVote(request),
    }
}

impl Cluster<'_> {
    pub(super) fn expect_no_leader(&mut self, duration_us: u64) -> Checked {
        let has_leader =
            self.world.run_until(self.now_us() + duration_us, |world| world.leader().is_some())?;
        self.ensure(!has_leader, "there is a leader")
    }

    /// Waits until all nodes are voters with the same state, and none is in doubt.
    pub(super) fn await_recovery(&mut self, within_us: u64) -> Checked {
        let has_recovered =
            self.world.run_until(self.now_us() + within_us, World::has_converged)?;
        self.ensure(has_recovered, &format!("the cluster has not recovered in {within_us} µs"))?;
        self.world.check_roles()
    }
}
