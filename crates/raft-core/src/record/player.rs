//! Replays recordings.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use bytes::{Buf as _, Bytes};

use super::FORMAT;
use super::digest::Digest;
use super::frame::{self, NextFrame};
use crate::codec::{take_config, take_restored, take_step};
use crate::effects::Effects;
use crate::error::RestoreError;
use crate::input::Input;
use crate::node::Node;
use crate::types::Instant;

/// A replay event.
#[derive(Debug)]
pub enum Moment<'a> {
    /// The node was created.
    Start {
        /// The node.
        node: &'a Node,
        /// The version of this crate that made the recording.
        version: &'a str,
        /// The creation time.
        now: Instant,
    },
    /// The node is about to process an input. If the step panics, this input is the cause.
    Step {
        /// The node before the step.
        node: &'a Node,
        /// The step number, starting at 1.
        number: u64,
        /// The time of the step.
        now: Instant,
        /// The input.
        input: &'a Input,
    },
    /// Effects were taken from the node, and are about to be compared.
    Turn {
        /// The node.
        node: &'a Node,
        /// The effects.
        effects: &'a Effects,
    },
}

/// The result of a replay that matched its recording.
#[derive(Clone, Debug)]
pub struct Summary {
    /// The number of steps.
    pub steps: u64,
    /// The number of times that effects were taken and compared.
    pub turns: u64,
    /// Whether the recording has an end marker. If not, the run may have continued: the process was
    /// killed, or is still running.
    pub ended: bool,
    /// The number of trailing bytes that do not form a complete frame.
    pub torn_bytes: u64,
    /// The version of this crate that made the recording.
    pub version: String,
    /// The node in its final state.
    pub node: Node,
}

/// Why a replay failed or diverged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplayError {
    /// The input is not a recording, or its start is missing.
    Empty,
    /// The recording format is unsupported.
    Format {
        /// The format version.
        found: u32,
    },
    /// The recording is corrupt or was modified.
    Damaged {
        /// The byte offset of the corruption.
        offset: u64,
        /// The number of matching steps before it.
        steps: u64,
    },
    /// The node cannot be restored from the recorded disk state.
    Restore(RestoreError),
    /// The node diverged from the recording.
    Different {
        /// What diverged.
        what: Difference,
        /// The last step before the divergence was detected.
        step: u64,
        /// The number of matching turns before it.
        turns: u64,
        /// The time of that step.
        now: Instant,
    },
}

/// What differs between a run and its replay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Difference {
    /// The effects differ.
    Effects,
    /// The node's state differs.
    State,
}

/// Replays a recording incrementally.
#[derive(Default)]
pub struct Player {
    node: Option<Node>,
    version: String,
    digest: Digest,
    /// The buffered bytes of an incomplete frame.
    pending: Vec<u8>,
    frames: u64,
    steps: u64,
    turns: u64,
    now: Instant,
    ended: bool,
    /// The number of bytes in complete frames so far.
    offset: u64,
    invalid: Option<InvalidFrame>,
}

/// The position of an invalid frame.
struct InvalidFrame {
    /// The corrupt frame's claimed length, if readable.
    claimed: Option<u64>,
    /// The number of bytes from this position on.
    bytes: u64,
    /// Like `bytes`, but excluding trailing zeros. A file that was extended but not written ends
    /// with zeros.
    used: u64,
}

impl Player {
    /// Creates a player that is ready for the first chunk.
    pub fn new() -> Self {
        Self::default()
    }

