//! Tests of the expectations.

use std::assert_matches;
use std::sync::LazyLock;

use chaos_files::load_report::{Stall, VerifyResult};

use super::super::example;
use super::super::example::{GET, MS, PUT};
use super::*;

static SERIES: LazyLock<TimeSeries> = LazyLock::new(example::series);

fn judged(text: &str, summary: &LoadReport) -> Kept {
    text.parse::<Expectation>().unwrap().judge(summary, &SERIES)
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
    assert_matches!(judged("lost=0", &summary), Kept::Untold(_));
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
    assert_matches!(judged("unavail<4s", &summary), Kept::Yes(_));
    assert_matches!(judged("longest<2s", &summary), Kept::Yes(_));
    assert_matches!(judged("longest<1s", &summary), Kept::Untold(_));
    summary.reads.as_mut().unwrap().available = None;
    assert_eq!(judged("unavail<4s", &summary), Kept::Untold("the run sent no reads".into()));
    summary.writes = summary.reads;
    let no_writes = Kept::Untold("the run sent no writes".into());
    assert_eq!(judged("put.unavail<4s", &summary), no_writes);
    let mut summary = example::summary();
    summary.stalls = vec![Stall { at: MS(0), length: MS(2_000), asleep: false }];
    assert_matches!(judged("unavail<2s", &summary), Kept::Untold(_));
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
    assert_matches!(judged("p90<50ms", &summary), Kept::Yes(_));
    assert_eq!(judged("max<1h", &summary), not_met);
    // 9 644 of the 11 644 sent operations are puts. That share of 300 is 249, rounded up.
    assert_eq!(judged("put.max<1h", &summary), Kept::No("249 operations did not succeed".into()));
    summary.dropped = 0;
    summary.ops[GET].failed = 21;
    assert_matches!(judged("get.p99<50ms", &summary), Kept::No(_));
    assert_matches!(judged("put.p99<50ms", &summary), Kept::Yes(_));
}

/// The omitted puts are 8 % of all requests.
#[test]
fn latency_expectations_include_omitted_requests() {
    let is_met = |limit: &str, (summary, series): &(LoadReport, TimeSeries)| {
        matches!(limit.parse::<Expectation>().unwrap().judge(summary, series), Kept::Yes(_))
    };
    let mut answered = example::with_omitted_puts(true);
    let limits = ["p95<1s", "put.p99<1s", "mean<50ms", "put.mean<50ms", "max<1500ms"];
    for limit in limits {
        assert!(!is_met(limit, &answered), "{limit}");
    }
    for limit in ["p90<50ms", "get.p99<50ms", "p99<3s", "max<3s"] {
        assert!(is_met(limit, &answered), "{limit}");
    }
    // Without an outage, the measured latencies count.
    let (summary, _) = &mut answered;
    summary.corrected_us = None;
    for limit in limits {
        assert!(is_met(limit, &answered), "{limit}");
    }

    let ongoing = example::with_omitted_puts(false);
    for limit in ["p99<1h", "put.p99<1h", "mean<1h", "max<1h"] {
        assert!(!is_met(limit, &ongoing), "{limit}");
    }
    assert!(is_met("p90<50ms", &ongoing));
}

#[test]
fn invalid_expectation_is_rejected() {
    let table = [
        ("p99", "expected a metric, a comparison (< <= > >= =) and a limit, for example p99<50ms"),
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
