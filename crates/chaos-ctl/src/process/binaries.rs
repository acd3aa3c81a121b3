//! Locates binaries.

use std::path::{Path, PathBuf};

/// Searches for a binary in `dirs`, and then in `PATH`.
pub(crate) fn find(name: &Path, dirs: impl IntoIterator<Item = PathBuf>) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let mut files = dirs.into_iter().chain(std::env::split_paths(&path)).map(|dir| dir.join(name));
    files.find(|file| file.is_file())
}

/// The directory of this binary, where the project's other binaries are installed too.
pub(crate) fn exe_dir() -> Option<PathBuf> {
    std::env::current_exe().ok()?.parent().map(Path::to_owned)
}
