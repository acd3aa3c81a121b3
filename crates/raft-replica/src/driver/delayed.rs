//! Write backpressure on the leader.
//!
//! A [`window`] bounds the large writes in flight, which limits head-of-line blocking for other
//! clients' small writes. The leader also delays writes while the log is at capacity. A write stays
//! queued until its sender's deadline, or until the sender gives up.

mod window;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use raft_core::{Instant, Token};

use self::window::LargeWindow;
use super::{Capacity, ClientRequest, SMALL_REQUEST_BYTES_MAX};

/// The byte limit for large writes per turn. The next turn follows immediately. This pipelines a
/// burst: the followers and the disk start on the first writes while the leader is still processing
/// the rest.
const LARGE_BYTES_PER_TURN_MAX: usize = 1 << 20;

/// The interval at which the driver removes expired and abandoned writes.
const SWEEP_INTERVAL: Duration = Duration::from_millis(10);

/// Delayed writes, and the limits that hold them back. The global limit on in-flight requests also
/// bounds their number and size.
#[derive(Debug)]
pub(super) struct DelayedWrites {
    small: VecDeque<DelayedWrite>,
    /// Large writes, and small writes that follow a large write in the same stream.
    large: VecDeque<DelayedWrite>,
    /// The number of writes in `large`, per stream.
    streams: BTreeMap<u64, usize>,
    /// The remaining log capacity for small writes, in bytes.
    small_write_capacity: u64,
    /// The remaining log capacity for large writes, in bytes.
    large_write_capacity: u64,
    /// The size of the large writes in this turn.
    large_bytes_in_turn: usize,
    window: LargeWindow,
    /// The memory that the window may use.
    window_max: usize,
    /// When the turn started.
    now: Instant,
    /// When the driver last removed expired and abandoned writes.
    swept_at: Instant,
}

#[derive(Debug)]
struct DelayedWrite {
    deadline: Instant,
    request: ClientRequest,
}

impl Default for DelayedWrites {
    fn default() -> Self {
        Self {
            small: VecDeque::new(),
            large: VecDeque::new(),
            streams: BTreeMap::new(),
            small_write_capacity: u64::MAX,
            large_write_capacity: u64::MAX,
            large_bytes_in_turn: 0,
            window: LargeWindow::default(),
            window_max: usize::MAX,
            now: Instant::default(),
            swept_at: Instant::default(),
        }
    }
}

impl DelayedWrites {
    /// Updates the limits for a new turn. `in_flight` is the total size of in-flight large
    /// writes.
    pub(super) fn begin_turn(&mut self, now: Instant, capacity: Capacity, in_flight: usize) {
        self.now = now;
        self.large_bytes_in_turn = 0;
        self.small_write_capacity = capacity.small_writes;
        self.large_write_capacity = capacity.large_writes;
        self.window_max = capacity.buffer;
        self.window.record_load(now, in_flight, self.large.len());
    }

    /// See [`LargeWindow::record_commit_time`].
    pub(super) fn record_commit_time(&mut self, commit_time: Duration) {
        self.window.record_commit_time(commit_time);
    }

    /// Accounts for an appended write with the given size and memory footprint.
    pub(super) fn record_appended(&mut self, bytes: usize, memory: u64) {
        if bytes <= SMALL_REQUEST_BYTES_MAX {
            self.window.record_small_write(self.now);
        } else {
            self.large_bytes_in_turn += bytes;
        }
        self.small_write_capacity = self.small_write_capacity.saturating_sub(memory);
        self.large_write_capacity = self.large_write_capacity.saturating_sub(memory);
    }

    /// Whether a write must be delayed. `in_flight` is the total size of in-flight large writes.
    pub(super) fn must_delay(&self, request: &ClientRequest, in_flight: usize) -> bool {
        if self.follows_large(request) {
            return true;
        }
        if request.operation.large_bytes() == 0 {
            return !self.small.is_empty() || self.small_write_capacity == 0;
        }
        !self.large.is_empty() || !self.has_capacity_for_large(in_flight)
    }

