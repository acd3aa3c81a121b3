//! Fencing: decides which processes this node accepts messages from. See
//! [`raft_core::ProcessFence`].

use std::sync::Arc;

use parking_lot::Mutex;
use raft_core::{Opening, Place, ProcessFence, ProcessId, Speaker, Verdict};

/// Tracks which process is currently acting as each of the other members. A [`Speaker`] identifies
/// a process by its node ID, incarnation and random process ID.
#[derive(Clone, Debug, Default)]
pub(crate) struct PeerFence(Arc<Mutex<ProcessFence>>);

/// A guard that keeps a stream from an accepted process registered until it is dropped.
#[derive(Debug)]
pub(super) struct FencedStream {
    fence: PeerFence,
    speaker: Speaker,
}

impl PeerFence {
    /// See [`ProcessFence::begin`]. `None` means that the caller must probe which process is at the
    /// member's address.
    pub(super) fn begin(&self, speaker: Speaker, place: Place) -> Option<FencedStream> {
        let is_accepted = self.0.lock().begin(speaker, place) == Opening::Heard;
        is_accepted.then(|| self.fence_guard(speaker))
    }

    /// See [`ProcessFence::settle`].
    pub(super) fn settle(
        &self,
        speaker: Speaker,
        place: Place,
        responding_process: Option<ProcessId>,
    ) -> Result<FencedStream, Verdict> {
        let verdict = self.0.lock().settle(speaker, place, responding_process);
        if verdict == Verdict::Heard { Ok(self.fence_guard(speaker)) } else { Err(verdict) }
    }

    /// Accepts the process that was dialled at the member's address. It replaces any other process
    /// of the same member.
    pub(super) fn register_dialled(&self, speaker: Speaker) -> FencedStream {
        self.0.lock().settle(speaker, Place::Expected, Some(speaker.process));
        self.fence_guard(speaker)
    }

    fn fence_guard(&self, speaker: Speaker) -> FencedStream {
        FencedStream { fence: self.clone(), speaker }
    }
}

impl FencedStream {
    /// Whether `speaker` is this stream's process, and has not been fenced off.
    pub(super) fn accepts(&self, speaker: Speaker) -> bool {
        speaker == self.speaker && self.fence.0.lock().may_speak(speaker)
    }

    /// Whether this stream's process has not been superseded.
    pub(super) fn is_current(&self) -> bool {
        self.accepts(self.speaker)
    }
}

impl Drop for FencedStream {
    fn drop(&mut self) {
        self.fence.0.lock().end(self.speaker);
    }
}
