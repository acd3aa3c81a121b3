//! Recovery from a damaged data directory at startup. Once the other members prove that they have a
//! quorum, the node sets its files aside and starts empty, and the leader readmits it.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use raft_api::NodeAddresses;
use raft_api::pb::ClusterMembers;
use raft_config::{ClusterSpec, NodeConfig};
use raft_core::{Incarnation, Membership};
use raft_replica::set_aside::{DamagedDir, DirOwner, Obstacle, generations, is_damage};
use raft_replica::{Disk, OpenError, ReadOnlyDisk, StorageError, inspect};

use super::{quarantine, segment_bytes};
use crate::error::ServerError;
use crate::program;

/// The number of generations of set-aside files in a data directory.
pub fn count(data_dir: &Path) -> usize {
    generations(&ReadOnlyDisk, data_dir).map_or(0, |found| found.len())
}

/// Why a node cannot start with its data directory.
#[derive(Debug)]
pub enum Damage {
    /// Files are corrupt, missing or inconsistent.
    Files(OpenError),
    /// The directory is quarantined for this reason.
    Quarantine(String),
}

impl Damage {
    /// Returns the damage that an error shows, or else the error.
    pub fn from_error(error: ServerError) -> Result<Self, ServerError> {
        match error {
            ServerError::Open(error) if is_damage(&error) => Ok(Self::Files(error)),
            error => Err(error),
        }
    }

    fn describe(&self, data_dir: &Path) -> String {
        let dir = data_dir.display();
        match self {
            Self::Files(error) => error.to_string(),
            Self::Quarantine(reason) if reason.is_empty() => format!("{dir} is quarantined"),
            Self::Quarantine(reason) => format!("{dir} is quarantined: {reason}"),
        }
    }

    /// How to start with this data after all.
    fn how_to_keep(&self, data_dir: &Path) -> String {
        match self {
            Self::Files(_) => {
                "To keep this node's data, restore the files as they were when it stopped"
                    .to_owned()
            }
            Self::Quarantine(_) => format!(
                "To keep this node's data although it may be wrong, delete {}",
                quarantine::path(data_dir).display()
            ),
        }
    }

    /// The error for a directory that must not be set aside.
    fn into_error(self, obstacle: Obstacle, data_dir: &Path) -> ServerError {
        let dir = data_dir.to_string_lossy();
        let reason = self.describe(data_dir);
        let how_to_keep = self.how_to_keep(data_dir);
        let remedy = match (obstacle, self) {
            (Obstacle::Lock(error), _) => return OpenError::Lock(error).into(),
            (obstacle @ Obstacle::Repeated, _) => format!(
                "{obstacle}: check the disk. Then remove them with `find -L {} -name \
                 '*.set-aside-*' -delete`, and start the node again",
                shell_words::quote(&dir)
            ),
            // This may not be a data directory at all.
            (_, Self::Files(error @ OpenError::Storage(StorageError::NotOurs { .. }))) => {
                return error.into();
            }
            (obstacle @ Obstacle::UnknownFile(_), _) => format!(
                "the files were not set aside: {obstacle}. Move it elsewhere, and start the node \
                 again"
            ),
            (obstacle, _) => format!(
                "the files were not set aside: {obstacle}. If the other members have a quorum, \
                 start the node with an empty data directory"
            ),
        };
        ServerError::Damaged { reason, hint: format!("{remedy}. {how_to_keep}") }
    }
}

/// A node's damaged directory, which stays locked while the node looks for a quorum.
pub struct Recovery<'a> {
    config: &'a ClusterSpec,
    node: &'a NodeConfig,
    damage: Damage,
    dir: DamagedDir,
    /// The cluster's random ID, if it is still readable.
    cluster_id: Option<u64>,
    peers: Vec<String>,
}

impl<'a> Recovery<'a> {
    /// Locks the directory and reads what is left of it. Fails unless it may be set aside.
    pub fn begin(
        config: &'a ClusterSpec,
        node: &'a NodeConfig,
        disk: &Arc<dyn Disk>,
        damage: Damage,
    ) -> Result<Self, ServerError> {
        let data_dir = &node.data_dir;
        let cluster_name = config.name.clone();
        let owner = DirOwner { cluster_name, cluster: config.cluster_id(), node: node.id };
        let dir = match DamagedDir::lock(disk, data_dir, owner) {
            Ok(dir) => dir,
            Err(obstacle) => return Err(damage.into_error(obstacle, data_dir)),
        };

        let mut inspection = inspect(disk, data_dir).map_err(OpenError::from)?;
        // The ID is only read from a directory with an identity.
        inspection.identity.get_or_insert_with(|| dir.identity(Incarnation(0)));
        let cluster_id = inspection.cluster_id(disk, data_dir);
        let in_snapshots = inspection.snapshots.iter().map(|snapshot| &*snapshot.meta.membership);
        let peers = peer_addresses(config, node, in_snapshots.chain(inspection.membership()));
        Ok(Self { config, node, damage, dir, cluster_id, peers })
    }

    /// The peer addresses of the other members, according to the cluster file and the directory.
    pub fn peers(&self) -> &[String] {
        &self.peers
    }

    /// Logs that the node is waiting for a quorum.
    pub fn log_waiting(&self) {
        tracing::warn!(
            node = %self.node.id,
            "{}. The node will set its files aside if the other members have a quorum",
            self.damage.describe(&self.node.data_dir)
        );
    }

