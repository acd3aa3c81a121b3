//! Deterministic record and replay of a node's inputs.
//!
//! Only inputs change a node, so its initial state and its inputs are enough to reproduce a run. A
//! [`Recorder`] writes both, together with digests of the effects. A [`Player`] feeds a node the
//! same inputs and reports the first divergence. [`Recorded`] wraps a node so that every input is
//! recorded.
//!
//! A recording is an append-only file. If a crash truncates it, the intact prefix can still be
//! replayed.
//!
//! ```text
//! recording  frame…
//! frame      len u32 · len u32, inverted · checksum u64 · kind u8 · body (len: kind and body)
//! start      format u32 · version (len u32 · text) · now u64 · configuration · restored state
//! timed      now u64 · an input that advances the clock
//! keep       byte limit for the entries retained behind a snapshot u64
//! commit     committed index u64 · term of the reporting node u64
//! evict      last entry to evict u64
//! restore    evicted entries that were read from the WAL
//! extension  cluster u64 · from u64 · incarnation u64 · to u64 · term u64 · kind u64 · fields u64…
//! delegate   the peer that may commit u64
//! excuse     count u32 · voters u64…
//! consult    count u32 · nodes u64…
//! disqualify count u32 · learners u64…
//! turn       digest of the effects u64 · digest of the state summary u64
//! state      digest of the state without the log's entries u64
//! end        digest of the state with them u64
//! ```
//!
//! Digests do not depend on addresses or hash table order, so they are the same in every build of
//! the same code. If another version replays a recording without diverging, its behaviour is
//! unchanged for these inputs.

mod digest;
mod frame;
mod player;

use alloc::vec::Vec;
use core::cell::RefCell;
use core::fmt;
use core::ops::Deref;

use self::digest::Digest;
pub use self::player::{Difference, Moment, Player, ReplayError, Summary, replay};
use crate::codec::{put_config, put_restored, put_step};
use crate::config::{Config, Restored};
use crate::effects::Effects;
use crate::error::RestoreError;
use crate::input::Input;
use crate::node::Node;
use crate::types::Instant;

/// The recording format version, incremented on every format change.
const FORMAT: u32 = 7;

/// The number of turns between full state digests, which exclude the log entries. A turn ends each
/// time the application takes the node's effects.
const TURNS_BETWEEN_STATES: u64 = 1024;

/// The destination of a recording. It is called on every step, so it should buffer the bytes, and
/// leave the I/O to another thread.
pub trait Sink {
    /// Appends bytes to the recording.
    fn write(&self, bytes: &[u8]);
}

impl Sink for RefCell<Vec<u8>> {
    fn write(&self, bytes: &[u8]) {
        self.borrow_mut().extend_from_slice(bytes);
    }
}

impl<S: Sink + ?Sized> Sink for &S {
    fn write(&self, bytes: &[u8]) {
        (**self).write(bytes);
    }
}

impl<S: Sink + ?Sized> Sink for alloc::boxed::Box<S> {
    fn write(&self, bytes: &[u8]) {
        (**self).write(bytes);
    }
}

impl<S: Sink + ?Sized> Sink for alloc::rc::Rc<S> {
    fn write(&self, bytes: &[u8]) {
        (**self).write(bytes);
    }
}

impl<S: Sink + ?Sized> Sink for alloc::sync::Arc<S> {
    fn write(&self, bytes: &[u8]) {
        (**self).write(bytes);
    }
}

/// Records a node's inputs, for applications that call the node directly. [`Recorded`] does this
/// automatically.
pub struct Recorder<S: Sink> {
    sink: S,
    frames: u64,
    turns: u64,
    /// A reusable buffer for the current frame.
    frame: Vec<u8>,
    digest: Digest,
}

