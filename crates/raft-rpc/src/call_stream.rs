//! Calls that share a stream, and so share frames and system calls.
//!
//! The server answers in the order of the requests, so answers carry no id. No call waits for others:
//! the stream sends all requests that are there when its task runs.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker, ready};

use bytes::Bytes;
use http::uri::PathAndQuery;
use prost::Message;
use tokio::sync::oneshot;
use tonic::{Code, Status};

use crate::client::Channel;
use crate::{BidiStream, Disconnected};

/// Bytes of requests in the stream that the server has no room for. Further requests stay in the
/// queue.
const UNSENT_MAX: usize = 64 << 10;

/// Many answers reach their callers in groups. So the server works on the next requests of one group
/// while the client still works on the answers of the others. Each group costs the server a sync.
const GROUPS: usize = 3;
const GROUP_MIN: usize = 32;

/// Sends calls of one method over a stream, and opens a new stream when it must. It is internal to the
/// project.
#[derive(Debug)]
pub struct CallStream<M> {
    channel: Channel,
    path: PathAndQuery,
    bytes_max: usize,
    current: Mutex<Option<Arc<Queue<M>>>>,
}

/// The answer to a call. Dropping it cancels the call: see [`CallStream::call`].
#[derive(Debug)]
pub struct StreamedCall<M> {
    queue: Arc<Queue<M>>,
    answer: oneshot::Receiver<Result<Bytes, Loss>>,
}

/// Why a call has no answer.
#[derive(Clone, Debug)]
pub enum Loss {
    /// The request was never sent, or the server ended the stream without accepting it.
    NotSent,
    /// The stream broke, or could not be opened.
    Broken(Status),
}

type AnswerSender = oneshot::Sender<Result<Bytes, Loss>>;

/// What the calls share with the task of their stream.
#[derive(Debug)]
struct Queue<M>(Mutex<QueueState<M>>);

#[derive(Debug)]
struct QueueState<M> {
    /// The requests that have not been sent. Each belongs to a caller, so the callers limit their size.
    unsent: VecDeque<(M, AnswerSender)>,
    /// The number of calls whose callers still wait.
    callers: usize,
    /// Whether the stream takes no further calls. It ends with its last caller.
    is_closed: bool,
    task: Option<Waker>,
}

/// The task of a stream.
struct Sender<M> {
    queue: Arc<Queue<M>>,
    /// The channels for the answers to the requests that were sent, in the same order.
    waiting: VecDeque<AnswerSender>,
}

impl<M: Message + 'static> CallStream<M> {
    /// Prepares calls of the streaming method `path`. The limit applies to each answer.
    pub fn new(channel: Channel, path: PathAndQuery, bytes_max: usize) -> Self {
        Self { channel, path, bytes_max, current: Mutex::default() }
    }

    /// Begins a call.
    ///
    /// A cancelled call is not sent any more. If it was sent already, later calls use a new stream, so
    /// they do not wait for its answer. The old stream is reset when no caller is left, and the server
    /// then drops the requests that it has not begun.
    pub fn call(&self, request: M) -> StreamedCall<M> {
        let (sender, answer) = oneshot::channel();
        let mut current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(queue) = &*current
            && let mut state = queue.lock()
            && !state.is_closed
        {
            state.unsent.push_back((request, sender));
            state.callers += 1;
            state.wake();
            return StreamedCall { queue: Arc::clone(queue), answer };
        }
        let unsent = VecDeque::from([(request, sender)]);
        let state = QueueState { unsent, callers: 1, is_closed: false, task: None };
        let queue = Arc::clone(current.insert(Arc::new(Queue(Mutex::new(state)))));
        let task = Sender { queue: Arc::clone(&queue), waiting: VecDeque::new() };
        self.channel.spawn(task.run(self.channel.clone(), self.path.clone(), self.bytes_max));
        StreamedCall { queue, answer }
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

impl<M> Future for StreamedCall<M> {
    type Output = Result<Bytes, Loss>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        // The task answers every request that it has sent.
        Poll::Ready(ready!(Pin::new(&mut self.answer).poll(context)).unwrap_or(Err(Loss::NotSent)))
    }
}

