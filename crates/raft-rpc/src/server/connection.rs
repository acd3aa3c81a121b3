//! A connection's event loop, which runs as a single task. One iteration of the loop is called a
//! turn.
//!
//! A turn sends ready responses, accepts new calls, and polls pending ones. The work per turn is
//! bounded, so that a busy connection cannot monopolize its thread.

mod dispatch;

use std::collections::VecDeque;
use std::fmt::Display;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, OptionFuture};
use h2::server::SendResponse;
use http::Response;
use http::header::{CONTENT_TYPE, HeaderValue};
use slab::Slab;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::unconstrained;
use tonic::Status;
use tonic::service::Routes;

use self::dispatch::{AdmittedCall, Upload};
use super::completion_queue::CompletionQueue;
use super::fallback;
use super::fallback::{deadline_exceeded, reject};
use super::frame_filter::{CancelledStreams, FrameFilter};
use super::http_handler::HttpService;
use super::memory::ConnectionMemory;
use super::ping_ack::PingAckDelay;
use super::read_limit::{FRAMES_PER_TURN_MAX, MeteredSocket, ReadLimit, yield_task};
use super::unary::Rejection;
use super::unary_handler::{PendingCall, ReadyResponse};
use super::wakeups::{FutureSet, MutingWaker};
use super::{Callbacks, Handler, OnClose, Options, ResponseEviction, http1, preface};
use crate::batching::BatchingSocket;
use crate::body::send;
use crate::budget::Permit;
use crate::frame;
use crate::keepalive::Pinger;
use crate::read_ahead::ReadAhead;
use crate::response_budget::{Reservation, ResponseBudget};

/// A connection that has completed its handshake.
pub(super) struct Connection<T, D: Handler> {
    http: h2::server::Connection<MeteredSocket<BatchingSocket<ReadAhead<T>>>, Bytes>,
    http_waker: MutingWaker,
    read_limit: ReadLimit,
    cancelled: CancelledStreams,
    memory: ConnectionMemory,
    handler: D,
    response_eviction: Option<ResponseEviction>,
    on_close: Option<OnClose>,
    routes: Routes,
    /// Serves non-gRPC requests.
    http_service: Option<HttpService>,
    message_bytes_max: usize,
    queue: Arc<CompletionQueue<D::Outcome>>,
    /// The calls in progress.
    calls: Slab<Call<D>>,
    /// Work that cannot be finished in one step.
    deferred: FutureSet<DeferredWork<D>>,
    deferred_waker: MutingWaker,
    /// In-flight calls served by a [`super::UnaryHandler`].
    in_flight: FutureSet<PendingCall>,
    /// Unary handler responses that have not been sent yet.
    completed: VecDeque<ReadyResponse>,
    pinger: Option<Pinger>,
    /// When the server sent GOAWAY.
    draining_since: Option<Instant>,
    /// The buffer in which responses are encoded.
    out: BytesMut,
    /// Results that are waiting to be sent.
    results: Vec<(usize, Option<D::Outcome>)>,
}

struct Call<D: Handler> {
    /// `None` if the call has already been rejected. Its slot stays in use until its responder has
    /// reported.
    respond: Option<SendResponse<Bytes>>,
    method: D::Method,
    /// See [`ReceivedCall::handler`].
    handler: Option<D>,
    permit: Permit,
    deadline: Option<Instant>,
    /// A read's request, kept so that the read can be re-executed if the response budget is
    /// exhausted.
    request: Option<Bytes>,
    /// The memory reserved for a re-executed read's response.
    reservation: Option<Reservation>,
}

/// Work that can take several turns. It returns a [`Step`] if the connection must continue the
/// call.
type DeferredWork<D> = Pin<Box<dyn Future<Output = Option<Step<D>>> + Send>>;

/// The stage that a call has reached.
enum Step<D: Handler> {
    Admitted(Box<AdmittedCall<D>>),
    Uploaded(Box<Upload<D>>, Result<Bytes, Rejection>),
    /// A read must be re-executed.
    Retried(ReceivedCall<D>),
}

