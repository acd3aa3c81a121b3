//! Appends that wait until the log of a follower may grow.
//!
//! A follower with a slower disk than the leader writes its snapshots later, and its log could grow
//! without limit. So it keeps back new entries, and the leader's flow control then slows down or
//! skips this follower. Heartbeats and votes continue.

use std::collections::VecDeque;

use raft_core::{Body, Entry, Instant, Message};
use raft_replica::StateMachine;

use super::Driver;
use crate::transport::INFLIGHT_BYTES_MAX;

/// Appends in the order of their arrival.
#[derive(Debug, Default)]
pub(super) struct HeldAppends {
    messages: VecDeque<Message>,
    /// The size of their entries.
    bytes: usize,
    /// The number of bytes by which appends may enlarge the replica in this turn.
    room: u64,
}

fn bytes_of(message: &Message) -> usize {
    match &message.body {
        Body::Append(append) => append.entries.iter().map(Entry::size).sum(),
        _ => 0,
    }
}

impl HeldAppends {
    /// Lets a message wait, or drops it if the waiting entries have `memory` bytes, or more than a leader
    /// sends at a time. The leader repeats a dropped append.
    fn push(&mut self, message: Message, memory: usize) {
        if self.bytes < INFLIGHT_BYTES_MAX.min(memory) {
            self.bytes += bytes_of(&message);
            self.messages.push_back(message);
        }
    }

    /// Whether no message waits.
    pub(super) fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    fn pop(&mut self) -> Option<Message> {
        let message = self.messages.pop_front()?;
        self.bytes -= bytes_of(&message);
        Some(message)
    }
}

impl<S: StateMachine> Driver<S> {
    /// Learns how much the appends of the next turn may enlarge the replica.
    pub(super) fn look_for_room(&mut self) {
        // Appends of any size may use all room, including the reserve for small writes.
        self.held_appends.room = self.outputs.budget.room_for_small();
    }

    /// Passes an append with entries to the replica, or lets it wait.
    pub(super) fn on_entries(&mut self, now: Instant, message: Message) {
        if self.held_appends.is_empty() && self.held_appends.room != 0 {
            self.receive_entries(now, message);
        } else {
            self.held_appends.push(message, self.outputs.budget.for_buffers());
        }
    }

    /// Passes waiting appends to the replica as long as the log may grow.
    pub(super) fn receive_held(&mut self) {
        while self.held_appends.room != 0
            && let Some(message) = self.held_appends.pop()
        {
            self.receive_entries(self.clock.now(), message);
        }
    }

    fn receive_entries(&mut self, now: Instant, message: Message) {
        if let Body::Append(append) = &message.body {
            let memory = append.entries.iter().map(|entry| self.memory_of_entry(entry.size()));
            self.held_appends.room = self.held_appends.room.saturating_sub(memory.sum());
        }
        self.replica.receive(now, message);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use raft_core::{Append, ClusterId, Incarnation, Index, LogId, NodeId, Payload, Term};

    use super::*;

    fn append(index: u64) -> Message {
        let payload = Payload::Data(vec![0; 1 << 20].into());
        let entries = vec![Entry { id: LogId::new(Term(1), Index(index)), payload }].into();
        let append = Append { prev: LogId::ZERO, entries, commit: Index(0), met: BTreeMap::new() };
        Message {
            cluster: ClusterId(1),
            from: NodeId(1),
            incarnation: Incarnation(1),
            to: NodeId(2),
            term: Term(1),
            body: Body::Append(append),
        }
    }

    /// The appends keep their order, and take a limited amount of memory.
    #[test]
    fn waiting_appends_have_a_limit() {
        let mut held = HeldAppends::default();
        (1..100).for_each(|index| held.push(append(index), usize::MAX));
        for index in 1..=32 {
            assert_eq!(held.pop(), Some(append(index)));
        }
        assert!(held.is_empty());
        assert_eq!(held.bytes, 0);
    }
}
