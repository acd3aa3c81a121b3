//! Sends a request to a node and interprets the response or the error.
//!
//! The per-RPC functions return nested results: the outer error is the gRPC status of a failed
//! call, and the inner error is a rejection in the node's response.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use raft_api::pb;
use raft_api::pb::{FORWARD, Reason, Refusal};
use raft_rpc::Loss;
use raft_rpc::client::Channel;
use tokio::time::Instant;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::metadata::MetadataValue;
use tonic::{Request, Response, Status};

use crate::connect::{Api, MESSAGE_BYTES_MAX};
use crate::identity::NodeIdentity;
use crate::kv::etcd::{EtcdReply, EtcdRequest};
use crate::late::PendingResponse;
use crate::link::{Connection, Link};
use crate::session::Ticket;
use crate::single_flight::{self, Permit, SingleFlight};
use crate::status::fault_of;
use crate::trace::TracedResponse;
use crate::{Consistency, Fault, FaultKind, Receipt, Upgraded};

/// A request to the leader.
#[derive(Clone, Copy)]
pub(crate) enum LeaderRequest<'a> {
    OpenSession,
    Propose {
        command: &'a Bytes,
        ticket: &'a Ticket,
    },
    Query {
        query: &'a Bytes,
        consistency: Consistency,
        /// Without this, the query is not sent to a custom state machine.
        flight: Option<&'a SingleFlight>,
    },
    SetConfiguration(&'a pb::SetConfigurationRequest),
    /// The transfer target. 0 lets the leader choose.
    TransferLeadership(u64),
    Upgrade,
    Etcd(&'a EtcdRequest),
}

/// The leader that a request is meant for. If the connection goes to another node, that node acts
/// as a relay: it forwards writes to the leader and serves reads.
#[derive(Clone, Copy)]
pub(crate) struct Target {
    pub(crate) leader: u64,
    /// The deadline for a relay's response.
    pub(crate) relay_deadline: Instant,
}

/// The response to a [`LeaderRequest`].
pub(crate) struct Reply {
    /// The result of the state machine. Empty for other requests.
    pub(crate) result: Bytes,
    /// The ID of the new session. 0 for other requests.
    pub(crate) session: u64,
    /// The result of an upgrade. All zeros for other requests.
    pub(crate) upgraded: Upgraded,
    /// The response from an etcd service. In this case, the receipt is empty.
    pub(crate) etcd: Option<Box<EtcdReply>>,
    pub(crate) receipt: Receipt,
}

impl Reply {
    fn from_receipt(receipt: Receipt) -> Self {
        Self {
            result: Bytes::new(),
            session: 0,
            upgraded: Upgraded::default(),
            etcd: None,
            receipt,
        }
    }

    fn from_etcd(reply: EtcdReply) -> Self {
        let receipt = Receipt {
            term: 0,
            index: 0,
            node: 0,
            leader: 0,
            duplicate: false,
            attempts: 1,
            members_as_of: 0,
        };
        Self { etcd: Some(Box::new(reply)), ..Self::from_receipt(receipt) }
    }
}

/// The leader, according to a node that rejected a request.
#[derive(Clone, Debug)]
pub(crate) struct LeaderHint {
    pub(crate) node: u64,
    pub(crate) addr: String,
}

/// A failed attempt.
#[derive(Clone, Debug)]
pub(crate) struct AttemptError {
    pub(crate) fault: Fault,
    pub(crate) hint: Option<LeaderHint>,
    /// The rejecting node, or 0.
    node: u64,
    /// Whether a balancer sent the request to a follower, which can forward the next attempt.
    pub(crate) was_misrouted: bool,
    /// The rejecting node's term.
    pub(crate) term: u64,
    /// The error code, or `Refusal::None` if the node did not reject the request.
    pub(crate) refusal: Refusal,
    /// The index of that node's current configuration entry. 0 if not reported.
    pub(crate) members_as_of: u64,
}

impl From<Fault> for AttemptError {
    fn from(fault: Fault) -> Self {
        Self {
            fault,
            hint: None,
            node: 0,
            was_misrouted: false,
            term: 0,
            refusal: Refusal::None,
            members_as_of: 0,
        }
    }
}

impl AttemptError {
    /// Detects a balancer that routes each call, from a rejection by another node than the one that
    /// identified itself on this connection.
    fn detect_misrouting(mut self, link: &Link, connection: &Connection) -> Self {
        self.was_misrouted = self.refusal == Refusal::NotLeader
            && ![0, connection.identity.node].contains(&self.node);
        link.routes_each_call.fetch_or(self.was_misrouted, Ordering::Relaxed);
        self
    }
}

impl<'a> LeaderRequest<'a> {
    /// Like [`LeaderRequest::send`], but the future owns its link, so it can stay in flight after
    /// the attempt has timed out.
    pub(crate) fn send_boxed(self, link: Arc<Link>, target: Option<Target>) -> PendingResponse<'a> {
        Box::pin(async move { self.send(&link, target).await })
    }

    pub(crate) fn flight(self) -> Option<&'a SingleFlight> {
        if let Self::Query { flight, .. } = self { flight } else { None }
    }

    /// The request for a second, concurrent retry loop.
    pub(crate) fn into_hedge(mut self) -> Self {
        if let Self::Query { flight, .. } = &mut self {
            *flight = None;
        }
        self
    }

    /// Whether the request changes the replicated state, so that an attempt without a response has
    /// an unknown outcome.
    pub(crate) fn is_write(&self) -> bool {
        match self {
            Self::Etcd(request) => request.is_write(),
            _ => matches!(self, Self::Propose { .. } | Self::Upgrade),
        }
    }

    /// Whether the request must go directly to the leader: a relay neither serves nor forwards it.
    pub(crate) fn requires_direct_leader(&self) -> bool {
        !matches!(
            self,
            Self::OpenSession | Self::Propose { .. } | Self::Query { .. } | Self::Etcd(_)
        )
    }

    /// Sends the request and waits for the response. The caller enforces the timeout. If the node
    /// rejects the token, the client logs in again and retries.
    pub(crate) async fn send(
        self,
        link: &Link,
        target: Option<Target>,
    ) -> Result<Reply, AttemptError> {
        let span = link.span(self.name());
        let mut is_retry = false;
        let response = loop {
            let logins = link.logins();
            let response = self.send_on(link, target).await;
            let Err(error) = &response else { break response };
            // There is no token to renew: the client has no user, or its first login has failed.
            if link.logins() == 0 {
                break response;
            }
            // Retry a write only once. The cluster may have cached the authentication error for
            // this sequence number, in which case further retries would only replay it.
            if is_retry && matches!(self, Self::Propose { .. }) {
                break response;
            }
            match Box::pin(link.renew_token(&error.fault, logins)).await {
                Ok(true) => is_retry = true,
                Ok(false) => break response,
                Err(fault) => break Err(into_unsent_fault(fault).into()),
            }
        };

        let outcome = response.as_ref().map_err(|error| &error.fault);
        span.end(outcome, |reply| {
            let Receipt { index, term, node, .. } = reply.receipt;
            match reply.etcd {
                Some(_) => "answered".to_owned(),
                None => format!("n{node} at index {index}, term {term}"),
            }
        });
        response
    }

    fn name(self) -> &'static str {
        match self {
            Self::OpenSession => "session",
            Self::Propose { .. } => "write",
            Self::Query { .. } => "read",
            Self::SetConfiguration(_) => "change members",
            Self::TransferLeadership(_) => "transfer leadership",
            Self::Upgrade => "upgrade",
            Self::Etcd(request) => request.name(),
        }
    }

    /// The size of the request, or the expected size of its result if that is larger.
    pub(crate) fn bytes(self, link: &Link) -> usize {
        match self {
            Self::Propose { command, .. } => command.len(),
            Self::Query { query, .. } => query.len().max(link.picker.expected_read_bytes()),
            _ => 0,
        }
    }

    async fn send_on(self, link: &Link, target: Option<Target>) -> Result<Reply, AttemptError> {
        let permit = self.flight().map(SingleFlight::permit);
        let connection = link.connection(self.bytes(link)).await.map_err(into_unsent_fault)?;
        // Check against this connection's node, because each connection through a load balancer may
        // reach a different one.
        let relay_target = target.filter(|target| !link.leads_to(&connection, target.leader));
        let is_relayed = relay_target.is_some();
        let forward_deadline = relay_target.map(|target| target.relay_deadline);

        let response = match self {
            // Rare calls are boxed, or the future of every write would be several times larger.
            Self::OpenSession => Box::pin(open_session(connection.api(), forward_deadline)).await,
            Self::Propose { command, ticket } => {
                let request = propose_request(command, ticket);
                if is_relayed {
                    Box::pin(propose_forwarded(connection.api(), request, forward_deadline)).await
                } else if link.shares_stream(command.len()) {
                    let response = connection.streams.writes.call(request).await;
                    return streamed_reply(link, &connection, response);
                } else {
                    propose(&connection.channel, request).await
                }
            }
            Self::Query { query, consistency, .. } => {
                let is_single_flight = single_flight::is_required(&connection);
                if is_single_flight && !permit.is_some_and(Permit::redeem) {
                    return Err(
                        Fault::new(FaultKind::Rejected, "the query cannot be hedged").into()
                    );
                }
                let _linger = is_single_flight.then(|| connection.channel.linger());
                let response = read(&connection.channel, query, consistency).await;
                if let Ok(Ok(reply)) = &response {
                    link.picker.record_read(reply.result.len());
                }
                response
            }
            Self::SetConfiguration(request) => {
                Box::pin(set_configuration(connection.api(), request)).await
            }
            Self::TransferLeadership(to) => Box::pin(transfer(connection.api(), to)).await,
            Self::Upgrade => Box::pin(upgrade(&connection.channel)).await,
            Self::Etcd(request) => {
                let response = request.send(link, &connection.channel).await;
                response.map(|response| response.map(Reply::from_etcd))
            }
        };

        let mut response = response.unwrap_or_else(|status| {
            // `Link::fault` can turn a lost connection into a definite failure if the address does
            // not speak HTTP/2. That is unsafe for a write, which may have reached a node over
            // another connection.
            let fault = if self.is_write() { fault_of(&status) } else { link.fault(&status) };
            Err(on_call_error(link, &connection, fault))
        });
        if target.is_some() && !is_relayed && !self.requires_direct_leader() {
            return response.map_err(|error| error.detect_misrouting(link, &connection));
        }
        if is_relayed
            && let Err(error) = &mut response
            && error.refusal == Refusal::NotLeader
        {
            // The node cannot reach the leader either.
            link.redial(Duration::ZERO);
            if let Some(hint) = &error.hint {
                error.fault = Fault::failed_leader(hint.node, &error.fault.detail);
            }
        }
        response
    }
}

