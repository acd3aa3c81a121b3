//! Memory accounting and backpressure.
//!
//! The *budget* is all the memory that the replica may use. It has three parts:
//!
//! 1. The state. A leader rejects a command that would grow the state beyond the *quota*.
//! 2. The history. It may use a quarter of what remains after the state.
//! 3. The rest, called the *log budget*. It holds the log, and the old data pinned by the *frozen*
//!    state: the copy-on-write view from which a snapshot is being written.
//!
//! These rules keep the log within the log budget:
//!
//! * The replica takes a snapshot when the entries since the last snapshot fill a third of the
//!   log budget, or when the whole log fills two thirds.
//! * After a snapshot, older entries retained for peers fill at most a third.
//! * When the log budget is exhausted, the driver must not add entries; see [`Replica::capacity`].
//!
//! Evicted entries still count against the log budget, because a restart loads them again.
//!
//! All these numbers are estimates. If the process uses more, the driver sets a
//! [`PressureLevel`].

use bytes::Bytes;
use raft_core::{Apply, Entry, Index, Input};

use super::Replica;
use crate::DiskBudget;
use crate::envelope::Content;
use crate::jobs::{Job, SnapshotJob};
use crate::state_machine::{HistorySize, MachineLimits, StateMachine};

/// A replica's estimated memory usage in bytes: the data plus a typical per-item overhead.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MemoryUse {
    /// The state machine's data, without any overhead.
    pub data: u64,
    /// The state: the data with the overhead of its items. The quota limits this number.
    pub state: u64,
    /// The history of the key-value store: its recent changes. The quota does not count it.
    pub history: u64,
    /// The log in memory.
    pub log: u64,
    /// Old data pinned only by an in-progress snapshot.
    pub snapshot: u64,
    /// The memory saved by evicting log entries. Not part of the total.
    pub evicted: u64,
}

impl MemoryUse {
    /// The sum of the parts.
    pub fn total(&self) -> u64 {
        self.state + self.history + self.log + self.snapshot
    }
}

/// How a replica degrades under memory pressure. Each level includes the earlier ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum PressureLevel {
    #[default]
    None,
    /// The replica keeps only the history that all nodes share, or that watchers have yet to read.
    DropHistory,
    /// The replica keeps the log short.
    ShortenLog,
    /// The replica drops the history kept for watchers. A leader rejects commands that grow the
    /// state.
    RefuseGrowth,
    /// [`Replica::capacity`] is 0, even after a snapshot, until the driver sets a lower level.
    StopWrites,
    /// The replica defragments its state once, by taking a snapshot and loading it.
    Reload,
}

/// The memory limits, and the state being snapshotted.
#[derive(Debug)]
pub(super) struct Memory<S> {
    budget: u64,
    disk: DiskBudget,
    log_disk: DiskBudget,
    /// The limits of the history in memory and in snapshots.
    history: u64,
    history_saved: u64,
    /// The first revision that the node's watchers have yet to read. `i64::MAX` without watchers.
    unread_from: i64,
    frozen: Option<FrozenState>,
    /// The peak state size since the newest snapshot. A restart replays the same entries, so the
    /// state will reach this size again with the whole log in memory.
    state_peak: u64,
    pressure: PressureLevel,
    has_reloaded: bool,
    /// Creates a placeholder state machine for use while a snapshot is loading.
    empty: Option<fn() -> S>,
}

/// The state being snapshotted. The snapshot pins its data in memory, even if later commands
/// overwrite or delete it.
#[derive(Clone, Copy, Debug)]
struct FrozenState {
    applied: Index,
    bytes: u64,
    /// The largest size of the live state since the freeze.
    state_peak: u64,
    /// The size of the history that the snapshot includes.
    history: u64,
    /// [`crate::HistorySize::dropped`] at the freeze.
    history_dropped: u64,
    /// The number of items written since the freeze, in excess of one per command.
    extra_items: u64,
}

/// The size of some log entries.
#[derive(Clone, Copy)]
struct LogSize {
    entries: u64,
    bytes: u64,
}

/// The memory for an entry's slot in the log, on top of [`raft_core::Entry::size`].
const ENTRY_OVERHEAD: u64 = 64;

