//! Serves a stream of writes. The answers have the order of the writes.
//!
//! The same task reads the requests and sends the answers. So if a client does not read its
//! answers, the task soon stops reading its requests.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, ready};

use prost::Message as _;
use raft_api::pb;
use raft_replica::{Owner, Refused};
use raft_rpc::{BidiStream, Disconnected};
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};
use tonic::{Code, Status};

use super::{ServiceContext, command};
use crate::handle::{Pending, Rejection, RequestResult};

/// The maximum number of writes of a stream that are in flight. At this limit, the task reads no
/// further requests. One session may have the same number of writes in flight.
const IN_FLIGHT_MAX: usize = 4096;

/// The number of rounds in one poll of the task. If all writes of a client are refused immediately,
/// the task could otherwise run forever.
const ROUNDS_MAX: usize = 4;

/// The maximum size of the answers that the client has not read. At this limit, the task sends no
/// further answers, and soon reads no further requests.
const UNSENT_MAX: usize = 64 << 10;

/// A stream of writes and its answers.
pub(crate) struct Proposals {
    context: ServiceContext,
    /// The owner of the client's sessions.
    client: Owner,
    /// The number of the stream.
    id: u64,
    stream: BidiStream,
    /// Whether the task has stopped reading requests.
    read_all: bool,
    /// A request that was read when the queue of the driver had no space for it.
    held: Option<pb::ProposeRequest>,
    /// The writes that were accepted and not answered, in the order of their arrival.
    in_flight: VecDeque<Write>,
    /// The error that ended the requests. `None` if they ended normally.
    broken: Option<Status>,
    stop: Pin<Box<WaitForCancellationFutureOwned>>,
}

/// An unanswered write.
enum Write {
    InFlight(Pending),
    /// The write was refused before it reached the replica.
    Rejection(Rejection),
}

impl Proposals {
    pub(super) fn new(
        context: ServiceContext,
        client: Owner,
        stream: BidiStream,
        stop: CancellationToken,
    ) -> Self {
        /// The number of streams so far.
        static STREAMS: AtomicU64 = AtomicU64::new(0);
        Self {
            context,
            client,
            id: STREAMS.fetch_add(1, Ordering::Relaxed),
            stream,
            read_all: false,
            held: None,
            in_flight: VecDeque::new(),
            broken: None,
            stop: Box::pin(stop.cancelled_owned()),
        }
    }

    /// Serves the stream until it ends.
    pub(super) async fn serve(mut self) {
        if let Ok(ended) = poll_fn(|context| self.poll(context)).await {
            self.stream.finish(ended).await;
        }
    }

    /// Reads and answers as much as possible. The result is ready when the stream must end, and
    /// contains the final status.
    fn poll(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Result<Result<(), Status>, Disconnected>> {
        for _ in 0..ROUNDS_MAX {
            // Answers come first, because they make space for further requests.
            let answered = match self.answer(context) {
                Ok(answered) => answered,
                Err(ended) => return Poll::Ready(Ok(ended)),
            };
            if let Poll::Ready(Err(gone)) = self.stream.poll_flush(context) {
                return Poll::Ready(Err(gone));
            }
            let before = (self.in_flight.len(), self.read_all);
            self.accept_requests(context);
            if !answered && before == (self.in_flight.len(), self.read_all) {
                return Poll::Pending;
            }
        }
        // Lets other tasks run before the next round.
        let _pending = pin!(tokio::task::yield_now()).poll(context);
        Poll::Pending
    }

    /// Answers completed writes as long as the client has space for answers. Returns whether it
    /// answered any. The error contains the final status of a stream that must end.
    fn answer(&mut self, context: &mut Context<'_>) -> Result<bool, Result<(), Status>> {
        let mut any = false;
        while self.stream.unsent() < UNSENT_MAX
            && let Poll::Ready(first) = self.poll_first(context)
        {
            let Some(ended) = first else {
                let over = self.read_all.then(|| self.broken.take().map_or(Ok(()), Err));
                return over.map_or(Ok(any), Err);
            };
            if leads_no_longer(&ended) {
                self.read_no_more();
            }
            self.stream.put(&self.context.proposed(ended).map_err(Err)?);
            any = true;
        }
        Ok(any)
    }

    /// Returns the result of the first write, or `None` if there are no writes.
    fn poll_first(&mut self, context: &mut Context<'_>) -> Poll<Option<RequestResult>> {
        let ended = match self.in_flight.front_mut() {
            None => return Poll::Ready(None),
            Some(Write::InFlight(pending)) => ready!(Pin::new(pending).poll(context)),
            Some(Write::Rejection(rejection)) => Err(rejection.clone()),
        };
        self.in_flight.pop_front();
        Poll::Ready(Some(ended))
    }

    /// Reads requests and passes them to the replica.
    fn accept_requests(&mut self, context: &mut Context<'_>) {
        if self.stop.as_mut().poll(context).is_ready() {
            self.read_no_more();
        }
        while self.in_flight.len() < IN_FLIGHT_MAX {
            let Some(request) = self.next_request(context) else { return };
            // The earlier writes of this stream free space when they complete, and wake this task.
            if !self.in_flight.is_empty() && !self.context.handle.has_room_for(request.data.len()) {
                self.held = Some(request);
                return;
            }
            let pb::ProposeRequest { data, session } = request;
            let submit =
                |kind| self.context.handle.submit(kind, self.client.clone(), Some(self.id));
            let pending = command(data, session).and_then(submit);
            self.in_flight.push_back(pending.map_or_else(Write::Rejection, Write::InFlight));
        }
    }

    fn next_request(&mut self, context: &mut Context<'_>) -> Option<pb::ProposeRequest> {
        if let Some(request) = self.held.take() {
            return Some(request);
        }
        if self.read_all {
            return None;
        }
        let message = match self.stream.poll_message(context) {
            Poll::Pending => return None,
            Poll::Ready(message) => message.map(|message| {
                pb::ProposeRequest::decode(message?)
                    .map_err(|error| Status::internal(error.to_string()))
            }),
        };
        match message {
            Some(Ok(request)) => return Some(request),
            // An error status would end the stream, and the outcome of the earlier writes would be unknown.
            Some(Err(status)) if status.code() == Code::PermissionDenied => {
                let denied = Rejection::Denied(status.message().to_owned());
                self.in_flight.push_back(Write::Rejection(denied));
                return None;
            }
            Some(Err(status)) => self.broken = Some(status),
            None => (),
        }
        self.read_all = true;
        None
    }

    fn read_no_more(&mut self) {
        self.read_all = true;
        self.held = None;
    }
}

/// Whether this node will also refuse all later writes.
fn leads_no_longer(ended: &RequestResult) -> bool {
    let Err(rejection) = ended else { return false };
    match rejection {
        Rejection::Stopping => true,
        Rejection::Replica(why) => {
            matches!(why, Refused::NotLeader { .. } | Refused::OutcomeUnknown)
        }
        Rejection::Denied(_) | Rejection::TooLarge { .. } | Rejection::NoState => false,
    }
}
