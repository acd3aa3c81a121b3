//! Watch fan-out with per-stream backpressure: which client receives which events, and when.
//!
//! [`Watchers`] is sans-I/O and has no clock. Its driver passes in requests, the time and the
//! store, and drains the responses.
//!
//! Up-to-date watchers share one cursor into the history, the *shared position*, so each change is
//! read once. A watcher whose stream is full is *behind* (*unsynced* in etcd): it remembers only
//! the next revision that it needs, and later catches up from the history. The node retains history
//! for watchers that are keeping up: see [`Watchers::unread_from`]. Any other watcher is cancelled
//! once its history has been dropped.
//!
//! Work is done in rounds. A round sends new changes, handles requests, and lets one stream catch
//! up. It can yield after each change and each event.

mod index;
mod pass;
mod requests;
mod response;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use bytes::Bytes;

use self::index::WatcherIndex;
use self::pass::{Batch, Pass};
use self::requests::Job;
pub use self::response::EncodedResponse;
use self::response::RESPONSE_BYTES;
use crate::messages::WatchResponse;
use crate::{KeyRange, Store};

/// The default work budget, sized so that [`Watchers::advance`] takes a fraction of a millisecond.
pub const WORK: usize = 1_000;

/// The units of work for creating and for cancelling a watcher.
const CREATE_WORK: usize = 8;
const CANCEL_WORK: usize = 4;

/// Visiting this many watchers is a unit of work.
const WATCHERS_PER_WORK: usize = 16;

/// The maximum number of watchers. It bounds the cost of steps that visit all watchers.
const WATCHERS_MAX: usize = 100_000;

/// The memory charged per watcher, excluding its keys.
const WATCHER_BYTES: usize = 768;

/// The memory charged per open stream.
const STREAM_BYTES: usize = 4 << 10;

/// A stream is *stalled* once its client has read nothing for this long. It is closed under memory
/// pressure.
const STALL_TIMEOUT: Duration = Duration::from_secs(1);

/// How long the node retains history for a stream that is behind but not stalled.
const UNSYNCED_RETENTION: Duration = Duration::from_secs(10);

/// The maximum number of requests handled per round.
const ROUND_JOBS_MAX: usize = 256;

/// Node-wide watch limits.
#[derive(Clone, Copy, Debug)]
pub struct WatchLimits {
    /// The memory budget for streams and watchers. Once it is exhausted, new ones are rejected.
    pub watchers_bytes_max: usize,
    /// The memory budget for unsent responses across all streams. If one watcher's events for a
    /// single revision need more than half of it, they are encoded in chunks.
    pub unsent_bytes_max: usize,
    /// A stream with more unsent bytes than this receives no events for later revisions.
    pub stream_bytes_max: usize,
    /// The size at which a response is fragmented, if its watcher allows that.
    pub fragment_bytes: usize,
    /// The interval between progress notifications for an idle watcher.
    pub progress_interval: Duration,
}

impl Default for WatchLimits {
    fn default() -> Self {
        Self {
            watchers_bytes_max: 64 << 20,
            unsent_bytes_max: 64 << 20,
            stream_bytes_max: 1 << 20,
            fragment_bytes: 3 << 19, // 1.5 MiB
            progress_interval: Duration::from_secs(5),
        }
    }
}

/// Identifies a stream. IDs are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StreamId(u64);

/// A (stream ID, watch ID) pair.
type WatcherId = (StreamId, i64);

/// All watch streams on a node.
#[derive(Debug)]
pub struct Watchers {
    memory: Memory,
    streams: BTreeMap<StreamId, Stream>,
    last_stream_id: u64,
    index: WatcherIndex,
    /// The watchers of closed streams that are still in the index.
    closed: Vec<(StreamId, BTreeMap<i64, Watcher>)>,
    /// The next revision to deliver to up-to-date watchers.
    position: i64,
    /// A low watermark for the revisions needed by watchers that are behind but still making
    /// progress. `i64::MAX` if there are none.
    oldest_behind: i64,
    round: Round,
    /// The history scan in progress. Requests never create or cancel a watcher until it completes.
    pass: Option<Pass>,
    jobs: VecDeque<(StreamId, Job)>,
    /// Streams with lagging watchers and enough capacity for their events.
    catching_up: VecDeque<StreamId>,
    /// The streams that [`Watchers::take_ready`] will return.
    ready: BTreeSet<StreamId>,
    /// Before this time a tick has nothing to do, because no stream has unsent responses or is
    /// behind.
    idle_until: Duration,
    /// The remaining work budget of the current call.
    work: usize,
}

