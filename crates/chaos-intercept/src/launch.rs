//! The launcher's main thread, which acts as a subreaper: it starts the command, waits for signals,
//! and terminates all descendants.

use std::ffi::OsString;
use std::io;
use std::process::{Command, ExitCode};
use std::sync::Arc;
use std::sync::mpsc::sync_channel;

use nix::sys::prctl;
use nix::sys::signal::{SigSet, Signal};
use nix::unistd::{Pid, getpid, getppid, setpgid};
use rustix::io::Errno;
use rustix::process::{WaitOptions, wait};

use crate::connect::Connections;
use crate::disk::RunningDisk;
use crate::interceptor::Interceptor;
use crate::processes::{self, KILL_REQUEST};
use crate::sys::{self, Listener};
use crate::{INTERRUPTED, Launcher, filter, print_error};

/// The exit code that shells use when a command cannot be started.
const NOT_STARTED: u8 = 127;

/// How a process terminated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Termination {
    Code(u8),
    Signal(i32),
}

/// Runs a command. Once all descendants are gone, exits with the command's exit code or signal.
pub(crate) fn run(launcher: Launcher, command: &[OsString]) -> Result<ExitCode, String> {
    let parent = getppid();
    become_subreaper().map_err(|error| format!("could not set up the launcher: {error}"))?;
    let disk = launcher.disk.clone().map(|disk| Arc::new(RunningDisk::open(disk)));
    let mut was_interrupted = false;
    let termination = start(launcher, disk.as_ref(), command).map(|(child, interceptor)| {
        let termination =
            child.map_or(Termination::Code(NOT_STARTED), |child| supervise(parent, child));
        let has_failed =
            matches!(termination, Termination::Code(1..) | Termination::Signal(libc::SIGABRT));
        was_interrupted =
            has_failed && interceptor.is_some_and(|interceptor| interceptor.was_just_interrupted());
        termination
    });

    kill_descendants();
    if was_interrupted {
        print_error(INTERRUPTED);
    }
    if let Some(disk) = disk {
        disk.close();
    }
    Ok(match termination? {
        Termination::Code(code) => code.into(),
        Termination::Signal(number) => exit_with_signal(number),
    })
}

/// Ensures that the launcher outlives its descendants, and is notified when its parent dies.
fn become_subreaper() -> nix::Result<()> {
    // The blocked signals include the SIGHUP for a process group that is orphaned while stopped.
    SigSet::all().thread_block()?;
    sys::reset_signal(libc::SIGCHLD);
    // This fails only for a session leader, which is already a group leader.
    setpgid(Pid::from_raw(0), Pid::from_raw(0)).ok();
    prctl::set_child_subreaper(true)?;
    // Only SIGCONT wakes a stopped launcher.
    prctl::set_pdeathsig(Signal::SIGCONT)
}

/// Starts the command and the threads that serve it. Returns no PID if the command cannot be
/// executed, and no interceptor if there is no filter.
fn start(
    launcher: Launcher,
    disk: Option<&Arc<RunningDisk>>,
    command: &[OsString],
) -> Result<(Option<Pid>, Option<Arc<Interceptor>>), String> {
    let mut process = Command::new(&command[0]);
    process.args(&command[1..]);
    sys::prepare_child(&mut process);
    if !launcher.needs_filter() {
        return Ok((spawn(&mut process), None));
    }
    let (listener, child) = spawn_filtered(launcher.clone(), process)?;
    if let Some(disk) = disk {
        disk.start().map_err(|error| spawn_error(&error))?;
    }
    let Launcher { redirects, refusals, direct, .. } = launcher;
    let connections = Connections { redirects, refusals, direct };
    let interceptor = Interceptor::start(listener, connections, disk.cloned())
        .map_err(|error| spawn_error(&error))?;
    Ok((child, Some(interceptor)))
}

