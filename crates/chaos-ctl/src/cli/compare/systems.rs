//! Runs several systems in turns, under the same load and faults.

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use chaos_report::{MeasuredSystem, SystemComparison};
use clap::Args;
use raft_console::numbers::{grouped, rounded};
use raft_console::units::Count;

use super::CompareArgs;
use crate::cli::report::unreadable;
use crate::cli::run::{default_run_dir, find};
use crate::cli::system_args::{self, name_and_value};
use crate::events::Format;
use crate::exit::{Failure, ProgramExit};
use crate::faults::machine::MachineLimits;
use crate::output::{Output, TextWidth, invoked_name, print_stderr, quoted};
use crate::plan::{LoadPlan, Scenario, builtin};
use crate::process::signals::Signals;
use crate::scenario::Run;
use crate::system::{Operation, SystemFile, adapt_builtin, adapt_defaults};

const DEFAULT_SCENARIO: &str = "failure-modes";

/// The default number of clients. With a client script, each is a process.
const CLIENTS: u16 = 20;

/// The default rate. On two cores, it leaves a restarted JVM enough CPU time to catch up.
const RATE: u64 = 200;

/// The options that apply only to systems.
#[derive(Debug, Default, PartialEq, Args)]
pub(super) struct SystemOptions {
    /// The faults: a built-in scenario, or a scenario file [default: failure-modes]
    #[arg(long, value_name = "SCENARIO")]
    scenario: Option<String>,
    /// The number of faults
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rounds: Option<u32>,
    /// Requests per second [default: 200]
    ///
    /// The rate applies to the latencies and during the faults. A system file's `load.rate` can
    /// lower the default.
    #[arg(long, value_name = "N", value_parser = positive_rate)]
    rate: Option<Count>,
    /// The number of concurrent requests [default: 20]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(2..=1000))]
    concurrency: Option<u16>,
    /// Override a setting in each system file that has it; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = name_and_value, hide_short_help = true)]
    set: Vec<(String, String)>,
    /// The random seed
    #[arg(long, value_name = "N", hide_short_help = true)]
    seed: Option<u64>,
    /// The output directory, with a run for each system [default: .raft/run-compare-SYSTEM]
    #[arg(long, value_name = "DIR", hide_short_help = true)]
    dir: Option<PathBuf>,
}

fn positive_rate(text: &str) -> Result<Count, String> {
    match text.parse::<Count>().map_err(|error| error.to_string())? {
        Count(0) => Err("the rate must be above 0".to_owned()),
        rate => Ok(rate),
    }
}

/// A system, with the argument and the settings that select it.
struct Subject {
    argument: String,
    set: Vec<(String, String)>,
    file: SystemFile,
}

impl SystemOptions {
    fn subjects(&self, arguments: &[PathBuf]) -> Result<Vec<Subject>, Failure> {
        let mut subjects: Vec<Subject> = Vec::new();
        for argument in arguments.iter().map(|path| path.display().to_string()) {
            let settings = SystemFile::load(&argument, &[])?.settings;
            let mut set = self.set.clone();
            set.retain(|(name, _)| settings.contains_key(name));
            let file = SystemFile::load(&argument, &set)?;
            if subjects.iter().any(|other| other.file.name == file.name) {
                let message = format!("two systems have the name {}", file.name);
                return Err(
                    Failure::usage(message).hint("change `name` in a copy of the system file")
                );
            }
            subjects.push(Subject { argument, set, file });
        }
        let is_used = |setting: &&_| subjects.iter().any(|subject| subject.set.contains(setting));
        match self.set.iter().find(|setting| !is_used(setting)) {
            Some((name, _)) => Err(Failure::usage(format!("no system has the setting `{name}`"))),
            None => Ok(subjects),
        }
    }

