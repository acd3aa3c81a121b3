//! Asks nodes for the memory that they use.

use raft_api::pb;
use raft_api::pb::cluster_rpc_client::ClusterRpcClient;

use super::Client;
use crate::Fault;

/// The memory of a node in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeMemory {
    /// The memory that the process occupies.
    pub process: u64,
    /// The state: all keys and values, with the memory that the store needs to find them.
    pub state: u64,
    /// The recent changes of keys, for watches and for reads at old revisions.
    pub history: u64,
    /// The log in memory.
    pub log: u64,
    /// Old data that only a running snapshot still needs.
    pub snapshot: u64,
    /// The requests in progress.
    pub requests: u64,
    /// The number of bytes that state, history, log and snapshot should not exceed together.
    pub budget: u64,
    /// The length of all keys and values.
    pub data: u64,
    /// The limit of `state`. Older programs limit `data` instead.
    pub quota: u64,
    /// Whether the disk had no space for the node's last snapshot. Until it has space, the log grows in
    /// memory and on the disk.
    pub snapshot_needs_space: bool,
}

impl Client {
    /// The memory that the node at this address uses. Programs of older versions do not report it.
    pub async fn memory(&self, addr: &str) -> Result<NodeMemory, Fault> {
        let link = self.shared.directory.link(addr);
        let asking = async {
            let connection = link.any_connection().await?;
            let mut cluster = ClusterRpcClient::new((*connection.channel).clone());
            let answer = cluster.get_memory(pb::GetMemoryRequest {}).await;
            let answer = answer.map_err(|status| Fault::from(link.fault(&status)))?;
            let history = answer.metadata().get(raft_api::status_warnings::HISTORY_BYTES);
            let history = history.and_then(|it| it.to_str().ok()?.parse().ok()).unwrap_or(0);
            Ok(NodeMemory { history, ..answer.into_inner().into() })
        };
        link.answer_within(self.shared.options.attempt_timeout, asking).await
    }
}

impl From<pb::GetMemoryResponse> for NodeMemory {
    fn from(answer: pb::GetMemoryResponse) -> Self {
        Self {
            process: answer.process_bytes,
            state: answer.state_bytes,
            history: 0,
            log: answer.log_bytes,
            snapshot: answer.snapshot_bytes,
            requests: answer.request_bytes,
            budget: answer.budget_bytes,
            data: answer.data_bytes,
            quota: answer.quota_bytes,
            snapshot_needs_space: answer.snapshot_needs_space,
        }
    }
}
