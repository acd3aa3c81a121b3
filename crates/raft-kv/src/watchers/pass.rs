//! History scans (*passes*), which turn changes into responses.
//!
//! The shared pass serves up-to-date watchers. A catch-up pass serves one stream's lagging
//! watchers, and first skips history that does not affect their keys. A pass batches each watcher's
//! events, and only whole revisions become a response.

use std::collections::VecDeque;

use bytes::Bytes;

use super::response::{
    ENCODE_CHUNK_BYTES, EncodedResponse, RESPONSE_BYTES, encode_event, event_cost,
};
use super::{
    Memory, Stream, StreamId, WATCHERS_PER_WORK, WatchOptions, Watcher, WatcherId, WatcherState,
    Watchers,
};
use crate::messages::WatchResponse;
use crate::{Change, KeyRange, Store};

/// A catch-up pass reads about this many changes before yielding to other streams.
const CATCH_UP_CHANGES: usize = 4_096;

/// If a stream has more lagging watchers than this, scanning a history section is faster than
/// searching it once per watcher.
const SKIPPING_WATCHERS_MAX: usize = 256;

/// etcd sends this many past events to a new watcher in one response, and its tests expect that
/// even for large events. The first response may therefore exceed the stream limit by
/// [`FIRST_RESPONSE_FACTOR`].
const FIRST_RESPONSE_EVENTS: usize = 1_000;
const FIRST_RESPONSE_FACTOR: usize = 16;

/// Encoding this many bytes is a unit of work.
const WORK_BYTES: usize = 1 << 10;

/// The largest message that gRPC clients accept.
const MESSAGE_BYTES_MAX: usize = i32::MAX as usize - RESPONSE_BYTES;

const TOO_LARGE: &str =
    "the events of a revision exceed 2 GiB, and the watcher does not allow fragments";

#[derive(Debug, Default)]
pub(super) struct Pass {
    /// The stream that is catching up. `None` for the shared pass.
    stream: Option<StreamId>,
    /// The first revision that has not been read completely.
    revision: i64,
    /// The number of changes already read from `revision`.
    skipped: usize,
    last_revision: i64,
    /// [`Store::erased_revision`] at the start of the pass. The pass stops if it changes, so that
    /// the events of a revision either all include `prev_kv`, or all omit it.
    erased_revision: i64,
    changes: usize,
    /// The watchers still waiting for the current change.
    targets: Vec<WatcherId>,
    /// The encoded event for the current change, without and with `prev_kv`.
    events: [Option<Bytes>; 2],
    /// The watchers with a batch.
    batched: VecDeque<WatcherId>,
    has_stopped_watcher: bool,
    is_reading_done: bool,
}

/// The events of a watcher that are not yet in a response.
#[derive(Debug, Default)]
pub(super) struct Batch {
    events: Vec<Bytes>,
    cost: usize,
    /// The revision of the last event, or 0 if the watcher is not in [`Pass::batched`].
    revision: i64,
    /// The number of events and the cost before this revision.
    events_before: usize,
    cost_before: usize,
    /// The total length of this revision's events, including those that did not fit, and the length
    /// of the longest.
    revision_len: usize,
    event_len_max: usize,
}

impl Pass {
    pub(super) fn shared(revision: i64, last_revision: i64, store: &Store) -> Self {
        Self {
            revision,
            last_revision,
            erased_revision: store.erased_revision(),
            ..Self::default()
        }
    }

    /// Whether the store still has this revision, as it was at the start of the pass.
    fn can_read(&self, revision: i64, store: &Store) -> bool {
        revision <= store.revision()
            && store.retains_revision(revision)
            && store.erased_revision() == self.erased_revision
    }

    /// The state of the watchers that this pass serves.
    fn served_state(&self) -> WatcherState {
        if self.stream.is_some() { WatcherState::Behind } else { WatcherState::UpToDate }
    }
}

