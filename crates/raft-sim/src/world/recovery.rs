//! Liveness checks after the fault phase. The restored nodes must make progress in bounded time.

use std::collections::BTreeSet;

use raft_core::{Instant, NodeId};

use super::World;
use crate::applications::Applications;
use crate::client::Client;
use crate::contact;
use crate::host::{End, Host};
use crate::invariants::Violation;
use crate::plan::{Act, Planned, Recovery};
use crate::rng::Rng;
use crate::scenario::CONVERGENCE_TIMEOUT_US;
use crate::sometimes::Mark;
use crate::word::Salt;

/// The time within which restored nodes must complete a write and leave every joint configuration.
const RECOVERY_TIMEOUT_US: u64 = 30_000_000;

impl World {
    /// Heals the faults: first for a quorum only, if the plan says so, and then for all nodes.
    pub(super) fn recover(&mut self) -> Result<(), Violation> {
        self.env.faulty = false;
        self.remove_copies();
        if let Recovery::Majority { salt, down } = self.recovery {
            self.heal_quorum(salt, down)?;
            self.check_progress()?;
        }
        self.heal()?;
        self.check_progress()?;
        self.check_convergence()?;
        self.check_repairs()?;
        self.check_convergence()?;
        self.check_roles()?;
        self.check_all_serve()?;
        self.finish_applications()?;
        self.check_priorities()
    }

    /// Heals all faults, but keeps some nodes stopped or partitioned. The rest form a quorum.
    fn heal_quorum(&mut self, Salt(salt): Salt, down: bool) -> Result<(), Violation> {
        let mut rng = Rng::stream(salt, "recovery");
        let mut excluded = BTreeSet::new();
        for id in self.env.scenario.ids() {
            let candidates: BTreeSet<NodeId> = excluded.iter().copied().chain([id]).collect();
            if rng.chance(500) && self.has_quorum_without(&candidates) {
                excluded = candidates;
            }
        }
        self.env
            .witness
            .trace
            .note(self.env.now_us, format_args!("all faults end, except on {excluded:?}"));
        self.env.witness.sometimes.add(Mark::MajorityHealed, u64::from(!excluded.is_empty()));
        self.heal_network();
        if !down {
            let links = self.env.network.crossing(&excluded);
            self.env.network.cut(&links);
        }
        for id in self.env.scenario.ids() {
            let stays_down = down && excluded.contains(&id);
            let healed = self.on_host(id, |host, env| {
                if stays_down && host.replica().is_some() {
                    host.end(env, End::Kill);
                }
                host.switch(!stays_down);
                host.heal();
                host.start(env)
            });
            healed.unwrap_or(Ok(()))?;
        }
        Ok(())
    }

    /// Heals all faults and starts all nodes.
    fn heal(&mut self) -> Result<(), Violation> {
        self.env.witness.trace.note(self.env.now_us, format_args!("all faults end"));
        self.heal_network();
        for id in self.env.scenario.ids() {
            let healed = self.on_host(id, |host, env| {
                host.switch(true);
                host.heal();
                host.start(env)
            });
            healed.unwrap_or(Ok(()))?;
        }
        Ok(())
    }

    fn heal_network(&mut self) {
        self.env.network.heal();
        self.heal_count += 1; // Invalidates the scheduled link repairs.
    }

    /// When the last fault ends. Healing does not speed up the messages queued on a narrow link.
    fn healed_at_us(&self) -> u64 {
        self.env.now_us.max(self.env.network.idle_at_us())
    }

    /// Checks that a write started after recovery completes in time, and that no membership change
    /// is left unfinished.
    fn check_progress(&mut self) -> Result<(), Violation> {
        let write_count = |world: &Self| world.env.witness.sometimes.count(Mark::WriteDone);
        let before = write_count(self);
        let deadline_us = self.healed_at_us() + RECOVERY_TIMEOUT_US;
        // Each client may have started a write before recovery, so the first writes prove nothing.
        let required = before + self.clients.len() as u64 + 1;
        if !self.run_until(deadline_us, |world| required <= write_count(world))? {
            let seconds = RECOVERY_TIMEOUT_US / 1_000_000;
            let description =
                format!("no write succeeded within {seconds} s; {}", self.describe_nodes());
            return Err(Violation::named("writes succeed after the faults")(description));
        }
        if !self.run_until(deadline_us, Self::is_settled)? {
            let seconds = RECOVERY_TIMEOUT_US / 1_000_000;
            let description = format!(
                "a membership change did not complete within {seconds} s; {}",
                self.describe_nodes()
            );
            return Err(Violation::named("joint configurations end")(description));
        }
        Ok(())
    }

