//! The headline results, which end every report.

use std::fmt::{self, Write as _};

use chaos_files::load_report::{Latency, LoadReport, Service};
use raft_bench::TimeSeries;
use raft_console::numbers::{as_float, counted, grouped, rounded, span, three_digits};

use super::expect::has_percentile;
use super::{TAIL_SAMPLES_MIN, describe_outages};

/// The fraction of values above p99.
const P99_TAIL_FRACTION: f64 = 0.01;

/// The width of the label column.
pub(super) const NAME_COLUMNS: usize = 21;

/// Explains the corrected latencies.
const CORRECTION: &str =
    "  (for coordinated omission: waiting clients send nothing during an outage)";

/// Number of rows that the corrected latencies add.
pub(super) const CORRECTED_ROWS: usize = 2;

pub(super) fn write(out: &mut String, summary: &LoadReport, series: &TimeSeries) -> fmt::Result {
    writeln!(out)?;
    let mut row = |name: &str, value: String| writeln!(out, "{name:<NAME_COLUMNS$}{value}");
    row("successful requests", successes(summary))?;
    let rate = grouped(rounded(summary.ops_per_s));
    row("requests per second", format!("{rate} (the run took {})", span(summary.elapsed())))?;
    row("average latency", average(summary, series))?;
    row("p99 latency", p99(summary, series))?;
    if summary.latency_us.count > 0 {
        row("percentiles, ms", percentiles(summary))?;
    }
    if let Some(corrected) = summary.corrected_us {
        row("  corrected", corrected_percentiles(series, corrected))?;
        row(CORRECTION, String::new())?;
    }
    match (summary.class_without_success(), &summary.writes, &summary.reads) {
        (Some(class), ..) => row("outages", format!("unknown: no {class} succeeded"))?,
        (None, Some(writes), reads) => {
            row("outages", outages(writes, "writes"))?;
            if let Some(reads) = reads.filter(|reads| reads.outages > 0) {
                row("read outages", outages(&reads, "reads"))?;
            }
        }
        (None, None, Some(reads)) => row("outages", outages(reads, "reads"))?,
        (None, None, None) => (),
    }
    // A failover is often too short to count as an outage.
    let failovers = summary.true_failovers();
    if let Some(longest) = failovers.iter().map(|failover| failover.outage).max() {
        let text = match failovers.len() {
            1 => format!("1 leader change, which took {}", span(longest)),
            count => format!("{count} leader changes; the longest took {}", span(longest)),
        };
        row("failovers", text)?;
    }
    if let elections @ 1.. = summary.phases.unexplained_elections.len() {
        let outages = counted(elections, "outage");
        row("new terms", format!("after {outages}, by a failover or a lost quorum"))?;
    }
    let losses = &summary.phases.quorum_losses;
    if let Some(longest) = losses.iter().map(|loss| loss.length).max() {
        let text = match losses.len() {
            1 => format!("once, for {}", span(longest)),
            count => format!("{count} times, for up to {}", span(longest)),
        };
        row("quorum lost", text)?;
    }
    if summary.retries > 0 {
        row("retries", format!("{} (requests that were sent again)", grouped(summary.retries)))?;
    }
    Ok(())
}

fn successes(summary: &LoadReport) -> String {
    let all =
        format!("{} of {}", grouped(summary.ok), grouped(summary.ok + summary.unsuccessful()));
    let others = [
        (summary.failed, "failed"),
        (summary.unknown, "with unknown outcome"),
        (summary.dropped, "never sent"),
    ];
    let others = others.iter().filter(|(count, _)| *count > 0);
    let others: Vec<String> =
        others.map(|(count, label)| format!("{} {label}", grouped(*count))).collect();
    if others.is_empty() { all } else { format!("{all} ({})", others.join(", ")) }
}

/// Whether p99 falls on a successful request. Unsuccessful requests count as the slowest.
fn has_p99(summary: &LoadReport) -> bool {
    has_percentile(summary.latency_us.count, summary.unsuccessful(), P99_TAIL_FRACTION)
}

fn average(summary: &LoadReport, series: &TimeSeries) -> String {
    let Latency { count, mean, .. } = summary.latency_us;
    if count == 0 {
        return "-".to_owned();
    }
    let qualifier = if has_p99(summary) { "" } else { " for the successful requests" };
    let corrected = summary.corrected_us.map(|corrected| {
        let mark = lower_bound_mark(series, corrected, 0.0);
        format!("; corrected: {mark}{} ms", three_digits(corrected.mean))
    });
    format!("{} ms{qualifier}{}", three_digits(mean), corrected.unwrap_or_default())
}

/// `>` if a corrected value is a lower bound, because the run ended while the requests in its tail
/// would still have been waiting.
fn lower_bound_mark(series: &TimeSeries, corrected: Latency, tail_fraction: f64) -> &'static str {
    let unanswered = series.omitted(None).unanswered.len();
    if has_percentile(corrected.count - unanswered, unanswered, tail_fraction) { "" } else { ">" }
}

