//! The `bench` command.

mod baselines;
mod capacity;
mod cleanup;
mod explain;
mod keys;
mod leader_poller;
mod live;
mod missed_faults;
mod options;
mod report;
mod screen;
mod summarise;

use std::io::IsTerminal as _;
use std::path::PathBuf;
use std::time::Duration;

use chaos_files::load_report::LoadReport;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use raft_bench::{Bench, Kind, Plan, PrepareError, StopHandle, TimeSeries};
use raft_console::exit::ProgramExit;
use raft_console::signals::{StopRequests, ignores_hangup};
use raft_sdk::Options;
use serde::Serialize;
use serde_json::{Value, json};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::sleep;

use super::target::ClusterTarget;
use super::{CommandOutput, Failure, Format, emit, print_message, print_stderr};

use baselines::{Baselines, Evaluation};
use leader_poller::LeaderPoller;
pub(crate) use options::BenchArguments;
use options::BenchCommand;
use report::compare::{Comparison, Ending};
use screen::{Screen, View};
use summarise::failover::watch_faults;
use summarise::summarise;

/// Grace period for in-flight operations when a run is interrupted.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

impl BenchArguments {
    /// Whether the command runs a workload. Its subcommands only read files.
    pub(crate) fn runs_workload(&self) -> bool {
        self.command.is_none()
    }

    pub(crate) async fn run(
        &self,
        target: &ClusterTarget,
        format: Format,
    ) -> Result<CommandOutput, Failure> {
        if let Some(command) = &self.command {
            return run_command(command, &self.baselines(target), format);
        }
        let adapted = self.adapted_to(target)?;
        if self.find_rate {
            return Box::pin(adapted.find_capacity(target, format)).await;
        }
        adapted.run_workload(target, format).await
    }

    async fn run_workload(
        &self,
        target: &ClusterTarget,
        format: Format,
    ) -> Result<CommandOutput, Failure> {
        let plan = self.plan(target)?;
        let written = plan.written.clone();
        let mut signals = Signals::new()?;
        let done = Box::pin(self.measure(target, plan, &mut signals, format)).await;

        // Even a failed run may have written keys.
        let Some(written) = written else { return done };
        signals.keys = None;
        let code = self.clean_up(&written, target, &mut signals, format).await;
        done.map(|done| CommandOutput { code: done.code.max(code), ..done })
    }

    async fn measure(
        &self,
        target: &ClusterTarget,
        plan: Plan,
        signals: &mut Signals,
        format: Format,
    ) -> Result<CommandOutput, Failure> {
        let baselines = self.baselines(target);
        let options = self.options(target, &plan);
        let baseline = baselines.prepare(&plan, options.connections)?;
        warn_on_history_overwrite(&plan, format);
        let limit = live::RunLimit { requests: plan.requests, duration: plan.duration };
        if self.tui() && !std::io::stderr().is_terminal() {
            let hint = "without --tui, the benchmark prints one line per second";
            let message = "--tui requires a terminal on standard error".to_owned();
            return Err(Failure::usage(message, Some(hint)));
        }

        let mut bench = tokio::select! {
            bench = self.prepare(options, plan.clone()) => bench?,
            () = signals.next() => {
                let note = Some("interrupted before the measurement started".to_owned());
                let code = ProgramExit::Interrupted;
                return Ok(CommandOutput { note, code, ..CommandOutput::default() });
            }
        };
        bench.open_history().map_err(|error| {
            Failure::usage(format!("could not open the --history file: {error}"), None)
        })?;
        let has_keys = !self.uses_external_clients() || !plan.shape.mix.has(Kind::Append);
        if self.keeps_keys() && has_keys {
            let note = format!("this run keeps its keys, which start with {}", bench.key_prefix());
            print_message(format, "note", &note);
        }
        warn_on_debug_builds(&bench, format);
        warn_on_warmup_overrun(&bench, format);
        warn_on_non_member_endpoints(&bench, format);

        let stop_handle = bench.stop_handle();
        let watch = bench.watch();
        let final_reads = bench.watch_final_reads();
        let screen = if self.tui() { Some(self.open_screen(&bench, signals)?) } else { None };
        let leader_poller = LeaderPoller::new(bench.client().cloned());
        let running = run(bench);
        let region = live::Region::default();
        let notice_format = (!self.tui()).then_some(format);
        let progress = async {
            match screen {
                Some(screen) => screen.show(watch, limit, leader_poller).await,
                None => live::show(watch, final_reads, limit, leader_poller, &region, format).await,
            }
        };
        let results = tokio::select! {
            results = running => results,
            never = progress => never,
            never = handle_signals(signals, &stop_handle, &region, notice_format) => never,
        };
        drop(region); // The report replaces the progress display.
        signals.keys = None; // The shell needs the terminal again.

        let (mut summary, series) = results?;
        summary.warnings.extend(self.write_only_notice());
        let evaluation = baselines.evaluate(&mut summary, &series, baseline.as_ref());
        let missed = missed_faults::note(&plan, &summary);
        let (data, note) = if format == Format::Json {
            json_report(&summary, &evaluation, missed)?
        } else {
            let report = if baselines.has_details { report::detailed } else { report::brief };
            let notes = evaluation.text.clone() + &missed.unwrap_or_default();
            (report(&summary, &series, &notes), None)
        };
        let verdict = report::verdict::verdict(&summary).max(evaluation.verdict);
        if format == Format::Json && verdict != ProgramExit::Done {
            print_stderr(&error_json(verdict, &summary, &evaluation).to_string());
        }
        let verdict = verdict.max(print(data, signals).await?);
        Ok(CommandOutput { note, code: verdict, ..CommandOutput::default() })
    }

