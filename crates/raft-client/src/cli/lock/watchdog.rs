//! The process that kills a lock's command if `raft-client` is killed or suspended.
//!
//! The watchdog is this binary under another name, and the parent of the command. `raft-client`
//! sends it a new deadline for as long as it renews the lease. When the deadline passes or the
//! socket closes, the watchdog kills all its descendants. It has its own session, and its command
//! line mentions neither `raft-client` nor the command, so signals meant for those miss it.

use std::ffi::OsString;
use std::io;
use std::os::fd::{AsRawFd as _, FromRawFd as _, RawFd};
use std::os::unix::net;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitCode};
use std::time::Duration;

use rustix::io::{FdFlags, fcntl_setfd};
use rustix::process::{self, Pid, Signal, WaitStatus};
use rustix::time::{ClockId, clock_gettime};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::net::UnixStream;
use tokio::net::unix::{OwnedReadHalf, OwnedWriteHalf};
use tokio::time::{Instant, sleep};

use super::processes::{JobSignals, ProcessTree, listen, reap};

/// The watchdog's `argv[0]` and process name.
const NAME: &str = "lock-watchdog";

/// The first message to the watchdog. Each later one is a [`Deadline`].
#[derive(Serialize, Deserialize)]
pub(super) struct Start {
    pub(super) argv: Vec<OsString>,
    pub(super) deadline: Deadline,
}

/// A time on the monotonic clock. Unlike a timeout, it stays right if its delivery is delayed.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Deadline(Duration);

impl From<Instant> for Deadline {
    fn from(instant: Instant) -> Self {
        // In this order, a pause between the two readings makes the deadline earlier.
        let now = monotonic_time();
        Self(now + instant.saturating_duration_since(Instant::now()))
    }
}

impl Deadline {
    fn remaining(self) -> Duration {
        self.0.saturating_sub(monotonic_time())
    }
}

fn monotonic_time() -> Duration {
    clock_gettime(ClockId::Monotonic).try_into().expect("the monotonic clock is not negative")
}

/// A message from the watchdog.
#[derive(Serialize, Deserialize)]
pub(super) enum Report {
    /// The main process has this PID.
    Started(i32),
    /// The command could not be run, for this reason.
    NotStarted(String),
    /// The main process has exited with this code.
    Exited(u8),
    /// The deadline has passed.
    Expired,
}

/// One end of the socket between `raft-client` and the watchdog. It carries lines of JSON.
pub(super) struct Channel {
    lines: Lines<BufReader<OwnedReadHalf>>,
    writer: OwnedWriteHalf,
}

impl Channel {
    fn new(socket: net::UnixStream) -> io::Result<Self> {
        socket.set_nonblocking(true)?;
        let (reader, writer) = UnixStream::from_std(socket)?.into_split();
        Ok(Self { lines: BufReader::new(reader).lines(), writer })
    }

    pub(super) async fn send(&mut self, message: &impl Serialize) -> io::Result<()> {
        self.writer.write_all(&encode(message)).await
    }

    /// Sends a short message, unless the other process has exited or stopped reading.
    pub(super) fn offer(&self, message: &impl Serialize) {
        drop(self.writer.try_write(&encode(message)));
    }

    /// Returns the next message, or `None` once the other process has exited. Cancel safe.
    pub(super) async fn receive<T: DeserializeOwned>(&mut self) -> Option<T> {
        serde_json::from_str(&self.lines.next_line().await.ok()??).ok()
    }
}

fn encode(message: &impl Serialize) -> Vec<u8> {
    let mut line = serde_json::to_vec(message).expect("the messages contain no maps");
    line.push(b'\n');
    line
}

/// The command for [`spawn`]. The lock's command inherits its environment and standard streams.
pub(super) fn command() -> Command {
    // This path works even if an upgrade has replaced the binary.
    let mut command = Command::new("/proc/self/exe");
    command.arg0(NAME);
    command
}

