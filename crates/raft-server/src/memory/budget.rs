//! Divides the memory that the process may use.
//!
//! | part of the limit | use |
//! |---|---|
//! | 1/3 | the state, up to the quota |
//! | 1/6 | the log, and the old data that a running snapshot needs. A smaller state leaves more, and the history has up to a quarter of it |
//! | 1/16 each | requests in progress, incomplete messages, unread responses, connections |
//! | 1/32 each | small requests, watches |
//! | 6/32 | other streams (up to 1/16), the program, messages of peers, large responses of etcd's API (up to 1/8), and the gaps between allocations |
//!
//! The first two parts are the budget of the replica, `storage.memory`. The replica reports how much
//! room is left in it. This module spreads this room over the time in which a snapshot is written, so
//! that writes slow down evenly and do not stop.
//!
//! The parts are estimates, and together they can exceed the limit. The [`MemoryGauge`] prevents that.
//!
//! The limit can change while the node runs. So no part of the node stores its share: it asks the
//! budget at each use, or holds a [`Limit`].

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use raft_api::cluster::{ClusterSpec, NodeConfig};
use raft_console::units::ByteSize;
use raft_core::NodeId;
use raft_replica::{MemoryUse, Relief, Replica, StateMachine};
use raft_rpc::Limit;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::allowance::{Allowance, AllowanceRule, nodes_on_host};
use super::available::Available;
use super::gauge::{MemoryGauge, ReplicaLoad};

/// The interval at which a node reads the limit of its memory.
const LIMIT_INTERVAL: Duration = Duration::from_secs(1);

/// The memory that a connection needs besides its messages.
const CONNECTION_BYTES: usize = 32 << 10;

/// The least number of bytes that a step of a snapshot job writes.
const STEP_BYTES: u64 = 1 << 20;

/// Besides the data, a snapshot contains at most the state's overhead in memory divided by this
/// number. If a snapshot were larger than expected, writes would stop before its end.
const WRITTEN_OVERHEAD_DIVISOR: u64 = 8;

/// A snapshot is written at least this many times as fast as the log grows.
const LEAD: u64 = 2;

/// The log may grow by this many bytes before it is compared with the snapshot.
const SLACK: u64 = 64 << 20;

/// The most room that is reserved for small writes, so that large writes cannot block them.
const RESERVE_FOR_SMALL_MAX: u64 = 16 << 20;

/// Each kind of buffer for clients may have the budget divided by this number.
const BUFFER_DIVISOR: u64 = 8;

/// The quota divided by this number is its margin. The quota counts as full when less than the
/// margin is left, and until the state has shrunk by the margin.
const QUOTA_MARGIN_DIVISOR: u64 = 100;

/// The maximum size of the results of a turn.
const RESULTS_MAX: usize = 8 << 20;

/// The node's memory budget and its present use. The driver publishes what the replica uses, and
/// the snapshot thread its progress.
#[derive(Debug, Default)]
pub(crate) struct MemoryBudget {
    rule: AllowanceRule,
    /// The present [`Allowance`].
    process_max: AtomicU64,
    bytes: AtomicU64,
    quota: AtomicU64,
    /// Whether the replica has yet to get these limits.
    has_new_limits: AtomicBool,
    pub(crate) gauge: MemoryGauge,
    /// Whether the node and its store are all that uses the memory of the process.
    owns_process: bool,
    /// The quota at the last check of the alarm.
    checked_quota: AtomicU64,
    /// The size of the state when the quota became full, or 0 if it is not full.
    full_at: AtomicU64,
    data: AtomicU64,
    state: AtomicU64,
    history: AtomicU64,
    log: AtomicU64,
    snapshot: AtomicU64,
    /// The number of bytes by which the replica may grow.
    free: AtomicU64,
    /// The size of the log and the room for large writes when the current job began.
    log_before: AtomicU64,
    free_before: AtomicU64,
    /// The number of bytes that the current job has written.
    written: AtomicU64,
    is_building: AtomicBool,
    /// Whether writes wait for the current snapshot.
    is_awaited: AtomicBool,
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

    /// Returns the node's budget, from the cluster file or from the memory that the process may use.
    pub(crate) fn of(config: &ClusterSpec, node: &NodeConfig) -> Self {
        let rule = AllowanceRule {
            settings: config.memory_limits,
            nodes_on_host: nodes_on_host(config, node),
        };
        let allowance = rule.apply(Available::read_or_machine());
        allowance.warn_of_quota(node.id);
        let budget = Self { rule, free: allowance.budget.into(), ..Self::default() };
        budget.adopt(allowance);
        budget
    }

