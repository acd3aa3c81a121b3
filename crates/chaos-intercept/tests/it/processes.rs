//! Signals reach every descendant of a launcher, and none outlives it.

use std::fs;
use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;

use chaos_intercept::Launcher;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use test_support::{has_python, wait_for};

use crate::machine::has_disks;
use crate::node::{LAUNCHER_BINARY, Node};

/// Prints the PIDs of the shell, a background job, and an orphan in a separate session.
const FAMILY: &str = "trap '' HUP; echo $$; sleep 100 & echo $!
    (setsid sh -c 'echo $$; exec sleep 100' &)";

fn family(node: &mut Node) -> Vec<i32> {
    (0..3).map(|_| node.line().parse().unwrap()).collect()
}

fn state(pid: i32) -> Option<char> {
    raft_console::process_stat::ProcessStat::of(pid).map(|stat| stat.state)
}

fn await_stop(pids: &[i32]) {
    wait_for("all processes to stop", || pids.iter().all(|pid| state(*pid) == Some('T')));
}

#[track_caller]
fn assert_reaped(pids: &[i32]) {
    assert!(pids.iter().all(|pid| state(*pid).is_none()), "{pids:?}");
}

#[test]
fn command_exit_kills_descendants_and_is_propagated() {
    for (end, code, signal) in [
        ("exit 7", Some(7), None),
        ("kill -TERM $$", None, Some(libc::SIGTERM)),
        ("kill -PIPE $$", None, Some(libc::SIGPIPE)),
        ("ulimit -c 0; kill -SEGV $$", None, Some(libc::SIGSEGV)),
        ("kill -40 $$", None, Some(40)),
    ] {
        let mut node = Node::shell(&format!("{FAMILY}; read go; {end}"));
        let pids = family(&mut node);
        node.resume();
        let status = node.wait();
        assert_eq!((status.code(), status.signal()), (code, signal), "{end}");
        assert_reaped(&pids);
    }
}

#[test]
fn missing_command_exits_with_127() {
    let mut node = Node::start(&Launcher::default(), Path::new("/"), &["/nowhere"]);
    assert_eq!(node.wait().code(), Some(127));
}

#[test]
fn pause_and_kill_reach_all() {
    for is_paused in [false, true] {
        let mut node = Node::shell(&format!("{FAMILY}; read go"));
        let mut pids = family(&mut node);
        pids.push(node.pid());
        node.signal(Signal::SIGSTOP);
        await_stop(&pids);
        if !is_paused {
            node.signal(Signal::SIGCONT);
            assert!(pids.iter().all(|pid| state(*pid).is_some_and(|state| state != 'T')));
        }
        node.signal(Signal::SIGKILL);
        assert_eq!(node.wait().signal(), Some(libc::SIGKILL));
        assert_reaped(&pids);
    }
}

/// EOF on the output proves that no process still holds the pipe.
#[test]
fn kill_during_startup_leaks_no_process() {
    if !has_disks() {
        return;
    }
    let filtered =
        Launcher { redirects: [(1, "127.0.0.1:1".parse().unwrap())].into(), ..Launcher::default() };
    let script = "for i in 1 2 3 4 5 6; do setsid sh -c 'sleep 20; echo alive' & done; wait";
    for step in 0..40 {
        let mut node = Node::start(&filtered, Path::new("/"), &["sh", "-c", script]);
        std::thread::park_timeout(std::time::Duration::from_micros(step * 150));
        node.signal(Signal::SIGKILL);
        assert_eq!(node.wait().signal(), Some(libc::SIGKILL), "step {step}");
        assert_eq!(node.line(), "", "step {step}");
    }
}

/// The inner launcher is under test. The outer one gives its parent a process group that becomes
/// orphaned, and cleans up only when the test ends.
#[test]
fn parent_death_kills_descendants() {
    for is_paused in [false, true] {
        let inner = Launcher::default()
            .args(&["sh", "-c", &format!("{FAMILY}; exec sleep 100")].map(Into::into));
        let parent = r#"echo $$; "$@" & wait"#;
        let mut command = vec![
            "sh",
            "-c",
            r#""$@" & read end"#,
            "sh",
            "setsid",
            "sh",
            "-c",
            parent,
            "sh",
            LAUNCHER_BINARY,
        ];
        command.extend(inner.iter().map(|arg| arg.to_str().unwrap()));
        let mut node = Node::start(&Launcher::default(), Path::new("/"), &command);
        let parent = Pid::from_raw(node.line().parse().unwrap());
        let mut pids = family(&mut node);
        let launcher = nix::unistd::getpgid(Some(Pid::from_raw(pids[0]))).unwrap().as_raw();
        pids.push(launcher);
        if is_paused {
            chaos_intercept::signal(launcher, Signal::SIGSTOP);
            await_stop(&pids);
        }
        kill(parent, Signal::SIGKILL).unwrap();
        wait_for("all processes to exit", || pids.iter().all(|pid| state(*pid).is_none()));
        node.resume();
        node.succeeds();
    }
}

#[test]
fn parent_thread_exit_is_ignored() {
    let started = std::thread::spawn(|| {
        let mut node = Node::shell("echo paused; read go; exit 3");
        node.await_pause();
        (node, fs::read_link("/proc/thread-self").unwrap())
    });
    let (mut node, thread) = started.join().unwrap();
    wait_for("the thread to exit", || !Path::new("/proc").join(&thread).exists());
    node.resume();
    assert_eq!(node.wait().code(), Some(3));
}

#[test]
fn sigterm_reaches_each_process_once_and_all_may_finish() {
    if !has_python() {
        return;
    }
    let script = "
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
for leaves_group in [False, True]:
    if os.fork() == 0:
        if leaves_group: os.setsid()
        say('paused')
        signal.sigwait([signal.SIGTERM])
        say('twice' if signal.sigtimedwait([signal.SIGTERM], 0.2) else 'once')
        os._exit(0)
signal.sigwait([signal.SIGTERM])
os._exit(143)";
    let mut node = Node::python(&Launcher::default(), Path::new("/"), script);
    node.await_pause();
    node.await_pause();
    node.signal(Signal::SIGTERM);
    node.succeeds();
    assert_eq!([node.line(), node.line()], ["once", "once"]);
}

#[test]
fn after_sigterm_only_another_signal_is_a_failure() {
    for (trap, code, signal) in
        [("-", Some(0), None), ("'kill -USR1 $$'", None, Some(libc::SIGUSR1))]
    {
        let mut node = Node::shell(&format!("trap {trap} TERM; echo paused; while :; do :; done"));
        node.await_pause();
        node.signal(Signal::SIGTERM);
        let status = node.wait();
        assert_eq!((status.code(), status.signal()), (code, signal));
    }
}
