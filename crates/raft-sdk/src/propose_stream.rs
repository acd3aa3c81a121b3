//! A stream of writes to a node, shared by all operations that use this connection.
//!
//! The node answers in the order of the requests, so answers carry no id. Whether requests without
//! an answer may have been done depends on how the stream ended: see [`Loss`].

use std::collections::VecDeque;
use std::future::poll_fn;
use std::task::{Context, Poll};

use bytes::Bytes;
use prost::Message as _;
use raft_api::pb;
use raft_api::reason::ProposeAnswer;
use raft_rpc::client::Channel;
use raft_rpc::{BidiStream, Disconnected};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tonic::Status;
use tonic::codegen::http::uri::PathAndQuery;

use crate::connect::MESSAGE_BYTES_MAX;

/// Requests that wait in the queue until the stream sends them. If the queue is full, further
/// operations wait.
const QUEUE: usize = 1024;

/// Bytes of requests in the stream that the node has no room for. Further requests stay in the
/// queue.
const UNSENT_MAX: usize = 64 << 10;

const STREAM: PathAndQuery = PathAndQuery::from_static("/raft.v1.ManagementRpc/ProposeStream");

/// A stream of writes to a node. It ends when the last operation drops it.
#[derive(Debug)]
pub(crate) struct ProposeStream {
    requests: mpsc::Sender<PendingWrite>,
    /// The task that sends the requests and reads the answers. It ends when the pipe is dropped.
    _stream: JoinSet<()>,
}

/// A request, and the channel for its answer.
#[derive(Debug)]
struct PendingWrite {
    request: pb::ProposeRequest,
    answer: AnswerSender,
}

type AnswerSender = oneshot::Sender<Result<ProposeAnswer, Loss>>;

/// Why a request has no answer.
#[derive(Clone, Debug)]
pub(crate) enum Loss {
    /// The node did not accept the request, or the client never sent it. The write was not done.
    NotTakenUp,
    /// The stream broke. The write may have been done.
    Broken(Status),
}

/// The requests on both sides of the stream: waiting to be sent, and waiting for an answer.
struct StreamQueues {
    queue: mpsc::Receiver<PendingWrite>,
    /// The channels for the answers to the requests that were sent, in the same order.
    waiting: VecDeque<AnswerSender>,
}

impl ProposeStream {
    /// Opens a stream on this connection.
    pub(crate) fn open(channel: Channel) -> Self {
        let (requests, queue) = mpsc::channel(QUEUE);
        let mut stream = JoinSet::new();
        stream.spawn(async move {
            let mut ends = StreamQueues { queue, waiting: VecDeque::new() };
            let loss = match channel.open_stream(STREAM, MESSAGE_BYTES_MAX).await {
                Ok(mut stream) => poll_fn(|context| ends.poll(&mut stream, context)).await,
                Err(status) => Loss::Broken(status),
            };
            ends.end(&loss);
        });
        Self { requests, _stream: stream }
    }

    /// Whether the stream has ended and accepts no further requests.
    pub(crate) fn has_ended(&self) -> bool {
        self.requests.is_closed()
    }

    /// Sends a write and waits for its answer. The caller limits the wait.
    pub(crate) async fn propose(&self, request: pb::ProposeRequest) -> Result<ProposeAnswer, Loss> {
        let (answer, answered) = oneshot::channel();
        let asked = PendingWrite { request, answer };
        self.requests.send(asked).await.map_err(|_ended| Loss::NotTakenUp)?;
        // The stream's task answers every request that it sent. It drops only the channels of
        // requests that it never sent.
        answered.await.unwrap_or(Err(Loss::NotTakenUp))
    }
}

impl StreamQueues {
    /// Sends requests and forwards their answers until the stream ends. Returns the outcome of the
    /// requests that have no answer by then.
    fn poll(&mut self, stream: &mut BidiStream, context: &mut Context<'_>) -> Poll<Loss> {
        loop {
            while let Poll::Ready(message) = stream.poll_message(context) {
                if let Err(loss) = self.answer(message) {
                    return Poll::Ready(loss);
                }
            }
            let full = self.put(stream, context);
            match stream.poll_flush(context) {
                Poll::Ready(Ok(())) if full => (),
                // The node reads no more. Its last message, which `poll_message` returns, says why.
                Poll::Ready(Ok(()) | Err(Disconnected)) | Poll::Pending => return Poll::Pending,
            }
        }
    }

    /// Forwards an answer to the operation that has waited longest.
    fn answer(&mut self, message: Option<Result<Bytes, Status>>) -> Result<(), Loss> {
        let message = message.ok_or(Loss::NotTakenUp)?.map_err(Loss::Broken)?;
        let broken = |why: &str| Loss::Broken(Status::internal(why));
        let answer = ProposeAnswer::decode(message)
            .map_err(|error| broken(&format!("invalid answer: {error}")))?;
        let next = self.waiting.pop_front().ok_or_else(|| broken("an answer without a request"))?;
        // An operation that has given up does not receive its answer.
        drop(next.send(Ok(answer)));
        Ok(())
    }

    /// Moves requests from the queue to the stream. Returns whether it stopped because enough bytes
    /// wait to be sent.
    fn put(&mut self, stream: &mut BidiStream, context: &mut Context<'_>) -> bool {
        while stream.unsent() < UNSENT_MAX {
            let Poll::Ready(Some(PendingWrite { request, answer })) = self.queue.poll_recv(context)
            else {
                return false;
            };
            // Skip a request whose time limit has passed.
            if !answer.is_closed() {
                stream.put(&request);
                self.waiting.push_back(answer);
            }
        }
        true
    }

    /// Ends all requests. Those in the queue were never sent. Dropping their channels reports this.
    fn end(mut self, loss: &Loss) {
        self.queue.close();
        for answer in self.waiting {
            drop(answer.send(Err(loss.clone())));
        }
    }
}
