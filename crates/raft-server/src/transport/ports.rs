//! Listening ports. A node binds them at the beginning of startup, and starts listening at the end.

use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::fd::OwnedFd;
use std::os::unix::fs::FileTypeExt as _;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;
use std::{fs, io};

use raft_api::address::UNIX;
use raft_core::NodeId;
use rustix::net::sockopt::set_ipv6_v6only;
use tokio::net::{TcpListener, TcpSocket, TcpStream, UnixListener, lookup_host};
use tokio::time::{Instant, sleep};

use crate::error::ServerError;

/// Bound sockets. Two host names can have the same address, but only one socket can listen there.
type Sockets = BTreeMap<SocketAddr, TcpSocket>;

/// A bound port that does not accept connections yet. The system refuses connections to it.
#[derive(Debug)]
pub(crate) struct Port {
    sockets: Sockets,
    /// The addresses that are exempt from TLS.
    plain: BTreeSet<SocketAddr>,
    /// Maps Unix socket paths to whether they are exempt from TLS.
    paths: BTreeMap<String, bool>,
    whom: &'static str,
    address: String,
}

#[derive(Debug)]
enum Listener {
    Tcp(TcpListener),
    Unix(UnixListener),
}

/// A port that accepts connections at all addresses of its host name.
#[derive(Debug)]
pub(crate) struct OpenPort {
    /// The listeners, and whether each is exempt from TLS.
    listeners: Vec<(Listener, bool)>,
    /// The listener to poll first. It rotates on every call, so that a busy listener cannot starve
    /// the others.
    next: AtomicUsize,
}

/// A connection that a port has just accepted.
pub(super) struct NewConnection {
    pub(super) stream: TcpStream,
    /// The remote address.
    pub(super) address: SocketAddr,
    /// Whether the connection has arrived at an address that is exempt from TLS.
    pub(super) is_plain: bool,
}

/// How long to wait for a port in use, because the previous process may still be exiting.
const BIND_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// The listen backlog. After a failover, all clients connect simultaneously. The kernel caps it at
/// `net.core.somaxconn`.
const BACKLOG: u32 = 8192;

impl Port {
    /// Binds to `addresses`, and to the TLS-exempt addresses in `plain`.
    pub(crate) async fn bind(
        whom: &'static str,
        addresses: &[String],
        plain: &[String],
        node: NodeId,
    ) -> Result<Self, ServerError> {
        let mut sockets = Sockets::new();
        let mut exempt = Sockets::new();
        let mut paths = BTreeMap::new();
        for address in addresses.iter().chain(plain).collect::<BTreeSet<_>>() {
            let is_plain = plain.contains(address);
            match address.strip_prefix(UNIX) {
                Some(path) => drop(paths.insert(path.to_owned(), is_plain)),
                None if is_plain => exempt.extend(Self::bind_one(whom, address, node).await?),
                None => sockets.extend(Self::bind_one(whom, address, node).await?),
            }
        }
        if let Some(both) = exempt.keys().find(|address| sockets.contains_key(address)) {
            let error = io::Error::other("the address is listed with and without TLS");
            return Err(ServerError::Listen { whom, address: both.to_string(), error });
        }
        let plain = exempt.keys().copied().collect();
        sockets.extend(exempt);
        Ok(Self { sockets, plain, paths, whom, address: addresses.join(", ") })
    }

    /// Binds to one address, retrying for a while if it is in use.
    async fn bind_one(
        whom: &'static str,
        address: &str,
        node: NodeId,
    ) -> Result<Sockets, ServerError> {
        let deadline = Instant::now() + BIND_TIMEOUT;
        loop {
            let is_last = deadline <= Instant::now();
            let error = match bind(address).await {
                Ok(BoundSockets { sockets, in_use: None }) => return Ok(sockets),
                Ok(BoundSockets { sockets, in_use: Some((in_use, error)) }) => {
                    if is_last && !sockets.is_empty() {
                        tracing::warn!(%node, taken = %in_use, %error, "could not listen for {whom} at one of the addresses");
                        return Ok(sockets);
                    }
                    error
                }
                Err(error) => error,
            };
            if error.kind() != io::ErrorKind::AddrInUse || is_last {
                return Err(ServerError::Listen { whom, address: address.to_owned(), error });
            }
            sleep(RETRY_DELAY).await;
        }
    }

