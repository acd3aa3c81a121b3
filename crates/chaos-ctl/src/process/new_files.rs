//! The files that a run creates before its nodes start. They are removed if the run is rejected.

use std::fs;
use std::path::{Path, PathBuf};

use super::run_dir::RunDir;

/// The names of these files and directories.
const NAMES: [&str; 6] = ["lock", "disks", "clocks", "logs", "events.jsonl", "cluster.yaml"];

/// The subdirectory with the unfinished runs of a search.
pub(crate) const JOBS_DIR: &str = ".jobs";

/// A guard that removes a directory's new files on drop, unless [`NewFiles::keep`] was called.
#[derive(Debug)]
pub(crate) struct NewFiles {
    dir: PathBuf,
    /// The files that did not exist before.
    files: Vec<PathBuf>,
    /// The directories that did not exist before, deepest first.
    dirs: Vec<PathBuf>,
}

impl NewFiles {
    /// Records what currently exists in `dir`, which must be absolute.
    pub(crate) fn in_dir(dir: &Path) -> Self {
        let files = NAMES.map(|name| dir.join(name)).into_iter().filter(|path| !path.exists());
        let dirs = dir.ancestors().take_while(|path| !path.exists()).map(Path::to_owned);
        Self { dir: dir.to_owned(), files: files.collect(), dirs: dirs.collect() }
    }

    /// Keeps the new files.
    pub(crate) fn keep(mut self) {
        self.files.clear();
        self.dirs.clear();
    }
}

impl Drop for NewFiles {
    fn drop(&mut self) {
        if self.files.is_empty() || !self.dir.exists() {
            return;
        }
        // Another process may have started using the directory.
        let Ok(_lock) = RunDir::at(&self.dir).lock() else { return };
        for path in &self.files {
            let removed =
                if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
            drop(removed); // Most of these files are usually missing.
        }
        for dir in &self.dirs {
            drop(fs::remove_dir(dir)); // This fails if the directory contains other files.
        }
    }
}

/// Whether a directory is empty, or contains only leftovers from a rejected run.
pub(crate) fn is_unused(dir: &Path) -> std::io::Result<bool> {
    let node = |name: &str| name.strip_prefix('n').is_some_and(|id| id.parse::<u64>().is_ok());
    let has_only_nodes = |dir: &Path| {
        let mut entries = fs::read_dir(dir).into_iter().flatten().flatten();
        entries.all(|entry| entry.file_name().to_str().is_some_and(node))
    };
    let has_lock = dir.join("lock").is_file();
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        let known = match entry.file_name().to_str() {
            Some("lock") => true,
            Some(JOBS_DIR) => has_lock,
            Some("disks" | "clocks") => has_lock && has_only_nodes(&entry.path()),
            _ => false,
        };
        if !known {
            return Ok(false);
        }
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_new_files_are_removed() {
        let above = tempfile::tempdir().unwrap();
        let dir = above.path().join("runs/one");
        let begin = || {
            let new = NewFiles::in_dir(&dir);
            fs::create_dir_all(dir.join("disks/n1")).unwrap();
            drop(RunDir::at(&dir).lock().unwrap());
            new
        };
        drop(begin());
        assert!(!above.path().join("runs").exists());
        begin().keep();
        assert!(is_unused(&dir).unwrap());
        fs::write(dir.join("results.json"), "{}").unwrap();
        drop(begin());
        assert!(dir.join("disks/n1").is_dir() && dir.join("results.json").is_file());
        assert!(!is_unused(&dir).unwrap());
    }

    #[test]
    fn a_directory_with_other_files_is_in_use() {
        let dir = tempfile::tempdir().unwrap();
        assert!(is_unused(dir.path()).unwrap());
        fs::create_dir_all(dir.path().join("disks/n1")).unwrap();
        assert!(!is_unused(dir.path()).unwrap(), "no run has locked it");
        fs::write(dir.path().join("lock"), "").unwrap();
        assert!(is_unused(dir.path()).unwrap());
        fs::create_dir(dir.path().join("disks/backup")).unwrap();
        assert!(!is_unused(dir.path()).unwrap());
    }
}
