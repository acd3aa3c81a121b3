//! Proves which files belong to a cluster or a run, so that no other file is removed or
//! overwritten.
//!
//! Before `chaos-ctl` writes to a directory, it [claims](claim) it with a marker file. From then
//! on, the entries with the names below are its own. Any other entry is the user's, unless its
//! content proves otherwise, as a node's identity does. [`OwnedFiles`] is the result of a proof.

mod benchmarks;
mod node_data;

use std::fs::{self, File, FileType};
use std::io;
use std::os::unix::fs::FileTypeExt as _;
use std::path::{Path, PathBuf};

use chaos_files::foreign;
use chaos_report::CALM_DIR;
use raft_config::discovery::{MADE, MADE_BY_DEV, MARKER_FILE, is_in_raft_dir, is_marked};
use raft_console::files::is_partial;

pub(crate) use self::node_data::has_set_aside;
use super::lock::Lock;
use crate::exit::Failure;

/// The header of a run's cluster file.
pub(crate) const MADE_BY_RUN: &str = "# Written by `chaos-ctl run`";

/// The subdirectory with the unfinished runs of a search.
pub(crate) const JOBS_DIR: &str = ".jobs";

/// The subdirectory with the copies of a system file and its scripts.
pub(crate) const SYSTEM_FILES_DIR: &str = "system-files";

/// The files that `chaos-ctl` writes in a marked directory.
const FILES: [&str; 17] = [
    "certificate.json",
    "events.jsonl",
    "executed.yaml",
    "history.jsonl",
    "lock",
    "messages.jsonl",
    "page-load.json",
    "page-load.log",
    "report.html",
    "results.json",
    "runner.log",
    "scenario.yaml",
    "state.json",
    "states.jsonl",
    "store.jsonl",
    foreign::FILE_NAME,
    "system.yaml",
];

/// The subdirectories that `chaos-ctl` creates and removes as a whole.
const DIRS: [&str; 6] = [JOBS_DIR, SYSTEM_FILES_DIR, "clocks", "disks", "load", "refusals"];

const SOCKETS: [&str; 2] = ["control.sock", chaos_files::progress::SOCKET];

/// Marks `dir` as a directory of `chaos-ctl`, and creates it if necessary. Fails if writing there
/// could harm a file of the user.
pub(crate) fn claim(dir: &Path) -> Result<(), Failure> {
    if let Some(entry) = foreign_entry(dir)? {
        return Err(not_ours(&entry.path).hint("move it, or use another directory"));
    }
    if let Some(link) = misleading_link(dir)? {
        let message = format!("{} is a symbolic link, and chaos-ctl writes there", link.display());
        return Err(Failure::usage(message).hint("remove the link, or use another directory"));
    }
    if is_marked(dir) {
        return Ok(());
    }
    let marked = fs::create_dir_all(dir).and_then(|()| File::create_new(dir.join(MARKER_FILE)));
    match marked {
        // Another process may have been faster.
        Err(error) if !is_marked(dir) => {
            Err(Failure::usage(format!("could not create {}: {error}", dir.display())))
        }
        _ => Ok(()),
    }
}

/// Whether a cluster file with this header may be generated in `dir`. An earlier one is replaced,
/// and so are its nodes' data and certificates.
pub(crate) fn can_generate_cluster(dir: &Path, header: &str) -> Result<bool, Failure> {
    if foreign_entry(dir)?.is_some() {
        return Ok(false);
    }
    if has_header(dir, header) {
        return Ok(true);
    }
    let belongs_to_a_cluster =
        |entry: &Entry| is_node(&entry.name) || ["cluster.yaml", "certs"].contains(&&*entry.name);
    Ok(!entries(dir)?.iter().any(belongs_to_a_cluster))
}

/// Whether `chaos-ctl` has written to this directory, and may replace its own files there.
pub(crate) fn is_claimed(dir: &Path) -> bool {
    is_marked(dir) || predates_markers(dir)
}

