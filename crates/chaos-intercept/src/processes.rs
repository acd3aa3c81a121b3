//! Finds the processes below a launcher, and sends signals to them.
//!
//! The launcher leads a process group, and a signal reaches all members of a group at once. Processes
//! that have left the group are found by their parents: the launcher is a subreaper, so they stay its
//! descendants.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;

/// Tells a launcher to kill and reap its descendants, and then to die by SIGKILL. Its number is lower
/// than that of SIGCHLD, so the launcher receives it first.
pub(crate) const KILL_REQUEST: Signal = Signal::SIGUSR2;

/// How often a stop looks for processes that were forked meanwhile.
const SCANS_MAX: usize = 16;

/// A process below a launcher. It may be a zombie.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Descendant {
    pub(crate) pid: Pid,
    group: Pid,
}

/// Sends a signal to every process below a launcher. The launcher must lead its process group, and the
/// caller must not have reaped it.
///
/// * After SIGKILL, the launcher dies by SIGKILL as the last process.
/// * SIGSTOP and SIGCONT also stop and continue the launcher.
/// * The launcher passes on the first SIGTERM, as soon as it is not stopped.
pub fn signal(launcher: i32, signal: Signal) {
    // For `kill`, the pid 1 is init, and 0 and negative numbers stand for whole sets of processes.
    if launcher <= 1 {
        return;
    }
    let launcher = Pid::from_raw(launcher);
    match signal {
        Signal::SIGKILL => kill_all(launcher),
        Signal::SIGSTOP => stop_all(launcher),
        Signal::SIGTERM => send(launcher, signal),
        _ => send_to_all(launcher, signal),
    }
}

/// Sends a signal to a process, which may have exited.
pub(crate) fn send(pid: Pid, signal: Signal) {
    kill(pid, signal).ok();
}

/// Sends a signal once to the launcher and to each descendant.
pub(crate) fn send_to_all(launcher: Pid, signal: Signal) {
    killpg(launcher, signal).ok();
    outside_group(launcher).for_each(|pid| send(pid, signal));
}

fn stop_all(launcher: Pid) {
    killpg(launcher, Signal::SIGSTOP).ok();
    let mut stopped = BTreeSet::new();
    for _ in 0..SCANS_MAX {
        let found: Vec<_> = outside_group(launcher).filter(|pid| stopped.insert(*pid)).collect();
        if found.is_empty() {
            return;
        }
        for pid in found {
            send(pid, Signal::SIGSTOP);
        }
    }
}

fn kill_all(launcher: Pid) {
    // The stop ends the work of the whole group at once, so no member sees another one die.
    killpg(launcher, Signal::SIGSTOP).ok();
    let found = descendants(launcher);
    if found.is_empty() {
        // The launcher may not be ready for `KILL_REQUEST` yet. A child that it is forking gets
        // both the SIGSTOP and the SIGKILL of the group, and never runs.
        killpg(launcher, Signal::SIGKILL).ok();
        return;
    }
    for process in found {
        send(process.pid, Signal::SIGKILL);
    }
    send(launcher, KILL_REQUEST);
    send(launcher, Signal::SIGCONT);
}

fn outside_group(launcher: Pid) -> impl Iterator<Item = Pid> {
    descendants(launcher).into_iter().filter(move |it| it.group != launcher).map(|it| it.pid)
}

/// Scans all processes, because not every kernel lists the children of a process.
pub(crate) fn descendants(launcher: Pid) -> Vec<Descendant> {
    let mut children = BTreeMap::<Pid, Vec<Descendant>>::new();
    for entry in fs::read_dir("/proc").into_iter().flatten().flatten() {
        let pid = entry.file_name().to_str().and_then(|name| name.parse().ok()).map(Pid::from_raw);
        if let Some((parent, process)) = pid.and_then(read_stat) {
            children.entry(parent).or_default().push(process);
        }
    }
    let mut found = Vec::new();
    let mut parents = vec![launcher];
    while let Some(parent) = parents.pop() {
        let children = children.remove(&parent).unwrap_or_default();
        parents.extend(children.iter().map(|child| child.pid));
        found.extend(children);
    }
    found
}

/// Waits briefly until all other threads of this process have done their work and sleep.
pub(crate) fn await_idle_threads() {
    let deadline = Instant::now() + Duration::from_millis(500);
    let busy_threads = || {
        let threads = fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
        threads
            .filter_map(|thread| fs::read(thread.path().join("status")).ok())
            .filter(|status| !String::from_utf8_lossy(status).contains("\nState:\tS"))
            .count()
    };
    while busy_threads() > 1 && Instant::now() < deadline {
        std::thread::park_timeout(Duration::from_millis(1));
    }
}

/// A process and its parent.
fn read_stat(pid: Pid) -> Option<(Pid, Descendant)> {
    let stat = fs::read(format!("/proc/{pid}/stat")).ok()?;
    // The name of the program stands in parentheses, and may contain any bytes.
    let fields = str::from_utf8(stat.rsplit(|byte| *byte == b')').next()?).ok()?;
    let mut numbers =
        fields.split_whitespace().skip(1).map(|it| it.parse().ok().map(Pid::from_raw));
    let parent = numbers.next()??;
    let group = numbers.next()??;
    Some((parent, Descendant { pid, group }))
}
