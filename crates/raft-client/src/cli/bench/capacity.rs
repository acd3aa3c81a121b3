//! `bench --find-rate` runs the workload at several rates, and finds the highest one that meets the
//! expectations.

mod search;
mod text;

use std::time::Duration;

use chaos_files::load_report::{Judged, Latency, LoadReport};
use raft_bench::TimeSeries;
use raft_console::exit::{self, ProgramExit};
use raft_console::numbers::{as_float, grouped, micros, rounded, span};
use serde::Serialize;

use self::search::{Length, Outcome, Trials};
use super::report::expect::Expectation;
use super::{BenchArguments, Signals, as_json, run};
use crate::cli::target::ClusterTarget;
use crate::cli::{CommandOutput, Failure, Format, print_message};

const SHORT_STEP: Duration = Duration::from_secs(2);
const LONG_STEP: Duration = Duration::from_secs(15);

/// A step lasts until it has enough requests for its percentiles. Lower rates are not tried.
const STEP_MAX: Duration = Duration::from_secs(20);

/// A step sends this many times the requests that its percentiles need.
const SAMPLE_MARGIN: f64 = 1.2;

/// A system that completes less than this fraction of the offered rate has a growing backlog.
const RATE_REACHED_MIN: f64 = 0.95;

/// The result of a search.
#[derive(Debug, Serialize)]
struct Capacity {
    schema: &'static str,
    /// The highest rate that met the expectations in a long step.
    rate_per_s: Option<u64>,
    /// The steps, in the order in which they ran.
    steps: Vec<Step>,
    warnings: Vec<String>,
}

/// One run at a fixed rate.
#[derive(Clone, Debug, Default, Serialize)]
struct Step {
    rate_per_s: u64,
    duration_us: u64,
    ops_per_s: f64,
    /// The requests that failed, or whose outcome is unknown.
    errors: u64,
    /// The requests that found no free client in time.
    dropped: u64,
    latency_us: Latency,
    /// The latency that the chart shows: the first one that an expectation limits, or else p99.
    #[serde(skip)]
    charted_us: Option<u64>,
    expectations: Vec<Judged>,
    /// Whether the run reached its rate, and met all expectations.
    kept: bool,
    #[serde(skip)]
    warnings: Vec<String>,
}

impl Step {
    fn is_overloaded(&self) -> bool {
        self.ops_per_s < RATE_REACHED_MIN * as_float(self.rate_per_s)
    }
}

/// Runs the steps of a search, and keeps their results.
struct Runner<'a> {
    arguments: &'a BenchArguments,
    target: &'a ClusterTarget,
    format: Format,
    signals: Signals,
    steps: Vec<Step>,
}

impl BenchArguments {
    pub(super) async fn find_capacity(
        &self,
        target: &ClusterTarget,
        format: Format,
    ) -> Result<CommandOutput, Failure> {
        if let Some(other) = self.expectations.iter().find(|limit| !limit.is_upper_limit()) {
            let message = format!("--find-rate needs upper limits, but {other} is none");
            return Err(Failure::usage(message, Some("use a limit such as 'p99<10ms'")));
        }
        let signals = Signals::new()?;
        let mut runner = Runner { arguments: self, target, format, signals, steps: Vec::new() };
        let (saturated, _) = runner.measure(None, SHORT_STEP).await?;
        let estimate = rounded(saturated.ops_per_s);
        if estimate == 0 {
            let reason = saturated.messages.first().map_or("no response", String::as_str);
            let message = format!("no request succeeded: {reason}");
            return Err(exit::Failure::new(ProgramExit::NotAllDone, message).into());
        }
        if let Some(limit) = self.expectations.iter().find(|limit| !limit.applies_to(&saturated)) {
            let message = format!("{limit} limits an operation that the workload does not have");
            return Err(Failure::usage(message, Some("add it with --mix")));
        }
        let progress = format!("a closed loop reaches {} requests per second", grouped(estimate));
        print_message(format, "progress", &progress);

        let rate_min = rounded((runner.samples() / STEP_MAX.as_secs_f64()).ceil());
        let rate_per_s = search::highest_rate(&mut runner, estimate, rate_min).await?;
        let steps = runner.steps;
        // Overload explains most warnings of the other steps.
        let mut warnings = steps.last().map_or_default(|step| step.warnings.clone());
        if warnings.is_empty() {
            warnings = saturated.warnings;
        }
        warnings.extend(self.write_only_notice());
        let capacity = Capacity { schema: "raft-bench-rate/1", rate_per_s, steps, warnings };
        let data = if format == Format::Json {
            as_json(&capacity)?
        } else {
            text::report(&capacity, &self.expectations)
        };
        let code = if rate_per_s.is_some() { ProgramExit::Done } else { ProgramExit::TooSlow };
        Ok(CommandOutput { code, ..CommandOutput::from_data(data) })
    }
}

