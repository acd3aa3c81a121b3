//! Limits the large writes that a leader has appended and not answered.
//!
//! A small write waits until the disks and the links have passed the large writes before it, so the window should be
//! small. But a distant link or a slow disk is idle unless the window covers the time of a commit. So the window
//! grows with that time.
//!
//! The leader measures the time of a commit only with a write during which no other large write is
//! in progress. Any other write also waits for the bytes in the window, so a larger window would
//! cause longer measurements, and so a still larger window.

use std::time::Duration;

use raft_core::Instant;

/// The initial size of the window: without recent small writes, and with them.
const ALONE: usize = 8 << 20;
const BESIDE_SMALL: usize = 1 << 20;

/// The window grows by its initial size for each `STEP` that a commit takes. One [`BESIDE_SMALL`]
/// for each step fills a link of 1 Gbit/s.
const STEP: Duration = Duration::from_millis(8);

/// The largest window. It leaves half of the core's limit for uncommitted entries to small writes.
const BYTES_MAX: usize = 32 << 20;

/// How long the smaller window applies after a small write.
const SMALL_IS_RECENT: Duration = Duration::from_secs(1);

/// If the window has been in use for this time, and for this many commits, the leader lets one large write pass
/// alone, to measure again.
const MEASURE_AFTER: Duration = Duration::from_secs(1);
const MEASURE_AFTER_COMMITS: u32 = 64;

/// What the size of the window depends on.
#[derive(Debug, Default)]
pub(super) struct LargeWindow {
    /// The last measured time of a commit.
    commit_time: Duration,
    /// Since when large writes have needed more than the initial size, without a measurement.
    busy_since: Option<Instant>,
    last_small: Option<Instant>,
}

impl LargeWindow {
    /// The leader appends large writes until the unanswered large writes have this many bytes.
    pub(super) fn bytes(&self, now: Instant) -> usize {
        let period = MEASURE_AFTER.max(self.commit_time * MEASURE_AFTER_COMMITS);
        if self.busy_since.is_some_and(|since| period <= now.since(since)) {
            // Only one large write fits, so its commit can be measured.
            return 1;
        }
        let steps = self.commit_time.as_micros() / STEP.as_micros();
        let factor = usize::try_from(steps + 1).unwrap_or(usize::MAX);
        self.initial_bytes(now).saturating_mul(factor).min(BYTES_MAX)
    }

    /// Notes the size of the unanswered large writes, and the number of those that wait.
    pub(super) fn note_load(&mut self, now: Instant, in_progress: usize, waiting: usize) {
        if self.initial_bytes(now) <= in_progress {
            self.busy_since.get_or_insert(now);
        } else if waiting == 0 {
            self.busy_since = None;
        }
    }

    pub(super) fn note_small_write(&mut self, now: Instant) {
        self.last_small = Some(now);
    }

    /// Notes the time of a write during which no other large write was in progress.
    pub(super) fn note_commit_time(&mut self, commit_time: Duration) {
        self.commit_time = commit_time;
        self.busy_since = None;
    }

    fn initial_bytes(&self, now: Instant) -> usize {
        let is_beside_small = self.last_small.is_some_and(|last| now.since(last) < SMALL_IS_RECENT);
        if is_beside_small { BESIDE_SMALL } else { ALONE }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Instant {
        Instant(0).after(Duration::from_millis(ms))
    }

    #[test]
    fn window_grows_with_the_time_of_a_commit() {
        for (commit_ms, beside_small, alone) in
            [(1, 1, 8), (20, 3, 24), (130, 17, 32), (600, 32, 32)]
        {
            let mut window = LargeWindow::default();
            window.note_commit_time(Duration::from_millis(commit_ms));
            window.note_small_write(at(0));
            assert_eq!(window.bytes(at(999)), beside_small << 20, "{commit_ms} ms");
            assert_eq!(window.bytes(at(1000)), alone << 20, "{commit_ms} ms");
        }
    }

    /// The nearest follower fails under a steady load, so a commit takes much longer than before.
    #[test]
    fn steady_load_does_not_prevent_a_new_measurement() {
        let mut window = LargeWindow::default();
        window.note_load(at(0), ALONE, 5);
        assert_eq!(window.bytes(at(999)), ALONE);
        window.note_load(at(1000), 0, 5);
        assert_eq!(window.bytes(at(1000)), 1, "one write passes alone");
        window.note_commit_time(Duration::from_millis(100));
        window.note_load(at(1100), BYTES_MAX, 5);
        assert_eq!(window.bytes(at(7499)), BYTES_MAX);
        assert_eq!(window.bytes(at(7500)), 1);
    }

    #[test]
    fn burst_after_a_rest_needs_no_measurement() {
        let mut window = LargeWindow::default();
        window.note_load(at(0), ALONE, 5);
        window.note_load(at(60_000), 0, 0);
        assert_eq!(window.bytes(at(60_000)), ALONE);
    }
}
