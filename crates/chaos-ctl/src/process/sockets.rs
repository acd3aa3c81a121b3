//! The machine's TCP and UDP sockets, from `/proc/net`.

use std::collections::BTreeMap;
use std::fmt;
use std::fs;
use std::ops::RangeInclusive;

/// The TCP states in `/proc/net`. A connected UDP socket counts as established.
const ESTABLISHED: &str = "01";
const LISTEN: &str = "0A";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Protocol {
    Tcp,
    Udp,
}

impl fmt::Display for Protocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Tcp => "TCP",
            Self::Udp => "UDP",
        })
    }
}

/// What a socket is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Socket {
    /// It accepts connections or datagrams on this port.
    Serves(Protocol, u16),
    /// It is connected to this port.
    ConnectedTo(u16),
}

/// The sockets of this network namespace, by inode.
pub(crate) fn all() -> BTreeMap<u64, Socket> {
    let ephemeral = ephemeral_ports();
    let tables = [
        ("tcp", Protocol::Tcp),
        ("tcp6", Protocol::Tcp),
        ("udp", Protocol::Udp),
        ("udp6", Protocol::Udp),
    ];
    let mut sockets = BTreeMap::new();
    for (name, protocol) in tables {
        let table = fs::read_to_string(format!("/proc/net/{name}")).unwrap_or_default();
        sockets.extend(table.lines().filter_map(|line| parse(line, protocol, &ephemeral)));
    }
    sockets
}

/// The ports that the kernel assigns to unbound sockets.
fn ephemeral_ports() -> RangeInclusive<u16> {
    let range = fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").unwrap_or_default();
    let mut ports = range.split_whitespace().filter_map(|port| port.parse().ok());
    ports.next().unwrap_or(u16::MAX)..=ports.next().unwrap_or(0)
}

fn parse(line: &str, protocol: Protocol, ephemeral: &RangeInclusive<u16>) -> Option<(u64, Socket)> {
    let fields: Vec<&str> = line.split_whitespace().collect();
    let address = |index: usize| {
        let (ip, port) = fields.get(index)?.split_once(':')?;
        Some((ip, u16::from_str_radix(port, 16).ok()?))
    };
    let (ip, port) = address(1)?;
    let (_, remote_port) = address(2)?;
    // The kernel has bound such a socket, because it only sends, as a metrics client does.
    let is_sender = ip.bytes().all(|digit| digit == b'0') && ephemeral.contains(&port);
    let socket = match (protocol, *fields.get(3)?) {
        (_, ESTABLISHED) => Socket::ConnectedTo(remote_port),
        (Protocol::Tcp, LISTEN) => Socket::Serves(protocol, port),
        (Protocol::Udp, _) if !is_sender => Socket::Serves(protocol, port),
        _ => return None,
    };
    Some((fields.get(9)?.parse().ok()?, socket))
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream, UdpSocket};
    use std::os::fd::AsFd;

    use super::*;

    fn kind_of(socket: &impl AsFd) -> Option<Socket> {
        let inode = rustix::fs::fstat(socket).unwrap().st_ino;
        // The kernel can skip an entry if other connections close while the table is read.
        (0..5).find_map(|_| all().get(&inode).copied())
    }

    #[test]
    fn sockets_are_classified_by_their_purpose() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        assert_eq!(kind_of(&listener), Some(Socket::Serves(Protocol::Tcp, address.port())));
        let stream = TcpStream::connect(address).unwrap();
        assert_eq!(kind_of(&stream), Some(Socket::ConnectedTo(address.port())));

        let receiver = UdpSocket::bind("127.0.0.1:0").unwrap();
        let address = receiver.local_addr().unwrap();
        assert_eq!(kind_of(&receiver), Some(Socket::Serves(Protocol::Udp, address.port())));
        let sender = UdpSocket::bind("0.0.0.0:0").unwrap();
        assert_eq!(kind_of(&sender), None);
        sender.connect(address).unwrap();
        assert_eq!(kind_of(&sender), Some(Socket::ConnectedTo(address.port())));
    }
}
