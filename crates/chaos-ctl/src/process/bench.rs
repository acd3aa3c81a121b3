//! Runs the load of a test, `raft-client bench`, in its own process, and reads its report.

use std::ffi::OsString;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use anyhow::Context as _;
use chaos_files::load_report::LoadReport;
use chaos_files::progress::EVENTS_VARIABLE;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde::Deserialize;
use tokio::process::Child;

use super::node_process::exit_cause;
use super::spawner::{Launch, Spawner};
use crate::exit::{Failure, ProgramExit};

/// The options of a load.
#[derive(Clone, Debug)]
pub(crate) struct Load {
    /// The path of the client program.
    pub(crate) client: PathBuf,
    /// The event log of the run.
    pub(crate) events: PathBuf,
    /// The number of concurrent writes.
    pub(crate) concurrency: usize,
    /// The size of each value. `None` for the default of the bench.
    pub(crate) value_bytes: Option<u64>,
    /// The minimum length of the pauses that the report lists. `None` for the default of the bench.
    pub(crate) gaps_from: Option<Duration>,
    /// More arguments for the bench, among them those that say how it reaches the cluster.
    pub(crate) more: Vec<OsString>,
}

/// A running load. It has its own process group, so that a Ctrl-C in the terminal does not reach
/// it.
#[derive(Debug)]
pub(crate) struct Bench {
    child: Child,
    /// Whether the bench runs a client script of the user.
    has_script: bool,
    status: Option<ExitStatus>,
}

impl Load {
    /// Starts the load, for this long or until [`Bench::finish`]. The report is written to
    /// `<files>.json`, and the messages to `<files>.log`.
    pub(crate) async fn start(
        &self,
        spawner: &Spawner,
        lasts: Option<Duration>,
        files: &Path,
    ) -> Result<Bench, Failure> {
        let create = |extension| {
            let path = files.with_extension(extension);
            File::create(&path).with_context(|| format!("could not create {}", path.display()))
        };
        let report = create("json")?;
        let log = create("log")?;
        let ms = |time: Duration| format!("{}ms", time.as_millis());
        let mut args: Vec<OsString> = ["bench", "-o", "json"].map(Into::into).into();
        args.extend(self.more.iter().cloned());
        let mut add = |option: &str, value: OsString| args.extend([option.into(), value]);
        add("-c", self.concurrency.to_string().into());
        add("-z", ms(lasts.unwrap_or(WITHOUT_END)).into());
        add("--warmup", "0s".into()); // The first fault may begin at once.
        // The bench must not give up on a cluster that does not answer. The run checks whether the
        // cluster recovers, because it knows the faults.
        add("--give-up", ms(WITHOUT_END).into());
        if let Some(bytes) = self.value_bytes {
            add("--value-size", bytes.to_string().into());
        }
        if let Some(from) = self.gaps_from {
            add("--gaps-from", ms(from).into());
        }

        let launch = Launch {
            program: self.client.clone(),
            args,
            env: vec![(EVENTS_VARIABLE.to_owned(), self.events.display().to_string())],
            stdout: Stdio::from(report),
            stderr: Stdio::from(log),
        };
        let child = spawner.spawn(launch).await;
        let child = child.with_context(|| format!("could not start {}", self.client.display()))?;
        let has_script = self.more.iter().any(|arg| arg == "--client");
        Ok(Bench { child, has_script, status: None })
    }
}

/// The duration of a load without a limit. In practice the run ends it.
const WITHOUT_END: Duration = Duration::from_hours(365 * 24);

impl Bench {
    /// Asks the bench to start no more writes, to read all keys back, and to report.
    pub(crate) fn finish(&mut self) {
        // The child keeps its pid until it has been waited for. So the signal reaches no other
        // process.
        if let Some(pid) = self.pid()
            && let Err(error) = kill(Pid::from_raw(pid), Signal::SIGINT)
        {
            tracing::error!(%error, "could not end the bench");
        }
    }

    /// The pid of the bench, while it runs.
    pub(crate) fn pid(&self) -> Option<i32> {
        self.child.id().and_then(|pid| i32::try_from(pid).ok())
    }

