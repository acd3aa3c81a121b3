//! A split-brain check. A majority of the initial members restart with empty disks, while another
//! initial member keeps the data. They must not elect a leader, even if that member is switched
//! off.
//!
//! The cluster may be left without a quorum, so this fault comes after all other checks. By then,
//! the operator may have changed the membership arbitrarily.

use std::collections::BTreeSet;

use raft_core::{NodeId, RoleName};

use super::World;
use crate::agenda::Event;
use crate::host::{End, Host};
use crate::invariants::{Violation, has_quorum};
use crate::rng::Rng;
use crate::sometimes::Mark;
use crate::word::Span;

/// The maximum time until a node starts with its empty disk.
const START_DELAY_MAX_US: u64 = 1_000_000;

/// How long the simulator observes the empty nodes. This is enough for several elections.
const OBSERVATION_PERIOD_US: u64 = 7_000_000;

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
            format_args!("{lost:?} lose their disks, and {survivor} keeps its own"),
        );
        for id in self.env.scenario.ids() {
            // A former member may never have known the lost disks, and would accept the new ones.
            let keeps_running =
                self.env.witness.ledger.membership().contains(id) && rng.chance(300);
            if lost.contains(&id) {
                self.on_host(id, Host::wipe_initial_member);
                self.env.after(rng.between(1_000, START_DELAY_MAX_US), Event::Start(id));
            } else if id != survivor && !keeps_running {
                self.on_host(id, |host, env| host.end(env, End::Kill));
            }
        }
        self.hinder_survivor(survivor, &lost, &mut rng)?;

        // The remaining members may have a quorum. A node that they have readmitted may then lead.
        let commit = self.env.witness.ledger.commit();
        let leader = |world: &Self| {
            let leads_without_data = |id: &&NodeId| {
                world.hosts.get(*id).and_then(Host::replica).is_some_and(|replica| {
                    replica.node().role() == RoleName::Leader
                        && replica.node().last().index <= commit
                })
            };
            lost.iter().find(leads_without_data).copied()
        };
        self.run_until(self.env.now_us + OBSERVATION_PERIOD_US, |world| leader(world).is_some())?;
        let Some(id) = leader(self) else { return Ok(()) };
        let description = format!("{id} leads with an empty disk, while {survivor} has the data");
        Err(Violation::named("empty nodes form no second cluster")(description))
    }

    /// Chooses an initial voter that keeps its disk, and a majority of the initial voters without
    /// it.
    fn draw_wiped_members(&self, rng: &mut Rng) -> Option<(NodeId, BTreeSet<NodeId>)> {
        let initial_members = self.env.scenario.bootstrap();
        let members = self.env.witness.ledger.membership();
        let remaining: Vec<NodeId> =
            initial_members.voters.intersection(&members.members()).copied().collect();
        if remaining.is_empty() {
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

    /// Delays the survivor's responses in one of several ways, or switches it off.
    fn hinder_survivor(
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
        let lasts_us = rng.between(0, OBSERVATION_PERIOD_US);
        let until_us = self.env.now_us + lasts_us;
        match rng.below(8) {
            0 => self.env.network.clog(survivor, until_us),
            1 => drop(self.on_host(survivor, |host, env| host.pause(env, lasts_us))),
            2 => self.cut_off(&BTreeSet::from([survivor]), Span(lasts_us)),
            3 => self.cut(lost.iter().map(|&id| (survivor, id)).collect(), Span(lasts_us)),
            4 => drop(self.on_host(survivor, |host, _| host.stall(until_us))),
            _ => self.crash(survivor, End::Power, Span(OBSERVATION_PERIOD_US)),
        }
        Ok(())
    }
}
