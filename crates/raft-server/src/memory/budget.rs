//! The memory budget: divides the process's memory limit, and publishes the replica's usage.
//! `docs/dev/memory-management.md` lists the shares.
//!
//! The limit can change at run time, so components never cache their share. They query the budget
//! on each use, or hold a [`Limit`].

use std::num::NonZero;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use raft_admin::memory::allowance::{LimitPolicy, ResolvedLimits};
use raft_admin::memory::available::SystemMemory;
use raft_admin::memory::disk::{NodeDisk, SmoothedShare};
use raft_config::{ClusterSpec, NodeConfig};
use raft_console::units::ByteSize;
use raft_core::NodeId;
use raft_replica::driver::{MemoryLimits, MemoryReport};
use raft_replica::{DiskBudget, DiskShare, MemoryUse};
use raft_rpc::Limit;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::gauge::MemoryGauge;

/// How often the memory limit is polled.
const LIMIT_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The per-connection memory overhead, excluding messages.
const CONNECTION_BYTES: usize = 32 << 10;

/// Limits each type of client buffer to an eighth of the budget.
const BUFFER_DIVISOR: u64 = 8;

/// Hysteresis for the quota alarm: a margin of 1% of the quota. The alarm is raised once less than
/// the margin is free, and cleared once the state has shrunk by the margin.
const QUOTA_MARGIN_DIVISOR: u64 = 100;

/// The node's memory budget and current usage.
#[derive(Debug, Default)]
pub(crate) struct MemoryBudget {
    rule: LimitPolicy,
    /// The current [`ResolvedLimits`].
    process_max: AtomicU64,
    bytes: AtomicU64,
    quota: AtomicU64,
    /// The disk budgets, or 0 if there are none.
    disk_size: AtomicU64,
    disk_available: AtomicU64,
    disk_for_wal: AtomicU64,
    /// Likewise, [`MemoryReport::disk`].
    cluster_disk: AtomicU64,
    /// [`MemoryReport::disk_node`], or 0.
    cluster_disk_node: AtomicU64,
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
    snapshot: AtomicU64,
    replaces_state: AtomicBool,
    is_out_of_space: AtomicBool,
}

fn get(number: &AtomicU64) -> u64 {
    number.load(Ordering::Relaxed)
}

fn set(number: &AtomicU64, value: u64) {
    number.store(value, Ordering::Relaxed);
}

fn disk_budget(bytes: &AtomicU64) -> DiskBudget {
    NonZero::new(get(bytes)).map_or_default(|bytes| DiskBudget(bytes.get()))
}

impl MemoryBudget {
    /// Creates a fixed budget of `bytes` bytes, with a quota for the state.
    #[cfg(test)]
    pub(crate) fn new(bytes: u64, quota: u64) -> Self {
        Self { bytes: bytes.into(), quota: quota.into(), ..Self::default() }
    }

    /// Returns the node's budget, from the cluster file or from the memory that the process may
    /// use.
    pub(crate) fn from_config(config: &ClusterSpec, node: &NodeConfig) -> Self {
        let rule = LimitPolicy::new(config, node);
        let allowance = rule.resolve();
        let budget = Self { rule, ..Self::default() };
        budget.set_allowance(allowance);
        budget
    }

    /// Makes the gauge enforce the process limit if `owns_process` is true. The node cannot free
    /// memory held by a custom state machine or an embedding application.
    pub(crate) fn with_owns_process(self, owns_process: bool) -> Self {
        Self { owns_process, ..self }
    }

    /// Logs a warning if the quota does not fit in memory or on the disk.
    pub(crate) fn warn_about_quota(&self, node: NodeId) {
        self.rule.apply(SystemMemory::read_or_host_total(), self.disk()).warn_about_quota(node);
    }

    /// Tracks changes to the process's memory limit and to the disk space. Never returns.
    pub(crate) async fn watch_limit(self: Arc<Self>, node: NodeId) {
        let mut share = SmoothedShare::new(self.disk());
        loop {
            sleep(LIMIT_POLL_INTERVAL).await;
            // These reads block while the kernel is modifying any cgroup.
            let disk = self.node_disk();
            let needs_space = self.needs_disk_space();
            let measure = move || {
                if needs_space {
                    disk.reclaim(node);
                }
                (SystemMemory::read(), disk.measure())
            };
            if let Ok((Ok(available), disk)) = spawn_blocking(measure).await {
                self.update_available(node, available, share.update(disk));
            }
        }
    }

    /// Whether the disk is full, or other files leave a quota that the state has nearly reached.
    fn needs_disk_space(&self) -> bool {
        let quota = self.disk().available.quota();
        let is_crowded = quota < get(&self.quota) && quota / 5 * 4 < get(&self.state);
        is_crowded || self.is_out_of_space.load(Ordering::Relaxed)
    }

    fn update_available(&self, node: NodeId, available: SystemMemory, disk: DiskShare) {
        let allowance = self.rule.apply(available, disk);
        let has_new_memory =
            (allowance.process, allowance.budget) != (get(&self.process_max), self.bytes());
        let quota = get(&self.quota).min(self.disk().available.quota());
        let has_new_quota = quota != allowance.available_quota();
        self.set_allowance(allowance);
        if !has_new_memory && !has_new_quota {
            return;
        }
        let in_whole_kib = |bytes: u64| ByteSize(bytes >> 10 << 10);
        let limit = in_whole_kib(allowance.process);
        let memory = in_whole_kib(allowance.budget);
        let quota = in_whole_kib(allowance.available_quota());
        if has_new_memory {
            tracing::info!(%node, %limit, %memory, %quota, "the process memory limit has changed");
        } else {
            tracing::info!(%node, %quota, "the available disk space has changed");
        }
        allowance.warn_about_quota(node);
    }

