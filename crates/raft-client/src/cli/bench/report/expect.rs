//! User-defined thresholds for a run, for example `p99<50ms`, `get.p99.9<=5ms`, `unavail<2s`,
//! `lost=0` or `ops>5000`.

#[cfg(test)]
mod tests;

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use chaos_files::load_report::{Judged, Latency, LoadReport, Service, Verification};
use hdrhistogram::Histogram;
use raft_bench::{Kind, NANOS_PER_MICRO, TimeSeries};
use raft_console::numbers::{as_float, counted, grouped, micros, span};
use raft_console::units::HumanDuration;

use super::TAIL_SAMPLES_MIN;

/// An expectation.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Expectation {
    text: String,
    metric: Metric,
    relation: Relation,
    bound: Bound,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Metric {
    /// The latency of this operation type, or of all operations.
    Latency(Option<Kind>, Statistic),
    /// Total write or read outage time, depending on the operation type. Without a type, the higher
    /// total is used. The same applies to `Longest` and `Outages`.
    Unavailable(Option<Kind>),
    /// The longest time in which operations were pending and none succeeded.
    Longest(Option<Kind>),
    Outages(Option<Kind>),
    Lost,
    Failed,
    Unknown,
    Dropped,
    /// Percentage of all operations that failed, were dropped or have an unknown outcome.
    Errors,
    Rate,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Statistic {
    /// A percentile, between 0 and 100.
    Percentile(f64),
    Max,
    Mean,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Relation {
    Less,
    AtMost,
    Greater,
    AtLeast,
    Equal,
}

/// A bound: microseconds, a number or a percentage.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Bound {
    Time(u64),
    Number(f64),
    Percent(f64),
}

/// The verdict on an expectation: met, not met, or inconclusive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Kept {
    /// The run meets the expectation. Contains the measured value.
    Yes(String),
    /// The run does not meet the expectation. Contains the measured value.
    No(String),
    /// Inconclusive: the run has too little data. Contains the reason. This does not count as met.
    Untold(String),
}

impl Expectation {
    /// Combines the expectation with its result, for JSON.
    pub(crate) fn judged(&self, kept: &Kept) -> Judged {
        let (Kept::Yes(measured) | Kept::No(measured) | Kept::Untold(measured)) = kept;
        Judged {
            what: self.text.clone(),
            kept: matches!(kept, Kept::Yes(_)),
            measured: measured.clone(),
        }
    }

    /// Whether the expectation is about lost writes. It can only be checked by reading the writes
    /// back.
    pub(crate) fn needs_verification(&self) -> bool {
        self.metric == Metric::Lost
    }

    /// Whether a lower load makes the expectation easier to meet.
    pub(crate) fn is_upper_limit(&self) -> bool {
        let is_lower = matches!(self.relation, Relation::Greater | Relation::AtLeast);
        !is_lower && self.metric != Metric::Rate
    }

    /// The number of operations without which a run cannot meet the expectation.
    pub(crate) fn samples_min(&self) -> f64 {
        match self.metric {
            Metric::Latency(_, Statistic::Percentile(percent)) => {
                TAIL_SAMPLES_MIN / fraction_above(percent)
            }
            _ => TAIL_SAMPLES_MIN,
        }
    }

    /// The limit in microseconds, if the expectation is about a latency.
    pub(crate) fn latency_limit_us(&self) -> Option<u64> {
        match (self.metric, self.bound) {
            (Metric::Latency(..), Bound::Time(limit_us)) => Some(limit_us),
            _ => None,
        }
    }

    /// Whether the run has the type of operation that the expectation names, if it names one.
    pub(crate) fn applies_to(&self, summary: &LoadReport) -> bool {
        let Metric::Latency(Some(kind), _) = self.metric else { return true };
        summary.ops.iter().any(|op| op.op == kind.name())
    }

    /// The latency that the expectation limits, in microseconds, if the run has measured it.
    pub(crate) fn latency_us(&self, summary: &LoadReport, series: &TimeSeries) -> Option<u64> {
        let Metric::Latency(kind, statistic) = self.metric else { return None };
        latencies(summary, series, kind, statistic).ok().map(|(measured, _)| measured)
    }