impl Batch {
    /// Drops the events of the last revision and returns their cost.
    fn drop_revision(&mut self) -> usize {
        let dropped = self.cost - self.cost_before;
        self.events.truncate(self.events_before);
        self.cost = self.cost_before;
        dropped
    }
}

impl Watchers {
    /// Cancels the stream's watchers whose history is gone, and starts a pass for the others.
    pub(super) fn start_catch_up(&mut self, id: StreamId, store: &Store) -> Option<Pass> {
        let stream = self.streams.get_mut(&id)?;
        stream.is_queued = false;
        stream.bytes_needed = 0;
        let mut first = self.position;
        let mut compacted = Vec::new();
        let mut ranges = Vec::new();
        for (&watch_id, watcher) in &stream.watchers {
            if watcher.state == WatcherState::Behind && !store.retains_revision(watcher.next) {
                compacted.push(watch_id);
            } else if watcher.state == WatcherState::Behind {
                first = first.min(watcher.next);
                ranges.push(KeyRange::new(&watcher.key, &watcher.range_end));
            }
        }

        let work = stream.watchers.len() / WATCHERS_PER_WORK;
        if compacted.is_empty() {
            let mut remaining = self.work.saturating_sub(work);
            let try_spend = |cost| {
                let has_work = remaining > 0 && ranges.len() <= SKIPPING_WATCHERS_MAX;
                if has_work {
                    remaining = remaining.saturating_sub(cost);
                }
                has_work
            };
            let next = store.skip_changes(first, &ranges, try_spend).min(self.position);
            // If skipping has exhausted the work budget, do not start scanning, because a later
            // pass may be able to skip further.
            let is_reading_done = remaining == 0 && first < next;
            self.work = remaining;
            return Some(Pass {
                stream: Some(id),
                is_reading_done,
                ..Pass::shared(next, self.position - 1, store)
            });
        }

        for watch_id in compacted.into_iter().take(self.work.max(work).max(1)) {
            self.cancel((id, watch_id), WatchResponse::compacted(store.oldest_revision()));
        }
        self.streams.get_mut(&id)?.queue_if_due(id, &self.memory, &mut self.catching_up);
        None
    }

    /// Continues a pass. Returns it if it is not finished.
    pub(super) fn resume(&mut self, mut pass: Pass, store: &Store) -> Option<Pass> {
        if !pass.is_reading_done {
            pass.is_reading_done = self.read(&mut pass, store);
        }
        if !(pass.is_reading_done && self.flush(&mut pass, store)) {
            return Some(pass);
        }
        match pass.stream {
            Some(id) => self.finish_catch_up(id, pass.revision),
            None => self.position = pass.revision,
        }
        None
    }

    /// Adds changes to the batches. Returns whether the pass needs no more of them.
    fn read(&mut self, pass: &mut Pass, store: &Store) -> bool {
        if pass.revision > pass.last_revision || !pass.can_read(pass.revision, store) {
            return true;
        }
        for change in store.retained_changes(pass.revision, pass.skipped) {
            if change.revision > pass.revision {
                pass.revision = change.revision;
                pass.skipped = 0;
                let should_yield = match pass.stream {
                    Some(_) => pass.has_stopped_watcher || pass.changes >= CATCH_UP_CHANGES,
                    None => !self.flush(pass, store),
                };
                if should_yield || pass.revision > pass.last_revision {
                    return true;
                }
            }
            if self.work == 0 || !self.distribute(pass, &change) {
                return false;
            }
            pass.skipped += 1;
            pass.changes += 1;
        }
        pass.revision = store.revision() + 1;
        true
    }

    /// Offers a change to its watchers. Returns whether all of them were reached.
    fn distribute(&mut self, pass: &mut Pass, change: &Change<'_>) -> bool {
        if pass.targets.is_empty() {
            let work = self.index.find(change.key, pass.stream, &mut pass.targets);
            self.spend(work);
            pass.targets.reverse();
            pass.events = [None, None];
        }
        while let Some(id) = pass.targets.pop() {
            let work = self.offer(pass, id, change);
            self.spend(1 + work);
            if self.work == 0 {
                break;
            }
        }
        pass.targets.is_empty()
    }

