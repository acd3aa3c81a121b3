//! `chaos-ctl search` runs shortened versions of the scenarios that apply to a system, until one
//! finds a violation.
//!
//! The runs are parallel, but that must never cause a finding. A failure that overload or another
//! cluster could explain is therefore repeated alone. If clusters turn out to share ports or files,
//! the active runs are cancelled, and the search continues with one run at a time.

mod capacity;
mod dirs;
mod findings;
mod order;
mod pool;
mod queue;
mod swarm;
mod table;
mod worker;

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use chaos_files::progress::PROGRESS_FILE;
use chaos_files::results::Results;
use raft_console::units::HumanDuration;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep, sleep_until};

use self::dirs::{SearchDirs, has_node_data};
use self::findings::Findings;
use self::pool::{FinishedJob, Job, Pool};
use self::queue::Queue;
use self::table::{Table, has_failed};
pub(crate) use self::worker::Task;
use self::worker::{Outcome, SystemSource, parse_reply};
use super::start::{StartError, check_system_is_outside};
use crate::events::counted;
use crate::exit::{Failure, ProgramExit, headline};
use crate::faults::machine::MachineLimits;
use crate::output::{Output, TextWidth, invoked_name, print_stderr, quoted};
use crate::plan::Scenario;
use crate::process::signals::Signals;
use crate::system::{Promise, SystemFile};
use crate::verdict::text::finding_text;

/// After this time without a line, the search says which runs are active.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(30);

/// How often the search measures its runs, and may add one.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

const CONFLICT: &str = "two clusters may need the same port or file";

/// The options of a search.
#[derive(Debug)]
pub(crate) struct Search {
    pub(crate) system: SystemFile,
    /// The values of `--set`.
    pub(crate) settings: Vec<(String, String)>,
    pub(crate) bin: Option<PathBuf>,
    /// The run directory, which each run overwrites. After a failure, later runs use a new one.
    pub(crate) dir: PathBuf,
    /// The seed of the first run. Each later run increments it.
    pub(crate) seed: u64,
    /// The active runs are stopped after this time, once any run has had a result.
    pub(crate) duration: Duration,
    /// The number of parallel runs. `None` to adapt it to the machine.
    pub(crate) jobs: Option<u32>,
    /// The `chaos-ctl run` options that select the system, each with a leading space.
    pub(crate) options: String,
    /// The scenarios and faults to skip.
    pub(crate) skipped: Vec<String>,
    pub(crate) keeps_going: bool,
    pub(crate) is_json: bool,
}

/// What a search knows about running several clusters of its system at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Isolation {
    /// No cluster has become ready yet.
    Unknown,
    /// Nothing shows a conflict so far.
    Assumed,
    /// Two clusters have become ready side by side.
    Confirmed,
    /// Only one cluster may run at a time.
    Serial,
}

/// A search in progress.
struct RunningSearch<'a> {
    search: &'a Search,
    system: SystemSource,
    machine: MachineLimits,
    started_at: Instant,
    printed_at: Instant,
    /// Whether a run has ended that need not be repeated.
    has_result: bool,
    queue: Queue<'a>,
    /// The failed runs that must be repeated alone.
    repeats: VecDeque<Scenario>,
    pool: Pool,
    dirs: SearchDirs,
    jobs_started: u64,
    isolation: Isolation,
    table: Table,
    findings: Findings,
    output: Output,
    width: TextWidth,
}

impl Search {
    pub(crate) async fn run(self) -> Result<ProgramExit, Failure> {
        let mut signals = Signals::listen().context("could not listen for signals")?;
        check_system_is_outside(&self.system, &self.dir)?;
        let machine = MachineLimits::probe(&self.system, &self.dir)?;
        let dirs = SearchDirs::open(&self.dir, self.seed)?;
        let (scenarios, table) =
            order::applicable(&self.system, &machine, &self.skipped, self.seed);
        let mut running = RunningSearch {
            search: &self,
            system: dirs.save_system(&self.system)?,
            machine,
            started_at: Instant::now(),
            printed_at: Instant::now(),
            has_result: false,
            queue: Queue::new(&self, &scenarios),
            repeats: VecDeque::new(),
            pool: Pool::new(&self.dir)?,
            dirs,
            jobs_started: 0,
            isolation: if self.jobs == Some(1) { Isolation::Serial } else { Isolation::Unknown },
            table,
            findings: Findings::default(),
            output: Output::stdout(),
            width: TextWidth::of_stdout(),
        };
        running.announce(scenarios.len());
        let exit = Box::pin(running.run_jobs(&mut signals)).await;
        let stopped = running.stop(matches!(exit, Ok(ProgramExit::Interrupted))).await;
        match exit.and_then(|exit| stopped.map(|()| exit)) {
            Ok(exit) => Ok(running.end(exit)),
            Err(failure) if running.table.runs() == 0 => Err(failure),
            Err(failure) => Err(Failure { code: running.end(failure.code), ..failure }),
        }
    }
}

