//! Bidirectional streaming.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Bytes, BytesMut};
use futures_util::future::BoxFuture;
use h2::SendStream;
use h2::client::ResponseFuture;
use prost::Message;
use tonic::Status;

use crate::ResponseBudget;
use crate::body::{Disconnected, Incoming, poll_send};
use crate::budget::Permit;
use crate::client::{self, Channel};
use crate::frame::{self, Decompress, StreamDecoder};
use crate::message_check::MessageCheck;

/// Either end of a bidirectional message stream. Messages are buffered until the next flush.
/// Dropping the stream terminates the call for both ends.
#[derive(Debug)]
pub struct BidiStream {
    inbound: Inbound,
    decoder: StreamDecoder,
    /// The maximum size of a received message.
    bytes_max: usize,
    outbound: SendStream<Bytes>,
    /// Messages that were added and have not been sent yet.
    buffer: BytesMut,
    sending: Bytes,
    /// Client only: keeps the connection open, and converts its errors.
    channel: Option<Channel>,
    /// Server only: the check for each received message.
    check: Option<MessageCheck>,
    /// Server only: the connection's response budget.
    response_budget: Option<ResponseBudget>,
}

/// What a server accepts from the client of a stream.
#[derive(Debug)]
pub(crate) struct Caller {
    /// `None` if the client must not compress its messages.
    pub(crate) decompress: Option<Decompress>,
    /// The maximum size of a message.
    pub(crate) bytes_max: usize,
    /// The check that the messages of the client must pass.
    pub(crate) check: Option<MessageCheck>,
}

/// The state of the receive half.
#[derive(Debug)]
enum Inbound {
    /// The response headers have not arrived.
    Head(ResponseFuture),
    Body(Incoming),
    /// All messages have arrived, and the status is pending.
    Trailers(Incoming),
    Finished,
}

