//! Splits a stream's responses into chunks for HTTP/2.
//!
//! A chunk holds many small responses or part of a large one. A response stays charged to the limit
//! on unsent bytes until the connection drops its last chunk, so that limit also covers the HTTP/2
//! buffers.

use std::task::{Context, Poll};

use bytes::{BufMut as _, Bytes};
use prost::Message as _;
use raft_api::etcd::ResponseHeader;
use raft_kv::auth::Rights;
use raft_kv::request::KeyUse;
use raft_kv::watchers::{EncodedResponse, StreamId};
use tonic::Status;

use super::{OpenStream, WatchState, Watches};
use crate::NodeError;
use crate::auth::StreamPermissions;

/// The size at which a chunk is full.
const CHUNK_BYTES: usize = 32 << 10;

struct Chunk {
    data: Vec<u8>,
    /// The memory charged for the responses that end in this chunk. It is released when the chunk
    /// is dropped.
    cost: usize,
    watches: Watches,
    stream: StreamId,
}

impl OpenStream {
    /// Returns the next body chunk. Fails if the stream was closed as stalled, or its client has
    /// lost a permission.
    pub(super) fn poll_chunk(
        &self,
        permissions: &StreamPermissions,
        context: &Context<'_>,
    ) -> Poll<Result<Bytes, Status>> {
        let header = self.watches.0.backend.header(0);
        let mut state = self.watches.state();
        // The state stays locked, so no event from after this permission check can enter the chunk.
        if permissions.is_revoked(|permissions| state.is_allowed(self.id, permissions))
            && !state.is_mid_response(self.id)
        {
            return Poll::Ready(Err(NodeError::RightsLost.into()));
        }
        let (data, cost) = state.fill_chunk(self.id, header);
        if data.is_empty() {
            state.register(self.id, context)?;
            return Poll::Pending;
        }
        drop(state);
        let chunk = Chunk { data, cost, watches: self.watches.clone(), stream: self.id };
        Poll::Ready(Ok(Bytes::from_owner(chunk)))
    }

    /// Whether the last chunk ended inside a response.
    pub(super) fn is_mid_response(&self) -> bool {
        self.watches.state().is_mid_response(self.id)
    }
}

impl WatchState {
    /// Whether these permissions cover all events that a stream may still receive.
    pub(super) fn is_allowed(&self, id: StreamId, permissions: &Rights) -> bool {
        self.watchers.ranges(id).all(|range| permissions.allows(range, KeyUse::Read))
    }

    fn is_mid_response(&self, id: StreamId) -> bool {
        self.readers.get(&id).is_some_and(|reader| reader.partial_response.is_some())
    }

    /// Returns a chunk's data and cost. The rest of a large response is sent in separate chunks, so
    /// that the stream can close right after it.
    fn fill_chunk(&mut self, id: StreamId, header: ResponseHeader) -> (Vec<u8>, usize) {
        let mut data = Vec::new();
        let mut cost = 0;
        let Some(reader) = self.readers.get_mut(&id) else { return (data, cost) };
        if let Some(response) = &mut reader.partial_response {
            data.reserve(CHUNK_BYTES);
            put_events(response, &mut data);
            cost = reader
                .partial_response
                .take_if(|response| !response.has_events())
                .map_or(0, |response| response.cost());
            return (data, cost);
        }
        while data.len() < CHUNK_BYTES
            && let Some(mut response) = self.watchers.pop(id)
        {
            put_head(&mut response, header, &mut data);
            put_events(&mut response, &mut data);
            if response.has_events() {
                reader.partial_response = Some(response);
            } else {
                cost += response.cost();
            }
        }
        (data, cost)
    }
}

/// Appends gRPC's prefix and the fields before the events.
fn put_head(response: &mut EncodedResponse, header: ResponseHeader, data: &mut Vec<u8>) {
    const PREFIX_BYTES: usize = 5;
    let events_len = response.events_len();
    let head = &mut response.head;
    head.header =
        head.header.map(|partial| ResponseHeader { revision: partial.revision, ..header });
    let len = head.encoded_len() + events_len;
    data.reserve(PREFIX_BYTES + len.min(CHUNK_BYTES));
    data.put_u8(0);
    data.put_u32(u32::try_from(len).expect("a response is at most 2 GiB"));
    head.encode(data).expect("a Vec grows as needed");
}

/// Moves bytes from the events to the chunk, until it is full.
fn put_events(response: &mut EncodedResponse, data: &mut Vec<u8>) {
    while data.len() < CHUNK_BYTES
        && let Some(part) = response.take_events(CHUNK_BYTES - data.len())
    {
        data.extend_from_slice(&part);
    }
}

impl AsRef<[u8]> for Chunk {
    fn as_ref(&self) -> &[u8] {
        &self.data
    }
}

impl Drop for Chunk {
    fn drop(&mut self) {
        self.watches.update(|state| {
            state.watchers.sent(self.stream, self.cost);
            let reader = state.readers.get_mut(&self.stream).filter(|reader| reader.is_throttled);
            if let Some(waker) = reader.and_then(|reader| reader.waker.take()) {
                waker.wake();
            }
        });
    }
}
