//! Connections to redirected ports reach the proxy, and `check` finds what a machine forbids.

use std::net::{SocketAddr, TcpListener};
use std::path::Path;

use chaos_intercept::{Launcher, check_links};
use seccompiler::{BpfProgram, SeccompAction, SeccompFilter};

use crate::node::{Node, PROGRAM};

/// Runs a program with the ports `REAL` and `PROXY`, and a function that returns the port reached.
#[track_caller]
fn run(real: u16, proxy: SocketAddr, program: &str) {
    let launcher = Launcher { redirects: [(real, proxy)].into(), disk: None };
    let program = format!(
        "
REAL, PROXY = {real}, {}
def reached(host, port=REAL, kind=socket.SOCK_STREAM, timeout=None, v6only=False):
    it = socket.socket(socket.AF_INET6 if ':' in host else socket.AF_INET, kind)
    if v6only: it.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
    it.settimeout(timeout)
    it.connect((host, port))
    return it.getpeername()[1]
{program}",
        proxy.port()
    );
    Node::python(&launcher, Path::new("/"), &program).succeeds();
}

fn listen(address: &str) -> Option<(TcpListener, SocketAddr)> {
    let listener = TcpListener::bind(address).ok()?;
    let address = listener.local_addr().unwrap();
    Some((listener, address))
}

#[test]
fn only_tcp_to_a_redirected_port_reaches_the_proxy() {
    let (_real, real) = listen("127.0.0.1:0").unwrap();
    let (_proxy, proxy) = listen("127.0.0.1:0").unwrap();
    let program = "
assert reached('127.0.0.1') == reached('0.0.0.0') == reached('127.0.0.1', timeout=30) == PROXY
assert reached('127.0.0.1', kind=socket.SOCK_DGRAM) == REAL
other = socket.create_server(('127.0.0.1', 0))
assert reached(*other.getsockname()) == other.getsockname()[1]
ports = []
thread = threading.Thread(target=lambda: ports.append(reached('127.0.0.1')))
thread.start(); thread.join()
assert ports == [PROXY]";
    run(real.port(), proxy, program);
}

#[test]
fn ipv6_socket_reaches_a_proxy_of_either_family() {
    // A machine without IPv6 has no such sockets.
    let Some((_proxy, proxy)) = listen("[::1]:0") else { return };
    let (_mapped, mapped) = listen("127.0.0.1:0").unwrap();
    let (_real, real) = listen("[::1]:0").unwrap();
    let program = "assert reached('::1') == reached('::') == reached('::1', v6only=True) == PROXY";
    run(real.port(), proxy, program);
    run(real.port(), mapped, program);
    let (_real, real) = listen("[::ffff:127.0.0.1]:0").unwrap();
    let program = "
assert reached('::ffff:127.0.0.1') == reached('127.0.0.1') == PROXY
assert error(reached, '::1') == errno.ECONNREFUSED";
    run(real.port(), mapped, program);
}

#[test]
fn connection_is_refused_unless_the_real_port_listens() {
    let (_real, real) = listen("127.0.0.2:0").unwrap();
    let (_proxy, proxy) = listen("127.0.0.1:0").unwrap();
    let program = "
assert error(reached, '127.0.0.3') == errno.ECONNREFUSED
server = socket.create_server(('127.0.0.3', REAL))
assert reached('127.0.0.3') == PROXY";
    run(real.port(), proxy, program);
}

#[test]
fn nothing_bypasses_the_proxy() {
    let (listener, real) = listen("127.0.0.1:0").unwrap();
    let (_proxy, proxy) = listen("127.0.0.2:0").unwrap();
    let closed = SocketAddr::from(([127, 0, 0, 3], proxy.port()));
    let program = "
assert error(reached, '127.0.0.1') == errno.ECONNREFUSED
assert error(socket.socket().sendto, b'x', socket.MSG_FASTOPEN, ('127.0.0.1', REAL)) == errno.EOPNOTSUPP
IO_URING_SETUP = 425
assert libc.syscall(IO_URING_SETUP, 1, bytes(120)) == -1 and ctypes.get_errno() == errno.ENOSYS";
    run(real.port(), closed, program);
    listener.set_nonblocking(true).unwrap();
    listener.accept().unwrap_err();
}

/// The queue of the proxy is full, so the connections of the threads wait.
#[test]
fn blocking_connect_blocks_no_other_call() {
    let (_real, real) = listen("127.0.0.1:0").unwrap();
    let (listener, proxy) = listen("127.0.0.1:0").unwrap();
    rustix::net::listen(&listener, 0).unwrap();
    let program = "
assert reached('127.0.0.1') == PROXY
waiting = [socket.socket() for _ in range(8)]
for it in waiting: threading.Thread(target=it.connect, args=[('127.0.0.1', REAL)]).start()
SYN_SENT = 2
while any(it.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] != SYN_SENT for it in waiting): pass
other = socket.create_server(('127.0.0.1', 0))
reached(*other.getsockname())
os._exit(0)";
    run(real.port(), proxy, program);
}

/// The machine code is `mov eax, 20; int 0x80; ret`: `getpid` of 32-bit x86. A kernel without that
/// interface sends SIGSEGV.
#[cfg(target_arch = "x86_64")]
#[test]
fn call_of_32_bit_x86_kills_the_program() {
    use std::os::unix::process::ExitStatusExt as _;
    let launcher = Launcher { redirects: [(1, "127.0.0.1:1".parse().unwrap())].into(), disk: None };
    let program = "
import resource
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
code = mmap.mmap(-1, 4096, prot=7)
code.write(bytes.fromhex('b814000000cd80c3'))
ctypes.CFUNCTYPE(None)(ctypes.addressof(ctypes.c_char.from_buffer(code)))()";
    let status = Node::python(&launcher, Path::new("/"), program).wait();
    assert!(matches!(status.signal(), Some(libc::SIGSYS | libc::SIGSEGV)), "{status}");
}

/// Checks below a filter that makes one call fail, as the filter of a container does.
fn check_without(call: libc::c_long, errno: i32) -> String {
    let checked = std::thread::spawn(move || {
        let fails = SeccompAction::Errno(errno.cast_unsigned());
        let arch = std::env::consts::ARCH;
        let rules = [(call, Vec::new())].into();
        let filter =
            SeccompFilter::new(rules, SeccompAction::Allow, fails, arch.try_into().unwrap());
        seccompiler::apply_filter(&BpfProgram::try_from(filter.unwrap()).unwrap()).unwrap();
        check_links(Path::new(PROGRAM))
    });
    checked.join().unwrap().unwrap_err()
}

#[test]
fn check_names_what_the_machine_forbids() {
    assert_eq!(check_links(Path::new(PROGRAM)), Ok(()));
    for (call, errno, expected) in [
        (libc::SYS_pidfd_getfd, libc::EPERM, "this machine forbids pidfd_getfd, as Docker does"),
        (libc::SYS_seccomp, libc::EINVAL, "the seccomp filter needs Linux 5.19"),
        (libc::SYS_seccomp, libc::EPERM, "this machine forbids seccomp filters"),
    ] {
        let text = check_without(call, errno);
        assert!(text.starts_with(expected), "{text}");
    }
}