/// Creates a request. With `forward_deadline`, a follower forwards it to the leader and responds
/// before that deadline.
fn request<T>(message: T, forward_deadline: Option<Instant>) -> Request<T> {
    let mut request = Request::new(message);
    if let Some(deadline) = forward_deadline {
        request.metadata_mut().insert(FORWARD, MetadataValue::from_static("1"));
        request.set_timeout(deadline.saturating_duration_since(Instant::now()));
    }
    request
}

/// Converts a fault that occurred before the client could send the request. The request had no
/// effect, so [`FaultKind::may_have_happened`] is false for the result.
fn into_unsent_fault(fault: Fault) -> Fault {
    match fault.kind {
        kind @ FaultKind::TimedOut => Fault::new(FaultKind::Unreachable, kind.to_string()),
        kind if kind.may_have_happened() => Fault { kind: FaultKind::ConnectionClosed, ..fault },
        _ => fault,
    }
}

async fn open_session(
    mut api: Api,
    forward_deadline: Option<Instant>,
) -> Result<Result<Reply, AttemptError>, Status> {
    let request = request(pb::OpenSessionRequest {}, forward_deadline);
    let response = api.open_session(request).await?.into_inner();
    let header = response.header.unwrap_or_default();
    Ok(parse_header(header, Reason::Other)
        .map(|receipt| Reply { session: response.session_id, ..Reply::from_receipt(receipt) }))
}

