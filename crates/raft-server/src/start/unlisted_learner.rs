//! Keeps empty voters from bootstrapping a cluster whose data has survived on a learner.
//!
//! The first election waits for every voter, because an absent one may have the data. It must not
//! wait for the learners, so a voter asks those that are running before its first start.

use raft_api::pb::{ClusterMember, ClusterMembers};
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
    let is_empty = || matches!(Identity::load(disk, &node.data_dir), Ok(None));
    if !config.nodes.iter().any(NodeConfig::is_learner) || !is_empty() {
        return false;
    }
    let others = config.nodes.iter().filter(|other| other.id != node.id);
    let (learners, voters): (Vec<_>, Vec<_>) = others.partition(|other| other.is_learner());
    if node.is_learner() {
        // A restored cluster never calls this node, which would wait for a first election.
        let is_this_node = |member: &ClusterMember| member.id == node.id.0;
        let found = find_data(config, security, &voters).await;
        return found.is_some_and(|(_, cluster)| !cluster.members.iter().any(is_this_node));
    }
    let Some((learner, _)) = find_data(config, security, &learners).await else { return false };
    // A voter with data prevents the first election by itself.
    if find_data(config, security, &voters).await.is_some() {
        return false;
    }
    tracing::warn!(
        node = %node.id,
        "not bootstrapping a cluster, because the learner {} has its data. If the voters have lost \
         theirs, run `raft-server recover` there",
        learner.id
    );
    true
}

/// Returns a node that has a log of a cluster with this name, and its member list.
async fn find_data<'a>(
    config: &ClusterSpec,
    security: &Security,
    nodes: &[&'a NodeConfig],
) -> Option<(&'a NodeConfig, ClusterMembers)> {
    let queries = nodes.iter().map(async |&node| {
        let cluster =
            fetch_members(config, security, std::slice::from_ref(&node.peer)).await.ok()?;
        (cluster.cluster == config.name && cluster.cluster_id != 0).then_some((node, cluster))
    });
    futures_util::future::join_all(queries).await.into_iter().flatten().next()
}
