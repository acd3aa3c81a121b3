//! The parts of a host that watches and leases need: the store, its history, and the clock.

use std::time::Duration;

use raft_kv::{Store, WINDOW_BYTES};
use raft_replica::Replica;

use super::Host;
use crate::agenda::Env;
use crate::machine::SimStore;
use crate::rng::Rng;
use crate::scenario::Scenario;

impl Host {
    /// The store, if the process is running and not loading a snapshot.
    pub(crate) fn store(&self) -> Option<&Store> {
        let replica = self.replica().filter(|replica| !replica.is_loading())?;
        Some(replica.machine().store())
    }

    /// Reads the machine's monotonic clock.
    pub(crate) fn time(&self, env: &Env) -> Duration {
        Duration::from_micros(self.clock.local(env.now_us).0)
    }

    /// Gives each process different MVCC history limits. If a command wrongly depends on history
    /// older than the window that every node must retain, the replicas then diverge, which exposes
    /// the bug.
    pub(super) fn limit_history(&self, scenario: &Scenario, replica: &mut Replica<SimStore>) {
        let mut rng = Rng::stream(scenario.seed, &format!("history {} {}", self.at, self.life));
        let bytes = rng.pick(&[0, WINDOW_BYTES * 3 / 2, WINDOW_BYTES * 4]);
        replica.set_history_limits(bytes, rng.pick(&[0, 0, WINDOW_BYTES * 5 / 4]));
    }
}
