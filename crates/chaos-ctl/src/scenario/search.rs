//! `chaos-ctl search` runs shortened versions of the scenarios that apply to a system, until one
//! finds a violation.

mod findings;
mod order;
mod swarm;
mod table;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use raft_api::discovery::ports;
use raft_console::units::HumanDuration;
use rand::SeedableRng as _;
use rand::rngs::ChaCha8Rng;

use self::findings::Findings;
use self::table::Table;
use super::start::StartError;
use super::{FinishedRun, Run};
use crate::events::counted;
use crate::exit::{Failure, ProgramExit, headline};
use crate::faults::machine::MachineLimits;
use crate::output::{Output, TextWidth, invoked_name};
use crate::plan::{Fault, Requirement, Scenario};
use crate::process::signals::Signals;
use crate::system::{Promise, SystemFile, quoted};
use crate::verdict::text::finding_text;

/// After this fraction of its time, a search enables `strict_renames`: power losses then also
/// revert directory changes, as POSIX allows.
const STRICT_START_FRACTION: f64 = 0.8;

/// The options of a search.
#[derive(Debug)]
pub(crate) struct Search {
    pub(crate) system: SystemFile,
    pub(crate) bin: Option<PathBuf>,
    /// The run directory, which each run overwrites. After a finding, later runs use a new one.
    pub(crate) dir: PathBuf,
    /// The seed of the first run. Each later run increments it.
    pub(crate) seed: u64,
    /// No run starts after this time.
    pub(crate) duration: Duration,
    /// The `chaos-ctl run` options that select the system, each with a leading space.
    pub(crate) options: String,
    /// The scenarios and faults to skip.
    pub(crate) skipped: Vec<String>,
    pub(crate) keeps_going: bool,
    pub(crate) is_json: bool,
}

/// A search in progress.
struct RunningSearch {
    search: Search,
    machine: MachineLimits,
    started_at: Instant,
    table: Table,
    findings: Findings,
    output: Output,
    width: TextWidth,
    has_tried_strict_renames: bool,
    /// Whether the nodes fail to start under the seccomp filter for disk faults.
    refuses_disk_filter: bool,
}

impl Search {
    pub(crate) async fn run(self) -> Result<ProgramExit, Failure> {
        let mut signals = Signals::listen().context("could not listen for signals")?;
        let machine = MachineLimits::probe(&self.system, &self.dir)?;
        let (scenarios, table) =
            order::applicable(&self.system, &machine, &self.skipped, self.seed);
        let count = counted(scenarios.len(), "scenario");
        let duration = HumanDuration(self.duration);
        let banner = format!(
            "searching {} for {duration} with the {count} that it supports; seed {}\n",
            self.system.name, self.seed
        );
        let mut running = RunningSearch {
            search: self,
            machine,
            started_at: Instant::now(),
            table,
            findings: Findings::default(),
            output: Output::stdout(),
            width: TextWidth::of_stdout(),
            has_tried_strict_renames: false,
            refuses_disk_filter: false,
        };
        for warning in running.machine.warnings(running.width) {
            running.print_text(&warning);
        }
        running.print_text(&banner);
        let mut order = order::order(&scenarios);
        while !running.is_over() && !signals.has_arrived() {
            let Some(scenario) = running.next(&scenarios, &mut order) else { break };
            if let Some(finished) = Box::pin(running.execute(&scenario, &scenarios)).await? {
                running.record(&finished, scenario.strict_renames);
            }
        }
        Ok(running.end(signals.has_arrived()))
    }

    /// Whether `strict_renames` makes a difference for a scenario.
    fn has_strict_variant(&self, scenario: &Scenario) -> bool {
        let loses_power = scenario.faults().any(|fault| matches!(fault, Fault::PowerLoss(_)));
        loses_power && !self.system.strict_names && self.system.filters_disks(scenario)
    }
}

impl RunningSearch {
    fn print_text(&mut self, text: &str) {
        if !self.search.is_json {
            self.output.line(text);
        }
    }

    /// Whether the search must end.
    fn is_over(&self) -> bool {
        let has_no_time =
            self.table.runs() > 0 && self.search.duration <= self.started_at.elapsed();
        has_no_time || self.stops_at_finding() || self.output.is_closed()
    }

    /// Whether a finding ends the search. A faulty client or a harness error always does, because
    /// every later run would fail too.
    fn stops_at_finding(&self) -> bool {
        if self.search.keeps_going { self.findings.has_error() } else { self.findings.count() > 0 }
    }

