//! `chaos-ctl report` writes the HTML report of a finished run, or a picture of its timeline.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use chaos_report::ReportError;
use clap::Args;

use crate::exit::{Failure, ProgramExit};
use crate::output::Output;

/// Write the report of a run as one HTML file
#[derive(Debug, Args)]
pub(super) struct ReportArgs {
    /// The directory of a run
    #[arg(value_name = "RUN_DIR")]
    run: PathBuf,
    /// Write only the timeline, as a picture for other documents
    ///
    /// The picture is written in light colours to FILE, and in dark colours to a second file, whose
    /// name ends in -dark. A device or FIFO gets only the first.
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
}

impl ReportArgs {
    pub(super) fn run(&self) -> Result<ProgramExit, Failure> {
        let written = match &self.svg {
            Some(file) => chaos_report::write_pictures(&self.run, file),
            None => chaos_report::write(&self.run).map(|path| vec![path]),
        };
        let mut output = Output::stdout();
        for path in written.map_err(unreadable)? {
            output.line(&path.display().to_string());
        }
        Ok(ProgramExit::Done)
    }
}

/// The failure if this path is the directory or the report of a bench.
pub(super) fn refuse_bench(path: &Path) -> Option<Failure> {
    (path.ends_with("bench.json") || path.join("bench.json").is_file()).then(|| {
        let what = format!("{} is a run of `raft-client bench`, not of a scenario", path.display());
        Failure::usage(what).hint("`raft-client bench compare RUN RUN` compares two such runs")
    })
}

/// The failure if a run cannot be read, or if its report cannot be written.
pub(super) fn unreadable(error: ReportError) -> Failure {
    if let ReportError::NoResults { path, .. } = &error
        && let Some(failure) = path.parent().and_then(refuse_bench)
    {
        return failure;
    }
    let hint = match &error {
        ReportError::NotWritten { .. } => None,
        // A run creates its event log first, and writes its results last.
        ReportError::NoResults { path, source }
            if source.kind() == ErrorKind::NotFound
                && path.with_file_name("events.jsonl").exists() =>
        {
            Some("the run has no results yet: it is still going on, or it was killed")
        }
        ReportError::NoResults { .. } => {
            Some("RUN_DIR is a directory that `chaos-ctl run` created")
        }
        ReportError::Damaged { .. } => {
            Some("the report needs this file, which a run writes at its end. Repeat the run")
        }
        ReportError::Schema { .. } => Some("use the version of `chaos-ctl` that wrote the file"),
    };
    Failure::usage(format!("{:#}", anyhow::Error::from(error))).maybe_hint(hint)
}
