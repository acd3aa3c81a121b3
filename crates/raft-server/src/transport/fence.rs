//! Decides which processes this node accepts messages from. See [`raft_core::ProcessFence`].

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use raft_core::{Opening, Place, ProcessFence, ProcessId, Speaker, Verdict};

/// The processes that are accepted as the other members.
#[derive(Clone, Debug, Default)]
pub(crate) struct Floor(Arc<Mutex<ProcessFence>>);

/// A stream of an accepted process. The stream is registered until this value is dropped.
#[derive(Debug)]
pub(super) struct Heard {
    floor: Floor,
    speaker: Speaker,
}

impl Floor {
    /// See [`ProcessFence::begin`]. `None` means that the caller must find out which process answers at
    /// the member's address.
    pub(super) fn begin(&self, speaker: Speaker, place: Place) -> Option<Heard> {
        let heard = self.lock().begin(speaker, place) == Opening::Heard;
        heard.then(|| self.heard(speaker))
    }

    /// See [`ProcessFence::settle`].
    pub(super) fn settle(
        &self,
        speaker: Speaker,
        place: Place,
        answers: Option<ProcessId>,
    ) -> Result<Heard, Verdict> {
        let verdict = self.lock().settle(speaker, place, answers);
        if verdict == Verdict::Heard { Ok(self.heard(speaker)) } else { Err(verdict) }
    }

    /// Accepts the process that was dialled at the member's address. It replaces any other process
    /// of the same member.
    pub(super) fn reached(&self, speaker: Speaker) -> Heard {
        self.lock().settle(speaker, Place::Expected, Some(speaker.process));
        self.heard(speaker)
    }

    fn heard(&self, speaker: Speaker) -> Heard {
        Heard { floor: self.clone(), speaker }
    }

    fn lock(&self) -> MutexGuard<'_, ProcessFence> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Heard {
    /// Whether the message comes from the process of this stream, and this process is still
    /// accepted as its member.
    pub(super) fn may_speak(&self, speaker: Speaker) -> bool {
        speaker == self.speaker && self.floor.lock().may_speak(speaker)
    }

    /// Whether no other process has replaced the process of this stream.
    pub(super) fn is_current(&self) -> bool {
        self.may_speak(self.speaker)
    }
}

impl Drop for Heard {
    fn drop(&mut self) {
        self.floor.lock().end(self.speaker);
    }
}
