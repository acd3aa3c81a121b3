//! Spawns all child processes, with a parent-death signal to prevent orphans.
//!
//! With `PR_SET_PDEATHSIG`, the kernel kills every child when this process exits, even by SIGKILL.
//! The signal is sent when the parent *thread* exits, not the parent process (prctl(2)), so a
//! runtime worker thread must not be the parent. Instead, each [`Spawner`] keeps a dedicated thread
//! for its whole lifetime.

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

/// The binary to run, with its arguments, environment and output.
#[derive(Debug)]
pub struct Launch {
    /// The executable.
    pub program: PathBuf,
    /// The arguments, excluding the binary's name.
    pub args: Vec<OsString>,
    /// Additional environment variables.
    pub env: Vec<(String, String)>,
    /// The standard output of the process.
    pub stdout: Stdio,
    /// The standard error of the process.
    pub stderr: Stdio,
}

impl Launch {
    /// Redirects both standard output and standard error to `log`.
    pub fn logging_to(program: PathBuf, args: Vec<OsString>, log: File) -> io::Result<Self> {
        let stdout = Stdio::from(log.try_clone()?);
        Ok(Self { program, args, env: Vec::new(), stdout, stderr: Stdio::from(log) })
    }

    fn command(self, parent: Pid) -> Command {
        let mut command = Command::new(self.program);
        command.args(self.args).envs(self.env).stdin(Stdio::null());
        command.stdout(self.stdout).stderr(self.stderr);
        set_parent_death_signal(&mut command, parent);
        command
    }
}

/// A thread that spawns child processes, each in its own process group. The kernel kills them when
/// the thread exits, so keep the [`Spawner`] alive until all children have exited.
#[derive(Debug)]
pub struct Spawner {
    // A capacity of one is enough, because `spawn` awaits the response before the next request.
    // `None` only during drop.
    requests: Option<SyncSender<SpawnRequest>>,
    thread: Option<JoinHandle<()>>,
}

type SpawnRequest = (Launch, oneshot::Sender<io::Result<Child>>);

impl Spawner {
    /// Starts the thread. `runtime` will reap the children.
    pub fn start(runtime: Handle) -> io::Result<Self> {
        let (requests, inbox) = sync_channel(1);
        let thread = std::thread::Builder::new().name("spawner".into());
        let thread = thread.spawn(move || serve(&runtime, &inbox))?;
        Ok(Self { requests: Some(requests), thread: Some(thread) })
    }

    /// Spawns a process as the leader of a new process group, whose ID is its PID.
    pub async fn spawn(&self, launch: Launch) -> io::Result<Child> {
        let (reply, outcome) = oneshot::channel();
        let requests = self.requests.as_ref().expect("the channel is open until drop");
        requests.send((launch, reply)).map_err(|_gone| thread_exited_error())?;
        outcome.await.map_err(|_gone| thread_exited_error())?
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
    while let Ok((launch, reply)) = inbox.recv() {
        let child = tokio::process::Command::from(launch.command(parent)).spawn();
        if let Err(Ok(mut unwanted)) = reply.send(child) {
            // The `spawn` future was dropped. Do not leak the process.
            if let Err(error) = unwanted.start_kill() {
                tracing::error!(%error, "could not kill an orphaned process");
            }
        }
    }
}

fn thread_exited_error() -> io::Error {
    io::Error::other("the spawner thread has exited")
}

/// Makes the child a process group leader, and has the kernel kill it when the calling thread
/// exits. Unless the caller is root, the kernel clears this setting when the child executes a
/// binary with file capabilities or a set-user-ID bit. `chaos-ctl down` and the next `up` terminate
/// such nodes.
#[expect(unsafe_code, reason = "prctl must run between fork and exec")]
fn set_parent_death_signal(command: &mut Command, parent: Pid) {
    use std::os::unix::process::CommandExt as _;
    command.process_group(0);
    let hook = move || {
        prctl::set_pdeathsig(Signal::SIGKILL)?;
        // If the parent exited before the line above, the kernel will not send the signal, so exit
        // now.
        if getppid() == parent { Ok(()) } else { Err(io::Error::from(io::ErrorKind::NotFound)) }
    };
    // SAFETY: the hook runs in the child between fork and exec, where only async-signal-safe calls
    // are allowed. It makes two system calls. Neither of them allocates or takes a lock, and both
    // possible errors are plain numbers.
    unsafe { command.pre_exec(hook) };
}

/// Makes the command run in a new session, so that it does not receive SIGHUP when the terminal is
/// closed.
#[expect(unsafe_code, reason = "setsid must run between fork and exec")]
pub fn leave_session(command: &mut Command) {
    use std::os::unix::process::CommandExt as _;
    // SAFETY: setsid is async-signal-safe, and its error is a plain number.
    unsafe { command.pre_exec(|| setsid().map(|_session| ()).map_err(io::Error::from)) };
}