    /// Whether the bench has exited.
    pub(crate) fn has_ended(&mut self) -> bool {
        if self.status.is_none() {
            self.status = self.child.try_wait().ok().flatten();
        }
        self.status.is_some()
    }

    /// The error for a bench that has exited early: the signal that killed it, or its exit code and
    /// its last message. `None` if it has not exited.
    pub(crate) fn failure(&self, files: &Path) -> Option<Failure> {
        let status = self.status?;
        let LogLine { message, hint } = last_message(files);
        let message = message.unwrap_or_default();
        // This exit code says that the bench has refused its client script.
        let is_refusal = status.code() == Some(ProgramExit::Usage.exit_code().into());
        Some(if self.has_script && is_refusal && !message.is_empty() {
            Failure::usage(message).maybe_hint(hint)
        } else {
            Failure::new(ProgramExit::Inconclusive, exit_text(status, &message))
        })
    }

    /// Waits until the bench exits. The future may be dropped and called again.
    pub(crate) async fn ended(&mut self) {
        match self.child.wait().await {
            Ok(status) => self.status = Some(status),
            Err(error) => tracing::error!(%error, "could not wait for the bench"),
        }
    }

    /// Kills the bench. There will be no report.
    pub(crate) async fn kill(&mut self) {
        if self.status.is_none()
            && let Err(error) = self.child.kill().await
        {
            tracing::error!(%error, "could not end the bench");
        }
    }

    /// Reads the report. Lost writes are a result, and no error of the bench.
    pub(crate) fn result(&self, files: &Path) -> Result<LoadReport, Failure> {
        let report = fs::read_to_string(files.with_extension("json")).unwrap_or_default();
        LoadReport::parse(&report).map_err(|error| {
            let ended = match self.failure(files) {
                Some(failure) if failure.code == ProgramExit::Usage => return failure,
                Some(failure) => failure.error,
                None => "the load client did not exit".to_owned(),
            };
            let what = format!("there is no report of the load ({error}): {ended}");
            Failure::new(ProgramExit::Inconclusive, what)
        })
    }
}

/// Describes how a load client has exited. A client that was killed could not say why.
fn exit_text(status: ExitStatus, last_message: &str) -> String {
    let cause = exit_cause(status);
    match (status.code(), last_message) {
        (None, _) => format!("the load client was killed by {cause}"),
        (Some(_), "") => format!("the load client exited with {cause}, without a message"),
        (Some(_), message) => format!("the load client exited with {cause}: {message}"),
    }
}

/// A line of JSON in the log of a bench. Progress lines have no message.
#[derive(Default, Deserialize)]
struct LogLine {
    message: Option<String>,
    hint: Option<String>,
}

/// The last line with a message in the log of a bench. A line that is not JSON is a message.
fn last_message(files: &Path) -> LogLine {
    let log = fs::read_to_string(files.with_extension("log")).unwrap_or_default();
    let lines = log.lines().rev().filter(|line| !line.trim().is_empty());
    let mut lines = lines.map(|line| {
        let text = |_error| LogLine { message: Some(line.to_owned()), hint: None };
        serde_json::from_str(line).unwrap_or_else(text)
    });
    lines.find(|line| line.message.is_some()).unwrap_or_default()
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
        let why = "{\"level\":\"error\",\"message\":\"the disk is full\"}\n";
        assert_eq!(
            message(&format!("{why}{{\"level\":\"progress\",\"ok\":7}}\n")),
            "the disk is full"
        );
        assert_eq!(message("{\"level\":\"progress\",\"ok\":7}\n"), "", "no message");
    }

    #[test]
    fn exit_text_names_the_signal_or_the_message() {
        let text = |status, message| exit_text(ExitStatus::from_raw(status), message);
        assert_eq!(text(9, ""), "the load client was killed by SIGKILL");
        assert_eq!(text(9, "warming up"), "the load client was killed by SIGKILL");
        let full = "the load client exited with exit code 1: the disk is full";
        assert_eq!(text(1 << 8, "the disk is full"), full);
        let silent = "the load client exited with exit code 2, without a message";
        assert_eq!(text(2 << 8, ""), silent);
    }
}
