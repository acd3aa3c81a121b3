//! The memory that a replica uses, and its limits.
//!
//! The *budget* is all the memory that the replica may use. It has three parts:
//!
//! 1. The state. A leader refuses a command that would make the state larger than the *quota*.
//! 2. The history. It may take a quarter of what the state leaves.
//! 3. The rest, called the *log budget*. It holds the log, and the old data that a running snapshot
//!    still needs.
//!
//! These rules keep the log within the log budget:
//!
//! * The replica takes a snapshot when the entries since the last snapshot fill a third of the
//!   log budget, or when the whole log fills two thirds.
//! * After a snapshot, older entries that stay for peers fill at most a third.
//! * When the log budget is used up, the driver must add no entries, see [`Replica::room`].
//!
//! All these numbers are estimates. If the driver measures more, it asks for [`Relief`].

use bytes::Bytes;
use raft_core::{Apply, Entry, Index};

use super::Replica;
use crate::envelope::Content;
use crate::jobs::{Job, SnapshotJob};
use crate::state_machine::{MachineLimits, StateMachine};

/// The memory that a replica uses, in bytes. The parts are estimates: they contain the data and a
/// typical overhead for each item.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct MemoryUse {
    /// The state machine's data, without any overhead.
    pub data: u64,
    /// The state: the data with the overhead of its items. The quota limits this number.
    pub state: u64,
    /// The history of the key-value store: its recent changes. The quota does not count it.
    pub history: u64,
    /// The log in memory.
    pub log: u64,
    /// Old data that only a running snapshot still needs.
    pub snapshot: u64,
}

impl MemoryUse {
    /// The sum of the parts.
    pub fn total(&self) -> u64 {
        self.state + self.history + self.log + self.snapshot
    }
}

/// What a replica gives up because its process is short of memory. Each step includes the earlier ones.
/// Internal.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Relief {
    #[default]
    None,
    /// The replica keeps only the history that all nodes share, or that watchers have yet to read.
    DropHistory,
    /// The replica keeps the log short.
    ShortenLog,
    /// The replica keeps no history for watchers, and as the leader it refuses commands that
    /// enlarge the state.
    RefuseGrowth,
    /// [`Replica::room`] is 0, even after a snapshot, until the driver sets a lower step.
    StopWrites,
    /// The replica takes a snapshot and loads it, once. The new state has no gaps between its
    /// allocations.
    Reload,
}

/// The limits, and the state of which a snapshot is being written.
#[derive(Debug)]
pub(super) struct Memory<S> {
    budget: u64,
    /// The limits of the history in memory and in snapshots.
    history: u64,
    history_saved: u64,
    /// The first revision that the node's watchers have yet to read. `i64::MAX` without watchers.
    unread_from: i64,
    frozen: Option<FrozenState>,
    /// The largest size of the state since the newest snapshot. A restart applies the same entries
    /// again, so the state will have this size again, while the whole log is in memory.
    state_peak: u64,
    relief: Relief,
    has_reloaded: bool,
    /// Creates the state machine that stands in while a snapshot is loaded.
    empty: Option<fn() -> S>,
}

/// The state of which a snapshot is being written. The snapshot keeps the data of this state in
/// memory, even if later commands overwrite or delete that data.
#[derive(Clone, Copy, Debug)]
struct FrozenState {
    applied: Index,
    bytes: u64,
    /// The largest size of the live state since the freeze.
    state_peak: u64,
    /// The size of the history that the snapshot includes.
    history: u64,
    /// The number of items that the commands since the freeze have written, beyond one for each
    /// command.
    further_items: u64,
}

/// The memory that an entry needs beyond [`raft_core::Entry::size`], for its place in the log.
const ENTRY_OVERHEAD: u64 = 64;

/// A command that changes a frozen state copies a part of its structure, such as a node of a tree.
/// This part has the overhead of about this many items.
const COPIED_ITEMS: u64 = 16;

/// The log budget is at least the budget divided by this number, however large the state is.
/// Otherwise no client could delete anything.
const MIN_LOG_BUDGET_DIVISOR: u64 = 4;

/// From [`Relief::ShortenLog`] on, the log budget is the budget divided by this number.
const SHORTENED_LOG_BUDGET_DIVISOR: u64 = 16;

/// The history may have the memory that the state leaves, divided by this number.
const HISTORY_DIVISOR: u64 = 4;

/// The limit of the history in memory, unless the driver sets another limit.
const HISTORY_DEFAULT: u64 = 64 << 20;

impl<S> Default for Memory<S> {
    fn default() -> Self {
        Self {
            budget: u64::MAX,
            history: HISTORY_DEFAULT,
            history_saved: 0,
            unread_from: i64::MAX,
            frozen: None,
            state_peak: 0,
            relief: Relief::None,
            has_reloaded: false,
            empty: None,
        }
    }
}

impl<S: StateMachine> Replica<S> {
    /// Sets the number of bytes that the replica should not exceed. There is no limit by default.
    pub fn set_memory_budget(&mut self, bytes: u64) {
        self.memory.budget = bytes;
    }

