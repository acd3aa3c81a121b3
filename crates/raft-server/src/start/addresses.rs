//! Where a node listens. By default, these are the addresses that others use.

use std::net::SocketAddr;

use raft_api::cluster::{ClusterSpec, NodeConfig};

/// The addresses at which a node listens, as host:port.
pub(super) struct ListenAddresses {
    pub(super) peers: String,
    pub(super) clients: String,
    pub(super) http: String,
}

impl ListenAddresses {
    pub(super) fn of(config: &ClusterSpec, node: &NodeConfig) -> Self {
        let at = |address: &String| match (&config.listen_host, address.rsplit_once(':')) {
            (Some(host), Some((_, port))) => format!("{host}:{port}"),
            _ => address.clone(),
        };
        Self { peers: at(&node.peer), clients: at(&node.client), http: at(&node.http) }
    }
}

/// Describes a port for the log: the address that others use, and the addresses where the node
/// listens if they differ.
pub(super) fn describe(address: &str, bound: &[SocketAddr]) -> String {
    let bound = list(bound);
    if bound == address { bound } else { format!("{address} ({bound})") }
}

pub(super) fn list(addresses: &[SocketAddr]) -> String {
    addresses.iter().map(SocketAddr::to_string).collect::<Vec<_>>().join(", ")
}
