//! A node's process, which is stopped, running or frozen.
//!
//! A single owner signals and reaps each process, and never signals it after reaping it. PID reuse
//! therefore cannot misdirect a signal.

use std::ffi::OsString;
use std::fs::{File, OpenOptions};
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tokio::process::Child;

use super::exit_report::ExitReport;
use super::log_pipe::BlockablePipe;
use super::procfs::{NOT_MOUNTED, ProcessIdentity};
use super::spawner::{Launch, Spawner};
use crate::NodeId;
use crate::output::printable;

/// The number of log lines that are shown when a node exits unexpectedly.
pub(crate) const TAIL_LINES: usize = 20;
/// A log file larger than this is rotated when its node starts.
const LOG_BYTES_MAX: u64 = 64 << 20;

/// A process that is younger than this may not have installed its signal handlers yet.
const SIGNAL_SETUP_TIME: Duration = Duration::from_secs(2);

/// The command line, environment and log of a node.
#[derive(Clone, Debug)]
pub struct LaunchSpec {
    /// The executable.
    pub program: PathBuf,
    /// The arguments.
    pub args: Vec<OsString>,
    /// Additional environment variables.
    pub env: Vec<(String, String)>,
    /// The log file. Standard output and standard error are appended to it.
    pub log: PathBuf,
    /// Whether the output reaches the log file through a pipe that the supervisor can block.
    pub piped: bool,
    /// Whether the process re-raises SIGTERM after a graceful shutdown, instead of exiting with 0.
    pub ends_by_signal: bool,
}

/// A node and, while it is running, its process.
#[derive(Debug)]
pub struct Process {
    id: NodeId,
    launch_spec: LaunchSpec,
    /// Whether the process is a launcher, which forwards signals to the node's processes.
    is_launcher: bool,
    state: ProcessState,
}

#[derive(Debug)]
enum ProcessState {
    Stopped,
    Running(Box<Running>),
    /// The node is down, but its suspended process keeps the sockets open.
    Frozen(Box<Running>),
}

#[derive(Debug)]
struct Running {
    child: Child,
    identity: ProcessIdentity,
    since: Instant,
    /// The length of the log file when the process started.
    log_start: u64,
    /// The last termination signal sent to the process.
    ending: Option<Signal>,
    /// The pipe between the process and its log file. `None` if the process writes to the file
    /// directly.
    pipe: Option<BlockablePipe>,
}

/// How a process exited.
#[derive(Debug)]
pub struct Exit {
    /// The node ID.
    pub id: NodeId,
    /// The identity of the process.
    pub identity: ProcessIdentity,
    /// The exit code, or the signal that killed the process.
    pub status: ExitStatus,
    /// The termination signal that the supervisor sent, if any.
    pub ending: Option<Signal>,
    /// How long the process ran.
    pub uptime: Duration,
    /// Whether the process re-raises SIGTERM after a graceful shutdown.
    pub ends_by_signal: bool,
    /// The last lines of the log.
    pub tail: Vec<String>,
}

impl Exit {
    /// Whether the supervisor caused the exit: by SIGKILL, or by SIGTERM and a graceful shutdown. A
    /// newly started process may also die of the SIGTERM, because it has no signal handler yet.
    pub fn is_expected(&self) -> bool {
        match self.ending {
            Some(Signal::SIGKILL) => self.status.signal() == Some(Signal::SIGKILL as i32),
            Some(signal) => {
                let died_of_signal = self.status.signal() == Some(signal as i32);
                let may_die_of_signal = self.ends_by_signal || self.uptime < SIGNAL_SETUP_TIME;
                if died_of_signal { may_die_of_signal } else { self.status.success() }
            }
            None => false,
        }
    }

    /// The human-readable cause: `exit code 2`, `SIGABRT`.
    pub fn cause(&self) -> String {
        exit_cause(self.status)
    }
}

/// Formats an exit status: `exit code 2`, `SIGABRT`.
pub(super) fn exit_cause(status: ExitStatus) -> String {
    match (status.code(), status.signal()) {
        (Some(code), _) => format!("exit code {code}"),
        (None, Some(number)) => match Signal::try_from(number) {
            Ok(signal) => signal.as_str().to_owned(),
            Err(_unnamed) => format!("signal {number}"),
        },
        (None, None) => status.to_string(),
    }
}

impl Process {
    /// Creates a stopped node.
    pub fn new(id: NodeId, launch_spec: LaunchSpec) -> Self {
        Self { id, launch_spec, is_launcher: false, state: ProcessState::Stopped }
    }

    /// Creates a stopped node that runs under a launcher.
    pub(crate) fn for_launcher(id: NodeId, launch_spec: LaunchSpec) -> Self {
        Self { is_launcher: true, ..Self::new(id, launch_spec) }
    }

    /// Whether the process is a launcher, with the server running under it.
    pub(crate) fn is_launcher(&self) -> bool {
        self.is_launcher
    }

    /// The node ID.
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// The path of the log file.
    pub fn log(&self) -> &Path {
        &self.launch_spec.log
    }

