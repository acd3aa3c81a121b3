//! Deduplicates nodes that are reachable at several addresses, and groups them by cluster.

use std::collections::{BTreeMap, BTreeSet};

use raft_api::pb::StatusResponse;
use raft_api::status_warnings::{REQUIRE_TLS, USE_TLS};
use raft_sdk::ClientCertificate;
use raft_sdk::internal::health::names;
use raft_sdk::internal::{NodeIdentity, NodeStatus, by_cluster};

/// Identifies a process by node ID, incarnation (the data directory's random ID) and a random
/// per-process number.
type ProcessKey = (u64, u64, u64);

/// The identity of the node at each address.
#[derive(Default)]
pub(super) struct Identities(pub(super) BTreeMap<String, NodeIdentity>);

impl Identities {
    pub(super) fn get(&self, addr: &str) -> Option<&NodeIdentity> {
        self.0.get(addr)
    }

    /// The nodes that reported their time, and how many milliseconds they are ahead of the local
    /// clock.
    pub(super) fn clocks(&self, nodes: &[NodeStatus]) -> Vec<(u64, i64)> {
        let identities = nodes.iter().filter_map(|node| self.get(&node.addr));
        identities.filter_map(|identity| Some((identity.node, identity.clock_ahead_ms?))).collect()
    }

    /// A note about nodes that have started on copied data directories.
    pub(super) fn copied_data_dir_warning(&self, nodes: &[NodeStatus]) -> Option<String> {
        let identities = nodes.iter().filter_map(|node| self.get(&node.addr));
        let copies = identities.filter(|identity| identity.runs_on_copy);
        let copies: BTreeSet<u64> = copies.map(|identity| identity.node).collect();
        let names = names(&copies);
        (!copies.is_empty()).then(|| {
            format!(
                "{names} started on a copied data directory. Start no node on another copy of it\n"
            )
        })
    }

    /// A note about nodes that accept connections from other machines without a certificate.
    pub(super) fn insecure_nodes_warning(&self, nodes: &[NodeStatus]) -> Option<String> {
        let identities = nodes.iter().filter_map(|node| self.get(&node.addr));
        let insecure: Vec<_> = identities.filter(|identity| identity.is_open).collect();
        let have_tls = insecure.iter().all(|identity| identity.rights_checksum.is_some());
        let advice = if have_tls { REQUIRE_TLS } else { USE_TLS };
        (!insecure.is_empty()).then(|| {
            format!(
                "other machines can connect to {} without a certificate, and change all data: {advice}\n",
                names(insecure.iter().map(|identity| identity.node).collect::<BTreeSet<_>>())
            )
        })
    }

    /// Notes about node and client certificates that have expired or will expire soon.
    pub(super) fn cert_expiry_warnings(
        &self,
        nodes: &[NodeStatus],
        client_cert: Option<&ClientCertificate>,
    ) -> Vec<String> {
        let identities = nodes.iter().filter_map(|node| self.get(&node.addr));
        let node_certificates = identities.filter_map(|identity| {
            let file = identity.expiring_file.as_ref().map(|file| format!(" in {file}"));
            let description =
                format!("a certificate of n{}{}", identity.node, file.unwrap_or_default());
            Some((description, identity.certificate_days_left?))
        });
        let client_cert = client_cert.and_then(ClientCertificate::expires_soon);
        let client_cert = client_cert
            .map(|(file, days)| (format!("this client's certificate in {}", file.display()), days));
        let warning = |(description, days): (String, i64)| {
            let expiry = match days {
                ..0 => "has expired".to_owned(),
                0 => "expires within a day".to_owned(),
                1 => "expires in 1 day".to_owned(),
                _ => format!("expires in {days} days"),
            };
            format!(
                "{description} {expiry}: renew it with `raft-server certs`, or with its issuer\n"
            )
        };
        node_certificates.chain(client_cert).map(warning).collect()
    }

    /// Returns an error message if a client's permissions differ between nodes.
    pub(super) fn permission_mismatch<'a>(
        &self,
        nodes: impl Iterator<Item = &'a NodeStatus>,
    ) -> Option<String> {
        let mut groups: BTreeMap<u32, BTreeSet<u64>> = BTreeMap::new();
        for identity in nodes.filter_map(|node| self.get(&node.addr)) {
            if let Some(checksum) = identity.rights_checksum {
                groups.entry(checksum).or_default().insert(identity.node);
            }
        }
        let mut groups: Vec<String> = groups.values().map(names).collect();
        groups.sort();
        (groups.len() > 1).then(|| {
            format!(
                "clients have different permissions on {}: use the same `access` section in every \
                 node's cluster file, and give all nodes the same CRL",
                groups.join(" than on ")
            )
        })
    }

    /// Returns an error message if a node failed to reload its certificates or permissions.
    pub(super) fn failed_reload(&self, node: &NodeStatus) -> Option<String> {
        let identity = self.get(&node.addr)?;
        let id = identity.node;
        let error = identity.reload_error.as_ref()?;
        Some(format!("n{id} is still using its old certificates or permissions: {error}"))
    }

    /// Whether a node belongs to another cluster with the same name as the cluster of these
    /// members.
    pub(super) fn is_in_same_name_cluster(
        &self,
        node: &NodeStatus,
        members: &[NodeStatus],
    ) -> bool {
        let Some(identity) = self.get(&node.addr) else { return false };
        let mut members = members.iter().filter_map(|member| self.get(&member.addr)).peekable();
        members.peek().is_some_and(|member| member.cluster == identity.cluster)
            && !members.any(|member| member.shares_cluster_with(identity))
    }

    /// The process at this address. The PID stands in for its random ID if the node has not
    /// returned its identity.
    fn process(&self, addr: &str, report: &StatusResponse) -> ProcessKey {
        let process = self.get(addr).map_or(report.pid, |identity| identity.process);
        (report.node_id, report.incarnation, process)
    }

    /// Groups the nodes by cluster, as indexes into `nodes`. The largest cluster comes first, and
    /// the longer log breaks ties.
    pub(super) fn clusters(&self, nodes: &[NodeStatus]) -> Vec<Vec<usize>> {
        let (positions, identities): (Vec<usize>, Vec<&NodeIdentity>) = nodes
            .iter()
            .enumerate()
            .filter_map(|(position, node)| Some((position, self.get(&node.addr)?)))
            .unzip();
        let clusters = by_cluster(&identities);
        let in_nodes =
            |cluster: Vec<usize>| cluster.into_iter().map(|index| positions[index]).collect();
        let mut clusters: Vec<Vec<usize>> = clusters.into_iter().map(in_nodes).collect();
        clusters
            .sort_by_key(|cluster| std::cmp::Reverse((cluster.len(), last_index(nodes, cluster))));
        clusters
    }
}

