//! Transparently redirects TCP connections to proxies by intercepting `connect`.
//!
//! The launcher connects the application's own socket, which preserves its options and blocking
//! mode.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write as _};
use std::mem::offset_of;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::sync::Once;

use rustix::fs::fstat;
use rustix::io::Errno;
use rustix::net::{
    AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink, socket_with, sockopt,
};

use crate::caller::{Caller, Reply};
use crate::print_error;

/// The fields of the same names in [`Launcher`](crate::Launcher).
#[derive(Debug)]
pub(crate) struct Connections {
    pub(crate) redirects: BTreeMap<u16, SocketAddr>,
    pub(crate) refusals: Option<PathBuf>,
    pub(crate) direct: Option<PathBuf>,
}

/// The number of connections that this proxy has refused, according to a launcher's directory.
pub fn count_refusals(dir: &Path, proxy: SocketAddr) -> u64 {
    dir.join(proxy.port().to_string()).metadata().map_or(0, |file| file.len())
}

/// The number of connections to each local port that bypassed the proxies, according to a
/// launcher's directory.
pub fn count_direct_connections(dir: &Path) -> BTreeMap<u16, u64> {
    let files = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let count = |file: std::fs::DirEntry| {
        Some((file.file_name().to_str()?.parse().ok()?, file.metadata().ok()?.len()))
    };
    files.filter_map(count).collect()
}

/// Counts a connection. Each port has a file with one byte for each.
fn record(dir: Option<&Path>, port: u16) {
    let Some(dir) = dir else { return };
    let file = File::options().append(true).create(true).open(dir.join(port.to_string()));
    // A full disk makes the run inconclusive anyway.
    file.and_then(|mut file| file.write_all(b".")).ok();
}

impl Connections {
    /// Fails closed: a connection that the launcher cannot inspect might bypass a proxy.
    pub(crate) fn on_connect(&self, caller: &Caller<'_>) -> Reply {
        static PRINTED: Once = Once::new();
        self.redirect(caller).unwrap_or_else(|error| {
            if caller.is_waiting() {
                PRINTED.call_once(|| print_error(&error));
            }
            Reply::Fail(Errno::PERM)
        })
    }

    fn redirect(&self, caller: &Caller<'_>) -> Result<Reply, String> {
        // The arguments of `connect`.
        let fd = caller.int_arg(0);
        let address_pointer = caller.arg(1);
        let address_length = caller.int_arg(2);

        let length =
            usize::try_from(address_length).unwrap_or(0).min(size_of::<libc::sockaddr_in6>());
        let address = caller.read_memory(address_pointer, length).map_err(|error| {
            format!("this machine forbids reading the memory of a child process: {error}")
        })?;
        if address.len() < length {
            return Ok(Reply::Fail(Errno::FAULT));
        }
        let Some(target) = parse_address(&address) else { return Ok(Reply::Continue) };
        let Some(real) = local_address(target) else { return Ok(Reply::Continue) };
        let bypass = || {
            record(self.direct.as_deref(), target.port());
            Ok(Reply::Continue)
        };
        let Some(&proxy) = self.redirects.get(&target.port()) else { return bypass() };

        let socket = match caller.duplicate(fd) {
            Ok(socket) => socket,
            Err(error) if error.raw_os_error() == Some(libc::EBADF) => {
                return Ok(Reply::Fail(Errno::BADF));
            }
            Err(error) => {
                return Err(format!(
                    "this machine forbids pidfd_getfd, as Docker does without `--cap-add \
                     SYS_PTRACE`: {error}"
                ));
            }
        };
        if !caller.is_waiting() {
            return Ok(Reply::Continue);
        }
        if sockopt::socket_type(&socket) != Ok(SocketType::STREAM) {
            return bypass();
        }

        // A second `connect` for the same call would fail with EALREADY or EISCONN.
        let inode =
            fstat(&socket).map_err(|error| format!("could not stat a socket: {error}"))?.st_ino;
        if let Some((connected, reply)) = caller.progress.borrow().connected
            && connected == inode
        {
            return Ok(reply);
        }

        // A proxy accepts connections even while its target is down, so the launcher refuses them
        // instead. A kernel without socket diagnostics reports no listeners, not even the proxy. In
        // that case, the connection goes to the proxy.
        let listeners = [real, proxy].map(|address| has_listener(address).ok());
        if listeners == [Some(false), Some(true)] {
            return Ok(Reply::Fail(Errno::CONNREFUSED));
        }
        let result = connect(&socket, target, proxy);
        // The kernel refuses connections to a closed port, so the proxy cannot count them itself. A
        // non-blocking socket learns of the refusal only later.
        if result == Err(Errno::CONNREFUSED) || listeners == [Some(true), Some(false)] {
            record(self.refusals.as_deref(), proxy.port());
        }
        let reply = result.map_or_else(Reply::Fail, |()| Reply::Return(0));
        caller.progress.borrow_mut().connected = Some((inode, reply));
        Ok(reply)
    }
}

