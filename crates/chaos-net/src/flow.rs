//! One direction of a connection: a delay queue of bytes read from the sender and not yet written
//! to the receiver.
//!
//! No shape modifies or reorders bytes: the queue is FIFO, and no byte is due before its
//! predecessor. The buffer is bounded ([`HELD_MAX`]). When it is full, the link stops reading,
//! which applies backpressure to the sender.

use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::Duration;

use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::time::Instant;

use crate::counters::AtomicCounters;
use crate::hold::{Hold, HoldTimer};
use crate::lag::{FlowId, Route};
use crate::shape::{Direction, Shape};
use crate::shared::{LinkConfig, LinkContext};
use crate::throttle::Wait;

/// Buffer size per connection and direction, in bytes.
pub const HELD_MAX: usize = 256 * 1024;

/// Maximum number of buffered chunks. This bounds the memory overhead of small chunks.
const CHUNKS_MAX: usize = 4096;

/// Maximum size of a chunk, in bytes. A chunk holds the bytes of a single read.
const CHUNK_BYTES_MAX: usize = 16 * 1024;

/// The initial retransmission timeout, as on Linux. It doubles with each consecutive loss.
const RETRANSMISSION_TIMEOUT: Duration = Duration::from_millis(200);

/// The connection is reset if a chunk is lost this many times in a row.
const LOSSES_MAX: u32 = 6;

/// How often a flow checks whether a lag has ended early.
const LAG_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Why a connection terminated before both directions were closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BreakCause {
    /// The client reset the connection.
    Client,
    /// The target reset the connection or died.
    Target,
    /// The link is refusing connections, or was removed.
    Cut,
    /// The shape injected a random reset.
    Random,
    /// A chunk was lost too many times.
    Loss,
}

/// The event that a flow is waiting for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Next {
    /// The sender must send more bytes.
    Bytes,
    /// The link must be healed.
    Heal,
    /// The receiver's socket must become writable.
    Writable,
    /// The next chunk is due at this time.
    Time(Instant),
    /// No event. All bytes have been written, and the close is due.
    Close,
}

/// The bytes from a single read, which share a due time.
#[derive(Debug)]
struct Chunk {
    arrived_at: Instant,
    due_at: Instant,
    remaining: usize,
    /// Whether the chunk has exhausted its retransmissions. If so, the connection is reset when it
    /// is due.
    is_lost: bool,
    /// Whether the chunk was counted in `chunks_limited`.
    limited: bool,
    /// Whether the chunk was counted in `chunks_stalled` because of a stall.
    stalled: bool,
}

/// The end of the sender's stream, and the time at which the receiver should see it.
#[derive(Clone, Copy, Debug)]
struct End {
    reset: bool,
    arrived_at: Instant,
    due_at: Instant,
}

/// One direction of a connection.
#[derive(Debug)]
pub(crate) struct Flow {
    id: FlowId,
    direction: Direction,
    config: LinkConfig,
    rng: ChaCha8Rng,
    shared: Arc<LinkContext>,
    bytes: VecDeque<u8>,
    chunks: VecDeque<Chunk>,
    end: Option<End>,
    hold_timer: HoldTimer,
    scratch: Box<[u8]>,
}

impl Flow {
    pub(crate) fn new(
        direction: Direction,
        config: LinkConfig,
        rng: ChaCha8Rng,
        shared: Arc<LinkContext>,
    ) -> Self {
        Self {
            id: FlowId::unique(),
            direction,
            config,
            rng,
            shared,
            bytes: VecDeque::new(),
            chunks: VecDeque::new(),
            end: None,
            hold_timer: HoldTimer::default(),
            scratch: vec![0; CHUNK_BYTES_MAX].into_boxed_slice(),
        }
    }

    /// Whether the flow can read more from the sender.
    pub(crate) fn has_capacity(&self) -> bool {
        self.end.is_none() && self.bytes.len() < HELD_MAX && self.chunks.len() < CHUNKS_MAX
    }

