//! Runs a user's shell script under a launcher, so that none of its processes outlives it.

use std::fmt::Debug;
use std::io;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::Duration;

use chaos_intercept::Launcher;
use futures_util::future::BoxFuture;
use nix::sys::signal::Signal;
use raft_console::units::HumanDuration;
use tokio::io::AsyncReadExt as _;
use tokio::net::unix::pipe;
use tokio::process::Child;
use tokio::runtime::Handle;
use tokio::time::timeout;

use super::node_process::exit_cause;
use super::spawner::{Launch, Spawner};

pub(crate) const SHELL: &str = "/bin/sh";

/// Only this much of the end of a script's output is kept.
const OUTPUT_BYTES_MAX: usize = 64 << 10;

/// Runs scripts. Tests substitute a shell that runs on a paused clock.
pub(crate) trait Shell: Debug + Send + Sync {
    /// Runs a script for at most `limit`. Dropping the future kills the script's processes.
    fn run(&self, script: String, limit: Duration) -> BoxFuture<'static, Completion>;
}

/// How a script ended.
#[derive(Debug, Default)]
pub(crate) struct Completion {
    /// A predicate such as `failed with exit code 1`. `None` if the script succeeded.
    pub(crate) error: Option<String>,
    /// The end of its standard output and standard error.
    pub(crate) output: Vec<u8>,
}

#[derive(Clone, Debug)]
pub(crate) struct LauncherShell {
    /// The path to this binary.
    launcher: PathBuf,
    spawner: Arc<Spawner>,
}

impl LauncherShell {
    pub(crate) fn new(launcher: PathBuf) -> io::Result<Self> {
        Ok(Self { launcher, spawner: Arc::new(Spawner::start(Handle::current())?) })
    }

    /// Returns `None` on timeout.
    async fn execute(
        &self,
        script: String,
        limit: Duration,
        output: &mut Vec<u8>,
    ) -> io::Result<Option<ExitStatus>> {
        let (reader, writer) = io::pipe()?;
        let launch = Launch {
            program: self.launcher.clone(),
            args: Launcher::default().args(&[SHELL.into(), "-c".into(), script.into()]),
            env: Vec::new(),
            stdout: writer.try_clone()?.into(),
            stderr: writer.into(),
        };
        let mut launcher = RunningLauncher(self.spawner.spawn(launch).await?);
        let reader = pipe::Receiver::from_owned_fd(reader.into())?;
        let exit = async {
            read_tail(reader, output).await?;
            launcher.0.wait().await
        };
        if let Ok(status) = timeout(limit, exit).await {
            return status.map(Some);
        }
        launcher.kill();
        launcher.0.wait().await?;
        Ok(None)
    }
}

impl Shell for LauncherShell {
    fn run(&self, script: String, limit: Duration) -> BoxFuture<'static, Completion> {
        let shell = self.clone();
        Box::pin(async move {
            let mut output = Vec::new();
            let error = match shell.execute(script, limit, &mut output).await {
                Ok(Some(status)) if status.success() => None,
                Ok(Some(status)) => Some(format!("failed with {}", exit_cause(status))),
                Ok(None) => Some(format!("did not exit within {}", HumanDuration(limit))),
                Err(error) => Some(format!("could not run: {error}")),
            };
            Completion { error, output }
        })
    }
}

/// A launcher whose processes are killed when it is dropped.
struct RunningLauncher(Child);

impl RunningLauncher {
    fn kill(&self) {
        // A child that has been reaped has no PID.
        if let Some(pid) = self.0.id() {
            chaos_intercept::signal(pid.cast_signed(), Signal::SIGKILL);
        }
    }
}

impl Drop for RunningLauncher {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Reads until all writers have exited, and keeps the end in `tail`.
async fn read_tail(mut reader: pipe::Receiver, tail: &mut Vec<u8>) -> io::Result<()> {
    let mut chunk = vec![0; OUTPUT_BYTES_MAX];
    loop {
        let length = reader.read(&mut chunk).await?;
        if length == 0 {
            return Ok(());
        }
        tail.extend_from_slice(&chunk[..length]);
        tail.drain(..tail.len().saturating_sub(OUTPUT_BYTES_MAX));
    }
}
