//! Cluster identity: which cluster a node belongs to, and which one the client is bound to.
//!
//! Two clusters can have the same name, because a node whose file lists only itself creates its
//! own. The client therefore checks the node's identity on each new connection, and sends nothing
//! else to other clusters. Each cluster has a random ID, except at format version 1. Without it,
//! two nodes belong to the same cluster if each lists the other as a member.

mod binding;
mod chosen;
mod responders;
mod store_check;

use std::collections::{BTreeMap, BTreeSet};

use raft_api::pb;

pub(crate) use self::binding::ClusterBinding;
pub(crate) use self::responders::{ClusterChoice, Responders};
use crate::{Fault, FaultKind};

/// The identity of a node: its process and its cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeIdentity {
    /// The cluster's name.
    pub cluster: String,
    /// The cluster's random ID, assigned at bootstrap or upgrade. 0 if it has none.
    pub cluster_id: u64,
    /// The node's ID.
    pub node: u64,
    /// The random ID assigned to the data directory at creation.
    pub incarnation: u64,
    /// The random ID generated at process startup.
    pub process: u64,
    /// The members known to the node, with their client addresses. Empty while it is waiting to be
    /// added.
    pub members: BTreeMap<u64, String>,
    /// The members that do not vote.
    pub learners: BTreeSet<u64>,
    /// Whether the node's log is empty. Its members are then only those in its cluster file.
    pub is_empty: bool,
    /// The clock skew: how many milliseconds the node's wall clock was ahead of the local one when
    /// it responded. `None` if not reported.
    pub clock_ahead_ms: Option<i64>,
    /// The initial members that have never taken part in the node's cluster. Such a member may have
    /// the data of an earlier cluster.
    pub unmet_members: BTreeSet<u64>,
    /// Whether this is the first process to run on a copied data directory.
    pub runs_on_copy: bool,
    /// Whether remote processes can connect without a certificate, even though the cluster file
    /// does not explicitly allow it.
    pub is_open: bool,
    /// A checksum of the node's client permissions. `None` if the node does not use TLS.
    pub rights_checksum: Option<u32>,
    /// Why the node failed to reload its changed certificates or permissions.
    pub reload_error: Option<String>,
    /// The days until the node or CA certificate expires, if that is soon. Negative after expiry.
    pub certificate_days_left: Option<i64>,
    /// The cluster's format version.
    pub format_version: u32,
    /// The highest format version that the node supports.
    pub format_version_max: u32,
    /// The cluster's state machine version.
    pub machine_version: u32,
    /// The highest state machine version that the node supports.
    pub machine_version_max: u32,
    /// The file name of the expiring certificate.
    pub expiring_file: Option<String>,
    /// The name of the node's state machine. `None` if the node does not report it.
    pub state_machine: Option<String>,
}

impl NodeIdentity {
    /// Whether both nodes belong to the same cluster, as far as they know.
    pub fn shares_cluster_with(&self, other: &Self) -> bool {
        if self.cluster != other.cluster {
            return false;
        }
        if self.has_cluster_id() && other.has_cluster_id() {
            return self.cluster_id == other.cluster_id;
        }
        if self.node == other.node {
            return self.incarnation == other.incarnation;
        }
        self.has_member(other) && other.has_member(self)
    }

    /// Whether the node has reported the cluster's random ID.
    pub(crate) fn has_cluster_id(&self) -> bool {
        self.cluster_id != 0
    }

    /// Whether the node belongs to a cluster.
    pub(crate) fn has_cluster(&self) -> bool {
        self.has_cluster_id() || !self.members.is_empty()
    }

    /// The node's client address, according to the node itself.
    pub(crate) fn advertised_addr(&self) -> Option<&str> {
        self.members.get(&self.node).map(String::as_str).filter(|addr| !addr.is_empty())
    }

    /// Whether this node lists the other as a member.
    fn has_member(&self, other: &Self) -> bool {
        let Some(addr) = self.members.get(&other.node) else { return false };
        other.advertised_addr().is_none_or(|own| addr.is_empty() || own == addr)
    }
}

