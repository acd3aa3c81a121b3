//! `Range` and `RangeStream`.
//!
//! A small response is encoded at once. A large one is a *scan*: a task encodes it part by part
//! from a copy-on-write snapshot, as fast as the client reads. `Range` sends the parts as one
//! message, and `RangeStream` as one message each.

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use prost::encoding::{self, WireType};
use raft_kv::auth::Rights;
use raft_kv::messages::range_request::{SortOrder, SortTarget};
use raft_kv::messages::{RangeRequest, ResponseHeader};
use raft_kv::request::{KeyUse, StoreError, check_range, has_filter};
use raft_kv::{KeyRange, RangeScan, ReadBudget, Store};
use raft_rpc::Reservation;
use tokio::runtime::Handle;
use tokio::time::{Instant, sleep_until};
use tonic::{Code, Status};

use super::{CONNECTION_RESPONSE_MAX, Encoded, Encoder, HEADER_TAG, KvCall, KvMethod, Reply};
use crate::backend::LONG_READ_STEPS;
use crate::errors::CallError;
use crate::responses::{PinningSender, Responses, needs_memory};
use crate::{Backend, NodeError};

/// A part ends with the key that reaches this size.
const PART_BYTES: usize = 128 << 10;

/// A longer chunk is a value of the store. It is sent in copied pieces, because the transport would
/// otherwise pin all of it after an eviction.
const CHUNK_BYTES_MAX: usize = PART_BYTES * 3 / 2;

/// The delay before a scan is retried on a node that is low on memory.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// The memory for a scan's unsent parts: in its task, its queue and the HTTP/2 send buffer, and as
/// JSON text.
const UNSENT_BYTES_MAX: usize = 10 * PART_BYTES;

/// The largest message that gRPC clients accept.
const MESSAGE_BYTES_MAX: usize = i32::MAX as usize;

/// The number of the only field of a `RangeStreamResponse`.
const RANGE_RESPONSE_TAG: u32 = 1;

/// A large response whose memory is reserved.
#[derive(Debug)]
pub(super) struct Scan {
    method: KvMethod,
    /// `None` only while the scan is being dropped.
    keys: Option<RangeScan>,
    /// `None` once it is encoded.
    header: Option<ResponseHeader>,
    reservation: Reservation,
}

/// Counts a call when its scan ends.
struct CountedScan {
    backend: Backend,
    method: KvMethod,
    code: Code,
    latency: Duration,
}

impl KvCall {
    /// Validates the request, and returns the future of its read.
    pub(super) fn range(
        &self,
        method: KvMethod,
        range: RangeRequest,
    ) -> Result<impl Future<Output = Result<Reply, CallError>>, CallError> {
        check_range(&range)?;
        if method == KvMethod::RangeStream {
            check_streamable(&range)?;
        }
        let is_serializable = range.serializable;
        let read = move |store: &Store, permissions: &Rights, budget, encoder: &Encoder| {
            permissions.check(KeyRange::new(&range.key, &range.range_end), KeyUse::Read)?;
            encoder.encode_range(method, store, &range, budget)
        };
        let read = Arc::new(read);
        let backend = &self.encoder.backend;
        Ok(async move {
            loop {
                match self.read(is_serializable, &read).await? {
                    Reply::Scan(scan) if scan.exceeds_message_limit() => {
                        return Err(NodeError::MessageTooLarge.into());
                    }
                    // The scan would add to the pressure, and then be evicted.
                    Reply::Scan(_) if needs_memory(backend.node()) => (),
                    reply => return Ok(reply),
                }
                let retry_at = Instant::now() + RETRY_DELAY;
                if self.deadline.response < retry_at + RETRY_DELAY {
                    return Err(backend.fail_read(NodeError::ShortOfMemory).into());
                }
                Box::pin(sleep_until(retry_at)).await;
            }
        })
    }
}

impl Encoder {
    fn encode_range(
        &self,
        method: KvMethod,
        store: &Store,
        range: &RangeRequest,
        budget: ReadBudget,
    ) -> Result<Encoded<Reply>, StoreError> {
        let buffered_bytes = budget.bytes.min(CONNECTION_RESPONSE_MAX as u64);
        // The next attempt may have the memory to buffer the response, which avoids the scan queue.
        let is_final = buffered_bytes < budget.bytes || budget.steps == LONG_READ_STEPS;
        let mut view = match store.view_range(range, ReadBudget::new(budget.steps, buffered_bytes))
        {
            Err(StoreError::ReadsTooMuch) if is_final => {
                return Ok(self.admit_scan(method, store.scan(range, budget)?));
            }
            view => view?,
        };
        view.header = self.backend.header(view.header.revision);
        let length = view.encoded_len();
        let message = self.encode(envelope_len(method, length) + length, |out| {
            put_envelope(method, length, out);
            view.encode(out);
        });
        Ok(message.map(Reply::Message))
    }

    fn admit_scan(&self, method: KvMethod, keys: RangeScan) -> Encoded<Reply> {
        let bytes = UNSENT_BYTES_MAX + keys.owned_bytes();
        let reservation = self.try_reserve(self.backend.large_responses(), bytes)?;
        let header = Some(self.backend.header(keys.revision()));
        Ok(Reply::Scan(Box::new(Scan { method, keys: Some(keys), header, reservation })))
    }
}