    /// Adds a change to a watcher's batch, or stops the watcher if it does not fit. Returns the
    /// encoding work.
    fn offer(&mut self, pass: &mut Pass, (id, watch_id): WatcherId, change: &Change<'_>) -> usize {
        let Some(Stream { watchers, unsent, bytes_needed, .. }) = self.streams.get_mut(&id) else {
            return 0;
        };
        let watcher = watchers.get_mut(&watch_id).expect("the index has only existing watchers");
        let served_state = pass.served_state();
        if ![served_state, WatcherState::Oversized].contains(&watcher.state)
            || !watcher.wants(change)
        {
            return 0;
        }

        let memory = &mut self.memory;
        let batch = &mut watcher.batch;
        if batch.revision == 0 {
            pass.batched.push_back((id, watch_id));
        }
        let mut fits = true;
        if batch.revision != change.revision {
            batch.revision = change.revision;
            batch.events_before = batch.events.len();
            batch.cost_before = batch.cost;
            batch.revision_len = 0;
            batch.event_len_max = 0;
            let is_first =
                watcher.is_new && (1..FIRST_RESPONSE_EVENTS).contains(&batch.events.len());
            fits = *unsent <= memory.stream_limit(is_first);
        }

        let mut state = WatcherState::Stopped;
        let mut work = 0;
        if fits {
            let prev_kv = watcher.options.has_prev_kv(change.revision, pass.erased_revision);
            let event = pass.events[usize::from(prev_kv)].get_or_insert_with(|| {
                let event = encode_event(change, prev_kv);
                work = 2 + event.len() / WORK_BYTES;
                event
            });
            batch.revision_len += event.len();
            batch.event_len_max = batch.event_len_max.max(event.len());
            let cost = event_cost(event) + if batch.cost == 0 { RESPONSE_BYTES } else { 0 };
            let revision_cost = batch.cost - batch.cost_before + cost;
            if watcher.state != served_state || revision_cost > memory.limits.unsent_bytes_max / 2 {
                state = WatcherState::Oversized;
            } else if cost > memory.free() {
                *bytes_needed = revision_cost;
            } else {
                batch.events.push(event.clone());
                batch.cost += cost;
                *unsent += cost;
                memory.unsent += cost;
                return work;
            }
        }

        // The event does not fit, and a batch must not contain a partial revision.
        let dropped = batch.drop_revision();
        *unsent -= dropped;
        memory.unsent -= dropped;
        watcher.next = change.revision;
        watcher.state = state;
        pass.has_stopped_watcher = true;
        work
    }

    /// Turns batches into responses. Returns whether none is left.
    fn flush(&mut self, pass: &mut Pass, store: &Store) -> bool {
        while self.work > 0
            && let Some(id) = pass.batched.pop_front()
        {
            self.spend(1);
            self.flush_batch(pass, id, store);
        }
        pass.batched.is_empty()
    }

    fn flush_batch(&mut self, pass: &Pass, (id, watch_id): WatcherId, store: &Store) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        let watcher = stream.watchers.get_mut(&watch_id).expect("no request interrupts a pass");
        let mut batch = std::mem::take(&mut watcher.batch);
        if batch.revision >= pass.revision {
            // The rest of this revision is no longer in the store's history.
            let dropped = batch.drop_revision();
            stream.unsent -= dropped;
            self.memory.unsent -= dropped;
        }

