//! The flow control of a snapshot on its way to a peer.
//!
//! The leader sends chunks without waiting for answers, up to a window. The window begins with one chunk,
//! and doubles in each round trip. It shrinks while a chunk needs more than an election timeout, so a
//! narrow link or a slow disk gets no long queue.
//!
//! The peer answers each chunk with the number of bytes that it has, and does not name the chunk. So an answer
//! without progress does not prove a loss. If an answer is overdue, the leader sends a *question*,
//! which is a chunk without data, and begins again with the smallest window. Only if the next
//! answer shows no progress, the leader goes back to the first missing byte.

use alloc::collections::VecDeque;
use core::time::Duration;

use crate::config::Config;
use crate::types::Instant;

/// After a loss, the window grows only by the confirmed bytes divided by this number. The peer may
/// have less memory than the leader, or an older program that takes a single chunk at a time.
const GROWTH_AFTER_LOSS_DIVISOR: u64 = 8;

/// When a message left.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Departure {
    pub(crate) at: Instant,
    /// The latest heartbeat round before the message.
    pub(crate) round: u64,
}

/// The chunks of a snapshot that are under way.
#[derive(Clone, Debug, Default)]
pub(crate) struct ChunkFlow {
    /// The number of bytes that the peer has, as far as the leader knows.
    confirmed: u64,
    /// The chunks without an answer, oldest first, each with the position of its end.
    inflight: VecDeque<(u64, Departure)>,
    /// The question without an answer.
    question: Option<Departure>,
    /// The position of the chunk that the leader is reading. It reads one chunk at a time.
    reading: Option<u64>,
    /// The number of bytes that may be under way when a further chunk leaves.
    window: u64,
    /// The time that the last confirmed chunk has taken.
    latency: Duration,
    /// Whether a chunk of this transfer has been lost.
    has_lost: bool,
}

impl ChunkFlow {
    /// The number of bytes that the peer has, as far as the leader knows.
    pub(crate) fn confirmed(&self) -> u64 {
        self.confirmed
    }

    /// The position of the next chunk.
    fn next_offset(&self) -> u64 {
        self.inflight.back().map_or(self.confirmed, |(end, _)| *end)
    }

    /// Returns the position of the next chunk of a snapshot with `size` bytes, if the leader may read
    /// it now. If nothing is under way, the leader always sends a chunk, because only a chunk lets the
    /// peer finish.
    pub(crate) fn begin_read(&mut self, size: u64, config: &Config) -> Option<u64> {
        let offset = self.next_offset();
        let under_way = offset.saturating_sub(self.confirmed);
        let has_room = under_way <= self.window
            && under_way < bytes_max(config)
            && self.inflight.len() < config.inflight_messages_max;
        let may_send_more = offset < size && has_room;
        let may_send = self.inflight.is_empty() || may_send_more;
        if !may_send || self.reading.is_some() || self.question.is_some() {
            return None;
        }
        self.reading = Some(offset);
        Some(offset)
    }

    /// Handles a chunk that the leader has read. Returns whether the leader must send it.
    pub(crate) fn on_read(&mut self, offset: u64, end: u64, departure: Departure) -> bool {
        let is_next = self.reading.take_if(|reading| *reading == offset).is_some()
            && offset == self.next_offset();
        if is_next {
            self.inflight.push_back((end, departure));
        }
        is_next
    }

    /// Notes that a question leaves.
    pub(crate) fn on_question(&mut self, departure: Departure) {
        self.question = Some(departure);
    }

    /// Handles the answer that the peer has `confirmed` bytes.
    pub(crate) fn on_answer(&mut self, confirmed: u64, now: Instant, config: &Config) {
        let was_asked = self.question.take().is_some();
        if self.confirmed < confirmed {
            self.on_progress(confirmed, now, config);
        } else if was_asked {
            self.has_lost |= !self.inflight.is_empty();
            self.inflight.clear();
            self.confirmed = confirmed;
        }
        if was_asked {
            // The remaining chunks may be lost, and the peer would then discard all later chunks.
            self.window = 0;
        }
    }

    /// Adjusts the window to the confirmed chunks.
    fn on_progress(&mut self, confirmed: u64, now: Instant, config: &Config) {
        while let Some((end, departure)) = self.inflight.pop_front_if(|(end, _)| *end <= confirmed)
        {
            let bytes = end.saturating_sub(self.confirmed);
            self.confirmed = end;
            let took = now.since(departure.at);
            // The latency is capped: an outage during this chunk must not delay the next question.
            self.latency = took.min(config.election_timeout);
            self.window = if config.election_timeout < took {
                self.window.saturating_sub(bytes)
            } else {
                let growth = if self.has_lost { bytes / GROWTH_AFTER_LOSS_DIVISOR } else { bytes };
                self.window.saturating_add(growth).min(bytes_max(config))
            };
        }
        self.confirmed = confirmed;
    }

    /// Whether an answer is overdue. The peer has answered heartbeat `round`, which left after the oldest
    /// message without an answer, and this message has taken a heartbeat interval longer than the last
    /// chunk. It was lost with a connection or in a restart, or is still on its way to the disk.
    pub(crate) fn is_overdue(&self, round: u64, now: Instant, config: &Config) -> bool {
        let oldest = self.question.or(self.inflight.front().map(|(_, departure)| *departure));
        oldest.is_some_and(|it| {
            it.round < round && it.at.after(self.latency).after(config.heartbeat) <= now
        })
    }
}

fn bytes_max(config: &Config) -> u64 {
    u64::try_from(config.inflight_bytes_max).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests;