    /// Lets the gauge enforce the limit of the process if `owns_process` is true. The node cannot
    /// free the memory of another state machine, or of a program that embeds it.
    pub(crate) fn enforced_if(self, owns_process: bool) -> Self {
        Self { owns_process, ..self }
    }

    /// Follows the changes of the memory that the process may use. Never returns.
    pub(crate) async fn follow_limit(self: Arc<Self>, node: NodeId) {
        loop {
            sleep(LIMIT_INTERVAL).await;
            // The kernel delays these reads while it changes any control group.
            if let Ok(Ok(available)) = spawn_blocking(Available::read).await {
                self.note_available(node, available);
            }
        }
    }

    fn note_available(&self, node: NodeId, available: Available) {
        let allowance = self.rule.apply(available);
        // All other numbers follow from these two.
        if (allowance.process, allowance.budget) == (get(&self.process_max), self.bytes()) {
            return;
        }
        self.adopt(allowance);
        let in_whole_kib = |bytes: u64| ByteSize(bytes >> 10 << 10);
        let limit = in_whole_kib(allowance.process);
        let memory = in_whole_kib(allowance.budget);
        let quota = in_whole_kib(allowance.quota);
        tracing::info!(%node, %limit, %memory, %quota, "the memory limit of the process has changed");
        allowance.warn_of_quota(node);
    }

    fn adopt(&self, allowance: Allowance) {
        set(&self.process_max, allowance.process);
        set(&self.bytes, allowance.budget);
        set(&self.quota, allowance.quota);
        self.has_new_limits.store(true, Ordering::Release);
    }

    /// The number of bytes that the replica must not exceed.
    pub(crate) fn bytes(&self) -> u64 {
        get(&self.bytes)
    }

    /// The maximum number of bytes of the state.
    pub(crate) fn quota(&self) -> u64 {
        get(&self.quota)
    }

    /// The memory for one kind of buffer for clients, at this moment.
    pub(crate) fn for_buffers(&self) -> usize {
        usize::try_from(self.bytes() / BUFFER_DIVISOR).unwrap_or(usize::MAX)
    }

    /// [`MemoryBudget::for_buffers`], for a part of the node that keeps the limit.
    pub(crate) fn buffer_limit(self: &Arc<Self>) -> Limit {
        let budget = Arc::clone(self);
        Limit::new(move || budget.for_buffers())
    }

    /// The number of connections of clients for which there is memory, if there are descriptors for `max`.
    pub(crate) fn connection_limit(self: &Arc<Self>, max: usize) -> Limit {
        self.buffer_limit().map(move |bytes| (bytes / CONNECTION_BYTES).min(max).max(1))
    }

    /// Gives a replica its first limits.
    pub(crate) fn limit<S: StateMachine>(&self, replica: &mut Replica<S>) {
        self.set_limits(replica);
        self.publish(&replica.memory_use(), replica.room());
    }

    /// Passes changed limits on to the replica, and tells it what it must give up.
    pub(crate) fn begin_turn<S: StateMachine>(&self, replica: &mut Replica<S>) {
        if self.has_new_limits.swap(false, Ordering::Acquire) {
            self.set_limits(replica);
        }
        replica.set_relief(self.relief(replica.is_loading()));
    }

    fn set_limits<S: StateMachine>(&self, replica: &mut Replica<S>) {
        replica.set_memory_budget(self.bytes());
        replica.set_quota(self.quota());
        replica.limit_results((self.for_buffers() / 4).min(RESULTS_MAX));
    }

    /// Measures the process, and returns what the replica must give up. The process may use twice
    /// the budget, or more if the state needs it.
    fn relief(&self, is_loading: bool) -> Relief {
        let needed = self.bytes().max(get(&self.state) / 3 * 4).saturating_mul(2);
        let limit = if self.owns_process { needed.min(get(&self.process_max)) } else { needed };
        self.gauge.set_limit(limit, self.owns_process);
        let mut estimates = MemoryUse::default();
        [estimates.state, estimates.log, estimates.snapshot] = self.parts();
        estimates.history = self.history();
        self.gauge.relief(ReplicaLoad { estimates, is_building: self.is_building(), is_loading })
    }

    /// Publishes the memory that the replica uses, and its room.
    pub(crate) fn publish(&self, used: &MemoryUse, room: u64) {
        set(&self.data, used.data);
        set(&self.state, used.state);
        set(&self.history, used.history);
        set(&self.log, used.log);
        set(&self.snapshot, used.snapshot);
        set(&self.free, room);
    }

