//! Finds and signals a launcher's descendants.
//!
//! The launcher is a process group leader, so one signal reaches the whole group simultaneously.
//! Processes that have left the group are found by walking the process tree: the launcher is a
//! subreaper, so they remain its descendants.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;
use raft_console::process_stat::ProcessStat;

/// Makes a launcher kill and reap its descendants, and then raise SIGKILL. Its number is lower than
/// SIGCHLD's, so it is delivered first.
pub(crate) const KILL_REQUEST: Signal = Signal::SIGUSR2;

/// The maximum number of scans for newly forked processes while stopping a process tree.
const SCANS_MAX: usize = 16;

/// A descendant of a launcher, possibly a zombie.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Descendant {
    pub(crate) pid: Pid,
    group: Pid,
}

/// Sends a signal to every descendant of a launcher. The launcher must be a process group leader,
/// and the caller must not have reaped it.
///
/// * On SIGKILL, the launcher is the last process to be killed.
/// * SIGSTOP and SIGCONT also stop and resume the launcher.
/// * The launcher forwards the first SIGTERM. If it is stopped, it does so when it resumes.
pub fn signal(launcher: i32, signal: Signal) {
    // PID 1 is init, and `kill` treats 0 and negative numbers as whole sets of processes.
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
    // Freeze the whole group first, so that no member sees another one die.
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
    descendants(launcher)
        .into_iter()
        .filter(move |process| process.group != launcher)
        .map(|process| process.pid)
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

/// Waits briefly for all other threads in this process to finish their work and sleep.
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
    let stat = ProcessStat::of(pid)?;
    let [parent, group] = [stat.parent, stat.group].map(Pid::from_raw);
    Some((parent, Descendant { pid, group }))
}
