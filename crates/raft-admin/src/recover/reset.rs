//! Prepares a node from an old cluster to join the new one.

use std::path::{Path, PathBuf};

use raft_config::{ClusterSpec, NodeConfig};
use raft_core::{Incarnation, Membership};
use raft_replica::{ForceNewClusterError, Identity, ReadOnlyDisk, RealDisk};

use super::{RecoveryError, has_served, install};

/// What a reset found in the data directory.
#[derive(Debug)]
pub(crate) enum PreviousContent {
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
) -> Result<PreviousContent, RecoveryError> {
    let new_identity = Identity {
        cluster_name: config.name.clone(),
        cluster: config.cluster_id(),
        node: node.id,
        incarnation: Incarnation(rand::random()),
        bootstrap: Membership::default(),
    };
    let fill = |staging_dir: &Path| {
        let created =
            new_identity.create(&RealDisk, staging_dir, crate::start::segment_bytes(config, node));
        created.map_err(|error| RecoveryError::from(ForceNewClusterError::from(error)))
    };
    let dir = &node.data_dir;
    if !install::has_identity(dir) {
        install::create(dir, None, fill)?;
        return Ok(PreviousContent::Nothing);
    }
    let is_own = |dir: &Path| {
        let existing = Identity::load(&ReadOnlyDisk, dir).map_err(ForceNewClusterError::from)?;
        // An earlier reset may have used the wrong ID.
        Ok(existing.is_some_and(|identity| {
            identity.cluster == new_identity.cluster
                && (identity.node == node.id || has_served(dir))
        }))
    };
    let replaced = install::replace_unless(dir, is_own, fill)?;
    Ok(replaced.map_or(PreviousContent::OwnCluster, |((), old_dir)| {
        PreviousContent::OtherCluster(old_dir)
    }))
}