    /// Sets the most bytes of history in memory and in snapshots. The history in memory also gives way
    /// to the state. Internal.
    #[doc(hidden)]
    pub fn set_history_limits(&mut self, bytes: u64, saved_bytes: u64) {
        self.memory.history = bytes;
        self.memory.history_saved = saved_bytes;
        self.limit_history();
    }

    /// Keeps the history from this revision on for the node's watchers, as long as that leaves the
    /// minimum of the log budget. Internal.
    #[doc(hidden)]
    pub fn keep_history_from(&mut self, revision: i64) {
        if std::mem::replace(&mut self.memory.unread_from, revision) != revision {
            self.limit_history();
        }
    }

    /// Tells the replica what it must give up. Internal.
    #[doc(hidden)]
    pub fn set_relief(&mut self, relief: Relief) {
        self.memory.relief = relief;
        if relief != Relief::Reload {
            self.memory.has_reloaded = false;
        }
    }

    /// Lets the replica free its state before it loads a snapshot from the leader, so that it never
    /// has two states. The result of `empty` stands in meanwhile. Internal.
    #[doc(hidden)]
    pub fn free_state_before_loading(&mut self, empty: fn() -> S) {
        self.memory.empty = Some(empty);
    }

    /// Whether the replica is loading a snapshot, so that [`Replica::machine`] may be empty. Internal.
    #[doc(hidden)]
    pub fn is_loading(&self) -> bool {
        self.loading.is_some()
    }

    /// The memory that the replica uses now.
    pub fn memory_use(&self) -> MemoryUse {
        let data = self.state.machine.bytes();
        let state = self.state_bytes();
        let snapshot = self.memory.frozen.map_or(0, |frozen| {
            // Each byte written since the freeze has either enlarged the state, or replaced old
            // data that only the snapshot still needs.
            let copied = COPIED_ITEMS * self.state.machine.item_overhead();
            let added = self.log_bytes_with(frozen.applied, copied) + frozen.further_items * copied;
            let replaced = (frozen.bytes + added).saturating_sub(state);
            // The snapshot needs at most the whole frozen state, and always its history.
            replaced.min(frozen.bytes) + frozen.history
        });
        let history = self.state.machine.history_bytes();
        let log = self.log_bytes_with(Index(0), ENTRY_OVERHEAD);
        MemoryUse { data, state, history, log, snapshot }
    }

    /// The number of bytes by which the memory may grow through new entries. Without room, the driver
    /// must delay writes, and appends from the leader. This cannot deadlock: the replica does not
    /// need a new entry to regain room. Internal.
    #[doc(hidden)]
    pub fn room(&self) -> u64 {
        if Relief::StopWrites <= self.memory.relief {
            return 0;
        }
        let MemoryUse { log, snapshot, .. } = self.memory_use();
        // While the leader waits for a snapshot transfer, the log grows only in step with it.
        let limit = self.catch_up.log_limit().unwrap_or_else(|| self.log_budget());
        match limit.saturating_sub(log + snapshot) {
            // If no snapshot can shorten the log, it may be full of entries that only a further
            // entry can commit or replace. So one byte of room remains.
            0 if !self.will_shorten_log() => 1,
            room => room,
        }
    }

    /// The most memory that an entry with one item needs besides the two copies of its data, in the
    /// log and in the state. Internal.
    #[doc(hidden)]
    pub fn entry_overhead_max(&self) -> u64 {
        let copies = if self.is_frozen() { COPIED_ITEMS } else { 1 };
        ENTRY_OVERHEAD + copies * self.state.machine.item_overhead()
    }

    pub(super) fn state_bytes(&self) -> u64 {
        let machine = &self.state.machine;
        machine.bytes() + machine.item_overhead() * machine.items_in_memory()
    }

    /// Tells the state machine how much history it may keep beside the present state.
    pub(super) fn limit_history(&mut self) {
        let Memory { budget, history, history_saved, unread_from, relief, .. } = self.memory;
        let state = self.state_bytes();
        let free = if relief == Relief::None { budget.saturating_sub(state) } else { 0 };
        let history = history.min(free / HISTORY_DIVISOR);
        let is_short_of_memory = Relief::RefuseGrowth <= relief;
        let all_but_log_budget = budget - budget / MIN_LOG_BUDGET_DIVISOR;
        self.state.machine.limit_memory(MachineLimits {
            history,
            history_saved: history_saved.min(history),
            unread_from,
            unread_bytes: if is_short_of_memory { 0 } else { all_but_log_budget },
            is_short: is_short_of_memory,
        });
        self.memory.state_peak = self.memory.state_peak.max(state);
        if let Some(frozen) = &mut self.memory.frozen {
            frozen.state_peak = frozen.state_peak.max(state);
        }
    }

