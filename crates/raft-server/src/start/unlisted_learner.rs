//! Lets an empty learner join a cluster that does not list it, such as a restored one. That cluster
//! never calls the learner, which would otherwise wait for a first election.

use raft_api::pb::ClusterMember;
use raft_config::{ClusterSpec, NodeConfig};
use raft_replica::{Disk, Identity};

use crate::service::members::fetch_members;
use crate::transport::security::Security;

/// Whether this node is empty and must wait to be added, instead of being an initial member.
pub(super) async fn must_join(
    config: &ClusterSpec,
    node: &NodeConfig,
    disk: &dyn Disk,
    security: &Security,
) -> bool {
    // Opening the directory reports any error.
    if !node.is_learner() || !matches!(Identity::load(disk, &node.data_dir), Ok(None)) {
        return false;
    }
    let voters = config.nodes.iter().filter(|other| !other.is_learner());
    let queries = voters.map(async |voter| {
        let cluster = fetch_members(config, security, std::slice::from_ref(&voter.peer)).await;
        cluster.ok().filter(|cluster| cluster.cluster == config.name && cluster.cluster_id != 0)
    });
    let found = futures_util::future::join_all(queries).await.into_iter().flatten().next();
    let is_this_node = |member: &ClusterMember| member.id == node.id.0;
    found.is_some_and(|cluster| !cluster.members.iter().any(is_this_node))
}