    /// Queues a write.
    pub(super) fn push(&mut self, request: ClientRequest) {
        let is_large = self.follows_large(&request) || request.operation.large_bytes() != 0;
        let deadline = request.arrived_at.after(request.operation.delay_max());
        let delayed = DelayedWrite { deadline, request };
        if is_large {
            if let Some(stream) = delayed.request.stream {
                *self.streams.entry(stream).or_default() += 1;
            }
            self.large.push_back(delayed);
        } else {
            self.small.push_back(delayed);
        }
    }

    /// Removes and returns the next write that the leader can append now. Small writes come first.
    pub(super) fn take(&mut self, in_flight: usize) -> Option<ClientRequest> {
        if self.small_write_capacity != 0
            && let Some(delayed) = self.small.pop_front()
        {
            return Some(delayed.request);
        }
        if self.has_capacity_for_large(in_flight) { self.take_large() } else { None }
    }

    /// Removes and returns any write.
    pub(super) fn take_any(&mut self) -> Option<ClientRequest> {
        self.small.pop_front().map(|delayed| delayed.request).or_else(|| self.take_large())
    }

    /// Removes and returns expired and abandoned writes. An abandoned write must not linger,
    /// because its memory no longer counts towards the global request limit.
    pub(super) fn expire(
        &mut self,
        now: Instant,
        is_cancelled: impl Fn(Token) -> bool,
    ) -> Vec<Token> {
        if now.since(self.swept_at) < SWEEP_INTERVAL {
            return Vec::new();
        }
        self.swept_at = now;
        let is_expired =
            |write: &DelayedWrite| write.deadline <= now || is_cancelled(write.request.token);
        let small = remove_all(&mut self.small, is_expired);
        let large = remove_all(&mut self.large, is_expired);
        for delayed in &large {
            self.decrement_stream_count(&delayed.request);
        }
        small.iter().chain(&large).map(|write| write.request.token).collect()
    }

    /// Whether no writes are queued.
    pub(super) fn is_empty(&self) -> bool {
        self.small.is_empty() && self.large.is_empty()
    }

    fn has_capacity_for_large(&self, in_flight: usize) -> bool {
        let max = self.window.bytes(self.now).min(self.window_max);
        self.large_write_capacity != 0
            && in_flight < max
            && self.large_bytes_in_turn < LARGE_BYTES_PER_TURN_MAX
    }

    /// Whether an earlier write from the same stream is queued in `large`.
    fn follows_large(&self, request: &ClientRequest) -> bool {
        request.stream.is_some_and(|stream| self.streams.contains_key(&stream))
    }

    fn take_large(&mut self) -> Option<ClientRequest> {
        let request = self.large.pop_front()?.request;
        self.decrement_stream_count(&request);
        Some(request)
    }

    /// Records that a write has left `large`.
    fn decrement_stream_count(&mut self, request: &ClientRequest) {
        if let Some(stream) = request.stream
            && let Some(count) = self.streams.get_mut(&stream)
        {
            *count -= 1;
            if *count == 0 {
                self.streams.remove(&stream);
            }
        }
    }
}

