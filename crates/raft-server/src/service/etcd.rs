//! Implements raft-etcd's [`Node`] trait, which connects the etcd services to this node.

#[cfg(test)]
mod tests;

use std::error::Error;
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use raft_api::pb::{self, ChangedMembers, LeaderAnswer, LeaderQuery, MemberChange, MemberError};
use raft_core::{NodeId, Term, TransferRefusal};
use raft_etcd::{
    Backend, Freshness, Inspection, Node, NodeError, NodeStatus, QuotaUse, Settings, SigningKey,
    SlowRequest, View, WriteDeadline,
};
use raft_kv::auth::Auth;
use raft_replica::driver::ServingState;
use raft_replica::{Consistency, Outcome, Refused, RequestKind};
use raft_rpc::client::Broken;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tonic::codegen::http::uri::PathAndQuery;

use super::forwarding::{ForwardError, Forwarder, ServedRequest};
use super::owners::INTERNAL_OWNER;
use super::{ServiceContext, members, peer};
use crate::handle::{
    NodeView, OperationKind, RequestError, SMALL_REQUEST_BYTES_MAX, SharedInspection, Write,
};
use crate::logging::throttle::LogThrottle;

/// The delay before retrying a rejected read. A leader change cuts it short.
const RETRY_DELAY: Duration = Duration::from_millis(10);

/// The interval at which a follower checks whether a committed entry has arrived, and a leader
/// whether a transfer target is ready.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// How long a node waits to apply a committed membership change before responding, unless the
/// election timeout is longer.
const CATCH_UP_TIMEOUT: Duration = Duration::from_millis(500);

/// The largest message that gRPC clients accept.
const RESPONSE_BYTES_MAX: usize = i32::MAX as usize;

#[derive(Debug)]
struct EtcdNode {
    context: ServiceContext,
    forwarder: Arc<Forwarder>,
    view: watch::Receiver<View>,
    auth: watch::Receiver<Arc<Auth>>,
    failed_reads: LogThrottle<String>,
    /// Keyed by method and client, so that the victims of an overload do not hide its cause.
    slow_requests: LogThrottle<(String, Option<IpAddr>)>,
}

/// Starts the backend for the etcd services.
pub(super) fn start(forwarder: &Arc<Forwarder>, token_key: SigningKey) -> std::io::Result<Backend> {
    Backend::start(Arc::new(EtcdNode::new(forwarder)), settings(&forwarder.context, token_key))
}

/// Warns once if authentication is enabled, but can be bypassed through the peer port.
pub(super) async fn warn_of_open_peers(context: ServiceContext) {
    let mut auth = context.handle.signals().auth.subscribe();
    if context.node.config.tls.peer_scheme() == "http"
        && auth.wait_for(|auth| auth.is_enabled()).await.is_ok()
    {
        tracing::warn!(
            node = %context.node.id,
            "passwords do not protect the peer port: enable TLS on it, or restrict access to the \
             nodes"
        );
    }
}

fn settings(context: &ServiceContext, token_key: SigningKey) -> Settings {
    let config = &context.node.config;
    let budget = &context.node.budget;
    let size = |number: u64| usize::try_from(number).unwrap_or(usize::MAX);
    let request_bytes_max = config.etcd.request_bytes_max;
    Settings {
        member_id: context.node.id.0,
        request_bytes_max: size(request_bytes_max.unwrap_or(config.raft.command_bytes_max)),
        operations_max: size(config.etcd.operations_max),
        progress_interval: config.etcd.progress_interval,
        slow_request: config.etcd.slow_request,
        election_timeout: config.raft.election_timeout.min(),
        auto_compaction: config.etcd.retention,
        login_bytes_max: context.node.requests.max().map(|bytes| bytes / 2),
        stream_bytes_max: budget.buffer_limit().map(|bytes| bytes / 2),
        response_bytes_max: budget.buffer_limit().map(|bytes| RESPONSE_BYTES_MAX.min(2 * bytes)),
        pace: Arc::clone(&context.node.snapshot_worker.pace),
        bcrypt_cost: config.auth.bcrypt_cost,
        token_key: token_key.into(),
        clocks: Arc::clone(&context.node.identity.clocks),
        token_ttl: config.auth.token_ttl,
        root_password_file: config.auth.root_password_file.clone(),
    }
}

