//! Drills for the serving state of a member with a healthy disk.

use std::collections::BTreeSet;

use raft_core::{MembershipChange, NodeId};
use raft_replica::driver::ClientPolicy::{self, Accept, Deflect, Discourage, TurnAway};
use raft_replica::driver::ServingState::{self, CutOff, Lagging, Removed, Serving, Starting};
use raft_replica::driver::{Operation, RECOVERY_TIME, STALL_THRESHOLD, Survey};
use raft_replica::{Consistency, Outcome, Refused};

use super::{COMMIT_US, Checked, Cluster, MS, SECOND, get, micros, put};

/// The time between a server's surveys.
const SURVEY_INTERVAL_US: u64 = 500 * MS;

/// A read replica's link carries a backlog. Each entry arrives promptly after the one before, but
/// long after its commit. The replica reports that, and still serves stale reads.
pub(super) fn lagging_replica(cluster: &mut Cluster<'_>) -> Checked {
    const BYTES_PER_SECOND: usize = 50_000;
    const BACKLOG_SECONDS: usize = 12;
    let replica = cluster.followers[0];
    cluster.world.env.network.set_bandwidth(BYTES_PER_SECOND as u64);
    for _ in 0..10 * BACKLOG_SECONDS {
        cluster.commit(BYTES_PER_SECOND / 10)?;
    }
    cluster.keep_surveying(replica, micros(STALL_THRESHOLD) + 5 * SECOND)?;
    cluster.expect_serving(replica, Lagging, Accept)?;
    expect_stale_read(cluster, replica)?;

    cluster.sleep(micros(STALL_THRESHOLD + RECOVERY_TIME))?;
    cluster.expect_serving(replica, Serving, Accept)
}

/// A voter loses its links. It turns its clients away only if it can tell that another member
/// serves.
pub(super) fn cut_off_voter(cluster: &mut Cluster<'_>) -> Checked {
    let voter = cluster.rng.pick(&cluster.followers);
    let leader = cluster.leader;
    let election_us = cluster.world.env.scenario.election_us();
    let all_links = cluster.world.env.network.crossing(&BTreeSet::from([voter]));
    let (links, state, clients) = match cluster.rng.below(3) {
        0 => (all_links, CutOff, Discourage),
        1 => (vec![(leader, voter), (voter, leader)], CutOff, TurnAway),
        _ => (vec![(voter, leader)], Lagging, TurnAway),
    };
    cluster.world.env.network.cut(&links);

    // An election takes no longer than this.
    cluster.sleep(3 * election_us)?;
    cluster.expect_serving(voter, Serving, Accept)?;
    let delay_us = if state == CutOff { 3 * election_us } else { micros(STALL_THRESHOLD) + SECOND };
    cluster.sleep(delay_us)?;
    // The node might be about to recover, like the members that have just done so.
    cluster.survey(voter)?;
    cluster.expect_serving(voter, state, Accept)?;
    cluster.keep_surveying(voter, micros(RECOVERY_TIME) + SECOND)?;
    cluster.expect_serving(voter, state, clients)?;
    if clients == Discourage {
        expect_stale_read(cluster, voter)?;
        cluster.report_survey(voter, Survey { is_outage: true, ..Survey::default() })?;
        cluster.expect_serving(voter, state, Accept)?;
    } else {
        expect_redirect(cluster, voter, (state == Lagging).then_some(leader))?;
    }

    cluster.world.env.network.mend(&links);
    cluster.sleep(if state == CutOff { election_us } else { micros(RECOVERY_TIME) + SECOND })?;
    cluster.expect_serving(voter, Serving, Accept)
}

/// A follower restarts, and hears its leader, but is not heard. Later, it is removed.
pub(super) fn starting_and_removed(cluster: &mut Cluster<'_>) -> Checked {
    let follower = cluster.rng.pick(&cluster.followers);
    let link = [(follower, cluster.leader)];
    cluster.kill(follower);
    cluster.world.env.network.cut(&link);
    cluster.start(follower)?;
    cluster.sleep(SECOND)?;
    cluster.expect_serving(follower, Starting, Deflect)?;
    cluster.report_survey(follower, Survey { is_outage: true, ..Survey::default() })?;
    cluster.expect_serving(follower, Starting, Accept)?;
    cluster.keep_surveying(follower, 2 * SECOND)?;
    cluster.expect_serving(follower, Starting, Deflect)?;
    cluster.keep_surveying(follower, micros(STALL_THRESHOLD))?;
    cluster.expect_serving(follower, Starting, TurnAway)?;
    cluster.world.env.network.mend(&link);
    cluster.sleep(SECOND)?;
    cluster.expect_serving(follower, Serving, Accept)?;

    let mut target = cluster.node(cluster.leader).membership().clone();
    target.voters.remove(&follower);
    let change = Box::new(MembershipChange { target, ..MembershipChange::default() });
    let removal = cluster.send(cluster.leader, Operation::ChangeMembership(change));
    let outcome = cluster.outcome(removal, SECOND)?;
    cluster.ensure(outcome == Outcome::Done, &format!("the removal got {outcome:?}"))?;
    cluster.sleep(SECOND)?;
    cluster.expect_serving(follower, Removed, TurnAway)?;
    let write = cluster.send(cluster.leader, put(1));
    cluster.expect_success(write, COMMIT_US)?;
    expect_redirect(cluster, follower, None)
}

fn expect_stale_read(cluster: &mut Cluster<'_>, id: NodeId) -> Checked {
    let read = cluster.send(id, get(Consistency::Stale));
    cluster.expect_success(read, COMMIT_US).map(drop)
}

/// Checks that the node serves not even a stale read.
fn expect_redirect(cluster: &mut Cluster<'_>, id: NodeId, leader: Option<NodeId>) -> Checked {
    let read = cluster.send(id, get(Consistency::Stale));
    cluster.expect_rejection(read, COMMIT_US, Refused::NotLeader { leader })
}

impl Cluster<'_> {
    pub(super) fn expect_serving(
        &mut self,
        id: NodeId,
        state: ServingState,
        clients: ClientPolicy,
    ) -> Checked {
        let found = self.host(id).serving().map(|serving| (serving.state, serving.clients));
        let description = format!("{id} reports {found:?} instead of {state:?} and {clients:?}");
        self.ensure(found == Some((state, clients)), &description)
    }

    /// Tells a node which of the members that it can reach are serving.
    pub(super) fn survey(&mut self, id: NodeId) -> Checked {
        let network = &self.world.env.network;
        let serving = self.world.hosts.iter().filter(|(other, host)| {
            let is_reachable = !network.is_cut(id, **other) && !network.is_cut(**other, id);
            is_reachable && host.serving().is_some_and(|serving| serving.state == Serving)
        });
        let serving = serving.map(|(other, _)| *other).collect();
        self.report_survey(id, Survey { serving, ..Survey::default() })
    }

    pub(super) fn report_survey(&mut self, id: NodeId, survey: Survey) -> Checked {
        self.world.on_host(id, |host, env| host.record_survey(env, survey));
        self.sleep(COMMIT_US)
    }

    fn keep_surveying(&mut self, id: NodeId, duration_us: u64) -> Checked {
        for _ in 0..duration_us / SURVEY_INTERVAL_US {
            self.sleep(SURVEY_INTERVAL_US)?;
            self.survey(id)?;
        }
        Ok(())
    }
}
