//! Real servers on free ports.

use std::fmt::Write as _;
use std::net::{Ipv4Addr, UdpSocket};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU16, Ordering};

use tokio::net::TcpSocket;

use crate::{admit, built};

/// Returns the command that runs a node.
pub fn server(config: &Path, id: u64) -> Command {
    let mut command = Command::new(built("raft-server"));
    command.arg("--id").arg(id.to_string()).arg("--config").arg(config);
    command.stdin(Stdio::null()).stdout(Stdio::null());
    command
}

/// Returns the start of a cluster file. Each node uses three ports: peer, client and HTTP.
pub fn cluster_yaml(name: &str, ports: &[u16]) -> String {
    let mut yaml = format!("version: 1\ncluster: {{name: {name}}}\nnodes:\n");
    for (id, ports) in (1..).zip(ports.chunks(3)) {
        let [peer, client, http] = [0, 1, 2].map(|index| format!("127.0.0.1:{}", ports[index]));
        writeln!(yaml, "  - {{id: {id}, peer: {peer}, client: {client}, http: {http}}}").unwrap();
    }
    yaml
}

/// Waits until the test is [admitted](admit). Finds unused ports below the ephemeral port range.
///
/// Each port is reserved as long as its UDP socket exists. Several test processes can run at the
/// same time, and must not take the port of a node that is down. The nodes use only TCP, so the
/// reservation does not get in their way.
pub fn free_ports(count: usize) -> (Vec<u16>, Vec<UdpSocket>) {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    admit();
    let start = u16::try_from(std::process::id() % 900).unwrap() * 11;
    let mut ports = Vec::new();
    let mut reservations = Vec::new();
    while ports.len() < count {
        let port = 20_000 + (start + NEXT.fetch_add(1, Ordering::Relaxed)) % 10_000;
        let Ok(reservation) = UdpSocket::bind(("127.0.0.1", port)) else { continue };
        if is_free(port) {
            ports.push(port);
            reservations.push(reservation);
        }
    }
    (ports, reservations)
}

/// Whether a server could listen on this port. The check itself must not listen: a child process
/// that another test is starting keeps a copy of the socket until it calls `exec`.
fn is_free(port: u16) -> bool {
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_reuseaddr(true).unwrap();
    socket.bind((Ipv4Addr::LOCALHOST, port).into()).is_ok()
}
