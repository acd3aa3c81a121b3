//! `raft.v1.ManagementRpc`, which works with any state machine.

use raft_api::pb::management_rpc_server::ManagementRpc;
use raft_api::pb::{self, Diagnostics};
use std::sync::atomic::Ordering;

use raft_api::contact::{
    NodeAddresses, future_voters, mark_future_voters, members_from_wire, members_to_wire,
    roles_from_wire,
};
use raft_core::PendingHandover;
use raft_core::{Index, Membership, MembershipChange, NodeId, RoleName, Token};
use raft_replica::driver::{ClientPolicy, ServingState};
use raft_replica::{Outcome, Refused, RequestKind};
use tokio::sync::oneshot;
use tonic::codegen::BoxStream;
use tonic::{Request, Response, Status, Streaming};

use super::rbac::{Payload, identity_of};
use super::{
    ServiceContext, consistency, owners, relay, transfer_error_message, unexpected_outcome, wire_id,
};
use crate::event_loop::{HealthQuery, NodeHealth, STALL_THRESHOLD};
use crate::handle::{RequestError, Write};
use crate::program;
use crate::storage::writer::Space;

/// `raft.v1.ManagementRpc`.
#[derive(Debug)]
pub(crate) struct Management {
    pub(crate) context: ServiceContext,
}

type Reply<T> = Result<Response<T>, Status>;

#[tonic::async_trait]
impl ManagementRpc for Management {
    async fn get_leader(
        &self,
        _request: Request<pb::GetLeaderRequest>,
    ) -> Reply<pb::GetLeaderResponse> {
        let view = self.context.handle.view();
        let others = if view.is_removed() {
            self.context.node.address_book.other_members()
        } else {
            Vec::new()
        };
        let others = others.into_iter().filter(|(_, addr)| !addr.is_empty());
        Ok(Response::new(pb::GetLeaderResponse {
            leader_id: wire_id(view.leader),
            leader_addr: self.context.client_address(view.leader),
            term: view.term.0,
            node_id: self.context.node.id.0,
            removed: view.is_removed(),
            member_addrs: others.map(|(_, addr)| addr).collect(),
            cluster: self.context.node.config.name.clone(),
        }))
    }

    async fn get_configuration(
        &self,
        _request: Request<pb::GetConfigurationRequest>,
    ) -> Reply<pb::GetConfigurationResponse> {
        let status = self.replica_status().await?;
        Ok(Response::new(pb::GetConfigurationResponse {
            cluster: self.context.node.config.name.clone(),
            members: self.members(&status.membership),
            joint: !status.membership.outgoing.is_empty(),
            leader_id: wire_id(status.leader),
            term: status.term.0,
            node_id: self.context.node.id.0,
            // The view also includes a removal that is in this node's log but not known to be
            // committed. As long as the node has a leader, such a removal can still be undone.
            removed: status.removed
                || (status.leader.is_none() && self.context.handle.view().is_removed()),
        }))
    }

    async fn set_configuration(
        &self,
        request: Request<pb::SetConfigurationRequest>,
    ) -> Reply<pb::SetConfigurationResponse> {
        let confirmed = self.context.confirm_admin(identity_of(&request)).await?;
        let result = match confirmed.and_then(|()| requested_change(request.into_inner())) {
            Ok(change) => self.context.handle.change_membership(change).await,
            Err(error) => Err(error),
        };
        let header = match result {
            Ok(Outcome::Done) => self.context.header(Index(0)),
            Ok(other) => return Err(unexpected_outcome(&other)),
            Err(error) => self.context.error_header(error),
        };
        let status = self.replica_status().await?;
        Ok(Response::new(pb::SetConfigurationResponse {
            header: Some(header),
            members: self.members(&status.membership),
            joint: status.membership.is_joint(),
        }))
    }

