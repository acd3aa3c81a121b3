//! The memory budget: divides the process's memory limit, and paces writes during snapshots.
//!
//! | share of the limit | use |
//! |---|---|
//! | 1/3 | the state, up to the quota |
//! | 1/6 | the log, and old data pinned by a running snapshot |
//! | 1/16 each | in-flight requests, partial messages, unread responses, connections |
//! | 1/32 each | small requests, watches |
//! | 6/32 | everything else |
//!
//! Any quota that the state does not use goes to the log's share, up to a quarter of which holds
//! the MVCC history. "Everything else" covers other streams (up to 1/16), the binary, peer
//! messages, large etcd API responses (up to 1/8), and fragmentation.
//!
//! The state and log shares together form the replica's budget, `storage.memory`. The replica
//! reports its remaining capacity. This module spreads that capacity over the duration of a
//! snapshot, so that writes slow down evenly instead of stalling.
//!
//! The shares are estimates, and together they could exceed the limit. The [`MemoryGauge`] prevents
//! that.
//!
//! The limit can change at run time, so components never cache their share. They query the budget
//! on each use, or hold a [`Limit`].

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use raft_api::cluster::{ClusterSpec, NodeConfig};
use raft_console::units::ByteSize;
use raft_core::NodeId;
use raft_replica::{MemoryUse, PressureLevel, Replica, StateMachine};
use raft_rpc::Limit;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::allowance::{LimitPolicy, ResolvedLimits, nodes_on_host};
use super::available::SystemMemory;
use super::gauge::{MemoryGauge, ReplicaLoad};

/// How often the memory limit is polled.
const LIMIT_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The per-connection memory overhead, excluding messages.
const CONNECTION_BYTES: usize = 32 << 10;

/// The minimum number of bytes written per snapshot step.
const STEP_BYTES: u64 = 1 << 20;

/// A conservative ratio of in-memory to serialised per-item overhead, used to estimate a snapshot's
/// size. If the estimate were too low, writes would stall before the snapshot completed.
const SNAPSHOT_OVERHEAD_DIVISOR: u64 = 8;

/// A snapshot is written at least this many times as fast as the log grows.
const SNAPSHOT_SPEED_FACTOR: u64 = 2;

/// How many bytes the log may grow before it is paced against the snapshot.
const UNPACED_BYTES: u64 = 64 << 20;

/// The maximum capacity reserved for small writes, so that large writes cannot starve them.
const SMALL_WRITE_RESERVE_MAX: u64 = 16 << 20;

/// Limits each type of client buffer to an eighth of the budget.
const BUFFER_DIVISOR: u64 = 8;

/// Hysteresis for the quota alarm: a margin of 1% of the quota. The alarm is raised once less than
/// the margin is free, and cleared once the state has shrunk by the margin.
const QUOTA_MARGIN_DIVISOR: u64 = 100;

/// The maximum total size of the results produced in one iteration of the event loop.
const RESULTS_MAX: usize = 8 << 20;

/// The node's memory budget and current usage.
///
/// The event loop publishes the replica's usage. The snapshot thread runs one job at a time, such
/// as building, loading or deleting a snapshot, and publishes that job's progress.
#[derive(Debug, Default)]
pub(crate) struct MemoryBudget {
    rule: LimitPolicy,
    /// The current [`ResolvedLimits`].
    process_max: AtomicU64,
    bytes: AtomicU64,
    quota: AtomicU64,
    /// Whether these limits have yet to be applied to the replica.
    has_new_limits: AtomicBool,
    pub(crate) gauge: MemoryGauge,
    /// Whether the node and its store account for all of the process's memory.
    owns_process: bool,
    /// The quota at the last alarm check.
    checked_quota: AtomicU64,
    /// The largest state size recorded by the current quota alarm, or 0 if no alarm is raised.
    state_bytes_at_alarm: AtomicU64,
    data: AtomicU64,
    state: AtomicU64,
    history: AtomicU64,
    log: AtomicU64,
    /// The log size including evicted entries, which paces snapshots.
    whole_log: AtomicU64,
    snapshot: AtomicU64,
    /// The number of bytes by which the replica may grow.
    free: AtomicU64,
    /// The log size and the large-write capacity when the current snapshot job started.
    log_before: AtomicU64,
    free_before: AtomicU64,
    /// The number of bytes that the current snapshot job has written.
    written: AtomicU64,
    is_building: AtomicBool,
    /// Whether writes are waiting for the current snapshot.
    is_blocking_writes: AtomicBool,
    snapshot_needs_space: AtomicBool,
}