/// An entry that is written on its own is padded to a whole sector.
const WAL_ENTRY_OVERHEAD: u64 = 512;

/// The memory for the term and the size of an evicted entry.
const EVICTED_ENTRY_BYTES: u64 = 16;

/// Modifying a frozen state triggers copy-on-write, for example of a tree node. Each copy costs
/// about the overhead of this many items.
const COPIED_ITEMS: u64 = 16;

/// The log always gets at least 1/4 of the memory budget, however large the state is. Otherwise the
/// log could not accept even the deletions that would shrink the state.
const MIN_LOG_BUDGET_DIVISOR: u64 = 4;

/// At [`PressureLevel::ShortenLog`] and above, the log gets 1/16 of the memory budget.
const SHORTENED_LOG_BUDGET_DIVISOR: u64 = 16;

/// The history may use 1/4 of the memory that the state leaves unused.
pub const HISTORY_DIVISOR: u64 = 4;

/// The default limit for the in-memory history.
const HISTORY_DEFAULT: u64 = 64 << 20;

impl MachineLimits {
    /// The limits while a node with this memory budget loads or replays its state. With a budget
    /// of 0, it keeps only the history that all nodes share.
    pub(crate) fn for_loading(budget: u64) -> Self {
        Self {
            history: budget / HISTORY_DIVISOR,
            history_saved: u64::MAX,
            unread_from: i64::MAX,
            retained_bytes: budget - budget / MIN_LOG_BUDGET_DIVISOR,
            is_short: false,
            time_ms: 0,
        }
    }

    /// Like [`MachineLimits::for_loading`], if the log already takes this much of the budget.
    pub(crate) fn for_loading_beside(budget: u64, log: u64) -> Self {
        let limits = Self::for_loading(budget);
        Self { retained_bytes: limits.retained_bytes.min(budget.saturating_sub(log)), ..limits }
    }
}

impl LogSize {
    /// The size with `overhead` extra bytes per entry.
    fn with(self, overhead: u64) -> u64 {
        self.bytes + self.entries * overhead
    }

    /// Converts a limit for entries with the overhead `from` to one for the same entries with the
    /// overhead `to`, assuming that they resemble these.
    fn convert(self, limit: u64, from: u64, to: u64) -> u64 {
        let fitting = u128::from(limit) * u128::from(self.with(to).max(1));
        u64::try_from(fitting / u128::from(self.with(from).max(1))).unwrap_or(u64::MAX)
    }
}

impl<S> Default for Memory<S> {
    fn default() -> Self {
        Self {
            budget: u64::MAX,
            disk: DiskBudget::UNLIMITED,
            log_disk: DiskBudget::UNLIMITED,
            history: HISTORY_DEFAULT,
            history_saved: u64::MAX,
            unread_from: i64::MAX,
            frozen: None,
            state_peak: 0,
            pressure: PressureLevel::None,
            has_reloaded: false,
            empty: None,
        }
    }
}

impl<S: StateMachine> Replica<S> {
    /// Sets the replica's memory budget in bytes. There is no limit by default.
    pub fn set_memory_budget(&mut self, bytes: u64) {
        self.memory.budget = bytes;
    }

    /// Limits the saved history to `disk`, and the log to `log_disk`.
    pub(crate) fn set_disk_budget(&mut self, disk: DiskBudget, log_disk: DiskBudget) {
        self.memory.log_disk = log_disk;
        if std::mem::replace(&mut self.memory.disk, disk) < disk {
            self.failed_snapshots.clear_backoff();
        }
    }

    /// Sets the maximum history size in memory and in snapshots. The in-memory history also shrinks
    /// as the state grows.
    pub fn set_history_limits(&mut self, bytes: u64, saved_bytes: u64) {
        self.memory.history = bytes;
        self.memory.history_saved = saved_bytes;
        self.limit_history();
    }

    /// Retains the history from this revision onwards for the node's watchers, as long as the
    /// minimum log budget remains.
    pub fn keep_history_from(&mut self, revision: i64) {
        if std::mem::replace(&mut self.memory.unread_from, revision) != revision {
            self.limit_history();
        }
    }