    fn set_allowance(&self, allowance: ResolvedLimits) {
        set(&self.process_max, allowance.process);
        set(&self.bytes, allowance.budget);
        set(&self.quota, allowance.quota);
        set(&self.disk_size, allowance.disk.size.0);
        set(&self.disk_available, allowance.disk.available.0);
        set(&self.disk_for_wal, allowance.disk.wal.0);
    }

    pub(crate) fn node_disk(&self) -> NodeDisk {
        self.rule.disk.clone()
    }

    /// This node's disk space.
    pub(crate) fn disk(&self) -> DiskShare {
        DiskShare {
            size: disk_budget(&self.disk_size),
            available: disk_budget(&self.disk_available),
            wal: disk_budget(&self.disk_for_wal),
        }
    }

    /// The replica's memory limit, in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        get(&self.bytes)
    }

    /// The maximum state size, in bytes. A leader's also fits on the other voters' disks.
    pub(crate) fn quota(&self) -> u64 {
        get(&self.quota).min(disk_budget(&self.cluster_disk).quota())
    }

    /// The ID of the node whose disk limits the quota, or 0.
    pub(crate) fn quota_disk_node(&self) -> u64 {
        let is_limited_by_disk = disk_budget(&self.cluster_disk).quota() <= get(&self.quota);
        if is_limited_by_disk { get(&self.cluster_disk_node) } else { 0 }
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

    /// The current limits for the driver.
    pub(crate) fn limits(&self) -> MemoryLimits {
        MemoryLimits {
            replica: self.bytes(),
            quota: get(&self.quota),
            disk: self.disk(),
            buffer: self.buffer_bytes_max(),
            process: self.owns_process.then(|| get(&self.process_max)),
        }
    }

    /// Publishes the driver's report, and executes its actions.
    pub(crate) fn record_turn(&self, report: &MemoryReport) {
        self.publish(&report.usage);
        set(&self.cluster_disk, report.disk.0);
        set(&self.cluster_disk_node, report.disk_node.map_or(0, |id| id.0));
        self.replaces_state.store(report.replaces_state, Ordering::Relaxed);
        self.is_out_of_space.store(report.is_out_of_space, Ordering::Relaxed);
        self.gauge.record_turn(report);
    }

    /// Publishes the replica's memory usage.
    pub(crate) fn publish(&self, used: &MemoryUse) {
        set(&self.data, used.data);
        set(&self.state, used.state);
        set(&self.history, used.history);
        set(&self.log, used.log);
        set(&self.snapshot, used.snapshot);
    }

    /// Returns freed memory to the system after each peak, regardless of the watermarks.
    pub(crate) async fn run_scavenger(&self) {
        self.gauge.scavenger.run(|| self.usage().iter().sum::<u64>() + self.history()).await;
    }

    /// See [`MemoryReport::replaces_state`].
    pub(crate) fn replaces_state(&self) -> bool {
        self.replaces_state.load(Ordering::Relaxed)
    }

    /// See [`MemoryReport::is_out_of_space`].
    pub(crate) fn is_out_of_space(&self) -> bool {
        self.is_out_of_space.load(Ordering::Relaxed)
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
            tracing::warn!(%state, %quota, "the quota is full, so this node rejects writes that need space while it leads: \
                 delete keys, or increase the nodes' memory, disk space and quota");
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
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    /// Sets the cgroup limit, and returns the resulting budget and quota in MiB.
    fn resize(budget: &MemoryBudget, limit: u64) -> [u64; 2] {
        budget.update_available(
            NodeId(1),
            SystemMemory { machine: 1 << 40, group: Some(limit * MIB) },
            DiskShare::UNLIMITED,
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
        budget.rule.quota = Some(90 * MIB);
        assert_eq!(resize(&budget, 1024), [512, 90]);
        assert_eq!(resize(&budget, 192), [96, 72], "capped by memory, as at startup");
        assert_eq!(resize(&budget, 2048), [1024, 90]);
        budget.rule.memory = Some(200 * MIB);
        for limit in [512, 4096] {
            assert_eq!(resize(&budget, limit), [200, 90]);
            assert_eq!(get(&budget.process_max), limit * MIB);
        }
    }

    #[test]
    fn the_quota_follows_the_disk() {
        let mut budget = MemoryBudget::default();
        let memory = SystemMemory { machine: 6144 * MIB, group: None };
        for (quota, disk, expected) in
            [(None, 600, 100), (None, 60_000, 2048), (Some(50), 600, 50), (Some(500), 600, 100)]
        {
            budget.rule.quota = quota.map(|quota| quota * MIB);
            budget.update_available(
                NodeId(1),
                memory,
                DiskShare::dedicated(DiskBudget(disk * MIB)),
            );
            assert_eq!(budget.limits().quota, expected * MIB, "{quota:?} on {disk} MiB");
        }
    }

    #[test]
    fn the_alarm_follows_the_quota() {
        let budget = MemoryBudget::default();
        set(&budget.state, 100 * MIB);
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
            set(&budget.state, state * MIB);
            budget.check_quota(has_applied_all);
            assert_eq!(budget.is_quota_full(), is_full, "{state} MiB");
        }
    }
}
