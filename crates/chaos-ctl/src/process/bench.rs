//! Runs the load of a test, `raft-client bench`, in its own process, and reads its report.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use anyhow::Context as _;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde::{Deserialize, Serialize};
use tokio::process::Child;

use super::node_process::exit_cause;
use super::spawner::{Launch, Spawner};
use crate::exit::{Failure, Verdict};

/// The options of a load.
#[derive(Clone, Debug)]
pub(crate) struct Load {
    /// The path of the client program.
    pub(crate) client: PathBuf,
    /// The cluster file. `None` if other options tell the bench how to reach the cluster.
    pub(crate) config: Option<PathBuf>,
    /// The number of concurrent writes.
    pub(crate) concurrency: usize,
    /// The size of each value. `None` for the default of the bench.
    pub(crate) value_bytes: Option<u64>,
    /// The report and the log list intervals without an acknowledged write from this length on. `None`
    /// for the default of the bench, which lists them only in the report.
    pub(crate) gaps_from: Option<Duration>,
    /// More arguments for the bench.
    pub(crate) more: Vec<OsString>,
}

/// A running load. It has its own process group, so that a Ctrl-C in the terminal does not reach
/// it.
#[derive(Debug)]
pub(crate) struct Bench {
    child: Child,
    status: Option<ExitStatus>,
}

/// The report of a bench, with the fields that this program uses.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct BenchResult {
    /// Acknowledged writes.
    pub(crate) ok: u64,
    /// Writes that did not take effect.
    pub(crate) failed: u64,
    /// Writes without an answer. They may have taken effect.
    pub(crate) unknown: u64,
    /// Attempts that followed a failed attempt.
    pub(crate) retries: u64,
    /// Acknowledged writes per second.
    pub(crate) ops_per_s: f64,
    /// The longest time without an acknowledged write.
    pub(crate) longest_gap_us: u64,
    /// The latency of acknowledged writes.
    pub(crate) latency_us: Latency,
    /// How long operations were due before a client sent them. The latency includes this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) schedule_lag_us: Option<Latency>,
    /// Whether the client is a debug build.
    #[serde(default)]
    pub(crate) client_debug_build: bool,
    /// The number of failed attempts of each kind.
    #[serde(default)]
    pub(crate) errors: BTreeMap<String, u64>,
    /// The result of reading all keys back after the load.
    #[serde(default)]
    pub(crate) verify: Option<Verify>,
    /// Why the history is incomplete, if it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) history_error: Option<String>,
    /// When the load began, on the monotonic clock of the machine.
    #[serde(default)]
    pub(crate) started_mono_us: u64,
    /// The minimum length of an interval in `gaps`.
    #[serde(default)]
    pub(crate) gap_min_us: u64,
    /// Intervals without an acknowledged write.
    #[serde(default, skip_serializing)]
    pub(crate) gaps: Vec<Gap>,
    /// The number of intervals that `gaps` does not list.
    #[serde(default)]
    pub(crate) gaps_left_out: u64,
    /// Intervals in which clients waited for reads and got no answer.
    #[serde(default, skip_serializing)]
    pub(crate) read_gaps: Vec<Gap>,
    /// Intervals in which the bench itself did not run. It measured nothing in them.
    #[serde(default, skip_serializing)]
    pub(crate) stalls: Vec<Gap>,
    /// The number of answered operations, by kind.
    #[serde(default, skip_serializing)]
    pub(crate) ops: Vec<OpCount>,
    /// The availability for writes.
    #[serde(default, skip_serializing)]
    pub(crate) writes: Option<WriteAvailability>,
}

/// The availability of the cluster for writes, as the bench measured it.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
pub(crate) struct WriteAvailability {
    /// The minimum length of an outage. Shorter times without an acknowledged write are usual for this
    /// load.
    pub(crate) outage_min_us: u64,
}

/// The number of answered operations of one kind.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct OpCount {
    /// The name of the kind.
    pub(crate) op: String,
    /// The number of answered operations.
    pub(crate) ok: u64,
}

impl BenchResult {
    /// The number of answered operations of this kind.
    pub(crate) fn answered(&self, kind: &str) -> u64 {
        self.ops.iter().filter(|it| it.op == kind).map(|it| it.ok).sum()
    }
}

/// An interval without an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub(crate) struct Gap {
    /// When it began, measured from the start of the load.
    pub(crate) at_us: u64,
    /// The length of the interval.
    pub(crate) length_us: u64,
}

/// The distribution of the latency, in microseconds.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct Latency {
    /// The median.
    pub(crate) p50: u64,
    /// The 99th percentile.
    pub(crate) p99: u64,
    /// The average.
    #[serde(default)]
    pub(crate) mean: u64,
}

/// The result of reading back, or the reason why it failed.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(untagged)]
pub(crate) enum Verify {
    /// All keys were read.
    Done {
        /// The number of acknowledged writes that were checked.
        checked: u64,
        /// Acknowledged writes that are missing.
        lost: u64,
        /// Writes that took effect more than once.
        applied_twice: u64,
        /// Values that no client wrote, or that stand in the wrong order.
        unexpected: u64,
        /// The first errors, in words.
        findings: Vec<String>,
    },
    /// The cluster could not be read.
    Undone {
        /// The reason.
        error: String,
    },
}