    /// Whether the sender has closed or reset its stream.
    pub(crate) fn has_ended(&self) -> bool {
        self.end.is_some()
    }

    /// Counts a close that was forwarded to the receiver.
    pub(crate) fn count_close(&self) {
        AtomicCounters::increment(&self.shared.counters.closes_mirrored);
    }

    /// The cause to report if the receiver broke the connection.
    pub(crate) fn receiver_cause(&self) -> BreakCause {
        if self.direction == Direction::Towards { BreakCause::Target } else { BreakCause::Client }
    }

    /// The cause to report if the sender broke the connection.
    fn sender_cause(&self) -> BreakCause {
        if self.direction == Direction::Towards { BreakCause::Client } else { BreakCause::Target }
    }

    /// Applies a new shape. Buffered chunks are rescheduled as if they had arrived under it, but
    /// cannot be lost again.
    pub(crate) fn apply(&mut self, config: LinkConfig) {
        if config == self.config {
            return;
        }
        let was_hanging = self.config.shape.hangs(self.direction);
        self.config = config;
        if config.hold.is_none() {
            self.hold_timer = HoldTimer::default();
        }
        if config.shape.hangs(self.direction) && !was_hanging {
            AtomicCounters::add(&self.shared.counters.bytes_held_total, self.bytes.len());
        }

        let mut latest = None;
        // One delay for each chunk, and one for the end of the stream.
        let delays: Vec<Duration> = (0..=self.chunks.len()).map(|_| self.sample_delay()).collect();
        for (chunk, delay) in self.chunks.iter_mut().zip(&delays) {
            chunk.due_at = (chunk.arrived_at + *delay).max(latest.unwrap_or(chunk.arrived_at));
            chunk.is_lost = false;
            latest = Some(chunk.due_at);
        }
        if let Some(end) = &mut self.end {
            end.due_at =
                (end.arrived_at + delays[delays.len() - 1]).max(latest.unwrap_or(end.arrived_at));
        }
    }

    /// Reads from the sender. If the link is fault-free, forwards the bytes immediately.
    pub(crate) fn receive(
        &mut self,
        reader: &ReadHalf<'_>,
        writer: Option<&WriteHalf<'_>>,
    ) -> Result<(), BreakCause> {
        let capacity = CHUNK_BYTES_MAX.min(HELD_MAX - self.bytes.len());
        let count = match reader.try_read(&mut self.scratch[..capacity]) {
            Ok(0) => {
                self.record_end(false);
                return Ok(());
            }
            Ok(count) => count,
            Err(error) if is_retryable(&error) => return Ok(()),
            Err(_) => {
                self.record_end(true);
                return Ok(());
            }
        };
        AtomicCounters::add(&self.shared.counters.bytes_read, count);
        if let Some(hold) = self.config.hold
            && self.hold_timer.maybe_hold(hold, Instant::now(), &mut self.rng)
        {
            AtomicCounters::increment(&self.shared.counters.chunks_stalled);
        }
        if let Some((range, route)) = self.lag() {
            self.shared.lags.lock().on_send(route, self.id, range, Instant::now());
        }

        let has_faults = self.config.shape != Shape::default()
            || self.config.hold.is_some()
            || self.config.lag.is_some();
        let can_forward = self.bytes.is_empty() && !has_faults;
        let written = match writer {
            Some(writer) if can_forward => match writer.try_write(&self.scratch[..count]) {
                Ok(written) => written,
                Err(error) if is_retryable(&error) => 0,
                Err(_) => {
                    AtomicCounters::add(&self.shared.counters.bytes_discarded, count);
                    return Err(self.receiver_cause());
                }
            },
            _ => 0,
        };
        self.count_delivered(written);
        if written < count {
            self.buffer(written, count);
        }
        Ok(())
    }