        let state = watcher.state;
        let next = watcher.next;
        let is_stopped = matches!(state, WatcherState::Stopped | WatcherState::Oversized);
        if !batch.events.is_empty() {
            watcher.is_new = false;
            watcher.is_idle = false;
            let first_unsent = if is_stopped { next } else { pass.revision };
            let head = WatchResponse { watch_id, ..WatchResponse::at(first_unsent - 1) };
            let response = EncodedResponse::new(head, batch.events.into(), batch.cost);
            stream.responses.push_back((response, watcher.options.fragment));
            self.ready.insert(id);
        }

        // The store may have been replaced since the pass read the revision.
        let is_complete = next < pass.revision && pass.can_read(next, store);
        if state == WatcherState::Oversized && is_complete {
            let len = batch.revision_len;
            let fragment = watcher.options.fragment;
            if MESSAGE_BYTES_MAX < len && !fragment {
                let cancel_reason = TOO_LARGE.to_owned();
                let head = WatchResponse::compacted(next + 1);
                self.cancel((id, watch_id), WatchResponse { cancel_reason, ..head });
                return;
            }
            let cost = self.memory.large_revision_cost(batch.event_len_max, fragment);
            if cost <= self.memory.free() {
                let head = WatchResponse { watch_id, ..WatchResponse::at(next) };
                let response = EncodedResponse::for_large_revision(head, store, watcher, len, cost);
                stream.responses.push_back((response, fragment));
                stream.unsent += cost;
                self.memory.unsent += cost;
                self.ready.insert(id);
                watcher.next = next + 1;
                watcher.state = pass.served_state();
                watcher.is_new = false;
                watcher.is_idle = false;
                return;
            }
            stream.bytes_needed = cost;
        }

        let is_shared_pass = pass.stream.is_none();
        if is_stopped && is_shared_pass {
            watcher.state = WatcherState::Behind;
            stream.is_behind = true;
            self.oldest_behind = self.oldest_behind.min(next);
            stream.queue_if_due(id, &self.memory, &mut self.catching_up);
        }
    }

    /// Records that the pass has delivered everything before `revision`.
    fn finish_catch_up(&mut self, id: StreamId, revision: i64) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        stream.is_behind = false;
        for watcher in stream.watchers.values_mut() {
            match watcher.state {
                WatcherState::UpToDate => continue,
                WatcherState::Behind => watcher.next = watcher.next.max(revision),
                WatcherState::Stopped | WatcherState::Oversized => (),
            }
            let is_behind = watcher.next < self.position;
            watcher.state = if is_behind { WatcherState::Behind } else { WatcherState::UpToDate };
            stream.is_behind |= is_behind;
        }
        stream.queue_if_due(id, &self.memory, &mut self.catching_up);
        let work = stream.watchers.len() / WATCHERS_PER_WORK;
        self.spend(work);
        self.send_progress(id);
    }
}

impl Memory {
    /// The memory needed for one encoded chunk of a large revision.
    fn large_revision_cost(&self, event_len_max: usize, has_fragments: bool) -> usize {
        let fragment = if has_fragments { self.limits.fragment_bytes } else { 0 };
        (2 * (ENCODE_CHUNK_BYTES + fragment + event_len_max)).min(self.limits.unsent_bytes_max / 2)
    }

    fn stream_limit(&self, is_first_response: bool) -> usize {
        if is_first_response {
            self.limits.stream_bytes_max.saturating_mul(FIRST_RESPONSE_FACTOR).min(self.free() / 2)
        } else {
            self.stream_bytes_max()
        }
    }
}

impl Watcher {
    fn wants(&self, change: &Change<'_>) -> bool {
        let is_accepted = self.options.accepts(change);
        is_accepted && self.next <= change.revision
    }
}

impl WatchOptions {
    /// Whether the events of this revision include the old versions.
    pub(super) fn has_prev_kv(&self, revision: i64, erased_revision: i64) -> bool {
        self.prev_kv_from <= revision && erased_revision < revision
    }

    pub(super) fn accepts(&self, change: &Change<'_>) -> bool {
        if change.new.is_some() { self.puts } else { self.deletes }
    }
}
