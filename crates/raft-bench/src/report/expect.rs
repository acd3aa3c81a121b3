//! User-defined thresholds for a run, for example `p99<50ms`, `get.p99.9<=5ms`, `unavail<2s`,
//! `lost=0` or `ops>5000`.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use raft_console::units::HumanDuration;
use serde::Serialize;

use chaos_files::load_report::{Service, Verification};

use super::TAIL_SAMPLES_MIN;
use super::summary::Summary;
use crate::load::operation::Kind;
use crate::measure::latency::NANOS_PER_MICRO;
use raft_console::numbers::{as_float, counted, grouped, micros, span};

/// An expectation.
#[derive(Clone, Debug, PartialEq)]
pub struct Expectation {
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
pub enum Kept {
    /// The run meets the expectation. Contains the measured value.
    Yes(String),
    /// The run does not meet the expectation. Contains the measured value.
    No(String),
    /// Inconclusive: the run has too little data. Contains the reason. This does not count as met.
    Untold(String),
}

/// An expectation with its result, for JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Judged {
    /// The expectation, as given on the command line.
    pub what: String,
    /// Whether the run meets the expectation.
    pub kept: bool,
    /// The measured value, or the reason why the result is unknown.
    pub measured: String,
}

impl Expectation {
    /// Combines the expectation with its result, for JSON.
    pub fn judged(&self, kept: &Kept) -> Judged {
        let (Kept::Yes(measured) | Kept::No(measured) | Kept::Untold(measured)) = kept;
        Judged {
            what: self.text.clone(),
            kept: matches!(kept, Kept::Yes(_)),
            measured: measured.clone(),
        }
    }

    /// Whether the expectation is about lost writes. It can only be checked by reading the writes
    /// back.
    pub fn needs_verification(&self) -> bool {
        self.metric == Metric::Lost
    }

    /// Checks the expectation for a run.
    pub fn judge(&self, summary: &Summary) -> Kept {
        match (self.evaluate_metric(summary), summary.class_without_success()) {
            (Kept::Yes(_), Some(class)) => Kept::Untold(format!("no {class} succeeded")),
            (verdict, _) => verdict,
        }
    }