/// A call whose request message has been received.
struct ReceivedCall<D: Handler> {
    method: D::Method,
    is_read: bool,
    /// The handler that [`Handler::admit`] selected for this call, or `None` to use the
    /// connection's.
    handler: Option<D>,
    message: Bytes,
    permit: Permit,
    respond: SendResponse<Bytes>,
    /// The caller's deadline.
    deadline: Option<Instant>,
    reservation: Option<Reservation>,
}

/// The maximum number of calls that are accepted in one turn.
const ACCEPTS_PER_TURN: usize = 128;

/// The soft limit on responses per turn. The client can process the first responses while the
/// server encodes the rest. With a single batch, each side would wait for the other.
const RESPONSES_PER_TURN: usize = 48;

/// A response up to this size is sent immediately. A larger one waits for flow control.
const SMALL_RESPONSE_BYTES_MAX: usize = 16 << 10;

/// The size of the memory blocks in which responses are encoded.
const BUFFER_BYTES: usize = 8 << 10;

/// The maximum size of a call's headers.
pub(super) const HEADERS_MAX: u32 = 16 << 10;

/// How long a connection accepts new calls after GOAWAY. HTTP/2 alone would accept them until the
/// client acknowledges the shutdown, so a client could keep using revoked permissions.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(500);

/// A revoked connection fails its waiting calls this long before it closes, so that it can still
/// send their statuses.
const ABORT_LEAD_TIME: Duration = Duration::from_millis(100);

/// What h2 charges for a queued DATA frame, at most.
const FRAME_OVERHEAD: usize = 256;

const GRPC: HeaderValue = HeaderValue::from_static("application/grpc");

