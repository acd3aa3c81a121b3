//! Keeps the data private to its owner. New files and directories are created with restrictive
//! modes. This module tightens those created by an operator or an older version.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

/// The mode of a new file.
pub const FILE_MODE: u32 = 0o600;

/// The group and other permission bits.
const GROUP_AND_OTHER: u32 = 0o077;

/// Removes group and other permissions from a data directory and the node's files. Continues after
/// errors, and returns the first path that failed, usually a root-owned mount point.
pub fn restrict(data_dir: &Path) -> Result<(), (PathBuf, io::Error)> {
    let mut result = Ok(());
    for dir in [data_dir.to_owned(), data_dir.join("wal"), data_dir.join("snapshots")] {
        // Skip symlinks, which may point outside the node's data.
        let entries = fs::read_dir(&dir).into_iter().flatten().flatten();
        let files = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_file()));
        for path in [dir].into_iter().chain(files.map(|file| file.path())) {
            result = result.and(restrict_one(&path).map_err(|error| (path, error)));
        }
    }
    result
}

/// Removes group and other permissions from one file or directory.
pub(crate) fn restrict_one(path: &Path) -> io::Result<()> {
    let mode = fs::metadata(path)?.permissions().mode();
    if mode & GROUP_AND_OTHER == 0 {
        return Ok(());
    }
    fs::set_permissions(path, Permissions::from_mode(mode & !GROUP_AND_OTHER))
}