/// A function that handles a bidirectional stream to completion.
pub struct StreamHandler(Box<dyn FnOnce(BidiStream) -> BoxFuture<'static, ()> + Send>);

/// The minimum size of the memory blocks in which messages are encoded.
const BUFFER_BYTES: usize = 8 << 10;

impl StreamHandler {
    /// Creates a handler from a function. The stream closes when the function's future completes.
    pub fn new<F>(work: impl FnOnce(BidiStream) -> F + Send + 'static) -> Self
    where
        F: Future<Output = ()> + Send + 'static,
    {
        Self(Box::new(|stream| Box::pin(work(stream))))
    }

    /// Server only: runs the function.
    pub(crate) fn begin(self, stream: BidiStream) -> BoxFuture<'static, ()> {
        (self.0)(stream)
    }
}

impl BidiStream {
    pub(crate) fn new_client(
        channel: Channel,
        response: ResponseFuture,
        outbound: SendStream<Bytes>,
        bytes_max: usize,
    ) -> Self {
        Self::new(Inbound::Head(response), outbound, bytes_max, Some(channel))
    }

    /// Server only: creates the stream for a call.
    pub(crate) fn serving(
        body: Incoming,
        outbound: SendStream<Bytes>,
        permit: Permit,
        response_budget: ResponseBudget,
        caller: Caller,
    ) -> Self {
        let decoder = StreamDecoder::new(permit, caller.decompress);
        let stream = Self::new(Inbound::Body(body), outbound, caller.bytes_max, None);
        Self { decoder, check: caller.check, response_budget: Some(response_budget), ..stream }
    }

    fn new(
        inbound: Inbound,
        outbound: SendStream<Bytes>,
        bytes_max: usize,
        channel: Option<Channel>,
    ) -> Self {
        Self {
            inbound,
            decoder: StreamDecoder::default(),
            bytes_max,
            outbound,
            buffer: BytesMut::new(),
            sending: Bytes::new(),
            channel,
            check: None,
            response_budget: None,
        }
    }

    /// Returns the next message. `None` means that the other end has sent all its messages and a
    /// successful status.
    pub fn poll_message(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Bytes, Status>>> {
        loop {
            match self.decoder.next(self.bytes_max) {
                Ok(None) => (),
                Ok(Some(message)) => {
                    return Poll::Ready(Some(MessageCheck::apply(self.check.as_ref(), message)));
                }
                Err(status) => return self.fail(status),
            }
            match &mut self.inbound {
                Inbound::Finished => return Poll::Ready(None),
                Inbound::Head(response) => match ready!(Pin::new(response).poll(context)) {
                    Err(error) => return self.abort(error),
                    Ok(response) => {
                        let (head, body) = response.into_parts();
                        if let Err(status) = client::check_head(&head) {
                            return self.fail(status);
                        }
                        self.inbound = Inbound::Body(Incoming::new(body));
                    }
                },
                Inbound::Body(body) => match ready!(body.poll_data(context)) {
                    Some(Ok(chunk)) => self.decoder.add(chunk),
                    Some(Err(error)) => return self.abort(error),
                    None if !self.decoder.is_empty() => return self.fail(frame::truncated()),
                    None => {
                        // Only a response ends with trailers.
                        let is_client = self.channel.is_some();
                        self.inbound = match std::mem::replace(&mut self.inbound, Inbound::Finished)
                        {
                            Inbound::Body(body) if is_client => Inbound::Trailers(body),
                            _ => Inbound::Finished,
                        };
                    }
                },
                Inbound::Trailers(body) => {
                    let trailers = match ready!(body.poll_trailers(context)) {
                        Ok(trailers) => trailers,
                        Err(error) => return self.abort(error),
                    };
                    self.inbound = Inbound::Finished;
                    if let Err(status) = client::check_trailers(trailers.as_ref()) {
                        return self.fail(status);
                    }
                }
            }
        }
    }

    /// Returns the next message, like [`BidiStream::poll_message`].
    pub async fn message(&mut self) -> Option<Result<Bytes, Status>> {
        poll_fn(|context| self.poll_message(context)).await
    }

    fn fail<T>(&mut self, status: Status) -> Poll<Option<Result<T, Status>>> {
        self.inbound = Inbound::Finished;
        self.decoder = StreamDecoder::default();
        let is_client = self.channel.is_some();
        Poll::Ready(Some(Err(if is_client { status } else { frame::with_standard_code(status) })))
    }

    fn abort<T>(&mut self, error: h2::Error) -> Poll<Option<Result<T, Status>>> {
        let status = match &self.channel {
            Some(channel) => channel.classify_error(error).into(),
            None => Status::from_error(Box::new(error)),
        };
        self.fail(status)
    }

    /// Server only: the connection's response budget.
    pub fn response_budget(&self) -> Option<&ResponseBudget> {
        self.response_budget.as_ref()
    }

    /// Buffers the messages that arrive while the caller applies backpressure. Call this before
    /// returning `Pending`.
    pub fn buffer_unread(&mut self, context: &mut Context<'_>) {
        if let Inbound::Body(body) = &mut self.inbound {
            _ = body.poll_buffer(context);
        }
    }

    /// Releases the permit of the last message, which the caller charges from now on.
    pub fn release_message(&mut self) {
        self.decoder.release();
    }

    /// Ready when the other end has cancelled the call.
    pub fn poll_reset(&mut self, context: &mut Context<'_>) -> Poll<()> {
        self.outbound.poll_reset(context).map(drop)
    }

    /// Adds a message to the buffer. The next flush sends it.
    pub fn put(&mut self, message: &impl Message) {
        frame::put(message, self.buffer());
    }

    /// Like [`BidiStream::put`], for a message that `encode` appends to the buffer.
    ///
    /// # Panics
    ///
    /// If `encode` does not append exactly `length` bytes.
    pub fn put_with(&mut self, length: usize, encode: impl FnOnce(&mut BytesMut)) {
        frame::put_with(length, self.buffer(), encode);
    }

    fn buffer(&mut self) -> &mut BytesMut {
        if self.buffer.capacity() - self.buffer.len() < BUFFER_BYTES / 16 {
            self.buffer.reserve(BUFFER_BYTES);
        }
        &mut self.buffer
    }

    /// The number of buffered bytes that are waiting for flow-control capacity.
    pub fn unsent(&self) -> usize {
        self.buffer.len() + self.sending.len()
    }

    /// Sends the buffered messages, subject to flow control.
    pub fn poll_flush(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Disconnected>> {
        loop {
            if self.sending.is_empty() {
                if self.buffer.is_empty() {
                    return Poll::Ready(Ok(()));
                }
                self.sending = self.buffer.split().freeze();
            }
            if let Err(Disconnected) =
                ready!(poll_send(&mut self.sending, &mut self.outbound, context))
            {
                self.sending.clear();
                self.buffer.clear();
                return Poll::Ready(Err(Disconnected));
            }
        }
    }

    /// Sends the buffered messages, subject to flow control.
    pub async fn flush(&mut self) -> Result<(), Disconnected> {
        poll_fn(|context| self.poll_flush(context)).await
    }

    /// Client only: half-closes the stream. Call this after a flush.
    pub fn close(&mut self) {
        // Ignore errors: the other end has closed the stream.
        drop(self.outbound.send_data(Bytes::new(), true));
    }

    /// Server only: sends the buffered messages and then the final status.
    pub async fn finish(mut self, outcome: Result<(), Status>) {
        if self.flush().await.is_ok() {
            drop(self.outbound.send_trailers(frame::trailers(outcome)));
        }
    }
}
