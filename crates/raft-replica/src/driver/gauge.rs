//! The reactions to memory pressure that cannot wait for a turn.
//!
//! A connection can exhaust memory between two turns, so the [`Gauge`] is separate from the driver,
//! and any thread may pass it a sample. A *release* returns freed memory to the system.

use std::time::Duration;

use raft_core::Instant;

use super::MemoryReport;

/// The sampling interval below and above the first watermark.
const INTERVAL: Duration = Duration::from_millis(10);
const SHORT_INTERVAL: Duration = Duration::from_millis(2);

/// The process must grow by 1/32 before an action is repeated. Otherwise, a process that needs all
/// its memory would retry it endlessly.
const GROWTH_DIVISOR: u64 = 32;

/// Under memory pressure, a release is retried even without growth, after `RELEASE_COOLDOWN` plus
/// `RELEASE_COOLDOWN_FACTOR` times the last release's duration.
const RELEASE_COOLDOWN: Duration = Duration::from_millis(20);
const RELEASE_COOLDOWN_FACTOR: u32 = 10;

/// A percentage of the process's limit.
#[derive(Clone, Copy, Debug)]
pub(super) enum Watermark {
    /// The node returns freed memory to the system.
    Release = 62,
    /// Above this usage excluding the history, the history of a node at its quota does not fit.
    Headroom = 66,
    /// The node drops its history.
    History = 70,
    /// The node cancels slow downloads and streams, and rejects new streams and large reads.
    Clients = 76,
    /// The node delays writes, and compacts its log.
    Writes = 82,
    /// The node closes all client connections.
    Connections = 88,
}

/// The memory that the process may use. If the limit is not enforced, the node only releases.
#[derive(Clone, Copy, Debug)]
pub(super) struct ProcessLimit {
    pub(super) bytes: u64,
    pub(super) is_enforced: bool,
}

/// What the process must do now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemoryAction {
    /// Return freed memory to the system, and then call [`Gauge::record_release`].
    Release,
    /// Close all client connections.
    Disconnect,
}

/// Tracks the memory usage of the process, in bytes.
#[derive(Debug, Default)]
pub struct Gauge {
    limit: ProcessLimit,
    is_fragmented: bool,
    used: u64,
    next_sample_at: Instant,
    /// The usage after the last release, and when the next may follow without growth.
    used_after_release: u64,
    next_release_at: Instant,
    /// The usage at the last disconnection, or 0 once the pressure has subsided.
    used_at_disconnect: u64,
}

impl Default for ProcessLimit {
    fn default() -> Self {
        Self { bytes: u64::MAX, is_enforced: false }
    }
}

impl ProcessLimit {
    pub(super) fn bytes_at(self, watermark: Watermark) -> u64 {
        self.bytes / 100 * watermark as u64
    }

    pub(super) fn is_above(self, watermark: Watermark, used: u64) -> bool {
        self.is_enforced && self.bytes_at(watermark) <= used
    }
}

impl Gauge {
    /// The last sample.
    pub fn used(&self) -> u64 {
        self.used
    }

    /// The memory that the process may use.
    pub fn limit(&self) -> u64 {
        self.limit.bytes
    }

    /// The headroom for reads and streams as of the last sample. 0 under memory pressure.
    pub fn free(&self) -> u64 {
        if !self.limit.is_enforced {
            u64::MAX
        } else if self.is_above(Watermark::Clients) {
            0
        } else {
            self.limit.bytes_at(Watermark::Writes) - self.used
        }
    }

    /// When the next sample is due.
    pub fn next_sample_at(&self) -> Instant {
        self.next_sample_at
    }

    /// Records the driver's report.
    pub fn record_turn(&mut self, report: &MemoryReport) -> Option<MemoryAction> {
        self.limit = report.limit;
        self.is_fragmented = report.is_fragmented;
        report.is_exhausted.then(|| self.disconnect())
    }

    /// Records a sample.
    pub fn record_sample(&mut self, now: Instant, used: u64) -> Option<MemoryAction> {
        self.used = used;
        let is_large = self.limit.bytes_at(Watermark::Release) < used;
        self.next_sample_at = now.after(if is_large { SHORT_INTERVAL } else { INTERVAL });
        let is_under_pressure = self.is_above(Watermark::History) || self.is_fragmented;
        let may_retry = is_under_pressure && self.next_release_at <= now;
        if is_large && (may_retry || has_grown(self.used_after_release, used)) {
            return Some(MemoryAction::Release);
        }
        self.disconnect_if_needed()
    }

    /// Records the usage after the replica has freed its state to load a snapshot. The new state
    /// can take a third of the limit.
    pub fn record_freed_state(&mut self, used: u64) -> Option<MemoryAction> {
        (self.limit.bytes / 4 < used).then_some(MemoryAction::Release)
    }

    /// Records the usage after a release.
    pub fn record_release(
        &mut self,
        started_at: Instant,
        now: Instant,
        used: u64,
    ) -> Option<MemoryAction> {
        self.used = used;
        self.used_after_release = used;
        let cooldown = RELEASE_COOLDOWN + now.since(started_at) * RELEASE_COOLDOWN_FACTOR;
        self.next_release_at = started_at.after(cooldown);
        self.disconnect_if_needed()
    }

    /// Records the usage after another thread has completed its part of a release.
    pub fn record_thread_release(&mut self, used: u64) {
        self.used_after_release = self.used_after_release.min(used);
    }

    fn disconnect_if_needed(&mut self) -> Option<MemoryAction> {
        if !self.is_above(Watermark::Clients) {
            self.used_at_disconnect = 0;
        }
        let is_needed =
            self.is_above(Watermark::Connections) && has_grown(self.used_at_disconnect, self.used);
        is_needed.then(|| self.disconnect())
    }

    fn disconnect(&mut self) -> MemoryAction {
        self.used_at_disconnect = self.used;
        MemoryAction::Disconnect
    }

    fn is_above(&self, watermark: Watermark) -> bool {
        self.limit.is_above(watermark, self.used)
    }
}

fn has_grown(before: u64, now: u64) -> bool {
    before + before / GROWTH_DIVISOR < now
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shared_process_only_releases_memory() {
        let now = Instant(0);
        for (is_enforced, action, free) in
            [(false, None, u64::MAX), (true, Some(MemoryAction::Disconnect), 0)]
        {
            let limit = ProcessLimit { bytes: 100, is_enforced };
            let mut gauge = Gauge { limit, ..Gauge::default() };
            assert_eq!(gauge.record_sample(now, 99), Some(MemoryAction::Release));
            assert_eq!((gauge.record_release(now, now, 99), gauge.free()), (action, free));
            assert_eq!(gauge.record_sample(now, 99), None, "the process has not grown");
        }
    }
}
