//! `chaos-ctl doctor` checks whether this machine can run clusters and inject faults.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use clap::Args;
use raft_config::ClusterSpec;
use raft_console::command_line::JsonFlag;
use raft_console::files::write_whole;
use serde::Serialize;
use tempfile::TempDir;

use super::cluster_args::ClusterArgs;
use crate::control::private_socket::{PrivateListener, connect};
use crate::events::{HumanMicros, micros};
use crate::exit::{Failure, ProgramExit};
use crate::faults::capabilities::faketime;
use crate::faults::machine::MachineLimits;
use crate::output::{Output, TextWidth};
use crate::process::binaries;
use crate::process::procfs;
use crate::process::run_dir::RunDir;
use crate::supervisor::cluster::{check_ports, find_binary};

/// Check whether clusters can run on this machine
///
/// The exit code is 8 if they cannot.
#[derive(Debug, Args)]
pub(super) struct DoctorArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    json: JsonFlag,
}

/// The result of one check.
#[derive(Debug, Serialize)]
struct Finding {
    about: &'static str,
    verdict: CheckStatus,
    text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum CheckStatus {
    /// No problem was found.
    Good,
    /// Clusters can run, but some features are unavailable or some results are misleading.
    Less,
    /// Clusters cannot run.
    Bad,
}

use CheckStatus::{Bad, Good, Less};

impl DoctorArgs {
    pub(super) async fn run(&self) -> Result<ProgramExit, Failure> {
        let located = ClusterSpec::locate(self.cluster.config.as_deref()).ok().flatten();
        let named = self.cluster.config.is_some() || self.cluster.offset.port_offset.is_some();
        let config = (named || located.is_some()).then(|| self.cluster.preview()).transpose()?;
        let findings = run_checks(config.as_ref()).await;
        let mut output = Output::stdout();
        if self.json.is_set() {
            let text = serde_json::to_string_pretty(&findings).map_err(anyhow::Error::from)?;
            output.line(&text);
        } else {
            output.line(&render(&findings, TextWidth::of_stdout()));
        }
        let bad = findings.iter().any(|finding| finding.verdict == Bad);
        Ok(if bad { ProgramExit::Degraded } else { ProgramExit::Done })
    }
}

fn render(findings: &[Finding], width: TextWidth) -> String {
    let lines = findings.iter().map(|finding| {
        let mark = match finding.verdict {
            Good => "ok",
            Less => "warn",
            Bad => "fail",
        };
        width.fold(&format!("{mark:<5} {:<12} {}", finding.about, finding.text), 19)
    });
    lines.collect::<Vec<_>>().join("\n")
}

async fn run_checks(config: Option<&ClusterSpec>) -> Vec<Finding> {
    let found = |about, (verdict, text)| Finding { about, verdict, text };
    let dir = match config {
        Some(config) => RunDir::for_cluster(config).dir().to_owned(),
        None => std::env::current_dir().unwrap_or_default().join(".raft"),
    };
    vec![
        found("programs", check_binaries(config)),
        found("ports", ports(config)),
        found("open files", open_files()),
        found("cores", cores()),
        found("disk", disk(&dir).await),
        found("clocks", clocks()),
        found("seccomp", seccomp(&dir)),
    ]
}

fn check_binaries(config: Option<&ClusterSpec>) -> (CheckStatus, String) {
    let find = |name: &str| match config {
        Some(config) => find_binary(Path::new(name), config).ok(),
        None => binaries::find(Path::new(name), binaries::exe_dir()),
    };
    let missing: Vec<&str> =
        ["raft-server", "raft-client"].into_iter().filter(|name| find(name).is_none()).collect();
    match (missing.as_slice(), find("raft-server")) {
        ([], Some(server)) => (Good, format!("raft-server and raft-client, {}", server.display())),
        (missing, _) => {
            let names = missing.join(" and ");
            (Bad, format!("{names} not found: build with `cargo build --release`"))
        }
    }
}

fn ports(config: Option<&ClusterSpec>) -> (CheckStatus, String) {
    let Some(config) = config else {
        return (Good, "no cluster.yaml here; `up` chooses free ports".to_owned());
    };
    if RunDir::for_cluster(config).supervisor().is_some() {
        return (Good, format!("in use by cluster {}, which is running", config.name));
    }
    match check_ports(&config.nodes, "change cluster.base_port") {
        Ok(()) => (
            Good,
            format!("all {} ports of cluster {} are free", 3 * config.nodes.len(), config.name),
        ),
        Err(failure) => (Bad, failure.error),
    }
}

fn open_files() -> (CheckStatus, String) {
    const ENOUGH: u64 = 1024;
    let pid = i32::try_from(std::process::id()).unwrap_or_default();
    match procfs::file_limit(pid) {
        Some((soft, hard)) if soft < ENOUGH => (
            Bad,
            format!(
                "{soft} per process, but {ENOUGH} are needed: `ulimit -n {}`",
                hard.min(65_536)
            ),
        ),
        Some((soft, hard)) => (Good, format!("{soft} per process, up to {hard}")),
        None => (Bad, procfs::NOT_MOUNTED.to_owned()),
    }
}

fn cores() -> (CheckStatus, String) {
    match std::thread::available_parallelism().map(usize::from) {
        Ok(1) => (Less, "1: servers and clients share it, which inflates latencies".to_owned()),
        Ok(count) => (Good, count.to_string()),
        Err(error) => (Less, format!("unknown: {error}")),
    }
}

async fn disk(dir: &Path) -> (CheckStatus, String) {
    let Some(existing) = dir.ancestors().find(|dir| dir.is_dir()) else {
        return (Bad, format!("{} cannot be accessed", dir.display()));
    };
    let kind = file_system(existing).unwrap_or_else(|| "unknown".to_owned());
    let location = existing.display();
    match try_directory(existing).await {
        Err(error) => (Bad, format!("{location} ({kind}) {error:#}")),
        Ok(_) if ["tmpfs", "ramfs"].contains(&kind.as_str()) => (
            Less,
            format!(
                "{location} is {kind}, in memory: its data does not survive a power loss, and \
                 measurements exclude disk latency"
            ),
        ),
        Ok(time) => (
            Good,
            format!("{location} is {kind}; an fsync takes {}", HumanMicros(micros(time)).precise()),
        ),
    }
}

/// Tries the file operations that the supervisor and the nodes need. Returns the fsync latency.
async fn try_directory(dir: &Path) -> anyhow::Result<Duration> {
    let dir = TempDir::with_prefix_in(".chaos-ctl-doctor-", dir).context("is not writable")?;
    let path = dir.path().join("file");
    let mut file = File::create_new(&path).context("is not writable")?;
    let time = fsync_latency(&mut file).context("cannot write and fsync a file")?;
    file.try_lock().context("cannot lock a file")?;
    drop(file);
    write_whole(&path, b"new").context("cannot replace a file")?;
    File::open(&dir).and_then(|dir| dir.sync_all()).context("cannot fsync a directory")?;

    let socket = RunDir::at(dir.path()).socket();
    let _listener = PrivateListener::bind(&socket).context("cannot hold a control socket")?;
    connect(&socket).await.context("cannot hold a control socket")?;
    Ok(time)
}

/// The median latency of several small writes, each followed by an fsync.
fn fsync_latency(file: &mut File) -> io::Result<Duration> {
    const WRITES: usize = 21;
    let mut times = Vec::with_capacity(WRITES);
    for _ in 0..WRITES {
        let started_at = Instant::now();
        file.write_all(&[0; 512])?;
        file.sync_data()?;
        times.push(started_at.elapsed());
    }
    times.sort_unstable();
    Ok(times[WRITES / 2])
}

/// The type of the file system that contains a directory.
fn file_system(dir: &Path) -> Option<String> {
    let dir = fs::canonicalize(dir).ok()?;
    let mounts = procfs::read("/proc/self/mounts")?;
    let mounts = mounts.lines().filter_map(|line| {
        let mut fields = line.split(' ').skip(1);
        // The kernel escapes a space in a path as `\040`.
        let location = PathBuf::from(fields.next()?.replace("\\040", " "));
        let kind = fields.next()?;
        dir.starts_with(&location).then_some((location, kind))
    });
    // A later mount hides an earlier one at the same mount point.
    mounts
        .max_by_key(|(location, _)| location.components().count())
        .map(|(_, kind)| kind.to_owned())
}

fn clocks() -> (CheckStatus, String) {
    match faketime() {
        Some(file) => (Good, file.display().to_string()),
        None => (Less, "libfaketime is not installed; needed for clock faults".to_owned()),
    }
}

fn seccomp(dir: &Path) -> (CheckStatus, String) {
    match MachineLimits::for_launcher(dir).map(|limits| limits.lines()) {
        Ok(lines) if lines.is_empty() => {
            (Good, "link and disk faults also work with --system".to_owned())
        }
        Ok(lines) => (Less, format!("with --system, {}", lines.join("; "))),
        Err(failure) => (Less, failure.error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::expect_view;

    #[test]
    fn the_findings_fit_the_terminal() {
        let finding =
            |about, verdict, text: &str| Finding { about, verdict, text: text.to_owned() };
        let findings = [
            finding("programs", Good, "raft-server and raft-client, /usr/local/bin/raft-server"),
            finding(
                "ports",
                Bad,
                "n1's client address 127.0.0.1:7101 is used by process 4219 (raft-server)",
            ),
            finding("cores", Less, "1: servers and clients share it, which inflates latencies"),
            finding(
                "disk",
                Less,
                "/tmp is tmpfs, in memory: its data does not survive a power loss, and \
                 measurements exclude disk latency",
            ),
            finding("open files", Good, "1024 per process, up to 65536"),
        ];
        expect_view("doctor.txt", |width| render(&findings, width));
    }

    #[test]
    fn file_system_is_of_the_deepest_mount() {
        assert_eq!(file_system(Path::new("/proc/self")).as_deref(), Some("proc"));
        assert!(file_system(Path::new("/nowhere")).is_none());
    }

    #[tokio::test]
    async fn trying_a_directory_leaves_nothing() {
        let dir = tempfile::tempdir().unwrap();
        try_directory(dir.path()).await.unwrap();
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
        try_directory(Path::new("/proc")).await.unwrap_err();
    }
}