/// The memory in use, and its limits.
#[derive(Debug)]
struct Memory {
    limits: WatchLimits,
    watchers: usize,
    unsent: usize,
}

/// What remains of the current round.
#[derive(Debug, Default)]
struct Round {
    /// The store revision at the start of the round.
    revision: i64,
    /// The number of jobs that the round has yet to run. A round runs only jobs that were queued
    /// before it began, so its revision is recent enough for them.
    jobs: usize,
    may_catch_up: bool,
}

#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
struct Stream {
    watchers: BTreeMap<i64, Watcher>,
    next_id: i64,
    /// Responses that the driver has not taken. The flag is `true` if the response may be
    /// fragmented.
    responses: VecDeque<(EncodedResponse, bool)>,
    /// The key and the range end of each cancelled watcher whose last response is still in
    /// `responses`.
    cancelled: VecDeque<(Bytes, Bytes)>,
    /// The memory charged for pending requests, event batches and unsent responses.
    unsent: usize,
    /// The part of `unsent` that the driver has taken.
    taken_bytes: usize,
    /// The free memory required for the next catch-up attempt to succeed.
    bytes_needed: usize,
    /// Whether a watcher may be behind.
    is_behind: bool,
    /// Whether the stream is in [`Watchers::catching_up`].
    is_queued: bool,
    /// Whether a progress request is waiting for lagging watchers.
    progress_pending: bool,
    /// Whether any watcher has ever requested progress notifications.
    progress_notify: bool,
    notify_at: Option<Duration>,
    stalled_since: Option<Duration>,
    behind_since: Option<Duration>,
}

#[derive(Debug)]
struct Watcher {
    key: Bytes,
    range_end: Bytes,
    options: WatchOptions,
    /// The first revision that the watcher may still need. If the watcher is up to date, the shared
    /// position may be higher.
    next: i64,
    state: WatcherState,
    /// Whether the watcher has yet to receive its first event.
    is_new: bool,
    /// Whether the watcher has received no events in the current progress interval.
    is_idle: bool,
    batch: Batch,
}

#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the independent options of a request")]
struct WatchOptions {
    /// 0 starts after the current revision.
    start_revision: i64,
    puts: bool,
    deletes: bool,
    /// The first revision whose events include `prev_kv`, or `i64::MAX`.
    prev_kv_from: i64,
    fragment: bool,
    progress_notify: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum WatcherState {
    UpToDate,
    Behind,
    /// The watcher is behind, and one of its events did not fit during the current pass.
    Stopped,
    /// The events of the revision `next` can never fit in memory together. The running pass only
    /// adds up their lengths, and the response encodes them as the client reads.
    Oversized,
}

impl Watchers {
    /// Creates an empty watcher set.
    pub fn new(limits: WatchLimits) -> Self {
        Self {
            memory: Memory { limits, watchers: 0, unsent: 0 },
            streams: BTreeMap::new(),
            last_stream_id: 0,
            index: WatcherIndex::default(),
            closed: Vec::new(),
            position: 1,
            oldest_behind: i64::MAX,
            round: Round::default(),
            pass: None,
            jobs: VecDeque::new(),
            catching_up: VecDeque::new(),
            ready: BTreeSet::new(),
            idle_until: Duration::ZERO,
            work: 0,
        }
    }

    /// Changes the limits. Existing watchers and responses are kept, even if they exceed them.
    pub fn set_limits(&mut self, limits: WatchLimits) {
        self.memory.limits = limits;
    }

    /// The number of watchers.
    pub fn watchers(&self) -> usize {
        self.index.len()
    }

    /// The number of open streams.
    pub fn streams(&self) -> usize {
        self.streams.len()
    }

    /// The memory used by all streams, watchers and unsent responses.
    pub fn bytes(&self) -> usize {
        self.memory.watchers + self.memory.unsent
    }

