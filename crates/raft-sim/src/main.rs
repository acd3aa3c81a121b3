//! Searches for seeds that violate an invariant and replays them, or model-checks a small cluster.

mod explore_command;
mod mutants_command;
mod plan_file;
mod seed_search;
mod trial;

use std::io::{self, BufWriter, Write as _};
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;
use raft_sim::{Plan, run};

use seed_search::SeedSearch;
use trial::{VERDICT, VIOLATED};

const EXIT_CODES: &str = "\
Exit codes:
  0  no violation
  1  a search of 1000 seeds or more missed a required coverage mark
  2  error
  5  a guarantee was violated";

/// Simulate whole clusters under fault injection and check Raft's guarantees.
///
/// A seed determines the cluster and its fault schedule. Without a seed or a plan, the simulator
/// searches many seeds, and shrinks a failing plan to the faults needed to reproduce the failure.
#[derive(Parser)]
#[command(version, arg_required_else_help = true, args_conflicts_with_subcommands = true)]
#[command(after_help = EXIT_CODES, max_term_width = 100)]
struct Arguments {
    #[command(subcommand)]
    command: Option<Command>,
    /// Run this seed and show every event.
    #[arg(conflicts_with_all = ["from", "count", "plan"])]
    seed: Option<u64>,
    /// Run the plan in this file and show every event.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["from", "count"])]
    plan: Option<PathBuf>,
    /// First seed to search.
    #[arg(long, default_value_t = 1)]
    from: u64,
    /// Number of seeds to search.
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u64).range(1..))]
    count: u64,
    /// Number of search threads.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=256))]
    jobs: u64,
    /// Directory for the plans of failed runs.
    #[arg(long, value_name = "DIR", default_value = ".")]
    keep: PathBuf,
    /// Stop searching at the first violation and print only that violation.
    #[arg(long, conflicts_with_all = ["seed", "plan", "jobs", "keep"])]
    first: bool,
    /// Show only the result of a seed or plan.
    #[arg(long, short)]
    quiet: bool,
    /// Print a seed's plan without running it.
    #[arg(long, requires = "seed")]
    draw: bool,
}

#[derive(clap::Subcommand)]
enum Command {
    Explore(explore_command::Explore),
    Mutants(mutants_command::Mutants),
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let result = match arguments {
        Arguments { command: Some(Command::Explore(command)), .. } => command.run(),
        Arguments { command: Some(Command::Mutants(command)), .. } => command.run(),
        Arguments { plan: Some(path), quiet, .. } => {
            plan_file::read(&path).and_then(|plan| replay(plan, quiet))
        }
        Arguments { seed: Some(seed), draw: true, .. } => {
            write!(io::stdout(), "{}", Plan::draw(seed)).map(|()| 0)
        }
        Arguments { seed: Some(seed), quiet, .. } => replay(Plan::draw(seed), quiet),
        Arguments { first: true, from, count, .. } => mutants_command::first_violation(from, count),
        Arguments { from, count, jobs, keep, .. } => {
            SeedSearch { from, count, jobs, dir: &keep }.run()
        }
    };
    match result {
        Ok(code) => ExitCode::from(code),
        // The reader has closed the pipe, so there is nothing left to do.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => ExitCode::SUCCESS,
        Err(error) => {
            drop(writeln!(io::stderr(), "error: {error}"));
            ExitCode::from(2)
        }
    }
}

fn replay(plan: Plan, quiet: bool) -> io::Result<u8> {
    trial::report_on_panic(PathBuf::new());
    let mut stdout = io::stdout();
    let out: Option<Box<dyn io::Write>> = if quiet {
        None
    } else {
        writeln!(stdout, "{plan}")?;
        Some(Box::new(BufWriter::new(io::stdout())))
    };
    let report = run(plan, out);
    writeln!(
        stdout,
        "\nseed {}: trace hash {:016x}, {} events in {} simulated seconds",
        report.seed,
        report.hash,
        report.events,
        report.simulated_us / 1_000_000
    )?;
    match &report.violation {
        None => {
            writeln!(stdout, "no violation")?;
            Ok(0)
        }
        Some(violation) => {
            writeln!(stdout, "{VERDICT}{violation}")?;
            Ok(VIOLATED)
        }
    }
}