impl Runner<'_> {
    /// The number of requests that a step needs.
    fn samples(&self) -> f64 {
        let needed = self.arguments.expectations.iter().map(Expectation::samples_min);
        SAMPLE_MARGIN * needed.fold(1.0, f64::max)
    }

    /// Runs the workload, and deletes its keys.
    async fn measure(
        &mut self,
        rate: Option<u64>,
        duration: Duration,
    ) -> Result<(LoadReport, TimeSeries), Failure> {
        let Self { target, format, signals, .. } = self;
        let arguments = self.arguments.step(rate, duration);
        let plan = arguments.plan(target)?;
        let written = plan.written.clone();
        let options = arguments.options(target, &plan);
        let interrupted = || exit::Failure::new(ProgramExit::Interrupted, "interrupted").into();
        let measured = tokio::select! {
            measured = async { run(arguments.prepare(options, plan).await?).await } => measured,
            () = signals.next() => Err(interrupted()),
        };
        if let Some(written) = written
            && arguments.clean_up(&written, target, signals, *format).await
                == ProgramExit::Interrupted
        {
            return Err(interrupted());
        }
        let (summary, series) = measured?;
        if let Some(symptom) = summary.forgotten.first() {
            let verdict = super::report::verdict::verdict(&summary);
            return Err(
                exit::Failure::new(verdict, format!("the search ends here: {symptom}")).into()
            );
        }
        Ok((summary, series))
    }

    fn judge(
        &self,
        rate: u64,
        duration: Duration,
        summary: LoadReport,
        series: &TimeSeries,
    ) -> Step {
        let expectations = &self.arguments.expectations;
        let judge = |limit: &Expectation| limit.judged(&limit.judge(&summary, series));
        let charted_us = match text::charted(expectations) {
            Some(limit) => limit.latency_us(&summary, series),
            None => (summary.ok > 0).then_some(summary.latency_us.p99),
        };
        let mut step = Step {
            rate_per_s: rate,
            duration_us: micros(duration),
            ops_per_s: summary.ops_per_s,
            errors: summary.failed + summary.unknown,
            dropped: summary.dropped,
            latency_us: summary.latency_us,
            charted_us,
            expectations: expectations.iter().map(judge).collect(),
            kept: false,
            warnings: summary.warnings,
        };
        step.kept = !step.is_overloaded() && step.expectations.iter().all(|judged| judged.kept);
        step
    }
}

impl Trials for Runner<'_> {
    type Error = Failure;

    async fn offer(&mut self, rate: u64, length: Length) -> Result<Outcome, Failure> {
        let planned = match length {
            Length::Short => SHORT_STEP,
            Length::Long => self.arguments.duration.map_or(LONG_STEP, |duration| duration.0),
        };
        let seconds = rounded((self.samples() / as_float(rate)).ceil());
        let duration = planned.max(Duration::from_secs(seconds));
        let (summary, series) = Box::pin(self.measure(Some(rate), duration)).await?;
        let step = self.judge(rate, duration, summary, &series);
        let is_retry = self.steps.last().is_some_and(|last| last.rate_per_s == rate);
        let again = if is_retry { " again" } else { "" };
        let progress =
            format!("{}/s{again} for {}: {}", grouped(rate), span(duration), text::result(&step));
        print_message(self.format, "progress", &progress);
        let outcome = match (step.kept, step.is_overloaded()) {
            (true, _) => Outcome::Met,
            (false, false) => Outcome::Missed,
            (false, true) => Outcome::Overloaded,
        };
        self.steps.push(step);
        Ok(outcome)
    }
}
