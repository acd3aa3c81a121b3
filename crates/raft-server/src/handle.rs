//! The actor handle through which the services reach the event loop, with admission control.
//!
//! Connections run in many tasks, but only the event loop may access the replica. A service
//! therefore sends its request through a [`Handle`], along with a reply channel. The handle also
//! sheds load when the node is at capacity.
//!
//! # Invariants
//!
//! * Every read and write holds a memory permit from arrival to response. If no permit is available
//!   or the channel is full, it is rejected as overloaded and has no effect.
//! * Small requests have a reserved budget, so large requests cannot starve them.
//! * A client stream submits its requests in batches, which stay in order.
//! * If the event loop exits before responding to a write, the outcome is unknown, never failed.

mod batch;
mod inspections;
mod request;
mod responses;

use std::any::Any;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use futures_util::{TryFutureExt as _, future};
use raft_core::{Index, MembershipChange, Node, NodeId, RoleName, Term};
use raft_replica::driver::REQUEST_OVERHEAD_BYTES;
pub(crate) use raft_replica::driver::{
    DELAY_MAX_DEFAULT, Operation, SMALL_REQUEST_BYTES_MAX, Write,
};
use raft_replica::{Backup, Consistency, LEVEL_MAX, Refused, Status};
use raft_rpc::server::Responder;
use raft_rpc::{Limit, LimitedSemaphore};
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot, watch};

pub(crate) use self::batch::{BatchReplies, StreamResults};
pub(crate) use self::inspections::{SharedInspection, StoreSignals};
pub(crate) use self::request::{
    OperationKind, QueuedRequest, ReplyChannel, ReplyMessage, RequestError, RequestResult,
};
pub(crate) use self::responses::ResponseCounters;
use crate::latency::WriteLatency;

/// Passes requests from the services to the event loop. It is cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Handle {
    requests: mpsc::Sender<QueuedRequest>,
    queries: mpsc::Sender<LoopQuery>,
    view: watch::Receiver<NodeView>,
    signals: Arc<StoreSignals>,
    /// The memory budget for in-flight commands and queries.
    bytes: Arc<LimitedSemaphore>,
    /// The reserve for small requests, used once `bytes` is exhausted.
    small_bytes: Arc<LimitedSemaphore>,
    /// Bounds the batched requests that have not yet reached the replica, just as the channel
    /// bounds other requests.
    batched: Arc<Semaphore>,
    command_bytes_max: usize,
    stages: Arc<WriteLatency>,
    responses: Arc<ResponseCounters>,
}

/// A future that resolves to the result of an in-flight request.
#[derive(Debug)]
pub(crate) struct Pending {
    receiver: oneshot::Receiver<ReplyMessage>,
    /// The error to return if the event loop exits without responding.
    error_if_lost: RequestError,
    stages: Arc<WriteLatency>,
    responses: Arc<ResponseCounters>,
    kind: OperationKind,
    _permit: OwnedSemaphorePermit,
}

/// A request that the event loop serves at the end of a turn, regardless of the node's role.
pub(crate) enum LoopQuery {
    /// Requests the node's status, and the state machine digest at the same index.
    Status(oneshot::Sender<(Status, Option<u64>)>),
    /// Requests the trace. With `all`, the node records every append and heartbeat from now on.
    Trace { all: bool, reply: oneshot::Sender<raft_api::pb::GetMessageTraceResponse> },
    /// Keeps log time this many milliseconds ahead of the wall clock. Only used by tests.
    TimeOffset(u64, oneshot::Sender<()>),
    /// Reads the state machine. While a snapshot is being installed, the event loop drops the
    /// closure without calling it.
    Machine(MachineReader),
}

/// Called with the applied index and the state machine.
type MachineReader = Box<dyn FnOnce(Index, &dyn Any) + Send>;

/// This node's view of the leader and the membership.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "the conditions overlap")]
pub(crate) struct NodeView {
    pub(crate) role: RoleName,
    pub(crate) term: Term,
    pub(crate) leader: Option<NodeId>,
    /// Whether this node belongs to the cluster.
    pub(crate) is_member: bool,
    /// Whether this node is listed as a member, but does not have that member's data directory.
    pub(crate) has_lost_data: bool,
    /// Whether this node was added, but its log does not reach that entry yet.
    pub(crate) is_joining: bool,
    /// Whether this node was a member and no longer is.
    pub(crate) removed: bool,
    /// The log index of the active configuration.
    pub(crate) members_as_of: Index,
}

/// The event loop's ends of the channels to a [`Handle`].
#[derive(Debug)]
pub(crate) struct LoopChannels {
    pub(crate) requests: mpsc::Receiver<QueuedRequest>,
    pub(crate) queries: mpsc::Receiver<LoopQuery>,
    pub(crate) view: watch::Sender<NodeView>,
    pub(crate) signals: Arc<StoreSignals>,
}