fn spawn(process: &mut Command) -> Option<Pid> {
    match process.spawn() {
        Ok(child) => Some(Pid::from_raw(child.id().cast_signed())),
        Err(error) => {
            print_error(&format!("could not start {}: {error}", process.get_program().display()));
            None
        }
    }
}

/// A filter applies to one thread and its children. A dedicated thread therefore installs it and
/// starts the command, leaving the other threads free to handle calls.
fn spawn_filtered(
    launcher: Launcher,
    mut process: Command,
) -> Result<(Listener, Option<Pid>), String> {
    let (sender, receiver) = sync_channel(1);
    let thread = std::thread::Builder::new().spawn(move || {
        let started = filter::install(&launcher).map(|listener| (listener, spawn(&mut process)));
        sender.send(started).expect("the main thread is waiting");
        // If this thread exited, the parent-death signal would kill the command.
        loop {
            std::thread::park();
        }
    });
    thread.map_err(|error| spawn_error(&error))?;
    receiver.recv().expect("the thread always sends a result")
}

fn spawn_error(error: &io::Error) -> String {
    format!("the launcher could not start a thread: {error}")
}

/// Waits until the launcher must exit.
fn supervise(parent: Pid, command: Pid) -> Termination {
    const KILLED: Termination = Termination::Signal(libc::SIGKILL);
    let awaited =
        SigSet::from_iter([KILL_REQUEST, Signal::SIGTERM, Signal::SIGCHLD, Signal::SIGCONT]);
    let mut is_terminating = false;
    let mut termination = None;
    // The kernel sends the parent-death signal even if only one of the parent's threads exits. Only
    // reparenting proves that the parent is dead.
    while getppid() == parent {
        match awaited.wait().expect("the set is valid") {
            KILL_REQUEST => return KILLED,
            Signal::SIGTERM if !is_terminating => {
                is_terminating = true;
                processes::send_to_all(getpid(), Signal::SIGTERM);
            }
            _ => (),
        }
        let has_children = reap(|pid, outcome| {
            if pid == command {
                termination.get_or_insert(outcome);
            }
        });
        match termination {
            None => (),
            Some(_) if is_terminating && has_children => (),
            Some(Termination::Code(_) | Termination::Signal(libc::SIGTERM)) if is_terminating => {
                return Termination::Code(0);
            }
            Some(termination) => return termination,
        }
    }
    KILLED
}

/// Reaps the children that have exited, and returns whether others remain.
fn reap(mut on_exit: impl FnMut(Pid, Termination)) -> bool {
    loop {
        match wait(WaitOptions::NOHANG) {
            Ok(Some((pid, status))) => {
                let code = status.exit_status().and_then(|code| u8::try_from(code).ok());
                let signal = status.terminating_signal().map(Termination::Signal);
                let termination = signal.unwrap_or(Termination::Code(code.unwrap_or(u8::MAX)));
                if termination == Termination::Signal(libc::SIGSYS) {
                    print_error(
                        "a process was killed by SIGSYS; the seccomp filter does not allow 32-bit \
                         binaries",
                    );
                }
                on_exit(Pid::from_raw(pid.as_raw_pid()), termination);
            }
            Err(Errno::CHILD) => return false,
            Ok(None) | Err(_) => return true,
        }
    }
}

/// Kills and reaps processes until the launcher has no children. If a scan misses a new process, it
/// is reparented to the launcher once its ancestors are dead, and a later scan finds it.
fn kill_descendants() {
    while reap(|_, _| ()) {
        for process in processes::descendants(getpid()) {
            processes::send(process.pid, Signal::SIGKILL);
        }
        wait(WaitOptions::empty()).ok();
    }
}

fn exit_with_signal(signal: i32) -> ExitCode {
    // The launcher's core dump could overwrite the command's.
    prctl::set_dumpable(false).ok();
    sys::reset_signal(signal);
    sys::raise_unblocked(signal);
    u8::try_from(128 + signal).unwrap_or(u8::MAX).into()
}
