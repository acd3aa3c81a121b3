//! Fencing: ensures that only one process acts as each member.
//!
//! Each member is bound to one data directory and one process. A process running on a copy of the
//! directory has the same ID and incarnation, so its messages are indistinguishable from the
//! member's. It would vote and acknowledge on the member's behalf, and those promises would be lost
//! when it exits. Every node therefore accepts only one process per incarnation at a time, and
//! checks this whenever a peer stream opens:
//!
//! 1. [`ProcessFence::begin`] accepts a process at the member's expected address, if no other
//!    process is active for the member.
//! 2. Otherwise, the application probes the member's address, and [`ProcessFence::settle`] decides.
//!    The process that responds there is the member. A restarted node thus does not have to wait
//!    for its peers to notice that its old streams are broken.
//! 3. The application calls [`ProcessFence::may_speak`] before each message, to fence off a
//!    superseded process.

use alloc::collections::BTreeMap;

use crate::types::{Incarnation, NodeId};

/// A random ID that a process chooses at startup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ProcessId(pub u64);

/// A process that acts as a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Speaker {
    /// The member.
    pub node: NodeId,
    /// The incarnation of the process's data directory.
    pub incarnation: Incarnation,
    /// The process.
    pub process: ProcessId,
}

/// Whether a process is at its member's expected address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    /// The process advertises an address at which the local node would dial the member, or no such
    /// address is known.
    Expected,
    /// The local node dials the member at other addresses.
    Elsewhere,
}

/// The initial decision on a new stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Opening {
    /// The process is accepted.
    Heard,
    /// The application must probe the member's address, and call [`ProcessFence::settle`].
    Ask,
}

/// The decision on a stream after the application has probed the member's address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The process is accepted, and supersedes any other.
    Heard,
    /// Another process is active for the member. The application must reject the stream.
    InUse,
    /// The member is not at its expected address: either it has moved, or this process is using a
    /// cloned data directory. The application must reject the stream.
    Misplaced,
}

/// Tracks the accepted process for each incarnation with an open stream.
#[derive(Clone, Debug, Default)]
pub struct ProcessFence {
    heard: BTreeMap<(NodeId, Incarnation), Heard>,
}

#[derive(Clone, Copy, Debug)]
struct Heard {
    process: ProcessId,
    /// The number of streams between this node and the process, in both directions. It is never 0.
    streams: usize,
}

impl ProcessFence {
    /// Checks a process that opens a stream. If the result is [`Opening::Heard`], the application
    /// must call [`ProcessFence::end`] when the stream closes.
    pub fn begin(&mut self, peer: Speaker, place: Place) -> Opening {
        let is_unclaimed = self.process_of(peer).is_none_or(|process| process == peer.process);
        if is_unclaimed && place == Place::Expected {
            self.register_stream(peer);
            Opening::Heard
        } else {
            Opening::Ask
        }
    }

    /// Decides on a stream after [`ProcessFence::begin`] returned [`Opening::Ask`]. `answers` is
    /// the process that responded at the member's address with its ID and incarnation, if any. If
    /// the result is [`Verdict::Heard`], the application must call [`ProcessFence::end`] when the
    /// stream closes.
    pub fn settle(&mut self, peer: Speaker, place: Place, answers: Option<ProcessId>) -> Verdict {
        // If the probe failed, an open stream shows that the other process is alive.
        let active = answers.or_else(|| self.process_of(peer));
        match (active, place) {
            (Some(process), _) if process != peer.process => Verdict::InUse,
            (None, Place::Elsewhere) => Verdict::Misplaced,
            (Some(_), _) | (None, Place::Expected) => {
                self.register_stream(peer);
                Verdict::Heard
            }
        }
    }

    /// Whether an accepted process is still its member's active process.
    pub fn may_speak(&self, peer: Speaker) -> bool {
        self.process_of(peer) == Some(peer.process)
    }

    /// The active process for the member and incarnation of `peer`.
    fn process_of(&self, peer: Speaker) -> Option<ProcessId> {
        self.heard.get(&(peer.node, peer.incarnation)).map(|heard| heard.process)
    }

    /// Records that an accepted process's stream has closed.
    pub fn end(&mut self, peer: Speaker) {
        let key = (peer.node, peer.incarnation);
        // The streams of a superseded process are no longer counted.
        let Some(heard) = self.heard.get_mut(&key) else { return };
        if heard.process == peer.process {
            heard.streams = heard.streams.saturating_sub(1);
            if heard.streams == 0 {
                self.heard.remove(&key);
            }
        }
    }

