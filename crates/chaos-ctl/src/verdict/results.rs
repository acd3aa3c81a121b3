//! Writes the files of a run.

use std::path::Path;

use chaos_files::results::{self, Results};

use crate::exit::Failure;

/// Writes `results.json` to a run directory.
pub(crate) fn write_results(results: &Results, dir: &Path) -> Result<(), Failure> {
    let text = serde_json::to_string_pretty(results).expect("plain data serialises to JSON");
    write(&dir.join(results::FILE_NAME), &(text + "\n"))
}

/// Writes a file of a run.
pub(crate) fn write(path: &Path, text: &str) -> Result<(), Failure> {
    raft_console::files::write_whole(path, text.as_bytes())
        .map_err(|error| Failure::usage(format!("could not write {}: {error}", path.display())))
}
