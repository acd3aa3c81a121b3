//! Decides which process speaks for a member.
//!
//! A member is a single data directory and a single process. A process on a copy of the directory
//! has the same id and incarnation, so its messages look like those of the member. It would vote
//! and acknowledge in the member's name, and these promises would be lost when it ends. So every
//! node listens to a single process of an incarnation at a time. It chooses this process when a
//! stream begins:
//!
//! 1. [`ProcessFence::begin`] accepts a process at the member's expected address, if no other process
//!    speaks for the member.
//! 2. Otherwise, the driver finds out which process answers at the member's address, and
//!    [`ProcessFence::settle`] decides. The process that answers there is the member. So a restarted
//!    node does not have to wait until other nodes notice that its old streams are broken.
//! 3. The driver calls [`ProcessFence::may_speak`] before each message, because a process that was
//!    replaced must not be heard.

use alloc::collections::BTreeMap;

use crate::types::{Incarnation, NodeId};

/// A random number that a process draws when it starts. 0 stands for any process of a program that
/// does not report its number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ProcessId(pub u64);

/// A process that speaks for a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Speaker {
    /// The member.
    pub node: NodeId,
    /// The incarnation of the process's data directory.
    pub incarnation: Incarnation,
    /// The process.
    pub process: ProcessId,
}

/// Whether a process is at the expected address of its member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    /// The process names an address at which the listening node would dial the member, or the
    /// listening node knows no such address.
    Expected,
    /// The listening node dials the member at other addresses.
    Elsewhere,
}

/// The decision about a stream that begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Opening {
    /// The process speaks for the member.
    Heard,
    /// The driver must find out which process answers at the member's address, and call
    /// [`ProcessFence::settle`].
    Ask,
}

/// The decision about a stream after the driver has asked at the member's address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The process speaks for the member. It replaces any other process.
    Heard,
    /// Another process speaks for the member. The driver must refuse the stream.
    InUse,
    /// The member is not at its expected address: either it has moved, or this process runs on a
    /// copy. The driver must refuse the stream.
    Misplaced,
}

/// The processes that speak for members at this node. There is an entry for each incarnation with a
/// stream.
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
    /// Decides about a process that begins a stream. If the result is [`Opening::Heard`], the
    /// driver must call [`ProcessFence::end`] when the stream ends.
    pub fn begin(&mut self, peer: Speaker, place: Place) -> Opening {
        let free = self.process_of(peer).is_none_or(|process| process == peer.process);
        if free && place == Place::Expected {
            self.register_stream(peer);
            Opening::Heard
        } else {
            Opening::Ask
        }
    }

    /// Decides about a stream after [`ProcessFence::begin`] returned [`Opening::Ask`]. `answers` is the
    /// process at the member's address, if a process with the member's id and incarnation answers
    /// there. If the result is [`Verdict::Heard`], the driver must call [`ProcessFence::end`] when the
    /// stream ends.
    pub fn settle(&mut self, peer: Speaker, place: Place, answers: Option<ProcessId>) -> Verdict {
        // If no process answers, an unbroken stream shows that the other process is alive.
        let present = answers.or_else(|| self.process_of(peer));
        match (present, place) {
            (Some(process), _) if process != peer.process => Verdict::InUse,
            (None, Place::Elsewhere) => Verdict::Misplaced,
            (Some(_), _) | (None, Place::Expected) => {
                self.register_stream(peer);
                Verdict::Heard
            }
        }
    }

    /// Whether a process that was accepted still speaks for its member.
    pub fn may_speak(&self, peer: Speaker) -> bool {
        self.process_of(peer) == Some(peer.process)
    }

    /// The process that speaks for a member, given any process of the same incarnation.
    pub fn process_of(&self, peer: Speaker) -> Option<ProcessId> {
        self.heard.get(&(peer.node, peer.incarnation)).map(|heard| heard.process)
    }

    /// Notes that a stream of an accepted process has ended.
    pub fn end(&mut self, peer: Speaker) {
        let key = (peer.node, peer.incarnation);
        // The streams of a process that was replaced do not count any more.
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

    /// Process 2 begins a stream while the process `active` speaks for the member, and the process
    /// `answers` answers at the member's address.
    #[test]
    fn one_process_speaks_for_a_member() {
        const ASKED: [(Option<u64>, Place, Option<u64>, Verdict); 11] = [
            // A node was restarted, and the streams of its predecessor are not broken yet.
            (Some(1), Place::Expected, Some(2), Verdict::Heard),
            // A copy runs under the member's address on another machine.
            (Some(1), Place::Expected, Some(1), Verdict::InUse),
            // The member can reach this node, but this node cannot reach the member. Only the
            // member's streams show that it is there.
            (Some(1), Place::Expected, None, Verdict::InUse),
            // A third process has taken over the address of the accepted process.
            (Some(1), Place::Expected, Some(3), Verdict::InUse),
            // The same address in two spellings.
            (None, Place::Elsewhere, Some(2), Verdict::Heard),
            (Some(1), Place::Elsewhere, Some(2), Verdict::Heard),
            (Some(2), Place::Elsewhere, None, Verdict::Heard),
            // A copy runs at another address: beside the original, while this node has no stream to
            // the original, and after the original has ended.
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

    /// Without a second process, the driver need not ask, and other members and other disks do not
    /// matter.
    #[test]
    fn a_member_alone_is_heard_at_once() {
        let mut fence = ProcessFence::default();
        let other_disk = Speaker { incarnation: Incarnation(8), ..process(2) };
        let other_member = Speaker { node: NodeId(3), ..process(3) };
        for peer in [process(1), process(1), other_disk, other_member] {
            assert_eq!(fence.begin(peer, Place::Expected), Opening::Heard);
            assert!(fence.may_speak(peer));
        }
    }

    /// A process speaks for its member until its last stream ends. The end of an old process's
    /// streams does not affect its successor.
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
