//! Finds the cluster that a command without options refers to.
//!
//! `chaos-ctl up` and `raft-server --dev` can create a cluster of their own, with a file in
//! `.raft/NAME/`. While this cluster runs, all programs in the same working directory refer to it,
//! unless `chaos-ctl` runs the cluster of the usual file as well.

#[doc(hidden)]
pub mod ports;

use std::path::{Path, PathBuf};
use std::{fs, io};

use serde::Deserialize;

use crate::cluster::{ClusterSpec, ConfigError, named_in_environment};

/// The beginning of a cluster file that `chaos-ctl up` has written.
pub const MADE: &str = "# Written by `chaos-ctl up`";

/// The beginning of a cluster file that `raft-server --dev` has written. It is internal to the project.
#[doc(hidden)]
pub const MADE_BY_DEV: &str = "# Written by `raft-server --dev`";

/// The clusters that a command may refer to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Discovered {
    /// There is no file, and no created cluster runs here.
    Nothing,
    /// The command refers to this cluster.
    One(Box<ClusterSpec>),
    /// Several created clusters run here, and the cluster of the usual file does not run.
    Several(Vec<ClusterSpec>),
}

/// Finds the cluster. The order of priority is: the file that is given here or in `RAFT_CONFIG`,
/// the usual file if `chaos-ctl` runs its cluster, a running cluster that a program has
/// created, and the usual file in any other case.
pub fn find(explicit: Option<&Path>) -> Result<Discovered, ConfigError> {
    let is_named = explicit.is_some() || named_in_environment().is_some();
    let located = ClusterSpec::locate(explicit)?;
    let located = located.map(|path| ClusterSpec::load(&path)).transpose()?;
    let raft = std::path::absolute(".raft").ok();
    Ok(choose(located, is_named, raft.as_deref()))
}

/// Selects the cluster. `raft` is the directory in which `chaos-ctl up` creates clusters here.
fn choose(located: Option<ClusterSpec>, is_named: bool, raft: Option<&Path>) -> Discovered {
    let located = match located {
        Some(config) if is_named || is_run(&config) => return Discovered::One(Box::new(config)),
        located => located,
    };
    let beside = located.as_ref().and_then(|config| Some(home(config).parent()?.to_owned()));
    let mut made =
        running_created_clusters(beside.into_iter().chain(raft.map(Path::to_owned)).collect());
    match (made.len(), located) {
        (0, Some(config)) => Discovered::One(Box::new(config)),
        (0, None) => Discovered::Nothing,
        (1, _) => Discovered::One(Box::new(made.remove(0))),
        _ => Discovered::Several(made),
    }
}

/// Returns the directory in which `chaos-ctl` stores the files of a cluster. If the logs are in
/// `.raft/demo/logs`, this is `.raft/demo`.
pub fn home(config: &ClusterSpec) -> PathBuf {
    let logs = &config.runner.logs_dir;
    match logs.parent() {
        Some(parent) if logs.file_name().is_some_and(|name| name == "logs") => parent.to_owned(),
        _ => logs.clone(),
    }
}

/// Returns the running clusters in these directories that a program has created.
fn running_created_clusters(mut dirs: Vec<PathBuf>) -> Vec<ClusterSpec> {
    dirs.dedup();
    let entries = dirs.iter().filter_map(|dir| fs::read_dir(dir).ok()).flatten().flatten();
    let files = entries.map(|entry| entry.path().join("cluster.yaml"));
    let mut files: Vec<PathBuf> =
        files.filter(|file| begins_with(file, &[MADE, MADE_BY_DEV])).collect();
    files.sort();
    files.dedup();
    let configs = files.iter().filter_map(|file| ClusterSpec::load(file).ok());
    configs.filter(is_run).collect()
}

/// Whether `chaos-ctl up` has written this file.
pub fn is_made(file: &Path) -> bool {
    begins_with(file, &[MADE])
}

fn begins_with(file: &Path, marks: &[&str]) -> bool {
    fs::read(file).is_ok_and(|text| marks.iter().any(|mark| text.starts_with(mark.as_bytes())))
}

/// The state file of a cluster that `chaos-ctl` runs. Only the fields that are needed here are
/// read.
#[derive(Deserialize)]
struct RunState {
    runner: RunnerProcess,
    #[serde(default)]
    will_kill_leader: Option<bool>,
}

#[derive(Deserialize, PartialEq)]
struct RunnerProcess {
    pid: u32,
    /// The start time of the process, in clock ticks since the machine started.
    start_ticks: u64,
    /// The random id that the kernel generated when the machine started.
    boot: String,
}

