//! Follower-side backpressure for AppendEntries.
//!
//! A follower with a slower disk than the leader finishes its snapshots later, so its log could
//! grow without bound. It therefore holds back new entries, and the leader's flow control throttles
//! or skips it. Heartbeats and votes are unaffected.

use std::collections::VecDeque;

use raft_core::{Body, Entry, Instant, Message};

use super::{Capacity, Driver};
use crate::StateMachine;

/// The maximum entry or snapshot bytes in flight to a peer: the bandwidth-delay product of a 1
/// Gbit/s link with a 250 ms round trip.
pub const INFLIGHT_BYTES_MAX: usize = 32 << 20;

/// Held AppendEntries messages, in arrival order.
#[derive(Debug, Default)]
pub(super) struct HeldAppends {
    messages: VecDeque<Message>,
    /// The size of their entries.
    bytes: usize,
    /// The memory that they may use.
    bytes_max: usize,
    /// How many bytes appends may add to the replica in this turn.
    capacity: u64,
}

fn entry_bytes(message: &Message) -> usize {
    match &message.body {
        Body::Append(append) => append.entries.iter().map(Entry::size).sum(),
        _ => 0,
    }
}

impl HeldAppends {
    /// Queues a message, or drops it if the queue has reached its memory limit or the leader's
    /// in-flight limit. The leader retransmits dropped appends.
    fn push(&mut self, message: Message) {
        if self.bytes < INFLIGHT_BYTES_MAX.min(self.bytes_max) {
            self.bytes += entry_bytes(&message);
            self.messages.push_back(message);
        }
    }

    /// Whether no messages are held.
    pub(super) fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    fn pop(&mut self) -> Option<Message> {
        let message = self.messages.pop_front()?;
        self.bytes -= entry_bytes(&message);
        Some(message)
    }
}

impl<S: StateMachine> Driver<S> {
    /// Delivers a non-empty AppendEntries to the replica, or holds it back.
    pub(super) fn on_entries(&mut self, now: Instant, message: Message) {
        if self.held_appends.is_empty() && self.held_appends.capacity != 0 {
            self.receive_entries(now, message);
        } else {
            self.held_appends.push(message);
        }
    }

    /// Delivers held appends while the log has capacity.
    pub(super) fn receive_held(&mut self, now: Instant, capacity: Capacity) {
        // Appends of any size may use the full capacity, including the small-write reserve.
        self.held_appends.capacity = capacity.small_writes;
        self.held_appends.bytes_max = capacity.buffer;
        while self.held_appends.capacity != 0
            && let Some(message) = self.held_appends.pop()
        {
            self.receive_entries(now, message);
        }
    }

    fn receive_entries(&mut self, now: Instant, message: Message) {
        if let Body::Append(append) = &message.body {
            let memory = append.entries.iter().map(|entry| self.entry_memory_max(entry.size()));
            self.held_appends.capacity = self.held_appends.capacity.saturating_sub(memory.sum());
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
        let append = Append {
            prev: LogId::ZERO,
            entries,
            commit: Index(0),
            met: BTreeMap::new(),
            clearance: None,
        };
        Message {
            cluster: ClusterId(1),
            from: NodeId(1),
            incarnation: Incarnation(1),
            to: NodeId(2),
            term: Term(1),
            doubt: None,
            body: Body::Append(append),
        }
    }

    /// Held appends stay in order and use bounded memory.
    #[test]
    fn held_appends_are_bounded() {
        let mut held = HeldAppends { bytes_max: usize::MAX, ..HeldAppends::default() };
        (1..100).for_each(|index| held.push(append(index)));
        for index in 1..=32 {
            assert_eq!(held.pop(), Some(append(index)));
        }
        assert!(held.is_empty());
        assert_eq!(held.bytes, 0);
    }
}
