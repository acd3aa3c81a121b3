//! Writes that wait until the leader can append them.
//!
//! A leader appends only a few megabytes of large writes at a time. So a small write never waits
//! behind all the large writes of other clients. It also delays writes if the log must not grow.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use raft_core::Instant;
use raft_replica::Refused;

use crate::handle::{ClientRequest, Operation, Rejection, SMALL_MAX};
use crate::memory::budget::MemoryBudget;

/// The leader appends large writes until the unanswered large writes have this many bytes: usually,
/// and while there are small writes, too. Small writes wait until the log has written the large writes
/// before them.
const LARGE_IN_PROGRESS_MAX: usize = 8 << 20;
const LARGE_BESIDE_SMALL_MAX: usize = 1 << 20;

/// The leader appends no further large write in a turn when those of the turn have this many bytes.
/// The next turn follows at once. So the followers and the disk begin with the first of many writes
/// while the leader still works on the others.
const LARGE_IN_TURN_MAX: usize = 1 << 20;

/// How long the lower limit applies after a small write.
const BESIDE_SMALL: Duration = Duration::from_secs(1);

/// A write that has waited for this time is refused as overloaded. This is shorter than the time limit
/// of the client for its first attempt, so the client learns that the write was not done.
const TIME_LIMIT: Duration = Duration::from_millis(800);

/// Delayed writes, and the limits that decide how long they wait. The limit for all requests in
/// progress also limits their number and size.
#[derive(Debug)]
pub(super) struct DelayedWrites {
    small: VecDeque<Delayed>,
    /// Large writes, and small writes that follow a large write in the same stream.
    large: VecDeque<Delayed>,
    /// The number of writes in `large` of each stream.
    streams: BTreeMap<u64, usize>,
    /// The number of bytes by which the log may grow through small and through large writes.
    room: [u64; 2],
    /// The size of the large writes in this turn.
    in_turn: usize,
    /// The time when the driver last looked, and the time of the last small write.
    now: Instant,
    last_small: Option<Instant>,
}

#[derive(Debug)]
struct Delayed {
    until: Instant,
    request: ClientRequest,
}

impl Default for DelayedWrites {
    fn default() -> Self {
        let (small, large, streams) = Default::default();
        let (now, last_small) = Default::default();
        Self { small, large, streams, room: [u64::MAX; 2], in_turn: 0, now, last_small }
    }
}

/// The size of a large write, or 0 for other requests.
pub(super) fn large_bytes(operation: &Operation) -> usize {
    match operation {
        Operation::Propose(writes) if writes[0].bytes() > SMALL_MAX => writes[0].bytes(),
        _ => 0,
    }
}

impl DelayedWrites {
    /// Begins a turn. Learns the time, and how much the log may grow now.
    pub(super) fn begin_turn(&mut self, now: Instant, budget: &MemoryBudget) {
        (self.now, self.in_turn) = (now, 0);
        self.room = [budget.room(true), budget.room(false)];
    }

    /// Notes that the log grows by a write of this size, which needs this much memory.
    pub(super) fn note_appended(&mut self, bytes: usize, memory: u64) {
        if bytes <= SMALL_MAX {
            self.last_small = Some(self.now);
        } else {
            self.in_turn += bytes;
        }
        self.room = self.room.map(|room| room.saturating_sub(memory));
    }

    /// Whether a write must wait. `in_progress` is the size of all large writes without an answer.
    pub(super) fn must_delay(&self, request: &ClientRequest, in_progress: usize) -> bool {
        if self.follows_large(request) {
            return true;
        }
        if large_bytes(&request.operation) == 0 {
            return !self.small.is_empty() || self.room[0] == 0;
        }
        !self.large.is_empty() || !self.has_room_for_large(in_progress)
    }