    /// The scenario with a load that all systems accept.
    fn scenario(&self, subjects: &[Subject]) -> Result<Scenario, Failure> {
        let name = self.scenario.as_deref().unwrap_or(DEFAULT_SCENARIO);
        let mut scenario = find(name, &SystemFile::default())?;
        let is_builtin = builtin(name).is_some();
        if is_builtin {
            scenario.expect = scenario.expect.without_limits();
            scenario.load.rate = None;
            scenario.load.concurrency = CLIENTS;
        }
        if self.rounds.is_some() {
            scenario.rounds = self.rounds;
            scenario.duration = None;
        }
        let chosen_rate = self.rate.or(scenario.load.rate);
        scenario.load.rate = chosen_rate.or(Some(Count(RATE)));
        scenario.load.concurrency = self.concurrency.unwrap_or(scenario.load.concurrency);
        scenario.load.portable = true;
        let can_get = |subject: &Subject| subject.file.operations.contains(&Operation::Get);
        if (is_builtin || scenario.load.mix == LoadPlan::default().mix)
            && !subjects.iter().all(can_get)
        {
            scenario.load.mix.retain(|kind, _| kind == "put");
        }
        scenario.nodes = common_size(subjects)?.unwrap_or(scenario.nodes);
        scenario.seed =
            self.seed.or(scenario.seed).or_else(|| Some(rand::random_range(1..1_000_000)));

        for Subject { file, .. } in subjects {
            if let Some((rate, limit)) = chosen_rate.zip(file.load.rate)
                && limit.0 < rate.0
            {
                let message =
                    format!("{} allows at most {} requests per second", file.name, limit.0);
                return Err(
                    Failure::usage(message).hint("lower --rate, or raise `load.rate` in its file")
                );
            }
            if is_builtin {
                adapt_builtin(file, &mut scenario);
            } else {
                adapt_defaults(file, &mut scenario)?;
            }
        }
        scenario.load.rate = chosen_rate.or(scenario.load.rate);
        let unsuitable = |error| {
            Failure::usage(format!("{name}: {error}")).hint("--scenario selects other faults")
        };
        scenario.revalidate().map_err(unsuitable)?;
        Ok(scenario)
    }

    fn run(&self, subject: Subject, scenario: &Scenario, output: Format) -> Result<Run, Failure> {
        let Subject { argument, set, file } = subject;
        let dir = match &self.dir {
            Some(dir) => dir.join(&file.name),
            None => default_run_dir("compare", &file, output)?,
        };
        let mut argv =
            vec![invoked_name(), "run".to_owned(), dir.join("scenario.yaml").display().to_string()];
        argv.extend(
            system_args::options(&argument, &set)
                .into_iter()
                .flat_map(|(option, value)| [option.to_owned(), value]),
        );
        let repro = argv.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ");
        let machine = MachineLimits::probe(&file, &dir)?;
        let bin = file.custom_server();
        Ok(Run { output, repro, ..Run::silent(scenario.clone(), file, machine, bin, dir) })
    }
}

/// The number of nodes that the system files require, if any does.
fn common_size(subjects: &[Subject]) -> Result<Option<u16>, Failure> {
    let mut sizes =
        subjects.iter().filter_map(|Subject { file, .. }| Some((&file.name, file.nodes?)));
    let Some((name, nodes)) = sizes.next() else { return Ok(None) };
    match sizes.find(|(_, other)| *other != nodes) {
        Some((other, count)) => {
            Err(Failure::usage(format!("`nodes` is {nodes} for {name}, but {count} for {other}")))
        }
        None => Ok(Some(nodes)),
    }
}

impl CompareArgs {
    pub(super) async fn compare_systems(&self) -> Result<ProgramExit, Failure> {
        let subjects = self.options.subjects(&self.subjects)?;
        let scenario = self.options.scenario(&subjects)?;
        if let Some(dir) = self.page().and_then(Path::parent)
            && !Path::new(".").join(dir).is_dir()
        {
            return Err(Failure::usage(format!("--out: {} is not a directory", dir.display())));
        }
        let format = if self.json { Format::Silent } else { Format::Brief };
        let runs = subjects.into_iter().map(|subject| self.options.run(subject, &scenario, format));
        let runs: Vec<Run> = runs.collect::<Result<_, _>>()?;
        let comparison = SystemComparison::new(self.measure(&runs).await?);

        let mut output = Output::stdout();
        if self.json {
            output.line(&comparison.json().to_string());
        } else {
            output.line(&text(&comparison, TextWidth::of_stdout()));
        }
        if let Some(file) = self.page() {
            comparison.write(file).map_err(unreadable)?;
            if !self.json {
                output
                    .line(&format!("\nthis table, and a chart of the outages: {}", file.display()));
            }
        }
        Ok(ProgramExit::Done)
    }

