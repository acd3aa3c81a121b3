//! Responses whose events are encoded once and shared by all watchers.

use std::collections::VecDeque;

use bytes::Bytes;
use prost::Message as _;

use super::{WatchOptions, Watcher};
use crate::messages::WatchResponse;
use crate::store::History;
use crate::{Change, KeyRange, Store};

/// The memory overhead per response.
pub(super) const RESPONSE_BYTES: usize = 256;

/// The memory overhead per event.
const EVENT_BYTES: usize = 64;

/// An upper bound on the encoded size of a response without events.
const HEAD_BYTES_MAX: usize = 64;

/// A response encodes about this many bytes of a large revision at a time.
pub(super) const ENCODE_CHUNK_BYTES: usize = 32 << 10;

/// A watch response, encoded as `head` followed by all events.
#[derive(Debug)]
pub struct EncodedResponse {
    /// The response without its events. The header has only the revision.
    pub head: WatchResponse,
    /// The next events, each encoded as a field of the response. Empty only if no event is left.
    events: VecDeque<Bytes>,
    rest: Option<Box<LargeRevision>>,
    cost: usize,
}

/// A revision with too many events to encode up front. They stay in the history's format.
#[derive(Debug)]
struct LargeRevision {
    history: History,
    revision: i64,
    /// The number of changes that have been read.
    skipped: usize,
    key: Bytes,
    range_end: Bytes,
    options: WatchOptions,
    prev_kv: bool,
    /// The length of the events that are not encoded yet.
    len: usize,
}

impl EncodedResponse {
    pub(super) fn new(head: WatchResponse, events: VecDeque<Bytes>, cost: usize) -> Self {
        Self { head, events, rest: None, cost }
    }

    pub(super) fn without_events(head: WatchResponse) -> Self {
        Self::new(head, VecDeque::new(), RESPONSE_BYTES)
    }

    /// Creates a response for the watcher's next revision, whose events encode to `len` bytes.
    pub(super) fn for_large_revision(
        head: WatchResponse,
        store: &Store,
        watcher: &Watcher,
        len: usize,
        cost: usize,
    ) -> Self {
        let rest = LargeRevision {
            history: store.history_since(watcher.next),
            revision: watcher.next,
            skipped: 0,
            key: watcher.key.clone(),
            range_end: watcher.range_end.clone(),
            options: watcher.options,
            prev_kv: watcher.options.has_prev_kv(watcher.next, store.erased_revision()),
            len,
        };
        let mut response = Self { head, events: VecDeque::new(), rest: Some(Box::new(rest)), cost };
        response.encode_more();
        response
    }

    /// The memory charged for the response until it is sent.
    pub fn cost(&self) -> usize {
        self.cost
    }

    /// The encoded length of the remaining events.
    pub fn events_len(&self) -> usize {
        self.events.iter().map(Bytes::len).sum::<usize>() + self.unencoded_len()
    }

    /// Whether any event data remains.
    pub fn has_events(&self) -> bool {
        !self.events.is_empty()
    }

    /// Takes the next bytes of the events, up to the end of an event.
    pub fn take_events(&mut self, len_max: usize) -> Option<Bytes> {
        let first = self.events.front_mut()?;
        if len_max < first.len() {
            return Some(first.split_to(len_max));
        }
        let last_part = self.events.pop_front();
        if self.events.is_empty() {
            self.encode_more();
        }
        last_part
    }

    /// The response as the client sees it.
    pub fn decode(mut self) -> WatchResponse {
        while let Some(event) = self.take_events(usize::MAX) {
            self.head.merge(event).expect("`encode_event` has encoded it");
        }
        self.head
    }

    /// Takes the first events, at least one, as a fragment of less than `bytes`. Returns `None` if
    /// the whole response needs no more than that.
    pub(super) fn split_fragment(&mut self, bytes: usize) -> Option<Self> {
        let mut count = 0;
        let mut len = HEAD_BYTES_MAX;
        loop {
            if count == self.events.len() {
                self.encode_more();
            }
            len += self.events.get(count)?.len();
            if count > 0 && bytes <= len {
                break;
            }
            count += 1;
        }
        let events: VecDeque<Bytes> = self.events.drain(..count).collect();
        // A large revision is charged until its last fragment is sent.
        let cost = match self.rest {
            Some(_) => 0,
            None => events.iter().map(|event| event_cost(event)).sum(),
        };
        self.cost -= cost;
        Some(Self::new(WatchResponse { fragment: true, ..self.head.clone() }, events, cost))
    }

    fn unencoded_len(&self) -> usize {
        self.rest.as_ref().map_or(0, |rest| rest.len)
    }

    /// Encodes the next chunk of a large revision, if any.
    fn encode_more(&mut self) {
        let Some(rest) = self.rest.as_mut().filter(|rest| rest.len > 0) else { return };
        let remaining = rest.len.saturating_sub(ENCODE_CHUNK_BYTES);
        for change in rest.history.changes_after(rest.revision, rest.skipped) {
            rest.skipped += 1;
            if KeyRange::new(&rest.key, &rest.range_end).contains(change.key)
                && rest.options.accepts(&change)
            {
                let event = encode_event(&change, rest.prev_kv);
                rest.len -= event.len();
                self.events.push_back(event);
            }
            if rest.len <= remaining {
                return;
            }
        }
    }
}

pub(super) fn encode_event(change: &Change<'_>, prev_kv: bool) -> Bytes {
    let response = WatchResponse { events: vec![change.event(prev_kv)], ..Default::default() };
    response.encode_to_vec().into()
}

pub(super) fn event_cost(event: &[u8]) -> usize {
    EVENT_BYTES + event.len()
}
