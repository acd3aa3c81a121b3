//! WAN latency and slow disks. These *conditions* are not faults: they start after the fault phase,
//! and persist until the end of a run.

use raft_core::Config;
use raft_replica::driver::Limits;

use super::Scenario;
use crate::network::JITTER_MAX_US;
use crate::rng::Rng;

/// The write latency of a fast disk, and the delay before the replica is notified.
const FAST_US: u64 = 100;

/// The number of entries between two snapshots while the conditions last.
pub(crate) const SNAPSHOT_ENTRIES: u64 = 30;

/// WAN latency and slow disks. By default, a run has neither.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Conditions {
    /// The latency added to every peer message.
    pub(crate) distance_us: u64,
    /// The latency added to every disk write.
    pub(crate) slowness_us: u64,
}

impl Conditions {
    /// Whether any condition is enabled.
    pub(crate) fn is_enabled(self) -> bool {
        self != Self::default()
    }

    /// The longest round trip between two nodes.
    pub(crate) fn round_trip_us(self) -> u64 {
        2 * (self.distance_us + JITTER_MAX_US)
    }

    /// The maximum time until a write to an idle disk is reported as complete.
    pub(crate) fn sync_us(self) -> u64 {
        self.slowness_us + 2 * FAST_US
    }
}

impl Scenario {
    /// Picks the conditions. The election timeout is at least three round trips. An fsync may take
    /// much longer than an election timeout.
    pub(super) fn draw_conditions(&mut self) {
        let mut rng = Rng::stream(self.seed, "conditions");
        if self.wipes_initial_members || !rng.chance(400) {
            return;
        }
        let election_us = self.election_us();
        let farthest_us = election_us / 6 - JITTER_MAX_US;
        let distance_us = rng.pick(&[farthest_us, farthest_us, farthest_us / 3]);
        let slowness_us = rng.between(election_us / 4, 4 * election_us);
        self.conditions = rng.pick(&[
            Conditions { distance_us, slowness_us: 0 },
            Conditions { distance_us, slowness_us: 0 },
            Conditions { distance_us: 0, slowness_us },
            Conditions { distance_us, slowness_us },
        ]);
    }

    /// Changes the settings so that only the conditions delay a request. Nodes that start from now
    /// on have the default limits of a server, and send snapshots in chunks of this size.
    pub(crate) fn apply_conditions(&mut self, snapshot_chunk_bytes: usize) {
        let slowness_us = self.conditions.slowness_us;
        self.write_us = (slowness_us / 10 * 9, slowness_us + FAST_US);
        self.notice_us = (1, FAST_US);
        self.delay_us = (1, 1);
        self.driver_limits = Limits::default();
        self.buffer_bytes = usize::MAX;
        self.has_memory_peaks = false;
        self.quota = u64::MAX;
        self.template.snapshot_entries = SNAPSHOT_ENTRIES;
        let drawn = &self.template.core;
        self.template.core = Config {
            heartbeat: drawn.heartbeat,
            election_timeout: drawn.election_timeout,
            election_jitter: drawn.election_jitter,
            fast_failover: drawn.fast_failover,
            failover_stagger: drawn.failover_stagger,
            snapshot_chunk_bytes,
            trailing_entries: 0,
            ..Config::new(drawn.cluster, drawn.id, drawn.incarnation)
        };
    }

    /// The interval between a leader's heartbeats, in microseconds.
    pub(crate) fn heartbeat_us(&self) -> u64 {
        u64::try_from(self.template.core.heartbeat.as_micros()).unwrap_or(u64::MAX)
    }
}
