//! The fake server's RPC handlers.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream::{self, BoxStream, StreamExt as _};
use raft_api::pb;
use raft_api::pb::cluster_rpc_server::ClusterRpc;
use raft_api::pb::management_rpc_server::ManagementRpc;
use raft_kv::Command;
use tonic::metadata::MetadataValue;
use tonic::{Request, Response, Status, Streaming};

use super::world::{Act, World};

#[derive(Clone)]
pub(super) struct Node {
    pub(super) id: u64,
    pub(super) world: Arc<Mutex<World>>,
}

impl Node {
    fn world(&self) -> MutexGuard<'_, World> {
        self.world.lock().unwrap()
    }

    /// The node that serves a request: the leader, if this node forwards the request.
    fn server_of<T>(&self, request: &Request<T>) -> Self {
        let world = self.world();
        let forwards = world.followers_serve && request.metadata().contains_key(pb::FORWARD);
        Self { id: if forwards { world.leader } else { self.id }, world: Arc::clone(&self.world) }
    }

    /// Handles a write, and responds when the script says so.
    async fn write(&self, session: pb::Session, command: &Bytes) -> pb::ProposeResponse {
        let is_late = std::mem::take(&mut self.world().responds_after_retry);
        let Some(response) = self.execute(session, command) else {
            return std::future::pending().await;
        };
        if is_late {
            let received = self.world().writes.len();
            while self.world().writes.len() == received {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        }
        response
    }

    /// Executes a write. Returns `None` if the node never responds.
    fn execute(&self, session: pb::Session, command: &Bytes) -> Option<pb::ProposeResponse> {
        let mut world = self.world();
        world.writes.push((self.id, session));
        let act = world.script.get_mut(&self.id).and_then(VecDeque::pop_front);
        let mut refusal = pb::Refusal::None;
        let mut result = Bytes::new();
        let mut duplicate = false;
        let mut leader = world.leader;
        match act {
            Some(Act::NotLeader { hint }) => {
                leader = hint;
                refusal = pb::Refusal::NotLeader;
            }
            Some(Act::Refuse(reason)) => refusal = reason,
            Some(Act::Hang) => return None,
            _ if world.leader != self.id => refusal = pb::Refusal::NotLeader,
            _ if session.id <= world.forgotten => refusal = pb::Refusal::SessionUnknown,
            Some(Act::ApplyInDoubt) => {
                world.apply(session, command);
                refusal = pb::Refusal::OutcomeUnknown;
            }
            Some(Act::ApplyAndHang) => {
                world.apply(session, command);
                return None;
            }
            Some(Act::Lose) => result = super::new_store().apply_bytes(command),
            Some(Act::ApplyTwice) => {
                world.apply(session, command);
                result = world.store.apply_bytes(command);
            }
            Some(Act::Apply) | None => (result, duplicate) = world.apply(session, command),
        }
        let header = world.header(self.id, refusal);
        Some(pb::ProposeResponse {
            reason: None,
            success: header.success,
            leader_id: leader,
            leader_addr: world.addrs.get(&leader).cloned().unwrap_or_default(),
            term: header.term,
            index: header.index,
            result,
            refusal: header.refusal,
            message: header.message,
            duplicate,
            node_id: self.id,
            members_as_of: world.members_as_of,
        })
    }
}

#[tonic::async_trait]
impl ClusterRpc for Node {
    async fn get_identity(
        &self,
        _: Request<pb::GetIdentityRequest>,
    ) -> Result<Response<pb::GetIdentityResponse>, Status> {
        let mut world = self.world();
        world.identified += 1;
        let mut response = Response::new(pb::GetIdentityResponse {
            cluster: world.cluster.clone(),
            cluster_id: if world.lacks_id { 0 } else { world.cluster_id },
            node_id: self.id,
            incarnation: world.cluster_id * 100 + self.id,
            process: world.cluster_id * 100 + self.id,
            members: world.members.values().cloned().collect(),
            runs_on_copy: world.copied.contains(&self.id),
            is_open: world.open.contains(&self.id),
            rights_checksum: world.rights.get(&self.id).copied(),
            reload_error: String::new(),
            certificate_days_left: world.certificate_days_left.get(&self.id).copied(),
            level: world.format_version,
            level_max: world
                .format_version_max
                .get(&self.id)
                .copied()
                .unwrap_or(world.format_version),
            rules: world.machine_version,
            rules_max: world.machine_version_max,
            ..pb::GetIdentityResponse::default()
        });
        if let Some(name) = &world.state_machine {
            let name = MetadataValue::from_bytes(name.as_bytes());
            response.metadata_mut().insert_bin(raft_api::status_warnings::STATE_MACHINE, name);
        }
        Ok(response)
    }

