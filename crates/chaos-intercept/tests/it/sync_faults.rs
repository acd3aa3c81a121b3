//! Sync faults are injected as `control.json` specifies, and counted in `ledger.json`.

use std::fs;
use std::process::Command;
use std::time::{Duration, Instant};

use chaos_intercept::{INTERRUPTED, Launcher};
use nix::sys::signal::Signal;
use serde_json::{Value, json};
use test_support::{output, wait_for, works};

use crate::machine::has_python_and_disks;
use crate::node::{LAUNCHER_BINARY, TestDisk};

pub(crate) fn control(test: &TestDisk, control: &Value) {
    let new = test.disk.dir.join("control.new");
    fs::write(&new, control.to_string()).unwrap();
    fs::rename(new, test.disk.dir.join("control.json")).unwrap();
}

/// Waits until the ledger has these values. The ledger must never be partially written.
#[track_caller]
pub(crate) fn await_ledger(test: &TestDisk, expected: &Value) {
    wait_for(&expected.to_string(), || {
        let Ok(bytes) = fs::read(test.disk.dir.join("ledger.json")) else { return false };
        let ledger: Value = serde_json::from_slice(&bytes).unwrap();
        expected.as_object().unwrap().iter().all(|(key, value)| ledger[key] == *value)
    });
}

#[test]
fn hanging_syncs_hold_back_their_data_until_the_kill() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::new();
    let mut node = test.start(
        "
fd = synced('log', b'kept'); pause()
synced('../outside', b'is not affected')
os.write(fd, b'LOST')
for arg in [fd, fd, file('other', b'LOST!')]: threading.Thread(target=os.fsync, args=[arg]).start()",
    );
    node.await_pause();
    control(&test, &json!({"generation": 2, "sync_hangs": true, "full": true, "writeback": 0.2}));
    await_ledger(&test, &json!({"pid": node.pid(), "generation": 2, "syncs": 1}));
    node.resume();
    await_ledger(&test, &json!({"unsynced_bytes": 9, "syncs_running": 0, "syncs": 1}));
    node.signal(Signal::SIGKILL);
    node.wait();
    control(&test, &json!({"generation": 3}));
    assert_eq!(test.disk.lose_power(None).unwrap().bytes, 9);
    assert_eq!(test.files(), "log=kept other=");
}

#[test]
fn only_a_large_sync_hangs_on_request() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::new();
    control(&test, &json!({"generation": 1, "sync_hangs": true, "only_large": true}));
    let mut node = test.start(
        "
fd = file('log', b'')
for blocks in [1, 2, 1, 1, 2, 3]: os.write(fd, b'a' * 4096 * blocks); os.fsync(fd)",
    );
    await_ledger(&test, &json!({"unsynced_bytes": 3 * 4096, "syncs": 5}));
    node.signal(Signal::SIGKILL);
    node.wait();
}

/// Whether the kernel supports `WAIT_KILLABLE_RECV`. If so, the call fails only because the filter
/// is missing.
fn has_uninterruptible_calls() -> bool {
    let flags =
        libc::SECCOMP_FILTER_FLAG_NEW_LISTENER | libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
    let script = format!(
        "import ctypes, errno, sys
ctypes.CDLL(None, use_errno=True).syscall({}, {}, {flags}, None)
sys.exit(ctypes.get_errno() != errno.EFAULT and 'Linux is older than 5.19')",
        libc::SYS_seccomp,
        libc::SECCOMP_SET_MODE_FILTER
    );
    works(Command::new("python3").args(["-ISc", &script]))
}

#[test]
fn hanging_sync_outlasts_signals_and_ends_with_the_fault() {
    if !has_python_and_disks() || !has_uninterruptible_calls() {
        return;
    }
    let test = TestDisk::new();
    control(&test, &json!({"generation": 1, "sync_hangs": true}));
    let mut node = test.start(
        "
signal.signal(signal.SIGUSR1, lambda *_: None)
assert libc.fsync(file('log', b'kept')) == 0",
    );
    await_ledger(&test, &json!({"unsynced_bytes": 4}));
    for signal in [Signal::SIGUSR1, Signal::SIGSTOP, Signal::SIGCONT] {
        node.signal(signal);
    }
    control(&test, &json!({"generation": 2}));
    node.succeeds();
    await_ledger(&test, &json!({"generation": 2, "unsynced_bytes": 0, "syncs": 1}));
    assert_eq!(test.disk.lose_power(None).unwrap().bytes, 0);
}

