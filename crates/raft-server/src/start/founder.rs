//! Turns a node that waits to join a cluster into the only member of a new cluster.

use std::sync::Arc;

use raft_api::cluster::{ClusterSpec, NodeConfig};
use raft_core::{Member, Membership};
use raft_replica::{Disk, set_initial_members};

use super::origin;
use crate::error::ServerError;

/// Makes the stopped node the only initial member in its data directory. If a leader has reached
/// the node before it stopped, the members stay as they are.
pub(super) fn prepare_directory(
    config: &ClusterSpec,
    node: &NodeConfig,
    disk: &Arc<dyn Disk>,
) -> Result<(), ServerError> {
    let seat = Member { contact: node.contact().encode(), ..Member::default() };
    let members =
        Membership { seats: [(node.id, seat)].into(), ..Membership::of_voters([node.id]) };
    // An error is ignored: with an outdated `ORIGIN`, the next start only warns of a copy.
    drop(origin::forget(&node.data_dir));
    if !set_initial_members(disk, &node.data_dir, members, crate::config::segment_bytes(config))? {
        tracing::warn!(node = %node.id, "founding no cluster, because this node has heard of one");
    }
    Ok(())
}