    async fn get_digest(
        &self,
        _: Request<pb::GetDigestRequest>,
    ) -> Result<Response<pb::GetDigestResponse>, Status> {
        let world = self.world();
        let applied_index = world.applied;
        let digest = world.digests.get(&self.id).copied();
        Ok(Response::new(pb::GetDigestResponse { applied_index, state_hash: 0, digest }))
    }

    async fn get_memory(
        &self,
        _: Request<pb::GetMemoryRequest>,
    ) -> Result<Response<pb::GetMemoryResponse>, Status> {
        let snapshot_needs_space = self.world().snapshot_needs_space.contains(&self.id);
        let memory = pb::GetMemoryResponse { snapshot_needs_space, ..Default::default() };
        if snapshot_needs_space {
            Ok(Response::new(memory))
        } else {
            Err(Status::unimplemented(""))
        }
    }

    async fn backup(
        &self,
        _: Request<pb::BackupRequest>,
    ) -> Result<Response<BoxStream<'static, Result<pb::BackupResponse, Status>>>, Status> {
        let chunks = self.world().backups.pop_front();
        let chunks = chunks.ok_or_else(|| Status::unimplemented(""))?;
        Ok(Response::new(stream::iter(chunks.into_iter().map(Ok)).boxed()))
    }

    async fn upgrade(
        &self,
        _: Request<pb::UpgradeRequest>,
    ) -> Result<Response<pb::UpgradeResponse>, Status> {
        let mut world = self.world();
        let refusal = match world.obstacle {
            _ if world.leader != self.id => pb::Refusal::NotLeader,
            "" => pb::Refusal::None,
            _ => pb::Refusal::Invalid,
        };
        let format_version_before = 1 + world.upgrades;
        if refusal == pb::Refusal::None {
            world.upgrades = 1;
        }
        let format_version = 1 + world.upgrades;
        let message = world.obstacle.to_owned();
        let header = Some(pb::Header { message, ..world.header(self.id, refusal) });
        Ok(Response::new(pb::UpgradeResponse {
            header,
            level: format_version,
            level_before: format_version_before,
            ..Default::default()
        }))
    }
}

#[tonic::async_trait]
impl ManagementRpc for Node {
    async fn get_leader(
        &self,
        _: Request<pb::GetLeaderRequest>,
    ) -> Result<Response<pb::GetLeaderResponse>, Status> {
        let delay = self.world().get_leader_delay;
        tokio::time::sleep(delay).await;
        let world = self.world();
        let pb::Header { leader_id, leader_addr, term, node_id, .. } =
            world.header(self.id, pb::Refusal::None);
        let response = match world.removed.get(&node_id) {
            Some(left) => pb::GetLeaderResponse {
                term,
                node_id,
                removed: true,
                leader_id: world.former_leader,
                leader_addr: world.addrs.get(&world.former_leader).cloned().unwrap_or_default(),
                member_addrs: left.clone(),
                cluster: world.cluster.clone(),
            },
            None => pb::GetLeaderResponse {
                leader_id,
                leader_addr,
                term,
                node_id,
                cluster: world.cluster.clone(),
                ..pb::GetLeaderResponse::default()
            },
        };
        Ok(Response::new(response))
    }

    async fn get_configuration(
        &self,
        _: Request<pb::GetConfigurationRequest>,
    ) -> Result<Response<pb::GetConfigurationResponse>, Status> {
        let mut world = self.world();
        if world.hides_members {
            return Err(Status::unavailable(""));
        }
        let (members, joint) = world.read_members();
        Ok(Response::new(pb::GetConfigurationResponse {
            cluster: world.cluster.clone(),
            members,
            joint,
            leader_id: world.leader,
            term: world.term,
            node_id: self.id,
            removed: world.removed.contains_key(&self.id),
        }))
    }

    async fn set_configuration(
        &self,
        request: Request<pb::SetConfigurationRequest>,
    ) -> Result<Response<pb::SetConfigurationResponse>, Status> {
        let response = {
            let mut world = self.world();
            let outcome = world.change(self.id, &request.into_inner());
            outcome.map(|(refusal, message)| {
                let message = message.to_owned();
                let header = Some(pb::Header { message, ..world.header(self.id, refusal) });
                let members = world.members.values().cloned().collect();
                let joint = world.joint_reads_left.is_some();
                pb::SetConfigurationResponse { header, members, joint }
            })
        };
        match response {
            Some(response) => Ok(Response::new(response)),
            None => std::future::pending().await,
        }
    }

    async fn transfer_leadership(
        &self,
        request: Request<pb::TransferLeadershipRequest>,
    ) -> Result<Response<pb::TransferLeadershipResponse>, Status> {
        let header = {
            let mut world = self.world();
            let outcome = world.transfer(self.id, request.into_inner().to);
            outcome.map(|(refusal, message)| {
                let message = message.to_owned();
                pb::Header { message, ..world.header(self.id, refusal) }
            })
        };
        match header {
            header @ Some(_) => Ok(Response::new(pb::TransferLeadershipResponse { header })),
            None => std::future::pending().await,
        }
    }

