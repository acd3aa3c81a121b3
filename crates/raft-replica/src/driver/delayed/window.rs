//! A flow-control window for a leader's in-flight large writes, sized by the bandwidth-delay
//! product.
//!
//! A small write queues behind earlier large writes on disks and links, so the window should be
//! small. But a WAN link or a slow disk sits idle unless the window covers the commit latency. The
//! window therefore grows with that latency.
//!
//! The leader samples commit latency only when no other large write is in flight. Other samples
//! would include queueing delay and create a feedback loop: a larger window means higher latency,
//! which means an even larger window.

use std::time::Duration;

use raft_core::Instant;

/// The initial window size, without and with recent small writes.
const INITIAL_BYTES: usize = 8 << 20;
const INITIAL_BYTES_MIXED: usize = 1 << 20;

/// The window grows by its initial size per `LATENCY_STEP` of commit latency. One
/// [`INITIAL_BYTES_MIXED`] per step saturates a 1 Gbit/s link.
const LATENCY_STEP: Duration = Duration::from_millis(8);

/// The largest window. It leaves half of the core's limit for uncommitted entries to small writes.
const BYTES_MAX: usize = 32 << 20;

/// How long the smaller window applies after a small write.
const MIXED_WINDOW_DURATION: Duration = Duration::from_secs(1);

/// Once the window has been busy for both `SAMPLE_INTERVAL` and `SAMPLE_INTERVAL_COMMITS` times the
/// commit latency, the leader sends one large write on its own to take a new sample.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);
const SAMPLE_INTERVAL_COMMITS: u32 = 64;

/// The inputs that determine the window size.
#[derive(Debug, Default)]
pub(super) struct LargeWindow {
    /// The latest commit latency sample.
    commit_time: Duration,
    /// When large writes started to exceed the initial size. Reset by each sample.
    busy_since: Option<Instant>,
    last_small_write_at: Option<Instant>,
}

impl LargeWindow {
    /// The current limit on in-flight large writes, in bytes.
    pub(super) fn bytes(&self, now: Instant) -> usize {
        let period = SAMPLE_INTERVAL.max(self.commit_time * SAMPLE_INTERVAL_COMMITS);
        if self.busy_since.is_some_and(|since| period <= now.since(since)) {
            // Only one large write fits, so its commit can be measured.
            return 1;
        }
        let steps = self.commit_time.as_micros() / LATENCY_STEP.as_micros();
        let factor = usize::try_from(steps + 1).unwrap_or(usize::MAX);
        self.initial_bytes(now).saturating_mul(factor).min(BYTES_MAX)
    }

    /// Records the size of in-flight large writes and the number of queued ones.
    pub(super) fn record_load(&mut self, now: Instant, in_flight: usize, waiting: usize) {
        if self.initial_bytes(now) <= in_flight {
            self.busy_since.get_or_insert(now);
        } else if waiting == 0 {
            self.busy_since = None;
        }
    }

    pub(super) fn record_small_write(&mut self, now: Instant) {
        self.last_small_write_at = Some(now);
    }

    /// Records the latency of a write that overlapped no other large write.
    pub(super) fn record_commit_time(&mut self, commit_time: Duration) {
        self.commit_time = commit_time;
        self.busy_since = None;
    }

    fn initial_bytes(&self, now: Instant) -> usize {
        let has_recent_small =
            self.last_small_write_at.is_some_and(|last| now.since(last) < MIXED_WINDOW_DURATION);
        if has_recent_small { INITIAL_BYTES_MIXED } else { INITIAL_BYTES }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Instant {
        Instant(0).after(Duration::from_millis(ms))
    }

    #[test]
    fn window_grows_with_commit_latency() {
        for (commit_ms, mixed, alone) in [(1, 1, 8), (20, 3, 24), (130, 17, 32), (600, 32, 32)] {
            let mut window = LargeWindow::default();
            window.record_commit_time(Duration::from_millis(commit_ms));
            window.record_small_write(at(0));
            assert_eq!(window.bytes(at(999)), mixed << 20, "{commit_ms} ms");
            assert_eq!(window.bytes(at(1000)), alone << 20, "{commit_ms} ms");
        }
    }

    /// The nearest follower fails under a steady load, so a commit takes much longer than before.
    #[test]
    fn steady_load_does_not_prevent_a_new_measurement() {
        let mut window = LargeWindow::default();
        window.record_load(at(0), INITIAL_BYTES, 5);
        assert_eq!(window.bytes(at(999)), INITIAL_BYTES);
        window.record_load(at(1000), 0, 5);
        assert_eq!(window.bytes(at(1000)), 1, "one write is sent on its own");
        window.record_commit_time(Duration::from_millis(100));
        window.record_load(at(1100), BYTES_MAX, 5);
        assert_eq!(window.bytes(at(7499)), BYTES_MAX);
        assert_eq!(window.bytes(at(7500)), 1);
    }

    #[test]
    fn burst_after_idling_does_not_force_a_sample() {
        let mut window = LargeWindow::default();
        window.record_load(at(0), INITIAL_BYTES, 5);
        window.record_load(at(60_000), 0, 0);
        assert_eq!(window.bytes(at(60_000)), INITIAL_BYTES);
    }
}
