//! A client subprocess, with its pipes and log file.

use std::fs::File;
use std::io::{self, Write as _};
use std::process::Stdio;
use std::time::Duration;

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

use crate::protocol::quote;

/// Maximum log file size. All clients that write to the same file share the limit.
pub(crate) const LOG_BYTES_MAX: u64 = 16 << 20;

/// How much of the tail of standard error is kept for error messages.
const TAIL_BYTES_MAX: usize = 8 << 10;

/// Maximum time between a process exiting and its pipes closing.
const EXIT_TIMEOUT: Duration = Duration::from_secs(1);

/// A script that kills the client's process group if this process dies without dropping the client.
/// It detects this by EOF on its standard input. The sleep gives a launcher time to terminate its
/// descendants first.
const WATCHDOG: &str = "read -r line; sleep 0.2; kill -s KILL 0";
/// This group ID makes a child the leader of a new process group, whose ID is the child's PID.
const NEW_GROUP: i32 = 0;

/// A running client. Dropping it kills its process group.
#[derive(Debug)]
pub(crate) struct Process {
    child: Child,
    /// As a group member, the watchdog also keeps the group ID from being reused.
    _watchdog: Child,
    /// `None` after the group was killed.
    group: Option<Pid>,
    stdin: ChildStdin,
    stdout: BufReader<ChildStdout>,
    /// Copies standard error to the log file, and returns its tail.
    stderr: JoinSet<Vec<u8>>,
    unsent: Vec<u8>,
    /// The partial line received so far.
    received: Vec<u8>,
}

/// Why no line was received from a client.
#[derive(Debug)]
pub(crate) enum ReceiveError {
    /// Holds the last line of standard error, or else the exit status.
    Exited(String),
    TimedOut,
    TooLong,
}

impl Process {
    pub(crate) fn start(command: &str, log: Option<File>) -> io::Result<Self> {
        let shell = |script: &str, group: i32, output: fn() -> Stdio| {
            let mut shell = Command::new("/bin/sh");
            shell.args(["-c", script]).process_group(group).kill_on_drop(true);
            shell.stdin(Stdio::piped()).stdout(output()).stderr(output()).spawn()
        };
        let mut child = shell(command, NEW_GROUP, Stdio::piped)?;
        let group = child.id().expect("the child has not been reaped").cast_signed();
        let watchdog = shell(WATCHDOG, group, Stdio::null)?;
        let mut stderr = JoinSet::new();
        stderr.spawn(copy_to_log(child.stderr.take().expect("stdio is piped"), log));
        Ok(Self {
            stdin: child.stdin.take().expect("stdio is piped"),
            stdout: BufReader::new(child.stdout.take().expect("stdio is piped")),
            child,
            _watchdog: watchdog,
            group: Some(Pid::from_raw(group)),
            stderr,
            unsent: Vec::new(),
            received: Vec::new(),
        })
    }

    /// Queues a line for the client. [`Process::receive`] writes it while waiting for the response.
    pub(crate) fn send(&mut self, line: Vec<u8>) {
        self.unsent = line;
    }

    /// Waits for the next line. This is cancel safe: dropping the future loses no data.
    pub(crate) async fn receive(
        &mut self,
        bytes_max: usize,
        mut deadline: Instant,
    ) -> Result<Vec<u8>, ReceiveError> {
        loop {
            let remaining = (bytes_max + 1).saturating_sub(self.received.len());
            let mut stdout = (&mut self.stdout).take(remaining as u64);
            tokio::select! {
                biased;
                sent = self.stdin.write(&self.unsent), if !self.unsent.is_empty() => {
                    // If the client has closed its input, its output or its exit shows the reason.
                    let sent = sent.unwrap_or(self.unsent.len());
                    self.unsent.drain(..sent);
                }
                _ = stdout.read_until(b'\n', &mut self.received) => break,
                _ = self.child.wait(), if self.group.is_some() => {
                    // Other processes of the group may keep the pipes open.
                    self.kill();
                    deadline = Instant::now() + EXIT_TIMEOUT;
                }
                () = sleep_until(deadline) => match self.group {
                    Some(_) => return Err(ReceiveError::TimedOut),
                    None => break,
                }
            }
        }
        if self.received.ends_with(b"\n") {
            Ok(std::mem::take(&mut self.received))
        } else if self.received.len() > bytes_max {
            Err(ReceiveError::TooLong)
        } else {
            Err(ReceiveError::Exited(self.exit_cause().await))
        }
    }

    async fn exit_cause(&mut self) -> String {
        let status = timeout(EXIT_TIMEOUT, self.child.wait()).await;
        self.kill();
        let tail = timeout(EXIT_TIMEOUT, self.stderr.join_next()).await;
        let tail = tail.ok().flatten().and_then(Result::ok).unwrap_or_default();
        match (tail.trim_ascii().rsplit(|byte| *byte == b'\n').next(), status) {
            (Some(line), _) if !line.is_empty() => quote(line),
            (_, Ok(Ok(status))) => status.to_string(),
            _ => "it closed its standard output".to_owned(),
        }
    }

    fn kill(&mut self) {
        if let Some(group) = self.group.take() {
            // This fails only if the whole group has already exited.
            killpg(group, Signal::SIGKILL).ok();
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Reads to EOF even if the log file is full, so that the client never blocks.
async fn copy_to_log(mut stderr: ChildStderr, mut log: Option<File>) -> Vec<u8> {
    let mut tail = Vec::new();
    let mut chunk = vec![0; TAIL_BYTES_MAX];
    while let Ok(read @ 1..) = stderr.read(&mut chunk).await {
        if let Some(file) = &log
            && !append(file, &chunk[..read]).unwrap_or(false)
        {
            log = None; // The log is full, or cannot be written.
        }
        tail.extend_from_slice(&chunk[..read]);
        tail.drain(..tail.len().saturating_sub(TAIL_BYTES_MAX));
    }
    tail
}

/// Returns `false` if the log file was already full.
fn append(mut log: &File, text: &[u8]) -> io::Result<bool> {
    let size = log.metadata()?.len();
    if size >= LOG_BYTES_MAX {
        return Ok(false);
    }
    log.write_all(text)?;
    if size + text.len() as u64 >= LOG_BYTES_MAX {
        log.write_all(b"\nthe log is full; later client output is dropped\n")?;
    }
    Ok(true)
}