    /// The process identity, while the node is running.
    pub fn identity(&self) -> Option<&ProcessIdentity> {
        match &self.state {
            ProcessState::Running(running) => Some(&running.identity),
            ProcessState::Stopped | ProcessState::Frozen(_) => None,
        }
    }

    /// Whether the node is running.
    pub fn is_running(&self) -> bool {
        matches!(self.state, ProcessState::Running(_))
    }

    /// Whether the node is down, but its process has not been killed yet.
    pub(crate) fn is_frozen(&self) -> bool {
        matches!(self.state, ProcessState::Frozen(_))
    }

    /// Suspends a running process permanently. From now on, the node does not count as running.
    pub(crate) fn freeze(&mut self) {
        self.signal(Signal::SIGSTOP);
        if let ProcessState::Running(running) =
            std::mem::replace(&mut self.state, ProcessState::Stopped)
        {
            self.state = ProcessState::Frozen(running);
        }
    }

    /// Sends SIGKILL to a frozen process. The node counts as running until [`Self::exit`] returns.
    pub(crate) fn kill_frozen(&mut self) {
        let ProcessState::Frozen(frozen) =
            std::mem::replace(&mut self.state, ProcessState::Stopped)
        else {
            panic!("{} is not frozen", self.id);
        };
        self.state = ProcessState::Running(frozen);
        self.signal(Signal::SIGKILL);
    }

    /// Starts the process. The node must be stopped.
    pub async fn start(&mut self, spawner: &Spawner) -> io::Result<()> {
        assert!(matches!(self.state, ProcessState::Stopped), "{} still has a process", self.id);
        ExitReport::for_log(self.log()).remove();
        let log = open_log(&self.launch_spec.log)?;
        let log_start = log.metadata()?.len();
        let program = self.launch_spec.program.clone();
        let args = self.launch_spec.args.clone();
        let (pipe, log) = if self.launch_spec.piped {
            let (pipe, end) = BlockablePipe::into_file(log)?;
            (Some(pipe), File::from(end))
        } else {
            (None, log)
        };
        let launch = Launch::logging_to(program, args, log)?;
        let launch = Launch { env: self.launch_spec.env.clone(), ..launch };
        let child = spawner.spawn(launch).await?;
        let pid = child.id().expect("an unreaped child has a PID");
        let pid = i32::try_from(pid).expect("PIDs fit in an i32");
        // `/proc` lists a child until it is reaped, even as a zombie.
        let identity = ProcessIdentity::of(pid).ok_or_else(|| io::Error::other(NOT_MOUNTED))?;
        let since = Instant::now();
        let running = Running { child, identity, since, log_start, ending: None, pipe };
        self.state = ProcessState::Running(Box::new(running));
        Ok(())
    }

    /// Signals the whole process group. A SIGTERM or SIGKILL is remembered, so that the exit is not
    /// reported as a crash.
    pub fn signal(&mut self, signal: Signal) {
        let ProcessState::Running(running) = &mut self.state else {
            panic!("{} is not running and cannot be signalled", self.id);
        };
        // The child keeps its PID until it is reaped, and only `exit` reaps it.
        assert!(running.child.id().is_some(), "{} has already been reaped", self.id);
        if matches!(signal, Signal::SIGTERM | Signal::SIGKILL) {
            running.ending = Some(signal);
        }
        if self.is_launcher {
            chaos_intercept::signal(running.identity.pid, signal);
        } else {
            signal_group(running.identity.pid, signal);
        }
    }

    /// Blocks or unblocks the log pipe. Returns how many bytes have been stuck in it so far, or
    /// `None` if the node is not running or has no pipe.
    pub fn block_log(&self, blocked: bool) -> Option<u64> {
        let ProcessState::Running(running) = &self.state else { return None };
        let pipe = running.pipe.as_ref()?;
        pipe.set_blocked(blocked);
        Some(pipe.stuck())
    }

    /// Waits until the process exits; forever if the node is stopped. This method is cancel safe.
    pub async fn exit(&mut self) -> io::Result<Exit> {
        let ProcessState::Running(running) = &mut self.state else {
            return std::future::pending().await;
        };
        let status = running.child.wait().await?;
        let ProcessState::Running(mut exited) =
            std::mem::replace(&mut self.state, ProcessState::Stopped)
        else {
            unreachable!("the state was checked above");
        };
        // Kill the processes that the node started in its group.
        if !exited.identity.group_members().is_empty() {
            signal_group(exited.identity.pid, Signal::SIGKILL);
        }
        if self.launch_spec.env.iter().any(|(name, _)| name.starts_with("FAKETIME")) {
            remove_faketime_files(exited.identity.pid);
        }
        if let Some(pipe) = exited.pipe.take() {
            pipe.drained().await;
        }
        let tail = tail(&self.launch_spec.log, exited.log_start).unwrap_or_default();
        Ok(Exit {
            id: self.id,
            identity: exited.identity,
            status,
            ending: exited.ending,
            uptime: exited.since.elapsed(),
            ends_by_signal: self.launch_spec.ends_by_signal,
            tail,
        })
    }

