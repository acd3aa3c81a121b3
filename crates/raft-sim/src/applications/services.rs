//! The services that run alongside a replica: the watchers and the lease clock.

use std::collections::BTreeMap;
use std::time::Duration;

use raft_core::{NodeId, RoleName};
use raft_kv::lease_clock::{EXPIRIES_MAX, LeaseClock};
use raft_kv::request::Revoke;
use raft_kv::watchers::{WatchLimits, Watchers};

use super::is_reachable;
use crate::agenda::{Env, Life};
use crate::host::Host;
use crate::rng::Rng;

/// The tick interval, as in the server.
pub(super) const TICK_INTERVAL_US: u64 = 100_000;

/// The services of one process.
pub(super) struct Services {
    life: Life,
    pub(super) watchers: Watchers,
    /// The watchers' work budget before the store can change again.
    work_budget: usize,
    /// Whether a continuation of this work is scheduled.
    pub(super) will_resume: bool,
    leases: LeaseClock,
    is_loading: bool,
    loads: u64,
}

impl Services {
    /// The services of a machine's process, if it is running. They are recreated for each new
    /// process.
    pub(super) fn for_host<'a>(
        all: &'a mut BTreeMap<NodeId, Self>,
        env: &Env,
        host: &Host,
    ) -> Option<&'a mut Self> {
        if !is_reachable(host) || host.is_paused(env) {
            return None;
        }
        if all.get(&host.id).is_none_or(|services| services.life != host.life()) {
            all.insert(host.id, Self::new(env, host));
        }
        all.get_mut(&host.id)
    }

    /// Picks limits small enough that streams often hit them.
    fn new(env: &Env, host: &Host) -> Self {
        let id = host.id;
        let life = host.life();
        let mut rng = Rng::stream(env.scenario.seed, &format!("services {id} {life}"));
        let limits = WatchLimits {
            stream_bytes_max: rng.pick(&[300, 2_000, 1 << 20]),
            fragment_bytes: rng.pick(&[100, 1 << 20]),
            progress_interval: Duration::from_millis(300),
            ..WatchLimits::default()
        };
        Self {
            life,
            watchers: Watchers::new(limits),
            work_budget: rng.pick(&[2, 10, 1_000]),
            will_resume: false,
            leases: LeaseClock::default(),
            is_loading: false,
            loads: 0,
        }
    }

    /// The number of snapshots that the process has received and loaded.
    pub(super) fn loads(&self) -> u64 {
        self.loads
    }

    pub(super) fn on_turn(&mut self, host: &Host) {
        let was_loading = std::mem::replace(&mut self.is_loading, host.store().is_none());
        self.loads += u64::from(was_loading && !self.is_loading);
    }

    /// Advances the watchers. Returns whether work remains.
    pub(super) fn serve(&mut self, host: &Host) -> bool {
        host.store().is_some_and(|store| self.watchers.advance(store, self.work_budget))
    }

    /// Passes the machine's time to the watchers and the leases. Returns the expiries to propose.
    pub(super) fn tick(&mut self, env: &Env, host: &Host) -> Vec<Revoke> {
        let now = host.time(env);
        self.watchers.tick(now);
        let Some(replica) = host.replica() else { return Vec::new() };
        let Some(store) = host.store() else { return Vec::new() };
        let node = replica.node();
        let expiries_max = if node.role() == RoleName::Leader { EXPIRIES_MAX } else { 0 };
        self.leases.check_for_pause(now);
        self.leases.tick(now, store, node.leader().map(|_| node.term().0), expiries_max)
    }
}