impl From<pb::GetIdentityResponse> for NodeIdentity {
    fn from(response: pb::GetIdentityResponse) -> Self {
        let is_learner = |member: &&pb::Member| member.role() == pb::MemberRole::Learner;
        let learners = response.members.iter().filter(is_learner).map(|member| member.id).collect();
        let members = response.members.into_iter().map(|member| (member.id, member.client_addr));
        Self {
            cluster: response.cluster,
            cluster_id: response.cluster_id,
            node: response.node_id,
            incarnation: response.incarnation,
            process: response.process,
            members: members.collect(),
            learners,
            is_empty: response.is_empty,
            clock_ahead_ms: None,
            unmet_members: response.unmet_members.into_iter().collect(),
            runs_on_copy: response.runs_on_copy,
            is_open: response.is_open,
            rights_checksum: response.rights_checksum,
            reload_error: Some(response.reload_error).filter(|error| !error.is_empty()),
            certificate_days_left: response.certificate_days_left,
            format_version: response.level,
            format_version_max: response.level_max,
            machine_version: response.rules,
            machine_version_max: response.rules_max,
            expiring_file: None,
            state_machine: None,
        }
    }
}

/// Groups nodes by their cluster. Returns the positions of each cluster's nodes. Nodes without a
/// cluster are left out, and so are empty ones: however many they are, they are no cluster yet.
pub fn by_cluster(nodes: &[&NodeIdentity]) -> Vec<Vec<usize>> {
    let mut clusters: Vec<Vec<usize>> = Vec::new();
    let members = nodes.iter().enumerate().filter(|(_, node)| node.has_cluster() && !node.is_empty);
    for (position, node) in members {
        let is_same_cluster = |cluster: &Vec<usize>| {
            cluster.iter().any(|&other| node.shares_cluster_with(nodes[other]))
        };
        // A node can merge two groups, because a lagging member knows only some of the others.
        let (same, others) = clusters.into_iter().partition::<Vec<_>, _>(is_same_cluster);
        clusters = others;
        let mut cluster: Vec<usize> = same.concat();
        cluster.push(position);
        cluster.sort_unstable();
        clusters.push(cluster);
    }
    clusters.sort_unstable();
    clusters
}