    /// Begins or ends the alarm for a full quota. A node that replays its log passes through states that
    /// the cluster has left, so the alarm begins only when the node `has_applied_all` entries.
    pub(crate) fn check_quota(&self, has_applied_all: bool) {
        let state = get(&self.state);
        let full_at = get(&self.full_at);
        let quota = self.quota();
        let margin = quota / QUOTA_MARGIN_DIVISOR;
        let has_grown = self.checked_quota.swap(quota, Ordering::Relaxed) < quota;
        if quota - margin < state {
            if has_applied_all {
                self.note_refusal();
            }
        } else if full_at != 0 && (has_grown || state + margin < full_at) {
            set(&self.full_at, 0);
            tracing::info!("the quota has room for writes again");
        }
    }

    /// Raises the alarm, because the quota refuses writes. While the state is below half of the
    /// quota, a refusal says little and raises no alarm.
    pub(crate) fn note_refusal(&self) {
        let state = get(&self.state);
        if state <= self.quota() / 2 {
            return;
        }
        let was_full = self.full_at.fetch_max(state, Ordering::Relaxed) != 0;
        if !was_full {
            let state = ByteSize(state);
            let quota = ByteSize(self.quota());
            tracing::warn!(%state, %quota, "the quota is full, so the leader refuses writes that need space: delete keys, or give the nodes more memory and quota");
        }
    }

    /// Whether the quota refuses writes.
    pub(crate) fn is_quota_full(&self) -> bool {
        get(&self.full_at) != 0
    }

    /// The number of bytes of the state machine's data.
    pub(crate) fn data(&self) -> u64 {
        get(&self.data)
    }

    /// The number of bytes of the history.
    pub(crate) fn history(&self) -> u64 {
        get(&self.history)
    }

    /// The number of bytes of the state, the log, and the data that only a running snapshot needs.
    pub(crate) fn parts(&self) -> [u64; 3] {
        [get(&self.state), get(&self.log), get(&self.snapshot)]
    }

    /// The number of bytes by which the replica may grow now through small writes.
    pub(crate) fn room_for_small(&self) -> u64 {
        self.room_beyond_reserve(0)
    }

    /// The same for large writes, which must leave a reserve for small writes.
    pub(crate) fn room_for_large(&self) -> u64 {
        self.room_beyond_reserve(self.reserve_for_small())
    }

    fn room_beyond_reserve(&self, reserve: u64) -> u64 {
        if !self.is_building() {
            return get(&self.free).saturating_sub(reserve);
        }
        // A quarter of the room is free at once, and the rest as the snapshot proceeds.
        let free = get(&self.free).saturating_sub(self.withheld_room() / 4 * 3);
        let covered = SLACK + self.reserve_for_small() + get(&self.written) / LEAD;
        let room = free.min(covered.saturating_sub(self.log_growth())).saturating_sub(reserve);
        if room == 0 {
            self.is_awaited.store(true, Ordering::Relaxed);
        }
        room
    }

    fn reserve_for_small(&self) -> u64 {
        (self.bytes() / 32).min(RESERVE_FOR_SMALL_MAX)
    }

    /// The part of the initial room that belongs to the unwritten part of the snapshot.
    fn withheld_room(&self) -> u64 {
        let room = get(&self.free_before);
        let data = get(&self.data);
        let size = data + get(&self.state).saturating_sub(data) / WRITTEN_OVERHEAD_DIVISOR;
        let unwritten = size.saturating_sub(get(&self.written));
        let part = u128::from(room) * u128::from(unwritten) / u128::from(size.max(1));
        u64::try_from(part).unwrap_or(room)
    }

    /// The number of bytes by which the log has grown since the current job began.
    fn log_growth(&self) -> u64 {
        get(&self.log).saturating_sub(get(&self.log_before))
    }

    /// Notes the start of a job. Only while a snapshot is built, the growth of the replica is compared
    /// with its progress.
    pub(crate) fn begin_job(&self, is_building: bool) {
        set(&self.log_before, get(&self.log));
        set(&self.free_before, get(&self.free).saturating_sub(self.reserve_for_small()));
        set(&self.written, 0);
        self.is_awaited.store(false, Ordering::Relaxed);
        self.is_building.store(is_building, Ordering::Relaxed);
    }

    /// Notes whether the disk had space for the last snapshot. Without it, the log is not shortened.
    pub(crate) fn note_space(&self, is_missing: bool) {
        self.snapshot_needs_space.store(is_missing, Ordering::Relaxed);
    }

    /// Whether the disk had no space for the last snapshot.
    pub(crate) fn snapshot_needs_space(&self) -> bool {
        self.snapshot_needs_space.load(Ordering::Relaxed)
    }