/// The highest last log index among these nodes.
pub(super) fn last_index(nodes: &[NodeStatus], cluster: &[usize]) -> u64 {
    let reports = cluster.iter().filter_map(|&index| nodes[index].status.as_ref().ok());
    reports.map(|report| report.last_index).max().unwrap_or(0)
}

/// Drops the nodes that are no longer among the `members`: those that report being removed, and
/// those that were added but have no leader. Returns a warning for each.
pub(super) fn drop_removed(
    nodes: &mut Vec<NodeStatus>,
    members: &[u64],
    was_added: impl Fn(&NodeStatus) -> bool,
) -> Vec<String> {
    let mut warnings = Vec::new();
    nodes.retain(|node| {
        let Ok(report) = &node.status else { return true };
        let id = report.node_id;
        let was_member = report.removed || (was_added(node) && report.leader_id == 0);
        let is_removed = was_member && !members.is_empty() && !members.contains(&id);
        if is_removed {
            let addr = &node.addr;
            warnings.push(format!(
                "n{id} was removed from the cluster, but is still running at {addr}: stop it\n"
            ));
        }
        !is_removed
    });
    warnings
}

/// Keeps a single address for each node. Returns a warning for each unreachable address that was
/// dropped.
///
/// `ids` contains the expected node ID at each address. `listed` contains the addresses in the
/// cluster's configuration.
pub(super) fn deduplicate(
    nodes: &mut Vec<NodeStatus>,
    identities: &Identities,
    ids: &BTreeMap<String, u64>,
    listed: &BTreeSet<String>,
) -> Vec<String> {
    let mut processes = BTreeSet::new();
    nodes.retain(|node| match &node.status {
        Ok(report) => processes.insert(identities.process(&node.addr, report)),
        Err(_) => true,
    });
    let cluster = identities.clusters(nodes).into_iter().next().unwrap_or_default();
    let cluster_nodes = cluster.iter().filter_map(|&index| {
        let report = nodes[index].status.as_ref().ok()?;
        Some((report.node_id, nodes[index].addr.clone()))
    });
    let responses: BTreeMap<u64, String> = cluster_nodes.collect();
    let mut warnings = Vec::new();
    nodes.retain(|node| {
        let Err(fault) = &node.status else { return true };
        let id = ids.get(&node.addr);
        let Some((id, addr)) = id.and_then(|id| responses.get_key_value(id)) else { return true };
        let unreachable_addr = &node.addr;
        warnings.push(if listed.contains(unreachable_addr) {
            format!(
                "n{id} responds at {addr}, but not at {unreachable_addr}, its address in the configuration ({fault}). If that \
                 address is wrong, correct it with `raft-client set-config --file FILE`\n"
            )
        } else {
            format!("n{id} responds at {addr}, but not at {unreachable_addr} ({fault})\n")
        });
        false
    });
    warnings
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn node(addr: &str, id: u64, incarnation: u64, pid: u64) -> NodeStatus {
        let report = StatusResponse { node_id: id, incarnation, pid, ..StatusResponse::default() };
        NodeStatus { addr: addr.to_owned(), status: Ok(report), round_trip: Duration::ZERO }
    }

    #[test]
    fn a_node_has_one_row_however_its_address_is_spelled() {
        let mut nodes = vec![
            node("localhost:1", 1, 10, 100),
            node("127.0.0.1:1", 1, 10, 100),
            node("127.0.0.1:2", 2, 20, 200),
            node("127.0.0.1:3", 1, 10, 300),
        ];
        let warnings =
            deduplicate(&mut nodes, &Identities::default(), &BTreeMap::new(), &BTreeSet::new());
        let addrs: Vec<&str> = nodes.iter().map(|node| &*node.addr).collect();
        // The last node is another process, which runs on a copy of the first node's data
        // directory.
        assert_eq!(addrs, ["localhost:1", "127.0.0.1:2", "127.0.0.1:3"]);
        assert!(warnings.is_empty());
    }
}