#[tonic::async_trait]
impl Node for EtcdNode {
    async fn commit(&self, command: Bytes, deadline: WriteDeadline) -> Result<Bytes, NodeError> {
        let written = self.forwarder.write(command, None, INTERNAL_OWNER, deadline).await;
        written.map(|written| written.result).map_err(to_node_error)
    }

    async fn write(&self, command: Bytes, deadline: WriteDeadline) -> Result<Bytes, NodeError> {
        let written = self
            .forwarder
            .write(command, None, INTERNAL_OWNER, deadline)
            .await
            .map_err(to_node_error)?;
        if let Some(term) = written.leader_term {
            Box::pin(self.apply_before(&written, term, deadline)).await?;
        }
        Ok(written.result)
    }

    async fn propose(&self, command: Bytes) -> Result<(), NodeError> {
        let kind = RequestKind::Command { command, session: None };
        match self.context.handle.propose(Write::new(kind, INTERNAL_OWNER)).await {
            Ok(_) => Ok(()),
            Err(RequestError::Replica(Refused::Overloaded)) => Err(NodeError::Overloaded),
            Err(_may_still_take_effect) => Err(NodeError::TimedOut),
        }
    }

    async fn inspect(
        &self,
        freshness: Freshness,
        deadline: Instant,
        inspection: Inspection,
    ) -> Result<(), NodeError> {
        let inspection = SharedInspection::new(inspection);
        let attempts = pin!(self.inspect_with_retries(freshness, &inspection));
        let result = timeout_at(deadline, attempts).await;
        let result = result.unwrap_or_else(|_elapsed| Err(self.timeout_error()));
        // Take the closure back, so that it cannot run after an error is returned. If the event
        // loop has already taken it, the call has succeeded.
        if inspection.take().is_some() { result } else { Ok(()) }
    }

    async fn ask_other_leader(
        &self,
        query: LeaderQuery,
        deadline: Instant,
    ) -> Result<Option<LeaderAnswer>, NodeError> {
        let attempts = async {
            let mut view = self.context.handle.watch();
            loop {
                let known = view.wait_for(|view| view.leader.is_some() || view.is_removed()).await;
                let leader = known.ok().and_then(|view| view.leader).ok_or(NodeError::Stopped)?;
                if leader == self.context.node.id {
                    return Ok(None);
                }
                let replaced =
                    async { view.wait_for(|view| view.leader != Some(leader)).await.is_ok() };
                let response = tokio::select! {
                    response = self.query_leader(leader, query) => response,
                    true = replaced => continue,
                };
                if response.is_some() {
                    return Ok(response);
                }
                sleep(RETRY_DELAY).await;
            }
        };
        timeout_at(deadline, attempts).await.unwrap_or_else(|_elapsed| Err(self.timeout_error()))
    }

    fn has_caught_up(&self) -> bool {
        self.context.handle.signals().has_caught_up.load(Ordering::Acquire)
    }

    fn has_current_auth(&self) -> bool {
        self.context.handle.signals().has_current_auth.load(Ordering::Acquire)
    }

    fn keep_history_from(&self, revision: i64) {
        self.context.handle.signals().required_revision_min.store(revision, Ordering::Relaxed);
    }

    fn applied(&self) -> watch::Receiver<u64> {
        self.context.handle.signals().applied.subscribe()
    }

    fn free_memory(&self) -> u64 {
        self.context.node.budget.gauge.free()
    }

    async fn return_freed_memory(&self) {
        self.context.node.budget.gauge.scavenger.scavenge().await;
    }

    fn replaces_store(&self) -> bool {
        self.context.node.budget.replaces_state()
    }

    fn quota(&self) -> QuotaUse {
        let budget = &self.context.node.budget;
        let [bytes, ..] = budget.usage();
        QuotaUse { bytes, bytes_max: budget.quota(), is_full: budget.is_quota_full() }
    }

    fn view(&self) -> &watch::Receiver<View> {
        &self.view
    }

    fn auth(&self) -> &watch::Receiver<Arc<Auth>> {
        &self.auth
    }

    fn report_failed_login(&self, user: Option<&str>, from: Option<SocketAddr>) {
        let node = &self.context.node;
        node.counters.failed_logins.report(node.id, user, from);
    }

    fn report_backup(&self) {
        self.context.node.last_backup.record();
    }

    fn report_failed_read(&self, reason: &str) {
        if self.failed_reads.allows(reason.to_owned()) {
            tracing::warn!(node = %self.context.node.id, "a large read failed: {reason}");
        }
    }

