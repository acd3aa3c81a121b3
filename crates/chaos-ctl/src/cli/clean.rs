//! `chaos-ctl clean` lists the directories of earlier runs and clusters, and removes them on
//! request.

use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use chaos_files::load_report::FALLBACK_HOME;
use clap::Args;
use raft_api::cluster::ClusterSpec;
use raft_console::numbers::binary_size;

use crate::events::counted;
use crate::exit::{Failure, ProgramExit};
use crate::output::{Output, TextWidth};
use crate::process::procfs::ProcessIdentity;
use crate::process::run_dir::RunDir;

/// List the clusters and runs in .raft, or remove them with --yes
///
/// Running clusters are never removed.
#[derive(Debug, Args)]
pub(super) struct CleanArgs {
    /// Select only the directories with these names
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    /// The directory to search
    #[arg(long, value_name = "DIR", default_value = ".raft")]
    dir: PathBuf,
    /// Select only the directories of the cluster defined in this file
    #[arg(short = 'f', long, value_name = "FILE", conflicts_with_all = ["dir", "names"])]
    config: Option<PathBuf>,
    /// Remove the directories
    #[arg(long)]
    yes: bool,
}

/// Whether a directory may be removed.
#[derive(Debug, PartialEq, Eq)]
enum DirState {
    /// The directory is not in use.
    Unused,
    /// The directory is in use by the described process.
    InUse(String),
    /// Nothing indicates that one of this project's binaries created the directory.
    Foreign,
}

#[derive(Debug)]
struct FoundRun {
    name: String,
    path: PathBuf,
    dir_state: DirState,
    bytes: u64,
    files: u64,
}

impl CleanArgs {
    pub(super) fn run(mut self) -> Result<ProgramExit, Failure> {
        if let Some(file) = self.config.take() {
            let config = ClusterSpec::load(&file)?;
            let run_dir = RunDir::for_cluster(&config).dir().to_owned();
            if !run_dir.is_dir() {
                Output::stdout().line(&format!("nothing in {}", run_dir.display()));
                return Ok(ProgramExit::Done);
            }
            let name = run_dir.file_name().unwrap_or_default().to_string_lossy().into_owned();
            self.names = vec![name];
            run_dir.parent().unwrap_or(&run_dir).clone_into(&mut self.dir);
        }
        let mut found = self.find_runs()?;
        if let Some(unknown) =
            self.names.iter().find(|name| found.iter().all(|run| run.name != **name))
        {
            let description = format!("{unknown} not found in {}", self.dir.display());
            return Err(Failure::usage(description).hint("`chaos-ctl clean` lists the names"));
        }
        found.retain(|run| self.names.is_empty() || self.names.contains(&run.name));
        let mut output = Output::stdout();
        if found.is_empty() {
            output.line(&format!("nothing in {}", self.dir.display()));
            return Ok(ProgramExit::Done);
        }

        let mut total = 0;
        let width = TextWidth::of_stdout();
        for run in &found {
            let description = match &run.dir_state {
                DirState::Unused => kind(&run.path).to_owned(),
                DirState::InUse(owner) => format!("kept: {owner}"),
                DirState::Foreign => "kept: not created by this project".to_owned(),
            };
            let size = binary_size(run.bytes);
            let files = counted(run.files, "file");
            let line = format!("{size:>9} {files:>12}  {:<24} {description}", run.name);
            output.line(&width.fold(&line, 26));
            total += if run.dir_state == DirState::Unused { run.bytes } else { 0 };
        }

        let unused: Vec<&FoundRun> =
            found.iter().filter(|run| run.dir_state == DirState::Unused).collect();
        if !self.yes {
            let size = binary_size(total);
            output.line(&format!("\nremovable {}, {size}; --yes removes them", unused.len()));
            return Ok(ProgramExit::Done);
        }
        for run in &unused {
            remove(&run.path)?;
        }
        output.line(&format!("\nremoved {}, {}", unused.len(), binary_size(total)));
        Ok(ProgramExit::Done)
    }