    /// The first revision that the store must retain, even if it is compacted or exceeds the usual
    /// limit. Otherwise the node would cancel a watcher that is keeping up.
    pub fn unread_from(&self) -> i64 {
        if self.index.len() == 0 { i64::MAX } else { self.position.min(self.oldest_behind) }
    }

    /// Opens a stream, unless there is no memory for it.
    pub fn open(&mut self) -> Option<StreamId> {
        if !self.memory.reserve_for_watchers(STREAM_BYTES) {
            return None;
        }
        self.last_stream_id += 1;
        let id = StreamId(self.last_stream_id);
        self.streams.insert(id, Stream::default());
        Some(id)
    }

    /// Closes a stream, dropping its watchers and responses.
    pub fn close(&mut self, id: StreamId) {
        let Some(stream) = self.streams.remove(&id) else { return };
        self.memory.watchers -= STREAM_BYTES;
        self.memory.unsent -= stream.unsent - stream.taken_bytes;
        self.ready.remove(&id);
        self.closed.push((id, stream.watchers));
    }

    /// The number of watchers on a stream.
    pub fn watchers_of(&self, id: StreamId) -> usize {
        self.streams.get(&id).map_or(0, |stream| stream.watchers.len())
    }

    /// Whether the stream is still open. Either the driver or [`Watchers::tick`] may close it.
    pub fn is_open(&self, id: StreamId) -> bool {
        self.streams.contains_key(&id)
    }

    /// Queues progress notifications, and resumes streams that were waiting for memory. The driver
    /// calls this with the monotonic time, about every 100 ms. If more than half of the response
    /// budget is in use, stalled streams are closed, largest first.
    pub fn tick(&mut self, now: Duration) {
        if now < self.idle_until {
            return;
        }
        let mut stalled = Vec::new();
        let mut idle = Vec::new();
        let next = now.saturating_add(self.memory.limits.progress_interval);
        self.oldest_behind = i64::MAX;
        self.idle_until = Duration::MAX;
        for (&id, stream) in &mut self.streams {
            stream.queue_if_due(id, &self.memory, &mut self.catching_up);
            if stream.progress_notify && *stream.notify_at.get_or_insert(next) <= now {
                stream.notify_at = Some(next);
                if stream.has_space(&self.memory) {
                    idle.push(id);
                }
            }
            let due =
                if stream.unsent > 0 || stream.is_behind { Some(now) } else { stream.notify_at };
            self.idle_until = self.idle_until.min(due.unwrap_or(Duration::MAX));

            if stream.taken_bytes == 0 && stream.responses.is_empty() {
                stream.stalled_since = None;
            } else if *stream.stalled_since.get_or_insert(now) + STALL_TIMEOUT <= now {
                stalled.push((stream.unsent, id));
                continue;
            }
            if !stream.is_behind {
                stream.behind_since = None;
            } else if now < *stream.behind_since.get_or_insert(now) + UNSYNCED_RETENTION {
                let behind = stream
                    .watchers
                    .values()
                    .filter(|watcher| watcher.state != WatcherState::UpToDate);
                self.oldest_behind =
                    behind.map(|watcher| watcher.next).fold(self.oldest_behind, i64::min);
            }
        }

        for id in idle {
            self.queue(id, Job::Notify);
        }
        stalled.sort_unstable();
        while self.memory.unsent > self.memory.limits.unsent_bytes_max / 2
            && let Some((_, id)) = stalled.pop()
        {
            self.close(id);
            self.ready.insert(id);
        }
    }

    /// Closes all stalled streams to reclaim their memory. `now` is the time of the last tick.
    pub fn end_stalled(&mut self, now: Duration) {
        let is_stalled = |stream: &Stream| {
            stream.stalled_since.is_some_and(|since| since + STALL_TIMEOUT <= now)
        };
        let stalled = self.streams.iter().filter(|(_, stream)| is_stalled(stream));
        for id in stalled.map(|(&id, _)| id).collect::<Vec<_>>() {
            self.close(id);
            self.ready.insert(id);
        }
    }

    /// Whether [`Watchers::advance`] has work even if the store has not changed.
    pub fn has_work(&self) -> bool {
        self.pass.is_some()
            || !(self.jobs.is_empty() && self.catching_up.is_empty() && self.closed.is_empty())
    }