fn get(number: &AtomicU64) -> u64 {
    number.load(Ordering::Relaxed)
}

fn set(number: &AtomicU64, value: u64) {
    number.store(value, Ordering::Relaxed);
}

impl MemoryBudget {
    /// Creates a fixed budget of `bytes` bytes, with a quota for the state.
    #[cfg(test)]
    pub(crate) fn new(bytes: u64, quota: u64) -> Self {
        Self { bytes: bytes.into(), quota: quota.into(), free: bytes.into(), ..Self::default() }
    }

    /// Returns the node's budget, from the cluster file or from the memory that the process may
    /// use.
    pub(crate) fn from_config(config: &ClusterSpec, node: &NodeConfig) -> Self {
        let rule = LimitPolicy {
            settings: config.memory_limits,
            nodes_on_host: nodes_on_host(config, node),
        };
        let allowance = rule.apply(SystemMemory::read_or_host_total());
        allowance.warn_about_quota(node.id);
        let budget = Self { rule, free: allowance.budget.into(), ..Self::default() };
        budget.set_allowance(allowance);
        budget
    }

    /// Makes the gauge enforce the process limit if `owns_process` is true. The node cannot free
    /// memory held by a custom state machine or an embedding application.
    pub(crate) fn with_owns_process(self, owns_process: bool) -> Self {
        Self { owns_process, ..self }
    }

    /// Tracks changes to the process's memory limit. Never returns.
    pub(crate) async fn watch_limit(self: Arc<Self>, node: NodeId) {
        loop {
            sleep(LIMIT_POLL_INTERVAL).await;
            // These reads block while the kernel is modifying any cgroup.
            if let Ok(Ok(available)) = spawn_blocking(SystemMemory::read).await {
                self.update_available(node, available);
            }
        }
    }

    fn update_available(&self, node: NodeId, available: SystemMemory) {
        let allowance = self.rule.apply(available);
        // All other values are derived from these two.
        if (allowance.process, allowance.budget) == (get(&self.process_max), self.bytes()) {
            return;
        }
        self.set_allowance(allowance);
        let in_whole_kib = |bytes: u64| ByteSize(bytes >> 10 << 10);
        let limit = in_whole_kib(allowance.process);
        let memory = in_whole_kib(allowance.budget);
        let quota = in_whole_kib(allowance.quota);
        tracing::info!(%node, %limit, %memory, %quota, "the process memory limit has changed");
        allowance.warn_about_quota(node);
    }

    fn set_allowance(&self, allowance: ResolvedLimits) {
        set(&self.process_max, allowance.process);
        set(&self.bytes, allowance.budget);
        set(&self.quota, allowance.quota);
        self.has_new_limits.store(true, Ordering::Release);
    }