async fn set_configuration(
    mut api: Api,
    request: &pb::SetConfigurationRequest,
) -> Result<Result<Reply, AttemptError>, Status> {
    let response = api.set_configuration(request.clone()).await?.into_inner();
    let header = response.header.unwrap_or_default();
    Ok(parse_header(header, Reason::Other).map(Reply::from_receipt))
}

async fn transfer(mut api: Api, to: u64) -> Result<Result<Reply, AttemptError>, Status> {
    let response = api.transfer_leadership(pb::TransferLeadershipRequest { to }).await?;
    let header = response.into_inner().header.unwrap_or_default();
    Ok(parse_header(header, Reason::Other).map(Reply::from_receipt))
}

async fn upgrade(channel: &Channel) -> Result<Result<Reply, AttemptError>, Status> {
    const PATH: PathAndQuery = PathAndQuery::from_static("/raft.v1.ClusterRpc/Upgrade");
    let response: pb::UpgradeResponse =
        channel.unary(PATH, &pb::UpgradeRequest {}, MESSAGE_BYTES_MAX).await?;
    let pb::UpgradeResponse {
        header,
        level: format_version,
        level_before: format_version_before,
        rules: machine_version,
        rules_before: machine_version_before,
    } = response;
    let upgraded =
        Upgraded { format_version, format_version_before, machine_version, machine_version_before };
    Ok(parse_header(header.unwrap_or_default(), Reason::Other)
        .map(|receipt| Reply { upgraded, ..Reply::from_receipt(receipt) }))
}