    /// Returns the bound addresses of the host name.
    pub(crate) fn bound(&self) -> Vec<SocketAddr> {
        self.sockets.keys().copied().collect()
    }

    /// Starts accepting connections.
    pub(crate) fn listen(self) -> Result<OpenPort, ServerError> {
        let Self { sockets, plain, paths, whom, address } = self;
        let failed = |address, error| ServerError::Listen { whom, address, error };
        let mut port = OpenPort::open(sockets, &plain).map_err(|error| failed(address, error))?;
        for (path, is_plain) in paths {
            let listener = Listener::at_path(&path).map_err(|error| failed(path, error))?;
            port.listeners.push((listener, is_plain));
        }
        Ok(port)
    }
}

impl Listener {
    /// Listens on a Unix socket. Replaces a stale socket, but no other file.
    fn at_path(path: &str) -> io::Result<Self> {
        let is_refused = |error: io::Error| error.kind() == io::ErrorKind::ConnectionRefused;
        if fs::symlink_metadata(path).is_ok_and(|metadata| metadata.file_type().is_socket())
            && std::os::unix::net::UnixStream::connect(path).is_err_and(is_refused)
        {
            fs::remove_file(path)?;
        }
        UnixListener::bind(path).map(Self::Unix)
    }

    fn poll_accept(&self, context: &mut Context<'_>) -> Poll<io::Result<(TcpStream, SocketAddr)>> {
        match self {
            // A dual-stack socket reports IPv4-mapped IPv6 addresses.
            Self::Tcp(listener) => listener.poll_accept(context).map_ok(|(stream, address)| {
                (stream, SocketAddr::new(address.ip().to_canonical(), address.port()))
            }),
            // A `TcpStream` can hold a Unix socket, because both are read and written with the same
            // system calls.
            Self::Unix(listener) => {
                let socket = OwnedFd::from(ready!(listener.poll_accept(context))?.0.into_std()?);
                let stream = TcpStream::from_std(socket.into())?;
                Poll::Ready(Ok((stream, (Ipv4Addr::LOCALHOST, 0).into())))
            }
        }
    }
}

impl OpenPort {
    /// Listens on every resolved address where the port is free.
    pub(crate) async fn bind(addresses: &[String]) -> io::Result<Self> {
        let mut all = Sockets::new();
        for address in addresses {
            let BoundSockets { sockets, in_use } = bind(address).await?;
            match in_use {
                Some((_, error)) if sockets.is_empty() => return Err(error),
                _ => all.extend(sockets),
            }
        }
        Self::open(all, &BTreeSet::new())
    }

    fn open(sockets: Sockets, plain: &BTreeSet<SocketAddr>) -> io::Result<Self> {
        let listeners = sockets
            .into_iter()
            .map(|(at, socket)| Ok((Listener::Tcp(socket.listen(BACKLOG)?), plain.contains(&at))));
        Ok(Self { listeners: listeners.collect::<io::Result<_>>()?, next: AtomicUsize::new(0) })
    }

    /// Returns the next connection at any of the addresses.
    pub(crate) async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        self.accept_connection().await.map(|connection| (connection.stream, connection.address))
    }

    /// Like [`OpenPort::accept`], but also reports whether the connection is exempt from TLS.
    pub(super) async fn accept_connection(&self) -> io::Result<NewConnection> {
        let first = self.next.fetch_add(1, Ordering::Relaxed) % self.listeners.len();
        let (before, after) = self.listeners.split_at(first);
        poll_fn(|context| {
            let mut polled = after.iter().chain(before).map(|(listener, is_plain)| {
                listener.poll_accept(context).map_ok(|(stream, address)| NewConnection {
                    stream,
                    address,
                    is_plain: *is_plain,
                })
            });
            polled.find(Poll::is_ready).unwrap_or(Poll::Pending)
        })
        .await
    }
}

/// The sockets for a port at the addresses of a host name.
struct BoundSockets {
    sockets: Sockets,
    /// An address that is already in use, and the bind error.
    in_use: Option<(SocketAddr, io::Error)>,
}