/// The capacity of the request channel. When it is full, requests are rejected as overloaded.
const REQUESTS_MAX: usize = 8192;

/// The capacity of the query channel. When it is full, senders wait.
const QUERIES_MAX: usize = 64;

/// The maximum memory budget for in-flight requests. When it is exhausted, requests are rejected as
/// overloaded.
const BYTES_MAX: usize = 240 << 20;

/// Additional memory reserved for small requests, so that large ones cannot starve them.
const SMALL_RESERVE_BYTES_MAX: usize = 16 << 20;

impl NodeView {
    /// Creates the view of this node.
    pub(crate) fn from_node(node: &Node) -> Self {
        let view = Self {
            role: node.role(),
            term: node.term(),
            leader: node.leader(),
            removed: false,
            is_member: false,
            is_joining: false,
            has_lost_data: false,
            members_as_of: Index(0),
        };
        view.with_membership(node)
    }

    /// Updates the membership fields.
    pub(crate) fn with_membership(self, node: &Node) -> Self {
        let members = node.membership();
        // After a restart, a node no longer knows that its removal was committed.
        let is_unlisted = !members.is_empty() && !members.contains(node.id());
        let members_as_of = node.membership_as_of().index;
        let is_joining = node.is_joining();
        let removed = (is_unlisted && !is_joining) || node.is_removed();
        let is_member = !removed && members.contains(node.id());
        // Only voters count here. A newly added learner has yet to hear from the leader that the
        // configuration refers to its data directory.
        let is_replacement = !node.is_own_member() && members.is_voter(node.id());
        let has_lost_data = is_member && (is_replacement || node.has_lost_entries());
        Self { is_member, has_lost_data, is_joining, removed, members_as_of, ..self }
    }
}

impl Future for Pending {
    type Output = RequestResult;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<RequestResult> {
        let result = match ready!(Pin::new(&mut self.receiver).poll(context)) {
            Ok(ReplyMessage { result, applied }) => {
                if let Some(applied) = applied {
                    self.stages.reply.record(applied.elapsed());
                }
                result
            }
            Err(_closed) => Err(self.error_if_lost.clone()),
        };
        self.responses.count(self.kind, result.as_ref().err());
        Poll::Ready(result)
    }
}

impl Handle {
    /// Creates a handle and the event loop's ends of its channels. Requests may use `memory` bytes,
    /// and half as much again is reserved for small ones.
    pub(crate) fn new(
        view: NodeView,
        command_bytes_max: usize,
        memory: &Limit,
        stages: Arc<WriteLatency>,
    ) -> (Self, LoopChannels) {
        let (requests, requests_receiver) = mpsc::channel(REQUESTS_MAX);
        let (queries, queries_receiver) = mpsc::channel(QUERIES_MAX);
        let signals = Arc::new(StoreSignals::new(view));
        let (view_sender, view) = watch::channel(view);
        // A single request must always fit.
        let request_max = command_bytes_max.saturating_add(REQUEST_OVERHEAD_BYTES);
        let bytes_max = memory.map(move |bytes| bytes.clamp(request_max, BYTES_MAX));
        let small_max = memory.map(|bytes| SMALL_RESERVE_BYTES_MAX.min(bytes / 2));
        let handle = Self {
            requests,
            queries,
            view,
            signals: Arc::clone(&signals),
            bytes: Arc::new(LimitedSemaphore::new(bytes_max)),
            small_bytes: Arc::new(LimitedSemaphore::new(small_max)),
            batched: Arc::new(Semaphore::new(REQUESTS_MAX)),
            command_bytes_max,
            stages,
            responses: Arc::default(),
        };
        let channels = LoopChannels {
            requests: requests_receiver,
            queries: queries_receiver,
            view: view_sender,
            signals,
        };
        (handle, channels)
    }

    /// Submits a write immediately, and returns the future of its result.
    pub(crate) fn propose(&self, write: Write) -> impl Future<Output = RequestResult> {
        future::ready(self.send(write.into(), OperationKind::Write)).try_flatten()
    }

    /// Submits a batch to the event loop, or rejects it. Batches from the same stream stay in
    /// order. Dropping the returned permit releases the batch's memory.
    pub(crate) fn submit(
        &self,
        batch: Result<Operation, RequestError>,
        replies: BatchReplies,
        stream: u64,
    ) -> Option<OwnedSemaphorePermit> {
        let queue_slots = try_acquire(&self.batched, replies.pending_count());
        let reply_channel = ReplyChannel::Batch(replies);
        let enqueued = match batch {
            Ok(batch) if queue_slots.is_some() => {
                let request = QueuedRequest::new(batch, reply_channel);
                self.enqueue(QueuedRequest { stream: Some(stream), queue_slots, ..request })
            }
            Ok(_) => Err((RequestError::Replica(Refused::Overloaded), reply_channel)),
            Err(error) => Err((error, reply_channel)),
        };
        enqueued.map_err(|(error, reply_channel)| reply_channel.send_reply(Err(error))).ok()
    }

