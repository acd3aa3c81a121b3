//! `chaos-ctl report` writes the HTML report of a finished run, or an image of its timeline.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use chaos_report::ReportError;
use clap::Args;

use crate::exit::{Failure, ProgramExit};
use crate::output::Output;

/// Generate a self-contained HTML report for a run
#[derive(Debug, Args)]
pub(super) struct ReportArgs {
    /// The run directory
    #[arg(value_name = "RUN_DIR")]
    run: PathBuf,
    /// Write only the timeline, as an image for other documents
    ///
    /// The light version is written to FILE, and the dark version to a second file with the suffix
    /// -dark. If FILE is a device or FIFO, only the light version is written.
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

/// Returns an error if this path is a benchmark directory or report.
pub(super) fn reject_bench_run(path: &Path) -> Option<Failure> {
    (path.ends_with("bench.json") || path.join("bench.json").is_file()).then(|| {
        let message =
            format!("{} is a `raft-client bench` run, not a scenario run", path.display());
        Failure::usage(message).hint("`raft-client bench compare RUN RUN` compares two such runs")
    })
}

/// Converts an error from reading a run or writing its report.
pub(super) fn unreadable(error: ReportError) -> Failure {
    if let ReportError::NoResults { path, .. } = &error
        && let Some(failure) = path.parent().and_then(reject_bench_run)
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
            Some("the run has no results yet: it is still in progress, or it was killed")
        }
        ReportError::NoResults { .. } => {
            Some("RUN_DIR is a directory that `chaos-ctl run` created")
        }
        ReportError::Damaged { .. } => Some(
            "the report needs this file, which is written when a run completes. Rerun the \
                 scenario",
        ),
        ReportError::Schema { .. } => Some("use the version of `chaos-ctl` that wrote the file"),
    };
    Failure::usage(format!("{:#}", anyhow::Error::from(error))).maybe_hint(hint)
}