    /// Sends events and handles requests. A unit of `work` is about one change or one event.
    /// Returns whether work remains. The store may have been replaced since the last call, even by
    /// one with a lower revision.
    pub fn advance(&mut self, store: &Store, work: usize) -> bool {
        self.work = work;
        while self.work > 0 {
            if let Some(pass) = self.pass.take() {
                self.pass = self.resume(pass, store);
            } else if !self.step(store) {
                return false;
            }
            self.idle_until = Duration::ZERO;
        }
        true
    }

    /// Takes the next step of the round. Returns `false` if there is nothing to do.
    fn step(&mut self, store: &Store) -> bool {
        self.spend(1);
        let end = store.revision() + 1;
        if self.index.len() == 0 || self.position > end || !store.retains_revision(self.position) {
            self.move_position(end);
        }
        if self.position <= self.round.revision.min(store.revision()) {
            self.pass = Some(Pass::shared(self.position, self.round.revision, store));
        } else if let Some((id, watchers)) = self.closed.last_mut() {
            match watchers.pop_first() {
                Some((watch_id, watcher)) => {
                    self.index.remove((*id, watch_id), &watcher);
                    self.memory.watchers -= watcher.bytes();
                }
                None => drop(self.closed.pop()),
            }
        } else if self.round.jobs > 0 {
            self.round.jobs -= 1;
            let (id, job) = self.jobs.pop_front().expect("the round has counted the jobs");
            self.run(id, job, store);
        } else if std::mem::take(&mut self.round.may_catch_up) {
            self.pass = self.catching_up.pop_front().and_then(|id| self.start_catch_up(id, store));
        } else if self.position < end || self.has_work() {
            let jobs = self.jobs.len().min(ROUND_JOBS_MAX);
            self.round = Round { revision: store.revision(), jobs, may_catch_up: true };
        } else {
            return false;
        }
        true
    }

    /// Moves the shared position without reading the history. Each watcher keeps the old position
    /// as its own, and catching up then decides whether it continues, waits for its revision, or is
    /// cancelled.
    fn move_position(&mut self, position: i64) {
        let old = std::mem::replace(&mut self.position, position);
        if self.index.len() == 0 {
            return;
        }
        for (&id, stream) in &mut self.streams {
            for watcher in stream.watchers.values_mut() {
                if watcher.state == WatcherState::UpToDate {
                    watcher.next = watcher.next.max(old);
                    watcher.state = WatcherState::Behind;
                }
            }
            stream.is_behind = true;
            stream.queue_if_due(id, &self.memory, &mut self.catching_up);
        }
        self.oldest_behind = self.oldest_behind.min(old);
        self.work = 0;
    }

    /// The streams that have new responses or were closed since the last call.
    pub fn take_ready(&mut self) -> Vec<StreamId> {
        std::mem::take(&mut self.ready).into_iter().collect()
    }

    /// The ranges for which a stream may still receive events: those of its watchers, its pending
    /// create requests, and cancelled watchers with responses that the driver has not taken.
    pub fn ranges(&self, id: StreamId) -> impl Iterator<Item = KeyRange<'_>> {
        self.streams.get(&id).into_iter().flat_map(move |stream| {
            // Queued requests are charged to `unsent`. If that is 0, the stream has none, and there
            // is no need to search the shared job queue.
            let jobs = self.jobs.iter().take_while(|_| stream.unsent != 0);
            let requested = jobs
                .filter(move |(stream_id, _)| *stream_id == id)
                .filter_map(|(_, job)| job.watcher());
            let watchers = stream.watchers.values().chain(requested);
            let cancelled = stream.cancelled.iter().map(|(key, end)| KeyRange::new(key, end));
            watchers.map(|watcher| KeyRange::new(&watcher.key, &watcher.range_end)).chain(cancelled)
        })
    }

