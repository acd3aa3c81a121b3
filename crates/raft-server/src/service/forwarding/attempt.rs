//! One attempt to hand a request to a leader.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::time::Instant;

/// Tracks whether a write was sent, and keeps it from being sent late.
#[derive(Debug)]
pub(super) struct Attempt {
    send_deadline: Instant,
    /// The leader may delay the write until then.
    append_deadline: Instant,
    is_sent: AtomicBool,
}

impl Attempt {
    pub(super) fn new(send_deadline: Instant, append_deadline: Instant) -> Self {
        Self { send_deadline, append_deadline, is_sent: AtomicBool::new(false) }
    }

    /// Marks the write as sent, and returns how long the leader may delay it. Returns `None` if it
    /// is too late to send the write.
    pub(super) fn start_sending(&self) -> Option<Duration> {
        let now = Instant::now();
        if self.send_deadline <= now {
            return None;
        }
        self.is_sent.store(true, Ordering::Relaxed);
        Some(self.append_deadline.saturating_duration_since(now))
    }

    /// Whether the write may take effect.
    pub(super) fn is_sent(&self) -> bool {
        self.is_sent.load(Ordering::Relaxed)
    }
}