fn connect(socket: &OwnedFd, target: SocketAddr, proxy: SocketAddr) -> Result<(), Errno> {
    let ip = match (target, proxy.ip()) {
        (SocketAddr::V6(_), IpAddr::V4(ip)) => {
            // A bound socket rejects this option. If it then stays IPv6-only, `connect` fails too.
            sockopt::set_ipv6_v6only(socket, false).ok();
            ip.to_ipv6_mapped().into()
        }
        (_, ip) => ip,
    };
    rustix::net::connect(socket, &SocketAddr::new(ip, proxy.port()))
}

/// Parses a `sockaddr_in` or a `sockaddr_in6`.
fn parse_address(bytes: &[u8]) -> Option<SocketAddr> {
    let family = field(bytes, offset_of!(libc::sockaddr, sa_family))?;
    let ip = match i32::from(u16::from_ne_bytes(family)) {
        libc::AF_INET => IpAddr::from(field::<4>(bytes, offset_of!(libc::sockaddr_in, sin_addr))?),
        libc::AF_INET6 => {
            IpAddr::from(field::<16>(bytes, offset_of!(libc::sockaddr_in6, sin6_addr))?)
        }
        _ => return None,
    };
    // Both structures have the port at the same offset.
    let port = field(bytes, offset_of!(libc::sockaddr_in, sin_port))?;
    Some(SocketAddr::new(ip, u16::from_be_bytes(port)))
}

fn field<const N: usize>(bytes: &[u8], offset: usize) -> Option<[u8; N]> {
    bytes.get(offset..)?.first_chunk().copied()
}

/// The local address that a connection to `target` reaches, or `None` if the target is remote.
fn local_address(target: SocketAddr) -> Option<SocketAddr> {
    let ip = match target.ip().to_canonical() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    // Only local addresses can be bound. A node may advertise a network interface's address.
    let is_local = ip.is_loopback() || UdpSocket::bind((ip, 0)).is_ok();
    is_local.then(|| SocketAddr::new(ip, target.port()))
}

/// Queries the kernel for a socket listening on this address; see `sock_diag(7)`.
fn has_listener(address: SocketAddr) -> io::Result<bool> {
    const REQUEST_BYTES: u32 = 72;
    const SOCK_DIAG_BY_FAMILY: u16 = 20;
    const NLM_F_REQUEST: u16 = 1;
    let (family, mut ip) = match address.ip() {
        IpAddr::V4(ip) => (libc::AF_INET, ip.octets().to_vec()),
        IpAddr::V6(ip) => (libc::AF_INET6, ip.octets().to_vec()),
    };
    ip.resize(16, 0);
    let byte = |number| u8::try_from(number).expect("families and protocols are small numbers");
    let request: [&[u8]; _] = [
        // nlmsghdr
        &REQUEST_BYTES.to_ne_bytes(),
        &SOCK_DIAG_BY_FAMILY.to_ne_bytes(),
        &NLM_F_REQUEST.to_ne_bytes(),
        &[0; 8],
        // inet_diag_req_v2, for all states
        &[byte(family), byte(libc::IPPROTO_TCP), 0, 0],
        &[0xff; 4],
        // inet_diag_sockid, with no remote endpoint, interface or cookie
        &address.port().to_be_bytes(),
        &[0; 2],
        &ip,
        &[0; 20],
        &[0xff; 8],
    ];
    let protocol = Some(netlink::SOCK_DIAG);
    let kernel =
        socket_with(AddressFamily::NETLINK, SocketType::DGRAM, SocketFlags::CLOEXEC, protocol)?;
    rustix::net::send(&kernel, &request.concat(), SendFlags::empty())?;
    let mut response = [0; 20];
    rustix::net::recv(&kernel, &mut response[..], RecvFlags::DONTWAIT)?;
    let message_type = field(&response, offset_of!(libc::nlmsghdr, nlmsg_type));
    if message_type == Some(SOCK_DIAG_BY_FAMILY.to_ne_bytes()) {
        return Ok(true);
    }
    // In an error message, the negated error number follows the header.
    match field(&response, size_of::<libc::nlmsghdr>()).map_or(0, i32::from_ne_bytes).wrapping_neg()
    {
        libc::ENOENT => Ok(false),
        errno => Err(io::Error::from_raw_os_error(errno)),
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn only_addresses_of_this_machine_are_redirected() {
        for (target, expected) in [
            ("127.0.0.3:1", Some("127.0.0.3:1")),
            ("0.0.0.0:1", Some("127.0.0.1:1")),
            ("[::]:1", Some("[::1]:1")),
            ("[::ffff:127.0.0.1]:1", Some("127.0.0.1:1")),
            ("203.0.113.77:1", None),
            ("[2001:db8::77]:1", None),
        ] {
            let found = local_address(target.parse().unwrap());
            assert_eq!(found, expected.map(|address| address.parse().unwrap()), "{target}");
        }
    }

    #[test]
    fn listener_is_found_only_at_its_address() {
        let listener = TcpListener::bind("127.0.0.2:0").unwrap();
        let address = listener.local_addr().unwrap();
        assert!(has_listener(address).unwrap());
        assert!(!has_listener(([127, 0, 0, 3], address.port()).into()).unwrap());
        drop(listener);
        assert!(!has_listener(address).unwrap());
    }
}
