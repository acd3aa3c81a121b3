//! Queries a node's memory usage.

use raft_api::pb;
use raft_api::pb::cluster_rpc_client::ClusterRpcClient;

use super::Client;
use crate::Fault;

/// A node's memory usage in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeMemory {
    /// The memory used by the process.
    pub process: u64,
    /// The state: all keys and values, including index overhead.
    pub state: u64,
    /// The revision history, for watches and historical reads.
    pub history: u64,
    /// The in-memory Raft log.
    pub log: u64,
    /// Old data retained only for a snapshot in progress.
    pub snapshot: u64,
    /// In-flight requests.
    pub requests: u64,
    /// The combined budget for state, history, log and snapshot.
    pub budget: u64,
    /// The total size of all keys and values.
    pub data: u64,
    /// The limit on `state`.
    pub quota: u64,
    /// The node whose disk limits the quota, unless the memory or `storage.quota` does.
    pub quota_disk_node: Option<u64>,
    /// Whether the last snapshot ran out of disk space. Until space is freed, the Raft log grows in
    /// memory and on disk.
    pub snapshot_needs_space: bool,
}

#[doc(hidden)]
impl Client {
    /// The memory usage of the node at this address.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe: it changes nothing in the cluster.
    pub async fn memory(&self, addr: &str) -> Result<NodeMemory, Fault> {
        let response = self.get_memory(addr, pb::GetMemoryRequest::default()).await?;
        let history = response.metadata().get(raft_api::status_warnings::HISTORY_BYTES);
        let history = history.and_then(|value| value.to_str().ok()?.parse().ok()).unwrap_or(0);
        Ok(NodeMemory { history, ..response.into_inner().into() })
    }

    /// The free space that the node at this address needs on the file system with this ID, to keep
    /// its quota above its state. `None` if its snapshots are elsewhere.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe: it changes nothing in the cluster.
    pub async fn disk_reserve(&self, addr: &str, disk_id: u64) -> Result<Option<u64>, Fault> {
        let request = pb::GetMemoryRequest { measure_disk: true };
        let response = self.get_memory(addr, request).await?.into_inner();
        Ok((response.disk_id == disk_id).then_some(response.disk_reserve_bytes))
    }

    async fn get_memory(
        &self,
        addr: &str,
        request: pb::GetMemoryRequest,
    ) -> Result<tonic::Response<pb::GetMemoryResponse>, Fault> {
        let link = self.shared.directory.link(addr);
        let call = async {
            let connection = link.any_connection().await?;
            let mut cluster = ClusterRpcClient::new((*connection.channel).clone());
            cluster.get_memory(request).await.map_err(|status| link.fault(&status))
        };
        link.with_idle_timeout(self.shared.options.attempt_timeout, call).await
    }
}

impl From<pb::GetMemoryResponse> for NodeMemory {
    fn from(response: pb::GetMemoryResponse) -> Self {
        Self {
            process: response.process_bytes,
            state: response.state_bytes,
            history: 0,
            log: response.log_bytes,
            snapshot: response.snapshot_bytes,
            requests: response.request_bytes,
            budget: response.budget_bytes,
            data: response.data_bytes,
            quota: response.quota_bytes,
            quota_disk_node: Some(response.quota_disk_node).filter(|&id| id != 0),
            snapshot_needs_space: response.snapshot_needs_space,
        }
    }
}
