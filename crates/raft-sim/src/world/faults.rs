//! Fault injection: executes the plan's actions.

use std::collections::BTreeSet;

use raft_core::{NodeId, RoleName};

use super::World;
use crate::agenda::{Arrival, Event, Party};
use crate::host::{End, Host};
use crate::invariants::Violation;
use crate::network::Path;
use crate::plan::{Act, Who};
use crate::rng::Rng;
use crate::sometimes::Mark;
use crate::word::{Salt, Span};

impl World {
    /// Executes an action, to the extent currently possible.
    pub(super) fn act(&mut self, act: Act) -> Result<(), Violation> {
        self.env.witness.trace.note(self.env.now_us, format_args!("act: {act}"));
        match act {
            Act::Wish { kind, salt } => {
                self.reseed_operator(salt);
                self.request_random_change(kind);
            }
            Act::Lead { salt } => {
                self.reseed_operator(salt);
                self.request_transfer();
            }
            Act::Upgrade { salt } => {
                self.reseed_operator(salt);
                self.request_upgrade();
            }
            Act::PutAway { salt } => {
                self.reseed_operator(salt);
                self.power_off_non_member();
            }
            Act::AllDown { salt: Salt(salt) } => self.crash_all(&mut Rng::stream(salt, "end")),
            Act::MoveAll { down } => {
                self.move_directories(&self.running().into_iter().collect(), down);
            }
            Act::Partition { side, lasts } => self.cut_off(&side, lasts),
            Act::Cut { from, to, lasts } => {
                if let Some(from) = self.resolve_target(from)
                    && let Some(to) = self.resolve_target(to)
                {
                    self.env.witness.sometimes.hit(Mark::CutOneWay);
                    self.cut(vec![(from, to)], lasts);
                }
            }
            Act::FalseHint { told, of } => {
                if let Some(told) = self.resolve_target(told)
                    && let Some(of) = self.resolve_target(of)
                    && told != of
                {
                    self.env.witness.sometimes.hit(Mark::FalseHint);
                    self.env.after(0, Event::Arrive(told, Arrival::PeerDown(of)));
                }
            }
            Act::Power { who, .. }
            | Act::Kill { who, .. }
            | Act::Fuse { who, .. }
            | Act::SyncError { who, .. }
            | Act::WriteError { who, .. }
            | Act::ReadError { who, .. }
            | Act::Full { who, .. }
            | Act::Rot { who, .. }
            | Act::DiskLost { who, .. }
            | Act::Replace { who }
            | Act::Backup { who }
            | Act::Revert { who, .. }
            | Act::Move { who, .. }
            | Act::Pause { who, .. }
            | Act::CutOff { who, .. }
            | Act::Clog { who, .. }
            | Act::Slow { who, .. }
            | Act::Copy { who, .. }
            | Act::FoundAnew { who, .. }
            | Act::Stall { who, .. } => {
                if let Some(id) = self.resolve_target(who) {
                    return self.act_on_node(id, &act);
                }
            }
        }
        Ok(())
    }

    /// Executes an action that targets a single node.
    fn act_on_node(&mut self, id: NodeId, act: &Act) -> Result<(), Violation> {
        let now_us = self.env.now_us;
        let Some(host) = self.hosts.get_mut(&id) else { return Ok(()) };
        match *act {
            Act::Power { down, .. } => self.crash(id, End::Power, down),
            Act::Kill { down, .. } => self.crash(id, End::Kill, down),
            Act::Fuse { changes, .. } => host.disk().light_fuse(changes),
            Act::SyncError { stays, .. } => host.disk().fail_next_sync(stays),
            Act::WriteError { after, .. } => host.disk().fail_change(after),
            Act::ReadError { after, .. } => host.fail_read(after),
            Act::Full { room, lasts, .. } => {
                host.disk().limit(Some(room));
                self.env.after(lasts.0, Event::Free(id));
            }
            Act::Rot { salt: Salt(salt), .. } => return self.rot(id, salt),
            Act::DiskLost { down, .. } => self.lose_disk(id, down),
            Act::Replace { .. } => self.due_replacements.push_back(id),
            Act::Backup { .. } => drop(self.on_host(id, Host::back_up)),
            Act::Revert { kind, down, .. } => self.revert(id, kind, down),
            Act::Move { down, .. } => self.move_directories(&BTreeSet::from([id]), down),
            Act::Pause { lasts, .. } => {
                self.env.witness.sometimes.hit(Mark::Paused);
                let deposed = host.pause(&self.env, lasts.0);
                self.env.witness.sometimes.add(Mark::LeaderPaused, u64::from(deposed));
            }
            Act::CutOff { lasts, .. } => self.cut_off(&BTreeSet::from([id]), lasts),
            Act::Clog { lasts, .. } => self.env.network.clog(id, now_us + lasts.0),
            Act::Slow { times, lasts, .. } => {
                host.slow_down(times);
                self.env.after(lasts.0, Event::Hasten(id));
            }
            Act::Stall { lasts, .. } => host.stall(now_us + lasts.0),
            Act::Copy { down, lasts, .. } => self.copy_disk(id, down, lasts),
            Act::FoundAnew { salt, .. } => return self.force_new_cluster(id, salt),
            Act::AllDown { .. }
            | Act::MoveAll { .. }
            | Act::Partition { .. }
            | Act::Cut { .. }
            | Act::FalseHint { .. }
            | Act::Wish { .. }
            | Act::Lead { .. }
            | Act::Upgrade { .. }
            | Act::PutAway { .. } => (),
        }
        Ok(())
    }

    /// The target of an action, if that machine is powered on.
    fn resolve_target(&self, who: Who) -> Option<NodeId> {
        let id = match who {
            Who::Leader => self.leader()?,
            Who::Node(id) => id,
        };
        self.hosts.get(&id).filter(|host| host.is_on()).map(|host| host.id)
    }

    fn crash_all(&mut self, rng: &mut Rng) {
        self.env.witness.sometimes.hit(Mark::AllDown);
        for id in self.running() {
            let mode = rng.pick(&[End::Power, End::Kill]);
            self.crash(id, mode, Span(rng.between(1_000, 1_500_000)));
        }
    }

    pub(super) fn crash(&mut self, id: NodeId, mode: End, down: Span) {
        self.on_host(id, |host, env| {
            if host.replica().is_some() {
                host.end(env, mode);
                env.after(down.0, Event::Start(id));
            }
        });
    }

    /// Partitions these nodes from all others.
    pub(super) fn cut_off(&mut self, side: &BTreeSet<NodeId>, lasts: Span) {
        self.env.witness.sometimes.hit(Mark::Partitioned);
        let links = self.env.network.crossing(side);
        self.cut(links, lasts);
    }

    pub(super) fn cut(&mut self, links: Vec<Path>, lasts: Span) {
        self.env.network.cut(&links);
        self.env.after(lasts.0, Event::Mend(self.heal_count, links));
    }

    /// The node that claims leadership in the highest term.
    pub(super) fn leader(&self) -> Option<NodeId> {
        let leadership = |host: &Host| {
            let node = host.replica()?.node();
            (node.role() == RoleName::Leader).then(|| (node.term(), host.id))
        };
        let in_cluster = self.hosts.values().filter(|host| host.party == Party::Cluster);
        in_cluster.filter_map(leadership).max().map(|(_, id)| id)
    }

    /// The machines that are powered on.
    fn running(&self) -> Vec<NodeId> {
        self.hosts.values().filter(|host| host.is_on()).map(|host| host.at).collect()
    }
}