/// Recognises a directory from version 0.1.5 or earlier, or one of `raft-server --dev`. A lock file
/// is not enough outside `.raft`, because those versions also wrote one to the user's directories.
fn predates_markers(dir: &Path) -> bool {
    let read = |name| fs::read_to_string(dir.join(name));
    let is_pid = |text: String| text.trim().bytes().all(|byte| byte.is_ascii_digit());
    let has_lock = read("lock").is_ok_and(is_pid);
    if is_below_raft_dir(dir) {
        let state = read("state.json").unwrap_or_default();
        let state: serde_json::Value = serde_json::from_str(&state).unwrap_or_default();
        return has_lock || state["runner"]["start_ticks"].is_u64();
    }
    let has_file = |name| dir.join(name).is_file();
    has_lock
        && has_file("scenario.yaml")
        && (has_header(dir, MADE_BY_RUN) || has_file("states.jsonl"))
}

fn is_below_raft_dir(dir: &Path) -> bool {
    // The path may end in `..`.
    let plain = if dir.file_name().is_some() { Ok(dir.to_owned()) } else { dir.canonicalize() };
    plain.and_then(std::path::absolute).is_ok_and(|dir| is_in_raft_dir(&dir))
}

/// An entry that prevents a claim. In `.raft`, nodes and benchmarks may have been there first.
/// Elsewhere, the directory must be empty.
fn foreign_entry(dir: &Path) -> Result<Option<Entry>, Failure> {
    // A concurrent claim writes the marker first, so look for it last.
    let mut entries = entries(dir)?.into_iter();
    if is_claimed(dir) {
        return Ok(None);
    }
    if is_below_raft_dir(dir) {
        return Ok(entries.find(|entry| is_reserved(&entry.name)));
    }
    Ok(entries.next())
}

/// A symbolic link through which a write could reach a file elsewhere.
fn misleading_link(dir: &Path) -> Result<Option<PathBuf>, Failure> {
    let mut written = entries(dir)?;
    written.retain(|entry| is_reserved(&entry.name) || ["logs", CALM_DIR].contains(&&*entry.name));
    let mut inner = Vec::new();
    for subdir in written.iter().filter(|entry| entry.kind.is_dir()) {
        match subdir.name.as_str() {
            "logs" => inner.extend(logs_in(&subdir.path)?),
            "clocks" | "load" | "refusals" => inner.extend(entries(&subdir.path)?),
            _ => (),
        }
    }
    let link = written.into_iter().chain(inner).find(|entry| entry.kind.is_symlink());
    Ok(link.map(|link| link.path))
}

/// Files that provably belong to a cluster or a run that is not running. It cannot start while this
/// value exists.
#[derive(Debug, Default)]
pub(crate) struct OwnedFiles {
    /// The removals, in order. A proof is removed after the files that it covers, so that an
    /// interrupted removal can be repeated.
    removals: Vec<Removal>,
    locks: Vec<Lock>,
}

#[derive(Debug)]
enum Removal {
    File(PathBuf),
    /// A directory with all its content. Symbolic links in it are not followed.
    Tree(PathBuf),
    /// A directory, unless other files remain in it.
    EmptyDir(PathBuf),
    /// The marker of this directory, unless other files remain in it.
    Marker(PathBuf),
}

/// Why files cannot be removed.
#[derive(Debug)]
pub(crate) enum Obstacle {
    /// Another process is using this path.
    InUse(PathBuf),
    /// Nothing proves that the files are ours.
    Unproven(Failure),
}

impl From<Failure> for Obstacle {
    fn from(failure: Failure) -> Self {
        Self::Unproven(failure)
    }
}

impl From<Obstacle> for Failure {
    fn from(obstacle: Obstacle) -> Self {
        match obstacle {
            Obstacle::InUse(path) => {
                Self::usage(format!("{} is in use by another process", path.display()))
            }
            Obstacle::Unproven(failure) => failure,
        }
    }
}

