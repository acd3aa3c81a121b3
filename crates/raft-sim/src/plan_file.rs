//! Reads and writes plan files. The simulation itself does no file I/O.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use raft_sim::Plan;

/// Reads a plan. Errors include the file name.
pub(crate) fn read(path: &Path) -> io::Result<Plan> {
    let with_path = |reason: String| io::Error::other(format!("{}: {reason}", path.display()));
    let bytes = fs::read(path).map_err(|error| with_path(error.to_string()))?;
    let text = raft_console::text::decode(&bytes).map_err(|error| with_path(error.to_string()))?;
    text.parse().map_err(with_path)
}

/// Writes the text of a plan to the new file `STEM.plan` in `dir`, and returns its path. Appends a
/// number if the name is taken, because the user may have edited that plan.
pub(crate) fn write_new(dir: &Path, stem: &str, text: &str) -> io::Result<PathBuf> {
    let mut path = dir.join(format!("{stem}.plan"));
    let mut number = 1;
    loop {
        match File::create_new(&path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => number += 1,
            file => return file?.write_all(text.as_bytes()).map(|()| path),
        }
        path = dir.join(format!("{stem}-{number}.plan"));
    }
}

/// Removes a plan.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    fs::remove_file(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plan_never_replaces_a_file() {
        let stem = format!("raft-sim-test-{}", std::process::id());
        let texts = ["first", "second"];
        let paths = texts.map(|text| write_new(&std::env::temp_dir(), &stem, text).unwrap());
        assert_eq!(paths.each_ref().map(|path| fs::read_to_string(path).unwrap()), texts);
        paths.iter().try_for_each(|path| remove(path)).unwrap();
    }
}
