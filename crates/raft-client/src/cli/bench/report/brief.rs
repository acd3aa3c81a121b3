//! The one-screen report: the workload, any problems, and the headline results. After a fault, the
//! phases follow. They come last, so that they never scroll out of view.

use std::fmt;

use chaos_files::load_report::LoadReport;
use raft_bench::TimeSeries;

use super::{
    COLUMNS, chart, heading, headline, phases, write_footer, write_problems, write_wrapped,
};

/// The report's row budget on a 24-row terminal. The other four rows are for the command line, two
/// rows of warnings and the next prompt.
const ROWS_MAX: usize = 20;

const DETAILS_HINT: &str = "--details adds a latency histogram, charts and CPU times\n";

/// Formats the report without details. `notes` are lines to show
/// before the headline results.
pub(crate) fn brief(summary: &LoadReport, series: &TimeSeries, notes: &str) -> String {
    let render =
        |notes: &str| report(summary, series, notes).expect("writing to a String cannot fail");
    let mut out = render(notes);
    let has_spare_rows = rows(&out) + 2 <= ROWS_MAX;
    if has_spare_rows && summary.phases.phases.is_empty() {
        out = render(&format!("{notes}{DETAILS_HINT}"));
    }
    phases::write(&mut out, &summary.phases, summary.true_failovers().len())
        .expect("writing to a String cannot fail");
    out
}

/// Problems are never omitted. The availability map uses the remaining rows.
fn report(summary: &LoadReport, series: &TimeSeries, notes: &str) -> Result<String, fmt::Error> {
    let mut top = String::new();
    let mut end = String::new();
    write_wrapped(&mut top, 4, |out| heading::write(out, summary))?;
    write_wrapped(&mut top, 4, |out| write_problems(out, summary, series))?;
    write_footer(&mut end, summary, series, notes)?;
    // The corrected latencies must not displace the map, which shows the outages behind them.
    let rows_max = ROWS_MAX + summary.corrected_us.map_or(0, |_| headline::CORRECTED_ROWS);
    for faults_max in (0..=chart::FAULTS_MAX).rev() {
        let mut out = top.clone();
        chart::availability_line(&mut out, summary, series, faults_max)?;
        out.push_str(&end);
        if rows(&out) <= rows_max {
            return Ok(out);
        }
    }
    Ok(top + &end)
}

/// The number of terminal rows that `text` occupies. A long path takes more than one.
fn rows(text: &str) -> usize {
    text.lines().map(|line| line.chars().count().div_ceil(COLUMNS).max(1)).sum()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use chaos_files::load_report::{FaultEvent, Stall, Verification, VerifyResult};
    use raft_console::numbers::micros;

    use super::super::example::{self, MS};
    use super::*;

    /// A verified run with a kill in each second, in which nothing went wrong.
    fn chaos() -> LoadReport {
        let mut run = example::summary();
        let kill = |second: u64| FaultEvent { at: MS(second * 1000 + 20), ..run.events[0].clone() };
        run.events = (0..12).map(kill).collect();
        run.gaps.pop();
        let found = VerifyResult { checked: 9_644, reads: 2_000, ..VerifyResult::default() };
        let verify = Some(Verification::Done(found));
        LoadReport { interrupted: false, unknown: 0, verify, messages: Vec::new(), ..run }
    }

    fn fitting(summary: &LoadReport, notes: &str) -> String {
        let shown = brief(summary, &example::series(), notes);
        assert!(shown.lines().count() <= ROWS_MAX, "{shown}");
        assert!(shown.lines().all(|line| line.chars().count() <= COLUMNS), "{shown}");
        shown
    }

    #[test]
    fn a_verified_run_with_many_kills_fits() {
        let expected = "\
10 clients send requests (put=80,get=20), each as fast as it can, over
    4 connections
cluster `demo` has 3 nodes; at the start, node n2 was the leader

writes over time, 500 ms per character: # normal, . stopped briefly, - none sent
     0s ######.#######.#########-                 faults: 12

verify the last acknowledged write to each of 9 644 keys: 0 lost
  1 200 of these writes are from the warm-up
verify 2 000 reads: 0 stale or wrong
saved run

successful requests  11 644 of 11 644
requests per second  970 (the run took 12.0 s)
average latency      10.3 ms
p99 latency          34.4 ms (99 % of requests completed within this time)
percentiles, ms      p50 8.47  p90 15.7  p99 34.4  p99.9 361  max 1 362
outages              2 outages, longest 361 ms, total 511 ms
failovers            1 leader change, which took 361 ms
retries              61 (requests that were sent again)
";
        let shown = fitting(&chaos(), "saved run\n");
        assert_eq!(shown, expected, "{shown}");
    }

    #[test]
    fn a_run_of_days_has_one_line_in_its_map() {
        let run = LoadReport { elapsed_us: micros(Duration::from_hours(100)), ..chaos() };
        assert!(fitting(&run, "").contains("\nwrites over time, 9000 s per character"));
    }

    /// A terminal would break a longer line inside a word.
    #[test]
    fn a_long_heading_is_folded_between_words() {
        let mut run = chaos();
        run.load.rate_per_s = Some(300.0);
        run.load.arrivals = Some("constant".into());
        assert!(fitting(&run, "").starts_with("300 requests (put=80,get=20) per second from"));
        run.load.pipeline = 100;
        run.cluster.name = "a-long-name".repeat(4);
        fitting(&run, "");
    }

    #[test]
    fn problems_take_the_place_of_the_map() {
        let mut run = example::summary();
        run.stalls = vec![Stall { at: MS(3_050), length: MS(310), asleep: false }];
        run.forgotten = vec!["at 3.0 s the log was at index 4, after index 10".into()];
        run.dropped = 5;
        run.history_error = Some("no space left".into());
        let shown = brief(&run, &example::series(), "expect  p99<1ms  NOT MET: 34.4 ms\n");
        for part in [
            "the run was interrupted",
            "THE BENCHMARK WAS PAUSED",
            "DATA LOSS: at 3.0 s",
            "5 never sent",
            "no write was completed in the last 110 ms of the run",
            "the write may or may not have been applied",
            "9 644 keys: 1 lost",
            "acknowledged write 17 is lost",
            "the history is incomplete",
            "NOT MET",
        ] {
            assert!(shown.contains(part), "{part}: {shown}");
        }
        assert!(!shown.contains("over time"), "{shown}");
    }
}
