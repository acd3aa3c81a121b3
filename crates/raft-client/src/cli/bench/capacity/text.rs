//! Shows the latency at each offered rate, as a table and as a chart.

use std::time::Duration;

use raft_console::fold::fold;
use raft_console::numbers::{as_float, counted, grouped, rounded, span, three_digits};
use raft_console::table::table;

use super::super::report::expect::Expectation;
use super::{Capacity, Step};

const COLUMNS: usize = 80;

/// The length of the longest bar.
const BAR_COLUMNS: u64 = 50;

const UNSUCCESSFUL: &str =
    "the table omits unsuccessful requests; a limit counts them as the slowest";

/// The expectation whose latency the chart shows.
pub(super) fn charted(expectations: &[Expectation]) -> Option<&Expectation> {
    expectations.iter().find(|limit| limit.latency_limit_us().is_some())
}

/// `met`, or what a step has missed.
pub(super) fn result(step: &Step) -> String {
    let result = match step.expectations.iter().find(|judged| !judged.kept) {
        _ if step.is_overloaded() => "overloaded".to_owned(),
        Some(judged) => format!("missed {}: {}", judged.what, judged.measured),
        None => "met".to_owned(),
    };
    if step.errors == 0 { result } else { format!("{result}; {}", counted(step.errors, "error")) }
}

pub(super) fn report(capacity: &Capacity, expectations: &[Expectation]) -> String {
    let mut steps: Vec<&Step> = capacity.steps.iter().collect();
    steps.sort_by_key(|step| step.rate_per_s);
    let header = ["offered/s", "achieved/s", "p50 ms", "p99 ms", "run", "result"];
    let row = |step: &&Step| {
        [
            format!("{:>9}", grouped(step.rate_per_s)),
            grouped(rounded(step.ops_per_s)),
            three_digits(step.latency_us.p50),
            three_digits(step.latency_us.p99),
            span(Duration::from_micros(step.duration_us)),
            result(step),
        ]
    };
    let mut lines = vec![String::new(), table(header, steps.iter().map(row))];
    lines.extend(chart(&steps, charted(expectations)));
    if steps.iter().any(|step| step.errors + step.dropped > 0) {
        lines.push(UNSUCCESSFUL.to_owned());
    }
    lines.push(String::new());
    lines
        .extend(capacity.warnings.iter().map(|text| fold(&format!("warning: {text}"), COLUMNS, 4)));
    lines.push(fold(&conclusion(capacity, expectations), COLUMNS, 4));
    lines.join("\n") + "\n"
}

fn conclusion(capacity: &Capacity, expectations: &[Expectation]) -> String {
    let limits: Vec<String> = expectations.iter().map(ToString::to_string).collect();
    let limits = limits.join(" and ");
    let Some(last) = capacity.steps.last() else { return String::new() };
    let rate = grouped(last.rate_per_s);
    let duration = span(Duration::from_micros(last.duration_us));
    match capacity.rate_per_s {
        Some(_) => {
            format!("the highest rate with {limits} is {rate} requests per second, for {duration}")
        }
        None => {
            format!("no rate meets {limits}; the last one tried was {rate} requests per second")
        }
    }
}

/// A bar for each step, on a logarithmic scale that starts below the lowest latency.
fn chart(steps: &[&Step], limit: Option<&Expectation>) -> Vec<String> {
    let limit_us = limit.and_then(Expectation::latency_limit_us);
    let all = || steps.iter().filter_map(|step| step.charted_us).chain(limit_us);
    let (Some(min_us), Some(max_us)) = (all().min(), all().max()) else { return Vec::new() };
    let floor = as_float(min_us.max(1)) / 2.0;
    let height = |us: u64| (as_float(us.max(1)) / floor).ln();
    let length = |us| rounded(height(us) / height(max_us) * as_float(BAR_COLUMNS));

    let title = match limit {
        Some(limit) => format!("latency against offered load, on a log scale; | marks {limit}"),
        None => "p99 latency against offered load, on a log scale".to_owned(),
    };
    let bar = |step: &&Step| {
        let (filled, value) = match step.charted_us {
            Some(us) => (length(us), three_digits(us) + " ms"),
            // Dropped requests have no latency.
            None if step.is_overloaded() => (BAR_COLUMNS, "overloaded".to_owned()),
            None => (0, "unknown".to_owned()),
        };
        let symbol = |column| match column {
            _ if Some(column) == limit_us.map(length) => '|',
            _ if column <= filled => '#',
            _ => ' ',
        };
        let bar: String = (1..=BAR_COLUMNS).map(symbol).collect();
        format!("{:>9}/s  {bar}  {value}", grouped(step.rate_per_s))
    };
    [title].into_iter().chain(steps.iter().map(bar)).collect()
}

#[cfg(test)]
mod tests {
    use chaos_files::load_report::{Judged, Latency};

    use super::*;

    fn step(rate_per_s: u64, achieved: u64, p99: u64) -> Step {
        let kept = p99 < 10_000;
        let measured = span(Duration::from_micros(p99));
        Step {
            rate_per_s,
            duration_us: 2_000_000,
            ops_per_s: as_float(achieved),
            latency_us: Latency { p50: p99 / 2, p99, ..Latency::default() },
            charted_us: Some(p99),
            expectations: vec![Judged { what: "p99<10ms".to_owned(), kept, measured }],
            ..Step::default()
        }
    }

    #[test]
    fn errors_are_not_hidden_behind_overload() {
        assert_eq!(result(&Step { errors: 40, ..step(40, 20, 2000) }), "overloaded; 40 errors");
    }

    #[test]
    fn the_steps_are_sorted_by_rate_and_end_with_the_result() {
        let steps =
            vec![step(8000, 6000, 500_000), step(4000, 4000, 20_000), step(2000, 2000, 2000)];
        let capacity = Capacity { schema: "", rate_per_s: Some(2000), steps, warnings: Vec::new() };
        let expected = "
offered/s  achieved/s  p50 ms  p99 ms  run     result
    2 000       2 000    1.00    2.00  2.00 s  met
    4 000       4 000    10.0    20.0  2.00 s  missed p99<10ms: 20.0 ms
    8 000       6 000     250     500  2.00 s  overloaded

latency against offered load, on a log scale; | marks p99<10ms
    2 000/s  ######            |                                 2.00 ms
    4 000/s  ##################|#####                            20.0 ms
    8 000/s  ##################|###############################  500 ms

the highest rate with p99<10ms is 2 000 requests per second, for 2.00 s
";
        assert_eq!(report(&capacity, &["p99<10ms".parse().unwrap()]), expected);
    }
}
