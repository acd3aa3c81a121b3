//! Finds the base directory for relative paths in a cluster file.

use std::fs;
use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

/// Returns the parent of the absolute `path`, which need not exist. Falls back to the working
/// directory for a device or file descriptor, whose parent cannot hold data.
pub(super) fn base_directory(path: &Path) -> PathBuf {
    match path.parent() {
        Some(parent) if !is_device(path) && !is_descriptor(path) => parent.to_owned(),
        _ => std::env::current_dir().unwrap_or_default(),
    }
}

/// Returns the directory that older versions used instead of `dir`, if it differs. They treated
/// every file under `/dev` as a pipe, even in `/dev/shm`.
pub fn former_base_directory(dir: &Path) -> Option<PathBuf> {
    let dir = std::path::absolute(dir).ok()?;
    let dir = dir.canonicalize().unwrap_or(dir);
    let working_dir = std::env::current_dir().ok()?;
    (dir.starts_with("/dev") && dir != working_dir).then_some(working_dir)
}

fn is_device(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|metadata| metadata.file_type().is_char_device())
}

/// Whether the path is a file descriptor, like `/dev/fd/63`, or a link to one, like `/dev/stdin`.
/// The descriptor may refer to a pipe or a regular file.
fn is_descriptor(path: &Path) -> bool {
    let Ok(descriptors) = fs::metadata("/dev/fd") else { return false };
    let is_on_fd_filesystem = |path: &Path| {
        fs::symlink_metadata(path).is_ok_and(|metadata| metadata.dev() == descriptors.dev())
    };
    let target = fs::read_link(path).ok().zip(path.parent()).map(|(target, dir)| dir.join(target));
    is_on_fd_filesystem(path) || target.is_some_and(|target| is_on_fd_filesystem(&target))
}

#[cfg(test)]
mod tests {
    use std::os::fd::AsRawFd as _;

    use super::*;

    #[test]
    fn only_a_device_or_a_descriptor_has_no_directory() {
        let dir = tempfile::tempdir_in("/dev/shm").unwrap();
        let [file, link, missing] = ["file", "link", "missing"].map(|name| dir.path().join(name));
        let opened = fs::File::create(&file).unwrap();
        std::os::unix::fs::symlink("file", &link).unwrap();
        for path in [file, link, missing] {
            assert_eq!(base_directory(&path), dir.path());
        }

        let (pipe, _writer) = std::io::pipe().unwrap();
        let mut nameless = vec!["/dev/stdin".to_owned(), "/dev/null".to_owned()];
        for number in [opened.as_raw_fd(), pipe.as_raw_fd()] {
            nameless.extend([format!("/dev/fd/{number}"), format!("/proc/self/fd/{number}")]);
        }
        for path in nameless {
            assert_eq!(base_directory(path.as_ref()), std::env::current_dir().unwrap(), "{path}");
        }
    }
}