    async fn prepare(&self, options: Options, plan: Plan) -> Result<Bench, Failure> {
        if !self.uses_external_clients() {
            raise_open_file_limit();
        }
        Bench::prepare(options, plan, self.wait()).await.map_err(|error| match error {
            PrepareError::Cluster(error) => self.to_failure(error),
            PrepareError::Clients(failure) => failure.into(),
            PrepareError::Keys(reason) => {
                let message =
                    format!("could not write the keys that the benchmark reads: {reason}");
                raft_console::exit::Failure::new(ProgramExit::NotAllDone, message).into()
            }
        })
    }

    /// Opens the TUI, which also reads the keyboard.
    fn open_screen(&self, bench: &Bench, signals: &mut Signals) -> Result<Screen, Failure> {
        signals.keys = keys::Keys::open();
        Screen::open(self.view(bench), signals.keys.as_ref())
            .map_err(|error| Failure::internal(format!("could not open the screen: {error}")))
    }
}

impl BenchArguments {
    /// The data shown in the TUI.
    fn view(&self, bench: &Bench) -> View {
        View::new(bench.cluster().name.clone(), self.interval(), Box::new(watch_faults(bench)))
    }
}

/// Runs the workload, summarises it, and reads its writes back.
async fn run(mut bench: Bench) -> Result<(LoadReport, TimeSeries), Failure> {
    bench.measure().await;
    let (mut summary, series) = summarise(&bench);
    let checked = bench.read_back(&mut summary).await;
    checked.map_err(|error| Failure::from(error).with_unknown_outcome())?;
    Ok((summary, series))
}

/// Returns the report as JSON, plus a note if the run had a problem. `missed` is the note that the
/// run saw no failover although `chaos-ctl` was injecting faults.
fn json_report(
    summary: &LoadReport,
    evaluation: &Evaluation,
    missed: Option<String>,
) -> Result<(String, Option<String>), Failure> {
    if let Some(missed) = missed {
        print_message(Format::Json, "note", missed.trim_end());
    }
    let is_clean = evaluation.verdict == ProgramExit::Done && evaluation.saved;
    Ok((as_json(summary)?, (!is_clean).then(|| evaluation.text.clone())))
}

/// Prints the report. A signal can interrupt this, because the write blocks if nothing is reading
/// standard output.
async fn print(report: String, signals: &mut Signals) -> Result<ProgramExit, Failure> {
    let printed = tokio::task::spawn_blocking(move || emit(report.as_bytes()));
    tokio::select! {
        printed = printed => {
            printed.map_err(|error| Failure::internal(error.to_string()))??;
            Ok(ProgramExit::Done)
        }
        () = signals.next() => Ok(ProgramExit::Interrupted),
    }
}