    /// Records the end of the sender's stream.
    pub(crate) fn record_end(&mut self, reset: bool) {
        let arrived_at = Instant::now();
        let due_at =
            (arrived_at + self.sample_delay()).max(self.last_due_at().unwrap_or(arrived_at));
        self.end.get_or_insert(End { reset, arrived_at, due_at });
    }

    /// Writes all due bytes to the receiver, and returns the next event to wait for.
    pub(crate) fn deliver(&mut self, writer: &WriteHalf<'_>) -> Result<Next, BreakCause> {
        loop {
            if self.config.shape.hangs(self.direction) {
                return Ok(Next::Heal);
            }
            if self.chunks.is_empty() && self.end.is_none() {
                return Ok(Next::Bytes);
            }
            let now = Instant::now();
            if let Some(until) = self.hold_timer.held_until(now) {
                return Ok(Next::Time(until));
            }
            if let Some(until) = self.wait_for_lag(now) {
                return Ok(Next::Time(until.min(now + LAG_POLL_INTERVAL)));
            }
            let Some(chunk) = self.chunks.front() else { return self.finish(now) };
            if now < chunk.due_at {
                return Ok(Next::Time(chunk.due_at));
            }
            if chunk.is_lost {
                return Err(BreakCause::Loss);
            }
            match self.deliver_some(now, writer)? {
                Some(Next::Writable) if self.end.is_some_and(|end| end.reset) => {
                    // The sender has reset the connection, so the rest could never be
                    // retransmitted.
                    return Err(self.sender_cause());
                }
                Some(next) => return Ok(next),
                None => (),
            }
        }
    }

    /// The duration of lags, and this flow's route. `None` if the link has no lags.
    fn lag(&self) -> Option<(Hold, Route)> {
        let (range, towards) = self.config.lag?;
        Some((
            range,
            if self.direction == Direction::Towards { towards } else { towards.reverse() },
        ))
    }

    /// If a lag holds back the first chunk, counts it and returns when it is due.
    fn wait_for_lag(&mut self, now: Instant) -> Option<Instant> {
        let (_, route) = self.lag()?;
        let chunk = self.chunks.front_mut()?;
        let due_at = self.shared.lags.lock().due_at(route, self.id, chunk.arrived_at)?;
        (now < due_at).then(|| count_wait(&self.shared.counters, chunk, Wait::Pause(due_at)))
    }

    /// Writes some of the first chunk, or returns why nothing could be written.
    fn deliver_some(
        &mut self,
        now: Instant,
        to: &WriteHalf<'_>,
    ) -> Result<Option<Next>, BreakCause> {
        let chunk = self.chunks.front_mut().expect("the caller checked for a chunk");
        let (front, _) = self.bytes.as_slices();
        let requested = chunk.remaining.min(front.len());
        let shape = &self.config.shape;
        let mut locked_throttle = None;
        let mut granted = requested;
        if shape.affects(self.direction) && (shape.rate.is_some() || shape.stall.is_some()) {
            let mut throttle = self.shared.throttle(self.direction);
            match throttle.permit(now, self.config.generation, shape, requested) {
                Ok(bytes) => granted = bytes,
                Err(reason) => {
                    return Ok(Some(Next::Time(count_wait(&self.shared.counters, chunk, reason))));
                }
            }
            locked_throttle = Some(throttle);
        }

        let written = match to.try_write(&front[..granted]) {
            Ok(written) => written,
            Err(error) if is_retryable(&error) => 0,
            Err(_) => return Err(self.receiver_cause()),
        };
        if let Some(mut throttle) = locked_throttle {
            throttle.refund(granted - written);
        }
        if written == 0 {
            return Ok(Some(Next::Writable));
        }

        chunk.remaining -= written;
        if chunk.remaining == 0 {
            self.chunks.pop_front();
        }
        self.bytes.drain(..written);
        if self.bytes.is_empty() && self.bytes.capacity() > CHUNK_BYTES_MAX {
            self.bytes = VecDeque::new();
        }
        AtomicCounters::subtract(&self.shared.counters.bytes_held_now, written);
        self.count_delivered(written);
        Ok(None)
    }