impl OwnedFiles {
    /// The files that this project's binaries created in the directory of a run, or of the cluster
    /// with this name. The directory itself is not included.
    pub(crate) fn in_dir(dir: &Path, cluster: &str) -> Result<Self, Obstacle> {
        let mut owned = Self::default();
        let is_claimed = is_claimed(dir);
        // Elsewhere, nodes and benchmarks write only where the user has told them to.
        if !is_claimed && !is_below_raft_dir(dir) {
            return Ok(owned);
        }
        // `raft-server --dev` locks the directory, and a supervisor locks the file.
        owned.hold(dir)?;
        if is_claimed {
            owned.hold(&dir.join("lock"))?;
        }
        let headers = [MADE, MADE_BY_DEV, MADE_BY_RUN];
        let is_generated = is_claimed && headers.iter().any(|header| has_header(dir, header));

        let (subdirs, files): (Vec<_>, Vec<_>) =
            entries(dir)?.into_iter().partition(|entry| entry.kind.is_dir());
        for Entry { name, path, .. } in subdirs {
            match name.as_str() {
                "bench" => owned.add_subdir(benchmarks::runs(&path)?, path),
                "baselines" => owned.add_subdir(benchmarks::baselines(&path)?, path),
                "logs" if is_claimed => owned.add_subdir(Self::of_files(logs_in(&path)?), path),
                CALM_DIR if is_claimed => owned.add_subdir(Self::in_dir(&path, cluster)?, path),
                "certs" if is_generated => {
                    owned.add_subdir(Self::of_files(certificates_in(&path)?), path);
                }
                name if is_claimed && DIRS.contains(&name) => {
                    owned.removals.push(Removal::Tree(path));
                }
                name if is_node(name) => match Self::of_node(&path, cluster) {
                    Ok(data) => owned.add_subdir(data, path),
                    Err(Obstacle::Unproven(_)) => (),
                    Err(in_use) => return Err(in_use),
                },
                // Under another name, a node's data may be the user's copy.
                _ => {
                    if let Err(in_use @ Obstacle::InUse(_)) = owned.hold_data_dir(&path) {
                        return Err(in_use);
                    }
                }
            }
        }
        if is_claimed {
            let is_own = |entry: &Entry| match entry.name.as_str() {
                "cluster.yaml" => is_generated,
                name if SOCKETS.contains(&name) => entry.kind.is_socket(),
                name => (FILES.contains(&name) || is_partial(name)) && entry.kind.is_file(),
            };
            owned.removals.extend(Self::of_files(files.into_iter().filter(is_own)).removals);
            owned.removals.push(Removal::Marker(dir.to_owned()));
        }
        Ok(owned)
    }

    /// Includes the directory that holds these files, unless it holds others too.
    pub(crate) fn with_dir(mut self, dir: &Path) -> Self {
        self.removals.push(Removal::EmptyDir(dir.to_owned()));
        self
    }

    /// Whether there is no file to remove.
    pub(crate) fn is_empty(&self) -> bool {
        self.paths().next().is_none()
    }

    /// The files, and the directories whose whole content is included.
    pub(crate) fn paths(&self) -> impl Iterator<Item = &Path> {
        self.removals.iter().filter_map(|removal| match removal {
            Removal::File(path) | Removal::Tree(path) => Some(path.as_path()),
            Removal::EmptyDir(_) | Removal::Marker(_) => None,
        })
    }

    /// Removes the files.
    pub(crate) fn remove(self) -> Result<(), Failure> {
        for removal in &self.removals {
            let (path, removed) = match removal {
                Removal::File(path) => (path, fs::remove_file(path)),
                Removal::Tree(path) => (path, fs::remove_dir_all(path)),
                Removal::EmptyDir(path) => {
                    // This also fails for a mount point or a link, which stay.
                    drop(fs::remove_dir(path));
                    continue;
                }
                Removal::Marker(dir) if entries(dir)?.len() > 1 => continue,
                Removal::Marker(dir) => (dir, fs::remove_file(dir.join(MARKER_FILE))),
            };
            if let Err(error) = removed
                && error.kind() != io::ErrorKind::NotFound
            {
                let message = format!("could not remove {}: {error}", path.display());
                return Err(Failure::usage(message));
            }
        }
        Ok(())
    }