    async fn transfer_leadership(
        &self,
        request: Request<pb::TransferLeadershipRequest>,
    ) -> Reply<pb::TransferLeadershipResponse> {
        if let Err(error) = self.context.confirm_admin(identity_of(&request)).await? {
            let header = Some(self.context.error_header(error));
            return Ok(Response::new(pb::TransferLeadershipResponse { header }));
        }
        let to = Some(request.into_inner().to).filter(|&to| to != 0).map(NodeId);
        let header = match self.context.handle.transfer(to).await {
            Ok(Outcome::Done) => self.context.header(Index(0)),
            Ok(other) => return Err(unexpected_outcome(&other)),
            Err(RequestError::Replica(Refused::Transfer(reason))) => {
                let header =
                    self.context.error_header(RequestError::Replica(Refused::Transfer(reason)));
                pb::Header { message: transfer_error_message(reason, to), ..header }
            }
            Err(error) => self.context.error_header(error),
        };
        Ok(Response::new(pb::TransferLeadershipResponse { header: Some(header) }))
    }

    async fn open_session(
        &self,
        request: Request<pb::OpenSessionRequest>,
    ) -> Reply<pb::OpenSessionResponse> {
        if let Some(forwarder) = relay::requested_forwarder(&request) {
            return Ok(Response::new(relay::open_session(&forwarder, request).await));
        }
        let client = owners::from_call(&request);
        let result =
            self.context.handle.propose(Write::new(RequestKind::OpenSession, client)).await;
        self.context.open_session_response(result).map(Response::new)
    }

    /// The fast path serves every write that does not request forwarding.
    async fn propose(&self, request: Request<pb::ProposeRequest>) -> Reply<pb::ProposeResponse> {
        let Some(forwarder) = relay::requested_forwarder(&request) else {
            return Err(Status::internal("the write bypassed the fast path"));
        };
        Ok(relay::propose(&forwarder, request).await?.into_forwarded())
    }

    /// raft-rpc serves plain gRPC streams. Only requests that need tonic's server, for example
    /// because they are compressed, arrive here.
    async fn propose_stream(
        &self,
        _request: Request<Streaming<pb::ProposeRequest>>,
    ) -> Reply<BoxStream<pb::ProposeResponse>> {
        Err(Status::unimplemented("compressed messages are not supported"))
    }

    async fn query(&self, request: Request<pb::QueryRequest>) -> Reply<pb::QueryResponse> {
        let caller = raft_etcd::Client::of(&request);
        let pb::QueryRequest { data, consistency: wire } = request.into_inner();
        let read = |query| self.context.handle.query(query, consistency(wire));
        let result = self.context.run_as(&caller, Payload::Query(data), read).await?;
        self.context.query_response(result).map(Response::new)
    }

    async fn status(&self, request: Request<pb::StatusRequest>) -> Reply<pb::StatusResponse> {
        let pb::StatusRequest { stages } = *request.get_ref();
        let status = self.replica_status().await?;
        let stages = if stages { self.context.node.stages.to_wire() } else { Vec::new() };
        let mut response =
            Response::new(pb::StatusResponse { stages, ..self.status_response(&status) });
        if Diagnostics::is_requested(request.metadata()) {
            let health = self.health().await.ok_or_else(|| self.shutdown_error())?;
            self.diagnostics(&health).await.attach(response.metadata_mut());
        }
        Ok(response)
    }
}

impl Management {
    /// Queries the event loop. `None` if the node is stopping.
    async fn health(&self) -> Option<NodeHealth> {
        let (reply, health) = oneshot::channel();
        self.context.node.health_queries.send(HealthQuery::State(reply)).await.ok()?;
        health.await.ok()
    }

