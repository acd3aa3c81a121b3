//! A persistent cache of the IP addresses that peers have connected from.
//!
//! When a node restarts with a new IP address, DNS takes a while to catch up. Its peers learn the
//! address when it connects. In a rolling restart, they restart before DNS is updated, so without
//! this file no node could reach another.

use std::collections::BTreeMap;
use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;

use raft_core::{Incarnation, NodeId, ProcessId};
use serde_json::{Value, json};

/// The name of the file in the data directory.
pub(super) const FILE: &str = "PEERS";

/// An older file is ignored. DNS has caught up by then, and the data directory may belong to a
/// clone of the whole cluster, which must not find the original nodes.
const AGE_MAX_MS: u64 = 2 * 60 * 1000;

/// The origin of the last stream that this node has accepted from a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ObservedAddress {
    pub(crate) ip: IpAddr,
    pub(crate) incarnation: Incarnation,
    /// Included so that a peer restart always changes the address book, which interrupts the
    /// dialer's backoff.
    pub(crate) process: ProcessId,
}

pub(super) type ObservedAddresses = BTreeMap<NodeId, ObservedAddress>;

/// Returns the host and the port of an address, unless the host is an IP address.
pub(super) fn name_and_port(address: &str) -> Option<(&str, u16)> {
    let (host, port) = address.rsplit_once(':')?;
    address.parse::<SocketAddr>().is_err().then_some((host, port.parse().ok()?))
}

/// Reads the file. A missing, corrupt or stale file is treated as empty.
pub(super) fn read(path: &Path, now_ms: u64) -> ObservedAddresses {
    let file = fs::read(path).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
    let file: Value = file.unwrap_or_default();
    let is_recent = file["written_ms"].as_u64().is_some_and(|at| at.abs_diff(now_ms) <= AGE_MAX_MS);
    if !is_recent {
        return ObservedAddresses::new();
    }
    let observed = |peer: &Value| {
        let ip = peer["ip"].as_str()?.parse().ok()?;
        let incarnation = Incarnation(peer["incarnation"].as_u64()?);
        let observed = ObservedAddress { ip, incarnation, process: ProcessId::default() };
        Some((NodeId(peer["id"].as_u64()?), observed))
    };
    file["peers"].as_array().into_iter().flatten().filter_map(observed).collect()
}

/// Writes the file without fsync. If it is lost, the next process merely waits for DNS.
pub(super) fn write(path: &Path, observed: &ObservedAddresses, now_ms: u64) {
    let peer = |(id, seen): (&NodeId, &ObservedAddress)| json!({ "id": id.0, "ip": seen.ip.to_string(), "incarnation": seen.incarnation.0 });
    let peers: Vec<Value> = observed.iter().map(peer).collect();
    let file = json!({ "written_ms": now_ms, "peers": peers });
    if let Err(error) = fs::write(path, format!("{file}\n")) {
        tracing::debug!(path = %path.display(), %error, "could not store peer addresses");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn address_file_must_be_recent_and_intact() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(FILE);
        let now = 1 << 40;
        assert_eq!(read(&path, now), ObservedAddresses::new());
        let ip = "fd00::7".parse().unwrap();
        let incarnation = Incarnation(u64::MAX);
        let seen = [(NodeId(2), ObservedAddress { ip, incarnation, process: ProcessId(0) })].into();
        write(&path, &seen, now);
        assert_eq!(read(&path, now + AGE_MAX_MS), seen);
        for other in [now + AGE_MAX_MS + 1, now - AGE_MAX_MS - 1] {
            assert_eq!(read(&path, other), ObservedAddresses::new());
        }
        fs::write(&path, &fs::read(&path).unwrap()[..30]).unwrap();
        assert_eq!(read(&path, now), ObservedAddresses::new());
    }

    #[test]
    fn an_ip_address_is_not_a_name() {
        assert_eq!(name_and_port("raft-1.raft:7001"), Some(("raft-1.raft", 7001)));
        for address in ["10.0.0.1:7001", "[::1]:7001", ""] {
            assert_eq!(name_and_port(address), None, "{address}");
        }
    }
}
