//! Determines to which cluster a node belongs, and with which cluster the client works.
//!
//! Two clusters can have the same name, because a node that was started without `--join` founds a
//! cluster of its own. So on each new connection, the client asks for the node's identity, and
//! sends no further requests to other clusters. Each cluster has a random id. Clusters of older
//! programs have none. There, two nodes belong to the same cluster if each of them has the other
//! among its members.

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
#[non_exhaustive]
pub struct NodeIdentity {
    /// The cluster's name.
    pub cluster: String,
    /// The cluster's random id, which the cluster got when it was founded or upgraded. 0 if the
    /// cluster has none.
    pub cluster_id: u64,
    /// The node's id.
    pub node: u64,
    /// A random number that the node's data directory got when it was created. 0 if the node does
    /// not report it.
    pub incarnation: u64,
    /// A random number that the process drew when it started. 0 if the node does not report it.
    pub process: u64,
    /// The members that the node knows, with their client addresses. Empty while the node waits to
    /// be added.
    pub members: BTreeMap<u64, String>,
    /// By how many milliseconds the node's wall clock was ahead of this machine's clock when the
    /// node answered. `None` if the node does not report its time.
    pub clock_ahead_ms: Option<i64>,
    /// The initial members that have never taken part in the node's cluster. Such a member may have
    /// the data of an earlier cluster. Empty if the node does not report them.
    pub unmet_members: BTreeSet<u64>,
    /// Whether the node's process is the first on a copy of a data directory.
    pub runs_on_copy: bool,
    /// Whether processes on other machines can connect to the node without a certificate, although its
    /// cluster file does not confirm this.
    pub is_open: bool,
    /// A checksum of the rights that the node gives to clients. `None` if the node does not use TLS.
    pub rights_checksum: Option<u32>,
    /// Why the node keeps its old certificates or rights, although their files have changed.
    pub reload_error: Option<String>,
    /// The days until the certificate of the node or of its authority expires, if they are few. They
    /// are negative after the expiry.
    pub certificate_days_left: Option<i64>,
    /// The level of the formats that the cluster uses. 0 if the node does not report it, like the next
    /// three numbers.
    pub level: u32,
    /// The highest level that the node's program supports.
    pub level_max: u32,
    /// The version of the state machine's rules that the cluster uses.
    pub rules: u32,
    /// The newest version of these rules that the node's program knows.
    pub rules_max: u32,
    /// The name of the file with the certificate that expires soon. `None` if the node does not
    /// report it.
    pub expiring_file: Option<String>,
    /// The name of the node's state machine. `None` if the node does not report it.
    pub state_machine: Option<String>,
    /// Whether reads can share a stream to the node.
    pub(crate) has_query_stream: bool,
}

impl NodeIdentity {
    /// Whether both nodes belong to the same cluster, as far as they know.
    pub fn shares_cluster_with(&self, other: &Self) -> bool {
        if self.cluster != other.cluster && !self.cluster.is_empty() && !other.cluster.is_empty() {
            return false;
        }
        if self.has_cluster_id() && other.has_cluster_id() {
            return self.cluster_id == other.cluster_id;
        }
        let both_report_incarnation = self.incarnation != 0 && other.incarnation != 0;
        if self.node == other.node && both_report_incarnation {
            return self.incarnation == other.incarnation;
        }
        self.has_member(other) && other.has_member(self)
    }

    /// Whether the node has reported the cluster's random id.
    pub(crate) fn has_cluster_id(&self) -> bool {
        self.cluster_id != 0
    }

    /// Whether the node belongs to a cluster.
    pub(crate) fn is_member_somewhere(&self) -> bool {
        self.has_cluster_id() || !self.members.is_empty()
    }

    /// The node's client address, according to the node itself.
    pub(crate) fn own_address(&self) -> Option<&str> {
        self.members.get(&self.node).map(String::as_str).filter(|addr| !addr.is_empty())
    }

    /// Whether this node has the other node among its members.
    fn has_member(&self, other: &Self) -> bool {
        let Some(addr) = self.members.get(&other.node) else { return false };
        other.own_address().is_none_or(|own| addr.is_empty() || own == addr)
    }

    fn client_addresses(members: Vec<pb::Member>) -> BTreeMap<u64, String> {
        members.into_iter().map(|member| (member.id, member.client_addr)).collect()
    }
}