    /// Whether the current job writes a snapshot.
    pub(crate) fn is_building(&self) -> bool {
        self.is_building.load(Ordering::Relaxed)
    }

    /// Notes a step of the current job. Returns whether the job is too slow and must not pause.
    /// Only the writing of a snapshot hurries: removing an old snapshot without pauses would stall
    /// disks that erase freed space at once.
    pub(crate) fn must_hurry_after_step(&self) -> bool {
        if !self.is_building() {
            return false;
        }
        let written = self.written.fetch_add(STEP_BYTES, Ordering::Relaxed) + STEP_BYTES;
        self.is_awaited.load(Ordering::Relaxed)
            || written < self.log_growth().saturating_mul(LEAD)
            || get(&self.free).saturating_sub(self.reserve_for_small()) < self.withheld_room()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    fn publish(budget: &MemoryBudget, state: u64, log: u64) {
        set(&budget.state, state * MIB);
        set(&budget.log, log * MIB);
    }

    /// Returns the budget and the quota in MiB, after the control group has got this limit.
    fn resize(budget: &MemoryBudget, limit: u64) -> [u64; 2] {
        budget.note_available(NodeId(1), Available { machine: 1 << 40, group: Some(limit * MIB) });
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
        assert_eq!(resize(&budget, 192), [96, 72], "as at a start, the memory holds no more");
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

    /// A job pauses while it writes faster than the log grows, and hurries otherwise.
    #[test]
    fn a_growing_log_hurries_the_snapshot() {
        let budget = MemoryBudget::new(u64::MAX, u64::MAX);
        publish(&budget, 0, 500);
        budget.begin_job(true);
        assert!(!budget.must_hurry_after_step(), "the log has not grown");
        publish(&budget, 0, 502);
        let steps: Vec<bool> = (0..4).map(|_| budget.must_hurry_after_step()).collect();
        assert_eq!(steps, [true, true, false, false], "4 MiB must be written for 2 MiB");
        budget.begin_job(true);
        assert!(!budget.must_hurry_after_step(), "the next job starts from the present size");
    }

    /// While a snapshot is written, the log can grow only half as fast. Small writes may go a little
    /// further.
    #[test]
    fn the_log_grows_no_faster_than_the_snapshot_allows() {
        let budget = MemoryBudget::new(u64::MAX, u64::MAX);
        publish(&budget, 0, 500);
        budget.begin_job(true);
        assert_eq!(budget.room_for_large(), 64 * MIB);
        publish(&budget, 0, 570);
        assert_eq!((budget.room_for_large(), budget.room_for_small()), (0, 10 * MIB));
        for _ in 0..20 {
            budget.must_hurry_after_step();
        }
        assert_eq!(budget.room_for_large(), 4 * MIB);
        budget.begin_job(false);
        assert!(500 * MIB < budget.room_for_large());
    }

    /// A million keys with 20 bytes of data each. The snapshot adds up to 30 bytes to a key.
    #[test]
    fn writes_get_room_until_a_snapshot_of_small_values_ends() {
        let budget = MemoryBudget::new(450 * MIB, u64::MAX);
        set(&budget.data, 20 * MIB);
        set(&budget.state, (20 + 264) * MIB);
        set(&budget.free, 60 * MIB);
        budget.begin_job(true);
        for step in 0..50 {
            set(&budget.free, get(&budget.free) - budget.room_for_small());
            budget.must_hurry_after_step();
            assert_ne!(budget.room_for_small(), 0, "after {step} MiB");
        }
    }

    /// Writes never get more than the replica's room. While a snapshot is written, they get it step
    /// by step, and the snapshot hurries for them.
    #[test]
    fn the_room_is_spread_over_a_snapshot() {
        let budget = MemoryBudget::new(64 * MIB, u64::MAX);
        set(&budget.data, 40 * MIB);
        set(&budget.free, 18 * MIB);
        assert_eq!((budget.room_for_large(), budget.room_for_small()), (16 * MIB, 18 * MIB));
        budget.begin_job(true);
        assert_eq!(budget.room_for_large(), 4 * MIB);
        for _ in 0..40 {
            set(&budget.free, get(&budget.free) - budget.room_for_large());
            assert_eq!((budget.room_for_large(), budget.room_for_small()), (0, 2 * MIB));
            assert!(budget.must_hurry_after_step(), "writes wait");
            assert!((1..MIB).contains(&budget.room_for_large()));
        }
        set(&budget.free, 0);
        budget.begin_job(false);
        assert_eq!(
            budget.room_for_small(),
            0,
            "another job, such as a chunk for a peer, adds no room"
        );
    }
}
