//! `chaos-ctl compare` runs several systems and compares them, or compares two finished runs. It
//! prints a table, and writes it as HTML.

mod systems;

use std::path::{Path, PathBuf};

use chaos_report::{Comparison, RunSummary};
use clap::Args;

use self::systems::SystemOptions;
use super::report::unreadable;
use crate::exit::{Failure, ProgramExit};
use crate::output::{Output, TextWidth};
use crate::system::BUILTIN;
use crate::verdict::comparison_table::comparison_lines;

/// Compare systems under the same load and faults, or two runs
///
/// Given systems, as in `compare raft etcd mine.yaml`, the command runs them in turns, and shows
/// their throughput, latency, failure costs and lost writes.
///
/// Given two run directories, it reports a result as better or worse only if the loads are equal,
/// and the difference is statistically significant.
#[derive(Debug, Args)]
pub(super) struct CompareArgs {
    /// Two or more systems (raft, etcd or files), or the directories of two runs
    #[arg(value_name = "SYSTEM|RUN_DIR", required = true, num_args = 2..)]
    subjects: Vec<PathBuf>,
    /// The HTML output file [default: compare.html, or none with --json]
    #[arg(long = "out", value_name = "FILE")]
    output: Option<PathBuf>,
    /// Print the results as one JSON object
    #[arg(long)]
    json: bool,
    #[command(flatten, next_help_heading = "Systems")]
    options: SystemOptions,
}

/// Whether an argument names a system. A run's directory may have the name of a built-in system,
/// and a JSON file is a result.
fn is_system(subject: &Path) -> bool {
    let is_system_file = subject.is_file() && subject.extension().is_none_or(|kind| kind != "json");
    let is_builtin = BUILTIN.iter().any(|(name, _)| subject == Path::new(name));
    is_system_file || (is_builtin && !subject.join(chaos_files::results::FILE_NAME).exists())
}

impl CompareArgs {
    pub(super) async fn run(self) -> Result<ProgramExit, Failure> {
        let has_systems = self.subjects.iter().any(|subject| is_system(subject));
        let is_run = |subject: &&PathBuf| subject.is_dir() && !is_system(subject);
        match (self.subjects.iter().find(is_run), &self.subjects[..]) {
            (Some(_), _) if !has_systems && self.options != SystemOptions::default() => {
                Err(Failure::usage("finished runs have their load and faults already")
                    .hint("omit the options for systems, or compare systems instead of runs"))
            }
            (Some(run), _) if has_systems => {
                let message = format!("{} is a directory, and not a system", run.display());
                Err(Failure::usage(message).hint("compare either systems, or two finished runs"))
            }
            _ if has_systems => Box::pin(self.compare_systems()).await,
            (_, [before, after]) => self.compare_runs([before, after]),
            _ => Err(Failure::usage("only two runs can be compared at a time")),
        }
    }

    fn page(&self) -> Option<&Path> {
        self.output.as_deref().or((!self.json).then_some(Path::new("compare.html")))
    }

    fn compare_runs(&self, dirs: [&Path; 2]) -> Result<ProgramExit, Failure> {
        let comparison = Comparison::read(dirs).map_err(unreadable)?;
        let page = self.page();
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
