//! Finds the cluster that a command targets by default.
//!
//! `chaos-ctl up` and `raft-server --dev` can generate a cluster, with its file in `.raft/NAME/`.
//! While that cluster is running, all commands in the same working directory target it. The cluster
//! defined by the default `cluster.yaml` takes precedence if `chaos-ctl` is running it too.

pub mod ports;

use std::path::{Path, PathBuf};
use std::{fs, io};

use raft_console::process_stat::ProcessStat;
use serde::Deserialize;

use crate::{ClusterSpec, ConfigError, path_from_env};

/// The header of a cluster file written by `chaos-ctl up`.
pub const MADE: &str = "# Written by `chaos-ctl up`";

/// The header of a cluster file written by `raft-server --dev`.
pub const MADE_BY_DEV: &str = "# Written by `raft-server --dev`";

/// The empty file with which `chaos-ctl` marks its directories.
pub const MARKER_FILE: &str = ".created-by-chaos-ctl";

/// The clusters that a command may refer to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Discovered {
    /// There is no file, and no generated cluster is running here.
    Nothing,
    /// The command refers to this cluster.
    One(Box<ClusterSpec>),
    /// Several generated clusters are running here, and the default file's cluster is not.
    Several(Vec<ClusterSpec>),
}

/// Finds the cluster.
///
/// In order of precedence: the file given here or in `RAFT_CONFIG`, the default file if `chaos-ctl`
/// is running its cluster, a running generated cluster, and finally the default file.
pub fn find(explicit: Option<&Path>) -> Result<Discovered, ConfigError> {
    let is_explicit = explicit.is_some() || path_from_env().is_some();
    let located = ClusterSpec::locate(explicit)?;
    let located = located.map(|path| ClusterSpec::load(&path)).transpose()?;
    let raft_dir = std::path::absolute(".raft").ok();
    Ok(select_cluster(located, is_explicit, raft_dir.as_deref()))
}

/// Selects the cluster. `raft_dir` is the directory in which `chaos-ctl up` creates clusters here.
fn select_cluster(
    located: Option<ClusterSpec>,
    is_explicit: bool,
    raft_dir: Option<&Path>,
) -> Discovered {
    let located = match located {
        Some(config) if is_explicit || is_run(&config) => return Discovered::One(Box::new(config)),
        located => located,
    };
    let sibling_dir = located.as_ref().and_then(|config| Some(home(config).parent()?.to_owned()));
    let mut generated = running_generated_clusters(
        sibling_dir.into_iter().chain(raft_dir.map(Path::to_owned)).collect(),
    );
    match (generated.len(), located) {
        (0, Some(config)) => Discovered::One(Box::new(config)),
        (0, None) => Discovered::Nothing,
        (1, _) => Discovered::One(Box::new(generated.remove(0))),
        _ => Discovered::Several(generated),
    }
}

/// Returns the directory in which `chaos-ctl` stores the files of a cluster.
///
/// This is `.raft/NAME` next to the cluster file. If the logs are in `DIR/logs`, it is `DIR`
/// instead, provided that `DIR` is in a `.raft` directory or `chaos-ctl` has marked it.
pub fn home(config: &ClusterSpec) -> PathBuf {
    let logs = &config.runner.logs_dir;
    if let Some(dir) = logs.parent()
        && logs.ends_with("logs")
        && (is_in_raft_dir(dir) || is_marked(dir))
    {
        return dir.to_owned();
    }
    config.base_dir().join(".raft").join(&config.name)
}

/// Whether this is a direct subdirectory of a `.raft` directory.
pub fn is_in_raft_dir(dir: &Path) -> bool {
    dir.parent().is_some_and(|parent| parent.ends_with(".raft"))
}

/// Whether `chaos-ctl` has marked this directory as its own.
pub fn is_marked(dir: &Path) -> bool {
    fs::symlink_metadata(dir.join(MARKER_FILE)).is_ok_and(|found| found.is_file())
}

/// Returns the running generated clusters in these directories.
fn running_generated_clusters(mut dirs: Vec<PathBuf>) -> Vec<ClusterSpec> {
    dirs.dedup();
    let entries = dirs.iter().filter_map(|dir| fs::read_dir(dir).ok()).flatten().flatten();
    let files = entries.map(|entry| entry.path().join("cluster.yaml"));
    let mut files: Vec<PathBuf> =
        files.filter(|file| has_marker(file, &[MADE, MADE_BY_DEV])).collect();
    files.sort();
    files.dedup();
    let configs = files.iter().filter_map(|file| ClusterSpec::load(file).ok());
    configs.filter(is_run).collect()
}

/// Whether this file was written by `chaos-ctl up`.
pub fn is_made(file: &Path) -> bool {
    has_marker(file, &[MADE])
}

fn has_marker(file: &Path, markers: &[&str]) -> bool {
    fs::read(file)
        .is_ok_and(|text| markers.iter().any(|marker| text.starts_with(marker.as_bytes())))
}