impl<S: Sink> Recorder<S> {
    /// Starts recording the node that [`Node::restore`] creates from the same arguments.
    pub fn start(sink: S, config: &Config, restored: &Restored, now: Instant) -> Self {
        let mut recorder =
            Self { sink, frames: 0, turns: 0, frame: Vec::new(), digest: Digest::default() };
        recorder.write(|out| {
            out.push(frame::START);
            let version = env!("CARGO_PKG_VERSION").as_bytes();
            out.extend_from_slice(&FORMAT.to_le_bytes());
            out.extend_from_slice(&u32::try_from(version.len()).unwrap_or(0).to_le_bytes());
            out.extend_from_slice(version);
            out.extend_from_slice(&now.0.to_le_bytes());
            put_config(out, config);
            put_restored(out, restored);
        });
        recorder
    }

    /// Records an input. Call this before stepping the node.
    pub fn step(&mut self, now: Instant, input: &Input) {
        self.write(|out| put_step(out, now, input));
    }

    /// Records the effects that were taken from the node.
    pub fn turn(&mut self, node: &Node, effects: &Effects) {
        let effects = self.digest.hash_effects(effects);
        let summary = Digest::hash_summary(node);
        self.write(|out| {
            out.push(frame::TURN);
            out.extend_from_slice(&effects.to_le_bytes());
            out.extend_from_slice(&summary.to_le_bytes());
        });
        self.turns = self.turns.wrapping_add(1);
        if self.turns.is_multiple_of(TURNS_BETWEEN_STATES) {
            let state = self.digest.hash_state(node);
            self.write(|out| {
                out.push(frame::STATE);
                out.extend_from_slice(&state.to_le_bytes());
            });
        }
    }

    /// Writes the end marker after the last input. A recording without one can still be replayed,
    /// but may be incomplete.
    pub fn end(&mut self, node: &Node) {
        let state = self.digest.hash_state_and_log(node);
        self.write(|out| {
            out.push(frame::END);
            out.extend_from_slice(&state.to_le_bytes());
        });
    }

    fn write(&mut self, content: impl FnOnce(&mut Vec<u8>)) {
        frame::put(&mut self.frame, self.frames, content);
        self.frames = self.frames.wrapping_add(1);
        self.sink.write(&self.frame);
    }
}

/// A node with an optional recorder. It dereferences to [`Node`], and every mutation is recorded.
pub struct Recorded<S: Sink> {
    node: Node,
    recorder: Option<Recorder<S>>,
}

impl<S: Sink> Recorded<S> {
    /// Like [`Node::restore`]. Starts recording if a sink is given.
    pub fn restore(
        config: Config,
        restored: Restored,
        now: Instant,
        sink: Option<S>,
    ) -> Result<Self, RestoreError> {
        let recorder = sink.map(|sink| Recorder::start(sink, &config, &restored, now));
        Ok(Self { node: Node::restore(config, restored, now)?, recorder })
    }

    /// Like [`Node::step`].
    pub fn step(&mut self, now: Instant, input: Input) {
        if let Some(recorder) = &mut self.recorder {
            recorder.step(now, &input);
        }
        self.node.step(now, input);
    }

    /// Like [`Node::take_effects`].
    pub fn take_effects(&mut self) -> Effects {
        let mut effects = Effects::default();
        self.take_effects_into(&mut effects);
        effects
    }

    /// Like [`Node::take_effects_into`].
    pub fn take_effects_into(&mut self, effects: &mut Effects) {
        self.node.take_effects_into(effects);
        if let Some(recorder) = &mut self.recorder {
            recorder.turn(&self.node, effects);
        }
    }
}

impl<S: Sink> Drop for Recorded<S> {
    /// Marks the recording as complete.
    fn drop(&mut self) {
        if let Some(recorder) = &mut self.recorder {
            recorder.end(&self.node);
        }
    }
}

impl<S: Sink> Deref for Recorded<S> {
    type Target = Node;

    fn deref(&self) -> &Node {
        &self.node
    }
}

impl<S: Sink> fmt::Debug for Recorded<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.node.fmt(f)
    }
}

impl<S: Sink> fmt::Debug for Recorder<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Recorder").field("frames", &self.frames).finish_non_exhaustive()
    }
}
