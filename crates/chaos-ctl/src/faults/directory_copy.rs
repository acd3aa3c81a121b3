//! A copy of a data directory. It stays in memory, so an interrupted run leaves nothing behind.

use std::fs::{self, File, Permissions};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use crate::exit::Failure;
use crate::plan::LossMode;
use crate::process::ownership::OwnedFiles;

/// Without this file, a node cannot detect a copy.
const ORIGIN: &str = "ORIGIN";

/// The files and subdirectories, each directory before its content.
#[derive(Debug, Default)]
pub(super) struct DirectoryCopy(Vec<CopiedEntry>);

#[derive(Debug)]
struct CopiedEntry {
    /// The path, relative to the data directory.
    name: PathBuf,
    permissions: Permissions,
    /// `None` for a directory.
    content: Option<Vec<u8>>,
}

impl DirectoryCopy {
    /// Copies the directory of a paused node.
    pub(super) fn read(dir: &Path) -> io::Result<Self> {
        let mut copy = Self::default();
        copy.add_content(dir, Path::new(""))?;
        Ok(copy)
    }

    fn add_content(&mut self, dir: &Path, subdir: &Path) -> io::Result<()> {
        for entry in fs::read_dir(dir.join(subdir))? {
            match self.add(dir, &subdir.join(entry?.file_name())) {
                // A pause does not interrupt a rename or an unlink that has started.
                Err(error) if error.kind() == io::ErrorKind::NotFound => (),
                added => added?,
            }
        }
        Ok(())
    }

    fn add(&mut self, dir: &Path, name: &Path) -> io::Result<()> {
        let path = dir.join(name);
        let metadata = fs::symlink_metadata(&path)?;
        let entry = |content| CopiedEntry {
            name: name.into(),
            permissions: metadata.permissions(),
            content,
        };
        if metadata.is_dir() {
            self.0.push(entry(None));
            self.add_content(dir, name)?;
        } else if metadata.is_file() {
            self.0.push(entry(Some(fs::read(&path)?)));
        }
        Ok(())
    }

    /// Replaces `current`, the files in `dir`, with this copy. Overwrites no other file.
    pub(super) fn restore(
        &self,
        dir: &Path,
        current: OwnedFiles,
        mode: LossMode,
    ) -> Result<(), Failure> {
        current.remove()?;
        for entry in &self.0 {
            if mode == LossMode::RevertInPlace && entry.name == Path::new(ORIGIN) {
                continue;
            }
            let path = dir.join(&entry.name);
            entry.create(&path).map_err(|error| {
                Failure::usage(format!("could not create {}: {error}", path.display()))
            })?;
        }
        Ok(())
    }
}

impl CopiedEntry {
    fn create(&self, path: &Path) -> io::Result<()> {
        match &self.content {
            Some(content) => File::create_new(path)?.write_all(content)?,
            None => fs::create_dir_all(path)?,
        }
        fs::set_permissions(path, self.permissions.clone())
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};

    use super::*;
    use crate::process::ownership::{MADE_BY_RUN, claim};

    #[test]
    fn only_an_in_place_revert_omits_the_origin_file() {
        let run = tempfile::tempdir().unwrap();
        claim(run.path()).unwrap();
        fs::write(run.path().join("cluster.yaml"), MADE_BY_RUN).unwrap();
        let dir = run.path().join("n1");
        fs::create_dir_all(dir.join("wal")).unwrap();
        fs::write(dir.join(ORIGIN), "n1").unwrap();
        fs::write(dir.join("LOCK"), "1\n").unwrap();
        fs::write(dir.join("wal/1.log"), "old").unwrap();
        fs::set_permissions(dir.join("wal/1.log"), Permissions::from_mode(0o600)).unwrap();
        let copy = DirectoryCopy::read(&dir).unwrap();
        let current = || OwnedFiles::of_node(&dir, "").unwrap();

        for (mode, has_origin) in [(LossMode::RevertInPlace, false), (LossMode::RevertToCopy, true)]
        {
            fs::write(dir.join("wal/1.log"), "old and new").unwrap();
            fs::write(dir.join("wal/2.log"), "new").unwrap();
            copy.restore(&dir, current(), mode).unwrap();
            assert_eq!(dir.join(ORIGIN).exists(), has_origin, "{mode:?}");
            assert_eq!(fs::read(dir.join("wal/1.log")).unwrap(), b"old");
            assert_eq!(fs::metadata(dir.join("wal/1.log")).unwrap().mode() & 0o777, 0o600);
            assert!(!dir.join("wal/2.log").exists());
        }

        DirectoryCopy::default().restore(&dir, current(), LossMode::Wipe).unwrap();
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 0);
    }
}
