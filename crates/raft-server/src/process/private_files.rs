//! Keeps other users out of the data. New files and directories have narrow modes from their creation.
//! This module corrects those that an operator or an older program has created.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

/// The mode of a new file.
pub(crate) const FILE_MODE: u32 = 0o600;

/// The permissions of the group and of all other users.
const OF_OTHERS: u32 = 0o077;

/// Takes all permissions from other users, for a data directory and the files of a node in it. It
/// continues after an error, and returns the first path that it could not correct. This is usually a
/// mount point that belongs to root.
pub(crate) fn narrow(data_dir: &Path) -> Result<(), (PathBuf, io::Error)> {
    let mut result = Ok(());
    for dir in [data_dir.to_owned(), data_dir.join("wal"), data_dir.join("snapshots")] {
        // A symbolic link among the files may lead to something that is not the node's.
        let entries = fs::read_dir(&dir).into_iter().flatten().flatten();
        let files = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_file()));
        for path in [dir].into_iter().chain(files.map(|file| file.path())) {
            result = result.and(narrow_one(&path).map_err(|error| (path, error)));
        }
    }
    result
}

/// Takes all permissions from other users for a single file or directory.
pub(crate) fn narrow_one(path: &Path) -> io::Result<()> {
    let mode = fs::metadata(path)?.permissions().mode();
    if mode & OF_OTHERS == 0 {
        return Ok(());
    }
    fs::set_permissions(path, Permissions::from_mode(mode & !OF_OTHERS))
}