/// Starts the watchdog, which then waits for a [`Start`].
pub(super) fn spawn(mut command: Command) -> io::Result<(Pid, Channel)> {
    let (ours, theirs) = net::UnixStream::pair()?;
    let channel = Channel::new(ours)?;
    fcntl_setfd(&theirs, FdFlags::empty())?;
    let child = command.arg(theirs.as_raw_fd().to_string()).spawn()?;
    Ok((Pid::from_child(&child), channel))
}

pub(crate) fn is_this_process() -> bool {
    std::env::args_os().next().is_some_and(|name| name == NAME)
}

/// The watchdog's entry point. It prints nothing: `raft-client` reports an early exit.
pub(crate) fn main() -> ExitCode {
    // The name only helps users to recognise the process.
    drop(std::fs::write("/proc/self/comm", NAME));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    match runtime.ok().and_then(|runtime| runtime.block_on(run())) {
        Some(()) => ExitCode::SUCCESS,
        None => ExitCode::FAILURE,
    }
}

async fn run() -> Option<()> {
    let mut channel = Channel::new(inherited_socket()?).ok()?;
    // These signals reach the command directly or through `raft-client`, and must not end its
    // supervision. Unlike an ignored signal, a handled one is reset for the command.
    let _handled = JobSignals::listen().ok()?;
    let mut exits = listen(Signal::CHILD).ok()?;
    let processes = ProcessTree::new().ok()?;

    let Start { argv, mut deadline } = channel.receive().await?;
    if deadline.remaining().is_zero() {
        return channel.send(&Report::Expired).await.ok();
    }
    let main = match start(&argv) {
        Ok(main) => main,
        Err(error) => return channel.send(&Report::NotStarted(error.to_string())).await.ok(),
    };
    // The command has inherited the process group and the terminal, so the watchdog can leave them.
    process::setsid().expect("a new child is not the leader of a process group");
    drop(channel.send(&Report::Started(main.as_raw_pid())).await);

    loop {
        tokio::select! {
            biased;
            message = channel.receive() => match message {
                Some(extended) => deadline = extended,
                None => break,
            },
            () = sleep(deadline.remaining()) => {
                channel.offer(&Report::Expired);
                break;
            }
            _ = exits.recv() => {
                let has_children = reap(|pid, status| {
                    if pid == main {
                        channel.offer(&Report::Exited(exit_code(status)));
                    }
                });
                if !has_children {
                    break;
                }
            }
        }
    }
    processes.terminate(Duration::ZERO).await;
    Some(())
}

/// The socket whose descriptor is the only argument.
#[expect(unsafe_code, reason = "there is no safe way to own an inherited descriptor")]
fn inherited_socket() -> Option<net::UnixStream> {
    let descriptor: RawFd = std::env::args_os().nth(1)?.to_str()?.parse().ok()?;
    // SAFETY: `spawn` left this descriptor open for the watchdog, and nothing else here uses it.
    let socket = unsafe { net::UnixStream::from_raw_fd(descriptor) };
    fcntl_setfd(&socket, FdFlags::CLOEXEC).ok()?;
    Some(socket)
}

/// Starts the command. The kernel kills its main process if the watchdog dies.
#[expect(unsafe_code, reason = "only the child itself can request this signal")]
fn start(argv: &[OsString]) -> io::Result<Pid> {
    let (program, arguments) = argv.split_first().expect("the parser requires a command");
    let mut command = Command::new(program);
    let set_death_signal = || Ok(process::set_parent_process_death_signal(Some(Signal::KILL))?);
    // SAFETY: the closure makes a single system call, and allocates nothing.
    unsafe { command.pre_exec(set_death_signal) };
    Ok(Pid::from_child(&command.args(arguments).spawn()?))
}

/// As in a shell, death by signal yields 128 plus the signal number.
fn exit_code(status: WaitStatus) -> u8 {
    let code = status.exit_status().or(status.terminating_signal().map(|signal| 128 + signal));
    code.and_then(|code| code.try_into().ok()).unwrap_or(1)
}