    /// Whether there is currently capacity for a batch of this many requests and bytes.
    pub(crate) fn has_capacity_for(&self, count: usize, bytes: usize) -> bool {
        let (cost, is_small) = cost(count, bytes);
        let fits = |bytes: &LimitedSemaphore| cost <= bytes.current().available_permits();
        let has_bytes = fits(&self.bytes) || (is_small && fits(&self.small_bytes));
        self.requests.capacity() > 0 && count <= self.batched.available_permits() && has_bytes
    }

    /// The memory budget for in-flight requests.
    pub(crate) fn bytes_max(&self) -> Limit {
        let bytes = Arc::clone(&self.bytes);
        let small = Arc::clone(&self.small_bytes);
        Limit::new(move || bytes.max() + small.max())
    }

    /// The share of [`Handle::bytes_max`] reserved for small requests.
    pub(crate) fn small_bytes_max(&self) -> usize {
        self.small_bytes.max()
    }

    /// The memory used by in-flight requests.
    pub(crate) fn inflight_bytes(&self) -> usize {
        self.bytes.held() + self.small_bytes.held()
    }

    /// Reads the state machine.
    pub(crate) async fn query(&self, query: Bytes, consistency: Consistency) -> RequestResult {
        self.send(Operation::query(query, consistency), OperationKind::Read)?.await
    }

    /// Runs a read-only closure against the key-value store, on the event loop's task.
    pub(crate) async fn inspect(
        &self,
        inspection: SharedInspection,
        consistency: Consistency,
        kind: OperationKind,
    ) -> RequestResult {
        self.send_with(Operation::Inspect(consistency), kind, Some(inspection))?.await
    }

    /// See [`Operation::LearnCommit`]. The outcome is a read with the applied index.
    pub(crate) async fn learn_commit(&self, index: Index, term: Term) -> RequestResult {
        self.send(Operation::LearnCommit { index, term }, OperationKind::Internal)?.await
    }

    /// The state that the event loop publishes to the etcd services.
    pub(crate) fn signals(&self) -> &StoreSignals {
        &self.signals
    }

    /// Changes the membership.
    pub(crate) async fn change_membership(&self, change: MembershipChange) -> RequestResult {
        self.send(Operation::ChangeMembership(Box::new(change)), OperationKind::Admin)?.await
    }

    /// Transfers leadership.
    pub(crate) async fn transfer(&self, to: Option<NodeId>) -> RequestResult {
        self.send(Operation::Transfer { to }, OperationKind::Admin)?.await
    }

    /// Raises the cluster's format version, if all members support the new one.
    pub(crate) async fn upgrade(&self) -> RequestResult {
        self.send(Operation::Upgrade { level: LEVEL_MAX }, OperationKind::Admin)?.await
    }

    /// Requests a snapshot that includes every write acknowledged before this call. This can take a
    /// long time.
    pub(crate) fn back_up(&self, backup: Backup) -> Result<Pending, RequestError> {
        self.send(Operation::BackUp(backup), OperationKind::Admin)
    }

    /// Returns the node's status, or `None` if the node is stopping.
    pub(crate) async fn status(&self) -> Option<Status> {
        self.status_and_digest().await.map(|(status, _digest)| status)
    }

    /// Like [`Handle::status`], with the digest of the state machine, if it has one.
    pub(crate) async fn status_and_digest(&self) -> Option<(Status, Option<u64>)> {
        let (sender, status) = oneshot::channel();
        self.queries.send(LoopQuery::Status(sender)).await.ok()?;
        status.await.ok()
    }

    /// Returns the node's latest steps, messages and entries. `None` if the node is stopping.
    pub(crate) async fn trace(&self, all: bool) -> Option<raft_api::pb::GetMessageTraceResponse> {
        let (reply, trace) = oneshot::channel();
        self.queries.send(LoopQuery::Trace { all, reply }).await.ok()?;
        trace.await.ok()
    }

    /// See [`LoopQuery::TimeOffset`]. `None` if the node is stopping.
    pub(crate) async fn set_time_offset(&self, ms: u64) -> Option<()> {
        let (sender, done) = oneshot::channel();
        self.queries.send(LoopQuery::TimeOffset(ms, sender)).await.ok()?;
        done.await.ok()
    }