    /// Returns the next step once the buffer is drained: forwarding the end of the stream, if it is
    /// due.
    fn finish(&self, now: Instant) -> Result<Next, BreakCause> {
        match self.end {
            None => Ok(Next::Bytes),
            Some(end) if now < end.due_at => Ok(Next::Time(end.due_at)),
            Some(end) if end.reset => Err(self.sender_cause()),
            Some(_) => Ok(Next::Close),
        }
    }

    /// Appends newly read bytes to the buffer.
    fn buffer(&mut self, from: usize, to: usize) {
        let arrived_at = Instant::now();
        let counters = &self.shared.counters;
        AtomicCounters::add(&counters.bytes_held_now, to - from);
        if self.config.shape.hangs(self.direction) {
            AtomicCounters::add(&counters.bytes_held_total, to - from);
        }
        let (loss_delay, losses) = self.sample_losses();
        let delay = self.sample_delay() + loss_delay;
        let due_at = (arrived_at + delay).max(self.last_due_at().unwrap_or(arrived_at));
        let counters = &self.shared.counters;
        AtomicCounters::add(&counters.chunks_lost, losses as usize);
        if arrived_at < due_at {
            AtomicCounters::increment(&counters.chunks_delayed);
        }
        let is_lost = losses == LOSSES_MAX;
        self.bytes.extend(&self.scratch[from..to]);
        self.chunks.push_back(Chunk {
            arrived_at,
            due_at,
            remaining: to - from,
            is_lost,
            limited: false,
            stalled: false,
        });
    }

    /// Samples a chunk's delay, excluding retransmissions.
    fn sample_delay(&mut self) -> Duration {
        let shape = self.config.shape;
        if !shape.affects(self.direction) {
            return Duration::ZERO;
        }
        if shape.jitter.is_zero() {
            return shape.delay;
        }
        shape.delay + shape.jitter.mul_f64(self.rng.random())
    }

    /// Samples how many times a chunk is lost, and the resulting retransmission delay.
    fn sample_losses(&mut self) -> (Duration, u32) {
        let shape = self.config.shape;
        let mut delay = Duration::ZERO;
        let mut losses = 0;
        if !shape.affects(self.direction) || shape.loss == 0.0 {
            return (delay, losses);
        }
        while losses < LOSSES_MAX && self.rng.random_bool(shape.loss) {
            delay += RETRANSMISSION_TIMEOUT * 2_u32.pow(losses);
            losses += 1;
        }
        (delay, losses)
    }

    fn last_due_at(&self) -> Option<Instant> {
        self.chunks.back().map(|chunk| chunk.due_at)
    }

    fn count_delivered(&self, bytes: usize) {
        let counters = &self.shared.counters;
        let towards = self.direction == Direction::Towards;
        AtomicCounters::add(
            if towards { &counters.bytes_towards } else { &counters.bytes_back },
            bytes,
        );
    }
}

impl Drop for Flow {
    fn drop(&mut self) {
        AtomicCounters::subtract(&self.shared.counters.bytes_held_now, self.bytes.len());
        AtomicCounters::add(&self.shared.counters.bytes_discarded, self.bytes.len());
    }
}

/// Counts a throttled chunk, once per reason, and returns when it may proceed.
fn count_wait(counters: &AtomicCounters, chunk: &mut Chunk, wait: Wait) -> Instant {
    let (is_counted, counter, until) = match wait {
        Wait::Rate(until) => (&mut chunk.limited, &counters.chunks_limited, until),
        Wait::Pause(until) => (&mut chunk.stalled, &counters.chunks_stalled, until),
    };
    if !*is_counted {
        *is_counted = true;
        AtomicCounters::increment(counter);
    }
    until
}

fn is_retryable(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted)
}