/// The machine-readable error for an unsuccessful run.
fn error_json(verdict: ProgramExit, summary: &LoadReport, evaluation: &Evaluation) -> Value {
    let unsuccessful = summary.unsuccessful();
    let (kind, message) = match verdict {
        ProgramExit::Unsafe => {
            ("unsafe", "acknowledged writes were lost, or reads returned wrong values".to_owned())
        }
        ProgramExit::Interrupted => ("interrupted", "the run was interrupted".to_owned()),
        ProgramExit::TooSlow => {
            ("not_kept", "the run missed an expectation, or is worse than its baseline".to_owned())
        }
        ProgramExit::Inconclusive => ("inconclusive", "the run is inconclusive".to_owned()),
        ProgramExit::NotAllDone => {
            ("not_all_done", format!("{unsuccessful} operations did not succeed"))
        }
        _ => ("not_saved", "the files could not be written".to_owned()),
    };
    let unmet = summary.expectations.iter().filter(|expectation| !expectation.kept);
    let unmet = unmet.map(|expectation| format!("{}: {}", expectation.what, expectation.measured));
    let details: Vec<String> = summary.forgotten.iter().cloned().chain(unmet).collect();
    let message = [&[message][..], &details].concat().join("; ");
    json!({
        "schema": "raft-error/1",
        "level": "error",
        "exit": verdict.exit_code(),
        "kind": kind,
        "message": message,
        "hint": if evaluation.saved { Value::Null } else { "not all files were written".into() },
        "may_be_done": summary.unknown > 0,
        "nodes": [],
    })
}

fn run_command(
    command: &BenchCommand,
    baselines: &Baselines<'_>,
    format: Format,
) -> Result<CommandOutput, Failure> {
    match command {
        BenchCommand::Compare { before, after, noise } => {
            let [before, after] = match before.clone().zip(after.clone()) {
                Some(names) => names.into(),
                None => {
                    let [before, after] = baselines.last_two()?;
                    print_message(format, "note", &format!("before: {before}\nafter:  {after}"));
                    [before, after]
                }
            };
            let comparison =
                Comparison::of(&baselines.find(&before)?, &baselines.find(&after)?, *noise);
            let comparison = comparison.map_err(baselines::compare_failure)?;
            let verdict = match comparison.ending() {
                Ending::NoWorse => ProgramExit::Done,
                Ending::Worse => ProgramExit::TooSlow,
                Ending::Unsafe => ProgramExit::Unsafe,
                Ending::Inconclusive => ProgramExit::Inconclusive,
            };
            let data = if format == Format::Json {
                as_json(&comparison)?
            } else {
                comparison.without_zeros().text()
            };
            Ok(CommandOutput { code: verdict, ..CommandOutput::from_data(data) })
        }
        BenchCommand::Explain { topic } => Ok(CommandOutput::from_data(explain::text(*topic))),
    }
}

/// Signals and keys that terminate the process.
struct Signals {
    interrupt: Signal,
    terminate: Signal,
    /// `None` if the process was started with SIGHUP ignored, as under `nohup`. It then stays
    /// ignored.
    hangup: Option<Signal>,
    /// The keyboard, while the TUI is open.
    keys: Option<keys::Keys>,
    requests: StopRequests<StopSource>,
}

/// The source of a shutdown request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum StopSource {
    Interrupt,
    Terminate,
    HangUp,
    Key,
}

impl Signals {
    fn new() -> Result<Self, Failure> {
        let listen = |kind| {
            signal(kind).map_err(|error| {
                Failure::internal(format!("could not listen for signals: {error}"))
            })
        };
        Ok(Self {
            interrupt: listen(SignalKind::interrupt())?,
            terminate: listen(SignalKind::terminate())?,
            hangup: if ignores_hangup() { None } else { Some(listen(SignalKind::hangup())?) },
            keys: None,
            requests: StopRequests::default(),
        })
    }

    async fn next(&mut self) {
        loop {
            let request = self.receive().await;
            if self.requests.is_new(request) {
                return;
            }
        }
    }