    /// The short benchmarks come first, so that a system that cannot start wastes little time.
    async fn measure(&self, runs: &[Run]) -> Result<Vec<MeasuredSystem>, Failure> {
        let mut signals = Signals::listen().context("could not listen for signals")?;
        let mut begin = |number: usize, text: String| {
            if signals.has_arrived() {
                return Err(Failure::new(ProgramExit::Interrupted, "interrupted"));
            }
            self.progress(&format!("[{number}/{}] {text}", 2 * runs.len()));
            Ok(())
        };
        let mut systems = Vec::new();
        for (number, run) in (1..).zip(runs) {
            let name = run.system.name.clone();
            begin(number, format!("{name}: throughput and latency, without faults"))?;
            let [saturated, paced] = Box::pin(run.measure_speed()).await?;
            self.progress(&format!(
                "      {} writes per second",
                grouped(rounded(saturated.ops_per_s))
            ));
            let dir = run.dir.clone();
            systems.push(MeasuredSystem {
                name,
                saturated,
                paced,
                dir,
                ..MeasuredSystem::default()
            });
        }
        for ((number, run), system) in (runs.len() + 1..).zip(runs).zip(&mut systems) {
            self.progress("");
            begin(number, format!("{}: faults", system.name))?;
            system.results = Box::pin(run.results()).await?;
            let results = &system.results;
            if matches!(
                results.exit,
                ProgramExit::Interrupted | ProgramExit::Usage | ProgramExit::Internal
            ) {
                let message = format!("{}: {}", system.name, results.why);
                return Err(Failure::new(results.exit, message).maybe_hint(results.hint.clone()));
            }
        }
        Ok(systems)
    }

    fn progress(&self, text: &str) {
        if self.json { print_stderr(text) } else { Output::stdout().line(text) }
    }
}

/// The table, the method, the timeouts and the notes.
fn text(comparison: &SystemComparison, width: TextWidth) -> String {
    let names = comparison.systems().iter().map(|system| system.name.clone()).collect();
    let metrics = comparison.rows().into_iter().map(|row| (row.title, row.cells));
    let rows: Vec<(String, Vec<String>)> =
        [(String::new(), names)].into_iter().chain(metrics).collect();
    let title_width = rows.iter().map(|(title, _)| title.chars().count()).max().unwrap_or(0);
    let cell_width = |column: usize| {
        rows.iter().map(|(_, cells)| cells[column].chars().count()).max().unwrap_or(0)
    };
    let mut lines = vec![String::new()];
    for (title, cells) in &rows {
        let cells = cells
            .iter()
            .enumerate()
            .map(|(column, cell)| format!("{cell:>0$}", cell_width(column)));
        lines.push(format!("{title:<title_width$}  {}", cells.collect::<Vec<_>>().join("  ")));
    }
    lines.extend([String::new(), width.fold(&comparison.method(), 0), String::new()]);
    let timings = comparison.timings().into_iter();
    lines.extend(timings.map(|(name, timing)| width.fold(&format!("{name}: {timing}"), 2)));
    lines.extend(comparison.notes().iter().map(|note| width.fold(&format!("note: {note}"), 6)));
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn subjects(more: &str) -> Vec<Subject> {
        let text = format!("version: 1\nname: x\nports: [A]\nstart: a\nclient: b\n{more}");
        let files = [SystemFile::default(), SystemFile::parse(Path::new("x"), &text).unwrap()];
        files.map(|file| Subject { argument: String::new(), set: Vec::new(), file }).into()
    }

    #[test]
    fn all_systems_get_the_load_that_the_weakest_accepts() {
        let scenario = SystemOptions::default().scenario(&subjects("load: {rate: 90, value: 32}"));
        let load = scenario.unwrap().load;
        assert_eq!((load.rate, load.value.0, load.portable), (Some(Count(90)), 32, true));
        assert_eq!(load.mix_text(), "get=40,put=45");
    }

    #[test]
    fn nobody_reads_if_one_system_cannot() {
        for operations in ["operations: [put]", "operations: [append, list]"] {
            let scenario = SystemOptions::default().scenario(&subjects(operations)).unwrap();
            assert_eq!(scenario.load.mix.keys().collect::<Vec<_>>(), ["put"]);
        }
    }

    #[test]
    fn a_chosen_rate_is_offered_or_rejected() {
        let options = SystemOptions { rate: Some(Count(1500)), ..SystemOptions::default() };
        assert_eq!(options.scenario(&subjects("")).unwrap().load.rate, Some(Count(1500)));
        let rejected = options.scenario(&subjects("load: {rate: 90}")).unwrap_err();
        assert_eq!(rejected.error, "x allows at most 90 requests per second");
    }
}
