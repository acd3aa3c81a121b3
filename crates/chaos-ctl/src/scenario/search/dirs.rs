//! The directories of a search.
//!
//! Each run works in `DIR/.jobs/NUMBER`. When it has finished, its files replace those of the
//! previous run in `DIR`. A failed run stays there, and later runs move to `DIR-SEED-2`, and so on.

use std::path::{Path, PathBuf};
use std::time::SystemTime;
use std::{fs, io};

use anyhow::Context as _;
use raft_config::discovery::MARKER_FILE;

use super::worker::SystemSource;
use crate::exit::Failure;
use crate::process::lock::Lock;
use crate::process::new_files::NewFiles;
use crate::process::ownership::{JOBS_DIR, MADE_BY_RUN, OwnedFiles};
use crate::process::run_dir::RunDir;
use crate::process::scratch_cluster::check_dir;
use crate::scenario::DIR_HINT;
use crate::scenario::start::remove_earlier_results;
use crate::system::{SCRIPTS, SystemFile, written_files};

/// Locks the search's directory. Removes the unfinished runs when it is dropped.
#[derive(Debug)]
pub(super) struct SearchDirs {
    dir: PathBuf,
    seed: u64,
    /// The number of runs that must not be overwritten.
    kept: usize,
    /// The files of the latest run, unless it is kept.
    replaceable: Vec<PathBuf>,
    /// This is released before `new_files` needs it.
    _lock: Lock,
    /// Removes the directory again if no run ever starts.
    new_files: Option<NewFiles>,
}

impl SearchDirs {
    pub(super) fn open(dir: &Path, seed: u64) -> Result<Self, Failure> {
        let dir: PathBuf = dir.components().collect();
        let new_files = Some(NewFiles::in_dir(&absolute(&dir)?));
        check_dir(&dir, MADE_BY_RUN, DIR_HINT)?;
        let lock = RunDir::at(&dir).lock()?;
        OwnedFiles::check_nodes_are_stopped(&dir)?;
        // A search that was killed has left its runs behind.
        let jobs = dir.join(JOBS_DIR);
        remove(&jobs).with_context(|| format!("could not remove {}", jobs.display()))?;
        Ok(Self { dir, seed, kept: 0, replaceable: Vec::new(), _lock: lock, new_files })
    }

    /// Saves the system file for the workers.
    pub(super) fn save_system(&self, system: &SystemFile) -> Result<SystemSource, Failure> {
        let Some(path) = &system.path else {
            return Ok(SystemSource::Builtin(system.name.clone()));
        };
        let jobs = self.dir.join(JOBS_DIR);
        let copy = jobs.join("system.yaml");
        let copied = fs::create_dir_all(jobs).and_then(|()| fs::copy(path, &copy));
        copied.with_context(|| format!("could not copy the system file to {}", copy.display()))?;
        Ok(SystemSource::File { path: path.into(), copy: copy.into() })
    }

    /// The working directory of a run.
    pub(super) fn job(&self, number: u64) -> PathBuf {
        self.dir.join(JOBS_DIR).join(number.to_string())
    }

    /// Rewrites the paths in a run's text to where [`Self::publish`] moves its files.
    pub(super) fn relocate(&self, number: u64, text: &str) -> String {
        text.replace(&format!("/{JOBS_DIR}/{number}"), &self.suffix())
    }

    /// Replaces the previous run's files with those of this run, unless it was rejected before it
    /// started. Returns their new directory.
    pub(super) fn publish(&mut self, number: u64) -> Result<PathBuf, Failure> {
        let mut target = self.dir.clone().into_os_string();
        target.push(self.suffix());
        let target = absolute(target.as_ref())?;
        if self.job(number).join("scenario.yaml").exists() {
            check_dir(&target, MADE_BY_RUN, DIR_HINT)?;
            let _lock = (self.kept > 0).then(|| RunDir::at(&target).lock()).transpose()?;
            OwnedFiles::check_nodes_are_stopped(&target)?;
            self.new_files.take().into_iter().for_each(NewFiles::keep);
            remove_earlier_results(&target)?;
            self.move_files(number, &target)
                .with_context(|| format!("could not move a run to {}", target.display()))?;
        }
        Ok(target)
    }

    /// Writes the report of the latest run, and protects that run from being overwritten.
    pub(super) fn keep_latest(&mut self) {
        let files = std::mem::take(&mut self.replaceable);
        let results = files.iter().find(|file| file.ends_with(chaos_files::results::FILE_NAME));
        if let Some(dir) = results.and_then(|file| file.parent())
            && let Err(error) = chaos_report::write(dir)
        {
            // The verdict stands even without the HTML report.
            tracing::warn!(%error, "could not write the report");
        }
        self.kept += 1;
    }

    /// The suffix includes the seed, so that a later search does not overwrite these runs.
    fn suffix(&self) -> String {
        if self.kept == 0 { String::new() } else { format!("-{}-{}", self.seed, self.kept + 1) }
    }

