//! Converts HTTP bodies between h2 and tonic.

use std::future::poll_fn;
use std::mem;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};

use bytes::{Bytes, BytesMut};
use h2::{Reason, RecvStream, SendStream};
use http::HeaderMap;
use http_body::{Body, Frame};
use tonic::Status;

use crate::frame;
use crate::response_budget::{Reservation, ResponseBudget};

/// The peer is no longer receiving data on this stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Disconnected;

/// The most buffered data that a reader gets at once. The sender may refill that much of its
/// window.
const CHUNK_BYTES_MAX: usize = 16 << 10;

/// An incoming body that tonic can read.
#[derive(Debug)]
pub struct Incoming {
    stream: RecvStream,
    /// Whether all data has arrived, so that only trailers can follow.
    is_data_done: bool,
    /// Data that was read from the stream, but still occupies its flow-control window.
    buffered: BytesMut,
}

impl Incoming {
    /// The body of this stream.
    pub fn new(stream: RecvStream) -> Self {
        Self { stream, is_data_done: false, buffered: BytesMut::new() }
    }

    /// Returns the next chunk. A caller that polls for a chunk has space for it, so its
    /// flow-control capacity is released immediately.
    pub(crate) fn poll_data(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Bytes, h2::Error>>> {
        let chunk = match self.buffered.len() {
            0 => ready!(self.stream.poll_data(context)),
            1..=CHUNK_BYTES_MAX => Some(Ok(mem::take(&mut self.buffered).freeze())),
            _ => Some(Ok(self.buffered.split_to(CHUNK_BYTES_MAX).freeze())),
        };
        if let Some(Ok(chunk)) = &chunk {
            // Ignore errors: the stream has closed, which the next call reports.
            drop(self.stream.flow_control().release_capacity(chunk.len()));
        }
        Poll::Ready(chunk)
    }

    pub(crate) fn poll_trailers(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Result<Option<HeaderMap>, h2::Error>> {
        self.stream.poll_trailers(context)
    }

    /// Moves the received frames into one buffer, for a reader that is not ready for them. Ready
    /// when no more data can arrive.
    ///
    /// h2 needs about 256 bytes for each queued frame, and closes a connection that has too many.
    /// In the buffer, a window of tiny messages takes no more memory than the window's size.
    pub(crate) fn poll_buffer(&mut self, context: &mut Context<'_>) -> Poll<()> {
        // h2 reports an error again when the reader reaches it.
        while let Some(Ok(chunk)) = ready!(self.stream.poll_data(context)) {
            self.buffered.extend_from_slice(&chunk);
        }
        Poll::Ready(())
    }

    pub(crate) fn has_buffered_data(&self) -> bool {
        !self.buffered.is_empty()
    }
}

impl Body for Incoming {
    type Data = Bytes;
    type Error = h2::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, h2::Error>>> {
        if !self.is_data_done {
            if let Some(data) = ready!(self.poll_data(context)) {
                return Poll::Ready(Some(data.map(Frame::data)));
            }
            self.is_data_done = true;
        }
        let trailers = ready!(self.stream.poll_trailers(context));
        Poll::Ready(trailers.transpose().map(|trailers| trailers.map(Frame::trailers)))
    }

    fn is_end_stream(&self) -> bool {
        self.buffered.is_empty() && self.stream.is_end_stream()
    }
}

/// Sends a body, subject to flow control. Each chunk reserves memory from `response_budget`, if
/// given. If the budget is exhausted, the call fails.
pub(crate) async fn pump<B>(
    body: B,
    stream: &mut SendStream<Bytes>,
    response_budget: Option<&ResponseBudget>,
) where
    B: Body<Data = Bytes>,
{
    let mut body = pin!(body);
    loop {
        let next = tokio::select! {
            biased;
            // A reset cancels the body by dropping it. If it were polled first, it could fail to
            // read its requests, and the call would count as failed.
            _reset = poll_fn(|context| stream.poll_reset(context)) => return,
            frame = poll_fn(|context| body.as_mut().poll_frame(context)) => frame,
        };
        // Ignore errors: if sending fails, the stream has closed and there is no receiver.
        match next.map(|frame| frame.map(Frame::into_data)) {
            None => {
                drop(stream.send_data(Bytes::new(), true));
                return;
            }
            Some(Ok(Ok(data))) => {
                let Some(data) = with_reservation(data, response_budget) else {
                    let message = "the client has not read its earlier responses";
                    let trailers = frame::trailers(Err(Status::resource_exhausted(message)));
                    drop(stream.send_trailers(trailers));
                    return;
                };
                if send(data, stream).await.is_err() {
                    return;
                }
            }
            Some(Ok(Err(frame))) => {
                let trailers = frame.into_trailers().unwrap_or_else(|_| HeaderMap::new());
                drop(stream.send_trailers(trailers));
                return;
            }
            Some(Err(_)) => {
                stream.send_reset(Reason::INTERNAL_ERROR);
                return;
            }
        }
    }
}

/// Reserves memory for a chunk if it needs any. Returns `None` if there is not enough.
fn with_reservation(data: Bytes, response_budget: Option<&ResponseBudget>) -> Option<Bytes> {
    match response_budget {
        Some(budget) if Reservation::is_needed(data.len()) => {
            budget.try_take(data.len()).map(|reservation| reservation.hold(data))
        }
        _ => Some(data),
    }
}

/// Sends a body chunk, subject to flow control.
pub(crate) async fn send(
    mut data: Bytes,
    stream: &mut SendStream<Bytes>,
) -> Result<(), Disconnected> {
    poll_fn(|context| poll_send(&mut data, stream, context)).await
}

/// Sends as much of a chunk as flow control allows. Ready once the whole chunk is sent.
pub(crate) fn poll_send(
    data: &mut Bytes,
    stream: &mut SendStream<Bytes>,
    context: &mut Context<'_>,
) -> Poll<Result<(), Disconnected>> {
    while !data.is_empty() {
        stream.reserve_capacity(data.len());
        let count = stream.capacity().min(data.len());
        if count == 0 {
            match ready!(stream.poll_capacity(context)) {
                Some(Ok(_)) => continue,
                Some(Err(_)) | None => return Poll::Ready(Err(Disconnected)),
            }
        }
        if stream.send_data(data.split_to(count), false).is_err() {
            return Poll::Ready(Err(Disconnected));
        }
    }
    Poll::Ready(Ok(()))
}