impl<T, D> Connection<T, D>
where
    T: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    D: Handler,
{
    /// Serves the connection until it closes.
    pub(super) async fn serve(
        socket: T,
        handler: D,
        callbacks: Callbacks,
        routes: Routes,
        options: Options,
        memory: ConnectionMemory,
        queue: Arc<CompletionQueue<D::Outcome>>,
    ) {
        let Callbacks { readiness, response_eviction, on_close, http, .. } = callbacks;
        let http_service = http.map(|handler| HttpService {
            handler,
            routes: routes.clone(),
            budget: memory.requests.clone(),
            response_budget: memory.responses.clone(),
        });
        let negotiating = Box::pin(negotiate(socket, http_service.as_ref(), readiness, &queue));
        let Some(socket) = negotiating.await else { return };

        let read_limit = ReadLimit::default();
        let cancelled = CancelledStreams::default();
        let batching = BatchingSocket::new(socket);
        let socket = FrameFilter::new(batching.clone(), cancelled.clone());
        let mut handshake =
            h2_builder(&options).handshake(MeteredSocket::new(socket, read_limit.clone()));
        let handshake = poll_fn(|context| {
            read_limit.reset();
            handshake.poll_unpin(context)
        });
        // Ignore errors: the client does not use HTTP/2, or has disconnected.
        let Ok(mut http) = handshake.await else {
            queue.close();
            return;
        };

        let pinger = http
            .ping_pong()
            .map(|pings| Pinger::new(pings, options.keepalive, batching.progress()));
        let mut connection = Self {
            http,
            http_waker: MutingWaker::new(),
            read_limit,
            cancelled,
            memory,
            handler,
            response_eviction,
            on_close,
            routes,
            http_service,
            message_bytes_max: options.message_bytes_max,
            queue,
            calls: Slab::new(),
            deferred: FutureSet::new(),
            deferred_waker: MutingWaker::new(),
            in_flight: FutureSet::new(),
            completed: VecDeque::new(),
            pinger,
            draining_since: None,
            out: BytesMut::new(),
            results: Vec::new(),
        };

        let mut ping_ack = PingAckDelay::new();
        let mut turn = |context: &mut Context<'_>| {
            let polled = connection.poll(context);
            ping_ack.end_turn(&batching, polled.is_pending() && connection.has_calls(), context);
            polled
        };
        poll_fn(|context| batching.turn(context, &mut turn)).await;
    }

    /// Ready when the connection has closed.
    fn poll(&mut self, context: &mut Context<'_>) -> Poll<()> {
        self.queue.register(context.waker());
        self.http_waker.mute(context.waker());
        self.deferred_waker.mute(context.waker());
        if self.draining_since.is_none() && self.queue.is_draining() {
            self.draining_since = Some(Instant::now());
            self.http.graceful_shutdown();
        }

        self.send_results();
        self.poll_in_flight(context);
        if self.draining_since.is_some() && self.queue.is_aborting() {
            self.in_flight.drain().for_each(PendingCall::abort);
        }
        for completed in self.completed.drain(..RESPONSES_PER_TURN.min(self.completed.len())) {
            if let Some(sending) = completed.send(&self.memory, self.response_eviction.as_ref()) {
                self.deferred.push(Box::pin(sending.map(|()| None)));
            }
        }

        // Besides accepting calls, `poll_accept` drives the socket: it reads the available data, up
        // to `read_limit`, and writes the queued responses.
        self.read_limit.reset();
        let mut accepted = 0;
        while accepted < ACCEPTS_PER_TURN {
            match self.http.poll_accept(&mut self.http_waker.unmute()) {
                Poll::Ready(Some(Ok((request, respond)))) => self.accept(context, request, respond),
                Poll::Ready(Some(Err(error))) if error.is_library() => {
                    self.report_close(&error);
                    return Poll::Ready(());
                }
                Poll::Ready(Some(Err(_)) | None) => return Poll::Ready(()),
                Poll::Pending => break,
            }
            accepted += 1;
        }
        // Start new calls immediately, so that their writes reach the disk while more responses are
        // being sent.
        self.poll_in_flight(context);
        let has_more_calls = accepted == ACCEPTS_PER_TURN || self.read_limit.is_exhausted();
        if has_more_calls || !self.completed.is_empty() || !self.results.is_empty() {
            yield_task(context);
        }

        self.propagate_cancellations();
        while let Poll::Ready(step) = self.deferred.poll_next(&mut self.deferred_waker.unmute()) {
            match step {
                Some(Step::Admitted(call)) => self.dispatch(context, *call),
                Some(Step::Uploaded(upload, message)) => self.start_call(*upload, message),
                Some(Step::Retried(read)) => self.pass_to_handler(read),
                None => continue,
            }
            // The call may have added work to a set that this turn has already polled.
            context.waker().wake_by_ref();
        }
        let Some(pinger) = &mut self.pinger else { return Poll::Pending };
        if self.queue.take_ping_request() {
            pinger.ping_now();
        }
        pinger.poll_timeout(context).map(|()| self.report_close(&"it did not answer a ping"))
    }

    fn report_close(&self, reason: &dyn Display) {
        if let Some(on_close) = &self.on_close {
            on_close(reason);
        }
    }

    /// Whether a unary call is in flight.
    fn has_calls(&self) -> bool {
        !self.calls.is_empty() || !self.in_flight.is_empty()
    }

    /// Polls the calls of unary handlers. They are exempt from tokio's cooperative budget, because
    /// the socket needs that budget.
    fn poll_in_flight(&mut self, context: &mut Context<'_>) {
        while let Poll::Ready(completed) =
            unconstrained(poll_fn(|context| self.in_flight.poll_next(context))).poll_unpin(context)
        {
            self.completed.extend(completed);
        }
    }

    /// Sends responses for some of the completed calls.
    fn send_results(&mut self) {
        let mut results = std::mem::take(&mut self.results);
        let backlog = results.len();
        self.queue.take(&mut results);
        // If new results have arrived, send at least all earlier ones. Results must not pile up
        // here, because no budget accounts for their memory.
        let count = if backlog < results.len() {
            backlog.max(RESPONSES_PER_TURN)
        } else {
            RESPONSES_PER_TURN
        };
        for (slot, outcome) in results.drain(..count.min(results.len())) {
            let call = self.calls.remove(slot);
            self.queue.free(slot);
            self.send_result(call, outcome);
        }
        self.results = results;
    }

    fn send_result(&mut self, call: Call<D>, outcome: Option<D::Outcome>) {
        let Call { respond, method, handler, permit, deadline, request, reservation } = call;
        let Some(respond) = respond else { return };
        if outcome.is_none() && deadline.is_some_and(|deadline| deadline <= Instant::now()) {
            reject(respond, deadline_exceeded());
            return;
        }
        let mut message = match self.encode_response(method, outcome) {
            Ok(message) => message,
            Err(status) => {
                reject(respond, status);
                return;
            }
        };

        if Reservation::is_needed(message.len()) {
            let length = message.len();
            let reservation = reservation.filter(|reservation| reservation.fits(length));
            message =
                match (reservation.or_else(|| self.memory.responses.try_take(length)), request) {
                    (Some(reservation), _) => reservation.hold(message),
                    (None, Some(request)) => {
                        let read = ReceivedCall {
                            method,
                            is_read: true,
                            handler,
                            message: request,
                            permit,
                            respond,
                            deadline,
                            reservation: None,
                        };
                        let budget = self.memory.responses.clone();
                        self.deferred.push(Box::pin(retry_read(read, budget, length)));
                        return;
                    }
                    // A write cannot be re-executed, so report an unknown result.
                    (None, None) => match self.encode_response(method, None) {
                        Ok(message) => message,
                        Err(status) => {
                            reject(respond, status);
                            return;
                        }
                    },
                };
        }
        if let Some(rest) = respond_with(respond, message) {
            self.deferred.push(finish_response(rest));
        }
    }

    /// Encodes a call's response.
    fn encode_response(
        &mut self,
        method: D::Method,
        outcome: Option<D::Outcome>,
    ) -> Result<Bytes, Status> {
        if self.out.capacity() < BUFFER_BYTES / 16 {
            self.out.reserve(BUFFER_BYTES);
        }
        let result = self.handler.respond(method, outcome, &mut self.out);
        let message = self.out.split().freeze();
        result.map(|()| message)
    }

    /// Reports cancelled calls to the tasks that work on them.
    fn propagate_cancellations(&self) {
        let streams = self.cancelled.take();
        if streams.is_empty() {
            return;
        }
        for (slot, call) in &self.calls {
            let stream = call.respond.as_ref().map(|respond| respond.stream_id().as_u32());
            if stream.is_some_and(|stream| streams.binary_search(&stream).is_ok()) {
                self.queue.cancel(slot);
            }
        }
    }

    /// Passes a call whose message has arrived to its handler.
    fn pass_to_handler(&mut self, received: ReceivedCall<D>) {
        let ReceivedCall {
            method,
            is_read,
            handler,
            message,
            permit,
            respond,
            deadline,
            reservation,
        } = received;
        let request = is_read.then(|| message.clone());
        let respond = Some(respond);
        let entry = self.calls.vacant_entry();
        let responder = self.queue.responder(entry.key(), deadline);
        let call =
            entry.insert(Call { respond, method, handler, permit, deadline, request, reservation });
        let handler = call.handler.as_ref().unwrap_or(&self.handler);
        // After an error, the dropped responder reports in the next turn. Until then, the slot
        // stays in use.
        if let Err(status) = handler.start(method, message, &mut call.permit, responder)
            && let Some(respond) = call.respond.take()
        {
            reject(respond, status);
        }
    }
}