    /// Checks the expectation for a run.
    pub(crate) fn judge(&self, summary: &LoadReport, series: &TimeSeries) -> Kept {
        match (self.evaluate_metric(summary, series), summary.class_without_success()) {
            (Kept::Yes(_), Some(class)) => Kept::Untold(format!("no {class} succeeded")),
            (verdict, _) => verdict,
        }
    }

    fn evaluate_metric(&self, summary: &LoadReport, series: &TimeSeries) -> Kept {
        let time = |micros: u64| (as_float(micros), span(Duration::from_micros(micros)));
        let number = |count: u64| (as_float(count), grouped(count));
        let (value, formatted) = match self.metric {
            Metric::Latency(kind, statistic) => match latencies(summary, series, kind, statistic) {
                Ok((measured, Some(corrected))) if measured < corrected => {
                    let (value, formatted) = time(corrected);
                    (value, format!("{formatted} (corrected for coordinated omission)"))
                }
                Ok((measured, _)) => time(measured),
                Err(verdict) => return verdict,
            },
            Metric::Unavailable(kind) | Metric::Longest(kind) | Metric::Outages(kind) => {
                return self.evaluate_outages(summary, kind);
            }
            Metric::Lost => match &summary.verify {
                Some(Verification::Done(result)) if result.checked == 0 => {
                    return Kept::Untold("no write was acknowledged".into());
                }
                Some(Verification::Done(result)) => number(result.lost),
                Some(Verification::Undone(reason)) => {
                    return Kept::Untold(reason.clone());
                }
                None => return Kept::Untold("the writes were not read back".to_owned()),
            },
            Metric::Failed => number(summary.failed),
            Metric::Unknown => number(summary.unknown),
            Metric::Dropped => number(summary.dropped),
            Metric::Errors => {
                let errors = summary.unsuccessful();
                let percent = as_float(errors) * 100.0 / as_float((summary.ok + errors).max(1));
                (percent, format!("{percent:.3}%"))
            }
            Metric::Rate => (summary.ops_per_s, format!("{:.0}", summary.ops_per_s)),
        };
        if self.holds(value) { Kept::Yes(formatted) } else { Kept::No(formatted) }
    }

    fn holds(&self, value: f64) -> bool {
        let bound = match self.bound {
            Bound::Time(micros) => as_float(micros),
            Bound::Number(number) | Bound::Percent(number) => number,
        };
        self.relation.holds(value, bound)
    }

    /// Checks an outage expectation. Without an operation type, uses the worse of writes and reads.
    /// The cluster may also have been unavailable while the run was not observing it.
    fn evaluate_outages(&self, summary: &LoadReport, kind: Option<Kind>) -> Kept {
        let (writes, reads) = match kind {
            None => (summary.writes, summary.reads),
            Some(kind) if kind.is_read() => (None, summary.reads),
            Some(_) => (summary.writes, None),
        };
        let services: Vec<Service> = writes.into_iter().chain(reads).collect();
        let is_longest = matches!(self.metric, Metric::Longest(_));
        let measured =
            |service: &Service| if is_longest { service.longest_gap } else { service.total };
        let Some(worst) = services.iter().map(measured).max() else {
            return Kept::Untold("the run has no such operations".to_owned());
        };
        for (name, service) in [("writes", writes), ("reads", reads)] {
            let has_sent_nothing = service.is_some_and(|service| service.available.is_none());
            if has_sent_nothing {
                return Kept::Untold(format!("the run sent no {name}"));
            }
        }
        if let Metric::Outages(_) = self.metric {
            let outages = services.iter().map(|service| service.outages).max().unwrap_or_default();
            let formatted = grouped(outages);
            return if self.holds(as_float(outages)) {
                Kept::Yes(formatted)
            } else {
                Kept::No(formatted)
            };
        }
        let holds = |length: Duration| self.holds(as_float(micros(length)));
        if !holds(worst) {
            return Kept::No(span(worst));
        }

        // The expectation must hold even if the cluster was down whenever it was unobserved: while
        // the benchmark was idle (`unasked`) or stalled (`stalls`).
        let stalls = summary.stalls.iter().map(|stall| stall.length);
        let total_stall = stalls.fold(Duration::ZERO, Duration::saturating_add);
        for service in &services {
            let observed = measured(service);
            let (unobserved, worst_case) = if is_longest {
                let idle = service.longest_unasked;
                let stalled = service.max_stall_time_in_gap(&summary.stalls);
                (idle.max(stalled), observed.max(idle).saturating_add(stalled))
            } else {
                let unobserved = service.unasked.saturating_add(total_stall);
                (unobserved, observed.saturating_add(unobserved))
            };
            if !holds(worst_case) {
                return Kept::Untold(format!(
                    "{}, but the benchmark did not observe the cluster for {}",
                    span(worst),
                    span(unobserved)
                ));
            }
        }
        Kept::Yes(span(worst))
    }
}

