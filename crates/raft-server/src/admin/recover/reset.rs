//! Prepares a node from an old cluster to join the new one.

use std::path::{Path, PathBuf};

use raft_api::cluster::{ClusterSpec, NodeConfig};
use raft_core::{Incarnation, Membership};
use raft_replica::{ForceNewClusterError, Identity, ReadOnlyDisk, RealDisk};

use super::{RecoveryError, has_served, place};

/// What a reset found in the data directory.
#[derive(Debug)]
pub(crate) enum FormerContent {
    /// The directory was missing or empty.
    Nothing,
    /// The directory already belongs to the configured cluster, and was left unchanged.
    OwnCluster,
    /// The directory belonged to another cluster, and was moved to this path.
    OtherCluster(PathBuf),
}

/// Ensures that the node's data directory belongs to the cluster in `config`. With a new directory,
/// the node waits to be added, even without `--join`.
pub(crate) fn reset(
    config: &ClusterSpec,
    node: &NodeConfig,
) -> Result<FormerContent, RecoveryError> {
    let waiting = Identity {
        cluster_name: config.name.clone(),
        cluster: config.cluster_id(),
        node: node.id,
        incarnation: Incarnation(rand::random()),
        bootstrap: Membership::default(),
    };
    let fill = |into: &Path| {
        let created = waiting.create(&RealDisk, into, crate::config::segment_bytes(config));
        created.map_err(|error| RecoveryError::from(ForceNewClusterError::from(error)))
    };
    let dir = &node.data_dir;
    if !place::has_identity(dir) {
        place::create(dir, None, fill)?;
        return Ok(FormerContent::Nothing);
    }
    let is_own = |dir: &Path| {
        let existing = Identity::load(&ReadOnlyDisk, dir).map_err(ForceNewClusterError::from)?;
        // An earlier reset may have used the wrong ID.
        Ok(existing.is_some_and(|identity| {
            identity.cluster == waiting.cluster && (identity.node == node.id || has_served(dir))
        }))
    };
    let replaced = place::replace_unless(dir, is_own, fill)?;
    Ok(replaced.map_or(FormerContent::OwnCluster, |((), kept)| FormerContent::OtherCluster(kept)))
}
