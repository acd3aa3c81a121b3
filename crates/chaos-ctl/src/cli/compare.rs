//! `chaos-ctl compare` compares two finished runs, in the terminal and as HTML.

use std::path::{Path, PathBuf};

use chaos_report::{Comparison, RunSummary};
use clap::Args;

use super::report::unreadable;
use crate::exit::{Failure, ProgramExit};
use crate::output::{Output, TextWidth};
use crate::verdict::comparison_table::comparison_lines;

/// Compare two runs: outages, throughput, latency and leader changes
///
/// For example, compare two server versions, or two systems. The command prints a table, and writes
/// an HTML page with both timelines. It reports a result as better or worse only if the difference
/// is statistically significant.
#[derive(Debug, Args)]
pub(super) struct CompareArgs {
    /// The directory of the first run
    #[arg(value_name = "RUN_DIR")]
    before: PathBuf,
    /// The directory of the second run
    #[arg(value_name = "RUN_DIR")]
    after: PathBuf,
    /// The HTML output file [default: compare.html, or none with --json]
    #[arg(long = "out", value_name = "FILE")]
    output: Option<PathBuf>,
    /// Print the results as one JSON object
    #[arg(long)]
    json: bool,
}

impl CompareArgs {
    pub(super) fn run(&self) -> Result<ProgramExit, Failure> {
        let comparison = Comparison::read([&self.before, &self.after]).map_err(unreadable)?;
        let page = match &self.output {
            None if self.json => None,
            None => Some(Path::new("compare.html")),
            Some(file) => Some(file.as_path()),
        };
        if let Some(file) = page {
            comparison.write(file).map_err(unreadable)?;
        }
        let mut output = Output::stdout();
        if self.json {
            output.line(&comparison.json().to_string());
            return Ok(ProgramExit::Done);
        }
        for line in lines(&comparison, TextWidth::of_stdout()) {
            output.line(&line);
        }
        if let Some(file) = page {
            output.line(&format!("\nboth timelines: {}", file.display()));
        }
        Ok(ProgramExit::Done)
    }
}

/// The run names, the results table and the notes.
fn lines(comparison: &Comparison, width: TextWidth) -> Vec<String> {
    let names = comparison.names();
    let column = names.iter().map(|name| name.chars().count()).max().unwrap_or(0);
    let runs = comparison.runs().iter().zip(comparison.systems());
    let runs = names.into_iter().zip(runs).map(|(name, (run, system))| {
        let RunSummary { dir, scenario, verdict, .. } = run;
        let line = format!("{name:<column$}  {scenario} on {system}, {verdict}: {}", dir.display());
        width.fold(&line, column + 2)
    });
    let mut lines: Vec<String> = runs.collect();
    lines.push(String::new());
    lines.extend(comparison_lines(names, &comparison.shown()));
    lines.push(String::new());
    lines.extend(width.fold(&comparison.limits(), 0).lines().map(str::to_owned));
    if !comparison.notes().is_empty() {
        lines.push(String::new());
    }
    lines.extend(comparison.notes().iter().map(|note| width.fold(&format!("note: {note}"), 6)));
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn table_fits_into_80_columns() {
        let run = Path::new(env!("CARGO_MANIFEST_DIR")).join("../chaos-report/tests/run");
        let comparison = Comparison::read([&run, &run]).unwrap();
        let width = TextWidth::of(80);
        let lines = lines(&comparison, width);
        let table = lines.iter().skip_while(|line| !line.is_empty());
        assert!(table.clone().all(|line| width.fits(line)), "{lines:#?}");
        let median = table.clone().find(|line| line.starts_with("median outage")).unwrap();
        assert_eq!(median, "median outage                 50.0 ms  50.0 ms  no change");
    }
}
