//! Serves a pipelined stream of writes or reads, responding in request order.
//!
//! Small requests that arrive together reach the event loop as one batch. A single task reads
//! requests and sends responses, which provides backpressure: if a client stops reading responses,
//! the task soon stops reading its requests.

mod kinds;

use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use prost::Message as _;
use raft_api::pb::{self, Reason};
use raft_core::Index;
use raft_etcd::{Backend, ConnectionInfo, TokenHash};
use raft_kv::auth::Identity;
use raft_replica::driver::REQUEST_OVERHEAD_BYTES;
use raft_replica::{Outcome, Owner, Refused};
use raft_rpc::{BidiStream, Disconnected, Permit};
use tonic::{Code, Status};

pub(super) use self::kinds::{Read, StreamedRequest};
use super::ServiceContext;
use super::rbac::Sender;
use crate::handle::{
    ReplyMessage, RequestError, RequestResult, SMALL_REQUEST_BYTES_MAX, StreamResults,
};
use crate::latency::StdInstant;

/// The maximum number of in-flight requests per stream, at which the task stops reading. A session
/// has the same limit for in-flight writes.
const IN_FLIGHT_MAX: usize = 4096;

/// A batch is full once it reaches this many requests or bytes.
const BATCH_REQUESTS: usize = 128;
const BATCH_BYTES: usize = 64 << 10;

/// The number of rounds per poll. Without this limit, the task might never yield if all requests
/// are rejected immediately.
const ROUNDS_MAX: usize = 4;

/// The high watermark for unread response bytes. Above it, the task stops sending responses, and
/// soon stops reading requests.
const UNSENT_BYTES_MAX: usize = 64 << 10;

/// The next stream ID.
static NEXT_STREAM_ID: AtomicU64 = AtomicU64::new(0);

/// A stream of requests of one type, and their responses.
pub(super) struct RequestStream<R> {
    context: ServiceContext,
    /// The sender of the requests.
    client: Owner,
    /// The client's identity and connection. `None` if another node forwards the requests: each
    /// command then contains the identity of its client.
    identity: Option<(Identity, Arc<ConnectionInfo>)>,
    /// The client's token. Requests on this stream extend its lifetime.
    token: Option<(Backend, TokenHash)>,
    /// The stream ID.
    id: u64,
    stream: BidiStream,
    /// Whether the task has stopped reading requests.
    has_stopped_reading: bool,
    /// Requests that have been received but not yet submitted, or their errors.
    received: VecDeque<Result<R, RequestError>>,
    /// The number of submitted requests that are awaiting a response.
    in_flight: usize,
    /// The pending request count and memory permit of each in-flight batch.
    batches: VecDeque<(usize, Option<Permit>)>,
    results: StreamResults,
    /// Results that are ready to send, in order.
    unsent: VecDeque<ReplyMessage>,
    /// A large result keeps its memory reserved until the client has read most of it.
    large_result: Option<Bytes>,
    /// The error that terminated the request stream, if any.
    read_error: Option<Status>,
    /// Completes when the stream must stop accepting requests.
    stop: Option<BoxFuture<'static, ()>>,
}

impl<R: StreamedRequest> RequestStream<R> {
    pub(super) fn new(
        context: ServiceContext,
        client: Owner,
        identity: Option<(Identity, Arc<ConnectionInfo>)>,
        stream: BidiStream,
        stop: impl Future<Output = ()> + Send + 'static,
    ) -> Self {
        let budget = stream.response_budget().expect("this is the server side").clone();
        Self {
            context,
            client,
            identity,
            token: None,
            id: NEXT_STREAM_ID.fetch_add(1, Ordering::Relaxed),
            stream,
            has_stopped_reading: false,
            received: VecDeque::new(),
            in_flight: 0,
            batches: VecDeque::new(),
            results: StreamResults::new(budget, R::LOST),
            unsent: VecDeque::new(),
            large_result: None,
            read_error: None,
            stop: Some(Box::pin(stop)),
        }
    }