    fn move_files(&mut self, number: u64, target: &Path) -> io::Result<()> {
        let job = self.job(number);
        self.replaceable.drain(..).try_for_each(|path| remove(&path))?;
        // The user may have saved files among the logs.
        let logs = Path::new("logs");
        fs::create_dir_all(target.join(logs))?;
        let mut names = names_in(&job)?;
        names.retain(|name| name != logs && name != "lock" && name != MARKER_FILE);
        names.extend(names_in(&job.join(logs)).into_iter().flatten().map(|name| logs.join(name)));
        for name in names {
            let path = target.join(&name);
            remove(&path)?;
            rename_or_copy(&job.join(name), &path)?;
            self.replaceable.push(path);
        }

        let scripts = self.replaceable.iter().flat_map(|dir| SCRIPTS.map(|name| dir.join(name)));
        let records = [target.join(chaos_files::results::FILE_NAME), RunDir::at(target).events()];
        for file in scripts.chain(records) {
            let Ok(text) = fs::read_to_string(&file) else { continue };
            let text = self.relocate(number, &text);
            // On a full disk, an outdated path is better than a lost finding.
            drop(raft_console::files::write_whole(&file, text.as_bytes()));
        }
        remove(&job)
    }
}

impl Drop for SearchDirs {
    fn drop(&mut self) {
        if let Err(error) = remove(&self.dir.join(JOBS_DIR)) {
            tracing::warn!(%error, "could not remove the unfinished runs");
        }
    }
}

/// Whether the first node of a run has stored anything in its directory.
pub(super) fn has_node_data(run: &Path) -> bool {
    let files = written_files(&run.join("n1"), SystemTime::UNIX_EPOCH);
    files.iter().any(|file| !SCRIPTS.iter().any(|name| file.ends_with(name)))
}

fn absolute(path: &Path) -> Result<PathBuf, Failure> {
    Ok(std::path::absolute(path).context("the current directory does not exist")?)
}

/// Moves a file or a directory. If the search's directory is a mount point, its siblings are on
/// another file system, and receive a copy of the regular files.
fn rename_or_copy(from: &Path, to: &Path) -> io::Result<()> {
    match fs::rename(from, to) {
        Err(error) if error.kind() == io::ErrorKind::CrossesDevices => (),
        renamed => return renamed,
    }
    let kind = fs::symlink_metadata(from)?.file_type();
    if kind.is_file() {
        fs::copy(from, to)?;
    } else if kind.is_dir() {
        fs::create_dir(to)?;
        for name in names_in(from)? {
            rename_or_copy(&from.join(&name), &to.join(&name))?;
        }
    }
    Ok(())
}

fn names_in(dir: &Path) -> io::Result<Vec<PathBuf>> {
    fs::read_dir(dir)?.map(|entry| Ok(entry?.file_name().into())).collect()
}

/// Removes a file or a directory, if it exists.
fn remove(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Ok(found) if found.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::net::UnixListener;

    use super::*;

    fn finish(dirs: &mut SearchDirs, number: u64, node: &str) -> PathBuf {
        let job = dirs.job(number);
        fs::create_dir_all(job.join(node)).unwrap();
        fs::write(job.join("cluster.yaml"), MADE_BY_RUN).unwrap();
        fs::write(job.join("scenario.yaml"), number.to_string()).unwrap();
        fs::write(job.join(node).join("start.sh"), job.to_str().unwrap()).unwrap();
        dirs.publish(number).unwrap()
    }

    #[test]
    fn a_run_replaces_the_previous_one_but_no_finding_or_user_file() {
        let parent = tempfile::tempdir().unwrap();
        let dir = parent.path().join("run");
        let mut dirs = SearchDirs::open(&dir, 7).unwrap();
        finish(&mut dirs, 1, "n5");
        fs::write(dir.join("logs/notes"), "").unwrap();
        assert_eq!(finish(&mut dirs, 2, "n1"), dir);
        dirs.keep_latest();
        let later = finish(&mut dirs, 3, "n1");
        drop(dirs);

        assert_eq!(later, parent.path().join("run-7-2"));
        assert_eq!(
            ["logs/notes", "n5", JOBS_DIR].map(|name| dir.join(name).exists()),
            [true, false, false]
        );
        for (dir, number) in [(dir, "2"), (later, "3")] {
            assert_eq!(fs::read_to_string(dir.join("scenario.yaml")).unwrap(), number);
            assert_eq!(fs::read_to_string(dir.join("n1/start.sh")).unwrap(), dir.to_str().unwrap());
        }
    }

    #[test]
    fn a_run_can_move_to_another_file_system() {
        let from = tempfile::tempdir_in("/dev/shm").unwrap();
        fs::create_dir(from.path().join("n1")).unwrap();
        fs::write(from.path().join("n1/wal"), "entries").unwrap();
        // Sockets cannot be copied.
        let _socket = UnixListener::bind(from.path().join("n1/control")).unwrap();

        let parent = tempfile::tempdir().unwrap();
        let to = parent.path().join("run");
        rename_or_copy(from.path(), &to).unwrap();
        assert_eq!(fs::read_to_string(to.join("n1/wal")).unwrap(), "entries");
    }

    #[test]
    fn a_search_locks_its_directory_and_removes_it_if_nothing_ran() {
        let parent = tempfile::tempdir().unwrap();
        let dir = parent.path().join("run");
        let dirs = SearchDirs::open(&dir, 7).unwrap();
        fs::create_dir_all(dirs.job(1)).unwrap();
        assert!(SearchDirs::open(&dir, 8).is_err() && dirs.job(1).exists());
        drop(dirs);
        assert!(!dir.exists());
    }
}
