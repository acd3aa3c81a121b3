//! `chaos-ctl check-system` and `search`, and command-line overrides for system files.

use std::path::{Path, PathBuf};

use clap::Args;
use raft_console::units::HumanDuration;

use super::run::{default_run_dir, system_help};
use crate::events::Format;
use crate::exit::{Failure, ProgramExit};
use crate::faults::machine::MachineLimits;
use crate::output::{Output, invoked_name, quoted};
use crate::plan::{BUILTINS, FaultType};
use crate::scenario::search::Search;
use crate::scenario::{self, check_system};
use crate::system::SystemFile;

/// Validate a system-under-test definition and its client
///
/// Starts the cluster, tries each operation, restarts a node, cuts its links, and runs each fault
/// that the file defines. To test the system's correctness, use `chaos-ctl search`. Exit codes: 0
/// if everything works; 2 otherwise.
#[derive(Debug, Args)]
pub(super) struct CheckSystemArgs {
    /// The system file (see `chaos-ctl init --system`)
    #[arg(value_name = "FILE")]
    system: String,
    /// Override a setting in the file; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = name_and_value)]
    set: Vec<(String, String)>,
    /// The server binary
    #[arg(long, value_name = "PATH")]
    bin: Option<PathBuf>,
    /// The directory for logs and data [default: .raft/run-check-NAME]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

impl CheckSystemArgs {
    pub(super) async fn run(self) -> Result<ProgramExit, Failure> {
        let system = SystemFile::load(&self.system, &self.set)?;
        let dir = self.dir.unwrap_or_else(|| format!(".raft/run-check-{}", system.name).into());
        let machine = MachineLimits::probe(&system, &dir)?;
        let scenario = check_system::scenario(&system);
        let run = scenario::Run::silent(scenario, system, machine, self.bin.clone(), dir);
        let verdict = Box::pin(run.check_system()).await?;
        let options = options_text(&self.system, &self.set, self.bin.as_deref());
        Output::stdout().line(&format!("\nnext     {} search{options}", quoted(&invoked_name())));
        Ok(verdict)
    }
}

/// Run all applicable scenarios until one finds a violation
///
/// The scenarios most likely to find a bug run first, and each run uses a new seed. Exit codes: 0
/// if no run found a violation; 5: a safety guarantee was violated; 6: the cluster did not recover;
/// 9: a node crashed or panicked; 10: no run tested one of the system's guarantees conclusively.
#[derive(Debug, Args)]
pub(super) struct SearchArgs {
    #[arg(long, value_name = "SYSTEM", default_value = "raft", help = system_help())]
    system: String,
    /// The time budget; only the first run may exceed it
    #[arg(long = "for", value_name = "TIME", default_value = "10m")]
    duration: HumanDuration,
    /// The number of parallel runs [default: as many as the free CPU time and memory allow]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100))]
    jobs: Option<u32>,
    /// Override a system file setting; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = name_and_value)]
    set: Vec<(String, String)>,
    /// Skip these scenarios or fault types, separated by commas
    ///
    /// For example, `power-loss` is one scenario, and `power_loss` is the fault type.
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    skip: Vec<String>,
    /// Continue after a violation, and list the distinct findings at the end
    #[arg(long)]
    keep_going: bool,
    /// Print the result as one JSON object, and the progress on standard error
    #[arg(long)]
    json: bool,
    /// The seed for the first run and the run order
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// The server binary
    #[arg(long, value_name = "PATH")]
    bin: Option<PathBuf>,
    /// The output directory for the latest run [default: .raft/run-search-SYSTEM]
    ///
    /// An earlier run in it is overwritten. Without this option, an earlier run that failed is kept
    /// under another name.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

impl SearchArgs {
    pub(super) async fn run(self) -> Result<ProgramExit, Failure> {
        let system = SystemFile::load(&self.system, &self.set)?;
        self.skip.iter().try_for_each(|name| check_skipped(name, &system))?;
        let format = if self.json { Format::Json } else { Format::Brief };
        let dir = match self.dir {
            Some(dir) => dir,
            None => default_run_dir("search", &system, format)?,
        };
        let search = Search {
            options: options_text(&self.system, &self.set, self.bin.as_deref()),
            settings: self.set,
            jobs: self.jobs,
            skipped: self.skip,
            keeps_going: self.keep_going,
            is_json: self.json,
            bin: self.bin.or_else(|| system.custom_server()),
            seed: self.seed.unwrap_or_else(|| rand::random_range(1..1_000_000)),
            duration: self.duration.0,
            system,
            dir,
        };
        Box::pin(search.run()).await
    }
}

/// Checks that a value of `--skip` names a scenario or a fault type.
fn check_skipped(name: &str, system: &SystemFile) -> Result<(), Failure> {
    let custom = system.faults.keys().map(String::as_str);
    let faults: Vec<&str> = FaultType::built_in().map(|fault| fault.name).chain(custom).collect();
    if faults.contains(&name) || BUILTINS.iter().any(|(scenario, _)| *scenario == name) {
        return Ok(());
    }
    let hint = format!(
        "expected a scenario from `chaos-ctl list`, or one of the faults {}",
        faults.join(", ")
    );
    Err(Failure::usage(format!("invalid value `{name}` for --skip")).hint(hint))
}

/// The options of `chaos-ctl run` for a system with these settings.
pub(super) fn options(system: &str, set: &[(String, String)]) -> Vec<(&'static str, String)> {
    let mut options = Vec::new();
    if system != SystemFile::default().name {
        options.push(("--system", system.to_owned()));
    }
    options.extend(set.iter().map(|(name, value)| ("--set", format!("{name}={value}"))));
    options
}

/// Formats these options and `--bin` for a command line, each with a leading space.
fn options_text(system: &str, set: &[(String, String)], bin: Option<&Path>) -> String {
    let bin = bin.map(|path| ("--bin", path.display().to_string()));
    let options = options(system, set).into_iter().chain(bin);
    options
        .map(|(option, value)| format!(" {option} {}", quoted(&value)))
        .collect::<Vec<_>>()
        .concat()
}

pub(super) fn name_and_value(text: &str) -> Result<(String, String), String> {
    let pair = text.split_once('=').filter(|(name, _)| !name.is_empty());
    let (name, value) = pair.ok_or_else(|| "expected NAME=VALUE".to_owned())?;
    Ok((name.to_owned(), value.to_owned()))
}
