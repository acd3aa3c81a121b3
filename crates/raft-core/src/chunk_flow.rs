//! Sliding-window flow control for InstallSnapshot.
//!
//! The leader pipelines chunks up to a window. As in TCP slow start, the window starts at one chunk
//! and doubles every round trip. It shrinks while chunks take longer than an election timeout, so
//! no long queue builds up at a slow link or disk.
//!
//! Acknowledgements are cumulative: the peer reports how many bytes it has, not which chunk it
//! received. A duplicate acknowledgement therefore does not prove a loss. If a response is overdue,
//! the leader sends a *probe* (an empty chunk) and resets the window. Only if the next response
//! shows no progress does it retransmit from the first missing byte.

use alloc::collections::VecDeque;
use core::time::Duration;

use crate::config::Config;
use crate::types::Instant;

/// Slows window growth after a loss to 1/8 of the acknowledged bytes. The peer may have less memory
/// than the leader.
const GROWTH_AFTER_LOSS_DIVISOR: u64 = 8;

/// When a message was sent.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Departure {
    pub(crate) at: Instant,
    /// The latest heartbeat round before the message.
    pub(crate) round: u64,
}

/// Tracks the in-flight chunks of a snapshot.
#[derive(Clone, Debug, Default)]
pub(crate) struct ChunkFlow {
    /// The number of bytes that the peer has acknowledged.
    confirmed: u64,
    /// The unacknowledged chunks and their end offsets, oldest first.
    inflight: VecDeque<(u64, Departure)>,
    /// The outstanding probe. Recordings hash this name, so it cannot change.
    question: Option<Departure>,
    /// The offset of the chunk being read. The leader reads one chunk at a time.
    reading: Option<u64>,
    /// Another chunk may be sent while at most this many bytes are in flight.
    window: u64,
    /// The round-trip time of the last acknowledged chunk.
    latency: Duration,
    /// Whether a chunk after the first has been lost.
    has_lost: bool,
}

impl ChunkFlow {
    /// The number of bytes that the peer has acknowledged.
    pub(crate) fn confirmed(&self) -> u64 {
        self.confirmed
    }

    /// The offset of the next chunk.
    fn next_offset(&self) -> u64 {
        self.inflight.back().map_or(self.confirmed, |(end, _)| *end)
    }

    /// Returns the offset of the next chunk of a `size`-byte snapshot, if the leader may read it
    /// now. If nothing is in flight, the leader always sends a chunk, because the peer cannot
    /// finish without one.
    pub(crate) fn start_read(&mut self, size: u64, config: &Config) -> Option<u64> {
        let offset = self.next_offset();
        let in_flight = offset.saturating_sub(self.confirmed);
        let has_capacity = in_flight <= self.window
            && in_flight < bytes_max(config)
            && self.inflight.len() < config.inflight_messages_max;
        let may_send_more = offset < size && has_capacity;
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

    /// Records that a probe was sent.
    pub(crate) fn on_probe(&mut self, departure: Departure) {
        self.question = Some(departure);
    }

    /// Handles a response that acknowledges `confirmed` bytes.
    pub(crate) fn on_response(&mut self, confirmed: u64, now: Instant, config: &Config) {
        let was_probed = self.question.take().is_some();
        if self.confirmed < confirmed {
            self.on_progress(confirmed, now, config);
        } else if was_probed {
            // The first chunk is sent alone, so it cannot have overrun the peer. Its probe may also
            // be premature, because the latency is still unknown.
            self.has_lost |= !self.inflight.is_empty() && !self.latency.is_zero();
            self.inflight.clear();
            self.confirmed = confirmed;
        }
        if was_probed {
            // The remaining chunks may be lost, and the peer would then discard all later chunks.
            self.window = 0;
        }
    }

    /// Adjusts the window for newly acknowledged chunks.
    fn on_progress(&mut self, confirmed: u64, now: Instant, config: &Config) {
        while let Some((end, departure)) = self.inflight.pop_front_if(|(end, _)| *end <= confirmed)
        {
            let bytes = end.saturating_sub(self.confirmed);
            self.confirmed = end;
            let elapsed = now.since(departure.at);
            // Cap the latency, so that an outage during this chunk does not delay the next probe.
            self.latency = elapsed.min(config.election_timeout);
            self.window = if config.election_timeout < elapsed {
                self.window.saturating_sub(bytes)
            } else {
                let growth = if self.has_lost { bytes / GROWTH_AFTER_LOSS_DIVISOR } else { bytes };
                self.window.saturating_add(growth).min(bytes_max(config))
            };
        }
        self.confirmed = confirmed;
    }

    /// Whether a response is overdue: the peer has acknowledged heartbeat `round`, which was sent
    /// after the oldest outstanding message, and that message has taken a heartbeat interval longer
    /// than the last chunk. It was lost in a disconnect or a restart, or is still being written to
    /// disk.
    pub(crate) fn is_overdue(&self, round: u64, now: Instant, config: &Config) -> bool {
        let oldest = self.question.or(self.inflight.front().map(|(_, departure)| *departure));
        oldest.is_some_and(|sent| {
            sent.round < round && sent.at.after(self.latency).after(config.heartbeat) <= now
        })
    }
}

fn bytes_max(config: &Config) -> u64 {
    u64::try_from(config.inflight_bytes_max).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests;
