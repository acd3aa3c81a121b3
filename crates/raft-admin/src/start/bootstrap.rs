//! Bootstraps a single-member cluster from a node that was waiting to join one.

use std::sync::Arc;

use raft_config::{ClusterSpec, NodeConfig};
use raft_core::{Member, Membership};
use raft_replica::{Disk, set_initial_members};

use super::origin;
use crate::error::ServerError;

/// Records the stopped node as the only initial member in its data directory. If a leader reached
/// the node before it stopped, the membership is left unchanged.
pub fn prepare_directory(
    config: &ClusterSpec,
    node: &NodeConfig,
    disk: &Arc<dyn Disk>,
) -> Result<(), ServerError> {
    let member = Member { contact: node.contact().encode(), ..Member::default() };
    let members =
        Membership { records: [(node.id, member)].into(), ..Membership::of_voters([node.id]) };
    // Ignore errors: a stale `ORIGIN` only causes a copy warning on the next start.
    drop(origin::remove(&node.data_dir));
    if !set_initial_members(
        disk,
        &node.data_dir,
        members,
        crate::start::segment_bytes(config, node),
    )? {
        tracing::warn!(node = %node.id, "not bootstrapping, because an existing cluster has contacted this node");
    }
    Ok(())
}