    async fn receive(&mut self) -> StopSource {
        let hangup = async {
            match &mut self.hangup {
                Some(hangup) => hangup.recv().await,
                None => std::future::pending().await,
            }
        };
        let quit = async {
            match &self.keys {
                Some(keys) => keys.quit().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            _ = self.interrupt.recv() => StopSource::Interrupt,
            _ = self.terminate.recv() => StopSource::Terminate,
            _ = hangup => StopSource::HangUp,
            () = quit => StopSource::Key,
        }
    }
}

/// Handles graceful shutdown. The first signal stops the workload. A second signal, or a timeout,
/// abandons the operations still in flight. Later signals cancel verification. If only verification
/// remains, the first signal cancels it.
async fn handle_signals(
    signals: &mut Signals,
    stop_handle: &StopHandle,
    region: &live::Region,
    notice_format: Option<Format>,
) -> ! {
    signals.next().await;
    if stop_handle.is_reading_back() {
        stop_handle.leave();
        std::future::pending::<!>().await;
    }
    let notice = "interrupted: waiting for pending operations. Interrupt again to abandon them";
    match notice_format {
        Some(Format::Json) => print_message(Format::Json, "note", notice),
        Some(_) => print_stderr(&region.replace_with(notice)),
        None => (), // The screen shows it.
    }
    stop_handle.stop();
    let has_second_signal = tokio::select! {
        () = signals.next() => true,
        () = sleep(DRAIN_TIMEOUT) => false,
    };
    stop_handle.abort();
    if !has_second_signal {
        signals.next().await;
    }
    while !stop_handle.is_reading_back() {
        signals.next().await;
    }
    stop_handle.leave();
    std::future::pending().await
}

/// Raises the open file limit to the hard limit. If that is still too low, the connection error
/// says so.
fn raise_open_file_limit() {
    if let Ok((_, hard)) = getrlimit(Resource::RLIMIT_NOFILE) {
        setrlimit(Resource::RLIMIT_NOFILE, hard, hard).ok();
    }
}

fn warn_on_non_member_endpoints(bench: &Bench, format: Format) {
    for addr in bench.strange_endpoints() {
        let name = &bench.cluster().name;
        let message =
            format!("no member of cluster {name} has the address {addr}, so it receives no reads");
        print_message(format, "warning", &format!("*** {message} ***"));
    }
}

fn warn_on_debug_builds(bench: &Bench, format: Format) {
    let server = bench.cluster().debug_build;
    let message = match (server, cfg!(debug_assertions)) {
        (true, true) => "SERVER AND CLIENT ARE DEBUG BUILDS",
        (true, false) => "THE SERVER IS A DEBUG BUILD",
        (false, true) => "THIS CLIENT IS A DEBUG BUILD",
        (false, false) => return,
    };
    print_message(
        format,
        "warning",
        &format!("*** {message}. Use --release for valid results. ***"),
    );
}

fn warn_on_history_overwrite(plan: &Plan, format: Format) {
    let has_content = |path: &PathBuf| path.metadata().is_ok_and(|metadata| metadata.len() > 0);
    if let Some(path) = plan.history.as_ref().filter(|path| has_content(path)) {
        let path = path.display();
        print_message(
            format,
            "warning",
            &format!("*** this run overwrites the history in {path} ***"),
        );
    }
}

/// Warns if the warm-up took too long. The report does not include the warm-up, so it would hide
/// this.
fn warn_on_warmup_overrun(bench: &Bench, format: Format) {
    if let Some((planned, elapsed)) = bench.overrun() {
        let planned = planned.as_secs_f64();
        let elapsed = elapsed.as_secs_f64();
        print_message(
            format,
            "warning",
            &format!(
                "*** the warm-up took {elapsed:.1} s instead of {planned:.1} s, because operations \
                 stalled. The report does not include this time. -w 0s disables the warm-up. ***"
            ),
        );
    }
}

fn as_json(value: &impl Serialize) -> Result<String, Failure> {
    serde_json::to_string(value)
        .map(|json| json + "\n")
        .map_err(|error| Failure::internal(format!("could not write JSON: {error}")))
}