impl RunningSearch<'_> {
    fn announce(&mut self, scenarios: usize) {
        for warning in self.machine.warnings(self.width) {
            self.print_text(&warning);
        }
        let Search { system, duration, seed, .. } = self.search;
        let count = counted(scenarios, "scenario");
        let duration = HumanDuration(*duration);
        self.print_text(&format!(
            "searching {} for {duration} with the {count} that it supports; seed {seed}\n",
            system.name
        ));
    }

    fn print_text(&mut self, text: &str) {
        self.printed_at = Instant::now();
        if self.search.is_json {
            print_stderr(&anstream::adapter::strip_str(text).to_string());
        } else {
            self.output.line(text);
        }
    }

    fn print_timed(&mut self, text: &str) {
        self.print_text(&table::timed(self.started_at.elapsed(), text, self.width));
    }

    /// Whether a finding ends the search. A faulty client or a harness error always does, because
    /// every later run would fail too.
    fn stops_at_finding(&self) -> bool {
        if self.search.keeps_going { self.findings.has_error() } else { self.findings.count() > 0 }
    }

    /// Runs jobs until the search must end. Returns its verdict, apart from any findings.
    async fn run_jobs(&mut self, signals: &mut Signals) -> Result<ProgramExit, Failure> {
        if self.search.system.ports.has_fixed() {
            self.run_serially("the system has fixed ports").await?;
        }
        let mut samples = interval(SAMPLE_INTERVAL);
        samples.set_missed_tick_behavior(MissedTickBehavior::Delay);
        while !self.stops_at_finding() && !self.output.is_closed() && !self.is_out_of_time() {
            self.start_job().await?;
            let remaining = self.search.duration.saturating_sub(self.started_at.elapsed());
            tokio::select! {
                biased;
                _ = signals.next() => return Ok(ProgramExit::Interrupted),
                finished = self.pool.next_finished() => match finished? {
                    Some(finished) => self.on_finished(finished).await?,
                    None => break,
                },
                _ = samples.tick(), if self.isolation != Isolation::Serial => self.sample().await?,
                () = sleep(remaining), if self.has_result => (),
                () = sleep_until(self.printed_at + PROGRESS_INTERVAL) => self.print_active_runs(),
            }
        }
        let pending = self.pool.jobs().filter(|job| job.is_repeat).map(|job| &job.scenario);
        if let Some(scenario) = self.repeats.iter().chain(pending).next() {
            self.table.doubt(format!("no time was left to repeat {} alone", scenario.name));
        }
        Ok(self.table.exit())
    }

    /// However short the time is, the search needs one result.
    fn is_out_of_time(&self) -> bool {
        self.has_result && self.search.duration <= self.started_at.elapsed()
    }

    fn print_active_runs(&mut self) {
        let names: Vec<&str> = self.pool.jobs().map(|job| job.scenario.name.as_str()).collect();
        self.print_timed(&format!("still running {}", names.join(", ")));
    }

    /// Whether another job may join the active ones.
    fn may_add_job(&self) -> bool {
        let has_capacity = match self.search.jobs {
            Some(jobs) => self.pool.count() < jobs,
            None => self.pool.has_capacity(),
        };
        let is_safe = match self.isolation {
            Isolation::Unknown | Isolation::Serial => false,
            Isolation::Assumed => self.pool.count() < 2,
            Isolation::Confirmed => true,
        };
        let is_repeating = !self.repeats.is_empty() || self.pool.jobs().any(|job| job.is_repeat);
        has_capacity && is_safe && !is_repeating
    }

    /// Starts the next job, if one is due.
    async fn start_job(&mut self) -> Result<(), Failure> {
        if self.pool.count() > 0 && !self.may_add_job() {
            return Ok(());
        }
        let elapsed = self.started_at.elapsed();
        let is_first = self.table.runs() == 0 && self.pool.count() == 0;
        let is_repeat = !self.repeats.is_empty();
        let scenario = if !is_repeat && (is_first || elapsed < self.search.duration) {
            self.queue.next(elapsed, &self.table)
        } else {
            self.repeats.pop_front()
        };
        let Some(scenario) = scenario else { return Ok(()) };

        self.jobs_started += 1;
        let is_alone = is_repeat || self.isolation == Isolation::Serial;
        let job = Job { number: self.jobs_started, scenario, is_repeat, is_alone };
        let task = self.task(&job);
        self.pool.start(job, &task).await
    }

    fn task(&self, job: &Job) -> Task {
        let Search { settings, bin, options, .. } = self.search;
        let dir = self.dirs.job(job.number);
        // Suggest `run` rather than `replay`, which would use the saved copy of the system file and
        // miss any fix that the user makes.
        let file = quoted(&dir.join("scenario.yaml").to_string_lossy());
        Task {
            scenario: job.scenario.to_yaml(),
            system: self.system.clone(),
            settings: settings.clone(),
            bin: bin.clone().map(Into::into),
            machine: self.machine.clone(),
            dir: dir.into(),
            repro: format!("{} run {file}{options}", quoted(&invoked_name())),
            is_alone: job.is_alone,
        }
    }

    /// Measures the jobs, and checks that their clusters are isolated.
    async fn sample(&mut self) -> Result<(), Failure> {
        let dirs = self.pool.jobs().map(|job| self.dirs.job(job.number));
        let ready: Vec<PathBuf> = dirs.filter(|dir| dir.join(PROGRESS_FILE).exists()).collect();
        self.pool.sample();
        if let Some(file) = self.pool.shared_file() {
            return self.run_serially(&format!("all clusters write {}", file.display())).await;
        }
        let is_durable = self.search.system.promises.contains(&Promise::Durable);
        match (self.isolation, &ready[..]) {
            (Isolation::Unknown, [dir]) if is_durable && !has_node_data(dir) => {
                self.run_serially("the nodes have stored nothing in $DATA").await?;
            }
            (Isolation::Unknown, [_]) => self.isolation = Isolation::Assumed,
            (Isolation::Assumed, [_, _]) => self.isolation = Isolation::Confirmed,
            _ => (),
        }
        Ok(())
    }

    /// Continues with one run at a time. The active runs may have disturbed each other, so they
    /// start over.
    async fn run_serially(&mut self, reason: &str) -> Result<(), Failure> {
        if self.isolation != Isolation::Serial {
            self.isolation = Isolation::Serial;
            self.print_timed(&format!("running one scenario at a time: {reason}"));
        }
        for FinishedJob { job, .. } in self.pool.stop().await? {
            self.queue.cancelled.push_back(job.scenario);
        }
        Ok(())
    }

    fn outcome(&self, FinishedJob { job, status, output }: &FinishedJob) -> Outcome {
        parse_reply(&self.dirs.relocate(job.number, output)).unwrap_or_else(|| {
            let message = format!("the run of {} has no result: {status}", job.scenario.name);
            Err(Failure::new(ProgramExit::Internal, message).into())
        })
    }

    async fn on_finished(&mut self, finished: FinishedJob) -> Result<(), Failure> {
        let outcome = self.outcome(&finished);
        let job = finished.job;
        let dir = self.dirs.publish(job.number)?;
        let mut results = match outcome {
            Ok(results) => results,
            Err(error) => return self.on_failed_start(job, error).await,
        };
        // A node may bind a fixed port only after it has become ready.
        let may_conflict = self.jobs_started > 1 && has_crashed_before_faults(&results);
        if may_conflict {
            self.run_serially(CONFLICT).await?;
        }
        if (may_conflict && !job.is_alone) || self.needs_repeat(&job, &results) {
            // The repeat may pass, and this run is then the only evidence.
            self.dirs.keep_latest();
            let reason = format!("will be repeated alone: {}; see {}", results.why, dir.display());
            results.set_verdict(ProgramExit::Inconclusive, reason);
            self.repeats.push_back(job.scenario.clone());
        } else {
            self.has_result = true;
            self.note_doubt(&results, &dir);
        }
        self.record(&job, &results, &dir);
        Ok(())
    }

    /// A search cannot pass if a run may have failed, or has found that partitions are bypassed.
    fn note_doubt(&mut self, results: &Results, dir: &Path) {
        let name = &results.scenario;
        if results.excused_by_overload {
            self.dirs.keep_latest();
            let dir = dir.display();
            self.table.doubt(format!("{name} timed out on an overloaded machine, see {dir}"));
        } else if let Some(port) = results.faults.iter().flat_map(|fault| &fault.uncut_ports).next()
        {
            self.table.doubt(format!("partitions did not cut {port}"));
        }
    }

    /// Whether the other runs, or other processes on the machine, may have caused a run's failure.
    fn needs_repeat(&self, job: &Job, results: &Results) -> bool {
        match results.exit {
            // These can be too rare to repeat. Overload does not excuse them, but a conflict does.
            ProgramExit::Unsafe | ProgramExit::Crashed => {
                !job.is_alone && self.isolation == Isolation::Assumed && self.pool.count() > 0
            }
            _ if results.excused_by_overload => !job.is_repeat,
            _ => {
                let had_competition = !job.is_alone || results.busy.is_some();
                let is_new_failure = has_failed(results) && !self.findings.contains(results);
                had_competition && is_new_failure && !job.is_repeat
            }
        }
    }

    /// Retries a failed start once, alone. If that fails too, the search ends, or continues without
    /// disk faults.
    async fn on_failed_start(&mut self, job: Job, error: StartError) -> Result<(), Failure> {
        let StartError { failure, have_nodes_run } = error;
        let is_bad_input = !have_nodes_run && self.jobs_started == 1;
        if is_bad_input || !matches!(failure.code, ProgramExit::Usage | ProgramExit::NotReady) {
            return Err(failure);
        }
        if !job.is_repeat {
            let error = failure.error.lines().next().unwrap_or_default();
            self.print_timed(&format!("{} did not start, retrying: {error}", job.scenario.name));
            self.repeats.push_back(job.scenario);
            if self.isolation == Isolation::Assumed {
                self.run_serially(CONFLICT).await?;
            }
            return Ok(());
        }
        if !have_nodes_run || !self.queue.exclude_disk_faults(&job.scenario, &mut self.table) {
            return Err(failure);
        }
        // The error points to this run's logs.
        self.dirs.keep_latest();
        self.repeats.retain(|scenario| !self.search.system.filters_disks(scenario));
        self.print_text(&format!("continuing the search without disk faults: {}", failure.error));
        Ok(())
    }

    fn record(&mut self, job: &Job, results: &Results, dir: &Path) {
        self.print_timed(&table::progress(results, job.scenario.strict_renames));
        self.table.add(results);
        if has_failed(results) && self.findings.add(results, dir) {
            self.dirs.keep_latest();
            let end = if self.stops_at_finding() { "" } else { "\n" };
            self.print_text(&(finding_text(results, dir, self.width) + end));
        }
    }

    /// Stops the remaining jobs. A violation or a crash that one of them has already seen still
    /// counts. After an interrupt, the oldest job is saved too, because it may have been stuck.
    async fn stop(&mut self, is_interrupted: bool) -> Result<(), Failure> {
        let mut stopped = self.pool.stop().await?;
        stopped.sort_by_key(|finished| finished.job.number);
        let was_alone = stopped.len() == 1;
        while !self.stops_at_finding()
            && let Some(finished) = stopped.pop()
        {
            let finding = self.outcome(&finished).ok().filter(|results| {
                let is_isolated =
                    self.isolation == Isolation::Confirmed && !has_crashed_before_faults(results);
                ProgramExit::Crashed <= results.exit && (was_alone || is_isolated)
            });
            if let Some(results) = finding {
                let dir = self.dirs.publish(finished.job.number)?;
                self.record(&finished.job, &results, &dir);
            } else if is_interrupted && stopped.is_empty() {
                self.dirs.publish(finished.job.number)?;
                self.print_timed("interrupted");
            }
        }
        self.dirs.keep_latest();
        Ok(())
    }

    fn end(mut self, without_finding: ProgramExit) -> ProgramExit {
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

/// Whether a node exited unexpectedly, and no fault had been injected by then.
fn has_crashed_before_faults(results: &Results) -> bool {
    let crash_us = results.first_symptom.as_ref().map(|symptom| symptom.mono_us);
    results.exit == ProgramExit::Crashed
        && results.faults.iter().all(|fault| crash_us.is_some_and(|at_us| at_us < fault.at_mono_us))
}
