//! The files that a run creates before its nodes start. They are removed if the run is rejected.

use std::fs;
use std::path::{Path, PathBuf};

use super::ownership::OwnedFiles;
use crate::exit::Failure;

/// A guard that empties a new run directory on drop, unless [`NewFiles::keep`] was called.
#[derive(Debug)]
pub(crate) struct NewFiles {
    /// The directory, if it was missing or empty.
    dir: Option<PathBuf>,
    /// The directories that did not exist before, deepest first.
    missing: Vec<PathBuf>,
}

impl NewFiles {
    /// Records whether `dir`, which must be absolute, is new.
    pub(crate) fn in_dir(dir: &Path) -> Self {
        let is_empty = fs::read_dir(dir).is_ok_and(|mut entries| entries.next().is_none());
        let missing = dir.ancestors().take_while(|path| !path.exists()).map(Path::to_owned);
        Self {
            dir: (is_empty || !dir.exists()).then(|| dir.to_owned()),
            missing: missing.collect(),
        }
    }

    /// Keeps the new files.
    pub(crate) fn keep(mut self) {
        self.dir = None;
    }
}

impl Drop for NewFiles {
    fn drop(&mut self) {
        let Some(dir) = &self.dir else { return };
        // Another process may have started using the directory.
        let removed = OwnedFiles::in_dir(dir, "").map_err(Failure::from).and_then(|owned| {
            self.missing.iter().fold(owned, |owned, dir| owned.with_dir(dir)).remove()
        });
        if let Err(Failure { error, .. }) = removed {
            tracing::debug!(%error, "could not remove the files of a rejected run");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::process::run_dir::RunDir;

    #[test]
    fn only_new_files_are_removed() {
        let above = tempfile::tempdir().unwrap();
        let dir = above.path().join("runs/one");
        let begin = || {
            let new = NewFiles::in_dir(&dir);
            drop(RunDir::at(&dir).lock().unwrap());
            fs::create_dir_all(dir.join("disks/n1")).unwrap();
            new
        };
        drop(begin());
        assert!(!above.path().join("runs").exists());
        fs::create_dir_all(&dir).unwrap();
        drop(begin());
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 0, "the user's directory stays");
        begin().keep();
        fs::write(dir.join("results.json"), "{}").unwrap();
        drop(begin());
        assert!(dir.join("disks/n1").is_dir() && dir.join("results.json").is_file());
    }
}