async fn propose(
    channel: &Channel,
    request: pb::ProposeRequest,
) -> Result<Result<Reply, AttemptError>, Status> {
    const PATH: PathAndQuery = PathAndQuery::from_static("/raft.v1.ManagementRpc/Propose");
    Ok(parse_reply(channel.unary(PATH, &request, MESSAGE_BYTES_MAX).await?))
}

async fn propose_forwarded(
    mut api: Api,
    write: pb::ProposeRequest,
    deadline: Option<Instant>,
) -> Result<Result<Reply, AttemptError>, Status> {
    Ok(parse_reply(pb::ProposeResponse::from_forwarded(
        api.propose(request(write, deadline)).await?,
    )))
}

/// The message for the next attempt at a write.
pub(crate) fn propose_request(command: &Bytes, ticket: &Ticket) -> pb::ProposeRequest {
    pb::ProposeRequest { data: command.clone(), session: Some(ticket.header()) }
}

/// Interprets the response to a streamed write.
pub(crate) fn streamed_reply(
    link: &Link,
    connection: &Connection,
    response: Result<Bytes, Loss>,
) -> Result<Reply, AttemptError> {
    let status = match response.map(pb::ProposeResponse::decode) {
        Ok(Ok(response)) => {
            return parse_reply(response)
                .map_err(|error| error.detect_misrouting(link, connection));
        }
        Ok(Err(error)) => Status::internal(format!("invalid response: {error}")),
        Err(Loss::NotSent) => return Err(Fault::new(FaultKind::NotTakenUp, "").into()),
        Err(Loss::Broken(status)) => status,
    };
    Err(on_call_error(link, connection, fault_of(&status)))
}

/// Interprets the response to a streamed read. A broken stream is always retryable, because another
/// read may have caused its status.
pub(crate) fn streamed_read(
    link: &Link,
    response: Result<Bytes, Loss>,
) -> Result<Reply, AttemptError> {
    let Ok(Ok(response)) = response.map(pb::ProposeResponse::decode) else {
        return Err(Fault::new(FaultKind::ConnectionLost, "").into());
    };
    let reply = parse_reply(response)?;
    link.picker.record_read(reply.result.len());
    Ok(reply)
}

/// Discards the connection, unless the node itself has responded.
fn on_call_error(link: &Link, connection: &Connection, fault: Fault) -> AttemptError {
    if !fault.kind.is_answer() {
        link.discard(connection);
    }
    fault.into()
}

fn parse_reply(response: pb::ProposeResponse) -> Result<Reply, AttemptError> {
    let reason = response.reason();
    let duplicate = response.duplicate;
    let (header, result) = response.into_header_and_result();
    parse_header(header, reason)
        .map(|receipt| Reply { result, ..Reply::from_receipt(Receipt { duplicate, ..receipt }) })
}

