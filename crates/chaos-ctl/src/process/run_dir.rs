//! The run directory of a cluster, `.raft/<cluster>/`. It contains the lock, the state file with
//! the running processes, and the event log.

use std::fs::{self, OpenOptions};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use chaos_files::foreign::ForeignCluster;
use nix::sys::statvfs::statvfs;
use raft_config::{ClusterSpec, discovery};
use serde::{Deserialize, Serialize};

use super::lock::Lock;
use super::ownership::claim;
use super::procfs::ProcessIdentity;
use crate::exit::{Failure, ProgramExit};

/// The run directory of one cluster.
#[derive(Clone, Debug)]
pub(crate) struct RunDir {
    dir: PathBuf,
}

impl RunDir {
    /// The run directory of a cluster.
    pub(crate) fn for_cluster(config: &ClusterSpec) -> Self {
        Self { dir: discovery::home(config) }
    }

    /// The run directory at this path.
    pub(crate) fn at(dir: &Path) -> Self {
        Self { dir: dir.to_owned() }
    }

    /// The path of the run directory.
    pub(crate) fn dir(&self) -> &Path {
        &self.dir
    }

    /// The path of the event log, with one JSON object per line.
    pub(crate) fn events(&self) -> PathBuf {
        self.dir.join("events.jsonl")
    }

    /// The path to a detached supervisor's output.
    pub(crate) fn supervisor_log(&self) -> PathBuf {
        self.dir.join("runner.log")
    }

    /// The path to the supervisor's control socket.
    pub(crate) fn socket(&self) -> PathBuf {
        self.dir.join("control.sock")
    }

    /// The path to the socket on which load generators report progress.
    pub(crate) fn load_socket(&self) -> PathBuf {
        self.dir.join(chaos_files::progress::SOCKET)
    }

    /// Claims the directory, and locks the cluster until the lock is dropped or this process exits.
    /// Nothing may be written to the directory before this has succeeded.
    pub(crate) fn lock(&self) -> Result<Lock, Failure> {
        // The state file stores paths as JSON strings.
        if self.dir.to_str().is_none() {
            let message = format!("the path {} is not valid UTF-8", self.dir.display());
            return Err(Failure::usage(message));
        }
        claim(&self.dir)?;
        let path = self.dir.join("lock");
        let file = OpenOptions::new().create(true).truncate(false).write(true).open(&path);
        let lock = file.and_then(Lock::take).map_err(|error| match error.kind() {
            io::ErrorKind::WouldBlock => already_locked_error(&path),
            _ => Failure::usage(format!("could not lock {}: {error}", path.display())),
        })?;
        let mut file = lock.file();
        let written = file.set_len(0).and_then(|()| writeln!(file, "{}", std::process::id()));
        written.with_context(|| format!("could not write {}", path.display()))?;
        Ok(lock)
    }

    /// Reads the supervisor's state file. Returns `None` if it is missing or unreadable.
    pub(crate) fn state(&self) -> Option<RunState> {
        serde_json::from_str(&fs::read_to_string(self.state_path()).ok()?).ok()
    }

    /// How to reach the cluster, if it was last started for a third-party system.
    pub(crate) fn foreign(&self) -> Result<Option<ForeignCluster>, Failure> {
        ForeignCluster::read(&self.dir).map_err(|error| Failure::usage(error.to_string()))
    }

    /// The supervisor of this cluster, if it is running.
    pub(crate) fn supervisor(&self) -> Option<ProcessIdentity> {
        self.state().map(|state| state.supervisor).filter(ProcessIdentity::is_alive)
    }

    /// Writes the state file atomically: a reader sees either the old or the new content.
    pub(crate) fn write_state(&self, state: &RunState) -> io::Result<()> {
        raft_console::files::write_whole(
            &self.state_path(),
            serde_json::to_string_pretty(state)?.as_bytes(),
        )
    }

    /// Removes the state file once all processes have exited.
    pub(crate) fn clear_state(&self) -> io::Result<()> {
        match fs::remove_file(self.state_path()) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    fn state_path(&self) -> PathBuf {
        self.dir.join("state.json")
    }
}

fn already_locked_error(path: &Path) -> Failure {
    let owner = match fs::read_to_string(path) {
        Ok(pid) if !pid.trim().is_empty() => format!("process {}", pid.trim()),
        _ => "another process".to_owned(),
    };
    Failure::usage(format!(
        "{owner} is already running this cluster ({} is locked)",
        path.display()
    ))
    .hint("`chaos-ctl status` shows it, `chaos-ctl down` stops it")
}

/// The state file, which lists the supervisor and node processes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct RunState {
    /// The supervisor process.
    #[serde(rename = "runner")]
    pub(crate) supervisor: ProcessIdentity,
    /// Whether the cluster has become ready at least once.
    pub(crate) ready: bool,
    /// The leader and its term when the cluster became ready.
    #[serde(default)]
    pub(crate) first_leader: Option<(u64, u64)>,
    /// Per-node problems at the time the cluster became ready.
    #[serde(default)]
    pub(crate) problems: Vec<String>,
    /// Whether the random faults are guaranteed to kill a leader. Set only while more are to come.
    #[serde(default)]
    pub(crate) will_kill_leader: Option<bool>,
    /// The cluster file.
    pub(crate) config: PathBuf,
    /// The nodes with a running process.
    pub(crate) nodes: Vec<NodeProcess>,
}

/// A node's entry in the state file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct NodeProcess {
    /// The node ID.
    pub(crate) id: u64,
    /// The node's process.
    pub(crate) process: ProcessIdentity,
}

/// Fails if the disk that holds `dir` is full, in which case nodes are not to blame for failing.
pub(crate) fn check_space(dir: &Path) -> Result<(), Failure> {
    // A full disk may have regained a little space if a node removed a partial file.
    const FREE_BYTES_MIN: u64 = 1 << 20;
    let is_full = statvfs(dir)
        .is_ok_and(|disk| disk.blocks_available() * disk.fragment_size() < FREE_BYTES_MIN);
    if is_full {
        return Err(Failure::new(
            ProgramExit::Internal,
            format!("the disk of {} is full", dir.display()),
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_of_its_descriptor_does_not_prolong_a_lock() {
        let dir = tempfile::tempdir().unwrap();
        let run_dir = RunDir::at(dir.path());
        let lock = run_dir.lock().unwrap();
        let _inherited = lock.file().try_clone().unwrap();
        drop(lock);
        run_dir.lock().unwrap();
    }
}
