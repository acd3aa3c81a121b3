//! Request pipelining: calls share a stream, and therefore frames and system calls.
//!
//! The server responds in request order, so responses carry no ID. Requests are never held back to
//! fill a batch: the stream's task sends all queued requests whenever it runs. A single timer in
//! this task handles all deadlines.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker, ready};

use bytes::Bytes;
use http::uri::PathAndQuery;
use prost::Message;
use tokio::runtime::{self, Handle};
use tokio::sync::oneshot::{self, error::TryRecvError};
use tokio::time::{Instant, Sleep, sleep_until, timeout_at};
use tonic::{Code, Status};

use crate::client::Channel;
use crate::{BidiStream, Disconnected};

/// The limit on request bytes blocked by flow control. Additional requests stay in the queue.
const UNSENT_BYTES_MAX: usize = 64 << 10;

/// When many responses arrive together, the task delivers them in groups. The server can then
/// process one group's next requests while the client is still handling the other responses. Each
/// group costs the server an fsync.
const DELIVERY_GROUPS: usize = 3;
const GROUP_SIZE_MIN: usize = 64;

/// Pipelines calls to one method over a stream, and reopens the stream when needed.
#[derive(Debug)]
pub struct CallStream<M> {
    channel: Channel,
    path: PathAndQuery,
    bytes_max: usize,
    current: Mutex<Option<Arc<Queue<M>>>>,
}

/// A pending response. Dropping it cancels the call: see [`CallStream::call`].
#[derive(Debug)]
pub struct StreamedCall<M> {
    queue: Arc<Queue<M>>,
    receiver: oneshot::Receiver<CallEvent>,
}

/// Why a call received no response.
#[derive(Clone, Debug)]
pub enum Loss {
    /// The request was never sent, or the server closed the stream without accepting it.
    NotSent,
    /// The stream broke, or could not be opened.
    Broken(Status),
}

/// A notification from the stream's task to a caller.
#[derive(Debug)]
enum CallEvent {
    Response(Result<Bytes, Loss>),
    /// The deadline has passed. The response will arrive on this channel.
    TimedOut(oneshot::Receiver<CallEvent>),
}

/// The stream task's handle to a call.
#[derive(Debug)]
struct Caller {
    sender: oneshot::Sender<CallEvent>,
    deadline: Option<Instant>,
}

/// State shared between the calls and their stream's task.
#[derive(Debug)]
struct Queue<M> {
    state: Mutex<QueueState<M>>,
    /// The runtime of the task.
    runtime: runtime::Id,
}

#[derive(Debug)]
struct QueueState<M> {
    /// The requests that have not been sent. The queue has no limit of its own: each caller adds
    /// only one request.
    unsent: VecDeque<(M, Caller)>,
    /// A lower bound on the deadlines of all calls.
    earliest_deadline: Option<Instant>,
    /// The number of callers still waiting.
    callers: usize,
    /// Whether the stream is closed to new calls. Its task then exits once no caller is waiting.
    is_closed: bool,
    task: Option<Waker>,
}

/// The task of a stream.
struct StreamTask<M> {
    queue: Arc<Queue<M>>,
    /// The callers of in-flight requests, in request order.
    in_flight: VecDeque<Caller>,
    /// Fires at [`QueueState::earliest_deadline`].
    timer: Pin<Box<Sleep>>,
}

