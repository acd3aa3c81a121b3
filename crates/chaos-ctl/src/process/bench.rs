//! Runs a test's workload, `raft-client bench`, as a child process, and reads its report.

use std::ffi::OsString;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use anyhow::Context as _;
use chaos_files::load_report::LoadReport;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde::Deserialize;
use tokio::process::Child;

use super::node_process::exit_cause;
use super::spawner::{Launch, Spawner};
use crate::exit::{Failure, ProgramExit};

/// Workload options.
#[derive(Clone, Debug)]
pub(crate) struct Load {
    /// The path to the client binary.
    pub(crate) client: PathBuf,
    /// The cluster file.
    pub(crate) config: PathBuf,
    /// Whether the benchmark runs a user-supplied client script.
    pub(crate) has_script: bool,
    /// How long the workload runs before it is measured.
    pub(crate) warmup: Duration,
    /// The number of concurrent writes.
    pub(crate) concurrency: usize,
    /// The value size. `None` for the benchmark's default.
    pub(crate) value_bytes: Option<u64>,
    /// The shortest gap between successful operations that the report lists. `None` for the
    /// benchmark's default.
    pub(crate) gap_threshold: Option<Duration>,
    /// Extra benchmark arguments.
    pub(crate) extra_args: Vec<OsString>,
}

/// A running workload. It has its own process group, so that Ctrl-C in the terminal does not reach
/// it.
#[derive(Debug)]
pub(crate) struct Bench {
    child: Child,
    /// Whether the benchmark runs a user-supplied client script.
    has_script: bool,
    status: Option<ExitStatus>,
}

impl Load {
    /// Starts the workload, which runs for `duration` or until [`Bench::finish`]. The report is
    /// written to `<files>.json`, and the logs to `<files>.log`.
    pub(crate) async fn start(
        &self,
        spawner: &Spawner,
        duration: Option<Duration>,
        files: &Path,
    ) -> Result<Bench, Failure> {
        let create = |extension| {
            let path = files.with_extension(extension);
            File::create(&path).with_context(|| format!("could not create {}", path.display()))
        };
        let report = create("json")?;
        let log = create("log")?;
        let ms = |time: Duration| format!("{}ms", time.as_millis());
        let mut args: Vec<OsString> = ["bench", "--json"].map(Into::into).into();
        args.extend(self.extra_args.iter().cloned());
        let mut add = |option: &str, value: OsString| args.extend([option.into(), value]);
        add("-c", self.concurrency.to_string().into());
        add("-z", ms(duration.unwrap_or(UNBOUNDED)).into());
        add("--config", self.config.clone().into());
        add("--warmup", ms(self.warmup).into());
        // The benchmark must not give up on an unresponsive cluster. Checking recovery is left to
        // the run, which knows the faults.
        add("--give-up", ms(UNBOUNDED).into());
        if let Some(bytes) = self.value_bytes {
            add("--value-size", bytes.to_string().into());
        }
        if let Some(from) = self.gap_threshold {
            add("--outages-from", ms(from).into());
        }

        let launch = Launch {
            program: self.client.clone(),
            args,
            env: Vec::new(),
            stdout: Stdio::from(report),
            stderr: Stdio::from(log),
        };
        let child = spawner.spawn(launch).await;
        let child = child.with_context(|| format!("could not start {}", self.client.display()))?;
        Ok(Bench { child, has_script: self.has_script, status: None })
    }
}

/// The duration of an unbounded workload. In practice, the run stops it.
const UNBOUNDED: Duration = Duration::from_hours(365 * 24);

impl Bench {
    /// Signals the benchmark to stop writing, read all keys back, and report.
    pub(crate) fn finish(&mut self) {
        // The PID cannot be reused until the child is reaped, so the signal cannot reach another
        // process.
        if let Some(pid) = self.pid()
            && let Err(error) = kill(Pid::from_raw(pid), Signal::SIGINT)
        {
            tracing::error!(%error, "could not stop the benchmark");
        }
    }

    /// The benchmark's PID, while it is running.
    pub(crate) fn pid(&self) -> Option<i32> {
        self.child.id().and_then(|pid| i32::try_from(pid).ok())
    }

    /// Whether the benchmark has exited.
    pub(crate) fn has_exited(&mut self) -> bool {
        if self.status.is_none() {
            self.status = self.child.try_wait().ok().flatten();
        }
        self.status.is_some()
    }

    /// The error for a benchmark that exited early: the signal that killed it, or its exit code and
    /// last message. `None` if it has not exited.
    pub(crate) fn failure(&self, files: &Path) -> Option<Failure> {
        let status = self.status?;
        let LogLine { message, hint, .. } = last_message(files);
        let message = message.unwrap_or_default();
        // This exit code means that the benchmark rejected its client script.
        let is_rejection = status.code() == Some(ProgramExit::Usage.exit_code().into());
        Some(if self.has_script && is_rejection && !message.is_empty() {
            Failure::usage(message).maybe_hint(hint)
        } else {
            Failure::new(ProgramExit::Inconclusive, exit_text(status, &message))
        })
    }

