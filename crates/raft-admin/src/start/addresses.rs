//! Describes where a node listens.

use std::net::SocketAddr;

/// The addresses to which the node has bound its ports.
pub struct BoundAddresses {
    pub peers: Vec<SocketAddr>,
    pub clients: Vec<SocketAddr>,
}

/// Formats a port for the logs: the advertised address, plus the listen addresses if they differ.
pub(super) fn describe(address: &str, bound: &[SocketAddr]) -> String {
    let bound = list(bound);
    if bound == address { bound } else { format!("{address} ({bound})") }
}

pub(super) fn list(addresses: &[SocketAddr]) -> String {
    addresses.iter().map(SocketAddr::to_string).collect::<Vec<_>>().join(", ")
}