    /// Reads the state machine, which must be an `S`, along with the applied index. Returns `None`
    /// if the node is stopping or loading a snapshot.
    pub(crate) async fn read_machine<S: 'static, T: Send + 'static>(
        &self,
        read: fn(&S) -> T,
    ) -> Option<(Index, T)> {
        let (sender, result) = oneshot::channel();
        let reader = move |applied, machine: &dyn Any| {
            let machine =
                machine.downcast_ref().expect("the caller started the node with this type");
            drop(sender.send((applied, read(machine))));
        };
        self.queries.send(LoopQuery::Machine(Box::new(reader))).await.ok()?;
        result.await.ok()
    }

    /// Counts of client responses since startup.
    pub(crate) fn responses(&self) -> &ResponseCounters {
        &self.responses
    }

    /// This node's view of the leader and the membership.
    pub(crate) fn view(&self) -> NodeView {
        *self.view.borrow()
    }

    /// The maximum size of a command or query in bytes.
    pub(crate) fn command_bytes_max(&self) -> usize {
        self.command_bytes_max
    }

    /// Subscribes to view changes.
    pub(crate) fn watch(&self) -> watch::Receiver<NodeView> {
        self.view.clone()
    }

    /// Submits an operation to the event loop. Metrics count it as `kind`.
    fn send(&self, operation: Operation, kind: OperationKind) -> Result<Pending, RequestError> {
        self.send_with(operation, kind, None)
    }

    fn send_with(
        &self,
        operation: Operation,
        kind: OperationKind,
        inspection: Option<SharedInspection>,
    ) -> Result<Pending, RequestError> {
        let error_if_lost = RequestError::if_lost(&operation);
        let (sender, receiver) = oneshot::channel();
        let enqueued = self.check_size(operation.bytes()).and_then(|()| {
            let request = QueuedRequest::new(operation, ReplyChannel::Task(sender));
            self.enqueue(QueuedRequest { inspection, ..request })
                .map_err(|(error, _reply_channel)| error)
        });
        let permit = enqueued.inspect_err(|error| self.responses.count(kind, Some(error)))?;
        let stages = Arc::clone(&self.stages);
        let responses = Arc::clone(&self.responses);
        Ok(Pending { receiver, error_if_lost, stages, responses, kind, _permit: permit })
    }

    /// Submits a call to the event loop. The responder receives the result, even if the call is
    /// rejected here. Dropping the returned permit releases the call's memory.
    pub(crate) fn call(
        &self,
        operation: Operation,
        responder: Responder<ReplyMessage>,
    ) -> Option<OwnedSemaphorePermit> {
        let bytes = operation.bytes();
        let reply_channel = ReplyChannel::Call(responder);
        let enqueued = match self.check_size(bytes) {
            Ok(()) => self.enqueue(QueuedRequest::new(operation, reply_channel)),
            Err(error) => Err((error, reply_channel)),
        };
        enqueued.map_err(|(error, reply_channel)| reply_channel.send_reply(Err(error))).ok()
    }

    /// Reserves memory for a request and queues it for the event loop. On failure, returns the
    /// reply channel so that the caller can send the error.
    fn enqueue(
        &self,
        request: QueuedRequest,
    ) -> Result<OwnedSemaphorePermit, (RequestError, ReplyChannel)> {
        let (cost, is_small) =
            cost(request.reply_channel.pending_count(), request.operation.bytes());
        let small = || try_acquire(self.small_bytes.current(), cost).filter(|_| is_small);
        let Some(permit) = try_acquire(self.bytes.current(), cost).or_else(small) else {
            return Err((RequestError::Replica(Refused::Overloaded), request.reply_channel));
        };
        match self.requests.try_send(request) {
            Ok(()) => Ok(permit),
            Err(TrySendError::Full(QueuedRequest { reply_channel, .. })) => {
                Err((RequestError::Replica(Refused::Overloaded), reply_channel))
            }
            Err(TrySendError::Closed(QueuedRequest { reply_channel, .. })) => {
                Err((RequestError::Stopping, reply_channel))
            }
        }
    }

    /// Rejects an oversized command or query.
    pub(crate) fn check_size(&self, bytes: usize) -> Result<(), RequestError> {
        let max = self.command_bytes_max;
        if max < bytes { Err(RequestError::TooLarge { bytes, max }) } else { Ok(()) }
    }
}

/// Returns the memory cost of these requests, and whether all of them are small.
fn cost(requests: usize, bytes: usize) -> (usize, bool) {
    let cost = bytes.saturating_add(requests * REQUEST_OVERHEAD_BYTES);
    // Only small requests share a batch.
    (cost, requests > 1 || cost <= SMALL_REQUEST_BYTES_MAX)
}

fn try_acquire(limit: &Arc<Semaphore>, count: usize) -> Option<OwnedSemaphorePermit> {
    Arc::clone(limit).try_acquire_many_owned(u32::try_from(count).ok()?).ok()
}

#[cfg(test)]
mod tests;
#[cfg(test)]
mod view_tests;
