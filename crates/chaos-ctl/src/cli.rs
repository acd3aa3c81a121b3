//! The `chaos-ctl` command-line interface.

mod active_faults;
mod archive;
mod clean;
mod cluster_args;
mod compare;
mod control;
mod doctor;
mod down;
mod init;
mod list_faults;
mod logs;
mod ready_text;
mod report;
mod run;
mod status;
mod status_text;
mod system_args;
mod up;
mod verify;

use std::process::ExitCode;

use anyhow::Context as _;
use clap::{CommandFactory as _, Parser, Subcommand};
use raft_console::command_line::{self, Heading};
use raft_console::{exit, pages};

use crate::exit::{Failure, ProgramExit};
use crate::output;
use crate::scenario::search::Task;
use crate::system::scripted::template_client;

/// Run a local cluster, inject faults and verify the results.
#[derive(Debug, Parser)]
#[command(
    name = "chaos-ctl",
    version,
    propagate_version = true,
    after_help = EXAMPLES,
    after_long_help = format!("{EXAMPLES}\n\n{}", exit::help(&[ProgramExit::Refused, ProgramExit::NotFound, ProgramExit::TimedOut])),
    max_term_width = command_line::COLUMNS_MAX
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

const HEADINGS: [Heading; 4] = [
    Heading { title: "Cluster", first: "up" },
    Heading { title: "Faults", first: "kill" },
    Heading { title: "Scenarios", first: "run" },
    Heading { title: "Setup", first: "init" },
];

const EXAMPLES: &str = "\
Examples:
  chaos-ctl up --kill-interval 15-30s   run a cluster and kill random nodes
  chaos-ctl up --dashboard              watch a cluster in a browser
  chaos-ctl run kill-leader             kill leaders under load and verify";

#[derive(Debug, Subcommand)]
enum Command {
    Up(up::UpArgs),
    Down(down::DownArgs),
    Status(status::StatusArgs),
    Logs(logs::LogsArgs),
    Clean(clean::CleanArgs),
    Kill(control::KillArgs),
    Stop(control::StopArgs),
    Start(control::StartArgs),
    Restart(control::RestartArgs),
    Pause(control::PauseArgs),
    Resume(control::ResumeArgs),
    Partition(control::PartitionArgs),
    Link(control::LinkArgs),
    Heal(control::HealArgs),
    PowerLoss(control::PowerLossArgs),
    Disk(control::DiskArgs),
    Run(run::RunArgs),
    Search(system_args::SearchArgs),
    #[command(skip)]
    SearchWorker(Task),
    CheckSystem(system_args::CheckSystemArgs),
    Plan(run::PlanArgs),
    Replay(run::ReplayArgs),
    Verify(verify::VerifyArgs),
    Report(report::ReportArgs),
    Compare(compare::CompareArgs),
    /// List the built-in scenarios
    List,
    ListFaults(list_faults::ListFaultsArgs),
    Init(init::InitArgs),
    Schema(init::SchemaArgs),
    Doctor(doctor::DoctorArgs),
    Completions(pages::Completions),
    Man(pages::ManPages),
}

/// Runs `chaos-ctl` and returns its exit code.
pub fn main() -> ExitCode {
    if let Some(code) = chaos_intercept::run_if_launcher().or_else(template_client::run_if_client) {
        return code;
    }
    let command = match Task::from_args() {
        Some(task) => Command::SearchWorker(task),
        None => command_line::parse::<Cli>(&HEADINGS).command,
    };
    let result = run(command).and_then(|code| match output::write_error() {
        // If the command failed too, its exit code takes precedence.
        Some(failure) if code != ProgramExit::Done => Err(Failure { code, ..failure }),
        Some(failure) => Err(failure),
        None => Ok(code),
    });
    match result {
        Ok(code) => code.into(),
        Err(failure) => {
            print_failure(&failure);
            failure.code.into()
        }
    }
}

fn run(command: Command) -> Result<ProgramExit, Failure> {
    // A single thread is enough, and leaves the cores to the servers. Link proxies and the
    // dashboard need a second thread.
    let needs_second_thread = match &command {
        Command::Run(_)
        | Command::SearchWorker(_)
        | Command::Replay(_)
        | Command::Compare(_)
        | Command::CheckSystem(_) => true,
        Command::Up(up) => up.needs_thread(),
        _ => false,
    };
    let runtime = if needs_second_thread {
        tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()
    } else {
        tokio::runtime::Builder::new_current_thread().enable_all().build()
    };
    runtime.context("could not start the runtime")?.block_on(async {
        match command {
            Command::Up(up) => up.run().await,
            Command::Down(down) => down.run().await,
            Command::Status(status) => status.run().await,
            Command::Logs(logs) => logs.run().await,
            Command::Kill(args) => args.send().await,
            Command::Stop(args) => args.send().await,
            Command::Start(args) => args.send().await,
            Command::Restart(args) => args.send().await,
            Command::Pause(args) => args.send().await,
            Command::Resume(args) => args.send().await,
            Command::Partition(args) => args.send().await,
            Command::Link(args) => args.send().await,
            Command::Heal(args) => args.send().await,
            Command::PowerLoss(args) => args.send().await,
            Command::Disk(args) => args.send().await,
            Command::Run(run) => run.run().await,
            Command::Search(args) => args.run().await,
            Command::SearchWorker(task) => task.run().await,
            Command::CheckSystem(args) => args.run().await,
            Command::Plan(plan) => plan.run(),
            Command::Replay(replay) => replay.run().await,
            Command::Verify(verify) => verify.run(),
            Command::Report(report) => report.run(),
            Command::Compare(args) => args.run().await,
            Command::List => Ok(run::list()),
            Command::ListFaults(args) => args.run(),
            Command::Clean(args) => args.run(),
            Command::Init(args) => args.run(),
            Command::Schema(args) => Ok(args.run()),
            Command::Doctor(doctor) => doctor.run().await,
            Command::Completions(args) => Ok(print(&args.run(Cli::command()))),
            Command::Man(args) => Ok(print(&args.run(Cli::command())?)),
        }
    })
}

fn print(text: &str) -> ProgramExit {
    if !text.is_empty() {
        output::Output::stdout().line(text.trim_end());
    }
    ProgramExit::Done
}

/// Prints the error and its hint to standard error.
fn print_failure(failure: &Failure) {
    let hint = failure.hint.as_ref().map_or_default(|hint| format!("\nhint: {hint}\n"));
    output::print_stderr(&format!("error: {}\n{hint}", failure.error));
}
