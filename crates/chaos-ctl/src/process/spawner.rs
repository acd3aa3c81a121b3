//! Starts all child processes of the program.
//!
//! The kernel kills every child when this program ends, even if it is killed with SIGKILL. The
//! children ask for this with `PR_SET_PDEATHSIG`. The kernel sends that signal when the parent
//! *thread* ends, and not the parent process (prctl(2)). So a worker thread of the async runtime
//! must not be the parent. Instead, a [`Spawner`] has a thread that does nothing else and lives as
//! long as the [`Spawner`] itself.

use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread::JoinHandle;

use nix::sys::prctl;
use nix::sys::signal::Signal;
use nix::unistd::{Pid, getpid, getppid, setsid};
use tokio::process::Child;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

/// The program to run, with its arguments, environment and output.
#[derive(Debug)]
pub struct Launch {
    /// The executable.
    pub program: PathBuf,
    /// The arguments, without the name of the program.
    pub args: Vec<OsString>,
    /// Variables that are added to the environment.
    pub env: Vec<(String, String)>,
    /// The standard output of the process.
    pub stdout: Stdio,
    /// The standard error of the process.
    pub stderr: Stdio,
}

impl Launch {
    /// Runs a program with both standard output and standard error in one file.
    pub fn logging_to(program: PathBuf, args: Vec<OsString>, log: File) -> io::Result<Self> {
        let stdout = Stdio::from(log.try_clone()?);
        Ok(Self { program, args, env: Vec::new(), stdout, stderr: Stdio::from(log) })
    }

    fn command(self, parent: Pid) -> Command {
        let mut command = Command::new(self.program);
        command.args(self.args).envs(self.env).stdin(Stdio::null());
        command.stdout(self.stdout).stderr(self.stderr);
        die_with(&mut command, parent);
        command
    }
}

/// A thread that starts child processes, each in a process group of its own. The kernel kills the
/// children when the thread ends. So the owner keeps the [`Spawner`] until all children have
/// exited.
#[derive(Debug)]
pub struct Spawner {
    // The channel has room for one request, because `spawn` waits for the answer before the next
    // request. `None` only during the drop.
    requests: Option<SyncSender<SpawnRequest>>,
    thread: Option<JoinHandle<()>>,
}

type SpawnRequest = (Launch, oneshot::Sender<io::Result<Child>>);

impl Spawner {
    /// Starts the thread. The given runtime will wait for the children.
    pub fn start(runtime: Handle) -> io::Result<Self> {
        let (requests, inbox) = sync_channel(1);
        let thread = std::thread::Builder::new().name("spawner".into());
        let thread = thread.spawn(move || serve(&runtime, &inbox))?;
        Ok(Self { requests: Some(requests), thread: Some(thread) })
    }

    /// Starts a process. It leads a new process group whose number is its pid.
    pub async fn spawn(&self, launch: Launch) -> io::Result<Child> {
        let (answer, outcome) = oneshot::channel();
        let requests = self.requests.as_ref().expect("the channel is open until the drop");
        requests.send((launch, answer)).map_err(|_gone| gone())?;
        outcome.await.map_err(|_gone| gone())?
    }
}

impl Drop for Spawner {
    fn drop(&mut self) {
        drop(self.requests.take());
        let thread = self.thread.take().expect("the thread is joined once");
        if thread.join().is_err() {
            tracing::error!("the spawner thread panicked");
        }
    }
}

fn serve(runtime: &Handle, inbox: &Receiver<SpawnRequest>) {
    let _entered = runtime.enter();
    let parent = getpid();
    while let Ok((launch, answer)) = inbox.recv() {
        let child = tokio::process::Command::from(launch.command(parent)).spawn();
        if let Err(Ok(mut unwanted)) = answer.send(child) {
            // The caller of `spawn` was dropped. A process without an owner must not stay alive.
            if let Err(error) = unwanted.start_kill() {
                tracing::error!(%error, "could not end a process whose supervisor is gone");
            }
        }
    }
}

fn gone() -> io::Error {
    io::Error::other("the spawner thread has ended")
}

/// Makes the child the leader of its own process group, and lets the kernel kill it when the
/// calling thread ends. Unless the caller is root, the kernel drops this setting when the child
/// executes a program with file capabilities or a set-user-ID bit. `chaos-ctl down` and the next
/// `up` end such nodes.
#[expect(unsafe_code, reason = "prctl must run between fork and exec")]
fn die_with(command: &mut Command, parent: Pid) {
    use std::os::unix::process::CommandExt as _;
    command.process_group(0);
    let hook = move || {
        prctl::set_pdeathsig(Signal::SIGKILL)?;
        // If the parent ended before the line above, the kernel will not send the signal. So the
        // child exits.
        if getppid() == parent { Ok(()) } else { Err(io::Error::from(io::ErrorKind::NotFound)) }
    };
    // SAFETY: the hook runs in the child between fork and exec, where only async-signal-safe calls
    // are allowed. It makes two system calls. Neither of them allocates or takes a lock, and both
    // possible errors are plain numbers.
    unsafe { command.pre_exec(hook) };
}

/// Lets the command run in its own session, so that it gets no SIGHUP when the terminal is closed.
#[expect(unsafe_code, reason = "setsid must run between fork and exec")]
pub fn leave_session(command: &mut Command) {
    use std::os::unix::process::CommandExt as _;
    // SAFETY: setsid is async-signal-safe, and its error is a plain number.
    unsafe { command.pre_exec(|| setsid().map(|_session| ()).map_err(io::Error::from)) };
}
