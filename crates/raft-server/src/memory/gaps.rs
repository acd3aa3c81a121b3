//! Decides when a node loads its state again, to remove fragmentation: the gaps that deleted values
//! have left in the heap.
//!
//! No allocator reports its gaps. They are a part of the memory that the estimates do not explain,
//! like the program and the buffers of clients. So the node cannot know whether a reload will help.
//! The unexplained memory that remains after a reload counts as unavoidable, and only growth beyond
//! it leads to another reload.

use std::time::{Duration, Instant};

/// The possible gain of a reload must be at least the limit divided by this number.
const GAIN_DIVISOR: u64 = 16;

/// A reload delays all requests, for a time that grows with the state. So the gaps must have lasted
/// for `LASTING_MIN`, plus one second for each `STATE_BYTES_PER_SECOND` of the state.
const LASTING_MIN: Duration = Duration::from_secs(2);
const STATE_BYTES_PER_SECOND: u64 = 32 << 20;

/// The time that the replica gets to begin each of its two steps: the snapshot, and the loading.
const STEP_TIME: Duration = Duration::from_millis(500);

/// What the gauge knows at one moment. Sizes are in bytes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sample {
    pub(super) limit: u64,
    pub(super) state: u64,
    /// The memory of the process beyond the estimates of the replica.
    pub(super) unexplained: u64,
    pub(super) drops_history: bool,
    /// Whether a usual history would fit into the process.
    pub(super) has_room: bool,
    /// Whether the replica builds or loads a snapshot.
    pub(super) is_busy: bool,
}

#[derive(Debug, Default)]
pub(super) struct Gaps {
    /// The least unexplained memory since the state was loaded.
    unavoidable: Option<u64>,
    phase: Phase,
}

#[derive(Clone, Copy, Debug, Default)]
enum Phase {
    #[default]
    Harmless,
    /// Since this time, gaps may be the reason why the history has no room.
    Suspected(Instant),
    /// The replica shall reload. It was last busy at this time.
    Reloading(Instant),
}

impl Gaps {
    /// Notes that the replica loads a snapshot, for whatever reason.
    pub(super) fn note_loading(&mut self) {
        self.unavoidable = None;
        if let Phase::Suspected(_) = self.phase {
            self.phase = Phase::Harmless;
        }
    }

    pub(super) fn advance(&mut self, now: Instant, sample: Sample) {
        let Sample { limit, state, unexplained, drops_history, has_room, is_busy } = sample;
        let unavoidable = self.unavoidable.map_or(unexplained, |it| it.min(unexplained));
        self.unavoidable = Some(unavoidable);
        let would_help = !has_room && limit / GAIN_DIVISOR <= unexplained - unavoidable;
        let lasting = LASTING_MIN + Duration::from_secs(state / STATE_BYTES_PER_SECOND);
        self.phase = match self.phase {
            Phase::Reloading(_) if is_busy => Phase::Reloading(now),
            Phase::Reloading(busy) if now < busy + STEP_TIME => self.phase,
            Phase::Harmless if would_help && drops_history => Phase::Suspected(now),
            Phase::Suspected(since) if would_help && now < since + lasting => self.phase,
            Phase::Suspected(_) if would_help => Phase::Reloading(now),
            _ => Phase::Harmless,
        };
    }

    pub(super) fn are_suspected(&self) -> bool {
        matches!(self.phase, Phase::Suspected(_))
    }

    pub(super) fn need_reload(&self) -> bool {
        matches!(self.phase, Phase::Reloading(_))
    }
}