fn corrected_percentiles(series: &TimeSeries, corrected: Latency) -> String {
    let [p50, p90, p99, p99_9, _] = corrected.quantiles();
    let levels = [p50, p90, p99, p99_9].map(|(name, latency, tail_fraction)| {
        let mark = lower_bound_mark(series, corrected, tail_fraction);
        format!("{name} {mark}{}", three_digits(latency))
    });
    format!("{}  max {}", levels.join("  "), three_digits(corrected.max))
}

/// A percentile that falls on an unsuccessful request is unknown.
fn percentiles(summary: &LoadReport) -> String {
    let Latency { count, p50, p90, p99, p99_9, max, .. } = summary.latency_us;
    let levels =
        [("p50", 0.5, p50), ("p90", 0.1, p90), ("p99", 0.01, p99), ("p99.9", 0.001, p99_9)];
    let levels = levels.map(|(name, tail_fraction, latency)| {
        let is_known = has_percentile(count, summary.unsuccessful(), tail_fraction);
        format!("{name} {}", if is_known { three_digits(latency) } else { "?".to_owned() })
    });
    format!("{}  max {}", levels.join("  "), three_digits(max))
}

fn p99(summary: &LoadReport, series: &TimeSeries) -> String {
    let Latency { count, p99, .. } = summary.latency_us;
    let p99 = three_digits(p99);
    if count == 0 {
        "-".to_owned()
    } else if !has_p99(summary) {
        "unknown: more than 1 % of the requests did not succeed".to_owned()
    } else if let Some(corrected) = summary.corrected_us {
        let mark = lower_bound_mark(series, corrected, P99_TAIL_FRACTION);
        format!("{p99} ms; corrected: {mark}{} ms", three_digits(corrected.p99))
    } else if as_float(count) * P99_TAIL_FRACTION < TAIL_SAMPLES_MIN {
        format!("{p99} ms (uncertain with so few requests)")
    } else {
        format!("{p99} ms (99 % of requests completed within this time)")
    }
}

/// `requests` is `writes` or `reads`.
fn outages(service: &Service, requests: &str) -> String {
    let pause = span(service.longest_gap);
    let has_sent_nothing = service.available.is_none();
    if has_sent_nothing {
        format!("unknown: no {requests} were sent")
    } else if service.outages > 0 {
        describe_outages(service)
    } else if service.outage_min <= service.longest_gap {
        // A pause this long would be an outage, unless the cluster was rejecting requests
        // throughout.
        format!("none, but the cluster rejected all {requests} for {pause}")
    } else {
        format!("none of {} or more (longest pause: {pause})", span(service.outage_min))
    }
}

#[cfg(test)]
mod tests {
    use super::super::example::{PUT, series, summary, with_omitted_puts};
    use super::*;

    #[test]
    fn corrected_latencies_are_beside_the_measured_ones() {
        let headline = |is_answered| {
            let mut out = String::new();
            let (run, series) = with_omitted_puts(is_answered);
            write(&mut out, &run, &series).unwrap();
            out
        };
        let expected = "\
average latency      10.3 ms; corrected: 169 ms
p99 latency          34.4 ms; corrected: 2 001 ms
percentiles, ms      p50 8.47  p90 15.7  p99 34.4  p99.9 361  max 1 362
  corrected          p50 8.47  p90 15.7  p99 2 001  p99.9 2 001  max 2 001
  (for coordinated omission: waiting clients send nothing during an outage)
";
        assert!(headline(true).contains(expected), "{}", headline(true));
        assert!(headline(false).contains("p90 15.7  p99 >2 001"), "{}", headline(false));
    }

    /// A value that the data does not support must not look like a measurement.
    #[test]
    fn uncertain_results_are_marked() {
        type SummaryChange = fn(&mut LoadReport);
        let table: [(SummaryChange, &str); 9] = [
            (
                |run| {
                    run.ops[PUT].ok = 0;
                    run.ops[PUT].failed = 9;
                },
                "unknown: no write succeeded",
            ),
            (
                |run| run.dropped = 200,
                "11 644 of 11 845 (1 with unknown outcome, 200 never sent)\n",
            ),
            (|run| run.dropped = 200, "p99 latency          unknown: more than 1 % of"),
            (|run| run.dropped = 200, "  p99 ?  p99.9 ?  max 1 362\n"),
            (|run| run.latency_us.count = 999, "34.4 ms (uncertain with so few requests)\n"),
            (|run| run.latency_us.count = 0, "average latency      -\np99 latency          -\n"),
            (|run| run.writes = None, "  none of 100 ms or more (longest pause: 20.0 ms)\n"),
            (|run| run.reads = run.writes, "\nread outages         2 outages, longest 361 ms"),
            (|run| run.writes.as_mut().unwrap().available = None, "  unknown: no writes were sent"),
        ];
        for (change, part) in table {
            let mut run = summary();
            let mut out = String::new();
            change(&mut run);
            write(&mut out, &run, &series()).unwrap();
            assert!(out.contains(part), "{part}: {out}");
        }
    }
}