    pub(super) fn with_token(self, token: Option<(Backend, TokenHash)>) -> Self {
        Self { token, ..self }
    }

    /// Serves the stream until it ends.
    pub(super) async fn serve(mut self) {
        let serving = poll_fn(|context| {
            let polled = self.poll(context);
            self.stream.buffer_unread(context);
            polled
        });
        if let Ok(result) = serving.await {
            self.stream.finish(result).await;
        }
    }

    /// Makes as much progress as possible. Resolves to the final status when the stream must close.
    fn poll(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Result<Result<(), Status>, Disconnected>> {
        if self.stream.poll_reset(context).is_ready() {
            return Poll::Ready(Err(Disconnected));
        }
        for _ in 0..ROUNDS_MAX {
            // Respond first, because that frees capacity for more requests.
            if let Err(status) = self.respond(context) {
                return Poll::Ready(Ok(Err(status)));
            }
            let flushed = self.stream.poll_flush(context)?;
            if self.stream.unsent() < UNSENT_BYTES_MAX {
                self.large_result = None;
            }
            let in_flight = self.in_flight;
            self.accept_requests(context);
            if self.has_stopped_reading && self.in_flight == 0 {
                let final_status = match self.read_error.take() {
                    Some(error) => Err(error),
                    None => Ok(()),
                };
                return Poll::Ready(Ok(final_status));
            }
            let has_responses = flushed.is_ready() && !self.unsent.is_empty();
            if !has_responses && in_flight == self.in_flight {
                return Poll::Pending;
            }
        }
        // Yield to other tasks before the next round.
        let _pending = pin!(tokio::task::yield_now()).poll(context);
        Poll::Pending
    }

    /// Responds to completed requests until the send buffer is full.
    fn respond(&mut self, context: &mut Context<'_>) -> Result<(), Status> {
        self.take_results(context);
        let mut last_response = None;
        while self.stream.unsent() < UNSENT_BYTES_MAX
            && let Some(ReplyMessage { mut result, .. }) = self.unsent.pop_front()
        {
            if self.identity.is_some()
                && let Err(error) = self.context.check_denial(&result)
            {
                result = Err(error.into());
            }
            self.context.handle.responses().count(R::KIND, result.as_ref().err());
            match result {
                Ok(Outcome::Applied { id, result, duplicate }) => {
                    self.put_result(&mut last_response, id.index, result, duplicate);
                }
                Ok(Outcome::Read { applied, result }) => {
                    self.put_result(&mut last_response, applied, result, false);
                }
                result => {
                    if has_lost_leadership(&result) {
                        self.stop_reading();
                    }
                    self.stream.put(&self.context.propose_response(result)?);
                }
            }
            self.in_flight -= 1;
            self.batches.pop_front_if(|(pending_count, _)| {
                *pending_count -= 1;
                *pending_count == 0
            });
        }
        Ok(())
    }

    /// Sends a success response. These differ in only a few fields, so the `last` one is reused.
    fn put_result(
        &mut self,
        last: &mut Option<pb::ProposeResponse>,
        index: Index,
        result: Bytes,
        duplicate: bool,
    ) {
        if result.len() > UNSENT_BYTES_MAX {
            self.large_result = Some(result.clone());
        }
        let new = || pb::ProposeResponse::done(self.context.header(index), Bytes::new(), false);
        let reply = last.get_or_insert_with(new);
        reply.index = index.0;
        reply.result = result;
        reply.duplicate = duplicate;
        self.stream.put(reply);
    }

    fn take_results(&mut self, context: &mut Context<'_>) {
        let before = self.unsent.len();
        self.results.take(context.waker(), &mut self.unsent);
        if before < self.unsent.len() {
            let now = StdInstant::now();
            let new = self.unsent.range(before..);
            let waits = new.filter_map(|reply| Some(now.saturating_duration_since(reply.applied?)));
            self.context.node.stages.reply.record_all(waits);
        }
    }

    /// Reads requests and submits them to the event loop. A large request is submitted alone.
    fn accept_requests(&mut self, context: &mut Context<'_>) {
        if self.stop.take_if(|stop| stop.as_mut().poll(context).is_ready()).is_some() {
            self.stop_reading();
        }
        while self.read_requests(context) {
            let is_small = |request: &&Result<R, _>| {
                request.as_ref().is_ok_and(|request| request.bytes() <= SMALL_REQUEST_BYTES_MAX)
            };
            let count = self.received.iter().take_while(is_small).count().max(1);
            let bytes: usize = self.received.range(..count).flatten().map(R::bytes).sum();
            let memory = bytes + count * REQUEST_OVERHEAD_BYTES;
            let are_small = count > 1 || bytes <= SMALL_REQUEST_BYTES_MAX;
            let ServiceContext { handle, node } = &self.context;
            // Earlier requests on this stream free capacity and wake this task when they complete.
            if self.in_flight != 0
                && !(handle.has_capacity_for(count)
                    && node.requests.has_capacity(memory, are_small))
            {
                return;
            }
            if let Some((etcd, token)) = &self.token {
                etcd.tokens().prolong(Some(token));
            }
            if let Some((_, connection)) = &self.identity {
                connection.count_requests(count);
            }
            self.stream.release_message();
            let permit = node.requests.acquire(memory, are_small).ok();
            let batch = self.received.drain(..count).collect::<Result<_, _>>().map(R::operation);
            let batch = batch.and_then(|batch| {
                permit.is_some().then_some(batch).ok_or(RequestError::OVERLOADED)
            });
            handle.submit(batch, self.results.batch(count), self.id);
            self.batches.push_back((count, permit));
            self.in_flight += count;
        }
    }

    /// Reads requests for the next batch. Returns whether there are any.
    fn read_requests(&mut self, context: &mut Context<'_>) -> bool {
        let mut bytes: usize = self.received.iter().flatten().map(R::bytes).sum();
        while !self.has_stopped_reading
            && self.received.len() < BATCH_REQUESTS.min(IN_FLIGHT_MAX - self.in_flight)
            && bytes < BATCH_BYTES
            && let Poll::Ready(message) = self.stream.poll_message(context)
        {
            let decode = |data| {
                R::Message::decode(data).map_err(|error| Status::internal(error.to_string()))
            };
            match message.map(|message| message.and_then(decode)) {
                Some(Ok(request)) => {
                    let checked = self.check(request);
                    bytes += checked.as_ref().map_or(0, R::bytes);
                    self.received.push_back(checked);
                }
                // Reject only this request. An error status would close the stream, and hide the
                // outcome of earlier writes.
                Some(Err(status)) if status.code() == Code::PermissionDenied => {
                    self.received.push_back(Err(RequestError::Denied(
                        Reason::Denied,
                        status.message().to_owned(),
                    )));
                }
                Some(Err(status)) => {
                    self.has_stopped_reading = true;
                    self.read_error = Some(status);
                }
                None => self.has_stopped_reading = true,
            }
        }
        !self.received.is_empty()
    }

    fn check(&self, message: R::Message) -> Result<R, RequestError> {
        let sender =
            self.identity.as_ref().map(|(identity, connection)| Sender { identity, connection });
        let request = R::from_message(message, &self.context, &self.client, sender)?;
        self.context.handle.check_size(request.bytes())?;
        Ok(request)
    }

    fn stop_reading(&mut self) {
        self.has_stopped_reading = true;
        self.received.clear();
    }
}

/// Whether this node will also reject all later requests.
fn has_lost_leadership(result: &RequestResult) -> bool {
    let Err(error) = result else { return false };
    match error {
        RequestError::Stopping => true,
        RequestError::Replica(reason) => {
            matches!(reason, Refused::NotLeader { .. } | Refused::OutcomeUnknown)
        }
        RequestError::Denied(..) | RequestError::TooLarge { .. } | RequestError::NoState => false,
    }
}
