//! The run directory of a cluster, `.raft/<cluster>/`. It contains the lock, the state file with
//! the running processes, and the event log.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, Read as _, Seek as _, Write as _};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use nix::sys::statvfs::statvfs;
use raft_api::cluster::ClusterSpec;
use serde::{Deserialize, Serialize};

use super::procfs::ProcessIdentity;
use crate::exit::{Failure, ProgramExit};

/// The run directory of one cluster.
#[derive(Clone, Debug)]
pub(crate) struct RunDir {
    dir: PathBuf,
}

impl RunDir {
    /// A cluster's run directory, derived from its log directory: `.raft/demo` for
    /// `.raft/demo/logs`.
    pub(crate) fn for_cluster(config: &ClusterSpec) -> Self {
        let logs = &config.runner.logs_dir;
        let is_named_logs = logs.file_name().is_some_and(|name| name == "logs");
        match logs.parent() {
            Some(parent) if is_named_logs => Self::at(parent),
            _ => Self::at(logs),
        }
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

    /// Locks the cluster until the lock is dropped or this process exits.
    pub(crate) fn lock(&self) -> Result<Lock, Failure> {
        // The state file stores paths as JSON strings.
        if self.dir.to_str().is_none() {
            let message = format!("the path {} is not valid UTF-8", self.dir.display());
            return Err(Failure::usage(message));
        }
        let path = self.dir.join("lock");
        let mut file = self.open_lock(&path).map_err(|error| {
            Failure::usage(format!("could not open {}: {error}", path.display()))
        })?;
        match file.try_lock() {
            Ok(()) => (),
            Err(TryLockError::WouldBlock) => return Err(already_locked_error(&mut file, &path)),
            Err(TryLockError::Error(error)) => {
                return Err(Failure::usage(format!("could not lock {}: {error}", path.display())));
            }
        }
        let written = file.set_len(0).and_then(|()| writeln!(file, "{}", std::process::id()));
        written.with_context(|| format!("could not write {}", path.display()))?;
        Ok(Lock(file))
    }

    fn open_lock(&self, path: &Path) -> io::Result<File> {
        fs::create_dir_all(&self.dir)?;
        OpenOptions::new().create(true).truncate(false).read(true).write(true).open(path)
    }

    /// Reads the supervisor's state file. Returns `None` if it is missing or unreadable.
    pub(crate) fn state(&self) -> Option<RunState> {
        serde_json::from_str(&fs::read_to_string(self.state_path()).ok()?).ok()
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

fn already_locked_error(file: &mut File, path: &Path) -> Failure {
    let mut pid = String::new();
    let read = file.rewind().and_then(|()| file.read_to_string(&mut pid));
    let owner = match read {
        Ok(_) if !pid.trim().is_empty() => format!("process {}", pid.trim()),
        _ => "another process".to_owned(),
    };
    Failure::usage(format!(
        "{owner} is already running this cluster ({} is locked)",
        path.display()
    ))
    .hint("`chaos-ctl status` shows it, `chaos-ctl down` stops it")
}

/// Prevents other processes from running the same cluster. The kernel releases the lock however the
/// process exits.
#[derive(Debug)]
pub(crate) struct Lock(File);

impl Drop for Lock {
    /// Closing the file is not enough: a child that another thread is spawning holds a copy of the
    /// descriptor until it calls `exec`, and the lock would last as long.
    fn drop(&mut self) {
        self.0.unlock().unwrap_or(());
    }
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
        let _inherited = lock.0.try_clone().unwrap();
        drop(lock);
        run_dir.lock().unwrap();
    }
}
