//! Serves a unary call with a future on the connection's task. Unlike a [`super::Handler`] method,
//! it can wait and retry, yet still bypasses tonic's layers.

use std::fmt;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::{BoxStream, StreamExt as _};
use h2::server::SendResponse;
use h2::{Reason, SendStream};
use tokio::time::timeout;
use tonic::Status;

use super::ResponseEviction;
use super::connection::{LargeResponse, respond_with, response_head, until_evicted};
use super::fallback::{expired, reject};
use super::memory::ConnectionMemory;
use crate::body::send;
use crate::{Permit, ResponseBudget, frame};

type ResponseFuture = BoxFuture<'static, Result<ResponseBody, Status>>;

/// Handles one unary call.
pub struct UnaryHandler(Box<dyn FnOnce(Bytes, Permit, ResponseBudget) -> ResponseFuture + Send>);

/// The length-prefixed messages of a response.
pub enum ResponseBody {
    /// One complete message.
    Message(Bytes),
    /// Messages that are encoded as the client reads, in chunks with arbitrary boundaries. An error
    /// becomes the call's status. The stream must bound its own memory.
    Chunks(BoxStream<'static, Result<Bytes, Status>>),
}

/// A call in progress. It resolves to `None` if the caller cancels it.
///
/// This is not an `async` block, because that would store its arguments twice, and make every call
/// allocate and copy more memory.
pub(super) struct PendingCall {
    /// `None` once the call has completed.
    respond: Option<SendResponse<Bytes>>,
    response: ResponseFuture,
    deadline: Option<Instant>,
}

/// A call whose response is ready to be sent.
pub(super) struct ReadyResponse {
    respond: SendResponse<Bytes>,
    response: Result<ResponseBody, Status>,
    deadline: Option<Instant>,
}

/// How long a client may take to read a response: a minute, plus a second per MiB. Until then, the
/// response holds memory that other clients may need.
pub(super) fn read_timeout(bytes: usize) -> Duration {
    Duration::from_mins(1) + Duration::from_secs(bytes as u64 >> 20)
}

impl UnaryHandler {
    /// Creates a handler. `handler` receives the message, its permit and the connection's response
    /// budget. Its future must complete by the caller's deadline. It is dropped if the call is
    /// cancelled.
    pub fn new<F>(handler: impl FnOnce(Bytes, Permit, ResponseBudget) -> F + Send + 'static) -> Self
    where
        F: Future<Output = Result<ResponseBody, Status>> + Send + 'static,
    {
        let handler =
            |message, permit, budget| Box::pin(handler(message, permit, budget)) as ResponseFuture;
        Self(Box::new(handler))
    }

    /// Computes the response to a message.
    #[inline]
    pub fn call(self, message: Bytes, permit: Permit, budget: ResponseBudget) -> ResponseFuture {
        (self.0)(message, permit, budget)
    }

    /// Starts a call whose message has arrived.
    pub(super) fn serve(
        self,
        message: Bytes,
        permit: Permit,
        respond: SendResponse<Bytes>,
        budget: ResponseBudget,
        deadline: Option<Instant>,
    ) -> PendingCall {
        let response = self.call(message, permit, budget);
        PendingCall { respond: Some(respond), response, deadline }
    }
}

impl PendingCall {
    /// Fails the call as most gRPC libraries do if the connection breaks. It may have taken effect.
    pub(super) fn abort(self) {
        if let Some(respond) = self.respond {
            reject(respond, Status::unavailable("the server is closing the connection"));
        }
    }
}

impl Future for PendingCall {
    type Output = Option<ReadyResponse>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        const IN_PROGRESS: &str = "a completed future is not polled again";
        let Poll::Ready(response) = self.response.as_mut().poll(context) else {
            return self.respond.as_mut().expect(IN_PROGRESS).poll_reset(context).map(|_| None);
        };
        let respond = self.respond.take().expect(IN_PROGRESS);
        Poll::Ready(Some(ReadyResponse { respond, response, deadline: self.deadline }))
    }
}

impl ReadyResponse {
    /// Sends the response. For a large one, returns a future that sends it subject to flow control.
    pub(super) fn send(
        mut self,
        memory: &ConnectionMemory,
        eviction: Option<&ResponseEviction>,
    ) -> Option<BoxFuture<'static, ()>> {
        match self.response {
            Ok(ResponseBody::Message(message)) => {
                let response = respond_with(self.respond, memory.track(message))?;
                let sending = send_large(response, self.deadline);
                Some(Box::pin(until_evicted(sending, eviction.map(|eviction| eviction()))))
            }
            Ok(ResponseBody::Chunks(chunks)) => {
                let mut stream = self.respond.send_response(response_head(), false).ok()?;
                let memory = memory.clone();
                let deadline = self.deadline;
                Some(Box::pin(async move {
                    let sent = tokio::select! {
                        biased;
                        () = expired(deadline) => None,
                        sent = send_chunks(chunks, &mut stream, &memory) => sent,
                    };
                    if sent.is_none() {
                        stream.send_reset(Reason::CANCEL);
                    }
                }))
            }
            Err(status) => {
                reject(self.respond, status);
                None
            }
        }
    }
}

impl fmt::Debug for ResponseBody {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ResponseBody")
    }
}

impl fmt::Debug for UnaryHandler {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("UnaryHandler")
    }
}

async fn send_large(
    LargeResponse { mut stream, message }: LargeResponse,
    deadline: Option<Instant>,
) {
    let cutoff = Instant::now() + read_timeout(message.len());
    tokio::select! {
        biased;
        sent = send(message, &mut stream) => if sent.is_ok() {
            // Ignore errors: the client has cancelled the call.
            drop(stream.send_trailers(frame::trailers(Ok(()))));
        },
        () = expired(Some(deadline.map_or(cutoff, |deadline| deadline.min(cutoff)))) => {
            stream.send_reset(Reason::CANCEL);
        }
    }
}

/// Sends the chunks and the trailers. Returns `None` if the client has cancelled the call or
/// stopped reading.
async fn send_chunks(
    mut chunks: BoxStream<'static, Result<Bytes, Status>>,
    stream: &mut SendStream<Bytes>,
    memory: &ConnectionMemory,
) -> Option<()> {
    let result = loop {
        let next = tokio::select! {
            biased;
            next = chunks.next() => next,
            _reset = poll_fn(|context| stream.poll_reset(context)) => return None,
        };
        let chunk = match next {
            Some(Ok(chunk)) => memory.track_bulk(chunk),
            Some(Err(status)) => break Err(status),
            None => break Ok(()),
        };
        timeout(read_timeout(chunk.len()), send(chunk, stream)).await.ok()?.ok()?;
    };
    stream.send_trailers(frame::trailers(result)).ok()
}