    /// Sets how far the replica must degrade to save memory.
    pub fn set_pressure(&mut self, pressure: PressureLevel) {
        self.memory.pressure = pressure;
        if pressure != PressureLevel::Reload {
            self.memory.has_reloaded = false;
        }
    }

    /// Makes the replica free its state before loading a snapshot from the leader, so that it never
    /// holds two states. `empty` creates the placeholder.
    pub fn free_state_before_loading(&mut self, empty: fn() -> S) {
        self.memory.empty = Some(empty);
    }

    /// Whether the replica is loading a snapshot, in which case [`Replica::machine`] may be empty.
    pub fn is_loading(&self) -> bool {
        self.loading.is_some()
    }

    /// The replica's current memory usage.
    pub fn memory_use(&self) -> MemoryUse {
        let data = self.state.machine.bytes();
        let state = self.state_bytes();
        let HistorySize { held: history, dropped, .. } = self.state.machine.history();
        let snapshot = self.memory.frozen.map_or(0, |frozen| {
            // Each byte written since the freeze has either grown the state, or replaced old data
            // that the snapshot still pins.
            let copied = COPIED_ITEMS * self.state.machine.item_overhead();
            let added =
                self.log_size_after(frozen.applied).with(copied) + frozen.extra_items * copied;
            let replaced = (frozen.bytes + added).saturating_sub(state);
            let dropped = dropped.saturating_sub(frozen.history_dropped);
            replaced.min(frozen.bytes) + dropped.min(frozen.history)
        });
        let last_evicted = self.node.evicted_index();
        let log = self.log_size_after(last_evicted).with(ENTRY_OVERHEAD)
            + EVICTED_ENTRY_BYTES * (last_evicted.next().0 - self.node.first_index().0);
        let evicted = self.budgeted_log_bytes() - log;
        MemoryUse { data, state, history, log, snapshot, evicted }
    }

    /// Frees the applied entries up to `index`.
    pub fn evict(&mut self, index: Index) {
        self.node.step(self.node.now(), Input::Evict(index));
    }

    /// Puts evicted entries back into memory, in batches that can be freed independently.
    pub(super) fn restore_evicted(&mut self, entries: &[Entry]) {
        const BATCH_ENTRIES_MAX: usize = 1024;
        for batch in entries.rchunks(BATCH_ENTRIES_MAX) {
            self.node.step(self.node.now(), Input::RestoreEvicted(batch.to_vec()));
        }
    }

    /// The remaining memory budget for new entries, in bytes. At 0, the driver must apply
    /// backpressure to writes and to AppendEntries. This cannot deadlock: the replica does not need
    /// a new entry to free memory.
    pub fn capacity(&self) -> u64 {
        self.capacity_at(self.memory_use())
    }

    /// [`Replica::capacity`], for a caller that already has the current usage.
    pub(crate) fn capacity_at(&self, MemoryUse { log, evicted, snapshot, .. }: MemoryUse) -> u64 {
        if PressureLevel::StopWrites <= self.memory.pressure {
            return 0;
        }
        // While the leader is waiting for a snapshot transfer, the log only grows in step with it.
        let limit = match self.catch_up.log_limit() {
            Some(limit) => limit,
            // Only deletions can make a snapshot fit, so they may exceed the log's share of the
            // disk. The leader rejects other writes by then.
            None if self.failed_snapshots.any() => self.log_memory_budget(),
            None => self.log_budget(),
        };
        match limit.saturating_sub(log + evicted + snapshot) {
            // If a snapshot cannot free anything, the log may be full of uncommitted entries, which
            // only a new entry can commit or replace. Report one free byte, so that the driver
            // admits it.
            0 if !self.can_compact_log() => 1,
            available => available,
        }
    }

    /// The maximum memory overhead of a single-item entry, excluding the two copies of its data in
    /// the log and the state.
    pub(crate) fn entry_overhead_max(&self) -> u64 {
        let copies = if self.is_frozen() { COPIED_ITEMS } else { 1 };
        ENTRY_OVERHEAD + copies * self.state.machine.item_overhead()
    }

    pub(crate) fn state_bytes(&self) -> u64 {
        let machine = &self.state.machine;
        machine.bytes() + machine.item_overhead() * machine.items_in_memory()
    }