async fn read(
    channel: &Channel,
    query: &Bytes,
    consistency: Consistency,
) -> Result<Result<Reply, AttemptError>, Status> {
    const PATH: PathAndQuery = PathAndQuery::from_static("/raft.v1.ManagementRpc/Query");
    let consistency = match consistency {
        Consistency::Linearizable => pb::Consistency::Linearizable,
        Consistency::Stale => pb::Consistency::Stale,
    };
    let request = pb::QueryRequest { data: query.clone(), consistency: consistency.into() };
    let response: pb::QueryResponse = channel.unary(PATH, &request, MESSAGE_BYTES_MAX).await?;
    let header = response.header.unwrap_or_default();
    Ok(parse_header(header, Reason::Other)
        .map(|receipt| Reply { result: response.result, ..Reply::from_receipt(receipt) }))
}

/// Converts a response header into a receipt or a rejection.
pub(crate) fn parse_header(header: pb::Header, reason: Reason) -> Result<Receipt, AttemptError> {
    let refusal = header.refusal();
    if header.success {
        return Ok(Receipt {
            term: header.term,
            index: header.index,
            node: header.node_id,
            leader: header.leader_id,
            duplicate: false,
            attempts: 1,
            members_as_of: header.members_as_of,
        });
    }

    let hint = if header.leader_addr.is_empty() {
        None
    } else {
        Some(LeaderHint { node: header.leader_id, addr: header.leader_addr })
    };
    let fault =
        Fault::new(FaultKind::from_refusal(refusal, reason), header.message).with_reason(reason);
    let members_as_of = header.members_as_of;
    let pb::Header { node_id: node, term, .. } = header;
    Err(AttemptError { fault, hint, node, was_misrouted: false, term, refusal, members_as_of })
}

/// Measures the round-trip time with a write that the node rejects: its sequence number is 0, and
/// valid ones start at 1.
pub(crate) async fn knock(link: &Link, timeout: Duration) -> Result<Duration, Fault> {
    let probe = async {
        let connection = link.connection(0).await?;
        let session = Some(pb::Session::default());
        let request = pb::ProposeRequest { data: Bytes::new(), session };
        let started_at = Instant::now();
        if let Err(status) = propose(&connection.channel, request).await {
            link.discard(&connection);
            return Err(link.fault(&status));
        }
        Ok(started_at.elapsed())
    };
    link.with_idle_timeout(timeout, probe).await
}

/// Queries a node about itself, even if it belongs to another cluster.
pub(crate) async fn query_node<T: TracedResponse>(
    link: &Link,
    timeout: Duration,
    call: impl AsyncFnOnce(Api) -> Result<Response<T>, Status>,
) -> Result<T, Fault> {
    query_with_identity(link, timeout, call).await.map(|(response, _)| response)
}

/// Like [`query_node`], but also returns the identity of the responding node.
pub(crate) async fn query_with_identity<T: TracedResponse>(
    link: &Link,
    timeout: Duration,
    call: impl AsyncFnOnce(Api) -> Result<Response<T>, Status>,
) -> Result<(T, Arc<NodeIdentity>), Fault> {
    traced(link, query_untraced(link, timeout, call)).await
}

/// Reports a request and its response to the tracer.
pub(crate) async fn traced<T: TracedResponse>(
    link: &Link,
    request: impl Future<Output = Result<(T, Arc<NodeIdentity>), Fault>>,
) -> Result<(T, Arc<NodeIdentity>), Fault> {
    let span = link.span(T::REQUEST_NAME);
    let response = request.await;
    span.end(response.as_ref().map(|(response, _)| response), T::summary);
    response
}

/// Like [`query_with_identity`], but without tracing, for a background task that can outlive the
/// operation that started it.
pub(crate) async fn query_untraced<T>(
    link: &Link,
    timeout: Duration,
    call: impl AsyncFnOnce(Api) -> Result<Response<T>, Status>,
) -> Result<(T, Arc<NodeIdentity>), Fault> {
    let started_at = Instant::now();
    let request = async {
        let connection = link.any_connection().await?;
        let response = call(connection.api()).await.map(Response::into_inner);
        let response = response.map_err(|status| {
            link.discard(&connection);
            link.fault(&status)
        });
        Ok((response?, connection))
    };
    let (response, connection) = link.with_idle_timeout(timeout, request).await?;
    if connection.identity.has_cluster_id() {
        return Ok((response, connection.identity));
    }
    // The cluster may have gained its random ID or changed members since the connection opened.
    let identity =
        link.with_idle_timeout(timeout, link.identity_since(started_at, &connection)).await?;
    Ok((response, identity))
}