    async fn open_session(
        &self,
        request: Request<pb::OpenSessionRequest>,
    ) -> Result<Response<pb::OpenSessionResponse>, Status> {
        let server = self.server_of(&request);
        let mut world = self.world();
        let leads = world.leader == server.id;
        let refusal = if leads { pb::Refusal::None } else { pb::Refusal::NotLeader };
        world.sessions += u64::from(leads);
        let header = Some(world.header(self.id, refusal));
        Ok(Response::new(pb::OpenSessionResponse { header, session_id: world.sessions }))
    }

    async fn propose(
        &self,
        request: Request<pb::ProposeRequest>,
    ) -> Result<Response<pb::ProposeResponse>, Status> {
        let server = self.server_of(&request);
        let request = request.into_inner();
        let is_request = raft_kv::request::Request::has_tag(&request.data);
        let is_command = is_request || Command::decode(&request.data).is_ok();
        assert!(is_command || self.world().echoes, "the client sends store commands");
        let session = request.session.expect("writes have a session");
        let response = server.write(session, &request.data).await;
        Ok(Response::new(pb::ProposeResponse { node_id: self.id, ..response }))
    }

    /// Closes the stream after the first rejection.
    async fn propose_stream(
        &self,
        request: Request<Streaming<pb::ProposeRequest>>,
    ) -> Result<Response<BoxStream<'static, Result<pb::ProposeResponse, Status>>>, Status> {
        let node = Self { id: self.id, world: Arc::clone(&self.world) };
        let responses = stream::unfold(Some((node, request.into_inner())), async |state| {
            let (node, mut requests) = state?;
            let request = requests.message().await.ok()??;
            let session = request.session.expect("writes have a session");
            let response = node.write(session, &request.data).await;
            let rest = response.success.then_some((node, requests));
            Some((Ok(response), rest))
        });
        Ok(Response::new(responses.boxed()))
    }

    async fn query(
        &self,
        request: Request<pb::QueryRequest>,
    ) -> Result<Response<pb::QueryResponse>, Status> {
        let request = request.into_inner();
        let delay = self.world().read_delay;
        if !delay.is_zero() {
            tokio::time::sleep(delay).await;
        }
        let mut world = self.world();
        world.reads += 1;
        let stale = request.consistency() == pb::Consistency::Stale || world.followers_serve;
        let (refusal, result) = if world.leader != self.id && !stale {
            (pb::Refusal::NotLeader, Bytes::new())
        } else if world.echoes {
            (pb::Refusal::None, request.data)
        } else {
            (pb::Refusal::None, world.store.query_bytes(&request.data).unwrap())
        };
        let header = Some(world.header(self.id, refusal));
        Ok(Response::new(pb::QueryResponse { header, result }))
    }

    async fn status(
        &self,
        _: Request<pb::StatusRequest>,
    ) -> Result<Response<pb::StatusResponse>, Status> {
        let world = self.world();
        let leads = world.leader == self.id;
        let index = if world.wiped == Some(self.id) { 0 } else { world.applied };
        let index = world.truncated_logs.get(&self.id).copied().unwrap_or(index);
        let index = world.stalled.get(&self.id).copied().unwrap_or(index);
        let matched = |id| world.stalled.get(&id).copied().unwrap_or(world.applied);
        let uptime = world.started_at.map_or_default(|at| at.elapsed());
        let peers = world.addrs.keys().filter(|&&id| leads && id != self.id);
        let peers = peers.map(|&id| pb::PeerStatus {
            id,
            match_index: if world.confirmed_nothing { 0 } else { matched(id) },
            heard_ms: world.unheard_ms.get(&id).copied().unwrap_or(0),
            ..Default::default()
        });
        let mut response = Response::new(pb::StatusResponse {
            node_id: self.id,
            cluster: world.cluster.clone(),
            role: if leads { pb::Role::Leader } else { pb::Role::Follower }.into(),
            term: world.term,
            leader_id: world.leader,
            commit_index: index,
            applied_index: index,
            last_index: index,
            state_hash: world.hashes.get(&self.id).copied().unwrap_or(index * 0x1_0001),
            peers: peers.collect(),
            messages_dropped: world.messages_dropped,
            uptime_ms: uptime.as_millis().try_into().unwrap(),
            is_in_doubt: world.in_doubt.contains(&self.id),
            is_disputed: world.disputed.contains(&self.id),
            state: pb::ServingState::Serving.into(),
            readmitting: world.readmitting.clone(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            data_dir: format!("/data/n{}", self.id),
            removed: world.removed.contains_key(&self.id),
            disk_space: world.disk_space.get(&self.id).copied().unwrap_or_default().into(),
            ..pb::StatusResponse::default()
        });
        let diagnostics = world.diagnostics.get(&self.id).cloned().unwrap_or_default();
        diagnostics.attach(response.metadata_mut());
        Ok(response)
    }
}