impl From<pb::GetIdentityResponse> for NodeIdentity {
    fn from(answer: pb::GetIdentityResponse) -> Self {
        Self {
            cluster: answer.cluster,
            cluster_id: answer.cluster_id,
            node: answer.node_id,
            incarnation: answer.incarnation,
            process: answer.process,
            members: Self::client_addresses(answer.members),
            clock_ahead_ms: None,
            unmet_members: answer.unmet_members.into_iter().collect(),
            runs_on_copy: answer.runs_on_copy,
            is_open: answer.is_open,
            rights_checksum: answer.rights_checksum,
            reload_error: Some(answer.reload_error).filter(|error| !error.is_empty()),
            certificate_days_left: answer.certificate_days_left,
            level: answer.level,
            level_max: answer.level_max,
            rules: answer.rules,
            rules_max: answer.rules_max,
            expiring_file: None,
            state_machine: None,
            has_query_stream: false,
        }
    }
}

/// Converts the answer of an older program, which has no identity.
impl From<pb::GetConfigurationResponse> for NodeIdentity {
    fn from(answer: pb::GetConfigurationResponse) -> Self {
        let members = Self::client_addresses(answer.members);
        Self { cluster: answer.cluster, node: answer.node_id, members, ..Self::default() }
    }
}

/// Groups nodes by their cluster. Returns the positions of each cluster's nodes. Nodes without a
/// cluster are left out.
pub fn by_cluster(nodes: &[&NodeIdentity]) -> Vec<Vec<usize>> {
    let mut clusters: Vec<Vec<usize>> = Vec::new();
    for (position, node) in nodes.iter().enumerate().filter(|(_, node)| node.is_member_somewhere())
    {
        let is_of = |cluster: &Vec<usize>| {
            cluster.iter().any(|&other| node.shares_cluster_with(nodes[other]))
        };
        // A node can show that two groups are the same cluster, because a member that lags knows
        // only some of the other members.
        let (same, others) = clusters.into_iter().partition::<Vec<_>, _>(is_of);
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
pub(crate) fn foreign(node: &NodeIdentity) -> Fault {
    let NodeIdentity { cluster, node: id, .. } = node;
    let why = if node.is_member_somewhere() {
        format!("n{id} belongs to another cluster that is also called '{cluster}'")
    } else {
        format!("n{id} belongs to no cluster yet")
    };
    Fault::new(FaultKind::OtherCluster, why)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    /// The node with this id, in a cluster with this id and these members. Node 1 has the client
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

    /// A description, the nodes that answer, the expected clusters, and the expected choice for the
    /// addresses n1, n2 and n3.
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
                "n3 founded a cluster of its own",
                vec![node(1, 7, &[1, 2, 3]), node(2, 7, &[1, 2, 3]), node(3, 8, &[3])],
                vec![vec![0, 1], vec![2]],
                ClusterChoice::Most(vec![0, 1]),
            ),
            (
                "the same without ids",
                vec![node(3, 0, &[3]), node(1, 0, &[1, 2, 3]), node(2, 0, &[1, 2, 3])],
                vec![vec![0], vec![1, 2]],
                ClusterChoice::Most(vec![1, 2]),
            ),
            (
                "each node founded its own",
                vec![node(1, 7, &[1]), node(2, 8, &[2]), node(3, 9, &[3])],
                vec![vec![0], vec![1], vec![2]],
                ClusterChoice::Ambiguous,
            ),
            (
                "two directories were new, and the third has the old cluster",
                vec![node(1, 7, &[1, 2, 3]), node(2, 7, &[1, 2, 3]), node(3, 8, &[1, 2, 3])],
                vec![vec![0, 1], vec![2]],
                ClusterChoice::Most(vec![0, 1]),
            ),
            (
                "n3 founded its own, and n2 is silent",
                vec![node(3, 8, &[3]), node(1, 7, &[1, 2, 3])],
                vec![vec![0], vec![1]],
                ClusterChoice::Most(vec![1]),
            ),
            (
                "n1 was left alone on purpose, and n2 founded its own",
                vec![node(1, 7, &[1]), node(2, 8, &[2])],
                vec![vec![0], vec![1]],
                ClusterChoice::Ambiguous,
            ),
            (
                "n2 has the cluster's id already, n1 not yet; n4 waits to be added",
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
    fn two_directories_with_one_number_are_two_clusters() {
        let one = node(1, 0, &[1]);
        let other = NodeIdentity { incarnation: 5, ..node(1, 0, &[1]) };
        assert!(!one.shares_cluster_with(&other));
        assert!(one.shares_cluster_with(&one.clone()));
        let unknown = NodeIdentity { incarnation: 0, ..node(1, 0, &[1]) };
        assert!(one.shares_cluster_with(&unknown), "the addresses decide");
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
        chosen.check(&node(3, 7, &[3])).expect("the id decides");
        let message = chosen.check(&node(1, 0, &[1, 2, 3])).unwrap_err().to_string();
        assert!(message.contains("n1 does not know the id of this cluster"), "{message}");
    }
}
