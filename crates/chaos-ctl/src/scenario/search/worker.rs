//! The process that executes one run of a search.
//!
//! Each run has its own process, because signals, port reservations, CPU accounting and the open
//! file limit all apply to a whole process. The worker receives its [`Task`] as an argument, and
//! prints a [`Reply`].

use std::ffi::OsString;
use std::io::Write as _;
use std::process::Stdio;

use anyhow::Context as _;
use chaos_files::check::Check;
use chaos_files::results::Results;
use serde::{Deserialize, Serialize};

use crate::exit::{Failure, ProgramExit};
use crate::faults::machine::MachineLimits;
use crate::plan::Scenario;
use crate::process::spawner::Launch;
use crate::scenario::Run;
use crate::scenario::start::StartError;
use crate::system::{SystemFile, exe_path};
use crate::verdict::results::write_results;

/// The first argument of a worker.
const ARGUMENT: &str = "__search";

/// The result of a run, or why it has none.
pub(super) type Outcome = Result<Results, StartError>;

/// What a worker must run.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Task {
    /// The scenario as YAML.
    pub(super) scenario: String,
    pub(super) system: SystemSource,
    /// The values of `--set` and `--bin`.
    pub(super) settings: Vec<(String, String)>,
    pub(super) bin: Option<OsString>,
    pub(super) machine: MachineLimits,
    pub(super) dir: OsString,
    pub(super) repro: String,
    pub(super) is_alone: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum SystemSource {
    Builtin(String),
    /// The worker reads a copy, because the user may edit the file during the search.
    File {
        path: OsString,
        copy: OsString,
    },
}

#[derive(Serialize, Deserialize)]
enum Reply {
    Finished(Box<Results>),
    Failed { code: u8, error: String, hint: Option<String>, have_nodes_run: bool },
}

impl Task {
    /// The task of this process, if it is a worker.
    pub(crate) fn from_args() -> Option<Self> {
        let mut args = std::env::args_os().skip(1);
        args.next().filter(|first| first == ARGUMENT)?;
        serde_json::from_str(args.next()?.to_str()?).ok()
    }

    pub(super) fn launch(&self) -> Result<Launch, Failure> {
        let task = serde_json::to_string(self).expect("plain data serializes to JSON");
        Ok(Launch {
            program: exe_path()?,
            args: vec![ARGUMENT.into(), task.into()],
            env: Vec::new(),
            stdout: Stdio::piped(),
            stderr: Stdio::inherit(),
        })
    }

    /// Executes the run, and prints the reply.
    pub(crate) async fn run(self) -> Result<ProgramExit, Failure> {
        let reply = match Box::pin(self.execute()).await {
            Ok(results) => Reply::Finished(Box::new(results)),
            Err(StartError { failure: Failure { code, error, hint }, have_nodes_run }) => {
                Reply::Failed { code: code.exit_code(), error, hint, have_nodes_run }
            }
        };
        let reply = serde_json::to_string(&reply).expect("plain data serializes to JSON");
        writeln!(std::io::stdout(), "{reply}").context("could not report to the search")?;
        Ok(ProgramExit::Done)
    }

    async fn execute(self) -> Outcome {
        let scenario = Scenario::parse(&self.scenario).map_err(Failure::from)?;
        let system = match self.system {
            SystemSource::Builtin(name) => SystemFile::load(&name, &self.settings)?,
            SystemSource::File { path, copy } => {
                SystemFile::load_copy(copy.as_ref(), path.into(), &self.settings)?
            }
        };
        let bin = self.bin.map(Into::into);
        let run = Run::silent(scenario, system, self.machine, bin, self.dir.into());
        let run = Run { repro: self.repro, excuses_busy_machine: self.is_alone, ..run };
        let mut finished = Box::pin(run.execute(&run.scenario)).await?;
        if let Err(failure) = write_results(&finished.results, &finished.dir) {
            finished.results.not_written(&failure.error);
        }
        Ok(finished.results)
    }
}

/// Parses the output of a worker. `None` if it died before it replied.
pub(super) fn parse_reply(output: &str) -> Option<Outcome> {
    Some(match serde_json::from_str(output).ok()? {
        Reply::Finished(mut results) => {
            // These fields are not serialized.
            results.exit = verdict_of(results.code?);
            for check in &mut results.checks {
                check.code = Check::new(check.id, check.verdict, "", String::new()).code;
            }
            Ok(*results)
        }
        Reply::Failed { code, error, hint, have_nodes_run } => {
            let failure = Failure { code: verdict_of(code), error, hint };
            Err(StartError { failure, have_nodes_run })
        }
    })
}

/// The verdict with this exit code. It is never `TooSlow`, because a search has no timing limits.
fn verdict_of(code: u8) -> ProgramExit {
    let verdicts = [
        ProgramExit::Done,
        ProgramExit::Interrupted,
        ProgramExit::NotReady,
        ProgramExit::Usage,
        ProgramExit::Internal,
        ProgramExit::NotRecovered,
        ProgramExit::Crashed,
        ProgramExit::Unsafe,
    ];
    let verdict = verdicts.into_iter().find(|verdict| verdict.exit_code() == code);
    verdict.unwrap_or(ProgramExit::Inconclusive)
}