    /// Waits until the benchmark exits. This method is cancel safe.
    pub(crate) async fn wait(&mut self) {
        match self.child.wait().await {
            Ok(status) => self.status = Some(status),
            Err(error) => tracing::error!(%error, "could not wait for the benchmark"),
        }
    }

    /// Kills the benchmark. There will be no report.
    pub(crate) async fn kill(&mut self) {
        if self.status.is_none()
            && let Err(error) = self.child.kill().await
        {
            tracing::error!(%error, "could not stop the benchmark");
        }
    }

    /// Reads the report. Lost writes are a result, not a benchmark error.
    pub(crate) fn result(&self, files: &Path) -> Result<LoadReport, Failure> {
        let report = fs::read_to_string(files.with_extension("json")).unwrap_or_default();
        LoadReport::parse(&report).map_err(|error| {
            let ended = match self.failure(files) {
                Some(failure) if failure.code == ProgramExit::Usage => return failure,
                Some(failure) => failure.error,
                None => "the load generator did not exit".to_owned(),
            };
            let message = format!("the workload produced no report ({error}): {ended}");
            Failure::new(ProgramExit::Inconclusive, message)
        })
    }
}

/// Describes how a load generator exited. If it was killed, its last message is irrelevant.
fn exit_text(status: ExitStatus, last_message: &str) -> String {
    let cause = exit_cause(status);
    match (status.code(), last_message) {
        (None, _) => format!("the load generator was killed by {cause}"),
        (Some(_), "") => format!("the load generator exited with {cause}, without a message"),
        (Some(_), message) => format!("the load generator exited with {cause}: {message}"),
    }
}

/// A JSON line in a benchmark's logs. Progress lines have no message.
#[derive(Default, Deserialize)]
struct LogLine {
    message: Option<String>,
    hint: Option<String>,
    final_reads: Option<ReadCounts>,
}

/// The progress of a benchmark's final reads.
#[derive(Clone, Copy, Debug, Deserialize)]
pub(crate) struct ReadCounts {
    pub(crate) done: u64,
    pub(crate) planned: u64,
}

/// The last line in a benchmark's logs that `is_wanted`. A non-JSON line is a plain message.
fn last_line(files: &Path, is_wanted: impl FnMut(&LogLine) -> bool) -> LogLine {
    let log = fs::read_to_string(files.with_extension("log")).unwrap_or_default();
    let lines = log.lines().rev().filter(|line| !line.trim().is_empty());
    let mut lines = lines.map(|line| {
        let text = |_error| LogLine { message: Some(line.to_owned()), ..LogLine::default() };
        serde_json::from_str(line).unwrap_or_else(text)
    });
    lines.find(is_wanted).unwrap_or_default()
}

fn last_message(files: &Path) -> LogLine {
    last_line(files, |line| line.message.is_some())
}

/// The latest progress of a benchmark's final reads, if it counts them.
pub(crate) fn read_counts(files: &Path) -> Option<ReadCounts> {
    last_line(files, |line| line.message.is_none()).final_reads
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt as _;

    use super::*;

    #[test]
    fn last_message_skips_progress_lines() {
        let dir = tempfile::tempdir().unwrap();
        let files = dir.path().join("lists");
        let message = |log: &str| {
            fs::write(files.with_extension("log"), log).unwrap();
            last_message(&files).message.unwrap_or_default()
        };
        assert_eq!(message(""), "");
        assert_eq!(message("error: no such option\n\n"), "error: no such option");
        let reason = "{\"level\":\"error\",\"message\":\"the disk is full\"}\n";
        assert_eq!(
            message(&format!("{reason}{{\"level\":\"progress\",\"ok\":7}}\n")),
            "the disk is full"
        );
        assert_eq!(message("{\"level\":\"progress\",\"ok\":7}\n"), "", "no message");
    }

    #[test]
    fn exit_text_reports_the_signal_or_the_message() {
        let text = |status, message| exit_text(ExitStatus::from_raw(status), message);
        assert_eq!(text(9, ""), "the load generator was killed by SIGKILL");
        assert_eq!(text(9, "warming up"), "the load generator was killed by SIGKILL");
        let full = "the load generator exited with exit code 1: the disk is full";
        assert_eq!(text(1 << 8, "the disk is full"), full);
        let silent = "the load generator exited with exit code 2, without a message";
        assert_eq!(text(2 << 8, ""), silent);
    }
}
