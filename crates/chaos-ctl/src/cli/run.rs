//! `chaos-ctl run`, `plan` and `list` run and show scenarios.

mod replay;

use std::path::{Path, PathBuf};

use clap::Args;
use raft_config::ClusterSpec;
use raft_console::units::HumanDuration;

pub(super) use self::replay::ReplayArgs;
use super::archive::archive;
use super::cluster_args::ClusterArgs;
use super::system_args::{self, name_and_value};
use crate::dashboard::{Dashboard, DashboardAddress, RunKind};
use crate::events::Format;
use crate::exit::{Failure, ProgramExit};
use crate::faults::machine::MachineLimits;
use crate::output::{Output, TextWidth, invoked_name, quoted};
use crate::plan::{BUILTINS, Scenario, Timing, builtin};
use crate::scenario;
use crate::system::{self, SystemFile};
use crate::verdict::check_text::ResultDetail;

/// Run a scenario: start a cluster, inject faults under load, and check the result
///
/// Exit codes: 0 if all checks passed; 5: a safety guarantee was violated; 6: the cluster did not
/// recover, or was slower than expected; 9: a node crashed or panicked; 10: the run is
/// inconclusive. The limits of a built-in scenario apply only to a release build of raft-server.
#[derive(Debug, Args)]
pub(super) struct RunArgs {
    /// Compare with a fault-free baseline run
    ///
    /// The baseline runs afterwards, with the same workload and duration. The verdict covers both
    /// runs.
    #[arg(long = "baseline")]
    against_calm: bool,
    #[command(flatten)]
    selection: ScenarioArgs,
    #[arg(long, value_name = "SYSTEM", default_value = "raft", conflicts_with = "config",
          help = system_help(), help_heading = "Cluster")]
    system: String,
    /// Override a system file setting; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = name_and_value,
          hide_short_help = true, help_heading = "Cluster")]
    set: Vec<(String, String)>,
    /// Take the settings and the number of nodes from this cluster file
    ///
    /// The run starts a new cluster, with its own ports and data directories.
    #[arg(
        short = 'f',
        long,
        value_name = "FILE",
        hide_short_help = true,
        help_heading = "Cluster"
    )]
    config: Option<PathBuf>,
    /// Start with empty data directories, as every run does
    #[arg(long = "fresh", hide = true)]
    _fresh: bool,
    /// The server binary
    #[arg(long, value_name = "PATH", hide_short_help = true, help_heading = "Cluster")]
    bin: Option<PathBuf>,
    /// Use TLS for all connections
    #[arg(long, hide_short_help = true, help_heading = "Cluster")]
    tls: bool,
    /// An environment variable for all servers; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = name_and_value,
          hide_short_help = true, help_heading = "Cluster")]
    env: Vec<(String, String)>,
    /// Serve a live dashboard
    ///
    /// You can also inject faults from the dashboard. ADDR is a port, or an address such as
    /// 0.0.0.0:8080 for a container [default: a free port on loopback].
    #[arg(long, value_name = "ADDR", num_args = 0..=1, require_equals = true,
          default_missing_value = "127.0.0.1:0", help_heading = "Output")]
    dashboard: Option<DashboardAddress>,
    #[command(flatten)]
    output: RunOutputArgs,
    /// The output directory. It must be new or empty, or hold an earlier run, which is overwritten
    /// [default: .raft/run-SCENARIO, or .raft/run-SCENARIO-SYSTEM; an earlier run that failed is
    /// kept under another name]
    #[arg(long, value_name = "DIR", hide_short_help = true, help_heading = "Output")]
    dir: Option<PathBuf>,
}

pub(super) fn system_help() -> String {
    let names: Vec<&str> = system::BUILTIN.iter().map(|(name, _)| *name).collect();
    format!("System under test: {} or a file", names.join(", "))
}

/// What a run prints.
#[derive(Debug, Args)]
struct RunOutputArgs {
    /// Print events as they occur, and list all checks
    #[arg(short, long, conflicts_with = "json", help_heading = "Output")]
    verbose: bool,
    /// Print all results, and the evidence for all checks
    #[arg(long, help_heading = "Output")]
    details: bool,
    /// Print only the results, as one JSON object
    #[arg(long, help_heading = "Output")]
    json: bool,
}

impl RunOutputArgs {
    fn format(&self) -> Format {
        match (self.json, self.verbose) {
            (true, _) => Format::Silent,
            (false, true) => Format::Text,
            (false, false) => Format::Brief,
        }
    }

