//! `chaos-ctl replay` repeats an earlier run.

use std::path::{Path, PathBuf};

use chaos_files::check::{Check, CheckId, CheckResult};
use chaos_files::results::Results;
use clap::Args;
use raft_config::{ClusterSpec, TlsMode};

use super::{RunOutputArgs, repro};
use crate::cli::system_args;
use crate::exit::{Failure, ProgramExit};
use crate::faults::machine::MachineLimits;
use crate::plan::Scenario;
use crate::scenario;
use crate::system::saved::{missing_files, saved_file};
use crate::system::{PROGRAM, SystemFile};

/// Replay a run, from its seed or with exactly the same faults
///
/// If the run's system file does not exist on this machine, the copies in the run directory are
/// used. They are executed, so replay only runs that you trust.
#[derive(Debug, Args)]
pub(in crate::cli) struct ReplayArgs {
    /// The run directory
    #[arg(value_name = "RUN_DIR")]
    run: PathBuf,
    /// Inject the recorded faults, into the same nodes at the same times, instead of using the seed
    #[arg(long)]
    executed: bool,
    /// System under test: raft, etcd or a file [default: the run's own]
    #[arg(long, value_name = "SYSTEM")]
    system: Option<String>,
    /// The server binary
    #[arg(long, value_name = "PATH")]
    bin: Option<PathBuf>,
    #[command(flatten)]
    output: RunOutputArgs,
    /// The directory for the new run [default: RUN_DIR-again]
    #[arg(long, value_name = "DIR", help_heading = "Output")]
    dir: Option<PathBuf>,
}

impl ReplayArgs {
    pub(in crate::cli) async fn run(self) -> Result<ProgramExit, Failure> {
        let name = if self.executed { "executed.yaml" } else { "scenario.yaml" };
        let file = self.run.join(name);
        let mut scenario = Scenario::load(&file).map_err(|error| {
            let is_not_found = error.is_not_found();
            let failure = Failure::from(error);
            if is_not_found { failure.hint("RUN_DIR is the directory of a run") } else { failure }
        })?;
        let Some(seed) = scenario.seed else {
            return Err(Failure::usage(format!("{} contains no seed", file.display())));
        };
        let default_dir = || {
            let mut name = self.run.file_name().unwrap_or_default().to_owned();
            name.push("-again");
            self.run.with_file_name(name)
        };
        let dir = self.dir.clone().unwrap_or_else(default_dir);
        let results = self.results()?;
        let name = self.system_name(&results)?;
        // The binary of another machine is looked up again.
        let is_usable =
            |(name, value): &(String, String)| name != PROGRAM || Path::new(value).exists();
        let set: Vec<_> = results.settings.clone().into_iter().filter(is_usable).collect();
        let system = SystemFile::load(&name, &set)?;
        let against_calm = results.checks.iter().any(|check| check.id == CheckId::Calm);
        let is_waived = |check: &Check| {
            check.id == CheckId::ShortOutages && check.verdict == CheckResult::NotExercised
        };
        if results.checks.iter().any(is_waived) {
            scenario.expect = scenario.expect.without_limits();
        }
        let mut cluster = ClusterSpec::load(&self.run.join("cluster.yaml")).ok();
        if let Some(cluster) = &mut cluster {
            // The run may come from another machine, so its files do not choose the binary.
            cluster.runner.bin = None;
        }
        let mut run = scenario::Run {
            scenario,
            has_builtin_limits: false,
            seed,
            machine: MachineLimits::probe(&system, &dir)?,
            dir,
            ignored_config: None,
            bin: self.bin.clone().or_else(|| system.custom_server()),
            system,
            tls: cluster.as_ref().is_some_and(|cluster| matches!(cluster.tls, TlsMode::On(_))),
            settings: cluster,
            env: Vec::new(),
            against_calm,
            excuses_busy_machine: true,
            output: self.output.format(),
            detail: self.output.detail(against_calm),
            repro: String::new(),
            feed: None,
        };
        let options = system_args::options(&name, &set).into_iter();
        let options: Vec<_> = options.map(|(option, value)| (option, Some(value))).collect();
        run.repro = repro(&run, &file.display().to_string(), &options);
        Box::pin(run.run()).await
    }

    /// The results of the run. Only they say which system it tested, and with which settings.
    fn results(&self) -> Result<Results, Failure> {
        let results = Results::of_run(&self.run);
        results.or_else(|| self.system.is_some().then(Results::default)).ok_or_else(|| {
            let message = format!("{} has no readable results.json", self.run.display());
            Failure::usage(message).hint("name the system with --system: raft, etcd or a file")
        })
    }

    /// The built-in system, or the path of the system file. The original is preferred to the run's
    /// copy, because the user may have fixed it, and because it has all its files.
    fn system_name(&self, results: &Results) -> Result<String, Failure> {
        if let Some(name) = &self.system {
            return Ok(name.clone());
        }
        let original = results.system_file.as_ref();
        Ok(match (original, saved_file(&self.run)) {
            (Some(original), _) if Path::new(original).is_file() => original.clone(),
            (_, Some(saved)) => self.complete_copy(&saved)?,
            (Some(original), None) => original.clone(),
            (None, None) => results.system.name().to_owned(),
        })
    }

    /// The path of the saved system file. Without all its files, another system would be tested.
    fn complete_copy(&self, saved: &Path) -> Result<String, Failure> {
        let missing = missing_files(&self.run);
        // A binary is never copied, but `--bin` replaces it.
        if missing.len() <= usize::from(self.bin.is_some()) {
            return Ok(saved.display().to_string());
        }
        let message =
            format!("{} needs files that are missing: {}", saved.display(), missing.join(", "));
        Err(Failure::usage(message).hint("put them next to it, or pass --system FILE"))
    }
}