    /// Replays the next chunk of the recording, which may have any length. An incomplete frame is
    /// buffered until the next call.
    pub fn feed(
        &mut self,
        bytes: &[u8],
        observer: &mut dyn FnMut(Moment<'_>),
    ) -> Result<(), ReplayError> {
        if let Some(invalid) = &mut self.invalid {
            invalid.add(bytes);
            return Ok(());
        }
        let mut pending = core::mem::take(&mut self.pending);
        pending.extend_from_slice(bytes);
        let mut rest = pending.as_slice();
        loop {
            match frame::take(rest, self.frames) {
                NextFrame::Frame { kind, body, len } => {
                    self.play(kind, body, observer)?;
                    self.frames = self.frames.wrapping_add(1);
                    self.offset = self.offset.saturating_add(to_u64(len));
                    rest = rest.get(len..).unwrap_or_default();
                }
                NextFrame::Incomplete => break,
                NextFrame::Invalid { len } => {
                    let mut invalid = InvalidFrame { claimed: len.map(to_u64), bytes: 0, used: 0 };
                    invalid.add(rest);
                    self.invalid = Some(invalid);
                    return Ok(());
                }
            }
        }
        let consumed = pending.len().saturating_sub(rest.len());
        pending.drain(..consumed);
        self.pending = pending;
        Ok(())
    }

    /// Finishes the replay. An incomplete final frame is ignored.
    pub fn finish(self) -> Result<Summary, ReplayError> {
        let torn_bytes = match &self.invalid {
            None => to_u64(self.pending.len()),
            Some(invalid) if invalid.is_torn_tail() => invalid.bytes,
            Some(_) => return Err(self.corrupt_error()),
        };
        let Some(node) = self.node else { return Err(ReplayError::Empty) };
        let Self { steps, turns, ended, version, .. } = self;
        Ok(Summary { steps, turns, ended, torn_bytes, version, node })
    }

    fn play(
        &mut self,
        kind: u8,
        mut body: Bytes,
        observer: &mut dyn FnMut(Moment<'_>),
    ) -> Result<(), ReplayError> {
        if self.ended {
            return Err(self.corrupt_error());
        }
        match kind {
            frame::START if self.node.is_none() => self.start(&mut body, observer)?,
            frame::TURN => self.turn(&mut body, observer)?,
            frame::STATE => {
                let node = self.node.as_ref().ok_or(ReplayError::Empty)?;
                let state = self.digest.hash_state(node);
                self.compare(&mut body, state, Difference::State)?;
            }
            frame::END => {
                let node = self.node.as_ref().ok_or(ReplayError::Empty)?;
                let state = self.digest.hash_state_and_log(node);
                self.compare(&mut body, state, Difference::State)?;
                self.ended = true;
            }
            _ => self.step(kind, &mut body, observer).ok_or_else(|| self.corrupt_error())?,
        }
        if body.is_empty() { Ok(()) } else { Err(self.corrupt_error()) }
    }

    fn start(
        &mut self,
        body: &mut Bytes,
        observer: &mut dyn FnMut(Moment<'_>),
    ) -> Result<(), ReplayError> {
        let found = body.try_get_u32_le().ok().ok_or_else(|| self.corrupt_error())?;
        if !(1..=FORMAT).contains(&found) {
            return Err(ReplayError::Format { found });
        }
        let mut parts = || {
            let len = usize::try_from(body.try_get_u32_le().ok()?).ok()?;
            let version = (len <= body.len()).then(|| body.split_to(len))?;
            let now = Instant(body.try_get_u64_le().ok()?);
            Some((version, now, take_config(body)?, take_restored(body)?))
        };
        let (version, now, config, restored) = parts().ok_or_else(|| self.corrupt_error())?;
        self.version = String::from_utf8_lossy(&version).into_owned();
        self.now = now;
        let node = Node::restore(config, restored, now).map_err(ReplayError::Restore)?;
        observer(Moment::Start { node: &node, version: &self.version, now });
        self.node = Some(node);
        Ok(())
    }

    fn step(
        &mut self,
        kind: u8,
        body: &mut Bytes,
        observer: &mut dyn FnMut(Moment<'_>),
    ) -> Option<()> {
        let node = self.node.as_mut()?;
        let (now, input) = take_step(kind, body, self.now)?;
        self.now = now;
        self.steps = self.steps.saturating_add(1);
        observer(Moment::Step { node, number: self.steps, now, input: &input });
        node.step(now, input);
        Some(())
    }

    fn turn(
        &mut self,
        body: &mut Bytes,
        observer: &mut dyn FnMut(Moment<'_>),
    ) -> Result<(), ReplayError> {
        let node = self.node.as_mut().ok_or(ReplayError::Empty)?;
        let effects = node.take_effects();
        observer(Moment::Turn { node, effects: &effects });
        let summary = Digest::hash_summary(node);
        let effects = self.digest.hash_effects(&effects);
        self.compare(body, effects, Difference::Effects)?;
        self.compare(body, summary, Difference::State)?;
        self.turns = self.turns.saturating_add(1);
        Ok(())
    }

    fn compare(&self, body: &mut Bytes, found: u64, what: Difference) -> Result<(), ReplayError> {
        let recorded = body.try_get_u64_le().ok().ok_or_else(|| self.corrupt_error())?;
        if recorded == found {
            return Ok(());
        }
        Err(ReplayError::Different { what, step: self.steps, turns: self.turns, now: self.now })
    }

    fn corrupt_error(&self) -> ReplayError {
        ReplayError::Damaged { offset: self.offset, steps: self.steps }
    }
}

impl InvalidFrame {
    fn add(&mut self, bytes: &[u8]) {
        if let Some(last) = bytes.iter().rposition(|byte| *byte != 0) {
            self.used = self.bytes.saturating_add(to_u64(last)).saturating_add(1);
        }
        self.bytes = self.bytes.saturating_add(to_u64(bytes.len()));
    }

    /// Whether these bytes could be a torn write: at most one partially written frame, followed by
    /// unwritten space.
    fn is_torn_tail(&self) -> bool {
        self.used <= self.claimed.unwrap_or(0)
    }
}

/// Replays a complete recording.
pub fn replay(
    recording: &[u8],
    mut observer: impl FnMut(Moment<'_>),
) -> Result<Summary, ReplayError> {
    let mut player = Player::new();
    player.feed(recording, &mut observer)?;
    player.finish()
}

fn to_u64(len: usize) -> u64 {
    u64::try_from(len).unwrap_or(u64::MAX)
}

impl fmt::Debug for Player {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Player")
            .field("steps", &self.steps)
            .field("turns", &self.turns)
            .finish_non_exhaustive()
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Effects => "effects",
            Self::State => "state",
        })
    }
}

impl fmt::Display for ReplayError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Empty => write!(f, "no recording found"),
            Self::Format { found } => {
                write!(f, "unsupported format {found}: this version reads formats up to {FORMAT}")
            }
            Self::Damaged { offset, steps } => {
                write!(f, "corrupt at byte {offset}, after {steps} matching steps")
            }
            Self::Restore(error) => {
                write!(f, "invalid initial state: {error}")
            }
            Self::Different { what, step, turns, now } => write!(
                f,
                "{what} diverged at step {step} ({} µs), after {turns} matching turns",
                now.0
            ),
        }
    }
}

impl core::error::Error for ReplayError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        match self {
            Self::Restore(error) => Some(error),
            Self::Empty | Self::Format { .. } | Self::Damaged { .. } | Self::Different { .. } => {
                None
            }
        }
    }
}
