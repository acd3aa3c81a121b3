//! Heap defragmentation: decides when to reload the state to reclaim the gaps left by deleted
//! values.
//!
//! Allocators do not report fragmentation. The node only sees *unexplained* memory: the process's
//! usage minus the replica's estimates. That also includes the binary and client buffers, so the
//! node cannot know whether a reload will help. Whatever remains unexplained after a reload is
//! considered unavoidable, and only growth beyond it triggers another.

use std::time::Duration;

use raft_core::Instant;

/// A reload is only worthwhile if it could free at least 1/16 of the memory limit.
const GAIN_DIVISOR: u64 = 16;

/// A reload delays all requests, for longer the larger the state is. Fragmentation must therefore
/// persist for `DURATION_MIN`, plus one second per `STATE_BYTES_PER_SECOND` of state.
const DURATION_MIN: Duration = Duration::from_secs(2);
const STATE_BYTES_PER_SECOND: u64 = 32 << 20;

/// How long the replica has to start each of its two steps: taking the snapshot and loading it.
const STEP_TIMEOUT: Duration = Duration::from_millis(500);

/// One gauge reading. Sizes are in bytes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sample {
    pub(super) limit: u64,
    pub(super) state: u64,
    /// Process memory beyond the replica's estimates.
    pub(super) unexplained: u64,
    pub(super) drops_history: bool,
    /// Whether a typical history would fit in memory.
    pub(super) has_headroom: bool,
    /// Whether the replica is building or loading a snapshot.
    pub(super) is_busy: bool,
}

#[derive(Debug, Default)]
pub(super) struct Fragmentation {
    /// The minimum unexplained memory since the state was loaded.
    unavoidable: Option<u64>,
    phase: Phase,
}

#[derive(Clone, Copy, Debug, Default)]
enum Phase {
    #[default]
    Normal,
    /// Since this time, fragmentation may have been using memory that the MVCC history needs.
    Suspected(Instant),
    /// The replica should reload. It was last busy at this time.
    Reloading(Instant),
}

impl Fragmentation {
    /// Records that the replica is loading a snapshot, for whatever reason.
    pub(super) fn record_loading(&mut self) {
        self.unavoidable = None;
        if let Phase::Suspected(_) = self.phase {
            self.phase = Phase::Normal;
        }
    }

    pub(super) fn advance(&mut self, now: Instant, sample: Sample) {
        let Sample { limit, state, unexplained, drops_history, has_headroom, is_busy } = sample;
        let unavoidable = self.unavoidable.map_or(unexplained, |lowest| lowest.min(unexplained));
        self.unavoidable = Some(unavoidable);
        let would_help = !has_headroom && limit / GAIN_DIVISOR <= unexplained - unavoidable;
        let required_duration = DURATION_MIN + Duration::from_secs(state / STATE_BYTES_PER_SECOND);
        self.phase = match self.phase {
            Phase::Reloading(_) if is_busy => Phase::Reloading(now),
            Phase::Reloading(busy) if now.since(busy) < STEP_TIMEOUT => self.phase,
            Phase::Normal if would_help && drops_history => Phase::Suspected(now),
            Phase::Suspected(since) if would_help && now.since(since) < required_duration => {
                self.phase
            }
            Phase::Suspected(_) if would_help => Phase::Reloading(now),
            _ => Phase::Normal,
        };
    }

    pub(super) fn is_suspected(&self) -> bool {
        matches!(self.phase, Phase::Suspected(_))
    }

    pub(super) fn needs_reload(&self) -> bool {
        matches!(self.phase, Phase::Reloading(_))
    }
}