    /// The last lines that the running process has logged.
    pub fn tail(&self) -> Vec<String> {
        match &self.state {
            ProcessState::Running(running) | ProcessState::Frozen(running) => {
                tail(&self.launch_spec.log, running.log_start).unwrap_or_default()
            }
            // The log file contains only output from earlier processes.
            ProcessState::Stopped => Vec::new(),
        }
    }
}

/// Kills the remaining members of these leaders' process groups and waits for them to exit. Returns
/// the processes that are still alive after 2 s.
pub async fn end_groups(leaders: &[ProcessIdentity]) -> Vec<i32> {
    let deadline = Instant::now() + Duration::from_secs(2);
    loop {
        let alive = leaders.iter().map(|leader| (leader.pid, leader.group_members()));
        let alive: Vec<_> = alive.filter(|(_, members)| !members.is_empty()).collect();
        if alive.is_empty() || deadline < Instant::now() {
            return alive.into_iter().flat_map(|(_, members)| members).collect();
        }
        for (group, _) in alive {
            signal_group(group, Signal::SIGKILL);
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// Signals a process group. An empty group is not an error.
fn signal_group(group: i32, signal: Signal) {
    if let Err(error) = killpg(Pid::from_raw(group), signal)
        && error != nix::errno::Errno::ESRCH
    {
        tracing::error!(group, %signal, %error, "could not signal a process group");
    }
}

/// Removes the shared memory and the semaphore that libfaketime leaks when its process is killed.
fn remove_faketime_files(pid: i32) {
    for name in ["faketime_shm", "sem.faketime_sem"] {
        let path = format!("/dev/shm/{name}_{pid}");
        if let Err(error) = std::fs::remove_file(&path)
            && error.kind() != io::ErrorKind::NotFound
        {
            tracing::debug!(path, %error, "could not remove a libfaketime file");
        }
    }
}

/// Opens a log for appending, and first rotates it if it is large. In a directory of the user, an
/// existing file is never replaced.
fn open_log(path: &Path) -> io::Result<File> {
    let long = std::fs::metadata(path).is_ok_and(|found| found.len() > LOG_BYTES_MAX);
    let rotated = path.with_extension("log.1");
    let is_own_dir = path.ancestors().nth(2).is_some_and(raft_config::discovery::is_marked);
    if long && (is_own_dir || rotated.symlink_metadata().is_err()) {
        std::fs::rename(path, rotated)?;
    }
    OpenOptions::new().create(true).append(true).open(path)
}

/// The last lines of a file after this offset, ready for a terminal.
fn tail(path: &Path, start: u64) -> io::Result<Vec<String>> {
    const BYTES_MAX: u64 = 64 << 10;
    let mut file = File::open(path)?;
    let end = file.metadata()?.len();
    file.seek(SeekFrom::Start(start.max(end.saturating_sub(BYTES_MAX)).min(end)))?;
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    let text = String::from_utf8_lossy(&bytes);
    let lines: Vec<&str> = text.lines().collect();
    let skipped = lines.len().saturating_sub(TAIL_LINES);
    Ok(lines.into_iter().skip(skipped).map(printable).collect())
}

#[cfg(test)]
mod tests {
    use test_support::{skip, until};

    use super::*;

    #[test]
    fn a_log_tail_has_no_terminal_escapes() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "\x1b[2J\x1b]0;title\x07\x1b[31mfatal\x1b[0m:\rno disk\n").unwrap();
        assert_eq!(tail(file.path(), 0).unwrap(), ["fatal: no disk"]);
    }

    /// The script creates the same files as libfaketime, which may not be installed.
    #[tokio::test]
    async fn killed_node_leaves_no_faketime_files() {
        if let Err(error) = tempfile::tempfile_in("/dev/shm") {
            return skip(format!("/dev/shm is not writable: {error}"));
        }
        let dir = tempfile::tempdir().unwrap();
        let script = "for file in /dev/shm/faketime_shm_$$ /dev/shm/sem.faketime_sem_$$; do \
                      [ -e $file ] || { : > $file; echo $file; }; done; kill -9 $$";
        let launch_spec = LaunchSpec {
            program: "/bin/sh".into(),
            args: vec!["-c".into(), script.into()],
            env: vec![("FAKETIME_NO_CACHE".to_owned(), "1".to_owned())],
            log: dir.path().join("n1.log"),
            piped: false,
            ends_by_signal: false,
        };
        let spawner = Spawner::start(tokio::runtime::Handle::current()).unwrap();
        let mut process = Process::new(NodeId(1), launch_spec);
        // Another user may have leaked files under the same PID.
        let created = until("a PID without stale files", async || {
            process.start(&spawner).await.unwrap();
            Some(process.exit().await.unwrap().tail).filter(|files| files.len() == 2)
        })
        .await;
        assert!(created.iter().all(|file| !Path::new(file).exists()), "{created:?}");
    }
}
