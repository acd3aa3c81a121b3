//! `raft-server` as the system under test, using only RPCs that are available to every operator.

pub(crate) mod contents;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use chaos_files::check::CheckId;
use chaos_files::results::SystemKind;
use futures_util::future::BoxFuture;
use nix::sys::signal::Signal;
use parking_lot::Mutex;
use raft_api::pb::cluster_rpc_client::ClusterRpcClient;
use raft_api::pb::management_rpc_client::ManagementRpcClient;
use raft_api::pb::{Diagnostics, GetMessageTraceRequest, GetMessageTraceResponse, StatusRequest};
use raft_config::{ClusterSpec, NodeConfig};
use raft_sdk::ClientCertificate;
use tonic::transport::Channel;

use self::contents::Contents;
use super::adapter::{
    Adapter, Hashes, Injection, NodeCommand, NodeStart, Observer, StoreGuarantees,
};
use super::benches::{APPEND_TO_LISTS, Benches, WRITE_ONCE};
use super::status::NodeReport;
use super::{NodeLayout, PROGRAM, System, SystemFile, channel};
use crate::NodeId;
use crate::exit::Failure;
use crate::plan::{Fault, LoadPlan};
use crate::process::binaries;

/// The management client of a node.
pub(crate) type ManagementClient = ManagementRpcClient<Channel>;

pub(super) struct Raft;

impl Adapter for Raft {
    fn kind(&self, _file: &SystemFile) -> SystemKind {
        SystemKind::Raft
    }

    /// The cluster file already defines the nodes' directories and ports.
    fn assign_layouts(
        &self,
        _: &mut SystemFile,
        _: &ClusterSpec,
        _: Option<&Path>,
    ) -> Result<BTreeMap<u64, NodeLayout>, Failure> {
        Ok(BTreeMap::new())
    }

    fn server_binary(&self, file: &SystemFile) -> Option<PathBuf> {
        let program = file.settings.get(PROGRAM)?;
        let is_default = SystemFile::default().settings.get(PROGRAM) == Some(program);
        let found = || binaries::find(Path::new(program), None).unwrap_or_else(|| program.into());
        (!is_default).then(found)
    }

    fn node_command(&self, system: &System, start: NodeStart<'_>) -> Result<NodeCommand, Failure> {
        system.server_command(start.program, start.config, start.node)
    }

    fn stop_signal(&self) -> Signal {
        Signal::SIGTERM
    }

    fn timeout(&self, _file: &SystemFile) -> Option<Duration> {
        None
    }

    fn tls_unsupported_reason(&self) -> Option<&'static str> {
        None
    }

    fn injection(&self) -> Injection {
        Injection::Server
    }

    fn unsupported_reason(&self, _fault: &Fault) -> Option<&'static str> {
        None
    }

    fn snapshot_wait_skip_reason(&self) -> Option<&'static str> {
        None
    }

    fn benches(&self, _file: &SystemFile, load: &LoadPlan, _nodes: usize) -> Benches {
        let traced = if load.portable { WRITE_ONCE } else { APPEND_TO_LISTS };
        Benches::built_in(load, traced).with_spare_writers(load)
    }

    fn store(&self) -> Option<StoreGuarantees> {
        Some(StoreGuarantees::Strict)
    }

    fn check_skip_reason(&self, _check: CheckId) -> Option<&'static str> {
        None
    }

    fn observer(&self, _: &System, config: &ClusterSpec) -> Result<Arc<dyn Observer>, Failure> {
        let certificate = channel::certificate(config)?;
        let observer =
            RaftObserver { config: config.clone(), certificate, channels: Mutex::default() };
        config.nodes.iter().try_for_each(|node| observer.add(node))?;
        Ok(Arc::new(observer))
    }
}

/// Creates a node's management client. It connects lazily.
pub(crate) fn management_client(
    config: &ClusterSpec,
    node: &NodeConfig,
) -> Result<ManagementClient, Failure> {
    connect(node, channel::certificate(config)?.as_ref()).map(ManagementRpcClient::new)
}

fn connect(node: &NodeConfig, certificate: Option<&ClientCertificate>) -> Result<Channel, Failure> {
    let endpoint = channel::endpoint(&node.client).map_err(Failure::usage)?;
    Ok(channel::lazy(&endpoint.connect_timeout(Duration::from_millis(500)), certificate))
}

#[derive(Debug)]
struct RaftObserver {
    config: ClusterSpec,
    /// The certificate for the connections, if the cluster uses TLS.
    certificate: Option<ClientCertificate>,
    channels: Mutex<BTreeMap<NodeId, Channel>>,
}

impl Observer for RaftObserver {
    fn status(&self, id: NodeId) -> BoxFuture<'_, Result<NodeReport, tonic::Status>> {
        let mut client = ManagementRpcClient::new(self.channels.lock()[&id].clone());
        Box::pin(
            async move { Ok(client.status(StatusRequest::default()).await?.into_inner().into()) },
        )
    }

    fn can_be_current(&self, term: u64, term_min: u64) -> bool {
        term_min <= term
    }

    fn hashes(&self) -> Hashes {
        Hashes::Always
    }

    fn trace(&self, id: NodeId, all: bool) -> BoxFuture<'_, Option<GetMessageTraceResponse>> {
        let mut client = ClusterRpcClient::new(self.channels.lock()[&id].clone());
        Box::pin(async move {
            let response = client.get_message_trace(GetMessageTraceRequest { all }).await;
            Some(response.ok()?.into_inner())
        })
    }

    fn storage_repairs(&self, id: NodeId) -> BoxFuture<'_, Option<u64>> {
        let mut client = ManagementRpcClient::new(self.channels.lock()[&id].clone());
        Box::pin(async move {
            let mut request = tonic::Request::new(StatusRequest::default());
            Diagnostics::request(request.metadata_mut());
            let response = client.status(request).await.ok()?;
            Some(Diagnostics::from_metadata(response.metadata()).ok()?.storage_repairs)
        })
    }

    fn contents<'a>(&'a self, members: &'a [NodeId]) -> BoxFuture<'a, Option<Contents>> {
        Box::pin(async { Some(contents::read(&self.config, members).await) })
    }

    fn check_load(&self, leader: NodeId) -> BoxFuture<'_, Result<(), Failure>> {
        Box::pin(contents::check_is_store(&self.config, leader))
    }

    fn add(&self, node: &NodeConfig) -> Result<(), Failure> {
        self.channels.lock().insert(node.id, connect(node, self.certificate.as_ref())?);
        Ok(())
    }
}