impl<T, D: Handler> Drop for Connection<T, D> {
    fn drop(&mut self) {
        self.queue.close();
    }
}

/// Returns the socket once its HTTP/2 handshake may start. Serves an HTTP/1 connection itself, and
/// returns `None` when the connection has closed.
async fn negotiate<T: AsyncRead + AsyncWrite + Unpin, E>(
    socket: T,
    http_service: Option<&HttpService>,
    readiness: Option<BoxFuture<'static, bool>>,
    queue: &CompletionQueue<E>,
) -> Option<ReadAhead<T>> {
    let alpn = http_service.and_then(|service| service.handler.version);
    let socket = match http_service {
        None => ReadAhead::new(socket),
        Some(service) => match http1::detect(socket, alpn).await.ok()? {
            (socket, false) => socket,
            (socket, true) => {
                drop(readiness);
                Box::pin(http1::serve(socket, service.clone(), queue)).await;
                return None;
            }
        },
    };
    match readiness {
        Some(ready) => preface::withhold(socket, alpn, ready, queue).await,
        None => Some(socket),
    }
}

fn h2_builder(options: &Options) -> h2::server::Builder {
    // A turn buffers the frames of all accepted calls, so h2 only queues those of one turn, and
    // those of calls that are waiting to be accepted.
    let frames_max = FRAMES_PER_TURN_MAX + options.streams_max as usize;
    let frame_budget = frames_max.saturating_mul(FRAME_OVERHEAD);
    let mut builder = h2::server::Builder::new();
    builder
        .data_frame_budget(frame_budget.max(options.connection_window as usize / 2))
        .initial_window_size(options.stream_window)
        .initial_connection_window_size(options.connection_window)
        .max_frame_size(options.frame_bytes_max)
        .max_concurrent_streams(options.streams_max)
        .max_local_error_reset_streams(Some(options.resets_max))
        .max_pending_accept_reset_streams(options.pending_resets_max)
        .max_header_list_size(HEADERS_MAX);
    builder
}

