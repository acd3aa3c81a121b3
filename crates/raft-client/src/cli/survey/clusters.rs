//! Split-brain diagnosis, for when the responding nodes belong to different clusters.

use std::collections::BTreeSet;

use raft_api::pb::{Role, StatusResponse};
use raft_sdk::internal::health::Problem;
use raft_sdk::internal::health::names;
use raft_sdk::internal::{NodeIdentity, NodeStatus};

use super::rows::{Identities, last_index};
use super::verdict::ProblemText;

/// The nodes that belong to the same cluster.
struct ClusterGroup<'a> {
    /// Sorted by node ID.
    reports: Vec<&'a StatusResponse>,
    identities: Vec<&'a NodeIdentity>,
    last_index: u64,
}

/// Describes which nodes belong to which cluster, and gives advice. The first cluster has the most
/// nodes.
pub(super) fn split_brain_problems(
    nodes: &[NodeStatus],
    identities: &Identities,
    clusters: &[Vec<usize>],
) -> Vec<ProblemText> {
    let groups: Vec<ClusterGroup<'_>> =
        clusters.iter().map(|cluster| ClusterGroup::new(nodes, identities, cluster)).collect();
    let [first, others @ ..] = &*groups else { return Vec::new() };
    if others.is_empty() {
        return Vec::new();
    }
    let cluster_names: BTreeSet<&str> = groups.iter().map(ClusterGroup::cluster).collect();
    let count = groups.len();
    let members: Vec<String> = groups.iter().map(ClusterGroup::describe).collect();
    let members = members.join("; ");
    let summary = match (cluster_names.len(), first.cluster()) {
        (1, name) => format!("{count} clusters have the name `{name}`: {members}"),
        _ => format!("the nodes belong to {count} clusters: {members}"),
    };
    let to_problem = |group: &ClusterGroup<'_>, text| ProblemText {
        node: Some(group.first_report().node_id),
        text,
    };
    let advice = others.iter().filter_map(|other| Some(to_problem(other, advice(first, other)?)));
    std::iter::once(ProblemText { node: None, text: summary }).chain(advice).collect()
}

/// Explains what to do about two clusters. The first has more nodes or, in a tie, the longer log.
fn advice(first: &ClusterGroup<'_>, other: &ClusterGroup<'_>) -> Option<String> {
    if first.lists_member_of(other) && other.lists_member_of(first) {
        // These used to be one cluster. Only a quorum can bootstrap a new cluster, so the minority
        // holds the older data.
        let (new, old) = if first.is_majority(other) { (first, other) } else { (other, first) };
        let problem =
            Problem::NewDirectories { new: new.ids(), old: old.ids(), last_index: old.last_index };
        return Some(problem.to_string());
    }
    // `raft-server recover` gives the new cluster a different name, and an accidentally
    // bootstrapped node has a short log. In all other cases, the node may hold data that the user
    // needs.
    let is_accidental = other.is_single_node()
        && first.cluster() == other.cluster()
        && other.last_index <= first.last_index;
    if !is_accidental {
        return None;
    }
    let report = other.first_report();
    let id = report.node_id;
    let dir = &report.data_dir;
    let start = if first.lists_member_of(other) {
        "start it with that cluster's file. The leader then readmits it".to_owned()
    } else {
        format!("start it with --join. Then run `raft-client set-config --add {id}`")
    };
    Some(format!(
        "n{id} has formed its own cluster: it was started with a file that lists only n{id}. To \
         add it to the other cluster, stop n{id}, move its data directory {dir} away, and {start}"
    ))
}

impl<'a> ClusterGroup<'a> {
    fn new(nodes: &'a [NodeStatus], identities: &'a Identities, cluster: &[usize]) -> Self {
        let reports = cluster.iter().filter_map(|&index| nodes[index].status.as_ref().ok());
        let mut reports: Vec<&StatusResponse> = reports.collect();
        reports.sort_by_key(|report| report.node_id);
        let identities =
            cluster.iter().filter_map(|&index| identities.get(&nodes[index].addr)).collect();
        Self { reports, identities, last_index: last_index(nodes, cluster) }
    }

    /// The report of the node with the lowest ID.
    fn first_report(&self) -> &'a StatusResponse {
        self.reports[0]
    }

    fn cluster(&self) -> &'a str {
        self.reports.first().map_or("", |report| &report.cluster)
    }

    fn ids(&self) -> Vec<u64> {
        self.reports.iter().map(|report| report.node_id).collect()
    }

    fn describe(&self) -> String {
        let leader = self.reports.iter().find(|report| report.role() == Role::Leader);
        match leader {
            Some(leader) => format!("{} (leader n{})", names(self.ids()), leader.node_id),
            None => format!("{} (no leader)", names(self.ids())),
        }
    }

    fn members(&self) -> BTreeSet<u64> {
        self.identities.iter().flat_map(|identity| identity.members.keys().copied()).collect()
    }

    /// Whether a node of the other cluster has the address of one of our members. Unrelated
    /// clusters use the same IDs at different addresses.
    fn lists_member_of(&self, other: &ClusterGroup<'_>) -> bool {
        let is_member = |node: &NodeIdentity| {
            let own = node.members.get(&node.node).filter(|addr| !addr.is_empty());
            self.identities.iter().any(|ours| {
                let listed = ours.members.get(&node.node);
                listed.is_some_and(|addr| addr.is_empty() || own.is_none_or(|own| own == addr))
            })
        };
        other.identities.iter().any(|node| is_member(node))
    }

    fn is_single_node(&self) -> bool {
        self.members().len() == 1
    }

    /// Whether this group has a majority of the voters that it shares with the other.
    fn is_majority(&self, other: &ClusterGroup<'_>) -> bool {
        let learners = |group: &ClusterGroup<'_>| {
            group.reports.iter().filter(|report| report.role() == Role::Learner).count()
        };
        let voters = self.members().len().saturating_sub(learners(self) + learners(other));
        voters < 2 * (self.reports.len() - learners(self))
    }
}
