//! Before Linux 5.19, a signal interrupts a call while the launcher is handling it. The kernel then
//! restarts the call, or returns EINTR. Python's `os` and `socket` hide EINTR, but `libc` does not.

use std::path::Path;
use std::process::Command;

use chaos_intercept::{INTERRUPTED, Launcher, PowerLossError};
use nix::sys::signal::Signal;
use serde_json::json;
use test_support::{output, text};

use crate::connect::listen;
use crate::machine::{BEFORE_LINUX_5_19, has_python_and_disks, has_python_and_links};
use crate::node::{LAUNCHER_BINARY, Node, TestDisk};
use crate::sync_faults::{await_ledger, control};

/// `interrupted_sync` returns while the launcher is about to read the file: the lease blocks the
/// launcher's `open`, and sends SIGIO.
const SIGNALS: &str = "
import ctypes, errno, fcntl, os, signal, time
libc = ctypes.CDLL(None, use_errno=True)
for number in [signal.SIGIO, signal.SIGALRM, signal.SIGUSR1]: signal.signal(number, lambda *_: None)
def interrupted_sync(fd):
    while libc.fcntl(fd, fcntl.F_SETLEASE, fcntl.F_WRLCK): time.sleep(0.001)
    is_interrupted = libc.fsync(fd) != 0 and ctypes.get_errno() == errno.EINTR
    libc.fcntl(fd, fcntl.F_SETLEASE, fcntl.F_UNLCK)
    return is_interrupted
";

fn start(test: &TestDisk, script: &str) -> Node {
    BEFORE_LINUX_5_19.apply(|| test.start(&format!("{SIGNALS}{script}")))
}

/// A kill starts with SIGSTOP, which also interrupts the sync.
#[test]
fn sync_that_hangs_until_the_kill_makes_nothing_durable() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::new();
    control(&test, &json!({"generation": 1, "sync_hangs": true}));
    let node = start(&test, "synced('log', b'LOST')");
    await_ledger(&test, &json!({"unsynced_bytes": 4}));
    drop(node);
    assert_eq!(test.disk.lose_power(None).unwrap().bytes, 4);
}

/// A local disk never returns EINTR, so this script would not lose data on one.
#[test]
fn process_that_ignores_eintr_loses_only_later_writes() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::new();
    control(&test, &json!({"generation": 1, "sync_hangs": true}));
    let script = "fd = file('log', b'kept'); libc.fsync(fd); pause(); os.write(fd, b'LOST')";
    let mut node = start(&test, script);
    await_ledger(&test, &json!({"unsynced_bytes": 4}));
    node.signal(Signal::SIGUSR1);
    node.await_pause();
    await_ledger(&test, &json!({"syncs": 1}));
    node.resume();
    node.succeeds();
    test.disk.lose_power(None).unwrap();
    assert_eq!(test.files(), "log=kept");
}

#[test]
fn restarts_neither_prolong_nor_skip_the_delay_of_a_sync() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::new();
    control(&test, &json!({"generation": 1, "slow_sync_ms": [300, 300]}));
    let script = "
signal.siginterrupt(signal.SIGALRM, False); signal.setitimer(signal.ITIMER_REAL, 0.07, 0.07)
began = time.monotonic()
assert libc.fsync(file('log', b'kept')) == 0 and time.monotonic() - began >= 0.3
os._exit(0)";
    start(&test, script).succeeds();
    await_ledger(&test, &json!({"syncs_slowed": 1}));
    assert_eq!(test.disk.lose_power(None).unwrap().bytes, 0);
}

#[test]
fn error_that_the_node_never_saw_loses_no_data_and_is_not_counted() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::new();
    control(&test, &json!({"generation": 1, "sync_error": true}));
    let script = "fd = file('log', b'kept'); assert interrupted_sync(fd); pause(); os.fsync(fd)";
    let mut node = start(&test, script);
    node.await_pause();
    control(&test, &json!({"generation": 2}));
    await_ledger(&test, &json!({"generation": 2}));
    node.resume();
    node.succeeds();
    assert_eq!(test.disk.lose_power(None).unwrap().bytes, 0);
    await_ledger(&test, &json!({"syncs_failed": 0, "syncs": 1}));
}

