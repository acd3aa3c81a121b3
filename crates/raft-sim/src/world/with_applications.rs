//! Connects the applications to the world, and checks them at the end of a run.

use raft_core::NodeId;

use super::{Requester, World};
use crate::agenda::{Arrival, Event};
use crate::applications::{Applications, Dispatch, EXPIRY_TIMEOUT_US};
use crate::host::Host;
use crate::invariants::Violation;
use crate::scenario::CONVERGENCE_TIMEOUT_US;

impl World {
    /// Executes the next application event and sends the resulting requests.
    pub(super) fn step_applications(&mut self) {
        let Some(applications) = &mut self.applications else { return };
        for Dispatch { origin, to, ask, delay_us } in applications.step(&mut self.env, &self.hosts)
        {
            let token = self.next_token();
            self.tokens.insert(token, Requester::Application(origin));
            self.record_request(token, &ask);
            self.env.after(delay_us, Event::Arrive(to, Arrival::Ask(token, ask)));
        }
    }

    /// Notifies the applications that a machine has completed a turn.
    pub(super) fn notify_applications(&mut self, at: NodeId) -> Result<(), Violation> {
        match (&mut self.applications, self.hosts.get(&at)) {
            (Some(applications), Some(host)) => applications.on_turn(&mut self.env, host),
            _ => Ok(()),
        }
    }

    /// Replaces the applications after this node has bootstrapped a new cluster.
    pub(super) fn replace_applications(&mut self, initial_member: NodeId) -> Result<(), Violation> {
        if let Some(applications) = self.applications.take() {
            self.applications =
                applications.restart_after_recovery(&mut self.env, initial_member)?;
        }
        Ok(())
    }

    /// Once the applications have stopped making calls, checks that their leases expire and their
    /// watchers see all changes. Then audits the recorded calls.
    pub(super) fn finish_applications(&mut self) -> Result<(), Violation> {
        if self.applications.is_none() {
            return Ok(());
        }
        self.check_expiries()?;
        self.check_convergence()?;
        let lagging =
            |world: &Self| world.applications.as_ref().and_then(Applications::lagging_watcher);
        self.run_until(self.env.now_us + CONVERGENCE_TIMEOUT_US, |world| lagging(world).is_none())?;
        if let Some(description) = lagging(self) {
            return Err(Violation::named("watchers catch up after the faults")(description));
        }
        // A delayed operator request may have added a member in the meantime.
        self.check_convergence()?;
        self.record_keys();
        let Some(applications) = self.applications.take() else { return Ok(()) };
        applications.audit(&mut self.env)
    }

    fn check_expiries(&mut self) -> Result<(), Violation> {
        let leases = |world: &Self| {
            let store = world.hosts.get(&world.leader()?)?.store()?;
            Some(store.lease_count())
        };
        let term = |world: &Self| Some(world.hosts.get(&world.leader()?)?.replica()?.node().term());
        let since_us = self.env.now_us;
        let first_term = term(self);
        let all_expired = |world: &Self| leases(world) == Some(0);
        self.run_until(since_us + EXPIRY_TIMEOUT_US, |world| {
            all_expired(world) || term(world) != first_term
        })?;
        if first_term.is_some() && term(self) == first_term {
            self.record_keys();
            if let Some(applications) = &mut self.applications {
                applications.record_stable(&mut self.env, since_us);
            }
        }
        if self.run_until(since_us + CONVERGENCE_TIMEOUT_US, all_expired)? {
            return Ok(());
        }
        let count = leases(self);
        let seconds = CONVERGENCE_TIMEOUT_US / 1_000_000;
        let description =
            format!("the leader has {count:?} leases after {seconds} s without a renewal");
        Err(Violation::named("abandoned leases end")(description))
    }

    /// Records a read of all application keys on the leader.
    fn record_keys(&mut self) {
        let Some(id) = self.leader() else { return };
        if let Some(applications) = &mut self.applications
            && let Some(store) = self.hosts.get(&id).and_then(Host::store)
        {
            applications.record_keys(&mut self.env, id, store);
        }
    }
}