/// The fault of a node that belongs to another cluster with the same name.
pub(crate) fn foreign_cluster_fault(node: &NodeIdentity) -> Fault {
    let NodeIdentity { cluster, node: id, .. } = node;
    let detail = if node.has_cluster() {
        format!("n{id} belongs to another cluster that is also called '{cluster}'")
    } else {
        format!("n{id} does not belong to a cluster yet")
    };
    Fault::new(FaultKind::OtherCluster, detail)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    /// The node with this ID, in a cluster with this ID and these members. Node 1 has the client
    /// address `n1`, and so on.
    fn node(id: u64, cluster_id: u64, members: &[u64]) -> NodeIdentity {
        NodeIdentity {
            cluster: "shop".to_owned(),
            cluster_id,
            node: id,
            incarnation: id * 100 + cluster_id,
            process: 1,
            members: members.iter().map(|id| (*id, format!("n{id}"))).collect(),
            ..NodeIdentity::default()
        }
    }

    /// A description, the nodes that respond, the expected clusters, and the expected choice for
    /// the addresses n1, n2 and n3.
    type Case = (&'static str, Vec<NodeIdentity>, Vec<Vec<usize>>, ClusterChoice);

    #[test]
    fn nodes_are_sorted_by_cluster_and_the_one_that_was_meant_is_found() {
        let table: Vec<Case> = vec![
            (
                "a whole cluster",
                vec![node(1, 7, &[1, 2, 3]), node(2, 7, &[1, 2, 3]), node(3, 7, &[1, 2, 3])],
                vec![vec![0, 1, 2]],
                ClusterChoice::Only,
            ),
            (
                "n3 bootstrapped a cluster of its own",
                vec![node(1, 7, &[1, 2, 3]), node(2, 7, &[1, 2, 3]), node(3, 8, &[3])],
                vec![vec![0, 1], vec![2]],
                ClusterChoice::Majority(vec![0, 1]),
            ),
            (
                "the same without IDs",
                vec![node(3, 0, &[3]), node(1, 0, &[1, 2, 3]), node(2, 0, &[1, 2, 3])],
                vec![vec![0], vec![1, 2]],
                ClusterChoice::Majority(vec![1, 2]),
            ),
            (
                "each node bootstrapped its own",
                vec![node(1, 7, &[1]), node(2, 8, &[2]), node(3, 9, &[3])],
                vec![vec![0], vec![1], vec![2]],
                ClusterChoice::Ambiguous,
            ),
            (
                "two directories were new, and the third has the old cluster",
                vec![node(1, 7, &[1, 2, 3]), node(2, 7, &[1, 2, 3]), node(3, 8, &[1, 2, 3])],
                vec![vec![0, 1], vec![2]],
                ClusterChoice::Majority(vec![0, 1]),
            ),
            (
                "n3 bootstrapped its own, and n2 is silent",
                vec![node(3, 8, &[3]), node(1, 7, &[1, 2, 3])],
                vec![vec![0], vec![1]],
                ClusterChoice::Majority(vec![1]),
            ),
            (
                "n1 was left alone on purpose, and n2 bootstrapped its own",
                vec![node(1, 7, &[1]), node(2, 8, &[2])],
                vec![vec![0], vec![1]],
                ClusterChoice::Ambiguous,
            ),
            (
                "n2 has the cluster's ID already, n1 not yet; n4 waits to be added",
                vec![node(1, 0, &[1, 2, 3]), node(2, 7, &[1, 2, 3]), node(4, 0, &[])],
                vec![vec![0, 1]],
                ClusterChoice::Only,
            ),
            (
                "n1 knows only n2, and n3 only n2: they belong together",
                vec![node(1, 0, &[1, 2]), node(3, 0, &[2, 3]), node(2, 0, &[1, 2, 3])],
                vec![vec![0, 1, 2]],
                ClusterChoice::Only,
            ),
        ];
        for (what, nodes, clusters, choice) in table {
            let found = by_cluster(&nodes.iter().collect::<Vec<_>>());
            assert_eq!(found, clusters, "{what}");
            let mut responders = Responders::new(["n1", "n2", "n3"].map(str::to_owned).to_vec());
            for node in nodes {
                responders.add(&format!("n{}", node.node).into(), &Arc::new(node));
            }
            assert_eq!(responders.choice(), choice, "{what}");
        }
    }

    #[test]
    fn empty_nodes_are_no_cluster() {
        let empty = |id| NodeIdentity { is_empty: true, ..node(id, 0, &[1, 2, 3]) };
        assert_eq!(by_cluster(&[&empty(2), &node(1, 7, &[1]), &empty(3)]), [[1]]);
    }

    #[test]
    fn two_directories_with_one_number_are_two_clusters() {
        let one = node(1, 0, &[1]);
        let other = NodeIdentity { incarnation: 5, ..node(1, 0, &[1]) };
        assert!(!one.shares_cluster_with(&other));
        assert!(one.shares_cluster_with(&one.clone()));
    }

    #[test]
    fn a_client_stays_with_its_cluster() {
        let chosen = chosen::ChosenCluster::default();
        let stranger = node(3, 8, &[3]);
        chosen.check(&stranger).expect("nothing is known yet");
        chosen.choose(&node(1, 0, &[1, 2, 3]));
        let message = chosen.check(&stranger).unwrap_err().to_string();
        assert!(
            message.contains("n3 belongs to another cluster that is also called 'shop'"),
            "{message}"
        );
        chosen.check(&node(2, 0, &[1, 2])).expect("it knows n1");
        // The cluster has been upgraded meanwhile.
        chosen.choose(&node(2, 7, &[1, 2, 3]));
        chosen.choose(&stranger);
        assert_eq!(chosen.cluster_id(), 7);
        chosen.check(&node(3, 7, &[3])).expect("the ID decides");
        let message = chosen.check(&node(1, 0, &[1, 2, 3])).unwrap_err().to_string();
        assert!(message.contains("n1 does not know the ID of this cluster"), "{message}");
    }
}
