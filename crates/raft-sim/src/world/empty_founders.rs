//! A split-brain check. A majority of the initial members restart with empty disks, while another
//! initial member keeps running with the data. They must not elect a leader.
//!
//! The cluster may be left without a quorum, so this fault comes after all other checks. By then,
//! the operator may have changed the membership arbitrarily.

use std::collections::{BTreeMap, BTreeSet};

use raft_core::{NodeId, RoleName};
use raft_replica::{Reachability, Replica};

use super::World;
use crate::agenda::Event;
use crate::host::{End, Host};
use crate::invariants::{Violation, has_quorum};
use crate::rng::Rng;
use crate::sometimes::Mark;
use crate::word::Span;

/// The maximum time until a node starts with its empty disk.
const START_DELAY_MAX_US: u64 = 1_000_000;

/// The maximum time for which the survivor is unreachable. An empty node waits 5 s for a silent
/// member, but by its own clock, which may be fast.
const UNREACHABLE_MAX_US: u64 = 3_500_000;

/// How long the simulator observes the empty nodes. This exceeds their wait for a silent member.
const OBSERVATION_PERIOD_US: u64 = 9_000_000;

impl World {
    /// Replaces the disks of a majority of the initial members, if the scenario has this fault.
    pub(crate) fn wipe_initial_members(&mut self) -> Result<(), Violation> {
        if !self.env.scenario.wipes_initial_members {
            return Ok(());
        }
        let mut rng = Rng::stream(self.env.scenario.seed, "empty founders");
        let Some((survivor, lost)) = self.draw_wiped_members(&mut rng) else { return Ok(()) };
        self.env.witness.sometimes.add(Mark::DiskLost, lost.len() as u64);
        self.env.witness.trace.note(
            self.env.now_us,
            format_args!("{lost:?} lose their disks, and {survivor} keeps running"),
        );
        for id in self.env.scenario.ids() {
            // A former member may never have known the lost disks, and would accept the new ones.
            let keeps_running =
                self.env.witness.ledger.membership().contains(id) && rng.chance(300);
            if lost.contains(&id) {
                self.on_host(id, Host::wipe_founder);
                self.env.after(rng.between(1_000, START_DELAY_MAX_US), Event::Start(id));
            } else if id != survivor && !keeps_running {
                self.on_host(id, |host, env| host.end(env, End::Kill));
            }
        }
        self.delay_survivor(survivor, &lost, &mut rng)?;

        let leader = |world: &Self| {
            let is_leader = |id: &&NodeId| {
                let replica = world.hosts.get(*id).and_then(Host::replica);
                replica.is_some_and(|replica| replica.node().role() == RoleName::Leader)
            };
            lost.iter().find(is_leader).copied()
        };
        self.run_until(self.env.now_us + OBSERVATION_PERIOD_US, |world| leader(world).is_some())?;
        let Some(id) = leader(self) else { return Ok(()) };
        let description = format!("{id} leads with an empty disk, while {survivor} has the data");
        Err(Violation::named("empty nodes form no second cluster")(description))
    }

    /// Chooses a member that keeps its disk, and a majority of the initial members without it.
    fn draw_wiped_members(&self, rng: &mut Rng) -> Option<(NodeId, BTreeSet<NodeId>)> {
        let initial_members = self.env.scenario.bootstrap();
        let members = self.env.witness.ledger.membership();
        let remaining: Vec<NodeId> =
            initial_members.members().intersection(&members.members()).copied().collect();
        // A sole initial voter becomes leader without consulting anyone: a real cluster file has no
        // learners.
        if remaining.is_empty() || initial_members.voters.len() < 2 {
            return None;
        }
        let survivor = rng.pick(&remaining);
        let mut lost = initial_members.voters.clone();
        lost.remove(&survivor);
        for id in lost.clone() {
            if rng.chance(500)
                && has_quorum(initial_members, |voter| voter != id && lost.contains(&voter))
            {
                lost.remove(&id);
            }
        }
        let is_known = |&id: &NodeId| !members.contains(id) || self.is_disk_known(id);
        let is_eligible =
            has_quorum(initial_members, |id| lost.contains(&id)) && lost.iter().all(is_known);
        is_eligible.then_some((survivor, lost))
    }

    /// Delays the survivor's responses in one of several ways.
    fn delay_survivor(
        &mut self,
        survivor: NodeId,
        lost: &BTreeSet<NodeId>,
        rng: &mut Rng,
    ) -> Result<(), Violation> {
        if rng.chance(300) {
            // After a restart, the survivor does not know that its configuration is committed.
            self.on_host(survivor, |host, env| host.end(env, End::Kill));
            self.try_on_host(survivor, Host::start)?;
        }
        let unreachable_us = rng.between(0, UNREACHABLE_MAX_US);
        // A survivor that accepts connections may stay silent indefinitely.
        let unresponsive_us =
            if self.reports_reachability() { OBSERVATION_PERIOD_US } else { unreachable_us };
        let now_us = self.env.now_us;
        match rng.between(0, 4) {
            0 => self.env.network.clog(survivor, now_us + unreachable_us),
            1 => drop(self.on_host(survivor, |host, env| host.pause(env, unresponsive_us))),
            2 => self.cut_off(&BTreeSet::from([survivor]), Span(unreachable_us)),
            3 => self.cut(lost.iter().map(|&id| (survivor, id)).collect(), Span(unresponsive_us)),
            _ => drop(self.on_host(survivor, |host, _| host.stall(now_us + unresponsive_us))),
        }
        Ok(())
    }

    /// Tells a node with an empty log which of its peers accept or refuse connections.
    pub(super) fn report_reachability(&mut self, at: NodeId) {
        let replica = self.hosts.get(&at).and_then(Host::replica);
        if !replica.is_some_and(Replica::is_bootstrapping) || !self.reports_reachability() {
            return;
        }
        let reachability_of = |(&id, peer): (&NodeId, &Host)| {
            let reachability = match peer.replica() {
                _ if self.env.network.is_cut(at, id) => Reachability::Unknown,
                Some(_) if peer.is_paused(&self.env) => Reachability::Silent,
                Some(_) => Reachability::Connected,
                None => Reachability::Refused,
            };
            (id, reachability)
        };
        let peers: BTreeMap<NodeId, Reachability> =
            self.hosts.iter().map(reachability_of).collect();
        self.on_host(at, |host, _| host.note_reachability(&peers));
    }

    /// Whether drivers report connection state to their replicas in this scenario.
    fn reports_reachability(&self) -> bool {
        self.env.scenario.hints_permille > 0
    }
}