impl Scan {
    /// Starts the task. The first chunk contains at least gRPC's prefix. `latency` is the call's
    /// duration for the metrics, which exclude the time that the client takes to read.
    pub(super) fn spawn(self: Box<Self>, backend: Backend, latency: Duration) -> Responses<Bytes> {
        let call = CountedScan { backend, method: self.method, code: Code::Cancelled, latency };
        Responses::from_task(1, async move |responses| {
            let result =
                self.send(&call.backend, PinningSender::new(&call.backend, responses)).await;
            let result = result.map_err(|error| Status::from(call.backend.fail_read(error)));
            call.finish(&result);
            result
        })
    }

    async fn send(
        mut self: Box<Self>,
        backend: &Backend,
        mut responses: PinningSender<Bytes>,
    ) -> Result<(), NodeError> {
        // Queueing for the worker also keeps many scans from flooding the heartbeat thread at once.
        let worker = backend.medium_reads();
        while !self.keys().is_done() {
            let permit = worker.next_permit().await;
            let (chunks, scan) = worker.run(permit, move || (self.next_part(), self)).await?;
            self = scan;
            for chunk in chunks {
                for piece in pieces(&chunk) {
                    responses.send(self.reservation.clone().hold(piece)).await?;
                }
            }
        }
        Ok(())
    }

    fn next_part(&mut self) -> Vec<Bytes> {
        let keys = self.keys.as_mut().expect("the scan has not been dropped");
        let remaining_bytes = keys.encoded_len();
        let mut chunks = keys.next_part(PART_BYTES);

        // Find the header and the length of the other fields, if this part starts a message.
        let (header, length) = match self.method {
            KvMethod::Range if self.header.is_some() => (self.header.take(), remaining_bytes),
            KvMethod::RangeStream if keys.is_done() => (self.header.take(), remaining_bytes),
            KvMethod::RangeStream if !chunks.is_empty() => {
                (None, remaining_bytes - keys.encoded_len())
            }
            _ => return chunks,
        };
        let length = header.as_ref().map_or(0, header_len) + length;
        let mut start = BytesMut::new();
        raft_rpc::put_prefix(envelope_len(self.method, length) + length, &mut start);
        put_envelope(self.method, length, &mut start);
        if let Some(header) = &header {
            encoding::message::encode(HEADER_TAG, header, &mut start);
        }
        chunks.insert(0, start.freeze());
        chunks
    }

    pub(super) fn encoded_len(&self) -> usize {
        self.header.as_ref().map_or(0, header_len) + self.keys().encoded_len()
    }

    fn exceeds_message_limit(&self) -> bool {
        self.method == KvMethod::Range && self.encoded_len() > MESSAGE_BYTES_MAX
    }

    fn keys(&self) -> &RangeScan {
        self.keys.as_ref().expect("the scan has not been dropped")
    }
}

impl Drop for Scan {
    /// An abandoned scan may be the last owner of millions of values. Freeing them on the runtime's
    /// thread would delay heartbeats.
    fn drop(&mut self) {
        if let Some(keys) = self.keys.take_if(|keys| !keys.is_done())
            && let Ok(runtime) = Handle::try_current()
        {
            runtime.spawn_blocking(move || drop(keys));
        }
    }
}

impl CountedScan {
    fn finish(mut self, result: &Result<(), Status>) {
        self.code = result.as_ref().map_or_else(Status::code, |()| Code::Ok);
    }
}

impl Drop for CountedScan {
    fn drop(&mut self) {
        self.backend.counters().count_kv(self.method, self.code, self.latency);
    }
}

/// Rejects the requests that etcd's `RangeStream` rejects, so that applications stay portable.
fn check_streamable(range: &RangeRequest) -> Result<(), CallError> {
    let has_default_order = matches!(
        (range.sort_order(), range.sort_target()),
        (SortOrder::None, _) | (SortOrder::Ascend, SortTarget::Key)
    );
    if !has_default_order {
        return Err(CallError::Unsupported("RangeStream does not support custom sort orders"));
    }
    if has_filter(range) {
        return Err(CallError::Unsupported("RangeStream does not support revision filters"));
    }
    Ok(())
}

/// Splits a chunk that exceeds [`CHUNK_BYTES_MAX`] into copies.
fn pieces(chunk: &Bytes) -> impl Iterator<Item = Bytes> {
    chunk.chunks(CHUNK_BYTES_MAX).map(|piece| {
        if piece.len() == chunk.len() { chunk.clone() } else { Bytes::copy_from_slice(piece) }
    })
}

fn header_len(header: &ResponseHeader) -> usize {
    encoding::message::encoded_len(HEADER_TAG, header)
}

/// The number of bytes that [`put_envelope`] appends.
fn envelope_len(method: KvMethod, length: usize) -> usize {
    if method == KvMethod::RangeStream {
        encoding::key_len(RANGE_RESPONSE_TAG) + encoding::encoded_len_varint(length as u64)
    } else {
        0
    }
}

/// Appends what precedes a `RangeResponse` of `length` bytes in this method's response message.
fn put_envelope(method: KvMethod, length: usize, out: &mut BytesMut) {
    if method == KvMethod::RangeStream {
        encoding::encode_key(RANGE_RESPONSE_TAG, WireType::LengthDelimited, out);
        encoding::encode_varint(length as u64, out);
    }
}
