//! `raft.v1.ClusterRpc`: node identity, usage, traces, backups, upgrades, bootstrapping and
//! stop notices.

use raft_api::pb;
use raft_api::pb::cluster_rpc_server::ClusterRpc;
use raft_core::Index;
use raft_etcd::Backend;
use raft_replica::Outcome;
use tokio::task::spawn_blocking;
use tonic::codegen::BoxStream;
use tonic::metadata::MetadataValue;
use tonic::{Request, Response, Status};

use super::management::Management;
use super::rbac::identity_of;
use super::{lifecycle, unexpected_outcome};
use crate::memory::usage;
use crate::process::clock::wall_ms;

impl Management {
    /// Returns this node's memory usage and limits.
    pub(crate) fn memory(&self) -> pb::GetMemoryResponse {
        let budget = &self.context.node.budget;
        let [state_bytes, log_bytes, snapshot_bytes] = budget.usage();
        let request_bytes = self.context.node.requests.held();
        pb::GetMemoryResponse {
            process_bytes: usage::resident(),
            state_bytes,
            log_bytes,
            snapshot_bytes,
            request_bytes: u64::try_from(request_bytes).unwrap_or(u64::MAX),
            budget_bytes: budget.bytes(),
            data_bytes: budget.data(),
            quota_bytes: budget.quota(),
            quota_disk_node: budget.quota_disk_node(),
            snapshot_needs_space: self.context.node.snapshot_worker.needs_space(),
            ..pb::GetMemoryResponse::default()
        }
    }
}

#[tonic::async_trait]
impl ClusterRpc for Management {
    async fn get_identity(
        &self,
        _request: Request<pb::GetIdentityRequest>,
    ) -> Result<Response<pb::GetIdentityResponse>, Status> {
        let status = self.replica_status().await?;
        let node = &self.context.node;
        let active = node.identity.active_versions();
        let supported = node.identity.supported();
        let certificates = node.security.tls().map(|tls| tls.certificates());
        let expiring = certificates.as_ref().and_then(|certificates| certificates.expires_soon());
        let mut response = Response::new(pb::GetIdentityResponse {
            cluster: node.config.name.clone(),
            cluster_id: node.identity.probable_cluster_id(),
            node_id: node.id.0,
            incarnation: node.incarnation.0,
            process: node.identity.process,
            level: active.format_version,
            level_max: supported.format_version,
            rules: active.machine_version,
            rules_max: supported.machine_version,
            members: self.members(&status.membership),
            clock_ms: wall_ms(),
            runs_on_copy: node.identity.is_copy(),
            is_empty: status.last.0 == 0,
            is_open: node.identity.is_open(),
            rights_checksum: node.security.tls().map(|tls| tls.rights_checksum()),
            reload_error: node.security.tls().map_or_default(|tls| tls.reload_error()),
            certificate_days_left: expiring.map(|(_, days)| days),
            unmet_members: node.identity.uncontacted_members().into_iter().map(|id| id.0).collect(),
        });

        let machine = MetadataValue::from_bytes(node.identity.machine.as_bytes());
        response.metadata_mut().insert_bin(raft_api::status_warnings::STATE_MACHINE, machine);
        let enabled = MetadataValue::from_static("1");
        response.metadata_mut().insert(raft_api::status_warnings::HAS_QUERY_STREAM, enabled);
        if let Some(file) = expiring.and_then(|(expiry, _)| expiry.file.parse().ok()) {
            response.metadata_mut().insert(raft_api::status_warnings::EXPIRING_FILE, file);
        }
        for (id, address) in node.address_book.other_members() {
            let fallback_address = node.address_book.fallback_address(id, &address);
            if let Some(Ok(pair)) =
                fallback_address.map(|(ip, _)| format!("{address}={ip}").parse())
            {
                response.metadata_mut().append(raft_api::status_warnings::DETOURS, pair);
            }
        }
        Ok(response)
    }

    async fn get_memory(
        &self,
        request: Request<pb::GetMemoryRequest>,
    ) -> Result<Response<pb::GetMemoryResponse>, Status> {
        let mut memory = self.memory();
        if request.get_ref().measure_disk {
            let disk = self.context.node.budget.node_disk();
            let measure = spawn_blocking(move || (disk.id(), disk.reserve(memory.state_bytes)));
            (memory.disk_id, memory.disk_reserve_bytes) =
                measure.await.map_err(|error| Status::unavailable(error.to_string()))?;
        }
        let mut response = Response::new(memory);
        let history = self.context.node.budget.history();
        response.metadata_mut().insert(raft_api::status_warnings::HISTORY_BYTES, history.into());
        Ok(response)
    }

