//! The core's knowledge of its own disk: the writes under way, and the durable part of the log.

use alloc::collections::VecDeque;
use core::time::Duration;

use crate::types::{Index, Instant, Term};

/// The time for which a disk counts as slow after a stall, as a multiple of the accepted duration
/// of a write.
const STALL_REMEMBERED: u32 = 10;

/// The writes under way, oldest first.
#[derive(Clone, Debug)]
pub(crate) struct PendingWrites {
    /// The number of the next write.
    next_seq: u64,
    /// All writes up to this number are durable.
    durable_seq: u64,
    /// The log is durable up to this index.
    durable: Index,
    /// The latest durable term.
    term: Term,
    pending: VecDeque<Write>,
    /// The time at which the last stalled write was finished.
    stalled_until: Option<Instant>,
    /// The duration of the last finished write, including the wait for earlier writes. Zero before
    /// the first write has finished.
    latency: Duration,
}

#[derive(Clone, Debug)]
struct Write {
    seq: u64,
    started: Instant,
    /// The index up to which the log is durable after this write.
    covers: Index,
    /// The term that is durable after this write, if the write contains a term.
    term: Option<Term>,
}

impl PendingWrites {
    /// A disk with this durable index and this durable term.
    pub(crate) fn new(durable: Index, term: Term) -> Self {
        let pending = VecDeque::new();
        Self {
            next_seq: 1,
            durable_seq: 0,
            durable,
            term,
            pending,
            stalled_until: None,
            latency: Duration::ZERO,
        }
    }

    pub(crate) fn next_seq(&self) -> u64 {
        self.next_seq
    }

    pub(crate) fn durable(&self) -> Index {
        self.durable
    }

    pub(crate) fn is_durable(&self, seq: u64) -> bool {
        seq <= self.durable_seq
    }

    /// Whether no write is under way.
    pub(crate) fn is_idle(&self) -> bool {
        self.pending.is_empty()
    }

    /// Whether a write has been under way for longer than `timeout`.
    pub(crate) fn is_stalled(&self, now: Instant, timeout: Duration) -> bool {
        self.pending.front().is_some_and(|write| write.started.after(timeout) <= now)
    }

    /// Whether a write takes longer than `timeout`, or has done so not long ago.
    pub(crate) fn is_slow(&self, now: Instant, timeout: Duration) -> bool {
        let lately = timeout.saturating_mul(STALL_REMEMBERED);
        self.is_stalled(now, timeout)
            || self.stalled_until.is_some_and(|until| now < until.after(lately))
    }

    /// The usual duration of a write, which is the duration of the last finished write.
    pub(crate) fn latency(&self) -> Duration {
        self.latency
    }

    /// The expected duration of a write that begins now: the usual duration, or the time that the
    /// oldest write under way has already taken.
    pub(crate) fn expected_latency(&self, now: Instant) -> Duration {
        let under_way = self.pending.front().map_or(Duration::ZERO, |it| now.since(it.started));
        self.latency.max(under_way)
    }

    /// Whether a write has been under way for longer than `timeout`, and for much longer than
    /// usual.
    pub(crate) fn hangs(&self, now: Instant, timeout: Duration) -> bool {
        self.is_stalled(now, timeout.max(self.latency.saturating_mul(2)))
    }

    /// The latest durable term.
    pub(crate) fn term(&self) -> Term {
        self.term
    }

    /// Notes that a write begins. After it, the log is durable up to `covers`.
    pub(crate) fn start(&mut self, covers: Index, term: Option<Term>, started: Instant) {
        self.pending.push_back(Write { seq: self.next_seq, started, covers, term });
        self.next_seq = self.next_seq.saturating_add(1);
    }

    /// Notes that all writes up to `seq` are durable. Unknown numbers are ignored.
    pub(crate) fn finish(&mut self, seq: u64, now: Instant, timeout: Duration) {
        if self.is_stalled(now, timeout) {
            self.stalled_until = Some(now);
        }
        while let Some(write) = self.pending.front()
            && write.seq <= seq
        {
            self.durable = self.durable.max(write.covers);
            self.durable_seq = write.seq;
            self.term = write.term.unwrap_or(self.term);
            self.latency = now.since(write.started);
            self.pending.pop_front();
        }
    }

    /// Notes that the entries after `last` were truncated. A write under way that contains them
    /// does not confirm the entries that replace them (the ABA problem of etcd-raft's asynchronous
    /// writes).
    pub(crate) fn clamp(&mut self, last: Index) {
        self.durable = self.durable.min(last);
        for write in &mut self.pending {
            write.covers = write.covers.min(last);
        }
    }
}