    /// Measures the state's peak size from a new snapshot on. That snapshot has the frozen state if
    /// this node built it, or the present state if this node has just loaded it.
    pub(super) fn note_new_snapshot(&mut self) {
        let frozen = self.memory.frozen.map(|frozen| frozen.state_peak);
        self.memory.state_peak = frozen.unwrap_or_else(|| self.state_bytes());
    }

    /// Whether the driver has asked for [`Relief::Reload`], and the reload has not begun yet.
    pub(super) fn must_reload(&self) -> bool {
        self.memory.relief == Relief::Reload && !self.memory.has_reloaded
    }

    pub(super) fn reload_if_due(&mut self) {
        if self.must_reload()
            && !(self.is_frozen() || self.is_loading())
            && let Some(meta) = self.node.snapshot().filter(|it| it.last == self.state.applied)
        {
            let install = Apply::Install(meta.clone());
            self.memory.has_reloaded = true;
            self.apply(install);
        }
    }

    /// Whether a command would enlarge the state although the process has no memory for it.
    pub(super) fn exceeds_memory(&self, command: &[u8]) -> bool {
        Relief::RefuseGrowth <= self.memory.relief && self.state.machine.growth(command) != 0
    }

    /// The size of the entries after `index` in the log, if each has `overhead` more bytes.
    fn log_bytes_with(&self, index: Index, overhead: u64) -> u64 {
        let after = index.max(self.node.first_index().prev());
        let entries = self.node.last().index.0.saturating_sub(after.0);
        self.node.log_bytes_after(after) + entries * overhead
    }

    /// The memory for the log, and for the old data that a snapshot needs. A state that is being loaded
    /// may have any size.
    fn log_budget(&self) -> u64 {
        if Relief::ShortenLog <= self.memory.relief {
            return self.memory.budget / SHORTENED_LOG_BUDGET_DIVISOR;
        }
        let present = self.state_bytes() + self.state.machine.history_bytes();
        let reserved =
            if self.is_loading() { u64::MAX } else { present.max(self.memory.state_peak) };
        self.memory.budget.saturating_sub(reserved).max(self.memory.budget / MIN_LOG_BUDGET_DIVISOR)
    }

    /// The memory that the log may use before a snapshot begins.
    pub(super) fn log_memory_max(&self) -> u64 {
        self.log_budget() / 3 * 2
    }

    /// The most bytes of entries that stay in the log for lagging peers after a snapshot. With
    /// their overhead, they fill a third of the log budget.
    pub(super) fn bytes_for_peers_max(&self) -> u64 {
        self.entry_bytes_within(self.log_budget() / 3, ENTRY_OVERHEAD)
    }

    /// The size of the entries that fit into `limit`, if they are like those in the log, and each needs `overhead`
    /// more bytes.
    pub(super) fn entry_bytes_within(&self, limit: u64, overhead: u64) -> u64 {
        let bytes = self.node.log_bytes_after(Index(0)).max(1);
        let cost = self.log_bytes_with(Index(0), overhead).max(1);
        let fitting = u128::from(limit) * u128::from(bytes) / u128::from(cost);
        u64::try_from(fitting).unwrap_or(u64::MAX)
    }

    /// Frees the state, because a snapshot will replace it.
    pub(super) fn make_memory_for_loading(&mut self) {
        let Some(empty) = self.memory.empty else { return };
        let old = std::mem::replace(&mut self.state.machine, empty());
        self.discard(old);
    }

    /// Freeing a state may take as long as building it, so a snapshot job does it.
    pub(super) fn discard(&mut self, machine: S) {
        self.turn.snapshots.push(SnapshotJob(Job::Discard(Box::new(machine))));
    }

    /// Notes that a snapshot of the current state is being written.
    pub(super) fn freeze(&mut self) {
        let applied = self.state.applied.index;
        let bytes = self.state_bytes();
        let history = self.state.machine.history_bytes().min(self.memory.history_saved);
        let frozen = FrozenState { applied, bytes, state_peak: bytes, history, further_items: 0 };
        self.memory.frozen = Some(frozen);
    }

    /// Notes what an applied entry has copied from a frozen state.
    pub(super) fn note_copies(&mut self, entry: &Entry) {
        if let Some(frozen) = &mut self.memory.frozen
            && let Some(command) = command_of(entry)
        {
            frozen.further_items +=
                self.state.machine.items_written_max(&command).saturating_sub(1);
        }
    }

    /// Notes that no snapshot is being written any more.
    pub(super) fn thaw(&mut self) {
        self.memory.frozen = None;
    }

    /// Whether a snapshot of the state is being written.
    pub(super) fn is_frozen(&self) -> bool {
        self.memory.frozen.is_some()
    }

    /// Whether the log needs so much memory that writes will soon wait for a snapshot.
    pub(super) fn must_shorten_log(&self) -> bool {
        self.log_memory_max() < self.log_bytes_with(Index(0), ENTRY_OVERHEAD)
    }
}

pub(super) fn command_of(entry: &Entry) -> Option<Bytes> {
    let Content::Command { command, .. } = Content::of(entry)? else { return None };
    Some(command)
}
