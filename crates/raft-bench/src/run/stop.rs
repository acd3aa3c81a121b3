//! Stopping a run from another task.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio_util::sync::CancellationToken;

/// Stops a run early.
#[derive(Clone, Debug)]
pub struct StopHandle {
    pub(super) stop: CancellationToken,
    pub(super) abort: CancellationToken,
    pub(super) stop_read_back: CancellationToken,
    pub(super) reading_back: Arc<AtomicBool>,
}

impl StopHandle {
    /// Stops the run gracefully: no new operations start, and those in flight may complete.
    pub fn stop(&self) {
        self.stop.cancel();
    }

    /// Whether all operations have completed and the run is reading its writes back. `stop` then
    /// has no effect.
    pub fn is_reading_back(&self) -> bool {
        self.reading_back.load(Ordering::Relaxed)
    }

    /// Stops reading back.
    pub fn leave(&self) {
        self.stop_read_back.cancel();
    }

    /// Like [`Self::stop`], but also cancels the operations in flight. The outcome of pending
    /// writes is then unknown.
    pub fn abort(&self) {
        self.stop.cancel();
        self.abort.cancel();
    }
}