    /// The replica's memory limit, in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        get(&self.bytes)
    }

    /// The maximum state size, in bytes.
    pub(crate) fn quota(&self) -> u64 {
        get(&self.quota)
    }

    /// The current limit for each type of client buffer.
    pub(crate) fn buffer_bytes_max(&self) -> usize {
        usize::try_from(self.bytes() / BUFFER_DIVISOR).unwrap_or(usize::MAX)
    }

    /// [`MemoryBudget::buffer_bytes_max`] as a live limit that a component can hold on to.
    pub(crate) fn buffer_limit(self: &Arc<Self>) -> Limit {
        let budget = Arc::clone(self);
        Limit::new(move || budget.buffer_bytes_max())
    }

    /// How many client connections fit in memory, capped at the descriptor limit `max`.
    pub(crate) fn connection_limit(self: &Arc<Self>, max: usize) -> Limit {
        self.buffer_limit().map(move |bytes| (bytes / CONNECTION_BYTES).min(max).max(1))
    }

    /// Sets a replica's initial limits.
    pub(crate) fn init_limits<S: StateMachine>(&self, replica: &mut Replica<S>) {
        self.set_limits(replica);
        self.publish(&replica.memory_use(), replica.capacity());
    }

    /// Applies changed limits to the replica, and tells it how to respond to memory pressure.
    pub(crate) fn begin_turn<S: StateMachine>(&self, replica: &mut Replica<S>) {
        if self.has_new_limits.swap(false, Ordering::Acquire) {
            self.set_limits(replica);
        }
        replica.set_pressure(self.relief(replica.is_loading()));
    }

    fn set_limits<S: StateMachine>(&self, replica: &mut Replica<S>) {
        replica.set_memory_budget(self.bytes());
        replica.set_quota(self.quota());
        replica.limit_results((self.buffer_bytes_max() / 4).min(RESULTS_MAX));
    }

    /// Samples process memory usage, and returns what the replica must do to reduce it. The process
    /// may use twice the budget, or more if the state needs it.
    fn relief(&self, is_loading: bool) -> PressureLevel {
        let needed = self.bytes().max(get(&self.state) / 3 * 4).saturating_mul(2);
        let limit = if self.owns_process { needed.min(get(&self.process_max)) } else { needed };
        self.gauge.set_limit(limit, self.owns_process);
        let mut estimates = MemoryUse::default();
        [estimates.state, estimates.log, estimates.snapshot] = self.usage();
        estimates.history = self.history();
        self.gauge.relief(ReplicaLoad { estimates, is_building: self.is_building(), is_loading })
    }

    /// Publishes the replica's memory usage and remaining capacity.
    pub(crate) fn publish(&self, used: &MemoryUse, capacity: u64) {
        set(&self.data, used.data);
        set(&self.state, used.state);
        set(&self.history, used.history);
        set(&self.log, used.log);
        set(&self.whole_log, used.log + used.evicted);
        set(&self.snapshot, used.snapshot);
        set(&self.free, capacity);
    }

    /// Raises or clears the quota alarm. Log replay passes through stale states, so the alarm is
    /// raised only once all entries are applied (`has_applied_all`).
    pub(crate) fn check_quota(&self, has_applied_all: bool) {
        let state = get(&self.state);
        let state_bytes_at_alarm = get(&self.state_bytes_at_alarm);
        let quota = self.quota();
        let margin = quota / QUOTA_MARGIN_DIVISOR;
        let has_grown = self.checked_quota.swap(quota, Ordering::Relaxed) < quota;
        if quota - margin < state {
            if has_applied_all {
                self.raise_quota_alarm();
            }
        } else if state_bytes_at_alarm != 0 && (has_grown || state + margin < state_bytes_at_alarm)
        {
            set(&self.state_bytes_at_alarm, 0);
            tracing::info!("the quota is no longer full");
        }
    }

    /// Raises the quota alarm, because the state is near the quota or a write was rejected. Does
    /// nothing until the state exceeds half the quota: before that, a rejection does not indicate a
    /// full store.
    pub(crate) fn raise_quota_alarm(&self) {
        let state = get(&self.state);
        if state <= self.quota() / 2 {
            return;
        }
        let was_full = self.state_bytes_at_alarm.fetch_max(state, Ordering::Relaxed) != 0;
        if !was_full {
            let state = ByteSize(state);
            let quota = ByteSize(self.quota());
            tracing::warn!(%state, %quota, "the quota is full, so the leader is rejecting writes that need space: delete \
                 keys, or increase the nodes' memory and quota");
        }
    }

    /// Whether the quota alarm is raised.
    pub(crate) fn is_quota_full(&self) -> bool {
        get(&self.state_bytes_at_alarm) != 0
    }

    /// The size of the state machine's data, in bytes.
    pub(crate) fn data(&self) -> u64 {
        get(&self.data)
    }

    /// The history size, in bytes.
    pub(crate) fn history(&self) -> u64 {
        get(&self.history)
    }

    /// The sizes of the state, the log, and the data pinned by a running snapshot, in bytes.
    pub(crate) fn usage(&self) -> [u64; 3] {
        [get(&self.state), get(&self.log), get(&self.snapshot)]
    }

    /// The current capacity for small writes, in bytes.
    pub(crate) fn small_write_capacity(&self) -> u64 {
        self.capacity_beyond_reserve(0)
    }

    /// Like [`Self::small_write_capacity`], but for large writes, which must leave a reserve for
    /// small ones.
    pub(crate) fn large_write_capacity(&self) -> u64 {
        self.capacity_beyond_reserve(self.small_write_reserve())
    }

    fn capacity_beyond_reserve(&self, reserve: u64) -> u64 {
        if !self.is_building() {
            return get(&self.free).saturating_sub(reserve);
        }
        // A quarter of the capacity is available immediately, and the rest as the snapshot
        // progresses.
        let free = get(&self.free).saturating_sub(self.withheld_capacity() / 4 * 3);
        let allowed_log_growth =
            UNPACED_BYTES + self.small_write_reserve() + get(&self.written) / SNAPSHOT_SPEED_FACTOR;
        let capacity =
            free.min(allowed_log_growth.saturating_sub(self.log_growth())).saturating_sub(reserve);
        if capacity == 0 {
            self.is_blocking_writes.store(true, Ordering::Relaxed);
        }
        capacity
    }

    fn small_write_reserve(&self) -> u64 {
        (self.bytes() / 32).min(SMALL_WRITE_RESERVE_MAX)
    }

    /// The share of the initial capacity withheld for the unwritten part of the snapshot.
    fn withheld_capacity(&self) -> u64 {
        let capacity = get(&self.free_before);
        let data = get(&self.data);
        let size = data + get(&self.state).saturating_sub(data) / SNAPSHOT_OVERHEAD_DIVISOR;
        let unwritten = size.saturating_sub(get(&self.written));
        let part = u128::from(capacity) * u128::from(unwritten) / u128::from(size.max(1));
        u64::try_from(part).unwrap_or(capacity)
    }

    /// How many bytes the log has grown since the current snapshot job started.
    fn log_growth(&self) -> u64 {
        get(&self.whole_log).saturating_sub(get(&self.log_before))
    }

    /// Records the start of a job on the snapshot thread. Writes are paced against it only if it
    /// builds a snapshot.
    pub(crate) fn begin_job(&self, is_building: bool) {
        set(&self.log_before, get(&self.whole_log));
        set(&self.free_before, get(&self.free).saturating_sub(self.small_write_reserve()));
        set(&self.written, 0);
        self.is_blocking_writes.store(false, Ordering::Relaxed);
        self.is_building.store(is_building, Ordering::Relaxed);
    }

    /// Records whether the last snapshot ran out of disk space, which prevents log compaction.
    pub(crate) fn set_snapshot_needs_space(&self, needs_space: bool) {
        self.snapshot_needs_space.store(needs_space, Ordering::Relaxed);
    }

    /// Whether the last snapshot ran out of disk space.
    pub(crate) fn snapshot_needs_space(&self) -> bool {
        self.snapshot_needs_space.load(Ordering::Relaxed)
    }

    /// Whether the current job is writing a snapshot.
    pub(crate) fn is_building(&self) -> bool {
        self.is_building.load(Ordering::Relaxed)
    }

    /// Records a step of the current job. Returns whether the job is falling behind and must not be
    /// throttled. This applies only to writing a snapshot: deleting an old one unthrottled would
    /// stall disks that discard freed blocks immediately.
    pub(crate) fn record_step(&self) -> bool {
        if !self.is_building() {
            return false;
        }
        let written = self.written.fetch_add(STEP_BYTES, Ordering::Relaxed) + STEP_BYTES;
        self.is_blocking_writes.load(Ordering::Relaxed)
            || written < self.log_growth().saturating_mul(SNAPSHOT_SPEED_FACTOR)
            || get(&self.free).saturating_sub(self.small_write_reserve()) < self.withheld_capacity()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    fn publish(budget: &MemoryBudget, state: u64, log: u64) {
        set(&budget.state, state * MIB);
        set(&budget.whole_log, log * MIB);
    }

    /// Sets the cgroup limit, and returns the resulting budget and quota in MiB.
    fn resize(budget: &MemoryBudget, limit: u64) -> [u64; 2] {
        budget.update_available(
            NodeId(1),
            SystemMemory { machine: 1 << 40, group: Some(limit * MIB) },
        );
        [budget.bytes() / MIB, budget.quota() / MIB]
    }

    #[test]
    fn defaults_follow_the_limit_in_both_directions() {
        let budget = Arc::new(MemoryBudget::default());
        let buffers = budget.buffer_limit();
        let connections = budget.connection_limit(20_000);
        for (limit, expected, slots) in [
            (1024, [512, 342], 2048),
            (192, [96, 64], 384),
            (6144, [3072, 2048], 12_288),
            (24_576, [12_288, 8192], 20_000),
        ] {
            assert_eq!(resize(&budget, limit), expected);
            assert_eq!((buffers.get() as u64, connections.get()), (limit * MIB / 16, slots));
        }
    }

    #[test]
    fn settings_stay_when_the_limit_changes() {
        let mut budget = MemoryBudget::default();
        budget.rule.settings.quota = Some(90 * MIB);
        assert_eq!(resize(&budget, 1024), [512, 90]);
        assert_eq!(resize(&budget, 192), [96, 72], "capped by memory, as at startup");
        assert_eq!(resize(&budget, 2048), [1024, 90]);
        budget.rule.settings.memory = Some(200 * MIB);
        for limit in [512, 4096] {
            assert_eq!(resize(&budget, limit), [200, 90]);
            assert_eq!(get(&budget.process_max), limit * MIB);
        }
    }

    #[test]
    fn the_alarm_follows_the_quota() {
        let budget = MemoryBudget::default();
        publish(&budget, 100, 0);
        for (limit, is_full) in [(1024, false), (192, true), (256, true), (1024, false)] {
            resize(&budget, limit);
            budget.check_quota(true);
            assert_eq!(budget.is_quota_full(), is_full, "{limit} MiB");
        }
    }

    #[test]
    fn a_replayed_state_raises_no_alarm() {
        let budget = MemoryBudget::new(u64::MAX, 100 * MIB);
        for (state, has_applied_all, is_full) in
            [(200, false, false), (100, true, true), (100, false, true), (98, false, false)]
        {
            publish(&budget, state, 0);
            budget.check_quota(has_applied_all);
            assert_eq!(budget.is_quota_full(), is_full, "{state} MiB");
        }
    }

    /// A job is throttled only while it writes faster than the log grows.
    #[test]
    fn a_growing_log_unthrottles_the_snapshot() {
        let budget = MemoryBudget::new(u64::MAX, u64::MAX);
        publish(&budget, 0, 500);
        budget.begin_job(true);
        assert!(!budget.record_step(), "the log has not grown");
        publish(&budget, 0, 502);
        let steps: Vec<bool> = (0..4).map(|_| budget.record_step()).collect();
        assert_eq!(steps, [true, true, false, false], "4 MiB must be written for 2 MiB");
        budget.begin_job(true);
        assert!(!budget.record_step(), "the next job starts from the current size");
    }

    /// While a snapshot is written, the log can grow only half as fast. Small writes may go a
    /// little further.
    #[test]
    fn the_log_grows_no_faster_than_the_snapshot_allows() {
        let budget = MemoryBudget::new(u64::MAX, u64::MAX);
        publish(&budget, 0, 500);
        budget.begin_job(true);
        assert_eq!(budget.large_write_capacity(), 64 * MIB);
        publish(&budget, 0, 570);
        assert_eq!((budget.large_write_capacity(), budget.small_write_capacity()), (0, 10 * MIB));
        for _ in 0..20 {
            budget.record_step();
        }
        assert_eq!(budget.large_write_capacity(), 4 * MIB);
        budget.begin_job(false);
        assert!(500 * MIB < budget.large_write_capacity());
    }

    /// A million keys with 20 bytes of data each. The snapshot adds up to 30 bytes to a key.
    #[test]
    fn writes_get_capacity_until_a_snapshot_of_small_values_ends() {
        let budget = MemoryBudget::new(450 * MIB, u64::MAX);
        set(&budget.data, 20 * MIB);
        set(&budget.state, (20 + 264) * MIB);
        set(&budget.free, 60 * MIB);
        budget.begin_job(true);
        for step in 0..50 {
            set(&budget.free, get(&budget.free) - budget.small_write_capacity());
            budget.record_step();
            assert_ne!(budget.small_write_capacity(), 0, "after {step} MiB");
        }
    }

    /// Writes never exceed the replica's capacity. During a snapshot, capacity is released step by
    /// step, and the snapshot runs unthrottled while writes are waiting.
    #[test]
    fn the_capacity_is_spread_over_a_snapshot() {
        let budget = MemoryBudget::new(64 * MIB, u64::MAX);
        set(&budget.data, 40 * MIB);
        set(&budget.free, 18 * MIB);
        assert_eq!(
            (budget.large_write_capacity(), budget.small_write_capacity()),
            (16 * MIB, 18 * MIB)
        );
        budget.begin_job(true);
        assert_eq!(budget.large_write_capacity(), 4 * MIB);
        for _ in 0..40 {
            set(&budget.free, get(&budget.free) - budget.large_write_capacity());
            assert_eq!(
                (budget.large_write_capacity(), budget.small_write_capacity()),
                (0, 2 * MIB)
            );
            assert!(budget.record_step(), "writes wait");
            assert!((1..MIB).contains(&budget.large_write_capacity()));
        }
        set(&budget.free, 0);
        budget.begin_job(false);
        assert_eq!(
            budget.small_write_capacity(),
            0,
            "another job, such as a chunk for a peer, adds no capacity"
        );
    }
}
