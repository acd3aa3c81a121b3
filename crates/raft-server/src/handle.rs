//! The actor handle through which the services reach the event loop.
//!
//! Connections run in many tasks, but only the event loop may access the replica. A service
//! therefore sends its request through a [`Handle`], along with a reply channel.
//!
//! # Invariants
//!
//! * If the channel is full, a request is rejected as overloaded and has no effect. The caller
//!   holds the request's memory permit.
//! * A client stream submits its requests in batches, which stay in order.
//! * If the event loop exits before responding to a write, the outcome is unknown, never failed.

mod batch;
mod inspections;
mod request;
mod responses;

use std::any::Any;
use std::collections::BTreeSet;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use futures_util::{TryFutureExt as _, future};
use raft_core::{Index, MembershipChange, Node, NodeId, RoleName, Term};
pub(crate) use raft_replica::driver::{
    DELAY_MAX_DEFAULT, Operation, SMALL_REQUEST_BYTES_MAX, Write,
};
use raft_replica::driver::{MemberStatus, Serving, Survey};
use raft_replica::{
    Backup, Consistency, FORMAT_VERSION_MAX, Owner, SessionHeader, StateCopy, Status,
};
use raft_rpc::server::Responder;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{Semaphore, mpsc, oneshot, watch};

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
}

/// A request that the event loop serves at the end of a turn, regardless of the node's role.
pub(crate) enum LoopQuery {
    /// Requests the node's status, and the state machine digest at the same index.
    Status(oneshot::Sender<(Status, Option<u64>)>),
    /// Requests the trace. With `all`, the node records every append and heartbeat from now on.
    Trace { all: bool, reply: oneshot::Sender<raft_api::pb::GetMessageTraceResponse> },
    /// Keeps log time this many milliseconds ahead of the wall clock. Only used by tests.
    TimeOffset(u64, oneshot::Sender<()>),
    /// Lets the first election proceed without these nodes.
    Excuse(BTreeSet<NodeId>, oneshot::Sender<()>),
    /// Reports whether the other members serve.
    Survey(Survey),
    /// Requests a copy of the state, if it is intact and has been up to date since the start.
    CopyState(oneshot::Sender<Option<StateCopy>>),
    /// Reads the state machine. While a snapshot is being installed, the event loop drops the
    /// closure without calling it.
    Machine(MachineReader),
}

/// Called with the applied index and the state machine.
type MachineReader = Box<dyn FnOnce(Index, &dyn Any) + Send>;

/// This node's view of the leader, the membership and itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NodeView {
    pub(crate) role: RoleName,
    pub(crate) term: Term,
    pub(crate) leader: Option<NodeId>,
    /// Whether this node is a follower that forms a quorum with its leader.
    pub(crate) may_commit: bool,
    /// The log index of the active configuration.
    pub(crate) members_as_of: Index,
    pub(crate) serving: Serving,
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

impl NodeView {
    /// Creates the view of a node that has just started.
    pub(crate) fn from_node(node: &Node) -> Self {
        let member = MemberStatus::of(node, raft_api::contact::is_future_voter);
        let view = Self {
            role: node.role(),
            term: node.term(),
            leader: node.leader(),
            may_commit: false,
            members_as_of: Index(0),
            serving: Serving::at_start(member),
        };
        view.with_membership(node)
    }

    /// The view of a member that serves.
    #[cfg(test)]
    pub(crate) fn of_member(role: RoleName, leader: Option<NodeId>) -> Self {
        use raft_replica::driver::{ClientPolicy, ServingState};
        let serving = Serving {
            state: ServingState::Serving,
            clients: ClientPolicy::Accept,
            ..Serving::at_start(MemberStatus::Full)
        };
        Self { role, term: Term(1), leader, may_commit: false, members_as_of: Index(1), serving }
    }

    /// Updates the membership fields.
    pub(crate) fn with_membership(self, node: &Node) -> Self {
        let may_commit =
            node.leader().is_some_and(|id| id != node.id() && node.forms_quorum_with(id));
        Self { may_commit, members_as_of: node.membership_as_of().index, ..self }
    }

    /// Whether this node belongs to the cluster.
    pub(crate) fn is_member(&self) -> bool {
        self.serving.member.is_listed()
    }

    /// Whether this node was added, but its log does not reach that entry yet.
    pub(crate) fn is_joining(&self) -> bool {
        self.serving.member == MemberStatus::Added
    }

    /// Whether this node is listed as a member, but may not have that member's data.
    pub(crate) fn is_in_doubt(&self) -> bool {
        self.serving.member == MemberStatus::InDoubt
    }

