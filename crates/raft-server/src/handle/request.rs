//! A request to the driver, and its result.

use std::time::Duration;

use bytes::Bytes;
use raft_api::reason::Reason;
use raft_core::{Index, MembershipChange, NodeId, Term};
use raft_replica::{Backup, Consistency, Outcome, Owner, Refused, RequestKind};
use raft_rpc::server::Responder;
use smallvec::{SmallVec, smallvec};
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::{BatchReplies, SharedInspection, cost};
use crate::latency::StdInstant;

/// How long the leader may delay a write if the sender sets no limit.
///
/// The first attempt in raft-sdk has a slightly longer timeout, so the client learns that the write
/// failed, and retries until its deadline.
pub(crate) const DELAY_MAX_DEFAULT: Duration = Duration::from_millis(800);

/// A client request queued for the driver.
#[derive(Debug)]
pub(crate) struct ClientRequest {
    pub(crate) operation: Operation,
    pub(crate) reply_channel: ReplyChannel,
    /// When the request was accepted.
    pub(crate) since: StdInstant,
    /// The stream that the request belongs to. Requests from the same stream stay in order.
    pub(crate) stream: Option<u64>,
    /// The queue capacity held by a batch.
    pub(crate) _queue_slots: Option<OwnedSemaphorePermit>,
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

/// The operation that a client requests.
#[derive(Debug)]
pub(crate) enum Operation {
    /// Appends entries to the log: a single write, or a batch of small writes.
    Propose(Writes),
    /// Reads the state machine: with a single query, or with a batch of small queries.
    Query { queries: SmallVec<[Bytes; 1]>, consistency: Consistency },
    /// Runs a function on the key-value store. Even a stale inspection never sees the empty store
    /// that stands in while a snapshot is loaded.
    Inspect { inspection: SharedInspection, consistency: Consistency, kind: OperationKind },
    /// Applies the locally available entries up to `index`, which the leader of `term` has reported
    /// as committed.
    LearnCommit { index: Index, term: Term },
    /// Changes the membership. The driver sets the token.
    ChangeMembership(Box<MembershipChange>),
    /// Transfers leadership.
    Transfer { to: Option<NodeId> },
    /// Raises the format version to the highest that this binary supports.
    Upgrade,
    /// Provides a snapshot for a backup.
    BackUp(Backup),
}

/// A proposal, and the client that sent it.
#[derive(Debug)]
pub(crate) struct Write {
    pub(crate) client: Owner,
    pub(crate) kind: RequestKind,
    /// How long the leader may delay the write before rejecting it as overloaded.
    pub(crate) delay_max: Duration,
}

pub(crate) type Writes = SmallVec<[Write; 1]>;

impl Write {
    /// Creates a write with the default delay limit.
    pub(crate) fn new(kind: RequestKind, client: Owner) -> Self {
        Self { client, kind, delay_max: DELAY_MAX_DEFAULT }
    }

    /// The command, unless the write opens a session.
    pub(crate) fn command(&self) -> Option<&Bytes> {
        match &self.kind {
            RequestKind::Command { command, .. } => Some(command),
            RequestKind::OpenSession => None,
        }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.command().map_or(0, Bytes::len)
    }
}

impl From<Write> for Operation {
    fn from(write: Write) -> Self {
        Self::Propose(smallvec![write])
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

impl ClientRequest {
    /// Creates a request with the current time.
    pub(crate) fn new(operation: Operation, reply_channel: ReplyChannel) -> Self {
        Self {
            operation,
            reply_channel,
            since: StdInstant::now(),
            stream: None,
            _queue_slots: None,
        }
    }

    /// The request's memory cost.
    pub(crate) fn memory(&self) -> usize {
        let (memory, _is_small) = cost(self.reply_channel.pending_count(), self.operation.bytes());
        memory
    }
}

impl Operation {
    /// A single write with the default delay limit.
    #[cfg(test)]
    pub(crate) fn write(kind: RequestKind, client: Owner) -> Self {
        Write::new(kind, client).into()
    }

    /// A single read.
    pub(crate) fn query(query: Bytes, consistency: Consistency) -> Self {
        Self::Query { queries: smallvec![query], consistency }
    }

    /// How long the leader may delay the operation. The writes of a batch stay together.
    pub(crate) fn delay_max(&self) -> Duration {
        let Self::Propose(writes) = self else { return Duration::ZERO };
        writes.iter().map(|write| write.delay_max).min().unwrap_or_default()
    }

    /// Whether the operation needs a leader, on this node or on another node.
    pub(crate) fn needs_leader(&self) -> bool {
        match self {
            Self::Propose(..)
            | Self::ChangeMembership(_)
            | Self::Transfer { .. }
            | Self::Upgrade
            | Self::BackUp(_) => true,
            Self::LearnCommit { .. } => false,
            Self::Query { consistency, .. } | Self::Inspect { consistency, .. } => {
                *consistency == Consistency::Linearizable
            }
        }
    }

    pub(crate) fn kind(&self) -> OperationKind {
        match self {
            Self::Propose(..) => OperationKind::Write,
            Self::Query { .. } => OperationKind::Read,
            Self::Inspect { kind, .. } => *kind,
            Self::LearnCommit { .. } => OperationKind::Internal,
            Self::ChangeMembership(_) | Self::Transfer { .. } | Self::Upgrade | Self::BackUp(_) => {
                OperationKind::Admin
            }
        }
    }

    /// The size of the command or query in bytes.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Self::Propose(writes) => writes.iter().map(Write::bytes).sum(),
            Self::Query { queries, .. } => queries.iter().map(Bytes::len).sum(),
            Self::Inspect { .. }
            | Self::LearnCommit { .. }
            | Self::ChangeMembership(_)
            | Self::Transfer { .. }
            | Self::Upgrade
            | Self::BackUp(_) => 0,
        }
    }
}
