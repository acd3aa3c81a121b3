//! Chooses a cluster when the responding nodes belong to several.

use std::sync::Arc;

use super::{NodeIdentity, by_cluster};
use crate::{Fault, FaultKind, Reasons};

/// The nodes that responded before the client chose a cluster.
#[derive(Debug)]
pub(crate) struct Responders {
    /// The addresses that the client knows. Their nodes should all belong to the client's cluster.
    addrs: Vec<String>,
    nodes: Vec<(Arc<str>, Arc<NodeIdentity>)>,
}

/// The cluster that the client should use.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ClusterChoice {
    /// All nodes that responded belong to the same cluster, or to none.
    Only,
    /// One cluster accounts for more than half of the addresses. Holds the indexes of its nodes in
    /// [`Responders::nodes`].
    Majority(Vec<usize>),
    /// No cluster has more than half of the addresses.
    Ambiguous,
}

impl Responders {
    pub(crate) fn new(addrs: Vec<String>) -> Self {
        Self { addrs, nodes: Vec::new() }
    }

    pub(crate) fn add(&mut self, addr: &Arc<str>, node: &Arc<NodeIdentity>) {
        self.nodes.push((Arc::clone(addr), Arc::clone(node)));
    }

    pub(crate) fn nodes(&self) -> &[(Arc<str>, Arc<NodeIdentity>)] {
        &self.nodes
    }

    /// The identity of the node at this position of [`Responders::nodes`].
    pub(crate) fn identity_at(&self, position: usize) -> &Arc<NodeIdentity> {
        let (_addr, identity) = &self.nodes[position];
        identity
    }

    /// Whether more than half of the addresses belong to this node's cluster. No other cluster can
    /// have as many, so the client need not wait for further responses.
    pub(crate) fn is_in_majority(&self, node: &NodeIdentity) -> bool {
        let is_ours = |other: &NodeIdentity| node.shares_cluster_with(other);
        self.has_majority(is_ours, |addr| node.members.values().any(|member| member == addr))
    }

    pub(crate) fn choice(&self) -> ClusterChoice {
        let clusters = self.clusters();
        if clusters.len() < 2 {
            return ClusterChoice::Only;
        }
        let has_majority = |cluster: &&Vec<usize>| {
            let nodes = || cluster.iter().map(|&position| &**self.identity_at(position));
            let is_ours = |node: &NodeIdentity| nodes().any(|ours| std::ptr::eq(ours, node));
            let is_listed =
                |addr: &str| nodes().any(|ours| ours.members.values().any(|member| member == addr));
            self.has_majority(is_ours, is_listed)
        };
        let mut found = clusters.iter().filter(has_majority);
        match (found.next(), found.next()) {
            (Some(cluster), None) => ClusterChoice::Majority(cluster.clone()),
            _ => ClusterChoice::Ambiguous,
        }
    }

    /// Whether more than half of the addresses belong to a cluster. If a node responded at an
    /// address, `is_ours` decides whether it is in the cluster. Otherwise `is_listed` decides,
    /// based on the cluster's member list.
    fn has_majority(
        &self,
        is_ours: impl Fn(&NodeIdentity) -> bool,
        is_listed: impl Fn(&str) -> bool,
    ) -> bool {
        let belongs = |addr: &&String| {
            let mut responded = self.nodes.iter().filter(|(at, _)| **at == ***addr).peekable();
            if responded.peek().is_some() {
                responded.any(|(_, node)| is_ours(node))
            } else {
                is_listed(addr)
            }
        };
        self.addrs.len() < 2 * self.addrs.iter().filter(belongs).count()
    }

    fn clusters(&self) -> Vec<Vec<usize>> {
        by_cluster(&self.nodes.iter().map(|(_, node)| &**node).collect::<Vec<_>>())
    }

    /// Describes which nodes belong together, if no cluster has more than half of the addresses.
    pub(crate) fn conflict(&self, mut reasons: Reasons) -> Reasons {
        for (addr, node) in &self.nodes {
            if !reasons.contains_addr(addr) {
                let detail = format!("n{} belongs to one of several clusters", node.node);
                reasons.add(addr, Fault::new(FaultKind::OtherCluster, detail));
            }
        }
        let name = |&position: &usize| {
            let (addr, node) = &self.nodes[position];
            format!("n{} at {addr}", node.node)
        };
        let mut clusters: Vec<String> = self
            .clusters()
            .iter()
            .map(|nodes| nodes.iter().map(name).collect::<Vec<_>>().join(", "))
            .collect();
        // Sort, so that the message does not depend on the response order.
        clusters.sort_unstable();
        reasons.with_conflict(format!(
            "the nodes belong to {} different clusters, so the client sent nothing ({})",
            clusters.len(),
            clusters.join("; ")
        ))
    }
}