    /// Takes a stream's next response. Its memory stays charged to the stream until the driver
    /// calls [`Watchers::sent`].
    pub fn pop(&mut self, id: StreamId) -> Option<EncodedResponse> {
        let stream = self.streams.get_mut(&id)?;
        let (first, allows_fragments) = stream.responses.front_mut()?;
        let bytes = self.memory.limits.fragment_bytes;
        let fragment = if *allows_fragments { first.split_fragment(bytes) } else { None };
        let response = fragment.or_else(|| stream.responses.pop_front().map(|(whole, _)| whole))?;
        stream.taken_bytes += response.cost();
        // A rejection is both `created` and `canceled`, and has no entry in `cancelled`.
        if response.head.canceled && !response.head.created {
            stream.cancelled.pop_front();
        }
        if stream.responses.is_empty() {
            stream.responses.shrink_to(4);
            stream.cancelled.shrink_to(0);
        }
        Some(response)
    }

    /// Reports that the client has accepted data. `cost` covers the responses that are now fully
    /// sent. The driver must also report responses that it drops when their stream closes.
    pub fn sent(&mut self, id: StreamId, cost: usize) {
        self.memory.unsent -= cost;
        let Some(stream) = self.streams.get_mut(&id) else { return };
        stream.unsent -= cost;
        stream.taken_bytes -= cost;
        stream.stalled_since = None;
        stream.queue_if_due(id, &self.memory, &mut self.catching_up);
    }

    /// Takes a stream's next response, for an in-process client.
    pub fn receive(&mut self, id: StreamId) -> Option<WatchResponse> {
        let response = self.pop(id)?;
        self.sent(id, response.cost());
        Some(response.decode())
    }

    /// Adds a response without events to a stream.
    fn respond(&mut self, id: StreamId, response: WatchResponse) {
        self.respond_with(id, EncodedResponse::without_events(response));
    }

    fn respond_with(&mut self, id: StreamId, response: EncodedResponse) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        stream.unsent += response.cost();
        self.memory.unsent += response.cost();
        stream.responses.push_back((response, false));
        self.ready.insert(id);
    }

    /// Removes a watcher and sends this last response for it. Does nothing for an unknown watcher.
    fn cancel(&mut self, (id, watch_id): WatcherId, response: WatchResponse) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        let Some(watcher) = stream.watchers.remove(&watch_id) else { return };
        stream.cancelled.push_back((watcher.key.clone(), watcher.range_end.clone()));
        self.index.remove((id, watch_id), &watcher);
        self.memory.watchers -= watcher.bytes();
        let head = WatchResponse { watch_id, canceled: true, ..response };
        let cost = RESPONSE_BYTES + watcher.key.len() + watcher.range_end.len();
        self.respond_with(id, EncodedResponse::new(head, VecDeque::new(), cost));
        self.spend(CANCEL_WORK);
    }

    fn spend(&mut self, work: usize) {
        self.work = self.work.saturating_sub(work);
    }
}

impl Memory {
    fn reserve_for_watchers(&mut self, bytes: usize) -> bool {
        let fits = self.watchers + bytes <= self.limits.watchers_bytes_max;
        if fits {
            self.watchers += bytes;
        }
        fits
    }

    /// The free memory for responses.
    fn free(&self) -> usize {
        self.limits.unsent_bytes_max.saturating_sub(self.unsent)
    }

    /// The high watermark for a stream's unsent bytes. It shrinks with free memory, so that slow
    /// streams leave memory for the others.
    fn stream_bytes_max(&self) -> usize {
        self.limits.stream_bytes_max.min(self.free() / 16)
    }
}

impl Stream {
    fn has_space(&self, memory: &Memory) -> bool {
        self.unsent <= memory.stream_bytes_max()
    }

    /// Queues the stream for catch-up if it is behind and has enough capacity to make a pass
    /// worthwhile.
    fn queue_if_due(&mut self, id: StreamId, memory: &Memory, queue: &mut VecDeque<StreamId>) {
        // If the limit was lowered, the next pass needs less, because it encodes the revision in
        // chunks.
        let bytes_needed = self.bytes_needed.min(memory.limits.unsent_bytes_max / 2);
        let has_space =
            self.unsent <= memory.stream_bytes_max() / 2 && bytes_needed <= memory.free();
        if self.is_behind && has_space && !self.is_queued {
            self.is_queued = true;
            queue.push_back(id);
        }
    }
}

impl Watcher {
    /// The memory charged for the watcher, including its index entry.
    fn bytes(&self) -> usize {
        WATCHER_BYTES + 2 * (self.key.len() + self.range_end.len())
    }
}