    /// With a baseline, passed checks are omitted to leave space for the comparison.
    fn detail(&self, against_calm: bool) -> ResultDetail {
        match (self.details, against_calm && !self.verbose) {
            (true, _) => ResultDetail::Full,
            (false, true) => ResultDetail::Minimal,
            (false, false) => ResultDetail::Short,
        }
    }
}

/// Show a scenario's fault schedule without running it
#[derive(Debug, Args)]
pub(super) struct PlanArgs {
    #[command(flatten)]
    selection: ScenarioArgs,
    /// The maximum number of faults to show
    #[arg(long, value_name = "N", default_value_t = 30, help_heading = "Output")]
    most: usize,
    /// Show the scenario file instead
    #[arg(long, help_heading = "Output")]
    yaml: bool,
}

/// A scenario and its overrides.
#[derive(Clone, Debug, Args)]
struct ScenarioArgs {
    /// A built-in scenario (see `chaos-ctl list`), a scenario file, or a fault of the system file
    #[arg(value_name = "SCENARIO", required_unless_present = "list")]
    scenario: Option<String>,
    /// List the built-in scenarios
    #[arg(long, hide_short_help = true)]
    list: bool,
    /// The random seed
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// The number of faults
    #[arg(long, value_name = "N", conflicts_with = "duration",
          value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rounds: Option<u32>,
    /// How long to inject faults
    #[arg(long, value_name = "TIME", hide_short_help = true)]
    duration: Option<HumanDuration>,
    /// The number of nodes
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=9),
          hide_short_help = true, help_heading = "Cluster")]
    nodes: Option<u16>,
    /// The number of concurrent requests
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(2..=1000))]
    concurrency: Option<u16>,
    /// The read consistency. Stale reads go to all nodes, and the checks should detect them
    #[arg(long, value_name = "MODE", value_parser = ["linearizable", "stale"], hide_short_help = true)]
    consistency: Option<String>,
}

impl ScenarioArgs {
    /// The scenario, adapted to a system's node count and workload.
    fn scenario_for(mut self, system: &SystemFile) -> Result<(Scenario, u64), Failure> {
        let has_few_nodes = self.nodes.is_none() && system.nodes.is_some_and(|nodes| nodes < 3);
        let is_valid = self.scenario(system).is_ok();
        let hint = "with so few nodes, use kill-all or power-loss";
        self.nodes = self.nodes.or(system.nodes);
        let (mut scenario, seed) = self.scenario(system).map_err(|failure| {
            if has_few_nodes && is_valid { failure.hint(hint) } else { failure }
        })?;
        if self.is_builtin(system) {
            system::adapt_builtin(system, &mut scenario);
        } else {
            system::adapt_defaults(system, &mut scenario)?;
        }
        Ok((scenario, seed))
    }

    /// Whether the scenario is not a file of the user.
    fn is_builtin(&self, system: &SystemFile) -> bool {
        let name = self.scenario.as_deref().unwrap_or_default();
        builtin(name).is_some() || system.scenario(name).is_some()
    }

    fn scenario(&self, system: &SystemFile) -> Result<(Scenario, u64), Failure> {
        let name = self.scenario.as_deref().unwrap_or_default();
        let mut scenario = find(name, system)?;
        if let Some(rounds) = self.rounds {
            scenario.rounds = Some(rounds);
            scenario.duration = None;
        }
        if let Some(duration) = self.duration {
            scenario.duration = Some(duration);
            scenario.rounds = None;
        }
        if let Some(nodes) = self.nodes {
            scenario.nodes = nodes;
        }
        if let Some(concurrency) = self.concurrency {
            scenario.load.concurrency = concurrency;
        }
        if let Some(consistency) = &self.consistency {
            scenario.load.consistency.clone_from(consistency);
        }
        scenario.revalidate().map_err(Failure::usage)?;
        let seed = self.seed.or(scenario.seed);
        Ok((scenario, seed.unwrap_or_else(|| rand::random_range(1..1_000_000))))
    }
}

/// Finds a scenario by name or path.
pub(super) fn find(name: &str, system: &SystemFile) -> Result<Scenario, Failure> {
    if let Some(scenario) = system.scenario(name).or_else(|| builtin(name)) {
        return Ok(scenario);
    }
    let path = Path::new(name);
    if path.is_file() || name.contains('/') || path.extension().is_some() {
        return Ok(Scenario::load(path)?);
    }
    let known = system.faults.keys().map(String::as_str).chain(BUILTINS.map(|(known, _)| known));
    let similar = known.filter(|known| {
        known.contains(name)
            || name.contains(known)
            || known.split('-').any(|part| name.contains(part))
    });
    let similar: Vec<&str> = similar.collect();
    let faults: Vec<&str> = system.faults.keys().map(String::as_str).collect();
    let hint = if !similar.is_empty() {
        format!("did you mean {}?", similar.join(" or "))
    } else if faults.is_empty() {
        "`chaos-ctl list` lists the scenarios; a file name must contain / or .yaml".to_owned()
    } else {
        format!("`chaos-ctl list` lists the scenarios; the system adds {}", faults.join(", "))
    };
    Err(Failure::usage(format!("unknown scenario `{name}`")).hint(hint))
}

