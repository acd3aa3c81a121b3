//! The memory that a replica uses, and its limits.
//!
//! The quota limits the state: a leader appends no command that would exceed it. The rest of the
//! budget is the spare memory. It holds the log, and the old data that a running snapshot still needs:
//!
//! * The replica takes a snapshot when new entries have a third of it, or the log has two thirds.
//! * After a snapshot, at most a third of it holds older entries for peers.
//! * When it is used up, the driver must add no entries, see [`Replica::room`].

use raft_core::{Index, Payload};

use super::Replica;
use crate::envelope::{Content, Envelope};
use crate::jobs::{Job, SnapshotJob};
use crate::request::{Request, RequestKind};
use crate::state_machine::StateMachine;

/// The memory that a replica uses, in bytes. The parts are estimates: they contain the data and a
/// typical overhead for each item.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct MemoryUse {
    /// The state machine's data, without any overhead.
    pub data: u64,
    /// The state: the data with the overhead of its items. The quota limits this number.
    pub state: u64,
    /// The log in memory.
    pub log: u64,
    /// Old data that only a running snapshot still needs.
    pub snapshot: u64,
}

impl MemoryUse {
    /// The sum of the parts.
    pub fn total(&self) -> u64 {
        self.state + self.log + self.snapshot
    }
}

/// The limits, and the state of which a snapshot is being written.
#[derive(Debug)]
pub(super) struct Memory<S> {
    budget: u64,
    quota: u64,
    frozen: Option<Frozen>,
    /// Creates the state machine that stands in while a snapshot is loaded.
    empty: Option<fn() -> S>,
}

#[derive(Clone, Copy, Debug)]
struct Frozen {
    applied: Index,
    bytes: u64,
}

/// The memory that an entry needs beyond [`raft_core::Entry::size`], for its place in the log.
const ENTRY_OVERHEAD: u64 = 64;

/// A command that changes a frozen state copies a part of its structure, such as a node of a tree.
/// This part has the overhead of about this many items.
const COPIED_ITEMS: u64 = 10;

/// The spare memory is at least one part in this many of the budget, however large the state is.
/// Otherwise no client could delete anything.
const SPARE_PART_MIN: u64 = 4;

/// If more entries than this are not applied yet, the replica estimates their growth by their length.
const COUNTED_MAX: u64 = 4096;

impl<S> Default for Memory<S> {
    fn default() -> Self {
        Self { budget: u64::MAX, quota: u64::MAX, frozen: None, empty: None }
    }
}

impl<S: StateMachine> Replica<S> {
    /// Sets the number of bytes that the replica should not exceed. There is no limit by default.
    pub fn set_memory_budget(&mut self, bytes: u64) {
        self.memory.budget = bytes;
    }

    /// Sets the maximum number of bytes of [`MemoryUse::state`]. A leader refuses a command that
    /// would exceed it with [`crate::Refused::DiskFull`], and accepts every command that frees
    /// space. There is no limit by default.
    pub fn set_quota(&mut self, bytes: u64) {
        self.memory.quota = bytes;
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
        let (data, state) = (self.state.machine.bytes(), self.state_bytes());
        let snapshot = self.memory.frozen.map_or(0, |frozen| {
            // What was added since is either in the state, or has replaced other data.
            let copied = COPIED_ITEMS * self.state.machine.item_overhead();
            let added = self.log_bytes_with(frozen.applied, copied);
            (frozen.bytes + added).saturating_sub(state).min(frozen.bytes)
        });
        MemoryUse { data, state, log: self.log_bytes_with(Index(0), ENTRY_OVERHEAD), snapshot }
    }

    /// The number of bytes by which the memory may grow through new entries. Without room, the driver
    /// must delay writes, and appends from the leader. There will be room again without them. Internal.
    #[doc(hidden)]
    pub fn room(&self) -> u64 {
        let MemoryUse { log, snapshot, .. } = self.memory_use();
        let allowed = self.catch_up.allowed().unwrap_or_else(|| self.spare_memory());
        match allowed.saturating_sub(log + snapshot) {
            // The log may be full of entries that only a further entry can commit or replace.
            0 => u64::from(!self.will_shorten_log()),
            room => room,
        }
    }

    /// The most memory that an entry needs besides twice its size. Internal.
    #[doc(hidden)]
    pub fn entry_overhead_max(&self) -> u64 {
        let copies = if self.is_frozen() { COPIED_ITEMS } else { 1 };
        ENTRY_OVERHEAD + copies * self.state.machine.item_overhead()
    }

    fn state_bytes(&self) -> u64 {
        let machine = &self.state.machine;
        machine.bytes() + machine.item_overhead() * machine.len()
    }