/// Removes and returns the matching writes, preserving the order of the rest.
fn remove_all(
    queue: &mut VecDeque<DelayedWrite>,
    condition: impl Fn(&DelayedWrite) -> bool,
) -> VecDeque<DelayedWrite> {
    if !queue.iter().any(&condition) {
        return VecDeque::new();
    }
    let (removed, kept) = queue.drain(..).partition(condition);
    *queue = kept;
    removed
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::driver::Operation;

    fn write(len: usize, stream: Option<u64>) -> ClientRequest {
        ClientRequest { stream, ..ClientRequest::write(1, len) }
    }

    const UNLIMITED: Capacity =
        Capacity { small_writes: u64::MAX, large_writes: u64::MAX, buffer: usize::MAX };

    const FULL: usize = usize::MAX;

    /// Submits the writes, and returns the sizes of those that were not delayed.
    fn send(
        writes: &mut DelayedWrites,
        in_flight: usize,
        all: &[(usize, Option<u64>)],
    ) -> Vec<usize> {
        let mut appended = Vec::new();
        for &(len, stream) in all {
            let request = write(len, stream);
            if writes.must_delay(&request, in_flight) {
                writes.push(request);
            } else {
                appended.push(len);
            }
        }
        appended
    }

    fn take_all(writes: &mut DelayedWrites, in_flight: usize) -> Vec<usize> {
        std::iter::from_fn(|| writes.take(in_flight))
            .map(|request| request.operation.bytes())
            .collect()
    }

    /// Small writes overtake large writes, but not the writes of their own stream.
    #[test]
    fn small_writes_do_not_wait_for_the_large_writes_of_others() {
        let mut writes = DelayedWrites::default();
        let all = [(10_000, Some(1)), (1, Some(1)), (2, Some(2)), (3, None), (20_000, None)];
        assert_eq!(send(&mut writes, FULL, &all), [2, 3]);
        assert!(take_all(&mut writes, FULL).is_empty());
        assert_eq!(take_all(&mut writes, 0), [10_000, 1, 20_000]);
        assert!(writes.is_empty() && writes.streams.is_empty());
        assert_eq!(send(&mut writes, 0, &all), [10_000, 1, 2, 3, 20_000]);

        let half = 4 << 20;
        assert_eq!(send(&mut writes, half, &[(10_000, None)]), [10_000]);
        writes.record_appended(1, 1);
        assert!(send(&mut writes, half, &[(10_000, None)]).is_empty(), "small writes come first");
        writes.record_commit_time(Duration::from_millis(60));
        assert_eq!(take_all(&mut writes, half), [10_000], "except over a WAN");
    }

    /// A burst of large writes is spread over several turns.
    #[test]
    fn a_turn_has_few_large_writes() {
        let mut writes = DelayedWrites::default();
        for _ in 0..5 {
            writes.push(write(LARGE_BYTES_PER_TURN_MAX / 2, None));
        }
        let mut turns = Vec::new();
        while !writes.is_empty() {
            writes.begin_turn(Instant(0), UNLIMITED, 0);
            let sizes = std::iter::from_fn(|| {
                let bytes = writes.take(0)?.operation.bytes();
                writes.record_appended(bytes, 0);
                Some(bytes)
            });
            turns.push(sizes.count());
        }
        assert_eq!(turns, [2, 2, 1]);
    }

    /// While the log is at capacity, all writes queue in order.
    #[test]
    fn writes_wait_while_the_log_is_at_capacity() {
        let mut writes = DelayedWrites {
            small_write_capacity: 0,
            large_write_capacity: 0,
            ..DelayedWrites::default()
        };
        let all = [(1, Some(1)), (10_000, Some(1)), (2, Some(1)), (3, None)];
        assert!(send(&mut writes, 0, &all).is_empty());
        assert!(take_all(&mut writes, 0).is_empty());
        writes.small_write_capacity = 100;
        writes.large_write_capacity = 100;
        assert_eq!(take_all(&mut writes, 0), [1, 3, 10_000, 2]);
    }

    /// A write with a short deadline expires without waiting for the writes ahead of it.
    #[test]
    fn a_write_waits_as_long_as_its_sender() {
        let hours = Duration::from_hours;
        for len in [1, 10_000] {
            let mut writes = DelayedWrites::default();
            for (token, delay_max) in [(1, 4), (2, 2), (3, 4)] {
                let mut request = ClientRequest { token: Token(token), ..write(len, Some(1)) };
                let Operation::Propose(batch) = &mut request.operation else {
                    panic!("not a write")
                };
                batch[0].delay_max = hours(delay_max);
                writes.push(request);
            }
            let is_cancelled = |token| token == Token(3);
            assert_eq!(writes.expire(Instant(0).after(hours(1)), is_cancelled), [Token(3)]);
            assert_eq!(writes.expire(Instant(0).after(hours(3)), is_cancelled), [Token(2)]);
            assert_eq!(take_all(&mut writes, 0), [len]);
            assert!(writes.streams.is_empty());
        }
    }

    #[test]
    fn large_writes_in_progress_stay_within_the_memory() {
        let capacity = Capacity { buffer: 2 << 20, ..UNLIMITED };
        let mut writes = DelayedWrites::default();
        writes.record_commit_time(Duration::from_secs(1));
        writes.begin_turn(Instant(0), capacity, 0);
        assert_eq!(send(&mut writes, capacity.buffer - 1, &[(10_000, None)]), [10_000]);
        assert!(send(&mut writes, capacity.buffer, &[(10_000, None)]).is_empty());
    }
}
