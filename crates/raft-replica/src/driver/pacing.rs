//! Write pacing. The replica's remaining capacity is spread over the duration of a snapshot, so
//! that writes slow down evenly instead of stalling.

use crate::MemoryUse;

/// A conservative ratio of in-memory to serialised per-item overhead, used to estimate a snapshot's
/// size. If the estimate were too low, writes would stall before the snapshot completed.
const SNAPSHOT_OVERHEAD_DIVISOR: u64 = 8;

/// A snapshot is written at least this many times as fast as the log grows.
const SNAPSHOT_SPEED_FACTOR: u64 = 2;

/// 1/32 of the budget, up to a maximum, is reserved for small writes, so that large writes cannot
/// starve them.
const RESERVE_DIVISOR: u64 = 32;
const RESERVE_BYTES_MAX: u64 = 16 << 20;

/// Derives the capacity for writes from the replica's usage and the progress of its snapshot.
#[derive(Debug)]
pub(super) struct Pacer {
    /// See [`super::Limits::unpaced_bytes`].
    unpaced_bytes: u64,
    reserve: u64,
    usage: MemoryUse,
    /// The number of bytes by which the replica may grow.
    free: u64,
    build: Option<Build>,
}

/// A snapshot that is being written.
#[derive(Clone, Copy, Debug)]
struct Build {
    /// The log size and the capacity for large writes when it started.
    log_before: u64,
    free_before: u64,
    written: u64,
    /// Whether writes have had to wait for it.
    is_awaited: bool,
}

impl Pacer {
    pub(super) fn new(unpaced_bytes: u64) -> Self {
        let usage = MemoryUse::default();
        Self { unpaced_bytes, reserve: RESERVE_BYTES_MAX, usage, free: u64::MAX, build: None }
    }

    pub(super) fn set_budget(&mut self, bytes: u64) {
        self.reserve = (bytes / RESERVE_DIVISOR).min(RESERVE_BYTES_MAX);
    }

    /// Records the replica's usage, and the number of bytes by which it may grow.
    pub(super) fn record_usage(&mut self, usage: MemoryUse, free: u64) {
        self.usage = usage;
        self.free = free;
        if let Some(build) = self.build {
            let is_awaited = build.is_awaited || self.large_write_capacity() == 0;
            self.build = Some(Build { is_awaited, ..build });
        }
    }

    /// Records the size of the snapshot so far, or `None` if none is being written.
    pub(super) fn record_progress(&mut self, written: Option<u64>) {
        self.build = written.map(|written| match self.build {
            Some(build) => Build { written, ..build },
            None => Build {
                log_before: self.log_bytes(),
                free_before: self.free.saturating_sub(self.reserve),
                written,
                is_awaited: false,
            },
        });
    }

    pub(super) fn usage(&self) -> MemoryUse {
        self.usage
    }

    pub(super) fn is_building(&self) -> bool {
        self.build.is_some()
    }

    /// How many bytes small writes may add.
    pub(super) fn small_write_capacity(&self) -> u64 {
        let Some(build) = self.build else { return self.free };
        // A quarter of the capacity is available immediately, and the rest as the snapshot
        // progresses.
        let free = self.free.saturating_sub(self.withheld_capacity(build) / 4 * 3);
        let log_growth_max =
            self.unpaced_bytes + self.reserve + build.written / SNAPSHOT_SPEED_FACTOR;
        free.min(log_growth_max.saturating_sub(self.log_growth(build)))
    }

    /// How many bytes large writes may add.
    pub(super) fn large_write_capacity(&self) -> u64 {
        self.small_write_capacity().saturating_sub(self.reserve)
    }

    /// Whether the snapshot worker is falling behind. Its other jobs, such as deleting a snapshot,
    /// are urgent only if writes are waiting: some disks stall if they discard blocks too fast.
    pub(super) fn is_snapshot_urgent(&self) -> bool {
        let Some(build) = self.build else { return self.large_write_capacity() == 0 };
        build.is_awaited
            || build.written < self.log_growth(build).saturating_mul(SNAPSHOT_SPEED_FACTOR)
            || self.free.saturating_sub(self.reserve) < self.withheld_capacity(build)
    }