impl<M: Message + 'static> CallStream<M> {
    /// Creates a call stream for the streaming method `path`. The limit applies to each response.
    pub fn new(channel: Channel, path: PathAndQuery, bytes_max: usize) -> Self {
        Self { channel, path, bytes_max, current: Mutex::default() }
    }

    /// Starts a call.
    ///
    /// A call that is cancelled while queued is never sent. If it was already sent, later calls use
    /// a new stream to avoid head-of-line blocking. The old stream is reset once no caller is left,
    /// and the server then drops the requests that it has not started.
    pub fn call(&self, request: M) -> StreamedCall<M> {
        self.start(request, None)
    }

    /// Makes a call and waits for its response until `deadline`. On timeout, returns the still
    /// pending call as the error.
    pub async fn call_until(
        &self,
        request: M,
        deadline: Instant,
    ) -> Result<Result<Bytes, Loss>, StreamedCall<M>> {
        let mut call = self.start(request, Some(deadline));
        let response = if call.queue.runtime == Handle::current().id() {
            poll_fn(|context| call.poll_event(context)).await
        } else {
            // The stream's timer belongs to another runtime, which may not be running.
            Box::pin(timeout_at(deadline, &mut call)).await.ok()
        };
        response.ok_or(call)
    }

    fn start(&self, request: M, deadline: Option<Instant>) -> StreamedCall<M> {
        let (sender, receiver) = oneshot::channel();
        let caller = Caller { sender, deadline };
        let mut current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(queue) = &*current
            && let mut state = queue.lock()
            && !state.is_closed
        {
            state.unsent.push_back((request, caller));
            state.earliest_deadline = state.earliest_deadline.into_iter().chain(deadline).min();
            state.callers += 1;
            state.wake();
            return StreamedCall { queue: Arc::clone(queue), receiver };
        }

        let state = QueueState {
            unsent: VecDeque::from([(request, caller)]),
            earliest_deadline: deadline,
            callers: 1,
            is_closed: false,
            task: None,
        };
        let queue = Arc::new(Queue { state: Mutex::new(state), runtime: Handle::current().id() });
        *current = Some(Arc::clone(&queue));
        let timer = Box::pin(sleep_until(Instant::now()));
        let task = StreamTask { queue: Arc::clone(&queue), in_flight: VecDeque::new(), timer };
        self.channel.spawn(task.run(self.channel.clone(), self.path.clone(), self.bytes_max));
        StreamedCall { queue, receiver }
    }
}

impl<M> Drop for CallStream<M> {
    fn drop(&mut self) {
        if let Some(queue) = self.current.get_mut().unwrap_or_else(PoisonError::into_inner) {
            let mut state = queue.lock();
            state.is_closed = true;
            state.wake();
        }
    }
}

impl<M> StreamedCall<M> {
    /// Returns the response, or `None` when the deadline has passed.
    fn poll_event(&mut self, context: &mut Context<'_>) -> Poll<Option<Result<Bytes, Loss>>> {
        Poll::Ready(match ready!(Pin::new(&mut self.receiver).poll(context)) {
            Ok(CallEvent::Response(response)) => Some(response),
            Ok(CallEvent::TimedOut(next)) => {
                self.receiver = next;
                None
            }
            // The task reports an outcome for every request that it has sent, so a dropped sender
            // means that this one was never sent.
            Err(_dropped) => Some(Err(Loss::NotSent)),
        })
    }
}

impl<M> Future for StreamedCall<M> {
    type Output = Result<Bytes, Loss>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        loop {
            if let Some(response) = ready!(self.poll_event(context)) {
                return Poll::Ready(response);
            }
        }
    }
}

impl<M> Drop for StreamedCall<M> {
    fn drop(&mut self) {
        let is_pending = matches!(
            self.receiver.try_recv(),
            Ok(CallEvent::TimedOut(_)) | Err(TryRecvError::Empty)
        );
        let mut state = self.queue.lock();
        state.callers -= 1;
        // Later calls must not wait behind a cancelled call, so they get a new stream.
        if is_pending {
            state.is_closed = true;
        }
        if state.is_finished() {
            state.wake();
        }
    }
}

impl Caller {
    fn deliver(self, response: Result<Bytes, Loss>) {
        // A caller that has given up does not receive its response.
        drop(self.sender.send(CallEvent::Response(response)));
    }

    /// Notifies the caller if its deadline has passed. Otherwise returns the deadline.
    fn check_deadline(&mut self, now: Instant) -> Option<Instant> {
        if self.deadline.take_if(|deadline| *deadline <= now).is_some() {
            let (sender, next) = oneshot::channel();
            drop(std::mem::replace(&mut self.sender, sender).send(CallEvent::TimedOut(next)));
        }
        self.deadline
    }
}

impl<M> Queue<M> {
    fn lock(&self) -> MutexGuard<'_, QueueState<M>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<M> QueueState<M> {
    fn is_finished(&self) -> bool {
        self.is_closed && self.callers == 0
    }

    fn wake(&mut self) {
        if let Some(task) = self.task.take() {
            task.wake();
        }
    }
}