    /// Whether this node was a member and no longer is.
    pub(crate) fn is_removed(&self) -> bool {
        self.serving.member == MemberStatus::Removed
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
    /// Creates a handle and the event loop's ends of its channels.
    pub(crate) fn new(
        view: NodeView,
        command_bytes_max: usize,
        stages: Arc<WriteLatency>,
    ) -> (Self, LoopChannels) {
        let (requests, requests_receiver) = mpsc::channel(REQUESTS_MAX);
        let (queries, queries_receiver) = mpsc::channel(QUERIES_MAX);
        let signals = Arc::new(StoreSignals::new(view));
        let (view_sender, view) = watch::channel(view);
        let handle = Self {
            requests,
            queries,
            view,
            signals: Arc::clone(&signals),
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
    /// order.
    pub(crate) fn submit(
        &self,
        batch: Result<Operation, RequestError>,
        replies: BatchReplies,
        stream: u64,
    ) {
        let slots = u32::try_from(replies.pending_count()).unwrap_or(u32::MAX);
        let queue_slots = Arc::clone(&self.batched).try_acquire_many_owned(slots).ok();
        let reply_channel = ReplyChannel::Batch(replies);
        match batch {
            Ok(batch) if queue_slots.is_some() => {
                let request = QueuedRequest::new(batch, reply_channel);
                self.enqueue_or_reject(QueuedRequest {
                    stream: Some(stream),
                    queue_slots,
                    ..request
                });
            }
            Ok(_) => reply_channel.send_reply(Err(RequestError::OVERLOADED)),
            Err(error) => reply_channel.send_reply(Err(error)),
        }
    }

    /// Whether the channel has capacity for a batch of this many requests.
    pub(crate) fn has_capacity_for(&self, count: usize) -> bool {
        self.requests.capacity() > 0 && count <= self.batched.available_permits()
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

    /// An empty linearizable read. Its applied index covers all writes acknowledged so far.
    pub(crate) async fn catch_up(&self) -> RequestResult {
        self.send(Operation::Inspect(Consistency::Linearizable), OperationKind::Internal)?.await
    }

    /// See [`Operation::AwaitWrite`].
    pub(crate) async fn await_write(&self, session: SessionHeader, client: Owner) -> RequestResult {
        self.send(Operation::AwaitWrite { session, client }, OperationKind::Internal)?.await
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
        self.send(Operation::Upgrade { format_version: FORMAT_VERSION_MAX }, OperationKind::Admin)?
            .await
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

    /// See [`LoopQuery::CopyState`].
    pub(crate) async fn copy_state(&self) -> Option<StateCopy> {
        let (sender, copy) = oneshot::channel();
        self.queries.send(LoopQuery::CopyState(sender)).await.ok()?;
        copy.await.ok()?
    }

    /// See [`LoopQuery::Excuse`]. `None` if the node is stopping.
    pub(crate) async fn excuse(&self, voters: BTreeSet<NodeId>) -> Option<()> {
        let (sender, done) = oneshot::channel();
        self.queries.send(LoopQuery::Excuse(voters, sender)).await.ok()?;
        done.await.ok()
    }

    /// See [`LoopQuery::Survey`]. `None` if the node is stopping.
    pub(crate) async fn record_survey(&self, survey: Survey) -> Option<()> {
        self.queries.send(LoopQuery::Survey(survey)).await.ok()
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
            let is_internal = kind == OperationKind::Internal;
            self.enqueue(QueuedRequest { inspection, is_internal, ..request })
                .map_err(|(error, _reply_channel)| error)
        });
        enqueued.inspect_err(|error| self.responses.count(kind, Some(error)))?;
        let stages = Arc::clone(&self.stages);
        let responses = Arc::clone(&self.responses);
        Ok(Pending { receiver, error_if_lost, stages, responses, kind })
    }

    /// Submits a call to the event loop. The responder receives the result, even if the call is
    /// rejected here.
    pub(crate) fn call(&self, operation: Operation, responder: Responder<ReplyMessage>) {
        let reply_channel = ReplyChannel::Call(responder);
        match self.check_size(operation.bytes()) {
            Ok(()) => self.enqueue_or_reject(QueuedRequest::new(operation, reply_channel)),
            Err(error) => reply_channel.send_reply(Err(error)),
        }
    }

    fn enqueue_or_reject(&self, request: QueuedRequest) {
        if let Err((error, reply_channel)) = self.enqueue(request) {
            reply_channel.send_reply(Err(error));
        }
    }

    /// Queues a request for the event loop. On failure, returns its reply channel.
    fn enqueue(&self, request: QueuedRequest) -> Result<(), (RequestError, ReplyChannel)> {
        self.requests.try_send(request).map_err(|error| match error {
            TrySendError::Full(request) => (RequestError::OVERLOADED, request.reply_channel),
            TrySendError::Closed(request) => (RequestError::Stopping, request.reply_channel),
        })
    }

    /// Rejects an oversized command or query.
    pub(crate) fn check_size(&self, bytes: usize) -> Result<(), RequestError> {
        let max = self.command_bytes_max;
        if max < bytes { Err(RequestError::TooLarge { bytes, max }) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests;