/// Whether `chaos-ctl` or `raft-server --dev` currently runs this cluster.
pub fn is_run(config: &ClusterSpec) -> bool {
    state_of_runner(&home(config)).is_some()
}

/// Internal to `raft-client bench`. Whether the random faults of `chaos-ctl` are sure to kill a
/// leader of the cluster with this [`home`]. `None` if no more random faults will come.
#[doc(hidden)]
pub fn will_kill_leader(home: &Path) -> Option<bool> {
    state_of_runner(home)?.will_kill_leader
}

/// The state file, if its runner is alive.
fn state_of_runner(home: &Path) -> Option<RunState> {
    let state = fs::read_to_string(home.join("state.json")).ok();
    // The parser for YAML also reads JSON.
    let state: Option<RunState> = state.and_then(|text| serde_yaml::from_str(&text).ok());
    state.filter(|RunState { runner, .. }| RunnerProcess::of(runner.pid).as_ref() == Some(runner))
}

/// Records that this process runs the cluster, for [`is_run`]. It is internal to the project.
#[doc(hidden)]
pub fn record_run(config: &ClusterSpec) -> io::Result<()> {
    // Without /proc, no other process could check the record.
    let Some(RunnerProcess { pid, start_ticks, boot }) = RunnerProcess::of(std::process::id())
    else {
        return Ok(());
    };
    let runner = format!(r#"{{"pid": {pid}, "start_ticks": {start_ticks}, "boot": "{boot}"}}"#);
    let state = format!("{{\"runner\": {runner}}}\n");
    raft_console::files::write_whole(&home(config).join("state.json"), state.as_bytes())
}

impl RunnerProcess {
    /// The process with this id, if it is alive.
    fn of(pid: u32) -> Option<Self> {
        let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
        // The kernel shortens the name of a program to 15 bytes, possibly within a character.
        let stat = fs::read(format!("/proc/{pid}/stat")).ok()?;
        let stat = String::from_utf8_lossy(&stat);
        let (_, after_name) = stat.rsplit_once(')')?;
        let mut fields = after_name.split_whitespace();
        let is_zombie_or_dead = matches!(fields.next()?, "Z" | "X");
        if is_zombie_or_dead {
            return None;
        }
        // `fields` continues with field 4 of proc_pid_stat(5), and the start time is field 22.
        let start_ticks = fields.nth(18)?.parse().ok()?;
        Some(Self { pid, start_ticks, boot: boot.trim().to_owned() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes a cluster file into this directory, with `mark` as its first line.
    fn write(dir: &Path, name: &str, mark: &str) -> ClusterSpec {
        fs::create_dir_all(dir).unwrap();
        let file = dir.join("cluster.yaml");
        let yaml = format!(
            "{mark}\ncluster: {{name: {name}}}\nnodes: [{{id: 1}}]\nrunner: {{logs: {{dir: logs}}}}\n"
        );
        fs::write(&file, yaml).unwrap();
        ClusterSpec::load(&file).unwrap()
    }

    #[test]
    fn the_cluster_that_runs_is_found() {
        let dir = tempfile::tempdir().unwrap();
        let project = dir.path().join("project");
        let raft = project.join(".raft");
        let usual = write(&project, "usual", "# by hand");
        let find = |located: Option<&ClusterSpec>, is_named| {
            choose(located.cloned(), is_named, Some(&raft))
        };
        assert_eq!(find(None, false), Discovered::Nothing);
        let one = write(&raft.join("one"), "one", MADE);
        let other = write(&raft.join("other"), "other", MADE_BY_DEV);
        assert_eq!(find(None, false), Discovered::Nothing, "none of them runs");
        assert_eq!(find(Some(&usual), false), Discovered::One(Box::new(usual.clone())));
        record_run(&one).unwrap();
        assert_eq!(find(None, false), Discovered::One(Box::new(one.clone())));
        assert_eq!(find(Some(&usual), false), Discovered::One(Box::new(one.clone())));
        assert_eq!(
            find(Some(&usual), true),
            Discovered::One(Box::new(usual.clone())),
            "it was named"
        );
        record_run(&other).unwrap();
        assert_eq!(find(Some(&usual), false), Discovered::Several(vec![one, other]));
        record_run(&usual).unwrap();
        assert_eq!(find(Some(&usual), false), Discovered::One(Box::new(usual)));
    }
}