    fn evaluate_metric(&self, summary: &Summary) -> Kept {
        let time = |micros: u64| (as_float(micros), span(Duration::from_micros(micros)));
        let number = |count: u64| (as_float(count), grouped(count));
        let (value, formatted) = match self.metric {
            Metric::Latency(kind, statistic) => match latency(summary, kind, statistic) {
                Ok(value) => time(value),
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
    fn evaluate_outages(&self, summary: &Summary, kind: Option<Kind>) -> Kept {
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

/// The requested latency statistic, in microseconds. Unsuccessful operations are ranked as slower
/// than all successful ones. If the statistic cannot be computed, returns the expectation's verdict
/// as the error.
fn latency(summary: &Summary, kind: Option<Kind>, statistic: Statistic) -> Result<u64, Kept> {
    let (latency, unsuccessful) = match kind {
        None => (summary.latency_us, summary.unsuccessful()),
        Some(kind) => {
            let Some(op) = summary.ops.iter().find(|op| op.op == kind.name()) else {
                return Err(Kept::Untold("the run has no such operations".to_owned()));
            };
            (op.latency_us, summary.unsuccessful_of(op))
        }
    };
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
            Ok(percentile(summary, kind, unsuccessful, tail_fraction))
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
fn percentile(summary: &Summary, kind: Option<Kind>, unsuccessful: u64, tail_fraction: f64) -> u64 {
    let successful = summary.series.latencies(kind);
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

#[cfg(test)]
mod tests {
    use chaos_files::load_report::{Stall, VerifyResult};

    use super::*;
    use crate::report::example;
    use crate::report::example::{GET, MS, PUT};

    fn judged(text: &str, summary: &Summary) -> Kept {
        text.parse::<Expectation>().unwrap().judge(summary)
    }

    #[test]
    fn expectations_are_checked_against_results() {
        let mut summary = example::summary();
        let yes = |formatted: &str| Kept::Yes(formatted.to_owned());
        let no = |formatted: &str| Kept::No(formatted.to_owned());
        let table = [
            ("p99<50ms", yes("34.4 ms")),
            ("put.p99 < 34ms", no("34.4 ms")),
            ("get.p99<=35ms", yes("34.4 ms")),
            ("p95<16ms", yes("15.7 ms")),
            ("p98.5<16ms", no("34.4 ms")),
            ("median<9ms", yes("8.47 ms")),
            ("unavail<2s", yes("511 ms")),
            ("longest<=361ms", yes("361 ms")),
            ("outages=2", yes("2")),
            ("lost=0", no("1")),
            ("unknown<1", no("1")),
            ("errors<0.1%", yes("0.009%")),
            ("ops>5000", no("970")),
        ];
        for (text, kept) in table {
            assert_eq!(judged(text, &summary), kept, "{text}");
        }
        let few = "2 000 operations are too few for a p99.9".to_owned();
        assert_eq!(judged("get.p99.9<1h", &summary), Kept::Untold(few));
        let none = "the run has no such operations".to_owned();
        assert_eq!(judged("cas.max<1h", &summary), Kept::Untold(none));
        summary.verify = None;
        assert!(matches!(judged("lost=0", &summary), Kept::Untold(_)));
        summary.verify =
            Some(Verification::Done(VerifyResult { checked: 1, ..VerifyResult::default() }));
        assert_eq!(judged("lost=0", &summary), yes("0"));
        summary.verify = Some(Verification::Done(VerifyResult::default()));
        let nothing = "no write was acknowledged".to_owned();
        assert_eq!(judged("lost=0", &summary), Kept::Untold(nothing));
    }

    /// The cluster rejects each write immediately, so there is no outage, and the reads are fast.
    #[test]
    fn no_limit_is_met_without_a_successful_write() {
        let mut summary = example::summary();
        summary.ops[PUT].failed = std::mem::take(&mut summary.ops[PUT].ok);
        for limit in ["unavail<2s", "outages<5", "longest<1s", "get.p99<1s", "dropped=0", "ops>1"] {
            let inconclusive = Kept::Untold("no write succeeded".to_owned());
            assert_eq!(judged(limit, &summary), inconclusive, "{limit}");
        }
    }

    /// The writes meet the expectation, but the reads do not.
    #[test]
    fn the_worse_of_writes_and_reads_counts() {
        let mut summary = example::summary();
        let reads = summary.reads.as_mut().unwrap();
        reads.total = MS(8_000);
        reads.longest_gap = MS(7_000);
        reads.outages = 3;
        let no = |formatted: &str| Kept::No(formatted.to_owned());
        assert_eq!(judged("unavail<2s", &summary), no("8.00 s"));
        assert_eq!(judged("longest<2s", &summary), no("7.00 s"));
        assert_eq!(judged("outages<=2", &summary), no("3"));
        assert_eq!(judged("get.unavail<2s", &summary), no("8.00 s"));
        let yes = Kept::Yes("511 ms".to_owned());
        assert_eq!(judged("put.unavail<2s", &summary), yes);
        summary.reads = None;
        assert_eq!(judged("unavail<2s", &summary), yes);
        assert_eq!(
            judged("get.unavail<2s", &summary),
            Kept::Untold("the run has no such operations".into())
        );
    }

    /// The cluster may have been unavailable while the run was not observing it.
    #[test]
    fn expectation_is_not_met_in_unobserved_time() {
        let mut summary = example::summary();
        let reads = summary.reads.as_mut().unwrap();
        reads.unasked = MS(3_000);
        reads.longest_unasked = MS(1_500);
        let reason = "511 ms, but the benchmark did not observe the cluster for 3.00 s".to_owned();
        assert_eq!(judged("unavail<2s", &summary), Kept::Untold(reason));
        assert!(matches!(judged("unavail<4s", &summary), Kept::Yes(_)));
        assert!(matches!(judged("longest<2s", &summary), Kept::Yes(_)));
        assert!(matches!(judged("longest<1s", &summary), Kept::Untold(_)));
        summary.reads.as_mut().unwrap().available = None;
        assert_eq!(judged("unavail<4s", &summary), Kept::Untold("the run sent no reads".into()));
        summary.writes = summary.reads;
        let no_writes = Kept::Untold("the run sent no writes".into());
        assert_eq!(judged("put.unavail<4s", &summary), no_writes);
        let mut summary = example::summary();
        summary.stalls = vec![Stall { at: MS(0), length: MS(2_000), asleep: false }];
        assert!(matches!(judged("unavail<2s", &summary), Kept::Untold(_)));
    }

    /// The longest measured gap is 361 ms, and excludes stalls.
    #[test]
    fn longest_gap_may_span_several_stalls() {
        let is_met = |starts_ms: &[u64]| {
            let mut summary = example::summary();
            let stall = |at: &u64| Stall { at: MS(*at), length: MS(400), asleep: false };
            summary.stalls = starts_ms.iter().map(stall).collect();
            matches!(judged("longest<1s", &summary), Kept::Yes(_))
        };
        assert!(!is_met(&[1_000, 1_700]));
        assert!(is_met(&[1_000, 1_800, 5_000]));
        assert!(!is_met(&[1_000, 5_000, 5_400, 9_000]));
    }

    /// More than 1 % of the operations never completed, so p99 does not fall on a successful one.
    #[test]
    fn latency_expectation_counts_failed_operations() {
        let mut summary = example::summary();
        summary.dropped = 300;
        summary.unknown = 0;
        let not_met = Kept::No("300 operations did not succeed".to_owned());
        assert_eq!(judged("p99<50ms", &summary), not_met);
        assert!(matches!(judged("p90<50ms", &summary), Kept::Yes(_)));
        assert_eq!(judged("max<1h", &summary), not_met);
        // 9 644 of the 11 644 sent operations are puts. That share of 300 is 249, rounded up.
        assert_eq!(
            judged("put.max<1h", &summary),
            Kept::No("249 operations did not succeed".into())
        );
        summary.dropped = 0;
        summary.ops[GET].failed = 21;
        assert!(matches!(judged("get.p99<50ms", &summary), Kept::No(_)));
        assert!(matches!(judged("put.p99<50ms", &summary), Kept::Yes(_)));
    }

    #[test]
    fn invalid_expectation_is_rejected() {
        let table = [
            (
                "p99",
                "expected a metric, a comparison (< <= > >= =) and a limit, for example p99<50ms",
            ),
            ("p100<1ms", "unknown metric `p100`: use a percentile below 100"),
            ("pNaN<1ms", "unknown metric"),
            ("errors<1", "expected a percentage, for example errors<0.1%"),
            ("lost=none", "invalid number `none`"),
        ];
        for (text, error) in table {
            let message = text.parse::<Expectation>().unwrap_err();
            assert!(message.starts_with(error), "{text}: {message}");
        }
        assert!("p99<50".parse::<Expectation>().is_err(), "a duration needs a unit");
    }
}