impl Verify {
    /// Describes the damage. `None` if none was found.
    pub(crate) fn damage(&self) -> Option<String> {
        match self {
            Self::Done { lost, applied_twice, unexpected, findings, .. }
                if lost + applied_twice + unexpected > 0 =>
            {
                let found = findings.first().map_or("", String::as_str);
                Some(format!(
                    "{lost} acknowledged writes lost, {applied_twice} applied twice, {unexpected} \
                     other errors. {found}"
                ))
            }
            Self::Done { .. } | Self::Undone { .. } => None,
        }
    }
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
        let (report, log) = (create("json")?, create("log")?);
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
        if let Some(config) = &self.config {
            add("--config", config.clone().into_os_string());
        }
        let live = self.gaps_from.map(|_| (LIVE_GAPS.to_owned(), "1".to_owned()));
        let (program, env) = (self.client.clone(), live.into_iter().collect());
        let (stdout, stderr) = (Stdio::from(report), Stdio::from(log));
        let launch = Launch { program, args, env, stdout, stderr };
        let child = spawner.spawn(launch).await;
        let child = child.with_context(|| format!("could not start {}", self.client.display()))?;
        Ok(Bench { child, status: None })
    }
}

/// A bench with this variable writes its gaps to its log while it runs.
const LIVE_GAPS: &str = "RAFT_BENCH_LIVE_GAPS";

/// The duration of a load without a limit. In practice the run ends it.
const WITHOUT_END: Duration = Duration::from_hours(365 * 24);

impl Bench {
    /// Asks the bench to start no more writes, to read all keys back, and to report.
    pub(crate) fn finish(&mut self) {
        // The child keeps its pid until it has been waited for. So the signal reaches no other
        // process.
        let pid = self.child.id().and_then(|pid| i32::try_from(pid).ok());
        if let Some(pid) = pid
            && let Err(error) = kill(Pid::from_raw(pid), Signal::SIGINT)
        {
            tracing::error!(%error, "could not end the bench");
        }
    }

    /// Whether the bench has exited.
    pub(crate) fn has_ended(&mut self) -> bool {
        if self.status.is_none() {
            self.status = self.child.try_wait().ok().flatten();
        }
        self.status.is_some()
    }

    /// Describes how the bench has exited: the signal that killed it, or its exit code and its last
    /// message. `None` if it has not exited.
    pub(crate) fn why_ended(&self, files: &Path) -> Option<String> {
        self.status.map(|status| exit_text(status, &last_message(files)))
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
    pub(crate) fn result(&self, files: &Path) -> Result<BenchResult, Failure> {
        let report = fs::read_to_string(files.with_extension("json")).unwrap_or_default();
        serde_json::from_str(&report).map_err(|error| {
            let ended = self.why_ended(files);
            let ended = ended.unwrap_or_else(|| "the load client did not exit".to_owned());
            let what = format!("there is no report of the load ({error}): {ended}");
            Failure::new(Verdict::Inconclusive, what)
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

/// The last message in the log of a bench. If the log has lines of JSON, this is the text of the
/// last line with a message. Progress lines have none.
fn last_message(files: &Path) -> String {
    #[derive(Deserialize)]
    struct LogLine {
        message: Option<String>,
    }
    let log = fs::read_to_string(files.with_extension("log")).unwrap_or_default();
    let lines = log.lines().rev().filter(|line| !line.trim().is_empty());
    let mut messages = lines.filter_map(|line| match serde_json::from_str::<LogLine>(line) {
        Ok(line) => line.message,
        Err(_text) => Some(line.to_owned()),
    });
    messages.next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt as _;

    use super::*;

    #[test]
    fn the_last_word_is_why_and_not_how_far() {
        let dir = tempfile::tempdir().unwrap();
        let files = dir.path().join("lists");
        let word = |log: &str| {
            fs::write(files.with_extension("log"), log).unwrap();
            last_message(&files)
        };
        assert_eq!(word(""), "");
        assert_eq!(word("error: no such option\n\n"), "error: no such option");
        let why = "{\"level\":\"error\",\"message\":\"the disk is full\"}\n";
        assert_eq!(
            word(&format!("{why}{{\"level\":\"progress\",\"ok\":7}}\n")),
            "the disk is full"
        );
        assert_eq!(word("{\"level\":\"progress\",\"ok\":7}\n"), "", "no message");
    }

    #[test]
    fn the_signal_that_killed_a_client_is_named() {
        let told = |status, message| exit_text(ExitStatus::from_raw(status), message);
        assert_eq!(told(9, ""), "the load client was killed by SIGKILL");
        assert_eq!(told(9, "warming up"), "the load client was killed by SIGKILL");
        let full = "the load client exited with exit code 1: the disk is full";
        assert_eq!(told(1 << 8, "the disk is full"), full);
        let silent = "the load client exited with exit code 2, without a message";
        assert_eq!(told(2 << 8, ""), silent);
    }
}
