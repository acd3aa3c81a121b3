//! Restores any set of nodes from file backups of any age, after the history has been checked.
//!
//! The backups may predate compactions and membership changes. What the cluster must then achieve
//! depends on what is left:
//!
//! * If intact members have all committed entries and the latest term, every invariant applies.
//! * Otherwise writes are lost, but the next leader must have the newest log that any member has.
//! * If the cluster files were restored too, the voters do not know whom to consult. A member that
//!   is ahead of them must then halt instead of serving its old state.

use std::collections::{BTreeMap, BTreeSet};

use raft_core::{Index, LogId, NodeId, RoleName, Token};
use raft_kv::{Answer, Command, Query};
use raft_replica::driver::Operation;
use raft_replica::{Consistency, Outcome, Replica, RequestKind};

use super::World;
use crate::agenda::{Event, Party};
use crate::client::Ask;
use crate::host::{Host, Revert};
use crate::invariants::Violation;
use crate::rng::Rng;
use crate::scenario::{CONVERGENCE_TIMEOUT_US, Fault};
use crate::sometimes::Mark;
use crate::word::Span;

/// The maximum time until a restored node starts, and for which a node is cut off.
const DELAY_MAX_US: u64 = 2_000_000;

/// The time for a request in a healthy cluster.
const REQUEST_US: u64 = 1_000_000;

const KEY: &str = "after the restore";

impl World {
    /// Restores some nodes, if the scenario has backups and no other final phase.
    pub(crate) fn restore_backups(&mut self) -> Result<(), Violation> {
        let scenario = &self.env.scenario;
        if !scenario.has(Fault::Revert)
            || scenario.wipes_initial_members
            || scenario.conditions.is_enabled()
        {
            return Ok(());
        }
        let mut rng = Rng::stream(scenario.seed, "restores");
        self.run_until(self.env.now_us + CONVERGENCE_TIMEOUT_US, |world| {
            !world.has_pending_change() && world.has_converged()
        })?;
        self.leave_a_member_behind(&mut rng)?;

        let restored = self.draw_restores(&mut rng);
        if restored.is_empty() {
            return Ok(());
        }
        let has_old_files = rng.chance(250);
        let newest = self.newest_commit(&restored);
        let loses_state =
            newest < self.env.witness.ledger.commit() || !self.keeps_latest_term(&restored);
        if has_old_files || loses_state {
            self.env.witness.sometimes.hit(Mark::RestoreLostWrites);
            self.env.witness.disable_checks();
        }
        let can_recover = self.can_recover_from(&restored);
        for (&id, &position) in &restored {
            self.restore(id, position, has_old_files, &mut rng);
        }

        if !has_old_files {
            self.check_next_leader(newest, can_recover)?;
        }
        self.run_until(self.env.now_us + 2 * DELAY_MAX_US, |_| false)?;
        self.check_followers_are_current()
    }

    /// Commits a few writes, which one member may miss.
    fn leave_a_member_behind(&mut self, rng: &mut Rng) -> Result<(), Violation> {
        let Some(leader) = self.leader() else { return Ok(()) };
        if rng.chance(500) {
            let members = Vec::from_iter(self.env.witness.ledger.membership().members());
            let lasts = Span(rng.between(0, DELAY_MAX_US));
            self.cut_off(&BTreeSet::from([rng.pick(&members)]), lasts);
        }
        for _ in 0..rng.between(0, 20) {
            self.probe(leader, put("old"), rng.between(0, 100_000));
        }
        self.run_until(self.env.now_us + rng.between(0, 200_000), |_| false).map(drop)
    }

    /// Chooses nodes, and the position of a backup of each.
    fn draw_restores(&self, rng: &mut Rng) -> BTreeMap<NodeId, usize> {
        let membership = self.env.witness.ledger.membership();
        let restores_all_voters = rng.chance(400);
        let mut restored = BTreeMap::new();
        for host in self.hosts.values().filter(|host| host.party == Party::Cluster) {
            let is_chosen =
                (restores_all_voters && membership.is_voter(host.id)) || rng.chance(400);
            if is_chosen && !host.backups().is_empty() {
                restored.insert(host.id, rng.below(host.backups().len()));
            }
        }
        restored
    }

    /// The last committed entry that any member has after the restore.
    fn newest_commit(&self, restored: &BTreeMap<NodeId, usize>) -> Index {
        let ledger = &self.env.witness.ledger;
        let newest_of = |id: NodeId| {
            let disk = match restored.get(&id) {
                Some(&position) => &self.hosts[&id].backups()[position].model,
                None => ledger.disks.get(&id)?,
            };
            let mut committed = ledger.all_committed().iter().map(|known| known.entry.id);
            committed.rfind(|&entry| disk.holds(entry)).map(|entry| entry.index)
        };
        ledger.membership().members().into_iter().filter_map(newest_of).max().unwrap_or_default()
    }

    /// Whether an intact member knows the latest term. Otherwise that term may get a second leader.
    fn keeps_latest_term(&self, restored: &BTreeMap<NodeId, usize>) -> bool {
        let ledger = &self.env.witness.ledger;
        let latest = ledger.disks.values().map(|disk| disk.term).max();
        let is_intact =
            |id: &NodeId| ledger.membership().contains(*id) && !restored.contains_key(id);
        ledger.disks.iter().any(|(id, disk)| is_intact(id) && Some(disk.term) == latest)
    }