    fn report_slow_request(&self, request: &SlowRequest) {
        if self.slow_requests.allows((request.method(), request.client.map(|client| client.ip()))) {
            tracing::warn!(
                node = %self.context.node.id,
                method = %request.method(),
                keys = request.keys().map(tracing::field::display),
                request_bytes = request.request_bytes(),
                response_bytes = request.response_bytes,
                ms = request.duration.as_millis(),
                client = request.client.map(tracing::field::display),
                "slow request"
            );
        }
    }

    fn is_member(&self, id: u64) -> bool {
        self.context.node.address_book.members().contains(&NodeId(id))
    }

    fn cluster_id(&self) -> u64 {
        self.context.node.identity.probable_cluster_id()
    }

    fn is_bootstrapping(&self) -> bool {
        self.context.handle.signals().awaits_version.load(Ordering::Relaxed)
    }

    async fn status(&self) -> Result<NodeStatus, NodeError> {
        let status = self.context.handle.status().await.ok_or(NodeError::Stopped)?;
        let members = members::list(&self.context, &status.membership);
        let serving = self.context.handle.view().serving;
        // etcd has its own error for the lack of a leader.
        let has_trouble = serving.has_disk_trouble || serving.state == ServingState::Lagging;
        let trouble = has_trouble.then(|| serving.reason().to_owned());
        Ok(NodeStatus { committed: status.commit.0, applied: status.applied.0, members, trouble })
    }

    async fn change_members(
        &self,
        change: MemberChange,
        deadline: WriteDeadline,
    ) -> Result<ChangedMembers, MemberError> {
        let changed = members::change(&self.context, &change, deadline).await?;
        // Clients expect to see the change in this node's next member list, which is served
        // locally.
        if changed.members.iter().any(|member| member.id == self.context.node.id.0) {
            self.catch_up_briefly(deadline).await;
        }
        Ok(changed)
    }

    async fn transfer_leadership(&self, to: u64, deadline: Instant) -> Result<(), String> {
        let handle = &self.context.handle;
        let to = Some(NodeId(to));
        loop {
            let started_at = Instant::now();
            let Err(error) = handle.transfer(to).await else { return Ok(()) };
            let is_transient = match error {
                // The target was elected while this call was waiting.
                RequestError::Replica(Refused::NotLeader { leader }) if leader == to => {
                    return Ok(());
                }
                RequestError::Replica(Refused::Transfer(cause)) => {
                    cause != TransferRefusal::NotAVoter
                }
                RequestError::Replica(Refused::Overloaded) => true,
                _ => false,
            };
            // A transfer blocks writes until it is aborted, so give them as much time in between.
            let delay = POLL_INTERVAL.max(started_at.elapsed());
            if !is_transient || deadline <= Instant::now() + 2 * delay {
                return Err(self.context.error_header(error).message);
            }
            sleep(delay).await;
        }
    }
}

impl EtcdNode {
    fn new(forwarder: &Arc<Forwarder>) -> Self {
        let context = &forwarder.context;
        Self {
            context: context.clone(),
            forwarder: Arc::clone(forwarder),
            view: context.handle.signals().view.subscribe(),
            auth: context.handle.signals().auth.subscribe(),
            failed_reads: LogThrottle::default(),
            slow_requests: LogThrottle::default(),
        }
    }

    /// Tries to apply all committed entries, for a response that is valid either way.
    async fn catch_up_briefly(&self, deadline: WriteDeadline) {
        let limit = CATCH_UP_TIMEOUT.max(self.context.election_timeout());
        let deadline = deadline.response.min(Instant::now() + limit);
        _ = self.inspect(Freshness::Linearizable, deadline, Box::new(|_store| ())).await;
    }

    /// Like [`EtcdNode::apply`], but reports an unknown outcome at the response deadline.
    async fn apply_before(
        &self,
        written: &ServedRequest,
        term: Term,
        deadline: WriteDeadline,
    ) -> Result<(), NodeError> {
        let applied = timeout_at(deadline.response, self.apply(written, term)).await;
        applied.unwrap_or(Err(NodeError::TimedOut))
    }