/// The relevant fields of a `chaos-ctl` state file.
#[derive(Deserialize)]
struct RunState {
    runner: RunnerProcess,
    #[serde(default)]
    will_kill_leader: Option<bool>,
}

#[derive(Deserialize, PartialEq)]
struct RunnerProcess {
    pid: u32,
    /// The process start time, in clock ticks since boot.
    start_ticks: u64,
    /// The kernel's random boot ID.
    boot: String,
}

/// Whether `chaos-ctl` or `raft-server --dev` is running this cluster.
pub fn is_run(config: &ClusterSpec) -> bool {
    live_run_state(&home(config)).is_some()
}

/// Whether the random faults of `chaos-ctl` are guaranteed to kill
/// a leader of the cluster with this [`home`]. `None` if no random faults remain.
pub fn will_kill_leader(home: &Path) -> Option<bool> {
    live_run_state(home)?.will_kill_leader
}

/// Reads `state.json`. Returns `None` if the process that wrote it is no longer running.
fn live_run_state(home: &Path) -> Option<RunState> {
    let state = fs::read_to_string(home.join("state.json")).ok();
    // The YAML parser also accepts JSON.
    let state: Option<RunState> = state.and_then(|text| serde_yaml::from_str(&text).ok());
    state.filter(|RunState { runner, .. }| {
        RunnerProcess::from_pid(runner.pid).as_ref() == Some(runner)
    })
}

/// Records that this process runs the cluster, for [`is_run`].
pub fn record_run(config: &ClusterSpec) -> io::Result<()> {
    // Without /proc, no other process could check the record.
    let Some(RunnerProcess { pid, start_ticks, boot }) =
        RunnerProcess::from_pid(std::process::id())
    else {
        return Ok(());
    };
    let runner = format!(r#"{{"pid": {pid}, "start_ticks": {start_ticks}, "boot": "{boot}"}}"#);
    let state = format!("{{\"runner\": {runner}}}\n");
    raft_console::files::write_whole(&home(config).join("state.json"), state.as_bytes())
}

impl RunnerProcess {
    /// The process with this ID, if it is alive.
    fn from_pid(pid: u32) -> Option<Self> {
        let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
        let start_ticks = ProcessStat::of(pid).filter(ProcessStat::is_alive)?.start_ticks;
        Some(Self { pid, start_ticks, boot: boot.trim().to_owned() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes a cluster file into this directory, with `marker` as its first line.
    fn write(dir: &Path, name: &str, marker: &str) -> ClusterSpec {
        fs::create_dir_all(dir).unwrap();
        let file = dir.join("cluster.yaml");
        let yaml = format!(
            "{marker}\ncluster: {{name: {name}}}\nnodes: [{{id: 1}}]\nrunner: {{logs: {{dir: logs}}}}\n"
        );
        fs::write(&file, yaml).unwrap();
        ClusterSpec::load(&file).unwrap()
    }

    #[test]
    fn the_parent_of_the_logs_is_the_home_only_if_it_is_ours() {
        let dir = tempfile::tempdir().unwrap();
        let project = write(dir.path(), "shop", MADE);
        assert_eq!(home(&project), dir.path().join(".raft/shop"));
        fs::write(dir.path().join(MARKER_FILE), "").unwrap();
        assert_eq!(home(&project), dir.path());

        let generated = dir.path().join(".raft/other");
        assert_eq!(home(&write(&generated, "shop", MADE)), generated);
    }

    #[test]
    fn the_cluster_that_runs_is_found() {
        let dir = tempfile::tempdir().unwrap();
        let project = dir.path().join("project");
        let raft_dir = project.join(".raft");
        let usual = write(&project, "usual", "# by hand");
        let find = |located: Option<&ClusterSpec>, is_explicit| {
            select_cluster(located.cloned(), is_explicit, Some(&raft_dir))
        };
        assert_eq!(find(None, false), Discovered::Nothing);
        let one = write(&raft_dir.join("one"), "one", MADE);
        let other = write(&raft_dir.join("other"), "other", MADE_BY_DEV);
        assert_eq!(find(None, false), Discovered::Nothing, "neither is running");
        assert_eq!(find(Some(&usual), false), Discovered::One(Box::new(usual.clone())));
        record_run(&one).unwrap();
        assert_eq!(find(None, false), Discovered::One(Box::new(one.clone())));
        assert_eq!(find(Some(&usual), false), Discovered::One(Box::new(one.clone())));
        assert_eq!(
            find(Some(&usual), true),
            Discovered::One(Box::new(usual.clone())),
            "it was specified"
        );
        record_run(&other).unwrap();
        assert_eq!(find(Some(&usual), false), Discovered::Several(vec![one, other]));
        fs::create_dir(home(&usual)).unwrap();
        record_run(&usual).unwrap();
        assert_eq!(find(Some(&usual), false), Discovered::One(Box::new(usual)));
    }
}
