//! The memory of a simulated process, as the kernel would report it.

use raft_core::Instant;
use raft_replica::DiskShare;
use raft_replica::driver::{Gauge, MemoryAction, MemoryLimits, MemoryReport};

use crate::agenda::Env;
use crate::rng::Rng;

/// The memory budget of a node, as a multiple of its quota.
const BUDGET_IN_QUOTAS: u64 = 4;

/// The memory limit of a process.
const PROCESS_BYTES: u64 = 1 << 30;

/// How long a random peak, or the gap after it, lasts. Some outlast the whole escalation.
const PEAK_US: (u64, u64) = (20_000, 2_500_000);

/// What a process's memory holds, in percent of its limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Heap {
    /// Nothing frees this memory.
    pub(crate) live: u64,
    /// A release frees this memory.
    pub(crate) freed: u64,
    /// Closing the client connections frees this memory.
    pub(crate) clients: u64,
    /// Loading a snapshot frees this memory.
    pub(crate) fragmented: u64,
}

/// The heap, and the server's part of memory management.
pub(super) struct Memory {
    pub(super) heap: Heap,
    gauge: Gauge,
    /// The size of the snapshot that is being written. Only drills report progress.
    pub(super) snapshot_bytes: u64,
    pub(super) is_snapshot_urgent: bool,
    peak_rng: Rng,
    next_peak_us: u64,
}

/// The current limits. After the fault phase, writes of any size must be possible.
pub(super) fn limits(env: &Env, quota_max: u64, disk: DiskShare) -> MemoryLimits {
    MemoryLimits {
        replica: env.scenario.quota.saturating_mul(BUDGET_IN_QUOTAS),
        quota: if env.faulty { env.scenario.quota } else { quota_max },
        disk,
        buffer: env.scenario.buffer_bytes,
        process: Some(PROCESS_BYTES),
    }
}

impl Memory {
    pub(super) fn new(peak_rng: Rng) -> Self {
        Self {
            heap: Heap::default(),
            gauge: Gauge::default(),
            snapshot_bytes: 0,
            is_snapshot_urgent: false,
            peak_rng,
            next_peak_us: 0,
        }
    }

    /// Changes the usage at random, until the fault phase ends.
    pub(super) fn draw_peak(&mut self, env: &Env) {
        let empty = Heap::default();
        if !env.faulty {
            self.heap = empty;
        } else if self.next_peak_us <= env.now_us {
            self.next_peak_us = env.now_us + self.peak_rng.within(PEAK_US);
            let percent = self.peak_rng.between(70, 90);
            let live = Heap { live: percent, ..empty };
            let fragmented = Heap { fragmented: percent, ..empty };
            self.heap = self.peak_rng.pick(&[empty, empty, live, fragmented]);
        }
    }

    /// The usage in bytes. Takes a sample if one is due.
    pub(super) fn used(&mut self, now: Instant) -> u64 {
        if self.gauge.next_sample_at() <= now {
            let action = self.gauge.record_sample(now, self.bytes());
            self.execute(now, action);
        }
        self.gauge.used()
    }

    pub(super) fn record_turn(&mut self, now: Instant, report: &MemoryReport) {
        self.is_snapshot_urgent = report.is_snapshot_urgent;
        let action = self.gauge.record_turn(report);
        self.execute(now, action);
    }

    fn execute(&mut self, now: Instant, mut action: Option<MemoryAction>) {
        if action == Some(MemoryAction::Release) {
            self.heap.freed = 0;
            action = self.gauge.record_release(now, now, self.bytes());
        }
        if action == Some(MemoryAction::Disconnect) {
            self.heap.clients = 0;
        }
    }

    fn bytes(&self) -> u64 {
        let Heap { live, freed, clients, fragmented } = self.heap;
        self.gauge.limit() / 100 * (live + freed + clients + fragmented)
    }
}