    /// Waits until this node has applied a write acknowledged by the leader of `term`.
    ///
    /// Local reads then see every write that this node has acknowledged, even if the other members
    /// fail. The entry is usually already in the log, and the leader's response proves that it is
    /// committed.
    async fn apply(&self, written: &ServedRequest, term: Term) -> Result<(), NodeError> {
        let handle = &self.context.handle;
        let index = written.index;
        let applied = &handle.signals().applied;
        while *applied.borrow() < index.0 {
            match handle.learn_commit(index, term).await {
                Ok(Outcome::Read { applied, .. }) if index <= applied => break,
                // The node will not serve any more reads.
                Err(RequestError::Stopping) => break,
                Ok(_) | Err(_) => (),
            }
            let is_out_of_memory =
                SMALL_REQUEST_BYTES_MAX < written.result.len() && self.free_memory() == 0;
            if is_out_of_memory || handle.view().is_removed() {
                // The write has taken effect, so the only correct error is an unknown outcome.
                return Err(NodeError::TimedOut);
            }
            drop(
                timeout(POLL_INTERVAL, applied.subscribe().wait_for(|applied| index.0 <= *applied))
                    .await,
            );
        }
        Ok(())
    }

    /// Retries an inspection until it has run, even across elections and overload.
    async fn inspect_with_retries(
        &self,
        freshness: Freshness,
        inspection: &SharedInspection,
    ) -> Result<(), NodeError> {
        let handle = &self.context.handle;
        let kind = if freshness == Freshness::Applied {
            OperationKind::Internal
        } else {
            OperationKind::Read
        };
        loop {
            let current = handle.view();
            let needs_leader = match freshness {
                Freshness::Applied => false,
                Freshness::Stale => {
                    current.leader.is_some() && current.is_member() && !self.has_caught_up()
                }
                Freshness::Serializable => !self.has_caught_up(),
                Freshness::Linearizable => true,
            };
            if needs_leader && current.is_removed() {
                return Err(NodeError::Stopped);
            }
            if needs_leader && current.leader.is_none() {
                Box::pin(self.view_changed(current)).await?;
                continue;
            }
            let consistency =
                if needs_leader { Consistency::Linearizable } else { Consistency::Stale };
            match handle.inspect(inspection.clone(), consistency, kind).await {
                Ok(_) => {
                    handle.signals().has_caught_up.fetch_or(needs_leader, Ordering::Release);
                    return Ok(());
                }
                Err(RequestError::Stopping) => return Err(NodeError::Stopped),
                Err(_no_leader_or_overloaded) => {
                    _ = Box::pin(timeout(RETRY_DELAY, self.view_changed(current))).await;
                }
            }
        }
    }

    async fn view_changed(&self, before: NodeView) -> Result<(), NodeError> {
        let mut view = self.context.handle.watch();
        view.wait_for(|view| *view != before).await.map(drop).or(Err(NodeError::Stopped))
    }

    /// Makes one attempt, and returns `None` if it fails.
    async fn query_leader(&self, leader: NodeId, query: LeaderQuery) -> Option<LeaderAnswer> {
        let Forwarder { leader: channel, message_bytes_max, .. } = &*self.forwarder;
        let connection = channel.get(&self.context, leader, *message_bytes_max).await.ok()?;
        let path = PathAndQuery::from_static(peer::ASK_LEADER);
        let status = match connection.channel.unary(path, &query, peer::QUERY_BYTES_MAX).await {
            Ok(response) => return Some(response),
            Err(status) => status,
        };
        if status.source().is_some_and(<dyn Error>::is::<Broken>) {
            channel.discard(&connection);
        }
        None
    }

    fn timeout_error(&self) -> NodeError {
        let has_leader = self.context.handle.view().leader.is_some();
        if has_leader { NodeError::TimedOut } else { NodeError::NoLeader }
    }
}

fn to_node_error(failure: ForwardError) -> NodeError {
    let (header, _reason) = failure.into_header();
    match header.refusal() {
        pb::Refusal::NotLeader if header.leader_id == 0 => NodeError::NoLeader,
        pb::Refusal::Overloaded => NodeError::Overloaded,
        pb::Refusal::DiskFull => NodeError::NoSpace,
        pb::Refusal::TooLarge => NodeError::TooLarge,
        // The etcd services have already ruled out the other causes of this error.
        pb::Refusal::Invalid => NodeError::NotUpgraded,
        pb::Refusal::Stopping | pb::Refusal::Removed => NodeError::Stopped,
        _ => NodeError::TimedOut,
    }
}