    fn register_stream(&mut self, peer: Speaker) {
        let new = Heard { process: peer.process, streams: 0 };
        let heard = self.heard.entry((peer.node, peer.incarnation)).or_insert(new);
        if heard.process != peer.process {
            *heard = new;
        }
        heard.streams = heard.streams.saturating_add(1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn process(number: u64) -> Speaker {
        Speaker { node: NodeId(1), incarnation: Incarnation(7), process: ProcessId(number) }
    }

    /// Process 2 opens a stream while `active` is the accepted process, and `answers` responds at
    /// the member's address.
    #[test]
    fn only_one_process_is_accepted_per_member() {
        const ASKED: [(Option<u64>, Place, Option<u64>, Verdict); 11] = [
            // A node restarted, and the old process's streams are still open.
            (Some(1), Place::Expected, Some(2), Verdict::Heard),
            // A copy on another machine advertises the member's address.
            (Some(1), Place::Expected, Some(1), Verdict::InUse),
            // An asymmetric partition: the member can reach this node, but not vice versa. Only the
            // member's streams show that it is alive.
            (Some(1), Place::Expected, None, Verdict::InUse),
            // A third process has taken over the address of the accepted process.
            (Some(1), Place::Expected, Some(3), Verdict::InUse),
            // Two aliases for the same address.
            (None, Place::Elsewhere, Some(2), Verdict::Heard),
            (Some(1), Place::Elsewhere, Some(2), Verdict::Heard),
            (Some(2), Place::Elsewhere, None, Verdict::Heard),
            // A copy is running at another address: alongside the original, while this node has no
            // stream to the original, and after the original has exited.
            (Some(1), Place::Elsewhere, Some(1), Verdict::InUse),
            (None, Place::Elsewhere, Some(1), Verdict::InUse),
            (None, Place::Elsewhere, None, Verdict::Misplaced),
            (Some(1), Place::Elsewhere, None, Verdict::InUse),
        ];
        for (active, place, answers, expected) in ASKED {
            let mut fence = ProcessFence::default();
            let before = active.map(process);
            if let Some(before) = before {
                assert_eq!(fence.begin(before, Place::Expected), Opening::Heard);
            }
            let case = (active, place, answers);
            assert_eq!(fence.begin(process(2), place), Opening::Ask, "{case:?}");
            let verdict = fence.settle(process(2), place, answers.map(ProcessId));
            assert_eq!(verdict, expected, "{case:?}");
            let heard = expected == Verdict::Heard;
            assert_eq!(fence.may_speak(process(2)), heard, "{case:?}");
            if let Some(before) = before.filter(|before| *before != process(2)) {
                assert_eq!(fence.may_speak(before), !heard, "{case:?}");
            }
        }
    }

    /// Without a second process, no probe is needed. Other members and incarnations do not
    /// interfere.
    #[test]
    fn sole_process_is_accepted_immediately() {
        let mut fence = ProcessFence::default();
        let other_disk = Speaker { incarnation: Incarnation(8), ..process(2) };
        let other_member = Speaker { node: NodeId(3), ..process(3) };
        for peer in [process(1), process(1), other_disk, other_member] {
            assert_eq!(fence.begin(peer, Place::Expected), Opening::Heard);
            assert!(fence.may_speak(peer));
        }
    }

    /// A process stays active until its last stream closes. Closing an old process's streams does
    /// not affect its successor.
    #[test]
    fn process_is_accepted_until_its_last_stream_ends() {
        let mut fence = ProcessFence::default();
        for _ in 0..2 {
            assert_eq!(fence.begin(process(1), Place::Expected), Opening::Heard);
        }
        fence.end(process(1));
        assert_eq!(fence.begin(process(2), Place::Expected), Opening::Ask);
        let answers = Some(ProcessId(2));
        assert_eq!(fence.settle(process(2), Place::Expected, answers), Verdict::Heard);
        fence.end(process(1));
        assert!(fence.may_speak(process(2)));
        fence.end(process(2));
        assert!(!fence.may_speak(process(2)));
        assert_eq!(fence.begin(process(3), Place::Expected), Opening::Heard);
    }
}
