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
        let link = self.shared.directory.link(addr);
        let request = async {
            let connection = link.any_connection().await?;
            let mut cluster = ClusterRpcClient::new((*connection.channel).clone());
            let response = cluster.get_memory(pb::GetMemoryRequest {}).await;
            let response = response.map_err(|status| link.fault(&status))?;
            let history = response.metadata().get(raft_api::status_warnings::HISTORY_BYTES);
            let history = history.and_then(|value| value.to_str().ok()?.parse().ok()).unwrap_or(0);
            Ok(NodeMemory { history, ..response.into_inner().into() })
        };
        link.with_idle_timeout(self.shared.options.attempt_timeout, request).await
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
            snapshot_needs_space: response.snapshot_needs_space,
        }
    }
}