    /// Collects this node's problems and past recoveries.
    pub(crate) async fn diagnostics(&self, health: &NodeHealth) -> Diagnostics {
        let node = &self.context.node;
        let links = health.links.iter().filter(|link| health.status.membership.contains(link.peer));
        let links = links.filter_map(|link| link.error.clone()).chain(node.forwarding.error());
        let links = links.collect();
        let set_aside = node.set_aside.count(&node.data_dir).await;
        Diagnostics {
            links,
            is_disk_stalled: STALL_THRESHOLD <= health.disk_wait,
            is_joining: self.context.handle.view().is_joining(),
            storage_repairs: node.counters.storage_repairs.load(Ordering::Relaxed),
            is_repairing: health.is_repairing,
            waiting_for: awaited_nodes(health),
            readmissions: node.counters.readmissions.load(Ordering::Relaxed),
            set_aside: u64::try_from(set_aside).unwrap_or(u64::MAX),
            contradicted: health.contradicted.iter().map(|id| id.0).collect(),
        }
    }

    pub(super) async fn replica_status(&self) -> Result<raft_replica::Status, Status> {
        self.context.handle.status().await.ok_or_else(|| self.shutdown_error())
    }

    fn shutdown_error(&self) -> Status {
        Status::unavailable(format!("{} is shutting down", self.context.node.id))
    }

    pub(super) fn members(&self, membership: &Membership) -> Vec<pb::Member> {
        let mut members = members_to_wire(membership);
        // If an older version bootstrapped the cluster, some addresses are only in the cluster
        // file, not in the log.
        for member in &mut members {
            if let Some(node) = self.context.node.config.node(NodeId(member.id))
                && member.peer_addr.is_empty()
            {
                let NodeAddresses { peer, client, http } = node.contact();
                member.peer_addr = peer;
                member.client_addr = client;
                member.http_addr = http;
            }
        }
        members
    }

    /// Builds a status response without the latency stages.
    pub(crate) fn status_response(&self, status: &raft_replica::Status) -> pb::StatusResponse {
        let node = &self.context.node;
        let peer = |peer: &raft_replica::PeerStatus| pb::PeerStatus {
            id: peer.id.0,
            match_index: peer.matched.0,
            next_index: peer.next.0,
            state: peer.state.to_owned(),
            heard_ms: peer.heard_ms,
            is_in_doubt: peer.is_in_doubt,
        };
        let serving = self.context.handle.view().serving;
        let is_shedding = serving.clients == ClientPolicy::TurnAway;
        pb::StatusResponse {
            node_id: node.id.0,
            cluster: node.config.name.clone(),
            role: role(status).into(),
            term: status.term.0,
            leader_id: wire_id(status.leader),
            leader_addr: self.context.client_address(status.leader),
            first_index: status.first.0,
            last_index: status.last.0,
            durable_index: status.durable.0,
            commit_index: status.commit.0,
            applied_index: status.applied.0,
            snapshot_index: status.snapshot.0,
            state_hash: status.state_hash,
            peers: status.peers.iter().map(peer).collect(),
            sessions: status.sessions,
            duplicates: status.duplicates,
            pid: u64::from(std::process::id()),
            uptime_ms: u64::try_from(node.started.elapsed().as_millis()).unwrap_or(u64::MAX),
            version: program::version().to_owned(),
            debug_build: cfg!(debug_assertions),
            incarnation: node.incarnation.0,
            data_dir: node.data_dir.display().to_string(),
            entries_persisted: node.stats.entries(),
            syncs: node.stats.syncs(),
            keys: status.items,
            campaigns_timeout: node.counters.campaigns_timeout.load(Ordering::Relaxed),
            campaigns_leader_lost: node.counters.campaigns_leader_lost.load(Ordering::Relaxed),
            campaigns_transfer: node.counters.campaigns_transfer.load(Ordering::Relaxed),
            messages_dropped: node.counters.messages_dropped.load(Ordering::Relaxed),
            removed: status.removed,
            disk_slow: status.disk_slow,
            snapshot_bytes_received: node.counters.snapshot_bytes_received.load(Ordering::Relaxed),
            disk_space: disk_space(node.stats.space()).into(),
            stages: Vec::new(),
            is_in_doubt: status.is_in_doubt,
            is_disputed: status.is_disputed,
            readmitting: readmitting(&status.membership),
            shedding_reason: if is_shedding { serving.reason().to_owned() } else { String::new() },
            state: serving_state(serving.state).into(),
            pending_handover: status.pending_handover.as_ref().map(pending_handover),
            priority: node.priority,
            future_voters: future_voters(&status.membership),
        }
    }
}