    /// Lets a write wait.
    pub(super) fn push(&mut self, now: Instant, request: ClientRequest) {
        let is_large = self.follows_large(&request) || large_bytes(&request.operation) != 0;
        let delayed = Delayed { until: now.after(TIME_LIMIT), request };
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
    pub(super) fn take(&mut self, in_progress: usize) -> Option<ClientRequest> {
        if self.room[0] != 0
            && let Some(delayed) = self.small.pop_front()
        {
            return Some(delayed.request);
        }
        if self.has_room_for_large(in_progress) { self.take_large() } else { None }
    }

    /// Removes and returns any write.
    pub(super) fn take_any(&mut self) -> Option<ClientRequest> {
        self.small.pop_front().map(|delayed| delayed.request).or_else(|| self.take_large())
    }

    /// Refuses writes that have waited too long.
    pub(super) fn expire(&mut self, now: Instant) {
        let is_over = |delayed: Option<&Delayed>| delayed.is_some_and(|it| it.until <= now);
        while is_over(self.small.front()) || is_over(self.large.front()) {
            let request = if is_over(self.small.front()) {
                self.small.pop_front().map(|delayed| delayed.request)
            } else {
                self.take_large()
            };
            if let Some(request) = request {
                request.reply_channel.send_reply(Err(Rejection::Replica(Refused::Overloaded)));
            }
        }
    }

    /// The number of waiting writes.
    pub(super) fn len(&self) -> usize {
        self.small.iter().chain(&self.large).map(|it| it.request.reply_channel.unanswered()).sum()
    }

    /// Whether no writes wait.
    pub(super) fn is_empty(&self) -> bool {
        self.small.is_empty() && self.large.is_empty()
    }

    fn has_room_for_large(&self, in_progress: usize) -> bool {
        let is_beside_small =
            self.last_small.is_some_and(|last| self.now.since(last) < BESIDE_SMALL);
        let max = if is_beside_small { LARGE_BESIDE_SMALL_MAX } else { LARGE_IN_PROGRESS_MAX };
        self.room[1] != 0 && in_progress < max && self.in_turn < LARGE_IN_TURN_MAX
    }

    /// Whether an earlier write of the same stream waits among the large writes.
    fn follows_large(&self, request: &ClientRequest) -> bool {
        request.stream.is_some_and(|stream| self.streams.contains_key(&stream))
    }

    fn take_large(&mut self) -> Option<ClientRequest> {
        let request = self.large.pop_front()?.request;
        if let Some(stream) = request.stream
            && let Some(count) = self.streams.get_mut(&stream)
        {
            *count -= 1;
            if *count == 0 {
                self.streams.remove(&stream);
            }
        }
        Some(request)
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use raft_replica::{Owner, RequestKind};
    use tokio::sync::oneshot;

    use super::*;
    use crate::handle::ReplyChannel;

    fn write(len: usize, stream: Option<u64>) -> ClientRequest {
        let (answer, _) = oneshot::channel();
        let command = Bytes::from(vec![0; len]);
        let operation =
            Operation::write(RequestKind::Command { session: None, command }, Owner::ANONYMOUS);
        ClientRequest { stream, ..ClientRequest::new(operation, ReplyChannel::Waits(answer)) }
    }

    const FULL: usize = LARGE_IN_PROGRESS_MAX;

    /// Sends these writes, and returns the sizes of the writes that do not wait.
    fn send(
        writes: &mut DelayedWrites,
        in_progress: usize,
        all: &[(usize, Option<u64>)],
    ) -> Vec<usize> {
        let mut appended = Vec::new();
        for &(len, stream) in all {
            let request = write(len, stream);
            if writes.must_delay(&request, in_progress) {
                writes.push(Instant(0), request);
            } else {
                appended.push(len);
            }
        }
        appended
    }

    fn take_all(writes: &mut DelayedWrites, in_progress: usize) -> Vec<usize> {
        std::iter::from_fn(|| writes.take(in_progress)).map(|it| it.operation.bytes()).collect()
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

        let half = LARGE_BESIDE_SMALL_MAX;
        assert_eq!(send(&mut writes, half, &[(10_000, None)]), [10_000]);
        writes.note_appended(1, 1);
        assert!(send(&mut writes, half, &[(10_000, None)]).is_empty(), "small writes come first");
        writes.now = Instant(0).after(BESIDE_SMALL);
        assert_eq!(take_all(&mut writes, half), [10_000]);
    }

    /// Many large writes are divided among several turns.
    #[test]
    fn a_turn_has_few_large_writes() {
        let budget = MemoryBudget::new(u64::MAX, u64::MAX);
        let mut writes = DelayedWrites::default();
        for _ in 0..5 {
            writes.push(Instant(0), write(LARGE_IN_TURN_MAX / 2, None));
        }
        let mut turns = Vec::new();
        while !writes.is_empty() {
            writes.begin_turn(Instant(0), &budget);
            let sizes = std::iter::from_fn(|| {
                let bytes = writes.take(0)?.operation.bytes();
                writes.note_appended(bytes, 0);
                Some(bytes)
            });
            turns.push(sizes.count());
        }
        assert_eq!(turns, [2, 2, 1]);
    }

    /// If the log must not grow at all, all writes wait in their order. After some time, they are
    /// refused.
    #[test]
    fn writes_wait_while_the_log_must_not_grow() {
        let mut writes = DelayedWrites { room: [0, 0], ..DelayedWrites::default() };
        let all = [(1, Some(1)), (10_000, Some(1)), (2, Some(1)), (3, None)];
        assert!(send(&mut writes, 0, &all).is_empty());
        assert!(take_all(&mut writes, 0).is_empty());
        writes.room = [100, 100];
        assert_eq!(take_all(&mut writes, 0), [1, 3, 10_000, 2]);

        writes.room = [0, 0];
        assert!(send(&mut writes, 0, &all).is_empty());
        writes.expire(Instant(0));
        assert!(!writes.is_empty());
        writes.expire(Instant(0).after(TIME_LIMIT));
        assert!(writes.is_empty() && writes.streams.is_empty());
    }
}
