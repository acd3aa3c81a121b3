//! `chaos-ctl clean` lists the directories of earlier runs and clusters, and removes them on
//! request.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use chaos_files::load_report::FALLBACK_HOME;
use clap::Args;
use raft_config::ClusterSpec;
use raft_console::numbers::binary_size;

use crate::events::counted;
use crate::exit::{Failure, ProgramExit};
use crate::output::{Output, TextWidth};
use crate::process::ownership::{Obstacle, OwnedFiles};
use crate::process::run_dir::RunDir;

/// List the clusters and runs in .raft, or remove them with --yes
///
/// The command keeps running clusters, and any file that these tools did not create.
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

/// A directory that may hold a cluster or a run.
#[derive(Debug)]
struct Candidate {
    name: String,
    path: PathBuf,
    /// The cluster whose data may be removed there.
    cluster: String,
}

impl CleanArgs {
    pub(super) fn run(self) -> Result<ProgramExit, Failure> {
        let (place, candidates) = match &self.config {
            Some(file) => dir_of_cluster(&ClusterSpec::load(file)?),
            None => (self.dir.clone(), self.selected_dirs()?),
        };
        let mut output = Output::stdout();
        if candidates.is_empty() {
            output.line(&format!("nothing in {}", place.display()));
            return Ok(ProgramExit::Done);
        }

        let mut count = 0;
        let mut total = 0;
        for candidate in &candidates {
            let removable = candidate.removable();
            let (description, (bytes, files)) = match &removable {
                Ok(owned) => (kind(&candidate.path).to_owned(), size(owned.paths())),
                Err(reason) => (format!("kept: {reason}"), size([candidate.path.as_path()])),
            };
            let size = binary_size(bytes);
            let files = counted(files, "file");
            let line = format!("{size:>9} {files:>12}  {:<24} {description}", candidate.name);
            output.line(&TextWidth::of_stdout().fold(&line, 26));

            let Ok(owned) = removable else { continue };
            count += 1;
            total += bytes;
            if self.yes {
                owned.with_dir(&candidate.path).remove()?;
                if candidate.path.exists() {
                    output.line(&format!("{:24}kept the other files in it", ""));
                }
            }
        }
        let total = binary_size(total);
        if self.yes {
            output.line(&format!("\nremoved {count}, {total}"));
        } else {
            output.line(&format!("\nremovable {count}, {total}; --yes removes them"));
        }
        Ok(ProgramExit::Done)
    }

    /// The subdirectories of `--dir` that the names select.
    fn selected_dirs(&self) -> Result<Vec<Candidate>, Failure> {
        let entries = match fs::read_dir(&self.dir) {
            Ok(entries) => entries.flatten().collect(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            Err(error) => {
                let message = format!("could not read {}: {error}", self.dir.display());
                return Err(Failure::usage(message));
            }
        };
        // A symbolic link is not followed, so its target is not removed.
        let dirs = entries.iter().filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
        let mut found: Vec<Candidate> = dirs.map(|entry| Candidate::at(entry.path())).collect();
        if let Some(unknown) =
            self.names.iter().find(|name| found.iter().all(|dir| dir.name != **name))
        {
            let description = format!("{unknown} not found in {}", self.dir.display());
            return Err(Failure::usage(description).hint("`chaos-ctl clean` lists the names"));
        }
        found.retain(|dir| self.names.is_empty() || self.names.contains(&dir.name));
        found.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(found)
    }
}

/// The path of a cluster's directory, and the directory if it exists.
fn dir_of_cluster(config: &ClusterSpec) -> (PathBuf, Vec<Candidate>) {
    let path = RunDir::for_cluster(config).dir().to_owned();
    let candidate = Candidate { cluster: config.name.clone(), ..Candidate::at(path.clone()) };
    let found = Vec::from_iter(path.is_dir().then_some(candidate));
    (path, found)
}

impl Candidate {
    /// A directory that is named after its cluster.
    fn at(path: PathBuf) -> Self {
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        Self { cluster: name.clone(), name, path }
    }

    /// The files that may be removed, or the reason why there are none.
    fn removable(&self) -> Result<OwnedFiles, String> {
        if let Some(state) = RunDir::at(&self.path).state() {
            if state.supervisor.is_alive() {
                return Err(format!("in use by process {}", state.supervisor.pid));
            }
            if let Some(node) = state.nodes.iter().find(|node| node.process.is_alive()) {
                return Err(format!("n{} is running as process {}", node.id, node.process.pid));
            }
        }
        match OwnedFiles::in_dir(&self.path, &self.cluster) {
            Ok(owned) if owned.is_empty() => Err("not created by this project".to_owned()),
            Ok(owned) => Ok(owned),
            Err(Obstacle::InUse(_)) => Err("locked by another process".to_owned()),
            Err(Obstacle::Unproven(failure)) => Err(failure.error),
        }
    }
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

/// The total size and the number of the files at these paths. Symbolic links are not followed.
fn size<'a>(paths: impl IntoIterator<Item = &'a Path>) -> (u64, u64) {
    let mut bytes = 0;
    let mut files = 0;
    let mut remaining: Vec<PathBuf> = paths.into_iter().map(Path::to_owned).collect();
    while let Some(path) = remaining.pop() {
        let Ok(found) = fs::symlink_metadata(&path) else { continue };
        if found.is_dir() {
            remaining.extend(
                fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path()),
            );
        } else {
            bytes += found.len();
            files += 1;
        }
    }
    (bytes, files)
}