fn serving_state(state: ServingState) -> pb::ServingState {
    match state {
        ServingState::Serving => pb::ServingState::Serving,
        ServingState::Starting => pb::ServingState::Starting,
        ServingState::Joining => pb::ServingState::Joining,
        ServingState::Lagging => pb::ServingState::Lagging,
        ServingState::CutOff => pb::ServingState::CutOff,
        ServingState::Disputed => pb::ServingState::Disputed,
        ServingState::DiskFull => pb::ServingState::DiskFull,
        ServingState::DiskStalled => pb::ServingState::DiskStalled,
        ServingState::Removed => pb::ServingState::Removed,
        ServingState::Stopping => pb::ServingState::Stopping,
    }
}

fn pending_handover(handover: &PendingHandover) -> pb::PendingHandover {
    pb::PendingHandover {
        to: handover.to.0,
        unreached: handover.unreached.iter().map(|id| id.0).collect(),
        wait_ms: handover.wait.map(|wait| wait.as_millis().try_into().unwrap_or(u64::MAX)),
    }
}

/// The voters that an election may be waiting for. Empty if there is a leader.
fn awaited_nodes(health: &NodeHealth) -> Vec<u64> {
    let status = &health.status;
    if status.leader.is_some() {
        return Vec::new();
    }
    let is_connected = |id| health.links.iter().any(|link| link.peer == id && link.is_connected);
    let mut awaited = &status.membership.voters | &status.membership.outgoing;
    awaited.extend(&health.consulted);
    awaited.into_iter().filter(|&id| id != status.id && !is_connected(id)).map(|id| id.0).collect()
}

/// The learners that the leader is readmitting as voters.
pub(crate) fn readmitting(membership: &Membership) -> Vec<u64> {
    let is_readmitting = |&id: &NodeId| {
        let record = pb::MemberRecord::of(membership, id);
        // A member that the etcd API has added also wants a vote, but has no name until it starts.
        let is_new = record.name.is_empty() && !record.peer_urls.is_empty();
        record.wants_vote && !is_new && !membership.is_voter(id)
    };
    membership.members().into_iter().filter(is_readmitting).map(|id| id.0).collect()
}

fn disk_space(space: Space) -> pb::DiskSpace {
    match space {
        Space::Enough => pb::DiskSpace::Enough,
        Space::Short => pb::DiskSpace::Short,
        Space::Out => pb::DiskSpace::Out,
    }
}

fn role(status: &raft_replica::Status) -> pb::Role {
    match status.role {
        RoleName::Follower if status.is_learner => pb::Role::Learner,
        RoleName::Follower => pb::Role::Follower,
        RoleName::PreCandidate => pb::Role::PreCandidate,
        RoleName::Candidate => pb::Role::Candidate,
        RoleName::Leader => pb::Role::Leader,
    }
}

/// Converts a membership change request. The driver replaces the token.
fn requested_change(
    request: pb::SetConfigurationRequest,
) -> Result<MembershipChange, RequestError> {
    let pb::SetConfigurationRequest { members, expected, force, future_voters } = request;
    let mut target = members_from_wire(members).map_err(invalid)?;
    mark_future_voters(&mut target, &future_voters);
    let from =
        if expected.is_empty() { None } else { Some(roles_from_wire(expected).map_err(invalid)?) };
    Ok(MembershipChange { token: Token::default(), target, from, force, replaced: None })
}

/// The error for an invalid request.
pub(super) fn invalid(reason: impl std::fmt::Display) -> RequestError {
    RequestError::Replica(Refused::Invalid(reason.to_string()))
}
