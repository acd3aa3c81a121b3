//! The report of a chaos run: [`write()`] reads a run directory and writes a self-contained page,
//! `report.html`, into it. [`write_pictures()`] writes only the timeline, for other documents.
//! [`Comparison`] compares two runs, and [`SystemComparison`] several systems.
//!
//! * The page can be emailed and opened anywhere: it loads no resources, and its content security
//!   policy enforces that. JavaScript is optional, and lets users zoom the timeline.
//! * Only `results.json` is required. If any other file is missing or corrupt, the page replaces
//!   the affected section with a note.
//! * All input is escaped, because names and messages come from processes under fault injection.
//! * The output is deterministic, byte for byte. Memory and page size are bounded for runs of any
//!   length, because histories are streamed into bins.

mod chart;
mod compare;
mod costs;
mod dashboard;
mod page;
mod run;
mod systems;
mod text;

use std::io::Write as _;
use std::path::{Path, PathBuf};

use chaos_files::results::Results;
use raft_console::files;

use chart::picture::{self, Scheme};
pub use compare::{CALM_DIR, CALM_NAMES, calm_figures};
pub use compare::{Comparison, Figure, RunSummary};
pub use costs::{CostTable, lost_writes_text};
pub use dashboard::dashboard_page;
use run::Run;
pub use run::clients::{client_findings, client_groups};
use run::span::Span;
pub use systems::{MeasuredSystem, SystemComparison, SystemRow};

/// The report's file name in the run directory.
pub const FILE_NAME: &str = "report.html";

/// An error returned by [`write()`].
#[derive(Debug, thiserror::Error)]
pub enum ReportError {
    /// The required `results.json` is missing or unreadable.
    #[error("could not read {path}", path = path.display())]
    NoResults {
        /// Path of `results.json`.
        path: PathBuf,
        /// The underlying I/O error.
        source: std::io::Error,
    },
    /// `results.json` is not in the format that `chaos-ctl` writes.
    #[error("{path} is corrupt", path = path.display())]
    Damaged {
        /// Path of `results.json`.
        path: PathBuf,
        /// The JSON parse error.
        source: serde_json::Error,
    },
    /// Another version of `chaos-ctl` wrote the results.
    #[error("{path} has schema {found:?}, but this version reads {expected:?}", path = path.display(), expected = chaos_files::results::SCHEMA)]
    Schema {
        /// Path of `results.json`.
        path: PathBuf,
        /// The schema that the file declares.
        found: String,
    },
    /// The page or an image could not be written.
    #[error("could not write {path}", path = path.display())]
    NotWritten {
        /// Path of the page or image.
        path: PathBuf,
        /// The underlying I/O error.
        source: std::io::Error,
    },
}

/// Writes or overwrites `report.html` in a run directory, and returns its path. If the run has a
/// baseline, the page shows both.
pub fn write(dir: &Path) -> Result<PathBuf, ReportError> {
    let baseline_results = run::read_results(dir)?.calm;
    // Both timelines share a time axis.
    let baseline_length_us =
        baseline_results.as_ref().map_or(0, |results| Span::from_results(results).length_us);
    let run = Run::read_at_least(dir, baseline_length_us)?;
    let baseline = baseline_results.is_some().then(|| {
        Run::read_at_least(&dir.join(CALM_DIR), run.span.length_us)
            .map_err(|error| format!("the baseline run is missing: {error}"))
    });
    let path = dir.join(FILE_NAME);
    // The user has not named this file, so a symbolic link is not followed.
    match files::write_whole(&path, page::render(&run, baseline.as_ref()).as_bytes()) {
        Ok(()) => Ok(path),
        Err(source) => Err(ReportError::NotWritten { path, source }),
    }
}

/// Writes the timeline of a run as an SVG image in light colours to `file`, and in dark colours to
/// a second file, whose name ends in `-dark`. Returns the paths of both. If `file` is a device or a
/// FIFO, only the light image is written there, and no path is returned.
pub fn write_pictures(dir: &Path, file: &Path) -> Result<Vec<PathBuf>, ReportError> {
    let run = Run::read(dir)?;
    write_atomic(file, &picture::draw(&run, Scheme::Light))?;
    if !file.is_file() {
        return Ok(Vec::new());
    }
    let mut dark_name = file.file_stem().unwrap_or_default().to_owned();
    dark_name.push("-dark");
    if let Some(extension) = file.extension() {
        dark_name.push(".");
        dark_name.push(extension);
    }
    let dark_file = file.with_file_name(dark_name);
    write_atomic(&dark_file, &picture::draw(&run, Scheme::Dark))?;
    Ok(vec![file.to_owned(), dark_file])
}

/// The scenario of a run, with the name of a third-party system: `power-loss on redis`.
pub fn run_name(results: &Results) -> String {
    let Results { scenario, system, .. } = results;
    if results.is_foreign() { format!("{scenario} on {system}") } else { scenario.clone() }
}

/// Writes a file, following symbolic links.
fn write_atomic(path: &Path, text: &str) -> Result<(), ReportError> {
    let written = match std::fs::canonicalize(path) {
        Ok(target) if target.is_file() => files::write_whole(&target, text.as_bytes()),
        // A device, a FIFO or a directory. Only the last one is an error.
        Ok(_) => std::fs::OpenOptions::new()
            .write(true)
            .open(path)
            .and_then(|mut file| file.write_all(text.as_bytes())),
        // The target of the link does not exist yet.
        Err(_) if path.is_symlink() => std::fs::write(path, text),
        Err(_) => files::write_whole(path, text.as_bytes()),
    };
    written.map_err(|source| ReportError::NotWritten { path: path.to_owned(), source })
}