    fn of_files(files: impl IntoIterator<Item = Entry>) -> Self {
        let files = files.into_iter().filter(|file| !file.kind.is_symlink() && !file.kind.is_dir());
        Self { removals: files.map(|file| Removal::File(file.path)).collect(), locks: Vec::new() }
    }

    fn add_subdir(&mut self, content: Self, subdir: PathBuf) {
        self.removals.extend(content.removals);
        self.removals.push(Removal::EmptyDir(subdir));
        self.locks.extend(content.locks);
    }

    /// Takes the locks that a running `raft-server` holds. On NFS and FUSE, other machines see only
    /// the lock on the file.
    fn hold_data_dir(&mut self, dir: &Path) -> Result<(), Obstacle> {
        self.hold(dir)?;
        let file = dir.join("LOCK");
        if file.is_file() && !file.is_symlink() {
            self.hold(&file)?;
        }
        Ok(())
    }

    /// Locks a file or a directory, if it exists.
    fn hold(&mut self, path: &Path) -> Result<(), Obstacle> {
        // NFS grants an exclusive lock only on a writable file.
        let file = File::options().read(true).write(true).open(path).or_else(|_| File::open(path));
        match file.and_then(Lock::take) {
            Ok(lock) => self.locks.push(lock),
            Err(error) if error.kind() == io::ErrorKind::NotFound => (),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                return Err(Obstacle::InUse(path.to_owned()));
            }
            Err(error) => {
                let message = format!("could not lock {}: {error}", path.display());
                return Err(Failure::usage(message).into());
            }
        }
        Ok(())
    }
}

/// An entry of a directory.
#[derive(Debug)]
struct Entry {
    name: String,
    path: PathBuf,
    /// The type of the entry itself, even if it is a symbolic link.
    kind: FileType,
}

/// The entries of a directory, sorted by name. A missing directory has none.
fn entries(dir: &Path) -> Result<Vec<Entry>, Failure> {
    let read = |entry: io::Result<fs::DirEntry>| {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        Ok(Entry { name, path: entry.path(), kind: entry.file_type()? })
    };
    let mut entries: Vec<Entry> = match fs::read_dir(dir).and_then(|all| all.map(read).collect()) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        entries => entries.map_err(|error| {
            Failure::usage(format!("could not read {}: {error}", dir.display()))
        })?,
    };
    entries.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(entries)
}

/// The logs of nodes, clients and faults in a log directory. The user may have saved other files.
fn logs_in(dir: &Path) -> Result<Vec<Entry>, Failure> {
    let is_log = |entry: &Entry| match entry.name.split_once('.') {
        Some(("client" | "faults", "log" | "log.1")) => true,
        Some((node, "log" | "log.1" | "exit")) => is_node(node),
        _ => false,
    };
    Ok(entries(dir)?.into_iter().filter(is_log).collect())
}

/// The files that `raft-server certs` creates for `chaos-ctl` in a certificate directory.
fn certificates_in(dir: &Path) -> Result<Vec<Entry>, Failure> {
    let is_generated = |entry: &Entry| match entry.name.split_once('.') {
        Some((owner, "crt" | "key")) => owner == "ca" || is_node(owner),
        _ => entry.name == "admin.pem",
    };
    Ok(entries(dir)?.into_iter().filter(is_generated).collect())
}

fn is_reserved(name: &str) -> bool {
    FILES.contains(&name) || DIRS.contains(&name)
}

/// Whether this is a name such as `n1`.
fn is_node(name: &str) -> bool {
    name.strip_prefix('n').is_some_and(|id| id.parse::<u64>().is_ok())
}

/// Whether the directory has a cluster file that starts with this header.
fn has_header(dir: &Path, header: &str) -> bool {
    let file = dir.join("cluster.yaml");
    !file.is_symlink() && fs::read(file).is_ok_and(|text| text.starts_with(header.as_bytes()))
}

fn not_ours(path: &Path) -> Failure {
    Failure::usage(format!("{} was not created by chaos-ctl", path.display()))
}