    fn find_runs(&self) -> Result<Vec<FoundRun>, Failure> {
        let entries = match fs::read_dir(&self.dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries.map_err(|error| {
                Failure::usage(format!("could not read {}: {error}", self.dir.display()))
            })?,
        };
        // A symbolic link is not followed, so its target is not removed.
        let dirs =
            entries.flatten().filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
        let found = dirs.map(|entry| {
            let path = entry.path();
            let name = entry.file_name().to_string_lossy().into_owned();
            let (bytes, files) = size(&path);
            FoundRun { name, dir_state: dir_state(&path), path, bytes, files }
        });
        let mut found: Vec<FoundRun> = found.collect();
        found.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(found)
    }
}

/// Marker files that identify a directory created by one of this project's binaries.
const MARKER_FILES: [&str; 4] = ["lock", "events.jsonl", "results.json", "state.json"];

fn dir_state(dir: &Path) -> DirState {
    let run_dir = RunDir::at(dir);
    if let Some(state) = run_dir.state() {
        let alive = |identity: &ProcessIdentity| identity.is_alive();
        if alive(&state.supervisor) {
            return DirState::InUse(format!("in use by process {}", state.supervisor.pid));
        }
        if let Some(node) = state.nodes.iter().find(|node| alive(&node.process)) {
            return DirState::InUse(format!(
                "n{} is running as process {}",
                node.id, node.process.pid
            ));
        }
    }
    let locks = lock_files(dir);
    // A server locks the data directory itself. The `LOCK` file only identifies the process.
    if locks.iter().any(|file| is_locked(file) || file.parent().is_some_and(is_locked)) {
        return DirState::InUse("locked by another process".to_owned());
    }
    let node = |file: &PathBuf| file.file_name().is_some_and(|name| name == "LOCK");
    let marked = MARKER_FILES.iter().any(|mark| dir.join(mark).exists()) || locks.iter().any(node);
    if marked || dir.ends_with(FALLBACK_HOME) { DirState::Unused } else { DirState::Foreign }
}

/// The lock files of the supervisor and of any unsupervised nodes.
fn lock_files(dir: &Path) -> Vec<PathBuf> {
    let nodes = fs::read_dir(dir).into_iter().flatten().flatten();
    let nodes = nodes.map(|entry| entry.path().join("LOCK"));
    nodes.chain([dir.join("lock")]).filter(|file| file.is_file()).collect()
}

fn is_locked(file: &Path) -> bool {
    let Ok(file) = File::open(file) else { return false };
    // Unlock explicitly, because a child that is being spawned may share the descriptor.
    matches!(file.try_lock().map(|()| file.unlock()), Err(TryLockError::WouldBlock))
}

/// Describes what a directory contains, for the listing.
fn kind(dir: &Path) -> &'static str {
    if dir.join("results.json").is_file() || dir.join("scenario.yaml").is_file() {
        "a run"
    } else if dir.ends_with(FALLBACK_HOME) {
        "benchmark results"
    } else {
        "a cluster and its data"
    }
}

fn remove(dir: &Path) -> Result<(), Failure> {
    // The lock keeps other processes from using the directory during the removal.
    let _lock = RunDir::at(dir).lock()?;
    fs::remove_dir_all(dir)
        .map_err(|error| Failure::usage(format!("could not remove {}: {error}", dir.display())))
}

/// The total size and the number of files in a directory. Symbolic links are not followed.
fn size(dir: &Path) -> (u64, u64) {
    let mut bytes = 0;
    let mut files = 0;
    let mut remaining = vec![dir.to_owned()];
    while let Some(dir) = remaining.pop() {
        for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
            let Ok(found) = entry.metadata() else { continue };
            if found.is_dir() {
                remaining.push(entry.path());
            } else {
                bytes += found.len();
                files += 1;
            }
        }
    }
    (bytes, files)
}