    /// How much history the state machine may keep in addition to the current state.
    pub fn history_bytes_max(&self) -> u64 {
        self.history_bytes_beside(self.state_bytes())
    }

    fn history_bytes_beside(&self, state: u64) -> u64 {
        let Memory { budget, history, pressure, .. } = self.memory;
        let free = if pressure == PressureLevel::None { budget.saturating_sub(state) } else { 0 };
        history.min(free / HISTORY_DIVISOR)
    }

    /// Passes the current limits to the state machine.
    pub(super) fn limit_history(&mut self) {
        let Memory { budget, disk, history_saved, unread_from, pressure, .. } = self.memory;
        let state = self.state_bytes();
        let history = self.history_bytes_beside(state);
        let is_short_of_memory = PressureLevel::RefuseGrowth <= pressure;
        let MachineLimits { retained_bytes, .. } = MachineLimits::for_loading(budget);
        let snapshot_bytes_max =
            if self.failed_snapshots.any() { 0 } else { disk.snapshot_bytes_max() };
        self.state.machine.limit_memory(MachineLimits {
            history,
            history_saved: history_saved.min(snapshot_bytes_max.saturating_sub(state)),
            unread_from,
            retained_bytes: if is_short_of_memory { 0 } else { retained_bytes },
            is_short: is_short_of_memory,
            time_ms: self.log_time.now(self.node.now()).unwrap_or(0),
        });
        self.memory.state_peak = self.memory.state_peak.max(state);
        if let Some(frozen) = &mut self.memory.frozen {
            frozen.state_peak = frozen.state_peak.max(state);
        }
    }

    /// Restarts peak size tracking at a new snapshot. The snapshot holds the frozen state if this
    /// node built it, or the current state if it has just been loaded.
    pub(super) fn reset_state_peak(&mut self) {
        let frozen = self.memory.frozen.map(|frozen| frozen.state_peak);
        self.memory.state_peak = frozen.unwrap_or_else(|| self.state_bytes());
    }

    /// Whether the driver has requested [`PressureLevel::Reload`], and the reload has not started
    /// yet.
    pub(super) fn must_reload(&self) -> bool {
        self.memory.pressure == PressureLevel::Reload && !self.memory.has_reloaded
    }

    /// Reloads the state from a snapshot that has just passed verification. A reload frees the
    /// state first, so it would destroy the only copy if the file were corrupt.
    pub(super) fn reload_if_due(&mut self) {
        let verified = self.repairs.take_verified();
        if self.must_reload()
            && !(self.is_frozen() || self.is_loading())
            && let Some(meta) = self.node.snapshot().filter(|meta| meta.last == self.state.applied)
        {
            match verified.filter(|verified| verified == meta) {
                Some(meta) => {
                    self.memory.has_reloaded = true;
                    self.apply(Apply::Install(meta));
                }
                None => self.verify_snapshot(),
            }
        }
    }

    /// Whether a command would grow the state while the process has no memory to spare.
    pub(super) fn exceeds_memory(&self, command: &[u8]) -> bool {
        PressureLevel::RefuseGrowth <= self.memory.pressure
            && self.state.machine.growth(command) != 0
    }

    /// The memory for the whole log, including evicted entries.
    pub(super) fn budgeted_log_bytes(&self) -> u64 {
        self.log_size().with(ENTRY_OVERHEAD)
    }

    fn log_size(&self) -> LogSize {
        self.log_size_after(Index(0))
    }

    fn log_size_after(&self, index: Index) -> LogSize {
        let after = index.max(self.node.first_index().prev());
        let entries = self.node.last().index.0.saturating_sub(after.0);
        LogSize { entries, bytes: self.node.log_bytes_after(after) }
    }

    /// The limit for the log, which must fit both in memory and on the disk.
    fn log_budget(&self) -> u64 {
        let in_memory = self.log_memory_budget();
        let on_disk = self.memory.log_disk.log_bytes_max();
        if in_memory <= on_disk / (WAL_ENTRY_OVERHEAD / ENTRY_OVERHEAD) {
            return in_memory;
        }
        in_memory.min(self.log_size().convert(on_disk, WAL_ENTRY_OVERHEAD, ENTRY_OVERHEAD))
    }