/// The measured statistic in microseconds and, after an outage in a closed loop, the corrected one.
/// If the run ended before the omitted requests would have completed, they count as unsuccessful.
fn latencies(
    summary: &LoadReport,
    series: &TimeSeries,
    kind: Option<Kind>,
    statistic: Statistic,
) -> Result<(u64, Option<u64>), Kept> {
    let op = kind.map(|kind| {
        let op = summary.ops.iter().find(|op| op.op == kind.name());
        op.ok_or_else(|| Kept::Untold("the run has no such operations".to_owned()))
    });
    let (measured, corrected, unsuccessful) = match op.transpose()? {
        None => (summary.latency_us, summary.corrected_us, summary.unsuccessful()),
        Some(op) => (op.latency_us, op.corrected_us, summary.unsuccessful_of(op)),
    };
    let mut successful = series.latencies(kind);
    let measured = latency(measured, &successful, unsuccessful, statistic)?;
    let Some(corrected) = summary.corrected_us.and(corrected) else { return Ok((measured, None)) };

    let omitted = series.omitted(kind);
    successful += omitted.answered;
    let corrected = Latency { count: successful.len(), ..corrected };
    let corrected =
        latency(corrected, &successful, unsuccessful + omitted.unanswered.len(), statistic)
            .map_err(|_unsuccessful| {
                Kept::No("the run ended while clients were not being served".to_owned())
            })?;
    Ok((measured, Some(corrected)))
}

/// The requested latency statistic, in microseconds. Unsuccessful operations are ranked as slower
/// than all successful ones. If the statistic cannot be computed, returns the expectation's verdict
/// as the error.
fn latency(
    latency: Latency,
    successful: &Histogram<u64>,
    unsuccessful: u64,
    statistic: Statistic,
) -> Result<u64, Kept> {
    if latency.count == 0 {
        return Err(Kept::Untold("no operation succeeded".to_owned()));
    }
    let not_met = || Kept::No(format!("{} did not succeed", counted(unsuccessful, "operation")));
    match statistic {
        Statistic::Max | Statistic::Mean if unsuccessful > 0 => Err(not_met()),
        Statistic::Max => Ok(latency.max),
        Statistic::Mean => Ok(latency.mean),
        Statistic::Percentile(percent) => {
            let tail_fraction = fraction_above(percent);
            if !has_percentile(latency.count, unsuccessful, tail_fraction) {
                return Err(not_met());
            }
            if as_float(latency.count) * tail_fraction < TAIL_SAMPLES_MIN {
                let count = counted(latency.count, "operation");
                let verb = if latency.count == 1 { "is" } else { "are" };
                let reason = format!("{count} {verb} too few for a p{percent}");
                return Err(Kept::Untold(reason));
            }
            Ok(percentile(successful, unsuccessful, tail_fraction))
        }
    }
}

/// The fraction of values above a percentile: 0.01 for p99.
fn fraction_above(percent: f64) -> f64 {
    // The percentage is rounded to nine decimals. Otherwise 10 000 values would have slightly less
    // than ten above p99.9.
    const SCALE: f64 = 1e9;
    ((100.0 - percent) * SCALE).round() / (100.0 * SCALE)
}

