//! Reads length-prefixed messages from a gRPC response.

use std::future::poll_fn;
use std::pin::Pin;

use bytes::{Buf as _, Bytes, BytesMut};
use http_body::Body as _;
use raft_rpc::{Reservation, ResponseBudget};
use tonic::body::Body;
use tonic::codegen::http::{HeaderMap, Response};
use tonic::{Code, Status};

use super::CHUNK_BYTES;
use crate::Backend;

/// The size of gRPC's message prefix: a flag and a length.
pub(super) const PREFIX_BYTES: usize = 5;

/// The memory for a streamed message and its JSON line, as a multiple of the message size.
const LINE_FACTOR: usize = 4;

/// If a line needs more memory than this, the node first measures its free memory.
const LARGE_LINE_BYTES: usize = 2 << 20;

/// The unread part of a response. Each message keeps its memory reserved until it is dropped.
#[derive(Debug)]
pub(super) struct Messages {
    body: Body,
    chunk: Bytes,
    backend: Backend,
    budget: ResponseBudget,
    /// The memory already reserved by the service.
    reservation: Option<Reservation>,
}

impl Messages {
    pub(super) fn from_response(
        response: Response<Body>,
        backend: Backend,
        budget: ResponseBudget,
    ) -> Result<Self, Status> {
        let (mut head, body) = response.into_parts();
        check_status(&head.headers)?;
        let reservation = head.extensions.remove();
        Ok(Self { body, chunk: Bytes::new(), backend, budget, reservation })
    }

    /// Returns the message of a unary call.
    pub(super) async fn into_single(mut self) -> Result<Bytes, Status> {
        let length = self.next_length().await?.ok_or_else(truncated_error)?;
        let reservation = self.reservation.take().or_else(|| self.budget.try_take(length));
        let exhausted =
            || Status::resource_exhausted("the client has not read its earlier responses");
        let message = reservation.ok_or_else(exhausted)?.hold(self.read(length).await?);
        self.fill().await?;
        Ok(message)
    }

    /// Returns the `remaining` bytes of a streamed message, as soon as the budget allows.
    /// Returns at most `CHUNK_BYTES` if they do not all fit in memory, or if earlier chunks have
    /// already been returned (`is_started`). The reservation also covers the JSON text.
    pub(super) async fn read_chunk(
        &mut self,
        remaining: usize,
        is_started: bool,
    ) -> Result<(Bytes, Reservation), Status> {
        if !is_started {
            let bytes = remaining.saturating_mul(LINE_FACTOR);
            // A line that exceeds the budget reserves all of it.
            let reservation = self.budget.take(bytes).await;
            if bytes <= LARGE_LINE_BYTES || bytes as u64 <= self.backend.node().free_memory() {
                // Copy, because a slice would keep the chunk alive during the conversion, and the
                // chunk counts against the service's limits.
                return Ok((self.copy(remaining).await?, reservation));
            }
        }
        let length = remaining.min(CHUNK_BYTES);
        let reservation = self.budget.take(length * LINE_FACTOR).await;
        Ok((self.copy(length).await?, reservation))
    }

    /// The length of the next message, or `None` at the end of the response.
    pub(super) async fn next_length(&mut self) -> Result<Option<usize>, Status> {
        if !self.fill().await? {
            return Ok(None);
        }
        Ok(Some(message_len(&self.read(PREFIX_BYTES).await?)))
    }

    async fn read(&mut self, length: usize) -> Result<Bytes, Status> {
        if length <= self.chunk.len() {
            return Ok(self.chunk.split_to(length));
        }
        self.copy(length).await
    }

    async fn copy(&mut self, length: usize) -> Result<Bytes, Status> {
        let mut buffer = BytesMut::with_capacity(length);
        while buffer.len() < length {
            if !self.fill().await? {
                return Err(truncated_error());
            }
            let count = self.chunk.len().min(length - buffer.len());
            buffer.extend_from_slice(&self.chunk.split_to(count));
            tokio::task::coop::consume_budget().await;
        }
        Ok(buffer.freeze())
    }

    /// Waits for data. Returns `false` at the end of a successful response.
    async fn fill(&mut self) -> Result<bool, Status> {
        while self.chunk.is_empty() {
            // Release the consumed chunk first, because the service may not produce more data until
            // it is dropped.
            self.chunk = Bytes::new();
            let frame = poll_fn(|context| Pin::new(&mut self.body).poll_frame(context)).await;
            let Some(frame) = frame.transpose()? else { return Ok(false) };
            if let Some(trailers) = frame.trailers_ref() {
                return check_status(trailers).map(|()| false);
            }
            self.chunk = frame.into_data().unwrap_or_default();
        }
        Ok(true)
    }
}

/// Reads the length from gRPC's message prefix.
pub(super) fn message_len(prefix: &[u8]) -> usize {
    (&prefix[1..]).get_u32() as usize
}

fn check_status(headers: &HeaderMap) -> Result<(), Status> {
    match Status::from_header_map(headers) {
        Some(status) if status.code() != Code::Ok => Err(status),
        _ => Ok(()),
    }
}

fn truncated_error() -> Status {
    Status::internal("truncated response message")
}