    /// Whether the cluster must recover without an operator. That needs a voter that campaigns, and
    /// a member that knows the current disks.
    fn can_recover_from(&self, restored: &BTreeMap<NodeId, usize>) -> bool {
        let current = self.env.witness.ledger.membership();
        let membership_on = |id: &NodeId| match restored.get(id) {
            Some(&position) => &self.hosts[id].backups()[position].membership,
            None => current,
        };
        current.voters.iter().any(|id| membership_on(id).is_voter(*id))
            && current.members().iter().any(|id| membership_on(id) == current)
    }

    fn restore(&mut self, id: NodeId, position: usize, has_old_file: bool, rng: &mut Rng) {
        let backup = &self.hosts[&id].backups()[position];
        let is_outdated = backup.membership != *self.env.witness.ledger.membership();
        self.env.witness.sometimes.add(Mark::RestoredOldMembers, u64::from(is_outdated));
        let listed = has_old_file.then(|| backup.membership.voters.clone());
        self.on_host(id, |host, env| {
            host.revert_to(env, position, Revert::Copy);
            host.set_listed_nodes(listed);
        });
        self.env.after(rng.between(1_000, DELAY_MAX_US), Event::Start(id));
        if rng.chance(300) {
            self.cut_off(&BTreeSet::from([id]), Span(rng.between(0, 2 * DELAY_MAX_US)));
        }
    }

    /// Checks that no node leads without the `newest` committed entry.
    fn check_next_leader(&mut self, newest: Index, can_recover: bool) -> Result<(), Violation> {
        let entry = self.env.witness.ledger.committed(newest).map(|known| known.entry.id);
        let leads_without_it = |world: &Self| {
            world.leaders().find(|&id| entry.is_some_and(|entry| !world.has_entry(id, entry)))
        };
        let settled_us = self.env.now_us + 2 * DELAY_MAX_US;
        let has_recovered = |world: &Self| settled_us < world.env.now_us && world.are_all_serving();
        let timeout_us = if can_recover { CONVERGENCE_TIMEOUT_US } else { DELAY_MAX_US };
        self.run_until(settled_us + timeout_us, |world| {
            leads_without_it(world).is_some() || has_recovered(world)
        })?;
        if let Some(id) = leads_without_it(self) {
            let description =
                format!("{id} leads without entry {newest}; {}", self.describe_nodes());
            return Err(Violation::named("a restore keeps the newest log")(description));
        }
        if can_recover && !has_recovered(self) {
            return Err(Violation::named("restored nodes recover")(self.describe_nodes()));
        }
        Ok(())
    }

    /// Followers can commit an entry before their leader has persisted it.
    fn has_entry(&self, id: NodeId, entry: LogId) -> bool {
        let in_log = self.hosts[&id].replica().and_then(|it| it.node().id_at(entry.index));
        in_log == Some(entry) || self.env.witness.ledger.disks[&id].holds(entry)
    }

    /// Whether there is a leader, and all its members follow it and are not in doubt. A member that
    /// was removed after the backups is in no cluster file, so it may be ahead, and halt.
    fn are_all_serving(&self) -> bool {
        let node = |id| self.hosts.get(&id).and_then(Host::replica).map(Replica::node);
        self.leader().and_then(node).is_some_and(|leader| {
            let members =
                &leader.membership().members() & &self.env.witness.ledger.membership().members();
            members.into_iter().map(node).all(|member| {
                member.is_some_and(|it| it.leader() == Some(leader.id()) && !it.is_in_doubt())
            })
        })
    }

    /// Checks that no follower serves a linearizable read without its leader's latest write.
    fn check_followers_are_current(&mut self) -> Result<(), Violation> {
        let Some(leader) = self.leader() else { return Ok(()) };
        let write = self.probe(leader, put("new"), 0);
        if !matches!(self.await_probe(write)?, Some(Outcome::Applied { .. })) {
            return Ok(());
        }
        let follows = |host: &&Host| {
            host.replica().is_some_and(|replica| replica.node().leader() == Some(leader))
        };
        let followers: Vec<_> = self.hosts.values().filter(follows).map(|host| host.at).collect();
        let current = Answer::Value(Some("new".into())).encode();
        for id in followers {
            let token = self.next_token();
            self.tokens.insert(token, super::Requester::Probe);
            let get = Query::Get { key: KEY.into() }.encode();
            let get = Operation::query(get, Consistency::Linearizable);
            self.on_host(id, |host, env| host.request(env, token, get, None));
            if let Some(Outcome::Read { result, .. }) = self.await_probe(token)?
                && result != current
            {
                let description = format!("{id} served a stale read; {}", self.describe_nodes());
                return Err(Violation::named("a member that is ahead stops serving")(description));
            }
        }
        Ok(())
    }

    fn await_probe(&mut self, token: Token) -> Result<Option<Outcome>, Violation> {
        let deadline_us = self.env.now_us + REQUEST_US;
        self.run_until(deadline_us, |world| world.probe_responses.contains_key(&token))?;
        Ok(self.probe_responses.remove(&token).map(|(_, outcome)| outcome))
    }

    /// The nodes that claim leadership, in any term.
    fn leaders(&self) -> impl Iterator<Item = NodeId> {
        let leads = |host: &&Host| {
            host.party == Party::Cluster
                && host.replica().is_some_and(|it| it.node().role() == RoleName::Leader)
        };
        self.hosts.values().filter(leads).map(|host| host.id)
    }
}

fn put(value: &'static str) -> Ask {
    let command = Command::Put { key: KEY.into(), value: value.into() }.encode();
    Ask::Write(RequestKind::Command { session: None, command })
}