#[test]
fn thread_that_is_killed_in_its_sync_makes_nothing_durable() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::new();
    control(&test, &json!({"generation": 1, "sync_hangs": true}));
    let mut node = test.start(
        "
child = os.fork()
if child == 0: synced('log', b'LOST')
pause(); os.kill(child, 9); os.wait(); pause()",
    );
    node.await_pause();
    await_ledger(&test, &json!({"unsynced_bytes": 4}));
    node.resume();
    node.await_pause();
    control(&test, &json!({"generation": 2}));
    await_ledger(&test, &json!({"syncs": 1}));
    drop(node);
    assert_eq!(test.disk.lose_power(None).unwrap().bytes, 4);
}

#[test]
fn slow_syncs_are_delayed_concurrently() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::new();
    control(&test, &json!({"generation": 1, "slow_sync_ms": [600_000, 700_000]}));
    let mut node = test.start(
        "
for name in range(10): threading.Thread(target=synced, args=[str(name), b'x']).start()
pause(); synced('last', b'x'); pause()",
    );
    node.await_pause();
    await_ledger(&test, &json!({"syncs_slowed": 10, "syncs": 0}));
    control(&test, &json!({"generation": 2, "slow_sync_ms": [100, 100]}));
    await_ledger(&test, &json!({"syncs": 10}));
    let started = Instant::now();
    node.resume();
    node.await_pause();
    assert!(started.elapsed() >= Duration::from_millis(100));
}

#[test]
fn failed_sync_gives_eio_and_makes_nothing_durable() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::new();
    control(&test, &json!({"generation": 1, "sync_error": true}));
    let script = "assert error(synced, 'log', b'LOST') == error(sync_dir, '.') == errno.EIO";
    assert_eq!(test.survivors(script), "log=");
    await_ledger(&test, &json!({"syncs_failed": 2, "syncs": 0}));
}

#[test]
fn later_sync_writes_a_failed_block_only_if_it_has_changed() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::new();
    control(&test, &json!({"generation": 1, "sync_error": true}));
    let mut node = test.start(
        "
fd, again = file('log', b'LOST'), file('again', b'kept')
FAR = 4 << 20  # The kernel may write neighbouring blocks together.
os.pwrite(fd, b'ke..', FAR)
assert error(os.fsync, fd) == error(os.fsync, again) == errno.EIO
pause()
os.pwrite(fd, b'pt', FAR + 2); os.fsync(fd)
os.ftruncate(again, 0); os.pwrite(again, b'kept', 0); os.fsync(again)",
    );
    node.await_pause();
    control(&test, &json!({"generation": 2}));
    await_ledger(&test, &json!({"generation": 2}));
    node.resume();
    node.succeeds();
    assert_eq!(test.disk.lose_power(None).unwrap().bytes, 4);
    assert_eq!(test.files().replace('\0', ""), "again=kept log=kept");
}

#[test]
fn launcher_says_if_it_may_have_caused_an_exit() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::new();
    let launcher = Launcher { disk: Some(test.disk.clone()), ..Launcher::default() };
    let interrupted = "
signal.signal(signal.SIGALRM, lambda *_: None); signal.setitimer(signal.ITIMER_REAL, 0.0001, 0.0001)
while libc.fsync(999) and ctypes.get_errno() != errno.EINTR: pass";
    for (script, is_excused) in [(interrupted, true), ("libc.fsync(999)", false)] {
        let script = format!(
            "import ctypes, errno, os, signal; libc = ctypes.CDLL(None, use_errno=True)\n{script}\nos._exit(1)"
        );
        let args = launcher.args(&["python3", "-ISc", &script].map(Into::into));
        let output = output(Command::new(LAUNCHER_BINARY).args(args));
        let log = String::from_utf8_lossy(&output.stderr);
        assert_eq!(log.trim_end().ends_with(INTERRUPTED), is_excused, "{output:?}");
    }
}
