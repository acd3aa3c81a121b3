//! Tracks asynchronous disk writes: which are pending, and how much of the log is durable.

use alloc::collections::VecDeque;
use core::time::Duration;

use crate::types::{Index, Instant, Term};

/// How long a disk is considered slow after a stall, as a multiple of the stall timeout.
const STALL_COOLDOWN_TIMEOUTS: u32 = 10;

/// The pending writes, oldest first.
#[derive(Clone, Debug)]
pub(crate) struct PendingWrites {
    /// The sequence number of the next write.
    next_seq: u64,
    /// All writes up to this number are durable.
    durable_seq: u64,
    /// The log is durable up to this index.
    durable: Index,
    /// The latest durable term.
    term: Term,
    pending: VecDeque<Write>,
    /// When the last stalled write completed.
    stalled_until: Option<Instant>,
    /// The latency of the last completed write, including queueing. Zero until the first write
    /// completes.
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
    /// Starts with the given durable index and term.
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

    /// Whether no write is pending.
    pub(crate) fn is_idle(&self) -> bool {
        self.pending.is_empty()
    }

    /// Whether a write has been pending for longer than `timeout`.
    pub(crate) fn is_stalled(&self, now: Instant, timeout: Duration) -> bool {
        self.pending.front().is_some_and(|write| write.started.after(timeout) <= now)
    }

    /// Whether a current or recent write has taken longer than `timeout`.
    pub(crate) fn is_slow(&self, now: Instant, timeout: Duration) -> bool {
        let cooldown = timeout.saturating_mul(STALL_COOLDOWN_TIMEOUTS);
        self.is_stalled(now, timeout)
            || self.stalled_until.is_some_and(|until| now < until.after(cooldown))
    }

    /// The typical write latency, estimated from the last completed write.
    pub(crate) fn latency(&self) -> Duration {
        self.latency
    }

    /// The expected latency of a write that starts now: the typical latency, or the age of the
    /// oldest pending write if that is greater.
    pub(crate) fn expected_latency(&self, now: Instant) -> Duration {
        let oldest_age =
            self.pending.front().map_or(Duration::ZERO, |write| now.since(write.started));
        self.latency.max(oldest_age)
    }

    /// Whether a write has been pending for longer than `timeout`, and for much longer than usual.
    pub(crate) fn is_hung(&self, now: Instant, timeout: Duration) -> bool {
        self.is_stalled(now, timeout.max(self.latency.saturating_mul(2)))
    }

    /// The latest durable term.
    pub(crate) fn term(&self) -> Term {
        self.term
    }

    /// Records the start of a write that makes the log durable up to `covers`.
    pub(crate) fn start(&mut self, covers: Index, term: Option<Term>, started: Instant) {
        self.pending.push_back(Write { seq: self.next_seq, started, covers, term });
        self.next_seq = self.next_seq.saturating_add(1);
    }

    /// Records that all writes up to `seq` are durable. Unknown numbers are ignored.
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

    /// Records that the entries after `last` were truncated. A pending write that contains them
    /// does not make their replacements durable (the ABA problem of etcd-raft's asynchronous
    /// writes).
    pub(crate) fn clamp(&mut self, last: Index) {
        self.durable = self.durable.min(last);
        for write in &mut self.pending {
            write.covers = write.covers.min(last);
        }
    }
}
