//! Measures the disk space of a node.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use raft_config::{ClusterSpec, NodeConfig};
use raft_replica::DiskBudget;
use rustix::fs::statvfs;

use super::allowance::neighbours;

/// The file system of a data directory, which need not exist yet.
#[derive(Clone, Debug, Default)]
pub struct NodeDisk {
    data_dir: PathBuf,
    /// The number of other nodes on this file system. All get equal shares.
    others: u64,
}

impl NodeDisk {
    pub fn new(config: &ClusterSpec, node: &NodeConfig) -> Self {
        let device = |node: &NodeConfig| Some(existing(&node.data_dir).metadata().ok()?.dev());
        // With etcd's flags, the other members' directories are unknown, and default to this one.
        let shares_disk =
            |other: &&NodeConfig| other.data_dir != node.data_dir && device(other) == device(node);
        let others = neighbours(config, node).filter(shares_disk).count();
        Self { data_dir: node.data_dir.clone(), others: others as u64 }
    }

    /// The node's share of the file system's size. Other files do not reduce it: a leader whose
    /// disk they fill transfers its leadership, instead of lowering the whole cluster's quota.
    pub fn budget(&self) -> DiskBudget {
        // Some virtual file systems report no size.
        let Some(space) = statvfs(existing(&self.data_dir)).ok().filter(|it| it.f_blocks != 0)
        else {
            return DiskBudget::UNLIMITED;
        };
        let reserved_for_root = space.f_bfree.saturating_sub(space.f_bavail);
        let blocks = space.f_blocks.saturating_sub(reserved_for_root);
        DiskBudget(blocks.saturating_mul(space.f_frsize) / (self.others + 1))
    }
}

fn existing(dir: &Path) -> &Path {
    dir.ancestors().find(|dir| dir.exists()).unwrap_or(Path::new("."))
}
