//! Connections to redirected ports reach the proxy.

use std::assert_matches;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;

use chaos_intercept::Launcher;
use test_support::has_ipv6;

use crate::machine::has_python_and_links;
use crate::node::Node;

/// Runs a script with the ports `REAL` and `PROXY` predefined, and a function that returns the port
/// reached.
#[track_caller]
fn run(real: u16, proxy: SocketAddr, script: &str) {
    let launcher = Launcher { redirects: [(real, proxy)].into(), ..Launcher::default() };
    let script = format!(
        "
REAL, PROXY = {real}, {}
def reached(host, port=REAL, kind=socket.SOCK_STREAM, timeout=None, v6only=False):
    sock = socket.socket(socket.AF_INET6 if ':' in host else socket.AF_INET, kind)
    if v6only: sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
    sock.settimeout(timeout)
    sock.connect((host, port))
    return sock.getpeername()[1]
{script}",
        proxy.port()
    );
    Node::python(&launcher, Path::new("/"), &script).succeeds();
}

pub(crate) fn listen(address: &str) -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind(address).unwrap();
    let address = listener.local_addr().unwrap();
    (listener, address)
}

#[test]
fn only_tcp_to_a_redirected_port_reaches_the_proxy() {
    if !has_python_and_links() {
        return;
    }
    let (_real, real) = listen("127.0.0.1:0");
    let (_proxy, proxy) = listen("127.0.0.1:0");
    let script = "
assert reached('127.0.0.1') == reached('0.0.0.0') == reached('127.0.0.1', timeout=30) == PROXY
assert reached('127.0.0.1', kind=socket.SOCK_DGRAM) == REAL
other = socket.create_server(('127.0.0.1', 0))
assert reached(*other.getsockname()) == other.getsockname()[1]
ports = []
thread = threading.Thread(target=lambda: ports.append(reached('127.0.0.1')))
thread.start(); thread.join()
assert ports == [PROXY]";
    run(real.port(), proxy, script);
}

#[test]
fn ipv6_socket_reaches_a_proxy_of_either_family() {
    if !has_python_and_links() || !has_ipv6() {
        return;
    }
    let (proxy_listener, proxy) = listen("[::1]:0");
    let (_mapped, mapped) = listen("127.0.0.1:0");
    let (real_listener, real) = listen("[::1]:0");
    let script = "assert reached('::1') == reached('::') == reached('::1', v6only=True) == PROXY";
    run(real.port(), proxy, script);
    run(real.port(), mapped, script);

    // The kernel may assign either of their ports to the next listener too.
    drop((proxy_listener, real_listener));
    let (_real, real) = listen("[::ffff:127.0.0.1]:0");
    let script = "
assert reached('::ffff:127.0.0.1') == reached('127.0.0.1') == PROXY
assert error(reached, '::1') == errno.ECONNREFUSED";
    run(real.port(), mapped, script);
}

#[test]
fn connection_is_refused_unless_the_real_port_listens() {
    if !has_python_and_links() {
        return;
    }
    let (_real, real) = listen("127.0.0.2:0");
    let (_proxy, proxy) = listen("127.0.0.1:0");
    let script = "
assert error(reached, '127.0.0.3') == errno.ECONNREFUSED
server = socket.create_server(('127.0.0.3', REAL))
assert reached('127.0.0.3') == PROXY";
    run(real.port(), proxy, script);
}

#[test]
fn nothing_bypasses_the_proxy() {
    if !has_python_and_links() {
        return;
    }
    let (listener, real) = listen("127.0.0.1:0");
    let (_proxy, proxy) = listen("127.0.0.2:0");
    let closed = SocketAddr::from(([127, 0, 0, 3], proxy.port()));
    let script = "
assert error(reached, '127.0.0.1') == errno.ECONNREFUSED
assert error(socket.socket().sendto, b'x', socket.MSG_FASTOPEN, ('127.0.0.1', REAL)) == errno.EOPNOTSUPP
IO_URING_SETUP = 425  # The filter of a container takes precedence, and returns EPERM.
assert libc.syscall(IO_URING_SETUP, 1, bytes(120)) == -1 and ctypes.get_errno() in [errno.ENOSYS, errno.EPERM]";
    run(real.port(), closed, script);
    listener.set_nonblocking(true).unwrap();
    listener.accept().unwrap_err();
}

/// The proxy's backlog is full, so the threads block in `connect`.
#[test]
fn blocking_connect_blocks_no_other_call() {
    if !has_python_and_links() {
        return;
    }
    let (_real, real) = listen("127.0.0.1:0");
    let (listener, proxy) = listen("127.0.0.1:0");
    rustix::net::listen(&listener, 0).unwrap();
    let script = "
assert reached('127.0.0.1') == PROXY
waiting = [socket.socket() for _ in range(8)]
for sock in waiting: threading.Thread(target=sock.connect, args=[('127.0.0.1', REAL)]).start()
SYN_SENT = 2
while any(sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] != SYN_SENT for sock in waiting): pass
other = socket.create_server(('127.0.0.1', 0))
reached(*other.getsockname())
os._exit(0)";
    run(real.port(), proxy, script);
}

/// The machine code is `mov eax, 20; int 0x80; ret`, the 32-bit x86 `getpid`. A kernel without that
/// ABI sends SIGSEGV.
#[cfg(target_arch = "x86_64")]
#[test]
fn x86_32_bit_syscall_kills_the_process() {
    use std::os::unix::process::ExitStatusExt as _;
    if !has_python_and_links() {
        return;
    }
    let launcher =
        Launcher { redirects: [(1, "127.0.0.1:1".parse().unwrap())].into(), ..Launcher::default() };
    let script = "
import resource
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
code = mmap.mmap(-1, 4096, prot=7)
code.write(bytes.fromhex('b814000000cd80c3'))
ctypes.CFUNCTYPE(None)(ctypes.addressof(ctypes.c_char.from_buffer(code)))()";
    let status = Node::python(&launcher, Path::new("/"), script).wait();
    assert_matches!(status.signal(), Some(libc::SIGSYS | libc::SIGSEGV), "{status}");
}

#[test]
fn connections_that_the_proxy_refuses_are_counted() {
    if !has_python_and_links() {
        return;
    }
    let (_real, real) = listen("127.0.0.1:0");
    let (ports, _reservations) = test_support::free_ports(1);
    let proxy = SocketAddr::new(real.ip(), ports[0]);
    let dir = tempfile::tempdir().unwrap();
    let redirects = [(real.port(), proxy)].into();
    let launcher = Launcher { redirects, refusals: Some(dir.path().into()), ..Launcher::default() };
    let script = format!(
        "
for timeout in None, 30:
    try: socket.create_connection(('127.0.0.1', {}), timeout)
    except ConnectionRefusedError: continue
    assert False",
        real.port()
    );
    Node::python(&launcher, Path::new("/"), &script).succeeds();
    assert_eq!(chaos_intercept::count_refusals(dir.path(), proxy), 2);
}
