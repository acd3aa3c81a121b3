//! Supervises the process tree of a command running under a lock.
//!
//! The processes stay in our process group, so the terminal and Ctrl-Z work as usual. As a child
//! subreaper, this process adopts orphans, so all of them remain its descendants, even if they
//! change their group.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::future::poll_fn;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::task::Poll;
use std::time::Duration;

use raft_console::process_stat::ProcessStat;
use raft_console::signals::ignores_hangup;
use raft_sdk::Lock;
use rustix::process::{self, Pid, Signal, WaitOptions};
use tokio::signal::unix::{self, SignalKind};
use tokio::time::{Instant, sleep};

use crate::cli::Failure;

/// How often to check whether the processes have exited.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// How long to wait after SIGKILL. A process can hang in the kernel, or belong to another user.
const KILL_TIMEOUT: Duration = Duration::from_secs(5);

/// The signals forwarded to the command.
pub(super) struct JobSignals(Vec<(Signal, unix::Signal)>);

fn listen(signal: Signal) -> Result<unix::Signal, Failure> {
    unix::signal(SignalKind::from_raw(signal.as_raw()))
        .map_err(|error| Failure::internal(format!("could not listen for signals: {error}")))
}

impl JobSignals {
    pub(super) fn listen() -> Result<Self, Failure> {
        let signals = [Signal::INT, Signal::TERM, Signal::QUIT, Signal::USR1, Signal::USR2];
        let signals = signals.into_iter().chain((!ignores_hangup()).then_some(Signal::HUP));
        signals.map(|signal| Ok((signal, listen(signal)?))).collect::<Result<_, _>>().map(Self)
    }

    pub(super) async fn next(&mut self) -> Signal {
        poll_fn(|context| {
            let mut all = self.0.iter_mut();
            let received = all.find_map(|(signal, stream)| {
                stream.poll_recv(context).is_ready().then_some(*signal)
            });
            received.map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }
}

/// A running command and all its descendants.
pub(super) struct Job {
    main: Pid,
    exit_code: Option<u8>,
    /// Descendants that predate the command, such as a shell's `>(tee log)`.
    unrelated: Vec<Pid>,
    exits: unix::Signal,
}

impl Job {
    pub(super) fn start(argv: &[OsString], lock: &Lock) -> Result<Self, Failure> {
        let (program, arguments) = argv.split_first().expect("the parser requires a command");
        let exits = listen(Signal::CHILD)?;
        process::set_child_subreaper(Some(process::getpid())).map_err(|error| {
            Failure::internal(format!("could not adopt the command's processes: {error}"))
        })?;
        let unrelated = descendants(&[]);
        let mut command = Command::new(program);
        command.args(arguments).env("RAFT_LOCK_REVISION", lock.token().to_string());
        command.env("RAFT_LOCK_KEY", OsStr::from_bytes(lock.key()));
        die_with_parent(&mut command);
        let child = command.spawn().map_err(|error| {
            let hint = "pass the command and its arguments separately after `--`. For a line of shell \
                 code, use `-- sh -c 'LINE'`";
            Failure::usage(format!("could not run `{}`: {error}", program.display()), Some(hint))
        })?;
        Ok(Self { main: Pid::from_child(&child), exit_code: None, unrelated, exits })
    }

    /// Waits for the main process to exit. As in a shell, death by signal yields 128 plus the
    /// signal number.
    pub(super) async fn exit_code(&mut self) -> u8 {
        loop {
            self.reap();
            if let Some(code) = self.exit_code {
                return code;
            }
            self.exits.recv().await;
        }
    }

    /// Forwards termination signals to all processes, and other signals to the main process.
    pub(super) fn forward(&self, signal: Signal) {
        // After Ctrl-C or Ctrl-\, the terminal has already signalled the whole process group. Many
        // programs skip their cleanup after a second interrupt.
        if matches!(signal, Signal::INT | Signal::QUIT) && is_in_foreground() {
            return;
        }
        let is_for_all = matches!(signal, Signal::INT | Signal::TERM);
        let receivers = if is_for_all { descendants(&self.unrelated) } else { vec![self.main] };
        send(&receivers, signal);
    }

    /// Terminates all remaining processes with SIGTERM, escalating to SIGKILL after `grace`.
    pub(super) async fn terminate(mut self, grace: Duration) {
        let kill_at = Instant::now() + grace;
        let mut signal = Some(Signal::TERM);
        while Instant::now() < kill_at + KILL_TIMEOUT {
            // Reap only before scanning `/proc`. A process that forks and exits during the scan
            // remains a zombie, which forces another round that finds its child.
            self.reap();
            let remaining = descendants(&self.unrelated);
            if remaining.is_empty() {
                return;
            }
            if kill_at <= Instant::now() {
                signal = Some(Signal::KILL);
            }
            if let Some(signal) = signal.take() {
                send(&remaining, signal);
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    fn reap(&mut self) {
        while let Ok(Some((pid, status))) = process::wait(WaitOptions::NOHANG) {
            if pid == self.main {
                let code =
                    status.exit_status().or(status.terminating_signal().map(|signal| 128 + signal));
                self.exit_code = Some(code.and_then(|code| code.try_into().ok()).unwrap_or(1));
            }
        }
    }
}

/// Has the kernel kill the child when this process dies. Nothing would renew the lease, so the
/// child must not keep running.
#[expect(unsafe_code, reason = "only the child itself can request this signal")]
fn die_with_parent(command: &mut Command) {
    let set_death_signal = || Ok(process::set_parent_process_death_signal(Some(Signal::KILL))?);
    // SAFETY: the closure makes a single system call, and allocates nothing.
    unsafe { command.pre_exec(set_death_signal) };
}

fn send(processes: &[Pid], signal: Signal) {
    for &pid in processes {
        // The process may have exited already.
        process::kill_process(pid, signal).ok();
    }
}

fn is_in_foreground() -> bool {
    let foreground =
        File::open("/dev/tty").ok().and_then(|tty| rustix::termios::tcgetpgrp(tty).ok());
    foreground == Some(process::getpgrp())
}

/// The descendants of this process, parents first, without the `unrelated` ones and their
/// descendants.
fn descendants(unrelated: &[Pid]) -> Vec<Pid> {
    let mut children = BTreeMap::<i32, Vec<Pid>>::new();
    for entry in std::fs::read_dir("/proc").into_iter().flatten().flatten() {
        let pid = entry.file_name().to_str().and_then(|name| Pid::from_raw(name.parse().ok()?));
        if let Some(pid) = pid.filter(|pid| !unrelated.contains(pid))
            && let Some(parent) = parent_pid(pid)
        {
            children.entry(parent).or_default().push(pid);
        }
    }
    let mut pids = vec![process::getpid()];
    let mut visited = 0;
    while let Some(pid) = pids.get(visited) {
        pids.extend(children.remove(&pid.as_raw_pid()).unwrap_or_default());
        visited += 1;
    }
    pids.split_off(1) // The first element is this process itself.
}

fn parent_pid(pid: Pid) -> Option<i32> {
    ProcessStat::of(pid.as_raw_pid()).map(|stat| stat.parent)
}