    /// Whether the log has nearly used up its share of the disk, and no snapshot can compact it.
    pub(super) fn is_log_out_of_space(&self) -> bool {
        self.failed_snapshots.any()
            && self.memory.log_disk.log_bytes_max() / 4 * 3
                <= self.log_size().with(WAL_ENTRY_OVERHEAD)
    }

    /// The memory for the log, and for the old data that a snapshot needs. A state that is being
    /// loaded may have any size.
    fn log_memory_budget(&self) -> u64 {
        if PressureLevel::ShortenLog <= self.memory.pressure {
            return self.memory.budget / SHORTENED_LOG_BUDGET_DIVISOR;
        }
        let current = self.state_bytes() + self.state.machine.history().held;
        let reserved =
            if self.is_loading() { u64::MAX } else { current.max(self.memory.state_peak) };
        self.memory.budget.saturating_sub(reserved).max(self.memory.budget / MIN_LOG_BUDGET_DIVISOR)
    }

    /// The log memory usage that triggers a snapshot.
    pub(super) fn log_memory_max(&self) -> u64 {
        self.log_budget() / 3 * 2
    }

    /// The maximum total size of the entries retained for lagging peers after a snapshot. Including
    /// overhead, they fill a third of the log budget.
    pub(super) fn bytes_for_peers_max(&self) -> u64 {
        self.entry_bytes_within(self.log_budget() / 3, ENTRY_OVERHEAD)
    }

    /// The total size of the entries that fit in `limit`, assuming that they resemble those in the
    /// log and need `overhead` extra bytes each.
    pub(super) fn entry_bytes_within(&self, limit: u64, overhead: u64) -> u64 {
        self.log_size().convert(limit, overhead, 0)
    }

    /// Frees the state, because a snapshot will replace it.
    pub(super) fn free_memory_for_loading(&mut self) {
        let Some(empty) = self.memory.empty else { return };
        let old = std::mem::replace(&mut self.state.machine, empty());
        self.discard(old);
    }

    /// Drops a state machine in a background job, because freeing it may take as long as building
    /// it.
    pub(super) fn discard(&mut self, machine: S) {
        self.turn.snapshots.push(SnapshotJob(Job::Discard(Box::new(machine))));
    }

    pub(super) fn is_under_pressure(&self) -> bool {
        self.memory.pressure != PressureLevel::None
    }

    /// The limits for loading a snapshot.
    pub(super) fn loading_limits(&self) -> MachineLimits {
        let budget = if self.is_under_pressure() { 0 } else { self.memory.budget };
        MachineLimits::for_loading_beside(budget, self.memory_use().log)
    }

    /// Records that a snapshot of the current state is being written.
    pub(super) fn freeze(&mut self) {
        let applied = self.state.applied.index;
        let bytes = self.state_bytes();
        let HistorySize { saved: history, dropped: history_dropped, .. } =
            self.state.machine.history();
        self.memory.frozen = Some(FrozenState {
            applied,
            bytes,
            state_peak: bytes,
            history,
            history_dropped,
            extra_items: 0,
        });
    }

    /// Counts the items that an entry may write while a snapshot is in progress, to estimate the
    /// copy-on-write overhead.
    pub(super) fn record_copies(&mut self, entry: &Entry) {
        if let Some(frozen) = &mut self.memory.frozen
            && let Some(command) = decode_command(entry)
        {
            frozen.extra_items += self.state.machine.items_written_max(&command).saturating_sub(1);
        }
    }

    /// Records that the snapshot is no longer being written.
    pub(super) fn unfreeze(&mut self) {
        self.memory.frozen = None;
    }

    /// Whether a snapshot of the state is being written.
    pub(super) fn is_frozen(&self) -> bool {
        self.memory.frozen.is_some()
    }

    /// Whether the log needs so much memory that writes will soon wait for a snapshot.
    pub(super) fn needs_compaction(&self) -> bool {
        self.log_memory_max() < self.budgeted_log_bytes()
    }
}

pub(super) fn decode_command(entry: &Entry) -> Option<Bytes> {
    let Content::Command { command, .. } = Content::from_entry(entry)? else { return None };
    Some(command)
}
