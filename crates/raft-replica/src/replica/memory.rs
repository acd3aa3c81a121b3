//! The memory that a replica uses, and its limits.
//!
//! The budget covers the state, the log, and the data that a running snapshot still needs. If little
//! of the budget is left for the log, the replica takes its snapshots earlier. The driver must slow
//! down the writers, because only the driver knows how fast a snapshot is written. The quota limits
//! the state alone: a leader appends no command that would exceed it.

use std::time::Duration;

use raft_core::{Index, Instant, Payload};

use super::Replica;
use crate::envelope::{Content, Envelope};
use crate::request::{Request, RequestKind};
use crate::state_machine::StateMachine;

/// The memory that a replica uses, in bytes. The parts are estimates: they contain the data and a
/// typical overhead for each item.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct MemoryUse {
    /// The state machine's data, without any overhead. The quota limits this number.
    pub data: u64,
    /// The state: the data with the overhead of its items.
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
pub(super) struct Memory {
    budget: u64,
    quota: u64,
    frozen: Option<Frozen>,
    /// The time from which on a snapshot may be taken only because of the budget.
    shorten_at: Instant,
}

#[derive(Clone, Copy, Debug)]
struct Frozen {
    applied: Index,
    bytes: u64,
}

/// The typical memory that an item needs besides its data.
const ITEM_OVERHEAD: u64 = 100;

/// The part of the budget's free rest that the log can fill before the next snapshot begins. The
/// other parts are for entries that arrive while the snapshot is written, and for the data that they
/// replace.
const LOG_PART: u64 = 3;

/// The time between two snapshots that are only taken because of the budget.
const SHORTEN_AGAIN: Duration = Duration::from_secs(5);

/// If more entries than this are not applied yet, the replica estimates their growth by their length.
const COUNTED_MAX: u64 = 4096;

impl Default for Memory {
    fn default() -> Self {
        let (budget, quota) = (u64::MAX, u64::MAX);
        Self { budget, quota, frozen: None, shorten_at: Instant::default() }
    }
}

impl<S: StateMachine> Replica<S> {
    /// Sets the number of bytes that the replica should not exceed. There is no limit by default.
    pub fn set_memory_budget(&mut self, bytes: u64) {
        self.memory.budget = bytes;
    }

    /// Sets the maximum number of bytes of the state machine's data. A leader refuses a command that
    /// would exceed it with [`crate::Refused::DiskFull`], and accepts every command that frees
    /// space. There is no limit by default.
    pub fn set_quota(&mut self, bytes: u64) {
        self.memory.quota = bytes;
    }

    /// The memory that the replica uses now.
    pub fn memory_use(&self) -> MemoryUse {
        let (data, state) = (self.state.machine.bytes(), self.state_bytes());
        let snapshot = self.memory.frozen.map_or(0, |frozen| {
            // What was added since is either in the state, or has replaced other data.
            let added = self.node.log_bytes_after(frozen.applied);
            (frozen.bytes + added).saturating_sub(state).min(frozen.bytes)
        });
        MemoryUse { data, state, log: self.node.log_bytes_after(Index(0)), snapshot }
    }

    fn state_bytes(&self) -> u64 {
        self.state.machine.bytes() + ITEM_OVERHEAD * self.state.machine.len()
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
        let affordable = self.memory.budget.saturating_sub(self.state_bytes()) / LOG_PART;
        self.policy.snapshot_bytes.max((2 * last_size).min(affordable))
    }

    /// Whether the replica uses more memory than its budget.
    pub(super) fn exceeds_budget(&self) -> bool {
        self.memory.budget < self.memory_use().total()
    }

    /// Whether to take a snapshot only because the replica exceeds its budget. The log may keep many
    /// entries for a member that was receiving a snapshot, and only a new snapshot removes them.
    pub(super) fn must_shorten_log(&mut self) -> bool {
        let now = self.node.now();
        let must = self.memory.shorten_at <= now && self.exceeds_budget();
        if must {
            self.memory.shorten_at = now.after(SHORTEN_AGAIN);
        }
        must
    }

    /// The growth through the log, if these requests could exceed the quota of a leader. Other nodes
    /// refer the client to the leader instead.
    pub(super) fn growth_before(&self, requests: &[Request]) -> Option<u64> {
        let length = |request: &Request| match &request.kind {
            RequestKind::Command { command, .. } => command.len() as u64,
            RequestKind::OpenSession => 0,
        };
        // No entry enlarges the state by more than its length.
        let log = self.node.log_bytes_after(self.state.applied.index);
        let most = self.state.machine.bytes() + log + requests.iter().map(length).sum::<u64>();
        (self.memory.quota < most && self.is_leader()).then(|| self.growth_of_log())
    }

    /// Whether a command would exceed the quota after the state has grown by `growth`. Otherwise,
    /// adds its own growth.
    pub(super) fn exceeds_quota(&self, command: &[u8], growth: &mut u64) -> bool {
        let own = self.state.machine.growth(command);
        let exceeds = own != 0 && self.memory.quota < self.state.machine.bytes() + *growth + own;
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
        if COUNTED_MAX < last.0.saturating_sub(applied.0) {
            return self.node.log_bytes_after(applied);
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
