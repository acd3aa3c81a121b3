//! Reads and writes plan files. The simulation itself does no file I/O.

use std::fs;
use std::io;
use std::path::Path;

use raft_sim::Plan;

/// Reads a plan. Errors include the file name.
pub(crate) fn read(path: &Path) -> io::Result<Plan> {
    let with_path = |reason: String| io::Error::other(format!("{}: {reason}", path.display()));
    let text = fs::read_to_string(path).map_err(|error| with_path(error.to_string()))?;
    text.parse().map_err(with_path)
}

/// Writes the text of a plan.
pub(crate) fn write(path: &Path, text: &str) -> io::Result<()> {
    fs::write(path, text)
}

/// Removes a plan.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    fs::remove_file(path)
}
