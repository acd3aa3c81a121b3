//! Lists the files of a run. The page links to all of them, and embeds the small ones.

use std::path::Path;

/// Maximum number of files in the list.
const FILES_MAX: usize = 200;

/// Maximum size of an embedded file.
const EMBEDDED_BYTES_MAX: u64 = 48 << 10;

/// The directories whose files the page lists. The nodes' data directories are excluded.
const DIRECTORIES: [&str; 4] = ["", "load", "load/bench", "logs"];

/// A file of the run.
pub(crate) struct RawFile {
    /// Path relative to the page.
    pub(crate) path: String,
    pub(crate) bytes: u64,
    /// Content of the file, if the file is small.
    pub(crate) content: Option<Vec<u8>>,
}

/// Lists the files in `DIRECTORIES`, sorted by name within each one.
pub(crate) fn list(dir: &Path) -> Vec<RawFile> {
    let mut files = Vec::new();
    for subdir in DIRECTORIES {
        let Ok(entries) = std::fs::read_dir(dir.join(subdir)) else { continue };
        let mut names: Vec<String> = entries
            .flatten()
            .filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_file()))
            .filter_map(|entry| entry.file_name().into_string().ok())
            .filter(|name| !name.starts_with("report.html") && name != "lock")
            .filter(|name| !name.starts_with('.'))
            .collect();
        names.sort();
        for name in names {
            let path = if subdir.is_empty() { name } else { format!("{subdir}/{name}") };
            let bytes = std::fs::metadata(dir.join(&path)).map_or(0, |metadata| metadata.len());
            let is_small = bytes <= EMBEDDED_BYTES_MAX;
            let content = if is_small { std::fs::read(dir.join(&path)).ok() } else { None };
            files.push(RawFile { path, bytes, content });
        }
    }
    files.truncate(FILES_MAX);
    files
}
