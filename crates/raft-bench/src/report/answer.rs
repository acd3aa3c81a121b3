//! The last lines of every report: the five figures that most users ask for.

use std::fmt::{self, Write as _};

use chaos_files::load_report::Service;

use super::expect::carries;
use super::summary::Summary;
use super::{VALUES_ABOVE_MIN, outages_in_words};
use raft_console::numbers::{as_float, grouped, milliseconds, rounded, three_digits};

/// The part of the values that is above p99.
const ABOVE_P99: f64 = 0.01;

pub(super) fn write(out: &mut String, summary: &Summary) -> fmt::Result {
    let Summary { ok, latency_us, writes, reads, .. } = summary;
    let undone = summary.failed + summary.unknown + summary.dropped;
    writeln!(out)?;
    let mut row = |name: &str, value: String| writeln!(out, "{name:<21}{value}");
    row("successful requests", format!("{} of {}", grouped(*ok), grouped(ok + undone)))?;
    row("requests per second", grouped(rounded(summary.ops_per_s)))?;
    let [mean, p99] = [latency_us.mean, latency_us.p99].map(three_digits);
    let (mean, p99) = if latency_us.count == 0 {
        ("-".to_owned(), "-".to_owned())
    } else if !carries(latency_us.count, undone, ABOVE_P99) {
        let p99 = "unknown: more than 1 % of the requests did not succeed".to_owned();
        (format!("{mean} ms for the successful requests"), p99)
    } else if as_float(latency_us.count) * ABOVE_P99 < VALUES_ABOVE_MIN {
        (format!("{mean} ms"), format!("{p99} ms (uncertain with so few requests)"))
    } else {
        (format!("{mean} ms"), format!("{p99} ms"))
    };
    row("average latency", mean)?;
    row("p99 latency", p99)?;
    if let Some(class) = summary.class_without_success() {
        return row("outages", format!("the whole run: no {class} succeeded"));
    }
    if let Some(writes) = writes {
        row("outages", outages(writes, "write"))?;
    }
    match reads {
        Some(reads) if writes.is_none() => row("outages", outages(reads, "read")),
        Some(reads) if reads.outages > 0 => row("outages of reads", outages(reads, "read")),
        _ => Ok(()),
    }
}

/// `request` is `write` or `read`. A failover can be too short for an outage, so a run without
/// outages shows its longest time without an answer.
fn outages(service: &Service, request: &str) -> String {
    match (service.available, service.outages) {
        (None, _) => format!("unknown: no {request}s were sent"),
        (_, 0) => {
            format!("none; longest time without a {request} {}", milliseconds(service.longest_gap))
        }
        _ => outages_in_words(service),
    }
}

#[cfg(test)]
mod tests {
    use super::super::example::summary;
    use super::*;

    /// A figure that the run cannot support must not look like a measurement.
    #[test]
    fn a_figure_says_when_it_is_in_doubt() {
        type SummaryChange = fn(&mut Summary);
        let table: [(SummaryChange, &str); 7] = [
            (|run| run.dropped = 200, "successful requests  11 644 of 11 845\n"),
            (|run| run.dropped = 200, "p99 latency          unknown: more than 1 % of"),
            (|run| run.latency_us.count = 999, "34.4 ms (uncertain with so few requests)\n"),
            (|run| run.latency_us.count = 0, "average latency      -\np99 latency          -\n"),
            (|run| run.writes = None, "  none; longest time without a read 20.0 ms\n"),
            (|run| run.reads = run.writes, "\noutages of reads     2 outages, longest 361 ms"),
            (|run| run.writes.as_mut().unwrap().available = None, "  unknown: no writes were sent"),
        ];
        for (change, part) in table {
            let (mut run, mut out) = (summary(), String::new());
            change(&mut run);
            write(&mut out, &run).unwrap();
            assert!(out.contains(part), "{part}: {out}");
        }
    }
}