async fn bind(name: &str) -> io::Result<BoundSockets> {
    bind_all(lookup_host(name).await?.collect())
}

/// Binds to the addresses that are local to this machine. Despite `SO_REUSEADDR`, binding fails
/// where another process is listening.
fn bind_all(addresses: BTreeSet<SocketAddr>) -> io::Result<BoundSockets> {
    let has_ipv4 = addresses.iter().any(SocketAddr::is_ipv4);
    let mut bound = BoundSockets { sockets: Sockets::new(), in_use: None };
    let mut failed = None;
    for address in addresses {
        match bind_to(address, has_ipv4) {
            // For port 0, the system chooses a port, which only `local_addr` shows.
            Ok(socket) => drop(bound.sockets.insert(socket.local_addr()?, socket)),
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => {
                bound.in_use = Some((address, error));
            }
            Err(error) => failed = Some(error),
        }
    }
    if bound.sockets.is_empty() && bound.in_use.is_none() {
        return Err(
            failed.unwrap_or_else(|| io::Error::other("the name does not resolve to any address"))
        );
    }
    Ok(bound)
}

/// Binds to an address. `has_ipv4` means that IPv4 has separate sockets. Otherwise, a socket for
/// `::` is dual-stack.
fn bind_to(address: SocketAddr, has_ipv4: bool) -> io::Result<TcpSocket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(true)?;
    if address.is_ipv6() {
        set_ipv6_v6only(&socket, has_ipv4)?;
    }
    socket.bind(address)?;
    Ok(socket)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn free_port() -> u16 {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        listener.local_addr().unwrap().port()
    }

    fn addresses(port: u16, hosts: &[&str]) -> BTreeSet<SocketAddr> {
        hosts.iter().map(|host| format!("{host}:{port}").parse().unwrap()).collect()
    }

    /// `localhost` often has the addresses `::1` and `127.0.0.1`, and some clients try only one
    /// address.
    #[tokio::test]
    async fn a_port_is_open_at_all_addresses_of_a_name() {
        if !test_support::has_ipv6() {
            return;
        }
        for hosts in [&["127.0.0.1", "127.0.0.2", "[::1]"][..], &["0.0.0.0", "[::]"]] {
            let wanted = addresses(free_port(), hosts);
            let BoundSockets { sockets, in_use: None } = bind_all(wanted.clone()).unwrap() else {
                panic!("the port should be free");
            };
            let port = OpenPort::open(sockets, &BTreeSet::new()).unwrap();
            for address in wanted {
                let (dialled, accepted) = tokio::join!(TcpStream::connect(address), port.accept());
                assert_eq!(dialled.unwrap().local_addr().unwrap(), accepted.unwrap().1);
            }
        }
    }

    #[tokio::test]
    async fn only_a_stale_unix_socket_is_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let [path, file] =
            ["socket", "file"].map(|name| dir.path().join(name).display().to_string());
        let running = Listener::at_path(&path).unwrap();
        assert_eq!(Listener::at_path(&path).unwrap_err().kind(), io::ErrorKind::AddrInUse);
        drop(running);
        Listener::at_path(&path).unwrap();
        fs::write(&file, "data").unwrap();
        Listener::at_path(&file).unwrap_err();
        assert_eq!(fs::read(&file).unwrap(), b"data");
    }

    /// A host name can resolve to other machines, and another process can be using the port on a
    /// local address.
    #[tokio::test]
    async fn bind_distinguishes_foreign_from_taken_addresses() {
        let port = free_port();
        let not_ours = "192.0.2.1";
        let bound = bind_all(addresses(port, &["127.0.0.1", not_ours])).unwrap();
        assert_eq!((bound.sockets.len(), bound.in_use.is_none()), (1, true));
        assert!(bind_all(addresses(port, &[not_ours])).is_err());
        let other = OpenPort::open(bound.sockets, &BTreeSet::new()).unwrap();
        let bound = bind_all(addresses(port, &["127.0.0.1", "127.0.0.2"])).unwrap();
        let in_use = bound.in_use.expect("another listener is there").0;
        assert_eq!((bound.sockets.len(), in_use.to_string()), (1, format!("127.0.0.1:{port}")));
        drop(other);
    }
}