    /// Checks that another member's response proves a quorum that can readmit this node.
    pub fn check_quorum(&self, response: &ClusterMembers) -> Result<(), String> {
        check_quorum(response, &self.config.name, self.cluster_id, self.node)
    }

    /// Sets the files aside. Call this only after [`Recovery::check_quorum`] has succeeded.
    pub fn finish(self) -> Result<(), ServerError> {
        let data_dir = &self.node.data_dir;
        let set_aside =
            self.dir.set_aside(Incarnation(rand::random()), segment_bytes(self.config, self.node));
        let generation = set_aside.map_err(OpenError::from)?;
        tracing::warn!(
            node = %self.node.id,
            data_dir = %data_dir.display(),
            reason = self.damage.describe(data_dir),
            "set the damaged files aside as *.set-aside-{generation}, and starting empty. Check the \
             disk, and delete them once the leader has readmitted this node"
        );
        Ok(())
    }

    /// Returns the error for a node that has found no quorum. `why` is `None` if it has found no
    /// other member to ask.
    pub fn give_up(self, why: Option<&str>) -> ServerError {
        let data_dir = &self.node.data_dir;
        let program = program::name();
        let options = match why {
            None => format!(
                "this node is the only member, so no other node has the data. If it is lost, create \
                 a new cluster from a backup with `{program} restore`"
            ),
            Some(why) => format!(
                "no quorum of the other members was confirmed ({why}), so nothing was set aside. \
                 Start the other members: if they are a majority, this node then rejoins on its \
                 next start. Otherwise run `{program} recover` on a member with intact data"
            ),
        };
        let hint = format!("{options}. {}", self.damage.how_to_keep(data_dir));
        ServerError::Damaged { reason: self.damage.describe(data_dir), hint }
    }
}

fn peer_addresses<'a>(
    config: &ClusterSpec,
    node: &NodeConfig,
    memberships: impl Iterator<Item = &'a Membership>,
) -> Vec<String> {
    let in_file = config.nodes.iter().filter(|other| other.id != node.id);
    let mut addresses: BTreeSet<_> = in_file.map(|other| other.peer.clone()).collect();
    for membership in memberships {
        let others = membership.members().into_iter().filter(|id| *id != node.id);
        addresses.extend(others.map(|id| NodeAddresses::decode(&membership.contact(id)).peer));
    }
    addresses.into_iter().filter(|address| !address.is_empty()).collect()
}

/// A current member list follows a linearizable read, so a quorum has just confirmed its leader.
/// That quorum excludes this node, which is not running.
fn check_quorum(
    response: &ClusterMembers,
    cluster_name: &str,
    cluster_id: Option<u64>,
    node: &NodeConfig,
) -> Result<(), String> {
    if response.cluster != cluster_name {
        return Err(format!("they belong to cluster `{}`", response.cluster.escape_debug()));
    }
    if !response.is_current {
        return Err("they have no leader".to_owned());
    }
    if cluster_id.is_some_and(|id| id != response.cluster_id) {
        return Err("they belong to another cluster with the same name, which this node can join \
                    only with an empty data directory"
            .to_owned());
    }
    let id = node.id;
    let Some(member) = response.members.iter().find(|member| member.id == id.0) else {
        return Err(format!("{id} is not a member of their cluster"));
    };
    let address = &member.record().peer;
    if *address != node.peer {
        return Err(format!(
            "they list {id} at `{}`, not at {}",
            address.escape_debug(),
            node.peer
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use raft_api::pb::{ClusterMember, MemberRecord};

    use super::*;

    #[test]
    fn only_a_current_list_of_the_same_cluster_with_this_node_proves_a_quorum() {
        let text = "cluster: {name: test}\nnodes: [{id: 1, peer: 'h1:1', client: 'h1:2'}]\n";
        let config = ClusterSpec::of_text(Path::new("cluster.yaml"), text).unwrap();
        let member = |id, peer: &str| {
            let record = MemberRecord { peer: peer.to_owned(), ..MemberRecord::default() };
            vec![ClusterMember { id, record: Some(record), ..ClusterMember::default() }]
        };
        let proof = || ClusterMembers {
            cluster: "test".to_owned(),
            cluster_id: 7,
            has_trouble: false,
            as_of: 0,
            is_current: true,
            members: member(1, "h1:1"),
        };
        let check = |response, id| check_quorum(&response, "test", id, &config.nodes[0]);
        assert_eq!(check(proof(), Some(7)), Ok(()));
        assert_eq!(check(proof(), None), Ok(()));
        for (response, reason) in [
            (ClusterMembers { cluster: "other".to_owned(), ..proof() }, "cluster `other`"),
            (ClusterMembers { is_current: false, ..proof() }, "no leader"),
            (ClusterMembers { cluster_id: 8, ..proof() }, "the same name"),
            (ClusterMembers { cluster_id: 0, ..proof() }, "the same name"),
            (ClusterMembers { members: member(2, "h1:1"), ..proof() }, "not a member"),
            (ClusterMembers { members: member(1, "h2:1"), ..proof() }, "at `h2:1`"),
        ] {
            let error = check(response, Some(7)).unwrap_err();
            assert!(error.contains(reason), "{error}");
        }
    }
}