    /// The size of the entries after `index` in the log, if each has `overhead` more bytes.
    fn log_bytes_with(&self, index: Index, overhead: u64) -> u64 {
        let after = index.max(self.node.first_index().prev());
        let entries = self.node.last().index.0.saturating_sub(after.0);
        self.node.log_bytes_after(after) + entries * overhead
    }

    /// The memory for the log, and for the old data that a snapshot needs. A state that is being loaded
    /// may have any size.
    fn spare_memory(&self) -> u64 {
        let state = if self.is_loading() { u64::MAX } else { self.state_bytes() };
        self.memory.budget.saturating_sub(state).max(self.memory.budget / SPARE_PART_MIN)
    }

    /// The memory that the log may use before a snapshot begins.
    pub(super) fn log_memory_max(&self) -> u64 {
        self.spare_memory() / 3 * 2
    }

    /// The size of the entries that need a third of the spare memory.
    pub(super) fn kept_bytes_max(&self) -> u64 {
        let bytes = self.node.log_bytes_after(Index(0)).max(1);
        let memory = self.log_bytes_with(Index(0), ENTRY_OVERHEAD).max(1);
        let kept = u128::from(self.spare_memory() / 3) * u128::from(bytes) / u128::from(memory);
        u64::try_from(kept).unwrap_or(u64::MAX)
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
        let (applied, bytes) = (self.state.applied.index, self.state_bytes());
        self.memory.frozen = Some(Frozen { applied, bytes });
    }

    /// Notes that no snapshot is being written any more.
    pub(super) fn thaw(&mut self) {
        self.memory.frozen = None;
    }

    /// Whether a snapshot of the state is being written.
    pub(super) fn is_frozen(&self) -> bool {
        self.memory.frozen.is_some()
    }

    /// The number of bytes of entries after which the replica takes a snapshot: twice the size of the
    /// last snapshot, so that snapshots cost half as much as the log itself, unless the budget requires
    /// more frequent snapshots.
    pub(super) fn log_bytes_between_snapshots(&self, last_size: u64) -> u64 {
        self.policy.snapshot_bytes.max(2 * last_size).min(self.kept_bytes_max())
    }

    /// Whether the log needs so much memory that writes will soon wait for a snapshot.
    pub(super) fn must_shorten_log(&self) -> bool {
        self.log_memory_max() < self.log_bytes_with(Index(0), ENTRY_OVERHEAD)
    }

    /// The growth through the log, if these requests could exceed the quota of a leader. Other nodes
    /// refer the client to the leader instead.
    pub(super) fn growth_before<'a>(
        &self,
        requests: impl Iterator<Item = &'a Request>,
    ) -> Option<u64> {
        let overhead = self.state.machine.item_overhead();
        let length = |request: &Request| match &request.kind {
            RequestKind::Command { command, .. } => command.len() as u64 + overhead,
            RequestKind::OpenSession => 0,
        };
        // No entry enlarges the state by more than its length and the overhead of an item.
        let log = self.log_bytes_with(self.state.applied.index, overhead);
        let most = self.state_bytes() + log + requests.map(length).sum::<u64>();
        (self.memory.quota < most && self.is_leader()).then(|| self.growth_of_log())
    }

    /// Whether a command would exceed the quota after the state has grown by `growth`. Otherwise,
    /// adds its own growth.
    pub(super) fn exceeds_quota(&self, command: &[u8], growth: &mut u64) -> bool {
        let own = self.state.machine.growth(command);
        let exceeds = own != 0 && self.memory.quota < self.state_bytes() + *growth + own;
        if !exceeds {
            *growth += own;
        }
        exceeds
    }

    /// The number of bytes by which the entries that are not applied yet can enlarge the state. All
    /// of them are compared with the present state. So the sum is no less than the growth after any
    /// of the entries, even if some of them first make a value shorter.
    fn growth_of_log(&self) -> u64 {
        let (applied, last) = (self.state.applied.index, self.node.last().index);
        if last.0.saturating_sub(applied.0) > COUNTED_MAX {
            return self.log_bytes_with(applied, self.state.machine.item_overhead());
        }
        let growth = (applied.next().0..=last.0).map(|index| {
            let Some(Payload::Data(data)) = self.node.entry(Index(index)).map(|it| &it.payload)
            else {
                return 0;
            };
            match Envelope::decode(data.clone()) {
                Some(Envelope { content: Content::Command { command, .. }, .. }) => {
                    self.state.machine.growth(&command)
                }
                _ => 0,
            }
        });
        growth.sum()
    }
}