    async fn get_key_usage(
        &self,
        request: Request<pb::GetKeyUsageRequest>,
    ) -> Result<Response<pb::GetKeyUsageResponse>, Status> {
        let store = request.extensions().get::<Backend>().cloned();
        let store = store.expect("only a node with the store admits this method");
        let (identity, deadline) = (identity_of(&request), raft_etcd::until_of(&request));
        Ok(Response::new(store.key_usage(identity, request.into_inner(), deadline).await?))
    }

    async fn get_client_usage(
        &self,
        _request: Request<pb::GetClientUsageRequest>,
    ) -> Result<Response<pb::GetClientUsageResponse>, Status> {
        let node = &self.context.node;
        let own = node.security.tls().and_then(|tls| tls.client_port_certificates());
        Ok(Response::new(pb::GetClientUsageResponse {
            clients: node.clients.usage(),
            trusted_cas: own.iter().flat_map(|own| own.trusted.ids()).map(u64::from).collect(),
            own_ca: own.and_then(|own| own.issuer).map(u64::from),
            certificates: node.clients.certificates(),
        }))
    }

    async fn confirm_backup(
        &self,
        _request: Request<pb::ConfirmBackupRequest>,
    ) -> Result<Response<pb::ConfirmBackupResponse>, Status> {
        self.context.node.last_backup.record();
        Ok(Response::new(pb::ConfirmBackupResponse {}))
    }

    async fn get_digest(
        &self,
        _request: Request<pb::GetDigestRequest>,
    ) -> Result<Response<pb::GetDigestResponse>, Status> {
        let stopping = || Status::unavailable(format!("{} is shutting down", self.context.node.id));
        let (status, digest) =
            self.context.handle.status_and_digest().await.ok_or_else(stopping)?;
        Ok(Response::new(pb::GetDigestResponse {
            applied_index: status.applied.0,
            state_hash: status.state_hash,
            digest,
        }))
    }

    async fn get_message_trace(
        &self,
        request: Request<pb::GetMessageTraceRequest>,
    ) -> Result<Response<pb::GetMessageTraceResponse>, Status> {
        let stopping = || Status::unavailable(format!("{} is shutting down", self.context.node.id));
        let trace = self.context.handle.trace(request.get_ref().all).await;
        trace.map(Response::new).ok_or_else(stopping)
    }

    async fn backup(
        &self,
        request: Request<pb::BackupRequest>,
    ) -> Result<Response<BoxStream<pb::BackupResponse>>, Status> {
        let client = raft_etcd::Client::of(&request);
        crate::security::audit::log_backup(self.context.node.id, &client.author());
        let identity = client.identity;
        let backups = &self.context.node.backups;
        Ok(Response::new(backups.send(self.context.clone(), identity, request.into_inner())))
    }

    async fn found(
        &self,
        request: Request<pb::FoundRequest>,
    ) -> Result<Response<pb::FoundResponse>, Status> {
        let status = self.replica_status().await?;
        lifecycle::request_bootstrap(&self.context, &status, request.get_ref())
            .await
            .map_err(Status::failed_precondition)?;
        Ok(Response::new(pb::FoundResponse {}))
    }

    async fn set_stop_notice(
        &self,
        request: Request<pb::SetStopNoticeRequest>,
    ) -> Result<Response<pb::SetStopNoticeResponse>, Status> {
        self.context.node.lifecycle.set_stop_notice(request.get_ref().is_announced);
        Ok(Response::new(pb::SetStopNoticeResponse {}))
    }

    async fn get_stop_notice(
        &self,
        _request: Request<pb::GetStopNoticeRequest>,
    ) -> Result<Response<pb::GetStopNoticeResponse>, Status> {
        let is_announced = self.context.node.lifecycle.has_stop_notice();
        Ok(Response::new(pb::GetStopNoticeResponse { is_announced }))
    }

    async fn upgrade(
        &self,
        request: Request<pb::UpgradeRequest>,
    ) -> Result<Response<pb::UpgradeResponse>, Status> {
        let identity = &self.context.node.identity;
        let before = identity.active_versions();
        let result = match self.context.confirm_admin(identity_of(&request)).await? {
            Ok(()) => self.context.handle.upgrade().await,
            Err(error) => Err(error),
        };
        let header = match result {
            Ok(Outcome::Done) => self.context.header(Index(0)),
            Ok(Outcome::Applied { id, .. }) => self.context.header(id.index),
            Ok(other) => return Err(unexpected_outcome(&other)),
            Err(error) => self.context.error_header(error),
        };
        let after = identity.active_versions();
        Ok(Response::new(pb::UpgradeResponse {
            header: Some(header),
            level: after.format_version,
            level_before: before.format_version,
            rules: after.machine_version,
            rules_before: before.machine_version,
        }))
    }
}
