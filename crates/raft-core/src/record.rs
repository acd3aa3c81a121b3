//! Records the inputs of a node, and replays them.
//!
//! Only its inputs change a node. So its initial state and the list of its inputs are enough to
//! repeat the whole run, as often as needed. A [`Recorder`] writes both, together with digests of
//! the effects. A [`Player`] runs a node with the same inputs and reports the first difference.
//! [`Recorded`] is a node with a recorder that misses no input.
//!
//! A recording is a file to which the recorder only appends. If a crash cuts it off, the complete
//! part can still be replayed.
//!
//! ```text
//! recording  frame…
//! frame      len u32 · len u32, inverted · checksum u64 · kind u8 · body (len: kind and body)
//! start      format u32 · version (len u32 · text) · now u64 · configuration · what the disk held
//! step       now u64 · input
//! keep       limit for the entries that a snapshot leaves in the log u64
//! commit     committed index u64 · term of the node that has reported it u64
//! turn       digest of the effects u64 · digest of the state's outline u64
//! state      digest of the state without the log's entries u64
//! end        digest of the state with them u64
//! ```
//!
//! Digests are computed from bytes and texts, and not from addresses or hash tables, so they are
//! the same in every build of the same code. If another version of the code replays a recording
//! without a difference, its behaviour has not changed for these inputs.

mod digest;
mod frame;
mod player;

use alloc::vec::Vec;
use core::cell::RefCell;
use core::fmt;
use core::ops::Deref;

use self::digest::Digest;
pub use self::player::{Difference, Moment, Player, ReplayError, Summary, replay};
use crate::codec::{put_config, put_input, put_restored};
use crate::config::{Config, Restored};
use crate::effects::Effects;
use crate::error::RestoreError;
use crate::input::Input;
use crate::node::Node;
use crate::types::{Index, Instant, Term};

/// The version of the recording format. It grows with every change of the format. Format 1 has no
/// frame `keep`, and format 2 no frame `commit`.
const FORMAT: u32 = 3;

/// The number of turns between two digests of the whole state without the log's entries.
const TURNS_BETWEEN_STATES: u64 = 1024;

/// The destination of a recording. The recorder calls it in every step, so it should copy the bytes
/// into a buffer, and let another thread write them.
pub trait Sink {
    /// Takes the next bytes of the recording.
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

/// Records the inputs of a node. It is for drivers that call the node themselves; [`Recorded`]
/// calls it automatically.
pub struct Recorder<S: Sink> {
    sink: S,
    frames: u64,
    turns: u64,
    /// The current frame. The recorder keeps it to reuse its memory.
    frame: Vec<u8>,
    digest: Digest,
}

impl<S: Sink> Recorder<S> {
    /// Begins a recording of the node that [`Node::restore`] creates from the same arguments.
    pub fn start(sink: S, config: &Config, restored: &Restored, now: Instant) -> Self {
        let mut recorder =
            Self { sink, frames: 0, turns: 0, frame: Vec::new(), digest: Digest::default() };
        recorder.write(frame::START, |out| {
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

    /// Records an input. Call it before the node's step.
    pub fn step(&mut self, now: Instant, input: &Input) {
        self.write(frame::STEP, |out| {
            out.extend_from_slice(&now.0.to_le_bytes());
            put_input(out, input);
        });
    }

    /// Records the effects that were taken from the node.
    pub fn turn(&mut self, node: &Node, effects: &Effects) {
        let effects = self.digest.of_effects(effects);
        let outline = Digest::of_outline(node);
        self.write(frame::TURN, |out| {
            out.extend_from_slice(&effects.to_le_bytes());
            out.extend_from_slice(&outline.to_le_bytes());
        });
        self.turns = self.turns.wrapping_add(1);
        if self.turns.is_multiple_of(TURNS_BETWEEN_STATES) {
            let state = self.digest.of_state(node);
            self.write(frame::STATE, |out| out.extend_from_slice(&state.to_le_bytes()));
        }
    }

    /// Ends the recording after the last input. A recording without an end can be replayed as well,
    /// but it does not show whether it is complete.
    pub fn end(&mut self, node: &Node) {
        let state = self.digest.of_state_and_log(node);
        self.write(frame::END, |out| out.extend_from_slice(&state.to_le_bytes()));
    }

    fn write(&mut self, kind: u8, body: impl FnOnce(&mut Vec<u8>)) {
        frame::put(&mut self.frame, self.frames, kind, body);
        self.frames = self.frames.wrapping_add(1);
        self.sink.write(&self.frame);
    }
}

/// A node with an optional recording. It can be read like a [`Node`], and changed only by recorded
/// inputs.
pub struct Recorded<S: Sink> {
    node: Node,
    recorder: Option<Recorder<S>>,
}

impl<S: Sink> Recorded<S> {
    /// Like [`Node::restore`]. With a sink, the recording begins here.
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

    /// Limits the bytes of entries that stay in the log for peers after a snapshot covers them.
    /// Internal.
    #[doc(hidden)]
    pub fn limit_kept_bytes(&mut self, bytes: u64) {
        if let Some(recorder) = &mut self.recorder {
            recorder.write(frame::KEEP, |out| out.extend_from_slice(&bytes.to_le_bytes()));
        }
        self.node.kept_bytes_max = bytes;
    }

    /// Tells the node that the log is committed up to `index`, as a node in `term` has reported. This has no
    /// effect unless the node's log ends with an entry of that term or a later term. Internal.
    #[doc(hidden)]
    pub fn learn_commit(&mut self, index: Index, term: Term) {
        if let Some(recorder) = &mut self.recorder {
            recorder.write(frame::COMMIT, |out| {
                out.extend_from_slice(&index.0.to_le_bytes());
                out.extend_from_slice(&term.0.to_le_bytes());
            });
        }
        self.node.learn_commit(index, term);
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
    /// Ends the recording, which shows that it is complete.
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
