//! Detects traffic between nodes that bypasses the proxies, so that no partition cuts it.
//!
//! A launcher redirects only TCP connections to the ports in the system file. It counts the other
//! local connections, however short. `/proc` shows the long-lived ones, and which node owns a port.
//! A datagram on an unconnected socket leaves no trace, so two nodes that both receive UDP are
//! assumed to use it between them.

use std::collections::{BTreeMap, BTreeSet};

use chaos_intercept::count_direct_connections;
use chaos_net::Link;

use super::cluster::Cluster;
use crate::NodeId;
use crate::process::sockets::{self, Protocol, Socket};
use crate::process::usage::{ProcessTable, ProcessUsage};
use crate::record::{Doubt, FaultRecord, UncutPort};

/// Watches some links from the start of a partition to its end.
#[derive(Debug, Default)]
pub(super) struct UncutWatch {
    links: BTreeSet<Link>,
    /// The sockets that each node had at any sample.
    sockets: BTreeMap<NodeId, BTreeSet<Socket>>,
    /// The number of direct connections from each node to each port, at the first sample.
    connections: BTreeMap<(NodeId, u16), u64>,
}

impl UncutWatch {
    /// Nodes without a launcher are configured to use the proxies, and need no watch.
    pub(super) fn start(cluster: &Cluster<'_>, links: BTreeSet<Link>) -> Self {
        if !cluster.capabilities().is_intercepted {
            return Self::default();
        }
        let mut watch = Self { links, connections: direct_connections(cluster), ..Self::default() };
        watch.sample(cluster);
        watch
    }

    /// If traffic has bypassed the partition, records that the fault proves nothing.
    pub(super) fn finish(mut self, cluster: &Cluster<'_>, record: &mut FaultRecord) {
        if self.links.is_empty() {
            return;
        }
        self.sample(cluster);
        for ((id, port), count) in direct_connections(cluster) {
            if self.connections.get(&(id, port)).is_none_or(|before| *before < count) {
                self.sockets.entry(id).or_default().insert(Socket::ConnectedTo(port));
            }
        }
        let ports = self.uncut_ports();
        if !ports.is_empty() {
            record.doubt = Some(Doubt::UncutTraffic(ports));
        }
    }

    fn sample(&mut self, cluster: &Cluster<'_>) {
        let processes = ProcessTable::read();
        let all = sockets::all();
        for id in cluster.nodes().members() {
            let Some(launcher) = cluster.pid(id) else { continue };
            let tree = processes.tree(launcher);
            let inodes = tree.iter().skip(1).flat_map(ProcessUsage::sockets);
            self.sockets.entry(id).or_default().extend(inodes.filter_map(|inode| all.get(&inode)));
        }
    }

    /// The ports that a node reached, or could have reached, across a cut link. A connection
    /// carries data in both directions, whichever node has opened it.
    fn uncut_ports(&self) -> BTreeSet<UncutPort> {
        let directions =
            self.links.iter().flat_map(|link| [(link.from, link.to), (link.to, link.from)]);
        let mut ports = BTreeSet::new();
        for (from, to) in directions {
            let Some(sender) = self.sockets.get(&NodeId(from)) else { continue };
            let has_udp =
                sender.iter().any(|socket| matches!(socket, Socket::Serves(Protocol::Udp, _)));
            for socket in self.sockets.get(&NodeId(to)).into_iter().flatten() {
                let Socket::Serves(protocol, port) = *socket else { continue };
                if sender.contains(&Socket::ConnectedTo(port))
                    || (protocol == Protocol::Udp && has_udp)
                {
                    ports.insert(UncutPort { node: NodeId(to), protocol, port });
                }
            }
        }
        // A connection to a port that serves both protocols has used UDP, if TCP is redirected.
        let udp = ports.iter().filter(|uncut| uncut.protocol == Protocol::Udp);
        let twins: Vec<UncutPort> =
            udp.map(|uncut| UncutPort { protocol: Protocol::Tcp, ..*uncut }).collect();
        ports.retain(|uncut| !twins.contains(uncut));
        ports
    }
}

fn direct_connections(cluster: &Cluster<'_>) -> BTreeMap<(NodeId, u16), u64> {
    let mut connections = BTreeMap::new();
    for (id, options) in &cluster.capabilities().extra {
        let counts = options.launcher.direct.as_deref().map_or_default(count_direct_connections);
        connections.extend(counts.into_iter().map(|(port, count)| ((*id, port), count)));
    }
    connections
}

#[cfg(test)]
mod tests {
    use Protocol::{Tcp, Udp};
    use Socket::{ConnectedTo, Serves};

    use super::*;

    /// The uncut ports if n1 cannot send to n2. n3 is linked to both.
    fn uncut(sockets: [&[Socket]; 3]) -> String {
        let sockets = (1..).map(NodeId).zip(sockets.map(|all| all.iter().copied().collect()));
        let links = [Link::new(1, 2)].into();
        let watch = UncutWatch { links, sockets: sockets.collect(), ..UncutWatch::default() };
        watch.uncut_ports().iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn only_traffic_across_a_cut_link_counts() {
        assert_eq!(uncut([&[ConnectedTo(2)], &[Serves(Tcp, 2)], &[]]), "TCP port 2 of n2");
        assert_eq!(uncut([&[Serves(Tcp, 1)], &[ConnectedTo(1)], &[]]), "TCP port 1 of n1");
        assert_eq!(uncut([&[ConnectedTo(3)], &[ConnectedTo(3)], &[Serves(Tcp, 3)]]), "");
        assert_eq!(uncut([&[Serves(Tcp, 1), ConnectedTo(1)], &[Serves(Tcp, 2)], &[]]), "");
    }

    #[test]
    fn udp_counts_if_both_sides_can_use_it() {
        let both = uncut([&[Serves(Udp, 1)], &[Serves(Udp, 2)], &[]]);
        assert_eq!(both, "UDP port 1 of n1, UDP port 2 of n2");
        assert_eq!(uncut([&[Serves(Udp, 1)], &[], &[Serves(Udp, 3)]]), "");
        let shared_number = [Serves(Tcp, 2), Serves(Udp, 2)];
        assert_eq!(uncut([&[ConnectedTo(2)], &shared_number, &[]]), "UDP port 2 of n2");
    }
}
