//! Responses whose events are encoded once and shared by all watchers.

use std::collections::VecDeque;

use bytes::Bytes;
use prost::Message as _;

use crate::Change;
use crate::messages::WatchResponse;

/// The memory of a response besides its events.
pub(super) const RESPONSE_BYTES: usize = 256;

/// The memory of an event besides its encoding.
const EVENT_BYTES: usize = 64;

/// More than the encoding of a response without its events.
const HEAD_BYTES_MAX: usize = 64;

/// A response of a watch stream. Its encoding is that of `head`, followed by all `events`.
#[derive(Debug)]
pub struct EncodedResponse {
    /// The response without its events. The header has only the revision.
    pub head: WatchResponse,
    /// Each event, encoded as a field of the response.
    pub events: VecDeque<Bytes>,
    pub(super) cost: usize,
}

impl EncodedResponse {
    pub(super) fn without_events(head: WatchResponse) -> Self {
        Self { head, events: VecDeque::new(), cost: RESPONSE_BYTES }
    }

    /// The memory that the response counts for until it is sent.
    pub fn cost(&self) -> usize {
        self.cost
    }

    /// The response as the client sees it.
    pub fn decode(mut self) -> WatchResponse {
        for event in self.events {
            self.head.merge(event).expect("`encode_event` has encoded it");
        }
        self.head
    }

    /// Takes the first events, at least one, as a fragment of less than `bytes`. Returns `None` if the
    /// whole response needs no more than that.
    pub(super) fn split_fragment(&mut self, bytes: usize) -> Option<Self> {
        let mut len = HEAD_BYTES_MAX;
        let fitting = self.events.iter().take_while(|event| {
            len += event.len();
            len < bytes
        });
        let count = fitting.count().max(1);
        (count < self.events.len()).then(|| {
            let events: VecDeque<Bytes> = self.events.drain(..count).collect();
            let cost = events.iter().map(|event| cost_of_event(event)).sum();
            self.cost -= cost;
            Self { head: WatchResponse { fragment: true, ..self.head.clone() }, events, cost }
        })
    }
}

pub(super) fn encode_event(change: &Change<'_>, prev_kv: bool) -> Bytes {
    let response = WatchResponse { events: vec![change.event(prev_kv)], ..Default::default() };
    response.encode_to_vec().into()
}

pub(super) fn cost_of_event(event: &[u8]) -> usize {
    EVENT_BYTES + event.len()
}