/// Whether a percentile falls on a successful operation, if unsuccessful operations count as the
/// slowest. `tail_fraction` is the fraction of the operations above the percentile: 0.01 for p99.
pub(crate) fn has_percentile(successful: u64, unsuccessful: u64, tail_fraction: f64) -> bool {
    as_float(unsuccessful) <= as_float(successful + unsuccessful) * tail_fraction
}

/// A percentile of all operations, in microseconds. Unsuccessful operations count as the slowest.
fn percentile(successful: &Histogram<u64>, unsuccessful: u64, tail_fraction: f64) -> u64 {
    let all = as_float(successful.len() + unsuccessful);
    let rank = (1.0 - tail_fraction) * all;
    successful.value_at_quantile(rank / as_float(successful.len())) / NANOS_PER_MICRO
}

impl Relation {
    fn holds(self, value: f64, bound: f64) -> bool {
        match self {
            Self::Less => value < bound,
            Self::AtMost => value <= bound,
            Self::Greater => bound < value,
            Self::AtLeast => bound <= value,
            Self::Equal => (value - bound).abs() < f64::EPSILON,
        }
    }
}

impl fmt::Display for Expectation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// The supported metrics, for error messages.
const METRICS: &str = "a percentile below 100 such as p95, max, mean, unavail, longest and outages \
                       (per operation: put.p99), lost, failed, unknown, dropped, errors, ops";

impl FromStr for Expectation {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let relations = [
            ("<=", Relation::AtMost),
            (">=", Relation::AtLeast),
            ("<", Relation::Less),
            (">", Relation::Greater),
            ("=", Relation::Equal),
        ];
        let split = relations.iter().find_map(|(operator, relation)| {
            let (name, bound) = text.split_once(operator)?;
            Some((name.trim(), *relation, bound.trim()))
        });
        let (name, relation, bound) = split.ok_or(
            "expected a metric, a comparison (< <= > >= =) and a limit, for example p99<50ms",
        )?;
        let metric =
            parse_metric(name).ok_or_else(|| format!("unknown metric `{name}`: use {METRICS}"))?;
        let bound = match metric {
            Metric::Latency(..) | Metric::Unavailable(_) | Metric::Longest(_) => {
                let time = bound.parse::<HumanDuration>().map_err(|error| error.to_string())?;
                Bound::Time(micros(time.0))
            }
            Metric::Errors => {
                let percent = bound.strip_suffix('%').and_then(|part| part.trim().parse().ok());
                Bound::Percent(percent.ok_or("expected a percentage, for example errors<0.1%")?)
            }
            _ => Bound::Number(
                bound
                    .parse()
                    .ok()
                    .filter(|number: &f64| number.is_finite())
                    .ok_or_else(|| format!("invalid number `{bound}`"))?,
            ),
        };
        Ok(Self { text: text.to_owned(), metric, relation, bound })
    }
}

fn parse_metric(name: &str) -> Option<Metric> {
    let prefixed = Kind::ALL
        .into_iter()
        .find_map(|kind| Some((kind, name.strip_prefix(kind.name())?.strip_prefix('.')?)));
    let kind = prefixed.map(|(kind, _)| kind);
    let statistic = match prefixed.map_or(name, |(_, rest)| rest) {
        "max" => Some(Statistic::Max),
        "mean" | "average" => Some(Statistic::Mean),
        "median" => Some(Statistic::Percentile(50.0)),
        other => {
            let percent = other.strip_prefix('p').and_then(|number| number.parse().ok());
            percent.filter(|percent| 0.0 < *percent && *percent < 100.0).map(Statistic::Percentile)
        }
    };
    if let Some(statistic) = statistic {
        return Some(Metric::Latency(kind, statistic));
    }
    match prefixed.map_or(name, |(_, rest)| rest) {
        "unavail" => return Some(Metric::Unavailable(kind)),
        "longest" => return Some(Metric::Longest(kind)),
        "outages" => return Some(Metric::Outages(kind)),
        _ => (),
    }
    Some(match name {
        "lost" => Metric::Lost,
        "failed" => Metric::Failed,
        "unknown" => Metric::Unknown,
        "dropped" => Metric::Dropped,
        "errors" => Metric::Errors,
        "ops" => Metric::Rate,
        _ => return None,
    })
}