    /// The next scenario, with its seed. `None` if no scenario can run.
    fn next<'a>(
        &mut self,
        all: &'a [Scenario],
        order: &mut impl Iterator<Item = &'a Scenario>,
    ) -> Option<Scenario> {
        let can_run = |scenario: &&Scenario| {
            !(self.refuses_disk_filter && scenario.requires(Requirement::Disk))
        };
        // `order` is endless, so at least one scenario must be able to run.
        all.iter().find(can_run)?;
        let is_late =
            self.search.duration.mul_f64(STRICT_START_FRACTION) <= self.started_at.elapsed();
        let is_strict = is_late && !self.table.is_unproven(Promise::Durable);
        let first_strict =
            all.iter().filter(can_run).find(|scenario| self.search.has_strict_variant(scenario));
        let scenario = match first_strict {
            Some(scenario) if is_strict && !self.has_tried_strict_renames => scenario,
            _ => order.find(can_run)?,
        };
        let strict_renames = is_strict && self.search.has_strict_variant(scenario);
        self.has_tried_strict_renames |= strict_renames;
        let seed = self.search.seed.wrapping_add(self.table.runs());
        let mut scenario = Scenario { seed: Some(seed), strict_renames, ..scenario.clone() };
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        swarm::vary(&mut scenario, &self.search.system, &self.search.skipped, &mut random);
        if self.search.system.nodes.is_none() && self.table.has_run(&scenario.name) {
            order::resize(&mut scenario, &mut random);
        }
        Some(scenario)
    }

    /// Runs a scenario, retrying a failed start once. `None` if the nodes do not start under the
    /// disk fault filter.
    async fn execute(
        &mut self,
        scenario: &Scenario,
        all: &[Scenario],
    ) -> Result<Option<FinishedRun>, Failure> {
        // A long search would otherwise reserve all ports.
        ports::release_all();
        let run = self.build_run(scenario);
        let is_failed_start =
            |failure: &Failure| matches!(failure.code, ProgramExit::Usage | ProgramExit::NotReady);
        let mut finished = Box::pin(run.execute(scenario)).await;
        if let Err(StartError { failure, .. }) = &finished
            && is_failed_start(failure)
        {
            let error = failure.error.lines().next().unwrap_or_default();
            let text = format!("{} did not start, retrying: {error}", scenario.name);
            self.print_text(&table::timed(self.started_at.elapsed(), &text, self.width));
            finished = Box::pin(run.execute(scenario)).await;
        }
        let needs_filter = |other: &&Scenario| self.search.system.filters_disks(other);
        let has_others = !all.iter().all(|other| needs_filter(&other));
        match finished {
            Ok(mut finished) => {
                finished.save();
                Ok(Some(finished))
            }
            Err(StartError { failure, have_nodes_run: true })
                if is_failed_start(&failure) && needs_filter(&scenario) && has_others =>
            {
                for other in all.iter().filter(needs_filter) {
                    self.table.exclude(
                        &other.name,
                        "the nodes did not start under the seccomp filter for disk faults",
                    );
                }
                self.refuses_disk_filter = true;
                let text = format!("continuing the search without disk faults: {}", failure.error);
                self.print_text(&text);
                Ok(None)
            }
            Err(error) => Err(error.into()),
        }
    }

    fn build_run(&self, scenario: &Scenario) -> Run {
        let Search { system, bin, dir, options, seed, .. } = &self.search;
        let mut dir = dir.components().collect::<PathBuf>().into_os_string();
        if self.findings.count() > 0 {
            // Include the seed in the directory name, so that a later search does not overwrite
            // this run.
            dir.push(format!("-{seed}-{}", self.findings.kept_runs() + 1));
        }
        let dir = PathBuf::from(dir);
        // Suggest `run` rather than `replay`, which would use the saved copy of the system file and
        // miss any fix that the user makes.
        let file = quoted(&dir.join("scenario.yaml").to_string_lossy());
        let repro = format!("{} run {file}{options}", invoked_name());
        let machine = self.machine.clone();
        Run { repro, ..Run::silent(scenario.clone(), system.clone(), machine, bin.clone(), dir) }
    }

    fn record(&mut self, FinishedRun { results, dir, .. }: &FinishedRun, is_strict: bool) {
        self.print_text(&table::progress(
            results,
            is_strict,
            self.started_at.elapsed(),
            self.width,
        ));
        self.table.add(results);
        // Verdicts are ordered by severity. Those above `Interrupted` are worse than inconclusive.
        let has_failed = ProgramExit::Interrupted < results.exit;
        if has_failed && self.findings.add(results, dir) {
            let end = if self.is_over() { "" } else { "\n" };
            self.print_text(&(finding_text(results, dir, self.width) + end));
        }
    }

    fn end(mut self, is_interrupted: bool) -> ProgramExit {
        let without_finding =
            if is_interrupted { ProgramExit::Interrupted } else { self.table.exit() };
        let exit = self.findings.exit().unwrap_or(without_finding);
        let found = match self.findings.count() {
            0 => "no violation".to_owned(),
            count => counted(count, "distinct finding"),
        };
        let reason = format!("{found} in {}", self.table.summary());
        let name = &self.search.system.name;
        if self.search.is_json {
            let mut result = self.table.json();
            result["schema"] = "raft-chaos-search/1".into();
            result["system"] = name.as_str().into();
            result["seed"] = self.search.seed.into();
            result["verdict"] = exit.word().into();
            result["code"] = exit.exit_code().into();
            result["why"] = reason.into();
            result["findings"] = serde_json::json!(self.findings);
            self.output.line(&result.to_string());
        } else if !self.stops_at_finding() {
            self.output.line(&self.table.text(self.width));
            if self.findings.count() > 0 {
                self.output.line(&self.findings.text(self.width));
            }
            self.output.line(&format!(
                "\n{}",
                self.width.fold(&format!("{}  {name}  {reason}", headline(exit)), 2)
            ));
        }
        exit
    }
}
