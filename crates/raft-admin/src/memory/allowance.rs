//! Derives a node's budget and quota from its settings, the process's memory limit and its disk.

use raft_config::{ClusterSpec, NodeConfig};
use raft_console::units::ByteSize;
use raft_core::NodeId;
use raft_replica::DiskShare;

use super::available::SystemMemory;
use super::disk::NodeDisk;

/// The memory that a node may use, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ResolvedLimits {
    /// The limit at which the kernel OOM-kills the process.
    pub process: u64,
    /// The limit for the replica.
    pub budget: u64,
    /// The limit for the state, if there are no other files on the disk.
    pub quota: u64,
    pub disk: DiskShare,
    /// The configured quota, which may not fit in memory or on the disk.
    requested_quota: Option<u64>,
}

/// The settings that determine the [`ResolvedLimits`].
#[derive(Clone, Debug, Default)]
pub struct LimitPolicy {
    /// `storage.memory`.
    pub memory: Option<u64>,
    /// `storage.quota`.
    pub quota: Option<u64>,
    /// Nodes on the same host share its memory.
    pub nodes_on_host: u64,
    pub disk: NodeDisk,
}

/// The number of nodes on this node's host, at least 1.
pub fn nodes_on_host(config: &ClusterSpec, node: &NodeConfig) -> u64 {
    neighbours(config, node).count().max(1) as u64
}

/// The nodes on this node's host, including itself.
pub(super) fn neighbours<'a>(
    config: &'a ClusterSpec,
    node: &'a NodeConfig,
) -> impl Iterator<Item = &'a NodeConfig> {
    let host = |node: &NodeConfig| node.peer.rsplit_once(':').map(|(host, _)| host.to_owned());
    config.nodes.iter().filter(move |other| host(other) == host(node))
}

impl LimitPolicy {
    pub fn new(config: &ClusterSpec, node: &NodeConfig) -> Self {
        Self {
            memory: config.storage.memory,
            quota: config.storage.quota,
            nodes_on_host: nodes_on_host(config, node),
            disk: NodeDisk::new(config, node),
        }
    }

    /// Returns the limits for the memory that the process may use now.
    pub fn resolve(&self) -> ResolvedLimits {
        self.apply(SystemMemory::read_or_host_total(), self.disk.measure())
    }

    pub fn apply(&self, available: SystemMemory, disk: DiskShare) -> ResolvedLimits {
        let default_budget = available.per_process(self.nodes_on_host) / 2;
        let budget = self.memory.unwrap_or(default_budget);
        // Round the quota to whole MiB, so that it prints compactly.
        let default_quota = (budget / 3 * 2).next_multiple_of(1 << 20);
        let quota_in_memory = (budget.max(default_budget) / 4 * 3).next_multiple_of(1 << 20);
        let quota = self.quota.unwrap_or(default_quota).min(quota_in_memory).min(disk.size.quota());
        let process = available.per_process(1);
        ResolvedLimits { process, budget, quota, disk, requested_quota: self.quota }
    }
}

impl ResolvedLimits {
    /// The quota that also fits beside the other files on this node's disk.
    pub fn available_quota(self) -> u64 {
        self.quota.min(self.disk.available.quota())
    }

    /// Logs a warning if the quota does not fit in memory or on the disk.
    pub fn warn_about_quota(self, node: NodeId) {
        let memory = ByteSize(self.budget);
        let quota = ByteSize(self.available_quota());
        let wanted = ByteSize(self.requested_quota.unwrap_or(0));
        let disk = ByteSize(self.disk.available.0 >> 20 << 20);
        let is_limited_by_disk = quota.0 == self.disk.available.quota();
        if is_limited_by_disk && quota.0 < wanted.0 {
            tracing::warn!(%node, %wanted, %quota, %disk, "using a lower quota to fit the available disk space: a node needs six times its quota");
        } else if is_limited_by_disk {
            tracing::info!(%node, %quota, %disk, "the available disk space limits the quota");
        } else if quota.0 < wanted.0 {
            tracing::warn!(%node, %wanted, %quota, "using a lower quota to fit the available memory");
        } else if self.budget / 4 * 3 < self.quota {
            tracing::warn!(%node, %memory, %quota, "storage.quota leaves too little memory for the log: writes will be slow, and the node can exceed storage.memory");
        }
    }
}