#[test]
fn sync_that_is_always_interrupted_completes_and_power_loss_is_refused() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::new();
    start(&test, "fd = file('log', b'kept')\nwhile interrupted_sync(fd): pass").succeeds();
    match test.disk.lose_power(None) {
        Err(PowerLossError::Refused(why)) => assert!(why.contains("Linux 5.19"), "{why}"),
        other => panic!("{other:?}"),
    }
}

/// Creating a file raises SIGIO before the launcher can reply.
#[test]
fn restarted_open_creates_its_file_once_and_leaks_no_descriptor() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::new();
    let script = "
signal.siginterrupt(signal.SIGIO, False)
IN_CREATE, events = 0x100, libc.inotify_init()
assert libc.inotify_add_watch(events, b'.', IN_CREATE) > 0
fcntl.fcntl(events, fcntl.F_SETFL, os.O_ASYNC); fcntl.fcntl(events, fcntl.F_SETOWN, os.getpid())
before = len(os.listdir('/proc/self/fd'))
for name in range(10): os.close(file(str(name), b'kept', os.O_EXCL | os.O_DSYNC))
assert len(os.listdir('/proc/self/fd')) == before
assert error(file, '9', b'', os.O_EXCL | os.O_DSYNC) == errno.EEXIST";
    start(&test, script).succeeds();
    assert_eq!(test.disk.lose_power(None).unwrap().bytes, 0);
}

/// The proxy's backlog is full, so the child's `connect` does not complete until the child is
/// stopped.
#[test]
fn restarted_connect_gets_the_result_of_its_first_attempt() {
    if !has_python_and_links() {
        return;
    }
    let (_real, real) = listen("127.0.0.1:0");
    let (listener, proxy) = listen("127.0.0.1:0");
    rustix::net::listen(&listener, 0).unwrap();
    let launcher = Launcher { redirects: [(real.port(), proxy)].into(), ..Launcher::default() };
    let script = format!(
        "
import time
REAL, ESTABLISHED, SYN_SENT = ('127.0.0.1', {}), 1, 2
first, second = socket.create_connection(REAL), socket.socket()
def await_state(state):
    while second.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] != state: time.sleep(0.01)
child = os.fork()
if child == 0: os._exit(second.connect_ex(REAL))
await_state(SYN_SENT); os.kill(child, signal.SIGSTOP); os.waitpid(child, os.WUNTRACED)
pause()
await_state(ESTABLISHED); os.kill(child, signal.SIGCONT)
assert os.wait()[1] == 0 and second.getpeername()[1] == {}",
        real.port(),
        proxy.port()
    );
    let mut node = BEFORE_LINUX_5_19.apply(|| Node::python(&launcher, Path::new("/"), &script));
    node.await_pause();
    let _first = listener.accept().unwrap();
    node.resume();
    node.succeeds();
}

#[test]
fn only_an_interrupted_call_that_was_not_retried_excuses_an_exit() {
    if !has_python_and_disks() {
        return;
    }
    for (then, is_excused) in [("pass", true), ("os.fsync(fd)", false)] {
        let test = TestDisk::new();
        let launcher = Launcher { disk: Some(test.disk.clone()), ..Launcher::default() };
        let script = format!(
            "{SIGNALS}
fd = os.open('log', os.O_RDWR | os.O_CREAT); assert interrupted_sync(fd); {then}; os._exit(7)"
        );
        let mut command = Command::new(LAUNCHER_BINARY);
        command.args(launcher.args(&["python3", "-ISc", &script].map(Into::into)));
        let output = BEFORE_LINUX_5_19.apply(|| output(command.current_dir(&test.disk.data)));
        assert_eq!(output.status.code(), Some(7), "{output:?}");
        assert_eq!(text(&output.stderr).trim_end().ends_with(INTERRUPTED), is_excused, "{then}");
    }
}