impl<M: Message> StreamTask<M> {
    async fn run(mut self, channel: Channel, path: PathAndQuery, bytes_max: usize) {
        let mut opening = pin!(channel.open_stream(path, bytes_max));
        let opened = poll_fn(|context| {
            self.check_deadlines(context);
            opening.as_mut().poll(context)
        });
        let error = match opened.await {
            Ok(mut stream) => poll_fn(|context| self.poll(&mut stream, context)).await,
            Err(status) => {
                let mut state = self.queue.lock();
                state.is_closed = true;
                self.in_flight.extend(state.unsent.drain(..).map(|(_, caller)| caller));
                Loss::Broken(status)
            }
        };
        self.fail_all(&error);
    }

    /// Notifies the callers whose deadlines have passed. The task wakes at the next deadline, and
    /// at the next call.
    fn check_deadlines(&mut self, context: &mut Context<'_>) {
        let mut state = self.queue.lock();
        state.task = Some(context.waker().clone());
        while let Some(deadline) = state.earliest_deadline {
            if self.timer.deadline() != deadline {
                self.timer.as_mut().reset(deadline);
            }
            if self.timer.as_mut().poll(context).is_pending() {
                return;
            }
            let now = Instant::now();
            let unsent = state.unsent.iter_mut().map(|(_, caller)| caller);
            let callers = unsent.chain(&mut self.in_flight);
            state.earliest_deadline = callers.filter_map(|caller| caller.check_deadline(now)).min();
        }
    }

    /// Sends requests and delivers responses until the stream closes. Returns the outcome for
    /// requests that are still in flight.
    fn poll(&mut self, stream: &mut BidiStream, context: &mut Context<'_>) -> Poll<Loss> {
        self.check_deadlines(context);
        for _ in 0..(self.in_flight.len() / DELIVERY_GROUPS).max(GROUP_SIZE_MIN) {
            let Poll::Ready(message) = stream.poll_message(context) else {
                return self.send(stream, context);
            };
            if let Err(error) = self.deliver(message) {
                return Poll::Ready(error);
            }
        }
        // The task runs again after the callers that it has woken.
        context.waker().wake_by_ref();
        self.send(stream, context)
    }

    /// Sends the queued requests. Ready when no caller is left.
    fn send(&mut self, stream: &mut BidiStream, context: &mut Context<'_>) -> Poll<Loss> {
        loop {
            let mut state = self.queue.lock();
            if state.is_finished() {
                return Poll::Ready(Loss::Broken(Status::cancelled("no caller is left")));
            }
            while stream.unsent() < UNSENT_BYTES_MAX
                && let Some((request, caller)) = state.unsent.pop_front()
            {
                if !caller.sender.is_closed() {
                    stream.put(&request);
                    self.in_flight.push_back(caller);
                }
            }
            let has_more = !state.unsent.is_empty();
            drop(state);
            match stream.poll_flush(context) {
                Poll::Ready(Ok(())) if has_more => (),
                // After `Disconnected`, `poll_message` returns the server's reason.
                Poll::Ready(Ok(()) | Err(Disconnected)) | Poll::Pending => return Poll::Pending,
            }
        }
    }

    /// Delivers a response to the oldest in-flight call.
    fn deliver(&mut self, message: Option<Result<Bytes, Status>>) -> Result<(), Loss> {
        let broken = |reason: &str| Loss::Broken(Status::internal(reason));
        let message = message.ok_or(Loss::NotSent)?.map_err(|status| match status.code() {
            // One response or request has exceeded a limit. All in-flight calls receive this error,
            // and these codes would wrongly imply that each of them was rejected.
            Code::OutOfRange | Code::ResourceExhausted => broken(status.message()),
            _ => Loss::Broken(status),
        })?;
        let next = self
            .in_flight
            .pop_front()
            .ok_or_else(|| broken("received a response without a request"))?;
        next.deliver(Ok(message));
        Ok(())
    }
}

impl<M> StreamTask<M> {
    /// Fails all in-flight calls with `error`. Queued calls are simply dropped, which their callers
    /// see as [`Loss::NotSent`].
    fn fail_all(&mut self, error: &Loss) {
        let mut state = self.queue.lock();
        state.is_closed = true;
        state.unsent.clear();
        for caller in self.in_flight.drain(..) {
            caller.deliver(Err(error.clone()));
        }
    }
}

/// Fails the remaining calls if runtime shutdown drops the task, because their callers may still be
/// waiting on another runtime.
impl<M> Drop for StreamTask<M> {
    fn drop(&mut self) {
        self.fail_all(&Loss::Broken(Status::cancelled("the stream's task has terminated")));
    }
}
