//! Supervises a command that runs under a lock.
//!
//! The command is the child of a [watchdog], which kills it if this process
//! cannot. Conversely, this process adopts the command's processes if the watchdog dies. They stay
//! in our process group, so the terminal and Ctrl-Z work as usual.

use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::process::Stdio;
use std::time::Duration;

use raft_sdk::Lock;
use rustix::process::{self, Pid, Signal};
use tokio::time::Instant;

use super::processes::ProcessTree;
use super::watchdog::{self, Channel, Deadline, Report, Start};
use crate::cli::Failure;

/// The exit code of a process that SIGKILL has terminated.
const KILLED: u8 = 128 + 9;

/// A running command and all its descendants. Dropping it kills them.
pub(super) struct Job {
    /// `None` if the deadline passed before the command could start.
    main: Option<Pid>,
    processes: ProcessTree,
    watchdog: Channel,
}

impl Job {
    /// Starts the command. It is killed at the deadline, unless that is extended.
    pub(super) async fn start(
        argv: &[OsString],
        input: Stdio,
        lock: &Lock,
        deadline: Instant,
    ) -> Result<Self, Failure> {
        let failed = |error| Failure::internal(format!("could not start the watchdog: {error}"));
        let mut processes = ProcessTree::new()?;
        let mut command = watchdog::command();
        command.stdin(input).env("RAFT_LOCK_REVISION", lock.token().to_string());
        command.env("RAFT_LOCK_KEY", OsStr::from_bytes(lock.key()));
        let (pid, mut watchdog) = watchdog::spawn(command).map_err(failed)?;
        processes.watchdog = Some(pid);

        let start = Start { argv: argv.to_vec(), deadline: deadline.into() };
        watchdog.send(&start).await.map_err(failed)?;
        let main = match watchdog.receive().await {
            Some(Report::Started(pid)) => Pid::from_raw(pid),
            Some(Report::Expired) => None,
            report => {
                processes.terminate(Duration::ZERO).await;
                let Some(Report::NotStarted(error)) = report else {
                    return Err(failed(io::ErrorKind::UnexpectedEof.into()));
                };
                let hint = "pass the command and its arguments separately after `--`. For a line of \
                     shell code, use `-- sh -c 'LINE'`";
                let message = format!("could not run `{}`: {error}", argv[0].display());
                return Err(Failure::usage(message, Some(hint)));
            }
        };
        Ok(Self { main, processes, watchdog })
    }

    pub(super) fn extend(&self, deadline: Instant) {
        self.watchdog.offer(&Deadline::from(deadline));
    }

    /// Waits for the main process to exit. Returns `None` if the deadline has passed. Cancel safe.
    pub(super) async fn exit_code(&mut self) -> Option<u8> {
        self.main?;
        match self.watchdog.receive().await {
            Some(Report::Exited(code)) => Some(code),
            Some(_) => None,
            // The kernel kills the main process together with the watchdog.
            None => Some(KILLED),
        }
    }

    /// Forwards termination signals to all processes, and other signals to the main process.
    pub(super) fn forward(&self, signal: Signal) {
        match signal {
            // After Ctrl-C or Ctrl-\, the terminal has already signalled the whole process group.
            // Many programs skip their cleanup after a second interrupt.
            Signal::INT | Signal::QUIT if is_in_foreground() => (),
            Signal::INT | Signal::TERM => self.processes.signal_all(signal),
            _ => self.processes.send(self.main.as_slice(), signal),
        }
    }

    /// Terminates all remaining processes with SIGTERM, escalating to SIGKILL after `grace`.
    pub(super) async fn terminate(self, grace: Duration) {
        self.processes.terminate(grace).await;
    }
}

fn is_in_foreground() -> bool {
    let foreground =
        File::open("/dev/tty").ok().and_then(|tty| rustix::termios::tcgetpgrp(tty).ok());
    foreground == Some(process::getpgrp())
}
