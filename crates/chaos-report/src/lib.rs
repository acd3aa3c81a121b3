//! The report of a chaos run: [`write()`] reads the directory of a run and writes a self-contained
//! page, `report.html`, into it. [`write_pictures()`] writes only the timeline, for other documents.
//! [`Comparison`] compares two runs.
//!
//! * Users can send the page by mail and open it anywhere: the page loads nothing, and its content
//!   security policy forbids all loading. Without JavaScript the page shows everything; with
//!   JavaScript users can zoom the timeline.
//! * The report needs `results.json`. If any other file is missing or damaged, the page leaves out
//!   the section that needs this file, and says so.
//! * The page shows everything that it reads as text, never as markup, because names and messages
//!   come from processes that were being broken.
//! * The same files always give the same page, byte for byte. Memory and page size are bounded for
//!   runs of any length, because the reader counts long histories into bins line by line.

mod chart;
mod compare;
mod costs;
mod dashboard;
mod page;
mod run;
mod text;
mod violation;

use std::io::Write as _;
use std::path::{Path, PathBuf};

use chaos_files::results::Results;
use raft_console::files;

pub use chaos_files::check::is_busy;
pub use chaos_files::load_report::LAG_US_MIN;
pub use chaos_files::statistics::Trend;
use chart::picture::{self, Scheme};
#[doc(hidden)]
pub use compare::{CALM_DIR, CALM_NAMES, calm_figures};
pub use compare::{Comparison, Figure, RunSummary};
#[doc(hidden)]
pub use costs::costs;
pub use dashboard::dashboard_page;
pub use raft_console::numbers::{HumanMicros as Shown, grouped};
use run::Run;
#[doc(hidden)]
pub use run::clients::{client_findings, client_groups};
use run::span::Span;
pub use violation::{account, found, in_short, title, without_name};

/// Name of the page in the directory of the run.
pub const FILE_NAME: &str = "report.html";

/// Why [`write()`] wrote no report.
#[derive(Debug, thiserror::Error)]
pub enum ReportError {
    /// `results.json` is missing or cannot be read, and the report needs it.
    #[error("could not read {path}", path = path.display())]
    NoResults {
        /// Path of `results.json`.
        path: PathBuf,
        /// Error of the operating system.
        source: std::io::Error,
    },
    /// `results.json` does not have the form that `chaos-ctl` writes.
    #[error("{path} is damaged", path = path.display())]
    Damaged {
        /// Path of `results.json`.
        path: PathBuf,
        /// Error of the JSON parser.
        source: serde_json::Error,
    },
    /// Another version of `chaos-ctl` wrote the results.
    #[error("{path} has schema {found:?}, but this program reads {expected:?}", path = path.display(), expected = chaos_files::results::SCHEMA)]
    Schema {
        /// Path of `results.json`.
        path: PathBuf,
        /// Schema that the file names.
        found: String,
    },
    /// The page or a picture could not be written.
    #[error("could not write {path}", path = path.display())]
    NotWritten {
        /// Path of the page or picture.
        path: PathBuf,
        /// Error of the operating system.
        source: std::io::Error,
    },
}

/// Writes `report.html` into the directory of a run, replaces an older report, and returns the path
/// of the page. If the run was compared with a calm run, the page shows both.
pub fn write(dir: &Path) -> Result<PathBuf, ReportError> {
    let calm_results = run::read_results(dir)?.calm;
    // The timelines of both runs get the same time axis.
    let calm_length_us = calm_results.as_ref().map_or(0, |calm| Span::of(calm).length_us);
    let run = Run::read_at_least(dir, calm_length_us)?;
    let calm = calm_results.is_some().then(|| {
        Run::read_at_least(&dir.join(CALM_DIR), run.span.length_us)
            .map_err(|error| format!("the calm run is missing: {error}"))
    });
    let path = dir.join(FILE_NAME);
    write_whole(&path, &page::render(&run, calm.as_ref()))?;
    Ok(path)
}

/// Writes the timeline of a run as an SVG picture in light colours to `file`, and in dark colours to
/// a second file, whose name ends in `-dark`. Returns the paths of both. If `file` is a device or a
/// FIFO, only the light picture is written there, and no path is returned.
pub fn write_pictures(dir: &Path, file: &Path) -> Result<Vec<PathBuf>, ReportError> {
    let run = Run::read(dir)?;
    write_whole(file, &picture::draw(&run, Scheme::Light))?;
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
    write_whole(&dark_file, &picture::draw(&run, Scheme::Dark))?;
    Ok(vec![file.to_owned(), dark_file])
}

/// Internal: the scenario of a run, with the name of a foreign system: `power-loss on redis`.
#[doc(hidden)]
pub fn run_name(results: &Results) -> String {
    let Results { scenario, system, .. } = results;
    if results.is_foreign() { format!("{scenario} on {system}") } else { scenario.clone() }
}

/// Writes a file, and follows symbolic links.
fn write_whole(path: &Path, text: &str) -> Result<(), ReportError> {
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