    /// The share of the initial capacity withheld for the unwritten part of the snapshot.
    fn withheld_capacity(&self, build: Build) -> u64 {
        let MemoryUse { data, state, .. } = self.usage;
        let size = data + state.saturating_sub(data) / SNAPSHOT_OVERHEAD_DIVISOR;
        let unwritten = size.saturating_sub(build.written);
        let part = u128::from(build.free_before) * u128::from(unwritten) / u128::from(size.max(1));
        u64::try_from(part).unwrap_or(build.free_before)
    }

    fn log_growth(&self, build: Build) -> u64 {
        self.log_bytes().saturating_sub(build.log_before)
    }

    /// The size of the log, including evicted entries.
    fn log_bytes(&self) -> u64 {
        self.usage.log + self.usage.evicted
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    fn with_log(mib: u64) -> MemoryUse {
        MemoryUse { log: mib * MIB, ..MemoryUse::default() }
    }

    /// Returns a pacer whose snapshot has just started.
    fn building(budget: u64, usage: MemoryUse, free: u64) -> Pacer {
        let mut pacer = Pacer::new(64 * MIB);
        pacer.set_budget(budget);
        pacer.record_usage(usage, free);
        pacer.record_progress(Some(0));
        pacer
    }

    fn capacities(pacer: &Pacer) -> [u64; 2] {
        [pacer.large_write_capacity(), pacer.small_write_capacity()]
    }

    #[test]
    fn a_snapshot_is_urgent_while_the_log_grows_half_as_fast() {
        let mut pacer = building(u64::MAX, with_log(500), u64::MAX);
        assert!(!pacer.is_snapshot_urgent(), "the log has not grown");
        pacer.record_usage(with_log(502), u64::MAX);
        for (written, is_urgent) in [(Some(3), true), (Some(4), false), (None, false)] {
            pacer.record_progress(written.map(|mib| mib * MIB));
            assert_eq!(pacer.is_snapshot_urgent(), is_urgent, "{written:?} MiB");
        }
        pacer.record_progress(Some(0));
        assert!(!pacer.is_snapshot_urgent(), "the next snapshot starts from the current size");
    }

    #[test]
    fn the_log_grows_no_faster_than_the_snapshot_allows() {
        let mut pacer = building(u64::MAX, with_log(500), u64::MAX);
        assert_eq!(pacer.large_write_capacity(), 64 * MIB);
        pacer.record_usage(with_log(570), u64::MAX);
        assert_eq!(capacities(&pacer), [0, 10 * MIB]);
        pacer.record_progress(Some(20 * MIB));
        assert_eq!(pacer.large_write_capacity(), 4 * MIB);
        pacer.record_progress(None);
        assert!(500 * MIB < pacer.large_write_capacity());
    }

    /// A million keys with 20 bytes of data each. The snapshot adds up to 30 bytes to a key.
    #[test]
    fn writes_get_capacity_until_a_snapshot_of_small_values_ends() {
        let usage = MemoryUse { data: 20 * MIB, state: (20 + 264) * MIB, ..MemoryUse::default() };
        let mut pacer = building(450 * MIB, usage, 60 * MIB);
        for mib in 1..=50 {
            pacer.record_usage(usage, pacer.free - pacer.small_write_capacity());
            pacer.record_progress(Some(mib * MIB));
            assert_ne!(pacer.small_write_capacity(), 0, "after {mib} MiB");
        }
    }

    #[test]
    fn the_capacity_is_spread_over_a_snapshot() {
        let usage = MemoryUse { data: 40 * MIB, ..MemoryUse::default() };
        let mut pacer = building(64 * MIB, usage, 18 * MIB);
        assert_eq!(pacer.large_write_capacity(), 4 * MIB);
        for mib in 1..=40 {
            pacer.record_usage(usage, pacer.free - pacer.large_write_capacity());
            assert_eq!(capacities(&pacer), [0, 2 * MIB]);
            pacer.record_progress(Some(mib * MIB));
            assert!(pacer.is_snapshot_urgent(), "writes wait");
            assert!((1..MIB).contains(&pacer.large_write_capacity()));
        }
        pacer.record_usage(usage, 0);
        pacer.record_progress(None);
        assert_eq!(capacities(&pacer), [0, 0]);
    }
}
