//! Workload settings for runs in which the store has MVCC revisions.

use raft_core::NodeId;
use raft_replica::{KvStore, StateMachine as _};

use super::Scenario;
use crate::rng::Rng;

/// The maximum number of applications of each type.
pub(super) const APPLICATIONS_MAX: u64 = 16;

/// The applications in a run. By default there are none, and the store stays at state machine
/// version 1.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the settings are independent")]
pub(crate) struct Workload {
    /// Whether the store moves to state machine version 2. Otherwise the other settings have no
    /// effect.
    pub(crate) has_revisions: bool,
    /// Whether the first leader's binary supports this version, so that no upgrade is needed.
    pub(crate) starts_with_revisions: bool,
    /// Whether the MVCC history grows beyond the window that every node must retain.
    pub(crate) has_long_history: bool,
    /// The number of applications that run transactions.
    pub(crate) writers: u64,
    /// The number of applications that watch keys.
    pub(crate) watchers: u64,
    /// The number of applications that hold leases and locks.
    pub(crate) holders: u64,
    /// Whether an application changes user permissions.
    pub(crate) has_users: bool,
}

impl Workload {
    /// Whether a node tells its leader that it has watchers. Only every second node does, so that
    /// both kinds of commit announcement occur.
    pub(crate) fn reports_watchers(self, id: NodeId) -> bool {
        self.watchers > 0 && id.0.is_multiple_of(2)
    }
}

impl Scenario {
    /// Picks the applications. Snapshots contain the history, so these seeds use limits that keep
    /// snapshots cheap. The other seeds keep the smallest chunks and the largest values.
    pub(super) fn draw_workload(&mut self) {
        let mut rng = Rng::stream(self.seed, "workload");
        if !rng.chance(400) {
            return;
        }
        self.workload = Workload {
            has_revisions: true,
            starts_with_revisions: rng.chance(400),
            has_long_history: rng.chance(200),
            writers: rng.between(1, 3),
            watchers: rng.between(1, 3),
            holders: rng.pick(&[0, 2, 3, 3]),
            has_users: Rng::stream(self.seed, "users").chance(400),
        };
        let padding = self.padding.min(100);
        // The quota allows for some application keys and leases, at about 300 bytes each.
        if self.has_quota() {
            let overhead = KvStore::default().item_overhead();
            self.quota = self.keys * (overhead + 8 + padding as u64) + rng.between(500, 5_000);
        }
        self.padding = padding;
        self.think_us = self.think_us.max(10_000);
        let options = &mut self.template;
        options.core.snapshot_chunk_bytes = options.core.snapshot_chunk_bytes.max(2_000);
        if self.workload.has_long_history {
            options.core.snapshot_chunk_bytes = 256 << 10;
            options.segment_bytes = 64 << 10;
            options.snapshot_entries = 200;
            self.quota = u64::MAX;
        }
    }
}