/// Prints the names and descriptions of the built-in scenarios.
pub(super) fn list() -> ProgramExit {
    Output::stdout().line(&list_text(TextWidth::of_stdout()));
    ProgramExit::Done
}

fn list_text(width: TextWidth) -> String {
    let lines = BUILTINS.iter().map(|(name, _)| {
        let shows = builtin(name).map_or_default(|scenario| scenario.shows);
        width.fold(&format!("{name:<18}  {shows}"), 20)
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// The command that reproduces a run. `scenario` is a name or a file, and `options` are those that
/// cannot be derived from `run`.
fn repro(run: &scenario::Run, scenario: &str, options: &[(&str, Option<String>)]) -> String {
    let mut argv = vec![invoked_name(), "run".to_owned(), scenario.to_owned()];
    let own = [("--bin", run.bin.as_ref().map(|path| path.display().to_string()))];
    let env = run.env.iter().map(|(name, value)| ("--env", Some(format!("{name}={value}"))));
    for (option, value) in options.iter().cloned().chain(own).chain(env) {
        argv.extend(value.into_iter().flat_map(|value| [option.to_owned(), value]));
    }
    let flags = [("--tls", run.tls), ("--baseline", run.against_calm)];
    argv.extend(flags.iter().filter(|(_, is_set)| *is_set).map(|(flag, _)| (*flag).to_owned()));
    argv.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ")
}

impl RunArgs {
    /// The options that override the scenario or specify the cluster file, with their values.
    fn options(&self, seed: u64) -> Vec<(&'static str, Option<String>)> {
        let selection = &self.selection;
        let options = [
            ("--seed", Some(seed.to_string())),
            ("--rounds", selection.rounds.map(|rounds| rounds.to_string())),
            ("--duration", selection.duration.map(|duration| duration.to_string())),
            ("--nodes", selection.nodes.map(|nodes| nodes.to_string())),
            ("--concurrency", selection.concurrency.map(|count| count.to_string())),
            ("--consistency", selection.consistency.clone()),
            ("--config", self.config.as_ref().map(|path| path.display().to_string())),
        ];
        let system = system_args::options(&self.system, &self.set).into_iter();
        options.into_iter().chain(system.map(|(option, value)| (option, Some(value)))).collect()
    }

    /// Reads the system file and checks that the other options are compatible with it.
    fn system(&self) -> Result<SystemFile, Failure> {
        let system = SystemFile::load(&self.system, &self.set)?;
        if self.tls
            && let Some(reason) = system.adapter().tls_unsupported_reason()
        {
            return Err(Failure::usage(reason));
        }
        if let Some((name, _)) =
            self.env.iter().find(|(name, _)| system.settings.contains_key(name))
            && system.path.is_some()
        {
            let message = format!("--env cannot override {name}, which is a system file setting");
            return Err(Failure::usage(message).hint("use --set"));
        }
        if self.selection.consistency.is_some() {
            system.adapter().check_consistency_option(&system)?;
        }
        Ok(system)
    }

    pub(super) async fn run(self) -> Result<ProgramExit, Failure> {
        if self.selection.list {
            return Ok(list());
        }
        let system = self.system()?;
        let file = self.cluster_file()?;
        let (scenario, seed) = self.scenario(&system, file.as_ref())?;
        let ignored_config =
            if file.is_none() && system.is_default() { ignored_config() } else { None };
        if self.against_calm && scenario.is_fault_free() {
            let message = format!("--baseline needs faults, but {} has none", scenario.name);
            return Err(Failure::usage(message));
        }

        let options = self.options(seed);
        let output = self.output.format();
        let dir = match self.dir {
            Some(dir) => dir,
            None => default_run_dir(&scenario.name, &system, output)?,
        };
        let dashboard = match self.dashboard {
            Some(address) => Some(Dashboard::open(address, RunKind::Scenario).await?),
            None => None,
        };
        let feed = dashboard.as_ref().map(|dashboard| dashboard.feed().clone());
        if let Some(dashboard) = &dashboard {
            dashboard.announce(output.is_text());
        }
        let mut run = scenario::Run {
            scenario,
            has_builtin_limits: self.selection.is_builtin(&system),
            seed,
            machine: MachineLimits::probe(&system, &dir)?,
            dir,
            settings: file,
            ignored_config,
            bin: self.bin.or_else(|| system.custom_server()),
            system,
            tls: self.tls,
            env: self.env,
            against_calm: self.against_calm,
            excuses_busy_machine: true,
            output,
            detail: self.output.detail(self.against_calm),
            repro: String::new(),
            feed,
        };
        run.repro = repro(&run, &self.selection.scenario.unwrap_or_default(), &options);
        let outcome = Box::pin(run.run()).await;
        if let Some(dashboard) = dashboard {
            if let Err(failure) = &outcome {
                dashboard.feed().verdict("HARNESS ERROR", &failure.error);
            }
            dashboard.shutdown().await;
        }
        outcome
    }
}

/// The default run directory. An earlier run in it is archived if it failed.
pub(super) fn default_run_dir(
    scenario: &str,
    system: &SystemFile,
    output: Format,
) -> Result<PathBuf, Failure> {
    let suffix = if system.is_default() { String::new() } else { format!("-{}", system.name) };
    let dir = PathBuf::from(format!(".raft/run-{scenario}{suffix}"));
    if let Some(kept) = archive(&dir)?
        && output.is_text()
    {
        let kept = kept.display();
        Output::stdout().line(&format!("kept       the previous run failed: {kept}\n"));
    }
    Ok(dir)
}

impl RunArgs {
    /// Loads the file that `--config` specifies.
    fn cluster_file(&self) -> Result<Option<ClusterSpec>, Failure> {
        let Some(path) = self.config.clone() else { return Ok(None) };
        ClusterArgs { config: Some(path), ..ClusterArgs::default() }.load().map(Some)
    }

    /// The scenario and its seed, adapted to the system and the cluster file.
    fn scenario(
        &self,
        system: &SystemFile,
        file: Option<&ClusterSpec>,
    ) -> Result<(Scenario, u64), Failure> {
        let mut selection = self.selection.clone();
        let Some(file) = file else { return selection.scenario_for(system) };
        selection.nodes = selection.nodes.or(u16::try_from(file.nodes.len()).ok());
        let is_builtin = selection.is_builtin(system);
        let (mut scenario, seed) = selection.scenario_for(system)?;
        // The limits in a user's scenario are meant for the user's cluster.
        if is_builtin {
            scenario.expect = Timing::of(file).adapt(scenario.expect);
        }
        Ok((scenario, seed))
    }
}

/// The cluster file that other commands would use here, if its timing is not the default.
fn ignored_config() -> Option<PathBuf> {
    let path = ClusterSpec::locate(None).ok()??;
    (Timing::of(&ClusterSpec::load(&path).ok()?) != Timing::default()).then_some(path)
}

impl PlanArgs {
    pub(super) fn run(&self) -> Result<ProgramExit, Failure> {
        if self.selection.list {
            return Ok(list());
        }
        let (scenario, seed) = self.selection.scenario(&SystemFile::default())?;
        let text = if self.yaml {
            scenario.to_yaml().trim_end().to_owned()
        } else {
            plan_text(&scenario, seed, self.most, TextWidth::of_stdout())
        };
        Output::stdout().line(&text);
        Ok(ProgramExit::Done)
    }
}

/// Renders the scenario and the fault schedule for this seed.
fn plan_text(scenario: &Scenario, seed: u64, limit: usize, width: TextWidth) -> String {
    let shows = format!("{}  {}", scenario.name, scenario.shows);
    let shows = width.fold(&shows, scenario.name.len() + 2);
    let faults = scenario::plan_lines(scenario, seed, limit).join("\n");
    format!("{shows}\nseed {seed}\n\n{faults}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::expect_view;

    #[test]
    fn the_list_of_scenarios_fits_the_terminal() {
        expect_view("list.txt", list_text);
    }

    #[test]
    fn a_word_of_a_command_can_be_pasted_into_a_shell() {
        assert_eq!(quoted("./my-server"), "./my-server");
        assert_eq!(quoted("BUG=a node's $vote"), r"'BUG=a node'\''s $vote'");
    }

    #[test]
    fn the_plan_of_a_seed_fits_the_terminal() {
        let scenario = builtin("overlap").unwrap();
        expect_view("plan.txt", |width| plan_text(&scenario, 7, 10, width));
    }
}