/// Serves a connection until it closes, or until shortly after its client's access is revoked. Fast
/// calls can still complete, but the client cannot delay the shutdown.
pub(super) async fn until_revoked<E>(
    connection: impl Future<Output = ()>,
    renewal: Option<BoxFuture<'static, ()>>,
    revocation: Option<BoxFuture<'static, ()>>,
    queue: Arc<CompletionQueue<E>>,
) {
    let Some(mut revocation) = revocation else { return connection.await };
    let revoked = async {
        tokio::select! {
            biased;
            () = &mut revocation => (),
            Some(()) = OptionFuture::from(renewal) => {
                queue.start_draining();
                revocation.await;
            }
        }
        queue.start_draining();
        tokio::time::sleep(DRAIN_TIMEOUT.saturating_sub(ABORT_LEAD_TIME)).await;
        queue.start_aborting();
        tokio::time::sleep(ABORT_LEAD_TIME).await;
    };
    tokio::select! {
        biased;
        () = revoked => (),
        () = connection => (),
    }
}

/// Runs `work` until it completes, or until the process needs to reclaim its memory.
pub(super) async fn until_evicted(
    work: impl Future<Output = ()>,
    eviction: Option<BoxFuture<'static, ()>>,
) {
    tokio::select! {
        biased;
        Some(()) = OptionFuture::from(eviction) => (),
        () = work => (),
    }
}

/// Re-executes a read once the budget allows a response of this size, if the client is still
/// waiting.
async fn retry_read<D: Handler>(
    mut read: ReceivedCall<D>,
    response_budget: ResponseBudget,
    length: usize,
) -> Option<Step<D>> {
    tokio::select! {
        biased;
        _reset = poll_fn(|context| read.respond.poll_reset(context)) => None,
        reservation = response_budget.take(length) => {
            Some(Step::Retried(ReceivedCall { reservation: Some(reservation), ..read }))
        }
        () = fallback::expired(read.deadline) => {
            reject(read.respond, deadline_exceeded());
            None
        }
    }
}

/// A large response that has not been sent.
pub(super) struct LargeResponse {
    pub(super) stream: h2::SendStream<Bytes>,
    pub(super) message: Bytes,
}

/// Sends the headers and a small message. A larger message is returned, to be sent subject to flow
/// control.
pub(super) fn respond_with(
    mut respond: SendResponse<Bytes>,
    message: Bytes,
) -> Option<LargeResponse> {
    // Ignore errors: the client has cancelled the call.
    let mut stream = respond.send_response(response_head(), false).ok()?;
    if message.len() > SMALL_RESPONSE_BYTES_MAX {
        return Some(LargeResponse { stream, message });
    }
    stream.send_data(message, false).ok()?;
    stream.send_trailers(frame::trailers(Ok(()))).ok()?;
    None
}

/// Returns the headers of a successful response.
pub(super) fn response_head() -> Response<()> {
    let mut head = Response::new(());
    head.headers_mut().insert(CONTENT_TYPE, GRPC);
    head
}

fn finish_response<D: Handler>(
    LargeResponse { mut stream, message }: LargeResponse,
) -> DeferredWork<D> {
    Box::pin(async move {
        send(message, &mut stream).await.ok()?;
        stream.send_trailers(frame::trailers(Ok(()))).ok()?;
        None
    })
}
