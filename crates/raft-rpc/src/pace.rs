//! The pace of bulk work, such as snapshots and backups: it yields to clients, and to nothing else.

use std::io::{self, Write};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;

/// The size of the chunks in which a client receives a file.
pub const CHUNK_BYTES: usize = 256 << 10;

/// Clients count as active for this long after the node has worked for one.
const ACTIVE_FOR: Duration = Duration::from_millis(50);

/// While clients are active, each step is followed by a pause of this multiple of its duration. If
/// the disk or the CPU is busy, the steps take longer, and so do the pauses.
const PAUSE_FACTOR: u32 = 3;

/// The time that other threads need to send a byte. Reading it from the page cache takes a fraction
/// of that.
const SEND_TIME_PER_BYTE: Duration = Duration::from_nanos(2);

/// The longest pause. Without this limit, a disk that hangs for a moment would delay the work by
/// minutes.
const PAUSE_MAX: Duration = Duration::from_millis(100);

/// Tells the threads that do bulk work whether clients are active.
#[derive(Debug)]
pub struct Pace {
    epoch: Instant,
    /// In microseconds since the epoch, or `u64::MAX` during a WAL write.
    active_until: AtomicU64,
}

/// Splits a file into chunks for `send`. Each chunk is a step, without the time that `send` takes.
pub struct PacedWriter<'a, F> {
    pace: &'a Pace,
    started_at: Instant,
    chunk: Vec<u8>,
    send: F,
}

impl Default for Pace {
    fn default() -> Self {
        Self { epoch: Instant::now(), active_until: AtomicU64::new(0) }
    }
}

impl Pace {
    /// Records an iteration of the event loop. Clients count as active for as long as a WAL write
    /// is pending. Otherwise, bulk work that delays the write would conclude that the node is idle.
    #[inline]
    pub fn record_turn(&self, now: Instant, has_responded: bool, is_writing: bool) {
        let was_writing = self.active_until.load(Ordering::Relaxed) == u64::MAX;
        if is_writing {
            self.active_until.store(u64::MAX, Ordering::Relaxed);
        } else if has_responded || was_writing {
            self.active_until.store(self.micros(now + ACTIVE_FOR), Ordering::Relaxed);
        }
    }

    /// Whether the node has recently worked for a client.
    pub fn has_clients(&self, now: Instant) -> bool {
        self.micros(now) < self.active_until.load(Ordering::Relaxed)
    }

    /// The pause after a step of this duration that has ended now.
    pub fn pause_after(&self, step: Duration, now: Instant) -> Duration {
        if !self.has_clients(now) {
            return Duration::ZERO;
        }
        step.saturating_mul(PAUSE_FACTOR).min(PAUSE_MAX)
    }

    /// Like [`Pace::pause_after`], for a step that has produced `bytes` to send.
    fn pause_after_chunk(&self, step: Duration, bytes: usize, now: Instant) -> Duration {
        let sending = SEND_TIME_PER_BYTE * u32::try_from(bytes).unwrap_or(u32::MAX);
        self.pause_after(step.max(sending), now)
    }

    /// Blocks for the pause after a step that started at this time, and produced `bytes` to send.
    #[expect(clippy::disallowed_methods, reason = "the pause is the purpose")]
    pub fn end_step(&self, started_at: Instant, bytes: usize) {
        let now = Instant::now();
        std::thread::sleep(self.pause_after_chunk(now - started_at, bytes, now));
    }

    /// Returns a writer that keeps this pace. It must be flushed.
    pub fn writer<F: FnMut(Bytes) -> io::Result<()>>(&self, send: F) -> PacedWriter<'_, F> {
        PacedWriter { pace: self, started_at: Instant::now(), chunk: Vec::new(), send }
    }

    #[inline]
    fn micros(&self, time: Instant) -> u64 {
        u64::try_from((time - self.epoch).as_micros()).unwrap_or(u64::MAX)
    }
}

impl<F: FnMut(Bytes) -> io::Result<()>> Write for PacedWriter<'_, F> {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        if self.chunk.len() == CHUNK_BYTES {
            self.flush()?;
        }
        let count = data.len().min(CHUNK_BYTES - self.chunk.len());
        self.chunk.extend_from_slice(&data[..count]);
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        if self.chunk.is_empty() {
            return Ok(());
        }
        let chunk = std::mem::replace(&mut self.chunk, Vec::with_capacity(CHUNK_BYTES));
        self.pace.end_step(self.started_at, chunk.len());
        (self.send)(chunk.into())?;
        self.started_at = Instant::now();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_pauses_only_while_clients_are_active() {
        let pace = Pace::default();
        let at = |ms| pace.epoch + Duration::from_millis(ms);
        let pause = |step, now| pace.pause_after(Duration::from_millis(step), at(now)).as_millis();
        assert_eq!(pause(2, 0), 0);
        pace.record_turn(at(1000), true, false);
        assert_eq!([pause(2, 1000), pause(2, 1049), pause(2, 1050)], [6, 6, 0]);
        assert_eq!(pause(60_000, 1000), 100);

        pace.record_turn(at(2000), false, false);
        assert_eq!(pause(2, 2000), 0, "a heartbeat is not a client");
        pace.record_turn(at(3000), false, true);
        assert_eq!(pause(2, 5000), 6, "a write is waiting for a slow disk");
        pace.record_turn(at(5000), false, false);
        assert_eq!([pause(2, 5049), pause(2, 5050)], [6, 0]);
    }

    #[test]
    fn a_chunk_from_the_page_cache_counts_the_time_to_send_it() {
        let pace = Pace::default();
        let pause = |step| pace.pause_after_chunk(Duration::from_millis(step), 1 << 20, pace.epoch);
        assert_eq!(pause(0), Duration::ZERO, "an idle node works at full speed");
        pace.record_turn(pace.epoch, true, false);
        assert_eq!([pause(0).as_millis(), pause(10).as_millis()], [6, 30]);
    }
}
