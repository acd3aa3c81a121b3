//! A request to the event loop, and its result.

use raft_api::pb::Reason;
use raft_replica::driver::{Operation, Rejection};
use raft_replica::{Outcome, Refused};
use raft_rpc::server::Responder;
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::{BatchReplies, SharedInspection};
use crate::latency::StdInstant;

/// A client request queued for the event loop.
#[derive(Debug)]
pub(crate) struct QueuedRequest {
    pub(crate) operation: Operation,
    pub(crate) reply_channel: ReplyChannel,
    /// When the request was accepted.
    pub(crate) since: StdInstant,
    /// The stream that the request belongs to. Requests from the same stream stay in order.
    pub(crate) stream: Option<u64>,
    /// The queue capacity held by a batch.
    pub(crate) queue_slots: Option<OwnedSemaphorePermit>,
    /// The closure to run when an [`Operation::Inspect`] completes.
    pub(crate) inspection: Option<SharedInspection>,
    /// Whether the node itself sent the request, for example to check the leases.
    pub(crate) is_internal: bool,
}

/// The receiver of a request's result.
#[derive(Debug)]
pub(crate) enum ReplyChannel {
    /// A task awaiting the result.
    Task(oneshot::Sender<ReplyMessage>),
    /// The connection that received the call.
    Call(Responder<ReplyMessage>),
    /// The stream that received a batch.
    Batch(BatchReplies),
}

/// The result of a request, as it is sent to its receiver.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ReplyMessage {
    pub(crate) result: RequestResult,
    /// When the write was applied. `None` for reads and rejected writes.
    pub(crate) applied: Option<StdInstant>,
}

impl ReplyChannel {
    /// Sends the result, or discards it if the receiver is gone.
    pub(crate) fn send_reply(self, result: RequestResult) {
        self.send(ReplyMessage { result, applied: None });
    }

    /// Like [`ReplyChannel::send_reply`]. For a batch, this completes all pending requests.
    pub(crate) fn send(self, reply: ReplyMessage) {
        match self {
            Self::Task(sender) => drop(sender.send(reply)),
            Self::Call(responder) => responder.tell(reply),
            Self::Batch(mut batch) => batch.complete_remaining(&reply.result),
        }
    }

    /// Whether the receiver has stopped waiting.
    pub(crate) fn is_closed(&self) -> bool {
        match self {
            Self::Task(sender) => sender.is_closed(),
            Self::Call(responder) => responder.is_closed(),
            Self::Batch(batch) => batch.is_closed(),
        }
    }

    /// The number of results that the receiver is still waiting for.
    pub(crate) fn pending_count(&self) -> usize {
        if let Self::Batch(batch) = self { batch.pending_count() } else { 1 }
    }
}

/// The operation types that metrics distinguish.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OperationKind {
    Write,
    Read,
    /// A backup, membership change, leadership transfer or format upgrade.
    Admin,
    /// An internal read, which is excluded from metrics.
    Internal,
}

/// The result of a request. The outcome is never [`Outcome::Refused`].
pub(crate) type RequestResult = Result<Outcome, RequestError>;

/// Why a client request was not served.
///
/// Each layer has its own error type. From the core to the wire:
///
/// | type | what failed | maps to |
/// |---|---|---|
/// | [`raft_core::Refusal`] | a request to the Raft core | [`Refused`] |
/// | [`Rejection`] | admission of a request by the driver | `RequestError` |
/// | [`Refused`] | a request to the replica | [`RequestError::Replica`] |
/// | `GateError` | authorization of a call, before it becomes a request | a gRPC status |
/// | `RbacError` | an RBAC check | a gRPC status, or [`RequestError::Denied`] on a stream |
/// | `RequestError` | a request to this node | a [`raft_api::pb::Refusal`] and a [`Reason`] |
///
/// `ServiceContext::error_header_with_reason` performs the last step. `pb::Refusal` is the error
/// code in the response header, and `Reason` distinguishes causes that share a code, such as an
/// exceeded quota and a full disk. The forwarder wraps both in a `ForwardError`.
///
/// The transport's `PeerStreamError` is unrelated: it rejects a peer's Raft stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RequestError {
    /// An error from the replica, or its equivalent from the server, such as overload.
    Replica(Refused),
    /// The client failed authentication or authorization.
    Denied(Reason, String),
    /// The command or query exceeds the size limit.
    TooLarge { bytes: usize, max: usize },
    /// The node has applied nothing since startup, so it cannot serve reads.
    NoState,
    /// The process is exiting, and the request had no effect.
    Stopping,
}

impl QueuedRequest {
    /// Creates a request with the current time.
    pub(crate) fn new(operation: Operation, reply_channel: ReplyChannel) -> Self {
        Self {
            operation,
            reply_channel,
            since: StdInstant::now(),
            stream: None,
            queue_slots: None,
            inspection: None,
            is_internal: false,
        }
    }
}

impl From<Rejection> for RequestError {
    fn from(rejection: Rejection) -> Self {
        match rejection {
            Rejection::Refused(refused) => Self::Replica(refused),
            Rejection::NoState => Self::NoState,
            Rejection::Stopping => Self::Stopping,
        }
    }
}

impl RequestError {
    pub(crate) const OVERLOADED: Self = Self::Replica(Refused::Overloaded);

    /// The error for an operation that the replica has not completed when the node stops.
    pub(crate) fn if_lost(operation: &Operation) -> Self {
        match operation {
            Operation::Propose(..)
            | Operation::ChangeMembership(_)
            | Operation::Transfer { .. }
            | Operation::Upgrade { .. } => Self::Replica(Refused::OutcomeUnknown),
            Operation::Query { .. }
            | Operation::Inspect(_)
            | Operation::LearnCommit { .. }
            | Operation::AwaitWrite { .. }
            | Operation::BackUp(_) => Self::Stopping,
        }
    }
}
