//! Overload control: samples of the process go in, and capacity and actions come out.
//!
//! [`super::pacing`] works from the replica's estimates, so backpressure starts early and evenly.
//! [`super::pressure`] works from the kernel's accounting, and acts when the estimates fall short.

use raft_core::{Instant, NodeId};

use super::gauge::ProcessLimit;
use super::pressure::Activity;
use super::{Driver, Environment};
use crate::{DiskBudget, DiskShare, MemoryUse, PressureLevel, StateMachine};

/// A node's memory limits, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemoryLimits {
    /// The replica's budget.
    pub replica: u64,
    /// The limit for the state.
    pub quota: u64,
    /// The disk space, which further limits the state, the saved history and the log.
    pub disk: DiskShare,
    /// The limit for in-flight large writes, and for held appends.
    pub buffer: usize,
    /// The limit at which the kernel kills the process. `None` if other code shares the process:
    /// the node cannot free that memory, so it never sheds load.
    pub process: Option<u64>,
}

/// The memory usage after a turn, and what the rest of the process must do about it.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the conditions are independent")]
pub struct MemoryReport {
    pub usage: MemoryUse,
    /// The disk space that limits this node's quota. On a leader, it depends on all voters.
    pub disk: DiskBudget,
    /// The node whose disk that is.
    pub disk_node: Option<NodeId>,
    /// Whether this leader rejects writes because a disk is full, regardless of the quota.
    pub is_out_of_space: bool,
    pub level: PressureLevel,
    /// Whether the snapshot worker must stop pausing, because writes or a peer are waiting for it.
    pub is_snapshot_urgent: bool,
    /// Whether the replica is freeing its state to load a snapshot, or is about to.
    pub replaces_state: bool,
    pub(super) limit: ProcessLimit,
    pub(super) is_fragmented: bool,
    /// Whether the escalation has reached its last stage in this turn.
    pub(super) is_exhausted: bool,
}

/// The available memory, in bytes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Capacity {
    /// How much small writes, or a leader's entries, may add to the replica.
    pub(super) small_writes: u64,
    /// How much large writes may add to the replica.
    pub(super) large_writes: u64,
    /// See [`MemoryLimits::buffer`].
    pub(super) buffer: usize,
}

impl MemoryLimits {
    pub const UNLIMITED: Self = Self {
        replica: u64::MAX,
        quota: u64::MAX,
        disk: DiskShare::UNLIMITED,
        buffer: usize::MAX,
        process: None,
    };

    /// The process may use twice the replica's budget, or more if the state needs it.
    fn process_limit(self, state: u64) -> ProcessLimit {
        let needed = self.replica.max(state / 3 * 4).saturating_mul(2);
        let bytes = self.process.map_or(needed, |max| needed.min(max));
        ProcessLimit { bytes, is_enforced: self.process.is_some() }
    }
}

impl<S: StateMachine> Driver<S> {
    /// Sets the memory limits, which can change at any time.
    pub fn set_memory_limits(&mut self, limits: MemoryLimits) {
        if self.memory_limits != limits {
            self.memory_limits = limits;
            self.replica.set_memory_budget(limits.replica);
            self.replica.limit_results((limits.buffer / 4).min(self.limits.result_bytes));
            self.limit_to_disk();
            self.pacer.record_usage(self.replica.memory_use(), self.replica.capacity());
        }
    }

    /// The capacity for new entries.
    pub(super) fn capacity(&mut self, env: &impl Environment<S>) -> Capacity {
        self.pacer.record_progress(env.snapshot_bytes_written());
        Capacity {
            small_writes: self.pacer.small_write_capacity(),
            large_writes: self.pacer.large_write_capacity(),
            buffer: self.memory_limits.buffer,
        }
    }

    /// Tells the replica how far it must degrade.
    pub(super) fn update_pressure(&mut self, now: Instant, env: &impl Environment<S>) {
        self.pacer.record_progress(env.snapshot_bytes_written());
        let usage = self.pacer.usage();
        let limit = self.memory_limits.process_limit(usage.state);
        let is_busy = self.pacer.is_building() || self.replica.is_loading();
        self.pressure.advance(now, env.process_memory(), limit, Activity { usage, is_busy });
        self.replica.set_pressure(self.pressure.level());
    }

    /// Records the replica's usage at the end of a turn.
    pub(super) fn report_memory(&mut self) -> MemoryReport {
        let usage = self.replica.memory_use();
        self.pacer.record_usage(usage, self.replica.capacity_at(usage));
        let level = self.pressure.level();
        let is_loading = self.replica.is_loading();
        if is_loading {
            self.pressure.fragmentation.record_loading();
        }
        // On a full disk, a reload can wait indefinitely for its snapshot.
        let reloads_soon = level == PressureLevel::Reload && self.pacer.is_building();
        let blocks_peer = self.pacer.is_building() && self.replica.node().peer_needs_new_snapshot();
        MemoryReport {
            usage,
            disk: self.disk_sizes.cluster,
            disk_node: self.disk_sizes.limiting_voter,
            is_out_of_space: self.replica.accepts_only_deletions(),
            level,
            is_snapshot_urgent: blocks_peer || self.pacer.is_snapshot_urgent(),
            replaces_state: is_loading || reloads_soon,
            limit: self.memory_limits.process_limit(usage.state),
            is_fragmented: self.pressure.fragmentation.is_suspected(),
            is_exhausted: self.pressure.has_just_run_out(),
        }
    }
}