impl<M> Drop for StreamedCall<M> {
    fn drop(&mut self) {
        let mut state = self.queue.lock();
        state.callers -= 1;
        state.is_closed |= !self.answer.is_terminated() && self.answer.is_empty();
        if state.is_over() {
            state.wake();
        }
    }
}

impl<M> Queue<M> {
    fn lock(&self) -> MutexGuard<'_, QueueState<M>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<M> QueueState<M> {
    fn is_over(&self) -> bool {
        self.is_closed && self.callers == 0
    }

    fn wake(&mut self) {
        if let Some(task) = self.task.take() {
            task.wake();
        }
    }
}

impl<M: Message> Sender<M> {
    async fn run(mut self, channel: Channel, path: PathAndQuery, bytes_max: usize) {
        let loss = match channel.open_stream(path, bytes_max).await {
            Ok(mut stream) => poll_fn(|context| self.poll(&mut stream, context)).await,
            Err(status) => {
                let mut state = self.queue.lock();
                state.is_closed = true;
                self.waiting.extend(state.unsent.drain(..).map(|(_, answer)| answer));
                Loss::Broken(status)
            }
        };
        self.end(&loss);
    }

    /// Sends requests and passes on their answers until the stream ends. Returns the outcome of the
    /// requests that have no answer by then.
    fn poll(&mut self, stream: &mut BidiStream, context: &mut Context<'_>) -> Poll<Loss> {
        for _ in 0..(self.waiting.len() / GROUPS).max(GROUP_MIN) {
            let Poll::Ready(message) = stream.poll_message(context) else {
                return self.send(stream, context);
            };
            if let Err(loss) = self.answer(message) {
                return Poll::Ready(loss);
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
            if state.is_over() {
                return Poll::Ready(Loss::Broken(Status::cancelled("no caller is left")));
            }
            while stream.unsent() < UNSENT_MAX
                && let Some((request, answer)) = state.unsent.pop_front()
            {
                if !answer.is_closed() {
                    stream.put(&request);
                    self.waiting.push_back(answer);
                }
            }
            let has_more = !state.unsent.is_empty();
            state.task = Some(context.waker().clone());
            drop(state);
            match stream.poll_flush(context) {
                Poll::Ready(Ok(())) if has_more => (),
                // The server reads no more. Its last message, which `poll_message` returns, says why.
                Poll::Ready(Ok(()) | Err(Disconnected)) | Poll::Pending => return Poll::Pending,
            }
        }
    }

    /// Passes an answer to the call that has waited longest.
    fn answer(&mut self, message: Option<Result<Bytes, Status>>) -> Result<(), Loss> {
        let broken = |why: &str| Loss::Broken(Status::internal(why));
        let message = message.ok_or(Loss::NotSent)?.map_err(|status| match status.code() {
            // One answer is too large. To the other calls, this code would say that they had no effect.
            Code::OutOfRange => broken(status.message()),
            _ => Loss::Broken(status),
        })?;
        let next = self.waiting.pop_front().ok_or_else(|| broken("an answer without a request"))?;
        // A caller that has given up does not receive its answer.
        drop(next.send(Ok(message)));
        Ok(())
    }
}

impl<M> Sender<M> {
    /// Ends all calls. Those in the queue were never sent, and dropping their channels reports this.
    fn end(&mut self, loss: &Loss) {
        let mut state = self.queue.lock();
        state.is_closed = true;
        state.unsent.clear();
        for answer in self.waiting.drain(..) {
            drop(answer.send(Err(loss.clone())));
        }
    }
}

/// A runtime that shuts down drops the task, and a caller may wait in another runtime.
impl<M> Drop for Sender<M> {
    fn drop(&mut self) {
        self.end(&Loss::Broken(Status::cancelled("the task of the stream has ended")));
    }
}