    /// Checks that once clients stop, all members converge in time, and every request completes.
    pub(super) fn check_convergence(&mut self) -> Result<(), Violation> {
        self.open = false;
        if let Some(applications) = &mut self.applications {
            applications.close();
        }
        let deadline_us = self.healed_at_us() + CONVERGENCE_TIMEOUT_US;
        let is_quiescent = |world: &Self| world.clients_done() && world.has_converged();
        // A pending membership change may still alter the set of members that must agree.
        let has_pending = |world: &Self| world.env.witness.pending.waiting().next().is_some();
        if self.run_until(deadline_us, |world| is_quiescent(world) && !has_pending(world))? {
            return Ok(());
        }
        if is_quiescent(self) {
            let waiting: Vec<_> = self.env.witness.pending.waiting().take(5).collect();
            let description = format!("{waiting:?} got no response; {}", self.describe_nodes());
            return Err(Violation::named("every request has one outcome")(description));
        }
        let seconds = CONVERGENCE_TIMEOUT_US / 1_000_000;
        let description = format!(
            "the members differ after {seconds} s without faults; {}",
            self.describe_nodes()
        );
        Err(Violation::named("members agree after the faults")(description))
    }

    fn clients_done(&self) -> bool {
        self.clients.iter().all(Client::is_idle)
            && self.applications.iter().all(Applications::is_idle)
    }

    /// Checks that every member has its initial role, unless the operator changes the membership.
    pub(super) fn check_roles(&self) -> Result<(), Violation> {
        let initial = self.env.scenario.bootstrap();
        let current = self.env.witness.ledger.membership();
        let is_change = |planned: &Planned| matches!(planned.act, Act::Wish { .. });
        if self.acts.iter().any(is_change) || current.has_roles_of(initial) {
            return Ok(());
        }
        let description = format!("{initial} has become {current} without an operator");
        Err(Violation::named("readmitted members keep their roles")(description))
    }

    /// Whether all members are running and intact, and have applied their entire logs with the same
    /// result.
    pub(super) fn has_converged(&self) -> bool {
        let ledger = &self.env.witness.ledger;
        let membership = ledger.membership();
        let mut seen_states = BTreeSet::new();
        for id in membership.members() {
            let Some(replica) = self.hosts.get(&id).and_then(Host::replica) else { return false };
            // The ledger may still hold an overwritten membership beyond the end of all logs.
            if ledger.is_lost(membership, id) || self.is_recovering(id) {
                return false;
            }
            let status = replica.status(Instant(0));
            if status.applied != status.last || status.applied < ledger.commit() {
                return false;
            }
            seen_states.insert((status.applied, status.state_hash));
        }
        let is_readmitting =
            membership.records.values().any(|member| contact::wants_vote(&member.contact));
        seen_states.len() == 1 && !is_readmitting && self.is_settled()
    }

    /// A human-readable summary of every node's state.
    pub(super) fn describe_nodes(&self) -> String {
        let show = |(id, host): (&NodeId, &Host)| {
            let Some(replica) = host.replica() else { return format!("{id} is down") };
            let status = replica.status(Instant(0));
            format!(
                "{id} {:?} term {} log {}..{} durable {} commit {} applied {} snapshot {} of {}{}{}",
                status.role,
                status.term,
                status.first,
                status.last,
                status.durable,
                status.commit,
                status.applied,
                status.snapshot,
                status.membership,
                if status.removed { ", removed" } else { "" },
                if host.is_in_doubt() { ", in doubt" } else { "" },
            )
        };
        self.hosts.iter().map(show).collect::<Vec<_>>().join("; ")
    }
}
